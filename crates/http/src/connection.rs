//! Connections of clients. The node tracks which side waits for the other, and closes stalled connections.

use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::{Arc, atomic::Ordering::Relaxed},
    task::{Context, Poll},
    time::Duration,
};

use axum::body::{Body, Bytes, HttpBody};
use hyper::body::{Frame, Incoming, SizeHint};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::TcpStream,
    sync::OwnedSemaphorePermit,
    time::{Sleep, sleep},
};

use crate::{
    HttpStats,
    places::{Access, Place},
};

/// Maximum time for which a client may not accept any data of an answer.
const STALL: Duration = Duration::from_secs(20);
/// Like [`STALL`], for a download. A proxy takes megabytes at once, and then nothing until its client has read them.
const DOWNLOAD_STALL: Duration = Duration::from_mins(5);

/// Size in bytes above which an answer counts against the memory of all. The limit on connections bounds smaller ones.
const LARGE_ANSWER: usize = 64 << 10;

/// Sets the options of a client's socket. The connection works without them, so errors are ignored.
pub(super) fn configure(stream: &TcpStream) {
    let _ = stream.set_nodelay(true);
    // Otherwise the kernel holds megabytes for each client that doesn't read, even after the socket is closed.
    #[cfg(target_os = "linux")]
    {
        let socket = socket2::SockRef::from(stream);
        let _ = socket.set_tcp_notsent_lowat(64 << 10);
        let _ = socket.set_tcp_user_timeout(Some(2 * STALL));
    }
}

/// A stream that fails if the other end does not accept any data for too long.
#[derive(Debug)]
pub(super) struct Written {
    stream: TcpStream,
    place: Arc<Place>,
    /// Time limit for the other end; absent while the stream does not wait for it.
    deadline: Option<Pin<Box<Sleep>>>,
    /// The limit to which the kernel's own is adjusted.
    stall: Duration,
}

impl Written {
    pub(super) const fn new(stream: TcpStream, place: Arc<Place>) -> Self {
        Self { stream, place, deadline: None, stall: STALL }
    }

    fn within_deadline<T>(
        &mut self,
        written: Poll<io::Result<T>>,
        context: &mut Context<'_>,
    ) -> Poll<io::Result<T>> {
        let stall = if self.place.is_downloading.load(Relaxed) { DOWNLOAD_STALL } else { STALL };
        if std::mem::replace(&mut self.stall, stall) != stall {
            #[cfg(target_os = "linux")]
            let _ = socket2::SockRef::from(&self.stream).set_tcp_user_timeout(Some(stall + STALL));
        }

        if written.is_ready() {
            if self.deadline.take().is_some() {
                self.place.note_progress();
            }
            return written;
        }
        let deadline = self.deadline.get_or_insert_with(|| Box::pin(sleep(stall)));
        deadline.as_mut().poll(context).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }
}

impl AsyncRead for Written {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Written {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.within_deadline(written, context)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, bytes);
        self.within_deadline(written, context)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(context);
        self.within_deadline(flushed, context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let shut = Pin::new(&mut self.stream).poll_shutdown(context);
        self.within_deadline(shut, context)
    }
}

/// The body of a request. Until it is complete or no longer needed, the node waits for the client.
#[derive(Debug)]
pub(super) struct RequestBody {
    body: Incoming,
    place: Arc<Place>,
}

impl RequestBody {
    pub(super) fn new(body: Incoming, place: Arc<Place>) -> Self {
        if body.is_end_stream() {
            place.serve();
        }
        Self { body, place }
    }
}

impl HttpBody for RequestBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        let frame = Pin::new(&mut self.body).poll_frame(context);
        if matches!(frame, Poll::Ready(None | Some(Err(_)))) {
            self.place.serve();
        }
        frame
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        self.place.serve();
    }
}

/// The body of an answer. The node waits for the client to read it, except while there is no data to send.
#[derive(Debug)]
pub(super) struct AnswerBody {
    body: Body,
    access: Access,
    /// A reader's part of the connections.
    _admission: Option<OwnedSemaphorePermit>,
    /// The answer's place among the downloads.
    download: Option<Place>,
    place: Arc<Place>,
    stats: Arc<HttpStats>,
}

/// A large part of an answer. The connection drops it once the kernel has taken all of it.
struct Unsent {
    bytes: Bytes,
    access: Access,
    place: Arc<Place>,
}

impl AsRef<[u8]> for Unsent {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Unsent {
    fn drop(&mut self) {
        self.place.end_sending(self.access, self.bytes.len());
    }
}

impl AnswerBody {
    pub(super) fn new(
        body: Body,
        access: Access,
        admission: Option<OwnedSemaphorePermit>,
        download: Option<Place>,
        place: Arc<Place>,
        stats: Arc<HttpStats>,
    ) -> Self {
        place.wait();
        download.iter().for_each(Place::wait);
        place.is_downloading.store(download.is_some(), Relaxed);
        Self { body, access, _admission: admission, download, place, stats }
    }

    /// Counts a large part against the memory of all answers, until it is sent.
    fn counted(&self, bytes: Bytes) -> Bytes {
        if bytes.len() <= LARGE_ANSWER {
            return bytes;
        }
        self.stats.connections_refused.fetch_add(self.place.begin_sending(self.access, bytes.len()), Relaxed);
        Bytes::from_owner(Unsent { bytes, access: self.access, place: self.place.clone() })
    }
}

impl HttpBody for AnswerBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let frame = Pin::new(&mut self.body).poll_frame(context);
        for place in self.download.iter().chain([&*self.place]) {
            if frame.is_pending() {
                place.serve();
            } else {
                place.wait();
            }
        }
        frame.map_ok(|frame| frame.map_data(|bytes| self.counted(bytes)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
