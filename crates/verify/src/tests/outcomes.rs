//! The rules of the outcome, applied to facts that are written down.

use std::sync::LazyLock;

use super::*;
use crate::{
    Account, Anchor, VerifyingKey,
    rules::{
        account::links::Tie,
        outcome::{
            Facts,
            StatementStatus::{DoubtfullyWithdrawn, Stands, Undecided, Void, Withdrawn},
        },
    },
};

/// A statement of a trusted key, with its predicate.
#[derive(Clone, Copy, Debug)]
struct Said(Who, StatementStatus, &'static str);

const HARBOUR: &str = r#"{"caption":"a harbour"}"#;
const CLIFF: &str = r#"{"caption":"a cliff"}"#;
const BARE: &str = "{}";
const REMARK: &str = r#"{"caption":"a harbour","note":"retouched"}"#;
const FINDING: &str = r#"{"finding":"staged"}"#;

/// The statements get the indexes from 1 on. Those in `renamed` give the file another name.
fn facts(said: &[Said], renamed: &[u64]) -> Facts {
    let statement = |(Said(who, fate, predicate), index): (&Said, u64)| {
        let mut statement = Statement::of_entry(index, who.sign(&photo(), PLAIN_TYPE, predicate));
        statement.is_renamed = renamed.contains(&index);
        (statement, *fate)
    };
    Facts { has_pins: true, theirs: said.iter().zip(1..).map(statement).collect(), ..Facts::default() }
}

fn account(facts: &Facts) -> Account {
    static ANCHOR: LazyLock<Anchor> = LazyLock::new(|| MemoryLog::new(RulesVersion::LATEST).history.into());
    Account::of(facts, None, &ANCHOR)
}

/// Returns the outcome, its doubt, and the index of the statement that decides.
fn decided(facts: &Facts) -> (String, Option<Doubt>, Option<u64>) {
    let decision = facts.decide(&account(facts));
    (decision.outcome.to_string(), decision.doubt, decision.statement.map(|it| it.index))
}

#[test]
fn the_first_rule_that_applies_gives_the_outcome() {
    let vouches = Said(Desk, Stands, HARBOUR);
    let voided = Some(Doubt::VoidedFinding);
    for (said, outcome, doubt, decisive) in [
        (&[][..], "unknown-signer", None, None),
        (&[vouches], "trusted", None, Some(1)),
        (&[vouches, Said(Desk, Stands, CLIFF)], "trusted", None, Some(2)),
        (&[vouches, Said(Ana, Stands, CLIFF)], "trusted", None, Some(1)),
        (&[vouches, Said(Ana, Stands, REMARK)], "trusted", None, Some(1)),
        (&[Said(Ana, Undecided, REMARK), vouches], "trusted", None, Some(2)),
        (&[Said(Ana, Stands, REMARK)], "trusted", None, Some(1)),
        (&[Said(Ana, Stands, REMARK), Said(Desk, Withdrawn, HARBOUR)], "withdrawn", None, Some(2)),
        (&[Said(Desk, Void, HARBOUR), Said(Ana, Stands, REMARK)], "stolen", None, Some(1)),
        (&[vouches, Said(Ana, Stands, REMARK), Said(Ana, Stands, FINDING)], "disputed", None, Some(3)),
        (&[vouches, Said(Ana, Withdrawn, FINDING)], "trusted", None, Some(1)),
        (&[vouches, Said(Ana, DoubtfullyWithdrawn, FINDING)], "unchecked", voided, Some(1)),
        (&[vouches, Said(Ana, Void, FINDING)], "unchecked", voided, Some(1)),
        (&[vouches, Said(Ana, Undecided, FINDING)], "unchecked", voided, Some(1)),
        (&[vouches, Said(Ana, Void, CLIFF)], "trusted", None, Some(1)),
        (&[Said(Desk, Withdrawn, HARBOUR)], "withdrawn", None, Some(1)),
        (&[Said(Desk, Withdrawn, HARBOUR), Said(Desk, Void, CLIFF)], "stolen", None, Some(2)),
        (&[Said(Desk, Undecided, HARBOUR)], "stolen", None, Some(1)),
    ] {
        let facts = facts(said, &[]);
        assert_eq!(decided(&facts), (outcome.into(), doubt, decisive), "{said:?}");
        assert_eq!(decided(&Facts { fault: Some("forged".into()), ..facts.clone() }).0, "invalid");

        // A doubt hides no bad news, and leaves no good news.
        let is_bad_news = ["disputed", "withdrawn", "stolen"].contains(&outcome);
        let doubted = decided(&Facts { doubts: vec![(Doubt::Stale, String::new())], ..facts.clone() });
        assert_eq!(doubted.0, if is_bad_news { outcome } else { "unchecked" }, "{said:?}");
        assert_eq!(doubted.1, doubt.or((!is_bad_news).then_some(Doubt::Stale)), "{said:?}");

        // A reader who trusts nobody is told only of withdrawals and thefts.
        let without_pins =
            if ["withdrawn", "stolen"].contains(&outcome) { outcome } else { "unknown-signer" };
        assert_eq!(decided(&Facts { has_pins: false, ..facts }).0, without_pins, "{said:?}");
    }
}

#[test]
fn the_voucher_is_plain_if_any_statement_is_and_then_has_the_files_name_if_any_does() {
    let voucher = |first, renamed: &[u64]| {
        let facts = facts(&[Said(Desk, Stands, first), Said(Ana, Stands, CLIFF)], renamed);
        facts.voucher(&account(&facts)).unwrap().index
    };
    assert_eq!([&[][..], &[1], &[1, 2]].map(|renamed| voucher(HARBOUR, renamed)), [1, 2, 1]);
    assert_eq!([&[][..], &[2]].map(|renamed| voucher(REMARK, renamed)), [2, 2]);
}

#[test]
fn an_erasure_leaves_a_doubt_unless_a_later_statement_stands() {
    let mut facts = facts(&[Said(Desk, Stands, HARBOUR); 2], &[]);
    facts.theirs[1].0.index = 3;
    let doubts = [2, 3, 4].map(|erased| decided(&Facts { erased: Some(erased), ..facts.clone() }).1);
    assert_eq!(doubts, [None, None, Some(Doubt::Erased)]);
}

#[test]
fn a_later_statement_of_another_kind_hides_no_erasure() {
    let mut facts = facts(&[Said(Desk, Stands, HARBOUR), Said(Desk, Stands, REMARK)], &[]);
    facts.theirs[1].0.index = 3;
    assert_eq!(decided(&Facts { erased: Some(2), ..facts }).1, Some(Doubt::Erased));
}

#[test]
fn a_finding_about_a_loosely_tied_size_leaves_a_doubt() {
    let mut facts = facts(&[Said(Desk, Stands, HARBOUR), Said(Ana, Stands, FINDING)], &[]);
    let (finding, _) = facts.theirs.pop().unwrap();
    for tie in [Tie::Loose, Tie::Undecided] {
        facts.loose_findings = vec![(finding.clone(), tie)];
        assert_eq!(decided(&facts).1, Some(Doubt::VoidedFinding));
    }
}

/// Returns what a reader is told: the remark that decides, the voucher's words, and each author's current words.
fn told(facts: &Facts) -> (Option<u64>, Option<String>, [Option<String>; 2]) {
    static AUTHORS: LazyLock<[VerifyingKey; 2]> =
        LazyLock::new(|| [Desk, Ana].map(|who| who.key().verifying_key()));
    let account = account(facts);
    let current = |key| {
        let own = facts.theirs.iter().find(|(it, _)| it.attestor().key() == key)?;
        account.author_of(&own.0)?.current.as_ref()?.caption()
    };
    let remark = facts.decide(&account).statement.filter(|it| !it.is_plain()).map(|it| it.index);
    (remark, facts.voucher(&account).and_then(Statement::caption), AUTHORS.each_ref().map(current))
}

/// Tries every list of up to three statements, of which one is undecided.
#[test]
fn an_undecided_statement_leaves_a_doubt_exactly_if_it_could_change_what_is_told() {
    let mut kinds = Vec::new();
    for who in [Desk, Ana] {
        for predicate in [HARBOUR, CLIFF, BARE, REMARK] {
            kinds.extend(
                [&[][..], &[1]]
                    .map(|renamed| facts(&[Said(who, Stands, predicate)], renamed).theirs.remove(0).0),
            );
        }
    }
    for length in [2, 3] {
        // The two authors are alike, so the desk always speaks last.
        for number in 0..kinds.len().pow(length) / 2 {
            let statement = |place: u32| {
                let mut statement = kinds[number / kinds.len().pow(place) % kinds.len()].clone();
                statement.index = place.into();
                (statement, Stands)
            };
            let clean =
                Facts { has_pins: true, theirs: (0..length).map(statement).collect(), ..Facts::default() };
            let if_clean = told(&clean);
            for place in 0..clean.theirs.len() {
                let mut facts = clean.clone();
                facts.theirs[place].1 = Undecided;
                let is_doubted = facts.decide(&account(&facts)).outcome != Outcome::Trusted;
                // A reader refuses a voucher with another name anyway.
                let is_refused = facts.voucher(&account(&facts)).is_some_and(|it| it.is_renamed);
                // A plain statement of a stolen key is bad news that no remark hides.
                let is_stolen =
                    facts.theirs[place].0.is_plain() && !facts.with(Stands).any(Statement::is_plain);
                assert_eq!(is_stolen, facts.decide(&account(&facts)).outcome == Outcome::Stolen);
                assert!(
                    is_stolen || is_refused || is_doubted == (told(&facts) != if_clean),
                    "{:?}",
                    facts.theirs
                );
            }
        }
    }
}
