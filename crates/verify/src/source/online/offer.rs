//! One node's answer to a poll.

use std::time::{Duration, SystemTime};

use jurat_api::evidence::{COUNCIL_PATH, EvidenceQuery, parts};
use jurat_client::{Client, ClientError, Line, Request};
use jurat_council::CouncilHistory;
use jurat_log::{Checkpoint, Note};
use tokio::time::sleep;

use crate::{
    Anchor,
    rules::statement::unix_millis,
    source::lookup::{evidence::checkpoint_path, is_stale},
};

/// Time after which a node that owes evidence is also asked for its checkpoint alone, so that it doesn't count as silent.
const HEDGE: Duration = Duration::from_millis(700);

/// A node's unchecked account of its log.
pub(super) struct Offer {
    pub(super) history: Option<CouncilHistory>,
    pub(super) note: Option<Note>,
    /// The response to the reader's first questions, if one has come. It is empty if the node refused them.
    pub(super) evidence: Option<Vec<u8>>,
}

/// A checkpoint that the anchor accepts. The better one is the greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Head {
    pub(super) size: u64,
    pub(super) is_fresh: bool,
}

impl Offer {
    /// Asks a node for its history and checkpoint, with the reader's first questions if it may learn them. One that is
    /// compared with others has little time for those.
    pub(super) async fn fetch(
        node: &Client,
        anchor: Option<&Anchor>,
        opening: Option<&EvidenceQuery>,
        is_compared: bool,
    ) -> Result<Self, ClientError> {
        let Some(opening) = opening else { return Self::fetch_singly(node, anchor).await };
        let path = format!("/{}", opening.path());
        let together = async {
            let answer = node.send(Request::get(&path).optional()).await;
            let evidence = answer.ok().and_then(|answer| answer.success().ok()).unwrap_or_default();
            let offer = Self::in_evidence(evidence.into(), opening, anchor);
            if offer.is_accepted(anchor) {
                return Ok(offer);
            }
            // The single responses say best what is wrong with the node.
            Ok(Self { evidence: offer.evidence, ..Self::fetch_singly(node, anchor).await? })
        };
        let singly = async {
            sleep(Line::to(node.servers().preferred()).extend(HEDGE, 0)).await;
            Self::fetch_singly(node, anchor).await
        };
        tokio::select! {
            offer = Box::pin(together) => offer,
            offer = Box::pin(singly), if is_compared => offer,
        }
    }

    fn in_evidence(evidence: Vec<u8>, opening: &EvidenceQuery, anchor: Option<&Anchor>) -> Self {
        let part = |wanted: &str| parts(&evidence).find(|(path, _)| *path == wanted).map(|(_, body)| body);
        let history = match part(COUNCIL_PATH) {
            Some(json) => CouncilHistory::from_json(json).ok(),
            // A node that sends none claims to have the reader's own.
            None => anchor.and_then(Anchor::history).cloned(),
        };
        let note = part(checkpoint_path(opening)).and_then(|note| Note::parse(note).ok());
        Self { history, note, evidence: Some(evidence) }
    }

    async fn fetch_singly(node: &Client, anchor: Option<&Anchor>) -> Result<Self, ClientError> {
        let (history, certified) = tokio::join!(
            node.send(Request::get("/api/v1/council")),
            node.send(Request::get("/checkpoint?certified"))
        );
        let mut offer = Self {
            history: history.ok().and_then(|answer| CouncilHistory::from_json(&answer.body).ok()),
            note: Note::parse(&certified?.body).ok(),
            evidence: None,
        };
        // Only the other checkpoint has the cosignatures of outside witnesses, and a published copy may have no other.
        if !offer.is_accepted(anchor) {
            offer.note = Note::parse(&node.send(Request::get("/checkpoint")).await?.body).ok().or(offer.note);
        }
        Ok(offer)
    }

    /// Returns whether the source has shown by its evidence that it is a node, if it was asked for any.
    pub(super) fn has_evidence(&self) -> Option<bool> {
        Some(parts(self.evidence.as_ref()?).next().is_some())
    }

    /// Returns true if the anchor accepts the checkpoint, once it has learnt the offered history.
    fn is_accepted(&self, anchor: Option<&Anchor>) -> bool {
        let mut anchor = anchor.cloned();
        if let Some((anchor, history)) = anchor.as_mut().zip(self.history.clone()) {
            let _ = anchor.extend(history);
        }
        self.head(anchor.as_ref()).is_some()
    }

    pub(super) fn head(&self, anchor: Option<&Anchor>) -> Option<Head> {
        let note = self.note.as_ref()?;
        let checkpoint = Checkpoint::parse(note.text()).ok()?;
        let size = checkpoint.size().value();
        // A size that nobody can check is no reason to leave the user's order.
        let Some(anchor) = anchor else { return Some(Head { size: 0, is_fresh: true }) };
        if !anchor.has_origin(checkpoint.origin().as_str())
            || self.history.as_ref().is_some_and(|history| is_foreign(history, anchor))
        {
            return None;
        }

        // Nobody cosigns the checkpoint of an empty log.
        if size == 0 {
            return Some(Head { size, is_fresh: anchor.size_at_last_change().is_none() });
        }
        let recency = anchor.recency(&anchor.endorse(note).ok()?.0);
        let is_old = recency.time.is_some_and(|time| is_stale(time, unix_millis(SystemTime::now())));
        Some(Head { size, is_fresh: !is_old && recency.superseded.is_none() })
    }
}

pub(super) fn is_foreign(history: &CouncilHistory, anchor: &Anchor) -> bool {
    anchor.history().is_some_and(|known| known.genesis().network() != history.genesis().network())
}
