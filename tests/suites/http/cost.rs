//! The cost of requests to a log of the largest entries, by the kernel's counters for the node's process.

#[cfg(target_env = "gnu")]
mod growth;

use std::{
    collections::BTreeSet,
    fs,
    io::{Read as _, Write as _},
    os::unix::fs::FileExt as _,
    process::Command,
};

use data_encoding::{BASE64, HEXLOWER};
use jurat_council::{CouncilChange, MembershipChange};
use jurat_crypto::Digest;
use jurat_log::{
    Attestation, Entry, LeafIndex, MAX_ENTRY_BYTES, Redaction, STATEMENT_PAYLOAD_TYPE, TileCoord, Tombstone,
    WITHDRAWAL_TYPE, split_bundle,
};
use jurat_pbft::{Epoch, ReplicaId};
use jurat_tests::{Answer, Attestor, Council, Federation, Place, jurat, leaf_hash, path, unix_seconds};
use jurat_trust::{
    Act, ActionType, Description, Draft, ERASE, Name, Operation, OrderedTime, Settings, SignedOperation,
    WitnessRule,
};
use serde_json::json;

use super::{JSON, NDJSON, WAIT, ana, assert_problem, raw_bytes};

/// Bytes that any request may read, for tiles, search tables and the work of the node's other threads.
const SLACK: u64 = 256 << 10;
const BUNDLE: &str = "/tile/entries/000";

/// Each route, with its costliest query, its status, and the number of entries that it may read. The bodies of these
/// posts are empty; [`every_kind_of_entry`] sends real ones.
const ROUTES: &str = "\
    get / 200 0
    get /checkpoint 200 0
    get /plain-checkpoint 200 0
    get /tile/{path} 200 256
    get /records?start=0&count=1024 200 21
    get /records?start=1000&count=1024&order=newest&words=absent 200 129
    get /records/proofs?size={size}&entries=100,101,102&subjects={sha256} 200 3
    get /consistency-proof?old_size=1 200 0
    get /logs 200 0
    get /logs/{origin}/checkpoint 200 0
    get /logs/{origin}/api/v1/council 200 0
    get /logs/{origin}/tile/{path} 200 256
    get /witness/{origin}/checkpoint 404 0
    get /api/v1/attestations?limit=1000 200 21
    get /api/v1/attestations?limit=1000&subject={sha256} 200 21
    get /api/v1/attestations?subject={sha256}&attestor={ana} 200 0
    get /api/v1/receipts/{leaf_hash} 200 2
    get /api/v1/redactions 200 0
    get /api/v1/photos?key={key} 200 0
    get /api/v1/photos/findings?key={key} 200 0
    get /photos/signers 200 0
    get /api/v1/council 200 0
    get /api/v1/registry 200 0
    get /api/v1/registry/sequences/{federation} 200 0
    get /api/v1/registry/keys/{key} 200 0
    get /api/v1/federations 200 0
    get /api/v1/federations/{federation} 200 0
    get /api/v1/federations/{federation}/witnesses 200 0
    get /api/v1/federations/{federation}/attestors 200 0
    get /api/v1/trust 200 0
    get /api/v1/trust/graph 200 0
    get /api/v1/trust/{source}/{target}/bootstrap 200 0
    get /api/v1/proposals 200 0
    get /api/v1/proposals/{proposal} 200 1
    get /api/v1/proposals/{proposal}/requirements 200 0
    get /api/v1/proposals/{proposal}/risk?approver={target} 200 0
    get /api/v1/collusion 200 0
    get /api/v1/collusion/{federation} 200 0
    get /api/v1/subjects/{sha256}/proof 200 0
    get /api/v1/evidence?subjects={sha256} 200 96
    get /api/v1/topics 200 0
    get /api/v1/topics/{topic} 200 0
    get /api/v1/topics/{topic}/price 200 0
    get /api/v1/messages 200 0
    get /api/v1/uploads/{address}/{file} 404 0
    get /api/v1/files/{file} 404 0
    get /api/v1/answers 200 0
    get /api/v1/departures 200 0
    get /api/v1/guests 200 0
    get /api/v1/events 400 0
    get /status 200 0
    get /verify.html 200 0
    get /healthz 200 0
    get /readyz 200 0
    get /metrics 200 0
    get /openapi.json 200 0
    post /records 400 0
    post /add-checkpoint 400 0
    post /api/v1/undated-cosignatures 400 0
    post /api/v1/attestations 400 0
    post /api/v1/council/changes 400 0
    post /api/v1/operations 400 0
    post /api/v1/bulletins 400 0
    post /api/v1/messages 400 0
    post /api/v1/uploads/{address}/{file} 404 0
    post /api/v1/files/{file} 404 0
    post /api/v1/guests 400 0";

/// Returns a statement as other tools write it, without its attestor. All of them are about the same file.
fn statement(by: &Attestor, kind: &str, text: &str) -> Attestation {
    let subject = json!([{ "digest": { "sha256": Digest::of(b"file").to_string() } }]);
    let payload = json!({ "_type": "https://in-toto.io/Statement/v1", "subject": subject, "predicateType": kind, "predicate": { "reason": "TEXT" } });
    by.sign(STATEMENT_PAYLOAD_TYPE, payload.to_string().replace("TEXT", text).as_bytes())
}

/// Returns a stranger's statement whose entry has exactly this size.
fn sized(kind: &str, bytes: usize) -> Attestation {
    let eve = Attestor::named("eve");
    let empty = Entry::Attestation(statement(&eve, kind, "")).encode().len();
    statement(&eve, kind, &"a".repeat(bytes - empty))
}

fn largest(number: usize) -> Attestation {
    sized(&format!("urn:example:{number}"), MAX_ENTRY_BYTES)
}

fn proposal(by: &Federation, sequence: u64, action: &str, payload: Vec<u8>) -> Vec<u8> {
    let expires = OrderedTime(u64::from(unix_seconds() + 86_400) * 1_000);
    let draft = Draft::new(
        by.team(),
        Vec::new(),
        ActionType::new(action).unwrap(),
        Description::new("-").unwrap(),
        payload,
        expires,
    );
    by.decides(sequence, Act::Propose(draft.unwrap().with_witness(WitnessRule::BySettings)))
}

/// A solo log in which Ana is a known writer, and `fed:x` a stranger.
struct Log {
    council: Council,
    own: Federation,
    stranger: Federation,
}

impl Log {
    fn start(writers: &str) -> Self {
        let council = Council::found_with(vec![Place::default()], &["--writers", writers]);
        council.run(0);
        council.until_answers(0);
        let log = Self {
            own: Federation::founder(&council, 0),
            stranger: Federation::named(&council, "fed:x"),
            council,
        };

        let own = &log.own;
        let mut settings = Settings::new(Name::new("lab").unwrap()).with_min_team_count(1).unwrap();
        settings.requires_external_witness = false;
        for operation in [
            own.asks(1, Act::Configure(settings)),
            own.decides(2, Act::AddTeam(own.new_team())),
            own.signed(
                1,
                Act::AddAttestors { keys: vec![ana().key().verifying_key()] },
                &[own.admin(), ana().key()],
            ),
            log.stranger.registration(),
            own.trusts(1, &log.stranger),
            proposal(own, 1, "data.share", vec![7; 60_000]),
        ] {
            let answer = log.operate(&operation);
            assert_eq!(answer.status, 200, "{}", answer.text());
        }
        log
    }

    /// Fills the first bundle, mirrors the log, and restarts the node so that it has to read its disk.
    fn fill(&self) {
        let lines: Vec<_> = (0..256).map(|number| largest(number).to_envelope()).collect();
        for part in lines.chunks(64) {
            self.council.http(0).post(super::ATTESTATIONS, NDJSON, part.join("\n").as_bytes()).unwrap();
        }
        assert_eq!(self.attest(&largest(255)).status, 200);
        assert_eq!(self.attest(&ana().attest("file")).status, 200);
        self.restart_with_mirror(|_| {});
    }

    fn restart_with_mirror(&self, change: impl FnOnce(&mut Command)) {
        // The command adds no mirror of its own log to a node, so the copy is made beside it.
        let dir = path(&self.council.members()[0].dir);
        let (copies, mirrors) = (format!("{dir}-copies"), format!("{dir}/mirrors"));
        jurat(["mirror", "add", &copies, &self.council.url(0), "--council", dir]).success();
        jurat(["mirror", "sync", &copies]).success();

        assert!(self.council.stop(0).success());
        let _ = fs::remove_dir_all(&mirrors);
        fs::rename(format!("{copies}/mirrors"), mirrors).unwrap();
        self.council.run_with(0, |node| change(node.args(["--mirror-interval", "3600"])));
        self.council.until_answers(0);
        // The node reads its newest entries once, whether or not anybody asks.
        jurat_tests::until_true("the lists of photos", || {
            self.council.metric(0, "jurat_photo_list_lag") == 0
        });
    }

    fn get(&self, path: &str) -> Answer {
        self.council.http(0).get(path).unwrap()
    }

    fn attest(&self, attestation: &Attestation) -> Answer {
        self.council.http(0).post(WAIT, JSON, attestation.to_envelope().as_bytes()).unwrap()
    }

    fn operate(&self, operation: &[u8]) -> Answer {
        self.council
            .http(0)
            .post("/api/v1/operations?wait=receipt", "application/octet-stream", operation)
            .unwrap()
    }

    fn counter(&self, file: &str, name: &str) -> u64 {
        let text =
            fs::read_to_string(format!("/proc/{}/{file}", self.council.pid(0).as_raw_nonzero())).unwrap();
        text.split_once(name).unwrap().1.split_whitespace().next().unwrap().parse().unwrap()
    }

    /// Returns a complaint unless a request has this status, and reads at most this many of the largest entries.
    fn measure(
        &self,
        what: &str,
        status: u16,
        entries: u64,
        request: impl FnOnce() -> Answer,
    ) -> Option<String> {
        let before = self.counter("io", "rchar:");
        let answer = request();
        let read = self.counter("io", "rchar:") - before;
        (answer.status != status || read > SLACK + (entries << 16)).then(|| {
            format!(
                "{what}: read {read} bytes for {} {:.200}",
                answer.status,
                String::from_utf8_lossy(&answer.body)
            )
        })
    }
}

/// The parts share one log, which takes seconds to fill.
#[test]
fn a_log_of_largest_entries_is_cheap_to_use() {
    let log = Log::start("limited");
    log.fill();
    short_pages_lead_to_every_entry(&log);
    a_large_bundle_arrives_whole(&log);
    every_route(&log);
    every_kind_of_entry(&log);
    readers_that_take_nothing_cost_little(&log);
    a_large_bundle_hides_a_withheld_entry(&log);
    an_erasure_reads_its_bundle_once_and_leaves_a_stand_in(&log);
    damage_raises_an_alarm(&log);
}

/// Returns a function that fills the placeholders of a route, in a log that has this attestation.
fn urls_in(log: &Log, logged: &Attestation) -> impl Fn(&str) -> String + use<> {
    let (file, key) =
        (Digest::of(b"file").to_string(), HEXLOWER.encode(ana().key().verifying_key().as_bytes()));
    let proposals = log.get("/api/v1/proposals?by=fed:node-1").json();
    let size = log.get("/status").json()["certified_size"].to_string();
    let values = [
        ("{size}", size.as_str()),
        ("{path}", "entries/000"),
        ("{origin}", &Digest::of(log.council.origin().as_bytes()).to_string()),
        ("{sha256}", &file),
        ("{topic}", &file),
        ("{file}", &format!("{file}00000001")),
        ("{ana}", &ana().vkey().to_string()),
        ("{key}", &key),
        ("{address}", &key),
        ("{leaf_hash}", &leaf_hash(logged)),
        ("{federation}", "fed:node-1"),
        ("{source}", "fed:node-1"),
        ("{target}", "fed:x"),
        ("{proposal}", proposals["proposals"][0]["id"].as_str().unwrap()),
    ]
    .map(|(name, value)| (name, value.to_owned()));
    move |route| values.iter().fold(route.to_owned(), |url, (name, value)| url.replace(name, value))
}

fn every_route(log: &Log) {
    let url_of = urls_in(log, &largest(100));
    let (mut walked, mut complaints) = (BTreeSet::new(), Vec::new());
    for row in ROUTES.lines() {
        let [method, route, status, entries] = row.split_whitespace().collect::<Vec<_>>().try_into().unwrap();
        let url = url_of(route);
        let request = || {
            if method == "get" { log.get(&url) } else { log.council.http(0).post(&url, JSON, b"").unwrap() }
        };
        complaints.extend(log.measure(row, status.parse().unwrap(), entries.parse().unwrap(), request));
        walked.insert((method, route.split('?').next().unwrap()));
    }
    assert!(complaints.is_empty(), "{complaints:#?}");

    // Other tests hold the description to the router's paths and methods.
    for (route, methods) in log.get("/openapi.json").json()["paths"].as_object().unwrap() {
        for method in methods.as_object().unwrap().keys().filter(|key| *key != "parameters") {
            assert!(walked.contains(&(method, route)), "{method} {route} has no row");
        }
    }
}

fn every_kind_of_entry(log: &Log) {
    let eve = Attestor::named("eve");
    let revocation = |signer: &Attestor| {
        // The operation names Eve's attestations, whoever signs it.
        let federation = Operation::self_revocation(&eve.vkey(), None).federation;
        let own = Operation::self_revocation(&signer.vkey(), None);
        let mut signed = SignedOperation::new(Operation { federation, ..own }).unwrap();
        signed.sign(signer.key(), log.council.network()).unwrap();
        signed.encode()
    };
    let false_tombstone = Tombstone::of(LeafIndex::new(100).unwrap(), b"another entry").unwrap().encode();
    let record = json!({ "records": [BASE64.encode(&Entry::Attestation(largest(9)).encode())] }).to_string();
    let change = CouncilChange::new(Epoch(0), MembershipChange::Remove(ReplicaId(0)));
    let change = json!({ "change": BASE64.encode(&change.encode()) }).to_string();

    let complaints = [
        log.measure("a change of the council", 422, 0, || {
            log.council.http(0).post("/api/v1/council/changes", JSON, change.as_bytes()).unwrap()
        }),
        log.measure("an attestation", 200, 0, || log.attest(&eve.attest("file"))),
        log.measure("a known writer's statement", 200, 0, || {
            log.attest(&statement(&ana(), "urn:example", ""))
        }),
        log.measure("a withdrawal", 200, 0, || log.attest(&statement(&ana(), WITHDRAWAL_TYPE, "wrong"))),
        log.measure("a logged attestation", 200, 1, || log.attest(&largest(7))),
        log.measure("a logged record", 200, 1, || {
            log.council.http(0).post("/records", JSON, record.as_bytes()).unwrap()
        }),
        log.measure("a logged operation", 200, 0, || log.operate(&log.stranger.registration())),
        log.measure("a registration", 200, 0, || {
            log.operate(&Federation::named(&log.council, "fed:y").registration())
        }),
        log.measure("a stranger's revocation", 200, 0, || {
            log.operate(&revocation(&Attestor::named("nobody")))
        }),
        log.measure("an attestor's revocation", 200, 0, || log.operate(&revocation(&eve))),
        log.measure("a revoked key's attestation", 422, 0, || log.attest(&eve.attest("late"))),
        log.measure("a false erasure", 422, 1, || {
            log.operate(&proposal(&log.own, 2, ERASE, false_tombstone))
        }),
    ];
    assert!(complaints.iter().all(Option::is_none), "{complaints:#?}");
}

fn short_pages_lead_to_every_entry(log: &Log) {
    let search = format!("/api/v1/attestations?limit=1000&subject={}", Digest::of(b"file"));
    let (mut found, mut after) = (0, Some(0));
    while let Some(index) = after {
        let page = log.get(&format!("{search}&after={index}")).json();
        let count = page["attestations"].as_array().unwrap().len();
        assert!(count > 0, "clients take an empty page for the end");
        found += count;
        after = page["next"].as_u64();
    }
    assert_eq!(found, 257);

    let of_ana = log.get(&format!("{search}&attestor={}", ana().vkey())).json();
    assert_eq!(of_ana["attestations"][0]["leaf_hash"], leaf_hash(&ana().attest("file")));
    assert_eq!(log.get("/records?start=100&count=1024").json()["records"].as_array().unwrap().len(), 20);
}

fn a_large_bundle_arrives_whole(log: &Log) {
    let stored = fs::read(log.council.members()[0].dir.join(format!("data/log{BUNDLE}"))).unwrap();
    assert!(log.get(BUNDLE).body == stored);
    assert!(
        log.get(&format!("/logs/{}{BUNDLE}", Digest::of(log.council.origin().as_bytes()))).body == stored
    );

    let ask = |head: String| raw_bytes(log.council.http(0), head.as_bytes());
    let compressed =
        Answer::parse(&ask(format!("GET {BUNDLE}.p/40 HTTP/1.0\r\nAccept-Encoding: gzip\r\n\r\n"))).unwrap();
    let mut partial = Vec::new();
    flate2::read::GzDecoder::new(&*compressed.body).read_to_end(&mut partial).unwrap();
    assert!(stored.starts_with(&partial));
    split_bundle("tile/entries/000.p/40".parse().unwrap(), &partial).unwrap();
}

fn readers_that_take_nothing_cost_little(log: &Log) {
    let (read, memory) = (log.counter("io", "rchar:"), log.counter("status", "VmRSS:"));
    let begin = |_| {
        let (mut stream, mut status) = (log.council.http(0).connect().unwrap(), [0; 12]);
        write!(stream, "GET {BUNDLE} HTTP/1.1\r\nHost: x\r\n\r\n").unwrap();
        stream.read_exact(&mut status).unwrap();
        assert_eq!(&status, b"HTTP/1.1 200");
        stream
    };
    let readers: Vec<_> = (0..330).map(begin).collect();
    assert_eq!(log.attest(&ana().attest("meanwhile")).status, 200);
    // A stalled download gives way to this one, which outlasts the turns of all others.
    assert_eq!(log.get(BUNDLE).status, 200);
    assert!(log.council.metric(0, r#"jurat_http_refused_total{reason="connection"}"#) > 0);

    assert!(log.counter("status", "VmRSS:") < memory + (256 << 10));
    assert!(log.counter("io", "rchar:") - read < (readers.len() as u64) << 20);
}

fn a_large_bundle_hides_a_withheld_entry(log: &Log) {
    let list = log.council.members()[0].dir.join("withheld");
    fs::write(&list, (30..256).map(|index| format!("{index} libel\n")).collect::<String>()).unwrap();
    assert_eq!(log.measure("a withheld bundle", 451, 1, || log.get(BUNDLE)), None);
    let redacted = raw_bytes(log.council.http(0), b"GET /tile/redacted/000.p/40 HTTP/1.0\r\n\r\n");
    let redacted = Answer::parse(&redacted).unwrap().body;
    let coord: TileCoord = "tile/entries/000.p/40".parse().unwrap();
    let stand_in = Redaction::decode(split_bundle(coord, &redacted).unwrap()[30]).unwrap();
    assert_eq!(stand_in.to_string(), "entry 30 is withheld: libel");
    fs::remove_file(list).unwrap();
}

fn an_erasure_reads_its_bundle_once_and_leaves_a_stand_in(log: &Log) {
    let index = LeafIndex::new(log.attest(&largest(50)).json()["index"].as_u64().unwrap()).unwrap();
    let tombstone = Tombstone::of(index, &Entry::Attestation(largest(50)).encode()).unwrap();
    let file = log.council.members()[0].dir.join(format!("data/log{BUNDLE}"));
    let length = || fs::metadata(&file).unwrap().len();
    let erase = || {
        let (before, answer) = (length(), log.operate(&proposal(&log.own, 3, ERASE, tombstone.encode())));
        jurat_tests::until_true("the erasure", || answer.status != 200 || length() < before);
        answer
    };
    assert_eq!(log.measure("an erasure", 200, 256, erase), None);

    log.restart_with_mirror(|_| {});
    for copy in [String::new(), format!("/logs/{}", Digest::of(log.council.origin().as_bytes()))] {
        assert_eq!(assert_problem(&log.get(&format!("{copy}{BUNDLE}")), 451)["title"], "erased");
        assert!(log.get(&format!("{copy}/tile/redacted/000")).body == fs::read(&file).unwrap());
    }
}

fn damage_raises_an_alarm(log: &Log) {
    let alarms = || log.get("/status").json()["alarms"].to_string();
    assert!(!alarms().contains("damaged"));
    let file = fs::File::options()
        .write(true)
        .open(log.council.members()[0].dir.join(format!("data/log{BUNDLE}")))
        .unwrap();
    file.write_all_at(b"damage", file.metadata().unwrap().len() - 100).unwrap();

    assert_eq!(log.get("/records?start=254&count=1").status, 200);
    assert_problem(&log.get("/records?start=255&count=1"), 500);
    assert!(alarms().contains("entry 255") && alarms().contains(BUNDLE), "{}", alarms());
    assert!(log.council.http(0).get("/tile/redacted/000").is_err(), "the download must break off");
    assert_eq!(log.council.metric(0, "jurat_damaged_reads_total"), 2);
}

#[test]
fn what_a_stranger_logs_can_be_erased_or_is_short() {
    for (writers, status) in [("limited", 403), ("open", 200)] {
        let log = Log::start(writers);
        let propose =
            |sequence, bytes| log.operate(&proposal(&log.stranger, sequence, "data.share", vec![7; bytes]));
        let staff: Vec<_> = (0..40).map(|number| Attestor::named(&number.to_string())).collect();
        let keys: BTreeSet<_> = staff.iter().map(|one| one.key().verifying_key()).collect();
        let signers: Vec<_> = staff.iter().map(Attestor::key).chain([log.stranger.admin()]).collect();
        for accepted in [
            log.attest(&largest(0)),
            log.attest(&sized(WITHDRAWAL_TYPE, 1024)),
            log.attest(&statement(&ana(), WITHDRAWAL_TYPE, &"a".repeat(9_000))),
            propose(1, 900),
            log.operate(&log.stranger.signed(
                1,
                Act::AddAttestors { keys: keys.into_iter().collect() },
                &signers,
            )),
        ] {
            assert_eq!(accepted.status, 200, "{}", accepted.text());
        }

        let plain = sized(WITHDRAWAL_TYPE, 1025);
        let escaped = str::from_utf8(plain.payload()).unwrap().replace("withdrawal", r"\u0077ithdrawal");
        let escaped = Attestor::named("eve").sign(STATEMENT_PAYLOAD_TYPE, escaped.as_bytes());
        for long in [log.attest(&plain), log.attest(&escaped), propose(2, 1024)] {
            assert_eq!((long.status, long.json()["title"] == "too long to keep"), (status, status == 403));
        }
    }
}

#[test]
fn a_node_that_is_still_opening_its_log_is_alive_but_not_ready() {
    let log = Log::start("open");
    let size = log.get("/status").json()["log_size"].clone();
    assert!(log.council.stop(0).success());

    // Opening a pipe that nobody writes takes for ever.
    let bundle = log.council.members()[0].dir.join(format!("data/log{BUNDLE}.p/{size}"));
    fs::remove_file(&bundle).unwrap();
    assert!(Command::new("mkfifo").arg(bundle).status().unwrap().success());
    log.council.run(0);
    jurat_tests::until_true("an answer", || {
        log.council.http(0).get("/healthz").is_ok_and(|answer| answer.status == 200)
    });
    assert_problem(&log.get("/readyz"), 503);
    log.council.kill(0);
}
