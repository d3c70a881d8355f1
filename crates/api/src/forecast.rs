//! The periods in which the registry refuses deals, as JSON.

use jurat_trust::{FederationId, OrderedTime, collusion::Bar};
use serde::{Deserialize, Serialize};

use crate::time::rfc3339;

/// A period in which deals between two federations alone are refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct BarShown {
    /// The two federations.
    pub pair: (FederationId, FederationId),
    /// Its beginning, in RFC 3339; null if at once.
    pub from: Option<String>,
    /// Its end, in RFC 3339.
    pub until: String,
    /// Only if it also takes the pair's other pending deals: true.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub if_pending: bool,
}

impl BarShown {
    pub(crate) fn new(bar: Bar, now: OrderedTime, if_pending: bool) -> Self {
        let from = (bar.from > now).then(|| rfc3339(bar.from.0));
        Self { pair: bar.pair, from, until: rfc3339(bar.until.0), if_pending }
    }
}
