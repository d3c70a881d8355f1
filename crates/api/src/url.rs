//! Escaping of URL parts (RFC 3986, section 2.1).

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// All characters but the unreserved ones and the colon.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~').remove(b':');

/// Escapes a value for a path segment or a query. Colons stay, for ids such as `fed:lab`.
#[must_use]
pub fn escape(value: &str) -> String {
    utf8_percent_encode(value, ESCAPED).to_string()
}

/// Decodes an escaped path segment. Returns `None` if an escape is incomplete or the result is not UTF-8.
pub fn unescape(segment: &str) -> Option<String> {
    // The library lets incomplete escapes through.
    let is_complete = |escape: &str| escape.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    let decoded = percent_decode_str(segment).decode_utf8().ok()?;
    segment.split('%').skip(1).all(is_complete).then(|| decoded.into_owned())
}

#[cfg(test)]
mod tests {
    use super::{escape, unescape};

    #[test]
    fn what_is_escaped_comes_back() {
        for value in ["fed:lab", "fed:a/b?c=d&e%2F+f", "ü", ""] {
            assert_eq!(unescape(&escape(value)).as_deref(), Some(value));
        }
        assert_eq!(escape("a/b+c"), "a%2Fb%2Bc");
    }

    #[test]
    fn nonsense_is_refused() {
        for segment in ["%", "%2", "%g0", "%+1", "%ff"] {
            assert_eq!(unescape(segment), None, "{segment}");
        }
    }
}
