//! `jurat attest`

mod agent;
mod attestor;
mod claim;
mod envelopes;
mod foreign;
mod interruption;
mod manifests;
mod merge;
mod pipeline;
mod place;
mod publication;
mod receipts;
mod rounds;
mod selection;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::OnceLock,
    time::Duration,
};

use clap::Args;
use jurat_log::{Attestation, Checkpoint, EndorsementError, Note, TreeSize};
use jurat_verify::Anchor;
use serde::Serialize;

use super::{
    Failure,
    client::Client,
    files::{self, directory_of},
    history::fetch_history,
    names,
    output::Output,
    passphrase::PassphraseArguments,
    signers,
};
pub(super) use attestor::Attestor;
use claim::Claim;
use interruption::Interruption;
use pipeline::{check_places, lines_of, submit_all};
use place::{Place, Sent};
pub(super) use place::{add_signatures, check_receipt_place, write_receipt};
pub(super) use receipts::SignatureChecker;
use rounds::Rounds;

/// The default predicate type: the attestor vouches for these files.
pub(crate) const DEFAULT_PREDICATE_TYPE: &str = jurat_verify::PLAIN_TYPE;
/// Time limit for a submission. It is longer than a node waits, so that the node reports why there is no
/// receipt.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Attest files: sign, have them ordered and logged, write the receipts
///
/// What is attested is public for ever, in clear: the names of the files, their SHA-256 digests, the
/// predicate, and the attestor's name and key. --no-names leaves the file names out. The content of the files
/// is not sent. With --private, the log shows only the attestor and the time.
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat attest report.pdf --key ana.key --node http://127.0.0.1:8100\n\
    writes the receipt to report.pdf.jurat, which 'jurat verify' checks offline. A second attestor or log\n\
    gets report.pdf.KEYID.jurat. Attesting again changes a receipt only with a history or policy, and keeps the\n\
    cosignatures that were added to it. After an interruption, run the command again. Only a command that\n\
    is killed, is interrupted twice or loses its terminal leaves temporary files, .jurat-*, which can be\n\
    deleted.\n\n\
    Example, after 'jurat use URL --key ana.key': jurat attest --manifest photos\n\
    attests a folder as one thing. Keep photos.jurat.json and its receipt: 'jurat verify photos' needs both.\n\n\
    PUBLIC FOR EVER: file names, digests, caption, predicate, attestor. --no-names leaves the file names out.")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(super) struct Arguments {
    /// Files to attest, or their digests as sha256:HEX; with -r, --manifest or --private also directories
    #[arg(value_name = "FILE", required_unless_present_any = ["dsse", "checksums"])]
    files: Vec<PathBuf>,
    /// Attest the digests in a list such as SHA256SUMS, without reading the files
    #[arg(long, value_name = "FILE", conflicts_with = "dsse")]
    checksums: Option<PathBuf>,
    /// Keep the statement in FILE.jurat.json and log its digest: for a whole folder, or a large predicate
    #[arg(long, conflicts_with = "dsse")]
    manifest: bool,
    /// Like --manifest, with a random salt: only those who have the manifest can tell what was attested
    #[arg(long, conflicts_with = "dsse")]
    private: bool,
    /// Leave out a name at any depth, such as '*.tmp', or a path, from the directory or from here
    #[arg(long, value_name = "PATTERN", conflicts_with = "dsse")]
    exclude: Vec<String>,
    /// Attest every file in the directories except receipts, links, hidden files and secret keys
    #[arg(short, long)]
    recursive: bool,
    /// The attestor's key file, or the public half of a key in ssh-agent; with --dsse the signer's vkey, if the
    /// envelope names it in another way
    #[arg(short = 'k', long, value_name = "FILE", required_unless_present = "dsse")]
    key: Option<PathBuf>,
    /// The node to submit to, such as http://127.0.0.1:8100. If it fails, the next --node is asked, and then the
    /// nodes in --policy
    #[arg(long, value_name = "URL", required_unless_present_any = ["print_dsse", "policy", "council"])]
    node: Option<String>,
    /// Where the receipt goes; for several files, a directory [default: beside each file]
    #[arg(short, long, alias = "output", value_name = "PATH", conflicts_with = "print_dsse")]
    out: Option<PathBuf>,
    /// Attest the digests alone: the names of the files stay private
    #[arg(long, conflicts_with = "dsse")]
    no_names: bool,
    /// The predicate type, a URI
    #[arg(long = "type", value_name = "URI", default_value = DEFAULT_PREDICATE_TYPE)]
    predicate_type: String,
    /// The predicate, a JSON object that says what is attested, or @FILE to read it from a file
    #[arg(long, value_name = "JSON")]
    predicate: Option<String>,
    /// Your words about the files, which readers see with the verdict; short for a predicate with only a caption
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["predicate", "dsse"])]
    caption: Option<String>,
    /// Check the receipts against this policy before writing them
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Or against this history of the council
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "policy")]
    council: Option<PathBuf>,
    /// Show the DSSE envelopes that would be sent, one a line, and send nothing
    #[arg(long)]
    print_dsse: bool,
    /// Submit envelopes made elsewhere. The receipt of one goes to FILE.jurat; those of several are named
    /// after what they are about
    #[arg(long, value_name = "FILE", conflicts_with_all = ["files", "print_dsse", "recursive"])]
    dsse: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

impl Arguments {
    const fn writes_manifests(&self) -> bool {
        self.manifest || self.private
    }

    /// Describes the flags that have no effect with the others.
    fn idle_flags(&self) -> impl Iterator<Item = String> {
        let has_folder = (self.recursive || self.no_names) && self.files.iter().any(|path| path.is_dir());
        let is_whole = has_folder && self.writes_manifests();
        let (is_signed, signed) = (self.dsse.is_some(), "the envelopes are signed already");
        let flags = [
            (self.recursive && !has_folder, "-r", "none of these is a directory"),
            (self.recursive && is_whole, "-r", "a folder gets one manifest for all its files"),
            (
                self.no_names && is_whole,
                "--no-names",
                "a folder's manifest has the names, and the log gets none",
            ),
            (is_signed && self.predicate.is_some(), "--predicate", signed),
            (is_signed && self.predicate_type != DEFAULT_PREDICATE_TYPE, "--type", signed),
        ];
        flags
            .into_iter()
            .filter(|(is_idle, ..)| *is_idle)
            .map(|(_, flag, why)| format!("{flag} has no effect: {why}"))
    }
}

/// Failures so far. A file that fails does not stop the others.
struct Failures {
    output: Output,
    of_several: bool,
    first: OnceLock<Failure>,
}

impl Failures {
    fn note(&self, failure: Failure) {
        if self.of_several {
            self.output.complain(failure.message());
        }
        self.first.get_or_init(|| failure);
    }

    fn outcome(self) -> Result<(), Failure> {
        match self.first.into_inner() {
            None => Ok(()),
            Some(failure) if !self.of_several => Err(failure),
            Some(failure) => {
                Err(failure.map(|_| "not every file has a receipt; those named above have none".into()))
            }
        }
    }
}

/// An attestation to be submitted, and the place of its receipt.
struct Prepared {
    file: PathBuf,
    place: Place,
    attestation: Attestation,
}

/// A receipt, as `--json` prints it.
#[derive(Debug, Serialize)]
pub(super) struct Attested {
    /// The attested file, or its manifest; with `--dsse` the envelope's file, or the subject of one of several
    /// envelopes.
    #[serde(serialize_with = "names::serialize")]
    pub(super) file: PathBuf,
    /// Path of the receipt.
    #[serde(serialize_with = "names::serialize")]
    pub(super) receipt: PathBuf,
    /// Only if the file has changed: new path of the receipt for its earlier content.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "names::serialize_optional")]
    earlier_receipt: Option<PathBuf>,
    /// The entry's place in the log, from 0.
    pub(super) index: u64,
    /// The entry's leaf hash.
    pub(super) leaf_hash: String,
    /// The log size in the receipt's checkpoint.
    pub(super) log_size: u64,
    /// Time at which the council ordered the batch that the checkpoint names; null if it names none.
    pub(super) batch_time: Option<String>,
    /// The members that cosigned the checkpoint, according to the node. Without a history or policy, only `jurat verify`
    /// checks them.
    pub(super) cosigners: Vec<String>,
    /// The attestation, if its receipt was there already.
    #[serde(skip)]
    repeated: Option<Box<Attestation>>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let mut anchor = signers::read(arguments.policy.as_deref(), arguments.council.as_deref(), None)?;
    output.complain_of(arguments.idle_flags());
    let mut failures = Failures { output, of_several: false, first: OnceLock::new() };
    let mut rounds = Rounds::of(arguments, &mut failures)?;
    failures.of_several |= rounds.left() > 1;
    if arguments.print_dsse {
        while rounds.left() > 0 {
            for prepared in rounds.prepare(&failures)? {
                output.print(&prepared.attestation.to_envelope());
            }
        }
        return failures.outcome();
    }
    let policy = anchor.as_ref().map(signers::present_policy).transpose()?;
    let client = super::client::for_log(arguments.node.as_deref(), policy.as_ref(), TIMEOUT)?;
    let (mut prepared, sent) =
        (Vec::new(), if failures.of_several { Sent::OtherFiles } else { Sent::Nothing });
    let (runtime, interruption) = (super::runtime()?, Interruption::default());
    if rounds.left() > 1 {
        interruption.watch(&runtime);
    }
    while prepared.is_empty() && rounds.left() > 0 {
        prepared = rounds.prepare(&failures)?;
        check_places(&mut prepared, sent, &failures, (&runtime, &interruption));
    }
    let shows_names = arguments.dsse.is_none() && !arguments.no_names && !arguments.writes_manifests();
    if shows_names && !prepared.is_empty() && !have_receipts(&prepared) {
        output.complain(
            "what is attested is public for ever: the names and digests of the files, and who attests; \
             --no-names leaves the file names out",
        );
    }
    if let Some(anchor) = anchor.as_mut().filter(|_| !prepared.is_empty()) {
        check_log(&client, anchor)?;
    }
    submit_all(&client, prepared, rounds, anchor.as_ref(), &failures, (&runtime, &interruption))?;
    failures.outcome()
}

/// Checks that the node's log satisfies the anchor before anything becomes public: otherwise its receipts would
/// be worth nothing here. A history learns the later epochs.
pub(super) fn check_log(client: &Client, anchor: &mut Anchor) -> Result<(), Failure> {
    let runtime = super::runtime()?;
    if anchor.history().is_some()
        && let Ok(offered) = runtime.block_on(fetch_history(client))
    {
        anchor
            .extend(offered)
            .map_err(|failure| failure.map(|reason| format!("{client}: {reason}; nothing was sent")))?;
    }

    let mut answer = runtime.block_on(client.get("/checkpoint"))?;
    if answer.status.as_u16() == 404 {
        // The node may be waiting for its witnesses.
        answer = runtime.block_on(client.get("/checkpoint?certified"))?;
    }
    // Nodes of earlier versions have no checkpoint while their log is empty.
    if answer.status.as_u16() == 404 {
        return Ok(());
    }
    let checkpoint = answer.success()?;
    let wrong = |error: &dyn std::fmt::Display| {
        Failure::False(format!("the node's log does not satisfy the policy: {error}; nothing was sent"))
    };
    let note = Note::parse(&checkpoint).map_err(|error| wrong(&error))?;
    let policy = &signers::policy_for(anchor, &note).map_err(|error| wrong(&error))?;
    match policy.check(&note) {
        // Nobody cosigns an empty log.
        Err(EndorsementError::NoQuorum { .. })
            if Checkpoint::parse(note.text())
                .is_ok_and(|checkpoint| checkpoint.size() == TreeSize::EMPTY) =>
        {
            Ok(())
        }
        Err(error @ (EndorsementError::NoQuorum { .. } | EndorsementError::NoLogSignature(_))) => {
            let fits = runtime.block_on(crate::history::anchor::begins_next_epoch(client, policy, &note));
            if fits {
                Ok(())
            } else {
                Err(wrong(&format!("{error}; {}", crate::history::anchor::OTHER_EPOCH_ADVICE)))
            }
        }
        verdict => verdict.map(|_| ()).map_err(|error| wrong(&error)),
    }
}

/// Returns true if there are receipts in one of these directories: then somebody has attested there before, and
/// knows the consequences.
fn have_receipts(prepared: &[Prepared]) -> bool {
    let directories: BTreeSet<&Path> = prepared.iter().map(|prepared| directory_of(&prepared.file)).collect();
    directories.into_iter().any(|dir| place::has_receipts(dir).unwrap_or(false))
}

/// Attests one file and writes its receipt, for the demonstration.
pub(super) async fn attest_one(
    client: &Client,
    attestor: &Attestor,
    file: &Path,
) -> Result<Attested, Failure> {
    let claim = Claim { predicate_type: DEFAULT_PREDICATE_TYPE.into(), predicate: None, with_names: true };
    let attestation = attestor.attest(file, &files::digest(file)?, &claim)?;
    let prepared = Prepared { file: file.into(), place: Place::beside(file), attestation };
    let body = prepared.attestation.to_envelope().into_bytes();
    let answer = client.post("/api/v1/attestations?wait=receipt", "application/json", body).await?;
    let mut outcomes =
        receipts::keep_all(receipts::draft_all(vec![prepared], &lines_of(&answer.success()?), None), None);
    outcomes.pop().unwrap_or_else(|| Err(Failure::Unreachable("the node gave no answer".into())))
}
