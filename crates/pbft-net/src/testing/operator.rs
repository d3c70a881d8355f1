//! The operators, who start, upgrade and replace members as the runbook says.

use super::{
    FailureKind,
    clients::Response,
    failure::Finding,
    host::{DIRECTORY, Host, Process},
    recorder::Version,
    world::World,
};
use crate::{
    Builder, Member, Problem, Recovery, SigningKey, builder::Mode, disk::DirectoryId, request::Request,
};

/// Time after which a request for a replacement is repeated, in milliseconds.
const REPEAT: u64 = 3_000;

/// A replacement in progress.
pub(super) struct Replacement {
    old: usize,
    new: usize,
    /// The open requests. A node drops those that nobody waits for.
    requests: Vec<Response>,
    repeat_at: u64,
}

/// Describes the machine with this index.
pub(super) fn provision(index: usize, version: Version, mode: Mode) -> Result<Host, Finding> {
    let mut seed = [0; 32];
    seed[..8].copy_from_slice(&(index as u64).to_be_bytes());
    let key = SigningKey::from_seed(&seed);
    let member = Member::new(key.verifying_key(), format!("member-{index}.invalid:1"))
        .map_err(|error| FailureKind::Cluster.because(error.to_string()))?;
    Ok(Host::new(key, member, version, mode))
}

impl World {
    pub(super) fn start(&mut self, index: usize, recovery: Option<Recovery>) -> Result<(), Finding> {
        let mut cluster = self.cluster.clone();
        if let Some(proof) = &self.clients.proof
            && self.random.one_in(2)
        {
            cluster.learn(proof).map_err(|error| FailureKind::Cluster.because(error.to_string()))?;
        }
        #[cfg(test)]
        self.hosts[index].told.replace(cluster.known.clone());
        let host = &self.hosts[index];
        let peers = self.present().into_iter().map(|peer| self.hosts[peer].member.clone());
        let mut builder = peers.fold(Builder::new(DIRECTORY, host.key.clone(), &cluster), Builder::peer);
        // With the default, no snapshot would be stored for thousands of batches.
        builder.journal_bytes = self.random.pick(&[0, 0, 600_000]).unwrap_or(0);
        builder.recovery = recovery;
        #[cfg(test)]
        self.customers.configure(index, &mut builder);
        let machine =
            if host.mode == Mode::Create { (self.ledger.initial)() } else { (host.version.blank)() };
        let new_id = DirectoryId((index as u128).to_be_bytes());
        let started = Process::start(host, builder, machine, &self.clock, new_id);
        self.hosts[index].restart_at = None;
        match started {
            Ok(process) => self.hosts[index].process = Some(process),
            Err(exit) => self.on_exit(index, exit)?,
        }
        Ok(())
    }

    /// Restarts up to this many members with a version that they don't run yet.
    pub(super) fn upgrade(&mut self, version: Version, members: usize) -> Result<(), Finding> {
        self.ledger.add_version(version)?;
        for _ in 0..members {
            let mut others = self.present();
            others.retain(|host| self.hosts[*host].version.name != version.name);
            let Some(host) = self.random.pick(&others) else { break };
            self.hosts[host].version = version;
            self.crash(host, Some(self.now));
        }
        Ok(())
    }

    pub(super) fn begin_replacement(&mut self, old: usize, is_disk_lost: bool) -> Result<(), Finding> {
        if is_disk_lost {
            self.switch_off(old);
        }
        let new = self.hosts.len();
        self.hosts.push(provision(new, self.hosts[old].version, Mode::Join)?);
        self.replacement = Some(Replacement { old, new, requests: Vec::new(), repeat_at: self.now });
        self.start(new, None)
    }

    fn switch_off(&mut self, host: usize) {
        self.crash(host, None);
        self.hosts[host].is_gone = true;
    }

    /// Returns true if a member reports that it can't catch up, and all others that it knows are replaced or faulty.
    fn is_stranded(&self, host: usize) -> bool {
        let Some(process) = self.hosts[host].ready() else { return false };
        let is_helpful = |other: &Host| {
            other.member != self.hosts[host].member
                && !other.is_gone
                && !other.is_liar
                && process.contacts.borrow().contains_key(&other.member.key)
        };
        !self.hosts.iter().any(is_helpful)
            && process.driver.status().problems.contains(&Problem::StalledTransfer)
    }

    /// Restarts the members whose time has come, and pursues the replacement.
    pub(super) fn operate(&mut self) -> Result<(), Finding> {
        for host in self.present() {
            if self.hosts[host].restart_at.is_some_and(|at| at <= self.now) {
                self.start(host, None)?;
            } else if self.is_stranded(host) {
                // The next start names the current members.
                self.crash(host, Some(self.now));
            }
        }
        let Some(mut replacement) = self.replacement.take() else { return Ok(()) };
        if self.hosts[replacement.new].votes() {
            self.switch_off(replacement.old);
            return Ok(());
        }
        if replacement.repeat_at <= self.now {
            replacement.repeat_at = self.now + REPEAT;
            replacement.requests.clear();
            for host in self.present() {
                if self.hosts[host].votes() {
                    let [old, new] = [replacement.old, replacement.new].map(|host| &self.hosts[host].member);
                    let request = Request::replacement(old.key, new.clone());
                    replacement.requests.push(self.request(host, request));
                }
            }
        }
        self.replacement = Some(replacement);
        Ok(())
    }
}
