//! The web pages of Jurat, built into the program.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
#![no_std]

extern crate alloc;

use alloc::{format, string::String, vec::Vec};

use data_encoding::BASE64;

const VERIFY: &str = include_str!("../assets/verify.html");
const NODE: &str = include_str!("../assets/node.html");

/// The policy that a page applies to the receipts of one epoch of a council.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EpochPolicy {
    /// The policy's text.
    pub policy: Vec<u8>,
    /// Size and root of the log at the end of the epoch; `None` for the last epoch. Without this limit,
    /// members who left the council could still sign for later states of the log.
    pub end: Option<(u64, [u8; 32])>,
}

/// The element that holds a page's policy, which is empty in the built page.
const NO_POLICY: &str = "<meta name=\"jurat-policy\" content=\"\">";

/// Returns the page that checks a document against its receipt, with policies built in.
///
/// `policies` has one policy for each epoch, beginning with the first. Without any, the reader of the page
/// supplies one. The policies are not checked here: a page with an unreadable policy trusts nothing.
#[must_use]
pub fn verify_page(policies: &[EpochPolicy]) -> String {
    with_policies(VERIFY, policies)
}

/// Returns the page of a node. It queries the node that serves it, and checks receipts against these
/// policies.
#[must_use]
pub fn node_page(policies: &[EpochPolicy]) -> String {
    with_policies(NODE, policies)
}

/// Returns the tables of texts in the page that checks files, as a JSON array. English comes first.
#[must_use]
pub fn text_tables() -> &'static str {
    between(VERIFY, "<script type=\"application/json\" id=\"texts\">", "</script>")
}

/// Returns the content security policy that a page declares. A site that sends its own has to allow as much.
#[must_use]
pub fn content_security_policy(page: &str) -> &str {
    between(page, "<meta http-equiv=\"Content-Security-Policy\" content=\"", "\"")
}

fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let rest = text.split_once(start).map_or("", |(_, rest)| rest);
    rest.split_once(end).map_or("", |(inner, _)| inner)
}

fn with_policies(page: &str, policies: &[EpochPolicy]) -> String {
    if policies.is_empty() {
        return page.into();
    }
    page.replacen(NO_POLICY, &policies.iter().map(EpochPolicy::to_meta).collect::<String>(), 1)
}

impl EpochPolicy {
    fn to_meta(&self) -> String {
        let policy = BASE64.encode(&self.policy);
        let end = self.end.map_or_else(String::new, |(size, root)| {
            format!(" data-size=\"{size}\" data-root=\"{}\"", BASE64.encode(&root))
        });
        format!("<meta name=\"jurat-policy\" content=\"{policy}\"{end}>")
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    #[test]
    fn policies_stand_where_the_pages_look_for_them() {
        for page in [VERIFY, NODE] {
            assert_eq!(page.matches(NO_POLICY).count(), 1);
        }
        assert_eq!(verify_page(&[]), VERIFY);
        let first = EpochPolicy { policy: b"\"><script>".to_vec(), end: Some((7, [0; 32])) };
        let page = verify_page(&[first, EpochPolicy { policy: vec![b'x'], end: None }]);
        assert!(page.contains(
            "content=\"Ij48c2NyaXB0Pg==\" data-size=\"7\" data-root=\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=\"><meta"
        ));
        assert!(page.contains("<meta name=\"jurat-policy\" content=\"eA==\">"));
    }

    #[test]
    fn the_texts_and_the_security_policy_are_found() {
        let tables = text_tables();
        assert!(tables.starts_with("[{\"language\":\"en\"") && tables.ends_with("}]"));
        assert!(content_security_policy(VERIFY).starts_with("default-src 'none'; script-src 'sha256-"));
    }

    #[test]
    fn the_pages_load_nothing_from_elsewhere() {
        for page in [VERIFY, NODE] {
            for needle in [" src=", "<link", "@import", "url(", "http://"] {
                let places = page.matches(needle).count();
                // The SVG namespace, and the reference to the arrowhead.
                let known = usize::from(page == NODE && ["url(", "http://"].contains(&needle));
                assert_eq!(places, known, "{needle}");
            }
            assert!(page.contains("; img-src blob:; connect-src 'self';"));
        }
    }
}
