//! Gates in a node: private groups whose changes the council orders.
//!
//! Messages of a gate's members go to all members of the council. They can't read them, and keep them for a
//! week for recipients that are away ([`spool`]). Messages for a gate of this node are opened when they come,
//! since their keys are gone after that; their content waits for its reader, sealed only by a key on this
//! node's disk ([`rows`]).
//!
//! A change of a gate is a commit, which takes effect once the log has its place ([`following`]). New members
//! get an invitation that only their own nodes can open ([`inviting`]).

mod answered;
mod answers;
mod following;
mod gap_notice;
mod guests;
mod held;
mod inviting;
mod key_packages;
mod numbering;
mod outage;
mod readers;
mod reading;
mod refusal;
mod removing;
mod reports;
mod room;
mod rows;
mod spool;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, NetworkId, SigningKey, VerifyingKey};
use jurat_gates::{Gate, GateError, GateId, GateName, Packages, Proposed, Stopped, message_commitment};
use jurat_log::PrivateCommitment;
use rand::rngs::StdRng;

use super::{
    MailExchange, Outgoing, READ_LIFE,
    mail::Cargo,
    sealed_rows::{SealedRows, StorageKey},
};
pub use answered::{answer_number, expired_answers};
pub use answers::{AnswerLetter, MAX_ANSWER_BYTES, NotAnswered, open_answers};
pub use following::Stretch;
pub use gap_notice::{GapNotice, GapScope, open_gap_notices};
use held::HeldGate;
pub use held::{GateNote, MAX_UNREAD, MAX_UNREAD_BYTES, Said};
use inviting::Joining;
use key_packages::MemberPackages;
pub(crate) use outage::GateNews;
pub use outage::OpenGap;
pub use readers::ReaderTrouble;
pub use refusal::{ItemRefusal, NotDone, PackageRefusal};
pub use reports::{TipReport, open_reports};
use room::Purpose;
use rows::PlainRow;
pub use rows::{GateChange, GateRow};
use spool::GateSpool;
pub use spool::{ITEM_LIFE, MAX_ITEM_BYTES_OF_ONE, MAX_ITEMS_OF_ONE};
pub(crate) use {
    answered::{ANSWERED_LABEL, Answered, NOTICE_WEEKS},
    numbering::Numbering,
};

/// Maximum number of gates of one node.
pub const MAX_GATES: usize = 64;

/// Counters since the start.
#[derive(Debug, Clone, Default)]
pub struct GateCounts {
    /// Messages and invitations kept for this node and others.
    pub kept: u64,
    /// Posts opened for this node's reader.
    pub posts: u64,
    /// Epochs that have begun in this node's gates.
    pub epochs: u64,
    /// Invitations with which this node joined a gate.
    pub joined: u64,
    /// Attempts to propose a removal again, after another change came first.
    pub removals_repeated: u64,
    /// Items that were refused or could not be opened, by reason.
    pub refused: BTreeMap<&'static str, u64>,
}

impl GateCounts {
    fn refuse(&mut self, reason: &'static str) {
        *self.refused.entry(reason).or_default() += 1;
    }
}

/// A gate, as shown to the owner of its node.
#[derive(Debug, Clone)]
pub struct GateView {
    /// The id of the gate.
    pub id: GateId,
    /// The name that its members use.
    pub name: GateName,
    /// The state of the gate.
    pub state: GateState,
    /// Number of unread posts and changes.
    pub unread: usize,
    /// Number of the last post or change that was read.
    pub read: u64,
}

/// The outcome of a change that this node proposed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// The change is waiting for its place in the log.
    Waits,
    /// The change has taken effect.
    Counts,
    /// The change was lost, because another one of the same epoch came first.
    Lost,
}

/// The state of a gate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GateState {
    /// This node is a member.
    Open {
        /// The current epoch.
        epoch: u64,
        /// The members of the gate.
        members: Vec<VerifyingKey>,
        /// True if a change by this node is waiting for the log.
        proposed: bool,
        /// True if the log has decided for a change that has not arrived.
        awaits_commit: bool,
    },
    /// The gate can't go on.
    Stopped(Stopped),
    /// This node was removed.
    Removed,
}

/// The gates of a node, and the items that it keeps for the gates of others.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct GateExchange {
    network: NetworkId,
    key: SigningKey,
    is_member: bool,
    /// The members of the council by link key, including this node if it is one.
    members: BTreeSet<[u8; 32]>,
    gates: BTreeMap<GateId, HeldGate>,
    /// The last numbers of notes in the gates that were last forgotten. The numbers go on if this node joins again, so
    /// that a waiting reader misses nothing.
    forgotten: VecDeque<(GateId, u64)>,
    packages: Packages,
    known: BTreeMap<[u8; 32], MemberPackages>,
    spool: GateSpool,
    /// The sources that this node has answered lately, by a digest of their keys.
    answered: BTreeMap<Digest, Answered>,
    /// Items that differ from their stored rows.
    dirty_items: BTreeSet<Digest>,
    /// Received messages that were not given to their gates yet, by time.
    unfed: BTreeSet<(UnixSeconds, Digest)>,
    /// Invitations that this node has not tried to open yet.
    untried: Vec<Digest>,
    /// Opened invitations for this node that wait for the log.
    joining: BTreeMap<Digest, Joining>,
    /// The sender, gate and log index of each invitation that this node could not use, until the sender is told.
    unused_invitations: Vec<(VerifyingKey, GateId, u64)>,
    rows: SealedRows,
    /// Time for which read posts are kept, in seconds.
    read_life: u32,
    packages_dirty: bool,
    packages_to_publish: bool,
    /// Time at which this node's changes that wait for the log are submitted again.
    order_at: u32,
    /// The second of the last wake.
    woken: UnixSeconds,
    counts: GateCounts,
    changes: Vec<PlainRow>,
    order: Vec<PrivateCommitment>,
    /// New items of this node, to be spread.
    fresh: Vec<Digest>,
    /// Removed items.
    gone: Vec<Digest>,
    /// Events that the mail has yet to record.
    pub(crate) news: Vec<GateNews>,
    /// True while this guest's copy of the log has stopped at a withheld entry.
    pub(crate) is_log_stalled: bool,
}

impl GateExchange {
    /// Creates an exchange without gates. Nothing is stored until there is a key to seal it with.
    #[must_use]
    pub fn new(network: NetworkId, key: SigningKey) -> Self {
        let packages = Packages::new(network, key.verifying_key());
        Self {
            network,
            key,
            is_member: false,
            members: BTreeSet::new(),
            gates: BTreeMap::new(),
            forgotten: VecDeque::new(),
            packages,
            known: BTreeMap::new(),
            spool: GateSpool::default(),
            answered: BTreeMap::new(),
            dirty_items: BTreeSet::new(),
            unfed: BTreeSet::new(),
            untried: Vec::new(),
            joining: BTreeMap::new(),
            unused_invitations: Vec::new(),
            rows: SealedRows::default(),
            read_life: READ_LIFE,
            packages_dirty: false,
            packages_to_publish: false,
            order_at: 0,
            woken: UnixSeconds(0),
            counts: GateCounts::default(),
            changes: Vec::new(),
            order: Vec::new(),
            fresh: Vec::new(),
            gone: Vec::new(),
            news: Vec::new(),
            is_log_stalled: false,
        }
    }

    /// Sets the members of the current council, who may pass items on.
    pub fn set_members<'a>(&mut self, is_member: bool, others: impl Iterator<Item = &'a VerifyingKey>) {
        let own = is_member.then(|| self.key.verifying_key());
        self.is_member = is_member;
        self.members = others.copied().chain(own).map(|key| *key.as_bytes()).collect();
    }

    /// Creates a gate with this node as its only member.
    pub fn create(&mut self, name: &str, log_size: u64, entropy: &mut StdRng) -> Result<GateId, NotDone> {
        let name = GateName::new(name).ok_or(NotDone::Name)?;
        self.may_act()?;
        if self.gates.len() >= MAX_GATES {
            return Err(NotDone::TooManyGates);
        }
        if self.gates.values().any(|held| held.name == name) {
            return Err(NotDone::NameInUse);
        }
        let gate = Gate::create(self.network, name, &self.key, entropy)?;
        let id = gate.id();
        // No entry that is already in the log can be about the new gate.
        self.gates.insert(id, HeldGate::new(gate, log_size));
        Ok(id)
    }

    /// Proposes to add members of the council.
    pub fn invite(
        &mut self,
        id: &GateId,
        invited: &[VerifyingKey],
        mail: &MailExchange,
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> Result<Digest, NotDone> {
        let held = self.gates.get(id).ok_or(NotDone::NoSuchGate)?;
        let inside = held.gate.as_ref().ok_or(GateError::Closed)?.members();
        let mut packages = Vec::new();
        for key in invited {
            if inside.contains(key) {
                return Err(GateError::Member.into());
            }
            if !self.members.contains(key.as_bytes()) {
                return Err(NotDone::Nobody);
            }
            mail.key_for_invitations(key, now).ok_or(NotDone::NoPrekey)?;
            let known = self.known.get(key.as_bytes());
            let package = known.and_then(|known| known.choose(self.key.verifying_key(), now));
            packages.push(package.ok_or(NotDone::NoPackage)?.clone());
        }
        let proposed =
            self.propose(id, Purpose::Change, now, |gate, key| gate.invite(&packages, now.0, key, entropy))?;
        for package in &packages {
            self.use_up(package);
        }
        Ok(proposed)
    }

    /// Proposes new keys for this node.
    pub fn rotate(&mut self, id: &GateId, now: UnixSeconds, entropy: &mut StdRng) -> Result<Digest, NotDone> {
        self.propose(id, Purpose::Change, now, |gate, key| gate.rotate(key, entropy))
    }

    /// Posts a text or a file. Returns the id by which all members know the post.
    pub fn post_message(
        &mut self,
        id: &GateId,
        message: &Outgoing<'_>,
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> Result<Digest, NotDone> {
        self.publish(id, &message.shared()?, now, entropy)
    }

    /// Finds the post whose id begins with these digits. A whole id is taken as it is, for posts that were erased.
    pub fn find_post(&self, id: &GateId, named: &str) -> Result<Digest, NotDone> {
        let held = self.gates.get(id).ok_or(NotDone::NoSuchGate)?;
        let posts = held.notes.values().chain(held.own.values()).filter_map(|note| note.id);
        let mut found = posts.filter(|post| named.len() >= 4 && post.to_string().starts_with(named));
        match (found.next(), found.next()) {
            (Some(post), None) => Ok(post),
            (Some(_), Some(_)) => Err(NotDone::AmbiguousPost),
            (None, _) => named.parse().map_err(|_| NotDone::NoSuchPost),
        }
    }

    fn say(
        &mut self,
        id: &GateId,
        content: &[u8],
        cargo: Cargo,
        now: UnixSeconds,
        entropy: &mut StdRng,
    ) -> Result<Digest, NotDone> {
        self.may_act()?;
        if !self.has_room(Purpose::Post(cargo)) {
            return Err(NotDone::Full);
        }
        let key = &self.key;
        let held = self.gates.get_mut(id).ok_or(NotDone::NoSuchGate)?;
        // The missing commit may remove a member, who could still read a post of this epoch.
        if held.awaits_commit() || !held.departed().is_empty() {
            return Err(NotDone::Behind);
        }
        if held.removal.is_some() {
            return Err(NotDone::RemovalWaits);
        }
        let written = Some(held.next_written(now.0));
        let message = held.gate.as_mut().ok_or(GateError::Closed)?.post_at(content, written, key, entropy)?;
        held.is_dirty = true;
        self.keep_own(spool::MESSAGE, &message, now);
        Ok(message_commitment(&message))
    }

    /// Drops a gate with all of its posts, without telling its other members.
    pub fn forget(&mut self, id: &GateId) -> Result<(), NotDone> {
        self.erase_own(id, u32::MAX);
        let held = self.gates.remove(id).ok_or(NotDone::NoSuchGate)?;
        self.changes.extend(held.notes.keys().map(|number| PlainRow::removed(GateRow::note(id, *number))));
        self.changes.push(PlainRow::removed(GateRow::Gate(*id)));
        self.changes.push(PlainRow::removed(GateRow::Read(*id)));
        self.rows.spend();
        self.note_forgotten(id, &held);
        self.drop_invitations(id, held.cursor);
        self.forgotten.truncate(MAX_GATES - 1);
        self.forgotten.push_front((*id, held.last_note));
        Ok(())
    }

    /// Returns the posts and changes after a number, in order: at least one if there is any, and not much more
    /// than `bytes` bytes.
    pub fn read(&self, id: &GateId, after: u64, bytes: usize) -> Result<Vec<(u64, GateNote)>, NotDone> {
        let held = self.gates.get(id).ok_or(NotDone::NoSuchGate)?;
        let (mut taken, mut notes) = (0, Vec::new());
        for (number, note) in held.notes.range(after.saturating_add(1)..) {
            taken += note.bytes();
            if taken > bytes && !notes.is_empty() {
                break;
            }
            notes.push((*number, note.clone()));
        }
        Ok(notes)
    }

    /// Sets the time for which read posts are kept, in seconds.
    pub const fn keep_read(&mut self, seconds: u32) {
        self.read_life = seconds;
    }

    /// Records that the reader has read everything up to a number, which makes room for more.
    pub fn has_read(&mut self, id: &GateId, through: u64, now: UnixSeconds) -> Result<(), NotDone> {
        let held = self.gates.get_mut(id).ok_or(NotDone::NoSuchGate)?;
        let was_full = held.is_full();
        if held.mark_read(through, now.0) {
            self.changes.push(held.read_row(id));
        }
        if self.read_life == 0 {
            return self.erase(id, through, now);
        }
        let over = held.to_erase(now.0, self.read_life);
        self.drop_notes(id, over);
        if was_full {
            self.feed_again(*id, now);
        }
        Ok(())
    }

    /// Erases everything up to a number. No copy of it can be read once the storage key is renewed, which is
    /// due at once.
    pub fn erase(&mut self, id: &GateId, through: u64, now: UnixSeconds) -> Result<(), NotDone> {
        let held = self.gates.get_mut(id).ok_or(NotDone::NoSuchGate)?;
        let was_full = held.is_full();
        self.rows.spend();
        self.drop_notes(id, through);
        self.erase_own(id, u32::MAX);
        if was_full {
            self.feed_again(*id, now);
        }
        Ok(())
    }

    fn drop_notes(&mut self, id: &GateId, through: u64) {
        let erased = self.gates.get_mut(id).map_or_default(|held| held.erase(through));
        self.changes.extend(erased.into_iter().map(|number| PlainRow::removed(GateRow::note(id, number))));
    }

    /// Finds a gate by its name or by the first digits of its id.
    pub fn find(&self, named: &str) -> Result<GateId, NotDone> {
        let named_so = |(id, held): (&GateId, &HeldGate)| (held.name.as_str() == named).then_some(*id);
        let begins_so = |id: &GateId| named.len() >= 8 && id.0.to_string().starts_with(named);
        // A whole id comes first: anybody can invite this node to a gate that has it as its name.
        if let Some(id) = named.parse().ok().map(GateId).filter(|id| self.gates.contains_key(id)) {
            return Ok(id);
        }
        let mut found: Vec<GateId> = self.gates.iter().filter_map(named_so).collect();
        if found.is_empty() {
            found = self.gates.keys().copied().filter(begins_so).collect();
        }
        match found[..] {
            [id] => Ok(id),
            [] => Err(NotDone::NoSuchGate),
            _ => Err(NotDone::Ambiguous),
        }
    }

    /// All gates of this node.
    pub fn views(&self) -> impl Iterator<Item = GateView> {
        self.gates.iter().map(|(id, held)| held.view(*id))
    }

    /// Returns one gate of this node.
    #[must_use]
    pub fn view(&self, id: &GateId) -> Option<GateView> {
        self.gates.get(id).map(|held| held.view(*id))
    }

    /// Returns the outcome of a recent change by this node, by its commitment.
    pub fn outcome(&self, id: &GateId, change: &Digest) -> Result<Outcome, NotDone> {
        let held = self.gates.get(id).ok_or(NotDone::NoSuchGate)?;
        let proposed = held.gate.as_ref().and_then(Gate::proposed);
        let is_removal = held.removal.as_ref().is_some_and(|removal| removal.change() == *change);
        Ok(if is_removal || proposed.is_some_and(|proposed| proposed.commitment == *change) {
            Outcome::Waits
        } else if held.won.contains(change.as_bytes()) {
            Outcome::Counts
        } else {
            Outcome::Lost
        })
    }

    /// Counters since the start.
    #[must_use]
    pub const fn counts(&self) -> &GateCounts {
        &self.counts
    }

    /// Number of items kept for any member.
    #[must_use]
    pub fn kept(&self) -> usize {
        self.spool.len()
    }

    /// Returns true if something is waiting for the log, which should then be read soon.
    #[must_use]
    pub fn is_waiting(&self) -> bool {
        let waits = |held: &HeldGate| held.gate.as_ref().is_some_and(|gate| gate.proposed().is_some());
        !self.joining.is_empty() || self.gates.values().any(waits)
    }

    fn propose(
        &mut self,
        id: &GateId,
        purpose: Purpose,
        now: UnixSeconds,
        propose: impl FnOnce(&mut Gate, &SigningKey) -> Result<Proposed, GateError>,
    ) -> Result<Digest, NotDone> {
        self.may_act()?;
        if !self.has_room(purpose) {
            return Err(NotDone::Full);
        }
        let held = self.gates.get_mut(id).ok_or(NotDone::NoSuchGate)?;
        if held.removal.is_some() {
            return Err(GateError::Pending.into());
        }
        let proposed = propose(held.gate.as_mut().ok_or(GateError::Closed)?, &self.key)?;
        held.is_dirty = true;
        self.order.push(entry_of(&proposed));
        self.keep_own(spool::MESSAGE, &proposed.message, now);
        Ok(proposed.commitment)
    }

    /// Marks an item as done: it is only kept for others now.
    fn set_done(&mut self, id: &Digest) {
        self.spool.set_done(id);
        self.dirty_items.insert(*id);
    }

    const fn may_act(&self) -> Result<(), NotDone> {
        if self.is_member { Ok(()) } else { Err(NotDone::NoMember) }
    }

    /// Keeps a new item of this node, to be spread once it is durable.
    fn keep_own(&mut self, kind: u8, body: &[u8], now: UnixSeconds) -> Digest {
        let bytes = spool::encode(now, kind, body);
        let own = *self.key.verifying_key().as_bytes();
        // The caller has checked for room, and items made here have the right shape.
        if let Ok(id) = self.spool.take(&bytes, own, now) {
            self.counts.kept += 1;
            self.set_done(&id);
            self.fresh.push(id);
        }
        Digest::of(&bytes)
    }
}

/// Returns the log entry of a commit.
fn entry_of(proposed: &Proposed) -> PrivateCommitment {
    PrivateCommitment { commitment: proposed.commitment, tag: Digest::from_bytes(proposed.tag.0) }
}

#[cfg(test)]
mod tests;
