//! The rules of a verdict.

pub(crate) mod account;
pub(crate) mod advice;
pub(crate) mod anchor;
pub(crate) mod answers;
pub(crate) mod assessment;
pub(crate) mod criteria;
pub(crate) mod dated_by;
pub(crate) mod growth;
pub(crate) mod keys;
pub(crate) mod manifest;
pub(crate) mod outcome;
pub(crate) mod pack_scope;
pub(crate) mod report;
pub(crate) mod saved;
pub(crate) mod statement;
pub(crate) mod theft;
pub(crate) mod verdict;
pub(crate) mod withdrawal;
