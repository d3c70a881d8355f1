//! A gate, as seen by one of its members.

use std::collections::{BTreeMap, VecDeque};

use jurat_crypto::{Digest, NetworkId, SigningKey, VerifyingKey};
use openmls::prelude::{GroupId, MlsGroup, tls_codec::Serialize};
use rand_core::CryptoRng;

use crate::{
    commit::Pending,
    decide::{Decided, Stopped},
    epoch::EpochKeys,
    identity::{self, NodeSigner},
    message::{self, MAX_POST_BYTES},
    provider::{Provider, create_config},
    storage::Storage,
    written::Written,
};

/// Maximum number of members of a gate. A welcome for this many still fits into a letter.
pub const MAX_MEMBERS: usize = 64;
/// Number of past epochs whose messages can still be opened. A stolen state opens the messages of these epochs
/// that were not delivered here yet.
pub const PAST_EPOCHS: usize = 16;
/// Maximum length of a gate's name, in bytes.
pub const MAX_NAME_BYTES: usize = 64;

/// The random id of a gate. Only members are told it, until messages show it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct GateId(pub Digest);

/// The name that people use for a gate. It travels in invitations, so only members know it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GateName(String);

impl GateName {
    /// Creates a name from 1 to 64 bytes of text without control characters.
    #[must_use]
    pub fn new(name: &str) -> Option<Self> {
        let fits = (1..=MAX_NAME_BYTES).contains(&name.len()) && !name.chars().any(char::is_control);
        fits.then(|| Self(name.into()))
    }

    /// The text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The reason for refusing a member's request. The gate is unchanged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum GateError {
    /// The request names nobody to invite or remove.
    #[error("name at least one node")]
    Nobody,
    /// The package has expired.
    #[error("the key package expired at {until}, it is {now}; ask for a new one")]
    Expired {
        /// The last second in which it was valid.
        until: u32,
        /// The current time.
        now: u32,
    },
    /// There would be more members than a gate may have, or than one commit can carry.
    #[error("a gate has at most {MAX_MEMBERS} members; invite fewer at once")]
    TooMany,
    /// An invited node is already a member, or is invited twice.
    #[error("the node is a member already, or named twice")]
    Member,
    /// A node to remove is not a member.
    #[error("the node is not a member")]
    NoMember,
    /// A member can't remove itself, because it could not make the keys that exclude it.
    #[error("a member can't remove itself; ask another one")]
    Oneself,
    /// A commit of this member is waiting for the log.
    #[error("this member's last change still waits for its place in the log; try again after that")]
    Pending,
    /// The post is too long.
    #[error("a post has at most {MAX_POST_BYTES} bytes, this one has {0}")]
    TooLong(usize),
    /// The signing key does not belong to this member.
    #[error("the key is not this member's")]
    Signer,
    /// This member was removed.
    #[error("this node was removed from the gate")]
    Closed,
    /// The gate can't go on.
    #[error("the gate stopped: {0}")]
    Stopped(Stopped),
    /// openmls returned an error, which should not happen with validated input.
    #[error("the group's state does not allow this")]
    Mls,
}

/// A gate, as seen by one of its members.
pub struct Gate {
    pub(crate) id: GateId,
    pub(crate) name: GateName,
    pub(crate) network: NetworkId,
    pub(crate) me: VerifyingKey,
    pub(crate) group: MlsGroup,
    pub(crate) storage: Storage,
    /// The keys of the current epoch.
    pub(crate) keys: EpochKeys,
    /// The keys of earlier epochs, oldest first.
    pub(crate) past: VecDeque<EpochKeys>,
    /// The log's index of the entry that decided the last commit.
    pub(crate) place: Option<u64>,
    /// The log's entry that decides this epoch, while its commit has not arrived.
    pub(crate) decided: Option<Decided>,
    pub(crate) pending: Option<Pending>,
    /// Commits of this epoch by others, by commitment, until the log decides.
    pub(crate) candidates: BTreeMap<Digest, Vec<u8>>,
    /// Messages of later epochs, by epoch and order of arrival.
    pub(crate) waiting: BTreeMap<(u64, u64), Vec<u8>>,
    pub(crate) stopped: Option<Stopped>,
}

impl Gate {
    /// Creates a gate with `signer` as its only member.
    pub fn create(
        network: NetworkId,
        name: GateName,
        signer: &SigningKey,
        entropy: &mut impl CryptoRng,
    ) -> Result<Self, GateError> {
        let mut id = [0; 32];
        entropy.fill_bytes(&mut id);
        let (id, me) = (GateId(Digest::from_bytes(id)), signer.verifying_key());
        let storage = Storage::default();
        let provider = Provider::new(&storage, entropy);
        let group = MlsGroup::new_with_group_id(
            &provider,
            &NodeSigner(signer),
            &create_config(),
            group_id(id),
            identity::credential(&me),
        )
        .map_err(|_| GateError::Mls)?;
        Self::of(id, name, network, me, group, storage, None)
    }

    /// Creates a member's view of a gate in its first epoch.
    pub(crate) fn of(
        id: GateId,
        name: GateName,
        network: NetworkId,
        me: VerifyingKey,
        group: MlsGroup,
        storage: Storage,
        place: Option<u64>,
    ) -> Result<Self, GateError> {
        let keys = EpochKeys::of(&group, &Provider::reading(&storage))?;
        Ok(Self {
            id,
            name,
            network,
            me,
            group,
            storage,
            keys,
            past: VecDeque::new(),
            place,
            decided: None,
            pending: None,
            candidates: BTreeMap::new(),
            waiting: BTreeMap::new(),
            stopped: None,
        })
    }

    /// The id of the gate.
    #[must_use]
    pub const fn id(&self) -> GateId {
        self.id
    }

    /// The name of the gate.
    #[must_use]
    pub const fn name(&self) -> &GateName {
        &self.name
    }

    /// This member.
    #[must_use]
    pub const fn me(&self) -> &VerifyingKey {
        &self.me
    }

    /// The current epoch. Each commit that the log decides for ends one.
    #[must_use]
    pub const fn epoch(&self) -> u64 {
        self.keys.epoch
    }

    /// The members of the current epoch.
    #[must_use]
    pub fn members(&self) -> Vec<VerifyingKey> {
        let mut members: Vec<_> = self.group.members().filter_map(|m| identity::of_member(&m).ok()).collect();
        members.sort_unstable();
        members
    }

    /// Index of the first log entry that [`Gate::decide`] still needs.
    #[must_use]
    pub fn next_place(&self) -> u64 {
        self.place.map_or(0, |place| place.saturating_add(1))
    }

    /// Returns true if the log has decided this epoch for a commit that has not arrived. Until it does, entries
    /// of the log mean nothing to this gate.
    #[must_use]
    pub const fn awaits_commit(&self) -> bool {
        self.decided.is_some()
    }

    /// Returns true if this member was removed. Its state is of no more use and should be erased.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        !self.group.is_active()
    }

    /// The reason why the gate can't go on, if it can't.
    #[must_use]
    pub const fn stopped(&self) -> Option<Stopped> {
        self.stopped
    }

    /// Returns a message to all members with this content. Store the gate's state before sending it: the key
    /// that it used must never be used again.
    pub fn post(
        &mut self,
        content: &[u8],
        signer: &SigningKey,
        entropy: &mut impl CryptoRng,
    ) -> Result<Vec<u8>, GateError> {
        self.post_at(content, None, signer, entropy)
    }

    /// Like [`post`](Self::post), with a time of writing that only members can read and nobody else can change.
    pub fn post_at(
        &mut self,
        content: &[u8],
        written: Option<Written>,
        signer: &SigningKey,
        entropy: &mut impl CryptoRng,
    ) -> Result<Vec<u8>, GateError> {
        self.ready(signer)?;
        let too_long = GateError::TooLong(content.len());
        if content.len() > MAX_POST_BYTES {
            return Err(too_long);
        }
        let mut nonce = [0; 32];
        entropy.fill_bytes(&mut nonce);
        let inner = self.atomically(|group, storage| {
            let provider = Provider::new(storage, entropy);
            group.set_aad(written.map_or_default(Written::encode));
            let message = group.create_message(&provider, &NodeSigner(signer), content).ok()?;
            message.tls_serialize_detached().ok()
        })?;
        self.cover(&inner, nonce).ok_or(too_long)
    }

    /// Checks that this member may act with this key.
    pub(crate) fn ready(&self, signer: &SigningKey) -> Result<(), GateError> {
        if self.is_closed() {
            return Err(GateError::Closed);
        }
        if let Some(stopped) = self.stopped {
            return Err(GateError::Stopped(stopped));
        }
        if signer.verifying_key() == self.me { Ok(()) } else { Err(GateError::Signer) }
    }

    pub(crate) fn cover(&self, inner: &[u8], nonce: [u8; 32]) -> Option<Vec<u8>> {
        message::cover(inner, self.id, self.network, &self.keys, &self.me, nonce)
    }

    pub(crate) fn forget_pending(&mut self) {
        self.pending = None;
        // This can't fail: it only writes to memory.
        let _ = self.group.clear_pending_commit(&self.storage);
    }

    /// Lets openmls act on the group. If that returns nothing, the group is restored.
    pub(crate) fn atomically<T>(
        &mut self,
        act: impl FnOnce(&mut MlsGroup, &Storage) -> Option<T>,
    ) -> Result<T, GateError> {
        let before = self.storage.values().clone();
        if let Some(done) = act(&mut self.group, &self.storage) {
            return Ok(done);
        }
        *self.storage.values() = before;
        if let Ok(Some(group)) = MlsGroup::load(&self.storage, &group_id(self.id)) {
            self.group = group;
        }
        Err(GateError::Mls)
    }
}

pub(crate) fn group_id(id: GateId) -> GroupId {
    GroupId::from_slice(id.0.as_bytes())
}

impl core::fmt::Debug for Gate {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        // The rest is secret.
        f.debug_struct("Gate").field("id", &self.id).field("epoch", &self.epoch()).finish_non_exhaustive()
    }
}
