//! `jurat verify`

mod absence;
mod completeness;
mod finding;
mod indirect;
mod leaf;
mod lines;
mod manifest;
mod manifest_report;
mod matching;
mod named_signers;
mod pack;
mod pool;
mod subject;
mod targets;
mod verdict;

use std::{
    ffi::{OsStr, OsString},
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{
    Attestation, EndorsementError, Failed, MAX_RECEIPT_BYTES, Policy, Receipt, Verified,
    internal::CosignedTimes, verify_receipt,
};
use jurat_trust::{FederationId, KeyRole};

use super::{
    Failure, files,
    history::TypedNetwork,
    lookup::{Lookup, federation_of},
    operation_arguments::federation_id,
    output::Output,
    pack_file::Contents,
    public_key::PublicKey,
    registry::LogChoice,
    signers::{FailedCheck, Rule, Trust, checkpoint},
    withdrawal::Withdrawal,
};

pub(crate) use completeness::PackScope;
use matching::Matcher;
pub(crate) use pack::summarise_pack;
use targets::Targets;
use verdict::{Tally, Verdict};

/// Flags that make sense only with receipts, and not with a proof.
const RECEIPT_FLAGS: [&str; 13] = [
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
/// The reason for refusing a receipt that the log contradicts.
const FORKED: &str = "the receipt belongs to another history than this log, although both are signed: keep it as evidence of a fork";
/// The reason for refusing a proof in the place of a receipt.
const IS_PROOF: &str = "this is a proof from 'jurat find --prove', not a receipt: give it with --proof";
/// The limit of checking a folder file by file.
const INCOMPLETE: &str = "receipts of single files can't show that a folder is complete: a file deleted with its \
    receipt goes unnoticed. 'jurat attest --manifest' attests a folder as one thing";

/// Check receipts offline: who attested what, when, in which log, and who stands behind it
#[derive(Debug, Default, Args)]
#[command(after_help = "Example: jurat verify report.pdf --policy council.policy\n\
    reads the receipt in report.pdf.jurat; exit code 1 if it does not hold, 3 if it can't be checked.\n\n\
    Example: jurat verify -r reports --policy council.policy --attestor lab.example/ana+89cbea76+AWIS...\n\
    checks all that 'jurat attest -r reports' attested, and that this key did.\n\n\
    Example: jurat verify report.pdf --absent --proof report.proof --policy council.policy\n\
    checks a proof from 'jurat find --prove'; exit code 1 if the file was attested.\n\n\
    Example: jurat verify --leaf 3a5f... --receipt letter.jurat --policy council.policy\n\
    checks that the log has the commitment of a message; 'jurat log prove INDEX -o letter.jurat' makes the receipt.\n\n\
    Example: jurat verify report.pdf --council council.json --registry http://127.0.0.1:8100\n\
    also checks that the statement was not withdrawn, and reports who vouches for the key and whether it was revoked.\n\n\
    A council.json verifies from its genesis on: compare the network's id with the one that you know, or give --network.")]
#[command(group = crate::signers::required())]
pub(super) struct Arguments {
    /// The attested files, their receipts, directories, packs, or digests as sha256:HEX
    #[arg(value_name = "FILE", required_unless_present_any = ["leaf", "checksums"])]
    files: Vec<PathBuf>,
    /// Check every file in the directories, except receipts, links and hidden files; a directory without
    /// a manifest is always checked like this
    #[arg(short, long, conflicts_with_all = ["receipt", "leaf", "proof"])]
    recursive: bool,
    /// Check the files inside a ZIP that 'jurat pack' wrote
    #[arg(long, conflicts_with_all = ["receipt", "receipts", "leaf", "proof"])]
    pack: bool,
    /// Accept only attestations by this vkey, or the one in a file; if repeated, by any of them
    #[arg(long, value_name = "VKEY", conflicts_with_all = ["leaf", "proof"])]
    attestor: Vec<OsString>,
    /// Accept only attestations by the attestors of this federation, or by another pinned key
    #[arg(long, value_name = "ID", requires = "registry", conflicts_with_all = ["leaf", "proof", "node"], value_parser = federation_id)]
    federation: Vec<FederationId>,
    /// Accept only this predicate type, a URI
    #[arg(long = "type", value_name = "URI", conflicts_with_all = ["leaf", "proof"])]
    predicate_type: Option<String>,
    /// The receipt, if it is not in FILE.jurat
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
    /// The directory with the receipts and manifests, as 'jurat attest -o' wrote it
    #[arg(long, value_name = "DIR", conflicts_with_all = ["receipt", "leaf", "proof"])]
    receipts: Option<PathBuf>,
    /// The manifest that lists the file or folder, if it is not in FILE.jurat.json
    #[arg(long, value_name = "FILE", conflicts_with_all = ["leaf", "proof"])]
    manifest: Option<PathBuf>,
    /// Check the digests in a list such as SHA256SUMS, without reading the files
    #[arg(long, value_name = "FILE", conflicts_with_all = ["receipt", "manifest", "leaf", "proof"])]
    checksums: Option<PathBuf>,
    /// Leave out a name such as '*.tmp', or a path in the directory; a manifest has its own signed patterns
    #[arg(long, value_name = "PATTERN", conflicts_with_all = ["leaf", "proof"])]
    exclude: Vec<String>,
    /// Instead of a file, check the receipt against the leaf hash of an entry of any kind, such as the
    /// commitment that 'jurat dm send --ordered' prints
    #[arg(long, value_name = "HASH", requires = "receipt", conflicts_with_all = ["files", "proof", "registry"], value_parser = files::parse_digest)]
    leaf: Option<Digest>,
    /// Instead of a receipt, check this proof of what the log has about the file, or that it has
    /// nothing, as 'jurat find --prove' gets it
    #[arg(long, value_name = "FILE", conflicts_with = "receipt")]
    proof: Option<PathBuf>,
    /// The proof must show that nobody attested the file
    #[arg(long, requires = "proof", conflicts_with_all = RECEIPT_FLAGS)]
    absent: bool,
    /// With --absent: read this log, too, if it began when attestations needed no SHA-256 digest
    #[arg(long, value_name = "URL|DIR", requires = "absent", conflicts_with_all = RECEIPT_FLAGS)]
    log: Option<String>,
    /// The policy of the council, as 'jurat council policy' prints it
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Or the council's history, as a node serves it at /api/v1/council: right for receipts of every epoch
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "policy")]
    council: Option<PathBuf>,
    /// Refuse a history of any network but this one: its id, or its words in quotes
    #[arg(long, value_name = "ID", requires = "council", conflicts_with = "policy", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// Also check for withdrawals and revocations: reads the whole log at this URL or in this directory
    #[arg(long, value_name = "URL|DIR", conflicts_with = "proof")]
    registry: Option<OsString>,
    /// Or ask this node for a proof that the statement was not withdrawn; what it says of keys is not proven
    #[arg(long, value_name = "URL", conflicts_with_all = ["leaf", "proof", "registry"])]
    node: Option<String>,
}

/// Checks one receipt under a policy. The outer error means that a file can't be read.
pub(super) fn verify(
    file: &Path,
    receipt: &Path,
    policy: &Policy,
) -> Result<Result<Verified, Failed>, Failure> {
    let digest = files::digest(file)?;
    let receipt = files::read_up_to(receipt, MAX_RECEIPT_BYTES + 1, "receipt")?;
    Ok(verify_receipt(&receipt, &digest, policy))
}

/// The requirements for every receipt.
struct Demands<'a> {
    arguments: &'a Arguments,
    trust: Trust,
    /// The pinned keys.
    attestors: Vec<VerifyingKey>,
    /// The log of `--registry` or `--node`, or the reason why it can't be used.
    lookup: Option<Result<Lookup, Failure>>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    if arguments.receipt.is_some() && arguments.files.len() > 1 {
        return Err(Failure::Usage("--receipt is for one file; several have theirs in FILE.jurat".into()));
    }
    if let (Some(leaf), Some(receipt)) = (&arguments.leaf, &arguments.receipt) {
        return leaf::run(leaf, receipt, arguments, output);
    }
    if let Some(proof) = &arguments.proof {
        let [what] = arguments.files.as_slice() else {
            return Err(Failure::Usage("--proof is for one file".into()));
        };
        return subject::run(what, proof, arguments, output);
    }
    let attestors = arguments
        .attestor
        .iter()
        .map(|key| public_key("--attestor", key).map(|read| read.key))
        .collect::<Result<_, _>>()?;
    let mut targets = Targets::of(arguments)?;
    targets.left_out.report(output);
    matching::drop_renamed(&mut targets.list);

    let mut tally = Tally::default();
    let trust = match named_signers::read(arguments) {
        Ok(trust) => trust,
        Err(failure @ Failure::Usage(_)) => return Err(failure),
        // A policy that can't be read makes every file unverifiable.
        Err(failure) => {
            for target in &targets.list {
                let verdict = Verdict::unchecked(&target.file, "policy", failure.message().into());
                tally.count(&verdict);
                output.result(&verdict, || verdict.complaint());
            }
            return tally.outcome();
        }
    };
    let lookup = open_log(arguments, &trust, output);
    if let Some(Err(failure @ Failure::Usage(_))) = lookup {
        return Err(failure);
    }
    judge_all(targets, Demands { arguments, trust, attestors, lookup }, output)
}

/// Prints the verdicts on all packs, files and folders.
fn judge_all(mut targets: Targets, mut demands: Demands<'_>, output: Output) -> Result<(), Failure> {
    let mut tally = Tally::default();
    let mut report = |verdict: &Verdict, text: String| {
        tally.count(verdict);
        output.result(verdict, || text);
    };

    let arguments = demands.arguments;
    for path in &arguments.files {
        let is_bare = || targets.list.iter().any(|target| target.file == *path && target.is_bare());
        if !Contents::is_pack(path).unwrap_or_else(is_bare) {
            continue;
        }
        // Anyone can make a pack of true files, so it must not pass in place of a download that has no receipt.
        if !arguments.pack {
            output.complain(&format!(
                "{} looks like a pack: give --pack to check the files inside",
                crate::names::shown(path)
            ));
            continue;
        }
        pack::judge(path, &mut demands, &mut report);
        // A pack that was attested itself is also checked as a file.
        targets.list.retain(|target| target.file != *path || !target.is_bare());
    }
    let matcher = Matcher::new(&demands, targets.sidecars, output);
    for finding in targets.list.iter().flat_map(|target| matcher.judge(target)) {
        report(&finding.verdict, finding.describe());
    }

    if targets.has_walked {
        output.complain(INCOMPLETE);
    }
    if arguments.checksums.is_some() {
        output.complain("only the listed digests were checked; 'sha256sum -c' compares them with the files");
    }
    if tally.all == 0 {
        return Err(Failure::Unreachable("there is no file to check".into()));
    }
    tally.outcome()
}

/// Reads a typed key, or one in a file. The typed text is not repeated, since it could be a private key.
pub(crate) fn public_key(flag: &str, key: &OsStr) -> Result<PublicKey, Failure> {
    PublicKey::read(key).map_err(|_| {
        Failure::Usage(format!(
            "{flag} takes a public key, as 'jurat keygen' prints it: NAME+ID+KEY, or a file with one"
        ))
    })
}

/// Opens the log, if the user named one. Its signers are judged like those of the receipts.
fn open_log(arguments: &Arguments, trust: &Trust, output: Output) -> Option<Result<Lookup, Failure>> {
    let lookup = match &arguments.registry {
        Some(log) => {
            let council = arguments.council.clone().map(Into::into);
            Lookup::replay(
                log,
                &LogChoice::signed_by(arguments.policy.clone(), council, arguments.network),
                trust,
            )
        }
        None => Lookup::open(arguments.node.as_ref()?, Some(trust)),
    };
    if let Some(warning) = lookup.as_ref().ok().and_then(Lookup::staleness) {
        output.complain(&warning);
    }
    Some(lookup)
}

/// A genuine receipt that meets the requirements.
struct Holds {
    verified: Verified,
    rule: Rule,
    attestation: Attestation,
}

/// The result of checking one receipt.
enum Judged {
    Holds(Box<Holds>),
    /// The receipt is valid, but does not meet the requirements.
    Other(Verdict),
    /// The receipt belongs to a log that the policy doesn't list.
    Foreign(Verdict),
    Fails(Verdict),
}

impl Demands<'_> {
    fn judge_receipt(&self, file: &Path, receipt: &Path, sha256: &Digest) -> Judged {
        // Reading one byte more than the limit is enough to refuse the file.
        match files::read_up_to(receipt, MAX_RECEIPT_BYTES + 1, "receipt") {
            Ok(bytes) => {
                self.judge_bytes(file, receipt, &files::restore_signed(bytes, files::is_receipt), sha256)
            }
            Err(failure) => Judged::Fails(Verdict::unchecked(file, "receipt", failure.message().into())),
        }
    }

    fn judge_bytes(&self, file: &Path, receipt: &Path, bytes: &[u8], sha256: &Digest) -> Judged {
        let unchecked = |reason: &str| Judged::Fails(Verdict::unchecked(file, "receipt", reason.into()));
        let parsed = Receipt::parse(bytes).ok();
        let checkpoint = parsed.as_ref().and_then(|receipt| checkpoint(receipt.checkpoint()));
        let rule = match self.trust.rule(checkpoint.as_ref()) {
            Ok(Ok(rule)) => rule,
            Ok(Err(reason)) => return Judged::Fails(Verdict::bad(file, "epoch", reason)),
            Err(failure) => return unchecked(failure.message()),
        };
        let verified = match verify_receipt(bytes, sha256, &rule.policy) {
            Ok(verified) => verified,
            Err(failed) => {
                if matches!(failed, Failed::Subject { .. } | Failed::Envelope(_))
                    && let Some(reason) = indirect::explain(file, receipt, bytes)
                {
                    return Judged::Fails(Verdict::unchecked(file, "receipt", reason));
                }
                if let Some(advice) = self.trust.advice(&failed, checkpoint.as_ref()) {
                    crate::network::tell_once(advice);
                }
                let is_foreign = matches!(failed, Failed::Endorsement(EndorsementError::UnknownOrigin(_)));
                let FailedCheck { check, reason, checked } = self.trust.explain(&failed, checkpoint.as_ref());
                let reason = if subject::is_proof(bytes) { IS_PROOF.into() } else { reason };
                let mut verdict = Verdict::bad(file, check, reason);
                verdict.checked = checked;
                return if is_foreign { Judged::Foreign(verdict) } else { Judged::Fails(verdict) };
            }
        };
        if let Some((check, reason)) = self.missing(&verified) {
            return Judged::Other(Verdict::bad(file, check, reason));
        }
        match Attestation::from_envelope(parsed.as_ref().map(Receipt::extra).unwrap_or_default()) {
            Ok(attestation) => Judged::Holds(Box::new(Holds { verified, rule, attestation })),
            Err(error) => unchecked(&error.to_string()),
        }
    }

    /// Returns whether the signer's key is pinned, or `None` if only a log that can't be used could tell.
    fn is_pinned(&self, verified: &Verified) -> Option<bool> {
        let key = verified.attestor.key();
        let federations = &self.arguments.federation;
        if self.attestors.contains(key) || federations.is_empty() {
            return Some(self.attestors.contains(key));
        }
        let lookup = self.lookup.as_ref()?.as_ref().ok()?;
        if lookup.mismatch(&verified.endorsement.checkpoint).is_some() {
            return None;
        }
        let is_theirs =
            |record: &_| federation_of(record, KeyRole::Attestor).is_some_and(|id| federations.contains(id));
        Some(lookup.key(key).is_some_and(|record| is_theirs(&record.answer)))
    }

    /// Returns the requirement that a receipt does not meet.
    fn missing(&self, verified: &Verified) -> Option<(&'static str, String)> {
        let by = &verified.attestor;
        let has_pins = !self.attestors.is_empty() || !self.arguments.federation.is_empty();
        if has_pins && self.is_pinned(verified) == Some(false) {
            let reason = format!(
                "the file was attested by a key that calls itself {by}, not by an attestor that you asked for"
            );
            return Some(("attestor", reason));
        }
        None
    }

    /// Returns the verdict on a genuine receipt, with what the log says about it if the user named one.
    fn good(&self, file: &Path, holds: &Holds) -> Verdict {
        let Holds { verified, rule, attestation } = holds;
        let mut verdict = Verdict::good(file, holds);
        verdict.pinned = self.is_pinned(verified) == Some(true);

        let is_replayed = self.arguments.registry.is_some();
        let unknown = |verdict: Verdict, reason: &str| {
            if is_replayed {
                Verdict::unchecked(file, "registry", reason.into())
            } else {
                verdict.with_withdrawal(Withdrawal::unknown(reason))
            }
        };
        let lookup = match &self.lookup {
            None => return verdict,
            Some(Ok(lookup)) => lookup,
            Some(Err(Failure::False(reason))) if is_replayed => {
                return Verdict::bad(file, "registry", reason.clone());
            }
            Some(Err(failure)) => return unknown(verdict, failure.message()),
        };
        match lookup.has_in_history(&verified.endorsement.checkpoint) {
            Ok(true) => {}
            Ok(false) => return Verdict::bad(file, "history", FORKED.into()),
            Err(reason) => return unknown(verdict, &reason),
        }

        let existed_by =
            CosignedTimes::of(&verified.endorsement, &rule.policy).map(|times| times.no_later_than);
        verdict.attestor_key = lookup.standing(verified.attestor.key(), existed_by);
        verdict.erased_by = lookup.erased_by(verified);
        verdict.with_withdrawal(lookup.withdrawal(attestation))
    }
}
