//! The two logs that 2453f7d left on disk: one that grew into a council, with photos, and a solo log with its backup.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use jurat_tests::{Calendar, Council, Process, command, finish, until_true};
use serde_json::Value;

use crate::compat::{archive::unpack, council::jurat};

/// 2027-01-01 06:08 UTC, two minutes after the nodes stopped.
const THEN: u64 = 1_798_783_680;

/// Opens the nodes in these directories, which listened from these ports on, as the members of a saved council.
fn open(nodes: &[(&str, u16)]) -> (Calendar, Council, PathBuf) {
    let council = Council::saved(8700, |council| {
        let saved = council.with_file_name("saved");
        unpack(include_bytes!("../../compat/2453f7d.gz"), &saved);
        fs::create_dir(council).unwrap();
        for (place, (dir, port)) in (0..).zip(nodes) {
            let member = council.join(format!("node-{}", place + 1));
            fs::rename(saved.join(dir), &member).unwrap();
            let settings = member.join("node.toml");
            replace(&settings, &format!(":{port}"), &format!(":{}", 8700 + 2 * place));
            // The members know each other's saved ports from the log, so each announces its new one.
            let peer = format!("\"127.0.0.1:{}\"", 8701 + 2 * place);
            replace(
                &settings,
                &format!("listen = \"127.0.0.1:{}\"", port + 1),
                &format!("listen = {peer}\nannounce = {peer}"),
            );
            replace(&settings, ":8781", ":8701");
            replace(&settings, "../../published", "../../saved/published");
        }
        fs::copy(council.join("node-1/genesis.json"), council.join("genesis.json")).unwrap();
    });
    let calendar = Calendar::showing(THEN);
    let saved = council.dir().join("saved");
    for (member, (_, port)) in nodes.iter().enumerate() {
        for settings in ["settings", "settings-early"] {
            let file = saved.join(settings).join("jurat/config.toml");
            replace(&file, &format!("http://127.0.0.1:{port}"), &council.url(member));
        }
        council.run_with(member, |node| calendar.give(node));
    }
    council.until_connected();
    (calendar, council, saved)
}

pub(super) fn replace(file: &Path, old: &str, new: &str) {
    fs::write(file, fs::read_to_string(file).unwrap().replace(old, new)).unwrap();
}

pub(super) fn root_in(status: &Path) -> Value {
    serde_json::from_slice::<Value>(&fs::read(status).unwrap()).unwrap()["root"].take()
}

/// Creates a command of the user whose settings are in this directory.
pub(super) fn as_user(calendar: Calendar, settings: &Path, line: &str) -> Command {
    let mut jurat = command();
    jurat.args(line.split(' ')).arg("--json").current_dir(settings.parent().unwrap());
    jurat.env_remove("JURAT_CONFIG").env("XDG_CONFIG_HOME", settings);
    calendar.give(jurat.env("XDG_STATE_HOME", settings.with_file_name("state")));
    jurat
}

pub(super) fn outcomes(command: Command) -> Vec<String> {
    finish(command).json_lines().iter().filter_map(|line| line["outcome"].as_str()).map(Into::into).collect()
}

#[test]
fn a_grown_log_opens_whole_with_its_photos_and_readers() {
    let (calendar, council, saved) = open(&[
        ("council/paper", 8780),
        ("council/court", 8784),
        ("council/archive", 8786),
        ("council/press-2", 8788),
    ]);
    let user = |line: &str| as_user(calendar, &saved.join("settings"), line);
    assert_eq!(council.until_same_log(81), 81);
    assert_eq!(council.status(2).unwrap()["root"], root_in(&saved.join("status.json")));
    assert_eq!(finish(user("registry replay --log published")).success().json()["matches"], true);

    assert_eq!(outcomes(user("verify -r files --offline")), ["trusted"; 36]);
    // Only former members vouch for the pack's entries, until a node does.
    assert_eq!(
        outcomes(user("verify --pack evidence.zip --offline")),
        ["unchecked", "disputed", "unchecked", "stolen", "withdrawn"]
    );
    finish(user("verify copies/unsigned.jpg --absent --proof absent.proof")).success();
    assert_eq!(
        outcomes(user("verify --online special/dated.txt special/withdrawn.txt special/stolen.txt")),
        ["trusted", "withdrawn", "stolen"]
    );
    for (photo, outcome) in [("early", "trusted"), ("withdrawn", "withdrawn"), ("disputed", "disputed")] {
        assert_eq!(outcomes(user(&format!("verify --online photos/{photo}-640.webp"))), [outcome]);
        let search =
            format!("find --similar copies/{photo}.jpg --files-from photos --node {}", council.url(1));
        assert_eq!(outcomes(user(&search)), [outcome]);
    }
    // This reader last asked before the log grew.
    let early = as_user(calendar, &saved.join("settings-early"), "verify --online photos/late.jpg");
    assert_eq!(outcomes(early), ["trusted"]);

    let seen = saved.join("seen");
    let mut follow = user("find desk.pub --follow");
    let watch = Process(follow.stdout(fs::File::create(&seen).unwrap()).spawn().unwrap());
    until_true("the watch to go on", || fs::read_to_string(&seen).unwrap().contains("unseen.txt"));
    assert_eq!(fs::read_to_string(&seen).unwrap().lines().count(), 1);
    drop(watch);

    finish(user("attest council.json")).success();
    assert_eq!(council.until_same_log(82), 82);
    until_true("the published copy to grow", || {
        fs::read_to_string(saved.join("published/checkpoint")).unwrap().lines().nth(1) == Some("82")
    });
    for member in 0..4 {
        assert_eq!(council.stop(member).code(), Some(0));
        jurat(calendar, &council, &format!("log fsck ../council/node-{}", member + 1)).success();
    }
}

#[test]
fn a_solo_log_opens_whole_and_so_does_its_sealed_backup() {
    let (calendar, log, saved) = open(&[("solo", 8790)]);
    let verify = || outcomes(as_user(calendar, &saved.join("settings"), "verify -r --online solo-files"));
    assert_eq!(log.until_same_log(14), 14);
    assert_eq!(log.status(0).unwrap()["root"], root_in(&saved.join("status-solo.json")));
    assert_eq!(verify(), ["trusted"; 15]);
    assert_eq!(log.stop(0).code(), Some(0));

    let dir = &log.members()[0].dir;
    // The backup has the ports of the saved node.
    fs::copy(dir.join("node.toml"), saved.join("backup-solo/node.toml")).unwrap();
    fs::remove_dir_all(dir).unwrap();
    fs::rename(saved.join("backup-solo"), dir).unwrap();
    let rejoin = "council rejoin ../council/node-1 --passphrase-file passphrase.txt --accept-risk";
    jurat(calendar, &log, &format!("{rejoin} --reach special/other-log.txt.jurat")).success();
    let passphrase = fs::read_to_string(saved.join("passphrase.txt")).unwrap();
    log.run_with(0, |node| calendar.give(node.env("JURAT_PASSPHRASE", passphrase.trim())));
    log.until_same_log(15);
    assert_eq!(verify(), ["trusted"; 15]);
}
