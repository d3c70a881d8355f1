//! `jurat find`

mod in_log;

use std::{
    ffi::{OsStr, OsString},
    path::{Path, PathBuf},
    time::Duration,
};

use clap::Args;
use jurat_client::{time::parse_rfc3339, url::escape};
use jurat_crypto::{Digest, Vkey};
use jurat_log::{SearchTerm, SubjectProof};
use jurat_server::{Found, FoundAttestation, MAX_SEARCH_RESULTS, ProvenSubject};

use super::{Failure, client::Client, files, names, output::Output};

/// Find who attested a file, or what someone attested, and when
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat find report.pdf --node http://127.0.0.1:8100\n\
    Exit code 1 if there is nothing. Shows what the node says; only a receipt proves it.\n\n\
    Example: jurat find report.pdf --prove -o report.proof --node http://127.0.0.1:8100\n\
    keeps a proof of what the log has about the file, or that it has nothing, for\n\
    'jurat verify report.pdf --proof report.proof --policy council.policy'.\n\n\
    Example: jurat find report.pdf --log https://s3.example/bucket/log --policy council.policy\n\
    reads a published log or a copy, and needs no node. Each entry shown is checked against the checkpoint.")]
pub(super) struct Arguments {
    /// A file, a SHA-256 digest in hex, or an attestor's vkey
    #[arg(value_name = "FILE|DIGEST|ATTESTOR")]
    what: OsString,
    /// The node to ask, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL", required_unless_present = "log")]
    node: Option<String>,
    /// Or a log to read: the URL or directory where it is published, or a copy
    #[arg(long, value_name = "URL|DIR", conflicts_with_all = ["node", "since", "until", "prove"])]
    log: Option<OsString>,
    /// Refuse a log whose checkpoint this policy does not accept
    #[arg(short = 'p', long, value_name = "FILE", requires = "log", conflicts_with_all = ["node", "since", "until", "prove", "out", "size"])]
    policy: Option<PathBuf>,
    /// Only attestations ordered at this time or later, such as 2026-11-20T08:00:00Z
    #[arg(long, value_name = "TIME", value_parser = time)]
    since: Option<String>,
    /// Only attestations ordered before this time
    #[arg(long, value_name = "TIME", value_parser = time)]
    until: Option<String>,
    /// Maximum number of results
    #[arg(short = 'n', long, value_name = "N", default_value_t = 100, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..))]
    limit: usize,
    /// Get a proof of which attestations name a file's SHA-256 digest, or that none does
    #[arg(long, requires = "out", conflicts_with_all = ["since", "until", "limit"])]
    prove: bool,
    /// Where to write the proof
    #[arg(short, long, alias = "output", value_name = "FILE", requires = "prove", conflicts_with_all = ["log", "since", "until", "limit"])]
    out: Option<PathBuf>,
    /// Prove it for the log's first N entries, of which there must be a checkpoint; without it, for
    /// the latest one
    #[arg(long, value_name = "N", requires = "prove", conflicts_with_all = ["log", "since", "until", "limit"])]
    size: Option<u64>,
}

const TIMEOUT: Duration = Duration::from_secs(30);
const MAX_VKEY_FILE_BYTES: usize = 1024;

fn time(text: &str) -> Result<String, String> {
    let known = parse_rfc3339(text).map(|_| text.to_owned());
    known.ok_or_else(|| "a time is written as 2026-11-20T08:00:00Z".into())
}

/// The term to look for.
enum What {
    File(Digest),
    Attestor(Vkey),
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let shown = match (&arguments.node, &arguments.log, &arguments.out) {
        (Some(node), _, Some(out)) => return prove(arguments, node, out, output),
        (Some(node), ..) => ask(arguments, node, output),
        (None, log, _) => {
            let term = What::read(&arguments.what)?.term();
            in_log::run(arguments, log.as_deref().unwrap_or_default(), term, output)
        }
    }?;
    if shown == 0 && is_vkey_file(Path::new(&arguments.what)) {
        let file = names::shown(Path::new(&arguments.what));
        output.complain(&format!("{file} was looked up as a document; to find what its key attested, give the vkey that it contains"));
    }
    // The source may have left something out.
    let nothing =
        "nothing found, which proves nothing; of a file, 'jurat find --prove' gets a proof from a node";
    if shown == 0 { Err(Failure::False(nothing.into())) } else { Ok(()) }
}

/// Returns true if a file holds a vkey and nothing else.
fn is_vkey_file(path: &Path) -> bool {
    let is_vkey = |text: Vec<u8>| String::from_utf8_lossy(&text).trim().parse::<Vkey>().is_ok();
    path.is_file() && files::read_text(path, MAX_VKEY_FILE_BYTES, "key").is_ok_and(is_vkey)
}

/// Prints the results of a node. Returns their number.
fn ask(arguments: &Arguments, node: &str, output: Output) -> Result<usize, Failure> {
    let mut query = What::read(&arguments.what)?.query();
    for (name, value) in [("since", &arguments.since), ("until", &arguments.until)] {
        if let Some(value) = value {
            query += &format!("&{name}={}", escape(value));
        }
    }
    let client = Client::new(node, TIMEOUT)?;
    super::runtime()?.block_on(async {
        let (mut left, mut after) = (arguments.limit, None);
        while left > 0 {
            let limit = left.min(MAX_SEARCH_RESULTS);
            let from = after.map_or_else(String::new, |after: u64| format!("&after={after}"));
            let body = client.get(&format!("/api/v1/attestations?{query}&limit={limit}{from}")).await?;
            let found: Found = serde_json::from_slice(&body.success()?).map_err(|error| {
                Failure::Unreachable(format!("the node's answer makes no sense: {error}"))
            })?;
            for attestation in found.attestations.iter().take(left) {
                output.result(attestation, || describe(attestation));
            }
            left -= found.attestations.len().min(left);
            match found.next {
                // Stop if the node does not advance; otherwise it would be asked for ever.
                Some(next) if after.is_none_or(|after| next > after) => after = Some(next),
                _ => break,
            }
        }
        Ok::<_, Failure>(arguments.limit - left)
    })
}

/// Fetches the node's proof about a file and writes it.
fn prove(arguments: &Arguments, node: &str, out: &Path, output: Output) -> Result<(), Failure> {
    let digest = files::digest_or_hex(&arguments.what)?;
    let is_earlier = |there: &[u8]| SubjectProof::parse(there).is_ok_and(|proof| *proof.subject() == digest);
    files::check_place(out, "a proof about this file", is_earlier)?;
    let size = arguments.size.map_or_else(String::new, |size| format!("?size={size}"));
    let client = Client::new(node, TIMEOUT)?;
    let path = format!("/api/v1/subjects/{digest}/proof{size}");
    let body = super::runtime()?.block_on(async { client.get(&path).await?.success() })?;
    let proven: ProvenSubject = serde_json::from_slice(&body)
        .map_err(|error| Failure::Unreachable(format!("the node's answer makes no sense: {error}")))?;
    files::write_whole(out, proven.proof.as_bytes())?;
    output.result(&proven, || {
        let time =
            proven.batch_time.as_deref().map_or_else(String::new, |time| format!(", batch time {time}"));
        let what = match proven.first_index {
            Some(first) => format!("first attested by entry {first}, {} in all", proven.entries),
            None => "no attestation names it".into(),
        };
        format!(
            "{digest}: {what} before size {}{time}\n  proof        {}",
            proven.log_size,
            names::shown(out)
        )
    });
    Ok(())
}

impl What {
    fn read(what: &OsStr) -> Result<Self, Failure> {
        let text = what.to_str().unwrap_or_default().trim();
        if let Ok(digest) = files::parse_digest(text) {
            return Ok(Self::File(digest));
        }
        if let Ok(attestor) = text.parse() {
            return Ok(Self::Attestor(attestor));
        }
        if !Path::new(what).exists() {
            let what = names::shown(Path::new(what));
            let message =
                format!("{what} is neither a file, nor a SHA-256 digest of 64 hex digits, nor a vkey");
            return Err(Failure::Usage(message));
        }
        files::digest(Path::new(what)).map(Self::File)
    }

    /// Returns the term as a node's query parameter.
    fn query(&self) -> String {
        match self {
            Self::File(digest) => format!("subject={digest}"),
            Self::Attestor(attestor) => format!("attestor={}", escape(&attestor.to_string())),
        }
    }

    /// Returns the term as a log's look-up files have it.
    fn term(&self) -> SearchTerm {
        match self {
            Self::File(digest) => SearchTerm::Subject(*digest),
            Self::Attestor(attestor) => SearchTerm::attestor(attestor),
        }
    }
}

fn describe(found: &FoundAttestation) -> String {
    let subjects = found.subjects.iter();
    let names: Vec<String> =
        subjects.map(|subject| names::printable(subject.name.as_deref().unwrap_or("(unnamed)"))).collect();
    let attestor = found.attestor.split('+').next().unwrap_or_default();
    format!("{:>8}  {}  {attestor}  {}", found.index, found.batch_time, names.join(", "))
}
