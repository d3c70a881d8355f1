//! jurat-pbft with the settings of a node, apart from the load's batch limit.

use std::{
    collections::VecDeque,
    sync::Arc,
    time::{Duration, Instant, UNIX_EPOCH},
};

use jurat_crypto::{Digest, SigningKey};
use jurat_pbft::{
    BatchTime, Config, Council, Decision, Epoch, Input, Message, Now, Outbound, Recipient, Replica,
    ReplicaId, RequestDigest, Serve, StateDigest,
};
use tokio::{runtime::Runtime, sync::mpsc, time::timeout_at};

use crate::{
    REPLICAS, Result, links,
    node::{Inbox, Node},
    or_exit,
    pool::{self, REQUEST_BYTES, RequestId},
    trial::{Outcome, Trial},
};

/// Maximum number of inputs whose records go to the journal together.
const MAX_INPUTS: usize = 64;

/// Number of decisions kept for a replica that falls behind. Clients wait for it, so it stays close.
const KEPT_DECISIONS: usize = 128;

pub fn run(trial: &Trial) -> Result<Outcome> {
    let key = |index| SigningKey::from_seed(&links::seed(index));
    let keys = (0..REPLICAS).map(|index| key(index).verifying_key()).collect();
    let council = Council::new(links::network(), Epoch(0), keys)?;
    let config = Config { max_batch_requests: trial.load.max_batch, batch_delay: 25, ..Config::default() };
    Runtime::new()?.block_on(async {
        let nodes = Node::start_all(trial).await?;
        for node in &nodes {
            let replica = Replica::new(config, council.clone(), key(node.index))?;
            let (inbox, inputs) = mpsc::unbounded_channel();
            for other in council.members().filter(|member| *member != replica.id()) {
                inbox.send(Input::ConnectedWithComplaints(other))?;
            }
            node.set_inbox(inbox);
            let driver =
                Driver { replica, node: node.clone(), start: Instant::now(), decided: VecDeque::new() };
            tokio::spawn(async { or_exit(driver.run(inputs).await) });
        }
        trial.measure(&nodes).await
    })
}

// Sending fails only when the trial is over.
impl Inbox for mpsc::UnboundedSender<Input> {
    fn message(&self, from: usize, _: u8, bytes: Vec<u8>) -> Result<()> {
        let _ = self.send(Input::Message(ReplicaId(from.try_into()?), jurat_codec::decode(&bytes)?));
        Ok(())
    }

    fn requests(&self, ids: &[RequestId]) {
        let requests = ids.iter().map(|id| (RequestDigest(Digest::from_bytes(*id)), REQUEST_BYTES));
        let _ = self.send(Input::Requests(requests.collect()));
    }
}

struct Driver {
    replica: Replica,
    node: Arc<Node>,
    start: Instant,
    decided: VecDeque<Decision>,
}

impl Driver {
    async fn run(mut self, mut queue: mpsc::UnboundedReceiver<Input>) -> Result<()> {
        let mut inputs = Vec::new();
        loop {
            let deadline = self.start + Duration::from_millis(self.replica.next_deadline());
            if timeout_at(deadline.into(), queue.recv_many(&mut inputs, MAX_INPUTS)).await.is_err() {
                inputs.push(Input::Tick);
            }
            for input in inputs.drain(..) {
                self.step(input)?;
            }
            self.apply_output()?;
        }
    }

    fn step(&mut self, input: Input) -> Result<()> {
        let elapsed = self.start.elapsed().as_millis().try_into()?;
        let wall = BatchTime(UNIX_EPOCH.elapsed()?.as_millis().try_into()?);
        self.replica.step(Now { elapsed, wall }, input);
        Ok(())
    }

    /// Applies the replica's output. Wanted bodies are not fetched, because their origin has sent them.
    fn apply_output(&mut self) -> Result<()> {
        let (mut records, mut sealed, mut clients) = (Vec::new(), Vec::new(), Vec::new());
        loop {
            let ready = self.replica.take_ready();
            if let Some(halt) = ready.halt {
                return Err(halt.into());
            }
            records.extend(ready.records.iter().map(jurat_codec::encode));
            send(&self.node, ready.messages);
            sealed.extend(ready.sealed);
            sealed.extend(ready.serve.into_iter().flat_map(|range| self.serve(range)));
            if ready.decisions.is_empty() {
                break;
            }
            for decision in ready.decisions {
                clients.extend(self.node.execute(decision.batch.requests.iter().map(|id| id.0.as_bytes())));
                let state = StateDigest(Digest::from_bytes(self.node.pool().history().hash));
                self.step(Input::Executed(decision.sequence, state))?;
                if self.decided.len() == KEPT_DECISIONS {
                    self.decided.pop_front();
                }
                self.decided.push_back(decision);
            }
        }
        if !(records.is_empty() && sealed.is_empty() && clients.is_empty()) {
            let node = self.node.clone();
            self.node.disk.store(records, move || {
                send(&node, sealed);
                pool::answer(clients);
            });
        }
        Ok(())
    }

    fn serve(&self, Serve { to, from, through }: Serve) -> impl Iterator<Item = Outbound> {
        let asked = self.decided.iter().filter(move |decision| (from..=through).contains(&decision.sequence));
        asked.map(move |decision| Outbound {
            to: Recipient::One(to),
            message: Message::Decided(decision.batch.clone(), decision.proof.clone()),
        })
    }
}

fn send(node: &Node, messages: Vec<Outbound>) {
    for Outbound { to, message } in messages {
        let bytes = jurat_codec::encode(&message);
        match to {
            Recipient::All => node.send(0..REPLICAS, 0, bytes),
            Recipient::One(id) => node.send([id.0.into()], 0, bytes),
        }
    }
}
