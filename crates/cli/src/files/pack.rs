//! `jurat pack`

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
    sync::OnceLock,
};

use clap::Args;
use jurat_attest::keys::holds_key;
use jurat_content::PageSettings;
use jurat_text::names;
use jurat_verify::{Draft, PackError, PackEvent, PackScope, Packer, pack::is_named_zip};
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        context::Context,
        defaults::TypedNode,
        files,
        history::{TypedNetwork, check_network},
        output::Output,
        signers,
        target::Demand,
    },
};

/// Bundle files with their statements and proofs in a ZIP, for a court or archive
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat pack report.pdf --node http://127.0.0.1:8100 -o evidence.zip\n\
    writes a BagIt bag with the file, its attestations and withdrawals, proof that there are no others,\n\
    the records of their keys, the council's history, the verify page and a printable summary.\n\
    'jurat verify --pack evidence.zip' checks it, with or without a network.\n\n\
    The files' manifests are packed too. A file that has changed, or that nobody attested, is refused.\n\
    The node learns the digest of every file, so a file that was attested privately needs --public.")]
pub(crate) struct Arguments {
    /// The files or folders
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// The node to query, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// The ZIP to write, which must not exist
    #[arg(short, long, alias = "output", value_name = "FILE", default_value = "evidence.zip")]
    out: PathBuf,
    /// The directory of receipts and manifests from 'jurat attest -o'
    #[arg(long, value_name = "DIR")]
    receipts: Option<PathBuf>,
    /// Also pack files that were attested privately: the node learns their digests
    #[arg(long)]
    public: bool,
    /// Check the node's responses against this policy [default: the node's own history]
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Check the node's responses against this history; --policy adds its outside witnesses
    #[arg(short = 'c', long, value_name = "COUNCIL.json")]
    council: Option<PathBuf>,
    /// Require this network id, as hex or quoted words
    #[arg(long, value_name = "ID", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
}

/// The pack that was written, as `--json` prints it.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct WrittenPack<'a> {
    /// The pack.
    #[serde(serialize_with = "names::serialize")]
    file: &'a Path,
    #[serde(flatten)]
    scope: PackScope,
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let (node, out) = (&context.nodes(&arguments.node)?, &arguments.out);
    let taken = || {
        Failure::io(
            out,
            &ErrorKind::AlreadyExists.into(),
            format!("{} is there already: choose another place with -o", names::shown(out)),
        )
    };
    if out.exists() {
        return Err(taken());
    }
    if !is_named_zip(out) {
        return Err(Failure::Usage("the name of a pack must end with .zip".into()));
    }

    // The node must not learn the files' digests for a pack that can't be written.
    files::check_place(out, "a pack", |_| false)?;

    let typed = signers::read(arguments.policy.as_deref(), arguments.council.as_deref(), arguments.network)?;
    let anchor = context.target(Some(node.as_ref()), typed, Demand::Witnesses)?;
    let history = context.location(node)?.view(anchor.as_ref())?.first().history()?;
    check_network(&history, node.as_ref(), arguments.network)?;
    let anchor = anchor.unwrap_or_else(|| history.clone().into());
    if anchor.history().is_some_and(|known| known.genesis().network() != history.genesis().network()) {
        return Err(Failure::Rejected("the node belongs to another network than --council".into()));
    }

    let packer = Packer::new(anchor).recognise_keys(holds_key);
    let packer = arguments.receipts.iter().fold(packer, Packer::receipts);
    let packer = if arguments.public { packer.public() } else { packer };
    let draft = collect(context, &packer, arguments, output)?;
    let spoiled = draft.folder_spoiled_by(out);

    let unwritable = |error| files::unwritable(out, &error);
    let temporary = files::unsynced(out, &[]).map_err(unwritable)?.into_temp_path();
    let page = PageSettings::of_history(&history).verify_page();
    draft
        .write(&temporary, &out.file_stem().unwrap_or_default().to_string_lossy(), Some(&page))
        .map_err(unwritable)?;
    if !files::put_new(temporary, out)? {
        return Err(taken());
    }

    let scope = draft.pack().scope();
    let written = WrittenPack { file: out, scope: scope.clone() };
    output.result(&written, || format!("wrote {}\n{scope}", names::shown(out)).trim_end().into());
    if let Some(folder) = spoiled {
        let [zip, folder] = [out, &folder].map(|path| names::shown(path));
        output.complain(&format!(
            "{zip} is inside the attested folder {folder}, which won't verify until you move it out"
        ));
    }
    if !scope.has_keys {
        output.complain(
            "the node proves no records of keys, as under rules 1 to 4, so this pack can't show a theft",
        );
    }
    output.complain_of(draft.bad_news().iter().map(|news| format!("readers will be told of {news}")));

    if !scope.is_complete() {
        return Err(Failure::Incomplete(
            "the node withholds entries, so readers can't check this pack: use another node".into(),
        ));
    }
    if !draft.has_statements_of_all() {
        return Err(Failure::Incomplete("readers can't check every file in this pack".into()));
    }
    Ok(())
}

/// Collects the pack with progress bars, and adds the remedy to a refusal.
fn collect(
    context: &Context,
    packer: &Packer,
    arguments: &Arguments,
    output: Output,
) -> Result<Draft, Failure> {
    let hashed = output.hashing();
    let collecting = OnceLock::new();
    let draft =
        packer.collect(&arguments.files, context.location(&context.nodes(&arguments.node)?)?, &|event| {
            match event {
                PackEvent::Notice(notice) => output.complain(notice),
                PackEvent::Hashed(files) => hashed(files),
                PackEvent::Collected(files) => {
                    let bar = collecting.get_or_init(|| output.progress(files as u64, "collecting"));
                    bar.inc(1);
                    if bar.position() == files as u64 {
                        bar.finish_and_clear();
                    }
                }
                _ => {}
            }
        });

    draft.map_err(|error| match error {
        PackError::Failed(failure) => failure,
        PackError::NotValid { .. } => Failure::CheckFailed(format!(
            "{error}; attest it, leave it out, or give --receipts if it was attested with -o, and --node if in another log"
        )),
        PackError::Private { .. } => Failure::Usage(format!("{error}: add --public if you trust the node")),
        PackError::NoManifest(_) => Failure::CheckFailed(format!("{error}; 'jurat verify' says why")),
        PackError::SecretKey(_) => Failure::Rejected(format!("{error}: attest its folder again with --exclude")),
        _ => Failure::CheckFailed(error.to_string()),
    })
}
