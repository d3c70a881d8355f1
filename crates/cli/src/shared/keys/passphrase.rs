//! Passphrases from a file, the environment, a systemd credential or the terminal, but never from an argument, which
//! others could see.

use std::{
    ffi::OsString,
    io::{self, IsTerminal},
    path::{Path, PathBuf},
};

use clap::Args;
use console::{Key, Term};
use jurat_attest::keys::holds_key;
use jurat_client::key_file;
use jurat_log::decode_text;
use jurat_text::printable;
use zeroize::Zeroizing;

use crate::{
    Failure,
    shared::{files, keys::secrets::PASSPHRASE_VARIABLE, output::Output},
};

/// Maximum size of a passphrase file, in bytes.
const MAX_BYTES: usize = 64 << 10;

/// Name of the credential in which systemd passes a service the passphrase of its key.
const CREDENTIAL: &str = "jurat.passphrase";

/// Arguments for passing a passphrase to a command.
#[derive(Debug, Default, Args)]
pub(crate) struct PassphraseArguments {
    /// Read the key's passphrase from this file's first line [default: JURAT_PASSPHRASE, or a prompt]
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl PassphraseArguments {
    pub(crate) const fn of(passphrase_file: Option<PathBuf>) -> Self {
        Self { passphrase_file }
    }

    /// Returns the given passphrase, if there is one.
    pub(crate) fn read(&self) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
        self.source()?.map(|bytes| first_line(&bytes)).transpose()
    }

    /// Returns the content of the file or the variable.
    fn source(&self) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
        let bytes = match &self.passphrase_file {
            Some(path) => Some(files::read_content(path, MAX_BYTES, "passphrase file")?),
            // Compose files and CI set a variable without a value to the empty string.
            None => std::env::var_os(PASSPHRASE_VARIABLE)
                .filter(|text| !text.is_empty())
                .map(OsString::into_encoded_bytes),
        };
        Ok(bytes.map(Zeroizing::new))
    }

    /// Returns the passphrase for a key file: the given one or, if the file needs one, one typed on the
    /// terminal.
    pub(crate) fn read_for(&self, key: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
        match self.given_for(key)? {
            None => ask_for(key),
            given => Ok(given),
        }
    }

    /// Like [`read_for`](Self::read_for), but never asks.
    pub(crate) fn given_for(&self, key: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
        let source = match self.source()? {
            None => Self::of(credential()).source()?,
            given => given,
        };
        let Some(source) = source else { return Ok(None) };
        let given = first_line(&source);

        for line in earlier_readings(&source) {
            if !given.as_ref().is_ok_and(|given| *given == line)
                && key.is_file()
                && key_file::is_sealed(key)
                && key_file::read(key, Some(&line)).is_ok()
            {
                return Ok(Some(line));
            }
        }
        given.map(Some)
    }
}

/// Asks for a key's passphrase, if the key is sealed and there is a terminal.
pub(crate) fn ask_for(key: &Path) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
    if !can_ask() || !key_file::is_sealed(key) {
        return Ok(None);
    }
    ask(&printable(&format!("Passphrase for {}: ", key.display()))).map(Some)
}

/// Returns the file of the service's credential, if it has one.
fn credential() -> Option<PathBuf> {
    let file = Path::new(&std::env::var_os("CREDENTIALS_DIRECTORY")?).join(CREDENTIAL);
    file.is_file().then_some(file)
}

/// Returns the passphrase that seals a new node's key. A forgotten variable doesn't go unnoticed.
pub(crate) fn for_new_node(given: &PassphraseArguments) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
    let passphrase = given.read()?;
    if passphrase.is_some() && given.passphrase_file.is_none() {
        Output::new(false).complain(&format!(
            "node.key is sealed with {PASSPHRASE_VARIABLE}, which the node needs to start"
        ));
    }
    Ok(passphrase)
}

/// Returns the first line of a text in UTF-8, so that it equals the passphrase as typed on a terminal.
fn first_line(bytes: &[u8]) -> Result<Zeroizing<Vec<u8>>, Failure> {
    let text = decode_text(bytes)
        .map(String::from)
        .map_err(|reason| Failure::Passphrase(format!("can't use the passphrase: {reason}")))?;
    match Zeroizing::new(text).split(['\n', '\r']).next() {
        Some(line) if !line.is_empty() => Ok(Zeroizing::new(line.into())),
        _ => Err(Failure::Usage("the passphrase is empty".into())),
    }
}

/// Returns the passphrases that earlier releases took from a file, and may have sealed a key with: the undecoded line,
/// including a byte-order mark, or the line as UTF-16 that lacks its mark.
fn earlier_readings(bytes: &[u8]) -> impl Iterator<Item = Zeroizing<Vec<u8>>> {
    let undecoded = str::from_utf8(bytes).ok().and_then(|text| text.lines().next());
    let mark = match bytes {
        [_, 0, ..] => Some(b"\xff\xfe"),
        [0, ..] => Some(b"\xfe\xff"),
        _ => None,
    };
    let as_utf16 = mark.and_then(|mark| first_line(&Zeroizing::new([mark.as_slice(), bytes].concat())).ok());
    undecoded.map(|line| Zeroizing::new(line.into())).into_iter().chain(as_utf16)
}

/// Returns true if there is a person at a terminal. `xargs` takes standard input away, and `2>&1 |` standard error.
fn can_ask() -> bool {
    (io::stdin().is_terminal() || io::stderr().is_terminal()) && terminal().is_some()
}

fn terminal() -> Option<Term> {
    if io::stdin().is_terminal() && io::stderr().is_terminal() {
        return Some(Term::stderr());
    }
    #[cfg(unix)]
    {
        let file = std::fs::File::options().read(true).write(true).open("/dev/tty").ok()?;
        Some(Term::read_write_pair(file.try_clone().ok()?, file))
    }
    #[cfg(not(unix))]
    None
}

/// Reads a line without showing it. Ctrl-C arrives as a key, since a signal would leave the terminal without its echo.
pub(super) fn read_hidden(terminal: &Term, question: &str) -> io::Result<Zeroizing<String>> {
    const END_OF_INPUT: char = '\x04';
    const ERASE_LINE: char = '\x15';

    terminal.write_str(question)?;
    // A string that grows would leave copies behind.
    let mut typed = Zeroizing::new(String::with_capacity(1024));
    loop {
        match terminal.read_key_raw()? {
            Key::Enter => return terminal.write_line("").map(|()| typed),
            Key::CtrlC | Key::Char(END_OF_INPUT) => {
                terminal.write_line("")?;
                return Err(io::ErrorKind::Interrupted.into());
            }
            Key::Backspace => _ = typed.pop(),
            Key::Char(ERASE_LINE) => typed.clear(),
            Key::Char(character) => typed.push(character),
            Key::Tab => typed.push('\t'),
            _ => {}
        }
    }
}

fn ask(question: &str) -> Result<Zeroizing<Vec<u8>>, Failure> {
    let terminal =
        terminal().filter(Term::is_term).ok_or_else(|| io::Error::from(io::ErrorKind::NotConnected));
    let typed = terminal
        .and_then(|terminal| read_hidden(&terminal, question))
        .map_err(|error| Failure::Local(format!("can't read the passphrase from the terminal: {error}")))?;
    if typed.is_empty() {
        return Err(Failure::Usage("the passphrase is empty".into()));
    }
    Ok(Zeroizing::new(typed.as_bytes().to_vec()))
}

/// Returns the passphrase that replaces a key's present one: that in a file, or one typed on the terminal.
pub(crate) fn read_new(file: Option<&Path>) -> Result<Zeroizing<Vec<u8>>, Failure> {
    match file {
        // Sealing a key with its own text destroys the only copy of the passphrase.
        Some(path) if holds_key(path) => Err(Failure::Usage(format!(
            "{} is a key, not a file with a passphrase; nothing was written",
            path.display()
        ))),
        Some(path) => first_line(&Zeroizing::new(files::read_content(path, MAX_BYTES, "passphrase file")?)),
        None if can_ask() => ask_for_new(),
        None => Err(Failure::Usage(
            "there is no terminal to ask for a passphrase: give --new-passphrase-file".into(),
        )),
    }
}

/// Asks for a new passphrase, twice, without showing what is typed.
pub(crate) fn ask_for_new() -> Result<Zeroizing<Vec<u8>>, Failure> {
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
