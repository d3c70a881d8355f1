//! Records of standing: their start, lies about them, and the limits of what a node is asked.

use jurat_council::standing::standing_subject;
use jurat_log::Entry;
use jurat_trust::{ActionType, Description, Draft, KeySet, Name, NewTeam, Settings, TeamId, WitnessRule};
use serde_json::Value;

use super::*;
use crate::{rules::answers::limits::MAX_LISTED, source::lookup::Lookup};

impl Story {
    fn adopt_fifth_rules(&mut self) {
        let (team, signers) =
            (TeamId::new("board").unwrap(), [Admin.key(), SigningKey::from_seed(&[50; 32])]);
        let settings = Settings::new(Name::new("Paper").unwrap()).with_min_team_count(1).unwrap();
        assert!(self.administer(Act::Configure(settings), &signers[..1]));
        let keys = KeySet::new([signers[1].verifying_key()], 1).unwrap();
        assert!(self.administer(Act::AddTeam(NewTeam { id: team.clone(), keys }), &signers));

        let (action, deadline) = (RulesVersion::FIFTH.adoption(), OrderedTime(self.log.now()).plus_days(1));
        let (kind, words) = (ActionType::new(action.name()).unwrap(), Description::new("rules").unwrap());
        let draft = Draft::new(team, Vec::new(), kind, words, action.payload(), deadline).unwrap();
        assert!(self.administer(Act::Propose(draft.with_witness(WitnessRule::BySettings)), &signers));
        assert_eq!(self.log.registry.version(), RulesVersion::FIFTH);
    }
}

#[test]
fn a_prepared_revocation_voids_a_thiefs_late_date() {
    let mut story = Story::of(&[Vouch(Desk), RevokeLate(Desk)]);
    assert_eq!(story.outcome(), Outcome::Trusted);
    assert!(story.take(RevokeItself(Desk)));
    assert_eq!(story.outcome(), Outcome::Stolen);
}

#[test]
fn keys_from_before_the_adoption_are_proven_and_count_from_the_start() {
    use Outcome::*;
    for (steps, expected) in [
        (&[Vouch(Ana), Enrol(Ana)][..], Trusted),
        (&[Enrol(Ana), Vouch(Ana), Retire(Ana)], Trusted),
        (&[Vouch(Desk), RevokeItself(Desk)], Stolen),
        (&[Enrol(Ana), Vouch(Ana), Withdraw(Admin, 0)], Withdrawn),
        (&[Enrol(Ana), Vouch(Desk), Debunk(Ana), Withdraw(Ana, 1), Rotate(Ana)], Trusted),
        (&[Enrol(Ana), Vouch(Desk), Debunk(Ana), Rotate(Ana), Withdraw(Ana, 1)], Unchecked),
    ] {
        let mut story = Story::under(RulesVersion::FOURTH, steps);
        story.adopt_fifth_rules();
        assert_eq!(story.outcome(), expected, "{steps:?}");
    }
}

#[test]
fn an_attestation_of_a_reserved_subject_is_no_record() {
    let mut story = Story::under(RulesVersion::FOURTH, &[Vouch(Desk)]);
    let squat = |story: &mut Story, topic| {
        story.log.attest(&Stranger.sign(&standing_subject(&topic), PLAIN_TYPE, "{}"))
    };
    for topic in [Topic::Start, Desk.topic()] {
        squat(&mut story, topic).unwrap();
    }
    assert_eq!(story.at_node().doubt(), Some(Doubt::KeyUnproven));
    story.adopt_fifth_rules();
    assert_eq!(story.outcome(), Outcome::Trusted);

    squat(&mut story, Ana.topic()).unwrap();
    assert!(story.verdict(story.log.serve(None), true, Duration::ZERO).reason().contains("reserved"));
}

#[test]
fn revocations_beyond_the_full_list_are_proven_from_the_adoption_on() {
    let mut story = Story::under(RulesVersion::FOURTH, &[Vouch(Desk)]);
    for number in 0..1024_u16 {
        let key = SigningKey::from_seed(Digest::of(&number.to_be_bytes()).as_bytes());
        assert!(story.log.operate(unnamed_revocation(key.verifying_key(), None), &[key]));
    }
    story.adopt_fifth_rules();
    // The test's clock counts entries, so the checkpoint with a thousand records is hours old.
    assert!(story.take(Vouch(Stranger)));
    assert_eq!(story.at_node().doubt(), Some(Doubt::KeyUnproven));

    assert!(story.take(RevokeLate(Desk)) && story.take(Debunk(Stranger)));
    assert_eq!(story.at_node().outcome(), Outcome::Trusted);
    assert!(story.take(RevokeItself(Desk)));
    assert_eq!(story.outcome(), Outcome::Stolen);
}

#[test]
fn a_node_cannot_pass_off_an_earlier_record_as_the_last() {
    let story = Story::of(&[Enrol(Ana), Vouch(Ana), RevokeItself(Ana)]);
    let subject = standing_subject(&Ana.topic());
    let earlier = story.log.last_of(&story.log.subjects[&subject][..1]);

    for fields in [&["entry"][..], &["entry", "hashes", "index", "earlier"]] {
        let mut liar = story.node(None);
        let (_, body) = liar.0.iter_mut().find(|(path, _)| path.contains(&subject.to_string())).unwrap();
        let mut answer: Value = serde_json::from_slice(body).unwrap();
        for field in fields {
            answer["last"][field] = earlier[field].clone();
        }
        *body = answer.to_string().into();
        assert_eq!(story.verdict(liar, false, Duration::ZERO).doubt(), Some(Doubt::KeyUnproven));
    }
}

#[test]
fn a_replay_exposes_a_council_that_omits_alters_or_adds_a_record() {
    let frauds: [fn(&mut Vec<Vec<u8>>); 3] =
        [|batch| batch.truncate(2), |batch| batch[2][50] ^= 1, |batch| batch.push(batch[2].clone())];
    for fraud in frauds {
        let mut story = Story::of(&[Enrol(Ana), Vouch(Ana)]);
        let revocation = unnamed_revocation(Ana.key().verifying_key(), None);
        let mut batch = story.log.execute(revocation, &[Ana.key()]).unwrap();
        fraud(&mut batch);
        story.log.certify(batch);

        let log = Verifier::new(story.log.history.clone().into()).replay(story.log.serve(None));
        assert!(matches!(log.failure(), Some(Failure::CheckFailed(_))), "{log:?}");
    }
}

#[test]
fn a_list_is_read_up_to_its_limit_and_a_longer_one_is_incomplete() {
    let mut story = Story::of(&[Vouch(Desk)]);
    let junk = Entry::Attestation(Stranger.sign(&photo(), PLAIN_TYPE, "{}")).encode();
    story.log.certify(vec![junk; MAX_LISTED - 2]);
    assert!(story.take(Vouch(Stranger)));
    assert_eq!(story.at_node().outcome(), Outcome::Trusted);

    assert!(story.take(Debunk(Desk)));
    assert_eq!(story.at_node().doubt(), Some(Doubt::Incomplete));

    // The log in memory serves only requests for full pages, so it must have room for another.
    let other = Entry::Attestation(Stranger.sign(&Digest::of(b"other"), PLAIN_TYPE, "{}")).encode();
    story.log.certify(vec![other; 1000]);
    let lookup = Lookup::of_log(std::sync::Arc::new(story.node(None)), None).unwrap().with_whole_lists();
    let list = lookup.node.entries_about(&photo(), None, &lookup.log.checkpoint).unwrap();
    assert_eq!((list.indexes.len(), list.shortfall), (MAX_LISTED + 1, None));
}
