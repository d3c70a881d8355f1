//! Findings that the node itself reports. They are passed on whole, so that `doctor` never disagrees with it.

use std::path::Path;

use jurat_server::{Config, Status, internal::last_stop};

use super::Finding;
use crate::{client::Client, owner};

/// Returns the alarms and troubles in a running node's status.
pub(super) fn of_status(status: &Status) -> Vec<Finding> {
    let mut findings: Vec<Finding> = status.alarms.iter().map(|text| alarm(text)).collect();

    if let Some(trouble) = &status.clock {
        findings.push(Finding::warning("clock", trouble, "compare this machine's clock with NTP"));
    }
    if status.left_out {
        let advice = "it votes again after the next view change: docs/troubleshooting.md";
        findings.push(Finding::warning("council", "the others continue without this node's vote", advice));
    }
    for member in status.members.iter().filter(|member| member.other_network.is_none()) {
        if let Some(reason) = &member.incompatible {
            let found = format!("no link to {}: {reason}", member.name);
            findings.push(Finding::warning("member", found, "see docs/upgrading.md"));
        }
    }
    findings
}

fn alarm(text: &str) -> Finding {
    if text.contains("http.checkpoint_policy") {
        let advice = "bring the witnesses back, or restart the node with a policy that can be satisfied";
        return Finding::wrong("witnesses", text, advice);
    }
    Finding::wrong("alarm", text, "the other findings and the node's log have the details")
}

/// Returns the reason for which a running node is not ready.
pub(super) async fn readiness(client: &Client) -> Option<Finding> {
    let answer = client.get("/readyz").await.ok().filter(|answer| !answer.status.is_success())?;
    Some(Finding::warning(
        "ready",
        answer.problem().detail,
        "clients may have to wait; if this lasts, read the node's log",
    ))
}

/// Returns the state of a running node's mail, without the alarms that are among the `earlier` findings.
pub(super) fn mail(dir: &Path, earlier: &[Finding]) -> Vec<Finding> {
    let health = match owner::health(dir) {
        Ok(Some(health)) => health,
        Err(failure) if owner::is_unavailable(failure.message()) => {
            return vec![Finding::warning("mail", failure.message(), "the node's log has the details")];
        }
        // The node has no mail, or is not running, as another finding says.
        _ => return Vec::new(),
    };

    let mut warnings = owner::warnings(&health);
    warnings.retain(|warning| earlier.iter().all(|finding| finding.found != *warning));
    if warnings.is_empty() {
        return vec![Finding::ok("mail", owner::last_contact(&health))];
    }
    warnings.into_iter().map(|found| Finding::warning("mail", found, "see docs/messages.md")).collect()
}

/// Returns the reason for which a node stopped by itself.
pub(super) fn stop(config: &Config) -> Option<Finding> {
    let found = format!("the node stopped by itself at {}", last_stop(config)?);
    Some(Finding::wrong("last stop", found, "remove the cause; this finding stays until the node runs again"))
}
