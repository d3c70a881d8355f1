//! `jurat dm write`

use std::{num::NonZeroUsize, path::PathBuf, time::Duration};

use clap::Args;
use data_encoding::HEXLOWER;
use jurat_bulletin::{Effort, Message, Rules};
use jurat_client::{
    key_file,
    message_json::{MessageTermsJson, ReceivedJson},
};
use jurat_crypto::{
    Digest, Letter, LetterId, SealingPublicKey, SignedPrekey, SigningKey, VerifyingKey, seal,
};
use jurat_member::{INBOX_LIFE, MAX_MESSAGE_BYTES, Outgoing};
use serde::Serialize;
use zeroize::Zeroizing;

use super::{
    address,
    content::ContentArguments,
    words::{self, WordsArguments},
};
use crate::{
    Failure, client,
    operation::{public_key, signing_key},
    output::Output,
    passphrase::PassphraseArguments,
    stamping::{affordable, hand_in, stamp, stamp_time, unknown},
};

const TIMEOUT: Duration = Duration::from_secs(30);

/// Send a sealed message without being a member: pays with work, and waits until it is stored
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat dm write --node http://127.0.0.1:8100 --to ADDRESS --text 'call me'\n\
    Only that node can open it, and nothing in it names you; the node sees your address unless --proxy hides it.\n\
    Keep the eight words that are shown, best in your head: `jurat dm fetch` opens answers with them, and with --again\n\
    your next message comes from the same person. No file and no node has them.\n\
    Without --text and --file the message is read from standard input. It has at most 4 MiB; each 55 KiB of a long\n\
    file cost as much as a message."
)]
pub(crate) struct Arguments {
    /// The node, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: String,
    /// Its address, 64 hex digits, from whoever runs it: what `jurat dm address` shows there
    #[arg(long, value_name = "ADDRESS", value_parser = public_key)]
    to: VerifyingKey,
    #[command(flatten)]
    content: ContentArguments,
    /// Write as the same person as before: asks for the eight words that were shown then
    #[arg(long, conflicts_with = "key")]
    again: bool,
    #[command(flatten)]
    words: WordsArguments,
    /// Sign it with this key file, as that of `jurat keygen`, instead of a key of eight words; its reader sees
    /// the public half
    #[arg(short = 'k', long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// How many threads search for the stamp [default: one for each processor]
    #[arg(long, value_name = "N")]
    threads: Option<NonZeroUsize>,
    /// The highest price to pay: zero bits or attempts, as the network counts [default: 16 times the minimum]
    #[arg(long, value_name = "EFFORT")]
    max_effort: Option<u32>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The message that was written, as `--json` prints it.
#[derive(Debug, Serialize)]
struct Shown {
    #[serde(flatten)]
    received: ReceivedJson,
    from: String,
    effort: u32,
    attempts: u64,
    /// The new words that open the answers, if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    words: Option<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let content = arguments.content.read(MAX_MESSAGE_BYTES)?;
    let (key, words) = arguments.signer()?;
    let client = client::for_recipient(&arguments.node, TIMEOUT)?;
    let terms = crate::runtime()?.block_on(address::ask(&client))?;
    let rules = terms.stamp.rules().ok_or_else(unknown)?;
    let prekey = prekey(arguments, &terms, &rules)?;
    let name = arguments.content.file_name();
    let message =
        acceptable(&terms, Outgoing { content: &content, file: name.as_deref(), ..Outgoing::default() })?;
    let (mut first, mut effort, mut attempts) = (None, terms.stamp.effort, 0);
    for index in 0..message.parts() {
        let part = message.part(index, first.as_ref());
        let body = sealed(&key, &arguments.to, &prekey, &rules, part)?;
        let (answer, (paid, tried)) = hand_in(&client, effort, |effort| {
            let base = (rules.work.messages, rules.work.rule);
            affordable("message", effort, base, arguments.max_effort)?;
            let message = Message::sign(&key, *arguments.to.as_bytes(), stamp_time(), body.clone(), &rules);
            let promised = Effort::new(effort);
            let stamp = stamp(&message.subject(promised, &rules), &rules.work, arguments.threads, output)?;
            let bytes = message.stamped(&stamp).encode(promised);
            Ok(("/api/v1/messages".into(), bytes, (effort, stamp.attempt + 1)))
        })?;
        let received: ReceivedJson = serde_json::from_slice(&answer).map_err(Failure::unreachable)?;
        let id: Digest = received.id.parse().map_err(Failure::unreachable)?;
        first.get_or_insert(id);
        (effort, attempts) = (paid, attempts + tried);
    }
    let received = ReceivedJson { id: first.map(|id| id.to_string()).unwrap_or_default() };
    let from = HEXLOWER.encode(key.verifying_key().as_bytes());
    let shown = Shown { received, from, effort, attempts, words };
    output.result(&shown, || {
        let written = format!("written, {}", shown.received.id);
        let words = shown.words.as_ref();
        let words = words.map(|words| format!("\nwords for answers, kept nowhere else:  {words}"));
        written + &words.unwrap_or_default()
    });
    match &shown.words {
        // A reader that ends early, as `head -1` does, leaves the words in the pipe.
        Some(words) if output.stored().is_err() => {
            Err(Failure::Unreachable(format!("written; words for answers, kept nowhere else:  {words}")))
        }
        _ => Ok(()),
    }
}

impl Arguments {
    /// Returns the signing key, and its words if they are new.
    fn signer(&self) -> Result<(SigningKey, Option<String>), Failure> {
        if let Some(path) = &self.key {
            return Ok((signing_key(path, &self.passphrase)?, None));
        }
        if self.again || self.words.are_given() {
            let phrase = self.words.read(!self.content.is_standard_input())?;
            return Ok((phrase.key_for(&self.to), None));
        }
        let phrase = words::new()?;
        Ok((phrase.key_for(&self.to), Some(phrase.to_text().to_string())))
    }
}

/// Checks a message's size and adapts it to the node. An earlier version accepts a single letter without a
/// file's name.
fn acceptable<'a>(terms: &MessageTermsJson, message: Outgoing<'a>) -> Result<Outgoing<'a>, Failure> {
    let most = terms.max_message.unwrap_or(terms.max_content);
    let length = message.content.len();
    if length > most {
        return Err(Failure::False(format!(
            "the node takes messages of at most {most} bytes, this one has {length}; nothing was sent"
        )));
    }
    Ok(if terms.max_message.is_some() { message } else { Outgoing { file: None, ..message } })
}

/// Returns the key to seal to, if it belongs to the addressee: the node that answers at a URL could be somebody
/// else's.
fn prekey(
    arguments: &Arguments,
    terms: &MessageTermsJson,
    rules: &Rules,
) -> Result<SealingPublicKey, Failure> {
    let bytes = HEXLOWER.decode(terms.prekey.as_bytes()).unwrap_or_default();
    let signed = SignedPrekey::decode(&bytes, rules.network)
        .map_err(|error| Failure::Unreachable(format!("the node's sealing key is not valid: {error}")))?;
    if *signed.owner() != arguments.to {
        return Err(Failure::False(format!(
            "the node at {} has another address, {}; nothing was sent",
            arguments.node,
            HEXLOWER.encode(signed.owner().as_bytes())
        )));
    }
    let key = signed.key_at(stamp_time().0).cloned();
    key.ok_or_else(|| {
        Failure::False(
            "the node's sealing key is not valid at this time: is this machine's clock right?".into(),
        )
    })
}

fn sealed(
    key: &SigningKey,
    to: &VerifyingKey,
    prekey: &SealingPublicKey,
    rules: &Rules,
    content: Zeroizing<Vec<u8>>,
) -> Result<Vec<u8>, Failure> {
    let mut id = LetterId([0; 16]);
    key_file::fill(&mut id.0).map_err(Failure::unreachable)?;
    let created = stamp_time().0;
    let expires = created.saturating_add(INBOX_LIFE);
    let letter = Letter { id, created, expires, content };
    let context = Message::context(rules, to.as_bytes());
    seal(&letter, key, std::slice::from_ref(prekey), &context, &mut rand::rng())
        .map_err(|error| Failure::Usage(error.to_string()))
}
