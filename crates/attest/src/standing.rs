//! The present state of statements that were logged earlier: whether they were withdrawn or corrected.

use std::{collections::BTreeSet, path::PathBuf, sync::Arc};

use jurat_crypto::{Digest, Vkey};
use jurat_log::{Attestation, Origin, Subject, validate_attestation};
use jurat_verify::{
    Location, Source,
    internal::{Lookup, Node, Status, statement::Nature},
};
use serde::Deserialize;

use crate::{Anchor, Council, Failure, Warning};

/// Maximum number of repeated statements that are looked up. Each takes several requests.
const MAX_LOOKUPS: usize = 32;

/// A log at its latest checkpoint.
pub(crate) struct LogView {
    pub(crate) source: Arc<dyn Source>,
    lookup: Lookup,
}

/// A statement that only vouches for files, with at most a caption.
#[derive(Clone)]
pub(crate) struct Plain {
    pub(crate) digests: Vec<Digest>,
    pub(crate) caption: Option<String>,
}

/// A plain statement in the log.
pub(crate) struct Found {
    pub(crate) index: u64,
    pub(crate) attestation: Attestation,
    pub(crate) caption: Option<String>,
}

impl Plain {
    pub(crate) fn of(attestation: &Attestation) -> Option<Self> {
        let statement = validate_attestation(attestation).ok()?;
        if Nature::of(statement.predicate_type(), statement.predicate()) != Nature::Plain {
            return None;
        }
        let digests = statement.subjects().iter().filter_map(Subject::sha256).collect();
        Some(Self { digests, caption: statement.predicate().and_then(caption_in) })
    }
}

pub(crate) fn caption_in(predicate: &str) -> Option<String> {
    #[derive(Deserialize)]
    struct Predicate {
        caption: String,
    }
    serde_json::from_str::<Predicate>(predicate).ok().map(|predicate| predicate.caption)
}

impl LogView {
    pub(crate) fn open(council: &Council, anchor: Option<&Anchor>) -> Result<Self, Failure> {
        let source: Arc<dyn Source> = Arc::new(Location::new(council.client.nodes())?);
        let lookup = match Lookup::open(source.clone(), anchor) {
            // A policy that demands outside witnesses may refuse the latest checkpoint, which still shows withdrawals.
            Err(_) if anchor.is_some() => Lookup::open(source.clone(), None),
            opened => opened,
        };
        Ok(Self { lookup: lookup?, source })
    }

    pub(crate) fn origin(&self) -> &Origin {
        self.lookup.log.checkpoint.origin()
    }

    pub(crate) fn is_withdrawn(&self, attestation: &Attestation) -> bool {
        self.lookup.withdrawal(attestation).status == Status::Withdrawn
    }

    /// Returns the place of a statement's withdrawal in the log.
    pub(crate) fn withdrawn_by(&self, attestation: &Attestation) -> Option<u64> {
        self.lookup.withdrawal(attestation).index
    }

    /// Returns a key's plain statements about a digest, oldest first, and the reason if some may be missing. The node
    /// learns the digest.
    pub(crate) fn plain_statements(&self, digest: &Digest, signer: &Vkey) -> (Vec<Found>, Option<Failure>) {
        let node = Node::new(self.source.clone());
        let list = match node.entries_about(digest, Some(signer), &self.lookup.log.checkpoint) {
            Ok(list) => list,
            Err(failure) => return (Vec::new(), Some(failure)),
        };

        let mut gap = (!list.is_complete).then(|| Failure::unreachable("the node's list is incomplete"));
        let mut found = Vec::new();
        for index in BTreeSet::from_iter(list.indexes) {
            match self.plain_statement_at(index, digest, signer) {
                Ok(statement) => found.extend(statement),
                Err(failure) => gap = Some(failure),
            }
        }
        (found, gap)
    }

    fn plain_statement_at(
        &self,
        index: u64,
        digest: &Digest,
        signer: &Vkey,
    ) -> Result<Option<Found>, Failure> {
        let is_erased = self.lookup.redaction(index)?.is_some_and(|redaction| redaction.decision().is_some());
        if is_erased {
            return Ok(None);
        }
        let attestation = self.lookup.attestation(index)?;
        if attestation.attestor().key() != signer.key() || attestation.verify_signature().is_err() {
            return Ok(None);
        }
        let plain = Plain::of(&attestation).filter(|plain| plain.digests.contains(digest));
        Ok(plain.map(|Plain { caption, .. }| Found { index, attestation, caption }))
    }

    /// Returns the reason why a repeated statement doesn't count as a new one would.
    fn flaw_of(
        &self,
        Repetition { file, index, attestation }: Repetition,
    ) -> Result<Option<Warning>, Failure> {
        let withdrawal = self.lookup.withdrawal(&attestation);
        match withdrawal.status {
            Status::Withdrawn => return Ok(Some(Warning::Withdrawn { file })),
            Status::Unknown => return Err(Failure::Unreachable(withdrawal.describe())),
            Status::NotWithdrawn => {}
        }
        if let Some(by) = self.correction_of(index, &attestation)? {
            return Ok(Some(Warning::Corrected { file, by }));
        }
        let key = self.lookup.standing(attestation.attestor().key(), index, None);
        let was_enrolled_later = key.is_some_and(|key| key.enrolled_later);
        Ok(was_enrolled_later.then_some(Warning::BeforeEnrolment { file }))
    }

    /// Returns the place of the signer's latest standing caption for a file, if it is later than a statement and differs.
    fn correction_of(&self, index: u64, attestation: &Attestation) -> Result<Option<u64>, Failure> {
        let Some(Plain { digests, caption }) = Plain::of(attestation) else { return Ok(None) };
        let Some(digest) = digests.first() else { return Ok(None) };
        let (all, gap) = self.plain_statements(digest, attestation.attestor());

        let later_captions = all.iter().filter(|other| other.index > index && other.caption.is_some());
        match later_captions.rev().find(|other| !self.is_withdrawn(&other.attestation)) {
            Some(latest) if latest.caption != caption => Ok(Some(latest.index)),
            _ => gap.map_or(Ok(None), Err),
        }
    }
}

/// A statement that the log had already. The answer to it is the old receipt, which looks like a success.
pub(crate) struct Repetition {
    pub(crate) file: PathBuf,
    pub(crate) index: u64,
    pub(crate) attestation: Attestation,
}

/// The first repetitions of a submission, and the number of the others.
#[derive(Default)]
pub(crate) struct Repetitions {
    first: Vec<Repetition>,
    others: usize,
}

impl Repetitions {
    pub(crate) fn add(&mut self, repetition: Repetition) {
        if self.first.len() < MAX_LOOKUPS {
            self.first.push(repetition);
        } else {
            self.others += 1;
        }
    }

    /// Asks the log what has become of the statements.
    pub(crate) fn look_up(self, council: &Council, anchor: Option<&Anchor>) -> Vec<Warning> {
        if self.first.is_empty() {
            return Vec::new();
        }
        let Ok(log) = LogView::open(council, anchor) else {
            return vec![Warning::NotLookedUp(self.first.len() + self.others)];
        };

        let mut warnings = Vec::new();
        let mut unknown = self.others;
        for repetition in self.first {
            match log.flaw_of(repetition) {
                Ok(flaw) => warnings.extend(flaw),
                Err(_) => unknown += 1,
            }
        }
        if unknown > 0 {
            warnings.push(Warning::NotLookedUp(unknown));
        }
        warnings
    }
}
