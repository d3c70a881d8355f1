//! The nodes with which this one exchanges mail, and their names: the members and the guests.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use data_encoding::HEXLOWER;
use jurat_council::CouncilHistory;
use jurat_crypto::VerifyingKey;
use jurat_engine::Known;
use jurat_mail::{BulletinExchange, GuestStanding};
use jurat_pbft::{Epoch, Now};
use jurat_trust::{FederationId, KeyStanding, Registry, Status};

use super::{
    ExchangeThread, NodeRole,
    thefts::{LoggedThefts, reports_theft},
};

/// Interval at which the guests are compared with the registry, in milliseconds.
const LOOK_MILLIS: u64 = 500;

/// The company as the exchange last heard of it.
#[derive(Default)]
pub(super) struct MailPeers {
    /// A member's links.
    links: Option<Arc<Known>>,
    epoch: Option<Epoch>,
    look_at: u64,
    guests: BTreeMap<VerifyingKey, String>,
    dismissed: BTreeSet<[u8; 32]>,
    stolen: BTreeSet<[u8; 32]>,
    /// The names under which this node knew the guests whose keys are stolen.
    stolen_guests: BTreeMap<[u8; 32], String>,
    logged_thefts: LoggedThefts,
}

impl MailPeers {
    pub(super) const fn stolen(&self) -> &BTreeSet<[u8; 32]> {
        &self.stolen
    }

    pub(super) fn has_guest(&self, key: &VerifyingKey) -> bool {
        self.guests.contains_key(key)
    }

    /// Tells the exchange of a change of the council.
    pub(super) fn update_council(
        &mut self,
        standing: &NodeRole,
        name: &str,
        exchange: &mut BulletinExchange,
        now: Now,
    ) {
        let history = standing.history();
        let is_new_epoch = self.epoch.replace(history.epoch()) != Some(history.epoch());
        if is_new_epoch {
            let former = history.seats().filter(|seat| seat.left.is_some());
            exchange.set_former_members(former.map(|seat| *seat.member.link.key()));
        }

        match standing {
            NodeRole::Member(member) => {
                let all = member.peers.all();
                if self.links.replace(all.clone()).is_none_or(|known| !Arc::ptr_eq(&known, &all)) {
                    let others =
                        all.iter().filter(|(_, peer)| peer.is_member()).map(|(id, peer)| (id, peer.link_key));
                    exchange.set_council(all.own_id(), &others.collect(), now);
                }
            }
            NodeRole::Guest(guest) => {
                if is_new_epoch {
                    let members =
                        history.members_of(history.epoch()).map(|seat| (seat.id, *seat.member.link.key()));
                    exchange.set_hosts(&members.collect(), name, guest.has_log, now);
                }
            }
        }
    }

    /// Brings the guests and the thefts up to date. Only an `exact` update waits for the registry, or comes before its time.
    pub(super) fn update_guests(
        &mut self,
        standing: &NodeRole,
        exact: bool,
        exchange: &mut BulletinExchange,
        now: Now,
    ) {
        if !exact && now.elapsed < self.look_at {
            return;
        }
        self.look_at = now.elapsed + LOOK_MILLIS;

        if let Some(member) = standing.member() {
            let history = standing.history();
            let mut judge = |registry: &Registry| {
                exchange.judge_guests(|key| guest_standing(registry, &history, key));
                exchange.judge_thefts(|key| reports_theft(&registry.key_report(&key.into())));
            };
            if exact {
                judge(&member.registry.read().registry);
            } else if let Some(seen) = member.registry.glance() {
                judge(&seen.registry);
            }
        }
        exchange.judge_thefts(|key| self.logged_thefts.has(standing.log(), key));

        self.guests = exchange.guest_names();
        self.dismissed = exchange.dismissed_guests();
        self.stolen = exchange.stolen_keys();
        let named = |key: &[u8; 32]| Some((*key, exchange.remembered_name(key)?.to_owned()));
        self.stolen_guests = self.stolen.iter().filter_map(named).collect();
    }
}

/// Returns the standing of a key as a guest, if a federation has registered it.
pub(crate) fn guest_standing(
    registry: &Registry,
    history: &CouncilHistory,
    key: &VerifyingKey,
) -> Option<GuestStanding> {
    let report = registry.key_report(&key.into());
    let federation = report.federation?;
    let works = matches!(report.standing, KeyStanding::InUse | KeyStanding::InGrace(_));
    let counts = federation.admitted || is_replacing_server(registry, history, &federation.id);
    Some(if works && counts && federation.status == Status::Active && !was_replaced(history, key) {
        GuestStanding::Vouched(federation.id.to_string())
    } else {
        GuestStanding::Dismissed
    })
}

/// Returns true if another node has taken a key's seat. Theft is the usual reason, and the key may not be retired yet.
fn was_replaced(history: &CouncilHistory, key: &VerifyingKey) -> bool {
    let left = history.seat_with_link(key).and_then(|seat| seat.left);
    left.is_some_and(|left| history.seats().any(|successor| successor.joined == left))
}

/// Returns true if a federation's member was replaced under its name, and no other federation has taken the new key.
/// Only the node that replaces a member can have its name.
fn is_replacing_server(registry: &Registry, history: &CouncilHistory, federation: &FederationId) -> bool {
    history.members_of(history.epoch()).any(|present| {
        let namesakes = history.seats().filter(|seat| seat.member.name == present.member.name);
        namesakes.filter_map(|seat| registry.seat_holder(&seat.member.link.key().into())).last()
            == Some(federation)
    })
}

impl ExchangeThread {
    /// Returns true if a key is reported stolen, or was a member's or a guest's and is neither any more.
    pub(super) fn has_left(&self, key: &VerifyingKey) -> bool {
        self.is_stolen(key)
            || self.peers.dismissed.contains(key.as_bytes())
            || self.standing.has_left(key) && !self.peers.has_guest(key)
    }

    pub(super) fn is_stolen(&self, key: &VerifyingKey) -> bool {
        self.peers.stolen.contains(key.as_bytes())
    }

    pub(super) fn name_of_member(&self, key: &VerifyingKey) -> String {
        let seated = || Some(self.standing.history().seat_with_link(key)?.member.name.to_string());
        let own = || (*key == self.own).then(|| self.name.clone());
        let name = self.peers.guests.get(key).cloned().or_else(own).or_else(seated);
        name.unwrap_or_else(|| HEXLOWER.encode(key.as_bytes()))
    }

    /// Returns the name of a key's rightful owner, if the key is reported stolen.
    pub(super) fn stolen_key_of(&self, key: &VerifyingKey) -> Option<String> {
        let guest = self.peers.stolen_guests.get(key.as_bytes());
        self.is_stolen(key).then(|| guest.cloned().unwrap_or_else(|| self.name_of_member(key)))
    }
}
