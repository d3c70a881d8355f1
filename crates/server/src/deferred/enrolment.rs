//! The progress of a member's [`Enrolment`]. It follows from the file and the registry alone, so a crash loses nothing.

use std::{sync::Arc, time::Duration};

use jurat_api::{
    Trouble,
    Urgency::{Note, Warning},
};
use jurat_codec::EntryBytes;
use jurat_config::{Config, Enrolment, KnownAdmins, PreparedKey};
use jurat_engine::{Outcome, Timeouts, unix_millis};
use jurat_log::{Entry, OpaqueOperation};
use jurat_text::Command;
use jurat_trust::{Act, KeyBytes, KeyRole, KeyStanding, OrderedTime, Registry, SignedOperation};
use tokio::task::spawn_blocking;

use super::added_keys;
use crate::{
    http::Shared,
    problems::{free_federation, registration_of},
};

/// The name of the problems' check.
const CHECK: &str = "enrolment";
/// Time limits for an operation's receipt.
const TIMEOUTS: Timeouts = Timeouts { receipt: Duration::from_secs(30), no_quorum: Duration::from_secs(5) };
/// The way to end a problem without its remedy.
const DISMISSAL: &str = "remove enrolment.json from the node's directory";

/// The part of an enrolment that has not taken effect.
#[derive(Default)]
pub(super) struct EnrolmentProgress {
    /// The first operation that the registry would accept.
    pub(super) next: Option<SignedOperation>,
    /// The way to do that operation's work by hand.
    remedy: String,
    /// The problems of the earlier operations, which it refuses.
    refusals: Vec<Trouble>,
}

impl EnrolmentProgress {
    pub(super) const fn is_finished(&self) -> bool {
        self.next.is_none() && self.refusals.is_empty()
    }

    /// Returns the problems, given the reason for which submissions keep failing, if they do.
    pub(super) fn problems(&self, lasting_error: Option<&str>) -> Vec<Trouble> {
        let waiting = self.next.as_ref().map(|_| match lasting_error {
            None => Note.of(
                CHECK,
                "this member's first keys are not in the registry yet",
                "the node submits them once it has a seat and a quorum; other changes of your keys have to wait until then",
            ),
            Some(error) => Warning.of(
                CHECK,
                format!("this member's first keys can't be submitted: {error}"),
                format!("if the node's further attempts fail too, {}", self.remedy),
            ),
        });
        self.refusals.iter().cloned().chain(waiting).collect()
    }
}

/// Compares a node's enrolment with its registry. This may wait for the registry's readers.
pub(super) fn progress(shared: &Shared, config: &Config) -> EnrolmentProgress {
    let mut progress = EnrolmentProgress::default();
    let enrolment = match Enrolment::read(config) {
        Ok(Some(enrolment)) if !shared.member.detail().is_former_member() => enrolment,
        Ok(_) => return progress,
        Err(error) => {
            let advice = format!("{DISMISSAL}; 'jurat doctor' then shows which keys are missing");
            progress.refusals.push(Warning.of(
                CHECK,
                format!("enrolment.json can't be read: {error}"),
                advice,
            ));
            return progress;
        }
    };

    let seen = shared.member.registry.read();
    let member = Member {
        registry: &seen.registry,
        link: KeyBytes::from(&shared.link_key.verifying_key()),
        name: config.name.as_str(),
    };
    for (role, key) in [("spare admin key", &enrolment.spare), ("first writer", &enrolment.writer)] {
        if member.has_keys_of(&key.operation) {
            continue;
        }
        let Err(reason) = member.check(&key.operation) else {
            progress.next = Some(key.operation.clone());
            progress.remedy = member.remedy(key);
            break;
        };
        let found = format!("the registry refuses the operation for this member's {role}: {reason}");
        progress.refusals.push(Warning.of(CHECK, found, member.remedy(key)));
    }
    progress
}

/// A member, as the registry knows it.
struct Member<'a> {
    registry: &'a Registry,
    link: KeyBytes,
    name: &'a str,
}

impl Member<'_> {
    /// Returns true if the member's federation has got the operation's keys in their role, by whichever operation.
    fn has_keys_of(&self, operation: &SignedOperation) -> bool {
        let Some(own) = self.registry.seat_holder(&self.link) else { return false };
        let act = &operation.operation().act;
        let role = if matches!(act, Act::AddAttestors { .. }) { KeyRole::Attestor } else { KeyRole::Admin };
        added_keys(act).iter().map(|key| self.registry.key_report(key)).all(|report| {
            report.role == Some(role) && report.federation.is_some_and(|holder| holder.id == *own)
        })
    }

    fn check(&self, operation: &SignedOperation) -> Result<(), String> {
        let checked = operation
            .clone()
            .verify(self.registry.network())
            .map_err(|_| "it was signed for another genesis")?;
        let now = self.registry.time().max(OrderedTime(unix_millis()));
        self.registry.check(&checked, now).map_err(|rejection| rejection.to_string())
    }

    /// Returns the command that does an operation's work. It names the key in hex, since the file may be encrypted.
    fn remedy(&self, PreparedKey { file, operation }: &PreparedKey) -> String {
        let act = &operation.operation().act;
        let key = added_keys(act).into_iter().find(|key| *key != self.link);
        let Some(key) =
            key.filter(|key| matches!(self.registry.key_report(key).standing, KeyStanding::Unknown))
        else {
            return format!("the registry takes a key only once: {DISMISSAL}, and follow 'jurat doctor'");
        };

        let federation = self.registry.seat_holder(&self.link).and_then(|id| self.registry.federation(id));
        let signed = |command: Command| {
            command.operand(key, "KEY").flag("--key DIR").path_option("--key", file, "FILE")
        };
        let command = match (act, federation) {
            (Act::AddAttestors { .. }, _) => signed(Command::new("jurat federation add-attestors")),
            (_, Some(federation)) => signed(Command::new("jurat federation add-keys").option(
                "--threshold",
                federation.threshold,
                "N",
            )),
            (_, None) => {
                let id = free_federation(self.name, |id| self.registry.federation(id).is_some());
                registration_of(&id, self.name, &key.to_string(), file)
            }
        };
        format!("either {DISMISSAL} to do without that key, or fetch {file} and run:{}", command.line())
    }
}

/// Submits an operation, and waits for its receipt.
pub(super) async fn submit(
    shared: &Arc<Shared>,
    config: &Config,
    operation: &SignedOperation,
) -> Result<(), String> {
    if let act @ Act::ChangeKeys { .. } = &operation.operation().act {
        let keys: Vec<String> = added_keys(act).iter().map(ToString::to_string).collect();
        let (shared, known) = (shared.clone(), KnownAdmins::of(config));
        let note_spare = move || {
            // This begins the list of known admins, if the node has none yet.
            shared.read_registry();
            known.add(&keys)
        };
        // In a read-only directory, the node asks about the key once it matters.
        let _ = spawn_blocking(note_spare).await;
    }

    let opaque = OpaqueOperation::new(operation.encode()).map_err(|error| error.to_string())?;
    let entry = EntryBytes(Entry::RegistryOperation(opaque).encode().into());
    let outcomes = shared.member.submit(vec![entry], Some(TIMEOUTS), None, |_| ()).await;
    match outcomes.map_err(|error| error.to_string())?.pop() {
        Some(Ok(Outcome::Certified(_, receipt))) if !receipt.is_refused() => Ok(()),
        // A logged refusal is final, even if the registry would accept the operation by now.
        Some(Ok(Outcome::Certified(..))) => Err("the log records it as refused".into()),
        Some(Ok(Outcome::Late(_, reason))) => Err(reason),
        Some(Ok(Outcome::Invalid(refusal))) => Err(refusal.to_string()),
        Some(Ok(Outcome::Futile(refusal))) => Err(refusal.to_string()),
        Some(Err(denial)) => Err(denial.to_string()),
        Some(Ok(Outcome::Accepted(_))) | None => Err("it has no receipt yet".into()),
    }
}
