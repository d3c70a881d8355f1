//! Refusals as the libraries report them: as values, with their status and `Retry-After`.

use std::{fs, time::Duration};

use jurat_attest::{Attester, Claim, Council, Failure, RefusalKind, Signer};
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

#[track_caller]
fn assert_refused(failure: &Failure, expected: Values<'_>) {
    let refusal = failure.refusal().unwrap();
    assert_eq!((refusal.status(), refusal.title(), refusal.retry_after()), expected);
    let is_quota = expected.0 == 429;
    assert_eq!(refusal.kind(), if is_quota { RefusalKind::Quota } else { RefusalKind::UnknownWriter });
    assert_eq!((failure.may_pass(), failure.is_negative()), (is_quota, !is_quota));
}

#[test]
fn a_refusal_keeps_its_values() {
    let scene = Scene::new();
    let front = |part, response| Front::start(scene.http(FOUNDER), Conduct::Responding(part, response)).url;
    let anchor = Anchor::parse(scene.http(FOUNDER).get("/api/v1/council").unwrap().text()).unwrap();
    let attester = |url: &str| {
        let council = Council::new(anchor.clone(), url).unwrap();
        let signer = Signer::open(scene.dir.path().join("desk.key")).unwrap();
        Attester::new(signer, council)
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
        assert_refused(&attest_bytes(attester(&url)), expected);
        assert_refused(&attest_file(attester(&url)), expected);
        assert_refused(&withdraw(attester(&url)), expected);
    }
    assert_refused(&attest_file(attester(&front("wait=receipt", THROTTLED_LINE))), WAIT_A_DAY);

    let location = Location::new(front("/", THROTTLED)).unwrap();
    assert_refused(&location.get("checkpoint", 1000).unwrap_err(), WAIT_A_DAY);
    assert_refused(&location.ask("api/v1/council").unwrap_err(), WAIT_A_DAY);
    assert_refused(jurat_verify::Verifier::new(anchor.clone()).ask(location).failure().unwrap(), WAIT_A_DAY);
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
