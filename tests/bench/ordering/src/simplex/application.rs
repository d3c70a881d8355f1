//! Blocks for Simplex, which orders only their digests.
//!
//! A block is journaled while the first round of votes is under way; only its certification waits for that
//! sync. The engine reports a finalization after syncing it, so clients are answered at once.

use std::{
    collections::HashMap,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
};

use borsh::{BorshDeserialize as _, BorshSerialize as _};
use commonware_actor::Feedback;
use commonware_consensus::{
    Automaton, CertifiableAutomaton, Handoff, Relay, Reporter,
    simplex::{
        Plan,
        scheme::ed25519::Scheme,
        types::{Activity, Context},
    },
    types::Round,
};
use commonware_cryptography::{ed25519::PublicKey, sha256::Digest};
use tokio::sync::{mpsc, oneshot};

use super::{Leaders, network::BLOCKS};
use crate::{
    REPLICAS, Result,
    node::Node,
    or_exit,
    pool::{self, Batch},
};

pub const GENESIS: Digest = Digest([0; 32]);

/// Number of executed blocks that stay in memory, for late questions of the engine.
const KEPT_BLOCKS: u64 = 128;

#[derive(Default, borsh::BorshSerialize, borsh::BorshDeserialize)]
struct Block {
    parent: [u8; 32],
    height: u64,
    batch: Batch,
    #[borsh_skip]
    is_durable: AtomicBool,
}

/// Builds, spreads, stores and executes the blocks of one replica.
#[derive(Clone)]
pub struct Application {
    node: Arc<Node>,
    max_batch: usize,
    leaders: Leaders,
    blocks: Arc<Mutex<HashMap<Digest, Arc<Block>>>>,
    finalized: mpsc::UnboundedSender<Digest>,
}

impl Application {
    pub fn start(node: Arc<Node>, max_batch: usize, leaders: Leaders) -> Self {
        let (finalized, queue) = mpsc::unbounded_channel();
        let application = Self { node, max_batch, leaders, blocks: Arc::default(), finalized };
        application.blocks().insert(GENESIS, Arc::default());
        tokio::spawn(application.clone().execute(queue));
        application
    }

    /// Keeps an encoded block, and starts to journal it.
    pub fn add_block(&self, bytes: Vec<u8>) -> Result<Digest> {
        let digest = Digest(*jurat_crypto::Digest::of(&bytes).as_bytes());
        let (block, node) = (Arc::new(Block::try_from_slice(&bytes)?), self.node.clone());
        self.blocks().insert(digest, block.clone());
        self.node.wake();
        self.node.disk.store(vec![bytes], move || {
            block.is_durable.store(true, SeqCst);
            node.wake();
        });
        Ok(digest)
    }

    fn blocks(&self) -> MutexGuard<'_, HashMap<Digest, Arc<Block>>> {
        or_exit(self.blocks.lock())
    }

    async fn block(&self, digest: Digest) -> Arc<Block> {
        self.node.wait_for(|| self.blocks().get(&digest).cloned()).await
    }

    /// Builds a block as soon as a request waits. Empty blocks would only delay the next request.
    async fn build(self, parent: Digest) -> Digest {
        let previous = self.block(parent).await;
        let select = || self.node.pool().batch_after(previous.batch.through, self.max_batch);
        let batch = self.node.wait_for(|| Some(select()).filter(|batch| !batch.ids().is_empty())).await;
        let block = Block { parent: parent.0, height: previous.height + 1, batch, is_durable: false.into() };
        or_exit(self.add_block(or_exit(block.try_to_vec())))
    }

    /// Executes finalized blocks, each after its ancestors, whose finalizations may come later or never.
    async fn execute(self, mut finalized: mpsc::UnboundedReceiver<Digest>) {
        let mut height = 0;
        while let Some(digest) = finalized.recv().await {
            let mut chain = Vec::new();
            let mut block = self.block(digest).await;
            while block.height > height {
                let parent = self.block(Digest(block.parent)).await;
                chain.push(std::mem::replace(&mut block, parent));
            }
            while let Some(block) = chain.pop() {
                self.node.wait_for_bodies(&block.batch).await;
                pool::answer(self.node.execute(block.batch.ids().iter()));
                height = block.height;
            }
            self.blocks().retain(|_, block| block.height + KEPT_BLOCKS > height);
        }
    }
}

/// Computes an answer in a new task, for as long as the engine wants it.
fn reply<T: Send + 'static>(answer: impl Future<Output = T> + Send + 'static) -> oneshot::Receiver<T> {
    let (mut sender, receiver) = oneshot::channel();
    tokio::spawn(async move {
        tokio::select! {
            answer = answer => drop(sender.send(answer)),
            () = sender.closed() => {}
        }
    });
    receiver
}

impl Automaton for Application {
    type Context = Context<Digest, PublicKey>;
    type Digest = Digest;

    async fn propose(&mut self, context: Self::Context) -> oneshot::Receiver<Digest> {
        reply(self.clone().build(context.parent.1))
    }

    async fn verify(&mut self, context: Self::Context, digest: Digest) -> oneshot::Receiver<bool> {
        let this = self.clone();
        reply(async move {
            let block = this.block(digest).await;
            this.node.wait_for_bodies(&block.batch).await;
            Digest(block.parent) == context.parent.1
        })
    }
}

impl CertifiableAutomaton for Application {
    async fn prepare(&mut self, context: Self::Context) -> oneshot::Receiver<Handoff<Digest>> {
        if self.leaders != Leaders::Handoff {
            return reply(async { Handoff::Wait });
        }
        let block = self.clone().build(context.parent.1);
        reply(async { Handoff::Vote(block.await) })
    }

    async fn certify(&mut self, _: Round, digest: Digest) -> oneshot::Receiver<bool> {
        let this = self.clone();
        reply(async move {
            let block = this.block(digest).await;
            this.node.wait_for(|| block.is_durable.load(SeqCst).then_some(true)).await
        })
    }
}

impl Relay for Application {
    type Digest = Digest;
    type PublicKey = PublicKey;
    type Plan = Plan<PublicKey>;

    fn broadcast(&mut self, digest: Digest, _: Self::Plan) -> Feedback {
        if let Some(block) = self.blocks().get(&digest) {
            self.node.send(0..REPLICAS, BLOCKS, or_exit(block.try_to_vec()));
        }
        Feedback::Ok
    }
}

impl Reporter for Application {
    type Activity = Activity<Scheme, Digest>;

    fn report(&mut self, activity: Self::Activity) -> Feedback {
        let Activity::Finalization(finalization) = activity else { return Feedback::Ok };
        self.finalized.send(finalization.proposal.payload).map_or(Feedback::Closed, |()| Feedback::Ok)
    }
}
