//! Lives in which a key is stolen at a random moment, and is reported or replaced at a later one.
//!
//! The thief competes with the owner for the mail, so these lives check [secrecy](crate::mail::room::thief) instead of
//! delivery.

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use super::{
    operations::{HOLIDAY_DAYS, OPERATIONS, Operation},
    play_seeds, step,
    world::{COPY, World},
};
use crate::mail::room::{
    Mailroom, PEOPLE, Person,
    thief::{Loot, Thief},
};

/// Number of operations in a sequence.
const STEPS: usize = 6;
/// The operations that change a node's mail, or what it knows of the log.
const CHOICES: [&str; 7] =
    ["back up", "kill", "lose the disk", "take a snapshot", "roll back", "take a holiday", "change the key"];

fn play_seed(seed: u64) {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut world = World::new();
    world.trace.push(format!("JURAT_LIFECYCLE_SEEDS={seed}..{}", seed + 1));
    let mut mail = Mailroom::open(&world.path("HOME"), &world.expand("NODE"));
    // Any six seeds in a row have each victim with each kind of loot.
    let victim = PEOPLE[usize::try_from(seed % 3).unwrap()];
    let loot = if seed.is_multiple_of(2) { Loot::Directory } else { Loot::Backup };
    let stolen_at = rng.random_range(0..STEPS - 1);
    let reported_at = rng.random_range(stolen_at..STEPS);
    let mut thief: Option<Thief> = None;
    let mut has_stolen_seat = false;

    for number in 0..STEPS {
        mail.act(rng.random_range(0..30));
        mail.change(rng.random_range(0..18));
        if number == stolen_at {
            world.trace.push(format!("steal the {loot:?} of {victim:?}"));
            let is_host = victim == Person::Host;
            world.node.as_ref().filter(|_| is_host && loot == Loot::Directory).inspect(|node| node.pause());
            let stolen = mail.steal(victim, loot, COPY);
            world.node.as_ref().inspect(|node| node.resume());
            thief = Some(stolen);
            has_stolen_seat = is_host;
        }
        if let Some(thief) = &mut thief {
            if number == reported_at {
                world.trace.push("report the theft".into());
                mail.report(thief, rng.random());
            }
            mail.check_secrecy(thief);
        }
        mail.act(rng.random_range(0..30));

        let operation = choose(&world, &mut rng);
        if operation.name == "take a holiday" {
            mail.set_day(world.day + HOLIDAY_DAYS);
            thief.iter_mut().for_each(Thief::switch_off);
        }
        step(&mut world, operation);
        if operation.name == "change the key" {
            has_stolen_seat = false;
            mail.follow(&world.path("HOME"), &world.expand("NODE"));
            if let Some(thief) = thief.as_mut().filter(|_| victim == Person::Host) {
                mail.note_end(thief);
            }
        }
    }
    // The guests don't visit a stolen key, so their mail waits for its successor.
    if has_stolen_seat {
        step(&mut world, OPERATIONS.iter().find(|operation| operation.name == "change the key").unwrap());
        mail.follow(&world.path("HOME"), &world.expand("NODE"));
    }
    mail.check_secrecy_at_end(&mut thief.unwrap());
}

/// Chooses an operation after which the log goes on.
fn choose(world: &World, rng: &mut StdRng) -> &'static Operation {
    let weight = |operation: &Operation| {
        let loses_key = operation.name == "lose the disk" && world.backed_up < world.generation;
        let is_possible = CHOICES.contains(&operation.name) && (operation.is_possible)(world) && !loses_key;
        operation.weight * u32::from(is_possible)
    };
    OPERATIONS.choose_weighted(rng, weight).unwrap()
}

#[test]
fn generated_lives_give_a_thief_nothing_after_the_report() {
    play_seeds(play_seed);
}
