//! The state that the steps of one command share: the settings, the nodes that it knows, and its views of their logs.

use std::{
    collections::BTreeMap,
    ffi::{OsStr, OsString},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use jurat_client::{Client, KnownNodes, Notice, is_url};
use jurat_council::CouncilHistory;
use jurat_verify::{Anchor, Location};

use crate::{
    Failure,
    shared::{
        defaults::{Defaults, Invocation},
        history::{history_at, read_history},
        memory::Memories,
        network::{tell_once, tell_wait},
        target::Sighting,
    },
};

/// Time limit for a connection through a proxy, such as a circuit of Tor.
pub(crate) const TIMEOUT: Duration = Duration::from_mins(1);

/// A command's access to nodes. Clones share everything. The default one has no settings, and knows no nodes
/// but those that it is given.
#[derive(Debug, Clone, Default)]
pub(crate) struct Context {
    settings: Arc<Defaults>,
    invocation: Arc<Invocation>,
    sightings: Arc<Mutex<BTreeMap<OsString, Sighting>>>,
    known: Arc<KnownNodes>,
    /// One location for each list of nodes. Each polls when its view is first needed.
    locations: Arc<Mutex<Vec<Location>>>,
    memories: Arc<Memories>,
}

impl Context {
    pub(crate) fn new(settings: Defaults, invocation: Invocation, known: KnownNodes) -> Self {
        Self {
            settings: settings.into(),
            invocation: invocation.into(),
            known: known.into(),
            ..Self::default()
        }
    }

    pub(crate) fn settings(&self) -> &Defaults {
        &self.settings
    }

    pub(crate) fn invocation(&self) -> &Invocation {
        &self.invocation
    }

    /// Holds an anchor's sources to the largest checkpoint so far, if its log is pinned.
    pub(crate) fn remembering(&self, anchor: Anchor) -> Anchor {
        match self.settings.pin_of(&anchor, false) {
            Ok(Some((_, pin))) => self.memories.attach(anchor, pin),
            _ => anchor,
        }
    }

    pub(crate) fn save_memories(&self) {
        self.memories.save();
    }

    /// Returns the sources that were compared with the pins so far.
    pub(super) fn sightings(&self) -> MutexGuard<'_, BTreeMap<OsString, Sighting>> {
        self.sightings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a client of some nodes and their spares. It asks those last that have lagged, failed or been silent.
    /// Anything that is to be published goes through [`council`](Self::council) or [`writer`](Self::writer) instead.
    pub(crate) fn client(&self, nodes: &str, timeout: Duration) -> Result<Client, Failure> {
        let client = Client::new(nodes, timeout)?;
        Ok(client.among(client.servers().clone().with_known(nodes, &self.known, tell)))
    }

    /// Returns the log at some nodes, with the command's view of it.
    pub(crate) fn location(&self, nodes: &str) -> Result<Location, Failure> {
        self.location_of(&self.client(nodes, TIMEOUT)?)
    }

    /// Like [`location`](Self::location), for the nodes of a client.
    pub(crate) fn location_of(&self, client: &Client) -> Result<Location, Failure> {
        let mut locations = self.locations.lock().unwrap_or_else(PoisonError::into_inner);
        let is_same =
            |known: &&Location| known.client().is_ok_and(|known| known.servers().is_same(client.servers()));
        if let Some(known) = locations.iter().find(is_same) {
            return Ok(known.clone());
        }
        let location = Location::of_client(client)?.keeping_view();
        locations.push(location.clone());
        Ok(location)
    }

    /// Returns true if some nodes have answered a poll.
    pub(crate) fn has_polled(&self) -> bool {
        self.locations.lock().unwrap_or_else(PoisonError::into_inner).iter().any(Location::has_view)
    }

    /// Makes the next step poll again, for a command that watches a log.
    pub(crate) fn expire_views(&self) {
        for location in &*self.locations.lock().unwrap_or_else(PoisonError::into_inner) {
            location.expire_view(0);
        }
    }

    /// Like [`read_history`], with failover to the nodes that the command knows.
    pub(crate) fn history(&self, place: impl AsRef<OsStr>) -> Result<CouncilHistory, Failure> {
        match place.as_ref().to_str().filter(|text| is_url(text)) {
            Some(nodes) => history_at(self, nodes),
            None => read_history(place),
        }
    }
}

fn tell(notice: Notice<'_>) {
    match notice {
        Notice::Waiting(awaited) => tell_wait(awaited),
        Notice::StillWaiting(awaited) => tell_once(&format!("waiting for {awaited}")),
        Notice::StandIn(node) => tell_once(&format!("{node} answers in place of the node that you named")),
        Notice::LeftOut(node) => {
            tell_once(&format!("{node} didn't show its checkpoint in time, so it was not compared"));
        }
    }
}
