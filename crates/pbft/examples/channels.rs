//! Four replicas that compute a sum, each on its own thread, with channels as links.
//!
//! `cargo run -p jurat-pbft --example channels` adds the numbers from 1 to 1000 while the primary of view 0
//! is silent, and prints the final sum of each other member.

#![expect(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "this program surrounds the replica and is not part of it"
)]

use std::{
    collections::{BTreeMap, BTreeSet},
    error::Error,
    sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel},
    thread,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use jurat_crypto::{Digest, NetworkId, SigningKey};
use jurat_pbft::{
    BatchTime, Config, Council, Decision, Epoch, Input, Message, Now, Outbound, Ready, Recipient, Record,
    Replica, ReplicaId, RequestDigest, StateDigest,
};

const MEMBERS: u8 = 4;
const NUMBERS: u64 = 1000;

/// Events received by a member.
enum Event {
    /// A client's request to add this number.
    Add(u64),
    /// A message from another member.
    Message(ReplicaId, Box<Message>),
}

/// A replica with its links, journal and application.
struct Member {
    replica: Replica,
    links: BTreeMap<ReplicaId, Sender<Event>>,
    start: Instant,
    /// A vector in this example. A real journal is a file, synced before any sealed message is sent.
    journal: Vec<Record>,
    numbers: BTreeMap<RequestDigest, u64>,
    done: BTreeSet<RequestDigest>,
    sum: u64,
}

impl Member {
    fn now(&self) -> Now {
        let calendar = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let millis = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
        Now { elapsed: millis(self.start.elapsed()), wall: BatchTime(millis(calendar)) }
    }

    /// Runs until all numbers were added.
    fn run(mut self, events: &Receiver<Event>) -> Self {
        for peer in self.links.keys().copied().collect::<Vec<_>>() {
            self.step(Input::ConnectedWithComplaints(peer));
        }
        while self.sum < NUMBERS * (NUMBERS + 1) / 2 {
            let patience = self.replica.next_deadline().saturating_sub(self.now().elapsed);
            match events.recv_timeout(Duration::from_millis(patience)) {
                Ok(Event::Add(number)) => {
                    let request = digest(number);
                    self.numbers.insert(request, number);
                    self.step(Input::Requests(vec![(request, 8)]));
                }
                Ok(Event::Message(from, message)) => self.step(Input::Message(from, *message)),
                Err(RecvTimeoutError::Timeout) => self.step(Input::Tick),
                Err(RecvTimeoutError::Disconnected) => break,
            }
        }
        self
    }

    /// Processes one input and everything that follows from it.
    fn step(&mut self, input: Input) {
        let mut inputs = vec![input];
        while let Some(input) = inputs.pop() {
            let now = self.now();
            self.replica.step(now, input);
            // In this example, no member is far enough behind to need stored decisions or a state, and none
            // is faulty.
            let Ready { records, messages, sealed, decisions, .. } = self.replica.take_ready();
            self.journal.extend(records);
            for Outbound { to, message } in messages.into_iter().chain(sealed) {
                let me = self.replica.id();
                for (peer, link) in &self.links {
                    if to == Recipient::All || to == Recipient::One(*peer) {
                        // A member that has finished no longer receives messages.
                        let _gone = link.send(Event::Message(me, Box::new(message.clone())));
                    }
                }
            }
            inputs.extend(decisions.into_iter().map(|decision| self.execute(&decision)));
        }
    }

    fn execute(&mut self, decision: &Decision) -> Input {
        for request in &decision.batch.requests {
            if self.done.insert(*request) {
                self.sum += self.numbers.get(request).copied().unwrap_or_default();
            }
        }
        Input::Executed(decision.sequence, StateDigest(Digest::of(&self.sum.to_be_bytes())))
    }
}

fn digest(number: u64) -> RequestDigest {
    RequestDigest(Digest::of(&number.to_be_bytes()))
}

fn main() -> Result<(), Box<dyn Error>> {
    let key = |id: u8| SigningKey::from_seed(&[id + 1; 32]);
    let network = NetworkId(Digest::of(b"channels"));
    let council = Council::new(network, Epoch(0), (0..MEMBERS).map(|id| key(id).verifying_key()).collect())?;
    let (senders, receivers): (Vec<_>, Vec<_>) =
        council.members().map(|id| (id, channel())).map(|(id, (to, from))| ((id, to), from)).unzip();

    let mut threads = Vec::new();
    for (id, events) in (0..MEMBERS).zip(receivers) {
        let me = ReplicaId(id.into());
        let links = senders.iter().filter(|(peer, _)| *peer != me).cloned().collect();
        let replica = Replica::new(Config::default(), council.clone(), key(id))?;
        if id == 0 {
            // The primary of view 0 receives messages but sends none.
            thread::spawn(move || events.into_iter().count());
            continue;
        }
        let member = Member {
            replica,
            links,
            start: Instant::now(),
            journal: Vec::new(),
            numbers: BTreeMap::new(),
            done: BTreeSet::new(),
            sum: 0,
        };
        threads.push(thread::spawn(move || member.run(&events)));
    }

    for number in 1..=NUMBERS {
        for (_, member) in &senders {
            member.send(Event::Add(number))?;
        }
    }
    for running in threads {
        let Member { replica, sum, journal, .. } = running.join().map_err(|_| "a replica panicked")?;
        println!(
            "replica {} in view {}: {sum} after {} batches, {} records in its journal",
            replica.id(),
            replica.view(),
            replica.executed(),
            journal.len()
        );
    }
    Ok(())
}
