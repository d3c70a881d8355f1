//! Operations on keys: adding, rotating, revoking.

use alloc::vec::Vec;

use jurat_crypto::VerifyingKey;

use crate::{
    Event, FederationId, KeyBytes, KeyGroup, KeyStanding, OrderedTime, Registry, Rejection, Revocation,
    RevocationTerms,
    apply::Step,
    federation::Federation,
    growth::KEY_BYTES,
    keys::{Key, MAX_ATTESTORS, MAX_GRACE_DAYS, ROTATION_INTERVAL_DAYS, Role},
    operation::{CheckedOperation, KeySet, MAX_KEYS, Rotation},
    table::Index,
};

/// # The standing of keys
impl Registry {
    /// Returns the current standing of a key. Attestors' keys that no federation vouches for are
    /// [unknown](KeyStanding::Unknown), which is not held against them.
    #[must_use]
    pub fn key_standing(&self, key: impl Into<KeyBytes>) -> KeyStanding {
        self.keys.standing(&key.into(), self.now())
    }

    pub(crate) fn plan_key_change<'a>(
        &self,
        author: Index<Federation>,
        group: &'a KeyGroup,
        add: &'a [VerifyingKey],
        threshold: u8,
    ) -> Result<Step<'a>, Rejection> {
        let role = match group {
            KeyGroup::Admin => Role::Admin,
            KeyGroup::Team(team) => Role::Team(self.find_team(author, team)?),
        };
        let keys = self.keys_in_use(author, role).len() + add.len();
        if keys > MAX_KEYS {
            return Err(Rejection::Full("keys of the group"));
        }
        if threshold == 0 || usize::from(threshold) > keys {
            return Err(Rejection::ThresholdOutOfReach { group: group.clone(), keys, threshold });
        }
        Ok(Step::ChangeKeys { role, add, threshold: Some((group, threshold)) })
    }

    pub(crate) fn plan_attestors<'a>(
        &self,
        author: Index<Federation>,
        keys: &'a [VerifyingKey],
    ) -> Result<Step<'a>, Rejection> {
        if self.keys_in_use(author, Role::Attestor).len() + keys.len() > MAX_ATTESTORS {
            return Err(Rejection::Full("attestors' keys of the federation"));
        }
        Ok(Step::ChangeKeys { role: Role::Attestor, add: keys, threshold: None })
    }

    /// Plans a rotation. Only the old key and the new one sign it.
    pub(crate) fn plan_rotation<'a>(
        &self,
        author: Index<Federation>,
        operation: &CheckedOperation,
        at: OrderedTime,
        rotation: &'a Rotation,
    ) -> Result<Step<'a>, Rejection> {
        let Rotation { old, new, grace_until } = rotation;
        let index = self.own_key(author, old)?;
        let grace_until = self.end_of_grace(at, *grace_until)?;
        self.require_newcomers(operation, core::slice::from_ref(new))?;
        if operation.signers.binary_search(old.as_bytes()).is_err() {
            return Err(Rejection::MissingSignature(KeyBytes::from(old)));
        }
        let stray = |signer: &&[u8; 32]| ![old.as_bytes(), new.as_bytes()].contains(signer);
        if let Some(signer) = operation.signers.iter().find(stray) {
            return Err(Rejection::StraySigner(KeyBytes(*signer)));
        }
        if self.rules.are_third()
            && let Some(predecessor) = self.keys.chain(index).nth_back(1)
            && let Some(Revocation { revoked_at, .. }) = self.keys.table.at(predecessor).revocation
            && let earliest = revoked_at.plus_days(ROTATION_INTERVAL_DAYS)
            && at < earliest
        {
            return Err(Rejection::RotationTooSoon { key: KeyBytes::from(old), earliest });
        }
        Ok(Step::RotateKey { old: index, new, grace_until })
    }

    /// Plans a revocation. It has to leave enough keys for the group's threshold. The grace period of a
    /// replaced key can be ended early: whoever has stolen the key could use it until then.
    pub(crate) fn plan_revocation<'a>(
        &self,
        author: Index<Federation>,
        at: OrderedTime,
        key: &VerifyingKey,
        terms: RevocationTerms,
    ) -> Result<Step<'a>, Rejection> {
        let index = self.known_key(author, key)?;
        if terms.grace_until().is_none() && self.rules.are_fourth() {
            return self.plan_revocation_on_terms(author, index, terms);
        }
        // Earlier rules judge any terms by their encoding, as a time.
        let grace_until = terms.pack();
        if let Some(Revocation { grace_until: known, .. }) = self.keys.table.at(index).revocation {
            let works = self.rules.are_third() && at <= known;
            let sooner = works.then(|| self.end_of_grace(at, grace_until)).transpose()?;
            return match sooner.filter(|sooner| *sooner < known) {
                Some(grace_until) => Ok(Step::RevokeKey { key: index, grace_until }),
                None => Err(Rejection::RevokedKey { key: KeyBytes::from(key), grace_until: known }),
            };
        }
        let grace_until = self.end_of_grace(at, grace_until)?;
        self.require_spare_key(author, self.keys.table.at(index).role)?;
        Ok(Step::RevokeKey { key: index, grace_until })
    }

    /// Checks that a group can lose one of its keys in use, and still meet its threshold.
    pub(crate) fn require_spare_key(&self, author: Index<Federation>, role: Role) -> Result<(), Rejection> {
        let federation = self.federations.at(author);
        let (group, threshold) = match role {
            Role::Admin => (KeyGroup::Admin, federation.threshold),
            Role::Team(place) => {
                let team = &federation.teams[usize::from(place)];
                (KeyGroup::Team(team.id.clone()), team.threshold)
            }
            Role::Attestor => return Ok(()),
        };
        let keys = self.keys_in_use(author, role).len() - 1;
        if keys < threshold.into() {
            return Err(Rejection::ThresholdOutOfReach { group, keys, threshold });
        }
        Ok(())
    }

    /// Returns the last moment at which a key's signatures count if it is replaced or revoked at this time.
    fn end_of_grace(&self, at: OrderedTime, asked: OrderedTime) -> Result<OrderedTime, Rejection> {
        // The signer can't know when the operation will be ordered, so any past time means "immediately".
        if self.rules.are_second() && asked <= at {
            return Ok(just_before(at));
        }
        if asked < at {
            return Err(Rejection::GraceBeforeRevocation { revoked_at: at, grace_until: asked });
        }
        if asked > at.plus_days(MAX_GRACE_DAYS) {
            return Err(Rejection::GraceTooLong { revoked_at: at, grace_until: asked });
        }
        Ok(asked)
    }

    /// Finds a key in use of this federation.
    fn own_key(&self, author: Index<Federation>, key: &VerifyingKey) -> Result<Index<Key>, Rejection> {
        let index = self.known_key(author, key)?;
        match self.keys.table.at(index).revocation {
            None => Ok(index),
            Some(Revocation { grace_until, .. }) => {
                Err(Rejection::RevokedKey { key: KeyBytes::from(key), grace_until })
            }
        }
    }

    /// A key that this federation has or had.
    fn known_key(&self, author: Index<Federation>, key: &VerifyingKey) -> Result<Index<Key>, Rejection> {
        let key = KeyBytes::from(key);
        let found = self.keys.find(&key).filter(|index| self.keys.table.at(*index).federation == author);
        found.ok_or_else(|| Rejection::UnknownKey { federation: self.federations.at(author).id.clone(), key })
    }

    pub(crate) fn change_keys(
        &mut self,
        author: Index<Federation>,
        role: Role,
        add: &[VerifyingKey],
        threshold: Option<(&KeyGroup, u8)>,
        events: &mut Vec<Event>,
    ) {
        let federation = self.federations.at(author).id.clone();
        if !add.is_empty() {
            let keys: Vec<_> = add.iter().map(KeyBytes::from).collect();
            for key in &keys {
                self.insert_key(*key, author, role, None);
            }
            events.push(Event::KeysAdded { federation: federation.clone(), keys });
        }
        if let Some((group, threshold)) = threshold {
            let record = self.federations.at_mut(author);
            match role {
                Role::Team(place) => record.teams[usize::from(place)].threshold = threshold,
                Role::Admin | Role::Attestor => record.threshold = threshold,
            }
            events.push(Event::ThresholdSet { federation, group: group.clone(), threshold });
        }
    }

    pub(crate) fn rotate_key(
        &mut self,
        author: Index<Federation>,
        old: Index<Key>,
        new: &VerifyingKey,
        revocation: Revocation,
        events: &mut Vec<Event>,
    ) {
        let (role, key) = (self.keys.table.at(old).role, self.keys.table.at(old).bytes);
        self.retire_key(old, revocation);
        let replaced_by = KeyBytes::from(new);
        self.insert_key(replaced_by, author, role, Some(old));
        let federation = self.federations.at(author).id.clone();
        events.push(Event::KeyRotated { federation, key, replaced_by, revocation });
    }

    pub(crate) fn revoke_key(
        &mut self,
        author: Index<Federation>,
        index: Index<Key>,
        revocation: Revocation,
        events: &mut Vec<Event>,
    ) {
        if self.rules.are_fourth() {
            self.note_revocation(index, None);
        }
        let mut revoked = alloc::vec![index];
        if self.rules.are_third() {
            // The person could otherwise go on signing with an earlier key that is still in its grace period.
            let earlier = self.keys.working_before(index, self.time);
            let outlasts = |key: &Index<Key>| {
                self.keys
                    .table
                    .at(*key)
                    .revocation
                    .is_some_and(|known| known.grace_until > revocation.grace_until)
            };
            revoked.extend(earlier.into_iter().filter(outlasts));
        }
        for index in revoked {
            let revocation = self.retire_key(index, revocation);
            let (federation, key) = (self.federations.at(author).id.clone(), self.keys.table.at(index).bytes);
            events.push(Event::KeyRevoked { federation, key, revocation });
        }
    }

    /// Replaces all admin keys of a federation.
    pub(crate) fn replace_admins(&mut self, federation: Index<Federation>, admin: &KeySet) {
        let revocation = Revocation { revoked_at: self.time(), grace_until: just_before(self.time()) };
        let mut former = self.keys_in_use(federation, Role::Admin).to_vec();
        if self.rules.are_third() {
            let works = |key: &Key| key.revocation.is_some_and(|known| known.grace_until >= self.time());
            let admins = self
                .keys
                .table
                .iter()
                .filter(|(_, key)| (key.federation, key.role) == (federation, Role::Admin) && works(key));
            former.extend(admins.map(|(index, _)| index));
        }
        for key in former {
            self.retire_key(key, revocation);
        }
        for key in admin.keys() {
            self.insert_key(KeyBytes::from(key), federation, Role::Admin, None);
        }
        self.federations.at_mut(federation).threshold = admin.threshold();
    }

    /// Takes a key out of use, and returns the recorded revocation. Shortening a grace period keeps the original
    /// time of revocation.
    pub(crate) fn retire_key(&mut self, index: Index<Key>, revocation: Revocation) -> Revocation {
        let key = self.keys.table.at_mut(index);
        let revoked_at = key.revocation.map_or(revocation.revoked_at, |known| known.revoked_at);
        let revocation = Revocation { revoked_at, ..revocation };
        key.revocation = Some(revocation);
        let (author, role) = (key.federation, key.role);
        self.indexes.links[author.place()].keys_mut(role).retain(|other| *other != index);
        revocation
    }

    pub(crate) fn insert_key(
        &mut self,
        key: KeyBytes,
        author: Index<Federation>,
        role: Role,
        predecessor: Option<Index<Key>>,
    ) {
        let index = self.keys.add(key, author, role, predecessor);
        self.indexes.charge(author, KEY_BYTES);
        let links = &mut self.indexes.links[author.place()];
        links.keys_mut(role).push(index);
        links.add_to_history(index, role);
    }

    fn keys_in_use(&self, author: Index<Federation>, role: Role) -> &[Index<Key>] {
        self.indexes.links[author.place()].keys(role)
    }
}

/// Returns the end of an empty grace period, which does not even cover operations of the same batch.
pub(crate) const fn just_before(at: OrderedTime) -> OrderedTime {
    OrderedTime(at.0.saturating_sub(1))
}

/// A replaced or revoked key.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RetiredKey {
    /// The key.
    pub key: KeyBytes,
    /// The group that it belonged to.
    pub group: KeyGroup,
    /// Time of its revocation, and end of its grace period.
    pub revocation: Revocation,
    /// The key in use that replaced it, by one rotation or several.
    pub successor: Option<KeyBytes>,
}

/// # Retired keys
impl Registry {
    /// Returns the replaced and revoked keys of a federation's admins and teams, the most recently added
    /// first.
    pub fn retired_keys(&self, federation: &FederationId) -> Result<Vec<RetiredKey>, Rejection> {
        let index = self.find(federation)?;
        let teams = &self.federations.at(index).teams;
        let retired = |key: &Key| {
            let group = match key.role {
                Role::Admin => KeyGroup::Admin,
                Role::Team(place) => KeyGroup::Team(teams[usize::from(place)].id.clone()),
                Role::Attestor => return None,
            };
            let latest = self.keys.table.at(self.keys.chain(key.person).next_back()?);
            let successor = latest.revocation.is_none().then_some(latest.bytes);
            Some(RetiredKey { key: key.bytes, group, revocation: key.revocation?, successor })
        };
        let newest_first = self.indexes.links[index.place()].all_signers.iter().rev();
        Ok(newest_first.filter_map(|key| retired(self.keys.table.at(*key))).collect())
    }
}
