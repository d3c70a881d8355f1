//! Refusals of settings that are out of range, contradict each other, or would put a log at risk.

use std::path::Path;

use jurat_client::check_private_url;
use jurat_link::check_private;

use super::{Config, ConfigError};
use crate::{
    DataError,
    directory::{layout::SETTINGS, restored::Restored},
    on_disk::is_unused,
};

impl Config {
    /// Returns the reason why no node could run with these settings, if there is one.
    pub(super) fn mistake(&self) -> Option<&'static str> {
        let Self { follow, peer, mail, http, .. } = self;
        if mail.guest && follow.is_none() || mail.without_log && !mail.guest {
            return Some("mail.guest is for a node that follows a log, and mail.without_log for a guest");
        }
        if !matches!(peer.as_ref().and_then(|peer| peer.timeout), None | Some(1..=30)) {
            return Some("peer.timeout is a number of seconds from 1 to 30");
        }
        if !(1..=86_400).contains(&http.witness_interval) {
            return Some("http.witness_interval is a number of seconds from 1 to 86400");
        }
        match (follow, peer) {
            (None, None) => Some("[peer] is missing: where the other members reach this one"),
            (Some(_), Some(_)) => Some("a node that follows a log has no [peer]: remove one of the two"),
            _ => None,
        }
    }

    /// Refuses a solo log's settings if they ask for a synchronous copy that it can't have.
    pub fn check_synchronous(&self, dir: &Path) -> Result<(), ConfigError> {
        if self.synchronous() != Some(true) || self.is_synchronous() {
            return Ok(());
        }
        let reason = "a solo log can't have both publish.synchronous and http.checkpoint_policy, whose copy waits for the \
                      witnesses: remove the policy, or set 'synchronous = false' if a lost disk may lose the latest receipts";
        Err(ConfigError::Kind { path: dir.join(SETTINGS), reason })
    }

    /// Refuses a solo log without its data: nobody could tell it that it has signed before.
    ///
    /// Unused data that was created in `dir` counts too, since a first start may name another place.
    pub fn check_data(&self, dir: &Path) -> Result<(), DataError> {
        Restored::check(self)?;
        let is_new = |data: &Path| is_unused(data) && data.join("format").exists();
        if !self.needs_data || !is_unused(&self.data) || is_new(&self.data) || is_new(&dir.join("data")) {
            return Ok(());
        }
        Err(DataError::Refused(format!(
            "{} has no data, and this is a solo log: don't start it without its data, or its key contradicts itself. \
             Mount the volume, or see docs/recovery.md, \"A solo log\"",
            self.data.display()
        )))
    }

    /// Refuses the public addresses in the settings of a private-only node. Others are refused when they are dialled.
    pub fn check_private(&self) -> Result<(), ConfigError> {
        let mut addresses = vec![("http.listen", self.http.listen.to_string())];
        addresses.extend(self.outgoing.proxy.map(|proxy| ("outgoing.proxy", proxy.to_string())));
        if let Some(peer) = &self.peer {
            addresses.push(("peer.listen", peer.listen.to_string()));
            addresses.extend(peer.announce.iter().map(|address| ("peer.announce", address.to_string())));
            addresses.extend(peer.addresses.values().map(|address| ("peer.addresses", address.clone())));
        }

        for (key, address) in addresses {
            let host = address.rsplit_once(':').map_or(&*address, |(host, _)| host);
            check_private(host).map_err(|error| ConfigError::Outgoing(format!("{key}: {error}")))?;
        }
        let bucket = self.publish.as_ref().and_then(|publish| publish.to.to_str()).unwrap_or_default();
        check_private_url(bucket).map_err(|error| ConfigError::Outgoing(format!("publish.to: {error}")))
    }
}
