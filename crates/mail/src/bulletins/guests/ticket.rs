//! The seal around a visit and its reply. They travel over HTTP, where others must not see who writes to whom.
//!
//! A ticket is a sealed letter from the guest to the member with a new key, which encrypts one visit and its reply.

use chacha20poly1305::{KeyInit as _, XChaCha20Poly1305, aead::Aead as _};
use jurat_codec as codec;
use jurat_crypto::{
    Digest, Letter, LetterId, NetworkId, SealContext, SealingKey, SealingPublicKey, SigningKey, VerifyingKey,
    open, seal,
};
use rand::{RngExt as _, rngs::StdRng};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use zeroize::Zeroizing;

use super::MailPoll;
use crate::{
    EntryBytes,
    files::{FileId, Offer},
};

/// Time for which a ticket counts, in seconds. A visit may take minutes on a radio line.
const TICKET_LIFE: u32 = 900;
/// Maximum time by which a guest's clock may be ahead, in seconds.
const AHEAD: u32 = 120;

/// A guest's request to a member.
#[derive(Debug, Serialize, Deserialize)]
pub enum GuestRequest {
    /// Exchange letters, posts and notices. The answer is a [`Reply`](super::Reply).
    Mail(MailPoll),
    /// Take chunks of a file. The answer is the number of its chunks at the member, or `None` if there is no room.
    Upload {
        /// The file, and how long to keep it.
        offer: Offer,
        /// Index of the first chunk.
        from: u32,
        /// The chunks; none to ask where to go on.
        chunks: EntryBytes,
    },
    /// Send chunks of a file. The answer is empty if the member lacks them.
    Download {
        /// The file.
        id: FileId,
        /// Index of the first chunk.
        from: u32,
        /// Maximum number of chunks.
        count: u32,
    },
}

/// The reason for refusing a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum TicketError {
    /// The request is damaged, or sealed to another member.
    #[error("the request is not a visit to this member")]
    Unreadable,
    /// The request is old or from the future.
    #[error("the clocks of the guest and this member differ by {0} s")]
    Clock(u32),
}

/// The key of one visit.
pub struct Ticket(Zeroizing<[u8; 32]>);

/// The first byte of a nonce. It keeps a visit from being passed off as its own reply.
#[derive(Clone, Copy)]
enum Direction {
    Visit,
    Reply,
}

impl Ticket {
    /// Seals a guest's request. Returns it with the ticket that opens the reply.
    pub fn seal(
        visit: &impl Serialize,
        (guest, member): (&SigningKey, &VerifyingKey),
        network: NetworkId,
        now: u32,
        entropy: &mut StdRng,
    ) -> Option<(Self, Vec<u8>)> {
        let ticket = Self(Zeroizing::new(entropy.random()));
        let expires = now.saturating_add(TICKET_LIFE);
        let letter = Letter {
            id: LetterId(entropy.random()),
            created: now,
            expires,
            content: ticket.0.to_vec().into(),
        };
        let to = SealingPublicKey::of_signer(member).ok()?;
        let letter = seal(&letter, guest, &[to], &context(network, member), entropy).ok()?;

        let visit = ticket.encrypt(Direction::Visit, visit, entropy)?;
        Some((ticket, codec::encode(&(EntryBytes(letter.into()), EntryBytes(visit.into())))))
    }

    /// Opens a request. Returns the ticket for the reply, the guest's key and the visit.
    pub fn open<T: DeserializeOwned>(
        request: &[u8],
        member: &SigningKey,
        network: NetworkId,
        now: u32,
    ) -> Result<(Self, VerifyingKey, T), TicketError> {
        let unreadable = TicketError::Unreadable;
        let (letter, visit): (EntryBytes, EntryBytes) = codec::decode(request).map_err(|_| unreadable)?;
        let context = context(network, &member.verifying_key());
        let opened = open(&letter.0, &SealingKey::of_signer(member), &context).map_err(|_| unreadable)?;
        let created = opened.letter.created;
        if created > now.saturating_add(AHEAD) || created.saturating_add(TICKET_LIFE) < now {
            return Err(TicketError::Clock(created.abs_diff(now)));
        }

        let ticket = Self(Zeroizing::new(opened.letter.content[..].try_into().map_err(|_| unreadable)?));
        let visit = ticket.decrypt(Direction::Visit, &visit.0).ok_or(unreadable)?;
        Ok((ticket, opened.author, visit))
    }

    /// Seals the member's reply.
    pub fn seal_reply(&self, reply: &impl Serialize, entropy: &mut StdRng) -> Option<Vec<u8>> {
        self.encrypt(Direction::Reply, reply, entropy)
    }

    /// Opens the member's reply.
    #[must_use]
    pub fn open_reply<T: DeserializeOwned>(&self, sealed: &[u8]) -> Option<T> {
        self.decrypt(Direction::Reply, sealed)
    }

    fn encrypt(&self, direction: Direction, value: &impl Serialize, entropy: &mut StdRng) -> Option<Vec<u8>> {
        // A request may be repeated, so the nonce of its reply can't be fixed.
        let mut nonce: [u8; 24] = entropy.random();
        nonce[0] = direction as u8;
        let sealed = self.cipher().encrypt(&nonce.into(), codec::encode(value).as_slice()).ok()?;
        Some([nonce.as_slice(), &sealed].concat())
    }

    fn decrypt<T: DeserializeOwned>(&self, direction: Direction, bytes: &[u8]) -> Option<T> {
        let (nonce, sealed) =
            bytes.split_first_chunk::<24>().filter(|(nonce, _)| nonce[0] == direction as u8)?;
        codec::decode(&self.cipher().decrypt(nonce.into(), sealed).ok()?).ok()
    }

    fn cipher(&self) -> XChaCha20Poly1305 {
        XChaCha20Poly1305::new((&*self.0).into())
    }
}

fn context(network: NetworkId, member: &VerifyingKey) -> SealContext {
    SealContext {
        network,
        topic: Digest::of_parts(&[b"jurat/v1/guest-visit\n", member.as_bytes()]),
        epoch: 0,
    }
}

#[cfg(test)]
mod pins {
    use jurat_pins::{bytes, check_enum, digest, key, pinned};

    use super::*;

    #[test]
    fn errands() {
        let offer: Offer = codec::decode(&pinned("file offer")[0]).unwrap();
        let id = offer.id;
        check_enum(
            "guest request",
            &[
                GuestRequest::Mail(codec::decode(&pinned("visit")[0]).unwrap()),
                GuestRequest::Upload { offer, from: 5, chunks: bytes("chunks") },
                GuestRequest::Download { id, from: 5, count: 6 },
            ],
        );
    }

    /// Sealing is random, so the pinned request and reply are only opened.
    #[test]
    fn sealed_request_and_reply() {
        let (member, network) = (SigningKey::from_seed(&[2; 32]), NetworkId(digest(3)));
        let sealed = pinned("sealed guest request and reply");
        let (ticket, guest, request) = Ticket::open::<u32>(&sealed[0], &member, network, 1_000).unwrap();
        assert_eq!((guest, request, ticket.open_reply(&sealed[1])), (key(1), 4, Some(5_u32)));
    }
}
