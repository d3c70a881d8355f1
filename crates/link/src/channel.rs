//! Frames over an encrypted connection.
//!
//! The plaintext is a stream of frames, each preceded by its length in four bytes, big-endian. The stream is
//! split into Noise messages of at most 65 535 bytes, each preceded by its length in two bytes, big-endian.
//! Small frames share a message, large ones span several.

use std::{io, ops::Range, sync::Arc, time::Duration};

use snow::StatelessTransportState;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

const MAX_MESSAGE: usize = 65_535;
const TAG: usize = 16;
const MAX_PLAINTEXT: usize = MAX_MESSAGE - TAG;
/// Maximum number of messages for one frame, beyond those that the largest frame needs.
const SPARE_MESSAGES: usize = 1024;

/// Reasons for which a channel ends.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ChannelError {
    /// The connection broke, was closed, or made no progress within its time limit.
    #[error("the connection ended: {0}")]
    Io(#[from] io::Error),
    /// Received bytes were not encrypted by the other end, or were truncated, repeated or reordered.
    #[error("a message does not decrypt")]
    Forged,
    /// The frame is larger than the receiver's limit.
    #[error("a frame of {actual} bytes, the limit is {most}")]
    Oversized {
        /// The limit, in bytes.
        most: usize,
        /// The length that the frame claims, in bytes.
        actual: usize,
    },
}

impl ChannelError {
    /// Returns true if the connection made no progress within its time limit.
    pub fn is_timeout(&self) -> bool {
        matches!(self, Self::Io(error) if error.kind() == io::ErrorKind::TimedOut)
    }
}

/// The keys of a link, for creating its sender and receiver.
#[derive(Clone, Debug)]
pub struct Session(Arc<StatelessTransportState>);

impl Session {
    pub(crate) fn new(state: StatelessTransportState) -> Self {
        Self(Arc::new(state))
    }

    /// Creates the sending half. Create only one, or its messages won't be accepted.
    pub fn sender<W: AsyncWrite + Unpin>(&self, stream: W) -> Sender<W> {
        Sender {
            stream,
            session: self.clone(),
            patience: None,
            nonce: 0,
            plain: Vec::new(),
            wire: Vec::new(),
        }
    }

    /// Creates the receiving half, for frames of at most `most` bytes.
    pub fn receiver<R: AsyncRead + Unpin>(&self, stream: R, most: usize) -> Receiver<R> {
        Receiver {
            stream,
            session: self.clone(),
            most,
            patience: None,
            nonce: 0,
            wire: vec![0; 2 * MAX_MESSAGE],
            unread: 0..0,
            plain: Vec::new(),
            taken: 0,
        }
    }
}

/// The receiving half of a link.
#[derive(Debug)]
pub struct Receiver<R> {
    stream: R,
    session: Session,
    most: usize,
    patience: Option<Duration>,
    nonce: u64,
    /// Received bytes, of which those in `unread` are not decrypted yet.
    wire: Vec<u8>,
    unread: Range<usize>,
    /// Plaintext, of which the first `taken` bytes were already returned. It grows only with received bytes.
    plain: Vec<u8>,
    taken: usize,
}

impl<R: AsyncRead + Unpin> Receiver<R> {
    /// Limits the time for which no bytes may arrive. A whole frame may take longer, so that slow lines work.
    #[must_use]
    pub const fn with_patience(mut self, patience: Duration) -> Self {
        self.patience = Some(patience);
        self
    }

    /// Returns the next frame. The link can't be used any more after an error, or if the future is dropped
    /// before it is ready.
    pub async fn receive(&mut self) -> Result<Vec<u8>, ChannelError> {
        Ok(self.receive_in_place().await?.0.to_vec())
    }

    /// Returns the next frame without copying it, and the number of messages that were decrypted for it. A rate limit can charge
    /// for those. Errors end the link, as with [`receive`](Self::receive).
    pub async fn receive_in_place(&mut self) -> Result<(&[u8], usize), ChannelError> {
        for messages in 0..self.most / MAX_PLAINTEXT + SPARE_MESSAGES {
            let rest = &self.plain[self.taken..];
            if let Some((length, body)) = rest.split_first_chunk() {
                let actual = u32::from_be_bytes(*length) as usize;
                if actual > self.most {
                    return Err(ChannelError::Oversized { most: self.most, actual });
                }
                if actual <= body.len() {
                    self.taken += 4 + actual;
                    return Ok((&self.plain[self.taken - actual..self.taken], messages));
                }
            }
            self.read_message().await?;
        }
        Err(io::Error::new(io::ErrorKind::InvalidData, "a frame takes too many messages").into())
    }

    /// Returns the position in `wire` of the next bytes of the stream, at most those of one message.
    async fn read(&mut self, count: usize) -> io::Result<Range<usize>> {
        if self.unread.is_empty() || self.unread.start + count > self.wire.len() {
            self.wire.copy_within(self.unread.clone(), 0);
            self.unread = 0..self.unread.len();
        }
        while self.unread.len() < count {
            match within(self.patience, self.stream.read(&mut self.wire[self.unread.end..])).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                read => self.unread.end += read,
            }
        }
        self.unread.start += count;
        Ok(self.unread.start - count..self.unread.start)
    }

    async fn read_message(&mut self) -> Result<(), ChannelError> {
        let at = self.read(2).await?.start;
        let length = usize::from(u16::from_be_bytes([self.wire[at], self.wire[at + 1]]));
        let message = self.read(length).await?;
        if self.taken > 0 {
            self.plain.drain(..self.taken);
            self.taken = 0;
        }
        let start = self.plain.len();
        self.plain.resize(start + length, 0);
        let read = self
            .session
            .0
            .read_message(self.nonce, &self.wire[message], &mut self.plain[start..])
            .map_err(|_| ChannelError::Forged)?;
        self.plain.truncate(start + read);
        self.nonce += 1;
        Ok(())
    }
}

/// The sending half of a link.
#[derive(Debug)]
pub struct Sender<W> {
    stream: W,
    session: Session,
    patience: Option<Duration>,
    nonce: u64,
    plain: Vec<u8>,
    /// Encrypted messages that are not sent yet.
    wire: Vec<u8>,
}

impl<W: AsyncWrite + Unpin> Sender<W> {
    /// Limits the time for which the other end may accept no bytes. A whole flush may take longer.
    #[must_use]
    pub const fn with_patience(mut self, patience: Duration) -> Self {
        self.patience = Some(patience);
        self
    }

    /// Adds a frame to the next flush.
    pub fn push(&mut self, frame: &[u8]) {
        let length = u32::try_from(frame.len()).unwrap_or(u32::MAX);
        self.plain.extend_from_slice(&length.to_be_bytes());
        self.plain.extend_from_slice(frame);
    }

    fn encrypt(&mut self) -> Result<(), ChannelError> {
        for chunk in self.plain.chunks(MAX_PLAINTEXT) {
            let start = self.wire.len();
            let length = chunk.len() + TAG;
            self.wire.resize(start + 2 + length, 0);
            let (prefix, body) = self.wire[start..].split_at_mut(2);
            prefix.copy_from_slice(&u16::try_from(length).unwrap_or(u16::MAX).to_be_bytes());
            self.session.0.write_message(self.nonce, chunk, body).map_err(|_| ChannelError::Forged)?;
            self.nonce += 1;
        }
        self.plain.clear();
        Ok(())
    }

    /// Encrypts and sends the added frames.
    pub async fn flush(&mut self) -> Result<(), ChannelError> {
        self.encrypt()?;
        let mut rest = &self.wire[..];
        while !rest.is_empty() {
            match within(self.patience, self.stream.write(rest)).await? {
                0 => return Err(io::Error::from(io::ErrorKind::WriteZero).into()),
                written => rest = &rest[written..],
            }
        }
        self.wire.clear();
        Ok(within(self.patience, self.stream.flush()).await?)
    }
}

/// Waits for one read or write, with a time limit if there is one.
async fn within<T>(patience: Option<Duration>, step: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    match patience {
        Some(patience) => tokio::time::timeout(patience, step).await?,
        None => step.await,
    }
}

#[cfg(test)]
mod tests {
    use jurat_crypto::{Digest, NetworkId, SigningKey};
    use tokio::io::{DuplexStream, duplex};

    use super::*;
    use crate::{HandshakeError, Identity, Role, shake_hands};

    const LIMIT: usize = 2 << 20;

    fn identity(seed: u8, label: &str, network: &[u8]) -> Identity {
        Identity::new(label, NetworkId(Digest::of(network)), &SigningKey::from_seed(&[seed; 32])).unwrap()
    }

    async fn channel() -> (Sender<DuplexStream>, Receiver<DuplexStream>) {
        let (mut here, mut there) = duplex(100_000);
        let [ours, theirs] = [1, 2].map(|seed| identity(seed, "a", b"home"));
        let (near, far) = tokio::join!(
            shake_hands(&mut here, Role::Initiator, &ours),
            shake_hands(&mut there, Role::Responder, &theirs),
        );
        let ((near, their_key), (far, our_key)) = (near.unwrap(), far.unwrap());
        let keys = [1, 2].map(|seed| SigningKey::from_seed(&[seed; 32]).verifying_key());
        assert_eq!([our_key, their_key], keys);
        (near.sender(here), far.receiver(there, LIMIT))
    }

    #[tokio::test]
    async fn frames_of_every_size_arrive_as_they_were_sent() {
        let (mut sender, mut receiver) = channel().await;
        let sizes = [0, 1, 3, MAX_PLAINTEXT - 4, MAX_PLAINTEXT - 3, MAX_PLAINTEXT, 1 << 20, 0, 5];
        let frames = sizes.map(|size| (0..=250).cycle().take(size).collect::<Vec<u8>>());
        let sent = frames.clone();
        let sending = tokio::spawn(async move {
            for pair in sent.chunks(2) {
                for frame in pair {
                    sender.push(frame);
                }
                sender.flush().await.unwrap();
            }
        });
        for frame in &frames {
            assert!(receiver.receive().await.unwrap() == *frame, "a frame of {} bytes", frame.len());
        }
        sending.await.unwrap();
        assert!(matches!(receiver.receive().await, Err(ChannelError::Io(_))));
    }

    #[tokio::test]
    async fn the_line_shows_no_frame_and_no_repetition() {
        let (sender, _receiver) = channel().await;
        let (here, mut tap) = duplex(1000);
        let mut sender = sender.session.sender(here);
        let frame = b"the name of a source, and of her office";
        for _ in 0..2 {
            sender.push(frame);
            sender.flush().await.unwrap();
        }
        drop(sender);

        let mut seen = Vec::new();
        tap.read_to_end(&mut seen).await.unwrap();
        assert!(seen.len() > 2 * frame.len());
        let (first, second) = seen.split_at(seen.len() / 2);
        for part in frame.windows(8).chain(first.windows(8)) {
            assert!(second.windows(8).all(|other| other != part));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_line_is_not_a_dead_one() {
        const PATIENCE: Duration = Duration::from_secs(5);
        let (sender, receiver) = channel().await;
        let ((here, mut from), (mut to, there)) = (duplex(1000), duplex(1000));
        let mut sender = sender.session.sender(here).with_patience(PATIENCE);
        let mut receiver = receiver.session.receiver(there, LIMIT).with_patience(PATIENCE);
        let line = tokio::spawn(async move {
            let mut bytes = [0; 1000];
            for _ in 0..200 {
                let read = from.read(&mut bytes).await.unwrap();
                tokio::time::sleep(PATIENCE / 2).await;
                to.write_all(&bytes[..read]).await.unwrap();
            }
            // The line stays open, but carries nothing more.
            (from, to)
        });
        let frame = vec![7; 150_000];
        sender.push(&frame);
        let (sent, received) = tokio::join!(sender.flush(), receiver.receive());
        assert!(sent.is_ok() && received.unwrap() == frame);
        sender.push(&frame);
        let (sent, received) = tokio::join!(sender.flush(), receiver.receive());
        assert!(sent.unwrap_err().is_timeout() && received.unwrap_err().is_timeout());
        assert!(line.is_finished());
    }

    #[tokio::test]
    async fn changed_and_repeated_messages_end_the_channel() {
        for change in [true, false] {
            let (mut sender, mut receiver) = channel().await;
            sender.push(b"a frame");
            sender.encrypt().unwrap();
            if change {
                sender.wire[5] ^= 1;
            } else {
                sender.stream.write_all(&sender.wire).await.unwrap();
                assert_eq!(receiver.receive().await.unwrap(), b"a frame");
            }
            sender.flush().await.unwrap();
            assert!(matches!(receiver.receive().await, Err(ChannelError::Forged)));
        }
    }

    #[tokio::test]
    async fn a_frame_that_claims_too_much_is_refused_before_it_comes() {
        let (mut sender, mut receiver) = channel().await;
        sender.plain.extend(u32::try_from(LIMIT + 1).unwrap().to_be_bytes());
        sender.flush().await.unwrap();
        assert!(matches!(receiver.receive().await, Err(ChannelError::Oversized { most: LIMIT, .. })));
    }

    #[tokio::test]
    async fn ends_of_different_networks_or_protocols_do_not_meet() {
        for theirs in [identity(2, "a", b"away"), identity(2, "b", b"home")] {
            let (mut here, mut there) = duplex(1024);
            let responder = tokio::spawn(async move {
                shake_hands(&mut there, Role::Responder, &theirs).await.err().unwrap()
            });
            let ours = identity(1, "a", b"home");
            let error = shake_hands(&mut here, Role::Initiator, &ours).await.err().unwrap();
            drop(here);
            assert!(matches!(error, HandshakeError::Elsewhere), "{error}");
            assert!(matches!(responder.await.unwrap(), HandshakeError::Elsewhere));
        }
    }
}
