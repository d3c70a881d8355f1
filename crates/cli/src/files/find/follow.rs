//! `jurat find KEY --follow`

use std::{
    ffi::OsStr,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use jurat_crypto::VerifyingKey;
use jurat_verify::{Anchor, Found, Watch};

use super::{Arguments, print};
use crate::{
    Failure, names,
    shared::{
        context::Context,
        defaults::places::{create_directory, user_directory},
        log_source::source_in,
        network::tell_once,
        output::Output,
    },
};

/// Time between two looks at the log.
const POLL: Duration = Duration::from_secs(2);
/// Time after which a warning that still applies is repeated.
const REMIND_AFTER: Duration = Duration::from_hours(1);

/// Prints everything that a key signs, until the process is interrupted or the log proves false.
pub(super) fn run(
    context: &Context,
    arguments: &Arguments,
    place: &OsStr,
    key: &VerifyingKey,
    output: Output,
) -> Result<(), Failure> {
    let anchor = arguments.anchor(context)?.map_or_else(|| history_of_source(context, place, output), Ok)?;
    let position = arguments.position.clone().map_or_else(default_position, Ok)?;
    let flush = |file: &Path| {
        if arguments.position.is_none() {
            tell_once(&format!("the position is kept in {}; remove it to start over", names::shown(file)));
        }
        output.stored()
    };

    // A directory with the log may appear later.
    let mut opened = None;
    let mut poll = |warnings: &mut Vec<String>| {
        let watch = match &mut opened {
            Some(watch) => watch,
            None => opened
                .insert(Watch::new(anchor.clone(), key, source_in(context, place)?).remembering(&position)),
        };
        let report = |found| match found {
            Found::Warning(warning) => warnings.push(warning.to_string()),
            found => print(&found, output),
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
            Err(Failure::Unreachable(reason)) => warnings.push(format!("{reason}; trying again")),
            polled => drop(polled?),
        }
        output.written()?;
        for warning in warnings.iter().filter(|warning| !reported.contains(*warning)) {
            output.complain(warning);
        }
        reported = warnings;
        thread::sleep(POLL);
        context.expire_views();
    }
}

fn history_of_source(context: &Context, place: &OsStr, output: Output) -> Result<Anchor, Failure> {
    let history = context.history(place)?;
    let network = history.genesis().network();
    output.complain(&format!("trusting network {network}, which the source names; --council pins one"));
    Ok(history.into())
}

fn default_position() -> Result<PathBuf, Failure> {
    let folder = user_directory("XDG_STATE_HOME", ".local/state");
    folder
        .filter(|folder| create_directory(folder).is_ok())
        .ok_or_else(|| Failure::Usage("there is no directory for the position: give --position FILE".into()))
}
