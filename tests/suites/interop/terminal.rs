//! Commands on a real terminal, which Python's `pty` provides.

use std::{fs, net::TcpListener};

use jurat_tests::{Council, Finished, Place, binary, finish, jurat, path};

fn on_terminal(council: &Council, line: &str, typed: &str) -> Option<Finished> {
    let mut command = super::python("interop/terminal.py")?;
    command.arg(typed).arg(binary()).args(line.split(' '));
    command.env("JURAT_CONFIG", "/dev/null").current_dir(council.dir());
    Some(finish(command))
}

#[test]
fn a_final_act_needs_a_yes_and_a_wait_is_explained() {
    let council = Council::found_at(vec![Place::default()]);
    council.run(0);
    council.until_answers(0);
    let node = council.url(0);
    let dissolve =
        format!("federation dissolve --as fed:node-1 -k {} --node {node}", path(&council.members()[0].dir));

    for typed in ["", "no"] {
        let Some(declined) = on_terminal(&council, &dissolve, typed) else { return };
        assert!(declined.code == Some(1) && declined.stdout.contains("can't be undone"), "{declined:?}");
    }
    assert_eq!(council.status(0).unwrap()["log_size"], 0);

    jurat(["keygen", "--name", "ana.example", "-o", path(&council.dir().join("key"))]).success();
    for (file, flag, typed) in [("one", "", "y"), ("two", " --yes", "no")] {
        fs::write(council.dir().join(file), file).unwrap();
        on_terminal(&council, &format!("attest {file} -k key --node {node}"), "").unwrap().success();
        let withdraw = format!("withdraw {file} --reason wrong -k key --node {node}{flag}");
        on_terminal(&council, &withdraw, typed).unwrap().success();
    }

    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let waited =
        on_terminal(&council, &format!("status --node http://{}", silent.local_addr().unwrap()), "").unwrap();
    assert!(waited.stdout.contains("waiting for an answer from"), "{waited:?}");
}

#[test]
fn a_member_gives_up_its_voting_key_only_after_a_yes() {
    let council = Council::found();
    let Some(declined) = on_terminal(&council, "council rejoin council/node-1", "no") else { return };
    assert!(declined.code == Some(1) && declined.stdout.contains("can't be undone"), "{declined:?}");
    assert!(!council.members()[0].dir.join("data/journal").exists());

    on_terminal(&council, "council rejoin council/node-1 --yes", "no").unwrap().success();
}

#[test]
fn a_new_key_is_encrypted_unless_its_passphrase_is_left_empty() {
    let council = Council::found_at(vec![Place::default()]);
    let commands = [
        ("keygen --name ana -o NEW", ""),
        ("init NEW --name ana", "/node.key"),
        ("init NEW.log --name ana --spare NEW", ""),
        (
            "council prepare NEW --name ana --origin a.example --peer a.example:1 --http https://a.example",
            "/node.key",
        ),
    ];
    for (number, (line, file)) in commands.into_iter().enumerate() {
        for (typed, is_encrypted) in [("sesame\nsesame", true), ("", false)] {
            let new = format!("{number}-{is_encrypted}");
            let Some(made) = on_terminal(&council, &line.replace("NEW", &new), typed) else { return };
            assert!(made.success().stdout.contains("New passphrase"), "{made:?}");
            let key = fs::read_to_string(council.dir().join(new + file)).unwrap();
            assert_eq!(key.starts_with("JURAT+SEALED+"), is_encrypted, "{line}");
        }
    }

    let mistyped = on_terminal(&council, "keygen --name ana", "sesame\nseasme").unwrap();
    assert!(mistyped.code == Some(2) && !council.dir().join("ana.key").exists(), "{mistyped:?}");
}
