//! Figures that another program measures and prints.

use std::process::{Command, Stdio};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const UNITS: [&str; 5] = ["s", "ms", "µs", "%", ""];

/// A line of output, with tabs between its fields.
pub struct Printed {
    pub what: String,
    pub value: f64,
    pub unit: &'static str,
    /// A figure to compare with, if the line has one.
    pub baseline: Option<f64>,
}

/// Runs a program in the project's root, and returns its lines.
pub fn figures(command: &mut Command) -> Result<Vec<Printed>, String> {
    let output = command.current_dir(ROOT).stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| format!("can't start {command:?}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{command:?} failed"));
    }
    let text = String::from_utf8_lossy(&output.stdout);
    text.lines().map(|line| parse(line).ok_or_else(|| format!("not a figure: {line}"))).collect()
}

fn parse(line: &str) -> Option<Printed> {
    let mut fields = line.split('\t');
    let (what, value, unit) = (fields.next()?, fields.next()?, fields.next()?);
    Some(Printed {
        what: what.to_owned(),
        value: value.parse().ok()?,
        unit: UNITS.into_iter().find(|&known| known == unit)?,
        baseline: fields.next().map(str::parse).transpose().ok()?,
    })
}
