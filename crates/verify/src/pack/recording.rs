//! A pack as a source: it answers as its log did at one checkpoint.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::{Digest, Vkey};
use jurat_log::{Attestation, Checkpoint, LeafIndex, Redaction, Tombstone, UnixMillis, Verified};

use crate::{
    Anchor, Failure, PackScope, Statement,
    rules::{
        answers::{Answers, lacked_by_pack, partial::Partial, withheld_warning},
        assessment::VerifiedReceipt,
        dated_by::Date,
        keys::Keys,
        theft::Timeline,
    },
};

/// All statements about the files of a pack, all withdrawals of these, and the standing of their keys.
pub(super) struct Recording {
    pub(super) scope: PackScope,
    pub(super) checkpoint: Checkpoint,
    pub(super) time: Option<UnixMillis>,
    pub(super) keys: Option<Keys>,
    pub(super) entries: BTreeMap<u64, Recorded>,
    /// The checkpoints of all receipts.
    pub(super) timeline: Timeline,
    pub(super) redacted: BTreeMap<u64, Redaction>,
    /// The indexes of both, ascending, by key in the subject map.
    pub(super) lists: BTreeMap<Digest, Vec<LeafIndex>>,
    /// The subjects whose lists are proven to be complete.
    pub(super) proven: BTreeSet<Digest>,
    /// The subjects with an entry for which only former members vouch, each with its index. They may have replaced it.
    pub(super) unproven: BTreeMap<Digest, u64>,
    /// The findings and stand-ins about each content that many files and statements share, the statements that give it
    /// further sizes, and the captions that may be current. Each of those files has its own statements at hand. The rest
    /// can't speak against it, and would take quadratic time.
    pub(super) crowded: BTreeMap<Digest, Vec<u64>>,
}

/// An entry whose receipt holds.
pub(super) struct Recorded {
    pub(super) genuine: VerifiedReceipt,
    pub(super) logged_by: Option<Date>,
}

impl Recording {
    pub(super) fn list(&self, subject: &Digest) -> &[LeafIndex] {
        self.lists.get(&Tombstone::key_of(subject)).map_or(&[], Vec::as_slice)
    }

    pub(super) fn about(&self, subject: &Digest) -> impl Iterator<Item = (u64, &Attestation)> {
        let indexes = self.list(subject).iter().map(|index| index.value());
        indexes.filter_map(|index| Some((index, &self.entries.get(&index)?.genuine.attestation)))
    }

    /// Returns the erased and withheld entries about a subject.
    pub(super) fn missing(&self, subject: &Digest) -> impl Iterator<Item = &Redaction> {
        self.list(subject).iter().filter_map(|index| self.redacted.get(&index.value()))
    }
}

impl Answers for Recording {
    fn checkpoint(&self) -> &Checkpoint {
        &self.checkpoint
    }

    fn time(&self) -> Option<UnixMillis> {
        self.time
    }

    fn keys(&self) -> Option<&Keys> {
        self.keys.as_ref()
    }

    fn reaches(&self, receipt: &Checkpoint) -> bool {
        receipt.origin() == self.checkpoint.origin()
    }

    /// A pack has no proofs of consistency. Its receipts are the only ones that it is asked about, and a list has a gap
    /// unless each of their entries is proven.
    fn has_in_history(&self, receipt: &Checkpoint) -> Result<bool, String> {
        Ok(self.reaches(receipt))
    }

    fn entries_about(&self, subject: &Digest, _preferred: Option<&Vkey>) -> Partial<Vec<u64>> {
        let indexes = match self.crowded.get(subject) {
            Some(grave) => grave.clone(),
            None => self.list(subject).iter().map(|index| index.value()).collect(),
        };
        let lacking = if self.covers(subject) {
            self.unproven.get(subject).map(|index| format!("the proof that today's log has entry {index}"))
        } else {
            Some(format!("the proof about {subject}"))
        };
        Partial::new(indexes, lacking.map(|proof| Failure::Incomplete(lacked_by_pack(&proof))))
    }

    fn covers(&self, subject: &Digest) -> bool {
        self.proven.contains(subject)
    }

    fn attestation(&self, index: u64) -> Result<Attestation, Failure> {
        match (self.entries.get(&index), self.redacted.get(&index)) {
            (Some(entry), _) => Ok(entry.genuine.attestation.clone()),
            (None, Some(stand_in)) => Err(Failure::Incomplete(withheld_warning(stand_in))),
            (None, None) => Err(Failure::Incomplete(format!("the pack has no entry {index}"))),
        }
    }

    fn redaction(&self, index: u64) -> Result<Option<Redaction>, Failure> {
        Ok(self.redacted.get(&index).cloned())
    }

    /// A pack has a stand-in in place of the receipt of an erased entry.
    fn erased_by(&self, _receipt: &Verified) -> Option<u64> {
        None
    }

    fn logged_by(&self, statement: &Statement, _anchor: &Anchor) -> Option<Date> {
        self.entries.get(&statement.index)?.logged_by.clone()
    }

    fn has_all_checkpoints(&self) -> bool {
        false
    }

    fn timeline(&self) -> &Timeline {
        &self.timeline
    }

    fn date_against(
        &self,
        statement: &mut Statement,
        _theft: UnixMillis,
        anchor: &Anchor,
    ) -> Result<(), Failure> {
        statement.date(self.logged_by(statement, anchor));
        Ok(())
    }
}
