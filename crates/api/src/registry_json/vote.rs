//! Votes of the council, as JSON.

use jurat_trust::{
    FederationId,
    view::{Stance, Tally},
};
use serde::{Deserialize, Serialize};

/// The state of a vote of the council.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct VoteShown {
    /// Number of seats that form a quorum of the present council.
    pub needed: usize,
    /// The present seats while the vote is pending, and afterwards those that voted.
    pub seats: Vec<VoterShown>,
}

/// A seat in a vote.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct VoterShown {
    /// The member's link key, hex.
    pub link: String,
    /// The federation that votes for the seat; null if the link key does.
    pub federation: Option<FederationId>,
    /// Its part in the vote. A seat is excluded if the action is about its federation.
    pub stance: Stance,
}

impl From<Tally> for VoteShown {
    fn from(tally: Tally) -> Self {
        let seats = tally.seats.into_iter().map(|seat| VoterShown {
            link: seat.link.to_string(),
            federation: seat.federation,
            stance: seat.stance,
        });
        Self { needed: tally.needed, seats: seats.collect() }
    }
}
