//! Changes of a gate: a proposal, and the wait until the council has ordered it.

use std::{
    path::PathBuf,
    thread::sleep,
    time::{Duration, Instant},
};

use clap::Args;
use jurat_mail_node::{GateAnswer, GateRequest, OutcomeJson};

use super::{ask_gates, gates, id_of, other_answer, shown};
use crate::{Failure, shared::output::Output};

/// Time between two questions to the node whether the change has taken effect.
pub(super) const POLL: Duration = Duration::from_millis(200);
/// Number of times that a change is proposed if others come first.
const ATTEMPTS: usize = 5;
/// Warning for a removal that outlasts the command.
const REMOVAL_WAITS: &str = "it stays proposed until it takes effect, and the members can read what others post until `jurat gate list` shows them gone";
/// Warning for any other change that outlasts the command.
const CHANGE_WAITS: &str = "it stays proposed, but is dropped if another member's change comes first; `jurat gate list` shows whether it still waits";

/// Arguments that select a gate, and the time to wait for a change.
#[derive(Debug, Args)]
pub(super) struct ChangeArguments {
    /// Your running node's directory
    pub(super) dir: PathBuf,
    /// The gate: its name, or an id prefix
    pub(super) gate: String,
    /// Seconds to wait for the council to order the change; 0 does not wait
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    wait: u64,
}

/// Proposes a change and waits until it takes effect. If another member's change comes first, it is proposed
/// again. `request` gets the gate's id.
pub(super) fn propose(
    arguments: &ChangeArguments,
    request: impl Fn(String) -> GateRequest,
    output: Output,
) -> Result<(), Failure> {
    // Another gate may get the same name meanwhile.
    let (start, id) = (Instant::now(), id_of(&arguments.dir, &arguments.gate)?);
    let is_removal = matches!(request(id.clone()), GateRequest::Remove { .. });
    let unattended = if is_removal { REMOVAL_WAITS } else { CHANGE_WAITS };
    for _ in 0..ATTEMPTS {
        let GateAnswer::Proposed(change) = ask_gates(&arguments.dir, request(id.clone()))? else {
            return Err(other_answer());
        };
        loop {
            let question = GateRequest::Outcome { gate: id.clone(), change: change.clone() };
            let GateAnswer::Outcome(outcome) = ask_gates(&arguments.dir, question)? else {
                return Err(other_answer());
            };
            match outcome {
                OutcomeJson::Counts => return show(arguments, &id, output),
                OutcomeJson::Lost => break,
                OutcomeJson::Waits if arguments.wait == 0 => {
                    output.complain(&format!("the change is not ordered yet; {unattended}"));
                    return show(arguments, &id, output);
                }
                OutcomeJson::Waits if start.elapsed().as_secs() >= arguments.wait => {
                    return Err(Failure::Incomplete(format!(
                        "the council has not ordered the change within {} s; {unattended}",
                        arguments.wait
                    )));
                }
                OutcomeJson::Waits => {
                    if start.elapsed() > jurat_os::waits::LONG_WAIT {
                        crate::shared::network::tell_wait("the council to order the change");
                    }
                    sleep(POLL);
                }
            }
        }
    }
    Err(Failure::Rejected("changes by other members came first each time; try again".into()))
}

fn show(arguments: &ChangeArguments, id: &str, output: Output) -> Result<(), Failure> {
    for gate in gates(&arguments.dir, Some(id))? {
        output.result(&gate, || shown(&gate));
    }
    Ok(())
}
