//! The runtime that makes a location's requests. Unlike a bare one, it can be used and dropped inside another runtime.

use std::{
    sync::{Arc, mpsc},
    thread,
};

use jurat_os::runtime::local_runtime;
use tokio::{
    runtime::{Handle, Runtime},
    sync::oneshot,
    task::JoinHandle,
};

use crate::Failure;

/// A runtime with one thread. If the system allows none, the threads that wait for responses drive it.
#[derive(Debug)]
pub(crate) struct Workers {
    driver: Arc<Driver>,
    /// Ends the thread when it is dropped. It is closed if there is no thread.
    stop: oneshot::Sender<()>,
}

#[derive(Debug)]
struct Driver {
    handle: Handle,
    runtime: Option<Runtime>,
}

/// A request that is under way.
#[derive(Debug)]
pub struct Pending<T> {
    response: mpsc::Receiver<T>,
    /// The request's task, if no thread drives it.
    undriven: Option<(Arc<Driver>, JoinHandle<bool>)>,
}

impl<T> Pending<T> {
    /// Blocks until the request has ended.
    pub fn wait(self) -> Result<T, Failure> {
        if let Some((driver, task)) = self.undriven {
            // Blocking on one runtime inside another panics.
            if Handle::try_current().is_ok() {
                return Err(Failure::Local("can't start a thread for requests: raise 'ulimit -u'".into()));
            }
            driver.block_on(task);
        }
        self.response.recv().map_err(Failure::internal)
    }
}

impl Workers {
    pub(crate) fn start() -> Result<Self, Failure> {
        let runtime = local_runtime().map_err(Failure::local)?;
        let driver = Arc::new(Driver { handle: runtime.handle().clone(), runtime: Some(runtime) });
        let (stop, stopped) = oneshot::channel();
        let own = driver.clone();
        let _ = thread::Builder::new().name("requests".into()).spawn(move || own.block_on(stopped));
        Ok(Self { driver, stop })
    }

    pub(crate) fn run<T: Send + 'static>(
        &self,
        request: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, Failure> {
        self.spawn(request).wait()
    }

    pub(super) fn spawn<T: Send + 'static>(
        &self,
        request: impl Future<Output = T> + Send + 'static,
    ) -> Pending<T> {
        let (sender, response) = mpsc::channel();
        let task = self.driver.handle.spawn(async move { sender.send(request.await).is_ok() });
        Pending { response, undriven: self.stop.is_closed().then(|| (self.driver.clone(), task)) }
    }
}

impl Driver {
    /// Runs all tasks until one future is ready.
    fn block_on(&self, future: impl Future) {
        if let Some(runtime) = &self.runtime {
            runtime.block_on(future);
        }
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
