//! Counters of events on links.

use std::sync::atomic::{AtomicU64, Ordering};

/// Counters of events on links. Any task may increase them.
#[derive(Debug, Default)]
pub struct LinkCounters {
    /// Established links.
    pub(crate) established: Count,
    /// Connections that did not speak the protocol, or belonged to another network.
    pub(crate) bad_handshakes: Count,
    /// Connections whose key does not belong to a member.
    pub(crate) strangers: Count,
    /// Links closed because the two programs have no version of the protocol in common.
    pub(crate) incompatible: Count,
    /// Connections with a member that has another genesis.
    pub(crate) other_network: Count,
    /// Connections closed because too many were shaking hands.
    pub(crate) refused: Count,
    /// Links closed for bytes that did not decrypt.
    pub(crate) forged: Count,
    /// Links closed for a frame beyond the limit.
    pub(crate) oversized: Count,
    /// Links closed for a frame that could not be decoded.
    pub(crate) undecodable: Count,
    /// Links closed because nothing arrived for too long.
    pub(crate) silent: Count,
    /// Links closed by the other end or the network.
    pub(crate) broken: Count,
    /// Number of times that a link was not read for a while, because the member sent too much.
    pub(crate) throttled: Count,
    /// Frames that were dropped because the member had used up its share of time.
    pub(crate) too_costly: Count,
    /// Number of requests that were dropped because earlier frames for that member were still being sent.
    pub(crate) still_answering: Count,
    /// Bytes of received frames, without those for bulletins, messages and gates.
    pub(crate) received_bytes: Count,
}

/// A single counter.
#[derive(Debug, Default)]
pub(crate) struct Count(AtomicU64);

impl Count {
    pub(crate) fn add(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn add_all(&self, count: usize) {
        self.0.fetch_add(count as u64, Ordering::Relaxed);
    }

    pub(crate) fn value(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

impl LinkCounters {
    /// Returns the bytes of received frames, without those for bulletins, messages and gates.
    pub fn received_bytes(&self) -> u64 {
        self.received_bytes.value()
    }

    /// Returns all counters of events with their names, for metrics.
    pub fn all(&self) -> [(&'static str, u64); 14] {
        [
            ("established", self.established.value()),
            ("bad_handshake", self.bad_handshakes.value()),
            ("stranger", self.strangers.value()),
            ("incompatible", self.incompatible.value()),
            ("other_network", self.other_network.value()),
            ("refused", self.refused.value()),
            ("forged", self.forged.value()),
            ("oversized", self.oversized.value()),
            ("undecodable", self.undecodable.value()),
            ("silent", self.silent.value()),
            ("broken", self.broken.value()),
            ("throttled", self.throttled.value()),
            ("too_costly", self.too_costly.value()),
            ("still_answering", self.still_answering.value()),
        ]
    }
}
