//! Questions to the running nodes before a member rejoins: whether it still runs, and whether it has partners.

use std::{collections::BTreeSet, time::Duration};

use jurat_api::status_json::Status;
use jurat_config::{Config, layout};
use jurat_council::CouncilHistory;
use jurat_log::witness::member_urls;
use tokio::{task::JoinSet, time::sleep};

use crate::{
    Failure,
    shared::{client::Client, files, node_dir::local_url, status},
};

/// Time limit for a node's status.
const TIMEOUT: Duration = Duration::from_secs(4);
/// Silence in milliseconds after which a member with a link counts as gone. Members speak twice a second.
const LONG_SILENCE: u64 = 2_000;
/// Number of times that a node must see the member. Its link may outlast its process for a moment.
const LOOKS: u32 = 6;
/// Time between two looks.
const PAUSE: Duration = Duration::from_millis(500);

/// Returns the URL of a node that has a link to this member, or is this member.
pub(super) fn seen_by(
    config: &Config,
    history: &CouncilHistory,
    source: Option<&str>,
) -> Result<Option<String>, Failure> {
    let urls = known_urls(config, history, source);
    let network = history.genesis().network();
    ask_all(config, &urls, 1, |client| keeps_seeing(client, network.to_string(), config.name.to_string()))
}

/// Returns the number of entries that a running solo node has acknowledged, if it can be reached.
pub(super) fn acknowledged(config: &Config, history: &CouncilHistory) -> Result<Option<u64>, Failure> {
    let size = |client| {
        let network = history.genesis().network().to_string();
        async move {
            let status = status::fetch(&client).await.ok()?;
            (status.network == Some(network) && status.role == "solo").then_some(status.certified_size)
        }
    };
    ask_all(config, &known_urls(config, history, None), 1, size)
}

/// Returns the URLs at which this member or its partners may run.
fn known_urls(config: &Config, history: &CouncilHistory, source: Option<&str>) -> BTreeSet<String> {
    let mut urls = seat_urls(history);
    urls.extend(source.map(Into::into));
    urls.insert(local_url(config));
    if let Ok(policy) = files::read_policy(&layout::POLICY.path(config)) {
        urls.extend(member_urls(&policy, history.genesis().origin()));
    }
    urls
}

/// Returns true if an honest partner is a member of the council. That takes more reports than there may be faulty
/// members, or the report of `source`, which the operator trusts.
pub(super) fn has_partner(
    config: &Config,
    history: &CouncilHistory,
    source: Option<&str>,
) -> Result<bool, Failure> {
    let as_member = |client| {
        let network = history.genesis().network().to_string();
        let own = config.name.to_string();
        async move {
            let status = status::fetch(&client).await.ok()?;
            let is_member = status.network == Some(network) && status.role == "member";
            (is_member && status.name != own).then_some(status.name)
        }
    };
    let trusted = BTreeSet::from_iter(source.map(Into::into));
    let enough = history.council().max_faulty() + 1;
    Ok(ask_all(config, &trusted, 1, as_member)?.is_some()
        || ask_all(config, &seat_urls(history), enough, as_member)?.is_some())
}

/// Returns the URLs of the current members, at most one for each.
fn seat_urls(history: &CouncilHistory) -> BTreeSet<String> {
    let seats = history.members_of(history.epoch());
    seats.filter_map(|seat| seat.http.as_ref().map(ToString::to_string)).collect()
}

/// Asks the nodes at once, and returns the answer that completes the `needed` number.
fn ask_all<T: Send + 'static, F: Future<Output = Option<T>> + Send + 'static>(
    config: &Config,
    urls: &BTreeSet<String>,
    needed: usize,
    ask: impl Fn(Client) -> F,
) -> Result<Option<T>, Failure> {
    Ok(crate::runtime()?.block_on(async {
        let mut asked = JoinSet::new();
        // The source may be a path, which no client accepts.
        for client in urls.iter().filter_map(|url| Client::through(config.outgoing.proxy, url, TIMEOUT).ok())
        {
            asked.spawn(ask(client.alone()));
        }
        let mut answers = Vec::new();
        while let Some(answer) = asked.join_next().await {
            answers.extend(answer.ok().flatten());
            if answers.len() == needed {
                return answers.pop();
            }
        }
        None
    }))
}

/// Returns the URL of a node that sees the member at every look.
async fn keeps_seeing(client: Client, network: String, member: String) -> Option<String> {
    for look in 0..LOOKS {
        if look > 0 {
            sleep(PAUSE).await;
        }
        let status = status::fetch(&client).await.ok()?;
        if status.network.as_ref() != Some(&network) || !sees(&status, &member) {
            return None;
        }
    }
    Some(client.to_string())
}

fn sees(status: &Status, name: &str) -> bool {
    let member = status.members.iter().find(|member| member.name == name);
    member.is_some_and(|member| {
        member.connected && member.silence.is_some_and(|silence| silence < LONG_SILENCE)
    })
}
