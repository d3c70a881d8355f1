//! A member on a small file system in memory, which `unshare` mounts for that process alone.

use std::{fs, process::Command, thread, time::Duration};

use jurat_crypto::{KeyName, KeyUse};
use jurat_log::{Attestation, STATEMENT_PAYLOAD_TYPE};
use jurat_tests::{Attestor, Council, Place, jurat, path, until_true};

use super::skipped;

const MOUNT: &str = "mount -t tmpfs -o size=64m,mode=700 tmpfs \"$DISK\" && exec \"$@\"";
const UNSHARE: [&str; 6] = ["unshare", "-rm", "sh", "-c", MOUNT, "sh"];

#[test]
fn a_filling_disk_stops_strangers_then_ordering_and_the_node_resumes_by_itself() {
    let mut places = vec![Place::default(); 4];
    places[0].under = UNSHARE.map(Into::into).into();
    let council = Council::found_at(places);
    let data = council.members()[0].dir.join("data");
    fs::create_dir(&data).unwrap();
    let trial = Command::new(UNSHARE[0]).args(&UNSHARE[1..]).arg("true").env("DISK", &data).output();
    if !trial.is_ok_and(|trial| trial.status.success()) {
        return skipped("unshare with mount namespaces");
    }
    (0..4).for_each(|member| council.run_with(member, |node| _ = node.env("DISK", &data)));
    council.until_connected();

    let ballast = format!("/proc/{}/root{}/ballast", council.pid(0).as_raw_nonzero(), path(&data));
    let stranger = |file: &str| Attestor::named("stranger").attest(&format!("{file} {}", "x".repeat(60_000)));
    let known = |file: &str| {
        let key = council.seed(1).signing_key(KeyUse::Link);
        Attestation::sign(
            &key,
            KeyName::new("admin").unwrap(),
            STATEMENT_PAYLOAD_TYPE,
            stranger(file).payload().into(),
        )
        .unwrap()
    };
    let post = |member, attestation: Attestation| {
        let envelope = attestation.to_envelope();
        council
            .http(member)
            .post("/api/v1/attestations?wait=receipt", "application/json", envelope.as_bytes())
            .unwrap()
    };
    assert_eq!(post(0, stranger("early")).status, 200);

    fs::write(&ballast, vec![0; 36 << 20]).unwrap();
    until_true("the reserve", || {
        council.metric(0, "jurat_disk_free_bytes") < council.metric(0, "jurat_disk_reserve_bytes")
    });
    let refused = post(0, stranger("late"));
    assert!(refused.json()["title"] == "no room for strangers" && refused.header("retry-after").is_some());
    assert_eq!(post(0, known("late")).status, 200);

    let mut files = 0..;
    until_true("the pause", || {
        files.by_ref().take(4).for_each(|file: u32| drop(post(1, known(&file.to_string()))));
        council.metric(0, "jurat_disk_full") == 1
    });
    // Storing the log may free a little, so the rest of the disk goes too.
    fs::write(format!("{ballast}-2"), vec![0; 8 << 20]).unwrap();
    until_true("the lasting pause", || council.metric(0, "jurat_disk_free_bytes") < 14 << 20);
    assert_eq!(post(0, known("last")).json()["title"], "disk full");
    let size = post(1, known("last")).json()["log_size"].as_u64().unwrap();
    assert_eq!(
        ["/checkpoint", "/records?start=0&count=1", "/readyz"].map(|path| council
            .http(0)
            .get(path)
            .unwrap()
            .status),
        [200, 200, 503]
    );
    assert!(council.metric(0, "jurat_log_size") < size);

    fs::remove_file(&ballast).unwrap();
    council.until_same_log(size);
    assert_eq!(post(0, known("again")).status, 200);

    // Another program takes the last byte before the node has stored an entry.
    let mut fill_during_write = || {
        let waits = || council.log(0).matches("a write waits for room").count();
        let before = waits();
        until_true("a write to the full disk", || {
            let _ = fs::remove_file(&ballast);
            let file = format!("more {:?}", files.next());
            until_true("room", || post(0, known(&file)).status == 200);
            council.pause(0);
            fs::write(&ballast, vec![0; 64 << 20]).unwrap_err();
            council.resume(0);
            (0..50).any(|_| {
                thread::sleep(Duration::from_millis(100));
                waits() > before
            })
        });
    };
    fill_during_write();
    for path in ["/checkpoint", "/records?start=0&count=1", "/api/v1/attestations", "/api/v1/registry"] {
        assert_eq!(council.http(0).get(path).unwrap().status, 200);
    }
    // The owner's socket is on the small disk, too.
    let owner = council.dir().join("owner");
    fs::create_dir(&owner).unwrap();
    fs::copy(data.with_file_name("node.toml"), owner.join("node.toml")).unwrap();
    std::os::unix::fs::symlink(ballast.trim_end_matches("/ballast"), owner.join("data")).unwrap();
    // The database of the mail may have some free pages left.
    let send = ["dm", "send", path(&owner), "--to", "node-1", "--text", &"x".repeat(50_000)];
    until_true("the owner to be told", || {
        let sent = jurat(send);
        sent.code == Some(3) && sent.stderr.contains("disk is full")
    });
    let size = post(1, known("meanwhile")).json()["log_size"].as_u64().unwrap();
    fs::remove_file(&ballast).unwrap();
    council.until_same_log(size);

    fill_during_write();
    assert_eq!(council.stop(0).code(), Some(3), "a waiting node still obeys a signal");
}
