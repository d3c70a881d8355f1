//! The news that a reader gets who trusts the desk's key, and not its federation.

use std::sync::{Arc, Mutex};

use super::{thefts::Recorder, *};

impl Story {
    fn for_reader_of_desk(&self, source: Files, is_replay: bool) -> Verdict {
        self.verdict_of(self.reader_of_desk(), source, is_replay, Duration::ZERO)
    }

    fn erasing(mut self, numbers: impl IntoIterator<Item = usize>) -> Self {
        for number in numbers {
            self.log.erase(self.said[number].0);
        }
        self
    }
}

#[test]
fn a_colleagues_findings_and_corrections_count_against_a_statement_and_never_for_it() {
    use Outcome::*;
    let both = [Enrol(Desk), Enrol(Ana)];
    // Each story has its outcome, and the number of the statement that replaces the desk's caption.
    for (first, then, outcome, correction) in [
        (&both[..], &[Vouch(Desk), Debunk(Ana)][..], Disputed, None),
        (&both, &[Debunk(Ana), Vouch(Desk)], Disputed, None),
        (&both, &[Vouch(Desk), Debunk(Ana), Retire(Ana), Retire(Desk)], Disputed, None),
        (&both, &[Vouch(Desk), Debunk(Ana), Withdraw(Ana, 1)], Trusted, None),
        (&both, &[Vouch(Desk), Debunk(Ana), RevokeItself(Ana)], Unchecked, None),
        (&both, &[Vouch(Desk), Debunk(Stranger), Vouch(Stranger), Debunk(Admin)], Trusted, None),
        (&both, &[Vouch(Desk), Vouch(Ana), Vouch(Ana)], Trusted, Some(2)),
        (&both, &[Vouch(Desk), Vouch(Ana), Withdraw(Ana, 1)], Trusted, None),
        (&both, &[Vouch(Desk), Vouch(Ana), ReportTheft(Ana, 1)], Trusted, None),
        (&both, &[Vouch(Ana), Vouch(Desk), Repeat(0)], Trusted, None),
        (&both, &[Vouch(Desk), Vouch(Ana), Withdraw(Desk, 0)], Withdrawn, None),
        (&both, &[Vouch(Ana), Debunk(Ana)], UnknownSigner, None),
        (&[Enrol(Ana)], &[Vouch(Desk), Enrol(Desk), Vouch(Ana), Debunk(Ana)], Trusted, None),
        (&[Enrol(Desk)], &[Vouch(Desk), Vouch(Ana), Debunk(Ana), Enrol(Ana), Repeat(2)], Trusted, None),
    ] {
        let story = Story::of(&[first, then].concat());
        for (source, is_replay) in [(story.node(None), false), (story.replayed(), true)] {
            let verdict = story.for_reader_of_desk(source, is_replay);
            let authors = &verdict.account().unwrap().authors;
            let replaced_by = authors.first().and_then(|author| author.replaced_by.as_ref());
            let expected = correction.map(|number: usize| story.said[number].0 as u64);
            assert_eq!(
                (verdict.outcome(), replaced_by.map(Statement::index)),
                (outcome, expected),
                "{then:?}"
            );
            if let Ok(statement) = verdict.trusted() {
                assert_eq!(statement.attestor().key(), &Desk.key().verifying_key(), "{then:?}");
            }
        }
    }
}

#[test]
fn no_response_that_a_node_omits_sheds_a_colleagues_finding() {
    for erased in [None, Some(1)] {
        let story = Story::of(&[Enrol(Desk), Enrol(Ana), Vouch(Desk), Debunk(Ana)]).erasing(erased);
        let honest = story.node(None);
        for path in honest.0.keys() {
            let verdict = story.for_reader_of_desk(honest.without(path), false);
            assert_ne!(verdict.outcome(), Outcome::Trusted, "{path}, erased: {erased:?}");
        }
    }
}

#[test]
fn a_colleagues_erased_entry_counts_like_one_of_the_trusted_key() {
    let both = [Enrol(Desk), Enrol(Ana)];
    // The second statement of each story is erased.
    for (first, then, is_doubted) in [
        (&both[..], &[Vouch(Desk), Debunk(Ana)][..], true),
        (&both, &[Vouch(Desk), Vouch(Ana)], true),
        (&both, &[Vouch(Desk), Debunk(Ana), Retire(Ana)], true),
        (&both, &[Vouch(Desk), Debunk(Ana), Vouch(Stranger)], true),
        (&both, &[Vouch(Desk), Debunk(Ana), Vouch(Ana)], true),
        (&both, &[Vouch(Desk), Debunk(Ana), Vouch(Desk)], false),
        (&both, &[Vouch(Desk), Debunk(Stranger)], false),
        (&both, &[Vouch(Desk), Debunk(Admin)], false),
        (&[Enrol(Desk)], &[Vouch(Desk), Debunk(Ana), Enrol(Ana)], false),
        (&[Enrol(Ana)], &[Vouch(Desk), Debunk(Ana), Enrol(Desk)], false),
    ] {
        let story = Story::of(&[first, then].concat()).erasing([1]);
        let verdict = story.for_reader_of_desk(story.node(None), false);
        let expected =
            if is_doubted { (Outcome::Unchecked, Some(Doubt::Erased)) } else { (Outcome::Trusted, None) };
        assert_eq!((verdict.outcome(), verdict.doubt()), expected, "{then:?}");
    }
}

#[test]
fn a_colleagues_withheld_finding_leaves_a_doubt() {
    let story = Story::of(&[Enrol(Desk), Enrol(Ana), Vouch(Desk), Debunk(Ana)]);
    let verdict = story.for_reader_of_desk(story.node(Some(story.said[1].0)), false);
    assert_eq!(verdict.doubt(), Some(Doubt::Incomplete));
}

#[test]
fn more_erased_entries_of_a_stranger_take_no_more_requests() {
    let requests = |count: usize| {
        let steps = [vec![Enrol(Desk), Vouch(Desk)], vec![Debunk(Stranger); count]].concat();
        let story = Story::of(&steps).erasing(1..=count);
        let asked = Arc::new(Mutex::new(Vec::new()));
        let source = Recorder(story.node(None), asked.clone());
        let verdict = story.verdict_of(story.reader_of_desk(), source, false, Duration::ZERO);
        assert_eq!(verdict.outcome(), Outcome::Trusted, "{verdict}");
        asked.lock().unwrap().len()
    };
    assert_eq!(requests(20), requests(1));
}
