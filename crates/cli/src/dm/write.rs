//! `jurat dm write`

use std::{io::Read as _, num::NonZeroUsize, path::PathBuf, time::Duration};

use clap::Args;
use data_encoding::HEXLOWER;
use hyper::StatusCode;
use jurat_bulletin::{Effort, Message, Rules};
use jurat_client::{
    key_file,
    message_json::{MessageTermsJson, ReceivedJson},
    time::parse_rfc3339,
};
use jurat_crypto::{
    Digest, Letter, LetterId, SealingPublicKey, SignedPrekey, SigningKey, VerifyingKey, seal,
};
use jurat_member::{INBOX_LIFE, MAX_MESSAGE_BYTES, MAX_SHARED_BYTES, Outgoing, PREKEY_LIFE};
use jurat_server::internal::SourceTermsJson;
use serde::Serialize;
use zeroize::Zeroizing;

use super::{
    line::{Line, parsed},
    upload::{Upload, next},
    words::{self, WordsArguments},
};
use crate::{
    Failure, client,
    draft::{ContentArguments, too_long},
    operation::signing_key,
    operation_arguments::public_key,
    output::Output,
    passphrase::PassphraseArguments,
    stamping::{MOST_STAMPS, Work, stamp_time, unknown},
};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Time from the beginning of a prekey for which its owner can open letters, in seconds, less two hours for clocks.
const PREKEY_USE: u32 = PREKEY_LIFE + INBOX_LIFE - 2 * 3600;

/// Send a sealed message without being a member: pays with work, and waits until it is stored
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat dm write --node http://127.0.0.1:8100 --to ADDRESS --text 'call me'\n\
    Only that node can open it, and nothing in it names you; the node sees your address unless --proxy hides it.\n\
    Keep the eight words that are shown, best in your head: `jurat dm fetch` opens answers with them, and with --again\n\
    your next message comes from the same person. No file and no node has them.\n\
    Without --text and --file the message is read from standard input. It has at most 100 MiB by default. Each 640 KiB\n\
    cost as much as a message, up front. If an upload is cut off, the same command with --again goes on with it."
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
    let content = arguments.content.open()?;
    let (key, words) = arguments.signer()?;
    let mut source = Source::connect(arguments, key, output)?;
    let received = ReceivedJson { id: source.write(content, words.as_deref())?.to_string() };

    let from = HEXLOWER.encode(source.key.verifying_key().as_bytes());
    let shown = Shown {
        received,
        from,
        effort: source.terms.message.stamp.effort,
        attempts: source.work.attempts,
        words,
    };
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

/// A source that knows a node's terms.
struct Source<'a> {
    arguments: &'a Arguments,
    key: SigningKey,
    line: Line,
    terms: SourceTermsJson,
    rules: Rules,
    prekey: SealingPublicKey,
    work: Work,
}

impl<'a> Source<'a> {
    /// Asks for the terms, and refuses whatever would waste the work.
    fn connect(arguments: &'a Arguments, key: SigningKey, output: Output) -> Result<Self, Failure> {
        let mut line = Line::new(client::for_recipient(&arguments.node, TIMEOUT)?, output)?;
        let asked = stamp_time().0;
        let terms: SourceTermsJson =
            parsed(line.get(&format!("/api/v1/messages?to={}", HEXLOWER.encode(arguments.to.as_bytes())))?)?;
        let rules = terms.message.stamp.rules().ok_or_else(unknown)?;
        check_clock(&terms, asked, &rules)?;
        let prekey = prekey(arguments, &terms.message, &rules)?;

        let work = Work { threads: arguments.threads, max_effort: arguments.max_effort, attempts: 0, output };
        work.check_price(terms.message.stamp.effort, &rules)?;
        Ok(Self { arguments, key, line, terms, rules, prekey, work })
    }

    /// Sends the content. Returns the id of the message.
    fn write(&mut self, mut content: impl std::io::Read, new_words: Option<&str>) -> Result<Digest, Failure> {
        let given = &self.arguments.content;
        let most = if self.terms.max_file.is_some() { MAX_SHARED_BYTES } else { MAX_MESSAGE_BYTES };
        let start = Zeroizing::new(next(&mut content, most + 1).map_err(|error| given.unreadable(&error))?);
        if start.len() > most {
            let limit = self.terms.max_file.ok_or_else(|| too_long(most as u64))?;
            given.check_length(limit)?;
            let upload =
                Upload::new(given, start.as_slice().chain(content), limit, &self.key, self.arguments.to)?;
            return self.upload(&upload, new_words);
        }

        let name = given.file_name();
        let message = acceptable(
            &self.terms.message,
            Outgoing { content: &start, file: name.as_deref(), ..Outgoing::default() },
        )?;
        let first = self.send_letter(&message.part(0, None))?;
        for index in 1..message.parts() {
            self.send_letter(&message.part(index, Some(&first)))?;
        }
        Ok(first)
    }

    /// Sends a file, and then the letter with its key. So the reader never sees an upload that was abandoned.
    fn upload(&mut self, upload: &Upload, new_words: Option<&str>) -> Result<Digest, Failure> {
        let output = self.work.output;
        let have = upload.pay(&mut self.line, &self.rules, &mut self.work)?;
        if let Some(words) = new_words.filter(|_| upload.can_resume()) {
            output.complain(&format!("paid; if the upload is cut off, repeat this within a day with --again and these words:  {words}"));
        }
        upload.send(&mut self.line, have, output)?;
        self.send_letter(&upload.attachment.encode())
    }

    /// Sends a letter, and again if the price has risen by then. Returns its id.
    fn send_letter(&mut self, content: &[u8]) -> Result<Digest, Failure> {
        let to = &self.arguments.to;
        let effort = &mut self.terms.message.stamp.effort;
        for _ in 0..MOST_STAMPS {
            let body = sealed(&self.key, to, &self.prekey, &self.rules, content.to_vec().into())?;
            let message = Message::sign(&self.key, *to.as_bytes(), stamp_time(), body, &self.rules);
            let subject = message.subject(Effort::new(*effort), &self.rules);
            let stamp = self.work.stamp(&[subject], &self.rules)?.pop().ok_or_else(unknown)?;

            let answer =
                self.line.post("/api/v1/messages", &message.stamped(&stamp).encode(subject.effort))?;
            match answer.price().filter(|price| price > effort) {
                Some(price) => *effort = price,
                // The letter has arrived before, and the line broke during the answer.
                None if answer.status == StatusCode::CONFLICT => return Ok(subject.content),
                None => return parsed::<ReceivedJson>(answer)?.id.parse().map_err(Failure::unreachable),
            }
        }
        Err(Work::outbid(*effort))
    }
}

/// Refuses to work if the node would refuse the time of the stamp. The terms were asked for in the second `asked`.
fn check_clock(terms: &SourceTermsJson, asked: u32, rules: &Rules) -> Result<(), Failure> {
    let Some(node) = terms.time.as_deref().and_then(parse_rfc3339).map(|millis| millis / 1000) else {
        return Ok(());
    };
    let ahead = u64::from(asked).saturating_sub(node);
    let behind = node.saturating_sub(stamp_time().0.into());
    // A clock that is behind must leave a minute for the stamp.
    if ahead <= rules.ahead.into() && behind + 60 <= rules.message_life.into() {
        return Ok(());
    }
    let direction = if ahead > 0 { "ahead of" } else { "behind" };
    Err(Failure::False(format!(
        "this machine's clock is {} s {direction} the node's: set it, and try again; nothing was sent",
        ahead.max(behind)
    )))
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
            "the node at {} has another address, {}; nothing was sent. None of its guests takes messages at the given address",
            arguments.node,
            HEXLOWER.encode(signed.owner().as_bytes())
        )));
    }
    // A node that is away can open letters to its last prekey for a week more.
    let is_usable = stamp_time().0.checked_sub(signed.begins()).is_some_and(|age| age < PREKEY_USE);
    let key = signed.key_at(signed.begins()).filter(|_| is_usable).cloned();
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
