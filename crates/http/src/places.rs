//! A limited number of places for connections. Connections that keep the node waiting give way to new ones.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashMap},
    net::{IpAddr, Ipv6Addr},
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::AtomicBool},
};

use foldhash::fast::RandomState;
use tokio::sync::Notify;

/// Maximum size of all large answers that clients have not read yet, in bytes, for each kind of [`Access`].
const MAX_UNSENT_BYTES: [usize; 2] = [96 << 20, 256 << 20];

/// The kind of a request. The answers of each kind have their own memory, so readers never cut off receipts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Access {
    Read,
    Write,
}

/// Places for a limited number of connections.
///
/// When all are taken, a new connection displaces one that keeps the node waiting, for a request or for the
/// client to read the answer. It displaces the one that has done so for longest, among those of the address
/// with the most places. So slow and silent clients can't lock others out, however many they are. One address
/// may have all places as long as no other needs them, since a reverse proxy is one address.
///
/// Large answers make room for each other in the same way: the longest unread gives way, of the address with the most bytes.
#[derive(Clone, Debug)]
pub(crate) struct Places(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    limit: usize,
    table: Mutex<Table>,
}

#[derive(Debug, Default)]
struct Table {
    /// Number of events so far. It orders the events of connections.
    events: u64,
    /// Places by id. Ids come from the event counter.
    taken: HashMap<u64, Taken, RandomState>,
    /// Places of each address. Even many connections come from few addresses, so a search for a place is
    /// quick.
    holders: HashMap<IpAddr, Holder>,
    /// Bytes of all large answers.
    unsent: [usize; 2],
}

#[derive(Debug, Default)]
struct Holder {
    places: usize,
    /// Bytes of its large answers.
    unsent: [usize; 2],
    /// Connections that keep the node waiting: the event at which that began, and their ids.
    idle: BTreeSet<(u64, u64)>,
}

#[derive(Debug)]
struct Taken {
    address: IpAddr,
    state: State,
    displaced: Arc<Notify>,
    /// Bytes of its large answers.
    unsent: [usize; 2],
    /// The event at which its last large answer began, or the client last read a part of it.
    sending_since: u64,
}

/// The side of a connection that waits for the other.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    /// The node has not looked for a request yet.
    Unread,
    /// The client waits for the node.
    Served,
    /// The node has waited for the client since this event.
    Idle(u64),
}

/// The place of one connection. Dropping it frees the place.
#[derive(Debug)]
pub(crate) struct Place {
    places: Places,
    id: u64,
    displaced: Arc<Notify>,
    /// True if this connection displaced another.
    pub(crate) displaces: bool,
    /// True if the last answer is a download.
    pub(crate) is_downloading: AtomicBool,
}

impl Places {
    pub(crate) fn new(limit: usize) -> Self {
        Self(Arc::new(Inner { limit, table: Mutex::default() }))
    }

    /// Takes a place for a connection from this address. Returns `None` if all places belong to clients that
    /// wait for the node. The new client keeps its place at least until the [first read](Place::end_first_read).
    pub(crate) fn take(&self, address: IpAddr) -> Option<Place> {
        self.take_with(address, Arc::default())
    }

    /// Takes a place for a connection that has one elsewhere. Losing either place ends the connection.
    pub(crate) fn take_beside(&self, address: IpAddr, other: &Place) -> Option<Place> {
        self.take_with(address, other.displaced.clone())
    }

    fn take_with(&self, address: IpAddr, displaced: Arc<Notify>) -> Option<Place> {
        let mut table = self.lock();
        let displaces = table.taken.len() >= self.0.limit;
        if displaces {
            let slowest = table.slowest()?;
            table.remove(slowest)?.displaced.notify_one();
        }
        let id = table.next_event();
        let taken = Taken {
            address: owner_of(address),
            state: State::Unread,
            displaced: displaced.clone(),
            unsent: [0; 2],
            sending_since: 0,
        };
        table.add(id, taken);
        drop(table);
        Some(Place { places: self.clone(), id, displaced, displaces, is_downloading: AtomicBool::new(false) })
    }

    fn lock(&self) -> MutexGuard<'_, Table> {
        self.0.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Table {
    fn next_event(&mut self) -> u64 {
        self.events += 1;
        self.events
    }

    fn slowest(&self) -> Option<u64> {
        let idle = self.holders.values().filter_map(|holder| {
            let (since, id) = holder.idle.first()?;
            Some((holder.places, Reverse(*since), *id))
        });
        idle.max().map(|(.., id)| id)
    }

    fn add(&mut self, id: u64, taken: Taken) {
        self.holders.entry(taken.address).or_default().places += 1;
        self.taken.insert(id, taken);
    }

    fn remove(&mut self, id: u64) -> Option<Taken> {
        self.change_unsent(id, Access::Read, |_| 0);
        self.change_unsent(id, Access::Write, |_| 0);
        let taken = self.taken.remove(&id)?;
        if let Some(holder) = self.holders.get_mut(&taken.address) {
            holder.places -= 1;
            if let State::Idle(since) = taken.state {
                holder.idle.remove(&(since, id));
            }
            if holder.places == 0 {
                self.holders.remove(&taken.address);
            }
        }
        Some(taken)
    }

    fn change_unsent(&mut self, id: u64, access: Access, change: impl FnOnce(usize) -> usize) {
        let Some(taken) = self.taken.get_mut(&id) else { return };
        let (old, new) = (taken.unsent[access as usize], change(taken.unsent[access as usize]));
        taken.unsent[access as usize] = new;
        self.unsent[access as usize] = self.unsent[access as usize] - old + new;
        if let Some(holder) = self.holders.get_mut(&taken.address) {
            holder.unsent[access as usize] = holder.unsent[access as usize] - old + new;
        }
    }

    /// Returns the connection with the longest unread large answer, of the address with the most bytes, except this one.
    fn slowest_reader(&self, access: Access, except: u64) -> Option<u64> {
        let readers =
            self.taken.iter().filter(|(id, taken)| **id != except && taken.unsent[access as usize] > 0);
        let of_address = |taken: &Taken| {
            self.holders.get(&taken.address).map_or(0, |holder| holder.unsent[access as usize])
        };
        readers.max_by_key(|(_, taken)| (of_address(taken), Reverse(taken.sending_since))).map(|(id, _)| *id)
    }

    fn set_served(&mut self, id: u64) {
        let Some(taken) = self.taken.get_mut(&id) else { return };
        if let State::Idle(since) = std::mem::replace(&mut taken.state, State::Served)
            && let Some(holder) = self.holders.get_mut(&taken.address)
        {
            holder.idle.remove(&(since, id));
        }
    }

    /// Records that a connection keeps the node waiting from now on, if it is in one of these states.
    fn set_idle(&mut self, id: u64, from: &[State]) {
        let now = self.next_event();
        let Some(taken) = self.taken.get_mut(&id).filter(|taken| from.contains(&taken.state)) else { return };
        taken.state = State::Idle(now);
        if let Some(holder) = self.holders.get_mut(&taken.address) {
            holder.idle.insert((now, id));
        }
    }
}

impl Place {
    /// Waits until another connection displaces this one.
    pub(crate) async fn displaced(&self) {
        self.displaced.notified().await;
    }

    /// Records that the client waits for the node from now on. It then keeps its place.
    pub(crate) fn serve(&self) {
        self.places.lock().set_served(self.id);
    }

    /// Records that the node waits for the client from now on, unless it already does.
    pub(crate) fn wait(&self) {
        self.places.lock().set_idle(self.id, &[State::Unread, State::Served]);
    }

    /// Records that a large answer is in memory until it is [sent](Self::end_sending). Returns the number of connections
    /// that were displaced to make room for it.
    pub(crate) fn begin_sending(&self, access: Access, bytes: usize) -> u64 {
        let mut table = self.places.lock();
        let (now, mut displaced) = (table.next_event(), 0);
        table.taken.entry(self.id).and_modify(|taken| taken.sending_since = now);
        table.change_unsent(self.id, access, |unsent| unsent + bytes);
        while table.unsent[access as usize] > MAX_UNSENT_BYTES[access as usize]
            && let Some(slowest) = table.slowest_reader(access, self.id).and_then(|id| table.remove(id))
        {
            slowest.displaced.notify_one();
            displaced += 1;
        }
        displaced
    }

    /// Records that the client has read more of an answer. Clients that read nothing then give way before it.
    pub(crate) fn note_progress(&self) {
        let mut table = self.places.lock();
        let now = table.next_event();
        let Some(taken) = table.taken.get_mut(&self.id) else { return };
        taken.sending_since = now;
        if matches!(taken.state, State::Idle(_)) {
            table.set_served(self.id);
            table.set_idle(self.id, &[State::Served]);
        }
    }

    /// Records that a large answer has left the memory.
    pub(crate) fn end_sending(&self, access: Access, bytes: usize) {
        self.places.lock().change_unsent(self.id, access, |unsent| unsent - bytes);
    }

    /// Records that the node has read what had arrived. Unless that was a whole request, it waits for the client.
    pub(crate) fn end_first_read(&self) {
        self.places.lock().set_idle(self.id, &[State::Unread]);
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.places.lock().remove(self.id);
    }
}

/// Returns the address by which places are counted. The holder of one IPv6 address has all 2^64 addresses of
/// its network.
pub(crate) fn owner_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        address @ IpAddr::V4(_) => address,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;

    fn address(last: u8) -> IpAddr {
        IpAddr::from([192, 0, 2, last])
    }

    async fn is_displaced(place: &Place) -> bool {
        timeout(Duration::ZERO, place.displaced()).await.is_ok()
    }

    #[tokio::test]
    async fn the_slowest_of_the_greediest_address_gives_way() {
        let places = Places::new(4);
        let take = |from| places.take(address(from)).inspect(Place::end_first_read).unwrap();
        let (patient, first, second, third) = (take(1), take(2), take(2), take(2));
        // The first connection was served in between, so the second has been idle for longer.
        first.serve();
        first.wait();
        let newcomer = take(3);
        assert!(newcomer.displaces && is_displaced(&second).await);
        for place in [&patient, &first, &third, &newcomer] {
            assert!(!is_displaced(place).await);
        }
    }

    #[tokio::test]
    async fn clients_that_wait_for_the_node_keep_their_places() {
        let places = Places::new(2);
        let served = [places.take(address(1)).unwrap(), places.take(address(1)).unwrap()];
        // The first read of one connection finds a request, and the other has not been read yet.
        served[0].serve();
        served[0].end_first_read();
        assert!(places.take(address(2)).is_none());
        drop(served);
        assert!(!places.take(address(2)).unwrap().displaces);
    }

    #[tokio::test]
    async fn the_oldest_large_answer_of_the_greediest_address_gives_way() {
        let (places, quarter) = (Places::new(8), MAX_UNSENT_BYTES[0] / 4);
        let all = [1, 2, 2, 2, 2, 3].map(|from| places.take(address(from)).unwrap());
        let [patient, done, first, second, third, newcomer] = &all;
        assert_eq!([patient, done].map(|place| place.begin_sending(Access::Read, quarter)), [0, 0]);
        done.end_sending(Access::Read, quarter);
        assert_eq!([first, second, third].map(|place| place.begin_sending(Access::Read, quarter)), [0, 0, 0]);
        assert_eq!(newcomer.begin_sending(Access::Read, quarter), 1);
        for place in &all {
            assert_eq!(is_displaced(place).await, place.id == first.id);
        }
        first.end_sending(Access::Read, quarter);
        assert_eq!(places.lock().unsent[0], MAX_UNSENT_BYTES[0]);
        drop(all);
        assert_eq!(places.lock().unsent[0], 0);
    }

    #[tokio::test]
    async fn a_client_that_reads_outlasts_later_ones_that_do_not() {
        let (places, half) = (Places::new(3), MAX_UNSENT_BYTES[0] / 2);
        let take = || places.take(address(1)).inspect(Place::wait).unwrap();
        let [reading, first, second] = [take(), take(), take()];
        assert_eq!([&reading, &first].map(|place| place.begin_sending(Access::Read, half)), [0, 0]);
        reading.note_progress();
        assert_eq!(second.begin_sending(Access::Read, half), 1);
        let _newcomers = [take(), take()];
        assert!(is_displaced(&first).await && is_displaced(&second).await && !is_displaced(&reading).await);
    }

    #[tokio::test]
    async fn answers_to_readers_never_cut_off_receipts() {
        let places = Places::new(3);
        let [writer, first, second] = [1; 3].map(|from| places.take(address(from)).unwrap());
        assert_eq!(writer.begin_sending(Access::Write, MAX_UNSENT_BYTES[1]), 0);
        assert_eq!(
            [&first, &second].map(|place| place.begin_sending(Access::Read, MAX_UNSENT_BYTES[0])),
            [0, 1]
        );
        assert!(is_displaced(&first).await && !is_displaced(&writer).await);
    }

    #[test]
    fn addresses_of_one_owner_count_together() {
        let owner = |text: &str| owner_of(text.parse().unwrap());
        assert_eq!(owner("2001:db8::1"), owner("2001:db8::ffff:0:0:2"));
        assert_ne!(owner("2001:db8::1"), owner("2001:db8:0:1::1"));
        assert_eq!(owner("::ffff:192.0.2.1"), address(1));
    }
}
