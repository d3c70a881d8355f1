//! Attestations with other people's tools: OpenSSH's agent, the Library of Congress's `bagit`, and `strace` for a
//! disk without hard links.

use std::{
    env, fs,
    process::{Command, Stdio},
};

use jurat_tests::{Council, Process, binary, finish, until_true};

use super::skipped;

const MANUAL: &str = include_str!("../../../docs/attesting.md");

/// Starts a council if a shell command finds the tool.
fn council_with(tool: &str, probe: &str) -> Option<Council> {
    if !Command::new("sh").args(["-c", probe]).output().is_ok_and(|output| output.status.success()) {
        skipped(tool);
        return None;
    }
    let council = Council::start();
    fs::copy(council.policy_path(), council.dir().join("council.policy")).unwrap();
    fs::write(council.dir().join("council.json"), council.http(0).get("/api/v1/council").unwrap().body)
        .unwrap();
    Some(council)
}

/// Runs a script in the council's directory, where `agent` is the socket of the test's own ssh-agent.
fn run(council: &Council, script: &str) -> String {
    let path = format!("{}:{}", binary().parent().unwrap().display(), env::var("PATH").unwrap());
    let mut shell = Command::new("sh");
    shell.args(["-ec", script]).current_dir(council.dir()).env("PATH", path).env("JURAT_CONFIG", "/dev/null");
    shell.env("JURAT_NODE", council.url(0)).env("SSH_AUTH_SOCK", council.dir().join("agent"));
    finish(shell).success().stdout.clone()
}

#[test]
fn the_release_recipe_of_the_manual_works() {
    let Some(council) = council_with("ssh-agent", "command -v ssh-agent && command -v sha256sum") else {
        return;
    };
    let socket = council.dir().join("agent");
    let _agent =
        Process(Command::new("ssh-agent").arg("-Da").arg(&socket).stdout(Stdio::null()).spawn().unwrap());
    until_true("the agent to listen", || socket.exists());

    let said = run(
        &council,
        "mkdir dist; echo app > dist/app.tar.gz; echo zipped > dist/app.zip; echo symbols > dist/app.debug
         echo '{\"bomFormat\": \"CycloneDX\"}' > sbom.json; echo '{\"buildDefinition\": {}}' > provenance.json
         ssh-keygen -q -t ed25519 -N '' -C ci -f release
         jurat attest sbom.json --key release.pub 2>&1 || true",
    );
    assert!(said.contains("ssh-add"), "{said}");

    let section = MANUAL.split_once("## A release job").unwrap().1;
    let recipe = section.split_once("```sh\n").unwrap().1.split_once("```").unwrap().0;
    let said = run(&council, &format!("RELEASE_KEY=$(cat release); rm release\n{recipe}"));
    assert_eq!(said.matches(": valid").count(), 4, "{said}");

    // The same key joins a federation, takes a download back, and revokes itself.
    let admin = jurat_tests::path(&council.members()[0].dir);
    run(
        &council,
        &format!(
            "jurat federation enrol fed:node-1 --key release.vkey; jurat federation add-attestors release.enrol --key {admin}
             jurat withdraw receipts/app.zip.jurat --reason broken --key release.vkey
             jurat revoke --key release.vkey --sign-only revocation; jurat operation submit revocation"
        ),
    );
    assert!(run(&council, "jurat attest sbom.json --key release.vkey 2>&1 || true").contains("revoked"));
}

#[test]
fn an_attested_bag_and_a_pack_are_valid_bags() {
    let Some(council) = council_with("Python's bagit", "python3 -c 'import bagit'") else { return };
    run(
        &council,
        "mkdir bag; echo a > 'bag/caf\u{e9} 100%.txt'; python3 -m bagit bag; jurat keygen --name ana -o ana.key
         jurat attest --manifest bag --key ana.key; python3 -m bagit --validate bag
         jurat pack bag; jurat verify bag evidence.zip --pack --policy council.policy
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
         for content in one two; do echo $content > photo; jurat verify photo --policy council.policy; done",
    );
}
