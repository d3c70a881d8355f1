//! `jurat council rejoin`

mod dialogue;
pub(super) mod rehearsal;
mod solo;

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_api::counts;
use jurat_backup::{Published, RestoreRequest, RestoreStop, adopt_backup, restore};
use jurat_config::{Config, NodeFiles, Restored, layout};
use jurat_council::{CouncilHistory, MemberName};
use jurat_text::names;
use serde::Serialize;

use self::dialogue::Dialogue;
use super::{leave, presence};
use crate::{
    Failure,
    node::{
        backup::{losses, timer},
        init::steps,
    },
    shared::{
        confirmation::confirm,
        files,
        history::read_history,
        keys::passphrase::PassphraseArguments,
        node_data::denied_access,
        node_dir::NodeDir,
        output::Output,
        remains::{self, describe_rejoin, newest_history, stopped},
    },
};

/// Recover a stopped node whose data is lost, outdated or corrupt
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat council rejoin council/node-2\n\
    Then start the node: it copies the log from the other members, and gets a new voting key. Policies\n\
    stay valid. For a solo log, it restores from the backup and published copy, and reports what is\n\
    lost. A solo log, or a council without a quorum of survivors, needs --accept-risk: read\n\
    docs/recovery.md first.")]
pub(crate) struct Arguments {
    /// The node's directory, with its node.toml, genesis and key
    dir: PathBuf,
    /// A newer history of the council, if members have changed since the backup: council.json or a node's URL
    #[arg(short = 'c', long, value_name = "SOURCE")]
    council: Option<OsString>,
    /// All members that lost their data, if the others are not a quorum
    #[arg(long, value_delimiter = ',', value_name = "NAMES")]
    lost: Vec<String>,
    /// The lost members that vote again to restore a quorum; each needs its key [default: the first in the council's
    /// order]
    #[arg(long, value_delimiter = ',', value_name = "NAMES", requires = "lost")]
    stand_ins: Vec<String>,
    /// Receipts, checkpoints, mirrors and backups that the recovered log must cover; a solo log also restores
    /// entries from them
    #[arg(long, num_args = 1.., value_name = "FILE|URL|DIR")]
    reach: Vec<OsString>,
    /// Confirm disaster recovery, which the log records; without this flag, only print the risk
    #[arg(long)]
    accept_risk: bool,
    /// Confirm that the clock is right, although it is over 30 days past the newest time in a solo log's sources
    #[arg(long)]
    accept_clock: bool,
    /// Continue even if the member is running elsewhere; that node then loses its seat, and a solo log may fork
    #[arg(long)]
    evict: bool,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

impl Arguments {
    /// Returns the text of `--council`, which may be a node's URL.
    fn source(&self) -> Option<&str> {
        self.council.as_ref()?.to_str()
    }
}

/// The result, as `--json` prints it.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Prepared {
    /// The member's name.
    name: String,
    /// True with `--lost`, and for a solo log.
    disaster: bool,
    /// The lost members that vote again to restore a quorum; empty without `--lost`.
    stand_ins: Vec<String>,
    /// The size of the largest checkpoint that the log must reach.
    minimum_size: u64,
    /// The number of entries with which a solo log continues; null in a council.
    restored_size: Option<u64>,
    /// The folder with the unusable files; null if there were none.
    set_aside: Option<String>,
    /// Only for a node that comes from a backup: the steps that are left to do, for people.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    remaining: Vec<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let node = NodeDir::in_force(&arguments.dir)?;
    warn_of_other_places(&node, output);
    // The service may have named its copy in variables.
    let started = node.clone().with_variables();
    let published = Published::of(&started.as_ref().unwrap_or(&node).config);
    let is_synchronous = started.as_ref().unwrap_or(&node).config.is_synchronous();
    let config = node.config;
    if let Some(obstacle) = denied_access(&config) {
        return Err(Failure::Local(obstacle));
    }
    let restored = Restored::of(&config);
    if let Some(restored) = &restored
        && config.follow.is_some()
    {
        losses::tell(restored, &arguments.dir, &config, output)?;
        return resume_follower(restored, &arguments.dir, &config, output);
    }

    let given = arguments.council.as_ref().map(read_history).transpose()?;
    let history = newest_history(given, &config, published.as_deref(), output)?;
    let passphrase = arguments.passphrase.read_for(&config.key)?;
    let files = config.read_files(passphrase.as_ref().map(|p| p.as_slice())).map_err(Failure::local)?;

    let lost = lost_members(arguments, &files, &history)?;
    check_stopped(arguments, &config, &history, output)?;
    let sources = remains::open(&arguments.reach, &history, output)?;
    let written = NodeDir::as_written(&arguments.dir)?;
    let request = RestoreRequest {
        dir: &arguments.dir,
        config: &config,
        written: &written.config,
        files: &files,
        history: &history,
        is_synchronous,
        published: published.as_ref(),
        sources,
        lost: lost.clone(),
    };
    let dialogue = Dialogue {
        arguments,
        config: &config,
        history: &history,
        restored: restored.as_ref(),
        lost: lost.len(),
        output,
    };
    let outcome = restore(request, &dialogue).map_err(|stop| match stop {
        RestoreStop::Refused(failure) => failure,
        RestoreStop::Failed(error) => stopped(error),
    })?;

    let stand_ins = lost.iter().take(stand_ins_needed(&history, lost.len()));
    let prepared = Prepared {
        name: config.name.to_string(),
        disaster: !lost.is_empty(),
        stand_ins: stand_ins.map(ToString::to_string).collect(),
        minimum_size: outcome.minimum_size,
        restored_size: outcome.restored_size,
        set_aside: outcome.set_aside.map(|aside| names::shown(&aside)),
        remaining: restored.map_or_default(|_| remaining_steps(&written, output)),
    };
    let obstacle = outcome.restoration.and_then(|it| it.copy).filter(|copy| copy.has_damaged_checkpoint);
    print(&prepared, &describe(&prepared, obstacle.is_none()), output);
    obstacle.map_or(Ok(()), |copy| {
        Err(Failure::Local(format!(
            "the log is restored, but the file 'checkpoint' in {} is damaged: delete it, and then start the node",
            copy.name
        )))
    })
}

/// Returns the steps that the machine of a node from a backup still needs.
fn remaining_steps(node: &NodeDir, output: Output) -> Vec<String> {
    timer::use_second_disk(node, output);
    steps::after_restore(node)
}

fn print(prepared: &Prepared, text: &str, output: Output) {
    output.result(prepared, || text.into());
    if !prepared.remaining.is_empty() {
        output.say(&steps::describe(&prepared.remaining));
    }
}

/// Refuses to take the seat or the copy of a running node, unless the operator evicts it.
fn check_stopped(
    arguments: &Arguments,
    config: &Config,
    history: &CouncilHistory,
    output: Output,
) -> Result<(), Failure> {
    let is_solo = history.council().size() == 1;
    if arguments.evict && !is_solo {
        return Ok(());
    }
    let Some(url) = presence::seen_by(config, history, arguments.source())? else { return Ok(()) };
    let running = format!("{} is running, as {url} reports", config.name);
    let advice = "To test a backup, run 'jurat doctor' on it";
    if is_solo {
        let risk = format!("{running}: starting this copy too would fork the log, or stop that node");
        // Without --accept-risk, the command only reports.
        if arguments.accept_risk && !arguments.evict {
            return Err(Failure::Rejected(format!("{risk}. Stop it first, or give --evict. {advice}")));
        }
        let advice = if arguments.evict { "Stop that node before you start this one" } else { advice };
        output.complain(&format!("warning: {risk}. {advice}"));
        return Ok(());
    }
    Err(Failure::Rejected(format!(
        "{running}, and this copy would take its seat: stop that node first, or give --evict. {advice}"
    )))
}

/// Warns if the node would start with other files than those which this command prepares, as a restored one may.
fn warn_of_other_places(node: &NodeDir, output: Output) {
    let Ok(started) = node.clone().with_variables() else { return };
    for (setting, file) in layout::named_files() {
        if let Some(prepared) = node.path_of(file)
            && started.path_of(file).as_ref() != Some(&prepared)
        {
            output.complain(&format!(
                "warning: this prepares {}, as node.toml says, and not JURAT_{}: start the node without that variable",
                names::shown(&prepared),
                setting.key().replace('.', "_").to_uppercase()
            ));
        }
    }
}

/// Lets a restored follower start. It has no vote, and copies the log by itself.
fn resume_follower(restored: &Restored, dir: &Path, config: &Config, output: Output) -> Result<(), Failure> {
    output.complain(&losses::of_withholdings(dir));
    let act = format!("{} copies the log again when you start it", config.name);
    confirm(&act)?;
    let written = NodeDir::as_written(dir)?;
    if written.config.mail.guest {
        files::write_whole(&layout::GUEST_MAIL_GAP.path(config), b"")?;
    }
    adopt_backup(restored, dir, &written.config).map_err(stopped)?;
    let remaining = remaining_steps(&written, output);
    print(&Prepared { name: config.name.to_string(), remaining, ..Prepared::default() }, &act, output);
    Ok(())
}

/// Returns the members that a disaster has hit, with the stand-ins first, or none for an ordinary rejoin.
fn lost_members(
    arguments: &Arguments,
    files: &NodeFiles,
    history: &CouncilHistory,
) -> Result<Vec<MemberName>, Failure> {
    let council = history.council();
    let own = &files.member.name;
    if history.seat_with_link(files.member.link.key()).is_none_or(|seat| seat.left.is_some()) {
        let advice = if council.size() == 1 {
            "restore a backup of the node that has the log's current key"
        } else {
            "a removed member can't rejoin"
        };
        return Err(Failure::Rejected(format!(
            "this key of {own} is not a member's in epoch {}: {advice}. If this key joined later, name a newer history with --council",
            history.epoch()
        )));
    }
    let ids =
        arguments.lost.iter().map(|name| leave::member(name, history)).collect::<Result<Vec<_>, _>>()?;
    if council.size() == 1 {
        return Ok(vec![own.clone()]);
    }

    let lost = history.seats().filter(|seat| ids.contains(&seat.id));
    let lost: Vec<_> = lost.map(|seat| seat.member.name.clone()).collect();
    let mistake = match council.size() - lost.len() {
        _ if lost.is_empty() => return Ok(lost),
        _ if !lost.contains(own) => "--lost does not name this member: a survivor only has to run",
        0 => "no member has survived: found a log with a new origin: docs/recovery.md, \"A new origin\"",
        survivors if survivors >= council.quorum() => "the other members are a quorum: rejoin without --lost",
        _ => return stand_ins_first(lost, &arguments.stand_ins, history),
    };
    Err(Failure::Usage(mistake.into()))
}

/// Returns the number of members that the survivors lack for a quorum.
fn stand_ins_needed(history: &CouncilHistory, lost: usize) -> usize {
    let survivors = history.council().size() - lost;
    if survivors == 0 { 0 } else { history.council().quorum().saturating_sub(survivors) }
}

/// Moves the named stand-ins to the front of the lost members.
fn stand_ins_first(
    mut lost: Vec<MemberName>,
    named: &[String],
    history: &CouncilHistory,
) -> Result<Vec<MemberName>, Failure> {
    let is_named = |member: &MemberName| named.iter().any(|name| name == member.as_str());
    let needed = stand_ins_needed(history, lost.len());
    if !named.is_empty()
        && (named.len() != needed || lost.iter().filter(|member| is_named(member)).count() != needed)
    {
        return Err(Failure::Usage(format!(
            "--stand-ins must name exactly {needed} of the members in --lost: fewer are no quorum, and more could decide \
             without a survivor"
        )));
    }
    lost.sort_by_key(|member| !is_named(member));
    Ok(lost)
}

fn describe(prepared: &Prepared, may_start: bool) -> String {
    let name = &prepared.name;
    let mut text = match prepared.restored_size {
        Some(size) => {
            let aside = prepared.set_aside.as_ref().map(|aside| format!(". Its old files are in {aside}"));
            return format!(
                "{name} continues after {}, and the log records that{}{}",
                counts::entries(size),
                if may_start { ": start the node" } else { "" },
                aside.unwrap_or_default()
            );
        }
        None => describe_rejoin(name, prepared.disaster),
    };
    if !prepared.stand_ins.is_empty() {
        let names = prepared.stand_ins.join(", ");
        text += &format!(
            "\n  stand-ins  {names}; if the key of one is gone, run this again and name others with --stand-ins"
        );
    }
    if prepared.minimum_size > 0 {
        text += &format!("\n  minimum    {}", counts::entries(prepared.minimum_size));
    }
    if let Some(aside) = &prepared.set_aside {
        text += &format!("\n  set aside  {aside}");
    }
    text
}
