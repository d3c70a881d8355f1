//! The checks of `jurat doctor`.

use std::{
    fs, io,
    net::{SocketAddr, TcpListener, TcpStream, ToSocketAddrs},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use jurat_api::{
    Trouble, Urgency, counts,
    status_json::{MemberStatus, Status},
};
use jurat_client::{key_file, outgoing::Outgoing, time::rfc3339};
use jurat_config::{Config, DataError, Succession};
use jurat_council::CouncilHistory;
use jurat_engine::DiskSpace;
use jurat_log::{BatchStamp, Checkpoint, MAX_NOTE_BYTES, Note};
use jurat_member::Limits;
use jurat_server::{Loss, addresses_of_members, losses, problem_of_disk};
use jurat_store::DataDirError;
use jurat_text::{Command, names};

use super::{Finding, Verdict, reports};
use crate::{
    Failure,
    node::{backup::low_copy_disk, init::steps::Machine, status},
    shared::{
        client::Client,
        files,
        history::fetch_history,
        node_data::{IF_IT_HAS_RUN, hidden_damage},
        node_dir::NodeDir,
    },
};

/// Time limit for an answer of the node itself.
pub(super) const PATIENCE: Duration = Duration::from_secs(5);
/// Time limit for connecting to a member.
const CONNECT: Duration = Duration::from_secs(2);

/// Runs all checks, in such an order that the first fault is most likely the cause of the others.
pub(super) fn all(node: &NodeDir, passphrase: Option<&[u8]>) -> Result<Vec<Finding>, Failure> {
    let config = &node.config;
    let running = ask_node(config)?;
    let status = running.as_ref().map(|running| &running.status);
    let mut findings = vec![configuration(config, passphrase, status.is_some())];
    if let Err(error) = Outgoing::new(&config.outgoing.of_client(), PATIENCE) {
        findings.push(Finding::wrong("outgoing", error.to_string(), "correct [outgoing] in node.toml"));
    }
    if let Err(failure) = crate::shared::logging::log_filter(&config.log.level) {
        findings.push(Finding::wrong("configuration", failure.message(), "correct log.level in node.toml"));
    }
    let (found, history) = data(node, passphrase, status.is_some());
    findings.extend(found);
    findings.push(clock(config));
    findings.push(disk(config));
    findings.extend(low_copy_disk(config).map(Finding::from));
    findings.push(process(node, status));
    match &running {
        Some(Running { status, problems, writers, .. }) => {
            // The node sees more of its clock and its disk than these checks do.
            let is_disputed = |check: &str| problems.iter().any(|problem| problem.check == check);
            findings.retain(|finding| finding.verdict != Verdict::Ok || !is_disputed(&finding.check));
            findings.extend(reports::of_status(status, problems));
            findings.extend(writers.iter().map(|writers| Finding::ok("writers", writers)));
        }
        None => {
            findings.push(port("HTTP port", config.http.listen, "http.listen"));
            let links = config.peer.iter();
            findings.extend(links.map(|links| port("link port", links.listen, "peer.listen")));
            let owner =
                config.owner.listen.filter(|owner| config.follow.is_none() && owner.ip().is_loopback());
            findings.extend(owner.map(|owner| port("owner port", owner, "owner.listen")));
            reports::add_stop(config, &mut findings);
            findings.extend(Succession::of(config).not_carried_over().map(Finding::from));
        }
    }
    let history = running.as_ref().and_then(|running| running.history.as_ref()).or(history.as_deref());
    findings.extend(members(config, history, running.as_ref()));
    findings.extend(mirrors(config));
    findings.push(evidence(config));
    findings.extend(damaged_peers(config));
    findings.extend(false_subjects(config));
    Ok(findings)
}

/// The answers of a running node.
struct Running {
    status: Status,
    problems: Vec<Trouble>,
    history: Option<CouncilHistory>,
    /// The terms for writers, in words.
    writers: Option<String>,
}

fn ask_node(config: &Config) -> Result<Option<Running>, Failure> {
    let client = Client::new(&format!("http://{}", config.http.listen), PATIENCE)?;
    crate::runtime()?.block_on(async {
        let Ok(status) = crate::shared::status::fetch(&client).await else { return Ok(None) };
        let problems = status::problems(&status);
        let history = fetch_history(&client).await.ok();
        let writers = status::writers(&client, &status).await;
        Ok(Some(Running { status, problems, history, writers }))
    })
}

fn configuration(config: &Config, passphrase: Option<&[u8]>, runs: bool) -> Finding {
    // Cron shouldn't need the passphrase to watch a node that has opened its key.
    if runs && passphrase.is_none() && key_file::is_sealed(&config.key) {
        return Finding::ok(
            "configuration",
            format!("{} has a sealed key, which was not opened", config.name),
        );
    }
    let found = if config.follow.is_some() {
        let seed = config.read_seed(passphrase).map_err(|error| error.to_string());
        let log = seed
            .and_then(|seed| jurat_server::check_follower(config, &seed).map_err(|error| error.to_string()));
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
        Err(error) if passphrase.is_none() && key_file::is_sealed(&config.key) => Finding::wrong(
            "configuration",
            error,
            "give --passphrase-file, or set JURAT_PASSPHRASE; without it, the node's data is not checked",
        ),
        // The error already says what to do.
        Err(error) => Finding::wrong(
            "configuration",
            error,
            format!(
                "read it again with:{}",
                Command::new("jurat run").placeholder("DIR").flag("--check").line()
            ),
        ),
    }
}

/// Examines the data directory of a stopped node, reading all of it. Also returns the history
/// of the council, as far as the directory has it.
fn data(
    NodeDir { path, config, .. }: &NodeDir,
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
        let latest = jurat_backup::check_latest_data(path, config, &files);
        findings.push(match latest.and_then(|()| jurat_backup::examine(config, &files)) {
            Ok(Some(known)) => {
                history = Some(known);
                Finding::ok("data", format!("{} {state}", names::shown(&config.data)))
            }
            Ok(None) => {
                history = files.council.or_else(|| CouncilHistory::new(files.genesis).ok()).map(Arc::new);
                Finding::ok("data", format!("there is none yet; {IF_IT_HAS_RUN}"))
            }
            Err(DataError::DataDir(DataDirError::InUse { .. })) => Finding::warning(
                "data",
                "a process uses it and does not answer",
                "it may be about to start; its log says more",
            ),
            Err(error) => Finding::wrong("data", error.to_string(), "until then the node does not start"),
        });
    }
    (findings, history)
}

/// Compares the clock with the last batch, which was ordered at a time that the council agreed on.
fn clock(config: &Config) -> Finding {
    let now = jurat_engine::unix_millis();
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
    let room = match crate::shared::node_data::free_bytes(there) {
        Ok(room) => room,
        Err(error) => return Finding::wrong("disk", format!("{shown}: {error}"), "look at the disk"),
    };
    let found = format!("{} MiB free for {shown}", room >> 20);
    let disk = DiskSpace::of(there);
    if disk.is_some_and(DiskSpace::is_full) {
        return Finding::wrong("disk", found, "make room: until then the node only serves reads");
    }
    match disk.and_then(problem_of_disk) {
        Some(problem) => Trouble { found, ..problem }.into(),
        None => Finding::ok("disk", found),
    }
}

fn process(node: &NodeDir, status: Option<&Status>) -> Finding {
    let config = &node.config;
    match status {
        Some(status) if status.name == config.name.as_str() => {
            Finding::ok("process", format!("has run for {} s, as {}", status.uptime, status.role))
        }
        Some(status) => Finding::wrong(
            "process",
            format!("{} answers at {}, not {}", status.name, config.http.listen, config.name),
            "give each node its own http.listen",
        ),
        None => Finding::warning(
            "process",
            format!("nobody answers at http://{}", config.http.listen),
            format!(
                "if its data is in order, start it with '{}'; if that fails or it runs, its log says why",
                Machine::of(node).start_command()
            ),
        ),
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

/// Connects to a `HOST:PORT`, and closes the connection at once.
pub(super) fn reach(address: &str) -> io::Result<()> {
    jurat_link::check_reachable(address.rsplit_once(':').map_or(address, |(host, _)| host), false)?;
    let mut last = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    for address in address.to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, CONNECT) {
            Ok(_) => return Ok(()),
            Err(error) => last = error,
        }
    }
    Err(last)
}

/// Checks that the other members are connected, and can be reached where the node would dial them.
fn members(config: &Config, history: Option<&CouncilHistory>, running: Option<&Running>) -> Vec<Finding> {
    let status = running.map(|running| &running.status);
    let finding = |(name, addresses): (String, Vec<String>)| {
        if running.is_some_and(|it| {
            it.status.recovery.lacks_confirmation
                && it.status.members.iter().all(|member| member.name != name)
        }) {
            return None;
        }
        let is_it = |member: &MemberStatus| member.connected && member.name == name;
        let is_connected = status.is_some_and(|status| status.members.iter().any(is_it));
        let connected = || Finding::ok("member", format!("{name} is connected"));
        let mut failures = Vec::new();
        for address in &addresses {
            match reach(address) {
                Ok(()) if is_connected => return Some(connected()),
                Ok(()) => return Some(Finding::ok("member", format!("{name} listens at {address}"))),
                Err(error) => failures.push(format!("{address}: {error}")),
            }
        }
        // Members call a newcomer, which may not know where they are.
        if failures.is_empty() {
            return is_connected.then(connected);
        }

        let failures = failures.join(", nor at ");
        Some(if is_connected {
            let advice = "unless it is behind NAT, its address is wrong: ask its operator to correct it, as that node's doctor advises";
            Urgency::Note
                .of(
                    "member",
                    format!("{name} has called this node, but doesn't answer at {failures}"),
                    advice,
                )
                .into()
        } else {
            let advice =
                "is it down, or a firewall between? If it has moved, its operator announces the new address";
            Finding::warning("member", format!("{name} can't be reached at {failures}"), advice)
        })
    };
    if let Some(proxy) = config.outgoing.proxy {
        if let Err(error) = jurat_link::check_private(&proxy.ip().to_string()) {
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
                "{} a fork or a member's contradiction, such as {}",
                counts::counted(found.len(), "file that proves", "files that prove"),
                names::shown(first)
            ),
            format!(
                "send it to all who rely on the log, and see whose it is with:{}",
                Command::new("jurat evidence show").path(first, "FILE").line()
            ),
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
        format!(
            "add the lost peers again, and then remove the file. List the remaining ones with:{}",
            Command::new("jurat peer list").placeholder("DIR").line()
        ),
    ))
}

/// Returns the files in a directory, or nothing if it is not a directory.
fn list(dir: &Path) -> Vec<PathBuf> {
    fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path()).collect()
}
