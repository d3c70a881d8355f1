//! Finding photos from copies. The crate's example and a script of the page do the measuring.

use std::{env, process::Command};

use crate::{
    printed::{Printed, figures},
    report::Report,
};

const EXAMPLE: &str = "run --quiet --release --package jurat-photo --features decode --example benchmark --";
const LIMIT: &str = "one distance for each of a million photos";

pub fn run(report: &mut Report) -> Result<(), String> {
    let example = |task: &str| {
        let mut command = Command::new("cargo");
        command.args(EXAMPLE.split(' ')).arg(task);
        command
    };
    let mut limit = None;
    for Printed { what, value: seconds, unit, .. } in figures(&mut example("scan"))? {
        match limit {
            None => limit = Some(report.figure(what, seconds, unit)),
            Some(limit) => report.ratio(what, seconds, unit, LIMIT, limit),
        }
    }
    let in_page = figures(Command::new("node").arg("packages/page/test/scan-speed.js"))?;
    let rates = figures(example("rates").args(env::var_os("JURAT_BENCH_PHOTOS")))?;
    for Printed { what, value, unit, .. } in in_page.into_iter().chain(rates) {
        report.figure(what, value, unit);
    }
    Ok(())
}
