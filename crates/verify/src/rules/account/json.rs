//! An account as `--json` prints it.

use jurat_trust::FederationId;
use serde::Serialize;

use super::{Account, Author, Retraction, Size};
use crate::rules::{dated_by::DatedBy, statement::Statement};

/// All that became of a file.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct AccountJson {
    /// False if there may be later words: the log was not searched, or a manifest vouches for the file.
    corrections_asked: bool,
    /// Those who vouched for the file, in the order of their first statements.
    authors: Vec<AuthorJson>,
    /// The standing findings about any size, newest first.
    findings: Vec<WordsJson>,
    /// The findings that a thief may have voided, or that only a withdrawn statement links to the file.
    doubtful_findings: Vec<WordsJson>,
}

/// The statements of one federation, or of one key.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct AuthorJson {
    /// The federation that the log proves to hold the keys, or null.
    federation: Option<FederationId>,
    /// False if you trust nobody. The account then covers the signers of the receipts.
    trusted: bool,
    /// The author's earliest date for the file, which doesn't hold for later words; null if a thief may have signed all.
    first_logged: Option<FirstLogged>,
    /// The last standing statement of a trusted key with a caption, or null.
    current: Option<WordsJson>,
    /// The correction of `current` by a colleague in the federation whom you don't trust, or null.
    replaced_by: Option<WordsJson>,
    /// The earlier standing statements with another caption, newest first.
    replaced: Vec<WordsJson>,
    /// A newer, different caption that a thief may have signed, or null. It has `dated_by.former_members` if it counts as a
    /// thief's on their word.
    doubtful_correction: Option<WordsJson>,
    /// Each reason for which a statement was withdrawn, newest first.
    withdrawals: Vec<RetractionJson>,
    /// The files in the author's photo statements with the same original.
    sizes: Vec<SizeJson>,
}

/// The earliest proof of a file.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct FirstLogged {
    /// The entry's place in the log.
    index: u64,
    /// The time by which it was logged, or null.
    no_later_than: Option<String>,
    /// Those who vouch for that time.
    dated_by: DatedBy,
}

/// A statement's words, with their own date and signer.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct WordsJson {
    /// The statement's place in the log.
    index: u64,
    /// Its signer's vkey.
    attestor: String,
    /// The time by which it was logged, or null.
    no_later_than: Option<String>,
    /// Those who vouch for that time.
    dated_by: DatedBy,
    /// Its caption if it is plain, or null.
    caption: Option<String>,
    /// Its finding, or null.
    finding: Option<String>,
}

/// The withdrawals that give one reason.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct RetractionJson {
    /// The reason, or null.
    reason: Option<String>,
    /// The place of the newest such withdrawal in the log.
    index: u64,
    /// The vkeys that withdrew, newest first.
    by: Vec<String>,
    /// The statements that they took back, newest first.
    statements: Vec<WordsJson>,
}

/// One file of a photo.
#[derive(Debug, Clone, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct SizeJson {
    /// Its digest, as 64 hex digits.
    sha256: String,
    /// Its signed name, or null.
    name: Option<String>,
    /// Its address, or null.
    url: Option<String>,
    /// False if only a withdrawn statement links it to the file.
    stands: bool,
}

fn all<'a, T, Shown: From<&'a T>>(items: &'a [T]) -> Vec<Shown> {
    items.iter().map(Shown::from).collect()
}

impl From<&Account> for AccountJson {
    fn from(account: &Account) -> Self {
        Self {
            corrections_asked: account.corrections_asked,
            authors: all(&account.authors),
            findings: all(&account.findings),
            doubtful_findings: all(&account.doubtful_findings),
        }
    }
}

impl From<&Author> for AuthorJson {
    fn from(author: &Author) -> Self {
        let date = |first: &Statement| FirstLogged {
            index: first.index,
            no_later_than: first.date_text(),
            dated_by: first.dated_by().clone(),
        };
        Self {
            federation: author.federation.clone(),
            trusted: author.is_trusted,
            first_logged: author.first_logged.as_ref().map(date),
            current: author.current.as_ref().map(Into::into),
            replaced_by: author.replaced_by.as_ref().map(Into::into),
            replaced: all(&author.replaced),
            doubtful_correction: author.doubtful_correction.as_ref().map(Into::into),
            withdrawals: all(&author.withdrawals),
            sizes: all(&author.sizes),
        }
    }
}

impl From<&Statement> for WordsJson {
    fn from(statement: &Statement) -> Self {
        Self {
            index: statement.index,
            attestor: statement.attestor().to_string(),
            no_later_than: statement.date_text(),
            dated_by: statement.dated_by().clone(),
            caption: statement.caption(),
            finding: statement.finding(),
        }
    }
}

impl From<&Retraction> for RetractionJson {
    fn from(retraction: &Retraction) -> Self {
        Self {
            reason: retraction.reason.clone(),
            index: retraction.index,
            by: retraction.by.iter().map(ToString::to_string).collect(),
            statements: all(&retraction.statements),
        }
    }
}

impl From<&Size> for SizeJson {
    fn from(size: &Size) -> Self {
        Self {
            sha256: size.digest.to_string(),
            name: size.name.clone(),
            url: size.url.clone(),
            stands: size.stands,
        }
    }
}
