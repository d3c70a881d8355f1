//! Digests in place of files: typed ones, and lists such as `SHA256SUMS`.

use std::path::{Path, PathBuf};

use jurat_crypto::Digest;

use crate::{Failure, files, manifest::paths, names};

/// Maximum size of a list, in bytes.
const MAX_BYTES: usize = 64 << 20;

/// Returns the digest that was typed in place of a file. Bare hex digits mean a file if there is one.
pub fn typed(path: &Path) -> Option<Digest> {
    files::parse_digest(path.to_str()?).ok().filter(|_| path.symlink_metadata().is_err())
}

/// Reads a list as `sha256sum`, BSD's `sha256` or OpenSSL writes it. The paths stay inside the list's directory.
pub fn read(path: &Path) -> Result<Vec<(PathBuf, Digest)>, Failure> {
    let bytes = files::read_content(path, MAX_BYTES, "list of checksums")?;
    parse(&bytes).map_err(|reason| Failure::Usage(format!("{}, {reason}", names::shown(path))))
}

/// Parses a list. Every line that `sha256sum -c` would read is either returned or refused.
pub fn parse(bytes: &[u8]) -> Result<Vec<(PathBuf, Digest)>, String> {
    let text = files::decode(bytes)?;
    if !bytes.ends_with(text.as_bytes()) && has_digest(bytes) {
        return Err("it mixes UTF-16 with other lines; save it in one encoding".into());
    }

    let line_end = if text.contains('\n') { '\n' } else { '\r' };
    let lines = text.split(line_end).map(str::trim_ascii);
    let is_remark = |line: &str| {
        line.is_empty()
            || ["#", "-----BEGIN PGP SIGNED", "Hash: "].iter().any(|start| line.starts_with(start))
    };

    let mut listed = Vec::new();
    let mut in_signature = false;
    for (number, line) in (1_usize..).zip(lines) {
        if line.starts_with("-----") && line.ends_with(" PGP SIGNATURE-----") {
            in_signature = line.starts_with("-----BEGIN");
        } else if !is_remark(line) && (!in_signature || may_be_entry(line)) {
            listed.push(parse_line(line).map_err(|reason| format!("line {number}: {reason}"))?);
        }
    }
    Ok(listed)
}

/// Returns false for the headers and the base64 of a PGP signature. `sha256sum` knows no armour, and reads the rest.
fn may_be_entry(line: &str) -> bool {
    line.contains([' ', '\t', '(']) && has_digest(line.as_bytes()) && !line.starts_with("Comment:")
}

fn has_digest(bytes: &[u8]) -> bool {
    bytes.split(|byte| !byte.is_ascii_hexdigit()).any(|digits| digits.len() >= 64)
}

fn parse_line(line: &str) -> Result<(PathBuf, Digest), String> {
    const EXPECTED: &str = "expected a SHA-256 digest of 64 hex digits and a name, as sha256sum prints them";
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
    let name = name.trim_start_matches("./");
    paths::check(&paths::normal(name))?;
    Ok((name.into(), digest))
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
        for line in
            [format!("{hex}  ../app"), format!("{hex}  /app"), format!("{hex}{hex}  app"), hex.to_string()]
        {
            assert!(parse(format!("\n{line}").as_bytes()).unwrap_err().starts_with("line 2: "), "{line}");
        }
    }

    #[test]
    fn no_line_that_sha256sum_reads_is_skipped() {
        let hex = Digest::of(b"app");
        let armoured = |line: String| parse(format!("-----BEGIN PGP SIGNATURE-----\n{line}\n").as_bytes());
        assert_eq!(armoured(format!("{hex}  app")), Ok(vec![("app".into(), hex)]));
        assert_eq!(armoured("A".repeat(64)), Ok(Vec::new()));
        assert!(armoured(format!("{hex}  ../app")).is_err());
        assert!(parse(format!("#\0\n{hex}  apps\n").as_bytes()).is_err());
    }
}
