//! The photos of the signers whom a reader searches. A source's lists are unsigned, so each hit is proven before it counts.

use std::{collections::BTreeSet, path::Path, time::SystemTime};

use jurat_api::{PhotoKind, PhotoSigner, PhotoStatement};
use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{Attestation, Entry, InclusionProof, LeafIndex, Receipt};
use jurat_photo::{Hash, Row, Rows, Shape};
use jurat_trust::{KeyBytes, KeyRole};

use super::{Searched, SignedPhoto, lists};
use crate::{
    Failure, Log, Outcome, Statement, Verifier,
    rules::answers::Answers as _,
    source::{
        SharedSource,
        lookup::Lookup,
        tiles::{prove_failure, scan::each_entry},
    },
};

/// One source of a log, as one reader searches it.
pub(super) struct PhotoSource {
    verifier: Verifier,
    source: SharedSource,
    /// True if the whole log may be read, as for a published one, which proves nothing else.
    may_replay: bool,
    /// The log, once it is needed. A search without a hit reads only the lists.
    log: Option<Log>,
}

impl PhotoSource {
    pub(super) const fn new(verifier: Verifier, source: SharedSource, may_replay: bool) -> Self {
        Self { verifier, source, may_replay, log: None }
    }

    /// Shows the rows of all searched signers to `visit`. Returns false if the source keeps no lists of findings. It learns
    /// only the keys.
    pub(super) fn scan(&mut self, visit: &mut dyn FnMut(PhotoKind, Rows<'_>)) -> Result<bool, Failure> {
        let hints = match lists::signers(&*self.source)? {
            Some(hints) => hints,
            None if self.may_replay => return self.scan_entries(visit).map(|()| true),
            None => {
                return Err(Failure::Incomplete(
                    "it serves no complete lists of photos: ask another node, or read its whole log".into(),
                ));
            }
        };
        for kind in PhotoKind::ALL {
            if let Some(signers) = hints.of(kind) {
                lists::read(&*self.source, &hints, kind, &self.keys(signers), &mut |rows| visit(kind, rows))?;
            }
        }
        Ok(hints.finding_signers.is_some())
    }

    fn keys(&self, signers: &[PhotoSigner]) -> BTreeSet<KeyBytes> {
        let verifier = &self.verifier;
        let pinned: BTreeSet<String> =
            verifier.criteria.pinned_keys().iter().map(ToString::to_string).collect();
        let hinted = signers.iter().filter(|signer| {
            verifier.criteria.federations.contains(&signer.federation)
                || signer.successors.iter().any(|key| pinned.contains(key))
                || (signer.admitted && !verifier.trusts_anybody())
        });
        hinted
            .filter_map(PhotoSigner::key_bytes)
            .chain(verifier.criteria.pinned_keys().iter().copied())
            .collect()
    }

    /// Makes the rows from the entries, for a copy of a log whose lists are missing or behind.
    fn scan_entries(&mut self, visit: &mut dyn FnMut(PhotoKind, Rows<'_>)) -> Result<(), Failure> {
        let (verifier, _, lookup) = self.open()?;
        each_entry(&mut lookup.log.reopen()?, 0, |index, entry| {
            if let Some((list, photo)) = PhotoStatement::of_entry(entry)
                && let Ok(Entry::Attestation(attestation)) = Entry::decode(entry)
                && searched(verifier, lookup, attestation.attestor().key(), index).is_some()
                && let Some(row) = row_of(&photo, index)
            {
                visit(list.kind, Rows::parse(&row.to_bytes()).map_err(Failure::bad_response)?);
            }
            Ok(())
        })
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
    pub(super) fn check(
        &mut self,
        kind: PhotoKind,
        row: Row,
        now: SystemTime,
    ) -> Result<Option<SignedPhoto>, Failure> {
        let (verifier, log, lookup) = self.open()?;
        let index = row.index();
        if index >= lookup.size() || lookup.redaction(index)?.is_some() {
            return Ok(None);
        }
        let Ok(attestation) = lookup.attestation(index) else { return Ok(None) };
        let key = attestation.attestor().key();
        let photo = match PhotoStatement::parse_any(attestation.payload()) {
            Some((signed, photo)) if signed == kind && row_of(&photo, index) == Some(row) => photo,
            _ => return Ok(None),
        };
        let Some(searched) = searched(verifier, lookup, key, index) else { return Ok(None) };

        // Bad news counts for any signer who is searched. Good news counts only for a trusted one.
        let mut judge = match searched {
            Searched::Trusted => verifier.clone(),
            Searched::Predecessor => verifier.clone().trust(key),
            Searched::Admitted => with_admitted(verifier, lookup, &photo).trust(key),
        };
        judge = judge.offline();
        // Each copy's statement may have another address.
        judge.criteria.reads_every_copy = true;
        let digest = photo.original.digest;
        let name = photo.original.name.as_deref().unwrap_or_default();
        let Some((receipt, statement)) = receipt_of(&judge, lookup, index, &attestation, &digest)? else {
            return Ok(None);
        };
        let verdict = judge.confirm(judge.verify_digest(name, &digest, receipt.as_bytes()), log, now);

        let unjudged = SignedPhoto {
            federation: lookup.key(key).and_then(|record| Some(record.answer.federation?.id)),
            origin: lookup.log.checkpoint.origin().to_string(),
            log_size: lookup.size(),
            account: verdict.account().cloned(),
            author: None,
            latest: statement.clone(),
            files: photo.files().cloned().collect(),
            photo,
            statement,
            searched,
            outcome: Outcome::Unchecked,
            detail: None,
        };
        Ok(Some(match kind {
            PhotoKind::Photo => unjudged.judged_as_photo(&verdict, lookup),
            PhotoKind::Finding => unjudged.judged_as_finding(&verdict),
        }))
    }
}

fn row_of(photo: &PhotoStatement, index: u64) -> Option<Row> {
    Row::new(Hash::from_bytes(photo.pdq), Shape::new(photo.size.0, photo.size.1)?, index)
}

/// Returns the reason why a key's entry is searched, if it is.
fn searched(verifier: &Verifier, lookup: &Lookup, key: &VerifyingKey, index: u64) -> Option<Searched> {
    if verifier.criteria.trusts(&key.into(), index, lookup.keys()) {
        return Some(Searched::Trusted);
    }
    // On a node's mere word, any stranger could be made to claim a look-alike.
    let standing = lookup.standing(key, index, None).filter(|standing| standing.proven)?;
    let shown = &standing.shown;
    if verifier.criteria.pinned_keys().iter().any(|pin| shown.successor == Some(pin.to_string())) {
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
        photo.files().flat_map(|file| lookup.entries_about(&file.digest, None).at_least()).collect();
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
        let assessment = verifier.criteria.assess(
            file,
            file,
            verifier.criteria.judge_bytes(file, receipt.as_bytes(), digest),
            None,
        );
        let checkpoint = &assessment.genuine.as_ref()?.verified.endorsement.checkpoint;
        let statement = Statement::of_receipt(&assessment)?;
        let fits = statement.index == index && lookup.has_in_history(checkpoint) == Ok(true);
        fits.then_some((receipt, statement))
    };

    let log = &lookup.log;
    let served = log.source.receipt(&Entry::Attestation(attestation.clone()).leaf_hash()).unwrap_or_default();
    if let Some(found) = served.and_then(checked) {
        return Ok(Some(found));
    }
    let leaf = LeafIndex::new(index).map_err(Failure::bad_response)?;
    let proof = InclusionProof::generate(&log.reader, leaf, log.checkpoint.size()).map_err(prove_failure)?;
    Ok(checked(Receipt::new(attestation, leaf, proof, &log.note).to_string()))
}
