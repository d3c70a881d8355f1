//! One of the logs that a reader relies on, with the signers whom the reader trusts there.

use std::{
    cell::{Cell, OnceCell, RefCell},
    fmt,
    time::{Instant, SystemTime},
};

use jurat_council::CouncilHistory;
use jurat_log::Policy;

use crate::{
    Anchor, Failure, Log, Verdict, Verifier, Vkey,
    rules::{
        anchor::Signers,
        answers::{Answers, Need},
        keys::Keys,
        verdict::Unconfirmed,
    },
    source::view::MAX_VIEW_AGE,
};

/// Least time between two refreshes, as a multiple of the time that the last one took with its first files. A refresh may
/// wait for a frozen node, and empties the caches.
const REFRESH_SPACING: u32 = 4;

type Open<'a> = Box<dyn Fn(&mut Verifier) -> Result<Log, Failure> + 'a>;

/// A log that a reader relies on, for a [`Survey`](crate::Survey).
///
/// Each log has a verifier of its own. Trust a signer only in a log that they use: anybody can copy a statement into
/// another log, where nobody has withdrawn it.
pub struct PinnedLog<'a> {
    verifier: Verifier,
    open: Option<Open<'a>>,
    opened: OnceCell<Result<(Verifier, Log), Failure>>,
    /// The log at a later checkpoint, so that a long survey sees the withdrawals that are logged while it runs.
    refreshed: RefCell<Option<(Verifier, Log)>>,
    next_refresh: Cell<Option<Instant>>,
}

impl<'a> PinnedLog<'a> {
    /// Asks the verifier's [log](Verifier::with_log), or else relies on the evidence at hand.
    pub fn new(mut verifier: Verifier) -> Self {
        let open = verifier.log.take().map(|given| -> Open<'a> { Box::new(move |it| Ok(given.open(it))) });
        verifier.criteria.is_discreet = true;
        Self {
            verifier,
            open,
            opened: OnceCell::new(),
            refreshed: RefCell::new(None),
            next_refresh: Cell::new(None),
        }
    }

    /// Confirms each verdict with the log. `open` should call [`Verifier::ask`] or [`Verifier::replay`]. It runs at most
    /// once, when a file needs this log. Its error ends the survey.
    ///
    /// A long survey polls the source of an asked log again, and moves on to its latest checkpoint.
    #[must_use]
    pub fn asking(self, open: impl Fn(&mut Verifier) -> Result<Log, Failure> + 'a) -> Self {
        Self { open: Some(Box::new(open)), ..self }
    }

    /// Also asks about files without any evidence at hand, as `jurat verify --online` does. A node learns their digests.
    #[must_use]
    pub fn about_any_file(mut self) -> Self {
        self.verifier.criteria.is_discreet = false;
        self
    }

    /// Opens the log if it is to be asked, and returns it with a verifier that knows its council's later epochs.
    pub fn open(&self) -> Result<(&Verifier, Option<&Log>), Failure> {
        self.open_for(Vec::new)
    }

    /// Like [`open`](Self::open). If the log is not open yet, its poll asks the first questions.
    pub(crate) fn open_for(
        &self,
        needs: impl FnOnce() -> Vec<Need>,
    ) -> Result<(&Verifier, Option<&Log>), Failure> {
        let Some(open) = &self.open else { return Ok((&self.verifier, None)) };
        let opened = self.opened.get_or_init(|| {
            let mut verifier = Verifier { expected: needs(), ..self.verifier.clone() };
            let log = open(&mut verifier)?;
            self.next_refresh.set(Some(Instant::now() + MAX_VIEW_AGE));
            Ok((verifier.offline(), log))
        });
        let (verifier, log) = opened.as_ref().map_err(Failure::clone)?;
        Ok((verifier, Some(log)))
    }

    /// Returns the log that a pack is from, if it is one of these.
    #[cfg(feature = "pack")]
    pub fn of_pack(logs: &[Self], pack: impl AsRef<std::path::Path>) -> Option<&Self> {
        let contents = crate::pack::contents::Contents::read(pack.as_ref()).ok()?;
        let anchor = Anchor::parse(&contents.history).ok()?;
        logs.iter().find(|log| log.verifier.anchor().is_of_same_log(&anchor))
    }

    /// Returns the verifier with the longest history so far, without opening the log.
    pub(crate) fn verifier(&self) -> &Verifier {
        match self.opened.get() {
            Some(Ok((verifier, _))) => verifier,
            _ => &self.verifier,
        }
    }

    /// Returns the log's answers about keys, if it is open.
    pub(crate) fn keys(&self) -> Option<&Keys> {
        let (_, log) = self.opened.get()?.as_ref().ok()?;
        log.lookup.as_ref().ok()?.keys()
    }

    /// False if verdicts rest on the evidence at hand.
    pub const fn is_asked(&self) -> bool {
        self.open.is_some()
    }

    /// Reports the verdicts on some files, in their order.
    pub(crate) fn judge(
        &self,
        files: Vec<Unconfirmed>,
        report: &mut dyn FnMut(Verdict),
    ) -> Result<(), Failure> {
        // A log is opened only when a file needs it.
        if files.is_empty() {
            return Ok(());
        }
        let (verifier, Some(log)) = self.open()? else {
            files.into_iter().map(Unconfirmed::offline).for_each(report);
            return Ok(());
        };
        let first = (verifier, log);
        let mut refreshed = self.refreshed.borrow_mut();

        let start = Instant::now();
        let is_due = self.next_refresh.get().is_some_and(|due| due <= start);
        if is_due {
            let (verifier, log) = refreshed.as_ref().map_or(first, |(verifier, log)| (verifier, log));
            let mut verifier = verifier.clone();
            // Otherwise the last checkpoint serves on. Each verdict states its time, and is unchecked once it is stale.
            if let Some(later) = verifier.ask_again(log)? {
                *refreshed = Some((verifier, later));
            }
        }

        let (verifier, log) = refreshed.as_ref().map_or(first, |(verifier, log)| (verifier, log));
        verifier.confirm_each(files, log, SystemTime::now(), report);
        if is_due {
            self.next_refresh.set(Some(Instant::now() + MAX_VIEW_AGE.max(REFRESH_SPACING * start.elapsed())));
        }
        Ok(())
    }
}

impl fmt::Debug for PinnedLog<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PinnedLog").field("verifier", self.verifier()).finish_non_exhaustive()
    }
}

impl Anchor {
    /// Returns true if both describe one log, and no other. Anyone can give a log any origin, so a policy must also list
    /// the key of a member.
    pub fn is_of_same_log(&self, other: &Self) -> bool {
        match (self.signers(), other.signers()) {
            (Signers::Council(ours), Signers::Council(theirs)) => ours.genesis() == theirs.genesis(),
            (Signers::Council(history), Signers::Policy(policy))
            | (Signers::Policy(policy), Signers::Council(history)) => is_policy_of(policy, history),
            (Signers::Policy(ours), Signers::Policy(theirs)) => {
                let is_shared = |key: &Vkey| theirs.logs().iter().any(|log| log.vkey == *key);
                ours.native_origins().all(|origin| other.has_origin(origin.as_str()))
                    && theirs.native_origins().all(|origin| self.has_origin(origin.as_str()))
                    && ours.logs().iter().any(|log| is_shared(&log.vkey))
            }
        }
    }

    /// Returns true if this describes a log with an origin.
    pub fn has_origin(&self, origin: &str) -> bool {
        match self.signers() {
            Signers::Council(history) => history.genesis().origin().as_str() == origin,
            Signers::Policy(policy) => policy.native_origins().any(|own| own.as_str() == origin),
        }
    }
}

fn is_policy_of(policy: &Policy, history: &CouncilHistory) -> bool {
    policy.native_origins().all(|origin| origin.as_str() == history.genesis().origin().as_str())
        && policy.logs().iter().any(|log| history.seats().any(|seat| seat.member.log == log.vkey))
}
