//! The destination of submissions as the state of request handlers, on members and followers alike.

use std::sync::Arc;

use axum::extract::FromRef;
use jurat_http::Destination;

use super::state::Shared;

/// The council to which this node belongs, or the one that it follows.
#[derive(Clone)]
pub(crate) struct Intake(pub(crate) Arc<dyn Destination>);

impl FromRef<Arc<Shared>> for Intake {
    fn from_ref(shared: &Arc<Shared>) -> Self {
        Self(shared.council.clone())
    }
}
