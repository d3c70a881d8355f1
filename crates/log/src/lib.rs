//! Merkle tree, tiles, checkpoints, policies and receipts of a Jurat log.
//!
#![cfg_attr(any(doc, doctest), doc = include_str!("../README.md"))]
//!
//! # Items by task
//!
//! | to | use |
//! |---|---|
//! | check a receipt, or a proof about a file | [`verify_receipt`], [`verify_leaf`], [`verify_subject`], [`Policy`], [`Failed`] |
//! | check a checkpoint, and date it | [`Note`], [`Policy::check`], [`Endorsement`], [`CosignedTimes`] |
//! | read a log | [`LogReader`], [`Fetch`], [`BundleItem`], [`Entry`] |
//! | sign a statement, or read one | [`Statement`], [`Subject`], [`Attestation`], [`validate_attestation`] |
//! | withdraw a statement | [`withdrawal_subject`], [`WITHDRAWAL_TYPE`] |
//! | keep a tree, and prove things about it | [`Tree`], [`leaf_hash`], [`InclusionProof`], [`ConsistencyProof`], [`Subtree`] |
//! | sign checkpoints, and write receipts | [`Checkpoint`], [`Note`], [`Cosignature`], [`Receipt`] |
//! | publish a log as tiles | [`RightEdge`], [`Tile`], [`TileCoord`], [`push_entry`], [`TiledNodes`], [`lookup`] |
//! | cosign a log, or ask for cosignatures | [`Witness`], [`witness`] |
//! | prove a split view | [`ForkEvidence`] |
//! | build a policy without its text | [`policy`] |
//! | keep a subject map | [`SubjectMap`], [`SearchTerm`], [`subject`] |
//! | erase or withhold entries | [`Erasure`], [`Redaction`], [`Tombstone`], [`redaction`] |
//! | read files that an editor has changed | [`read_saved_text`], [`restore_text`], [`decode_text`] |
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod add_checkpoint;
mod attestation;
mod attestation_view;
mod attribution;
mod batch_stamp;
mod bundle;
mod checkpoint;
mod consistency;
mod cosignature;
mod cosigned_times;
mod dsse;
#[cfg(feature = "ecdsa")]
mod ecdsa;
mod endorsement;
mod entry;
mod foreign_log;
mod fork_evidence;
mod frontier;
mod hash;
mod inclusion;
mod inclusion_batch;
mod json;
mod log_key;
mod log_reader;
pub mod lookup;
#[cfg(feature = "ml-dsa")]
mod ml_dsa_cosignature;
mod nodes;
mod note;
mod note_key;
mod note_signature;
mod plain;
pub mod policy;
mod policy_text;
mod proof;
mod quorum;
mod receipt;
pub mod redaction;
mod right_edge;
mod saved_text;
mod search_term;
mod size;
mod standing_entry;
mod statement;
mod statement_outline;
pub mod subject;
mod subject_batch;
mod subject_map;
mod subject_node;
mod subject_proof;
mod subject_trie;
mod subtree;
mod text;
mod tile;
mod tile_coord;
mod tiled_nodes;
mod time;
mod tombstone;
mod tree;
mod verify;
pub mod witness;
mod witness_answer;
mod witness_client;

pub use attestation::{Attestation, AttestationError};
pub use attestation_view::AttestationView;
pub use attribution::{WITHDRAWAL_TYPE, fingerprint, key_and_payload, withdrawal_subject};
pub use batch_stamp::{BatchStamp, BatchStampError};
pub use bundle::{BundleError, EntryTooLong, MAX_ENTRY_BYTES, push_entry, split_bundle};
pub use checkpoint::{Checkpoint, CheckpointError, MAX_EXTENSION_BYTES, Origin};
pub use consistency::ConsistencyProof;
pub use cosignature::Cosignature;
pub use cosigned_times::{CosignedTimes, MAX_BATCH_LEAD};
pub use dsse::{EnvelopeError, MAX_ENVELOPE_BYTES};
pub use endorsement::{Cosigner, Endorsement, EndorsementError};
pub use entry::{
    Entry, EntryError, MAX_COUNCIL_CHANGE_BYTES, MAX_OPERATION_ENTRY_BYTES, OpaqueChange, OpaqueOperation,
    OrderedTime, PrivateCommitment, RefusedEntry, is_attestation, is_refused, refused_form, submitted_form,
};
pub use fork_evidence::{ForkEvidence, ForkEvidenceError, ForkSigners, MAX_FORK_EVIDENCE_BYTES};
pub use frontier::{Frontier, FrontierError};
pub use hash::{EMPTY_ROOT, leaf_hash, leaf_hashes, node_hash};
pub use inclusion::InclusionProof;
pub use inclusion_batch::{FailedInclusion, Inclusion, verify_inclusions};
pub use json::check_nesting;
pub use json::{JsonError, JsonProblem};
pub use log_key::LogKey;
pub use log_reader::{BundleItem, Fetch, LogReader, ReadError};
#[cfg(feature = "ml-dsa")]
pub use ml_dsa_cosignature::MlDsaCosignature;
pub use nodes::{Nodes, tree_root};
pub use note::{
    MAX_NOTE_BYTES, MAX_NOTE_TEXT_BYTES, MAX_SIGNATURES, Note, NoteError, NoteText, NoteVerifyError,
    VerifiedSignature,
};
pub use note_key::NoteKey;
pub use note_signature::{MAX_SIGNATURE_LINE_BYTES, NoteSignature, SignatureLineError};
#[doc(inline)]
pub use policy::Policy;
pub use policy_text::{MAX_POLICY_BYTES, PolicyTextError};
pub use proof::{ProofError, ProveError};
pub use receipt::{MAX_RECEIPT_BYTES, Receipt, ReceiptError};
#[doc(inline)]
pub use redaction::{Erasure, Redaction};
pub use right_edge::{ResumeError, RightEdge};
pub use saved_text::{EncodingError, check_utf16, decode_text, read_saved_text, restore_text};
pub use search_term::SearchTerm;
pub use size::{LeafIndex, SizeError, TreeSize};
pub use standing_entry::StandingEntry;
pub use statement::{
    MAX_STATEMENT_NESTING, STATEMENT_PAYLOAD_TYPE, Statement, StatementError, Subject, validate_attestation,
};
pub use statement_outline::StatementOutline;
pub use subject_map::{SubjectMap, SubjectRoot};
pub use subject_proof::{MAX_SUBJECT_PROOF_BYTES, SubjectEntries, SubjectProof, SubjectProofError};
pub use subtree::{Subtree, SubtreeError, SubtreeNodes};
pub use tile::{ExpandedTile, Tile, TileDataError};
pub use tile_coord::{TILE_WIDTH, TileCoord, TileError, TileKind};
pub use tiled_nodes::{TiledNodes, TiledNodesError};
pub use time::{TimeTooLarge, UnixMillis, UnixSeconds};
pub use tombstone::Tombstone;
pub use tree::{MissingNode, Tree};
pub use verify::{
    Check, Failed, Verified, VerifiedLeaf, VerifiedSubject, verify_leaf, verify_receipt, verify_subject,
};
pub use verify::{verify_leaf_with, verify_receipt_with};
#[doc(inline)]
pub use witness::Witness;
