//! The screen that keeps secret keys, tokens and passphrases out of the log.

pub(crate) mod embedded;

use std::path::Path;

use jurat_crypto::{SECRET_MARKS, is_secret};
use jurat_log::restore_text;
use jurat_os::files::{holds_secret, start_of};

use crate::Failure;

/// The environment variable with the passphrase.
pub const PASSPHRASE_VARIABLE: &str = "JURAT_PASSPHRASE";

/// Returns true if the start of a file has a secret key in it, and not just the words that announce one.
pub(crate) fn is_key(content: &[u8]) -> bool {
    is_secret(content) && {
        // Editors on Windows write two bytes for each character.
        let text = String::from_utf8_lossy(content).replace('\0', "");
        SECRET_MARKS.iter().chain(&["-----END "]).any(|mark| text.contains(mark))
            || embedded::contains_secret(&text)
    }
}

/// Refuses a text for the log, or for a manifest, if it has a secret in it.
pub(crate) fn refuse_in(what: &str, text: &str) -> Result<(), Failure> {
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

/// Returns true if a file holds a secret key. A text that only mentions a kind of key doesn't count.
pub fn holds_key(path: &Path) -> bool {
    is_key(&start_of(path))
}

/// Returns true if a file holds a secret of several lines, as the key files of other programs do.
pub(crate) fn holds_foreign_key(path: &Path) -> bool {
    holds_secret(path) && restore_text(&start_of(path)).trim_ascii_end().contains(&b'\n')
}

#[cfg(test)]
mod tests {
    use super::*;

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
