//! `jurat find`

mod audit;
mod follow;
pub(crate) mod similar;

use std::{
    ffi::{OsStr, OsString},
    io::IsTerminal as _,
    path::{Path, PathBuf},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use clap::Args;
use jurat_crypto::{Digest, KeyName, SignatureType, Vkey};
use jurat_log::SubjectProof;
use jurat_text::names;
use jurat_trust::FederationId;
use jurat_verify::{
    Anchor, Extent, Found, Query, Watched,
    files::{Evidence, PrivateFiles},
    rules::manifest::NOT_DISCOVERED,
    source::{FetchedProof, ProofAt, View, fetch_proof},
};

pub(crate) use self::similar::advice as advice_on_copy;
use crate::{
    Failure,
    shared::{
        context::Context, defaults::TypedNode, files, keys::public_key::PublicKey, log_source,
        operation_arguments::federation_id, output::Output, signers, target::Demand,
    },
};

/// Search the log for attestations by file or by signer
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat find report.pdf --node http://127.0.0.1:8100\n\
    Exit code 1 if nothing is found. Results come from the node; only a receipt proves them.\n\n\
    Example: jurat find report.pdf --prove -o report.proof --node http://127.0.0.1:8100\n\
    saves a proof of the file's entries, or of their absence, for\n\
    'jurat verify report.pdf --proof report.proof', and with --absent if it has none.\n\n\
    Example: jurat find report.pdf --log https://s3.example/bucket/log --policy council.policy\n\
    reads any copy of the log, and needs no node. Each entry shown is checked against the\n\
    checkpoint.\n\n\
    Example: jurat find --similar screenshot.png --files-from https://images.example\n\
    lists the signed photos and the disputed pictures that a copy resembles. The copy and its hash stay\n\
    on this machine. A resemblance never verifies a copy, and a miss proves nothing.\n\n\
    Example: jurat find fed:lab --expect SHA256SUMS --node http://127.0.0.1:8100\n\
    proves that nothing else stands in this name. Exit code 1 lists the statements that do; 3 means\n\
    that the node withholds an entry, or can't show that it is up to date.\n\n\
    Example: jurat find ana.pub --follow --node http://127.0.0.1:8100 --council council.json\n\
    shows everything that this key and its successors sign, and each change of these keys.\n\
    A search for a key or a federation reads the whole log, and lists the newest first.")]
#[expect(clippy::struct_excessive_bools, reason = "they are flags")]
pub(crate) struct Arguments {
    /// A file, a SHA-256 digest in hex, an attestor's vkey or public key file, or a federation's id
    #[arg(value_name = "FILE|DIGEST|KEY|FEDERATION")]
    what: OsString,
    /// The node to query, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// Search a copy of the log at this URL or directory, instead of a node
    #[arg(long, value_name = "URL|DIR", conflicts_with_all = ["node", "since", "until", "prove"])]
    log: Option<OsString>,
    /// Verify the checkpoint against this policy
    #[arg(short = 'p', long, value_name = "FILE", conflicts_with = "size")]
    policy: Option<PathBuf>,
    /// Verify the checkpoint against this council history; --policy adds its outside witnesses
    #[arg(short = 'c', long, value_name = "COUNCIL.json", conflicts_with = "size")]
    council: Option<PathBuf>,
    /// Prove that a key or federation vouches for nothing but the files in this list
    #[arg(long, value_name = "SHA256SUMS", conflicts_with_all = PROOF_FLAGS, conflicts_with_all = MOMENT_FLAGS)]
    #[arg(conflicts_with = "limit", conflicts_with_all = SIMILAR_FLAGS)]
    expect: Option<PathBuf>,
    /// Monitor a key or a federation, resuming where the last run stopped
    #[arg(short, long, conflicts_with_all = PROOF_FLAGS, conflicts_with_all = RANGE_FLAGS)]
    follow: bool,
    /// Where --follow keeps its position [default: in ~/.local/state/jurat]
    #[arg(long, value_name = "FILE", requires = "follow", conflicts_with_all = PROOF_FLAGS, conflicts_with_all = RANGE_FLAGS)]
    position: Option<PathBuf>,
    /// With --follow: run this shell command for each result, with its JSON on standard input
    #[arg(long, value_name = "COMMAND", requires = "follow", conflicts_with_all = PROOF_FLAGS, conflicts_with_all = RANGE_FLAGS)]
    exec: Option<String>,
    /// Only attestations ordered at this time or later, such as 2026-11-20 or 2026-11-20T08:00:00Z
    #[arg(long, value_name = "TIME", value_parser = time)]
    since: Option<SystemTime>,
    /// Only attestations ordered before this time
    #[arg(long, value_name = "TIME", value_parser = time)]
    until: Option<SystemTime>,
    /// Look up a file that was attested privately: the node learns its digest
    #[arg(long)]
    public: bool,
    /// Maximum number of results
    #[arg(short = 'n', long, value_name = "N", default_value_t = 100, value_parser = clap::builder::RangedU64ValueParser::<usize>::new().range(1..))]
    limit: usize,
    /// Get a proof of which attestations name a file's SHA-256 digest, or that none does
    #[arg(long, requires = "out", conflicts_with_all = ["since", "until", "limit"])]
    prove: bool,
    /// Where to write the proof
    #[arg(short, long, alias = "output", value_name = "FILE", requires = "prove", conflicts_with_all = ["log", "since", "until", "limit"])]
    out: Option<PathBuf>,
    /// Prove against the checkpoint of this size [default: the latest]
    #[arg(long, value_name = "N", requires = "prove", conflicts_with_all = ["log", "since", "until", "limit"])]
    size: Option<u64>,
    /// List similar pictures that trusted signers have signed or disputed, best match first
    #[arg(long, conflicts_with_all = PROOF_FLAGS, conflicts_with_all = MOMENT_FLAGS)]
    similar: bool,
    /// With --similar: fetch signed photos from this origin to compare them, or take them from this directory
    #[arg(long, value_name = "ORIGIN|DIR", requires = "similar", conflicts_with_all = PROOF_FLAGS, conflicts_with_all = MOMENT_FLAGS)]
    files_from: Vec<OsString>,
    /// With --similar: a signer's vkey or public key file [default: your settings, or else the council's federations]
    #[arg(long, value_name = "VKEY", requires = "similar", conflicts_with_all = PROOF_FLAGS, conflicts_with_all = MOMENT_FLAGS)]
    attestor: Vec<OsString>,
    /// With --similar: search the attestors of this federation
    #[arg(long, value_name = "ID", requires = "similar", conflicts_with_all = PROOF_FLAGS, conflicts_with_all = MOMENT_FLAGS, value_parser = federation_id)]
    federation: Vec<FederationId>,
    /// With --similar --json: print findings and possible matches even if no signed photo matches
    #[arg(long, requires = "similar", conflicts_with_all = PROOF_FLAGS, conflicts_with_all = MOMENT_FLAGS)]
    bad_news: bool,
}

const PROOF_FLAGS: [&str; 3] = ["prove", "out", "size"];
const RANGE_FLAGS: [&str; 3] = ["since", "until", "limit"];
/// Flags that select entries by when they are logged, which a search for photos doesn't do.
const MOMENT_FLAGS: [&str; 5] = ["follow", "position", "exec", "since", "until"];
const SIMILAR_FLAGS: [&str; 5] = ["similar", "files_from", "attestor", "federation", "bad_news"];

fn time(text: &str) -> Result<SystemTime, String> {
    let millis = crate::shared::operation_arguments::time(text)?.0;
    UNIX_EPOCH.checked_add(Duration::from_millis(millis)).ok_or_else(|| "the time is out of range".into())
}

/// The thing to look for.
enum Term {
    File(Digest),
    Attestor(Vkey),
}

/// The name under which a key without one is first looked up. The search finds its real names.
const NO_NAME: &str = "unnamed";

impl Arguments {
    /// Returns the nodes that are asked, unless a copy of the log is searched.
    fn nodes(&self, context: &Context) -> Result<Option<String>, Failure> {
        self.log.is_none().then(|| context.nodes(&self.node)).transpose()
    }

    /// Returns the anchor for the node or the copy that is searched, if one applies.
    fn anchor(&self, context: &Context) -> Result<Option<Anchor>, Failure> {
        let typed = signers::read(self.policy.as_deref(), self.council.as_deref(), None)?;
        let nodes = self.nodes(context)?;
        context.target(self.log.as_deref().or(nodes.as_deref().map(OsStr::new)), typed, self.demand())
    }

    /// Returns the anchor that applies, or else the history that the source names.
    fn any_anchor(&self, context: &Context, place: &OsStr, output: Output) -> Result<Anchor, Failure> {
        if let Some(anchor) = self.anchor(context)? {
            return Ok(anchor);
        }
        let history = context.history(place)?;
        let network = history.genesis().network();
        output.complain(&format!("trusting network {network}, which the source names; --council pins one"));
        Ok(history.into())
    }

    /// Returns the federation that is named, unless there is a file of that name. Ids needn't begin with `fed:`, so where no
    /// document is meant, any word counts that looks like neither a key nor a key's file.
    fn federation(&self) -> Option<FederationId> {
        let id = self.what.to_str().filter(|id| !Path::new(id).exists())?;
        let is_word = !id.contains(['.', '/', '+']) && !PublicKey::is_written_out(id);
        let is_meant = id.starts_with("fed:") || (is_word && (self.follow || self.expect.is_some()));
        FederationId::new(id).ok().filter(|_| is_meant)
    }

    /// Returns the federation or the key for a flag that takes no document.
    fn watched(&self, flag: &str) -> Result<Watched, Failure> {
        let key = || crate::files::verify::public_key(flag, &self.what).map(|key| Watched::Key(key.key));
        self.federation().map_or_else(key, |id| Ok(id.into()))
    }

    /// Fails if a node would learn the digest of a private file.
    fn check_public(&self, digest: &Digest) -> Result<(), Failure> {
        let file = Path::new(&self.what);
        if self.public || self.log.is_some() || !file.exists() {
            return Ok(());
        }
        let mut evidence = Evidence::default();
        let private = PrivateFiles::of_named(&mut evidence, &[file]);
        let Some(manifest) = private.manifest_of_secret(&mut evidence, file, digest) else { return Ok(()) };
        let [file, manifest] = [file, manifest].map(names::shown);
        Err(Failure::Usage(format!(
            "{file} was attested privately in {manifest}, and a search tells the node its digest: add --public if you trust the node"
        )))
    }

    const fn demand(&self) -> Demand {
        if self.log.is_some() { Demand::Policy } else { Demand::Witnesses }
    }

    fn query(&self, context: &Context, term: &Term) -> Result<Query, Failure> {
        let query = match term {
            Term::File(digest) => Query::file(*digest),
            Term::Attestor(attestor) => Query::key(attestor.clone()),
        };
        let query = query.limit(self.limit).between(self.since, self.until);
        Ok(self.anchor(context)?.into_iter().fold(query, Query::anchor))
    }
}

fn print(found: &Found, output: Output) {
    match found {
        Found::Statement(listing) if std::io::stdout().is_terminal() => {
            output.result(listing, || format!("{listing:#}"));
        }
        Found::Statement(listing) => output.result(listing, || listing.to_string()),
        Found::Missing(missing) => output.result(missing, || missing.to_string()),
        Found::Change(change) => output.result(change, || change.to_string()),
        Found::Operation(index) => {
            let show = jurat_text::Command::new("jurat log entry").operand(index, "INDEX");
            output.complain(&format!("the key signed a registry operation:{}", show.line()));
        }
        Found::Warning(warning) => output.complain(&warning.to_string()),
        _ => {}
    }
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    if arguments.similar {
        return similar::run(context, arguments, output);
    }
    let nodes = arguments.nodes(context)?;
    let node = nodes.as_deref();
    let place = node.map(OsStr::new).or(arguments.log.as_deref()).unwrap_or_default();
    if let Some((node, out)) = node.zip(arguments.out.as_deref()) {
        return prove(context, arguments, node, out, output);
    }
    if arguments.follow {
        return follow::run(context, arguments, place, output);
    }
    if arguments.expect.is_some() || arguments.federation().is_some() {
        return audit::run(context, arguments, place, output);
    }

    let what = read_term(&arguments.what)?;
    if let Term::File(digest) = &what {
        arguments.check_public(digest)?;
    }
    let query = arguments.query(context, &what)?;
    let report = |found| print(&found, output);
    let Extent { count, is_cut, has_gap, is_proven, lacks_only_date, .. } = match node {
        Some(node) => query.at_node(log_source::node_source(context, node)?, report)?,
        None => query.in_log(log_source::source_in(context, place)?, report)?,
    };
    if is_cut {
        let end = if matches!(what, Term::File(_)) { "oldest" } else { "newest" };
        output.complain(&format!("the list stops at the {end} {count}; raise --limit for more"));
    }
    if count > 0 {
        if node.is_some() && std::io::stdout().is_terminal() {
            output.complain("these times are one node's word; 'jurat verify' says who vouches for a date");
        }
        return Ok(());
    }
    if has_gap {
        return Err(Failure::Incomplete("a withheld entry may match; search another copy of the log".into()));
    }

    output.complain_of(advice_on_copy(Path::new(&arguments.what)));
    let has_range = arguments.since.is_some() || arguments.until.is_some();
    Err(match what {
        Term::Attestor(_) if is_proven => Failure::CheckFailed("nothing found for this key".into()),
        Term::Attestor(_) if lacks_only_date => {
            Failure::CheckFailed("nothing found for this key, which proves nothing, since the checkpoint has no date".into())
        }
        Term::Attestor(_) if has_range => Failure::CheckFailed(
            "nothing found in this period, which proves nothing; a search without --since and --until is proven complete"
                .into(),
        ),
        Term::Attestor(_) => Failure::Incomplete(
            "can't tell whether this key has signed anything: the search is not proven complete; try another node, or a \
             newer copy of the log"
                .into(),
        ),
        // The source may have left something out.
        Term::File(_) => Failure::CheckFailed(format!(
            "nothing found, which proves nothing; add '--prove -o FILE' to get a proof from a node; {NOT_DISCOVERED}"
        )),
    })
}

/// Returns the key in a key's file. Bare hex digits are more often a checksum, so they need the extension `.pub`.
fn key_in(path: &Path) -> Option<Vkey> {
    let PublicKey { key, name, .. } = path.is_file().then(|| PublicKey::read(path))?.ok()?;
    let is_public_half = path.extension().is_some_and(|extension| extension == "pub");
    let name = name.or_else(|| KeyName::new(NO_NAME).ok().filter(|_| is_public_half))?;
    Some(Vkey::new(name, SignatureType::Ed25519, key))
}

/// Fetches the node's proof about a file and writes it.
fn prove(
    context: &Context,
    arguments: &Arguments,
    node: &str,
    out: &Path,
    output: Output,
) -> Result<(), Failure> {
    let digest = files::digest_or_hex(&arguments.what)?;
    arguments.check_public(&digest)?;
    let is_earlier = |there: &[u8]| SubjectProof::parse(there).is_ok_and(|proof| *proof.subject() == digest);
    files::check_place(out, "a proof about this file", is_earlier)?;

    let mut anchor = arguments.anchor(context)?;
    let mut at = arguments.size.map_or(ProofAt::Certified, ProofAt::Size);
    if let Some(anchor) = &mut anchor
        && at == ProofAt::Certified
        && (context.invocation().names_anchor || anchor.witness_policy().is_some())
    {
        signers::update(context, anchor, node.as_ref())?;
        at = ProofAt::Served;
    }
    let view = View::of(log_source::node_source(context, node)?, anchor.as_ref())?;
    let FetchedProof { proven, staleness } = fetch_proof(&view, &digest, at, SystemTime::now())?;
    files::write_whole(out, proven.proof.as_bytes())?;
    output.result(&proven, || {
        let time =
            proven.batch_time.as_deref().map_or_else(String::new, |time| format!(", batch time {time}"));
        let what = match proven.first_index {
            Some(first) => format!("first attested by entry {first}, {} in all", proven.entries),
            None => "no attestation names it".into(),
        };
        format!(
            "{digest}: {what} before size {}{time}\n  proof        {}\n  note         {NOT_DISCOVERED}",
            proven.log_size,
            names::shown(out)
        )
    });
    match staleness {
        Some(reason) if proven.first_index.is_none() => {
            Err(Failure::Stale(format!("{reason}; check the clock, or try another node")))
        }
        staleness => {
            output.complain_of(staleness);
            Ok(())
        }
    }
}

fn read_term(what: &OsStr) -> Result<Term, Failure> {
    let text = what.to_str().unwrap_or_default().trim();
    if let Ok(digest) = files::parse_digest(text) {
        return Ok(Term::File(digest));
    }
    if let Some(attestor) = text.parse().ok().or_else(|| key_in(Path::new(what))) {
        return Ok(Term::Attestor(attestor));
    }
    if !Path::new(what).exists() {
        let what = names::shown(Path::new(what));
        let message = format!("{what} is neither a file, nor a SHA-256 digest of 64 hex digits, nor a vkey");
        return Err(Failure::Usage(message));
    }
    Ok(files::digest(Path::new(what)).map(Term::File)?)
}
