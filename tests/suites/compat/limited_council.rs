//! The council that 9a29121 left on disk: rules 4, limited writers, a rejoined member, an erasure and a guest.

use std::{fs, net::SocketAddr};

use data_encoding::BASE64;
use jurat_tests::{Calendar, Council, Http, Node, until_true};
use serde_json::Value;

use crate::compat::{archive::unpack, council::jurat};
use crate::registry_cli::adoption::adopt_without_the_fourth;

/// 2026-12-30 11:48 UTC, two minutes after the council stopped.
const THEN: u64 = 1_798_631_280;

#[test]
fn a_limited_council_and_its_guest_open_whole() {
    let calendar = Calendar::showing(THEN);
    let council = Council::saved(8740, |council| {
        let saved = council.with_file_name("saved");
        unpack(include_bytes!("../../compat/9a29121.gz"), &saved);
        fs::rename(saved.join("council"), council).unwrap();
    });
    (0..4).for_each(|member| council.run_with(member, |node| calendar.give(node)));
    council.until_connected();
    let run = |line: &str| jurat(calendar, &council, &format!("{line} --json")).success().json_lines();
    let url = council.url(3);

    let before: Value =
        serde_json::from_slice(&fs::read(council.dir().join("saved/status.json")).unwrap()).unwrap();
    assert_eq!(council.until_same_log(348), 348);
    assert_eq!(council.status(3).unwrap()["root"], before["root"]);
    assert_eq!(run(&format!("registry replay --log {url} --council council.json"))[0]["matches"], true);
    assert_eq!([0, 1, 2, 3].map(|member| council.metric(member, "jurat_erased_entries")), [1; 4]);
    assert_eq!([0, 1, 2, 3].map(|member| council.metric(member, "jurat_withheld_entries")), [0, 1, 0, 0]);

    let verdicts = run("verify --any-signer -r files --council council.json");
    assert_eq!(verdicts.iter().filter(|verdict| verdict["valid"] == true).count(), 301);
    for evidence in ["photos", "special/memo.txt", "special/erased.txt --type urn:jurat:attestation:v1"] {
        run(&format!("verify --any-signer {evidence} --council council.json"));
    }
    // The pack has no records of keys.
    let packed = jurat(calendar, &council, "verify --any-signer --pack evidence.zip --council council.json");
    assert!(packed.code == Some(3) && packed.stdout.contains("the pack lacks"), "{packed:?}");
    for (file, news) in [("withdrawn", "withdrawn"), ("revoked", "revoked"), ("erased", "erased")] {
        let line = format!("verify --details special/{file}.txt --council council.json --node {url}");
        let told = jurat(calendar, &council, &line).stdout.replace(&format!("{file}.txt"), "");
        assert!(told.to_lowercase().contains(news), "{told}");
    }

    run(&format!("attest long.txt --key desk.key --node {url}"));
    assert_eq!(council.until_same_log(349), 349);
    mail(calendar, &council);

    adopt_without_the_fourth(&council, |line| jurat(calendar, &council, line));
    council.run_with(3, |node| calendar.give(node));
    council.until_same_log(350);

    for member in 0..4 {
        assert_eq!(council.stop(member).code(), Some(0));
        run(&format!("log fsck ../council/node-{}", member + 1));
    }
}

/// The guest copies the new entry, and all unread mail opens.
fn mail(calendar: Calendar, council: &Council) {
    let saved = council.dir().join("saved");
    let mirror = fs::read_dir(saved.join("guest/mirrors")).unwrap().next().unwrap().unwrap().path();
    fs::write(mirror.join("sources"), format!("{}\n{}\n", council.url(0), council.url(2))).unwrap();
    let last = council.members()[3].peer;
    let address = SocketAddr::new(last.ip(), last.port() + 1);
    let _guest = Node::start(&[], &saved.join("guest"), &saved.join("log"), |node| {
        calendar.give(node.env("JURAT_HTTP_LISTEN", address.to_string()));
    });
    until_true("the guest to serve the new entry", || {
        Http::new(address).get("/checkpoint").is_ok_and(|answer| answer.text().lines().nth(1) == Some("349"))
    });

    let contents = |line: &str| {
        let items = jurat(calendar, council, &format!("{line} --json")).success().json_lines();
        items
            .iter()
            .filter_map(|item| BASE64.decode(item["content"].as_str()?.as_bytes()).ok())
            .collect::<Vec<_>>()
    };
    let letters = contents("dm inbox guest");
    assert_eq!(letters.len(), 2);
    assert!(letters.contains(&fs::read(saved.join("long.txt")).unwrap()));
    assert_eq!(contents("gate read guest").len(), 1);
    assert_eq!(contents("dm inbox ../council/node-2").len(), 1);
}
