//! A member has missed a replacement, and finds too few of the members that it knows.

use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_tests::{jurat, path, until, until_true};
use jurat_trust::ProposalId;

use super::Scene;

/// Returns a history of one step, in which nothing proves the newcomer's name and link key.
fn without_proof(json: &str) -> String {
    let proven = CouncilHistory::from_json(json.as_bytes()).unwrap();
    let mut step = proven.steps()[0].clone();
    let [add, remove] = [b"in", b"ex"].map(|name| ProposalId(Digest::of(name)));
    step.change = step.change.by_proposals(add, remove);
    let mut history = CouncilHistory::new(proven.genesis().clone()).unwrap();
    history.push_executed(step).unwrap();
    history.to_json()
}

#[test]
fn a_member_that_is_stuck_in_an_ended_epoch_names_the_present_members() {
    let scene = Scene::new(4);
    let council = &scene.council;
    council.kill(3);
    let change = scene.request(&["replace", "--member", "node-2"], &[0, 1, 2]);
    let newcomer = scene.start_newcomer();
    jurat(["council", "submit", &change, "--node", &council.url(0)]).success();
    scene.until_newcomer_is_member();
    council.give_history(3, council.http(0).get("/api/v1/council").unwrap().text());
    drop(newcomer);
    (0..3).for_each(|member| council.kill(member));

    council.run(3);
    let shown = until("the member to give up", || {
        let shown = jurat(["status", "--node", &council.url(3)]).stdout;
        if shown.contains("too few present members") { Ok(shown) } else { Err(shown) }
    });
    assert!(shown.contains("waiting for node-1, node-3, paper"), "{shown}");
    assert!(!shown.contains("node-2") && !shown.contains("connected, up to date"), "{shown}");
    let report = jurat(["doctor", council.members()[3].dir.to_str().unwrap()]).stdout;
    assert!(report.contains("node-3 can't be reached") && !report.contains("node-2 can't"), "{report}");
}

#[test]
fn a_member_without_a_quorum_asks_for_the_newest_history_and_takes_it_while_it_runs() {
    let mut scene = Scene::new(4);
    scene.council.kill(3);
    let change = scene.request(&["replace", "--member", "node-2"], &[0, 1, 2]);
    let _newcomer = scene.start_newcomer();
    let council = &scene.council;
    jurat(["council", "submit", &change, "--node", &council.url(0)]).success();
    scene.until_newcomer_is_member();
    let newest = council.http(0).get("/api/v1/council").unwrap().text().to_owned();
    (0..3).for_each(|member| council.kill(member));

    // The newcomer calls, and proves nothing by that.
    council.run(3);
    until_true("the newcomer's call", || council.log(3).contains("turned away"));
    let (dir, file) = (&council.members()[3].dir, council.members()[3].dir.join("council.json"));
    let shown = jurat(["status", path(dir)]).stdout;
    assert!(shown.contains(&format!("jurat council show URL --keep {}", path(&file))), "{shown}");
    assert!(shown.contains("waiting for node-1, node-2, node-3") && !file.exists(), "{shown}");

    let ignored = || council.log(3).matches("history in this file is ignored").count();
    let is_listed = || council.status(3).unwrap()["problems"].to_string().contains("ignores its file");
    let elsewhere = Scene::new(1).council.http(0).get("/api/v1/council").unwrap().text().to_owned();
    for (before, bad) in
        [&newest[..newest.len() / 2], &elsewhere, &without_proof(&newest)].into_iter().enumerate()
    {
        council.give_history(3, bad);
        until_true("a warning", || ignored() > before && is_listed());
        assert!(council.status(3).unwrap()["newest_epoch"].is_null());
    }

    // A start is as strict.
    council.stop(3);
    for flags in [&[][..], &["--check"]] {
        let refused = jurat(["run", path(dir)].iter().chain(flags));
        assert!(refused.code == Some(3) && refused.stderr.contains("nothing proves"), "{refused:?}");
    }
    std::fs::remove_file(&file).unwrap();
    council.run(3);
    council.until_answers(3);
    council.give_history(3, &elsewhere);
    until_true("the problem", is_listed);
    std::fs::remove_file(&file).unwrap();
    until_true("the problem to end", || !is_listed());

    jurat(["council", "show", &scene.newcomer_url(), "--keep", path(&file)]).success();
    until_true("the member to take it", || council.status(3).unwrap()["newest_epoch"] == 1);
    let status = council.status(3).unwrap();
    assert_eq!(status["waiting_for"][0], "node-1", "{status}");
    assert!(!status["waiting_for"].to_string().contains("node-2"), "{status}");
    council.run(0);
    let url = council.url(3);
    until_true("the member to be ready", || council.http(3).get("/readyz").unwrap().status == 200);
    scene.attest(&url);
}
