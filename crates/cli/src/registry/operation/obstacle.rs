//! The reasons why the registry would refuse an operation whoever signs it, each with the way out.

use std::path::Path;

use hyper::StatusCode;
use jurat_client::{
    Request,
    registry_json::{FederationShown, ProposalShown, Query, Sequences, Summary},
};
use jurat_text::Command;
use jurat_trust::{Act, Operation, ProposalId, ProposalStatus};

use super::file::OperationFile;
use crate::{
    Failure,
    registry::bars,
    shared::{operation_arguments::now, registry::OpenRegistry},
};

/// The line for a file that was not compared with a registry.
pub(super) const UNCHECKED: &str = "give --node URL to see whether it can still pass";

/// Returns the federation's last sequence in the domain of an operation, or 0.
pub(super) fn last_sequence(registry: &OpenRegistry, operation: &Operation) -> Result<u64, Failure> {
    let last = registry.ask::<Sequences>(&Query::Sequences(operation.federation.clone()))?;
    Ok(last.answer.sequences.get(&operation.act.domain()).copied().unwrap_or(0))
}

/// Says why the operation in a file can't pass. Without a registry, only its deadline is known.
pub(super) fn of_file(path: &Path, file: &OperationFile, registry: Option<&OpenRegistry>) -> Option<String> {
    let Some(registry) = registry else { return past_deadline(file).map(|why| cannot_pass(path, &why)) };
    let network = registry.ask::<Summary>(&Query::Summary).ok()?.answer.network;
    if network != file.network.to_string() {
        return Some(format!(
            "the operation is for network {}, and can't be submitted to this one, {network}",
            file.network
        ));
    }

    let Operation { federation, sequence, act } = file.operation();
    if let Some(why) = beyond_renewal(path, file, registry) {
        return Some(why);
    }
    if is_stale(file, registry) {
        let why = format!("{federation} has used sequence {sequence} for {} already", act.domain());
        return Some(cannot_pass(path, &format!("{why}; {}", renewal(path, registry))));
    }
    let bar = bars::against(file.operation(), registry)?;
    Some(format!("{} can't pass at present: {bar}", path.display()))
}

/// Returns the way out of a refusal for a used sequence, or for a bar. `path` is the operation's file, if it has one.
pub(super) fn way_out(path: Option<&Path>, file: &OperationFile, registry: &OpenRegistry) -> Option<String> {
    if !is_stale(file, registry) {
        return bars::against(file.operation(), registry);
    }
    let path = path?;
    beyond_renewal(path, file, registry).or_else(|| Some(renewal(path, registry)))
}

/// Says why a file is of no further use, even with another sequence.
pub(super) fn beyond_renewal(path: &Path, file: &OperationFile, registry: &OpenRegistry) -> Option<String> {
    if let Some(record) = record_of(file, registry) {
        return Some(format!("{} was submitted already: {record}", path.display()));
    }
    past_deadline(file).or_else(|| is_over(file.operation(), registry)).map(|why| cannot_pass(path, &why))
}

fn cannot_pass(path: &Path, why: &str) -> String {
    format!("{} can no longer pass: {why}", path.display())
}

/// A copy with other signatures is another entry of the log, so the registry can't tell whether that has passed.
fn renewal(path: &Path, registry: &OpenRegistry) -> String {
    let renew = Command::new("jurat operation sign").path(path, "OPERATION").flag("--renew");
    let renew = match registry {
        OpenRegistry::Node(client) => renew.option("--node", client.nodes(), "URL"),
        OpenRegistry::Replayed(_) => renew.flag("--node URL"),
    };
    format!("unless a copy of it has passed, renew it and collect the signatures again:{}", renew.line())
}

fn is_stale(file: &OperationFile, registry: &OpenRegistry) -> bool {
    let operation = file.operation();
    file.has_federation() && last_sequence(registry, operation).is_ok_and(|last| last >= operation.sequence)
}

fn past_deadline(file: &OperationFile) -> Option<String> {
    let Act::Propose(draft) = &file.operation().act else { return None };
    (draft.expires_at <= now()).then(|| format!("its deadline was {}; create it again", draft.expires_at))
}

/// Names the record of an operation, if the log or the registry has one.
fn record_of(file: &OperationFile, registry: &OpenRegistry) -> Option<String> {
    let id = ProposalId(file.id());
    if matches!(file.operation().act, Act::Propose(_)) {
        return registry
            .ask::<ProposalShown>(&Query::Proposal(id))
            .ok()
            .map(|_| format!("it is proposal {id}"));
    }
    let OpenRegistry::Node(client) = registry else { return None };
    // An operation that the registry has refused gets no receipt.
    let path = format!("/api/v1/receipts/{}", file.to_entry().ok()?.leaf_hash());
    let answer = crate::runtime().ok()?.block_on(client.send(Request::get(&path))).ok()?;
    (answer.status == StatusCode::OK).then(|| "the log has it".into())
}

/// Says why the subject of an operation is no longer open to it.
fn is_over(Operation { federation, act, .. }: &Operation, registry: &OpenRegistry) -> Option<String> {
    if matches!(act, Act::Register(_)) {
        registry.ask::<FederationShown>(&Query::Federation(federation.clone())).ok()?;
        return Some(format!("{federation} is registered already"));
    }
    let (Act::Approve { proposal, .. }
    | Act::Reject { proposal }
    | Act::Withdraw { proposal }
    | Act::Witness { proposal, .. }) = act
    else {
        return None;
    };
    match registry.ask::<ProposalShown>(&Query::Proposal(*proposal)).ok()?.answer.status {
        ProposalStatus::Pending => None,
        // The registry still records support for a vote that has passed.
        ProposalStatus::Approved if matches!(act, Act::Approve { .. } | Act::Witness { .. }) => None,
        status => Some(format!("its proposal is {status}")),
    }
}
