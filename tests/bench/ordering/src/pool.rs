//! The application of every library: requests that wait at a replica, and a hash of the decided ones.

use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
};

use jurat_crypto::Digest;
use sha2::{Digest as _, Sha256};
use tokio::sync::oneshot;

use crate::{REPLICAS, Result};

/// Size of a request, in bytes.
pub const REQUEST_BYTES: usize = 256;

/// SHA-256 of a request. Batches consist of these.
pub type RequestId = [u8; 32];

/// For each replica, a number of the requests that clients submitted there.
pub type Counts = [usize; REPLICAS];

/// A client that waits for a decision.
pub type Client = oneshot::Sender<()>;

/// Summary of a replica's decisions, without the empty ones.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct History {
    pub requests: usize,
    pub decisions: usize,
    /// Hash chain over the batches.
    pub hash: [u8; 32],
}

/// A batch of the peers, which leave its selection to the application.
#[derive(Default, borsh::BorshSerialize, borsh::BorshDeserialize)]
pub struct Batch {
    /// Requests in this batch and its ancestors. With these counts, a leader avoids duplicates without a search.
    pub through: Counts,
    ids: Vec<u8>,
}

impl Batch {
    pub fn ids(&self) -> &[RequestId] {
        self.ids.as_chunks().0
    }
}

struct Request {
    origin: usize,
    /// Keeps the body in memory until the request is decided.
    _bundle: Arc<Vec<u8>>,
    /// Set on the last request of a bundle, at its origin.
    client: Option<Client>,
}

/// The waiting requests and the history of one replica.
#[derive(Default)]
pub struct Pool {
    requests: HashMap<RequestId, Request>,
    queues: [VecDeque<RequestId>; REPLICAS],
    executed: Counts,
    history: History,
}

/// Hashes each request of a bundle.
pub fn ids_of(bundle: &[u8]) -> Vec<RequestId> {
    bundle.chunks(REQUEST_BYTES).map(|body| *Digest::of(body).as_bytes()).collect()
}

/// Tells clients that their requests are decided.
pub fn answer(clients: Vec<Client>) {
    for client in clients {
        // The trial may be over.
        let _ = client.send(());
    }
}

impl Pool {
    pub const fn history(&self) -> History {
        self.history
    }

    pub fn insert(&mut self, origin: usize, ids: &[RequestId], bundle: Vec<u8>, mut client: Option<Client>) {
        let bundle = Arc::new(bundle);
        self.queues[origin].extend(ids);
        for id in ids.iter().rev() {
            self.requests.insert(*id, Request { origin, _bundle: bundle.clone(), client: client.take() });
        }
    }

    /// Selects up to `max` requests that follow those of the parent batch, evenly from all origins.
    pub fn batch_after(&self, mut through: Counts, max: usize) -> Batch {
        let mut ids: Vec<RequestId> = Vec::new();
        while ids.len() < max {
            let next = (0..REPLICAS).filter_map(|origin| {
                let index = through[origin].checked_sub(self.executed[origin])?;
                Some((origin, self.queues[origin].get(index)?))
            });
            let Some((origin, id)) = next.min_by_key(|(origin, _)| through[*origin]) else { break };
            ids.push(*id);
            through[origin] += 1;
        }
        Batch { through, ids: ids.into_flattened() }
    }

    /// Returns true if all bodies of a batch have arrived.
    pub fn has_bodies(&self, batch: &Batch) -> bool {
        (0..REPLICAS).all(|origin| batch.through[origin] <= self.executed[origin] + self.queues[origin].len())
    }

    /// Executes a decided batch, and returns the clients whose bundles it completes.
    pub fn execute<'a>(&mut self, ids: impl ExactSizeIterator<Item = &'a RequestId>) -> Result<Vec<Client>> {
        let mut clients = Vec::new();
        if ids.len() == 0 {
            return Ok(clients);
        }
        self.history.requests += ids.len();
        self.history.decisions += 1;
        let mut hash = Sha256::new_with_prefix(self.history.hash);
        for id in ids {
            let request =
                self.requests.remove(id).ok_or("a request was decided twice, or without its body")?;
            if self.queues[request.origin].pop_front() != Some(*id) {
                return Err("a request overtook an earlier one of the same origin".into());
            }
            self.executed[request.origin] += 1;
            clients.extend(request.client);
            hash.update(id);
        }
        self.history.hash = hash.finalize().into();
        Ok(clients)
    }
}
