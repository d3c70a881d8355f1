//! The growth of a council of one, which gains three members in one epoch.
//!
//! A [`Change`] has room for one key. The application supplies the other two, which it reads in the epoch's last batch.
//! It can't choose them, since the link's certificate has the digest of the whole new council.

use alloc::vec::Vec;

use jurat_crypto::VerifyingKey;

use super::Replica;
use crate::{Change, Council, EpochLink, LinkError};

impl Replica {
    /// Names the keys that join a council of one together with that of its [`Change::Add`]. Journal them, and call this
    /// before [`Input::EpochEnded`](crate::Input::EpochEnded).
    pub fn set_companions(&mut self, companions: Vec<VerifyingKey>) {
        self.epoch.companions = companions;
    }

    /// The keys that were [named](Self::set_companions) last.
    #[must_use]
    pub fn companions(&self) -> &[VerifyingKey] {
        &self.epoch.companions
    }

    /// Returns the keys that a change adds to a council, besides its own.
    pub(super) fn companions_in(&self, council: &Council, change: &Change) -> &[VerifyingKey] {
        if council.size() == 1 && matches!(change, Change::Add(_)) { self.companions() } else { &[] }
    }

    /// Verifies the link that ends a council's epoch, and returns the next council.
    pub(super) fn verify_link(&self, link: &EpochLink, council: &Council) -> Result<Council, LinkError> {
        link.verify_with(council, self.companions_in(council, &link.change))
    }
}
