//! Publishing to a real S3 store, SeaweedFS, and restoring from it.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Child, Command, Stdio},
};

use jurat_tests::{Attestor, Council, Http, Ports, jurat, jurat_in, path, until, until_true};

use crate::recovery::published::{found_publishing, outlives_its_disk_and_grows};

const IDENTITIES: &str = r#"{"identities": [
    {"name": "anonymous", "actions": ["Read:bucket"]},
    {"name": "node", "actions": ["Admin", "Read", "Write"], "credentials": [{"accessKey": "id", "secretKey": "example"}]}
]}"#;

/// A store on loopback, until the value is dropped. It creates a bucket with its first upload.
struct Store(Child);

impl Store {
    fn start(dir: &Path, ports: &Ports) -> Option<Self> {
        fs::write(dir.join("s3.json"), IDENTITIES).unwrap();
        let mut weed = Command::new("weed");
        weed.args([
            "-logtostderr",
            "server",
            "-ip=127.0.0.1",
            "-master.telemetry=false",
            "-dir=.",
            "-volume.max=32",
        ]);
        weed.args([
            "-s3",
            "-s3.config=s3.json",
            "-s3.port.iceberg=0",
            "-s3.localSocket=s3.sock",
            "-filer.localSocket=filer.sock",
        ]);
        for (part, port) in ["s3", "master", "volume", "filer"].into_iter().zip(ports.base()..) {
            weed.arg(format!("-{part}.port={port}")).arg(format!("-{part}.port.grpc={}", port + 4));
        }
        weed.current_dir(dir).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok().map(Self)
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn a_log_with_three_publishers_only_grows() {
    let ports = Ports::reserve();
    let dir = tempfile::tempdir().unwrap();
    let Some(_store) = Store::start(dir.path(), &ports) else { return crate::interop::skipped("weed") };
    let store = Http::new(([127, 0, 0, 1], ports.base()).into());
    until_true("the store to answer", || store.get("/healthz").is_ok());

    let url = format!("http://127.0.0.1:{}/bucket/log", ports.base());
    let council = Council::found();
    for member in 0..3 {
        let config = council.members()[member].dir.join("node.toml");
        let text = fs::read_to_string(&config).unwrap();
        fs::write(config, format!("{text}\n[publish]\nto = \"{url}\"\ninterval = 1\n")).unwrap();
        council.run_with(member, |command| {
            command
                .env("AWS_ACCESS_KEY_ID", "id")
                .env("AWS_SECRET_ACCESS_KEY", "example")
                .env_remove("AWS_SESSION_TOKEN");
        });
    }
    council.run(3);
    council.until_connected();

    let mut sizes = Vec::<u64>::new();
    let mut entries = 0;
    // On a busy disk, ten seconds may pass between two flushes.
    for count in 1..=12 {
        until("a further published checkpoint", || {
            crate::interop::attest(&council, 3, &Attestor::named(&format!("lab.example/{entries}")), 5);
            entries += 5;
            let checkpoint = store.get("/bucket/log/checkpoint").unwrap();
            sizes.extend(checkpoint.text().lines().nth(1).and_then(|size| size.parse::<u64>().ok()));
            sizes.dedup();
            if sizes.len() < count {
                Err(council.status(0).unwrap()["publishing"].to_string())
            } else {
                Ok(())
            }
        });
    }
    assert!(sizes.is_sorted(), "{sizes:?}");

    for member in 0..3 {
        until_true("the whole log", || council.status(member).unwrap()["publishing"]["log_size"] == entries);
        assert!(!council.log(member).contains("let only one node publish there"));
    }
    let mirror = council.dir().join("mirror");
    jurat(["mirror", "add", path(&mirror), &url, "--council", &url]).success();
    assert_eq!(jurat(["mirror", "sync", path(&mirror), "--json"]).success().json()["log_size"], entries);
}

#[test]
fn disks_lost_under_load_lose_nothing_with_a_bucket() {
    let ports = Ports::reserve();
    let dir = tempfile::tempdir().unwrap();
    let Some(_store) = Store::start(dir.path(), &ports) else { return crate::interop::skipped("weed") };
    let store = Http::new(([127, 0, 0, 1], ports.base()).into());
    until_true("the store to answer", || store.get("/healthz").is_ok());

    let copy = |secret: &str| {
        let keys = dir.path().join(secret);
        fs::write(&keys, format!("aws_access_key_id = id\naws_secret_access_key = {secret}\n")).unwrap();
        format!("http://127.0.0.1:{}/private/log --copy-keys {}", ports.base(), path(&keys))
    };
    crate::lifecycle::lose_disks_under_load(&copy("example"));

    for (secret, reason) in [("mistyped", "403"), ("example", "has a log already")] {
        let init = format!(
            "init new --name a --public https://localhost -k a.key --spare b.key --copy {}",
            copy(secret)
        );
        let refused = jurat_in(dir.path(), init.split(' '));
        assert!(refused.code != Some(0) && refused.stderr.contains(reason), "{refused:?}");
        assert!(!dir.path().join("new").exists());
    }
}

#[test]
fn a_clone_loses_no_receipt_with_a_bucket() {
    let ports = Ports::reserve();
    let dir = tempfile::tempdir().unwrap();
    let Some(_store) = Store::start(dir.path(), &ports) else { return crate::interop::skipped("weed") };
    let store = Http::new(([127, 0, 0, 1], ports.base()).into());
    until_true("the store to answer", || store.get("/healthz").is_ok());

    let keys = dir.path().join("keys");
    fs::write(&keys, "aws_access_key_id = id\naws_secret_access_key = example\n").unwrap();
    let copy = format!("http://127.0.0.1:{}/private/log --copy-keys {}", ports.base(), path(&keys));
    crate::lifecycle::copies::clone_under_load(&copy);
}

#[test]
fn a_solo_log_comes_back_from_a_private_bucket_and_grows() {
    let ports = Ports::reserve();
    let dir = tempfile::tempdir().unwrap();
    let Some(_store) = Store::start(dir.path(), &ports) else { return crate::interop::skipped("weed") };
    let store = Http::new(([127, 0, 0, 1], ports.base()).into());
    until_true("the store to answer", || store.get("/healthz").is_ok());

    let solo =
        found_publishing(&format!("to = 'http://127.0.0.1:{}/private/log'\nkeys = 's3.keys'", ports.base()));
    let keys = solo.members()[0].dir.join("s3.keys");
    fs::write(&keys, "aws_access_key_id = id\naws_secret_access_key = example\n").unwrap();
    fs::set_permissions(keys, fs::Permissions::from_mode(0o600)).unwrap();
    outlives_its_disk_and_grows(&solo);
    assert_eq!(store.get("/private/log/checkpoint").unwrap().status, 403);

    // A store that refuses the keys is not an empty one.
    let saved = solo.dir().join("saved");
    fs::write(saved.join("publish.keys"), "aws_access_key_id = id\naws_secret_access_key = expired\n")
        .unwrap();
    let refused = jurat(["council", "rejoin", path(&saved), "--accept-risk"]);
    assert!(refused.stderr.contains("403") && !saved.join("data").exists(), "{refused:?}");
}
