//! Generated runs of `attest`, `verify` and `pack` on hostile machines: odd names, old receipts, stale lists, locks, limits,
//! unwritable disks, two runs at once, and kills. `JURAT_MACHINE_SEEDS=7..8` plays other seeds.

#![expect(clippy::print_stderr, reason = "a failed seed shows its steps")]

mod cases;
mod hardship;
mod losses;
mod nights;

use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsString,
    fs,
    os::unix::ffi::OsStringExt as _,
    path::PathBuf,
    process::Command,
};

use jurat_crypto::Digest;
use jurat_tests::Finished;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use self::hardship::Hardship;
use super::Solo;

const STEPS: usize = 3;
/// The longest name whose receipt's name has at most 255 bytes.
const LONGEST_NAME: usize = 249;
const ODD_NAMES: [&[u8]; 8] =
    [b"a", b"-r", b" b ", b"c\nd", b"e\\f", b"caf\xe9", b"caf\xc3\xa9", b"g.20250131"];

/// Files that no run may log, and the ways in which people leave them out.
const SECRETS: [(&[&str], &[&str]); 3] = [
    (&["x.raw", "sub/y.raw"], &["*.raw", "**/*.raw"]),
    (&["[own]/x", "sub/[own]/y"], &["?own?"]),
    (&["own/x", "sub/deep/own/y"], &["own", "own/"]),
];

/// A folder with its past.
struct World<'a> {
    solo: &'a Solo,
    rng: StdRng,
    dir: PathBuf,
    public: Vec<PathBuf>,
    secret: Vec<PathBuf>,
    patterns: &'static [&'static str],
    /// The digests in the log.
    logged: BTreeSet<String>,
    /// The files that passed the last `verify`, with their digests at that time.
    valid: BTreeMap<PathBuf, String>,
    /// The names of those that have a plain statement. A review alone doesn't vouch for a file.
    vouched: BTreeSet<String>,
}

impl<'a> World<'a> {
    fn new(solo: &'a Solo, seed: u64) -> Self {
        let mut rng = StdRng::seed_from_u64(seed);
        let (secret, patterns) = *SECRETS.choose(&mut rng).unwrap();
        let mut public = Vec::new();
        for (number, odd) in ODD_NAMES.sample(&mut rng, 5).enumerate() {
            let mut name = odd.to_vec();
            if number > 1 {
                name.resize(rng.random_range(LONGEST_NAME - 20..=LONGEST_NAME + 1), b'n');
            }
            public.push(PathBuf::from(["", "sub"][number % 2]).join(OsString::from_vec(name)));
        }
        // Enough files to occupy more threads and descriptors than a limit allows.
        let many = if rng.random_ratio(1, 6) { 24 } else { 0 };
        public.extend((0..many).map(|number| format!("many/{number}").into()));

        let world = Self {
            solo,
            rng,
            dir: solo.path().join(seed.to_string()),
            public,
            secret: secret.iter().map(PathBuf::from).collect(),
            patterns,
            logged: BTreeSet::new(),
            valid: BTreeMap::new(),
            vouched: BTreeSet::new(),
        };
        world.public.iter().chain(&world.secret).for_each(|file| world.write(file, 0));
        world.write_list();
        world
    }

    fn write(&self, file: &PathBuf, version: u8) {
        let path = self.dir.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, format!("{} {version}", path.display())).unwrap();
    }

    fn write_list(&self) {
        let mut sha256sum = Command::new("sha256sum");
        sha256sum.arg("--").args(&self.public).args(&self.secret).current_dir(&self.dir);
        fs::write(self.dir.join(".sums"), sha256sum.output().unwrap().stdout).unwrap();
    }

    fn digest(&self, file: &PathBuf) -> String {
        Digest::of(&fs::read(self.dir.join(file)).unwrap()).to_string()
    }

    /// Returns the words of a command. The files come last.
    fn words(&self, line: &str, files: &[PathBuf]) -> Vec<OsString> {
        let line =
            line.replace("{node}", &self.solo.url).replace("{top}", self.solo.path().to_str().unwrap());
        line.split(' ').chain(["--"]).map(Into::into).chain(files.iter().map(Into::into)).collect()
    }

    fn run(&self, hardship: Hardship, words: &[OsString]) -> Finished {
        let run = hardship.run(&self.dir, words);
        assert!(!run.stderr.contains("panicked"), "a panic: {run:?}");
        let is_ours = |line: &str| line.starts_with("jurat: ") && !line.contains(" at path ");
        assert!(run.stderr.lines().all(is_ours) || hardship.kills(), "a library's text: {run:?}");
        assert!(matches!(run.code, Some(0..=3)) || hardship.kills(), "a crash: {run:?}");
        run
    }

    fn step(&mut self) {
        for file in self.public.clone() {
            if self.rng.random_ratio(1, 4) {
                let version = self.rng.random_range(0..3);
                self.write(&file, version);
            }
        }
        if self.rng.random_ratio(1, 4) {
            self.write_list();
        }
        self.attest();
        self.read();
    }

    fn attest(&mut self) {
        let all = [self.public.clone(), self.secret.clone()].concat();
        let one = self.public.choose(&mut self.rng).unwrap().clone();
        let forms = [
            ("-r", vec![".".into()]),
            ("-r", vec![self.dir.clone()]),
            ("--routine", all),
            ("--checksums .sums", Vec::new()),
            ("--type urn:review", vec![one]),
        ];
        let (flags, files) = forms.choose(&mut self.rng).unwrap();
        let pattern = self.patterns.choose(&mut self.rng).unwrap();
        let mut words =
            self.words(&format!("attest {flags} --accept-changes -k {{top}}/ana.key --node {{node}}"), files);
        words.insert(1, format!("--exclude={pattern}").into());
        let hardship = Hardship::draw(&mut self.rng);
        eprintln!("  attest {flags} --exclude {pattern:?} under {hardship:?}");

        let run = self.run(hardship, &words);
        // A run that was killed may leave its receipts to the next.
        let early = (!hardship.kills()).then(|| self.check(&run));
        let rerun = self.run(Hardship::None, &words);
        let late = self.check(&rerun);
        if hardship.is_harmless() {
            assert_eq!((run.code, early), (rerun.code, Some(late)), "a limit changed the result: {run:?}");
        }
        if *flags == "-r" {
            for file in self.public.iter().filter(|file| file.file_name().unwrap().len() <= LONGEST_NAME) {
                assert!(self.valid.contains_key(file), "{} has no receipt: {rerun:?}", file.display());
            }
        }
    }

    /// Checks the invariants after a run of `attest`, and returns the number of valid files.
    fn check(&mut self, run: &Finished) -> usize {
        let most = self.public.len() + self.secret.len();
        let tail =
            self.solo.run(&format!("log tail -n {most} --node {{node}} --json")).success().json_lines();
        let digests = tail.iter().filter_map(|entry| entry["subjects"][0]["sha256"].as_str());
        let new: BTreeSet<_> = digests.filter(|digest| self.logged.insert((*digest).into())).collect();
        for file in &self.secret {
            assert!(
                !new.contains(&*self.digest(file)),
                "{} is excluded, and logged: {run:?}",
                file.display()
            );
        }

        let verified = self.run(
            Hardship::None,
            &self.words("verify --any-signer --json -p {top}/council/policy", &self.public),
        );
        let mut passes = BTreeMap::new();
        self.vouched.clear();
        for line in verified.json_lines() {
            if line["valid"] == true {
                self.vouched.insert(line["file"].as_str().unwrap().to_owned());
            }
            *passes.entry(line["file"].as_str().unwrap().to_owned()).or_insert(true) &=
                line["receipt_valid"] == true;
        }
        for file in &self.public {
            let (digest, name) = (self.digest(file), file.to_string_lossy());
            if passes[&*name] {
                assert!(self.logged.contains(&digest), "{name} passes, and was not attested");
                self.valid.insert(file.clone(), digest);
            } else {
                assert!(!new.contains(&*digest), "{name} is logged without a receipt: {run:?}");
                assert_ne!(self.valid.remove(file), Some(digest), "{name} verified before: {run:?}");
            }
        }
        self.valid.len()
    }

    /// Verifies or packs under a hardship.
    fn read(&mut self) {
        let hardship = Hardship::draw(&mut self.rng);
        let valid: Vec<_> = self
            .valid
            .keys()
            .filter(|file| self.vouched.contains(&*file.to_string_lossy()))
            .cloned()
            .collect();
        let trust = "-c {top}/council/genesis.json --attestor {top}/ana.key";
        let choice = self.rng.random_range(0..3);
        eprintln!("  reader {choice} under {hardship:?}");
        if choice == 0 {
            let line = format!("verify --checksums .sums --strict --json {trust}");
            let lines = self.run(hardship, &self.words(&line, &[])).stdout;
            let list = String::from_utf8_lossy(&fs::read(self.dir.join(".sums")).unwrap()).into_owned();
            for file in self.public.iter().filter(|file| !list.contains(&self.digest(file))) {
                let name = serde_json::to_string(&file.to_string_lossy()).unwrap();
                let vouches = |line: &str| {
                    line.contains(&format!("\"file\":{name}")) && line.contains("\"valid\":true")
                };
                assert!(!lines.lines().any(vouches), "a stale list vouches for {name}");
            }
        } else if choice == 1 && !valid.is_empty() {
            let run = self.run(hardship, &self.words(&format!("verify {trust} --node {{node}}"), &valid));
            assert!(run.code == Some(0) || hardship.kills(), "{run:?}");
        } else if !valid.is_empty() {
            let words = self.words("pack -o .pack.zip --node {node}", &valid);
            let run = self.run(hardship, &words);
            if self.dir.join(".pack.zip").exists() {
                self.run(
                    Hardship::None,
                    &self.words(&format!("verify --pack {trust}"), &[".pack.zip".into()]),
                )
                .success();
                fs::remove_file(self.dir.join(".pack.zip")).unwrap();
            } else if hardship.is_harmless() {
                assert_ne!(
                    self.run(Hardship::None, &words).code,
                    Some(0),
                    "a limit changed the result: {run:?}"
                );
            }
        }
    }
}

#[test]
fn generated_machines_keep_every_invariant() {
    let seeds = std::env::var("JURAT_MACHINE_SEEDS").unwrap_or_else(|_| "0..6".into());
    let (first, end) = seeds.split_once("..").unwrap();
    let solo = Solo::start();
    for seed in first.parse().unwrap()..end.parse::<u64>().unwrap() {
        eprintln!("JURAT_MACHINE_SEEDS={seed}..{}", seed + 1);
        let mut world = World::new(&solo, seed);
        (0..STEPS).for_each(|_| world.step());
    }
}
