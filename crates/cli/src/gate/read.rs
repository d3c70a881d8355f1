//! `jurat gate read`

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use clap::Args;
use data_encoding::BASE64;
use jurat_server::{GateAnswer, GateJson, GateRequest, NoteJson, PlacedNoteJson};
use zeroize::Zeroizing;

use super::{ask_gates, gates, id_of, other_answer};
use crate::{
    Failure,
    handler::{Head, handle},
    output::Output,
    owner::{reading_erases, watch},
    saved_files::save,
    text::{SHORT_ID, is_file, short_id, shown_content, shown_text},
};

/// Show the posts and changes in your node's gates that you have not read yet
#[derive(Debug, Args)]
#[command(after_help = "Examples: jurat gate read council/node-2 --follow\n\
    jurat gate read council/node-2 --follow --exec ./on-post\n\
    What was written out counts as read. --all shows it again; your node keeps it for a week\n\
    (mail.keep_read_days). To erase it, use `jurat gate erase`; to answer a post, `jurat gate post --reply-to`.\n\
    Your node's own posts are not shown.\n\
    --exec gives a post to a command on its standard input, and who said what where in JURAT_ID, JURAT_FROM,\n\
    JURAT_TIME, JURAT_GATE, JURAT_FILE and JURAT_REPLY_TO. If the command fails, the post stays unread.")]
pub(crate) struct Arguments {
    /// The directory of your node, which must be running
    dir: PathBuf,
    /// Only this gate: its name, or the first digits of its id
    gate: Option<String>,
    /// Show posts and changes that you have read before, too
    #[arg(long)]
    all: bool,
    /// Don't mark anything as read
    #[arg(long)]
    keep: bool,
    /// Wait for more
    #[arg(short, long)]
    follow: bool,
    /// Save files in this directory, under their names; none is overwritten
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    /// Run a command for each post; changes are shown
    #[arg(long, value_name = "COMMAND")]
    exec: Option<String>,
}

/// The reader's place in one gate.
struct Progress {
    /// The last number that was shown.
    after: u64,
    /// True if posts are marked as read. A mark covers all earlier posts, so none may follow one that stays unread.
    marks: bool,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    // Another gate may get the same name later.
    let named = arguments.gate.as_deref().map(|gate| id_of(&arguments.dir, gate)).transpose()?;
    let mut shown = BTreeMap::new();
    show_new(arguments, named.as_deref(), &mut shown, output)?;
    if !arguments.follow {
        return Ok(());
    }
    watch(&arguments.dir, || {
        output.written()?;
        show_new(arguments, named.as_deref(), &mut shown, output)
    })
}

/// Shows the posts and changes that were not shown yet.
fn show_new(
    arguments: &Arguments,
    named: Option<&str>,
    shown: &mut BTreeMap<String, Progress>,
    output: Output,
) -> Result<(), Failure> {
    let gates = gates(&arguments.dir, named)?;
    // The numbers of a gate begin anew if the node forgets it, restarts and is invited again. The marks are then gone, too.
    shown.retain(|id, progress| {
        gates.iter().any(|gate| gate.id == *id && !(progress.marks && gate.read < progress.after))
    });
    for gate in gates {
        let first = if arguments.all { 0 } else { gate.read };
        let Progress { after, marks } =
            shown.entry(gate.id.clone()).or_insert(Progress { after: first, marks: !arguments.keep });
        loop {
            let request = GateRequest::Read { gate: gate.id.clone(), after: *after };
            let GateAnswer::Notes(notes) = ask_gates(&arguments.dir, request)? else {
                return Err(other_answer());
            };
            if notes.is_empty() {
                break;
            }
            for note in &notes {
                let is_read = show(arguments, &gate, note, output)?;
                if *marks && !is_read && arguments.follow {
                    // Later posts would stay unread as well, until the gate is full and takes no more.
                    return Err(Failure::Usage(
                        "can't follow beyond a file that is not saved: add --save DIR".into(),
                    ));
                }
                *marks &= is_read;
                *after = note.number;
                if *marks {
                    // A post that was not written out stays unread. Each is marked on its own, since a reader
                    // may end after the first.
                    output.stored()?;
                    let read = GateRequest::HasRead { gate: gate.id.clone(), through: note.number };
                    ask_gates(&arguments.dir, read)?;
                }
            }
        }
    }
    Ok(())
}

/// Shows a post or a change. Returns false if it must stay unread: the node would erase a file that was not saved.
fn show(arguments: &Arguments, gate: &GateJson, note: &NoteJson, output: Output) -> Result<bool, Failure> {
    let content = note.content.as_ref().map(|content| BASE64.decode(content.as_bytes()).unwrap_or_default());
    let content = content.map(Zeroizing::new);
    let (file, time) = (note.file.as_deref(), note.written.as_ref().unwrap_or(&note.time));
    let saved = match &content {
        Some(content) => {
            let id = note.id.as_ref().unwrap_or(&gate.id);
            save(arguments.save.as_deref(), id, file, content)?
        }
        None => None,
    };
    if let (Some(command), Some(content)) = (&arguments.exec, &content) {
        let head = Head {
            id: note.id.as_deref().unwrap_or_default(),
            from: &note.from,
            time,
            gate: &gate.name,
            file,
            reply_to: note.reply_to.as_deref(),
        };
        return handle(command, &head, content).map(|()| true);
    }
    let placed = PlacedNoteJson { gate: &gate.id, name: &gate.name, note };
    output.result(&placed, || {
        let said = match &content {
            Some(content) => said(note, content, saved.as_deref()),
            None => format!("({})", done(note)),
        };
        let id = note.id.as_deref().map_or("", short_id);
        let late = note.arrived_late().map(|time| format!("  (arrived {time})")).unwrap_or_default();
        format!("{id:SHORT_ID$}  {time}{late}  {}  {said}", shown_text(gate.name.as_bytes()))
    });
    let is_left_out =
        !output.is_json() && saved.is_none() && content.is_some_and(|content| is_file(&content, file));
    Ok(!(is_left_out && reading_erases(&arguments.dir)?))
}

/// A post for people.
fn said(note: &NoteJson, content: &[u8], saved: Option<&Path>) -> String {
    let answers = note.reply_to.as_deref().map(|id| format!(" (answers {})", short_id(id)));
    let content = shown_content(content, note.file.as_deref(), saved, "--all --save DIR");
    format!("{}{}: {content}", note.from, answers.unwrap_or_default())
}

/// A change for people.
fn done(NoteJson { from, epoch, kind, added, removed, .. }: &NoteJson) -> String {
    if kind == "joined" {
        return format!("{from} invited this node: epoch {epoch}");
    }
    let done = [("added", added), ("removed", removed)].into_iter().filter(|(_, whom)| !whom.is_empty());
    let done: Vec<String> = done.map(|(verb, whom)| format!("{verb} {}", whom.join(", "))).collect();
    let done = if done.is_empty() { "renewed its keys".into() } else { done.join(" and ") };
    format!("{from} {done}: epoch {epoch}")
}
