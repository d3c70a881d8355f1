//! The findings about a backup.

use std::path::Path;

use jurat_api::{Urgency, counts};
use jurat_config::Restored;
use jurat_text::Command;
use zeroize::Zeroizing;

use super::Finding;
use crate::{
    Failure,
    node::{
        backup::{self, Examined, KeyState},
        council::{DryRun, rehearse},
    },
    shared::output::Output,
};

const BACK_UP: &str =
    "make a new backup while the node has its data, and check its copy with 'jurat log fsck'";
const PERMANENT: &str = "no new backup brings back what the node has lost. A log without every decision needs a new origin \
    to grow or to change its key: docs/recovery.md, \"A new origin\"";

/// Checks that a backup can restore its node.
pub(super) fn all(
    dir: &Path,
    mark: &Restored,
    passphrase: Option<&Zeroizing<Vec<u8>>>,
    output: Output,
) -> Vec<Finding> {
    let time = &mark.time;
    let examined = match backup::examine(dir, passphrase.map(|passphrase| passphrase.as_slice()), None) {
        Ok(examined) => examined,
        Err(failure) => {
            let found = format!("this backup of {time} may not restore its node: {}", failure.message());
            let first = if passphrase.is_some() { "check the passphrase, or " } else { "" };
            return vec![Finding::wrong(
                "backup",
                found,
                format!("{first}make a new one with 'jurat backup'"),
            )];
        }
    };
    let Examined { name, key, log, .. } = &examined;

    let mut findings = vec![if backup::is_in_place_of_node(dir, mark) {
        let found = format!("{name} is restored from a backup of {time}, and doesn't start yet");
        Finding::wrong(
            "backup",
            found,
            format!(
                "read docs/recovery.md, and run:{}",
                Command::new("jurat council rejoin").placeholder("DIR").line()
            ),
        )
    } else {
        let sound = "its files are sound, and a copy starts after 'jurat council rejoin'";
        Finding::ok("backup", format!("this is a backup of {name} as of {time}: {sound}"))
    }];
    findings.push(match key {
        KeyState::Plain => Urgency::Note
            .of(
                "key",
                "it is not sealed, so whoever has the backup can act as the node",
                format!("seal it with:{}", Command::new("jurat passphrase").placeholder("DIR").line()),
            )
            .into(),
        KeyState::Opened => Finding::ok("key", "it is sealed, and this passphrase opens it"),
        KeyState::Unopened => Finding::warning(
            "key",
            "the backup's key is sealed, and was not opened",
            "give --passphrase-file to check it",
        ),
    });
    findings.extend(log.map(|log| {
        match log.size {
            0 => Urgency::Note
                .of("log", "it has no entries, so it restores the log only with --reach", "make a new backup")
                .into(),
            size => Finding::ok("log", format!("{} sound", counts::counted(size, "entry is", "entries are"))),
        }
    }));
    let doubts = examined.doubts().into_iter();
    findings.extend(doubts.map(|(check, found)| Finding::warning(check, found, "make a new backup")));
    findings.extend(of_restore(rehearse(dir, &examined, output)));
    findings
}

/// Returns the finding about a solo log's restoration from the backup and its published copy.
fn of_restore(rehearsal: Result<Option<DryRun>, Failure>) -> Option<Finding> {
    let unknown = |reason: &str| {
        let found = format!("the entries since this backup were not checked: {reason}");
        Finding::warning(
            "restore",
            found,
            "repeat this once that has changed, on a machine that can read the copy",
        )
    };
    Some(match rehearsal {
        Ok(None) => return None,
        Ok(Some(DryRun::Whole(found))) => Finding::ok("restore", found),
        Ok(Some(DryRun::Damaged(found))) => {
            Finding::wrong("restore", found, "check the node's copy with 'jurat log fsck'")
        }
        // An alarm that nobody can end would hide the next one.
        Ok(Some(DryRun::LostEarlier(found))) => Urgency::Note.of("restore", found, PERMANENT).into(),
        Ok(Some(DryRun::Incomplete(found))) => Finding::wrong("restore", found, BACK_UP),
        Ok(Some(DryRun::Lossy(reason))) => {
            Finding::wrong("restore", format!("not every entry would return: {reason}"), BACK_UP)
        }
        Ok(Some(DryRun::Unknown(reason))) => unknown(&reason),
        Err(failure) => unknown(failure.message()),
    })
}
