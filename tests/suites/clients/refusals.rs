//! Refusals as the libraries report them: as values to an application that asks, and as a message to any other.

use std::{fs, time::Duration};

use jurat_attest::{Attester, Claim, Council, Failure, Signer};
use jurat_verify::{Anchor, Location, Source as _};

use super::{Conduct, FOUNDER, Front, Scene};

const THROTTLED: &str = "429 -\r\nRetry-After: 86400\r\n\r\n{\"title\":\"allowance used up\",\"detail\":\"wait\"\
    ,\"status\":429}";
/// A batch has one status for each line, and one header for all.
const THROTTLED_LINE: &str = "200 -\r\nRetry-After: 86400\r\n\r\n{\"error\":{\"title\":\"allowance used up\"\
    ,\"detail\":\"wait\",\"status\":429}}";
const FORBIDDEN: &str = "403 -\r\n\r\n{\"title\":\"not a known writer\",\"detail\":\"enrol\",\"status\":403}";

const WAIT_A_DAY: Values<'static> = (429, "allowance used up", Some(Duration::from_hours(24)));

type Values<'a> = (u16, &'a str, Option<Duration>);

/// Checks the failures of one request, without and with `with_refusals`.
#[track_caller]
fn assert_refused([plain, exact]: [Failure; 2], expected: Values<'_>) {
    let refusal = exact.refusal().unwrap();
    assert_eq!((refusal.status(), refusal.title(), refusal.retry_after()), expected);
    assert_eq!(exact.may_pass(), expected.0 == 429);
    let message = exact.to_string();
    assert_eq!(plain, if exact.may_pass() { Failure::Unreachable(message) } else { Failure::False(message) });
}

#[test]
fn a_refusal_has_values_only_for_an_application_that_asks_for_them() {
    let scene = Scene::new();
    let front = |part, response| Front::start(scene.http(FOUNDER), Conduct::Responding(part, response)).url;
    let anchor = Anchor::parse(scene.http(FOUNDER).get("/api/v1/council").unwrap().text()).unwrap();
    let attesters = |url: &str| {
        let council = Council::new(anchor.clone(), url).unwrap();
        let signer = Signer::open(scene.dir.path().join("desk.key")).unwrap();
        [council.clone(), council.with_refusals()].map(|council| Attester::new(signer.clone(), council))
    };
    let attest_bytes = |desk: Attester| desk.attest_bytes("new", b"new", &Claim::plain()).unwrap_err();
    let attest_file =
        |desk: Attester| desk.attest_file(scene.dir.path().join("kept"), &Claim::plain()).unwrap_err();
    let withdraw = |desk: Attester| desk.withdraw(scene.dir.path().join("kept"), "staged").unwrap_err();

    for (part, response, expected) in [
        ("wait=receipt", THROTTLED, WAIT_A_DAY),
        ("wait=receipt", FORBIDDEN, (403, "not a known writer", None)),
        ("/checkpoint", THROTTLED, WAIT_A_DAY),
    ] {
        let url = front(part, response);
        assert_refused(attesters(&url).map(attest_bytes), expected);
        assert_refused(attesters(&url).map(attest_file), expected);
        assert_refused(attesters(&url).map(withdraw), expected);
    }
    assert_refused(attesters(&front("wait=receipt", THROTTLED_LINE)).map(attest_file), WAIT_A_DAY);

    let location = Location::new(front("/", THROTTLED)).unwrap();
    let both = || [location.clone(), location.clone().with_refusals()];
    assert_refused(both().map(|log| log.get("checkpoint", 1000).unwrap_err()), WAIT_A_DAY);
    assert_refused(both().map(|log| log.ask("api/v1/council").unwrap_err()), WAIT_A_DAY);
    let ask = |log| jurat_verify::Verifier::new(anchor.clone()).ask(log).failure().unwrap().clone();
    assert_refused(both().map(ask), WAIT_A_DAY);
}

#[test]
fn a_key_is_refused_once_for_all_files_and_with_its_one_cause() {
    let mut scene = Scene::unstarted("known");
    scene.start("lab", FOUNDER);
    let run = |line: &str| scene.run("desk", &format!("{line} --node {}", scene.url(FOUNDER)));
    fs::create_dir(scene.dir.path().join("dist")).unwrap();
    for file in ["dist/a", "dist/b", "dist/c"] {
        fs::write(scene.dir.path().join(file), file).unwrap();
    }
    let assert_refused = |key: &str, cause: &str| {
        let refused = run(&format!("attest -r dist --key {key}.key"));
        assert_eq!((refused.code, refused.stderr.matches(cause).count()), (Some(1), 1), "{refused:?}");
        assert!(refused.stderr.contains("3 of 3 files got no receipt"), "{refused:?}");
    };

    for (key, end, cause) in [
        ("a", "federation retire-key KEY --grace 0 --as fed:lab --key lab", "was retired by its federation"),
        (
            "b",
            "federation revoke-key KEY --stolen-since 2020-01-01 --as fed:lab --key lab --yes",
            "was revoked as stolen",
        ),
        ("c", "revoke --key c.key --yes", "was revoked by a holder of the key"),
    ] {
        let made = scene.run("desk", &format!("keygen --name {key} -o {key}.key"));
        let vkey = made.success().stdout.trim();
        assert_refused(key, "not a known writer");
        run(&format!("federation add-attestors {vkey} --as fed:lab --key lab --key {key}.key")).success();
        run(&format!("attest lab/genesis.json -o {key}.jurat --key {key}.key")).success();
        run(&end.replace("KEY", vkey)).success();
        assert_refused(key, cause);
        let refused = run(&format!("withdraw {key}.jurat --reason staged --key {key}.key"));
        assert!(refused.code == Some(1) && !refused.stderr.contains("rotated or"), "{refused:?}");
    }
}
