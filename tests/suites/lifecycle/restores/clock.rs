//! Restores under a wrong clock.

use std::fs;

use crate::lifecycle::world::{COPY, World};

const RESTORE: &str = "council rejoin HOME --accept-risk";

#[test]
fn a_restore_under_a_wrong_clock_needs_consent_and_is_not_published() {
    let mut world = World::new();
    let (file, _) = world.attest();
    world.stop();
    world.replace("HOME", "backup");
    let published = |world: &World| fs::read(world.path(COPY).join("checkpoint")).unwrap();
    let before = published(&world);

    world.day = 29;
    assert!(!world.run("council rejoin HOME").stderr.contains("clock"));
    world.day = 365;
    let refused = world.run(RESTORE);
    assert!(refused.code == Some(2) && refused.stderr.contains("--accept-clock"), "{refused:?}");
    assert!(refused.stderr.contains("past the newest time in the sources, 2"), "{refused:?}");
    assert!(!world.path("HOME/data").exists());
    world.run(&format!("{RESTORE} --accept-clock")).success();

    // A further restore would keep the record.
    world.day = 0;
    for line in ["run HOME", RESTORE, "run HOME"] {
        let refused = world.run(line);
        assert!(refused.code == Some(3) && refused.stderr.contains("the restore is dated"), "{refused:?}");
    }
    assert_eq!(published(&world), before);

    fs::rename(world.path("HOME/data"), world.path("misdated")).unwrap();
    world.run(&format!("{RESTORE} --reach backup misdated/log")).success();
    world.start();
    assert_eq!(world.outcome(&file), "trusted");
}

#[test]
fn only_the_first_start_after_a_restore_that_has_moved_the_time_is_refused() {
    let mut world = World::new();
    world.stop();
    world.day = 365;
    world.run(&format!("{RESTORE} --accept-clock")).success();
    world.start();
    world.stop();

    world.day = 0;
    world.start();
    world.stop();
    world.replace("HOME", "backup");
    world.restore();
}
