//! The signed lies about histories that all verifiers share.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

#[path = "../../../packages/receipts/lies/table.rs"]
mod table;

use jurat_council::{CouncilHistory, HistoryError, StepError};
use jurat_log::{Checkpoint, Note, Receipt};
use serde_json::json;

fn history(json: &[u8]) -> CouncilHistory {
    CouncilHistory::from_json(json).unwrap()
}

#[test]
fn no_history_with_a_signed_lie_is_read() {
    let mut lies = table::lies("histories");
    lies.retain(|it| it.lie.get("known").is_none());
    table::check(&lies, &[], |telling| match CouncilHistory::from_json(telling.bytes("history")) {
        Ok(history) => json!({ "epoch": history.epoch().0 }),
        Err(error) => json!({ "reason": error.to_string() }),
    });
}

#[test]
fn no_conflicting_history_continues_the_known_one() {
    for it in table::lies("histories").iter().filter(|it| it.lie.get("known").is_some()) {
        let known = history(it.lie.bytes("known"));
        let [honest, lie] = [&it.honest, &it.lie].map(|telling| history(telling.bytes("history")));
        assert_eq!(honest.continues(&known), honest.epoch() >= known.epoch(), "{}", it.name);
        assert!(!lie.continues(&known), "{}", it.name);
    }
}

/// A node's own history may lack the proof of a newcomer, since it has executed the proposal itself.
#[test]
fn only_a_history_that_a_node_has_kept_may_lack_a_proof() {
    let it = table::named("histories", "a proposal without its proof");
    assert_eq!(history(it.honest.bytes("history")).unproven(), []);
    let kept = CouncilHistory::from_kept_json(it.lie.bytes("history")).unwrap();
    assert_eq!(kept.unproven(), [kept.steps()[0].size]);

    let (genesis, steps) = (kept.genesis(), kept.encode());
    assert_eq!(CouncilHistory::decode_executed(genesis.clone(), &steps).unwrap(), kept);
    let refusal = CouncilHistory::decode(genesis.clone(), &steps).unwrap_err();
    assert!(matches!(refusal, HistoryError::Step(_, step) if matches!(*step, StepError::Unproven(_))));

    // Every other check applies to such a history too.
    let it = table::named("histories", "an approved change with a certificate of two");
    let kept = history(it.honest.bytes("history"));
    assert!(CouncilHistory::from_kept_json(it.lie.bytes("history")).is_err());
    let mut steps = kept.encode();
    steps[12] ^= 1;
    assert!(CouncilHistory::decode_executed(kept.genesis().clone(), &steps).is_err());
}

#[test]
fn a_checkpoint_needs_the_members_of_the_epoch_of_its_size() {
    let mut lies = table::lies("receipts");
    lies.retain(|it| it.lie.bytes("anchor").starts_with(b"{") && it.lie.get("witnesses").is_none());
    // This crate leaves it to its caller to try the last known members for an unknown epoch.
    lies.retain(|it| !it.name.contains("unknown epoch"));

    table::check(&lies, &["checked", "failed"], |telling| {
        let history = history(telling.bytes("anchor"));
        let receipt = Receipt::parse(telling.bytes("receipt")).unwrap();
        let note = Note::parse(receipt.checkpoint().as_bytes()).unwrap();
        match history.epoch_of(&Checkpoint::parse(note.text()).unwrap()) {
            Ok(epoch) => {
                let policy = history.policy_of(epoch).unwrap().unwrap();
                json!({ "valid": policy.check(&note).is_ok(), "epoch": epoch.0 })
            }
            Err(error) => json!({ "valid": false, "reason": error.to_string() }),
        }
    });
}
