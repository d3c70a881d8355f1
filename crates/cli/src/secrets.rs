//! Secrets in the wrong place, such as a key file named as a policy or a key typed as an address. They are
//! refused with a message that names the mistake, and never printed.

mod embedded;

use std::borrow::Cow;

use jurat_crypto::SECRET_MARKS;
pub(super) use jurat_crypto::is_secret;
pub(super) use jurat_verify::internal::without_values;

use crate::Failure;

/// The environment variable with the passphrase.
pub(super) const PASSPHRASE_VARIABLE: &str = "JURAT_PASSPHRASE";

/// Returns true if the start of a file has a secret key in it, and not just the words that announce one.
pub(super) fn is_key(content: &[u8]) -> bool {
    is_secret(content) && {
        // Editors on Windows write two bytes for each character.
        let text = String::from_utf8_lossy(content).replace('\0', "");
        SECRET_MARKS.iter().chain(&["-----END "]).any(|mark| text.contains(mark))
            || embedded::contains_secret(&text)
    }
}

/// Refuses a text for the log, or for a manifest, if it has a secret in it.
pub(super) fn refuse_in(what: &str, text: &str) -> Result<(), Failure> {
    let has_passphrase = text.contains(PASSPHRASE_VARIABLE)
        && std::env::var(PASSPHRASE_VARIABLE).is_ok_and(|passphrase| {
            !passphrase.is_empty()
                && text.contains(serde_json::Value::from(passphrase).to_string().trim_matches('"'))
        });
    if has_passphrase || embedded::contains_secret(text) {
        let message = format!(
            "{what} contains a secret key, token or passphrase, so it was not sent: take the secret out"
        );
        return Err(Failure::Usage(message));
    }
    Ok(())
}

/// Returns a text without Jurat's secret keys, and without those of other programs that this command was given.
pub(super) fn without_secrets(text: &str) -> Cow<'_, str> {
    let typed = embedded::TYPED.iter().filter(|piece| text.contains(*piece));
    typed.fold(without_own_keys(text), |text, piece| text.replace(piece, "(not shown)").into())
}

fn without_own_keys(text: &str) -> Cow<'_, str> {
    if !SECRET_MARKS.iter().any(|mark| text.contains(mark)) {
        return Cow::Borrowed(text);
    }
    let (mut shown, mut rest) = (String::new(), text);
    while let Some((at, mark)) = SECRET_MARKS.iter().filter_map(|mark| Some((rest.find(mark)?, *mark))).min()
    {
        let secret = &rest[at + mark.len()..];
        let end = |character: char| character.is_whitespace() || "\"'`\\,;:<>(){}[]".contains(character);
        let length = secret.find(end).unwrap_or(secret.len());
        shown += &rest[..at + mark.len()];
        shown += if length == 0 { "" } else { "(not shown)" };
        rest = &secret[length..];
    }
    Cow::Owned(shown + rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_left_out_and_the_rest_stays() {
        let key = "PRIVATE+KEY+ana+41db858e+AYEKFALVFGyNhPJEMzD1QIDr+Y7hfZx09iUvxdXHKDFz";
        assert_eq!(without_secrets(&format!("{key} is not log")), "PRIVATE+KEY+(not shown) is not log");
        assert_eq!(
            without_secrets(&format!("a \"{key}\\n\" and JURAT+SEED+n+AAAA=, both")),
            "a \"PRIVATE+KEY+(not shown)\\n\" and JURAT+SEED+(not shown), both"
        );
        let named = "begins with PRIVATE+KEY+, JURAT+SEED+ or JURAT+SEALED+";
        assert_eq!(without_secrets(named), named);
        let vkey = "ana+41db858e+AepKbGPinFIKvvVQexMuxfmVR3auvr57kkIe6mkURtIs";
        assert!(matches!(without_secrets(vkey), Cow::Borrowed(_)));
    }

    #[test]
    fn a_file_with_a_secret_is_known_however_it_was_saved() {
        let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>();
        for secret in [
            b"PRIVATE+KEY+a+b+c\n".to_vec(),
            b"# mine\r\n\r\nJURAT+SEED+n+AAAA\r\n".to_vec(),
            "\u{feff}JURAT+SEALED+n+AAAA".into(),
            utf16("\u{feff}PRIVATE+KEY+a+b+c\n"),
            b"-----BEGIN OPENSSH PRIVATE KEY-----\nb3Bl\n".to_vec(),
        ] {
            assert!(is_secret(&secret), "{}", String::from_utf8_lossy(&secret));
        }
        for other in ["", "log a+b+c\n", "a file about PRIVATE+KEY+ lines", "-----BEGIN PUBLIC KEY-----"] {
            assert!(!is_secret(other.as_bytes()), "{other}");
        }
    }
}
