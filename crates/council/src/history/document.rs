//! `council.json`, a council's history for programs and people. Only the genesis and the steps are
//! authoritative; the other fields make them readable and must agree with them.

use data_encoding::BASE64;
use jurat_pbft::{Epoch, ReplicaId};
use serde::{Deserialize, Serialize};

use super::{CouncilHistory, EpochStep, HistoryError, MAX_HISTORY_BYTES, StepError};
use crate::{Genesis, LayoutError};

/// Content of `council.json`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document {
    /// Id of the network in hex, derived from the genesis.
    network: String,
    genesis: Genesis,
    /// All epochs after the first.
    epochs: Vec<LaterEpoch>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct LaterEpoch {
    epoch: u64,
    /// Size of the log at the beginning of the epoch. Its members sign larger checkpoints.
    after_size: u64,
    /// Last sequence of the previous epoch.
    after_sequence: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    joined: Option<Named>,
    /// Present in place of `joined` if a solo log grew.
    #[serde(skip_serializing_if = "Option::is_none")]
    invited: Option<Vec<Named>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    left: Option<Named>,
    #[serde(skip_serializing_if = "Option::is_none")]
    rejoined: Option<Named>,
    /// Present if the member rejoined after a disaster.
    #[serde(skip_serializing_if = "Option::is_none")]
    disaster: Option<bool>,
    /// Names of the members, ordered by id.
    members: Vec<String>,
    /// The step that began the epoch, in base64.
    step: String,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Named {
    id: u16,
    name: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    http: Option<String>,
}

impl CouncilHistory {
    /// Writes the history as in `council.json` and `GET /api/v1/council`.
    #[must_use]
    pub fn to_json(&self) -> String {
        let mut json = serde_json::to_string_pretty(&self.document()).unwrap_or_default();
        json.push('\n');
        json
    }

    /// Parses `council.json` and verifies every step from the genesis on.
    pub fn from_json(json: &[u8]) -> Result<Self, HistoryError> {
        Self::read_json(json, |history, step| history.push(step).map(drop))
    }

    /// Parses a `council.json` that this node has already verified and stored. An old one may lack proofs
    /// that are required from others.
    pub fn from_kept_json(json: &[u8]) -> Result<Self, HistoryError> {
        Self::read_json(json, |history, step| history.push_executed(step).map(drop))
    }

    fn read_json(
        json: &[u8],
        push: impl Fn(&mut Self, EpochStep) -> Result<(), StepError>,
    ) -> Result<Self, HistoryError> {
        if json.len() > MAX_HISTORY_BYTES {
            return Err(HistoryError::TooLarge(json.len()));
        }
        let document: Document = serde_json::from_slice(json)?;
        let mut history = Self::new(document.genesis.clone())?;
        for later in &document.epochs {
            let epoch = history.epoch();
            let step = BASE64
                .decode(later.step.as_bytes())
                .map_err(|error| LayoutError::Text(error.to_string(), "base64"))
                .and_then(|bytes| EpochStep::decode(&bytes))
                .map_err(|error| HistoryError::Layout(epoch, error))?;
            push(&mut history, step).map_err(|error| HistoryError::Step(epoch, Box::new(error)))?;
        }
        if history.document() == document { Ok(history) } else { Err(HistoryError::Altered) }
    }

    fn document(&self) -> Document {
        let epochs = (1..).map(Epoch).zip(&self.steps).map(|(epoch, step)| self.later_epoch(epoch, step));
        Document {
            network: self.genesis.network().to_string(),
            genesis: self.genesis.clone(),
            epochs: epochs.collect(),
        }
    }

    fn later_epoch(&self, epoch: Epoch, step: &EpochStep) -> LaterEpoch {
        let named = |id: ReplicaId| {
            self.seat(id).map(|seat| Named {
                id: id.0,
                name: seat.member.name.to_string(),
                http: seat.http.as_ref().map(ToString::to_string),
            })
        };
        let mut newcomers =
            self.seats().filter(|seat| seat.joined == epoch).filter_map(|seat| named(seat.id));
        let (joined, invited) = match step.change.invited_at() {
            Some(_) => (None, Some(newcomers.collect())),
            None => (newcomers.next(), None),
        };
        let left = step.link.change.leaves().and_then(named);
        LaterEpoch {
            epoch: epoch.0,
            after_size: step.size.value(),
            after_sequence: step.link.sequence().0,
            joined,
            invited,
            left,
            rejoined: step.change.rejoin().and_then(|rejoin| named(rejoin.id)),
            disaster: step.change.rejoin().and_then(|rejoin| rejoin.is_disaster.then_some(true)),
            members: self.members_of(epoch).map(|seat| seat.member.name.to_string()).collect(),
            step: BASE64.encode(&step.encode()),
        }
    }
}
