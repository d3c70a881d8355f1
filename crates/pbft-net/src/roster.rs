//! The replicated state about members: their keys, their used counters, and their requests for replacements.

use jurat_crypto::{ByteReader, Digest, VerifyingKey};
use jurat_pbft::{Change, ReplicaId, quorum};

use crate::{
    Member, ReplaceError,
    bundle::{Bundle, BundleId},
    layout::{push_count, push_part, read_digest, read_key, read_list},
};

/// Number of a member's latest counters that may be applied in any order. Lower ones count as used.
pub(crate) const WINDOW: u128 = 64;
/// Maximum number of current and former members. Each replacement lengthens all later proofs.
const MAX_SEATS: usize = 1024;

/// The progress of a replacement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Replacement {
    /// The request is recorded, and lacks a quorum.
    Pending {
        /// Number of further members that must request the same replacement.
        missing: usize,
    },
    /// The member is replaced.
    Done,
}

/// The used counters of one member.
#[derive(Clone, Copy, Debug, Default)]
struct Window {
    highest: u128,
    /// Bit `n` is set if `highest - n` is used.
    used: u64,
}

impl Window {
    fn contains(self, counter: u128) -> bool {
        self.highest.checked_sub(counter).is_some_and(|age| age >= WINDOW || self.used & (1 << age) != 0)
    }

    fn insert(&mut self, counter: u128) {
        debug_assert!(!self.contains(counter));
        if let Some(advance) = counter.checked_sub(self.highest) {
            self.used = if advance < WINDOW { self.used << advance } else { 0 };
            self.highest = counter;
        }
        self.used |= 1 << (self.highest - counter);
    }
}

#[derive(Debug)]
struct Seat {
    key: VerifyingKey,
    /// Empty for a founder, whose address is local configuration.
    address: String,
    /// Id of the member that replaced this one.
    successor: Option<ReplicaId>,
    counters: Window,
    /// Digest of the replacement that this member has last requested from the current council.
    request: Option<Digest>,
}

impl Seat {
    fn new(key: VerifyingKey, address: String) -> Self {
        Self { key, address, successor: None, counters: Window::default(), request: None }
    }
}

/// All current and former members. The index of a seat is its [`ReplicaId`].
#[derive(Debug)]
pub struct Roster(Vec<Seat>);

impl Roster {
    /// Creates the roster of a new cluster.
    pub fn new(founders: &[Member]) -> Self {
        Self(founders.iter().map(|founder| Seat::new(founder.key, String::new())).collect())
    }

    pub(crate) fn key(&self, id: ReplicaId) -> Option<&VerifyingKey> {
        Some(&self.0.get(usize::from(id.0))?.key)
    }

    pub(crate) fn id_of(&self, key: &VerifyingKey) -> Option<ReplicaId> {
        let index = self.0.iter().position(|seat| seat.key == *key)?;
        u16::try_from(index).ok().map(ReplicaId)
    }

    /// Returns the keys and addresses to keep links to. They include the member that was replaced last, whose signature
    /// may be needed to certify its own replacement.
    pub(crate) fn contacts(&self) -> impl Iterator<Item = (&VerifyingKey, &str)> {
        let is_contact = |seat: &&Seat| seat.successor.is_none_or(|id| usize::from(id.0) + 1 == self.0.len());
        self.0.iter().filter(is_contact).map(|seat| (&seat.key, seat.address.as_str()))
    }

    pub(crate) fn is_member(&self, id: ReplicaId) -> bool {
        self.0.get(usize::from(id.0)).is_some_and(|seat| seat.successor.is_none())
    }

    /// Returns true if the bundle is from a current member, and its counter is unused.
    pub(crate) fn is_fresh(&self, id: &BundleId) -> bool {
        self.is_member(id.origin) && !self.0[usize::from(id.origin.0)].counters.contains(id.counter)
    }

    pub(crate) fn is_used(&self, member: ReplicaId, counter: u128) -> bool {
        self.0.get(usize::from(member.0)).is_some_and(|seat| seat.counters.contains(counter))
    }

    /// Returns the highest counter among a member's applied bundles, or 0 if there is none.
    pub(crate) fn highest_counter(&self, member: ReplicaId) -> u128 {
        self.0.get(usize::from(member.0)).map_or(0, |seat| seat.counters.highest)
    }

    /// Uses up a bundle's counter, and returns its origin's key. Returns `None` if the bundle must be skipped.
    pub(crate) fn spend(&mut self, bundle: &Bundle) -> Option<VerifyingKey> {
        if !self.is_fresh(&bundle.id) {
            return None;
        }
        let seat = &mut self.0[usize::from(bundle.id.origin.0)];
        seat.counters.insert(bundle.id.counter);
        Some(seat.key)
    }

    /// Records a member's request, and replaces `old` once a quorum agrees. `change` is the one change of the council
    /// that the current batch may make.
    pub(crate) fn request_replacement(
        &mut self,
        requester: ReplicaId,
        old: &VerifyingKey,
        new: &Member,
        change: &mut Option<Change>,
    ) -> Result<Replacement, ReplaceError> {
        let leave = self.id_of(old).ok_or(ReplaceError::NotAMember)?;
        match (self.0[usize::from(leave.0)].successor, self.id_of(&new.key)) {
            (Some(successor), Some(id)) if successor == id => return Ok(Replacement::Done),
            (Some(_), _) => return Err(ReplaceError::NotAMember),
            (None, Some(_)) => return Err(ReplaceError::KeyUsed),
            (None, None) => {}
        }
        if change.is_some() {
            return Err(ReplaceError::Concurrent);
        }
        if self.0.len() >= MAX_SEATS {
            return Err(ReplaceError::TooMany);
        }

        let request = Some(Digest::of_parts(&[old.as_bytes(), new.key.as_bytes(), new.address.as_bytes()]));
        self.0[usize::from(requester.0)].request = request;
        let members = self.0.iter().filter(|seat| seat.successor.is_none()).count();
        let agreeing = self.0.iter().filter(|seat| seat.request == request).count();
        if agreeing < quorum(members) {
            return Ok(Replacement::Pending { missing: quorum(members) - agreeing });
        }

        for seat in &mut self.0 {
            seat.request = None;
        }
        self.0.push(Seat::new(new.key, new.address.clone()));
        self.0[usize::from(leave.0)].successor = self.id_of(&new.key);
        *change = Some(Change::Replace { leave, join: new.key });
        Ok(Replacement::Done)
    }

    /// Returns the roster's layout.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        push_count(&mut out, self.0.len());
        for seat in &self.0 {
            out.extend(seat.key.as_bytes());
            push_part(&mut out, seat.address.as_bytes());
            // Id 0 is a founder's, so it can stand for no successor.
            out.extend(seat.successor.unwrap_or_default().0.to_be_bytes());
            out.extend(seat.counters.highest.to_be_bytes());
            out.extend(seat.counters.used.to_be_bytes());
            out.push(u8::from(seat.request.is_some()));
            out.extend(seat.request.iter().flat_map(Digest::as_bytes));
        }
        out
    }

    /// Decodes the roster's layout.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let mut reader = ByteReader(bytes);
        let seats = read_list(&mut reader, |reader| {
            Some(Seat {
                key: read_key(reader)?,
                address: str::from_utf8(reader.part()?).ok()?.to_owned(),
                successor: match reader.u16()? {
                    0 => None,
                    id => Some(ReplicaId(id)),
                },
                counters: Window { highest: u128::from_be_bytes(*reader.array()?), used: reader.u64()? },
                request: match reader.u8()? {
                    0 => None,
                    1 => Some(read_digest(reader)?),
                    _ => return None,
                },
            })
        })?;
        reader.end()?;
        Some(Self(seats))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_used_once_and_in_any_order_within_the_window() {
        let mut window = Window::default();
        let counters = [5, 0, 63, 1, 64, 2, 128, 65, u128::MAX, u128::MAX - 63];
        for (index, counter) in counters.into_iter().enumerate() {
            assert!(!window.contains(counter), "{counter}");
            window.insert(counter);
            assert!(counters[..=index].iter().all(|used| window.contains(*used)), "{counter}");
        }
        assert!(window.contains(u128::MAX - 64));
    }
}
