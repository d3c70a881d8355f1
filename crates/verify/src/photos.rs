//! The photos of the signers whom a reader searches. A source's lists are unsigned, so each hit is proven before it counts.

mod lists;

use std::{collections::BTreeSet, path::Path, time::SystemTime};

use jurat_api::internal::{PhotoFile, PhotoSigners, PhotoStatement};
use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{Attestation, Entry, InclusionProof, LeafIndex, Receipt};
use jurat_photo::{Hash, Row, Rows, Shape};
use jurat_trust::{KeyBytes, KeyRole};
use serde::Serialize;

use crate::{
    Account, Author, Failure, Log, Outcome, Statement, Verifier,
    lookup::{Answers as _, Lookup},
    outcome::Fate,
    source::SharedSource,
    tiles::{prove_failure, scan::each_entry},
};

/// One source of a log, as one reader searches it.
pub struct PhotoSource {
    verifier: Verifier,
    source: SharedSource,
    /// True if the whole log may be read, as for a published one, which proves nothing else.
    may_replay: bool,
    /// The log, once it is needed. A search without a hit reads only the lists.
    log: Option<Log>,
}

/// The reason why a signer's photos are searched.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Searched {
    /// The reader trusts the key, or its federation.
    Trusted,
    /// A key that the reader trusts has replaced it.
    Predecessor,
    /// The reader trusts nobody, and the key's federation has a seat or was admitted.
    Admitted,
}

/// A proven photo statement, with what the log says about its original today.
#[derive(Debug, Clone)]
pub struct SignedPhoto {
    pub photo: PhotoStatement,
    pub statement: Statement,
    pub searched: Searched,
    /// The signer's federation.
    pub federation: Option<String>,
    pub origin: String,
    /// The size of the log from which the outcome is known.
    pub log_size: u64,
    /// The outcome of the author's statements of this photo. It says nothing about a copy.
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
    pub files: Vec<PhotoFile>,
}

impl SignedPhoto {
    /// Returns false if the source has left the outcome open.
    pub fn is_settled(&self) -> bool {
        self.outcome != Outcome::Unchecked
    }
}

impl PhotoSource {
    pub const fn new(verifier: Verifier, source: SharedSource, may_replay: bool) -> Self {
        Self { verifier, source, may_replay, log: None }
    }

    /// Shows the rows of all searched signers to `visit`, and returns their number. The source learns only the keys.
    pub fn scan(&mut self, visit: &mut dyn FnMut(Rows<'_>)) -> Result<usize, Failure> {
        match lists::signers(&*self.source)? {
            Some(hints) => lists::read(&*self.source, &self.keys(&hints), hints.published, visit),
            None if self.may_replay => self.scan_entries(visit),
            None => Err(Failure::unreachable(
                "it serves no complete lists of photos: ask another node, or read its whole log",
            )),
        }
    }

    fn keys(&self, hints: &PhotoSigners) -> Vec<KeyBytes> {
        let verifier = &self.verifier;
        let pinned: BTreeSet<String> = verifier.pinned_keys().iter().map(ToString::to_string).collect();
        let hinted = hints.signers.iter().filter(|signer| {
            verifier.federations.contains(&signer.federation)
                || signer.successors.iter().any(|key| pinned.contains(key))
                || (signer.admitted && !verifier.trusts_anybody())
        });
        // A key is spelt like a digest.
        let hinted =
            hinted.filter_map(|signer| Some(KeyBytes(*signer.key.parse::<Digest>().ok()?.as_bytes())));
        hinted.chain(verifier.pinned_keys().iter().copied()).collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// Makes the rows from the entries, for a copy of a log whose lists are missing or behind.
    fn scan_entries(&mut self, visit: &mut dyn FnMut(Rows<'_>)) -> Result<usize, Failure> {
        let (verifier, _, lookup) = self.open()?;
        let mut count = 0;
        each_entry(&mut lookup.log.reopen()?, 0, |index, entry| {
            if let Some((_, photo)) = PhotoStatement::of_entry(entry)
                && let Ok(Entry::Attestation(attestation)) = Entry::decode(entry)
                && searched(verifier, lookup, attestation.attestor().key(), index).is_some()
                && let Some(row) = row_of(&photo, index)
            {
                visit(Rows::parse(&row.to_bytes()).map_err(Failure::unreachable)?);
                count += 1;
            }
            Ok(())
        })?;
        Ok(count)
    }

    fn open(&mut self) -> Result<(&Verifier, &Log, &Lookup), Failure> {
        let Self { verifier, source, may_replay, log } = self;
        let log = log.get_or_insert_with(|| {
            let replayed = may_replay.then(|| verifier.replay(source.clone()));
            // A log that can't be replayed, such as a pruned one, still proves its entries.
            replayed.filter(|log| log.failure().is_none()).unwrap_or_else(|| verifier.ask(source.clone()))
        });
        Ok((verifier, log, log.lookup.as_ref().map_err(Failure::clone)?))
    }

    /// Proves the entry of a row, and judges its original. Returns `None` if the row is false, or its entry is gone or not
    /// certified yet. The source learns which photo it is.
    pub fn check(&mut self, row: Row, now: SystemTime) -> Result<Option<SignedPhoto>, Failure> {
        let (verifier, log, lookup) = self.open()?;
        let index = row.index();
        if index >= lookup.size() || lookup.redaction(index)?.is_some() {
            return Ok(None);
        }
        let Ok(attestation) = lookup.attestation(index) else { return Ok(None) };
        let key = attestation.attestor().key();
        let photo =
            PhotoStatement::parse(attestation.payload()).filter(|photo| row_of(photo, index) == Some(row));
        let Some(photo) = photo else { return Ok(None) };
        let Some(searched) = searched(verifier, lookup, key, index) else { return Ok(None) };

        // Bad news counts for any signer who is searched. Good news counts only for a trusted one.
        let judge = match searched {
            Searched::Trusted => verifier.clone(),
            Searched::Predecessor => verifier.clone().trust(key),
            Searched::Admitted => with_admitted(verifier, lookup, &photo).trust(key),
        };
        let digest = photo.original.digest;
        let name = photo.original.name.as_deref().unwrap_or_default();
        let Some((receipt, statement)) = receipt_of(&judge, lookup, index, &attestation, &digest)? else {
            return Ok(None);
        };
        let verdict = judge.confirm(judge.verify_digest(name, &digest, receipt.as_bytes()), log, now);

        // A possible thief's statement borrows no standing from a colleague's.
        let is_suspect = verdict.theirs().iter().any(|(it, fate)| it.index == index && *fate == Fate::Stolen);
        let by_key = verdict.theirs().iter().filter(|(it, _)| it.attestor().key() == key);
        let is_suspect = is_suspect && by_key.clone().all(|(_, fate)| *fate != Fate::Stands);
        let author = by_key.filter(|_| !is_suspect).find_map(|(it, _)| verdict.account()?.author_of(it));
        let is_own = |it: &Statement| author.map_or(it.attestor().key() == key, |author| author.has(it));

        // The original may be trusted for somebody else's statement, or for one with another hash or other files.
        let mut own: Vec<_> = verdict.theirs().iter().filter(|(it, _)| is_own(it)).collect();
        let photo_in = |it: &Statement| PhotoStatement::parse(it.attestation.payload());
        own.retain(|(it, _)| {
            photo_in(it).is_some_and(|it| it.pdq == photo.pdq && it.original.digest == digest)
        });
        let has = |wanted: Fate| own.iter().any(|(_, fate)| *fate == wanted);
        let stands = has(Fate::Stands);

        let (outcome, detail) = match (verdict.outcome(), verdict.statement()) {
            (Outcome::Disputed, Some(finding)) => (Outcome::Disputed, Some(finding.to_string())),
            _ if !stands && has(Fate::Stolen) => (Outcome::Stolen, None),
            _ if !stands && has(Fate::Withdrawn) => {
                let last = lookup.last_withdrawal(own.iter().map(|(it, _)| &it.attestation));
                (Outcome::Withdrawn, last.map(|withdrawal| withdrawal.describe()))
            }
            (Outcome::Trusted, _) if !stands => {
                (Outcome::Unchecked, Some("the statement is not one that counts".into()))
            }
            (Outcome::Trusted, _) if searched == Searched::Trusted => (Outcome::Trusted, None),
            (Outcome::Trusted, _) => (Outcome::UnknownSigner, None),
            (outcome, _) => (outcome, Some(verdict.reason().into())),
        };

        own.retain(|(_, fate)| !stands || *fate == Fate::Stands);
        let mut current: Vec<&Statement> = own.into_iter().rev().map(|(it, _)| it).collect();
        if current.is_empty() {
            current.push(&statement);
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

        Ok(Some(SignedPhoto {
            federation: lookup.key(key).and_then(|record| Some(record.answer.federation?.id.to_string())),
            origin: lookup.log.checkpoint.origin().to_string(),
            log_size: lookup.size(),
            account: verdict.account().cloned(),
            author: author.cloned(),
            latest,
            files,
            photo,
            statement,
            searched,
            outcome,
            detail,
        }))
    }
}

fn row_of(photo: &PhotoStatement, index: u64) -> Option<Row> {
    Row::new(Hash::from_bytes(photo.pdq), Shape::new(photo.size.0, photo.size.1)?, index)
}

/// Returns the reason why a key's entry is searched, if it is.
fn searched(verifier: &Verifier, lookup: &Lookup, key: &VerifyingKey, index: u64) -> Option<Searched> {
    if verifier.trusts(&key.into(), index, lookup.keys()) {
        return Some(Searched::Trusted);
    }
    // On a node's mere word, any stranger could be made to claim a look-alike.
    let standing = lookup.standing(key, index, None).filter(|standing| standing.proven)?;
    let shown = &standing.shown;
    if verifier.pinned_keys().iter().any(|pin| shown.successor == Some(pin.to_string())) {
        return Some(Searched::Predecessor);
    }

    let is_admitted = shown.federation.as_ref().is_some_and(|federation| federation.admitted);
    let was_attestor =
        shown.role == Some(KeyRole::Attestor) && !standing.enrolled_later && !standing.federation_ended;
    (is_admitted && was_attestor && !verifier.trusts_anybody()).then_some(Searched::Admitted)
}

/// Adds the attestors of seated and admitted federations who said something about a photo, so that their findings count.
fn with_admitted(verifier: &Verifier, lookup: &Lookup, photo: &PhotoStatement) -> Verifier {
    // The verdict asks again, and reports any gap.
    let indexes: BTreeSet<u64> =
        photo.files().flat_map(|file| lookup.entries_about(&file.digest, None).0).collect();
    let mut wider = verifier.clone();
    for index in indexes {
        if let Ok(attestation) = lookup.attestation(index)
            && searched(verifier, lookup, attestation.attestor().key(), index).is_some()
        {
            wider = wider.trust(attestation.attestor().key());
        }
    }
    wider
}

/// Returns a receipt of an entry that holds, with its statement. A node's own proves the earliest time, but a node that
/// damages it hides nothing.
fn receipt_of(
    verifier: &Verifier,
    lookup: &Lookup,
    index: u64,
    attestation: &Attestation,
    digest: &Digest,
) -> Result<Option<(String, Statement)>, Failure> {
    let checked = |receipt: String| {
        let file = Path::new("");
        let assessment =
            verifier.assess(file, file, verifier.judge_bytes(file, receipt.as_bytes(), digest), None);
        let checkpoint = &assessment.holds.as_ref()?.verified.endorsement.checkpoint;
        let statement = Statement::of_receipt(&assessment)?;
        let fits = statement.index == index && lookup.has_in_history(checkpoint) == Ok(true);
        fits.then_some((receipt, statement))
    };

    let log = &lookup.log;
    let served = log.source.receipt(&Entry::Attestation(attestation.clone()).leaf_hash()).unwrap_or_default();
    if let Some(found) = served.and_then(checked) {
        return Ok(Some(found));
    }
    let leaf = LeafIndex::new(index).map_err(Failure::unreachable)?;
    let proof = InclusionProof::generate(&log.reader, leaf, log.checkpoint.size()).map_err(prove_failure)?;
    Ok(checked(Receipt::new(attestation, leaf, proof, &log.note).to_string()))
}
