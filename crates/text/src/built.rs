//! The commands that this process has built.
//!
//! Errors carry their commands as text, in which a stranger can spell any line: as a file's name, or as a field that a
//! parser quotes. Only a line that is known here counts as a command.

use std::{
    collections::BTreeSet,
    hash::{BuildHasher, RandomState},
    mem,
    sync::{LazyLock, Mutex, MutexGuard, PoisonError},
};

/// Minimum number of recent commands that are known. It bounds the memory of a node that runs for years.
const GENERATION: usize = 1 << 16;

static BUILT: LazyLock<Mutex<Built>> = LazyLock::new(Mutex::default);

#[derive(Default)]
struct Built {
    /// Has a random key, so that nobody can search for a line with the hash of another.
    hasher: RandomState,
    recent: BTreeSet<u64>,
    older: BTreeSet<u64>,
}

impl Built {
    fn insert(&mut self, line: &str) {
        if self.recent.len() == GENERATION {
            self.older = mem::take(&mut self.recent);
        }
        self.recent.insert(self.hasher.hash_one(line));
    }

    fn contains(&self, line: &str) -> bool {
        let hash = self.hasher.hash_one(line);
        self.recent.contains(&hash) || self.older.contains(&hash)
    }
}

fn built() -> MutexGuard<'static, Built> {
    BUILT.lock().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn insert(line: &str) {
    built().insert(line);
}

pub(crate) fn contains(line: &str) -> bool {
    built().contains(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_commands_are_forgotten() {
        let mut built = Built::default();
        for number in 0..=2 * GENERATION {
            built.insert(&number.to_string());
        }
        assert!(built.contains(&GENERATION.to_string()) && !built.contains("0"));
    }
}
