//! Storage of a subject map, for a log's implementer. To check a proof, use [`verify_subject`](crate::verify_subject).
//!
//! Both stores give the same roots and proofs. A [`SubjectMap`](crate::SubjectMap) keeps every node in a [`SubjectNodes`],
//! and is the simpler one. A [`SubjectTrie`] keeps only the top hashes, over a sorted table of [`SubjectRows`], and suits
//! a long log.

pub use crate::{
    subject_batch::SubjectBatch,
    subject_map::{SubjectNodes, SubjectNodesMut},
    subject_node::SubjectNode,
    subject_trie::{MissingRows, SubjectRow, SubjectRows, SubjectTop, SubjectTrie, TrieNode, prove_subject},
};
