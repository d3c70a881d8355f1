//! Requests to the registry: an operation is built and signed, then submitted or written to a file for others
//! to sign.

use std::{
    ffi::{OsStr, OsString},
    path::{Path, PathBuf},
    sync::OnceLock,
    time::Duration,
};

use clap::Args;
use jurat_attest::{Signer, receipts::check_receipt_place};
use jurat_client::{
    Refusal,
    registry_json::{Query, Summary},
};
use jurat_council::CouncilHistory;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_text::{Command, names};
use jurat_trust::{
    Act, EnrolmentRequest, FederationId, Operation, ProposalId, RulesVersion, SequenceDomain, SignedOperation,
};
use serde::Serialize;

use super::{
    file::OperationFile,
    first_keys::{FirstKeys, warn_of_first_keys},
    needs::{Need, needs},
    obstacle::{self, UNCHECKED, last_sequence},
    signatures::{known_federation, sign_by_default, sign_except},
    theft::{AddedKey, Theft},
};
use crate::{
    Failure,
    registry::{bars, payload},
    shared::{
        client::{Client, LoggedReceipt},
        context::Context,
        defaults::TypedNode,
        files::write_receipt,
        history::{fetch_history, read_history},
        keys::{key_names::hex, passphrase::PassphraseArguments, signer},
        output::Output,
        registry::{OpenRegistry, ask_node},
        target::Demand,
    },
};

/// Time limit for a submission. It is longer than a node waits, so that the node reports why there is no
/// receipt.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Arguments for signing an operation and submitting it.
#[derive(Debug, Args)]
pub(crate) struct AskArguments {
    /// A signing key file, a public key in ssh-agent, or a node's directory for its link key, which
    /// implies --node and --as; repeatable
    #[arg(short = 'k', long = "key", value_name = "FILE")]
    keys: Vec<PathBuf>,
    /// The node to submit to, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// Write the operation to a file for others to sign, instead of submitting it
    #[arg(long, value_name = "FILE", conflicts_with_all = ["receipt", "policy"])]
    pub(crate) sign_only: Option<PathBuf>,
    /// The network, for offline use: council.json, genesis.json or a directory with one of them
    #[arg(short = 'c', long, value_name = "SOURCE")]
    council: Option<OsString>,
    /// The operation's sequence number; files that circulate at once need different ones [default: the next]
    #[arg(long, value_name = "N")]
    sequence: Option<u64>,
    /// Save the receipt to this file
    #[arg(long, value_name = "FILE")]
    receipt: Option<PathBuf>,
    /// Verify the receipt against this history or policy
    #[arg(short = 'p', long, value_name = "FILE")]
    policy: Option<PathBuf>,
    #[command(flatten)]
    passphrase: PassphraseArguments,
    #[arg(skip)]
    client: Box<OnceLock<Result<Option<Client>, Failure>>>,
}

/// Identifies an operation.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct Identity {
    /// The operation's id: the digest of the signed message.
    operation: String,
    /// Only for an operation that makes a proposal: the proposal's id.
    #[serde(skip_serializing_if = "Option::is_none")]
    proposal: Option<String>,
    /// The federation that submitted it; `-` with sequence 0 for `jurat revoke`, and for a vote by a link key.
    federation: FederationId,
    /// The domain in which its sequence is counted.
    domain: SequenceDomain,
    /// Its number in that domain.
    sequence: u64,
    /// The operation's effect, in words.
    does: String,
}

impl Identity {
    fn of(file: &OperationFile) -> Self {
        let Operation { federation, sequence, act } = file.operation();
        Self {
            operation: file.id().to_string(),
            proposal: matches!(act, Act::Propose(_)).then(|| ProposalId(file.id()).to_string()),
            federation: federation.clone(),
            domain: act.domain(),
            sequence: *sequence,
            does: file.does(),
        }
    }
}

/// An operation in a file, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct WrittenOperation {
    /// The file with the operation.
    #[serde(serialize_with = "jurat_text::names::serialize")]
    file: PathBuf,
    #[serde(flatten)]
    identity: Identity,
    /// The keys that signed; all signatures are valid.
    signed_by: Vec<String>,
}

/// An operation in the log, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Taken {
    #[serde(flatten)]
    identity: Identity,
    /// The entry's place in the log.
    index: u64,
    /// The entry's leaf hash.
    leaf_hash: String,
    /// The log size in the checkpoint.
    log_size: u64,
    /// Time at which the council ordered the batch that the checkpoint names.
    batch_time: Option<String>,
    /// The members that cosigned the checkpoint, according to the node.
    cosigners: Vec<String>,
    /// Path of the receipt, or null.
    #[serde(serialize_with = "jurat_text::names::serialize_optional")]
    receipt: Option<PathBuf>,
    /// Only for a theft with a date, and if the log can be read: the keys that the stolen one has brought in since.
    #[serde(skip_serializing_if = "Option::is_none")]
    added_keys: Option<Vec<AddedKey>>,
}

impl AskArguments {
    /// Returns the command's nodes. Only an operation that goes into a file may have none.
    pub(crate) fn nodes(&self, context: &Context) -> Result<Option<String>, Failure> {
        if self.sign_only.is_some() {
            Ok(context.nodes_if_any(&self.node))
        } else {
            context.nodes(&self.node).map(Some)
        }
    }

    /// Returns the command's one client, if a node is named.
    pub(crate) fn client(&self, context: &Context) -> Result<Option<Client>, Failure> {
        let connect = || {
            let Some(client) = client_of(context, self.nodes(context)?.as_deref())? else { return Ok(None) };
            // A node of another network would give misleading answers long before anything is signed.
            self.keys.iter().try_for_each(|key| signer::check_node(key, &client))?;
            Ok(Some(client))
        };
        self.client.get_or_init(connect).clone()
    }

    /// Returns true if the arguments can serve for several operations in a row.
    pub(crate) const fn can_repeat(&self) -> bool {
        self.sign_only.is_none() && self.sequence.is_none() && self.receipt.is_none()
    }

    /// Returns true if a node's link key will be the only signer, so that no team can sign.
    pub(crate) fn is_by_node_alone(&self) -> bool {
        self.sign_only.is_none() && self.has_only_link_key()
    }

    /// Returns true if the only given key is a node's directory.
    pub(crate) fn has_only_link_key(&self) -> bool {
        matches!(self.keys.as_slice(), [only] if only.is_dir())
    }

    /// Returns the version of the registry's rules. Without a node, it is the one with which the network began.
    pub(crate) fn rules(&self, context: &Context) -> Result<u8, Failure> {
        if let Some(client) = self.client(context)? {
            return Ok(ask_node::<Summary>(&client, &Query::Summary)?.answer.rules);
        }
        let history = self.trusted_history(context)?;
        Ok(history.map_or(RulesVersion::FIRST.number(), |history| history.genesis().rules_version().number()))
    }

    /// Fails if the node's rules are older than the fourth. Without a node, the rules in force are not known.
    pub(crate) fn require_fourth_rules(&self, context: &Context, what: &str) -> Result<(), Failure> {
        if self.nodes(context)?.is_some() { require_fourth_rules(self.rules(context)?, what) } else { Ok(()) }
    }

    /// Reads the key of a command that takes exactly one.
    pub(crate) fn only_key(&self) -> Result<Signer, Failure> {
        let [path] = self.keys.as_slice() else {
            return Err(Failure::Usage("give exactly one --key".into()));
        };
        signer::open(path, &self.passphrase)
    }

    /// Signs a complete operation with one key, and submits it or writes it to its file.
    pub(crate) fn sign_and_deliver(
        &self,
        context: &Context,
        operation: Operation,
        signer: &Signer,
        output: Output,
    ) -> Result<(), Failure> {
        let client = self.client(context)?;
        let network = self.history(context)?.genesis().network();
        let signed = SignedOperation::new(operation).map_err(Failure::internal)?;
        let mut file = OperationFile { network, signed };
        file.sign(signer)?;
        self.deliver(context, &mut file, client, output)
    }

    fn deliver(
        &self,
        context: &Context,
        file: &mut OperationFile,
        client: Option<Client>,
        output: Output,
    ) -> Result<(), Failure> {
        match (&self.sign_only, client) {
            (Some(path), client) => {
                file.write_new(path, output)?;
                show_written(path, file, client.as_ref(), output)?;
                if let Some(registry) = client.map(OpenRegistry::Node) {
                    warn_of_first_keys(context, &self.keys, file, &registry, output);
                }
                advise_on_other_files(file, output);
                Ok(())
            }
            (None, _) => {
                let node = &context.nodes(&self.node)?;
                let admins = if file.has_federation() { &self.keys[..] } else { &[] };
                submit(
                    context,
                    file,
                    Origin::Command { admins },
                    node,
                    self.receipt.as_deref(),
                    self.policy.as_deref(),
                    output,
                )
            }
        }
    }

    /// Returns the history of the network that the operation is for.
    pub(crate) fn history(&self, context: &Context) -> Result<CouncilHistory, Failure> {
        self.trusted_history(context)?.map_or_else(|| history_of(None, self.client(context)?.as_ref()), Ok)
    }

    /// Returns the history in `--council`, or else the pinned one that applies.
    fn trusted_history(&self, context: &Context) -> Result<Option<CouncilHistory>, Failure> {
        let typed = self.council.as_ref().map(read_history).transpose()?;
        let nodes = self.nodes(context)?;
        let anchor =
            context.target(nodes.as_deref().map(OsStr::new), typed.map(Into::into), Demand::History)?;
        Ok(anchor.and_then(|anchor| anchor.history().cloned()))
    }

    /// Returns the given sequence, or the one after the last.
    fn sequence(&self, client: Option<&Client>, operation: &Operation) -> Result<u64, Failure> {
        match (self.sequence, client) {
            (Some(sequence), _) => Ok(sequence),
            // A registration has no earlier operation.
            (None, _) if matches!(operation.act, Act::Register(_)) => Ok(1),
            (None, Some(client)) => {
                Ok(last_sequence(&OpenRegistry::Node(client.clone()), operation)?.saturating_add(1))
            }
            (None, None) => Err(Failure::Usage(
                "say the operation's sequence: --node URL to ask for the next one, or --sequence N".into(),
            )),
        }
    }
}

pub(crate) fn client_of(context: &Context, node: Option<&str>) -> Result<Option<Client>, Failure> {
    node.map(|node| context.client(node, TIMEOUT)).transpose()
}

/// Returns the history that the user named, or else that of the node.
pub(crate) fn history_of(
    council: Option<&OsStr>,
    client: Option<&Client>,
) -> Result<CouncilHistory, Failure> {
    match (council, client) {
        (Some(council), _) => read_history(council),
        (None, Some(client)) => crate::runtime()?.block_on(fetch_history(client)),
        (None, None) => Err(Failure::Usage(
            "say which network it is for: --node URL, or --council with its council.json".into(),
        )),
    }
}

/// Submits an act of a federation.
pub(crate) fn ask(
    context: &Context,
    by: &FederationId,
    act: Act,
    arguments: &AskArguments,
    output: Output,
) -> Result<(), Failure> {
    ask_with_requests(context, by, act, &[], arguments, output).map(drop)
}

/// Like [`ask`], with any requests to enrol. Returns the operation's id.
pub(crate) fn ask_with_requests(
    context: &Context,
    by: &FederationId,
    act: Act,
    requests: &[EnrolmentRequest],
    arguments: &AskArguments,
    output: Output,
) -> Result<Digest, Failure> {
    ask_as(context, Request { by, act, enrolments: requests, bystanders: &[] }, arguments, output)
}

/// An act, with all that its signers need to know.
pub(crate) struct Request<'a> {
    pub(crate) by: &'a FederationId,
    pub(crate) act: Act,
    pub(crate) enrolments: &'a [EnrolmentRequest],
    /// Keys that were given for another operation of the command. The registry would refuse their signatures.
    pub(crate) bystanders: &'a [VerifyingKey],
}

/// Signs and delivers a request, and returns the operation's id.
pub(crate) fn ask_as(
    context: &Context,
    Request { by, act, enrolments, bystanders }: Request<'_>,
    arguments: &AskArguments,
    output: Output,
) -> Result<Digest, Failure> {
    let client = arguments.client(context)?;
    let network = arguments.history(context)?.genesis().network();
    let mut operation = Operation { federation: by.clone(), sequence: 0, act };
    let registry = client.clone().filter(|_| arguments.sequence.is_none()).map(OpenRegistry::Node);
    let mut earliest = 0;
    if let Some(registry) = &registry
        && let Some(first) = FirstKeys::find(context, &arguments.keys, network, &operation, registry)
    {
        if arguments.sign_only.is_none() {
            first.wait(&operation, registry, output)?;
        }
        // With this number, the operation passes whether it is ordered before those keys or after them.
        earliest = first.next_sequence();
    }
    operation.sequence = arguments.sequence(client.as_ref(), &operation)?.max(earliest);
    let signed = SignedOperation::new(operation).map_err(|error| Failure::Usage(error.to_string()))?;
    let mut file = OperationFile { network, signed };
    for request in enrolments {
        file.signed.add_request(request.clone()).map_err(Failure::internal)?;
    }
    if arguments.keys.is_empty() {
        sign_by_default(context, &mut file, client.as_ref(), &arguments.passphrase, output)?;
    } else {
        sign_except(&mut file, &arguments.keys, bystanders, &arguments.passphrase)?;
    }
    arguments.deliver(context, &mut file, client, output).map(|()| file.id())
}

/// Fails with advice if the rules in force are older than the fourth.
fn require_fourth_rules(rules: u8, what: &str) -> Result<(), Failure> {
    let fourth = RulesVersion::FOURTH;
    if rules >= fourth.number() {
        return Ok(());
    }
    Err(Failure::Rejected(format!(
        "{what} needs version {fourth} of the registry's rules, and this log has version {rules}: its council has to \
         adopt them first:{}",
        adoption_of(fourth.number()).line()
    )))
}

/// Returns the command by which an operator proposes a version of the registry's rules.
pub(crate) fn adoption_of(rules: u8) -> Command {
    let proposal = Command::new("jurat proposal create").option("--adopt-rules", rules, "VERSION");
    proposal.flag("--description upgrade --key NODE-DIRECTORY")
}

/// Prints the content of a file, and the signatures that are still needed, as far as they are known.
pub(super) fn show_written(
    path: &Path,
    file: &OperationFile,
    client: Option<&Client>,
    output: Output,
) -> Result<(), Failure> {
    let known = known_federation(file, client)?;
    if known.is_some() {
        let needs = needs(file, known.as_ref());
        for key in file.signers().iter().filter(|key| !needs.iter().any(|need| need.has(key))) {
            output.complain(&format!(
                "key {} has signed, but is no present key that the operation needs. Unless its grace period lets it sign this, \
                 the registry refuses the operation: then delete {} and create it again",
file.key_names().describe(key),
                names::shown(path)
            ));
        }
    }
    let registry = client.cloned().map(OpenRegistry::Node);
    let obstacle = obstacle::of_file(path, file, registry.as_ref());
    let written =
        WrittenOperation { file: path.into(), identity: Identity::of(file), signed_by: file.signers() };
    output.result(&written, || {
        let (needs, names) = (needs(file, known.as_ref()), file.key_names());
        let mut text = file.describe();
        text += &needs.iter().map(|need| format!("\n  {}", need.describe(&names))).collect::<String>();
        if obstacle.is_some() {
            return text;
        }
        if client.is_none() && file.has_federation() {
            text += &format!("\n{UNCHECKED}");
        }
        // Without the federation, more signatures may be needed than those of the keys in the operation.
        let act = &file.operation().act;
        let complete = known.is_some() || !file.has_federation() || matches!(act, Act::RotateKey(_));
        if !complete || !needs.iter().all(Need::is_met) {
            let sign = Command::new("jurat operation sign").path(path, "OPERATION").flag("--key FILE");
            text += &format!("\nothers sign with:{}", sign.line());
        }
        let submit = Command::new("jurat operation submit").path(path, "OPERATION").flag("--node URL");
        text + &format!("\nsubmit it with:{}", submit.line())
    });
    output.complain_of(obstacle.map_or_else(|| consequences(file, registry.as_ref()), |why| vec![why]));
    Ok(())
}

/// Says how another file of the same federation and domain can circulate beside this one.
pub(super) fn advise_on_other_files(file: &OperationFile, output: Output) {
    let Operation { federation, sequence, act } = file.operation();
    if file.has_federation() {
        output.say(&format!(
            "another file of {federation} for {} needs --sequence {}; submit them in the order of their numbers",
            act.domain(),
            sequence.saturating_add(1)
        ));
    }
}

/// Returns the warnings for those who are about to sign an operation.
pub(super) fn consequences(file: &OperationFile, registry: Option<&OpenRegistry>) -> Vec<String> {
    let operation = file.operation();
    let bars = registry.map(|registry| bars::before_approval(operation, registry));
    payload::notice(&operation.act).into_iter().chain(bars.unwrap_or_default()).collect()
}

/// Returns advice on an operation that the registry has refused. It follows from the federation's present state.
fn remedy(file: &OperationFile, node: &Client) -> &'static str {
    let known = known_federation(file, Some(node)).ok().flatten();
    let needs = needs(file, known.as_ref());
    let is_needed = |key: &String| needs.iter().any(|need| need.has(key));
    match (&file.operation().act, &known) {
        (Act::AddAttestors { keys }, _) if keys.iter().any(|key| !file.signers().contains(&hex(key))) => {
            ", or its holder sends you a request ('jurat federation enrol')"
        }
        (Act::Propose(_), Some(_)) if !file.signers().iter().all(is_needed) => {
            "; a member without a federation can vote, but needs one to propose: docs/registry.md, \"Who votes\""
        }
        (Act::Propose(_) | Act::Approve { .. } | Act::Witness { .. }, Some(known)) if !known.operational => {
            "; use 'jurat federation add-team', or 'jurat federation configure --min-teams N'"
        }
        _ => "",
    }
}

/// Describes a node's refusal of an operation for people.
fn describe_refusal(file: &OperationFile, origin: Origin<'_>, node: &Client, refusal: &Refusal) -> String {
    let mut text = refusal.to_string();
    if file.operation().as_ballot().is_some() {
        text = format!("the vote of this member, which has no federation ('-'): {text}");
    }
    if refusal.title() == "refused by the registry" {
        let path = if let Origin::File(path) = origin { Some(path) } else { None };
        match obstacle::way_out(path, file, &OpenRegistry::Node(node.clone())) {
            Some(way_out) => text += &format!("; {way_out}"),
            None => text += remedy(file, node),
        }
    }
    file.with_fingerprints(text)
}

/// The place from which a submitted operation comes. Advice on further steps names it.
#[derive(Clone, Copy)]
pub(super) enum Origin<'a> {
    /// The command has made the operation, and signed it with these key files of admins.
    Command { admins: &'a [PathBuf] },
    /// The operation has circulated in this file.
    File(&'a Path),
}

/// Submits an operation and waits for its receipt.
pub(super) fn submit(
    context: &Context,
    file: &OperationFile,
    origin: Origin<'_>,
    node: &str,
    receipt: Option<&Path>,
    policy: Option<&Path>,
    output: Output,
) -> Result<(), Failure> {
    let anchor = policy.map(crate::shared::signers::read_file).transpose()?;
    receipt.map(check_receipt_place).transpose()?;
    let runtime = crate::runtime()?;
    let log = context.council(node, anchor)?.check(None)?;
    let client = &log.node()?;
    let registry = OpenRegistry::Node(client.clone());
    let Operation { sequence, act, .. } = file.operation();
    if matches!(act, Act::RevokeKey { terms, .. } if terms.grace_until().is_none()) {
        require_fourth_rules(ask_node::<Summary>(client, &Query::Summary)?.answer.rules, "this revocation")?;
    }
    let is_repeated =
        *sequence > 0 && last_sequence(&registry, file.operation()).is_ok_and(|last| last >= *sequence);
    if crate::shared::confirmation::is_final(act) && !is_repeated {
        crate::shared::confirmation::confirm(&file.summary())?;
    }
    output.complain_of(consequences(file, Some(&registry)));
    let admins = if let Origin::Command { admins } = origin { admins } else { &[] };
    warn_of_first_keys(context, admins, file, &registry, output);
    let body = file.signed.encode();
    let leaf = file.to_entry().map_err(|error| Failure::Usage(error.to_string()))?.leaf_hash();
    let path = "/api/v1/operations?wait=receipt";
    let receipt_in = |answer: &[u8]| {
        let line: LoggedReceipt = serde_json::from_slice(answer)
            .map_err(|error| Failure::BadResponse(format!("the node's answer makes no sense: {error}")))?;
        line.check(&leaf, None).map_err(Failure::CheckFailed).map(|()| line)
    };
    let line = log.submit(|node| {
        let reply = runtime.block_on(node.send(jurat_client::Request::post(
            path,
            "application/octet-stream",
            body.clone(),
        )))?;
        let accepted = reply.success().map_err(|refusal| {
            Failure::from(refusal.clone()).map(|_| describe_refusal(file, origin, node, &refusal))
        })?;
        Ok(receipt_in(&accepted))
    })?;
    if let Some(path) = receipt {
        write_receipt(path, &line.receipt, output)?;
    }
    if is_repeated {
        output.complain("this operation was in the log already, so nothing has changed now");
    }
    let mut taken = Taken {
        identity: Identity::of(file),
        index: line.index,
        leaf_hash: line.leaf_hash,
        log_size: line.log_size,
        batch_time: line.batch_time,
        cosigners: line.cosigners,
        receipt: receipt.map(Path::to_owned),
        added_keys: None,
    };
    let mut text = format!(
        "{}\n  entry {} of {}, cosigned by {}",
        file.summary(),
        taken.index,
        taken.log_size,
        taken.cosigners.join(", ")
    );
    if let Some(id) = &taken.identity.proposal {
        text += &format!("\n  proposal {id}");
    }
    if let Some(receipt) = &taken.receipt {
        text += &format!("\n  receipt  {}", names::shown(receipt));
    }
    // People see the result at once, since the search for a theft's damage may be long.
    output.say(&text);
    // A deal has a forecast only once it is proposed.
    if matches!(act, Act::Propose(draft) if !draft.affected().is_empty()) {
        output.complain_of(bars::warnings(ProposalId(file.id()), &file.operation().federation, &registry));
    }
    taken.added_keys =
        Theft::of(&file.signed, node, admins).and_then(|theft| theft.show_damage(context, client, output));
    if output.is_json() {
        output.result(&taken, String::new);
    }
    Ok(())
}
