//! Processes of etcd with their default settings, and `h2load` as the client of their gRPC interface.

use std::{
    fs,
    net::TcpListener,
    process::{Child, Command, Stdio},
    thread::sleep,
    time::{Duration, Instant},
};

use tempfile::TempDir;

use crate::{
    attest::Outcome,
    council,
    http::{self, metric},
};

/// Time in which the members must elect a leader.
const ELECTION: Duration = Duration::from_secs(30);

/// Members that are killed when dropped.
pub struct Cluster {
    members: Vec<Child>,
    /// `host:port` of each member's interface for clients.
    addresses: Vec<String>,
    dir: TempDir,
}

impl Cluster {
    /// Starts the smallest cluster that survives the loss of a member.
    pub fn start() -> Result<Self, String> {
        Self::of(3)
    }

    pub fn of(members: usize) -> Result<Self, String> {
        let mut addresses = free_addresses(2 * members).map_err(|error| error.to_string())?;
        let peers = addresses.split_off(members);
        let all: Vec<String> =
            peers.iter().enumerate().map(|(n, peer)| format!("{n}=http://{peer}")).collect();
        let dir = tempfile::tempdir().map_err(|error| error.to_string())?;

        let mut cluster = Self { members: Vec::new(), addresses, dir };
        for (n, (client, peer)) in cluster.addresses.iter().zip(&peers).enumerate() {
            let flags = format!(
                "--name {n} --initial-cluster {} \
                 --listen-client-urls http://{client} --advertise-client-urls http://{client} \
                 --listen-peer-urls http://{peer} --initial-advertise-peer-urls http://{peer}",
                all.join(",")
            );
            let mut etcd = Command::new("etcd");
            etcd.args(flags.split(' ')).current_dir(&cluster.dir).stdout(Stdio::null()).stderr(Stdio::null());
            cluster.members.push(etcd.spawn().map_err(|error| format!("can't run etcd: {error}"))?);
        }
        Ok(cluster)
    }

    /// Returns the program's name with its version.
    pub fn name(&self) -> Result<String, String> {
        let (_, body) = http::get(self.leader()?, "/version")?;
        let versions: serde_json::Value = serde_json::from_str(&body).map_err(|error| error.to_string())?;
        Ok(format!("etcd {}", versions["etcdserver"].as_str().ok_or("etcd names no version")?))
    }

    pub fn cpu_seconds(&self) -> f64 {
        self.members.iter().map(council::cpu_seconds_of).sum()
    }

    /// Returns the resident memory of all members, in MiB.
    pub fn memory(&self) -> f64 {
        self.members.iter().map(|member| council::resident(member.id())).sum()
    }

    /// Puts a value `count` times under one key, each time as a new revision.
    pub fn write(&self, clients: usize, count: usize, value: &[u8]) -> Result<Outcome, String> {
        let leader = self.leader()?;
        let revision = || metric(leader, "etcd_debugging_mvcc_current_revision").ok_or("etcd has no metrics");
        let (request, log) = (self.dir.path().join("request"), self.dir.path().join("times"));
        fs::write(&request, put_request(value))
            .and_then(|()| fs::write(&log, ""))
            .map_err(|error| error.to_string())?;

        let mut h2load = Command::new("h2load");
        h2load.args(["--clients", &clients.to_string(), "--requests", &count.to_string()]);
        h2load.args(["--header", "content-type: application/grpc", "--header", "te: trailers"]);
        h2load.arg("--data").arg(&request).arg("--log-file").arg(&log);
        h2load.arg(format!("http://{leader}/etcdserverpb.KV/Put"));
        let (before, start) = (revision()?, Instant::now());
        let said = h2load.output().map_err(|error| format!("can't run h2load: {error}"))?.stdout;
        let span = start.elapsed();

        // gRPC reports a failure with the status 200, so only the store knows what succeeded.
        let stored = (revision()? - before) as usize;
        if stored != count {
            return Err(format!(
                "etcd stored {stored} of {count} writes: {}",
                String::from_utf8_lossy(&said)
            ));
        }
        let log = fs::read_to_string(log).map_err(|error| error.to_string())?;
        let micros = log.lines().filter_map(|line| line.split('\t').nth(2)?.parse::<f64>().ok());
        Ok(Outcome::of(micros.map(|micros| micros / 1e3).collect(), count, span))
    }

    fn leader(&self) -> Result<&str, String> {
        let deadline = Instant::now() + ELECTION;
        while Instant::now() < deadline {
            match self.addresses.iter().find(|address| metric(address, "etcd_server_is_leader") > Some(0.0)) {
                Some(leader) => return Ok(leader),
                None => sleep(Duration::from_millis(100)),
            }
        }
        Err("etcd elected no leader".into())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for member in &mut self.members {
            let _ = member.kill().and_then(|()| member.wait());
        }
    }
}

pub fn free_addresses(count: usize) -> std::io::Result<Vec<String>> {
    let sockets = (0..count).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>()?;
    sockets.iter().map(|socket| Ok(socket.local_addr()?.to_string())).collect()
}

/// Returns a gRPC frame with a `PutRequest`, whose first field is the key and whose second the value.
fn put_request(value: &[u8]) -> Vec<u8> {
    // Two bytes of a varint hold any length below 16 KiB.
    let length = [value.len() as u8 | 0x80, (value.len() >> 7) as u8];
    let message = [b"\x0a\x03key\x12", &length[..], value].concat();
    [&[0], &(message.len() as u32).to_be_bytes()[..], &message].concat()
}
