//! The work that a council has to do on its registry, for `status` and `doctor`.

use jurat_api::internal::WaitingVote;
use jurat_client::registry_json::Query;
use jurat_trust::RulesVersion;
use serde::Deserialize;

use crate::{client::Client, names::printable};

/// The fields of a node's summary that call for action. Earlier programs have only the first.
#[derive(Debug, Deserialize)]
struct Summary {
    rules: u8,
    #[serde(default)]
    members_without_vote: Vec<String>,
    #[serde(default)]
    votes_of_former_members: usize,
    #[serde(default)]
    waiting_votes: Vec<WaitingVote>,
}

/// Returns findings with their advice. A node without a registry, such as a follower, has none.
pub(crate) async fn upkeep(client: &Client) -> Vec<(String, String)> {
    let Some(summary) = summary(client).await else { return Vec::new() };
    let latest = RulesVersion::LATEST;
    let adopt =
        |rules| format!("upgrade all members, then run 'jurat proposal create --adopt-rules {rules}'");

    let mut findings: Vec<_> = summary.waiting_votes.iter().map(waiting).collect();
    if !summary.members_without_vote.is_empty() {
        findings.push((
            format!(
                "members without a vote in the registry: {}",
                printable(&summary.members_without_vote.join(", "))
            ),
            "each makes this link key an admin key of its federation: docs/registry.md, \"Who votes\"".into(),
        ));
    }
    if summary.votes_of_former_members > 0 {
        findings.push((
            format!("former members still hold {} of the registry's votes", summary.votes_of_former_members),
            adopt(RulesVersion::FOURTH),
        ));
    } else if summary.rules < latest.number() {
        findings.push((
            format!("the registry uses version {} of its rules, and {latest} is available", summary.rules),
            adopt(latest),
        ));
    }
    findings
}

fn waiting(WaitingVote { proposal, proposer, action, expires_at }: &WaitingVote) -> (String, String) {
    let found = format!("{proposer} proposes {action}, and this member can vote until {expires_at}");
    let advice = format!("read 'jurat proposal show {}', then approve or reject it", super::short(proposal));
    (printable(&found), printable(&advice))
}

/// Returns the version of the rules in force.
pub(crate) async fn rules_at(client: &Client) -> Option<u8> {
    Some(summary(client).await?.rules)
}

/// Returns the link keys of the members that can't vote, as vkeys.
pub(crate) async fn seats_without_vote(client: &Client) -> Vec<String> {
    summary(client).await.map_or_else(Vec::new, |summary| summary.members_without_vote)
}

async fn summary(client: &Client) -> Option<Summary> {
    serde_json::from_slice(&client.get(&Query::Summary.path()).await.ok()?.success().ok()?).ok()
}
