//! Restores and withholdings say what has happened, and no more.

use std::fs;

use super::damage::DAMAGES;
use crate::lifecycle::{
    play,
    world::{COPY, Disk, World},
};

const RESTORE: &str = "council rejoin HOME --accept-risk";

#[test]
fn withholding_succeeds_only_once_a_running_nodes_copy_lacks_the_entry() {
    let mut world = World::new();
    let [first, second] = [(); 2].map(|()| world.attest().1);
    let pending = format!("may still have the withheld entry {first}");
    let is_listed = |world: &World| world.status()["problems"].to_string().contains(&pending);

    world.set_disk(Disk::Full);
    let late = world.run(&format!("log withhold HOME {first} --reason order"));
    assert!(late.code == Some(3) && late.stderr.contains("copy may still have it"), "{late:?}");
    assert_eq!(world.http().get(&format!("/records?start={first}&count=1")).unwrap().status, 451);
    assert!(is_listed(&world));
    world.set_disk(Disk::Sound);
    jurat_tests::until_true("the copy to drop the entry", || !is_listed(&world));

    world.stop();
    let early = world.run(&format!("log withhold HOME {second} --reason order"));
    assert!(early.success().stderr.contains("changes at its next start"), "{early:?}");
}

#[test]
fn a_backups_settings_and_withheld_list_are_checked_and_all_of_it_is_listed() {
    let mut world = World::new();
    play(&mut world, &["withhold", "withhold", "back up"]);
    let indexes: Vec<u64> = world.promises.withheld.keys().copied().collect();
    world.run(&format!("log withhold HOME {} --undo", indexes[0])).success();
    world.stop();

    for (name, warning) in
        [("withheld", "the withheld list was damaged"), ("node.toml", "node.toml has changed")]
    {
        world.replace("cut", "backup");
        let file = world.path("cut").join(name);
        let text = fs::read_to_string(&file).unwrap();
        fs::write(&file, &text[..=text.trim_end().rfind('\n').unwrap()]).unwrap();
        let checked = world.run("doctor cut");
        assert!(checked.code == Some(1) && checked.stdout.contains("damaged or edited"), "{checked:?}");
        assert!(world.run("council rejoin cut").stderr.contains(warning), "{name}");
    }

    // The operator's own additions are no damage.
    world.replace("HOME", "backup");
    world.run("log withhold HOME 0 --reason later").success();
    let said = world.run("council rejoin HOME").stderr;
    assert!(!said.contains("warning"), "{said}");
    for index in indexes.iter().chain([&0]) {
        assert!(said.contains(&format!("entry {index} stays withheld")), "{said}");
    }
}

#[test]
fn a_restore_uses_the_intact_files_of_a_backup_and_names_the_step_that_is_left() {
    let mut world = World::new();
    // Only the backup has this entry.
    play(&mut world, &["withhold", "back up"]);
    world.stop();
    world.replace("HOME", "backup");
    for name in ["from-backup", "backup-log/checkpoint", "backup-log/batches"] {
        DAMAGES[0](&world.path("HOME").join(name));
    }
    let checkpoint = world.path(COPY).join("checkpoint");
    DAMAGES[1](&checkpoint);

    let restored = world.run(RESTORE);
    assert!(restored.code == Some(3) && restored.stderr.contains("the log is restored, but"), "{restored:?}");
    assert!(!restored.stdout.contains("start the node") && !world.path("HOME/backup-log").exists());
    fs::remove_file(checkpoint).unwrap();
    world.start();
    world.check();
}
