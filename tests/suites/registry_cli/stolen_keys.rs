//! Owners and admins stop a stolen key, and the council's nodes still know it after a restart.

use std::fs;

use data_encoding::BASE64;
use serde_json::json;

use crate::registry_cli::Office;

#[test]
fn a_revocation_is_prepared_offline_and_needs_no_key_later() {
    let office = Office::open();
    office.make_keys(&["ana"]);
    let council = office.council.http(0).get("/api/v1/council").unwrap().body;
    fs::write(office.keys.join("council.json"), council).unwrap();
    let prepared = office.json("revoke --key ana.key --sign-only ana.revocation --council council.json");
    office.ask("attest council.json --key ana.key");

    office.ask("operation show ana.revocation");
    office.ask("operation submit ana.revocation");
    let path = format!("/api/v1/registry/keys/{}", prepared["signed_by"][0].as_str().unwrap());
    let shown = office.council.http(0).get(&path).unwrap().json();
    assert_eq!(
        json!([shown["standing"], shown["revoked_by"], shown["federation"]]),
        json!(["revoked", "itself", null])
    );

    let node = office.council.url(0);
    let refused = office.run(&format!("attest ana.pub --key ana.key --node {node}"));
    assert!(refused.code == Some(1) && refused.stderr.contains("revoked"), "{refused:?}");
    office.refuses("revoke --key ana.key --stolen-since 2020-01-01", "revoked");
    assert_eq!(
        office.json(&format!("verify council.json --council council.json --registry {node}"))["valid"],
        true
    );
}

#[test]
fn admins_see_and_end_a_successor_and_all_of_it_survives_restarts() {
    let office = Office::open();
    let restart = || {
        assert!(office.council.stop(0).success());
        office.council.run(0);
        office.council.until_connected();
    };
    office.register("lab");
    office.make_keys(&["ana", "thief"]);
    office.refuses("revoke --key lab.key", "add another one first");
    office.ask("federation add-attestors ana.pub --as fed:lab --key lab.key --key ana.key");
    office.ask("federation rotate-key ana.pub thief.pub --as fed:lab --key ana.key --key thief.key");
    let payload = "a long payload ".repeat(100);
    fs::write(office.keys.join("payload"), &payload).unwrap();
    let proposed = office.ask(
        "proposal create --as fed:lab --team board --action data.share --payload payload --description x \
         --key lab.key --key lab-board.key",
    );
    restart();

    let attestors = office.ask("federation show fed:lab")["attestors"].clone();
    assert_eq!(attestors[0]["successor"], attestors[1]["key"]);
    let start = &attestors[0]["key"].as_str().unwrap()[..12];
    office.ask(&format!(
        "federation revoke-key {start} --with-successors --stolen-since 2020-01-01 --as fed:lab --key lab.key"
    ));
    restart();

    let attestors = office.ask("federation show fed:lab")["attestors"].clone();
    for shown in [&attestors[0], &attestors[1]] {
        assert_eq!(
            json!([shown["standing"], shown["stolen_since"]]),
            json!(["revoked", "2020-01-01T00:00:00.000Z"])
        );
    }
    let shown = office.ask(&format!("proposal show {}", proposed["proposal"].as_str().unwrap()));
    assert_eq!(shown["payload"], BASE64.encode(payload.as_bytes()));
    let index = fs::read(office.council.members()[0].dir.join("data/index.redb")).unwrap();
    assert_eq!(memchr::memmem::find(&index, b"a long payload"), None);
}
