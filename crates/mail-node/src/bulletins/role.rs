//! A node's role as a member or a guest, and the checks of whether it may send.

use std::sync::Arc;

use jurat_council::CouncilHistory;
use jurat_crypto::VerifyingKey;
use jurat_engine::{Clock, Commitments, Handle};
use jurat_member::ClockProblem;
use jurat_store::LogReader;

use crate::guest::Guest;

/// Difference to the other members' clocks from which they refuse this node's letters and posts, in milliseconds.
const MAX_OFFSET: u64 = 120_000;

/// A node's place in the network.
#[derive(Clone)]
pub enum NodeRole {
    /// A member of the council, with its running engine.
    Member(Arc<Handle>),
    /// A guest, which visits the members.
    Guest(Arc<Guest>),
}

impl NodeRole {
    pub(super) fn member(&self) -> Option<&Handle> {
        if let Self::Member(member) = self { Some(member) } else { None }
    }

    pub(super) fn guest(&self) -> Option<&Guest> {
        if let Self::Guest(guest) = self { Some(guest) } else { None }
    }

    pub(super) fn clock(&self) -> Clock {
        match self {
            Self::Member(member) => member.clock,
            Self::Guest(guest) => guest.clock,
        }
    }

    pub(super) fn history(&self) -> Arc<CouncilHistory> {
        match self {
            Self::Member(member) => member.history.borrow().clone(),
            Self::Guest(guest) => guest.history.borrow().clone(),
        }
    }

    pub(super) fn log(&self) -> &LogReader {
        match self {
            Self::Member(member) => &member.reader,
            Self::Guest(guest) => guest.following.log(),
        }
    }

    /// Returns access to the log. A guest's commitments reach it through visits.
    pub(super) fn commitments(&self) -> Commitments {
        match self {
            Self::Member(member) => member.commitments(),
            Self::Guest(guest) => Commitments::read_only(guest.following.log().clone()),
        }
    }

    pub(super) fn report_disk_failure(&self, message: String) {
        match self {
            Self::Member(member) => member.report_disk_failure(message),
            Self::Guest(guest) => drop(guest.failure.send_replace(Some(message))),
        }
    }

    /// Refuses to act in gates without a current log.
    pub(super) fn check_log(&self) -> Result<(), String> {
        self.guest().map_or(Ok(()), Guest::check_log)
    }

    /// Returns true if a key had a seat and has none any more. An unknown key may be one that has just joined.
    pub(super) fn has_left(&self, key: &VerifyingKey) -> bool {
        let history = self.history();
        let mut seats = history.seats().filter(|seat| seat.member.link.key() == key).peekable();
        seats.peek().is_some() && seats.all(|seat| seat.left.is_some())
    }

    /// Returns true if this node, which has this key, has left the council and is not a guest.
    pub(super) fn is_former_member(&self, own: &VerifyingKey) -> bool {
        self.member().is_some_and(|member| member.detail().is_former_member() || self.has_left(own))
    }

    /// Refuses to send while the others would take it for expired or dated ahead, or turn this node away. A member that has
    /// lost its log refuses too, since it may have forgotten a theft.
    pub(super) fn check_sending(&self, own: &VerifyingKey) -> Result<(), String> {
        if self.is_former_member(own) {
            return Err("nothing was sent: this node has left the council".into());
        }
        if let Some(refusal) = self.guest().and_then(|guest| guest.following.contacts().refusal()) {
            return Err(format!("nothing was sent: {refusal}"));
        }
        if self
            .member()
            .is_some_and(|member| member.detail().status.recovery.copying.as_deref() == Some("entries"))
        {
            return Err(
                "nothing was sent: this node is still copying the log, which may report a key as stolen"
                    .into(),
            );
        }
        match self.member().and_then(|member| member.detail().clock) {
            Some(trouble @ ClockProblem::OffMembers { offset, .. }) if offset.unsigned_abs() > MAX_OFFSET => {
                Err(format!("nothing was sent: {trouble}"))
            }
            _ => Ok(()),
        }
    }
}
