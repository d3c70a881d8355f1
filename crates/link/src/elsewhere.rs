//! Exchange of network ids between two ends whose handshake failed.
//!
//! Members of a council whose genesis files differ by a byte know each other's keys, and would otherwise never learn
//! why they can't talk. Strangers learn nothing: the end that accepted the connection is now the initiator, and an
//! initiator names itself last.

use jurat_crypto::{Digest, NetworkId, SigningKey, VerifyingKey};
use tokio::io::{AsyncRead, AsyncWrite};

use crate::{ChannelError, HandshakeError, Identity, Role, handshake::shake_hands_with};

/// The protocol of this exchange, which belongs to no network.
const LABEL: &str = "jurat/v1/elsewhere";
const NO_NETWORK: NetworkId = NetworkId(Digest::from_bytes([0; 32]));

/// Returns the other end's key and network, and sends those of this end.
///
/// Call it at both ends once [`shake_hands`](crate::shake_hands) failed with [`HandshakeError::Elsewhere`], with the
/// same stream and role. Neither end tells its network to a key that `admits` refuses. Put a deadline around it.
pub async fn exchange_networks<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    role: Role,
    key: &SigningKey,
    own: NetworkId,
    admits: &(dyn Fn(&VerifyingKey) -> bool + Sync),
) -> Result<(VerifyingKey, NetworkId), HandshakeError> {
    let no_random = |_| HandshakeError::Protocol("this system gives no random bytes");
    let identity = Identity::new(LABEL, NO_NETWORK, key).map_err(no_random)?;
    let role = match role {
        Role::Initiator => Role::Responder,
        Role::Responder => Role::Initiator,
    };
    let (session, theirs) = shake_hands_with(stream, role, &identity, admits).await?;
    let failed = |error| match error {
        ChannelError::Io(error) => HandshakeError::Io(error),
        ChannelError::Forged | ChannelError::Oversized { .. } => {
            HandshakeError::Protocol("a network's id that does not decrypt")
        }
    };
    {
        let mut sender = session.sender(&mut *stream);
        sender.push(own.0.as_bytes());
        sender.flush().await.map_err(failed)?;
    }
    let id = session.receiver(&mut *stream, 32).receive().await.map_err(failed)?;
    let id = id.try_into().map_err(|_| HandshakeError::Protocol("a network's id of the wrong length"))?;
    Ok((theirs, NetworkId(Digest::from_bytes(id))))
}

#[cfg(test)]
mod tests {
    use tokio::io::{DuplexStream, duplex};

    use super::*;
    use crate::shake_hands;

    fn key(seed: u8) -> SigningKey {
        SigningKey::from_seed(&[seed; 32])
    }

    /// Returns the results of the dialling and the accepting end, each of which admits the key of the given seed.
    async fn exchange(admitted: [u8; 2]) -> [Result<(VerifyingKey, NetworkId), HandshakeError>; 2] {
        let network = |seed: u8| NetworkId(Digest::from_bytes([seed; 32]));
        let end = async |mut stream: DuplexStream, role, seed: u8, admitted: u8| {
            let identity = Identity::new("a", network(seed), &key(seed)).unwrap();
            let failed = shake_hands(&mut stream, role, &identity).await.err().unwrap();
            assert!(matches!(failed, HandshakeError::Elsewhere), "{failed}");
            let admits = move |other: &VerifyingKey| *other == key(admitted).verifying_key();
            exchange_networks(&mut stream, role, &key(seed), network(seed), &admits).await
        };
        let (here, there) = duplex(1024);
        let (dialler, acceptor) = tokio::join!(
            end(here, Role::Initiator, 1, admitted[0]),
            end(there, Role::Responder, 2, admitted[1]),
        );
        [dialler, acceptor]
    }

    #[tokio::test]
    async fn ends_that_know_each_other_learn_their_networks() {
        let learnt = exchange([2, 1]).await.map(Result::unwrap);
        let expected =
            [2, 1].map(|seed| (key(seed).verifying_key(), NetworkId(Digest::from_bytes([seed; 32]))));
        assert_eq!(learnt, expected);
    }

    #[tokio::test]
    async fn strangers_learn_neither_key_nor_network() {
        let [dialler, acceptor] = exchange([2, 9]).await;
        assert!(matches!(acceptor, Err(HandshakeError::Stranger)));
        assert!(matches!(dialler, Err(HandshakeError::Io(_))), "{dialler:?}");
        let [dialler, acceptor] = exchange([9, 1]).await;
        assert!(matches!(dialler, Err(HandshakeError::Stranger)));
        assert!(matches!(acceptor, Err(HandshakeError::Io(_))), "{acceptor:?}");
    }
}
