//! A member's first keys, while their operations wait in its node's enrolment. They have fixed sequence numbers, so any
//! operation that the registry takes earlier in their domain voids their signatures.

use std::{
    path::PathBuf,
    thread::sleep,
    time::{Duration, Instant},
};

use jurat_api::Trouble;
use jurat_config::{Enrolment, PreparedKey};
use jurat_crypto::NetworkId;
use jurat_text::Command;
use jurat_trust::{Act, Operation};

use super::{file::OperationFile, obstacle::last_sequence};
use crate::{
    Failure,
    shared::{
        client::Client, context::Context, files::directory_of, node_dir::NodeDir, output::Output,
        registry::OpenRegistry, status,
    },
};

/// Time for which a command waits for the node to enrol the keys.
const ENROLMENT_TIMEOUT: Duration = Duration::from_secs(20);
const POLL: Duration = Duration::from_millis(250);

/// The waiting keys that an operation could void.
pub(super) struct FirstKeys {
    node: NodeDir,
    /// In the order of their sequence numbers; never empty.
    keys: Vec<PreparedKey>,
}

impl FirstKeys {
    /// Looks for them in the nodes that the command names, also by one of its `signers`.
    pub(super) fn find(
        context: &Context,
        signers: &[PathBuf],
        network: NetworkId,
        operation: &Operation,
        registry: &OpenRegistry,
    ) -> Option<Self> {
        let named =
            context.invocation().node_dirs.iter().chain(signers).chain(&context.settings().federation_keys);
        named.filter_map(|path| NodeDir::at(path).or_else(|| NodeDir::at(directory_of(path)))).find_map(
            |node| {
                let enrolment = Enrolment::read(&node.config).ok()??;
                if enrolment.network != network.to_string() || enrolment.federation != operation.federation {
                    return None;
                }
                let last = last_sequence(registry, operation).ok()?;
                let mut keys = vec![enrolment.spare, enrolment.writer];
                keys.retain(|key| {
                    let first = key.operation.operation();
                    first.act.domain() == operation.act.domain() && first.sequence > last
                });
                (!keys.is_empty() && !has_given_up(&node)).then_some(Self { node, keys })
            },
        )
    }

    /// Returns the sequence number that follows those of the keys.
    pub(super) fn next_sequence(&self) -> u64 {
        self.keys.iter().map(|key| key.operation.operation().sequence).max().unwrap_or(0).saturating_add(1)
    }

    /// Waits until the registry has the keys. A revocation never waits.
    pub(super) fn wait(
        &self,
        operation: &Operation,
        registry: &OpenRegistry,
        output: Output,
    ) -> Result<(), Failure> {
        if matches!(operation.act, Act::RevokeKey { .. }) {
            return Ok(());
        }
        output.complain(&format!("waiting for the node to enrol its first keys, {}", self.files()));
        let start = Instant::now();
        while last_sequence(registry, operation)?.saturating_add(1) < self.next_sequence() {
            if start.elapsed() > ENROLMENT_TIMEOUT {
                return Err(Failure::Incomplete(format!(
                    "nothing was submitted, since it would void the waiting enrolment of {}. The node enrols them once it \
                     runs with a quorum: repeat this when the node's status no longer lists them:{}",
                    self.files(),
                    Command::new("jurat status").path(&self.node.path, "DIR").line()
                )));
            }
            sleep(POLL);
        }
        Ok(())
    }

    fn files(&self) -> String {
        self.keys.iter().map(|key| key.file.as_str()).collect::<Vec<_>>().join(" and ")
    }
}

/// Warns of an operation that doesn't wait for the first keys, and names the remedy.
pub(super) fn warn_of_first_keys(
    context: &Context,
    signers: &[PathBuf],
    file: &OperationFile,
    registry: &OpenRegistry,
    output: Output,
) {
    let Some(first) = FirstKeys::find(context, signers, file.network, file.operation(), registry) else {
        return;
    };
    output.complain(&format!(
        "warning: the node has yet to enrol its first keys, {}. If this operation is ordered earlier, it voids their \
         signatures: then fetch them, and run the commands that this prints:{}",
        first.files(),
        Command::new("jurat doctor").path(&first.node.path, "DIR").line()
    ));
}

/// Returns true if the node runs, and no longer lists its enrolment as waiting. The registry then refuses it anyway.
fn has_given_up(node: &NodeDir) -> bool {
    let is_waiting = |problem: &Trouble| problem.check == "enrolment" && !problem.needs_person();
    let problems = || {
        let client = Client::new(&node.url(), ENROLMENT_TIMEOUT).ok()?.alone();
        crate::runtime().ok()?.block_on(status::fetch(&client)).ok().map(|status| status.problems)
    };
    node.is_running() && problems().is_some_and(|problems| !problems.iter().any(is_waiting))
}
