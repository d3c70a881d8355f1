//! Seized nodes: a key that is reported stolen or replaced gets no more tips, letters or posts.

use std::{
    fs,
    io::{self, BufRead as _, Write as _},
    net::TcpListener,
    os::unix::net::UnixStream,
};

use jurat_tests::{Council, Node, Ports, Relay};
use serde_json::Value;

use super::Newsroom;
use crate::recovery::copy;

const REPORT: &str =
    "federation revoke-key DIR4 --stolen-since 2025-03-01 --as fed:node-4 --key spare.key --node URL1";

impl Newsroom {
    /// Starts a council whose last member has a spare admin key. Returns that member's address too.
    fn with_spare() -> (Self, String) {
        Self::start().add_spare()
    }

    fn add_spare(self) -> (Self, String) {
        self.run("keygen --name spare -o spare.key").success();
        self.until("federation add-keys spare.key --threshold 1 --key DIR4 --key spare.key --node URL1", "");
        let address = self.json("dm address --node URL4")["address"].as_str().unwrap().to_owned();
        (self, address)
    }

    /// Runs a copy of the last member's disk, which reaches no other member. Returns the node and its URL.
    fn seize(&self) -> (Node, String) {
        let dir = self.council.members()[3].dir.with_file_name("seized");
        self.council.stop(3);
        copy(&self.council.members()[3].dir, &dir);
        self.council.run(3);
        let _ = fs::remove_file(dir.join("data/addresses"));
        let [http, nowhere] = [8, 9].map(|place| format!("127.0.0.1:{}", self.ports.base() + place));
        let node = Node::start(&[], &dir, &dir.with_extension("log"), |command| {
            command.args(["--mail-effort", "1", "--http-listen", &http, "--peer-listen", "127.0.0.1:0"]);
            command.args((1..4).map(|other| format!("--peer-address=node-{other}={nowhere}")));
        });
        let url = format!("http://{http}");
        self.until(&format!("dm address --node {url}"), "");
        (node, url)
    }

    fn owner_gets(&self, member: usize, target: &str) -> Value {
        let socket = self.council.members()[member].dir.join("data/owner/socket");
        let mut stream = UnixStream::connect(socket).unwrap();
        write!(stream, "GET {target} HTTP/1.0\r\n\r\n").unwrap();
        let response = io::read_to_string(stream).unwrap();
        serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap()
    }

    fn until_members(&self, node: &str, count: usize) {
        self.until_ends(&format!("gate members {node} desk --json"), |ran| {
            ran.code == Some(0) && ran.json()["members"].as_array().unwrap().len() == count
        });
    }

    #[track_caller]
    fn assert_refused(&self, line: &str, text: &str) {
        let ran = self.run(line);
        assert!(ran.code == Some(1) && ran.stderr.contains(text), "{ran:?}");
    }
}

/// Starts a server that answers each path with a status, further headers and a body. Returns its URL.
fn serve(respond: impl Fn(&str) -> String + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let lines = io::BufReader::new(&stream).lines().map_while(Result::ok);
            let head: String = lines.take_while(|line| !line.is_empty()).collect();
            let _ = write!(stream, "HTTP/1.0 {}", respond(head.split(' ').nth(1).unwrap_or_default()));
        }
    });
    url
}

/// Starts a node that lists a stolen key, and fails all other requests.
fn serve_only_departures(address: &str) -> String {
    let list = format!("{address} stolen\n");
    serve(move |path| {
        format!("{}\r\n\r\n{list}", if path.contains("/departures") { "200 OK" } else { "500 Failed" })
    })
}

/// Starts a server that leads to a node, apart from its proofs.
fn serve_without_proofs(node: String) -> String {
    serve(move |path| {
        if path.contains("/subjects/") {
            return "404 Not Found\r\n\r\n".into();
        }
        format!("307 Temporary Redirect\r\nlocation: {node}{path}\r\n\r\n")
    })
}

#[test]
fn a_source_who_names_a_second_member_writes_to_no_seized_node() {
    let (room, old) = Newsroom::with_spare();
    let (_seized, thief) = room.seize();
    let tip = |nodes: &str, text: &str| format!("dm write {nodes} --to {old} --key spare.key --text {text}");
    let both = [format!("--node {thief} --node URL1"), format!("--node URL1 --node {thief}")];
    for nodes in &both {
        assert_eq!(
            room.run(&tip(nodes, "early")).success().stderr,
            "",
            "the second member is no false alarm"
        );
    }

    // A second member's word is not enough, and neither is its silence.
    let silent = format!("http://127.0.0.1:{}", room.ports.base() + 9);
    for second in [serve_without_proofs(room.council.url(0)), silent] {
        let nodes = format!("--node {thief} --node {second}");
        let refused = room.run(&tip(&nodes, "late"));
        assert!(refused.code == Some(3) && refused.stderr.contains("add another member"), "{refused:?}");
        room.run(&tip(&format!("{nodes} --node URL2"), "early")).success();
    }

    // The thief's answer is on its way before the report, and is shown after a warning.
    let tipped = room.run(&(tip("--node URL4", "hello") + " --json")).success().json();
    room.until(&format!("dm answer DIR4 {} --text meet-me", tipped["id"].as_str().unwrap()), "");
    let relay = Relay::before(room.council.members()[0].http);
    let fetch = |from: &str| format!("dm fetch --node {} --from {from} --key spare.key", relay.url);
    assert!(!room.until(&fetch(&old), "meet-me").stdout.contains("warning"));

    room.run(REPORT).success();
    for nodes in &both {
        room.assert_refused(&tip(nodes, "late"), "is reported stolen");
    }
    room.until_refused("dm address --node URL4", "accepts no messages");
    let fetched = room.until(&fetch(&old), "reported stolen").stdout;
    assert!(fetched.find("reported stolen") < fetched.find("meet-me"), "{fetched}");
    let lists_only = serve_only_departures(&old);
    let fetched =
        room.until(&format!("dm fetch --node {thief} --node {lists_only} --from {old} --key spare.key"), "");
    assert!(fetched.stdout.contains("reported stolen"), "{fetched:?}");
    let requests = |from: &str| {
        let before = relay.asked().len();
        room.run(&fetch(from)).success();
        relay.asked().split_off(before)
    };
    let other = room.json("dm address --node URL2");
    assert_eq!(requests(&old), requests(other["address"].as_str().unwrap()), "a fetch names no address");

    let inbox = room.run("dm inbox DIR4/../seized --all").success().stdout.clone();
    assert!(inbox.contains("early") && !inbox.contains("late"), "{inbox}");
    // A source who names only the seized node can't be warned.
    room.run(&tip(&format!("--node {thief}"), "alone")).success();
}

#[test]
fn under_rules_without_records_the_whole_log_is_the_second_members_proof() {
    let council = Council::found();
    for (number, member) in council.members().iter().enumerate() {
        let file = member.dir.join("genesis.json");
        let mut genesis: Value = serde_json::from_slice(&fs::read(&file).unwrap()).unwrap();
        genesis["registry_rules"] = 4.into();
        fs::write(file, genesis.to_string()).unwrap();
        council.run(number);
    }
    council.until_connected();
    let (room, old) = Newsroom { council, ports: Ports::reserve(), calendar: None }.add_spare();
    let (_seized, thief) = room.seize();
    let tip = format!("dm write --node {thief} --node URL1 --to {old} --text tip");

    room.run(&tip).success();
    room.run(REPORT).success();
    room.assert_refused(&tip, "is reported stolen");
}

#[test]
fn a_replacement_stops_tips_without_a_report_and_only_in_the_recipients_network() {
    let (room, old) = Newsroom::with_spare();
    let (_seized, thief) = room.seize();
    let tip = |more: &str| format!("dm write --node {thief} {more} --to {old} --text tip");

    // Whoever has the key can revoke it in a log of their own, and a retirement is no theft.
    let port = room.ports.base() + 4;
    room.run(&format!("init other --name other --base-port {port}")).success();
    let _other = room.switch_on("other");
    let other = format!("http://127.0.0.1:{port}");
    room.until(&format!("revoke --key DIR4/node.key --council {other} --node {other} --yes"), "");
    room.until("federation retire-key DIR4 --grace 0 --as fed:node-4 --key spare.key --node URL1", "");
    let silent = format!("http://127.0.0.1:{}", room.ports.base() + 9);
    let written = room.run(&tip(&format!("--node {other} --node {silent} --node URL1 --json")));
    assert!(
        written.stderr.contains("proves for its network that the key of this address is reported stolen")
    );
    written.success();
    let alone = room.run(&tip(&format!("--node {other}")));
    assert!(alone.code == Some(3) && alone.stderr.contains("another network"), "{alone:?}");
    room.until("dm send DIR1 --to node-4 --text still-a-member", "");

    // The published network outweighs the one that the node signs for.
    let network = room.json(&format!("dm address --node {other}"));
    room.assert_refused(&tip(&format!("--network {}", network["network"].as_str().unwrap())), "not for");
    room.run(&tip(&format!("--network {}", room.council.network()))).success();

    let [peer, http] = [2, 3].map(|place| format!("127.0.0.1:{}", room.ports.base() + place));
    room.run(&format!(
        "council replace new --member node-4 --name node-4 --council URL1 --peer {peer} --http {http}"
    ))
    .success();
    for member in 1..4 {
        room.run(&format!("council sign new/node-4.change DIR{member}")).success();
    }
    room.until("council submit new/node-4.change --node URL1", "");
    room.assert_refused(&tip("--node URL1"), "was replaced");
}

#[test]
fn a_stolen_key_that_keeps_its_seat_gets_no_letters_or_posts() {
    let (room, old) = Newsroom::with_spare();
    let mut guests = Vec::new();
    for (name, place, flags) in [("ana", 0, ""), ("ben", 1, " --without-log")] {
        let address = room.init(name, place, &format!("--follow URL1 --follow URL4{flags}"));
        room.vouch(name, &address);
        guests.push(room.switch_on(name));
    }
    room.until("gate create DIR1 desk", "");
    room.until("gate invite DIR1 desk node-2 node-4 ana@fed:node-1", "");
    room.until("gate post DIR4 desk --text first", "");
    room.until("dm send DIR4 --to node-1 --text genuine", "");
    room.until("dm inbox DIR1 --keep", "node-4  genuine");
    room.until("dm send ben --to node-4 --text early", "");
    room.until("dm inbox DIR4", "early");

    // A letter waits for the node while its key revokes itself, without a date.
    room.council.stop(3);
    room.until("dm send DIR2 --to node-4 --text late-waiting", "");
    room.until("revoke --key DIR4 --node URL2 --yes", "");
    room.assert_refused("dm send DIR2 --to node-4 --text late", "reported stolen");
    room.until("dm sent DIR2", "node-4 (stolen key)  undeliverable, but the thief may have got it");
    for node in ["DIR1", "DIR2", "DIR3", "ana", "ben"] {
        room.until_ends(&format!("dm sent {node}"), |ran| {
            ran.stderr.contains("jurat council replace NEW_DIR --member node-4")
        });
    }
    room.council.stop(0);
    room.council.run(0);
    room.council.run(3);

    for writer in ["DIR1", "ana", "ben"] {
        room.until(&format!("dm sent {writer}"), "");
        for to in ["node-4", &old] {
            room.assert_refused(&format!("dm send {writer} --to {to} --text late"), "reported stolen");
        }
    }
    for writer in ["DIR1", "ana"] {
        room.until(&format!("gate post {writer} desk --text late-{}", writer.len()), "");
        room.until_members(writer, 3);
        room.assert_refused(&format!("gate invite {writer} desk node-4"), "reported stolen");
        assert!(!room.run(&format!("gate list {writer}")).stderr.contains("back in"));
    }
    room.until("gate read DIR2 --all", "late-3");
    room.until("gate read DIR2 --all", "node-4 (stolen key)");

    room.until("dm send DIR4 --to node-1 --text trust-me", "");
    room.until("dm inbox DIR1 --keep", "node-4 (stolen key)  trust-me");
    let handled = room.run("dm inbox DIR1 --keep --exec env");
    for variable in ["JURAT_FROM=node-4 (stolen key)", "JURAT_STOLEN_KEY_OF=node-4"] {
        assert!(handled.success().stdout.lines().any(|line| line == variable), "{variable}");
    }
    let letter = room.run("dm inbox DIR1 --json").success().json_lines().pop().unwrap();
    let post = room.run("gate read DIR2 --all --json").success().json_lines();
    let post = post.into_iter().find(|note| note["kind"] == "post").unwrap();
    let posts = room.owner_gets(1, "/v1/gates/desk/posts");
    let marked = [
        &letter,
        &post,
        &room.owner_gets(0, "/v1/messages?all=true")[0],
        &room.owner_gets(0, &format!("/v1/messages/{}", letter["id"].as_str().unwrap())),
        posts.as_array().unwrap().iter().find(|note| note["kind"] == "post").unwrap(),
    ];
    for json in marked {
        assert!(json["from"] == "node-4 (stolen key)" && json["stolen_key_of"] == "node-4", "{json}");
    }
    assert_eq!(posts[0].get("stolen_key_of"), None, "node-1 has invited this node");
    let sent = room.json("dm sent DIR2");
    assert!(sent["to"] == "node-4" && sent["stolen_key_of"] == "node-4", "{sent}");
    room.assert_refused(
        &format!("dm send DIR1 --reply-to {} --text late", letter["id"].as_str().unwrap()),
        "stolen",
    );

    let own = room.json("dm address --node URL3");
    let to = own["address"].as_str().unwrap();
    let tip = room.json(&format!("dm write --node URL3 --to {to} --key DIR4/node.key --text as-a-source"));
    room.until("dm inbox DIR3", "node-4 (stolen key)  as-a-source");
    room.assert_refused(
        &format!("dm answer DIR3 {} --text late", tip["id"].as_str().unwrap()),
        "reported stolen",
    );

    room.until("status --node URL3 --json", "the key of node-4 is reported stolen");
    room.until_refused("doctor DIR4", "this node's key is reported stolen");
    room.run("gate create DIR4 own").success();
    room.assert_refused("gate post DIR4 own --text late", "this node's key is reported stolen");
    for reading in ["dm inbox", "gate read"] {
        assert!(!room.run(&format!("{reading} DIR4 --all")).success().stdout.contains("late"));
    }
    assert_eq!(room.council.status(0).unwrap()["members"].as_array().unwrap().len(), 4, "the seat stays");
}

#[test]
fn a_guest_hands_nothing_to_a_member_whose_key_is_reported_stolen() {
    let (room, _) = Newsroom::with_spare();
    let relay = Relay::before(room.council.members()[3].http);
    let address = room.init("ana", 0, &format!("--follow {} --without-log", relay.url));
    room.vouch("ana", &address);
    let _ana = room.switch_on("ana");
    room.until("dm send ana --to node-2 --text early", "");
    room.until("dm inbox DIR2", "early");

    room.run(REPORT).success();
    room.until_ends("dm sent ana", |ran| ran.stderr.contains("name another member"));
    let visits = || relay.asked().iter().filter(|request| request.starts_with("POST")).count();
    let before = visits();
    room.run("dm send ana --to node-2 --text late").success();
    room.run("peer add ana URL1").success();
    room.until("dm inbox DIR2", "late");
    assert!(before > 0 && visits() == before, "{:?}", relay.asked());
}

#[test]
fn a_guest_with_a_new_laptop_gets_her_name_back_only_on_the_owners_word() {
    const ANA: &str = "ana@fed:node-1";
    let room = Newsroom::start();
    let old = room.init("ana", 0, "--follow URL1");
    room.vouch("ana", &old);
    let _stolen = room.switch_on("ana");
    room.until("dm send ana --to node-2 --text first", "");
    room.until("dm inbox DIR2", ANA);
    room.run("gate create DIR2 desk").success();

    room.until(
        &format!(
            "federation revoke-key {old} --stolen-since 2025-03-01 --as fed:node-1 --key DIR1 --node URL2"
        ),
        "",
    );
    room.assert_refused(&format!("dm send DIR2 --to {ANA} --text late"), "reported stolen");
    room.assert_refused(&format!("dm write --node URL2 --to {old} --text late"), "reported stolen");
    room.until("dm inbox DIR2 --all", &format!("{ANA} (stolen key)  first"));
    let letter = room.json("dm inbox DIR2 --all");
    assert!(letter["from"] == format!("{ANA} (stolen key)") && letter["stolen_key_of"] == ANA, "{letter}");
    room.until_ends("dm inbox ana", |ran| ran.stderr.contains("this guest's key is reported stolen"));

    let port = room.ports.base() + 2;
    let made =
        room.json(&format!("init laptop --name ana --guest --council DIR1 --base-port {port} --follow URL1"));
    let new = made["address"].as_str().unwrap();
    room.vouch("laptop", new);
    let _laptop = room.switch_on("laptop");
    room.until("dm send laptop --to node-2 --text second", "");
    room.until("dm inbox DIR2", &format!("{new}  second"));

    room.council.stop(1);
    room.council.run(1);
    room.until_refused(
        &format!("dm send DIR2 --to {ANA} --text unconfirmed"),
        "may have passed to another key",
    );
    room.assert_refused(&format!("gate invite DIR2 desk {ANA}"), "may have passed to another key");
    room.assert_refused(&format!("dm send DIR2 --to {ANA}={old} --text mistaken"), "is not the address");
    room.until(&format!("dm send DIR2 --to {ANA}={new} --text confirmed"), "");
    room.until(&format!("dm send DIR2 --to {ANA} --text by-name"), "");
    assert!(!room.until("dm inbox laptop --all", "by-name").stdout.contains("unconfirmed"));
    let inbox = room.until("dm inbox DIR2 --all", &format!("{ANA}  second")).stdout;
    assert!(inbox.contains(&format!("{old} (stolen key)  first")), "{inbox}");
}
