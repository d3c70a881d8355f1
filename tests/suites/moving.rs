//! Members announce their new addresses, and no other member is restarted or reconfigured.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr, TcpListener},
};

use jurat_tests::{Attestor, Council, jurat, path, until_true};

/// Starts a member that listens for links at another port, and says so.
fn run_at(council: &Council, member: usize, address: SocketAddr) {
    council.run_with(member, |node| {
        let address = address.to_string();
        node.args(["--peer-listen", &address, "--peer-announce", &address]);
    });
}

fn attest(council: &Council, member: usize, file: &str) {
    let envelope = Attestor::named("lab.example/ana").attest(file).to_envelope();
    let answer = council.http(member).post(
        "/api/v1/attestations?wait=receipt",
        "application/json",
        envelope.as_bytes(),
    );
    assert_eq!(answer.unwrap().status, 200);
}

#[test]
fn members_that_move_are_found_by_the_others() {
    let council = Council::start();
    let at = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, council.members()[0].http.port() + port));
    // The last member only listens: nobody would find it unless it called. The second is called by one, and calls two.
    for (member, port) in [(3, 10), (1, 11)] {
        assert!(council.stop(member).success());
        run_at(&council, member, at(port));
        council.until_connected();
        let others = (0..4).filter(|other| *other != member);
        for other in others {
            let name = &council.members()[member].name;
            let line = format!("a member has a new address member={name} peer={}", at(port));
            until_true(&line, || council.log(other).contains(&line));
        }
        attest(&council, member, &format!("from port {port}"));
    }

    // The first member remembers the others' addresses, and reports them when it is examined.
    assert!(council.stop(0).success());
    let examined = jurat(["doctor", path(&council.members()[0].dir)]);
    for (member, port) in [(3, 10), (1, 11)] {
        let found = format!("{} listens at {}", council.members()[member].name, at(port));
        assert!(examined.stdout.contains(&found), "{found}: {examined:?}");
    }
    assert!(!examined.stdout.contains("can't be reached"), "{examined:?}");

    // It calls the new address after a restart. Somebody else listens there now.
    for member in 1..4 {
        assert!(council.stop(member).success());
    }
    let listener = TcpListener::bind(at(10)).unwrap();
    listener.set_nonblocking(true).unwrap();
    council.run(0);
    until_true("the first member to call the new address", || listener.accept().is_ok());
    drop(listener);
    council.run(2);
    run_at(&council, 1, at(11));
    run_at(&council, 3, at(10));
    council.until_connected();
    council.until_same_log(2);
}

#[test]
fn addresses_that_nobody_can_reach_are_not_announced() {
    let council = Council::found();
    let dir = &council.members()[0].dir;
    let refused = |flag: &str, address: &str, reason: &str| {
        let refused = jurat(["run", path(dir), "--check", flag, address]);
        assert_ne!(refused.code, Some(0), "{address}");
        assert!(refused.stderr.contains(reason), "{refused:?}");
    };
    refused("--peer-announce", "press.example", "is not HOST:PORT");
    refused("--peer-announce", "http://press.example:8101", "HOST:PORT, such as press.example:8101");
    refused("--peer-announce", "0.0.0.0:8101", "0.0.0.0 stands for all addresses of a machine");
    refused("--peer-address", "node-2=http://press.example:8101", "HOST:PORT, such as press.example:8101");
    refused("--peer-listen", &council.members()[0].http.to_string(), "are one port");
    refused("--owner-listen", &council.members()[0].http.to_string(), "are one port");
    let onion = format!("{}d", "a".repeat(55));
    refused("--peer-announce", &format!("{onion}.onion:8101"), "a character is wrong or missing");
    let config = dir.join("node.toml");
    let text = fs::read_to_string(&config).unwrap();
    fs::write(&config, text.replace("[peer]\n", "[peer]\nannounce = \"press.example:0\"\n")).unwrap();
    let refused = jurat(["run", path(dir), "--check"]);
    assert!(refused.stderr.contains("is not HOST:PORT"), "{refused:?}");
}

#[test]
fn settings_that_are_probably_mistakes_get_a_warning() {
    let council = Council::found();
    let warns = |flag: &str, value: &str| {
        let checked = jurat(["run", path(&council.members()[0].dir), "--check", flag, value]);
        checked.success().stderr.contains("probably a mistake")
    };
    assert!(warns("--http-max-connections", "0") && !warns("--http-max-connections", "1"));
    let foreign = council.dir().join("foreign.policy");
    let key =
        jurat(["keygen", "--name", "log.example/other", "-o", path(&council.dir().join("key")), "--json"]);
    fs::write(&foreign, format!("log {}\nquorum none\n", key.success().json()["vkey"].as_str().unwrap()))
        .unwrap();
    assert!(warns("--http-checkpoint-policy", path(&foreign)));
    assert!(!warns("--http-checkpoint-policy", path(council.policy_path())));
}
