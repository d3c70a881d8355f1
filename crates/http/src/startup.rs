//! The answers of a server whose node is still opening its data, which can take minutes.

use std::time::Duration;

use axum::{
    Router,
    http::StatusCode,
    response::{IntoResponse, Response},
};
use tokio::{
    sync::watch,
    time::{Instant, timeout_at},
};

use crate::Problem;

/// Duration of an ordinary start. Probes wait for its end, so that scripts find the node complete after one.
const USUAL_START: Duration = Duration::from_millis(500);
/// Maximum time for which any other request waits for the start.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// The routes of a server, which may arrive after it has begun to answer.
#[derive(Clone, Debug)]
pub struct Routes {
    router: watch::Receiver<Option<Router>>,
    began: Instant,
}

impl Routes {
    /// Returns routes that are missing, with the function that supplies them.
    pub fn later() -> (Self, impl FnOnce(Router)) {
        let (sender, router) = watch::channel(None);
        (Self { router, began: Instant::now() }, move |router| drop(sender.send(Some(router))))
    }

    /// Waits for the router for as long as a request for this path should.
    pub(crate) async fn wait(&self, path: &str) -> Option<Router> {
        if self.router.borrow().is_none() {
            let is_probe = matches!(path, "/healthz" | "/readyz");
            let deadline = if is_probe { self.began + USUAL_START } else { Instant::now() + MAX_WAIT };
            drop(timeout_at(deadline, self.router.clone().changed()).await);
        }
        self.router.borrow().clone()
    }

    /// Answers a request that got no router.
    pub(crate) fn answer_early(&self, path: &str) -> Response {
        let has_failed = self.router.has_changed().is_err() && self.router.borrow().is_none();
        if path == "/healthz" && !has_failed {
            return "ok\n".into_response();
        }
        let detail =
            "the node is checking its data or rebuilding its search tables; its log shows the progress";
        Problem::new(StatusCode::SERVICE_UNAVAILABLE, "not ready", detail).retry_after(1).into_response()
    }
}

impl From<Router> for Routes {
    fn from(router: Router) -> Self {
        let (routes, supply) = Self::later();
        supply(router);
        routes
    }
}
