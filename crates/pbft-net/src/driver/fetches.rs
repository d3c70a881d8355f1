//! Announces and fetches the bundles that did not arrive from their origin.
//!
//! A late bundle is usually still in transit, where copies would delay it further. So no timer sends one again: members
//! repeat only announcements, and each link has at most one open request.

use std::{collections::BTreeSet, mem};

use jurat_pbft::{Recipient, ReplicaId, RequestDigest};

use super::{Driver, millis};
use crate::{Counter, StopReason, bundle::BundleId, frame::Frame, link::LinkId};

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
        let plans: Vec<_> =
            idle.map(|peer| (peer.link.id, peer.id, mem::take(&mut peer.fetches.planned))).collect();
        for (link, member, mut digests) in plans {
            digests.retain(|digest| {
                let is_probe = member.is_some_and(|member| self.calls.needs_probe(member, digest));
                is_probe || self.needs_fetch(digest)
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

    fn needs_fetch(&self, digest: &RequestDigest) -> bool {
        let links = self.peers.links(Recipient::All, self.replica.council());
        let asked = links.filter(|link| self.peers.linked[&link.id].fetches.open.contains(digest));
        // One of any f + 1 members is honest, and responds.
        self.bundle(digest).is_none()
            && !self.refuses(digest)
            && asked.count() <= self.replica.council().max_faulty()
    }

    pub(super) fn on_fetched(&mut self, from: LinkId) -> Result<(), StopReason> {
        let Some(peer) = self.peers.linked.get_mut(&from) else { return Ok(()) };
        let requested = mem::take(&mut peer.fetches.open);
        match peer.id {
            Some(member) => self.on_probed(member, &requested),
            None => Ok(()),
        }
    }

    pub(super) fn on_fetch_bundles(&mut self, from: LinkId, digests: &[RequestDigest]) {
        let Some(peer) = self.peers.linked.get(&from) else { return };
        let digests = &digests[..digests.len().min(MAX_LISTED)];
        if let Some(member) = peer.id {
            self.calls.note_requests(member, digests);
        }
        for bundle in digests.iter().filter_map(|digest| self.bundle(digest)) {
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
    pub(super) fn announce_overdue(&mut self) -> Result<(), StopReason> {
        let overdue = self.pool.take_overdue(self.elapsed(), millis(self.settings.view_timeout) / 2);
        for part in overdue.chunks(MAX_LISTED) {
            let frame = Frame::Waiting(part.to_vec()).encode();
            self.peers.live_links(self.replica.council()).for_each(|link| link.send(&frame));
        }
        overdue.iter().try_for_each(|id| self.cancel_if_orphaned(id))
    }

    pub(super) fn on_waiting(&mut self, from: ReplicaId, announced: &[BundleId]) -> Result<(), StopReason> {
        for id in announced.iter().take(MAX_LISTED) {
            self.calls.note_holder(from, id);
            self.cancel_if_orphaned(id)?;
            if self.may_wait(id) {
                self.plan_fetch(from, id.digest);
            }
        }
        Ok(())
    }
}
