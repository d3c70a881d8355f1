//! The examples as real processes over TCP on this machine.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{
    env,
    io::{BufRead as _, BufReader, Write as _},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, Command, Stdio},
    sync::{Arc, Condvar, Mutex, OnceLock},
    thread,
    time::{Duration, Instant},
};

/// A time limit that is longer than anything takes on a busy machine.
const PATIENCE: Duration = Duration::from_mins(2);

/// Builds the examples next to this test: naming a single test builds none of them.
fn example(name: &str) -> PathBuf {
    static PROFILE: OnceLock<PathBuf> = OnceLock::new();
    let profile = PROFILE.get_or_init(|| {
        let test = env::current_exe().unwrap();
        // Tests lie in <profile>/build/<package>/<hash>/out.
        let profile = test.ancestors().nth(5).unwrap().to_owned();
        // `cargo xtask test` has built them. Selecting one package would build its dependencies again.
        if env::var_os("JURAT_BIN").is_some() {
            return profile;
        }
        let mut cargo = Command::new(env!("CARGO"));
        cargo.args(["build", "--quiet", "--package", "jurat-gossip-net", "--examples", "--target-dir"]);
        cargo.arg(profile.parent().unwrap()).current_dir(env!("CARGO_MANIFEST_DIR"));
        if profile.ends_with("release") {
            cargo.arg("--release");
        }
        assert!(cargo.status().unwrap().success());
        profile
    });
    profile.join("examples").join(name)
}

/// A running example.
struct Running {
    process: Child,
    input: Option<ChildStdin>,
    lines: Arc<(Mutex<Vec<String>>, Condvar)>,
    name: String,
    address: String,
}

impl Running {
    fn start(example_name: &str, directory: &Path, listen: &str, others: &[&str]) -> Self {
        let mut process = Command::new(example(example_name))
            .arg(directory)
            .arg(listen)
            .args(others)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let lines = Arc::new((Mutex::new(Vec::new()), Condvar::new()));
        let (output, written) = (BufReader::new(process.stdout.take().unwrap()), lines.clone());
        thread::spawn(move || {
            for line in output.lines().map_while(Result::ok) {
                written.0.lock().unwrap().push(line);
                written.1.notify_all();
            }
        });
        let input = process.stdin.take();
        let mut running = Self { process, input, lines, name: String::new(), address: String::new() };
        let greeting = running.hears("is you, at");
        let words: Vec<&str> = greeting.split(' ').collect();
        (running.name, running.address) = (words[0].to_owned(), words[4].to_owned());
        running
    }

    fn say(&mut self, line: &str) {
        writeln!(self.input.as_mut().unwrap(), "{line}").unwrap();
    }

    /// Waits for a line with this text.
    #[track_caller]
    fn hears(&self, text: &str) -> String {
        let (lines, changed) = &*self.lines;
        let (mut lines, start) = (lines.lock().unwrap(), Instant::now());
        loop {
            if let Some(line) = lines.iter().find(|line| line.contains(text)) {
                return line.clone();
            }
            assert!(start.elapsed() < PATIENCE, "no {text:?} in {lines:#?}");
            lines = changed.wait_timeout(lines, Duration::from_secs(1)).unwrap().0;
        }
    }

    fn count(&self, text: &str) -> usize {
        self.lines.0.lock().unwrap().iter().filter(|line| line.contains(text)).count()
    }

    /// Closes the example's input and waits for its end. It still prints its last lines.
    fn end(mut self) {
        drop(self.input.take());
        assert!(self.process.wait().unwrap().success());
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

#[test]
fn three_chats_find_each_other_and_one_that_was_killed_hears_what_it_missed() {
    let home = tempfile::tempdir().unwrap();
    let directory = |name: &str| home.path().join(name);
    let mut ann = Running::start("chat", &directory("ann"), "127.0.0.1:0", &[]);
    let mut ben = Running::start("chat", &directory("ben"), "127.0.0.1:0", &[&ann.address]);
    let mut cid = Running::start("chat", &directory("cid"), "127.0.0.1:0", &[&ann.address]);
    // Ben and Cid know only Ann, who tells them of each other.
    ben.hears(&format!("{} is here", cid.name));
    ben.say("hello from ben");
    for other in [&ann, &cid] {
        assert_eq!(other.hears("hello from ben"), format!("{} hello from ben", ben.name));
    }
    // By the time a node speaks, everything that it was shown is recorded as seen on its disk.
    cid.say("hello from cid");
    ann.hears("hello from cid");

    let (name, address) = (cid.name.clone(), cid.address.clone());
    drop(cid);
    ann.hears(&format!("{name} has left"));
    ann.say("cid misses this");
    ann.say(&format!("@{} for cid alone", name.trim_end_matches('.')));
    ben.hears("cid misses this");

    let cid = Running::start("chat", &directory("cid"), &address, &[]);
    assert_eq!(cid.name, name, "it has its key still");
    cid.hears("cid misses this");
    cid.hears("to you: for cid alone");
    assert_eq!((cid.count("hello from ben"), ben.count("for cid alone")), (0, 0));

    // The last words are heard, although their author ends at once.
    ben.say("good night");
    ben.end();
    ann.hears("good night");
    cid.hears("good night");
}

#[test]
fn a_message_goes_through_friends_to_a_node_that_its_author_has_no_link_to() {
    let home = tempfile::tempdir().unwrap();
    let mut nodes: Vec<Running> = Vec::new();
    for number in 0..4 {
        let friend = nodes.last().map(|node| node.address.clone());
        let directory = home.path().join(number.to_string());
        nodes.push(Running::start(
            "tree",
            &directory,
            "127.0.0.1:0",
            &friend.iter().map(String::as_str).collect::<Vec<_>>(),
        ));
    }
    let last = nodes[3].name.clone();
    // Nobody knows the last node until its beacon has come from one end to the other, so the first attempts are
    // refused.
    let start = Instant::now();
    while nodes[3].count("hello") == 0 {
        assert!(start.elapsed() < PATIENCE, "{:#?}", nodes[0].lines);
        nodes[0].say(&format!("{} hello", last.trim_end_matches('.')));
        thread::sleep(Duration::from_millis(500));
    }
    assert_eq!(nodes[3].hears("hello"), format!("{} hello", nodes[0].name));
    nodes[0].hears(&format!("{last} has it"));
    assert_eq!((nodes[1].count("hello"), nodes[2].count("hello")), (0, 0));
}
