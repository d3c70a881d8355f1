//! Content that the owner hands in or reads as a stream, so that no file has to fit into memory.

use std::{
    io::{self, Read as _},
    mem,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use axum::body::{Body, Bytes};
use data_encoding::BASE64;
use hyper::body::Frame;
use jurat_mail::{CHUNK_BYTES, MAX_MESSAGE_BYTES};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _},
    sync::mpsc,
    task::spawn_blocking,
};

use super::{
    Bulletins, GateRequest, OwnerAnswer, OwnerRequest,
    files::{FileContent, FileError, Intake},
};

/// Maximum number of chunks that wait for a slow reader.
const WAITING_CHUNKS: usize = 8;
/// Number of bytes that are sealed at once after the first.
const STEP_BYTES: usize = 1 << 20;

/// Content on its way from the owner. It stays in memory until it is too long for a letter.
pub(super) struct Inflow {
    bulletins: Arc<Bulletins>,
    buffer: Vec<u8>,
    intake: Option<Intake>,
}

impl Inflow {
    pub(super) const fn new(bulletins: Arc<Bulletins>) -> Self {
        Self { bulletins, buffer: Vec::new(), intake: None }
    }

    pub(super) async fn push(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.buffer.extend_from_slice(bytes);
        if self.buffer.len() > if self.intake.is_some() { STEP_BYTES } else { MAX_MESSAGE_BYTES } {
            let content = mem::take(&mut self.buffer);
            let intake = self.intake.take();
            let files = self.bulletins.files.clone();
            let sealed =
                spawn_blocking(move || intake.map_or_else(|| Intake::new(files), Ok)?.push(&content));
            self.intake = Some(sealed.await.map_err(io::Error::other)??);
        }
        Ok(())
    }

    /// Reads pieces, each after its length (u16), up to an empty one. Without that the content was cut short.
    pub(super) async fn read_pieces(
        &mut self,
        stream: &mut (impl AsyncRead + Unpin),
    ) -> Result<(), FileError> {
        let mut buffer = vec![0; u16::MAX.into()];
        loop {
            let piece = &mut buffer[..stream.read_u16().await?.into()];
            if piece.is_empty() {
                return Ok(());
            }
            stream.read_exact(piece).await?;
            self.push(piece).await?;
        }
    }

    /// Makes a request that sends the content. Returns `None` if the node is stopping.
    pub(super) async fn send(self, mut request: OwnerRequest) -> Result<Option<OwnerAnswer>, FileError> {
        let Self { bulletins, buffer, intake } = self;
        if let Some(intake) = intake {
            let staged =
                spawn_blocking(move || intake.push(&buffer)?.finish()).await.map_err(io::Error::other)??;
            return Ok(bulletins.owner_sends(request, Some(staged)).await);
        }

        if let OwnerRequest::Send { content, .. }
        | OwnerRequest::Answer { content, .. }
        | OwnerRequest::Gate { request: GateRequest::Post { content, .. } } = &mut request
        {
            *content = BASE64.encode(&buffer);
        }
        Ok(bulletins.owner_asks(request).await)
    }
}

/// Returns the content of a file as the body of a response, which breaks off if the file is damaged.
pub(super) fn body_of(mut content: FileContent) -> Body {
    let (chunks, waiting) = mpsc::channel(WAITING_CHUNKS);
    spawn_blocking(move || {
        loop {
            let mut chunk = Vec::new();
            let read = (&mut content).take(CHUNK_BYTES as u64).read_to_end(&mut chunk);
            let is_last = !matches!(read, Ok(1..));
            if chunks.blocking_send(read.map(|_| chunk.into())).is_err() || is_last {
                return;
            }
        }
    });
    Body::new(Outflow(waiting))
}

/// A response body that continues until its sender is dropped.
pub(super) struct Outflow(pub(super) mpsc::Receiver<io::Result<Bytes>>);

impl hyper::body::Body for Outflow {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        self.0.poll_recv(context).map(|piece| piece.map(|piece| piece.map(Frame::data)))
    }
}
