//! `jurat page`

mod sources;
mod texts;

use std::{
    ffi::{OsStr, OsString},
    path::PathBuf,
};

use clap::Args;
use jurat_client::time::rfc3339;
use jurat_content::{PageSettings, PinnedAttestor, PinnedFederation, PinnedKey};
use jurat_crypto::{SignatureType, Vkey};
use jurat_log::{Policy, fingerprint};
use jurat_pages::content_security_policy;
use jurat_text::{names, printable};
use jurat_trust::{FederationId, KeyBytes, Rejection};
use jurat_verify::{
    Anchor,
    rules::{Signers, describe_federation},
    source::Lookup,
};
use serde::Serialize;

use self::sources::{lookup_url, origin};
use crate::{
    Failure,
    files::{r#use::written_out, verify::public_key},
    shared::{
        context::Context,
        files,
        history::TypedNetwork,
        keys::{public_key::PublicKey, secrets::is_secret},
        log_source::warn_if_stale,
        operation_arguments::{federation_id, now},
        output::Output,
        registry::replay_all,
        signers,
    },
};

/// Write verify.html: a page that checks receipts in any browser, offline
#[derive(Debug, Clone, Args)]
#[command(after_help = "Example: jurat page --policy council.policy -o verify.html\n\
    writes a page that trusts this council. Put it on your site, or send it by mail: it is one file and\n\
    sends no request on its own. It takes the log, the signers and the nodes that you have pinned with\n\
    'jurat use', unless flags name others; if you have no log, readers supply their own policy.\n\n\
    Example: jurat page --council council.json -o verify.html\n\
    does the same for a council whose members have changed, with receipts of every epoch.\n\n\
    Example: jurat page --council council.json --attestor 'The Paper, photo desk=desk.pub'\n\
    shows green for this key alone. A page shows any key that it doesn't know in amber.\n\n\
    On your site, a link to verify.html?file=photo.jpg opens the verdict on that photo. Add --lookup, so\n\
    that it shows withdrawals and findings, and repeat it for other members, so that links work while\n\
    one is down.")]
pub(crate) struct Arguments {
    /// The policy to build in, from 'jurat council policy'
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    /// The council history to build in, from a node's /api/v1/council; --policy adds its outside witnesses
    #[arg(short = 'c', long, value_name = "COUNCIL.json")]
    council: Option<PathBuf>,
    /// Require this network id, as hex or quoted words
    #[arg(long, value_name = "ID", value_parser = TypedNetwork::new)]
    network: Option<TypedNetwork>,
    /// Pin this vkey or public key file; readers see the label [default: the signers that you trust in this log]
    #[arg(long, value_name = "[LABEL=]VKEY")]
    attestor: Vec<OsString>,
    /// Trust this federation's attestors: current ones offline, and later ones online
    #[arg(long, value_name = "ID", value_parser = federation_id)]
    federation: Vec<FederationId>,
    /// Read the federations' keys, and revocations of pinned keys, from the log at this URL or in this directory
    /// [default: with --federation, a URL of --lookup, or else your remembered node]
    #[arg(long, value_name = "URL|DIR")]
    registry: Option<OsString>,
    /// Let readers look up receipts and withdrawals at this node or published copy, on request or from a link; repeat
    /// it for failover from a node that is down, stale or gives no proof [default: the nodes that you have pinned with
    /// this log]
    #[arg(long, value_name = "URL", value_parser = lookup_url)]
    lookup: Vec<String>,
    /// Let the page load linked files and signed photos from this origin as well as from its own, such as your image server
    #[arg(long, value_name = "ORIGIN", value_parser = origin)]
    files_from: Vec<String>,
    /// Show the page in this language, unless a link chooses another: en, es, fr, de, ar, or one from --texts
    /// [default: that of the reader's browser]
    #[arg(long, value_name = "TAG")]
    language: Option<String>,
    /// A JSON file that adds or overrides translations
    #[arg(long, value_name = "FILE")]
    texts: Vec<PathBuf>,
    /// Where to write the page
    #[arg(short, long = "out", alias = "output", value_name = "FILE", default_value = "verify.html")]
    output: PathBuf,
}

/// The page that was written, as `--json` prints it.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct WrittenPage<'a> {
    /// The page.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    file: &'a PathBuf,
    /// Its size in bytes.
    bytes: usize,
    /// The value of the header `Content-Security-Policy` under which the page works, for a site that sends one.
    content_security_policy: &'a str,
}

impl Arguments {
    /// Adds the signers and the nodes that are pinned with a log, unless the flags name others.
    fn with_pin(&self, context: &Context, log: Option<&Anchor>) -> Result<Self, Failure> {
        let settings = context.settings();
        let mut arguments = self.clone();
        let pinned = log.map(|log| settings.pin_of(log, false)).transpose()?.flatten();
        let Some((_, pin)) = pinned else { return Ok(arguments) };

        if self.attestor.is_empty() && self.federation.is_empty() {
            arguments.attestor =
                pin.read_keys(&settings.file)?.into_iter().map(|key| written_out(key).into()).collect();
            arguments.federation.clone_from(&pin.trusted_federations);
        }
        if self.lookup.is_empty() {
            // A URL with a password is not for readers.
            arguments.lookup = pin.nodes().iter().filter_map(|url| lookup_url(url).ok()).collect();
        }
        Ok(arguments)
    }
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    if let Some(log) = &arguments.registry {
        context.check_source(log, None)?;
    }
    let mut trust = signers::read_or_default(
        context,
        arguments.policy.as_deref(),
        arguments.council.as_deref(),
        arguments.network,
    )?;
    let arguments = &arguments.with_pin(context, trust.as_ref())?;
    let tables = texts::read(&arguments.texts, arguments.language.as_deref(), output)?;
    let answering = sources::check(&arguments.lookup, trust.as_ref(), output)?;
    let registry = registry_source(context, arguments, answering, trust.as_ref());
    let lookup = registry.map(|log| replay(context, &log, trust.as_mut())).transpose()?;
    if let Some(lookup) = &lookup {
        // The page would show these keys as today's, for as long as it is in use.
        if let Some(reason) = lookup.superseded {
            return Err(Failure::Stale(reason.into()));
        }
        warn_if_stale(lookup, output);
    }

    let mut settings = match trust.as_ref().map(Anchor::signers) {
        Some(Signers::Policy(policy)) => PageSettings::of_policy(strong(policy)?),
        Some(Signers::Council(history)) => PageSettings::of_history(history),
        None => PageSettings::default(),
    };
    if let Some(anchor) = &trust {
        settings.witnesses = anchor.witness_policy().map(ToString::to_string);
    }
    settings.made = Some(rfc3339(now().0));
    settings.log = arguments.lookup.first().cloned();
    settings.spare_logs = arguments.lookup.iter().skip(1).cloned().collect();
    settings.language.clone_from(&arguments.language);
    settings.tables = tables;
    settings.files_from.clone_from(&arguments.files_from);
    for typed in &arguments.attestor {
        settings.attestors.push(pin_attestor(typed, lookup.as_ref(), output)?);
    }
    for id in &arguments.federation {
        settings.federations.push(pin_federation(id, lookup.as_ref(), output)?);
    }
    if settings.attestors.is_empty() && settings.federations.is_empty() {
        output.say(
            "the page shows every signer as unknown: name the ones to trust with --attestor or --federation",
        );
    }
    sources::advise(context, &arguments.lookup, trust.as_ref(), output);

    let page = settings.verify_page();
    files::write_result(&arguments.output, page.as_bytes(), "such a page", is_page)?;
    let policy = content_security_policy(&page);
    let written = WrittenPage { file: &arguments.output, bytes: page.len(), content_security_policy: policy };
    output.result(&written, || {
        format!(
            "wrote {}: open it in a browser\n\
             if your site sends a content security policy, it has to send this one for the page instead:\n  \
             Content-Security-Policy: {policy}",
            names::shown(&arguments.output)
        )
    });
    Ok(())
}

/// Returns the log from which keys and revocations are read, if any are. `answering` is a `--lookup` that works.
fn registry_source(
    context: &Context,
    arguments: &Arguments,
    answering: Option<&str>,
    trust: Option<&Anchor>,
) -> Option<OsString> {
    if arguments.registry.is_some() || arguments.federation.is_empty() {
        return arguments.registry.clone();
    }
    let named = arguments.lookup.iter().find(|url| *url != sources::OWN_FOLDER);
    let node = answering
        .map(String::from)
        .or_else(|| sources::default_node(context, trust?))
        .or_else(|| named.cloned());
    node.map(OsString::from)
}

fn replay(context: &Context, log: &OsStr, trust: Option<&mut Anchor>) -> Result<Lookup, Failure> {
    let trust =
        trust.ok_or_else(|| Failure::Usage("reading the registry needs --council or --policy".into()))?;
    signers::update(context, trust, log)?;
    replay_all(context, log, trust)
}

fn pin_attestor(typed: &OsStr, lookup: Option<&Lookup>, output: Output) -> Result<PinnedAttestor, Failure> {
    let (label, PublicKey { key, name, .. }) = labelled_key(typed)?;
    let standing = lookup.and_then(|lookup| lookup.key(&key)).map(|record| record.answer);

    let shown = label.or(name.as_ref().map(jurat_crypto::KeyName::as_str)).unwrap_or("a key");
    output.say(&format!("pinned {}: {}", printable(shown), fingerprint(&key)));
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
        return Err(Failure::Usage("--federation needs --registry, a URL as --lookup, or a node of this log that 'jurat use' remembers".into()));
    };
    let unknown = |error: Rejection| Failure::Rejected(error.to_string());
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
        Some(weakness) => Err(Failure::Rejected(format!("no receipt holds under this policy: {weakness}"))),
        None => Ok(policy),
    }
}
