//! The replacement of a node by another of the same organisation.
//!
//! Each step can be repeated, and is skipped once it is done. The new link key joins the federation before the change of
//! the council, so that the federation never loses its seat. The old key is retired after it.

mod admin_keys;
mod inheritance;
mod mail;
mod proxy;

use std::path::{Path, PathBuf};

use clap::Args;
use jurat_api::Trouble;
use jurat_client::key_file;
use jurat_config::{Config, Succession};
use jurat_council::{CouncilChange, CouncilHistory, MembershipChange, Seat};
use jurat_crypto::Seed;
use jurat_text::Command;

use crate::{
    Failure,
    shared::{
        client::Client, files, keys::passphrase::PassphraseArguments, node_dir::NodeDir, output::Output,
    },
};

const PENDING: &str = "This node lacks the withheld list, the witness's records and the settings of the node that it \
    replaces. Repeat 'jurat council replace' with --from, or remove this file if they are lost.\n";

/// The beginning of the line in which a successor's mark names the directory from which it has inherited.
const INHERITED_FROM: &str = "Its files are in ";

/// The remains of the node that an organisation replaces.
#[derive(Debug, Default, Args)]
pub(super) struct PredecessorArguments {
    /// The old node's directory or backup, if you replace your own member. The new node inherits its withheld list,
    /// witness records and settings. Without --key, the old node's key signs your federation's move
    #[arg(long, value_name = "DIR")]
    from: Option<PathBuf>,
    /// An admin key of your federation, such as the spare one, to move the federation to the new node; repeatable
    #[arg(short = 'k', long = "key", value_name = "FILE")]
    keys: Vec<PathBuf>,
}

impl PredecessorArguments {
    pub(super) const fn is_given(&self) -> bool {
        self.from.is_some() || !self.keys.is_empty()
    }

    /// Returns true if the old node's key is known to be encrypted.
    pub(super) fn is_encrypted(&self) -> bool {
        let former = self.from.as_deref().and_then(|from| NodeDir::in_force(from).ok());
        former.is_some_and(|former| key_file::is_sealed(&former.config.key))
    }

    /// Refuses a directory of another node, before anything is written.
    pub(super) fn check(&self, former: &Seat, history: &CouncilHistory) -> Result<(), Failure> {
        self.from.as_deref().map_or(Ok(()), |from| inheritance::read_former(from, former, history).map(drop))
    }
}

/// A new node and the member whose place it takes.
pub(super) struct Successor<'a> {
    pub(super) dir: &'a Path,
    pub(super) seed: &'a Seed,
    pub(super) former: &'a Seat,
    pub(super) history: &'a CouncilHistory,
    /// A node that takes operations, if one is known.
    pub(super) node: Option<Client>,
    pub(super) given: &'a PredecessorArguments,
    pub(super) passphrase: &'a PassphraseArguments,
    pub(super) output: Output,
}

/// The end of a successor's attempt.
#[derive(Default)]
pub(super) struct SuccessionEnd {
    /// The work that is left to the operator.
    pub(super) remaining: Vec<Trouble>,
    /// The reason why the federation's keys were not changed.
    pub(super) failure: Option<Failure>,
}

impl Successor<'_> {
    /// Takes over as much as the given keys and directory allow, if both nodes belong to one organisation.
    pub(super) fn take_over(&self) -> Result<SuccessionEnd, Failure> {
        let config = NodeDir::as_last_run(self.dir)?.config;
        let marks = Succession::of(&config);
        if !marks.has_begun() {
            if config.name != self.former.member.name && !self.given.is_given() {
                return Ok(SuccessionEnd::default());
            }
            files::write_whole(&marks.pending, PENDING.as_bytes())?;
            self.write_mark(&marks, "")?;
        }

        if let Some(from) = &self.given.from {
            if marks.pending.exists() {
                self.inherit(from)?;
                std::fs::remove_file(&marks.pending)
                    .map_err(|error| files::unwritable(&marks.pending, &error))?;
            } else {
                self.catch_up(from, &config)?;
            }
            let from = from.canonicalize().unwrap_or_else(|_| from.clone());
            self.write_mark(&marks, &format!("{INHERITED_FROM}{}\n", from.display()))?;
        }
        if self.former.left.is_none() {
            mail::warn_before_change(self.history, self.output);
        }
        let mut progress =
            SuccessionEnd { remaining: marks.not_carried_over().into_iter().collect(), failure: None };
        progress.failure = self.move_federation(&mut progress.remaining).err();
        Ok(progress)
    }

    fn write_mark(&self, marks: &Succession, more: &str) -> Result<(), Failure> {
        let text =
            format!("This node replaces {} of the same organisation.\n{more}", self.former.member.link);
        Ok(files::write_whole(&marks.predecessor, text.as_bytes())?)
    }
}

/// Returns the directory from which a successor has inherited.
fn inherited_from(config: &Config) -> Option<PathBuf> {
    let mark = std::fs::read_to_string(Succession::of(config).predecessor).ok()?;
    mark.lines().find_map(|line| line.strip_prefix(INHERITED_FROM)).map(PathBuf::from)
}

impl SuccessionEnd {
    /// Returns a line for each piece of the remaining work.
    pub(super) fn lines(&self) -> Vec<String> {
        self.remaining.iter().map(|Trouble { found, advice, .. }| format!("{found}; {advice}")).collect()
    }

    pub(super) fn print(&self, output: Output) {
        for line in self.lines() {
            output.say(&format!("to do: {line}"));
        }
    }
}

/// Continues after a change of the council, if one of its files lies in the directory of a successor. Returns that
/// directory.
pub(super) fn continue_after<'a>(
    change: &CouncilChange,
    paths: &'a [PathBuf],
    history: &CouncilHistory,
    client: &Client,
    output: Output,
) -> Option<&'a Path> {
    let MembershipChange::Replace { leave, join } = change.change() else { return None };
    let former = history.seat(*leave)?;
    mail::tell_after_change(join, history, output);
    let successor_in = |dir| {
        let config = NodeDir::at(dir)?.config;
        (config.name == join.name && Succession::of(&config).has_begun()).then_some((dir, config))
    };
    let Some((dir, config)) = paths.iter().map(|path| files::directory_of(path)).find_map(successor_in)
    else {
        if former.member.name == join.name {
            output.say(&format!(
                "note: the operator of {} finishes by repeating 'jurat council replace'",
                join.name
            ));
        }
        return None;
    };

    let passphrase = PassphraseArguments::default();
    let attempt = passphrase.read_for(&config.key).and_then(|given| {
        let seed = super::node_files::reuse_seed(&config, given.as_deref().map(Vec::as_slice), output)?;
        // The given node may be the one that has just left.
        let mut node = client.clone();
        node.add_spare(&crate::shared::node_dir::local_url(&config));
        // The old node has run on while the members signed, and may have withheld more.
        let from =
            inherited_from(&config).filter(|from| inheritance::read_former(from, former, history).is_ok());
        let given = &PredecessorArguments { from, keys: Vec::new() };
        let node = Some(node);
        Successor { dir, seed: &seed, former, history, node, given, passphrase: &passphrase, output }
            .take_over()
    });
    let progress =
        attempt.unwrap_or_else(|failure| SuccessionEnd { remaining: Vec::new(), failure: Some(failure) });
    progress.print(output);
    // The council has changed, so the command has succeeded.
    if let Some(failure) = progress.failure {
        output.complain(&format!(
            "warning: {}; to finish with the federation, repeat your command with the same flags:{}",
            failure.message(),
            Command::new("jurat council replace").path(dir, "DIR").line()
        ));
    }
    Some(dir)
}
