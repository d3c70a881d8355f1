//! Stored states that were edited, and then given the right digest.

use jurat_crypto::Digest;
use jurat_gates::{Gate, Packages, StateError};

use crate::circle::{circle, logged};

/// Length of a state's version and digest.
const HEAD: usize = 33;

/// A state, split where the keys and values of openmls begin.
#[derive(Clone)]
struct State {
    front: Vec<u8>,
    values: Vec<(Vec<u8>, Vec<u8>)>,
}

impl State {
    /// Splits a state whose first key begins with `label`.
    fn split(state: &[u8], label: &str) -> Self {
        let first = state.windows(label.len()).position(|window| window == label.as_bytes()).unwrap() - 4;
        let mut rest = &state[first..];
        let mut part = || {
            let (length, after) = rest.split_first_chunk()?;
            let part;
            (part, rest) = after.split_at(u32::from_be_bytes(*length) as usize);
            Some(part.to_vec())
        };
        let values = std::iter::from_fn(|| Some((part()?, part()?))).collect();
        Self { front: state[HEAD..first - 4].to_vec(), values }
    }

    /// Returns the encoded state after a change.
    fn with(&self, change: impl FnOnce(&mut Self)) -> Vec<u8> {
        let mut state = self.clone();
        change(&mut state);
        let mut rest = state.front;
        rest.extend(u32::try_from(state.values.len()).unwrap().to_be_bytes());
        for part in state.values.into_iter().flat_map(<[_; 2]>::from) {
            rest.extend(u32::try_from(part.len()).unwrap().to_be_bytes());
            rest.extend(part);
        }
        [&[1], Digest::of(&rest).as_bytes().as_slice(), &rest].concat()
    }

    fn value(&mut self, label: &str) -> &mut Vec<u8> {
        &mut self.values.iter_mut().find(|(key, _)| key.starts_with(label.as_bytes())).unwrap().1
    }

    fn replace(&mut self, label: &str, old: &str, new: &str) {
        let value = self.value(label);
        *value = str::from_utf8(value).unwrap().replacen(old, new, 1).into_bytes();
    }
}

fn gate_of_two() -> State {
    let state = circle(2).0[1].gate().to_bytes();
    let split = State::split(&state, "ConfirmationTag");
    assert_eq!(split.with(|_| ()), *state);
    split
}

#[track_caller]
fn assert_damaged(state: &[u8]) {
    assert_eq!(Gate::from_bytes(state).err(), Some(StateError::Damaged));
}

#[test]
fn a_value_that_is_not_of_its_kind_is_refused() {
    let state = gate_of_two();
    for label in ["ConfirmationTag", "GroupContext", "GroupState", "InterimTranscriptHash", "Tree"] {
        for value in ["", "{", "null", "\"text\""] {
            assert_damaged(&state.with(|state| *state.value(label) = value.into()));
        }
    }
}

#[test]
fn damaged_keys_of_an_epoch_refuse_a_commit() {
    let (mut people, _) = circle(2);
    let state = State::split(&people[1].gate().to_bytes(), "ConfirmationTag");
    // openmls reads these keys only when it needs them.
    let mut gate = Gate::from_bytes(&state.with(|state| state.value("EpochKeyPairs").clear())).unwrap();
    let commit = people[0].rotate();
    gate.receive(&commit.message).unwrap();
    assert!(gate.decide(1, commit.tag, commit.commitment).is_err());
}

#[test]
fn a_state_has_one_encoding() {
    let state = gate_of_two();
    assert_damaged(&state.with(|state| state.front[0] = 2));
    assert_damaged(&state.with(|state| state.values.swap(0, 1)));
    assert_damaged(&state.with(|state| state.values.insert(0, state.values[0].clone())));

    let packages = State::split(&circle(1).0[0].packages.to_bytes(), "KeyPackage");
    assert!(Packages::from_bytes(&packages.with(|_| ())).is_ok());
    assert!(Packages::from_bytes(&packages.with(|state| state.values.swap(0, 1))).is_err());
    assert!(Packages::from_bytes(&packages.with(|state| state.values[1] = state.values[0].clone())).is_err());
}

#[test]
fn the_group_must_be_the_gate_with_this_member_in_it() {
    let state = gate_of_two();
    for leaf in ["0", "2", "4294967295"] {
        assert_damaged(&state.with(|state| *state.value("OwnLeafNodeIndex") = leaf.into()));
    }
    assert_damaged(&state.with(|state| *state.value("GroupState") = b"\"Inactive\"".into()));
    assert_damaged(&state.with(|state| state.replace("GroupContext", "CHACHA20POLY1305", "AES128GCM")));
    assert_damaged(&state.with(|state| state.replace("GroupContext", "\"vec\":[", "\"vec\":[0,")));
}

#[test]
fn a_removed_member_stores_no_keys() {
    let (mut people, mut log) = circle(2);
    let before = State::split(&people[1].gate().to_bytes(), "ConfirmationTag").front;
    // Three empty lists follow the secrets: past epochs, candidates and waiting messages.
    let secrets = &before[before.len() - 12 - 96..before.len() - 12];
    let [host, guest] = &mut people[..] else { unreachable!() };
    let removal = host.remove(&[guest]);
    log.push(logged(&removal));
    guest.receive(&removal.message).unwrap();
    guest.follow(&log);
    let after = guest.gate().to_bytes();
    assert!(secrets.chunks(32).all(|secret| after.windows(32).all(|window| window != secret)));
    assert!(after.len() < 400, "nothing of openmls is left");
}
