//! A client never goes to a log that doesn't extend the one that it has seen, or that its receipts prove.

use std::{fs, path::PathBuf, thread};

use jurat_tests::{Finished, finish};
use jurat_verify::Memory;

use super::{
    COPY, FOUNDER, GONE, Scene,
    front::{Conduct, Front},
};

const STEP: &str = "jurat use --accept-loss";

impl Scene {
    fn at(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn memory_file(&self, user: &str) -> PathBuf {
        let mut logs = fs::read_dir(self.at(&format!("{user}.state/jurat/checkpoints"))).unwrap();
        logs.next().unwrap().unwrap().path().join("council.json")
    }

    fn remembered_size(&self, user: &str) -> u64 {
        let stored: serde_json::Value =
            serde_json::from_slice(&fs::read(self.memory_file(user)).unwrap()).unwrap();
        stored["checkpoint"].as_str().unwrap().lines().nth(1).unwrap().parse().unwrap()
    }

    /// Logs some entries at a node, without touching anybody's memory.
    fn fill(&self, place: u16, count: usize) {
        let size = self.size(place);
        let digests: Vec<_> = (0..count).map(|number| format!("sha256:{size:032x}{number:032x}")).collect();
        let line = format!("attest {} --key desk.key --node {}", digests.join(" "), self.url(place));
        self.run("filler", &line).success();
    }

    fn size(&self, place: u16) -> u64 {
        self.http(place).get("/status").unwrap().json()["log_size"].as_u64().unwrap()
    }
}

#[track_caller]
fn assert_stale(finished: &Finished) {
    let said = format!("{}{}", finished.stdout, finished.stderr);
    assert!(finished.code == Some(3) && said.contains("is stale") && said.contains(STEP), "{finished:?}");
}

#[test]
fn a_reader_who_saw_a_withdrawal_trusts_no_older_state_until_the_loss_is_accepted() {
    let scene = Scene::new();
    let copy = scene.url(COPY);
    scene.run("desk", "withdraw retracted --reason staged").success();
    scene.pin("reader", &[&scene.url(FOUNDER)]);
    scene.assert_outcomes("reader", "retracted --online", &["withdrawn"]);
    assert_eq!(scene.remembered_size("reader"), scene.size(FOUNDER));

    // Scripts pin their nodes in every run, so that forgets nothing.
    scene.pin("reader", &[&copy]);
    assert_stale(&scene.run("reader", "verify retracted"));
    scene.assert_outcomes("reader", "early retracted --registry copy", &["withdrawn", "unchecked"]);
    assert_eq!(scene.remembered_size("reader"), scene.size(FOUNDER));
    // The author has only the receipt of the withdrawal to go by.
    assert_stale(&scene.run("desk", &format!("verify retracted --node {copy}")));

    scene.run("reader", "use --accept-loss").success();
    scene.assert_outcomes("reader", "retracted --online", &["trusted"]);
    assert_eq!(scene.remembered_size("reader"), scene.size(COPY));
}

#[test]
fn a_log_that_has_lost_a_withdrawal_stays_stale_however_it_grows() {
    let scene = Scene::new();
    let copy = scene.url(COPY);
    scene.run("desk", "withdraw retracted --reason staged").success();
    scene.pin("reader", &[&scene.url(FOUNDER)]);
    scene.assert_outcomes("reader", "retracted --online", &["withdrawn"]);
    let evidence = fs::read(scene.memory_file("reader")).unwrap();
    scene.pin("reader", &[&copy]);

    // The fork has the same size, then a larger one, and then a full tile.
    for count in [1, 1, 256] {
        scene.fill(COPY, count);
        let refused = scene.run("reader", "verify retracted");
        assert_stale(&refused);
        assert!(refused.stderr.contains("has forked"), "{refused:?}");
        scene.assert_outcomes("reader", "early retracted --online", &["withdrawn", "unchecked"]);
        scene.assert_outcomes("reader", "early retracted --registry copy", &["withdrawn", "unchecked"]);
        assert_eq!(fs::read(scene.memory_file("reader")).unwrap(), evidence);
    }
    let size = scene.size(COPY);
    assert_stale(&scene.attest("reader", "new"));
    assert_eq!(scene.size(COPY), size);

    // The author has only the receipt of the withdrawal to go by. More receipts than fit don't push it out.
    scene.pin("stranger", &[&copy]);
    scene.pin("desk", &[&copy]);
    for number in 0..Memory::MAX_CHECKPOINTS {
        scene.attest("stranger", &format!("late-{number}")).success();
        scene.assert_outcomes("desk", &format!("late-{number}"), &["trusted"]);
    }
    assert_eq!(scene.remembered_size("desk"), scene.size(COPY));
    assert_stale(&scene.run("desk", "verify retracted"));

    // It doesn't help the node to hide the tile that shows the fork.
    let hiding = Front::start(scene.http(COPY), Conduct::Lacking(&["/tile/0/000"])).url;
    assert_stale(&scene.run("reader", &format!("verify late-0 --node {hiding}")));

    for user in ["reader", "desk"] {
        scene.run(user, "use --accept-loss").success();
        scene.assert_outcomes(user, "retracted --online", &["trusted"]);
    }
}

#[test]
fn a_log_that_has_pruned_the_remembered_size_proves_its_growth_otherwise() {
    let scene = Scene::new();
    scene.fill(FOUNDER, 256);
    scene.pin("stranger", &[&scene.url(FOUNDER)]);
    scene.attest("stranger", "late").success();

    let front = |conduct| Front::start(scene.http(FOUNDER), conduct).url;
    let silent = front(Conduct::Lacking(&["/tile/0/000", "/consistency-proof"]));
    assert_stale(&scene.run("desk", &format!("verify late --node {silent}")));
    let pruned = front(Conduct::Lacking(&["/tile/0/000"]));
    scene.assert_outcomes("desk", &format!("late --node {pruned}"), &["trusted"]);
    assert!(!fs::read_to_string(scene.memory_file("desk")).unwrap().contains("earlier"));
}

#[test]
fn an_old_copy_does_not_bring_an_accepted_loss_back() {
    let mut scene = Scene::new();
    scene.run("desk", "withdraw retracted --reason staged").success();
    scene.running.remove(0).stop();
    scene.pin("desk", &[&scene.url(COPY)]);
    scene.run("desk", "use --accept-loss").success();

    scene.assert_outcomes("desk", "retracted --registry lab", &["withdrawn"]);
    scene.assert_outcomes("desk", "retracted --online", &["trusted"]);
    assert_eq!(scene.remembered_size("desk"), scene.size(COPY));
}

#[test]
fn a_change_of_the_council_does_not_cover_up_a_fork_before_it() {
    let mut scene = Scene::new();
    scene.pin("reader", &[&scene.url(COPY)]);
    scene.run("reader", "withdraw retracted --reason staged").success();

    scene.fill(FOUNDER, 2);
    scene.grow();
    scene.attest("desk", "late").success();
    let hiding = Front::start(scene.http(FOUNDER), Conduct::Forgetting(scene.http(COPY))).url;
    assert_stale(&scene.run("reader", &format!("verify retracted --node {hiding}")));

    scene.pin("reader", &[&scene.url(FOUNDER)]);
    assert_stale(&scene.run("reader", "verify retracted"));
}

#[test]
fn a_receipt_at_hand_shows_that_the_log_is_stale_for_other_files_too() {
    let scene = Scene::new();
    scene.run("desk", "withdraw retracted --reason staged").success();
    scene.attest("desk", "late").success();
    scene.pin("reader", &[&scene.url(COPY)]);
    scene.assert_outcomes("reader", "late", &["trusted"]);
    assert_stale(&scene.run("reader", "verify retracted"));
}

#[test]
fn a_node_that_lags_gets_time_to_catch_up() {
    let scene = Scene::new();
    scene.attest("desk", "late").success();
    let lagging = Front::start(scene.http(FOUNDER), Conduct::Lagging(scene.http(COPY))).url;
    scene.assert_outcomes("desk", &format!("kept --node {lagging}"), &["trusted"]);
}

#[test]
fn a_writer_waits_for_a_checkpoint_from_after_a_change() {
    let mut scene = Scene::new();
    scene.attest("desk", "late").success();
    scene.grow();
    scene.attest("desk", "grown").success();

    let lagging = Front::start(scene.http(FOUNDER), Conduct::Lagging(scene.http(COPY))).url;
    fs::write(scene.at("new"), "new").unwrap();
    scene.run("stranger", &format!("attest new --key desk.key --node {lagging}")).success();
}

#[test]
fn lost_files_are_attested_again_only_after_the_loss_is_accepted() {
    let scene = Scene::new();
    fs::create_dir(scene.at("dist")).unwrap();
    for file in ["dist/one", "dist/two"] {
        scene.attest("desk", file).success();
    }
    let size = scene.size(COPY);

    // One writer remembers the longer log, and the other has only its receipts.
    for user in ["desk", "newcomer"] {
        scene.pin(user, &[&scene.url(COPY)]);
        assert_stale(&scene.run(user, "attest -r dist"));
    }
    assert_eq!(scene.size(COPY), size);

    scene.run("newcomer", "use --accept-loss").success();
    scene.run("newcomer", "attest -r dist").success();
    scene.assert_outcomes("newcomer", "dist/one dist/two --online", &["trusted", "trusted"]);
}

#[test]
fn no_node_that_hides_its_entries_gets_a_routine_run_to_revive_a_file() {
    let scene = &Scene::new();
    let founder = scene.url(FOUNDER);
    let front = |conduct| Front::start(scene.http(FOUNDER), conduct).url;
    let empty =
        front(Conduct::Lacking(&["/checkpoint", "/tile/", "/api/v1/subjects", "/api/v1/attestations?"]));
    let blind = front(Conduct::Lacking(&[
        "/tile/entries",
        "/tile/redacted",
        "/api/v1/subjects",
        "/api/v1/attestations?",
    ]));
    let older = front(Conduct::Lending(scene.http(COPY)));
    let ways = [
        empty.clone(),
        blind.clone(),
        older,
        format!("{empty},{}", scene.url(GONE)),
        format!("{blind},{}", front(Conduct::Frozen)),
    ];
    scene.run("desk", &format!("council show {founder} --keep council.json")).success();

    let play = |number: usize, nodes: &str| {
        let folder = format!("archive-{number}");
        fs::create_dir(scene.at(&folder)).unwrap();
        scene.attest("desk", &format!("{folder}/a")).success();
        scene.run("desk", &format!("withdraw {folder}/a --reason staged")).success();
        for suffix in ["", ".jurat"] {
            let [old, new] = ["a", "b"].map(|name| scene.at(&format!("{folder}/{name}{suffix}")));
            fs::rename(old, new).unwrap();
        }

        // This writer has no pin, and so no memory.
        let line = format!("attest -r {folder} --key desk.key --council council.json --node {nodes}");
        let run = scene.run("nightly", &line);
        assert_eq!(run.code, Some(3), "{nodes}: {run:?}");
        scene.assert_outcomes("desk", &format!("{folder}/b --online"), &["withdrawn"]);
    };
    thread::scope(|scope| {
        for (number, nodes) in ways.iter().enumerate() {
            scope.spawn(move || play(number, nodes));
        }
    });

    // A memory protects a file that has lost its receipt too.
    fs::remove_file(scene.at("archive-0/b.jurat")).unwrap();
    assert_stale(&scene.run("desk", &format!("attest -r archive-0 --node {empty}")));
    scene.assert_outcomes("desk", "archive-0/b --online", &["withdrawn"]);
}

#[test]
fn no_node_that_hides_its_entries_gets_a_file_revived_through_a_manifest() {
    let scene = &Scene::new();
    let front = |conduct| Front::start(scene.http(FOUNDER), conduct).url;
    let nodes = [
        front(Conduct::Lacking(&[
            "/tile/entries",
            "/tile/redacted",
            "/api/v1/subjects",
            "/api/v1/attestations?",
        ])),
        front(Conduct::Lacking(&["/checkpoint", "/tile/", "/api/v1/subjects", "/api/v1/attestations?"])),
        front(Conduct::Lending(scene.http(COPY))),
    ];
    let forms = [("DIR/a", "--manifest DIR"), ("DIR/a", "--private DIR/a"), ("--manifest DIR/a", "DIR/a")];
    scene.run("desk", &format!("council show {} --keep council.json", scene.url(FOUNDER))).success();

    let play = |folder: &str, (first, second): (&str, &str), node: &str| {
        fs::create_dir(scene.at(folder)).unwrap();
        fs::write(scene.at(&format!("{folder}/a")), folder).unwrap();
        scene.run("desk", &format!("attest {first}").replace("DIR", folder)).success();
        scene.run("desk", &format!("withdraw {folder}/a --reason staged")).success();

        // This writer has no pin, and so no memory.
        let line = format!("attest {second} --key desk.key --council council.json --node {node}")
            .replace("DIR", folder);
        let run = scene.run("nightly", &line);
        assert_eq!(run.code, Some(3), "{line}: {run:?}");
        scene.assert_outcomes("desk", &format!("{folder}/a --online"), &["withdrawn"]);
        line
    };
    thread::scope(|scope| {
        for (number, node) in nodes.iter().enumerate() {
            for (form, steps) in forms.into_iter().enumerate() {
                scope.spawn(move || {
                    let line = play(&format!("archive-{number}-{form}"), steps, node);
                    if number == 0 {
                        scene.run("nightly", &format!("{line} --vouch-again")).success();
                    }
                });
            }
        }
    });
}

#[test]
fn a_state_folder_that_is_unusable_costs_only_the_memory() {
    let scene = Scene::new();
    let mut blocked = scene.command("desk", "verify kept");
    blocked.env("XDG_STATE_HOME", scene.at("kept"));
    assert_eq!(finish(blocked).success().stderr, scene.run("desk", "verify kept").success().stderr);

    let mut accepting = scene.command("desk", "use --accept-loss");
    accepting.env("XDG_STATE_HOME", scene.at("kept"));
    let refused = finish(accepting);
    assert!(refused.code == Some(3) && refused.stderr.contains("XDG_STATE_HOME"), "{refused:?}");

    // A checkpoint that the council hasn't signed locks nobody out.
    let file = scene.memory_file("desk");
    let size = scene.size(FOUNDER);
    let forged = fs::read_to_string(&file).unwrap().replacen(&format!("\\n{size}\\n"), "\\n999\\n", 1);
    assert!(forged.contains("\\n999\\n") && forged.parse::<Memory>().is_ok());
    for damaged in ["{", &forged] {
        fs::write(&file, damaged).unwrap();
        scene.run("desk", "verify kept").success();
        assert_eq!(scene.remembered_size("desk"), size);
    }
}

#[test]
fn commands_that_run_side_by_side_leave_the_largest_checkpoint() {
    let scene = &Scene::new();
    thread::scope(|scope| {
        for number in 0..8 {
            scope.spawn(move || assert_eq!(scene.attest("desk", &format!("file-{number}")).code, Some(0)));
        }
    });
    assert_eq!(scene.remembered_size("desk"), scene.size(FOUNDER));
}

#[test]
fn a_change_of_the_council_drops_what_the_former_one_has_signed_beyond_it() {
    let mut scene = Scene::new();
    let digests: Vec<_> = (0..40).map(|number| format!("sha256:{number:064x}")).collect();
    scene.pin("misled", &[&scene.url(COPY)]);
    scene.run("misled", &format!("attest {}", digests.join(" "))).success();
    let forked = scene.remembered_size("misled");

    scene.grow();
    scene.attest("desk", "late").success();
    scene.pin("misled", &[&scene.url(FOUNDER)]);
    scene.assert_outcomes("misled", "late --online", &["trusted"]);
    assert!(scene.remembered_size("misled") < forked);
}
