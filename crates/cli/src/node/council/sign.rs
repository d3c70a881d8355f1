//! `jurat council sign`

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_client::key_file;
use jurat_crypto::SecretKey;
use jurat_text::{Command, names};
use serde::Serialize;

use super::{change_text, invitation};
use crate::{
    Failure,
    shared::change_file,
    shared::{
        history::read_history,
        keys::passphrase::PassphraseArguments,
        node_dir::{NodeDir, local_url},
        output::Output,
    },
};

/// Sign a membership change
#[derive(Debug, Args)]
#[command(
    override_usage = "jurat council sign [OPTIONS] <CHANGE>... <DIR>",
    after_help = "Example: jurat council sign node-5.change council/node-1\n\
    Prints what is signed. Signing twice is harmless; submit separately signed copies together.\n\n\
    Example: jurat council sign press.change court.change archive.change mylog\n\
    invites three organisations to a solo log."
)]
pub(crate) struct Arguments {
    /// The request from 'jurat council join', 'leave' or 'replace'; a solo log signs three join requests at once
    change: PathBuf,
    /// The member's directory, with its key
    // The list begins with the further requests. If `change` were the list, no flag could stand before the directory.
    #[arg(required = true)]
    dir: Vec<PathBuf>,
    /// The council: council.json or a node's URL [default: the member's own node, or its directory]
    #[arg(short = 'c', long, value_name = "SOURCE")]
    council: Option<OsString>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The progress of the change, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct SignaturesJson {
    /// The signed file; of an invitation, the first.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    change: PathBuf,
    /// Names of the members with valid signatures.
    signed_by: Vec<String>,
    /// Names of the other members.
    missing: Vec<String>,
    /// The number of members that must sign.
    quorum: usize,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let Some((dir, further)) = arguments.dir.split_last() else {
        return Err(Failure::Usage("name the member's directory".into()));
    };
    let paths = [std::slice::from_ref(&arguments.change), further].concat();
    let config = NodeDir::in_force(dir)?.config;
    let genesis = config.read_genesis().map_err(Failure::local)?;
    let history = read_history(arguments.council.as_deref().unwrap_or(dir.as_os_str()))?;
    if *history.genesis() != genesis {
        return Err(Failure::Rejected(format!(
            "the council's genesis is not the one in {}: it is another network's",
            names::shown(&config.genesis)
        )));
    }
    let mut change = match further {
        [] => change_file::read(&arguments.change, &history)?,
        _ => invitation::draw_up(&paths, &config, &history)?,
    };
    if invitation::needs_companions(&change, &history) {
        return Err(Failure::Usage(invitation::THREE_AT_ONCE.into()));
    }
    let passphrase = arguments.passphrase.read_for(&config.key)?;
    let secret = key_file::read(&config.key, passphrase.as_ref().map(|p| p.as_slice()));
    let SecretKey::Seed { seed, .. } = secret.map_err(Failure::local)? else {
        return Err(Failure::Usage(format!(
            "{} holds a single key, not a node's seed",
            names::shown(&config.key)
        )));
    };
    let vote = history.voting_key(&seed);
    let Some(id) = history.council().id_of(&vote.verifying_key()) else {
        let (name, epoch) = (&config.name, history.epoch());
        return Err(Failure::Rejected(format!(
            "{name} is not a member in epoch {epoch}, so its signature would not count: have the members sign, each \
             with its own directory"
        )));
    };
    change.check_request(&history).map_err(|refusal| Failure::Rejected(refusal.to_string()))?;
    output.say(&change_text::describe(&change, &history));
    invitation::warn_of_witnesses(&change, &history, output);
    change_text::warn_of_lost_seat(&change, &history, output);
    change.sign(id, &vote, genesis.network());
    if further.is_empty() {
        change_file::write(&arguments.change, &history, &change)?;
    } else {
        for (path, newcomer) in paths.iter().zip(change.newcomers()) {
            change_file::write_invited(path, &history, newcomer, &change)?;
        }
    }

    let (signed_by, missing) = change_text::support(&change, &history);
    let quorum = history.council().quorum();
    let signed = SignaturesJson { change: arguments.change.clone(), signed_by, missing, quorum };
    output.result(&signed, || {
        let (have, of) = (signed.signed_by.len(), history.council().size());
        let next = if have >= quorum {
            let submit = Command::new("jurat council submit");
            let submit = paths.iter().fold(submit, |submit, path| submit.path(path, "CHANGE"));
            format!("submit it with:{}", submit.option("--node", local_url(&config), "URL").line())
        } else {
            format!("{} more must sign, of {}", quorum - have, signed.missing.join(", "))
        };
        format!("signed as {}: {have} of {of} members have signed, {quorum} must\n{next}", config.name)
    });
    Ok(())
}

/// Returns the command by which a member signs a request.
pub(super) fn command(request: &Path) -> Command {
    Command::new("jurat council sign").path(request, "CHANGE").placeholder("DIR")
}
