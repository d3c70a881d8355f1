//! A reader's copy of a council's history. It only grows, because a quorum of retired keys could sign another
//! continuation of a short one.

use std::path::Path;

use jurat_crypto::Digest;
use jurat_log::{Checkpoint, Note, Policy};
use jurat_member::CouncilHistory;
use jurat_server::internal::policy_for_epoch;
use jurat_verify::internal::first_conflict;

use super::{fetch_history, read_history};
use crate::{Failure, client::Client, files, names, output::Output};

/// Advice for a policy that knows a log, but too few of a checkpoint's signers.
pub(crate) const OTHER_EPOCH_ADVICE: &str = "if the council has changed, the policy may be of another epoch: 'jurat council policy URL' prints the present one";

/// Stores a history unless the file has a longer one, and returns the longer of the two. A conflicting history is
/// stored beside the file.
pub(crate) fn keep(file: &Path, offered: CouncilHistory, output: Output) -> Result<CouncilHistory, Failure> {
    let shown = names::shown(file);
    // A node can't start with a history in place of its genesis.
    if file.is_dir() || file.ends_with("genesis.json") {
        return Err(Failure::Usage(format!("--keep takes a file such as council.json, not {shown}")));
    }

    if file.is_file() {
        let known = read_history(file)?;
        check_agreement(file, &known, &offered)?;
        if offered.epoch() < known.epoch() {
            output.complain(&format!(
                "the source knows only epoch {}, so {shown} stays as it is",
                offered.epoch()
            ));
        }
        if offered.epoch() <= known.epoch() {
            return Ok(known);
        }
    }

    files::write_whole(file, offered.to_json().as_bytes())?;
    output.say(&format!("wrote {shown}"));
    Ok(offered)
}

fn check_agreement(file: &Path, known: &CouncilHistory, offered: &CouncilHistory) -> Result<(), Failure> {
    let shown = names::shown(file);
    let [ours, theirs] = [known, offered].map(|history| history.genesis().network());
    if ours != theirs {
        return Err(Failure::False(format!("{shown} is of network {ours}, and the source of {theirs}")));
    }
    let Some(epoch) = first_conflict(known, offered) else { return Ok(()) };

    let json = offered.to_json();
    let evidence = file.with_extension(format!("{:.16}.evidence", Digest::of(json.as_bytes()).to_string()));
    files::write_whole(&evidence, json.as_bytes())?;
    Err(Failure::False(format!(
        "the source's history conflicts with {shown} at the end of epoch {epoch}: rely on neither until you have asked \
         the members. 'jurat evidence verify {} --council {shown}' names the signers",
        names::shown(&evidence)
    )))
}

/// Returns true if a checkpoint ends an epoch, and the policy is that of the next one. Such a policy accepts the next
/// receipt, although it may not accept this checkpoint.
pub(crate) async fn begins_next_epoch(client: &Client, policy: &Policy, note: &Note) -> bool {
    let Ok(history) = fetch_history(client).await else { return false };
    let Some((step, checkpoint)) = history.steps().last().zip(Checkpoint::parse(note.text()).ok()) else {
        return false;
    };

    let is_listed = |key| policy.logs().iter().any(|log| log.vkey == key);
    let former = policy_for_epoch(policy, &history, history.epoch_at(step.size));
    step.size == checkpoint.size()
        && history.members_of(history.epoch()).all(|seat| is_listed(seat.member.log.clone()))
        && former.is_some_and(|former| former.check(note).is_ok())
}
