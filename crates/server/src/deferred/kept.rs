//! Operations that the node kept for a client without a receipt. Their records are in a file, since a quorum may be days
//! away, and a refusal stays there until the operation is repeated.

use std::{fs, io, path::PathBuf};

use jurat_api::{Trouble, Urgency, time::rfc3339};
use jurat_config::{
    Config,
    layout::KEPT_OPERATIONS,
    read_bounded,
    replacement::{Kind, replace},
};
use jurat_crypto::Digest;
use jurat_engine::unix_millis;
use jurat_http::{Submission, SubmittedOperations};
use jurat_log::{Entry, leaf_hash};
use jurat_trust::{Act, FederationId, KeyBytes, MILLIS_PER_DAY, Operation, SequenceDomain, SignedOperation};
use serde::{Deserialize, Serialize};
use tracing::warn;

use super::{added_keys, is_in_step};
use crate::http::Shared;

/// Maximum number of records of the member's own operations, and of those of everybody else.
const MAX_RECORDS: usize = 32;
/// Time for which a refusal is reported, in milliseconds.
const REPORT_MILLIS: u64 = 14 * MILLIS_PER_DAY;
/// Time that an operation gets to show in the node's status, in milliseconds.
const STATUS_DELAY_MILLIS: u64 = 5_000;

/// The node's records, and its source of new ones.
pub(super) struct KeptOperations {
    path: PathBuf,
    submitted: SubmittedOperations,
    /// The records, while the file can't be written.
    unsaved: Option<Vec<Record>>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Record {
    leaf: Digest,
    federation: FederationId,
    domain: SequenceDomain,
    sequence: u64,
    /// Identifies the operation without its sequence number and its signatures, so that a repetition is recognised.
    intent: Digest,
    /// The operation's effect, in words.
    does: String,
    /// The first key that it adds. Another member may take the repetition, which then shows only in the registry.
    key: Option<[u8; 32]>,
    /// True if the operation is by this member or its federation. Only those need a person, or any stranger could raise an alarm.
    is_own: bool,
    /// The time of the submission, in milliseconds since the Unix epoch.
    kept_at: u64,
    refusal: Option<Refusal>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Refusal {
    reason: String,
    /// The time at which the node noticed it, in milliseconds since the Unix epoch.
    at: u64,
}

impl KeptOperations {
    pub(super) fn new(config: &Config, submitted: SubmittedOperations) -> Self {
        Self { path: KEPT_OPERATIONS.path(config), submitted, unsaved: None }
    }

    /// Brings the file up to date, and returns the problems in it. This may wait for the registry's readers.
    pub(super) fn update(&mut self, shared: &Shared) -> Vec<Trouble> {
        // The file is read each time, so that the operator can dismiss its problems by removing it.
        let stored: Vec<Record> = read_bounded(&self.path)
            .ok()
            .and_then(|json| serde_json::from_slice(&json).ok())
            .unwrap_or_default();
        let was_saved = self.unsaved.is_none();
        let mut records = self.unsaved.take().unwrap_or_else(|| stored.clone());
        let mut left_out = 0;
        for submission in self.submitted.take() {
            left_out += usize::from(note(&mut records, &submission, shared));
        }
        if left_out > 0 {
            warn!(operations = left_out, "refusals of these kept operations would go unreported");
        }
        if is_in_step(shared) {
            records.retain_mut(|record| record.follow(shared));
        }

        if records != stored
            && let Err(error) = self.store(&records)
        {
            if was_saved {
                warn!(%error, path = %self.path.display(), "the records of kept operations won't survive a restart");
            }
            self.unsaved = Some(records.clone());
        }
        records.iter().filter_map(Record::problem).collect()
    }

    fn store(&self, records: &[Record]) -> io::Result<()> {
        if records.is_empty() {
            return fs::remove_file(&self.path);
        }
        replace(&self.path, &serde_json::to_vec(records)?, Kind::Ordinary).map(drop)
    }
}

/// Records a kept operation. Any submission replaces the refusal of the operation that it repeats.
/// Returns true if there is no room for one of the member's own.
fn note(records: &mut Vec<Record>, submission: &Submission, shared: &Shared) -> bool {
    if records.is_empty() && submission.has_receipt {
        return false;
    }
    let Some(new) = Record::of(submission, shared) else { return false };
    records.retain(|old| old.refusal.is_none() || old.intent != new.intent);

    // Others' operations are followed only without a quorum, so that a flood of them causes no writes to the disk.
    let is_followed = !submission.has_receipt && (new.is_own || !is_in_step(shared));
    if !is_followed || records.iter().any(|old| old.leaf == new.leaf) {
        return false;
    }
    if records.iter().filter(|old| old.is_own == new.is_own).count() >= MAX_RECORDS {
        return new.is_own;
    }
    records.push(new);
    false
}

impl Record {
    fn of(submission: &Submission, shared: &Shared) -> Option<Self> {
        let Ok(Entry::RegistryOperation(opaque)) = Entry::decode(&submission.entry.0) else { return None };
        let signed = SignedOperation::decode(opaque.as_bytes()).ok()?;
        let operation = signed.operation();
        let link = shared.link_key.verifying_key();
        let is_own = signed.signers().contains(&link)
            || shared.member.registry.read().registry.seat_holder(&(&link).into())
                == Some(&operation.federation);

        Some(Self {
            leaf: leaf_hash(&submission.entry.0),
            federation: operation.federation.clone(),
            domain: operation.act.domain(),
            sequence: operation.sequence,
            intent: Digest::of(&Operation { sequence: 0, ..operation.clone() }.encode()),
            does: describe(&operation.act),
            key: added_keys(&operation.act).first().map(|key| key.0),
            is_own,
            kept_at: unix_millis(),
            refusal: None,
        })
    }

    /// Notes a refusal. Returns false once the record is no longer needed.
    fn follow(&mut self, shared: &Shared) -> bool {
        let member = &shared.member;
        let now = unix_millis();
        if let Some(key) = self.key.map(KeyBytes)
            && member
                .registry
                .read()
                .registry
                .key_report(&key)
                .federation
                .is_some_and(|holder| holder.id == self.federation)
        {
            return false;
        }

        // This is read before the log, since an operation leaves the queue on its way there.
        let is_queue_empty = member.detail().status.waiting_entries == 0;
        let logged = member
            .reader
            .index_of(&self.leaf)
            .and_then(|index| index.map(|index| member.reader.leaf_hash(index)).transpose());
        let reason = match (logged, &self.refusal) {
            // Another member may log an operation that this one has dropped.
            (Ok(Some(logged)), _) if logged == self.leaf => return false,
            (_, Some(refusal)) => return now.saturating_sub(refusal.at) < REPORT_MILLIS,
            // A refused operation is logged in a wrapper, which has another hash.
            (Ok(Some(_)), None) => {
                Some(member.why_refused(&self.leaf).map_or("it was refused".into(), |why| why.to_string()))
            }
            (Ok(None), None) => match member.entrance.denial_of(&self.leaf) {
                Some(denial) => Some(denial.to_string()),
                // A restart forgets the reason.
                None if is_queue_empty && now.abs_diff(self.kept_at) > STATUS_DELAY_MILLIS => {
                    Some("it was dropped".into())
                }
                None => None,
            },
            (Err(_), None) => None,
        };
        if let Some(reason) = reason {
            // Admission calls an operation with an old number a stranger's, which would mislead its author.
            let reason = if self.is_passed(shared) {
                "another operation took its sequence number".into()
            } else {
                reason
            };
            self.refusal = Some(Refusal { reason, at: now });
        }
        true
    }

    fn is_passed(&self, shared: &Shared) -> bool {
        let federation = shared.member.registry.read().registry.federation(&self.federation);
        let mut sequences = federation.into_iter().flat_map(|federation| federation.sequences);
        self.sequence > 0 && sequences.any(|(domain, last)| domain == self.domain && last >= self.sequence)
    }

    fn problem(&self) -> Option<Trouble> {
        let Self { federation, does, key, .. } = self;
        let key = key.map_or_default(|key| format!(" (key {})", KeyBytes(key)));
        let Refusal { reason, .. } = self.refusal.as_ref()?;
        let level = if self.is_own { Urgency::Warning } else { Urgency::Note };
        Some(level.of(
            "operation",
            format!(
                "this node kept an operation of {federation} at {}, to {does}{key}, and it had no effect: {reason}",
                rfc3339(self.kept_at)
            ),
            "repeat the command that made it; to dismiss this, remove kept-operations.json from the node's directory",
        ))
    }
}

/// Names an act, so that its author knows which command to repeat. It quotes none of the author's text, which could be spam.
fn describe(act: &Act) -> String {
    match act {
        Act::Register(_) => "register it".into(),
        Act::AddAttestors { .. } => "enrol a writer".into(),
        Act::ChangeKeys { .. } => "add keys or set a threshold".into(),
        Act::RotateKey(_) => "rotate a key".into(),
        Act::RevokeKey { .. } => "retire or revoke a key".into(),
        Act::Propose(_) => "make a proposal".into(),
        Act::Approve { proposal, .. } => format!("approve {proposal}"),
        Act::Reject { proposal } => format!("reject {proposal}"),
        other => format!("change its records in the domain '{}'", other.domain()),
    }
}
