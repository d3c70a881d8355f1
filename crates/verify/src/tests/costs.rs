//! Work that many files share is done once, and changes no verdict.

use jurat_log::{Note, Receipt, Subject};
use serde_json::json;

use super::*;
use crate::{Anchor, Log};

/// The ways to attest a copy: as a file, with a caption, as a photo, and as a rendition.
const KINDS: [fn(&mut Story, Who); 4] = [
    |story, who| story.copy(who, None),
    |story, who| story.copy(who, Some(r#"{"caption":"none"}"#)),
    |story, who| story.picture(who, &[photo(), other_size(0)]),
    |story, who| story.picture(who, &[other_size(0), photo()]),
];

fn other_size(number: u8) -> Digest {
    Digest::of(&[number])
}

fn shown(verdict: &Verdict) -> String {
    let reports = serde_json::to_string(&verdict.reports()).unwrap();
    format!("{reports} {:?} {:?}", verdict.trusted().map(ToString::to_string), verdict.warnings())
}

impl Story {
    fn node_with_sizes(&self) -> Files {
        let mut files = self.node(None);
        self.log.answer(&mut files, vec![other_size(0), other_size(1)], &[]);
        files
    }

    /// Attests a copy of the photo, whose name is the number of its statement.
    fn copy(&mut self, who: Who, predicate: Option<&str>) {
        let name = KeyName::new("desk").unwrap();
        let vkey = Vkey::new(name.clone(), SignatureType::Ed25519, who.key().verifying_key());
        let subject = Subject::file(self.said.len().to_string(), &photo());
        let payload = jurat_log::Statement::compose(&[subject], PLAIN_TYPE, predicate, &vkey).unwrap();
        let attestation = Attestation::sign(&who.key(), name, STATEMENT_PAYLOAD_TYPE, payload).unwrap();
        self.record(attestation);
    }

    /// Attests a copy of a photo in some sizes, the original first. All are named after the number of the statement.
    fn picture(&mut self, who: Who, sizes: &[Digest]) {
        let subject = |size: &Digest| {
            json!({
                "name": self.said.len().to_string(),
                "digest": { "sha256": size.to_string() },
                "annotations": { "pdq": "ab".repeat(32), "width": 640, "height": 480 },
            })
        };
        let payload = json!({
            "_type": "https://in-toto.io/Statement/v1",
            "subject": sizes.iter().map(subject).collect::<Vec<_>>(),
            "predicateType": PLAIN_TYPE,
            "predicate": {},
        });
        let name = KeyName::new("desk").unwrap();
        self.record(
            Attestation::sign(&who.key(), name, STATEMENT_PAYLOAD_TYPE, payload.to_string().into_bytes())
                .unwrap(),
        );
    }

    fn record(&mut self, attestation: Attestation) {
        let index = self.log.entries.len();
        self.said.extend(self.log.attest(&attestation).map(|receipt| (index, attestation, receipt)));
    }

    fn judge_copy(&self, verifier: &Verifier, log: &Log, name: usize, receipt: usize) -> Verdict {
        let offline = verifier.clone().offline().verify_digest(
            &name.to_string(),
            &photo(),
            self.said[receipt].2.as_bytes(),
        );
        verifier.confirm(offline, log, UNIX_EPOCH + Duration::from_millis(self.log.now()))
    }

    fn readers(&self) -> [Verifier; 2] {
        let anybody = Verifier::new(self.log.history.clone().into());
        [anybody.clone().trust(&Desk.key().verifying_key()).trust_federation(paper()), anybody]
    }
}

#[test]
fn the_statements_about_equal_files_are_read_once() {
    for attest in KINDS {
        let mut story = Story::of(&[]);
        (0..40).for_each(|_| attest(&mut story, Desk));
        for mut verifier in story.readers() {
            let log = verifier.ask(story.node_with_sizes());
            let count = |copy| {
                let facts = story.judge_copy(&verifier, &log, copy, copy).facts;
                facts.theirs.len().max(facts.links.count())
            };
            let read: Vec<_> = (0..40).map(count).collect();
            assert!(read[0] == 40 && read[1..].iter().all(|count| *count <= 3), "{read:?}");
        }
    }
}

#[test]
fn a_finding_about_a_far_size_disputes_every_copy() {
    let mut story = Story::of(&[]);
    for size in [photo(), other_size(1)] {
        (0..5).for_each(|_| story.picture(Desk, &[other_size(0), size]));
    }
    story.record(Desk.sign(&other_size(1), PLAIN_TYPE, r#"{"finding":"staged"}"#));
    let [mut verifier, _] = story.readers();
    let log = verifier.ask(story.node_with_sizes());
    for copy in 0..5 {
        assert_eq!(story.judge_copy(&verifier, &log, copy, copy).outcome(), Outcome::Disputed);
    }
}

#[test]
fn a_copy_gets_the_verdict_that_it_would_get_alone() {
    let stories: [&[Step]; 10] = [
        &[],
        &[Withdraw(Ana, 0), Withdraw(Admin, 2)],
        &[Withdraw(Stranger, 2)],
        &[Vouch(Ana)],
        &[Debunk(Desk)],
        &[Repeat(2)],
        &[ReportTheft(Ana, 3)],
        &[Rotate(Ana)],
        &[Retire(Ana)],
        &[Enrol(Stranger)],
    ];
    for (steps, attest) in stories.iter().flat_map(|steps| KINDS.map(|attest| (steps, attest))) {
        let mut story = Story::of(&[Enrol(Ana)]);
        for who in [Ana, Ana, Ana, Ana, Ana, Stranger, Stranger, Stranger] {
            attest(&mut story, who);
        }
        assert!(steps.iter().all(|step| story.take(*step)), "{steps:?}");
        for who in [Ana, Stranger, Ana, Stranger, Ana, Stranger] {
            attest(&mut story, who);
        }

        let node = story.node_with_sizes();
        for mut verifier in story.readers() {
            let shared = verifier.ask(node.clone());
            for (name, receipt) in [(1, 1), (0, 0), (2, 2), (3, 1), (99, 4), (6, 6)] {
                let fresh = verifier.ask(node.clone());
                let [among_others, alone] =
                    [&shared, &fresh].map(|log| shown(&story.judge_copy(&verifier, log, name, receipt)));
                assert_eq!(among_others, alone, "{steps:?}, copy {name}");
            }
        }
    }
}

#[test]
fn a_note_is_verified_once_and_vouches_for_no_other() {
    let story = Story::of(&[Vouch(Desk), Vouch(Desk)]);
    let [mut verifier, _] = story.readers();
    let log = verifier.ask(story.node(None));
    for receipt in [0, 1, 0, 1] {
        assert_eq!(story.judge_copy(&verifier, &log, 0, receipt).outcome(), Outcome::Trusted);
    }
    let notes =
        [0, 1].map(|place| Receipt::parse(story.said[place].2.as_bytes()).unwrap().checkpoint().to_owned());
    assert_eq!(verifier.anchor().rule(None).unwrap().unwrap().checked_bytes(), notes.concat().len());

    let accepts =
        |anchor: &Anchor, note: &str| anchor.endorse(&Note::parse(note.as_bytes()).unwrap()).is_ok();
    let [(text, _), (_, signatures)] = notes.each_ref().map(|note| note.split_once("\n\n").unwrap());
    assert!(!accepts(verifier.anchor(), &format!("{text}\n\n{signatures}")));

    let witness = Vkey::new(
        KeyName::new("witness").unwrap(),
        SignatureType::CosignatureV1,
        Stranger.key().verifying_key(),
    );
    let policy = Anchor::parse(format!("witness w {witness}\nquorum w\n")).unwrap();
    assert!(accepts(verifier.anchor(), &notes[0]));
    assert!(!accepts(&verifier.anchor().require_witnesses(&policy).unwrap(), &notes[0]));
}
