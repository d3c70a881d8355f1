//! The reasons for which the core refused or dropped clients' entries, kept for clients that ask later.

use std::collections::HashMap;

use jurat_crypto::Digest;
use jurat_member::internal::Denial;
use tokio::time::Instant;

/// Number of the latest reasons that are certain to be remembered.
const REMEMBERED: usize = 1 << 17;

/// Two generations of reasons with their times, the later one first.
#[derive(Debug, Default)]
pub(crate) struct Denials([HashMap<Digest, (Instant, Denial)>; 2]);

impl Denials {
    pub(crate) fn insert(&mut self, leaf: Digest, denial: Denial, now: Instant) {
        if self.0[0].len() == REMEMBERED {
            self.0[1] = std::mem::take(&mut self.0[0]);
        }
        self.0[0].insert(leaf, (now, denial));
    }

    pub(crate) fn get(&self, leaf: &Digest) -> Option<Denial> {
        let (at, mut denial) = self.0.iter().find_map(|generation| generation.get(leaf))?.clone();
        if let Denial::Spent { wait, .. } = &mut denial {
            *wait = wait.saturating_sub(at.elapsed());
        }
        Some(denial)
    }

    pub(crate) fn forget<'a>(&mut self, leaves: impl Iterator<Item = &'a Digest>) {
        for leaf in leaves {
            for generation in self.0.iter_mut().filter(|generation| !generation.is_empty()) {
                generation.remove(leaf);
            }
        }
    }
}
