//! The council's history, as a source offers it.

use jurat_council::{CouncilHistory, MAX_HISTORY_BYTES};

use crate::{Anchor, Failure, Source, rules::anchor::parse_history};

impl Anchor {
    /// Learns the council's later epochs, if the source has any. Each step is signed by the council before it, so the
    /// source needs no trust. Fails only if its history conflicts with this one.
    pub fn update(&mut self, source: &dyn Source) -> Result<(), Failure> {
        let Some(known) = self.history() else { return Ok(()) };
        match history_at(source) {
            Ok(offered) if offered.genesis().network() == known.genesis().network() => self.extend(offered),
            _ => Ok(()),
        }
    }
}

/// Returns the history that a source offers. Its genesis is only the source's word.
pub(crate) fn history_at(source: &dyn Source) -> Result<CouncilHistory, Failure> {
    for path in ["api/v1/council", "council.json", "genesis.json"] {
        if let Some(json) = source.get(path, MAX_HISTORY_BYTES)? {
            return parse_history(&json)
                .map_err(|failure| Failure::CheckFailed(format!("{path}: {failure}")));
        }
    }
    Err(Failure::Incomplete("the source has no history of its council".into()))
}
