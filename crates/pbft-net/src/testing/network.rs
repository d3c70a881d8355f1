//! Links between hosts. Like TCP, a link delivers its frames in order until it ends.

use std::{
    collections::{BTreeMap, VecDeque},
    hash::{DefaultHasher, Hasher},
    pin::pin,
    sync::Arc,
    task::{Context, Waker},
};

use jurat_pbft::Message;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc::error::TryRecvError};

use super::{
    FailureKind,
    failure::Finding,
    world::{ROUND, World},
};
use crate::{
    clock::millis,
    driver::Event,
    frame::Frame,
    link::{Link, LinkId, Outbox, Queued, TIMEOUT},
};

/// Size of a frame's length and encryption, and of its share of the packet headers, in bytes.
const FRAME_OVERHEAD: u64 = 60;

struct Packet {
    frame: Queued,
    /// Number of bytes that still have to pass a throttled line.
    unsent: u64,
    arrives_at: u64,
}

/// One direction of a link. Both have the same id.
struct Pipe {
    id: LinkId,
    outbox: Outbox,
    packets: VecDeque<Packet>,
    /// The last time at which no partition blocked the pipe.
    open_at: u64,
    is_blocked: bool,
}

impl Pipe {
    fn next_arrival(&self) -> Option<u64> {
        let first = self.packets.front()?;
        (first.unsent == 0 && !self.is_blocked).then_some(first.arrives_at)
    }

    /// Passes up to this many bytes through a throttled line, and returns the number that it did.
    fn transmit(&mut self, budget: u64) -> u64 {
        let mut left = budget;
        for packet in &mut self.packets {
            let sent = left.min(packet.unsent);
            packet.unsent -= sent;
            left -= sent;
        }
        budget - left
    }
}

pub(super) struct Network {
    /// The pipes by sending and receiving host.
    pipes: BTreeMap<(usize, usize), Pipe>,
    /// The hosts that will learn of a link's end, with the time.
    notices: Vec<(u64, usize, LinkId)>,
    next_id: u64,
    permits: Arc<Semaphore>,
    /// Number of bytes that each host has received.
    pub(super) received: BTreeMap<usize, u64>,
    /// A digest of the times and last bytes of all delivered frames.
    pub(super) history: DefaultHasher,
}

impl Network {
    pub(super) fn new() -> Self {
        Self {
            pipes: BTreeMap::new(),
            notices: Vec::new(),
            next_id: 0,
            permits: Arc::new(Semaphore::new(Semaphore::MAX_PERMITS)),
            received: BTreeMap::new(),
            history: DefaultHasher::new(),
        }
    }

    pub(super) fn next_arrival(&self) -> Option<u64> {
        self.pipes.values().filter_map(Pipe::next_arrival).min()
    }

    /// Ends the link between two hosts. Each learns of that at `noticed_at`, or from the next link.
    pub(super) fn cut(&mut self, one: usize, other: usize, noticed_at: u64) {
        for (from, to) in [(one, other), (other, one)] {
            self.notices.extend(self.pipes.remove(&(from, to)).map(|pipe| (noticed_at, from, pipe.id)));
        }
    }
}

impl World {
    /// Queues an event that needs a permit at a host, if it runs. The simulated queues have no limit.
    pub(super) fn send(&mut self, host: usize, event: impl FnOnce(OwnedSemaphorePermit) -> Event) {
        if let Some(process) = &mut self.hosts[host].process
            && let Ok(permit) = self.network.permits.clone().try_acquire_owned()
        {
            process.send(event(permit));
        }
    }

    /// Opens and ends links, and moves the bytes of one round through the throttled lines.
    pub(super) fn maintain_network(&mut self) {
        let now = self.now;
        for one in 0..self.hosts.len() {
            for other in 0..one {
                self.maintain_link(one, other);
            }
            let Some(rate) = self.hosts[one].line.rate else { continue };
            self.share(rate * ROUND / 1000, |(from, _)| from == one);
            self.share(rate * ROUND / 1000, |(_, to)| to == one);
        }
        for (_, host, link) in self.network.notices.extract_if(.., |(at, ..)| *at <= now) {
            if let Some(process) = &mut self.hosts[host].process {
                process.send(Event::Disconnected(link));
            }
        }
    }

    fn maintain_link(&mut self, one: usize, other: usize) {
        let knows = |host: usize, peer: usize| {
            let process = self.hosts[host].ready();
            process
                .is_some_and(|process| process.contacts.borrow().contains_key(&self.hosts[peer].member.key))
        };
        let is_wanted = knows(one, other) && knows(other, one);
        let is_blocked = self.hosts[one].line.is_cut_off != self.hosts[other].line.is_cut_off;
        if !self.network.pipes.contains_key(&(one, other)) {
            if is_wanted && !is_blocked && self.random.one_in(5) {
                self.connect(one, other);
            }
            return;
        }
        for ends in [(one, other), (other, one)] {
            let Some(pipe) = self.network.pipes.get_mut(&ends) else { return };
            pipe.is_blocked = is_blocked;
            if !is_blocked {
                pipe.open_at = self.now;
            }
            let has_overflowed = pin!(pipe.outbox.overflow.notified())
                .poll(&mut Context::from_waker(Waker::noop()))
                .is_ready();
            if !is_wanted || has_overflowed || self.now > pipe.open_at + millis(TIMEOUT) {
                self.network.cut(one, other, self.now);
            }
        }
    }

    fn connect(&mut self, one: usize, other: usize) {
        self.network.next_id += 1;
        let id = LinkId(self.network.next_id);
        for (from, to) in [(one, other), (other, one)] {
            let Some(peer) = &self.hosts[to].process else { return };
            let (link, outbox) = Link::new(id, self.hosts[to].member.key, peer.driver.directory_id);
            let pipe = Pipe { id, outbox, packets: VecDeque::new(), open_at: self.now, is_blocked: false };
            self.network.pipes.insert((from, to), pipe);
            self.send(from, |permit| Event::Connected(Box::new(link), permit));
        }
    }

    /// Divides the bytes that a line can carry evenly among its busy pipes.
    fn share(&mut self, mut budget: u64, uses_line: impl Fn((usize, usize)) -> bool) {
        let pipes =
            self.network.pipes.iter_mut().filter(|(ends, pipe)| uses_line(**ends) && !pipe.is_blocked);
        let mut pipes: Vec<_> = pipes.map(|(_, pipe)| pipe).collect();
        // The others get what the pipes with little to send leave.
        pipes.sort_by_cached_key(|pipe| pipe.packets.iter().map(|packet| packet.unsent).sum::<u64>());
        for (left, pipe) in (1..=pipes.len() as u64).rev().zip(pipes) {
            budget -= pipe.transmit(budget / left);
        }
    }

    /// Lifts the limit on a host's bandwidth.
    pub(super) fn unthrottle(&mut self, host: usize) {
        self.hosts[host].line.rate = None;
        for (_, pipe) in self.network.pipes.iter_mut().filter(|((from, to), _)| [*from, *to].contains(&host))
        {
            pipe.transmit(u64::MAX);
        }
    }

    /// Puts the frames that a host has sent on their way.
    pub(super) fn collect_frames(&mut self, from: usize) {
        let mut closed = Vec::new();
        for (&(_, to), pipe) in self.network.pipes.range_mut((from, 0)..(from + 1, 0)) {
            let lines = [self.hosts[from].line, self.hosts[to].line];
            let is_throttled = lines.iter().any(|line| line.rate.is_some());
            loop {
                match pipe.outbox.queue.try_recv() {
                    Ok(frame) => {
                        let unsent = if is_throttled { frame.0.len() as u64 + FRAME_OVERHEAD } else { 0 };
                        let arrives_at =
                            self.now + self.random.within(1..4) + lines[0].delay + lines[1].delay;
                        pipe.packets.push_back(Packet { frame, unsent, arrives_at });
                    }
                    Err(TryRecvError::Empty) => break,
                    Err(TryRecvError::Disconnected) => break closed.push(to),
                }
            }
        }
        for to in closed {
            self.network.cut(from, to, self.now);
        }
    }

    pub(super) fn deliver_frames(&mut self) -> Result<(), Finding> {
        let mut arrived = Vec::new();
        for (ends, pipe) in &mut self.network.pipes {
            while pipe.next_arrival().is_some_and(|at| at <= self.now) {
                arrived.extend(pipe.packets.pop_front().map(|packet| (*ends, pipe.id, packet.frame.0)));
            }
        }
        for ((from, to), link, bytes) in arrived {
            *self.network.received.entry(to).or_default() += bytes.len() as u64 + FRAME_OVERHEAD;
            self.network.history.write_u64(self.now);
            self.network.history.write(&bytes[bytes.len().saturating_sub(8)..]);
            let frame = jurat_codec::decode(&bytes).map_err(|error| {
                FailureKind::Cluster.because(format!("member {from} sends a frame that is {error}"))
            })?;
            #[cfg(test)]
            self.check_signature(from, to, &frame)?;
            #[cfg(test)]
            let Some(frame) = self.intercept(from, to, frame) else { continue };
            #[cfg(test)]
            if self.hosts[from].is_liar {
                for frame in self.tamper(from, to, frame) {
                    self.send(to, |permit| Event::Frame(link, frame, permit));
                }
                continue;
            }
            if let Frame::Consensus(message) = &frame
                && let Message::Checkpoint(signed) = &**message
            {
                let noted = self.ledger.note_checkpoint(self.hosts[from].member.key, signed.statement);
                noted.map_err(|finding| self.blame(from, finding))?;
                #[cfg(test)]
                if self.plot.hides == Some(super::liars::Hidden::Checkpoints) {
                    continue;
                }
            }
            self.send(to, |permit| Event::Frame(link, frame, permit));
        }
        Ok(())
    }
}
