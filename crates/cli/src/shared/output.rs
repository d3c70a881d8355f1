//! Output of commands: lines for people, or JSON for programs.
//!
//! All output goes through here, so that none is lost silently: once a write to standard output has failed, the
//! command ends with exit code 3. Keys are never printed.

pub(crate) mod log;
#[cfg(unix)]
mod sync;

use std::{
    io::{self, ErrorKind, IsTerminal, Write},
    sync::{Mutex, OnceLock, PoisonError},
};

use console::{Alignment, measure_text_width, pad_str};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use jurat_client::without_passwords;
use jurat_text::{Message, printable, printable_lines};
use serde::Serialize;

use crate::{
    Failure,
    shared::keys::secrets::{without_secrets, without_values},
};
#[cfg(unix)]
use sync::sync_stdout;

/// The error that broke standard output, if there was one. A process has one standard output.
static BROKEN: OnceLock<String> = OnceLock::new();

/// The destination of a command's results.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Output {
    json: bool,
}

impl Output {
    pub(crate) const fn new(json: bool) -> Self {
        Self { json }
    }

    pub(crate) const fn is_json(self) -> bool {
        self.json
    }

    /// Prints a result: an object for programs, or the text for people.
    pub(crate) fn result(self, object: &impl Serialize, text: impl FnOnce() -> String) {
        if !self.json {
            return self.say(&text());
        }
        match serde_json::to_string(object) {
            Ok(line) => self.print(&line),
            Err(error) => broken(&error),
        }
    }

    /// Like [`result`](Self::result), for a key, a policy or a receipt. Unless a terminal shows it, it stays as it is.
    pub(crate) fn document(self, object: &impl Serialize, text: impl FnOnce() -> String) {
        if self.json || io::stdout().is_terminal() { self.result(object, text) } else { self.print(&text()) }
    }

    /// Prints a line for people; programs don't see it.
    pub(crate) fn say(self, text: &str) {
        if !self.json {
            // The text may contain untrusted names, which must not control the terminal.
            self.print(&printable_lines(text));
        }
    }

    /// Prints a line to standard output.
    pub(crate) fn print(self, line: &str) {
        let line = without_secrets(line);
        self.print_bytes(&[line.as_bytes(), b"\n"].concat());
    }

    /// Writes bytes to standard output as they are. After a failed write nothing follows: output with a gap
    /// could be taken for the whole.
    #[expect(clippy::unused_self, reason = "a function that prints has been given an output to print to")]
    pub(crate) fn print_bytes(self, bytes: &[u8]) {
        if BROKEN.get().is_some() {
            return;
        }
        let mut stdout = io::stdout().lock();
        if let Err(error) = stdout.write_all(bytes).and_then(|()| stdout.flush()) {
            broken(&error);
        }
    }

    /// Returns an error if anything printed so far could not be written. Commands that run for long call this
    /// now and then, and so do those that are about to erase what was printed.
    #[expect(clippy::unused_self, reason = "as with `print_bytes`")]
    pub(crate) fn written(self) -> Result<(), Failure> {
        match BROKEN.get() {
            None => Ok(()),
            Some(error) => Err(Failure::Local(format!("can't write to standard output: {error}"))),
        }
    }

    /// Like [`written`](Self::written), but also waits until the output is on the disk if it goes to a file, or
    /// until the reader of a pipe has taken it.
    pub(crate) fn stored(self) -> Result<(), Failure> {
        self.written()?;
        match sync_stdout() {
            // Terminals can't be synced.
            Err(error) if !matches!(error.kind(), ErrorKind::InvalidInput | ErrorKind::Unsupported) => {
                broken(&error);
                self.written()
            }
            _ => Ok(()),
        }
    }

    /// Prints a message on standard error. Whatever the names in it contain, only its commands get lines of their own.
    #[expect(clippy::unused_self, reason = "as with `print_bytes`")]
    pub(crate) fn complain(self, message: &str) {
        let text = without_passwords(&without_values(&Message::parse(message).printable()));
        let _ = writeln!(io::stderr().lock(), "jurat: {}", without_secrets(&text));
    }

    /// Like [`complain`](Self::complain), for any number of lines.
    pub(crate) fn complain_of(self, messages: impl IntoIterator<Item = String>) {
        for message in messages {
            self.complain(&message);
        }
    }

    /// Returns a function to call after each hashed file of a folder, with the number of its files.
    pub(crate) fn hashing(self) -> impl Fn(usize) + Sync {
        let shown = Mutex::new(None);
        move |all| {
            let mut shown = shown.lock().unwrap_or_else(PoisonError::into_inner);
            shown.get_or_insert_with(|| self.progress(all as u64, "hashing")).inc(1);
            if let Some(bar) = shown.take_if(|bar| bar.position() == all as u64) {
                bar.finish_and_clear();
            }
        }
    }

    /// Returns a progress bar, which is visible only on a terminal.
    pub(crate) fn progress(self, length: u64, what: &str) -> ProgressBar {
        let visible = !self.json && io::stderr().is_terminal();
        let target = if visible { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let bar = ProgressBar::with_draw_target(Some(length), target);
        if let Ok(style) = ProgressStyle::with_template("{msg} {bar:30} {pos}/{len} {eta}") {
            bar.set_style(style);
        }
        bar.set_message(what.to_owned());
        bar
    }
}

#[cfg(not(unix))]
fn sync_stdout() -> io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}

fn broken(error: &dyn std::fmt::Display) {
    // Only the first error is reported.
    let _ = BROKEN.set(error.to_string());
}

/// Formats rows below a header, each column as wide as its widest cell.
pub(crate) fn table<const N: usize>(
    header: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let header = header.map(str::to_owned);
    let rows: Vec<[String; N]> =
        std::iter::once(header).chain(rows.into_iter().map(|row| row.map(|cell| printable(&cell)))).collect();
    let width = |column: usize| rows.iter().map(|row| measure_text_width(&row[column])).max().unwrap_or(0);
    let widths: [usize; N] = std::array::from_fn(width);
    let line = |row: &[String; N]| {
        let cells = row
            .iter()
            .zip(widths)
            .map(|(cell, width)| format!("{}  ", pad_str(cell, width, Alignment::Left, None)));
        cells.collect::<String>().trim_end().to_owned()
    };
    rows.iter().map(line).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    #[test]
    fn columns_line_up_as_a_terminal_shows_them() {
        let rows = ["新聞", "e\u{301}", "a\nb"].map(|name| [name.to_owned(), "x".to_owned()]);
        assert_eq!(super::table(["ID", "X"], rows), "ID    X\n新聞  x\ne\u{301}     x\na\\nb  x");
    }
}
