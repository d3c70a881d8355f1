//! `jurat verify`

mod absence;
mod answer;
mod checkpoints;
mod indirect;
pub(crate) mod leaf;
pub(crate) mod lines;
mod manifest_report;
mod pack;
mod paths;
mod printing;
pub(crate) mod subject;
mod total;
mod trust;
mod words;

use std::{
    ffi::{OsStr, OsString},
    num::NonZeroUsize,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{Failed, MAX_RECEIPT_BYTES, Policy, Verified, verify_receipt};
use jurat_trust::FederationId;

pub(crate) use self::trust::Trust;
use crate::{
    Failure,
    shared::{
        context::Context, defaults::TypedNode, files, history::TypedNetwork, keys::public_key::PublicKey,
        operation_arguments::federation_id, output::Output, target::Demand,
    },
};

/// Flags that are about a file's signers, and so make no sense with a proof that it has none.
const RECEIPT_FLAGS: [&str; 17] = [
    "at_least",
    "any_signer",
    "online",
    "strict",
    "pack",
    "manifest",
    "receipts",
    "checksums",
    "exclude",
    "federation",
    "node",
    "recursive",
    "attestor",
    "predicate_type",
    "receipt",
    "leaf",
    "registry",
];

/// Check that a signer you trust vouches for files
#[derive(Debug, Default, Clone, Args)]
#[command(override_usage = "jurat verify [OPTIONS] [FILE]...")]
#[command(after_help = "Example, after 'jurat use URL --attestor desk.pub': jurat verify report.pdf\n\
    reads the receipt in report.pdf.jurat, and asks the log for withdrawals, findings and thefts.\n\
    The exit code is 0 if the file is trusted, 3 if it can't be checked, and otherwise 1.\n\n\
    Example: jurat verify -r reports --council council.json --attestor desk.pub\n\
    checks every file in reports without settings. It knows no node, and so works offline.\n\n\
    Example: jurat verify report.pdf --absent --proof report.proof --policy council.policy\n\
    checks a proof from 'jurat find --prove'; exit code 1 if the file was attested.\n\n\
    Example: jurat verify --leaf 3a5f... --receipt letter.jurat --policy council.policy\n\
    checks that the log has the commitment of a message; 'jurat log prove INDEX -o letter.jurat' makes\n\
    the receipt.\n\n\
    A council.json is verified from its genesis: compare the network's id with the one that you know, or\n\
    give --network.")]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Arguments {
    /// The attested files, their receipts, directories, packs, digests as [NAME@]sha256:HEX, or - for standard input
    #[arg(value_name = "FILE", required_unless_present_any = ["leaf", "checksums"])]
    files: Vec<PathBuf>,
    /// Check the files in the directories, except links, hidden files, and unattested thumbnails and files in recycle
    /// bins; implied for a directory without a manifest
    #[arg(short, long, conflicts_with_all = ["receipt", "leaf", "proof"])]
    recursive: bool,
    /// Check the files inside a ZIP that 'jurat pack' wrote, or inside its unpacked folder
    #[arg(long, conflicts_with_all = ["receipt", "receipts", "leaf", "proof"])]
    pack: bool,
    /// Trust this vkey or public key file, in place of the signers in your settings; repeatable
    #[arg(long, value_name = "VKEY", conflicts_with = "leaf")]
    attestor: Vec<OsString>,
    /// Trust the attestors of this federation, whom only the log or a pack can name; repeatable
    #[arg(long, value_name = "ID", conflicts_with = "leaf", value_parser = federation_id)]
    federation: Vec<FederationId>,
    /// Also trust whoever signed the receipt, if you want only a date; anybody can get a receipt
    #[arg(long, conflicts_with = "leaf")]
    any_signer: bool,
    /// Demand that this many trusted authors vouch for each file; all keys of a federation are one author
    #[arg(long, value_name = "N", conflicts_with_all = ["leaf", "any_signer"])]
    at_least: Option<NonZeroUsize>,
    /// Demand a statement of this predicate type, a URI, in place of a plain one
    #[arg(long = "type", value_name = "URI", conflicts_with = "leaf")]
    predicate_type: Option<String>,
    /// The receipt, if it is not in FILE.jurat
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
    /// The directory of receipts and manifests from 'jurat attest -o'
    #[arg(long, value_name = "DIR", conflicts_with_all = ["receipt", "leaf", "proof"])]
    receipts: Option<PathBuf>,
    /// The manifest that lists the file or folder, if it is not in FILE.jurat.json
    #[arg(long, value_name = "FILE", conflicts_with_all = ["leaf", "proof"])]
    manifest: Option<PathBuf>,
    /// Check the files in a list such as SHA256SUMS; one that isn't there is judged by its digest
    #[arg(long, value_name = "FILE", conflicts_with_all = ["receipt", "manifest", "leaf", "proof"])]
    checksums: Option<PathBuf>,
    /// Skip a name such as '*.tmp', or a path relative to the given or current directory; a manifest has its own signed
    /// patterns
    #[arg(long, value_name = "PATTERN", conflicts_with_all = ["leaf", "proof"])]
    exclude: Vec<String>,
    /// Instead of a file, check the receipt against the leaf hash of an entry of any kind, such as the
    /// commitment that 'jurat dm send --ordered' prints
    #[arg(long, value_name = "HASH", requires = "receipt", conflicts_with_all = ["files", "proof", "registry"], value_parser = files::parse_digest)]
    leaf: Option<Digest>,
    /// Also check this inclusion proof from 'jurat find --prove', or with --absent a proof of absence
    #[arg(long, value_name = "FILE")]
    proof: Option<PathBuf>,
    /// The proof must show that nobody attested the file
    #[arg(long, requires = "proof", conflicts_with_all = RECEIPT_FLAGS)]
    absent: bool,
    /// With --absent: also scan this log; needed if its first rules allowed attestations without SHA-256
    #[arg(long, value_name = "URL|DIR", requires = "absent", conflicts_with_all = RECEIPT_FLAGS)]
    log: Option<String>,
    /// The council's policy, from 'jurat council policy'
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// The council's history, from a node's /api/v1/council; verifies receipts of every epoch. --policy adds
    /// its outside witnesses
    #[arg(short = 'c', long, value_name = "COUNCIL.json")]
    council: Option<PathBuf>,
    /// Require this network id, as hex or quoted words
    #[arg(long, value_name = "ID", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// Tell no node about a file: read the whole log at this URL or in this directory
    #[arg(long, value_name = "URL|DIR")]
    registry: Option<OsString>,
    /// Like --online, with this node; a log under registry rules 1 to 4 needs --registry
    #[arg(long, value_name = "URL", conflicts_with_all = ["leaf", "registry"])]
    node: Vec<TypedNode>,
    /// Also demand that each file has its signed name, and skip nothing in a directory unless it is excluded
    #[arg(long, conflicts_with = "leaf")]
    strict: bool,
    /// Also ask about files without a receipt; the node learns their digests
    #[arg(long)]
    online: bool,
    /// Send nothing, and so miss withdrawals, findings and thefts
    #[arg(long, conflicts_with_all = ["online", "node", "registry", "log"])]
    offline: bool,
    /// Report every check of each receipt
    #[arg(long)]
    details: bool,
}

impl Arguments {
    fn keys(&self) -> Result<Vec<VerifyingKey>, Failure> {
        self.attestor.iter().map(|key| public_key("--attestor", key).map(|read| read.key)).collect()
    }
}

/// Checks one receipt under a policy. The outer error means that a file can't be read.
pub(crate) fn verify(
    file: &Path,
    receipt: &Path,
    policy: &Policy,
) -> Result<Result<Verified, Failed>, Failure> {
    let digest = files::digest(file)?;
    let receipt = files::read_up_to(receipt, MAX_RECEIPT_BYTES + 1, "receipt")?;
    Ok(verify_receipt(&receipt, &digest, policy))
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    if arguments.receipt.is_some() && arguments.files.len() > 1 {
        return Err(Failure::Usage("--receipt is for one file; several have theirs in FILE.jurat".into()));
    }
    Trust::new(context, arguments, Demand::Required).check_usage()?;
    let arguments = &Arguments { files: files::with_input_hashed(&arguments.files)?, ..arguments.clone() };
    let trust = &Trust::new(context, arguments, Demand::Required);
    if let (Some(leaf), Some(receipt)) = (&arguments.leaf, &arguments.receipt) {
        return leaf::run(leaf, receipt, trust, output);
    }
    if let Some(proof) = &arguments.proof {
        let [what] = arguments.files.as_slice() else {
            return Err(Failure::Usage("--proof is for one file".into()));
        };
        return subject::run(what, proof, trust, output);
    }
    paths::run(trust, output)
}

/// Reads a typed key, or one in a file. The typed text is repeated only if it is a file's name, and so no private key.
pub(crate) fn public_key(flag: &str, key: &OsStr) -> Result<PublicKey, Failure> {
    PublicKey::read(key).map_err(|failure| {
        let path = Path::new(key);
        // Keys have a plus sign or no dot, and tokens a long end.
        let is_file_name =
            path.extension().is_some_and(|end| end.len() <= 8) && !key.as_encoded_bytes().contains(&b'+');
        let cause = match path.metadata() {
            Ok(_) => format!("; {failure}"),
            Err(error) if is_file_name => format!("; {}", files::unreadable(path, &error)),
            Err(_) => "; there is no such file".into(),
        };
        Failure::Usage(format!(
            "{flag} takes a public key, as 'jurat keygen' prints it: NAME+ID+KEY, or a file with one{cause}"
        ))
    })
}
