//! The files in which the founders of a council describe themselves to each other. The request in base64, which
//! the founder's keys have signed, is authoritative, and the fields beside it must match it.

use std::path::{Path, PathBuf};

use data_encoding::BASE64;
use jurat_client::time::{parse_rfc3339, rfc3339_seconds};
use jurat_council::{CouncilChange, Founder, MemberName};
use jurat_engine::unix_millis;
use jurat_log::{Origin, UnixMillis, UnixSeconds};
use serde::{Deserialize, Serialize};

use super::reachable;
use crate::{
    Failure,
    shared::{files, node_dir::NodeDir, output::Output},
};

const MAX_BYTES: usize = 16 << 10;

/// The format of the file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct MemberDocument {
    name: String,
    /// The origin of the log that the founders want to keep.
    origin: String,
    peer: String,
    http: String,
    /// Time until which a council can be founded with the file.
    expires: String,
    request: String,
}

impl MemberDocument {
    fn new(founder: &Founder) -> Self {
        let described = founder.description();
        Self {
            name: described.name.to_string(),
            origin: founder.origin().to_string(),
            peer: described.peer.to_string(),
            http: described.http.to_string(),
            expires: rfc3339_seconds(founder.until().value()),
            request: BASE64.encode(&founder.request().encode()),
        }
    }
}

/// A verified member file.
#[derive(Debug, Clone)]
pub(super) struct MemberFile {
    pub(super) path: PathBuf,
    pub(super) founder: Founder,
}

impl MemberFile {
    pub(super) fn name(&self) -> &MemberName {
        &self.founder.description().name
    }

    /// Returns true for the same file under the same name in another directory.
    fn is_same_elsewhere(&self, other: &Self) -> bool {
        self.founder == other.founder
            && self.path != other.path
            && self.path.file_name() == other.path.file_name()
    }

    /// Returns the reason why the two can't be in one council, if there is one.
    fn conflict(&self, earlier: &Self) -> Option<String> {
        let (path, other) = (self.path.display(), earlier.path.display());
        let (own, others) = (self.founder.description(), earlier.founder.description());
        if self.founder.origin() != earlier.founder.origin() {
            let (origin, others) = (self.founder.origin(), earlier.founder.origin());
            return Some(format!(
                "{path} is for the log {origin}, and {other} for {others}: all founders give 'jurat council \
                 prepare' the same --origin"
            ));
        }
        if self.founder == earlier.founder {
            return Some(format!("{path} is a copy of {other}: give each member's file once"));
        }
        if own.name == others.name {
            return Some(format!(
                "{path} and {other} are both of {}: keep the one that it sent last, or if these are two \
                 organisations, one of them must choose another --name",
                own.name
            ));
        }
        if own.keys() == others.keys() {
            return Some(format!(
                "{path} and {other} have the same keys: each member makes its own with 'jurat council prepare'"
            ));
        }
        (own.peer == others.peer)
            .then(|| format!("{path} and {other} give the same address {}: one of them is wrong", own.peer))
    }
}

/// The treatment of expired member files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Expiry {
    Enforced,
    Ignored,
}

/// Reads the files of several founders, sorted by name. All faults are reported at once, since each new file
/// has to come from another organisation.
pub(super) fn read_all(
    paths: &[PathBuf],
    expiry: Expiry,
    output: Output,
) -> Result<Vec<MemberFile>, Failure> {
    let (mut all, mut wrong) = (Vec::<MemberFile>::new(), 0);
    for path in paths {
        let file = read(path, expiry);
        // A founder's own file is in its node's directory, and often also among those that it has collected.
        if file.as_ref().is_ok_and(|file| all.iter().any(|earlier| file.is_same_elsewhere(earlier))) {
            continue;
        }
        let file = file.and_then(|file| match all.iter().find_map(|earlier| file.conflict(earlier)) {
            Some(conflict) => Err(conflict),
            None => Ok(file),
        });
        match file {
            Ok(file) => all.push(file),
            Err(message) => {
                output.complain(&message);
                wrong += 1;
            }
        }
    }
    if wrong > 0 {
        return Err(Failure::Malformed(format!("{wrong} of {} member files can't be used", paths.len())));
    }
    all.sort_by(|one, other| one.name().cmp(other.name()));
    Ok(all)
}

/// Reads the member file in a founder's directory, even if it has expired.
pub(super) fn read_own(node: &NodeDir) -> Option<MemberFile> {
    read(&node.path.join(format!("{}.member", node.config.name)), Expiry::Ignored).ok()
}

fn read(path: &Path, expiry: Expiry) -> Result<MemberFile, String> {
    let json = files::read_text(path, MAX_BYTES, "member file").map_err(|error| error.to_string())?;
    let shown = path.display();
    let not_one = |error: &dyn std::fmt::Display| {
        format!(
            "{shown} is not a member file as 'jurat council prepare' writes it: {error}; ask for it again"
        )
    };
    let document: MemberDocument = serde_json::from_slice(&json).map_err(|error| not_one(&error))?;
    let changed = || format!("{shown} was changed after {} signed it: ask for the original", document.name);
    let request = BASE64.decode(document.request.as_bytes()).map_err(|_| changed())?;
    let request = CouncilChange::decode(&request).map_err(|_| changed())?;
    let origin = Origin::new(document.origin.as_str()).map_err(|_| changed())?;
    let until = parse_rfc3339(&document.expires).map(|millis| UnixSeconds::from(UnixMillis(millis)));
    let founder = Founder::new(origin, until.ok_or_else(changed)?, &request).map_err(|_| changed())?;
    if MemberDocument::new(&founder) != document {
        return Err(changed());
    }
    // Another organisation's program wrote the addresses, and they go into this node's configuration and policy.
    reachable::check(&document.peer, &document.http)
        .map_err(|error| format!("{shown}: {error}; ask {} for a new file", document.name))?;
    if expiry == Expiry::Enforced && founder.until() < UnixSeconds::from(UnixMillis(unix_millis())) {
        let MemberDocument { name, expires, .. } = document;
        return Err(format!(
            "{shown} expired at {expires}: ask {name} to run 'jurat council prepare' again, which keeps its keys; \
             if the council already runs, give 'jurat council accept' its words with --network"
        ));
    }
    Ok(MemberFile { path: path.to_owned(), founder })
}

pub(super) fn write(path: &Path, founder: &Founder) -> Result<(), Failure> {
    let json = serde_json::to_string_pretty(&MemberDocument::new(founder)).map_err(Failure::internal)? + "\n";
    Ok(files::write_whole(path, json.as_bytes())?)
}
