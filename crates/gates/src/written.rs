//! The time of a post, which its author signs as the authenticated data of the MLS message (RFC 9420, section 6).

/// The time at which a post was written, according to its author. Later posts compare greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Written {
    /// Seconds since the Unix epoch.
    pub second: u32,
    /// A number that orders the posts of one second.
    pub count: u32,
}

impl Written {
    pub(crate) fn encode(self) -> Vec<u8> {
        [self.second.to_be_bytes(), self.count.to_be_bytes()].concat()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let ([second, count], []) = bytes.as_chunks() else { return None };
        Some(Self { second: u32::from_be_bytes(*second), count: u32::from_be_bytes(*count) })
    }
}
