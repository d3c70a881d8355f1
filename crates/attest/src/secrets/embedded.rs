//! Secret keys and tokens inside other text, such as a predicate that records a job's environment.

use data_encoding::BASE64;
use jurat_crypto::{SECRET_MARKS, is_secret};

/// The ends of the first lines of armoured keys: PEM and OpenSSH, OpenPGP, minisign and signify, PuTTY.
const ARMOURS: [&str; 4] = ["PRIVATE KEY-----", "PRIVATE KEY BLOCK-----", " secret key", "Private-Lines:"];
/// The starts of secrets that are one word: age, PKCS#8 and OpenSSH without armour, GitHub, GitLab, PyPI.
const PREFIXES: [&str; 8] = [
    "AGE-SECRET-KEY-",
    "MC4CAQAwBQYDK2V",
    "b3BlbnNzaC1rZXktdj",
    "ghp_",
    "ghs_",
    "github_pat_",
    "glpat-",
    "pypi-AgE",
];
/// `-----BEGIN` and `PRIVATE+KEY+` in base64, in which jobs often store key files.
const ENCODED: [&str; 2] = ["LS0tLS1CRUdJT", "UFJJVkFURStLRVkr"];
/// Minimum length of a key in base64, and of a token after its prefix, in characters.
const KEY_LENGTH: usize = 40;
const TOKEN_LENGTH: usize = 20;
/// Number of characters after a mark that are examined.
const WINDOW: usize = 400;

/// Returns true if a text, which may be JSON, has a secret in it. Merely naming a kind of key doesn't count.
pub(crate) fn contains_secret(text: &str) -> bool {
    let escapes =
        [("\\u002B", "+"), ("\\u002b", "+"), ("\\/", "/"), ("\\n", "\n"), ("\\r", "\n"), ("\\t", " ")];
    let text = escapes.iter().fold(text.to_owned(), |text, (escape, plain)| text.replace(escape, plain));
    let is_own = |rest: &str| rest.split([' ', '\n', '"']).next().is_some_and(|key| key.len() >= KEY_LENGTH);
    !foreign(&text).is_empty() || marked(&text, &SECRET_MARKS).any(|(_, rest)| is_own(window(rest)))
}

/// Returns the secrets of other programs in a text.
fn foreign(text: &str) -> Vec<&str> {
    let armoured = marked(text, &ARMOURS).map(|(_, rest)| rest).filter(|rest| starts_with_key(window(rest)));
    let armoured = armoured.filter_map(|rest| rest.split("--").next());

    let tokens = marked(text, &PREFIXES).filter(|(whole, rest)| {
        let is_inside_word = text[..text.len() - whole.len()].ends_with(is_base64);
        let token = word(window(rest));
        !is_inside_word && token.len() >= TOKEN_LENGTH && token.contains(char::is_uppercase)
    });
    let encoded = marked(text, &ENCODED).filter(|(whole, _)| {
        whole
            .as_bytes()
            .get(..60)
            .and_then(|start| BASE64.decode(start).ok())
            .is_some_and(|key| is_secret(&key))
    });
    let encoded = encoded.filter_map(|(whole, _)| whole.split(|c| !is_base64(c) && c != '\n').next());
    armoured.chain(tokens.map(|(whole, _)| word(whole))).chain(encoded).collect()
}

/// Returns the rest of a text from each mark, with the mark and without it.
fn marked<'a>(text: &'a str, marks: &'static [&str]) -> impl Iterator<Item = (&'a str, &'a str)> {
    let places = marks.iter().filter(|mark| text.contains(**mark)).flat_map(|mark| text.match_indices(*mark));
    places.map(|(at, mark)| (&text[at..], &text[at + mark.len()..]))
}

fn starts_with_key(body: &str) -> bool {
    let start = body.split(|c| !is_base64(c)).find(|word| word.len() > 2).unwrap_or_default();
    let has_header =
        ["Proc-Type:", "Version:", "Comment:"].iter().any(|name| body.trim_start().starts_with(name));
    has_header || (start.len() >= KEY_LENGTH && start.contains(char::is_uppercase))
}

/// Returns the long words of the secrets of other programs in a text.
pub fn pieces_of_secrets(text: &str) -> Vec<String> {
    let words = foreign(text).into_iter().flat_map(|secret| secret.split(|c| !is_base64(c)));
    words.filter(|word| word.len() >= 8).map(String::from).collect()
}

fn window(text: &str) -> &str {
    &text[..text.floor_char_boundary(WINDOW)]
}

fn word(text: &str) -> &str {
    text.split(|c| !is_base64(c) && c != '-' && c != '_').next().unwrap_or_default()
}

fn is_base64(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '+' || c == '/'
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_found_in_json_and_talk_about_them_is_not() {
        let body = "Ab0/".repeat(16);
        let pem = |label: &str| format!("-----BEGIN {label}-----\n{body}\n-----END {label}-----\n");
        let json = |text: &str| serde_json::json!({ "key": text }).to_string();
        for secret in [
            pem("RSA PRIVATE KEY"),
            pem("PGP PRIVATE KEY BLOCK"),
            BASE64.encode(pem("OPENSSH PRIVATE KEY").as_bytes()),
            format!("untrusted comment: minisign encrypted secret key\n{body}"),
            format!("AGE-SECRET-KEY-1{}", "Q".repeat(58)),
            format!("PRIVATE+KEY+ana+00000000+{body}"),
        ] {
            assert!(contains_secret(&json(&secret)), "{secret}");
            assert!(contains_secret(&json(&secret).replace('+', "\\u002B").replace('/', "\\/")), "{secret}");
        }
        for harmless in [
            pem("PUBLIC KEY"),
            BASE64.encode(pem("CERTIFICATE").as_bytes()),
            "reads -----BEGIN PRIVATE KEY----- and PRIVATE+KEY+ lines".into(),
            "ghp_import-2-1-0-py3-none-any-linux".into(),
        ] {
            assert!(!contains_secret(&json(&harmless)), "{harmless}");
        }
        assert_eq!(pieces_of_secrets(&pem("PRIVATE KEY")), [body.as_str()]);
    }
}
