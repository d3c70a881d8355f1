//! A council in virtual time: the queue of events and their effects.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, BinaryHeap},
    hash::{DefaultHasher, Hasher as _},
    sync::Arc,
};

use jurat_council::{CouncilHistory, Genesis, Member, MemberName};
use jurat_crypto::Seed;
use jurat_log::{LeafIndex, Origin};
use jurat_member::{Effects, Event, MembershipState};
use jurat_pbft::ReplicaId;

use super::{
    Scenario,
    clients::Clients,
    conspiracy::Conspiracy,
    dice::Dice,
    invariants::{
        AgreedLog, Facts, Invariants, Liveness, Revival, Violation, Waiting, Worked, refused_to_start, shown,
    },
    links::{LinkId, Links},
    plan::{Crash, Plan, Treason},
    plant::Plant,
    process::{Ack, NotStarted, Process, Setting},
    schedule::{Happening, Inner, Scheduled},
    seen::Seen,
    trace::Trace,
    treason::Traitor,
    verified::Verified,
};

/// Time between two actions that a traitor takes on its own initiative, in milliseconds.
pub(super) const TREASON_INTERVAL: u64 = 37;
/// Time between two checks for waiting requests and, once trouble is over, for unfinished work, in
/// milliseconds.
const LOOK_INTERVAL: u64 = 100;

/// A history in progress.
pub(super) struct World {
    pub(super) setting: Setting,
    pub(super) now: u64,
    queue: BinaryHeap<Reverse<Scheduled>>,
    scheduled: u64,
    pub(super) processes: Vec<Process>,
    pub(super) links: Links,
    /// Processes that communicate with the second process of a twin, each with the twin's id.
    pub(super) turned: BTreeSet<(usize, ReplicaId)>,
    pub(super) traitors: Vec<Option<Traitor>>,
    pub(super) conspiracy: Option<Conspiracy>,
    pub(super) clients: Clients,
    pub(super) log: AgreedLog,
    /// The history of the council, up to the last epoch that an honest member knows.
    pub(super) history: Arc<CouncilHistory>,
    pub(super) invariants: Invariants,
    pub(super) verified: Verified,
    waiting: Waiting,
    pub(super) revival: Revival,
    pub(super) trace: Trace,
    pub(super) violation: Option<Violation>,
    pub(super) dice: Dice,
    pub(super) active: BTreeSet<usize>,
    /// The flapping faults whose links are down now.
    pub(super) flapped: BTreeSet<usize>,
    pub(super) seen: Seen,
    /// A digest of everything that arrived, with times and places.
    pub(super) arrivals: DefaultHasher,
    steps: u64,
    longest_wait: u64,
}

/// The outcome of a history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The first broken rule, if there is one.
    pub violation: Option<Violation>,
    /// A readable account, if it was requested.
    pub trace: Vec<String>,
    /// A digest of everything that happened: equal histories have equal numbers.
    pub history: u64,
    /// Number of events.
    pub steps: u64,
    /// Number of entries in the log at the end.
    pub entries: u64,
    /// Duration in virtual time, in milliseconds.
    pub took: u64,
    /// Longest time from an honest member's acceptance of an entry to its first execution, in milliseconds.
    pub longest_wait: u64,
    /// Time from the end of trouble until everything was done, in milliseconds.
    pub settled_after: Option<u64>,
    /// The ingredients that occurred, with their numbers.
    pub seen: Seen,
}

pub(super) fn setting(plan: Plan) -> Setting {
    let origin = Origin::new("council.example/log").expect("an origin");
    let seed = |i: usize| {
        let digest = jurat_crypto::Digest::of(format!("member {i}").as_bytes());
        Seed::from_bytes(*digest.as_bytes())
    };
    let seeds: Vec<Seed> = (0..plan.all_members()).map(seed).collect();
    let member = |(i, seed): (usize, &Seed)| {
        let name = MemberName::new(format!("m{i}")).expect("a name");
        Member::of_seed(name, &origin, seed).expect("a member")
    };
    let members = seeds.iter().take(plan.members).enumerate().map(member).collect();
    let mut genesis = plan.with_rules(
        Genesis::founded_with(jurat_trust::RulesVersion::FIRST, origin.clone(), members).expect("a genesis"),
    );
    if matches!(plan.scenario, Scenario::Rejoins | Scenario::Erasures | Scenario::Growth | Scenario::OldKeys)
    {
        genesis = genesis.with_rules_version(jurat_trust::RulesVersion::LATEST);
    }
    let council = genesis.council().expect("a council");
    Setting { plan, genesis, council, seeds }
}

/// Returns the genesis of a network that has the same members in another order.
fn other_genesis(setting: &Setting) -> Genesis {
    let members = setting.genesis.members().iter().rev().cloned().collect();
    Genesis::founded_with(jurat_trust::RulesVersion::FIRST, setting.genesis.origin().clone(), members)
        .expect("a genesis")
}

impl World {
    /// Plays a plan to its end.
    pub(super) fn play(plan: Plan, trace: bool) -> Outcome {
        let mut world = Self::new(plan, trace);
        let settled_after = world.run();
        let entries = world.log.tree.size().value();
        world.trace.note(world.now, || match &world.violation {
            Some(violation) => format!("VIOLATED {violation}"),
            None => format!("all is done: {entries} entries"),
        });
        Outcome {
            violation: world.violation,
            trace: world.trace.into_lines(),
            history: world.arrivals.finish(),
            steps: world.steps,
            longest_wait: world.longest_wait,
            entries,
            took: world.now,
            settled_after,
            seen: world.seen,
        }
    }

    fn new(plan: Plan, trace: bool) -> Self {
        let mut members: Vec<usize> = (0..plan.all_members()).collect();
        members
            .extend(plan.traitors.iter().filter(|(_, t)| **t == Treason::Twins).map(|(member, _)| *member));
        let id = |member: usize| ReplicaId(u16::try_from(member).expect("few members"));
        let processes = members.iter().map(|member| Process::new(id(*member), plan.skews[*member])).collect();
        let pairs: Vec<LinkId> = (0..members.len())
            .flat_map(|a| (a + 1..members.len()).map(move |b| LinkId(a, b)))
            .filter(|link| members[link.0] != members[link.1])
            .collect();
        let links = Links::new(plan.seed, pairs.into_iter());
        let setting = setting(plan);
        let traitors = members.iter().enumerate().map(|(process, member)| {
            let treason = setting.plan.traitors.get(member)?;
            Some(Traitor::new(&setting, process, id(*member), *treason))
        });
        let history = CouncilHistory::new(setting.genesis.clone()).expect("a council");
        let founders = setting.plan.members;
        let mut world = Self {
            now: 0,
            queue: BinaryHeap::new(),
            scheduled: 0,
            processes,
            links,
            turned: BTreeSet::new(),
            traitors: traitors.collect(),
            conspiracy: Conspiracy::new(setting.plan.seed, &setting.plan.plots),
            clients: Clients::new(&setting),
            log: AgreedLog::default(),
            history: Arc::new(history),
            invariants: Invariants::new(),
            verified: Verified::default(),
            waiting: Waiting::default(),
            revival: Revival::default(),
            trace: Trace::new(trace),
            violation: None,
            dice: Dice::new(setting.plan.seed, "world", 0),
            active: BTreeSet::new(),
            flapped: BTreeSet::new(),
            seen: Seen::default(),
            arrivals: DefaultHasher::new(),
            steps: 0,
            longest_wait: 0,
            setting,
        };
        for i in 0..world.setting.plan.troubles.len() {
            world.at(world.setting.plan.troubles[i].at, Happening::Trouble(i));
        }
        for i in 0..world.setting.plan.submissions.len() {
            world.at(world.setting.plan.submissions[i].at, Happening::Submit(i));
        }
        world.at(world.setting.plan.changes.first().map_or(0, |change| change.at), Happening::Change);
        for process in 0..world.processes.len() {
            if (0..founders).contains(&usize::from(world.processes[process].member.0)) {
                world.at(0, Happening::Start(process));
            }
            if world.traitors[process].is_some() {
                world.at(TREASON_INTERVAL, Happening::Treason(process));
            }
        }
        if world.conspiracy.is_some() {
            world.at(0, Happening::Conspire);
        }
        world.at(world.setting.plan.calm_from, Happening::Calm);
        world
    }

    /// Runs until everything is done after the end of trouble, or until a rule is broken. Returns the time that
    /// this took.
    fn run(&mut self) -> Option<u64> {
        let (calm_from, patience) = (self.setting.plan.calm_from, self.setting.plan.patience());
        let mut look = calm_from % LOOK_INTERVAL + LOOK_INTERVAL;
        while self.violation.is_none() {
            let Some(Reverse(next)) = self.queue.pop() else { break };
            if next.at >= look {
                self.now = look;
                self.watch_waiting();
                let lack = if look > calm_from { self.lacks() } else { Some(String::new()) };
                match lack {
                    None => {
                        self.check_end();
                        return Some(look - calm_from);
                    }
                    Some(lack) if look > calm_from + patience => {
                        let what = format!("{lack}, {patience} ms after all trouble ended");
                        let violation = Liveness::violated(&what, &self.honest_cores());
                        self.violation = Some(violation);
                        return None;
                    }
                    Some(_) => look += LOOK_INTERVAL,
                }
                self.queue.push(Reverse(next));
                continue;
            }
            self.now = next.at;
            self.steps += 1;
            self.happen(*next.what);
        }
        None
    }

    pub(super) fn at(&mut self, at: u64, what: Happening) {
        self.scheduled += 1;
        self.queue.push(Reverse(Scheduled {
            at: at.max(self.now),
            number: self.scheduled,
            what: Box::new(what),
        }));
    }

    pub(super) fn after(&mut self, delay: u64, what: Happening) {
        self.at(self.now + delay, what);
    }

    /// Draws a time from this range after now.
    pub(super) fn soon(&mut self, range: std::ops::RangeInclusive<u64>) -> u64 {
        self.now + self.dice.within(&range)
    }

    /// Draws a number below another.
    pub(super) fn below(&mut self, bound: usize) -> usize {
        self.dice.below(bound)
    }

    /// Returns the running honest members of the last council.
    fn honest_cores(&self) -> Vec<&jurat_member::Core<super::plant::Tampered>> {
        let is_member = |id| self.history.council().contains(id) && self.setting.is_honest(id);
        let honest = self.processes.iter().filter(|process| is_member(process.member));
        honest.filter_map(Process::core).collect()
    }

    pub(super) fn facts(&self) -> Facts<'_> {
        Facts {
            setting: &self.setting,
            log: &self.log,
            history: &self.history,
            verified: &self.verified,
            now: self.now,
        }
    }

    fn lacks(&self) -> Option<String> {
        let promised = self.clients.promised();
        let members = self.history.council().members();
        let honest = members.filter(|id| self.setting.is_honest(*id)).count();
        let left = self.processes.iter().filter(|process| {
            let seat = self.history.seat(process.member);
            seat.is_some_and(|seat| seat.left.is_some()) && self.setting.is_honest(process.member)
        });
        if let Some(unaware) =
            left.filter_map(Process::core).find(|core| core.membership() != MembershipState::Former)
        {
            return Some(format!("member {} does not know that it was removed", unaware.replica().id()));
        }
        let liveness = Liveness { promised: &promised, waiting: self.clients.waiting(), honest };
        liveness.lacks(&self.facts(), &self.honest_cores()).or_else(|| self.lacks_dates())
    }

    fn check_end(&mut self) {
        self.check_rejoins();
        self.judge(self.check_erasures());
        self.judge(self.revival.look(self.now, true));
        if self.setting.plan.plant == Some(Plant::OtherHistory) {
            let other = CouncilHistory::new(other_genesis(&self.setting)).expect("a council");
            self.judge(shown(&self.facts(), &other));
        }
        self.ask(|invariants, world| invariants.ended(&world.facts(), &world.honest_cores()));
    }

    /// Asks all invariants about an event.
    pub(super) fn ask(&mut self, about: impl FnOnce(&mut Invariants, &Self) -> Result<(), Violation>) {
        let mut invariants = std::mem::replace(&mut self.invariants, Invariants::none());
        let verdict = about(&mut invariants, self);
        self.invariants = invariants;
        self.judge(verdict);
    }

    /// Checks whether requests are waiting although a quorum is up.
    fn watch_waiting(&mut self) {
        let mut waiting = std::mem::take(&mut self.waiting);
        let promised = self.clients.promised_since();
        let calm = self.active.is_empty();
        let up: Vec<_> =
            self.honest_cores().iter().map(|core| (core.replica().id(), core.membership())).collect();
        let verdict = waiting.look(&self.facts(), promised, &up, calm);
        self.waiting = waiting;
        self.judge(verdict);
        self.judge(self.revival.look(self.now, false));
    }

    pub(super) fn judge(&mut self, verdict: Result<(), Violation>) {
        if let Err(violation) = verdict {
            self.violation.get_or_insert(violation);
        }
    }

    fn happen(&mut self, what: Happening) {
        // Events in a paused process happen when it goes on.
        if let Some(until) = what.process().map(|process| self.processes[process].paused_until)
            && until > self.now
        {
            return self.at(until, what);
        }
        match what {
            Happening::Trouble(i) => self.begin_trouble(i),
            Happening::Over(i) => self.end_trouble(i),
            Happening::Flap(i) => self.flap(i),
            Happening::Calm => self.calm_down(),
            Happening::Submit(i) => self.submit(i),
            Happening::Change => self.change_council(),
            Happening::Start(process) => self.start(process),
            Happening::Node(process, life, inner) => self.on_inner(process, life, inner),
            Happening::Connect(link) => self.connect(link),
            Happening::Up(link, end, epoch) => self.on_up(link, end, epoch),
            Happening::Down(link, end, epoch) => self.on_down(link, end, epoch),
            Happening::Broken(link, epoch) => self.on_broken(link, epoch),
            Happening::Silence(link, epoch) => self.on_silence(link, epoch),
            Happening::Frame { link, epoch, to, bytes } => self.on_frame(link, epoch, to, &bytes),
            Happening::Treason(process) => self.act(process),
            Happening::Conspire => self.conspire(),
            Happening::Whisper(from, to, frame) => self.say(from, to, &frame),
        }
    }

    /// Returns true if a member has died for good.
    pub(super) fn is_gone(&self, p: usize) -> bool {
        let treason = self.setting.plan.traitors.get(&usize::from(self.processes[p].member.0));
        matches!(treason, Some(Treason::Death(at)) if *at <= self.now)
    }

    fn start(&mut self, p: usize) {
        if self.processes[p].running.is_some() || self.is_gone(p) {
            return;
        }
        match self.processes[p].start(self.now, &self.setting) {
            Ok(effects) => {
                let (member, life) = (self.processes[p].member, self.processes[p].life);
                self.processes[p].read_given_history();
                let size = self.processes[p].core().map_or(0, |core| core.view().head.0.value());
                self.trace.note(self.now, || format!("member {member} starts with {size} entries"));
                self.extend_log(p, &effects);
                self.learn_from(p, &effects);
                if self.setting.is_honest(member) {
                    self.ask(|invariants, world| {
                        let core = world.processes[p].core();
                        core.map_or(Ok(()), |core| invariants.started(&world.facts(), member, core))
                    });
                }
                self.carry_out(p, effects, Vec::new());
                let store = self.dice.within(&(1..=self.setting.plan.store_interval));
                self.after(store, Happening::Node(p, life, Inner::Store));
                for link in self.links.of(p) {
                    let at = self.soon(1..=30);
                    self.at(at, Happening::Connect(link));
                }
            }
            // Somebody turns the power on again.
            Err(NotStarted::Power) => self.after(100, Happening::Start(p)),
            Err(NotStarted::Refused(why)) => {
                let member = self.processes[p].member;
                if self.setting.is_honest(member) {
                    self.judge(Err(refused_to_start(member, &why)));
                }
            }
        }
    }

    /// Ends a process. Its neighbours learn of it a little later.
    pub(super) fn end(&mut self, p: usize, crash: Crash) {
        if self.processes[p].running.is_none() {
            return;
        }
        let member = self.processes[p].member;
        self.trace.note(self.now, || format!("member {member} ends: {crash:?}"));
        self.processes[p].end(crash);
        if self.setting.plan.traitors.get(&usize::from(member.0)) == Some(&Treason::Amnesia) {
            self.processes[p].disk = jurat_store::MemFs::new();
        }
        for id in self.links.of(p) {
            self.links.set_knows(id, p, false);
            // Earlier messages may still arrive.
            let broken = self.soon(0..=20);
            if let Some(link) = self.links.link(id) {
                let epoch = link.epoch;
                self.at(broken, Happening::Broken(id, epoch));
            }
        }
    }

    fn on_inner(&mut self, p: usize, life: u32, inner: Inner) {
        if self.processes[p].life != life || self.processes[p].running.is_none() {
            return;
        }
        match inner {
            Inner::Wake => {
                let due = |process: &Process| process.running.as_ref().and_then(|running| running.wake_at);
                if due(&self.processes[p]).is_some_and(|at| at <= self.now) {
                    if let Some(running) = &mut self.processes[p].running {
                        running.wake_at = None;
                    }
                    self.step(p, Event::Tick, Vec::new());
                }
            }
            Inner::Checked(count, event) => {
                if let Some(running) = &mut self.processes[p].running {
                    running.checker.batcher.finish(count);
                }
                self.step(p, event, Vec::new());
            }
            Inner::Store => {
                let planned = self.processes[p].running.as_mut().map(super::process::Running::plan_store);
                if matches!(planned, Some(Err(_))) {
                    return self.disk_failed(p);
                }
                self.shorten_journal(p);
                self.begin_writing(p);
                self.after(self.setting.plan.store_interval, Happening::Node(p, life, Inner::Store));
            }
            Inner::JournalDone => self.on_journal_done(p),
            Inner::FlushDone => self.on_flush_done(p),
        }
    }

    /// Passes an event to a node. The clients in `acks` wait for its records.
    pub(super) fn step(&mut self, p: usize, event: Event, acks: Vec<Ack>) {
        let member = self.processes[p].member;
        let asker = match &event {
            Event::Frame(from, _) if self.setting.is_honest(member) => {
                Some(*from).filter(|from| !self.setting.is_honest(*from))
            }
            _ => None,
        };
        let mut effects = None;
        let plant = self.setting.plan.plant.filter(|plant| plant.is_in(member) && asker.is_some());
        let used = allocation_counter::measure(|| {
            for _ in 1..Plant::readings(plant) {
                self.processes[p].reread(self.now, &event);
            }
            effects = self.processes[p].step(self.now, event);
        });
        if let Some(asker) = asker {
            let worked = Worked { member, asker, allocations: used.count_total, bytes: used.bytes_total };
            self.ask(|invariants, world| invariants.worked(&world.facts(), &worked));
        }
        let Some(effects) = effects else { return };
        self.extend_log(p, &effects);
        self.learn_from(p, &effects);
        self.carry_out(p, effects, acks);
    }

    /// Extends the common log by the entries that are executed first.
    fn extend_log(&mut self, p: usize, effects: &Effects) {
        let Some(core) = self.processes[p].core() else { return };
        let reader = core.ledger().ledger.reader();
        for (leaves, size) in &effects.executed {
            let first = size.value() - leaves.len() as u64;
            for (index, leaf) in (first..).zip(leaves) {
                if index == self.log.leaves.len() as u64 {
                    let logged = LeafIndex::new(index).map(|index| reader.leaf_hash(index));
                    self.log.leaves.push(*leaf);
                    let promised = self.clients.promised_since().filter(|(promised, _)| promised == leaf);
                    self.longest_wait =
                        promised.map(|(_, since)| self.now - since).fold(self.longest_wait, u64::max);
                    // The leaf hash of a refused entry differs from its name.
                    self.log.tree.append(logged.expect("a small log").expect("what was just appended"));
                }
            }
        }
    }

    fn learn_from(&mut self, p: usize, effects: &Effects) {
        match &effects.council {
            Some(history) => self.learn_history(p, history),
            None if effects.learner_changed => self.call_neighbours(p),
            None => {}
        }
    }
}
