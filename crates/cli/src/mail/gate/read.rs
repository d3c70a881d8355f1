//! `jurat gate read`

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_mail::FileState;
use jurat_mail_node::{
    GateJson, GateRequest, HeldNote, NoteJson, PlacedNoteJson, ReaderAnswer, ReaderRequest, Selection,
    marked_name,
};
use serde::Serialize;

use super::{aside, ask_gates, gates, id_of, other_answer, readers, set_aside};
use crate::{
    Failure,
    mail::common::{
        handler::{Head, handle, outcome},
        losses::{Losses, View},
        received::Received,
        text::{SHORT_ID, short_id, shown_text},
    },
    shared::{
        output::Output,
        owner::{ask_reader, watch},
    },
};

/// Show unread posts and changes in your gates
#[derive(Debug, Args)]
#[command(after_help = "Examples: jurat gate read council/node-2 --follow\n\
    jurat gate read council/node-2 --follow --exec ./on-post\n\
    A post counts as read once printed. --all shows it again; your node keeps it for a week\n\
    (mail.keep_read_days). To erase it, use `jurat gate erase`; to answer a post, `jurat gate post\n\
    --reply-to`. A file stays unread until it is saved. --exec gives a post to a command on its\n\
    standard input, and its metadata in JURAT_ID, JURAT_FROM, JURAT_TIME, JURAT_GATE, JURAT_FILE\n\
    and JURAT_REPLY_TO. JURAT_STOLEN_KEY_OF names the owner of a stolen key. If the command fails,\n\
    the post stays unread.")]
#[expect(clippy::struct_excessive_bools, reason = "they are flags")]
pub(crate) struct Arguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// Only this gate: its name, or an id prefix
    pub(super) gate: Option<String>,
    /// Include read posts and changes
    #[arg(long)]
    all: bool,
    /// Show the whole conversation: like --all, plus your own posts
    #[arg(long, conflicts_with = "exec")]
    own: bool,
    /// Don't mark anything as read
    #[arg(long)]
    keep: bool,
    /// Wait for more
    #[arg(short, long)]
    follow: bool,
    /// Save files in this directory, under their names; none is overwritten
    #[arg(long, value_name = "DIR")]
    save: Option<PathBuf>,
    /// Run a command for each post; changes to the gate are only printed
    #[arg(long, value_name = "COMMAND")]
    exec: Option<String>,
}

/// The reader's place in one gate.
#[derive(Default)]
struct GateCursor {
    /// The last number that was shown.
    after: u64,
    /// The last number that this run has marked as read.
    marked: u64,
    /// The posts whose files were still arriving when they were shown.
    arriving: BTreeSet<u64>,
    /// The ids of the own posts that were shown.
    own: BTreeSet<Option<String>>,
}

/// A post or a change, as `--json` prints it.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct PostJson<'a> {
    #[serde(flatten)]
    placed: PlacedNoteJson<'a>,
    /// Only after a gap: how many of the author's earlier posts are known not to have arrived.
    #[serde(skip_serializing_if = "Option::is_none")]
    missing_before: Option<u32>,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    // Another gate may get the same name later.
    let named = arguments.gate.as_deref().map(|gate| id_of(&arguments.dir, gate)).transpose()?;
    let mut places = BTreeMap::new();
    let mut gaps = Losses {
        view: View::Gates,
        is_for_program: output.is_json() || arguments.exec.is_some(),
        keep: arguments.keep,
        known: BTreeSet::new(),
    };
    gaps.show(&arguments.dir, arguments.all || arguments.own, output)?;
    let failures = show_new(arguments, named.as_deref(), &mut places, output)?;
    if arguments.follow {
        let mut warned = BTreeSet::new();
        readers::warn(&arguments.dir, named.as_deref(), &mut warned, output);
        watch(&arguments.dir, output, || {
            readers::warn(&arguments.dir, named.as_deref(), &mut warned, output);
            gaps.show(&arguments.dir, true, output)?;
            show_new(arguments, named.as_deref(), &mut places, output).map(drop)
        })?;
    }
    outcome(failures)
}

/// Shows the posts and changes that were not shown yet. Returns the number of those on which the command failed.
fn show_new(
    arguments: &Arguments,
    named: Option<&str>,
    places: &mut BTreeMap<String, GateCursor>,
    output: Output,
) -> Result<usize, Failure> {
    let listed = gates(&arguments.dir, named)?;
    // The numbers of a gate begin anew if the node forgets it, restarts and is invited again. The marks are then gone, too.
    places.retain(|id, progress| listed.iter().any(|gate| gate.id == *id && gate.read >= progress.marked));

    let mut failures = 0;
    for gate in &listed {
        match show_gate(arguments, gate, places, output) {
            // A gate that was forgotten during this look must not end the reading of the others.
            Err(_) if gates(&arguments.dir, named)?.iter().all(|other| other.id != gate.id) => {
                places.remove(&gate.id);
            }
            shown => failures += shown?,
        }
    }
    Ok(failures)
}

/// Like [`show_new`], for one gate.
fn show_gate(
    arguments: &Arguments,
    gate: &GateJson,
    places: &mut BTreeMap<String, GateCursor>,
    output: Output,
) -> Result<usize, Failure> {
    let aside = aside(&arguments.dir, &gate.id)?;
    let is_first = !places.contains_key(&gate.id);
    let after = if arguments.all || arguments.own { 0 } else { gate.read };
    let progress =
        places.entry(gate.id.clone()).or_insert_with(|| GateCursor { after, ..GateCursor::default() });
    let mut reader = GateReader { arguments, gate, aside, progress, output, failures: 0 };
    reader.show_earlier(is_first)?;
    reader.show_later()?;
    Ok(reader.failures)
}

/// One look at a gate.
struct GateReader<'a> {
    arguments: &'a Arguments,
    gate: &'a GateJson,
    /// The posts that were listed and stay unread.
    aside: Vec<u64>,
    progress: &'a mut GateCursor,
    output: Output,
    failures: usize,
}

impl GateReader<'_> {
    /// Shows the posts that stayed unread: all at the first look, and later those whose files have arrived.
    fn show_earlier(&mut self, is_first: bool) -> Result<(), Failure> {
        let mut numbers = self.progress.arriving.clone();
        numbers.extend(self.aside.iter().filter(|number| is_first && **number <= self.progress.after));
        for number in numbers {
            match self.notes(Selection::One(number))?.pop() {
                Some(held) if is_first || !is_arriving(&held) => self.read(&held)?,
                Some(_) => {}
                None => {
                    self.progress.arriving.remove(&number);
                }
            }
        }
        Ok(())
    }

    fn show_later(&mut self) -> Result<(), Failure> {
        let mut own = if self.arguments.own { self.notes(Selection::Own)? } else { Vec::new() };
        loop {
            let notes = self.notes(Selection::After(self.progress.after))?;
            if notes.is_empty() {
                return self.show_own(&mut own, u64::MAX);
            }
            for held in &notes {
                self.show_own(&mut own, held.note.number)?;
                self.read(held)?;
            }
        }
    }

    /// Shows the own posts that were made before a note arrived.
    fn show_own(&mut self, own: &mut Vec<HeldNote>, before: u64) -> Result<(), Failure> {
        for held in own.extract_if(.., |held| held.note.number < before) {
            if self.progress.own.insert(held.note.id.clone()) {
                self.show(&held)?;
            }
        }
        Ok(())
    }

    /// Shows a note and marks it. Each is marked on its own, since a reader may end after the first.
    fn read(&mut self, held: &HeldNote) -> Result<(), Failure> {
        let Arguments { dir, keep, .. } = self.arguments;
        let number = held.note.number;
        let is_done = self.show(held)?;
        if !keep {
            // A post that was not written out stays unread.
            self.output.stored()?;
            if is_done == self.aside.contains(&number) {
                set_aside(dir, &self.gate.id, number, !is_done)?;
            }
        }

        self.progress.after = number.max(self.progress.after);
        self.progress.arriving.remove(&number);
        self.progress.arriving.extend(is_arriving(held).then_some(number));
        if !keep {
            ask_gates(dir, GateRequest::HasRead { gate: self.gate.id.clone(), through: number })?;
            self.progress.marked = number.max(self.progress.marked);
        }
        Ok(())
    }

    /// Shows a post or a change. Returns true if the reader has got all that there is of it.
    fn show(&mut self, held: &HeldNote) -> Result<bool, Failure> {
        let Self { arguments, gate, output, .. } = *self;
        let HeldNote { file, missing, .. } = held;
        let note = &NoteJson { stolen_key_of: held.stolen_key_of.clone(), ..held.note.clone() };
        let stolen_key_of = note.stolen_key_of.as_deref();
        let author = marked_name(&note.from, stolen_key_of);
        if note.kind != "post" {
            self.print(note, 0, &format!("({})", done(&author, note)));
            return Ok(true);
        }
        if *missing > 0 {
            output.say(&self.line(
                note,
                &format!("(gap: at least {missing} of the earlier posts by {author} did not arrive)"),
            ));
        }

        let mut content = Received::at_node(&arguments.dir, note.content.as_deref(), file.as_ref())?;
        if arguments.save.is_some() || arguments.exec.is_some() {
            content = content.checked()?;
        }
        let name = note.file.as_deref();
        let saved = content.save(arguments.save.as_deref(), note.id.as_ref().unwrap_or(&gate.id), name)?;

        let said = said(&author, note, &content, saved.as_deref());
        if !content.is_here() {
            output.complain(&self.line(note, &said));
        } else if let Some(command) = &arguments.exec {
            let head = Head {
                id: note.id.as_deref().unwrap_or_default(),
                from: &note.from,
                stolen_key_of,
                time: note.written.as_ref().unwrap_or(&note.time),
                gate: &gate.name,
                file: name,
                reply_to: note.reply_to.as_deref(),
            };
            let is_handled = handle(command, &head, &content, output)?;
            self.failures += usize::from(!is_handled);
            return Ok(is_handled);
        } else {
            self.print(&NoteJson { content: content.base64(), ..note.clone() }, *missing, &said);
        }
        Ok(saved.is_some() || !content.is_left_out(name, output))
    }

    fn print(&self, note: &NoteJson, missing: u32, said: &str) {
        let placed = PlacedNoteJson { gate: &self.gate.id, name: &self.gate.name, note };
        self.output.result(&PostJson { placed, missing_before: (missing > 0).then_some(missing) }, || {
            self.line(note, said)
        });
    }

    fn line(&self, note: &NoteJson, said: &str) -> String {
        let id = note.id.as_deref().map_or("", short_id);
        let time = note.written.as_ref().unwrap_or(&note.time);
        let late = note.arrived_late().map_or_default(|time| format!("  (arrived {time})"));
        format!("{id:SHORT_ID$}  {time}{late}  {}  {said}", shown_text(self.gate.name.as_bytes()))
    }

    fn notes(&self, selection: Selection) -> Result<Vec<HeldNote>, Failure> {
        match ask_reader(&self.arguments.dir, &ReaderRequest::Notes(self.gate.id.clone(), selection))? {
            ReaderAnswer::Notes(notes) => Ok(notes),
            _ => Err(other_answer()),
        }
    }
}

fn is_arriving(held: &HeldNote) -> bool {
    held.file.as_ref().is_some_and(|file| matches!(file.state, FileState::Arriving(_)))
}

/// A post for people.
fn said(author: &str, note: &NoteJson, content: &Received, saved: Option<&Path>) -> String {
    let answers = note.reply_to.as_deref().map(|id| format!(" (answers {})", short_id(id)));
    let content = content.shown(note.file.as_deref(), saved, "--all --save DIR");
    format!("{author}{}: {content}", answers.unwrap_or_default())
}

/// A change for people.
fn done(from: &str, NoteJson { epoch, kind, added, removed, .. }: &NoteJson) -> String {
    if kind == "joined" {
        return format!("{from} invited this node: epoch {epoch}");
    }
    let done = [("added", added), ("removed", removed)].into_iter().filter(|(_, whom)| !whom.is_empty());
    let done: Vec<String> = done.map(|(verb, whom)| format!("{verb} {}", whom.join(", "))).collect();
    let done = if done.is_empty() { "renewed its keys".into() } else { done.join(" and ") };
    format!("{from} {done}: epoch {epoch}")
}
