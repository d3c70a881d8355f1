//! One operator withholds an entry: the node and its published copy say so, and other sources fill the gap.

use std::{
    fs,
    path::{Path, PathBuf},
};

use data_encoding::BASE64;
use jurat_crypto::Digest;
use jurat_log::Attestation;
use jurat_tests::{Attestor, Council, Finished, Http, jurat_in, leaf_hash, path, until_true};
use serde_json::{Value, json};

use crate::publish::{Bucket, KEY_ID, Publisher, SECRET, attest, publish, until_published};

pub(crate) const MARKER: &str = "a-name-that-must-disappear";

/// Returns true if the marker is in these bytes.
pub(crate) fn is_marked(bytes: &[u8]) -> bool {
    String::from_utf8_lossy(bytes).contains(MARKER)
}

/// Returns the files below a directory that contain the marker.
pub(crate) fn marked_files(place: &Path) -> Vec<PathBuf> {
    match fs::read_dir(place) {
        Ok(entries) => entries.flatten().flat_map(|entry| marked_files(&entry.path())).collect(),
        Err(_) => {
            fs::read(place).is_ok_and(|bytes| is_marked(&bytes)).then(|| place.into()).into_iter().collect()
        }
    }
}

pub(crate) fn is_in(bucket: &Bucket) -> bool {
    bucket.state().files.values().any(|bytes| is_marked(bytes))
}

/// Runs a command in the council's directory; words are separated by spaces.
pub(crate) fn run(council: &Council, command: &str) -> Finished {
    jurat_in(council.dir(), command.split(' '))
}

pub(crate) fn submit(http: Http, attestation: &Attestation) -> Value {
    let envelope = attestation.to_envelope();
    http.post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes()).unwrap().json()
}

/// Starts a council whose first members publish to these places.
pub(crate) fn start_publishing(council: &Council, places: &[&str]) {
    for (member, place) in council.members().iter().zip(places) {
        publish(&member.dir, place);
    }
    for member in 0..4 {
        council.run_with(member, |command| {
            command.env("AWS_ACCESS_KEY_ID", KEY_ID).env("AWS_SECRET_ACCESS_KEY", SECRET);
            command.env_remove("AWS_SESSION_TOKEN");
        });
    }
    council.until_connected();
}

/// Starts a follower of one member. It publishes to a directory of its own.
pub(crate) fn follower_of(council: &Council, member: usize) -> Publisher {
    let url = council.url(member);
    let mut follower = Publisher::new("../public", &["--follow", &url, "--council", &url]);
    follower.start(SECRET);
    follower
}

/// Checks every route by which a node of three entries could serve the second.
fn assert_withheld(http: Http, marked: &Attestation) {
    let get = |route: &str| http.get(route).unwrap();
    let receipt = format!("/api/v1/receipts/{}", leaf_hash(marked));
    for route in ["/tile/entries/000.p/2", "/tile/entries/000.p/3", "/records?start=1&count=9", &receipt] {
        let answer = get(route);
        assert!(
            answer.status == 451 && answer.text().contains("entry 1 is withheld: order"),
            "{route}: {answer:?}"
        );
    }
    assert_eq!(get("/tile/entries/000.p/1").status, 200);

    let neighbours = get("/tile/redacted/000.p/3").body;
    assert!(!is_marked(&neighbours) && String::from_utf8_lossy(&neighbours).contains("file 2"));
    for start in [0, 2] {
        let records = get(&format!("/records?start={start}&count=9")).json();
        let [record] = records["records"].as_array().unwrap().as_slice() else { unreachable!("{records}") };
        assert!(!is_marked(&BASE64.decode(record.as_str().unwrap().as_bytes()).unwrap()));
    }

    let found = get("/api/v1/attestations");
    assert!(!is_marked(&found.body));
    assert_eq!(found.json()["redacted"], json!([{"index": 1, "decision": null, "reason": "order"}]));
    assert_eq!(get("/api/v1/redactions").json()["redacted"][0]["reason"], "order");
}

/// Leaves a bundle with a stand-in in a follower's copy, as an interrupted round does.
fn assert_unsettled_is_not_served(follower: &Publisher, origin: &Digest, source: Http) {
    for (from, to) in [("0", "0"), ("redacted", "entries")] {
        let dir = follower.dir.path().join(format!("node/mirrors/{origin}/tile/{to}/000.p"));
        fs::create_dir_all(&dir).unwrap();
        fs::write(dir.join("2"), source.get(&format!("/tile/{from}/000.p/2")).unwrap().body).unwrap();
    }
    assert_eq!(follower.http.get(&format!("/logs/{origin}/tile/entries/000.p/2")).unwrap().status, 451);
}

#[test]
fn a_damaged_list_releases_nothing_that_a_stopped_member_withholds() {
    const LIST: &str = "api/v1/redactions";
    let (council, bucket) = (Council::found(), Bucket::start());
    start_publishing(&council, &[&bucket.url, &bucket.url]);
    submit(council.http(0), &Attestor::named("eve").attest(MARKER));
    until_published(|| council.status(1).unwrap(), 1);
    run(&council, &format!("log withhold {} 0 --reason order", path(&council.members()[0].dir))).success();
    until_true("the list", || bucket.state().files.contains_key(LIST));
    council.stop(0);

    let damaged = String::from_utf8(bucket.state().files[LIST].clone()).unwrap().replace("order", "ordes");
    bucket.state().files.insert(LIST.into(), damaged.into());
    attest(council.http(1), 1..2);
    until_published(|| council.status(1).unwrap(), 2);
    assert!(!is_in(&bucket));
}

#[test]
fn a_nodes_directory_gives_out_no_withheld_entry() {
    let council = Council::found();
    start_publishing(&council, &[]);
    let run = |command: &str| run(&council, command);
    let dir = path(&council.members()[0].dir);
    submit(council.http(0), &Attestor::named("eve").attest(MARKER));
    attest(council.http(0), 1..2);
    until_true("the stored log", || run(&format!("log entry 1 --log {dir}")).code == Some(0));
    // The second call changes the reason.
    for reason in ["request", "order"] {
        run(&format!("log withhold {dir} 0 --reason {reason}")).success();
    }
    council.stop(0);

    let log = format!("--log {dir} --policy {}", path(council.policy_path()));
    assert!(run(&format!("log export copy {log}")).success().stderr.contains("entry 0 is withheld: order"));
    assert_eq!(marked_files(&council.dir().join("copy")), [] as [PathBuf; 0]);
    assert!(run("log entry 1 --log copy").success().stdout.contains("file 1"));
    for line in
        ["log entry 0".into(), "log prove 0".into(), format!("find {}", Digest::of(MARKER.as_bytes()))]
    {
        let said = run(&format!("{line} {log}"));
        let text = format!("{}{}", said.stdout, said.stderr);
        assert!(text.contains("withheld") && text.contains("order") && !text.contains(MARKER), "{said:?}");
    }

    run(&format!("log withhold {dir} 0 --undo")).success();
    run(&format!("log export whole {log}")).success();
    assert_eq!(marked_files(&council.dir().join("whole")).len(), 1);

    fs::write(Path::new(dir).join("withheld"), "one order").unwrap();
    assert_eq!(run(&format!("log export unsure {log}")).code, Some(3));
}

#[test]
fn a_withheld_entry_is_served_nowhere_by_its_node_and_everywhere_else() {
    let (council, bucket) = (Council::found(), Bucket::start());
    start_publishing(&council, &[&bucket.url, &bucket.url]);
    let run = |command: &str| run(&council, command);
    let (node, dir, other) = (council.url(0), path(&council.members()[0].dir), council.url(1));
    let marked = Attestor::named("eve").attest(MARKER);
    attest(council.http(0), 0..1);
    submit(council.http(0), &marked);
    until_published(|| council.status(0).unwrap(), 2);
    attest(council.http(0), 2..3);
    let follower = follower_of(&council, 0);
    until_published(|| follower.status(), 3);
    assert!(is_in(&bucket));

    assert!(run(&format!("log withhold {dir} 1 --reason order")).success().stderr.contains("older mirrors"));
    assert_withheld(council.http(0), &marked);
    assert!(is_marked(&council.http(1).get("/tile/entries/000.p/3").unwrap().body));
    until_true("the bucket to lose the entry", || {
        !is_in(&bucket) && bucket.state().files.contains_key("api/v1/redactions")
    });
    for source in [format!("--node {node}"), format!("--log {}", bucket.url)] {
        let find = |file: &str| run(&format!("find {} {source}", Digest::of(file.as_bytes())));
        assert_eq!(find(MARKER).success().stdout.trim(), "1  withheld: order");
        assert!(find("file 2").success().stdout.contains("file 2"));
    }
    assert!(
        run(&format!("registry replay --log {node} -c {node}"))
            .success()
            .stderr
            .contains("entry 1 is withheld")
    );

    // The withheld entry could be a withdrawal, so a reader of the whole log draws no conclusion.
    let found = run(&format!("find {} --log {node} --json", Digest::of(b"file 2"))).json();
    assert_eq!(found["withdrawal"]["status"], "unknown");
    for flag in ["--log", "--node"] {
        assert_eq!(run(&format!("find {} {flag} {node}", Attestor::named("unseen").vkey())).code, Some(3));
    }

    run(&format!("log withhold {} 1 --reason order", path(&follower.dir.path().join("node")))).success();
    assert_withheld(follower.http, &marked);
    assert!(follower.http.get("/metrics").unwrap().text().contains("jurat_withheld_entries 1"));
    let mirrored = format!("/logs/{}/tile/entries/000.p/3", Digest::of(council.origin().as_bytes()));
    assert_eq!(follower.http.get(&mirrored).unwrap().status, 451);
    until_true("the directory to lose the entry", || {
        marked_files(&follower.dir.path().join("public")).is_empty()
    });

    // A follower that has the entry goes on, and a new one waits. The other publisher doesn't put it back.
    let late = follower_of(&council, 0);
    attest(council.http(0), 3..4);
    until_published(|| follower.status(), 4);
    until_published(|| council.status(1).unwrap(), 4);
    assert!(!is_in(&bucket));
    until_true("an alarm", || late.status()["alarms"].to_string().contains("entry 1 is withheld"));
    assert_unsettled_is_not_served(&late, &Digest::of(council.origin().as_bytes()), council.http(0));
    run(&format!("mirror add {} {node} {other} -c {node}", path(&late.dir.path().join("node")))).success();
    until_published(|| late.status(), 4);

    for (sources, has_entry) in [(node.clone(), false), (format!("{node} {other}"), true)] {
        run(&format!("mirror add copy {sources} -c {node}")).success();
        assert_eq!(run("mirror sync copy --json").success().json()["log_size"], 4);
        assert_eq!(marked_files(&council.dir().join("copy")).len(), usize::from(has_entry));
    }

    // A list that has not changed lately is not read for each request, but a change still holds at once.
    let list = fs::File::options().write(true).open(Path::new(dir).join("withheld")).unwrap();
    list.set_modified(std::time::UNIX_EPOCH).unwrap();
    assert_eq!(council.metric(0, "jurat_withheld_entries"), 1);
    run(&format!("log withhold {dir} 1 --undo")).success();
    assert!(is_marked(&council.http(0).get("/tile/entries/000.p/4").unwrap().body));
    until_true("the bucket to have the entry again", || is_in(&bucket));

    fs::write(Path::new(dir).join("withheld"), "one order").unwrap();
    assert_eq!(council.http(0).get("/tile/entries/000.p/4").unwrap().status, 500);
    assert!(council.status(0).unwrap()["alarms"].to_string().contains("line 1"));
}
