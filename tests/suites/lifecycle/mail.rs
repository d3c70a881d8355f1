//! Mail during the troubles of a synchronous copy.

use std::fs;

use jurat_tests::until_true;

use super::{
    play,
    world::{COPY, Disk, World},
};
use crate::mail::room::{
    Mailroom,
    Person::{Ana, Host},
};

#[test]
fn an_ordered_letter_to_a_guest_outlasts_an_outage_and_a_restart() {
    let mut world = World::new();
    let mut room = Mailroom::open(&world.path("HOME"), &world.expand("NODE"));
    world.set_disk(Disk::Unmounted);
    room.until_prints("status Host --json", "has been behind");
    let doctor = world.run("doctor HOME").stdout;
    assert_eq!(doctor.matches("the copy is missing").count(), 1, "{doctor}");

    room.insist("dm send Host --to ana@fed:mail-guests --ordered --text summons");
    room.until_prints("dm sent Host", "delivered");
    room.switch_off(Ana);
    world.stop();
    world.start();
    play(&mut world, &["repair the copy"]);
    room.switch_on(Ana);
    room.until_prints("dm inbox Ana", "summons");
}

#[test]
fn a_rollback_of_an_idle_log_is_a_gap_but_a_crash_is_not() {
    let mut world = World::new();
    let mut room = Mailroom::open(&world.path("HOME"), &world.expand("NODE"));
    let run_on_day = |world: &mut World, room: &mut Mailroom, day| {
        room.set_day(day);
        world.node = Some(room.start(&world.path("HOME")));
        world.settle();
    };
    let published = |world: &World| fs::read(world.path(COPY).join("checkpoint")).unwrap();
    world.stop();
    world.replace("snapshot", "HOME");
    let first = published(&world);

    for day in [1, 2] {
        world.kill();
        run_on_day(&mut world, &mut room, day);
        assert_eq!(room.check(), 0);
        until_true("a fresh date", || published(&world) != first);
    }
    room.switch_off(Ana);
    room.tip(Host).unwrap();
    room.tip(Ana).unwrap();
    let size = world.status()["log_size"].clone();

    world.kill();
    world.replace("HOME", "snapshot");
    run_on_day(&mut world, &mut room, 3);
    assert_eq!(world.status()["log_size"], size, "the log needs no restore");
    room.follow(&world.path("HOME"), &world.expand("NODE"));
    assert_eq!(room.check(), 2);
}
