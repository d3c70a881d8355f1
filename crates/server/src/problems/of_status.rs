//! The problems that follow from a node's status.

use jurat_api::{
    RecoveryStatus, RehearsalShown, RejoinShown, Trouble,
    Urgency::{Note, Warning, Wrong},
    counts,
    status_json::{FollowingStatus, SourceShown, Status},
    time::parse_rfc3339,
};
use jurat_engine::{OTHER_NETWORK_ADVICE, unix_millis};
use jurat_text::Command;
use jurat_trust::MILLIS_PER_DAY;

use super::error_of;

/// Time for which another member's rejoin needs a person, in milliseconds. It outlasts a weekend.
const REJOIN_IS_NEWS: u64 = 3 * MILLIS_PER_DAY;

/// One of a node's alarms. A status has only its text.
pub(crate) struct Alarm {
    kind: AlarmKind,
    pub(crate) text: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum AlarmKind {
    /// Missing cosignatures keep new entries from readers.
    Witnesses,
    /// The node is a new guest, whose federation has not acted yet.
    Unvouched,
    /// The member has lost its journal.
    Rejoining,
    Other,
}

impl AlarmKind {
    pub(crate) const fn of(self, text: String) -> Alarm {
        Alarm { kind: self, text }
    }
}

impl Alarm {
    pub(crate) const fn other(text: String) -> Self {
        AlarmKind::Other.of(text)
    }

    pub(crate) fn texts(alarms: &[Self]) -> Vec<String> {
        alarms.iter().map(|alarm| alarm.text.clone()).collect()
    }

    fn problem(&self) -> Trouble {
        let text = &self.text;
        match self.kind {
            AlarmKind::Witnesses => {
                let advice =
                    "bring the witnesses back, or restart the node with a policy that can be satisfied";
                Wrong.of("witnesses", text, advice)
            }
            AlarmKind::Unvouched => {
                Warning.of("alarm", text, "ask a federation's admin to vouch for this node: docs/guests.md")
            }
            AlarmKind::Rejoining | AlarmKind::Other => {
                Wrong.of("alarm", text, "the node's log and 'jurat doctor' have the details")
            }
        }
    }
}

fn with_doctor(advice: &str) -> String {
    format!("{advice}:{}", Command::new("jurat doctor DIR").line())
}

/// Returns the problems in a status and its alarms, the likely causes first.
pub(crate) fn problems_of_status(status: &Status, alarms: &[Alarm]) -> Vec<Trouble> {
    let recovery = &status.recovery;
    let mut problems = Vec::new();
    if let Some(following) = &status.following {
        problems.extend(sources(following, status.log_size));
    } else {
        let level = if status.has_quorum { Warning } else { Wrong };
        problems
            .extend(status.other_networks().map(|found| level.of("network", found, OTHER_NETWORK_ADVICE)));
        problems.extend(council(status, alarms));
    }

    for name in &recovery.not_cosigning {
        let advice = "it counts for no quorum, so restart no other member; ask its operator to check its disk and clock";
        problems.push(Warning.of(
            "council",
            format!("{name} is connected, but has stopped cosigning"),
            advice,
        ));
    }
    if status.left_out {
        let advice = "it votes again after the next view change: docs/troubleshooting.md";
        problems.push(Warning.of(
            "council",
            "left out: the others continue without this node's vote",
            advice,
        ));
    }
    for member in status.members.iter().filter(|member| member.other_network.is_none()) {
        if let Some(reason) = &member.incompatible {
            let found = format!("no link to {}: {reason}", member.name);
            problems.push(Warning.of("member", found, "see docs/upgrading.md"));
        }
    }
    if let Some(trouble) = &status.clock {
        problems.push(Warning.of("clock", trouble, "compare this machine's clock with NTP"));
    }
    if let Some(publishing) = &status.publishing
        && let Some(error) = &publishing.last_error
    {
        let found = format!("{}: {error}, {} times in a row", publishing.to, publishing.failures);
        // An alarm follows if this lasts.
        let advice = "the node tries again by itself; readers there see the last checkpoint meanwhile";
        problems.push(Note.of("publishing", found, advice));
    }
    problems.extend(alarms.iter().map(Alarm::problem));
    problems.extend(recoveries(recovery, &status.name));
    problems.extend(epochs(recovery, status.epoch));
    problems
}

fn council(status: &Status, alarms: &[Alarm]) -> Option<Trouble> {
    let absent = status.members.iter().filter(|member| !member.connected);
    let absent: Vec<&str> = absent.map(|member| member.name.as_str()).collect();
    let connected = status.members.len() - absent.len();
    let count =
        format!("{connected} of {} members connected, {} needed", status.members.len(), status.quorum);

    Some(match status.role.as_str() {
        // A member that rejoins has a newcomer's role. Only the alarm about its journal tells them apart.
        "newcomer" if alarms.iter().any(|alarm| alarm.kind == AlarmKind::Rejoining) => Warning.of(
            "council",
            "this member has no vote until it has rejoined",
            "its alarm says what it waits for: docs/recovery.md",
        ),
        "newcomer" => Warning.of(
            "council",
            format!("not a member yet; linked to {}", counts::counted(connected, "member", "members")),
            "links begin once members have signed and submitted its .change file. If that is done, they must run, as must the \
             old node after a solo log's key change; they must reach its address, or it needs theirs in [peer.addresses]",
        ),
        "former member" => Warning.of(
            "council",
            "this node was removed from the council",
            with_doctor("it only serves what it has. Its mail stays here, so check that before you stop it"),
        ),
        _ if !status.has_quorum => Wrong.of("council", count, without_quorum(&status.waiting_for, &status.recovery)),
        _ if absent.is_empty() => return None,
        _ => Warning.of("council", count, format!("ask the operators of {}", absent.join(", "))),
    })
}

/// Returns the advice for a member without a quorum. It turns away callers that its history lacks, so it can't tell
/// whether the missing members are down or were replaced.
fn without_quorum(missing: &[String], recovery: &RecoveryStatus) -> String {
    if recovery.rehearsal.is_some() {
        return "this node links to the members that have joined since, once it has caught up".into();
    }
    let wait = format!("nothing is ordered before more of them are back: {}", missing.join(", "));
    if recovery.needs_history {
        return wait;
    }
    format!("{wait}. The council may also have changed. If so, {}", fetch_history())
}

fn sources(following: &FollowingStatus, copied: u64) -> Vec<Trouble> {
    let all_fail = following.sources.iter().all(|source| error_of(source, copied).is_some());
    let problem = |source: &SourceShown| {
        let name = &source.source;
        let error = error_of(source, copied)?;
        Some(if source.forked {
            Wrong.of(
                "source",
                format!("{name} shows another history of the log, and is not asked any more"),
                with_doctor("send the file that proves it to all who rely on the log. This names it"),
            )
        } else if all_fail {
            Wrong.of(
                "source",
                format!("{name}: {error}"),
                "no source answers, so the copy does not grow and nothing is passed on: is the network there?",
            )
        } else {
            let found = format!("{name}: {error}, {} times in a row", source.failures);
            Warning.of("source", found, "the others serve meanwhile; ask its operator")
        })
    };
    following.sources.iter().filter_map(problem).collect()
}

/// Returns the problems of members that have not reached the present epoch, this node among them.
fn epochs(recovery: &RecoveryStatus, epoch: u64) -> Vec<Trouble> {
    let mut problems = Vec::new();
    if !recovery.in_older_epoch.is_empty() {
        let found =
            format!("members that have not reported epoch {epoch}: {}", recovery.in_older_epoch.join(", "));
        let advice = "until they learn of it, retired keys count against them like faulty members: have them catch up, \
                      or see docs/operating.md, \"After a change\"";
        problems.push(Warning.of("epoch", found, advice));
    }
    if recovery.needs_history {
        problems.push(Warning.of(
            "epoch",
            "the council has changed since this node's history",
            fetch_history(),
        ));
    }
    if let Some(RehearsalShown { source, downloaded, batches }) = &recovery.rehearsal {
        let found = format!(
            "this node is downloading the rest of epoch {epoch} from {source}, to check it as a whole: {downloaded} of \
             {batches} batches"
        );
        problems.push(Warning.of("epoch", found, "let it finish, since a restart would lose the download"));
    } else if recovery.deceived {
        let found = format!(
            "retired keys have given this node an entry of epoch {epoch} that the present members lack"
        );
        let advice = format!(
            "waiting won't help. While a quorum of the others runs, stop the node and rejoin:{}",
            Command::new("jurat council rejoin DIR").line()
        );
        problems.push(Wrong.of("epoch", found, advice));
    } else if recovery.lacks_confirmation {
        let found =
            format!("too few present members have confirmed the batches of epoch {epoch}, which has ended");
        let advice = "the node continues once more of them are linked and up to date: docs/operating.md, \"After a change\"";
        problems.push(Warning.of("epoch", found, advice));
    }
    problems
}

fn fetch_history() -> String {
    format!(
        "get the newest history from a member that you trust, which this node then reads by itself:{}",
        Command::new("jurat council show URL --keep DIR/council.json").line()
    )
}

fn recoveries(recovery: &RecoveryStatus, own: &str) -> Vec<Trouble> {
    let mut problems = Vec::new();
    if let Some(part) = &recovery.copying {
        let advice = "let it finish before another member gives up its data";
        problems.push(Note.of("recovery", format!("this node is still copying {part}"), advice));
    }
    if !recovery.without_vote.is_empty() {
        let found = format!("members that can't vote yet: {}", recovery.without_vote.join(", "));
        let advice = "each one's own status says what it waits for: docs/recovery.md";
        problems.push(Warning.of("recovery", found, advice));
    }
    if !recovery.stand_ins.is_empty() {
        let found = format!("stand-ins after a disaster: {}", recovery.stand_ins.join(", "));
        problems.push(Note.of("recovery", found, "this node accepts no others in this epoch"));
    }
    for RejoinShown { member, time, disaster, .. } in &recovery.rejoins {
        let is_news = parse_rfc3339(time).is_none_or(|at| unix_millis().saturating_sub(at) < REJOIN_IS_NEWS);
        let level = if is_news && member != own { Warning } else { Note };
        let cause = if *disaster { "a disaster" } else { "losing its data" };
        let advice = "if its operator doesn't know of that, its key is stolen: replace the member";
        problems.push(level.of("recovery", format!("{member} rejoined at {time} after {cause}"), advice));
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(recovery: &RecoveryStatus) -> String {
        let problems =
            epochs(recovery, 0).into_iter().map(|problem| format!("{}; {}\n", problem.found, problem.advice));
        problems.chain([without_quorum(&["node-1".into()], recovery)]).collect()
    }

    #[test]
    fn a_node_is_told_to_rejoin_only_if_deceived_and_to_do_nothing_while_it_rehearses() {
        let stuck = RecoveryStatus { lacks_confirmation: true, ..RecoveryStatus::default() };
        assert!(said(&stuck).contains("jurat council show") && !said(&stuck).contains("rejoin"));
        assert!(said(&RecoveryStatus { deceived: true, ..stuck.clone() }).contains("jurat council rejoin"));

        let rehearsal = Some(RehearsalShown { source: "node-2".into(), downloaded: 9, batches: 61 });
        let rehearsing = said(&RecoveryStatus { rehearsal, ..stuck });
        assert!(rehearsing.contains("9 of 61 batches"), "{rehearsing}");
        assert!(!rehearsing.contains("jurat ") && !rehearsing.contains("more of them"), "{rehearsing}");
    }
}
