//! One view of a log: the anchor, the ranked nodes, their health, and the log as each of them shows it.
//!
//! The nodes are polled once, and every read and submission then goes through [`View::fail_over`]. The HTTP client below
//! it only delivers a request; whether the response proves anything is decided here.

use std::{
    fmt,
    ops::ControlFlow,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use jurat_council::CouncilHistory;
use jurat_log::{Checkpoint, Note};

use crate::{
    Anchor, Failure, Source,
    rules::{anchor::memory::shorter_log, answers::Need},
    source::{
        SharedSource,
        history::history_at,
        lookup::{Cache, EntrySource, Lookup, Snapshot},
        subject_index::SubjectIndex,
        tiles::scan::each_entry,
    },
};

/// Age from which a command polls again, as after a prompt or a large file.
pub(crate) const MAX_VIEW_AGE: Duration = Duration::from_secs(5);
/// Maximum number of bundles that are read in place of a node's look-ups.
const MAX_SCANNED_BUNDLES: u64 = 256;

/// A log as its nodes showed it at one moment. Clones share everything that they learn.
#[derive(Clone)]
pub struct View(Arc<ViewState>);

struct ViewState {
    ranking: Ranking,
    /// The anchor, with the later epochs that the nodes have proven.
    anchor: Option<Anchor>,
    conflict: Option<Failure>,
    /// The size that the log is known to have, from the poll or a receipt. An answer about fewer entries is incomplete.
    target: AtomicU64,
    /// The largest size in this poll or an earlier one of the same command.
    polled_size: AtomicU64,
    /// The size in the anchor's memory when the nodes were polled.
    remembered: u64,
    is_expired: AtomicBool,
}

/// The result of polling a log's nodes.
#[derive(Clone)]
pub(crate) struct Ranking {
    pub(crate) first: Candidate,
    /// The nodes to ask if the first can't prove its answer.
    pub(crate) others: Vec<Candidate>,
    /// The size of the largest checkpoint, or 0 if there was nothing to compare.
    pub(crate) size: u64,
    /// The offered histories of the anchor's network, or else the first one of another.
    pub(crate) histories: Vec<CouncilHistory>,
    /// True if the nodes that have answered show no checkpoint with entries.
    pub(crate) is_empty: bool,
    /// True if the user's first URL has served the evidence route. `None` if it is the only URL, and got no such request.
    pub(crate) is_first_a_node: Option<bool>,
}

/// One node of a view.
#[derive(Clone)]
#[non_exhaustive]
pub struct Candidate {
    /// The position in the ranking, from 0.
    pub rank: usize,
    /// The node, without a cache.
    pub source: SharedSource,
    /// The client for submissions, if the source is a URL.
    #[cfg(feature = "online")]
    pub client: Option<jurat_client::Client>,
    /// The checkpoint that the node has just shown, which saves a round trip when its log is opened.
    pub note: OnceLock<Note>,
    /// True if the node has shown a checkpoint of the log in the poll.
    pub has_responded: bool,
    pub(crate) history: OnceLock<Result<CouncilHistory, Failure>>,
    pub(crate) cache: Arc<Cache>,
    opened: OnceLock<Result<Snapshot, Failure>>,
    /// The subjects of all entries under a checkpoint, if the node offers no look-ups and its log could be read.
    scanned: OnceLock<Option<(Checkpoint, SubjectIndex)>>,
    is_discredited: Arc<AtomicBool>,
}

impl Candidate {
    pub(crate) fn new(rank: usize, source: SharedSource) -> Self {
        Self {
            rank,
            cache: Arc::new(Cache::new(source.clone())),
            source,
            #[cfg(feature = "online")]
            client: None,
            note: OnceLock::new(),
            has_responded: false,
            history: OnceLock::new(),
            opened: OnceLock::new(),
            scanned: OnceLock::new(),
            is_discredited: Arc::default(),
        }
    }

    /// Returns the node's history of its council. The genesis is only the node's word.
    pub fn history(&self) -> Result<CouncilHistory, Failure> {
        let fetch = || {
            CouncilHistory::from_json(&self.source.ask("api/v1/council")?).map_err(|error| {
                Failure::CheckFailed(format!("the node's council history is not valid: {error}"))
            })
        };
        self.history.get_or_init(fetch).clone()
    }

    /// Opens the node's log under any anchor. Responses that an earlier call has fetched are reused.
    pub fn open_under(&self, anchor: Option<&Anchor>, needs: &[Need]) -> Result<Lookup, Failure> {
        Lookup::open(self.cache.clone(), anchor, self.note.get(), needs)
    }

    /// Returns this node without its earlier responses, so that opening its log fetches the latest checkpoint.
    #[must_use]
    pub fn without_cache(&self) -> Self {
        let cache = Arc::new(Cache::new(self.source.clone()));
        Self { cache, note: OnceLock::new(), opened: OnceLock::new(), ..self.clone() }
    }

    /// Makes a lookup answer from the log's bundles in place of the node's lists. Returns false if that changes nothing, as
    /// when the log is too large or has a withheld entry. All threads share one scan, and one call of `is_needed`.
    pub fn scan_for(&self, lookup: &mut Lookup, is_needed: impl FnOnce() -> bool) -> bool {
        let scan = || {
            if lookup.log.bundles() > MAX_SCANNED_BUNDLES || !is_needed() {
                return None;
            }
            let mut seen = SubjectIndex::default();
            let note = |index, entry: &[u8]| {
                seen.note_any(index, entry);
                Ok(())
            };
            each_entry(&mut lookup.log.reopen().ok()?, 0, note).ok()?;
            (!seen.has_withheld()).then(|| (lookup.log.checkpoint.clone(), seen))
        };
        let Some((checkpoint, seen)) = self.scanned.get_or_init(scan) else { return false };
        let is_new = *checkpoint == lookup.log.checkpoint && matches!(lookup.claims, EntrySource::Node);
        if is_new {
            lookup.claims = EntrySource::All(seen.clone());
        }
        is_new
    }

    /// Takes the node out of the view, because it has given a false receipt.
    pub fn discredit(&self) {
        self.is_discredited.store(true, Ordering::Relaxed);
    }
}

impl Ranking {
    pub(crate) const fn of(only: Candidate) -> Self {
        Self {
            first: only,
            others: Vec::new(),
            size: 0,
            histories: Vec::new(),
            is_empty: false,
            is_first_a_node: None,
        }
    }
}

impl View {
    /// Returns the view of the log behind a source. Fails if its nodes are polled, and none can be reached.
    pub fn of(source: SharedSource, anchor: Option<&Anchor>) -> Result<Self, Failure> {
        Self::expecting(source, anchor, &[])
    }

    /// Like [`of`](Self::of). If the nodes are polled, the first is also asked what the caller needs next.
    pub fn expecting(source: SharedSource, anchor: Option<&Anchor>, needs: &[Need]) -> Result<Self, Failure> {
        let polled = source.polled_view(anchor, needs);
        polled.unwrap_or_else(|| Ok(Self::new(Ranking::of(Candidate::new(0, source)), anchor)))
    }

    pub(crate) fn new(mut ranking: Ranking, anchor: Option<&Anchor>) -> Self {
        let mut anchor = anchor.cloned();
        let mut conflict = None;
        if let Some(anchor) = &mut anchor
            && let Some(known) = anchor.history()
        {
            let network = known.genesis().network();
            // A directory is not polled, and a published log may have its history under another name.
            if ranking.histories.is_empty() {
                ranking.histories.extend(history_at(&*ranking.first.source));
            }
            let mut ours = ranking.histories.iter().filter(|offered| offered.genesis().network() == network);
            conflict = ours.find_map(|offered| anchor.extend(offered.clone()).err());
        }
        let polled = ranking.first.note.get().filter(|_| conflict.is_none());
        let remembered = anchor.as_ref().map_or(0, |anchor| anchor.remembered_size_with(polled));
        let [target, polled_size] = [ranking.size.max(remembered); 2].map(AtomicU64::new);
        Self(Arc::new(ViewState {
            ranking,
            anchor,
            conflict,
            target,
            polled_size,
            remembered,
            is_expired: AtomicBool::new(false),
        }))
    }

    /// Returns this view for a caller with an anchor, unless the nodes have to be polled again.
    #[cfg(feature = "online")]
    pub(crate) fn reused_for(&self, anchor: Option<&Anchor>, polled_with: Option<&Anchor>) -> Option<Self> {
        let ranking = &self.0.ranking;
        match (anchor, self.0.anchor.as_ref().zip(polled_with)) {
            _ if self.0.is_expired.load(Ordering::Relaxed) => None,
            (None, None) => Some(self.clone()),
            (Some(wanted), Some((learnt, given))) if wanted.is_same(given) || wanted.is_same(learnt) => {
                // A receipt that was read since the poll may prove more entries.
                (wanted.has_memory_of(learnt) && learnt.remembered_size() <= self.target())
                    .then(|| self.clone())
            }
            // A caller without an anchor takes any log, so a single node needs no second poll.
            (None, Some((learnt, _)))
                if ranking.size == 0
                    && ranking.first.note.get().is_some()
                    && learnt.witness_policy().is_none() =>
            {
                let first = Candidate { opened: OnceLock::new(), ..ranking.first.clone() };
                Some(Self::new(Ranking { first, ..ranking.clone() }, None))
            }
            _ => None,
        }
    }

    /// Returns the anchor with the council's later epochs. Fails if a node's history conflicts with it.
    pub fn anchor(&self) -> Result<Option<&Anchor>, Failure> {
        self.0.conflict.clone().map_or(Ok(self.0.anchor.as_ref()), Err)
    }

    /// Teaches the anchor with which the view was opened the council's later epochs.
    pub(crate) fn update(&self, anchor: &mut Anchor) -> Result<(), Failure> {
        if let Some(learnt) = self.anchor()? {
            anchor.clone_from(learnt);
        }
        Ok(())
    }

    /// The offered histories of the anchor's network, or else the first one of another.
    pub fn histories(&self) -> &[CouncilHistory] {
        &self.0.ranking.histories
    }

    /// The size of the largest checkpoint in any poll or in the anchor's memory, or 0 if there was nothing to compare.
    pub fn polled_size(&self) -> u64 {
        self.0.polled_size.load(Ordering::Relaxed)
    }

    pub(crate) fn target(&self) -> u64 {
        self.0.target.load(Ordering::Relaxed)
    }

    /// Records the size in a verified receipt. The view that follows this one inherits it.
    #[cfg(feature = "online")]
    pub(crate) fn raise_target(&self, size: u64) {
        self.0.target.fetch_max(size, Ordering::Relaxed);
    }

    /// Returns true if the poll has found fewer entries than the anchor's memory proves.
    pub fn has_shrunk(&self) -> bool {
        let Ranking { first, is_empty, .. } = &self.0.ranking;
        let shown = first.note.get().and_then(|note| Checkpoint::parse(note.text()).ok());
        let size = shown.map(|it| it.size().value()).or(is_empty.then_some(0));
        size.is_some_and(|size| size < self.0.remembered)
    }

    /// Makes every answer about fewer entries incomplete, in this view and those that follow it.
    pub fn hold_to(&self, size: u64) {
        self.0.target.fetch_max(size, Ordering::Relaxed);
        self.0.polled_size.fetch_max(size, Ordering::Relaxed);
    }

    /// Keeps this view from going back behind an earlier one, whose best node may be gone.
    #[cfg(feature = "online")]
    pub(crate) fn inherit(&self, earlier: &Self) {
        self.raise_target(earlier.target());
        self.0.polled_size.fetch_max(earlier.polled_size(), Ordering::Relaxed);
    }

    /// Makes the next step of a command poll again. Those who hold this view can go on using it.
    pub(crate) fn expire(&self) {
        self.0.is_expired.store(true, Ordering::Relaxed);
    }

    /// Returns true if the source that a poll asks first has answered many questions at once, as only a node does.
    pub(crate) fn is_first_a_node(&self) -> bool {
        self.0.ranking.is_first_a_node.unwrap_or_else(|| self.0.ranking.first.cache.offers_evidence())
    }

    /// The number of ranked nodes.
    pub fn count(&self) -> usize {
        1 + self.0.ranking.others.len()
    }

    /// The nodes that are not discredited, in their order.
    pub fn nodes(&self) -> impl Iterator<Item = &Candidate> {
        let Ranking { first, others, .. } = &self.0.ranking;
        std::iter::once(first).chain(others).filter(|node| !node.is_discredited.load(Ordering::Relaxed))
    }

    /// The node that gets the next request.
    pub fn first(&self) -> &Candidate {
        self.nodes().next().unwrap_or(&self.0.ranking.first)
    }

    /// Tries one node after the other until `attempt` breaks. Each attempt gets the best result so far, and returns the
    /// new best. If no node satisfies it, the view expires.
    pub fn fail_over<T>(&self, mut attempt: impl FnMut(&Candidate, Option<T>) -> ControlFlow<T, T>) -> T {
        let mut node = self.first();
        let mut best = None;
        loop {
            let result = match attempt(node, best) {
                ControlFlow::Break(result) => return result,
                ControlFlow::Continue(result) => result,
            };
            let Some(next) = self.nodes().find(|next| next.rank > node.rank) else {
                self.expire();
                return result;
            };
            node = next;
            best = Some(result);
        }
    }

    /// Returns the first complete answer. Failing that, returns the first answer, or else the first error.
    pub fn read<T>(
        &self,
        mut ask: impl FnMut(&Candidate) -> Result<T, Failure>,
        is_complete: impl Fn(&T) -> bool,
    ) -> Result<T, Failure> {
        self.fail_over(|node, best| match (ask(node), best) {
            (Ok(answer), _) if is_complete(&answer) => ControlFlow::Break(Ok(answer)),
            (result @ Ok(_), Some(Err(_))) | (result, None) | (_, Some(result)) => {
                ControlFlow::Continue(result)
            }
        })
    }

    /// Returns a node's log for the calling thread. Only the first call makes requests, even if it fails.
    pub fn open(&self, node: &Candidate) -> Result<Lookup, Failure> {
        self.open_for(node, &[])
    }

    /// Like [`open`](Self::open). The first call also begins to fetch what the caller needs next, in the same round trip.
    pub fn open_for(&self, node: &Candidate, needs: &[Need]) -> Result<Lookup, Failure> {
        let opened = node.opened.get_or_init(|| match node.open_under(self.anchor()?, needs) {
            Ok(lookup) => Ok(self.compare_with_memory(lookup).snapshot()),
            Err(_) if self.0.ranking.is_empty && self.0.remembered > 0 => {
                Err(shorter_log(0, self.0.remembered))
            }
            Err(failure) => Err(failure),
        });
        let others = self.nodes().filter(|other| other.rank != node.rank).map(|other| other.source.clone());
        let lookup = opened.as_ref().map_err(Failure::clone)?.open()?;
        Ok(lookup.with_target(self.target()).with_spares(others.collect()))
    }

    /// Remembers a log that has grown, and marks one that has shrunk or forked. A node that merely lags behind another has not.
    fn compare_with_memory(&self, mut lookup: Lookup) -> Lookup {
        if let Ok(Some(anchor)) = self.anchor() {
            lookup.setback = anchor.compare_with_memory(&lookup).err();
        }
        if self.0.ranking.size.max(lookup.size()) < self.0.remembered {
            lookup.setback = Some(shorter_log(lookup.size(), self.0.remembered));
        }
        lookup
    }

    /// Opens the files of the log at the first node that shows the target, for a reader who asks for no proofs. A replay
    /// also passes over a node that withholds an entry.
    pub(crate) fn open_files(
        &self,
        open: impl Fn(SharedSource) -> Result<Lookup, Failure>,
    ) -> Result<Lookup, Failure> {
        self.read(
            |node| Ok(self.compare_with_memory(open(node.source.clone())?).with_target(self.target())),
            |lookup| lookup.lag().is_none() && lookup.replayed().is_none_or(|all| all.withheld.is_none()),
        )
    }
}

impl fmt::Debug for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("View")
            .field("nodes", &self.count())
            .field("target", &self.target())
            .finish_non_exhaustive()
    }
}
