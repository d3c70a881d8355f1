//! The privacy of withdrawals, and the number of requests for withdrawing many files.

use std::fs;

use jurat_attest::Digest;

use super::{Conduct, FOUNDER, Front, Scene};

impl Scene {
    pub(super) fn write(&self, name: &str, content: &str) {
        let path = self.dir.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    /// Runs a command, and returns true if the node has learnt the digest of some content.
    fn reveals(&self, line: &str, content: &str) -> bool {
        let front = Front::start(self.http(FOUNDER), Conduct::Honest);
        self.pin("watched", &[&front.url]);
        self.run("watched", line);
        let digest = Digest::of(content.as_bytes()).to_string();
        front.questions().iter().any(|path| path.contains(&digest))
    }
}

#[test]
fn a_private_twin_elsewhere_hides_no_statement() {
    let scene = Scene::new();
    for file in ["open/x", "closed/y"] {
        scene.write(file, "same");
    }
    for line in ["open/x -o away.jurat", "--manifest open/x", "--private closed/y"] {
        scene.run("desk", &format!("attest {line}")).success();
    }
    scene.run("desk", "withdraw open/x closed/y --reason recalled").success();
    scene.assert_outcomes("desk", "open/x --receipt away.jurat --online", &["withdrawn"]);
}

#[test]
fn a_damaged_private_manifest_and_another_logs_receipt_reveal_no_digest() {
    let scene = Scene::new();
    assert!(scene.reveals("withdraw kept --reason recalled", "kept"));

    for (name, length) in [("cut", 60), ("emptied", 0)] {
        let file = format!("{name}/secret");
        scene.write(&file, name);
        scene.run("desk", &format!("attest --private {file}")).success();
        let manifest =
            fs::File::options().write(true).open(scene.dir.path().join(format!("{file}.jurat.json")));
        manifest.unwrap().set_len(length).unwrap();
        for line in [format!("withdraw {file} --reason recalled"), format!("attest {file}")] {
            assert!(!scene.reveals(&line, name), "{line}");
        }
    }

    let receipt = fs::read_to_string(scene.dir.path().join("retracted.jurat")).unwrap();
    scene.write("foreign.jurat", &receipt.replace("log.example/lab", "log.example/inner"));
    for line in ["withdraw foreign.jurat", "withdraw foreign.jurat early.jurat"] {
        assert!(!scene.reveals(&format!("{line} --reason recalled"), "retracted"), "{line}");
    }
}

#[test]
fn deleted_files_a_named_manifest_and_a_long_reason_take_few_requests() {
    let scene = Scene::new();
    let requests = |line: &str| scene.traffic(0, [line])[0].requests.len();

    scene.folder("gone", 40);
    scene.run("desk", "attest -r gone").success();
    (0..40).for_each(|file| fs::remove_file(scene.dir.path().join(format!("gone/{file}"))).unwrap());
    assert!(requests("withdraw gone --reason recalled") < 10);

    scene.folder("listed", 40);
    scene.run("desk", "attest -r listed").success();
    scene.run("desk", "attest --manifest listed").success();
    let files: String = (0..40).map(|file| format!(" listed/{file}")).collect::<Vec<_>>().concat();
    assert!(requests(&format!("withdraw listed.jurat.json.jurat{files} --reason recalled")) < 20);

    scene.folder("wordy", 200);
    scene.run("desk", "attest -r wordy").success();
    let [traffic] = scene.traffic(0, [&format!("withdraw wordy --reason {}", "x".repeat(26_000))]);
    assert_eq!(traffic.requests.iter().filter(|line| line.starts_with("POST")).count(), 2);
}
