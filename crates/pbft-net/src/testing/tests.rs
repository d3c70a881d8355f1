//! Shows that the simulator names each mistake and can fail, and plays the situations that need one exact history.

use std::{
    collections::HashMap,
    hash::Hasher,
    mem,
    path::Path,
    sync::atomic::{AtomicU64, Ordering},
};

use jurat_pbft::{ReplicaId, Sequence};
use jurat_store::{Fault, MemFs, Survivors};

use super::{
    Failure, FailureKind, Random, Simulation,
    host::{BEGINNING, DIRECTORY},
    liars::Hidden,
    recorder::Version,
    scenarios::{Bank, LIMIT, TRIGGER, found, ordinary, transfers},
    world::{PATIENCE, World},
};
use crate::{
    BoxError, Context, Counter, Problem, Recovery, SigningKey, StateMachine,
    builder::Mode,
    bundle::{Bundle, Operation},
    nesting::MAX_ELEMENTS,
    state::State,
};

const CORRECT: u8 = 0;
const READS_A_GLOBAL: u8 = 1;
const SAVES_A_HASH_MAP: u8 = 2;
const PANICS: u8 = 3;
const FORGETS_A_FIELD: u8 = 4;
const RESTORES_WRONGLY: u8 = 5;
const ROUNDS_DIFFERENTLY: u8 = 6;
const READS_A_CLOCK: u8 = 7;

/// A clock that only a test advances.
static CLOCK: AtomicU64 = AtomicU64::new(0);

/// A sum with one of the mistakes above. Each shows only at the amount 7.
#[derive(Default)]
struct Sum<const MISTAKE: u8> {
    total: u64,
    unsaved: HashMap<u64, u64>,
}

impl<const MISTAKE: u8> StateMachine for Sum<MISTAKE> {
    type Update = u64;
    type Output = u64;

    fn apply(&mut self, amount: u64, _: &Context) -> u64 {
        static GLOBAL: AtomicU64 = AtomicU64::new(0);
        self.total += amount;
        match (MISTAKE, amount) {
            (READS_A_GLOBAL, 7) => self.total += GLOBAL.fetch_add(1, Ordering::Relaxed),
            (SAVES_A_HASH_MAP | FORGETS_A_FIELD, 7) => self.unsaved.extend((0..20).map(|key| (key, key))),
            (READS_A_CLOCK, 7) => self.total += CLOCK.load(Ordering::Relaxed),
            (PANICS, 7) => panic!("unlucky"),
            (ROUNDS_DIFFERENTLY, 7) => self.total += 1,
            _ => {}
        }
        self.total + self.unsaved.len() as u64
    }

    fn snapshot(&self) -> Vec<u8> {
        let keys = self.unsaved.keys().filter(|_| MISTAKE == SAVES_A_HASH_MAP);
        [&self.total].into_iter().chain(keys).flat_map(|number| number.to_be_bytes()).collect()
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        let total = u64::from_be_bytes(bytes.try_into()?);
        Ok(Self {
            total: if MISTAKE == RESTORES_WRONGLY { total % 50 } else { total },
            unsaved: HashMap::new(),
        })
    }
}

fn amount(random: &mut Random) -> u64 {
    random.below(10)
}

fn failure_of<const MISTAKE: u8>() -> Failure {
    Simulation::new(1, 4, Sum::<MISTAKE>::default).run(200, amount).unwrap_err()
}

#[test]
fn each_mistake_of_a_state_machine_is_named() {
    let cases = [
        (failure_of::<READS_A_GLOBAL>(), FailureKind::NotDeterministic, "for 7"),
        (failure_of::<SAVES_A_HASH_MAP>(), FailureKind::NotDeterministic, "another snapshot after 7"),
        (failure_of::<PANICS>(), FailureKind::Panic, "with 7: unlucky"),
        (failure_of::<FORGETS_A_FIELD>(), FailureKind::Snapshot, "restored from a snapshot returns"),
        (failure_of::<RESTORES_WRONGLY>(), FailureKind::Snapshot, "gives a state with another snapshot"),
    ];
    for (failure, kind, text) in cases {
        assert!(failure.kind == kind && failure.details.contains(text), "{failure}");
        assert!(failure.to_string().contains("Simulation::new(1, ..)"));
    }
    assert_eq!(
        Simulation::new(1, 3, Sum::<CORRECT>::default).run(1, amount).unwrap_err().kind,
        FailureKind::Cluster
    );
}

#[test]
fn a_clock_that_ticks_rarely_is_named() {
    let mut simulation = Simulation::new(1, 4, Sum::<READS_A_CLOCK>::default);
    simulation.run(10, |_| 7).unwrap();
    CLOCK.store(1, Ordering::Relaxed);
    let failure = simulation.run(10, |_| 1).unwrap_err();
    assert!(failure.kind == FailureKind::NotDeterministic && failure.details.contains("for 7"), "{failure}");
}

#[test]
fn a_new_version_must_agree_on_past_and_future_updates() {
    for earlier in [0, 40] {
        let mut simulation = Simulation::new(2, 4, Sum::<CORRECT>::default);
        simulation.run(earlier, |_| if earlier == 0 { 1 } else { 7 }).unwrap();
        simulation.upgrade::<Sum<ROUNDS_DIFFERENTLY>>(1);
        let failure = simulation.run(40, |_| if earlier == 0 { 7 } else { 1 }).unwrap_err();
        assert!(failure.kind == FailureKind::Upgrade && failure.details.contains("for 7"), "{failure}");
    }
}

#[test]
fn one_seed_gives_one_history() {
    let history = |seed| {
        let mut world = found(seed, 4, 0).unwrap();
        world.recruit_liars(&[0]);
        world.run_with_faults(120, &mut ordinary()).unwrap();
        world.network.history.finish()
    };
    assert_eq!(history(1), history(1));
    assert_ne!(history(1), history(2));
}

#[test]
fn disks_that_only_pretend_to_sync_are_noticed() {
    let mut world = found(0, 1, 0).unwrap();
    world.hosts[0].disk.set_faults(|_| Some(Fault::SyncLost));
    world.load(10).unwrap();
    world.settle(&mut ordinary()).unwrap();
    world.hosts[0].kill(Some(Survivors::Nothing));
    world.start(0, None).unwrap();
    assert!(world.settle(&mut ordinary()).unwrap_err().details.contains("update 0 differs"));
}

#[test]
fn a_member_that_never_commits_again_is_noticed() {
    let mut world = found(0, 4, 0).unwrap();
    world.hosts[0].line.is_cut_off = true;
    assert!(
        world.commit_at(0, 5_000, &mut ordinary()).unwrap_err().details.contains("member 0 commits nothing")
    );
}

fn wait_for(world: &mut World, what: &str, is_done: impl Fn(&World) -> bool) {
    world.wait_for(what, 30_000, &mut ordinary(), is_done).unwrap();
}

#[test]
fn a_wrong_clock_shows_until_it_is_corrected() {
    // Member 0 is the first primary.
    for (host, skew) in [(0, 120_000), (2, -120_000)] {
        let mut world = found(0, 4, 0).unwrap();
        world.hosts[host].skew.store(skew, Ordering::Relaxed);
        world.load(5).unwrap();
        world.settle(&mut ordinary()).unwrap();
        let problems = |world: &World, host| world.status(host).unwrap().problems;
        let [Problem::ClockSkew { ahead_millis, .. }] = problems(&world, host)[..] else { panic!() };
        assert!(ahead_millis.abs_diff(-skew) < 1_000);
        assert_eq!(problems(&world, 1), []);

        world.hosts[host].skew.store(0, Ordering::Relaxed);
        world.settle(&mut ordinary()).unwrap();
        assert_eq!(problems(&world, host), []);
    }
}

#[test]
fn a_primary_moves_the_time_as_far_as_the_readme_says_and_no_further() {
    for (skew, expected) in [(29_900, 29_900), (30_100, 0), (-30_900, -30_900), (-31_100, 0)] {
        let mut world = found(0, 4, 0).unwrap();
        wait_for(&mut world, "all links", |world| {
            (0..4).all(|host| world.status(host).unwrap().connected.len() == 3)
        });
        world.hosts[0].skew.store(skew, Ordering::Relaxed);
        world.commit_at(1, PATIENCE, &mut ordinary()).unwrap();
        let moved = world.ledger.applied[0].context.unix_millis.checked_signed_diff(BEGINNING + world.now);
        assert!(moved.unwrap().abs_diff(expected) < 500, "a skew of {skew} ms gives {moved:?}");
    }
}

#[test]
fn one_refused_update_in_a_full_bundle_fails_alone_and_shows_at_both_ends() {
    let mut world = found(0, 4, 0).unwrap();
    world.upgrade(Version::of::<Bank<0, 10>>(), 2).unwrap();
    world.settle(&mut transfers(|_| 1, 0)).unwrap();
    let runs_first_version = |host: &usize| world.hosts[*host].version.name == Version::of::<Bank>().name;
    let (old, new): (Vec<_>, Vec<_>) = (0..4).partition(runs_first_version);
    for index in 0..256 {
        world.call(old[0], &mut transfers(|_| if index == 100 { 11 } else { 1 }, 0)).unwrap();
    }
    wait_for(&mut world, "all responses", |world| world.clients.open.is_empty());
    assert_eq!((world.clients.refused, world.clients.timed_out), (1, 0));
    assert_ne!(world.count(old[0], Counter::CancelledBundles), 0);
    assert_eq!(world.status(old[0]).unwrap().problems, [Problem::CancelledBundle]);
    let origin = world.hosts[old[0]].member.key;
    assert_eq!(world.status(new[0]).unwrap().problems, [Problem::RefusedBundle { origin }]);
    // A refused bundle is not fetched again.
    assert_eq!(world.count(new[0], Counter::RefusedBundles), world.count(old[0], Counter::CancelledBundles));
}

#[test]
fn an_update_that_one_member_refuses_while_another_is_down_fails_before_its_timeout() {
    for hides in [None, Some(Hidden::Verdicts)] {
        let mut world = found(0, 4, 0).unwrap();
        world.hosts[2].version = Version::of::<Bank<0, 10>>();
        world.ledger.add_version(world.hosts[2].version).unwrap();
        world.hosts[2].is_liar = hides.is_some();
        world.plot.hides = hides;
        world.crash(2, Some(0));
        world.crash(3, None);
        world.commit_at(1, PATIENCE, &mut transfers(|_| 1, 0)).unwrap();
        for amount in [1, 11, 1] {
            world.call(1, &mut transfers(|_| amount, 0)).unwrap();
        }
        wait_for(&mut world, "all responses", |world| world.clients.open.is_empty());
        assert_eq!((world.clients.cancelled, world.clients.refused, world.clients.timed_out), (1, 0, 0));
        // Without a visible refusal, the node tries for as long as it can.
        assert_eq!(world.count(1, Counter::CancelledBundles) > 3, hides.is_some());
    }
}

#[test]
fn a_liar_that_ignores_probes_does_not_hold_up_the_calls_beside_a_refused_update() {
    let mut world = found(0, 4, 0).unwrap();
    let strict = Version::of::<Bank<0, 10>>();
    world.ledger.add_version(strict).unwrap();
    for host in [2, 3] {
        world.hosts[host].version = strict;
        world.crash(host, Some(0));
    }
    world.hosts[3].is_liar = true;
    world.plot.hides = Some(Hidden::Refusals);
    world.settle(&mut transfers(|_| 1, 0)).unwrap();
    for amount in [1, 11, 1] {
        world.call(1, &mut transfers(|_| amount, 0)).unwrap();
    }
    let applied = world.ledger.applied.len();
    wait_for(&mut world, "the valid updates", |world| world.ledger.applied.len() == applied + 2);
}

#[test]
fn a_lost_disk_is_replaced_once_a_silent_liar_ends_the_response_that_it_owes() {
    let mut world = found(0, 4, 0).unwrap();
    world.hosts[0].version = Version::of::<Bank<0, 10>>();
    world.ledger.add_version(world.hosts[0].version).unwrap();
    world.crash(0, Some(0));
    world.settle(&mut transfers(|_| 1, 0)).unwrap();
    world.hosts[0].is_liar = true;
    world.plot.silence = 1;
    world.hosts[2].line.is_cut_off = true;
    // Member 3 can't see that the liar refuses this update, and its later calls wait behind it.
    world.call(3, &mut transfers(|_| 11, 0)).unwrap();
    world.run_until(2_000, &mut ordinary(), |_| false).unwrap();
    assert_eq!(world.count(3, Counter::CancelledBundles), 0);

    world.begin_replacement(2, true).unwrap();
    wait_for(&mut world, "the replacement", |world| world.replacement.is_none());
    assert_ne!(world.count(3, Counter::CancelledBundles), 0);
}

#[test]
fn a_member_that_is_behind_does_not_stop_for_a_release_that_was_rolled_back() {
    let mut world = found(0, 4, 0).unwrap();
    let mut release = Version::of::<Bank<0, LIMIT, true>>();
    release.is_bad = true;
    world.may_diverge = true;
    for host in [1, 2] {
        world.hosts[host].version = release;
        world.crash(host, Some(0));
    }
    world.crash(3, None);
    world.commit_at(0, PATIENCE, &mut transfers(|_| TRIGGER, 0)).unwrap();
    world.clients.remaining = usize::MAX;
    wait_for(&mut world, "the stop", |world| world.hosts[0].process.is_none());
    world.clients.remaining = 0;

    // Member 3 gets the wrong checkpoints, but no batches yet.
    (1..3).for_each(|host| world.hosts[host].is_liar = true);
    world.plot.hides = Some(Hidden::Batches);
    world.start(3, None).unwrap();
    assert!(!world.run_until(3_000, &mut ordinary(), |world| world.executed(3) > 0).unwrap());
    world.upgrade(Version::of::<Bank>(), 4).unwrap();
    (1..3).for_each(|host| world.hosts[host].is_liar = false);
    world.start(0, None).unwrap();
    world.may_diverge = false;
    world.run_until(5_000, &mut ordinary(), |_| false).unwrap();
    world.settle(&mut ordinary()).unwrap();
}

#[test]
fn a_member_that_is_behind_does_not_fill_each_new_link_with_its_own_bundles() {
    let mut world = found(0, 4, 0).unwrap();
    world.crash(3, None);
    world.load(250).unwrap();
    world.start(3, None).unwrap();
    // The link carries one copy of the bundle between two resets, and not three.
    world.hosts[3].line.rate = Some(20_000);
    wait_for(&mut world, "the statuses", |world| {
        world.hosts[3].ready().is_some_and(|process| process.driver.replica().reached().0 > 0)
    });
    world.call(3, &mut transfers(|_| 1, 60_000)).unwrap();
    let goal = world.executed(0);
    for _ in 0..10 {
        (0..3).for_each(|other| world.network.cut(3, other, world.now));
        world.run_until(3_000, &mut ordinary(), |world| world.executed(3) + 8 >= goal).unwrap();
    }
    assert!(world.executed(3) + 8 >= goal);
}

#[test]
fn a_stalled_download_shows_and_continues_where_it_was() {
    let mut world = found(0, 4, 2 << 20).unwrap();
    world.damage_snapshot(3);
    world.hosts[3].line.rate = Some(2_000_000);
    wait_for(&mut world, "most chunks", |world| world.network.received.get(&3) > Some(&(3 << 19)));
    assert_eq!(world.status(3).unwrap().problems, [Problem::LostSnapshot]);
    world.hosts[3].line.is_cut_off = true;
    (0..3).for_each(|other| world.network.cut(3, other, world.now));
    wait_for(&mut world, "the report", |world| {
        world.has_problem(3, |problem| *problem == Problem::StalledTransfer)
    });
    world.hosts[3].line.is_cut_off = false;
    world.settle(&mut ordinary()).unwrap();
    assert!(world.network.received[&3] < 3 << 20);
    assert_eq!(world.status(3).unwrap().problems, []);
}

#[test]
fn a_founder_with_another_initial_state_downloads_the_certified_one() {
    let mut world = found(0, 4, 0).unwrap();
    world.may_diverge = true;
    // A simulated host gives each of its directories the same id, and this one has not voted yet.
    world.crash(3, None);
    world.hosts[3].disk = MemFs::new();
    world.hosts[3].mode = Mode::Create;
    world.hosts[3].version.is_bad = true;
    let initial = mem::replace(
        &mut world.ledger.initial,
        Box::new(|| Box::new(Bank::<0>::restore(b"other state").ok())),
    );
    world.start(3, None).unwrap();
    world.ledger.initial = initial;
    world.clients.remaining = usize::MAX;
    wait_for(&mut world, "the stop", |world| world.hosts[3].process.is_none());

    world.may_diverge = false;
    world.hosts[3].version.is_bad = false;
    world.start(3, Some(Recovery::Download)).unwrap();
    world.commit_at(3, PATIENCE, &mut ordinary()).unwrap();
    assert_eq!(world.count(3, Counter::InstalledSnapshots), 1);
}

/// A state machine whose updates have many elements in few bytes.
struct Units;

impl StateMachine for Units {
    type Update = Vec<()>;
    type Output = ();

    fn apply(&mut self, _: Vec<()>, _: &Context) {}

    fn snapshot(&self) -> Vec<u8> {
        Vec::new()
    }

    fn restore(_: &[u8]) -> Result<Self, BoxError> {
        Ok(Self)
    }
}

#[test]
fn the_limit_on_elements_holds_for_a_whole_bundle() {
    let half = jurat_codec::encode(&(MAX_ELEMENTS as u64 / 2));
    let mut world = World::new(0, 1, Version::of::<Units>(), Box::new(|| Box::new(Some(Units)))).unwrap();
    let state = State::new(Box::new(Some(Units)), &[]);
    let network = world.cluster.first_council().network();
    for (count, is_valid) in [(2, true), (3, false)] {
        let operations = vec![Operation::Update(&half).encode(); count];
        let bundle = Bundle::sign(&SigningKey::from_seed(&[0; 32]), network, ReplicaId(0), 0, &operations);
        assert_eq!(state.is_valid(&bundle), is_valid);
    }
    for _ in 0..3 {
        world.call(0, &mut |_| Ok(half.clone())).unwrap();
    }
    wait_for(&mut world, "all responses", |world| world.clients.open.is_empty());
    assert_eq!(world.executed(0), 2);
}

/// Lets member 3 sleep through the replacement of these members, and makes member 0 a liar.
fn sleep_through(replaced: &[usize]) -> World {
    let mut world = found(0, 4, 0).unwrap();
    world.crash(3, None);
    for &old in replaced {
        world.begin_replacement(old, false).unwrap();
        wait_for(&mut world, "a replacement", |world| world.replacement.is_none());
    }
    world.recruit_liars(&[0]);
    world
}

#[test]
fn one_replaced_key_completes_no_proof_even_after_a_restart() {
    let mut world = sleep_through(&[1]);
    world.start(3, None).unwrap();
    // The sleeper learns of the link from the liar, and reaches nobody else.
    for host in [0, 3] {
        world.hosts[host].line.is_cut_off = true;
    }
    world.plot.hides = Some(Hidden::Batches);
    assert!(!world.run_until(10_000, &mut ordinary(), |world| world.executed(3) > 0).unwrap());
    // After a power cut, nobody tells it again.
    let learnt = world.hosts[3].ready().unwrap().driver.known().clone();
    assert_eq!(learnt.councils().count(), 2);
    world.hosts[3].kill(Some(Survivors::Nothing));
    world.crash(3, None);
    world.start(3, None).unwrap();
    let driver = &world.hosts[3].process.as_ref().unwrap().driver;
    assert_eq!(driver.known().last(), learnt.last());
    // The replica has the link before any frame arrives, so it casts no vote in the ended epoch.
    assert_eq!(driver.replica().closing_link(), learnt.links_from(Sequence(0)).next());
    assert!(!world.run_until(10_000, &mut ordinary(), |world| world.executed(3) > 0).unwrap());
    for host in [0, 3] {
        world.hosts[host].line.is_cut_off = false;
    }
    world.settle(&mut ordinary()).unwrap();

    // The member opens even if the file with what it has learnt is damaged.
    world.crash(3, Some(world.now));
    assert!(world.hosts[3].disk.damage(&Path::new(DIRECTORY).join("replacements"), 0, b"damaged"));
    world.settle(&mut ordinary()).unwrap();
}

#[test]
fn a_download_is_abandoned_once_its_council_is_known_to_have_ended() {
    let mut world = sleep_through(&[1, 2]);
    world.start(3, None).unwrap();
    // The liar uses the replaced keys before its victim, which reaches nobody else, knows that they are replaced.
    world.hosts[3].told = Some(world.hosts[4].ready().unwrap().driver.known().clone());
    world.plot.hides = Some(Hidden::Links);
    for host in [0, 3] {
        world.hosts[host].line.is_cut_off = true;
    }
    wait_for(&mut world, "the false snapshot", |world| world.plot.hides.is_none());
    for host in [0, 3] {
        world.hosts[host].line.is_cut_off = false;
    }
    world.settle(&mut ordinary()).unwrap();
    assert_ne!(world.count(3, Counter::AbandonedDownloads), 0);
}
