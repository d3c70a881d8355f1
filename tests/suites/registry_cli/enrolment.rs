//! Colleagues come by lasting requests, and go by their fingerprints.

use jurat_tests::until_true;

use crate::registry_cli::{Office, operator};

#[test]
fn requests_are_submitted_in_any_order_and_number_and_keys_are_told_apart() {
    let office = Office::open();
    let (admin, node) = (operator(1), office.council.url(0));
    let request = |name: &str| {
        office.make_keys(&[name]);
        let made = office.json(&format!("federation enrol fed:node-1 --key {name}.key --council ../council"));
        made["fingerprint"].as_str().unwrap().to_owned()
    };
    let [ana, ben] = ["ana", "ben"].map(request);
    assert_eq!(office.json("operation show ana.enrol")["fingerprint"], ana);
    office.refuses("federation enrol fed:nod-1 --key ana.key", "there is no federation");
    office.refuses(&format!("federation add-attestors ana.enrol {}", operator(2)), "asks to join fed:node-1");

    // The request travels in the file that the admins pass around.
    office.ask("federation add-attestors ben.enrol --as fed:node-1 --sign-only ben.json");
    office.ask("operation sign ben.json --key ../council/node-1");
    assert!(office.read("operation submit ben.json").contains(&format!("{ben} (ben)")));

    let mut files = String::from("ana.enrol ben.enrol");
    for number in 0..jurat_trust::MAX_KEYS {
        request(&format!("staff-{number}"));
        files += &format!(" staff-{number}.enrol");
    }
    office.read(&format!("federation add-attestors {files} {admin}"));

    let retired = office.read(&format!("federation retire-key {} {admin}", ana.replace(' ', "")));
    assert!(retired.contains("retires a key") && retired.contains(&ana), "{retired}");
    office.refuses("attest ana.pub --key ana.key", &format!("{ana} was retired"));
    let start = &ben.replace(' ', "")[..12];
    let stolen = office.read(&format!("federation revoke-key {start} --stolen-since 2020-01-01 {admin}"));
    assert!(stolen.contains("revokes a stolen key"), "{stolen}");

    let expected = [
        "64 in use".to_owned(),
        format!("{ana} (ana)\n      retired by fed:node-1"),
        format!("{ben} (ben)\n      revoked as stolen by fed:node-1"),
    ];
    until_true("the replayed registry to show it all", || {
        let shown = office.run(&format!("federation show fed:node-1 --log {node} --council {node}"));
        expected.iter().all(|words| shown.success().stdout.contains(words))
    });
}
