//! Founders of a council. Each describes itself before the network exists, so that nobody ever holds the keys
//! of two founders.

use jurat_crypto::{Digest, NetworkId, Seed};
use jurat_log::{Origin, UnixSeconds};
use jurat_pbft::Epoch;

use super::{
    CouncilChange, HttpUrl, Member, MemberName, MembershipChange, Newcomer, NewcomerError, PeerAddress,
    layout::push_text,
};

/// An organisation that wants to found a council with others and has proven that it holds its keys.
///
/// Technically, it asks to join epoch 0 of a network without a genesis. Instead of a network id, its keys
/// sign the log's origin and the time until which the offer is valid.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Founder {
    origin: Origin,
    until: UnixSeconds,
    newcomer: Newcomer,
}

/// An error verifying a founder's description.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FounderError {
    /// The request is not one to found a council.
    #[error("it is not a request to found a council")]
    Other,
    /// A signature is invalid, or a key has two uses.
    #[error(transparent)]
    Newcomer(#[from] NewcomerError),
}

impl Founder {
    /// Describes the holder of a seed, who wants to found the council of this origin's log.
    #[must_use]
    pub fn of_seed(
        name: MemberName,
        peer: PeerAddress,
        http: HttpUrl,
        origin: Origin,
        until: UnixSeconds,
        seed: &Seed,
    ) -> Self {
        let founding = founding(&origin, until);
        let newcomer = Newcomer::of_seed(name, peer, http, seed, founding, Epoch(0));
        Self { origin, until, newcomer }
    }

    /// Verifies a request that a founder signed for this origin and time.
    pub fn new(origin: Origin, until: UnixSeconds, request: &CouncilChange) -> Result<Self, FounderError> {
        let MembershipChange::Add(newcomer) = request.change() else { return Err(FounderError::Other) };
        let founder = Self { origin, until, newcomer: newcomer.clone() };
        if founder.request() != *request {
            return Err(FounderError::Other);
        }
        founder.newcomer.verify(founding(&founder.origin, until), Epoch(0))?;
        // The member's name may be too long for the names of this log's keys.
        founder.newcomer.member(&founder.origin)?;
        Ok(founder)
    }

    /// The request signed by the founder's keys.
    #[must_use]
    pub fn request(&self) -> CouncilChange {
        CouncilChange::new(Epoch(0), MembershipChange::Add(self.newcomer.clone()))
    }

    /// Origin of the log that the founder wants to keep with others.
    #[must_use]
    pub const fn origin(&self) -> &Origin {
        &self.origin
    }

    /// Time until which the founder's offer is valid.
    #[must_use]
    pub const fn until(&self) -> UnixSeconds {
        self.until
    }

    /// Name, keys and addresses of the founder.
    #[must_use]
    pub const fn description(&self) -> &Newcomer {
        &self.newcomer
    }

    /// Returns the member that the founder becomes in the genesis.
    pub fn member(&self) -> Result<Member, NewcomerError> {
        self.newcomer.member(&self.origin)
    }
}

/// Returns the value that founders sign in place of a network id: SHA-256 of the label `jurat/v1/founding`
/// and LF, the time in seconds (8 bytes), and the origin preceded by its length (1).
fn founding(origin: &Origin, until: UnixSeconds) -> NetworkId {
    let mut out = b"jurat/v1/founding\n".to_vec();
    out.extend_from_slice(&until.value().to_be_bytes());
    push_text(&mut out, origin.as_str());
    NetworkId(Digest::of(&out))
}

#[cfg(test)]
mod tests {
    use jurat_pbft::ReplicaId;

    use super::*;

    fn founder(seed: u8) -> Founder {
        Founder::of_seed(
            MemberName::new("press").unwrap(),
            PeerAddress::new("press.example:8101").unwrap(),
            HttpUrl::new("https://log.press.example").unwrap(),
            Origin::new("log.example/council").unwrap(),
            UnixSeconds::new(1_800_000_000).unwrap(),
            &Seed::from_bytes([seed; 32]),
        )
    }

    #[test]
    fn a_founder_signs_for_one_origin_and_time() {
        let press = founder(1);
        let (origin, until) = (press.origin().clone(), press.until());
        assert_eq!(Founder::new(origin.clone(), until, &press.request()), Ok(press.clone()));
        let other_origin = Origin::new("log.example/other").unwrap();
        let later = UnixSeconds::new(until.value() + 1).unwrap();
        for (origin, until) in [(other_origin, until), (origin, later)] {
            let refused = Founder::new(origin, until, &press.request());
            assert!(matches!(refused, Err(FounderError::Newcomer(_))), "{refused:?}");
        }
    }

    #[test]
    fn only_a_bare_request_to_join_epoch_0_is_one_to_found() {
        let press = founder(1);
        let newcomer = press.description().clone();
        let network = founding(press.origin(), press.until());
        let mut signed = press.request();
        signed.sign(
            ReplicaId(0),
            &Seed::from_bytes([1; 32]).signing_key(jurat_crypto::KeyUse::Vote),
            network,
        );
        let others = [
            CouncilChange::new(Epoch(1), MembershipChange::Add(newcomer)),
            CouncilChange::new(Epoch(0), MembershipChange::Remove(ReplicaId(0))),
            signed,
        ];
        for request in others {
            let refused = Founder::new(press.origin().clone(), press.until(), &request);
            assert_eq!(refused, Err(FounderError::Other));
        }
    }
}
