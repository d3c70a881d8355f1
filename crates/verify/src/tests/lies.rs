//! The signed lies that all verifiers share.

#[path = "../../../../packages/receipts/lies/table.rs"]
pub(super) mod table;

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jurat_crypto::{Digest, Vkey};
use jurat_log::{SubjectProof, verify_subject};
use jurat_trust::FederationId;
use serde_json::{Value, json};

use self::table::{Routes, Telling};
use crate::{
    Anchor, Failure, Source, Verdict, Verifier,
    rules::anchor::{checkpoint, parse_history},
};

impl Source for Routes {
    fn get(&self, path: &str, _limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        Ok(self.response_to(path))
    }
}

pub(super) fn anchor_of(telling: &Telling) -> Result<Anchor, Failure> {
    let anchor = Anchor::parse(telling.bytes("anchor"))?;
    match telling.get("witnesses") {
        Some(policy) => anchor.require_witnesses(&Anchor::parse(policy)?),
        None => Ok(anchor),
    }
}

pub(super) fn now_of(telling: &Telling) -> SystemTime {
    UNIX_EPOCH + Duration::from_secs(telling.text("now").parse().unwrap())
}

pub(super) fn offline(verifier: &Verifier, telling: &Telling) -> Verdict {
    let digest = Digest::of(telling.bytes("file"));
    match telling.get("receipt") {
        Some(receipt) => verifier.clone().offline().verify_digest("photo", &digest, receipt),
        None => verifier.verify_without_receipt(&digest),
    }
}

/// Returns the verifier of a reader who asks a node.
pub(super) fn reader(telling: &Telling) -> Verifier {
    let pinned: Vkey = telling.text("attestor").parse().unwrap();
    let verifier = Verifier::new(anchor_of(telling).unwrap()).trust(pinned.key());
    match telling.get("federation") {
        Some(_) => verifier.trust_federation(FederationId::new(telling.text("federation")).unwrap()),
        None => verifier,
    }
}

fn report(verdict: &Verdict) -> Value {
    serde_json::to_value(&verdict.reports()[0]).unwrap()
}

fn epoch_or_reason(anchor: Result<Anchor, Failure>) -> Value {
    match anchor {
        Ok(anchor) => json!({ "epoch": anchor.epoch().unwrap().0 }),
        Err(failure) => json!({ "reason": failure.message() }),
    }
}

#[test]
fn no_history_with_a_signed_lie_is_an_anchor() {
    let mut lies = table::lies("histories");
    lies.retain(|it| it.lie.get("known").is_none());
    // The council's own tests compare the reasons, from which an anchor removes all values.
    table::check(&lies, &["reason"], |telling| epoch_or_reason(Anchor::parse(telling.bytes("history"))));
}

#[test]
fn no_conflicting_history_replaces_the_readers() {
    let mut lies = table::lies("histories");
    lies.retain(|it| it.lie.get("known").is_some());
    table::check(&lies, &[], |telling| {
        let known = Anchor::parse(telling.bytes("known")).unwrap();
        let offered = parse_history(telling.bytes("history")).unwrap();
        let is_ours = Some(offered.genesis().network().to_string()) == known.network();

        let mut extended = known.clone();
        let result = extended.extend(offered);
        assert!(result.is_ok() || extended.history() == known.history());

        // A source with another log's history is no sign of a fork, so an update ignores it.
        let source = Routes([("api/v1/council".into(), telling.bytes("history").into())].into());
        let mut updated = known;
        assert_eq!(updated.update(&source).is_err(), is_ours && result.is_err());
        assert_eq!(updated.history(), extended.history());
        epoch_or_reason(result.map(|()| extended))
    });
}

#[test]
fn no_lie_in_a_receipt_is_believed() {
    table::check(&table::lies("receipts"), &[], |telling| match anchor_of(telling) {
        Ok(anchor) => {
            // The table's `valid` is about the receipt, whoever has signed it.
            let mut found = report(&offline(&Verifier::new(anchor), telling));
            found["valid"] = found["receipt_valid"].clone();
            found
        }
        Err(failure) => {
            json!({ "valid": false, "checked": false, "failed": "policy", "reason": failure.message() })
        }
    });
}

#[test]
fn no_lie_makes_a_saved_proof_fresh() {
    let mut lies = table::lies("proofs");
    lies.retain(|it| it.lie.expect.get("stale").is_some());
    table::check(&lies, &[], |telling| {
        let anchor = anchor_of(telling).unwrap();
        let proof = telling.bytes("proof");
        let checkpoint = checkpoint(SubjectProof::parse(proof).unwrap().checkpoint().unwrap());
        let rule = anchor.rule(checkpoint.as_ref()).unwrap().unwrap();
        let verified = verify_subject(proof, &Digest::of(telling.bytes("file")), &rule.policy).unwrap();

        let recency = anchor.recency(&verified.endorsement);
        let stale = recency.staleness_of_saved_proof(now_of(telling)).is_some();
        json!({ "valid": true, "stale": stale, "as_of": recency.as_of(), "dated_by": recency.dated_by })
    });
}

#[test]
fn no_lie_of_a_node_is_believed() {
    table::check(&table::lies("nodes"), &[], |telling| {
        let mut verifier = reader(telling);
        let log = verifier.ask(telling.routes.clone());
        report(&verifier.confirm(offline(&verifier, telling), &log, now_of(telling)))
    });
}
