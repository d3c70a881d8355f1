//! A running council with a newsroom's key, a namesake's key, and one attested photo.

use std::{fs, path::PathBuf, process::Command};

use jurat_tests::{Council, Finished, command, finish, or_any_signer, path, until_true};

pub(crate) struct Newsroom {
    pub(crate) council: Council,
    dir: tempfile::TempDir,
}

impl Newsroom {
    pub(crate) fn start() -> Self {
        let room = Self { council: Council::start(), dir: tempfile::tempdir().unwrap() };
        for key in ["desk", "namesake"] {
            let made = room.run(&format!("keygen --name paper.example/desk -o {key}.key"));
            fs::write(room.path(&format!("{key}.pub")), made.success().stdout.trim()).unwrap();
        }
        fs::write(room.path("council.json"), room.council.http(0).get("/api/v1/council").unwrap().text())
            .unwrap();
        room.attest("photo", "desk");
        room
    }

    pub(crate) fn path(&self, file: &str) -> PathBuf {
        self.dir.path().join(file)
    }

    pub(crate) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap()
    }

    /// `{node}` stands for the first member's URL, and `{admin}` for its directory.
    pub(crate) fn command(&self, line: &str) -> Command {
        let admin = path(&self.council.members()[0].dir);
        let words = line
            .split(' ')
            .map(|word| word.replace("{node}", &self.council.url(0)).replace("{admin}", admin));
        let mut command = command();
        command.current_dir(self.dir.path()).args(words);
        command
    }

    pub(crate) fn run(&self, line: &str) -> Finished {
        finish(self.command(line))
    }

    /// Runs a command that writes to the log.
    #[track_caller]
    pub(crate) fn submit(&self, line: &str) {
        self.run(&format!("{line} --node {{node}}")).success();
        until_true("the checkpoint to cover the entry", || {
            let size = self.council.status(0).unwrap()["log_size"].to_string();
            self.council.http(0).get("/checkpoint").unwrap().text().lines().nth(1) == Some(&size)
        });
    }

    pub(crate) fn attest(&self, file: &str, key: &str) {
        fs::write(self.path(file), file).unwrap();
        self.submit(&format!("attest {file} --key {key}.key"));
    }

    pub(crate) fn log(&self, attestation: &jurat_log::Attestation, receipt: &str) {
        fs::write(self.path("envelope"), attestation.to_envelope()).unwrap();
        self.submit(&format!("attest --dsse envelope -o {receipt}"));
    }

    pub(crate) fn enrol(&self, key: &str) {
        self.submit(&format!(
            "federation add-attestors {key}.pub --as fed:node-1 --key {{admin}} --key {key}.key"
        ));
    }

    /// Verifies without settings, for any signer unless the line names some.
    pub(crate) fn verify(&self, line: &str) -> Finished {
        self.run(&format!("verify {} --council council.json", or_any_signer(line)))
    }
}

/// Returns the exit code and the failed check of a verdict in JSON.
pub(crate) fn outcome(finished: &Finished) -> String {
    format!("{} {}", finished.code.unwrap(), finished.json()["failed"].as_str().unwrap_or("valid"))
}
