//! One library under one load: the clients, the measurement, and the check that the replicas agree.

use std::{
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};

use serde::{Deserialize, Serialize};
use tokio::time::{sleep_until, timeout};

use crate::{REPLICAS, Result, node::Node, pool::REQUEST_BYTES};

/// Time under load before the measurement begins.
const WARM_UP: Duration = Duration::from_millis(400);

/// Maximum time that a trial may take beyond its measurement.
const PATIENCE: Duration = Duration::from_secs(20);

/// A closed loop: each client submits a bundle of requests to one replica, waits until that replica has
/// decided them durably, and goes on to the next replica.
#[derive(Clone, Copy)]
pub struct Load {
    pub clients: usize,
    /// Number of requests that a client submits at once.
    pub bundle: usize,
    /// Maximum number of requests in a decision.
    pub max_batch: usize,
}

/// The parameters of a trial.
pub struct Trial {
    pub load: Load,
    /// Length of the measurement.
    pub time: Duration,
    /// Directory for the journals.
    pub dir: PathBuf,
}

/// The figures of a trial.
#[derive(Serialize, Deserialize)]
pub struct Outcome {
    pub requests_per_second: f64,
    /// Decisions without requests don't count.
    pub decisions_per_second: f64,
    pub median_ms: f64,
    pub p99_ms: f64,
}

impl Trial {
    /// Measures running replicas. Fails unless all of them decide every request once, in the same batches.
    pub async fn measure(&self, nodes: &[Arc<Node>]) -> Result<Outcome> {
        timeout(self.time + PATIENCE, self.apply_load(nodes)).await.map_err(|_| {
            let decided: Vec<_> = nodes.iter().map(|node| node.pool().history().requests).collect();
            format!("the replicas stalled after {decided:?} requests")
        })?
    }

    #[expect(clippy::cast_precision_loss, reason = "the counts are far below 2^52")]
    async fn apply_load(&self, nodes: &[Arc<Node>]) -> Result<Outcome> {
        // The clock starts after the first decision, so that no library pays for its start.
        nodes[0].submit(bodies(self.load.clients, 0, 1)).await?;
        let start = Instant::now() + WARM_UP;
        let end = start + self.time;
        let clients: Vec<_> = (0..self.load.clients)
            .map(|id| tokio::spawn(client(id, nodes.to_vec(), self.load.bundle, end)))
            .collect();
        sleep_until(start.into()).await;
        let (first, start) = (nodes[0].pool().history(), Instant::now());
        sleep_until(end.into()).await;
        let (last, end) = (nodes[0].pool().history(), Instant::now());

        let mut waits = Vec::new();
        for client in clients {
            waits.extend(client.await??);
        }
        check_agreement(nodes, 1 + waits.len() * self.load.bundle).await?;

        waits.retain(|(_, answered)| (start..end).contains(answered));
        let mut latencies: Vec<_> = waits.into_iter().map(|(sent, answered)| answered - sent).collect();
        latencies.sort_unstable();
        if latencies.is_empty() {
            return Err("no request was decided during the measurement".into());
        }
        let percentile = |rank: usize| latencies[latencies.len() * rank / 100].as_secs_f64() * 1e3;
        let rate = |count: usize| count as f64 / (end - start).as_secs_f64();
        Ok(Outcome {
            requests_per_second: rate(latencies.len() * self.load.bundle),
            decisions_per_second: rate(last.decisions - first.decisions),
            median_ms: percentile(50),
            p99_ms: percentile(99),
        })
    }
}

/// Submits bundles until `end`, and returns when each was sent and answered.
async fn client(
    id: usize,
    nodes: Vec<Arc<Node>>,
    bundle: usize,
    end: Instant,
) -> Result<Vec<(Instant, Instant)>> {
    let mut waits = Vec::new();
    while Instant::now() < end {
        let (bodies, sent) = (bodies(id, waits.len(), bundle), Instant::now());
        nodes[(id + waits.len()) % REPLICAS].submit(bodies).await?;
        waits.push((sent, Instant::now()));
    }
    Ok(waits)
}

/// Creates requests that differ from those of all other clients and rounds.
fn bodies(client: usize, round: usize, count: usize) -> Vec<u8> {
    let mut bodies = vec![0; count * REQUEST_BYTES];
    for (index, body) in bodies.chunks_mut(REQUEST_BYTES).enumerate() {
        let name = [client, round, index].map(usize::to_le_bytes);
        body[..size_of_val(&name)].copy_from_slice(name.as_flattened());
    }
    bodies
}

async fn check_agreement(nodes: &[Arc<Node>], submitted: usize) -> Result<()> {
    let mut histories = Vec::new();
    for node in nodes {
        let complete = || Some(node.pool().history()).filter(|history| history.requests >= submitted);
        histories.push(node.wait_for(complete).await);
    }
    if histories.iter().any(|history| *history != histories[0]) {
        return Err(format!("the replicas disagree: {histories:?}").into());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pool::ids_of;

    /// Three replicas decide the requests 0 and 1 in this order, and the fourth decides those given.
    async fn check(fourth: [usize; 2]) -> Result<()> {
        let dir = tempfile::tempdir()?;
        let load = Load { clients: 2, bundle: 1, max_batch: 2 };
        let nodes = Node::start_all(&Trial { load, time: Duration::ZERO, dir: dir.path().into() }).await?;
        for (node, order) in nodes.iter().zip([[0, 1], [0, 1], [0, 1], fourth]) {
            let ids = [0, 1].map(|origin| {
                let body = bodies(origin, 0, 1);
                let ids = ids_of(&body);
                node.pool().insert(origin, &ids, body, None);
                ids[0]
            });
            node.pool().execute(order.iter().map(|request| &ids[*request]))?;
        }
        check_agreement(&nodes, 2).await
    }

    #[tokio::test]
    async fn another_order_or_a_repeated_request_fails_the_trial() {
        check([0, 1]).await.unwrap();
        assert!(check([1, 0]).await.unwrap_err().to_string().contains("disagree"));
        assert!(check([0, 0]).await.unwrap_err().to_string().contains("twice"));
    }
}
