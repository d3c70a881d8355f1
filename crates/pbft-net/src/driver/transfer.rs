//! Transfers snapshots to members that are too far behind for batches.
//!
//! A node polls its peers in turn, and downloads from one at a time. A faulty peer can waste only its own turn.

use std::{collections::BTreeMap, mem};

use jurat_codec::EntryBytes;
use jurat_pbft::{EpochChain, Sequence};

use super::{Driver, is_former, timeouts::Timeouts};
use crate::{
    Counter, Role, VerifyingKey,
    frame::Frame,
    link::LinkId,
    snapshot::{Offer, Snapshot},
    state::CHECKPOINT_INTERVAL,
};

const CHUNK_BYTES: usize = 256 << 10;
/// Size of the chunks that are requested ahead, in bytes.
const AHEAD_BYTES: u64 = 2 << 20;
/// Time between two requests for an offer, in milliseconds.
const POLL_INTERVAL: u64 = 300;
/// Time for which a poll or a download may make no progress, in milliseconds.
const STALL_TIMEOUT: u64 = 3_000;
/// Lowest average rate of a download, in bytes per millisecond.
const MIN_RATE: u64 = 1_000;
/// Time for which an offered snapshot stays available after the last request for it, in milliseconds.
const OFFER_LIFETIME: u64 = 30_000;

struct Download {
    source: LinkId,
    offer: Box<Offer>,
    bytes: Vec<u8>,
    /// Offset of the first chunk that was not requested yet.
    requested: u64,
    began_at: u64,
    advanced_at: u64,
}

#[derive(Default)]
pub(super) struct Transfer {
    download: Option<Download>,
    /// The councils up to the snapshot of the latest download.
    pub(super) chain: Option<EpochChain>,
    timeouts: Timeouts,
    next_poll: u64,
    last_polled: Option<VerifyingKey>,
    /// The peer whose turn it is. Others can't make an offer, or a fast liar could take every turn.
    polled: Option<LinkId>,
    polled_at: u64,
    /// The snapshot offered to each peer, and the time of its last request.
    offered: BTreeMap<LinkId, (Snapshot, u64)>,
}

impl Transfer {
    pub(super) fn forget(&mut self, link: LinkId) {
        self.offered.remove(&link);
        self.polled.take_if(|polled| *polled == link);
    }

    /// Ends the turn of a peer that has timed out.
    fn record_timeout(&mut self, doublings: u32) {
        self.polled = None;
        if let Some(peer) = self.last_polled {
            self.timeouts.record_late(peer, doublings);
        }
    }
}

/// The receiving side.
impl Driver {
    /// Returns the sequence that a snapshot must exceed to be useful, or `None` if this node has no state.
    fn useful_after(&self) -> Option<Sequence> {
        let stored = self.snapshots.stored.as_ref()?.head.sequence;
        let executed = self.state.executed.sequence;
        // A member that stays behind sees none of its own checkpoints become stable. Only another member's snapshot
        // can keep its journal from growing.
        let is_uncertified = executed > self.replica.stable().plus(2 * CHECKPOINT_INTERVAL);
        let is_overdue =
            self.history.weight_after(stored) > 3 * self.state.period().max(self.settings.journal_bytes);
        Some(if is_uncertified && is_overdue { stored } else { executed })
    }

    fn may_download(&self) -> bool {
        let is_storing = self.snapshots.is_writing || self.snapshots.downloaded.is_some();
        self.transfer.download.is_none() && !is_storing && self.role() != Role::Replaced
    }

    pub(super) fn maintain_transfer(&mut self) {
        let now = self.elapsed();
        self.transfer.offered.retain(|_, (_, requested_at)| now < *requested_at + OFFER_LIFETIME);
        // A former member has nothing newer, and may lie in addition to f current ones.
        let peers = self.peers.linked.values();
        let sources = peers.filter(|peer| !peer.id.is_some_and(|id| is_former(&self.chain, id)));
        let keys = sources.clone().map(|peer| peer.link.key);
        let doublings = self.transfer.timeouts.doublings(keys, self.chain.last().max_faulty());
        if let Some(download) = &self.transfer.download {
            let allowed = STALL_TIMEOUT + download.bytes.len() as u64 / MIN_RATE;
            let is_slow = now - download.advanced_at > STALL_TIMEOUT << doublings
                || now - download.began_at > allowed << doublings;
            let is_useless = Some(download.offer.head.sequence) <= self.useful_after();
            if is_slow || is_useless || !self.peers.linked.contains_key(&download.source) {
                self.counters.add(Counter::AbandonedDownloads);
                if is_slow {
                    self.transfer.record_timeout(doublings);
                }
                self.transfer.download = None;
            }
        }
        if self.transfer.polled.is_some() && now - self.transfer.polled_at > STALL_TIMEOUT << doublings {
            self.transfer.record_timeout(doublings);
        }
        if self.may_download() && self.transfer.polled.is_none() && now >= self.transfer.next_poll {
            let links = sources.map(|peer| &peer.link);
            // Turns go by key, so reconnecting gains a peer none.
            let next = links.min_by_key(|link| (Some(link.key) <= self.transfer.last_polled, link.key));
            let Some(link) = next else { return };
            let after = if self.is_council_forgeable() { None } else { self.useful_after() };
            link.send(&Frame::FetchOffer(after).encode());
            self.transfer.polled = Some(link.id);
            self.transfer.last_polled = Some(link.key);
            self.transfer.polled_at = now;
        }
    }

    pub(super) fn on_offer(&mut self, source: LinkId, offer: Option<Box<Offer>>) {
        if self.transfer.polled.take_if(|polled| *polled == source).is_none() {
            return;
        }
        let now = self.elapsed();
        self.transfer.next_poll = now + POLL_INTERVAL;
        let Some(offer) = offer else {
            let is_current = self.role() == Role::Member && self.replica.reached() <= self.replica.executed();
            if is_current {
                self.transfer.timeouts = Timeouts::default();
            }
            return;
        };
        if !self.may_download() || Some(offer.head.sequence) <= self.useful_after() {
            return;
        }
        // The peer may be behind, and so not know that its snapshot is from an earlier epoch.
        if offer.head.sequence < self.known.last().base() {
            return;
        }
        let Some(chain) = offer.verify(&self.known) else { return self.counters.add(Counter::InvalidFrames) };
        self.known = chain.clone();
        if chain.last().id_of(&self.settings.key.verifying_key()).is_none() {
            return;
        }
        self.transfer.chain = Some(chain);
        self.transfer.download = Some(Download {
            source,
            offer,
            bytes: Vec::new(),
            requested: 0,
            began_at: now,
            advanced_at: now,
        });
        self.request_chunks();
    }

    fn request_chunks(&mut self) {
        let Some(download) = &mut self.transfer.download else { return };
        let Some(peer) = self.peers.linked.get(&download.source) else { return };
        let head = download.offer.head;
        while download.requested < head.length.min(download.bytes.len() as u64 + AHEAD_BYTES) {
            peer.link.send(&Frame::FetchChunk(head.sequence, download.requested).encode());
            download.requested += CHUNK_BYTES as u64;
        }
    }

    pub(super) fn on_chunk(&mut self, source: LinkId, sequence: Sequence, offset: u64, chunk: &[u8]) {
        let now = self.elapsed();
        let Some(download) = &mut self.transfer.download else { return };
        let head = download.offer.head;
        if (source, sequence, offset) != (download.source, head.sequence, download.bytes.len() as u64) {
            return;
        }
        download.bytes.extend_from_slice(chunk);
        download.advanced_at = now;
        if chunk.len() == CHUNK_BYTES && (download.bytes.len() as u64) < head.length {
            return self.request_chunks();
        }
        let snapshot = Snapshot::new(sequence, mem::take(&mut download.bytes));
        let certificate = self.transfer.download.take().map(|download| download.offer.certificate);
        if snapshot.head == head {
            self.transfer.timeouts = Timeouts::default();
            self.snapshots.downloaded = Some(Snapshot { certificate, ..snapshot });
        } else {
            self.counters.add(Counter::InvalidFrames);
            self.counters.add(Counter::AbandonedDownloads);
        }
    }
}

/// The sending side.
impl Driver {
    pub(super) fn on_fetch_offer(&mut self, from: LinkId, after: Option<Sequence>) {
        let Some(peer) = self.peers.linked.get(&from) else { return };
        let needs_no_snapshot = after.is_some_and(|after| {
            after >= self.snapshots.stored_sequence() || self.history.get(after.next()).is_some()
        });
        let is_outdated = self.snapshots.stored_sequence() < self.chain.last().base();
        let stored = if needs_no_snapshot || is_outdated { None } else { self.snapshots.stored.as_ref() };
        let Some(stored @ Snapshot { head, certificate: Some(certificate), .. }) = stored else {
            return peer.link.send(&Frame::Offer(None).encode());
        };
        let links = self.chain.links_from(Sequence(0)).map(|link| EntryBytes(link.encode().into())).collect();
        let offer = Offer { head: *head, certificate: certificate.clone(), links };
        // The certificates may contain this member's signature.
        self.writer.when_durable(peer.link.prepare(&Frame::Offer(Some(Box::new(offer))).encode()));
        self.transfer.offered.insert(from, (stored.clone(), self.elapsed()));
    }

    /// Sends a chunk even on a congested link. An honest peer requests few at once, and any other overflows its link.
    pub(super) fn on_fetch_chunk(&mut self, from: LinkId, sequence: Sequence, offset: u64) {
        let now = self.elapsed();
        if let Some(peer) = self.peers.linked.get(&from)
            && let Some((snapshot, requested_at)) = self.transfer.offered.get_mut(&from)
            && snapshot.head.sequence == sequence
            && let Some(rest) = usize::try_from(offset).ok().and_then(|offset| snapshot.bytes.get(offset..))
        {
            *requested_at = now;
            let chunk = EntryBytes(rest[..rest.len().min(CHUNK_BYTES)].into());
            peer.link.send(&Frame::Chunk(sequence, offset, chunk).encode());
        }
    }
}
