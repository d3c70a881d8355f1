//! The benign faults, which begin and end at random times.

use std::{path::Path, sync::atomic::Ordering};

use jurat_store::{Fault, Survivors, Vfs};

use super::{
    failure::Finding,
    host::DIRECTORY,
    world::{ROUND, World},
};
use crate::{builder::Mode, clock::millis, link::TIMEOUT};

/// Average time between two faults, in milliseconds.
const INTERVAL: u64 = 1_500;
/// Maximum duration of a fault, in milliseconds.
const MAX_DURATION: u64 = 8_000;

#[derive(Default)]
pub(super) struct Faults {
    pub(super) are_on: bool,
    /// The hosts with a bad line or clock, and the time at which each is repaired.
    repairs: Vec<(u64, usize)>,
}

impl World {
    pub(super) fn maintain_faults(&mut self) -> Result<(), Finding> {
        let Faults { are_on, repairs } = &mut self.faults;
        let due: Vec<_> = repairs.extract_if(.., |(at, _)| *at <= self.now || !*are_on).collect();
        for (_, host) in due {
            self.repair(host);
        }
        if self.faults.are_on && self.random.one_in(INTERVAL / ROUND) {
            self.begin_fault()?;
        }
        Ok(())
    }

    fn repair(&mut self, host: usize) {
        self.unthrottle(host);
        let host = &mut self.hosts[host];
        host.line.delay = 0;
        host.line.is_cut_off = false;
        host.skew.store(0, Ordering::Relaxed);
        host.disk.set_faults(|_| None);
    }

    fn begin_fault(&mut self) -> Result<(), Finding> {
        let mut hosts = self.present();
        // A host whose first start is not durable would have to be created again.
        hosts.retain(|host| self.hosts[*host].mode == Mode::Open);
        let Some(host) = self.random.pick(&hosts) else { return Ok(()) };
        let ends_at = self.now + self.random.below(MAX_DURATION);
        self.faults.repairs.push((ends_at, host));
        match self.random.below(16) {
            0 | 1 => self.crash(host, Some(ends_at)),
            2 => {
                for host in hosts {
                    let restart_at = self.now + self.random.below(1_000);
                    self.crash(host, Some(restart_at));
                }
            }
            3 | 4 => {
                // The power fails in the middle of a write, a sync or a rotation.
                let mut steps = 0..self.random.below(300);
                self.hosts[host].is_power_failing = true;
                self.hosts[host].disk.set_faults(move |_| steps.next().is_none().then_some(Fault::PowerCut));
            }
            5..=7 => self.hosts[host].line.is_cut_off = true,
            8 => {
                for other in hosts {
                    self.network.cut(host, other, self.now + self.random.below(500));
                }
            }
            9 => self.hosts[host].line.delay = self.random.below(600),
            10 => self.hosts[host].line.rate = Some(self.random.within(10_000..200_000)),
            11 => {
                let skew = self.random.pick(&[-120_000, -14_000, 14_000, 120_000]).unwrap_or(0);
                self.hosts[host].skew.store(skew, Ordering::Relaxed);
            }
            12 => {
                if let Some(process) = &mut self.hosts[host].process {
                    process.paused_until = self.now + (ends_at - self.now) / 2;
                }
            }
            13 if self.can_lose(host) => self.damage_snapshot(host),
            14 | 15 if self.can_lose(host) => {
                let is_disk_lost = self.random.one_in(2);
                self.begin_replacement(host, is_disk_lost)?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns true if an honest member may lose its data: there are others, and all have theirs.
    fn can_lose(&self, host: usize) -> bool {
        let present = self.present();
        !self.hosts[host].is_liar
            && self.replacement.is_none()
            && present.len() > 1
            && present.iter().all(|host| self.hosts[*host].votes())
    }

    /// Kills a member or cuts its power. It stays down without `restart_at`.
    pub(super) fn crash(&mut self, host: usize, restart_at: Option<u64>) {
        let seed = self.random.next_u64();
        let survivors = [Survivors::Nothing, Survivors::Prefix { seed }, Survivors::Scattered { seed }];
        let survivors = if self.random.one_in(4) { None } else { self.random.pick(&survivors) };
        self.hosts[host].kill(survivors);
        self.hosts[host].restart_at = restart_at;
        self.clients.open.retain(|call| call.host != host);
        for other in 0..self.hosts.len() {
            // Nobody closes the links of a machine without power.
            let delay = if survivors.is_some() { self.random.below(millis(TIMEOUT)) } else { 0 };
            self.network.cut(host, other, self.now + delay);
        }
    }

    /// Restarts a member with a damaged snapshot.
    pub(super) fn damage_snapshot(&mut self, host: usize) {
        self.crash(host, Some(self.now));
        let disk = &self.hosts[host].disk;
        for name in disk.list(Path::new(DIRECTORY)).unwrap_or_default() {
            if name.starts_with("snapshot") {
                // A file that a crash has left too short for this is a spare one.
                let _ = disk.damage(&Path::new(DIRECTORY).join(name), 0, b"damaged");
            }
        }
    }
}
