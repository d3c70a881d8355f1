//! A monitor of one key. It reads every entry, so that no source can leave one out.

use std::{fmt, sync::Arc, time::SystemTime};

use jurat_crypto::VerifyingKey;
use jurat_log::{Checkpoint, internal::Redaction};

use crate::{
    Anchor, Failure, Source, Statement, lookup::Lookup, source::SharedSource, statement::system_time,
    tiles::scan,
};

/// Reports everything that a key signs in a log, under any name.
pub struct Watch {
    anchor: Anchor,
    key: VerifyingKey,
    source: SharedSource,
    next: u64,
    /// The latest checkpoint, which every later one must extend.
    known: Option<Checkpoint>,
}

/// An entry that a watched key signed, or may have signed. The numbers are indexes in the log.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Sighting {
    /// A statement or a withdrawal. Whether it still stands is not checked.
    Statement(Box<Statement>),
    /// An operation on the registry, such as a thief's rotation.
    Operation(u64),
    /// An entry by the key that the council has erased.
    Erased(u64),
    /// An entry that the source withholds. Nothing proves whose it is, so look for it in another copy of the log.
    Withheld(u64),
}

impl Watch {
    /// Creates a watch that begins with the log's first entry.
    pub fn new(anchor: Anchor, key: &VerifyingKey, source: impl Source) -> Self {
        Self { anchor, key: *key, source: Arc::new(source), next: 0, known: None }
    }

    /// Continues from the [position](Self::position) of an earlier watch. A fork before that position goes unnoticed.
    #[must_use]
    pub fn starting_at(self, position: u64) -> Self {
        Self { next: position, ..self }
    }

    /// Index of the first unread entry.
    pub const fn position(&self) -> u64 {
        self.next
    }

    /// Reads the new entries, and reports the key's in order. Returns the time up to which the log is then known, if the
    /// anchor proves one: a source that is more than an hour behind may be holding entries back.
    ///
    /// After [`Failure::Unreachable`], the next call continues where this one stopped. [`Failure::False`] means a fork
    /// or an altered entry.
    pub fn poll(&mut self, mut report: impl FnMut(Sighting)) -> Result<Option<SystemTime>, Failure> {
        self.anchor.update(&*self.source)?;
        let mut lookup = Lookup::of_log(self.source.clone(), Some(&self.anchor))?;
        let seen = self.known.as_ref().map_or(self.next, |known| known.size().value());
        if lookup.size() < seen {
            return Err(Failure::Unreachable(format!(
                "the source has {} of {seen} known entries",
                lookup.size()
            )));
        }
        self.known.iter().try_for_each(|known| lookup.log.confirm(known))?;
        self.known = Some(lookup.log.checkpoint.clone());

        if self.next < lookup.size() {
            scan::each_entry(&mut lookup.log, self.next, |index, entry| {
                Sighting::of(&self.key, index, entry).into_iter().for_each(&mut report);
                self.next = index + 1;
                Ok(())
            })?;
        }
        Ok(lookup.as_of.and_then(system_time))
    }
}

impl fmt::Debug for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watch").field("key", &self.key).field("next", &self.next).finish_non_exhaustive()
    }
}

impl Sighting {
    #[doc(hidden)]
    pub fn of(key: &VerifyingKey, index: u64, entry: &[u8]) -> Option<Self> {
        if let Some(attestation) = scan::signed_by(key, entry) {
            return Some(Self::Statement(Box::new(Statement::of_entry(index, attestation))));
        }
        match Redaction::decode(entry) {
            Some(withheld) if withheld.decision().is_none() => Some(Self::Withheld(index)),
            Some(erased) => (erased.tombstone.signer == *key.as_bytes()).then_some(Self::Erased(index)),
            None => scan::is_operation_by(key, entry).then_some(Self::Operation(index)),
        }
    }
}

impl fmt::Display for Sighting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Statement(statement) => statement.fmt(f),
            Self::Operation(index) => write!(f, "entry {index} is an operation on the registry"),
            Self::Erased(index) => write!(f, "entry {index} was erased"),
            Self::Withheld(index) => write!(f, "entry {index} is withheld, and could be anyone's"),
        }
    }
}
