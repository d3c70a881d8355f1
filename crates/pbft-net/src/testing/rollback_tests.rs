//! Chosen histories of a bad release: those that the runbook's recovery must survive, and the limits that it states.

use super::{
    customers::Release,
    failure::Finding,
    rollbacks::{Flaw, MEMBERS, Plan, correct_release, wrong_release},
    scenarios::{TRIGGER, ordinary, transfers},
    world::{PATIENCE, World},
};
use crate::{Counter, Problem};

/// A bad replay of a young cluster, whose receipts no snapshot includes.
const WRONG_REPLAY: Plan = Plan { flaw: Flaw::WrongReplay, bad_batches: 4, ..Plan::USUAL };

/// Plays a plan and the runbook's recovery. Returns the number of times that this had to begin again.
fn play(plan: Plan) -> Result<usize, Finding> {
    let mut world = plan.run_bad_release(0)?;
    assert_eq!(world.customers.receipts.is_empty(), !plan.has_receipts);
    let setbacks = world.recover(world.choose_release(plan), plan)?;
    world.check_recovery().map(|()| setbacks)
}

/// Plays a plan, and skips step 3 of the recovery except for one read at each member.
fn play_without_snapshot(plan: Plan) -> Result<World, Finding> {
    let mut world = plan.run_bad_release(0)?;
    MEMBERS.iter().try_for_each(|host| world.read_at(*host))?;
    Ok(world)
}

/// Gets a receipt for a trigger from one member, and returns its batch.
fn certify_trigger(world: &mut World, host: usize) -> Result<u64, Finding> {
    let receipts = world.customers.receipts.len();
    world.order(host, transfers(|_| TRIGGER, 0))?;
    world.wait_for("a receipt", PATIENCE, &mut ordinary(), |world| world.customers.are_served())?;
    Ok(world.customers.receipts[receipts].position().sequence)
}

#[test]
fn a_quorum_on_a_bad_release_is_rolled_back_without_losing_a_commit_or_a_receipt() {
    assert_eq!(play(Plan::USUAL).unwrap(), 0);
}

#[test]
fn no_member_without_receipts_stops_in_a_rollback() {
    assert_eq!(play(Plan { has_receipts: false, ..Plan::USUAL }).unwrap(), 0);
}

#[test]
fn a_rollback_ends_while_a_member_is_down_for_any_age_and_size_of_the_state() {
    let plan = Plan { has_absentee: true, ..Plan::USUAL };
    assert_eq!(play(Plan { bad_batches: 5, ..plan }).unwrap(), 0);
    assert_eq!(play(Plan { ballast: 900_000, bad_members: 3, bad_batches: 110, ..plan }).unwrap(), 0);
}

#[test]
fn a_download_is_durable_once_the_member_reports_its_end() {
    assert_eq!(play(Plan { has_crashes: true, ..Plan::USUAL }).unwrap(), 0);
}

#[test]
fn the_receipts_of_the_correct_release_stand_if_the_bad_one_has_signed_nothing() -> Result<(), Finding> {
    assert_eq!(play(WRONG_REPLAY)?, 0);

    // The other choice certifies the bad replay.
    let mut world = WRONG_REPLAY.run_bad_release(0)?;
    world.recover(wrong_release(), WRONG_REPLAY)?;
    assert!(!world.overturned_batches()?.is_empty());
    Ok(())
}

#[test]
fn a_release_that_cannot_run_is_left_without_running_it() -> Result<(), Finding> {
    for flaw in [Flaw::Panic, Flaw::UnequalSnapshots, Flaw::WrongRestore] {
        let plan = Plan { flaw, ..Plan::USUAL };
        let mut world = plan.run_bad_release(0)?;
        assert!(!world.customers.receipts.is_empty());
        assert!(MEMBERS.iter().any(|host| world.is_down(*host)));
        assert_eq!(world.recover(world.choose_release(plan), plan)?, 0);
        world.check_recovery()?;
    }
    Ok(())
}

#[test]
fn the_wrong_receipts_of_a_release_that_cannot_run_stand_with_a_build_that_can() -> Result<(), Finding> {
    for flaw in [Flaw::Panic, Flaw::UnequalSnapshots] {
        let plan = Plan { flaw, is_also_wrong: true, ..Plan::USUAL };
        let mut world = plan.run_bad_release(0)?;
        assert!(MEMBERS.iter().any(|host| world.is_down(*host)));
        assert_eq!(world.choose_release(plan).name, wrong_release().name);
        assert_eq!(world.recover(world.choose_release(plan), plan)?, 0);
        world.check_recovery()?;
    }
    Ok(())
}

#[test]
fn contradictory_receipts_survive_only_for_the_chosen_release() -> Result<(), Finding> {
    for keeps_bad in [false, true] {
        let mut world = WRONG_REPLAY.run_bad_release(0)?;
        let wrong = certify_trigger(&mut world, 0)?;
        assert!(world.progress() < 32);
        let release = if keeps_bad { wrong_release() } else { correct_release() };
        world.recover(release, WRONG_REPLAY)?;
        let overturned = world.overturned_batches()?;
        assert!(!overturned.is_empty());
        assert!(overturned.iter().all(|batch| (*batch == wrong) != keeps_bad), "{overturned:?}");
    }
    Ok(())
}

#[test]
fn a_rollback_begins_again_if_the_clients_resume_before_a_quorum_is_corrected() {
    for (corrected, batches, setbacks) in [(1, 3, 1), (2, 100, 1), (3, 100, 0)] {
        assert_eq!(play(Plan { interruption: Some((corrected, batches)), ..Plan::USUAL }).unwrap(), setbacks);
    }
    assert_eq!(play(Plan { interruption: Some((2, 100)), has_receipts: false, ..Plan::USUAL }).unwrap(), 1);
}

#[test]
fn a_member_that_switches_alone_endangers_only_the_batches_that_are_named() -> Result<(), Finding> {
    const FAULTY: usize = 3;
    let mut world = Plan::USUAL.run_bad_release(0)?;
    let noted = world.certify_snapshot(&MEMBERS, 0)?;
    for host in [0, 1, FAULTY] {
        assert!(world.correct(host)?);
    }
    let batch = certify_trigger(&mut world, FAULTY)?;
    world.crash(FAULTY, None);
    assert!(!world.correct(2)?);
    assert!(batch > noted);
    let at_risk = Problem::ReceiptsAtRisk { first: batch, last: batch };
    assert!(world.has_problem(2, |problem| *problem == at_risk), "{:?}", world.status(2));

    // The recovery begins again without that member, and ends.
    world.run_only(wrong_release(), &[0, 1, 2])?;
    world.certify_snapshot(&[0, 1, 2], 0)?;
    for host in MEMBERS {
        assert!(world.correct(host)?);
    }
    assert_eq!(world.overturned_batches()?, [batch; 4]);
    Ok(())
}

#[test]
fn a_download_orders_the_batches_that_the_operators_have_left_out() -> Result<(), Finding> {
    let young = Plan { bad_batches: 5, ..Plan::USUAL };
    let large = Plan { ballast: 900_000, bad_batches: 110, ..Plan::USUAL };
    for plan in [young, Plan { has_receipts: false, ..young }, large] {
        let mut world = play_without_snapshot(plan)?;
        assert_eq!(world.progress() < 32, plan.ballast == 0);
        for host in MEMBERS {
            assert!(world.correct(host)?);
        }
        world.check_recovery()?;
    }
    Ok(())
}

#[test]
fn a_member_names_the_batches_at_risk_while_too_few_others_run() -> Result<(), Finding> {
    let mut world = play_without_snapshot(Plan::USUAL)?;
    let last = world.ledger.applied.last().unwrap().context.sequence;
    world.crash(3, None);
    assert!(!world.correct(0)?);
    let at_risk = Problem::ReceiptsAtRisk { first: last / 32 * 32 + 1, last };
    assert!(world.has_problem(0, |problem| *problem == at_risk), "{:?}", world.status(0));
    assert_eq!(world.count(0, Counter::FillerBundles), 0);

    world.start(3, None)?;
    world.wait_for("a download", PATIENCE, &mut ordinary(), |world| world.hosts[0].votes())?;
    assert_eq!(world.status(0).unwrap().problems, []);
    Ok(())
}

#[test]
fn an_overturned_receipt_is_noticed() -> Result<(), Finding> {
    let mut world = play_without_snapshot(Plan::USUAL)?;
    // Members that are started without `Builder::receipts` accept any certified snapshot.
    world.customers.releases.extend(MEMBERS.map(|host| (host, Release::Declines)));
    for host in MEMBERS {
        assert!(world.correct(host)?);
    }
    assert!(world.check_recovery().unwrap_err().details.contains("has overturned receipts"));
    Ok(())
}

#[test]
fn members_without_receipts_download_from_a_single_one_after_all_have_stopped() -> Result<(), Finding> {
    let mut world = play_without_snapshot(Plan { has_receipts: false, ..Plan::USUAL })?;
    assert!(world.correct(0)? && world.correct(1)?);
    world.serve_clients(100)?;
    assert!(MEMBERS.iter().all(|host| world.is_down(*host)));
    world.start(3, None)?;
    for host in MEMBERS {
        assert!(world.correct(host)?);
    }
    world.check_recovery()
}

#[test]
fn members_without_receipts_send_no_filler_once_a_snapshot_is_certified() -> Result<(), Finding> {
    let mut world = play_without_snapshot(Plan { has_receipts: false, ..Plan::USUAL })?;
    for host in MEMBERS {
        assert!(world.correct(host)?);
        assert_eq!(world.count(host, Counter::FillerBundles), 0);
    }
    Ok(())
}
