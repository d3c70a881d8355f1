//! The eight words of a person outside the council: they identify the person to a reader, and open the answers.

use std::{
    io::{self, BufRead, IsTerminal, Read},
    path::{Path, PathBuf},
};

use clap::Args;
use console::Term;
use jurat_client::key_file;
use jurat_crypto::Phrase;
use zeroize::Zeroizing;

use crate::Failure;

#[derive(Debug, Args)]
pub(super) struct WordsArguments {
    /// Read the eight words from this file's first line [default: prompt]
    #[arg(long, value_name = "FILE", conflicts_with = "key")]
    words_file: Option<PathBuf>,
}

impl WordsArguments {
    /// Returns true if the user gave a file with the words.
    pub(super) const fn are_given(&self) -> bool {
        self.words_file.is_some()
    }

    /// Reads the words from the file, from the terminal, or from the first line of standard input if that is
    /// free.
    pub(super) fn read(&self, is_input_free: bool) -> Result<Phrase, Failure> {
        let text = match &self.words_file {
            Some(path) => read_file(path)?,
            None if io::stdin().is_terminal() => ask()?,
            None if is_input_free => read_line()?,
            None => {
                return Err(Failure::Usage(
                    "there is no terminal to ask for the words: give --words-file".into(),
                ));
            }
        };
        Phrase::parse(&text).map_err(|error| Failure::Usage(error.to_string()))
    }
}

/// Creates new words from the system's entropy.
pub(super) fn new() -> Result<Phrase, Failure> {
    let mut entropy = Zeroizing::new([0; 10]);
    key_file::fill(&mut *entropy).map_err(Failure::local)?;
    Ok(Phrase::from_entropy(&entropy))
}

/// Maximum size of a file or a line with the words, in bytes.
const MAX_BYTES: usize = 64 << 10;

fn read_file(path: &Path) -> Result<Zeroizing<String>, Failure> {
    let text = Zeroizing::new(crate::shared::files::read_unicode(path, MAX_BYTES, "file of words")?);
    Ok(Zeroizing::new(text.lines().next().unwrap_or_default().to_owned()))
}

/// Asks for the words without showing what is typed.
fn ask() -> Result<Zeroizing<String>, Failure> {
    let terminal = Term::stderr();
    let typed = terminal.write_str("The eight words: ").and_then(|()| terminal.read_secure_line());
    let unreadable = |error| Failure::Local(format!("can't read the words from the terminal: {error}"));
    typed.map(Zeroizing::new).map_err(unreadable)
}

fn read_line() -> Result<Zeroizing<String>, Failure> {
    let mut line = Zeroizing::new(String::new());
    let read = io::stdin().lock().take(MAX_BYTES as u64).read_line(&mut line);
    read.map_err(|error| Failure::Local(format!("can't read the words from standard input: {error}")))?;
    Ok(line)
}
