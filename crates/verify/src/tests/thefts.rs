//! Statements by stolen keys, at nodes that hide their receipts or give later ones.

use std::sync::{Arc, Mutex};

use jurat_log::Entry;

use super::*;
use crate::{
    Anchor,
    source::view::{Candidate, Ranking, View},
};

/// The outcome, and the index of the deciding statement of a trusted file.
type Answer = (Outcome, Option<u64>);

fn answer(verdict: &Verdict) -> Answer {
    (verdict.outcome(), verdict.trusted().ok().map(Statement::index))
}

pub(super) fn receipt_path(attestation: &Attestation) -> String {
    format!("api/v1/receipts/{}", Entry::Attestation(attestation.clone()).leaf_hash())
}

/// Several nodes, in the order in which they are asked.
pub(super) struct Nodes(pub(super) Vec<Files>);

impl Source for Nodes {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        self.0[0].get(path, limit)
    }

    fn polled_view(
        &self,
        anchor: Option<&Anchor>,
        _: &[crate::rules::Need],
    ) -> Option<Result<View, Failure>> {
        let mut nodes =
            self.0.iter().enumerate().map(|(rank, node)| Candidate::new(rank, Arc::new(node.clone())));
        let only_first = Ranking::of(nodes.next()?);
        Some(Ok(View::new(Ranking { others: nodes.collect(), ..only_first }, anchor)))
    }
}

/// A source that notes its requests.
pub(super) struct Recorder(pub(super) Files, pub(super) Arc<Mutex<Vec<String>>>);

impl Source for Recorder {
    fn get(&self, path: &str, limit: usize) -> Result<Option<Vec<u8>>, Failure> {
        self.1.lock().unwrap().push(path.into());
        self.0.get(path, limit)
    }
}

impl Story {
    fn index_of(&self, number: usize) -> u64 {
        self.said[number].0 as u64
    }

    fn judged_at(&self, source: impl Source) -> Verdict {
        self.verdict(source, false, Duration::ZERO)
    }

    /// Returns the node without the receipt of each statement, and with its latest possible one.
    fn liars(&self, honest: &Files) -> Vec<Files> {
        let mut liars = Vec::new();
        for (index, attestation, _) in &self.said {
            let path = receipt_path(attestation);
            let mut silent = honest.clone();
            silent.0.remove(&path);
            let mut late = honest.clone();
            late.0.insert(path, self.log.latest_receipt(*index));
            liars.extend([silent, late]);
        }
        liars
    }

    /// Logs a statement about some files, of which the first is a photo's original.
    fn show(&mut self, who: Who, files: &[Digest], predicate: &str) {
        let index = self.log.entries.len();
        let pdq = "5a".repeat(32);
        let annotations = format!(r#""annotations":{{"pdq":"{pdq}","width":4,"height":3}}"#);
        let subjects: Vec<_> =
            files.iter().map(|file| format!(r#"{{"digest":{{"sha256":"{file}"}},{annotations}}}"#)).collect();
        let attestation = who.sign_subjects(&subjects.join(","), PLAIN_TYPE, predicate);
        let receipt = self.log.attest(&attestation).unwrap();
        self.said.push((index, attestation, receipt));
    }

    fn requests(&self, is_replay: bool) -> Vec<String> {
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let files = if is_replay { self.replayed() } else { self.node(None) };
        drop(self.verdict(Recorder(files, requests.clone()), is_replay, Duration::ZERO));
        std::mem::take(&mut requests.lock().unwrap())
    }
}

#[test]
fn a_hidden_or_late_receipt_of_a_correction_revives_no_caption() {
    let story = Story::of(&[Enrol(Ana), Vouch(Ana), Vouch(Ana), Vouch(Stranger), ReportTheft(Ana, 2)]);
    let correction = story.index_of(1);
    let honest = story.node(None);
    assert_eq!(answer(&story.at_node()), (Outcome::Trusted, Some(correction)));
    assert!(story.at_node().warnings().is_empty());

    for liar in &story.liars(&honest)[2..4] {
        let verdict = story.judged_at(liar.clone());
        assert_eq!(verdict.doubt(), Some(Doubt::Incomplete), "{verdict}");
        assert!(verdict.reason().starts_with(&format!("entry {correction} may be a thief's")), "{verdict}");
        let author = &verdict.account().unwrap().authors[0];
        assert_eq!(author.doubtful_correction.as_ref().unwrap().index(), correction);
    }
}

#[test]
fn a_hidden_or_late_receipt_puts_no_other_author_first() {
    let [suspect, bystander] = [r#"{"caption":"suspect"}"#, r#"{"caption":"bystander"}"#];
    for (first, last, may_swap) in
        [(suspect, bystander, true), ("{}", bystander, true), ("{}", suspect, false)]
    {
        // The desk's key is an author of its own, and the stranger's is Ana's colleague.
        let mut story = Story::of(&[Enrol(Ana), Enrol(Stranger)]);
        story.show(Ana, &[photo()], first);
        story.show(Desk, &[photo()], suspect);
        story.show(Stranger, &[photo()], last);
        story.show(Desk, &[Digest::of(b"other")], "{}");
        assert!(story.take(ReportTheft(Ana, 3)));
        let honest = story.node(None);
        let liars = story.liars(&honest);
        let truth = (Outcome::Trusted, Some(story.index_of(2)));
        // The reader has no receipt of the first statement.
        let (hidden, agency) = (story.index_of(0), story.index_of(1));
        story.said.swap(0, 1);
        assert_eq!(answer(&story.judged_at(honest.clone())), truth);

        for liar in &liars[..2] {
            let verdict = story.judged_at(liar.clone());
            if may_swap {
                assert!(
                    verdict.reason().starts_with(&format!("entry {hidden} may be a thief's")),
                    "{verdict}"
                );
                assert_eq!(answer(&story.judged_at(Nodes(vec![liar.clone(), honest.clone()]))), truth);
            } else {
                assert_eq!(answer(&verdict), (Outcome::Trusted, Some(agency)));
            }
        }
    }
}

#[test]
fn a_date_that_only_the_stolen_key_names_sheds_no_finding() {
    let [original, other] = [Digest::of(b"original"), Digest::of(b"other size")];
    let mut story = Story::of(&[Enrol(Ana), Enrol(Desk)]);
    story.show(Desk, &[original, photo()], "{}");
    story.show(Ana, &[original, other], "{}");
    story.show(Desk, &[other], r#"{"finding":"a second ship"}"#);
    let since = OrderedTime(time_of(story.said[1].0) - 40_000);
    let revocation = unnamed_revocation(Ana.key().verifying_key(), Some(since));
    assert!(story.log.operate(revocation, &[Ana.key()]));
    let verdicts = |story: &Story| {
        let mut node = story.node(None);
        story.log.answer(&mut node, vec![original, other], &[]);
        [story.judged_at(node), story.verdict(story.replayed(), true, Duration::ZERO)]
    };
    for verdict in verdicts(&story) {
        assert_eq!(verdict.doubt(), Some(Doubt::VoidedFinding), "{verdict}");
    }

    assert!(story.take(ReportTheft(Ana, 1)));
    for verdict in verdicts(&story) {
        assert_eq!(verdict.outcome(), Outcome::Trusted, "{verdict}");
    }
}

#[test]
fn a_date_that_only_the_stolen_key_names_revives_no_caption() {
    let mut story = Story::of(&[Enrol(Ana), Vouch(Ana), Vouch(Ana), Retire(Ana)]);
    let since = OrderedTime(time_of(story.said[1].0) - 40_000);
    let revocation = unnamed_revocation(Ana.key().verifying_key(), Some(since));
    assert!(story.log.operate(revocation, &[Ana.key()]));
    for verdict in [story.at_node(), story.verdict(story.replayed(), true, Duration::ZERO)] {
        assert_eq!((verdict.doubt(), verdict.undecided()), (Some(Doubt::Incomplete), 0), "{verdict}");
    }

    assert!(story.take(ReportTheft(Ana, 1)));
    assert_eq!(answer(&story.at_node()), (Outcome::Trusted, Some(story.index_of(0))));
}

#[test]
fn a_caption_is_void_only_from_the_allowed_skew_after_the_theft() {
    for (lead, expected) in [(29_999, Outcome::Unchecked), (30_000, Outcome::Trusted)] {
        let mut story = Story::of(&[Enrol(Ana), Vouch(Ana), Vouch(Ana)]);
        let since = OrderedTime(time_of(story.said[1].0) - lead);
        let report = RevocationTerms::at_once(Some(since), false).revoke(Ana.key().verifying_key());
        assert!(story.administer(report, &[Admin.key()]));
        for verdict in [story.at_node(), story.verdict(story.replayed(), true, Duration::ZERO)] {
            assert_eq!(verdict.outcome(), expected, "{verdict}");
        }
    }
}

#[test]
fn an_undecided_statement_leaves_a_doubt_only_if_it_would_change_the_answer() {
    let mut story = Story::of(&[Enrol(Ana), Enrol(Desk), Vouch(Desk), Vouch(Ana), RevokeItself(Ana)]);
    assert_eq!(story.at_node().outcome(), Outcome::Unchecked);
    assert!(story.take(Vouch(Desk)));
    assert_eq!(answer(&story.at_node()), (Outcome::Trusted, Some(story.index_of(2))));

    for (predicate, expected) in [
        (r#"{"caption":"same"}"#, Outcome::Trusted),
        ("{}", Outcome::Trusted),
        (r#"{"caption":"other"}"#, Outcome::Unchecked),
        (r#"{"review":"a fake"}"#, Outcome::Trusted),
    ] {
        let mut story = Story::of(&[Enrol(Ana), Enrol(Desk)]);
        story.show(Desk, &[photo()], r#"{"caption":"same"}"#);
        story.show(Ana, &[photo()], predicate);
        assert!(story.take(RevokeItself(Ana)));
        assert_eq!(story.at_node().outcome(), expected, "{predicate}");
        assert!(story.take(Withdraw(Admin, 1)));
        assert_eq!(story.at_node().outcome(), Outcome::Trusted, "{predicate}");
    }
}

#[test]
fn a_thiefs_captions_are_void_anywhere_in_their_batch() {
    for place in [0, 1, 17, 38] {
        let mut story = Story::of(&[Enrol(Ana), Vouch(Ana), Vouch(Stranger)]);
        let forged = Ana.sign(&photo(), PLAIN_TYPE, r#"{"caption":"forged"}"#);
        let mut batch: Vec<_> =
            (0..39_u8).map(|file| Ana.sign(&Digest::of(&[file]), PLAIN_TYPE, "{}")).collect();
        batch.insert(place, forged.clone());
        let first = story.log.entries.len();
        story.log.certify(batch.into_iter().map(|it| Entry::Attestation(it).encode()).collect());
        story.said.push((first + place, forged, String::new()));
        // The batch is the first after the theft, so only the sequence before it shows where it begins.
        let since = OrderedTime(time_of(first) - 50_000);
        let report = RevocationTerms::at_once(Some(since), false).revoke(Ana.key().verifying_key());
        assert!(story.administer(report, &[Admin.key()]));

        let mut node = story.node(None);
        assert_eq!(story.judged_at(node.clone()).doubt(), Some(Doubt::Incomplete));
        story.log.add_receipts(&mut node);
        for verdict in [story.judged_at(node), story.verdict(story.replayed(), true, Duration::ZERO)] {
            assert_eq!(answer(&verdict), (Outcome::Trusted, Some(story.index_of(0))), "{place}: {verdict}");
        }
    }
}

#[test]
fn an_undecided_link_keeps_a_finding_and_a_void_one_adds_none() {
    let [original, other] = [Digest::of(b"original"), Digest::of(b"other size")];
    for (theft_before, honest_outcome) in [(3, Outcome::Disputed), (1, Outcome::Trusted)] {
        let mut story = Story::of(&[Enrol(Ana), Enrol(Desk)]);
        story.show(Desk, &[original, photo()], "{}");
        story.show(Ana, &[original, other], "{}");
        story.show(Desk, &[other], r#"{"finding":"a second ship"}"#);
        assert!(story.take(Vouch(Stranger)) && story.take(ReportTheft(Ana, theft_before)));
        let mut honest = story.node(None);
        story.log.answer(&mut honest, vec![original, other], &[]);
        assert_eq!(story.judged_at(honest.clone()).outcome(), honest_outcome);

        for liar in &story.liars(&honest)[2..4] {
            let verdict = story.judged_at(liar.clone());
            assert_eq!(verdict.doubt(), Some(Doubt::VoidedFinding), "{verdict}");
            let link = format!("entry {}, which a thief may have signed, links it", story.index_of(1));
            assert!(
                verdict.reason().starts_with(&link) && verdict.reason().contains("30 seconds"),
                "{verdict}"
            );
            let account = verdict.account().unwrap();
            assert_eq!(account.doubtful_findings[0].index(), story.index_of(2));
            assert!(account.authors[0].sizes.iter().all(|size| size.digest != other));
            assert_eq!(story.judged_at(Nodes(vec![liar.clone(), honest.clone()])).outcome(), honest_outcome);
        }
    }
}

#[test]
fn a_replay_names_no_entry_and_a_key_without_a_theft_costs_no_search() {
    let mut story = Story::of(&[Enrol(Ana), Vouch(Ana), Vouch(Ana), Vouch(Ana)]);
    let is_of_api = |path: &&String| path.starts_with("api/") && *path != "api/v1/council";
    assert_eq!(story.requests(true).iter().filter(is_of_api).count(), 0);
    let receipts = |requests: Vec<String>| requests.iter().filter(|path| path.contains("receipts/")).count();
    assert_eq!(receipts(story.requests(false)), 2);

    assert!(story.take(ReportTheft(Ana, 2)));
    let verdict = story.verdict(story.replayed(), true, Duration::ZERO);
    assert_eq!(answer(&verdict), (Outcome::Trusted, Some(story.index_of(1))));
    let neutral =
        format!("api/v1/subjects/{}/proof?size=", jurat_council::standing::standing_subject(&Topic::Start));
    assert!(story.requests(true).iter().filter(is_of_api).all(|path| path.starts_with(&neutral)));

    // A node that proves nothing at old sizes still has receipts, and a directory has only its latest checkpoint.
    let mut files = story.log.serve(None);
    assert_eq!(answer(&story.verdict(files.clone(), true, Duration::ZERO)), answer(&verdict));
    files.0.retain(|path, _| !path.starts_with("api/"));
    assert_eq!(story.verdict(files.clone(), true, Duration::ZERO).doubt(), Some(Doubt::Incomplete));

    // Another node has the checkpoints that the source of the replay keeps back.
    for nodes in [vec![files.clone(), files.clone(), story.replayed()], vec![story.replayed(), files]] {
        assert_eq!(answer(&story.verdict(Nodes(nodes), true, Duration::ZERO)), answer(&verdict));
    }
}

/// Stories with a dated theft among corrections, findings and withdrawals.
fn thefts() -> impl Strategy<Value = Vec<Step>> {
    let step = (select(&[Desk, Ana, Ana][..]), 0..5_usize).prop_flat_map(|(who, number)| {
        select(vec![Vouch(who), Vouch(who), Vouch(who), Debunk(who), Withdraw(who, number), Vouch(Stranger)])
    });
    let start = select(vec![
        [Enrol(Ana), Enrol(Desk), Vouch(Ana)],
        [Enrol(Ana), Enrol(Desk), Vouch(Desk)],
        [Enrol(Ana), Vouch(Desk), Vouch(Ana)],
    ]);
    (start, vec(step, 1..5), 0..6_usize, any::<bool>()).prop_map(|(start, rest, number, is_restated)| {
        let end = [Vouch(Stranger), ReportTheft(Ana, number), Vouch(Desk)];
        [&start[..], &rest, &end[..2 + usize::from(is_restated)]].concat()
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn a_verdict_without_some_dates_is_the_honest_one_or_not_trusted(steps in thefts(), pair: usize) {
        let mut story = Story::of(&[]);
        for step in &steps {
            story.take(*step);
        }
        let current = |verdict: &Verdict| -> Vec<_> {
            let authors = verdict.account().into_iter().flat_map(|account| &account.authors);
            authors.filter_map(|author| author.current.as_ref()).map(Statement::index).collect()
        };
        let honest = story.node(None);
        let truth = story.judged_at(honest.clone());

        let mut liars = story.liars(&honest);
        liars.extend(story.liars(&liars[pair % liars.len()]));
        for liar in liars {
            let verdict = story.judged_at(liar.clone());
            if verdict.outcome() == Outcome::Trusted {
                prop_assert_eq!(truth.outcome(), Outcome::Trusted);
                let [mut seen, mut true_words] = [current(&verdict), current(&truth)];
                seen.sort_unstable();
                true_words.sort_unstable();
                prop_assert_eq!(seen, true_words);
            }
            for nodes in [vec![liar.clone(), honest.clone()], vec![honest.clone(), liar]] {
                let verdict = story.judged_at(Nodes(nodes));
                prop_assert_eq!((verdict.outcome(), verdict.doubt()), (truth.outcome(), truth.doubt()));
            }
        }
    }
}
