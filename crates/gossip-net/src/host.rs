//! Configuration and start of a node.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    path::PathBuf,
    sync::Arc,
};

use jurat_bulletin::{BoardLimits, Rules, Topic, TopicId};
use jurat_crypto::{Digest, NetworkId};
use jurat_gossip::{Address, AddressError, Application, Carry, Company, Node, NodeSettings, ViewSize};
use jurat_link::Identity;
use rand::{rand_core::UnwrapErr, rngs::SysRng};
use tokio::{net::TcpListener, sync::mpsc};

use crate::{
    Handle, RecordError,
    address::{Scope, host_and_port},
    records::{Found, Records},
    runner::{Clock, Runner},
};

/// The protocol of links between gossip nodes.
const LINK: &str = "jurat/v1/gossip";

/// Maximum number of calls waiting for a node.
const CALLS: usize = 64;

/// The configuration of a node that is to be started.
#[derive(Clone, Debug)]
pub struct Host {
    rules: Rules,
    limits: BoardLimits,
    carry: Carry,
    view: ViewSize,
    directory: PathBuf,
    listen: Option<String>,
    announce: Option<String>,
    seeds: Vec<String>,
    company: Company,
    subscriptions: Vec<TopicId>,
    replay: bool,
}

/// An error starting a node.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// An address is not `host:port`.
    #[error("{text:?} is not the address of a node, like chat.example:4000: {source}")]
    Address {
        /// The given text.
        text: String,
        /// The reason.
        source: AddressError,
    },
    /// The node can't listen at the address.
    #[error("can't listen at {address}: {source}; is another node running there?")]
    Listen {
        /// The address.
        address: String,
        /// The reason.
        source: io::Error,
    },
    /// The node's records can't be used.
    #[error(transparent)]
    Records(#[from] RecordError),
}

impl Host {
    /// Configures a node of the network with this name. Its key and records are in `directory`, which is
    /// created if it doesn't exist.
    ///
    /// All nodes of an application use the same name, and nodes with different names don't talk to each other.
    #[must_use]
    pub fn new(network: &str, directory: impl Into<PathBuf>) -> Self {
        Self {
            rules: Rules::new(NetworkId(Digest::of(network.as_bytes()))),
            limits: BoardLimits::default(),
            carry: Carry::default(),
            view: ViewSize::FullMesh,
            directory: directory.into(),
            listen: None,
            announce: None,
            seeds: Vec::new(),
            company: Company::default(),
            subscriptions: Vec::new(),
            replay: false,
        }
    }

    /// Subscribes to a topic from the start. The application also receives bulletins that arrived while the
    /// node was off.
    #[must_use]
    pub fn subscribe(mut self, topic: &Topic) -> Self {
        self.subscriptions.push(topic.id());
        self
    }

    /// Listens at `host:port`. With port 0 the system chooses one. A node that doesn't listen only dials others.
    #[must_use]
    pub fn listen(self, address: impl Into<String>) -> Self {
        Self { listen: Some(address.into()), ..self }
    }

    /// Announces this `host:port` to others, if they can't reach the node at the address where it listens.
    #[must_use]
    pub fn announce(self, address: impl Into<String>) -> Self {
        Self { announce: Some(address.into()), ..self }
    }

    /// Looks for other nodes at `host:port`. A seed that runs only now and then is enough: it leads to all
    /// others.
    #[must_use]
    pub fn seed(mut self, address: impl Into<String>) -> Self {
        self.seeds.push(address.into());
        self
    }

    /// Passes all bulletins that are still there to the application again, for one that keeps its state in
    /// memory.
    #[must_use]
    pub fn replay(self) -> Self {
        Self { replay: true, ..self }
    }

    /// Opens links to all nodes that it hears of, the default, or to its seeds only.
    #[must_use]
    pub fn company(self, company: Company) -> Self {
        Self { company, ..self }
    }

    /// Prepares for a network of about `nodes` nodes. In one of up to 33, the default, all are linked to each
    /// other.
    #[must_use]
    pub fn nodes(self, nodes: usize) -> Self {
        Self { view: ViewSize::of(nodes), ..self }
    }

    /// Keeps and passes on all bulletins, the default, or only those that the application wants.
    #[must_use]
    pub fn carry(self, carry: Carry) -> Self {
        Self { carry, ..self }
    }

    /// Limits the bulletins that the node stores.
    #[must_use]
    pub fn limits(self, limits: BoardLimits) -> Self {
        Self { limits, ..self }
    }

    /// Changes the rules, such as the cost and life of posts. All nodes of the network need the same.
    #[must_use]
    pub fn rules(mut self, change: impl FnOnce(&mut Rules)) -> Self {
        change(&mut self.rules);
        self
    }

    /// Starts the node. `application` handles its events, in a task of its own.
    pub async fn start<A: Application + Send + 'static>(
        self,
        application: A,
    ) -> Result<Handle<A>, StartError> {
        let seeds = self.seeds.iter().map(|seed| parse(seed)).collect::<Result<Vec<_>, _>>()?;
        let announced = self.announce.as_deref().map(parse).transpose()?;
        let Found { records, key, stored } = Records::open(&self.directory, self.rules.network)?;
        let listener = match &self.listen {
            Some(address) => Some(listen(address).await?),
            None => None,
        };
        let listening = listener.as_ref().and_then(|listener| listener.local_addr().ok());
        let own = listening.filter(|own| !own.ip().is_unspecified());
        let address = announced.or_else(|| parse(&own?.to_string()).ok());
        let scope = scope(address.as_ref(), &seeds);

        let identity = Identity::new(LINK, self.rules.network, &key).map_err(|_| RecordError::Entropy)?;
        let (id, clock) = (key.verifying_key(), Clock::start());
        let settings = NodeSettings {
            key,
            rules: self.rules,
            limits: self.limits,
            carry: self.carry,
            view: self.view,
            address: address.clone(),
            seeds,
            company: self.company,
            subscriptions: self.subscriptions,
            replay: self.replay,
        };
        let entropy = Box::new(UnwrapErr(SysRng));
        let node = Node::new(settings, stored, entropy, clock.now());
        let (calls, waiting) = mpsc::channel(CALLS);
        let runner = Runner::new(node, application, records, clock, Arc::new(identity), scope);
        let task = tokio::spawn(runner.run(listener, waiting));
        Ok(Handle { id, listening, address, calls, task })
    }
}

fn parse(text: &str) -> Result<Address, StartError> {
    format!("tcp://{text}").parse().map_err(|source| StartError::Address { text: text.to_owned(), source })
}

async fn listen(address: &str) -> Result<TcpListener, StartError> {
    let listener = TcpListener::bind(address).await;
    listener.map_err(|source| StartError::Listen { address: address.to_owned(), source })
}

/// The narrowest network that strangers may send the node to: its own, or that of its seeds.
fn scope(address: Option<&Address>, seeds: &[Address]) -> Scope {
    let of = |address: &Address| {
        let host = host_and_port(address)?;
        let scope = host.parse::<SocketAddr>().ok().map(|socket| Scope::of(socket.ip()));
        scope.or_else(|| host.starts_with("localhost:").then(|| Scope::of(IpAddr::from([127, 0, 0, 1]))))
    };
    let of = |address| of(address).unwrap_or(Scope::Global);
    address.map(of).or_else(|| seeds.iter().map(of).min()).unwrap_or(Scope::Global)
}
