//! The route that brings a verdict's evidence in one response: what it saves, whom it tells, and what a liar gains.

use std::fs;

use jurat_api::evidence::{EvidenceQuery, parts, write_part};
use jurat_attest::{Council, Digest, Signer};
use jurat_log::STATEMENT_PAYLOAD_TYPE;
use jurat_tests::{Attestor, until_true};
use jurat_verify::{Location, Outcome, Verifier};
use serde_json::json;

use super::{COPY, Conduct, FOUNDER, Front, Scene, front::Edit};

/// The outcomes of the files in [`with_history`].
const OUTCOMES: [(&str, &str); 3] = [("kept", "trusted"), ("corrected", "trusted"), ("early", "withdrawn")];

/// Returns a scene in which `corrected` has a second caption, and the tree has two levels of tiles.
fn with_history() -> Scene {
    let scene = Scene::new();
    fs::write(scene.dir.path().join("corrected"), "corrected").unwrap();
    scene.run("desk", "attest corrected --caption first").success();
    scene.log_all((0..600).map(|number| ("other".into(), number.to_string())));
    scene.run("desk", "attest corrected --caption better -o elsewhere.jurat").success();
    scene
}

fn digest(file: &str) -> String {
    Digest::of(file.as_bytes()).to_string()
}

#[test]
fn a_verdict_takes_one_request_with_or_without_a_receipt() {
    let scene = with_history();
    let meter = scene.meter(0);
    for (file, outcome) in OUTCOMES {
        scene.assert_outcomes("metered", &format!("{file} --online"), &[outcome]);
        assert_eq!(meter.take().requests.len(), 1, "{file}");

        fs::write(scene.dir.path().join("bare"), file).unwrap();
        let lines = scene.run("metered", "verify bare --online --json").json_lines();
        assert_eq!(lines.last().unwrap()["outcome"], outcome);
        assert_eq!(meter.take().requests.len(), 1, "{file} without a receipt");
    }

    let key = *Signer::open(scene.dir.path().join("desk.key")).unwrap().vkey().unwrap().key();
    let history = Council::unpinned(&scene.url(FOUNDER)).unwrap().history().unwrap();
    let verifier = Verifier::new(history.into()).trust(&key).with_log(Location::new(&meter.url).unwrap());
    // The first call finds out that the source is a node, before it asks for the proofs and a tile.
    for (file, outcome, requests) in [("kept", Outcome::Trusted, 3), ("early", Outcome::Withdrawn, 1)] {
        assert_eq!(verifier.verify_path(scene.dir.path().join(file)).unwrap().outcome(), outcome);
        assert_eq!(meter.take().requests.len(), requests, "{file}");
    }
}

#[test]
fn only_the_first_node_gets_the_digest_unless_it_lags() {
    let scene = Scene::new();
    let [first, second] = [FOUNDER, COPY].map(|node| Front::start(scene.http(node), Conduct::Honest));
    scene.pin("reader", &[&first.url, &second.url]);
    scene.assert_outcomes("reader", "kept --online", &["trusted"]);
    assert!(first.questions().iter().any(|path| path.contains(&digest("kept"))));
    assert_eq!(second.questions(), [""; 0]);

    scene.run("desk", "withdraw kept --reason late").success();
    scene.pin("reader", &[&second.url, &first.url]);
    scene.assert_outcomes("reader", "kept --online", &["withdrawn"]);
}

#[test]
fn a_node_without_the_route_keeps_the_questions() {
    let scene = Scene::new();
    let refusals = [
        "404 -\r\n\r\n{\"title\":\"no such path\",\"detail\":\"-\",\"status\":404}",
        "503 -\r\nRetry-After: 1\r\n\r\n",
    ];
    for refusal in refusals {
        let first = Front::start(scene.http(FOUNDER), Conduct::Responding("/evidence", refusal));
        let second = Front::start(scene.http(FOUNDER), Conduct::Honest);
        scene.pin("reader", &[&first.url, &second.url]);
        let before = first.count("/evidence");
        scene.assert_outcomes("reader", "kept early --online", &["trusted", "withdrawn"]);
        scene.run("reader", &format!("pack kept -o {}.zip", &refusal[..3])).success();
        assert_eq!(first.count("/evidence") - before, 2);
        assert_eq!(second.questions(), [""; 0]);
    }
}

#[test]
fn a_source_that_is_replayed_learns_no_digest() {
    let scene = Scene::new();
    let copy = Front::start(scene.http(FOUNDER), Conduct::Lacking(&["evidence", "subjects", "attestations"]));
    scene.pin("reader", &[&copy.url]);
    for _ in 0..2 {
        scene.assert_outcomes("reader", "kept --online", &["trusted"]);
        scene.assert_outcomes("reader", &format!("early --registry {}", copy.url), &["withdrawn"]);
    }

    // The node is ahead, and answers the questions.
    let stale = Front::start(scene.http(COPY), Conduct::Lacking(&["evidence", "subjects", "attestations"]));
    scene.attest("desk", "late").success();
    scene.pin("both", &[&stale.url, &scene.url(FOUNDER)]);
    for _ in 0..2 {
        scene.assert_outcomes("both", "kept --online", &["trusted"]);
    }

    let history = Council::unpinned(&copy.url).unwrap().history().unwrap();
    let verifier = Verifier::new(history.into()).with_log(Location::new(&copy.url).unwrap());
    assert_eq!(verifier.verify_path(scene.dir.path().join("early")).unwrap().outcome(), Outcome::Withdrawn);
    let questions = [copy.questions(), stale.questions()].concat().concat();
    assert!(!questions.contains(&digest("kept")) && !questions.contains(&digest("early")), "{questions}");
}

#[test]
fn the_node_of_another_pinned_log_learns_no_digest() {
    let [scene, other] = [(); 2].map(|()| Scene::new());
    let front = Front::start(other.http(FOUNDER), Conduct::Honest);
    let network = Council::unpinned(&front.url).unwrap().history().unwrap().genesis().network();
    scene.run("desk", &format!("use {} --network {network}", front.url)).success();
    assert_eq!(scene.run("desk", &format!("verify kept --node {}", front.url)).code, Some(3));
    assert!(!front.questions().concat().contains(&digest("kept")), "{:?}", front.questions());
}

#[test]
fn a_private_file_stays_out_of_the_poll() {
    let scene = Scene::new();
    let front = Front::start(scene.http(FOUNDER), Conduct::Honest);
    scene.pin("source", &[&front.url]);
    fs::write(scene.dir.path().join("secret"), "secret").unwrap();
    scene.run("source", "attest secret --private").success();
    scene.assert_outcomes("source", "secret --online", &["trusted"]);
    assert_ne!(scene.run("source", "attest secret").code, Some(0));
    scene.run("source", "withdraw secret --reason draft").success();

    let questions = front.questions().concat();
    assert!(questions.contains("evidence?subjects") && !questions.contains(&digest("secret")), "{questions}");
}

/// Rebuilds a response from the bodies that `change` gives for each part, by its place.
fn each_part(response: &[u8], change: impl Fn(usize, &str, &[u8]) -> Vec<Vec<u8>>) -> Vec<u8> {
    let mut changed = Vec::new();
    for (place, (path, body)) in parts(response).enumerate() {
        for body in change(place, path, body) {
            write_part(&mut changed, path, &body);
        }
    }
    changed
}

/// Gives each part of a kind the body of the next one.
fn rotated(response: &[u8], kind: &str) -> Vec<u8> {
    let all: Vec<_> = parts(response).collect();
    each_part(response, |place, path, body| {
        let mut later = all.iter().cycle().skip(place + 1);
        let next = path.contains(kind).then(|| later.find(|(other, _)| other.contains(kind)).unwrap().1);
        vec![next.unwrap_or(body).into()]
    })
}

#[test]
fn whatever_is_missing_is_fetched_singly() {
    let scene = with_history();
    let edits: [Edit; 7] = [
        |_| Vec::new(),
        |_| b"<html>".into(),
        |all| all[..all.len() / 2].into(),
        |all| each_part(all, |place, _, body| vec![body.into(); place % 2]),
        |all| each_part(all, |place, _, body| vec![body.into(); (place + 1) % 2]),
        // An entry whose proof fails is read from its bundle.
        |all| rotated(all, "entry/"),
        |all| {
            each_part(all, |_, path, body| {
                vec![if path.starts_with("entry/") { [body, b" "].concat() } else { body.into() }]
            })
        },
    ];
    for (number, edit) in edits.into_iter().enumerate() {
        let user = format!("reader-{number}");
        scene.pin(&user, &[&Front::start(scene.http(FOUNDER), Conduct::Editing(edit)).url]);
        for (file, outcome) in OUTCOMES {
            scene.assert_outcomes(&user, &format!("{file} --online"), &[outcome]);
        }
        scene.assert_outcomes(&user, "kept corrected early --online", &OUTCOMES.map(|it| it.1));
    }
}

#[test]
fn false_parts_get_no_withdrawn_file_trusted_or_signed() {
    let scene = with_history();
    let edits: [Edit; 4] = [
        |all| rotated(all, "/proof"),
        |all| rotated(all, "attestations?"),
        |all| rotated(all, "tile/"),
        |all| {
            let empty = br#"{"log_size":1,"root":"","attestations":[],"next":null}"#;
            each_part(all, |_, path, body| {
                Vec::from_iter(
                    path.contains("attestations?").then(|| empty.into()).into_iter().chain([body.into()]),
                )
            })
        },
    ];
    for (number, edit) in edits.into_iter().enumerate() {
        let user = format!("reader-{number}");
        let liar = Front::start(scene.http(FOUNDER), Conduct::Editing(edit));
        scene.pin(&user, &[&liar.url]);
        let outcome = scene.run(&user, "verify early --json").json()["outcome"].clone();
        assert!(outcome == "unchecked" || outcome == "withdrawn", "{number}: {outcome}");
        assert_ne!(scene.run(&user, "attest early --caption again").code, Some(0), "{number}");
        assert_eq!(liar.submissions(), 0, "{number}");

        scene.pin(&user, &[&liar.url, &scene.url(FOUNDER)]);
        scene.assert_outcomes(&user, "early --online", &["withdrawn"]);
    }
}

#[test]
fn each_part_is_the_response_for_its_path_and_hidden_entries_have_none() {
    let scene = with_history();
    let node = scene.http(FOUNDER);
    let query = EvidenceQuery {
        subjects: OUTCOMES.map(|(file, _)| Digest::of(file.as_bytes())).into(),
        entries: vec![300, 1 << 40],
        trees: vec![2],
        ..EvidenceQuery::default()
    };
    let ask = || node.get(&format!("/{}", query.path())).unwrap().body;
    let response = ask();
    for kind in ["checkpoint", "council", "tile/0/000", "/proof", "attestations?", "receipts/", "entry/300?"]
    {
        assert!(parts(&response).any(|(path, _)| path.contains(kind)), "{kind}");
    }
    // An idle log's checkpoint is cosigned again.
    for (path, body) in
        parts(&response).filter(|(path, _)| path.starts_with("api/") || path.starts_with("tile/"))
    {
        assert_eq!(node.get(&format!("/{path}")).unwrap().body, body, "{path}");
    }

    let found = scene.run("desk", "verify corrected --receipt elsewhere.jurat --offline --json");
    let index = found.json()["index"].as_u64().unwrap();
    let has = |response: &[u8], text: &str| {
        parts(response)
            .filter(|(path, body)| path.contains(text) || String::from_utf8_lossy(body).contains(text))
            .count()
    };
    assert_eq!(has(&response, "better"), 1);
    scene.run("desk", &format!("log withhold lab {index} --reason order")).success();
    until_true("the withholding", || has(&ask(), "better") == 0);
    assert_eq!(has(&ask(), "receipts/") + 1, has(&response, "receipts/"));
}

#[test]
fn requests_and_responses_have_limits() {
    let scene = Scene::new();
    let node = scene.http(FOUNDER);
    let many = |value: &str, count: usize| vec![value; count].join(",");
    let subject = digest("famous");
    for (query, status) in [
        (format!("subjects={}", many(&subject, 64)), 200),
        (format!("subjects={}", many(&subject, 65)), 400),
        (format!("subjects={}&receipts={subject}", many(&subject, 64)), 400),
        (format!("entries={}", many("1", 257)), 400),
        (format!("held={}", many("1", 257)), 400),
        (format!("trees={}", many("1", 33)), 400),
        (format!("trees={0}&entries={0}&held={0}", u64::MAX), 200),
        ("subjects=abc".into(), 400),
        (format!("photos={}", many(&subject, 2)), 400),
        ("colour=red".into(), 400),
        ("size=0".into(), 404),
        (format!("size={}", u64::MAX), 404),
    ] {
        assert_eq!(node.get(&format!("/api/v1/evidence?{query}")).unwrap().status, status, "{query}");
    }

    scene.attest("desk", "famous").success();
    scene.log_all((0..2000).map(|number| (format!("stranger-{number}"), "famous".into())));
    let length = node.get(&format!("/api/v1/evidence?subjects={subject}")).unwrap().body.len();
    assert!((EvidenceQuery::FULL_BYTES..EvidenceQuery::FULL_BYTES * 3 / 2).contains(&length), "{length}");
    scene.assert_outcomes("desk", "famous --online", &["trusted"]);
}

#[test]
fn withheld_entries_count_towards_the_limit_of_a_response() {
    const ENTRIES: u64 = 40;
    let scene = Scene::new();
    let node = scene.http(FOUNDER);
    let subjects = Vec::from_iter((0..64).map(|number| digest(&number.to_string())));
    let named = Vec::from_iter(subjects.iter().map(|it| json!({ "digest": { "sha256": it } })));
    for number in 0..ENTRIES {
        let statement = json!({
            "_type": "https://in-toto.io/Statement/v1",
            "subject": named,
            "predicateType": format!("urn:example:{number}"),
            "predicate": { "text": "a".repeat(50_000) },
        });
        let signed = Attestor::named("eve").sign(STATEMENT_PAYLOAD_TYPE, statement.to_string().as_bytes());
        let logged = node.post(
            "/api/v1/attestations?wait=receipt",
            "application/json",
            signed.to_envelope().as_bytes(),
        );
        scene
            .run("desk", &format!("log withhold lab {} --reason spam", logged.unwrap().json()["index"]))
            .success();
    }

    // Each page reads over a megabyte, and sends almost nothing.
    until_true("the withholding", || {
        let response = node.get(&format!("/api/v1/evidence?subjects={}", subjects.join(","))).unwrap().body;
        let count = |kind: &str| parts(&response).filter(|(path, _)| path.contains(kind)).count();
        assert!(count("attestations?") <= 3);
        count("entry/") == 0
    });
}

#[test]
fn a_folder_of_any_size_is_asked_about_in_parts() {
    const FILES: usize = 10_050;
    let scene = Scene::new();
    scene.folder("archive", FILES);
    scene.run("desk", "attest archive --manifest").success();
    let [traffic] = scene.traffic(0, ["verify archive"]);
    assert!(traffic.requests.len() < 2 * FILES / EvidenceQuery::MAX_DIGESTS, "{}", traffic.requests.len());
    assert!(traffic.requests.iter().all(|line| !line.contains("/tile/entries")));

    scene.run("desk", "attest archive/10049 --finding forged -o finding.jurat").success();
    scene.assert_outcomes("desk", "archive --online", &["disputed"]);
}

#[test]
fn many_files_take_a_few_requests() {
    let scene = Scene::new();
    scene.folder("archive", 300);
    scene.run("desk", "attest -r archive").success();
    scene.log_all((0..300).map(|number| ("other".into(), number.to_string())));
    for traffic in scene.traffic(0, ["verify -r archive", "pack archive -o archive.zip"]) {
        assert!(traffic.requests.len() < 30, "{traffic:#?}");
    }
}
