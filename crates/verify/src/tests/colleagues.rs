//! The news that a reader gets who trusts the desk's key, and not its federation.

use super::*;

impl Story {
    fn for_reader_of_desk(&self, source: Files, is_replay: bool) -> Verdict {
        self.verdict_of(self.reader_of_desk(), source, is_replay, Duration::ZERO)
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
    let story = Story::of(&[Enrol(Desk), Enrol(Ana), Vouch(Desk), Debunk(Ana)]);
    let honest = story.node(None);
    for path in honest.0.keys() {
        let verdict = story.for_reader_of_desk(honest.without(path), false);
        assert_ne!(verdict.outcome(), Outcome::Trusted, "{path}");
    }
}
