//! Access to a running node.

use std::net::SocketAddr;

use jurat_crypto::VerifyingKey;
use jurat_gossip::{Address, Node};
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinHandle,
};

use crate::RecordError;

/// A function to call with a node and its application.
pub(crate) type Call<A> = Box<dyn FnOnce(&mut Node, &mut A) + Send>;

/// A running node. It stops when this is dropped; [`stop`](Self::stop) lets it finish sending first.
#[derive(Debug)]
pub struct Handle<A> {
    pub(crate) id: VerifyingKey,
    pub(crate) listening: Option<SocketAddr>,
    pub(crate) address: Option<Address>,
    pub(crate) calls: mpsc::Sender<Call<A>>,
    pub(crate) task: JoinHandle<Result<(), RecordError>>,
}

/// An error: the node has stopped because its disk failed. [`Handle::stop`] returns the details.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the node has stopped, because its disk failed")]
pub struct Stopped;

impl<A: Send + 'static> Handle<A> {
    /// The node's public key, which identifies it.
    #[must_use]
    pub const fn id(&self) -> VerifyingKey {
        self.id
    }

    /// The address at which the node listens. If the port was 0, this has the one that the system chose.
    #[must_use]
    pub const fn listening(&self) -> Option<SocketAddr> {
        self.listening
    }

    /// The address that the node announces to others.
    #[must_use]
    pub const fn address(&self) -> Option<&Address> {
        self.address.as_ref()
    }

    /// Calls a function with the node and the application, between two of their steps, and returns its result.
    pub async fn with<T: Send + 'static>(
        &self,
        call: impl FnOnce(&mut Node, &mut A) -> T + Send + 'static,
    ) -> Result<T, Stopped> {
        let (answer, answered) = oneshot::channel();
        let call = Box::new(move |node: &mut Node, application: &mut A| {
            // The caller may have given up.
            let _ = answer.send(call(node, application));
        });
        self.calls.send(call).await.map_err(|_| Stopped)?;
        answered.await.map_err(|_| Stopped)
    }

    /// Stops the node once its posts are on their way, or after ten seconds. Returns the error if it had
    /// stopped before.
    pub async fn stop(self) -> Result<(), RecordError> {
        drop(self.calls);
        // A task that panicked has already printed the reason.
        self.task.await.unwrap_or(Ok(()))
    }
}
