//! A member stores a growing registry, under earlier rules too, and reads it back.

use std::sync::Arc;

use jurat_codec::EntryBytes;
use jurat_config::OnDisk;
use jurat_council::{Genesis, Member, MemberName};
use jurat_crypto::{Seed, SigningKey};
use jurat_engine::StoredLedger;
use jurat_log::{Entry, OpaqueOperation, Origin};
use jurat_member::{Core, Event, Keys, Limits, Start, check_entries};
use jurat_pbft::{BatchTime, Now};
use jurat_store::{DataDir, MemFs};
use jurat_trust::{
    Act, ActionType, Description, Draft, FederationId, KeySet, Name, NewTeam, Operation, OrderedTime,
    Registration, RulesVersion, Settings, SignedOperation, TeamId,
};
use rand::{SeedableRng as _, rngs::StdRng};

const START: u64 = 1_700_000_000_000;

const fn now(step: u64) -> Now {
    Now { elapsed: 10 * step, wall: BatchTime(START + 10 * step) }
}

/// A stranger registers with its first operation, and makes a large proposal with each later one.
fn operate(core: &mut Core<StoredLedger>, sequence: u64) {
    let signers = [101, 102].map(|seed| SigningKey::from_seed(&[seed; 32]));
    let [admin, keys] = signers.each_ref().map(|key| KeySet::new([key.verifying_key()], 1).unwrap());
    let id = TeamId::new("board").unwrap();
    let act = if sequence == 1 {
        let settings = Settings::new(Name::new("x").unwrap()).with_min_team_count(1).unwrap();
        Act::Register(Registration { admin, teams: vec![NewTeam { id, keys }], settings })
    } else {
        let action = ActionType::new("data.share").unwrap();
        let expires = OrderedTime(now(sequence + 5).wall.0);
        Act::Propose(
            Draft::new(id, Vec::new(), action, Description::new("x").unwrap(), vec![7; 65_000], expires)
                .unwrap(),
        )
    };

    let network = core.registry().network();
    let mut signed =
        SignedOperation::new(Operation { federation: FederationId::new("fed:x").unwrap(), sequence, act })
            .unwrap();
    for key in &signers {
        signed.sign(key, network).unwrap();
    }
    let entry = Entry::RegistryOperation(OpaqueOperation::new(signed.encode()).unwrap()).encode();
    let checked = check_entries(
        vec![EntryBytes(entry.into())],
        network,
        StdRng::seed_from_u64(7),
        &mut jurat_crypto::KeyCache::new(),
    );
    core.step(now(sequence), Event::Submitted(checked.into_iter().map(Result::unwrap).collect()));
    core.take_effects();
}

#[test]
fn payloads_stay_out_of_the_stored_state_and_an_abandoned_flush_loses_nothing() {
    for (version, most_bytes) in [(3, 1_200_000), (4, 20_000)] {
        let keys = Keys { seed: Seed::from_bytes([1; 32]) };
        let origin = Origin::new("log.example/lab").unwrap();
        let member = Member::of_seed(MemberName::new("lab").unwrap(), &origin, &keys.seed).unwrap();
        let genesis =
            Genesis::founded_with(RulesVersion::numbered(version).unwrap(), origin, vec![member]).unwrap();
        let dir = DataDir::open(Arc::new(MemFs::new()), "/data".as_ref(), genesis.network()).unwrap();
        let ledger = OnDisk::read(&dir).unwrap().ledger;
        let mut core = Core::recover(
            genesis,
            Limits::default(),
            &keys,
            ledger,
            None,
            [],
            Start::without_roll_call(now(0)),
        )
        .unwrap();

        for sequence in 1..=40 {
            operate(&mut core, sequence);
            let plan = StoredLedger::plan_incremental_flush(&mut core).unwrap().unwrap();
            if sequence % 7 != 0 {
                plan.write().unwrap();
            }
            if sequence % 7 == 1 && sequence > 1 {
                // That was the abandoned plan, which lacks the last operation.
                assert_eq!(core.ledger().stored_operations(), Some(sequence - 1));
            }
        }
        let expected = core.registry().clone();
        drop(core);

        let stored = OnDisk::read(&dir).unwrap().state.unwrap().registry;
        assert_eq!((stored.size().proposals, stored.digest()), (39, expected.digest()));
        assert!(stored.snapshot().len() < most_bytes);
    }
}
