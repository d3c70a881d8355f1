//! `jurat withdraw`

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use clap::{Args, builder::NonEmptyStringValueParser};
use jurat_attest::{Attester, Digest, Submitted, Target, Vkey, Warning, Withdrawal, Yank};
use jurat_log::Receipt;
use jurat_text::{Command, names};
use jurat_verify::rules::shortened;
use serde::Serialize;

use crate::{
    Failure,
    files::{attest::warn_of_file_name, readers_view},
    shared::{
        confirmation::{ask, can_ask, confirm},
        context::Context,
        defaults::TypedNode,
        files,
        keys::{passphrase::PassphraseArguments, signer},
        output::Output,
    },
};

/// Withdraw your statements about files, or one statement, publicly and permanently
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat withdraw photo.jpg --reason staged --key ana.key --node http://127.0.0.1:8100\n\
    withdraws all your plain statements about the photo, whatever their captions. A finding is\n\
    withdrawn only by its receipt.\n\
    A photo is withdrawn in all its sizes, with your earlier statements about each. Similar photos, and\n\
    those that share a size, are only listed. If a colleague's statement or a folder's manifest keeps\n\
    the file trusted, the command exits with 1, and prints the command that finishes the job.\n\n\
    Example: jurat withdraw dist --reason 'Use 1.4.1' --key release.key\n\
    withdraws the folder's manifest, and each file in it that has a receipt.\n\n\
    To correct a caption, just attest again. To withdraw one statement, name its\n\
    receipt, such as photo.jpg.jurat. Statements stay in the log. 'jurat find' and 'jurat verify'\n\
    show that they were withdrawn."
)]
pub(crate) struct Arguments {
    /// Files, folders, digests as [NAME@]sha256:HEX, - for standard input, or the receipts of single statements
    #[arg(value_name = "RECEIPT|FILE", required = true)]
    files: Vec<PathBuf>,
    /// The reason, which readers are shown; public for ever
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    reason: String,
    /// Retract the file for your whole federation: every key, caption and size. Without an admin key, it withdraws
    /// only your statements. Exits with 1 if any statement stays
    #[arg(long)]
    colleagues: bool,
    /// The key that signed the statement, or an admin key of its federation; a node's directory has its admin key
    #[arg(short, long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// The node to send it to, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// Where to write the withdrawal's receipt; with several statements, only the latest one's
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// A logged withdrawal, as `--json` prints it.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Logged {
    /// The file, folder, digest or receipt that led to the statement.
    file: String,
    /// The statement's place in the log.
    withdrawn_index: u64,
    /// The withdrawal's place in the log.
    index: u64,
    /// Its leaf hash.
    leaf_hash: String,
    /// The [digest](formats.md#withdrawals) under which readers look it up.
    subject: String,
    /// The statements by other keys of the signer's federation that still vouch for the file.
    still_standing: Vec<StillStanding>,
    /// The receipts at hand whose statements are withdrawn. Offline, they still vouch for the file.
    withdrawn_receipts: Vec<String>,
    /// The author's standing photos that resemble the withdrawn one, the nearest first. They may be other frames.
    look_alikes: Vec<LookAlike>,
    /// The statements about the author's other photos that share a size with the withdrawn one. They stay.
    other_photos: Vec<OtherPhoto>,
}

/// A photo that only shares a size.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct OtherPhoto {
    /// Its statement's place in the log.
    index: u64,
    /// Its signer's vkey.
    attestor: String,
    /// The name under which its original was signed, if that is public.
    name: Option<String>,
    /// The digest of its original, as 64 hex digits.
    sha256: String,
}

impl OtherPhoto {
    fn of(warning: &Warning) -> Option<Self> {
        let Warning::OtherPhoto { index, attestor, name, digest, .. } = warning else { return None };
        Some(Self {
            index: *index,
            attestor: attestor.to_string(),
            name: name.clone(),
            sha256: digest.to_string(),
        })
    }
}

/// A photo that is not withdrawn.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct LookAlike {
    /// Its statement's place in the log.
    index: u64,
    /// Its signer's vkey.
    attestor: String,
    /// The name under which it was signed, if that is public.
    name: Option<String>,
    /// The digest of its original, as 64 hex digits.
    sha256: String,
    /// Number of bits in which the hashes differ, of 256.
    distance: u32,
}

impl LookAlike {
    fn of(warning: &Warning) -> Option<Self> {
        let Warning::LookAlike { index, attestor, name, digest, distance, .. } = warning else { return None };
        Some(Self {
            index: *index,
            attestor: attestor.to_string(),
            name: name.clone(),
            sha256: digest.to_string(),
            distance: *distance,
        })
    }
}

/// A statement of a colleague or an earlier key.
#[derive(Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct StillStanding {
    /// Its place in the log.
    index: u64,
    /// Its signer's vkey.
    attestor: String,
    /// Its caption, or null.
    caption: Option<String>,
}

impl StillStanding {
    fn of(warning: &Warning, own: &Vkey) -> Option<Self> {
        let (index, attestor, caption) = match warning {
            Warning::StillStands { index, attestor, caption, .. } => (index, attestor, caption),
            Warning::OtherPhoto { index, attestor, caption, is_former: false, .. }
                if attestor.key() != own.key() =>
            {
                (index, attestor, caption)
            }
            _ => return None,
        };
        Some(Self { index: *index, attestor: attestor.to_string(), caption: caption.clone() })
    }
}

/// The arguments, with the key and the nodes in force.
struct WithdrawalRequest<'a> {
    arguments: &'a Arguments,
    key: &'a Path,
    nodes: String,
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let key = context.attestor_key(arguments.key.as_ref())?;
    let request = &WithdrawalRequest { arguments, key, nodes: context.nodes(&arguments.node)? };
    warn_of_file_name("--reason", &arguments.reason, output);
    let Yank { paths, left_out, .. } = Yank::of(&files::with_input_hashed(&arguments.files)?)?;
    if arguments.out.is_some() && paths.len() > 1 {
        return Err(Failure::Usage("-o is for the withdrawal of one file; nothing was sent".into()));
    }
    output.complain_of(left_out.as_ref().map(ToString::to_string));
    let council = context.council(&request.nodes, None)?;
    let attester = Attester::new(signer::open(request.key, &arguments.passphrase)?, council);
    let [path] = paths.as_slice() else {
        context.check_nodes()?;
        return withdraw_all(&attester, &paths, request, output);
    };

    let (withdrawal, is_offer_taken) = choose(&attester, path, request, output)?;
    context.check_nodes()?;
    if let (Some(out), Some(latest)) = (&arguments.out, withdrawal.targets.last()) {
        check_place(out, latest)?;
    }

    warn_ahead(&withdrawal, "", output);
    if !is_offer_taken && !withdrawal.targets.is_empty() {
        if readers_view::is_wanted(output) || can_ask() {
            warn_of_old_captions(&withdrawal, output);
        }
        confirm(&announce(&withdrawal))?;
    }
    let mut concerned = Concerned::default();
    concerned.add(path, &withdrawal);
    let result = report(withdrawal.send(), (path, ""), request, output);
    concerned.show(&attester, output);
    result
}

/// The files whose verdicts a person is shown afterwards, and the paths that may be theirs.
#[derive(Default)]
struct Concerned {
    digests: Vec<Digest>,
    paths: Vec<PathBuf>,
}

impl Concerned {
    fn add(&mut self, path: &Path, withdrawal: &Withdrawal<'_>) {
        self.digests.extend(&withdrawal.files);
        self.paths.extend(withdrawal.receipts.iter().map(|receipt| receipt.with_extension("")));
        self.paths.push(path.into());
    }

    fn show(&self, attester: &Attester, output: Output) {
        if readers_view::is_wanted(output) {
            readers_view::after_withdrawal(attester, &self.digests, &self.paths, output);
        }
    }
}

/// Withdraws several files after one question. A failure doesn't stop the others, since each is a bad download.
fn withdraw_all(
    attester: &Attester,
    paths: &[PathBuf],
    request: &WithdrawalRequest<'_>,
    output: Output,
) -> Result<(), Failure> {
    let list: Vec<_> = paths.iter().map(|path| format!("  {}", names::shown(path))).collect();
    let whose = if request.arguments.colleagues { "Your federation's" } else { "Your" };
    confirm(&format!("{whose} statements about these will be withdrawn, publicly:\n{}", list.join("\n")))?;

    let mut failures = Vec::new();
    let mut concerned = Concerned::default();
    let each = |path: &Path, submitted: Result<Submitted<'_>, Failure>| {
        let label = names::shown(path) + ": ";
        let result = submitted.and_then(|submitted| {
            warn_ahead(submitted.withdrawal(), &label, output);
            concerned.add(path, submitted.withdrawal());
            report(submitted, (path, &label), request, output)
        });
        if let Err(failure) = result {
            output.complain(&format!("{label}{failure}"));
            failures.push(failure);
        }
    };
    if request.arguments.colleagues {
        attester.retract_many(paths, &request.arguments.reason, each);
    } else {
        attester.withdraw_many(paths, &request.arguments.reason, each);
    }
    concerned.show(attester, output);

    let summary = format!("{} of {} files were not fully withdrawn", failures.len(), paths.len());
    match failures.as_slice() {
        [] => Ok(()),
        all if all.iter().all(Failure::is_inconclusive) => Err(Failure::Incomplete(summary)),
        _ => Err(Failure::Rejected(summary)),
    }
}

/// Returns true if a warning names work that is left. It comes last, where nobody takes the result for the end of it.
const fn is_left_to_do(warning: &Warning) -> bool {
    matches!(
        warning,
        Warning::StillStands { .. }
            | Warning::OtherPhoto { .. }
            | Warning::LookAlike { .. }
            | Warning::ListedInFolder(_)
    )
}

fn warn_ahead(withdrawal: &Withdrawal<'_>, label: &str, output: Output) {
    let mut warnings: Vec<_> = withdrawal.warnings.iter().filter(|it| !is_left_to_do(it)).collect();
    if readers_view::is_wanted(output) {
        // Each caption of a photo would repeat this.
        warnings.dedup_by(|one, other| {
            matches!((one, other), (Warning::SeveralFiles(_), Warning::SeveralFiles(_)))
        });
    }
    output.complain_of(warnings.iter().map(|warning| format!("{label}{warning}")));
}

/// Prints what was logged, each line after the `label`, and the work that is left.
fn report(
    submitted: Submitted<'_>,
    (path, label): (&Path, &str),
    request: &WithdrawalRequest<'_>,
    output: Output,
) -> Result<(), Failure> {
    let withdrawal = submitted.withdrawal();
    let names_admin = withdrawal.needs_admin && (withdrawal.is_partial() || readers_view::is_wanted(output));
    let first_file = withdrawal.files.first().copied();
    let own = withdrawal.signer();
    let standing: Vec<_> = withdrawal.warnings.iter().filter(|it| is_left_to_do(it)).cloned().collect();
    let receipts = withdrawal.receipts.clone();
    let are_several = withdrawal.targets.len() > 1;
    let words = |target: &Target| match &target.caption {
        Some(caption) if are_several => format!("\n  caption  {}", shortened(caption)),
        _ => String::new(),
    };

    let latest = withdrawal.targets.last().map(|target| target.index);
    let mut receipt_of_latest = None;
    let result = submitted.finish(|target, logged| {
        let withdrawn = Logged {
            file: path.to_string_lossy().into(),
            withdrawn_index: target.index,
            index: logged.index,
            leaf_hash: logged.leaf_hash,
            subject: target.subject.to_string(),
            still_standing: standing.iter().filter_map(|warning| StillStanding::of(warning, own)).collect(),
            other_photos: standing.iter().filter_map(OtherPhoto::of).collect(),
            look_alikes: standing.iter().filter_map(LookAlike::of).collect(),
            withdrawn_receipts: receipts.iter().map(|path| path.to_string_lossy().into()).collect(),
        };
        output.result(&withdrawn, || {
            format!(
                "{label}entry {} is withdrawn by entry {}{}",
                target.index,
                withdrawn.index,
                words(&target)
            )
        });
        receipt_of_latest = (Some(target.index) == latest).then_some(logged.receipt);
    });
    // Each caption of another photo would repeat its line.
    let mut originals = BTreeSet::new();
    let lines = standing.iter().filter(|warning| match warning {
        Warning::OtherPhoto { digest, .. } => originals.insert(*digest),
        _ => true,
    });
    output.complain_of(lines.map(|warning| match warning {
        Warning::StillStands { index, attestor, .. } if names_admin => {
            format!("entry {index} of {} still vouches for the file", shortened(attestor.name().as_str()))
        }
        Warning::OtherPhoto { attestor, digest, .. } => {
            format!(
                "{warning}; to withdraw it too:{}",
                other_photos_command(request, digest, attestor.key() == own.key()).line()
            )
        }
        Warning::ListedInFolder(manifest) => {
            let command = Command::new("jurat withdraw").path(manifest, "MANIFEST");
            format!(
                "{warning}:{}",
                with_options(command, request).path_option("--key", request.key, "KEY").line()
            )
        }
        _ => warning.to_string(),
    }));
    if let (Some(out), Some(receipt)) = (&request.arguments.out, receipt_of_latest) {
        files::write_whole(out, receipt.as_bytes())?;
    }
    if names_admin {
        output.complain(&format!(
            "to retract it for the whole federation, an admin runs:{}",
            admins_command(request, first_file.as_ref(), path).line()
        ));
    }
    result
}

/// Prepares the withdrawal. Also returns true if the user has agreed to a wider one than the command line asks for.
fn choose<'a>(
    attester: &'a Attester,
    path: &Path,
    request: &WithdrawalRequest<'_>,
    output: Output,
) -> Result<(Withdrawal<'a>, bool), Failure> {
    let reason = &request.arguments.reason;
    if request.arguments.colleagues {
        return Ok((attester.prepare_retraction(path, reason)?, false));
    }
    let own = attester.prepare_withdrawal(path, reason);
    // Whoever names a receipt means that one statement.
    let is_receipt = path.extension().is_some_and(|extension| extension == "jurat");
    if can_ask()
        && !is_receipt
        && let Ok(whole) = attester.prepare_retraction(path, reason)
    {
        let chosen = own.as_ref().map_or(&[][..], |own| &own.targets);
        let is_wider =
            whole.targets.iter().any(|target| chosen.iter().all(|it| it.subject != target.subject));
        if is_wider && !whole.warnings.contains(&Warning::AlreadyWithdrawn) {
            warn_of_old_captions(&whole, output);
            let offer = format!(
                "Other statements of your federation would keep the file or one of its sizes trusted. With --colleagues:\n{}\n\
                 This can't be undone. Withdraw all of these?",
                announce(&whole)
            );
            if ask(&offer)? {
                return Ok((whole, true));
            }
        }
    }
    Ok((own?, false))
}

fn announce(withdrawal: &Withdrawal<'_>) -> String {
    let mut lines = Vec::new();
    let fate = if withdrawal.warnings.contains(&Warning::AlreadyWithdrawn) {
        "is withdrawn already. If your reason is new, it will be added"
    } else {
        "will be withdrawn"
    };
    for target in &withdrawal.targets {
        lines.push(format!("Entry {} {fate}, publicly.", target.index));
        if withdrawal.targets.len() > 1 {
            if !target.names.is_empty() {
                let names: Vec<_> = target.names.iter().map(|name| shortened(name)).collect();
                lines.push(format!("  about    {}", names.join(", ")));
            }
            lines.extend(target.caption.iter().map(|caption| format!("  caption  {}", shortened(caption))));
        }
    }
    if withdrawal.warnings.iter().any(Warning::is_remainder) {
        lines.push("Other statements will still vouch for the file or one of its sizes.".into());
    }
    lines.join("\n")
}

fn warn_of_old_captions(withdrawal: &Withdrawal<'_>, output: Output) {
    match withdrawal.returning_captions() {
        Ok(captions) => output.complain_of(
            captions
                .iter()
                .map(|caption| format!("an older caption will return: \"{}\"", shortened(caption))),
        ),
        Err(failure) => {
            output.complain(&format!("can't tell whether an older caption will return: {failure}"));
        }
    }
}

/// Names the file by its digest if that is public, since the admin may not have the file.
fn admins_command(request: &WithdrawalRequest<'_>, digest: Option<&Digest>, path: &Path) -> Command {
    let command = match digest {
        Some(digest) => by_digest(digest),
        None => Command::new("jurat withdraw").path(path, "FILE"),
    };
    with_options(command.flag("--colleagues"), request).flag("--key ADMIN.key")
}

/// Returns the command that withdraws the photo with an original, which is the key's own or else a colleague's.
fn other_photos_command(request: &WithdrawalRequest<'_>, original: &Digest, is_own: bool) -> Command {
    if !is_own && !request.arguments.colleagues {
        return admins_command(request, Some(original), Path::new(""));
    }
    let command = by_digest(original);
    let command = if request.arguments.colleagues { command.flag("--colleagues") } else { command };
    with_options(command, request).path_option("--key", request.key, "KEY")
}

fn by_digest(digest: &Digest) -> Command {
    Command::new("jurat withdraw").operand(format!("sha256:{digest}"), "DIGEST")
}

fn with_options(command: Command, request: &WithdrawalRequest<'_>) -> Command {
    command.option("--reason", &request.arguments.reason, "TEXT").option("--node", &request.nodes, "URL")
}

fn check_place(out: &Path, target: &Target) -> Result<(), Failure> {
    let envelope = target.withdrawal.to_envelope();
    let is_same =
        |there: &[u8]| Receipt::parse(there).is_ok_and(|there| there.extra() == envelope.as_bytes());
    Ok(files::check_place(out, "the receipt of this withdrawal", is_same)?)
}
