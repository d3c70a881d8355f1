//! Disks that are lost or rolled back. Their members stay honest, so every rule still applies to them.

use std::{path::Path, sync::Arc};

use jurat_codec as codec;
use jurat_config::OnDisk;
use jurat_crypto::Digest;
use jurat_log::TreeSize;
use jurat_member::{Core, Incarnation, Ledger as _, MembershipState, Record};
use jurat_pbft::ReplicaId;
use jurat_store::{DataDir, MemFs};

use super::{
    invariants::Violation,
    plan::Crash,
    plant::Tampered,
    process::{Process, Setting},
    schedule::Happening,
    world::World,
};

/// Number of batches after which the others surely have a vote that a snapshot lacks.
const FORGOTTEN_BATCHES: u64 = 3;

impl Setting {
    /// Returns the disk that `jurat council rejoin` prepares.
    pub(super) fn new_disk(&self, incarnation: &Incarnation) -> MemFs {
        let disk = MemFs::new();
        let dir = DataDir::open(Arc::new(disk.clone()), Path::new("/jurat"), self.genesis.network());
        let mut journal = OnDisk::read(&dir.expect("an empty disk")).expect("an empty directory").journal;
        journal
            .rotate([codec::encode(&Record::Incarnation(incarnation.clone())).as_slice()])
            .expect("a sound disk");
        disk.after_kill()
    }
}

impl World {
    /// Gives members the disks that `jurat council rejoin` prepares, unless an earlier loss is not mended yet.
    pub(super) fn lose_disks(&mut self, members: &[usize]) {
        let is_mended = self.processes.iter().filter(|process| process.has_lost).all(|process| {
            process
                .core()
                .is_some_and(|core| core.membership() == MembershipState::Member && core.absence().is_none())
        });
        if !is_mended {
            return;
        }

        for member in members {
            let mut incarnation = Incarnation::new(Digest::of(&self.dice.number().to_be_bytes()));
            if members.len() > 1 {
                let founders = self.setting.genesis.members();
                incarnation.lost = members.iter().map(|lost| founders[*lost].name.clone()).collect();
                // Operators name any stand-in, and needn't agree, but one of them names its own member.
                let named = if members.last() == Some(member) {
                    members.len() - 1
                } else {
                    self.dice.below(members.len())
                };
                incarnation.lost.rotate_left(named);
                self.seen.note("disks lost in disasters");
            } else {
                self.seen.note("disks lost alone");
            }
            self.replace_disk(*member, self.setting.new_disk(&incarnation));
        }
    }

    pub(super) fn take_snapshot(&mut self, member: usize) {
        let process = &mut self.processes[member];
        process.snapshot = process.core().map(|core| (process.disk.after_kill(), core.replica().executed()));
    }

    pub(super) fn roll_back(&mut self, member: usize) {
        let process = &mut self.processes[member];
        let Some((disk, executed)) = process.snapshot.take() else { return };
        if process.core().is_some_and(|core| core.replica().executed() > executed.plus(FORGOTTEN_BATCHES)) {
            self.seen.note("disks rolled back");
            self.replace_disk(member, disk);
            self.after(100, Happening::Start(member));
        }
    }

    fn replace_disk(&mut self, member: usize, disk: MemFs) {
        self.end(member, Crash::Kill);
        self.clients.forget_promises();
        let process = &mut self.processes[member];
        process.disk = disk;
        process.has_lost = true;
        process.given = Some(self.history.clone());
    }

    /// Describes a checkpoint that a member still has to copy, in a history in which disks are lost.
    pub(super) fn lacks_dates(&self) -> Option<String> {
        let members =
            || self.processes.iter().filter(|process| self.history.council().contains(process.member));
        let lost = members().filter(|process| process.has_lost).filter_map(Process::core).collect::<Vec<_>>();
        let mut sizes =
            (1..=lost.first()?.view().certified.value()).filter_map(|size| TreeSize::new(size).ok());
        let lacked = sizes.find(|size| {
            let covering = |core: &Core<Tampered>| {
                core.ledger().certified_from(*size).ok()??.lines().nth(1)?.parse::<u64>().ok()
            };
            // A member may certify a checkpoint after it was asked for it, so only those of all others count.
            let others =
                members().filter(|process| !process.has_lost).filter_map(Process::core).map(covering).max();
            others.is_some_and(|others| lost.iter().any(|core| covering(core) > others))
        });
        lacked.map(|size| format!("a member that lost its disk lacks the first checkpoint of {size} entries"))
    }

    /// Checks that exactly the members which lost their journals have new keys.
    pub(super) fn check_rejoins(&mut self) {
        let rejoins = self.history.steps().iter().filter_map(|step| step.change.rejoin());
        let rejoined: Vec<ReplicaId> = rejoins.map(|rejoin| rejoin.id).collect();
        if let Some(odd) =
            self.processes.iter().find(|process| process.has_lost != rejoined.contains(&process.member))
        {
            let what = format!(
                "member {} lost its journal: {}; {rejoined:?} have rejoined",
                odd.member, odd.has_lost
            );
            self.judge(Err(Violation { invariant: "rejoins", what }));
        }
    }
}
