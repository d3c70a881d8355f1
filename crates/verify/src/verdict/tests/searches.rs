//! Watches and queries, on the logs of stories.

use super::{Step::*, Story, Who::*, photo};
use crate::{Found, Query, Sighting, Watch};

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
