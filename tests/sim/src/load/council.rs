//! The nodes of a council under load, and the loop that advances them by a millisecond at a time.

use std::{
    collections::{BTreeMap, HashSet, VecDeque},
    iter::repeat_n,
    rc::Rc,
};

use jurat_council::{Genesis, Member, MemberName};
use jurat_crypto::{Digest, Seed};
use jurat_log::{Origin, TreeSize};
use jurat_member::{Core, Event, Frame, Incarnation, Keys, Limits, MembershipState, Record, Sealed, Start};
use jurat_pbft::{BatchTime, Epoch, Message, Now, Recipient, ReplicaId};
use jurat_trust::RulesVersion;

use super::{
    Report, Setting,
    clients::{Client, Request, Stock},
    ledger::ChainLedger,
    lines::{Link, Links, Parcel, transmit},
};
use crate::{dice::Dice, links::SILENCE, process::EPOCH};

/// Time between two requests of a member's steady clients, in milliseconds.
const BEAT: u64 = 200;
/// Time after which a request that waits for room is refused, in milliseconds.
const PATIENCE: u64 = 10_000;
/// Number of entries in a request of an import.
const IMPORTED: usize = 512;

struct Node {
    core: Core<ChainLedger>,
    deadline: u64,
    /// The start and the end of the journal's last sync. Records join it until it starts.
    syncs: [u64; 2],
    /// Time at which the checker will be idle, in microseconds.
    checked_at: u64,
    /// Small and large requests that wait for room. As in the engine, small ones wait for one piece of the large.
    lobby: [VecDeque<Request>; 2],
    /// Requests by their last entry, until that is executed.
    entered: BTreeMap<Digest, Request>,
    /// Requests with the size of the log that must be certified for their receipts.
    executed: VecDeque<(TreeSize, Request)>,
}

impl Node {
    fn new(core: Core<ChainLedger>) -> Self {
        Self {
            core,
            deadline: 0,
            syncs: [0; 2],
            checked_at: 0,
            lobby: Default::default(),
            entered: BTreeMap::new(),
            executed: VecDeque::new(),
        }
    }
}

fn keys_of(id: u16) -> Keys {
    Keys { seed: Seed::from_bytes([u8::try_from(id + 1).expect("few members"); 32]) }
}

enum Happening {
    Arrives(u16, Rc<Parcel>),
    Synced(Vec<Sealed>),
    Checked(Box<Event>),
}

pub(super) struct Council<'a> {
    setting: &'a Setting,
    size: u16,
    now: u64,
    /// The running nodes.
    nodes: BTreeMap<u16, Node>,
    links: Links,
    agenda: BTreeMap<u64, Vec<(u16, Happening)>>,
    stock: Stock,
    /// Size of a padded entry, in bytes.
    entry_bytes: usize,
    /// The entries that have reached the last member since the disturbance began.
    received: HashSet<Digest>,
    dice: Dice,
    report: Report,
}

impl<'a> Council<'a> {
    pub(super) fn new(setting: &'a Setting) -> Self {
        let size = u16::try_from(setting.members).expect("few members");
        let origin = Origin::new("council.example/log").expect("an origin");
        let member = |id| {
            let name = MemberName::new(format!("m{id}")).expect("a name");
            Member::of_seed(name, &origin, &keys_of(id).seed).expect("a member")
        };
        let genesis =
            Genesis::founded_with(RulesVersion::FOURTH, origin.clone(), (0..size).map(member).collect())
                .expect("a genesis");

        let limits = Limits::default().with_timeout(setting.timeout);
        let node = |id| {
            let keys = keys_of(id);
            let core = Core::recover(
                genesis.clone(),
                limits,
                &keys,
                ChainLedger::new(),
                None,
                [],
                Start::without_roll_call(Now::default()),
            );
            Node::new(core.expect("a founder"))
        };

        let mut stock = Stock::default();
        Self {
            setting,
            size,
            now: 0,
            nodes: (0..size).map(|id| (id, node(id))).collect(),
            links: Links::new(),
            agenda: BTreeMap::new(),
            entry_bytes: stock.take(setting.padding).bytes().0.len(),
            stock,
            received: HashSet::new(),
            dice: Dice::new(setting.seed, "load", 0),
            report: Report { disturbed_at: setting.at, end: setting.seconds * 1_000, ..Report::default() },
        }
    }

    pub(super) fn run(mut self) -> Report {
        for _ in 0..self.setting.imports {
            self.ask(self.size - 1, Client::Import, IMPORTED);
        }

        while self.now < self.report.end {
            if self.now == self.setting.at {
                self.disturb();
            }
            if self.now.is_multiple_of(BEAT) {
                self.update_links();
                self.look_at_last_member();
                self.submit();
            }
            while let Some(due) = self.agenda.remove(&self.now) {
                for (id, happening) in due {
                    self.happen(id, happening);
                }
            }
            for id in 0..self.size {
                self.admit(id);
                if self.nodes.get(&id).is_some_and(|node| node.deadline <= self.now) {
                    self.step(id, Event::Tick);
                }
            }
            self.transmit();
            self.now += 1;
        }
        self.finish()
    }

    fn finish(mut self) -> Report {
        let limit = self.capacity(self.now) * self.setting.members;
        let mut logged = 0;
        for node in std::mem::take(&mut self.nodes).into_values() {
            logged = logged.max(node.core.view().certified.value());
            self.report.views = self.report.views.max(node.core.replica().view().0);
            let executed = node.executed.into_iter().map(|(_, request)| request);
            for request in node.lobby.into_iter().flatten().chain(node.entered.into_values()).chain(executed)
            {
                self.answer(0, request);
            }
        }
        self.report.used = logged.saturating_sub(self.report.waits.len() as u64) * 100 / limit.max(1);
        self.report
    }

    /// Returns the number of padded entries that one member can send to all others in some milliseconds.
    const fn capacity(&self, time: u64) -> u64 {
        time * self.setting.kbit / 8 / (self.setting.members - 1) / self.entry_bytes as u64
    }

    /// Returns true during a disturbance of this length.
    fn lasts(&self, seconds: u64) -> bool {
        (self.setting.at..self.setting.at + seconds * 1_000).contains(&self.now)
    }

    /// Returns the number of members, from the first on, whose lines work.
    fn working(&self) -> u16 {
        let cut = if self.lasts(self.setting.outage) { self.setting.cut } else { 0 };
        self.size.saturating_sub(cut.try_into().unwrap_or(u16::MAX))
    }

    fn about(&mut self, time: u64) -> u64 {
        time * self.dice.within(&(100 - self.setting.jitter..=100 + self.setting.jitter)) / 100
    }

    /// Kills members, or takes the last one's disk.
    fn disturb(&mut self) {
        self.nodes.retain(|id, _| u64::from(*id) >= self.setting.kill);
        let last = self.size - 1;
        let lost = if self.setting.rejoin > 0 { self.nodes.remove(&last) } else { None };
        self.update_links();
        let Some(Node { core: lost, .. }) = lost else { return };

        for due in self.agenda.values_mut() {
            due.retain(|(to, happening)| {
                *to != last && !matches!(happening, Happening::Arrives(from, _) if *from == last)
            });
        }
        let journal = [Record::Incarnation(Incarnation::new(Digest::of(b"nonce")))];
        let now = Now { elapsed: self.now, wall: BatchTime(EPOCH + self.now) };
        let start = Start { now, entropy: Some(Digest::of(b"entropy")) };
        let genesis = lost.genesis().clone();
        let core =
            Core::recover(genesis, *lost.limits(), &keys_of(last), ChainLedger::new(), None, journal, start);
        self.nodes.insert(last, Node::new(core.expect("a member without a disk")));
    }

    /// Notes the moment at which the last member is back.
    fn look_at_last_member(&mut self) {
        let Some(waited) = self.now.checked_sub(self.setting.at + self.setting.outage * 1_000) else {
            return;
        };
        let Some(Node { core, .. }) = self.nodes.get(&(self.size - 1)) else { return };
        let near = core.replica().executed().plus(core.limits().consensus.max_in_flight);
        let is_near = self.nodes.values().all(|other| other.core.replica().executed() <= near);
        if is_near && core.membership() == MembershipState::Member {
            self.report.back_after.get_or_insert(waited);
        }
    }

    /// Counts the entries in a frame for the last member.
    fn count_entries(&mut self, frame: &Frame) {
        let entries = match frame {
            Frame::Batches(batches) => batches.iter().flat_map(|batch| batch.entries.clone()).collect(),
            _ => frame.entries().unwrap_or_default().to_vec(),
        };
        for (leaf, entry) in jurat_log::leaf_hashes(&entries).into_iter().zip(&entries) {
            let is_new = self.received.insert(leaf);
            let count = if is_new { &mut self.report.received } else { &mut self.report.received_again };
            *count += entry.0.len() as u64;
        }
    }

    /// Opens and closes links, and tells the nodes which are slow.
    fn update_links(&mut self) {
        let heard = if self.now < self.setting.at + SILENCE { self.size } else { self.working() };
        for from in 0..self.size {
            for to in (0..self.size).filter(|to| *to != from) {
                let is_up = [from, to].iter().all(|end| *end < heard && self.nodes.contains_key(end));
                if is_up && !self.links.contains_key(&(from, to)) {
                    self.links.insert((from, to), Link::default());
                    self.step(from, Event::Up(ReplicaId(to)));
                } else if !is_up && self.links.remove(&(from, to)).is_some() {
                    self.step(from, Event::Down(ReplicaId(to)));
                }
            }
        }

        for (id, node) in &mut self.nodes {
            let slow = self.links.iter().filter(|((from, _), link)| from == id && link.is_slow(self.now));
            node.core.set_slow_links(slow.map(|((_, to), _)| ReplicaId(*to)));
        }
    }

    /// Brings one beat's clients, and its part of a flood.
    fn submit(&mut self) {
        let honest = self.size - u16::from(self.setting.flood > 0);
        let load = self.setting.load * if self.lasts(self.setting.burst) { 5 } else { 1 };
        let due = self.capacity((self.now + BEAT) * load / 100) - self.capacity(self.now * load / 100);
        let single = self.dice.below(honest.into());
        for id in 0..honest {
            // Clients go elsewhere while a node has no vote.
            if self.nodes.get(&id).is_some_and(|node| node.core.membership() != MembershipState::Member) {
                continue;
            }
            self.ask(id, Client::Single, usize::from(usize::from(id) == single));
            self.ask(id, Client::Steady, due.try_into().expect("few entries"));
        }

        if self.lasts(self.setting.flood) {
            self.flood(honest);
        }
    }

    fn flood(&mut self, from: u16) {
        let replica = self.nodes[&from].core.replica();
        let (to, time) = match self.setting.aim {
            0 => (Recipient::All, BEAT),
            _ => (Recipient::One(replica.primary()), BEAT * (self.setting.members - 1)),
        };
        self.send(from, Recipient::All, Frame::Consensus(Message::Complaint(Epoch(0), replica.view())));
        for _ in 0..self.capacity(time) {
            let entry = self.stock.take(self.setting.padding);
            self.send(from, to, Frame::Entries(vec![entry.bytes().clone()]));
        }
    }

    fn ask(&mut self, id: u16, client: Client, left: usize) {
        if let Some(node) = self.nodes.get_mut(&id).filter(|_| left > 0) {
            node.lobby[usize::from(client != Client::Single)].push_back(Request {
                client,
                began: self.now,
                left,
            });
        }
    }

    /// Lets the next waiting request into a node's window, as far as it fits.
    fn admit(&mut self, id: u16) {
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let gives_up = |of: &mut Request| of.client == Client::Steady && self.now >= of.began + PATIENCE;
        self.report.refused += u64::from(node.lobby[1].pop_front_if(gives_up).is_some());

        let Some(queue) = node.lobby.iter_mut().find(|queue| !queue.is_empty()) else { return };
        let Some(piece) = node.core.room().piece_of(repeat_n(self.entry_bytes, queue[0].left)) else {
            return;
        };
        let padding = if queue[0].client == Client::Single { 0 } else { self.setting.padding };
        let entries: Vec<_> = (0..piece.entries).map(|_| self.stock.take(padding)).collect();
        queue[0].left -= piece.entries;
        if let Some(request) = queue.pop_front_if(|request| request.left == 0) {
            node.entered.insert(*entries[piece.entries - 1].leaf(), request);
        }
        self.step(id, Event::Submitted(entries));
    }

    fn answer(&mut self, id: u16, request: Request) {
        match request.client {
            Client::Single => self.report.waits.push((request.began, self.now - request.began)),
            Client::Import => self.ask(id, Client::Import, IMPORTED),
            Client::Steady => {}
        }
    }

    fn send(&mut self, from: u16, to: Recipient, frame: Frame) {
        self.queue(from, to, &Parcel::new(to, frame, false));
    }

    fn queue(&mut self, from: u16, to: Recipient, parcel: &Rc<Parcel>) {
        for ((_, other), link) in self.links.range_mut((from, 0)..(from + 1, 0)) {
            if [Recipient::All, Recipient::One(ReplicaId(*other))].contains(&to) {
                link.push(parcel, self.now);
            }
        }
    }

    fn transmit(&mut self) {
        let working = self.working();
        for ((from, to), parcel) in transmit(&mut self.links, working, self.setting, self.now) {
            *self.report.bytes.entry(parcel.kind).or_default() += parcel.size;
            let arrival = self.now + self.about(self.setting.delay).max(1);
            let link = self.links.get_mut(&(from, to)).expect("an open link");
            link.last_arrival = link.last_arrival.max(arrival);
            self.agenda.entry(link.last_arrival).or_default().push((to, Happening::Arrives(from, parcel)));
        }
    }

    fn happen(&mut self, id: u16, happening: Happening) {
        match happening {
            Happening::Arrives(from, parcel) => {
                if id == self.size - 1 && self.now >= self.setting.at {
                    self.count_entries(&parcel.frame);
                }
                if self.links.get_mut(&(id, from)).is_some_and(|back| back.admits(&parcel.frame, self.now)) {
                    self.step(id, Event::Frame(ReplicaId(from), parcel.frame.clone()));
                }
            }
            Happening::Synced(sealed) => {
                for sealed in sealed {
                    match sealed {
                        Sealed::Send(to, frame) => self.send(id, to, frame),
                        Sealed::Back(event) => self.step(id, event),
                    }
                }
            }
            Happening::Checked(event) => self.step(id, *event),
        }
    }

    fn step(&mut self, id: u16, event: Event) {
        let (now, sync) = (self.now, self.about(self.setting.sync));
        let Some(node) = self.nodes.get_mut(&id) else { return };
        let is_submission = matches!(event, Event::Submitted(_));
        node.core.step(Now { elapsed: now, wall: BatchTime(EPOCH + now) }, event);
        node.deadline = node.core.next_deadline();
        let effects = node.core.take_effects();
        assert_eq!(effects.halt, None, "member {id} halts");

        let mut schedule =
            |at: u64, happening| self.agenda.entry(at.max(now + 1)).or_default().push((id, happening));
        if !effects.records.is_empty() && node.syncs[0] < now {
            let begins = node.syncs[1].max(now);
            node.syncs = [begins, begins + sync];
        }
        if !effects.sealed.is_empty() {
            schedule(node.syncs[1], Happening::Synced(effects.sealed));
        }
        for (from, entries) in effects.check {
            node.checked_at =
                node.checked_at.max(now * 1_000) + entries.len() as u64 * 1_000_000 / self.setting.checks;
            let event = Event::Checked { from, entries: self.stock.check(&entries), refused: 0 };
            schedule(node.checked_at / 1_000, Happening::Checked(event.into()));
        }

        for (leaves, size) in effects.executed {
            node.executed.extend(leaves.iter().filter_map(|leaf| Some((size, node.entered.remove(leaf)?))));
        }
        let certified = node.executed.partition_point(|(size, _)| Some(*size) <= effects.certified);
        for (_, request) in node.executed.drain(..certified).collect::<Vec<_>>() {
            self.answer(id, request);
        }
        for (to, frame) in effects.frames {
            let is_new = is_submission && matches!(frame, Frame::Entries(_));
            self.queue(id, to, &Parcel::new(to, frame, is_new));
        }
    }
}
