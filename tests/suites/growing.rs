//! A solo log that grows into a council: `docs/growing.md`, and what can go wrong on the way.

use std::{collections::BTreeMap, fs};

use jurat_tests::{Finished, Guide, Node, Ports, jurat_in, until, until_true};
use serde_json::Value;
use tempfile::TempDir;

const REQUESTS: &str = "press/press.change court/court.change archive/archive.change";
const NODES: [&str; 4] = ["lab", "press", "court", "archive"];

#[test]
fn the_guide_leads_from_one_node_to_a_council_without_its_founder() {
    let ports = Ports::reserve();
    let mut guide = Guide::new(include_str!("../../docs/growing.md"));
    guide.replace("--base-port 8100", &format!("--base-port {}", ports.base()));
    for offset in 0..8 {
        guide.replace(&format!(":{}", 8100 + offset), &format!(":{}", ports.base() + offset));
    }

    guide.follow("Start alone");
    guide.follow("The partners ask to join");
    guide.follow("Cancelling an invitation");
    let invited = guide.follow("Invite them");
    for words in
        ["need the new log keys", "has taken over", "have the dates", "federation register fed:archive"]
    {
        assert!(invited.contains(words), "{words}: {invited}");
    }

    guide.follow("Afterwards");
    guide.stop("lab");
    guide.follow("Without the founder");
    guide.follow("Early receipts");

    let found = guide.shell("rm first.txt.jurat; jurat verify --details first.txt --online");
    assert!(found.stdout.contains("lab alone for its date; the council for the entry"), "{found:?}");
}

/// A solo log with an entry, and three nodes that have asked to join it.
struct Scene {
    // The nodes end before their directories are removed.
    running: BTreeMap<&'static str, Node>,
    ports: Ports,
    dir: TempDir,
}

impl Scene {
    fn new() -> Self {
        let mut scene =
            Self { running: BTreeMap::new(), ports: Ports::reserve(), dir: TempDir::new().unwrap() };
        let base = scene.ports.base();
        scene
            .run(&format!("init lab --name lab --origin log.example/lab --writers open --base-port {base}"))
            .success();
        scene.start("lab");
        scene.run("keygen --name ana -o ana.key").success();
        scene.attest("first", "lab");

        for name in &NODES[1..] {
            let port = scene.port(name);
            let founder = format!("--council {} --peer-address lab=127.0.0.1:{}", scene.url("lab"), base + 1);
            let own = format!("--http 127.0.0.1:{port} --peer 127.0.0.1:{}", port + 1);
            scene.run(&format!("council join {name} --name {name} {founder} {own}")).success();
        }
        scene
    }

    fn run(&self, line: &str) -> Finished {
        jurat_in(self.dir.path(), line.split(' '))
    }

    #[track_caller]
    fn assert_refused(&self, line: &str, words: &str) {
        let finished = self.run(line);
        assert!(finished.code != Some(0) && finished.stderr.contains(words), "{line}: {finished:?}");
    }

    fn port(&self, name: &str) -> u16 {
        (self.ports.base()..).step_by(2).zip(NODES).find(|(_, node)| *node == name).unwrap().0
    }

    fn url(&self, name: &str) -> String {
        format!("http://127.0.0.1:{}", self.port(name))
    }

    fn launch(&self, dir: &str) -> Node {
        Node::start(&[], &self.dir.path().join(dir), &self.dir.path().join(format!("{dir}.log")), |_| ())
    }

    fn start(&mut self, name: &'static str) {
        self.running.insert(name, self.launch(name));
        self.until_status(name, |_| true);
    }

    fn kill(&mut self, name: &str) {
        self.running.remove(name).unwrap().kill();
    }

    #[track_caller]
    fn until_status(&self, name: &str, holds: impl Fn(&Value) -> bool) {
        until(&format!("the status of {name}"), || {
            let shown = self.run(&format!("status --json --node {}", self.url(name)));
            let status = serde_json::from_str::<Value>(&shown.stdout).ok().filter(&holds);
            status.map(drop).ok_or_else(|| format!("{shown:?}"))
        });
    }

    fn attest(&self, file: &str, at: &str) {
        fs::write(self.dir.path().join(file), file).unwrap();
        self.run(&format!("attest {file} --key ana.key --node {}", self.url(at))).success();
    }

    fn sign(&self) {
        self.run(&format!("council sign {REQUESTS} lab")).success();
    }

    fn submission(&self, seconds: u32) -> String {
        format!("council submit {REQUESTS} --node {} --timeout {seconds}", self.url("lab"))
    }
}

#[test]
fn an_invitation_waits_for_all_three_through_kills_until_it_is_called_off() {
    let mut scene = Scene::new();
    scene.start("press");
    scene.start("court");
    scene.assert_refused("council sign press/press.change lab", "three newcomers at once");
    scene.assert_refused(&scene.submission(1), "is not signed");
    scene.sign();
    // The command names the newcomer that is furthest behind, which may be any until the other two have reported.
    until("the absent newcomer to be named", || {
        let refused = scene.run(&scene.submission(1));
        assert_ne!(refused.code, Some(0), "{refused:?}");
        let is_named = ["archive, which doesn't answer", "start it with 'jurat run'"]
            .iter()
            .all(|words| refused.stderr.contains(words));
        if is_named { Ok(()) } else { Err(format!("{refused:?}")) }
    });

    for name in ["lab", "press"] {
        scene.kill(name);
        scene.start(name);
    }
    scene.attest("meanwhile", "lab");
    scene.until_status("lab", |status| status["epoch"] == 0 && status["learner"]["name"] == "archive");

    scene.run("council cancel lab").success();
    scene.kill("lab");
    scene.start("lab");
    scene.start("archive");
    scene.assert_refused(&scene.submission(1), "was called off");
    scene.until_status("lab", |status| status["epoch"] == 0 && status["learner"].is_null());

    scene.sign();
    scene.run(&scene.submission(60)).success();
    scene.assert_refused("council cancel lab", "has a council");
    scene.kill("lab");
    scene.attest("afterwards", "archive");
}

#[test]
fn an_old_copy_of_the_solo_log_stops_and_rejoins_as_a_member() {
    let mut scene = Scene::new();
    assert!(scene.running.remove("lab").unwrap().stop().success());
    crate::recovery::copy(&scene.dir.path().join("lab"), &scene.dir.path().join("copy"));
    for name in NODES {
        scene.start(name);
    }
    scene.sign();
    scene.run(&scene.submission(60)).success();
    scene.kill("lab");

    fs::remove_dir_all(scene.dir.path().join("lab")).unwrap();
    fs::rename(scene.dir.path().join("copy"), scene.dir.path().join("lab")).unwrap();
    let mut old = scene.launch("lab");
    until_true("the old copy to stop", || !old.is_running());
    assert!(old.log().contains("grew into a council"), "{}", old.log());
    scene.assert_refused("run lab", "has grown into a council since");

    scene.run(&format!("council rejoin lab --council {}", scene.url("press"))).success();
    scene.start("lab");
    // Without the court, each of the other three is needed.
    for name in NODES {
        scene.until_status(name, |status| status["epoch"] == 2 && status["role"] == "member");
    }
    scene.kill("court");
    scene.attest("afterwards", "lab");
}

/// A page shows the keys that it was made with as today's, so it must not take them from the founder alone.
#[test]
fn no_page_is_made_from_a_log_that_ends_before_the_council() {
    let mut scene = Scene::new();
    assert!(scene.running.remove("lab").unwrap().stop().success());
    crate::recovery::copy(&scene.dir.path().join("lab"), &scene.dir.path().join("copy"));
    for name in NODES {
        scene.start(name);
    }
    scene.sign();
    scene.run(&scene.submission(60)).success();
    scene.attest("afterwards", "lab");
    scene.run(&format!("council show {} --keep grown.json", scene.url("lab"))).success();
    let page = format!("page --council grown.json --registry {} --out", scene.url("lab"));
    scene.run(&format!("{page} present.html")).success();

    // No member is left to tell the old copy that its log has grown.
    for name in NODES {
        scene.kill(name);
    }
    fs::remove_dir_all(scene.dir.path().join("lab")).unwrap();
    fs::rename(scene.dir.path().join("copy"), scene.dir.path().join("lab")).unwrap();
    scene.start("lab");
    scene.assert_refused(&format!("{page} old.html"), "only from before its council took over");
    assert!(!scene.dir.path().join("old.html").exists());
}
