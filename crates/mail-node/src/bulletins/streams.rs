//! Streams of new bulletins for subscribers, each with a bounded queue.

use std::{
    collections::{BTreeMap, VecDeque},
    net::{IpAddr, Ipv6Addr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker},
};

use jurat_bulletin::{Board, ContentId, Subscriber, TopicId, UnixSeconds};
use jurat_mail::PersistedPosting;

/// Maximum number of open streams.
pub(crate) const MAX_STREAMS: usize = 256;
/// Maximum number of streams for one address: a quarter of all. A local address may have all of them, since a
/// proxy or the owner is behind it.
pub(crate) const MAX_STREAMS_OF_ONE: usize = 64;
/// Maximum number of bulletins that wait for a slow reader, and their total size in bytes. Beyond that, the
/// reader is told how many it missed.
const WAITING: usize = 64;
const WAITING_BYTES: usize = 1 << 20;

/// Maximum number of bulletins kept for readers that reconnect, and their total size in bytes.
const RECENT: usize = 4096;
const RECENT_BYTES: usize = 16 << 20;

/// The bulletin that a reader saw last, identified by its time and content like the id of its event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LastSeen {
    pub(crate) time: UnixSeconds,
    pub(crate) content: ContentId,
}

/// The next item of a stream.
#[derive(Debug, Clone)]
pub(crate) enum StreamItem {
    /// A bulletin.
    Bulletin(PersistedPosting),
    /// Number of bulletins left out at this point, because the reader was too slow.
    Missed(u64),
}

/// The queue of one subscriber.
#[derive(Debug)]
pub(crate) struct StreamQueue {
    pub(crate) id: u64,
    topics: Vec<TopicId>,
    /// The holder of the stream, as far as its address tells: see [`holder`].
    holder: IpAddr,
    state: Mutex<StreamState>,
}

#[derive(Debug, Default)]
struct StreamState {
    items: VecDeque<StreamItem>,
    bytes: usize,
    waker: Option<Waker>,
    ended: bool,
}

impl StreamQueue {
    /// Adds a bulletin. Returns false if the reader misses it.
    fn push(&self, posting: PersistedPosting) -> bool {
        let mut state = self.state();
        let full = state.items.len() >= WAITING || state.bytes + posting.bytes.len() > WAITING_BYTES;
        let fits = !full || state.items.is_empty();
        if fits {
            state.bytes += posting.bytes.len();
            state.items.push_back(StreamItem::Bulletin(posting));
        } else if let Some(StreamItem::Missed(count)) = state.items.back_mut() {
            *count += 1;
        } else {
            state.items.push_back(StreamItem::Missed(1));
        }
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
        fits
    }

    /// Begins the stream with bulletins that came while the reader was disconnected. Their bytes are shared
    /// with the kept ones, so they need no limit of their own.
    fn resume<'a>(&self, missed: impl Iterator<Item = &'a PersistedPosting>) {
        let mut state = self.state();
        for posting in missed {
            state.bytes += posting.bytes.len();
            state.items.push_back(StreamItem::Bulletin(posting.clone()));
        }
    }

    /// Returns the next item, or `None` at the end of the stream.
    pub(crate) fn poll_next(&self, context: &Context<'_>) -> Poll<Option<StreamItem>> {
        let mut state = self.state();
        if let Some(item) = state.items.pop_front() {
            if let StreamItem::Bulletin(posting) = &item {
                state.bytes -= posting.bytes.len();
            }
            return Poll::Ready(Some(item));
        }
        if state.ended {
            return Poll::Ready(None);
        }
        state.waker = Some(context.waker().clone());
        Poll::Pending
    }

    fn end(&self) {
        let mut state = self.state();
        state.ended = true;
        let waker = state.waker.take();
        drop(state);
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    fn state(&self) -> MutexGuard<'_, StreamState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The latest bulletins, in the order of their arrival.
#[derive(Debug, Default)]
struct Recent {
    postings: VecDeque<PersistedPosting>,
    bytes: usize,
}

impl Recent {
    fn push(&mut self, posting: PersistedPosting) {
        self.bytes += posting.bytes.len();
        self.postings.push_back(posting);
        while self.postings.len() > RECENT || self.bytes > RECENT_BYTES {
            self.bytes -= self.postings.pop_front().map_or(0, |posting| posting.bytes.len());
        }
    }

    /// Returns the bulletins that came after `last`. If that one is no longer known, returns those that are
    /// not older: a reader may get a bulletin twice, but misses none that is here.
    fn after(&self, last: LastSeen) -> impl Iterator<Item = &PersistedPosting> {
        let is_last =
            |posting: &PersistedPosting| (posting.key.time, posting.key.content) == (last.time, last.content);
        let place = self.postings.iter().rposition(is_last);
        let after = self.postings.iter().skip(place.map_or(0, |place| place + 1));
        after.filter(move |posting| place.is_some() || posting.key.time >= last.time)
    }
}

/// All streams. Used only by the thread that keeps the bulletins.
#[derive(Debug, Default)]
pub(super) struct Streams {
    open: BTreeMap<u64, Arc<StreamQueue>>,
    next: u64,
    recent: Recent,
}

impl Streams {
    /// Keeps a bulletin for readers that reconnect.
    pub(super) fn remember(&mut self, posting: PersistedPosting) {
        self.recent.push(posting);
    }

    /// Opens a stream of some topics for an address, beginning after `last`. Returns `None` if there are too
    /// many streams.
    pub(super) fn open(
        &mut self,
        board: &mut Board,
        topics: Vec<TopicId>,
        reader: IpAddr,
        last: Option<LastSeen>,
    ) -> Option<Arc<StreamQueue>> {
        let holder = holder(reader);
        let held = || self.open.values().filter(|stream| stream.holder == holder).count();
        if self.open.len() >= MAX_STREAMS || (!holder.is_loopback() && held() >= MAX_STREAMS_OF_ONE) {
            return None;
        }
        self.next += 1;
        let stream = Arc::new(StreamQueue { id: self.next, topics, holder, state: Mutex::default() });
        self.open.insert(stream.id, stream.clone());
        let subscribe = |topic: &TopicId| board.subscribe(*topic, Subscriber(stream.id)).is_ok();
        if !stream.topics.iter().all(subscribe) {
            self.close(board, stream.id);
            return None;
        }
        let missed = last.into_iter().flat_map(|last| self.recent.after(last));
        stream.resume(missed.filter(|posting| stream.topics.contains(&posting.key.topic)));
        Some(stream)
    }

    /// Closes a stream.
    pub(super) fn close(&mut self, board: &mut Board, id: u64) {
        if let Some(stream) = self.open.remove(&id) {
            stream.topics.iter().for_each(|topic| board.unsubscribe(*topic, Subscriber(id)));
        }
    }

    /// Delivers a bulletin to subscribers. Returns the number of those that were too slow for it.
    pub(super) fn deliver(&self, posting: &PersistedPosting, subscribers: &[Subscriber]) -> u64 {
        let hearing = subscribers.iter().filter_map(|Subscriber(id)| self.open.get(id));
        hearing.map(|stream| u64::from(!stream.push(posting.clone()))).sum()
    }

    /// Returns the number of open streams.
    pub(super) fn len(&self) -> usize {
        self.open.len()
    }

    /// Ends all streams.
    pub(super) fn end(&self) {
        self.open.values().for_each(|stream| stream.end());
    }
}

/// Returns the address by which a reader's streams are counted. For IPv6 it covers the first 64 bits, since
/// the holder of one such address has them all.
fn holder(reader: IpAddr) -> IpAddr {
    match reader.to_canonical() {
        IpAddr::V6(address) if !address.is_loopback() => {
            Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into()
        }
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use jurat_bulletin::{BoardLimits, BulletinKey, Rules};
    use jurat_crypto::{Digest, NetworkId};

    use super::*;

    const OWN: IpAddr = IpAddr::V4(std::net::Ipv4Addr::LOCALHOST);

    fn topic(name: &str) -> TopicId {
        TopicId(Digest::of(name.as_bytes()))
    }

    fn posting(length: usize) -> PersistedPosting {
        let content = ContentId(Digest::of(b"content"));
        let key = BulletinKey { topic: topic("a"), time: UnixSeconds(1), content };
        PersistedPosting { key, bytes: vec![0; length].into() }
    }

    fn read(stream: &StreamQueue) -> Vec<Option<u64>> {
        let mut read = Vec::new();
        while let Poll::Ready(Some(item)) = stream.poll_next(&Context::from_waker(Waker::noop())) {
            read.push(match item {
                StreamItem::Bulletin(_) => None,
                StreamItem::Missed(count) => Some(count),
            });
        }
        read
    }

    #[test]
    fn a_slow_reader_is_told_where_and_how_much_it_missed() {
        let mut board = Board::new(Rules::new(NetworkId(Digest::of(b"n"))), BoardLimits::default());
        let mut streams = Streams::default();
        let stream = streams.open(&mut board, vec![topic("a"), topic("b")], OWN, None).unwrap();
        let hearing = [Subscriber(stream.id)];
        let missed: u64 = (0..WAITING + 3).map(|_| streams.deliver(&posting(10), &hearing)).sum();
        assert_eq!(missed, 3);
        let first = stream.poll_next(&Context::from_waker(Waker::noop()));
        assert!(matches!(first, Poll::Ready(Some(StreamItem::Bulletin(_)))));
        streams.deliver(&posting(10), &hearing);
        let mut expected = vec![None; WAITING - 1];
        expected.push(Some(4));
        assert_eq!(read(&stream), expected);
        // The queue is limited by bytes as well, but a single bulletin always fits.
        streams.deliver(&posting(WAITING_BYTES + 1), &hearing);
        streams.deliver(&posting(1), &hearing);
        assert_eq!(read(&stream), [None, Some(1)]);
        streams.end();
        assert!(matches!(stream.poll_next(&Context::from_waker(Waker::noop())), Poll::Ready(None)));
    }

    #[test]
    fn a_reader_who_comes_back_gets_what_came_meanwhile() {
        let mut board = Board::new(Rules::new(NetworkId(Digest::of(b"n"))), BoardLimits::default());
        let mut streams = Streams::default();
        let posting = |number: u8, time| {
            let content = ContentId(Digest::of(&[number]));
            let key = BulletinKey {
                topic: topic(if number == 9 { "b" } else { "a" }),
                time: UnixSeconds(time),
                content,
            };
            PersistedPosting { key, bytes: vec![number].into() }
        };
        // A bulletin may arrive after one that was made later.
        let came = [posting(1, 5), posting(2, 7), posting(3, 6), posting(9, 8), posting(4, 8)];
        for posting in came {
            streams.remember(posting);
        }
        let mut after = |number, time| {
            let last = LastSeen { time: UnixSeconds(time), content: ContentId(Digest::of(&[number])) };
            let stream = streams.open(&mut board, vec![topic("a")], OWN, Some(last)).unwrap();
            let mut numbers = Vec::new();
            while let Poll::Ready(Some(StreamItem::Bulletin(posting))) =
                stream.poll_next(&Context::from_waker(Waker::noop()))
            {
                numbers.push(posting.bytes[0]);
            }
            numbers
        };
        assert_eq!(after(2, 7), [3, 4]);
        assert!(after(4, 8).is_empty());
        // If the last bulletin is unknown here, nothing as new as it is left out.
        assert_eq!(after(77, 6), [2, 3, 4]);
    }

    #[test]
    fn one_address_holds_a_quarter_of_the_streams() {
        let mut board = Board::new(Rules::new(NetworkId(Digest::of(b"n"))), BoardLimits::default());
        let mut streams = Streams::default();
        let mut open =
            |reader: &str| streams.open(&mut board, vec![topic("a")], reader.parse().unwrap(), None);
        let all: Vec<_> = (0..MAX_STREAMS).map_while(|_| open("192.0.2.1")).collect();
        assert_eq!(all.len(), MAX_STREAMS_OF_ONE);
        assert!(open("::ffff:192.0.2.1").is_none() && open("192.0.2.2").is_some());
        // Many addresses of one network count as one holder.
        let many = (0..MAX_STREAMS).map_while(|i| open(&format!("2001:db8::{i:x}"))).count();
        assert_eq!(many, MAX_STREAMS_OF_ONE);
        assert!(open("2001:db8:0:1::").is_some());
        assert_eq!((0..MAX_STREAMS).map_while(|_| open("127.0.0.1")).count(), MAX_STREAMS - 2 * 64 - 2);
    }

    #[test]
    fn streams_are_bounded_and_one_that_closes_leaves_no_subscription() {
        let limits = BoardLimits { subscriptions: 300, ..BoardLimits::default() };
        let mut board = Board::new(Rules::new(NetworkId(Digest::of(b"n"))), limits);
        let mut streams = Streams::default();
        for _ in 0..2 {
            let open: Vec<_> = (0..MAX_STREAMS)
                .map_while(|_| streams.open(&mut board, vec![topic("a")], OWN, None))
                .collect();
            assert_eq!(open.len(), MAX_STREAMS);
            assert!(streams.open(&mut board, vec![topic("a")], OWN, None).is_none());
            for stream in open {
                streams.close(&mut board, stream.id);
            }
            assert_eq!(streams.len(), 0);
        }
        let topics: Vec<_> = (0..301).map(|i| topic(&i.to_string())).collect();
        assert!(streams.open(&mut board, topics, OWN, None).is_none());
        assert!(streams.open(&mut board, vec![topic("a")], OWN, None).is_some());
    }
}
