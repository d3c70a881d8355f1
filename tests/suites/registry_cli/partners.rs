//! Partners hear of a bar, of a public file and of a dead operation before it costs them anything.

use std::fs;

use jurat_crypto::Digest;
use jurat_tests::{Council, Place};

use super::Office;

fn office() -> Office {
    let solo = Council::found_at(vec![Place::default()]);
    solo.run(0);
    solo.until_answers(0);
    let office = Office::of(solo);
    for name in ["lab", "press"] {
        office.register(name);
    }
    office
}

fn by(name: &str) -> String {
    format!("--as fed:{name} --team board --key {name}.key --key {name}-board.key")
}

fn deal(proposer: &str, partner: &str) -> String {
    format!("proposal create --action data.share --description deal --affects fed:{partner} {}", by(proposer))
}

#[test]
fn the_deal_before_a_refusal_announces_it_and_the_ways_out_work() {
    const WARNING: &str = "after this deal, the next one between fed:press and fed:lab is refused until ";
    let office = office();
    let node = format!("--node {}", office.council.url(0));
    let mut until = String::new();
    for (number, [proposer, partner]) in (1..=4).zip([["lab", "press"], ["press", "lab"]].into_iter().cycle())
    {
        let made = office.run(&format!("{} {node} --json", deal(proposer, partner)));
        let id = made.success().json()["proposal"].as_str().unwrap().to_owned();
        let risk = format!("collusion risk {id} --approver fed:{partner}");
        let (forecast, words) = (office.ask(&risk), office.read(&risk));
        let approved = office.run(&format!("proposal approve {id} {} {node}", by(partner)));
        for said in [&made.stderr, &words, &approved.success().stderr] {
            assert_eq!(said.contains(WARNING), number == 4, "{number}: {said}");
        }
        assert_eq!(forecast["risk"] == "high", number == 4);
        until = forecast["bars"][0]["until"].as_str().unwrap_or_default().into();
    }

    let next = deal("lab", "press");
    office.refuses(&next, &format!("refused until {until}. A deal that also --affects a third federation"));
    assert!(office.read("collusion show fed:lab").contains(&until));
    let written = office.run(&format!("{next} {node} --sign-only deal.json"));
    assert!(written.success().stderr.contains("deal.json can't pass at present"), "{written:?}");

    office.register("court");
    office.ask(&format!("{next} --affects fed:court"));
    office.ask(
        "proposal create --set-policy collusion.refuse=0 --description partners --key ../council/node-1",
    );
    office.ask(&next);
}

#[test]
fn a_document_stays_private_and_a_payload_is_announced() {
    let office = office();
    fs::write(office.keys.join("contract.txt"), "fee").unwrap();
    let line = format!("{} --node {}", deal("lab", "press"), office.council.url(0));
    let made = office.run(&format!("{line} --document contract.txt --json"));
    assert_eq!(made.success().stderr, "");
    let show = format!("proposal show {}", made.json()["proposal"].as_str().unwrap());
    let digest = Digest::of(b"fee");
    assert!(office.read(&show).contains(&format!("the document with SHA-256 {digest}")));
    assert_eq!(
        office.ask(&show)["payload"],
        data_encoding::BASE64.encode(format!("sha256:{digest}").as_bytes())
    );

    let node = format!("--node {}", office.council.url(0));
    for line in [
        format!("{line} --payload contract.txt --sign-only deal.json"),
        "operation show deal.json".into(),
        format!("operation submit deal.json {node}"),
        format!("{line} --payload contract.txt --json"),
    ] {
        let ran = office.run(&line);
        assert_eq!(ran.success().stderr.matches("becomes public for ever").count(), 1, "{ran:?}");
    }
}

#[test]
fn a_file_whose_sequence_is_used_says_so_and_is_renewed_by_the_printed_command() {
    let office = office();
    office.make_keys(&["ana", "ben", "eva"]);
    let node = format!("--node {}", office.council.url(0));
    let enrol = |name| {
        format!(
            "federation add-attestors {name}.pub --as fed:lab --key lab.key --key {name}.key --sign-only {name}.json"
        )
    };
    assert!(office.read(&enrol("ana")).contains("another file of fed:lab for keys needs --sequence 2"));
    office.read(&enrol("ben"));
    office.read(&format!("{} --sequence 3", enrol("eva")));
    assert_eq!(office.run(&format!("operation show ben.json {node}")).success().stderr, "");
    office.read("operation submit ana.json");

    let renew = format!("operation sign ben.json --renew {node}");
    for line in ["operation show ben.json", "operation sign ben.json --key ben.key"] {
        let ran = office.run(&format!("{line} {node}"));
        assert!(
            ran.success().stderr.contains("can no longer pass") && ran.stderr.contains(&renew),
            "{ran:?}"
        );
        assert!(!ran.stdout.contains("submit it"), "{ran:?}");
    }
    assert!(office.ask("operation show ben.json")["obstacle"].is_string());
    office.refuses("operation submit ben.json", &format!("jurat {renew}"));

    assert_eq!(office.json(&renew)["signed_by"], serde_json::json!([]));
    office.read("operation sign ben.json --key lab.key --key ben.key");
    assert_eq!(
        office.json(&renew)["signed_by"].as_array().unwrap().len(),
        2,
        "a good file keeps its signatures"
    );
    for name in ["ben", "eva"] {
        office.read(&format!("operation submit {name}.json"));
    }

    assert_eq!(
        office.ask("operation show ben.json")["obstacle"],
        "ben.json was submitted already: the log has it"
    );
    office.refuses("operation sign ben.json --renew", "was submitted already");

    let id = office.ask(&deal("lab", "press"))["proposal"].as_str().unwrap().to_owned();
    office.read(&format!("proposal approve {id} {} --sign-only yes.json", by("press")));
    office.read(&format!("proposal withdraw {id} --as fed:lab --key lab.key"));
    assert_eq!(
        office.ask("operation show yes.json")["obstacle"],
        "yes.json can no longer pass: its proposal is withdrawn"
    );
    assert!(!office.read("federation list").contains("operational"));
}
