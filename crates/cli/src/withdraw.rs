//! `jurat withdraw`

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use clap::{Args, builder::NonEmptyStringValueParser};
use jurat_client::ReceiptChecker;
use jurat_crypto::{KeyName, SecretKey, SignatureType};
use jurat_log::{
    Attestation, MAX_RECEIPT_BYTES, Receipt, Statement, Subject,
    internal::{WITHDRAWAL_TYPE, withdrawal_subject},
};
use jurat_verify::internal::{Evidence, check_withdrawable};
use serde::Serialize;
use serde_json::json;

use crate::{
    Failure, attest::Attestor, client::Client, files, log_source::node_source, names, operation::signing_key,
    output::Output, passphrase::PassphraseArguments,
};

const TIMEOUT: Duration = Duration::from_mins(1);

/// Withdraw a statement, publicly and for good
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat withdraw photo.jpg.jurat --reason 'wrong caption' --key ana.key --node http://127.0.0.1:8100\n\
    The statement stays in the log. 'jurat find' and 'jurat verify --node' show that it was withdrawn."
)]
pub(super) struct Arguments {
    /// The receipt of the statement, or the file beside that receipt
    #[arg(value_name = "RECEIPT|FILE")]
    receipt: PathBuf,
    /// The reason, which readers are shown
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    reason: String,
    /// The key that signed the statement, or an admin key of its federation; a node's directory has its admin key
    #[arg(short, long, value_name = "FILE")]
    key: PathBuf,
    /// The node to send it to, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: String,
    /// Where to write the receipt of the withdrawal
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The logged withdrawal, as `--json` prints it.
#[derive(Serialize)]
struct Logged {
    /// The statement's place in the log.
    withdrawn_index: u64,
    /// The withdrawal's place in the log.
    index: u64,
    /// Its leaf hash.
    leaf_hash: String,
    /// The [digest](formats.md#withdrawals) under which readers look it up.
    subject: String,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let (receipt, statement) = read_receipt(&find_receipt(&arguments.receipt)?)?;
    let signer = open_signer(&arguments.key, &arguments.passphrase)?;
    let client = Client::new(&arguments.node, TIMEOUT)?;
    check_withdrawable(&receipt, &statement, &signer.vkey(), node_source(&arguments.node)?)
        .map_err(|failure| failure.map(|message| format!("{message}; nothing was sent")))?;

    let subject = withdrawal_subject(&statement);
    let predicate = json!({ "reason": arguments.reason }).to_string();
    let payload =
        Statement::compose(&[Subject::unnamed(&subject)], WITHDRAWAL_TYPE, Some(&predicate), &signer.vkey());
    let withdrawal = signer.sign(payload.map_err(|error| Failure::Usage(error.to_string()))?)?;
    if let Some(out) = &arguments.out {
        let envelope = withdrawal.to_envelope();
        let is_same =
            |there: &[u8]| Receipt::parse(there).is_ok_and(|there| there.extra() == envelope.as_bytes());
        files::check_place(out, "the receipt of this withdrawal", is_same)?;
    }

    crate::confirmation::confirm(&format!("Entry {} will be withdrawn, publicly.", receipt.index()))?;
    let logged = crate::runtime()?.block_on(client.attest(&withdrawal))?;
    ReceiptChecker::new(None).check(&logged, &withdrawal).map_err(Failure::False)?;
    let withdrawn = Logged {
        withdrawn_index: receipt.index().value(),
        index: logged.index,
        leaf_hash: logged.leaf_hash,
        subject: subject.to_string(),
    };
    output.result(&withdrawn, || {
        format!("entry {} is withdrawn by entry {}", receipt.index(), withdrawn.index)
    });
    arguments.out.as_ref().map_or(Ok(()), |out| files::write_whole(out, logged.receipt.as_bytes()))
}

fn open_signer(path: &Path, passphrase: &PassphraseArguments) -> Result<Attestor, Failure> {
    if !path.is_dir() {
        return Attestor::open(path, passphrase);
    }
    // A node's admin key has no name of its own.
    let name = KeyName::new("admin").map_err(Failure::unreachable)?;
    let key = signing_key(path, passphrase)?;
    Attestor::from_secret(SecretKey::Key { name, kind: SignatureType::Ed25519, key }, path)
}

/// Returns the receipt that the user means. A withdrawal is final, so it never chooses among several.
fn find_receipt(given: &Path) -> Result<PathBuf, Failure> {
    let usual = files::receipt_path(given);
    if given.extension() == usual.extension() {
        return Ok(given.into());
    }

    let mut found = Evidence::default().receipts_of(given);
    if found.len() > 1 {
        let shown: Vec<String> = found.iter().map(|path| names::shown(path)).collect();
        return Err(Failure::Usage(format!("there are several receipts; name one: {}", shown.join(", "))));
    }
    Ok(found.pop().unwrap_or_else(|| given.into()))
}

fn read_receipt(path: &Path) -> Result<(Receipt, Attestation), Failure> {
    let bytes =
        files::restore_signed(files::read_up_to(path, MAX_RECEIPT_BYTES + 1, "receipt")?, files::is_receipt);

    let unreadable =
        || Failure::Unreachable(format!("{} is not the receipt of an attestation", names::shown(path)));
    let receipt = Receipt::parse(&bytes).map_err(|_| unreadable())?;
    let attestation = Attestation::from_envelope(receipt.extra()).map_err(|_| unreadable())?;
    Ok((receipt, attestation))
}
