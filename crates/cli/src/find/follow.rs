//! `jurat find KEY --follow`: a monitor that reads every entry, so that no source can leave one out.

use std::{
    env,
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use jurat_crypto::{Digest, VerifyingKey};
use jurat_log::{
    MAX_NOTE_BYTES, UnixMillis,
    internal::{Redaction, fingerprint},
};
use jurat_verify::{
    Anchor, Sighting,
    internal::{Lookup, each_entry},
};
use serde::{Deserialize, Serialize};

use super::{Arguments, redacted, row::Row};
use crate::{
    Failure, files,
    history::read_history,
    log_source::source,
    names,
    operation_arguments::now,
    output::Output,
    signers::{self, checkpoint},
};

/// Time between two looks at the log.
const POLL: Duration = Duration::from_secs(2);
/// Time after which a warning that still applies is repeated.
const REMIND_AFTER: Duration = Duration::from_hours(1);
/// Number of entries after which a long pass saves its position.
const SAVE_EVERY: u64 = 1 << 17;

/// The saved progress of a monitor.
#[derive(Serialize, Deserialize)]
struct Position {
    fingerprint: String,
    /// The network whose members signed, if a council's history was used.
    network: Option<String>,
    /// The latest signed checkpoint. Every later one must extend it, and it is evidence if one doesn't.
    checkpoint: String,
    /// Index of the first unread entry.
    next: u64,
}

struct Monitor<'a> {
    key: &'a VerifyingKey,
    place: &'a OsStr,
    anchor: Anchor,
    /// The file of the position. By default it is known only once the log has named its origin.
    path: Option<PathBuf>,
    output: Output,
}

/// Prints everything that a key signs, until the process is interrupted or the log proves false.
pub(super) fn run(
    arguments: &Arguments,
    place: &OsStr,
    key: &VerifyingKey,
    output: Output,
) -> Result<(), Failure> {
    let anchor = match arguments.anchor(place)? {
        Some(anchor) => anchor,
        None => {
            let history = read_history(place)?;
            let network = history.genesis().network();
            output
                .complain(&format!("trusting network {network}, which the source names; --council pins one"));
            history.into()
        }
    };
    let mut monitor = Monitor { key, place, anchor, path: arguments.position.clone(), output };

    let mut reported: Vec<String> = Vec::new();
    let mut reminded = Instant::now();
    loop {
        if reminded.elapsed() > REMIND_AFTER {
            reported.clear();
            reminded = Instant::now();
        }

        let warnings = match monitor.poll() {
            Err(Failure::Unreachable(reason)) => vec![format!("{reason}; trying again")],
            warnings => warnings?,
        };
        output.written()?;
        for warning in warnings.iter().filter(|warning| !reported.contains(*warning)) {
            output.complain(warning);
        }
        reported = warnings;
        thread::sleep(POLL);
    }
}

impl Monitor<'_> {
    /// Prints the key's new entries. Returns the warnings that apply at present.
    fn poll(&mut self) -> Result<Vec<String>, Failure> {
        signers::update(&mut self.anchor, self.place)?;
        let mut lookup = Lookup::of_log(source(self.place)?, Some(&self.anchor))?;
        let path = self.path(&lookup)?;
        let mut position = Position {
            fingerprint: fingerprint(self.key),
            network: self.anchor.network(),
            checkpoint: lookup.log.note.to_string(),
            next: 0,
        };
        if path.exists() {
            position.resume(&path, &lookup)?;
        }

        let size = lookup.size();
        if position.next < size {
            // A place that can't be written is better found before the pass than after it.
            position.save(&path, self.output)?;
            let scanned = each_entry(&mut lookup.log, position.next, |index, entry| {
                match Sighting::of(self.key, index, entry) {
                    Some(Sighting::Statement(statement)) => {
                        Row::of_entry(index, statement.attestation()).print(self.output);
                    }
                    Some(Sighting::Operation(_)) => self.output.complain(&format!(
                        "the key signed a registry operation: see 'jurat log entry {index}'"
                    )),
                    Some(_) => {
                        if let Some(redaction) = Redaction::decode(entry) {
                            redacted::report(&redaction, true, self.output);
                        }
                    }
                    None => {}
                }
                position.next = index + 1;
                if position.next.is_multiple_of(SAVE_EVERY) {
                    position.save(&path, self.output)
                } else {
                    Ok(())
                }
            });
            scanned.and(position.save(&path, self.output))?;
        }

        let revocation = lookup.key(self.key).and_then(|record| record.answer.revocation_in_words());
        let undated = lookup
            .as_of()
            .is_none()
            .then(|| "this policy proves no time, so a stale checkpoint goes unnoticed".into());
        let warnings = [
            lookup.staleness(UnixMillis(now().0)),
            undated,
            revocation.map(|words| format!("the key was {words}")),
        ];
        Ok(warnings.into_iter().flatten().collect())
    }

    /// Returns the file of the position. The default is the same for all sources of a log.
    fn path(&mut self, lookup: &Lookup) -> Result<PathBuf, Failure> {
        if let Some(path) = &self.path {
            return Ok(path.clone());
        }
        let state = env::var_os("XDG_STATE_HOME").filter(|value| !value.is_empty()).map(PathBuf::from);
        let folder =
            state.or_else(|| Some(env::home_dir()?.join(".local/state"))).map(|state| state.join("jurat"));
        let folder = folder.filter(|folder| fs::create_dir_all(folder).is_ok()).ok_or_else(|| {
            Failure::Usage("there is no directory for the position: give --position FILE".into())
        })?;

        let name =
            Digest::of_parts(&[self.key.as_bytes(), lookup.log.checkpoint.origin().as_str().as_bytes()]);
        let path = folder.join(format!("{name}.position"));
        self.output
            .complain(&format!("the position is kept in {}; remove it to start over", names::shown(&path)));
        Ok(self.path.insert(path).clone())
    }
}

impl Position {
    /// Continues from a saved position, if the log extends the checkpoint in it.
    fn resume(&mut self, path: &Path, lookup: &Lookup) -> Result<(), Failure> {
        let shown = names::shown(path);
        let foreign = || Failure::Usage(format!("{shown} is not a position of this key in this log"));
        let saved = files::read_up_to(path, 2 * MAX_NOTE_BYTES, "position")?;
        let saved: Self = serde_json::from_slice(&saved).map_err(|_| foreign())?;
        let known = checkpoint(&saved.checkpoint).ok_or_else(foreign)?;
        let size = known.size().value();
        if saved.fingerprint != self.fingerprint
            || known.origin() != lookup.log.checkpoint.origin()
            || saved.next > size
        {
            return Err(foreign());
        }

        if saved.network.as_ref().zip(self.network.as_ref()).is_some_and(|(saved, present)| saved != present)
        {
            return Err(Failure::False(format!(
                "the log belongs to another network than the one in {shown}"
            )));
        }
        if lookup.size() < size {
            return Err(Failure::Unreachable(format!(
                "the checkpoint is stale: it has {} entries, and {size} were seen already",
                lookup.size()
            )));
        }
        let advice = |message| format!("{message}; the earlier checkpoint is in {shown}");
        lookup.log.confirm(&known).map_err(|failure| failure.map(advice))?;
        self.next = saved.next;
        self.network = self.network.take().or(saved.network);
        Ok(())
    }

    /// Saves the position once the output is safe: after a crash an entry may be shown twice, but none is skipped.
    fn save(&self, path: &Path, output: Output) -> Result<(), Failure> {
        output.stored()?;
        files::write_whole(path, &serde_json::to_vec(self).map_err(Failure::unreachable)?)
    }
}
