//! Measures the search for photos. `cargo xtask bench photos` runs it, and the crate's README explains it.
//!
//! `benchmark scan` measures speed, `benchmark rates [FOLDER]` how many copies are found and marked, and
//! `benchmark alarms FOLDER` how often an unrelated picture is listed without a comparison.
//! Each line of the output has a name, a figure and a unit, between tabs. Details go to the standard error.

#![expect(
    clippy::disallowed_methods,
    clippy::print_stderr,
    clippy::print_stdout,
    reason = "a benchmark reads the clock, and prints"
)]

mod alarms;
mod rates;
mod samples;
mod scan;

use std::path::Path;

use samples::Samples;

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

fn main() -> Outcome {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["scan"] => scan::run(),
        ["rates"] => rates::run(Samples::drawn()),
        ["rates", folder] => rates::run(Samples::read(Path::new(folder))?),
        ["alarms", folder] => alarms::run(Path::new(folder)),
        _ => Err("usage: benchmark scan | benchmark rates [FOLDER] | benchmark alarms FOLDER".into()),
    }
}

fn figure(name: &str, value: f64, unit: &str) {
    println!("{name}\t{value:.3}\t{unit}");
}
