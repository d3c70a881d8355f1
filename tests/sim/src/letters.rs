//! Letters between members in weeks of virtual time.
//!
//! Only the shipped `BulletinExchange` runs, on disks that lose unstored data; consensus would take minutes for
//! each day. Members are down for hours and days, and their clocks are an hour off. One member may withhold the
//! letters that it keeps for others, reorder them, or claim that they were delivered.

mod node;
mod rules;

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash as _, Hasher as _},
};

use jurat_bulletin::{Rules, UnixSeconds};
use jurat_codec::{self as codec, EntryBytes};
use jurat_crypto::{Digest, NetworkId, SigningKey, VerifyingKey};
use jurat_mail::{BulletinMessage, Outgoing};
use jurat_pbft::ReplicaId;

use self::{
    node::Node,
    rules::{Letters, content_of},
};
use super::{
    Outcome, Violation,
    dice::Dice,
    plan::{Crash, DAY, HOUR, Plan, Treason, Trouble},
    process::EPOCH,
    seen::Seen,
    trace::Trace,
};

/// Interval at which an idle node is woken, in milliseconds.
const IDLE: u64 = 30 * 60_000;
/// A node is woken on time for work that is due within this many milliseconds.
const SOON: u64 = 100;
/// Time from the end of all faults until everything is settled.
const REST: u64 = 8 * DAY;
/// Delay of letters at a relay that reorders them.
const MIXED_UP: u64 = 2 * HOUR;

enum What {
    Trouble(usize),
    Over(usize),
    Write(usize),
    Start(usize),
    /// Two members connect. The event applies only to the given lives of their nodes.
    Connect([(usize, u32); 2]),
    Arrive {
        from: (usize, u32),
        to: (usize, u32),
        message: BulletinMessage,
        bytes: usize,
    },
    Wake(usize, u32),
    /// A reader looks at its inbox.
    Look(usize),
    Calm,
}

struct World {
    plan: Plan,
    now: u64,
    queue: BTreeMap<(u64, u64), What>,
    scheduled: u64,
    nodes: Vec<Node>,
    letters: Letters,
    dice: Dice,
    trace: Trace,
    arrivals: DefaultHasher,
    steps: u64,
    settled_at: u64,
}

/// Plays a plan to its end.
pub(super) fn play(plan: Plan, trace: bool) -> Outcome {
    let mut world = World::new(plan, trace);
    let ended = world.run();
    let mut seen = Seen::default();
    if let Ok(expired) = &ended {
        seen.note_many("letters read", world.letters.read());
        seen.note_many("letters that expired", *expired);
    }
    let violation = ended.err();
    world.trace.note(world.now, || match &violation {
        Some(violation) => format!("VIOLATED {violation}"),
        None => format!("all is done: {} letters read", world.letters.read()),
    });
    Outcome {
        violation,
        trace: world.trace.into_lines(),
        history: world.arrivals.finish(),
        steps: world.steps,
        entries: 0,
        longest_wait: 0,
        took: world.now,
        settled_after: Some(world.settled_at.saturating_sub(world.plan.calm_from)),
        seen,
    }
}

fn rules() -> Rules {
    Rules::new(NetworkId(Digest::of(b"letters")))
}

impl World {
    fn new(plan: Plan, trace: bool) -> Self {
        let node = |member: usize| {
            let seed = Digest::of(format!("member {member}").as_bytes());
            let plant = plan.plant.filter(|plant| plant.is_in(id(member)));
            Node::new(id(member), SigningKey::from_seed(seed.as_bytes()), plan.skews[member], plant)
        };
        let mut world = Self {
            now: 0,
            queue: BTreeMap::new(),
            scheduled: 0,
            nodes: (0..plan.members).map(node).collect(),
            letters: Letters::new(&plan),
            dice: Dice::new(plan.seed, "letters", 0),
            trace: Trace::new(trace),
            arrivals: DefaultHasher::new(),
            steps: 0,
            settled_at: 0,
            plan,
        };
        for i in 0..world.plan.troubles.len() {
            world.at(world.plan.troubles[i].at, What::Trouble(i));
        }
        for i in 0..world.plan.letters.len() {
            world.at(world.plan.letters[i].at, What::Write(i));
        }
        for member in 0..world.nodes.len() {
            world.at(0, What::Start(member));
            world.at(HOUR, What::Look(member));
        }
        world.at(world.plan.calm_from, What::Calm);
        world
    }

    fn run(&mut self) -> Result<usize, Violation> {
        let end = self.plan.calm_from + REST;
        while let Some(((at, _), what)) = self.queue.pop_first() {
            if at > end {
                break;
            }
            self.now = at;
            self.steps += 1;
            self.happen(what)?;
        }
        (0..self.nodes.len()).try_for_each(|member| self.look(member))?;
        let (nodes, now) = (&self.nodes, self.now);
        self.letters.ended(self.plan.calm_from, |member| {
            let node = &nodes[member];
            let second = u32::try_from(node.clock(now).wall.0 / 1_000).expect("before 2106");
            node.exchange().map_or_default(|exchange| exchange.mail().sent(UnixSeconds(second)))
        })
    }

    fn at(&mut self, at: u64, what: What) {
        self.scheduled += 1;
        self.queue.insert((at.max(self.now), self.scheduled), what);
    }

    fn happen(&mut self, what: What) -> Result<(), Violation> {
        match what {
            What::Trouble(i) => self.begin_trouble(i),
            What::Over(i) => self.end_trouble(i),
            What::Write(i) => self.write(i),
            What::Start(member) => self.start(member),
            What::Connect(ends) => self.connect(ends),
            What::Arrive { from, to, message, bytes } => self.arrive(from, to, message, bytes),
            What::Wake(member, life) => {
                let node = &self.nodes[member];
                if node.life == life && node.wake_at <= self.now {
                    self.step(member, |_, _| ());
                }
            }
            What::Look(member) => {
                let again = self.now + self.dice.within(&(HOUR..=12 * HOUR));
                self.at(again, What::Look(member));
                return self.look(member);
            }
            What::Calm => {
                for member in 0..self.nodes.len() {
                    self.nodes[member].clock_offset = 0;
                    self.nodes[member].writes_left = None;
                    self.start(member);
                }
            }
        }
        Ok(())
    }

    fn begin_trouble(&mut self, i: usize) {
        match self.plan.troubles[i].trouble {
            Trouble::Crash { member, crash: Crash::PowerCutAfter(writes, _), .. } => {
                self.nodes[member].writes_left = Some(writes);
            }
            Trouble::Crash { member, down_for, .. } => {
                self.end(member);
                self.at(self.now + down_for, What::Start(member));
            }
            Trouble::Clock { member, by, lasts } => {
                self.trace.note(self.now, || format!("the clock of member {member} is {by} ms off"));
                self.nodes[member].clock_offset = by;
                self.at(self.now + lasts, What::Over(i));
            }
            _ => {}
        }
    }

    fn end_trouble(&mut self, i: usize) {
        if let Trouble::Clock { member, .. } = self.plan.troubles[i].trouble {
            self.nodes[member].clock_offset =
                if self.now < self.plan.calm_from { self.plan.skews[member] } else { 0 };
        }
    }

    fn start(&mut self, member: usize) {
        if self.nodes[member].exchange().is_some() {
            return;
        }
        self.trace.note(self.now, || format!("member {member} starts"));
        let others: BTreeMap<ReplicaId, VerifyingKey> =
            self.nodes.iter().map(|node| (node.id, node.key.verifying_key())).collect();
        let others = others.into_iter().filter(|(other, _)| *other != id(member)).collect();
        self.nodes[member].start(self.now, rules(), &others, &mut self.dice);
        self.step(member, |_, _| ());
        for other in 0..self.nodes.len() {
            if other != member && self.nodes[other].exchange().is_some() {
                let at = self.now + self.dice.within(&(1..=2_000));
                self.at(at, What::Connect([member, other].map(|end| (end, self.nodes[end].life))));
            }
        }
    }

    fn end(&mut self, member: usize) {
        if self.nodes[member].exchange().is_some() {
            self.nodes[member].end();
            self.has_ended(member);
        }
    }

    /// The others notice.
    fn has_ended(&mut self, member: usize) {
        self.trace.note(self.now, || format!("member {member} ends"));
        for other in (0..self.nodes.len()).filter(|other| *other != member) {
            self.step(other, |exchange, now| exchange.down(id(member), now));
        }
    }

    fn connect(&mut self, ends: [(usize, u32); 2]) {
        if ends.iter().all(|(end, life)| self.nodes[*end].life == *life) {
            let [(a, _), (b, _)] = ends;
            for (end, other) in [(a, b), (b, a)] {
                self.step(end, |exchange, now| exchange.up(id(other), now));
            }
        }
    }

    /// Passes an input to a node, sends the resulting messages, and schedules its next wake-up.
    fn step<T>(
        &mut self,
        member: usize,
        act: impl FnOnce(&mut jurat_mail::BulletinExchange, jurat_pbft::Now) -> T,
    ) -> Option<T> {
        let life = self.nodes[member].life;
        let was_up = self.nodes[member].exchange().is_some();
        let (done, messages) = self.nodes[member].step(self.now, &mut self.dice, act);
        for (to, message) in messages {
            self.send((member, life), usize::from(to.0), &message);
        }
        let node = &mut self.nodes[member];
        if let Some(exchange) = node.exchange() {
            let clock = node.clock(self.now);
            let due = exchange.next_wake(clock).saturating_sub(clock.elapsed);
            let idle = if self.now > self.plan.calm_from + DAY { 4 * IDLE } else { IDLE };
            let due = self.now + if due <= SOON { due.max(1) } else { idle };
            if due < node.wake_at || node.wake_at <= self.now {
                node.wake_at = due;
                self.at(due, What::Wake(member, life));
            }
        } else if was_up {
            self.has_ended(member);
            let down_for = self.dice.pick(&[1_000, HOUR, DAY]);
            self.at(self.now + down_for, What::Start(member));
        }
        done
    }

    /// Sends a message in the way that suits its sender's character.
    fn send(&mut self, from: (usize, u32), to: usize, message: &BulletinMessage) {
        // Bulletins and gates have their own traffic, which carries no content here.
        if !matches!(
            message,
            BulletinMessage::Mail(_) | BulletinMessage::Filed(_) | BulletinMessage::Prekeys(_)
        ) {
            return;
        }
        let treason = self.plan.traitors.get(&from.0).copied();
        let is_letter = matches!(message, BulletinMessage::Mail(_));
        let mut late = 0;
        match treason {
            Some(Treason::Withholding | Treason::FalseFiling) if is_letter => return,
            Some(Treason::Reordering) if is_letter => late = self.dice.within(&(0..=MIXED_UP)),
            _ => {}
        }
        if self.dice.happens(self.plan.loss) {
            return;
        }
        let bytes = codec::encode(message).len();
        let life = self.nodes[to].life;
        for _ in 0..=u8::from(self.dice.happens(self.plan.duplication)) {
            let at = self.now + late + self.dice.within(&self.plan.latency.clone());
            self.at(at, What::Arrive { from, to: (to, life), message: message.clone(), bytes });
        }
    }

    fn arrive(&mut self, from: (usize, u32), to: (usize, u32), message: BulletinMessage, bytes: usize) {
        // Messages that a node sent before it ended still arrive.
        if self.nodes[to.0].life != to.1 {
            return;
        }
        (self.now, to, bytes).hash(&mut self.arrivals);
        if let (Some(Treason::FalseFiling), BulletinMessage::Mail(EntryBytes(letter))) =
            (self.plan.traitors.get(&to.0), &message)
        {
            let filed = BulletinMessage::Filed(Digest::of(letter));
            (0..self.nodes.len())
                .filter(|other| *other != to.0)
                .for_each(|other| self.send(to, other, &filed));
        }
        self.step(to.0, |exchange, now| exchange.receive(id(from.0), message, bytes, now));
    }

    fn write(&mut self, i: usize) {
        let letter = self.plan.letters[i];
        let to = self.nodes[letter.to].key.verifying_key();
        let content = content_of(&letter);
        let message = Outgoing { content: &content, ..Outgoing::default() };
        let Some(sent) = self.step(letter.from, |exchange, now| exchange.send_message(&to, &message, now))
        else {
            return;
        };
        self.trace.note(self.now, || {
            let said =
                sent.as_ref().map_or_else(ToString::to_string, |sent| format!("until {}", sent.until.0));
            format!("member {} writes letter {} to {}: {said}", letter.from, letter.number, letter.to)
        });
        if let Ok(sent) = sent {
            let until = u64::from(sent.until.0) * 1_000;
            let until =
                until.saturating_add_signed(-self.nodes[letter.from].clock_offset).saturating_sub(EPOCH);
            self.letters.wrote(letter, sent.id, until);
        }
    }

    /// Reads a member's new letters, one after the other.
    fn look(&mut self, reader: usize) -> Result<(), Violation> {
        let Some(exchange) = self.nodes[reader].exchange() else { return Ok(()) };
        let mut unread = exchange.mail().letters(|_| Ok::<_, ()>(None)).expect("nothing is ordered");
        unread.retain(|letter| letter.read.is_none());
        let member = |key: &VerifyingKey| self.nodes.iter().position(|node| node.key.verifying_key() == *key);
        let shown = unread.iter().map(|letter| {
            let content = exchange.mail().content(&letter.id).map(|content| content.to_vec());
            (member(&letter.from).expect("a member"), content.unwrap_or_default())
        });
        let shown: Vec<(usize, Vec<u8>)> = shown.collect();
        self.letters.looked(reader, &shown)?;
        for (letter, (from, content)) in unread.iter().zip(&shown) {
            self.trace.note(self.now, || {
                format!("member {reader} reads a letter of {from}, {} bytes", content.len())
            });
            // If the power fails before the letter is marked, it is shown again.
            if self.step(reader, |exchange, now| exchange.has_read_letter(&letter.id, now)) != Some(true) {
                return Ok(());
            }
            self.letters.has_read(reader, *from, content);
            self.settled_at = self.now;
        }
        Ok(())
    }
}

fn id(member: usize) -> ReplicaId {
    ReplicaId(u16::try_from(member).expect("few members"))
}
