//! The nodes that a command knows besides those that were named, and the user who waits for it. They are global so that
//! no part of a command can forget them.

use std::{collections::BTreeMap, pin::pin, sync::OnceLock, time::Duration};

use tokio::time::timeout;

use super::silence::Lapses;

/// Time after which a command says what it waits for.
pub const LONG_WAIT: Duration = Duration::from_secs(3);

static OF_PROCESS: OnceLock<(Surroundings, Lapses)> = OnceLock::new();

/// Settings for all clients of a command.
#[derive(Debug)]
pub struct Surroundings {
    /// The URLs of one log's nodes. Each stands in for the others, and never for a server that is not listed.
    pub nodes: Vec<String>,
    /// The URLs of the members of each pinned log, by the list of nodes that the user has pinned with it.
    pub spares: BTreeMap<String, Vec<String>>,
    /// Is told what a slow request waits for.
    pub on_wait: fn(&str),
    /// Is told the URL of a node that has answered without being named.
    pub on_stand_in: fn(&str),
    /// Is told the URL of a named node whose checkpoint came too late to be compared.
    pub on_left_out: fn(&str),
}

impl Surroundings {
    /// Applies to all clients that are created later. Only the first call counts.
    pub fn use_for_process(self) {
        OF_PROCESS.get_or_init(|| (self, Lapses::default()));
    }

    pub(super) fn of_process() -> Option<&'static Self> {
        OF_PROCESS.get().map(|(surroundings, _)| surroundings)
    }

    /// Returns the list of lapses for a new client. All clients of a command share one, so that the command
    /// waits for a frozen node only once.
    pub(super) fn lapses() -> Lapses {
        OF_PROCESS.get().map(|(_, lapses)| lapses.clone()).unwrap_or_default()
    }
}

/// Awaits a request, and tells the user if it takes long.
pub(super) async fn explaining_delay<T>(
    request: impl Future<Output = T>,
    awaited: impl FnOnce() -> String,
) -> T {
    let mut request = pin!(request);
    if let Some(surroundings) = Surroundings::of_process() {
        match timeout(LONG_WAIT, &mut request).await {
            Ok(result) => return result,
            Err(_) => (surroundings.on_wait)(&awaited()),
        }
    }
    request.await
}
