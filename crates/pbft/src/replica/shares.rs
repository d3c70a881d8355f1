//! Finds the lanes that get less than their share of the batches, although they have old requests.
//!
//! Either the primary holds those requests back, or the lane's member has not sent them to it. Only that member knows
//! which, so a shortfall is no reason to complain. It shows what [pace](super::overload) the next primary can be held to.

use super::Replica;
use crate::requests::{Amount, Source};

/// The initial timeout divided by this number allows for a request's way to the primary and the proposal's way back.
const ROUND_TRIPS_IN_A_TIMEOUT: u64 = 4;

/// A lane's part of consecutive batches, each of which left out one of its old requests.
#[derive(Clone, Copy, Hash, Debug, Default)]
pub(super) struct Tally {
    since: u64,
    batches: usize,
    /// The room in those batches.
    room: Amount,
    served: Amount,
}

impl Replica {
    /// Counts the amount that a lane was `served` in the batch just delivered, which has `len` requests.
    pub(super) fn note_share(&mut self, source: Source, served: Amount, len: usize) {
        let now = self.now.elapsed;
        let timeout = self.config.view_change_timeout;
        let wait = self.requests.lanes.get(&source).map_or(0, |lane| lane.wait(now));
        let parts = self.most_shares() as u64;
        let shortfall = self.tally(source, served, len, wait).filter(|tally| {
            let Amount { requests, bytes } = tally.served.scaled(parts, 1);
            requests < tally.room.requests && bytes < tally.room.bytes
        });

        if let Some(tally) = shortfall {
            self.note_shortfall(source, tally.served.scaled(timeout, now.saturating_sub(tally.since)));
        }
    }

    /// Adds a batch to a lane's tally. Returns the tally once it covers a round trip, and a batch for each lane to lead.
    fn tally(&mut self, source: Source, served: Amount, len: usize, wait: u64) -> Option<Tally> {
        let now = self.now.elapsed;
        let round_trip = self.config.view_change_timeout / ROUND_TRIPS_IN_A_TIMEOUT;
        let earlier = self.progress.tallies.remove(&source);
        let proposed = self.slots.get(&self.delivered)?.proposal.as_ref()?.since;
        let has_share = matches!(source, Source::Member(_)) && !self.progress.primary_lacks_lanes;
        if !has_share || wait <= now.saturating_sub(proposed).saturating_add(round_trip) {
            return None;
        }

        let mut tally = earlier.unwrap_or(Tally { since: self.progress.delivered_at, ..Tally::default() });
        tally.batches += 1;
        // Large requests may leave half of a share unused.
        tally.room += Amount { requests: len, bytes: self.config.max_batch_bytes / 2 };
        tally.served += served;
        if tally.batches >= self.council.size() && now.saturating_sub(tally.since) >= round_trip {
            return Some(tally);
        }
        self.progress.tallies.insert(source, tally);
        None
    }

    /// Returns a number of shares of which an honest primary gives each member at least one, beside the relays.
    fn most_shares(&self) -> usize {
        let members = self.council.size();
        if self.may_have_backlog() { 2 * members - 1 } else { members + 1 }
    }
}
