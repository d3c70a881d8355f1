//! Results: one JSON object a run, and a table for people.
//!
//! The table's last column compares each figure with the committed one, so that a slowdown shows in review.
//! Ratios are compared on any machine, other figures only on the machine where the committed ones come from.

use std::{fs, path::PathBuf, process::Command};

use serde::Serialize;
use serde_json::Value;

/// How thoroughly to measure, and what to do with the figures.
#[derive(Clone, Copy, Default)]
pub struct Options {
    /// Measure for seconds instead of minutes, and skip the slow parts.
    pub quick: bool,
    /// Replace the committed figures.
    pub commit: bool,
}

/// The figures of one benchmark.
#[derive(Serialize)]
pub struct Report {
    benchmark: &'static str,
    revision: String,
    machine: String,
    figures: Vec<Figure>,
    /// Files to write beside the figures: the suffix of each name, and the content.
    #[serde(skip)]
    attached: Vec<(&'static str, String)>,
    #[serde(skip)]
    options: Options,
    /// The committed figures, if there are any.
    #[serde(skip)]
    committed: Option<Value>,
}

#[derive(Serialize)]
struct Figure {
    what: String,
    value: f64,
    unit: &'static str,
    /// The figure of this run to compare with, and the ratio to it.
    ratio: Option<(String, f64)>,
}

impl Report {
    pub fn new(benchmark: &'static str, options: Options) -> Self {
        let committed = fs::read(committed_dir().join(format!("{benchmark}.json")));
        Self {
            benchmark,
            revision: revision(),
            machine: machine(),
            figures: Vec::new(),
            attached: Vec::new(),
            options,
            committed: committed.ok().and_then(|json| serde_json::from_slice(&json).ok()),
        }
    }

    /// Returns true if the run should end within a minute or two.
    pub const fn is_quick(&self) -> bool {
        self.options.quick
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
        let committed = self.committed.as_ref()?;
        // Several figures may have one name.
        let earlier = self.figures.iter().filter(|noted| noted.what == figure.what).count();
        let same = committed["figures"]
            .as_array()?
            .iter()
            .filter(|known| known["what"] == figure.what)
            .nth(earlier)?;
        match &figure.ratio {
            Some((_, ratio)) => Some(ratio / same["ratio"][1].as_f64()?),
            None if committed["machine"] == self.machine => Some(figure.value / same["value"].as_f64()?),
            None => None,
        }
    }

    /// Keeps a file to be written beside the figures.
    pub fn attach(&mut self, name: &'static str, content: String) {
        self.attached.push((name, content));
    }

    /// Writes the JSON and the attachments beside the build, and prints their location.
    pub fn finish(&self) {
        println!("\n{}, revision {}", self.machine, self.revision);
        let mut json = serde_json::to_string_pretty(self).unwrap_or_default();
        json.push('\n');
        let mut places = vec![PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/target/figures"))];
        if self.options.commit {
            places.push(committed_dir());
        }
        for dir in places {
            write(dir.join(format!("{}.json", self.benchmark)), &json);
            for (name, content) in &self.attached {
                write(dir.join(format!("{}-{name}", self.benchmark)), content);
            }
        }
        println!();
    }
}

/// The location of the committed figures, with which later ones are compared.
fn committed_dir() -> PathBuf {
    concat!(env!("CARGO_MANIFEST_DIR"), "/figures").into()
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

/// Names the measured code. Figures don't count as changes, since an earlier benchmark may just have written them.
fn revision() -> String {
    let git = |arguments: &[&str]| {
        let output = Command::new("git").args(arguments).output().ok()?;
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    let Some(revision) = git(&["describe", "--always"]) else { return "unknown".into() };
    let changed = git(&["diff", "--name-only", "HEAD", "--", ":/", ":/!tests/bench/*figures/*"]);
    if changed.is_some_and(|names| names.is_empty()) { revision } else { revision + "-dirty" }
}

fn machine() -> String {
    let cpu = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = cpu.lines().find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1));
    let cores = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    format!("{} × {cores}", model.unwrap_or("unknown CPU"))
}
