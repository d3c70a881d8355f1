//! `GET /api/v1/evidence`: many responses in one, so that a verdict takes one round trip.
//!
//! Nothing in a response is believed. Each part has the body that its path would give, and the reader checks it in the
//! same way. `docs/formats.md` has the layout.

use std::fmt::{Display, Write as _};

use jurat_crypto::Digest;
use jurat_log::{
    Checkpoint, InclusionProof, LeafIndex, TILE_WIDTH, TileCoord, TileKind, TreeSize, leaf_hash,
};
use jurat_trust::KeyBytes;

/// The path of the council's history.
pub const COUNCIL_PATH: &str = "api/v1/council";
/// The path of the latest checkpoint that the council has certified.
pub const CERTIFIED_PATH: &str = "checkpoint?certified";
/// The path of the latest checkpoint with the cosignatures that the node requires of outside witnesses.
pub const WITNESSED_PATH: &str = "checkpoint";
/// Number of entries on a full page of a search.
pub const LIST_PAGE: usize = 1000;

/// The things that a reader wants, and those that it has already.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EvidenceQuery {
    /// The digests whose proofs and entries are wanted.
    pub subjects: Vec<Digest>,
    /// The leaf hashes whose receipts are wanted.
    pub receipts: Vec<Digest>,
    /// The indexes of further entries that are wanted.
    pub entries: Vec<u64>,
    /// The indexes of the entries whose receipts the reader has.
    pub held: Vec<u64>,
    /// The earlier sizes whose roots the reader will compute.
    pub trees: Vec<u64>,
    /// The SHA-256 digest of the council's history, as the reader has it.
    pub council: Option<Digest>,
    /// The key whose author's lists of photos are wanted.
    pub photos: Option<KeyBytes>,
    /// The size of the checkpoint. Without it, the response begins with the latest one.
    pub size: Option<u64>,
    /// True if the latest checkpoint must be the one that outside witnesses have cosigned.
    pub witnessed: bool,
    /// True if the reader needs no dates, and so no receipts beyond those that it names.
    pub undated: bool,
}

impl EvidenceQuery {
    /// The route, below the log's URL.
    pub const PATH: &str = "api/v1/evidence";
    /// Maximum number of subjects and receipts together.
    pub const MAX_DIGESTS: usize = 64;
    /// Maximum number of wanted entries, and of held ones.
    pub const MAX_INDEXES: usize = 256;
    /// Maximum number of earlier sizes.
    pub const MAX_TREES: usize = 32;
    /// Size from which a node adds no further part, in bytes.
    pub const FULL_BYTES: usize = 2 << 20;

    /// Returns the path of the request.
    pub fn path(&self) -> String {
        let fields = [
            field("subjects", &self.subjects),
            field("receipts", &self.receipts),
            field("entries", &self.entries),
            field("held", &self.held),
            field("trees", &self.trees),
            field("council", self.council.as_slice()),
            field("photos", self.photos.as_slice()),
            field("size", self.size.as_slice()),
            self.witnessed.then(|| "witnessed".into()),
            self.undated.then(|| "undated".into()),
        ];
        format!("{}?{}", Self::PATH, Vec::from_iter(fields.into_iter().flatten()).join("&"))
    }
}

fn field(name: &str, values: &[impl Display]) -> Option<String> {
    let (first, others) = values.split_first()?;
    Some(others.iter().fold(format!("{name}={first}"), |mut text, value| {
        let _ = write!(text, ",{value}");
        text
    }))
}

/// Appends a part to a response.
pub fn write_part(response: &mut Vec<u8>, path: &str, body: &[u8]) {
    response.extend_from_slice(format!("{} {path}\n", body.len()).as_bytes());
    response.extend_from_slice(body);
}

/// Returns the path and the body of each part of a response, up to the first that is malformed.
pub fn parts(mut response: &[u8]) -> impl Iterator<Item = (&str, &[u8])> {
    std::iter::from_fn(move || {
        let (head, rest) = response.split_at(response.iter().position(|byte| *byte == b'\n')?);
        let (length, path) = str::from_utf8(head).ok()?.split_once(' ')?;
        let (body, rest) = rest[1..].split_at_checked(length.parse().ok()?)?;
        response = rest;
        Some((path, body))
    })
}

/// Returns the path of the proof about a subject, at a certified size.
pub fn proof_path(subject: &Digest, size: u64) -> String {
    format!("api/v1/subjects/{subject}/proof?size={size}")
}

/// Returns the path of a page of the entries about a subject.
pub fn list_path(subject: &Digest, after: Option<u64>) -> String {
    let after = after.map_or_default(|after| format!("&after={after}"));
    format!("api/v1/attestations?subject={subject}&limit={LIST_PAGE}{after}")
}

/// Returns the path of the receipt of an entry.
pub fn receipt_path(leaf: &Digest) -> String {
    format!("api/v1/receipts/{leaf}")
}

/// Returns the name of the part that has an entry with its inclusion proof. No route has this path.
pub fn entry_path(index: u64, size: u64) -> String {
    format!("entry/{index}?size={size}")
}

/// Returns the body of the part that has an entry with its inclusion proof.
pub fn entry_part(entry: &[u8], proof: &InclusionProof) -> Vec<u8> {
    let mut body = vec![u8::try_from(proof.hashes().len()).unwrap_or(u8::MAX)];
    body.extend(proof.hashes().iter().flat_map(Digest::as_bytes));
    body.extend_from_slice(entry);
    body
}

/// Returns the entry in such a part, if its proof leads from this index to the checkpoint.
pub fn proven_entry<'a>(body: &'a [u8], index: u64, checkpoint: &Checkpoint) -> Option<&'a [u8]> {
    let (count, rest) = body.split_first()?;
    let (hashes, entry) = rest.split_at_checked(usize::from(*count) * size_of::<Digest>())?;
    let hashes = hashes.as_chunks().0.iter().map(|hash| Digest::from_bytes(*hash)).collect();
    let proof = InclusionProof::new(hashes).ok()?;
    proof
        .verify(LeafIndex::new(index).ok()?, checkpoint.size(), &leaf_hash(entry), checkpoint.root())
        .ok()?;
    Some(entry)
}

/// Returns the tiles of hashes between a leaf's position and the root. They also give the root of the tree that ends there.
pub fn tiles_above(leaf: u64, size: TreeSize) -> impl Iterator<Item = TileCoord> {
    (0..7).filter_map(move |level: u8| {
        TileCoord::in_tree(
            TileKind::Hashes(level),
            leaf / (TILE_WIDTH as u64).pow(u32::from(level) + 1),
            size,
        )
    })
}
