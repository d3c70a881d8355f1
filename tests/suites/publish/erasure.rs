//! A quorum erases entries: no disk keeps them, and everybody who comes later gets past the gaps.

use std::{fs, path::Path};

use jurat_crypto::Digest;
use jurat_log::{
    Attestation, Entry, LeafIndex, STATEMENT_PAYLOAD_TYPE, Statement, Subject, Tombstone, WITHDRAWAL_TYPE,
    withdrawal_subject,
};
use jurat_tests::{Attestor, Council, Finished, Node, Ports, path, until, until_true};

use crate::publish::{
    Bucket, attest, until_published,
    withholding::{MARKER, follower_of, is_in, is_marked, marked_files, run, start_publishing, submit},
};

/// A council whose first three members can vote.
struct Scene(Council);

impl Scene {
    fn run(&self, command: &str) -> Finished {
        run(&self.0, command)
    }

    fn dir(&self, member: usize) -> &str {
        path(&self.0.members()[member].dir)
    }

    fn ask(&self, member: usize, command: &str) -> Finished {
        let name = &self.0.members()[member].name;
        self.run(&format!(
            "{command} --as fed:{name} --key {} --node {} --json",
            self.dir(member),
            self.0.url(0)
        ))
    }

    fn form_boards(&self) {
        for member in 0..3 {
            let key = self.run(&format!("keygen --name board -o {member}.key --json")).json();
            let vkey = key["vkey"].as_str().unwrap();
            self.ask(member, "federation configure --min-teams 1").success();
            self.ask(member, &format!("federation add-team board --member {vkey} --key {member}.key"))
                .success();
        }
    }

    fn propose(&self, others: usize, what: &str) -> Finished {
        let affected =
            self.0.members()[1..=others].iter().map(|member| format!(" --affects fed:{}", member.name));
        self.ask(
            0,
            &format!("proposal create {what} --team board --key 0.key{}", affected.collect::<String>()),
        )
    }

    /// Proposes a tombstone without the command's own checks. The members log it as refused, with the marker in it.
    fn propose_falsely(&self, index: u64, attestation: &Attestation, reason: &str) -> u64 {
        let entry = Entry::Attestation(attestation.clone()).encode();
        let tombstone = Tombstone::of(LeafIndex::new(index).unwrap(), &entry).unwrap();
        fs::write(self.0.dir().join("tombstone"), tombstone.encode()).unwrap();
        let description = if index == 0 { MARKER } else { "x" };
        let refused =
            self.propose(2, &format!("--action log.erase --payload tombstone --description {description}"));
        assert!(refused.code == Some(1) && refused.stderr.contains(reason), "{refused:?}");
        self.size() - 1
    }

    fn size(&self) -> u64 {
        self.0.status(0).unwrap()["log_size"].as_u64().unwrap()
    }

    /// Replaces a member by a new node, and waits until that has caught up.
    fn replace(&self, former: &str, name: &str, ports: &Ports) -> Node {
        let node = self.0.url(0);
        let [http, peer] = [0, 1].map(|port| format!("127.0.0.1:{}", ports.base() + port));
        let places = format!("--council {node} --peer {peer} --http {http}");
        self.run(&format!("council replace {name} --member {former} --name {name} {places}")).success();
        for signer in 0..3 {
            self.run(&format!("council sign {name}/{name}.change {} --council {node}", self.dir(signer)))
                .success();
        }
        let newcomer =
            Node::start(&[], &self.0.dir().join(name), &self.0.dir().join(format!("{name}.log")), |_| {});
        self.run(&format!("council submit {name}/{name}.change --node {node}")).success();

        until("the newcomer to catch up", || {
            let status = self.run(&format!("status --node http://{http} --json"));
            let is_level = status.code == Some(0) && status.json()["certified_size"] == self.size();
            if is_level { Ok(()) } else { Err(format!("{status:?}\n{}", newcomer.log())) }
        });
        newcomer
    }
}

fn withdrawal_by(attestor: &Attestor, statement: &Attestation) -> Attestation {
    let subjects = [Subject::unnamed(&withdrawal_subject(statement))];
    attestor.sign(
        STATEMENT_PAYLOAD_TYPE,
        &Statement::compose(&subjects, WITHDRAWAL_TYPE, None, &attestor.vkey()).unwrap(),
    )
}

#[test]
fn erased_entries_are_on_no_disk_and_newcomers_catch_up() {
    let (scene, bucket) = (Scene(Council::found()), Bucket::start());
    let council = &scene.0;
    let elsewhere = tempfile::tempdir().unwrap();
    start_publishing(council, &[&bucket.url, "../public"]);
    let (node, http) = (council.url(0), council.http(0));

    // The marker is in a full bundle and in several partial ones, as the name of a file and of a key.
    let eve = Attestor::named(MARKER);
    let marked = eve.attest(MARKER);
    let withdrawal = withdrawal_by(&Attestor::named("ana"), &Attestor::named("ana").attest("regretted"));
    fs::write(elsewhere.path().join("file"), MARKER).unwrap();
    fs::write(elsewhere.path().join("file.jurat"), submit(http, &marked)["receipt"].as_str().unwrap())
        .unwrap();
    submit(http, &withdrawal);
    submit(http, &Attestor::named("ana").attest("regretted"));
    attest(http, 3..257);
    submit(http, &eve.attest("file 5"));
    scene.form_boards();
    let follower = follower_of(council, 1);
    let archive = path(elsewhere.path());
    let copies = ["kept", "crashed"].map(|name| elsewhere.path().join(name));
    for copy in &copies {
        scene.run(&format!("mirror add {} {node} -c {node} --keep-erased", path(copy))).success();
        scene.run(&format!("mirror sync {}", path(copy))).success();
    }

    for index in [1, scene.size() - 1] {
        assert!(
            scene.propose(2, &format!("--erase {index} --description x")).stderr.contains("can't be erased")
        );
    }
    scene.propose_falsely(scene.size() - 1, &withdrawal, "only attestations");
    let refused = scene.propose_falsely(0, &eve.attest("another"), "describes another entry");
    until_published(|| follower.status(), scene.size().try_into().unwrap());
    until_true("the bucket to have the entries", || is_in(&bucket));
    assert!(!marked_files(&council.members()[3].dir.join("data/journal")).is_empty());

    // One member sleeps through the decision, and the proposer's node withholds an entry meanwhile.
    council.kill(3);
    scene.run(&format!("log withhold {} 0 --reason order", scene.dir(0))).success();
    let proposed = scene.propose(2, &format!("--erase 0 --erase 257 --erase {refused} --description order"));
    assert!(proposed.success().stderr.contains("older mirrors"));
    let id = proposed.json()["proposal"].as_str().unwrap().to_owned();
    for member in [1, 2] {
        assert!(is_marked(&council.http(1).get("/tile/entries/000").unwrap().body));
        scene.ask(member, &format!("proposal approve {id} --team board --key {member}.key")).success();
    }
    let decision = scene.size() - 3;
    council.run(3);
    let left = || [council.dir(), follower.dir.path()].map(marked_files).concat();
    until("the marker to leave all disks", || {
        if left().is_empty() { Ok(()) } else { Err(format!("{:?}", left())) }
    });
    until_true("the marker to leave the bucket", || !is_in(&bucket));

    for http in [http, follower.http] {
        assert_eq!(submit(http, &marked)["status"], 451);
    }
    attest(http, 300..302);
    council.stop(3);
    let ports = Ports::reserve();
    let newcomer = scene.replace(&council.members()[3].name, "paper", &ports);
    let late = follower_of(council, 0);
    until_published(|| late.status(), scene.size().try_into().unwrap());
    until_published(|| council.status(0).unwrap(), scene.size().try_into().unwrap());
    assert_erased_late(&scene, &copies[0], &[]);
    // A mirror leaves these files if it crashes just after a withheld decision has arrived.
    assert_erased_late(&scene, &copies[1], &[("all-erased", ""), ("incomplete", "1\n")]);
    assert_eq!(
        ["jurat_erased_entries", "jurat_withheld_entries"].map(|name| council.metric(0, name)),
        [3, 1]
    );

    let at_newcomer = format!("http://127.0.0.1:{}", ports.base());
    assert_read(&scene, [&at_newcomer, &bucket.url, path(&late.dir.path().join("public"))], decision);
    assert_erasure_shown(&scene, &format!("{archive}/file"), decision);

    newcomer.stop();
    scene.run("log fsck paper").success();
    fs::remove_dir_all(council.dir().join("paper/data/log/tile")).unwrap();
    scene.run(&format!("log fsck paper --repair --from {node}")).success();
    fs::remove_dir_all(council.dir().join("paper/data/index")).unwrap();
    scene.run(&format!("log fsck paper --repair --from {node}")).success();
    scene.run("log fsck paper").success();
    scene.run(&format!("log fsck {}", scene.dir(3))).success();
    assert!(left().is_empty() && marked_files(late.dir.path()).is_empty() && !is_in(&bucket));

    // An operation that took effect can only be withheld.
    scene
        .run(&format!("log withhold {} {} --reason libel", scene.dir(0), proposed.json()["index"]))
        .success();
    let shown = http.get(&format!("/api/v1/proposals/{id}")).unwrap().json();
    assert!(
        shown["payload"] == "" && shown["description"].as_str().unwrap().ends_with("withheld: libel"),
        "{shown}"
    );
    assert_eq!(scene.run(&format!("registry replay --log {node} -c {node}")).code, Some(3));
}

/// Accepts the statements of the suites' attestors.
const OF_TYPE: &str = "--type https://example.com/seen";

fn assert_erasure_shown(scene: &Scene, file: &str, decision: u64) {
    let (node, council) = (scene.0.url(0), format!("--council {}/genesis.json", scene.dir(0)));
    let verify = |flags| scene.run(&format!("verify {file} --any-signer {OF_TYPE} {council} {flags} {node}"));
    assert!(
        verify("--details --node")
            .success()
            .stdout
            .contains(&format!("erased this entry by decision {decision};"))
    );
    assert_eq!(verify("--json --registry").success().json()["erased_by"], decision);
    assert_eq!(
        scene.run(&format!("log entry 0 {council} --log {node} --json")).success().json()["decision"],
        decision
    );
}

/// Lets a mirror pass the decisions while it keeps erased entries. With these files added, it must then erase them.
fn assert_erased_late(scene: &Scene, mirror: &Path, files: &[(&str, &str)]) {
    let copy = mirror.join("mirrors").join(Digest::of(scene.0.origin().as_bytes()).to_string());
    scene.run(&format!("mirror sync {}", path(mirror))).success();
    assert!(!marked_files(&copy).is_empty());

    fs::remove_file(copy.join("keep-erased")).unwrap();
    for (name, content) in files {
        fs::write(copy.join(name), content).unwrap();
    }
    scene.run(&format!("mirror sync {}", path(mirror))).success();
    assert!(marked_files(&copy).is_empty());
}

#[test]
fn packs_and_verdicts_account_for_missing_entries() {
    let scene = Scene(Council::start());
    let node = scene.0.url(0);
    let [ana, eve] = ["ana", "eve"].map(Attestor::named);
    let [sound, regretted] = ["sound", "regretted"].map(|file| ana.attest(file));
    for file in ["sound", "gone"] {
        submit(scene.0.http(0), &eve.attest(file));
    }
    for (file, attestation) in [("sound", &sound), ("regretted", &regretted)] {
        let answer = submit(scene.0.http(0), attestation);
        fs::write(scene.0.dir().join(format!("{file}.jurat")), answer["receipt"].as_str().unwrap()).unwrap();
    }
    scene.run(&format!("log export stale --log {node} --policy {}", path(scene.0.policy_path()))).success();
    let withdrawal = withdrawal_by(&ana, &regretted);
    submit(scene.0.http(0), &withdrawal_by(&eve, &sound));
    submit(scene.0.http(0), &withdrawal);

    scene.form_boards();
    scene.propose_falsely(5, &withdrawal, "other than withdrawals");
    let proposed = scene.propose(2, "--erase 0 --erase 1 --description order").success().json();
    for member in [1, 2] {
        let id = proposed["proposal"].as_str().unwrap();
        scene.ask(member, &format!("proposal approve {id} --team board --key {member}.key")).success();
    }
    until_true("the erasure", || scene.0.metric(0, "jurat_erased_entries") == 2);
    let decision = scene.size() - 2;

    let assert_says = |arguments: &str, code, words: &str| {
        let said = scene.run(&format!(
            "verify {} {OF_TYPE} --details -c {}/genesis.json",
            jurat_tests::or_any_signer(arguments),
            scene.dir(0)
        ));
        assert!(said.code == Some(code) && said.stdout.contains(words), "{said:?}");
    };
    let assert_packed = |file: &str, zip: &str, code, words: &str| {
        fs::write(scene.0.dir().join(file), file).unwrap();
        let packed = scene.run(&format!("pack {file} --node {node} -o {zip}.zip"));
        // A withdrawal is evidence too, but a pack that lacks a file's statements is no success.
        let is_whole = file != "gone" && words != "INCOMPLETE";
        assert_eq!(packed.code, Some(if is_whole { 0 } else { 3 }), "{packed:?}");
        assert_says(&format!("--pack {zip}.zip"), code, words);
    };
    assert_packed("gone", "a", 3, &format!("can't be read: entry 1 is erased by decision {}", decision + 1));
    assert_packed("regretted", "b", 1, "WITHDRAWN by its signer in entry 5");
    assert_packed("sound", "c", 0, "withdrawals by other keys, which don't count: 1");
    assert_says("--pack c.zip --registry stale", 3, "before the pack");
    assert_says("--pack b.zip --registry stale", 1, "WITHDRAWN by its signer in entry 5");
    assert_says(
        &format!("--pack c.zip --registry {node}"),
        0,
        &format!("entry 0 is erased by decision {decision}"),
    );

    for (index, file) in [(2, "sound"), (5, "regretted")] {
        scene.run(&format!("log withhold {} {index} --reason order", scene.dir(0))).success();
        assert_packed(file, file, 3, "INCOMPLETE");
    }
    assert_says(&format!("regretted --node {node}"), 3, "entry 5 is withheld");
}

/// Searches and replays the log at a node and in two copies.
fn assert_read(scene: &Scene, logs: [&str; 3], decision: u64) {
    let node = logs[0];
    for source in logs.map(|log| format!("--log {log}")).into_iter().chain([format!("--node {node}")]) {
        let find = |what: String| scene.run(&format!("find {what} {source}"));
        let found = find(Digest::of(MARKER.as_bytes()).to_string());
        assert_eq!(
            (found.stdout.trim(), &*found.stderr),
            (&*format!("0  erased by decision {decision}"), "")
        );
        assert_eq!(find(Digest::of(b"file 5").to_string()).stdout.lines().count(), 2);
        assert_eq!(find(Attestor::named(MARKER).vkey().to_string()).stdout.matches("erased by").count(), 2);
    }
    for log in logs {
        let replayed = scene.run(&format!("registry replay --log {log} -c {node} --json")).success().json();
        assert!(replayed["matches"] == true && replayed["refused"] == 2, "{replayed}");
    }
    assert!(scene.run(&format!("log entry {decision} --log {node}")).stdout.contains("erases entry 0"));

    // A copy can't pass off an altered stand-in as the council's.
    scene.run(&format!("log export copy --log {node} --policy {}", path(scene.0.policy_path()))).success();
    let kind = || scene.run("log entry 0 --log copy --json").success().json()["kind"].clone();
    assert_eq!(kind(), "erased");
    let file = scene.0.dir().join("copy/tile/redacted/000");
    let mut bundle = fs::read(&file).unwrap();
    bundle[90] ^= 1;
    fs::write(file, bundle).unwrap();
    assert_eq!(kind(), "withheld");
}
