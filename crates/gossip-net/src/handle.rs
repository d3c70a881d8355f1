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
pub(crate) type Call<A> = Box<dyn FnOnce(&mut Node, &mut A) -> Reply + Send>;

/// Gives the result of a call to its caller.
pub(crate) type Reply = Box<dyn FnOnce() + Send>;

/// A running node. It stops when this is dropped; [`stop`](Self::stop) lets it finish sending first.
#[derive(Debug)]
pub struct Handle<A> {
    pub(crate) id: VerifyingKey,
    pub(crate) listening: Option<SocketAddr>,
    pub(crate) address: Option<Address>,
    pub(crate) calls: mpsc::Sender<Call<A>>,
    pub(crate) task: JoinHandle<Result<(), RecordError>>,
}

/// An error: the node has stopped because a handler panicked or the disk failed. [`Handle::stop`] tells which.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the node has stopped after a panic or a failure of its disk; `Handle::stop` reports which")]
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

    /// Calls a function with the node and the application, between two of their steps, and returns its result once
    /// the messages that it sent are on the disk.
    pub async fn with<T: Send + 'static>(
        &self,
        call: impl FnOnce(&mut Node, &mut A) -> T + Send + 'static,
    ) -> Result<T, Stopped> {
        let (answer, answered) = oneshot::channel();
        let call = Box::new(move |node: &mut Node, application: &mut A| -> Reply {
            let result = call(node, application);
            // The caller may have given up.
            Box::new(move || drop(answer.send(result)))
        });
        self.calls.send(call).await.map_err(|_| Stopped)?;
        answered.await.map_err(|_| Stopped)
    }

    /// Stops the node once its posts are on their way, or after ten seconds. Returns the error if it had
    /// stopped before.
    ///
    /// # Panics
    ///
    /// Continues the panic of a handler, or of a function that was passed to [`with`](Self::with).
    pub async fn stop(self) -> Result<(), RecordError> {
        drop(self.calls);
        match self.task.await {
            Ok(ended) => ended,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime is shutting down.
            Err(_) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path, time::Duration};

    use super::*;
    use crate::{Application, Bulletin, Host, Topic, records::Records};

    /// Returns the number of long records that a node would find after a crash at this moment.
    fn records_after_crash(directory: &Path) -> usize {
        let copy = tempfile::tempdir().unwrap();
        for file in fs::read_dir(directory).unwrap().flatten().filter(|file| file.path().is_file()) {
            fs::copy(file.path(), copy.path().join(file.file_name())).unwrap();
        }
        let network = jurat_crypto::NetworkId(jurat_crypto::Digest::of(b"test"));
        let stored = Records::open(copy.path(), network).unwrap().stored;
        stored.iter().filter(|(_, record)| record.len() > 40_000).count()
    }

    #[tokio::test]
    async fn a_message_is_on_the_disk_when_send_returns() {
        let [here, there] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let ann = Host::new("test", there.path()).listen("127.0.0.1:0").start(()).await.unwrap();
        let ben = Host::new("test", here.path()).seed(ann.listening().unwrap().to_string());
        let ben = ben.start(()).await.unwrap();
        let to = ann.id();
        while ben.with(move |node, ()| node.send(&to, b"hello")).await.unwrap().is_err() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        ann.stop().await.unwrap();

        for sent in 1..=3 {
            ben.with(move |node, ()| node.send(&to, &vec![0; 40_000])).await.unwrap().unwrap();
            assert_eq!(records_after_crash(here.path()), sent);
        }
    }

    #[tokio::test]
    async fn the_panic_of_a_handler_reaches_the_caller_of_stop() {
        struct Faulty;

        impl Application for Faulty {
            fn bulletin(&mut self, _: &mut Node, _: &Bulletin) {
                panic!("a faulty handler");
            }
        }

        let directory = tempfile::tempdir().unwrap();
        let topic = Topic::new(b"news".to_vec());
        let node = Host::new("test", directory.path()).subscribe(&topic).start(Faulty).await.unwrap();
        node.with(move |node, _| node.publish(&topic, b"snow")).await.unwrap().unwrap();
        while node.with(|_, _| ()).await.is_ok() {}

        let panic = tokio::spawn(node.stop()).await.unwrap_err().into_panic();
        assert_eq!(panic.downcast_ref(), Some(&"a faulty handler"));
    }
}
