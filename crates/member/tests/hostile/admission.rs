//! A hostile member or primary gets nothing past admission, and can't turn it against an honest primary.

use jurat_codec::EntryBytes;
use jurat_crypto::{Digest, KeyName, KeyUse, NetworkId, SigningKey};
use jurat_log::{Attestation, Entry, OpaqueOperation, STATEMENT_PAYLOAD_TYPE};
use jurat_member::{CheckedEntry, Denial, Frame, Limits, State, check_entries};
use jurat_pbft::{Config, Epoch, Message, View};
use jurat_trust::{
    Act, ActionType, Description, Draft, EnrolmentRequest, FederationId, KeySet, MILLIS_PER_DAY, Name,
    NewTeam, Operation, OrderedTime, Registration, RevocationTerms, RulesVersion, Settings, SignedOperation,
    TeamId, WriterMode, WriterPolicy,
};
use rand::{SeedableRng as _, rngs::StdRng};

use crate::hostile::{
    net::{self, Net, START, attestation, commitment},
    support,
};

const BACKUPS: [u16; 3] = [1, 2, 3];
const BATCH_BYTES: usize = 70_000;
/// The bytes by which two batches in flight let a primary exceed an allowance.
const BOUND: usize = (3 * 2 + 2) * BATCH_BYTES;

fn limits() -> Limits {
    let consensus = Config { max_batch_bytes: BATCH_BYTES, max_in_flight: 2, ..Config::default() };
    Limits { consensus, ..Limits::default() }
}

fn net(played: u16, mode: WriterMode) -> Net {
    let writers = WriterPolicy { mode, free_text: true, strangers: 100_000, federations: 100_000 };
    Net::with_genesis(&support::genesis(4).with_writers(writers), played, 1, limits())
}

fn admin() -> SigningKey {
    support::seed(2).signing_key(KeyUse::Link)
}

pub(crate) fn operation(net: &Net, by: &str, sequence: u64, act: Act, keys: &[SigningKey]) -> CheckedEntry {
    operation_in(net.cores[&1].genesis().network(), by, sequence, act, keys)
}

pub(crate) fn operation_in(
    network: NetworkId,
    by: &str,
    sequence: u64,
    act: Act,
    keys: &[SigningKey],
) -> CheckedEntry {
    let mut signed =
        SignedOperation::new(Operation { federation: FederationId::new(by).unwrap(), sequence, act })
            .unwrap();
    for key in keys {
        signed.sign(key, network).unwrap();
    }
    let entry = Entry::RegistryOperation(OpaqueOperation::new(signed.encode()).unwrap()).encode();
    check_entries(
        vec![EntryBytes(entry.into())],
        network,
        StdRng::seed_from_u64(7),
        &mut jurat_crypto::KeyCache::new(),
    )
    .remove(0)
    .unwrap()
}

/// Proposes batches until the backups refuse one. Returns the number that they executed.
fn propose_until_refused(net: &mut Net, mut batch: impl FnMut(&Net, u64) -> Vec<CheckedEntry>) -> usize {
    let is_refused = |sequence| {
        let entries = batch(net, sequence);
        net.propose(&BACKUPS, sequence, &entries);
        net.run(10);
        net.cores[&1].replica().executed().0 < sequence
    };
    (1..400).position(is_refused).unwrap()
}

#[test]
fn a_primary_is_held_to_the_allowance_of_strangers_and_then_replaced() {
    for (mode, allowed) in [(WriterMode::Known, 0..=0), (WriterMode::Limited, 100_000..=100_000 + BOUND)] {
        let mut net = net(0, mode);
        let batches = propose_until_refused(&mut net, |_, number| vec![attestation(number, 60_000)]);
        assert!(allowed.contains(&(batches * 60_000)), "{batches}");

        net.run(4_000);
        let view = net.cores[&1].view();
        assert_eq!((net.view(), view.head.0.value(), view.waiting_entries), (1, batches as u64, 0));
    }
}

#[test]
fn a_primary_fills_no_disk_with_the_names_of_logged_entries() {
    let thousand = |first: u64| (first..first + 1_000).map(commitment).collect();
    let batches = propose_until_refused(&mut net(0, WriterMode::Known), |_, _| thousand(0));
    assert!((1 << 20..(1 << 20) + BOUND).contains(&(batches * 32_000)), "{batches}");
}

/// Members with earlier programs could not decode the entry.
#[test]
fn a_primary_orders_no_forged_request_to_enrol_and_none_before_the_fifth_rules() {
    for (rules, executed) in [(RulesVersion::FOURTH, 0), (RulesVersion::FIFTH, 1)] {
        let genesis = support::genesis(4).with_rules_version(rules);
        let (network, key) = (genesis.network(), SigningKey::from_seed(&[101; 32]));
        let [valid, forged] = ["fed:x", "fed:y"].map(|asked| {
            let (name, asked) = (KeyName::new("ana").unwrap(), FederationId::new(asked).unwrap());
            let act = Act::AddAttestors { keys: vec![key.verifying_key()] };
            let operation = Operation { federation: FederationId::new("fed:x").unwrap(), sequence: 1, act };
            let mut signed = SignedOperation::new(operation).unwrap();
            signed.add_request(EnrolmentRequest::sign(name, &key, network, &asked)).unwrap();
            let entry = Entry::RegistryOperation(OpaqueOperation::new(signed.encode()).unwrap()).encode();
            check_entries(
                vec![EntryBytes(entry.into())],
                network,
                StdRng::seed_from_u64(7),
                &mut jurat_crypto::KeyCache::new(),
            )
            .remove(0)
        });
        assert!(forged.is_err());

        let mut net = Net::with_genesis(&genesis, 0, 1, limits());
        net.propose(&BACKUPS, 1, &[valid.unwrap()]);
        net.run(10);
        assert_eq!(net.cores[&1].replica().executed().0, executed);
    }
}

/// Each proposal is invalid until the operation before it in its batch is executed.
#[test]
fn a_primary_is_held_to_the_limits_of_growth_under_earlier_rules() {
    let mut net =
        Net::with_genesis(&support::genesis(4).with_rules_version(RulesVersion::THIRD), 0, 1, limits());
    let keys = [101, 102].map(|seed| SigningKey::from_seed(&[seed; 32]));
    let set = |place: usize| KeySet::new([keys[place].verifying_key()], 1).unwrap();
    let team = TeamId::new("board").unwrap();

    let batches = propose_until_refused(&mut net, |net, number| {
        if number == 1 {
            let settings = Settings::new(Name::new("x").unwrap()).with_min_team_count(1).unwrap();
            let teams = vec![NewTeam { id: team.clone(), keys: set(1) }];
            return vec![operation(
                net,
                "fed:x",
                1,
                Act::Register(Registration { admin: set(0), teams, settings }),
                &keys,
            )];
        }
        let switch = |sequence, active| {
            operation(net, "fed:x", sequence, Act::SetTeam { team: team.clone(), active }, &keys[..1])
        };
        let action = ActionType::new("data.share").unwrap();
        let expires = OrderedTime(START).plus_days(1);
        let draft = Draft::new(
            team.clone(),
            vec![],
            action,
            Description::new("x").unwrap(),
            vec![7; 64_000],
            expires,
        );
        vec![
            switch(2 * number, true),
            operation(net, "fed:x", number, Act::Propose(draft.unwrap()), &keys),
            switch(2 * number + 1, false),
        ]
    });
    assert!((15 << 20..(16 << 20) + BOUND).contains(&(batches * 64_000)), "{batches}");
}

#[test]
fn a_known_writers_operation_with_other_signers_or_an_old_sequence_is_a_strangers() {
    let mut net = net(3, WriterMode::Known);
    let rename = |name| Act::Configure(Settings::new(Name::new(name).unwrap()));
    let stranger = SigningKey::from_seed(&[101; 32]);
    for (name, keys, is_logged) in
        [("a", vec![admin(), stranger], false), ("a", vec![admin()], true), ("b", vec![admin()], false)]
    {
        let entry = operation(&net, "fed:node-2", 1, rename(name), &keys);
        net.hand_in(&[0, 1, 2], std::slice::from_ref(&entry));
        net.run(100);
        assert_eq!(net.is_logged(&entry), is_logged);
    }
}

#[test]
fn an_envelope_that_each_member_gets_under_another_name_is_logged_once() {
    let mut net = net(3, WriterMode::Known);
    let payload = format!(
        r#"{{"_type":"https://in-toto.io/Statement/v1","subject":[{{"digest":{{"sha256":"{}"}}}}],"predicateType":"urn:x"}}"#,
        Digest::of(b"file")
    );
    for number in 0..12 {
        let name = KeyName::new(format!("name-{number}")).unwrap();
        let signed =
            Attestation::sign(&admin(), name, STATEMENT_PAYLOAD_TYPE, payload.clone().into()).unwrap();
        net.hand_in(&[number % 3], &net::check(vec![EntryBytes(Entry::Attestation(signed).encode().into())]));
    }

    net.run(4_000);
    for core in net.cores.values() {
        assert_eq!(
            (core.view().head.0.value(), core.view().waiting_entries, core.replica().complaints()),
            (1, 0, 0)
        );
    }
}

#[test]
fn a_primary_bills_nobody_for_copies_of_an_envelope_that_no_search_finds() {
    let payload = format!(
        r#"{{"_type":"https://in-toto.io/Statement/v1","subject":[{{"digest":{{"gitCommit":"{}"}}}}],"predicateType":"urn:x"}}"#,
        "ab".repeat(20)
    );
    let batches = propose_until_refused(&mut net(0, WriterMode::Known), |_, number| {
        let name = KeyName::new(format!("name-{number}")).unwrap();
        let signed =
            Attestation::sign(&admin(), name, STATEMENT_PAYLOAD_TYPE, payload.clone().into()).unwrap();
        net::check(vec![EntryBytes(Entry::Attestation(signed).encode().into())])
    });
    assert_eq!(batches, 0);
}

#[test]
fn an_idle_log_renews_its_allowances_without_complaints_although_clocks_differ() {
    for ahead in [[0, 20_000, 20_000, 0], [20_000, 0, 0, 0]] {
        let mut net = net(3, WriterMode::Limited);
        net.hand_in(&[0, 1, 2], &[0, 1, 2].map(|number| attestation(number, 60_000)));
        net.run(500);
        let refused = attestation(3, 0);
        net.submit(1, &refused);
        let denied = net.cores.get_mut(&1).unwrap().take_denied();
        assert!(matches!(denied[..], [(_, Denial::Spent { .. })]), "{denied:?}");

        let midnight = MILLIS_PER_DAY - START % MILLIS_PER_DAY;
        let renewal = (0..30).find(|step| {
            net.ahead =
                ahead.map(|ahead: u64| (midnight + 10_000 * step + ahead - 30_000).cast_signed()).into();
            net.hand_in(&[0, 1, 2], std::slice::from_ref(&refused));
            net.run(1_700);
            net.is_logged(&refused)
        });
        assert!(renewal.is_some_and(|step| step > 3), "{renewal:?}");
        assert!(net.cores.values().all(|core| core.replica().complaints() == 0), "{}", net.describe());
    }
}

#[test]
fn a_revocation_beyond_the_registrys_list_takes_no_room_and_binds_a_primary() {
    let mut net = net(0, WriterMode::Open);
    net.cores.get_mut(&3).unwrap().ledger_mut().finds_revocations = false;
    let revocation = |net: &Net, seed: &[u8; 32], since| {
        let key = SigningKey::from_seed(seed);
        let act = RevocationTerms::at_once(Some(OrderedTime(since)), false).revoke(key.verifying_key());
        operation(net, "-", 0, act, &[key])
    };
    let junk: Vec<_> = (0..1024_u32)
        .map(|number| revocation(&net, Digest::of(&number.to_be_bytes()).as_bytes(), 0))
        .collect();
    for (sequence, batch) in (1..).zip(junk.chunks(256)) {
        net.propose(&BACKUPS, sequence, batch);
        net.run(10);
    }
    let size = net.cores[&1].registry().snapshot().len();

    for sequence in [5, 6] {
        let batch = [revocation(&net, &[99; 32], sequence), attestation(sequence, 0)];
        net.propose(&BACKUPS, sequence, &batch);
        net.run(10);
    }
    let counted = net.cores[&1].counters();
    assert_eq!(
        [counted.applied_operations, counted.refused_operations, counted.refused_attestations],
        [1025, 1, 2]
    );
    assert_eq!(net.cores[&1].registry().snapshot().len(), size);

    // A member whose ledger has no index agrees, and stores what it can't look up.
    assert_eq!(net.cores[&3].view().head, net.cores[&1].view().head);
    let key = SigningKey::from_seed(&[99; 32]).verifying_key();
    let is_stored = [1, 3].map(|member| {
        let stored = net.cores[&member].state(None);
        let state = State::decode(&stored.state, stored.snapshot.as_deref()).unwrap();
        jurat_council::judge_attestation(&state.registry, &key, || Ok(())).is_err()
    });
    assert_eq!(is_stored, [false, true]);
}

#[test]
fn honest_commitments_are_ordered_after_a_member_has_spent_their_allowance() {
    let mut net = net(0, WriterMode::Known);
    let many = |first: u64, count: u64| (first..first + count).map(commitment).collect::<Vec<_>>();
    let batches = propose_until_refused(&mut net, |_, number| many(number * 1_000, 1_000));
    assert!((1 << 20..(1 << 20) + BOUND).contains(&(batches * 66_000)), "{batches}");
    net.run(4_000);
    let before = net.cores[&1].view().head.0.value();

    for round in 0..40 {
        for member in BACKUPS {
            net.hand_in(&[member], &many((1 << 20) + 1_000 * round + 300 * u64::from(member), 300));
        }
        net.say(&BACKUPS, &Frame::Consensus(Message::Complaint(Epoch(0), View(net.view()))));
        net.run(500);
        let honest = commitment(round);
        net.submit(BACKUPS[round as usize % 3], &honest);
        net.run(500);
        assert!(round >= 6 || net.is_logged(&honest), "{round}{}", net.describe());

        // Each node has one reserve for the flooder as a backup, and two as the primary. Leading again renews neither.
        let logged = net.cores[&1].view().head.0.value() - before;
        let limit = match net.view() {
            1 => 500,
            2 => 700,
            _ => 9 * (100 + round),
        };
        assert!(logged < limit, "{logged} in round {round}{}", net.describe());
    }
    assert!(net.view() >= 7, "each honest member leads twice{}", net.describe());
}

#[test]
fn a_strangers_federation_revokes_a_key_after_a_member_has_spent_that_allowance() {
    let mut net = net(0, WriterMode::Limited);
    let keys = [101, 102, 103].map(|seed| SigningKey::from_seed(&[seed; 32]));
    let public = keys.each_ref().map(SigningKey::verifying_key);
    let register = Act::Register(Registration {
        admin: KeySet::new([public[0]], 1).unwrap(),
        teams: vec![NewTeam {
            id: TeamId::new("board").unwrap(),
            keys: KeySet::new([public[1], public[2]], 1).unwrap(),
        }],
        settings: Settings::new(Name::new("x").unwrap()).with_min_team_count(1).unwrap(),
    });
    let revoke = |net: &Net, sequence, key: usize| {
        operation(
            net,
            "fed:x",
            sequence,
            RevocationTerms::at_once(None, false).revoke(public[key]),
            &keys[..1],
        )
    };
    // The only admin can't be revoked, so each of these is logged as refused.
    let futile =
        |net: &Net, batch: u64| (0..100).map(|number| revoke(net, 100 * batch + number, 0)).collect();
    let batches = propose_until_refused(&mut net, |net, number| match number {
        1 => vec![operation(net, "fed:x", 1, register.clone(), &keys)],
        _ => futile(net, number),
    });
    assert!((8..30).contains(&batches), "{batches}");
    net.run(4_000);
    let before = net.cores[&1].view().head.0.value();

    let flood = futile(&net, 99);
    net.hand_in(&BACKUPS, &flood);
    net.run(500);
    let honest = revoke(&net, 2, 2);
    let core = &net.cores[&2];
    assert!(
        core.admission_policy().screen(
            std::slice::from_ref(honest.bytes()),
            core.registry(),
            &|_, _| Vec::new(),
            START
        )[0]
        .is_ok()
    );
    net.submit(2, &honest);
    net.run(3_000);

    assert!(
        jurat_council::judge_attestation(net.cores[&1].registry(), &public[2], || Ok(())).is_err(),
        "{}",
        net.describe()
    );
    assert_eq!(net.view(), 1);
    assert!(net.cores[&1].view().head.0.value() - before < 100, "{}", net.describe());
}
