//! The subject map, which proves the entries about a file or their absence from a log.

pub use crate::{
    MAX_SUBJECT_PROOF_BYTES, PagedSubjects, SubjectChanges, SubjectEntries, SubjectMap, SubjectNode,
    SubjectNodes, SubjectNodesMut, SubjectPages, SubjectProof, SubjectProofError, SubjectRegion, SubjectRoot,
    VerifiedSubject, first_entry_about, verify_subject,
};
