//! A primary that serves clients too slowly, between entries of its own, is replaced.

use std::{
    collections::VecDeque,
    fs,
    net::TcpStream,
    thread,
    time::{Duration, Instant, SystemTime},
};

use jurat_council::Genesis;
use jurat_crypto::{Digest, KeyUse};
use jurat_log::{Attestation, Entry, PrivateCommitment};
use jurat_member::{CheckedEntry, Frame};
use jurat_pbft::{
    Batch, BatchTime, Message, Phase, ReplicaId, RequestDigest, Sequence, Signed, Statement as _, View, Vote,
};
use jurat_tests::{Attestor, Council, Http, noise::Initiator, until_true};

/// Time between two requests of clients, and between two proposals.
const BEAT: Duration = Duration::from_millis(200);
const BEATS: usize = 30;

/// Returns the frames with which member 0 proposes these attestations and its own filler.
fn proposal(council: &Council, sequence: u64, served: &[Attestation]) -> [Frame; 2] {
    let genesis = fs::read(council.members()[0].dir.join("genesis.json")).unwrap();
    let voters = serde_json::from_slice::<Genesis>(&genesis).unwrap().council().unwrap();
    let tag = Digest::of(&sequence.to_be_bytes());
    let invent =
        |number| CheckedEntry::commitment(PrivateCommitment { commitment: Digest::of(&[number]), tag });
    let filler: Vec<_> = (0..10).map(invent).collect();

    let leaves = served.iter().map(|attestation| Entry::Attestation(attestation.clone()).leaf_hash());
    let requests = leaves.chain(filler.iter().map(|entry| *entry.leaf())).map(RequestDigest).collect();
    let time = BatchTime(SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis().try_into().unwrap());
    let batch = Batch { time, requests };

    let statement =
        Vote { phase: Phase::PrePrepare, view: View(0), sequence: Sequence(sequence), batch: batch.digest() };
    let mut body = [&[0; 8][..], voters.digest().as_bytes(), &[0; 2]].concat();
    statement.layout(&mut body);
    let signature =
        statement.domain().sign(&council.seed(0).signing_key(KeyUse::Vote), voters.network(), &body);
    [
        Frame::Consensus(Message::PrePrepare(Signed { signer: ReplicaId(0), statement, signature }, batch)),
        Frame::Entries(filler.iter().map(|entry| entry.bytes().clone()).collect()),
    ]
}

/// Starts all members but the first.
fn three_of_four() -> Council {
    let council = Council::found();
    (1..4).for_each(|member| council.run(member));
    until_true("a quorum", || {
        (1..4).all(|member| council.status(member).is_some_and(|of| of["has_quorum"] == true))
    });
    council
}

fn attestations(count: usize) -> Vec<Attestation> {
    let attestor = Attestor::named("lab.example/ana");
    (0..count).map(|number| attestor.attest(&number.to_string())).collect()
}

fn body_of(attestations: &[Attestation]) -> String {
    attestations.iter().map(|attestation| attestation.to_envelope() + "\n").collect()
}

/// Submits attestations until the node accepts them. Returns the time from that attempt to their receipts, and the time
/// for which they were refused.
fn wait_for_receipts(http: &Http, body: &str) -> (Duration, Duration) {
    let began = Instant::now();
    let mut refused = Duration::ZERO;
    let mut attempts = 0..90;
    loop {
        assert!(attempts.next().is_some(), "the node keeps refusing");
        let answer =
            http.post("/api/v1/attestations?wait=receipt", "application/x-ndjson", body.as_bytes()).unwrap();
        let waited = began.elapsed().saturating_sub(refused);
        if answer.status != 503 {
            assert_eq!(answer.text().lines().find(|line| !line.contains(r#""receipt""#)), None);
            return (waited, refused);
        }
        thread::sleep(5 * BEAT);
        refused = began.elapsed();
    }
}

/// Prints the longest wait. `JURAT_RATE` sets the clients' entries a second.
#[test]
#[expect(clippy::print_stdout, reason = "the wait is measured, not asserted")]
fn a_primary_that_serves_a_fifth_of_the_load_is_replaced() {
    let rate = std::env::var("JURAT_RATE").map_or(100, |rate| rate.parse().unwrap());
    let waits = waits_under_a_censor(rate);
    let longest = waits.iter().map(|(waited, _)| waited).max().unwrap();
    let with_retries = waits.iter().map(|(waited, refused)| *waited + *refused).max().unwrap();
    let refused = waits.iter().filter(|(_, refused)| !refused.is_zero()).count();
    println!("longest wait at {rate} entries a second: {longest:?}");
    println!("{refused} of {BEATS} requests got 503 at first; longest wait with retries: {with_retries:?}");
}

/// Returns the waits for receipts if clients submit this many entries a second, and the primary serves a fifth.
fn waits_under_a_censor(rate: usize) -> Vec<(Duration, Duration)> {
    let per_beat = rate / 5;
    let load = attestations(BEATS * per_beat);
    let mut bodies = load.chunks(per_beat).map(body_of).collect::<VecDeque<_>>();
    let council = three_of_four();
    let mut links = [1, 2, 3].map(|member| {
        let stream = TcpStream::connect(council.members()[member].peer).unwrap();
        let mut incoming = stream.try_clone().unwrap();
        let link = Initiator::new(council.seed(0), council.network()).dial(stream).unwrap();
        thread::spawn(move || std::io::copy(&mut incoming, &mut std::io::sink()));
        link
    });

    let mut clients = Vec::new();
    for (beat, served) in load.chunks(per_beat / 5).enumerate() {
        let next_beat = Instant::now() + BEAT;
        let frames = proposal(&council, beat as u64 + 1, served);
        if let Some(body) = bodies.pop_front() {
            let http = council.http(1 + beat % 3);
            clients.push(thread::spawn(move || wait_for_receipts(&http, &body)));
        } else if clients.iter().all(thread::JoinHandle::is_finished) {
            break;
        }
        thread::sleep(next_beat.saturating_duration_since(Instant::now()));
        for frame in frames {
            for link in &mut links {
                // A node may have closed the link.
                let _ = link.send_frame(&frame.encode());
            }
        }
    }

    let waits = clients.into_iter().map(|client| client.join().unwrap()).collect();
    assert_ne!(council.status(1).unwrap()["view"], 0);
    waits
}
