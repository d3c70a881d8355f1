//! `jurat federation enrol` and `add-attestors`: a colleague asks to be an attestor, and an admin agrees.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::Args;
use jurat_client::registry_json::{FederationShown, Query};
use jurat_crypto::{NetworkId, VerifyingKey};
use jurat_log::fingerprint;
use jurat_text::{Command, names};
use jurat_trust::{Act, EnrolmentRequest, FederationId, MAX_KEYS, OrderedTime, RulesVersion};
use serde::Serialize;

use super::{expiry, keys::sorted, request_file::RequestFile};
use crate::{
    Failure,
    registry::operation::{AskArguments, ask_with_requests, client_of, history_of},
    shared::{
        context::Context,
        defaults::TypedNode,
        keys::{key_names::hex, passphrase::PassphraseArguments, signer},
        operation_arguments::{By, federation_id, public_key},
        output::Output,
        registry::{OpenRegistry, ask_node, rules_at},
    },
};

const NEEDS_LATER_RULES: &str = "a request to enrol needs version 5 of the registry's rules ('jurat proposal create \
    --adopt-rules 5'); until the council adopts them, see 'jurat federation add-attestors --help'";

/// Write a request to enrol your key in a federation
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation enrol fed:lab --key ana.key --node http://127.0.0.1:8100\n\
    writes ana.enrol. The file is not secret, and does not expire. Once an admin submits it, the key's\n\
    name is public for ever."
)]
pub(crate) struct RequestArguments {
    /// The federation
    #[arg(value_parser = federation_id)]
    federation: FederationId,
    /// Your key file, the public half of a key in ssh-agent, or a guest's directory
    #[arg(short = 'k', long, value_name = "FILE")]
    key: Option<PathBuf>,
    /// A node of the network, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// The network, for offline use: council.json, genesis.json or a directory with one of them
    #[arg(short = 'c', long, value_name = "SOURCE")]
    council: Option<OsString>,
    /// Where to write the request [default: the key file's name, with .enrol]
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
}

/// A written request, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct WrittenRequest {
    /// The file with the request.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    file: PathBuf,
    /// The federation that is asked.
    federation: FederationId,
    /// The name of the key.
    name: String,
    /// The fingerprint of the key.
    fingerprint: String,
}

pub(super) fn request(
    context: &Context,
    arguments: &RequestArguments,
    output: Output,
) -> Result<(), Failure> {
    let RequestArguments { federation, key, node, council, out, passphrase } = arguments;
    let path = context.attestor_key(key.as_ref())?;
    let node = if council.is_some() { context.nodes_if_any(node) } else { Some(context.nodes(node)?) };
    let signer = signer::open(path, passphrase)?;
    let name = signer.vkey()?.name().clone();
    let key = signer.verifying_key();
    let client = client_of(context, node.as_deref())?;
    let history = history_of(council.as_deref(), client.as_ref())?;
    if history.seats().any(|seat| *seat.member.link.key() == key) {
        return Err(Failure::Usage(
            "a key has one role for ever, and this is a member's link key: make another with 'jurat keygen'"
                .into(),
        ));
    }
    let network = history.genesis().network();
    let signature = signer.sign_for(network, &EnrolmentRequest::message(&name, &key, network, federation))?;
    // A follower has no registry to ask.
    if let Some(client) = &client
        && let Some(rules) = crate::runtime()?.block_on(rules_at(client))
    {
        // Anyone could register a mistyped id later, and use the request.
        ask_node::<FederationShown>(client, &Query::Federation(federation.clone()))?;
        if rules < RulesVersion::FIFTH.number() {
            output.complain(NEEDS_LATER_RULES);
        }
    }

    let by_default = || Path::new(path.file_name().unwrap_or("key".as_ref())).with_extension("enrol");
    let path = out.clone().unwrap_or_else(by_default);
    let request = EnrolmentRequest::new(name, key, signature);
    let file = RequestFile { network, federation: federation.clone(), request };
    file.write(&path)?;
    show_request(&path, &file, output);
    Ok(())
}

pub(crate) fn show_request(
    path: &Path,
    RequestFile { federation, request, .. }: &RequestFile,
    output: Output,
) {
    let requested = WrittenRequest {
        file: path.into(),
        federation: federation.clone(),
        name: request.name.to_string(),
        fingerprint: fingerprint(&request.key),
    };
    output.result(&requested, || {
        let (WrittenRequest { name, fingerprint, .. }, file) = (&requested, names::shown(path));
        let add = Command::new("jurat federation add-attestors").path(path, "REQUEST");
        format!(
            "{file}: {name} asks to attest for {federation}\n  fingerprint {fingerprint}\n\
             an admin compares the fingerprint, and then runs this with their key file or node directory:{}",
            add.option("--as", federation, "FEDERATION").flag("--key ADMIN").line()
        )
    });
}

/// Enrol attestor keys in a federation
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat federation add-attestors ana.enrol ben.enrol --as fed:lab --key admin.key \\\n    \
    --node http://127.0.0.1:8100\n\
    Colleagues write their requests with 'jurat federation enrol', and 'jurat operation show FILE' shows\n\
    one. A key without a request has to sign too. Before version 5 of the rules, that is the only way:\n\
    name the public key, add --sign-only ana.json, and have its holder run 'jurat operation submit\n\
    ana.json --sign ana.key --node URL'.\n\
    --until takes a second operation. If several admins sign, use 'jurat federation retire-key --until'."
)]
pub(crate) struct AddArguments {
    /// A request to enrol, whose name becomes public for ever; or a vkey, hex, or a file with either
    #[arg(value_name = "KEY", value_parser = Attestor::read, required = true)]
    attestors: Vec<Attestor>,
    /// The last moment at which the keys can sign, such as 2027-06-30T12:00:00Z; at most a year ahead
    #[arg(long, value_name = "TIME", value_parser = expiry::time)]
    #[arg(conflicts_with_all = ["sign_only", "sequence", "receipt"])]
    until: Option<OrderedTime>,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    ask: AskArguments,
}

#[derive(Debug, Clone)]
enum Attestor {
    /// A key that signs the operation.
    Key(VerifyingKey),
    /// A request, with the name of its file.
    Request(String, Box<RequestFile>),
}

impl Attestor {
    fn read(text: &str) -> Result<Self, String> {
        match RequestFile::read(Path::new(text))? {
            Some(file) => Ok(Self::Request(text.into(), file.into())),
            None => public_key(text).map(Self::Key),
        }
    }
}

pub(super) fn add(context: &Context, arguments: &AddArguments, output: Output) -> Result<(), Failure> {
    let AddArguments { attestors, until, by, ask } = arguments;
    let (mut signers, mut files) = (Vec::new(), Vec::new());
    for attestor in attestors {
        match attestor {
            Attestor::Key(key) => signers.push(*key),
            Attestor::Request(path, file) => files.push((path.as_str(), &**file)),
        }
    }
    let requests =
        if files.is_empty() { Vec::new() } else { new_requests(context, &files, arguments, output)? };

    let enrol = |requests: &[EnrolmentRequest]| {
        let keys: Vec<_> =
            requests.iter().map(|request| request.key).chain(signers.iter().copied()).collect();
        let act = Act::AddAttestors { keys: sorted(&keys) };
        ask_with_requests(context, by.federation(context)?, act, requests, ask, output)?;
        until.map_or(Ok(()), |until| expiry::set(context, by.federation(context)?, &keys, until, ask, output))
    };
    if signers.is_empty() && requests.is_empty() {
        Err(Failure::Rejected("no request is new, so nothing has changed".into()))
    } else if signers.is_empty() && ask.can_repeat() {
        requests.chunks(MAX_KEYS).try_for_each(enrol)
    } else {
        enrol(&requests)
    }
}

/// Checks all requests before any is submitted, and leaves out those that the federation has granted before.
fn new_requests(
    context: &Context,
    files: &[(&str, &RequestFile)],
    AddArguments { by, ask, until, .. }: &AddArguments,
    output: Output,
) -> Result<Vec<EnrolmentRequest>, Failure> {
    let client = ask.client(context)?;
    let network = ask.history(context)?.genesis().network();
    let mut requests = BTreeMap::new();
    for (path, file) in files {
        check_addressee(file, network, by.federation(context)?)
            .map_err(|reason| Failure::Rejected(format!("{path} {reason}")))?;
        requests.insert(hex(&file.request.key), (path, &file.request));
    }

    if let Some(client) = client {
        if ask.rules(context)? < RulesVersion::FIFTH.number() {
            return Err(Failure::Rejected(NEEDS_LATER_RULES.into()));
        }
        for known in OpenRegistry::Node(client).attestors(by.federation(context)?)?.answer.attestors {
            if let Some((path, _)) = requests.remove(&known.key) {
                if until.is_some() && known.revoked_at.is_none() {
                    return Err(Failure::Rejected(format!(
                        "{path} is enrolled already, without an end: use 'jurat federation retire-key --until'"
                    )));
                }
                let standing = known.revocation_in_words().unwrap_or_else(|| "enrolled already".into());
                output.complain(&format!("{path} is left out: its key was {standing}"));
            }
        }
    }
    Ok(requests.into_values().map(|(_, request)| request.clone()).collect())
}

fn check_addressee(file: &RequestFile, network: NetworkId, federation: &FederationId) -> Result<(), String> {
    if file.network != network {
        Err(format!("is for another network, {}: ask for a new request", file.network))
    } else if file.federation != *federation {
        Err(format!("asks to join {}, not {federation}: ask for a new request", file.federation))
    } else {
        Ok(())
    }
}
