//! Proofs about keys, from a node or a pack: the last record of standing about each, or that there is none.

use std::{
    cell::{Cell, OnceCell, RefCell},
    collections::BTreeMap,
};

use data_encoding::BASE64;
use jurat_api::log_json::{LastEntry, ProvenSubject};
use jurat_council::standing::standing_subject;
use jurat_crypto::Digest;
use jurat_log::{BatchStamp, Checkpoint, LeafIndex, SubjectEntries, UnixMillis};
use jurat_trust::{
    FederationId, KeyBytes, KeyReport, OrderedTime, Registry, RulesVersion, Status, Voucher,
    standing::{KeyRecord, Standing, Topic},
};

use crate::{
    Failure,
    rules::{
        answers::proofs::{entries_in, record_in},
        keys::{Membership, term_of},
    },
};

/// Maximum number of rotations that are followed to name a key's successor. No outcome depends on it.
const MAX_ROTATIONS: usize = 16;
/// Number of failed requests and false proofs after which a node is asked for no more records. Strangers can bring thousands of keys.
const MAX_FAILURES: u32 = 16;

/// Returns the unchecked proof about a subject.
type Ask = dyn Fn(&Digest) -> Result<ProvenSubject, Failure> + Send;

/// The records of a log at one certified checkpoint. Each method returns `None` if the source doesn't prove the answer.
pub(crate) struct Records {
    source: Box<Ask>,
    checkpoint: Checkpoint,
    start: OnceCell<Option<Start>>,
    known: RefCell<BTreeMap<Topic, Option<Last>>>,
    failures: Cell<u32>,
}

/// The place from which a log has a record about every key.
#[derive(Clone, Copy)]
struct Start {
    index: u64,
    has_gap: bool,
}

/// The last entry about a topic.
#[derive(Clone)]
enum Last {
    /// There is none. The node may have proven the rules too.
    Absent { are_fifth: bool },
    /// Its index, its record if the node proved one, and the end of a federation if it proved one.
    At { index: u64, record: Option<Box<Standing>>, end: Option<u64> },
}

impl Records {
    pub(crate) fn new(
        checkpoint: Checkpoint,
        ask: impl Fn(&Digest) -> Result<ProvenSubject, Failure> + Send + 'static,
    ) -> Self {
        Self {
            source: Box::new(ask),
            checkpoint,
            start: OnceCell::new(),
            known: RefCell::default(),
            failures: Cell::new(0),
        }
    }

    /// Returns the record of a key. A blank one proves only that the key is in no federation.
    fn key(&self, key: &KeyBytes) -> Option<KeyRecord> {
        let start = self.start()?;
        match self.last(Topic::Key(*key))? {
            Last::At { index, record, .. } if index >= start.index => match *record? {
                Standing::Key(record) => Some(record),
                _ => None,
            },
            // Under earlier rules, anyone could attest a reserved subject.
            Last::At { .. } | Last::Absent { .. } => Some(KeyRecord::blank(*key)),
        }
    }

    /// Returns the last record of a federation, with its end if that is proven.
    fn federation(&self, id: &FederationId) -> Option<(Option<u64>, Voucher)> {
        let Last::At { record, end, .. } = self.last(Topic::Federation(id.clone()))? else { return None };
        if let Standing::Federation(federation) = *record? { Some((end, federation)) } else { None }
    }

    pub(crate) fn membership(&self, key: &KeyBytes) -> Option<Membership> {
        let record = self.key(key)?;
        let mut end = None;
        if let Some((id, _)) = &record.holder {
            let (proven, federation) = self.federation(id)?;
            if federation.status != Status::Active {
                end = Some(proven?);
            }
        }
        Some(Membership { term: term_of(&record, end), holder: record.holder })
    }

    /// Returns the whole standing of a key, at the time for which the members vouch.
    pub(crate) fn report(&self, key: &KeyBytes, as_of: Option<UnixMillis>) -> Option<KeyReport> {
        let record = self.key(key)?;
        let federation = match &record.holder {
            Some((id, _)) => Some(self.federation(id)?.1),
            None if record.revocation.is_none() && self.start()?.has_gap => return None,
            None => None,
        };

        let next = |record: &KeyRecord| self.key(&record.replaced_by?);
        let successor = std::iter::successors(next(&record), next)
            .take(MAX_ROTATIONS)
            .find(|later| later.revocation.is_none());
        let now = as_of.max(Some(self.stamp()?.time))?;
        Some(record.report(federation, successor.map(|successor| successor.key), OrderedTime(now.0)))
    }

    /// Returns true if the source has been asked about a key.
    pub(crate) fn has_asked(&self, key: &KeyBytes) -> bool {
        self.known.borrow().contains_key(&Topic::Key(*key))
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.failures.get() > 0
    }

    pub(crate) fn stamp(&self) -> Option<BatchStamp> {
        BatchStamp::of(&self.checkpoint).ok()?
    }

    pub(crate) fn start_index(&self) -> Option<u64> {
        Some(self.start()?.index)
    }

    fn start(&self) -> Option<Start> {
        *self.start.get_or_init(|| match self.last(Topic::Start)? {
            // Under these rules, a log without records has accepted no operation.
            Last::Absent { are_fifth } => are_fifth.then_some(Start { index: 0, has_gap: false }),
            Last::At { index, record, .. } => match *record? {
                Standing::Start { has_gap } => Some(Start { index, has_gap }),
                _ => None,
            },
        })
    }

    fn last(&self, topic: Topic) -> Option<Last> {
        self.known.borrow_mut().entry(topic).or_insert_with_key(|topic| self.ask(topic)).clone()
    }

    fn ask(&self, topic: &Topic) -> Option<Last> {
        if self.failures.get() >= MAX_FAILURES {
            return None;
        }
        let last = self.prove(topic);
        self.failures.update(|count| count + u32::from(last.is_none()));
        last
    }

    fn prove(&self, topic: &Topic) -> Option<Last> {
        let subject = standing_subject(topic);
        let proven = (self.source)(&subject).ok()?;

        let Some(entries) = entries_in(&proven, &subject, &self.checkpoint).ok()? else {
            return Some(Last::Absent {
                are_fifth: proven.registry.is_some_and(|input| self.proves_fifth_rules(&input)),
            });
        };
        let last = proven.last?;
        let index = LeafIndex::new(last.index).ok()?;
        let record = record_in(&last, &self.checkpoint).filter(|record| record.topic() == *topic);
        let end = self.end(topic, &last, &proven.before);
        entries.end_with(last.earlier.parse().ok()?, index).then(|| Last::At {
            index: last.index,
            record: record.map(Box::new),
            end,
        })
    }

    /// Returns the index of the record after the last active one in `before`, if none is missing up to `last`.
    fn end(&self, topic: &Topic, last: &LastEntry, before: &[LastEntry]) -> Option<u64> {
        let mut later = last;
        for entry in before {
            let index = LeafIndex::new(entry.index).ok()?;
            let chain = SubjectEntries::chain(Some(entry.earlier.parse().ok()?), &[index]);
            let is_next = later.earlier.parse::<Digest>().ok()? == chain;
            let record =
                record_in(entry, &self.checkpoint).filter(|record| is_next && record.topic() == *topic)?;
            if !record.has_ended() {
                return Some(later.index);
            }
            later = entry;
        }
        None
    }

    fn proves_fifth_rules(&self, input: &str) -> bool {
        let input = BASE64.decode(input.as_bytes()).unwrap_or_default();
        input.starts_with(Registry::label(RulesVersion::FIFTH).as_bytes())
            && self.stamp().is_some_and(|stamp| stamp.registry == Digest::of(&input))
    }
}
