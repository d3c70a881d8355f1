//! The checks of `jurat doctor`.

use std::{
    fs, io,
    net::{SocketAddr, TcpListener, TcpStream, ToSocketAddrs},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use jurat_client::outgoing::Outgoing;
use jurat_client::time::rfc3339;
use jurat_log::{BatchStamp, Checkpoint, MAX_NOTE_BYTES, Note};
use jurat_member::{CouncilHistory, Limits};
use jurat_server::{
    Config, FollowingStatus, Loss, MemberStatus, OTHER_NETWORK_ADVICE, PublishingStatus, RunError,
    SourceShown, Status, addresses_of_members, internal::DiskSpace, losses,
};
use jurat_store::DataDirError;

use super::{Finding, reports};
use crate::{
    Failure,
    client::Client,
    files,
    history::fetch_history,
    names,
    node_data::{IF_IT_HAS_RUN, hidden_damage},
    status,
};

/// Time limit for an answer of the node itself.
const PATIENCE: Duration = Duration::from_secs(5);
/// Time limit for connecting to a member.
const CONNECT: Duration = Duration::from_secs(2);

/// Runs all checks, in such an order that the first fault is most likely the cause of the others.
pub(super) fn all(config: &Config, passphrase: Option<&[u8]>) -> Result<Vec<Finding>, Failure> {
    let running = ask_node(config)?;
    let status = running.as_ref().map(|(status, _)| status);
    let mut findings = vec![configuration(config, passphrase)];
    if let Err(error) = Outgoing::new(&config.outgoing, PATIENCE) {
        findings.push(Finding::wrong("outgoing", error.to_string(), "correct [outgoing] in node.toml"));
    }
    if let Err(failure) = crate::run::log_filter(&config.log.level) {
        findings.push(Finding::wrong("configuration", failure.message(), "correct log.level in node.toml"));
    }
    let (found, history) = data(config, passphrase, status.is_some());
    findings.extend(found);
    findings.push(clock(config));
    findings.push(disk(config));
    findings.push(process(config, status));
    match status {
        Some(Status { following: Some(following), .. }) => findings.extend(sources(following)),
        Some(status) => {
            findings.extend(other_networks(status));
            findings.push(council(status));
            findings.extend(ask_member(config)?);
        }
        None => {
            findings.push(port("HTTP port", config.http.listen, "http.listen"));
            let links = config.peer.iter();
            findings.extend(links.map(|links| port("link port", links.listen, "peer.listen")));
            let owner =
                config.owner.listen.filter(|owner| config.follow.is_none() && owner.ip().is_loopback());
            findings.extend(owner.map(|owner| port("owner port", owner, "owner.listen")));
            findings.extend(reports::stop(config));
        }
    }
    let history = running.as_ref().and_then(|(_, history)| history.as_ref()).or(history.as_deref());
    findings.extend(members(config, history, status));
    findings.extend(status.and_then(|status| status.publishing.as_ref()).map(publishing));
    findings.extend(status.into_iter().flat_map(reports::of_status));
    findings.extend(mirrors(config));
    findings.push(evidence(config));
    findings.extend(damaged_peers(config));
    findings.extend(false_subjects(config));
    Ok(findings)
}

/// Returns the node's own status and the history of its council, if it is running.
fn ask_node(config: &Config) -> Result<Option<(Status, Option<CouncilHistory>)>, Failure> {
    let client = Client::new(&format!("http://{}", config.http.listen), PATIENCE)?;
    crate::runtime()?.block_on(async {
        let Ok(status) = status::fetch(&client).await else { return Ok(None) };
        Ok(Some((status, fetch_history(&client).await.ok())))
    })
}

/// Asks a running member whether it is ready, and what its registry needs.
fn ask_member(config: &Config) -> Result<Vec<Finding>, Failure> {
    let client = Client::new(&format!("http://{}", config.http.listen), PATIENCE)?;
    crate::runtime()?.block_on(async {
        let upkeep = crate::registry::upkeep(&client).await;
        let upkeep = upkeep.into_iter().map(|(found, advice)| Finding::warning("registry", found, advice));
        let writers = crate::writers::fetch(&client).await;
        let writers = writers.map(|policy| Finding::ok("writers", crate::writers::describe(policy)));
        let recovery =
            status::fetch_whole(&client).await.map(|whole| status::recovery_notes(&whole.recovery));
        let recovery =
            recovery.into_iter().flatten().map(|(found, advice)| Finding::warning("recovery", found, advice));
        Ok(reports::readiness(&client)
            .await
            .into_iter()
            .chain(recovery)
            .chain(upkeep)
            .chain(writers)
            .collect())
    })
}

fn configuration(config: &Config, passphrase: Option<&[u8]>) -> Finding {
    let found = if config.follow.is_some() {
        let seed = config.read_seed(passphrase).map_err(|error| error.to_string());
        let log = seed.and_then(|seed| {
            jurat_server::check_follower_with_key(config, &seed).map_err(|error| error.to_string())
        });
        log.map(|log| format!("{} follows the log {log}", config.name))
    } else {
        let files = config.read_files(passphrase).map_err(|error| error.to_string());
        files.map(|files| {
            let (origin, network) = (files.genesis.origin(), files.genesis.network());
            format!("{} of the log {origin}, network {network}", config.name)
        })
    };
    match found {
        Ok(found) => Finding::ok("configuration", found),
        // The error already says what to do.
        Err(error) => Finding::wrong("configuration", error, "'jurat run --check' reads it again"),
    }
}

/// Examines the data directory of a stopped node, reading all of it. Also returns the history
/// of the council, as far as the directory has it.
fn data(
    config: &Config,
    passphrase: Option<&[u8]>,
    runs: bool,
) -> (Vec<Finding>, Option<Arc<CouncilHistory>>) {
    let lost = losses(config).into_iter().map(|loss| match loss {
        Loss::Messages(loss) => Finding::warning("data", loss, "the node starts without it"),
        Loss::Mark(loss) => {
            Finding::warning("data", loss, "this alone doesn't stop the node, which writes the file again")
        }
        Loss::Index(loss) => Finding::warning(
            "data",
            loss,
            "the node starts only if its journal or other members have the rest",
        ),
        Loss::Mirror(loss) => Finding::wrong("mirror", loss, "the node starts, and does not mirror the log"),
    });
    let (mut findings, mut history) = (lost.collect::<Vec<_>>(), None);
    if !runs
        && config.follow.is_none()
        && let Ok(files) = config.read_files(passphrase)
    {
        if let Some(damage) = hidden_damage(config, &files) {
            findings.push(Finding::wrong("data", damage, "don't start the node until then"));
            return (findings, None);
        }
        let state =
            if findings.iter().any(|finding| finding.check == "data") { "can be opened" } else { "is whole" };
        findings.push(match jurat_server::examine(config, &files) {
            Ok(Some(known)) => {
                history = Some(known);
                Finding::ok("data", format!("{} {state}", names::shown(&config.data)))
            }
            Ok(None) => {
                history = files.council.or_else(|| CouncilHistory::new(files.genesis).ok()).map(Arc::new);
                Finding::ok("data", format!("there is none yet; {IF_IT_HAS_RUN}"))
            }
            Err(RunError::DataDir(DataDirError::InUse { .. })) => Finding::warning(
                "data",
                "a process uses it and does not answer",
                "it may be about to start; its log says more",
            ),
            Err(error) => Finding::wrong("data", error.to_string(), "until then the node does not start"),
        });
    }
    (findings, history)
}

/// Checks the sources of a follower's log, as the node reports them.
fn sources(following: &FollowingStatus) -> Vec<Finding> {
    let all = following.sources.iter();
    let is_alone = all.clone().all(|source| source.last_error.is_some());
    let finding = |source: &SourceShown| {
        let name = &source.source;
        match &source.last_error {
            None => match source.log_size {
                Some(size) => Finding::ok("source", format!("{name} has {size} entries")),
                None => {
                    Finding::warning("source", format!("{name} was not asked yet"), "ask again in a while")
                }
            },
            Some(_) if source.forked => Finding::wrong(
                "source",
                format!("{name} shows another history of the log, and is not asked any more"),
                "'jurat evidence show' says who signed it; send that to all who rely on the log",
            ),
            Some(error) if is_alone => Finding::wrong(
                "source",
                format!("{name}: {error}"),
                "no source answers, so the copy does not grow and nothing is passed on: is the network there?",
            ),
            Some(error) => Finding::warning(
                "source",
                format!("{name}: {error}, {} times in a row", source.failures),
                "the others serve meanwhile; ask its operator",
            ),
        }
    };
    all.map(finding).collect()
}

/// Compares the clock with the last batch, which was ordered at a time that the council agreed on.
fn clock(config: &Config) -> Finding {
    let now = jurat_server::unix_millis();
    let path = config.data.join("log").join("checkpoint");
    let last = files::read_up_to(&path, MAX_NOTE_BYTES, "checkpoint").ok().and_then(|bytes| {
        let note = Note::parse(&bytes).ok()?;
        BatchStamp::of(&Checkpoint::parse(note.text()).ok()?).ok()?
    });
    let shown = rfc3339(now);
    match last {
        Some(last) if last.time.0 > now.saturating_add(Limits::default().max_behind_log()) => {
            Finding::warning(
                "clock",
                format!(
                    "{shown}, which is {} s behind the last batch in the log",
                    (last.time.0 - now) / 1000
                ),
                "set it, for example with NTP; if it is right and was ahead before, entries are ordered all the same",
            )
        }
        Some(_) => Finding::ok("clock", format!("{shown}, not behind the last batch in the log")),
        None => Finding::ok("clock", format!("{shown}; there is no batch to compare it with")),
    }
}

fn disk(config: &Config) -> Finding {
    let there = config.data.ancestors().find(|dir| dir.exists()).unwrap_or(Path::new("."));
    let shown = names::shown(there);
    if let Err(error) = tempfile::tempfile_in(there) {
        return Finding::wrong(
            "disk",
            format!("can't write in {shown}: {error}"),
            "the node's user must own its data",
        );
    }
    let room = match crate::node_data::free_bytes(there) {
        Ok(room) => room,
        Err(error) => return Finding::wrong("disk", format!("{shown}: {error}"), "look at the disk"),
    };
    let found = format!("{} MiB free for {shown}", room >> 20);
    match DiskSpace::of(there) {
        Some(disk) if disk.is_full() => {
            Finding::wrong("disk", found, "make room: until then the node only serves reads")
        }
        Some(disk) if disk.free < disk.reserve / 2 * 3 => {
            let [reserve, floor] = [disk.reserve, disk.floor].map(|bytes| bytes >> 20);
            let advice = format!(
                "make room soon: below {reserve} MiB a member turns strangers away, and below {floor} MiB everyone"
            );
            Finding::warning("disk", found, advice)
        }
        _ => Finding::ok("disk", found),
    }
}

fn process(config: &Config, status: Option<&Status>) -> Finding {
    match status {
        Some(status) if status.name == config.name.as_str() => {
            Finding::ok("process", format!("runs for {} s, as {}", status.uptime, status.role))
        }
        Some(status) => Finding::wrong(
            "process",
            format!("{} answers at {}, not {}", status.name, config.http.listen, config.name),
            "give each node its own http.listen",
        ),
        None => Finding::warning(
            "process",
            format!("nobody answers at http://{}", config.http.listen),
            "if its data is in order, start it with 'jurat run'; if it runs, its log says why it does not answer",
        ),
    }
}

/// Members whose links report a different genesis.
fn other_networks(status: &Status) -> Option<Finding> {
    let found = status.other_networks()?;
    Some(if status.has_quorum {
        Finding::warning("network", found, OTHER_NETWORK_ADVICE)
    } else {
        Finding::wrong("network", found, OTHER_NETWORK_ADVICE)
    })
}

fn council(status: &Status) -> Finding {
    let connected = status.members.iter().filter(|member| member.connected).count();
    // A member that rejoins has a newcomer's role. Only the alarm about its journal tells them apart.
    if status.role == "newcomer" && status.alarms.iter().any(|alarm| alarm.contains("journal")) {
        return Finding::warning(
            "council",
            "this member has no vote until it has rejoined",
            "its alarm says what it waits for: docs/recovery.md",
        );
    }
    if status.role == "newcomer" {
        return Finding::warning(
            "council",
            format!("not a member yet; linked to {connected} members"),
            "links begin once its request is submitted; the members must reach its address, or it needs theirs in [peer.addresses]",
        );
    }
    if status.role == "former member" {
        return Finding::warning(
            "council",
            "this node was removed from the council",
            "it only serves what it has, and can be stopped",
        );
    }
    let found =
        format!("{connected} of {} members connected, {} needed", status.members.len(), status.quorum);
    if !status.has_quorum {
        let advice =
            format!("nothing is ordered before more of them are back: {}", status.waiting_for.join(", "));
        return Finding::wrong("council", found, advice);
    }
    match status
        .members
        .iter()
        .filter(|member| !member.connected)
        .map(|member| &*member.name)
        .collect::<Vec<_>>()
    {
        absent if absent.is_empty() => Finding::ok("council", found),
        absent => Finding::warning("council", found, format!("ask the operators of {}", absent.join(", "))),
    }
}

/// Checks that the node, which is not running, can listen on a port that it needs.
fn port(check: &'static str, address: SocketAddr, key: &str) -> Finding {
    match TcpListener::bind(address) {
        Ok(_) => Finding::ok(check, format!("{address} is free")),
        Err(error) => {
            Finding::wrong(check, format!("{address}: {error}"), format!("free it, or change {key}"))
        }
    }
}

/// Checks that the other members are connected, or can be reached where the node would dial them.
fn members(config: &Config, history: Option<&CouncilHistory>, status: Option<&Status>) -> Vec<Finding> {
    let reach = |address: &str| -> io::Result<()> {
        jurat_client::internal::check_reachable(
            address.rsplit_once(':').map_or(address, |(host, _)| host),
            false,
        )?;
        let mut last = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
        for address in address.to_socket_addrs()? {
            match TcpStream::connect_timeout(&address, CONNECT) {
                Ok(_) => return Ok(()),
                Err(error) => last = error,
            }
        }
        Err(last)
    };
    let finding = |(name, addresses): (String, Vec<String>)| {
        let is_it = |member: &MemberStatus| member.connected && member.name == name;
        if status.is_some_and(|status| status.members.iter().any(is_it)) {
            return Some(Finding::ok("member", format!("{name} is connected")));
        }
        let mut failures = Vec::new();
        for address in &addresses {
            match reach(address) {
                Ok(()) => return Some(Finding::ok("member", format!("{name} listens at {address}"))),
                Err(error) => failures.push(format!("{address}: {error}")),
            }
        }
        // Members call a newcomer, which may not know where they are.
        let advice =
            "is it down, or a firewall between? If it has moved, its operator announces the new address";
        (!failures.is_empty()).then(|| {
            Finding::warning(
                "member",
                format!("{name} can't be reached at {}", failures.join(", nor at ")),
                advice,
            )
        })
    };
    if let Some(proxy) = config.outgoing.proxy {
        if let Err(error) = jurat_client::internal::check_private(&proxy.ip().to_string()) {
            return vec![Finding::wrong("proxy", error.to_string(), "name a proxy on this machine")];
        }
        // With a proxy, no name may be looked up and nobody may be reached without it.
        return vec![match TcpStream::connect_timeout(&proxy, CONNECT) {
            Ok(_) => Finding::ok("proxy", format!("somebody listens at {proxy}")),
            Err(error) => {
                Finding::wrong("proxy", format!("{proxy}: {error}"), "start it: without it the node does not")
            }
        }];
    }
    let known = history.filter(|_| config.follow.is_none());
    known.into_iter().flat_map(|history| addresses_of_members(config, history)).filter_map(finding).collect()
}

/// Reports the state of a node's publishing, from its status.
fn publishing(publishing: &PublishingStatus) -> Finding {
    let (to, size) = (&publishing.to, publishing.log_size.unwrap_or(0));
    match &publishing.last_error {
        None => Finding::ok("publishing", format!("{size} entries at {to}")),
        Some(error) => Finding::warning(
            "publishing",
            format!("{to}: {error}, {} times in a row", publishing.failures),
            "the node tries again by itself; readers there see the last checkpoint meanwhile",
        ),
    }
}

/// Checks that each mirrored log can be read.
fn mirrors(config: &Config) -> Vec<Finding> {
    let dir = jurat_store::MirrorDir::new(std::sync::Arc::new(jurat_store::StdFs), &config.mirrors);
    let finding = |log: jurat_store::MirroredLog| {
        Finding::ok("mirror", format!("{}, from {} sources", log.origin(), log.sources().len()))
    };
    // Faults of the other mirrors were already reported.
    dir.logs().into_iter().flatten().flatten().map(finding).collect()
}

/// Looks for evidence of forks of other logs and against members, wherever the node keeps it.
fn evidence(config: &Config) -> Finding {
    let mut dirs: Vec<PathBuf> = list(&config.data.join("evidence"));
    dirs.extend(
        [&config.mirrors, &config.witness]
            .into_iter()
            .flat_map(|root| list(root))
            .map(|log| log.join("forks")),
    );
    let mut found: Vec<PathBuf> = dirs.iter().flat_map(|dir| list(dir)).collect();
    found.retain(|path| path.extension().is_some_and(|extension| extension == "evidence"));
    match found.first() {
        None => Finding::ok("evidence", "no log has forked here, and no member contradicted itself"),
        Some(first) => Finding::wrong(
            "evidence",
            format!(
                "{} files that prove a fork or a member's contradiction, such as {}",
                found.len(),
                names::shown(first)
            ),
            "'jurat evidence show' says whose; send it to all who rely on the log",
        ),
    }
}

/// Looks for signed checkpoints whose subject maps don't follow from the followed log's entries.
fn false_subjects(config: &Config) -> Option<Finding> {
    let mut files = list(&config.witness).into_iter().flat_map(|log| list(&log.join("false-subjects")));
    let first = files.find(|path| path.extension().is_some_and(|extension| extension == "evidence"))?;
    Some(Finding::wrong(
        "evidence",
        format!("the followed log has signed a false subject map: {}", names::shown(&first)),
        "don't rely on the log's proofs about files; send this checkpoint to all who do, for 'jurat evidence verify --log'",
    ))
}

/// Looks for peer files that were set aside.
fn damaged_peers(config: &Config) -> Option<Finding> {
    let files = list(&config.mirrors).into_iter().flat_map(|log| list(&log));
    let is_aside = |path: &PathBuf| {
        path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("peers.damaged-"))
    };
    let aside = files.filter(is_aside).collect::<Vec<_>>();
    let first = aside.first()?;
    Some(Finding::wrong(
        "peers",
        format!("{} peer files were damaged and set aside, such as {}", aside.len(), names::shown(first)),
        "'jurat peer list' shows who is left; add the others again, then remove the file",
    ))
}

/// Returns the files in a directory, or nothing if it is not a directory.
fn list(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
