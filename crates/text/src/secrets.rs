//! Messages that repeat nothing of a file, which may hold a secret.

use std::borrow::Cow;

/// Returns an error without the value that it quotes from a file, as serde does: that may be a passphrase of
/// digits, or one in JSON.
pub fn without_values(error: &str) -> Cow<'_, str> {
    let Some(value) = ["invalid type: ", "invalid value: "].iter().find_map(|mark| {
        let start = error.find(mark)? + mark.len();
        let start = start + error[start..].find(['"', '`'])?;
        let end = error.rfind(", expected ").filter(|end| start < *end)?;
        Some(start..end)
    }) else {
        return Cow::Borrowed(error);
    };
    Cow::Owned(format!("{}{}", error[..value.start].trim_end(), &error[value.end..]))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn no_value_of_a_file_is_quoted() {
        for file in ["\"correct horse, expected\"", "48151623421", "4815162342123456789012", "true"] {
            let error = serde_json::from_str::<BTreeMap<String, u8>>(file).unwrap_err().to_string();
            let shown = without_values(&error);
            assert!(!shown.contains(['"', '`']) && shown.contains(", expected a map at line 1"), "{shown}");
        }
        assert!(matches!(without_values("invalid type: none"), Cow::Borrowed(_)));
    }
}
