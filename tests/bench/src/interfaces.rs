//! Each feature through each interface. A script of the packages does the measuring.

use std::process::Command;

use crate::{
    printed::{Printed, figures},
    report::Report,
};

pub fn run(report: &mut Report) -> Result<(), String> {
    let printed = figures(Command::new("node").arg("packages/bench/interfaces.js"))?;
    for Printed { what, value, unit, baseline } in printed {
        match baseline {
            Some(baseline) => report.ratio(what, value, unit, "the baseline", baseline),
            None => drop(report.figure(what, value, unit)),
        }
    }
    Ok(())
}
