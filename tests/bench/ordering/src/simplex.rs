//! Simplex of `commonware-consensus`, with Ed25519, on its own Tokio runtime and with its own journal of votes.
//!
//! The fastest way to lead depends on the disk and the load, so four ways are measured. The timeouts are long
//! enough never to fire.

mod application;
mod network;

use std::{sync::Arc, time::Duration};

use commonware_consensus::{
    simplex::{
        Engine,
        config::{Config, Floor, ForwardPolicy, SkipPolicy},
        elector::RoundRobin,
        scheme::ed25519::Scheme,
    },
    types::{Epoch, TermLength, ViewDelta},
};
use commonware_cryptography::{Signer as _, ed25519::PrivateKey};
use commonware_parallel::Sequential;
use commonware_runtime::{
    Runner as _, Supervisor as _,
    buffer::paged::{CacheRef, page_size},
    tokio as runtime,
};
use commonware_utils::{NZDuration, NZU32, NZUsize, ordered::Set};

use crate::{
    REPLICAS, Result,
    node::Node,
    trial::{Outcome, Trial},
};
use application::{Application, GENESIS};

const TIMEOUT: Duration = Duration::from_secs(5);

/// More views than a trial has.
const ALL_VIEWS: u32 = 1_000_000;

/// Number of finalized views that the engine keeps. Keeping all would spare it the pruning, but it scans them
/// in each view.
const RETAINED_VIEWS: u64 = 16;

/// How leaders change, and how far they run ahead.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Leaders {
    /// One leader for the whole trial, with this number of optimistic views.
    Stable(u64),
    /// A new leader in each view.
    Rotating,
    /// A new leader in each view, which proposes and votes before the parent is certified.
    Handoff,
}

pub fn run(trial: &Trial, leaders: Leaders) -> Result<Outcome> {
    let mut elector: RoundRobin = RoundRobin::default();
    if let Leaders::Stable(ahead) = leaders {
        elector = elector.with_term(TermLength::new(NZU32!(ALL_VIEWS)), 3 * TIMEOUT, ViewDelta::new(ahead));
    }
    let secrets: Vec<_> = (0..).take(REPLICAS).map(PrivateKey::from_seed).collect();
    let keys: Arc<[_]> = secrets.iter().map(PrivateKey::public_key).collect();
    let settings = runtime::Config::new()
        .with_worker_threads(std::thread::available_parallelism()?.get())
        .with_storage_directory(trial.dir.join("simplex"));
    runtime::Runner::new(settings).start(async |context| {
        let nodes = Node::start_all(trial).await?;
        let mut engines = Vec::new();
        for (node, secret) in nodes.iter().zip(secrets) {
            let application = Application::start(node.clone(), trial.load.max_batch, leaders);
            let [votes, certificates, fetches] = network::channels(node, &keys, application.clone());
            let scheme = Scheme::signer(b"ordering", Set::from_iter_dedup(keys.iter().cloned()), secret);
            let config = Config {
                scheme: scheme.ok_or("the key does not belong to a participant")?,
                elector: elector.clone(),
                epoch: Epoch::new(0),
                floor: Floor::Genesis(GENESIS),

                automaton: application.clone(),
                relay: application.clone(),
                reporter: application,
                blocker: network::AllHonest::default(),
                // Three signatures are too few to share among threads.
                strategy: Sequential,
                mailbox_size: network::CAPACITY,
                forward: ForwardPolicy::Disabled,

                partition: format!("votes-{}", node.index),
                view_retention: ViewDelta::new(RETAINED_VIEWS),
                track_historical_votes: false,
                page_cache: CacheRef::new(page_size(4096), NZUsize!(256)),
                write_buffer: NZUsize!(16 << 10),
                replay_buffer: NZUsize!(16 << 10),

                skip: SkipPolicy::Disabled,
                leader_timeout: TIMEOUT,
                certification_timeout: 2 * TIMEOUT,
                timeout_retry: TIMEOUT,
                fetch_timeout: NZDuration!(TIMEOUT),
                fetch_retry_delay: Duration::from_millis(10),
            };
            let context = context.child("replica").with_attribute("index", node.index);
            engines.push(Engine::new(context, config).start(votes, certificates, fetches));
        }
        trial.measure(&nodes).await
    })
}
