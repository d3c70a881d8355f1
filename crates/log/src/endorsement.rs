//! Checks of a checkpoint's signatures against a policy.

use alloc::{boxed::Box, collections::BTreeSet, vec::Vec};
use core::ptr;

use jurat_crypto::{KeyName, Vkey};

use crate::{
    BatchStamp, Checkpoint, CheckpointError, LogKey, Note, NoteKey, NoteSignature, Origin, Policy,
    UnixMillis, UnixSeconds, note_key::LineKey as _, policy::council_quorum,
};

/// A checkpoint that a policy accepts, with its signers.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Endorsement {
    /// The signed checkpoint.
    pub checkpoint: Checkpoint,
    /// Keys of type 0x01 that the policy lists for this origin and whose signatures verify.
    pub logs: Vec<Vkey>,
    /// Keys of type 0x06 that the policy lists for this origin and whose signatures verify.
    pub ml_dsa_logs: Vec<NoteKey>,
    /// Listed witnesses whose cosignatures verify, each once.
    pub cosigners: Vec<Cosigner>,
    /// True if a quorum of the log's own members has signed the extension lines too. Otherwise only the
    /// signer of the log vouches for them: outside witnesses sign them unread, and ML-DSA cosignatures don't
    /// cover them.
    pub extensions_agreed: bool,
    /// Latest date on or after which a quorum has cosigned, so that no minority can make an old checkpoint
    /// look fresh. `None` if the cosignatures with a date don't form a quorum by themselves.
    pub quorum_date: Option<UnixSeconds>,
}

/// A witness that has cosigned.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cosigner {
    /// The witness's key.
    pub vkey: NoteKey,
    /// Time of the cosignature, as stated by the witness.
    pub time: UnixSeconds,
}

/// An error checking a note against a policy.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EndorsementError {
    /// The text is not a checkpoint.
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    /// The policy lists no log of this origin.
    #[error("the policy lists no log {0}")]
    UnknownOrigin(Origin),
    /// A signature in the name of a listed log does not verify.
    #[error("the log signature in the name of {0} does not verify")]
    BadLogSignature(Box<Vkey>),
    /// A signature of type 0x06 in the name of a listed log does not verify.
    #[error("the log signature in the name of {0} does not verify")]
    BadMlDsaLogSignature(Box<NoteKey>),
    /// A cosignature in the name of a listed witness does not verify.
    #[error("the cosignature in the name of {0} does not verify")]
    BadCosignature(Box<NoteKey>),
    /// None of the keys listed for the origin has signed.
    #[error("no key that the policy lists for {0} has signed the checkpoint")]
    NoLogSignature(Origin),
    /// The witnesses that have cosigned don't form a quorum.
    #[error("{have} of the {need} needed cosignatures")]
    NoQuorum {
        /// Number of the quorum's witnesses that have cosigned.
        have: usize,
        /// Smallest number of cosignatures that would form a quorum together with the present ones.
        need: usize,
    },
}

impl Endorsement {
    /// The time that the checkpoint claims: the one agreed on by the log's members, or else the
    /// [date](Self::quorum_date) given by a quorum.
    ///
    /// A council's primary chooses the agreed time, and a faulty one can backdate it. For the time by which an entry
    /// is proven to have existed, use [`CosignedTimes`](crate::CosignedTimes).
    #[must_use]
    pub fn claimed_time(&self) -> Option<UnixMillis> {
        let agreed = BatchStamp::of(&self.checkpoint).ok().flatten().filter(|_| self.extensions_agreed);
        let dated = || self.quorum_date.map(|date| UnixMillis(date.value().saturating_mul(1000)));
        agreed.map(|stamp| stamp.time).or_else(dated)
    }
}

impl Policy {
    /// Checks the signatures of a checkpoint, even under a weak policy; for a receipt, use
    /// [`verify_receipt`](crate::verify_receipt).
    ///
    /// At least one listed key of the checkpoint's origin must have signed it, and a quorum of the listed witnesses
    /// must have cosigned it.
    /// Signatures by unlisted keys are ignored, but one invalid signature by a listed key makes the check
    /// fail, whatever else the note has. Each cosigner counts once, even with several signature lines. This
    /// does not check that the policy itself is [strong enough](Self::council_weakness): a mirror may follow a log
    /// without any witness.
    pub fn check(&self, note: &Note) -> Result<Endorsement, EndorsementError> {
        let Signers { checkpoint, logs, ml_dsa_logs, cosigned, .. } = self.read_signers(note)?;
        let has_cosigned = |position: usize| {
            let vkey = &self.witnesses()[position].vkey;
            cosigned.iter().any(|(cosigner, _)| ptr::eq(*cosigner, vkey))
        };
        let missing = self.rule.missing(has_cosigned);
        if missing > 0 {
            let have = self.rule.counted(has_cosigned);
            return Err(EndorsementError::NoQuorum { have, need: have + missing });
        }
        let extensions_agreed = self.members_agree(checkpoint.origin(), logs.len(), &cosigned);
        let quorum_date = self.quorum_date(&cosigned);
        let logs = logs.into_iter().cloned().collect();
        let ml_dsa_logs = ml_dsa_logs.into_iter().cloned().collect();
        let cosigners = cosigned
            .into_iter()
            .filter_map(|(vkey, time)| Some(Cosigner { vkey: vkey.clone(), time: time? }))
            .collect();
        Ok(Endorsement { checkpoint, logs, ml_dsa_logs, cosigners, extensions_agreed, quorum_date })
    }

    /// Adds to a checkpoint's note the valid cosignatures of listed witnesses. Lines by keys that have
    /// already signed the note are skipped. An outside witness may have signed only the first three lines.
    pub fn add_cosignatures(&self, note: &mut Note, lines: Vec<NoteSignature>) {
        let Ok(checkpoint) = Checkpoint::parse(note.text()) else { return };
        let keys = self.cosigning_keys(checkpoint.origin());
        for line in lines {
            let mut missing =
                keys.iter().filter(|key| !note.signatures().iter().any(|known| key.has_made(known)));
            if let Some(line) = missing.find_map(|key| key.carried(&line, note.text())) {
                // A full note stays as it is.
                let _ = note.add(line);
            }
        }
    }

    fn quorum_date(&self, cosigned: &[(&NoteKey, Option<UnixSeconds>)]) -> Option<UnixSeconds> {
        let date_of = |position: usize| {
            let vkey = &self.witnesses()[position].vkey;
            cosigned.iter().find(|(cosigner, _)| ptr::eq(*cosigner, vkey)).and_then(|(_, date)| *date)
        };
        let mut dates: Vec<UnixSeconds> = cosigned.iter().filter_map(|(_, date)| *date).collect();
        dates.retain(|date| *date != UnixSeconds::UNDATED);
        dates.sort_unstable();
        let is_quorum = |since: &UnixSeconds| {
            self.rule.missing(|position| date_of(position).is_some_and(|date| date >= *since)) == 0
        };
        let quorums = dates.partition_point(is_quorum);
        quorums.checked_sub(1).map(|last| dates[last])
    }

    /// Returns true if a quorum of the log's own members has signed the checkpoint's whole text with Ed25519,
    /// either as the log or as cosigners. The larger of the two groups counts.
    ///
    /// The members are those whose keys the policy lists. A log key may belong to any member. So if the
    /// policy names a single member, the extension lines are believed only if the policy requires no
    /// cosignatures but that member's.
    fn members_agree(
        &self,
        origin: &Origin,
        logs: usize,
        cosigned: &[(&NoteKey, Option<UnixSeconds>)],
    ) -> bool {
        let has_cosigned = |vkey: &NoteKey| cosigned.iter().any(|(cosigner, _)| ptr::eq(*cosigner, vkey));
        let is_member = |vkey: &NoteKey| self.is_member(vkey.name(), origin);
        let members = || self.witnesses().iter().map(|witness| &witness.vkey).filter(|vkey| is_member(vkey));
        let named: BTreeSet<&KeyName> = members().map(NoteKey::name).collect();
        let cosigners = members().filter(|vkey| matches!(vkey, NoteKey::Ed25519(_)) && has_cosigned(vkey));
        let cosigners: BTreeSet<&KeyName> = cosigners.map(NoteKey::name).collect();
        match self.log_members(origin.as_str()).max(named.len()) {
            0 => false,
            1 => {
                let witness = |position: usize| &self.witnesses()[position].vkey;
                let has_it_cosigned =
                    |position| is_member(witness(position)) && has_cosigned(witness(position));
                !cosigners.is_empty() && self.rule.missing(has_it_cosigned) == 0
            }
            members => cosigners.len().max(logs) >= council_quorum(members),
        }
    }

    /// Returns true if a witness of this name is a member of the council that keeps the log. Members are
    /// named `origin/member`.
    pub(crate) fn is_member(&self, name: &KeyName, origin: &Origin) -> bool {
        let member = name.as_str().strip_prefix(origin.as_str()).and_then(|rest| rest.strip_prefix('/'));
        self.is_of_council || member.is_some_and(|member| !member.is_empty() && !member.contains('/'))
    }

    /// Returns the listed keys of this origin and the listed witnesses whose signatures on a checkpoint's
    /// note verify. At least one key of the log must have signed; a quorum is not required.
    pub(crate) fn signers(&self, note: &Note) -> Result<Vec<LogKey>, EndorsementError> {
        let Signers { foreign, logs, ml_dsa_logs, cosigned, .. } = self.read_signers(note)?;
        let others = ml_dsa_logs.into_iter().chain(cosigned.into_iter().map(|(vkey, _)| vkey));
        let native = logs.into_iter().cloned().map(LogKey::from).chain(others.cloned().map(LogKey::from));
        Ok(foreign.into_iter().cloned().chain(native).collect())
    }

    fn read_signers(&self, note: &Note) -> Result<Signers<'_>, EndorsementError> {
        let checkpoint = Checkpoint::parse(note.text())?;
        let is_origin = |name: &KeyName| name.as_str() == checkpoint.origin().as_str();
        if !self.origins().any(|origin| origin == checkpoint.origin().as_str()) {
            return Err(EndorsementError::UnknownOrigin(checkpoint.origin().clone()));
        }
        // Valid lines by logs of other origins are ignored, as are cosignatures by unlisted keys.
        let logs: Vec<&Vkey> = self.logs().iter().map(|log| &log.vkey).collect();
        let ml_dsa_logs: Vec<&NoteKey> = self.ml_dsa_logs().iter().map(|log| &log.vkey).collect();
        let witnesses = self.cosigning_keys(checkpoint.origin());
        let witnesses: Vec<_> = witnesses.iter().collect();
        let bad_log = |vkey: &Vkey| EndorsementError::BadLogSignature(Box::new(vkey.clone()));
        let bad_ml_dsa = |vkey: &NoteKey| EndorsementError::BadMlDsaLogSignature(Box::new(vkey.clone()));
        let bad_witness = |vkey: &NoteKey| EndorsementError::BadCosignature(Box::new(vkey.clone()));
        let signed = note.verify_lines(&logs).map_err(bad_log)?;
        let ml_dsa_signed = note.verify_lines(&ml_dsa_logs).map_err(bad_ml_dsa)?;
        let cosigned = note.verify_lines(&witnesses).map_err(|key| bad_witness(key.vkey))?;
        let cosigned = cosigned.into_iter().map(|(key, time)| (key.vkey, time)).collect();
        let foreign = self.foreign_signers(checkpoint.origin(), note)?;
        let logs: Vec<&Vkey> =
            signed.into_iter().map(|(vkey, _)| vkey).filter(|vkey| is_origin(vkey.name())).collect();
        let ml_dsa_logs: Vec<&NoteKey> =
            ml_dsa_signed.into_iter().map(|(vkey, _)| vkey).filter(|vkey| is_origin(vkey.name())).collect();
        if logs.is_empty() && ml_dsa_logs.is_empty() && foreign.is_empty() {
            return Err(EndorsementError::NoLogSignature(checkpoint.origin().clone()));
        }
        Ok(Signers { checkpoint, foreign, logs, ml_dsa_logs, cosigned })
    }
}

/// Signers of a note, whether they suffice or not.
struct Signers<'p> {
    checkpoint: Checkpoint,
    foreign: Vec<&'p LogKey>,
    logs: Vec<&'p Vkey>,
    ml_dsa_logs: Vec<&'p NoteKey>,
    cosigned: Vec<(&'p NoteKey, Option<UnixSeconds>)>,
}
