//! Secrets in the wrong place, such as a key file named as a policy or a key typed as an address. They are
//! never printed.

use std::{borrow::Cow, env, sync::LazyLock};

pub(crate) use jurat_attest::keys::PASSPHRASE_VARIABLE;
use jurat_attest::keys::pieces_of_secrets;
use jurat_crypto::SECRET_MARKS;
pub(crate) use jurat_crypto::is_secret;
pub(crate) use jurat_text::without_values;

/// The pieces of other programs' secrets in this process's arguments and variables. Hiding these, and not all
/// that looks like a key, works however a message quotes them, and leaves a key in a received letter readable.
static TYPED: LazyLock<Vec<String>> = LazyLock::new(|| {
    let arguments: Vec<_> = env::args_os().collect();
    let variables = env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"JURAT_"));
    let texts = variables.map(|(_, value)| value).chain([arguments.join(" ".as_ref())]);
    texts.flat_map(|text| pieces_of_secrets(&text.to_string_lossy())).collect()
});

/// Returns a text without Jurat's secret keys, and without those of other programs that this command was given.
pub(crate) fn without_secrets(text: &str) -> Cow<'_, str> {
    let typed = TYPED.iter().filter(|piece| text.contains(*piece));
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
}
