//! Keys and settings as platforms provide them, and public keys of other programs.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
};

use jurat_tests::finish;

use super::{Solo, as_windows_saves};

#[test]
fn a_credential_of_systemd_is_taken_and_an_open_key_is_not() {
    let solo = Solo::start();
    solo.run("init alone --name alone").success();
    let (key, credentials) = (solo.path().join("alone/node.key"), solo.path().join("credentials"));
    fs::create_dir(&credentials).unwrap();
    let credential = credentials.join("node.key");
    fs::copy(&key, &credential).unwrap();
    let check = |mode| {
        fs::set_permissions(&credential, Permissions::from_mode(mode)).unwrap();
        solo.run("run alone --check --key credentials/node.key")
    };
    check(0o440).success();
    check(0o400).success();
    for mode in [0o444, 0o640, 0o644] {
        let refused = check(mode);
        assert_eq!(refused.code, Some(3), "{mode:o}");
        assert!(refused.stderr.contains("can be read by others"), "{refused:?}");
    }
}

#[test]
fn a_key_that_was_saved_on_windows_signs() {
    let solo = Solo::start();
    let key = solo.path().join("ana.key");
    fs::write(&key, as_windows_saves(&fs::read_to_string(&key).unwrap())).unwrap();
    solo.run("attest report.txt --key ana.key --node {node}").success();
    solo.run("verify report.txt --policy council/policy").success();
}

/// An empty `JURAT_*` variable counts as not set.
#[test]
fn empty_variables_count_as_not_set() {
    let solo = Solo::start();
    let run = jurat_cli::command();
    let run = run.find_subcommand("run").unwrap();
    let variables = run.get_arguments().filter_map(|argument| argument.get_env());
    solo.run("init alone --name alone").success();
    let mut command = solo.command("run alone --check");
    let mut count = 0;
    for variable in variables {
        command.env(variable, "");
        count += 1;
    }
    assert!(count > 20);
    command.env("JURAT_PASSPHRASE", "");
    finish(command).success();
}

#[test]
fn a_key_of_another_program_becomes_a_vkey() {
    let solo = Solo::start();
    let own = solo.run("vkey ana.key").success().stdout.clone();
    fs::write(solo.path().join("ana.pub"), &own).unwrap();
    assert_eq!(solo.run("vkey ana.pub").success().stdout, own);
    let pem = "-----BEGIN PUBLIC KEY-----\nMCowBQYDK2VwAyEAGb9ECWmEzf6FQbrBZ9w7lshQhqowtrbLDFw4rXAxZuE=\n-----END PUBLIC KEY-----\n";
    fs::write(solo.path().join("key.pem"), pem).unwrap();
    assert_eq!(solo.run("vkey key.pem").code, Some(2), "a vkey has a name");
    let vkey = solo.run("vkey key.pem --name lab.example/bo --json").success().json()["vkey"].clone();
    assert!(vkey.as_str().unwrap().parse::<jurat_crypto::Vkey>().is_ok(), "{vkey}");
    let cosigner = solo.run("vkey key.pem --name lab.example/bo --cosigner").success().stdout.clone();
    assert!(cosigner.contains("+BBm/"), "{cosigner}");
}

#[test]
fn a_new_node_uses_the_passphrase_in_the_environment() {
    let solo = Solo::start();
    let mut command = solo.command("init alone --name alone");
    command.env("JURAT_PASSPHRASE", "correct horse");
    assert!(finish(command).success().stderr.contains("node.key is sealed"));
    assert!(solo.read("alone/node.key").starts_with("JURAT+SEALED+"));
}
