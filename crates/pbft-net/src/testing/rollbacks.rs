//! Histories in which a quorum runs a bad release, and the operators follow the runbook, `docs/pbft-net/operating.md`.

use std::{any::Any, cell::Cell};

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
    BoxError, Context, Problem, Recovery, Role, StateMachine,
    driver::{Event, Read},
    machine::AnyOutput,
};

pub(super) const MEMBERS: [usize; 4] = [0, 1, 2, 3];
const QUORUM: usize = 3;
/// Time after which the operators take a download for stuck, in milliseconds.
const DOWNLOAD_PATIENCE: u64 = 20_000;
/// Time within which a member stops after it has seen that its state differs, in milliseconds.
const STOP_PATIENCE: u64 = 2_000;

/// The mistake of a bad release.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Flaw {
    /// It books the trigger wrongly, and serves clients.
    WrongOutputs,
    /// It books the triggers wrongly that the correct release has applied, and signs nothing.
    WrongReplay,
    /// It serves clients, and then panics at the highest amount.
    Panic,
    /// It serves clients, but no two snapshots are equal, as with a `HashMap`.
    UnequalSnapshots,
    /// It restores another state than the stored one, and so fails to open.
    WrongRestore,
}

/// A release with one of the flaws that stop it. It may also book the trigger wrongly.
struct Stopping<const FLAW: u8, const IS_WRONG: bool> {
    bank: Bank<0, LIMIT, IS_WRONG>,
    /// Bytes that follow the bank's in a snapshot.
    noise: Vec<u8>,
}

impl<const FLAW: u8, const IS_WRONG: bool> StateMachine for Stopping<FLAW, IS_WRONG> {
    type Update = Transfer;
    type Output = u64;

    fn apply(&mut self, transfer: Transfer, context: &Context) -> u64 {
        thread_local!(static CALLS: Cell<u64> = const { Cell::new(0) });
        assert!(FLAW != Flaw::Panic as u8 || transfer.amount != LIMIT, "a planted panic");
        if FLAW == Flaw::UnequalSnapshots as u8 {
            self.noise = CALLS.replace(CALLS.get() + 1).to_be_bytes().to_vec();
        }
        self.bank.apply(transfer, context)
    }

    fn snapshot(&self) -> Vec<u8> {
        [self.bank.snapshot(), self.noise.clone()].concat()
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        let noise = if FLAW == Flaw::WrongRestore as u8 { vec![0] } else { Vec::new() };
        Ok(Self { bank: Bank::restore(bytes)?, noise })
    }
}

/// The ledger can predict the outputs of no release in these histories, but still checks the order.
const fn unpredictable(mut release: Version) -> Version {
    release.is_bad = true;
    release
}

pub(super) fn correct_release() -> Version {
    unpredictable(Version::of::<Bank>())
}

/// Returns the release that books the trigger wrongly, and has no flaw that stops it.
pub(super) fn wrong_release() -> Version {
    unpredictable(Version::of::<Bank<0, LIMIT, true>>())
}

impl Flaw {
    fn release<const IS_WRONG: bool>(self) -> Version {
        unpredictable(match self {
            Self::WrongOutputs | Self::WrongReplay => wrong_release(),
            Self::Panic => Version::of::<Stopping<{ Self::Panic as u8 }, IS_WRONG>>(),
            Self::UnequalSnapshots => Version::of::<Stopping<{ Self::UnequalSnapshots as u8 }, IS_WRONG>>(),
            Self::WrongRestore => Version::of::<Stopping<{ Self::WrongRestore as u8 }, IS_WRONG>>(),
        })
    }
}

#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "each is drawn on its own")]
pub(super) struct Plan {
    pub(super) flaw: Flaw,
    /// True if a release that stops also books the trigger wrongly.
    pub(super) is_also_wrong: bool,
    /// Number of updates before the bad release.
    pub(super) earlier_updates: usize,
    /// Number of batches in which the clients send triggers.
    pub(super) bad_batches: u64,
    pub(super) bad_members: usize,
    /// Size of the state, in bytes. A large one is not snapshotted at every checkpoint.
    pub(super) ballast: usize,
    pub(super) has_receipts: bool,
    /// True if one member is down until all others have recovered.
    pub(super) has_absentee: bool,
    /// True if each member crashes during its download, and again as soon as it reports the end of that.
    pub(super) has_crashes: bool,
    /// The number of corrected members at which the clients resume too early, and for how many batches.
    pub(super) interruption: Option<(usize, u64)>,
}

impl Plan {
    pub(super) const USUAL: Self = Self {
        flaw: Flaw::WrongOutputs,
        is_also_wrong: false,
        earlier_updates: 10,
        bad_batches: 40,
        bad_members: 4,
        ballast: 0,
        has_receipts: true,
        has_absentee: false,
        has_crashes: false,
        interruption: None,
    };

    fn draw(random: &mut Random) -> Self {
        let other_flaw = random
            .pick(&[Flaw::WrongReplay, Flaw::Panic, Flaw::UnequalSnapshots, Flaw::WrongRestore])
            .unwrap();
        let interruption = (random.pick(&[1, 2, 2, 3]).unwrap(), random.pick(&[3, 100]).unwrap());
        Self {
            flaw: if random.one_in(3) { other_flaw } else { Flaw::WrongOutputs },
            earlier_updates: random.pick(&[0, 10, 150, 300]).unwrap(),
            bad_batches: if random.one_in(3) { random.below(20) } else { random.below(200) },
            bad_members: random.pick(&[3, 4]).unwrap(),
            ballast: random.pick(&[0, 0, 0, 900_000]).unwrap(),
            has_receipts: !random.one_in(4),
            has_absentee: random.one_in(3),
            has_crashes: random.one_in(3),
            interruption: random.one_in(2).then_some(interruption),
            is_also_wrong: random.one_in(2),
        }
    }

    /// Returns true if the clients use the bad release, and false if they have sent their triggers before it.
    const fn has_clients(self) -> bool {
        !matches!(self.flaw, Flaw::WrongReplay | Flaw::WrongRestore)
    }

    fn serves_wrong_outputs(self) -> bool {
        self.has_clients() && (self.flaw == Flaw::WrongOutputs || self.is_also_wrong)
    }

    /// Plays the history until the clients have paused for the recovery.
    pub(super) fn run_bad_release(self, seed: u64) -> Result<World, Finding> {
        let mut world = found(seed, MEMBERS.len(), self.ballast)?;
        if self.has_receipts {
            sign_receipts(&mut world)?;
        }
        world.load(self.earlier_updates)?;
        if !self.has_clients() {
            world.serve_clients(self.bad_batches)?;
            // The restarts may order a few batches, and the bad release must not reach a checkpoint with those.
            while world.progress() % 32 > 24 {
                world.serve_clients(1)?;
            }
        }
        world.may_diverge = true;
        for host in MEMBERS {
            world.hosts[host].version = correct_release();
        }
        let release =
            if self.is_also_wrong { self.flaw.release::<true>() } else { self.flaw.release::<false>() };
        world.upgrade(release, self.bad_members)?;
        world.run_until(1_000, &mut ordinary(), |_| false)?;
        if self.has_clients() {
            world.serve_clients(self.bad_batches)?;
        }
        if self.flaw == Flaw::Panic {
            let mut fatal = transfers(|_| LIMIT, 0);
            world.clients.remaining = 1;
            world.run_until(5_000, &mut fatal, |_| false)?;
        }
        Ok(world)
    }
}

impl World {
    pub(super) fn progress(&self) -> u64 {
        MEMBERS.map(|host| self.executed(host)).into_iter().max().unwrap()
    }

    pub(super) fn is_down(&self, host: usize) -> bool {
        self.hosts[host].process.is_none()
    }

    fn is_any_down(&self, hosts: &[usize]) -> bool {
        hosts.iter().any(|host| self.is_down(*host))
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
    pub(super) fn serve_clients(&mut self, batches: u64) -> Result<(), Finding> {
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

    /// Step 1 of the runbook: returns the release whose results stand.
    pub(super) fn choose_release(&self, plan: Plan) -> Version {
        // The ledger has the outputs of the correct release.
        let has_wrong_receipt = self.customers.receipts.iter().any(|receipt| {
            let (place, output): Recorded = jurat_codec::decode(&receipt.branch.output).unwrap();
            self.ledger.applied[self.ledger.index_of(place)].output != output
        });
        let is_trigger = |applied: &&Application| {
            jurat_codec::decode::<Transfer>(&applied.update).unwrap().amount == TRIGGER
        };
        let first_trigger = self.ledger.applied.iter().find(is_trigger);
        let signed = || self.ledger.checkpoints.values();
        let has_wrong_checkpoint = plan.serves_wrong_outputs()
            && signed().any(|checkpoint| {
                first_trigger.is_some_and(|first| first.context.sequence <= checkpoint.sequence.0)
                    && signed().filter(|other| *other == checkpoint).count() >= QUORUM
            });
        // If the bad release also stops, the operators use a build that fixes only that.
        if has_wrong_receipt || has_wrong_checkpoint { wrong_release() } else { correct_release() }
    }

    /// Step 2 of the runbook: these members run one release, and no member runs another.
    pub(super) fn run_only(&mut self, release: Version, hosts: &[usize]) -> Result<(), Finding> {
        for host in MEMBERS {
            if !self.runs(host, release) {
                self.crash(host, None);
            }
        }
        for recovery in [None, Some(Recovery::Download)] {
            for &host in hosts {
                if self.is_down(host) {
                    self.restart(host, release, recovery)?;
                }
            }
            self.run_until(STOP_PATIENCE, &mut ordinary(), |_| false)?;
        }
        Ok(())
    }

    /// Step 3 of the runbook: the members certify a snapshot with every update. Returns the last batch.
    pub(super) fn certify_snapshot(&mut self, hosts: &[usize], ballast: usize) -> Result<u64, Finding> {
        for _ in 0..32 + 86 * ballast.div_ceil(1 << 20) {
            self.read_at(hosts[0])?;
        }
        hosts.iter().try_for_each(|host| self.read_at(*host))?;
        Ok(self.progress())
    }

    pub(super) fn read_at(&mut self, host: usize) -> Result<(), Finding> {
        self.wait_for("a start", PATIENCE, &mut ordinary(), |world| world.hosts[host].votes())?;
        let (reply, response) = oneshot::channel();
        let query = Box::new(|_: &dyn Any, _| -> AnyOutput { Box::new(()) });
        self.send(host, |permit| Event::CurrentRead(Read { query, reply, permit }));
        self.wait_for("a read", PATIENCE, &mut ordinary(), |_| !response.is_empty())
    }

    /// Step 4 of the runbook, for one member. Returns false if that keeps waiting.
    pub(super) fn correct(&mut self, host: usize) -> Result<bool, Finding> {
        self.restart(host, correct_release(), Some(Recovery::Download))?;
        self.run_to_instant(DOWNLOAD_PATIENCE, &mut ordinary(), |world| {
            world.status(host).is_some_and(|status| status.role == Role::Member)
        })
    }

    /// Corrects a member that crashes during its download, and again as soon as the runbook allows a plain `open`.
    fn correct_with_crashes(&mut self, host: usize) -> Result<bool, Finding> {
        self.restart(host, correct_release(), Some(Recovery::Download))?;
        let millis = self.random.below(400);
        self.run_to_instant(millis, &mut ordinary(), |world| world.hosts[host].votes())?;
        if !self.correct(host)? {
            return Ok(false);
        }
        self.restart(host, correct_release(), None)?;
        ensure(!self.is_down(host), || format!("member {host} has lost a download that it had reported"))?;
        self.run_until(DOWNLOAD_PATIENCE, &mut ordinary(), |world| world.hosts[host].votes())
    }

    /// Step 4 of the runbook, for all members. Returns the number of corrected ones if it stalls or a member stops.
    fn correct_all(&mut self, order: [usize; 4], plan: &mut Plan) -> Result<Option<usize>, Finding> {
        for (corrected, host) in order.into_iter().enumerate() {
            if let Some((_, batches)) = plan.interruption.take_if(|(after, _)| *after == corrected) {
                self.serve_clients(batches)?;
            }
            // The last member may be the absentee. It also stops if the clients use a corrected quorum.
            let may_miss_last = plan.has_absentee || corrected == QUORUM;
            if self.is_any_down(if may_miss_last { &order[..QUORUM] } else { &order }) {
                return Ok(Some(corrected));
            }
            if !(if plan.has_crashes { self.correct_with_crashes(host)? } else { self.correct(host)? }) {
                let is_named = self.has_problem(host, |it| matches!(it, Problem::ReceiptsAtRisk { .. }));
                let has_stopped = self.is_any_down(&order[..QUORUM]);
                ensure(is_named || has_stopped, || format!("member {host} gets no snapshot"))?;
                return Ok(Some(corrected));
            }
        }
        let has_stopped =
            self.run_until(STOP_PATIENCE, &mut ordinary(), |world| world.is_any_down(&order))?;
        Ok(has_stopped.then_some(order.len()))
    }

    /// Follows the runbook from step 2 on. Returns the number of times that it began again, which only an interruption excuses.
    pub(super) fn recover(&mut self, mut release: Version, mut plan: Plan) -> Result<usize, Finding> {
        let mut order = MEMBERS;
        order.rotate_left(self.random.pick(&MEMBERS).unwrap());
        let (present, absent) = order.split_at(order.len() - usize::from(plan.has_absentee));
        for &host in absent {
            self.crash(host, None);
        }
        for setbacks in 0..=usize::from(plan.interruption.is_some()) {
            self.run_only(release, present)?;
            if release.name == correct_release().name {
                present.iter().try_for_each(|host| self.read_at(*host))?;
                return self.run_only(release, &order).map(|()| setbacks);
            }
            self.certify_snapshot(present, plan.ballast)?;
            match self.correct_all(order, &mut plan)? {
                None => return Ok(setbacks),
                Some(QUORUM..) => release = correct_release(),
                Some(_) => {}
            }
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

    /// Checks that the corrected cluster runs and has every update. Returns the batches whose receipts it contradicts.
    pub(super) fn overturned_batches(&mut self) -> Result<Vec<u64>, Finding> {
        self.may_diverge = false;
        let goal = self.progress() + 130;
        self.clients.remaining = usize::MAX;
        let mut load = transfers(|random| if random.one_in(5) { TRIGGER } else { 1 }, 0);
        self.wait_for("a whole window of batches", PATIENCE, &mut load, |world| world.progress() >= goal)?;
        self.settle(&mut ordinary())?;
        let mut overturned = Vec::new();
        for host in MEMBERS {
            let outputs = self.final_outputs(host).unwrap_or_default();
            ensure(!outputs.is_empty(), || "a member's state lacks an update, or mixes the releases".into())?;
            for receipt in &self.customers.receipts {
                let (place, output): Recorded = jurat_codec::decode(&receipt.branch.output).unwrap();
                if outputs[self.ledger.index_of(place)].to_string() != output {
                    overturned.push(receipt.position().sequence);
                }
            }
        }
        Ok(overturned)
    }

    /// Checks that the corrected cluster runs, has every update, and agrees with every receipt.
    pub(super) fn check_recovery(&mut self) -> Result<(), Finding> {
        let overturned = self.overturned_batches()?;
        ensure(overturned.is_empty(), || format!("the recovery has overturned receipts in {overturned:?}"))
    }
}

/// A bad release reaches three or four members.
pub(super) fn bad_quorum(seed: u64) -> Result<World, Finding> {
    let plan = Plan::draw(&mut Random(seed));
    let mut world = plan.run_bad_release(seed)?;
    let setbacks = world.recover(world.choose_release(plan), plan)?;
    let is_excused = plan.interruption.is_some_and(|(corrected, _)| corrected < QUORUM);
    ensure(setbacks == 0 || is_excused, || "the recovery had to begin again without a cause".into())?;
    world.check_recovery()?;
    Ok(world)
}
