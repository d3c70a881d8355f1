//! Readers and writers whose nodes lag, lie, hang or are gone.

mod costs;
mod evidence;
mod front;
mod manifests;
mod memory;
mod meter;
mod pins;
mod refusals;
mod rules;
mod withdrawals;

use std::{fs, process::Command, thread};

use jurat_tests::{Finished, Http, Node, Ports, command, finish, until_true};
use tempfile::TempDir;

use self::front::{Conduct, Front};

/// The places of the nodes among the ports. Nothing listens at the last.
const FOUNDER: u16 = 0;
const PRESS: u16 = 1;
const COPY: u16 = 4;
const GONE: u16 = 5;

/// A solo log that has the files `kept`, `retracted` and `early`, and a running copy that learns nothing later.
struct Scene {
    // The nodes end before their directories are removed.
    running: Vec<Node>,
    ports: Ports,
    dir: TempDir,
}

impl Scene {
    /// Makes only the log's directory.
    fn unstarted(writers: &str) -> Self {
        let scene = Self { running: Vec::new(), ports: Ports::reserve(), dir: TempDir::new().unwrap() };
        let flags = format!("--writers {writers} --base-port {}", scene.port(FOUNDER));
        scene.run("desk", &format!("init lab --name lab --origin log.example/lab {flags}")).success();
        scene
    }

    fn new() -> Self {
        let mut scene = Self::unstarted("open");
        scene.start("lab", FOUNDER);
        scene.run("desk", "keygen --name desk.example -o desk.key").success();
        scene.pin("desk", &[&scene.url(FOUNDER)]);
        for file in ["kept", "retracted", "early"] {
            scene.attest("desk", file).success();
        }
        scene.run("desk", "withdraw early --reason draft").success();

        scene.running.pop().unwrap().stop();
        assert!(
            Command::new("cp")
                .args(["-a", "lab", "copy"])
                .current_dir(&scene.dir)
                .status()
                .unwrap()
                .success()
        );
        scene.start("lab", FOUNDER);
        scene.start("copy", COPY);
        scene
    }

    const fn port(&self, place: u16) -> u16 {
        self.ports.base() + 2 * place
    }

    fn url(&self, place: u16) -> String {
        format!("http://127.0.0.1:{}", self.port(place))
    }

    fn http(&self, place: u16) -> Http {
        Http::new(([127, 0, 0, 1], self.port(place)).into())
    }

    fn start(&mut self, name: &str, place: u16) {
        let dir = self.dir.path().join(name);
        let [http, peer] = [0, 1].map(|offset| format!("127.0.0.1:{}", self.port(place) + offset));
        self.running.push(Node::start(&[], &dir, &dir.with_extension("log"), |node| {
            node.args(["--http-listen", &http]);
            if name != "follower" {
                node.args(["--peer-listen", &peer]);
            }
        }));
        until_true("the node", || self.http(place).get("/status").is_ok_and(|answer| answer.status == 200));
    }

    /// Lets the solo log grow into a council of four.
    fn grow(&mut self) {
        let founder = self.url(FOUNDER);
        for (place, name) in (PRESS..).zip(["press", "court", "archive"]) {
            let port = self.port(place);
            let addresses = format!(
                "--peer-address lab=127.0.0.1:{} --http 127.0.0.1:{port} --peer 127.0.0.1:{}",
                self.port(FOUNDER) + 1,
                port + 1
            );
            self.run("desk", &format!("council join {name} --name {name} --council {founder} {addresses}"))
                .success();
            self.start(name, place);
        }
        let requests = "press/press.change court/court.change archive/archive.change";
        self.run("desk", &format!("council sign {requests} lab")).success();
        self.run("desk", &format!("council submit {requests}")).success();
    }

    fn command(&self, user: &str, line: &str) -> Command {
        let mut command = command();
        command
            .env_remove("JURAT_CONFIG")
            .env("XDG_CONFIG_HOME", self.dir.path().join(format!("{user}.home")))
            .env("XDG_STATE_HOME", self.dir.path().join(format!("{user}.state")));
        command.args(line.split(' ')).current_dir(&self.dir);
        command
    }

    fn run(&self, user: &str, line: &str) -> Finished {
        finish(self.command(user, line))
    }

    fn pin(&self, user: &str, nodes: &[&str]) {
        self.run(user, &format!("use {} --key desk.key", nodes.join(" "))).success();
    }

    fn attest(&self, user: &str, file: &str) -> Finished {
        fs::write(self.dir.path().join(file), file).unwrap();
        self.run(user, &format!("attest {file}"))
    }

    #[track_caller]
    fn assert_outcomes(&self, user: &str, arguments: &str, expected: &[&str]) {
        let finished = self.run(user, &jurat_tests::or_offline(&format!("verify {arguments} --json")));
        let outcomes: Vec<_> = finished
            .json_lines()
            .iter()
            .filter_map(|line| line["outcome"].as_str().map(String::from))
            .collect();
        assert_eq!(outcomes, expected, "{user}: {finished:?}");
    }
}

#[test]
fn one_bad_node_in_any_position_changes_no_answer() {
    let scene = &Scene::new();
    scene.run("desk", "withdraw retracted --reason staged").success();
    scene.attest("desk", "late").success();

    let front = |conduct| Front::start(scene.http(FOUNDER), conduct).url;
    let bad_nodes = [
        ("lagging", scene.url(COPY)),
        ("gone", scene.url(GONE)),
        ("frozen", front(Conduct::Frozen)),
        ("stalling", front(Conduct::Stalling)),
        ("boasting", front(Conduct::Boasting)),
        ("two-faced", front(Conduct::Diverting(scene.http(COPY)))),
        ("false-proofs", front(Conduct::Altering("/proof"))),
        ("false-lists", front(Conduct::Altering("/attestations"))),
        ("false-entries", front(Conduct::Altering("/tile/entries"))),
        ("refusing", front(Conduct::Refusing)),
        ("faltering", front(Conduct::Faltering)),
    ];
    let play = |name: &str, bad: &str, position: usize| {
        let user = &format!("{name}-{position}");
        let good = [front(Conduct::Honest), scene.url(FOUNDER)];
        let mut nodes = vec![good[0].as_str(), &good[1]];
        nodes.insert(position, bad);
        scene.pin(user, &nodes);
        scene.assert_outcomes(user, "kept retracted late --online", &["trusted", "withdrawn", "trusted"]);
        if position > 0 {
            return;
        }

        assert_eq!(
            scene.run(user, "find retracted --json").success().json()["withdrawal"]["status"],
            "withdrawn",
            "{user}"
        );
        scene.run(user, &format!("pack late retracted -o {user}.zip")).success();
        scene.assert_outcomes(user, &format!("--pack {user}.zip"), &["trusted", "withdrawn"]);
        // The copy has the only key of a solo log.
        if name != "two-faced" {
            scene.attest(user, user).success();
            scene.run(user, &format!("withdraw {user} --reason staged")).success();
            scene.assert_outcomes("desk", &format!("{user} --online"), &["withdrawn"]);
        }
    };
    // Most of the time goes into waiting for the silent ones.
    thread::scope(|scope| {
        for some in bad_nodes.chunks(3) {
            scope.spawn(move || {
                for (name, bad) in some {
                    (0..3).for_each(|position| play(name, bad, position));
                }
            });
        }
    });

    // An older state proves bad news, but no good news.
    scene.pin("unlucky", &[&front(Conduct::Altering("/tile/")), &scene.url(COPY)]);
    scene.assert_outcomes("unlucky", "early retracted --online", &["withdrawn", "unchecked"]);
    scene.pin("unlucky", &[&front(Conduct::Hiding), &scene.url(COPY)]);
    assert!(scene.run("unlucky", "find early").stdout.contains("WITHDRAWN"));

    assert!(scene.run("frozen-0", "verify kept --online").success().stderr.contains("was not compared"));
    assert_eq!(scene.run("gone-0", "status").code, Some(3));
    let behind = scene.http(COPY).get("/status").unwrap().json();
    assert_eq!(scene.run("lagging-0", "status --json").json()["log_size"], behind["log_size"]);
    let both = format!("status --json --node {} --node {}", scene.url(COPY), scene.url(FOUNDER));
    assert_eq!(scene.run("desk", &both).json()["log_size"], behind["log_size"]);

    let mut leftover = scene.command("desk", "use");
    leftover.env("JURAT_NODE", scene.url(COPY));
    assert!(finish(leftover).success().stderr.contains("JURAT_NODE overrides the nodes"));

    only_the_chosen_node_learns_of_a_folder(scene);
}

fn only_the_chosen_node_learns_of_a_folder(scene: &Scene) {
    let files: Vec<_> = (0..140).map(|number| format!("papers/{number:03}")).collect();
    fs::create_dir(scene.dir.path().join("papers")).unwrap();
    for file in &files {
        fs::write(scene.dir.path().join(file), file).unwrap();
    }
    scene.run("desk", "attest -r papers").success();

    let [behind, chosen, other] =
        [COPY, FOUNDER, FOUNDER].map(|place| Front::start(scene.http(place), Conduct::Honest));
    scene.pin("reader", &[&behind.url, &chosen.url, &other.url]);
    let verdicts = scene.run("reader", "verify -r papers --online --strict --json").success().json_lines();
    assert_eq!(verdicts.iter().map(|verdict| verdict["file"].clone()).collect::<Vec<_>>(), files);
    // Each file takes two proofs, of which a request has 64.
    assert!((5..10).contains(&chosen.questions().len()), "{:?}", chosen.questions());
    assert_eq!(other.questions(), [""; 0]);
    // The first node is asked for evidence in the poll, but about no file of a folder.
    assert!(
        behind
            .questions()
            .iter()
            .all(|path| path.starts_with("/api/v1/evidence") && !path.contains("subjects"))
    );
}

#[test]
fn a_follower_that_is_ahead_leaves_the_registry_to_a_member() {
    let mut scene = Scene::new();
    scene.attest("desk", "late").success();
    let founder = scene.url(FOUNDER);
    scene
        .run("desk", &format!("init follower --name press --follow {founder} --council {founder}"))
        .success();
    scene.start("follower", PRESS);
    let find = format!("find late --node {}", scene.url(PRESS));
    until_true("the follower's copy", || scene.run("desk", &find).code == Some(0));

    scene.pin("reader", &[&scene.url(COPY), &scene.url(PRESS), &founder]);
    let registry = |user| {
        let mut shown = scene.run(user, "registry show --json").success().json();
        // This field is the node's clock, and not a part of the registry.
        assert!(shown["time"].take().is_string());
        shown
    };
    assert_eq!(registry("reader"), registry("desk"));
    scene.run("reader", "revoke --key desk.key").success();
    scene.assert_outcomes("desk", "late --online", &["stolen"]);
}

#[test]
fn after_growth_only_the_council_confirms_an_entry_and_its_members_are_spares() {
    let mut scene = Scene::new();
    // The copy can then take several entries before it outgrows the days of the solo log.
    let digests: Vec<_> = (0..30).map(|number| format!("sha256:{number:064x}")).collect();
    scene.run("desk", &format!("attest {}", digests.join(" "))).success();
    scene.grow();
    let founder = scene.url(FOUNDER);

    let receipt = scene.dir.path().join("kept.jurat");
    let first = fs::read(&receipt).unwrap();
    fs::remove_file(&receipt).unwrap();
    scene.attest("desk", "kept").success();
    assert_eq!(fs::read(&receipt).unwrap(), first);

    // A node that is down may keep another log, so the pinned council gets nothing that was meant for it.
    for line in ["attest kept --caption secret", "withdraw kept --reason secret"] {
        assert_eq!(scene.run("desk", &format!("{line} --node {}", scene.url(GONE))).code, Some(3));
    }

    let copy = scene.url(COPY);
    let two_faced = Front::start(scene.http(FOUNDER), Conduct::Diverting(scene.http(COPY))).url;
    scene.pin("council", &[&founder, &scene.url(PRESS)]);
    for (user, node) in [("outdated", &copy), ("deceived", &two_faced)] {
        scene.pin(user, &[&founder]);
        scene.pin(user, &[node]);
        scene.attest(user, user).success();
        scene.assert_outcomes("council", &format!("{user} --online"), &["trusted"]);
        scene.run(user, &format!("withdraw {user} --reason staged")).success();
        scene.assert_outcomes(user, &format!("{user} --online"), &["withdrawn"]);
        scene.assert_outcomes(user, &format!("kept --node {node}"), &["unchecked"]);
    }
    let refused = scene.run("desk", &format!("revoke --key desk.key --node {two_faced}"));
    assert!(refused.code == Some(1) && refused.stderr.contains("only the log's founder"), "{refused:?}");
    scene.run("deceived", "revoke --key desk.key").success();
    scene.assert_outcomes("council", "kept --online", &["stolen"]);

    scene.running.truncate(2);
    let refused = scene.run("outdated", "withdraw kept --reason staged");
    assert!(refused.code == Some(3) && refused.stderr.contains("before its council"), "{refused:?}");
}
