//! The check that a solo log has a backup on another disk.

use std::fs;

use jurat_tests::{Guide, Node, Ports, path, skip, until_true};

/// Returns `doctor`'s finding about backups: true if it needs a person, and its text.
fn finding(guide: &Guide, dir: &str) -> Option<(bool, String)> {
    let findings = guide.shell(&format!("jurat doctor {dir} --json")).json_lines();
    let finding = findings.iter().find(|finding| finding["check"] == "backup")?;
    Some((finding["needs_person"] == true, finding["found"].to_string()))
}

fn start(guide: &Guide, dir: &str) -> Node {
    let node = Node::start(&[], &guide.path(dir), &guide.path("node.log"), |_| ());
    until_true("the node", || guide.shell(&format!("jurat status {dir}")).code == Some(0));
    node
}

#[test]
fn a_public_log_needs_its_current_key_and_withheld_entries_on_another_disk() {
    const OLD: &str = "var/lib/jurat/paper";
    const NEW: &str = "var/lib/jurat/paper-2";
    let Ok(disk) = tempfile::tempdir_in("/dev/shm") else {
        skip("there is no second file system at /dev/shm");
        return;
    };
    let ports = Ports::reserve();
    let mut guide = Guide::new("");
    guide.set("PORT", &ports.base().to_string());
    guide.set("URL", &format!("http://127.0.0.1:{}", ports.base()));
    let run = |script: &str| guide.shell(script).success().stdout.clone();
    let lacks = |dir, what| {
        finding(&guide, dir).is_some_and(|(is_problem, found)| is_problem && found.contains(what))
    };
    run(&format!(
        "mkdir -p var/lib/jurat mnt; ln -s {} mnt/jurat
         jurat init {OLD} --name paper --public https://localhost --base-port $PORT --key desk.key --spare spare.key \
             --copy mnt/jurat/paper",
        path(disk.path())
    ));
    assert!(lacks(OLD, "key"));

    let _old = start(&guide, OLD);
    assert!(
        run(&format!("jurat backup {OLD} near; jurat status {OLD}")).contains("no backup on another disk")
    );
    run(&format!("jurat backup {OLD} mnt/jurat/paper-backups/first"));
    assert_eq!(finding(&guide, OLD), None);

    let withhold = |file: &str| {
        format!(
            "echo {file} > {file}; jurat attest {file} --key desk.key --node $URL; jurat backup {OLD} {file}.backup
             jurat log withhold {OLD} $(sed -n 's/^index //p' {file}.jurat) --reason order --json > {file}.json"
        )
    };
    run(&format!(
        "mv mnt/jurat/paper-backups mnt/jurat/away; {}
         mv mnt/jurat/away mnt/jurat/paper-backups; jurat backup {OLD} near-2",
        withhold("libel")
    ));
    assert!(lacks(OLD, "on another disk has the withheld entry"));
    run(&format!("jurat backup {OLD} mnt/jurat/paper-backups/second"));
    assert_eq!(finding(&guide, OLD), None);

    // With its folder on the second disk, the command makes the backup, although one on its own disk has the entry.
    run(&withhold("slander"));
    assert_eq!(finding(&guide, OLD), None);
    let result: serde_json::Value =
        serde_json::from_slice(&fs::read(guide.path("slander.json")).unwrap()).unwrap();
    let newest = run("ls -dt mnt/jurat/paper-backups/* | head -n 1");
    let saved =
        run(&format!("jurat log entry {} --log {}/backup-log --json", result["index"], newest.trim()));
    assert!(saved.contains("desk"), "{saved}");
    // The timer deletes only backups with such names.
    assert_eq!(run("ls -d mnt/jurat/paper-backups/????-??-??T??????Z"), newest);

    run(&format!(
        "jurat council replace {NEW} --member paper --name paper --council $URL --from {OLD} --key spare.key \
             --http 127.0.0.1:$((PORT + 2)) --peer 127.0.0.1:$((PORT + 3))"
    ));
    let _new = Node::start(&[], &guide.path(NEW), &guide.path("new.log"), |_| ());
    run(&format!(
        "jurat council sign {NEW}/paper.change {OLD}; jurat council submit {NEW}/paper.change --node $URL"
    ));
    until_true("the request for a backup", || lacks(NEW, "no backup"));
    until_true("the old node to be done", || {
        guide.shell(&format!("jurat doctor {OLD}")).stdout.contains("can be stopped")
    });
    assert!(guide.shell(&format!("jurat doctor {OLD}")).stdout.contains("retract the \"jurat use\" line"));
    // The timer uses this folder if it exists.
    run(&format!("jurat backup {NEW} mnt/jurat/paper-2-backups/daily"));
    assert_eq!(finding(&guide, NEW), None);
}

#[test]
fn any_other_log_gets_a_note_and_a_bare_size_counts_as_a_backup() {
    let guide = Guide::new("");
    guide.shell("jurat init lab --name lab").success();
    let _node = start(&guide, "lab");
    assert!(matches!(finding(&guide, "lab"), Some((false, _))));
    assert!(!guide.shell("jurat status lab --json").success().stdout.contains("backup"));

    fs::write(guide.path("lab/last-backup"), "3\n").unwrap();
    assert_eq!(finding(&guide, "lab"), None);
}

#[test]
fn doctor_status_and_backup_warn_of_a_copys_disk_that_is_filling_up() {
    let ports = Ports::reserve();
    let mut guide = Guide::new("");
    guide.set("PORT", &ports.base().to_string());
    if guide.shell("mkdir second; unshare -rm mount -t tmpfs none second").code != Some(0) {
        skip("this system permits no mount namespace");
        return;
    }
    // Each step prints the number of warnings.
    let script = r#"
        mount -t tmpfs -o size=64m none second
        warnings() { "$@" 2>&1 | grep -c 'disk of the published copy is filling up' || true; }
        jurat init paper --name paper --public https://localhost --base-port $PORT --key desk.key --spare spare.key \
            --copy second/paper > /dev/null
        warnings jurat backup paper first
        warnings jurat doctor paper

        head -c 60000000 /dev/zero > second/other-files
        warnings jurat backup paper later
        warnings jurat doctor paper
        timeout 120 jurat run paper 2> node.log &
        trap 'kill $!; wait' EXIT
        until [ "$(warnings jurat status paper)" = 1 ]; do kill -0 $!; sleep 0.2; done
        warnings jurat doctor paper
        echo news > news; jurat attest news --key desk.key --node http://127.0.0.1:$PORT > /dev/null

        jurat init reader --name reader --follow http://127.0.0.1:$PORT --council paper --base-port $((PORT + 2)) > /dev/null
        printf '\n[publish]\nto = "../second/reader"\n' >> reader/node.toml
        solo=$!
        timeout 120 jurat run reader 2> reader.log &
        trap 'kill $solo $!; wait' EXIT
        until [ "$(warnings jurat status reader)" = 1 ]; do kill -0 $!; sleep 0.2; done

        rm second/other-files
        until [ "$(warnings jurat status paper)" = 0 ]; do kill -0 $!; sleep 0.2; done
        warnings jurat doctor paper"#;
    fs::write(guide.path("script"), script).unwrap();
    assert_eq!(guide.shell("unshare -rm sh -e script").success().stdout, "0\n0\n1\n1\n1\n0\n");
}
