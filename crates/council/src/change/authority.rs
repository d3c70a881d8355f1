//! Authorisation of council changes, by members' signatures or by proposals that the registry has executed.

use jurat_crypto::{Digest, Signature};
use jurat_pbft::{Change, ChangeError, Council, CouncilError, ReplicaId};
use jurat_trust::{Action, Registry, RulesVersion};

use super::{Approved, Authority, CHANGE, ChangeRefusal, CouncilChange, MembershipChange, rejoin::Rejoin};
use crate::{CouncilHistory, HttpUrl, Member, MemberName, Newcomer};

impl CouncilChange {
    /// Returns the change to make to the consensus council, if it is authorised for the last epoch of this
    /// history. The change must end this epoch. The joining node must hold its keys, which no other member
    /// has or ever had. And either at least a quorum of the members has signed, with only valid signatures,
    /// or the registry shows that proposals were approved for exactly this change. All members reach the same
    /// result.
    pub fn authorise(&self, history: &CouncilHistory, registry: &Registry) -> Result<Change, ChangeRefusal> {
        if let Authority::Proposals(approved) = &self.authority {
            self.check_proposals(history, registry, approved)?;
        }
        if self.rejoin().is_some() && registry.version() < RulesVersion::FOURTH {
            return Err(Rejoin::needs_quorum(history));
        }
        if let Some(name) = self.kept_name(history).filter(|_| registry.version() < RulesVersion::FOURTH) {
            return Err(ChangeRefusal::NameTaken(name.clone()));
        }
        // Earlier rules would leave the newcomers without a say in the registry.
        if self.invitation.is_some() && registry.version() < RulesVersion::FIFTH {
            return Err(ChangeError::from(CouncilError::InsufficientPeers { needed: 4, actual: 1 }).into());
        }
        self.follow(history)
    }

    /// Returns the name that the joining node takes over from the member that it replaces, if it does.
    #[must_use]
    pub fn kept_name(&self, history: &CouncilHistory) -> Option<&MemberName> {
        let name = &self.change.joins().filter(|_| self.rejoin().is_none())?.name;
        (history.seat(self.change.leaves()?)?.member.name == *name).then_some(name)
    }

    /// Like [`authorise`](Self::authorise), but without the registry, for readers that have the council's
    /// certificate for executing the change.
    pub fn follow(&self, history: &CouncilHistory) -> Result<Change, ChangeRefusal> {
        if let Authority::Members(signatures) = &self.authority {
            self.check_epoch(history)?;
            let council = history.council();
            let (have, need, of) = (signatures.len(), council.quorum(), council.size());
            // Counting comes first, because it costs nothing.
            if have < need {
                return Err(ChangeRefusal::TooFew { have, need, of });
            }
            for (id, signature) in signatures {
                self.check_signature(council, history, *id, signature)?;
            }
        }
        self.check_request(history)
    }

    /// Checks that the registry has executed these proposals for exactly these nodes, and has not undone
    /// that.
    pub(super) fn check_proposals(
        &self,
        history: &CouncilHistory,
        registry: &Registry,
        approved: &Approved,
    ) -> Result<(), ChangeRefusal> {
        if let Some(newcomer) = self.change.joins() {
            let [link, ..] = newcomer.keys();
            let is_on = registry.council_seat(link).is_some_and(|(_, seat)| seat.removed_by.is_none());
            if !is_on || !registry.carried_out(&approved.add).is_some_and(|action| adds(&action, newcomer)) {
                return Err(ChangeRefusal::NotProposed(approved.add));
            }
        }
        if let Some(leaves) = self.change.leaves() {
            let seat = history.seat(leaves).and_then(|seat| registry.council_seat(seat.member.link.key()));
            if seat.is_none_or(|(_, seat)| seat.removed_by != Some(approved.remove)) {
                return Err(ChangeRefusal::NotProposed(approved.remove));
            }
        }
        Ok(())
    }

    /// Adds the proof that the joining node is the approved one, from the registry that has just executed the
    /// change. Changes signed by members prove this themselves.
    #[must_use]
    pub fn proven_by(mut self, registry: &Registry) -> Self {
        let joins = self.change.joins().is_some();
        if let Authority::Proposals(approved) = &mut self.authority
            && joins
        {
            approved.proof = registry.prove_action(&approved.add).map(Box::new);
        }
        self
    }

    /// Returns true if the name and all keys of the joining node are proven: either a quorum signed them, or
    /// a registry with this digest had executed a proposal for them. The council's certificate contains only
    /// the voting key, so the holder of this key could otherwise show a different name.
    pub(crate) fn proves_newcomer(&self, history: &CouncilHistory, registry: &Digest) -> bool {
        let (Some(newcomer), Authority::Proposals(approved)) = (self.change.joins(), &self.authority) else {
            return true;
        };
        let network = history.genesis().network();
        let proven = approved.proof.as_ref().and_then(|proof| proof.verify(network, registry).ok());
        proven.is_some_and(|(id, action)| id == approved.add && adds(&action, newcomer))
    }

    /// Makes all checks of [`authorise`](Self::authorise) except that for signatures or proposals, to decide
    /// whether the change is worth signing.
    pub fn check_request(&self, history: &CouncilHistory) -> Result<Change, ChangeRefusal> {
        self.check_epoch(history)?;
        if let Some(rejoin) = self.rejoin() {
            return rejoin.check(history);
        }
        self.check_members(history)
    }

    /// Checks that the joining nodes can join the last council, and that the leaving member can leave it.
    pub(super) fn check_members(&self, history: &CouncilHistory) -> Result<Change, ChangeRefusal> {
        let council = history.council();
        // Only a solo log may invite, so an invitation never has the signatures that a council needs.
        if self.invitation.is_some() && council.size() > 1 {
            return Err(ChangeRefusal::TooFew { have: 1, need: council.quorum(), of: council.size() });
        }
        let mut joining = Vec::new();
        for newcomer in self.newcomers() {
            self.check_newcomer(history, newcomer, &mut joining)?;
        }
        let change = match &self.change {
            MembershipChange::Add(join) => Change::Add(*join.vote()),
            MembershipChange::Remove(leave) => Change::Remove(*leave),
            MembershipChange::Replace { leave, join } => {
                Change::Replace { leave: *leave, join: *join.vote() }
            }
        };
        if let Some(stranger) = self.change.leaves().filter(|id| !council.contains(*id)) {
            return Err(ChangeError::NoSuchMember(stranger).into());
        }
        self.successor_of(council, &change)?;
        Ok(change)
    }

    fn check_epoch(&self, history: &CouncilHistory) -> Result<(), ChangeRefusal> {
        let council = history.council().epoch();
        if self.epoch.0 == council.0 {
            Ok(())
        } else {
            Err(ChangeRefusal::OtherEpoch { change: self.epoch, council })
        }
    }

    /// Checks that the joining node holds its keys, that no other member has or ever had its keys or name,
    /// and that receipts can be verified with it as a member. Adds it to the nodes that join in the same change.
    fn check_newcomer<'n>(
        &self,
        history: &CouncilHistory,
        newcomer: &'n Newcomer,
        joining: &mut Vec<(Member, &'n HttpUrl)>,
    ) -> Result<(), ChangeRefusal> {
        newcomer.verify(history.genesis().network(), self.epoch)?;
        let member = newcomer.member(history.genesis().origin())?;
        let others =
            || history.seats().map(|seat| &seat.member).chain(joining.iter().map(|(other, _)| other));
        if self.kept_name(history).is_none() && others().any(|other| other.name == member.name) {
            return Err(ChangeRefusal::NameTaken(member.name));
        }
        let holds = |other: &[_]| member.keys().into_iter().any(|key| other.contains(&key));
        if let Some(holder) = others().find(|other| holds(&other.keys())) {
            return Err(ChangeRefusal::KeyTaken { newcomer: member.name, holder: holder.name.clone() });
        }
        joining.push((member, &newcomer.http));
        history.check_policy_with(joining, self.change.leaves()).map_err(|error| ChangeRefusal::Unnameable {
            name: newcomer.name.clone(),
            reason: error.to_string(),
        })
    }

    /// Returns the members with valid signatures and those without, ordered by id.
    #[must_use]
    pub fn support(&self, history: &CouncilHistory) -> (Vec<ReplicaId>, Vec<ReplicaId>) {
        let council = history.council();
        council.members().partition(|id| {
            let signed = self.signatures().iter().find(|(signer, _)| signer == id);
            signed
                .is_some_and(|(_, signature)| self.check_signature(council, history, *id, signature).is_ok())
        })
    }

    fn check_signature(
        &self,
        council: &Council,
        history: &CouncilHistory,
        id: ReplicaId,
        signature: &Signature,
    ) -> Result<(), ChangeRefusal> {
        let stranger = || ChangeRefusal::NotAMember(id, council.epoch());
        let key = council.key(id).ok_or_else(stranger)?;
        let seat = history.seat(id).ok_or_else(stranger)?;
        CHANGE
            .verify(key, council.network(), &self.body(), signature)
            .map_err(|_| ChangeRefusal::Signature(seat.member.name.clone()))
    }
}

/// Returns true if an action adds this node with the same name and keys.
fn adds(action: &Action, newcomer: &Newcomer) -> bool {
    matches!(action, Action::CouncilAdd(node)
        if node.name.as_str() == newcomer.name.as_str()
            && [node.link, node.vote, node.log, node.cosign] == *newcomer.keys())
}
