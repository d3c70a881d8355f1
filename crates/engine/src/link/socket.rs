//! The halves of a link's connection. Unlike Tokio's, they can wait in different runtimes, and neither is woken for the
//! other's events.

#![expect(
    deprecated,
    reason = "`AsyncFd::with_interest` is unsound only for types that don't own their descriptor; its successor is unsafe"
)]

use std::{
    io::{self, Read as _, Write as _},
    net::{Shutdown, TcpStream},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, Interest, ReadBuf, unix::AsyncFd},
    runtime::{Handle, Id},
};

/// Splits a connection. This takes a second file descriptor.
pub(super) fn split(stream: tokio::net::TcpStream) -> io::Result<(ReadHalf, WriteHalf)> {
    let stream = stream.into_std()?;
    let write = WriteHalf(AsyncFd::with_interest(stream.try_clone()?, Interest::WRITABLE)?);
    Ok((ReadHalf::in_this_runtime(Arc::new(stream))?, write))
}

/// The reading half. It waits in whichever runtime polls it.
#[derive(Debug)]
pub(super) struct ReadHalf {
    socket: AsyncFd<Arc<TcpStream>>,
    runtime: Id,
}

impl ReadHalf {
    fn in_this_runtime(stream: Arc<TcpStream>) -> io::Result<Self> {
        Ok(Self {
            socket: AsyncFd::with_interest(stream, Interest::READABLE)?,
            runtime: Handle::current().id(),
        })
    }
}

impl AsyncRead for ReadHalf {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.runtime != Handle::current().id() {
            *self = Self::in_this_runtime(self.socket.get_ref().clone())?;
        }
        loop {
            let mut ready = ready!(self.socket.poll_read_ready(context))?;
            if let Ok(read) =
                ready.try_io(|socket| socket.get_ref().as_ref().read(buffer.initialize_unfilled()))
            {
                let read = read?;
                // A short read has emptied the socket, so another one would be wasted.
                if (1..buffer.remaining()).contains(&read) {
                    ready.clear_ready();
                }
                buffer.advance(read);
                return Poll::Ready(Ok(()));
            }
        }
    }
}

/// The writing half. It waits in the runtime that created it, and any thread may poll it.
#[derive(Debug)]
pub(super) struct WriteHalf(AsyncFd<TcpStream>);

impl AsyncWrite for WriteHalf {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        loop {
            let mut ready = ready!(self.0.poll_write_ready(context))?;
            if let Ok(written) = ready.try_io(|socket| socket.get_ref().write(bytes)) {
                return Poll::Ready(written);
            }
        }
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.0.get_ref().shutdown(Shutdown::Write))
    }
}
