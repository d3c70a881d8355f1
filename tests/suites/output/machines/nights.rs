//! Nights of an archive under each of the manual's recipes. By day, files are edited, relabelled, emptied, deleted, unmounted,
//! retracted, moved, respelt, and attested by colleagues and strangers.
//!
//! The recipes share a year. With `JURAT_MACHINE_SEEDS`, each gets a whole year, drawn from the first seed.

use std::{collections::BTreeMap, fs};

use jurat_crypto::Digest;
use jurat_photo::Drawing;
use jurat_tests::{Finished, Http};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use super::super::Solo;

const YEAR: usize = 365;
const FILES: [&str; 4] = ["a.png", "b.txt", "scans/c.png", "scans/d.txt"];

/// The arguments of the job. `DIR` is the archive, and `FILE` stands for a loop over its pictures.
const RECIPES: [&str; 8] = [
    "-r DIR",
    "-r DIR -o STORE",
    "-r --photo DIR",
    "--routine --photo FILE",
    "--checksums DIR/.sums -o STORE --refuse-changed",
    "--manifest DIR",
    "--manifest DIR -o STORE",
    "--private DIR -o STORE",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Day {
    Quiet,
    Edit,
    Relabel,
    Empty,
    Delete,
    Unmount,
    Retract,
    /// A file is damaged, while the archive gets another path.
    Move,
    /// A file is damaged, and gets its name in upper case.
    Respell,
    /// A file is damaged, while the job names only its subfolder.
    Narrow,
    /// Somebody edits a file, and attests it with this key.
    EditBy(&'static str),
}

const DAYS: [Day; 16] = [
    Day::Quiet,
    Day::Quiet,
    Day::Quiet,
    Day::Edit,
    Day::Edit,
    Day::Relabel,
    Day::Relabel,
    Day::Empty,
    Day::Delete,
    Day::Unmount,
    Day::Retract,
    Day::Move,
    Day::Respell,
    Day::Narrow,
    Day::EditBy("colleague"),
    Day::EditBy("stranger"),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Standing {
    Own,
    /// Another key vouches for it too, so the job's key can't retract it.
    Shared,
    Retracted,
}

struct Archive<'a> {
    solo: &'a Solo,
    rng: StdRng,
    recipe: &'static str,
    dir: String,
    /// The standing of each file's content, or of the whole folder's if it has a manifest.
    standings: BTreeMap<String, Standing>,
}

impl Archive<'_> {
    fn has(&self, flag: &str) -> bool {
        self.recipe.contains(flag)
    }

    fn has_manifest(&self) -> bool {
        self.has("--manifest") || self.has("--private")
    }

    fn is_over_folder(&self) -> bool {
        self.has_manifest() || self.has("-r ")
    }

    fn standing(&self, file: &str) -> Standing {
        self.standings.get(&self.unit(file)).copied().unwrap_or(Standing::Own)
    }

    /// Returns the files that the recipe attests.
    fn files(&self) -> Vec<String> {
        let names = FILES.into_iter().filter(|name| name.contains("png") || !self.has("--photo"));
        names.map(|name| format!("{}/{name}", self.dir)).collect()
    }

    /// Returns the thing that is attested and withdrawn for a file.
    fn unit(&self, file: &str) -> String {
        if self.has_manifest() { self.dir.clone() } else { file.into() }
    }

    fn edit(&mut self, file: &str) {
        let seed = self.rng.random();
        if file.contains("png") {
            self.solo.write(file, Drawing::new(seed, 96, 64).png());
        } else {
            self.solo.write(file, format!("{file} {seed}"));
        }
    }

    /// Attests one file or the folder, with the recipe's flags that say where and how evidence is kept.
    fn attest_by_hand(&self, file: &str, key: &str) {
        let mut line = format!(
            "attest {} --accept-changes --vouch-again --key {key}.key --node {{node}}",
            self.unit(file)
        );
        line.extend(
            [" --photo", " --manifest", " --private"].into_iter().filter(|flag| self.has(flag.trim())),
        );
        if self.has("-o ") {
            line += &format!(" -o {}-store", self.dir);
        }
        self.solo.run(&line).success();
    }

    fn retract(&self, file: &str) {
        let latest = self.has_manifest().then(|| self.job(self.recipe).success().json());
        let target = latest.as_ref().map_or(file, |saved| saved["receipt"].as_str().unwrap());
        self.solo.run(&format!("withdraw {target} --reason staged --key ana.key --node {{node}}")).success();
    }

    fn job(&self, recipe: &str) -> Finished {
        let present: Vec<_> =
            self.files().into_iter().filter(|file| self.solo.path().join(file).exists()).collect();
        if self.has("--checksums") {
            let line = |file: &String| {
                let digest = Digest::of(&fs::read(self.solo.path().join(file)).unwrap());
                format!("{digest}  {}\n", &file[self.dir.len() + 1..])
            };
            self.solo.write(&format!("{}/.sums", self.dir), present.iter().map(line).collect::<String>());
        }
        let recipe = recipe.replace("STORE", &format!("{}-store", self.dir)).replace("DIR", &self.dir);
        let files = if self.has("FILE") { present } else { vec![String::new()] };
        let runs = files.iter().map(|file| self.solo.attest(&recipe.replace("FILE", file)));
        runs.reduce(|one, other| Finished {
            code: one.code.max(other.code),
            stderr: one.stderr + &other.stderr,
            ..other
        })
        .unwrap()
    }

    fn log_size(&self) -> u64 {
        let node = Http::new(self.solo.url.trim_start_matches("http://").parse().unwrap());
        node.get("/status").unwrap().json()["log_size"].as_u64().unwrap()
    }

    /// Asserts that a night without a change logs nothing, exits with 0, and reports no loss.
    fn quiet_night(&self) {
        let size = self.log_size();
        let run = self.job(self.recipe);
        let is_calm = run.code == Some(0) && !run.stderr.contains("since it was last attested");
        assert!(is_calm && self.log_size() == size, "a night without a change: {run:?}");
    }

    /// Runs the job as a person does to accept what has happened.
    fn accept(&self) -> Finished {
        let again = if self.has_manifest() { " --vouch-again" } else { "" };
        let run = self.job(&format!("{} --accept-changes{again}", self.recipe));
        run.success();
        run
    }

    fn day_and_night(&mut self) {
        let day = *DAYS.choose(&mut self.rng).unwrap();
        let file = self.files().choose(&mut self.rng).unwrap().clone();
        let unit = self.unit(&file);
        let standing = self.standing(&file);
        eprintln!("  {day:?} {file}, which is {standing:?}");
        match day {
            Day::Retract if standing == Standing::Own => {
                self.retract(&file);
                self.standings.insert(unit, Standing::Retracted);
                self.quiet_night();
            }
            Day::Move | Day::Respell | Day::Narrow
                if self.is_over_folder() && standing != Standing::Retracted =>
            {
                self.detour(day, &file);
            }
            Day::Quiet | Day::Retract | Day::Move | Day::Respell | Day::Narrow => self.quiet_night(),
            Day::Delete | Day::Unmount => self.loss(day, &file, standing),
            Day::Edit | Day::Relabel | Day::Empty | Day::EditBy(_) => self.change(day, &file, standing),
        }
    }

    fn change(&mut self, day: Day, file: &str, standing: Standing) {
        let old = fs::read(self.solo.path().join(file)).unwrap();
        match day {
            // A decoder ignores what follows a picture.
            Day::Relabel => {
                self.solo.write(file, [&old[..], &self.rng.random::<u64>().to_le_bytes()].concat());
            }
            Day::Empty => self.solo.write(file, ""),
            _ => self.edit(file),
        }
        if let Day::EditBy(key) = day {
            self.attest_by_hand(file, key);
        }

        let size = self.log_size();
        let run = self.job(self.recipe);
        let is_accepted = day == Day::EditBy("colleague");
        let is_named = run.stderr.contains(&format!("changed since it was last attested: {file}"));
        assert_eq!(
            is_named, !is_accepted,
            "a change must be named, unless a colleague has attested it: {run:?}"
        );
        let is_no_picture = day == Day::Empty && self.has("--photo");
        if !is_accepted && (self.is_over_folder() || self.has("--refuse-changed") || is_no_picture) {
            assert!(run.code == Some(1) && self.log_size() == size, "a refusal: {run:?}");
        } else {
            run.success();
        }

        // The digest of an empty file is the same in all archives, so none of them keeps it.
        if day == Day::Empty {
            self.solo.write(file, old);
            return self.quiet_night();
        }

        let signing = if run.code == Some(0) { run } else { self.accept() };
        if !is_accepted {
            self.assert_retraction_is_named(standing, &signing);
        }
        if day == Day::Relabel && standing == Standing::Retracted && self.has("--photo") {
            assert!(
                signing.stderr.contains("attest it alone") && self.log_size() == size,
                "a photo: {signing:?}"
            );
            return self.solo.write(file, old);
        }
        assert!(self.log_size() > size, "new content must be signed: {signing:?}");
        let is_shared = matches!(day, Day::EditBy(_));
        self.standings.insert(self.unit(file), if is_shared { Standing::Shared } else { Standing::Own });
    }

    #[track_caller]
    fn assert_retraction_is_named(&self, standing: Standing, run: &Finished) {
        let is_named = run.stderr.contains("was withdrawn") || run.stderr.contains("still shows the photo");
        assert!(
            is_named || standing != Standing::Retracted,
            "{}: a retraction is undone in silence: {run:?}",
            self.recipe
        );
    }

    /// Damages a file while the paths differ from those in the evidence, and then undoes both.
    fn detour(&mut self, day: Day, file: &str) {
        let (parent, name) = file.rsplit_once('/').unwrap();
        let (from, to, named) = match day {
            Day::Move => (self.dir.clone(), format!("{}-moved", self.dir), format!("{}-moved", self.dir)),
            Day::Respell => (file.into(), format!("{parent}/{}", name.to_uppercase()), self.dir.clone()),
            _ => (file.into(), file.into(), parent.into()),
        };
        let old = fs::read(self.solo.path().join(file)).unwrap();
        self.edit(file);
        let damage = Digest::of(&fs::read(self.solo.path().join(file)).unwrap());
        self.solo.rename(&from, &to);

        let size = self.log_size();
        let run = self.job(&self.recipe.replace("DIR", &named));
        let is_signed = if self.has_manifest() {
            self.log_size() > size
        } else {
            self.solo.run(&format!("find {damage} --node {{node}}")).code == Some(0)
        };
        assert!(run.code == Some(1) && !is_signed, "damage under another path: {run:?}");

        self.solo.rename(&to, &from);
        self.solo.write(file, old);
        self.accept();
        self.quiet_night();
    }

    fn loss(&mut self, day: Day, file: &str, standing: Standing) {
        let path = if day == Day::Unmount { format!("{}/scans", self.dir) } else { file.into() };
        let away = format!("{}-away", self.dir);
        self.solo.rename(&path, &away);
        if day == Day::Unmount {
            fs::create_dir(self.solo.path().join(&path)).unwrap();
        }

        let size = self.log_size();
        let run = self.job(self.recipe);
        // A loop and a list name their files themselves. Receipts beside their files are unmounted with them.
        let has_evidence =
            self.has_manifest() || (self.has("-r ") && (day == Day::Delete || self.has("-o ")));
        let missing = run.stderr.lines().find(|line| line.contains("missing since")).unwrap_or_default();
        let mut is_refused = self.has_manifest();
        for lost in self.files().iter().filter(|lost| lost.starts_with(&path)) {
            let is_loss = has_evidence && self.standing(lost) != Standing::Retracted;
            assert_eq!(missing.contains(lost), is_loss, "a loss that left evidence must be named: {run:?}");
            is_refused |= is_loss;
        }
        assert_eq!((run.code, self.log_size()), (Some(is_refused.into()), size), "{run:?}");

        let is_given_up = is_refused && self.rng.random_ratio(1, 2);
        if is_given_up {
            let accepted = self.accept();
            if self.has_manifest() {
                self.assert_retraction_is_named(standing, &accepted);
                self.standings.remove(&self.dir);
            }
            self.quiet_night();
        }
        self.solo.rename(&away, &path);
        if is_given_up {
            self.job(self.recipe).success();
        }
    }
}

#[test]
fn generated_machines_get_through_a_year_of_nights() {
    let seeds = std::env::var("JURAT_MACHINE_SEEDS").ok();
    let nights = if seeds.is_some() { YEAR } else { YEAR.div_ceil(RECIPES.len()) };
    let seed: u64 = seeds.map_or(0, |seeds| seeds.split_once("..").unwrap().0.parse().unwrap());
    let solo = Solo::start();
    solo.found_federation();

    for (recipe, number) in RECIPES.into_iter().rev().zip(0..) {
        let rng = StdRng::seed_from_u64(seed.wrapping_mul(100).wrapping_add(number));
        let dir = format!("archive{number}");
        let mut archive = Archive { solo: &solo, rng, recipe, dir, standings: BTreeMap::new() };
        for file in FILES {
            archive.edit(&format!("archive{number}/{file}"));
        }
        archive.job(recipe).success();
        eprintln!("JURAT_MACHINE_SEEDS={seed}..{}: attest {recipe}", seed + 1);
        (0..nights).for_each(|_| archive.day_and_night());
    }
}
