//! A council of real node processes on this machine.

use std::{
    fs::File,
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    thread::sleep,
    time::{Duration, Instant},
};

use serde::Deserialize;
use tempfile::TempDir;

use crate::{http, limits};

/// Time after which a node counts as stuck.
const PATIENCE: Duration = Duration::from_mins(20);

/// Nodes, usually four, that are stopped when dropped.
pub struct Council {
    program: PathBuf,
    nodes: Vec<Child>,
    pub members: Vec<Member>,
    /// Number of cores on which the nodes may run.
    pub cores: usize,
    dir: TempDir,
}

#[derive(Deserialize)]
struct Founded {
    members: Vec<Member>,
}

#[derive(Deserialize)]
pub struct Member {
    name: String,
    dir: PathBuf,
    http: String,
    /// Empty for a follower.
    #[serde(default)]
    pub peer: String,
}

impl Member {
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// `host:port` of its HTTP interface.
    pub fn address(&self) -> &str {
        self.http.trim_start_matches("http://")
    }
}

impl Council {
    pub fn start() -> Result<Self, String> {
        Self::of(4)
    }

    pub fn of(members: u8) -> Result<Self, String> {
        Self::of_program(binary()?, members)
    }

    /// Starts a council whose nodes run this program.
    pub fn of_program(program: PathBuf, members: u8) -> Result<Self, String> {
        Self::founded_with(program, members, &[])
    }

    /// Like [`of_program`](Self::of_program), with further flags for `council new`.
    pub fn founded_with(program: PathBuf, members: u8, flags: &[&str]) -> Result<Self, String> {
        let dir = tempfile::tempdir().map_err(|error| error.to_string())?;
        let founded = Command::new(&program)
            .args(["council", "new", "--json", "--members", &members.to_string()])
            .args(flags)
            .arg(dir.path().join("council"))
            .output()
            .map_err(|error| format!("can't run {}: {error}", program.display()))?;
        let founded: Founded = serde_json::from_slice(&founded.stdout).map_err(|error| error.to_string())?;
        let mut council =
            Self { program, nodes: Vec::new(), members: founded.members, cores: limits::cores(), dir };
        for member in &council.members {
            council.nodes.push(run(&council.program, &member.dir)?);
        }
        council.wait_until_ready()?;
        Ok(council)
    }

    pub fn wait_until_ready(&self) -> Result<(), String> {
        let deadline = Instant::now() + Duration::from_secs(20);
        for member in &self.members {
            while !http::get(member.address(), "/readyz").is_ok_and(|(status, _)| status == 200) {
                if Instant::now() > deadline {
                    let told = ["/readyz", "/status"].map(|path| http::get(member.address(), path));
                    let log = std::fs::read_to_string(member.dir.join("node.log")).unwrap_or_default();
                    return Err(format!("{} did not become ready: {told:?}\n{log}", member.name));
                }
                sleep(Duration::from_millis(20));
            }
        }
        Ok(())
    }

    /// Waits until the first `members` have stored their logs, and the nodes have hardly used the processor for a moment.
    pub fn wait_until_stored(&self, members: usize) -> Result<(), String> {
        let stored = |member: usize| {
            let checkpoint =
                std::fs::read_to_string(self.members[member].dir.join("data/log/checkpoint")).ok()?;
            checkpoint.lines().nth(1)?.parse().ok()
        };
        // Asked only once, because answers cost the nodes time.
        let sizes = (0..members).map(|member| self.metric(member, "jurat_log_size").ok_or("no metrics"));
        let size = sizes.collect::<Result<Vec<_>, _>>()?.into_iter().fold(0.0, f64::max);
        wait("a flush", || (0..members).all(|member| stored(member).unwrap_or(0.0) >= size))?;
        wait("the work after a flush", || {
            let before = self.cpu_seconds();
            sleep(Duration::from_millis(200));
            self.cpu_seconds() - before < 0.025
        })
    }

    /// The HTTP addresses of the members.
    pub fn addresses(&self) -> Vec<String> {
        self.members.iter().map(|member| member.address().to_owned()).collect()
    }

    /// Stops the last member, replaces it as the manual says, and starts the newcomer with an empty log.
    pub fn replace_last(&mut self, name: &str) -> Result<(), String> {
        let old = self.remove(self.nodes.len() - 1)?;
        let submit = self.prepare_successor(name, &old.name)?;
        self.command(&submit)?;
        self.start_successor()
    }

    /// Starts the [prepared](Self::prepare_successor) newcomer.
    pub fn start_successor(&mut self) -> Result<(), String> {
        self.nodes.push(run(&self.program, &self.members[self.nodes.len()].dir)?);
        Ok(())
    }

    /// Stops a node, and deletes its directory.
    pub fn remove(&mut self, member: usize) -> Result<Member, String> {
        // Waiting closes the node's input, which stops it.
        self.nodes.remove(member).wait().map_err(|error| error.to_string())?;
        let member = self.members.remove(member);
        std::fs::remove_dir_all(self.path().join(&member.dir)).map_err(|error| error.to_string())?;
        Ok(member)
    }

    /// Prepares a newcomer as the last node, with a signed request for a member's place. Returns the
    /// [command](Self::command) that submits the request.
    pub fn prepare_successor(&mut self, name: &str, old: &str) -> Result<String, String> {
        let ports = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0"));
        let [peer, http] =
            ports.map(|port| port.and_then(|port| port.local_addr()).map_err(|e| e.to_string()));
        let (peer, http) = (peer?, http?);
        let node = &self.members[0].http;
        let asked = self.command(&format!(
            "council replace {name} --name {name} --member {old} --council {node} --peer {peer} --http {http} --json"
        ))?;
        let asked: serde_json::Value = serde_json::from_slice(&asked).map_err(|error| error.to_string())?;
        let change = asked["change"].as_str().ok_or("no change")?;
        for member in &self.members {
            self.command(&format!("council sign {change} council/{}", member.name))?;
        }
        let submit = format!("council submit {change} --node {node}");

        let dir = self.path().join(name);
        self.members.push(Member {
            name: name.into(),
            dir,
            http: format!("http://{http}"),
            peer: peer.to_string(),
        });
        Ok(submit)
    }

    /// Starts a follower with an empty disk as the last node.
    pub fn follow(&mut self) -> Result<(), String> {
        let http = &self.members[0].http;
        let made = self.command(&format!(
            "init follower --json --name follower --council council/genesis.json --follow {http}"
        ))?;
        let follower: Member = serde_json::from_slice(&made).map_err(|error| error.to_string())?;
        let dir = self.path().join("follower");
        self.nodes.push(run(&self.program, &dir)?);
        self.members.push(follower);
        Ok(())
    }

    /// Returns the number after a label in one of a node's files in `/proc`.
    pub fn counter(&self, member: usize, file: &str, label: &str) -> Result<f64, String> {
        let text =
            std::fs::read_to_string(format!("/proc/{}/{file}", self.nodes[member].id())).unwrap_or_default();
        let number =
            text.lines().find_map(|line| line.strip_prefix(label)?.split_whitespace().next()?.parse().ok());
        number.ok_or_else(|| format!("this system doesn't report a process's {label}"))
    }

    /// Runs a command of the program in the council's directory, and returns its output.
    pub fn command(&self, line: &str) -> Result<Vec<u8>, String> {
        let output = Command::new(&self.program).args(line.split(' ')).current_dir(self.path()).output();
        let output = output.map_err(|error| error.to_string())?;
        if !output.status.success() {
            return Err(format!("jurat {line}: {:.600}", String::from_utf8_lossy(&output.stderr)));
        }
        Ok(output.stdout)
    }

    /// Returns a metric of a member, or `None` if the member doesn't answer.
    pub fn metric(&self, member: usize, name: &str) -> Option<f64> {
        http::metric(self.members[member].address(), name)
    }

    pub fn path(&self) -> &Path {
        self.dir.path()
    }

    /// Resident memory of each node, in MiB.
    pub fn memory(&self) -> Vec<f64> {
        self.nodes.iter().map(|node| resident(node.id())).collect()
    }

    /// Seconds of processor time that all nodes used together.
    pub fn cpu_seconds(&self) -> f64 {
        self.nodes.iter().map(cpu_seconds_of).sum()
    }

    pub fn status(&self, member: usize) -> Result<serde_json::Value, String> {
        let (_, body) = http::get(self.members[member].address(), "/status")?;
        serde_json::from_str(&body).map_err(|error| error.to_string())
    }

    pub fn stop(&mut self, member: usize) -> Result<(), String> {
        drop(self.nodes[member].stdin.take());
        self.nodes[member].wait().map(drop).map_err(|error| error.to_string())
    }

    /// Restarts a node, and returns the seconds until it reports its status. It does so only after reading its data.
    pub fn restart(&mut self, member: usize) -> Result<f64, String> {
        self.stop(member)?;
        let start = Instant::now();
        self.nodes[member] = run(&self.program, &self.members[member].dir)?;
        while !http::get(self.members[member].address(), "/status").is_ok_and(|(status, _)| status == 200) {
            sleep(Duration::from_millis(2));
            if start.elapsed() > PATIENCE {
                return Err("the node did not start".into());
            }
        }
        Ok(start.elapsed().as_secs_f64())
    }
}

impl Drop for Council {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            drop(node.stdin.take());
        }
        for node in &mut self.nodes {
            let deadline = Instant::now() + Duration::from_secs(10);
            while matches!(node.try_wait(), Ok(None)) {
                if Instant::now() > deadline {
                    let _ = node.kill();
                }
                sleep(Duration::from_millis(10));
            }
        }
    }
}

/// Waits until a condition holds, and fails if that takes minutes.
pub fn wait(what: &str, is_done: impl Fn() -> bool) -> Result<(), String> {
    let start = Instant::now();
    while !is_done() {
        if start.elapsed() > PATIENCE {
            return Err(format!("{what} takes too long"));
        }
        sleep(Duration::from_millis(100));
    }
    Ok(())
}

fn run(program: &Path, dir: &Path) -> Result<Child, String> {
    let log = File::options().create(true).append(true).open(dir.join("node.log"));
    Command::new(program)
        .arg("run")
        .arg(dir)
        .args(["--stop-with-stdin", "--log-level", "warn"])
        .stdin(Stdio::piped())
        .stderr(log.map_err(|error| error.to_string())?)
        .spawn()
        .map_err(|error| error.to_string())
}

/// The program under test: built beside this one, as the same package in release mode.
pub fn binary() -> Result<PathBuf, String> {
    match std::env::var_os("JURAT_BIN") {
        Some(path) => Ok(path.into()),
        None => Err("set JURAT_BIN to the jurat binary; 'cargo xtask bench' does".into()),
    }
}

/// The program to compare with. `cargo xtask bench` builds the last release, unless another is named.
pub fn other_binary() -> Result<PathBuf, String> {
    let other = std::env::var_os("JURAT_OTHER_BIN").filter(|path| !path.is_empty());
    let other =
        other.ok_or("set JURAT_OTHER_BIN to the absolute path of the jurat binary to compare with")?;
    if std::fs::canonicalize(&other).ok() == std::fs::canonicalize(binary()?).ok() {
        return Err("JURAT_OTHER_BIN names this build: copy the other one out of the target directory".into());
    }
    Ok(other.into())
}

pub fn resident(pid: u32) -> f64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib: f64 = line.and_then(|line| line.trim().trim_end_matches(" kB").parse().ok()).unwrap_or(0.0);
    kib / 1024.0
}

/// `field` is the first of two fields after the name: 11 for the process, 13 for its children that have ended.
fn cpu_seconds(pid: u32, field: usize) -> f64 {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
    let ticks = |i: usize| fields.get(i).and_then(|field| field.parse::<f64>().ok()).unwrap_or(0.0);
    (ticks(field) + ticks(field + 1)) / 100.0
}

/// Returns the processor time of a running process, in seconds.
pub fn cpu_seconds_of(process: &Child) -> f64 {
    cpu_seconds(process.id(), 11)
}

/// Returns the processor time of all commands that have ended, in seconds.
pub fn cpu_seconds_of_commands() -> f64 {
    cpu_seconds(std::process::id(), 13)
}
