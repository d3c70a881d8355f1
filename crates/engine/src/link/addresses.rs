//! Current addresses of members, as announced by themselves. They are stored on disk and passed on.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use jurat_codec::EntryBytes;
use jurat_council::{CouncilHistory, PeerAddress};
use jurat_crypto::{KeyUse, Seed};
use jurat_gossip::{Budget, Verdict};
use jurat_member::{AddressBook, Frame, MemberAddress};
use jurat_pbft::ReplicaId;
use jurat_store::{AddressFile, DataDir};
use tokio::sync::watch;
use tracing::{info, warn};

use crate::clock::unix_millis;

/// Maximum number of addresses in a frame. A council has fewer members and neighbours.
const MAX_TOLD: usize = 128;
/// Frames with addresses that a member may send: per second, and at once. All members pass on new addresses.
const FRAMES: (u64, u64) = (1, 16);

/// The known addresses.
pub(crate) struct Addresses {
    book: Mutex<AddressBook>,
    budgets: Mutex<BTreeMap<ReplicaId, Budget>>,
    file: AddressFile,
    history: watch::Receiver<Arc<CouncilHistory>>,
    seed: Seed,
    /// This node's address, if the configuration says that others should be told.
    own: Option<PeerAddress>,
}

impl Addresses {
    /// Reads the stored addresses, and announces this node's own address if it has changed.
    pub(crate) fn open(
        dir: &DataDir,
        history: watch::Receiver<Arc<CouncilHistory>>,
        seed: Seed,
        own: Option<PeerAddress>,
    ) -> Self {
        let file = AddressFile::of(dir);
        let stored = file.read().unwrap_or_else(|error| {
            // Members will announce their addresses again.
            warn!(%error, "the addresses that members have announced can't be read");
            None
        });
        let book = AddressBook::decode(&stored.unwrap_or_default(), &history.borrow());
        let addresses = Self { book: Mutex::new(book), budgets: Mutex::default(), file, history, seed, own };
        let mut book = addresses.lock();
        if addresses.state_own(&mut book) {
            addresses.store(&book);
        }
        drop(book);
        addresses
    }

    fn lock(&self) -> MutexGuard<'_, AddressBook> {
        self.book.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn store(&self, book: &AddressBook) {
        if let Err(error) = self.file.replace(&book.encode()) {
            warn!(%error, "the addresses that members have announced can't be stored");
        }
    }

    /// Announces this node's address, unless it is the last one announced. A copy of the node that ran
    /// elsewhere may have announced another one.
    fn state_own(&self, book: &mut AddressBook) -> bool {
        let Some(own) = &self.own else { return false };
        let (history, key) = (self.history.borrow(), self.seed.signing_key(KeyUse::Link).verifying_key());
        let Some(seat) = history.seat_with_link(&key) else { return false };
        let network = history.genesis().network();
        let is_news = book.state(seat.id, own, &self.seed, network, unix_millis());
        if is_news {
            info!(peer = %own, "tells the other members where this node is reached");
        }
        is_news
    }

    /// Handles addresses passed on by a member. Returns true if there are new ones to pass on, after writing
    /// them to the disk.
    pub(super) fn hear(&self, from: ReplicaId, told: &[EntryBytes]) -> bool {
        if !self.may_tell(from) {
            return false;
        }
        let (mut book, history) = (self.lock(), self.history.borrow().clone());
        let mut is_news = false;
        for address in told.iter().take(MAX_TOLD) {
            // Ignore forged addresses, and those of members that this node doesn't know yet.
            if book.hear(&address.0, &history) == Ok(true) {
                is_news = true;
                if let Ok(MemberAddress { member, peer, .. }) = MemberAddress::decode(&address.0) {
                    let name = history.seat(member).map_or("", |seat| seat.member.name.as_str());
                    info!(member = %name, %peer, "a member has a new address");
                }
            }
        }
        is_news |= self.state_own(&mut book);
        if is_news {
            self.store(&book);
        }
        is_news
    }

    fn may_tell(&self, from: ReplicaId) -> bool {
        let now = unix_millis();
        let mut budgets = self.budgets.lock().unwrap_or_else(PoisonError::into_inner);
        let budget = budgets.entry(from).or_insert_with(|| Budget::new(FRAMES.0, FRAMES.1, now));
        budget.spend(1, now) == Verdict::Take
    }

    /// Returns a frame with all addresses, or `None` if there are none.
    pub(super) fn frame(&self) -> Option<Frame> {
        let book = self.lock();
        let told: Vec<EntryBytes> = book.iter().map(|address| EntryBytes(address.encode().into())).collect();
        (!told.is_empty()).then_some(Frame::Addresses(told))
    }

    /// Returns the address at which a member says that others can reach it.
    pub(super) fn peer(&self, member: ReplicaId) -> Option<String> {
        Some(self.lock().get(member)?.peer.to_string())
    }
}
