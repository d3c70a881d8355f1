//! The reasons for which the core refused or dropped clients' entries, kept for clients that ask later.

use std::collections::HashMap;

use jurat_crypto::Digest;
use jurat_member::Denial;
use tokio::time::Instant;

/// Number of the latest reasons that are certain to be remembered.
const REMEMBERED: usize = 1 << 17;

/// Two generations of reasons, the later one first.
#[derive(Debug, Default)]
pub(crate) struct Denials([HashMap<Digest, Reason>; 2]);

#[derive(Debug)]
struct Reason {
    denial: Denial,
    at: Instant,
    /// True if the entry was submitted again. Earlier requests still need the reason, or they would answer "accepted".
    is_outdated: bool,
}

impl Reason {
    fn denial(&self) -> Denial {
        let mut denial = self.denial.clone();
        if let Denial::Spent { wait, .. } = &mut denial {
            *wait = wait.saturating_sub(self.at.elapsed());
        }
        denial
    }
}

impl Denials {
    pub(crate) fn insert(&mut self, leaf: Digest, denial: Denial, now: Instant) {
        if self.0[0].len() == REMEMBERED {
            self.0[1] = std::mem::take(&mut self.0[0]);
        }
        self.0[0].insert(leaf, Reason { denial, at: now, is_outdated: false });
    }

    pub(crate) fn get(&self, leaf: &Digest) -> Option<Denial> {
        self.latest(leaf).filter(|reason| !reason.is_outdated).map(Reason::denial)
    }

    pub(crate) fn since(&self, leaf: &Digest, submitted: Instant) -> Option<Denial> {
        self.latest(leaf).filter(|reason| reason.at >= submitted).map(Reason::denial)
    }

    pub(crate) fn outdate<'a>(&mut self, leaves: impl Iterator<Item = &'a Digest>) {
        for leaf in leaves {
            if let Some(reason) = self.0.iter_mut().find_map(|generation| generation.get_mut(leaf)) {
                reason.is_outdated = true;
            }
        }
    }

    fn latest(&self, leaf: &Digest) -> Option<&Reason> {
        self.0.iter().find_map(|generation| generation.get(leaf))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_second_submission_does_not_hide_a_refusal_from_the_first() {
        let leaf = Digest::of(b"entry");
        let [first, refused, second] = [0, 1, 2].map(|seconds| Instant::now() + Duration::from_secs(seconds));
        let mut denials = Denials::default();
        denials.insert(leaf, Denial::Renamed, refused);
        assert!(denials.get(&leaf).is_some());
        assert!(denials.since(&leaf, second).is_none());

        denials.outdate([&leaf].into_iter());
        assert!(denials.get(&leaf).is_none());
        assert!(denials.since(&leaf, first).is_some());
    }
}
