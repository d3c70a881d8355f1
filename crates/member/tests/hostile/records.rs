//! Short operations with many records of standing: their payer is charged, and a batch has only one.

use jurat_council::internal::standing_subject;
use jurat_crypto::{Digest, KeyUse, SigningKey};
use jurat_log::Entry;
use jurat_member::{CheckedEntry, Core, Event, Keys, Ledger as _, Limits, Sealed, internal::Denial};
use jurat_pbft::{BatchTime, Config, Now};
use jurat_trust::{
    Act, KeySet, KeyStanding, MILLIS_PER_DAY, Name, OrderedTime, Registration, RevocationTerms, Rotation,
    RulesVersion, Settings,
    internal::{Payer, Topic, WriterMode, WriterPolicy},
};
use proptest::{collection::vec, prelude::*, sample::Index};

use crate::hostile::{
    admission::{operation, operation_in},
    ledger::MemoryLedger,
    net::{Net, START, commitment},
    support,
};

const ALLOWANCE: u64 = 8_000;
/// Size that no record of a key exceeds in these tests, in bytes.
const RECORD_BYTES: u64 = 200;
const STRANGER: &str = "fed:x";
const FOUNDER: &str = "fed:node-1";

fn key(number: u64) -> SigningKey {
    SigningKey::from_seed(Digest::of(&number.to_be_bytes()).as_bytes())
}

fn theft_of(key: &SigningKey, since: u64) -> Act {
    RevocationTerms::new(Some(OrderedTime(since)), true).revoke(key.verifying_key())
}

/// A log with one member and limited writers, and a federation whose attestors rotate their keys.
struct Log {
    core: Core<MemoryLedger>,
    now: u64,
    federation: &'static str,
    admin: SigningKey,
    sequence: u64,
    /// The keys of each attestor, oldest first.
    chains: Vec<Vec<SigningKey>>,
}

impl Log {
    fn new(federation: &'static str) -> Self {
        let writers = WriterPolicy {
            mode: WriterMode::Limited,
            free_text: true,
            strangers: ALLOWANCE,
            federations: ALLOWANCE,
        };
        let genesis = support::genesis(1).with_rules_version(RulesVersion::FIFTH).with_writers(writers);
        let limits =
            Limits { consensus: Config { max_batch_bytes: 2_000, ..Config::default() }, ..Limits::default() };
        let keys = Keys { seed: support::seed(1) };
        let core =
            Core::recover(genesis, limits, &keys, MemoryLedger::new(), None, [], Now::default()).unwrap();
        let admin = if federation == FOUNDER { keys.seed.signing_key(KeyUse::Link) } else { key(0) };

        let mut log = Self { core, now: 0, federation, admin, sequence: 0, chains: Vec::new() };
        if federation == STRANGER {
            let admin = KeySet::new([log.admin.verifying_key()], 1).unwrap();
            let settings = Settings::new(Name::new("x").unwrap());
            let registration =
                log.by_admin(Act::Register(Registration { admin, teams: Vec::new(), settings }));
            log.submit(vec![registration]);
        }
        log.enrol();
        log
    }

    fn sign(&mut self, act: Act, keys: &[SigningKey]) -> CheckedEntry {
        self.sequence += 1;
        operation_in(self.core.genesis().network(), self.federation, self.sequence, act, keys)
    }

    fn by_admin(&mut self, act: Act) -> CheckedEntry {
        let admin = self.admin.clone();
        self.sign(act, &[admin])
    }

    fn charged(&self) -> u64 {
        let payers = [Payer::Strangers, Payer::Guests, Payer::Admins(0), Payer::Federation(0)];
        payers.iter().map(|payer| self.core.door().taken(*payer, START + self.now)).sum()
    }

    /// Submits entries at once. Returns the bytes that they add to the log, and checks that all of these are charged.
    fn submit(&mut self, entries: Vec<CheckedEntry>) -> u64 {
        let (before, mut logged) = (self.charged(), 0);
        let mut events = vec![Event::Submitted(entries)];
        while let Some(event) = events.pop() {
            self.now += 10;
            self.core.step(Now { elapsed: self.now, wall: BatchTime(START + self.now) }, event);
            let effects = self.core.take_effects();
            assert_eq!(effects.halt, None);
            for leaf in effects.executed.iter().flat_map(|(leaves, _)| leaves) {
                let entry = self.core.ledger().entry(leaf).unwrap().unwrap();
                if !matches!(Entry::decode(&entry.0), Ok(Entry::OrderedTime(_))) {
                    logged += entry.0.len() as u64;
                }
            }
            for sealed in effects.sealed {
                if let Sealed::Back(event) = sealed {
                    events.push(event);
                }
            }
            if events.is_empty() && self.core.view().waiting_entries > 0 {
                events.push(Event::Tick);
            }
        }
        assert_eq!(self.charged() - before, logged);
        logged
    }

    fn is_in_use(&self, key: &SigningKey) -> bool {
        self.core.registry().key_standing(&key.verifying_key()) == KeyStanding::InUse
    }

    fn enrol(&mut self) {
        self.now += MILLIS_PER_DAY;
        let new = key(self.sequence + 1);
        let signers = [self.admin.clone(), new.clone()];
        let entry = self.sign(Act::AddAttestors { keys: vec![new.verifying_key()] }, &signers);
        self.submit(vec![entry]);
        assert!(self.is_in_use(&new));
        self.chains.push(vec![new]);
    }

    /// Rotates an attestor's key once a day, with a long grace period.
    fn rotate(&mut self, attestor: usize, days: u64) {
        for _ in 0..days {
            self.now += MILLIS_PER_DAY;
            let (old, new) = (self.chains[attestor].last().unwrap().clone(), key(self.sequence + 1));
            let grace_until = OrderedTime(START + self.now).plus_days(300);
            let rotation = Rotation { old: old.verifying_key(), new: new.verifying_key(), grace_until };
            let entry = self.sign(Act::RotateKey(rotation.into()), &[old, new.clone()]);
            self.submit(vec![entry]);
            if self.is_in_use(&new) {
                self.chains[attestor].push(new);
            }
        }
    }

    /// Returns a revocation that changes the records of a chain, however often it is repeated.
    fn revocation(&mut self, key: &SigningKey, has_successors: bool) -> CheckedEntry {
        let sooner = OrderedTime(START + self.now + 100 * MILLIS_PER_DAY - 100_000 * self.sequence);
        self.by_admin(if has_successors {
            theft_of(key, START + self.sequence)
        } else {
            Act::RevokeKey { key: key.verifying_key(), grace_until: sooner }
        })
    }
}

#[derive(Clone, Debug)]
enum Step {
    Enrol,
    Rotate { attestor: Index, days: u64 },
    Revoke { attestor: Index, key: Index, has_successors: bool, rounds: usize, at_once: usize },
}

fn steps() -> impl Strategy<Value = Step> {
    let revoke = (any::<(Index, Index, bool)>(), 1..8_usize, 1..5_usize).prop_map(
        |((attestor, key, has_successors), rounds, at_once)| Step::Revoke {
            attestor,
            key,
            has_successors,
            rounds,
            at_once,
        },
    );
    prop_oneof![
        1 => Just(Step::Enrol),
        2 => (any::<Index>(), 1..25_u64).prop_map(|(attestor, days)| Step::Rotate { attestor, days }),
        3 => revoke,
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    /// [`Log::submit`] compares the bytes logged with the bytes charged.
    #[test]
    fn all_logged_bytes_are_charged_and_a_burst_logs_one_chain(is_known: bool, steps in vec(steps(), 10..30)) {
        let mut log = Log::new(if is_known { FOUNDER } else { STRANGER });
        log.rotate(0, 20);
        for step in steps {
            match step {
                Step::Enrol => log.enrol(),
                Step::Rotate { attestor, days } => log.rotate(attestor.index(log.chains.len()), days),
                Step::Revoke { attestor, key, has_successors, rounds, at_once } => {
                    let chain = attestor.get(&log.chains).clone();
                    for _ in 0..rounds {
                        let is_spent = log.core.door().taken(Payer::Strangers, START + log.now) >= ALLOWANCE;
                        let is_repeat = !chain.iter().any(|key| log.is_in_use(key));
                        let burst = (0..at_once).map(|_| log.revocation(key.get(&chain), has_successors)).collect();
                        let logged = log.submit(burst);
                        let most = if is_spent && is_repeat { 0 } else { RECORD_BYTES * (1 + chain.len() as u64) };
                        prop_assert!(logged <= most, "{logged} bytes for {} keys", chain.len());
                    }
                }
            }
        }
    }
}

#[test]
fn a_first_revocation_gets_in_after_repeated_ones_have_spent_the_allowance() {
    let mut log = Log::new(STRANGER);
    log.enrol();
    log.enrol();
    log.rotate(1, 1);
    log.rotate(0, 70);
    let [long, short, single] = [0, 1, 2].map(|attestor| log.chains[attestor].clone());

    let first = log.revocation(&long[0], true);
    assert!(log.submit(vec![first]) > ALLOWANCE + 2_000);
    let repeat = log.revocation(&long[0], true);
    assert_eq!(log.submit(vec![repeat]), 0);
    assert!(matches!(log.core.take_denied()[..], [(_, Denial::Spent { .. })]));

    for chain in [short, single] {
        let first = log.revocation(&chain[0], true);
        log.submit(vec![first]);
        assert!(!log.is_in_use(chain.last().unwrap()));
    }
}

#[test]
fn repeated_revocations_leave_a_place_for_a_first_one() {
    let mut log = Log::new(FOUNDER);
    log.enrol();
    let [revoked, in_use] = [0, 1].map(|attestor| log.chains[attestor][0].clone());
    let first = log.revocation(&revoked, true);
    log.submit(vec![first]);

    let burst = [&revoked, &revoked, &in_use].map(|key| log.revocation(key, true));
    log.submit(burst.to_vec());
    assert_eq!(log.core.take_denied(), [(*burst[1].leaf(), Denial::RevocationWaits)]);
    assert!(!log.is_in_use(&in_use));
}

#[test]
fn operations_do_not_read_the_start_of_the_records_again() {
    let mut log = Log::new(STRANGER);
    let reads = |log: &Log| log.core.ledger().reads.borrow()[&standing_subject(&Topic::Start)];
    let before = reads(&log);
    log.rotate(0, 3);
    assert_eq!((log.chains[0].len(), reads(&log)), (4, before));
}

fn chain_revocations(net: &Net, count: u64) -> Vec<CheckedEntry> {
    (1..=count).map(|number| operation(net, STRANGER, number, theft_of(&key(1), number), &[key(0)])).collect()
}

#[test]
fn a_primary_orders_one_chain_revocation_in_a_batch() {
    for (count, executed) in [(1, 1), (2, 0)] {
        let mut net = Net::new(0, 1);
        let batch = [chain_revocations(&net, count), vec![commitment(0)]].concat();
        net.propose(&[1, 2, 3], 1, &batch);
        net.run(10);
        assert_eq!(net.cores[&1].replica().executed().0, executed);
    }

    let mut net = Net::new(3, 1);
    let revocations = chain_revocations(&net, 5);
    net.hand_in(&[0, 1, 2], &revocations);
    net.run(500);
    assert!(revocations.iter().all(|entry| net.is_logged(entry)));
    assert_eq!((net.cores[&1].replica().executed().0, net.view()), (5, 0));
}
