//! The words, dates and reasons in an account.

use super::*;

#[test]
fn the_current_words_are_the_last_standing_ones_of_each_author() {
    // Each story has the numbers of its authors' current statements. The first is the one that `trusted` returns.
    for (steps, expected) in [
        (&[Vouch(Desk), Vouch(Desk), Vouch(Stranger)][..], &[1][..]),
        (&[Vouch(Desk), Vouch(Desk), Repeat(0)], &[1]),
        (&[Vouch(Desk), Vouch(Desk), Withdraw(Desk, 1)], &[0]),
        (&[Vouch(Desk), Enrol(Desk), Vouch(Desk)], &[1]),
        (&[Enrol(Ana), Vouch(Desk), Vouch(Ana), Vouch(Ana)], &[0, 2]),
        (&[Enrol(Ana), Enrol(Desk), Vouch(Desk), Vouch(Ana)], &[1]),
        (&[Enrol(Desk), Vouch(Desk), Vouch(Ana), Enrol(Ana), Repeat(1)], &[0]),
        (&[Enrol(Ana), Enrol(Desk), Vouch(Desk), Vouch(Ana), ReportTheft(Ana, 1)], &[0]),
    ] {
        let story = Story::of(steps);
        let number =
            |it: &Statement| story.said.iter().position(|(index, ..)| *index as u64 == it.index()).unwrap();
        for verdict in [story.at_node(), story.verdict(story.replayed(), true, Duration::ZERO)] {
            let authors = &verdict.account().unwrap().authors;
            let current: Vec<_> = authors.iter().flat_map(|author| &author.current).map(number).collect();
            assert_eq!(current, expected, "{steps:?}");

            let trusted = verdict.trusted().unwrap();
            let first = authors[0].first_logged.as_ref().unwrap();
            assert_eq!([number(first), number(trusted)], [0, expected[0]], "{steps:?}");
            assert_eq!(first.no_later_than() < trusted.no_later_than(), expected[0] > 0, "{steps:?}");
        }
    }
}

#[test]
fn every_reason_that_counts_is_given_once_and_the_newest_first() {
    let mut story = Story::of(&[Enrol(Ana), Vouch(Ana), Vouch(Ana), Vouch(Ana)]);
    for (who, number, reason) in
        [(Ana, 0, "wrong day"), (Ana, 1, "staged"), (Admin, 0, "staged"), (Stranger, 0, "spam")]
    {
        let subject = withdrawal_subject(&story.said[number].1);
        let withdrawal = who.sign(&subject, WITHDRAWAL_TYPE, &format!(r#"{{"reason":"{reason}"}}"#));
        let receipt = story.log.attest(&withdrawal).unwrap();
        story.said.push((0, withdrawal, receipt));
    }
    // A stranger logs the first withdrawal again.
    assert!(story.take(Repeat(3)));

    let verdict = story.at_node();
    let withdrawals = &verdict.account().unwrap().authors[0].withdrawals;
    let seen: Vec<_> =
        withdrawals.iter().map(|it| (it.reason.as_deref(), it.by.len(), it.statements.len())).collect();
    assert_eq!(seen, [(Some("staged"), 2, 2), (Some("wrong day"), 1, 1)]);
    assert_eq!(verdict.outcome(), Outcome::Trusted);
}
