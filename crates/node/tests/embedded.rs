//! A node inside an application obeys its directory, as `jurat run` does.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{fs, path::Path, process::Command};

use jurat_config::Config;
use jurat_council::RulesVersion;
use jurat_server::{RunError, run_dir};
use tokio::sync::watch;

/// Runs a command that creates the node `name`, and lets the system choose that node's ports.
fn create(home: &Path, name: &str, arguments: &str) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_jurat"));
    let output =
        command.args(arguments.split(' ')).current_dir(home).env_clear().env("HOME", home).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let path = home.join(name).join("node.toml");
    let text = fs::read_to_string(&path).unwrap();
    let lines =
        text.lines().map(|line| if line.starts_with("listen =") { "listen = '127.0.0.1:0'" } else { line });
    fs::write(path, lines.collect::<Vec<_>>().join("\n")).unwrap();
}

async fn start_and_stop(dir: &Path) -> Result<(), RunError> {
    let (stop, stopped) = watch::channel(false);
    run_dir(dir, None, stopped, |_| _ = stop.send(true)).await
}

#[tokio::test]
async fn a_solo_log_restarts_but_not_without_its_data() {
    let home = tempfile::tempdir().unwrap();
    create(home.path(), "log", "init log --name test --origin localhost/test");
    let dir = home.path().join("log");
    start_and_stop(&dir).await.unwrap();
    start_and_stop(&dir).await.unwrap();

    fs::remove_dir_all(dir.join("data")).unwrap();
    let refusal = start_and_stop(&dir).await.unwrap_err().to_string();
    assert!(refusal.contains("has no data"), "{refusal}");
}

#[test]
fn the_recommended_genesis_has_the_rules_of_init() {
    let home = tempfile::tempdir().unwrap();
    create(home.path(), "log", "init log --name test --origin localhost/test");
    let of_init = Config::read(&home.path().join("log")).unwrap().read_genesis().unwrap();
    assert_eq!(of_init.rules_version(), RulesVersion::LATEST);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_has_the_mail_that_a_plain_follower_lacks() {
    let home = tempfile::tempdir().unwrap();
    create(home.path(), "log", "init log --name test --origin localhost/test");
    let (stop, stopped) = watch::channel(false);
    let (ready, listening) = tokio::sync::oneshot::channel();
    let log = tokio::spawn(run_dir(home.path().join("log"), None, stopped, |at| _ = ready.send(at.http)));
    let follow = format!("--follow http://{} --council log/genesis.json", listening.await.unwrap());

    for (name, flag, has_mail) in [("plain", "", false), ("guest", " --guest", true)] {
        create(home.path(), name, &format!("init {name} --name {name} {follow}{flag}"));
        let dir = home.path().join(name);
        let socket = jurat_mail_node::owner_socket(&dir.join("data"));
        let (stop, stopped) = watch::channel(false);
        let ready = |_| {
            assert_eq!(socket.exists(), has_mail, "{name}");
            stop.send(true).unwrap();
        };
        run_dir(dir, None, stopped, ready).await.unwrap();
    }
    stop.send(true).unwrap();
    log.await.unwrap().unwrap();
}
