//! The damage of a theft: the keys that a stolen key has brought into its federation.
//!
//! The registry doesn't record who added a key, so this reads the log back to the date of the theft.

use std::{collections::BTreeSet, path::PathBuf};

use jurat_api::counts;
use jurat_client::{
    registry_json::{FederationShown, KeyShown, Query, TeamShown},
    time::{parse_rfc3339, rfc3339},
    without_passwords,
};
use jurat_crypto::{KeyCache, VerifyingKey};
use jurat_log::{BatchStamp, Checkpoint, Entry, TILE_WIDTH, redaction::Cause};
use jurat_text::Command;
use jurat_trust::{Act, FederationId, KeyRole, SignedOperation};
use serde::Serialize;

use crate::{
    Failure,
    shared::{
        client::Client,
        context::Context,
        keys::key_names::{KeyNames, hex},
        log_source::{LogArguments, OpenedLog, first_covering},
        output::Output,
        registry::OpenRegistry,
    },
};

/// Number of bundles between two requests for a date. Only batches with operations have theirs among the entries.
const BUNDLES_PER_DATE: u64 = 16;

/// A key that a stolen one has brought in.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(super) struct AddedKey {
    /// The key, hex.
    key: String,
    /// The name that its holder chose, or null.
    name: Option<String>,
    /// One of `admin`, `team` or `attestor`.
    role: &'static str,
    /// The entry that added it.
    index: u64,
    /// The command that revokes it, or that disables its team if the team can't spare it.
    command: String,
}

/// A theft that the log has just recorded.
pub(super) struct Theft<'a> {
    key: VerifyingKey,
    /// Milliseconds since the Unix epoch.
    since: u64,
    with_successors: bool,
    node: &'a str,
    /// The keys that signed the report.
    reporters: Vec<VerifyingKey>,
    /// Their files, if they are known.
    admins: &'a [PathBuf],
}

impl<'a> Theft<'a> {
    /// Returns the theft that an operation reports with a date.
    pub(super) fn of(report: &SignedOperation, node: &'a str, admins: &'a [PathBuf]) -> Option<Self> {
        let Act::RevokeKey { key, terms } = &report.operation().act else { return None };
        let reporters: Vec<_> = report.signatures().iter().map(|signature| signature.key).collect();
        // A key that has signed its own revocation can sign no remedy.
        let admins = if reporters.contains(key) { &[] } else { admins };
        Some(Self {
            key: *key,
            since: terms.stolen_since()?.0,
            with_successors: terms.with_successors(),
            node,
            reporters,
            admins,
        })
    }

    /// Prints and returns the added keys. The report is in the log, so a failure is only a warning.
    pub(super) fn show_damage(
        &self,
        context: &Context,
        client: &Client,
        output: Output,
    ) -> Option<Vec<AddedKey>> {
        match self.added_keys(context, &OpenRegistry::Node(client.clone()), output) {
            Ok(added) => {
                output.say(&describe(&added));
                Some(added)
            }
            Err(failure) => {
                output.complain(&format!(
                    "warning: can't list the keys that the stolen one has added: {}; check all keys with 'jurat federation show'",
                    failure.message()
                ));
                None
            }
        }
    }

    fn added_keys(
        &self,
        context: &Context,
        registry: &OpenRegistry,
        output: Output,
    ) -> Result<Vec<AddedKey>, Failure> {
        let stolen = registry.key(&self.key)?.answer;
        // An attestor can bring in only its successors, so the most common report needs no search.
        if self.with_successors && stolen.role == Some(KeyRole::Attestor) {
            return Ok(Vec::new());
        }
        let Some(holder) = stolen.federation else { return Ok(Vec::new()) };
        let federation: FederationShown = registry.ask(&Query::Federation(holder.id))?.answer;

        let mut suspects = BTreeSet::from([hex(&self.key)]);
        let mut brought = Vec::new();
        for (index, signed) in self.additions(context, &federation.id, output)? {
            let newcomers = newcomers(&signed.operation().act);
            let mut is_suspect = false;
            // A newcomer's signature only consents to its own addition.
            for signer in signed.signers().iter().filter(|signer| !newcomers.contains(signer)) {
                is_suspect |= suspects.contains(&hex(signer)) || self.is_revoked_along(registry, signer)?;
            }
            if is_suspect {
                // An early date covers the addition of the reporter's own spare, whose removal would leave only the thief.
                for key in newcomers.iter().filter(|key| !self.reporters.contains(key)) {
                    suspects.insert(hex(key));
                    brought.push((*key, index));
                }
            }
        }

        // The registry refuses a revocation that leaves a team below its threshold, so such a team is disabled instead.
        let is_lost = |team: &&TeamShown| {
            team.keys.iter().filter(|key| !suspects.contains(*key)).count() < team.threshold.into()
        };
        let mut added = Vec::new();
        for (key, index) in brought {
            let lost_team =
                federation.teams.iter().filter(is_lost).find(|team| team.keys.contains(&hex(&key)));
            added.extend(self.remedy(&key, registry.key(&key)?.answer, index, &federation.id, lost_team));
        }
        Ok(added)
    }

    /// Returns true for a successor of the stolen key. Its rotation may be older than the theft.
    fn is_revoked_along(&self, registry: &OpenRegistry, key: &VerifyingKey) -> Result<bool, Failure> {
        Ok(self.with_successors && stolen_since(&registry.key(key)?.answer) == Some(self.since))
    }

    /// Returns a federation's operations that have added keys since the theft, oldest first, with their indexes.
    fn additions(
        &self,
        context: &Context,
        federation: &FederationId,
        output: Output,
    ) -> Result<Vec<(u64, SignedOperation)>, Failure> {
        let log = LogArguments::latest_of(self.node).within(context).open_certified()?;
        let progress = output.progress(log.bundles(), "looking for added keys");
        let mut attestors = KeyCache::new();
        let mut found = Vec::new();
        // A batch's time comes before its operations, so it is read after them.
        let mut undated = Vec::new();
        let mut withheld = 0;
        'log: for bundle in (0..log.bundles()).rev() {
            let first = bundle * TILE_WIDTH as u64;
            for (offset, bytes) in log.bundle(bundle)?.iter().enumerate().rev() {
                match Entry::decode_with(bytes, &mut attestors) {
                    Ok(Entry::OrderedTime(batch)) if batch.time.0 < self.since => break 'log,
                    Ok(Entry::OrderedTime(_)) => found.append(&mut undated),
                    Ok(Entry::RegistryOperation(operation)) => {
                        let signed =
                            SignedOperation::decode(operation.as_bytes()).map_err(Failure::bad_response)?;
                        let operation = signed.operation();
                        if operation.federation == *federation && !newcomers(&operation.act).is_empty() {
                            undated.push((first + offset as u64, signed));
                        }
                    }
                    _ if log.redaction(bytes).is_some_and(|gap| matches!(gap.cause, Cause::Withheld(_))) => {
                        withheld += 1;
                    }
                    _ => {}
                }
            }
            if bundle % BUNDLES_PER_DATE == 1 && logged_by(&log, first).is_some_and(|time| time < self.since)
            {
                break;
            }
            progress.inc(1);
        }
        progress.finish_and_clear();

        if withheld > 0 {
            let entries = counts::entries(withheld);
            output.complain(&format!(
                "warning: this node withholds {entries}, which may have added further keys"
            ));
        }
        found.reverse();
        Ok(found)
    }

    /// Returns the way to remove a key, unless that is done. A retired key needs it too, since its files stay trusted.
    fn remedy(
        &self,
        key: &VerifyingKey,
        shown: KeyShown,
        index: u64,
        federation: &FederationId,
        lost_team: Option<&TeamShown>,
    ) -> Option<AddedKey> {
        if stolen_since(&shown).is_some_and(|since| since <= self.since) {
            return None;
        }
        let key = hex(key);
        let command = match lost_team {
            Some(team) if !team.active => return None,
            Some(team) => Command::new("jurat federation disable-team").operand(&team.id, "TEAM"),
            None => {
                let revoke = Command::new("jurat federation revoke-key").operand(&key, "KEY");
                revoke.option("--stolen-since", rfc3339(self.since), "TIME")
            }
        };
        let command = command.option("--as", federation, "FEDERATION");
        let command = match self.admins {
            [] => command.flag("--key ADMIN"),
            admins => {
                admins.iter().fold(command, |command, path| command.path_option("--key", path, "ADMIN"))
            }
        };
        let command = command.option("--node", without_passwords(self.node), "URL").to_string();
        let role = match shown.role {
            Some(KeyRole::Admin) => "admin",
            Some(KeyRole::Team) => "team",
            _ => "attestor",
        };
        Some(AddedKey { key, name: shown.name, role, index, command })
    }
}

/// Returns the keys that an act brings into an existing federation.
fn newcomers(act: &Act) -> &[VerifyingKey] {
    match act {
        Act::ChangeKeys { add: keys, .. } | Act::AddAttestors { keys } => keys,
        Act::AddTeam(team) => team.keys.keys(),
        Act::RotateKey(rotation) => std::slice::from_ref(&rotation.new),
        _ => &[],
    }
}

fn stolen_since(key: &KeyShown) -> Option<u64> {
    parse_rfc3339(key.stolen_since.as_deref()?)
}

/// Returns the time in an entry's receipt, if the node has one.
fn logged_by(log: &OpenedLog, index: u64) -> Option<u64> {
    let checkpoint = Checkpoint::parse(first_covering(log, index).ok()?.text()).ok()?;
    Some(BatchStamp::of(&checkpoint).ok()??.time.0)
}

fn describe(added: &[AddedKey]) -> String {
    if added.is_empty() {
        return "no further key to remove: the stolen one has added none since then that still counts".into();
    }
    let names =
        KeyNames::read().with(added.iter().filter_map(|key| Some((key.key.clone(), key.name.clone()?))));
    let mut text = format!(
        "since then, the stolen key has brought in {}, itself or through others. Remove each that isn't yours:",
        counts::counted(added.len(), "key", "keys")
    );
    for AddedKey { key, role, index, command, .. } in added {
        text += &format!("\n  {role} key {}, added in entry {index}\n    {command}", names.describe(key));
    }
    text
}
