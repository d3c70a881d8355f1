//! Single situations in the simulation, and the planted bugs that its invariants must find.

use std::{panic::catch_unwind, time::Duration};

use jurat_log::LeafIndex;
use object_store::PutMode;

use super::{
    PASS, World,
    node::Bug,
    play,
    store::{Client, Provider},
};
use crate::publisher::{
    PublishProgress,
    store::{Request, Store as _},
    tip::FenceRecord,
};

fn index(value: u64) -> LeafIndex {
    LeafIndex::new(value).unwrap()
}

impl World {
    /// Returns the number of round trips until the first node's waiting batches have their receipts.
    fn round_trips(&mut self) -> usize {
        let before = self.cloud.state().round_trips;
        self.run(|_, is_upkeep| !is_upkeep);
        assert_eq!(self.nodes[0].released, self.nodes[0].batches.len());
        self.cloud.state().round_trips - before
    }

    fn rest(&mut self, steps: usize, seconds: u64) {
        (0..steps).for_each(|_| self.idle(seconds));
    }
}

#[test]
fn a_receipt_waits_for_four_round_trips() {
    let mut world = World::new(Provider::Conditional, 0, None, 61, 4);
    world.attest(0, 1);
    assert_eq!(world.round_trips(), 4);

    world.withhold(0, index(244));
    world.attest(0, 1);
    assert_eq!(world.round_trips(), 4, "after a withholding");
    (0..3).for_each(|_| world.attest(0, 1));
    assert_eq!(world.round_trips(), 4, "with two files of decisions");
    world.attest(0, 20);
    assert_eq!(world.round_trips(), 4, "with a full bundle");

    assert!(world.exposure().is_some());
    world.idle(0);
    assert_eq!((world.exposure(), world.loss()), (None, None));
    assert!(!world.cloud.state().files.keys().any(|name| name.contains("/0/000.p/")));
}

#[test]
fn a_losing_clones_stand_ins_stop_no_restore_even_with_damaged_hashes() {
    let [mut world, mut clone] = [(); 2].map(|()| World::new(Provider::Conditional, 0, None, 1, 3));
    clone.unique();
    for branch in [&mut world, &mut clone] {
        branch.attest(0, 1);
        branch.rest(2, 8);
    }
    clone.withhold(0, index(3));
    clone.rest(2, 8);

    let (mut files, name) = (world.cloud.state().files.clone(), "tile/redacted/000.p/4");
    files.insert(name.into(), clone.cloud.state().files[name].clone());
    assert_eq!(world.restore(files.clone(), None).receipts, world.receipts);
    files.get_mut("tile/0/000.p/4").unwrap().truncate(7);
    assert_eq!(world.restore(files, None).receipts, world.receipts);
}

#[test]
#[should_panic(expected = "a restore has losses: [Withholdings(0..3)]")]
fn a_bundle_that_has_come_back_does_not_excuse_damaged_stand_ins() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
    let mut files = world.cloud.state().files.clone();
    world.withhold(0, index(2));
    world.rest(2, 8);

    let name = "tile/redacted/000.p/3";
    let mut damaged = world.cloud.state().files[name].clone();
    damaged.pop();
    files.insert(name.into(), damaged);
    world.restore(files, None);
}

#[test]
fn a_file_that_cannot_be_repaired_is_a_problem_until_it_is() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
    let name = "tile/entries/000.p/3";
    world.cloud.state().set(name, None);
    world.cloud.state().read_only.insert(name.into());
    world.rest(12, 4);
    let problem = world.nodes[0].problem().unwrap();
    assert!(problem.starts_with("tile/entries/000.p/3 is missing") && problem.contains("403"), "{problem}");

    world.cloud.state().read_only.clear();
    world.rest(8, 4);
    assert_eq!((world.nodes[0].problem(), world.loss()), (None, None));
}

#[test]
fn a_scrubber_leaves_a_copy_alone_that_another_node_has_extended() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
    world.nodes.push(world.nodes[0].cloned(1));
    world.attest(1, 1);
    world.run(|node, is_upkeep| node.id == 1 && !is_upkeep);
    world.nodes.pop();
    world.cloud.state().set("tile/entries/000.p/3", None);

    let before = world.cloud.state().files.clone();
    world.rest(4, 16);
    assert!(world.nodes.is_empty() && world.cloud.state().files == before);
}

#[test]
fn a_scrubber_keeps_a_withholding_that_only_a_bundle_shows() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
    let snapshot = world.nodes[0].cloned(1);
    world.withhold(0, index(1));
    world.idle(0);
    world.cloud.state().set("api/v1/redactions", None);

    world.nodes = vec![snapshot];
    for _ in 0..4 {
        world.idle(16);
        assert_eq!(world.exposure(), None);
    }
    assert!(world.nodes[0].withheld().0.contains_key(&index(1)));
}

#[test]
fn a_snapshots_first_round_keeps_a_withholding_that_only_a_bundle_shows() {
    // Without its checkpoint, the copy gets the full bundle again too.
    for (withheld, lost) in [(257, &["api/v1/redactions"][..]), (1, &["api/v1/redactions", "checkpoint"])] {
        let mut world = World::new(Provider::Conditional, 0, None, 1, 259);
        let snapshot = world.nodes[0].cloned(1);
        world.withhold(0, index(withheld));
        world.idle(0);
        for name in lost {
            world.cloud.state().set(name, None);
        }

        world.nodes = vec![snapshot];
        world.attest(0, 1);
        world.run(|_, is_upkeep| !is_upkeep);
        assert!(world.redacted.contains(&withheld));
        assert_eq!((world.receipts.len(), world.exposure()), (260, None), "{lost:?}");
    }
}

#[test]
fn a_backup_supplies_a_withheld_entry_and_the_copy_the_later_ones() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
    world.back_up(0);
    world.withhold(0, index(1));
    world.attest(0, 2);
    world.idle(0);
    assert_eq!(world.exposure(), None);

    let files = world.cloud.state().files.clone();
    let restored = world.restore(files, world.backup.as_ref());
    assert_eq!((restored.receipts.len(), &restored.receipts), (5, &world.receipts));
    assert!(restored.withheld.0.contains_key(&index(1)));
}

#[test]
fn a_restored_node_keeps_a_withholding_when_the_list_is_lost() {
    for is_lost_first in [false, true] {
        let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
        world.withhold(0, index(1));
        world.idle(0);
        if is_lost_first {
            world.cloud.state().set("api/v1/redactions", None);
        }
        world.lose_disk(0);
        world.cloud.state().set("api/v1/redactions", None);

        world.run(|_, is_upkeep| !is_upkeep);
        assert!(world.redacted.contains(&1));
        assert_eq!((world.receipts.len(), world.exposure()), (4, None));
    }
}

#[test]
fn a_late_write_without_a_condition_is_undone_before_the_next_pass() {
    for name in ["checkpoint", "decisions/0"] {
        let mut world = World::new(Provider::Refusing, 0, None, 1, 1);
        let late = Request::Put(world.cloud.state().files[name].clone(), PutMode::Overwrite);
        world.attest(0, 1);
        world.run(|_, is_upkeep| !is_upkeep);
        world.rest(4, 0);
        let sound = world.cloud.state().files.clone();

        world.nodes[0].progress().unanswered(name.into());
        world.cloud.state().now += Duration::from_secs(2);
        let mut network =
            Client { cloud: world.cloud.clone(), node: 0, progress: PublishProgress::new(String::new()) };
        network.send_one(name, late).unwrap();
        assert_ne!(world.cloud.state().files, sound);
        world.rest(3, 2);
        assert!(world.cloud.state().files == sound, "{name}");
    }
}

#[test]
fn a_lost_list_does_not_release_what_another_node_withholds() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
    let list = r#"{"redacted":[{"index":1,"decision":null,"reason":"order","by":"predecessor"}]}"#;
    world.cloud.state().set("api/v1/redactions", Some(list.into()));
    world.attest(0, 1);
    world.run(|_, is_upkeep| !is_upkeep);
    world.idle(16);
    world.cloud.state().set("api/v1/redactions", None);

    world.attest(0, 1);
    world.run(|_, is_upkeep| !is_upkeep);
    world.rest(3, 16);
    assert_eq!(world.exposure(), None);
    assert!(world.redacted.contains(&1) && world.cloud.state().files.contains_key("api/v1/redactions"));
}

#[test]
fn a_flipped_bit_in_the_list_withholds_no_other_entry() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 4);
    world.withhold(0, index(2));
    world.idle(0);
    let sound = world.cloud.state().files["api/v1/redactions"].clone();
    let damaged = str::from_utf8(&sound).unwrap().replace(r#""index":2"#, r#""index":3"#);
    assert_ne!(damaged.as_bytes(), sound);

    for is_restored in [false, true] {
        world.cloud.state().set("api/v1/redactions", Some(damaged.clone().into()));
        if is_restored {
            world.lose_disk(0);
        }
        let damage =
            |world: &World| (world.cloud.state().files["api/v1/redactions"] != sound).then(String::new);
        assert_eq!(world.wait(PASS, damage), None);
        assert_eq!(world.nodes[0].withheld().0.into_keys().collect::<Vec<_>>(), [index(2)]);
    }
}

#[test]
fn a_new_copy_keeps_all_receipts_after_a_clones_commit_has_met_a_rollback() {
    for (has_tiles, is_overtaken) in [(false, false), (false, true), (true, true)] {
        let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
        let rightful = world.nodes[0].cloned(1);

        // The clone's commit is on its way when it stops for good.
        let before = world.cloud.state().files.clone();
        let version = world.cloud.state().version("decisions/0");
        world.attest(0, 1);
        world.nodes[0].jobs().into_iter().take(1).for_each(|round| round());
        let mut files = world.cloud.state().files.clone();
        let commit = Request::Put(files["decisions/0"].clone(), version);
        files.extend(before.clone());
        world.snapshot = if has_tiles { files } else { before };
        world.roll_back();

        world.nodes = vec![rightful];
        if is_overtaken {
            world.attest(0, 1);
            world.idle(0);
        }
        world.roll_back();
        world.cloud.state().late.push(("decisions/0".into(), commit));
        world.settle();
        let trace = world.cloud.state().trace.join("\n");
        assert!(trace.contains("moves the copy aside"));
        assert_eq!(trace.contains("this node has issued receipts"), is_overtaken);
        assert_eq!(world.loss(), None);
    }
}

#[test]
fn a_losers_bundle_does_not_hide_the_one_with_stand_ins() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
    let mut late = world.cloud.state().files["tile/entries/000.p/3"].clone();
    jurat_log::push_entry(&mut late, &world.new_entry()).unwrap();
    world.withhold(0, index(1));
    world.attest(0, 1);
    world.run(|_, is_upkeep| !is_upkeep);
    world.cloud.state().set("tile/entries/000.p/4", Some(late));
    assert_eq!(world.loss(), None);
}

#[test]
fn the_invariants_find_planted_bugs() {
    for (bug, seeds, finding) in [
        (Bug::Overwrites, [6, 4, 3, 12, 18], "an acknowledged entry is lost"),
        (Bug::SharesAnyStore, [7, 5, 11, 13, 17], "has two receipts"),
        (Bug::Hurries, [13, 25, 37, 43, 49], "an acknowledged entry is lost"),
    ] {
        let is_found = |seed| {
            let panic = catch_unwind(|| play(seed, Some(bug))).err();
            panic.is_some_and(|panic| {
                panic.downcast_ref::<String>().is_some_and(|text| text.contains(finding))
            })
        };
        assert!(seeds.into_iter().any(is_found), "{bug:?}");
    }
}

/// Plays a node with a bug, whose copy has lost a file that it may be unable to write.
fn lose_a_tile(bug: Bug, is_read_only: bool) {
    let mut world = World::new(Provider::Conditional, 0, Some(bug), 1, 257);
    world.cloud.state().is_hurt = true;
    world.cloud.state().set("tile/0/000", None);
    world.cloud.state().read_only.extend(is_read_only.then(|| "tile/0/000".into()));
    world.settle();
}

#[test]
#[should_panic(expected = "a loss is not reported")]
fn the_invariants_find_a_node_that_does_not_scrub() {
    lose_a_tile(Bug::Trusts, false);
}

#[test]
#[should_panic(expected = "a loss is not reported")]
fn the_invariants_find_a_node_that_conceals_damage() {
    lose_a_tile(Bug::Conceals, true);
}

#[test]
#[should_panic(expected = "a redacted entry stays")]
fn the_invariants_find_a_node_without_upkeep() {
    let mut world = World::new(Provider::Conditional, 0, Some(Bug::Neglects), 1, 3);
    world.withhold(0, index(1));
    world.settle();
}

#[test]
fn a_stray_bundle_with_a_withheld_entry_goes_within_one_sweep() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 100);
    let stray = world.cloud.state().files["tile/entries/000.p/100"].clone();
    world.attest(0, 700);
    world.withhold(0, index(1));
    world.rest(2, 0);
    assert_eq!(world.exposure(), None);

    world.cloud.state().set("tile/entries/000.p/100", Some(stray));
    assert!(world.exposure().is_some());
    assert_eq!(world.wait(Duration::from_mins(36), World::exposure), None);
}

#[test]
fn the_scrubber_keeps_its_rate_except_after_a_start_or_a_repair() {
    let mut world = World::new(Provider::Conditional, 0, None, 12, 256);
    let scrubbed = |world: &World| world.nodes[0].progress().report().scrubbed;
    world.rest(20, 0);
    let at_start = scrubbed(&world);
    assert!((36..=64).contains(&at_start), "{at_start}");
    world.rest(80, 2);
    assert!((8..=88).contains(&(scrubbed(&world) - at_start)));

    let names: Vec<_> =
        world.cloud.state().files.keys().filter(|name| name.starts_with("tile/")).cloned().collect();
    for name in names {
        world.cloud.state().set(&name, None);
    }
    world.cloud.state().now += Duration::from_mins(1);
    world.rest(10, 0);
    world.cloud.state().now += Duration::from_mins(1);
    world.rest(10, 0);
    assert_eq!(world.loss(), None, "the rest of one pass and the start of the next repair all files");
}

#[test]
fn the_scrubber_keeps_rereading_the_newest_files_of_a_long_log_at_its_usual_rate() {
    let mut world = World::new(Provider::Conditional, 0, None, 80, 256);
    let scrubbed = |world: &World| world.nodes[0].progress().report().scrubbed;
    world.rest(10, 0);

    // Each rest is long enough for one step. A pass has over 30, so it would not find each of these losses in time.
    for name in ["tile/entries/079", "decisions/1", "tile/entries/078", "tile/entries/079"] {
        world.cloud.state().set(name, None);
        world.rest(11, 120);
        assert!(world.cloud.state().files.contains_key(name), "{name}");
        world.rest(10, 0);
    }
    world.rest(4, 16);
    let before = scrubbed(&world);
    world.rest(60, 8);
    assert!((40..=248).contains(&(scrubbed(&world) - before)), "{}", scrubbed(&world) - before);

    world.cloud.state().set("tile/0/003", None);
    assert_eq!(world.wait(Duration::from_mins(40), World::loss), None, "the pass goes on too");
}

#[test]
fn a_file_that_cannot_be_repaired_does_not_hold_up_the_pass() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 257);
    world.cloud.state().set("tile/entries/000", Some(vec![0; 1 << 20]));
    world.cloud.state().read_only.insert("tile/entries/000".into());
    world.rest(100, 4);
    assert!(world.nodes[0].problem().is_some());

    let before = world.nodes[0].progress().report().scrubbed;
    world.cloud.state().set("tile/0/000", None);
    world.rest(100, 4);
    assert!(world.cloud.state().files.contains_key("tile/0/000"));
    assert!(world.nodes[0].progress().report().scrubbed - before < 100);
}

#[test]
fn a_running_node_fills_a_directory_that_has_gone_back() {
    let mut world = World::new(Provider::Directory, 0, None, 1, 3);
    world.attest(0, 300);
    world.rest(4, 0);
    world.roll_back();
    assert!(world.loss().is_some());
    assert_eq!(world.wait(PASS, World::loss), None);
    assert_eq!(world.problem(), None);
}

#[test]
fn a_void_stops_a_snapshot_that_repeats_a_lost_entry_but_not_a_restored_log() {
    let mut world = World::new(Provider::Conditional, 0, None, 1, 3);
    let snapshot = world.nodes[0].cloned(101);
    let [entry, other] = [world.new_entry(), world.new_entry()];
    world.decide(0, vec![entry.clone()]);
    world.cloud.state().read_only.insert("decisions/0".into());
    world.run(|_, is_upkeep| !is_upkeep);

    world.cloud.state().read_only.clear();

    // A snapshot voids the lost node's tiles, and loses its own disk right afterwards.
    for trips in 1.. {
        world.nodes = vec![snapshot.cloned(102)];
        world.decide(0, vec![other.clone()]);
        world.cloud.state().crashes.insert(102, trips);
        world.run(|_, is_upkeep| !is_upkeep);
        let mut state = world.cloud.state();
        state.late.clear();
        if FenceRecord::all_in(&state.files["decisions/0"]).count() > 0 {
            break;
        }
        assert!(trips < 40);
    }

    world.nodes = vec![snapshot];
    world.decide(0, vec![entry.clone()]);
    world.run(|_, is_upkeep| !is_upkeep);
    assert!(world.nodes.is_empty() && world.cloud.state().trace.last().unwrap().contains("restore a backup"));

    world.restore_node();
    world.decide(0, vec![entry]);
    world.run(|_, is_upkeep| !is_upkeep);
    assert_eq!((world.receipts.len(), world.loss()), (5, None));
}
