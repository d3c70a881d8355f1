//! Onion services of a real Tor: a council whose members meet over them, a mirror, and somebody who writes to a
//! member. The Tor network is private to the test, on loopback.

use std::{
    fs,
    io::{Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    process::{Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use data_encoding::BASE64;
use jurat_tests::{Attestor, Council, Ports, Process, jurat, jurat_in, path, until, until_true};
use tempfile::TempDir;

use super::{
    attest,
    reticulum::{bridge, has_rns},
    skipped,
};

/// Authorities decide who belongs to the network. All of these are relays, too.
const AUTHORITIES: usize = 3;
/// Circuits to an onion service need more relays than there are authorities.
const RELAYS: usize = 4;

/// How long a Tor network may take to come up. Relays that miss the first consensus are in the next, and
/// services announce themselves again with it.
const TOR_PATIENCE: Duration = Duration::from_mins(5);

/// The places in the manual's recipe for an onion service.
const MANUAL_DIR: &str = "/var/lib/tor/jurat";
const MANUAL_ADDRESS: &str = "127.0.0.1:8180";

/// A Tor network, which ends with this.
struct TorNetwork {
    dir: TempDir,
    /// The configuration lines by which all instances find each other.
    common: String,
    processes: Vec<Process>,
    /// Ports that the system chooses may be chosen twice, or be taken before a Tor listens on them.
    ports: Ports,
    used_ports: u16,
}

impl TorNetwork {
    fn start() -> Self {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("empty"), "").unwrap();
        let mut common =
            "TestingTorNetwork 1\nAddress 127.0.0.1\nAssumeReachable 1\nShutdownWaitLength 0\n".to_owned();
        let ports = Ports::reserve();
        let mut network = Self { dir, common: String::new(), processes: Vec::new(), ports, used_ports: 0 };
        let authorities: Vec<_> =
            (0..AUTHORITIES).map(|i| network.authority(&format!("authority{i}"))).collect();
        common.extend(authorities.iter().map(|(_, _, line)| line.as_str()));
        network.common = common;
        for (name, lines, _) in authorities {
            network.run(&name, &lines);
        }
        for i in 0..RELAYS {
            let lines = format!("SocksPort 0\nOrPort 127.0.0.1:{}\nExitRelay 0\n", network.free());
            network.run(&format!("relay{i}"), &lines);
        }
        network
    }

    /// Returns a port that nobody else uses.
    const fn free(&mut self) -> u16 {
        self.used_ports += 1;
        self.ports.base() + self.used_ports
    }

    /// Makes an authority's keys: its name, its configuration, and the line by which others know it.
    fn authority(&mut self, name: &str) -> (String, String, String) {
        let dir = self.dir.path().join(name);
        let keys = dir.join("keys");
        fs::create_dir_all(&keys).unwrap();
        let (or_port, dir_port) = (self.free(), self.free());
        let certificate = keys.join("authority_certificate");
        let mut make = Command::new("tor-gencert");
        make.args(["--create-identity-key", "--passphrase-fd", "0", "-m", "12"])
            .args(["-a", &format!("127.0.0.1:{dir_port}"), "-i", path(&keys.join("authority_identity_key"))])
            .args(["-s", path(&keys.join("authority_signing_key")), "-c", path(&certificate)]);
        let mut child =
            make.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(b"no secret\n").unwrap();
        assert!(child.wait().unwrap().success(), "tor-gencert");
        let certificate = fs::read_to_string(certificate).unwrap();
        let identity = certificate.lines().find_map(|line| line.strip_prefix("fingerprint ")).unwrap();
        let nobody = format!("nobody 127.0.0.1:1 {}", "f".repeat(40));
        let listed = Command::new("tor")
            .args(["--quiet", "--list-fingerprint", "--orport", "1", "--dirauthority", &nobody])
            .args([
                "--datadirectory",
                path(&dir),
                "--nickname",
                name,
                "-f",
                path(&self.dir.path().join("empty")),
            ])
            .output()
            .unwrap();
        let listed = String::from_utf8(listed.stdout).unwrap();
        let relay = listed.trim().strip_prefix(name).unwrap().replace(' ', "");
        let lines = format!(
            "SocksPort 0\nOrPort 127.0.0.1:{or_port}\nDirPort 127.0.0.1:{dir_port}\nAuthoritativeDirectory 1\n\
             V3AuthoritativeDirectory 1\nContactInfo nobody@example.com\nV3AuthVotingInterval 10\n\
             V3AuthVoteDelay 2\nV3AuthDistDelay 2\nTestingV3AuthInitialVotingInterval 5\n\
             TestingV3AuthInitialVoteDelay 2\nTestingV3AuthInitialDistDelay 2\nTestingDirAuthVoteGuard *\n\
             TestingDirAuthVoteHSDir *\nTestingDirAuthVoteExit *\nTestingMinExitFlagThreshold 0\n\
             MinUptimeHidServDirectoryV2 0\n"
        );
        let line = format!(
            "DirAuthority {name} orport={or_port} no-v2 v3ident={identity} 127.0.0.1:{dir_port} {relay}\n"
        );
        (name.to_owned(), lines, line)
    }

    fn run(&mut self, name: &str, lines: &str) {
        let dir = self.dir.path().join(name);
        fs::create_dir_all(&dir).unwrap();
        let configuration =
            format!("{}DataDirectory {}\nNickname {name}\n{lines}", self.common, dir.display());
        fs::write(dir.join("torrc"), configuration).unwrap();
        let mut tor = Command::new("tor");
        tor.args(["--quiet", "-f", path(&dir.join("torrc"))]);
        self.processes.push(Process(tor.spawn().unwrap()));
    }

    /// Starts a Tor that offers these addresses as onion services, by the manual's recipe. Returns their names.
    fn offer(&mut self, addresses: &[SocketAddr]) -> Vec<String> {
        let dir = self.dir.path().join("offering");
        let service = |i: usize| dir.join(format!("service{i}"));
        let recipe = include_str!("../../../docs/network.md").lines();
        let recipe: String =
            recipe.filter(|line| line.starts_with("HiddenService")).map(|line| format!("{line}\n")).collect();
        assert!(recipe.contains(MANUAL_DIR) && recipe.contains(MANUAL_ADDRESS), "{recipe}");
        let lines = addresses.iter().enumerate().map(|(i, address)| {
            recipe.replace(MANUAL_DIR, path(&service(i))).replace(MANUAL_ADDRESS, &address.to_string())
        });
        self.run("offering", &("SocksPort 0\n".to_owned() + &lines.collect::<String>()));
        let name = |i: usize| {
            until("an onion service to have a name", || {
                fs::read_to_string(service(i).join("hostname")).map_err(|error| error.to_string())
            })
        };
        (0..addresses.len()).map(|i| format!("{}:80", name(i).trim())).collect()
    }

    /// Starts a Tor that accepts connections. Returns its address.
    fn proxy(&mut self) -> SocketAddr {
        let address = SocketAddr::from(([127, 0, 0, 1], self.free()));
        self.run("asking", &format!("SocksPort {address}\n"));
        address
    }
}

/// Whether a name can be reached through a SOCKS5 proxy.
fn reaches(proxy: SocketAddr, name: &str) -> Result<(), String> {
    let (host, port) = name.split_once(':').unwrap();
    let mut request = vec![5, 1, 0, 5, 1, 0, 3, u8::try_from(host.len()).unwrap()];
    request.extend(host.as_bytes());
    request.extend(port.parse::<u16>().unwrap().to_be_bytes());
    let mut answer = [0; 4];
    let asked = TcpStream::connect(proxy).and_then(|mut proxy| {
        proxy.set_read_timeout(Some(Duration::from_secs(20)))?;
        proxy.write_all(&request)?;
        proxy.read_exact(&mut answer)
    });
    asked.map_err(|error| error.to_string())?;
    if answer[3] == 0 { Ok(()) } else { Err(format!("{name}: {answer:?}")) }
}

/// Waits until an onion service can be reached. Each announces itself in its own time.
fn until_reached(proxy: SocketAddr, name: &str) {
    let started = Instant::now();
    while let Err(error) = reaches(proxy, name) {
        assert!(started.elapsed() < TOR_PATIENCE, "an onion service is not reached: {error}");
        thread::sleep(Duration::from_millis(200));
    }
}

#[test]
fn a_council_a_mirror_and_who_writes_meet_over_onion_services_of_a_real_tor() {
    let there = |program: &str| {
        let version =
            Command::new(program).arg("--version").stdout(Stdio::null()).stderr(Stdio::null()).status();
        version.is_ok_and(|status| status.success())
    };
    if !there("tor") {
        skipped("tor");
        return;
    }
    let council = Council::found();
    let ready = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut addresses: Vec<SocketAddr> = council.members().iter().map(|member| member.peer).collect();
    addresses.extend([council.members()[1].http, ready.local_addr().unwrap(), council.members()[2].http]);
    let mut tor = TorNetwork::start();
    let names = tor.offer(&addresses);
    let proxy = tor.proxy();
    until_reached(proxy, &names[5]);

    for i in 0..4 {
        council.run_with(i, |command| {
            command.args(["--outgoing-proxy", &proxy.to_string(), "--mail-effort", "1"]);
            for (other, member) in council.members().iter().enumerate().filter(|(other, _)| *other != i) {
                command.args(["--peer-address", &format!("{}={}", member.name, names[other])]);
            }
        });
    }
    council.until_connected();
    until_reached(proxy, &names[4]);
    until_reached(proxy, &names[6]);
    attest(&council, 0, &Attestor::named("lab.example/ana"), 20);
    assert_eq!(council.until_same_log(20), 20);

    let dir = tempfile::tempdir().unwrap();
    let (mirror, log) = (path(dir.path()), format!("http://{}", names[4].strip_suffix(":80").unwrap()));
    jurat(["mirror", "add", mirror, &log, "--policy", path(council.policy_path())]).success();
    let synced = jurat(["mirror", "sync", mirror, "--proxy", &proxy.to_string(), "--json"]).success().json();
    assert_eq!(synced["log_size"], 20);
    // A service that nobody offers: Tor says so, and nobody else is asked.
    let nobody = format!("http://{}us4qd.onion", "beeqscij".repeat(6) + "bee");
    jurat(["mirror", "add", mirror, &nobody, "--policy", path(council.policy_path())]).success();
    let refused = jurat(["mirror", "sync", mirror, "--proxy", &proxy.to_string(), "--json"]);
    let sources = refused.json()["sources"].clone();
    assert!(sources.to_string().contains("can't reach beeq"), "{sources}");

    // Somebody writes to the second member, and is known by neither name nor address.
    let terms = jurat(["dm", "address", "--node", &council.url(1), "--json"]).success().json();
    let to = terms["address"].as_str().unwrap();
    let write = ["dm", "write", "--node", &log, "--to", to, "--text", "from under three relays"];
    let written = jurat(write.iter().chain(&["--proxy", &proxy.to_string(), "--json"])).success().json();
    let inbox = jurat(["dm", "inbox", path(&council.members()[1].dir), "--json"]).success().json();
    assert_eq!(inbox["from_anybody"], true);
    assert_eq!(inbox["content"], BASE64.encode(b"from under three relays"));
    // The answer comes the same way, from another member, when the one that wrote it is down.
    let from = inbox["from"].as_str().unwrap();
    jurat(["dm", "answer", path(&council.members()[1].dir), from, "--text", "stay there"]).success();
    let words = dir.path().join("words");
    fs::write(&words, written["words"].as_str().unwrap()).unwrap();
    let (proxy, words) = (proxy.to_string(), path(&words));
    let other = format!("http://{}", names[6].strip_suffix(":80").unwrap());
    let fetch = ["dm", "fetch", "--node", &other, "--from", to, "--words-file", words, "--proxy", &proxy];
    until_true("the answer", || jurat(fetch).success().stdout.ends_with("  stay there\n"));
    a_file_reaches_a_guest(&council, [&log, &other], &proxy);
    council.kill(1);
    assert!(jurat(fetch).success().stdout.ends_with("  stay there\n"));

    // The bridge for Reticulum passes onion addresses on.
    if !has_rns() {
        return skipped("rns");
    }
    let listen = format!("type = TCPServerInterface\nlisten_ip = 127.0.0.1\nlisten_port = {}", tor.free());
    let (_bridge, both) =
        bridge(&dir.path().join("bridge"), &listen, &["--proxy", "127.0.0.1:0", "--tor", &proxy]);
    jurat(["dm", "address", "--node", &other, "--proxy", &both]).success();
}

/// A source sends a file to one member, and a guest collects it from another.
fn a_file_reaches_a_guest(council: &Council, [first, second]: [&str; 2], proxy: &str) {
    let run = |line: &str| jurat_in(council.dir(), line.split(' '));
    let (_guest, address) = super::guest_writes(council, second, proxy);
    let content = "snow ".repeat(60_000);
    fs::write(council.dir().join("leak.pdf"), &content).unwrap();

    run(&format!("dm write --node {first} --to {address} --file leak.pdf --proxy {proxy}")).success();
    until_true("the file", || {
        thread::sleep(Duration::from_millis(500));
        run("dm inbox desk --save saved").success();
        fs::read_to_string(council.dir().join("saved/leak.pdf")).is_ok_and(|saved| saved == content)
    });
}
