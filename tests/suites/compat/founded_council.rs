//! The two logs that 7de4f6f left on disk: a council whose founding is unfinished, and a solo log that stopped in mid-commit.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
    process::Command,
};

use jurat_tests::{Calendar, Council, Finished, Http, Node, Ports, finish, until_true};

use crate::compat::{
    archive::unpack,
    grown_log::{as_user, outcomes, replace, root_in},
};

/// 2027-01-04 17:26 UTC, three minutes after the nodes stopped.
const THEN: u64 = 1_799_083_560;
const COUNCIL_SIZE: u64 = 41;
const SOLO_SIZE: u64 = 91;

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
            unpack(include_bytes!("../../compat/7de4f6f.gz"), &saved);
            fs::create_dir(council).unwrap();
            for (number, folder) in (1..).zip(folders) {
                fs::rename(saved.join(folder), council.join(format!("node-{number}"))).unwrap();
            }
            fs::rename(saved.join("copy"), council.join("copy")).unwrap();
            fs::copy(council.join("node-1/genesis.json"), council.join("genesis.json")).unwrap();
        });
        let dir = log.dir().join("saved");
        replace(
            &dir.join("settings/jurat/config.toml"),
            &format!("http://127.0.0.1:{first_port}"),
            &log.url(0),
        );
        Self { calendar: Calendar::showing(THEN), log, dir }
    }

    fn passphrase(&self) -> String {
        fs::read_to_string(self.dir.join("passphrase.txt")).unwrap().trim().into()
    }

    fn start(&self, member: usize) {
        self.log.run_with(member, |node| self.calendar.give(node.env("JURAT_PASSPHRASE", self.passphrase())));
    }

    fn command(&self, line: &str) -> Command {
        let mut command = as_user(self.calendar, &self.dir.join("settings"), line);
        command.env("JURAT_PASSPHRASE", self.passphrase());
        command
    }

    fn run(&self, line: &str) -> Finished {
        finish(self.command(line))
    }

    /// Starts the fifth member, which has never run, and submits the request that three founders have signed.
    fn assert_newcomer_joins(&self) {
        let peer = self.log.members()[4].peer.to_string();
        let founders = ["press", "lab", "court", "archive"].iter().zip(self.log.members());
        let addresses: Vec<_> = founders.map(|(name, member)| format!("{name}={}", member.peer)).collect();
        self.log.run_with(4, |node| {
            node.env("JURAT_PEER_ANNOUNCE", peer).env("JURAT_PEER_ADDRESSES", addresses.join(","));
            self.calendar.give(node.env("JURAT_PASSPHRASE", self.passphrase()));
        });
        self.run(&format!("council submit ../council/node-5/paper.change --node {} --yes", self.log.url(0)))
            .success();
        until_true("the newcomer's first writer", || {
            self.run(&format!("attest genesis.json --key keys/paper-desk.key --node {}", self.log.url(0)))
                .code
                == Some(0)
        });
    }

    fn assert_solo_verdicts(&self) {
        assert_eq!(outcomes(self.command("verify -r --online solo-files")), ["trusted"; 72]);
        let special = self.command("verify --online special/released.txt special/withdrawn.txt");
        assert_eq!(outcomes(special), ["trusted", "withdrawn"]);
        for (index, word) in [(79, "withheld"), (80, "erased")] {
            let entry = self.run(&format!("log entry {index} --log {}", self.log.url(0)));
            assert!(entry.stdout.contains(word) && !entry.stdout.contains("sha256"), "{entry:?}");
        }
    }

    fn attest_in_solo_log(&self, file: &str) -> u64 {
        let line = format!("attest {file} --key keys/solo-desk.key --node {}", self.log.url(0));
        self.run(&line).success().json()["index"].as_u64().unwrap()
    }
}

#[test]
fn a_founded_council_opens_whole_and_finishes_its_founding() {
    let members = ["council/press", "council/lab", "council/court", "council/archive", "council/paper"];
    let council = Saved::unpack(&members, 8850);
    (0..3).for_each(|member| council.start(member));
    assert_eq!(council.log.until_same_log(COUNCIL_SIZE), COUNCIL_SIZE);
    assert_eq!(council.log.status(1).unwrap()["root"], root_in(&council.dir.join("status.json")));
    // The log has been idle for days, so its checkpoint is stale until the members have cosigned it again.
    until_true("fresh verdicts", || outcomes(council.command("verify -r --online files")) == ["trusted"; 12]);
    let posts = council.run("gate read ../council/node-2 story").success().json_lines();
    assert_eq!(posts.iter().filter(|item| item["kind"] == "post").count(), 2, "{posts:?}");

    let mirror = fs::read_dir(council.dir.join("guest/mirrors")).unwrap().next().unwrap().unwrap().path();
    fs::write(mirror.join("sources"), council.log.url(0) + "\n").unwrap();
    fs::remove_file(mirror.join("peers")).unwrap();
    let guest_ports = Ports::reserve();
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, guest_ports.base()));
    let _guest = Node::start(&[], &council.dir.join("guest"), &council.dir.join("guest.log"), |node| {
        node.env("JURAT_HTTP_LISTEN", address.to_string()).env("JURAT_PASSPHRASE", council.passphrase());
        council.calendar.give(node);
    });
    until_true("the guest", || Http::new(address).get("/readyz").is_ok_and(|answer| answer.status == 200));

    // The last founder has only run alone. Its enrolments and two kept operations wait in its directory.
    council.start(3);
    until_true("the founder's operations", || {
        let shown = council.run(&format!("federation show fed:archive --node {}", council.log.url(0)));
        let trust =
            council.run(&format!("trust show --of fed:archive --in fed:lab --node {}", council.log.url(0)));
        shown.code == Some(0) && shown.json()["recoverable"] == true && trust.stdout.contains("4500")
    });
    until_true("the founder's first writer", || {
        council.run("attest council.json --key keys/archive-desk.key").code == Some(0)
    });
    assert_eq!(outcomes(council.command("verify --online council.json")), ["trusted"]);

    council.assert_newcomer_joins();
}

#[test]
fn a_member_rejoins_from_its_backup() {
    let council = Saved::unpack(&["council/press", "backup-lab", "council/court", "council/archive"], 8850);
    for member in [0, 2, 3] {
        council.start(member);
    }
    until_true("the other members", || {
        council.log.http(0).get("/readyz").is_ok_and(|ready| ready.status == 200)
    });
    council.run("council rejoin ../council/node-2").success();
    council.start(1);

    let line = format!("attest council.json --key keys/lab-desk.key --node {}", council.log.url(1));
    until_true("a receipt from the restored member", || council.run(&line).code == Some(0));
    let line = format!("verify -r files --node {}", council.log.url(1));
    assert_eq!(outcomes(council.command(&line)), ["trusted"; 12]);
}

#[test]
fn a_solo_log_finishes_the_commit_that_the_release_began() {
    let solo = Saved::unpack(&["solo"], 8864);
    solo.start(0);
    assert_eq!(solo.log.until_same_log(SOLO_SIZE + 1), SOLO_SIZE + 1);
    solo.assert_solo_verdicts();

    // The entry that was ordered without a receipt keeps its place, and replaces the stray tiles in the copy.
    assert_eq!(solo.attest_in_solo_log("special/waiting.txt"), SOLO_SIZE);
    assert_eq!(solo.attest_in_solo_log("solo.json"), SOLO_SIZE + 1);
    assert_eq!(solo.log.stop(0).code(), Some(0));
    solo.run("log fsck ../council/node-1").success();
}

#[test]
fn a_solo_log_is_restored_from_its_backup_and_a_copy_with_stray_tiles() {
    let solo = Saved::unpack(&["backup-solo"], 8864);
    solo.run("council rejoin ../council/node-1 --reach special/withheld.txt.jurat --accept-risk").success();
    solo.start(0);
    // The rejoin is an entry too.
    assert_eq!(solo.log.until_same_log(SOLO_SIZE + 1), SOLO_SIZE + 1);
    solo.assert_solo_verdicts();

    assert_eq!(solo.attest_in_solo_log("special/waiting.txt"), SOLO_SIZE + 1);
    assert_eq!(solo.log.stop(0).code(), Some(0));
    solo.run("log fsck ../council/node-1").success();
}
