//! The solo log that 9474618 left on disk, with its synchronous copy, its guest, two backups and a snapshot.

use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::Command,
};

use jurat_tests::{Calendar, Council, Finished, Http, Node, finish, until_true};
use serde_json::Value;

use crate::compat::{
    archive::unpack,
    grown_log::{as_user, outcomes, replace, root_in},
};

/// 2027-01-03 02:55 UTC, three minutes after the node stopped.
const THEN: u64 = 1_798_944_900;
const SIZE: u64 = 111;

struct SynchronousLog {
    calendar: Calendar,
    log: Council,
    saved: PathBuf,
}

impl SynchronousLog {
    /// Unpacks the archive, and makes one of its folders the node's directory.
    fn unpack(folder: &str) -> Self {
        let log = Council::saved(8820, |council: &Path| {
            let saved = council.with_file_name("saved");
            unpack(include_bytes!("../../compat/9474618.gz"), &saved);
            fs::create_dir(council).unwrap();
            fs::rename(saved.join(folder), council.join("node-1")).unwrap();
            fs::rename(saved.join("copy"), council.join("copy")).unwrap();
            fs::copy(council.join("node-1/genesis.json"), council.join("genesis.json")).unwrap();
        });
        let saved = log.dir().join("saved");
        replace(&saved.join("settings/jurat/config.toml"), "http://127.0.0.1:8820", &log.url(0));
        Self { calendar: Calendar::showing(THEN), log, saved }
    }

    fn start(&self, size: u64) {
        self.log.run_with(0, |node| self.calendar.give(node));
        assert_eq!(self.log.until_same_log(size), size);
    }

    fn command(&self, line: &str) -> Command {
        as_user(self.calendar, &self.saved.join("settings"), line)
    }

    fn run(&self, line: &str) -> Finished {
        finish(self.command(line))
    }

    fn assert_readers_get_the_saved_verdicts(&self) {
        assert_eq!(outcomes(self.command("verify -r --online files")), ["trusted"; 70]);
        assert_eq!(outcomes(self.command("verify --online special/released.txt")), ["trusted"]);
        for (photo, outcome) in [("standing", "trusted"), ("retracted", "withdrawn")] {
            let search = format!("find --similar copies/{photo}.jpg --files-from photos");
            assert_eq!(outcomes(self.command(&search)), [outcome]);
        }
        let withheld = self.run(&format!("log entry 40 --log {}", self.log.url(0)));
        assert!(withheld.stdout.contains("withheld") && !withheld.stdout.contains("sha256"), "{withheld:?}");
    }

    fn assert_takes_and_copies_entry(&self, index: u64) {
        assert_eq!(self.run("attest council.json").success().json()["index"], index);
        // The copy is synchronous, so it has the entry once the receipt is there.
        let checkpoint = fs::read_to_string(self.log.dir().join("council/copy/checkpoint")).unwrap();
        assert_eq!(checkpoint.lines().nth(1), Some(&*(index + 1).to_string()));
        assert_eq!(self.log.stop(0).code(), Some(0));
        self.run("log fsck ../council/node-1").success();
    }

    /// Returns the number of readable messages in a node's inbox.
    fn messages_of(&self, dir: &str) -> usize {
        let inbox = self.run(&format!("dm inbox {dir}")).success().json_lines();
        inbox.iter().filter(|item| item["content"].is_string()).count()
    }
}

#[test]
fn a_synchronous_log_opens_whole_with_its_guest_and_its_mail() {
    let solo = SynchronousLog::unpack("paper");
    solo.start(SIZE);
    assert_eq!(solo.log.status(0).unwrap()["root"], root_in(&solo.saved.join("status.json")));
    solo.assert_readers_get_the_saved_verdicts();

    let packed = outcomes(solo.command("verify --pack evidence.zip --offline"));
    assert!(packed.contains(&"trusted".into()) && packed.contains(&"withdrawn".into()), "{packed:?}");

    let listed = fs::read_to_string(solo.saved.join("governance.txt")).unwrap();
    let listed: Vec<&str> = listed.lines().map(|row| row.split(' ').next().unwrap()).collect();
    until_true("the explorer's index", || {
        let records =
            solo.log.http(0).get("/records?order=newest&kind=governance&start=110&count=20").unwrap();
        let records: Value = serde_json::from_str(records.text()).unwrap();
        let positions = records["newest"]["positions"].as_array().into_iter().flatten();
        positions.map(|position| position["index"].to_string()).eq(listed.iter().copied())
    });

    let mirror = fs::read_dir(solo.saved.join("guest/mirrors")).unwrap().next().unwrap().unwrap().path();
    fs::write(mirror.join("sources"), solo.log.url(0) + "\n").unwrap();
    let peer = solo.log.members()[0].peer;
    let address = SocketAddr::new(peer.ip(), peer.port() + 1);
    let _guest = Node::start(&[], &solo.saved.join("guest"), &solo.saved.join("guest.log"), |node| {
        solo.calendar.give(node.env("JURAT_HTTP_LISTEN", address.to_string()));
    });
    until_true("the guest", || Http::new(address).get("/readyz").is_ok_and(|answer| answer.status == 200));
    assert_eq!([solo.messages_of("../council/node-1"), solo.messages_of("guest")], [2, 1]);

    solo.assert_takes_and_copies_entry(SIZE);
}

#[test]
fn a_synchronous_log_is_restored_from_each_backup_and_from_its_snapshot() {
    for folder in ["backup-first", "backup", "snapshot"] {
        let solo = SynchronousLog::unpack(folder);
        // The copy lacks the withheld entry, and the first backup is older than it.
        solo.run("council rejoin ../council/node-1 --reach special/withheld.txt.jurat --accept-risk")
            .success();
        // The rejoin is an entry too.
        solo.start(SIZE + 1);
        solo.assert_readers_get_the_saved_verdicts();
        solo.assert_takes_and_copies_entry(SIZE + 1);
    }
}

#[test]
fn a_synchronous_log_finishes_a_restore_that_the_release_began() {
    let solo = SynchronousLog::unpack("rejoined");
    solo.start(SIZE + 1);
    solo.assert_readers_get_the_saved_verdicts();
    solo.assert_takes_and_copies_entry(SIZE + 1);
}
