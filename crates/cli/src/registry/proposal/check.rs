//! `jurat proposal check`

use clap::Args;
use data_encoding::BASE64;
use jurat_api::counts;
use jurat_client::registry_json::{
    AsOf, EligibleWitnesses, ProposalShown, Query, RequirementsShown, RiskAnswer, VoteShown, WitnessScore,
};
use jurat_trust::{
    Action, Admission, FederationId, Outcome, ProposalId, ProposalStatus,
    view::{Requirements, Stance},
};
use serde::Serialize;

use crate::{
    Failure,
    registry::{
        bars,
        collusion::{describe_risk, warn_of_uncounted_risks},
        operation::AskArguments,
    },
    shared::{
        context::Context,
        keys::key_names::KeyNames,
        output::Output,
        registry::{OpenRegistry, RegistrySource, TypedProposal},
    },
};

/// Show a proposal's missing approvals and witnesses, and their collusion risk
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat proposal check PROPOSAL --node http://127.0.0.1:8100\n\
    Exit code 1 unless the proposal is approved.")]
pub(crate) struct Arguments {
    /// The proposal's id, or a prefix
    #[arg(value_parser = TypedProposal::new)]
    proposal: TypedProposal,
    #[command(flatten)]
    registry: RegistrySource,
}

/// The state of a proposal, as `--json` prints it.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Checked {
    #[serde(flatten)]
    requirements: AsOf<RequirementsShown>,
    /// The federations that may witness a pending proposal, by falling score.
    eligible_witnesses: Vec<WitnessScore>,
    /// The effect of each missing approval on the relation between its giver and the proposer, for a pending
    /// proposal.
    risks: Vec<RiskAnswer>,
    /// Names of the members that vote by their link keys.
    #[serde(skip)]
    names: KeyNames,
}

impl Checked {
    /// Asks the registry for the missing parts of a proposal, and for the federations that could give them.
    pub(crate) fn read(registry: &OpenRegistry, proposal: ProposalId) -> Result<Self, Failure> {
        let requirements: AsOf<RequirementsShown> = registry.ask(&Query::Requirements(proposal))?;
        let mut checked = Self {
            requirements,
            eligible_witnesses: Vec::new(),
            risks: Vec::new(),
            names: KeyNames::default(),
        };
        if checked.vote().is_some_and(|vote| vote.seats.iter().any(|seat| seat.federation.is_none())) {
            checked.names = KeyNames::default().with(registry.member_names());
        }
        if checked.is_pending() && (checked.vote().is_none() || checked.lacks_witness()) {
            let shown: AsOf<ProposalShown> = registry.ask(&Query::Proposal(proposal))?;
            let payload = BASE64.decode(shown.answer.payload.as_bytes()).unwrap_or_default();
            let action = Action::read(&shown.answer.action, &payload).ok().flatten();
            // The subject of the proposal can't witness it, either.
            let admission = Admission::read(&shown.answer.action, &payload).ok().flatten();
            let subject = action
                .as_ref()
                .and_then(Action::subject)
                .or(admission.as_ref().map(|admission| &admission.federation));
            // A seat that has not approved a vote may witness it.
            let parties =
                if checked.vote().is_some() { &checked.needs().approved } else { &checked.needs().affected };
            let excluded = parties.iter().chain(subject).cloned().collect();
            let proposer = shown.answer.proposer;
            let eligible = Query::Witnesses { proposer, excluded, least: None };
            checked.eligible_witnesses = registry.ask::<EligibleWitnesses>(&eligible)?.answer.witnesses;
        }
        Ok(checked)
    }

    pub(crate) fn needs(&self) -> &Requirements {
        &self.requirements.answer.requirements
    }

    pub(crate) fn is_pending(&self) -> bool {
        self.needs().status == ProposalStatus::Pending
    }

    pub(crate) const fn vote(&self) -> Option<&VoteShown> {
        self.requirements.answer.vote.as_ref()
    }

    /// Describes the seats that have this stance in a vote.
    pub(super) fn seats(&self, stance: Stance) -> Vec<String> {
        let seats = self.vote().into_iter().flat_map(|vote| &vote.seats).filter(|seat| seat.stance == stance);
        seats
            .map(|seat| {
                seat.federation.as_ref().map_or_else(|| self.names.describe(&seat.link), ToString::to_string)
            })
            .collect()
    }

    /// Describes the ballots of a vote, each kind on a new line.
    pub(super) fn ballots(&self) -> Option<String> {
        let mut text = format!("\n  quorum       any {} of the council's seats", self.vote()?.needed);
        for (label, stance) in [
            ("approved by", Stance::Approved),
            ("rejected by", Stance::Rejected),
            ("missing", Stance::Missing),
            ("can't vote", Stance::Excluded),
        ] {
            if let seats @ [_, ..] = self.seats(stance).as_slice() {
                text += &format!("\n  {label:<12} {}", seats.join(", "));
            }
        }
        Some(text)
    }

    fn missing_approvals(&self) -> Vec<String> {
        let Some(vote) = self.vote() else {
            return self.needs().missing.iter().map(ToString::to_string).collect();
        };
        let missing = self.seats(Stance::Missing);
        match vote.needed.saturating_sub(self.seats(Stance::Approved).len()) {
            0 if self.lacks_witness() => Vec::new(),
            0 => vec!["a recount, since the council has shrunk: approve it once more".into()],
            more if more > missing.len() => vec!["more approvals than the remaining seats can give".into()],
            more => vec![format!("{more} of {}", missing.join(", "))],
        }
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
        let mut missing = self.missing_approvals();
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

/// Prints where a proposal stands after an operation, unless that only went into a file.
pub(super) fn say_what_is_missing(
    context: &Context,
    proposal: ProposalId,
    ask: &AskArguments,
    output: Output,
) -> Result<Option<Checked>, Failure> {
    let Some(client) = ask.client(context)?.filter(|_| ask.sign_only.is_none()) else { return Ok(None) };
    let registry = OpenRegistry::Node(client);
    let checked = Checked::read(&registry, proposal)?;
    if checked.is_pending() {
        output.say(&format!("waits for {}", checked.waits_for()));
    } else {
        let outcome = match registry.ask::<ProposalShown>(&Query::Proposal(proposal))?.answer.outcome {
            Outcome::None => "",
            Outcome::Done => " and carried out",
            Outcome::Void => ", but could no longer be carried out",
        };
        output.say(&format!("the proposal is {}{outcome}", checked.needs().status));
    }
    Ok(Some(checked))
}

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let registry = arguments.registry.open(context)?;
    let proposal = arguments.proposal.find(&registry)?;
    let mut checked = Checked::read(&registry, proposal)?;
    let mut barred = None;
    // Votes never count as collusion.
    if checked.is_pending() && checked.vote().is_none() {
        for approver in checked.needs().missing.clone() {
            let mut risk = registry.ask::<RiskAnswer>(&Query::Risk { proposal, approver })?.answer;
            barred = risk.bars.take();
            checked.risks.push(risk);
        }
    }
    output.result(&checked, || describe(&checked));
    output.complain_of(bars::after_deal(&barred.unwrap_or_default(), &registry));
    warn_of_uncounted_risks(&registry, proposal, &checked.risks, output)?;
    match checked.needs().status {
        ProposalStatus::Approved => Ok(()),
        status => Err(Failure::CheckFailed(format!("the proposal is {status}"))),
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
    let approvals = checked.ballots().unwrap_or_else(|| {
        format!("\n  approved by  {}\n  missing      {}", list(&needs.approved), list(&needs.missing))
    });
    let id = &checked.requirements.answer.proposal;
    let mut text = format!("proposal {id}: {}{approvals}\n  witness      {witness}", needs.status);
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
    text + &format!(
        "\nas of {}, {}",
        counts::entries(checked.requirements.log_size),
        checked.requirements.time
    )
}
