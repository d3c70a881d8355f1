//! The ways to a node: past dead and busy servers, along redirects, with passwords, and through an office's proxy.

use std::{
    fs,
    io::{self, Read as _, Write as _},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

use jurat_tests::{Council, Finished, Ports, command, finish, path};

use crate::https::front::{self, certificate};

const LOGIN: &str = "staff:s%40cret";
const BASIC: &str = "authorization: basic c3rhzmy6c0bjcmv0";

/// A server that gives prepared answers to its first connections, and passes all later ones on.
struct Gateway {
    address: SocketAddr,
    heads: Arc<Mutex<Vec<String>>>,
}

impl Gateway {
    /// An answer is a status with headers, in which `PATH` stands for the request's. An empty one hangs up.
    fn start(answers: &[&str], behind: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let gateway = Self { address: listener.local_addr().unwrap(), heads: Arc::default() };
        let answers: Vec<String> = answers.iter().map(ToString::to_string).collect();
        let heads = gateway.heads.clone();
        thread::spawn(move || {
            for (number, client) in listener.incoming().flatten().enumerate() {
                let answer = answers.get(number).cloned();
                let heads = heads.clone();
                thread::spawn(move || serve(&client, answer.as_deref(), behind, &heads));
            }
        });
        gateway
    }

    /// Returns the head of each connection's first request, in lower case.
    fn heads(&self) -> Vec<String> {
        self.heads.lock().unwrap().clone()
    }
}

fn serve(
    mut client: &TcpStream,
    answer: Option<&str>,
    behind: SocketAddr,
    heads: &Mutex<Vec<String>>,
) -> io::Result<u64> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        let mut byte = [0];
        client.read_exact(&mut byte)?;
        head.push(byte[0].into());
    }
    heads.lock().unwrap().push(head.to_lowercase());

    if let Some(answer) = answer {
        if !answer.is_empty() {
            let answer = answer.replace("PATH", head.split(' ').nth(1).unwrap());
            write!(client, "HTTP/1.1 {answer}\r\nConnection: close\r\n\r\n")?;
        }
        client.shutdown(Shutdown::Write)?;
        return io::copy(&mut client, &mut io::sink());
    }

    let mut server = &TcpStream::connect(behind)?;
    if head.starts_with("CONNECT") {
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n")?;
    } else {
        server.write_all(head.as_bytes())?;
    }
    thread::scope(|scope| {
        scope.spawn(move || io::copy(&mut client, &mut server).and_then(|_| server.shutdown(Shutdown::Both)));
        io::copy(&mut server, &mut client)
    })
}

/// Runs a line with variables in front, as a shell would. No command may print the password.
fn run(council: &Council, line: &str) -> Finished {
    let mut command = command();
    for name in ["http_proxy", "https_proxy", "all_proxy", "no_proxy"] {
        command.env_remove(name).env_remove(name.to_uppercase());
    }
    command.env("SSL_CERT_FILE", certificate("root.pem"));
    command.envs(line.split(' ').map_while(|word| word.split_once('=')));
    let words = line.split(' ').skip_while(|word| word.contains('='));
    command
        .args(words.map(|word| word.replace("POLICY", path(council.policy_path()))))
        .current_dir(council.dir());

    let finished = finish(command);
    assert!(!finished.stdout.contains("40cret") && !finished.stderr.contains("40cret"), "{finished:?}");
    finished
}

fn council() -> Council {
    let council = Council::start();
    fs::write(council.dir().join("file"), "text").unwrap();
    run(&council, "keygen --name ana.example -o key").success();
    run(&council, "attest file -k key -p POLICY").success();
    council.until_same_log(1);
    council
}

#[test]
fn commands_get_past_busy_dead_and_moved_nodes() {
    let council = council();
    let node = council.members()[0].http;
    let dead = council.url(3).replace("//", &format!("//{LOGIN}@"));
    council.kill(3);
    run(&council, &format!("attest file -k key -p POLICY --node {dead}")).success();

    for line in ["find file", "log entry 0", "verify file --any-signer", "pack file"] {
        let finished = run(&council, &format!("{line} -p POLICY --node {dead}"));
        assert!(finished.success().stderr.contains("answers in place"), "{finished:?}");
    }
    let by_default = format!("JURAT_POLICY={} JURAT_NODE={dead}", path(council.policy_path()));
    for line in ["registry show", "log tail", "topic list"] {
        run(&council, &format!("{by_default} {line}")).success();
    }
    assert_eq!(run(&council, &format!("{by_default} status")).code, Some(3));

    for line in ["attest file -k key", "find file", "log entry 0"] {
        let busy = Gateway::start(&["429 Busy", "", "502 Bad Gateway"], node);
        run(&council, &format!("{line} --node {dead} --node http://{}", busy.address)).success();
        run(&council, &format!("JURAT_NODE={dead},http://{node} {line}")).success();
        assert_eq!(run(&council, &format!("{line} --node {dead}")).code, Some(3));

        let closed = Gateway::start(&["429 Busy\r\nRetry-After: 600"], node);
        assert_eq!(run(&council, &format!("{line} --node http://{}", closed.address)).code, Some(3));
        assert_eq!(closed.heads().len(), 1);

        let new = Gateway::start(&[], node);
        let old = Gateway::start(&[&format!("308 Moved\r\nLocation: http://{}PATH", new.address)], node);
        run(&council, &format!("{line} --node http://{LOGIN}@{}", old.address)).success();
        assert!(old.heads()[0].contains(BASIC) && !new.heads()[0].contains("authorization"));
    }

    let lagging = Gateway::start(&["404 Not Found"], node);
    run(&council, &format!("log entry 0 --log http://{},http://{node}", lagging.address)).success();
    assert_eq!(run(&council, &format!("status --node {LOGIN}@{node}")).code, Some(2));
    let other = format!("verify file --json --council http://{LOGIN}@{node} --network {}", "0".repeat(64));
    assert_eq!(run(&council, &other).code, Some(3));

    let circle = Gateway::start(&["302 Found\r\nLocation: PATH"; 9], node);
    assert!(
        run(&council, &format!("status --node http://{}", circle.address))
            .stderr
            .contains("more than 5 times")
    );
    run(&council, &format!("mirror add mirror {dead} http://{LOGIN}@{node} -p POLICY")).success();
    run(&council, "mirror sync mirror --json").success();
    assert_eq!(run(&council, "peer list mirror --json").success().json_lines().len(), 2);

    let guarded = Gateway::start(&[], node);
    for login in ["staff:wrong", LOGIN] {
        run(&council, &format!("peer add mirror http://{login}@{}", guarded.address)).success();
    }
    for source in [dead, format!("http://{node}")] {
        run(&council, &format!("peer remove mirror {source}")).success();
    }
    run(&council, "mirror sync mirror").success();
    assert!(run(&council, "peer list mirror --json").success().json()["last_sync_ok"].is_string());
    assert!(guarded.heads().iter().all(|head| head.contains(BASIC)));
}

#[test]
fn a_source_from_a_browser_is_listed_and_can_be_removed_before_the_first_sync() {
    let council = council();
    let copied = format!("{}/#check", council.url(0));
    run(&council, &format!("mirror add mirror {copied} {} -p POLICY", council.url(1))).success();
    let count = || run(&council, "peer list mirror --json").success().json_lines().len();
    assert_eq!(count(), 2);

    run(&council, &format!("peer remove mirror {copied}")).success();
    assert_eq!(count(), 1);
    assert_eq!(run(&council, &format!("peer remove mirror {copied}")).code, Some(1));
}

#[test]
fn a_proxy_carries_everything_or_the_command_fails() {
    let council = council();
    let node = council.members()[0].http;
    let ports = Ports::reserve();
    let nobody = format!("localhost:{}", ports.base());

    let tunnel = Gateway::start(&[], ([127, 0, 0, 1], front::start("valid.pem", node)).into());
    let plain = Gateway::start(&[], node);
    for line in ["attest file -k key --node", "log entry 0 --log", "council show"] {
        run(&council, &format!("{line} https://{nobody} --proxy http://{LOGIN}@{}", tunnel.address))
            .success();
        run(&council, &format!("http_proxy={LOGIN}@{} {line} http://log.invalid", plain.address)).success();

        run(&council, &format!("ALL_PROXY={nobody} {line} http://{node}")).success();
        let refused = run(&council, &format!("NO_PROXY=* {line} http://{node} --proxy {LOGIN}@{nobody}"));
        assert!(refused.stderr.contains(&format!("the proxy at {nobody}")), "{refused:?}");
        assert_eq!(run(&council, &format!("{line} http://{node} --proxy {LOGIN}@localhost")).code, Some(2));
    }

    let line = format!("HTTPS_PROXY={LOGIN}@{} status --node https://log.invalid", tunnel.address);
    assert!(run(&council, &line).stderr.contains("the certificate of log.invalid is for another name"));
    assert!(plain.heads().iter().all(|head| head.contains(" http://log.invalid/")));
    assert!(
        [plain.heads(), tunnel.heads()].concat().iter().all(|head| head.contains(&format!("proxy-{BASIC}")))
    );
}
