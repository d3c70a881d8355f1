//! Mail during the troubles of a synchronous copy.

use std::fs;

use jurat_tests::{until, until_true};

use super::{
    check_mail,
    operations::{HOLIDAY_DAYS, hand_over, prepare_successor},
    play,
    world::{COPY, Disk, World},
};
use crate::mail::room::{
    Mailroom,
    Person::{Ana, Ben, Host},
    STALLED,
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

#[test]
fn a_guest_that_lacks_a_withheld_entry_says_so_and_continues_when_it_is_erased_or_served() {
    let mut world = World::new();
    let mut room = Mailroom::open(&world.path("HOME"), &world.expand("NODE"));
    for is_erased in [true, false] {
        room.switch_off(Ana);
        let (file, index) = world.attest();
        let withheld = world.run(&format!("log withhold HOME {index} --reason order"));
        assert!(withheld.success().stderr.contains("guests that lack"), "{withheld:?}");
        room.insist("gate rotate Host gate-1");
        room.post(Host).unwrap();

        room.switch_on(Ana);
        room.until_prints("dm inbox Ana --keep", STALLED);
        room.insist(&format!("dm send Host --to ana@fed:mail-guests --text plain-{index}"));
        room.until_prints("dm inbox Ana", &format!("plain-{index}"));
        assert!(!room.read(Ana), "a post waits");
        room.until_prints("gate read Ana --keep", "can't read the gate 'gate-1' until its copy of the log");
        room.until_prints(
            "gate list Host",
            "ana@fed:mail-guests can't read the gate 'gate-1' until the log's operator",
        );

        if is_erased {
            assert!(room.post(Ana).unwrap_err().contains(STALLED));
            room.insist(&format!("proposal create --erase {index} --description order --key Host"));
            until_true("the guest to continue without a restart", || room.read(Ana));
        } else {
            world.promises.withheld.insert(index, file);
            check_mail(&mut world, &mut room);
        }
        assert_eq!(room.check(), 0);
    }
}

#[test]
fn members_that_miss_a_change_or_are_restored_have_a_gap_until_the_printed_commands_let_them_in() {
    let mut world = World::new();
    let mut room = Mailroom::open(&world.path("HOME"), &world.expand("NODE"));
    room.switch_off(Ana);
    room.insist("gate rotate Host gate-1");
    room.until_prints("gate list Ben", "epoch 2");
    room.set_day(HOLIDAY_DAYS);
    play(&mut world, &["take a holiday"]);
    room.until_prints("gate list Host", "ana@fed:mail-guests has been away since");
    room.post(Host).unwrap();
    assert_eq!(room.check(), 1);

    for author in [Host, Ben] {
        room.until_prints(
            &format!("gate list {author:?}"),
            "ana@fed:mail-guests can't read the gate 'gate-1'",
        );
    }
    room.post(Host).unwrap();
    assert_eq!(room.check(), 2, "the gap stays open");
    assert_eq!(room.follow_advice(Host), [Ana]);
    until("Ana to be back in", || room.post(Ana));
    assert_eq!(room.check(), 2);

    room.tip(Ana).unwrap();
    assert_eq!(room.check(), 2);
    play(&mut world, &["lose the disk"]);
    room.follow(&world.path("HOME"), &world.expand("NODE"));
    room.until_prints("gate list Ana", "paper probably can't read the gate 'gate-1': it was restored");
    until("a post", || room.post(Ana));
    assert_eq!(room.check(), 3);
    room.check_sources();
    assert_eq!(room.follow_advice(Ana), [Host]);
    until("the host to be back in", || room.post(Host));
    assert_eq!(room.check(), 3);

    for person in [Host, Ana, Ben] {
        let read = room.insist(&format!("gate read {person:?}"));
        assert!(!read.stdout.contains("later ones") && !read.stderr.contains("can't read"), "{read:?}");
    }
}

#[test]
fn a_source_is_not_told_to_write_again_to_a_replaced_key() {
    let address = |world: &World| {
        until("the node's address", || {
            let shown = world.run("dm address --node NODE --json");
            if shown.code == Some(0) {
                Ok(shown.json()["address"].as_str().unwrap().to_owned())
            } else {
                Err(shown.stderr)
            }
        })
    };
    let mut world = World::new();
    let old = address(&world);
    let next = prepare_successor(&world);
    let successor = world.launch(&next);
    world.run(&format!("council submit {next}/paper.change --node NODE")).success();
    hand_over(&mut world, successor);

    for (to, has_left) in [(old, true), (address(&world), false)] {
        let fetched = until("the notice of the gap", || {
            let fetched = world.run(&format!("dm fetch --node NODE --from {to} --key desk.key"));
            if fetched.stdout.contains("If you wrote before then") {
                Ok(fetched.stdout)
            } else {
                Err(format!("{fetched:?}"))
            }
        });
        assert_eq!(fetched.contains("write again, but only to a new address"), has_left, "{fetched}");
    }
}
