//! The two logs that c248ee8 left on disk: a council that has replaced a member, and a solo log with a synchronous copy.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use jurat_tests::{Calendar, Council, Finished, finish, until_true};

use crate::compat::{
    archive::unpack,
    grown_log::{as_user, outcomes, replace, root_in},
};

/// 2027-01-05 17:38 UTC, three minutes after the nodes stopped.
const THEN: u64 = 1_799_170_680;
const COUNCIL_SIZE: u64 = 113;
const SOLO_SIZE: u64 = 29;
const COUNCIL_PORT: u16 = 8870;
const SOLO_PORT: u16 = 8884;
/// The places of the present members. The fourth node was replaced.
const MEMBERS: [usize; 4] = [0, 1, 2, 4];

struct Saved {
    calendar: Calendar,
    log: Council,
    dir: PathBuf,
}

impl Saved {
    /// Unpacks the archive. The folders become the directories of nodes, which listened from the first port on.
    fn unpack(folders: &[&str], first_port: u16) -> Self {
        let log = Council::saved(first_port, |council: &Path| {
            let saved = council.with_file_name("saved");
            unpack(include_bytes!("../../compat/c248ee8.gz"), &saved);
            fs::create_dir(council).unwrap();
            for (number, folder) in (1..).zip(folders) {
                fs::rename(saved.join(folder), council.join(format!("node-{number}"))).unwrap();
            }
            fs::rename(saved.join("copy"), council.join("copy")).unwrap();
            fs::copy(council.join("node-1/genesis.json"), council.join("genesis.json")).unwrap();
        });
        let dir = log.dir().join("saved");
        replace(&dir.join("settings/jurat/config.toml"), "http://127.0.0.1:8870", &log.url(0));
        Self { calendar: Calendar::showing(THEN), log, dir }
    }

    fn council(third: &str) -> Self {
        let folders = ["council/node-1", "council/node-2", third, "council/node-4", "council/node-5"];
        Self::unpack(&folders, COUNCIL_PORT)
    }

    /// Starts a member of the council. The log has the saved port of the newcomer, so each is told the present ones.
    fn start_member(&self, member: usize) {
        let members = self.log.members();
        let others = MEMBERS.iter().filter(|other| **other != member).map(|other| &members[*other]);
        let addresses: Vec<_> = others.map(|other| format!("{}={}", other.name, other.peer)).collect();
        self.log.run_with(member, |node| {
            node.env("JURAT_PEER_ANNOUNCE", members[member].peer.to_string());
            self.calendar.give(node.env("JURAT_PEER_ADDRESSES", addresses.join(",")));
        });
    }

    fn start_solo_node(&self) {
        let passphrase = fs::read_to_string(self.dir.join("passphrase.txt")).unwrap();
        self.log.run_with(0, |node| self.calendar.give(node.env("JURAT_PASSPHRASE", passphrase.trim())));
    }

    fn command(&self, line: &str) -> Command {
        as_user(self.calendar, &self.dir.join("settings"), line)
    }

    fn run(&self, line: &str) -> Finished {
        finish(self.command(line))
    }

    fn assert_solo_files_are_trusted(&self) {
        let node = self.log.url(0);
        let line = format!("verify -r solo-files --council solo.json --federation fed:solo --node {node}");
        assert_eq!(outcomes(self.command(&line)), ["trusted"; 20]);
    }
}

#[test]
fn a_council_opens_whole_after_a_replacement() {
    let council = Saved::council("council/node-3");
    for member in MEMBERS {
        council.start_member(member);
    }
    assert_eq!(council.log.until_same_log(COUNCIL_SIZE), COUNCIL_SIZE);
    assert_eq!(council.log.status(2).unwrap()["root"], root_in(&council.dir.join("status.json")));

    assert_eq!(outcomes(council.command("verify -r --online files")), ["trusted"; 80]);
    assert_eq!(outcomes(council.command("verify --online folder")), ["trusted"]);
    for (file, outcome) in [
        ("corrected", "trusted"),
        ("private", "trusted"),
        ("withdrawn", "withdrawn"),
        ("disputed", "disputed"),
        ("stolen", "stolen"),
    ] {
        let verified = council.run(&format!("verify --online special/{file}.txt"));
        assert_eq!(verified.json_lines()[0]["outcome"], outcome, "{file}");
        assert_eq!(verified.stdout.contains("Monday"), file == "corrected");
    }
    let search = format!("find --similar copies/sky.jpg --files-from photos --node {}", council.log.url(0));
    assert_eq!(outcomes(council.command(&search)), ["trusted"]);
    let withheld = council.run(&format!("log entry 68 --log {}", council.log.url(1)));
    assert!(withheld.stdout.contains("withheld") && !withheld.stdout.contains("sha256"), "{withheld:?}");

    assert_eq!(council.run("dm inbox ../council/node-2").success().json_lines().len(), 1);
    let items = council.run("gate read ../council/node-2 story").success().json_lines();
    assert_eq!(items.iter().filter(|item| item["kind"] == "post").count(), 1, "{items:?}");

    assert_eq!(council.run("attest council.json").success().json()["index"], COUNCIL_SIZE);
    for member in MEMBERS {
        assert_eq!(council.log.stop(member).code(), Some(0));
        council.run(&format!("log fsck ../council/node-{}", member + 1)).success();
    }
}

#[test]
fn the_pack_and_the_proof_of_absence_keep_what_they_prove() {
    let saved = Saved::council("council/node-3");
    let mut packed = outcomes(saved.command("verify --pack evidence.zip --offline"));
    packed.dedup();
    // Only former members vouch for the entries from before the change, which so prove only bad news.
    assert_eq!(packed, ["unchecked", "trusted", "unchecked", "disputed", "stolen", "withdrawn"]);
    saved.run("verify special/absent.txt --absent --proof absent.proof").success();
}

#[test]
fn a_member_rejoins_from_its_backup() {
    let council = Saved::council("backup-node-3");
    for member in [0, 1, 4] {
        council.start_member(member);
    }
    until_true("the other members", || {
        council.log.http(0).get("/readyz").is_ok_and(|ready| ready.status == 200)
    });
    council.run("council rejoin ../council/node-3").success();
    council.start_member(2);

    let node = council.log.url(2);
    until_true("a receipt from the restored member", || {
        council.run(&format!("attest council.json --node {node}")).code == Some(0)
    });
    assert_eq!(outcomes(council.command(&format!("verify -r files --node {node}"))), ["trusted"; 80]);
}

#[test]
fn a_solo_log_opens_whole() {
    let solo = Saved::unpack(&["solo"], SOLO_PORT);
    solo.start_solo_node();
    assert_eq!(solo.log.until_same_log(SOLO_SIZE), SOLO_SIZE);
    assert_eq!(solo.log.status(0).unwrap()["root"], root_in(&solo.dir.join("status-solo.json")));
    solo.assert_solo_files_are_trusted();
}

#[test]
fn a_solo_log_is_restored_from_its_backup_and_its_copy() {
    let solo = Saved::unpack(&["backup-solo"], SOLO_PORT);
    solo.run("council rejoin ../council/node-1 --passphrase-file passphrase.txt --accept-risk").success();
    solo.start_solo_node();
    // The rejoin is an entry too.
    assert_eq!(solo.log.until_same_log(SOLO_SIZE + 1), SOLO_SIZE + 1);
    solo.assert_solo_files_are_trusted();
}
