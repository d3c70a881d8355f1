//! A council decides who may write, and no route leads around that.

use std::fs;

use data_encoding::BASE64;
use jurat_crypto::{Digest, KeyName, KeyUse, SigningKey};
use jurat_log::{Attestation, Entry, STATEMENT_PAYLOAD_TYPE, Statement, Subject};
use jurat_tests::{Answer, Attestor, Council, Federation, Http, Node, Place, Ports, path, until_true};
use jurat_trust::{FederationId, KeyBytes, Operation, RevocationTerms, SignedOperation};
use serde_json::json;

use crate::registry_cli::Office;

const WAIT: &str = "/api/v1/attestations?wait=receipt";

impl Office {
    /// Opens a log that one member keeps, whose federation has a board.
    fn with_writers(options: &str) -> Self {
        let council = Council::found_with(vec![Place::default()], &options.split(' ').collect::<Vec<_>>());
        council.run(0);
        council.until_answers(0);
        let office = Self { keys: council.dir().into(), council };
        office.make_keys(&["board", "ana", "ben"]);
        office.ask(&format!("federation configure --min-teams 1 {}", office.admin()));
        office
            .ask(&format!("federation add-team board --member board.pub --key board.key {}", office.admin()));
        office
    }

    fn admin(&self) -> String {
        format!("--as fed:node-1 --key {}", path(&self.council.members()[0].dir))
    }

    #[track_caller]
    fn decide(&self, what: &str) {
        self.ask(&format!(
            "proposal create {what} --description x --team board --key board.key {}",
            self.admin()
        ));
    }

    fn erase_last_entry(&self) {
        let index = self.council.status(0).unwrap()["log_size"].as_u64().unwrap() - 1;
        self.decide(&format!("--erase {index}"));
        let record = format!("/records?start={index}&count=1");
        until_true("the erasure", || self.council.http(0).get(&record).unwrap().status == 451);
    }

    /// Returns the command that attests a new file.
    fn attesting(&self, file: &str, key: &str) -> String {
        fs::write(self.keys.join(file), file).unwrap();
        format!("attest {file} --no-names --key {key}.key")
    }

    fn follower(&self, ports: &Ports) -> (Node, Http) {
        let url = self.council.url(0);
        self.json(&format!(
            "init reader --name reader --follow {url} --council {url} --base-port {}",
            ports.base()
        ));
        let node = Node::start(&[], &self.keys.join("reader"), &self.keys.join("reader.log"), |_| ());
        let http = Http::new(([127, 0, 0, 1], ports.base()).into());
        until_true("the follower", || http.get("/readyz").is_ok_and(|answer| answer.status == 200));
        (node, http)
    }
}

fn post(http: Http, path: &str, attestation: &Attestation) -> Answer {
    http.post(path, "application/json", attestation.to_envelope().as_bytes()).unwrap()
}

fn register(http: Http, council: &Council) -> Answer {
    http.post(
        "/api/v1/operations",
        "application/octet-stream",
        &Federation::named(council, "x").registration(),
    )
    .unwrap()
}

#[test]
fn strangers_get_neither_a_byte_nor_a_signature_check_by_any_route() {
    let office = Office::with_writers("--writers known");
    let council = &office.council;
    let ports = Ports::reserve();
    let (_node, follower) = office.follower(&ports);
    let work =
        || (council.status(0).unwrap()["log_size"].clone(), council.metric(0, "jurat_checked_entries_total"));
    let before = work();

    let junk = Attestor::named("stranger").attest("junk");
    let records =
        json!({ "records": [BASE64.encode(&Entry::Attestation(junk.clone()).encode())] }).to_string();
    for http in [council.http(0), follower] {
        assert_eq!(post(http, WAIT, &junk).status, 403);
        assert_eq!(register(http, council).status, 403);
        assert_eq!(
            http.post("/records", "application/json", records.as_bytes()).unwrap().json()["accepted"],
            0
        );
    }
    let mut forged = Entry::Attestation(junk.clone()).encode();
    forged.push(b' ');
    let Ok(Entry::Attestation(forged)) = Entry::decode(&forged) else { unreachable!() };
    assert_eq!(post(follower, WAIT, &forged).json()["title"], "not a known writer");
    office.refuses("revoke --key ben.key", "not a known writer");
    assert_eq!(work(), before);

    office.decide("--writers open");
    assert_eq!(post(follower, WAIT, &forged).status, post(council.http(0), WAIT, &forged).status);
    assert_eq!(post(follower, WAIT, &junk).status, 200);
    office.decide("--writers known");
    assert_eq!(post(council.http(0), WAIT, &junk).status, 200, "a logged entry keeps its receipt");
}

#[test]
fn a_colleague_is_enrolled_and_another_federation_admitted() {
    let office = Office::with_writers("--writers known");
    let attest = office.attesting("photo", "ana");
    office.refuses(&attest, "federation enrol");
    office.ask(&format!("federation add-attestors ana.pub --sign-only ana.enrol {}", office.admin()));
    office.ask("operation submit ana.enrol --sign ana.key");
    office.ask(&attest);

    office.make_keys(&["desk"]);
    let register = "federation register fed:paper --name Paper --admin ben.pub --team desk=desk.pub --key ben.key --key desk.key";
    office.refuses(register, "sign your registration too");
    office.ask(&format!("{register} --key {}", path(&office.council.members()[0].dir)));
    let attest = office.attesting("story", "ben");
    office.refuses(&attest, "not a known writer");
    office.decide("--admit fed:paper");
    office.ask(&attest);

    office.decide("--allowance federations=0 --allowance fed:paper=1MiB");
    office.refuses(&office.attesting("later", "ana"), "above the allowance");
    office.ask(&office.attesting("later", "ben"));
    office.decide("--end-admission fed:paper");
    office.refuses(&office.attesting("last", "ben"), "not a known writer");
    office.ask("revoke --key desk.key");
}

#[test]
fn strangers_pay_for_the_second_half_of_an_allowance_that_survives_a_restart() {
    let office = Office::with_writers("--writers limited --allowance strangers=4KiB");
    let council = &office.council;
    let ports = Ports::reserve();
    let (_node, follower) = office.follower(&ports);
    let junk = |number: usize| Attestor::named("stranger").attest(&number.to_string());
    assert_eq!((0..9).position(|number| post(follower, WAIT, &junk(number)).status == 402), Some(4));

    let attest = |number| {
        let command = office.attesting(&format!("file-{number}"), "ana");
        office.run(&format!("{command} --node http://127.0.0.1:{}", ports.base()))
    };
    let (paid, refusal) = (0..9).map(attest).enumerate().find(|(_, run)| run.code != Some(0)).unwrap();
    assert!(paid >= 4 && refusal.code == Some(3) && refusal.stderr.contains("midnight"), "{refusal:?}");
    let refusal = register(follower, council);
    assert!([402, 429].contains(&refusal.status), "{}", refusal.text());

    council.stop(0);
    council.run(0);
    council.until_answers(0);
    let waits = [council.http(0), follower].map(|http| {
        let answer = post(http, WAIT, &junk(9));
        assert_eq!(answer.status, 429);
        answer.header("retry-after").unwrap().parse::<u64>().unwrap()
    });
    assert!(waits.iter().all(|wait| *wait > 200), "{waits:?}");

    office.decide("--writers known");
    office.ask("revoke --key ana.key");
    office.refuses("revoke --key ana.key --stolen-since 2020-01-01", "not a known writer");
}

#[test]
fn strangers_can_be_confined_to_digests() {
    let office = Office::with_writers("--writers limited --free-text no");
    let attest = office.attesting("photo", "ana");
    office.ask(&attest);
    office.ask(&format!("{} --private", office.attesting("secret", "ana")));

    office.refuses("attest photo --names --key ana.key", "no free text");
    office.refuses(&format!(r#"{attest} --predicate {{"a":1}}"#), "no free text");
    office.refuses(&format!("{attest} --type urn:text"), "no free text");
    office.ask("withdraw photo --reason - --key ana.key");
    assert_eq!(register(office.council.http(0), &office.council).status, 403);
    office.decide("--free-text yes");
    office.ask("attest photo --names --key ben.key");
}

#[test]
fn a_logged_envelope_under_another_name_is_a_strangers() {
    let office = Office::with_writers("--writers known");
    let key = office.council.seed(0).signing_key(KeyUse::Link);
    let sign = |name, payload: &[u8]| {
        Attestation::sign(&key, KeyName::new(name).unwrap(), STATEMENT_PAYLOAD_TYPE, payload.into()).unwrap()
    };

    // The second statement leaves its name unsigned, as those of other tools do.
    for predicate in [None, Some(r#"{"attestor":null}"#)] {
        let subjects = [Subject::unnamed(&Digest::of(b"file"))];
        let payload = Statement::compose(&subjects, "urn:x", predicate, sign("ana", b"").attestor()).unwrap();
        let statuses =
            ["ana", "an", "eve"].map(|name| post(office.council.http(0), WAIT, &sign(name, &payload)).status);
        assert_eq!(statuses, [200, 403, 403]);

        office.erase_last_entry();
        let status = |name, payload: &[u8]| post(office.council.http(0), WAIT, &sign(name, payload)).status;
        assert_eq!(status("eve", &payload), 403, "a stranger brings the erased text back");
        assert_eq!(status("ana", &[&payload[..], b" "].concat()), 200);
    }
}

#[test]
fn a_key_whose_first_attestation_was_erased_can_revoke_itself() {
    let office = Office::with_writers("--writers limited");
    office.ask(&office.attesting("photo", "ana"));
    office.erase_last_entry();
    office.decide("--writers known");
    office.ask("revoke --key ana.key");
}

#[test]
fn copies_are_found_behind_any_number_of_entries_about_the_same_file() {
    let office = Office::with_writers("--writers known");
    let key = office.council.seed(0).signing_key(KeyUse::Link);
    let status = |name, number: u32| {
        let subjects = [Subject::unnamed(&Digest::of(b"file"))];
        let predicate = format!(r#"{{"attestor":null,"scan":{number}}}"#);
        let payload = Statement::compose(&subjects, "urn:x", Some(&predicate), &Attestor::named("x").vkey());
        let signed =
            Attestation::sign(&key, KeyName::new(name).unwrap(), STATEMENT_PAYLOAD_TYPE, payload.unwrap());
        post(office.council.http(0), WAIT, &signed.unwrap()).status
    };

    (0..20).for_each(|number| assert_eq!(status("ana", number), 200));
    assert_eq!([status("ben", 20), status("ben", 19), status("ana", 20)], [200, 403, 403]);
    office.erase_last_entry();
    assert_eq!(status("ana", 20), 403);
    office.council.stop(0);
    office.json(&format!("log fsck {}", path(&office.council.members()[0].dir)));
}

#[test]
fn strangers_cannot_use_up_the_room_for_revocations() {
    let office = Office::with_writers("--writers limited");
    let council = &office.council;
    let http = council.http(0);
    let revocation = |key: &SigningKey| {
        let mut signed = SignedOperation::new(Operation {
            federation: FederationId::none(),
            sequence: 0,
            act: RevocationTerms::at_once(None, false).revoke(key.verifying_key()),
        })
        .unwrap();
        signed.sign(key, council.network()).unwrap();
        signed.encode()
    };
    let revoke = |key, query: &str| {
        http.post(&format!("/api/v1/operations{query}"), "application/octet-stream", &revocation(key))
            .unwrap()
            .status
    };
    let junk: Vec<_> = (0..=1024).map(|number| Attestor::named(&number.to_string())).collect();
    std::thread::scope(|scope| {
        for part in junk[1..].chunks(16) {
            scope.spawn(move || {
                for junk in part {
                    assert_eq!(revoke(junk.key(), "?wait=receipt"), 200);
                }
            });
        }
    });
    assert_eq!(revoke(junk[0].key(), "?wait=receipt"), 200);
    office.ask(&office.attesting("photo", "ana"));
    office.decide("--writers known");
    office.ask("revoke --key ana.key --stolen-since 2021-01-01");
    office.ask("revoke --key ana.key");

    council.stop(0);
    council.run(0);
    council.until_answers(0);
    office.refuses("revoke --key ana.key --stolen-since 2020-01-01", "not a known writer");
    office.decide("--writers open");
    office.refuses(&office.attesting("forgery", "ana"), "not in use");
    let key = KeyBytes::from(&junk[0].key().verifying_key());
    assert_eq!(http.get(&format!("/api/v1/registry/keys/{key}")).unwrap().json()["revoked_by"], "itself");
    let policy = jurat_tests::path(council.policy_path());
    for source in ["--node", "--registry"] {
        let line = format!("verify --any-signer photo --json --policy {policy} {source} {}", council.url(0));
        let stolen = office.run(&line);
        assert_eq!(stolen.code, Some(1), "{stolen:?}");
        let key = stolen.json()["attestor_key"].take();
        assert!(
            key["proven"] == true && key["revoked_by"] == "itself" && key["stolen_since"].is_null(),
            "{key}"
        );
    }
}

#[test]
fn a_client_learns_why_its_accepted_entry_was_dropped() {
    let council = Council::found_with(vec![Place::default(); 4], &["--writers", "known"]);
    let key = council.seed(0).signing_key(KeyUse::Link);
    let subjects = [Subject::unnamed(&Digest::of(b"file"))];
    let payload =
        Statement::compose(&subjects, "urn:x", Some(r#"{"attestor":null}"#), &Attestor::named("x").vkey())
            .unwrap();

    // Two members that can't reach each other accept one envelope under two names.
    let receipts = [(0, "ana"), (1, "ben")].map(|(member, name)| {
        let signed =
            Attestation::sign(&key, KeyName::new(name).unwrap(), STATEMENT_PAYLOAD_TYPE, payload.clone());
        council.run(member);
        council.until_answers(member);
        let answer = post(council.http(member), "/api/v1/attestations", &signed.unwrap());
        assert_eq!(answer.status, 202);
        council.stop(member);
        format!("/api/v1/receipts/{}", answer.json()["leaf_hash"].as_str().unwrap())
    });
    (0..4).for_each(|member| council.run(member));
    council.until_connected();

    let ask = || [0, 1].map(|member| council.http(member).get(&receipts[member]).unwrap());
    until_true("a receipt and a refusal", || {
        matches!(ask().map(|answer| answer.status), [200, 403] | [403, 200])
    });
    assert!(ask().iter().any(|answer| answer.text().contains("dropped before it was ordered")));
}
