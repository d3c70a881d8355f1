//! `jurat proposal check`

use clap::Args;
use data_encoding::BASE64;
use jurat_client::registry_json::{
    AsOf, EligibleWitnesses, ProposalShown, Query, RequirementsShown, RiskAnswer, WitnessScore,
};
use jurat_trust::{Action, Admission, FederationId, ProposalId, ProposalStatus, Requirements};
use serde::Serialize;

use crate::{
    Failure,
    collusion::describe_risk,
    output::Output,
    registry::{OpenRegistry, RegistryArguments, TypedProposal},
};

/// Check what a proposal still needs: whose approval, which witness, and what each approval would look like
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat proposal check PROPOSAL --node http://127.0.0.1:8100\n\
    Exit code 1 unless the proposal is approved.")]
pub(crate) struct Arguments {
    /// The proposal's id, or its beginning
    #[arg(value_parser = TypedProposal::new)]
    proposal: TypedProposal,
    #[command(flatten)]
    registry: RegistryArguments,
}

/// The state of a proposal, as `--json` prints it.
#[derive(Debug, Serialize)]
pub(crate) struct Checked {
    #[serde(flatten)]
    requirements: AsOf<RequirementsShown>,
    /// The federations that may witness a pending proposal, by falling score.
    eligible_witnesses: Vec<WitnessScore>,
    /// The effect of each missing approval on the relation between its giver and the proposer, for a pending
    /// proposal.
    risks: Vec<RiskAnswer>,
}

impl Checked {
    /// Asks the registry for the missing parts of a proposal, and for the federations that could give them.
    pub(crate) fn read(registry: &OpenRegistry, proposal: ProposalId) -> Result<Self, Failure> {
        let requirements: AsOf<RequirementsShown> = registry.ask(&Query::Requirements(proposal))?;
        let mut checked = Self { requirements, eligible_witnesses: Vec::new(), risks: Vec::new() };
        if checked.needs().status == ProposalStatus::Pending {
            let shown: AsOf<ProposalShown> = registry.ask(&Query::Proposal(proposal))?;
            let payload = BASE64.decode(shown.answer.payload.as_bytes()).unwrap_or_default();
            let action = Action::read(&shown.answer.action, &payload).ok().flatten();
            // The subject of the proposal can't witness it, either.
            let admission = Admission::read(&shown.answer.action, &payload).ok().flatten();
            let subject = action
                .as_ref()
                .and_then(Action::subject)
                .or(admission.as_ref().map(|admission| &admission.federation));
            let excluded = checked.needs().affected.iter().chain(subject).cloned().collect();
            let proposer = shown.answer.proposer;
            let eligible = Query::Witnesses { proposer, excluded, least: None };
            checked.eligible_witnesses = registry.ask::<EligibleWitnesses>(&eligible)?.answer.witnesses;
        }
        Ok(checked)
    }

    pub(crate) fn needs(&self) -> &Requirements {
        &self.requirements.answer.requirements
    }

    /// Returns true if a witness is missing.
    pub(crate) fn lacks_witness(&self) -> bool {
        let needs = self.needs();
        needs.status == ProposalStatus::Pending
            && needs.external_witness_needed
            && !needs.external_witness_present
    }

    /// Returns the federations that may witness the proposal.
    pub(crate) fn witnesses(&self) -> impl Iterator<Item = &FederationId> {
        self.eligible_witnesses.iter().map(|witness| &witness.federation)
    }

    /// Returns the missing decisions and witnesses, in words.
    pub(crate) fn waits_for(&self) -> String {
        let mut missing: Vec<String> = self.needs().missing.iter().map(ToString::to_string).collect();
        if self.lacks_witness() {
            let able: Vec<&str> = self.witnesses().map(FederationId::as_str).collect();
            missing.push(match able.as_slice() {
                [] => "a witness, but no federation is eligible".into(),
                able => format!("a witness: {}", able.join(" or ")),
            });
        }
        missing.join(", ")
    }
}

pub(super) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let registry = arguments.registry.open()?;
    let proposal = arguments.proposal.find(&registry)?;
    let mut checked = Checked::read(&registry, proposal)?;
    if checked.needs().status == ProposalStatus::Pending {
        for approver in checked.needs().missing.clone() {
            checked.risks.push(registry.ask(&Query::Risk { proposal, approver })?.answer);
        }
    }
    output.result(&checked, || describe(&checked));
    match checked.needs().status {
        ProposalStatus::Approved => Ok(()),
        status => Err(Failure::False(format!("the proposal is {status}"))),
    }
}

fn describe(checked: &Checked) -> String {
    let needs = checked.needs();
    let list = |ids: &[FederationId]| match ids {
        [] => "nobody".into(),
        ids => ids.iter().map(FederationId::as_str).collect::<Vec<_>>().join(", "),
    };
    let witness = match (needs.external_witness_needed, needs.external_witness_present) {
        (false, _) => "not needed".into(),
        (true, true) => list(&needs.witnesses),
        (true, false) => "needed, none so far".into(),
    };
    let mut text = format!(
        "proposal {}: {}\n  approved by  {}\n  missing      {}\n  witness      {witness}",
        checked.requirements.answer.proposal,
        needs.status,
        list(&needs.approved),
        list(&needs.missing)
    );
    if checked.lacks_witness() {
        let eligible = checked.eligible_witnesses.iter();
        let eligible: Vec<String> =
            eligible.map(|witness| format!("{} ({})", witness.federation, witness.score)).collect();
        let eligible = if eligible.is_empty() {
            "nobody; no outsider is trusted enough, active and has an active team".into()
        } else {
            eligible.join(", ")
        };
        text += &format!("\n  may witness  {eligible}");
    }
    for risk in &checked.risks {
        text += &format!("\n  {}", describe_risk(risk));
    }
    text + &format!("\nas of {} entries, {}", checked.requirements.log_size, checked.requirements.time)
}
