//! The present state of statements that were logged earlier: whether they were withdrawn or corrected.

mod acceptance;
pub(crate) mod admission;
pub(crate) mod authorship;
pub(crate) mod contents;
mod deadline;
mod discretion;
pub(crate) mod family;
mod gaps;
pub(crate) mod held;
mod look_alikes;
pub(crate) mod past;
mod reader;
mod recent;
mod repetitions;
pub(crate) mod replacements;
pub(crate) mod retractions;
mod suspects;
mod undecided;
pub(crate) mod unreceipted;

use std::{cell::OnceCell, collections::BTreeSet, sync::Arc};

use jurat_crypto::{Digest, Vkey};
use jurat_log::{Attestation, Origin, Subject, validate_attestation, withdrawal_subject};
use jurat_verify::{
    Source,
    rules::{Need, StatementKind, WithdrawalStatus, withheld_warning},
    source::{EntryList, EntrySource, Lookup, Shortfall},
};
use serde::Deserialize;

use self::gaps::{Gaps, Hidden};
pub(crate) use self::{
    deadline::Deadline,
    gaps::NodeAnswer,
    reader::Reader,
    recent::Recent,
    repetitions::{Repetition, Repetitions},
};
use crate::{Anchor, Failure};

const INCOMPLETE_LIST: &str = "the node's list is incomplete";

/// The log as one node shows it.
pub(crate) struct NodeLog {
    source: Arc<dyn Source>,
    pub(crate) lookup: Lookup,
    /// The anchor under which the log proves keys and dates.
    anchor: Option<Anchor>,
    /// True if the node has a registry. It is looked up when a key first needs it.
    serves_keys: OnceCell<bool>,
    recent: Recent,
}

/// A statement that only vouches for files, with at most a caption.
#[derive(Clone)]
pub(crate) struct Plain {
    pub(crate) digests: Vec<Digest>,
    pub(crate) caption: Option<String>,
}

/// A statement in the log, with its caption if it is plain.
pub(crate) struct Found {
    pub(crate) index: u64,
    pub(crate) attestation: Attestation,
    pub(crate) caption: Option<String>,
}

/// The entries about a digest, by anybody.
#[derive(Default)]
struct Listed {
    /// The statements, each at its first index.
    found: Vec<Found>,
    hidden: Vec<Hidden>,
    gaps: Gaps,
    /// True if the node leaves out the first entry, and its bundles are pruned too.
    is_pruned: bool,
}

impl Found {
    fn has_words(&self) -> bool {
        self.caption.as_ref().is_some_and(|words| !words.trim().is_empty())
    }

    pub(crate) fn nature(&self) -> StatementKind {
        let statement = validate_attestation(&self.attestation);
        statement.map_or(StatementKind::Other, |it| StatementKind::of(it.predicate_type(), it.predicate()))
    }
}

impl Plain {
    pub(crate) fn of(attestation: &Attestation) -> Option<Self> {
        let statement = validate_attestation(attestation).ok()?;
        if StatementKind::of(statement.predicate_type(), statement.predicate()) != StatementKind::Plain {
            return None;
        }
        let mut digests: Vec<_> = statement.subjects().iter().filter_map(Subject::sha256).collect();
        // A correction may have one file under several names.
        digests.dedup();
        Some(Self { digests, caption: statement.predicate().and_then(caption_in) })
    }
}

/// Returns the digests of a statement's files.
pub(crate) fn digests_in(attestation: &Attestation) -> Vec<Digest> {
    let statement = validate_attestation(attestation);
    statement.map_or_default(|it| it.subjects().iter().filter_map(Subject::sha256).collect())
}

/// Returns the digests of a statement's files, unless a manifest hides them.
pub fn public_files_in(attestation: &Attestation) -> Vec<Digest> {
    let is_manifest = validate_attestation(attestation)
        .is_ok_and(|it| it.predicate_type() == jurat_verify::rules::manifest::PREDICATE_TYPE);
    if is_manifest { Vec::new() } else { digests_in(attestation) }
}

pub(crate) fn caption_in(predicate: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Predicate {
        caption: String,
    }
    serde_json::from_str::<Predicate>(predicate).ok().map(|predicate| predicate.caption)
}

impl NodeLog {
    pub(crate) fn origin(&self) -> &Origin {
        self.lookup.log.checkpoint.origin()
    }

    pub(crate) fn is_withdrawn(&self, attestation: &Attestation) -> bool {
        self.lookup.withdrawal(attestation).status == WithdrawalStatus::Withdrawn
    }

    /// Returns the place of a statement's withdrawal in the log.
    pub(crate) fn withdrawn_by(&self, attestation: &Attestation) -> Option<u64> {
        self.lookup.withdrawal(attestation).index
    }

    /// Returns a key's plain statements about a digest, oldest first, and the reason if some may be missing. The node
    /// learns the digest.
    pub(crate) fn plain_statements(&self, digest: &Digest, signer: &Vkey) -> (Vec<Found>, Option<Failure>) {
        let Listed { mut found, gaps, .. } = self.statements(digest, signer);
        found.retain(|it| {
            it.attestation.attestor().key() == signer.key() && Plain::of(&it.attestation).is_some()
        });
        self.prefetch_withdrawals(found.iter().map(|it| &it.attestation));
        (found, gaps.reason)
    }

    fn prefetch_withdrawals<'a>(&self, statements: impl Iterator<Item = &'a Attestation>) {
        self.lookup.prefetch(statements.map(withdrawal_subject).map(Need::List));
    }

    fn list(&self, digest: &Digest, preferred: Option<&Vkey>) -> Result<EntryList, Failure> {
        let Lookup { node, log, claims, .. } = &self.lookup;
        if let EntrySource::All(seen) = claims {
            return Ok(EntryList { indexes: seen.about(digest), shortfall: None });
        }
        match node.short_list(digest, &log.checkpoint) {
            Some(list) => Ok(list),
            None => {
                Ok(self.lookup.check_pruning(digest, node.entries_about(digest, preferred, &log.checkpoint)?))
            }
        }
    }

    /// Reads the entries about a digest. Those of `preferred` are also searched for by themselves if the list has gaps.
    fn statements(&self, digest: &Digest, preferred: &Vkey) -> Listed {
        let mut listed = Listed::default();
        let EntryList { indexes, shortfall } = self.list(digest, Some(preferred)).unwrap_or_else(|failure| {
            listed.gaps.note(failure, true);
            EntryList { indexes: Vec::new(), shortfall: None }
        });
        if let Some(lag) = self.lookup.lag() {
            listed.gaps.note(lag, true);
        }
        if let Some(shortfall) = shortfall {
            listed.is_pruned = shortfall == Shortfall::Beginning;
            listed.gaps.note(Failure::incomplete(INCOMPLETE_LIST), shortfall == Shortfall::Other);
        }

        let indexes = Vec::from_iter(BTreeSet::from_iter(indexes));
        for some in indexes.chunks(Need::ENTRIES_AT_ONCE) {
            self.lookup
                .prefetch(some.iter().copied().map(Need::Entry).chain([Need::Key(preferred.key().into())]));
            for index in some {
                if let Err(failure) = self.read_entry(*index, digest, &mut listed) {
                    // A proof names a subject's only entry even if the node has pruned it. A search leaves it out.
                    let is_pruned = indexes.len() == 1 && self.search_omits(*index, digest);
                    listed.is_pruned |= is_pruned;
                    listed.gaps.note(failure, !is_pruned);
                }
            }
        }
        let mut seen = BTreeSet::new();
        listed.found.retain(|it| seen.insert(withdrawal_subject(&it.attestation)));
        listed
    }

    fn search_omits(&self, index: u64, digest: &Digest) -> bool {
        let list = self.lookup.node.entries_about(digest, None, &self.lookup.log.checkpoint);
        list.map(|list| self.lookup.check_pruning(digest, list))
            .is_ok_and(|list| list.shortfall == Some(Shortfall::Beginning) && !list.indexes.contains(&index))
    }

    fn read_entry(&self, index: u64, digest: &Digest, listed: &mut Listed) -> Result<(), Failure> {
        if let Some(redaction) = self.lookup.redaction(index)? {
            listed.hidden.extend(Hidden::of(index, &redaction));
            if redaction.decision().is_none() {
                listed.gaps.note(Failure::Incomplete(withheld_warning(&redaction)), false);
            }
            return Ok(());
        }
        let attestation = self.lookup.attestation(index)?;
        if digests_in(&attestation).contains(digest) && attestation.verify_signature().is_ok() {
            let caption = Plain::of(&attestation).and_then(|plain| plain.caption);
            self.recent.note_entry(index, &attestation);
            listed.found.push(Found { index, attestation, caption });
        }
        Ok(())
    }
}
