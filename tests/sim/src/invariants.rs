//! Invariants, which must hold after every step. Each has its own file, with its source.

mod admission;
mod agreement;
mod authentic;
mod certified;
mod clutter;
mod consistency;
mod conviction;
mod cosigned;
mod dates;
mod effort;
mod evidence;
mod histories;
mod lag;
mod lines;
mod liveness;
mod once;
mod portable;
mod receipts;
mod registry;
mod revival;
mod room;
mod sound;
mod tenure;
mod traffic;
mod votes;
mod waiting;
mod welcome;

use std::{collections::BTreeMap, fmt};

use jurat_council::CouncilHistory;
use jurat_crypto::Digest;
use jurat_log::{Checkpoint, LeafIndex, Note, Policy, Tree};
use jurat_member::{Core, Effects, Frame, Ledger as _};
use jurat_pbft::{Council, Epoch, ReplicaId, Signed, Statement};

use super::{plant::Tampered, process::Setting, verified::Verified};

/// A broken rule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The name of the rule.
    pub invariant: &'static str,
    /// A description of the violation.
    pub what: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.invariant, self.what)
    }
}

/// The verdict of an invariant on an event.
type Verdict = Result<(), String>;

/// The one log that all honest members must have: the first entry executed at each index, by its name.
#[derive(Default)]
pub(super) struct AgreedLog {
    pub(super) leaves: Vec<Digest>,
    pub(super) tree: Tree,
}

impl AgreedLog {
    pub(super) fn leaf(&self, index: u64) -> Option<&Digest> {
        self.leaves.get(usize::try_from(index).ok()?)
    }
}

/// The facts that all invariants may use.
pub(super) struct Facts<'a> {
    pub(super) setting: &'a Setting,
    pub(super) log: &'a AgreedLog,
    pub(super) history: &'a CouncilHistory,
    pub(super) verified: &'a Verified,
    pub(super) now: u64,
}

impl Facts<'_> {
    /// Returns the policy for a checkpoint's signatures, which has the members of its epoch.
    fn policy_of(&self, note: &Note) -> Result<Policy, String> {
        let checkpoint = Checkpoint::parse(note.text()).map_err(|error| error.to_string())?;
        let epoch = self.history.epoch_of(&checkpoint).map_err(|error| error.to_string())?;
        let policy = self.history.policy_of(epoch).map_err(|error| error.to_string())?;
        policy.ok_or_else(|| format!("nobody is known to have been in epoch {epoch}"))
    }

    /// Returns the checkpoint of a note that a quorum of its epoch has cosigned.
    fn certified(&self, note: &str) -> Result<Checkpoint, String> {
        self.verified.checkpoint(note, |note| self.policy_of(note))
    }

    /// Returns the epoch for which a statement is signed. While there is only one, no signature is checked.
    pub(super) fn epoch_of<S: Statement>(&self, signed: &Signed<S>) -> Result<Epoch, String> {
        if self.history.steps().is_empty() {
            return Ok(Epoch(0));
        }
        let mut councils = self.history.chain().councils().rev();
        let council = councils.find(|council| self.verified.is_signed(council, signed));
        let signer = signed.signer;
        council.map(Council::epoch).ok_or_else(|| format!("member {signer} signs for no council"))
    }
}

/// An honest member after a step.
pub(super) struct Stepped<'a> {
    pub(super) member: ReplicaId,
    pub(super) core: &'a Core<Tampered>,
    pub(super) effects: &'a Effects,
}

impl Stepped<'_> {
    /// Returns the checkpoint that the member has certified in this step, as it keeps it.
    fn certified_note(&self) -> Result<Option<Note>, String> {
        let Some(size) = self.effects.certified else { return Ok(None) };
        let kept = self.core.ledger().certified_from(size).map_err(|error| error.to_string())?;
        kept.map(|kept| Note::parse(kept.as_bytes())).transpose().map_err(|error| error.to_string())
    }
}

/// The work of an honest member on a frame from a traitor.
pub(super) struct Worked {
    pub(super) member: ReplicaId,
    pub(super) asker: ReplicaId,
    /// Number of memory allocations. Each signature check takes a few.
    pub(super) allocations: u64,
    /// Their total size, in bytes.
    pub(super) bytes: u64,
}

/// A receipt that an honest member gave to a client.
pub(super) struct Issued {
    pub(super) member: ReplicaId,
    pub(super) leaf: Digest,
    /// The leaf hash of the entry in the log, which is different if it was refused.
    pub(super) logged: Digest,
    /// The digest of the attested file; `None` if the entry is not an attestation or was refused.
    pub(super) file: Option<Digest>,
    pub(super) receipt: String,
}

/// A rule. It only sees honest members.
trait Invariant {
    /// The name in reports.
    fn name(&self) -> &'static str;

    /// Checks a member that has processed an event.
    fn stepped(&mut self, _: &Facts<'_>, _: &Stepped<'_>) -> Verdict {
        Ok(())
    }

    /// Checks a frame that a member has sent.
    fn sent(&mut self, _: &Facts<'_>, _from: ReplicaId, _: &Frame) -> Verdict {
        Ok(())
    }

    /// Checks a member's work on a traitor's frame.
    fn worked(&mut self, _: &Facts<'_>, _: &Worked) -> Verdict {
        Ok(())
    }

    /// Checks the number of bytes that a member has sent to a traitor.
    fn answered(&mut self, _: &Facts<'_>, _from: ReplicaId, _to: ReplicaId, _bytes: u64) -> Verdict {
        Ok(())
    }

    /// Checks a member that has started from its disk.
    fn started(&mut self, _: &Facts<'_>, _: ReplicaId, _: &Core<Tampered>) -> Verdict {
        Ok(())
    }

    /// Checks a receipt that a client got.
    fn issued(&mut self, _: &Facts<'_>, _: &Issued) -> Verdict {
        Ok(())
    }

    /// Checks the running members at the end.
    fn ended(&mut self, _: &Facts<'_>, _: &[&Core<Tampered>]) -> Verdict {
        Ok(())
    }
}

/// All invariants of a history.
pub(super) struct Invariants(Vec<Box<dyn Invariant>>);

impl Invariants {
    pub(super) fn new() -> Self {
        Self(vec![
            Box::new(agreement::Agreement::default()),
            Box::new(authentic::Authentic),
            Box::new(consistency::Consistency),
            Box::new(once::Once::default()),
            Box::new(conviction::Conviction::default()),
            Box::new(votes::Votes::default()),
            Box::new(cosigned::Cosigned::default()),
            Box::new(registry::Registry::default()),
            Box::new(evidence::Evidence),
            Box::new(lines::Lines),
            Box::new(certified::Certified),
            Box::new(receipts::Receipts::default()),
            Box::new(clutter::Clutter),
            Box::new(effort::Effort::default()),
            Box::new(traffic::Traffic::default()),
            Box::new(admission::Admission::default()),
            Box::new(room::Room),
            Box::new(tenure::Tenure::default()),
            Box::new(welcome::Welcome),
            Box::new(lag::Lag::default()),
            Box::new(dates::Dates::default()),
            Box::new(portable::Portable),
        ])
    }

    /// Returns an empty set, which takes the place of the others while they are asked.
    pub(super) const fn none() -> Self {
        Self(Vec::new())
    }

    fn all(&mut self, mut ask: impl FnMut(&mut dyn Invariant) -> Verdict) -> Result<(), Violation> {
        for invariant in &mut self.0 {
            let name = invariant.name();
            ask(invariant.as_mut()).map_err(|what| Violation { invariant: name, what })?;
        }
        Ok(())
    }

    pub(super) fn stepped(&mut self, facts: &Facts<'_>, stepped: &Stepped<'_>) -> Result<(), Violation> {
        self.all(|invariant| invariant.stepped(facts, stepped))
    }

    pub(super) fn sent(
        &mut self,
        facts: &Facts<'_>,
        from: ReplicaId,
        frame: &Frame,
    ) -> Result<(), Violation> {
        self.all(|invariant| invariant.sent(facts, from, frame))
    }

    pub(super) fn worked(&mut self, facts: &Facts<'_>, worked: &Worked) -> Result<(), Violation> {
        self.all(|invariant| invariant.worked(facts, worked))
    }

    pub(super) fn answered(
        &mut self,
        facts: &Facts<'_>,
        from: ReplicaId,
        to: ReplicaId,
        bytes: u64,
    ) -> Result<(), Violation> {
        self.all(|invariant| invariant.answered(facts, from, to, bytes))
    }

    pub(super) fn started(
        &mut self,
        facts: &Facts<'_>,
        member: ReplicaId,
        core: &Core<Tampered>,
    ) -> Result<(), Violation> {
        self.all(|invariant| invariant.started(facts, member, core))
    }

    pub(super) fn issued(&mut self, facts: &Facts<'_>, issued: &Issued) -> Result<(), Violation> {
        self.all(|invariant| invariant.issued(facts, issued))
    }

    pub(super) fn ended(&mut self, facts: &Facts<'_>, cores: &[&Core<Tampered>]) -> Result<(), Violation> {
        self.all(|invariant| invariant.ended(facts, cores))
    }
}

pub(super) use authentic::forgery;
pub(super) use histories::shown;
pub(super) use liveness::Liveness;
pub(super) use revival::Revival;
pub(super) use sound::{refused_to_start, stopped};
pub(super) use waiting::Waiting;

/// Sums within a second, for each pair of members.
#[derive(Default)]
struct PerSecond(BTreeMap<(ReplicaId, ReplicaId), (u64, u64)>);

impl PerSecond {
    /// Adds an amount. Returns the sum of the current second.
    fn add(&mut self, now: u64, pair: (ReplicaId, ReplicaId), amount: u64) -> u64 {
        let (second, sum) = self.0.entry(pair).or_default();
        if *second != now / 1_000 {
            (*second, *sum) = (now / 1_000, 0);
        }
        *sum += amount;
        *sum
    }
}

/// Returns the index of an entry in a member's log.
fn index_of(core: &Core<Tampered>, leaf: &Digest) -> Result<Option<LeafIndex>, String> {
    core.ledger().ledger.reader().index_of(leaf).map_err(|error| error.to_string())
}
