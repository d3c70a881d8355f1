//! The other signers who may accept a change of a file, and the questions to the log about them.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    path::{Path, PathBuf},
    sync::{
        Mutex, OnceLock, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
};

use jurat_verify::VerifyingKey;

use crate::{
    Council, Digest, Failure, FederationId, Vkey,
    changes::{Entry, Replaced},
    standing::{
        NodeAnswer, NodeLog, Reader, contents::Retraction, held::Held, replacements::Effect,
        unreceipted::Listing,
    },
};

/// Maximum number of refused files that a batch looks up only to word a message.
const MAX_REMARKS: usize = 32;

/// The signers whose receipts accept a [change](crate::Warning::Changed) of a file, besides your own key and your colleagues.
///
/// Such a receipt must verify, and must be neither a finding nor withdrawn, nor possibly a thief's.
#[derive(Debug, Clone)]
#[must_use]
pub struct Trust {
    council: Council,
    pub(crate) keys: Vec<VerifyingKey>,
    pub(crate) federations: Vec<FederationId>,
}

impl Trust {
    /// Trusts only your colleagues in this council's log.
    pub fn new(council: &Council) -> Self {
        Self { council: council.for_routine_call(), keys: Vec::new(), federations: Vec::new() }
    }

    /// Trusts one more key.
    pub fn key(mut self, key: &VerifyingKey) -> Self {
        self.keys.push(*key);
        self
    }

    /// Trusts the attestors of one more federation.
    pub fn federation(mut self, id: FederationId) -> Self {
        self.federations.push(id);
        self
    }
}

/// Asks the log about the evidence on the disk. An archive whose evidence is all the signer's own needs no request.
pub(crate) struct Inquiry {
    pub(crate) signer: Vkey,
    /// `None` without a council. Nobody else's receipt can then be checked.
    pub(crate) trust: Option<Trust>,
    /// The answers by receipt, since a manifest has one receipt for all its files.
    accepted: Mutex<HashMap<PathBuf, bool>>,
    /// The answers by key, to the question whether it is a colleague's.
    colleagues: Mutex<HashMap<[u8; 32], bool>>,
    /// The first failed request. None follows, since each would wait for its timeout.
    outage: OnceLock<Failure>,
    /// The first failed question about withdrawals. No receipt's acceptance depends on it, so it is no outage.
    unanswered: OnceLock<Failure>,
    /// The first failure to show the entries of some receipts. A manifest has one receipt for many files.
    shortness: OnceLock<Failure>,
    /// The author's withdrawn files, which all manifests of a batch share. It is `None` if no node lists them.
    listing: OnceLock<Result<Option<Listing>, Failure>>,
    /// The standing of all files in that list.
    listed_retractions: OnceLock<Result<BTreeMap<Digest, Retraction>, Failure>>,
    remarks: AtomicUsize,
}

impl Inquiry {
    pub(crate) fn new(signer: &Vkey, trust: Option<&Trust>) -> Self {
        Self {
            signer: signer.clone(),
            trust: trust.cloned(),
            accepted: Mutex::default(),
            colleagues: Mutex::default(),
            outage: OnceLock::new(),
            unanswered: OnceLock::new(),
            shortness: OnceLock::new(),
            listing: OnceLock::new(),
            listed_retractions: OnceLock::new(),
            remarks: AtomicUsize::new(0),
        }
    }

    pub(crate) fn is_own(&self, entry: &Entry) -> bool {
        entry.attestation.attestor().key() == self.signer.key()
    }

    /// Returns false only if the log shows that an entry is neither the signer's nor a colleague's.
    pub(crate) fn may_be_authors(&self, entry: &Entry) -> bool {
        let key = entry.attestation.attestor().key();
        let ask = || {
            let question = |log: &NodeLog| {
                Ok(NodeAnswer { value: log.are_colleagues(&self.signer, key)?, is_final: true })
            };
            self.ask_once(question) != Ok(Some(false))
        };
        let mut known = self.colleagues.lock().unwrap_or_else(PoisonError::into_inner);
        self.is_own(entry) || *known.entry(*key.as_bytes()).or_insert_with(ask)
    }

    /// Returns true if the log confirms another signer's receipt about a digest, and that signer may accept a change.
    pub(crate) fn accepts(&self, entry: &Entry, digest: &Digest) -> bool {
        let known = || self.accepted.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(answer) = known().get(&entry.receipt) {
            return *answer;
        }
        let Some(trust) = &self.trust else { return false };
        let answer =
            self.ask(|log| log.accepts(entry, digest, &self.signer, trust)).unwrap_or_else(|failure| {
                self.outage.get_or_init(|| failure);
                None
            });
        known().insert(entry.receipt.clone(), answer == Some(true));
        answer == Some(true)
    }

    /// Returns the failure that may have kept another signer's receipt from counting.
    pub(crate) fn outage(&self) -> Option<&Failure> {
        self.outage.get()
    }

    /// Returns what a routine run would do with a refused file, if the log tells.
    pub(crate) fn effect_of(&self, replaced: &Replaced) -> Effect {
        if self.remarks.fetch_add(1, Ordering::Relaxed) >= MAX_REMARKS {
            return Effect::None;
        }
        let effect = self.ask_once(|log| log.effect_of(replaced, &self.signer));
        effect.ok().flatten().unwrap_or(Effect::None)
    }

    /// Returns those of the contents that the signer's author has taken back, or may have. The node learns them.
    pub(crate) fn retractions(
        &self,
        contents: &BTreeSet<Digest>,
    ) -> Result<BTreeMap<Digest, Retraction>, Failure> {
        if contents.is_empty() {
            return Ok(BTreeMap::new());
        }
        self.ask_once(|log| log.retractions(contents, &self.signer))?
            .map_or_else(|| self.unshown(contents), Ok)
    }

    /// Like [`retractions`](Self::retractions), but reads the log from the entry `start` on. The node learns only the
    /// contents of which a statement is withdrawn or hidden.
    pub(crate) fn retractions_by_reading(
        &self,
        contents: &BTreeSet<Digest>,
        start: u64,
    ) -> Result<BTreeMap<Digest, Retraction>, Failure> {
        self.ask_once(|log| log.retractions_by_reading(contents, start, &self.signer))?
            .map_or_else(|| self.unshown(contents), Ok)
    }

    /// Like [`retractions`](Self::retractions), for contents that the node must not learn. Returns `None` if no node can tell.
    pub(crate) fn retractions_by_listing(
        &self,
        contents: &BTreeSet<Digest>,
        is_private: bool,
    ) -> Result<Option<BTreeMap<Digest, Retraction>>, Failure> {
        if contents.is_empty() {
            return Ok(Some(BTreeMap::new()));
        }
        let Some(listing) = self.listing.get_or_init(|| self.list()).as_ref().map_err(Failure::clone)? else {
            return Ok(None);
        };
        let mut found = listing.erased(contents);
        if is_private {
            // A node chooses its list, so any question that depends on the contents would tell it which they are.
            let all = self.listed_retractions.get_or_init(|| self.retractions(&listing.withdrawn));
            let all = all.as_ref().map_err(Failure::clone)?;
            found.extend(contents.iter().filter_map(|content| Some((*content, all.get(content)?.clone()))));
        } else {
            let asked = listing.withdrawn.intersection(contents).chain(&listing.by_former_keys);
            let answers = self.retractions(&asked.copied().collect())?;
            found.extend(answers.into_iter().filter(|(content, _)| contents.contains(content)));
        }
        Ok(Some(found))
    }

    fn list(&self) -> Result<Option<Listing>, Failure> {
        match self.ask_reader(|reader| reader.gather(|log| log.listing_of(&self.signer)))? {
            Some(lists) => Ok(lists.into_iter().flatten().reduce(Listing::join)),
            None => Ok((!self.has_entries()?).then(Listing::default)),
        }
    }

    /// Returns those contents with an [unknown](Retraction::Unknown) past that their receipts prove not to be withdrawn.
    pub(crate) fn cleared(&self, held: &[Held<'_>]) -> Result<BTreeSet<Digest>, Failure> {
        if held.is_empty() {
            return Ok(BTreeSet::new());
        }
        Ok(self.ask_once(|log| log.cleared(held, &self.signer))?.unwrap_or_default())
    }

    /// Fails if some receipts, each with its index, prove more entries than the log shows. It may then lack their withdrawals.
    pub(crate) fn demand_entries(&self, receipts: Vec<(u64, &Path)>) -> Result<(), Failure> {
        let Some(trust) = self.trust.as_ref().filter(|_| !receipts.is_empty()) else { return Ok(()) };
        self.shortness.get().cloned().map_or(Ok(()), Err)?;
        trust
            .council
            .demand_entries_in(receipts)
            .map_err(|failure| self.shortness.get_or_init(|| failure).clone())
    }

    /// Returns the retractions in a log that answers no question. Only an empty one is known to have none.
    fn unshown(&self, contents: &BTreeSet<Digest>) -> Result<BTreeMap<Digest, Retraction>, Failure> {
        let has_entries = self.has_entries()?;
        Ok(contents.iter().filter(|_| has_entries).map(|content| (*content, Retraction::Unshown)).collect())
    }

    fn has_entries(&self) -> Result<bool, Failure> {
        self.trust.as_ref().map_or(Ok(false), |trust| Ok(trust.council.check(None)?.had(0)))
    }

    /// Like [`ask`](Self::ask), but the first failure is the answer to all later questions.
    fn ask_once<T>(
        &self,
        question: impl FnMut(&NodeLog) -> Result<NodeAnswer<T>, Failure>,
    ) -> Result<Option<T>, Failure> {
        self.unanswered.get().cloned().map_or(Ok(()), Err)?;
        self.ask(question).map_err(|failure| self.unanswered.get_or_init(|| failure).clone())
    }

    /// Returns `None` if no attempt would get an answer: there is no council, or its log is empty or offers no look-ups.
    fn ask<T>(
        &self,
        question: impl FnMut(&NodeLog) -> Result<NodeAnswer<T>, Failure>,
    ) -> Result<Option<T>, Failure> {
        self.ask_reader(|reader| reader.settle(question))
    }

    fn ask_reader<T>(&self, read: impl FnOnce(&Reader) -> Result<T, Failure>) -> Result<Option<T>, Failure> {
        self.outage().map_or(Ok(()), |outage| Err(outage.clone()))?;
        let Some(Trust { council, .. }) = &self.trust else { return Ok(None) };
        if !council.check(None)?.had(0) {
            return Ok(None);
        }
        let reader = Reader::of(council);
        match read(&reader) {
            Err(_) if !reader.offers_lookups() => Ok(None),
            answer => answer.map(Some),
        }
    }
}
