//! Two of four members get new keys under their names, which leaves the founders' policy without a quorum.

use std::fs;

use jurat_log::{Note, Policy};
use jurat_tests::{Council, Finished, Node, Ports, jurat_in, path, until_true};

use crate::first_use::User;

fn run(council: &Council, line: &str) -> Finished {
    jurat_in(council.dir(), line.split(' '))
}

/// Replaces a running member by a node of the same name, in the directory `new-NAME`.
fn renew(council: &Council, name: &str, port: u16, takes_calls: bool, third_signer: &str) -> Node {
    let [first, second] = [0, 1].map(|member| path(&council.members()[member].dir));
    let places = format!("--http 127.0.0.1:{port} --peer 127.0.0.1:{}", port + 1);
    // Only a member's directory has the addresses that a newcomer needs to make calls.
    let source = if takes_calls { council.url(0) } else { first.into() };
    let made = run(
        council,
        &format!("council replace new-{name} --member {name} --name {name} -c {source} {places}"),
    );
    assert!(made.success().stdout.contains("gets NEW KEYS"), "{made:?}");
    assert!(!made.stderr.contains("admission"), "new keys keep the seat: {made:?}");

    let dir = council.dir().join(format!("new-{name}"));
    let node = Node::start(&[], &dir, &dir.with_extension("log"), |command| {
        if !takes_calls {
            command.args(["--peer-listen", "127.0.0.1:0"]);
        }
    });
    let status = || run(council, &format!("status --node http://127.0.0.1:{port}")).stdout;
    until_true("the newcomer to run", || status().contains("(newcomer)"));

    for signer in [first, second, third_signer] {
        let signed =
            run(council, &format!("council sign new-{name}/{name}.change {signer} -c {}", council.url(0)));
        assert!(signed.success().stdout.contains("NEW KEYS"));
    }
    run(council, &format!("council submit new-{name}/{name}.change --node {}", council.url(0))).success();
    until_true("the newcomer to be a member", || status().contains("(member)"));
    node
}

#[test]
fn members_keep_their_names_and_policies_and_pages_follow() {
    let council = Council::found();
    let ports = Ports::reserve();
    let member = &council.members()[0].dir;
    let own_policy = member.join("policy");
    let edited = fs::read_to_string(&own_policy)
        .unwrap()
        .replace("quorum council", "group mine 1 council\nquorum mine");
    fs::write(&own_policy, edited).unwrap();
    let config = fs::read_to_string(member.join("node.toml")).unwrap();
    fs::write(member.join("node.toml"), config + "\n[publish]\nto = \"site\"\ninterval = 1\n").unwrap();
    council.run_with(0, |command| {
        command.args(["--http-checkpoint-policy", path(council.policy_path())]);
    });
    (1..4).for_each(|member| council.run(member));
    council.until_connected();

    let run = |line: &str| run(&council, &line.replace("DIR", path(member)).replace("NODE", &council.url(1)));
    let attest = |file: &str| {
        fs::write(council.dir().join(file), file).unwrap();
        run(&format!("attest {file} -k ana.key -p DIR/policy --node NODE")).success();
    };
    run("keygen --name ana.example -o ana.key").success();
    run("council show NODE --keep anchor.json").success();
    attest("first");
    let user = User::new();
    user.run(&format!("use {} --key {}", council.url(1), path(&council.dir().join("ana.key")))).success();

    let _fourth = renew(&council, "node-4", ports.base(), true, path(&council.members()[2].dir));
    let _third = renew(&council, "node-3", ports.base() + 2, false, "new-node-4");
    let policy = || Policy::parse(&fs::read(&own_policy).unwrap()).unwrap();
    until_true("the policy to follow", || policy().to_string().contains(&format!(":{}\n", ports.base() + 2)));
    assert!(policy().to_string().ends_with("group mine 1 council\nquorum mine\n"));
    until_true("the published history", || {
        run("council show DIR/site").stdout.contains("node-3 got new keys")
    });
    until_true("the second epoch", || council.status(1).unwrap()["epoch"] == 2);
    attest("last");
    until_true("a checkpoint of the new members", || {
        let note = Note::parse(&council.http(0).get("/checkpoint").unwrap().body).unwrap();
        let size = &council.status(1).unwrap()["log_size"];
        policy().check(&note).is_ok_and(|endorsed| *size == endorsed.checkpoint.size().value())
    });

    let early = run("verify first -p DIR/policy");
    assert!(early.code == Some(1) && early.stderr.contains("--council"), "{early:?}");
    assert_eq!(run("verify last -c anchor.json").code, Some(3));
    assert!(run("verify --any-signer last -c anchor.json --node NODE").success().stderr.contains("--keep"));
    run("council show DIR/site --keep anchor.json").success();
    run("verify --any-signer first last -c anchor.json").success();
    run("verify --any-signer first last -c DIR/council.json").success();

    // A pinned history follows by itself, and accepts the founders' receipt for a repeated statement too.
    for file in ["first", "last"] {
        user.write(file, file);
    }
    until_true("the user's node to have both changes", || council.status(1).unwrap()["epoch"] == 2);
    assert_eq!(user.json("use")["epoch"], 0);
    user.run("attest first last").success();
    assert_eq!(user.json("use")["epoch"], 2);
    user.run("verify first last --strict").success();

    let metrics = council.http(0).get("/metrics").unwrap();
    assert_eq!(metrics.text().matches("jurat_member_link_slow{member=\"node-4\"}").count(), 1);
    assert!(council.stop(0).success());
    run("doctor DIR").success();
}
