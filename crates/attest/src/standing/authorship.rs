//! The statements of a writer's author: those of the writer's key, and of the other keys of its federation.
//!
//! Each of them can bring bad news: that it was withdrawn, or outlives a withdrawal. A colleague's words and sizes count only
//! if they were logged during that key's time in the federation.

use jurat_api::PhotoStatement;
use jurat_crypto::VerifyingKey;
use jurat_log::{Attestation, withdrawal_subject};
use jurat_trust::KeyRole;
use jurat_verify::{
    FederationId,
    rules::{AttestorKey, Need, Provenance, StatementKind, Undecided, WithdrawalStatus},
};

use super::{
    Found, Listed, NodeLog,
    gaps::{self, Gaps, Hidden},
};
use crate::{Digest, Failure, Vkey};

/// An author's statements about one digest, except findings.
#[derive(Default)]
pub(crate) struct Authorship {
    /// The statements, oldest first.
    pub(crate) all: Vec<Authored>,
    pub(crate) gaps: Gaps,
    /// The reason why a statement of the key itself may be missing. Withdrawals and other keys don't matter for that.
    pub(crate) list_gap: Option<Failure>,
}

/// One statement of an author.
pub(crate) struct Authored {
    pub(crate) found: Found,
    pub(crate) state: AuthoredStatus,
    pub(crate) is_own: bool,
    pub(crate) is_plain: bool,
    /// True if an attestor logged it during their time in the federation, whose readers trust no other statement.
    pub(crate) is_vouched: bool,
}

/// The present state of an author's statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AuthoredStatus {
    Stands,
    /// It seems to stand, but the log doesn't prove that, or whose it is.
    Unproven,
    /// A colleague logged it before their enrolment, or after the federation's end.
    OutsideTerm,
    /// It was logged after the theft of its key.
    Void,
    /// Its key was stolen, and it may be older or later than the theft.
    Undecided(Undecided),
    Withdrawn,
}

impl Authored {
    /// Returns true if it makes its files trusted for the readers of its key, or may do so at another node.
    pub(crate) const fn vouches(&self) -> bool {
        !matches!(
            self.state,
            AuthoredStatus::Withdrawn | AuthoredStatus::Void | AuthoredStatus::Undecided(Undecided::Undated)
        )
    }

    /// Orders statements by their claim to the last word.
    pub(super) const fn rank(&self) -> (bool, u64) {
        (self.is_vouched, self.found.index)
    }

    pub(super) fn is_photo(&self) -> bool {
        self.is_plain && PhotoStatement::parse(self.found.attestation.payload()).is_some()
    }

    pub(crate) fn is_withdrawn(&self) -> bool {
        self.state == AuthoredStatus::Withdrawn
    }

    const fn stands(&self) -> bool {
        matches!(self.state, AuthoredStatus::Stands | AuthoredStatus::Unproven)
    }
}

impl Authorship {
    /// Returns true if no other node would show more statements, or prove more about them.
    pub(super) fn is_final(&self) -> bool {
        self.gaps.reason.is_none() && !self.all.iter().any(Authored::may_be_settled)
    }

    /// Returns the statements whose words count.
    pub(crate) fn standing(&self) -> impl DoubleEndedIterator<Item = &Found> {
        self.all.iter().filter(|it| it.stands()).map(|it| &it.found)
    }

    /// Returns the last standing statement that has words.
    pub(crate) fn current(&self) -> Option<&Found> {
        self.standing().rfind(|it| it.has_words())
    }

    /// Returns the statement whose caption readers get. For a federation's readers, only its attestors correct each other.
    pub(crate) fn last_word(&self) -> Option<&Authored> {
        let captioned = self.all.iter().filter(|it| it.stands() && it.found.has_words());
        captioned.max_by_key(|it| it.rank())
    }

    /// Returns true if a caption is not current, because the author has replaced or withdrawn it.
    pub(crate) fn is_outdated(&self, caption: &str) -> bool {
        let current = self.last_word().map(|it| &it.found);
        let says_it = |found: &Found| found.has_words() && found.caption.as_deref() == Some(caption);
        let is_over = |it: &Authored| {
            it.state == AuthoredStatus::Withdrawn
                || current.is_some_and(|current| current.index > it.found.index)
        };
        !current.is_some_and(says_it) && self.all.iter().any(|it| says_it(&it.found) && is_over(it))
    }

    /// Returns the statement in which a colleague wrote the current caption, if it changed what the author had said before.
    pub(crate) fn colleagues_correction(&self) -> Option<&Found> {
        let current = self.last_word()?;
        let caption = &current.found.caption;
        // A routine run copies the current caption to new sizes, which doesn't make it that key's own.
        let captioned = self
            .all
            .iter()
            .rev()
            .filter(|it| it.stands() && it.found.has_words() && it.is_vouched == current.is_vouched);
        let first = captioned.take_while(|it| it.found.caption == *caption).last()?;
        let is_correction =
            self.all.iter().any(|it| it.found.index < first.found.index && it.found.caption != *caption);
        (is_correction && !first.is_own).then_some(&first.found)
    }

    /// Returns the places of the key's own statements that repeated a colleague's correction, which was then withdrawn. A
    /// routine run signs such a copy for a new size, and the colleague can't withdraw it.
    pub(super) fn copies_of_withdrawn_corrections(&self, log: &NodeLog) -> Vec<u64> {
        let captioned = || self.standing().filter(|it| it.has_words());
        let mut copies = Vec::new();
        for Authored { found: taken, .. } in self.all.iter().filter(|it| it.is_withdrawn() && !it.is_own) {
            if !taken.has_words()
                || !captioned().any(|it| it.index < taken.index && it.caption != taken.caption)
            {
                continue;
            }
            let time_in_force = taken.index..log.withdrawn_by(&taken.attestation).unwrap_or(0);
            let own = self.all.iter().filter(|it| it.is_own && it.stands()).map(|it| &it.found);
            let repeating = own.filter(|it| it.caption == taken.caption && time_in_force.contains(&it.index));
            copies.extend(repeating.map(|it| it.index));
        }
        copies
    }

    /// Marks the hidden entries that merely share this size with a standing photo.
    pub(super) fn mark_hidden_photos(&mut self) {
        let standing = self.all.iter().filter(|it| it.is_plain && it.state == AuthoredStatus::Stands);
        for photo in standing.filter_map(|it| PhotoStatement::parse(it.found.attestation.payload())) {
            for entry in &mut self.gaps.hidden {
                entry.only_shares_size |= entry.is_other_photo_than(&photo.original.digest);
            }
        }
    }

    pub(crate) fn withdrawn(&self) -> impl Iterator<Item = &Found> {
        self.all.iter().filter(|it| it.state == AuthoredStatus::Withdrawn).map(|it| &it.found)
    }

    /// Returns true if the author has taken the file back: in all of its statements, or in all that its federation's readers trust.
    pub(crate) fn is_retracted(&self) -> bool {
        is_taken_back(self.all.iter()) || is_taken_back(self.all.iter().filter(|it| it.is_vouched))
    }
}

/// As for readers, a provenance doesn't stand in for a withdrawn plain statement.
fn is_taken_back<'a>(statements: impl Iterator<Item = &'a Authored> + Clone) -> bool {
    let only_plain = statements.clone().any(|it| it.is_plain && it.is_withdrawn());
    let mut deciding = statements.filter(move |it| it.is_plain || !only_plain);
    !deciding.clone().any(Authored::stands) && deciding.any(Authored::is_withdrawn)
}

impl NodeLog {
    /// Returns the federation that holds or held a key, if need be on the node's word.
    pub(crate) fn federation_of(&self, key: &Vkey) -> Result<Option<FederationId>, Failure> {
        self.holder_of(key.key())
    }

    fn holder_of(&self, key: &VerifyingKey) -> Result<Option<FederationId>, Failure> {
        let record = self.lookup.key(key);
        let record = record
            .ok_or_else(|| Failure::Incomplete("the node can't say whose a key is: ask a member".into()))?;
        Ok(record.answer.federation.map(|federation| federation.id))
    }

    /// Like [`federation_of`](Self::federation_of), for an attestor. A federation's readers trust no other of its keys.
    pub(crate) fn enrolment_of(&self, key: &Vkey) -> Result<Option<FederationId>, Failure> {
        let role = || self.lookup.key(key.key())?.answer.role;
        Ok(self.federation_of(key)?.filter(|_| role() == Some(KeyRole::Attestor)))
    }

    /// Returns the statements about a digest by a key's author. The node learns the digest.
    pub(crate) fn authorship(&self, digest: &Digest, key: &Vkey) -> Authorship {
        let Listed { found: statements, hidden, mut gaps, is_pruned } = self.statements(digest, key);
        if is_pruned {
            self.note_pruning(digest, &mut gaps);
        }
        self.note_age(statements.is_empty() && hidden.is_empty(), &mut gaps);
        let attestations = statements.iter().map(|found| &found.attestation);
        if statements.len() > 1 {
            if matches!(self.federation_of(key), Ok(Some(_))) {
                self.lookup.prefetch(attestations.clone().map(|it| Need::Key(it.attestor().key().into())));
            }
            self.prefetch_withdrawals(attestations.filter(|it| {
                it.attestor().key() == key.key() || self.are_colleagues(key, it.attestor().key()) == Ok(true)
            }));
        }

        let mut authorship = Authorship { all: Vec::new(), list_gap: gaps.reason.clone(), gaps };
        let gaps = &mut authorship.gaps;
        self.note_hidden(hidden, key, gaps);
        for found in statements {
            let nature = found.nature();
            let signer = found.attestation.attestor().key();
            let is_own = signer == key.key();
            if !is_own && [key.key(), signer].into_iter().any(|key| self.has_missed_record(key, found.index))
            {
                gaps.note_missed_record();
            }
            let is_colleagues = !is_own
                && self.are_colleagues(key, signer).unwrap_or_else(|failure| {
                    gaps.note(failure, self.may_know_keys());
                    false
                });
            if nature != StatementKind::Finding && (is_own || is_colleagues) {
                let state = self.state_of(&found, is_own, gaps);
                let is_plain = nature == StatementKind::Plain;
                let is_vouched = self.is_vouched(&found);
                authorship.all.push(Authored { found, state, is_own, is_plain, is_vouched });
            }
        }
        authorship
    }

    /// Notes the hidden entries that a key's author has signed.
    fn note_hidden(&self, entries: impl IntoIterator<Item = Hidden>, key: &Vkey, gaps: &mut Gaps) {
        for entry in entries {
            let is_authors =
                if entry.signer == *key.key() { Ok(true) } else { self.are_colleagues(key, &entry.signer) };
            match is_authors {
                Ok(true) => gaps.hidden.push(entry),
                Err(failure) if self.may_know_keys() => drop(gaps.outage.get_or_insert(failure)),
                _ => {}
            }
        }
    }

    /// Returns true if a key's standing is only the node's word, although another attempt may prove it.
    fn has_missed_record(&self, key: &VerifyingKey, index: u64) -> bool {
        // A stranger's key may lack a proof for good, but then no request fails.
        self.lookup.standing(key, index, None).is_none_or(|key| !key.proven) && self.has_missed_records()
    }

    /// Returns true if the node has failed to show a key's record, or the history without which no record is proven.
    fn has_missed_records(&self) -> bool {
        self.anchor.is_none() || self.lookup.has_missed_records()
    }

    /// Returns false if no later attempt would learn whose a key is, as at a follower of a log without records of keys.
    fn may_know_keys(&self) -> bool {
        let route = || format!("api/v1/registry/keys/{}", Digest::of(b""));
        self.has_missed_records() || *self.serves_keys.get_or_init(|| gaps::serves(&*self.source, &route()))
    }

    /// Notes why the log can't tell whether a statement is withdrawn.
    fn note_open_withdrawal(&self, statement: &Attestation, failure: Failure, gaps: &mut Gaps) {
        let signer = statement.attestor();
        let claims = self.statements(&withdrawal_subject(statement), signer);
        // A council never erases a withdrawal.
        self.note_hidden(claims.hidden.into_iter().filter(|entry| !entry.is_erased), signer, gaps);

        let mut others = claims.found.iter().map(|claim| claim.attestation.attestor().key());
        let lacks_key =
            others.any(|other| other != signer.key() && self.are_colleagues(signer, other).is_err());
        let is_explained = if lacks_key { !self.may_know_keys() } else { claims.gaps.reason.is_some() };
        // A withdrawal is later than its statement, so no node has pruned the one and kept the other.
        gaps.note(failure, !is_explained || claims.is_pruned || claims.gaps.outage.is_some());
    }

    /// Returns a federation that vouches for a digest, if none has enrolled the key, so that it can't correct that one's words.
    pub(crate) fn federation_beside(&self, digest: &Digest, key: &Vkey) -> Option<FederationId> {
        let mut others = self.statements(digest, key).found;
        others.retain(|found| {
            found.attestation.attestor().key() != key.key() && found.nature() == StatementKind::Plain
        });
        if others.is_empty() || self.enrolment_of(key) != Ok(None) {
            return None;
        }
        others.iter().find_map(|found| {
            let federation = self.federation_of(found.attestation.attestor()).ok()??;
            (!self.is_withdrawn(&found.attestation)).then_some(federation)
        })
    }

    /// Returns the reason of the author's newest withdrawal.
    pub(crate) fn last_reason(&self, authorship: &Authorship) -> Option<String> {
        self.lookup.last_withdrawal(authorship.withdrawn().map(|found| &found.attestation))?.reason
    }

    /// Judges a statement by the theft of its key, even a withdrawn one.
    pub(crate) fn provenance(&self, Found { index, attestation, .. }: &Found) -> Provenance {
        self.lookup.provenance(*index, attestation, self.anchor.as_ref())
    }

    pub(crate) fn are_colleagues(&self, key: &Vkey, other: &VerifyingKey) -> Result<bool, Failure> {
        let Some(federation) = self.federation_of(key)? else { return Ok(false) };
        Ok(self.holder_of(other)? == Some(federation))
    }

    fn is_vouched(&self, Found { index, attestation, .. }: &Found) -> bool {
        self.lookup.standing(attestation.attestor().key(), *index, None).is_some_and(|key| {
            key.shown.role == Some(KeyRole::Attestor) && !key.enrolled_later && !key.federation_ended
        })
    }

    fn state_of(&self, found: &Found, is_own: bool, gaps: &mut Gaps) -> AuthoredStatus {
        let Found { index, attestation, .. } = found;
        let withdrawal = self.lookup.withdrawal(attestation);
        if withdrawal.status == WithdrawalStatus::Unknown {
            self.note_open_withdrawal(attestation, Failure::Incomplete(withdrawal.describe()), gaps);
            // That has repeated any request that failed, and may have found the withdrawal.
            return if self.is_withdrawn(attestation) {
                AuthoredStatus::Withdrawn
            } else {
                AuthoredStatus::Unproven
            };
        }
        if withdrawal.status == WithdrawalStatus::Withdrawn {
            return AuthoredStatus::Withdrawn;
        }
        if withdrawal.is_hearsay && self.has_missed_records() {
            gaps.note_missed_record();
        }
        let is_outside_term = |key: &AttestorKey| !is_own && (key.enrolled_later || key.federation_ended);
        let key = self.lookup.standing(attestation.attestor().key(), *index, None);
        match self.provenance(found) {
            Provenance::Void => AuthoredStatus::Void,
            _ if key.as_ref().is_some_and(is_outside_term) => AuthoredStatus::OutsideTerm,
            Provenance::Undecided(reason) => AuthoredStatus::Undecided(reason),
            Provenance::Clean | Provenance::Unknown
                if is_own || key.as_ref().is_some_and(|key| key.proven) =>
            {
                AuthoredStatus::Stands
            }
            Provenance::Clean | Provenance::Unknown => AuthoredStatus::Unproven,
        }
    }
}
