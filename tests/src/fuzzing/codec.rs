//! Everything that passes through the codec: frames between members, journal records, the stored state.

use jurat_codec::{EntryBytes, decode, encode};
use jurat_crypto::{Digest, Signature};
use jurat_mail::BulletinMessage;
use jurat_member::{
    Checkpoints, Core, Frame, Hello, Keys, Limits, MemberAddress, MemberSignatures, Record, RecoveryMessage,
    Renewal, RollCall, RoundTrips, Sizes, Start, State, StateToStore, Versions,
};
use jurat_pbft::{EpochLink, Sequence};
use serde::{Serialize, de::DeserializeOwned};

use super::{Seed, fixtures, forge::Forge, member::MemoryLedger, seed};

/// A value may have several encodings, but encoding and decoding must not change the value.
fn round_trip<T: Serialize + DeserializeOwned>(input: &[u8]) -> Option<T> {
    let value: T = decode(input).ok()?;
    let written = encode(&value);
    let again: T = decode(&written).expect("what was written can be read");
    assert_eq!(encode(&again), written);
    Some(value)
}

pub(super) fn frame(input: &[u8]) -> Option<()> {
    // These are not encoded by the codec, but they also come from members, and have only one encoding.
    if let Ok(link) = EpochLink::decode(input) {
        assert_eq!(link.encode(), input);
    }
    if let Some(hello) = Hello::decode(input) {
        assert_eq!(Hello::decode(&hello.encode()), Some(hello));
        return Some(());
    }
    if let Ok(address) = MemberAddress::decode(input) {
        assert_eq!(address.encode(), input);
        return Some(());
    }
    let frame = Frame::decode(input).ok()?;
    assert_eq!(frame.encode(), input);
    match frame {
        Frame::Echo(echo) => {
            let mut link = RoundTrips::default();
            link.hear(echo, 1_000);
            assert!(link.millis() <= Some(1_000) && link.echo(2_000).is_some());
        }
        Frame::Mail(payload) => assert_eq!(round_trip::<BulletinMessage>(&payload.0)?.to_payload(), payload),
        _ => {}
    }
    Some(())
}

pub(super) fn record(input: &[u8]) -> Option<()> {
    assert_eq!(encode(&round_trip::<Record>(input)?), input);
    Some(())
}

pub(super) fn state(input: &[u8]) -> Option<()> {
    let (length, rest) = input.split_first_chunk()?;
    let (state, snapshot) = rest.split_at_checked(u32::from_be_bytes(*length) as usize)?;
    let written = store(&State::decode(state, Some(snapshot)).ok()?);
    assert_eq!(written.state, state);
    let again = State::decode(&written.state, written.snapshot.as_deref());
    let again = store(&again.expect("what was written can be read"));
    assert_eq!((again.state, again.snapshot), (written.state, written.snapshot));
    Some(())
}

fn store(state: &State) -> StateToStore {
    StateToStore::new(&state.position, &state.registry, 0, None)
}

pub(super) fn frame_seeds() -> Vec<Seed> {
    let entry = EntryBytes(fixtures::entry(0).encode().into());
    let signature = Signature::from_bytes([3; 64]);
    let signatures =
        MemberSignatures { size: 7, log: signature, time: 1_700_000_000, cosignature: signature };
    let frames = [
        ("clock", Frame::Clock(fixtures::TIME)),
        ("entries", Frame::Entries(vec![entry])),
        ("fetch_entries", Frame::FetchEntries(vec![Digest::of(b"a"), Digest::of(b"b")])),
        ("signatures", Frame::Signatures(signatures)),
        ("roll_call", Frame::RollCall(RollCall::Question(Sequence(7)))),
        ("muster", Frame::Recovery(RecoveryMessage::Notice { stands_in: true })),
        ("renewal", Frame::Renewal(Renewal(EntryBytes([0; 12].into())))),
        ("checkpoints", Frame::Checkpoints(Checkpoints::Request(Sizes { after: 1, through: 9 }))),
        ("fetch_checkpoint", Frame::FetchCheckpoint(7)),
        ("fetch_batches", Frame::FetchBatches(Sequence(1), Sequence(9))),
        ("checkpoint", Frame::Checkpoint(fixtures::receipt().checkpoint().into())),
    ];
    let hello = Hello::new(Versions::new(1, 2).expect("in order"), "0.1.0").encode();
    let consensus = Forge::samples().into_iter().map(|(name, message)| (name, Frame::Consensus(message)));
    let frames = frames.into_iter().chain(consensus).map(|(name, frame)| seed(name, frame.encode()));
    frames.chain([seed("hello", hello)]).collect()
}

pub(super) fn record_seeds() -> Vec<Seed> {
    let entry = EntryBytes(fixtures::entry(0).encode().into());
    let records = [
        ("entries", Record::Entries(vec![entry])),
        ("cosigned", Record::Cosigned { size: 7, root: Digest::of(b"root"), time: 1_700_000_000 }),
    ];
    let promises =
        Forge::sample_records().into_iter().map(|(name, record)| (name, Record::Consensus(record)));
    records.into_iter().chain(promises).map(|(name, record)| seed(name, encode(&record))).collect()
}

pub(super) fn state_seeds() -> Vec<Seed> {
    let keys = Keys { seed: fixtures::key_seeds()[0].clone() };
    let genesis = fixtures::genesis().clone();
    let core = Core::recover(
        genesis,
        Limits::default(),
        &keys,
        MemoryLedger::default(),
        None,
        [],
        Start::without_roll_call(jurat_pbft::Now::default()),
    );
    let StateToStore { state, snapshot, .. } = core.expect("a member").state(None);
    let length = u32::try_from(state.len()).expect("a short state").to_be_bytes();
    vec![seed("genesis", [&length[..], &state, &snapshot.expect("the first has one")].concat())]
}
