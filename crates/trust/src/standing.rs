//! Records of standing: all that a reader needs to know about one key or federation.
//!
//! Under the fifth rules the log has a new record whenever one changes. They are derived from the rows of the tables that
//! changed, so they don't depend on the kind of operation.

mod layout;

use alloc::{collections::BTreeSet, vec::Vec};

use crate::{
    FederationId, KeyBytes, KeyReport, KeyRole, KeyStanding, Operation, OrderedTime, Registry, Revocation,
    Revoker, Voucher, key_report::Claims,
};

/// The thing that a record is about. The records of one operation are logged in this order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Topic {
    /// The start of the records.
    Start,
    /// A federation.
    Federation(FederationId),
    /// A key, registered or not.
    Key(KeyBytes),
}

/// A record. Each replaces the earlier ones about its topic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Standing {
    /// From here on, every registered or revoked key has a record.
    Start {
        /// True if keys without a federation may have revoked themselves earlier, and have no record.
        has_gap: bool,
    },
    /// The standing of a federation.
    Federation(Voucher),
    /// The standing of a key.
    Key(KeyRecord),
}

/// The record of a key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeyRecord {
    /// The key.
    pub key: KeyBytes,
    /// The federation that registered it, and its role there.
    pub holder: Option<(FederationId, KeyRole)>,
    /// The places in the log at which its standing changed.
    pub term: Term,
    /// The key that replaced it by one rotation.
    pub replaced_by: Option<KeyBytes>,
    /// The times of its rotation or revocation.
    pub revocation: Option<Revocation>,
    claims: Claims,
}

/// The history of one key, by indexes in the log.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Term {
    /// The operation that enrolled it in a federation; 0 if that was before the records started.
    pub enrolled: Option<u64>,
    /// The first operation that rotated or revoked it; 0 if that was before the records started.
    pub ended: Option<u64>,
    /// The operation that revoked it, or that started the records afterwards. A rotation is none, since its grace period
    /// is there for signing.
    pub retired: Option<u64>,
}

/// An operation's place in the log, with what the registry was before it.
#[derive(Clone, Copy, Debug)]
pub struct Occasion {
    /// The operation's index.
    pub index: u64,
    keys: u32,
    were_fifth: bool,
}

impl Term {
    /// Returns true if the key's federation vouches for the entry at an index.
    #[must_use]
    pub fn covers(&self, index: u64) -> bool {
        self.enrolled.is_some_and(|enrolled| enrolled <= index)
            && self.retired.is_none_or(|retired| index < retired)
    }
}

impl Standing {
    /// Returns true if this is the record of a federation that is not active.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        matches!(self, Self::Federation(federation) if federation.status != crate::Status::Active)
    }

    /// Returns the thing that the record is about.
    #[must_use]
    pub fn topic(&self) -> Topic {
        match self {
            Self::Start { .. } => Topic::Start,
            Self::Federation(federation) => Topic::Federation(federation.id.clone()),
            Self::Key(record) => Topic::Key(record.key),
        }
    }

    /// Returns the term, if the record is about a key.
    #[must_use]
    pub const fn term(&self) -> Option<Term> {
        if let Self::Key(record) = self { Some(record.term) } else { None }
    }
}

impl KeyRecord {
    /// Returns the record of a key that was never registered or revoked.
    #[must_use]
    pub fn blank(key: KeyBytes) -> Self {
        Self {
            key,
            holder: None,
            term: Term::default(),
            replaced_by: None,
            revocation: None,
            claims: Claims::default(),
        }
    }

    /// Returns the report on the key at a time, given its federation and the key in use that replaced it.
    #[must_use]
    pub fn report(
        &self,
        federation: Option<Voucher>,
        successor: Option<KeyBytes>,
        now: OrderedTime,
    ) -> KeyReport {
        let standing = match self.revocation {
            Some(revocation) if now <= revocation.grace_until => KeyStanding::InGrace(revocation),
            Some(revocation) => KeyStanding::Revoked(revocation),
            None if self.holder.is_some() => KeyStanding::InUse,
            None => KeyStanding::Unknown,
        };
        let (revoked_by, stolen_since) = self.claims.prevailing(federation.as_ref());
        let role = self.holder.as_ref().map(|(_, role)| *role);
        KeyReport { standing, federation, role, revoked_by, stolen_since, successor }
    }
}

/// # Records of standing, for a node
impl Registry {
    /// Prepares for the operation at an index, so that [`changed_topics`](Self::changed_topics) returns only its changes.
    pub fn occasion(&mut self, index: u64) -> Occasion {
        if self.federations.changed().len()
            + self.keys.table.changed().len()
            + self.keys.notices.changed().len()
            > 0
        {
            self.settle();
        }
        Occasion { index, keys: self.keys.table.len(), were_fifth: self.rules.are_fifth() }
    }

    /// Returns the topics with which the records start.
    #[must_use]
    pub fn all_topics(&self) -> BTreeSet<Topic> {
        let federations =
            self.federations.iter().map(|(_, federation)| Topic::Federation(federation.id.clone()));
        let keys = self.keys.table.iter().map(|(_, key)| key.bytes);
        let revoked = self.keys.notices.iter().map(|(_, notice)| notice.key);
        federations.chain(keys.chain(revoked).map(Topic::Key)).chain([Topic::Start]).collect()
    }

    /// Returns the topics whose records the last operation may have changed.
    #[must_use]
    pub fn changed_topics(&self, operation: &Operation) -> BTreeSet<Topic> {
        let registered = self.keys.table.changed().map(|key| key.bytes);
        let revoked = self.keys.notices.changed().map(|notice| notice.key);
        // An unlisted notice is in no table.
        let unlisted = operation.as_self_revocation().map(|(key, _)| KeyBytes::from(key));
        let keys: Vec<_> = registered.chain(revoked).chain(unlisted).collect();

        let mut topics: BTreeSet<_> =
            self.federations.changed().map(|federation| Topic::Federation(federation.id.clone())).collect();
        if !topics.is_empty() || self.links().any(|link| keys.contains(link)) {
            topics.extend(self.seat_topics());
        }
        topics.extend(keys.into_iter().map(Topic::Key));
        topics
    }

    /// Returns the federations that may have won or lost a seat.
    #[must_use]
    pub fn seat_topics(&self) -> BTreeSet<Topic> {
        let registrar = |link| self.keys.find(link).map(|key| self.keys.table.at(key).federation);
        let holders = self.links().flat_map(|link| [self.holder_of(link), registrar(link)]).flatten();
        holders.map(|holder| Topic::Federation(self.federations.at(holder).id.clone())).collect()
    }

    /// Returns the present record about a topic, given the last one.
    #[must_use]
    pub fn standing_on(
        &self,
        topic: &Topic,
        last: Option<&Standing>,
        occasion: Occasion,
    ) -> Option<Standing> {
        Some(match topic {
            Topic::Start => Standing::Start { has_gap: self.has_full_list() },
            Topic::Federation(id) => Standing::Federation(self.voucher(id).ok()?),
            Topic::Key(key) => Standing::Key(self.key_record(
                key,
                last.and_then(Standing::term).unwrap_or_default(),
                occasion,
            )),
        })
    }

    fn key_record(&self, key: &KeyBytes, last: Term, occasion: Occasion) -> KeyRecord {
        let (place, report) = (self.keys.find(key), self.key_report(key));
        let revocation = match place {
            Some(place) => self.keys.table.at(place).revocation,
            None => {
                self.keys.notice(*key, Revoker::Itself).map(crate::revocation::RevocationNotice::revocation)
            }
        };

        let is_adoption = self.rules.are_fifth() && !occasion.were_fifth;
        let index_unless = |is_earlier| if is_earlier { 0 } else { occasion.index };
        let term = Term {
            enrolled: last.enrolled.or(place.map(|place| index_unless(place.value() < occasion.keys))),
            ended: last.ended.or(revocation.map(|_| index_unless(is_adoption))),
            retired: last.retired.or(report.revoked_by.map(|_| occasion.index)),
        };

        let next = place.and_then(|place| self.keys.chain_from(place).nth(1));
        KeyRecord {
            key: *key,
            holder: report.federation.map(|federation| federation.id).zip(report.role),
            term,
            replaced_by: next.map(|next| self.keys.table.at(next).bytes),
            revocation,
            claims: self.claims(key),
        }
    }

    /// Returns the link keys of all present and former members.
    fn links(&self) -> impl Iterator<Item = &KeyBytes> {
        self.roster.iter().flat_map(|roster| roster.members().chain(roster.former_members()))
    }
}
