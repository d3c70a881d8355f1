//! The threads that make requests. Unlike a bare runtime, they can be used and dropped inside another one.

use std::sync::mpsc;

use tokio::runtime::{Builder, Handle, Runtime};

use crate::Failure;

#[derive(Debug)]
pub(crate) struct Workers {
    handle: Handle,
    runtime: Option<Runtime>,
}

/// A request that is under way.
pub(crate) struct Pending<T>(mpsc::Receiver<Result<T, Failure>>);

impl Workers {
    pub(super) fn start() -> Result<Self, Failure> {
        let runtime = Builder::new_multi_thread().enable_all().build().map_err(Failure::unreachable)?;
        Ok(Self { handle: runtime.handle().clone(), runtime: Some(runtime) })
    }

    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        request: impl Future<Output = Result<T, Failure>> + Send + 'static,
    ) -> Pending<T> {
        let (sender, receiver) = mpsc::channel();
        self.handle.spawn(async move { sender.send(request.await).is_ok() });
        Pending(receiver)
    }
}

impl<T> Pending<T> {
    pub(crate) fn wait(self) -> Result<T, Failure> {
        self.0.recv().map_err(Failure::unreachable)?
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}
