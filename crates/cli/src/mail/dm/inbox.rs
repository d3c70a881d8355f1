//! `jurat dm inbox`

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_crypto::{Digest, Phrase};
use jurat_mail_node::{
    HeldFile, LetterJson, OwnerAnswer, OwnerRequest, ReaderAnswer, ReaderRequest, marked_name,
};
use serde::Serialize;

use crate::{
    Failure,
    mail::common::{
        handler::{Head, handle, outcome},
        losses::{Losses, View},
        received::Received,
        text::short_id,
    },
    shared::{
        output::Output,
        owner::{ask, ask_reader, other_answer, watch},
    },
};

/// Show unread messages
#[derive(Debug, Args)]
#[command(after_help = "Examples: jurat dm inbox council/node-2\n\
    jurat dm inbox council/node-2 --follow --exec ./on-message\n\
    A message counts as read once printed; if printing fails, the rest stay unread. --all shows read\n\
    messages again; your node keeps them for a week (mail.keep_read_days), or until `jurat dm erase`.\n\
    Answer a member or guest with `jurat dm send --reply-to`, and anyone else with `jurat dm answer`.\n\
    --exec gives a message to a command on its standard input, and its metadata in JURAT_ID, JURAT_FROM,\n\
    JURAT_TIME, JURAT_FILE and JURAT_REPLY_TO. JURAT_STOLEN_KEY_OF names the owner of a stolen key.\n\
    If the command fails, the message stays unread and is skipped. A file stays unread until it is\n\
    saved. Lost messages and gaps are listed too.")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// Include read messages
    #[arg(long)]
    all: bool,
    /// Don't mark messages as read
    #[arg(long)]
    keep: bool,
    /// Wait for more messages
    #[arg(short, long)]
    follow: bool,
    /// Save files in this directory, under their names; none is overwritten
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    /// Run a command for each message
    #[arg(long, value_name = "COMMAND")]
    exec: Option<String>,
}

/// A message, as `--json` prints it.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct InboxJson<'a> {
    #[serde(flatten)]
    letter: &'a LetterJson,
    /// Only with `from_anybody`: seven words that stand for the source's key.
    #[serde(skip_serializing_if = "Option::is_none")]
    source_name: Option<String>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let losses = Losses {
        view: View::Inbox,
        is_for_program: output.is_json() || arguments.exec.is_some(),
        keep: arguments.keep,
        known: BTreeSet::new(),
    };
    let mut reader = InboxReader { arguments, output, known: BTreeSet::new(), losses, failures: 0 };
    reader.show_new(arguments.all)?;
    for (letter, file) in letters(&arguments.dir, &ReaderRequest::Arriving)? {
        output.complain(&describe(&letter, &Received::at_node(&arguments.dir, None, file.as_ref())?, None));
    }

    if arguments.follow {
        // A message that arrives now is new, even if another reader is faster.
        watch(&arguments.dir, output, || reader.show_new(true))?;
    }
    outcome(reader.failures)
}

struct InboxReader<'a> {
    arguments: &'a Arguments,
    output: Output,
    /// The messages that this run has shown or passed over.
    known: BTreeSet<String>,
    losses: Losses,
    /// Number of messages on which the command failed.
    failures: usize,
}

impl InboxReader<'_> {
    fn show_new(&mut self, with_read: bool) -> Result<(), Failure> {
        let OwnerAnswer::Letters(letters) = ask(&self.arguments.dir, &OwnerRequest::Letters)? else {
            return Err(other_answer());
        };
        for letter in letters.iter().filter(|letter| with_read || letter.read.is_none()) {
            if !self.known.contains(&letter.id) {
                let is_done = self.show(&letter.id)?;
                // The node may stop before it has the mark, and the message must not be shown again then.
                self.known.insert(letter.id.clone());
                if is_done {
                    mark_read(self.arguments, letter, self.output)?;
                }
            }
        }
        self.known = letters.into_iter().map(|letter| letter.id).collect();
        self.losses.show(&self.arguments.dir, with_read, self.output)
    }

    /// Shows a message. Returns true if the reader has got all that there is of it.
    fn show(&mut self, id: &str) -> Result<bool, Failure> {
        let Self { arguments, output, .. } = *self;
        let (mut letter, file) = match letters(&arguments.dir, &ReaderRequest::Letter(id.into())) {
            // Another reader has erased it.
            Err(Failure::Rejected(reason)) => {
                output.complain(&reason);
                return Ok(false);
            }
            letters => letters?.pop().ok_or_else(other_answer)?,
        };
        // Another reader has read it since it was listed.
        if letter.read.is_some() && !arguments.all && !arguments.follow {
            return Ok(false);
        }

        let mut content = Received::at_node(&arguments.dir, letter.content.as_deref(), file.as_ref())?;
        if arguments.save.is_some() || arguments.exec.is_some() {
            content = content.checked()?;
        }
        letter.content = content.base64();
        let name = letter.file.as_deref();
        let saved = content.save(arguments.save.as_deref(), id, name)?;

        if !content.is_here() {
            output.complain(&describe(&letter, &content, None));
        } else if let Some(command) = &arguments.exec {
            let head = Head {
                id,
                from: &letter.from,
                stolen_key_of: letter.stolen_key_of.as_deref(),
                time: &letter.time,
                file: name,
                reply_to: letter.reply_to.as_deref(),
                ..Head::default()
            };
            let is_handled = handle(command, &head, &content, output)?;
            self.failures += usize::from(!is_handled);
            return Ok(is_handled);
        } else {
            let shown = InboxJson { letter: &letter, source_name: source_name(&letter) };
            output.result(&shown, || describe(&letter, &content, saved.as_deref()));
        }
        Ok(saved.is_some() || !content.is_left_out(name, output))
    }
}

type HeldLetter = (LetterJson, Option<HeldFile>);

fn letters(dir: &Path, request: &ReaderRequest) -> Result<Vec<HeldLetter>, Failure> {
    match ask_reader(dir, request)? {
        ReaderAnswer::Letters(letters) => Ok(letters),
        _ => Err(other_answer()),
    }
}

fn mark_read(arguments: &Arguments, letter: &LetterJson, output: Output) -> Result<(), Failure> {
    if !arguments.keep && letter.read.is_none() {
        // A message that was not written out stays unread.
        output.stored()?;
        ask(&arguments.dir, &OwnerRequest::HasRead { id: letter.id.clone() })?;
    }
    Ok(())
}

/// Returns the name of a message's source. It has 70 bits, so that an impostor can't search for a key with the same one.
fn source_name(letter: &LetterJson) -> Option<String> {
    if !letter.from_anybody {
        return None;
    }
    let digest = Digest::of_parts(&[b"jurat/v1/source-name\n", letter.from.as_bytes()]);
    let words = Phrase::from_entropy(digest.as_bytes().first_chunk()?).to_text();
    // Without the eighth word, the name can't be mistaken for a source's secret words.
    Some(words.rsplit_once(' ')?.0.replace(' ', "-"))
}

/// Formats a message for people.
fn describe(letter: &LetterJson, content: &Received, saved: Option<&Path>) -> String {
    let mut line = format!("{}  {}", short_id(&letter.id), letter.time);
    if let Some(arrived) = letter.arrived_late() {
        line += &format!("  (arrived {arrived})");
    }
    line += &source_name(letter).map_or_else(|| "  ".into(), |name| format!("  {name}  anybody, "));
    line += &marked_name(&letter.from, letter.stolen_key_of.as_deref());
    if let Some(id) = &letter.reply_to {
        line += &format!("  (answers {})", short_id(id));
    }
    if let Some(entry) = &letter.ordered {
        let ordered = letter.ordered_late().map(|time| format!(", ordered {time}"));
        line += &format!("  (entry {}{})", entry.index, ordered.unwrap_or_default());
    }
    let options = if letter.read.is_some() { "--all --save DIR" } else { "--save DIR" };
    let content = content.shown(letter.file.as_deref(), saved, options);
    format!("{line}  {content}")
}
