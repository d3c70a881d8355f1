//! Two builds in one council: the last release, and the one under test.
//!
//! `cargo xtask upgrade` builds the former from the project's history, and names it in `JURAT_LAST_BUILD`.
//! Without that, the suite says that it is skipped.

use std::{
    env,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

use jurat_tests::{Council, Load, jurat, other_jurat, path, until, until_true};
use serde_json::Value;

/// Where the saved council's members listen; [`Council::saved`] moves them to free ports.
const BASE: u16 = 8100;
/// Pause of each client after an answer. The old program is built without optimisation, and falls behind for good
/// if three new members order as fast as they can.
const PAUSE: Duration = Duration::from_millis(250);

fn last_release() -> Option<PathBuf> {
    let build = env::var_os("JURAT_LAST_BUILD").map(PathBuf::from);
    if build.is_none() {
        jurat_tests::skip("only `cargo xtask upgrade` builds the other program that this test needs");
    }
    build
}

/// Waits until a member has caught up, as `docs/operating.md` has the operator do before the next restart.
#[track_caller]
fn until_caught_up(council: &Council, member: usize) {
    council.until_answers(member);
    until("a member to catch up", || {
        let ready = council.http(member).get("/readyz").map_err(|error| error.to_string())?;
        let status = council.status(member).ok_or("no answer")?;
        // A member that is left out copies each batch after the others, so it is always a little behind.
        if ready.status == 200 && (status["members"][member]["lag"] == 0 || status["left_out"] == true) {
            Ok(())
        } else {
            Err(status.to_string())
        }
    });
}

/// The newest version of the protocol that a member's program speaks.
fn newest(council: &Council, member: usize) -> u64 {
    council.status(member).unwrap()["protocol"]["newest"].as_u64().unwrap()
}

/// Founds and starts a council with the old program.
fn old_council(release: &Path) -> Arc<Council> {
    let council = Council::saved(BASE, |dir| {
        let base = BASE.to_string();
        other_jurat(release, ["council", "new", path(dir), "--members", "4", "--base-port", &base]).success();
    });
    for member in 0..4 {
        council.run_build(release, member, |_| {});
    }
    council.until_connected();
    Arc::new(council)
}

#[test]
fn members_of_the_old_program_are_upgraded_one_at_a_time_under_load() {
    let Some(release) = last_release() else { return };
    let council = old_council(&release);
    let old = newest(&council, 0);
    // Four clients wait for receipts, each at a different member.
    let load = Load::start_paced(&council, 8, PAUSE);
    load.until_more(20);
    for member in 0..4 {
        // One of them loses its power instead.
        if member == 2 {
            council.kill(member);
        } else {
            assert!(council.stop(member).success());
        }
        load.until_more(10);
        council.run(member);
        until_caught_up(&council, member);
        council.until_connected();
        let together = Instant::now();
        until_true("receipts from old and new members", || load.serving_since(together).len() == 4);
        // Links speak the old protocol to old programs, and the new one among new ones.
        let new = newest(&council, member);
        until("links to speak what both ends know", || {
            let status = council.status(member).unwrap();
            let spoken: Vec<&Value> = (0..4).map(|other| &status["members"][other]["protocol"]).collect();
            let is_right = |other: usize| *spoken[other] == if other <= member { new } else { old };
            if (0..4).all(is_right) { Ok(()) } else { Err(format!("{spoken:?}")) }
        });
    }
    let promises = load.stop();
    assert!(promises.receipts() >= 16);
    promises.hold(&council);
    for member in 0..4 {
        for event in ["undecodable", "incompatible"] {
            assert_eq!(
                council.metric(member, &format!("jurat_links_total{{event=\"{event}\"}}")),
                0,
                "{event}"
            );
        }
    }
}

/// Two builds of one version are told apart by what they speak and write, and release builds by their commit.
#[test]
fn a_program_says_what_it_speaks() {
    let council = Council::found();
    council.run(0);
    council.until_answers(0);
    let (status, told) = (council.status(0).unwrap(), jurat(["--help"]).success().stdout.clone());
    let version = format!("jurat {}\n", status["version"].as_str().unwrap());
    assert_eq!(jurat(["--version"]).success().stdout, version);
    let lines = [
        format!("version {}\n", status["protocol"]["newest"]),
        format!("up to version {}\n", status["registry_rules"]),
    ];
    for line in lines {
        assert!(told.contains(&line), "{line}: {told}");
    }
    assert!(told.contains("data directories: format 1"), "{told}");
}
