//! `jurat council found`

use std::path::PathBuf;

use clap::Args;
use jurat_council::{Genesis, Member, RulesVersion};
use jurat_text::names;
use jurat_trust::WriterMode;
use serde::Serialize;

use super::{
    accept,
    agreement::Agreement,
    member_file::{self, Expiry},
    node_files::genesis_json,
    work::WorkArguments,
};
use crate::{
    Failure,
    shared::{
        files,
        node_dir::NodeDir,
        output::Output,
        writers::{self, WriterArguments},
    },
};

/// Build a council's genesis from the founders' member files; needs no key
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat council found press/press.member *.member\n\
    Send the genesis to all founders, and the member files to those who don't have them. Each of them\n\
    checks it with 'jurat council accept'. The order of the files doesn't matter. Only the founders'\n\
    federations, and those that they admit later, may write.")]
pub(crate) struct Arguments {
    /// The member files from 'jurat council prepare': at least 4, or exactly 1
    #[arg(value_name = "MEMBER", required = true)]
    members: Vec<PathBuf>,
    /// Where to write the genesis
    #[arg(short, long, alias = "output", value_name = "FILE", default_value = "genesis.json")]
    out: PathBuf,
    #[command(flatten)]
    writers: WriterArguments,
    #[command(flatten)]
    work: WorkArguments,
}

/// The new genesis, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct NewGenesis {
    /// The written file.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    genesis: PathBuf,
    #[serde(flatten)]
    agreement: Agreement,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let refused = |error: &dyn std::fmt::Display| Failure::Rejected(error.to_string());
    let files = member_file::read_all(&arguments.members, Expiry::Enforced, output)?;
    let members = files.iter().map(|file| file.founder.member());
    let members: Vec<Member> = members.collect::<Result<_, _>>().map_err(|error| refused(&error))?;
    let Some(first) = files.first() else { return Err(Failure::Usage("give the member files".into())) };
    let work = arguments.work.rules()?;
    let addresses = files.iter().map(|file| file.founder.description());
    let addresses: Vec<_> =
        addresses.flat_map(|node| [node.peer.to_string(), node.http.to_string()]).collect();
    let is_local = writers::is_local(first.founder.origin(), addresses.iter().map(String::as_str));
    let genesis = Genesis::founded_with(RulesVersion::LATEST, first.founder.origin().clone(), members)
        .map_err(|error| refused(&error))?
        .with_work_rules(work)
        .with_writers(arguments.writers.policy(if is_local {
            WriterMode::Limited
        } else {
            WriterMode::Known
        })?);
    let agreement = Agreement::new(&genesis, &files).map_err(|error| refused(&error))?;
    let is_earlier = |there: &[u8]| {
        serde_json::from_slice::<Genesis>(there).is_ok_and(|earlier| earlier.origin() == genesis.origin())
    };
    let json = genesis_json(&genesis)?;
    files::write_result(&arguments.out, json.as_bytes(), "a genesis of this log", is_earlier)?;
    let founded = NewGenesis { genesis: arguments.out.clone(), agreement };
    output.result(&founded, || {
        let own_dir = arguments.members.iter().map(|file| files::directory_of(file)).filter(|dir| NodeDir::exists(dir));
        let dir = match own_dir.collect::<Vec<_>>()[..] {
            [dir] => Some(dir),
            _ => None,
        };
        format!(
            "{}\nsend {} to all of them; each then runs this beside the others' member files, with its own directory in --dir:{}",
            founded.agreement.describe(),
            names::shown(&founded.genesis),
            accept::command(&founded.genesis, dir).flag(accept::FIRST_KEYS).line()
        )
    });
    Ok(())
}
