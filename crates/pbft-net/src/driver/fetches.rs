//! Announces and fetches the bundles that did not arrive from their origin.
//!
//! A late bundle is usually still in transit, where copies would delay it further. So no timer sends one again: members
//! repeat only announcements, and each link has at most one open request.

use std::{collections::BTreeSet, mem};

use jurat_pbft::{Recipient, ReplicaId, RequestDigest};

use super::{Driver, millis};
use crate::{Counter, bundle::BundleId, frame::Frame, link::LinkId};

/// Maximum number of bundles in a request or an announcement. Further ones are named again later.
const MAX_LISTED: usize = 256;

/// The requests to one peer.
#[derive(Default)]
pub(super) struct Fetches {
    /// These wait at least until the end of the turn, because the bundles often arrive within it.
    planned: BTreeSet<RequestDigest>,
    pub(super) open: BTreeSet<RequestDigest>,
}

impl Driver {
    pub(super) fn plan_fetch(&mut self, member: ReplicaId, digest: RequestDigest) {
        if let Some(peer) = self.peers.linked.values_mut().find(|peer| peer.id == Some(member))
            && peer.fetches.planned.len() < MAX_LISTED
        {
            peer.fetches.planned.insert(digest);
        }
    }

    pub(super) fn send_fetches(&mut self) {
        let idle = self.peers.linked.values_mut().filter(|peer| peer.fetches.open.is_empty());
        let plans: Vec<_> = idle.map(|peer| (peer.link.id, mem::take(&mut peer.fetches.planned))).collect();
        for (link, mut digests) in plans {
            // One of any f + 1 members is honest, and responds.
            digests.retain(|digest| {
                let asked = self.peers.links(Recipient::All, self.replica.council());
                let asked = asked.filter(|link| self.peers.linked[&link.id].fetches.open.contains(digest));
                self.bundle(digest).is_none() && asked.count() <= self.replica.council().max_faulty()
            });
            if !digests.is_empty()
                && let Some(peer) = self.peers.linked.get_mut(&link)
            {
                self.counters.add(Counter::BundleFetches);
                peer.link.send(&Frame::FetchBundles(digests.iter().copied().collect()).encode());
                peer.fetches.open = digests;
            }
        }
    }

    pub(super) fn on_fetch_bundles(&self, from: LinkId, digests: &[RequestDigest]) {
        let Some(peer) = self.peers.linked.get(&from) else { return };
        for bundle in digests.iter().take(MAX_LISTED).filter_map(|digest| self.bundle(digest)) {
            if peer.link.is_congested() {
                self.counters.add(Counter::ThrottledResponses);
                break;
            }
            peer.link.send(&Frame::Bundle(bundle.clone()).encode());
        }
        peer.link.send(&Frame::Fetched.encode());
    }

    /// Announces long-waiting bundles to all members, since their origin may have reached only some. The primary needs a
    /// bundle to order it, and the others need it to replace a primary that does not.
    pub(super) fn announce_overdue(&mut self) {
        for part in
            self.pool.take_overdue(self.elapsed(), millis(self.settings.view_timeout) / 2).chunks(MAX_LISTED)
        {
            let frame = Frame::Waiting(part.to_vec()).encode();
            self.peers.links(Recipient::All, self.replica.council()).for_each(|link| link.send(&frame));
        }
    }

    pub(super) fn on_waiting(&mut self, from: ReplicaId, announced: &[BundleId]) {
        for id in announced.iter().take(MAX_LISTED) {
            if self.may_wait(id) {
                self.plan_fetch(from, id.digest);
            }
        }
    }
}
