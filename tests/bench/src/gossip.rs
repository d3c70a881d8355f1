//! The cost of spreading, reconciliation and copying a log.

mod following;
mod reconciling;
mod spreading;

use crate::report::Report;

pub fn run(report: &mut Report) -> Result<(), String> {
    if !report.is_quick() {
        spreading::run(report)?;
    }
    reconciling::run(report)?;
    following::run(report)
}
