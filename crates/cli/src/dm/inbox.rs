//! `jurat dm inbox`

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use clap::Args;
use data_encoding::BASE64;
use jurat_server::{LetterJson, OwnerAnswer, OwnerRequest};
use zeroize::Zeroizing;

use crate::{
    Failure,
    handler::{Head, handle},
    output::Output,
    owner::{ask, other_answer, reading_erases, watch},
    saved_files::save,
    text::{is_file, short_id, shown_content},
};

/// Show the messages you have not read yet
#[derive(Debug, Args)]
#[command(after_help = "Examples: jurat dm inbox council/node-2\n\
    jurat dm inbox council/node-2 --follow --exec ./on-message\n\
    A message counts as read once it was written out: on a full disk or a closed pipe, the rest stays unread.\n\
    --all shows read messages again; your node keeps them for a week (mail.keep_read_days). To erase some,\n\
    use `jurat dm erase`; to answer one, use `jurat dm send --reply-to`.\n\
    --exec gives a message to a command on its standard input, and who sent what in JURAT_ID, JURAT_FROM,\n\
    JURAT_TIME, JURAT_FILE and JURAT_REPLY_TO. If the command fails, the message stays unread.")]
pub(crate) struct Arguments {
    /// The directory of your node, which must be running
    dir: PathBuf,
    /// Show messages that were read before, too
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

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let mut known = show_new(arguments, |letter| arguments.all || letter.read.is_none(), output)?;
    if !arguments.follow {
        return Ok(());
    }
    watch(&arguments.dir, || {
        output.written()?;
        // A message that arrives now is new, even if another reader is faster.
        known = show_new(arguments, |letter| !known.contains(&letter.id), output)?;
        Ok(())
    })
}

/// Shows the new messages. Returns the ids of all messages.
fn show_new(
    arguments: &Arguments,
    is_new: impl Fn(&LetterJson) -> bool,
    output: Output,
) -> Result<BTreeSet<String>, Failure> {
    let OwnerAnswer::Letters(letters) = ask(&arguments.dir, &OwnerRequest::Letters)? else {
        return Err(other_answer());
    };
    for letter in letters.iter().filter(|letter| is_new(letter)) {
        show(arguments, letter, output)?;
    }
    Ok(letters.into_iter().map(|letter| letter.id).collect())
}

fn show(arguments: &Arguments, letter: &LetterJson, output: Output) -> Result<(), Failure> {
    let letter = match ask(&arguments.dir, &OwnerRequest::Letter { id: letter.id.clone() }) {
        Ok(OwnerAnswer::Letter(letter)) => letter,
        // Another reader has erased it.
        Err(Failure::False(reason)) => {
            output.complain(&reason);
            return Ok(());
        }
        Ok(_) => return Err(other_answer()),
        Err(failure) => return Err(failure),
    };
    // Another reader has read it since it was listed.
    if letter.read.is_some() && !arguments.all && !arguments.follow {
        return Ok(());
    }
    let content = letter.content.as_ref().and_then(|content| BASE64.decode(content.as_bytes()).ok());
    let Some(content) = content.map(Zeroizing::new) else {
        let id = short_id(&letter.id);
        output.complain(&format!("message {id} is damaged: {} did not send what it announced", letter.from));
        // As long as it is unread, it takes the room of a message that can be read.
        return mark_read(arguments, &letter, output);
    };
    let saved = save(arguments.save.as_deref(), &letter.id, letter.file.as_deref(), &content)?;
    if let Some(command) = &arguments.exec {
        let head = Head {
            id: &letter.id,
            from: &letter.from,
            time: &letter.time,
            file: letter.file.as_deref(),
            reply_to: letter.reply_to.as_deref(),
            ..Head::default()
        };
        handle(command, &head, &content)?;
    } else {
        output.result(&letter, || describe(&letter, &content, saved.as_deref()));
        let is_left_out = !output.is_json() && saved.is_none() && is_file(&content, letter.file.as_deref());
        if is_left_out && reading_erases(&arguments.dir)? {
            return Ok(());
        }
    }
    mark_read(arguments, &letter, output)
}

fn mark_read(arguments: &Arguments, letter: &LetterJson, output: Output) -> Result<(), Failure> {
    if !arguments.keep && letter.read.is_none() {
        // A message that was not written out stays unread.
        output.stored()?;
        ask(&arguments.dir, &OwnerRequest::HasRead { id: letter.id.clone() })?;
    }
    Ok(())
}

/// Formats a message for people.
fn describe(letter: &LetterJson, content: &[u8], saved: Option<&Path>) -> String {
    let mut line = format!("{}  {}", short_id(&letter.id), letter.time);
    if let Some(arrived) = letter.arrived_late() {
        line += &format!("  (arrived {arrived})");
    }
    line += if letter.from_anybody { "  anybody, " } else { "  " };
    line += &letter.from;
    if let Some(id) = &letter.reply_to {
        line += &format!("  (answers {})", short_id(id));
    }
    if let Some(entry) = &letter.ordered {
        let ordered = letter.ordered_late().map(|time| format!(", ordered {time}"));
        line += &format!("  (entry {}{})", entry.index, ordered.unwrap_or_default());
    }
    let content = shown_content(content, letter.file.as_deref(), saved, "--all --save DIR");
    format!("{line}  {content}")
}
