//! Finding photos from copies. The crate's example and a script of the page do the measuring.

use std::{
    env,
    process::{Command, Stdio},
};

use crate::report::Report;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const EXAMPLE: &str = "run --quiet --release --package jurat-photo --features decode --example benchmark --";
const LIMIT: &str = "one distance for each of a million photos";

pub fn run(report: &mut Report) -> Result<(), String> {
    let example = |task: &str| {
        let mut command = Command::new("cargo");
        command.args(EXAMPLE.split(' ')).arg(task);
        command
    };
    let mut limit = None;
    for (what, seconds, unit) in figures(&mut example("scan"))? {
        match limit {
            None => limit = Some(report.figure(what, seconds, unit)),
            Some(limit) => report.ratio(what, seconds, unit, LIMIT, limit),
        }
    }
    let in_page = figures(Command::new("node").arg("packages/page/test/scan-speed.js"))?;
    let rates = figures(example("rates").args(env::var_os("JURAT_BENCH_PHOTOS")))?;
    for (what, value, unit) in in_page.into_iter().chain(rates) {
        report.figure(what, value, unit);
    }
    Ok(())
}

/// Runs a program whose lines have a name, a figure and a unit, between tabs.
fn figures(command: &mut Command) -> Result<Vec<(String, f64, &'static str)>, String> {
    let output = command.current_dir(ROOT).stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| format!("can't start {command:?}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{command:?} failed"));
    }
    let figure = |line: &str| {
        let mut fields = line.split('\t');
        let (what, value, unit) = (fields.next()?, fields.next()?, fields.next()?);
        Some((what.to_owned(), value.parse().ok()?, ["s", "%", ""].into_iter().find(|&known| known == unit)?))
    };
    let text = String::from_utf8_lossy(&output.stdout);
    text.lines().map(|line| figure(line).ok_or_else(|| format!("not a figure: {line}"))).collect()
}
