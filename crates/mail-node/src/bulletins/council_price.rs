//! Changes that the council makes to the founders' price of bulletins.

use std::sync::Arc;

use jurat_bulletin::{Effort, WorkRules};
use jurat_council::WorkJson;
use jurat_engine::RegistryView;
use jurat_log::TreeSize;
use jurat_trust::{ActionType, BULLETIN_PRICE};

/// Interval between two checks of the registry, in milliseconds.
const LOOK_MILLIS: u64 = 5_000;

/// Tracks the registry's resolutions about the price.
pub(super) struct CouncilPrice {
    registry: Arc<RegistryView>,
    look_at: u64,
    /// Size of the log at the last check of the registry.
    seen: Option<TreeSize>,
    price: Option<Effort>,
}

impl CouncilPrice {
    pub(super) const fn new(registry: Arc<RegistryView>) -> Self {
        Self { registry, look_at: 0, seen: None, price: None }
    }

    /// Returns the price if it has changed. If a resolution can't be decoded or asks for an impossible
    /// effort, the founders' price applies.
    pub(super) fn changed(&mut self, founded: &WorkRules, now: u64) -> Option<Effort> {
        if now < self.look_at {
            return None;
        }
        self.look_at = now + LOOK_MILLIS;
        let seen = self.registry.glance()?;
        if self.seen.replace(seen.size) == Some(seen.size) {
            return None;
        }
        let payload = seen.registry.resolution(&ActionType::new(BULLETIN_PRICE).ok()?);
        let price =
            payload.and_then(|payload| Some(Effort::new(u32::from_be_bytes(payload.try_into().ok()?))));
        let is_possible =
            |price: &Effort| WorkJson::new(&WorkRules { bulletins: *price, ..*founded }).rules().is_ok();
        let price = price.filter(is_possible).unwrap_or(founded.bulletins);
        (self.price.replace(price) != Some(price)).then_some(price)
    }
}
