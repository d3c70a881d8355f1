//! The Noise XX handshake, in which each end's Ed25519 key signs its static key.
//!
//! ```text
//! -> e
//! <- e, ee, s, es    payload: Ed25519 key (32), signature over the static key (64)
//! -> s, se           payload: the same of the initiator
//! ```
//!
//! Each message is preceded by its length in two bytes, big-endian. The prologue is a label and the network's
//! id, so ends of different protocols or networks fail at the first decryption. The initiator reports
//! that with a length of 0. [`exchange_networks`](crate::exchange_networks) may follow.

use jurat_crypto::{Domain, NetworkId, Signature, SigningKey, VerifyingKey};
use snow::{Builder, HandshakeState, params::NoiseParams};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use zeroize::Zeroizing;

use crate::{Session, primitives::Primitives};

const STATIC_KEY: Domain = Domain::new("jurat/v1/link/static-key");
const PATTERN: &str = "Noise_XX_25519_ChaChaPoly_SHA256";
/// Length of an Ed25519 key and its signature, in bytes.
const VOUCHER: usize = 32 + 64;
/// Lengths of the three messages, which are constant.
const MESSAGES: [usize; 3] = [32, 32 + 48 + VOUCHER + 16, 48 + VOUCHER + 16];
/// Sent instead of the third message if the second can't be read.
const ELSEWHERE: [u8; 2] = [0; 2];

/// An error in the handshake.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HandshakeError {
    /// The connection broke.
    #[error("the connection broke during the handshake: {0}")]
    Io(#[from] std::io::Error),
    /// A message has the wrong length or does not decrypt.
    #[error("the other end speaks another protocol or belongs to another network: {0}")]
    Protocol(&'static str),
    /// The other end uses another protocol or network. Both ends get this error.
    #[error("the other end belongs to another network, or speaks another protocol")]
    Elsewhere,
    /// The other end's key is not admitted.
    #[error("the other end is a stranger")]
    Stranger,
    /// The other end's key did not sign its static key.
    #[error("the other end's key did not sign its static key")]
    BadIdentity,
    /// The session could not be set up.
    #[error("noise: {0}")]
    Noise(#[from] snow::Error),
}

/// This end's role in a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// The end that opened the connection.
    Initiator,
    /// The end that accepted the connection.
    Responder,
}

/// This end's identity in one protocol and network.
#[derive(Debug)]
pub struct Identity {
    network: NetworkId,
    prologue: Vec<u8>,
    secret: Zeroizing<[u8; 32]>,
    voucher: [u8; VOUCHER],
}

impl Identity {
    /// Creates an identity with a new static key, signed by `key`. `label` names the protocol, such as
    /// `jurat/v1/link`.
    pub fn new(label: &str, network: NetworkId, key: &SigningKey) -> Result<Self, getrandom::Error> {
        let mut secret = Zeroizing::new([0; 32]);
        getrandom::fill(&mut *secret)?;
        Ok(Self::with_static_secret(label, network, key, secret))
    }

    /// Creates an identity with an existing static key, given by its secret.
    #[must_use]
    pub fn with_static_secret(
        label: &str,
        network: NetworkId,
        key: &SigningKey,
        secret: Zeroizing<[u8; 32]>,
    ) -> Self {
        let public = x25519_dalek::PublicKey::from(&x25519_dalek::StaticSecret::from(*secret));
        let mut voucher = [0; VOUCHER];
        voucher[..32].copy_from_slice(key.verifying_key().as_bytes());
        voucher[32..].copy_from_slice(&STATIC_KEY.sign(key, network, public.as_bytes()).to_bytes());
        let prologue = [label.as_bytes(), b"\n", network.0.as_bytes()].concat();
        Self { network, prologue, secret, voucher }
    }
}

/// Performs the handshake on a connection. Returns the session and the other end's key.
///
/// Callers need a timeout, because the other end may never answer.
pub async fn shake_hands<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    role: Role,
    identity: &Identity,
) -> Result<(Session, VerifyingKey), HandshakeError> {
    shake_hands_with(stream, role, identity, &|_| true).await
}

/// Like [`shake_hands`], but reveals this end's key only to admitted keys. A responder still has to reveal its
/// key first, to any initiator.
pub(crate) async fn shake_hands_with<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    role: Role,
    identity: &Identity,
    admits: &(dyn Fn(&VerifyingKey) -> bool + Sync),
) -> Result<(Session, VerifyingKey), HandshakeError> {
    let params: NoiseParams = PATTERN.parse().map_err(|_| HandshakeError::Protocol("unknown pattern"))?;
    let builder = Builder::with_resolver(params, Box::new(Primitives))
        .local_private_key(&*identity.secret)?
        .prologue(&identity.prologue)?;
    let admitted = |key: VerifyingKey| if admits(&key) { Ok(key) } else { Err(HandshakeError::Stranger) };
    let (noise, key) = match role {
        Role::Initiator => {
            let mut noise = builder.build_initiator()?;
            send(stream, &mut noise, &[]).await?;
            let theirs = match receive(stream, &mut noise, MESSAGES[1]).await {
                Err(HandshakeError::Protocol(UNREADABLE)) => {
                    stream.write_all(&ELSEWHERE).await?;
                    return Err(HandshakeError::Elsewhere);
                }
                received => received?,
            };
            let key = admitted(check_voucher(&noise, identity.network, &theirs)?)?;
            send(stream, &mut noise, &identity.voucher).await?;
            (noise, key)
        }
        Role::Responder => {
            let mut noise = builder.build_responder()?;
            receive(stream, &mut noise, MESSAGES[0]).await?;
            send(stream, &mut noise, &identity.voucher).await?;
            let theirs = receive(stream, &mut noise, MESSAGES[2]).await?;
            let key = admitted(check_voucher(&noise, identity.network, &theirs)?)?;
            (noise, key)
        }
    };
    Ok((Session::new(noise.into_stateless_transport_mode()?), key))
}

fn check_voucher(
    noise: &HandshakeState,
    network: NetworkId,
    voucher: &[u8],
) -> Result<VerifyingKey, HandshakeError> {
    let (key, signature) = voucher.split_first_chunk().ok_or(HandshakeError::BadIdentity)?;
    let signature =
        signature.try_into().map(Signature::from_bytes).map_err(|_| HandshakeError::BadIdentity)?;
    let key = VerifyingKey::from_bytes(*key).map_err(|_| HandshakeError::BadIdentity)?;
    let static_key = noise.get_remote_static().ok_or(HandshakeError::BadIdentity)?;
    STATIC_KEY.verify(&key, network, static_key, &signature).map_err(|_| HandshakeError::BadIdentity)?;
    Ok(key)
}

async fn send<S: AsyncWrite + Unpin>(
    stream: &mut S,
    noise: &mut HandshakeState,
    payload: &[u8],
) -> Result<(), HandshakeError> {
    let mut message = [0; 2 + 256];
    let length = noise.write_message(payload, &mut message[2..])?;
    let prefix = u16::try_from(length).map_err(|_| HandshakeError::Protocol("message too long"))?;
    message[..2].copy_from_slice(&prefix.to_be_bytes());
    stream.write_all(&message[..2 + length]).await?;
    Ok(())
}

const UNREADABLE: &str = "a handshake message that does not decrypt";

async fn receive<S: AsyncRead + Unpin>(
    stream: &mut S,
    noise: &mut HandshakeState,
    expected: usize,
) -> Result<Vec<u8>, HandshakeError> {
    let mut message = [0; 256];
    match usize::from(stream.read_u16().await?) {
        length if length == expected => {}
        0 if expected == MESSAGES[2] => return Err(HandshakeError::Elsewhere),
        _ => return Err(HandshakeError::Protocol("a handshake message of the wrong length")),
    }
    stream.read_exact(&mut message[..expected]).await?;
    let mut payload = vec![0; expected];
    let length = noise
        .read_message(&message[..expected], &mut payload)
        .map_err(|_| HandshakeError::Protocol(UNREADABLE))?;
    payload.truncate(length);
    Ok(payload)
}
