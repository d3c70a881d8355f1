//! Evidence that a council has ended one epoch in two ways: a history that conflicts with the reader's.

use std::path::{Path, PathBuf};

use jurat_council::CouncilHistory;
use jurat_pbft::{Epoch, ReplicaId};
use jurat_text::names;
use jurat_verify::rules::first_conflict;
use serde::Serialize;

use super::{Description, proves};
use crate::Failure;

/// The content of the evidence, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Conflict {
    /// The evidence file.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    file: PathBuf,
    /// True if the signatures were verified.
    verified: bool,
    /// The network's id.
    network: String,
    /// The epoch that has two ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    epoch: Option<u64>,
    /// The members that signed both ends, by their first voting keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    both: Option<Vec<String>>,
}

impl Conflict {
    pub(super) fn claimed(file: &Path, history: &CouncilHistory) -> Self {
        Self {
            file: file.into(),
            verified: false,
            network: history.genesis().network().to_string(),
            epoch: None,
            both: None,
        }
    }

    pub(super) fn verified(
        file: &Path,
        theirs: &CouncilHistory,
        ours: &CouncilHistory,
    ) -> Result<Self, Failure> {
        if theirs.genesis().network() != ours.genesis().network() {
            return Err(proves(file, "nothing under this council", &"it is the history of another network"));
        }
        let epoch = first_conflict(ours, theirs)
            .ok_or_else(|| proves(file, "nothing", &"the two histories agree"))?;

        let culprits = double_signers([ours, theirs], epoch).unwrap_or_default();
        let both =
            culprits.into_iter().filter_map(|id| Some(ours.seat(id)?.member.vote.to_string())).collect();
        Ok(Self { verified: true, epoch: Some(epoch.0), both: Some(both), ..Self::claimed(file, theirs) })
    }
}

/// Returns the members that certified both ends of an epoch. Certifying the same end twice accuses nobody.
fn double_signers(histories: [&CouncilHistory; 2], epoch: Epoch) -> Option<Vec<ReplicaId>> {
    let place = usize::try_from(epoch.0).ok()?;
    let one = &histories[0].steps().get(place)?.link.certificate;
    let other = &histories[1].steps().get(place)?.link.certificate;

    let has_signed_other = |id: &ReplicaId| other.signatures.iter().any(|(signer, _)| signer == id);
    (one.checkpoint != other.checkpoint)
        .then(|| one.signatures.iter().map(|(id, _)| *id).filter(has_signed_other).collect())
}

impl Description for Conflict {
    fn describe(&self) -> String {
        let file = names::shown(&self.file);
        let network = &self.network;
        let Some(epoch) = self.epoch else {
            return format!("{file}: a history of network {network}; it was not compared with another");
        };
        let both: String = self.both.iter().flatten().flat_map(|key| ["\n  signed both  ", key]).collect();
        format!(
            "{file}: epoch {epoch} has two ends, and this does not say which is true\n  network      {network}{both}"
        )
    }
}
