//! The last release's use of a copy that this build wrote. `cargo xtask upgrade` names it in `JURAT_LAST_BUILD`.

use std::{env, fs, path::Path};

use jurat_tests::{other_jurat, path, skip};

use super::{
    operations::{hand_over, prepare_successor},
    play,
    world::{COPY, World},
};

#[test]
fn the_last_release_verifies_and_restores_a_copy_with_a_key_change() {
    let Some(release) = env::var_os("JURAT_LAST_BUILD") else {
        return skip("only `cargo xtask upgrade` builds the release that this test needs");
    };
    let mut world = World::new();
    let next = prepare_successor(&world);
    // This backup has no entries, so all decisions must come from the copy.
    world.run(&format!("backup {next} next-backup")).success();
    let successor = world.launch(&next);
    world.run(&format!("council submit {next}/paper.change --node NODE")).success();
    hand_over(&mut world, successor);
    play(&mut world, &["withdraw"]);
    world.kill();

    let run = |arguments: &[&str]| other_jurat(Path::new(&release), arguments);
    let [copy, home, export] = [COPY, "HOME", "export"].map(|name| world.path(name));
    assert!(fs::read_to_string(copy.join("decisions/0")).unwrap().contains("\"history\""));
    let history = copy.join("api/v1/council");
    run(&["log", "export", path(&export), "--log", path(&copy), "--council", path(&history)]).success();

    world.replace("HOME", "next-backup");
    let restored = run(&["council", "rejoin", path(&home), "--accept-risk"]);
    assert!(!restored.success().stderr.contains("lost: the decisions"), "{restored:?}");
    world.start();
    world.check();
}
