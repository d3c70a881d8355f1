//! A log from `init --public`, with an operator who follows the manual and the printed advice.

use std::{
    fs, io,
    path::PathBuf,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    thread,
    time::Duration,
};

use jurat_tests::{
    Answer, Attestor, Calendar, Finished, Http, Node, Ports, command, finish, until, until_true,
};
use serde_json::Value;
use tempfile::TempDir;

use super::promises::Promises;
use crate::recovery::copy;

/// The directory of the copy.
pub(super) const COPY: &str = "disk/copy";
/// A folder that makes all writes to the copy fail while reads work, as on a full disk, which only root could mount.
const OBSTACLE: &str = "disk/copy/staging/full";
/// Number of clients in a load. The first one asks for no receipts.
const CLIENTS: usize = 6;
/// Maximum number of a client's requests in one load. Newcomers on a busy machine may not catch up before it ends.
const MAX_REQUESTS: usize = 50;

/// The state of the copy's disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Disk {
    Sound,
    Unmounted,
    Full,
}

pub(super) struct World {
    /// The running node. It is declared first, so that it ends before its directory is removed.
    pub(super) node: Option<Node>,
    dir: TempDir,
    pub(super) ports: Ports,
    /// Number of key changes so far. Each gives the node another directory and other ports.
    pub(super) generation: u16,
    pub(super) disk: Disk,
    /// Number of days by which holidays have moved the calendar.
    pub(super) day: i64,
    /// The generation in the directory `backup`.
    pub(super) backed_up: u16,
    /// True if an entry was withheld since the last backup.
    pub(super) has_new_withholding: bool,
    /// True once the log has grown, or has lost its key.
    pub(super) has_ended: bool,
    pub(super) promises: Promises,
    /// The operations so far, which a failure prints.
    pub(super) trace: Vec<String>,
    names: usize,
}

impl World {
    pub(super) fn new() -> Self {
        Self::with_copy(COPY)
    }

    /// Makes the log, its first backup and a snapshot, and starts it.
    pub(super) fn with_copy(place: &str) -> Self {
        let mut world = Self {
            node: None,
            dir: tempfile::tempdir().unwrap(),
            ports: Ports::reserve(),
            generation: 0,
            disk: Disk::Sound,
            day: 0,
            backed_up: 0,
            has_new_withholding: false,
            has_ended: false,
            promises: Promises::default(),
            trace: Vec::new(),
            names: 0,
        };
        fs::create_dir(world.path("disk")).unwrap();
        let port = world.port();
        let site = format!("--public https://localhost:{} --base-port {port} --writers open", port + 18);
        world
            .run(&format!("init HOME --name paper {site} --key desk.key --spare spare.key --copy {place}"))
            .success();
        fs::copy(world.path("HOME/genesis.json"), world.path("genesis.json")).unwrap();
        world.run("backup HOME backup").success();
        world.replace("snapshot", "HOME");
        world.start();
        world
    }

    /// Replaces `HOME` with the node's directory, and `NODE` with its URL.
    pub(super) fn expand(&self, text: &str) -> String {
        let text = text.replace("HOME", &format!("paper-{}", self.generation));
        text.replace("NODE", &format!("http://127.0.0.1:{}", self.port()))
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(self.expand(name))
    }

    pub(super) const fn port(&self) -> u16 {
        self.ports.base() + 2 * self.generation
    }

    pub(super) fn http(&self) -> Http {
        Http::new(([127, 0, 0, 1], self.port()).into())
    }

    /// Returns the node's status, or null if it gives none.
    pub(super) fn status(&self) -> Value {
        let answer = self.http().get("/status").ok().filter(|answer| answer.status == 200);
        answer.map_or_default(|answer| answer.json())
    }

    /// Returns the lines that all nodes have logged.
    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.path("nodes.log")).unwrap_or_default()
    }

    /// Runs a command, which must not panic.
    #[track_caller]
    pub(super) fn run(&self, line: &str) -> Finished {
        let mut command = command();
        self.set_clock(command.current_dir(self.dir.path()).args(self.expand(line).split_whitespace()));
        let finished = finish(command);
        assert!(
            matches!(finished.code, Some(0..100)) && !finished.stderr.contains("panicked"),
            "{finished:?}"
        );
        finished
    }

    /// Returns a name that no file or entry has had.
    pub(super) fn new_name(&mut self) -> String {
        self.names += 1;
        format!("file-{}", self.names)
    }

    /// Attests a new file, and returns its name and index.
    pub(super) fn attest(&mut self) -> (String, u64) {
        let file = self.new_name();
        fs::write(self.path(&file), &file).unwrap();
        let receipt =
            self.run(&format!("attest {file} --names --key desk.key --node NODE --json")).success().json();
        (file, receipt["index"].as_u64().unwrap())
    }

    /// Returns a reader's verdict on a file.
    pub(super) fn outcome(&self, file: &str) -> Value {
        let trust = "--federation fed:paper --council genesis.json --node NODE";
        self.run(&format!("verify {file} {trust} --json")).json()["outcome"].clone()
    }

    /// Acts while clients write, and records their acknowledgements.
    pub(super) fn under_load(&mut self, act: impl FnOnce(&mut Self)) {
        let responses = Arc::new(AtomicUsize::new(0));
        // The clients stop once this is dropped, which a panic does too.
        let is_on = Arc::new(());
        let clients: [_; CLIENTS] = std::array::from_fn(|client| {
            let http = self.http();
            let name = self.new_name();
            let responses = responses.clone();
            let is_on = Arc::downgrade(&is_on);
            thread::spawn(move || {
                let mut acknowledged = Vec::new();
                for number in (0..MAX_REQUESTS).take_while(|_| is_on.strong_count() > 0) {
                    match submit(http, &format!("{name}-{number}"), client > 0) {
                        Ok(answer) if answer.status <= 202 => acknowledged.push(answer.json()),
                        Ok(answer) => assert_eq!(answer.status, 503, "{}", answer.text()),
                        Err(_) => {}
                    }
                    // A long operation gets a lighter load, which keeps the log short.
                    if responses.fetch_add(1, Relaxed) > 20 * CLIENTS {
                        thread::sleep(Duration::from_millis(200));
                    }
                }
                acknowledged
            })
        });
        until_true("the load", || responses.load(Relaxed) >= 5 * CLIENTS);
        act(self);
        drop(is_on);
        for response in clients.into_iter().flat_map(|client| client.join().unwrap()) {
            self.promises.add(&response);
        }
    }

    pub(super) fn launch(&self, dir: &str) -> Node {
        Node::start(&[], &self.path(dir), &self.path("nodes.log"), |command| self.set_clock(command))
    }

    fn set_clock(&self, command: &mut Command) {
        if self.day > 0 {
            Calendar { ahead: self.day * 86_400 }.give(command);
        }
    }

    pub(super) fn start(&mut self) {
        self.node = Some(self.launch("HOME"));
        self.settle();
    }

    pub(super) fn kill(&mut self) {
        self.node = None;
    }

    pub(super) fn stop(&mut self) {
        assert!(self.node.take().unwrap().stop().success());
    }

    /// Restarts the node with a change in its settings.
    pub(super) fn reconfigure(&mut self, old: &str, new: &str) {
        self.stop();
        let settings = fs::read_to_string(self.path("HOME/node.toml")).unwrap();
        assert!(settings.contains(old), "{settings}");
        fs::write(self.path("HOME/node.toml"), settings.replace(old, new)).unwrap();
        self.start();
    }

    /// Waits until the node has done what its copy allows. A node that stops must name `rejoin`, which must work.
    pub(super) fn settle(&mut self) {
        if !self.comes_up() {
            let reason = fs::read_to_string(self.path("HOME/last-stop")).unwrap_or_default();
            let is_behind = reason.contains("behind its published copy");
            assert!(is_behind && reason.contains("jurat council rejoin"), "{reason}");
            self.restore();
        }
    }

    fn comes_up(&mut self) -> bool {
        until("the node", || {
            if !self.node.as_mut().unwrap().is_running() {
                return Ok(false);
            }
            let status = self.status();
            let is_idle = status["log_size"] == status["certified_size"]
                && status["log_size"] == status["publishing"]["log_size"]
                && status["publishing"]["last_error"].is_null();
            if status["role"] == "solo" && (is_idle || self.disk != Disk::Sound) {
                Ok(true)
            } else {
                Err(status.to_string())
            }
        })
    }

    /// Runs `rejoin`, does what it asks for, and starts the node.
    pub(super) fn restore(&mut self) {
        let rejoin = "council rejoin HOME --accept-risk";
        let mut restored = self.run(rejoin);
        if self.disk == Disk::Unmounted {
            assert!(restored.code != Some(0) && restored.stderr.contains("mount its disk"), "{restored:?}");
            self.set_disk(Disk::Sound);
            restored = self.run(rejoin);
        }
        let is_backup = self.path("HOME/from-backup").exists();
        if is_backup && self.backed_up < self.generation {
            assert!(restored.stderr.contains("is not a member's"), "{restored:?}");
            self.has_ended = true;
            return;
        }
        if restored.code != Some(0) && restored.stderr.contains("is withheld: name a backup") {
            assert!(!is_backup || self.has_new_withholding, "{restored:?}");
            let mut sources = vec!["backup/backup-log".to_owned()];
            if self.has_new_withholding {
                sources.extend(self.promises.withheld.values().map(|file| format!("{file}.jurat")));
            }
            restored = self.run(&format!("{rejoin} --reach {}", sources.join(" ")));
        }
        restored.success();
        self.node = Some(self.launch("HOME"));
        assert!(self.comes_up(), "the restored node stops");
    }

    /// Destroys a directory, and puts a copy of another in its place.
    pub(super) fn replace(&self, dir: &str, with: &str) {
        let _ = fs::remove_dir_all(self.path(dir));
        copy(&self.path(with), &self.path(dir));
    }

    pub(super) fn set_disk(&mut self, disk: Disk) {
        match self.disk {
            Disk::Sound => {}
            Disk::Full => fs::remove_dir(self.path(OBSTACLE)).unwrap(),
            // A mount hides whatever an asynchronous node has written to the mount point.
            Disk::Unmounted => until_true("the mount", || {
                let _ = fs::remove_dir_all(self.path(COPY));
                fs::rename(self.path("unmounted"), self.path(COPY)).is_ok()
            }),
        }
        match disk {
            Disk::Sound => {}
            Disk::Full => fs::create_dir(self.path(OBSTACLE)).unwrap(),
            Disk::Unmounted => fs::rename(self.path(COPY), self.path("unmounted")).unwrap(),
        }
        self.disk = disk;
    }

    /// Checks the invariants.
    pub(super) fn check(&mut self) {
        assert!(!self.log().contains("panicked"));
        if self.node.is_none() {
            let copy = self.path(COPY);
            return self.promises.check(true, |path| fs::read(copy.join(path)).unwrap());
        }

        let http = self.http();
        // A node that starts without its copy serves only what it had stored.
        let is_whole = self.disk != Disk::Unmounted;
        self.promises.check(is_whole, |path| http.get(&format!("/{path}")).unwrap().body);
        if is_whole {
            if let Some(file) = self.promises.withdrawn.last() {
                assert_eq!(self.outcome(file), "withdrawn");
            }
            for index in self.promises.withheld.keys() {
                assert_eq!(http.get(&format!("/records?start={index}&count=1")).unwrap().status, 451);
            }
        }
    }
}

impl Drop for World {
    fn drop(&mut self) {
        if thread::panicking() {
            let log = self.log();
            let lines: Vec<_> = log.lines().collect();
            eprintln!("{}\n{}", lines[lines.len().saturating_sub(30)..].join("\n"), self.trace.join(", "));
        }
    }
}

/// Submits an attestation of a file whose content is its name.
pub(super) fn submit(http: Http, file: &str, wants_receipt: bool) -> io::Result<Answer> {
    let path = if wants_receipt { "/api/v1/attestations?wait=receipt" } else { "/api/v1/attestations" };
    http.post(path, "application/json", Attestor::named("load").attest(file).to_envelope().as_bytes())
}
