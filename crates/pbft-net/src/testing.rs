//! A deterministic simulator that runs your state machine on a whole cluster, in virtual time.
//!
//! The members are the real ones, except for their threads, sockets, disks and clocks. The simulator kills them, cuts
//! their power, destroys their disks and replaces them, damages their snapshots, shifts their clocks, and partitions,
//! delays, throttles and resets their links. One seed gives one history, if the state machine is deterministic.
//!
//! The [README](crate#testing-your-state-machine) has an example.

mod audit;
mod clients;
#[cfg(test)]
mod customer_tests;
#[cfg(test)]
mod customers;
mod failure;
mod faults;
#[cfg(test)]
mod forgers;
mod host;
mod ledger;
#[cfg(test)]
mod liars;
#[cfg(test)]
mod mistakes;
mod network;
mod operator;
mod random;
#[cfg(test)]
mod readme;
mod recorder;
#[cfg(test)]
mod rollback_tests;
#[cfg(test)]
mod rollbacks;
#[cfg(test)]
mod scenarios;
#[cfg(test)]
mod tests;
mod trace;
mod world;

use std::{
    fmt::{self, Debug},
    marker::PhantomData,
};

use serde::{Serialize, de::DeserializeOwned};

pub use self::{
    failure::{Failure, FailureKind},
    random::Random,
};
use self::{
    failure::{Finding, guard},
    recorder::Version,
    world::World,
};
use crate::{Error, StateMachine, request::Request};

/// A simulated cluster. States are compared by their snapshots, and outputs as `C` says.
pub struct Simulation<S, C = ByEncoding> {
    seed: u64,
    /// The first failure ends the simulation.
    world: Result<World, Failure>,
    types: PhantomData<fn() -> (S, C)>,
}

/// Outputs are compared by their `Debug` text, and by the bytes that a [`Receipt`](crate::Receipt) would have. An upgrade that
/// reorders the variants of `Output` keeps their text, but changes what old receipts mean.
#[derive(Debug)]
pub enum ByEncoding {}

/// Outputs are compared only by their `Debug` text: see [`Simulation::without_receipts`].
#[derive(Debug)]
pub enum ByDebugText {}

impl<S: StateMachine<Update: Debug, Output: Debug + Serialize + DeserializeOwned>> Simulation<S, ByEncoding> {
    /// Founds a cluster of 1, or of 4 to 100 members. `initial` creates the state of each founder.
    pub fn new(seed: u64, members: usize, initial: impl Fn() -> S + 'static) -> Self {
        Self::found(seed, members, Version::encoded::<S>(), initial)
    }

    /// Compares version `T` with `S` on all past and future updates, whether or not any member runs it.
    /// [`upgrade`](Self::upgrade) does that too.
    #[must_use]
    pub fn compare_encoded_outputs<T>(mut self) -> Self
    where
        T: StateMachine<Update: Debug, Output: Debug + Serialize + DeserializeOwned>,
    {
        self.with_world(|world| world.ledger.add_version(Version::encoded::<T>()));
        self
    }

    /// Restarts up to this many members that run another version with version `T`, which may also be an earlier one.
    ///
    /// `T` must give the same outputs and snapshots as `S`, for all past and future updates that the cluster orders.
    /// Otherwise the next [`run`](Self::run) fails.
    pub fn upgrade<T>(&mut self, members: usize)
    where
        T: StateMachine<Update: Debug, Output: Debug + Serialize + DeserializeOwned>,
    {
        self.with_world(|world| world.upgrade(Version::encoded::<T>(), members));
    }
}

impl<S: StateMachine<Update: Debug, Output: Debug>> Simulation<S, ByDebugText> {
    /// Founds a cluster whose outputs need not be `Serialize`. It can't detect an upgrade that changes the meaning of receipts,
    /// so use it only for an application without [`Builder::receipts`](crate::Builder::receipts).
    pub fn without_receipts(seed: u64, members: usize, initial: impl Fn() -> S + 'static) -> Self {
        Self::found(seed, members, Version::of::<S>(), initial)
    }

    /// Restarts up to this many members that run another version with version `T`, whose outputs must have the same text.
    pub fn upgrade<T: StateMachine<Update: Debug, Output: Debug>>(&mut self, members: usize) {
        self.with_world(|world| world.upgrade(Version::of::<T>(), members));
    }
}

impl<S: StateMachine<Update: Debug, Output: Debug>, C> Simulation<S, C> {
    fn found(seed: u64, members: usize, version: Version, initial: impl Fn() -> S + 'static) -> Self {
        let world = World::new(seed, members, version, Box::new(move || Box::new(Some(initial()))));
        Self { seed, world: world.map_err(|finding| finding.at(seed, 0)), types: PhantomData }
    }

    /// Submits this many generated updates at random members, while faults occur. Then the faults end, and each member
    /// must commit a further update.
    ///
    /// Finally, all updates so far are dated at the real clock and applied twice, to find an `apply` that reads that
    /// clock. The thread sleeps for three seconds in between.
    ///
    /// Updates that `validate` rejects count too. This returns the simulation's first failure, even an earlier call's.
    pub fn run(
        &mut self,
        updates: usize,
        mut generate: impl FnMut(&mut Random) -> S::Update,
    ) -> Result<(), Failure> {
        let mut generate = |random: &mut Random| encode::<S>(&generate(random));
        self.with_world(|world| {
            world.run_with_faults(updates, &mut generate)?;
            world.settle(&mut generate)?;
            world.ledger.replay()?;
            world.ledger.tracer().compare_across_time()
        });
        self.world.as_ref().map(drop).map_err(Failure::clone)
    }

    fn with_world(&mut self, act: impl FnOnce(&mut World) -> Result<(), Finding>) {
        if let Ok(world) = &mut self.world
            && let Err(finding) = act(world)
        {
            self.world = Err(world.ledger.tracer().rule_out_chance(finding).at(self.seed, world.now));
        }
    }
}

impl<S, C> Debug for Simulation<S, C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Simulation").field("seed", &self.seed).finish_non_exhaustive()
    }
}

/// Encodes an update, unless no member could ever accept it. Its validity is left to the version of its member.
fn encode<S: StateMachine<Update: Debug>>(update: &S::Update) -> Result<Vec<u8>, Finding> {
    match guard(|| format!("encoding or validating {update:?}"), || Request::update::<S>(update))? {
        Ok(_) | Err(Error::Invalid) => Ok(jurat_codec::encode(update)),
        Err(error) => Err(FailureKind::Encoding.because(error.to_string())),
    }
}
