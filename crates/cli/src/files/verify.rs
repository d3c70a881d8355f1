//! `jurat verify`

mod absence;
mod answer;
mod checkpoints;
mod indirect;
mod leaf;
pub(crate) mod lines;
mod manifest_report;
mod pack;
mod paths;
mod printing;
mod subject;
mod total;
mod trust;
mod words;

use std::{
    ffi::{OsStr, OsString},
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
        context::Context, files, history::TypedNetwork, keys::public_key::PublicKey,
        operation_arguments::federation_id, output::Output, target::Demand,
    },
};

/// Flags that make sense only with receipts, and not with a proof.
const RECEIPT_FLAGS: [&str; 14] = [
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

/// Verify who signed files and when; with --online, also their current status
#[derive(Debug, Default, Args)]
#[command(override_usage = "jurat verify [OPTIONS] [FILE]...")]
#[command(after_help = "Example, after 'jurat use URL': jurat verify report.pdf --online\n\
    reads the receipt in report.pdf.jurat, and queries the log for the file's status. It accepts only\n\
    the signers that you trust. Exit code 1 if the receipt is invalid, 3 if it can't be checked.\n\n\
    Example: jurat verify report.pdf --policy council.policy\n\
    checks the receipt without settings and without a network.\n\n\
    Example: jurat verify -r reports --policy council.policy --attestor lab.example/ana+89cbea76+AWIS...\n\
    checks that this key attested every file in reports.\n\n\
    Example: jurat verify report.pdf --absent --proof report.proof --policy council.policy\n\
    checks a proof from 'jurat find --prove'; exit code 1 if the file was attested.\n\n\
    Example: jurat verify --leaf 3a5f... --receipt letter.jurat --policy council.policy\n\
    checks that the log has the commitment of a message; 'jurat log prove INDEX -o letter.jurat' makes\n\
    the receipt.\n\n\
    Example: jurat verify report.pdf --strict --attestor desk.pub --council council.json \\\n    \
    --node http://127.0.0.1:8100\n\
    exits with 0 only if this key vouches for the file today: no withdrawal, finding or theft.\n\n\
    A council.json is verified from its genesis: compare the network's id with the one that you know, or\n\
    give --network.")]
#[command(group = clap::ArgGroup::new("asked").multiple(true))]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag")]
pub(crate) struct Arguments {
    /// The attested files, their receipts, directories, packs, or digests as sha256:HEX
    #[arg(value_name = "FILE", required_unless_present_any = ["leaf", "checksums"])]
    files: Vec<PathBuf>,
    /// Check every file in the directories, except receipts, links, hidden files and, without --strict, unattested
    /// thumbnails and files in recycle bins; implied for a directory without a manifest
    #[arg(short, long, conflicts_with_all = ["receipt", "leaf", "proof"])]
    recursive: bool,
    /// Check the files inside a ZIP that 'jurat pack' wrote, or inside its unpacked folder
    #[arg(long, group = "asked", conflicts_with_all = ["receipt", "receipts", "leaf", "proof"])]
    pack: bool,
    /// Accept only attestations by this vkey or public key file; if repeated, by any of them
    #[arg(long, value_name = "VKEY", conflicts_with_all = ["leaf", "proof"])]
    attestor: Vec<OsString>,
    /// Accept only attestations by the attestors of this federation, or by another pinned key
    #[arg(long, value_name = "ID", requires = "asked", conflicts_with_all = ["leaf", "proof"], value_parser = federation_id)]
    federation: Vec<FederationId>,
    /// Accept only this predicate type, a URI
    #[arg(long = "type", value_name = "URI", conflicts_with_all = ["leaf", "proof"])]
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
    /// Check the digests in a list such as SHA256SUMS; --strict also compares the files below its directory with them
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
    /// Verify this inclusion or absence proof from 'jurat find --prove', instead of a receipt
    #[arg(long, value_name = "FILE", conflicts_with = "receipt")]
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
    /// Like --online, but reveal no digest: read the whole log at this URL or in this directory
    #[arg(long, value_name = "URL|DIR", group = "asked", conflicts_with = "proof")]
    registry: Option<OsString>,
    /// Like --online, with this node; a log under registry rules 1 to 4 needs --registry
    #[arg(long, value_name = "URL", group = "asked", conflicts_with_all = ["leaf", "proof", "registry"])]
    node: Option<String>,
    /// For scripts: succeed only if each file is trusted, has the name it was signed under, and has a statement that
    /// is plain (at most a caption) or matches --type
    #[arg(long, conflicts_with_all = ["leaf", "proof"])]
    strict: bool,
    /// Query your default nodes for corrections, withdrawals, findings and thefts; one of them
    /// learns the file's digest
    #[arg(long, group = "asked")]
    online: bool,
    /// Report every check of each receipt (the default when piped)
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
    let trust = &Trust::new(context, arguments, Demand::Required);
    trust.check_usage()?;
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
