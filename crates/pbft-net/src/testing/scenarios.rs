//! The histories that test the driver itself. A seed chooses the kind of history, and everything in it.

use std::{env, hash::Hasher, iter, num::NonZero, sync::Mutex, thread};

use serde::{Deserialize, Serialize};

use super::{
    Random,
    clients::Clients,
    failure::{Finding, ensure, guard},
    liars::Hidden,
    recorder::Version,
    rollbacks::bad_quorum,
    world::{PATIENCE, World},
};
use crate::{BoxError, Context, Counter, Problem, Recovery, StateMachine, Status};

/// The variable that names the seeds to play, as `FIRST..END`.
const SEEDS: &str = "JURAT_REPLICATED_SEEDS";
/// One history of each kind, and one in which a disk is lost while a liar owes a response.
const USUAL_SEEDS: [u64; 7] = [0, 1, 2, 3, 4, 5, 81];
const KINDS: [Kind; 6] = [benign, liars, replaced_keys, refusals, bad_release, slow_link];
/// The highest amount that the first version accepts, and that a stricter one does.
pub(super) const LIMIT: u64 = 9_999;
const STRICT_LIMIT: u64 = 5_000;
/// The amount that a bad release books wrongly.
pub(super) const TRIGGER: u64 = 777;

/// Plays a history up to the end of its faults.
type Kind = fn(u64) -> Result<World, Finding>;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Transfer {
    pub(super) id: u64,
    pub(super) amount: u64,
    pub(super) memo: String,
}

/// A state that depends on all transfers and their order, and accepts amounts from `MIN` to `MAX`.
pub(super) struct Bank<const MIN: u64 = 0, const MAX: u64 = LIMIT, const IS_BAD: bool = false> {
    pub(super) checksum: u64,
    ballast: Vec<u8>,
}

impl<const MIN: u64, const MAX: u64, const IS_BAD: bool> StateMachine for Bank<MIN, MAX, IS_BAD> {
    type Update = Transfer;
    type Output = u64;

    fn validate(transfer: &Transfer) -> bool {
        (MIN..=MAX).contains(&transfer.amount)
    }

    fn apply(&mut self, transfer: Transfer, context: &Context) -> u64 {
        let amount = transfer.amount + u64::from(IS_BAD && transfer.amount == TRIGGER);
        self.checksum = Random(self.checksum ^ transfer.id ^ amount ^ context.unix_millis).next_u64();
        self.checksum
    }

    fn snapshot(&self) -> Vec<u8> {
        [&self.checksum.to_be_bytes()[..], &self.ballast].concat()
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        let (checksum, ballast) = bytes.split_first_chunk().ok_or("too short")?;
        Ok(Self { checksum: u64::from_be_bytes(*checksum), ballast: ballast.to_vec() })
    }
}

pub(super) fn found(seed: u64, members: usize, ballast: usize) -> Result<World, Finding> {
    let initial = move || -> Bank { Bank { checksum: 0, ballast: vec![0; ballast] } };
    World::new(seed, members, Version::of::<Bank>(), Box::new(move || Box::new(Some(initial()))))
}

/// Returns a source of transfers with these amounts, and memos of this size.
pub(super) fn transfers(
    mut amount: impl FnMut(&mut Random) -> u64,
    memo: usize,
) -> impl FnMut(&mut Random) -> Result<Vec<u8>, Finding> {
    move |random| {
        Ok(jurat_codec::encode(&Transfer {
            id: random.next_u64(),
            amount: amount(random),
            memo: "x".repeat(memo),
        }))
    }
}

/// Returns a source of transfers that all versions accept, and book alike.
pub(super) fn ordinary() -> impl FnMut(&mut Random) -> Result<Vec<u8>, Finding> {
    transfers(|random| random.within(1..TRIGGER), 0)
}

impl World {
    pub(super) fn status(&self, host: usize) -> Option<Status> {
        Some(self.hosts[host].ready()?.driver.status())
    }

    pub(super) fn count(&self, host: usize, counter: Counter) -> u64 {
        self.status(host).and_then(|status| status.counters.get(&counter).copied()).unwrap_or(0)
    }

    pub(super) fn has_problem(&self, host: usize, is_meant: impl Fn(&Problem) -> bool) -> bool {
        self.status(host).is_some_and(|status| status.problems.iter().any(is_meant))
    }

    /// Submits ordinary updates without faults.
    pub(super) fn load(&mut self, updates: usize) -> Result<(), Finding> {
        self.clients.remaining = updates;
        self.wait_for("the last update", PATIENCE, &mut ordinary(), |world| world.clients.remaining == 0)
    }
}

/// Returns each choice in turn for the seeds of one kind of history. The first is the one that every test run plays.
fn variant<T: Copy>(seed: u64, choices: &[T]) -> T {
    choices[usize::try_from(seed).unwrap() / KINDS.len() % choices.len()]
}

/// Every benign fault, through a rolling upgrade and its rollback.
fn benign(seed: u64) -> Result<World, Finding> {
    let members = variant(seed, &[4, 4, 1, 4, 5]);
    let mut world = found(seed, members, variant(seed, &[0, 450_000, 0]))?;
    for version in [Version::of::<Bank<0, STRICT_LIMIT>>(), Version::of::<Bank>()] {
        world.run_with_faults(300, &mut ordinary())?;
        world.settle(&mut ordinary())?;
        world.upgrade(version, members.div_ceil(2))?;
    }
    world.run_with_faults(200, &mut ordinary())?;
    Ok(world)
}

/// Every benign fault, beside f liars.
fn liars(seed: u64) -> Result<World, Finding> {
    let members = variant(seed, &[4, 4, 4, 4, 7]);
    let mut world = found(seed, members, 0)?;
    let first = variant(seed, &[0, 0, 1]);
    world.recruit_liars(&(first..).take(members / 3).collect::<Vec<_>>());
    world.plot.repeats = variant(seed, &[true, false]);
    if seed / KINDS.len() as u64 % 47 == 1 {
        // The batches that the liars seem to need outgrow the backlog.
        world.plot.feigns_lag = true;
        world.clients.remaining = 1_500;
        let mut large = transfers(|_| 1, 40_000);
        world.wait_for("the last update", 3 * PATIENCE, &mut large, |world| world.clients.remaining == 0)?;
    }
    world.load(30)?;
    world.run_with_faults(if members == 4 { 700 } else { 300 }, &mut ordinary())?;
    Ok(world)
}

/// Two founders are replaced, so that their keys and a liar's are a quorum of the first council. The fourth founder may
/// sleep through that.
fn replaced_keys(seed: u64) -> Result<World, Finding> {
    let mut world = found(seed, 4, 0)?;
    let liar = world.random.pick(&[0, 1, 2, 3]).unwrap();
    world.recruit_liars(&[liar]);
    let [first, second, sleeper] = [1, 2, 3].map(|offset| (liar + offset) % 4);
    world.load(40)?;
    let sleeps = variant(seed, &[true, true, false]);
    if sleeps {
        world.crash(sleeper, None);
    }
    for old in [first, second] {
        world.begin_replacement(old, false)?;
        world.clients.remaining = 30;
        world.wait_for("a replacement", PATIENCE, &mut ordinary(), |world| world.replacement.is_none())?;
    }
    if sleeps {
        world.start(sleeper, None)?;
    }
    world.wait_for("forged offers", PATIENCE, &mut ordinary(), |world| world.plot.forged_offers >= 10)?;
    world.run_with_faults(200, &mut ordinary())?;
    Ok(world)
}

/// Some members run a version with another `validate`. Valid updates must commit at every member meanwhile.
fn refusals(seed: u64) -> Result<World, Finding> {
    let mut world = found(seed, 4, 0)?;
    let upgraded = variant(seed, &[2, 2, 3]);
    world.upgrade(Version::of::<Bank<0, STRICT_LIMIT>>(), upgraded)?;
    if variant(seed, &[true, false]) {
        // Each side then refuses some updates of the other.
        for host in world.present() {
            if world.hosts[host].version.name == Version::of::<Bank>().name {
                world.hosts[host].version = Version::of::<Bank<1>>();
                world.crash(host, Some(world.now));
            }
        }
        world.ledger.add_version(Version::of::<Bank<1>>())?;
    }
    let lie = variant(seed, &[None, Some(Hidden::Refusals), None, Some(Hidden::Holdings), None]);
    if lie.is_some() {
        let liar = world.random.pick(&[0, 1, 2, 3]).unwrap();
        world.recruit_liars(&[liar]);
        world.plot.hides = lie;
    }
    let mut mixed =
        transfers(|random| if random.one_in(15) { random.pick(&[0, LIMIT]).unwrap() } else { 1 }, 0);
    world.clients.remaining = 250;
    world.wait_for("the last response", PATIENCE, &mut mixed, |world| {
        world.clients.remaining == 0 && world.clients.open.is_empty()
    })?;
    let Clients { timed_out, cancelled, .. } = world.clients;
    ensure(timed_out + cancelled == 0 || lie.is_some(), || {
        format!("{timed_out} calls have timed out and {cancelled} were cancelled, although nothing failed")
    })?;
    world.run_with_faults(250, &mut mixed)?;
    Ok(world)
}

/// A bad release reaches some of four members, and is rolled back as the runbook says.
fn bad_release(seed: u64) -> Result<World, Finding> {
    if seed / KINDS.len() as u64 % 4 == 2 {
        return bad_quorum(seed);
    }
    let mut world = found(seed, 4, 0)?;
    let has_liar = variant(seed, &[false, true, false, true, false, false, true]);
    if has_liar {
        let liar = world.random.pick(&[1, 2, 3]).unwrap();
        world.recruit_liars(&[liar]);
    }
    let updates = variant(seed, &[10, 150, 300, 150, 10]);
    world.load(updates)?;
    world.may_diverge = true;
    let bad = variant(seed, &[2, 2, 1]);
    let mut release = Version::of::<Bank<0, LIMIT, true>>();
    release.is_bad = true;
    world.upgrade(release, bad)?;
    world.load(20)?;
    world.commit_at(0, PATIENCE, &mut transfers(|_| TRIGGER, 0))?;
    let is_down = |world: &World, host: usize| world.hosts[host].process.is_none();
    if variant(seed, &[false, true]) {
        // The members don't learn of the difference until their window is full.
        world.plot.hides = Some(Hidden::Checkpoints);
        world.clients.remaining = usize::MAX;
        let end = world.executed(0) / 32 * 32 + 128;
        world.run_until(25_000, &mut ordinary(), |world| world.executed(0) >= end)?;
        world.plot.hides = None;
    }
    world.clients.remaining = usize::MAX;
    world.wait_for("the stop of a member", PATIENCE, &mut ordinary(), |world| {
        // Without the liar's checkpoint, two bad members see too few others contradict them.
        (0..4).any(|host| (world.hosts[host].version.is_bad || has_liar) && is_down(world, host))
    })?;

    world.upgrade(Version::of::<Bank>(), 4)?;
    // The members that have stopped for the others' mistake need only a restart.
    world.run_until(2_000, &mut ordinary(), |_| false)?;
    for host in 0..4 {
        if is_down(&world, host) {
            world.start(host, None)?;
        }
    }
    world.may_diverge = false;
    // A withheld checkpoint must stay withheld through a further restart.
    let host = world.random.pick(&[0, 1, 2, 3]).unwrap();
    world.run_until(300, &mut ordinary(), |_| false)?;
    world.crash(host, None);
    world.start(host, None)?;
    let is_withheld = |problem: &Problem| matches!(problem, Problem::WithheldCheckpoint { .. });
    let is_named = |world: &World| (0..4).any(|host| world.has_problem(host, is_withheld));
    let goal = (0..4).map(|host| world.executed(host)).max().unwrap() + 130;
    if !world.run_until(20_000, &mut ordinary(), |world| world.executed(0) >= goal)? && is_named(&world) {
        ensure(bad == 2 || has_liar, || "the cluster stalls for one bad member".into())?;
        (0..4).for_each(|host| world.crash(host, None));
        world.ledger.checkpoints.clear();
        (0..4).try_for_each(|host| world.start(host, Some(Recovery::SignAgain)))?;
    }
    world.wait_for("a whole window of batches", PATIENCE, &mut ordinary(), |world| {
        world.executed(0) >= goal
    })?;
    Ok(world)
}

/// A member returns on a link that is only somewhat faster than the live traffic, and that may be reset now and then.
fn slow_link(seed: u64) -> Result<World, Finding> {
    const SLOW: usize = 3;
    /// Ten bursts of 1 to 8 calls.
    const CALLS_PER_SECOND: u64 = 45;
    let ballast = variant(seed, &[700_000, 300_000, 1_500_000]);
    let mut world = found(seed, 4, ballast)?;
    let mut load = transfers(|_| 1, variant(seed, &[600, 0, 200, 1_000, 20_000]));
    world.clients.remaining = usize::MAX;
    world.run_until(5_000, &mut load, |_| false)?;
    // Each bundle reaches three members. The number of calls in five seconds varies by a third, so their average counts.
    let calls = (usize::MAX - world.clients.remaining) as u64;
    let live = world.network.received.values().sum::<u64>() / 3 * CALLS_PER_SECOND / calls;
    world.crash(SLOW, None);
    let gap = world.executed(0) + variant(seed, &[200, 200, 200, 50, 200, 50, 200]);
    world.wait_for("a gap", PATIENCE, &mut load, |world| world.executed(0) > gap)?;

    let rate = live * variant(seed, &[130, 120, 150, 200, 120, 130, 150, 120]) / 100;
    world.hosts[SLOW].line.rate = Some(rate);
    world.start(SLOW, None)?;
    if variant(seed, &[false, false, false, true, false, false, true]) {
        world.damage_snapshot(SLOW);
    }
    let needed = 1000 * (ballast as u64 + 20 * live) / (rate - live);
    let deadline = world.now + 30_000 + needed;
    let chunk_time = 1000 * (256 << 10) / rate;
    let reset_interval = if variant(seed, &[false, true]) { 4 * chunk_time + 2_000 } else { PATIENCE };
    let is_current = |world: &World| world.executed(SLOW) + 2 >= world.executed(0);
    while world.now + reset_interval < deadline && !world.run_until(reset_interval, &mut load, is_current)? {
        (0..SLOW).for_each(|other| world.network.cut(SLOW, other, world.now));
    }
    world.wait_for("the slow member", deadline - world.now, &mut load, is_current)?;
    world.commit_at(SLOW, 30_000, &mut load)?;
    let downloads = world.count(SLOW, Counter::InstalledSnapshots);
    ensure(downloads <= 1, || format!("the slow member has needed {downloads} snapshots"))?;
    Ok(world)
}

/// Plays one history, and returns a digest of it.
pub(super) fn play(seed: u64) -> Result<u64, Finding> {
    let mut world = KINDS[usize::try_from(seed).unwrap() % KINDS.len()](seed)?;
    world.settle(&mut ordinary())?;
    for host in world.honest() {
        let accused = world.status(host).into_iter().flat_map(|status| status.evidence);
        ensure(accused.into_iter().all(|(key, _)| world.ledger.liars.contains(&key)), || {
            format!("member {host} has evidence against an honest one")
        })?;
    }
    Ok(world.network.history.finish())
}

#[test]
#[expect(clippy::print_stderr, reason = "a long sweep shows each failure at once")]
fn generated_histories_keep_every_invariant() {
    let seeds: Vec<u64> = match env::var(SEEDS) {
        Ok(range) => {
            let (first, end) = range.split_once("..").unwrap();
            (first.parse().unwrap()..end.parse().unwrap()).collect()
        }
        Err(_) => USUAL_SEEDS.into(),
    };
    let seeds = Mutex::new(seeds.into_iter());
    let next_seed = || seeds.lock().unwrap().next();
    let work = || {
        let failure = |seed| {
            let Finding { kind, details } =
                guard(|| "the simulator".into(), || play(seed)).flatten().err()?;
            let end = seed + 1;
            eprintln!(
                "{kind}: {details}\n{SEEDS}={seed}..{end} cargo test --package jurat-pbft-net --lib generated_histories\n"
            );
            Some(seed)
        };
        iter::from_fn(next_seed).filter_map(failure).collect::<Vec<_>>()
    };
    let failures: Vec<_> = thread::scope(|scope| {
        let threads = thread::available_parallelism().map_or(1, NonZero::get);
        let threads: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        threads.into_iter().flat_map(|thread| thread.join().unwrap()).collect()
    });
    assert!(failures.is_empty(), "these seeds have failed: {failures:?}");
}
