//! Descriptions of operations in words, for their signers.

use jurat_client::time::rfc3339;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_pbft::Evidence;
use jurat_trust::{
    Act, Action, ActionType, Admission, BULLETIN_PRICE, Draft, FederationId, KeyBytes, KeySet, Operation,
    OrderedTime, RulesVersion, Settings, TeamId, WitnessRule, WriterSetting,
};

use crate::registry::payload::document_in;

/// Like [`describe`], with the distinctions that the fixed words of a file don't make.
pub(super) fn explain(operation: &Operation) -> Vec<String> {
    let mut lines = describe(operation);
    match &operation.act {
        Act::Propose(draft) => {
            if let Some(effect) = resolution_in_words(&draft.action, draft.payload()) {
                lines.pop();
                lines.push(format!("once approved: {effect}"));
            } else if let Some(digest) = document_in(draft.payload()) {
                lines.pop();
                lines.push(format!("names the document with SHA-256 {digest}; recorded only"));
            }
        }
        // One rejection does not end a vote.
        Act::Reject { .. } => lines[0] = lines[0].replace(", which ends it", ""),
        Act::RevokeKey { terms, .. } => {
            if terms.stolen_since().is_some() {
                lines[0] = lines[0].replace(" revokes a key", " revokes a stolen key");
                lines.push("readers are warned of what it signed since then".into());
            } else if operation.as_self_revocation().is_some() {
                lines.push("it counts as stolen: readers are warned of all that it signed".into());
            } else {
                lines[0] = lines[0].replace(" revokes ", " retires ");
                lines.push("this casts no doubt on what it signed before".into());
            }
        }
        _ => {}
    }
    lines
}

/// Describes the effect of a proposal that [`action_in_words`] doesn't know.
pub(crate) fn resolution_in_words(action: &ActionType, payload: &[u8]) -> Option<String> {
    if let Ok(Some(Admission { federation, admitted, .. })) = Admission::read(action, payload) {
        return Some(format!(
            "the council {} {federation}",
            if admitted { "admits" } else { "ends the admission of" }
        ));
    }
    if action.as_str() == jurat_trust::ERASE {
        return crate::shared::log_source::redactions::erasure_in_words(payload);
    }
    if action.as_str() == jurat_trust::RECLAIM_VOTES {
        return Some(
            "the registry uses version 4 of its rules, if the approvers are a quorum of the members".into(),
        );
    }
    if let Ok(Some(settings)) = WriterSetting::read_all(action, payload) {
        return Some(crate::shared::writers::settings_in_words(&settings));
    }
    price_in_words(action, payload)
}

/// Describes the effect of a proposal if it sets the price of bulletins. Nodes obey that, although the registry only
/// records it.
fn price_in_words(action: &ActionType, payload: &[u8]) -> Option<String> {
    (action.as_str() == BULLETIN_PRICE).then(|| {
        let price = payload.try_into().map(u32::from_be_bytes);
        let price =
            price.map_or_else(|_| "the founders' price".into(), |effort| format!("an effort of {effort}"));
        format!("a bulletin costs {price}, if a quorum of the council approves; an impossible effort restores the founders' price")
    })
}

/// Describes an operation: a line, and details that a signer must have seen. Operation files contain these words and are
/// refused if they differ, so they must not change.
pub(super) fn describe(operation: &Operation) -> Vec<String> {
    if let Some((proposal, approves)) = operation.as_ballot() {
        return vec![format!(
            "a member {} proposal {proposal}",
            if approves { "approves" } else { "rejects" }
        )];
    }
    act_in_words(operation)
}

fn act_in_words(operation: &Operation) -> Vec<String> {
    let Operation { federation: by, act, .. } = operation;
    let mut lines = Vec::new();
    let first = match act {
        Act::Register(registration) => {
            lines.extend(group("admin", &registration.admin));
            for team in &registration.teams {
                lines.extend(group(&format!("team {}", team.id), &team.keys));
            }
            lines.push(settings(&registration.settings));
            format!("{by} registers as {:?}", registration.settings.name.as_str())
        }
        Act::Configure(changed) => {
            lines.push(settings(changed));
            format!("{by} sets its rules, under the name {:?}", changed.name.as_str())
        }
        Act::AddTeam(team) => {
            lines.extend(group(&format!("team {}", team.id), &team.keys));
            format!("{by} adds team {}", team.id)
        }
        Act::SetTeam { team, active } => {
            format!("{by} switches team {team} {}", if *active { "on" } else { "off" })
        }
        Act::Dissolve => format!("{by} dissolves itself, for good"),
        Act::ChangeKeys { group, add, threshold } => {
            lines.extend(add.iter().map(|key| format!("new key {}", hex(key))));
            format!("{by} adds {} to {group}, of which {threshold} must sign from then on", count(add))
        }
        Act::AddAttestors { keys } => {
            lines.extend(keys.iter().map(|key| format!("key {}", hex(key))));
            format!("{by} vouches for {} of attestors", count(keys))
        }
        Act::RotateKey(rotation) => {
            let until = rfc3339(rotation.grace_until.0);
            lines.push(format!("old key {}, which works until {until}", hex(&rotation.old)));
            lines.push(format!("new key {}", hex(&rotation.new)));
            format!("{by} puts a new key in the place of an old one")
        }
        Act::RevokeKey { key, terms } => {
            lines.push(match terms.grace_until() {
                None | Some(OrderedTime(0)) => format!("key {}, which stops working at once", hex(key)),
                Some(until) => format!("key {}, which works until {}", hex(key), rfc3339(until.0)),
            });
            lines.extend(
                terms
                    .stolen_since()
                    .map(|since| format!("claims that it was stolen since {}", rfc3339(since.0))),
            );
            if operation.as_self_revocation().is_some() {
                "a key revokes itself, for good".into()
            } else if terms.with_successors() {
                format!("{by} revokes a key and all keys that replaced it")
            } else {
                format!("{by} revokes a key")
            }
        }
        Act::EstablishTrust { target, relationship, witness_allowed, score } => {
            lines.push(format!("relationship {relationship}"));
            lines.push(format!(
                "{target} {} witness for it",
                if *witness_allowed { "may" } else { "may not" }
            ));
            lines.push(format!("score {score} to begin with; it stays as it is if there was trust before"));
            format!("{by} enters trust in {target}")
        }
        Act::RecordInteraction { target, successful } => {
            format!(
                "{by} records that an interaction with {target} {}",
                if *successful { "went well" } else { "failed" }
            )
        }
        Act::NoteInteraction { target, successful } => {
            let how = if *successful { "went well" } else { "failed" };
            format!("{by} notes that an interaction with {target} {how}, which moves no score")
        }
        Act::SetScore { target, score } => format!("{by} sets its score of {target} to {score}"),
        Act::Propose(draft) => {
            lines.extend(draft_in_words(draft));
            format!("{by} proposes {}", draft.action)
        }
        Act::Withdraw { proposal } => format!("{by} takes its proposal {proposal} back"),
        Act::Approve { proposal, teams } if *teams == [TeamId::none()] => {
            format!("{by} approves proposal {proposal}")
        }
        Act::Approve { proposal, teams } => {
            let teams: Vec<&str> = teams.iter().map(TeamId::as_str).collect();
            format!("{by} approves proposal {proposal} by team {}", teams.join(", "))
        }
        Act::Reject { proposal } => format!("{by} rejects proposal {proposal}, which ends it"),
        Act::Witness { proposal, team } => format!("{by} witnesses proposal {proposal} by team {team}"),
        Act::Accuse { evidence } => {
            lines.push(match Evidence::decode(evidence) {
                Ok(evidence) => {
                    format!("it says: replica {} in epoch {}", evidence.culprit(), evidence.epoch())
                }
                Err(error) => format!("it can't be read: {error}"),
            });
            lines.push(format!("evidence {}", Digest::of(evidence)));
            format!("{by} accuses a member of the council by evidence, which quarantines its federation")
        }
    };
    lines.insert(0, first);
    lines
}

fn draft_in_words(draft: &Draft) -> Vec<String> {
    let affected: Vec<&str> = draft.affected().iter().map(FederationId::as_str).collect();
    let mut lines = vec![
        format!("by team {}", draft.team),
        format!("affects {}, and the proposer", affected.join(", ")),
        format!("can be decided until {}", rfc3339(draft.expires_at.0)),
    ];
    if draft.team == TeamId::none() && affected.is_empty() {
        lines.splice(..2, ["for a vote of the council".into()]);
    }
    match draft.witness() {
        WitnessRule::BySettings => {}
        WitnessRule::Required => lines.push("needs a witness from outside".into()),
        WitnessRule::Waived => lines.push("does without a witness from outside".into()),
    }
    lines.extend(draft.description.as_str().lines().map(|line| format!("| {line}")));
    lines.push(match draft.obeyed() {
        Ok(Some(action)) => format!("once approved: {}", action_in_words(&action)),
        Ok(None) if draft.payload().is_empty() => "no payload; recorded only".into(),
        Ok(None) => {
            let (length, digest) = (draft.payload().len(), Digest::of(draft.payload()));
            format!("payload of {length} bytes, SHA-256 {digest}; recorded only")
        }
        Err(error) => format!("its payload is wrong: {error}"),
    });
    lines
}

/// Describes the effect of an approved action.
pub(crate) fn action_in_words(action: &Action) -> String {
    match action {
        Action::CouncilAdd(member) => {
            let keys = [
                ("link", &member.link),
                ("vote", &member.vote),
                ("log", &member.log),
                ("cosign", &member.cosign),
            ];
            let keys = keys.map(|(name, key)| format!("{name} key {}", hex(key)));
            format!("{} joins the council as {}, {}", member.federation, member.name, keys.join(", "))
        }
        Action::CouncilRemove(federation) => format!("{federation} leaves the council"),
        Action::Suspend(federation) => format!("{federation} is suspended"),
        Action::Reinstate(federation) => format!("{federation} is active again"),
        Action::Recover(recovery) => {
            let (admin, federation) = (&recovery.admin, &recovery.federation);
            let keys: Vec<String> = admin.keys().iter().map(|key| hex(key).to_string()).collect();
            let (threshold, keys) = (admin.threshold(), keys.join(", "));
            format!("{federation} loses all its admin keys and gets {keys}, of which {threshold} must sign")
        }
        Action::AdoptRules(rules) if RulesVersion::numbered(*rules).is_some() => {
            format!("the registry judges by version {rules} of its rules")
        }
        Action::AdoptRules(rules) => {
            format!(
                "the registry judges by version {rules} of its rules, which this program doesn't know: members with it stop"
            )
        }
        Action::SetPolicy(change) => {
            let values = change.values().iter().map(|(parameter, value)| format!("{parameter} = {value}"));
            format!("the registry's policy has {}", values.collect::<Vec<_>>().join(", "))
        }
    }
}

fn settings(settings: &Settings) -> String {
    let witness = if settings.requires_external_witness { "needs a" } else { "does without a" };
    let recovery = if settings.is_recoverable() { "; the council can replace its admin keys" } else { "" };
    let teams = settings.min_team_count();
    format!("operational with {teams} active teams; {witness} witness from outside{recovery}")
}

fn group(name: &str, keys: &KeySet) -> Vec<String> {
    let head = format!("{name}: {} of {} keys must sign", keys.threshold(), keys.keys().len());
    std::iter::once(head).chain(keys.keys().iter().map(|key| format!("  {}", hex(key)))).collect()
}

fn count(keys: &[VerifyingKey]) -> String {
    match keys.len() {
        0 => "no key".into(),
        1 => "a key".into(),
        count => format!("{count} keys"),
    }
}

fn hex(key: &VerifyingKey) -> KeyBytes {
    KeyBytes::from(key)
}
