//! The proof that a node's key is gone. A source asks for it before sealing a tip to that key.
//!
//! Only facts that never change back count: a theft, the end of a seat, a revocation and a dissolution. So a node that
//! shows an old checkpoint can hide that a key is gone, but can't make a working key look gone.

use std::{sync::Arc, time::SystemTime};

use jurat_api::registry_json::{AsOf, KeyQuery, KeyShown};
use jurat_council::CouncilHistory;
use jurat_crypto::VerifyingKey;
use jurat_log::Checkpoint;
use jurat_trust::{KeyReport, KeyStanding, OrderedTime, Revoker, Status};

use crate::{
    Anchor, Failure, Source,
    rules::keys::records::Records,
    source::{
        SharedSource,
        lookup::{Lookup, Node},
        tiles::Tiles,
    },
};

/// The reason why a key must get no mail, the gravest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum KeyLoss {
    /// The key is reported stolen, or has revoked itself.
    Stolen,
    /// Another node has taken the key's seat.
    Replaced,
    /// The key's seat has ended without a successor. Its node may have become a guest.
    Left,
    /// The key is retired, or its federation dissolved. That ends a guest, but not a member.
    Dismissed,
}

impl KeyLoss {
    /// Returns the way in which a key has lost its seat, if it has.
    #[must_use]
    pub fn by_history(history: &CouncilHistory, key: &VerifyingKey) -> Option<Self> {
        if history.members_of(history.epoch()).any(|seat| seat.member.link.key() == key) {
            return None;
        }
        let seat = history.seat_with_link(key)?;
        Some(if history.seats().any(|other| Some(other.joined) == seat.left) {
            Self::Replaced
        } else {
            Self::Left
        })
    }

    /// Returns what a source proves about a key from the log of this council. Fails if it proves nothing either way,
    /// or nothing recent. It reads the whole log only if it `may_replay`, and the source claims a theft.
    pub fn by_log(
        source: impl Source,
        history: &CouncilHistory,
        key: &VerifyingKey,
        may_replay: bool,
    ) -> Result<Option<Self>, Failure> {
        let source: SharedSource = Arc::new(source);
        let failure = match recorded(&source, &Anchor::from(history.clone()), key) {
            Ok((report, staleness)) => return Self::unless_stale(&report, staleness),
            Err(failure) => failure,
        };
        let claims_theft = || {
            let said: Result<AsOf<KeyShown>, _> =
                Node::new(source.clone()).get(&KeyQuery::Key(key.into()).path());
            said.is_ok_and(|said| reports_theft(said.answer.stolen_since.is_some(), said.answer.revoked_by))
        };
        if !may_replay || !claims_theft() {
            return Err(failure);
        }
        Self::replay(source, history, key).map_err(|failure| {
            failure.about(&"it says that the key is reported stolen, but doesn't prove that")
        })
    }

    /// Like [`by_log`](Self::by_log), from the whole log. Under rules before the fifth, there is no other proof.
    pub fn by_whole_log(
        source: impl Source,
        history: &CouncilHistory,
        key: &VerifyingKey,
    ) -> Result<Option<Self>, Failure> {
        Self::replay(Arc::new(source), history, key)
    }

    /// Returns the time at which a key was rotated or revoked, by its record or else by the whole log.
    pub fn since(
        source: impl Source,
        history: &CouncilHistory,
        key: &VerifyingKey,
    ) -> Result<Option<OrderedTime>, Failure> {
        let source: SharedSource = Arc::new(source);
        let (report, _) = recorded(&source, &Anchor::from(history.clone()), key)
            .or_else(|_| replayed(source, history, key))?;
        Ok(match report.standing {
            KeyStanding::InGrace(end) | KeyStanding::Revoked(end) => Some(end.revoked_at),
            KeyStanding::Unknown | KeyStanding::InUse => None,
        })
    }

    fn replay(
        source: SharedSource,
        history: &CouncilHistory,
        key: &VerifyingKey,
    ) -> Result<Option<Self>, Failure> {
        let (report, staleness) = replayed(source, history, key)?;
        Self::unless_stale(&report, staleness)
    }

    /// A key's end counts at any age, but an all-clear only if it is recent.
    fn unless_stale(report: &KeyReport, staleness: Option<String>) -> Result<Option<Self>, Failure> {
        match (Self::by_report(report), staleness) {
            (None, Some(staleness)) => Err(Failure::Stale(staleness)),
            (gone, _) => Ok(gone),
        }
    }

    fn by_report(report: &KeyReport) -> Option<Self> {
        if reports_theft(report.stolen_since.is_some(), report.revoked_by) {
            return Some(Self::Stolen);
        }
        let is_dissolved =
            report.federation.as_ref().is_some_and(|holder| holder.status == Status::Dissolved);
        (is_dissolved || matches!(report.standing, KeyStanding::Revoked(_))).then_some(Self::Dismissed)
    }
}

fn reports_theft(has_date: bool, revoked_by: Option<Revoker>) -> bool {
    has_date || revoked_by == Some(Revoker::Itself)
}

/// Like [`recorded`], from the whole log.
fn replayed(
    source: SharedSource,
    history: &CouncilHistory,
    key: &VerifyingKey,
) -> Result<(KeyReport, Option<String>), Failure> {
    let lookup = Lookup::replay(source, &Anchor::from(history.clone()), history)?;
    let log =
        lookup.replayed().ok_or_else(|| Failure::Incomplete("it gives no proof about the key".into()))?;
    Ok((log.registry.key_report(&key.into()), lookup.present_staleness()))
}

/// Returns a key's standing by its record, with a warning if that is stale. This reads no tiles, so it suits a slow link.
fn recorded(
    source: &SharedSource,
    anchor: &Anchor,
    key: &VerifyingKey,
) -> Result<(KeyReport, Option<String>), Failure> {
    let note = Tiles::new(source.clone()).newest(|note| anchor.endorse(note).is_ok())?;
    let (endorsement, _) = anchor.endorse(&note)?;
    if !endorsement.extensions_agreed {
        return Err(Failure::incomplete(jurat_log::Failed::NotAgreed));
    }
    let recency = anchor.recency(&endorsement);
    let staleness = recency.staleness_of_saved_proof(SystemTime::now());
    let as_of = recency.by_present_council();
    let checkpoint: Checkpoint = endorsement.checkpoint;
    let node = Node::new(source.clone());
    let records = Records::new(checkpoint.clone(), move |subject| node.proof(subject, &checkpoint));
    let report = records.report(&key.into(), as_of);
    Ok((report.ok_or_else(|| Failure::Incomplete("it gives no proof about the key".into()))?, staleness))
}
