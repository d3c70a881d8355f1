//! The key-value example as four processes that are killed under load.

use std::{
    collections::BTreeMap,
    env,
    path::PathBuf,
    process,
    sync::{Arc, Mutex},
    time::Duration,
};

use stateright::semantics::{ConsistencyTester, LinearizabilityTester, SequentialSpec};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::TcpStream,
    process::Command,
    task::JoinSet,
    time::sleep,
};

use crate::{harness::eventually, network::Ports};

/// Number of consecutive requests that use one key. The checker's time grows exponentially with it.
const REQUESTS_PER_KEY: usize = 10;

/// Builds an example next to this test, unless `cargo xtask` has done so.
pub(crate) fn example(name: &str) -> PathBuf {
    // Tests lie in <profile>/build/<package>/<hash>/out.
    let profile = env::current_exe().unwrap().ancestors().nth(5).unwrap().to_owned();
    if env::var_os("JURAT_BIN").is_none() {
        let mut cargo = process::Command::new(env!("CARGO"));
        cargo.args(["build", "--quiet", "--package", "jurat-pbft-net", "--examples", "--target-dir"]);
        cargo.arg(profile.parent().unwrap()).args(profile.ends_with("release").then_some("--release"));
        assert!(cargo.status().unwrap().success());
    }
    profile.join("examples").join(name)
}

/// The specification of one key: a request may set a value, and returns the previous one.
#[derive(Clone, Default)]
struct Register(String);

impl SequentialSpec for Register {
    type Op = Option<String>;
    type Ret = String;

    fn invoke(&mut self, value: &Option<String>) -> String {
        let previous = self.0.clone();
        if let Some(value) = value {
            self.0.clone_from(value);
        }
        previous
    }
}

/// Linearizability is compositional, so each key has its own checker.
#[derive(Default)]
struct History {
    keys: BTreeMap<usize, LinearizabilityTester<usize, Register>>,
    requests: usize,
    responses: [usize; 4],
}

/// Reads `key`, or else makes the next request of the load. A request without a response stays open in the history.
async fn request(history: &Mutex<History>, ports: &Ports, member: usize, key: Option<usize>) -> Option<()> {
    let mut stream = TcpStream::connect(ports.address(4 + member)).await.ok()?;
    let (id, key, value) = {
        let mut history = history.lock().unwrap();
        history.requests += 1;
        let id = history.requests;
        let value = (key.is_none() && !id.is_multiple_of(3)).then(|| id.to_string());
        let key = key.unwrap_or(id / REQUESTS_PER_KEY);
        history.keys.entry(key).or_default().on_invoke(id, value.clone()).unwrap();
        (id, key, value)
    };
    let line = value.map_or(format!("get {key}\n"), |value| format!("put {key} {value}\n"));
    stream.write_all(line.as_bytes()).await.ok()?;
    let response = BufReader::new(stream).lines().next_line().await.ok()??;
    let mut history = history.lock().unwrap();
    history.keys.get_mut(&key).unwrap().on_return(id, response.strip_prefix("ok ")?.into()).unwrap();
    history.responses[member] += 1;
    Some(())
}

#[tokio::test]
async fn the_store_is_linearizable_through_kills() {
    let program = example("kv");
    let directory = tempfile::tempdir().unwrap();
    let ports = Arc::new(Ports::reserve());
    let start = |mode: &str, member: usize| {
        let member = member.to_string();
        let mut command = Command::new(&program);
        command.args([mode, &member, &member, &ports.base.to_string()]).current_dir(&directory);
        command.kill_on_drop(true).spawn().unwrap()
    };
    let mut processes = [0, 1, 2, 3].map(|member| start("create", member));

    let history = Arc::new(Mutex::new(History::default()));
    let mut clients = JoinSet::new();
    for client in 0..8 {
        let history = history.clone();
        let ports = ports.clone();
        clients.spawn(async move {
            loop {
                if request(&history, &ports, client % 4, None).await.is_none() {
                    sleep(Duration::from_millis(50)).await;
                }
            }
        });
    }
    let progress_without = async |dead: &[usize]| {
        let responses = || history.lock().unwrap().responses;
        let before = responses();
        for member in (0..4).filter(|member| !dead.contains(member)) {
            eventually("responses", async || responses()[member] >= before[member] + 10).await;
        }
    };

    // Each member dies once, so the primary does at least once.
    let rounds: [&[usize]; 6] = [&[0], &[1], &[0, 1, 2, 3], &[2], &[3], &[0, 1, 2, 3]];
    for victims in rounds {
        progress_without(&[]).await;
        for &victim in victims {
            processes[victim].start_kill().unwrap();
        }
        progress_without(victims).await;
        for &victim in victims {
            assert_eq!(processes[victim].wait().await.unwrap().code(), None, "member {victim} had stopped");
            processes[victim] = start("open", victim);
        }
    }
    progress_without(&[]).await;
    clients.shutdown().await;

    // A lost write shows only in a later read.
    let keys = history.lock().unwrap().keys.len();
    for key in 0..keys {
        eventually("a read", async || request(&history, &ports, key % 4, Some(key)).await.is_some()).await;
    }
    let mut history = history.lock().unwrap();
    for (key, checker) in &history.keys {
        assert!(checker.is_consistent(), "key {key} is not linearizable");
    }
    let first = history.keys.get_mut(&0).unwrap();
    assert!(!first.on_invret(0, None, String::new()).unwrap().is_consistent(), "a stale read went unnoticed");
}

#[test]
fn the_store_has_at_most_80_lines() {
    assert!(include_str!("../../examples/kv.rs").lines().count() <= 80);
}
