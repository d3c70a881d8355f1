//! The methods by which openmls reads, writes and deletes each kind of value.

use std::collections::BTreeSet;

use openmls_traits::storage::{StorageProvider, traits};
use serde::Serialize;

use super::{DamagedValue, Key, Storage, encode};

const EPOCH_KEYS: &str = "EpochKeyPairs";
const OWN_LEAVES: &str = "OwnLeafNodes";
const PROPOSAL: &str = "QueuedProposal";
const PROPOSAL_REFERENCES: &str = "ProposalQueueRefs";

/// Implements the three methods of a single value. The trait fixes the order of their type parameters, so each
/// method lists them: `K` is the key and `V` the value.
macro_rules! values {
    ($($label:literal: $key:ident => $value:ident,
        $read:ident<$r1:ident, $r2:ident>, $write:ident<$w1:ident, $w2:ident>, $delete:ident;)*) => {$(
        fn $read<$r1, $r2>(&self, name: &K) -> Result<Option<V>, DamagedValue>
        where
            K: traits::$key<1>,
            V: traits::$value<1>,
        {
            self.read(&Key::new($label, name)?)
        }

        fn $write<$w1, $w2>(&self, name: &K, value: &V) -> Result<(), DamagedValue>
        where
            K: traits::$key<1>,
            V: traits::$value<1>,
        {
            self.write(Key::new($label, name)?, value)
        }

        fn $delete<K: traits::$key<1>>(&self, name: &K) -> Result<(), DamagedValue> {
            self.remove(&Key::new($label, name)?);
            Ok(())
        }
    )*};
}

impl StorageProvider<1> for Storage {
    type Error = DamagedValue;

    values! {
        "ConfirmationTag": GroupId => ConfirmationTag,
            confirmation_tag<K, V>, write_confirmation_tag<K, V>, delete_confirmation_tag;
        "EncryptionKeyPair": EncryptionKey => HpkeKeyPair,
            encryption_key_pair<V, K>, write_encryption_key_pair<K, V>, delete_encryption_key_pair;
        "EpochSecrets": GroupId => GroupEpochSecrets,
            group_epoch_secrets<K, V>, write_group_epoch_secrets<K, V>, delete_group_epoch_secrets;
        "GroupContext": GroupId => GroupContext, group_context<K, V>, write_context<K, V>, delete_context;
        "GroupState": GroupId => GroupState, group_state<V, K>, write_group_state<V, K>, delete_group_state;
        "InterimTranscriptHash": GroupId => InterimTranscriptHash,
            interim_transcript_hash<K, V>, write_interim_transcript_hash<K, V>, delete_interim_transcript_hash;
        "KeyPackage": HashReference => KeyPackage, key_package<K, V>, write_key_package<K, V>, delete_key_package;
        "MessageSecrets": GroupId => MessageSecrets,
            message_secrets<K, V>, write_message_secrets<K, V>, delete_message_secrets;
        "MlsGroupJoinConfig": GroupId => MlsGroupJoinConfig,
            mls_group_join_config<K, V>, write_mls_join_config<K, V>, delete_group_config;
        "OwnLeafNodeIndex": GroupId => LeafNodeIndex,
            own_leaf_index<K, V>, write_own_leaf_index<K, V>, delete_own_leaf_index;
        "Psk": PskId => PskBundle, psk<V, K>, write_psk<K, V>, delete_psk;
        "ResumptionPsk": GroupId => ResumptionPskStore,
            resumption_psk_store<K, V>, write_resumption_psk_store<K, V>, delete_all_resumption_psk_secrets;
        "SignatureKeyPair": SignaturePublicKey => SignatureKeyPair,
            signature_key_pair<K, V>, write_signature_key_pair<K, V>, delete_signature_key_pair;
        "Tree": GroupId => TreeSync, tree<K, V>, write_tree<K, V>, delete_tree;
    }

    fn encryption_epoch_key_pairs<
        G: traits::GroupId<1>,
        E: traits::EpochKey<1>,
        V: traits::HpkeKeyPair<1>,
    >(
        &self,
        group: &G,
        epoch: &E,
        leaf: u32,
    ) -> Result<Vec<V>, DamagedValue> {
        Ok(self.read(&epoch_key(group, epoch, leaf)?)?.unwrap_or_default())
    }

    fn write_encryption_epoch_key_pairs<
        G: traits::GroupId<1>,
        E: traits::EpochKey<1>,
        V: traits::HpkeKeyPair<1>,
    >(
        &self,
        group: &G,
        epoch: &E,
        leaf: u32,
        pairs: &[V],
    ) -> Result<(), DamagedValue> {
        self.write(epoch_key(group, epoch, leaf)?, &pairs)
    }

    fn delete_encryption_epoch_key_pairs<G: traits::GroupId<1>, E: traits::EpochKey<1>>(
        &self,
        group: &G,
        epoch: &E,
        leaf: u32,
    ) -> Result<(), DamagedValue> {
        self.remove(&epoch_key(group, epoch, leaf)?);
        Ok(())
    }

    fn own_leaf_nodes<G: traits::GroupId<1>, V: traits::LeafNode<1>>(
        &self,
        group: &G,
    ) -> Result<Vec<V>, DamagedValue> {
        self.read_list(&Key::new(OWN_LEAVES, group)?)
    }

    fn append_own_leaf_node<G: traits::GroupId<1>, V: traits::LeafNode<1>>(
        &self,
        group: &G,
        leaf: &V,
    ) -> Result<(), DamagedValue> {
        self.push(Key::new(OWN_LEAVES, group)?, leaf)
    }

    fn delete_own_leaf_nodes<G: traits::GroupId<1>>(&self, group: &G) -> Result<(), DamagedValue> {
        self.remove(&Key::new(OWN_LEAVES, group)?);
        Ok(())
    }

    fn queued_proposal_refs<G: traits::GroupId<1>, R: traits::ProposalRef<1>>(
        &self,
        group: &G,
    ) -> Result<Vec<R>, DamagedValue> {
        self.read_list(&Key::new(PROPOSAL_REFERENCES, group)?)
    }

    fn queued_proposals<G: traits::GroupId<1>, R: traits::ProposalRef<1>, V: traits::QueuedProposal<1>>(
        &self,
        group: &G,
    ) -> Result<Vec<(R, V)>, DamagedValue> {
        let mut proposals = Vec::new();
        let mut seen = BTreeSet::new();
        for reference in self.queued_proposal_refs::<G, R>(group)? {
            let key = Key::new(PROPOSAL, &(group, &reference))?;
            // A reference that is repeated would multiply the memory that its proposal takes.
            if seen.insert(key.0.clone()) {
                proposals.push((reference, self.read(&key)?.ok_or(DamagedValue)?));
            }
        }
        Ok(proposals)
    }

    fn queue_proposal<G: traits::GroupId<1>, R: traits::ProposalRef<1>, V: traits::QueuedProposal<1>>(
        &self,
        group: &G,
        reference: &R,
        proposal: &V,
    ) -> Result<(), DamagedValue> {
        self.write(Key::new(PROPOSAL, &(group, reference))?, proposal)?;
        self.push(Key::new(PROPOSAL_REFERENCES, group)?, reference)
    }

    fn remove_proposal<G: traits::GroupId<1>, R: traits::ProposalRef<1>>(
        &self,
        group: &G,
        reference: &R,
    ) -> Result<(), DamagedValue> {
        let (key, removed) = (Key::new(PROPOSAL_REFERENCES, group)?, encode(reference)?);
        let mut references = self.items(&key)?;
        references.retain(|kept| *kept != *removed);
        self.remove(&Key::new(PROPOSAL, &(group, reference))?);
        self.write(key, &references)
    }

    fn clear_proposal_queue<G: traits::GroupId<1>, R: traits::ProposalRef<1>>(
        &self,
        group: &G,
    ) -> Result<(), DamagedValue> {
        for reference in self.queued_proposal_refs::<G, R>(group)? {
            self.remove(&Key::new(PROPOSAL, &(group, reference))?);
        }
        self.remove(&Key::new(PROPOSAL_REFERENCES, group)?);
        Ok(())
    }
}

fn epoch_key(group: &impl Serialize, epoch: &impl Serialize, leaf: u32) -> Result<Key, DamagedValue> {
    Ok(Key::of_parts(EPOCH_KEYS, &[&encode(group)?, &encode(epoch)?, &encode(&leaf)?]))
}
