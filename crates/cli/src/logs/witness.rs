//! `jurat witness`

pub(crate) mod ask;

use std::{collections::BTreeSet, path::PathBuf, sync::Arc};

use clap::{Args, Subcommand};
use jurat_api::counts;
use jurat_client::time::rfc3339_seconds;
use jurat_config::Config;
use jurat_council::CouncilHistory;
use jurat_log::{Checkpoint, Cosignature, LogKey, Note, Origin};
use jurat_store::{StdFs, WitnessDir};
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        context::Context, history::read_history, keys::passphrase::PassphraseArguments, node_dir::NodeDir,
        output::Output,
    },
};

/// Cosign the checkpoints of other logs (C2SP tlog-witness)
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Trust(TrustArguments),
    Forget(ForgetArguments),
    List(ListArguments),
    Keys(KeysArguments),
    Ask(ask::Arguments),
}

/// Let a node cosign a log's checkpoints; takes effect at once
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat witness trust council/node-1 'log.example+67dc3e5d+AYqI..'\n\
    A log may have several keys: Ed25519, ECDSA on P-256, or ML-DSA-44.")]
pub(crate) struct TrustArguments {
    /// The node's directory
    dir: PathBuf,
    /// The log's keys
    #[arg(value_name = "VKEY", required_unless_present = "council")]
    keys: Vec<LogKey>,
    /// Trust the present members in this history of a council, and no other keys of its log
    #[arg(long, value_name = "FILE", conflicts_with_all = ["keys", "origin"])]
    council: Option<PathBuf>,
    /// The first line of the log's checkpoints [default: the key's name]
    #[arg(long, value_name = "TEXT")]
    origin: Option<String>,
}

/// Stop cosigning a log's checkpoints
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat witness forget council/node-1 log.example\n\
    The last cosigned checkpoint is kept, in case the log is trusted again.")]
pub(crate) struct ForgetArguments {
    /// The node's directory
    dir: PathBuf,
    /// The log's origin
    origin: String,
}

/// List witnessed logs, with the last checkpoint cosigned for each
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat witness list council/node-1")]
pub(crate) struct ListArguments {
    /// The node's directory
    dir: PathBuf,
}

/// Print a node's public cosigning keys, for use in policies
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat witness keys council/node-1\n\
    The node cosigns with both keys: Ed25519 and ML-DSA-44. For post-quantum receipts, require the\n\
    ML-DSA key in your policy.")]
pub(crate) struct KeysArguments {
    /// The node's directory
    dir: PathBuf,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// A witness's keys, as `--json` prints them.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Keys {
    /// The Ed25519 key that verifies cosignatures of type 0x04.
    vkey: String,
    /// The ML-DSA-44 key that verifies cosignatures of type 0x06.
    ml_dsa_vkey: Option<String>,
}

/// A log, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct WitnessedLogJson {
    /// The log's origin, which is the name of its keys.
    origin: String,
    /// Its keys; any of them may sign its checkpoints.
    keys: Vec<String>,
    /// The size of the last checkpoint that was cosigned.
    log_size: Option<u64>,
    /// The root of the last checkpoint that was cosigned, in hex.
    root: Option<String>,
    /// The time of that cosignature.
    time: Option<String>,
    /// Files with evidence that the log has forked.
    #[serde(serialize_with = "jurat_text::names::serialize_all")]
    forks: Vec<PathBuf>,
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Trust(arguments) => trust(arguments, output),
        Command::Forget(arguments) => {
            let dir = witness_dir(&NodeDir::confirmed(&arguments.dir)?.config);
            let origin =
                Origin::new(&*arguments.origin).map_err(|error| Failure::Usage(error.to_string()))?;
            if dir.forget(&origin).map_err(Failure::local)? {
                output.say(&format!("{origin}: forgotten"));
                return Ok(());
            }
            Err(Failure::Rejected(format!("the node does not follow {origin}")))
        }
        Command::Keys(arguments) => keys(arguments, output),
        Command::Ask(arguments) => ask::run(context, arguments, output),
        Command::List(arguments) => {
            let dir = witness_dir(&NodeDir::confirmed(&arguments.dir)?.config);
            for origin in dir.origins().map_err(Failure::local)? {
                show(&dir, &origin, output)?;
            }
            Ok(())
        }
    }
}

fn trust(arguments: &TrustArguments, output: Output) -> Result<(), Failure> {
    let config = NodeDir::confirmed(&arguments.dir)?.config;
    let refuse_own = |origins: &[Origin]| {
        if config.own_log().map_err(Failure::local)?.is_some_and(|own| origins.contains(&own)) {
            let message = "this is the node's own log, whose checkpoints its council cosigns";
            return Err(Failure::Usage(message.into()));
        }
        Ok(())
    };
    let dir = witness_dir(&config);

    if let Some(council) = &arguments.council {
        let history = read_history(council)?;
        let origin = history.genesis().origin();
        refuse_own(std::slice::from_ref(origin))?;
        refuse_outdated(&dir, &history)?;
        let members: Vec<_> =
            history.members_of(history.epoch()).map(|seat| seat.member.log.clone()).collect();
        dir.trust_only(origin, &members, history.to_json().as_bytes()).map_err(Failure::local)?;
        return show(&dir, origin, output);
    }

    let origin_of = |key: &LogKey| Origin::new(arguments.origin.as_deref().unwrap_or(key.name().as_str()));
    let origins: Result<Vec<Origin>, _> = arguments.keys.iter().map(origin_of).collect();
    let origins = origins.map_err(|error| Failure::Usage(error.to_string()))?;
    refuse_own(&origins)?;
    for (origin, key) in origins.iter().zip(&arguments.keys) {
        dir.trust(origin, key).map_err(Failure::local)?;
    }

    let mut seen = BTreeSet::new();
    origins
        .iter()
        .filter(|origin| seen.insert(origin.as_str()))
        .try_for_each(|origin| show(&dir, origin, output))
}

/// Refuses a history that would bring back retired keys, or those of another network with the same origin.
fn refuse_outdated(dir: &WitnessDir, history: &CouncilHistory) -> Result<(), Failure> {
    let origin = history.genesis().origin();
    let refuse = |reason: String| {
        Err(Failure::Rejected(format!(
            "{reason}. Get the newest history of {origin}, or start anew with 'jurat witness forget'"
        )))
    };

    let kept = dir.history_path(origin);
    if kept.try_exists().unwrap_or(true) {
        // A newer history would meet the same refusal.
        let advise = |reason: String| {
            format!(
                "the witness's own history can't be read: {reason}. Fix that file, or start anew with 'jurat witness \
                 forget'"
            )
        };
        let kept = read_history(&kept).map_err(|failure| failure.map(advise))?;
        let (network, epoch) = (kept.genesis().network(), kept.epoch());
        if network != history.genesis().network() {
            return refuse(format!("this history is not of network {network}, which the witness trusts"));
        }
        if !history.continues(&kept) {
            return refuse(format!(
                "this history doesn't continue the witness's, which reaches epoch {epoch}"
            ));
        }
    }

    // Keys that were named one by one come with no history.
    let keys = dir.native_keys(origin).map_err(Failure::local)?;
    match keys.iter().find(|key| history.seats().all(|seat| seat.member.log != **key)) {
        Some(key) => refuse(format!("the witness trusts {key}, which no member in this history has had")),
        None => Ok(()),
    }
}

fn keys(arguments: &KeysArguments, output: Output) -> Result<(), Failure> {
    let config = NodeDir::in_force(&arguments.dir)?.config;
    let passphrase = arguments.passphrase.read_for(&config.key)?;
    let passphrase = passphrase.as_ref().map(|passphrase| passphrase.as_slice());
    let witness = match config.followed().map_err(Failure::local)? {
        Some(log) => {
            let seed = config.read_seed(passphrase).map_err(Failure::local)?;
            jurat_server::follower_witness(&log, &config.name, &seed).map_err(Failure::Local)?
        }
        None => {
            let files = config.read_files(passphrase).map_err(Failure::local)?;
            jurat_server::witness_named(files.member.cosign.name().clone(), &files.seed)
        }
    };
    let keys = Keys {
        vkey: witness.vkey().to_string(),
        ml_dsa_vkey: witness.ml_dsa_vkey().map(ToString::to_string),
    };
    output.result(&keys, || {
        let second = keys.ml_dsa_vkey.iter().map(|vkey| format!("\n{vkey}"));
        keys.vkey.clone() + &second.collect::<String>()
    });
    Ok(())
}

fn witness_dir(config: &Config) -> WitnessDir {
    WitnessDir::new(Arc::new(StdFs), &config.witness)
}

fn show(dir: &WitnessDir, origin: &Origin, output: Output) -> Result<(), Failure> {
    let record = dir.record(origin).read().map_err(Failure::local)?;
    let note = record.and_then(|record| Note::parse(&record).ok());
    let checkpoint = note.as_ref().and_then(|note| Checkpoint::parse(note.text()).ok());
    // The witness's own signature comes first in its record.
    let time = note
        .as_ref()
        .and_then(|note| Some(Cosignature::from_bytes(note.signatures().first()?.bytes())?.time()));
    let shown = WitnessedLogJson {
        origin: origin.to_string(),
        keys: dir.keys(origin).map_err(Failure::local)?.iter().map(ToString::to_string).collect(),
        log_size: checkpoint.as_ref().map(|checkpoint| checkpoint.size().value()),
        root: checkpoint.as_ref().map(|checkpoint| checkpoint.root().to_string()),
        time: time.map(|time| rfc3339_seconds(time.value())),
        forks: dir.forks(origin).map_err(Failure::local)?,
    };
    output.result(&shown, || describe(&shown));
    Ok(())
}

fn describe(shown: &WitnessedLogJson) -> String {
    let mut text = shown.origin.clone();
    for key in &shown.keys {
        text += &format!("\n  key       {key}");
    }
    match (&shown.log_size, &shown.root, &shown.time) {
        (Some(size), Some(root), Some(time)) => {
            text += &format!("\n  cosigned  {}, root {root}, at {time}", counts::entries(size));
        }
        _ => text += "\n  cosigned  nothing yet",
    }
    for fork in &shown.forks {
        text += &format!("\n  FORKED    {}", jurat_text::names::shown(fork));
    }
    text
}
