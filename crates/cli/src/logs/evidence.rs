//! `jurat evidence`

pub(crate) mod fork;
pub(crate) mod history;
pub(crate) mod member;
mod signers;
pub(crate) mod subjects;

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::{Args, Subcommand};
use jurat_api::counts;
use jurat_council::{CouncilHistory, MAX_HISTORY_BYTES};
use jurat_log::{Checkpoint, ForkEvidence, MAX_FORK_EVIDENCE_BYTES, Note};
use jurat_pbft::Evidence;
use jurat_trust::Act;
use jurat_verify::{
    Anchor,
    rules::{Signers, restore_signed},
};
use serde::Serialize;

use crate::{
    Failure,
    registry::operation::{AskArguments, ask},
    shared::{context::Context, files, history::TypedNetwork, operation_arguments::By, output::Output},
};
use fork::Fork;
use history::Conflict;
use jurat_text::names;
use member::Lie;
use subjects::FalseMap;

/// Check evidence of a fork (split view) or of a member's equivocation
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Verify(VerifyArguments),
    Show(ShowArguments),
    Make(MakeArguments),
    Submit(SubmitArguments),
}

/// Check evidence offline, and name the keys that equivocated
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat evidence verify fork.evidence --policy council.policy\n\
    Example: jurat evidence verify epoch-0-view-0-sequence-7-prepare.evidence --council council.json\n\
    It reads forks, conflicting votes, false subject maps and conflicting histories of a council.\n\
    Exit code 0 if the file proves such a fault, 1 if it does not.")]
pub(crate) struct VerifyArguments {
    /// The evidence
    file: PathBuf,
    /// For a fork or a subject map: the policy of the log
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// For any evidence: council.json (served at /api/v1/council), genesis.json, or a node's URL or directory
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "policy")]
    council: Option<PathBuf>,
    /// Require this network id, as hex or quoted words
    #[arg(long, value_name = "ID", conflicts_with = "policy", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// For a subject map: any copy of the log, all of whose entries are read
    #[arg(long, value_name = "URL|DIR")]
    log: Option<OsString>,
}

/// Show the content of evidence, without checking signatures
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat evidence show FILE\nThe log or network it names tells you what to verify it with."
)]
pub(crate) struct ShowArguments {
    /// The evidence
    file: PathBuf,
}

/// Create fork evidence from two conflicting checkpoints
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat evidence make mine.checkpoint theirs.checkpoint -o fork.evidence")]
pub(crate) struct MakeArguments {
    /// A signed checkpoint
    first: PathBuf,
    /// Another checkpoint of the same log and size
    second: PathBuf,
    /// Where to write the evidence
    #[arg(short, long, alias = "output", value_name = "FILE")]
    out: PathBuf,
}

/// Submit evidence against a council member, which quarantines its federation
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat evidence submit epoch-0-view-0-sequence-7-prepare.evidence --as fed:lab \\\n    \
    --key admin.key --node http://127.0.0.1:8100\n\
    Every member verifies the evidence. An approved --reinstate proposal ends the quarantine."
)]
pub(crate) struct SubmitArguments {
    /// An evidence file from a node's data directory; public for ever
    file: PathBuf,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

/// Evidence of any kind, not verified.
enum Read {
    /// A log has forked.
    Fork(ForkEvidence),
    /// A member has contradicted itself.
    Lie(Evidence),
    /// A checkpoint may have a false subject map.
    Subjects(Note),
    /// A council's history may conflict with another.
    History(Box<CouncilHistory>),
}

/// The content of evidence, for people and for programs.
trait Description: Serialize + Sized {
    fn describe(&self) -> String;

    fn print(&self, output: Output) {
        output.result(self, || self.describe());
    }
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Verify(arguments) => verify(context, arguments, output),
        Command::Show(arguments) => show(arguments, output),
        Command::Make(arguments) => make(arguments, output),
        Command::Submit(arguments) => submit(context, arguments, output),
    }
}

fn submit(context: &Context, arguments: &SubmitArguments, output: Output) -> Result<(), Failure> {
    match read(&arguments.file)? {
        Read::Lie(evidence) => {
            let accuse = Act::Accuse { evidence: evidence.encode() };
            ask(context, arguments.by.federation(context)?, accuse, &arguments.ask, output)
        }
        Read::Fork(_) => Err(Failure::Usage(
            "this is evidence of a fork: the registry takes evidence against members of its own council"
                .into(),
        )),
        Read::Subjects(_) | Read::History(_) => {
            Err(Failure::Usage("the registry takes only a member's contradicting votes".into()))
        }
    }
}

fn verify(context: &Context, arguments: &VerifyArguments, output: Output) -> Result<(), Failure> {
    let file = &arguments.file;
    let evidence = read(file)?;
    let anchor = crate::shared::signers::read_or_default(
        context,
        arguments.policy.as_deref(),
        arguments.council.as_deref(),
        arguments.network,
    )?;
    let usage = |advice: &str| Failure::Usage(advice.into());

    match (evidence, anchor.as_ref().map(Anchor::signers)) {
        (Read::Fork(evidence), Some(trust)) => signers::verify_fork(file, &evidence, trust)?.print(output),
        (Read::Lie(evidence), Some(Signers::Council(history))) => {
            let lie = Lie::verified(file, &evidence, history);
            lie.map_err(|error| proves(file, "nothing under this council", &error))?.print(output);
        }
        (Read::History(theirs), Some(Signers::Council(ours))) => {
            Conflict::verified(file, &theirs, ours)?.print(output);
        }
        (Read::Subjects(note), Some(trust)) => {
            let claimed = FalseMap::claimed(file, &note)?;
            let signers = signers::of_checkpoint(file, &note, trust)?;
            let log = arguments.log.as_ref().ok_or_else(|| {
                proves(
                    file,
                    "nothing by itself",
                    &"to check its subject map, name a copy of the log with --log",
                )
            })?;
            claimed.compare(context, log, signers, output)?.print(output);
        }
        (Read::Fork(_) | Read::Subjects(_), None) => {
            return Err(usage(
                "this is evidence against a log: give --policy FILE, or --council COUNCIL.json",
            ));
        }
        (Read::History(_), _) => {
            return Err(usage("this is a council's history: give your own with --council"));
        }
        (Read::Lie(evidence), _) => {
            return Err(Failure::Usage(format!(
                "this is evidence against a member: give the history of its council, --council COUNCIL.json, \
                 from /api/v1/council of a node of network {}",
                evidence.network()
            )));
        }
    }
    Ok(())
}

fn show(ShowArguments { file }: &ShowArguments, output: Output) -> Result<(), Failure> {
    match read(file)? {
        Read::Fork(evidence) => Fork::claimed(file, &evidence).print(output),
        Read::Lie(evidence) => Lie::claimed(file, &evidence).print(output),
        Read::Subjects(note) => FalseMap::claimed(file, &note)?.print(output),
        Read::History(history) => Conflict::claimed(file, &history).print(output),
    }
    Ok(())
}

fn read(file: &Path) -> Result<Read, Failure> {
    let bytes = files::read_bounded(file, MAX_FORK_EVIDENCE_BYTES.max(MAX_HISTORY_BYTES), "evidence")?;
    if Evidence::is_labelled(&bytes) {
        return Evidence::decode(&bytes).map(Read::Lie).map_err(|error| proves(file, "nothing", &error));
    }
    let text = jurat_log::restore_text(&bytes);
    if text.starts_with(b"{") {
        let history = CouncilHistory::from_json(&text).map_err(|error| proves(file, "nothing", &error))?;
        return Ok(Read::History(Box::new(history)));
    }

    let checkpoint =
        |bytes: &[u8]| Note::parse(bytes).ok().filter(|note| Checkpoint::parse(note.text()).is_ok());
    let bytes =
        restore_signed(bytes, |bytes| ForkEvidence::parse(bytes).is_ok() || checkpoint(bytes).is_some());
    if let Some(note) = checkpoint(&bytes) {
        return Ok(Read::Subjects(note));
    }
    ForkEvidence::parse(&bytes).map(Read::Fork).map_err(|error| proves(file, "no fork", &error))
}

fn proves(file: &Path, what: &str, error: &dyn std::fmt::Display) -> Failure {
    Failure::CheckFailed(format!("{} proves {what}: {error}", names::shown(file)))
}

fn make(arguments: &MakeArguments, output: Output) -> Result<(), Failure> {
    let (first, second) = (
        crate::shared::log_source::read_checkpoint(&arguments.first)?,
        crate::shared::log_source::read_checkpoint(&arguments.second)?,
    );
    let size = |note: &Note| Checkpoint::parse(note.text()).map(|checkpoint| checkpoint.size());
    if let (Ok(one), Ok(other)) = (size(&first), size(&second))
        && one != other
    {
        return Err(Failure::Rejected(format!(
            "the checkpoints have different sizes, {one} and {other}: give two of one size"
        )));
    }
    let evidence =
        ForkEvidence::same_size(first, second).map_err(|error| Failure::CheckFailed(error.to_string()))?;
    let is_one = |there: &[u8]| ForkEvidence::parse(there).is_ok();
    files::write_result(&arguments.out, evidence.to_string().as_bytes(), "evidence of a fork", is_one)?;
    output.say(&format!(
        "{}: {} shows two roots for {}; 'jurat evidence verify' says who signed both",
        names::shown(&arguments.out),
        evidence.smaller().origin(),
        counts::entries(evidence.smaller().size())
    ));
    Ok(())
}
