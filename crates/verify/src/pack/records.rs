//! The records of standing in a pack. They are lines of `bag-info.txt`, which earlier releases don't read.

use std::collections::BTreeMap;

use data_encoding::BASE64;
use jurat_api::log_json::ProvenSubject;
use jurat_crypto::Digest;

const LABEL: &str = "Jurat-Record:";
/// The line by which a pack says that it has records, in `bag-info.txt` and at the head of its summary.
const MARK: &str = "Jurat-Keys: recorded";

/// A node's unchecked proofs about the subjects that are reserved for records, by subject.
pub(crate) type RecordProofs = BTreeMap<Digest, ProvenSubject>;

/// Returns the lines for `bag-info.txt`.
pub(super) fn to_lines(proofs: &RecordProofs) -> serde_json::Result<String> {
    let lines =
        proofs.values().map(|proof| Ok(format!("{LABEL} {}\n", BASE64.encode(&serde_json::to_vec(proof)?))));
    lines.chain([Ok(mark_of(proofs))]).collect()
}

/// Returns the line with the [`MARK`], or nothing if there are no records.
pub(super) fn mark_of(proofs: &RecordProofs) -> String {
    if proofs.is_empty() { String::new() } else { format!("{MARK}\n") }
}

/// Returns true if a text says that its pack has records.
pub(super) fn is_marked(text: &[u8]) -> bool {
    String::from_utf8_lossy(text).split(['\r', '\n']).any(|line| line == MARK)
}

/// Reads the records in a `bag-info.txt`, or returns `None` if one is damaged.
pub fn parse_records(info: &[u8]) -> Option<RecordProofs> {
    let mut proofs = RecordProofs::new();
    for value in values_of(info, LABEL) {
        let proof: ProvenSubject = serde_json::from_slice(&BASE64.decode(value.as_bytes()).ok()?).ok()?;
        proofs.insert(proof.sha256.parse().ok()?, proof);
    }
    Some(proofs)
}

/// Returns the values of the lines with a label. An archive may have added lines of its own, and folded long ones
/// (RFC 8493, section 2.2.2).
pub(super) fn values_of(info: &[u8], label: &str) -> Vec<String> {
    let text = String::from_utf8_lossy(info);
    let mut lines =
        text.trim_start_matches('\u{feff}').split(['\r', '\n']).filter(|line| !line.is_empty()).peekable();

    let mut values = Vec::new();
    while let Some(line) = lines.next() {
        let Some(start) = line.strip_prefix(label) else { continue };
        let mut value = start.trim().to_owned();
        while let Some(more) = lines.next_if(|line| line.starts_with([' ', '\t'])) {
            value += more.trim();
        }
        values.push(value);
    }
    values
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_survive_an_archive_that_edits_the_file() {
        let subject = Digest::of(b"a key");
        let json = format!(r#"{{"sha256":"{subject}","log_size":1,"entries":0,"proof":"the proof"}}"#);
        let line = to_lines(&[(subject, serde_json::from_str(&json).unwrap())].into()).unwrap();
        let (start, rest) = line.lines().next().unwrap().split_at(50);

        let edited =
            format!("Source-Organization: The\r\n  Archive\r\n{start}\r\n\t{rest}\r\nPayload-Oxum: 1.1\r\n");
        assert_eq!(parse_records(edited.as_bytes()).unwrap()[&subject].proof, "the proof");
        assert!(parse_records(start.as_bytes()).is_none());
    }
}
