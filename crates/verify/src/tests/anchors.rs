//! Anchors: the checkpoints that they endorse, the rules that they cache, and the reasons that they give.

use std::path::Path;

use jurat_council::CouncilHistory;
use jurat_log::{Note, Receipt};

use super::lies::{
    anchor_of, offline,
    table::{self, Routes, Telling},
};
use crate::{
    Anchor, Digest, Failure, Outcome, Verifier,
    rules::{advice::Advice, anchor::parse_history, report::Report},
    source::history::history_at,
};

fn note_in(telling: &Telling) -> Option<Note> {
    Note::parse(Receipt::parse(telling.bytes("receipt")).ok()?.checkpoint().as_bytes()).ok()
}

fn receipts(name: &str) -> (Telling, Telling) {
    let it = table::named("receipts", name);
    (it.honest, it.lie)
}

fn report_under(anchor: &Anchor, telling: &Telling) -> Report {
    offline(&Verifier::new(anchor.clone()), telling).reports().remove(0)
}

#[test]
fn a_checkpoint_alone_is_refused_as_it_is_in_a_receipt() {
    let checks = ["epoch", "quorum", "log-signature"];
    for it in table::lies("receipts")
        .iter()
        .filter(|it| checks.iter().any(|check| it.lie.expect["failed"] == *check))
    {
        let [honest, lie] = [&it.honest, &it.lie]
            .map(|telling| anchor_of(telling).unwrap().endorse(&note_in(telling).unwrap()).map(drop));
        assert_eq!(honest, Ok(()), "{}", it.name);
        // A history that is too old says nothing against the checkpoint.
        assert_eq!(lie.unwrap_err().is_alarm(), it.lie.expect["checked"], "{}", it.name);
    }
}

#[test]
fn a_receipt_that_lacks_a_witness_accuses_nobody_and_spoils_no_other() {
    for name in ["one required witness too few", "a plain cosignature under another key id"] {
        let (sufficient, lacking) = receipts(name);
        let verifier = Verifier::new(anchor_of(&lacking).unwrap());
        let (file, digest) = (Path::new("photo"), Digest::of(lacking.bytes("file")));
        let outcome = |all: &[&Telling]| {
            let judged =
                all.iter().map(|it| verifier.criteria.judge_bytes(file, it.bytes("receipt"), &digest));
            let assessments =
                judged.map(|judged| verifier.criteria.assess(file, file, judged, None)).collect();
            verifier.criteria.conclude(file, Some(digest), assessments).outcome()
        };
        assert_eq!(outcome(&[&lacking]), Outcome::Unchecked, "{name}");
        assert_eq!(outcome(&[&lacking, &sufficient]), Outcome::UnknownSigner, "{name}");
    }
}

#[test]
fn a_rule_from_before_an_update_or_a_demand_is_not_used_after_it() {
    let (_, old_council) = receipts("the old council signs the next epoch's first size");
    let (founders, _) = receipts("2 cosignatures of 4, under a history");
    let mut anchor = anchor_of(&founders).unwrap();
    assert!(report_under(&anchor, &old_council).valid);
    anchor.extend(parse_history(old_council.bytes("anchor")).unwrap()).unwrap();
    assert!(!report_under(&anchor, &old_council).valid);

    let (_, unwitnessed) = receipts("one required witness too few");
    let mut anchor = anchor_of(&founders).unwrap();
    let demand = Anchor::parse(unwitnessed.bytes("witnesses")).unwrap();
    assert!(report_under(&anchor, &unwitnessed).valid && anchor.witness_policy().is_none());
    anchor = anchor.require_witnesses(&demand).unwrap();
    let refusal = report_under(&anchor, &unwitnessed).reason.unwrap();
    assert!(refusal.contains("your witnesses have given 1 of the 2"), "{refusal}");
    assert_eq!(anchor.witness_policy(), Some(&demand.present_policy().unwrap()));
    assert!(matches!(anchor.require_witnesses(&demand), Err(Failure::Usage(_))));
    assert!(report_under(&anchor.clone().without_witnesses(), &unwitnessed).valid);

    let longer = table::named("histories", "a change for another epoch").honest;
    anchor.extend(parse_history(longer.bytes("history")).unwrap()).unwrap();
    assert!(!report_under(&anchor, &unwitnessed).valid, "the demand outlasts an update");
}

#[test]
fn a_policy_stays_as_it_is_whatever_history_a_source_has() {
    let (telling, _) = receipts("2 cosignatures of 4, under a policy");
    let history = table::named("histories", "a change for another epoch").honest.bytes("history").to_vec();
    let mut anchor = anchor_of(&telling).unwrap();
    anchor.update(&Routes([("api/v1/council".into(), history.clone())].into())).unwrap();
    anchor.extend(parse_history(&history).unwrap()).unwrap();
    assert_eq!((anchor.network(), anchor.epoch()), (None, None));
}

#[test]
fn a_sources_history_is_verified_under_each_of_its_names() {
    let it = table::named("histories", "a change with one signature three times");
    let at = |path: &str, json: &[u8]| history_at(&Routes([(path.into(), json.into())].into()));
    for path in ["api/v1/council", "council.json"] {
        assert!(at(path, it.honest.bytes("history")).is_ok());
        assert!(matches!(at(path, it.lie.bytes("history")), Err(Failure::CheckFailed(_))));
    }
    assert!(matches!(at("checkpoint", b""), Err(Failure::Incomplete(_))));

    let genesis = parse_history(it.honest.bytes("history")).unwrap().genesis().clone();
    let json = serde_json::to_string(&genesis).unwrap();
    assert_eq!(at("genesis.json", json.as_bytes()), Ok(CouncilHistory::new(genesis).unwrap()));
    assert!(matches!(at("genesis.json", json.replace("m3", "m2").as_bytes()), Err(Failure::CheckFailed(_))));
}

/// A view that was polled for one anchor serves another only if they are the same.
#[cfg(feature = "online")]
#[test]
fn anchors_are_the_same_only_with_the_same_history_and_witnesses() {
    let parse = |telling: &Telling, name| Anchor::parse(telling.bytes(name)).unwrap();
    for it in table::lies("histories").iter().filter(|it| it.lie.get("known").is_some()) {
        let known = parse(&it.lie, "known");
        assert!(known.is_same(&parse(&it.lie, "known")), "{}", it.name);
        assert!(!known.is_same(&parse(&it.lie, "history")), "{}", it.name);
        let honest = parse(&it.honest, "history");
        assert_eq!(known.is_same(&honest), known.epoch() == honest.epoch(), "{}", it.name);
    }
    let it = table::named("histories", "unknown rules");
    let solo = table::named("histories", "an invitation by a council").honest;
    let solo = CouncilHistory::new(parse(&solo, "history").history().unwrap().genesis().clone()).unwrap();
    assert!(!parse(&it.honest, "history").is_same(&solo.into()));

    let (telling, _) = receipts("one required witness too few");
    let [history, policy] = ["anchor", "witnesses"].map(|name| parse(&telling, name));
    assert!(policy.is_same(&policy.clone()) && !policy.is_same(&history));
    assert!(!history.is_same(&history.require_witnesses(&policy).unwrap()));
}

/// Advice to use a history in place of a policy must never drop the policy's outside witnesses.
#[test]
fn a_failure_under_a_policy_gets_the_advice_that_fits() {
    let (later_epoch, _) = receipts("the old council signs the next epoch's first size");
    let (founders, too_few) = receipts("2 cosignatures of 4, under a policy");
    let (_, forged) = receipts("a forged cosignature beside a quorum");
    let (_, unrelated) = receipts("a statement about another file");
    let members_only = anchor_of(&founders).unwrap();
    let with_witness = anchor_of(&receipts("a witness's plain cosignature of another tree").0).unwrap();
    let history = anchor_of(&receipts("2 cosignatures of 4, under a history").0).unwrap();

    for (anchor, telling, advice, may_need_history) in [
        (&members_only, &later_epoch, Some(Advice::UseHistory), false),
        (&with_witness, &later_epoch, Some(Advice::AddHistory), false),
        (&members_only, &too_few, None, true),
        (&with_witness, &too_few, None, false),
        (&history, &too_few, None, false),
        (&members_only, &forged, None, false),
        (&members_only, &unrelated, None, false),
    ] {
        let report = report_under(anchor, telling);
        let reason = report.reason.unwrap();
        let given = [Advice::UseHistory, Advice::AddHistory].map(|advice| advice.to_string());
        let given = given.into_iter().find(|advice| reason.ends_with(advice));
        assert_eq!(
            (given, report.may_need_history),
            (advice.map(|it| it.to_string()), may_need_history),
            "{reason}"
        );
    }

    let moved = later_epoch.text("receipt").replace("index 0", "index 1");
    let verdict = Verifier::new(members_only.clone()).verify_digest(
        "photo",
        &Digest::of(later_epoch.bytes("file")),
        moved.as_bytes(),
    );
    assert!(!verdict.reason().contains("whose members have changed"), "{verdict}");

    let unagreed = members_only.explain(&jurat_log::Failed::NotAgreed, None).reason;
    assert!(unagreed.ends_with(&Advice::AddHistory.to_string()), "{unagreed}");
    let (_, foreign) = receipts("another log under a history");
    assert!(report_under(&history, &foreign).reason.unwrap().starts_with("it is of another log"));
}

#[test]
fn a_failing_source_has_no_history_and_a_text_that_is_no_note_has_no_witnesses() {
    struct Down;

    impl crate::Source for Down {
        fn get(&self, _path: &str, _limit: usize) -> Result<Option<Vec<u8>>, Failure> {
            Err(Failure::unreachable("down"))
        }
    }
    assert_eq!(history_at(&Down), Err(Failure::unreachable("down")));

    let (witnessed, _) = receipts("one required witness too few");
    let (anchor, note) = (anchor_of(&witnessed).unwrap(), note_in(&witnessed).unwrap());
    let (mut endorsement, _) = anchor.endorse(&note).unwrap();
    let rule = anchor.rule(Some(&endorsement.checkpoint)).unwrap().unwrap();
    assert!(rule.check_witnesses(&note.to_string(), &mut endorsement).is_ok());
    assert!(rule.check_witnesses("no note", &mut endorsement).is_err());
}
