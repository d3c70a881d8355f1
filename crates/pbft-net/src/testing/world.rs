//! The simulated cluster, and the loop that advances its time.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use super::{
    FailureKind, Random,
    audit::Initial,
    clients::{Clients, Generate},
    failure::{Finding, ensure},
    faults::Faults,
    host::{Exit, Host, Process},
    ledger::Ledger,
    network::Network,
    operator::{Replacement, provision},
    recorder::Version,
};
use crate::{Cluster, StopReason, builder::Mode};

/// Time between two rounds of the clients, the faults, the operators and the network, in milliseconds.
pub(super) const ROUND: u64 = 20;
/// Time within which a cluster without faults must recover, in milliseconds. A view's timeout can grow to a minute.
pub(super) const PATIENCE: u64 = 300_000;

pub(super) struct World {
    /// Time since the beginning, in milliseconds.
    pub(super) now: u64,
    /// The simulation's virtual time, shared with the hosts' clocks.
    pub(super) clock: Arc<AtomicU64>,
    next_round: u64,
    pub(super) random: Random,
    pub(super) cluster: Cluster,
    /// All current and former hosts. The index of one is its member's id.
    pub(super) hosts: Vec<Host>,
    pub(super) network: Network,
    pub(super) clients: Clients,
    pub(super) faults: Faults,
    pub(super) replacement: Option<Replacement>,
    pub(super) ledger: Ledger,
    /// True while a bad release is out, so that members may stop because their states differ, or because it panics.
    pub(super) may_diverge: bool,
    #[cfg(test)]
    pub(super) plot: super::liars::Plot,
    #[cfg(test)]
    pub(super) customers: super::customers::Customers,
}

impl World {
    /// Founds a cluster, and waits until all members have started.
    pub(super) fn new(
        seed: u64,
        members: usize,
        version: Version,
        initial: Initial,
    ) -> Result<Self, Finding> {
        let hosts = (0..members).map(|index| provision(index, version, Mode::Create));
        let hosts = hosts.collect::<Result<Vec<_>, _>>()?;
        let cluster = Cluster::new("simulation", hosts.iter().map(|host| host.member.clone()))
            .map_err(|error| FailureKind::Cluster.because(error.to_string()))?;
        let mut world = Self {
            now: 0,
            clock: Arc::default(),
            next_round: 0,
            random: Random(seed),
            cluster,
            hosts,
            network: Network::new(),
            clients: Clients::default(),
            faults: Faults::default(),
            replacement: None,
            ledger: Ledger::new(initial, version)?,
            may_diverge: false,
            #[cfg(test)]
            plot: super::liars::Plot::default(),
            #[cfg(test)]
            customers: super::customers::Customers::default(),
        };
        world.start_founders().map_err(|finding| world.ledger.tracer().rule_out_chance(finding))?;
        Ok(world)
    }

    fn start_founders(&mut self) -> Result<(), Finding> {
        (0..self.hosts.len()).try_for_each(|host| self.start(host, None))?;
        self.wait_for("the first start", PATIENCE, &mut |_| Ok(Vec::new()), |world| {
            world.hosts.iter().all(Host::votes)
        })
    }

    /// Returns the hosts that are not switched off for ever.
    pub(super) fn present(&self) -> Vec<usize> {
        (0..self.hosts.len()).filter(|host| !self.hosts[*host].is_gone).collect()
    }

    pub(super) fn honest(&self) -> Vec<usize> {
        self.present().into_iter().filter(|host| !self.hosts[*host].is_liar).collect()
    }

    /// Returns the last batch that a host has executed, or 0 while it is down.
    pub(super) fn executed(&self, host: usize) -> u64 {
        self.hosts[host].ready().map_or(0, |process| process.driver.executed().0)
    }

    /// Submits updates while faults occur.
    pub(super) fn run_with_faults(&mut self, updates: usize, generate: Generate<'_>) -> Result<(), Finding> {
        self.faults.are_on = true;
        self.clients.remaining = updates;
        // Calls time out, so even a cluster that is stuck takes them all.
        self.wait_for("the last update", u64::MAX, generate, |world| world.clients.remaining == 0)?;
        self.faults.are_on = false;
        Ok(())
    }

    /// Checks the invariants of liveness, once the faults have ended: every honest member commits again, has all
    /// acknowledged updates, and frees its memory and disk.
    pub(super) fn settle(&mut self, generate: Generate<'_>) -> Result<(), Finding> {
        self.clients.remaining = 0;
        self.wait_for("the replacement", PATIENCE, generate, |world| world.replacement.is_none())?;
        for host in self.honest() {
            self.commit_at(host, PATIENCE, generate)?;
        }
        self.wait_for("the last response", PATIENCE, generate, |world| world.clients.open.is_empty())?;

        let last = self.honest().into_iter().map(|host| self.executed(host)).max().unwrap_or(0);
        for host in self.honest() {
            let what = format!("batch {last} at member {host}");
            self.wait_for(&what, PATIENCE, generate, |world| world.executed(host) >= last)?;
            if let Some(process) = &mut self.hosts[host].process {
                process.driver.request_sync();
            }
            let excess = |world: &Self| world.hosts[host].excess(true);
            let is_tidy = self.run_until(PATIENCE, generate, |world| {
                world.hosts[host].ready().is_some_and(|process| process.unconfirmed.is_empty())
                    && excess(world).is_none()
            })?;
            ensure(is_tidy, || {
                format!("member {host} keeps {}", excess(self).unwrap_or_else(|| "unsynced updates".into()))
            })?;
        }
        Ok(())
    }

    /// Calls a member again and again, until it has committed an update.
    pub(super) fn commit_at(
        &mut self,
        host: usize,
        patience: u64,
        generate: Generate<'_>,
    ) -> Result<(), Finding> {
        let began_at = self.now;
        while self.hosts[host].last_success < Some(began_at) {
            ensure(self.now < began_at + patience, || {
                format!("member {host} commits nothing; {}", self.describe())
            })?;
            if self.hosts[host].ready().is_some() && self.open_calls(host) == 0 {
                self.call(host, generate)?;
            }
            self.run_round(generate)?;
        }
        Ok(())
    }

    pub(super) fn wait_for(
        &mut self,
        what: &str,
        patience: u64,
        generate: Generate<'_>,
        is_done: impl Fn(&Self) -> bool,
    ) -> Result<(), Finding> {
        let is_done = self.run_until(patience, generate, is_done)?;
        ensure(is_done, || format!("it waits in vain for {what}; {}", self.describe()))
    }

    /// Runs until a condition holds, or for at most this many milliseconds. Returns true if it holds.
    pub(super) fn run_until(
        &mut self,
        patience: u64,
        generate: Generate<'_>,
        is_done: impl Fn(&Self) -> bool,
    ) -> Result<bool, Finding> {
        let deadline = self.now.saturating_add(patience);
        while !is_done(self) {
            if self.now >= deadline {
                return Ok(false);
            }
            self.run_round(generate)?;
        }
        Ok(true)
    }

    /// Runs like [`run_until`](Self::run_until), but ends in the very millisecond in which the condition holds.
    #[cfg(test)]
    pub(super) fn run_to_instant(
        &mut self,
        patience: u64,
        generate: Generate<'_>,
        is_done: impl Fn(&Self) -> bool,
    ) -> Result<bool, Finding> {
        let deadline = self.now + patience;
        while !is_done(self) && self.now < deadline {
            if self.now >= self.next_round {
                self.begin_round(generate)?;
            }
            self.run_instant()?;
        }
        Ok(is_done(self))
    }

    fn run_round(&mut self, generate: Generate<'_>) -> Result<(), Finding> {
        self.begin_round(generate)?;
        while self.now < self.next_round {
            self.run_instant()?;
        }
        Ok(())
    }

    fn begin_round(&mut self, generate: Generate<'_>) -> Result<(), Finding> {
        self.maintain_faults()?;
        self.operate()?;
        self.maintain_network();
        self.burst(generate)?;
        #[cfg(test)]
        self.serve_customers()?;
        // The limits of a busy member assume updates and states of the scenarios' sizes.
        if cfg!(test) && self.next_round.is_multiple_of(10 * ROUND) {
            for host in self.honest() {
                if let Some(excess) = self.hosts[host].excess(false) {
                    return Err(FailureKind::Cluster.because(format!("member {host} holds {excess}")));
                }
            }
        }
        self.next_round += ROUND;
        Ok(())
    }

    /// Does all that is due now, and advances the time to the next event.
    fn run_instant(&mut self) -> Result<(), Finding> {
        self.deliver_frames()?;
        for host in 0..self.hosts.len() {
            self.run_host(host)?;
        }
        let processes = self.hosts.iter().filter_map(|host| host.process.as_ref());
        let next = processes.map(Process::next_due).chain(self.network.next_arrival());
        self.now = next.fold(self.next_round, u64::min).max(self.now + 1);
        self.clock.store(self.now, Ordering::Relaxed);
        Ok(())
    }

    fn run_host(&mut self, index: usize) -> Result<(), Finding> {
        let host = &mut self.hosts[index];
        let Some(process) = host.process.as_mut().filter(|process| process.next_due() <= self.now) else {
            return Ok(());
        };
        let ran = process.write(self.now).and_then(|is_synced| {
            if host.is_liar {
                process.unconfirmed.clear();
            } else if is_synced {
                process.confirm(&mut self.ledger, &host.version)?;
            }
            process.take_turn(self.now, &mut self.random)
        });
        if host.ready().is_some() {
            host.mode = Mode::Open;
        }
        self.collect_frames(index);
        if !matches!(ran, Err(Exit::Failed(_))) {
            self.collect_responses(index).map_err(|finding| self.blame(index, finding))?;
            #[cfg(test)]
            self.check_customers()?;
        }
        ran.or_else(|exit| self.on_exit(index, exit))
    }

    /// Restarts a process whose end was to be expected, and fails otherwise.
    pub(super) fn on_exit(&mut self, host: usize, exit: Exit) -> Result<(), Finding> {
        let restart_at = match exit {
            Exit::Stopped(StopReason::Disk(_)) if self.hosts[host].is_power_failing => {
                Some(self.now + self.random.below(2_000))
            }
            Exit::Stopped(StopReason::NotDeterministic(_)) if self.may_diverge => None,
            Exit::Failed(Finding { kind: FailureKind::Panic, .. })
                if self.may_diverge && self.hosts[host].version.is_bad =>
            {
                None
            }
            Exit::Stopped(reason) => {
                return Err(
                    self.blame(host, FailureKind::Cluster.because(format!("it has stopped: {reason}")))
                );
            }
            Exit::Failed(finding) => return Err(self.blame(host, finding)),
        };
        self.crash(host, restart_at);
        Ok(())
    }

    /// Names the member at which the cluster has failed, unless the state machine is the cause.
    pub(super) fn blame(&mut self, host: usize, finding: Finding) -> Finding {
        let mut finding = self.ledger.explain(finding);
        if finding.kind == FailureKind::Cluster {
            finding.details = format!("member {host}: {}", finding.details);
        }
        finding
    }

    pub(super) fn describe(&self) -> String {
        let members = self.present().into_iter().map(|host| {
            let Some(process) = self.hosts[host].ready() else { return format!("\n  member {host} is down") };
            let status = process.driver.status();
            format!(
                "\n  member {host}: {:?}, batch {}, snapshot {}, primary {:?}, {:?}, {:?}",
                status.role,
                status.applied,
                status.snapshot,
                status.primary,
                status.problems,
                status.counters
            )
        });
        format!("the members are:{}", members.collect::<String>())
    }
}
