//! Restores from a copy or a backup with damaged files.

use std::{collections::BTreeSet, fs, path::Path};

use jurat_tests::Attestor;
use serde_json::Value;

use crate::lifecycle::{
    play,
    world::{COPY, World, submit},
};

/// A way to damage a file.
pub(super) type Damage = fn(&Path);

pub(super) const DAMAGES: [Damage; 4] = [
    |file| fs::remove_file(file).unwrap(),
    |file| {
        // In a checkpoint, this is a letter of the last signature.
        let mut content = fs::read(file).unwrap();
        let place = content.len() - 9;
        content[place] = if content[place] == b'A' { b'B' } else { b'A' };
        fs::write(file, content).unwrap();
    },
    |file| fs::write(file, &fs::read(file).unwrap()[..7]).unwrap(),
    |file| fs::write(file, [fs::read(file).unwrap(), vec![0; 8192]].concat()).unwrap(),
];

/// Attests a number of files in one request.
fn attest_many(world: &mut World, count: usize) {
    let (bo, name) = (Attestor::named("bo"), world.new_name());
    let lines: String = (0..count).map(|n| bo.attest(&format!("{name}-{n}")).to_envelope() + "\n").collect();
    let path = "/api/v1/attestations?wait=receipt";
    assert_eq!(world.http().post(path, "application/x-ndjson", lines.as_bytes()).unwrap().status, 200);
}

#[test]
fn no_damage_to_a_file_that_can_be_computed_stops_a_restore() {
    let mut world = World::new();
    attest_many(&mut world, 260);
    play(&mut world, &["withhold", "back up"]);
    let saved = world.status()["log_size"].as_u64().unwrap();
    attest_many(&mut world, 260);
    play(&mut world, &["withdraw"]);
    let size = world.status()["log_size"].as_u64().unwrap();
    world.stop();
    world.replace("HOME", "backup");

    let copy =
        ["tile/0/000", "tile/0/001", &format!("tile/0/002.p/{}", size % 256), "tile/1/000.p/2", "checkpoint"]
            .map(|name| format!("{COPY}/{name}"));
    let backup = ["tile/0/000", &format!("tile/0/001.p/{}", saved % 256), "tile/1/000.p/1", "checkpoint"]
        .map(|name| format!("HOME/backup-log/{name}"));
    let files: Vec<_> = copy.iter().chain(&backup).map(|name| world.path(name)).collect();
    let assert_whole = |world: &World, case: &str| {
        let said = world.run("council rejoin HOME").stderr;
        assert!(
            said.contains(&format!("found: {size} entries")) && !said.contains("lost: the"),
            "{case}: {said}"
        );
    };
    for file in &files {
        let sound = fs::read(file).unwrap();
        for (number, damage) in DAMAGES.iter().enumerate() {
            damage(file);
            assert_whole(&world, &format!("damage {number} to {}", file.display()));
            fs::write(file, &sound).unwrap();
        }
    }

    // The rehearsal names the file, since the copy's readers need it.
    let sound = fs::read(&files[2]).unwrap();
    DAMAGES[0](&files[2]);
    let checked = world.run("doctor backup --strict");
    assert!(checked.code != Some(0) && checked.stdout.contains("tile/0/002"), "{checked:?}");
    fs::write(&files[2], sound).unwrap();

    // All tiles of hashes are damaged at once, and so is a bundle that the other source has.
    let tiles = files.iter().filter(|file| !file.ends_with("checkpoint"));
    tiles.zip(DAMAGES.iter().cycle()).for_each(|(file, damage)| damage(file));
    DAMAGES[1](&world.path("disk/copy/tile/entries/000"));
    assert_whole(&world, "all at once");
    world.restore();
    world.check();
}

#[test]
fn a_damaged_bundle_and_a_lost_tile_of_hashes_stop_no_restore_that_has_every_entry() {
    let mut world = World::new();
    world.attest();
    play(&mut world, &["back up"]);
    attest_many(&mut world, 260);
    let (file, index) = world.attest();
    world.stop();
    world.replace("HOME", "backup");
    world.replace("sound", COPY);

    let remove = DAMAGES[0];
    let first_length: Damage = |file| flip(file, 1);
    let first_entry: Damage = |file| flip(file, 20);
    let last = format!("001.p/{}", index + 1 - 256);
    let receipt = format!("--reach {file}.jurat");
    let cases: [(Damage, &str, Damage, &str, &str); 7] = [
        // The backup's shorter bundle has the first entry, and a shorter version in the copy all but the last.
        (first_entry, "000", remove, "0/000", ""),
        (first_entry, "000", DAMAGES[1], "0/000", ""),
        (first_entry, "000", remove, "1/000.p/1", ""),
        (first_length, &last, remove, &format!("0/{last}"), ""),
        (first_entry, &last, remove, "0/000", ""),
        (DAMAGES[1], &last, remove, &format!("0/{last}"), &receipt),
        (remove, &last, remove, &format!("0/{last}"), &receipt),
    ];
    for (of_bundle, bundle, of_tile, tile, reach) in cases {
        world.replace(COPY, "sound");
        of_bundle(&world.path(COPY).join("tile/entries").join(bundle));
        of_tile(&world.path(COPY).join("tile").join(tile));
        let said = world.run(&format!("council rejoin HOME {reach}")).stderr;
        let is_whole = said.contains(&format!("found: {} entries", index + 1)) && !said.contains("lost: the");
        assert!(is_whole, "bundle {bundle}, tile {tile}: {said}");
    }

    // The last entry is in no file, so only its receipt brings it back.
    assert!(!world.run("council rejoin HOME").stderr.contains("found:"));
    first_entry(&world.path(COPY).join("tile/entries/000"));
    remove(&world.path(COPY).join("tile/0/000"));
    world.run(&format!("council rejoin HOME --accept-risk {receipt}")).success();
    world.start();
    world.check();
}

/// Flips a bit in a file's byte.
fn flip(file: &Path, place: usize) {
    let mut content = fs::read(file).unwrap();
    content[place] ^= 1;
    fs::write(file, content).unwrap();
}

#[test]
fn a_nodes_own_tiles_supply_the_hashes_that_its_pruned_copy_has_lost() {
    let mut world = World::new();
    attest_many(&mut world, 260);
    world.stop();
    world.replace("snapshot", "HOME");
    world.start();
    let size = world.attest().1 + 1;
    world.stop();
    world.replace("HOME", "snapshot");
    for name in ["tile/entries/000", "tile/0/000", "tile/1/000.p/1"] {
        fs::remove_file(world.path(COPY).join(name)).unwrap();
    }
    let restored = world.run("council rejoin HOME --accept-risk");
    assert!(restored.success().stderr.contains(&format!("found: {size} entries")), "{restored:?}");
    world.start();
    world.check();
}

/// Damages a line in a file of batches, counted from its end.
fn damage_line(file: &Path, from_end: usize) {
    let mut lines: Vec<_> =
        fs::read_to_string(file).unwrap().lines().map(|line| format!("{line}\n")).collect();
    lines.iter_mut().nth_back(from_end).unwrap().insert(0, 'x');
    fs::write(file, lines.concat()).unwrap();
}

#[test]
fn a_lost_checkpoint_is_never_replaced_by_a_smaller_one_in_silence() {
    let mut world = World::new();
    let size = (0..4).map(|_| world.attest().1 + 1).max().unwrap();
    world.stop();
    world.run("backup HOME later").success();
    let whole = format!("found: {size} entries");

    // The first damage leaves the last batch readable. The second one leaves only the bundles as a sign of it.
    let damages: [Damage; 3] = [
        |file| damage_line(file, 2),
        |file| {
            let text = fs::read_to_string(file).unwrap();
            fs::write(file, &text[..=text.trim_end().rfind('\n').unwrap()]).unwrap();
        },
        |file| damage_line(file, 0),
    ];
    for (backup, folder, batches) in
        [("backup", COPY, "decisions/0"), ("later", "HOME/backup-log", "batches")]
    {
        world.replace("HOME", backup);
        let files = ["checkpoint", batches].map(|name| world.path(folder).join(name));
        let sound = files.clone().map(|file| fs::read(file).unwrap());
        for (of_checkpoint, of_batches) in (0..3).flat_map(|one| (0..3).map(move |other| (one, other))) {
            DAMAGES[of_checkpoint](&files[0]);
            damages[of_batches](&files[1]);
            let said = world.run("council rejoin HOME").stderr;
            let is_right = match (of_checkpoint, of_batches) {
                (_, 0) => said.contains(&whole),
                (0, _) if folder == COPY => {
                    said.contains(&format!("lost: the copy's entries from {} on", size - 1))
                }
                _ if folder == COPY => said.contains("seems to have more") && !said.contains("found:"),
                // The copy shows where the backup ends. Without it, the restore has to stop.
                _ => {
                    world.replace("alone", "HOME");
                    let settings = fs::read_to_string(world.path("alone/node.toml")).unwrap();
                    fs::write(world.path("alone/node.toml"), settings.split("[publish]").next().unwrap())
                        .unwrap();
                    let alone = world.run("council rejoin alone").stderr;
                    said.contains(&whole) && alone.contains("seems to have more") && !alone.contains("found:")
                }
            };
            assert!(is_right, "damages {of_checkpoint} and {of_batches} in {folder}: {said}");
            files.iter().zip(&sound).for_each(|(file, content)| fs::write(file, content).unwrap());
        }
    }

    // Any sound copy of the same checkpoint replaces it.
    world.replace("HOME", "backup");
    DAMAGES[1](&world.path(COPY).join("checkpoint"));
    damage_line(&world.path(COPY).join("decisions/0"), 0);
    for damage in [|_: &Path| (), DAMAGES[2], DAMAGES[0]] {
        damage(&world.path(COPY).join("checkpoint"));
        let said = world.run("council rejoin HOME --reach later/backup-log/checkpoint").stderr;
        assert!(said.contains(&whole) && !said.contains("lost: the copy's"), "{said}");
    }
}

/// Logs a number of entries in a batch each, and returns the responses with their receipts.
fn write_batches(world: &mut World, count: usize) -> Vec<Value> {
    let write = |_| {
        let response = submit(world.http(), &world.new_name(), true).unwrap().json();
        world.promises.add(&response);
        response
    };
    (0..count).map(write).collect()
}

/// Returns the sequence and the time of the batch in a response's receipt.
fn date_in(response: &Value) -> (u64, u64) {
    let stamp = response["receipt"].as_str().unwrap().lines().find(|line| line.starts_with("jurat.batch "));
    let numbers: Vec<u64> = stamp.unwrap().split(' ').skip(2).map(|word| word.parse().unwrap()).collect();
    (numbers[0], numbers[1])
}

/// Returns the sequences of the batches whose entries have other dates than in some earlier responses.
fn redated(world: &World, responses: &[Value]) -> BTreeSet<u64> {
    let mut sequences = BTreeSet::new();
    for earlier in responses {
        let path = format!("/api/v1/receipts/{}", earlier["leaf_hash"].as_str().unwrap());
        let (then, now) = (date_in(earlier), date_in(&world.http().get(&path).unwrap().json()));
        assert!(now.1 >= then.1, "a restore has dated an entry earlier");
        if now != then {
            sequences.insert(then.0);
        }
    }
    sequences
}

/// Returns the result of a backup's rehearsal.
fn restore_finding(world: &World, backup: &str) -> Value {
    let report = world.run(&format!("doctor {backup} --json")).stdout;
    let mut findings = report.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    findings.find(|finding| finding["check"] == "restore").unwrap()
}

#[test]
fn a_damaged_decision_costs_only_its_own_date() {
    let mut world = World::new();
    let mut responses = write_batches(&mut world, 4);
    play(&mut world, &["back up"]);
    responses.extend(write_batches(&mut world, 70));
    // The registry changes within the file that is lost below, and again after it.
    for (number, count) in [(1, 60), (2, 4)] {
        let [admin, member] = ["admin", "member"].map(|role| format!("{role}-{number}"));
        for name in [&admin, &member] {
            world.run(&format!("keygen --name {name} -o {name}.key")).success();
        }
        let keys =
            format!("--admin {admin}.key --team board={member}.key --key {admin}.key --key {member}.key");
        world
            .run(&format!("federation register fed:f{number} --name f --min-teams 1 {keys} --node NODE"))
            .success();
        responses.extend(write_batches(&mut world, count));
    }
    world.stop();
    let decisions = |world: &World, number: u64| world.path(COPY).join(format!("decisions/{number}"));

    // The backup has the batch that the copy has lost, and the copy has the one that the backup has lost.
    world.replace("HOME", "backup");
    damage_line(&decisions(&world, 0), 63);
    damage_line(&world.path("HOME/backup-log/batches"), 1);
    let said = world.run("council rejoin HOME").stderr;
    assert!(said.contains("found:") && !said.contains("lost: the"), "{said}");

    // Batch 54 is damaged, and the batches 65 to 128 are gone.
    damage_line(&decisions(&world, 0), 10);
    fs::remove_file(decisions(&world, 1)).unwrap();
    let sequences = responses.iter().map(|response| date_in(response).0);
    let lost: BTreeSet<_> = sequences.filter(|sequence| matches!(sequence, 54 | 65..=128)).collect();

    // The second restore reads what the first has published, and the third reads a backup of that.
    for backs_up in [false, true, false] {
        let restored = world.run("council rejoin HOME --accept-risk");
        assert!(restored.success().stderr.contains("can never grow"), "{restored:?}");
        world.start();
        let redated = redated(&world, &responses);
        assert!(redated.contains(&54) && redated.is_subset(&lost), "{redated:?}");
        world.check();
        if backs_up {
            world.run("backup HOME later").success();
            // A new backup ends the alarm, although it can't bring the decisions back.
            let [old, new] = ["backup", "later"].map(|backup| world.run(&format!("doctor {backup}")));
            assert!(old.code != Some(0) && old.stdout.contains("can never grow"), "{old:?}");
            assert!(new.success().stdout.contains("no new backup brings back"), "{new:?}");
            assert!(!new.stdout.contains("make a new backup"), "{new:?}");
            assert!(!old.stdout.contains("not every entry"), "{old:?}");
            let permanent = restore_finding(&world, "later");
            assert!(permanent["verdict"] == "warning" && permanent["needs_person"] == false, "{permanent}");

            // A damaged backup does not show what the node had.
            let file = world.path("later/backup-log/batches");
            let sound = fs::read(&file).unwrap();
            damage_line(&file, 0);
            let curable = restore_finding(&world, "later");
            assert!(curable["verdict"] == "wrong", "{curable}");
            assert!(curable["found"].as_str().unwrap().contains("entries would return, but"), "{curable}");
            fs::write(file, sound).unwrap();
        }
        world.stop();
        world.replace("HOME", if backs_up { "later" } else { "backup" });
    }
}

#[test]
fn an_outdated_checkpoint_never_shortens_a_restore_in_silence() {
    let mut world = World::new();
    let outdated = fs::read(world.path(COPY).join("checkpoint")).unwrap();
    let responses = write_batches(&mut world, 130);
    let last = responses.last().unwrap();
    let size = last["index"].as_u64().unwrap() + 1;
    fs::write(world.path("last.jurat"), last["receipt"].as_str().unwrap()).unwrap();
    world.stop();
    world.replace("HOME", "backup");
    world.replace("sound", COPY);

    let whole = format!("found: {size} entries");
    let short = format!("lost: the copy's entries from {} on", size - 1);
    let remove = DAMAGES[0];
    let cases: [(Damage, _, &str); 4] = [
        (|file| damage_line(file, 1), "decisions/2", &whole),
        (remove, "decisions/1", &whole),
        (|file| damage_line(file, 0), "decisions/2", &short),
        (remove, "decisions/2", "later entries without a decision"),
    ];
    for (damage, name, expected) in cases {
        world.replace(COPY, "sound");
        fs::write(world.path(COPY).join("checkpoint"), &outdated).unwrap();
        damage(&world.path(COPY).join(name));
        let said = world.run("council rejoin HOME").stderr;
        assert!(said.contains(expected), "{name}, {expected}: {said}");

        let said = world.run("council rejoin HOME --reach last.jurat").stderr;
        assert!(said.contains(&whole), "{said}");
        assert!(!said.contains("lost: the copy's") && !said.contains("later entries"), "{said}");
    }
    let rehearsed = world.run("doctor backup").stdout;
    assert!(rehearsed.contains("except those that lack a decision"), "{rehearsed}");
}

#[test]
fn a_damaged_bundle_is_pieced_together_from_its_shorter_versions_and_from_receipts() {
    let mut world = World::new();
    write_batches(&mut world, 3);
    let (file, index) = world.attest();
    world.stop();
    let bundle = world.path(COPY).join(format!("tile/entries/000.p/{}", index + 1));
    let sound = fs::read(&bundle).unwrap();
    world.replace("HOME", "backup");

    // Only the last entry is in no other file. These damages, to the first entry's length and to its content, spare it.
    let whole = format!("found: {} entries", index + 1);
    for place in [0, 1, 5] {
        let mut flipped = sound.clone();
        flipped[place] ^= 1;
        fs::write(&bundle, flipped).unwrap();
        let said = world.run("council rejoin HOME").stderr;
        assert!(said.contains(&whole) && !said.contains("lost: any withholding"), "byte {place}: {said}");
    }
    let rehearsed = world.run("doctor backup --strict");
    assert!(rehearsed.code != Some(0) && rehearsed.stdout.contains("is damaged"), "{rehearsed:?}");

    for damage in &DAMAGES[..3] {
        fs::write(&bundle, &sound).unwrap();
        damage(&bundle);
        let said = world.run("council rejoin HOME").stderr;
        assert!(said.contains(&format!("no copy has entry {index}")) && !said.contains("found:"), "{said}");
        let said = world.run(&format!("council rejoin HOME --reach {file}.jurat")).stderr;
        assert!(said.contains(&whole) && said.contains("the copy lacks files"), "{said}");
    }
    world.run(&format!("council rejoin HOME --accept-risk --reach {file}.jurat")).success();
    world.start();
    world.check();
}

#[test]
fn a_withholding_survives_a_lost_list_and_a_damaged_bundle_or_is_reported() {
    let mut world = World::new();
    let [first, last] = [(); 2].map(|()| world.attest().1);
    play(&mut world, &["back up"]);
    for index in [first, last] {
        world.run(&format!("log withhold HOME {index} --reason order")).success();
    }
    world.stop();
    world.replace("HOME", "backup");
    let bundle = world.path(COPY).join(format!("tile/redacted/000.p/{}", last + 1));
    let sound = fs::read(&bundle).unwrap();
    fs::write(&bundle, &sound[..sound.len() - 1]).unwrap();

    let stays = |said: &str, index| said.contains(&format!("entry {index} stays withheld"));
    let loss = format!("lost: any withholding among the entries 0 to {last}");
    let said = world.run("council rejoin HOME").stderr;
    assert!(stays(&said, first) && stays(&said, last) && !said.contains(&loss), "{said}");

    for damage in [DAMAGES[2], DAMAGES[0]] {
        damage(&world.path(COPY).join("api/v1/redactions"));
        let said = world.run("council rejoin HOME").stderr;
        assert!(stays(&said, first) && said.contains(&loss), "{said}");
    }
}

#[test]
fn a_bundle_that_is_pieced_together_publishes_no_withheld_entry_in_silence() {
    let mut world = World::new();
    let (saved, first) = world.attest();
    play(&mut world, &["back up"]);
    world.run(&format!("log withhold HOME {first} --reason order")).success();
    world.promises.withheld.insert(first, saved);
    play(&mut world, &["withhold"]);
    let (file, last) = world.attest();
    world.stop();
    world.replace("HOME", "backup");
    let withheld = world.promises.withheld.values().next_back().unwrap();
    let rejoin = format!("council rejoin HOME --reach {withheld}.jurat {file}.jurat");
    let loss = format!("lost: any withholding among the entries 0 to {last}");

    let bundles = world.path(COPY).join("tile/redacted/000.p");
    fs::remove_file(bundles.join((last + 1).to_string())).unwrap();
    let said = world.run(&rejoin).stderr;
    assert!(said.contains("found:") && !said.contains(&loss), "{said}");

    // The backup has the first entry, and only a shorter version of the bundle shows that it is withheld.
    fs::remove_file(world.path(COPY).join("api/v1/redactions")).unwrap();
    let said = world.run(&rejoin).stderr;
    assert!(said.contains(&format!("entry {first} stays withheld")), "{said}");

    fs::remove_dir_all(bundles).unwrap();
    let said = world.run(&rejoin).stderr;
    assert!(said.contains("found:") && said.contains(&loss), "{said}");
}
