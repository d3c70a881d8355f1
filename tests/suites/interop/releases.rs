//! Attestations with other people's tools: OpenSSH's agent, the Library of Congress's `bagit`, and `strace` for a
//! disk without hard links.

use std::{
    env, fs,
    process::{Command, Stdio},
};

use jurat_tests::{Council, Process, binary, finish, path, until_true};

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

#[test]
fn the_release_guide_works() {
    if !has("ssh-agent", "command -v ssh-agent && command -v sha256sum") {
        return;
    }
    let (log, mut guide) = following(include_str!("../../../docs/releases.md"));
    guide.replace("NETWORK", &log.network().to_string());
    let socket = guide.path("agent");
    let _agent =
        Process(Command::new("ssh-agent").arg("-Da").arg(&socket).stdout(Stdio::null()).spawn().unwrap());
    until_true("the agent to listen", || socket.exists());
    guide.set("SSH_AUTH_SOCK", path(&socket));

    guide.follow("Make a release key");
    guide.set("RELEASE_KEY", &guide.shell("cat release; rm release").success().stdout);
    let build = r#"mkdir dist; for kind in tar.gz zip debug; do echo $kind > dist/app-1.4.$kind; done
        echo '{"bomFormat": "CycloneDX"}' > sbom.json; echo '{"buildDefinition": {}}' > provenance.json"#;
    guide.shell(build).success();
    let node = log.url(0);
    let attest = format!("jurat attest sbom.json --key release.pub --node {node}");
    assert!(guide.shell(&attest).stderr.contains("ssh-add"));

    guide.follow("Attest the downloads");
    guide.follow("Verify a download");
    let verify =
        format!("jurat verify --strict --attestor release.vkey --council council.json --node {node}");
    let renamed =
        format!("cp dist/app-1.4.zip new.zip; cp dist/app-1.4.zip.jurat new.zip.jurat; {verify} new.zip");
    assert_eq!(guide.shell(&renamed).code, Some(1));

    let said = guide.follow("Add provenance and a bill of materials");
    assert_eq!(said.matches(": trusted signer").count(), 4, "{said}");

    guide.follow("Withdraw (yank) a bad download");
    let by_provenance = format!("{verify} --receipts provenance --type https://slsa.dev/provenance/v1");
    let codes =
        ["zip", "tar.gz"].map(|kind| guide.shell(&format!("{by_provenance} dist/app-1.4.{kind}")).code);
    assert_eq!(codes, [Some(1), Some(0)]);

    // A key in the agent can join a federation too.
    let admin = path(&log.members()[0].dir);
    let enrol = format!(
        "jurat federation enrol fed:node-1 --key release.vkey --node {node}
         jurat federation add-attestors release.enrol --key {admin}"
    );
    guide.shell(&enrol).success();

    assert!(guide.follow("If the key is stolen").contains("app-1.4.tar.gz  "));
    assert!(guide.shell(&attest).stderr.contains("revoked"));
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
