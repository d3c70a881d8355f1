//! Short operations with many records of standing: their payer is charged, and a batch has only one.

use jurat_council::{Genesis, standing::standing_subject};
use jurat_crypto::{Digest, KeyUse, SigningKey};
use jurat_log::Entry;
use jurat_member::{CheckedEntry, Core, Denial, Event, Keys, Ledger as _, Limits, Sealed, Start};
use jurat_pbft::{BatchTime, Config, Now};
use jurat_trust::{
    Act, Action, ActionType, Description, Draft, ERASE, FederationId, KeySet, KeyStanding, MILLIS_PER_DAY,
    Name, NewTeam, OrderedTime, Registration, RevocationTerms, Rotation, RulesVersion, Settings, TeamId,
    WriterMode, WriterPolicy, quota::QuotaAccount, standing::Topic,
};
use proptest::{
    collection::vec,
    prelude::*,
    sample::{Index, select},
};

use crate::hostile::{
    admission::{operation, operation_in},
    ledger::MemoryLedger,
    net::{Net, START, attestation, commitment},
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
    RevocationTerms::at_once(Some(OrderedTime(since)), true).revoke(key.verifying_key())
}

fn genesis(members: u8) -> Genesis {
    let writers = WriterPolicy {
        mode: WriterMode::Limited,
        free_text: true,
        strangers: ALLOWANCE,
        federations: ALLOWANCE,
    };
    support::genesis(members).with_rules_version(RulesVersion::FIFTH).with_writers(writers)
}

fn limits() -> Limits {
    Limits { consensus: Config { max_batch_bytes: 2_000, ..Config::default() }, ..Limits::default() }
}

/// The bytes that entries have added to the log, and to the use of all allowances.
struct Cost {
    logged: u64,
    charged: u64,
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
        let keys = Keys { seed: support::seed(1) };
        let core = Core::recover(
            genesis(1),
            limits(),
            &keys,
            MemoryLedger::new(),
            None,
            [],
            Start::without_roll_call(Now::default()),
        )
        .unwrap();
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
        let payers = [
            QuotaAccount::Strangers,
            QuotaAccount::Guests,
            QuotaAccount::Admins(0),
            QuotaAccount::Federation(0),
        ];
        payers.iter().map(|payer| self.core.admission_policy().taken(*payer, START + self.now)).sum()
    }

    /// Submits entries, and checks that exactly what they log is charged.
    fn submit(&mut self, entries: Vec<CheckedEntry>) {
        let Cost { logged, charged } = self.execute(entries);
        assert_eq!(charged, logged);
    }

    /// Submits revocations a second after the last. They are also charged for the keys whose records stay the same.
    fn revoke(&mut self, entries: Vec<CheckedEntry>) -> Cost {
        self.now += 1_000;
        let cost = self.execute(entries);
        assert!(cost.charged >= cost.logged);
        cost
    }

    /// Submits entries at once.
    fn execute(&mut self, entries: Vec<CheckedEntry>) -> Cost {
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
        Cost { logged, charged: self.charged() - before }
    }

    fn works(&self, key: &SigningKey) -> bool {
        matches!(
            self.core.registry().key_standing(&key.verifying_key()),
            KeyStanding::InUse | KeyStanding::InGrace(_)
        )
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

    fn revocation(&mut self, key: &SigningKey, kind: Kind) -> CheckedEntry {
        let sooner = OrderedTime(START + self.now + 100 * MILLIS_PER_DAY - 100_000 * self.sequence);
        self.by_admin(match kind {
            Kind::NewDate => theft_of(key, START + self.sequence),
            Kind::SameDate => theft_of(key, START),
            Kind::SoonerGrace => RevocationTerms::GraceUntil(sooner).revoke(key.verifying_key()),
            Kind::AtOnce => RevocationTerms::at_once(None, false).revoke(key.verifying_key()),
        })
    }

    /// Revokes a key by its own signature, which is free once, and has one record.
    fn revoke_itself(&mut self, key: &SigningKey) {
        let act = RevocationTerms::at_once(None, false).revoke(key.verifying_key());
        let network = self.core.genesis().network();
        let entry = operation_in(network, "-", 0, act, std::slice::from_ref(key));
        let most = entry.bytes().0.len() as u64 + RECORD_BYTES;
        assert!(self.execute(vec![entry]).logged <= most);
    }

    fn add_team(&mut self) {
        let (id, new) = (TeamId::new(format!("t{}", self.sequence)).unwrap(), key(self.sequence + 1));
        let team = NewTeam { id, keys: KeySet::new([new.verifying_key()], 1).unwrap() };
        let signers = [self.admin.clone(), new];
        let entry = self.sign(Act::AddTeam(team), &signers);
        self.submit(vec![entry]);
    }

    /// Makes two decisions about the stranger, if there is one. Nobody pays for the one record of each.
    fn suspend_and_reinstate(&mut self) {
        let stranger = FederationId::new(STRANGER).unwrap();
        for action in [Action::Suspend(stranger.clone()), Action::Reinstate(stranger)] {
            let (text, expires) =
                (Description::new("x").unwrap(), OrderedTime(START + self.now).plus_days(1));
            let draft = Draft::new(
                TeamId::none(),
                vec![],
                action.action_type().unwrap(),
                text,
                action.payload(),
                expires,
            );
            self.sequence += 1;
            let (network, founder) =
                (self.core.genesis().network(), support::seed(1).signing_key(KeyUse::Link));
            let entry =
                operation_in(network, FOUNDER, self.sequence, Act::Propose(draft.unwrap()), &[founder]);
            let Cost { logged, charged } = self.execute(vec![entry]);
            assert!(logged <= charged + RECORD_BYTES, "{logged} {charged}");
            assert_eq!(logged > charged, self.federation == STRANGER);
        }
    }
}

/// The terms of a revocation.
#[derive(Clone, Copy, Debug)]
enum Kind {
    NewDate,
    SameDate,
    SoonerGrace,
    AtOnce,
}

#[derive(Clone, Debug)]
enum Step {
    Enrol,
    Rotate { attestor: Index, days: u64 },
    Revoke { attestor: Index, key: Index, kind: Kind, rounds: usize, at_once: usize },
    RevokeItself { attestor: Index, key: Index },
    AddTeam,
    Decide,
}

fn steps() -> impl Strategy<Value = Step> {
    let kinds = select(vec![Kind::NewDate, Kind::SameDate, Kind::SoonerGrace, Kind::AtOnce]);
    let revoke = (any::<(Index, Index)>(), kinds, 1..8_usize, 1..5_usize).prop_map(
        |((attestor, key), kind, rounds, at_once)| Step::Revoke { attestor, key, kind, rounds, at_once },
    );
    prop_oneof![
        1 => Just(Step::Enrol),
        2 => (any::<Index>(), 1..25_u64).prop_map(|(attestor, days)| Step::Rotate { attestor, days }),
        4 => revoke,
        1 => any::<(Index, Index)>().prop_map(|(attestor, key)| Step::RevokeItself { attestor, key }),
        1 => Just(Step::AddTeam),
        1 => Just(Step::Decide),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(10))]

    /// The methods of [`Log`] compare the bytes logged with the bytes charged.
    #[test]
    fn logged_bytes_are_charged_and_a_burst_logs_one_chain(is_known: bool, steps in vec(steps(), 20..40)) {
        let mut log = Log::new(if is_known { FOUNDER } else { STRANGER });
        log.rotate(0, 20);
        for step in steps {
            match step {
                Step::Enrol => log.enrol(),
                Step::Rotate { attestor, days } => log.rotate(attestor.index(log.chains.len()), days),
                Step::Revoke { attestor, key, kind, rounds, at_once } => {
                    let chain = attestor.get(&log.chains).clone();
                    for _ in 0..rounds {
                        let is_spent = log.core.admission_policy().taken(QuotaAccount::Strangers, START + log.now) >= ALLOWANCE;
                        let is_repeat = !chain.iter().any(|key| log.works(key));
                        let burst = (0..at_once).map(|_| log.revocation(key.get(&chain), kind)).collect();
                        let logged = log.revoke(burst).logged;
                        let records = (2 * at_once + chain.len()) as u64;
                        let most = if is_spent && is_repeat && !is_known { 0 } else { RECORD_BYTES * records };
                        prop_assert!(logged <= most, "{logged} bytes for {} keys", chain.len());
                    }
                }
                Step::RevokeItself { attestor, key } => log.revoke_itself(&key.get(attestor.get::<Vec<_>>(&log.chains)).clone()),
                Step::AddTeam => log.add_team(),
                Step::Decide => log.suspend_and_reinstate(),
            }
        }
        let dissolution = log.by_admin(Act::Dissolve);
        log.submit(vec![dissolution]);
    }
}

#[test]
fn a_strangers_revocation_with_the_same_date_pays_for_the_chain_and_waits_for_its_turn() {
    let mut log = Log::new(STRANGER);
    log.rotate(0, 70);
    let stolen = log.chains[0][0].clone();
    let [first, repeat] = [(); 2].map(|()| log.revocation(&stolen, Kind::SameDate));
    log.revoke(vec![first]);
    assert_eq!(log.execute(vec![repeat.clone()]).logged, 0);
    assert_eq!(log.core.take_denied(), [(*repeat.leaf(), Denial::PlaceTaken)]);

    log.now += MILLIS_PER_DAY;
    let Cost { logged, charged } = log.revoke(vec![repeat.clone()]);
    assert_eq!(logged, repeat.bytes().0.len() as u64);
    assert!(charged > 70 * RECORD_BYTES / 2, "{charged}");
}

#[test]
fn a_stolen_key_is_stopped_after_its_successor_has_revoked_itself_and_the_allowance_is_spent() {
    for kind in [Kind::NewDate, Kind::AtOnce] {
        let mut log = Log::new(STRANGER);
        log.enrol();
        log.rotate(1, 1);
        let (other, [stolen, successor]) =
            (log.chains[0][0].clone(), [0, 1].map(|at| log.chains[1][at].clone()));
        log.revoke_itself(&successor);
        while log.core.take_denied().is_empty() {
            let repeat = log.revocation(&other, Kind::NewDate);
            log.revoke(vec![repeat]);
        }
        // Whatever is left of the allowance is less than a revocation.
        assert!(log.works(&stolen));
        let first = log.revocation(&stolen, kind);
        log.revoke(vec![first]);
        assert!(!log.works(&stolen));
    }
}

/// A member of an earlier release counts no records, and would wait for its clients' entries until midnight.
#[test]
fn records_close_the_admission_policy_to_clients_but_not_to_other_members() {
    let mut net = Net::with_genesis(&genesis(4), 3, 1, limits());
    let admin = KeySet::new([key(0).verifying_key()], 1).unwrap();
    let settings = Settings::new(Name::new("x").unwrap());
    let register = Act::Register(Registration { admin, teams: Vec::new(), settings });
    let enrol = Act::AddAttestors { keys: vec![key(1).verifying_key()] };
    let mut entries = vec![
        operation(&net, STRANGER, 1, register, &[key(0)]),
        operation(&net, STRANGER, 1, enrol, &[key(0), key(1)]),
    ];
    entries.extend(chain_revocations(&net, 45).into_iter().skip(1));
    for part in entries.chunks(2) {
        net.hand_in(&[0, 1, 2], part);
        net.run(30);
    }
    assert!(
        net.cores[&1].admission_policy().taken(QuotaAccount::Strangers, START + net.now) > ALLOWANCE + 2_000
    );

    let [of_client, of_member] = [0, 1].map(|number| attestation(number, 10));
    net.submit(1, &of_client);
    net.hand_in(&[0, 1, 2], std::slice::from_ref(&of_member));
    net.run(100);
    assert_eq!((net.is_logged(&of_client), net.is_logged(&of_member), net.view()), (false, true, 0));
}

#[test]
fn a_primary_orders_one_erasure_in_a_batch() {
    for (count, executed) in [(1, 1), (2, 0)] {
        let mut net = Net::new(0, 1);
        let erasure = |number| {
            let (action, text) = (ActionType::new(ERASE).unwrap(), Description::new("x").unwrap());
            let draft =
                Draft::new(TeamId::none(), vec![], action, text, vec![], OrderedTime(START).plus_days(1));
            operation(&net, STRANGER, number, Act::Propose(draft.unwrap()), &[key(0)])
        };
        let batch: Vec<_> = (1..=count).map(erasure).collect();
        net.propose(&[1, 2, 3], 1, &batch);
        net.run(10);
        assert_eq!(net.cores[&1].replica().executed().0, executed);
    }
}

#[test]
fn a_member_has_no_more_chain_revocations_waiting_than_a_primary_can_order() {
    let mut net = Net::new(3, 1);
    let revocations = chain_revocations(&net, 100);
    net.hand_in(&[0, 1, 2], &revocations);
    net.run(500);
    assert_eq!((net.cores[&1].replica().executed().0, net.cores[&1].view().waiting_entries), (32, 0));
}

#[test]
fn strangers_leave_a_place_for_a_known_federation() {
    let mut log = Log::new(FOUNDER);
    let stolen = log.chains[0][0].clone();
    let network = log.core.genesis().network();
    let mut burst = Vec::new();
    for number in 0..17 {
        let (id, [admin, attestor]) =
            (format!("fed:s{number}"), [1_000, 2_000].map(|base| key(base + number)));
        let (admins, settings) =
            (KeySet::new([admin.verifying_key()], 1).unwrap(), Settings::new(Name::new("x").unwrap()));
        let register = Act::Register(Registration { admin: admins, teams: Vec::new(), settings });
        let enrol = Act::AddAttestors { keys: vec![attestor.verifying_key()] };
        let (theft, keys) = (theft_of(&attestor, START), [admin, attestor]);
        log.now += MILLIS_PER_DAY;
        log.submit(vec![operation_in(network, &id, 1, register, &keys[..1])]);
        log.submit(vec![operation_in(network, &id, 1, enrol, &keys)]);
        burst.push(operation_in(network, &id, 2, theft, &keys[..1]));
    }
    burst.push(log.revocation(&stolen, Kind::NewDate));
    log.execute(burst.clone());
    assert_eq!(log.core.take_denied(), [(*burst[16].leaf(), Denial::PlaceTaken)]);
    assert!(!log.works(&stolen));
}

#[test]
fn a_first_revocation_gets_in_after_repeated_ones_have_spent_the_allowance() {
    let mut log = Log::new(STRANGER);
    log.enrol();
    log.enrol();
    log.rotate(1, 1);
    log.rotate(0, 70);
    let [long, short, single] = [0, 1, 2].map(|attestor| log.chains[attestor].clone());

    let first = log.revocation(&long[0], Kind::NewDate);
    assert!(log.revoke(vec![first]).logged > ALLOWANCE + 2_000);
    let repeat = log.revocation(&long[0], Kind::NewDate);
    assert_eq!(log.revoke(vec![repeat]).logged, 0);
    assert!(matches!(log.core.take_denied()[..], [(_, Denial::Spent { .. })]));

    for chain in [short, single] {
        let first = log.revocation(&chain[0], Kind::NewDate);
        log.revoke(vec![first]);
        assert!(!log.is_in_use(chain.last().unwrap()));
    }
}

#[test]
fn repeated_revocations_leave_a_place_for_a_first_one() {
    let mut log = Log::new(FOUNDER);
    log.enrol();
    let [revoked, in_use] = [0, 1].map(|attestor| log.chains[attestor][0].clone());
    let first = log.revocation(&revoked, Kind::NewDate);
    log.revoke(vec![first]);

    let burst = [&revoked, &revoked, &in_use].map(|key| log.revocation(key, Kind::NewDate));
    log.revoke(burst.to_vec());
    assert_eq!(log.core.take_denied(), [(*burst[1].leaf(), Denial::PlaceTaken)]);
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
