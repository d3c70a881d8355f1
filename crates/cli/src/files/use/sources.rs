//! The places that `jurat use` is given. They are read side by side, so that one silent node doesn't hold it up.

use std::{collections::BTreeSet, ffi::OsString, path::Path, sync::mpsc, thread, time::Instant};

use jurat_attest::nodes::nodes_in;
use jurat_client::{Lapse, Request, is_url};
use jurat_config::layout;
use jurat_council::CouncilHistory;
use jurat_text::Command;
use jurat_verify::source::GRACE;

use super::forget;
use crate::{
    Failure,
    shared::{
        client::Client,
        context::Context,
        defaults::Defaults,
        files,
        history::{TypedNetwork, check_network, read_pinned_history},
        node_dir::NodeDir,
    },
};

pub(super) struct Sources {
    /// The places in the user's order. A node that can't be reached has the history of one that has answered.
    pub(super) sources: Vec<Source>,
    pub(super) notes: Vec<String>,
}

impl Sources {
    pub(super) fn read(
        context: &Context,
        typed: &[OsString],
        network: Option<TypedNetwork>,
        config: &Path,
    ) -> Result<Self, Failure> {
        let results = read_side_by_side(typed, network, config)?;
        let answered =
            results.iter().flatten().find(|source| source.url.is_some()).map(|source| source.history.clone());

        let mut all = Self { sources: Vec::new(), notes: Vec::new() };
        for (place, result) in typed.iter().zip(results) {
            match (result, url_in(place), &answered) {
                (Err(reason), Some(url), Some(history)) if reason.is_inconclusive() => {
                    context.client(url, GRACE)?.servers().set_lapse(0, Some(Lapse::Failed));
                    all.notes.push(format!("{url} is remembered, but was not checked: {reason}"));
                    all.sources.push(Source {
                        history: history.clone(),
                        url: Some(url.into()),
                        federation: None,
                    });
                }
                (result, ..) => all.sources.push(result?),
            }
        }
        if let ([place], [source]) = (typed, &all.sources[..]) {
            all.notes.extend(offer_members(Path::new(place), source));
        }
        Ok(all)
    }
}

/// Offers the other members' URLs to a user who names one node, since only they can contradict it. The history has those of
/// newcomers, and a member's policy those of the founders too.
fn offer_members(place: &Path, Source { history, url, .. }: &Source) -> Option<String> {
    let own = url.as_deref().filter(|own| !own.contains(',') && history.council().size() > 1)?;
    let policy =
        NodeDir::at(place).and_then(|dir| files::read_policy(&layout::POLICY.path(&dir.config)).ok());
    let in_history =
        history.members_of(history.epoch()).filter_map(|seat| Some(seat.http.as_ref()?.as_str()));
    let mut others: BTreeSet<&str> = policy.iter().flat_map(nodes_in).chain(in_history).collect();
    others.retain(|other| other.trim_end_matches('/') != own.trim_end_matches('/'));

    let urls = [own].into_iter().chain(others.iter().copied());
    let command = urls.fold(Command::new("jurat use"), |command, url| command.operand(url, "URL"));
    (!others.is_empty())
        .then(|| format!("to have this node compared with other members, name them too:{}", command.line()))
}

fn url_in(typed: &OsString) -> Option<&str> {
    typed.to_str().filter(|text| is_url(text))
}

/// Returns true if a server runs at a URL, and refuses the path or the password.
fn is_mistyped(url: &str) -> bool {
    let status = || {
        Some(
            crate::runtime()
                .ok()?
                .block_on(Client::new(url, GRACE).ok()?.send(Request::get("/api/v1/council")))
                .ok()?
                .status,
        )
    };
    status().is_some_and(|status| matches!(status.as_u16(), 401 | 403 | 404))
}

/// Returns the result of each place. Fails if a URL is mistyped, which no other node makes up for.
fn read_side_by_side(
    typed: &[OsString],
    network: Option<TypedNetwork>,
    config: &Path,
) -> Result<Vec<Result<Source, Failure>>, Failure> {
    let (sender, answers) = mpsc::channel();
    let mut results = Vec::new();
    for (number, place) in typed.iter().cloned().enumerate() {
        if let Some(known) = Source::in_files(Path::new(&place)) {
            check_network(&known.history, Path::new(&place), network)?;
            results.push(Ok(known));
        } else if url_in(&place).is_some() {
            results.push(Err(Failure::unreachable("it didn't answer in time")));
        } else {
            results.push(Source::read(&place, network, config));
            continue;
        }
        let sender = sender.clone();
        let config = config.to_owned();
        let read = move || {
            let result = match Source::read(&place, network, &config) {
                Err(failure) if url_in(&place).is_some_and(is_mistyped) => Err(failure),
                result => Ok(result),
            };
            sender.send((number, result)).is_ok()
        };
        if thread::Builder::new().spawn(read.clone()).is_err() {
            read();
        }
    }
    drop(sender);

    let mut deadline: Option<Instant> = None;
    loop {
        let answer = match deadline {
            Some(deadline) => answers.recv_timeout(deadline.saturating_duration_since(Instant::now())).ok(),
            None => answers.recv().ok(),
        };
        let Some((number, result)) = answer else { return Ok(results) };
        results[number] = result?;
        if results[number].is_ok() {
            deadline.get_or_insert_with(|| Instant::now() + GRACE);
        }
    }
}

/// A place that the user named, with the facts that were learned there.
pub(super) struct Source {
    pub(super) history: CouncilHistory,
    pub(super) url: Option<String>,
    pub(super) federation: Option<String>,
}

impl Source {
    /// Reads a member's directory without asking its node, which may be frozen.
    fn in_files(path: &Path) -> Option<Self> {
        let dir = NodeDir::at(path)?;
        Some(Self { history: dir.history()?, url: Some(dir.url()), federation: dir.federation(None) })
    }

    fn read(typed: &OsString, network: Option<TypedNetwork>, config: &Path) -> Result<Self, Failure> {
        let Some(dir) = NodeDir::at(Path::new(typed)) else {
            let url = url_in(typed).map(Into::into);
            if url.is_none() && !Path::new(typed).exists() {
                let known = Defaults::read_if_present(config)?;
                let pinned =
                    forget::find_log(typed, &known)?.and_then(|place| known.pins[place].council.as_ref());
                let advice = "name a URL that begins with https:// or http://, a node's directory, council.json, or a pinned log";
                let file = pinned.ok_or_else(|| Failure::Usage(advice.into()))?;
                return Ok(Self { history: read_pinned_history(file, network)?, url, federation: None });
            }
            return Ok(Self { history: read_pinned_history(typed, network)?, url, federation: None });
        };

        // A follower has no history beside its configuration.
        let url = dir.url();
        let place = if dir.history().is_some() { typed.as_os_str() } else { url.as_ref() };
        let history = read_pinned_history(place, network)?;
        Ok(Self { history, federation: dir.federation(Some(&url)), url: Some(url) })
    }
}
