//! Deprecated items, which keep their behaviour for existing applications.

use crate::{Board, Effort, TopicId};

impl Board {
    /// Returns the effort that a bulletin of at most [`PAID_BYTES`](crate::PAID_BYTES) must promise now.
    #[deprecated = "use `Board::price_for`: the board refuses a long bulletin that pays only this price"]
    #[must_use]
    pub fn price(&self, topic: &TopicId, trust: u16) -> Effort {
        self.price_for(topic, 0, trust)
    }
}
