//! What a new log gets without further flags: its writers, its keys' encryption, and steps that work for any name.

use std::fs;

use jurat_tests::Guide;

use super::{Organisation, founded_with};

#[test]
fn a_log_with_a_real_name_takes_only_the_enrolled_writers() {
    for first_key in ["", "--key desk.key"] {
        let press = Organisation::new("press");
        press.shell("for name in desk eve; do jurat keygen --name $name > $name.pub; done; echo news > news; echo spam > spam").success();
        let init = format!(
            "jurat init node --name press --origin log.example/press --base-port {}",
            press.ports.base()
        );
        let printed = press.shell(&format!("{init} {first_key}")).success().stdout.clone();
        let _node = press.start();
        let enrolment = printed.lines().find(|line| line.contains("add-attestors"));
        assert_eq!(enrolment.is_some(), first_key.is_empty(), "{printed}");
        if let Some(command) = enrolment {
            press.shell(&command.replace("VKEY", "desk.pub").replace("KEY_FILE", "desk.key")).success();
        }

        let send = |line: &str| press.shell(&format!("jurat {line} --node {}", press.url()));
        send("attest news --key desk.key").success();
        for line in ["attest spam", "federation register fed:court --name Insult --admin eve.pub"] {
            let refused = send(&format!("{line} --key eve.key"));
            assert!(refused.code != Some(0) && refused.stderr.contains("known"), "{refused:?}");
        }
    }
}

#[test]
fn only_a_council_on_one_machine_is_open_to_strangers() {
    let [press, ..] = founded_with("");
    let writers = |file: &str| {
        let genesis = fs::read(press.machine.path().join(file)).unwrap();
        serde_json::from_slice::<serde_json::Value>(&genesis).unwrap()["writers"]["mode"].clone()
    };
    assert_eq!(writers("genesis.json"), "known");
    press.run("council new named --origin log.example/named").success();
    assert_eq!(writers("named/genesis.json"), "known");
    press.run("council new local").success();
    assert!(writers("local/genesis.json").is_null());

    let ignored = press.run("council new quota --origin log.example/quota --allowance strangers=1MiB");
    assert!(ignored.code == Some(2) && ignored.stderr.contains("--writers limited"), "{ignored:?}");
}

#[test]
fn a_spare_and_a_copy_need_no_public_address() {
    for (flags, file) in [("--spare spare.key", "spare.key"), ("--copy copy", "copy/checkpoint")] {
        let press = Organisation::new("press");
        let init = format!("init node --name press --base-port {} {flags} --json", press.ports.base());
        let made = press.run(&init).success().json();
        assert!(made["left_to_do"].is_array() && made["public"].is_null(), "{made}");

        let _node = press.start();
        press.shell("echo news > news; jurat attest news --key node").success();
        assert!(
            press.machine.path().join(file).is_file() && !press.node().join("nginx.conf").exists(),
            "{flags}"
        );
    }
}

#[test]
fn the_successor_of_an_encrypted_key_is_encrypted() {
    let press = Organisation::new("press");
    press.shell(&format!("jurat init node --name press --base-port {}", press.ports.base())).success();
    let _node = press.start();
    let replace =
        |dir: &str| format!("council replace {dir} --member press --name press --council {}", press.url());
    let is_encrypted = |dir: &str| {
        fs::read_to_string(press.machine.path().join(dir).join("node.key"))
            .unwrap()
            .starts_with("JURAT+SEALED+")
    };

    // The second directory was made before its predecessor was named.
    press.run(&replace("second")).success();
    for dir in ["first", "second"] {
        let refused = press.run(&format!("{} --from node", replace(dir)));
        assert!(refused.code == Some(2) && refused.stderr.contains("needs a passphrase"), "{refused:?}");
    }
    assert!(!press.machine.path().join("first").exists() && !is_encrypted("second"));
    for dir in ["first", "second"] {
        press.shell(&format!("jurat {} --from node", replace(dir))).success();
        assert!(is_encrypted(dir), "{dir}");
    }
}

#[test]
fn the_service_is_advised_only_for_names_that_systemd_can_carry() {
    let guide = Guide::new("");
    guide.shell("mkdir -p var/lib/jurat; jurat council new council").success();
    for name in ["diário", "a b", "a:b", "a%i", "a\\b"] {
        for command in [
            "init DIR --spare spare.key",
            "council prepare DIR --origin a.example --peer a.example:1 --http https://a.example",
            "council join DIR --council council/node-1",
        ] {
            let command = command.replace("DIR", &format!("'var/lib/jurat/{name}' --name press"));
            let refused = guide.shell(&format!("jurat {command}"));
            assert!(refused.code == Some(2) && refused.stderr.contains("systemd can't"), "{refused:?}");
        }
    }
    assert_eq!(guide.shell("ls var/lib/jurat").success().stdout, "");

    let printed = guide.shell(r#"jurat init var/lib/jurat/a.timer --name press --copy '100% "$(sure)" \'"#);
    let step = |word: &str| printed.success().stdout.lines().find(|line| line.contains(word)).unwrap();
    assert!(step("systemctl").ends_with(" jurat@a.timer.service jurat-backup@a.timer.timer"), "{printed:?}");
    guide.shell(step("ReadWritePaths")).success();
    let settings =
        fs::read_to_string(guide.path("etc/systemd/system/jurat@a.timer.service.d/copy.conf")).unwrap();
    assert!(settings.ends_with(concat!(r#"/100%% \"$(sure)\" \\""#, "\n")), "{settings}");
}
