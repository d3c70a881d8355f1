//! Clones of a node, damage to its synchronous copy, stores that misbehave, and the rehearsal of a restore.

use std::{collections::BTreeMap, fs, path::Path, thread};

use jurat_photo::Drawing;
use jurat_tests::{Attestor, Finished, Http, Node, until_true};
use tempfile::TempDir;

use super::{
    play,
    world::{COPY, Disk, World, submit},
};
use crate::publish::bucket::{Bucket, KEY_ID, REGION, SECRET, Trick};

/// Runs a clone beside the node, with writers at both, until one stops. Then restores the log, and checks every receipt.
pub(crate) fn clone_under_load(copy: &str) {
    let mut world = World::with_copy(copy);
    for race in 0..3 {
        world.stop();
        world.replace("clone", "HOME");
        world.start();
        let port = world.port() + 2;
        let clone = Node::start(&[], &world.path("clone"), &world.path("nodes.log"), |command| {
            command.arg(format!("--http-listen=127.0.0.1:{port}"));
            command.arg(format!("--peer-listen=127.0.0.1:{}", port + 1));
        });
        let nodes = [world.http(), Http::new(([127, 0, 0, 1], port).into())];
        until_true("the clone", || nodes[1].get("/readyz").is_ok_and(|answer| answer.status == 200));

        let responses: Vec<_> = thread::scope(|scope| {
            let write = |client: usize| {
                let names = (0..5).map(|number| format!("{race}-{client}-{number}"));
                let answers = names.filter_map(|name| submit(nodes[client % 2], &name, true).ok());
                let answers = answers.inspect(|answer| assert!(!answer.text().contains("the node stops")));
                answers.filter(|answer| answer.status == 200).map(|answer| answer.json()).collect::<Vec<_>>()
            };
            let clients: Vec<_> = (0..4).map(|client| scope.spawn(move || write(client))).collect();
            clients.into_iter().flat_map(|client| client.join().unwrap()).collect()
        });
        assert!(responses.len() >= 10, "the winner goes on");
        for response in &responses {
            world.promises.add(response);
        }
        let reason = |dir: &str| fs::read_to_string(world.path(dir).join("last-stop")).unwrap_or_default();
        until_true("the loser to stop", || (reason("HOME") + &reason("clone")).contains("clone"));

        drop(clone);
        world.kill();
        world.replace("HOME", "backup");
        world.restore();
        world.check();
    }
}

#[test]
fn a_clone_loses_no_receipt_with_a_directory() {
    clone_under_load(COPY);
}

/// Starts a store, and returns it with the arguments that make it a log's copy.
fn bucket(trick: Trick) -> (Bucket, String, TempDir) {
    let (store, dir) = (Bucket::start(), tempfile::tempdir().unwrap());
    store.state().trick = trick;
    let keys = dir.path().join("keys");
    fs::write(&keys, format!("aws_access_key_id = {KEY_ID}\naws_secret_access_key = {SECRET}\n")).unwrap();
    let arguments = format!("{} --copy-keys {} --copy-region {REGION}", store.url, keys.display());
    (store, arguments, dir)
}

fn init(world: &World, copy: &str) -> Finished {
    world.run(&format!("init other --name a --public https://localhost -k a.key --spare b.key --copy {copy}"))
}

#[test]
fn a_stalled_upload_is_repeated_in_time_and_does_no_harm_when_it_arrives() {
    for trick in [Trick::Honest, Trick::Careless] {
        let (store, copy, _keys) = bucket(trick);
        let mut world = World::with_copy(&copy);
        assert_eq!(
            world.run("doctor HOME").stdout.contains("no conditional writes"),
            trick == Trick::Careless
        );

        store.state().trick = Trick::Slow;
        world.attest();
        assert!(store.state().holds);
        store.state().trick = trick;
        let size = world.attest().1 + 1;
        let writes = store.state().writes["checkpoint"];
        store.state().holds = false;
        until_true("the late request", || store.state().writes["checkpoint"] > writes);
        until_true("the whole copy", || store.state().sizes.last() == Some(&size));
        assert_eq!(store.state().sizes.is_sorted(), trick == Trick::Honest);
        world.attest();
    }
}

#[test]
fn init_names_what_a_store_lacks() {
    let world = World::new();
    let (_store, copy, _keys) = bucket(Trick::ReadOnly);
    let refused = init(&world, &copy);
    assert!(
        refused.code == Some(3) && refused.stderr.contains("Denied; the credentials need s3:PutObject"),
        "{refused:?}"
    );

    let (_store, copy, _keys) = bucket(Trick::Unconditional);
    let made = init(&world, &copy);
    for said in [&made.success().stderr, &world.run("doctor other").stdout] {
        assert!(said.contains("no conditional writes") && said.contains("Amazon S3"), "{said}");
        assert!(said.contains("They are lost if"), "{said}");
    }
}

#[test]
fn a_store_that_checks_conditions_too_early_gets_the_warning_and_keeps_its_log() {
    let (store, copy, _keys) = bucket(Trick::Early);
    let mut world = World::with_copy(&copy);
    world.attest();
    assert!(world.run("doctor HOME").success().stdout.contains("not atomic"));
    assert!(world.log().contains("conditional writes are not atomic"));
    assert!(!store.state().files.keys().any(|name| name.starts_with("probe-")));

    let (_store, copy, _keys) = bucket(Trick::Early);
    assert!(init(&world, &copy).success().stderr.contains("not atomic"));
}

/// Fills a bundle, and then withholds an entry in the next one.
fn fill(world: &mut World) {
    let bo = Attestor::named("bo");
    let lines: String = (0..256).map(|n| bo.attest(&n.to_string()).to_envelope() + "\n").collect();
    world.http().post("/api/v1/attestations?wait=receipt", "application/x-ndjson", lines.as_bytes()).unwrap();
    play(world, &["withhold"]);
}

#[test]
fn fsck_and_the_scrubber_find_and_repair_a_damaged_copy() {
    let mut world = World::new();
    fill(&mut world);
    world.stop();
    assert!(world.run("log fsck HOME --json").success().json()["copy_files"].as_u64() > Some(512));

    let names = ["tile/entries/000", "tile/0/000", "decisions/0", "api/v1/council", "api/v1/redactions"];
    let copy = world.path(COPY);
    let damage = || {
        fs::remove_file(copy.join(names[0])).unwrap();
        for name in &names[1..] {
            fs::write(copy.join(name), "damage").unwrap();
        }
    };
    damage();
    let found = world.run("log fsck HOME");
    assert!(found.code == Some(1) && names.iter().all(|name| found.stdout.contains(name)), "{found:?}");
    assert_eq!(world.run("log fsck HOME --repair --json").success().json()["repaired"], names.len());

    damage();
    world.start();
    until_true("the repairs", || {
        names.iter().all(|name| fs::read(copy.join(name)).is_ok_and(|file| file != b"damage"))
    });
    world.stop();
    world.run("log fsck HOME").success();

    // Nothing is put into the place of a disk that is not mounted.
    world.set_disk(Disk::Unmounted);
    let missing = world.run("log fsck HOME --repair");
    assert!(
        missing.code == Some(1) && missing.stdout.contains("mount its disk") && !copy.exists(),
        "{missing:?}"
    );
}

#[test]
fn fsck_names_the_remedy_for_a_copy_that_it_cannot_compare() {
    let mut world = World::new();
    world.attest();
    world.stop();
    world.replace("sound", COPY);
    let fsck = |world: &World, dir: &str, code, words: &str| {
        let found = world.run(&format!("log fsck {dir} --repair"));
        assert!(found.code == Some(code) && found.stderr.contains(words), "{found:?}");
        assert!(!found.stdout.ends_with("sound\n") && !found.stdout.contains("repaired"), "{found:?}");
    };
    let checkpoint = world.path(COPY).join("checkpoint");
    fs::write(&checkpoint, "damage").unwrap();
    fsck(&world, "HOME", 1, "delete that file");
    fs::remove_file(&checkpoint).unwrap();
    fsck(&world, "HOME", 1, "start the node, which puts it back");
    fs::create_dir(&checkpoint).unwrap();
    fsck(&world, "HOME", 3, "its synchronous copy can't be used");

    // The node takes one entry, and its clone two others.
    world.replace("clone", "HOME");
    for count in [1, 2] {
        world.replace("loser", "HOME");
        world.replace("HOME", "clone");
        world.replace(COPY, "sound");
        world.start();
        (0..count).for_each(|_| drop(world.attest()));
        world.stop();
    }
    fsck(&world, "loser", 1, "a clone has the copy");
    world.run("log fsck HOME").success();
}

#[test]
fn fsck_and_the_scrubber_repair_the_lists_of_photos() {
    let mut world = World::new();
    let indexes = [1, 2].map(|seed| {
        fs::write(world.path(&format!("{seed}.png")), Drawing::new(seed, 300, 200).png()).unwrap();
        let line = format!("attest --photo {seed}.png --key desk.key --node NODE --json");
        world.run(&line).success().json()["index"].clone()
    });
    let folder = world.path(COPY).join("photos");
    // Stopping lets the upkeep finish.
    world.stop();
    let whole = files_below(&folder);
    let (list, exposing) = whole.iter().find(|(_, rows)| rows.len() == 80).unwrap();

    // A start trusts the lists if the signers cover the log, so only the scrubber finds this.
    whole
        .keys()
        .filter(|name| !name.ends_with("signers"))
        .for_each(|name| fs::write(name, "damage").unwrap());
    world.start();
    until_true("the repairs", || files_below(&folder) == whole);
    world.run(&format!("log withhold HOME {} --reason order", indexes[0])).success();
    world.stop();
    world.run("log fsck HOME").success();

    let sound = files_below(&folder);
    for name in sound.keys() {
        fs::remove_file(name).unwrap();
    }
    fs::write(list, exposing).unwrap();
    let found = world.run("log fsck HOME");
    for said in ["signers: is missing", "runs: is missing", "0: has an entry that is withheld"] {
        assert!(found.code == Some(1) && found.stdout.contains(said), "{found:?}");
    }
    world.run("log fsck HOME --repair").success();
    assert_eq!(files_below(&folder), sound);
}

#[test]
fn a_copy_that_has_gone_back_fails_the_rehearsal_until_the_running_node_has_filled_it() {
    let mut world = World::new();
    let earlier = world.attest().1 + 1;
    let copy = world.path(COPY);
    let files = ["decisions/0", "checkpoint"].map(|name| (name, fs::read(copy.join(name)).unwrap()));
    let size = world.attest().1 + 1;
    world.set_disk(Disk::Full);
    for (name, content) in files {
        fs::write(copy.join(name), content).unwrap();
    }
    let lossy = world.run("doctor backup");
    let said = format!("the copy has {earlier} entries, and the running node has acknowledged {size}");
    assert!(lossy.code == Some(1) && lossy.stdout.contains(&said), "{lossy:?}");

    world.set_disk(Disk::Sound);
    until_true("a receipt", || submit(world.http(), "later", true).unwrap().status == 200);
    assert!(world.run("doctor backup").success().stdout.contains("every entry would return"));

    world.stop();
    fs::remove_file(copy.join("checkpoint")).unwrap();
    let unknown = world.run("doctor backup --strict");
    assert!(unknown.code == Some(1) && unknown.stdout.contains("checkpoint is missing"), "{unknown:?}");
}

#[test]
fn damage_that_the_node_cannot_repair_fails_doctor() {
    let (store, copy, _keys) = bucket(Trick::Honest);
    let mut world = World::with_copy(&copy);
    let size = world.attest().1 + 1;
    world.stop();
    let tile = format!("tile/0/000.p/{size}");
    store.state().files.remove(&tile);
    store.state().trick = Trick::FullAt(tile.clone().leak());

    world.start();
    let has_problem = || world.status()["problems"].to_string().contains(&format!("{tile} is missing"));
    until_true("the problem", has_problem);
    let doctor = world.run("doctor HOME");
    assert!(doctor.code == Some(1) && doctor.stdout.contains("can't repair"), "{doctor:?}");
    store.state().trick = Trick::Honest;
    until_true("the repair", || !has_problem() && store.state().files.contains_key(&tile));
}

/// Returns the content of each file below a path.
fn files_below(path: &Path) -> BTreeMap<String, Vec<u8>> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| files_below(&entry.unwrap().path())).collect(),
        Err(_) => [(path.display().to_string(), fs::read(path).unwrap())].into(),
    }
}

#[test]
fn doctor_rehearses_a_restore_and_rejoin_spares_a_running_node() {
    let mut world = World::new();
    let size = world.attest().1 + 1;
    let files = |world: &World| ["backup", COPY].map(|dir| files_below(&world.path(dir)));
    let before = files(&world);
    let rehearsed = world.run("doctor backup");
    assert!(
        rehearsed.success().stdout.contains(&format!("every entry would return: {size} entries")),
        "{rehearsed:?}"
    );
    assert!(files(&world) == before);

    world.replace("drill", "backup");
    let refused = world.run("council rejoin drill --accept-risk");
    assert!(refused.code == Some(1) && refused.stderr.contains("--evict"), "{refused:?}");
    assert!(!world.path("drill/data").exists());
    let evicting = world.run("council rejoin drill --accept-risk --evict");
    assert!(evicting.success().stderr.contains("would fork the log"), "{evicting:?}");
    assert!(evicting.stderr.contains("Stop that node before you start this one"), "{evicting:?}");

    play(&mut world, &["withhold"]);
    let lossy = world.run("doctor backup");
    assert!(
        lossy.code == Some(1) && lossy.stdout.contains("is withheld, and this backup lacks it"),
        "{lossy:?}"
    );
    play(&mut world, &["back up"]);
    world.run("doctor backup").success();
    world.set_disk(Disk::Unmounted);
    assert!(world.run("doctor backup").success().stdout.contains("were not checked"));
    assert_eq!(world.run("doctor backup --strict").code, Some(1));
}

#[test]
fn a_clone_that_has_the_same_entry_with_another_date_stops_and_rejoins() {
    let mut world = World::new();
    world.stop();
    world.replace("snapshot", "HOME");
    world.replace("earlier", COPY);
    world.start();
    let first = submit(world.http(), "twice", true).unwrap().json();
    world.stop();

    // The snapshot orders the entry while it sees the copy as it was, and can't write to it.
    world.replace("later", COPY);
    world.replace("HOME", "snapshot");
    world.replace(COPY, "earlier");
    world.start();
    world.set_disk(Disk::Full);
    assert_eq!(submit(world.http(), "twice", true).unwrap().status, 503);
    world.stop();
    world.set_disk(Disk::Sound);
    world.replace(COPY, "later");

    assert!(!world.launch("HOME").wait().success());
    world.restore();
    assert_eq!(submit(world.http(), "twice", true).unwrap().json()["receipt"], first["receipt"]);
}
