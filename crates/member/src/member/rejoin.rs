//! A member without its journal copies the log, signs nothing, and asks for an epoch with a new voting key.
//!
//! `docs/internals/membership.md`, "Rejoining", has the argument.

use jurat_council::MAX_REJOINS;
use jurat_crypto::{Digest, KeyUse, Seed, VerifyingKey};
use jurat_log::TreeSize;
use jurat_pbft::{Epoch, Recipient, Sequence};
use jurat_text::Command;
use jurat_trust::RulesVersion;

use super::{Core, disaster::RecoveryMessage, renewal::entry_of};
use crate::Record;
use crate::{
    Frame, Ledger, Sealed,
    incarnation::{Incarnation, renews},
};
use jurat_council::{CouncilChange, Seat, state_digest};

/// Interval at which the request is repeated within an epoch, in milliseconds.
const REPEAT: u64 = 2_000;
/// Maximum number of sequences by which a member is behind when it asks.
const MAX_LAG: u64 = 16;

/// The reason why a member does not vote with a key of its own.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Absence {
    /// The member catches up.
    #[error(
        "this member's journal was lost or rolled back: it copies the log and signs nothing until it has rejoined"
    )]
    Copying,
    /// The member waits for its request to be ordered.
    #[error(
        "this member's journal was lost or rolled back: it has asked to rejoin, which takes a quorum of the others. If \
         too few have their data, see docs/recovery.md"
    )]
    Asking,
    /// The council's rules are too old.
    #[error("this member lost its journal, and can rejoin once the council adopts rules 4: docs/recovery.md")]
    OldRules,
    /// The member has rejoined too often.
    #[error(
        "this member lost its journal, and has rejoined {MAX_REJOINS} times already: use 'jurat council replace'"
    )]
    Exhausted,
    /// The member was removed before it had rejoined.
    #[error("this node can't rejoin, because it was removed from the council")]
    Removed,
    /// After a disaster, these survivors are missing or ahead.
    #[error(
        "recovery from a disaster needs every survivor with its journal and its whole log: waiting for {0}"
    )]
    Survivors(String),
    /// After a disaster, these stand-ins don't vote yet.
    #[error(
        "this member lost its journal in a disaster, and waits for the stand-ins {0}, which must all run with the same \
         --lost and --stand-ins. If the key of one is gone, name others with 'jurat council rejoin --stand-ins'"
    )]
    StandIns(String),
    /// This member is a stand-in, and a survivor has not accepted its roster yet.
    #[error(
        "this member waits for {survivor} to journal the stand-ins {stand_ins}. That takes some seconds, once all \
         survivors are linked and all stand-ins run with the same --lost and --stand-ins"
    )]
    Consent {
        /// The survivor.
        survivor: String,
        /// The stand-ins.
        stand_ins: String,
    },
    /// A survivor has accepted another roster in this epoch.
    #[error(
        "a survivor's journal has other stand-ins for this epoch: {stand_ins}. Wait for them, or if this member is one \
         of them, stop it and rejoin again with these names and your other options:{}",
        rejoin_command(.lost, .stand_ins).line()
    )]
    OtherRoster {
        /// The members that the roster takes for lost.
        lost: String,
        /// Its stand-ins.
        stand_ins: String,
    },
    /// The log does not contain the checkpoint of this size.
    #[error(
        "the entries of the checkpoint of size {0} can't be recovered, so continuing would fork the log: find a copy \
         that has them, or found a log with a new origin: docs/recovery.md, \"A new origin\""
    )]
    Unrecoverable(u64),
    /// The council has a voting key for this member that another journal chose.
    #[error(
        "another process has rejoined as this member, so this data directory is an old one: leave it stopped. If the \
         other one is gone, run 'jurat council rejoin'; if it isn't yours, have the member replaced"
    )]
    Superseded,
}

fn rejoin_command(lost: &str, stand_ins: &str) -> Command {
    Command::new("jurat council rejoin DIR").option("--lost", lost, "NAMES").option(
        "--stand-ins",
        stand_ins,
        "NAMES",
    )
}

impl Absence {
    /// Returns true if the node must stop.
    #[must_use]
    pub const fn is_fatal(&self) -> bool {
        matches!(self, Self::Unrecoverable(_) | Self::Superseded)
    }
}

/// A member's keys and progress, as far as rejoining needs them.
#[derive(Debug)]
pub(crate) struct Return {
    pub(super) seed: Seed,
    pub(super) link: VerifyingKey,
    /// The journal's record, with the voting key that it names.
    life: Option<(Incarnation, VerifyingKey)>,
    /// The state at the last look, while the member rejoins.
    absence: Absence,
    /// Epoch and time of the last request.
    asked: Option<(Epoch, u64)>,
}

impl Return {
    pub(super) fn new(seed: &Seed) -> Self {
        let link = seed.signing_key(KeyUse::Link).verifying_key();
        Self { seed: seed.clone(), link, life: None, absence: Absence::Copying, asked: None }
    }

    pub(crate) fn begin(&mut self, incarnation: Incarnation) {
        let key = incarnation.key(&self.seed).verifying_key();
        self.life = Some((incarnation, key));
        self.absence = Absence::Copying;
    }

    pub(crate) fn incarnation(&self) -> Option<&Incarnation> {
        self.life.as_ref().map(|(incarnation, _)| incarnation)
    }
}

impl<L: Ledger> Core<L> {
    /// Returns the reason why this member does not vote with a key of its own, if there is one.
    #[must_use]
    pub fn absence(&self) -> Option<Absence> {
        if self.replica.is_retired() {
            let is_seated = self.links.is_empty() && self.history.council().contains(self.replica.id());
            return is_seated.then_some(Absence::Superseded);
        }
        self.is_rejoining().then(|| self.rejoin.absence.clone())
    }

    /// Returns true if a cosignature of this size may be that of a journal which this member knows to be lost.
    #[must_use]
    pub fn may_have_signed_before(&self, size: u64) -> bool {
        let Some((_, key)) = &self.rejoin.life else { return false };
        let mut earlier = self.history.steps().iter().filter(|step| step.size.value() < size);
        !earlier.any(|step| renews(&step.link, key))
    }

    pub(super) fn is_rejoining(&self) -> bool {
        self.rejoin.life.as_ref().is_some_and(|(_, key)| self.replica.council().id_of(key).is_none())
    }

    pub(crate) fn is_rejoining_with_old_key(&self) -> bool {
        self.is_rejoining() && !self.replica.is_following()
    }

    pub(super) fn awaits_survivors(&self) -> bool {
        self.replica.is_following() && self.rejoin.incarnation().is_some_and(|life| !life.lost.is_empty())
    }

    /// Returns true if this member had no vote at a sequence and at later ones. The lost journal may have had larger
    /// checkpoints, so a cosignature with today's date would be false.
    pub(super) fn was_absent_after(&self, sequence: Sequence) -> bool {
        let Some((_, key)) = &self.rejoin.life else { return false };
        let mut earlier = self.links_from(Sequence(0)).take_while(|link| link.sequence() <= sequence);
        sequence < self.replica.council().base() && !earlier.any(|link| renews(link, key))
    }

    /// Stops using the voting key, whose promises the journal has proven to lack.
    pub(super) fn give_up_key(&mut self) {
        let Some(entropy) = self.roll.entropy else { return };
        // A machine that is restored with its memory has the same entropy again.
        let nonce = Digest::of_parts(&[entropy.as_bytes(), &self.now.wall.0.to_be_bytes()]);
        let incarnation = Incarnation::new(nonce);

        self.effects.records.push(Record::Incarnation(incarnation.clone()));
        self.cosigning.take_postponed();
        self.has_caught_up = false;
        self.replica.stand_down(incarnation.key(&self.rejoin.seed));
        self.rejoin.begin(incarnation);
        self.apply_output();
    }

    /// Takes the next step towards rejoining.
    pub(super) fn pursue_rejoin(&mut self) {
        let Some(life) = self.rejoin.incarnation().filter(|_| self.is_rejoining()).cloned() else { return };
        self.rejoin.absence = self.try_to_ask(&life).err().unwrap_or(Absence::Asking);
        self.hand_over_link();
        let notice = RecoveryMessage::Notice { stands_in: self.is_rejoining_with_old_key() };
        self.effects.frames.push((Recipient::All, Frame::Recovery(notice)));
    }

    fn try_to_ask(&mut self, life: &Incarnation) -> Result<(), Absence> {
        let seat = self.history.seat_with_link(&self.rejoin.link).ok_or(Absence::Copying)?.clone();
        if seat.left.is_some() {
            return Err(Absence::Removed);
        }
        if self.awaits_survivors() && !self.others_suffice() {
            self.recover_from_disaster(life, seat.id)?;
        }
        self.check_minimum(life, false)?;

        if !self.has_nearly_caught_up() {
            return Err(Absence::Copying);
        }
        if self.registry.version() < RulesVersion::FOURTH {
            return Err(Absence::OldRules);
        }
        if self.history.rejoins_of(seat.id) >= MAX_REJOINS {
            return Err(Absence::Exhausted);
        }
        self.ask_to_rejoin(life, &seat);
        Ok(())
    }

    fn has_nearly_caught_up(&self) -> bool {
        let near = self.replica.executed().plus(MAX_LAG);
        let mut statuses = self.history.council().members().filter_map(|id| self.replica.status_of(id));
        !self.is_behind_step()
            && self.replica.reached() <= near
            && statuses.any(|status| status.epoch == self.history.epoch() && status.executed <= near)
    }

    /// Compares the log with the operator's checkpoints. `is_whole` says that nobody has more entries.
    pub(super) fn check_minimum(&self, life: &Incarnation, is_whole: bool) -> Result<(), Absence> {
        for (size, root) in &life.minimum {
            match TreeSize::new(*size).ok().and_then(|size| self.ledger.root_at(size)) {
                Some(own) if own == *root => {}
                None if !is_whole => return Err(Absence::Copying),
                _ => return Err(Absence::Unrecoverable(*size)),
            }
        }
        Ok(())
    }

    fn request(&self, seat: &Seat, nonce: Digest, is_disaster: bool) -> CouncilChange {
        CouncilChange::to_rejoin(&self.history, seat, &self.rejoin.seed, nonce, is_disaster)
    }

    fn ask_to_rejoin(&mut self, life: &Incarnation, seat: &Seat) {
        let epoch = self.history.epoch();
        if self.rejoin.asked.is_some_and(|(asked_in, at)| asked_in == epoch && self.now.elapsed < at + REPEAT)
        {
            return;
        }
        let request = self.request(seat, life.nonce, !life.lost.is_empty());
        let Some((_, entry)) = entry_of(&request) else { return };
        self.rejoin.asked = Some((epoch, self.now.elapsed));

        // The nonce must be durable before the council can adopt its key.
        self.effects.sealed.push(Sealed::Send(Recipient::All, Frame::Entries(vec![entry])));
        if !self.replica.is_following() {
            self.submit_change(&request);
        }
    }

    /// Logs that a council of one was restored, with a request to rejoin that ends no epoch. Returns false if that
    /// failed. [`live_records`](Self::live_records) are the journal to continue with.
    pub fn record_restoration(&mut self, nonce: Digest) -> bool {
        let seat = self.history.seat_with_link(&self.rejoin.link);
        let Some((leaf, entry)) = seat.and_then(|seat| entry_of(&self.request(seat, nonce, true))) else {
            return false;
        };
        self.apply_output();
        self.execute_decisions(usize::MAX);

        let (size, root) = self.ledger.head();
        self.replica.stabilise_alone(state_digest(size, &root, &self.registry.digest()));
        let held = self.hold_decided(vec![(leaf, entry)]);
        self.offer(held);
        self.execute_decisions(usize::MAX);
        matches!(self.ledger.index_of(&leaf), Ok(Some(_)))
    }
}
