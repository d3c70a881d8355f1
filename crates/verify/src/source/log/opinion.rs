//! Verdicts from the next node, if the chosen one can't prove its answer.

use std::{
    cmp::Ordering,
    ops::ControlFlow,
    time::{Duration, Instant, SystemTime},
};

use jurat_os::threads::in_parallel;

use crate::{
    Log, Outcome, Verdict, Verifier,
    rules::{
        answers::{Answers, Need, limits::OPEN_REQUESTS},
        keys::Keys,
        verdict::Unconfirmed,
    },
    source::lookup::Lookup,
};

/// Time for one verdict from which it has probably waited for a request.
const WAITING: Duration = Duration::from_millis(5);

/// One node's verdict, with the reasons to ask another.
struct Opinion {
    verdict: Verdict,
    size: u64,
    has_gaps: bool,
    lacks_keys: bool,
    is_stale: bool,
}

impl Opinion {
    /// Returns true if another node may prove more. Under earlier rules no node proves a key's standing, so the others
    /// needn't learn of the file.
    fn may_gain_from(&self, other: &Log, now: SystemTime) -> bool {
        let Ok(lookup) = &other.lookup else { return false };
        self.has_gaps
            || self.verdict.undecided() > 0
            || (self.lacks_keys && lookup.keys().is_some_and(Keys::has_records))
            || (self.is_stale && other.staleness(now).is_none())
    }

    fn of(log: &Log, now: SystemTime, judge: impl Fn(&Log) -> Verdict) -> Self {
        let lookup = log.lookup.as_ref().ok();
        let judged =
            Lookup::relied_on(lookup, || Keys::relied_on(lookup.and_then(Lookup::keys), || judge(log)));
        let mut gap = None;
        let mut unproven = None;
        let verdict = judged.noting_gap(&mut gap).noting_gap(&mut unproven);
        Self {
            verdict,
            size: lookup.map_or(0, Lookup::size),
            has_gaps: gap.is_some(),
            lacks_keys: unproven.is_some(),
            is_stale: log.staleness(now).is_some(),
        }
    }

    /// Returns true if the node has proven every list and record that it was asked for.
    const fn is_whole(&self) -> bool {
        !(self.has_gaps || self.lacks_keys)
    }

    /// Hiding evidence can make a file neither trusted nor invalid. Other bad news is not final while anything is open,
    /// since the missing entry or date may vouch for the file again.
    fn is_final(&self) -> bool {
        (self.is_whole() && self.verdict.undecided() == 0)
            || matches!(self.verdict.outcome(), Outcome::Trusted | Outcome::Invalid)
    }

    /// Returns true if this node has proven something that the other has left open.
    fn is_fuller_than(&self, other: &Self) -> bool {
        let decides_more = !other.is_whole() || self.verdict.undecided() < other.verdict.undecided();
        self.is_final() || (other.has_gaps && !self.has_gaps) || (self.is_whole() && decides_more)
    }

    /// Bad news counts however old or incomplete its source is, unless a node that has seen as much knows better.
    fn overrules(&self, other: &Self) -> bool {
        let gravity = |opinion: &Self| (opinion.verdict.outcome() as u8).min(Outcome::Unchecked as u8);
        let knows_better = |one: &Self, two: &Self| one.size >= two.size && one.is_fuller_than(two);
        match gravity(self).cmp(&gravity(other)) {
            Ordering::Less => knows_better(self, other) || !(other.is_whole() && knows_better(other, self)),
            Ordering::Equal => self.is_fuller_than(other),
            Ordering::Greater => knows_better(self, other),
        }
    }
}

impl Verifier {
    /// Has one node after the other judge a file, until a verdict is final.
    pub(crate) fn confirm_in_view(&self, file: &Unconfirmed, log: &Log, now: SystemTime) -> Verdict {
        let judge = |log: &Log| Opinion::of(log, now, |log| self.confirm_at_one_node(file, log, now));
        let Some((view, rank)) = &log.view else { return judge(log).verdict };
        let is_settled = |opinion: &Opinion| opinion.is_final() && !opinion.is_stale;
        let best = view.fail_over(|node, best| {
            let mut best = best.unwrap_or_else(|| judge(log));
            if node.rank != *rank && !is_settled(&best) {
                let other = Log::new(view.open(node), false);
                if best.may_gain_from(&other, now) {
                    let next = judge(&other);
                    if next.overrules(&best) {
                        best = next;
                    }
                }
            }
            if is_settled(&best) { ControlFlow::Break(best) } else { ControlFlow::Continue(best) }
        });
        best.verdict
    }

    /// Like [`confirm`](Self::confirm) for many files, about which a node is asked together. They keep their order.
    pub fn confirm_all(&self, verdicts: Vec<Verdict>, log: &Log, now: SystemTime) -> Vec<Verdict> {
        let mut confirmed = Vec::with_capacity(verdicts.len());
        let mut files = verdicts.into_iter().map(Unconfirmed::from).peekable();
        while files.peek().is_some() {
            let some = files.by_ref().take(Need::FILES_AT_ONCE).collect();
            self.confirm_each(some, log, now, &mut |verdict| confirmed.push(verdict));
        }
        confirmed
    }

    /// Asks a log about some files together, and reports their verdicts in order.
    pub(crate) fn confirm_each(
        &self,
        files: Vec<Unconfirmed>,
        log: &Log,
        now: SystemTime,
        report: &mut dyn FnMut(Verdict),
    ) {
        self.prefetch_for(&files, log);
        let mut files = files.into_iter();
        while let Some(file) = files.next() {
            let start = Instant::now();
            let verdict = self.confirm_in_view(&file, log, now);
            let has_waited = start.elapsed() > WAITING;
            report(verdict);

            // Threads cost more than they save, unless there are questions left to ask side by side.
            if has_waited
                && files.len() > 1
                && let (Ok(lookup), Some(_)) = (&log.lookup, &log.view)
            {
                let (snapshot, view) = (lookup.snapshot(), &log.view);
                let verdicts = in_parallel(OPEN_REQUESTS, files.collect(), |files| {
                    let log = Log { view: view.clone(), ..Log::new(snapshot.open(), false) };
                    files.into_iter().map(|file| self.confirm_in_view(&file, &log, now)).collect()
                });
                return verdicts.into_iter().for_each(report);
            }
        }
    }
}
