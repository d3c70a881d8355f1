//! The signatures that may leave a node while its synchronous copy is down.

use std::fs;

use jurat_crypto::Digest;
use jurat_tests::{Attestor, leaf_hash, until_true};

use super::{
    operations::{hand_over, prepare_successor},
    play,
    world::{COPY, Disk, World, submit},
};

const OUTAGE: &str = "its synchronous copy is down";

fn size_in(checkpoint: &str) -> u64 {
    checkpoint.lines().nth(1).unwrap().parse().unwrap()
}

/// Fills the copy, and has the file "held" ordered. Returns the size of the log before it.
fn hold_an_entry(world: &mut World) -> u64 {
    let size = world.attest().1 + 1;
    world.set_disk(Disk::Full);
    let late = submit(world.http(), "held", false).unwrap();
    assert!(late.status == 503 && late.text().contains(OUTAGE), "{}", late.text());
    assert_eq!(world.status()["log_size"], size + 1);
    size
}

fn assert_nothing_beyond(world: &World, size: u64) {
    let get = |path: &str| world.http().get(path).unwrap();
    let file = Digest::of(b"held");
    let next = size + 1;
    for path in ["/checkpoint", "/checkpoint?certified", "/plain-checkpoint"] {
        assert_eq!(size_in(get(path).text()), size, "{path}");
    }
    for path in [
        format!("/api/v1/subjects/{file}/proof"),
        "/api/v1/attestations".into(),
        "/consistency-proof?old_size=1".into(),
        "/records?start=0&count=100".into(),
    ] {
        assert_eq!(get(&path).json()["log_size"], size, "{path}");
    }
    let page = get(&format!("/records?order=newest&start={next}&count=1&interval=60")).json();
    assert_eq!(page["start"], size - 1);
    assert_eq!(page["newest"]["growth"]["sizes"][60], size);
    for path in [
        format!("/api/v1/receipts/{}", leaf_hash(&Attestor::named("load").attest("held"))),
        format!("/api/v1/subjects/{file}/proof?size={next}"),
        format!("/plain-checkpoint?size={next}"),
        format!("/tile/0/000.p/{next}"),
        format!("/tile/entries/000.p/{next}"),
    ] {
        assert_eq!(get(&path).status, 404, "{path}");
    }
    assert_eq!(world.outcome("file-1"), "trusted");
}

#[test]
fn nothing_beyond_the_copy_leaves_the_node_until_the_setting_is_off() {
    let mut world = World::new();
    let size = hold_an_entry(&mut world);
    assert_nothing_beyond(&world, size);

    let refused = submit(world.http(), "refused", true).unwrap();
    assert!(
        refused.status == 503
            && refused.header("retry-after").is_some()
            && refused.text().contains("staging/full")
    );
    assert_eq!(world.status()["log_size"], size + 1);
    assert_eq!(world.http().get("/readyz").unwrap().status, 503);
    assert_eq!(world.run("backup HOME meanwhile --json").success().json()["log_size"], size);
    let doctor = world.run("doctor HOME");
    assert!(doctor.code == Some(1) && doctor.stdout.contains("synchronous = false"), "{doctor:?}");

    world.stop();
    assert_eq!(size_in(&fs::read_to_string(world.path("HOME/data/log/checkpoint")).unwrap()), size);
    world.start();
    assert_nothing_beyond(&world, size);

    world.reconfigure("synchronous = true", "synchronous = false");
    world.run("withdraw file-1 --reason urgent --key desk.key --node NODE").success();
    assert!(world.run("doctor HOME").stdout.contains("synchronous = true"));
}

#[test]
fn a_restart_does_not_show_a_held_operation_as_done() {
    let mut world = World::new();
    world.attest();
    world.run("keygen --name new").success();
    world.set_disk(Disk::Full);
    let held = world.run("federation register fed:held --name Held --admin new.key --key new.key --key HOME");
    assert!(held.stderr.contains(OUTAGE), "{held:?}");
    let shown = |world: &World| world.http().get("/api/v1/federations/fed:held").unwrap().status;
    assert_eq!(shown(&world), 404);

    world.stop();
    world.start();
    assert_eq!(shown(&world), 503);
    assert_eq!(world.outcome("file-1"), "trusted");
    play(&mut world, &["repair the copy"]);
    assert_eq!(shown(&world), 200);
}

#[cfg(target_os = "linux")]
#[test]
fn the_copied_size_gets_fresh_dates_unless_the_node_may_be_a_snapshot() {
    use jurat_log::{Cosignature, Note};
    use jurat_tests::{Calendar, Node};

    let date_in = |text: &str| {
        let note = Note::parse(text.as_bytes()).unwrap();
        note.signatures()
            .iter()
            .find_map(|line| Cosignature::from_bytes(line.bytes()))
            .unwrap()
            .time()
            .value()
    };
    let served = |world: &World| world.http().get("/checkpoint").unwrap().text().to_owned();
    let restart = |world: &mut World, hours: i64| {
        world.stop();
        let later = |command: &mut _| Calendar { ahead: hours * 3600 }.give(command);
        world.node = Some(Node::start(&[], &world.path("HOME"), &world.path("nodes.log"), later));
        world.settle();
    };
    let mut world = World::new();
    let size = hold_an_entry(&mut world);
    let first = date_in(&served(&world));

    restart(&mut world, 3);
    until_true("a fresh date", || date_in(&served(&world)) >= first + 3 * 3600);
    let fresh = served(&world);
    assert_eq!(size_in(&fresh), size);
    let mut reader = jurat_tests::command();
    reader.args(
        world.expand("verify file-1 --federation fed:paper -c genesis.json --node NODE --strict").split(' '),
    );
    Calendar { ahead: 3 * 3600 }.give(reader.current_dir(world.path("")));
    jurat_tests::finish(reader).success();

    // The held entry must not get a date at which the log was said to lack it.
    play(&mut world, &["repair the copy"]);
    let receipt = submit(world.http(), "held", true).unwrap().json();
    let receipt = jurat_log::Receipt::parse(receipt["receipt"].as_str().unwrap().as_bytes()).unwrap();
    assert!(date_in(receipt.checkpoint()) >= date_in(&fresh));

    world.set_disk(Disk::Unmounted);
    restart(&mut world, 6);
    until_true("a second attempt", || world.status()["publishing"]["failures"].as_u64() > Some(1));
    let stale = served(&world);
    assert!(date_in(&stale) < first + 6 * 3600);
    let request = format!("old 0\n\n{stale}");
    assert_eq!(world.http().post("/add-checkpoint", "text/plain", request.as_bytes()).unwrap().status, 503);
    world.set_disk(Disk::Sound);
    until_true("a fresh date", || date_in(&served(&world)) >= first + 6 * 3600);
}

#[test]
fn a_successor_learns_of_its_seat_only_once_the_copy_has_it() {
    let mut world = World::new();
    let next = prepare_successor(&world);
    let waiting = world.run(&format!("council submit {next}/paper.change --node NODE --timeout 0"));
    assert!(waiting.stderr.contains("the change was taken"), "{waiting:?}");
    let size = world.status()["log_size"].clone();
    world.set_disk(Disk::Full);
    let successor = world.launch(&next);

    for is_restarted in [false, true] {
        if is_restarted {
            world.kill();
            world.node = Some(world.launch("HOME"));
        }
        until_true("the change to wait for the copy", || {
            let status = world.status();
            status["epoch"] == 1 && status["publishing"]["failures"].as_u64() > Some(1)
        });
        assert_eq!(world.run("council show NODE --json").success().json()["epoch"], 0);
        assert_eq!(world.run(&format!("status {next} --json")).json()["log_size"], size);
    }

    world.set_disk(Disk::Sound);
    hand_over(&mut world, successor);
    play(&mut world, &["back up", "lose the disk", "grow"]);
}

#[test]
fn a_missing_copy_is_an_error_until_the_operator_starts_a_new_one() {
    let mut world = World::new();
    world.set_disk(Disk::Unmounted);
    until_true("the node to notice", || world.http().get("/readyz").unwrap().text().contains("new-copy"));
    assert!(submit(world.http(), "refused", true).unwrap().text().contains("the copy is missing"));
    world.reconfigure("synchronous = true", "synchronous = false");
    world.attest();
    world.reconfigure("synchronous = false", "synchronous = true");
    assert!(!world.path(COPY).join("checkpoint").exists());

    fs::write(world.path("HOME/new-copy"), "").unwrap();
    world.disk = Disk::Sound;
    world.settle();
    until_true("the permission to end", || !world.path("HOME/new-copy").exists());
    play(&mut world, &["lose the disk"]);
}

#[test]
fn a_checkpoint_policy_needs_an_asynchronous_copy() {
    let mut world = World::new();
    let refused = world.run("run HOME --check --http-checkpoint-policy policy");
    assert!(refused.code == Some(3) && refused.stderr.contains("can't have both"), "{refused:?}");

    world.set_disk(Disk::Full);
    world.reconfigure("synchronous = true", "synchronous = false");
    world.reconfigure("[http]\n", "[http]\ncheckpoint_policy = 'policy'\n");
    world.attest();

    world.stop();
    let settings = fs::read_to_string(world.path("HOME/node.toml")).unwrap();
    fs::write(world.path("HOME/node.toml"), settings.replace("synchronous = false", "synchronous = true"))
        .unwrap();
    assert!(world.run("run HOME").stderr.contains("can't have both"));
    assert!(world.run("doctor HOME").stdout.contains("can't start with both"));
}
