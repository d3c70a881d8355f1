//! `jurat find --similar`: the signed photos that a copy resembles. The copy and its hash stay on this machine.

mod originals;
mod words;

use std::{
    cmp::Reverse,
    collections::BTreeSet,
    ffi::{OsStr, OsString},
    path::Path,
    time::SystemTime,
};

use jurat_attest::internal::{format_of, read_picture};
use jurat_client::internal::{Servers, without_passwords};
use jurat_photo::{CLOSE_DISTANCE, Format, Picture, Search};
use jurat_verify::{
    Anchor, Verifier,
    internal::{PhotoSource, Searched, SignedPhoto},
};

use self::{
    originals::{Compared, Originals},
    words::Resemblance,
};
use super::Arguments;
use crate::{
    Failure, names,
    shared::{history::read_pinned_history, log_source, output::Output},
};

const NEVER_A_YES: &str = "A resemblance does not verify this copy: small edits escape, and a second shot of one scene \
    resembles it too. Only the signed bytes verify.";

const ADMITTED: &str =
    "you trust no signer, so the seated and admitted federations are searched; --attestor names a key";

/// A proven photo whose hash is near that of the copy.
struct Hit {
    signed: SignedPhoto,
    distance: u32,
}

/// The results from all sources.
#[derive(Default)]
struct Hits {
    all: Vec<Hit>,
    /// Number of photos in the longest lists of each log.
    searched: usize,
    /// Number of further candidates at the source that has the most.
    left_out: u64,
    /// Number of candidates whose entries or signers were not proven.
    unproven: usize,
    has_answer: bool,
}

/// Returns the advice for a file that nobody is known to have signed, if it is a picture that can be searched.
pub(crate) fn advice(file: &Path) -> Option<String> {
    let name = names::shown(file);
    let is_searchable = format_of(file).is_some_and(Format::is_supported);
    is_searchable.then(|| {
        format!("if {name} is a copy of a signed photo, 'jurat find --similar {name}' may find that")
    })
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let copy = Path::new(&arguments.what);
    let originals = Originals::new(&arguments.files_from)?;
    let picture = Picture::decode(&read_picture(copy)?);
    let picture =
        picture.map_err(|error| Failure::Unreachable(format!("{}: {error}", names::shown(copy))))?;
    let mut search = Search::new(&picture);
    if search.is_plain() {
        let copy = names::shown(copy);
        return Err(Failure::False(format!(
            "{copy} has too little detail to search by, which proves nothing"
        )));
    }

    let hits = search_all(arguments, &mut search, output)?;
    if hits.left_out > 0 {
        output.complain(&format!(
            "{} more look-alikes were not checked; --attestor narrows the search",
            hits.left_out
        ));
    }

    if hits.unproven > 0 {
        output.complain(&format!(
            "candidates that were left out, because they are not certified yet or their signers are not proven: {}",
            hits.unproven
        ));
    }

    let mut found = Vec::new();
    let mut distant = 0;
    let mut origins = BTreeSet::new();
    for Hit { signed, distance } in earliest(hits.all) {
        let compared = originals.compare(&signed, &mut search);
        if let Compared::Unavailable { origin, .. } = &compared {
            origins.extend(origin.clone());
        }
        match compared {
            Compared::Differs => {}
            // At this distance, one search in a large log meets several unrelated photos.
            Compared::Unavailable { .. } if distance > CLOSE_DISTANCE => distant += 1,
            compared => found.push(Resemblance::new(&signed, distance, &compared)),
        }
    }

    for resemblance in found.iter().take(arguments.limit) {
        output.result(resemblance, || resemblance.describe(copy));
    }
    if !found.is_empty() {
        output.say(NEVER_A_YES);
    }
    if found.len() > arguments.limit {
        output.complain(&format!("the list stops at the oldest {}; raise --limit for more", arguments.limit));
    }
    if distant > 0 {
        output.complain(&format!(
            "more distant candidates, which are shown only after a comparison: {distant}"
        ));
    }
    if !origins.is_empty() {
        let flags: String = origins.iter().map(|origin| format!(" --files-from {origin}")).collect();
        output.complain(&format!("to compare, add{flags}; that server then learns which photo you look at"));
    } else if distant > 0 {
        output.complain("to compare, add --files-from DIR, with a directory that has the signed files");
    }

    if found.is_empty() {
        return Err(Failure::False(format!(
            "no resemblance found (photos searched: {}), which proves nothing: a tight crop or a heavy edit escapes the \
             search, and a source can leave photos out",
            hits.searched
        )));
    }
    Ok(())
}

/// Searches each source of each log. A source can hide a photo, but can't forge one.
fn search_all(arguments: &Arguments, search: &mut Search, output: Output) -> Result<Hits, Failure> {
    let offered = || -> Result<Anchor, Failure> {
        let Some(log) = &arguments.log else {
            return Ok(read_pinned_history(arguments.node.as_deref().unwrap_or_default(), None)?.into());
        };
        let history = log_source::source(log)?.get("api/v1/council", jurat_member::MAX_HISTORY_BYTES)?;
        Anchor::parse(
            history
                .ok_or_else(|| Failure::Usage("the log has no history: give --council or --policy".into()))?,
        )
    };

    let mut hits = Hits::default();
    let mut failures = Vec::new();
    let logs = arguments.reader.searched_logs(arguments.log.is_some(), offered)?;
    for (verifier, remembered) in logs {
        if !verifier.trusts_anybody() {
            crate::shared::network::tell_once(ADMITTED);
        }
        let places: Vec<OsString> = match (&arguments.log, remembered.or_else(|| arguments.node.clone())) {
            (Some(log), _) => vec![log.clone()],
            (None, nodes) => Servers::parse(&nodes.unwrap_or_default())
                .map_err(Failure::Usage)?
                .named()
                .iter()
                .map(Into::into)
                .collect(),
        };

        let mut searched = 0;
        for place in places {
            match hits.add_from(&verifier, &place, arguments.log.is_some(), search) {
                Ok(count) => searched = searched.max(count),
                Err(failure) => {
                    let place = without_passwords(&place.to_string_lossy());
                    failures.push(failure.map(|reason| format!("can't search {place}: {reason}")));
                }
            }
        }
        hits.searched += searched;
    }

    let last = if hits.has_answer || !hits.all.is_empty() { None } else { failures.pop() };
    output.complain_of(failures.iter().map(ToString::to_string));
    last.map_or(Ok(hits), |failure| Err(Failure::unreachable(failure)))
}

impl Hits {
    /// Searches one source, and returns the number of photos in its lists.
    fn add_from(
        &mut self,
        verifier: &Verifier,
        place: &OsStr,
        may_replay: bool,
        search: &mut Search,
    ) -> Result<usize, Failure> {
        let mut source = PhotoSource::new(verifier.clone(), log_source::source(place)?, may_replay);
        let scanned = source.scan(&mut |rows| search.scan(rows));
        // The candidates of one source must not push out those of the next, even if it fails.
        let candidates = search.take_candidates();
        let count = scanned?;
        self.left_out = self.left_out.max(candidates.left_out);

        for candidate in candidates.kept {
            // Each source is asked about its own hits, since another may be behind, or leave the outcome open.
            if let Some(signed) = source.check(candidate.row, SystemTime::now())? {
                self.all.push(Hit { signed, distance: candidate.distance });
            } else {
                self.unproven += 1;
            }
        }
        self.has_answer = true;
        Ok(count)
    }
}

/// Returns each author's photo once, with its first statement and the newest answer, the earliest first.
fn earliest(mut hits: Vec<Hit>) -> Vec<Hit> {
    hits.sort_by_key(|Hit { signed, .. }| {
        (signed.origin.clone(), signed.statement.index(), !signed.is_settled(), Reverse(signed.log_size))
    });
    let mut seen = BTreeSet::new();
    hits.retain(|Hit { signed, .. }| {
        let federation = signed.author.as_ref().and_then(|author| author.federation.clone());
        let key = federation.is_none().then(|| *signed.statement.attestor().key().as_bytes());
        seen.insert((
            signed.origin.clone(),
            (federation, key, signed.searched == Searched::Trusted),
            signed.photo.original.digest,
            signed.photo.pdq,
        ))
    });

    // Within a log the index decides. Between logs, only the times can.
    let is_one_log = hits.iter().all(|hit| hit.signed.origin == hits[0].signed.origin);
    if !is_one_log {
        hits.sort_by_key(|hit| {
            let time = hit.signed.statement.no_later_than();
            (time.is_none(), time)
        });
    }
    hits
}
