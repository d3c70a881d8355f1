//! Publishing: real nodes that copy their log to a directory or a store, and readers who have nothing else.

pub(crate) mod bucket;
mod erasure;
mod withholding;

use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use jurat_crypto::Digest;
use jurat_tests::{
    ATTESTED, Attestor, Council, Http, Node, Ports, TILED_ORIGIN, TiledLog, jurat, path, tiled_policy, until,
    until_true,
};
use serde_json::Value;
use tempfile::TempDir;

use bucket::{Bucket, KEY_ID, REGION, SECRET, Trick};

/// A solo node or a follower, and its process if it is running.
struct Publisher {
    dir: TempDir,
    http: Http,
    node: Option<Node>,
    _ports: Ports,
}

impl Publisher {
    /// Makes the node with further arguments of `jurat init`.
    fn new(to: &str, arguments: &[&str]) -> Self {
        let (ports, dir) = (Ports::reserve(), tempfile::tempdir().unwrap());
        let port = ports.base().to_string();
        let at = dir.path().join("node");
        jurat(["init", path(&at), "--name", "lab", "--base-port", &port].iter().chain(arguments)).success();
        publish(&at, to);
        let http = Http::new(SocketAddr::from(([127, 0, 0, 1], ports.base())));
        Self { dir, http, node: None, _ports: ports }
    }

    fn start(&mut self, secret: &str) {
        let at = self.dir.path().join("node");
        self.node = Some(Node::start(&[], &at, &self.dir.path().join("log"), |command| {
            command.args(["--mirror-interval", "1", "--mirror-timeout", "2"]);
            command.env("AWS_ACCESS_KEY_ID", KEY_ID).env("AWS_SECRET_ACCESS_KEY", secret);
            command.env_remove("AWS_SESSION_TOKEN");
        }));
        until_true("the node to answer", || self.http.get("/status").is_ok());
    }

    fn kill(&mut self) {
        self.node.take().unwrap().kill();
    }

    fn status(&self) -> Value {
        self.http.get("/status").unwrap().json()
    }

    fn until_failed(&self, said: &str) {
        until(said, || {
            let publishing = self.status()["publishing"].clone();
            let error = publishing["last_error"].as_str().unwrap_or_default();
            if error.contains(said) { Ok(()) } else { Err(publishing.to_string()) }
        });
    }

    fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap()
    }
}

/// Configures a node to publish its log.
fn publish(node: &Path, to: &str) {
    let config = node.join("node.toml");
    let text = fs::read_to_string(&config).unwrap();
    let publish = format!("\n[publish]\nto = \"{to}\"\ninterval = 1\nregion = \"{REGION}\"\n");
    fs::write(config, text + &publish).unwrap();
}

fn attest(http: Http, files: std::ops::Range<usize>) {
    let ana = Attestor::named("lab.example/ana");
    let lines: String = files.map(|i| ana.attest(&format!("file {i}")).to_envelope() + "\n").collect();
    let target = "/api/v1/attestations?wait=receipt";
    assert_eq!(http.post(target, "application/x-ndjson", lines.as_bytes()).unwrap().status, 200);
}

fn until_published(status: impl Fn() -> Value, size: usize) {
    until(&format!("{size} published entries"), || {
        let publishing = status()["publishing"].clone();
        let is = publishing["log_size"] == size && publishing["last_error"].is_null();
        if is { Ok(()) } else { Err(publishing.to_string()) }
    });
}

/// Finds a file in a published log, makes its receipt there and checks that, without any node.
fn assert_read(dir: &Path, log: &str, file: &str, index: u64, trust: &[&str]) {
    let receipt: PathBuf = dir.join("found.jurat");
    let found =
        jurat(["find", &Digest::of(file.as_bytes()).to_string(), "--log", log, "--json"]).success().json();
    assert_eq!((&found["index"], &found["subjects"][0]["name"]), (&index.into(), &file.into()));
    jurat(["log", "prove", &index.to_string(), "--log", log, "-o", path(&receipt)]).success();
    let found = dir.join("found");
    fs::write(&found, file).unwrap();
    let verify = [
        "verify",
        "--any-signer",
        "--type",
        "https://example.com/seen",
        path(&found),
        "--receipt",
        path(&receipt),
        "--json",
    ];
    let verdict = jurat(verify.iter().chain(trust)).success().json();
    assert_eq!((&verdict["valid"], &verdict["index"]), (&true.into(), &index.into()));
}

/// Returns a page without its settings, and those without their date.
fn page_and_settings(file: &std::path::Path) -> (String, serde_json::Value) {
    let page = fs::read_to_string(file).unwrap();
    let (head, rest) = page.split_once(r#"<meta name="jurat-page" content=""#).unwrap();
    let (encoded, tail) = rest.split_once('"').unwrap();
    let mut settings: serde_json::Value =
        serde_json::from_slice(&data_encoding::BASE64.decode(encoded.as_bytes()).unwrap()).unwrap();
    settings["made"].take();
    ([head, tail].concat(), settings)
}

#[test]
fn a_published_directory_serves_readers_when_every_node_is_gone() {
    let council = Council::found();
    let public = council.dir().join("public");
    publish(&council.members()[0].dir, path(&public));
    for member in 0..4 {
        council.run(member);
    }
    council.until_connected();
    let mut from = 0;
    for grown in [200, 300, 700] {
        attest(council.http(0), from..grown);
        until_published(|| council.status(0).unwrap(), grown);
        from = grown;
    }
    assert!(!public.join("tile/entries/000.p").exists(), "a partial tile outlives the full one");
    assert_eq!(council.metric(0, "jurat_published_size"), 700);
    assert!(council.metric(0, "jurat_published_files_total") > 10);
    council.until_same_log(700);
    let tiles = council.same_tiles(700);
    for member in council.running() {
        council.kill(member);
    }

    for (tile, bytes) in &tiles {
        assert!(fs::read(public.join(tile.trim_start_matches('/'))).unwrap() == *bytes, "{tile}");
    }
    let (log, policy) = (path(&public), path(council.policy_path()));
    let history = public.join("api/v1/council");
    assert_read(council.dir(), log, "file 7", 7, &["--policy", policy]);
    assert_read(council.dir(), log, "file 699", 699, &["--council", log]);
    let ana = Attestor::named("lab.example/ana").vkey().to_string();
    let all = jurat(["find", &ana, "--log", log, "--policy", policy, "--limit", "600", "--json"]);
    assert_eq!(all.success().json_lines().len(), 600);
    assert_eq!(jurat(["find", &"0".repeat(64), "--log", log]).code, Some(1));
    let page = council.dir().join("page.html");
    jurat(["page", "--council", path(&history), "-o", path(&page)]).success();
    // The published page differs only in that it may ask the log beside it.
    let (offline, mut settings) = page_and_settings(&page);
    settings["log"] = ".".into();
    assert!((offline, settings) == page_and_settings(&public.join("verify.html")));
    let mirror = council.dir().join("mirror");
    jurat(["mirror", "add", path(&mirror), log, "--council", path(&history)]).success();
    assert_eq!(jurat(["mirror", "sync", path(&mirror), "--json"]).success().json()["log_size"], 700);
}

#[test]
fn a_log_is_not_published_beside_the_key_or_into_the_data() {
    for (to, is_refused) in [("", true), ("..", true), ("www/..", true), ("data/log", true), ("www", false)] {
        let node = Publisher::new(to, &[]);
        let checked = jurat_tests::jurat_in(&node.dir.path().join("node"), ["run", ".", "--check"]);
        assert_eq!(checked.stderr.contains("a directory of its own"), is_refused, "{checked:?}");
        assert_eq!(checked.code == Some(0), !is_refused, "{checked:?}");
    }
}

#[test]
fn what_is_wrong_with_a_store_is_told_and_nothing_is_lost() {
    let store = Bucket::start();
    let mut node = Publisher::new(&store.url, &["--origin", "log.example/lab", "--writers", "open"]);
    node.start("a wrong secret");
    attest(node.http, 0..20);
    node.until_failed("SignatureDoesNotMatch");
    node.kill();
    assert!(store.state().files.is_empty());

    // A bucket that holds another log is left as it is.
    let other = TiledLog::new(5, "").files;
    store.state().files.clone_from(&other);
    node.start(SECRET);
    node.until_failed("the log log.example/other is published there");
    node.kill();
    assert!(store.state().files == other);
    store.state().files.clear();
    for (trick, said) in [
        (Trick::Silent, "no answer within 2 s"),
        (Trick::FullAt("checkpoint"), "507 Insufficient Storage: StorageFull"),
    ] {
        store.state().trick = trick;
        node.start(SECRET);
        node.until_failed(said);
        node.kill();
        assert!(!store.state().files.contains_key("checkpoint"));
    }
    store.state().writes.clear();
    store.state().trick = Trick::Busy;
    node.start(SECRET);
    until_published(|| node.status(), 20);
    let metrics = node.http.get("/metrics").unwrap();
    assert!(!metrics.text().contains("jurat_publish_retries_total 0\n"), "{}", metrics.text());
    for told in [node.log(), node.status().to_string(), metrics.text().to_owned()] {
        assert!(!told.contains(SECRET) && !told.contains("a wrong secret") && !told.contains(KEY_ID));
    }
    // Somebody empties the bucket while the log is idle.
    store.state().files.clear();
    until_true("the log to be published again", || store.state().files.contains_key("checkpoint"));
    for name in ["api/v1/council", "verify.html"] {
        assert!(store.state().files.contains_key(name), "{name} is missing");
    }
    attest(node.http, 20..600);
    until_published(|| node.status(), 600);
    node.kill();

    // Partial tiles were removed once the full ones existed, and readers without a key have all they need.
    let is_superfluous = |name: &String| name.contains("/000.p/") && !name.starts_with("tile/1/");
    assert!(!store.state().files.keys().any(is_superfluous));
    assert_read(node.dir.path(), &store.url, "file 321", 321, &["--council", &store.url]);
    let mirror = node.dir.path().join("mirror");
    jurat(["mirror", "add", path(&mirror), &store.url, "--council", &store.url]).success();
    assert_eq!(jurat(["mirror", "sync", path(&mirror), "--json"]).success().json()["log_size"], 600);
}

#[test]
fn a_follower_goes_on_where_its_store_was_full_and_readers_find_files_by_few_requests() {
    let (store, dir) = (Bucket::start(), tempfile::tempdir().unwrap());
    let (source, policy) = (dir.path().join("source"), tiled_policy(dir.path()));
    TiledLog::new(70_000, ATTESTED).write(&source);
    store.state().trick = Trick::FullAt("tile/entries/270");
    let follow = ["--follow", path(&source), "--policy", path(&policy)];
    let mut follower = Publisher::new(&store.url, &follow);
    follower.start(SECRET);
    follower.until_failed("tile/entries/270: the store answers 507");
    follower.kill();
    assert!(!store.state().files.contains_key("checkpoint"));
    store.state().trick = Trick::Honest;
    follower.start(SECRET);
    until_published(|| follower.status(), 70_000);
    follower.kill();
    let written = |name: &str| store.state().writes[name];
    assert_eq!((written("tile/entries/000"), written("tile/0/255"), written("find/0/ff")), (1, 1, 1));

    // The last run has to be read, the first one has look-up files.
    for (index, limit, most) in [(65_507, "1", 12), (69_907, "2", 50)] {
        store.state().reads = 0;
        let file = Digest::of(format!("file {index}").as_bytes()).to_string();
        let find =
            ["find", &file, "--log", &store.url, "--policy", path(&policy), "--limit", limit, "--json"];
        assert_eq!(jurat(find).success().json()["index"], index);
        let reads = store.state().reads;
        assert!(reads <= most, "{reads} requests for entry {index}");
    }
    let kept = dir.path().join("kept.checkpoint");
    fs::write(&kept, &TiledLog::new(100, ATTESTED).files["checkpoint"]).unwrap();
    let shown = jurat([
        "log",
        "consistency",
        "--kept",
        path(&kept),
        "--log",
        &store.url,
        "--policy",
        path(&policy),
        "--json",
    ]);
    assert_eq!(shown.success().json()["new_size"], 70_000);
    assert!(String::from_utf8_lossy(&store.state().files["checkpoint"]).starts_with(TILED_ORIGIN));
}

#[test]
fn a_slow_upload_does_not_take_the_checkpoint_back() {
    let store = Bucket::start();
    let council = Council::found();
    for member in 0..3 {
        publish(&council.members()[member].dir, &store.url);
        council.run_with(member, |command| {
            command.env("AWS_ACCESS_KEY_ID", KEY_ID).env("AWS_SECRET_ACCESS_KEY", SECRET);
        });
    }
    council.run(3);
    council.until_connected();

    // The first checkpoint creates the file, and later ones replace it.
    for size in [2, 4] {
        store.state().trick = Trick::Slow;
        attest(council.http(0), size - 2..size - 1);
        until_true("an upload to hang", || store.state().holds);
        attest(council.http(0), size - 1..size);
        until_true("another member to overtake it", || store.state().sizes.contains(&(size as u64)));
        store.state().holds = false;
        for member in 0..3 {
            until_published(|| council.status(member).unwrap(), size);
        }
    }
    let sizes = store.state().sizes.clone();
    assert!(sizes.is_sorted(), "{sizes:?}");
}

#[test]
fn any_store_gets_the_log_and_one_without_conditional_writes_a_warning() {
    for (trick, warnings) in
        [(Trick::Honest, 0), (Trick::Unquoted, 0), (Trick::Unconditional, 1), (Trick::Careless, 1)]
    {
        let store = Bucket::start();
        store.state().trick = trick;
        let mut node = Publisher::new(&store.url, &["--origin", "log.example/lab", "--writers", "open"]);
        node.start(SECRET);
        attest(node.http, 0..1);
        until_published(|| node.status(), 1);

        // The node stops within its interval, so only the last round publishes this entry.
        attest(node.http, 1..2);
        assert!(node.node.take().unwrap().stop().success());
        let state = store.state();
        assert_eq!(state.sizes.last(), Some(&2), "{trick:?}");
        assert_eq!(node.log().matches("let only one node publish there").count(), warnings, "{trick:?}");
        let is_probe = |name: &&String| name.starts_with("probe-");
        assert_eq!(
            (state.writes.keys().filter(is_probe).count(), state.files.keys().find(is_probe)),
            (1, None)
        );
    }
}

#[test]
fn a_lagging_copy_raises_an_alarm_and_a_silent_store_does_not_prevent_a_stop() {
    let store = Bucket::start();
    store.state().trick = Trick::FullAt("checkpoint");
    let mut node = Publisher::new(&store.url, &["--origin", "log.example/lab", "--writers", "open"]);
    node.start(SECRET);
    attest(node.http, 0..1);
    let has_alarm = || node.status()["alarms"].to_string().contains("the published copy has been behind");
    until_true("the alarm", has_alarm);
    store.state().trick = Trick::Honest;
    until_published(|| node.status(), 1);
    assert!(!has_alarm());

    store.state().trick = Trick::Silent;
    attest(node.http, 1..2);
    assert!(node.node.take().unwrap().stop().success());
    assert!(node.log().contains("may be behind until the next start"));
}

#[test]
fn keys_come_from_a_shared_credentials_file_and_may_be_replaced_there() {
    use std::os::unix::fs::PermissionsExt as _;

    for (variable, name) in [("HOME", ""), ("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials")] {
        let store = Bucket::start();
        let node = Publisher::new(&store.url, &[]);
        let home = node.dir.path();
        let write = |secret: &str| {
            let profile = |name, secret| {
                format!("[{name}]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {secret}\n")
            };
            let file = home.join(".aws/credentials");
            fs::write(&file, profile("default", "unused") + &profile("log", secret)).unwrap();
            fs::set_permissions(file, fs::Permissions::from_mode(0o600)).unwrap();
        };
        fs::create_dir(home.join(".aws")).unwrap();
        write("expired");

        let _process = Node::start(&[], &home.join("node"), &home.join("log"), |command| {
            // No variable of this machine may lead to its keys, or to a metadata service.
            command.env_clear().env("JURAT_CONFIG", "/dev/null");
            command.env("AWS_PROFILE", "log").env(variable, home.join(name));
        });
        until_true("the node to answer", || node.http.get("/status").is_ok());
        attest(node.http, 0..1);
        node.until_failed("SignatureDoesNotMatch");
        write(SECRET);
        until_published(|| node.status(), 1);
    }
}
