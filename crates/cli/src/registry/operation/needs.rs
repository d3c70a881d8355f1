//! The signatures that an operation still needs, as far as its federation is known.

use data_encoding::HEXLOWER;
use jurat_client::registry_json::FederationShown;
use jurat_crypto::VerifyingKey;
use jurat_trust::{Act, Action, NewTeam};
use serde::Serialize;

use super::file::OperationFile;
use crate::shared::keys::key_names::KeyNames;

/// A group of keys, some of which must sign.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct Need {
    /// The keys whose signatures are needed: `admin`, a team, or new keys; without `--node` or `--log`, only the
    /// keys that the operation itself contains.
    who: String,
    /// Number of keys that must sign.
    needed: usize,
    /// Number of keys that have signed.
    signed: usize,
    /// The keys that have not signed.
    missing: Vec<String>,
    /// The keys that have signed, in hex.
    #[serde(skip)]
    signers: Vec<String>,
}

impl Need {
    fn of(who: String, needed: usize, keys: Vec<String>, signers: &[String]) -> Self {
        let (signed, missing): (Vec<_>, Vec<_>) = keys.into_iter().partition(|key| signers.contains(key));
        Self { who, needed, signed: signed.len(), missing, signers: signed }
    }

    /// Returns true if this key is in the group and has signed.
    pub(super) fn has(&self, key: &str) -> bool {
        self.signers.iter().any(|signer| signer == key)
    }

    pub(super) fn into_missing(self) -> Vec<String> {
        self.missing
    }

    /// Returns true if enough keys have signed.
    pub(super) const fn is_met(&self) -> bool {
        self.signed >= self.needed
    }

    /// Returns true if a signature by this key would help.
    pub(super) fn waits_for(&self, key: &str) -> bool {
        !self.is_met() && self.missing.iter().any(|missing| missing == key)
    }

    pub(super) fn describe(&self, names: &KeyNames) -> String {
        let Self { who, needed, signed, missing, .. } = self;
        let mut text = format!("{who}: {signed} signed, {needed} must");
        if !self.is_met() {
            text += &missing
                .iter()
                .map(|key| format!("\n    not yet {}", names.describe(key)))
                .collect::<String>();
        }
        text
    }
}

/// Returns the groups of keys that must sign the operation. Without the federation, only the keys in the
/// operation itself are known.
pub(super) fn needs(file: &OperationFile, federation: Option<&FederationShown>) -> Vec<Need> {
    let signers = file.signers();
    let hex = |keys: &[VerifyingKey]| keys.iter().map(|key| HEXLOWER.encode(key.as_bytes())).collect();
    let all = |who: &str, keys: &[VerifyingKey]| Need::of(who.into(), keys.len(), hex(keys), &signers);
    let brought = |team: &NewTeam| all(&format!("team {}", team.id), team.keys.keys());
    let mut needs = Vec::new();
    let mut teams = Vec::new();
    let admins_sign = match &file.operation().act {
        Act::Register(registration) => {
            needs.push(all("admin", registration.admin.keys()));
            needs.extend(registration.teams.iter().map(brought));
            false
        }
        Act::RotateKey(rotation) => {
            needs.push(all("old and new key", &[rotation.old, rotation.new]));
            false
        }
        Act::RevokeKey { key, .. } if !file.has_federation() => {
            needs.push(all("the key itself", &[*key]));
            false
        }
        Act::AddTeam(team) => {
            needs.push(brought(team));
            true
        }
        Act::ChangeKeys { add, .. } if !add.is_empty() => {
            needs.push(all("new keys", add));
            true
        }
        Act::AddAttestors { keys } => {
            needs.push(all("new keys", keys));
            true
        }
        Act::Propose(draft) => {
            if let Ok(Some(Action::Recover(recovery))) = draft.obeyed() {
                needs.push(all("new admin keys", recovery.admin.keys()));
            }
            teams.push(&draft.team);
            true
        }
        Act::Approve { teams: approving, .. } => {
            teams.extend(approving);
            true
        }
        Act::Witness { team, .. } => {
            teams.push(team);
            true
        }
        _ => true,
    };
    if let Some(federation) = federation {
        if admins_sign {
            let keys = federation.admin_keys.clone();
            needs.push(Need::of("admin".into(), federation.threshold.into(), keys, &signers));
        }
        for team in federation.teams.iter().filter(|team| teams.contains(&&team.id)) {
            let who = format!("team {}", team.id);
            needs.push(Need::of(who, team.threshold.into(), team.keys.clone(), &signers));
        }
    }
    needs
}
