//! Versions of the protocol between members, and the agreement of two nodes on one.
//!
//! Each end of a link begins with a [`Hello`] that names its versions. Both use the newest common one, so
//! members can be upgraded one at a time while the council continues.
//!
//! A node closes a link at a frame that it can't decode. A new kind of frame therefore needs a new version, and must not
//! be sent on links that have agreed on an older one.
//!
//! This agreement does not cover the rules by which members judge ordered entries, nor the text of the
//! checkpoints that they sign together. All members must change these at the same entry, whatever version
//! their links use. They may therefore depend only on the genesis or on ordered entries, never on the program
//! alone. A program that signs a different text can't form a quorum with older ones.

use std::fmt;

use jurat_crypto::NetworkId;
use jurat_trust::RulesVersion;

/// A version of the protocol between members.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ProtocolVersion(u16);

impl ProtocolVersion {
    /// The oldest version that this program speaks.
    pub const OLDEST: Self = Self(6);
    /// The newest version that this program speaks.
    pub const NEWEST: Self = Self(6);

    /// Number of the version.
    #[must_use]
    pub const fn number(self) -> u16 {
        self.0
    }
}

impl fmt::Display for ProtocolVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The versions that a program speaks: all from the oldest to the newest.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Versions {
    oldest: ProtocolVersion,
    newest: ProtocolVersion,
}

impl Versions {
    /// The versions of this program.
    pub const OWN: Self = Self { oldest: ProtocolVersion::OLDEST, newest: ProtocolVersion::NEWEST };

    /// Creates the range from one version to another; returns `None` if `oldest` is the newer one.
    #[must_use]
    pub const fn new(oldest: u16, newest: u16) -> Option<Self> {
        if oldest > newest {
            return None;
        }
        Some(Self { oldest: ProtocolVersion(oldest), newest: ProtocolVersion(newest) })
    }

    /// Returns the version for a link to a node that speaks `theirs`.
    pub fn agree(self, theirs: Self) -> Result<ProtocolVersion, Incompatible> {
        let newest = self.newest.min(theirs.newest);
        if newest < self.oldest {
            Err(Incompatible::TheirsTooOld { ours: self, theirs })
        } else if newest < theirs.oldest {
            Err(Incompatible::OursTooOld { ours: self, theirs })
        } else {
            Ok(newest)
        }
    }
}

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.oldest == self.newest {
            write!(f, "version {}", self.newest)
        } else {
            write!(f, "versions {} to {}", self.oldest, self.newest)
        }
    }
}

/// The reason why two nodes can't communicate. The message says what to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Incompatible {
    /// The other program is older than the agreement on versions.
    #[error(
        "its program is too old to agree on a protocol version; upgrade it (this node's speaks {0} of the protocol)"
    )]
    NoVersions(Versions),
    /// The other program speaks only older versions.
    #[error("its program is too old: it speaks {theirs} of the protocol, and this node's {ours}; upgrade it")]
    TheirsTooOld {
        /// Versions of this program.
        ours: Versions,
        /// Versions of the other program.
        theirs: Versions,
    },
    /// The other program speaks only newer versions.
    #[error(
        "this node's program is too old: it speaks {ours} of the protocol, and the other one {theirs}; upgrade this node"
    )]
    OursTooOld {
        /// Versions of this program.
        ours: Versions,
        /// Versions of the other program.
        theirs: Versions,
    },
    /// The other node has another genesis.
    #[error(
        "it belongs to network {theirs}, and this node to network {ours}: one of the two has a wrong genesis; 'jurat doctor' \
         says what to do"
    )]
    OtherNetwork {
        /// This node's network.
        ours: NetworkId,
        /// The network of the other node.
        theirs: NetworkId,
    },
}

/// The first frame in each direction of a link. Its layout never changes, unlike that of all others: `"jurat"
/// LF || oldest version (u16) || newest version (u16) || length (1) || program ||
/// registry rules (1)`, followed by anything that later versions append.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hello {
    /// Versions of the sender.
    pub versions: Versions,
    /// The newest version of the registry's rules that the sender knows, if it states one. A network must not
    /// adopt newer ones while the sender is a member.
    pub registry_rules: Option<u8>,
    program: String,
}

/// Label at the start of a [`Hello`]. Programs without versions read it as an unknown kind of frame.
const MAGIC: &[u8; 6] = b"jurat\n";
/// Maximum length of a program's version name, in bytes.
const MAX_PROGRAM: usize = 64;

impl Hello {
    /// Creates the first frame of a program with these versions. `program` is its name, such as `0.1.0`, of
    /// which only the first 64 printable ASCII characters are kept. It knows this program's rules of the registry.
    #[must_use]
    pub fn new(versions: Versions, program: &str) -> Self {
        let printable = program.chars().filter(char::is_ascii_graphic);
        let registry_rules = Some(RulesVersion::LATEST.number());
        Self { versions, registry_rules, program: printable.take(MAX_PROGRAM).collect() }
    }

    /// Version name of the sender's program, such as `0.1.0`. It is only for display, not for decisions.
    #[must_use]
    pub fn program(&self) -> &str {
        &self.program
    }

    /// Encodes the frame.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        bytes.extend_from_slice(&self.versions.oldest.0.to_be_bytes());
        bytes.extend_from_slice(&self.versions.newest.0.to_be_bytes());
        super::layout::push_text(&mut bytes, &self.program);
        bytes.extend(self.registry_rules);
        bytes
    }

    /// Decodes a first frame. Returns `None` for anything else, such as frames of programs without versions.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (oldest, rest) = bytes.strip_prefix(MAGIC)?.split_first_chunk()?;
        let (newest, rest) = rest.split_first_chunk()?;
        let versions = Versions::new(u16::from_be_bytes(*oldest), u16::from_be_bytes(*newest))?;
        let (length, rest) = rest.split_first()?;
        let (program, rest) = rest.split_at_checked(usize::from(*length))?;
        let program = std::str::from_utf8(program).ok()?;
        Some(Self { registry_rules: rest.first().copied(), ..Self::new(versions, program) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Frame;

    fn versions(oldest: u16, newest: u16) -> Versions {
        Versions::new(oldest, newest).unwrap()
    }

    #[test]
    fn both_ends_use_the_newest_version_in_common() {
        let all = || (1..=4).flat_map(|oldest| (oldest..=4).map(move |newest| versions(oldest, newest)));
        for (ours, theirs) in all().flat_map(|ours| all().map(move |theirs| (ours, theirs))) {
            let speaks =
                |versions: Versions, number| (versions.oldest.0..=versions.newest.0).contains(&number);
            let common = (1..=4).rev().find(|number| speaks(ours, *number) && speaks(theirs, *number));
            assert_eq!(ours.agree(theirs).ok().map(ProtocolVersion::number), common, "{ours}, {theirs}");
            assert_eq!(ours.agree(theirs).ok(), theirs.agree(ours).ok());
        }
    }

    #[test]
    fn each_end_says_which_program_is_too_old() {
        let (old, new) = (versions(1, 2), versions(3, 4));
        let [at_old, at_new] = [old.agree(new), new.agree(old)].map(|agreed| agreed.unwrap_err().to_string());
        assert!(at_old.ends_with("upgrade this node") && at_old.contains("versions 3 to 4"), "{at_old}");
        assert!(at_new.ends_with("upgrade it") && at_new.contains("versions 1 to 2"), "{at_new}");
    }

    #[test]
    fn a_hello_is_read_back_and_may_grow() {
        let hello = Hello { registry_rules: Some(7), ..Hello::new(versions(1, 3), "0.1.0") };
        let bytes = hello.encode();
        assert_eq!(bytes, b"jurat\n\0\x01\0\x03\x050.1.0\x07");
        assert_eq!(Hello::decode(&[bytes.as_slice(), b"more"].concat()), Some(hello.clone()));
        // Early programs say nothing of the registry's rules.
        let shorter = bytes.len() - 1;
        assert_eq!(Hello::decode(&bytes[..shorter]), Some(Hello { registry_rules: None, ..hello }));
        for end in 0..shorter {
            assert_eq!(Hello::decode(&bytes[..end]), None, "{end} bytes");
        }
        assert_eq!(Hello::decode(b"jurat\n\0\x03\0\x01\0"), None, "newest before oldest");
        // The name ends up in logs, terminals and metrics.
        let hostile = Hello::decode(b"jurat\n\0\x01\0\x01\x08\x1b[2J\n\"x ").unwrap();
        assert_eq!(hostile.program(), "[2J\"x");
    }

    #[test]
    fn a_hello_is_no_frame() {
        let hello = Hello::new(Versions::OWN, "0.1.0").encode();
        assert!(Frame::decode(&hello).is_err());
        assert_eq!(Hello::decode(&Frame::Clock(0).encode()), None);
    }
}
