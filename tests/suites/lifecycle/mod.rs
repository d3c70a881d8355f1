//! The life of a public solo log, as generated sequences of operations on the real binary.
//!
//! The invariants are that every acknowledged entry survives, no index gets two entries, and nothing panics. To add an
//! operation, give it a row in [`operations::OPERATIONS`], and keep what it was promised in [`promises::Promises`].
//! [`thefts`] adds a thief. `JURAT_LIFECYCLE_SEEDS=7..8` plays other seeds.

#![expect(clippy::print_stderr, reason = "a test fails by panicking, and prints its steps")]

pub(crate) mod copies;
mod handovers;
mod last_release;
mod mail;
mod operations;
mod outages;
mod promises;
mod restores;
mod thefts;
mod world;

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use self::{
    operations::{HOLIDAY_DAYS, OPERATIONS, Operation},
    world::{Disk, World},
};
use crate::mail::room::Mailroom;

/// Maximum number of operations in a sequence.
const STEPS: usize = 12;

fn step(world: &mut World, operation: &Operation) {
    world.trace.push(operation.name.into());
    (operation.run)(world);
    world.check();
}

/// Plays the operations with these names.
fn play(world: &mut World, names: &[&str]) {
    for name in names {
        step(world, OPERATIONS.iter().find(|operation| operation.name == *name).unwrap());
    }
}

/// Checks the mail. If a guest asks for it, the operator first serves the withheld entries again.
fn check_mail(world: &mut World, mail: &mut Mailroom) {
    mail.check_releasing(|| {
        for index in std::mem::take(&mut world.promises.withheld).keys() {
            world.run(&format!("log withhold HOME {index} --undo")).success();
        }
    });
    mail.check_sources();
}

fn play_seed(seed: u64) {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut world = World::new();
    world.trace.push(format!("JURAT_LIFECYCLE_SEEDS={seed}..{}", seed + 1));
    let mut mail = Mailroom::open(&world.path("HOME"), &world.expand("NODE"));
    let mut has_snapshot_all_tips = false;
    for _ in 0..STEPS {
        if world.disk == Disk::Sound {
            has_snapshot_all_tips = false;
            mail.act(rng.random_range(0..30));
            mail.change(rng.random_range(0..18));
            mail.act(rng.random_range(0..30));
        }
        let weight = |operation: &Operation| operation.weight * u32::from((operation.is_possible)(&world));
        let operation = OPERATIONS.choose_weighted(&mut rng, weight).unwrap();
        if operation.name == "grow" {
            check_mail(&mut world, &mut mail);
        }
        if operation.name == "take a holiday" {
            mail.set_day(world.day + HOLIDAY_DAYS);
        }
        step(&mut world, operation);
        if world.has_ended {
            return;
        }
        let (home, url) = (world.path("HOME"), world.expand("NODE"));
        match operation.name {
            "take a snapshot" => has_snapshot_all_tips = true,
            "roll back" if has_snapshot_all_tips => mail.follow_with_all_tips(&home, &url),
            "lose the disk" | "roll back" | "change the key" => mail.follow(&home, &url),
            _ => {}
        }
    }
    play(&mut world, &["repair the copy", "write"]);
    check_mail(&mut world, &mut mail);
}

#[test]
fn generated_lives_keep_every_promise() {
    play_seeds(play_seed);
}

fn play_seeds(play_seed: fn(u64)) {
    let seeds = std::env::var("JURAT_LIFECYCLE_SEEDS").unwrap_or_else(|_| "0..3".into());
    let (first, end) = seeds.split_once("..").unwrap();
    let seeds: Vec<u64> = (first.parse().unwrap()..end.parse().unwrap()).collect();
    // A life mostly waits, so a long sweep plays four at once.
    std::thread::scope(|scope| {
        for some in seeds.chunks(seeds.len().div_ceil(4).max(5)) {
            scope.spawn(move || some.iter().copied().for_each(play_seed));
        }
    });
}

#[test]
#[should_panic(expected = "an acknowledged entry is lost")]
fn an_asynchronous_copy_breaks_a_promise() {
    let mut world = World::new();
    world.reconfigure("synchronous = true", "synchronous = false");
    play(&mut world, &["back up", "fill the copy", "write", "lose the disk", "repair the copy"]);
}

/// Destroys the node's disk under load, `JURAT_DISK_LOSSES` times. `copy` has the arguments that name the copy.
pub(crate) fn lose_disks_under_load(copy: &str) {
    let mut world = World::with_copy(copy);
    for _ in 0..std::env::var("JURAT_DISK_LOSSES").map_or(3, |count| count.parse().unwrap()) {
        let before = world.promises.count();
        play(&mut world, &["lose the disk"]);
        assert!(world.promises.count() > before);
    }
}

#[test]
fn disks_lost_under_load_lose_nothing_with_a_directory() {
    lose_disks_under_load(world::COPY);
}
