//! The questions that a verdict puts to a log, which a node, a replay and a pack all answer.

pub(crate) mod limits;
pub(crate) mod partial;
pub(crate) mod proofs;

use std::collections::BTreeSet;

use jurat_api::time::rfc3339_seconds;
use jurat_crypto::{Digest, VerifyingKey, Vkey};
use jurat_log::{Attestation, Checkpoint, Redaction, UnixMillis, Verified, withdrawal_subject};
use jurat_text::printable;
use jurat_trust::KeyBytes;

use crate::{
    Failure,
    rules::{
        advice::Advice,
        anchor::Anchor,
        answers::{limits::OPEN_REQUESTS, partial::Partial},
        dated_by::Date,
        keys::Keys,
        statement::Statement,
        theft::Timeline,
        verdict::copies::CopyCache,
        withdrawal::{LoggedWithdrawal, Withdrawal, WithdrawalStatus},
    },
};

/// Something that a reader is about to look up.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum Need {
    /// The entry at an index.
    Entry(u64),
    /// The root of the log at an earlier size.
    Tree(u64),
    /// The proof about a subject, and the list of its entries if there are several.
    Proof(Digest),
    /// The proof about a subject, and the list of its entries.
    List(Digest),
    /// Like [`Proof`](Self::Proof), for a reader who also dates the statements.
    Dated(Digest),
    /// The news about the entry at an index, whose receipt is at hand.
    Held(u64),
    /// The records of a key and of its federation.
    Key(KeyBytes),
    /// The record with which every question about a key begins. It tells nothing about the reader.
    Start,
    /// The receipt of the entry with a leaf hash.
    Receipt(Digest),
    /// The lists of the photos of a key and its federation.
    Photos(KeyBytes),
}

impl Need {
    /// Number of entries that are fetched together. Their bundles have to fit into the cache.
    pub const ENTRIES_AT_ONCE: usize = 4 * OPEN_REQUESTS;
    /// Number of files that are asked about together, before any of their answers is used.
    pub const FILES_AT_ONCE: usize = 64 * OPEN_REQUESTS;
}

/// A log at one checkpoint. Every answer is proven under that checkpoint, or says that it is not.
pub(crate) trait Answers {
    fn checkpoint(&self) -> &Checkpoint;

    /// The time for which the members vouch, if their signatures prove one.
    fn time(&self) -> Option<UnixMillis>;

    /// The standing of keys. Only a pack may have nothing to say about them.
    fn keys(&self) -> Option<&Keys>;

    /// Returns false if this is another log than a receipt's, or older than the receipt.
    fn reaches(&self, receipt: &Checkpoint) -> bool;

    /// Returns whether the log extends a receipt's checkpoint, or the reason why that can't be told.
    fn has_in_history(&self, receipt: &Checkpoint) -> Result<bool, String>;

    /// Returns the entries that may be about a subject. If the list is too long to read, the entries of `preferred` are
    /// fetched separately.
    fn entries_about(&self, subject: &Digest, preferred: Option<&Vkey>) -> Partial<Vec<u64>>;

    /// Returns false if this source was not made to answer about a subject. Only a pack has such a limit.
    fn covers(&self, _subject: &Digest) -> bool {
        true
    }

    /// Returns the entry about a subject if the source proves at little cost that there is no other.
    fn only_entry(&self, _subject: &Digest) -> Option<u64> {
        None
    }

    /// Announces questions, so that a node gets them together.
    fn prefetch(&self, _needs: Vec<Need>) {}

    /// The cache for contents that many files share. A pack sorts its statements in advance, and needs none.
    fn copies(&self) -> Option<&CopyCache> {
        None
    }

    fn attestation(&self, index: u64) -> Result<Attestation, Failure>;

    /// Returns the stand-in at an index, if the entry is withheld or erased.
    fn redaction(&self, index: u64) -> Result<Option<Redaction>, Failure>;

    /// Returns the proven decision that erased a receipt's entry, if the source shows one.
    fn erased_by(&self, receipt: &Verified) -> Option<u64>;

    /// Returns the time by which a statement was logged, if the source has a receipt that proves one.
    fn logged_by(&self, statement: &Statement, anchor: &Anchor) -> Option<Date>;

    /// Returns the source's own date for a receipt's entry, if it proves that the entry was ordered after a time.
    fn date_if_later(&self, _receipt: &Verified, _time: UnixMillis, _anchor: &Anchor) -> Option<Date> {
        None
    }

    /// Returns false if this source can't be asked for further checkpoints. Only a pack has such a limit.
    fn has_all_checkpoints(&self) -> bool {
        true
    }

    /// The checkpoints so far that are proven to be in the log's history.
    fn timeline(&self) -> &Timeline;

    /// Gives a statement its earliest date, and adds the checkpoints to the timeline that may prove it to be later than a
    /// time, such as that of a theft. Fails if the source has kept one back.
    fn date_against(
        &self,
        statement: &mut Statement,
        time: UnixMillis,
        anchor: &Anchor,
    ) -> Result<(), Failure>;

    /// Returns the time since which a council vouches for the solo log from which it grew, if the source proves one.
    fn council_since(&self, _: &Anchor) -> Option<UnixMillis> {
        None
    }
}

/// Says that a pack lacks a proof. One of an earlier release looks just like one from which it was removed.
pub(crate) fn lacked_by_pack(proof: &str) -> String {
    format!("the pack lacks {proof}; ask a node, or have the files packed again")
}

impl dyn Answers + '_ {
    /// Yields the indexes of entries, and fetches their bundles ahead.
    pub(crate) fn reading(&self, indexes: &[u64]) -> impl Iterator<Item = u64> {
        let prefetch = |some: &&[u64]| self.prefetch(some.iter().copied().map(Need::Entry).collect());
        // Many entries can come in one wave, but only a few bundles.
        let many = indexes.chunks(Need::FILES_AT_ONCE).inspect(prefetch);
        many.flat_map(|many| many.chunks(Need::ENTRIES_AT_ONCE)).inspect(prefetch).flatten().copied()
    }

    /// Finds out whether the signer or their federation has withdrawn a statement.
    pub(crate) fn withdrawal(&self, attestation: &Attestation) -> Withdrawal {
        self.withdrawal_where(attestation, &|_| true)
    }

    fn withdrawal_where(&self, attestation: &Attestation, accept: &dyn Fn(u64) -> bool) -> Withdrawal {
        let mut unproven = None;
        let search = Keys::relied_on(self.keys(), || self.find_withdrawal(attestation, accept));
        let found = match search.noting_gap(&mut unproven) {
            Ok(found) => found,
            Err(failure) => return Withdrawal::unknown(failure.message()),
        };

        let depends_on_keys = found.ignored > 0 || found.federation.is_some();
        Withdrawal {
            as_of: self.time().map(|time| rfc3339_seconds(time.0 / 1000)),
            log_size: Some(self.checkpoint().size().value()),
            is_hearsay: depends_on_keys && unproven.is_some(),
            ..found
        }
    }

    /// Looks for a withdrawal that counts, and whose index `accept` approves.
    pub(crate) fn find_withdrawal(
        &self,
        attestation: &Attestation,
        accept: &dyn Fn(u64) -> bool,
    ) -> Result<Withdrawal, Failure> {
        let subject = withdrawal_subject(attestation);
        let signer = attestation.attestor();

        // One withdrawal that counts settles the question, whatever else is missing.
        let mut doubt = None;
        let indexes = self.entries_about(&subject, Some(signer)).noting_gap(&mut doubt);
        let mut ignored = 0;
        for index in self.reading(&indexes) {
            match self.judge_claim(index, &subject, signer.key()) {
                Ok(found) if found.status == WithdrawalStatus::Withdrawn && accept(index) => {
                    return Ok(found);
                }
                Ok(found) => ignored += found.ignored,
                Err(failure) => doubt = doubt.or(Some(failure)),
            }
        }
        doubt.map_or(
            Ok(Withdrawal { status: WithdrawalStatus::NotWithdrawn, ignored, ..Withdrawal::default() }),
            Err,
        )
    }

    /// Returns the withdrawals of a statement that count and can be read, oldest first.
    pub(crate) fn withdrawals(&self, attestation: &Attestation) -> Vec<LoggedWithdrawal> {
        let subject = withdrawal_subject(attestation);
        let signer = attestation.attestor();
        let counts = |index: &u64| {
            self.judge_claim(*index, &subject, signer.key())
                .is_ok_and(|found| found.status == WithdrawalStatus::Withdrawn)
        };

        let indexes = BTreeSet::from_iter(self.entries_about(&subject, Some(signer)).at_least());
        let mut seen = BTreeSet::new();
        let mut claims = Vec::new();
        for index in indexes.into_iter().filter(counts) {
            // Anyone can log a withdrawal again under another name, which must not make its reason the newest.
            if let Ok(withdrawal) = self.attestation(index)
                && seen.insert(withdrawal_subject(&withdrawal))
            {
                claims.extend(LoggedWithdrawal::of(index, &withdrawal));
            }
        }
        claims
    }

    /// Returns the newest withdrawal of any of these statements.
    pub(crate) fn last_withdrawal<'a>(
        &self,
        all: impl Iterator<Item = &'a Attestation>,
    ) -> Option<Withdrawal> {
        let each =
            all.filter_map(|attestation| Some((self.withdrawals(attestation).pop()?.index, attestation)));
        let (last, attestation) = each.max_by_key(|(index, _)| *index)?;
        Some(self.withdrawal_where(attestation, &|index| index == last))
    }

    /// Returns the effect of one entry on a statement.
    fn judge_claim(
        &self,
        index: u64,
        subject: &Digest,
        signer: &VerifyingKey,
    ) -> Result<Withdrawal, Failure> {
        // A council never erases a withdrawal.
        if self.redaction(index)?.is_some_and(|redaction| redaction.decision().is_some()) {
            return Ok(Withdrawal::default());
        }
        let attestation = self.attestation(index)?;
        let claim =
            LoggedWithdrawal::of(index, &attestation).filter(|claim| claim.subjects.contains(subject));
        let Some(claim) = claim else { return Ok(Withdrawal::default()) };

        let is_own = claim.by.key() == signer;
        let mut federation = None;
        if !is_own {
            let answer = self.keys().and_then(|keys| keys.administers(claim.by.key(), signer).ok());
            federation = answer.ok_or_else(|| {
                Failure::Incomplete(format!(
                    "another key withdraws it in entry {index}, and this source can't say whether that is an admin of \
                     the signer's federation; {}",
                    Advice::Replay
                ))
            })?;
        }
        if !(is_own || federation.is_some()) || attestation.verify_signature().is_err() {
            return Ok(Withdrawal { ignored: 1, ..Withdrawal::default() });
        }
        Ok(claim.upheld(federation))
    }
}

/// Returns the warning that a result may be incomplete.
pub fn withheld_warning(withheld: &Redaction) -> String {
    printable(&format!("this source is incomplete, try another: {withheld}"))
}
