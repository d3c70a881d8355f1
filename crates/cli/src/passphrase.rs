//! Passphrases from a file, the environment or the terminal, but never from an argument, which others could
//! see.

use std::{
    io::{self, IsTerminal},
    path::{Path, PathBuf},
};

use clap::Args;
use console::Term;
use jurat_client::key_file;
use zeroize::Zeroizing;

use super::Failure;

/// Arguments for passing a passphrase to a command.
#[derive(Debug, Args)]
pub(super) struct PassphraseArguments {
    /// A file whose first line is the key file's passphrase; or set JURAT_PASSPHRASE. Without either, a
    /// terminal is asked
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl PassphraseArguments {
    /// Returns the given passphrase, if there is one.
    pub(super) fn read(&self) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
        let text = match &self.passphrase_file {
            Some(path) => std::fs::read_to_string(path).map_err(|error| {
                Failure::Unreachable(format!("can't read passphrase file {}: {error}", path.display()))
            })?,
            None => match std::env::var("JURAT_PASSPHRASE") {
                // Compose files and CI set a variable without a value to the empty string.
                Ok(text) if !text.is_empty() => text,
                _ => return Ok(None),
            },
        };
        let text = Zeroizing::new(text);
        match text.lines().next() {
            Some(line) if !line.is_empty() => Ok(Some(Zeroizing::new(line.as_bytes().to_vec()))),
            _ => Err(Failure::Usage("the passphrase is empty".into())),
        }
    }

    /// Returns the passphrase for a key file: the given one or, if the file needs one, one typed on the
    /// terminal.
    pub(super) fn read_for(&self, key: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
        let given = self.read()?;
        if given.is_some() || !can_ask() || !key_file::is_sealed(key) {
            return Ok(given);
        }
        ask(&format!("Passphrase for {}: ", key.display())).map(Some)
    }
}

/// Returns true if there is a person at a terminal.
fn can_ask() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

fn ask(question: &str) -> Result<Zeroizing<Vec<u8>>, Failure> {
    let terminal = Term::stderr();
    let typed = terminal.write_str(question).and_then(|()| terminal.read_secure_line());
    let typed = Zeroizing::new(typed.map_err(|error| {
        Failure::Unreachable(format!("can't read the passphrase from the terminal: {error}"))
    })?);
    if typed.is_empty() {
        return Err(Failure::Usage("the passphrase is empty".into()));
    }
    Ok(Zeroizing::new(typed.as_bytes().to_vec()))
}

/// Asks for a new passphrase, twice, without showing what is typed.
pub(super) fn ask_for_new() -> Result<Zeroizing<Vec<u8>>, Failure> {
    if !can_ask() {
        let message = "there is no terminal to ask for a passphrase: give --passphrase-file";
        return Err(Failure::Usage(message.into()));
    }
    let first = ask("New passphrase: ")?;
    if *first != *ask("Again: ")? {
        return Err(Failure::Usage("the two passphrases differ; nothing was written".into()));
    }
    Ok(first)
}
