//! Faults at the moment at which a solo log grows or changes its key.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    net::{SocketAddr, TcpListener},
    sync::Arc,
    thread,
    time::Duration,
};

use jurat_council::CouncilHistory;
use jurat_store::{DataDir, Journal, StdFs};
use jurat_tests::{Finished, Http, Node, until_true};
use serde_json::Value;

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

/// Loses the founder while only its copy has the growth, and puts back one of its earlier directories.
fn lose_founder(earlier: &str) -> World {
    let mut world = World::new();
    play(&mut world, &["withhold", "back up", "take a snapshot", "withdraw"]);
    let requests = prepare_partners(&world);
    strand_change(&mut world, requests, &PARTNERS);
    world.replace("HOME", earlier);
    world
}

fn grow_from(earlier: &str) {
    let mut world = lose_founder(earlier);
    // This partner's history still shows a solo log.
    let restored = world.run("council rejoin HOME --council x --accept-risk --json");
    assert!(restored.success().json()["restored_size"].is_null(), "{restored:?}");
    world.run("council rejoin HOME").success();
    finish_growth(&mut world);
}

fn finish_growth(world: &mut World) {
    let _partners = PARTNERS.map(|name| world.launch(name));
    start_founder(world);
}

fn start_founder(world: &mut World) {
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
fn a_growth_waits_for_an_unmounted_copy() {
    let mut world = lose_founder("backup");
    let _partners = PARTNERS.map(|name| world.launch(name));
    world.set_disk(Disk::Unmounted);
    // The first attempt stores the history, and the second one finds it.
    for flags in ["--council unmounted/api/v1/council", ""] {
        let refused = world.run(&format!("council rejoin HOME {flags}"));
        assert!(
            refused.code != Some(0) && refused.stderr.contains("URL of one with --council"),
            "{refused:?}"
        );
    }
    world.set_disk(Disk::Sound);
    world.run(&format!("council rejoin HOME --council {COPY}/api/v1/council")).success();
    start_founder(&mut world);
}

#[test]
fn a_growth_survives_a_backup_with_asynchronous_settings() {
    let mut world = lose_founder("backup");
    make_asynchronous(&world);
    world.set_disk(Disk::Unmounted);
    let refused = world.run("council rejoin HOME --council unmounted/api/v1/council");
    assert!(refused.code != Some(0) && refused.stderr.contains("mount its disk"), "{refused:?}");

    world.set_disk(Disk::Sound);
    world.run("council rejoin HOME").success();
    finish_growth(&mut world);
}

fn make_asynchronous(world: &World) {
    let settings = fs::read_to_string(world.path("HOME/node.toml")).unwrap();
    assert!(settings.contains("synchronous = true"));
    fs::write(world.path("HOME/node.toml"), settings.replace("synchronous = true", "")).unwrap();
}

#[test]
fn a_restore_from_an_asynchronous_copy_warns_of_a_missed_growth() {
    let mut world = World::new();
    world.kill();
    world.replace("HOME", "backup");
    let warns = || world.run("council rejoin HOME").stderr.contains("if this log has grown");
    assert!(!warns());
    make_asynchronous(&world);
    assert!(warns());
}

/// Runs a command while a server at an address responds to every request with a status.
fn run_while_serving(world: &World, line: &str, address: SocketAddr, status: &Value) -> Finished {
    thread::scope(|scope| {
        let server = TcpListener::bind(address).unwrap();
        server.set_nonblocking(true).unwrap();
        let command = scope.spawn(|| world.run(line));
        while !command.is_finished() {
            if let Ok((mut client, _)) = server.accept() {
                BufReader::new(&client).lines().map_while(Result::ok).find(String::is_empty);
                let _ = write!(client, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{status}");
            }
            thread::sleep(Duration::from_millis(10));
        }
        command.join().unwrap()
    })
}

#[test]
fn a_growth_survives_a_partner_that_falsely_claims_to_have_it() {
    let mut world = lose_founder("backup");
    let address = SocketAddr::from(([127, 0, 0, 1], world.ports.base() + 6));
    let partner = world.launch("x");
    let ask = || Http::new(address).get("/status").ok().filter(|answer| answer.status == 200);
    until_true("the partner's status", || ask().is_some());
    let mut status = ask().unwrap().json();
    status["role"] = "member".into();
    drop(partner);

    let rejoin = run_while_serving(&world, "council rejoin HOME", address, &status);
    assert!(rejoin.code == Some(0) && rejoin.stderr.contains("restores it for them"), "{rejoin:?}");
    finish_growth(&mut world);
}

#[test]
fn a_growth_survives_the_loss_of_the_founder_and_a_partner() {
    let mut world = lose_founder("backup");
    let rejoin = world.run("council rejoin HOME --lost paper,z --stand-ins paper --accept-risk");
    assert!(rejoin.code == Some(0) && rejoin.stderr.contains("warning: lost members"), "{rejoin:?}");
    assert!(!rejoin.stderr.contains("no acknowledged entry"), "{rejoin:?}");
    let _survivors = ["x", "y"].map(|name| world.launch(name));
    start_founder(&mut world);
}

#[test]
fn a_growth_with_a_gap_asks_for_a_partner_or_a_receipt() {
    let mut world = World::new();
    play(&mut world, &["withhold"]);
    let requests = prepare_partners(&world);
    strand_change(&mut world, requests, &PARTNERS);
    world.replace("HOME", "backup");
    let refused = world.run("council rejoin HOME");
    assert!(refused.code == Some(3) && refused.stderr.contains("URL of a partner"), "{refused:?}");
    assert!(!refused.stderr.contains("new origin"), "{refused:?}");

    let file = world.promises.withheld.values().next().unwrap();
    world.run(&format!("council rejoin HOME --reach {file}.jurat")).success();
    finish_growth(&mut world);
}

fn open_data(world: &World) -> DataDir {
    let history =
        CouncilHistory::from_json(&fs::read(world.path(COPY).join("api/v1/council")).unwrap()).unwrap();
    let data = world.path("HOME/data");
    let owner = DataDir::owner(&StdFs, &data).unwrap();
    DataDir::open_for(Arc::new(StdFs), &data, history.genesis().network(), &owner).unwrap()
}

#[test]
fn a_growth_survives_a_foreign_journal() {
    let mut other = World::new();
    other.attest();
    other.kill();
    let foreign = Journal::read(&open_data(&other)).unwrap();
    let mut world = lose_founder("snapshot");
    // Without the node's own records, the journal would be refused as outdated first.
    {
        let data = open_data(&world);
        let records = [foreign.records(), Journal::read(&data).unwrap().records()].concat();
        Journal::open(&data).unwrap().journal.rotate(records.iter().map(Vec::as_slice)).unwrap();
    }
    let refused = world.run("run HOME --check");
    assert!(refused.stderr.contains("the journal is that of"), "{refused:?}");

    world.run("council rejoin HOME").success();
    finish_growth(&mut world);
}

#[test]
fn a_growth_that_the_partners_have_needs_no_copy() {
    let mut world = World::new();
    let requests = prepare_partners(&world);
    let _partners = PARTNERS.map(|name| world.launch(name));
    world.run(&format!("council submit {requests} --node NODE")).success();
    world.attest();
    world.kill();
    world.replace("HOME", "backup");
    world.set_disk(Disk::Unmounted);

    world
        .run(&format!("council rejoin HOME --council http://127.0.0.1:{}", world.ports.base() + 6))
        .success();
    world.run("council rejoin HOME").success();
    start_founder(&mut world);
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

#[test]
fn submitting_a_key_change_waits_until_the_successor_has_taken_over() {
    let world = World::new();
    let next = prepare_successor(&world);
    let successor = world.launch(&next);
    fs::copy(world.path(&next).join("paper.change"), world.path("paper.change")).unwrap();
    world.run("council submit paper.change --node NODE").success();
    let address = SocketAddr::from(([127, 0, 0, 1], world.port() + 2));
    let mut status = Http::new(address).get("/status").unwrap().json();

    // This successor never gets the last batches.
    drop(successor);
    status["role"] = "newcomer".into();
    let line = "council submit paper.change --node NODE --timeout 1";
    let submitted = run_while_serving(&world, line, address, &status);
    assert!(submitted.success().stderr.contains("has not taken over yet"), "{submitted:?}");
    let submitted = world.run(line);
    assert!(submitted.success().stderr.contains("doesn't respond: keep the old one"), "{submitted:?}");

    // Until the proxy is switched, the successor's public address leads to the old node. Its directory has its own.
    let submitted = run_while_serving(&world, line, address, &world.status());
    assert!(submitted.success().stderr.contains("leads to another node: keep the old"), "{submitted:?}");
    let config = world.path(&next).join("node.toml");
    let moved = fs::read_to_string(&config)
        .unwrap()
        .replace(&address.to_string(), &format!("127.0.0.1:{}", world.port() + 3));
    fs::write(config, moved).unwrap();
    let line = format!("council submit {next}/paper.change --node NODE --timeout 1");
    let submitted = run_while_serving(&world, &line, address, &world.status());
    assert!(submitted.success().stderr.contains("doesn't respond: keep the old one"), "{submitted:?}");
}
