//! The requests, round trips and bytes that commands need, and the freshness of the view that saves them.

use std::{
    collections::BTreeSet,
    fs,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use jurat_attest::{Attester, Batch, Claim, Council, Digest, Event, Files, Signer, Trust, Warning};
use jurat_photo::Drawing;
use jurat_tests::{Attestor, Http, until_true};
use jurat_verify::{Location, Outcome, PinnedLog, Selection, Survey, Verifier};

use super::{
    COPY, Conduct, FOUNDER, Front, Scene,
    meter::{Meter, Traffic},
};
use crate::first_use::typing_on_terminal;

/// Load can split a wave or age a view, but never saves a request. So the best of a few runs counts.
const RUNS: u64 = 4;

impl Scene {
    /// Starts a meter for the user `metered`, which is more patient in each later run.
    pub(super) fn meter(&self, run: u64) -> Meter {
        let meter =
            Meter::start(([127, 0, 0, 1], self.port(FOUNDER)).into(), Duration::from_millis(100 * run))
                .unwrap();
        self.pin("metered", &[&meter.url]);
        meter.take();
        meter
    }

    /// Runs commands behind a meter.
    pub(super) fn traffic<const N: usize>(&self, run: u64, lines: [&str; N]) -> [Traffic; N] {
        let meter = self.meter(run);
        lines.map(|line| {
            self.run("metered", line).success();
            meter.take()
        })
    }

    /// Logs a statement about each file, by the key with a name.
    pub(super) fn log_all(&self, statements: impl Iterator<Item = (String, String)>) {
        let body: String =
            statements.map(|(key, file)| Attestor::named(&key).attest(&file).to_envelope() + "\n").collect();
        let response = self.http(FOUNDER).post(
            "/api/v1/attestations?wait=receipt",
            "application/x-ndjson",
            body.as_bytes(),
        );
        assert_eq!(response.unwrap().text().matches("tlog-proof").count(), body.lines().count());
    }

    pub(super) fn folder(&self, name: &str, files: usize) {
        fs::create_dir(self.dir.path().join(name)).unwrap();
        for file in (0..files).map(|number| format!("{name}/{number}")) {
            fs::write(self.dir.path().join(&file), &file).unwrap();
        }
    }
}

fn is_within(traffic: &Traffic, round_trips: u32) -> bool {
    let mut seen = BTreeSet::new();
    let mut reads = traffic.requests.iter().filter(|line| line.starts_with("GET"));
    (1..=round_trips).contains(&traffic.round_trips) && reads.all(|line| seen.insert(line))
}

#[test]
fn commands_repeat_no_request_and_send_independent_ones_together() {
    let scene = Scene::new();
    fs::write(scene.dir.path().join("desk.pub"), &scene.run("desk", "vkey desk.key").success().stdout)
        .unwrap();
    scene.run("desk", "federation add-attestors desk.pub --key lab --key desk.key").success();
    // A request to enrol stays beside its key, so `attest` asks whether it was submitted.
    fs::write(scene.dir.path().join("desk.enrol"), "").unwrap();
    // The tree then has two levels of tiles.
    scene.log_all((0..600).map(|number| ("other".into(), number.to_string())));

    assert!((1..=RUNS).any(|run| {
        fs::write(scene.dir.path().join("photo"), format!("photo {run}")).unwrap();
        let lines = [
            "attest photo",
            "verify photo --online --strict",
            "attest photo --caption better",
            "withdraw photo --reason staged",
        ];
        scene.traffic(run, lines).iter().zip([2, 1, 3, 2]).all(|(traffic, most)| is_within(traffic, most))
    }));

    for (name, files, bundles) in [("few", 20, 0), ("many", 100, 3)] {
        scene.folder(name, files);
        let [traffic] = scene.traffic(0, [&format!("attest -r {name}")]);
        assert_eq!(
            traffic.requests.iter().filter(|line| line.contains("/tile/entries/")).count(),
            bundles,
            "{traffic:#?}"
        );
        assert!(traffic.bytes < files * 6000, "{traffic:#?}");
    }

    scene.attest("desk", "famous").success();
    scene.log_all((0..1000).map(|number| (format!("stranger-{number}"), "famous".into())));
    let line = "verify famous --online --strict --federation fed:lab";
    assert!((1..=RUNS).any(|run| is_within(&scene.traffic(run, [line])[0], 3)));

    assert!((1..=RUNS).any(|run| is_within_limits_on_a_terminal(&scene, run)));
}

/// A person is also told what readers see afterwards. The earlier entries are in full bundles by then.
fn is_within_limits_on_a_terminal(scene: &Scene, run: u64) -> bool {
    fs::write(scene.dir.path().join("shown"), format!("shown {run}")).unwrap();
    let meter = scene.meter(run);
    [
        ("attest shown --caption first", 2, "receipt"),
        ("attest shown --caption better", 3, r#"readers now see: trusted, "better", which replaced "first""#),
        ("withdraw shown --reason staged", 3, r#"readers now see: withdrawn, "staged""#),
    ]
    .into_iter()
    .all(|(line, round_trips, words)| {
        scene.log_all((0..256).map(|number| ("other".into(), format!("{run} {line} {number}"))));
        let Some(shown) = typing_on_terminal(&scene.command("metered", line), "y") else { return true };
        assert!(shown.success().stdout.contains(words), "{shown:?}");
        is_within(&meter.take(), round_trips)
    })
}

#[test]
fn a_folder_is_attested_again_quietly_and_withdrawn_in_one_request() {
    let scene = Scene::new();
    // The log is read for the first folder, and asked about each file of the second.
    for (folder, strangers) in [("read", 0), ("asked", 1000)] {
        scene.folder(folder, 50);
        scene.run("desk", &format!("attest -r {folder}")).success();
        scene.log_all((0..=strangers).map(|number| ("other".into(), format!("{folder} {number}"))));
        assert_eq!(scene.run("desk", &format!("attest -r {folder}")).success().stderr, "", "{folder}");
    }

    let [traffic] = scene.traffic(0, ["withdraw read --reason recalled"]);
    let count = |method| traffic.requests.iter().filter(|line| line.starts_with(method)).count();
    assert!(count("POST") == 1 && count("GET") <= 4, "{traffic:#?}");
    scene.assert_outcomes("desk", "-r read --online", &["withdrawn"; 50]);

    // Readers of a federation don't count what a key has logged before its enrolment.
    let vkey = scene.run("desk", "vkey desk.key").success().stdout.clone();
    fs::write(scene.dir.path().join("desk.pub"), vkey).unwrap();
    scene.run("desk", "federation add-attestors desk.pub --key lab --key desk.key").success();
    let again = scene.run("desk", "attest -r asked");
    assert!(again.success().stderr.contains("before its key joined"), "{again:?}");
}

#[test]
fn a_corrected_photo_is_withdrawn_in_two_round_trips() {
    let scene = Scene::new();
    assert!((1..=RUNS).any(|run| {
        for (name, width) in [("large.png", 480), ("small.png", 300), ("alike.png", 270)] {
            let drawing = Drawing::new(run.try_into().unwrap(), width, width * 2 / 3);
            fs::write(scene.dir.path().join(name), drawing.png()).unwrap();
        }
        for line in ["--photo large.png --rendition small.png --caption first", "large.png --caption better"]
        {
            scene.run("desk", &format!("attest {line}")).success();
        }
        let [traffic] = scene.traffic(run, ["withdraw large.png --reason staged"]);

        // The lists that come with the evidence have the look-alikes.
        scene.run("desk", "attest --photo alike.png").success();
        let meter = scene.meter(run);
        let again = scene.run("metered", "withdraw large.png --reason staged --json");
        assert_eq!(again.success().json()["look_alikes"].as_array().unwrap().len(), 1, "{again:?}");
        assert!(meter.take().requests.iter().all(|line| !line.contains("/photos")));
        is_within(&traffic, 2)
    }));
}

#[test]
fn scattered_files_cost_no_bundles_and_hidden_text_stays_hidden() {
    const FILES: usize = 6;
    let scene = Scene::new();
    scene.folder("archive", FILES);
    let mut indexes = Vec::new();
    for file in 0..FILES {
        let attested = scene.run("desk", &format!("attest archive/{file} --caption words --json"));
        indexes.push(attested.success().json()["index"].as_u64().unwrap());
        scene.log_all((0..256).map(|number| ("other".into(), format!("{file} {number}"))));
    }
    let count =
        |traffic: &Traffic, part: &str| traffic.requests.iter().filter(|line| line.contains(part)).count();
    for line in [
        "verify -r archive --online --strict",
        "attest -r archive --caption words",
        "pack archive -o whole.zip",
    ] {
        let [traffic] = scene.traffic(0, [line]);
        assert_eq!(count(&traffic, "/tile/entries/") + count(&traffic, "/redactions"), 0, "{traffic:#?}");

        // A node without the route for evidence is asked for its list, after two bundles in each view.
        let front = Front::start(scene.http(FOUNDER), Conduct::Lacking(&["/evidence"]));
        scene.pin("singly", &[&front.url]);
        scene.run("singly", &line.replace("whole.zip", "singly.zip")).success();
        let [bundles, lists] = ["/tile/entries/", "/redactions"].map(|part| front.count(part));
        assert!(lists > 0 && bundles <= 2 * lists, "{line}: {bundles} bundles, {lists} lists");
    }
    let [alone] = scene.traffic(0, ["verify archive/0 --online"]);
    assert_eq!(count(&alone, "/redactions"), 0);

    // At least one of these three is not in the first two bundles that a command reads.
    let hidden = &indexes[3..];
    for index in &hidden[..2] {
        scene
            .run("desk", &format!("proposal create --erase {index} --description order --key lab"))
            .success();
    }
    scene.run("desk", &format!("log withhold lab {} --reason order", hidden[2])).success();
    until_true("the erasures", || {
        scene.http(FOUNDER).get("/api/v1/redactions").unwrap().text().matches("erased").count() == 2
    });
    let stale = Conduct::Responding("/redactions", "200 -\r\n\r\n{\"redacted\":[]}");
    let false_receipts = Front::start(
        scene.http(FOUNDER),
        Conduct::Responding("/receipts/", "200 -\r\n\r\n{\"receipt\":\"\"}"),
    );
    let liar = Http::new(false_receipts.url.trim_start_matches("http://").parse().unwrap());
    for (user, node, conduct, shows_erasures) in [
        ("honest", scene.http(FOUNDER), Conduct::Honest, true),
        ("absent", scene.http(FOUNDER), Conduct::Responding("/redactions", "404 -\r\n\r\n"), true),
        ("stale", scene.http(FOUNDER), stale, false),
        ("lying", liar, stale, false),
    ] {
        let front = Front::start(node, conduct);
        scene.pin(user, &[&front.url]);
        if shows_erasures {
            let reports = scene.run(user, "verify -r archive --online --json").json_lines();
            assert_eq!(reports.iter().filter(|report| report["erased_by"].is_u64()).count(), 2, "{user}");
        }

        let packed = scene.run(user, &format!("pack archive -o {user}.zip"));
        let zip = fs::read(scene.dir.path().join(format!("{user}.zip"))).expect(&packed.stderr);
        let has = |name: String| zip.windows(name.len()).any(|part| part == name.as_bytes());
        for index in hidden {
            assert!(
                has(format!("redacted/{index}.proof")) && !has(format!("receipts/{index}.jurat")),
                "{user}"
            );
        }
        scene.run(user, "attest archive/3 archive/4 archive/5 --caption again");
        assert_eq!(front.submissions(), 0, "{user}");
    }
}

#[test]
fn the_end_of_a_federation_takes_no_proof_at_an_earlier_size() {
    let scene = Scene::new();
    scene.run("desk", "keygen --name admin -o admin.key").success();
    for name in ["desk", "admin"] {
        let vkey = scene.run("desk", &format!("vkey {name}.key"));
        fs::write(scene.dir.path().join(format!("{name}.pub")), &vkey.success().stdout).unwrap();
    }
    scene
        .run("desk", "federation register fed:paper --name Paper --admin admin.pub --key admin.key")
        .success();
    scene
        .run("desk", "federation add-attestors desk.pub --as fed:paper --key admin.key --key desk.key")
        .success();
    scene.attest("desk", "before").success();
    scene.run("desk", "federation dissolve --as fed:paper --key admin.key --yes").success();
    scene.attest("desk", "after").success();

    let front = Front::start(scene.http(FOUNDER), Conduct::Honest);
    scene.pin("reader", &[&front.url]);
    scene.assert_outcomes(
        "reader",
        "before after --online --federation fed:paper",
        &["trusted", "unknown-signer"],
    );
    let questions = front.questions();
    let sizes: BTreeSet<_> = questions.iter().filter_map(|path| Some(path.split_once("size=")?.1)).collect();
    assert_eq!(sizes.len(), 1);
}

#[test]
fn a_node_that_stalls_in_any_response_gives_way() {
    let scene = Scene::new();
    for part in ["council", "checkpoint", "tile", "entries"] {
        scene.pin(
            part,
            &[&Front::start(scene.http(FOUNDER), Conduct::FalteringAt(part)).url, &scene.url(FOUNDER)],
        );
        scene.assert_outcomes(part, "kept early --online", &["trusted", "withdrawn"]);
    }
}

#[test]
fn a_long_batch_and_a_kept_attester_see_later_withdrawals() {
    let scene = Scene::new();
    let path = |name: &str| scene.dir.path().join(name);
    let signer = Signer::open(path("desk.key")).unwrap();
    let council = Council::unpinned(&scene.url(FOUNDER)).unwrap();

    let attester = Attester::new(signer.clone(), council.clone());
    let attest = || attester.attest_file(path("retracted"), &Claim::plain());
    assert_eq!(attest().unwrap().warnings, []);
    scene.run("desk", "withdraw retracted --reason staged").success();
    assert!(attest().unwrap_err().to_string().contains("stays withdrawn"));

    // The first round has only copies of a withdrawn file, so no receipt reveals that the log has grown.
    let first_round: String =
        (0..2048).map(|number| format!("{}  {number}\n", Digest::of(b"early"))).collect();
    fs::write(path("SUMS"), format!("{first_round}{}  kept\n", Digest::of(b"kept"))).unwrap();
    let mut files = Files::default();
    files.checksums = Some(path("SUMS"));
    files.out = Some(path("receipts"));
    let has_begun = AtomicBool::new(false);
    let is_skipped = AtomicBool::new(false);
    let on_event = |event| {
        let Event::Warning(Warning::Skipped { file, .. }) = event else { return };
        if !has_begun.swap(true, Ordering::Relaxed) {
            scene.run("desk", "withdraw kept --reason late").success();
        }
        is_skipped.fetch_or(file.ends_with("kept"), Ordering::Relaxed);
    };
    Batch::of_files(&signer, &files, &Claim::plain(), &Trust::new(&council), &on_event)
        .unwrap()
        .submit(&council)
        .unwrap();
    assert!(is_skipped.into_inner());
}

#[test]
fn a_long_survey_sees_later_withdrawals_and_never_goes_back() {
    let mut scene = Scene::new();
    let nodes = format!("{},{}", scene.url(FOUNDER), scene.url(COPY));
    let verifier = Verifier::new(Council::unpinned(&nodes).unwrap().history().unwrap().into());
    let open = || {
        let log =
            PinnedLog::new(verifier.clone()).asking(|verifier| Ok(verifier.ask(Location::new(&nodes)?)));
        log.open().unwrap();
        log
    };
    let mut selection = Selection::default();
    selection.paths.push(scene.dir.path().join("retracted"));
    let judge = |log| {
        let mut outcomes = Vec::new();
        Survey::of(&selection)
            .unwrap()
            .verify(&[log], &|_| {}, |verdict| outcomes.push(verdict.outcome()))
            .unwrap();
        outcomes
    };

    let before = open();
    scene.run("desk", "withdraw retracted --reason staged").success();
    let after = open();
    // Both views age, as they do while a large file is hashed.
    thread::sleep(Duration::from_secs(5));
    assert_eq!(judge(before), [Outcome::Withdrawn]);

    // Only the copy is left, and it lacks the withdrawal.
    scene.running.remove(0).stop();
    assert_eq!(judge(after), [Outcome::Unchecked]);
}

#[test]
fn a_second_node_can_not_answer_a_writer_from_another_log() {
    let scene = Scene::new();
    scene.attest("desk", "late").success();
    scene.run("desk", "withdraw late --reason staged").success();
    let other = Scene::new();
    other.log_all((0..20).map(|number| ("other".into(), number.to_string())));

    let [first, second] = [Conduct::Altering("/tile/entries"), Conduct::Swapping(other.http(FOUNDER))]
        .map(|conduct| Front::start(scene.http(FOUNDER), conduct).url);
    scene.pin("writer", &[&first, &second]);
    let finished = scene.run("writer", "attest late --caption again");
    assert!(finished.code != Some(0) && finished.stderr.contains("withdrawn"), "{finished:?}");
}
