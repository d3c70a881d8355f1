//! Rebuilding the registry from a log. Every entry is checked against the checkpoint, the signatures and rights
//! of every operation are judged again, including those of refused ones, and the result is compared with the
//! one that the council certified.

mod erasures;

use std::sync::Arc;

use jurat_council::{CouncilHistory, OrderRefusal, judge_attestation, judge_evidence, judge_subjects};
use jurat_crypto::KeyCache;
use jurat_log::{
    Attestation, BatchStamp, Entry, OpaqueOperation, Redaction, RefusedEntry, SearchTerm,
    validate_attestation,
};
use jurat_pbft::{Epoch, Sequence};
use jurat_trust::{OrderedTime, Registry, RulesVersion, SignedOperation};

use crate::{
    Anchor, Failure,
    rules::{
        advice::Advice,
        keys::{
            replayed::{ReplayRefusal, Replayed},
            standings::Standings,
        },
    },
    source::tiles::OpenedLog,
};

impl Replayed {
    /// Reads a whole log, which the anchor's signers must have certified, and shows each entry to `visit`.
    pub fn of(
        opened: &OpenedLog,
        anchor: &Anchor,
        history: &CouncilHistory,
        visit: &mut dyn FnMut(u64, &[u8]),
    ) -> Result<Self, Failure> {
        if !anchor.endorse(&opened.note)?.0.extensions_agreed {
            return Err(Failure::Rejected(format!(
                "the policy proves nothing about the registry: that takes cosignatures (type 0x04) by a quorum of the \
                 council's own members; use the council's policy, or {}",
                Advice::UseHistory
            )));
        }
        let stamp =
            BatchStamp::of(&opened.checkpoint).map_err(|error| Failure::CheckFailed(error.to_string()))?;
        let stamp = stamp.ok_or_else(|| {
            Failure::Rejected(
                "the checkpoint certifies no registry: this is not the log of a Jurat council".into(),
            )
        })?;
        let began = history.genesis().registry().map_err(|error| Failure::CheckFailed(error.to_string()))?;
        let mut fold = Fold::new(began, history);
        for index in 0..opened.bundles() {
            let first = index * jurat_log::TILE_WIDTH as u64;
            for (place, entry) in (first..).zip(opened.bundle(index)?) {
                visit(place, &entry);
                fold.take_item(opened, place, &entry)?;
                if stamp.epoch > history.epoch().0 && fold.registry.version() >= RulesVersion::FOURTH {
                    return Err(Failure::Incomplete(format!(
                        "the log is in epoch {}, and the council's history ends in epoch {}: the registry's votes depend \
                         on it, so give a newer council.json",
                        stamp.epoch,
                        history.epoch()
                    )));
                }
                // The old rules would misjudge the following entries, and call an honest log false.
                if let Some(rules) = fold.registry.later_rules() {
                    return Err(Failure::Unsupported(format!(
                        "the log adopted version {rules} of the registry's rules, which this program doesn't know: \
                         install a newer one"
                    )));
                }
            }
        }
        let Fold { mut registry, operations, batch, refusals, refused, withheld, standings, .. } = fold;
        if !standings.due.is_empty() {
            return Err(erasures::mismatch(
                withheld.as_ref(),
                "the log ends before a record of standing that is due".into(),
            ));
        }
        if batch.is_some_and(|(sequence, _)| sequence > stamp.sequence) {
            return Err(Failure::CheckFailed(
                "the log has operations of later batches than its checkpoint's".into(),
            ));
        }
        // A checkpoint that ends an epoch contains the change, so the next council holds the seats.
        let changes = history.steps().iter().filter(|step| step.size <= opened.checkpoint.size()).count();
        registry.set_roster(history.roster(Epoch(changes as u64)));
        registry
            .advance(OrderedTime(stamp.time.0))
            .map_err(|error| Failure::CheckFailed(format!("the checkpoint's time: {error}")))?;
        let checkpoint = opened.checkpoint.clone();
        Ok(Self { registry, checkpoint, stamp, operations, refusals, refused, withheld, standings })
    }

    /// Compares the result with the certified one.
    pub fn confirm(&self) -> Result<(), Failure> {
        let (digest, certified) = (self.digest(), self.stamp.registry);
        if digest == certified {
            return Ok(());
        }
        Err(erasures::mismatch(
            self.withheld.as_ref(),
            format!(
                "the registry that follows from the log has digest {digest}, the council certified {certified}: \
             keep the log and ask the council's members"
            ),
        ))
    }
}

/// A registry that is being rebuilt.
struct Fold<'h> {
    attestors: KeyCache,
    registry: Registry,
    /// The history of the council, by which evidence is judged.
    history: &'h CouncilHistory,
    /// Sequence and time of the batch to which the next operations belong.
    batch: Option<(u64, OrderedTime)>,
    /// Index of that batch's first entry.
    batch_start: u64,
    operations: u64,
    refusals: Vec<ReplayRefusal>,
    refused: u64,
    withheld: Option<Redaction>,
    standings: Standings,
}

/// Maximum number of refusals that are reported with their reasons; the others are only counted.
const MAX_REFUSALS: usize = 100;

impl<'h> Fold<'h> {
    fn new(registry: Registry, history: &'h CouncilHistory) -> Self {
        Self {
            attestors: KeyCache::new(),
            registry,
            history,
            batch: None,
            batch_start: 0,
            operations: 0,
            refusals: Vec::new(),
            refused: 0,
            withheld: None,
            standings: Standings::default(),
        }
    }

    fn take(&mut self, index: u64, entry: &[u8]) -> Result<(), String> {
        match Entry::decode_with(entry, &mut self.attestors).map_err(|error| error.to_string())? {
            Entry::OrderedTime(ordered) => {
                if self.batch.is_some_and(|(sequence, _)| sequence >= ordered.sequence) {
                    return Err(format!("sequence {} does not follow the one before", ordered.sequence));
                }
                let time = OrderedTime(ordered.time.0);
                self.registry.advance(time).map_err(|error| error.to_string())?;
                self.batch = Some((ordered.sequence, time));
                self.batch_start = index;
                self.standings.after_time(
                    &mut self.registry,
                    self.history,
                    Sequence(ordered.sequence),
                    index,
                );
            }
            Entry::RegistryOperation(operation) => {
                self.apply(index, &operation)?
                    .map_err(|error| format!("an operation that the registry refuses: {error}"))?;
                self.operations += 1;
            }
            Entry::Attestation(attestation) => {
                // The registry has the time of the last batch with operations, so the attestation's own can
                // only be later.
                self.judge(&attestation)
                    .map_err(|error| format!("an attestation that the registry refuses: {error}"))?;
            }
            Entry::Refused(refused) => {
                let verdict = match refused {
                    RefusedEntry::RegistryOperation(operation) => self.apply(index, &operation)?.err(),
                    RefusedEntry::Attestation(attestation) => self.judge(&attestation).err(),
                };
                let reason =
                    verdict.ok_or("it is marked as refused, but the registry accepts it")?.to_string();
                self.note_refusal(index, reason);
            }
            Entry::Erasure(erasure) => self.check_decision(&erasure)?,
            Entry::Standing(_) => {
                return Err("a record of standing that does not follow from the registry".into());
            }
            Entry::PrivateCommitment(_) | Entry::CouncilChange(_) => {}
        }
        Ok(())
    }

    fn note_refusal(&mut self, index: u64, reason: String) {
        self.refused += 1;
        if self.refusals.len() < MAX_REFUSALS {
            self.refusals.push(ReplayRefusal { index, reason });
        }
    }

    /// Lets the registry judge an operation. The outer error concerns its bytes and signatures.
    fn apply(&mut self, index: u64, operation: &OpaqueOperation) -> Result<Result<(), OrderRefusal>, String> {
        let (sequence, time) = self.batch.ok_or("an operation with no time before it")?;
        let signed = SignedOperation::decode(operation.as_bytes()).map_err(|error| error.to_string())?;
        let checked = signed.verify(self.registry.network()).map_err(|error| error.to_string())?;
        let checked = judge_evidence(&Arc::new(checked), self.history, Sequence(sequence));
        let occasion = self.registry.occasion(index);
        let applied = self.registry.apply(&checked, time);
        if applied.is_ok() {
            self.standings.after_operation(&self.registry, checked.operation(), occasion);
        }
        Ok(applied.map(drop).map_err(OrderRefusal::from))
    }

    fn judge(&self, attestation: &Attestation) -> Result<(), OrderRefusal> {
        judge_attestation(&self.registry, attestation.attestor().key(), || {
            let statement = validate_attestation(attestation)?;
            statement.check_findable()?;
            let subjects = statement.subjects().iter().filter_map(jurat_log::Subject::sha256);
            judge_subjects(&self.registry, &subjects.map(SearchTerm::Subject).collect::<Vec<_>>())
        })
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::Digest;
    use std::sync::LazyLock;

    use jurat_council::{Genesis, Member, MemberName};
    use jurat_crypto::{NetworkId, Seed, SigningKey};
    use jurat_log::{OpaqueOperation, Origin, UnixMillis};
    use jurat_trust::{Act, FederationId, Operation};

    use super::*;

    const NETWORK: NetworkId = NetworkId(Digest::from_bytes([7; 32]));

    /// Nobody is accused in these tests, so any council will do.
    static HISTORY: LazyLock<CouncilHistory> = LazyLock::new(|| {
        let origin = Origin::new("log.example/council").unwrap();
        let name = MemberName::new("lab").unwrap();
        let member = Member::of_seed(name, &origin, &Seed::from_bytes([1; 32])).unwrap();
        CouncilHistory::new(Genesis::founded_with(RulesVersion::FIRST, origin, vec![member]).unwrap())
            .unwrap()
    });

    fn fold() -> Fold<'static> {
        let (id, key) = (FederationId::new("fed:lab").unwrap(), key().verifying_key());
        Fold::new(Registry::founded_with(RulesVersion::FIRST, NETWORK, [(id, key)]).unwrap(), &HISTORY)
    }

    fn key() -> SigningKey {
        SigningKey::from_seed(&[1; 32])
    }

    fn time(sequence: u64, millis: u64) -> Vec<u8> {
        Entry::OrderedTime(jurat_log::OrderedTime { sequence, time: UnixMillis(millis) }).encode()
    }

    fn operation(sequence: u64, network: NetworkId) -> Vec<u8> {
        let team = jurat_trust::TeamId::new(format!("team-{sequence}")).unwrap();
        let member = SigningKey::from_seed(&[u8::try_from(sequence).unwrap() + 1; 32]);
        let keys = jurat_trust::KeySet::new([member.verifying_key()], 1).unwrap();
        let act = Act::AddTeam(jurat_trust::NewTeam { id: team, keys });
        let operation = Operation { federation: FederationId::new("fed:lab").unwrap(), sequence, act };
        let mut signed = SignedOperation::new(operation).unwrap();
        signed.sign(&key(), network).unwrap();
        signed.sign(&member, network).unwrap();
        Entry::RegistryOperation(OpaqueOperation::new(signed.encode()).unwrap()).encode()
    }

    /// Returns the result of the last of these entries.
    fn last(entries: &[Vec<u8>]) -> Result<(u64, u64), String> {
        let (mut fold, mut outcome) = (fold(), Ok(()));
        for entry in entries {
            assert_eq!(outcome, Ok(()));
            outcome = fold.take(0, entry);
        }
        outcome.map(|()| (fold.operations, fold.refused))
    }

    #[test]
    fn operations_follow_the_time_at_which_they_were_ordered() {
        let (first, second) = (operation(1, NETWORK), operation(2, NETWORK));
        assert_eq!(last(&[time(3, 10), first.clone(), second.clone()]), Ok((2, 0)));
        assert_eq!(last(&[time(3, 10), first.clone(), time(4, 10), second.clone()]), Ok((2, 0)));
        let refused = jurat_log::refused_form;
        let marked = [time(3, 10), second.clone(), refused(first.clone())];
        assert_eq!(last(&marked), Ok((1, 1)), "its sequence is stale");
        for (entries, reason) in [
            (vec![first.clone()], "an operation with no time before it"),
            (vec![time(3, 10), time(3, 11)], "sequence 3 does not follow the one before"),
            (vec![time(3, 10), time(4, 9)], "ordered time can't go back"),
            (vec![time(3, 10), first.clone(), first.clone()], "an operation that the registry refuses"),
            (vec![time(3, 10), refused(first.clone())], "it is marked as refused"),
            (vec![refused(first.clone())], "an operation with no time before it"),
            (vec![time(3, 10), operation(1, NetworkId(Digest::of(b"another")))], "signature"),
            (vec![b"no entry".to_vec()], "version"),
        ] {
            let refused = last(&entries).unwrap_err();
            assert!(refused.contains(reason), "{refused}");
        }
    }
}
