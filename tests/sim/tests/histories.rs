//! Histories of whole councils in virtual time, some hundreds of them, and proof that they would
//! notice what they look for.

use std::{
    collections::BTreeSet,
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

use jurat_sim::{
    Outcome, Plan, Plant, Scenario, Seen,
    gaps::{self, Gap, Laggard},
    load, play, shrink,
};

/// Histories that each change is tried on. `cargo xtask sim` plays more.
const SEEDS: u64 = 200;

/// Number of histories within which a planted bug must be noticed.
const SEEDS_FOR_A_PLANT: u64 = 60;

/// Plays plans on all processors; returns the outcomes in the order of the plans.
fn play_all(plans: &[Plan]) -> Vec<Outcome> {
    let next = AtomicUsize::new(0);
    let outcomes = Mutex::new(Vec::new());
    let threads = thread::available_parallelism().map_or(1, std::num::NonZero::get);
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                while let i = next.fetch_add(1, Ordering::Relaxed)
                    && let Some(plan) = plans.get(i)
                {
                    let outcome = play(plan.clone(), false);
                    outcomes.lock().unwrap().push((i, outcome));
                }
            });
        }
    });
    let mut outcomes = outcomes.into_inner().unwrap();
    outcomes.sort_unstable_by_key(|(i, _)| *i);
    outcomes.into_iter().map(|(_, outcome)| outcome).collect()
}

/// Asserts that no plan breaks a rule. Returns the ingredients that occurred.
fn assert_that_all_hold(plans: &[Plan]) -> Seen {
    let outcomes = play_all(plans);
    let violated = plans
        .iter()
        .zip(&outcomes)
        .filter_map(|(plan, outcome)| Some(format!("{}\n  {}", outcome.violation.as_ref()?, plan.command())));
    let failures: Vec<String> = violated.collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    let mut seen = Seen::default();
    for outcome in &outcomes {
        seen.add(&outcome.seen);
    }
    seen
}

#[test]
fn some_hundred_histories_hold() {
    // Few seeds are about letters, whose histories take long.
    let letters = (0..2).map(|seed| Plan::draw(seed, Scenario::Letters).with_long_absence());
    let rejoins = (0..12).map(|seed| Plan::draw(seed, Scenario::Rejoins));
    let plans: Vec<Plan> = (0..SEEDS)
        .map(|seed| Plan::draw(seed, Scenario::of_seed(seed)))
        .chain(letters)
        .chain(rejoins)
        .chain((0..2).map(|seed| Plan::draw(seed, Scenario::Erasures)))
        .chain((0..12).map(|seed| Plan::draw(seed, Scenario::Stragglers)))
        .chain((0..12).map(|seed| Plan::draw(seed, Scenario::Growth)))
        .chain((0..12).map(|seed| Plan::draw(seed, Scenario::OldKeys)))
        .collect();
    let seen = assert_that_all_hold(&plans);
    assert_eq!(seen.missing(), Vec::<&str>::new(), "{seen}");
}

#[test]
fn a_newcomer_takes_only_the_tombstones_that_the_council_decided() {
    let plans: Vec<Plan> = (2..4).map(|seed| Plan::draw(seed, Scenario::Erasures)).collect();
    assert!(!assert_that_all_hold(&plans).missing().contains(&"false tombstones for a gap"));
}

/// With `--nocapture`, this prints the figures in `docs/internals/catching-up.md`.
#[expect(clippy::print_stdout, reason = "the manual has these figures")]
fn assert_at_most_twice_the_download(batches: u64, entries: u64, is_private: bool) {
    for members in [4, 7] {
        let gap = Gap { members, batches, entries, is_private, ..Gap::default() };
        let [plain, across] = [gap, Gap { replacements: 1, ..gap }].map(gaps::cross);
        println!("{gap:?}: {plain} bytes, and {across} across an ended epoch");
        assert!(plain < across && across <= 2 * plain, "{gap:?}: {plain} and {across} bytes");
    }
}

#[test]
fn small_batches_of_an_ended_epoch_take_at_most_twice_the_download() {
    assert_at_most_twice_the_download(100, 1, true);
    assert_at_most_twice_the_download(100, 1, false);
}

/// `JURAT_BATCH_ENTRIES=2048` fills the batches, which takes minutes.
#[test]
fn larger_batches_of_an_ended_epoch_take_at_most_twice_the_download() {
    let entries = std::env::var("JURAT_BATCH_ENTRIES").map_or(16, |entries| entries.parse().unwrap());
    assert_at_most_twice_the_download(34, entries, false);
}

/// A gap beyond every window and lead, across a replacement, for a node that downloads faster than it executes.
fn long_gap() -> Gap {
    Gap { batches: 600, replacements: 1, execution_time: Some(10), ..Gap::default() }
}

#[test]
fn a_long_gap_ends_for_a_member_that_the_council_needs() {
    let _ = gaps::cross(Gap { is_needed: true, ..long_gap() });
}

#[test]
fn long_gaps_end_for_a_newcomer_and_a_member_that_rejoins() {
    let _ = gaps::cross(Gap { replacements: 2, laggard: Laggard::Wiped, ..long_gap() });
}

#[test]
fn long_gaps_end_for_a_member_that_is_killed_on_its_way() {
    for (replacements, laggard) in [(0, Laggard::Informed), (1, Laggard::Informed), (1, Laggard::Uninformed)]
    {
        let _ = gaps::cross(Gap {
            replacements,
            laggard,
            is_needed: true,
            kill_interval: Some(290),
            ..long_gap()
        });
    }
}

#[test]
fn long_gaps_end_in_a_council_of_seven() {
    let _ = gaps::cross(Gap { members: 7, batches: 400, laggard: Laggard::Uninformed, ..long_gap() });
}

#[test]
fn long_gaps_end_with_more_entries_than_a_rehearsal_keeps() {
    let gap = Gap { batches: 100, entries: 16, pool_bytes: Some(512 << 10), ..long_gap() };
    let _ = gaps::cross(Gap { laggard: Laggard::Uninformed, is_needed: true, ..gap });
}

#[test]
fn long_gaps_end_after_more_epochs_than_a_node_keeps_links_for() {
    let gap = Gap { batches: 10, replacements: jurat_pbft::MAX_LINKS_AHEAD + 2, ..Gap::default() };
    let _ = gaps::cross(Gap { is_needed: true, ..gap });
    let _ = gaps::cross(Gap { laggard: Laggard::Uninformed, ..gap });
}

/// A node that catches up gets two checkpoints a second, and so has over a thousand gaps between them after ten minutes.
#[test]
fn long_gaps_end_with_all_dates_after_ten_minutes_of_catching_up() {
    let _ = gaps::cross(Gap { batches: 2_400, execution_time: Some(250), ..Gap::default() });
}

/// Each line of the file is a scenario and a seed that once failed, and why.
#[test]
fn histories_that_once_failed_hold_for_ever() {
    let kept = include_str!("../kept_seeds.txt").lines().filter(|line| !line.starts_with('#'));
    let plans: Vec<Plan> = kept
        .map(|line| {
            let mut words = line.split_whitespace();
            let scenario = words.next().and_then(Scenario::named);
            let seed = words.next().and_then(|word| word.parse().ok());
            match (scenario, seed) {
                (Some(scenario), Some(seed)) => Plan::draw(seed, scenario),
                _ => panic!("neither a scenario nor a seed: {line:?}"),
            }
        })
        .collect();
    assert_that_all_hold(&plans);
}

#[test]
fn the_same_seed_gives_the_same_history() {
    for scenario in Scenario::ALL {
        let plan = Plan::draw(7, scenario);
        let [first, second] = [play(plan.clone(), true), play(plan, true)];
        assert_eq!(first, second, "{scenario}");
        assert_ne!(first.history, play(Plan::draw(8, scenario), false).history, "{scenario}");
    }
}

/// The scenario that exposes a planted bug, and the rule that must detect it at the latest.
fn symptom(plant: Plant) -> (Scenario, &'static str) {
    match plant {
        Plant::LyingDisk | Plant::EmptyRotation => (Scenario::Crashes, "sound"),
        Plant::ForgottenJournal => (Scenario::Disks, "votes"),
        Plant::HastyVotes => (Scenario::Crashes, "conviction"),
        Plant::ForgottenEntries => (Scenario::Calm, "once"),
        Plant::OtherOrder | Plant::UnmarkedRefusals => (Scenario::Calm, "consistency"),
        Plant::StrippedCheckpoint => (Scenario::Calm, "certified"),
        Plant::ForgottenRegistry => (Scenario::Crashes, "registry"),
        Plant::SecondRoot => (Scenario::Calm, "cosigned"),
        Plant::StolenKey => (Scenario::Calm, "evidence"),
        Plant::MovedReceipts => (Scenario::Calm, "receipts"),
        Plant::LostViewChanges | Plant::LostComplaints => (Scenario::Traitors, "waiting"),
        Plant::EndlessChecks => (Scenario::Calm, "waiting"),
        Plant::LostCosignatures => (Scenario::Calm, "liveness"),
        Plant::StrangersLine => (Scenario::Calm, "lines"),
        Plant::FullLogs => (Scenario::Calm, "revival"),
        Plant::Echoes => (Scenario::Traitors, "traffic"),
        Plant::Rereading => (Scenario::Traitors, "effort"),
        Plant::OtherHistory => (Scenario::Calm, "histories"),
        Plant::TooManyTraitors => (Scenario::Calm, "agreement"),
        Plant::ForgottenCouncil => (Scenario::Membership, "sound"),
        Plant::FormerCosigner => (Scenario::Membership, "lines"),
        Plant::ForgottenLetters | Plant::HastyFilings => (Scenario::Letters, "told"),
        Plant::ForgottenFilings => (Scenario::Letters, "once"),
        Plant::ZeroWeights => (Scenario::Calm, "authentic"),
        Plant::Accomplice => (Scenario::Growth, "certified"),
        Plant::ImpatientFounder => (Scenario::Growth, "patience"),
        Plant::ForgottenHistory => (Scenario::OldKeys, "agreement"),
        Plant::ForgottenLinks => (Scenario::OldKeys, "abstention"),
        Plant::ForgetfulReader => (Scenario::OldKeys, "readers"),
    }
}

/// Returns the seed that is tried first for a bug that few histories show. It only saves time.
const fn first_seed(plant: Plant) -> u64 {
    match plant {
        Plant::HastyVotes => 17,
        Plant::ForgottenJournal => 44,
        Plant::ForgottenCouncil => 8,
        Plant::ForgottenLetters => 2,
        Plant::ForgottenFilings => 7,
        Plant::TooManyTraitors => 25,
        _ => 0,
    }
}

/// Without this, nobody knows whether the invariants look at anything.
#[test]
fn every_planted_bug_is_noticed() {
    for plant in Plant::ALL {
        let (scenario, symptom) = symptom(plant);
        let mut seen = BTreeSet::new();
        let noticed = (first_seed(plant)..SEEDS_FOR_A_PLANT).chain(0..first_seed(plant)).any(|seed| {
            let violation = play(plant.in_plan(Plan::draw(seed, scenario)), false).violation;
            seen.extend(violation.map(|violation| violation.invariant));
            seen.contains(symptom)
        });
        assert!(
            noticed,
            "{plant:?} does not show as {symptom} in {SEEDS_FOR_A_PLANT} histories, only as {seen:?}"
        );
    }
}

#[test]
fn a_failing_history_shrinks_to_one_that_a_person_can_read() {
    let plan = Plant::SecondRoot.in_plan(Plan::draw(3, Scenario::Links));
    let violation = play(plan.clone(), false).violation.unwrap_or_else(|| panic!("nobody notices"));
    let (_, outcome) = shrink(&plan, violation.invariant);
    assert_eq!(outcome.violation.map(|violation| violation.invariant), Some(violation.invariant));
    assert!(outcome.trace.len() < 100, "{} lines", outcome.trace.len());
    assert!(outcome.trace.last().is_some_and(|line| line.contains("VIOLATED")));
}

/// Plays a council under load. Thin lines fill with few entries, which keeps these tests cheap.
fn under_load(setting: &str) -> load::Report {
    load::play(&format!("kbit=4000 {setting}").parse().unwrap())
}

#[test]
fn a_load_that_was_carried_before_a_disturbance_is_carried_afterwards() {
    for setting in ["outage=4 seconds=27", "burst=2 seconds=27", "members=7 kill=1 outage=2 seconds=22"] {
        let report = under_load(setting);
        let [before, after] = report.medians();
        assert!(before < 500 && after <= 2 * before && report.views > 0, "{setting}: {report}");
    }
}

#[test]
fn a_member_that_was_cut_off_catches_up_under_load() {
    let report = under_load("outage=8 cut=1 seconds=55");
    assert!(report.longest_wait(50) < 1_500, "{report}");
}

#[test]
fn a_load_of_bulky_entries_on_thin_lines_is_sent_once_and_outlasts_an_outage() {
    let calm = under_load("kbit=2000 padding=60000 seconds=10");
    assert!(calm.bytes.get("copies").is_none_or(|bytes| *bytes < 60_000) && calm.views == 0, "{calm}");

    let report = under_load("kbit=2000 padding=60000 outage=15 cut=1 seconds=100");
    let [before, after] = report.medians();
    assert!(after <= 2 * before && report.longest_wait(90) < 4_000, "{report}");
    assert!(report.bytes["copies"] < report.bytes["entries"] / 4, "{report}");
}

#[test]
fn an_overload_leaves_two_thirds_of_the_lines_to_entries_and_refuses_the_rest() {
    let report = under_load("load=300 seconds=30");
    assert!(report.used >= 67 && report.refused > 0, "{report}");
}

#[test]
fn the_load_of_an_import_is_sent_once_and_lets_single_attestations_pass() {
    let report = under_load("load=0 imports=4 padding=8000 seconds=20");
    assert!(report.used >= 20 && report.longest_wait(0) < 4_000, "{report}");
    assert_eq!(report.bytes.get("copies"), None);
}

#[test]
fn the_load_of_a_flood_passes() {
    let report = under_load("load=0 flood=10 aim=1 padding=50000 seconds=50");
    assert!(report.longest_wait(0) < 15_000 && report.longest_wait(40) < 1_000, "{report}");
}

#[test]
fn a_large_council_on_thin_lines_replaces_a_dead_primary_in_one_view() {
    let report = under_load("members=13 kbit=2000 load=0 kill=1 at=3900 seconds=8");
    assert!(report.views == 1 && report.longest_wait(0) < 3_000, "{report}");
    assert!(report.bytes["views"] < 400_000, "{report}");
}

#[test]
fn a_member_that_lost_its_disk_gets_each_entry_once_on_a_line_that_is_two_thirds_full() {
    let report = under_load("kbit=2000 load=60 padding=20000 rejoin=1 at=12000 seconds=60");
    assert!(report.back_after.is_some() && report.received_again < report.received / 20, "{report}");
}

/// A vote can't wait for the line, so the member asks for some entries that are still on their way from other members.
#[test]
fn a_member_of_seven_that_lost_its_disk_catches_up_and_gets_few_entries_twice() {
    let report = under_load("members=7 kbit=2000 load=55 padding=20000 rejoin=1 at=8000 seconds=42");
    assert!(report.back_after.is_some() && report.received_again < report.received / 10, "{report}");
}

#[test]
fn drawn_councils_outlast_a_kill_or_a_rejoin() {
    for seed in 0..4 {
        let report = under_load(&format!("draw={seed}"));
        assert!(report.back_after.is_some() && report.longest_wait(0) < 20_000, "draw={seed}: {report}");
    }
}
