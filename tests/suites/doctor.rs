//! `jurat init` and `jurat doctor`: solo nodes, diagnosis of faults, and alarms that can't be overlooked.

use std::{
    fs::{self, Permissions},
    net::{SocketAddr, TcpListener},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
};

use jurat_tests::{
    Attestor, Calendar, Council, Finished, Http, Node, Ports, TiledLog, jurat, path, tiled_policy, until,
    until_true,
};
use serde_json::Value;
use tempfile::TempDir;

/// A node alone, which `jurat init` made.
struct Alone {
    parent: TempDir,
    made: Value,
    _ports: Ports,
}

impl Alone {
    fn init() -> Self {
        let (parent, ports) = (tempfile::tempdir().unwrap(), Ports::reserve());
        let (dir, port) = (parent.path().join("log"), ports.base().to_string());
        let init = ["init", path(&dir), "--name", "ana", "--origin", "log.example/ana", "--solo", "--json"];
        let made = jurat(init.iter().chain(&["--writers", "open", "--base-port", &port])).success().json();
        Self { parent, made, _ports: ports }
    }

    fn dir(&self) -> PathBuf {
        self.parent.path().join("log")
    }

    fn at(&self, what: &str) -> SocketAddr {
        self.made[what].as_str().unwrap().trim_start_matches("http://").parse().unwrap()
    }

    fn run(&self) -> Node {
        self.run_with(|_| {})
    }

    fn run_with(&self, change: impl FnOnce(&mut Command)) -> Node {
        let node = Node::start(&[], &self.dir(), &self.parent.path().join("log.txt"), change);
        until_true("the node to answer", || Http::new(self.at("http")).get("/status").is_ok());
        node
    }
}

fn doctor(dir: &Path) -> Finished {
    jurat(["doctor", path(dir), "--json"])
}

/// Returns the verdict of a check, and its full text.
#[track_caller]
fn finding(doctor: &Finished, check: &str) -> (String, String) {
    let lines = doctor.json_lines();
    let found = lines.iter().find(|line| line["check"] == check).unwrap();
    (found["verdict"].as_str().unwrap().into(), found.to_string())
}

#[track_caller]
fn assert_wrong(doctor: &Finished, check: &str, said: &str) {
    assert_eq!(doctor.code, Some(1), "{doctor:?}");
    let (verdict, found) = finding(doctor, check);
    assert!(verdict == "wrong" && found.contains(said), "{found}");
}

#[track_caller]
fn assert_needs_person(dir: &Path, said: &str) {
    let strict = jurat(["doctor", "--strict", path(dir)]);
    assert!(strict.code == Some(1) && strict.stderr.contains(said), "{strict:?}");
}

#[test]
fn a_follower_of_an_empty_log_is_well() {
    let alone = Alone::init();
    let _node = alone.run();
    let (dir, ports) = (alone.parent.path().join("reader"), Ports::reserve());
    let url = alone.made["http"].as_str().unwrap();
    let port = ports.base().to_string();
    jurat(["init", path(&dir), "--name", "lib", "--follow", url, "--council", url, "--base-port", &port])
        .success();
    let _follower = Node::start(&[], &dir, &alone.parent.path().join("reader.txt"), |_| {});
    until_true("the source to be asked", || jurat(["status", path(&dir)]).stdout.contains("no entries yet"));
    jurat(["doctor", "--strict", path(&dir)]).success();
}

#[test]
fn nothing_is_wrong_with_a_guest_that_waits_for_its_federation() {
    let alone = Alone::init();
    let _node = alone.run();
    let (dir, ports) = (alone.parent.path().join("desk"), Ports::reserve());
    let url = alone.made["http"].as_str().unwrap();
    let port = ports.base().to_string();
    let places = ["--follow", url, "--council", url, "--base-port", &port];
    jurat(["init", path(&dir), "--name", "ben", "--guest"].into_iter().chain(places)).success();
    let _guest = Node::start(&[], &dir, &alone.parent.path().join("desk.txt"), |_| {});
    until_true("the member to be asked", || doctor(&dir).stdout.contains("no federation vouches"));
    doctor(&dir).success();
    assert_needs_person(&dir, "no federation vouches");
}

#[test]
fn a_node_alone_is_made_runs_and_is_well() {
    let alone = Alone::init();
    assert_eq!(alone.made["origin"], "log.example/ana");
    let dir = alone.dir();
    assert_eq!(
        jurat(["init", path(&dir), "--name", "ana"]).code,
        Some(3),
        "what is there is not overwritten"
    );
    let before = doctor(&dir);
    before.success();
    assert_eq!(finding(&before, "process").0, "warning");
    assert_eq!(finding(&before, "HTTP port").0, "ok");
    assert_needs_person(&dir, "nobody answers");

    let _node = alone.run();
    let http = Http::new(alone.at("http"));
    let envelope = Attestor::named("lab.example/ana").attest("one").to_envelope();
    let answer = http.post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes());
    assert_eq!(answer.unwrap().status, 200);
    let policy = alone.made["policy"].as_str().unwrap();
    let entry = ["log", "entry", "0", "--log", alone.made["http"].as_str().unwrap(), "--policy", policy];
    jurat(entry).success();
    let running = doctor(&dir);
    running.success();
    for check in ["configuration", "clock", "disk", "process", "council", "evidence"] {
        assert_eq!(finding(&running, check).0, "ok", "{check}");
    }
    assert_eq!(http.get("/status").unwrap().json()["alarms"], Value::Array(Vec::new()));
    assert_eq!(jurat(["doctor", "--strict", path(&dir)]).success().stderr, "");
}

#[test]
fn a_log_kept_alone_goes_on_when_a_clock_that_was_ahead_is_corrected() {
    let alone = Alone::init();
    let http = Http::new(alone.at("http"));
    let attest = |file: &str| {
        let envelope = Attestor::named("lab.example/ana").attest(file).to_envelope();
        let answer = http.post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes());
        assert_eq!(answer.unwrap().status, 200, "{file}");
    };
    let node = alone.run_with(|command| Calendar { ahead: 600 }.give(command));
    attest("ahead");
    assert!(node.stop().success());
    let (verdict, found) = finding(doctor(&alone.dir()).success(), "clock");
    assert!(verdict == "warning" && found.contains("behind the last batch"), "{found}");
    let node = alone.run();
    attest("corrected");
    assert!(node.log().contains("behind the last batch"), "{}", node.log());
    assert!(http.get("/status").unwrap().json()["clock"].as_str().unwrap().contains("behind the last batch"));
}

#[test]
fn what_is_wrong_is_named_with_what_to_do() {
    let alone = Alone::init();
    let dir = alone.dir();
    assert_eq!(doctor(alone.parent.path()).code, Some(3), "that is no node's directory");
    let taken = TcpListener::bind(alone.at("peer")).unwrap();
    assert_wrong(&doctor(&dir), "link port", "peer.listen");
    drop(taken);
    let key = dir.join("node.key");
    fs::set_permissions(&key, Permissions::from_mode(0o644)).unwrap();
    assert_wrong(&doctor(&dir), "configuration", "mode 644");
    fs::set_permissions(&key, Permissions::from_mode(0o600)).unwrap();
    doctor(&dir).success();

    let roots = dir.join("node.toml");
    let config = fs::read_to_string(&roots).unwrap();
    fs::write(&roots, format!("{config}\n[outgoing]\nroots = \"none.pem\"\n")).unwrap();
    assert_wrong(&doctor(&dir), "outgoing", "none.pem");
}

#[test]
fn members_that_are_gone_are_named() {
    let council = Council::start();
    let dir = council.members()[0].dir.clone();
    doctor(&dir).success();
    council.kill(3);
    until("a warning", || {
        let found = doctor(&dir);
        let (verdict, said) = finding(&found, "council");
        let is = found.code == Some(0) && verdict == "warning" && said.contains("node-4");
        if is { Ok(()) } else { Err(said) }
    });

    // The status, the doctor, the node's log and the metric have the same list.
    let missed = "3 of 4 members connected";
    assert_needs_person(&dir, missed);
    assert!(jurat(["status", path(&dir)]).stdout.contains(&format!("warning: {missed}")));
    until_true("a line in the log", || {
        council.log(0).lines().any(|line| line.contains("needs a person") && line.contains(missed))
    });
    until_true("the metric to count the list", || {
        let problems = council.status(0).unwrap()["problems"].clone();
        let open = problems.as_array().unwrap().iter().filter(|problem| problem["level"] != "note").count();
        open >= 2 && council.metric(0, "jurat_problems") == open as u64
    });

    council.kill(2);
    until("no quorum", || {
        let found = doctor(&dir);
        let (verdict, said) = finding(&found, "council");
        if found.code == Some(1) && verdict == "wrong" { Ok(()) } else { Err(said) }
    });
    let unreachable = doctor(&dir).json_lines();
    let members = unreachable.iter().filter(|line| line["check"] == "member" && line["verdict"] == "warning");
    assert_eq!(members.count(), 2);
}

#[test]
fn a_fork_can_not_be_overlooked() {
    let alone = Alone::init();
    let (dir, source) = (alone.dir(), alone.parent.path().join("other"));
    let policy = tiled_policy(alone.parent.path());
    TiledLog::new(300, "").write(&source);
    jurat(["mirror", "add", path(&dir), path(&source), "--policy", path(&policy)]).success();
    jurat(["mirror", "sync", path(&dir)]).success();
    doctor(&dir).success();
    fs::remove_dir_all(&source).unwrap();
    TiledLog::new(400, "fork").write(&source);
    assert_eq!(jurat(["mirror", "sync", path(&dir)]).code, Some(1));
    assert_wrong(&doctor(&dir), "evidence", "jurat evidence show");

    let _node = alone.run();
    let http = Http::new(alone.at("http"));
    until_true("the alarm", || {
        let alarms = http.get("/status").unwrap().json()["alarms"].clone();
        alarms[0].as_str().is_some_and(|alarm| alarm.contains("has forked"))
    });
    assert!(http.get("/").unwrap().text().starts_with("ALARM"));
    assert!(http.get("/metrics").unwrap().text().contains("jurat_mirror_forks{log=\"log.example/other\"} 1"));
    let status = jurat(["status", "--node", alone.made["http"].as_str().unwrap()]);
    assert!(status.success().stdout.contains("ALARM"), "{status:?}");
    assert_wrong(&doctor(&dir), "evidence", "1 file that proves");
}

#[test]
fn what_keeps_a_node_from_starting_is_wrong_for_the_doctor() {
    let alone = Alone::init();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let owner = taken.local_addr().unwrap().to_string();
    let unused = Ports::reserve();
    let proxy = format!("socks5://localhost:{}", unused.base());

    for (check, variable, flags) in [
        ("owner port", Some(("JURAT_OWNER_LISTEN", owner.as_str())), &[][..]),
        ("configuration", Some(("JURAT_LOG_LEVEL", "jurat=loud")), &[]),
        ("proxy", None, &["--proxy", &proxy]),
    ] {
        let [run, doctor] = ["run", "doctor"].map(|name| {
            let mut command = jurat_tests::command();
            command.args([name, path(&alone.dir()), "--json"]).args(flags).envs(variable);
            jurat_tests::finish(command)
        });
        assert!(run.code > Some(1) && !run.stderr.contains("Usage"), "{run:?}");
        assert!(
            doctor.json_lines().iter().any(|line| line["check"] == check && line["verdict"] == "wrong"),
            "{doctor:?}"
        );
    }
}

#[test]
fn the_reason_of_a_stop_is_named_until_the_node_runs_again() {
    let council = Council::found();
    let dir = &council.members()[0].dir;
    (1..4).for_each(|member| council.run(member));
    council.run_with(0, |command| Calendar { ahead: 600 }.give(command));
    assert_eq!(council.wait_for_end(0).code(), Some(3));
    let stopped = doctor(dir);
    assert_wrong(&stopped, "last stop", "clock");
    assert_eq!(["clock", "data"].map(|check| finding(&stopped, check).0), ["warning", "ok"]);

    council.run(0);
    council.until_connected();
    assert!(council.stop(0).success());
    doctor(dir).success();
}
