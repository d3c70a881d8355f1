//! Seeded sequences of commands, against a model of the rules in `docs/formats.md`. `JURAT_MODEL_SEEDS` sets their
//! number.

use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
};

use jurat_crypto::Digest;
use jurat_tests::Finished;
use serde_json::Value;

use super::{Solo, assert_says};

const SEEDS: u32 = 6;
const STEPS: u32 = 24;
/// The files that change. Each folder also has one that stays as it is.
const NAMES: [&str; 4] = ["a", "b", "sub/c", "sub/d"];

/// Contents by path.
type Files = BTreeMap<String, String>;

/// One statement that a command made.
#[derive(PartialEq)]
struct Record {
    files: Files,
    is_folder: bool,
    is_private: bool,
}

#[derive(Debug, PartialEq)]
enum Expected {
    /// The file matches its own evidence, first in this entry.
    Valid(u64),
    Changed,
    Renamed,
    Unknown,
}

#[derive(Default)]
struct Model {
    /// The statements in the order of the commands, with their entries.
    logged: Vec<(Record, u64)>,
    /// The manifests that reached no node.
    unsent: Vec<Record>,
}

impl Record {
    fn has(&self, content: &str) -> bool {
        self.files.values().any(|known| known == content)
    }
}

impl Model {
    fn file(&self, path: &str, content: &str) -> Expected {
        let own = || self.logged.iter().filter_map(|(record, index)| Some((record.files.get(path)?, *index)));
        match own().filter(|(known, _)| *known == content).map(|(_, index)| index).min() {
            Some(index) => Expected::Valid(index),
            None if own().next().is_some() => Expected::Changed,
            None if self.logged.iter().any(|(record, _)| record.has(content)) => Expected::Renamed,
            None => Expected::Unknown,
        }
    }

    fn is_private(&self, path: &str, content: &str) -> bool {
        let mut all = self.logged.iter().map(|(record, _)| record).chain(&self.unsent);
        all.any(|it| it.is_private && (it.is_folder || it.files.contains_key(path) || it.has(content)))
    }

    /// Returns true if a manifest of exactly these files may still wait for its receipt.
    fn is_unfinished(&self, files: &Files) -> bool {
        self.unsent.iter().any(|record| record.files == *files)
    }

    fn states(&self) -> impl DoubleEndedIterator<Item = (&Files, u64)> {
        self.logged
            .iter()
            .filter(|(record, _)| record.is_folder)
            .map(|(record, index)| (&record.files, *index))
    }
}

struct Game<'a> {
    solo: &'a Solo,
    seed: u32,
    dice: Digest,
    dir: String,
    model: Model,
    /// The situations that came up.
    seen: &'a mut BTreeSet<&'static str>,
}

impl Game<'_> {
    fn roll(&mut self, sides: usize) -> usize {
        self.dice = Digest::of(self.dice.as_bytes());
        usize::from(self.dice.as_bytes()[0]) % sides
    }

    /// Returns the flag that names the store, which every second seed uses.
    fn store(&self, flag: &str) -> String {
        if self.seed % 2 == 1 { format!("{flag} {}/store/", self.seed) } else { String::new() }
    }

    fn everything(&self, dir: &str) -> Files {
        let mut files = Files::new();
        for entry in fs::read_dir(self.solo.path().join(dir)).unwrap().map(Result::unwrap) {
            let path = format!("{dir}/{}", entry.file_name().display());
            if entry.path().is_dir() {
                files.extend(self.everything(&path));
            } else {
                files.insert(path.clone(), self.solo.read(&path));
            }
        }
        files
    }

    fn documents(&self) -> Files {
        self.everything(&self.dir).into_iter().filter(|(path, _)| !path.contains(".jurat")).collect()
    }

    fn verify(&self, paths: &str) -> Finished {
        self.solo.verify(&format!("{paths} {}", self.store("--receipts")))
    }

    fn step(&mut self) {
        let [one, other] = [self.roll(4), self.roll(4)].map(|name| format!("{}/{}", self.dir, NAMES[name]));
        let (dir, content, is_up) = (self.dir.clone(), self.documents().remove(&one), self.roll(5) > 0);
        let before = self.everything(&self.seed.to_string());
        match (self.roll(16), content) {
            (0 | 1, _) => self.attest_all(),
            (2..=4, _) => self.attest_manifest(&dir, self.seed % 3 == 2, is_up),
            (5, _) => self.pack_folder(),
            (6, _) => self.restore(),
            (7, Some(_)) => self.attest(&format!("{one} --public"), &[&one]),
            (8 | 9, Some(_)) => self.attest_manifest(&one, true, is_up),
            (10, Some(content)) => self.solo.write(&other, content),
            (11, Some(_)) => self.solo.rename(&one, &other),
            (12, Some(_)) => self.solo.remove(&one),
            (13, Some(content)) => self.pack_file(&one, &content),
            _ => self.edit(&one),
        }

        let after = self.everything(&self.seed.to_string());
        for (path, content) in before.iter().filter(|(path, _)| path.contains(".jurat")) {
            // Only the receipt of a file's earlier content may move.
            let has_moved = !path.contains(".jurat.json") && after.values().any(|kept| kept == content);
            assert!(after.get(path) == Some(content) || has_moved, "{path} is lost");
        }
        self.check_files();
        self.check_folder();
    }

    fn edit(&mut self, path: &str) {
        let version = self.roll(5);
        self.solo.write(path, format!("{} {version}", self.seed));
    }

    /// Restores the documents of the first manifest, as from a backup.
    fn restore(&self) {
        let Some((first, _)) = self.model.states().next() else { return };
        self.documents().keys().for_each(|path| self.solo.remove(path));
        for (path, content) in first.iter().filter(|(path, _)| !path.contains(".jurat")) {
            self.solo.write(path, content);
        }
    }

    fn attest_all(&mut self) {
        let files = self.documents();
        let public: Vec<_> =
            files.keys().filter(|path| !self.model.is_private(path, &files[*path])).collect();
        self.seen.extend((public.len() < files.len()).then_some("kept private"));
        self.attest(&format!("-r {} --accept-changes", self.dir), &public);
    }

    fn attest(&mut self, arguments: &str, expected: &[&String]) {
        let run = self.solo.attest(&format!("{arguments} {}", self.store("-o")));
        let lines: Vec<_> = run.json_lines().into_iter().filter(|line| line["index"].is_u64()).collect();
        let published: Vec<_> = lines.iter().map(|line| line["file"].as_str().unwrap()).collect();
        assert_eq!(published, expected, "{run:?}");
        for (path, line) in published.into_iter().zip(&lines) {
            let record = Record {
                files: [(path.into(), self.solo.read(path))].into(),
                is_folder: false,
                is_private: false,
            };
            self.model.logged.push((record, line["index"].as_u64().unwrap()));
        }
    }

    fn attest_manifest(&mut self, path: &str, is_private: bool, is_up: bool) {
        let is_folder = path == self.dir;
        let files =
            if is_folder { self.everything(path) } else { [(path.into(), self.solo.read(path))].into() };
        let record = Record { files, is_folder, is_private };
        let arguments = format!(
            "{} {path} --accept-changes {}",
            if is_private { "--private" } else { "--manifest" },
            self.store("-o")
        );
        if is_up {
            let index = self.solo.attest(&arguments).success().json()["index"].as_u64().unwrap();
            self.model.unsent.retain(|unsent| *unsent != record);
            self.model.logged.push((record, index));
        } else {
            // No node answers below this path. A closed port would cost seconds of retries.
            assert_ne!(
                self.solo.run(&format!("attest {arguments} --key ana.key --node {{node}}/down")).code,
                Some(0)
            );
            self.model.unsent.push(record);
            self.seen.insert("unsent");
        }
    }

    /// Returns true if a pack was written, which must then verify.
    fn pack(&mut self, path: &str) -> bool {
        let run =
            self.solo.run(&format!("pack {path} --public --node {{node}} {}", self.store("--receipts")));
        let is_written = self.solo.path().join("evidence.zip").exists();
        assert_eq!(run.code == Some(0), is_written, "{run:?}");
        if is_written {
            self.solo.verify("evidence.zip --pack").success();
            self.solo.remove("evidence.zip");
        }
        self.seen.insert(if is_written { "packed" } else { "pack refused" });
        is_written
    }

    fn pack_file(&mut self, path: &str, content: &str) {
        let is_packed = self.pack(path);
        let mut shareable = self.model.logged.iter().filter(|(it, _)| !(it.is_folder && it.is_private));
        if shareable.any(|(it, _)| it.files.get(path).is_some_and(|known| known == content)) {
            assert!(is_packed, "{path}");
        } else if matches!(self.model.file(path, content), Expected::Changed | Expected::Unknown) {
            assert!(!is_packed, "{path}");
        }
    }

    fn pack_folder(&mut self) {
        let is_packed = self.pack(&self.dir.clone());
        if let Some((latest, _)) = self.model.states().next_back() {
            assert_eq!(is_packed, *latest == self.everything(&self.dir), "{}", self.dir);
        }
    }

    fn check_files(&mut self) {
        let files = self.documents();
        let run = self.verify(&files.keys().cloned().collect::<Vec<_>>().join(" "));
        let all = run.json_lines();
        assert_eq!(run.code == Some(0), all.iter().all(|line| line["valid"] == true), "{run:?}");

        for (path, content) in files {
            let lines: Vec<_> = all.iter().filter(|line| line["file"] == path).collect();
            let (valid, failed): (Vec<&Value>, Vec<_>) =
                lines.iter().partition(|line| line["receipt_valid"] == true);
            let expected = self.model.file(&path, &content);
            let may_wait = self.model.is_unfinished(&[(path.clone(), content)].into());
            let passes = failed.iter().all(|line| may_wait && line["checked"] == false);
            let (situation, is_right) = match expected {
                Expected::Valid(first) => {
                    ("valid", passes && valid.iter().any(|line| line["index"].as_u64().unwrap() <= first))
                }
                Expected::Changed => {
                    ("changed", valid.is_empty() && failed.iter().any(|line| line["failed"] == "subject"))
                }
                Expected::Renamed => ("renamed", passes && valid.iter().all(|line| line["renamed"] == true)),
                Expected::Unknown => ("unknown", valid.is_empty()),
            };
            assert!(is_right && !lines.is_empty(), "{path} should be {expected:?}: {lines:?}");
            self.seen.insert(situation);
        }
    }

    fn check_folder(&mut self) {
        let Some((latest, _)) = self.model.states().next_back() else { return };
        let (files, run) = (self.everything(&self.dir), self.verify(&self.dir));
        let first = self.model.states().find(|(state, _)| **state == files).map(|(_, index)| index);
        if *latest == files {
            assert!(
                run.code == Some(0) || (run.code == Some(3) && self.model.is_unfinished(&files)),
                "{run:?}"
            );
            assert_eq!(run.json_lines()[0]["index"].as_u64(), first, "{run:?}");
            self.seen.insert("latest state");
        } else {
            assert_eq!(
                (run.code, run.stdout.contains("earlier state")),
                (Some(1), first.is_some()),
                "{run:?}"
            );
            self.seen.extend(first.map(|_| "earlier state"));
        }

        if latest.keys().any(|path| path.contains("/sub/") && !files.contains_key(path)) {
            assert_says(&self.verify(&format!("{}/sub", self.dir)), 1, r#""missing":["sub/"#);
            self.seen.insert("subfolder lacks a file");
        }
    }
}

#[test]
fn sequences_of_commands_follow_the_model() {
    let (solo, mut seen) = (Solo::start(), BTreeSet::new());
    for seed in 0..env::var("JURAT_MODEL_SEEDS").map_or(SEEDS, |seeds| seeds.parse().unwrap()) {
        let dir = format!("{seed}/dir");
        solo.files(&format!("{dir}/fixed {dir}/sub/kept {dir}/a {dir}/sub/c {seed}/store/.keep"));
        let dice = Digest::of(&seed.to_be_bytes());
        let mut game = Game { solo: &solo, seed, dice, dir, model: Model::default(), seen: &mut seen };
        (0..STEPS).for_each(|_| game.step());
    }
    assert_eq!(seen.len(), 11, "the seeds must reach every situation: {seen:?}");
}
