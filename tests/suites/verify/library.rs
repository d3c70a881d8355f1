//! What `verify` and `find` do, through the public items of `jurat-verify` and without a process.

use std::{cell::Cell, fs, path::Path};

use jurat_tests::{ATTESTED, Attestor, TiledLog, tiled_policy};
use jurat_verify::{
    Anchor, Digest, Failure, FederationId, Found, Location, Outcome, PLAIN_TYPE, PinnedLog, Query, Selection,
    Sighting, Survey, Tally, Verdict, Verifier, Warning, Watch,
};

use crate::verify::paper::{Claim, Paper};

fn verifier(paper: &Paper, signer: &str) -> Verifier {
    Verifier::new(Anchor::parse(paper.policy()).unwrap()).trust(Attestor::named(signer).vkey().key())
}

fn claim(signer: &str, predicate: &'static str) -> Claim {
    Claim { by: Attestor::named(signer), kind: PLAIN_TYPE, predicate: Some(predicate) }
}

fn verdict(file: &Path, logs: &[PinnedLog<'_>]) -> Verdict {
    let mut selection = Selection::default();
    selection.paths.push(file.into());
    let mut verdicts = Vec::new();
    Survey::of(&selection).unwrap().verify(logs, &|_| {}, |verdict| verdicts.push(verdict)).unwrap();
    let [verdict] = verdicts.try_into().unwrap();
    verdict
}

#[test]
fn a_tree_has_a_verdict_for_each_file_and_a_tally_sums_them_up() {
    let paper = Paper::new("log.example/paper", 1);
    let verify = |mut tally: Tally| {
        let verdicts = verifier(&paper, "desk").verify_tree(paper.path("dir")).unwrap();
        for verdict in &verdicts {
            tally.count(verdict);
        }
        (verdicts.iter().map(Verdict::outcome).collect::<Vec<_>>(), tally.result())
    };
    fs::create_dir(paper.path("dir")).unwrap();
    assert!(verifier(&paper, "desk").verify_tree(paper.path("dir")).is_err());
    assert!(Tally::strict().result().is_err());

    paper.attest("dir/a/file", "dir/a/file.jurat", &claim("desk", "{}"));
    assert_eq!(verify(Tally::strict()), (vec![Outcome::Trusted], Ok(())));
    paper.attest("dir/b/file", "dir/b/file.jurat", &claim("desk", r#"{"finding":"staged"}"#));
    for tally in [Tally::strict(), Tally::default()] {
        let (outcomes, result) = verify(tally);
        assert!(
            outcomes == [Outcome::Trusted, Outcome::Disputed]
                && matches!(result, Err(Failure::NotTrusted(_)))
        );
    }

    fs::remove_file(paper.path("dir/b/file")).unwrap();
    for tally in [Tally::strict(), Tally::default()] {
        let (outcomes, result) = verify(tally);
        assert!(
            outcomes == [Outcome::Trusted, Outcome::Unchecked]
                && matches!(result, Err(Failure::Incomplete(_)))
        );
    }
    fs::write(paper.path("dir/a/file"), "changed").unwrap();
    assert!(matches!(verify(Tally::default()).1, Err(Failure::CheckFailed(_))));
}

#[test]
fn a_receipt_chooses_its_log_and_the_gravest_outcome_counts() {
    // The logs have different keys, whatever their origins.
    for origin in ["other.example/paper", "log.example/paper"] {
        let (first, second) = (Paper::new("log.example/paper", 1), Paper::new(origin, 20));
        let logs = [verifier(&first, "desk"), verifier(&second, "lab")].map(PinnedLog::new);
        let (file, receipt) = (first.path("file"), first.path("file.0f1e2d3c.jurat"));
        fs::write(&file, "file").unwrap();
        for (signer, outcome) in [("lab", Outcome::Trusted), ("desk", Outcome::UnknownSigner)] {
            second.attest("file", &receipt, &claim(signer, "{}"));
            assert_eq!(verdict(&file, &logs).outcome(), outcome, "{signer} in {origin}");
        }

        first.attest("file", "file.jurat", &claim("desk", "{}"));
        for (signer, outcome) in [("desk", Outcome::Trusted), ("lab", Outcome::Disputed)] {
            second.attest("file", &receipt, &claim(signer, r#"{"finding":"staged"}"#));
            assert_eq!(verdict(&file, &logs).outcome(), outcome, "{signer} in {origin}");
        }
        fs::write(&file, "changed").unwrap();
        let changed = verdict(&file, &logs);
        assert!(changed.outcome() == Outcome::Invalid && !changed.is_of_unknown_log(), "{changed}");
    }
}

#[test]
fn a_doubt_in_one_log_is_not_outweighed_by_another() {
    let (first, second) = (Paper::new("log.example/paper", 1), Paper::new("other.example/paper", 20));
    let file = first.path("file");
    first.attest("file", "file.jurat", &claim("desk", "{}"));
    second.attest("file", first.path("file.0f1e2d3c.jurat"), &claim("lab", "{}"));
    let outcome =
        |other: Verifier| verdict(&file, &[verifier(&first, "desk"), other].map(PinnedLog::new)).outcome();

    let nobody = Verifier::new(Anchor::parse(second.policy()).unwrap()).require_signer();
    assert_eq!(outcome(nobody.clone()), Outcome::Trusted);
    assert_eq!(outcome(nobody.trust_federation(FederationId::new("fed:lab").unwrap())), Outcome::Unchecked);

    // The second log's receipt loses its cosignatures, and keeps the log's own signature.
    let path = first.path("file.0f1e2d3c.jurat");
    let receipt = fs::read_to_string(&path).unwrap();
    fs::write(
        path,
        receipt.split_inclusive('\n').filter(|line| !line.contains("/node-")).collect::<String>(),
    )
    .unwrap();
    assert_ne!(outcome(verifier(&second, "lab")), Outcome::Trusted);
}

#[test]
fn only_the_log_of_a_receipt_is_opened_and_only_once() {
    let papers = [Paper::new("log.example/paper", 1), Paper::new("other.example/paper", 20)];
    let opened = [Cell::new(0), Cell::new(0)];
    let logs: Vec<_> = (papers.iter().zip(&opened))
        .map(|(paper, count)| {
            PinnedLog::new(verifier(paper, "desk")).asking(move |verifier| {
                count.update(|count| count + 1);
                Ok(verifier.ask(Location::new(paper.path("log"))?))
            })
        })
        .collect();

    papers[1].attest("file", "file.jurat", &claim("desk", "{}"));
    for content in ["file", "changed"] {
        fs::write(papers[1].path("file"), content).unwrap();
        assert!(verdict(&papers[1].path("file"), &logs).log_asked());
    }
    assert_eq!([opened[0].get(), opened[1].get()], [0, 1]);
}

#[test]
fn a_query_lists_statements_and_refuses_another_log() {
    let paper = Paper::new("log.example/paper", 1);
    let desk = Attestor::named("desk");
    paper.write_log(desk.attest("photo"));
    let search = |query: Query, paper_of_anchor: &Paper| {
        let mut found = Vec::new();
        let query = query.anchor(Anchor::parse(paper_of_anchor.policy()).unwrap());
        let extent = query.in_log(Location::new(paper.path("log")).unwrap(), |one| found.push(one))?;
        Ok::<_, Failure>((extent.count, found))
    };

    for query in [Query::file(Digest::of(b"photo")), Query::key(desk.vkey())] {
        let (count, found) = search(query, &paper).unwrap();
        let [Found::Warning(Warning::Stale(_)), Found::Statement(listing)] = &found[..] else {
            panic!("{found:?}")
        };
        let statement = listing.statement().unwrap();
        assert_eq!((count, statement.name(), listing.is_withdrawn()), (1, Some("photo"), Some(false)));
    }
    assert_eq!(search(Query::file(Digest::of(b"other")), &paper).unwrap().0, 0);
    let foreign = search(Query::key(desk.vkey()), &Paper::new("log.example/paper", 20));
    assert!(matches!(foreign, Err(Failure::CheckFailed(_))), "{foreign:?}");
}

#[test]
fn a_watch_that_remembers_resumes_and_notices_a_fork_across_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let (dir, anchor) = (dir.path(), Anchor::parse(fs::read(tiled_policy(dir.path())).unwrap()).unwrap());
    let restart = |log: &TiledLog, signer: &str, position: &Path| {
        log.write(&dir.join("log"));
        let source = Location::new(dir.join("log")).unwrap();
        let mut watch =
            Watch::new(anchor.clone(), Attestor::named(signer).vkey().key(), source).remembering(position);
        let mut seen = Vec::new();
        let note = |sighting| match sighting {
            Sighting::Statement(statement) => seen.push(statement.index()),
            other => panic!("{other}"),
        };
        watch.poll(note).map(|_| seen)
    };

    // A directory has one position for each key and log.
    for position in [dir.join("position"), dir.into()] {
        let poll = |log: &TiledLog| restart(log, "press.example", &position);
        let mut log = TiledLog::new(120, ATTESTED);
        let older = log.clone();
        assert_eq!(poll(&log), Ok(vec![7, 107]));
        log.grow(220);
        assert_eq!([poll(&log), poll(&log)], [Ok(vec![207]), Ok(vec![])]);
        assert!(matches!(poll(&older), Err(Failure::ShorterLog { .. })));
        assert!(matches!(poll(&TiledLog::new(230, "other")), Err(Failure::Fork(_))));
    }
    let foreign = restart(&TiledLog::new(220, ATTESTED), "other.example", &dir.join("position"));
    assert!(matches!(foreign, Err(Failure::Usage(_))), "{foreign:?}");
}
