//! How trust is earned: the caps on a score, and the requirements for higher ones.

use serde::Serialize;

use crate::{
    FederationId, OrderedTime, Parameter, Policy, Registry, Rejection, Score, policy::LEVELS, trust::Trust,
};

/// The caps on a score, one for each way of earning trust.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Caps {
    /// The cap set by the target's age.
    pub by_age: Score,
    /// The cap set by the pair's successful interactions.
    pub by_successes: Score,
}

impl Caps {
    /// Returns the highest levels reached. Levels are steps: there is nothing between them.
    pub(crate) fn of(policy: &Policy, target_created: OrderedTime, successes: u32, at: OrderedTime) -> Self {
        let days = at.days_since(target_created);
        let reached = |enough: &dyn Fn((Score, u64, u64)) -> bool| {
            let mut levels = (0..LEVELS).rev().map(|level| policy.level(level));
            levels.find(|level| enough(*level)).map_or(Score::ZERO, |(score, ..)| score)
        };
        Self {
            by_age: reached(&|(_, needed, _)| days >= needed),
            by_successes: reached(&|(_, _, needed)| u64::from(successes) >= needed),
        }
    }

    /// Returns the lower of the two caps.
    #[must_use]
    pub fn effective(&self) -> Score {
        self.by_age.min(self.by_successes)
    }
}

/// The requirements of the next higher cap.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct NextLevel {
    /// The next higher cap.
    pub cap: Score,
    /// Number of missing successful interactions.
    pub successes_needed: u64,
    /// Number of days missing from the target's age.
    pub days_needed: u64,
}

/// Progress of one federation's trust in another.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct BootstrapStatus {
    /// The current score.
    pub score: Score,
    /// The target's age in whole days.
    pub age_days: u64,
    /// Both caps.
    pub caps: Caps,
    /// The lower of the two caps.
    pub effective_cap: Score,
    /// Number of successful interactions.
    pub successful: u32,
    /// Number of successful interactions that earn trust: one a day.
    pub counted: u32,
    /// Number of failed interactions.
    pub failed: u32,
    /// The next level; `None` at the highest.
    pub next: Option<NextLevel>,
    /// True if a successful interaction would raise the score now.
    pub can_rise: bool,
}

/// # Caps on scores
impl Registry {
    /// Returns the progress of the trust of `source` in `target`.
    pub fn bootstrap_status(
        &self,
        source: &FederationId,
        target: &FederationId,
    ) -> Result<BootstrapStatus, Rejection> {
        let trust = self.trusts.at(self.find_trust(self.find(source)?, self.find(target)?)?);
        Ok(self.status_of(trust, self.now()))
    }

    /// Forecasts the progress after `successes` more successful interactions, each as early as it counts but
    /// no later than `until`. Also returns the time of the forecast: `until`, or the time of the last assumed
    /// interaction.
    pub fn bootstrap_forecast(
        &self,
        source: &FederationId,
        target: &FederationId,
        successes: u16,
        until: Option<OrderedTime>,
    ) -> Result<(BootstrapStatus, OrderedTime), Rejection> {
        let mut trust = self.trusts.at(self.find_trust(self.find(source)?, self.find(target)?)?).clone();
        let created = self.federations.at(trust.target).created_at;
        let mut at = self.now();
        for _ in 0..successes {
            let next = trust.next_success(self.rules, at);
            if until.is_some_and(|until| next > until) {
                break;
            }
            at = next;
            trust.interact(true, (self.rules, &self.policy), created, at);
        }
        let at = until.unwrap_or(at).max(self.now());
        Ok((self.status_of(&trust, at), at))
    }

    fn status_of(&self, trust: &Trust, at: OrderedTime) -> BootstrapStatus {
        let created = self.federations.at(trust.target).created_at;
        let caps = |successes| Caps::of(&self.policy, created, successes, at);
        let now = caps(trust.earned());
        let age_days = at.days_since(created);
        let levels = (0..LEVELS).map(|level| self.policy.level(level));
        let next =
            levels.into_iter().find(|(cap, ..)| *cap > now.effective()).map(|(cap, days, successes)| {
                NextLevel {
                    cap,
                    successes_needed: successes.saturating_sub(trust.earned().into()),
                    days_needed: days.saturating_sub(age_days),
                }
            });
        let after_success = caps(trust.earned().saturating_add(1)).effective();
        BootstrapStatus {
            score: trust.score,
            age_days,
            caps: now,
            effective_cap: now.effective(),
            successful: trust.successful,
            counted: trust.earned(),
            failed: trust.failed,
            next,
            can_rise: trust.score < after_success
                && trust.success_counts(self.rules, at)
                && self.policy.value(Parameter::SUCCESS_STEP) > 0,
        }
    }
}
