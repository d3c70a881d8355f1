//! `jurat topic post`

use std::{num::NonZeroUsize, path::PathBuf, time::Duration};

use clap::Args;
use data_encoding::HEXLOWER;
use jurat_attest::Signer;
use jurat_bulletin::{Bulletin, Effort, MAX_CONTENT_BYTES, Posting, TopicId, price_for_length};
use jurat_client::bulletin_json::{PostedJson, PriceJson};
use jurat_member::{BULLETIN_SENDER, sender_body};
use jurat_trust::FederationId;
use serde::Serialize;

use super::{TopicArguments, price};
use crate::{
    Failure,
    mail::common::stamping::{affordable, hand_in, stamp, stamp_time, unknown},
    shared::{
        context::Context,
        files,
        keys::{passphrase::PassphraseArguments, signer},
        operation_arguments::federation_id,
        output::Output,
    },
};

const BULLETINS: &str = "/api/v1/bulletins";
const TIMEOUT: Duration = Duration::from_secs(30);

/// Post a bulletin with a proof of work, and wait until it is stored
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat topic post weather --text 'snow above 2000 m' --node http://127.0.0.1:8100\n\
    Bulletins are public, live for an hour and do not say who wrote them, not even with --as.\n\
    Without --text and --file the command reads standard input."
)]
pub(crate) struct Arguments {
    #[command(flatten)]
    at: TopicArguments,
    /// The bulletin's text
    #[arg(long, value_name = "TEXT", conflicts_with = "file")]
    text: Option<String>,
    /// A file with the content
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Number of proof-of-work threads [default: one per CPU]
    #[arg(long, value_name = "N")]
    threads: Option<NonZeroUsize>,
    /// Maximum proof-of-work difficulty, in the network's unit (zero bits or attempts) [default: 16 times the minimum]
    #[arg(long, value_name = "EFFORT")]
    max_effort: Option<u32>,
    /// Post as this federation; lowers the difficulty if the node's federation trusts it
    #[arg(long = "as", value_name = "FEDERATION", value_parser = federation_id, requires = "key")]
    sender: Option<FederationId>,
    /// A key of that federation: a key file, or the directory of its node
    #[arg(short = 'k', long, value_name = "FILE", requires = "sender")]
    key: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The posted bulletin, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct PostReceiptJson {
    #[serde(flatten)]
    posted: PostedJson,
    /// The promised work, in the network's unit.
    effort: u32,
    /// The nonce that proves the work.
    nonce: u32,
    /// Only if the network's function is `equihash`: the solution that proves the work together with the nonce, 17
    /// bytes in hex.
    #[serde(skip_serializing_if = "Option::is_none")]
    solution: Option<String>,
    /// The number of attempts.
    attempts: u64,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let nodes = context.nodes(&arguments.at.node)?;
    let content = match (&arguments.text, &arguments.file) {
        (Some(text), _) => text.clone().into_bytes(),
        (_, Some(path)) => files::read_bounded(path, MAX_CONTENT_BYTES, "content of a bulletin")?,
        _ => files::read_standard_input(MAX_CONTENT_BYTES, "content of a bulletin")?,
    };
    let client = context.writer(&nodes, TIMEOUT)?;
    let topic = arguments.at.id();
    let sender = arguments.sender.as_ref().zip(arguments.key.as_deref());
    let sender = sender
        .map(|(sender, key)| Ok::<_, Failure>((sender, signer::open(key, &arguments.passphrase)?)))
        .transpose()?;
    let said = price::ask(&client, &topic, arguments.sender.as_ref());
    let said = crate::runtime()?.block_on(said)?;
    let rule = said.rules().ok_or_else(unknown)?.work.rule;
    let effort = price_for_length(Effort::new(said.stamp.effort), rule, content.len());
    let (answer, (posting, attempts)) = hand_in(&client, effort.amount(), |effort| {
        let (posting, attempts) = stamped(arguments, &said, topic, effort, &content, output)?;
        let path = match &sender {
            Some((federation, key)) => signed_path(federation, key, &said, &posting)?,
            None => BULLETINS.to_owned(),
        };
        Ok((path, posting.encode(), (posting, attempts)))
    })?;
    let posted = serde_json::from_slice(&answer).map_err(Failure::bad_response)?;
    let solution = posting.solution.map(|solution| HEXLOWER.encode(&solution.to_bytes()));
    let (effort, nonce) = (posting.effort.amount(), posting.bulletin.nonce());
    let shown = PostReceiptJson { posted, effort, nonce, solution, attempts };
    output.result(&shown, || format!("posted {} until {}", shown.posted.content_id, shown.posted.expires));
    Ok(())
}

/// Returns the path for posting as a federation, with its id, the key and the signature in the query.
fn signed_path(
    federation: &FederationId,
    key: &Signer,
    said: &PriceJson,
    posting: &Posting,
) -> Result<String, Failure> {
    let rules = said.rules().ok_or_else(unknown)?;
    let message = BULLETIN_SENDER.message(rules.network, &sender_body(posting.bulletin.header()));
    let signature = key.sign_for(rules.network, &message)?;
    let [key, signature] =
        [&key.verifying_key().as_bytes()[..], &signature.to_bytes()].map(|bytes| HEXLOWER.encode(bytes));
    Ok(format!("{BULLETINS}?sender={federation}&key={key}&signature={signature}"))
}

/// Returns a posting with its work done, and the number of attempts.
fn stamped(
    arguments: &Arguments,
    said: &PriceJson,
    topic: TopicId,
    effort: u32,
    content: &[u8],
    output: Output,
) -> Result<(Posting, u64), Failure> {
    let rules = said.rules().ok_or_else(unknown)?;
    affordable("bulletin", effort, (rules.work.bulletins, rules.work.rule), arguments.max_effort)?;
    let bulletin = Bulletin::new(topic, stamp_time(), 0, content.to_vec())
        .map_err(|error| Failure::Usage(error.to_string()))?;
    let posting = Posting::new(Effort::new(effort), bulletin);
    let stamp = stamp(&posting.subject(&rules), &rules.work, arguments.threads, output)?;
    Ok((posting.stamped(&stamp), stamp.attempt + 1))
}
