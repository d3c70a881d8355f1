//! Faults at the moment at which a solo log grows or changes its key.

use std::fs;

use jurat_tests::{Node, until_true};

use super::{
    operations::{PARTNERS, hand_over, prepare_partners, prepare_successor},
    play,
    world::{COPY, Disk, World, submit},
};

/// Has a change ordered while the copy is full, so that its newcomers don't learn of it. Returns their nodes.
fn hold_change(world: &mut World, requests: &str, newcomers: &[&str]) -> Vec<Node> {
    world.run(&format!("council submit {requests} --node NODE --timeout 0"));
    world.set_disk(Disk::Full);
    let nodes = newcomers.iter().map(|name| world.launch(name)).collect();
    until_true("the change to be ordered", || world.status()["epoch"] == 1);
    nodes
}

/// Kills the node once its copy has a change, and none of the newcomers has.
fn strand_change(world: &mut World, requests: &str, newcomers: &[&str]) {
    drop(hold_change(world, requests, newcomers));
    world.set_disk(Disk::Sound);
    until_true("the copy to have the change", || world.run("council show NODE --json").json()["epoch"] == 1);
    world.kill();
}

/// Loses the founder while only its copy has the growth, and continues from one of its earlier directories.
fn grow_from(earlier: &str) {
    let mut world = World::new();
    play(&mut world, &["withhold", "back up", "take a snapshot", "withdraw"]);
    let requests = prepare_partners(&world);
    strand_change(&mut world, requests, &PARTNERS);
    world.replace("HOME", earlier);

    // This partner's history still shows a solo log.
    let restored = world.run("council rejoin HOME --council x --accept-risk --json");
    assert!(restored.success().json()["restored_size"].is_null(), "{restored:?}");
    world.run("council rejoin HOME").success();

    let _partners = PARTNERS.map(|name| world.launch(name));
    world.node = Some(world.launch("HOME"));
    // The founder may have voted in the council's first epoch, so it needs another.
    until_true("the founder to rejoin", || {
        let status = world.status();
        status["role"] == "member" && status["epoch"] == 2
    });
    world.attest();
    world.check();
}

#[test]
fn a_growth_that_only_the_copy_has_survives_a_lost_disk() {
    grow_from("backup");
}

#[test]
fn a_growth_that_only_the_copy_has_survives_a_rollback() {
    grow_from("snapshot");
}

#[test]
fn a_growth_that_the_copy_lacks_is_submitted_again() {
    let mut world = World::new();
    play(&mut world, &["withdraw"]);
    let requests = prepare_partners(&world);
    let _partners = hold_change(&mut world, requests, &PARTNERS);
    world.kill();
    world.set_disk(Disk::Sound);
    world.replace("HOME", "backup");
    world.restore();

    world.run(&format!("council submit {requests} --node NODE")).success();
    world.attest();
    world.check();
}

#[test]
fn a_key_change_that_only_the_copy_has_ends_the_old_key() {
    let mut world = World::new();
    play(&mut world, &["withdraw"]);
    let next = prepare_successor(&world);
    strand_change(&mut world, &format!("{next}/paper.change"), &[&next]);
    world.replace("HOME", "backup");
    let refused = world.run("council rejoin HOME --council genesis.json --accept-risk");
    assert!(refused.code == Some(1) && refused.stderr.contains("the log's current key"), "{refused:?}");

    world.generation += 1;
    world.restore();
    world.attest();
    world.check();
}

#[test]
fn a_successor_needs_its_copy_and_its_data() {
    let mut world = World::new();
    let next = prepare_successor(&world);
    let settings = world.path(&next).join("node.toml");
    fs::write(&settings, fs::read_to_string(&settings).unwrap().replace(COPY, "mount")).unwrap();
    let successor = world.launch(&next);
    // Away from the successor's directory, the request changes the council and nothing else.
    fs::copy(world.path(&next).join("paper.change"), world.path("paper.change")).unwrap();
    world.run("council submit paper.change --node NODE").success();

    let _former = world.node.replace(successor);
    world.generation += 1;
    until_true("the successor's seat", || world.status()["role"] == "solo");
    let refused = submit(world.http(), "refused", true).unwrap();
    assert!(refused.text().contains("the copy is missing"), "{}", refused.text());
    fs::rename(world.path(COPY), world.path("mount")).unwrap();
    world.settle();
    world.attest();

    world.stop();
    fs::remove_dir_all(world.path("HOME/data")).unwrap();
    let refused = world.run("run HOME --check");
    assert!(refused.stderr.contains("has no data, and this is a solo log"), "{refused:?}");
}

#[test]
fn a_replaced_node_does_not_doubt_its_successors_vote() {
    let mut world = World::new();
    let next = prepare_successor(&world);
    let successor = world.launch(&next);
    world.run(&format!("council submit {next}/paper.change --node NODE")).success();
    until_true("the link to the successor", || {
        let status = world.status();
        status["role"] == "former member" && status["members"][0]["connected"] == true
    });
    let doctor = world.run("doctor HOME").stdout;
    assert!(doctor.contains("was removed") && !doctor.contains("can't vote"), "{doctor}");
    hand_over(&mut world, successor);
}
