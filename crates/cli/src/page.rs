//! `jurat page`

use std::path::PathBuf;

use clap::Args;
use jurat_log::Policy;
use jurat_pages::EpochPolicy;
use serde::Serialize;

use super::{
    Failure,
    council::{TypedNetwork, read_pinned_history},
    files, names,
    output::Output,
};
use jurat_server::policies_of;

/// Write verify.html: a page that checks receipts in any browser, offline
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat page --policy council.policy -o verify.html\n\
    writes a page that trusts this council. Put it on your site, or send it by mail: it is one file and sends no \
    request. Without --policy its readers bring a policy of their own.\n\n\
    Example: jurat page --council council.json -o verify.html\n\
    does the same for a council whose members have changed, with receipts of every epoch.")]
pub(super) struct Arguments {
    /// The policy to build in, as 'jurat council policy' prints it
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// Or the council's history, as a node serves it at /api/v1/council
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "policy")]
    council: Option<PathBuf>,
    /// Refuse a history of any network but this one: its id, or its words in quotes
    #[arg(long, value_name = "ID", requires = "council", conflicts_with = "policy", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// Where to write the page
    #[arg(short, long = "out", alias = "output", value_name = "FILE", default_value = "verify.html")]
    output: PathBuf,
}

/// The page that was written, as `--json` prints it.
#[derive(Serialize)]
struct Written<'a> {
    #[serde(serialize_with = "crate::names::serialize")]
    file: &'a PathBuf,
    bytes: usize,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let policies = match (&arguments.policy, &arguments.council) {
        (Some(path), _) => vec![EpochPolicy { policy: strong(&files::read_policy(path)?)?, end: None }],
        (None, Some(path)) => {
            policies_of(&read_pinned_history(path, arguments.network)?).map_err(Failure::unreachable)?
        }
        (None, None) => Vec::new(),
    };
    let page = jurat_pages::verify_page(&policies);
    files::write_result(&arguments.output, page.as_bytes(), "such a page", is_page)?;
    let written = Written { file: &arguments.output, bytes: page.len() };
    output.result(&written, || format!("wrote {}: open it in a browser", names::shown(&arguments.output)));
    Ok(())
}

/// A text that every such page contains: the selector of its policy.
const MARK: &[u8] = b"meta[name=jurat-policy]";

/// Returns true if this command wrote a file.
fn is_page(content: &[u8]) -> bool {
    content.starts_with(b"<!doctype html>") && content.windows(MARK.len()).any(|text| text == MARK)
}

/// Returns the text of a policy, if that is strong enough for receipts to prove anything.
fn strong(policy: &Policy) -> Result<Vec<u8>, Failure> {
    let weakness = if policy.fewest_cosignatures() == 0 {
        Some("it asks for no cosignature".into())
    } else {
        policy.council_weakness().map(|weakness| weakness.to_string())
    };
    match weakness {
        Some(weakness) => Err(Failure::False(format!("no receipt holds under this policy: {weakness}"))),
        None => Ok(policy.to_bytes()),
    }
}
