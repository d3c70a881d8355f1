//! A proven statement about a picture, and what has become of it.

use jurat_api::{PhotoFile, PhotoStatement};
use jurat_log::withdrawal_subject;
use serde::Serialize;

use crate::{
    Account, Author, Digest, FederationId, Outcome, Statement, Verdict,
    rules::{outcome::StatementStatus, statement::StatementKind},
    source::lookup::Lookup,
};

/// The reason why a signer's photos are searched.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Searched {
    /// The reader trusts the key, or its federation.
    Trusted,
    /// A key that the reader trusts has replaced it.
    Predecessor,
    /// The reader trusts nobody, and the key's federation has a seat or was admitted.
    Admitted,
}

/// A proven statement that vouches for a picture or disputes it, with what the log says about its original today.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct SignedPhoto {
    pub(super) photo: PhotoStatement,
    /// The author's first statement that was found.
    pub statement: Statement,
    /// The reason why its signer was searched.
    pub searched: Searched,
    /// The signer's federation.
    pub federation: Option<FederationId>,
    /// The name of the log.
    pub origin: String,
    /// The size of the log from which the outcome is known.
    pub log_size: u64,
    /// The outcome of the author's statements of this photo. It says nothing about a copy. For a finding it is
    /// `Disputed`, or `Unchecked` if the finding is in doubt.
    pub outcome: Outcome,
    /// The finding, the withdrawal or the doubt, for people.
    pub detail: Option<String>,
    /// The account of the original.
    pub account: Option<Account>,
    /// The part of that account by the statement's author.
    pub author: Option<Author>,
    /// The statement with the author's last words. Only standing ones count, unless none stands.
    pub latest: Statement,
    /// The files in the statements that count, the latest first.
    pub(super) files: Vec<PhotoFile>,
}

impl SignedPhoto {
    /// True if the signer disputes the picture, with the words in [`Statement::finding`].
    pub fn is_finding(&self) -> bool {
        self.statement.nature == StatementKind::Finding
    }

    /// The name under which the original was signed.
    pub fn name(&self) -> Option<&str> {
        self.photo.original.name.as_deref()
    }

    /// The digest of the original.
    pub const fn digest(&self) -> Digest {
        self.photo.original.digest
    }

    /// The addresses of its files. The signer chose them, so they may lead anywhere.
    pub fn urls(&self) -> impl Iterator<Item = &str> {
        self.files.iter().filter_map(|file| file.url.as_deref())
    }

    /// True if both name one file, as when a finding disputes the signed photo itself.
    pub fn shares_file_with(&self, other: &Self) -> bool {
        self.files.iter().any(|own| other.files.iter().any(|file| file.digest == own.digest))
    }

    /// Returns false if the source has left the outcome open.
    pub(super) fn is_settled(&self) -> bool {
        self.outcome != Outcome::Unchecked
    }

    /// Takes the outcome from the fate of this very finding, whatever others say about its file.
    pub(super) fn judged_as_finding(self, verdict: &Verdict) -> Self {
        let id = withdrawal_subject(&self.statement.attestation);
        let own = verdict.theirs().iter().find(|(it, _)| withdrawal_subject(&it.attestation) == id);
        let (outcome, detail) = match own.map(|(_, fate)| fate) {
            Some(StatementStatus::Stands) if verdict.outcome() == Outcome::Disputed => {
                (Outcome::Disputed, None)
            }
            Some(StatementStatus::Withdrawn) => (Outcome::Withdrawn, None),
            Some(StatementStatus::Void | StatementStatus::Undecided) => {
                (Outcome::Unchecked, Some("a thief may have signed it"))
            }
            Some(StatementStatus::DoubtfullyWithdrawn) => {
                (Outcome::Unchecked, Some("it was withdrawn, but perhaps by a thief or a retired key"))
            }
            Some(StatementStatus::Stands) | None => (Outcome::Unchecked, Some(verdict.reason())),
        };
        Self { outcome, detail: detail.map(Into::into), ..self }
    }

    /// Takes the outcome, the words and the files from all of the author's statements of this photo.
    pub(super) fn judged_as_photo(self, verdict: &Verdict, lookup: &Lookup) -> Self {
        let Self { photo, statement, .. } = &self;
        let index = statement.index;
        let key = statement.attestor().key();

        // A possible thief's statement borrows no standing from a colleague's.
        let is_suspect = verdict.theirs().iter().any(|(it, fate)| it.index == index && fate.is_suspect());
        let by_key = verdict.theirs().iter().filter(|(it, _)| it.attestor().key() == key);
        let is_suspect = is_suspect && by_key.clone().all(|(_, fate)| *fate != StatementStatus::Stands);
        let author = by_key.filter(|_| !is_suspect).find_map(|(it, _)| verdict.account()?.author_of(it));
        let is_own = |it: &Statement| author.map_or(it.attestor().key() == key, |author| author.has(it));

        // The original may be trusted for somebody else's statement, or for one with another hash or other files.
        let mut own: Vec<_> = verdict.theirs().iter().filter(|(it, _)| is_own(it)).collect();
        let photo_in = |it: &Statement| PhotoStatement::parse(it.attestation.payload());
        own.retain(|(it, _)| {
            photo_in(it).is_some_and(|it| it.pdq == photo.pdq && it.original.digest == self.digest())
        });
        let has = |wanted: StatementStatus| own.iter().any(|(_, fate)| *fate == wanted);
        let stands = has(StatementStatus::Stands);

        let (outcome, detail) = match (verdict.outcome(), verdict.statement()) {
            (Outcome::Disputed, Some(finding)) => (Outcome::Disputed, Some(finding.to_string())),
            _ if !stands && (has(StatementStatus::Void) || has(StatementStatus::Undecided)) => {
                (Outcome::Stolen, None)
            }
            _ if !stands && has(StatementStatus::Withdrawn) => {
                let last = lookup.last_withdrawal(own.iter().map(|(it, _)| &it.attestation));
                (Outcome::Withdrawn, last.map(|withdrawal| withdrawal.describe()))
            }
            (Outcome::Trusted, _) if !stands => {
                (Outcome::Unchecked, Some("the statement is not one that counts".into()))
            }
            (Outcome::Trusted, _) if self.searched == Searched::Trusted => (Outcome::Trusted, None),
            (Outcome::Trusted, _) => (Outcome::UnknownSigner, None),
            (outcome, _) => (outcome, Some(verdict.reason().into())),
        };

        own.retain(|(_, fate)| !stands || *fate == StatementStatus::Stands);
        let mut current: Vec<&Statement> = own.into_iter().rev().map(|(it, _)| it).collect();
        if current.is_empty() {
            current.push(statement);
        }
        let mut files: Vec<PhotoFile> = Vec::new();
        for described in current.iter().filter_map(|it| photo_in(it)) {
            let new: Vec<_> = described.files().filter(|file| !files.contains(file)).cloned().collect();
            files.extend(new);
        }
        let latest = current.iter().find(|it| it.words().is_some()).map_or(current[0], |it| *it);
        // A correction may name only the original, without its hash.
        let latest = match author.and_then(|author| author.current.as_ref()) {
            Some(correction) if stands && latest.is_plain() => correction.clone(),
            _ => latest.clone(),
        };
        // The hit has a date even at a source without receipts.
        let latest = if latest.index == index { statement.clone() } else { latest };

        Self { author: author.cloned(), latest, files, outcome, detail, ..self }
    }
}
