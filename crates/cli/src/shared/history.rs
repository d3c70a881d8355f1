//! Sources of a council's history: a file, a node's directory, or a node.

pub(crate) mod anchor;
pub(crate) mod spoken_id;

use std::{ffi::OsStr, path::Path, time::Duration};

pub(crate) use jurat_attest::nodes::fetch_history;
use jurat_client::{is_url, without_passwords};
use jurat_council::{CouncilHistory, MAX_HISTORY_BYTES};
use jurat_text::names;
use jurat_verify::rules::parse_history;

pub(crate) use self::spoken_id::TypedNetwork;
use crate::{
    Failure,
    shared::{context::Context, files, node_dir::NodeDir},
};

const TIMEOUT: Duration = Duration::from_secs(10);

/// Reads and verifies a council's history: from a node's URL, from `council.json` or `genesis.json`, or from a
/// directory with one of them or with a published log. If the node of a directory is running, it is asked, since it knows more.
pub(crate) fn read_history(source: impl AsRef<OsStr>) -> Result<CouncilHistory, Failure> {
    let source = source.as_ref();
    if let Some(url) = source.to_str().filter(|text| is_url(text)) {
        return history_at(&Context::default(), url);
    }
    let path = Path::new(source);
    if !path.is_dir() {
        return of_file(path);
    }
    let node = NodeDir::at(path);
    let of_node = node.iter().flat_map(|node| [node.config.council.clone(), node.config.genesis.clone()]);
    let mut places =
        of_node.chain(["council.json", "genesis.json", "api/v1/council"].map(|name| path.join(name)));
    let place = places.find(|place| place.try_exists().unwrap_or(true)).ok_or_else(|| {
        let shown = names::shown(path);
        Failure::NotFound(format!(
            "{shown} has no council's history: no council.json, genesis.json or api/v1/council"
        ))
    })?;
    let known = of_file(&place)?;
    let told = node.map(|node| read_history(node.url()));
    match told {
        Some(Ok(told)) if told.genesis() == known.genesis() && told.epoch() > known.epoch() => Ok(told),
        _ => Ok(known),
    }
}

pub(super) fn history_at(context: &Context, nodes: &str) -> Result<CouncilHistory, Failure> {
    let client = context.client(nodes, TIMEOUT)?;
    let history = crate::runtime()?.block_on(fetch_history(&client));
    history.map_err(|failure| failure.about(&format!("no council's history from {client}")))
}

/// Like [`read_history`], but refuses the history of a network other than the pinned one.
pub(crate) fn read_pinned_history(
    source: impl AsRef<OsStr>,
    pinned: Option<TypedNetwork>,
) -> Result<CouncilHistory, Failure> {
    let history = read_history(&source)?;
    check_network(&history, Path::new(&source), pinned)?;
    Ok(history)
}

pub(crate) fn check_network(
    history: &CouncilHistory,
    source: &Path,
    pinned: Option<TypedNetwork>,
) -> Result<(), Failure> {
    let network = history.genesis().network();
    match pinned {
        Some(pinned) if !pinned.is(network) => Err(Failure::CheckFailed(format!(
            "{} begins with the genesis of network {network}, not of {pinned}",
            without_passwords(&names::shown(source))
        ))),
        _ => Ok(()),
    }
}

fn of_file(path: &Path) -> Result<CouncilHistory, Failure> {
    let json = files::read_text(path, MAX_HISTORY_BYTES, "council's history")?;
    if !json.trim_ascii_start().starts_with(b"{") {
        return Err(Failure::Malformed(format!(
            "{} is neither a genesis nor a council's history: name a node's URL, its directory, or council.json",
            path.display()
        )));
    }
    parse_history(&json).map_err(|failure| failure.map(|reason| format!("{} is {reason}", path.display())))
}
