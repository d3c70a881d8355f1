//! A member that is gone for good is replaced with nothing but the commands, while files are attested; and
//! a member joins a council that has just enough others up.

mod anchors;
mod new_keys;
mod stalls;
mod witnesses;

use std::{
    env, fs,
    path::{Path, PathBuf},
    thread,
    time::Instant,
};

use jurat_tests::{
    Attestor, Council, Http, Node, Place, Ports, Relay, jurat, parse_openmetrics, path, until, until_true,
};

/// The path for submitting attestations.
const SUBMIT: &str = "/api/v1/attestations";

/// A council, a node that wants to be a member of it, and somebody who attests files all the time.
struct Scene {
    council: Council,
    ports: Ports,
    key: PathBuf,
    attested: Vec<PathBuf>,
}

impl Scene {
    fn new(members: usize) -> Self {
        let council = Council::found_at(vec![Place::default(); members]);
        (0..members).for_each(|member| council.run(member));
        council.until_connected();
        let key = council.dir().join("ana.key");
        jurat(["keygen", "--name", "lab.example/ana", "-o", path(&key)]).success();
        Self { council, ports: Ports::reserve(), key, attested: Vec::new() }
    }

    /// Attests one more file through a node, with a receipt.
    fn attest(&mut self, node: &str) {
        let file = self.council.dir().join(format!("file-{}", self.attested.len()));
        fs::write(&file, path(&file)).unwrap();
        jurat(["attest", path(&file), "--key", path(&self.key), "--node", node]).success();
        self.attested.push(file);
    }

    fn newcomer(&self) -> PathBuf {
        self.council.dir().join("paper")
    }

    fn newcomer_url(&self) -> String {
        format!("http://127.0.0.1:{}", self.ports.base())
    }

    /// Creates the newcomer's request, and lets these members sign it. Returns the change.
    fn request(&self, command: &[&str], signers: &[usize]) -> String {
        let members = self.council.members();
        let (dir, source) = (self.newcomer(), path(&members[0].dir));
        let [peer, http] = [1, 0].map(|port| format!("127.0.0.1:{}", self.ports.base() + port));
        let node =
            [path(&dir), "--name", "paper", "--council", source, "--peer", &peer, "--http", &http, "--json"];
        let made = jurat(["council"].iter().chain(command).chain(&node)).success().json();
        let change = made["change"].as_str().unwrap().to_owned();
        for signer in signers {
            jurat(["council", "sign", &change, path(&members[*signer].dir)]).success();
        }
        change
    }

    fn start_newcomer(&self) -> Node {
        Node::start(&[], &self.newcomer(), &self.council.dir().join("paper.log"), |_| {})
    }

    /// Waits until the newcomer is a member that has the log of the others, and links to a quorum.
    fn until_newcomer_is_member(&self) {
        until("paper to be a member that has caught up", || {
            let status = jurat(["status", "--node", &self.newcomer_url(), "--json"]);
            let theirs = self.council.status(0).ok_or("no answer")?;
            let own = if status.code == Some(0) { status.json() } else { return Err(status.stderr) };
            let is = own["role"] == "member" && own["root"] == theirs["root"] && own["has_quorum"] == true;
            let is_certified = own["certified_size"] == own["log_size"];
            if is && is_certified && theirs["has_quorum"] == true {
                Ok(())
            } else {
                Err(format!("{own}\n{theirs}"))
            }
        });
    }

    /// Waits until a node knows that it is no longer a member, and tells submitters so.
    fn until_left(&self, member: usize) {
        until("the former member to know", || {
            let status = self.council.status(member).ok_or("no answer")?;
            if status["role"] == "former member" { Ok(()) } else { Err(status.to_string()) }
        });
        let (file, node) = (self.council.dir().join("late"), self.council.url(member));
        fs::write(&file, "late").unwrap();
        // A finding needs no look-up, so it reaches the node even if its last checkpoint is from before the change.
        let refused =
            jurat(["attest", path(&file), "--finding", "late", "--key", path(&self.key), "--node", &node]);
        assert_eq!(refused.code, Some(3), "{refused:?}");
        assert!(refused.stderr.contains("Submit to a member"), "{refused:?}");

        let dir = path(&self.council.members()[member].dir);
        let other = if member == 0 { "node-2" } else { "node-1" };
        let unsent = jurat(["dm", "send", dir, "--to", other, "--text", "late"]);
        assert!(unsent.code == Some(1) && unsent.stderr.contains("has left the council"), "{unsent:?}");
    }

    /// Submits many attestations without waiting for receipts, a thousand per request.
    fn fill(&mut self, entries: usize) {
        let files: Vec<usize> = (0..entries).collect();
        thread::scope(|scope| {
            for (member, files) in files.chunks(entries.div_ceil(2)).enumerate() {
                let http = self.council.http(member);
                scope.spawn(move || {
                    let attestor = Attestor::named("lab.example/filling");
                    for files in files.chunks(1000) {
                        let envelope =
                            |file: &usize| attestor.attest(&format!("file-{file}")).to_envelope() + "\n";
                        let lines: String = files.iter().map(envelope).collect();
                        until("the node to take them", || {
                            let answer = http.post(SUBMIT, "application/x-ndjson", lines.as_bytes());
                            let answer = answer.map_err(|error| error.to_string())?;
                            if answer.status < 300 { Ok(()) } else { Err(answer.text().to_owned()) }
                        });
                    }
                });
            }
        });
        until("all to be in the log", || {
            let status = self.council.status(0).ok_or("no answer")?;
            let size = status["log_size"].as_u64().unwrap_or_default();
            if size >= entries as u64 { Ok(()) } else { Err(size.to_string()) }
        });
    }

    /// Every receipt verifies with the council's history alone.
    fn assert_receipts_hold(&self) {
        let (network, history) =
            (self.council.network().0.to_string(), self.council.dir().join("council.json"));
        fs::write(&history, self.council.http(0).get("/api/v1/council").unwrap().body).unwrap();
        let mut verify = vec!["verify", "--any-signer", "--council", path(&history), "--network", &network];
        verify.extend(self.attested.iter().map(|file| path(file)));
        jurat(verify).success();
    }
}

fn sync(mirror: &Path, epoch: u64) -> u64 {
    let synced = jurat(["mirror", "sync", path(mirror), "--json"]).success().json();
    assert_eq!(synced["epoch"], epoch);
    synced["log_size"].as_u64().unwrap()
}

/// Kills as many members as may fail, and replaces the first of them.
fn replace_a_dead_member(members: usize) {
    let mut scene = Scene::new(members);
    let nodes: Vec<String> = (0..members).map(|member| scene.council.url(member)).collect();
    scene.attest(&nodes[0]);
    // A copy, and a follower that serves readers.
    let (mirror, reader) = (scene.council.dir().join("mirror"), scene.council.dir().join("reader"));
    let network = scene.council.network().0.to_string();
    let genesis = scene.council.members()[0].dir.join("genesis.json");
    jurat(["mirror", "add", path(&mirror), &nodes[0], "--council", path(&genesis)]).success();
    let reader_port = (scene.ports.base() + 4).to_string();
    let init =
        ["init", path(&reader), "--name", "reader", "--council", path(&genesis), "--network", &network];
    jurat(init.iter().chain(&["--follow", &nodes[0], "--base-port", &reader_port])).success();
    let _reader = Node::start(&[], &reader, &scene.council.dir().join("reader.log"), |command| {
        command.args(["--mirror-interval", "1"]);
    });
    assert_eq!(sync(&mirror, 0), 1);

    let dead = members - (members - 1) / 3;
    (dead..members).for_each(|member| scene.council.kill(member));
    scene.attest(&nodes[1]);
    let name = scene.council.members()[dead].name.clone();
    let signers: Vec<usize> = (0..dead).collect();
    let change = scene.request(&["replace", "--member", &name], &signers);
    let submitted = jurat(["council", "submit", &change, "--node", &nodes[0], "--json"]).success().json();
    assert_eq!((&submitted["epoch"], submitted["members"].as_array().unwrap().len()), (&1.into(), members));
    assert_eq!(submitted["epochs"][1]["left"], name.as_str());
    assert_eq!(submitted["epochs"][1]["joined"], "paper");
    // Without the newcomer at first, then while it catches up.
    scene.attest(&nodes[2]);
    let newcomer = scene.start_newcomer();
    scene.attest(&nodes[0]);
    scene.until_newcomer_is_member();
    // The dead member returns, and learns of its removal.
    scene.council.run(dead);
    scene.until_left(dead);
    scene.council.kill(dead);

    // All restart, and a member that was needed before may now fail.
    drop(newcomer);
    for member in 0..dead {
        assert!(scene.council.stop(member).success());
    }
    let _newcomer = scene.start_newcomer();
    (0..dead - 1).for_each(|member| scene.council.run(member));
    // A node without a quorum lets a submission wait only a few seconds, and the quorum needs all of these.
    scene.council.until_connected();
    scene.until_newcomer_is_member();
    scene.attest(&nodes[0]);
    let through_newcomer = scene.newcomer_url();
    scene.attest(&through_newcomer);
    scene.assert_receipts_hold();
    // The mirror's source may certify the last entry later than the newcomer.
    let size = scene.council.until_same_log(scene.attested.len() as u64);
    assert_eq!(sync(&mirror, 1), size);
    let reader = format!("http://127.0.0.1:{reader_port}");
    until("the follower to have the log", || {
        let status = jurat(["status", "--node", &reader, "--json"]).success().json();
        let is = status["log_size"] == size && status["epoch"] == 1;
        if is { Ok(()) } else { Err(status.to_string()) }
    });
}

#[test]
fn a_dead_member_of_four_is_replaced() {
    replace_a_dead_member(4);
}

#[test]
fn a_dead_member_of_seven_is_replaced() {
    replace_a_dead_member(7);
}

/// A newcomer copies the log from the members that are left. It is killed on the way, and goes on where it was.
/// `JURAT_COPIED_ENTRIES=1000000` measures how long a log of that size takes.
#[test]
#[expect(clippy::print_stdout, reason = "it measures, too")]
fn a_newcomer_copies_a_long_log() {
    let entries = env::var("JURAT_COPIED_ENTRIES").map_or(30_000, |entries| entries.parse().unwrap());
    let mut scene = Scene::new(4);
    let started = Instant::now();
    scene.fill(entries);
    println!("{entries} entries ordered in {:?}", started.elapsed());
    scene.council.kill(3);
    let change = scene.request(&["replace", "--member", "node-4"], &[0, 1, 2]);
    jurat(["council", "submit", &change, "--node", &scene.council.url(0)]).success();

    // One member can't read most of its log. Being asked for it must stop neither that member nor the newcomer.
    let bundles = scene.council.members()[1].dir.join("data/log/tile/entries");
    let lost: Vec<_> =
        (0..100).map(|number| bundles.join(format!("{number:03}"))).filter(|at| at.exists()).collect();
    for bundle in &lost {
        std::fs::rename(bundle, bundle.with_extension("lost")).unwrap();
    }

    let started = Instant::now();
    let newcomer = scene.start_newcomer();
    let http = Http::new(([127, 0, 0, 1], scene.ports.base()).into());
    let metric = |name: &str| {
        let metrics = http.get("/metrics").ok()?;
        let found = parse_openmetrics(metrics.text()).into_iter().find(|(sample, _)| sample == name);
        found?.1.parse::<u64>().ok()
    };
    let until_copied = |tenths: usize| {
        until("the newcomer to have copied entries", || {
            let size = metric("jurat_log_size").ok_or("no answer")?;
            if size >= (entries * tenths / 10) as u64 { Ok(()) } else { Err(size.to_string()) }
        });
    };
    until_copied(1);
    let before = metric("jurat_received_bytes_total").unwrap();
    newcomer.kill();
    let _newcomer = scene.start_newcomer();
    // Each tenth has its own time limit, which tells a standstill from a slow machine.
    (1..=10).for_each(until_copied);
    let took = started.elapsed();
    scene.council.until_answers(1);
    for bundle in &lost {
        std::fs::rename(bundle.with_extension("lost"), bundle).unwrap();
    }
    scene.until_newcomer_is_member();
    let received = metric("jurat_received_bytes_total").unwrap();
    // All bundles of 256 entries have about the same size.
    let bundle = scene.council.http(0).get("/tile/entries/001").unwrap().body;
    let log = (bundle.len() * entries / 256) as u64;
    println!(
        "copied {log} bytes of entries in {took:?}; received {before} bytes, and {received} after the kill"
    );
    // On a busy machine some answers are late, and their batches are requested twice.
    assert!(received < log * 3 / 2, "{received} bytes received for {log}");
    scene.attest(&scene.newcomer_url());
    scene.assert_receipts_hold();
}

/// With one of four down, a fifth that is not there yet would stop the council.
#[test]
fn a_newcomer_counts_once_it_has_caught_up() {
    let mut scene = Scene::new(4);
    let node = scene.council.url(0);
    scene.attest(&node);
    scene.council.kill(3);
    // A member that still counts on the fourth would not hold the change back.
    until_true("the others to miss the fourth", || {
        (0..3).all(|member| scene.council.status(member).unwrap()["members"][3]["connected"] == false)
    });
    let change = scene.request(&["join"], &[0, 1, 2]);
    let submit =
        |seconds| jurat(["council", "submit", &change, "--node", &node, "--timeout", seconds, "--json"]);
    let waits = submit("1");
    assert_eq!(waits.code, Some(3), "{waits:?}");
    assert!(waits.stderr.contains("start it with 'jurat run'"), "{waits:?}");
    assert!(waits.stderr.contains("no newcomer answers"), "{waits:?}");
    until_true("another member to know the newcomer", || {
        scene.council.status(1).unwrap()["learner"]["name"] == "paper"
    });
    scene.attest(&node);
    let _newcomer = scene.start_newcomer();
    scene.attest(&node);
    assert_eq!(submit("60").success().json()["epoch"], 1);
    scene.until_newcomer_is_member();
    scene.attest(&node);
    scene.assert_receipts_hold();
}

/// The node refuses a change for an epoch that has ended, even if that very change ended it.
#[test]
fn a_change_that_is_executed_while_it_is_submitted_succeeds() {
    let scene = Scene::new(4);
    let change = scene.request(&["join"], &[0, 1, 2]);
    let (same, node) = (change.clone(), scene.council.url(0));
    let relay = Relay::interrupting(scene.council.members()[0].http, move |request| {
        if request.starts_with("POST ") {
            jurat(["council", "submit", &same, "--node", &node]).success();
        }
    });
    let submitted = jurat(["council", "submit", &change, "--node", &relay.url, "--json"]).success().json();
    assert_eq!(submitted["epoch"], 1);
    assert!(relay.asked().contains(&"POST /api/v1/council/changes".to_owned()));
}

/// Operators replace a running member, and then make every possible mistake.
#[test]
fn mistakes_are_told_and_change_nothing() {
    let scene = Scene::new(4);
    let (node, other) = (scene.council.url(0), scene.council.dir().join("press"));
    let told = |arguments: &str, code: i32, said: &str| {
        let words = arguments.split(' ').map(|word| word.replace("NODE", &node).replace("DIR", path(&other)));
        let refused = jurat(["council".to_owned()].into_iter().chain(words));
        assert_eq!(refused.code, Some(code), "{arguments}: {refused:?}");
        assert!(refused.stderr.contains(said), "{arguments}: {refused:?}");
    };
    let replace = |member: &str, name: &str| {
        format!(
            "replace DIR --member {member} --name {name} --council NODE --peer 127.0.0.1:1 --http 127.0.0.1:2"
        )
    };
    told("leave --member node-4 --council NODE -o DIR.change", 1, "with 'jurat council replace'");
    told(&replace("3", "press"), 2, "the members are node-1, node-2, node-3, node-4");
    told(&replace("node-4", "node-3"), 1, "choose another for the newcomer");
    told(&replace("node-4", "none"), 1, "choose another");
    assert!(!other.exists());

    let change = scene.request(&["replace", "--member", "node-4"], &[0, 1, 2]);
    told(&format!("sign {change} {}", path(&scene.newcomer())), 1, "have the members sign");
    // Another request for the same epoch, which is over when it is submitted.
    let words = replace("node-3", "press").replace("NODE", &node).replace("DIR", path(&other));
    jurat(["council"].into_iter().chain(words.split(' '))).success();
    for member in &scene.council.members()[..3] {
        jurat(["council", "sign", path(&other.join("press.change")), path(&member.dir)]).success();
    }
    // Submitting twice has the same effect as once.
    for _ in 0..2 {
        let submitted = jurat(["council", "submit", &change, "--node", &node, "--json"]).success().json();
        assert_eq!(submitted["epoch"], 1);
    }
    told("submit DIR/press.change --node NODE", 1, "with the command that made this one");
    told(&replace("node-4", "press"), 2, "node-4 has left already");
    scene.until_left(3);
    let _newcomer = scene.start_newcomer();
    scene.until_newcomer_is_member();
    until_true("the status to show the epoch", || scene.council.status(0).unwrap()["epoch"] == 1);
}
