//! The choice of the council's history by which a restore verifies its sources, and with which the node links afterwards.

use std::path::Path;

use jurat_config::Config;
use jurat_council::CouncilHistory;

use super::{Published, ReadFailure, Warn};

/// The place from which a history was taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HistorySource {
    /// The node's directory.
    Own,
    /// The source that the operator has named.
    Given,
    /// The node's published copy.
    Published,
}

/// The longest of the histories that a restore has seen.
pub struct NewestHistory<'a> {
    /// The history.
    pub history: CouncilHistory,
    /// The place that has it.
    pub source: HistorySource,
    /// The file of the node's own history, for messages.
    file: &'a Path,
}

impl<'a> NewestHistory<'a> {
    /// Chooses among a node's own history, a given one and that of its copy. Fails if they contradict each other.
    pub fn choose(
        own: CouncilHistory,
        given: Option<CouncilHistory>,
        published: Option<&Published>,
        config: &'a Config,
        warn: Warn<'_>,
    ) -> Result<Self, ReadFailure> {
        let mut newest = Self::own(own, config);
        if let Some(given) = given {
            let epoch = given.epoch();
            newest = newest.or_longer(given, HistorySource::Given)?;
            if newest.source == HistorySource::Own {
                warn(&format!("the given history ends with epoch {epoch}: using this node's"));
            }
        }
        // A solo log that has grown or changed its key must not continue alone, and the others may be too old to tell.
        if newest.history.council().size() == 1 {
            newest = newest.or_published(published.and_then(Published::history))?;
        }
        Ok(newest)
    }

    pub(super) fn own(history: CouncilHistory, config: &'a Config) -> Self {
        Self { history, source: HistorySource::Own, file: &config.council }
    }

    /// Takes the history of the published copy, if that shows a later epoch.
    pub(super) fn or_published(self, published: Option<CouncilHistory>) -> Result<Self, ReadFailure> {
        match published {
            Some(later) if later.epoch() > self.history.epoch() => {
                self.or_longer(later, HistorySource::Published)
            }
            _ => Ok(self),
        }
    }

    fn or_longer(self, other: CouncilHistory, source: HistorySource) -> Result<Self, ReadFailure> {
        let name = if source == HistorySource::Published {
            "the published copy's history"
        } else {
            "the given history"
        };
        if other.genesis() != self.history.genesis() {
            return Err(ReadFailure::Invalid(format!(
                "{name} is of network {}, and this node belongs to {}",
                other.genesis().network(),
                self.history.genesis().network()
            )));
        }
        if other.continues(&self.history) {
            return Ok(Self { history: other, source, ..self });
        }
        if self.history.continues(&other) {
            return Ok(self);
        }
        let known = match self.source {
            HistorySource::Given => "the given one".into(),
            _ => self.file.display().to_string(),
        };
        Err(ReadFailure::Invalid(format!("{name} contradicts {known}: keep both")))
    }
}
