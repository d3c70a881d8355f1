//! The question before an act that can't be undone. Only a person at a terminal is asked.

use std::{
    io::{self, IsTerminal as _, Write as _},
    sync::atomic::{AtomicBool, Ordering},
};

use clap::{Arg, ArgAction, ArgMatches, Command};
use jurat_text::printable_lines;
use jurat_trust::Act;

use crate::{Failure, shared::needs::Needs};

/// True if `--yes` was typed.
static IS_CONFIRMED: AtomicBool = AtomicBool::new(false);

/// Adds `--yes` to a command that asks, or to those below it. `path` has its words.
pub(crate) fn with_flag(command: Command, path: &str) -> Command {
    if Needs::of(path).confirms {
        let help = "Skip the confirmation prompt; the action can't be undone";
        return command.arg(Arg::new("yes").long("yes").action(ArgAction::SetTrue).help(help));
    }
    command.mut_subcommands(|below| {
        let path = format!("{path} {}", below.get_name());
        with_flag(below, path.trim_start())
    })
}

/// Puts a typed `--yes` into effect.
pub(crate) fn use_flag(matches: &ArgMatches) {
    match matches.subcommand() {
        Some((_, below)) => use_flag(below),
        None => IS_CONFIRMED
            .store(matches!(matches.try_get_one::<bool>("yes"), Ok(Some(true))), Ordering::Relaxed),
    }
}

/// Returns true if no later operation can take an act back.
pub(crate) const fn is_final(act: &Act) -> bool {
    matches!(
        act,
        Act::Dissolve | Act::RotateKey(_) | Act::RevokeKey { .. } | Act::Reject { .. } | Act::Withdraw { .. }
    )
}

/// Returns true if a person at a terminal is there to be asked.
pub(crate) fn can_ask() -> bool {
    !IS_CONFIRMED.load(Ordering::Relaxed) && io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks a question whose default answer is no.
pub(crate) fn ask(question: &str) -> Result<bool, Failure> {
    let mut answer = String::new();
    write!(io::stderr(), "{} [y/N] ", printable_lines(question))
        .and_then(|()| io::stdin().read_line(&mut answer))
        .map_err(|error| Failure::Local(format!("can't ask on the terminal: {error}")))?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}

/// Describes an act, and fails unless the user agrees to it.
pub(crate) fn confirm(act: &str) -> Result<(), Failure> {
    if !can_ask() || ask(&format!("{act}\nThis can't be undone. Continue?"))? {
        return Ok(());
    }
    Err(Failure::Rejected("not confirmed; nothing was changed".into()))
}
