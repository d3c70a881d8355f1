//! `jurat find KEY|FEDERATION --follow`

mod alerts;

use std::{
    cell::RefCell,
    ffi::OsStr,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use jurat_text::names;
use jurat_verify::{Found, Watch};

use self::alerts::Alerts;
use super::{Arguments, print};
use crate::{
    Failure,
    shared::{
        context::Context,
        defaults::places::{create_directory, state_directory},
        log_source::source_in,
        network::tell_once,
        output::Output,
    },
};

/// Time between two looks at the log.
const POLL: Duration = Duration::from_secs(2);
/// Time after which a warning that still applies is repeated.
const REMIND_AFTER: Duration = Duration::from_hours(1);

/// Prints everything that is signed in a name, until the process is interrupted or the log proves false.
pub(super) fn run(
    context: &Context,
    arguments: &Arguments,
    place: &OsStr,
    output: Output,
) -> Result<(), Failure> {
    let watched = arguments.watched("--follow")?;
    let anchor = arguments.any_anchor(context, place, output)?;
    let alerts = RefCell::new(arguments.exec.as_deref().map(|command| Alerts::new(command, output)));
    let position = arguments.position.clone().map_or_else(default_position, Ok)?;
    let flush = |file: &Path| {
        if arguments.position.is_none() {
            tell_once(&format!("the position is kept in {}; remove it to start over", names::shown(file)));
        }
        output.stored()?;
        alerts.borrow_mut().as_mut().map_or(Ok(()), |alerts| alerts.keep_beside(file))
    };

    // A directory with the log may appear later.
    let mut opened = None;
    let mut poll = |warnings: &mut Vec<String>| {
        let watch = match &mut opened {
            Some(watch) => watch,
            None => opened.insert(
                Watch::new(anchor.clone(), watched.clone(), source_in(context, place)?)
                    .remembering(&position),
            ),
        };
        let report = |found| match found {
            Found::Warning(warning) => warnings.push(warning.to_string()),
            found => {
                print(&found, output);
                if let Some(alerts) = alerts.borrow_mut().as_mut() {
                    alerts.send(&found);
                }
            }
        };
        watch.read(report, flush)
    };

    let mut reported: Vec<String> = Vec::new();
    let mut reminded = Instant::now();
    loop {
        if reminded.elapsed() > REMIND_AFTER {
            reported.clear();
            reminded = Instant::now();
        }

        let mut warnings = Vec::new();
        match poll(&mut warnings) {
            Err(failure) if failure.is_inconclusive() => warnings.push(format!("{failure}; trying again")),
            polled => drop(polled?),
        }
        output.written()?;
        alerts.borrow_mut().as_mut().map_or(Ok(()), Alerts::retry)?;
        for warning in warnings.iter().filter(|warning| !reported.contains(*warning)) {
            output.complain(warning);
        }
        reported = warnings;
        thread::sleep(POLL);
        context.expire_views();
    }
}

fn default_position() -> Result<PathBuf, Failure> {
    state_directory()
        .filter(|folder| create_directory(folder).is_ok())
        .ok_or_else(|| Failure::Usage("there is no directory for the position: give --position FILE".into()))
}
