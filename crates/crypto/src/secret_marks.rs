//! Recognition of files with secret keys, so that programs can refuse to print or overwrite them.

use alloc::vec::Vec;

/// The beginnings of lines with Jurat's secrets (`docs/formats.md`, "Key files").
pub const SECRET_MARKS: [&str; 3] = ["PRIVATE+KEY+", "JURAT+SEED+", "JURAT+SEALED+"];
/// Marks of other programs' secrets: PEM, OpenSSH, age, minisign.
const FOREIGN: [&str; 3] = ["PRIVATE KEY-----", "AGE-SECRET-KEY-", "encrypted secret key"];
/// Number of bytes of a file that are searched. Key files are short.
const SEARCHED: usize = 4096;

/// Returns true if the content of a file is a secret key.
pub fn is_secret(content: &[u8]) -> bool {
    let start = &content[..content.len().min(SEARCHED)];
    // Editors on Windows write two bytes for each character.
    let start: Vec<u8> = start.iter().copied().filter(|byte| *byte != 0).collect();
    let has = |mark: &&str| start.windows(mark.len()).any(|window| window == mark.as_bytes());
    SECRET_MARKS.iter().any(|mark| begins_a_line(&start, mark)) || FOREIGN.iter().any(has)
}

fn begins_a_line(content: &[u8], mark: &str) -> bool {
    let mut lines = content.split(|byte| matches!(byte, b'\n' | b'\r'));
    // A byte order mark or blanks may come first.
    lines.any(|line| {
        let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line).trim_ascii_start();
        line.starts_with(mark.as_bytes())
            || line.get(2..).is_some_and(|rest| rest.starts_with(mark.as_bytes()))
    })
}
