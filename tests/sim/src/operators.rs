//! The members' operators. They agree on one change of the council after the other, and start the newcomers.

use std::sync::Arc;

use jurat_codec::EntryBytes;
use jurat_council::{
    CouncilChange, CouncilHistory, HttpUrl, MemberName, MembershipChange, Newcomer, PeerAddress,
};
use jurat_member::{Event, check_entries};
use jurat_pbft::{Epoch, ReplicaId};
use rand::{SeedableRng as _, rngs::StdRng};

use super::{plan::Membership, process::Setting, schedule::Happening, ticked::id, world::World};

/// Time that operators wait for a change before they submit it to another member, in milliseconds.
const PATIENCE: u64 = 1_500;

impl Setting {
    /// Returns a member's request to join in an epoch.
    pub(super) fn newcomer(&self, member: usize, epoch: Epoch) -> Newcomer {
        self.newcomer_named(&format!("m{member}"), member, epoch)
    }

    fn newcomer_named(&self, name: &str, member: usize, epoch: Epoch) -> Newcomer {
        let name = MemberName::new(name).expect("a name");
        let peer = PeerAddress::new(format!("m{member}.example:1")).expect("an address");
        let http = HttpUrl::new(format!("http://m{member}.example")).expect("a URL");
        Newcomer::of_seed(name, peer, http, &self.seeds[member], self.genesis.network(), epoch)
    }

    /// Adds the signatures of all members to a change.
    pub(super) fn signed(&self, mut change: CouncilChange, history: &CouncilHistory) -> CouncilChange {
        for member in history.council().members() {
            let key = history.voting_key(&self.seeds[usize::from(member.0)]);
            change.sign(member, &key, self.genesis.network());
        }
        change
    }

    /// Returns a change that ends the current epoch, signed by these members.
    pub(super) fn change(
        &self,
        history: &CouncilHistory,
        wanted: Membership,
        name: Option<&str>,
        signers: &[ReplicaId],
    ) -> CouncilChange {
        let (network, epoch) = (self.genesis.network(), history.epoch());
        let newcomer = |member: usize| match name {
            Some(name) => self.newcomer_named(name, member, epoch),
            None => self.newcomer(member, epoch),
        };
        let change = match wanted {
            Membership::Joins(joins) => MembershipChange::Add(newcomer(joins)),
            Membership::Leaves(leaves) => MembershipChange::Remove(id(leaves)),
            Membership::Replaces { leaves, joins } => {
                MembershipChange::Replace { leave: id(leaves), join: newcomer(joins) }
            }
        };
        let mut change = CouncilChange::new(epoch, change);
        for signer in signers {
            let vote = history.voting_key(&self.seeds[usize::from(signer.0)]);
            change.sign(*signer, &vote, network);
        }
        change
    }
}

/// Returns the number of changes that operators have asked for. Members rejoin by themselves.
pub(super) fn changes_made(history: &CouncilHistory) -> usize {
    history.steps().iter().filter(|step| step.change.rejoin().is_none()).count()
}

impl World {
    /// Updates the history of the council, as known to the first honest member that has executed and certified
    /// a change.
    pub(super) fn learn_history(&mut self, p: usize, history: &Arc<CouncilHistory>) {
        if history.steps().len() > self.history.steps().len() {
            let members = history.council().size();
            self.trace.note(self.now, || format!("epoch {} begins with {members} members", history.epoch()));
            self.history = history.clone();
            self.seen.note("epochs after the first");
            let is_traitor = |id: &ReplicaId| !self.setting.is_honest(*id);
            if history.council().members().any(|id| is_traitor(&id)) {
                self.seen.note("epochs after the first with a traitor");
            }
            let changed = history.seats().filter(|seat| is_traitor(&seat.id));
            for seat in changed {
                if seat.joined == history.epoch() {
                    self.seen.note("traitors that joined");
                }
                if seat.left == Some(history.epoch()) {
                    self.seen.note("traitors that were removed");
                }
            }
        }
        self.call_neighbours(p);
    }

    /// Lets a process dial all neighbours to which it has no link.
    pub(super) fn call_neighbours(&mut self, p: usize) {
        for link in self.links.of(p) {
            let at = self.soon(1..=50);
            self.at(at, Happening::Connect(link));
        }
    }

    /// Submits a change to some member, and schedules a check of the result.
    pub(super) fn change_council(&mut self) {
        let made = changes_made(&self.history);
        let Some(wanted) = self.setting.plan.changes.get(made).copied() else { return };
        if wanted.at > self.now {
            return self.at(wanted.at, Happening::Change);
        }
        let members: Vec<ReplicaId> = self.history.council().members().collect();
        let quorum = self.history.council().quorum();
        let authorised = self.setting.change(&self.history, wanted.change, None, &members);
        // Submit a change that too few members want, and one that was already made.
        let foul = Membership::Leaves(usize::from(members[0].0));
        let foul = self.setting.change(&self.history, foul, None, &members[..quorum - 1]);
        let odd = wanted
            .odd_name
            .map(|name| self.setting.change(&self.history, wanted.change, Some(name), &members));
        let mut changes: Vec<CouncilChange> = odd.into_iter().chain([authorised, foul]).collect();
        changes.extend(self.history.steps().last().map(|step| step.change.clone()));
        if let Some(member) = wanted.change.joins() {
            let process = &mut self.processes[member];
            let is_first = process.given.is_none();
            if is_first {
                process.given = Some(self.history.clone());
            }
            if is_first || wanted.starts_after == 0 {
                self.after(wanted.starts_after, Happening::Start(member));
            }
        }
        let entries = changes
            .iter()
            .map(|change| EntryBytes(change.to_entry().expect("a short change").encode().into()));
        let checked = check_entries(
            entries.collect(),
            self.setting.genesis.network(),
            StdRng::seed_from_u64(0),
            &mut jurat_crypto::KeyCache::new(),
        );
        let checked = checked.into_iter().map(|entry| entry.expect("a change that can be read")).collect();
        let takes = |id: &&ReplicaId| {
            let process = &self.processes[usize::from(id.0)];
            process.paused_until <= self.now && process.core().is_some_and(|core| core.view().accepts_entries)
        };
        let takers: Vec<usize> = members.iter().filter(takes).map(|id| usize::from(id.0)).collect();
        if !takers.is_empty() {
            let via = takers[self.below(takers.len())];
            self.trace.note(self.now, || format!("operators ask member {via}: {:?}", wanted.change));
            self.step(via, Event::Submitted(checked), Vec::new());
        }
        self.after(PATIENCE, Happening::Change);
    }
}
