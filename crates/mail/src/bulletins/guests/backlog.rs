//! Parcels that one side of a visit still lacks. A refused one is tried again later, and holds up no others.

use std::collections::BTreeMap;

use jurat_crypto::Digest;

/// Number of names from which no further ones are asked for.
const MAX_BACKLOG: usize = 32_768;
/// Pause after the first refusal, and the longest one, in milliseconds. Each is half as long again as the last.
const FIRST_PAUSE: u64 = 500;
const LONGEST_PAUSE: u64 = 600_000;

#[derive(Debug, Default)]
pub(super) struct Backlog {
    turns: BTreeMap<Digest, Turn>,
    added: u64,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    due: u64,
    number: u64,
    pause: u64,
}

impl Backlog {
    pub(super) fn has_room(&self) -> bool {
        self.turns.len() < MAX_BACKLOG
    }

    pub(super) fn add(&mut self, name: Digest) {
        self.added += 1;
        self.turns.entry(name).or_insert(Turn { due: 0, number: self.added, pause: FIRST_PAUSE });
    }

    pub(super) fn contains(&self, name: &Digest) -> bool {
        self.turns.contains_key(name)
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &Digest> {
        self.turns.keys()
    }

    pub(super) fn retain(&mut self, is_needed: impl Fn(&Digest) -> bool) {
        self.turns.retain(|name, _| is_needed(name));
    }

    /// Returns the names whose turn it is, new ones first.
    pub(super) fn due(&self, now: u64) -> Vec<Digest> {
        let mut due: Vec<_> = self.turns.iter().filter(|(_, turn)| turn.due <= now).collect();
        due.sort_unstable_by_key(|(_, turn)| *turn);
        due.into_iter().map(|(name, _)| *name).collect()
    }

    /// Removes a name, or puts it off.
    pub(super) fn settle(&mut self, name: &Digest, is_done: bool, now: u64) {
        if is_done {
            self.turns.remove(name);
        } else if let Some(turn) = self.turns.get_mut(name) {
            turn.due = now + turn.pause;
            turn.pause = (turn.pause * 3 / 2).min(LONGEST_PAUSE);
        }
    }
}
