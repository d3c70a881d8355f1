//! A primary that serves clients too slowly, between entries of its own, is replaced.

use std::{
    fs,
    net::TcpStream,
    thread,
    time::{Duration, Instant, SystemTime},
};

use jurat::{
    codec,
    core::{CheckedEntry, Frame, Genesis},
};
use jurat_crypto::{Digest, KeyUse};
use jurat_log::{Attestation, Entry, PrivateCommitment};
use jurat_pbft::{
    Batch, BatchTime, Message, Phase, ReplicaId, RequestDigest, Sequence, Signed, Statement as _, View, Vote,
};
use jurat_tests::{Attestor, Council, noise::Initiator, until_true};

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
    let filler: Vec<_> = (0..100).map(invent).collect();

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

/// Prints the longest wait for a receipt. `JURAT_RATE` sets the clients' entries a second.
#[test]
#[expect(clippy::print_stdout, reason = "the wait is measured, not asserted")]
fn a_primary_that_serves_a_fifth_of_the_load_is_replaced() {
    let per_beat = std::env::var("JURAT_RATE").map_or(100, |rate| rate.parse::<usize>().unwrap()) / 5;
    let attestor = Attestor::named("lab.example/ana");
    let load: Vec<_> = (0..BEATS * per_beat).map(|number| attestor.attest(&number.to_string())).collect();
    let council = Council::found();
    (1..4).for_each(|member| council.run(member));
    until_true("a quorum", || {
        (1..4).all(|member| council.status(member).is_some_and(|of| of["has_quorum"] == true))
    });
    let mut links = [1, 2, 3].map(|member| {
        let stream = TcpStream::connect(council.members()[member].peer).unwrap();
        let mut incoming = stream.try_clone().unwrap();
        let link = Initiator::new(council.seed(0), council.network()).dial(stream).unwrap();
        thread::spawn(move || std::io::copy(&mut incoming, &mut std::io::sink()));
        link
    });

    let mut clients = Vec::new();
    for (beat, served) in load.chunks(per_beat / 5).enumerate() {
        if let Some(new) = load.chunks(per_beat).nth(beat) {
            let http = council.http(1 + beat % 3);
            let body: String = new.iter().map(|attestation| attestation.to_envelope() + "\n").collect();
            clients.push(thread::spawn(move || {
                let began = Instant::now();
                let answer =
                    http.post("/api/v1/attestations?wait=receipt", "application/x-ndjson", body.as_bytes());
                let waited = began.elapsed();
                assert!(answer.unwrap().json_lines().iter().all(|line| line["receipt"].is_string()));
                waited
            }));
        } else if clients.iter().all(thread::JoinHandle::is_finished) {
            break;
        }
        thread::sleep(BEAT);
        for frame in proposal(&council, beat as u64 + 1, served) {
            for link in &mut links {
                // A node may have closed the link.
                let _ = link.send_frame(&codec::encode(&frame));
            }
        }
    }

    let longest = clients.into_iter().map(|client| client.join().unwrap()).max().unwrap();
    let status = council.status(1).unwrap();
    println!("longest wait: {longest:?}; view {}, because of {}", status["view"], status["last_view_change"]);
    assert_ne!(status["view"], 0);
}
