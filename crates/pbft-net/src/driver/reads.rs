//! Makes reads linearizable.
//!
//! A bundle that this member signs after a read has arrived is ordered after every update that had returned by then. So the
//! read waits until such a bundle is applied, an empty one if need be. Any will do, even a cancellation or one in a snapshot.

use super::{Driver, Read};
use crate::{Error, Role, StopReason};

impl Driver {
    pub(super) fn on_current_read(&mut self, read: Read) {
        self.calls.current_reads.push_back((self.calls.next_counter, read));
    }

    /// Passes the reads whose bundle is applied on to the local ones.
    pub(super) fn release_reads(&mut self) {
        if self.role() == Role::Joining {
            return;
        }
        let applied = self.state.roster.highest_counter(self.replica.id());
        while let Some((_, read)) = self.calls.current_reads.pop_front_if(|(counter, _)| *counter <= applied)
        {
            self.calls.reads.push(read);
        }
        if self.role() == Role::Replaced || !self.state.roster.is_member(self.replica.id()) {
            for (_, read) in self.calls.current_reads.drain(..) {
                let _ = read.reply.send(Err(Error::Replaced));
            }
        }
    }

    /// Sends an empty bundle if a read waits for one. Like calls, reads gather while another bundle is in flight.
    pub(super) fn order_reads(&mut self) -> Result<(), StopReason> {
        let Some((counter, _)) = self.calls.current_reads.back() else { return Ok(()) };
        // A bundle with calls that is not pipelined may be refused, which takes seconds.
        let is_covered = self.calls.in_flight.range(counter..).any(|(_, flight)| flight.callers.is_empty());
        let is_busy = self.calls.in_flight.values().any(|flight| flight.is_pipelined);
        if is_covered || is_busy || !self.calls.has_capacity() {
            return Ok(());
        }
        self.send_calls(Vec::new(), true)
    }
}
