//! Editors on nodes of their own, outside the council.

mod delivery;
mod thefts;

use std::{fs, process::Command};

use jurat_api::message_json::MessageTermsJson;
use jurat_bulletin::{Effort, UnixSeconds};
use jurat_crypto::KeyUse;
use jurat_mail::{FileId, Payment};
use jurat_tests::{Calendar, Council, Finished, Node, Ports, command, finish, path, unix_seconds, until};
use serde_json::Value;

/// A council, and the machines of its guests.
struct Newsroom {
    council: Council,
    ports: Ports,
    calendar: Option<Calendar>,
}

impl Newsroom {
    fn start() -> Self {
        Self { council: Council::start(), ports: Ports::reserve(), calendar: None }
    }

    fn set_clock(&self, command: &mut Command) {
        if let Some(calendar) = self.calendar {
            calendar.give(command);
        }
    }

    /// Runs a command in which `DIR1` to `DIR4` and `URL1` to `URL4` stand for the members.
    fn run(&self, line: &str) -> Finished {
        let mut line = line.to_owned();
        for (index, member) in self.council.members().iter().enumerate() {
            line = line.replace(&format!("DIR{}", index + 1), path(&member.dir));
            line = line.replace(&format!("URL{}", index + 1), &self.council.url(index));
        }
        let mut command = command();
        self.set_clock(command.current_dir(self.council.dir()).args(line.split(' ')));
        finish(command)
    }

    fn json(&self, line: &str) -> Value {
        self.until(&format!("{line} --json"), "").json()
    }

    /// Repeats a command until it succeeds and prints a text.
    #[track_caller]
    fn until(&self, line: &str, text: &str) -> Finished {
        self.until_ends(line, |ran| ran.code == Some(0) && ran.stdout.contains(text))
    }

    #[track_caller]
    fn until_refused(&self, line: &str, text: &str) {
        self.until_ends(line, |ran| {
            ran.code != Some(0) && (ran.stderr.contains(text) || ran.stdout.contains(text))
        });
    }

    #[track_caller]
    fn until_ends(&self, line: &str, is_right: impl Fn(&Finished) -> bool) -> Finished {
        until(line, || {
            let ran = self.run(line);
            if is_right(&ran) {
                return Ok(ran);
            }
            std::thread::sleep(std::time::Duration::from_millis(200));
            Err(format!("{ran:?}"))
        })
    }

    /// Makes a guest. Returns its address.
    fn init(&self, name: &str, place: u16, flags: &str) -> String {
        let port = self.ports.base() + 2 * place;
        let made = self.run(&format!(
            "init {name} --name {name} --guest --council DIR1 --base-port {port} {flags} --json"
        ));
        made.success().json()["address"].as_str().unwrap().into()
    }

    fn vouch(&self, name: &str, address: &str) {
        self.run(&format!(
            "federation add-attestors {address} --as fed:node-1 --key DIR1 --key {name} --node URL1"
        ))
        .success();
    }

    fn switch_on(&self, name: &str) -> Node {
        let dir = self.council.dir().join(name);
        Node::start(&[], &dir, &dir.with_extension("log"), |command| {
            self.set_clock(command.args(["--mirror-interval", "1", "--mail-effort", "1"]));
        })
    }

    /// Writes a file that is too long for a letter.
    fn make_file(&self, name: &str) {
        fs::write(self.council.dir().join(name), name.repeat(30_000)).unwrap();
    }

    #[track_caller]
    fn until_saved(&self, line: &str, folder: &str, name: &str) {
        let saved = self.council.dir().join(folder).join(name);
        self.until_ends(&format!("{line} --save {folder}"), |_| saved.exists());
        assert!(fs::read(saved).unwrap() == name.repeat(30_000).as_bytes());
    }
}

#[test]
fn an_editor_without_the_log_gets_letters_and_tips_after_twenty_days() {
    let mut room = Newsroom::start();
    let ana = room.init("ana", 0, "--without-log --follow URL2 --follow URL3");
    let node = room.switch_on("ana");
    room.until_refused("dm send ana --to node-4 --text early", "no federation vouches");
    assert!(
        fs::read_to_string(room.council.dir().join("ana/node.toml")).unwrap().contains("private_only = true")
    );
    room.vouch("ana", &ana);

    for name in ["draft.pdf", "proofs.pdf", "leak.pdf", "reply.pdf"] {
        room.make_file(name);
    }
    room.until("dm send ana --to node-4 --file draft.pdf", "");
    room.until_saved("dm inbox DIR4", "member", "draft.pdf");
    room.until("dm inbox DIR4 --all", "ana@fed:node-1");
    room.until("dm sent ana", "delivered");
    room.until_refused("gate create ana desk", "gates need the log");
    node.kill();

    room.until("dm send DIR4 --to ana@fed:node-1 --ordered --text avalanche", "");
    room.until(&format!("dm send DIR1 --to {ana} --file proofs.pdf"), "");
    room.until(&format!("dm write --node URL1 --to {ana} --text snowfall"), "");
    room.until("dm sent DIR4", "waiting");
    for (index, member) in room.council.members().iter().enumerate() {
        room.council.stop(index);
        let stored = fs::read(member.dir.join("data/bulletins.redb")).unwrap();
        let stored = String::from_utf8_lossy(&stored);
        assert!(!stored.contains("avalanche") && !stored.contains("snowfall"));
    }

    // The first of the editor's two members stays away.
    room.calendar = Some(Calendar::showing(u64::from(unix_seconds()) + 20 * 86_400));
    for member in [0, 2, 3] {
        room.council.run_with(member, |command| room.set_clock(command.args(["--mail-effort", "1"])));
    }
    let written = room.json(&format!("dm write --node URL4 --to {ana} --file leak.pdf"));
    let _node = room.switch_on("ana");
    room.until_saved("dm inbox ana", "editor", "proofs.pdf");
    room.until_saved("dm inbox ana", "editor", "leak.pdf");
    room.until("dm inbox ana --all", "avalanche");
    room.until("dm inbox ana --all", "snowfall");
    room.until("dm sent DIR1", "delivered");

    fs::write(room.council.dir().join("words"), written["words"].as_str().unwrap()).unwrap();
    room.run(&format!("dm answer ana {} --file reply.pdf", written["id"].as_str().unwrap())).success();
    room.until_saved(&format!("dm fetch --node URL1 --from {ana} --words-file words"), "source", "reply.pdf");
}

fn assert_payment_buys_one_room(council: &Council, guest: &str) {
    let terms: MessageTermsJson = serde_json::from_value(jurat_tests::message_terms(council, 0)).unwrap();
    let rules = terms.stamp.rules().unwrap();
    let member = council.seed(0).signing_key(KeyUse::Link).verifying_key();
    let id = FileId::parse(&format!("{guest}00000100")).unwrap();
    let payment = Payment::new(id, member, UnixSeconds(unix_seconds()), Effort::new(3));
    let stamps = payment
        .subjects(&rules)
        .map(|subject| subject.search(&rules.work).unwrap().try_attempts(0..1 << 20).unwrap());
    let body = payment.encode(&stamps.collect::<Vec<_>>());

    let route = format!("/api/v1/uploads/{guest}/{id}");
    let pay = |member| council.http(member).post(&route, "application/octet-stream", &body).unwrap().json();
    assert_eq!(pay(1)["title"], "no work");
    assert_eq!(pay(0)["have"], 0);
}

#[test]
fn a_tip_through_members_with_different_prices_arrives_once() {
    let room = Newsroom::start();
    let ana = room.init("ana", 0, "--without-log --follow URL1 --follow URL2");
    room.vouch("ana", &ana);
    let dir = room.council.dir().join("ana");
    let node = Node::start(&[], &dir, &dir.with_extension("log"), |command| {
        command.args(["--mirror-interval", "1", "--mail-effort", "1", "--mail-from-anybody", "5"]);
    });
    let price = |member| {
        until("the editor's terms", || {
            let terms = room.council.http(member).get(&format!("/api/v1/messages?to={ana}")).unwrap();
            let is_hers = terms.status == 200 && terms.text().contains(&ana);
            if is_hers { Ok(terms.json()["effort"].as_u64().unwrap()) } else { Err(terms.text().into()) }
        })
    };
    assert_eq!(price(0), price(1));
    assert_payment_buys_one_room(&room.council, &ana);
    node.kill();

    for _ in 0..3 {
        room.run(&format!("dm write --node URL2 --to {ana} --text other")).success();
    }
    assert!(price(0) < price(1));
    room.run(&format!("dm write --node URL1 --node URL2 --to {ana} --text snowfall")).success();

    let _node = room.switch_on("ana");
    room.until_ends("dm inbox ana --all", |ran| ran.stdout.matches("other").count() >= 3);
    assert_eq!(room.until("dm inbox ana --all", "snowfall").stdout.matches("snowfall").count(), 1);
}

#[test]
fn two_editors_share_a_gate_with_three_members_until_one_is_revoked() {
    let room = Newsroom::start();
    let ana = room.init("ana", 0, "--follow URL1 --follow URL4");
    let ben = room.init("ben", 1, "--follow URL2");
    room.vouch("ana", &ana);
    room.vouch("ben", &ben);
    let _nodes = ["ana", "ben"].map(|name| room.switch_on(name));

    for (gate, members) in [("desk", " node-1 node-2 node-3"), ("pair", "")] {
        room.until(&format!("gate create ana {gate}"), "");
        room.until(&format!("gate invite ana {gate} ben@fed:node-1{members}"), "");
    }
    // One of Ana's members takes her requests and never answers.
    room.council.pause(3);
    room.make_file("map.pdf");
    room.until("gate post ben desk --file map.pdf", "");
    room.until("gate post DIR3 desk --text agreed", "");
    room.until_saved("gate read ana desk", "editor", "map.pdf");
    room.until_saved("gate read DIR3 desk", "member", "map.pdf");
    room.until("gate read ben desk --all", "agreed");
    room.council.resume(3);

    room.run(&format!("federation retire-key {ben} --as fed:node-1 --key DIR1 --node URL1")).success();
    for (gate, left) in [("desk", 4), ("pair", 1)] {
        room.until_ends("gate list ana --json", |ran| {
            ran.json_lines()
                .iter()
                .any(|shown| shown["name"] == gate && shown["members"].as_array().unwrap().len() == left)
        });
    }
    room.until_refused("dm send ben --to node-1 --text late", "revoked");
    room.until_ends(&format!("status --node http://127.0.0.1:{}", room.ports.base() + 2), |ran| {
        ran.stdout.contains("no member carries")
    });
}

#[test]
fn an_editor_gets_a_file_that_one_member_drops_and_outlasts_the_replacement_of_that_member() {
    let room = Newsroom::start();
    let ana = room.init("ana", 0, "--follow URL4 --follow URL2");
    room.vouch("ana", &ana);
    let node = room.switch_on("ana");
    room.until("gate create ana desk", "");
    room.until("gate invite ana desk node-1 node-4", "");
    room.until("gate post DIR4 desk --text here", "");
    room.until("dm send DIR2 --to ana@fed:node-1 --text hello", "");
    room.until("dm sent DIR2", "delivered");
    node.kill();

    // The last member has no links while it accepts the file, and never passes it on. The third one is down.
    let nowhere = format!("127.0.0.1:{}", room.ports.base() + 3);
    for member in [1, 2, 3] {
        room.council.kill(member);
    }
    room.council.run_with(1, |command| {
        command.args(["--mail-effort", "1"]);
    });
    room.council.run_with(3, |command| {
        command.args(["--mail-effort", "1", "--peer-listen", "127.0.0.1:0"]);
        command.args((1..4).map(|other| format!("--peer-address=node-{other}={nowhere}")));
    });
    room.until("dm address --node URL2", "");
    room.until("dm address --node URL4", "");
    room.make_file("leak.pdf");
    let written =
        room.run(&format!("dm write --node URL4 --node URL3 --node URL2 --to {ana} --file leak.pdf"));
    assert_eq!(written.success().stderr.matches("going on without").count(), 1);
    room.council.kill(3);
    room.council.run(2);
    let _node = room.switch_on("ana");
    room.until_saved("dm inbox ana", "editor", "leak.pdf");

    let [peer, http] = [4, 5].map(|place| format!("127.0.0.1:{}", room.ports.base() + place));
    room.run(&format!(
        "council replace new --member node-4 --name node-5 --council URL1 --peer {peer} --http {http}"
    ))
    .success();
    for member in 1..4 {
        room.run(&format!("council sign new/node-5.change DIR{member}")).success();
    }
    room.until("council submit new/node-5.change --node URL1", "");
    let _newcomer = room.switch_on("new");
    room.until_ends("gate list ana --json", |ran| ran.json()["members"].as_array().unwrap().len() == 2);
    room.until("gate invite ana desk node-5", "");
    room.until("gate post new desk --text arrived", "");
    room.until("gate read ana desk", "arrived");
}
