//! Verdicts from the next node, if the chosen one can't prove its answer.

use std::{
    sync::{Arc, OnceLock},
    time::SystemTime,
};

use crate::{
    Anchor, Log, Outcome, Verdict, Verifier,
    lookup::{Answers, Keys, Lookup, Snapshot},
    nodes::Choice,
    source::SharedSource,
    threads::{OPEN_REQUESTS, in_parallel},
};

/// A node that is opened when a verdict first needs it.
pub(super) struct Fallback {
    source: SharedSource,
    target: u64,
    opened: OnceLock<Option<Snapshot>>,
}

/// One node's verdict, with the reasons to ask another.
struct Opinion {
    verdict: Verdict,
    size: u64,
    has_gaps: bool,
    lacks_keys: bool,
    is_stale: bool,
}

impl Fallback {
    pub(super) fn all_in(choice: Choice<SharedSource>) -> Arc<[Self]> {
        let Choice { others, target, .. } = choice;
        others.into_iter().map(|source| Self { source, target, opened: OnceLock::new() }).collect()
    }

    fn open(&self, anchor: &Anchor) -> Option<Lookup> {
        let open =
            || Lookup::open(self.source.clone(), Some(anchor)).ok()?.with_target(self.target).snapshot();
        self.opened.get_or_init(open).as_ref()?.open().ok()
    }
}

impl Opinion {
    fn of(log: &Log, now: SystemTime, judge: impl Fn(&Log) -> Verdict) -> Self {
        let lookup = log.lookup.as_ref().ok();
        let gaps = || lookup.map(Lookup::gaps);
        let unproven = || lookup.and_then(Lookup::keys).map(Keys::unproven);
        let gaps_before = gaps();
        let unproven_before = unproven();
        Self {
            verdict: judge(log),
            size: lookup.map_or(0, Lookup::size),
            has_gaps: lookup.is_none() || gaps() != gaps_before,
            lacks_keys: unproven() != unproven_before,
            is_stale: log.staleness(now).is_some(),
        }
    }

    /// Bad news with a gap is not final, since the missing entry may vouch for the file again.
    fn is_final(&self) -> bool {
        !(self.has_gaps || self.lacks_keys)
            || matches!(self.verdict.outcome(), Outcome::Trusted | Outcome::Invalid)
    }

    /// Bad news counts however old or incomplete its source is, unless a node that has seen as much knows better.
    fn overrules(&self, other: &Self) -> bool {
        let gravity = |opinion: &Self| (opinion.verdict.outcome() as u8).min(Outcome::Unchecked as u8);
        let is_fuller = self.is_final() || (other.has_gaps && !self.has_gaps);
        gravity(self) < gravity(other)
            || (is_fuller && (self.size >= other.size || gravity(self) == gravity(other)))
    }
}

impl Log {
    /// Has one node after the other judge a file, until a verdict is final.
    pub(crate) fn best_verdict(
        &self,
        anchor: &Anchor,
        now: SystemTime,
        judge: impl Fn(&Self) -> Verdict,
    ) -> Verdict {
        let mut best = Opinion::of(self, now, &judge);
        for fallback in self.fallbacks.iter().flat_map(|all| all.iter()) {
            if best.is_final() && !best.is_stale {
                break;
            }
            let Some(lookup) = fallback.open(anchor) else { continue };
            // Under earlier rules no node proves a key's standing, so the others needn't learn of the file.
            let may_know_more =
                best.has_gaps || (best.lacks_keys && lookup.keys().is_some_and(Keys::has_records));
            let log = Self::new(Ok(lookup), false);
            if may_know_more || (best.is_stale && log.staleness(now).is_none()) {
                let next = Opinion::of(&log, now, &judge);
                if next.overrules(&best) {
                    best = next;
                }
            }
        }
        best.verdict
    }
}

impl Verifier {
    /// Like [`confirm`](Self::confirm) for many files, about which a node is asked side by side. They keep their order.
    pub fn confirm_all(&self, verdicts: Vec<Verdict>, log: &Log, now: SystemTime) -> Vec<Verdict> {
        let confirm_each = |verdicts: Vec<Verdict>, log: &Log| {
            verdicts.into_iter().map(|verdict| self.confirm(verdict, log, now)).collect()
        };
        let fallbacks = &log.fallbacks;
        match log.lookup.as_ref().ok().and_then(Lookup::snapshot) {
            Some(snapshot) if verdicts.len() > 1 => in_parallel(OPEN_REQUESTS, verdicts, |verdicts| {
                confirm_each(
                    verdicts,
                    &Log { fallbacks: fallbacks.clone(), ..Log::new(snapshot.open(), false) },
                )
            }),
            _ => confirm_each(verdicts, log),
        }
    }
}
