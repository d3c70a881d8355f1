//! The wait until standard output has reached a disk or a reader.

use std::{
    fs::File,
    io::{self, ErrorKind},
    os::{fd::AsFd, unix::fs::FileTypeExt},
    time::Duration,
};

use rustix::io::ioctl_fionread;
use tokio::{io::Interest, net::unix::pipe::Sender, time::timeout};

/// Time between two looks at a pipe whose reader is busy.
const READER_POLL: Duration = Duration::from_millis(2);

pub(super) fn sync_stdout() -> io::Result<()> {
    let stdout = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    if stdout.metadata()?.file_type().is_fifo() { wait_for_reader(stdout) } else { stdout.sync_data() }
}

/// Waits until a pipe is empty. Anything left in it is lost when its reader ends, as `head -1` does.
fn wait_for_reader(pipe: File) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        // Nothing is written here, so it does not matter that the pipe may block.
        let pipe = Sender::from_file_unchecked(pipe)?;
        while ioctl_fionread(&pipe)? > 0 {
            if timeout(READER_POLL, pipe.ready(Interest::ERROR)).await.is_ok() {
                return Err(ErrorKind::BrokenPipe.into());
            }
        }
        Ok(())
    })
}
