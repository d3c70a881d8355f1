//! The standing of a manifest's files that have no receipt at hand. They may be unreleased, so no request may name them.
//!
//! The nodes list the author's withdrawn statements instead. Nothing proves such a list complete, so all of them count.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use data_encoding::{BASE64, HEXLOWER};
use jurat_api::{Stretch, url::escape};
use jurat_crypto::{KeyCache, VerifyingKey};
use jurat_log::{Entry, Redaction, Tombstone};
use jurat_os::threads::in_parallel;
use jurat_verify::source::Node;

use super::{NodeLog, contents::Retraction, digests_in, gaps::is_not_served};
use crate::{Digest, Failure, Vkey};

/// Maximum number of records that a node sends at once.
const PAGE_RECORDS: u64 = 1024;

/// The files that an author may have taken back, on the word of some nodes.
#[derive(Default)]
pub(crate) struct Listing {
    /// The files in the author's statements that any withdrawal names. They are public, so a node may be asked about them.
    withdrawn: BTreeSet<Digest>,
    /// The author's last erased or withheld entry, by its file's key in the subject map, and whether it is erased.
    hidden: HashMap<Digest, (u64, bool)>,
}

impl Listing {
    pub(crate) fn join(mut self, other: Self) -> Self {
        self.withdrawn.extend(other.withdrawn);
        for (key, entry) in other.hidden {
            self.hide(key, entry);
        }
        self
    }

    fn hide(&mut self, key: Digest, entry: (u64, bool)) {
        self.hidden.entry(key).and_modify(|last| *last = entry.max(*last)).or_insert(entry);
    }

    /// Returns the files to ask about. For a private manifest these are all or none, so the node doesn't learn which it has.
    pub(crate) fn questions(&self, contents: &BTreeSet<Digest>, is_private: bool) -> BTreeSet<Digest> {
        let listed: BTreeSet<_> = self.withdrawn.intersection(contents).copied().collect();
        if is_private && !listed.is_empty() { self.withdrawn.clone() } else { listed }
    }

    /// Returns the contents with a hidden entry. They get no question, since a node could forge a placeholder to test a guess.
    pub(crate) fn hidden(&self, contents: &BTreeSet<Digest>) -> BTreeMap<Digest, Retraction> {
        let retraction = |content: &Digest| {
            let &(index, is_erased) = self.hidden.get(&Tombstone::key_of(content))?;
            Some((*content, Retraction::Hidden { index, is_erased }))
        };
        contents.iter().filter_map(retraction).collect()
    }
}

impl NodeLog {
    /// Returns the node's list for a key's author, or `None` if it offers none.
    pub(crate) fn listing_of(&self, signer: &Vkey) -> Result<Option<Listing>, Failure> {
        if !self.ends_with_undated_change() {
            self.check_age()?;
        }
        self.lookup.lag().map_or(Ok(()), Err)?;
        let entries = match self.entries_in_doubt(signer) {
            // A node of an earlier release doesn't know the filter.
            Err(failure)
                if is_not_served(&failure) || failure.refusal().is_some_and(|it| it.status() == 400) =>
            {
                return Ok(None);
            }
            entries => entries?,
        };

        // A forged statement would get a node the answer to its guess, so only the author's signature counts.
        let is_authors =
            |key: &VerifyingKey| Ok::<_, Failure>(key == signer.key() || self.are_colleagues(signer, key)?);
        let (mut listing, mut keys) = (Listing::default(), KeyCache::new());
        for entry in entries {
            if let Some(redaction) = Redaction::decode(&entry) {
                let Redaction { tombstone, .. } = &redaction;
                if VerifyingKey::from_bytes(tombstone.signer).map_or(Ok(false), |key| is_authors(&key))? {
                    for key in tombstone.keys() {
                        listing.hide(*key, (tombstone.index.value(), redaction.decision().is_some()));
                    }
                }
            } else if let Ok(Entry::Attestation(statement)) = Entry::decode_with(&entry, &mut keys)
                && is_authors(statement.attestor().key())?
                && statement.verify_signature().is_ok()
            {
                listing.withdrawn.extend(digests_in(&statement));
            }
        }
        Ok(Some(listing))
    }

    /// Returns the withdrawn statements of a key's author, and the placeholders of its hidden ones.
    fn entries_in_doubt(&self, signer: &Vkey) -> Result<Vec<Vec<u8>>, Failure> {
        let federation = match self.federation_of(signer) {
            Err(failure) if self.may_know_keys() => return Err(failure),
            // A log without a registry has no colleagues.
            federation => federation.ok().flatten(),
        };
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
        if next >= Some(start) || entries.len() as u64 > size {
            return Err(Failure::BadResponse("the node's list of withdrawn statements does not end".into()));
        }
    }
    Ok(entries)
}
