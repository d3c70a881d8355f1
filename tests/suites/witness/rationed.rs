//! Outside witnesses that ration their requests.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::TcpListener,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

use jurat_crypto::{KeyName, SignatureType, SigningKey, Vkey};
use jurat_log::{Checkpoint, Note};
use jurat_tests::{Attestor, Council, Place, jurat, path, until_true};

use super::{plain::lone_witness, trust_log, witness_key};

/// Sets the first member's `http.witness_interval`.
pub(super) fn set_interval(council: &Council, seconds: u64) {
    let config = council.members()[0].dir.join("node.toml");
    let text = fs::read_to_string(&config).unwrap();
    fs::write(&config, text.replace("[http]\n", &format!("[http]\nwitness_interval = {seconds}\n"))).unwrap();
}

/// Starts a witness that always gives this answer. Returns its line for a policy, and its count of requests.
fn witness(name: &str, number: u8, answer: &'static str) -> (String, Arc<AtomicUsize>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let key = SigningKey::from_seed(&[number; 32]).verifying_key();
    let vkey = Vkey::new(KeyName::new(name).unwrap(), SignatureType::CosignatureV1, key);
    let line = format!("witness {name} {vkey} http://{}\n", listener.local_addr().unwrap());
    let requests = Arc::new(AtomicUsize::new(0));
    let counter = requests.clone();
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let mut reader = BufReader::new(&stream);
            let head = (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty());
            let length =
                head.filter_map(|line| line.strip_prefix("content-length: ")?.parse::<u64>().ok()).sum();
            let _ = reader.take(length).read_to_end(&mut Vec::new());
            counter.fetch_add(1, Ordering::Relaxed);
            let _ = write!(&stream, "HTTP/1.1 {answer}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n");
        }
    });
    (line, requests)
}

#[test]
fn a_witness_gets_its_interval_and_the_pause_that_it_asks_for() {
    let solo = Council::found_at(vec![Place::default()]);
    let pausing = witness("pausing", 1, "429 -\r\nRetry-After: 3600");
    let outside = witness("outside", 2, "503 -");
    // A follower of the log has no interval, so its requests show that the node has had time to ask again.
    let inside = witness(&format!("{}/followers/lib", solo.origin()), 3, "503 -");
    let policy = solo.policy().to_string();
    let file = solo.dir().join("strict.policy");
    fs::write(&file, policy.replace("quorum ", &format!("{}{}{}quorum ", pausing.0, outside.0, inside.0)))
        .unwrap();

    let requests = |witness: &(String, Arc<AtomicUsize>)| witness.1.load(Ordering::Relaxed);
    let start = |interval: u64| {
        set_interval(&solo, interval);
        solo.run_with(0, |command| _ = command.args(["--http-checkpoint-policy", path(&file)]));
        solo.until_answers(0);
    };
    let config = solo.members()[0].dir.join("node.toml");
    let original = fs::read(&config).unwrap();
    start(3600);
    let envelope = Attestor::named("lab.example/ana").attest("one").to_envelope();
    solo.http(0).post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes()).unwrap();
    until_true("three offers", || requests(&inside) >= 3 && requests(&pausing) > 0 && requests(&outside) > 0);
    assert_eq!([requests(&pausing), requests(&outside)], [1, 1]);

    solo.stop(0);
    fs::write(&config, original).unwrap();
    start(1);
    until_true("three more offers", || requests(&outside) >= 4 && requests(&pausing) > 1);
    assert_eq!(requests(&pausing), 2);
}

#[test]
fn a_change_of_the_council_ends_a_witnesss_interval() {
    let (council, outside) = (Council::found(), lone_witness());
    trust_log(&council, &outside.members()[0].dir);
    let witness = format!(
        "witness outside {} {}\ngroup both all council outside\nquorum both",
        witness_key(&outside, 0),
        outside.url(0)
    );
    let file = council.dir().join("strict.policy");
    fs::write(&file, council.policy().to_string().replace("quorum council", &witness)).unwrap();
    set_interval(&council, 3600);
    council.run_with(0, |command| _ = command.args(["--http-checkpoint-policy", path(&file)]));
    (1..4).for_each(|member| council.run(member));
    council.until_connected();

    let served = || {
        let note = Note::parse(&council.http(0).get("/checkpoint").unwrap().body).ok()?;
        Some(Checkpoint::parse(note.text()).unwrap().size().value())
    };
    let envelope = Attestor::named("lab.example/ana").attest("one").to_envelope();
    council
        .http(0)
        .post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes())
        .unwrap();
    until_true("a witnessed checkpoint", || served() == Some(1));

    council.stop(3);
    jurat(["council", "rejoin", path(&council.members()[3].dir)]).success();
    council.run(3);
    until_true("the change in the witnessed checkpoint", || served() > Some(1));
}
