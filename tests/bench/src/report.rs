//! Results: the lines of a record, and a table for people.
//!
//! The table's last column compares each figure with the committed one, so that a slowdown shows in review.
//! Ratios are compared on any machine, other figures only on the machine where the committed ones come from.

use std::{fs, path::PathBuf, process::Command};

/// The committed records. `cargo xtask bench --commit` replaces them.
const RECORDS: [&str; 3] = [
    include_str!("../records/speed.tsv"),
    include_str!("../records/interfaces.tsv"),
    include_str!("../records/long-log.tsv"),
];

/// The figures of one benchmark.
pub struct Report {
    benchmark: &'static str,
    revision: String,
    machine: String,
    figures: Vec<Figure>,
    /// Files to write beside the figures: the suffix of each name, and the content.
    attached: Vec<(&'static str, String)>,
    is_quick: bool,
}

struct Figure {
    what: String,
    value: f64,
    unit: &'static str,
    /// The figure of this run to compare with, and the ratio to it.
    ratio: Option<(String, f64)>,
}

impl Report {
    pub fn new(benchmark: &'static str, is_quick: bool) -> Self {
        Self {
            benchmark,
            revision: revision(),
            machine: machine(),
            figures: Vec::new(),
            attached: Vec::new(),
            is_quick,
        }
    }

    /// Returns true if the run should end within a minute or two.
    pub const fn is_quick(&self) -> bool {
        self.is_quick
    }

    /// Notes a figure and prints its row at once.
    pub fn figure(&mut self, what: impl Into<String>, value: f64, unit: &'static str) -> f64 {
        self.push(what.into(), value, unit, None);
        value
    }

    /// Notes a figure as a multiple of another of the same run.
    pub fn ratio(&mut self, what: impl Into<String>, value: f64, unit: &'static str, of: &str, base: f64) {
        self.push(what.into(), value, unit, Some((of.to_owned(), value / base)));
    }

    fn push(&mut self, what: String, value: f64, unit: &'static str, ratio: Option<(String, f64)>) {
        if self.figures.is_empty() {
            println!("| what | figure | ratio | to the committed figure |\n|---|---|---|---|");
        }
        let text = ratio.as_ref().map_or(String::new(), |(of, times)| format!("{times:.2} × {of}"));
        let figure = Figure { what, value, unit, ratio };
        let change = self.change(&figure).map_or(String::new(), |times| format!("{times:.2} ×"));
        println!("| {} | {} {unit} | {text} | {change} |", figure.what, number(value));
        self.figures.push(figure);
    }

    /// The ratio of a new figure to the committed one.
    fn change(&self, figure: &Figure) -> Option<f64> {
        let start = format!("\n{}\t{}\t", self.benchmark, figure.what);
        let (head, rest) = RECORDS.iter().find_map(|record| record.split_once(&start))?;
        let field = |place| rest.lines().next()?.split('\t').nth(place)?.parse::<f64>().ok();
        match &figure.ratio {
            Some((_, ratio)) => Some(ratio / field(2)?),
            None if head.lines().any(|line| line.strip_prefix("machine\t") == Some(&self.machine)) => {
                Some(figure.value / field(0)?)
            }
            None => None,
        }
    }

    /// Keeps a file to be written beside the figures.
    pub fn attach(&mut self, name: &'static str, content: String) {
        self.attached.push((name, content));
    }

    /// Writes the figures and the attachments below `tests/bench/target`, and prints their location.
    pub fn finish(&self) {
        println!("\n{}, revision {}", self.machine, self.revision);
        let mut record = format!("revision\t{}\nmachine\t{}\n", self.revision, self.machine);
        for Figure { what, value, unit, ratio } in &self.figures {
            let ratio = ratio.as_ref().map_or("\t".into(), |(of, times)| format!("{times}\t{of}"));
            record.push_str(&format!("{}\t{what}\t{value}\t{unit}\t{ratio}\n", self.benchmark));
        }
        // The package in `ordering` has this file too, and writes to the same folder.
        let dir =
            PathBuf::from(env!("CARGO_MANIFEST_DIR").trim_end_matches("/ordering")).join("target/figures");
        write(dir.join(format!("{}.tsv", self.benchmark)), &record);
        for (name, content) in &self.attached {
            write(dir.join(format!("{}-{name}", self.benchmark)), content);
        }
        println!();
    }
}

fn write(path: PathBuf, content: &str) {
    let dir = path.parent().map_or(Ok(()), fs::create_dir_all);
    match dir.and_then(|()| fs::write(&path, content)) {
        Ok(()) => println!("written: {}", path.display()),
        Err(error) => eprintln!("can't write {}: {error}", path.display()),
    }
}

fn number(value: f64) -> String {
    if value >= 100.0 { format!("{value:.0}") } else { format!("{value:.2}") }
}

/// Names the measured code. Records and pages don't count as changes, since another run may just have written them.
fn revision() -> String {
    let git = |arguments: &[&str]| {
        let output = Command::new("git").args(arguments).output().ok()?;
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    let Some(revision) = git(&["describe", "--always"]) else { return "unknown".into() };
    let changed = git(&[
        "diff",
        "--name-only",
        "HEAD",
        "--",
        ":/",
        ":/!tests/bench/records",
        ":/!docs",
        ":/!README.md",
    ]);
    if changed.is_some_and(|names| names.is_empty()) { revision } else { revision + "-dirty" }
}

fn machine() -> String {
    let cpu = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = cpu.lines().find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1));
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    format!("{} × {cores}", model.unwrap_or("unknown CPU"))
}
