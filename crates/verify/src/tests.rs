//! Stories about one photo, judged against a log in memory.

mod accounts;
mod anchors;
mod colleagues;
mod costs;
mod lies;
mod lookups;
mod memory_log;
mod outcomes;
mod records;
mod searches;
mod thefts;

use std::time::{Duration, UNIX_EPOCH};

use jurat_crypto::{Digest, KeyName, KeyUse, SignatureType, SigningKey, Vkey};
use jurat_log::{Attestation, STATEMENT_PAYLOAD_TYPE, WITHDRAWAL_TYPE, withdrawal_subject};
use jurat_trust::{
    Act, FederationId, Operation, OrderedTime, RevocationTerms, Rotation, RulesVersion, standing::Topic,
};
use proptest::{collection::vec, prelude::*, sample::select};

use self::{Step::*, Who::*};
use crate::{
    Doubt, Failure, Outcome, PLAIN_TYPE, Source, Statement, Verdict, Verifier, Watch,
    rules::outcome::StatementStatus,
    tests::memory_log::{Files, MemoryLog, seed, time_of},
};

/// The reader trusts the desk's key, and the paper's federation, in which Ana may be enrolled.
#[derive(Debug, Clone, Copy)]
enum Who {
    Desk,
    Ana,
    Stranger,
    Admin,
}

/// Numbers count the story's statements, from 0.
#[derive(Debug, Clone, Copy)]
enum Step {
    Vouch(Who),
    Debunk(Who),
    Withdraw(Who, usize),
    /// Anyone logs a statement again, under another name.
    Repeat(usize),
    Enrol(Who),
    Rotate(Who),
    Retire(Who),
    RevokeItself(Who),
    /// A holder of the key revokes it, and claims that it was safe until now.
    RevokeLate(Who),
    /// The admin claims a theft between a statement and the entry before it.
    ReportTheft(Who, usize),
}

impl Who {
    fn key(self) -> SigningKey {
        match self {
            Admin => seed().signing_key(KeyUse::Link),
            _ => SigningKey::from_seed(&[self as u8; 32]),
        }
    }

    fn topic(self) -> Topic {
        Topic::Key((&self.key().verifying_key()).into())
    }

    fn sign(self, subject: &Digest, kind: &str, predicate: &str) -> Attestation {
        self.sign_subjects(&format!(r#"{{"digest":{{"sha256":"{subject}"}}}}"#), kind, predicate)
    }

    fn sign_subjects(self, subjects: &str, kind: &str, predicate: &str) -> Attestation {
        let statement = format!(
            r#"{{"_type":"https://in-toto.io/Statement/v1","subject":[{subjects}],"predicateType":"{kind}","predicate":{predicate}}}"#
        );
        Attestation::sign(
            &self.key(),
            KeyName::new("desk").unwrap(),
            STATEMENT_PAYLOAD_TYPE,
            statement.into_bytes(),
        )
        .unwrap()
    }
}

/// Returns a key's revocation of itself that names no vkey.
fn unnamed_revocation(key: jurat_crypto::VerifyingKey, since: Option<OrderedTime>) -> Operation {
    Operation {
        federation: FederationId::none(),
        sequence: 0,
        act: RevocationTerms::at_once(since, false).revoke(key),
    }
}

fn photo() -> Digest {
    Digest::of(b"photo")
}

fn paper() -> FederationId {
    FederationId::new("fed:paper").unwrap()
}

struct Story {
    log: MemoryLog,
    /// The statements about the photo, with their indexes and receipts. The reader has the first receipt.
    said: Vec<(usize, Attestation, String)>,
}

impl Story {
    fn of(steps: &[Step]) -> Self {
        Self::under(RulesVersion::LATEST, steps)
    }

    fn under(rules: RulesVersion, steps: &[Step]) -> Self {
        let mut story = Self { log: MemoryLog::new(rules), said: Vec::new() };
        for step in steps {
            assert!(story.take(*step), "{step:?} in {steps:?}");
        }
        story
    }

    /// Returns false if the council refuses the step.
    fn take(&mut self, step: Step) -> bool {
        let said = |number: usize| &self.said[number % self.said.len()];
        let public = |who: Who| who.key().verifying_key();
        let (act, signers) = match step {
            Vouch(who) => return self.say(who, "caption"),
            Debunk(who) => return self.say(who, "finding"),
            Withdraw(who, number) => {
                let withdrawal = who.sign(&withdrawal_subject(&said(number).1), WITHDRAWAL_TYPE, "{}");
                return self.log.attest(&withdrawal).is_some();
            }
            Repeat(number) => {
                let old = &said(number).1;
                let alias =
                    Vkey::new(KeyName::new("alias").unwrap(), SignatureType::Ed25519, *old.attestor().key());
                let copy =
                    Attestation::new(alias, old.payload_type(), old.payload().to_vec(), *old.signature());
                return self.log.attest(&copy.unwrap()).is_some();
            }
            RevokeItself(who) | RevokeLate(who) => {
                let since = matches!(step, RevokeLate(_)).then(|| OrderedTime(self.log.now()));
                return self.log.operate(unnamed_revocation(public(who), since), &[who.key()]);
            }
            Enrol(who) => (Act::AddAttestors { keys: vec![public(who)] }, vec![Admin.key(), who.key()]),
            Rotate(who) => {
                let (new, grace_until) =
                    (SigningKey::from_seed(&[100 + who as u8; 32]), OrderedTime(time_of(250)));
                let rotation = Rotation { old: public(who), new: new.verifying_key(), grace_until };
                (Act::RotateKey(Box::new(rotation)), vec![who.key(), new])
            }
            Retire(who) => (RevocationTerms::at_once(None, false).revoke(public(who)), vec![Admin.key()]),
            ReportTheft(who, number) => {
                let since = OrderedTime(time_of(said(number).0) - 50_000);
                (RevocationTerms::at_once(Some(since), false).revoke(public(who)), vec![Admin.key()])
            }
        };
        self.administer(act, &signers)
    }

    fn administer(&mut self, act: Act, signers: &[SigningKey]) -> bool {
        let sequence = self.log.entries.len() as u64 + 1;
        self.log.operate(Operation { federation: paper(), sequence, act }, signers)
    }

    fn say(&mut self, who: Who, member: &str) -> bool {
        let index = self.log.entries.len();
        let attestation = who.sign(&photo(), PLAIN_TYPE, &format!(r#"{{"{member}":"{index}"}}"#));
        let Some(receipt) = self.log.attest(&attestation) else { return false };
        self.said.push((index, attestation, receipt));
        true
    }

    fn verdict(&self, source: impl Source, is_replay: bool, age: Duration) -> Verdict {
        self.verdict_of(self.reader_of_desk().trust_federation(paper()), source, is_replay, age)
    }

    fn reader_of_desk(&self) -> Verifier {
        Verifier::new(self.log.history.clone().into()).trust(&Desk.key().verifying_key())
    }

    fn verdict_of(
        &self,
        mut verifier: Verifier,
        source: impl Source,
        is_replay: bool,
        age: Duration,
    ) -> Verdict {
        let log = if is_replay { verifier.replay(source) } else { verifier.ask(source) };
        let verdict = verifier.clone().offline().verify_digest("photo", &photo(), self.said[0].2.as_bytes());
        verifier.confirm(verdict, &log, UNIX_EPOCH + Duration::from_millis(self.log.now()) + age)
    }

    /// Returns the answers of a node, which may hide one entry of its bundles.
    fn node(&self, hidden: Option<usize>) -> Files {
        let mut files = self.log.serve(hidden);
        let subjects =
            self.said.iter().map(|(_, statement, _)| withdrawal_subject(statement)).chain([photo()]);
        let keys = [Desk, Ana, Stranger, Admin].map(Who::topic);
        self.log.answer(
            &mut files,
            subjects.collect(),
            &[&keys[..], &[Topic::Start, Topic::Federation(paper())]].concat(),
        );
        files
    }

    /// Returns the files of the log at a node, which also serves its earlier checkpoints.
    fn replayed(&self) -> Files {
        self.replayed_hiding(None)
    }

    fn replayed_hiding(&self, hidden: Option<usize>) -> Files {
        let mut files = self.log.serve(hidden);
        self.log.add_checkpoints(&mut files);
        files
    }

    fn at_node(&self) -> Verdict {
        self.verdict(self.node(None), false, Duration::ZERO)
    }

    /// Returns the outcome of a replay. Under the fifth rules, a node's proofs must give the same.
    fn outcome(&self) -> Outcome {
        let verdict = self.verdict(self.replayed(), true, Duration::ZERO);
        let is_undated = |(it, fate): &(Statement, StatementStatus)| {
            *fate == StatementStatus::Undecided && !verdict.facts.unsettled.contains(&it.index())
        };
        if !verdict.facts.theirs.iter().any(is_undated) {
            assert_ne!(verdict.doubt(), Some(Doubt::Incomplete), "{verdict}");
        }
        let asked = self.at_node();
        if self.log.registry.version() >= RulesVersion::FIFTH {
            assert_eq!((asked.outcome(), asked.doubt()), (verdict.outcome(), verdict.doubt()), "{asked}");
        } else {
            assert_ne!(asked.outcome(), Outcome::Trusted);
        }
        verdict.outcome()
    }
}

#[test]
fn each_story_has_the_outcome_of_the_rules() {
    use Outcome::*;
    for (steps, expected) in [
        (&[Vouch(Desk), Debunk(Stranger), Withdraw(Stranger, 0)][..], Trusted),
        (&[Vouch(Stranger)], UnknownSigner),
        (&[Vouch(Stranger), Debunk(Desk)], Disputed),
        (&[Vouch(Desk), Withdraw(Desk, 0), Repeat(0)], Withdrawn),
        (&[Vouch(Desk), Withdraw(Desk, 0), Vouch(Desk)], Trusted),
        (&[Vouch(Desk), Debunk(Desk), Withdraw(Desk, 1)], Trusted),
        (&[Vouch(Ana), Enrol(Ana), Repeat(0)], UnknownSigner),
        (&[Enrol(Ana), Vouch(Ana), Retire(Ana)], Trusted),
        (&[Enrol(Ana), Rotate(Ana), Vouch(Ana)], Trusted),
        (&[Enrol(Ana), Vouch(Ana), Withdraw(Admin, 0)], Withdrawn),
        (&[Vouch(Desk), RevokeItself(Desk)], Stolen),
        (&[Enrol(Ana), Vouch(Ana), Retire(Ana), RevokeItself(Ana)], Stolen),
        (&[Enrol(Ana), Vouch(Ana), RevokeItself(Ana), Retire(Ana)], Stolen),
        (&[Enrol(Ana), Vouch(Ana), RevokeLate(Ana), ReportTheft(Ana, 0)], Stolen),
        (&[Enrol(Ana), Vouch(Ana), ReportTheft(Ana, 0)], Stolen),
        (&[Enrol(Ana), Vouch(Ana), Vouch(Ana), RevokeItself(Ana), ReportTheft(Ana, 1)], Trusted),
        (&[Enrol(Ana), Vouch(Desk), Debunk(Ana), RevokeItself(Ana)], Unchecked),
        (&[Enrol(Ana), Vouch(Desk), Debunk(Ana), Vouch(Ana), ReportTheft(Ana, 2)], Disputed),
        (
            &[Enrol(Ana), Vouch(Desk), Debunk(Ana), Vouch(Ana), Withdraw(Ana, 1), ReportTheft(Ana, 2)],
            Unchecked,
        ),
        (&[Enrol(Ana), Vouch(Desk), Debunk(Ana), Rotate(Ana), Withdraw(Ana, 1)], Unchecked),
        (&[Enrol(Ana), Vouch(Desk), Debunk(Ana), Rotate(Ana), Withdraw(Ana, 1), Withdraw(Admin, 1)], Trusted),
        (&[Vouch(Desk), Debunk(Desk), Enrol(Desk), Withdraw(Admin, 1)], Unchecked),
    ] {
        for rules in [RulesVersion::FOURTH, RulesVersion::FIFTH] {
            assert_eq!(Story::under(rules, steps).outcome(), expected, "{steps:?} under rules {rules}");
        }
    }
}

#[test]
fn another_authors_later_caption_is_shown_beside_the_first() {
    assert!(Story::of(&[Vouch(Desk), Vouch(Stranger)]).at_node().warnings().is_empty());
    let story = Story::of(&[Vouch(Desk), Enrol(Ana), Vouch(Ana)]);
    let (index, ..) = story.said[1];
    assert_eq!(
        story.at_node().warnings(),
        [format!(r#"a later statement stands too: entry {index} says "{index}""#)]
    );
}

#[test]
fn the_end_of_a_federation_needs_the_record_before_it() {
    let mut story = Story::of(&[Enrol(Ana), Vouch(Ana)]);
    assert!(story.administer(Act::Dissolve, &[Admin.key()]));
    assert_eq!(story.at_node().outcome(), Outcome::Trusted);

    let subject = jurat_council::standing::standing_subject(&Topic::Federation(paper()));
    let route = format!("api/v1/subjects/{subject}/proof?size={}", story.log.entries.len());
    let node = story.node(None);
    let mut answer: serde_json::Value = serde_json::from_slice(&node.0[&route]).unwrap();
    answer["before"] = serde_json::json!([]);
    let verdict = story.verdict(node.with(&route, &answer), false, Duration::ZERO);
    assert_eq!(verdict.doubt(), Some(Doubt::KeyUnproven));
}

#[test]
fn a_log_that_is_kept_goes_stale() {
    let story = Story::of(&[Vouch(Desk)]);
    // The story's clock is 100 seconds past its checkpoint.
    let [fresh, old] =
        [59, 61].map(|age| story.verdict(story.log.serve(None), true, Duration::from_secs(age * 60 - 90)));
    assert_eq!([fresh.doubt(), old.doubt()], [None, Some(Doubt::Stale)]);
    // The reader's clock may be the one that is wrong.
    assert!(old.reason().contains("this computer's clock says 2027-01-15T09:01:10Z"), "{old}");
}

#[test]
fn a_watch_resumes_and_believes_no_unproven_erasure() {
    let story = Story::of(&[Vouch(Desk), Vouch(Desk), Vouch(Ana), Enrol(Desk)]);
    let watch = |from| {
        Watch::new(story.log.history.clone().into(), &Desk.key().verifying_key(), story.log.serve(Some(1)))
            .starting_at(from)
    };

    let (mut resumed, mut seen) = (watch(1), Vec::new());
    for _ in 0..2 {
        resumed.poll(|sighting| seen.push(format!("{sighting:?}"))).unwrap();
    }
    assert_eq!(seen[..2], ["Withheld(1)", "Operation(4)"]);
    assert!(
        matches!(&seen[2..], [change] if change.starts_with("Change") && change.contains("added")),
        "{seen:?}"
    );
    assert!(matches!(watch(resumed.position() + 1).poll(drop), Err(Failure::ShorterLog { .. })));
}

/// Steps of the newsroom, and of strangers.
fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = (select(&[Desk, Ana][..]), 0..4_usize).prop_flat_map(|(who, number)| {
        let theirs = vec![
            Vouch(who),
            Debunk(who),
            Withdraw(who, number),
            Withdraw(Admin, number),
            Enrol(who),
            Rotate(who),
            RevokeItself(who),
            RevokeLate(who),
            ReportTheft(who, number),
        ];
        let strangers = vec![
            Vouch(Stranger),
            Debunk(Stranger),
            Withdraw(Stranger, number),
            Repeat(number),
            RevokeItself(Stranger),
        ];
        select([theirs, strangers].concat())
    });
    let start = select(vec![
        [Enrol(Ana), Vouch(Ana)],
        [Vouch(Ana), Enrol(Ana)],
        [Enrol(Ana), Vouch(Desk)],
        [Enrol(Desk), Vouch(Desk)],
    ]);
    (start, vec(step, 0..10)).prop_map(|(start, rest)| [&start[..], &rest].concat())
}

/// Plays the steps that the council accepts. Strangers' statements get no numbers, so that leaving them out shifts none.
fn play(steps: &[Step], with_strangers: bool) -> Story {
    let mut story = Story::of(&[]);
    for step in steps {
        let known = story.said.len();
        if !matches!(
            step,
            Vouch(Stranger) | Debunk(Stranger) | Withdraw(Stranger, _) | Repeat(_) | RevokeItself(Stranger)
        ) {
            story.take(*step);
        } else if with_strangers {
            story.take(*step);
            story.said.truncate(known);
        }
    }
    story
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn nothing_that_a_stranger_logs_changes_the_outcome(steps in steps()) {
        prop_assert_eq!(play(&steps, true).outcome(), play(&steps, false).outcome());
    }

    #[test]
    fn nothing_that_a_source_omits_or_alters_makes_a_file_trusted(steps in steps(), place: usize) {
        let story = play(&steps, true);
        if story.outcome() == Outcome::Trusted {
            return Ok(());
        }

        let is_replay = place.is_multiple_of(2);
        let serve = |hidden| if is_replay { story.replayed_hiding(hidden) } else { story.node(hidden) };
        let honest = serve(None);
        let mut liars: Vec<_> = (0..story.log.entries.len()).map(|index| serve(Some(index))).collect();
        for (path, content) in &honest.0 {
            let (mut omitting, mut altering, mut swapping) = (honest.clone(), honest.clone(), honest.clone());
            omitting.0.remove(path);
            altering.0.get_mut(path).unwrap()[place % content.len()] ^= 1;
            swapping.0.insert(path.clone(), honest.0.values().nth(place % honest.0.len()).unwrap().clone());
            liars.extend([omitting, altering, swapping]);
        }
        for liar in liars {
            prop_assert_ne!(story.verdict(liar, is_replay, Duration::ZERO).outcome(), Outcome::Trusted);
        }
    }

    #[test]
    fn retiring_a_key_changes_no_outcome(steps in steps()) {
        let mut story = play(&steps, true);
        let before = story.outcome();
        for who in [Ana, Desk] {
            story.take(Retire(who));
            prop_assert_eq!(story.outcome(), before);
        }
    }
}
