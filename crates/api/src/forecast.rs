//! The periods in which the registry refuses deals, as JSON.

use jurat_trust::{FederationId, collusion::Bar};
use serde::{Deserialize, Serialize};

use crate::time::rfc3339;

/// An answer about collusion, with the refusals that follow from it.
#[derive(Debug, Serialize, Deserialize)]
pub struct WithBars<T> {
    /// The fields of every release.
    #[serde(flatten)]
    pub figures: T,
    /// The periods in which deals are refused, after the proposal if one is named; absent on older nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bars: Option<Vec<BarShown>>,
}

/// A period in which deals between two federations alone are refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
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

impl<T> WithBars<T> {
    pub(crate) fn new(figures: T, bars: Vec<Bar>, now: jurat_trust::OrderedTime) -> Self {
        let shown = |bar: Bar| BarShown {
            pair: bar.pair,
            from: (bar.from > now).then(|| rfc3339(bar.from.0)),
            until: rfc3339(bar.until.0),
            if_pending: false,
        };
        Self { figures, bars: Some(bars.into_iter().map(shown).collect()) }
    }
}
