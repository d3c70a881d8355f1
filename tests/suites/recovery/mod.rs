//! Recovery from a long journal, and from data that is lost, old or damaged.

mod backup;
mod former_data;
#[cfg(target_os = "linux")]
mod hung_disk;
mod long_journal;
mod members;
mod moved_files;
pub(crate) mod published;
mod second_disk;
mod solo;
#[cfg(target_os = "linux")]
mod unread_log;

use std::{fs, path::Path};

use jurat_tests::{Council, Finished, assert_files_are_listed, jurat_in, until};

/// Runs a command in the council's directory.
fn run(council: &Council, line: &str) -> Finished {
    jurat_in(council.dir(), line.split_whitespace())
}

#[track_caller]
fn assert_refused(council: &Council, line: &str, reason: &str) {
    let refused = run(council, line);
    assert!(refused.code != Some(0) && refused.stderr.contains(reason), "{refused:?}");
}

/// Attests a new file, and verifies its receipt with the policy of the first day.
fn attest(council: &Council, member: usize, name: &str) {
    if !council.dir().join("ana.key").exists() {
        run(council, "keygen --name ana.example -o ana.key").success();
    }
    fs::write(council.dir().join(name), name).unwrap();
    // A member that has just started may still show an old checkpoint, at which a writer sends nothing.
    let attested = until("a look-up at the member", || {
        let run = run(council, &format!("attest {name} --key ana.key --node {}", council.url(member)));
        if run.stderr.contains("can't look up") { Err(run.stderr) } else { Ok(run) }
    });
    attested.success();
    run(council, &format!("verify --any-signer {name} --policy council/policy")).success();
}

fn start(council: &Council, member: usize) {
    council.run(member);
    council.until_answers(member);
}

fn lose_disk(council: &Council, member: usize) {
    council.kill(member);
    fs::remove_dir_all(council.members()[member].dir.join("data")).unwrap();
}

/// Copies a directory, except for sockets.
pub(crate) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    fs::set_permissions(to, from.metadata().unwrap().permissions()).unwrap();
    for entry in fs::read_dir(from).unwrap().flatten() {
        if entry.path().is_dir() {
            copy(&entry.path(), &to.join(entry.file_name()));
        } else if entry.path().is_file() {
            fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}

/// Waits until all running nodes vote in this epoch, without any alarm.
fn until_epoch(council: &Council, epoch: usize) {
    for member in council.running() {
        until("the member to vote", || {
            council.check(member);
            let status = council.status(member).ok_or("no answer")?;
            let votes =
                status["epoch"] == epoch && status["role"] == "member" && status["alarms"][0].is_null();
            if votes { Ok(()) } else { Err(status.to_string()) }
        });
        assert_files_are_listed(&council.members()[member].dir);
    }
}
