//! The things that happen to a solo log. Each leaves its node running, unless the log's key is lost.

use std::{fs, path::Path};

use jurat_tests::{Node, until_true};

use super::world::{COPY, Disk, World};

/// The nodes with which the log grows.
pub(super) const PARTNERS: [&str; 3] = ["x", "y", "z"];
/// Length of a holiday, which is longer than posts are kept.
pub(super) const HOLIDAY_DAYS: i64 = 9;

pub(super) struct Operation {
    pub(super) name: &'static str,
    /// Its frequency among the possible operations.
    pub(super) weight: u32,
    pub(super) is_possible: fn(&World) -> bool,
    pub(super) run: fn(&mut World),
}

const fn operation(
    name: &'static str,
    weight: u32,
    is_possible: fn(&World) -> bool,
    run: fn(&mut World),
) -> Operation {
    Operation { name, weight, is_possible, run }
}

pub(super) const OPERATIONS: &[Operation] = &[
    operation("write", 2, always, |world| world.under_load(|_| {})),
    operation("withdraw", 2, has_copy, withdraw),
    operation("withhold", 2, has_copy, withhold),
    operation("back up", 3, always, back_up),
    operation("kill", 2, always, kill),
    operation("lose the disk", 3, always, lose_disk),
    operation("take a snapshot", 2, always, take_snapshot),
    operation("roll back", 3, always, roll_back),
    operation("unmount the copy", 2, has_copy, |world| {
        world.under_load(|world| world.set_disk(Disk::Unmounted));
    }),
    operation("fill the copy", 2, has_copy, |world| world.under_load(|world| world.set_disk(Disk::Full))),
    operation("repair the copy", 8, |world| !has_copy(world), repair_copy),
    operation("take a holiday", 3, |world| has_copy(world) && world.day < 3 * HOLIDAY_DAYS, take_holiday),
    operation("change the key", 2, |world| has_copy(world) && world.generation < 2, change_key),
    operation("grow", 2, |world| has_copy(world) && world.trace.len() > 8, grow),
];

const fn always(_: &World) -> bool {
    true
}

fn has_copy(world: &World) -> bool {
    world.disk == Disk::Sound
}

fn withdraw(world: &mut World) {
    let (file, _) = world.attest();
    world.run(&format!("withdraw {file} --reason staged --key desk.key --node NODE")).success();
    world.promises.withdrawn.push(file);
}

fn withhold(world: &mut World) {
    let (file, index) = world.attest();
    let quoted = format!("\"{file}\"");
    until_true("the copy to have the entry", || is_below(&world.path(COPY), quoted.as_bytes()));
    let withheld = world.run(&format!("log withhold HOME {index} --reason order"));
    assert!(withheld.success().stderr.contains("backup"), "{withheld:?}");
    assert!(!is_below(&world.path(COPY), quoted.as_bytes()));
    world.promises.withheld.insert(index, file);
    world.has_new_withholding = true;
}

/// Returns true if a file below a path contains these bytes.
fn is_below(path: &Path, bytes: &[u8]) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| is_below(&entry.path(), bytes)),
        Err(_) => fs::read(path).is_ok_and(|content| memchr::memmem::find(&content, bytes).is_some()),
    }
}

fn back_up(world: &mut World) {
    fs::remove_dir_all(world.path("backup")).unwrap();
    let size = world.run("backup HOME backup --json").success().json()["log_size"].as_u64().unwrap();
    world.backed_up = world.generation;
    // A node that was rolled back while its copy was away has only a part of the log.
    world.has_new_withholding = world.promises.withheld.keys().any(|index| *index >= size);
}

fn kill(world: &mut World) {
    world.under_load(World::kill);
    world.start();
}

fn lose_disk(world: &mut World) {
    world.under_load(World::kill);
    world.replace("HOME", "backup");
    world.restore();
}

/// Saves the disk of a busy node, as a hosting provider does.
fn take_snapshot(world: &mut World) {
    world.under_load(World::kill);
    world.replace("snapshot", "HOME");
    world.start();
}

fn roll_back(world: &mut World) {
    world.under_load(World::kill);
    world.replace("HOME", "snapshot");
    world.start();
}

fn take_holiday(world: &mut World) {
    world.stop();
    world.day += HOLIDAY_DAYS;
    world.start();
}

fn repair_copy(world: &mut World) {
    world.set_disk(Disk::Sound);
    world.settle();
}

fn places(port: u16) -> String {
    format!("--council NODE --http 127.0.0.1:{port} --peer 127.0.0.1:{}", port + 1)
}

/// Prepares a successor with a signed request, and returns its directory.
pub(super) fn prepare_successor(world: &World) -> String {
    let next = format!("paper-{}", world.generation + 1);
    let places = places(world.port() + 2);
    world
        .run(&format!(
            "council replace {next} --member paper --name paper {places} --from HOME --key spare.key"
        ))
        .success();
    world.run(&format!("council sign {next}/paper.change HOME")).success();
    next
}

/// Stops the old node once its successor keeps the log.
pub(super) fn hand_over(world: &mut World, successor: Node) {
    let former = world.node.replace(successor).unwrap();
    world.generation += 1;
    world.settle();
    assert!(former.stop().success());
}

fn change_key(world: &mut World) {
    let next = prepare_successor(world);
    let successor = world.launch(&next);
    world.under_load(|world| {
        world.run(&format!("council submit {next}/paper.change --node NODE")).success();
    });
    hand_over(world, successor);

    // The old key's snapshot knows nothing of the change, but the copy does.
    assert!(!world.launch("snapshot").wait().success());
    assert!(
        fs::read_to_string(world.path("snapshot/last-stop")).unwrap().contains("behind its published copy")
    );
    take_snapshot(world);
}

/// Prepares the directories of [`PARTNERS`], and returns their signed requests.
pub(super) fn prepare_partners(world: &World) -> &'static str {
    for (name, offset) in PARTNERS.into_iter().zip([6, 8, 10]) {
        world
            .run(&format!("council join {name} --name {name} {}", places(world.ports.base() + offset)))
            .success();
    }
    let requests = "x/x.change y/y.change z/z.change";
    world.run(&format!("council sign {requests} HOME")).success();
    requests
}

fn grow(world: &mut World) {
    let requests = prepare_partners(world);
    let _partners = PARTNERS.map(|name| world.launch(name));
    world.under_load(|world| {
        world.run(&format!("council submit {requests} --node NODE")).success();
    });

    // A council waits for no copy.
    world.set_disk(Disk::Full);
    world.attest();
    world.set_disk(Disk::Sound);
    world.has_ended = true;
}
