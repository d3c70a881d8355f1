//! The storage beside `openmls_memory_storage`, whose keys and values are in stored states.

use openmls_memory_storage::MemoryStorage;
use openmls_traits::storage::{self, StorageProvider, traits};
use serde::Deserialize;

use super::*;

/// A key or value of any kind.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Any([u8; 1]);

impl storage::Key<1> for Any {}
impl storage::Entity<1> for Any {}

macro_rules! kinds {
    ($($kind:ident)*) => { $(impl traits::$kind<1> for Any {})* };
}

kinds! {
    ConfirmationTag EncryptionKey EpochKey GroupContext GroupEpochSecrets GroupId GroupState HashReference
    HpkeKeyPair InterimTranscriptHash KeyPackage LeafNode LeafNodeIndex MessageSecrets MlsGroupJoinConfig
    ProposalRef PskBundle PskId QueuedProposal ResumptionPskStore SignatureKeyPair SignaturePublicKey TreeSync
}

const NAME: &Any = &Any([0]);

/// Writes a different value of each kind.
fn write<S: StorageProvider<1>>(storage: &S) -> Result<(), S::Error> {
    storage.write_confirmation_tag(NAME, &Any([1]))?;
    storage.write_encryption_key_pair(NAME, &Any([2]))?;
    storage.write_group_epoch_secrets(NAME, &Any([3]))?;
    storage.write_context(NAME, &Any([4]))?;
    storage.write_group_state(NAME, &Any([5]))?;
    storage.write_interim_transcript_hash(NAME, &Any([6]))?;
    storage.write_key_package(NAME, &Any([7]))?;
    storage.write_message_secrets(NAME, &Any([8]))?;
    storage.write_mls_join_config(NAME, &Any([9]))?;
    storage.write_own_leaf_index(NAME, &Any([10]))?;
    storage.write_psk(NAME, &Any([11]))?;
    storage.write_resumption_psk_store(NAME, &Any([12]))?;
    storage.write_signature_key_pair(NAME, &Any([13]))?;
    storage.write_tree(NAME, &Any([14]))?;
    storage.write_encryption_epoch_key_pairs(NAME, &Any([50]), 51, &[Any([15]), Any([16])])?;
    storage.append_own_leaf_node(NAME, &Any([17]))?;
    storage.append_own_leaf_node(NAME, &Any([18]))?;
    for (reference, proposal) in [(19, 20), (52, 53), (21, 22)] {
        storage.queue_proposal(NAME, &Any([reference]), &Any([proposal]))?;
    }
    storage.remove_proposal(NAME, &Any([52]))
}

fn read(storage: &Storage) -> Result<Vec<u8>, DamagedValue> {
    let single: [Option<Any>; 14] = [
        storage.confirmation_tag(NAME)?,
        storage.encryption_key_pair(NAME)?,
        storage.group_epoch_secrets(NAME)?,
        storage.group_context(NAME)?,
        storage.group_state(NAME)?,
        storage.interim_transcript_hash(NAME)?,
        storage.key_package(NAME)?,
        storage.message_secrets(NAME)?,
        storage.mls_group_join_config(NAME)?,
        storage.own_leaf_index(NAME)?,
        storage.psk(NAME)?,
        storage.resumption_psk_store(NAME)?,
        storage.signature_key_pair(NAME)?,
        storage.tree(NAME)?,
    ];
    let mut values: Vec<_> = single.into_iter().flatten().collect();
    values.extend(storage.encryption_epoch_key_pairs::<_, _, Any>(NAME, &Any([50]), 51)?);
    values.extend(storage.own_leaf_nodes::<_, Any>(NAME)?);
    values.extend(storage.queued_proposals(NAME)?.into_iter().flat_map(<[Any; 2]>::from));
    Ok(values.into_iter().map(|value| value.0[0]).collect())
}

fn filled() -> Storage {
    let storage = Storage::default();
    write(&storage).unwrap();
    storage
}

#[test]
fn keys_and_values_are_those_of_the_reference() {
    let (storage, reference) = (filled(), MemoryStorage::default());
    write(&reference).unwrap();
    let ours: BTreeMap<_, _> =
        storage.values().iter().map(|(key, value)| (key.clone(), value.to_vec())).collect();
    assert_eq!(ours, reference.values.into_inner().unwrap().into_iter().collect());
    assert_eq!(read(&storage), Ok((1..=22).collect()));
}

#[test]
fn a_damaged_value_of_any_kind_is_an_error() {
    let values = filled().values().clone();
    for key in values.keys() {
        for damaged in ["", "[", "[[1],null]", "\"text\"", "[[300]]"] {
            let storage = Storage::new(values.clone());
            storage.values().insert(key.clone(), Arc::new(damaged.as_bytes().to_vec().into()));
            assert_eq!(read(&storage), Err(DamagedValue), "{} as {damaged}", key.escape_ascii());
        }
    }
}

#[test]
fn a_queued_proposal_must_exist_and_counts_once() {
    let storage = filled();
    storage.queue_proposal(NAME, &Any([19]), &Any([20])).unwrap();
    assert_eq!(read(&storage), Ok((1..=22).collect()));
    storage.values().retain(|key, _| !key.starts_with(b"QueuedProposal"));
    assert_eq!(read(&storage), Err(DamagedValue));
}

#[test]
fn deleting_leaves_nothing() -> Result<(), DamagedValue> {
    let storage = filled();
    storage.delete_confirmation_tag(NAME)?;
    storage.delete_encryption_key_pair(NAME)?;
    storage.delete_group_epoch_secrets(NAME)?;
    storage.delete_context(NAME)?;
    storage.delete_group_state(NAME)?;
    storage.delete_interim_transcript_hash(NAME)?;
    storage.delete_key_package(NAME)?;
    storage.delete_message_secrets(NAME)?;
    storage.delete_group_config(NAME)?;
    storage.delete_own_leaf_index(NAME)?;
    storage.delete_psk(NAME)?;
    storage.delete_all_resumption_psk_secrets(NAME)?;
    storage.delete_signature_key_pair(NAME)?;
    storage.delete_tree(NAME)?;
    storage.delete_encryption_epoch_key_pairs(NAME, &Any([50]), 51)?;
    storage.delete_own_leaf_nodes(NAME)?;
    storage.clear_proposal_queue::<_, Any>(NAME)?;
    assert!(storage.values().is_empty());
    Ok(())
}
