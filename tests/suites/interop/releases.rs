//! Attestations with other people's tools: OpenSSH's agent, the Library of Congress's `bagit`, and `strace` for a
//! disk without hard links.

use std::{
    env, fs,
    process::{Command, Stdio},
};

use jurat_crypto::Digest;
use jurat_tests::{Council, Guide, Process, binary, finish, path, until_true};

use super::skipped;
use crate::manual::following;

/// Returns true if a shell command finds the tool.
fn has(tool: &str, probe: &str) -> bool {
    let is_found =
        Command::new("sh").args(["-c", probe]).output().is_ok_and(|output| output.status.success());
    if !is_found {
        skipped(tool);
    }
    is_found
}

/// Starts a council if a shell command finds the tool.
fn council_with(tool: &str, probe: &str) -> Option<Council> {
    if !has(tool, probe) {
        return None;
    }
    let council = Council::start();
    fs::copy(council.policy_path(), council.dir().join("council.policy")).unwrap();
    Some(council)
}

/// Runs a script in the council's directory.
fn run(council: &Council, script: &str) {
    let path = format!("{}:{}", binary().parent().unwrap().display(), env::var("PATH").unwrap());
    let mut shell = Command::new("sh");
    shell.args(["-ec", script]).current_dir(council.dir()).env("PATH", path).env("JURAT_CONFIG", "/dev/null");
    shell.env("JURAT_NODE", council.url(0));
    finish(shell).success();
}

const GUIDE: &str = include_str!("../../../docs/releases.md");
const FIRST_STEPS: &str = "From no key to a verified download";

/// Builds a release, and follows the guide up to its first verified download.
fn released() -> (Council, Guide) {
    let (log, mut guide) = following(GUIDE);
    guide.replace("NETWORK", &log.network().to_string());
    let build = r#"mkdir dist; for kind in tar.gz zip debug; do echo $kind > dist/app-1.4.$kind; done
        echo '{"bomFormat": "CycloneDX"}' > sbom.json; echo '{"buildDefinition": {}}' > provenance.json"#;
    guide.shell(build).success();
    guide.follow(FIRST_STEPS);
    (log, guide)
}

#[test]
fn the_release_guide_reaches_a_verified_download_in_at_most_six_commands() {
    let (log, mut guide) = released();
    let section = GUIDE.split("\n## ").find(|section| section.starts_with(FIRST_STEPS)).unwrap();
    let blocks = section.split("```").skip(1).step_by(2);
    let commands = blocks.flat_map(|block| {
        block.lines().skip(1).filter(move |line| block.starts_with("sh") || line.starts_with("$ "))
    });
    let commands: Vec<_> = commands.collect();
    assert!(commands.len() <= 6, "{commands:?}");

    // The user has none of the publisher's settings.
    guide.set("JURAT_CONFIG", "/dev/null");
    let verify = commands.last().unwrap()[2..].replace("https://log.example", &log.url(0));
    let verify = verify.replace("NETWORK", &log.network().to_string());
    assert_eq!(guide.shell(&verify).success().stderr, "");
    guide
        .shell("cp dist/app-1.4.zip dist/app-1.5.zip; cp dist/app-1.4.zip.jurat dist/app-1.5.zip.jurat")
        .success();
    assert_eq!(guide.shell(&verify.replace("app-1.4", "app-1.5")).code, Some(1));
}

#[test]
fn the_release_guide_signs_with_a_key_in_an_agent() {
    if !has("ssh-agent", "command -v ssh-agent") {
        return;
    }
    let (log, mut guide) = released();
    let socket = guide.path("agent");
    let _agent =
        Process(Command::new("ssh-agent").arg("-Da").arg(&socket).stdout(Stdio::null()).spawn().unwrap());
    until_true("the agent to listen", || socket.exists());
    guide.set("SSH_AUTH_SOCK", path(&socket));
    guide.replace("$NIGHTLY_KEY", "$(cat nightly; rm nightly)");
    guide.shell("echo nightly > nightly.zip").success();
    guide.follow("A key that never touches the disk");

    // A key in the agent can join a federation, and revoke itself.
    let admin = path(&log.members()[0].dir);
    let enrol = format!(
        "jurat verify nightly.zip --attestor nightly.vkey
         jurat federation enrol fed:node-1 --key nightly.vkey
         jurat federation add-attestors nightly.enrol --key {admin}
         jurat revoke --key nightly.vkey --yes"
    );
    guide.shell(&enrol).success();
    let attest = "jurat attest sbom.json --key nightly.vkey";
    assert!(guide.shell(attest).stderr.contains("revoked"));
    assert!(guide.shell(&format!("ssh-add -D; {attest}")).stderr.contains("ssh-add"));
}

#[test]
fn the_release_guide_works() {
    if !has("git", "command -v git && command -v sha256sum") {
        return;
    }
    let (log, mut guide) = released();
    let admin = path(&log.members()[0].dir);
    guide.replace("/var/lib/jurat/log", admin);
    guide.set("RELEASE_KEY", &guide.shell("cat release.key; rm release.key").success().stdout);
    guide.follow("Attest in a CI job");

    guide.set("GIT_CONFIG_GLOBAL", "/dev/null");
    let tag = "git init -q; git config user.name ci; git config user.email ci@example.org
        git commit -qm release --allow-empty; git tag -am 1.4 v1.4";
    guide.shell(tag).success();
    guide.set("IMAGE_DIGEST", &format!("sha256:{}", Digest::of(b"image")));
    guide.follow("Attest a git tag or a container image");

    let said = guide.follow("Add provenance and a bill of materials");
    assert_eq!(said.matches(": trusted signer").count(), 4, "{said}");

    // Kim writes while the log is open, and Ana after it has come to take only known writers.
    let rebuild = format!(
        "mkdir rebuilt; cp dist/*.zip rebuilt
         jurat keygen --name kim > kim.pub; jurat attest -r rebuilt --key kim.key -o kim
         jurat federation add-attestors release.pub --key {admin} --key release.key
         jurat proposal create --writers known --description spam --key {admin}"
    );
    guide.shell(&rebuild).success();
    let two = "jurat verify dist/app-1.4.zip --at-least 2 --federation fed:ana --attestor kim.pub";
    assert!(guide.shell(two).stdout.contains("TOO FEW SIGNERS"));
    guide.follow("Admit a rebuilder");
    guide.follow("Verify two of three");

    assert!(guide.follow("Check that nothing else was signed").contains("nothing stands"));
    guide.follow("Withdraw (yank) a release");
    let verify = "jurat verify dist/app-1.4.zip --attestor release.pub";
    let scripts = [
        format!("{verify} --receipts provenance --type https://slsa.dev/provenance/v1"),
        format!("{verify} --receipts sbom --type https://cyclonedx.org/bom"),
        two.into(),
    ];
    assert_eq!(scripts.map(|script| guide.shell(&script).code), [Some(1), Some(1), Some(0)]);

    assert!(guide.follow("If the key is stolen").contains("app-1.4.tar.gz  "));
    assert!(guide.shell("jurat attest sbom.json").stderr.contains("revoked"));
}

#[test]
fn an_attested_bag_and_a_pack_are_valid_bags() {
    let Some(council) = council_with("Python's bagit", "python3 -c 'import bagit'") else { return };
    run(
        &council,
        "mkdir bag; echo a > 'bag/caf\u{e9} 100%.txt'; python3 -m bagit bag; jurat keygen --name ana -o ana.key
         jurat attest --manifest bag --key ana.key; python3 -m bagit --validate bag
         jurat pack bag; jurat verify --any-signer bag evidence.zip --pack --policy council.policy
         python3 -m zipfile -e evidence.zip .; python3 -m bagit --validate evidence",
    );
}

/// exFAT answers these calls with the same errors.
#[test]
fn receipts_need_no_hard_links() {
    let Some(council) = council_with("strace", "strace -o /dev/null true") else { return };
    run(
        &council,
        "jurat keygen --name ana -o ana.key
         for content in one two; do
           echo $content > photo
           strace -f -o trace -e inject=renameat2:error=EINVAL -e inject=linkat:error=EPERM jurat attest photo --key ana.key
         done
         for content in one two; do echo $content > photo; jurat verify --any-signer photo --policy council.policy; done",
    );
}
