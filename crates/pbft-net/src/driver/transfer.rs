//! Transfers snapshots to members that are too far behind for batches.
//!
//! A node polls its peers in turn, and downloads from one at a time. A faulty peer can waste only its own turn.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use jurat_codec::EntryBytes;
use jurat_pbft::{CheckpointCertificate, EpochChain, Message, Sequence};

use super::{Driver, MAINTENANCE_INTERVAL, compaction::Lost, is_former, timeouts::Timeouts};
use crate::{
    Counter, Role, VerifyingKey,
    frame::Frame,
    link::{Link, LinkId},
    snapshot::{Head, Offer, Snapshot},
    state::CHECKPOINT_INTERVAL,
};

const CHUNK_BYTES: usize = 256 << 10;
/// Maximum number of chunks that are requested ahead.
const MAX_AHEAD: u64 = 8;
/// Time within which a chunk must follow the last one for more to be requested ahead, in milliseconds. On a slow link, they
/// would delay all other frames.
const QUICK_CHUNK: u64 = 1_000;
/// Time between two requests for an offer, in milliseconds.
const POLL_INTERVAL: u64 = 300;
/// Time for which a poll or a download may make no progress, in milliseconds.
const STALL_TIMEOUT: u64 = 3_000;
/// Maximum number of times that the timeout of a poll doubles. An offer is small, however slow the link is.
const MAX_POLL_DOUBLINGS: u32 = 2;
/// Time without a new batch after which a single peer's offer is accepted, in milliseconds.
const STUCK_AFTER: u64 = 1_500;
/// Lowest average rate of a download, in bytes per millisecond.
const MIN_RATE: u64 = 1_000;
/// Time for which a download waits for its source to reconnect while others are linked, in milliseconds.
const RECONNECT_TIMEOUT: u64 = 10_000;
/// Time for which an offered snapshot stays available after its receiver last needed it, in milliseconds.
const OFFER_LIFETIME: u64 = 30_000;

struct Download {
    source: VerifyingKey,
    head: Head,
    certificate: Option<CheckpointCertificate>,
    bytes: Vec<u8>,
    /// Offset of the first chunk that was not requested yet.
    requested: u64,
    /// Number of chunks to request ahead.
    ahead: u64,
    began_at: u64,
    advanced_at: u64,
    /// Time for which the source has had no link while others had one, in milliseconds.
    unlinked_for: u64,
}

impl Download {
    fn is_slow(&self, now: u64, doublings: u32) -> bool {
        let allowed = STALL_TIMEOUT + self.bytes.len() as u64 / MIN_RATE;
        now - self.advanced_at > STALL_TIMEOUT << doublings || now - self.began_at > allowed << doublings
    }

    /// Returns the number of times that the lowest rate must be halved to allow the rate so far.
    fn measured_doublings(&self, now: u64) -> u32 {
        let expected = (now - self.began_at) * MIN_RATE;
        expected.div_ceil(self.bytes.len().max(CHUNK_BYTES) as u64).next_power_of_two().ilog2()
    }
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
    /// The peers whose last response was an offer.
    offerers: BTreeSet<VerifyingKey>,
    /// The time at which the last batch was executed, or the last snapshot installed.
    pub(super) executed_at: u64,
    /// The snapshot offered to each peer, and the time at which the peer last needed it.
    offered: BTreeMap<VerifyingKey, (Snapshot, u64)>,
}

impl Transfer {
    pub(super) fn forget(&mut self, link: LinkId) {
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
        // A member that gets no certificates can't store its own snapshots. Only another member's can keep its journal
        // from growing.
        let is_uncertified = executed > self.replica.stable().plus(2 * CHECKPOINT_INTERVAL)
            && self.snapshots.ahead.as_ref().is_none_or(|ahead| ahead.sequence() <= executed);
        let is_overdue =
            self.history.weight_after(stored) > 3 * self.state.period().max(self.settings.journal_bytes);
        Some(if is_uncertified && is_overdue { stored } else { executed })
    }

    fn is_stuck(&self, now: u64) -> bool {
        self.role() == Role::Joining || now > self.transfer.executed_at + STUCK_AFTER
    }

    pub(super) fn may_download(&self) -> bool {
        let is_storing = self.snapshots.is_writing || self.snapshots.downloaded.is_some();
        self.transfer.download.is_none() && !is_storing && self.role() != Role::Replaced
    }

    /// Returns the links to download from. A former member has nothing newer, and may lie in addition to f current ones.
    fn sources(&self) -> impl Iterator<Item = &Link> {
        let peers = self.peers.linked.values();
        peers.filter(|peer| !peer.id.is_some_and(|id| is_former(&self.chain, id))).map(|peer| &peer.link)
    }

    pub(super) fn maintain_transfer(&mut self) {
        let now = self.elapsed();
        self.transfer.offered.retain(|key, (snapshot, needed_at)| {
            if self.peers.laggards.get(key).is_some_and(|laggard| laggard.executed < snapshot.head.sequence) {
                *needed_at = now;
            }
            now < *needed_at + OFFER_LIFETIME
        });
        let keys = self.sources().map(|link| link.key);
        let doublings = self.transfer.timeouts.doublings(keys, self.chain.last().max_faulty());
        self.watch_download(now, doublings);

        let poll_timeout = STALL_TIMEOUT << doublings.min(MAX_POLL_DOUBLINGS);
        if self.transfer.polled.is_some() && now - self.transfer.polled_at > poll_timeout {
            self.transfer.record_timeout(doublings.min(MAX_POLL_DOUBLINGS));
        }
        if self.may_download() && self.transfer.polled.is_none() && now >= self.transfer.next_poll {
            // Turns go by key, so reconnecting gains a peer none.
            let next =
                self.sources().min_by_key(|link| (Some(link.key) <= self.transfer.last_polled, link.key));
            let Some(link @ &Link { id, key, .. }) = next else { return };
            let mut after = self.useful_after();
            // The batches of an epoch that is over may have no proof without replaced keys. And the peer may lack the link,
            // without which it offers no snapshot of the next epoch.
            if let Some(end) = self.known.links_from(self.replica.council().base().next()).next()
                && self.role() == Role::Member
                && self.is_stuck(now)
            {
                link.send(&Frame::Consensus(Box::new(Message::Epoch(end.clone()))).encode());
                after = None;
            }
            link.send(&Frame::FetchOffer(after).encode());
            self.transfer.polled = Some(id);
            self.transfer.last_polled = Some(key);
            self.transfer.polled_at = now;
        }
    }

    /// Abandons a download that is too slow, has lost its source, or is no longer needed.
    fn watch_download(&mut self, now: u64, doublings: u32) {
        let Some(mut download) = self.transfer.download.take() else { return };
        if self.sources().next().is_none() {
            // This node's own link is down, which is not the source's fault.
            download.began_at = now.min(download.began_at + MAINTENANCE_INTERVAL);
            download.advanced_at = now.min(download.advanced_at + MAINTENANCE_INTERVAL);
        } else if self.peers.link_with(&download.source).is_none() {
            download.unlinked_for += MAINTENANCE_INTERVAL;
        }

        let is_slow = download.is_slow(now, doublings);
        if is_slow {
            self.transfer.record_timeout(doublings.max(download.measured_doublings(now)));
        }
        let is_useless = Some(download.head.sequence) <= self.useful_after() || self.is_download_outdated();
        if is_slow || is_useless || download.unlinked_for > RECONNECT_TIMEOUT {
            self.counters.add(Counter::AbandonedDownloads);
        } else {
            self.transfer.download = Some(download);
        }
    }

    pub(super) fn on_offer(&mut self, source: LinkId, offer: Option<Box<Offer>>) {
        if self.transfer.polled.take_if(|polled| *polled == source).is_none() {
            return;
        }
        let now = self.elapsed();
        self.transfer.next_poll = now + POLL_INTERVAL;
        let Some(key) = self.transfer.last_polled else { return };
        self.transfer.offerers.remove(&key);
        if !self.may_download() {
            return;
        }
        let Some(offer) = offer else {
            let is_current = self.role() == Role::Member && self.replica.reached() <= self.replica.executed();
            if is_current {
                self.transfer.timeouts = Timeouts::default();
            }
            // The initial snapshot has no certificate, and so no offer. But the journal names it.
            if let Some(Lost { head, certificate: None, rollback: None, .. }) = self.snapshots.lost {
                self.transfer.chain = None;
                self.begin_download(source, head, None);
            }
            return;
        };
        // The peer may be behind, and so not know that its snapshot is from an earlier epoch.
        let is_useful = Some(offer.head.sequence) > self.useful_after()
            && offer.head.sequence >= self.known.last().base()
            && self.snapshots.can_continue_from(&offer);
        if !is_useful {
            return;
        }
        let Some(chain) = offer.verify(&self.known) else { return self.counters.add(Counter::InvalidFrames) };
        self.known = chain.clone();
        if let Some(rollback) = self.snapshots.rollback_mut()
            && !rollback.consider(offer.head.sequence)
        {
            return;
        }
        self.transfer.offerers.insert(key);
        // A download takes bandwidth from the batches, so a liar must not be able to start one after the other.
        let offerers = self.transfer.offerers.iter().filter(|key| chain.last().id_of(key).is_some());
        let is_needed = self.is_stuck(now) || offerers.count() > chain.last().max_faulty();
        if is_needed && chain.last().id_of(&self.settings.key.verifying_key()).is_some() {
            self.transfer.chain = Some(chain);
            self.begin_download(source, offer.head, Some(offer.certificate));
        }
    }

    fn begin_download(&mut self, source: LinkId, head: Head, certificate: Option<CheckpointCertificate>) {
        let Some(peer) = self.peers.linked.get(&source) else { return };
        let now = self.elapsed();
        self.transfer.download = Some(Download {
            source: peer.link.key,
            head,
            certificate,
            bytes: Vec::new(),
            requested: 0,
            ahead: 1,
            began_at: now,
            advanced_at: now,
            unlinked_for: 0,
        });
        self.request_chunks();
    }

    /// Repeats the requests that were lost with a peer's previous link.
    pub(super) fn resume_download(&mut self, peer: &VerifyingKey) {
        if let Some(download) = &mut self.transfer.download
            && download.source == *peer
        {
            download.requested = download.bytes.len() as u64;
            download.unlinked_for = 0;
            self.request_chunks();
        }
    }

    fn request_chunks(&mut self) {
        let Some(download) = &mut self.transfer.download else { return };
        let Some(link) = self.peers.link_with(&download.source) else { return };
        let end = download.bytes.len() as u64 + download.ahead * CHUNK_BYTES as u64;
        while download.requested < end.min(download.head.length) {
            link.send(&Frame::FetchChunk(download.head.sequence, download.requested).encode());
            download.requested += CHUNK_BYTES as u64;
        }
    }

    pub(super) fn on_chunk(&mut self, source: VerifyingKey, sequence: Sequence, offset: u64, chunk: &[u8]) {
        let now = self.elapsed();
        let Some(download) = &mut self.transfer.download else { return };
        let head = download.head;
        if (source, sequence, offset) != (download.source, head.sequence, download.bytes.len() as u64) {
            return;
        }
        download.bytes.extend_from_slice(chunk);
        let is_quick = now - download.advanced_at < QUICK_CHUNK;
        download.ahead = if is_quick { MAX_AHEAD.min(2 * download.ahead) } else { 2 };
        download.advanced_at = now;
        if chunk.len() == CHUNK_BYTES && (download.bytes.len() as u64) < head.length {
            self.health.advanced_at = now;
            return self.request_chunks();
        }
        let snapshot = Snapshot::new(sequence, mem::take(&mut download.bytes));
        let certificate = self.transfer.download.take().and_then(|download| download.certificate);
        if snapshot.head == head {
            self.transfer.timeouts = Timeouts::default();
            self.transfer.offerers.clear();
            self.snapshots.downloaded = Some(Snapshot { certificate, ..snapshot });
            return;
        }
        self.counters.add(Counter::AbandonedDownloads);
        if !chunk.is_empty() {
            self.counters.add(Counter::InvalidFrames);
        }
    }
}

/// The sending side.
impl Driver {
    pub(super) fn on_fetch_offer(&mut self, from: LinkId, after: Option<Sequence>) {
        let now = self.elapsed();
        let Some(peer) = self.peers.linked.get(&from) else { return };
        let needs_snapshot = after.is_none_or(|after| {
            after < self.snapshots.stored_sequence() && self.history.get(after.next()).is_none()
        });
        let latest = if needs_snapshot { self.snapshots.latest_certified() } else { None };
        let latest = latest.filter(|latest| latest.head.sequence >= self.chain.last().base());
        let Some(latest @ Snapshot { head, certificate: Some(certificate), .. }) = &latest else {
            return peer.link.send(&Frame::Offer(None).encode());
        };
        let links = self.chain.links_from(Sequence(0)).map(|link| EntryBytes(link.encode().into())).collect();
        let offer = Offer { head: *head, certificate: certificate.clone(), links };
        // The certificates may contain this member's signature.
        self.writer.when_durable(peer.link.prepare(&Frame::Offer(Some(Box::new(offer))).encode()));
        self.transfer.offered.insert(peer.link.key, (latest.clone(), now));
    }

    /// Sends a chunk of the offered or the stored snapshot, or an empty one if neither is meant. That happens even on a
    /// congested link: an honest peer requests few at once, and any other overflows its link.
    pub(super) fn on_fetch_chunk(&mut self, from: LinkId, sequence: Sequence, offset: u64) {
        let now = self.elapsed();
        let Some(peer) = self.peers.linked.get(&from) else { return };
        let offered = self.transfer.offered.get_mut(&peer.link.key).map(|(snapshot, needed_at)| {
            *needed_at = now;
            &*snapshot
        });
        let mut snapshots = offered.into_iter().chain(&self.snapshots.stored);
        let snapshot = snapshots.find(|snapshot| snapshot.head.sequence == sequence);
        let rest = snapshot.and_then(|snapshot| snapshot.bytes.get(usize::try_from(offset).ok()?..));
        let rest = rest.unwrap_or_default();
        let chunk = EntryBytes(rest[..rest.len().min(CHUNK_BYTES)].into());
        peer.link.send(&Frame::Chunk(sequence, offset, chunk).encode());
    }
}
