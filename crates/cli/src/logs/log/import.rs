//! `jurat log import`

mod plan;

use std::{collections::BTreeSet, ffi::OsString, time::Duration};

use clap::Args;
use jurat_api::counts;
use jurat_crypto::Digest;
use jurat_log::{Attestation, Entry, TILE_WIDTH, withdrawal_subject};
use jurat_verify::{Anchor, rules::Replayed};
use serde::Serialize;
use serde_json::Value;

use self::plan::{Plan, subjects};
use crate::{
    Failure,
    shared::{
        client::Client,
        context::Context,
        defaults::TypedNode,
        log_source::{LogArguments, OpenedLog},
        output::Output,
        registry::history_for,
        signers::{self, SignerArguments},
    },
};

/// Time limit for a submission. It is longer than a node waits, so that the node reports why there is no
/// receipt.
const TIMEOUT: Duration = Duration::from_mins(1);

/// Submit the attestations of one log to another
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat log import --log log-2026 --council old.json --node http://127.0.0.1:8100\n\
    Attestations keep their attestors' signatures; their index and time are those of the new log. The\n\
    import is idempotent, so rerun it after an interruption.\n\n\
    Revocations, federations and erasures are not imported. The command stops before it logs anything if\n\
    a statement would appear more trustworthy without them, such as one by a stolen key. Name the newest\n\
    copy of the old log, since an older one may lack a revocation."
)]
pub(crate) struct Arguments {
    #[command(flatten)]
    source: SourceArguments,
    /// The node to submit to
    // An import is permanent, so it takes no default node.
    #[arg(long, value_name = "URL", required = true)]
    node: Vec<TypedNode>,
    /// Skip statements that would appear more trustworthy in the new log than in the old
    #[arg(long)]
    leave_out: bool,
}

#[derive(Debug, Args)]
struct SourceArguments {
    /// The old log: a URL, a directory of tiles, or a node's directory
    #[arg(long, value_name = "URL|DIR")]
    log: OsString,
    #[command(flatten)]
    signers: SignerArguments,
}

/// The result, as `--json` prints it.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct ImportedEntries {
    /// The number of attestations in the old log.
    attestations: u64,
    /// The number of its other entries, which have no meaning in another log.
    skipped: u64,
    /// The number of attestations that the node refused; if there are any, the exit code is 1.
    refused: u64,
    /// The number of attestations that `--leave-out` has left out.
    left_out: u64,
    /// Size of the new log, according to the last receipt.
    log_size: u64,
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let client = context.writer(&context.nodes(&arguments.node)?, TIMEOUT)?;
    let (mut log, anchor) = arguments.source.open(context)?;
    let plan = Plan::of(&mut log, |log| arguments.source.replay(context, log, &anchor))?;
    let obstacles = plan.obstacles();
    let must_stop = !obstacles.is_empty() && !arguments.leave_out;
    output.complain_of(obstacles);
    if must_stop {
        return Err(Failure::Rejected(
            "nothing was imported; --leave-out goes on without the entries that can't be imported".into(),
        ));
    }

    let mut import =
        Import { log: &log, plan: &plan, client: &client, output, imported: ImportedEntries::default() };
    // Bad news goes first, so that a run that is cut short clears nothing.
    let unguarded = import.submit_bad_news()?;
    if import.imported.refused > 0 && !arguments.leave_out {
        return Err(Failure::Rejected(
            "the node refused findings or withdrawals, so no other statement was imported; --leave-out goes on without \
             the statements that they name"
                .into(),
        ));
    }
    import.submit_statements(&unguarded)?;

    let imported = import.imported;
    output.result(&imported, || {
        format!(
            "{} in the log of {} at {client}; {} refused, {} left out, {} skipped",
            counts::counted(
                imported.attestations - imported.refused - imported.left_out,
                "attestation is",
                "attestations are"
            ),
            counts::entries(imported.log_size),
            imported.refused,
            imported.left_out,
            counts::entries(imported.skipped)
        )
    });
    match imported.refused {
        0 => Ok(()),
        refused => Err(Failure::Rejected(format!(
            "{} refused",
            counts::counted(refused, "attestation was", "attestations were")
        ))),
    }
}

impl SourceArguments {
    fn open(&self, context: &Context) -> Result<(OpenedLog, Anchor), Failure> {
        let mut anchor = context.required_target(&self.log, self.signers.read()?)?;
        signers::update(context, &mut anchor, &self.log)?;
        Ok((LogArguments::latest_of(&self.log).within(context).open(Some(&anchor))?, anchor))
    }

    fn replay(&self, context: &Context, log: &OpenedLog, anchor: &Anchor) -> Result<Replayed, Failure> {
        let replay = || {
            let replayed =
                Replayed::of(log, anchor, &history_for(context, anchor, &self.log, None)?, &mut |_, _| {})?;
            replayed.confirm().map(|()| replayed)
        };
        replay().map_err(|failure| {
            failure.about(&"nothing was imported, since the old log's revocations can't be read")
        })
    }
}

/// An import under way.
struct Import<'a> {
    log: &'a OpenedLog,
    plan: &'a Plan,
    client: &'a Client,
    output: Output,
    imported: ImportedEntries,
}

impl Import<'_> {
    /// Submits the findings and withdrawals. Returns the subjects of those that the node refused.
    fn submit_bad_news(&mut self) -> Result<BTreeSet<Digest>, Failure> {
        let runtime = crate::runtime()?;
        let bundles: BTreeSet<u64> =
            self.plan.bad_news.iter().map(|index| index / TILE_WIDTH as u64).collect();
        let mut unguarded = BTreeSet::new();
        for bundle in bundles {
            let mut news = Vec::new();
            for (index, entry) in (bundle * TILE_WIDTH as u64..).zip(self.log.bundle(bundle)?) {
                if self.plan.bad_news.contains(&index)
                    && let Ok(Entry::Attestation(attestation)) = Entry::decode(&entry)
                {
                    news.push(attestation);
                }
            }
            let refused = runtime.block_on(submit(self.client, &news, &mut self.imported, self.output))?;
            unguarded.extend(refused.into_iter().flat_map(subjects));
        }
        Ok(unguarded)
    }

    /// Submits all other attestations, except those whose bad news the new log lacks.
    fn submit_statements(&mut self, unguarded: &BTreeSet<Digest>) -> Result<(), Failure> {
        let lacks_bad_news = |attestation: &Attestation| {
            !unguarded.is_empty()
                && (unguarded.contains(&withdrawal_subject(attestation))
                    || subjects(attestation).iter().any(|subject| unguarded.contains(subject)))
        };

        let runtime = crate::runtime()?;
        let bar = self.output.progress(self.log.bundles(), "importing");
        for bundle in 0..self.log.bundles() {
            let mut statements = Vec::new();
            for (index, entry) in (bundle * TILE_WIDTH as u64..).zip(self.log.bundle(bundle)?) {
                let Ok(Entry::Attestation(attestation)) = Entry::decode(&entry) else {
                    self.imported.skipped += 1;
                    continue;
                };
                self.imported.attestations += 1;
                if self.plan.bad_news.contains(&index) {
                    continue;
                }
                if self.plan.left_out.contains(&index) || lacks_bad_news(&attestation) {
                    self.imported.left_out += 1;
                } else {
                    statements.push(attestation);
                }
            }
            runtime.block_on(submit(self.client, &statements, &mut self.imported, self.output))?;
            bar.inc(1);
        }
        bar.finish_and_clear();
        Ok(())
    }
}

/// Submits attestations, and returns those that the node refused.
async fn submit<'a>(
    client: &Client,
    attestations: &'a [Attestation],
    imported: &mut ImportedEntries,
    output: Output,
) -> Result<Vec<&'a Attestation>, Failure> {
    let mut refused = Vec::new();
    if attestations.is_empty() {
        return Ok(refused);
    }
    let body: String = attestations.iter().map(|attestation| attestation.to_envelope() + "\n").collect();
    let path = "/api/v1/attestations?wait=receipt";
    let answer = client.post(path, "application/x-ndjson", body.into_bytes()).await?;
    let nonsense = |error: &dyn std::fmt::Display| {
        Failure::BadResponse(format!("the node's answer makes no sense: {error}"))
    };
    let mut answered = 0;
    for line in
        str::from_utf8(&answer).map_err(|error| nonsense(&error))?.lines().filter(|line| !line.is_empty())
    {
        let line: Value = serde_json::from_str(line).map_err(|error| nonsense(&error))?;
        // The answers have the order of the request.
        let attestation = attestations.get(answered);
        answered += 1;
        match line.get("log_size").and_then(Value::as_u64) {
            Some(size) => imported.log_size = imported.log_size.max(size),
            // An attestation that is waiting for a quorum or an allowance was not refused: the whole run can be repeated.
            None if line
                .pointer("/error/status")
                .and_then(Value::as_u64)
                .is_some_and(|status| status >= 500 || status == 429) =>
            {
                let detail = line.pointer("/error/detail").and_then(Value::as_str).unwrap_or_default();
                return Err(Failure::unreachable(format!("{detail}; run this again later")));
            }
            None => {
                imported.refused += 1;
                refused.extend(attestation);
                let detail = line.pointer("/error/detail").and_then(Value::as_str).unwrap_or_default();
                output.complain(&format!("refused: {detail}"));
            }
        }
    }
    if answered != attestations.len() {
        return Err(nonsense(&format!("{answered} answers to {} attestations", attestations.len())));
    }
    Ok(refused)
}
