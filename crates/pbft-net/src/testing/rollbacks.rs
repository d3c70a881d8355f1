//! Histories in which a quorum runs a bad release, and the operators follow the README's recovery.

use std::any::Any;

use tokio::sync::oneshot;

use super::{
    FailureKind, Random,
    customer_tests::sign_receipts,
    failure::{Finding, ensure},
    recorder::{Application, Recorded, Version},
    scenarios::{Bank, LIMIT, TRIGGER, Transfer, found, ordinary, transfers},
    world::{PATIENCE, World},
};
use crate::{
    Counter, Problem, Recovery, StateMachine,
    driver::{Event, Read},
    machine::AnyOutput,
};

const MEMBERS: [usize; 4] = [0, 1, 2, 3];
const QUORUM: usize = 3;
/// Time after which the operators take a download for stuck, in milliseconds.
const DOWNLOAD_PATIENCE: u64 = 20_000;

#[derive(Clone, Copy)]
struct Plan {
    /// Number of updates before the bad release.
    earlier_updates: usize,
    /// Number of batches that the bad release orders.
    bad_batches: u64,
    bad_members: usize,
    /// Size of the state, in bytes. A large one is not snapshotted at every checkpoint.
    ballast: usize,
    has_receipts: bool,
    /// The number of corrected members at which the clients resume too early, and for how many batches.
    interruption: Option<(usize, u64)>,
}

impl Plan {
    const USUAL: Self = Self {
        earlier_updates: 10,
        bad_batches: 40,
        bad_members: 4,
        ballast: 0,
        has_receipts: true,
        interruption: None,
    };

    fn draw(random: &mut Random) -> Self {
        let interruption = (random.pick(&[1, 2, 2, 3]).unwrap(), random.pick(&[3, 100]).unwrap());
        Self {
            earlier_updates: random.pick(&[0, 10, 150, 300]).unwrap(),
            bad_batches: if random.one_in(3) { random.below(20) } else { random.below(200) },
            bad_members: random.pick(&[3, 4]).unwrap(),
            ballast: random.pick(&[0, 0, 0, 900_000]).unwrap(),
            has_receipts: !random.one_in(4),
            interruption: random.one_in(2).then_some(interruption),
        }
    }
}

/// Returns the bad release and the correct one. The ledger can predict the outputs of neither, but still checks the order.
fn releases() -> [Version; 2] {
    [Version::of::<Bank<0, LIMIT, true>>(), Version::of::<Bank>()].map(|mut release| {
        release.is_bad = true;
        release
    })
}

impl World {
    fn progress(&self) -> u64 {
        MEMBERS.map(|host| self.executed(host)).into_iter().max().unwrap()
    }

    fn is_down(&self, host: usize) -> bool {
        self.hosts[host].process.is_none()
    }

    fn has_stopped_member(&self) -> bool {
        MEMBERS.iter().any(|host| self.is_down(*host))
    }

    fn runs(&self, host: usize, release: Version) -> bool {
        self.hosts[host].version.name == release.name
    }

    fn restart(&mut self, host: usize, release: Version, recovery: Option<Recovery>) -> Result<(), Finding> {
        self.crash(host, None);
        self.hosts[host].version = release;
        self.start(host, recovery)
    }

    /// Lets the clients run for this many batches, or until the cluster stalls. Then they pause.
    fn serve_clients(&mut self, batches: u64) -> Result<(), Finding> {
        let mut load = transfers(|random| if random.one_in(5) { TRIGGER } else { 1 }, 0);
        let goal = self.progress() + batches;
        self.clients.remaining = usize::MAX;
        loop {
            // The last update with a receipt is always one that the releases book differently.
            if self.customers.verifier.is_some() {
                let host = self.random.pick(&MEMBERS).unwrap();
                self.order(host, transfers(|_| TRIGGER, 0))?;
            }
            let next = self.progress() + 4;
            let is_running = self.run_until(10_000, &mut load, |world| world.progress() >= next)?;
            if !is_running || self.progress() >= goal {
                break;
            }
        }
        self.clients.remaining = 0;
        self.run_until(5_000, &mut load, |world| {
            world.clients.open.is_empty() && world.customers.are_served()
        })?;
        Ok(())
    }

    /// The README's first step: every member runs the bad release, and has all updates in its journal.
    fn agree_on_bad_release(&mut self) -> Result<(), Finding> {
        let [bad, _] = releases();
        for host in MEMBERS {
            if self.is_down(host) || !self.runs(host, bad) {
                self.restart(host, bad, None)?;
            }
            if self.is_down(host) {
                self.restart(host, bad, Some(Recovery::Download))?;
            }
        }
        for host in MEMBERS {
            self.wait_for("a start", PATIENCE, &mut ordinary(), |world| world.hosts[host].votes())?;
            let (reply, response) = oneshot::channel();
            let query = Box::new(|_: &dyn Any, _| -> AnyOutput { Box::new(()) });
            self.send(host, |permit| Event::CurrentRead(Read { query, reply, permit }));
            self.wait_for("a read", PATIENCE, &mut ordinary(), |_| !response.is_empty())?;
        }
        Ok(())
    }

    /// The README's way on for members without receipts that have stopped midway.
    fn download_from_one(&mut self) -> Result<(), Finding> {
        let [bad, _] = releases();
        let mut uncorrected = MEMBERS.to_vec();
        uncorrected.retain(|host| self.runs(*host, bad));
        uncorrected.sort_by_key(|host| self.executed(*host));
        let source = uncorrected.pop();
        for host in uncorrected {
            self.crash(host, None);
        }
        if let Some(source) = source
            && self.is_down(source)
        {
            self.start(source, None)?;
        }
        let mut waiting = MEMBERS.to_vec();
        waiting.retain(|host| self.is_down(*host));
        for host in waiting.into_iter().chain(source) {
            ensure(self.correct(host)?, || format!("member {host} gets no snapshot"))?;
        }
        Ok(())
    }

    /// The README's second step for one member. Returns false if that keeps waiting.
    fn correct(&mut self, host: usize) -> Result<bool, Finding> {
        let [_, correct] = releases();
        self.restart(host, correct, Some(Recovery::Download))?;
        self.run_until(DOWNLOAD_PATIENCE, &mut ordinary(), |world| world.hosts[host].votes())
    }

    /// Follows the README's procedure. Returns the number of setbacks.
    fn roll_back(&mut self, mut interruption: Option<(usize, u64)>) -> Result<usize, Finding> {
        let mut order = MEMBERS;
        order.rotate_left(self.random.pick(&MEMBERS).unwrap());
        let allowed_setbacks = usize::from(interruption.is_some());
        'again: for setbacks in 0..=allowed_setbacks {
            self.agree_on_bad_release()?;
            for (corrected, host) in order.into_iter().enumerate() {
                if let Some((_, batches)) = interruption.take_if(|(after, _)| *after == corrected) {
                    self.serve_clients(batches)?;
                }
                if self.has_stopped_member() {
                    if self.customers.verifier.is_none() {
                        return self.download_from_one().map(|()| 1);
                    } else if corrected < QUORUM {
                        continue 'again;
                    }
                }
                if !self.correct(host)? {
                    let is_named = self.has_problem(host, |it| matches!(it, Problem::ReceiptsAtRisk { .. }));
                    ensure(is_named && corrected < QUORUM, || format!("member {host} gets no snapshot"))?;
                    continue 'again;
                }
            }
            // Without receipts, the releases have different states until the last download. A view change can then
            // order the batch of a checkpoint, and a member stops a second after that.
            if self.customers.verifier.is_none()
                && self.run_until(2_000, &mut ordinary(), Self::has_stopped_member)?
            {
                return self.download_from_one().map(|()| 1);
            }
            return Ok(setbacks);
        }
        Err(FailureKind::Cluster.because(format!("the recovery does not end; {}", self.describe())))
    }

    /// Returns the outputs that a member's state stands for: those of the bad release up to some checkpoint, and correct
    /// ones from there on. Returns `None` if the state lacks an update or mixes the releases.
    fn final_outputs(&self, host: usize) -> Option<Vec<u64>> {
        let bank = self.hosts[host].ready()?.driver.machine()?.downcast_ref::<Bank>()?;
        let outputs_with = |certified: u64| {
            let mut bank: Bank = Bank::restore(&[0; 8]).unwrap();
            let outputs = self.ledger.applied.iter().map(|Application { update, context, .. }| {
                let mut transfer: Transfer = jurat_codec::decode(update).unwrap();
                transfer.amount += u64::from(transfer.amount == TRIGGER && context.sequence <= certified);
                bank.apply(transfer, context)
            });
            outputs.collect::<Vec<_>>()
        };
        let mut candidates = (0..=self.executed(host)).step_by(32).map(outputs_with);
        candidates.find(|outputs| outputs.last() == Some(&bank.checksum))
    }

    /// Checks that the corrected cluster runs, has every update, and agrees with every receipt.
    fn check_recovery(&mut self) -> Result<(), Finding> {
        self.may_diverge = false;
        let goal = self.progress() + 130;
        self.clients.remaining = usize::MAX;
        let mut load = transfers(|random| if random.one_in(5) { TRIGGER } else { 1 }, 0);
        self.wait_for("a whole window of batches", PATIENCE, &mut load, |world| world.progress() >= goal)?;
        self.settle(&mut ordinary())?;
        for host in MEMBERS {
            let outputs = self.final_outputs(host).unwrap_or_default();
            ensure(!outputs.is_empty(), || "a member's state lacks an update, or mixes the releases".into())?;
            for receipt in &self.customers.receipts {
                let (place, output): Recorded = jurat_codec::decode(&receipt.branch.output).unwrap();
                ensure(outputs[self.ledger.index_of(place)].to_string() == output, || {
                    format!("the recovery has overturned the receipt at {:?}", receipt.position())
                })?;
            }
        }
        Ok(())
    }
}

/// Plays a history until the clients have paused for the recovery.
fn run_bad_release(seed: u64, plan: Plan) -> Result<World, Finding> {
    let mut world = found(seed, MEMBERS.len(), plan.ballast)?;
    if plan.has_receipts {
        sign_receipts(&mut world)?;
    }
    world.load(plan.earlier_updates)?;
    world.may_diverge = true;
    let [bad, correct] = releases();
    for host in MEMBERS {
        world.hosts[host].version = correct;
    }
    world.upgrade(bad, plan.bad_members)?;
    world.run_until(1_000, &mut ordinary(), |_| false)?;
    world.serve_clients(plan.bad_batches)?;
    Ok(world)
}

/// A bad release reaches three or four members, which sign wrong outputs and may certify a wrong state.
pub(super) fn bad_quorum(seed: u64) -> Result<World, Finding> {
    let plan = Plan::draw(&mut Random(seed));
    let mut world = run_bad_release(seed, plan)?;
    world.roll_back(plan.interruption)?;
    world.check_recovery()?;
    Ok(world)
}

/// Plays a plan with receipts, and returns the number of times that the recovery had to begin again.
fn play(plan: Plan) -> Result<usize, Finding> {
    let mut world = run_bad_release(0, plan)?;
    assert!(!world.customers.receipts.is_empty());
    let setbacks = world.roll_back(plan.interruption)?;
    world.check_recovery().map(|()| setbacks)
}

#[test]
fn a_quorum_on_a_bad_release_is_rolled_back_without_losing_a_commit_or_a_receipt() {
    assert_eq!(play(Plan::USUAL).unwrap(), 0);
}

#[test]
fn a_rollback_keeps_the_receipts_since_the_last_snapshot_of_a_large_state() {
    assert_eq!(play(Plan { ballast: 900_000, bad_members: 3, bad_batches: 110, ..Plan::USUAL }).unwrap(), 0);
}

#[test]
fn a_rollback_ends_on_a_cluster_without_a_certified_snapshot() -> Result<(), Finding> {
    for has_receipts in [true, false] {
        let mut world = run_bad_release(0, Plan { bad_batches: 5, has_receipts, ..Plan::USUAL })?;
        assert!(world.progress() < 32);
        world.roll_back(None)?;
        world.check_recovery()?;
    }
    Ok(())
}

#[test]
fn a_rollback_begins_again_if_the_clients_resume_before_a_quorum_is_corrected() {
    for (corrected, batches, setbacks) in [(1, 3, 1), (2, 100, 1), (3, 100, 0)] {
        assert_eq!(play(Plan { interruption: Some((corrected, batches)), ..Plan::USUAL }).unwrap(), setbacks);
    }
}

#[test]
fn a_member_names_the_batches_at_risk_while_too_few_others_run() -> Result<(), Finding> {
    let mut world = run_bad_release(0, Plan::USUAL)?;
    world.agree_on_bad_release()?;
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
    let mut world = run_bad_release(0, Plan::USUAL)?;
    // Members that are started without `Builder::receipts` accept any certified snapshot.
    world.customers.releases.extend(MEMBERS.map(|host| (host, super::customers::Release::Declines)));
    world.roll_back(None)?;
    assert!(world.check_recovery().unwrap_err().details.contains("has overturned the receipt"));
    Ok(())
}

#[test]
fn members_without_receipts_download_from_a_single_one_after_all_have_stopped() -> Result<(), Finding> {
    let mut world = run_bad_release(0, Plan { has_receipts: false, ..Plan::USUAL })?;
    assert_eq!(world.roll_back(Some((2, 100)))?, 1);
    world.check_recovery()
}

#[test]
fn members_without_receipts_send_no_filler_once_a_snapshot_is_certified() -> Result<(), Finding> {
    let mut world = run_bad_release(0, Plan { has_receipts: false, ..Plan::USUAL })?;
    world.agree_on_bad_release()?;
    for host in MEMBERS {
        assert!(world.correct(host)?);
        assert_eq!(world.count(host, Counter::FillerBundles), 0);
    }
    Ok(())
}
