//! `jurat log tail`

use std::time::Duration;

use clap::Args;
use jurat_api::RedactedEntry;
use jurat_client::Request;
use jurat_council::{CouncilChange, LayoutError};
use jurat_log::{
    BatchStamp, Checkpoint, Entry, Erasure, Note, OrderedTime, PrivateCommitment, Redaction, TILE_WIDTH,
    redaction::may_have_redactions, validate_attestation,
};
use jurat_text::printable;
use jurat_trust::{
    Operation, ProposalId, SequenceDomain, SignedOperation,
    standing::{Standing, Topic},
};
use serde::Serialize;
use tokio::runtime::Runtime;

use super::opaque::Opaque;
use crate::{
    Failure,
    shared::{
        client::Client,
        context::Context,
        defaults::TypedNode,
        log_source::{OpenedLog, Tiles, tiles},
        output::Output,
        signers::{self, SignerArguments},
        target::Demand,
    },
};

/// Show the last entries of a log, and follow new ones
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat log tail --node http://127.0.0.1:8100 -n 5 --follow\n\
    Shows what the node serves; only a receipt proves that an entry is in the log.")]
pub(crate) struct Arguments {
    /// The node, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// Number of entries to show
    #[arg(short = 'n', long, default_value_t = 10)]
    lines: u64,
    /// Keep showing new entries, until interrupted
    #[arg(short, long)]
    follow: bool,
    #[command(flatten)]
    signers: SignerArguments,
}

const TIMEOUT: Duration = Duration::from_secs(10);

/// An entry, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct EntryJson {
    /// The entry's place in the log.
    pub(super) index: u64,
    /// Its leaf hash, computed here from the bytes.
    pub(super) leaf_hash: String,
    /// `attestation`, `registry-operation`, `private-commitment`, `council-change`, `ordered-time`, `standing` or
    /// `erasure`; `erased` or `withheld` for a [missing entry](withholding.md); `opaque` in another program's log.
    kind: &'static str,
    /// `true`; only for an attestation or operation that was refused when it was executed, and has no effect.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    refused: bool,
    /// The attestor's vkey; null for other entries.
    pub(super) attestor: Option<String>,
    /// Predicate type of the statement; null if the log does not accept the statement.
    predicate_type: Option<String>,
    /// The files that an attestation is about.
    subjects: Vec<ShownSubject>,
    /// Only for a change of the council, whether or not it took effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    change: Option<ShownChange>,
    /// Only for a registry operation.
    #[serde(skip_serializing_if = "Option::is_none")]
    operation: Option<ShownOperation>,
    /// Only for a private commitment.
    #[serde(skip_serializing_if = "Option::is_none")]
    private: Option<ShownPrivate>,
    /// Only for the entry before the operations of a batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    ordered: Option<ShownTime>,
    /// Only for `opaque`: the entry's bytes in base64.
    #[serde(skip_serializing_if = "Option::is_none")]
    data: Option<Opaque>,
    /// Index of the decision that erased the entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    decision: Option<u64>,
    /// The reason why the entry is missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    /// Only for a decision to erase an entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    erases: Option<ShownErasure>,
    /// Only for `standing`: a key in hex, a federation's id, or `start` for the first such entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    topic: Option<String>,
}

impl EntryJson {
    const fn new(index: u64, leaf_hash: String, kind: &'static str) -> Self {
        Self {
            index,
            leaf_hash,
            kind,
            refused: false,
            attestor: None,
            predicate_type: None,
            subjects: Vec::new(),
            change: None,
            operation: None,
            private: None,
            ordered: None,
            data: None,
            decision: None,
            reason: None,
            erases: None,
            topic: None,
        }
    }

    /// Describes an item of a council's log if it is a placeholder.
    fn of_redaction(index: u64, item: &[u8]) -> Option<Self> {
        let redaction = Redaction::decode(item)?;
        let RedactedEntry { decision, reason, .. } = (&redaction).into();
        let kind = if decision.is_some() { "erased" } else { "withheld" };
        Some(Self {
            decision,
            reason: Some(reason),
            ..Self::new(index, redaction.tombstone.leaf_hash.to_string(), kind)
        })
    }
}

/// A decision to erase an entry.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ShownErasure {
    /// Index of the erased entry.
    index: u64,
    /// The approved proposal.
    proposal: ProposalId,
}

/// A registry operation.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ShownOperation {
    /// The federation that submitted it.
    federation: String,
    /// The domain in which its sequence is counted.
    domain: SequenceDomain,
    /// Its number in that domain.
    sequence: u64,
    /// Number of signatures.
    signatures: usize,
}

/// The commitment to a private event, which is all that the public ever sees of it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ShownPrivate {
    /// The commitment, in hexadecimal.
    commitment: String,
    /// Its tag, in hexadecimal.
    tag: String,
}

/// The time at which the following operations were ordered.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ShownTime {
    /// The batch's sequence.
    sequence: u64,
    /// Time at which it was ordered.
    time: String,
}

/// A request to change the council. `jurat council show` reports whether it took effect.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ShownChange {
    /// The epoch that the change ends.
    epoch: u64,
    /// The name of the member that joins.
    #[serde(skip_serializing_if = "Option::is_none")]
    joins: Option<String>,
    /// The names of the three members with which a solo log grows, in place of `joins`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    invited: Vec<String>,
    /// The id of the member that leaves.
    #[serde(skip_serializing_if = "Option::is_none")]
    leaves: Option<u16>,
    /// Present if the member that leaves and joins is the same: `ordinary` or `disaster`.
    #[serde(skip_serializing_if = "Option::is_none")]
    rejoin: Option<&'static str>,
    /// The proposal that the change is based on, in place of members' signatures.
    #[serde(skip_serializing_if = "Option::is_none")]
    proposal: Option<ProposalId>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct ShownSubject {
    /// A subject's name, or null.
    name: Option<String>,
    /// Its SHA-256 digest, or null.
    sha256: Option<String>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let nodes = context.nodes(&arguments.node)?;
    let mut anchor = context.target(Some(nodes.as_ref()), arguments.signers.read()?, Demand::History)?;
    let client = context.client(&nodes, TIMEOUT)?;
    let mut source = tiles(context, nodes.as_ref())?;
    let runtime = crate::runtime()?;

    let mut next = None;
    loop {
        let latest = checkpoint(&client, &mut source, &runtime)?;
        let size = latest.as_ref().map_or(0, |(size, _)| *size);
        let from = next.unwrap_or(size.saturating_sub(arguments.lines));
        // The checkpoint of an empty log has no quorum, and no policy needs to accept it.
        if let Some((1.., note)) = &latest {
            if let Some(anchor) = &mut anchor {
                // An idle log needs no request for its history every second.
                if from < size || next.is_none() || anchor.endorse(note).is_err() {
                    signers::update(context, anchor, nodes.as_ref())?;
                    anchor.endorse(note)?;
                }
            }
            if from < size {
                show_entries(&source, note, from, output).map_err(|failure| {
                    Failure::BadResponse(format!("the node's entries: {}", failure.message()))
                })?;
            }
        }
        output.written()?;

        if !arguments.follow {
            return if latest.is_some() { Ok(()) } else { runtime.block_on(check_empty(&client)) };
        }
        next = Some(size.max(from));
        std::thread::sleep(Duration::from_secs(1));
    }
}

/// Returns the node's checkpoint with its size, or `None` if it serves none.
fn checkpoint(
    client: &Client,
    source: &mut Tiles,
    runtime: &Runtime,
) -> Result<Option<(u64, Note)>, Failure> {
    let answer = runtime.block_on(client.send(Request::get("/checkpoint")))?;
    let body = match answer.status.as_u16() {
        404 => source.checksum_database(),
        _ => Some(answer.success()?.into()),
    };
    let Some(body) = body else { return Ok(None) };

    let nonsense =
        |error: &dyn std::fmt::Display| Failure::BadResponse(format!("the node's checkpoint: {error}"));
    let note = Note::parse(&body).map_err(|error| nonsense(&error))?;
    let size = Checkpoint::parse(note.text()).map_err(|error| nonsense(&error))?.size();
    Ok(Some((size.value(), note)))
}

/// Fails if a node that serves no checkpoint has certified entries, since no output would suggest an empty log.
async fn check_empty(client: &Client) -> Result<(), Failure> {
    if client.send(Request::get("/checkpoint?certified")).await?.status.is_success() {
        return Err(Failure::Incomplete(
            "the node shows no entries until its witnesses have cosigned".into(),
        ));
    }
    Ok(())
}

fn show_entries(source: &Tiles, note: &Note, from: u64, output: Output) -> Result<(), Failure> {
    let log = OpenedLog::new(source.clone(), note, note.clone())?;
    let width = TILE_WIDTH as u64;
    for bundle in from / width..log.bundles() {
        for (index, bytes) in (bundle * width..).zip(log.bundle(bundle)?).filter(|(index, _)| *index >= from)
        {
            let shown = shown_in(&log.checkpoint, index, &bytes).map_err(Failure::bad_response)?;
            output.result(&shown, || describe(&shown));
        }
    }
    Ok(())
}

/// Returns the description of an entry in the log of this checkpoint, which may be another program's.
pub(super) fn shown_in(checkpoint: &Checkpoint, index: u64, bytes: &[u8]) -> Result<EntryJson, Unreadable> {
    if let Some(shown) = EntryJson::of_redaction(index, bytes).filter(|_| may_have_redactions(checkpoint)) {
        return Ok(shown);
    }
    match (Entry::decode(bytes), BatchStamp::of(checkpoint)) {
        // Any bytes may look like Jurat's short entries by chance, but not like an attestation with its statement.
        (Ok(Entry::Attestation(attestation)), _) if validate_attestation(&attestation).is_ok() => {
            shown(index, bytes, &Entry::Attestation(attestation))
        }
        (_, Ok(None)) => {
            let opaque = EntryJson::new(index, jurat_log::leaf_hash(bytes).to_string(), "opaque");
            Ok(EntryJson { data: Some(Opaque(bytes.into())), ..opaque })
        }
        (entry, _) => shown(index, bytes, &entry?),
    }
}

/// Returns the description of an entry, or an error if its content can't be read.
pub(crate) fn shown(index: u64, bytes: &[u8], entry: &Entry) -> Result<EntryJson, Unreadable> {
    let shown = |kind| EntryJson::new(index, jurat_log::leaf_hash(bytes).to_string(), kind);
    Ok(match entry {
        Entry::Attestation(attestation) => {
            let statement = validate_attestation(attestation).ok();
            let subjects = statement.iter().flat_map(jurat_log::Statement::subjects);
            let subject = |subject: &jurat_log::Subject| ShownSubject {
                name: subject.name().map(str::to_owned),
                sha256: subject.sha256().map(|digest| digest.to_string()),
            };
            EntryJson {
                attestor: Some(attestation.attestor().to_string()),
                predicate_type: statement.as_ref().map(|statement| statement.predicate_type().to_owned()),
                subjects: subjects.map(subject).collect(),
                ..shown("attestation")
            }
        }
        Entry::RegistryOperation(operation) => {
            let signed = SignedOperation::decode(operation.as_bytes())?;
            let Operation { federation, sequence, act } = signed.operation();
            let operation = ShownOperation {
                federation: federation.to_string(),
                domain: act.domain(),
                sequence: *sequence,
                signatures: signed.signatures().len(),
            };
            EntryJson { operation: Some(operation), ..shown("registry-operation") }
        }
        Entry::PrivateCommitment(PrivateCommitment { commitment, tag }) => {
            let private = ShownPrivate { commitment: commitment.to_string(), tag: tag.to_string() };
            EntryJson { private: Some(private), ..shown("private-commitment") }
        }
        Entry::CouncilChange(change) => {
            let change = CouncilChange::decode(change.as_bytes())?;
            let invited = crate::shared::change_file::invited(&change);
            let joins =
                change.change().joins().filter(|_| invited.is_empty()).map(|node| node.name.to_string());
            let leaves = change.change().leaves().map(|id| id.0);
            let rejoin =
                change.rejoin().map(|rejoin| if rejoin.is_disaster { "disaster" } else { "ordinary" });
            let proposal = change.proposal();
            let change = ShownChange { epoch: change.epoch().0, joins, invited, leaves, rejoin, proposal };
            EntryJson { change: Some(change), ..shown("council-change") }
        }
        Entry::OrderedTime(OrderedTime { sequence, time }) => {
            let time = jurat_client::time::rfc3339(time.0);
            EntryJson { ordered: Some(ShownTime { sequence: *sequence, time }), ..shown("ordered-time") }
        }
        Entry::Refused(refused) => {
            EntryJson { refused: true, ..self::shown(index, bytes, &refused.clone().submitted())? }
        }
        Entry::Erasure(Erasure { proposal, tombstone }) => {
            let erases = ShownErasure { index: tombstone.index.value(), proposal: ProposalId(*proposal) };
            EntryJson { erases: Some(erases), ..shown("erasure") }
        }
        Entry::Standing(standing) => {
            let topic = match Standing::decode(&standing.record)?.topic() {
                Topic::Start => "start".into(),
                Topic::Federation(id) => id.to_string(),
                Topic::Key(key) => key.to_string(),
            };
            EntryJson { topic: Some(topic), ..shown("standing") }
        }
    })
}

/// The reason why the content of an entry can't be shown.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Unreadable {
    #[error(transparent)]
    Entry(#[from] jurat_log::EntryError),
    #[error(transparent)]
    Change(#[from] LayoutError),
    #[error(transparent)]
    Operation(#[from] jurat_trust::DecodeError),
}

pub(crate) fn describe(shown: &EntryJson) -> String {
    let subjects: Vec<String> = shown
        .subjects
        .iter()
        .map(|subject| {
            let digest = subject.sha256.as_deref().map_or("?", |digest| &digest[..12]);
            format!("{} {digest}..", printable(subject.name.as_deref().unwrap_or("(unnamed)")))
        })
        .collect();
    if let Some(ShownChange { joins: Some(name), rejoin: Some(kind), .. }) = &shown.change {
        return format!("{:>8}  (council)  {name} rejoins after losing its data ({kind})", shown.index);
    }
    if let Some(ShownChange { epoch, joins, invited, leaves, .. }) = &shown.change {
        let who = match (joins, leaves) {
            _ if !invited.is_empty() => format!("{} join", invited.join(", ")),
            (Some(name), Some(id)) => format!("{name} takes the place of replica {id}"),
            (Some(name), None) => format!("{name} joins"),
            (None, id) => format!("replica {} leaves", id.unwrap_or_default()),
        };
        return format!("{:>8}  (council)  {who} at the end of epoch {epoch}", shown.index);
    }
    if let Some(ShownOperation { federation, domain, sequence, .. }) = &shown.operation {
        let refused = if shown.refused { ", refused" } else { "" };
        return format!(
            "{:>8}  (registry)  {federation}, {domain} operation {sequence}{refused}",
            shown.index
        );
    }
    if let Some(reason) = &shown.reason {
        return format!("{:>8}  ({})  {}", shown.index, shown.kind, printable(reason));
    }
    if let Some(ShownErasure { index, proposal }) = &shown.erases {
        return format!("{:>8}  (council)  erases entry {index}, by proposal {proposal}", shown.index);
    }
    if let Some(topic) = &shown.topic {
        return format!("{:>8}  (standing)  {topic}", shown.index);
    }
    if let Some(data) = &shown.data {
        return format!("{:>8}  {data}", shown.index);
    }
    if let Some(ShownPrivate { commitment, .. }) = &shown.private {
        return format!("{:>8}  (private)  {}..", shown.index, &commitment[..12]);
    }
    if let Some(ShownTime { sequence, time }) = &shown.ordered {
        return format!("{:>8}  (time)  {time}, sequence {sequence}", shown.index);
    }
    let attestor = shown.attestor.as_deref().and_then(|vkey| vkey.split('+').next()).unwrap_or_default();
    let refused = if shown.refused { "(refused)  " } else { "" };
    format!("{:>8}  {refused}{attestor}  {}", shown.index, subjects.join(", "))
}
