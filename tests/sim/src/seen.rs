//! The ingredients that occurred in a history: one that is drawn and never happens proves nothing.

use std::{collections::BTreeMap, fmt};

/// Number of times that each ingredient occurred.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Seen(BTreeMap<&'static str, u64>);

impl Seen {
    /// The ingredients that must occur in a few hundred histories of all scenarios.
    pub const ALL: [&'static str; 31] = [
        "backdated checkpoints offered",
        "batches copied with entries",
        "copies with a lie",
        "cuts by links that flap",
        "disks lost alone",
        "disks lost in disasters",
        "disks rolled back",
        "early dates that readers bounded by the batch",
        "epochs after the first",
        "epochs after the first with a traitor",
        "false pasts of an old quorum",
        "false pasts of a former founder",
        "false tombstones for a gap",
        "forged pasts that newcomers refused",
        "founders that told several stories",
        "invitations called off",
        "kills while a solo log grew",
        "late dates that readers took for former members' word",
        "letters read",
        "letters that expired",
        "lies in later epochs",
        "nodes with a single honest source",
        "old keys against a laggard",
        "old keys against a latecomer",
        "old keys against a lost disk",
        "old keys against a rollback",
        "newcomers that lied about their copies",
        "pieces of evidence",
        "pieces of evidence of later epochs",
        "traitors that joined",
        "traitors that were removed",
    ];

    pub(super) fn note(&mut self, ingredient: &'static str) {
        self.note_many(ingredient, 1);
    }

    pub(super) fn note_many(&mut self, ingredient: &'static str, count: usize) {
        assert!(Self::ALL.contains(&ingredient), "{ingredient} is not among those that are looked for");
        if count > 0 {
            *self.0.entry(ingredient).or_default() += count as u64;
        }
    }

    /// Adds the ingredients of another history.
    pub fn add(&mut self, other: &Self) {
        for (ingredient, count) in &other.0 {
            *self.0.entry(ingredient).or_default() += count;
        }
    }

    /// Returns the ingredients that never occurred.
    #[must_use]
    pub fn missing(&self) -> Vec<&'static str> {
        Self::ALL.into_iter().filter(|ingredient| !self.0.contains_key(ingredient)).collect()
    }
}

impl fmt::Display for Seen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counts =
            Self::ALL.map(|name| format!("{} {name}", self.0.get(name).copied().unwrap_or_default()));
        f.write_str(&counts.join(", "))
    }
}
