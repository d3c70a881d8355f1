//! Digests in place of files: typed ones, and lists such as `SHA256SUMS`.

use std::{
    borrow::Cow,
    path::{Component, Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_log::{EncodingError, decode_text};
use jurat_os::files;
use jurat_text::names;

use crate::{Failure, files::evidence::parent};

/// Maximum size of a list, in bytes.
const MAX_BYTES: usize = 64 << 20;

const EXPECTED: &str = "expected a SHA-256 digest of 64 hex digits and a name, as sha256sum prints them";

/// A name and its digest.
type NamedDigest = (PathBuf, Digest);

/// Returns the digest that was typed in place of a file, with or without a name. The path means a file if there is one.
pub fn typed(path: &Path) -> Option<Digest> {
    if let Some((_, digest)) = files::reference(path) {
        return Some(digest);
    }
    files::parse_digest(path.to_str()?).ok().filter(|_| path.symlink_metadata().is_err())
}

/// A line of a list.
#[derive(Debug)]
pub struct Line {
    /// The line's number, from 1.
    pub number: usize,
    /// The name as it is written, for exclusions.
    pub name: PathBuf,
    /// The file that the name stands for.
    pub file: PathBuf,
    /// A regular file below the list's directory that the name may mean, if `file` is missing or elsewhere.
    pub copy: Option<PathBuf>,
    /// The file's directory, relative to the list's. It is empty for a file elsewhere.
    pub below: PathBuf,
    /// The digest that the line gives.
    pub digest: Digest,
}

/// Reads a list as `sha256sum`, BSD's `sha256` or OpenSSL writes it. Names are relative to the list's directory. One that
/// leads out of it and to no file was written on another machine, and stands for its last part.
pub fn read(path: &Path) -> Result<Vec<Line>, Failure> {
    let bytes = files::read_content(path, MAX_BYTES, "list of checksums")?;
    let base = base_of(path);
    let listed = parse_beside(&bytes, |name| base.join(name).symlink_metadata().is_ok())
        .map_err(|reason| Failure::Usage(format!("{}, {reason}", names::shown(path))))?;
    let dir = base.join(".").canonicalize().ok();
    let below_list =
        |file: &Path| Some(file.canonicalize().ok()?.strip_prefix(dir.as_ref()?).ok()?.to_owned());

    let mut lines = Vec::with_capacity(listed.len());
    for (number, (name, digest)) in listed {
        let mut inner = inside(&name).to_owned();
        let mut file = base.join(&inner);
        // The second is for `sha256sum dist/* > dist/SHA256SUMS`.
        let copy =
            [&file, &name].into_iter().find(|copy| copy.is_file() && below_list(copy).is_some()).cloned();
        if inner != name
            && let Some(real) = files::located(&base.join(&name)).filter(|real| real.is_file())
        {
            file = real;
            if let Some(below) = dir.as_ref().and_then(|dir| file.strip_prefix(dir).ok()) {
                inner = below.into();
                file = base.join(&inner);
            }
        }
        lines.push(Line { number, name, file, copy, below: parent(&inner).into(), digest });
    }
    Ok(lines)
}

/// Returns the directory to which a list's names are relative. It is empty for the working directory, which a pipe uses.
pub fn base_of(list: &Path) -> &Path {
    let is_piped = list == Path::new("/dev/stdin")
        || ["/dev/fd", "/proc/self/fd"].iter().any(|dir| list.starts_with(dir));
    if is_piped { Path::new("") } else { parent(list) }
}

/// Parses a list whose files are elsewhere. Every line that `sha256sum -c` would read is either returned or refused.
pub fn parse(bytes: &[u8]) -> Result<Vec<NamedDigest>, String> {
    let listed = parse_beside(bytes, |_| false)?;
    Ok(listed.into_iter().map(|(_, (name, digest))| (inside(&name).into(), digest)).collect())
}

/// Returns a name if it stays inside the list's directory, and otherwise its last part.
fn inside(name: &Path) -> &Path {
    let stays = name.components().all(|part| matches!(part, Component::Normal(_)));
    if stays { name } else { name.file_name().unwrap_or_default().as_ref() }
}

/// Returns the entries with their line numbers. Blanks around a name, or bytes that aren't UTF-8, may be an editor's doing.
/// They belong to the name if such a file `exists`.
fn parse_beside(bytes: &[u8], exists: impl Fn(&Path) -> bool) -> Result<Vec<(usize, NamedDigest)>, String> {
    let decoded = decode_text(bytes);
    if !matches!(decoded, Ok(Cow::Borrowed(_)) | Err(EncodingError::Utf8(_))) && has_digest(bytes) {
        return Err("it mixes UTF-16 with other lines; save it in one encoding".into());
    }
    let text = match &decoded {
        Ok(text) => text.as_bytes(),
        // File names need not be UTF-8.
        Err(EncodingError::Utf8(_)) => bytes,
        Err(error) => return Err(error.to_string()),
    };

    // `sha256sum --zero` ends each line with NUL, and escapes nothing.
    if let Some(lines) = text.strip_suffix(b"\0") {
        let entry = |line| exact_entry(line).ok_or(EXPECTED.into()).and_then(with_path);
        let numbered = (1_usize..).zip(lines.split(|byte| *byte == 0));
        return numbered.map(|(number, line)| numbered_entry(number, entry(line))).collect();
    }

    let line_end = if text.contains(&b'\n') { b'\n' } else { b'\r' };
    let is_remark = |line: &str| {
        line.is_empty()
            || ["#", "-----BEGIN PGP SIGNED", "Hash: "].iter().any(|start| line.starts_with(start))
    };

    let mut listed = Vec::new();
    let mut in_signature = false;
    for (number, bytes) in (1_usize..).zip(text.split(|byte| *byte == line_end)) {
        let line = &*String::from_utf8_lossy(bytes.trim_ascii());
        if line.starts_with("-----") && line.ends_with(" PGP SIGNATURE-----") {
            in_signature = line.starts_with("-----BEGIN");
        } else if !is_remark(line) && (!in_signature || may_be_entry(line)) {
            listed.push(numbered_entry(number, entry(bytes, &exists))?);
        }
    }
    Ok(listed)
}

fn numbered_entry(number: usize, entry: Result<NamedDigest, String>) -> Result<(usize, NamedDigest), String> {
    Ok((number, entry.map_err(|reason| format!("line {number}: {reason}"))?))
}

fn entry(line: &[u8], exists: impl Fn(&Path) -> bool) -> Result<NamedDigest, String> {
    let without_return = line.strip_suffix(b"\r").unwrap_or(line);
    if let Some(escaped) = without_return.strip_prefix(b"\\") {
        return with_path(exact_entry(&unescaped(escaped).ok_or(EXPECTED)?).ok_or(EXPECTED)?);
    }
    let text =
        str::from_utf8(line.trim_ascii()).map_err(|_| "it is not UTF-8; save it in that encoding".into());
    let tidied = text.and_then(parse_line);
    // Before version 9, `sha256sum` doesn't escape a carriage return.
    let mut readings =
        [line, without_return].into_iter().filter_map(|line| with_path(exact_entry(line)?).ok());
    readings.find(|exact| tidied.as_ref() != Ok(exact) && exists(&exact.0)).map_or(tidied, Ok)
}

/// Splits a line in one of the two forms that `sha256sum` writes, and keeps every byte of the name.
fn exact_entry(line: &[u8]) -> Option<(&[u8], Digest)> {
    let (hex, name) = if let Some(rest) = line.strip_prefix(b"SHA256 (") {
        let (name, hex) = rest.split_last_chunk::<64>()?;
        (hex, name.strip_suffix(b") = ")?)
    } else {
        let (hex, name) = line.split_first_chunk::<64>()?;
        (hex, name.strip_prefix(b"  ").or_else(|| name.strip_prefix(b" *"))?)
    };
    Some((name, files::parse_digest(str::from_utf8(hex).ok()?).ok()?))
}

/// Undoes the escapes of a line that begins with a backslash.
fn unescaped(line: &[u8]) -> Option<Vec<u8>> {
    let mut bytes = line.iter().copied();
    let mut plain = Vec::with_capacity(line.len());
    while let Some(byte) = bytes.next() {
        plain.push(if byte == b'\\' {
            match bytes.next()? {
                b'n' => b'\n',
                b'r' => b'\r',
                b'\\' => b'\\',
                _ => return None,
            }
        } else {
            byte
        });
    }
    Some(plain)
}

/// Turns a name into a path, unless it can't be that of a file.
fn with_path((name, digest): (&[u8], Digest)) -> Result<NamedDigest, String> {
    #[cfg(unix)]
    let path = Path::new(<std::ffi::OsStr as std::os::unix::ffi::OsStrExt>::from_bytes(name));
    #[cfg(not(unix))]
    let path = Path::new(str::from_utf8(name).map_err(|_| "the name is not UTF-8")?);

    if path.file_name().is_none() {
        return Err(format!("{} is not the name of a file", names::shown(path)));
    }
    Ok((path.components().filter(|part| *part != Component::CurDir).collect(), digest))
}

/// Returns false for the headers and the base64 of a PGP signature. `sha256sum` knows no armour, and reads the rest.
fn may_be_entry(line: &str) -> bool {
    line.contains([' ', '\t', '(']) && has_digest(line.as_bytes()) && !line.starts_with("Comment:")
}

fn has_digest(bytes: &[u8]) -> bool {
    bytes.split(|byte| !byte.is_ascii_hexdigit()).any(|digits| digits.len() >= 64)
}

/// Parses a line as any common tool, system or editor may have left it.
fn parse_line(line: &str) -> Result<NamedDigest, String> {
    let tagged = || {
        let rest = line.strip_prefix("SHA256").or_else(|| line.strip_prefix("SHA2-256"))?;
        let (name, hex) = rest.trim_start().strip_prefix('(')?.rsplit_once('=')?;
        Some((hex, name.trim_end().strip_suffix(')')?))
    };
    let plain = || {
        let (hex, name) = line.split_once([' ', '\t'])?;
        Some((hex, name.strip_prefix('*').unwrap_or(name.trim_ascii_start())))
    };
    let (hex, name) = tagged().or_else(plain).ok_or(EXPECTED)?;
    let digest = files::parse_digest(hex).map_err(|_| EXPECTED)?;

    // Backslashes come from Windows: GNU's escapes occur only in lines that begin with one.
    let name = name.replace('\\', "/");
    // To other systems, a path with a drive would be a relative one.
    let has_drive = matches!(name.as_bytes(), [b'a'..=b'z' | b'A'..=b'Z', b':', b'/', ..]);
    let name = if has_drive && !cfg!(windows) { &name[2..] } else { &name };
    with_path((name.as_bytes(), digest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lists_of_all_common_tools_are_read() {
        let hex = Digest::of(b"app");
        for text in [
            format!("{hex}  bin/my app\n"),
            format!("# release\r\n{} *.\\bin\\my app\r\n\r\n", hex.to_string().to_uppercase()),
            format!("SHA256 (bin/my app) = {hex}"),
            format!("SHA2-256(./bin/my app)= {hex}\r"),
            format!(
                "Hash: SHA256\n\n{hex} bin/my app\n-----BEGIN PGP SIGNATURE-----\niQ\n-----END PGP SIGNATURE-----"
            ),
        ] {
            assert_eq!(parse(text.as_bytes()), Ok(vec![("bin/my app".into(), hex)]), "{text}");
        }
        for name in ["../app", "/build/app", "a/../../app", "C:\\build\\app"] {
            assert_eq!(parse(format!("{hex}  {name}").as_bytes()), Ok(vec![("app".into(), hex)]), "{name}");
        }
        for line in [
            format!("{hex}  app/.."),
            format!("\\{hex}  a\\b"),
            format!("{hex}  /"),
            format!("{hex}{hex}  app"),
            hex.to_string(),
        ] {
            assert!(parse(format!("\n{line}").as_bytes()).unwrap_err().starts_with("line 2: "), "{line}");
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn every_line_that_sha256sum_writes_names_its_file() {
        use std::{ffi::OsStr, fs, os::unix::ffi::OsStrExt as _, process::Command};

        let top = tempfile::tempdir().unwrap();
        let dir = top.path().join("dist");
        fs::create_dir_all(dir.join("sub")).unwrap();
        let mut names = vec![b"sub//a".to_vec(), b"./sub/./b".to_vec(), b"c:d".to_vec(), b"a) = b".to_vec()];
        let absolute =
            [dir.join("sub/e"), top.path().join("f")].map(|path| path.as_os_str().as_bytes().to_vec());
        names.extend([b"../g".to_vec(), b"../dist/sub/h".to_vec()].into_iter().chain(absolute));
        for byte in (1..=u8::MAX).filter(|byte| *byte != b'/') {
            names.extend([vec![byte, b'x'], vec![b'y', byte], vec![b'z', byte, b'z']]);
        }
        let names: Vec<&OsStr> = names.iter().map(|name| OsStr::from_bytes(name)).collect();
        let mut expected = Vec::new();
        for name in &names {
            fs::write(dir.join(name), name.as_bytes()).unwrap();
            expected.push((dir.join(name).canonicalize().unwrap(), Digest::of(name.as_bytes())));
        }

        for options in [&["--text"][..], &["--binary"], &["--tag"], &["--zero"], &["--tag", "--zero"]] {
            let written =
                Command::new("sha256sum").args(options).arg("--").args(&names).current_dir(&dir).output();
            let list = dir.join("SUMS");
            fs::write(&list, written.unwrap().stdout).unwrap();
            let listed =
                read(&list).unwrap().into_iter().map(|line| (line.file.canonicalize().unwrap(), line.digest));
            assert!(listed.eq(expected.iter().cloned()), "{options:?}");
        }
    }

    #[test]
    fn no_line_that_sha256sum_reads_is_skipped() {
        let hex = Digest::of(b"app");
        let armoured = |line: String| parse(format!("-----BEGIN PGP SIGNATURE-----\n{line}\n").as_bytes());
        assert_eq!(armoured(format!("{hex}  app")), Ok(vec![("app".into(), hex)]));
        assert_eq!(armoured("A".repeat(64)), Ok(Vec::new()));
        assert!(armoured(format!("{hex}  ..")).is_err());
        assert!(parse(format!("#\0\n{hex}  apps\n").as_bytes()).is_err());
    }
}
