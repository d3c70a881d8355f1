//! The shipped bridge on the reference implementation of Reticulum, with one TCP interface on loopback at each end.
//! `JURAT_LINE_BITS` limits the line between them to so many bits a second, for both directions together.

use std::{
    env, fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::Path,
    process::{Command, Stdio},
    sync::Mutex,
    thread,
    time::Duration,
};

use jurat_tests::{Attestor, Council, Http, Node, Ports, Process, command, jurat, path, until_true};
use serde_json::Value;

use super::{attest, python, skipped};

pub(super) fn has_rns() -> bool {
    Command::new("python3").args(["-c", "import RNS"]).output().is_ok_and(|ran| ran.status.success())
}

/// Starts a bridge. Returns it with the address that it prints.
pub(super) fn bridge(dir: &Path, interface: &str, arguments: &[&str]) -> (Process, String) {
    fs::create_dir(dir).unwrap();
    // The usual proof of work for a new address takes minutes.
    let stamps = "[stamps]\ndestination_cost = 8\ndestination_value = 8";
    let config = format!(
        "[reticulum]\nshare_instance = no\n{stamps}\n[interfaces]\n[[line]]\nenabled = yes\n{interface}\n"
    );
    fs::write(dir.join("config"), config).unwrap();

    let mut command = python("../packages/reticulum/jurat_rns.py").unwrap();
    let mut process = Process(command.arg(dir).args(arguments).stdout(Stdio::piped()).spawn().unwrap());
    let mut said = String::new();
    BufReader::new(process.0.stdout.as_mut().unwrap()).read_line(&mut said).unwrap();
    (process, said.split_whitespace().last().unwrap().into())
}

/// Returns a port that leads to another one at the line's speed.
fn line_to(port: u16) -> u16 {
    static AIR: Mutex<()> = Mutex::new(());
    let Ok(bits) = env::var("JURAT_LINE_BITS") else { return port };
    let per_byte = Duration::from_secs(8) / bits.parse::<u32>().unwrap();
    let carry = move |mut from: &TcpStream, mut to: &TcpStream| {
        let mut bytes = [0; 64];
        while let Ok(length @ 1..) = from.read(&mut bytes) {
            let air = AIR.lock().unwrap();
            thread::sleep(per_byte * u32::try_from(length).unwrap());
            drop(air);
            let _ = to.write_all(&bytes[..length]);
        }
    };

    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let entrance = listener.local_addr().unwrap().port();
    thread::spawn(move || {
        let (near, _) = listener.accept().unwrap();
        let far = TcpStream::connect(("127.0.0.1", port)).unwrap();
        thread::scope(|scope| {
            scope.spawn(|| carry(&near, &far));
            carry(&far, &near);
        });
    });
    entrance
}

#[test]
fn an_attestor_a_follower_a_source_and_a_mirror_work_over_reticulum() {
    if !has_rns() {
        return skipped("rns");
    }
    let council = Council::start();
    let dir = council.dir();
    let ports = Ports::reserve();
    let listen = format!("type = TCPServerInterface\nlisten_ip = 127.0.0.1\nlisten_port = {}", ports.base());
    let (_far, node) =
        bridge(&dir.join("far"), &listen, &["--serve", &council.members()[0].http.to_string()]);
    let dial = format!(
        "type = TCPClientInterface\ntarget_host = 127.0.0.1\ntarget_port = {}",
        line_to(ports.base())
    );
    let (_near, proxy) = bridge(&dir.join("near"), &dial, &["--proxy", "127.0.0.1:0"]);
    // Only the program's own time limits apply.
    let run = |line: &str| -> Value {
        let ran = command()
            .current_dir(dir)
            .args(line.split(' '))
            .args(["--proxy", &proxy, "--json"])
            .output()
            .unwrap();
        assert!(ran.status.success(), "{line}: {ran:?}");
        serde_json::from_slice(&ran.stdout).unwrap()
    };

    let without_bridge = jurat(["dm", "address", "--node", &node]);
    assert!(without_bridge.stderr.contains("run jurat-rns"), "{without_bridge:?}");
    let other_address = jurat(["dm", "address", "--node", &council.url(0), "--proxy", &proxy]);
    assert_eq!(other_address.code, Some(3), "{other_address:?}");

    // At 5 kbit/s this takes longer than a node waits for a request.
    fs::write(dir.join("report"), "snow ".repeat(4_000)).unwrap();
    let terms = run(&format!("dm address --node {node}"));
    run(&format!("dm write --node {node} --to {} --file report", terms["address"].as_str().unwrap()));
    let inbox = jurat(["dm", "inbox", path(&council.members()[0].dir), "--json"]);
    assert_eq!(inbox.success().json()["length"], 20_000);

    jurat(["keygen", "--name", "ana", "-o", path(&dir.join("ana.key"))]).success();
    run(&format!("attest report --key ana.key --node {node}"));
    jurat(["verify", "--any-signer", path(&dir.join("report")), "--policy", path(council.policy_path())])
        .success();

    let port = ports.base() + 2;
    run(&format!("init reader --name reader --follow {node} --council {node} --base-port {port}"));
    let follower = Node::start(&[], &dir.join("reader"), &dir.join("reader.log"), |command| {
        command.arg("--outgoing-private-only");
    });
    let http = Http::new(([127, 0, 0, 1], port).into());
    until_true("the follower's copy", || {
        http.get("/status").is_ok_and(|status| status.json()["certified_size"] == 1)
    });
    let envelope = Attestor::named("lab.example/bo").attest("passed on").to_envelope();
    let passed_on = http.post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes());
    assert!(passed_on.unwrap().status < 300);
    follower.kill();

    attest(&council, 0, &Attestor::named("lab.example/ana"), 298);
    run(&format!("mirror add copy {node} --council {node}"));
    assert_eq!(run(&format!("peer add copy {node}"))["transport"], "rns");
    assert_eq!(run("mirror sync copy")["log_size"], 300);

    super::guest_writes(&council, &node, &proxy);
}
