//! Keys: their holders, their successors and their revocation.
//!
//! A key belongs to one holder for ever. A key in two groups or two federations would let one person count
//! several times, and a key that could be registered again after its revocation would undo it. So every key
//! that was ever registered stays on record.

use alloc::{collections::BTreeMap, string::String, vec::Vec};
use core::fmt;

use jurat_crypto::{KeyName, VerifyingKey};
use serde::{Serialize, Serializer};

use crate::{
    DecodeError, OrderedTime, Revoker,
    enrolment::read_name,
    federation::Federation,
    revocation::RevocationNotice,
    table::{Index, Record, Table},
    wire::{self, Read, Reader, Write},
};

/// Maximum grace period of a replaced or revoked key, in days.
pub const MAX_GRACE_DAYS: u64 = 365;
/// Minimum time between two rotations by one person, in days, from the third rules on. A rotation needs no admin, so
/// a thief could otherwise replace a stolen key faster than the admins can sign its revocation.
pub(crate) const ROTATION_INTERVAL_DAYS: u64 = 1;
/// Maximum number of attestors' keys that a federation vouches for at a time.
pub(crate) const MAX_ATTESTORS: usize = 4096;

/// The bytes of a key, which were validated when it was registered.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KeyBytes(pub [u8; 32]);

impl From<&VerifyingKey> for KeyBytes {
    fn from(key: &VerifyingKey) -> Self {
        Self(*key.as_bytes())
    }
}

impl fmt::Display for KeyBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&wire::hex(&self.0))
    }
}

impl fmt::Debug for KeyBytes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}..", wire::hex(&self.0[..4]))
    }
}

impl Serialize for KeyBytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let text: String = wire::hex(&self.0);
        serializer.serialize_str(&text)
    }
}

/// Role of a key within its federation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Role {
    Admin,
    /// Signs for the team at this place in the federation's list.
    Team(u8),
    Attestor,
}

/// The revocation of a key, by replacement or outright.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
pub struct Revocation {
    /// Time of the revocation.
    pub revoked_at: OrderedTime,
    /// Last moment at which the key's signatures count.
    pub grace_until: OrderedTime,
}

/// The permanent record of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Key {
    pub(crate) bytes: KeyBytes,
    pub(crate) federation: Index<Federation>,
    pub(crate) role: Role,
    /// The first key in the chain of rotations that leads to this one. All keys of a chain belong to one
    /// person.
    pub(crate) person: Index<Self>,
    pub(crate) revocation: Option<Revocation>,
    /// The name in an attestor's request to enrol.
    pub(crate) name: Option<KeyName>,
}

impl Record for Key {
    fn leaf(&self, out: &mut Vec<u8>) {
        out.bytes(&self.bytes.0);
        out.u32(self.federation.value());
        let (role, team) = match self.role {
            Role::Admin => (0, 0),
            Role::Team(team) => (1, team),
            Role::Attestor => (2, self.name.is_some().into()),
        };
        out.u8(role);
        out.u8(team);
        out.u32(self.person.value());
        out.bool(self.revocation.is_some());
        if let Some(Revocation { revoked_at, grace_until }) = self.revocation {
            out.u64(revoked_at.0);
            out.u64(grace_until.0);
        }
        if let Some(name) = &self.name {
            out.short(name.as_str());
        }
    }
}

impl Key {
    pub(crate) fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let bytes = KeyBytes(*reader.array("key")?);
        let federation = Index::new(reader.u32("key's federation")?);
        let (role, has_name) = match (reader.u8("role")?, reader.u8("key's team")?) {
            (0, 0) => (Role::Admin, false),
            (1, team) => (Role::Team(team), false),
            (2, named @ 0..=1) => (Role::Attestor, named == 1),
            (value, _) => return Err(DecodeError::Value { what: "role of a key", value: value.into() }),
        };
        let person = Index::new(reader.u32("person")?);
        let revoked = reader.bool("revocation")?;
        let revocation = revoked
            .then(|| {
                let revoked_at = reader.time("revocation")?;
                Ok::<_, DecodeError>(Revocation { revoked_at, grace_until: reader.time("end of grace")? })
            })
            .transpose()?;
        let name = has_name.then(|| read_name(reader)).transpose()?;
        Ok(Self { bytes, federation, role, person, revocation, name })
    }
}

/// Standing of a key at a given time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case", tag = "standing")]
pub enum KeyStanding {
    /// The registry does not know the key, which is not held against it.
    Unknown,
    /// The key is in use.
    InUse,
    /// The key was replaced or revoked, and its signatures still count.
    InGrace(Revocation),
    /// The key was replaced or revoked, and its signatures no longer count.
    Revoked(Revocation),
}

/// All keys, indexed by their bytes.
#[derive(Clone, Default, Debug)]
pub(crate) struct Keys {
    pub(crate) table: Table<Key>,
    by_key: BTreeMap<KeyBytes, Index<Key>>,
    /// The keys that followed a person's first key, oldest first.
    successors: BTreeMap<Index<Key>, Vec<Index<Key>>>,
    /// For a person's first key, a later one before which all have stopped working. This only saves time.
    first_working: BTreeMap<Index<Key>, Index<Key>>,
    /// Revocations under the fourth rules, also of keys that were never registered.
    pub(crate) notices: Table<RevocationNotice>,
    notices_by_key: BTreeMap<(KeyBytes, Revoker), Index<RevocationNotice>>,
    /// The notices that are [not part of the state](crate::unlisted).
    pub(crate) unlisted: BTreeMap<KeyBytes, RevocationNotice>,
}

impl PartialEq for Keys {
    fn eq(&self, other: &Self) -> bool {
        self.table == other.table && self.notices == other.notices
    }
}

impl Keys {
    pub(crate) fn find(&self, key: &KeyBytes) -> Option<Index<Key>> {
        self.by_key.get(key).copied()
    }

    /// Returns true if a key was registered or has revoked itself, so that nobody can register it.
    pub(crate) fn is_taken(&self, key: &KeyBytes) -> bool {
        self.is_listed(key) || self.unlisted.contains_key(key)
    }

    /// Like [`is_taken`](Self::is_taken), for a key that need not have signed the present operation.
    pub(crate) fn is_listed(&self, key: &KeyBytes) -> bool {
        self.by_key.contains_key(key) || self.notices_by_key.contains_key(&(*key, Revoker::Itself))
    }

    pub(crate) fn notice(&self, key: KeyBytes, revoker: Revoker) -> Option<&RevocationNotice> {
        let unlisted =
            || self.unlisted.get(&key).filter(|notice| notice.revoker == revoker && !self.is_listed(&key));
        self.notices_by_key.get(&(key, revoker)).map(|index| self.notices.at(*index)).or_else(unlisted)
    }

    /// Adds a notice. A later one by the same revoker only corrects the claim; a retirement leaves it as it is.
    pub(crate) fn record(&mut self, notice: RevocationNotice) {
        let known = self.notices_by_key.entry((notice.key, notice.revoker));
        let index = *known.or_insert_with(|| self.notices.push(notice));
        if notice.stolen_since.is_some() || notice.revoker == Revoker::Itself {
            self.notices.at_mut(index).stolen_since = notice.stolen_since;
        }
    }

    /// Adds a stored key. Returns false if it was there already.
    pub(crate) fn restore(&mut self, key: Key) -> bool {
        let (bytes, person) = (key.bytes, key.person);
        let index = self.table.push(key);
        if person != index {
            self.successors.entry(person).or_default().push(index);
        }
        self.by_key.insert(bytes, index).is_none()
    }

    /// Adds a key. Without a predecessor, it belongs to a new person.
    pub(crate) fn add(
        &mut self,
        key: KeyBytes,
        federation: Index<Federation>,
        role: Role,
        predecessor: Option<Index<Key>>,
    ) -> Index<Key> {
        let index = self.table.next_index();
        let person = predecessor.map_or(index, |predecessor| self.table.at(predecessor).person);
        self.restore(Key { bytes: key, federation, role, person, revocation: None, name: None });
        index
    }

    /// Returns all keys of this key's person, oldest first.
    pub(crate) fn chain(&self, key: Index<Key>) -> impl DoubleEndedIterator<Item = Index<Key>> {
        let first = self.table.at(key).person;
        core::iter::once(first).chain(self.successors.get(&first).into_iter().flatten().copied())
    }

    /// Returns this key and those that replaced it, oldest first.
    pub(crate) fn chain_from(&self, key: Index<Key>) -> impl Iterator<Item = Index<Key>> {
        let successors = self.successors.get(&self.table.at(key).person).map_or(&[][..], Vec::as_slice);
        let later = &successors[successors.partition_point(|other| *other <= key)..];
        core::iter::once(key).chain(later.iter().copied())
    }

    /// Returns the keys before this one in its chain that still work, oldest first. `now` must never decrease.
    ///
    /// No key ever works again, so the next search skips those that have stopped. Otherwise each of a batch's short
    /// revocations could walk a long chain.
    pub(crate) fn working_before(&mut self, key: Index<Key>, now: OrderedTime) -> Vec<Index<Key>> {
        let person = self.table.at(key).person;
        let start = self.first_working.get(&person).copied().unwrap_or(person);
        let works =
            |key: &Index<Key>| self.table.at(*key).revocation.is_none_or(|known| now <= known.grace_until);
        let working: Vec<_> = self.chain_from(start).take_while(|other| *other < key).filter(works).collect();

        let next_start = working.first().copied().unwrap_or(key);
        if next_start > start {
            self.first_working.insert(person, next_start);
        }
        working
    }

    pub(crate) fn standing(&self, key: &KeyBytes, at: OrderedTime) -> KeyStanding {
        match self.find(key).map(|index| self.table.at(index).revocation) {
            None => self
                .notice(*key, Revoker::Itself)
                .map_or(KeyStanding::Unknown, |notice| KeyStanding::Revoked(notice.revocation())),
            Some(None) => KeyStanding::InUse,
            Some(Some(revocation)) if at <= revocation.grace_until => KeyStanding::InGrace(revocation),
            Some(Some(revocation)) => KeyStanding::Revoked(revocation),
        }
    }
}
