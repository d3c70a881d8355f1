//! `jurat council submit`

use std::{
    path::PathBuf,
    time::{Duration, Instant},
};

use clap::Args;
use data_encoding::BASE64;
use jurat_api::{SubmittedChange, Trouble};
use jurat_client::{
    Request,
    registry_json::{KeyQuery, KeyShown},
};
use jurat_council::{ChangeRefusal, CouncilChange, CouncilHistory, MembershipChange, Newcomer};
use jurat_crypto::VerifyingKey;
use jurat_text::{Command, printable};
use jurat_trust::RulesVersion;

use super::{change_text, invitation, show, succession, wait::Wait};
use crate::{
    Failure,
    shared::{
        advice::for_url,
        change_file,
        client::Client,
        confirmation::confirm,
        context::Context,
        defaults::TypedNode,
        history::fetch_history,
        node_dir::NodeDir,
        output::Output,
        registry::{self, TypedProposal},
        status,
    },
};

/// Submit a signed or approved membership change, which becomes public, and wait for it to take effect
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat council submit node-5.change --node http://127.0.0.1:8100\n\
    Example: jurat council submit node-5.change --proposal $PROPOSAL --node http://127.0.0.1:8100")]
pub(crate) struct Arguments {
    /// The signed change; name all copies if they were signed separately. A solo log's invitation is in each of its
    /// requests
    #[arg(value_name = "CHANGE", required = true)]
    changes: Vec<PathBuf>,
    /// The approved proposal that authorises the change, instead of signatures; for a replacement, give the addition
    /// and then the removal
    #[arg(long, value_name = "ID", num_args = 1, action = clap::ArgAction::Append, value_parser = TypedProposal::new)]
    proposal: Vec<TypedProposal>,
    /// A member's node, such as http://127.0.0.1:8100
    #[arg(long, value_name = "URL")]
    node: Vec<TypedNode>,
    /// Stop waiting for the new epoch after this many seconds without progress
    #[arg(long, default_value_t = 60, value_name = "SECONDS")]
    timeout: u64,
}

const PROBE_TIMEOUT: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(200);
/// Number of polls for which connected members are given time to report the new epoch.
const REPORT_POLLS: u32 = 15;
/// Minimum time for each request, so that a short wait for the epoch still shows whether the change was taken.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) fn run(context: &Context, arguments: &Arguments, output: Output) -> Result<(), Failure> {
    let timeout = Duration::from_secs(arguments.timeout);
    let client = context.writer(&context.nodes(&arguments.node)?, timeout.max(REQUEST_TIMEOUT))?;
    let proposals = arguments.proposal.iter().map(|proposal| proposal.find_at(Some(client.clone())));
    let proposals: Vec<_> = proposals.collect::<Result<_, _>>()?;
    let runtime = crate::runtime()?;
    let (change, history) = runtime.block_on(async {
        let mut history = fetch_history(&client).await?;
        let mut change = merged(&arguments.changes, &history)?;
        change = match (&proposals[..], change.change()) {
            ([], _) => change,
            _ if change.invited_at().is_some() => {
                return Err(Failure::Usage(
                    "an invitation stands on its signature, not on a proposal".into(),
                ));
            }
            ([add, remove], MembershipChange::Replace { .. }) => change.by_proposals(*add, *remove),
            ([one], MembershipChange::Add(_) | MembershipChange::Remove(_)) => change.by_proposal(*one),
            _ => {
                let needs =
                    "a replacement stands on two proposals, to add and to remove; any other change on one";
                return Err(Failure::Usage(needs.into()));
            }
        };
        if !is_executed(&change, &history)? {
            review(&client, &change, &history, output).await?;
            history = execute(&client, &change, history, timeout, output).await?;
        }
        Ok((change, history))
    })?;

    show::print(&history, output);
    let directory = succession::continue_after(&change, &arguments.changes, &history, &client, output);
    if change.invited_at().is_some() {
        runtime.block_on(invitation::conclude(&client, &history, timeout, output));
        invitation::advise_federations(&client, &change, output);
    }
    runtime.block_on(async {
        if let Some(successor) = change.change().joins().filter(|_| history.council().size() == 1) {
            // The successor's public address leads to the old node until the proxy is switched.
            let local = directory.and_then(|dir| NodeDir::in_force(dir).ok()).map(|node| node.url());
            await_successor(local.as_deref().unwrap_or(successor.http.as_str()), timeout, output).await;
        }
        name_laggards(&client, &history, output).await;
        advise(&client, &change, output).await;
        advise_federation(&client, &change, &history, output).await;
        warn_of_missing_admission(&client, &change, &history, output).await;
    });
    Ok(())
}

/// Refuses a change that can't be made, and lets the user take back one that can.
async fn review(
    client: &Client,
    change: &CouncilChange,
    history: &CouncilHistory,
    output: Output,
) -> Result<(), Failure> {
    // Only the node knows whether a proposal was approved for it.
    if change.epoch() == history.epoch() || !change.is_renewable(history) {
        change.follow(history).map_err(|refusal| refused(&refusal, change, history))?;
    }
    let fourth = RulesVersion::FOURTH.number();
    if change.kept_name(history).is_some()
        && registry::rules_at(client).await.is_some_and(|rules| rules < fourth)
    {
        return Err(Failure::Rejected(format!(
            "a member keeps its name only from version {fourth} of the rules on. Choose another name, or adopt \
             them first:{}",
            Command::new("jurat proposal create")
                .option("--adopt-rules", fourth, "VERSION")
                .flag("--description upgrade --key DIR")
                .line()
        )));
    }

    invitation::warn_of_witnesses(change, history, output);
    // A solo log waits for its newcomers, however long they take.
    if let Some(newcomer) = change.change().joins().filter(|_| history.council().size() > 1)
        && role_at(newcomer.http.as_str()).await.as_deref() != Some("newcomer")
    {
        let Newcomer { name, http, .. } = newcomer;
        output.complain(&format!(
            "warning: no newcomer answers at {http}. If {name} doesn't run, it joins without the log, and counts as a \
             fault until it has caught up"
        ));
    }
    confirm(&change_text::describe(change, history))
}

/// Returns the role of the node at a URL, or `None` if it doesn't respond.
async fn role_at(url: &str) -> Option<String> {
    let client = Client::new(url, PROBE_TIMEOUT).ok()?;
    Some(status::fetch(&client.alone()).await.ok()?.role)
}

/// Waits until a solo log's successor has its seat. Only the old node can give it the last batches.
async fn await_successor(url: &str, limit: Duration, output: Output) {
    let began = Instant::now();
    let state = loop {
        match role_at(url).await.as_deref() {
            Some("solo") => return,
            Some("newcomer") if began.elapsed() < limit => tokio::time::sleep(POLL).await,
            Some("newcomer") => break "has not taken over yet",
            Some(_) => break "can't be asked, since its address leads to another node",
            None => break "doesn't respond",
        }
    };
    output.complain(&format!(
        "warning: the new node {state}: keep the old one running until 'jurat status' says solo for the new \
         node's directory"
    ));
}

/// Submits the change, and returns the first history that has it.
async fn execute(
    client: &Client,
    change: &CouncilChange,
    mut history: CouncilHistory,
    timeout: Duration,
    output: Output,
) -> Result<CouncilHistory, Failure> {
    let body = serde_json::to_vec(&SubmittedChange { change: BASE64.encode(&change.encode()) });
    let answer = client
        .send(Request::post("/api/v1/council/changes", "application/json", body.map_err(Failure::internal)?))
        .await?;
    if let Err(refusal) = answer.success() {
        // A node also refuses this very change if it was executed since the history was fetched.
        history = fetch_history(client).await.unwrap_or(history);
        if !is_executed(change, &history)? {
            return Err(refusal.into());
        }
    }

    let mut wait = Wait::begin(change, timeout);
    while !is_executed(change, &history)? {
        wait.observe(status::fetch(client).await.ok().as_ref(), output)?;
        tokio::time::sleep(POLL).await;
        history = fetch_history(client).await?;
    }
    Ok(history)
}

/// Gives the new council a moment to certify its first entry, and names the members that have not reported the new epoch.
/// The keys of the old one can still deceive them.
async fn name_laggards(client: &Client, history: &CouncilHistory, output: Output) {
    let epoch = history.epoch().0;
    let size_at_change = history.steps().last().map_or(0, |step| step.size.value());
    let mut laggards = Vec::new();
    for _ in 0..REPORT_POLLS {
        let Ok(status) = status::fetch(client).await else { return };
        if status.role == "former member" {
            return output.say(&format!(
                "note: this node has left the council; 'jurat status' at a member names those who have not reported epoch \
                 {epoch}"
            ));
        }
        laggards = status.recovery.in_older_epoch;
        let may_report =
            status.members.iter().any(|member| member.connected && laggards.contains(&member.name));
        if status.certified_size > size_at_change && !may_report {
            break;
        }
        tokio::time::sleep(POLL).await;
    }
    if !laggards.is_empty() {
        output.say(&format!(
            "note: members that have not reported epoch {epoch}: {}. Until they learn of it, retired keys count against them \
             like faulty members: docs/operating.md, \"After a change\"",
            printable(&laggards.join(", "))
        ));
    }
}

/// Prints the work that a change leaves to the operators.
async fn advise(client: &Client, change: &CouncilChange, output: Output) {
    if let Some(Newcomer { name, .. }) = change.change().joins()
        && let Ok(status) = status::fetch(client).await
        && !status
            .members
            .iter()
            .chain(&status.learner)
            .any(|member| member.connected && member.name == name.as_str())
    {
        output.say(&format!(
            "{name} takes part once it runs and has caught up. Give it the newest history and start it, with its \
             directory for DIR:{}{}",
            Command::new("jurat council show").operand(client, "URL").flag("--keep DIR/council.json").line(),
            Command::new("jurat run").placeholder("DIR").line()
        ));
    }
    output.say("note: give readers the new history or policy, and make your own pages again");
    for Trouble { found, advice, .. } in registry::upkeep(client).await {
        output.say(&format!("note: {}; {}", printable(&found), for_url(&advice, &client.to_string())));
    }
}

/// Prints the link key of a newcomer that has no federation. Under older rules, the registry's upkeep names it.
async fn advise_federation(
    client: &Client,
    change: &CouncilChange,
    history: &CouncilHistory,
    output: Output,
) {
    if change.proposal().is_none()
        && change.invited_at().is_none()
        && let Some([link, ..]) = change.change().joins().map(Newcomer::keys)
        && let Some(seat) = history.seat_with_link(link)
        && registry::rules_at(client).await >= Some(RulesVersion::FIFTH.number())
        && fetch_key(client, link).await.is_some_and(|key| key.federation.is_none())
    {
        output.say(&format!(
            "note: {} can vote. If it has joined with --spare, its node registers a federation; otherwise it needs a federation to \
             propose: {}; make this link key an admin key of one: docs/registry.md, \"Who votes\"",
            seat.member.name, seat.member.link
        ));
    }
}

/// Warns if the federation of a member that has left has neither a seat nor an admission. While it has the seat, the
/// registry doesn't show whether it is admitted.
async fn warn_of_missing_admission(
    client: &Client,
    change: &CouncilChange,
    history: &CouncilHistory,
    output: Output,
) {
    if change.kept_name(history).is_none()
        && let Some(seat) = change.change().leaves().and_then(|id| history.seat(id))
        && let Some(key) = fetch_key(client, seat.member.link.key()).await
        && let Some(federation) = key.federation.filter(|federation| !federation.admitted)
    {
        let id = federation.id;
        output.complain(&format!(
            "warning: {id} has neither a seat nor an admission now. Its findings don't count, and nodes' pages show its \
             files as signed by an unknown key, even the earlier ones. A member can propose to admit it:{}",
            Command::new("jurat proposal create")
                .option("--admit", &id, "FEDERATION")
                .flag("--description admission --key MEMBER_DIR")
                .line()
        ));
    }
}

async fn fetch_key(client: &Client, key: &VerifyingKey) -> Option<KeyShown> {
    let answer = client.get(&KeyQuery::Key(key.into()).path()).await.ok()?;
    serde_json::from_slice(&answer).ok()
}

fn merged(paths: &[PathBuf], history: &CouncilHistory) -> Result<CouncilChange, Failure> {
    let mut changes = paths.iter().map(|path| match change_file::read_signed(path, history)? {
        request if invitation::needs_companions(&request, history) => {
            Err(Failure::Rejected(format!("{} is not signed: {}", path.display(), invitation::THREE_AT_ONCE)))
        }
        change => Ok((path, change)),
    });
    let Some(first) = changes.next() else { return Err(Failure::Usage("no change given".into())) };
    let (_, mut change) = first?;
    for other in changes {
        let (path, other) = other?;
        if !change.merge(&other) {
            let (path, first) = (path.display(), paths[0].display());
            return Err(Failure::Usage(format!(
                "{path} and {first} are different changes: submit one at a time"
            )));
        }
    }
    Ok(change)
}

/// Returns true if the history has the change, and an error if another one came first. Members renew a change by
/// proposal after a rejoin.
fn is_executed(change: &CouncilChange, history: &CouncilHistory) -> Result<bool, Failure> {
    let mut steps = history.steps().iter().filter(|step| step.change.epoch() >= change.epoch());
    match steps.find(|step| change.proposal().is_none() || step.change.rejoin().is_none()) {
        None => Ok(false),
        Some(step) if step.change.has_effect_of(change) => Ok(true),
        Some(_) => Err(Failure::Rejected(format!(
            "epoch {} has ended with another change, the council is in epoch {}: make a new request with the command \
             that made this one",
            change.epoch(),
            history.epoch()
        ))),
    }
}

fn refused(refusal: &ChangeRefusal, change: &CouncilChange, history: &CouncilHistory) -> Failure {
    match refusal {
        ChangeRefusal::TooFew { .. } => {
            let (_, missing) = change_text::support(change, history);
            Failure::Rejected(format!("{refusal}; not yet signed by {}", missing.join(", ")))
        }
        _ => Failure::Rejected(refusal.to_string()),
    }
}
