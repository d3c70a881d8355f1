//! The entries of standing that follow an operation, or the start of an epoch. Members and replays derive the same ones.

use std::collections::{BTreeMap, BTreeSet};

use jurat_crypto::Digest;
use jurat_log::StandingEntry;
use jurat_trust::{
    Operation, Registry, Roster, RulesVersion,
    standing::{Occasion, Standing, Topic},
};

/// Finds the last record about a topic in the log, before those of the [`Recorder`].
pub type Earlier<'a> = &'a dyn Fn(&Topic) -> Option<Standing>;

/// Returns the subject under which the records about a topic are found.
pub fn standing_subject(topic: &Topic) -> Digest {
    StandingEntry::subject_of(&topic.encode())
}

/// Returns the record in an entry, if it is an entry of standing.
pub fn standing_in(entry: &[u8]) -> Option<Standing> {
    Standing::decode(&StandingEntry::decode(entry)?.record).ok()
}

/// Derives entries of standing, and remembers the last record that it made or read about each topic.
#[derive(Default, Debug)]
pub struct Recorder(BTreeMap<Topic, Standing>);

impl Recorder {
    /// Returns the last record that was made or read here about a topic.
    pub fn last(&self, topic: &Topic) -> Option<&Standing> {
        self.0.get(topic)
    }

    /// Returns the entries that follow an operation which the registry has just accepted.
    pub fn after_operation(
        &mut self,
        registry: &Registry,
        operation: &Operation,
        occasion: Occasion,
        earlier: Earlier<'_>,
    ) -> Vec<Vec<u8>> {
        if registry.version() < RulesVersion::FIFTH {
            Vec::new()
        } else if self.has_started(earlier) {
            self.record(registry, registry.changed_topics(operation), occasion, earlier)
        } else {
            self.record(registry, registry.all_topics(), occasion, &|_| None)
        }
    }

    /// Returns the entries that follow the ordered time at `index`, in the first batch of a council with this roster.
    pub fn after_change(
        &mut self,
        registry: &mut Registry,
        roster: Roster,
        index: u64,
        earlier: Earlier<'_>,
    ) -> Vec<Vec<u8>> {
        if registry.version() < RulesVersion::FIFTH || !self.has_started(earlier) {
            return Vec::new();
        }
        registry.set_roster(roster);
        let occasion = registry.occasion(index);
        self.record(registry, registry.seat_topics(), occasion, earlier)
    }

    /// Returns an entry for each of these topics whose record has changed.
    pub fn record(
        &mut self,
        registry: &Registry,
        topics: BTreeSet<Topic>,
        occasion: Occasion,
        earlier: Earlier<'_>,
    ) -> Vec<Vec<u8>> {
        let mut entries = Vec::new();
        for topic in topics {
            let last = self.last(&topic).cloned().or_else(|| earlier(&topic));
            let present = registry.standing_on(&topic, last.as_ref(), occasion);
            let Some(record) = present.filter(|present| Some(present) != last.as_ref()) else {
                // Each change of a federation compares the records of all seats, so they are read only once.
                self.0.extend(last.map(|last| (topic, last)));
                continue;
            };

            let index = occasion.index + 1 + entries.len() as u64;
            entries.push(
                StandingEntry { subject: standing_subject(&topic), index, record: record.encode() }.encode(),
            );
            self.0.insert(topic, record);
        }
        entries
    }

    fn has_started(&mut self, earlier: Earlier<'_>) -> bool {
        if self.0.is_empty() {
            self.0.extend(earlier(&Topic::Start).map(|start| (Topic::Start, start)));
        }
        !self.0.is_empty()
    }
}
