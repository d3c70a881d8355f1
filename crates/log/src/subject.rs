//! The subject map, which proves the entries about a file or their absence from a log.

pub use crate::{
    MAX_SUBJECT_PROOF_BYTES, SubjectEntries, SubjectMap, SubjectNode, SubjectNodes, SubjectNodesMut,
    SubjectProof, SubjectProofError, SubjectRoot, VerifiedSubject, verify_subject,
};
