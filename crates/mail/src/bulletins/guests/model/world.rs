//! Members and guests with disks and clocks, driven as a node's thread drives its exchange.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jurat_bulletin::{BoardLimits, Effort};
use jurat_crypto::{Digest, SealingKey};
use jurat_log::PrivateCommitment;
use jurat_pbft::{BatchTime, Now};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use super::{DAY, Plant};
use crate::{
    BulletinExchange, BulletinMessage, GateRow, MailRow, StorageKey, Stretch,
    bulletins::guests::{
        GuestStanding, Session,
        tests::{address, key, rules, seat},
    },
    files::FileId,
    mail::RecordName,
};

pub(super) const GUESTS: [usize; 2] = [4, 5];
/// Number of rounds of visits in which all running nodes get all news.
const ROUNDS: usize = 12;

#[derive(Clone, Default)]
pub(super) struct Disk {
    pub(super) mail: BTreeMap<MailRow, Vec<u8>>,
    gates: BTreeMap<GateRow, Vec<u8>>,
    notices: BTreeMap<Digest, Vec<u8>>,
    records: BTreeMap<RecordName, Vec<u8>>,
    pub(super) secrets: BTreeMap<u32, [u8; 32]>,
    pub(super) storage_key: Option<StorageKey>,
}

#[derive(Default)]
pub(super) struct Node {
    pub(super) running: Option<BulletinExchange>,
    pub(super) disk: Disk,
    pub(super) backup: Disk,
    /// Error of the calendar, in seconds.
    pub(super) offset: i64,
    /// True if the node stalls when it next stores mail or a notice, and is then switched off.
    pub(super) is_full: bool,
    /// The index of the withheld entry at which a guest's copy of the log has stopped.
    pub(super) stalled_at: Option<usize>,
    sessions: BTreeMap<usize, Session>,
}

pub(super) struct World {
    pub(super) nodes: Vec<Node>,
    pub(super) members: Vec<usize>,
    /// The true time, in seconds since the Unix epoch.
    pub(super) second: u32,
    elapsed: u64,
    /// The files that their recipients can fetch.
    pub(super) files: BTreeSet<FileId>,
    /// The log, if the guests follow it.
    log: Option<Vec<PrivateCommitment>>,
    wire: VecDeque<(usize, usize, BulletinMessage)>,
    pub(super) dice: StdRng,
    plant: Option<Plant>,
}

impl World {
    pub(super) fn new(seed: u64, plant: Option<Plant>) -> Self {
        Self::start_all(seed, plant, None)
    }

    /// Creates a world in which gates work.
    pub(super) fn with_log(seed: u64) -> Self {
        Self::start_all(seed, None, Some(Vec::new()))
    }

    pub(super) fn log_size(&self) -> usize {
        self.log.as_ref().map_or(0, Vec::len)
    }

    fn start_all(seed: u64, plant: Option<Plant>, log: Option<Vec<PrivateCommitment>>) -> Self {
        let mut world = Self {
            nodes: (0..6).map(|_| Node::default()).collect(),
            members: (0..4).collect(),
            second: 1_700_000_000,
            elapsed: 0,
            files: BTreeSet::new(),
            log,
            wire: VecDeque::new(),
            dice: StdRng::seed_from_u64(seed),
            plant,
        };
        (0..6).for_each(|node| world.start(node));
        world.run();
        for node in &mut world.nodes {
            node.backup = node.disk.clone();
        }
        world
    }

    pub(super) fn now(&self, node: usize) -> Now {
        let second = u64::from(self.second).saturating_add_signed(self.nodes[node].offset);
        Now { elapsed: self.elapsed, wall: BatchTime(second * 1_000) }
    }

    pub(super) fn present(&self) -> Vec<usize> {
        [&self.members[..], &GUESTS].concat()
    }

    /// Returns a node if it runs, and has the right time.
    pub(super) fn well(&self, node: usize) -> Option<&BulletinExchange> {
        self.nodes[node].running.as_ref().filter(|_| self.nodes[node].offset == 0)
    }

    pub(super) fn start(&mut self, node: usize) {
        if self.nodes[node].running.is_some() {
            return;
        }
        let now = self.now(node);
        let entropy = StdRng::from_seed(self.dice.random());
        let mut exchange = BulletinExchange::new(rules(), BoardLimits::default(), key(node), entropy);
        exchange.price_messages(Effort::new(1));
        self.tell_council(node, &mut exchange);

        let disk = &mut self.nodes[node].disk;
        disk.records.iter().for_each(|(name, row)| exchange.restore_record(*name, row));
        exchange.restore_notices(&disk.notices.values().cloned().collect::<Vec<_>>());
        vouch(node, &mut exchange);
        if self.plant == Some(Plant::SecretsEndByTheCalendar) {
            disk.secrets.retain(|until, _| until + 7 * DAY >= self.second);
        }
        for (until, secret) in &disk.secrets {
            exchange.restore_secret(SealingKey::from_bytes(secret), *until);
        }
        let fresh = StorageKey { number: 1, key: self.dice.random::<[u8; 32]>().into() };
        let keys = vec![disk.storage_key.get_or_insert(fresh).clone()];
        exchange.restore_storage_keys(&keys);
        exchange.restore_mail_rows(now, disk.mail.clone().into_iter().collect());
        exchange.restore_gates(now, keys, disk.gates.clone().into_iter().collect());

        self.nodes[node].running = Some(exchange);
        self.link(node, BulletinExchange::up);
    }

    pub(super) fn stop(&mut self, node: usize) {
        self.nodes[node].running = None;
        self.nodes[node].sessions.clear();
        self.link(node, BulletinExchange::down);
    }

    /// Replaces a member by a node with another key and an empty disk.
    pub(super) fn replace(&mut self, member: usize) {
        self.stop(member);
        self.members.retain(|other| *other != member);
        self.members.push(self.nodes.len());
        self.nodes.push(Node::default());
        for node in self.present() {
            if let Some(mut exchange) = self.nodes[node].running.take() {
                self.tell_council(node, &mut exchange);
                self.nodes[node].running = Some(exchange);
            }
        }
        self.start(self.nodes.len() - 1);
    }

    fn tell_council(&self, node: usize, exchange: &mut BulletinExchange) {
        exchange.set_former_members(
            (0..self.nodes.len()).filter(|other| !self.present().contains(other)).map(address),
        );
        let others = self.members.iter().filter(|member| **member != node);
        let others = others.map(|member| (seat(*member), address(*member))).collect();
        if GUESTS.contains(&node) {
            exchange.set_hosts(&others, &format!("guest-{node}"), self.log.is_some(), self.now(node));
        } else {
            exchange.set_council(Some(seat(node)), &others, self.now(node));
        }
    }

    fn link(&mut self, node: usize, report: fn(&mut BulletinExchange, jurat_pbft::ReplicaId, Now)) {
        for other in self.members.clone() {
            if GUESTS.contains(&node) || other == node || self.nodes[other].running.is_none() {
                continue;
            }
            for (here, there) in [(node, other), (other, node)] {
                let now = self.now(here);
                if let Some(exchange) = &mut self.nodes[here].running {
                    report(exchange, seat(there), now);
                }
            }
        }
    }

    /// Lets a node act. Returns the result if its effects have become durable.
    pub(super) fn turn<T>(
        &mut self,
        node: usize,
        act: impl FnOnce(&mut BulletinExchange, Now) -> T,
    ) -> Option<T> {
        let now = self.now(node);
        let Node { running, disk, is_full, stalled_at, .. } = &mut self.nodes[node];
        let exchange = running.as_mut()?;
        if let Some(until) =
            exchange.wants_prekey(now).filter(|until| !*is_full && !disk.secrets.contains_key(until))
        {
            let secret = disk.secrets.entry(until).or_insert(self.dice.random());
            exchange.publish_prekey(SealingKey::from_bytes(secret), now);
        }
        if let Some(log) = &self.log {
            let log = &log[..stalled_at.unwrap_or(log.len())];
            let read = |from| {
                let commitments =
                    (0..).zip(log.iter().copied()).filter(|(index, _)| *index >= from).collect();
                Ok::<_, ()>(Stretch { commitments, end: from.max(log.len() as u64) })
            };
            exchange.set_log_stalled(stalled_at.is_some());
            exchange.follow_log(read, now).unwrap();
        }
        let result = act(exchange, now);
        let is_hasty = self.plant == Some(Plant::FilesAreTakenForGranted);
        exchange.confirm_files(|file| is_hasty || self.files.contains(file), now);

        let effects = exchange.take_effects();
        let notices = exchange.take_notice_changes();
        if *is_full && !(effects.mail.is_empty() && notices.is_empty()) {
            self.stop(node);
            return None;
        }
        apply(&mut disk.mail, effects.mail);
        apply(&mut disk.gates, effects.gates);
        apply(&mut disk.notices, notices);
        apply(&mut disk.records, exchange.take_record_changes());
        let needed = exchange.mail().needed_secrets();
        disk.secrets.retain(|until, _| needed.contains(until));

        if let Some(log) = self.log.as_mut().filter(|_| !GUESTS.contains(&node)) {
            let new: Vec<_> = effects.order.into_iter().filter(|order| !log.contains(order)).collect();
            log.extend(new);
        }
        self.wire.extend(effects.send.into_iter().map(|(to, message)| (node, to.0.into(), message)));
        Some(result)
    }

    /// Lets the running nodes exchange what they have.
    pub(super) fn run(&mut self) {
        for round in 0..ROUNDS {
            self.second += 1;
            // Now and then, all pauses between attempts are over.
            self.elapsed += if round % 4 == 0 { 1_000_000 } else { 1_000 };
            for node in self.present() {
                self.turn(node, |exchange, now| {
                    vouch(node, exchange);
                    exchange.wake(now);
                });
            }
            while let Some((from, to, message)) = self.wire.pop_front() {
                self.turn(to, |exchange, now| exchange.receive(seat(from), message, 1, now));
            }
            for member in self.members.clone() {
                for guest in GUESTS {
                    self.visit(guest, member);
                }
            }
        }
    }

    fn visit(&mut self, guest: usize, member: usize) -> Option<()> {
        // A ticket opens only if the clocks agree, and no two are wrong in the same way.
        self.well(guest).and(self.well(member))?;
        let mut session =
            self.nodes[guest].sessions.remove(&member).unwrap_or_else(|| Session::new(address(member)));
        let visit = self.well(guest)?.begin_visit(&mut session, true, self.now(guest))?;
        let reply = self
            .turn(member, |exchange, now| exchange.host(&address(guest), "fed:press".into(), visit, now))?;
        self.turn(guest, |exchange, now| exchange.end_visit(&mut session, reply.unwrap(), now))?;
        self.nodes[guest].sessions.insert(member, session);
        Some(())
    }
}

fn vouch(node: usize, exchange: &mut BulletinExchange) {
    if !GUESTS.contains(&node) {
        exchange.judge_guests(|_| Some(GuestStanding::Vouched("fed:press".into())));
    }
}

fn apply<R: Ord>(rows: &mut BTreeMap<R, Vec<u8>>, changes: Vec<(R, Option<Vec<u8>>)>) {
    for (row, value) in changes {
        match value {
            Some(value) => rows.insert(row, value),
            None => rows.remove(&row),
        };
    }
}
