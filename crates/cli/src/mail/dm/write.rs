//! `jurat dm write`

use std::{cmp::Reverse, io::Read as _, num::NonZeroUsize, path::PathBuf};

use clap::Args;
use data_encoding::HEXLOWER;
use jurat_client::{
    message_json::{MessageTermsJson, ReceivedJson},
    without_passwords,
};
use jurat_crypto::{Digest, SigningKey, VerifyingKey};
use jurat_mail::{MAX_SHARED_BYTES, Outgoing};
use serde::Serialize;
use zeroize::Zeroizing;

use super::{
    host::{Asked, Host, Offer},
    recipient,
    upload::{Upload, next},
    words::{self, WordsArguments},
};
use crate::{
    Failure,
    mail::common::{
        draft::ContentArguments,
        stamping::{Work, unknown},
    },
    shared::{
        context::Context,
        defaults::TypedNode,
        history::TypedNetwork,
        keys::{passphrase::PassphraseArguments, signer},
        operation_arguments::public_key,
        output::Output,
    },
};

/// Send a sealed message as a non-member, with a proof of work, and wait until it is stored
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat dm write --node http://127.0.0.1:8100 --to ADDRESS --text 'call me'\n\
    Only the recipient can open it, and nothing in it names you; the node sees your IP unless --proxy\n\
    hides it. Memorise the eight words shown, since they aren't stored. `jurat dm fetch` needs them\n\
    to decrypt replies, and --again to write as the same sender.\n\
    Name a second member: nothing is sent unless it proves that the recipient's key is neither stolen\n\
    nor gone. It learns the address and the time, but not the content.\n\
    Without --text and --file the command reads standard input. The size limit is 100 MiB by\n\
    default. Each 640 KiB needs one message's proof of work, up front. To resume an upload, repeat the\n\
    command with --again."
)]
pub(crate) struct Arguments {
    /// The node, such as http://127.0.0.1:8100; repeat it to name further members, which prove that the address is still good, and keep a guest's message
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// The recipient's address (64 hex digits), which its operator gets from `jurat dm address`
    #[arg(long, value_name = "ADDRESS", value_parser = public_key)]
    to: VerifyingKey,
    /// The recipient's network id, as hex or quoted words, if it was published with the address
    #[arg(long, value_name = "ID", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// The text to send
    #[arg(long, value_name = "TEXT")]
    text: Option<String>,
    /// A file to send, including its name; repeatable. The text and each file arrive as separate messages from one
    /// sender
    #[arg(long, value_name = "FILE")]
    file: Vec<PathBuf>,
    /// Reuse an earlier sender identity; prompts for its eight secret words
    #[arg(long, conflicts_with = "key")]
    again: bool,
    #[command(flatten)]
    words: WordsArguments,
    /// Sign with this key from `jurat keygen`, instead of eight words; the recipient sees the public key
    #[arg(short = 'k', long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// Number of proof-of-work threads [default: one per CPU]
    #[arg(long, value_name = "N")]
    threads: Option<NonZeroUsize>,
    /// Maximum proof-of-work difficulty, in the network's unit (zero bits or attempts) [default: 16 times the minimum]
    #[arg(long, value_name = "EFFORT")]
    max_effort: Option<u32>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// The message that was written, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct DraftJson {
    #[serde(flatten)]
    written: ReceivedJson,
    /// Only for a [sealed file](messages.md#files): the number of members to which it was uploaded.
    #[serde(skip_serializing_if = "Option::is_none")]
    file_copies: Option<usize>,
    /// The signing key, in hexadecimal.
    from: String,
    /// The work that its stamp proves; of several letters, that of the last one.
    effort: u32,
    /// The number of attempts for all letters.
    attempts: u64,
    /// The words that open the answers; only if the key is new, and only with the first message.
    #[serde(skip_serializing_if = "Option::is_none")]
    words: Option<String>,
}

impl DraftJson {
    fn describe(&self, file: Option<String>) -> String {
        let ReceivedJson { id, copies, delivered, members, until } = &self.written;
        let mut text = format!("written, {id}\n");
        text.extend(file.map(|name| format!("{name}: ")));
        text += &match members.zip(until.as_ref()) {
            _ if *delivered => "delivered: 1 member, the recipient, has opened and stored it".into(),
            Some((members, until)) => format!(
                "a copy is at {copies} of {members} members until {until}; `jurat dm fetch` shows when it has arrived"
            ),
            None => format!("a copy is at {copies} or more members"),
        };
        if let Some(copies) = self.file_copies.filter(|_| !delivered) {
            text += &format!("\nits content is at {copies} of the members, from where the others fetch it");
        }
        if let Some(words) = &self.words {
            text += &format!("\nwords for answers, kept nowhere else:  {words}");
        }
        text
    }
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let urls = context.each_node(&arguments.node)?;
    // A mistake in the last file must show before anything is sent.
    let drafts = ContentArguments::each(arguments.text.as_deref(), &arguments.file);
    let contents = drafts.iter().map(ContentArguments::open).collect::<Result<Vec<_>, _>>()?;
    let (key, mut words) = arguments.signer()?;
    let mut source = Sender::connect(arguments, &urls, key, output)?;
    if let Some(limit) = source.hosts.iter().filter_map(|host| host.terms.max_file).max() {
        drafts.iter().try_for_each(|draft| draft.check_length(limit))?;
    }

    for (done, (draft, content)) in drafts.iter().zip(contents).enumerate() {
        let shown = source.write(draft, content, words.take()).inspect_err(|_| {
            if done > 0 {
                let rest: Vec<_> = drafts.iter().skip(done).filter_map(ContentArguments::file_name).collect();
                output.complain(&format!("not written: {}; send the rest with --again", rest.join(", ")));
            }
        })?;
        output.result(&shown, || shown.describe(draft.file_name()));
        // A reader that ends early, as `head -1` does, leaves the words in the pipe.
        if let Some(words) = shown.words.filter(|_| output.stored().is_err()) {
            let part = if drafts.len() > 1 { "only the first message is " } else { "" };
            return Err(Failure::Local(format!(
                "{part}written; words for answers, kept nowhere else:  {words}"
            )));
        }
    }
    Ok(())
}

/// A source that knows the terms of the named nodes.
struct Sender<'a> {
    arguments: &'a Arguments,
    key: SigningKey,
    /// The nodes that have taken everything so far.
    hosts: Vec<Host<'a>>,
    work: Work,
}

impl<'a> Sender<'a> {
    fn connect(
        arguments: &'a Arguments,
        urls: &'a [String],
        key: SigningKey,
        output: Output,
    ) -> Result<Self, Failure> {
        let work = Work { threads: arguments.threads, max_effort: arguments.max_effort, attempts: 0, output };
        let Arguments { to, network, .. } = *arguments;
        let mut nodes: Vec<_> = urls.iter().map(|url| Asked::new(url, &to, output)).collect();
        if recipient::check(&nodes, &to, network, output)? {
            leave_out_other_members(&mut nodes);
        }
        let hosts = nodes.into_iter().map(|node| (node.url, Host::new(node, to, network, &work)));
        let hosts = successes(hosts.collect(), output)?;
        if let Some(path) = &arguments.key {
            for host in &hosts {
                signer::check_network(path, host.rules.network, &without_passwords(host.url))?;
            }
        }
        Ok(Self { arguments, key, hosts, work })
    }

    /// Sends one message.
    fn write(
        &mut self,
        given: &ContentArguments,
        mut content: impl std::io::Read,
        words: Option<String>,
    ) -> Result<DraftJson, Failure> {
        let terms = self
            .hosts
            .iter()
            .map(|host| &host.terms)
            .max_by_key(|terms| terms.max_file)
            .ok_or_else(unknown)?;
        let start = Zeroizing::new(
            next(&mut content, MAX_SHARED_BYTES + 1).map_err(|error| given.unreadable(&error))?,
        );
        if start.len() > MAX_SHARED_BYTES {
            let limit = terms.max_file.ok_or_else(unknown)?;
            let upload =
                Upload::new(given, start.as_slice().chain(content), limit, &self.key, self.arguments.to)?;
            let id = self.upload(&upload, words.as_deref())?;
            return Ok(DraftJson { file_copies: Some(self.hosts.len()), ..self.shown(id, words) });
        }

        let name = given.file_name();
        let message =
            acceptable(terms, Outgoing { content: &start, file: name.as_deref(), ..Outgoing::default() })?;
        let first = self.send_letter(&message.part(0, None))?;
        for index in 1..message.parts() {
            self.send_letter(&message.part(index, Some(&first)))?;
        }
        Ok(self.shown(first, words))
    }

    /// Sums up what the nodes have said about the last message.
    fn shown(&self, id: Digest, words: Option<String>) -> DraftJson {
        let said = self.hosts.iter().filter_map(|host| host.written.as_ref());
        let written = ReceivedJson {
            id: id.to_string(),
            copies: said.clone().map(|said| said.copies).fold(1, usize::max),
            delivered: said.clone().map(|said| said.delivered).min().unwrap_or(false),
            members: said.clone().filter_map(|said| said.members).max(),
            until: said.filter_map(|said| said.until.clone()).min(),
        };
        DraftJson {
            written,
            file_copies: None,
            from: HEXLOWER.encode(self.key.verifying_key().as_bytes()),
            effort: self.hosts.iter().map(|host| host.terms.stamp.effort).max().unwrap_or_default(),
            attempts: self.work.attempts,
            words,
        }
    }

    /// Sends a file, and then the letter with its key. So the reader never sees an upload that was abandoned.
    fn upload(&mut self, upload: &Upload, mut new_words: Option<&str>) -> Result<Digest, Failure> {
        self.at_each(|host, _, work| {
            let have = upload.pay(&mut host.line, &host.rules, work)?;
            if let Some(words) = new_words.take().filter(|_| upload.can_resume()) {
                work.output.complain(&format!("paid; if the upload is cut off, repeat this within a day with --again and these words:  {words}"));
            }
            upload.send(&mut host.line, have, work.output)
        })?;
        self.send_letter(&upload.attachment.encode())
    }

    /// Sends a letter, with the same stamp to all nodes that take it. Returns its id.
    fn send_letter(&mut self, content: &[u8]) -> Result<Digest, Failure> {
        // A dearer node would refuse a cheaper one's stamp, and the reader would get a second letter.
        self.hosts.sort_by_key(|host| Reverse(host.terms.stamp.effort));
        let mut last = None;
        self.at_each(|host, key, work| host.send_letter(content, &mut last, key, work))
    }

    /// Does a step at each node, and leaves out those at which it fails. Returns the last result.
    fn at_each<T>(
        &mut self,
        mut step: impl FnMut(&mut Host<'a>, &SigningKey, &mut Work) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let mut results = Vec::new();
        self.hosts.retain_mut(|host| {
            let result = step(host, &self.key, &mut self.work);
            let stays = result.is_ok();
            results.push((host.url, result));
            stays
        });
        successes(results, self.work.output)?.pop().ok_or_else(unknown)
    }
}

/// Leaves out the nodes that were named only to vouch for a member. That they don't take its messages is no failure,
/// unless there is no better explanation of why nobody does.
fn leave_out_other_members(nodes: &mut Vec<Asked<'_>>) {
    if nodes.iter().any(|node| !matches!(node.offer, Offer::Elsewhere(_))) {
        nodes.retain(|node| !matches!(node.offer, Offer::Elsewhere(_)));
    }
    if nodes.iter().any(|node| matches!(node.offer, Offer::Terms(_))) {
        nodes.retain(|node| !matches!(node.offer, Offer::Closed(_)));
    }
}

/// Returns the results of the nodes that succeeded, and reports the others. Fails if all have failed.
fn successes<T>(results: Vec<(&str, Result<T, Failure>)>, output: Output) -> Result<Vec<T>, Failure> {
    let count = results.len();
    let mut values = Vec::new();
    for (place, (url, result)) in (1..).zip(results) {
        match result {
            Ok(value) => values.push(value),
            Err(failure) if place == count && values.is_empty() => return Err(failure),
            Err(failure) => output.complain(&format!(
                "going on without {}: {}",
                without_passwords(url),
                failure.message()
            )),
        }
    }
    Ok(values)
}

impl Arguments {
    /// Returns the signing key, and its words if they are new.
    fn signer(&self) -> Result<(SigningKey, Option<String>), Failure> {
        if let Some(path) = &self.key {
            return Ok((signer::key_for_messages(path, &self.passphrase)?, None));
        }
        if self.again || self.words.are_given() {
            let phrase = self.words.read(self.text.is_some() || !self.file.is_empty())?;
            return Ok((phrase.key_for(&self.to), None));
        }
        let phrase = words::new()?;
        Ok((phrase.key_for(&self.to), Some(phrase.to_text().to_string())))
    }
}

/// Refuses a message that is too large for the node.
fn acceptable<'a>(terms: &MessageTermsJson, message: Outgoing<'a>) -> Result<Outgoing<'a>, Failure> {
    let most = terms.max_message;
    let length = message.content.len();
    if length > most {
        return Err(Failure::Rejected(format!(
            "the node takes messages of at most {most} bytes, this one has {length}; nothing was sent"
        )));
    }
    Ok(message)
}
