//! Clients that attest one file after the other while nodes come and go, and remember every answer.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use jurat_crypto::Digest;
use jurat_log::{Policy, TileCoord, TileKind, TreeSize, split_bundle, verify_receipt};
use jurat_pbft::Epoch;

use crate::{Attestor, Council, leaf_hash, rfc6962, wait::until_true};

/// Time that a client waits for one node before it asks the next: stopped nodes don't answer.
const IMPATIENCE: Duration = Duration::from_secs(5);

/// A council under load.
#[derive(Debug)]
pub struct Load {
    stop: Arc<AtomicBool>,
    answered: Arc<AtomicUsize>,
    receipts: Arc<Mutex<Vec<Served>>>,
    clients: Vec<JoinHandle<Vec<Answered>>>,
}

/// A receipt that a client got: the member, and the times of submission and answer.
#[derive(Debug, Clone, Copy)]
struct Served {
    member: usize,
    submitted: Instant,
    answered: Instant,
}

/// The answer that a client got for a file.
#[derive(Debug)]
struct Answered {
    file: String,
    leaf: String,
    /// The index and the receipt. Without them the node only confirmed that it accepted the entry.
    receipt: Option<(u64, String)>,
}

/// The answers that all clients got, which the council must keep.
#[derive(Debug)]
pub struct Promises(Vec<Answered>);

impl Load {
    /// Starts clients, each with one file at a time. Every other client does not wait for receipts.
    #[must_use]
    pub fn start(council: &Arc<Council>, clients: usize) -> Self {
        Self::start_paced(council, clients, Duration::ZERO)
    }

    /// Like [`start`](Self::start), with a pause after each answer.
    #[must_use]
    pub fn start_paced(council: &Arc<Council>, clients: usize, pause: Duration) -> Self {
        let (stop, answered) = (Arc::<AtomicBool>::default(), Arc::<AtomicUsize>::default());
        let receipts = Arc::<Mutex<Vec<Served>>>::default();
        let start = |client| {
            let client = Client {
                council: Arc::clone(council),
                number: client,
                pause,
                stop: Arc::clone(&stop),
                answered: Arc::clone(&answered),
                receipts: Arc::clone(&receipts),
            };
            thread::spawn(move || client.attest_until_stopped())
        };
        Self { clients: (0..clients).map(start).collect(), stop, answered, receipts }
    }

    /// Number of files with an answer.
    #[must_use]
    pub fn answered(&self) -> usize {
        self.answered.load(Ordering::Relaxed)
    }

    /// Waits until this many more files have an answer.
    #[track_caller]
    pub fn until_more(&self, files: usize) {
        let goal = self.answered() + files;
        until_true("the council to go on", || self.answered() >= goal);
    }

    /// Returns the members that gave a receipt for a submission after this moment.
    #[must_use]
    pub fn serving_since(&self, moment: Instant) -> BTreeSet<usize> {
        // A client has one file at a time, so such recent receipts are among the last.
        let recent = lock(&self.receipts);
        let recent = recent.iter().rev().take_while(|served| served.answered > moment);
        recent.filter(|served| served.submitted > moment).map(|served| served.member).collect()
    }

    /// Returns the longest time without any receipt between two moments.
    #[must_use]
    pub fn longest_silence(&self, from: Instant, to: Instant) -> Duration {
        let receipts = lock(&self.receipts);
        let answered = receipts.iter().rev().map(|served| served.answered);
        let answered = answered.skip_while(|at| *at > to).take_while(|at| *at > from);
        let (mut later, mut longest) = (to, Duration::ZERO);
        for at in answered.chain([from]) {
            longest = longest.max(later - at);
            later = at;
        }
        longest
    }

    /// Ends the load. Returns all answers.
    #[must_use]
    pub fn stop(mut self) -> Promises {
        self.stop.store(true, Ordering::Relaxed);
        let clients = std::mem::take(&mut self.clients).into_iter();
        Promises(clients.flat_map(|client| client.join().expect("a client")).collect())
    }
}

impl Drop for Load {
    /// Clients hold the council, which can only show its logs and end its nodes once they are gone.
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        for client in self.clients.drain(..) {
            let _ = client.join();
        }
    }
}

fn lock(receipts: &Mutex<Vec<Served>>) -> MutexGuard<'_, Vec<Served>> {
    receipts.lock().unwrap_or_else(PoisonError::into_inner)
}

/// One client of a load.
struct Client {
    council: Arc<Council>,
    number: usize,
    pause: Duration,
    stop: Arc<AtomicBool>,
    answered: Arc<AtomicUsize>,
    receipts: Arc<Mutex<Vec<Served>>>,
}

impl Client {
    fn attest_until_stopped(&self) -> Vec<Answered> {
        let attestor = Attestor::named(&format!("client-{}", self.number));
        let waits = self.number.is_multiple_of(2);
        let path = if waits { "/api/v1/attestations?wait=receipt" } else { "/api/v1/attestations" };
        let members = self.council.members().len();
        // Each client first asks a member of its own, so that a member that hangs delays few clients. Those
        // that wait for receipts are spread over all members, and so are the others.
        let home = (self.number + self.number / members) % members;
        let mut promises = Vec::new();
        for number in 0.. {
            let file = format!("client {} file {number}", self.number);
            let attestation = attestor.attest(&file);
            let envelope = attestation.to_envelope();
            // Submit the same entry until some node answers.
            let mut asked = home;
            let (submitted, answer) = loop {
                if self.stop.load(Ordering::Relaxed) {
                    return promises;
                }
                let submitted = Instant::now();
                let http = self.council.http(asked).within(IMPATIENCE);
                match http.post(path, "application/json", envelope.as_bytes()) {
                    Ok(answer) if matches!(answer.status, 200 | 202) => break (submitted, answer),
                    Ok(answer) => assert_eq!(answer.status, 503, "{}", answer.text()),
                    // The node is down, or was killed in the middle of its answer.
                    Err(_) => thread::sleep(Duration::from_millis(20)),
                }
                asked = (asked + 1) % members;
            };
            let body = answer.json();
            let text = |field: &str| body[field].as_str().expect("a string").to_owned();
            assert_eq!(text("leaf_hash"), leaf_hash(&attestation));
            let receipt = waits.then(|| (body["index"].as_u64().expect("an index"), text("receipt")));
            if waits {
                let mut receipts = lock(&self.receipts);
                // The time is taken under the lock, so that the receipts are in order.
                receipts.push(Served { member: asked, submitted, answered: Instant::now() });
            }
            promises.push(Answered { file, leaf: text("leaf_hash"), receipt });
            self.answered.fetch_add(1, Ordering::Relaxed);
            thread::sleep(self.pause);
        }
        promises
    }
}

impl Promises {
    /// Number of files with an answer.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Number of files with a receipt.
    #[must_use]
    pub fn receipts(&self) -> usize {
        self.0.iter().filter(|answered| answered.receipt.is_some()).count()
    }

    /// Returns true if no file has an answer.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Checks that all answers hold: every node has the same log, byte for byte; every file with an answer is
    /// in it, once; every receipt verifies and names that place.
    #[track_caller]
    pub fn hold(&self, council: &Council) {
        assert_eq!(council.running().len(), council.members().len(), "all nodes are to be compared");
        let policy = council.policy();
        self.hold_by(council, |_| (Epoch(0), policy.clone()));
    }

    /// Like [`hold`](Self::hold), but only for the running nodes, and with the policy of each receipt's epoch.
    /// Returns the epochs of all receipts.
    #[track_caller]
    pub fn hold_by(&self, council: &Council, policy_of: impl Fn(&str) -> (Epoch, Policy)) -> BTreeSet<Epoch> {
        let mut epochs = BTreeSet::new();
        let leaves: BTreeSet<&str> = self.0.iter().map(|answered| answered.leaf.as_str()).collect();
        let size = council.until_same_log(leaves.len() as u64);
        let index_of = read_log(council, size);
        assert_eq!(index_of.len() as u64, size, "no entry is in the log twice");
        for Answered { file, leaf, receipt } in &self.0 {
            let index = index_of.get(leaf).unwrap_or_else(|| panic!("{file} is lost"));
            if let Some((promised, receipt)) = receipt {
                assert_eq!(index, promised, "{file}");
                let (epoch, policy) = policy_of(receipt);
                epochs.insert(epoch);
                let verified = verify_receipt(receipt.as_bytes(), &Digest::of(file.as_bytes()), &policy);
                let verified = verified.unwrap_or_else(|error| panic!("{file}: {error}\n{receipt}"));
                assert_eq!(verified.index.value(), *index);
            }
        }
        epochs
    }
}

/// Reads the log that all nodes serve alike, by leaf hash, and checks its root against their status.
fn read_log(council: &Council, size: u64) -> BTreeMap<String, u64> {
    let tiles = council.same_tiles(size);
    let tree_size = TreeSize::new(size).expect("a size");
    let mut leaves = Vec::new();
    for coord in TileCoord::entry_tiles(tree_size).filter(|coord| coord.kind() == TileKind::Entries) {
        let entries = split_bundle(coord, &tiles[&format!("/{}", coord.path())]).expect("a bundle");
        leaves.extend(entries.into_iter().map(rfc6962::leaf));
    }
    let root =
        council.status(council.running()[0]).expect("a status")["root"].as_str().expect("a root").to_owned();
    assert_eq!(rfc6962::root(&leaves).to_string(), root);
    leaves.iter().map(Digest::to_string).zip(0..).collect()
}
