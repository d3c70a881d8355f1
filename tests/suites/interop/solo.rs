//! A solo log for the public: the manual's page behind a real nginx, and the notes on a log that began otherwise.

use std::fs;

use jurat_tests::{Guide, Node, Ports, assert_files_are_listed, path, until_true};

use super::operating::{Nginx, is_installed, settings};

const PAGE: &str = include_str!("../../../docs/solo.md");
const BACKUP: &str = include_str!("../../../packaging/jurat-backup@.service");

/// Stands in for the programs that need a booted system or the internet. The test starts the two services itself.
pub(super) const MACHINE: &str = r#"
    mkdir -p var/lib/jurat mnt/jurat etc/credstore.encrypted etc/nginx/conf.d
    program() { printf '#!/bin/sh -e\n%s\n' "$2" > .bin/$1; chmod +x .bin/$1; }
    program systemctl true
    program chown 'shift 2; ls -d "$@"'
    program systemd-ask-password 'echo open sesame'
    program systemd-creds 'tee "$4" > "etc/${2#--name=}"'
    program certbot 'mkdir -p etc/letsencrypt/live/$4; cd etc/letsencrypt/live/$4
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout privkey.pem -out fullchain.pem \
            -subj /CN=$4 -addext subjectAltName=DNS:$4 -addext basicConstraints=critical,CA:FALSE'
    echo 'The report' > report.pdf"#;

/// Starts a node as its unit does, with the passphrase only in a credential.
pub(super) fn launch(guide: &Guide, dir: &str) -> Node {
    Node::start(&[], &guide.path(dir), &guide.path("node.log"), |command| {
        command.env("CREDENTIALS_DIRECTORY", guide.path("etc"));
    })
}

pub(super) fn start(guide: &Guide, dir: &str) -> Node {
    let node = launch(guide, dir);
    until_true("the node", || guide.shell(&format!("jurat status {dir}")).code == Some(0));
    node
}

/// Returns what `doctor` finds lacking in a solo log. None of that may change its exit code.
#[track_caller]
fn lacks(guide: &Guide, arguments: &str) -> Vec<String> {
    let findings = guide.shell(&format!("jurat doctor {arguments} --json")).success().json_lines();
    let notes = findings.iter().filter(|finding| finding["check"] == "solo log");
    notes.map(|note| note["found"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn the_page_has_ten_commands_and_the_manuals_proxy() {
    let blocks = PAGE.split("## If the disk is lost").next().unwrap().split("```").skip(1).step_by(2);
    let count = |block: &str| match block.strip_prefix("sh\n") {
        Some(script) => script.replace("\\\n", "").lines().count(),
        None => block.matches("\n$ ").count(),
    };
    assert_eq!(blocks.map(count).sum::<usize>(), 10);

    let link = "](../crates/cli/src/node/init/nginx.conf)";
    assert!(include_str!("../../../docs/operating.md").contains(link));
    assert!(include_str!("../../../packaging/jurat@.service").contains("\nReadWritePaths=-/mnt/jurat\n"));
}

#[test]
fn the_page_leads_to_a_verdict_over_https() {
    const NODE: &str = "var/lib/jurat/paper";
    if !is_installed("nginx") || !is_installed("openssl") {
        return;
    }
    let ports = Ports::reserve();
    let url = format!("https://localhost:{}", ports.base());
    let mut guide = Guide::new(PAGE);
    guide.replace("https://log.paper.example", &url);
    guide.replace("in log.paper.example", &format!("in localhost:{}", ports.base()));
    guide.replace("log.paper.example", "localhost");
    for top in ["var", "mnt", "etc"] {
        guide.replace(&format!(" /{top}/"), &format!(" {top}/"));
    }
    guide.shell(MACHINE).success();

    let printed = guide.follow("Make the log");
    assert!(printed.contains("left to do:\n  1. Take spare.key off this machine"), "{printed}");
    assert!(printed.contains("/mnt/jurat/paper-backups/first\n"), "{printed}");
    // Each block runs in a shell of its own.
    guide.set("JURAT_PASSPHRASE", "open sesame");
    guide.follow("Start it");
    let node = start(&guide, NODE);
    assert_files_are_listed(&guide.path(NODE));

    guide.follow("Put nginx in front");
    let has_ipv6 = std::net::TcpListener::bind("[::1]:0").is_ok();
    let serve = |guide: &Guide| {
        let site = fs::read_to_string(guide.path("etc/nginx/conf.d/jurat-localhost.conf")).unwrap();
        let site = site.replace(" /etc/", " etc/").replacen("listen ", "listen 127.0.0.1:", 1);
        let site = site.replace("listen [::]", if has_ipv6 { "listen [::1]" } else { "#" });
        Nginx::serve(&site, &guide.path(""))
    };
    let nginx = serve(&guide);
    guide.set("SSL_CERT_FILE", path(&guide.path("etc/letsencrypt/live/localhost/fullchain.pem")));
    until_true("nginx", || guide.shell(&format!("jurat status {url}")).code == Some(0));
    assert_eq!(std::net::TcpStream::connect(("::1", ports.base())).is_ok(), has_ipv6);
    guide.follow("Attest and verify");

    guide.shell(printed.lines().find(|line| line.contains("jurat use ")).unwrap()).success();
    guide.shell("jurat verify report.pdf --online --strict").success();
    let stranger =
        guide.shell("unset JURAT_PASSPHRASE; jurat keygen --name eve; jurat attest report.pdf --key eve.key");
    assert!(stranger.code != Some(0) && stranger.stderr.contains("known"), "{stranger:?}");
    // The page's second disk is only a folder here, so its backup doesn't satisfy `doctor`.
    let disk = tempfile::tempdir_in("/dev/shm").unwrap();
    guide.shell(&format!("jurat backup {NODE} {}/backup", path(disk.path()))).success();
    assert_eq!(lacks(&guide, &format!("--strict {NODE}")), ["its published copy is on the node's own disk"]);

    // Only the timer's backup has this entry.
    let index =
        guide.shell("echo libel > libel; jurat attest libel --key desk.key --json").json()["index"].clone();
    guide.shell(&format!("jurat log withhold {NODE} {index} --reason libel")).success();
    for key in ["ExecStart", "ExecStartPost"] {
        guide.shell(&settings(BACKUP, key, "paper", &guide.path("")).join("\n")).success();
    }

    // The spare key is an admin, and its withdrawal is in no backup.
    guide.shell("jurat withdraw report.pdf --reason mistaken --key spare.key --yes").success();
    let outcome = |guide: &Guide, source: &str| {
        guide.shell(&format!("jurat verify report.pdf {source} --json")).json()["outcome"].clone()
    };
    until_true("the copy", || outcome(&guide, "--registry mnt/jurat/paper") == "withdrawn");
    drop(node);
    fs::remove_dir_all(guide.path("var")).unwrap();
    fs::create_dir_all(guide.path("var/lib/jurat")).unwrap();
    let restored = guide.follow("If the disk is lost");
    assert!(restored.contains(&format!("entry {index} stays withheld")), "{restored}");
    assert!(guide.path(NODE).join("nginx.conf").is_file());
    let node = start(&guide, NODE);
    assert_eq!(outcome(&guide, "--online"), "withdrawn");

    // The successor gets its predecessor's port, as it does at every second change behind a proxy.
    let site = fs::read_to_string(guide.path("etc/nginx/conf.d/jurat-localhost.conf")).unwrap();
    let taken = site.split("    server ").nth(1).unwrap().split(';').next().unwrap();
    guide.replace(&format!("--http {url}"), &format!("--http http://{taken}"));
    guide.follow("Change the key");
    let _successor = launch(&guide, "var/lib/jurat/paper-2");
    until_true("the successor", || {
        guide.shell("jurat status var/lib/jurat/paper-2").stdout.contains("newcomer")
    });
    guide.follow("Hand over");
    drop((node, nginx));
    let _nginx = serve(&guide);
    until_true("nginx", || guide.shell(&format!("jurat status {url}")).code == Some(0));
    guide.shell("echo sequel > sequel; jurat attest sequel --key desk.key").success();
}

#[test]
fn a_refused_setup_leaves_nothing_behind_and_removes_nothing_else() {
    let guide = Guide::new("");
    guide.shell("jurat keygen --name desk; mkdir empty full; echo mine > full/file").success();
    let files = || guide.shell("find . | sort").stdout;
    let before = files();
    let init =
        |rest: &str| guide.shell(&format!("jurat init log --name a --public https://a.example {rest}"));

    for (rest, words) in [
        ("--key desk.key --spare spare.key", "--copy"),
        ("--key new.key --spare desk.key --copy empty", "never replaces"),
        ("--key desk.key --spare empty/spare.key --copy empty", "keep it outside"),
        ("--key desk.key --spare log/spare.key --copy copy", "keep it outside"),
        ("--key desk.key --spare spare.key --copy log/copy", "must outlive"),
        ("--key desk.key --spare spare.key --copy full", "not empty"),
        ("--key desk.key --spare spare.key --copy http://127.0.0.1:1/b/log --copy-keys full/file", "aws_"),
    ] {
        let refused = init(rest);
        assert!(refused.code != Some(0) && refused.stderr.contains(words), "{refused:?}");
        assert_eq!(files(), before, "{rest}");
    }

    let refused = guide.shell(
        "mkdir -p mnt/jurat; jurat init var/lib/jurat/a --name a --public https://a.example \
         --key desk.key --spare spare.key --copy mnt/jurat",
    );
    assert!(refused.stderr.contains("would contain the daily backups"), "{refused:?}");

    guide.shell("printf 'aws_access_key_id = a\\naws_secret_access_key = b\\n' > s3").success();
    init("--key desk.key --spare spare.key --copy http://127.0.0.1:1/b/log --copy-keys s3 --copy-region r")
        .success();
    guide.shell("rm s3; jurat run log --check").success();
    assert_files_are_listed(&guide.path("log"));
}

#[test]
fn doctor_notes_what_a_plain_log_lacks_and_its_advice_works() {
    let guide = Guide::new("");
    guide.shell("jurat init lab --name lab").success();
    let all = lacks(&guide, "lab");
    let expected = ["enrolled", "open to all writers", "no spare", "not encrypted", "no published copy"];
    assert!(
        all.len() == 5 && all.iter().zip(expected).all(|(found, words)| found.contains(words)),
        "{all:?}"
    );

    let _node = start(&guide, "lab");
    assert_eq!(lacks(&guide, "--strict lab"), all);
    for advice in guide
        .shell("jurat doctor lab")
        .stdout
        .lines()
        .filter_map(|line| line.strip_prefix("    ").filter(|line| line.starts_with("jurat ")))
        .filter(|text| text.contains("--key ") || text.starts_with("jurat keygen"))
    {
        guide.shell(advice).success();
    }
    assert_eq!(lacks(&guide, "--strict lab"), all[3..]);
}
