//! The tools of operators: nginx with the manual's configuration, the packaged units, and dpkg.

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Child, Command},
    time::UNIX_EPOCH,
};

use jurat_tests::{Attestor, Council, Http, Node, Ports, binary, finish, jurat_in, path, until_true};

use super::skipped;

const MANUAL: &str = include_str!("../../../docs/operating.md");
const NGINX_CONF: &str = include_str!("../../../crates/cli/src/node/init/nginx.conf");

pub(super) fn is_installed(program: &str) -> bool {
    Command::new(program).arg("--version").output().inspect_err(|_| skipped(program)).is_ok()
}

pub(super) struct Nginx(Child);

impl Nginx {
    /// Starts nginx with the manual's configuration, without TLS. The rate is so low that any machine exceeds it.
    fn start(block: &str, dir: &Path, port: u16, node: &str) -> Self {
        let site = block
            .replace("listen [::]", "# listen [::]")
            .replace("443 ssl", &format!("127.0.0.1:{port}"))
            .replace("ssl_certificate", "#")
            .replace("/srv/www/log", path(&dir.join("public")))
            .replace("20r/s", "1r/m")
            .replace("127.0.0.1:8100", node.trim_start_matches("http://"));
        Self::serve(&site, dir)
    }

    /// Starts nginx with a file of `conf.d`.
    pub(super) fn serve(site: &str, dir: &Path) -> Self {
        let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
        let temporary = temporary.map(|kind| format!("{kind}_temp_path {kind};")).concat();
        // Like Debian's main configuration, this one logs every request, and every refusal.
        let main = "daemon off; master_process off; pid nginx.pid; error_log nginx.log info; events {}";
        fs::write(
            dir.join("nginx.conf"),
            format!("{main} http {{ access_log access.log; {temporary} {site} }}"),
        )
        .unwrap();
        Self(
            Command::new("nginx")
                .args(["-p", path(dir), "-e", "nginx.log", "-c", "nginx.conf"])
                .spawn()
                .unwrap(),
        )
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn nginx_limits_every_submission_and_passes_events() {
    if !is_installed("nginx") {
        return;
    }
    let council = Council::found();
    council.run(0);
    let ports = Ports::reserve();
    let _nginx = Nginx::start(NGINX_CONF, council.dir(), ports.base(), &council.url(0));
    let front = Http::new(([127, 0, 0, 1], ports.base()).into());
    until_true("nginx and the node", || front.get("/healthz").is_ok_and(|answer| answer.status == 200));

    // Every client of a local Tor has this test's address.
    for metrics in ["/metrics", "//metrics", "/%6detrics?a", "/tile/../metrics"] {
        assert_eq!(front.get(metrics).unwrap().status, 403, "{metrics}");
    }

    let mut stream = front.connect().unwrap();
    write!(stream, "GET /api/v1/events?topic={} HTTP/1.1\r\nHost: log\r\n\r\n", "ab".repeat(32)).unwrap();
    assert!(BufReader::new(stream).lines().any(|line| line.unwrap() == ": listening"));

    // Neither searches nor open streams use up the limits of a writer at the same address.
    assert!((0..100).any(|_| front.get("/api/v1/attestations").unwrap().status == 429));
    let open = |_| {
        let (mut stream, mut status) = (front.connect().unwrap(), String::new());
        write!(stream, "GET /api/v1/events?topic={} HTTP/1.1\r\nHost: log\r\n\r\n", "ab".repeat(32)).unwrap();
        BufReader::new(&stream).read_line(&mut status).unwrap();
        status.contains("200").then_some(stream)
    };
    let streams: Vec<_> = (0..100).map_while(open).collect();
    assert!((1..=16).contains(&streams.len()));
    assert_eq!(front.post("/api/v1/attestations", "text/plain", b"").unwrap().status, 400);

    let description = front.get("/openapi.json").unwrap().json();
    for (route, _) in
        description["paths"].as_object().unwrap().iter().filter(|(_, route)| route["post"].is_object())
    {
        assert!((0..100).any(|_| front.post(route, "text/plain", b"").unwrap().status == 429), "{route}");
    }
    assert_eq!(front.get("/checkpoint").unwrap().status, 200);

    for log in ["access.log", "nginx.log"] {
        let text = fs::read_to_string(council.dir().join(log)).unwrap();
        assert!(!text.contains("127.0.0.1"), "{log} has a client's address: {text}");
    }
}

#[test]
fn two_logs_of_one_name_share_nginx_which_keeps_its_connections() {
    if !is_installed("nginx") {
        return;
    }
    let (dir, ports) = (tempfile::tempdir().unwrap(), Ports::reserve());
    let name = "a-long.name".repeat(4);
    let logs = [0, 3].map(|offset| ports.base() + offset);
    let mut sites = String::new();
    let _nodes = logs.map(|port| {
        let places = format!("--public https://localhost:{port} --base-port {} --copy {port}.copy", port + 1);
        let init = format!("init {port} --name {name} {places} --key {port}.desk --spare {port}.spare");
        jurat_in(dir.path(), init.split(' ')).success();
        let node = dir.path().join(port.to_string());
        sites += &fs::read_to_string(node.join("nginx.conf"))
            .unwrap()
            .replace("listen [::]", "# listen [::]")
            .replace(&format!("{port} ssl"), &format!("127.0.0.1:{port}"))
            .replace("ssl_certificate", "#");
        Node::start(&[], &node, &node.with_extension("log"), |_| {})
    });
    let _nginx = Nginx::serve(&sites, dir.path());

    for port in logs {
        let front = Http::new(([127, 0, 0, 1], port).into());
        until_true("nginx and the node", || {
            front.get("/status").is_ok_and(|answer| {
                answer.status == 200 && answer.json()["origin"] == format!("localhost:{port}")
            })
        });
        let to_node = format!("0100007F:{:04X} 01 ", port + 1);
        until_true("an open connection to the node after a response", || {
            assert_eq!(front.get("/checkpoint").unwrap().status, 200);
            fs::read_to_string("/proc/net/tcp").unwrap().contains(&to_node)
        });
    }
    let log = fs::read_to_string(dir.path().join("nginx.log")).unwrap();
    assert!(!log.contains("[warn]"), "{log}");
}

/// Returns the values of a key in a unit, as systemd expands them for a node on a machine whose files are in `root`.
pub(super) fn settings(unit: &str, key: &str, node: &str, root: &Path) -> Vec<String> {
    let unit = unit.replace("\\\n", " ");
    let values = unit.lines().filter_map(|line| line.strip_prefix(key)?.strip_prefix('='));
    let expand = |value: &str| {
        let value = value.replace("%i", node).replace("%%", "%").replace("$$", "$");
        let below = |value: String, top| value.replace(top, &format!("{}{top}", path(root)));
        ["/var/lib/jurat", "/mnt/jurat"]
            .into_iter()
            .fold(value, below)
            .replace("/usr/bin/jurat", path(binary()))
    };
    values.map(expand).collect()
}

#[test]
fn the_units_run_and_back_up_a_node_with_a_sealed_key() {
    const SERVICE: &str = include_str!("../../../packaging/jurat@.service");
    const BACKUP: &str = include_str!("../../../packaging/jurat-backup@.service");
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    // There is no systemd to run them. This does its part: the directories, the credential, and the commands.
    let start = |unit: &str, key: &str, more: &str| {
        for dir in settings(unit, "StateDirectory", "press", root).iter().flat_map(|dirs| dirs.split(' ')) {
            fs::create_dir_all(root.join("var/lib").join(dir)).unwrap();
        }
        let credentials = tempfile::tempdir().unwrap();
        for credential in settings(unit, "LoadCredentialEncrypted", "press", root) {
            let (id, stored) = credential.split_once(':').unwrap();
            assert!(MANUAL.contains(&format!("--name={id} - /etc/credstore.encrypted/{stored}")));
            fs::copy(root.join("phrase"), credentials.path().join(id)).unwrap();
        }
        for line in settings(unit, key, "press", root) {
            let mut command = Command::new("sh");
            command.args(["-c", &format!("{line}{more}")]).env("CREDENTIALS_DIRECTORY", credentials.path());
            finish(command).success();
        }
    };
    fs::write(root.join("phrase"), "a passphrase\n").unwrap();
    jurat_in(root, "init var/lib/jurat/press --name press".split(' ')).success();
    jurat_in(root, "passphrase var/lib/jurat/press --new-passphrase-file phrase".split(' ')).success();
    start(SERVICE, "ExecStart", " --check");

    let backups = root.join("var/lib/jurat-backups/press");
    let ahead = UNIX_EPOCH + UNIX_EPOCH.elapsed().unwrap() * 2;
    for (name, time) in [("2020-01-01T000000Z", UNIX_EPOCH), ("2084-01-01T000000Z", ahead)] {
        fs::create_dir_all(backups.join(name)).unwrap();
        fs::File::open(backups.join(name)).unwrap().set_modified(time).unwrap();
    }
    start(BACKUP, "ExecStart", "");
    start(BACKUP, "ExecStartPost", "");
    let kept: Vec<_> = fs::read_dir(&backups).unwrap().map(|entry| entry.unwrap().path()).collect();
    let [backup] = &kept[..] else { panic!("{kept:?}") };
    jurat_in(root, ["doctor", "--strict", path(backup), "--passphrase-file", "phrase"]).success();
}

#[test]
fn the_unit_waits_a_bounded_time_for_the_clock() {
    let dir = tempfile::tempdir().unwrap();
    let unit = include_str!("../../../packaging/jurat@.service");
    let line = settings(unit, "ExecStartPre", "press", dir.path()).remove(0);
    // The dash lets the node start after a timeout.
    let line = line.strip_prefix('-').unwrap();
    // The real timedatectl needs a booted system. This one prints a state, and counts its calls.
    let wait = |state: &str, line: &str| {
        fs::write(dir.path().join("script"), format!("#!/bin/sh\necho >>calls\n{state}\n")).unwrap();
        let mut command = Command::new("sh");
        let script = format!("rm -f calls; install script timedatectl; PATH=.:$PATH {line}");
        command.args(["-c", &script]).current_dir(dir.path());
        (finish(command).code, fs::read(dir.path().join("calls")).unwrap_or_default().len())
    };

    assert_eq!(
        wait("echo NTP=yes; [ $(wc -l <calls) -gt 2 ] || echo NTPSynchronized=no", line),
        (Some(0), 4)
    );
    assert_eq!(wait("echo NTP=no; echo NTPSynchronized=no", line), (Some(0), 1));
    assert_eq!(wait("exit 1", line), (Some(0), 1));
    assert_eq!(wait("echo NTP=yes; echo NTPSynchronized=no", &line.replace(" 60 ", " 1 ")).0, Some(124));
}

#[test]
fn nginx_answers_451_with_the_reason_for_a_published_copy() {
    if !is_installed("nginx") {
        return;
    }
    let council = Council::found();
    let dir = &council.members()[0].dir;
    let mut config = fs::File::options().append(true).open(dir.join("node.toml")).unwrap();
    writeln!(config, "\n[publish]\nto = '{}/public'\ninterval = 1", path(council.dir())).unwrap();
    (0..4).for_each(|member| council.run(member));
    council.until_connected();
    let envelope = Attestor::named("eve").attest("libel").to_envelope();
    council
        .http(0)
        .post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes())
        .unwrap();

    let ports = Ports::reserve();
    let page = include_str!("../../../docs/withholding.md");
    let block = page.split("```nginx").nth(1).unwrap().split("```").next().unwrap();
    let _nginx = Nginx::start(block, council.dir(), ports.base(), "");
    let front = Http::new(([127, 0, 0, 1], ports.base()).into());
    let answers = |status, words| {
        front.get("/tile/entries/000.p/1").is_ok_and(|answer| {
            answer.status == status && String::from_utf8_lossy(&answer.body).contains(words)
        })
    };
    until_true("the entry", || answers(200, "libel"));

    jurat_in(dir, "log withhold . 0 --reason injunction".split(' ')).success();
    until_true("the reason", || answers(451, "injunction"));
    assert_eq!(front.get("/tile/entries/001").unwrap().status, 404);
    let read = jurat_in(dir, format!("log entry 0 --log http://127.0.0.1:{}", ports.base()).split(' '));
    assert!(read.success().stdout.contains("injunction"));
}

#[test]
fn package_versions_rise_with_each_commit() {
    if !is_installed("git") || !is_installed("dpkg") {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let run = |program: &str, arguments: &str| {
        let mut command = Command::new(program);
        command.args(arguments.split(' ')).current_dir(dir.path()).env("GIT_CONFIG_GLOBAL", "/dev/null");
        finish(command).success().stdout.trim().to_owned()
    };
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging/version.sh");
    run("git", "init");

    let mut versions = vec![run(script, "0.1.0"), "0.1.0+ffffffffffff".into()];
    for _ in 0..11 {
        run("git", "-c user.name=test -c user.email=test@example.org commit --allow-empty -m change");
        versions.push(run(script, &format!("0.1.0+{}", run("git", "rev-parse --short=12 HEAD"))));
    }
    versions.push(run(script, "0.1.1"));
    for pair in versions.windows(2) {
        run("dpkg", &format!("--compare-versions {} lt {}", pair[0], pair[1]));
    }
}

#[test]
fn the_package_has_the_manuals_name_and_no_empty_field() {
    if !is_installed("dpkg") || !is_installed("objdump") {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let mut pack = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging/pack.sh"));
    pack.arg(binary()).arg(dir.path()).env("DPKG_DEB_COMPRESSOR_TYPE", "none");
    assert!(pack.output().unwrap().status.success());

    let name = MANUAL.split("apt install ./target/package/").nth(1).unwrap().split("amd64").next().unwrap();
    let mut fields = Command::new("sh");
    fields.args(["-c", &format!("dpkg-deb --field {name}*.deb")]).current_dir(dir.path());
    let fields = finish(fields).success().stdout.clone();
    assert!(fields.lines().all(|line| !line.trim_end().ends_with(':') && !line.contains("<>")), "{fields}");
    // Other systems link newer symbols. A build on Debian 12 has to run on RHEL 9.
    let is_debian_12 = fs::read_to_string("/etc/debian_version").is_ok_and(|text| text.starts_with("12."));
    assert!(fields.contains(if is_debian_12 { "libc6 (>= 2.34)" } else { "libc6 (>= 2." }), "{fields}");
}
