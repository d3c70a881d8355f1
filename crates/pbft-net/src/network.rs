//! Keeps one link to each contact. Of two nodes, the one with the lower key connects.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use jurat_link::Role;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{Semaphore, watch},
    task::{AbortHandle, JoinSet},
    time::{sleep, timeout},
};

use crate::{
    BoxError, Counter, Member, VerifyingKey,
    link::{Connection, Endpoint, INBOX_BYTES, TIMEOUT},
};

/// Maximum number of incoming handshakes. A further one ends the oldest, so idle connections can't lock members out.
const MAX_HANDSHAKES: usize = 256;
const MIN_BACKOFF: Duration = Duration::from_millis(50);
const MAX_BACKOFF: Duration = Duration::from_millis(500);

/// Addresses by key.
pub(crate) type Addresses = BTreeMap<VerifyingKey, String>;

/// A task that is aborted when this is dropped.
struct Task(AbortHandle);

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

struct Contact {
    inbox: Arc<Semaphore>,
    task: Option<Task>,
}

struct Network {
    endpoint: Arc<Endpoint>,
    contacts: BTreeMap<VerifyingKey, Contact>,
    handshakes: JoinSet<Result<Connection, BoxError>>,
    /// The tasks of `handshakes`, oldest first.
    arrivals: VecDeque<Task>,
}

/// Runs until the driver drops its end of `addresses`.
pub(crate) async fn run(
    endpoint: Endpoint,
    listener: TcpListener,
    mut addresses: watch::Receiver<Addresses>,
) {
    let mut network = Network {
        endpoint: Arc::new(endpoint),
        contacts: BTreeMap::new(),
        handshakes: JoinSet::new(),
        arrivals: VecDeque::new(),
    };
    loop {
        tokio::select! {
            changed = addresses.changed() => match changed {
                Ok(()) => network.set_contacts(&addresses.borrow_and_update()),
                Err(_) => return,
            },
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => network.begin_handshake(stream),
                Err(error) => {
                    tracing::warn!(%error, "can't accept a connection");
                    sleep(MAX_BACKOFF).await;
                }
            },
            Some(ended) = network.handshakes.join_next() => match ended {
                Ok(Ok(connection)) => network.admit(connection),
                _ => network.endpoint.counters.add(Counter::FailedConnections),
            },
        }
    }
}

impl Network {
    fn set_contacts(&mut self, addresses: &Addresses) {
        self.contacts.retain(|key, _| addresses.contains_key(key));
        for (key, address) in addresses {
            self.contacts.entry(*key).or_insert_with(|| {
                let inbox = Arc::new(Semaphore::new(INBOX_BYTES));
                let task = (self.endpoint.key < *key).then(|| {
                    let peer = Member { key: *key, address: address.clone() };
                    Task(tokio::spawn(dial(self.endpoint.clone(), peer, inbox.clone())).abort_handle())
                });
                Contact { inbox, task }
            });
        }
    }

    fn begin_handshake(&mut self, stream: TcpStream) {
        self.arrivals.retain(|task| !task.0.is_finished());
        if self.arrivals.len() >= MAX_HANDSHAKES {
            self.arrivals.pop_front();
        }
        let endpoint = self.endpoint.clone();
        let handshake = async move { endpoint.authenticate(stream, Role::Responder).await };
        self.arrivals.push_back(Task(self.handshakes.spawn(handshake)));
    }

    fn admit(&mut self, connection: Connection) {
        let endpoint = self.endpoint.clone();
        match self.contacts.get_mut(&connection.key) {
            Some(contact) if connection.key < endpoint.key => {
                let inbox = contact.inbox.clone();
                let task = tokio::spawn(async move { endpoint.serve(connection, &inbox).await });
                contact.task = Some(Task(task.abort_handle()));
            }
            _ => endpoint.counters.add(Counter::FailedConnections),
        }
    }
}

async fn dial(endpoint: Arc<Endpoint>, peer: Member, inbox: Arc<Semaphore>) {
    let mut backoff = MIN_BACKOFF;
    loop {
        let began = tokio::time::Instant::now();
        match connect(&endpoint, &peer).await {
            Ok(connection) => endpoint.serve(connection, &inbox).await,
            Err(error) => {
                endpoint.counters.add(Counter::FailedConnections);
                tracing::debug!(address = peer.address, %error, "can't connect to a member");
            }
        }
        backoff = if began.elapsed() > MAX_BACKOFF { MIN_BACKOFF } else { (2 * backoff).min(MAX_BACKOFF) };
        sleep(backoff).await;
    }
}

async fn connect(endpoint: &Endpoint, peer: &Member) -> Result<Connection, BoxError> {
    let stream = timeout(TIMEOUT, TcpStream::connect(&peer.address)).await??;
    let connection = endpoint.authenticate(stream, Role::Initiator).await?;
    if connection.key != peer.key {
        return Err("the node at this address has another key".into());
    }
    Ok(connection)
}
