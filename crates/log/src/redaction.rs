//! Decisions to erase an entry, and the placeholders that take an entry's place in a bundle.
//!
//! A decision is an entry that only the council writes. The placeholder of an erased entry repeats it, so one leaf hash
//! under any later checkpoint proves the placeholder. That of a withheld entry is only its server's word.

use alloc::{format, string::String, vec::Vec};
use core::fmt;

use jurat_crypto::{ByteReader, Digest};

pub use crate::tombstone::{MAX_TOMBSTONES, is_erasable};
use crate::{
    BatchStamp, Checkpoint, LeafIndex, SearchTerm, TILE_WIDTH, TileCoord, TileKind, leaf_hash, push_entry,
    split_bundle, text::first_control, tombstone::Tombstone,
};

const DECISION: [u8; 2] = [1, 6];
const ERASED: [u8; 2] = [1, 0x86];
const WITHHELD: [u8; 2] = [1, 0x87];

/// Maximum size of the reason for withholding an entry, in bytes.
pub const MAX_REASON_BYTES: usize = 500;

/// The council's decision to erase one entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Erasure {
    /// Id of the approved proposal.
    pub proposal: Digest,
    /// The erased entry.
    pub tombstone: Tombstone,
}

impl Erasure {
    /// The term under which an index lists all decisions. Nobody can find a vkey with this digest.
    pub const TERM: SearchTerm = SearchTerm::Attestor(Digest::from_bytes([6; 32]));

    /// Encodes the decision as an entry.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [&DECISION[..], self.proposal.as_bytes(), &self.tombstone.encode()].concat()
    }

    /// Decodes an entry if it is a decision.
    #[must_use]
    pub fn decode(entry: &[u8]) -> Option<Self> {
        let mut reader = ByteReader(entry.strip_prefix(&DECISION)?);
        let proposal = Digest::from_bytes(*reader.array()?);
        let tombstone = Tombstone::read(&mut reader)?;
        reader.end().map(|()| Self { proposal, tombstone })
    }

    /// Returns the placeholder for the erased entry, given the index of this decision.
    #[must_use]
    pub fn logged_at(self, decision: LeafIndex) -> Redaction {
        Redaction { tombstone: self.tombstone, cause: Cause::Erased { decision, proposal: self.proposal } }
    }
}

/// The placeholder for an entry that is erased or withheld.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Redaction {
    /// The missing entry.
    pub tombstone: Tombstone,
    /// The reason why it is missing.
    pub cause: Cause,
}

/// The reason why a bundle lacks an entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Cause {
    /// The council erased the entry.
    Erased {
        /// Index of the decision.
        decision: LeafIndex,
        /// Id of the approved proposal.
        proposal: Digest,
    },
    /// An operator withholds the entry, for this [reason](is_reason).
    Withheld(String),
}

impl Redaction {
    /// Encodes the placeholder.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        let tombstone = self.tombstone.encode();
        match &self.cause {
            Cause::Erased { decision, proposal } => {
                [&ERASED[..], &tombstone, &decision.value().to_be_bytes(), proposal.as_bytes()].concat()
            }
            Cause::Withheld(reason) => [&WITHHELD[..], &tombstone, reason.as_bytes()].concat(),
        }
    }

    /// Decodes an item of a bundle if it is a placeholder. Nothing is verified.
    #[must_use]
    pub fn decode(item: &[u8]) -> Option<Self> {
        let mut reader = ByteReader(item);
        let header = *reader.array().filter(|header| matches!(**header, ERASED | WITHHELD))?;
        let tombstone = Tombstone::read(&mut reader)?;
        if header == WITHHELD {
            let reason = str::from_utf8(reader.0).ok().filter(|reason| is_reason(reason))?;
            return Some(Self { tombstone, cause: Cause::Withheld(reason.into()) });
        }

        let decision = LeafIndex::new(reader.u64()?).ok()?;
        let proposal = Digest::from_bytes(*reader.array()?);
        reader.end().map(|()| Self { tombstone, cause: Cause::Erased { decision, proposal } })
    }

    /// Decodes an item if it stands in for the leaf with this index and hash.
    #[must_use]
    pub fn of_leaf(item: &[u8], index: u64, hash: &Digest) -> Option<Self> {
        Self::decode(item)
            .filter(|Self { tombstone, .. }| tombstone.index.value() == index && tombstone.leaf_hash == *hash)
    }

    /// Returns the index of the decision, unless the entry is only withheld.
    #[must_use]
    pub const fn decision(&self) -> Option<LeafIndex> {
        if let Cause::Erased { decision, .. } = self.cause { Some(decision) } else { None }
    }

    /// Returns the leaf that proves the erasure if the tree has it: the decision's index and hash.
    #[must_use]
    pub fn proving_leaf(&self) -> Option<(LeafIndex, Digest)> {
        let Cause::Erased { decision, proposal } = self.cause else { return None };
        Some((decision, leaf_hash(&Erasure { proposal, tombstone: self.tombstone.clone() }.encode())))
    }

    /// Treats an erasure that can't be proven as the source's own withholding.
    #[must_use]
    pub fn unproven(self) -> Self {
        let Some(decision) = self.decision() else { return self };
        let reason = format!("the source names decision {decision}, which its checkpoint does not prove");
        Self { cause: Cause::Withheld(reason), ..self }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Erased { decision, .. } => write!(f, "erased by decision {decision}"),
            Self::Withheld(reason) => write!(f, "withheld: {reason}"),
        }
    }
}

impl fmt::Display for Redaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "entry {} is {}", self.tombstone.index, self.cause)
    }
}

/// Returns true if a text may be the reason for withholding an entry: one line of at most [`MAX_REASON_BYTES`].
#[must_use]
pub fn is_reason(text: &str) -> bool {
    !text.trim().is_empty() && text.len() <= MAX_REASON_BYTES && first_control(text).is_none()
}

/// Returns true if a checkpoint is a council's. In other logs, anybody may log bytes that look like a decision.
#[must_use]
pub fn may_have_redactions(checkpoint: &Checkpoint) -> bool {
    matches!(BatchStamp::of(checkpoint), Ok(Some(_)))
}

/// Returns the leaf hash of an item in a council's bundle. A placeholder has that of its entry.
#[must_use]
pub fn item_hash(item: &[u8]) -> Digest {
    Redaction::decode(item).map_or_else(|| leaf_hash(item), |redaction| redaction.tombstone.leaf_hash)
}

/// Returns the path at which a bundle is served if it has placeholders.
#[must_use]
pub fn redacted_path(bundle: TileCoord) -> String {
    bundle.path().replacen("entries", "redacted", 1)
}

/// Returns the coordinates of a bundle at every width.
pub fn bundle_widths(number: u64) -> impl Iterator<Item = TileCoord> {
    (1..=TILE_WIDTH).filter_map(move |width| TileCoord::new(TileKind::Entries, number, width).ok())
}

/// Returns the items of a bundle with their indices, or `None` if it is malformed.
#[must_use]
pub fn bundle_items(coord: TileCoord, bundle: &[u8]) -> Option<Vec<(LeafIndex, &[u8])>> {
    let indices =
        (coord.index().checked_mul(TILE_WIDTH as u64)?..).map_while(|index| LeafIndex::new(index).ok());
    Some(indices.zip(split_bundle(coord, bundle).ok()?).collect())
}

/// Returns the first placeholder of a bundle.
#[must_use]
pub fn first_redaction(coord: TileCoord, bundle: &[u8]) -> Option<Redaction> {
    split_bundle(coord, bundle).ok()?.into_iter().find_map(Redaction::decode)
}

/// Returns a bundle with the items that `replace` returns, or `None` if it is malformed.
pub fn rewrite_bundle(
    coord: TileCoord,
    bundle: &[u8],
    mut replace: impl FnMut(LeafIndex, &[u8]) -> Option<Vec<u8>>,
) -> Option<Vec<u8>> {
    let mut rewritten = Vec::with_capacity(bundle.len());
    for (index, item) in bundle_items(coord, bundle)? {
        push_entry(&mut rewritten, replace(index, item).as_deref().unwrap_or(item)).ok()?;
    }
    Some(rewritten)
}
