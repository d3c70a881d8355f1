//! The change by which a member that lost its journal gets a new voting key. It keeps its id, its name and its other
//! keys, so no policy changes. The member's own keys authorise it.

use jurat_crypto::{Digest, Domain, KeyUse, Seed, Signature, SigningKey, VerifyingKey};
use jurat_pbft::{Change, Epoch, ReplicaId};

use super::{Authority, ChangeRefusal, CouncilChange, MembershipChange};
use crate::{
    CouncilHistory, LayoutError, MemberName, Newcomer, NewcomerError, Seat,
    layout::{Read as _, Reader, push_text},
};

/// Domain label of the request, which the link key and the new voting key sign.
const REJOIN: Domain = Domain::new("jurat/v1/council-rejoin");
/// Kind of the change in its layout.
pub(super) const REJOINS: u8 = 4;
/// Maximum number of times that one member may rejoin. Each time ends an epoch and lengthens the history for ever.
pub const MAX_REJOINS: usize = 16;

/// A member's request to rejoin.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rejoin {
    /// Id of the member.
    pub id: ReplicaId,
    /// True if its operator declared that more data was lost than the council tolerates.
    pub is_disaster: bool,
    name: MemberName,
    /// The link key, the new voting key, the log key and the cosigning key.
    keys: [VerifyingKey; 4],
    nonce: Digest,
    /// Signatures by the first two keys.
    signatures: [Signature; 2],
}

/// Derives a member's first voting key, or the one for a nonce.
pub fn voting_key(seed: &Seed, nonce: Option<Digest>) -> SigningKey {
    let Some(nonce) = nonce else { return seed.signing_key(KeyUse::Vote) };
    let derived = Digest::of_parts(&[b"jurat/v1/key/rejoin\n", seed.as_bytes(), nonce.as_bytes()]);
    Seed::from_bytes(*derived.as_bytes()).signing_key(KeyUse::Vote)
}

impl CouncilChange {
    /// Creates a member's request for the voting key of this nonce, from the end of the history's last epoch on.
    #[must_use]
    pub fn to_rejoin(
        history: &CouncilHistory,
        seat: &Seat,
        seed: &Seed,
        nonce: Digest,
        is_disaster: bool,
    ) -> Self {
        let vote = voting_key(seed, Some(nonce));
        let [link, _, log, cosign] = seat.member.keys();
        let mut rejoin = Rejoin {
            id: seat.id,
            is_disaster,
            name: seat.member.name.clone(),
            keys: [*link, vote.verifying_key(), *log, *cosign],
            nonce,
            signatures: [Signature::from_bytes([0; 64]); 2],
        };

        let body = rejoin.body(history.epoch());
        let signers = [seed.signing_key(KeyUse::Link), vote];
        rejoin.signatures = signers.map(|key| REJOIN.sign(&key, history.genesis().network(), &body));
        rejoin.into_change(history.epoch())
    }

    /// Returns the request if a member rejoins. [`change`](Self::change) shows that as the member replacing itself.
    #[must_use]
    pub fn rejoin(&self) -> Option<&Rejoin> {
        if let Authority::Own(rejoin) = &self.authority { Some(rejoin) } else { None }
    }
}

impl Rejoin {
    pub(super) fn into_change(self, epoch: Epoch) -> CouncilChange {
        let join = Newcomer::without_addresses(self.name.clone(), self.keys);
        let change = MembershipChange::Replace { leave: self.id, join };
        CouncilChange { epoch, change, authority: Authority::Own(Box::new(self)), invitation: None }
    }

    /// Returns the refusal for a member that may not rejoin by itself: a quorum has to replace it.
    pub(super) fn needs_quorum(history: &CouncilHistory) -> ChangeRefusal {
        ChangeRefusal::TooFew { have: 0, need: history.council().quorum(), of: history.council().size() }
    }

    /// Checks the request for the end of the history's last epoch.
    pub(super) fn check(&self, history: &CouncilHistory) -> Result<Change, ChangeRefusal> {
        let council = history.council();
        let seat = history.seat(self.id).filter(|_| council.contains(self.id));
        let member = &seat.ok_or(ChangeRefusal::NotAMember(self.id, council.epoch()))?.member;
        if council.size() == 1 || history.rejoins_of(self.id) >= MAX_REJOINS {
            return Err(Self::needs_quorum(history));
        }

        let [link, _, log, cosign] = member.keys();
        let vote = &self.keys[1];
        let body = self.body(council.epoch());
        let signed = |key, signature| REJOIN.verify(key, council.network(), &body, signature).is_ok();
        let is_same = self.name == member.name && self.keys == [*link, *vote, *log, *cosign];
        if !is_same || !signed(link, &self.signatures[0]) {
            return Err(ChangeRefusal::Signature(member.name.clone()));
        }
        // Without this proof, a member could claim the key for which another one is asking.
        if !signed(vote, &self.signatures[1]) {
            return Err(NewcomerError::Unproven(member.name.clone(), "vote").into());
        }

        match history.holder_of(vote) {
            Some(holder) => {
                Err(ChangeRefusal::KeyTaken { newcomer: self.name.clone(), holder: holder.clone() })
            }
            None => Ok(Change::Renew { member: self.id, key: *vote }),
        }
    }

    fn body(&self, epoch: Epoch) -> Vec<u8> {
        let mut out = epoch.0.to_be_bytes().to_vec();
        out.push(REJOINS);
        out.extend_from_slice(&self.id.0.to_be_bytes());
        push_text(&mut out, self.name.as_str());
        out.extend(self.keys.iter().flat_map(VerifyingKey::as_bytes));
        out.extend_from_slice(self.nonce.as_bytes());
        out.push(self.is_disaster.into());
        out
    }

    pub(super) fn encode(&self, epoch: Epoch) -> Vec<u8> {
        let mut out = self.body(epoch);
        for signature in self.signatures {
            out.extend_from_slice(&signature.to_bytes());
        }
        out
    }

    /// Reads everything after the kind of the change.
    pub(super) fn read(mut reader: Reader<'_>) -> Result<Self, LayoutError> {
        let id = reader.replica("id of the member")?;
        let name = MemberName::new(reader.text("name")?);
        let name = name.map_err(|error| LayoutError::Text(error.0, "name of a member"))?;
        let keys = [reader.key("keys")?, reader.key("keys")?, reader.key("keys")?, reader.key("keys")?];
        let nonce = reader.digest("nonce")?;
        let is_disaster = match reader.u8("cause")? {
            cause @ (0 | 1) => cause == 1,
            unknown => return Err(LayoutError::Unknown(unknown, "cause of a rejoin")),
        };
        let signatures = [reader.signature("signatures")?, reader.signature("signatures")?];
        reader.end()?;
        Ok(Self { id, is_disaster, name, keys, nonce, signatures })
    }
}

impl CouncilHistory {
    fn rejoins(&self) -> impl DoubleEndedIterator<Item = &Rejoin> {
        self.steps().iter().filter_map(|step| step.change.rejoin())
    }

    /// Returns the number of times that a member has rejoined.
    pub fn rejoins_of(&self, id: ReplicaId) -> usize {
        self.rejoins().filter(|rejoin| rejoin.id == id).count()
    }

    /// Returns the member that has or had a key, for any use.
    fn holder_of(&self, key: &VerifyingKey) -> Option<&MemberName> {
        let first = self.seats().find(|seat| seat.member.keys().contains(&key)).map(|seat| &seat.member.name);
        first.or_else(|| Some(&self.rejoins().find(|rejoin| rejoin.keys[1] == *key)?.name))
    }

    /// Returns the nonce with which the holder of a seed last rejoined.
    pub fn last_nonce(&self, seed: &Seed) -> Option<Digest> {
        let link = seed.signing_key(KeyUse::Link).verifying_key();
        self.rejoins().rfind(|rejoin| rejoin.keys[0] == link).map(|rejoin| rejoin.nonce)
    }

    /// Derives the present voting key of a seed's holder, for signing changes. A node votes only with the key that its
    /// own journal names.
    #[must_use]
    pub fn voting_key(&self, seed: &Seed) -> SigningKey {
        voting_key(seed, self.last_nonce(seed))
    }
}
