//! Watches and queries, on the logs of stories.

use std::{
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use jurat_council::{CouncilHistory, Genesis, Member, MemberName};
use jurat_crypto::Seed;
use jurat_trust::RulesVersion;

use super::{Files, Step::*, Story, Who::*, photo, thefts::Nodes};
use crate::{
    Anchor, Found, Query, Sighting, Source as _, Watch,
    source::{
        query::proof::{ProofAt, fetch_proof},
        view::View,
    },
};

#[test]
fn a_watch_reports_a_theft_once_and_again_after_a_restart() {
    // The key signs no operation, and a published log answers no question about it.
    let story = Story::of(&[Enrol(Ana), Vouch(Ana), ReportTheft(Ana, 0)]);
    let dir = tempfile::tempdir().unwrap();
    let revocations = |who: super::Who| {
        let anchor = story.log.history.clone().into();
        let watch = Watch::new(anchor, &who.key().verifying_key(), story.log.serve(None));
        let (mut watch, mut seen) = (watch.remembering(dir.path()), Vec::new());
        for _ in 0..2 {
            watch.poll(|sighting| seen.push(sighting)).unwrap();
        }
        seen.retain(|sighting| matches!(sighting, Sighting::Revoked(_)));
        seen
    };

    for _ in 0..2 {
        let seen = revocations(Ana);
        assert!(
            matches!(&seen[..], [Sighting::Revoked(words)] if words.contains("stolen since")),
            "{seen:?}"
        );
    }
    assert!(revocations(Desk).is_empty());
}

#[test]
fn a_node_and_its_log_list_the_same_statements_and_withdrawals() {
    let story = Story::of(&[Vouch(Desk), Debunk(Stranger), Withdraw(Desk, 0), Withdraw(Desk, 1)]);
    // The story's node serves pages of 1 000, and a query asks for one more than its limit.
    let query = Query::file(photo()).anchor(story.log.history.clone().into()).limit(999);
    // It begins with a search for one result, to see that the node answers.
    let mut node = story.node(None);
    let path = |limit: usize| format!("api/v1/attestations?subject={}&limit={limit}", photo());
    node.0.insert(path(1), node.0[&path(1000)].clone());
    for is_at_node in [true, false] {
        let mut listed = Vec::new();
        let note = |found| {
            if let Found::Statement(listing) = found {
                listed.push((listing.index(), listing.is_withdrawn()));
            }
        };
        let extent =
            if is_at_node { query.at_node(node.clone(), note) } else { query.in_log(node.clone(), note) };
        assert_eq!(extent.unwrap().count, 2);
        assert_eq!(listed[0], (0, Some(true)));
        assert!(listed[1].0 == 1 && listed[1].1 != Some(true), "{listed:?}");
    }
}

#[test]
fn an_old_proof_of_absence_is_stale_and_loses_to_a_fresh_one() {
    let mut story = Story::of(&[Enrol(Ana)]);
    let old = story.log.prove(&photo());
    // Forty entries take over an hour.
    for _ in 0..40 {
        assert!(story.take(Vouch(Desk)));
    }
    let fresh = story.log.prove(&photo());
    let fetch = |nodes: &[&Files]| {
        let anchor = story.log.history.clone().into();
        let view =
            Nodes(nodes.iter().copied().cloned().collect()).polled_view(Some(&anchor), &[]).unwrap().unwrap();
        let now = UNIX_EPOCH + Duration::from_millis(story.log.now());
        let fetched = fetch_proof(&view, &photo(), ProofAt::Certified, now).unwrap();
        (fetched.proven.entries, fetched.staleness.is_some())
    };
    assert_eq!(fetch(&[&old]), (0, true));
    assert_eq!([fetch(&[&old, &fresh]), fetch(&[&fresh, &old])], [(40, false); 2]);
}

#[test]
fn a_proof_of_absence_must_satisfy_the_readers_policy() {
    let story = Story::of(&[Enrol(Ana)]);
    let mut node = story.log.serve(None);
    node.0.extend(story.log.prove(&photo()).0);
    story.log.answer(&mut node, vec![photo()], &[]);
    let fetch = |history: CouncilHistory| {
        let anchor = Anchor::from(Anchor::from(history).present_policy().unwrap());
        let view = View::of(Arc::new(node.clone()), Some(&anchor)).unwrap();
        let now = UNIX_EPOCH + Duration::from_millis(story.log.now());
        fetch_proof(&view, &photo(), ProofAt::Certified, now).map(|fetched| fetched.staleness)
    };
    assert_eq!(fetch(story.log.history.clone()), Ok(None));

    let origin = story.log.history.genesis().origin().clone();
    let other =
        Member::of_seed(MemberName::new("paper").unwrap(), &origin, &Seed::from_bytes([1; 32])).unwrap();
    let genesis = Genesis::founded_with(RulesVersion::FIFTH, origin, vec![other]).unwrap();
    assert!(fetch(CouncilHistory::new(genesis).unwrap()).is_err());
}
