//! `jurat registry replay`

use std::ffi::OsString;

use clap::Args;
use jurat_client::{
    registry_json::{AsOf, FederationShown, ProposalShown, Summary, TrustShown},
    time::rfc3339,
};
use jurat_trust::{
    Proposals,
    view::{FederationView, ProposalView, TrustView},
};
use jurat_verify::rules::ReplayRefusal;
use serde::Serialize;

use super::show::describe;
use crate::{
    Failure,
    shared::{context::Context, output::Output, registry::log_choice::LogChoice},
};

/// Rebuild the registry from a log alone, and compare it with what the council certified
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat registry replay --log http://127.0.0.1:8100 --policy council.policy\n\
    Reads every entry, checks it against the checkpoint, and replays every operation. Exit code 1 if\n\
    a check fails, or the result differs from what the council certified.\n\n\
    Example: jurat registry replay --log log-2026 --council council.json --checkpoint report.pdf.jurat\n\
    rebuilds it from an exported log, as it was when a receipt was given."
)]
pub(crate) struct Arguments {
    /// The log: the URL of a node or of any server with C2SP tiles, a directory of tiles, or
    /// a node's directory
    #[arg(long, value_name = "URL|DIR")]
    log: OsString,
    #[command(flatten)]
    choice: LogChoice,
}

/// The rebuilt registry, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Rebuilt {
    /// The log's origin.
    origin: String,
    /// The epoch of the checkpoint's batch.
    epoch: u64,
    /// The sequence of that batch.
    sequence: u64,
    /// The number of operations that took effect up to there.
    operations: u64,
    /// The number of entries that were refused when they were executed.
    refused: u64,
    /// The first 100 of these.
    refusals: Vec<ReplayRefusal>,
    /// The digest of the registry in the checkpoint, in hex.
    certified_digest: String,
    /// True if the rebuilt registry has the certified digest.
    matches: bool,
    #[serde(flatten)]
    summary: AsOf<Summary>,
    /// The whole registry.
    state: RegistryDump,
}

/// The whole content of the registry.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct RegistryDump {
    /// All federations.
    federations: Vec<FederationShown>,
    /// All trust relations.
    trust: Vec<TrustShown>,
    /// All proposals.
    proposals: Vec<ProposalShown>,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let mut replayed = arguments.choice.replay(context, &arguments.log)?;
    if let Some(withheld) = &replayed.withheld {
        output.complain(&crate::shared::log_source::redactions::withheld_warning(withheld));
    }
    let refusals = std::mem::take(&mut replayed.refusals);
    let (registry, checkpoint, stamp) = (&replayed.registry, &replayed.checkpoint, replayed.stamp);
    let matches = replayed.digest() == stamp.registry;
    let summary = Summary::of(registry);
    let federations: Vec<FederationView> = registry.federations_after(None).collect();
    let trust = federations.iter().flat_map(|source| registry.trust_from(&source.id));
    let trust: Vec<TrustView> = trust.collect();
    let proposals: Vec<ProposalView> = registry.list_proposals(Proposals::All, 0, usize::MAX);
    let rebuilt = Rebuilt {
        origin: checkpoint.origin().to_string(),
        epoch: stamp.epoch,
        sequence: stamp.sequence,
        operations: replayed.operations,
        refused: replayed.refused,
        refusals,
        certified_digest: stamp.registry.to_string(),
        matches,
        summary: AsOf::new(checkpoint.size().value(), checkpoint.root(), registry, summary),
        state: RegistryDump {
            federations: federations.into_iter().map(FederationShown::from).collect(),
            trust: trust.into_iter().map(TrustShown::from).collect(),
            proposals: proposals.into_iter().map(ProposalShown::from).collect(),
        },
    };
    output.result(&rebuilt, || {
        let verdict = if matches { "as the council certified" } else { "NOT what the council certified" };
        let mut text = format!(
            "{}, {verdict}\n  operations   {}\n  refused      {}\n  batch        {} of epoch {}, ordered {}",
            describe(&rebuilt.summary),
            rebuilt.operations,
            rebuilt.refused,
            rebuilt.sequence,
            rebuilt.epoch,
            rfc3339(stamp.time.0)
        );
        for ReplayRefusal { index, reason } in &rebuilt.refusals {
            text += &format!("\n  entry {index} was refused: {reason}");
        }
        text
    });
    replayed.confirm()
}
