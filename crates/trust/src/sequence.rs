//! Sequence numbers, which protect against replayed operations.

use core::fmt;

use serde::{Deserialize, Serialize};

use crate::RulesVersion;

/// Maximum distance between a sequence number and the last one, so that no single operation can use up a
/// domain's numbers. It leaves room for times in milliseconds as sequence numbers.
pub const MAX_SEQUENCE_STEP: u64 = 1 << 48;
/// Maximum distance from the last sequence number for numbers above [`MAX_SEQUENCE_STEP`], from the third rules on.
/// With full steps, 65 536 operations of a stolen key would use up a domain for ever.
const MAX_HIGH_SEQUENCE_STEP: u64 = 1 << 16;

/// Returns the highest sequence number that may follow `last`.
pub(crate) fn highest_after(last: u64, rules: RulesVersion) -> u64 {
    if rules.are_third() {
        last.saturating_add(MAX_HIGH_SEQUENCE_STEP).max(MAX_SEQUENCE_STEP)
    } else {
        last.saturating_add(MAX_SEQUENCE_STEP)
    }
}

/// A domain with a sequence of its own. Each federation has a sequence for each domain, so that operations of
/// different domains don't block each other.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum SequenceDomain {
    /// Registration, settings, teams and dissolution.
    Federation,
    /// Changes of keys.
    Keys,
    /// Trust and interactions.
    Trust,
    /// Creation and withdrawal of proposals.
    Proposals,
    /// Approvals and rejections.
    Decisions,
    /// Testimonies of witnesses.
    Witnessing,
}

impl SequenceDomain {
    /// All domains, in the order of their encoding.
    pub const ALL: [Self; 6] =
        [Self::Federation, Self::Keys, Self::Trust, Self::Proposals, Self::Decisions, Self::Witnessing];
}

impl fmt::Display for SequenceDomain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Federation => "federation",
            Self::Keys => "keys",
            Self::Trust => "trust",
            Self::Proposals => "proposals",
            Self::Decisions => "decisions",
            Self::Witnessing => "witnessing",
        })
    }
}
