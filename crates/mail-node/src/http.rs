//! The public routes of bulletins, messages, files and guests.

mod answers;
mod bulletins;
pub(crate) mod events;
mod files;
pub(crate) mod guests;
mod messages;
pub(crate) mod metrics;
mod topics;

use std::sync::Arc;

use axum::routing::{MethodRouter, get, post};
use jurat_crypto::SigningKey;
use jurat_engine::Handle;
use jurat_http::Destination;

use crate::bulletins::Bulletins;

/// The parts of a member's node that these routes use.
pub struct MailRoutes {
    /// The running member, for its registry, history and clock.
    pub member: Arc<Handle>,
    /// The destination of submissions, whose limits on request bodies apply here too.
    pub council: Arc<dyn Destination>,
    /// The node's mail.
    pub bulletins: Arc<Bulletins>,
    /// The key to which guests seal their visits.
    pub link_key: SigningKey,
}

impl MailRoutes {
    /// Returns each path with its handlers.
    pub fn all() -> Vec<(&'static str, MethodRouter<Arc<Self>>)> {
        vec![
            ("/api/v1/bulletins", post(bulletins::post)),
            ("/api/v1/topics", get(topics::list)),
            ("/api/v1/topics/{topic}", get(topics::bulletins)),
            ("/api/v1/topics/{topic}/price", get(topics::price)),
            ("/api/v1/messages", get(messages::terms).post(messages::receive)),
            ("/api/v1/uploads/{address}/{file}", get(files::terms).post(files::pay)),
            ("/api/v1/files/{file}", get(files::chunks).post(files::append)),
            ("/api/v1/answers", get(answers::all)),
            ("/api/v1/departures", get(answers::departures)),
            ("/api/v1/guests", get(guests::host).post(guests::visit)),
            ("/api/v1/events", get(events::events)),
        ]
    }
}
