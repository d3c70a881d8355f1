//! `hotstuff_rs` in its pipelined mode. It leaves storage and network to the application.
//!
//! No event handlers are registered, because their thread polls without a pause. The store notices commits.

mod network;
mod store;

use std::{sync::Arc, time::Duration};

use borsh::{BorshDeserialize as _, BorshSerialize as _};
use hotstuff_rs::{
    app::{App, ProduceBlockRequest, ProduceBlockResponse, ValidateBlockRequest, ValidateBlockResponse},
    replica::{Configuration, Replica, ReplicaSpec},
    types::{
        crypto_primitives::SigningKey,
        data_types::{BufferSize, ChainID, CryptoHash, Data, Datum, EpochLength, Power},
        update_sets::AppStateUpdates,
        validator_set::{ValidatorSet, ValidatorSetState},
    },
};
use jurat_crypto::Digest;
use tokio::runtime::{Handle, Runtime};

use crate::{
    Result, links,
    node::Node,
    or_exit,
    pool::Batch,
    trial::{Outcome, Trial},
};
use network::Port;
use store::Store;

const SYNC_TIMEOUT: Duration = Duration::from_secs(5);

pub fn run(trial: &Trial) -> Result<Outcome> {
    let secret = |index| SigningKey::from_bytes(&links::seed(index));
    let keys = std::array::from_fn(|index| secret(index).verifying_key());
    let mut validators = ValidatorSet::new();
    for key in &keys {
        validators.put(key, Power::new(1));
    }
    let validators = ValidatorSetState::new(validators.clone(), validators, None, true);
    let runtime = Runtime::new()?;
    let nodes = runtime.block_on(Node::start_all(trial))?;
    for node in &nodes {
        let store = Store::new(node.clone());
        Replica::initialize(store.clone(), AppStateUpdates::new(), validators.clone());
        let configuration = Configuration::builder()
            .me(secret(node.index))
            .chain_id(ChainID::new(0))
            // The first view always times out, and the library counts whole seconds. Later views inherit the
            // unused time of their epoch, so they don't time out.
            .max_view_time(Duration::from_secs(1))
            .epoch_length(EpochLength::new(10_000))
            .progress_msg_buffer_capacity(BufferSize::new(64 << 20))
            // The port paces the advertisements.
            .block_sync_server_advertise_time(Duration::ZERO)
            .block_sync_request_limit(64)
            .block_sync_trigger_min_view_difference(16)
            .block_sync_trigger_timeout(SYNC_TIMEOUT)
            .block_sync_response_timeout(SYNC_TIMEOUT)
            .block_sync_blacklist_expiry_time(SYNC_TIMEOUT)
            .log_events(false)
            .build();
        let (max_batch, runtime) = (trial.load.max_batch, runtime.handle().clone());
        let replica = ReplicaSpec::builder()
            .configuration(configuration)
            .network(Port::new(node.clone(), keys, store.clone()))
            .kv_store(store)
            .app(Application { node: node.clone(), max_batch, runtime })
            .build();
        // Dropping a replica can wait for its view's timeout. Its threads end with the trial's process.
        std::mem::forget(replica.start());
    }
    runtime.block_on(trial.measure(&nodes))
}

struct Application {
    node: Arc<Node>,
    max_batch: usize,
    runtime: Handle,
}

impl App<Store> for Application {
    /// Proposes at once, even without requests: a block is committed only by its successors.
    fn produce_block(&mut self, request: ProduceBlockRequest<'_, Store>) -> ProduceBlockResponse {
        let parent = request.parent_block().and_then(|parent| request.block_tree().block_datum(&parent, 0));
        let through = parent.map_or_default(|parent| batch_of(&parent).through);
        let batch = self.node.pool().batch_after(through, self.max_batch);
        let datum = Datum::new(or_exit(batch.try_to_vec()));
        ProduceBlockResponse {
            data_hash: hash_of(&datum),
            data: Data::new(vec![datum]),
            app_state_updates: None,
            validator_set_updates: None,
        }
    }

    fn validate_block(&mut self, request: ValidateBlockRequest<'_, '_, Store>) -> ValidateBlockResponse {
        let block = request.proposed_block();
        match &block.data.vec()[..] {
            [datum] if hash_of(datum) == block.data_hash => {
                self.runtime.block_on(self.node.wait_for_bodies(&batch_of(datum)));
                ValidateBlockResponse::Valid { app_state_updates: None, validator_set_updates: None }
            }
            _ => ValidateBlockResponse::Invalid,
        }
    }

    fn validate_block_for_sync(
        &mut self,
        request: ValidateBlockRequest<'_, '_, Store>,
    ) -> ValidateBlockResponse {
        self.validate_block(request)
    }
}

fn batch_of(datum: &Datum) -> Batch {
    or_exit(Batch::try_from_slice(datum.bytes()))
}

fn hash_of(datum: &Datum) -> CryptoHash {
    CryptoHash::new(*Digest::of(datum.bytes()).as_bytes())
}
