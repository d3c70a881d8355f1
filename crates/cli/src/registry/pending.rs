//! `jurat pending`

use clap::Args;
use jurat_client::registry_json::{
    FederationShown, MAX_PAGE, ProposalBrief, ProposalPage, Query, TrustPage, WhichProposals,
};
use jurat_text::Command;
use jurat_trust::{ActionType, Description, FederationId, ProposalId, Status};
use serde::Serialize;

use crate::{
    Failure,
    registry::proposal::Checked,
    shared::{
        context::Context,
        operation_arguments::By,
        output::Output,
        registry::{OpenRegistry, RegistrySource, short},
    },
};

/// Maximum number of pages that are read of one list.
const MAX_PAGES: usize = 1000;

/// List pending proposals to and from your federation
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat pending --as fed:press --node http://127.0.0.1:8100")]
pub(crate) struct Arguments {
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    registry: RegistrySource,
}

/// The pending proposals, as `--json` prints them.
#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub(crate) struct Pending {
    /// The federation that the answer is for.
    federation: FederationId,
    /// Proposals that the federation has not decided about.
    decide: Vec<PendingItem>,
    /// Proposals of others that the federation may witness.
    witness: Vec<PendingItem>,
    /// Its own proposals, which others have to decide or witness.
    proposed: Vec<PendingItem>,
}

#[derive(Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
struct PendingItem {
    /// The proposal's id.
    proposal: String,
    /// The proposing federation.
    proposer: FederationId,
    /// The kind of action.
    action: ActionType,
    /// A description for people.
    description: Description,
    /// The last time at which it can be decided.
    expires_at: String,
    /// The parties whose decisions are missing, in words.
    waits_for: String,
    /// True for a vote of the council.
    is_vote: bool,
}

pub(crate) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let registry = arguments.registry.open(context)?;
    let own = arguments.by.federation(context)?;
    let mut pending = pending(&registry, own)?;
    let status = registry.ask::<FederationShown>(&Query::Federation(own.clone()))?.answer.status;
    if status != Status::Active {
        output.complain(&format!("{own} is {status}, so it can't decide or witness a deal"));
    }
    if status == Status::Dissolved {
        pending.decide.retain(|waiting| waiting.is_vote);
    }
    let node = match &registry {
        OpenRegistry::Node(client) => Some(client.to_string()),
        OpenRegistry::Replayed(_) => None,
    };
    output.result(&pending, || describe(&pending, node.as_deref()));
    Ok(())
}

fn pending(registry: &OpenRegistry, own: &FederationId) -> Result<Pending, Failure> {
    let mut pending =
        Pending { federation: own.clone(), decide: Vec::new(), witness: Vec::new(), proposed: Vec::new() };
    for brief in awaiting(registry, own)? {
        let (is_own, (checked, waiting)) = (brief.proposer == *own, look(registry, brief)?);
        if checked.needs().missing.contains(own) {
            pending.decide.push(waiting);
        } else if is_own {
            pending.proposed.push(waiting);
        }
    }
    for proposer in trusting(registry, own)? {
        let made = awaiting(registry, &proposer)?.into_iter().filter(|brief| brief.proposer == proposer);
        for brief in made {
            let (checked, waiting) = look(registry, brief)?;
            if checked.lacks_witness() && checked.witnesses().any(|able| able == own) {
                pending.witness.push(waiting);
            }
        }
    }
    Ok(pending)
}

/// Returns the pending proposals that affect a federation, the newest first.
fn awaiting(registry: &OpenRegistry, affected: &FederationId) -> Result<Vec<ProposalBrief>, Failure> {
    all_pages(|skip| {
        let query =
            Query::Proposals { which: WhichProposals::Awaiting(affected.clone()), skip, limit: MAX_PAGE };
        registry.ask::<ProposalPage>(&query).map(|page| (page.answer.proposals, page.answer.next))
    })
}

/// Joins the pages of a list. `page` takes the number of items to skip, and returns that of the next page.
fn all_pages<T>(page: impl Fn(usize) -> Result<(Vec<T>, Option<usize>), Failure>) -> Result<Vec<T>, Failure> {
    let mut all = Vec::new();
    let mut skip = 0;
    for _ in 0..MAX_PAGES {
        let (items, next) = page(skip)?;
        all.extend(items);
        let Some(next) = next else { return Ok(all) };
        skip = next;
    }
    Err(Failure::BadResponse(format!("the registry's list has more than {MAX_PAGES} pages")))
}

/// Returns the federations that let this one witness for them.
fn trusting(registry: &OpenRegistry, own: &FederationId) -> Result<Vec<FederationId>, Failure> {
    let relations = all_pages(|skip| {
        let query = Query::Trust { source: None, target: Some(own.clone()), skip, limit: MAX_PAGE };
        registry.ask::<TrustPage>(&query).map(|page| (page.answer.trust, page.answer.next))
    })?;
    let trusting = relations.into_iter().filter(|trust| trust.witness_allowed);
    Ok(trusting.map(|trust| trust.source).collect())
}

fn look(registry: &OpenRegistry, brief: ProposalBrief) -> Result<(Checked, PendingItem), Failure> {
    let proposal = brief.id.parse::<ProposalId>().map_err(Failure::bad_response)?;
    let checked = Checked::read(registry, proposal)?;
    let ProposalBrief { id: proposal, proposer, action, description, expires_at, .. } = brief;
    let (waits_for, is_vote) = (checked.waits_for(), checked.vote().is_some());
    Ok((checked, PendingItem { proposal, proposer, action, description, expires_at, waits_for, is_vote }))
}

/// Lists the proposals. `node` is the URL that was asked.
fn describe(pending: &Pending, node: Option<&str>) -> String {
    let Pending { federation, decide, witness, proposed } = pending;
    let groups = [
        ("to decide, with 'jurat proposal approve' or 'reject'", decide),
        ("to witness, if you like, with 'jurat proposal witness'", witness),
        ("proposed, and waiting for others", proposed),
    ];
    let groups = groups.into_iter().filter(|(_, waiting)| !waiting.is_empty());
    let groups: Vec<String> = groups
        .map(|(title, waiting)| {
            format!("{title}:{}", waiting.iter().map(|waiting| row(waiting, node)).collect::<String>())
        })
        .collect();
    if groups.is_empty() {
        return format!("nothing waits for {federation}");
    }
    groups.join("\n")
}

fn row(waiting: &PendingItem, node: Option<&str>) -> String {
    let PendingItem { proposal, proposer, action, description, expires_at, waits_for, .. } = waiting;
    let first = description.as_str().lines().next().unwrap_or_default();
    let id = short(proposal);
    let show =
        node.map(|node| Command::new("jurat proposal show").operand(id, "ID").option("--node", node, "URL"));
    let reading = show.map(|show| format!("\n    read it with:{}", show.line()));
    format!(
        "\n  {id}  {proposer}: {action}, until {expires_at}\n    {first}\n    waits for {waits_for}{}",
        reading.unwrap_or_default()
    )
}
