//! The standing of a manifest's files that have no receipt at hand. They may be unreleased, so no request may name them.
//!
//! The nodes list the author's withdrawn statements instead. Nothing proves such a list complete, so all of them count.
//! A node could test a guess at a file if it got a question or a refusal for an entry that it has made up. So an entry
//! counts only with the author's signature, or with the council's decision to erase it.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::{BASE64, HEXLOWER};
use jurat_api::{Stretch, url::escape};
use jurat_crypto::{KeyCache, VerifyingKey};
use jurat_log::{Entry, Redaction, Tombstone};
use jurat_os::threads::in_parallel;
use jurat_verify::source::Node;

use super::{NodeLog, contents::Retraction, digests_in, gaps::is_not_served};
use crate::{Digest, Failure, FederationId, Vkey};

/// Maximum number of records that a node sends at once.
const PAGE_RECORDS: u64 = 1024;

/// The files that an author may have taken back.
#[derive(Default)]
pub(crate) struct Listing {
    /// The files in the author's statements that any withdrawal names. They are public, so a node may be asked about them.
    pub(crate) withdrawn: BTreeSet<Digest>,
    /// Those of them whose key is revoked or retired. Its holder may have signed a guess, so all of these get a question.
    pub(crate) by_former_keys: BTreeSet<Digest>,
    /// The keys in the subject map of the files in the author's erased entries, each with the index of its entry.
    erased: BTreeSet<(Digest, u64)>,
}

impl Listing {
    pub(crate) fn join(mut self, other: Self) -> Self {
        self.withdrawn.extend(other.withdrawn);
        self.by_former_keys.extend(other.by_former_keys);
        self.erased.extend(other.erased);
        self
    }

    /// Returns the contents about which an entry is erased. A question would reveal which, since the log has only their keys.
    pub(crate) fn erased(&self, contents: &BTreeSet<Digest>) -> BTreeMap<Digest, Retraction> {
        let retraction = |content: &Digest| {
            let key = Tombstone::key_of(content);
            let &(_, index) = self.erased.range((key, 0)..=(key, u64::MAX)).next_back()?;
            Some((*content, Retraction::Hidden { index, is_erased: true }))
        };
        contents.iter().filter(|_| !self.erased.is_empty()).filter_map(retraction).collect()
    }
}

impl NodeLog {
    /// Returns the node's list for a key's author, or `None` if it offers none.
    pub(crate) fn listing_of(&self, signer: &Vkey) -> Result<Option<Listing>, Failure> {
        if !self.ends_with_undated_change() {
            self.check_age()?;
        }
        self.lookup.lag().map_or(Ok(()), Err)?;
        let federation = self.proven_federation(signer.key());
        let entries = match self.entries_in_doubt(signer, federation.as_ref()) {
            // A node of an earlier release doesn't know the filter.
            Err(failure)
                if is_not_served(&failure) || failure.refusal().is_some_and(|it| it.status() == 400) =>
            {
                return Ok(None);
            }
            entries => entries?,
        };

        let is_authors = |key: &VerifyingKey| {
            key == signer.key() || (federation.is_some() && self.proven_federation(key) == federation)
        };
        let (mut listing, mut keys) = (Listing::default(), KeyCache::new());
        for entry in entries {
            if let Some(claimed) = Redaction::decode(&entry).filter(|it| it.decision().is_some())
                && let Some(proven) = self.lookup.redaction(claimed.tombstone.index.value())?
                && proven.decision().is_some()
                && VerifyingKey::from_bytes(proven.tombstone.signer).is_ok_and(|key| is_authors(&key))
            {
                let index = proven.tombstone.index.value();
                listing.erased.extend(proven.tombstone.keys().iter().map(|key| (*key, index)));
            } else if let Ok(Entry::Attestation(statement)) = Entry::decode_with(&entry, &mut keys)
                && is_authors(statement.attestor().key())
                && statement.verify_signature().is_ok()
            {
                let files = digests_in(&statement);
                let key = self.lookup.key(statement.attestor().key());
                if key.is_some_and(|key| key.answer.revoked_at.is_some()) {
                    listing.by_former_keys.extend(&files);
                }
                listing.withdrawn.extend(files);
            }
        }
        if self.lookup.has_missed_records() {
            return Err(Failure::Incomplete("the node has failed to prove whose a key is".into()));
        }
        Ok(Some(listing))
    }

    fn proven_federation(&self, key: &VerifyingKey) -> Option<FederationId> {
        let standing = self.lookup.standing(key, self.lookup.size(), None).filter(|it| it.proven)?;
        standing.shown.federation.map(|federation| federation.id)
    }

    /// Returns the withdrawn statements of a key and a federation, and the placeholders of their hidden ones.
    fn entries_in_doubt(
        &self,
        signer: &Vkey,
        federation: Option<&FederationId>,
    ) -> Result<Vec<Vec<u8>>, Failure> {
        let colleagues = federation.map_or_default(|id| format!("&federation={}", escape(&id.to_string())));
        let author = format!("key={}{colleagues}", HEXLOWER.encode(signer.key().as_bytes()));

        let (node, size) = (&self.lookup.node, self.lookup.size());
        let lists = in_parallel(2, vec!["withdrawn", "redacted"], |kinds| {
            kinds.into_iter().map(|kind| records(node, &format!("kind={kind}&{author}"), size)).collect()
        });
        Ok(lists.into_iter().collect::<Result<Vec<_>, _>>()?.concat())
    }
}

/// Returns the entries that pass a filter in a log of some size, the newest first.
fn records(node: &Node, filter: &str, size: u64) -> Result<Vec<Vec<u8>>, Failure> {
    let mut entries = Vec::new();
    let mut next = size.checked_sub(1);
    while let Some(start) = next {
        let page: Stretch =
            node.get(&format!("/records?order=newest&start={start}&count={PAGE_RECORDS}&{filter}"))?;
        entries.extend(page.records.iter().filter_map(|record| BASE64.decode(record.as_bytes()).ok()));
        next = page.newest.and_then(|newest| newest.next);
        if page.log_size < size || next >= Some(start) || entries.len() as u64 > size {
            return Err(Failure::Incomplete(
                "the node's list of withdrawn statements is behind, or doesn't end".into(),
            ));
        }
    }
    Ok(entries)
}
