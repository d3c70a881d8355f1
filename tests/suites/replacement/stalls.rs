//! A member knows of a replacement, and finds nobody who has the batches before it.

use jurat_tests::{jurat, until};

use super::Scene;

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
