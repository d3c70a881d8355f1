//! `jurat collusion`

use clap::{Args, Subcommand};
use jurat_api::counts;
use jurat_client::registry_json::{
    AsOf, CollusionReport, PartnerReport, ProposalShown, Query, ReciprocityReport, RiskAnswer,
};
use jurat_trust::{FederationId, ProposalId};

use super::bars;
use crate::{
    Failure,
    shared::{
        context::Context,
        operation_arguments::federation_id,
        output::{Output, table},
        registry::{OpenRegistry, RegistrySource, TypedProposal},
    },
};

/// Find federations that mostly approve and witness for each other
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    Report(ReportArguments),
    Show(ShowArguments),
    Risk(RiskArguments),
}

/// List pairs of federations flagged for collusion
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat collusion report --node http://127.0.0.1:8100")]
pub(crate) struct ReportArguments {
    #[command(flatten)]
    registry: RegistrySource,
}

/// Show a federation's mutual proposals and approvals, by partner
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat collusion show fed:lab --node http://127.0.0.1:8100")]
pub(crate) struct ShowArguments {
    /// The federation whose partners to show
    #[arg(value_parser = federation_id)]
    federation: FederationId,
    #[command(flatten)]
    registry: RegistrySource,
}

/// Show the collusion risk of approving a deal, and whether the next one is then refused
#[derive(Debug, Args)]
#[command(
    after_help = "Example: jurat collusion risk PROPOSAL --approver fed:press --node http://127.0.0.1:8100"
)]
#[command(override_usage = "jurat collusion risk [OPTIONS] --approver <FEDERATION> <PROPOSAL>")]
pub(crate) struct RiskArguments {
    /// The proposal's id, or a prefix
    #[arg(value_parser = TypedProposal::new)]
    proposal: TypedProposal,
    /// The federation that would approve it
    #[arg(long, value_name = "FEDERATION", value_parser = federation_id)]
    approver: FederationId,
    #[command(flatten)]
    registry: RegistrySource,
}

pub(crate) fn run(context: &Context, command: &Command, output: Output) -> Result<(), Failure> {
    match command {
        Command::Report(arguments) => {
            let report: AsOf<CollusionReport> = arguments.registry.open(context)?.ask(&Query::Collusion)?;
            output.result(&report, || describe(&report));
        }
        Command::Show(arguments) => {
            let query = Query::Reciprocity(arguments.federation.clone());
            let registry = arguments.registry.open(context)?;
            let report: AsOf<ReciprocityReport> = registry.ask(&query)?;
            output.result(&report, || describe_partners(&report.answer));
            for bar in bars::describe(&report.answer.bars, &registry) {
                output.say(&bar);
            }
            warn_of_rings(&registry, |one, _| *one == arguments.federation, output)?;
        }
        Command::Risk(arguments) => {
            let registry = arguments.registry.open(context)?;
            let (proposal, approver) = (arguments.proposal.find(&registry)?, arguments.approver.clone());
            let risk: AsOf<RiskAnswer> = registry.ask(&Query::Risk { proposal, approver })?;
            output.result(&risk, || describe_risk(&risk.answer));
            for bar in bars::after_deal(risk.answer.bars.as_deref().unwrap_or_default(), &registry) {
                output.say(&bar);
            }
            warn_of_uncounted_risks(&registry, proposal, &[risk.answer], output)?;
        }
    }
    Ok(())
}

/// Names the approvers whose risk is understated, because the report lists them together with the proposer.
pub(crate) fn warn_of_uncounted_risks(
    registry: &OpenRegistry,
    proposal: ProposalId,
    risks: &[RiskAnswer],
    output: Output,
) -> Result<(), Failure> {
    if risks.is_empty() {
        return Ok(());
    }
    let proposer = registry.ask::<ProposalShown>(&Query::Proposal(proposal))?.answer.proposer;
    warn_of_rings(
        registry,
        |one, other| *one == proposer && risks.iter().any(|risk| risk.approver == *other),
        output,
    )
}

/// Names the rings of the report that the registry's figures don't show, as far as they matter.
fn warn_of_rings(
    registry: &OpenRegistry,
    matters: impl Fn(&FederationId, &FederationId) -> bool,
    output: Output,
) -> Result<(), Failure> {
    for (one, other) in registry.ask::<CollusionReport>(&Query::Collusion)?.answer.behind_strangers {
        if matters(&one, &other) || matters(&other, &one) {
            output.complain(&format!(
                "the report lists {one} and {other} as a ring: their deals also name strangers, and these \
                 figures count only deals between two federations alone"
            ));
        }
    }
    Ok(())
}

fn describe(report: &AsOf<CollusionReport>) -> String {
    let CollusionReport { federations, window_days, health, rings, .. } = &report.answer;
    let mut text = format!(
        "{health}: {} over {}, {}",
        counts::counted(federations, "federation", "federations"),
        counts::counted(window_days, "day", "days"),
        counts::counted(rings.len(), "ring", "rings")
    );
    for pair @ (one, other) in rings {
        text += &format!("\n  {one} and {other} flag each other");
        if report.answer.behind_strangers.contains(pair) {
            text += " if the strangers in their deals are ignored; their proposals are not refused";
        }
    }
    text + &format!("\nas of {}, {}", counts::entries(report.log_size), report.time)
}

fn describe_partners(report: &ReciprocityReport) -> String {
    let ReciprocityReport { federation, window_days, partners, .. } = report;
    if partners.is_empty() {
        return format!(
            "the registry counts no deal between {federation} and a partner in the last {window_days} days"
        );
    }
    let header = [
        "PARTNER",
        "MUTUAL PROPOSALS",
        "OF ALL",
        "SHARE",
        "APPROVALS GIVEN",
        "RECEIVED",
        "RATIO",
        "FLAGGED FOR",
    ];
    table(header, partners.iter().map(row))
}

fn row(partner: &PartnerReport) -> [String; 8] {
    let flags = [(partner.proposals_flagged, "proposals"), (partner.approvals_flagged, "approvals")];
    let flags: Vec<&str> = flags.into_iter().filter(|(flagged, _)| *flagged).map(|(_, name)| name).collect();
    [
        partner.partner.to_string(),
        partner.mutual_proposals.to_string(),
        partner.all_proposals.to_string(),
        partner.mutual_share.to_string(),
        partner.approvals_given.to_string(),
        partner.approvals_received.to_string(),
        partner.approval_ratio.to_string(),
        flags.join(", "),
    ]
}

/// Describes a risk in words.
pub(crate) fn describe_risk(risk: &RiskAnswer) -> String {
    let approver = &risk.approver;
    match (risk.risk.as_str(), risk.ratio) {
        ("none", _) => format!("{approver}: no risk, it is its own proposal"),
        ("low-not-enough-history", _) => {
            format!("{approver}: low risk, there is too little between it and the proposer to say more")
        }
        (risk, Some(ratio)) => {
            format!(
                "{approver}: {risk} risk, approvals between it and the proposer would have a ratio of {ratio}"
            )
        }
        (risk, None) => format!("{approver}: {risk} risk"),
    }
}
