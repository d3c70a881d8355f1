//! The question whether to encrypt a new key.

use std::io::{self, IsTerminal as _};

use console::Term;
use zeroize::Zeroizing;

use super::passphrase::read_hidden;
use crate::Failure;

/// The help of `--passphrase-file` where it encrypts new keys.
pub(crate) const HELP: &str =
    "Encrypt new keys with the passphrase in this file's first line [default: JURAT_PASSPHRASE, or a prompt]";

/// Returns true if a person at a terminal chooses the passphrase. A script avoids that by redirecting standard input.
pub(crate) fn is_asked_for() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Returns the given passphrase, or else the one that a person at a terminal chooses. An empty one leaves the key plain.
pub(crate) fn or_ask(given: Option<Zeroizing<Vec<u8>>>) -> Result<Option<Zeroizing<Vec<u8>>>, Failure> {
    if given.is_some() || !is_asked_for() {
        return Ok(given);
    }
    let ask = |question| {
        read_hidden(&Term::stderr(), question)
            .map_err(|error| Failure::Local(format!("can't read the passphrase from the terminal: {error}")))
    };
    let typed = ask("New passphrase (empty for none): ")?;
    if typed.is_empty() {
        return Ok(None);
    }
    if *typed != *ask("Again: ")? {
        return Err(Failure::Usage("the two passphrases differ; nothing was written".into()));
    }
    Ok(Some(Zeroizing::new(typed.as_bytes().to_vec())))
}
