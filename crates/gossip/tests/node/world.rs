//! Nodes, their disks and the network between them, in virtual time. One seed is one history.

use std::collections::{BTreeMap, BTreeSet};

use jurat_bulletin::{Bulletin, Effort, Rules, Topic, UnixSeconds, WorkRules};
use jurat_crypto::{Digest, LetterId, NetworkId, SigningKey, VerifyingKey};
use jurat_gossip::{
    Action, Address, Application, Moment, Node, NodeMessage, NodeSettings, RecordName, SealedText,
    SpreadMessage,
};
use rand::{RngExt as _, SeedableRng, rngs::StdRng};

const START: u32 = 1_700_000_000;

/// Everything that an application was told.
#[derive(Default, Debug, Clone)]
pub(crate) struct Told {
    /// The posts of others; those of this node are in `own`.
    pub(crate) posts: Vec<String>,
    pub(crate) own: Vec<String>,
    pub(crate) messages: Vec<String>,
    pub(crate) arrived: Vec<LetterId>,
    pub(crate) actions: Vec<Vec<u8>>,
    /// The neighbours that bring messages closer to others.
    pub(crate) hops: BTreeMap<VerifyingKey, VerifyingKey>,
}

impl Application for Told {
    fn bulletin(&mut self, node: &mut Node, bulletin: &Bulletin) {
        let post = node.read(bulletin).unwrap();
        let told = if post.author == node.id() { &mut self.own } else { &mut self.posts };
        told.push(String::from_utf8(post.text).unwrap());
    }

    fn message(&mut self, _: &mut Node, message: &SealedText) {
        self.messages.push(String::from_utf8(message.text.to_vec()).unwrap());
    }

    fn arrived(&mut self, _: &mut Node, _: &VerifyingKey, message: LetterId) {
        self.arrived.push(message);
    }

    fn action(&mut self, _: &mut Node, action: &Action) {
        self.actions.push(action.body.clone());
    }

    fn next_hop(&mut self, _: &Node, recipient: &VerifyingKey) -> Option<VerifyingKey> {
        self.hops.get(recipient).copied()
    }
}

struct Machine {
    running: Option<Node>,
    told: Told,
    disk: BTreeMap<RecordName, Vec<u8>>,
    /// True if the node says nothing of the posts of others.
    withholds: bool,
}

enum Event {
    Message { from: usize, to: usize, link: u64, message: Box<NodeMessage> },
    Dialled { from: usize, to: usize },
}

pub(crate) struct World {
    machines: Vec<Machine>,
    events: BTreeMap<(u64, u64), Event>,
    /// Links by their ends, the lower first; each has a number, so that nothing crosses one that is gone.
    links: BTreeMap<(usize, usize), u64>,
    number: u64,
    pub(crate) now: u64,
    pub(crate) loss: u32,
    pub(crate) change: fn(usize, &mut NodeSettings),
    random: StdRng,
    /// Everything that was sent, for comparing histories.
    pub(crate) trace: Digest,
    pub(crate) bodies: BTreeMap<usize, u64>,
}

pub(crate) fn lobby() -> Topic {
    Topic::new(b"lobby".to_vec())
}

fn key(machine: usize) -> SigningKey {
    SigningKey::from_seed(&[u8::try_from(machine + 1).unwrap(); 32])
}

pub(crate) fn id(machine: usize) -> VerifyingKey {
    key(machine).verifying_key()
}

pub(crate) fn address(machine: usize) -> Address {
    format!("tcp://127.0.0.1:{}", 4000 + machine).parse().unwrap()
}

impl World {
    /// Creates nodes that know the address of the first. `change` adjusts the settings of each.
    pub(crate) fn new(seed: u64, machines: usize, change: fn(usize, &mut NodeSettings)) -> Self {
        let mut world = Self {
            machines: Vec::new(),
            events: BTreeMap::new(),
            links: BTreeMap::new(),
            number: 0,
            now: 0,
            loss: 0,
            change,
            random: StdRng::seed_from_u64(seed),
            trace: Digest::of(b""),
            bodies: BTreeMap::new(),
        };
        for machine in 0..machines {
            let (told, disk) = (Told::default(), BTreeMap::new());
            world.machines.push(Machine { running: None, told, disk, withholds: false });
            world.start(machine);
        }
        world
    }

    pub(crate) fn moment(&self) -> Moment {
        Moment { unix: UnixSeconds(START + u32::try_from(self.now / 1_000).unwrap()), elapsed: self.now }
    }

    /// Starts a node with the records on its disk.
    pub(crate) fn start(&mut self, machine: usize) {
        let work = WorkRules { bulletins: Effort::new(4), ..WorkRules::default() };
        let rules = Rules { work, ..Rules::new(NetworkId(Digest::of(b"a simulated network"))) };
        let mut settings = NodeSettings::new(key(machine), rules);
        settings.address = Some(address(machine));
        settings.seeds = vec![address(0)];
        settings.subscriptions = vec![lobby().id()];
        (self.change)(machine, &mut settings);
        let entropy = Box::new(StdRng::seed_from_u64(self.random.random()));
        let now = self.moment();
        let machine = &mut self.machines[machine];
        machine.running = Some(Node::new(settings, machine.disk.clone(), entropy, now));
    }

    /// Kills a node. Anything that it had not stored is gone.
    pub(crate) fn kill(&mut self, machine: usize) {
        self.machines[machine].running = None;
        for other in 0..self.machines.len() {
            self.cut(machine, other);
        }
    }

    /// Number of records on a node's disk.
    pub(crate) fn records(&self, machine: usize) -> usize {
        self.machines[machine].disk.len()
    }

    pub(crate) fn withhold(&mut self, machine: usize) {
        self.machines[machine].withholds = true;
    }

    /// Calls a function with a running node.
    pub(crate) fn with<T>(&mut self, machine: usize, act: impl FnOnce(&mut Node) -> T) -> T {
        act(self.machines[machine].running.as_mut().unwrap())
    }

    pub(crate) fn told(&mut self, machine: usize) -> &mut Told {
        &mut self.machines[machine].told
    }

    pub(crate) fn say(&mut self, machine: usize, text: &str) {
        self.with(machine, |node| node.publish(&lobby(), text.as_bytes())).unwrap();
    }

    /// Lets time pass, in milliseconds.
    pub(crate) fn run(&mut self, millis: u64) {
        let end = self.now + millis;
        while self.now < end {
            self.step(end);
        }
    }

    /// Lets time pass until a condition holds, at most `seconds`.
    #[track_caller]
    pub(crate) fn until(&mut self, seconds: u64, what: &str, mut holds: impl FnMut(&mut Self) -> bool) {
        let end = self.now + seconds * 1_000;
        while !holds(self) {
            assert!(self.now < end, "not within {seconds} s: {what}");
            self.step(end);
        }
    }

    fn step(&mut self, end: u64) {
        let wakes = self.machines.iter().filter_map(|machine| machine.running.as_ref()).map(Node::next_wake);
        let event = self.events.keys().next().map(|(at, _)| *at);
        self.now = wakes.chain(event).chain([end]).min().unwrap_or(end).max(self.now);
        while let Some(entry) = self.events.first_entry()
            && entry.key().0 <= self.now
        {
            let event = entry.remove();
            self.happen(event);
        }
        for machine in 0..self.machines.len() {
            let due =
                self.machines[machine].running.as_ref().is_some_and(|node| node.next_wake() <= self.now);
            if due {
                self.process(machine);
            }
        }
        // No two events happen within one millisecond.
        self.now += 1;
    }

    fn happen(&mut self, event: Event) {
        let now = self.moment();
        match event {
            Event::Message { from, to, link, message } => {
                if self.links.get(&ends(from, to)) == Some(&link)
                    && let Some(node) = &mut self.machines[to].running
                {
                    node.receive(id(from), *message, 100, now);
                    self.process(to);
                }
            }
            Event::Dialled { from, to } => self.connect(from, to),
        }
    }

    /// Opens a link, unless there is one or an end is off.
    fn connect(&mut self, from: usize, to: usize) {
        let now = self.moment();
        if self.machines[from].running.is_none() || self.machines[to].running.is_none() {
            return;
        }
        if from == to {
            assert!(!self.with(from, |node| node.up(id(from), Some(&address(from)), now)));
        } else if !self.links.contains_key(&ends(from, to)) {
            self.number += 1;
            self.links.insert(ends(from, to), self.number);
            assert!(self.with(from, |node| node.up(id(to), Some(&address(to)), now)));
            assert!(self.with(to, |node| node.up(id(from), None, now)));
        }
    }

    /// Ends a link.
    pub(crate) fn cut(&mut self, one: usize, other: usize) {
        if self.links.remove(&ends(one, other)).is_some() {
            let now = self.moment();
            for (here, there) in [(one, other), (other, one)] {
                if let Some(node) = &mut self.machines[here].running {
                    node.down(id(there), now);
                }
            }
        }
    }

    fn process(&mut self, machine: usize) {
        let now = self.moment();
        let Machine { running: Some(node), told, disk, withholds } = &mut self.machines[machine] else {
            return;
        };
        let withholds = *withholds;
        let seen = (told.posts.len(), told.own.len());
        let effects = node.process(told, now);
        for text in told.posts[seen.0..].iter().chain(&told.own[seen.1..]) {
            let is_stored = disk.values().any(|record| record.ends_with(text.as_bytes()));
            assert!(is_stored, "{text:?} is shown before it is on disk");
        }
        for (name, record) in effects.store {
            match record {
                Some(record) => disk.insert(name, record),
                None => disk.remove(&name),
            };
        }
        for (to, message) in effects.send {
            let to = (0..self.machines.len()).find(|other| id(*other) == to).unwrap();
            let step = format!("{now:?} {machine} {to} {:?}", std::mem::discriminant(&message));
            self.trace = Digest::of_parts(&[self.trace.as_bytes(), step.as_bytes()]);
            if matches!(message, NodeMessage::Spread(SpreadMessage::Body { .. })) {
                *self.bodies.entry(to).or_default() += 1;
            }
            let is_withheld = withholds
                && matches!(
                    message,
                    NodeMessage::Bulletins { .. }
                        | NodeMessage::Sealed { .. }
                        | NodeMessage::Spread(SpreadMessage::Body { .. } | SpreadMessage::Announce(_))
                );
            let is_lost = self.random.random_range(0..100) < self.loss;
            if let Some(link) = self.links.get(&ends(machine, to)).copied()
                && !is_withheld
                && !is_lost
            {
                // Evenly from 5 to 60 ms, so that messages overtake each other.
                let at = self.now + self.random.random_range(5..60);
                self.event(at, Event::Message { from: machine, to, link, message: Box::new(message) });
            }
        }
        for dial in effects.dial {
            if let Some(to) = (0..self.machines.len()).find(|other| address(*other) == dial.address) {
                let at = self.now + self.random.random_range(10..100);
                self.event(at, Event::Dialled { from: machine, to });
            }
        }
        for node in effects.close {
            let other = (0..self.machines.len()).find(|other| id(*other) == node).unwrap();
            self.cut(machine, other);
        }
    }

    fn event(&mut self, at: u64, event: Event) {
        self.number += 1;
        self.events.insert((at, self.number), event);
    }

    /// The machines that a node has links to.
    pub(crate) fn neighbours(&self, machine: usize) -> BTreeSet<usize> {
        let theirs = self.links.keys().filter(|(one, other)| *one == machine || *other == machine);
        theirs.map(|(one, other)| if *one == machine { *other } else { *one }).collect()
    }
}

fn ends(one: usize, other: usize) -> (usize, usize) {
    (one.min(other), one.max(other))
}
