//! A mirror tracks changes of a council's members, by proven links alone.

use std::{
    fs,
    io::{Read, Write},
    net::TcpListener,
    path::Path,
    thread,
    time::Duration,
};

use jurat_tests::{Attestor, Council, Http, Node, Ports, jurat, path, until, until_true};
use serde_json::Value;

use super::{Mirror, attest, hex};

/// Lets members sign a change, and submits it.
fn change(change: &str, signers: &[&Path], node: &str) {
    for signer in signers {
        jurat(["council", "sign", change, path(signer)]).success();
    }
    jurat(["council", "submit", change, "--node", node]).success();
}

fn until_epoch(mirror: &Mirror, epoch: u64, least: u64) {
    until(&format!("epoch {epoch} with {least} entries"), || {
        let shown = mirror.shown();
        let is = shown["epoch"] == epoch && shown["log_size"].as_u64() >= Some(least);
        if is { Ok(()) } else { Err(format!("{shown}\n{}", mirror.log())) }
    });
}

fn until_receipt(council: &Council, file: &str) {
    let envelope = Attestor::named("lab.example/ana").attest(file).to_envelope();
    let target = "/api/v1/attestations?wait=receipt";
    until_true("a receipt", || {
        let answer = council.http(1).post(target, "application/json", envelope.as_bytes());
        answer.is_ok_and(|answer| answer.status == 200)
    });
}

/// Asserts that a mirror with this history copies nothing from a source whose checkpoint retired keys could have signed.
fn assert_superseded(source: &Path, history: &Path) {
    let mirror = Mirror::new();
    jurat(["mirror", "add", path(mirror.path()), path(source), "--council", path(history)]).success();
    let synced = jurat(["mirror", "sync", path(mirror.path()), "--json"]).json();
    let error = synced["sources"][0]["last_error"].as_str().unwrap_or_default();
    assert!(synced["log_size"].is_null() && error.contains("the source is behind"), "{synced}");
}

/// Serves a checkpoint of an unknown epoch, and never finishes sending the council's history.
fn slow_liar(checkpoint: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let checkpoint = checkpoint.clone();
            thread::spawn(move || {
                let mut request = [0; 4096];
                let read = stream.read(&mut request).unwrap_or(0);
                let is_history = String::from_utf8_lossy(&request[..read]).contains("/api/v1/council");
                let length = if is_history { 16_000_000 } else { checkpoint.len() };
                let head =
                    format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n");
                let mut sent = stream.write_all(head.as_bytes());
                if !is_history {
                    sent = sent.and_then(|()| stream.write_all(checkpoint.as_bytes()));
                }
                while is_history && sent.is_ok() {
                    // Fast enough for a source of tiles.
                    sent = stream.write_all(&[b' '; 8192]);
                    thread::sleep(Duration::from_millis(100));
                }
            });
        }
    });
    url
}

#[test]
fn a_source_that_is_slow_to_tell_of_a_council_holds_nobody_up_for_long() {
    let council = Council::start();
    attest(&council, 0..5);
    council.until_same_log(5);
    let checkpoint = council.http(0).get("/checkpoint").unwrap().text().to_owned();
    assert!(checkpoint.contains("\njurat.batch 0 "), "{checkpoint}");
    let liar = slow_liar(checkpoint.replace("\njurat.batch 0 ", "\njurat.batch 9 "));
    let (mut mirror, node) = (Mirror::new(), council.url(1));
    let genesis = council.members()[0].dir.join("genesis.json");
    jurat(["mirror", "add", path(mirror.path()), &liar, &node, "--council", path(&genesis)]).success();
    mirror.start();
    until_epoch(&mirror, 0, 5);
    // The next round begins once this one has given up on the source.
    attest(&council, 5..9);
    until_epoch(&mirror, 0, 9);
    // In a round in which the liar's thread pauses, it is given up for another reason.
    until("the history to be given up", || {
        let source = mirror.shown()["sources"][0].clone();
        let error = source["last_error"].as_str().unwrap();
        if error.contains("did not come within 6 s") { Ok(()) } else { Err(source.to_string()) }
    });
}

#[test]
fn a_mirror_goes_along_with_a_council_that_changes() {
    let council = Council::start();
    let members = council.members();
    let dirs: Vec<&Path> = members.iter().map(|member| &*member.dir).collect();
    let (network, node) = (council.network().0.to_string(), council.url(1));
    attest(&council, 0..20);
    council.until_same_log(20);

    // With the network's id pinned, the history may come from any source.
    let mut mirror = Mirror::new();
    let follow = ["mirror", "add", path(mirror.path()), &node, "--council", &node, "--json", "--network"];
    let other = network.replace(|digit: char| digit.is_ascii_digit(), "0");
    assert_eq!(jurat(follow.iter().chain(&[&*other])).code, Some(1));
    let added = jurat(follow.iter().chain(&[&*network])).success().json();
    assert_eq!((&added["network"], &added["epoch"]), (&Value::from(&*network), &0.into()));
    mirror.start();
    until_epoch(&mirror, 0, 20);
    // One mirror tracks the council from the genesis on; the other trusts the first members for ever.
    let (copy, genesis) = (format!("http://{}/logs/{}", mirror.address, hex(council.origin())), dirs[0]);
    let genesis = genesis.join("genesis.json");
    let mut second = Mirror::new();
    jurat(["mirror", "add", path(second.path()), &copy, "--council", path(&genesis)]).success();
    second.start();
    let mut stiff = Mirror::new();
    stiff.add(council.policy_path(), &[&copy]).success();
    stiff.start();
    stiff.until_size(20);
    let frozen = Mirror::new();
    frozen.add(council.policy_path(), &[&copy]).success();
    jurat(["mirror", "sync", path(frozen.path())]).success();

    // One member joins, one leaves, and one dies. The first policy's quorum can no longer be reached.
    let (ports, paper) = (Ports::reserve(), council.dir().join("paper"));
    let [peer, http] = [1, 0].map(|port| format!("127.0.0.1:{}", ports.base() + port));
    let join = ["council", "join", path(&paper), "--name", "paper", "--council", path(dirs[0])];
    let joins = jurat(join.iter().chain(&["--peer", &peer, "--http", &http, "--json"])).success().json();
    change(joins["change"].as_str().unwrap(), &dirs[..3], &node);
    let _newcomer = Node::start(&[], &paper, &council.dir().join("paper.log"), |_| {});
    // The size at which an epoch ends belongs to that epoch: the next one begins with the next entry.
    until_epoch(&mirror, 1, 22);
    until_receipt(&council, "after one joined");
    until_epoch(&mirror, 1, 23);
    // Each signer asks its own node for the council, and a receipt does not need all of them.
    for signer in [council.http(2), council.http(3), Http::new(http.parse().unwrap())] {
        until_true("each signer to be in epoch 1", || {
            signer.get("/status").is_ok_and(|status| status.json()["epoch"] == 1)
        });
    }
    let leave = council.dir().join("leave.change");
    let leaves = ["council", "leave", "--member", "node-1", "--council", &node, "-o", path(&leave)];
    jurat(leaves).success();
    change(path(&leave), &[dirs[1], dirs[2], dirs[3], &paper], &node);
    until_true("node-1 to leave", || {
        council.status(0).is_some_and(|status| status["role"] == "former member")
    });
    council.kill(2);
    until_receipt(&council, "after one left");
    let grown = council.status(1).unwrap()["log_size"].as_u64().unwrap();
    until_epoch(&mirror, 2, grown);
    until_epoch(&second, 2, grown);
    // The mirror keeps the history even when all sources are gone.
    mirror.kill();
    for member in council.running() {
        council.kill(member);
    }
    mirror.start();
    until_epoch(&mirror, 2, grown);
    until("the old policy to be too old", || {
        let source = stiff.shown()["sources"][0].clone();
        let error = source["last_error"].as_str().unwrap_or_default();
        if error.contains("2 of the 3 needed cosignatures") { Ok(()) } else { Err(source.to_string()) }
    });
    assert!(stiff.shown()["log_size"].as_u64() < Some(grown));

    // An altered history, one of another council, and a missing one: each is reported, and nothing is copied.
    let copied = mirror.copy(council.origin());
    let history = fs::read_to_string(copied.join("api/v1/council")).unwrap();
    assert_superseded(&frozen.copy(council.origin()), &copied.join("api/v1/council"));
    for (told, said) in [
        (Some(history.replacen("\"paper\"", "\"pager\"", 1)), "the file was altered"),
        (Some("{}".into()), "not a council's history"),
        (None, "the source has no history of it"),
    ] {
        match told {
            Some(told) => fs::write(copied.join("api/v1/council"), told).unwrap(),
            None => fs::remove_file(copied.join("api/v1/council")).unwrap(),
        }
        let new = Mirror::new();
        jurat(["mirror", "add", path(new.path()), path(&copied), "--council", path(&genesis)]).success();
        let synced = jurat(["mirror", "sync", path(new.path()), "--json"]);
        assert_eq!((synced.code, &synced.json()["log_size"]), (Some(3), &Value::Null), "{said}");
        let error = synced.json()["sources"][0]["last_error"].clone();
        assert!(error.as_str().unwrap().contains(said), "{error}");
    }
}
