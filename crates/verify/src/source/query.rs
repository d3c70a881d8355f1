//! Searches for statements, at a node or in the files of a log.

mod at_node;
mod listing;
mod missing;
pub(crate) mod proof;

use std::{fmt, sync::Arc, time::SystemTime};

use jurat_council::CouncilHistory;
use jurat_crypto::{Digest, Vkey};

pub use self::{listing::Listing, missing::Missing};
use crate::{
    Anchor, Failure, KeyChange, Source,
    source::{
        history::history_at,
        lookup::{EntrySource, Lookup},
        search::SearchTarget,
        view::View,
    },
};

/// Number of results at which a search stops, unless it has another limit.
const DEFAULT_LIMIT: usize = 100;

/// A search for the statements about a file, or by a key. This is `jurat find`.
///
/// It lists statements, whoever made them. To judge a file, use a [`Verifier`](crate::Verifier).
pub struct Query {
    what: SearchTarget,
    anchor: Option<Anchor>,
    limit: usize,
    since: Option<SystemTime>,
    until: Option<SystemTime>,
}

/// One thing that a [`Query`] or a [`Watch`](crate::Watch) reports.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub enum Found {
    /// A statement or a withdrawal.
    Statement(Box<Listing>),
    /// An entry that was erased, or that the source withholds.
    Missing(Missing),
    /// The index of an operation on the registry that a watched key signed, such as a thief's rotation.
    Operation(u64),
    /// A watched key was added, replaced, retired or revoked.
    Change(Box<KeyChange>),
    /// A reason not to rely on the results alone.
    Warning(Warning),
}

/// A reason not to rely on the results of a search alone. The texts are for people.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Warning {
    /// The checkpoint is over an hour old or of unknown age, so the source may be holding entries back.
    Stale(String),
    /// The policy proves no time, so a stale checkpoint goes unnoticed.
    Undated,
    /// Results may be missing.
    Incomplete(String),
    /// The first watched key was rotated, revoked or reported stolen.
    Revoked(String),
}

/// The extent of a search's results.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "callers read each of these facts by itself")]
pub struct Extent {
    /// The number of results.
    pub count: usize,
    /// True if the search stopped at its limit.
    pub is_cut: bool,
    /// True if the source withholds an entry, which may match whatever its stand-in says.
    pub has_gap: bool,
    /// True if the source has proven that it left out no result, at a checkpoint that is dated and not stale. Without that,
    /// an empty list doesn't show that there is nothing.
    pub is_proven: bool,
    /// True if the results would be proven, but the checkpoint can have no date: your policy proves no time, or the
    /// source says that its log is empty.
    pub lacks_only_date: bool,
}

/// The age of a search's checkpoint, as far as it is known.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Age {
    Fresh,
    /// The log is empty, or the reader's policy accepts the checkpoint without a date.
    Undatable,
    /// The log may have later entries.
    Doubtful,
}

impl Age {
    /// Judges a checkpoint, and warns unless it is fresh. Without an anchor, the source's own history dates it.
    fn of(
        lookup: &mut Lookup,
        anchor: Option<&Anchor>,
        history: impl FnOnce() -> Result<CouncilHistory, Failure>,
        report: &mut dyn FnMut(Found),
    ) -> Self {
        if anchor.is_none()
            && let Ok(own) = history().map(Anchor::from)
            && let Ok((endorsement, _)) = own.endorse(&lookup.log.note)
        {
            let recency = own.recency(&endorsement);
            (lookup.as_of, lookup.superseded) = (recency.by_present_council(), recency.superseded);
        }
        Self::against(lookup, anchor, report)
    }

    /// Judges a checkpoint by the date that it has, and warns unless it is fresh.
    pub(crate) fn against(lookup: &Lookup, anchor: Option<&Anchor>, report: &mut dyn FnMut(Found)) -> Self {
        if !warn_if_stale(lookup, report) {
            return Self::Doubtful;
        }
        if lookup.as_of.is_some() {
            return Self::Fresh;
        }
        if anchor.is_some_and(|anchor| anchor.history().is_none()) {
            report(Found::Warning(Warning::Undated));
            return Self::Undatable;
        }
        let words =
            "nothing shows that the council has dated the source's checkpoint, so it may be of any age";
        report(Found::Warning(Warning::Stale(words.into())));
        Self::Doubtful
    }

    /// Returns the extent of a search. `is_whole` says that the source left out nothing up to its checkpoint.
    pub(crate) fn extent(self, count: usize, is_cut: bool, has_gap: bool, is_whole: bool) -> Extent {
        let is = |age| is_whole && !has_gap && self == age;
        Extent { count, is_cut, has_gap, is_proven: is(Self::Fresh), lacks_only_date: is(Self::Undatable) }
    }
}

impl Query {
    /// Searches for the statements that name a file's SHA-256 digest. Files inside manifests are not found.
    pub const fn file(digest: Digest) -> Self {
        Self::new(SearchTarget::File(digest))
    }

    /// Searches for the statements that a key signed, under any name. This reads the whole log.
    pub const fn key(attestor: Vkey) -> Self {
        Self::new(SearchTarget::Attestor(attestor))
    }

    const fn new(what: SearchTarget) -> Self {
        Self { what, anchor: None, limit: DEFAULT_LIMIT, since: None, until: None }
    }

    /// Refuses a log that this council has not signed. Without an anchor, the checkpoint is the source's word.
    #[must_use]
    pub fn anchor(self, anchor: Anchor) -> Self {
        Self { anchor: Some(anchor), ..self }
    }

    /// Stops at this number of results; the default is 100. A key's newest statements come first, and a file's oldest, since
    /// anyone can add more about a file.
    #[must_use]
    pub fn limit(self, limit: usize) -> Self {
        Self { limit, ..self }
    }

    /// Finds only statements that were ordered at `since` or later, and before `until`. Only nodes know these times.
    #[must_use]
    pub fn between(self, since: Option<SystemTime>, until: Option<SystemTime>) -> Self {
        Self { since, until, ..self }
    }

    /// Asks a node's index, and compares each result with the log's entry. This tells the node what you look for.
    pub fn at_node(&self, node: impl Source, mut report: impl FnMut(Found)) -> Result<Extent, Failure> {
        at_node::search(self, &View::of(Arc::new(node), self.anchor.as_ref())?, &mut report)
    }

    /// Reads the files of a log, which needs no node.
    pub fn in_log(&self, log: impl Source, mut report: impl FnMut(Found)) -> Result<Extent, Failure> {
        if self.has_range() {
            return Err(Failure::Usage("only a node knows when an entry was ordered".into()));
        }
        let view = View::of(Arc::new(log), self.anchor.as_ref())?;
        let anchor = view.anchor()?;
        let mut lookup = view.open_files(|node| Lookup::of_log(node, anchor))?;
        let age = Age::of(&mut lookup, anchor, || history_at(&*view.first().source), &mut report);

        let matches = self.what.search(&mut lookup, self.limit)?;
        for (index, attestation) in &matches.entries {
            report(Listing::looked_up(*index, attestation, None, &lookup).into());
        }
        let has_gap = matches.redacted.iter().any(|redaction| redaction.decision().is_none());
        // Look-up files are not signed, so only a search that has read every bundle is proven to be whole.
        let is_whole = matches!(lookup.claims, EntrySource::All(_));
        let mut extent = age.extent(matches.entries.len(), matches.is_cut, has_gap, is_whole);
        for redaction in &matches.redacted {
            if !self.what.matches_redacted(redaction) {
                missing::warn_if_withheld(redaction, &mut report);
            } else if extent.count == self.limit {
                extent.is_cut = true;
            } else {
                report(Found::Missing(Missing::of(redaction)));
                extent.count += 1;
            }
        }
        Ok(extent)
    }

    const fn has_range(&self) -> bool {
        self.since.is_some() || self.until.is_some()
    }
}

/// Returns true if there was nothing to warn of.
pub(crate) fn warn_if_stale(lookup: &Lookup, report: &mut dyn FnMut(Found)) -> bool {
    let lag = lookup.lag().filter(|_| lookup.setback.is_none());
    let lag = lag.map(|lag| Warning::Incomplete(lag.to_string()));
    let staleness = lookup.present_staleness().map(Warning::Stale);
    let is_fresh = lag.is_none() && staleness.is_none();
    lag.into_iter().chain(staleness).map(Found::Warning).for_each(report);
    is_fresh
}

impl fmt::Debug for Query {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Query").field("what", &self.what.query()).finish_non_exhaustive()
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Stale(words) | Self::Incomplete(words) | Self::Revoked(words) => words,
            Self::Undated => "this policy proves no time, so a stale checkpoint goes unnoticed",
        })
    }
}
