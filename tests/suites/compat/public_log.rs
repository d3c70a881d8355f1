//! The public solo log that 5be78aa left on disk, with its backup, its copy and its photos.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use jurat_tests::{Calendar, Council, Process, finish, until_true};

use crate::compat::{
    archive::unpack,
    grown_log::{as_user, outcomes, replace, root_in},
};

/// 2027-01-02 04:36 UTC, three minutes after the node stopped.
const THEN: u64 = 1_798_864_560;

struct PublicLog {
    calendar: Calendar,
    log: Council,
    saved: PathBuf,
}

impl PublicLog {
    /// Unpacks the archive, and makes one of its folders the node's directory.
    fn unpack(folder: &str) -> Self {
        let log = Council::saved(8800, |council: &Path| {
            let saved = council.with_file_name("saved");
            unpack(include_bytes!("../../compat/5be78aa.gz"), &saved);
            fs::create_dir(council).unwrap();
            fs::rename(saved.join(folder), council.join("node-1")).unwrap();
            fs::rename(saved.join("copy"), council.join("copy")).unwrap();
            fs::copy(council.join("node-1/genesis.json"), council.join("genesis.json")).unwrap();
        });
        let saved = log.dir().join("saved");
        replace(&saved.join("settings/jurat/config.toml"), "http://127.0.0.1:8800", &log.url(0));
        Self { calendar: Calendar::showing(THEN), log, saved }
    }

    fn start(&self) {
        let passphrase = fs::read_to_string(self.saved.join("passphrase.txt")).unwrap();
        self.log.run_with(0, |node| self.calendar.give(node.env("JURAT_PASSPHRASE", passphrase.trim())));
    }

    fn command(&self, line: &str) -> Command {
        as_user(self.calendar, &self.saved.join("settings"), line)
    }

    fn assert_readers_get_the_saved_verdicts(&self) {
        assert_eq!(outcomes(self.command("verify -r --online files")), ["trusted"; 70]);
        assert_eq!(outcomes(self.command("verify --online photos/withdrawn-640.webp")), ["withdrawn"]);
        assert_eq!(outcomes(self.command("verify --online photos/fake.jpg")), ["disputed"]);
        let corrected = finish(self.command("verify --online special/corrected-640.webp")).success().json();
        let caption = corrected["account"]["authors"][0]["current"]["caption"].to_string();
        assert!(caption.contains("Tuesday"), "{corrected}");

        for (index, state) in [(57, "withheld"), (58, "erased")] {
            let entry = finish(self.command(&format!("log entry {index} --log {}", self.log.url(0))));
            assert!(entry.stdout.contains(state) && !entry.stdout.contains("sha256"), "{entry:?}");
        }
    }

    fn assert_takes_and_copies_entry(&self, index: u64) {
        assert_eq!(finish(self.command("attest council.json")).success().json()["index"], index);
        let checkpoint = self.log.dir().join("council/copy/checkpoint");
        until_true("the copy to grow", || {
            fs::read_to_string(&checkpoint).unwrap().lines().nth(1) == Some(&(index + 1).to_string())
        });
        assert_eq!(self.log.stop(0).code(), Some(0));
        finish(self.command("log fsck ../council/node-1")).success();
    }
}

#[test]
fn a_public_log_opens_whole_with_its_photos_and_readers() {
    let public = PublicLog::unpack("paper");
    public.start();
    assert_eq!(public.log.until_same_log(298), 298);
    assert_eq!(public.log.status(0).unwrap()["root"], root_in(&public.saved.join("status.json")));
    public.assert_readers_get_the_saved_verdicts();

    let mut packed = outcomes(public.command("verify --pack evidence.zip --offline"));
    packed.sort();
    // The corrected photo has three receipts.
    assert_eq!(packed, ["disputed", "trusted", "trusted", "trusted", "trusted", "withdrawn"]);
    let search = "find --similar copies/withdrawn.jpg --files-from photos";
    assert_eq!(outcomes(public.command(search)), ["withdrawn"]);

    let seen = public.saved.join("seen");
    let mut follow = public.command("find night.pub --follow");
    let watch = Process(follow.stdout(fs::File::create(&seen).unwrap()).spawn().unwrap());
    until_true("the watch to go on", || fs::read_to_string(&seen).unwrap().contains("unseen.txt"));
    assert_eq!(fs::read_to_string(&seen).unwrap().lines().count(), 1);
    drop(watch);

    public.assert_takes_and_copies_entry(298);
}

#[test]
fn a_public_log_is_restored_from_its_backup_and_its_copy() {
    let public = PublicLog::unpack("backup");
    let rejoin = "council rejoin ../council/node-1 --passphrase-file passphrase.txt --accept-risk";
    finish(public.command(rejoin)).success();
    public.start();
    // The rejoin is an entry too.
    assert_eq!(public.log.until_same_log(299), 299);
    public.assert_readers_get_the_saved_verdicts();
    public.assert_takes_and_copies_entry(299);
}
