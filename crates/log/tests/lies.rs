//! The signed lies that all verifiers share, as far as a policy alone decides them.

#[path = "../../../packages/receipts/lies/table.rs"]
mod table;

use jurat_crypto::Digest;
use jurat_log::{
    Check, CosignedTimes, Failed, Policy, UnixMillis, verify_leaf, verify_receipt, verify_subject,
};
use serde_json::{Value, json};

use self::table::{Lie, Telling};

/// Midnight before all times in the tables, 2027-01-15, in seconds.
const DAY: u64 = 1_799_971_200;

fn under_policies(table: &str) -> Vec<Lie> {
    let is_policy = |it: &Telling| !it.bytes("anchor").starts_with(b"{") && it.get("witnesses").is_none();
    let mut lies = table::lies(table);
    lies.retain(|it| is_policy(&it.honest) && is_policy(&it.lie));
    lies.retain(|it| cfg!(feature = "ml-dsa") || !it.name.contains("ML-DSA"));
    lies
}

fn rfc3339(time: UnixMillis, fraction: &str) -> String {
    let seconds = (time.0 / 1000).saturating_sub(DAY);
    format!("2027-01-15T{:02}:{:02}:{:02}{fraction}Z", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

fn verdict(telling: &Telling, verify: impl Fn(&Digest, &Policy) -> Result<Value, Failed>) -> Value {
    let refusal = |check: Check, checked, reason: String| json!({ "valid": false, "checked": checked, "failed": check.as_str(), "reason": reason });
    match Policy::parse(telling.bytes("anchor")) {
        Err(error) => refusal(Check::Policy, false, error.to_string()),
        Ok(policy) => verify(&Digest::of(telling.bytes("file")), &policy).unwrap_or_else(|failed| {
            refusal(failed.check(), failed.check() != Check::Receipt, failed.to_string())
        }),
    }
}

#[test]
fn no_lie_in_a_receipt_is_believed() {
    // Only a reader tells a lacking witness from a false receipt.
    table::check(&under_policies("receipts"), &["checked"], |telling| {
        verdict(telling, |digest, policy| {
            let verified = verify_receipt(telling.bytes("receipt"), digest, policy)?;
            let times = CosignedTimes::of(&verified.endorsement, policy);
            Ok(json!({
                "valid": true,
                "no_later_than": times.map(|times| rfc3339(times.no_later_than, "")),
                "batch_time": verified.batch.map(|batch| rfc3339(batch.time, ".000")),
            }))
        })
    });
}

#[test]
fn no_lie_in_the_receipt_of_a_leaf_is_believed() {
    let mut lies = under_policies("receipts");
    let is_about_attestation =
        |it: &Lie| ["attestor-signature", "subject"].iter().any(|check| it.lie.expect["failed"] == *check);
    lies.retain(|it| !is_about_attestation(it));

    // All receipts are about the same entry.
    let first = &lies[0].honest;
    let policy = Policy::parse(first.bytes("anchor")).unwrap();
    let digest = Digest::of(first.bytes("file"));
    let leaf = verify_receipt(first.bytes("receipt"), &digest, &policy).unwrap().leaf_hash;

    table::check(&lies, &["no_later_than", "checked"], |telling| {
        verdict(telling, |_, policy| {
            let batch = verify_leaf(telling.bytes("receipt"), &leaf, policy)?.batch;
            Ok(json!({ "valid": true, "batch_time": batch.map(|batch| rfc3339(batch.time, ".000")) }))
        })
    });
}

#[test]
fn no_lie_in_a_subject_proof_is_believed() {
    table::check(&under_policies("proofs"), &["stale"], |telling| {
        verdict(telling, |digest, policy| {
            let verified = verify_subject(telling.bytes("proof"), digest, policy)?;
            let is_known = verified.is_absent() || verified.entries.is_some();
            Ok(json!({
                "valid": true,
                "entries": verified.entries.map_or(0, |entries| entries.count),
                "absent": is_known.then_some(verified.is_absent()),
                "as_of": CosignedTimes::of(&verified.endorsement, policy).map(|times| rfc3339(times.as_of, "")),
            }))
        })
    });
}
