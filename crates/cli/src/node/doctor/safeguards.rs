//! The safeguards that a node lacks, beside those that it has reported itself.

use jurat_api::{Trouble, Urgency};
use jurat_config::Withheld;
use jurat_server::{Position, Safeguards};

use super::Finding;
use crate::{node::init::steps::Machine, shared::node_dir::NodeDir};

/// Returns the findings that the `earlier` ones lack.
pub(super) fn findings(node: &NodeDir, earlier: &[Finding]) -> Vec<Finding> {
    let Some(safeguards) = node.safeguards() else { return Vec::new() };
    let mut lacking =
        if node.status().is_some() { Vec::new() } else { of_stopped_registry(node, &safeguards) };
    lacking.extend(safeguards.of_key());
    // The check of the disks has the copy's, with its exact figure.
    lacking.extend(safeguards.of_files(None, None));
    lacking.extend(safeguards.of_other_disks());
    lacking.retain(|problem| earlier.iter().all(|finding| finding.found != problem.found));

    let checks =
        || earlier.iter().map(|finding| &finding.check).chain(lacking.iter().map(|problem| &problem.check));
    if checks().all(|check| check != "backup") {
        lacking.extend(of_withheld(node, &safeguards));
    }
    lacking.extend(Machine::of(node).chown().map(|command| {
        let found =
            "some files belong to another user than the service's, so its start or its daily backup can fail";
        safeguards.urgency().of("owner", found, format!("run:{}", command.line()))
    }));
    lacking.into_iter().map(Finding::from).collect()
}

/// A withheld entry may have been erased since, and then needs no backup. Only the running node can tell.
fn of_withheld(node: &NodeDir, safeguards: &Safeguards<'_>) -> Option<Trouble> {
    let withheld = Withheld::read(&Withheld::path(&node.config)).ok()?;
    let lacking = safeguards.of_files(withheld.0.into_keys().next_back(), None);
    let problem = lacking.into_iter().find(|problem| problem.check == "backup")?;
    Some(Trouble { level: Urgency::Note, ..problem })
}

/// Checks the registry of a stopped solo log. One without entries is as its genesis made it.
fn of_stopped_registry(node: &NodeDir, safeguards: &Safeguards<'_>) -> Vec<Trouble> {
    let of_genesis = || {
        let history = node.history()?;
        let genesis = history.genesis();
        let link = genesis.members().first()?.link.key();
        Some(safeguards.of_registry(&genesis.registry().ok()?, &history, link, genesis.writers().mode))
    };
    if safeguards.position != Position::Solo {
        return Vec::new();
    }
    if node.config.data.join("log/tile").exists() {
        let found = "its writers and its spare admin key were not checked";
        return vec![Urgency::Note.of("solo log", found, "ask again while the node runs")];
    }
    let when_running =
        |problem: Trouble| Trouble { advice: format!("start the node; {}", problem.advice), ..problem };
    of_genesis().unwrap_or_default().into_iter().map(when_running).collect()
}
