//! Stored records of gates.

use jurat_crypto::Digest;
use jurat_gates::GateId;

use crate::sealed_rows::RowName;

/// The name of a stored row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum GateRow {
    /// An item kept for all members, by its digest. It was sealed by its author.
    Item(Digest),
    /// The state of a gate.
    Gate(GateId),
    /// A note for the reader, by the digest of gate and number.
    Note(Digest),
    /// The marks of what the reader of a gate has read.
    Read(GateId),
    /// This node's own key packages, with their secrets.
    OwnPackages,
    /// The key packages that a member published, by its link key.
    MemberPackages([u8; 32]),
}

impl GateRow {
    pub(super) fn note(gate: &GateId, number: u64) -> Self {
        Self::Note(Digest::of_parts(&[gate.0.as_bytes(), &number.to_be_bytes()]))
    }
}

impl RowName for GateRow {
    fn seal_label(&self) -> Option<Vec<u8>> {
        match self {
            Self::Gate(id) => Some([b"gate", id.0.as_bytes().as_slice()].concat()),
            Self::Note(id) => Some([b"note", id.as_bytes().as_slice()].concat()),
            Self::Read(id) => Some([b"gate read", id.0.as_bytes().as_slice()].concat()),
            Self::OwnPackages => Some(b"packages".to_vec()),
            Self::Item(_) | Self::MemberPackages(_) => None,
        }
    }
}

/// A change to store: a new value, or `None` to remove the row.
pub type GateChange = (GateRow, Option<Vec<u8>>);

/// A row of gates before it is sealed.
pub(super) type PlainRow = crate::sealed_rows::PlainRow<GateRow>;
