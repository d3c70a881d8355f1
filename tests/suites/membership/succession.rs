//! An organisation replaces its own node: after a theft, and in good time.

use std::fs;

use jurat_crypto::{Digest, KeyName, SignatureType, SigningKey, Vkey};
use jurat_log::{Checkpoint, Note, Origin, TreeSize};
use jurat_tests::{Council, Finished, Http, Node, Ports, jurat_in, until, until_true};

/// Runs a command in which `URL` stands for the first member's node.
fn run(council: &Council, line: &str) -> Finished {
    jurat_in(council.dir(), line.replace("URL", &council.url(0)).split_whitespace())
}

/// Starts the successor in the directory `new-NAME`, and has the others sign and submit its request.
fn take_seat(council: &Council, name: &str, third_signer: &str) -> (Node, Finished) {
    let dir = council.dir().join(format!("new-{name}"));
    let node = Node::start(&[], &dir, &dir.with_extension("log"), |_| {});
    let status = || run(council, &format!("status new-{name}")).stdout;
    until_true("the newcomer to run", || status().contains("(newcomer)"));
    for signer in ["council/node-1", "council/node-2", third_signer] {
        run(council, &format!("council sign new-{name}/{name}.change {signer} -c URL")).success();
    }
    let submitted = run(council, &format!("council submit new-{name}/{name}.change --node URL"));
    submitted.success();
    until_true("the newcomer to be a member", || status().contains("(member)"));
    (node, submitted)
}

/// Waits until `doctor` asks for exactly so many steps of a succession.
#[track_caller]
fn until_steps_remain(council: &Council, dir: &str, steps: usize) {
    until("the doctor to agree", || {
        let doctor = run(council, &format!("doctor {dir} --json"));
        let open = doctor.json_lines().iter().filter(|line| line["check"] == "succession").count();
        if open == steps { Ok(()) } else { Err(doctor.stdout) }
    });
}

fn other_log() -> (SigningKey, Vkey) {
    let key = SigningKey::from_seed(&[7; 32]);
    let vkey =
        Vkey::new(KeyName::new("log.example/other").unwrap(), SignatureType::Ed25519, key.verifying_key());
    (key, vkey)
}

/// Offers a witness a first checkpoint of another log, and returns the status of its answer.
fn offer(witness: Http, root: &[u8]) -> u16 {
    let (key, vkey) = other_log();
    let origin = Origin::new(vkey.name().as_str()).unwrap();
    let text = Checkpoint::new(origin, TreeSize::new(1).unwrap(), Digest::of(root)).to_text();
    let note = Note::new(text.clone(), text.sign(vkey.name().clone(), &key));
    witness.post("/add-checkpoint", "text/plain", format!("old 0\n\n{note}").as_bytes()).unwrap().status
}

#[test]
fn a_new_node_key_leaves_nothing_behind() {
    let council = Council::start();
    let ports = Ports::reserve();
    let places = |port: u16| format!("--http 127.0.0.1:{port} --peer 127.0.0.1:{}", port + 1);
    let run = |line: &str| run(&council, line);
    for name in ["spare", "staff", "thief"] {
        let made = run(&format!("keygen --name {name} -o {name}.key"));
        fs::write(council.dir().join(format!("{name}.pub")), &made.success().stdout).unwrap();
    }
    assert!(run("doctor --strict council/node-4").stderr.contains("no spare admin key"));
    run("federation add-keys spare.pub --threshold 1 --key council/node-4 --key spare.key").success();
    assert!(!run("doctor council/node-4").stdout.contains("no spare"));

    run("federation add-attestors staff.pub --key council/node-4 --key staff.key").success();
    fs::write(council.dir().join("report"), "report").unwrap();
    let index = run("attest report --key staff.key --node URL --json").success().json()["index"].clone();
    run(&format!("log withhold council/node-4 {index} --reason injunction")).success();
    run(&format!("witness trust council/node-4 {}", other_log().1)).success();
    assert_eq!(offer(council.http(3), b"one history"), 200);
    let config = council.members()[3].dir.join("node.toml");
    fs::write(&config, fs::read_to_string(&config).unwrap() + "\n[mail]\nfrom_anybody = 7\n").unwrap();
    run("backup council/node-4 stolen").success();
    council.stop(3);

    // Without a key or a directory, the commands and the doctor say what remains.
    let replace = "council replace new-node-4 --member node-4 --name node-4 -c URL --json";
    let requested = run(&format!("{replace} {}", places(ports.base()))).success().json();
    assert_eq!(requested["remaining"].as_array().unwrap().len(), 2);
    let (_fourth, submitted) = take_seat(&council, "node-4", "council/node-3");
    assert_eq!(submitted.stdout.matches("to do:").count(), 2, "{submitted:?}");
    until_steps_remain(&council, "new-node-4", 2);

    for (theft, refusal) in [
        ("federation add-attestors thief.pub --as fed:node-4 --key stolen --key thief.key", "has no part"),
        ("federation retire-key stolen --grace 365 --as fed:node-4 --key stolen", "has no part"),
        ("withdraw report --reason lies --key stolen", "was retired"),
    ] {
        let refused = run(&format!("{theft} --node URL"));
        assert!(refused.code == Some(1) && refused.stderr.contains(refusal), "{refused:?}");
    }

    assert_eq!(run(&format!("{replace} --from council/node-1")).code, Some(2));
    assert!(run(&format!("{replace} --key thief.key")).stderr.contains("not an admin key"));
    let finished = run(&format!("{replace} --from stolen --key spare.key")).success().json();
    assert!(finished["remaining"].is_null());
    until_steps_remain(&council, "new-node-4", 0);
    let successor = Http::new(([127, 0, 0, 1], ports.base()).into());
    assert!(successor.get("/api/v1/redactions").unwrap().text().contains("injunction"));
    assert_eq!(offer(successor, b"another history"), 409);
    let settings = fs::read_to_string(council.dir().join("new-node-4/node.toml")).unwrap();
    assert!(settings.contains("from_anybody = 7") && settings.contains(&format!(":{}\"", ports.base())));

    // A founder without a spare moves its federation with the old directory, and submitting finishes the work, also for
    // an entry that was withheld meanwhile.
    let replace = "council replace new-node-3 --member node-3 --name node-3 -c URL --from council/node-3";
    run(&format!("{replace} {}", places(ports.base() + 2))).success();
    run(&format!("log withhold council/node-3 {index} --reason meanwhile")).success();
    let (_third, submitted) = take_seat(&council, "node-3", "new-node-4");
    assert!(!submitted.stdout.contains("to do:"), "{submitted:?}");
    assert!(fs::read_to_string(council.dir().join("new-node-3/withheld")).unwrap().contains("meanwhile"));
    for (name, admins) in [("node-3", 1), ("node-4", 2)] {
        let shown = run(&format!("federation show fed:{name} --node URL --json")).success().json();
        assert_eq!(shown["on_council"], true);
        assert_eq!(shown["admin_keys"].as_array().unwrap().len(), admins);
        assert_eq!(shown["retired_keys"][0]["works"], false);
    }
}

#[test]
fn a_thief_who_rotates_the_old_key_is_noticed() {
    let council = Council::start();
    let ports = Ports::reserve();
    let run = |line: &str| run(&council, line);
    for name in ["spare", "thief"] {
        let made = run(&format!("keygen --name {name} -o {name}.key"));
        fs::write(council.dir().join(format!("{name}.pub")), &made.success().stdout).unwrap();
    }
    run("federation add-keys spare.pub --threshold 1 --key council/node-4 --key spare.key --node URL")
        .success();
    run("backup council/node-4 stolen").success();
    run("federation rotate-key stolen thief.pub --grace 30 --as fed:node-4 --key stolen --key thief.key --node URL")
        .success();

    let places = format!("--http 127.0.0.1:{} --peer 127.0.0.1:{}", ports.base(), ports.base() + 1);
    let replace =
        "council replace new-node-4 --member node-4 --name node-4 -c URL --from stolen --key spare.key";
    let requested = run(&format!("{replace} {places}"));
    assert!(requested.success().stdout.contains("was rotated to"), "{requested:?}");
    assert!(requested.stderr.contains("later withholdings"), "{requested:?}");

    // Submitting ends the old key's grace, so only the thief's own key remains.
    let (_fourth, submitted) = take_seat(&council, "node-4", "council/node-3");
    assert!(submitted.stdout.contains("the old node's key is retired"), "{submitted:?}");
    until_steps_remain(&council, "new-node-4", 1);
    run("federation revoke-key stolen --with-successors --stolen-since 2025-03-01 --as fed:node-4 --key spare.key --node URL")
        .success();
    until_steps_remain(&council, "new-node-4", 0);
}
