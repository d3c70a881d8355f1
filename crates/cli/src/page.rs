//! `jurat page`

use std::{
    ffi::{OsStr, OsString},
    path::PathBuf,
};

use clap::Args;
use hyper::Uri;
use jurat_client::time::rfc3339;
use jurat_crypto::{SignatureType, Vkey};
use jurat_log::{Policy, internal::fingerprint};
use jurat_server::internal::{PageSettings, PinnedAttestor, PinnedFederation, PinnedKey};
use jurat_trust::{FederationId, KeyBytes, Rejection};
use jurat_verify::{
    Anchor,
    internal::{Lookup, Signers, describe_federation},
};
use serde::Serialize;

use super::{
    Failure, files,
    history::TypedNetwork,
    log_source::warn_if_stale,
    names,
    operation_arguments::{federation_id, now},
    output::Output,
    public_key::PublicKey,
    registry::replay_all,
    secrets::is_secret,
    signers,
    verify::public_key,
};

/// Write verify.html: a page that checks receipts in any browser, offline
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat page --policy council.policy -o verify.html\n\
    writes a page that trusts this council. Put it on your site, or send it by mail: it is one file and sends no \
    request unasked. Without --policy its readers bring a policy of their own.\n\n\
    Example: jurat page --council council.json -o verify.html\n\
    does the same for a council whose members have changed, with receipts of every epoch.\n\n\
    Example: jurat page --council council.json --attestor 'The Paper, photo desk=desk.pub'\n\
    shows green for this key alone. A page shows any key that it doesn't know in amber.\n\n\
    On your site, a link to verify.html?file=photo.jpg opens the verdict on that photo. Add --lookup, so that \
    it shows withdrawals and findings.")]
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
    /// Pin this vkey, or the one in a file; readers see the label
    #[arg(long, value_name = "[LABEL=]VKEY")]
    attestor: Vec<OsString>,
    /// Trust this federation's attestors: the present ones offline, and later ones when the log is asked
    #[arg(long, value_name = "ID", value_parser = federation_id)]
    federation: Vec<FederationId>,
    /// Read the federations' keys, and revocations of pinned keys, from the log at this URL or in this directory
    /// [default: with --federation, the URL of --lookup]
    #[arg(long, value_name = "URL|DIR")]
    registry: Option<OsString>,
    /// Let readers look up receipts and withdrawals at this node or published log, when they ask or follow a link
    #[arg(long, value_name = "URL", value_parser = lookup_url)]
    lookup: Option<String>,
    /// Let links load files from this origin as well as from the page's own, such as your image server
    #[arg(long, value_name = "ORIGIN", value_parser = origin)]
    files_from: Vec<String>,
    /// Where to write the page
    #[arg(short, long = "out", alias = "output", value_name = "FILE", default_value = "verify.html")]
    output: PathBuf,
}

/// The page that was written, as `--json` prints it.
#[derive(Serialize)]
struct Written<'a> {
    /// The page.
    #[serde(serialize_with = "crate::names::serialize")]
    file: &'a PathBuf,
    /// Its size in bytes.
    bytes: usize,
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let mut trust =
        signers::read(arguments.policy.as_deref(), arguments.council.as_deref(), arguments.network)?;
    let readers_log =
        arguments.lookup.as_deref().filter(|url| *url != "." && !arguments.federation.is_empty());
    let registry = arguments.registry.as_deref().or(readers_log.map(OsStr::new));
    let lookup = registry.map(|log| replay(log, trust.as_mut())).transpose()?;
    if let Some(lookup) = &lookup {
        warn_if_stale(lookup, output);
    }

    let mut settings = match trust.as_ref().map(Anchor::signers) {
        Some(Signers::Policy(policy)) => PageSettings::of_policy(strong(policy)?),
        Some(Signers::Council(history)) => PageSettings::of_history(history),
        None => PageSettings::default(),
    };
    settings.made = Some(rfc3339(now().0));
    settings.log.clone_from(&arguments.lookup);
    settings.files_from.clone_from(&arguments.files_from);
    for typed in &arguments.attestor {
        settings.attestors.push(pin_attestor(typed, lookup.as_ref(), output)?);
    }
    for id in &arguments.federation {
        settings.federations.push(pin_federation(id, lookup.as_ref(), output)?);
    }
    if settings.attestors.is_empty() && settings.federations.is_empty() {
        output.say("the page shows every signer as unknown, even those of your own settings: name the ones that its readers \
             should trust with --attestor or --federation");
    }
    if settings.log.is_none() {
        output.say("the page has no log to ask about withdrawals and findings; see --lookup");
    }

    let page = settings.verify_page();
    files::write_result(&arguments.output, page.as_bytes(), "such a page", is_page)?;
    let written = Written { file: &arguments.output, bytes: page.len() };
    output.result(&written, || format!("wrote {}: open it in a browser", names::shown(&arguments.output)));
    Ok(())
}

fn replay(log: &OsStr, trust: Option<&mut Anchor>) -> Result<Lookup, Failure> {
    let trust =
        trust.ok_or_else(|| Failure::Usage("reading the registry needs --council or --policy".into()))?;
    signers::update(trust, log)?;
    replay_all(log, trust)
}

fn pin_attestor(typed: &OsStr, lookup: Option<&Lookup>, output: Output) -> Result<PinnedAttestor, Failure> {
    let (label, PublicKey { key, name, .. }) = labelled_key(typed)?;
    let standing = lookup.and_then(|lookup| lookup.key(&key)).map(|record| record.answer);

    let shown = label.or(name.as_ref().map(jurat_crypto::KeyName::as_str)).unwrap_or("a key");
    output.say(&format!("pinned {}: {}", names::printable(shown), fingerprint(&key)));
    if let Some(words) = standing.iter().find_map(jurat_client::registry_json::KeyShown::revocation_in_words)
    {
        output.complain(&format!("{shown} was {words}"));
    }
    Ok(PinnedAttestor {
        key: KeyBytes::from(&key),
        vkey: name.map(|name| Vkey::new(name, SignatureType::Ed25519, key).to_string()),
        label: label.map(Into::into),
        standing,
    })
}

/// Splits `[LABEL=]KEY`. Labels, keys and file names may all contain `=`.
fn labelled_key(typed: &OsStr) -> Result<(Option<&str>, PublicKey), Failure> {
    public_key("--attestor", typed).map(|key| (None, key)).or_else(|failure| {
        let text = typed.to_str().unwrap_or_default();
        let split = text.match_indices('=').find_map(|(place, _)| {
            let label = text.get(..place)?.trim();
            let key = PublicKey::read(text.get(place + 1..)?).ok()?;
            (!label.is_empty() && !is_secret(label.as_bytes())).then_some((Some(label), key))
        });
        split.ok_or(failure)
    })
}

fn pin_federation(
    id: &FederationId,
    lookup: Option<&Lookup>,
    output: Output,
) -> Result<PinnedFederation, Failure> {
    let Some((lookup, replayed)) = lookup.zip(lookup.and_then(Lookup::replayed)) else {
        return Err(Failure::Usage("--federation needs --registry, or a URL as --lookup".into()));
    };
    let unknown = |error: Rejection| Failure::False(error.to_string());
    let federation = replayed.registry.voucher(id).map_err(unknown)?;
    let pin = |key| {
        let term = replayed.term(&key);
        PinnedKey { shown: replayed.key(&key), enrolled_index: term.enrolled, retired_index: term.retired }
    };
    let keys: Vec<_> = replayed.registry.attestors(id).map_err(unknown)?.map(pin).collect();

    output.say(&format!(
        "pinned the attestors of {}, {} in all; the page learns of changes only by asking the log",
        describe_federation(&federation),
        keys.len()
    ));
    Ok(PinnedFederation { federation, as_of: lookup.as_of(), log_size: lookup.size(), keys })
}

/// Checks a URL that becomes public, and part of the page's content security policy.
fn lookup_url(text: &str) -> Result<String, &'static str> {
    let is_plain = |url: Uri| {
        let is_host =
            |host: &str| host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:".contains(&byte));
        matches!(url.scheme_str(), Some("http" | "https"))
            && url.authority().is_some_and(|host| is_host(host.as_str()))
    };
    if text == "." || (!text.contains(['?', '#']) && text.parse().is_ok_and(is_plain)) {
        return Ok(text.trim_end_matches('/').into());
    }
    Err("give a URL such as https://log.example, without a password or query, or . for the page's own folder")
}

/// Refuses a path, which would suggest that the page loads only from that folder.
fn origin(text: &str) -> Result<String, &'static str> {
    let url = lookup_url(text).ok().filter(|url| url.matches('/').count() == 2);
    url.ok_or("give an origin such as https://images.example, without a path")
}

/// A text that every such page contains: the selector of its policy.
const MARK: &[u8] = b"meta[name=jurat-policy]";

/// Returns true if this command wrote a file.
fn is_page(content: &[u8]) -> bool {
    content.starts_with(b"<!doctype html>") && content.windows(MARK.len()).any(|text| text == MARK)
}

/// Returns a policy if it is strong enough for receipts to prove anything.
fn strong(policy: &Policy) -> Result<&Policy, Failure> {
    let weakness = if policy.fewest_cosignatures() == 0 {
        Some("it asks for no cosignature".into())
    } else {
        policy.council_weakness().map(|weakness| weakness.to_string())
    };
    match weakness {
        Some(weakness) => Err(Failure::False(format!("no receipt holds under this policy: {weakness}"))),
        None => Ok(policy),
    }
}
