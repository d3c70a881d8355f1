//! Invariants of letters: each is read once by its reader, in order, or its writer is told that it expired.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::Digest;
use jurat_mail::{SentState, SentView};

use crate::{
    Violation,
    plan::{HOUR, Plan, PlannedLetter, Treason, Trouble},
};

/// Returns a letter's content: its number, padded to the planned length.
pub(super) fn content_of(letter: &PlannedLetter) -> Vec<u8> {
    let mut content = letter.number.to_be_bytes().to_vec();
    content.resize(letter.length.max(content.len()), b'x');
    content
}

/// A letter that its writer's node accepted.
struct Written {
    letter: PlannedLetter,
    id: Digest,
    /// The last moment at which it can be delivered, by the simulator's clock.
    until: u64,
}

/// All letters with their outcomes.
#[derive(Default)]
pub(super) struct Letters {
    written: BTreeMap<u64, Written>,
    read: BTreeSet<u64>,
    /// The last letter that each reader has read of each writer.
    last: BTreeMap<(usize, usize), u64>,
    /// True if the letters of one writer must stay in order, even across two looks at the inbox.
    is_orderly: bool,
}

impl Letters {
    pub(super) fn new(plan: &Plan) -> Self {
        let clocks_jump =
            plan.troubles.iter().any(|planned| matches!(planned.trouble, Trouble::Clock { .. }));
        let reorders = plan.traitors.values().any(|treason| *treason == Treason::Reordering);
        Self { is_orderly: !clocks_jump && !reorders && plan.loss == 0, ..Self::default() }
    }

    pub(super) fn wrote(&mut self, letter: PlannedLetter, id: Digest, until: u64) {
        self.written.insert(letter.number, Written { letter, id, until });
    }

    pub(super) fn read(&self) -> usize {
        self.read.len()
    }

    /// Checks the letters in a reader's inbox, in the order in which they are shown.
    pub(super) fn looked(&self, reader: usize, shown: &[(usize, Vec<u8>)]) -> Result<(), Violation> {
        let mut last = BTreeMap::new();
        for (from, content) in shown {
            let number = content.first_chunk().map_or(u64::MAX, |number| u64::from_be_bytes(*number));
            let written = self.written.get(&number).map(|written| &written.letter);
            if !written.is_some_and(|l| (l.from, l.to) == (*from, reader) && content_of(l) == *content) {
                return Err(violation(
                    "letters",
                    format!("member {reader} reads what {from} never wrote to it"),
                ));
            }
            if self.read.contains(&number) {
                return Err(violation("once", format!("member {reader} reads letter {number} again")));
            }
            let before = last.insert(*from, number).or_else(|| {
                let before = self.last.get(&(reader, *from)).copied();
                before.filter(|_| self.is_orderly)
            });
            if let Some(before) = before.filter(|before| *before > number) {
                let what = format!("member {reader} reads letter {number} of {from} after letter {before}");
                return Err(violation("order", what));
            }
        }
        Ok(())
    }

    /// Records that a letter was read.
    pub(super) fn has_read(&mut self, reader: usize, from: usize, content: &[u8]) {
        let number = content.first_chunk().map_or(u64::MAX, |number| u64::from_be_bytes(*number));
        self.read.insert(number);
        self.last.insert((reader, from), number);
    }

    /// Checks, long after all faults, that each writer sees the true outcome of each letter.
    pub(super) fn ended(
        &self,
        calm_from: u64,
        sent: impl Fn(usize) -> Vec<SentView>,
    ) -> Result<usize, Violation> {
        let mut expired = 0;
        let mut told = BTreeMap::new();
        for Written { letter: PlannedLetter { number, from, .. }, id, until } in self.written.values() {
            let told = told.entry(*from).or_insert_with(|| sent(*from));
            let state = told.iter().find(|sent| sent.id == *id).map(|sent| sent.state);
            let was_read = self.read.contains(number);
            let is_true = match state {
                Some(SentState::Delivered(_) | SentState::Read(_)) => was_read,
                // Its writer may have been away when the confirmation came.
                Some(SentState::Expired) => true,
                Some(SentState::Waiting) | None => false,
            };
            let seen = if was_read { "read" } else { "not read" };
            if !is_true {
                return Err(violation(
                    "told",
                    format!("letter {number} was {seen}, and {from} is told {state:?}"),
                ));
            }
            // All members were up before the letter expired, for longer than the error of their clocks.
            if !was_read && *until > calm_from + 3 * HOUR {
                return Err(violation("liveness", format!("letter {number} waited until it expired")));
            }
            expired += usize::from(!was_read);
        }
        Ok(expired)
    }
}

fn violation(invariant: &'static str, what: String) -> Violation {
    Violation { invariant, what }
}
