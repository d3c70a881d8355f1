//! `jurat demo`: a complete demonstration on this machine.

mod members;
mod newsroom;
mod nodes;
mod photo;
mod receipts;
mod user;

use std::{
    fs,
    net::TcpListener,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use clap::Args;
use jurat_api::status_json::Status;
use jurat_crypto::NetworkId;
use tempfile::TempDir;
use tokio::time::sleep;

use crate::{
    Failure,
    node::{
        council::{self, Founded},
        run::check_system,
    },
    shared::{client::Client, history::read_history, output::Output, signals::interrupted, status},
};
use jurat_client::Request;
use jurat_text::names;
use nodes::Nodes;
use photo::Desk;
use receipts::{POLICY, Receipts};
use user::User;

/// Run a tour of Jurat on a temporary four-node council
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat demo report.pdf\n\n\
    Attests a photo, kills the primary, corrects the caption, and finds the photo from a crop.\n\
    A fact check, a withdrawal, a vote, a bulletin, a sealed message and a mirror follow.\n\n\
    The nodes are four separate processes on loopback, with data in a temporary directory that is\n\
    removed at the end. Receipts are saved beside the files, and the policy as jurat-demo.policy.")]
pub(crate) struct Arguments {
    /// Files to attest [default: README.md]
    files: Vec<PathBuf>,
    /// Keep all nodes and a verify page running until Ctrl-C or SIGTERM; with --json, only start the
    /// council and attest the named files
    #[arg(long)]
    keep: bool,
    /// Listen on this port and the next seven; with --keep, the verify page takes the ninth if it is
    /// free [default: free ports]
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
}

/// Time limit for each step of the demonstration.
const PATIENCE: Duration = Duration::from_secs(20);
const TIMEOUT: Duration = Duration::from_secs(15);
/// Number of attempts to found a council whose nodes get the ports that were free.
const ATTEMPTS: usize = 3;
/// Number of ports that the four nodes listen on.
const NODE_PORTS: u16 = 8;
/// The council's folder in the temporary directory.
const COUNCIL: &str = "council";

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    check_system()?;
    crate::runtime()?.block_on(async {
        // Listen for signals before there is anything that one could leave behind.
        let interrupted = interrupted();
        let dir = tempfile::Builder::new().prefix("jurat-demo-").tempdir().map_err(Failure::local)?;
        let mut nodes = Nodes::default();
        let outcome = tokio::select! {
            // Ctrl-C also ends the command of the present step, which is no failure of that step.
            biased;
            () = interrupted => {
                output.say("interrupted, cleaning up");
                if arguments.keep { Ok(()) } else { Err(Failure::Local("interrupted".into())) }
            }
            outcome = play(arguments, &dir, &mut nodes, output) => outcome,
        };
        nodes.stop().await;
        if outcome.is_err()
            && let Some(logs) = nodes::last_words(dir.path())
        {
            logs.lines().for_each(|line| output.complain(line));
        }
        dir.close().map_err(Failure::local)?;
        outcome
    })
}

/// Prints where the council is, and leaves it running until a node ends or somebody interrupts it.
async fn keep(council: &Founded, dir: &TempDir, nodes: &mut Nodes, output: Output) -> Result<(), Failure> {
    let network = read_history(dir.path().join(COUNCIL))?.genesis().network();
    output.result(council, || keep_summary(council, network, dir.path()));
    output.written()?;
    loop {
        nodes.watch().await?;
    }
}

async fn play(
    arguments: &Arguments,
    dir: &TempDir,
    nodes: &mut Nodes,
    output: Output,
) -> Result<(), Failure> {
    let began = Instant::now();
    let say = |text: String| output.say(&format!("{:>5.1} s  {text}", began.elapsed().as_secs_f64()));
    let (council, clients) = ready(dir, arguments.base_port, nodes).await?;
    say(format!("four nodes run: {}", addresses(&council)));

    let mut files = arguments.files.clone();
    if files.is_empty() && !arguments.keep {
        files.push(receipts::default_file()?);
    }
    let mut receipts = Receipts::new()?;
    if !files.is_empty() {
        receipts::save_policy(&council, output)?;
        for file in &files {
            let receipt = receipts.attest(&clients[0], file).await?;
            say(format!("{} attested at node-1: {receipt}", names::shown(file)));
        }
        say(format!("verified offline with {POLICY} alone"));
    }
    // Programs use this council for tests of their own, and expect no other attestations in it.
    if arguments.keep && output.is_json() {
        return keep(&council, dir, nodes, output).await;
    }
    output.written()?;

    let user = User::new(dir.path())?;
    let page_port =
        arguments.base_port.filter(|_| arguments.keep).and_then(|base| base.checked_add(NODE_PORTS));
    let desk = Desk::open(&user, &council, page_port).await?;
    say(desk.publish().await?);

    // A council that is kept may have a user already.
    let mut killed = None;
    if !arguments.keep {
        let primary = status::fetch(&clients[1]).await?.primary;
        let victim = council.members.iter().position(|member| member.name == primary).unwrap_or(0);
        let survivor = &clients[(victim + 1) % clients.len()];
        nodes.kill(victim).await?;
        say(format!("{primary}, the primary, killed (SIGKILL)"));
        let receipt = receipts.attest(survivor, Path::new(POLICY)).await?;
        say(format!("{POLICY} attested with three nodes: {receipt}"));
        killed = Some((victim, survivor));
    }
    say(desk.correct().await?);
    say(desk.find_crop().await?);
    if let Some((victim, survivor)) = killed {
        nodes.start(&council, victim)?;
        until_caught_up(nodes, &clients[victim], survivor).await?;
        say(format!("{} restarted and caught up", council.members[victim].name));
    }

    say(newsroom::dispute_crop(&user, &council).await?);
    say(newsroom::withdraw_notice(&user).await?);
    say(members::vote(&user, &council).await?);
    say(members::post_bulletin(&user, &council).await?);
    say(members::send_message(&user, &council).await?);
    say(members::mirror(&user, &council, status::fetch(&clients[3]).await?.log_size).await?);

    if arguments.keep {
        let (link, crop) = desk.serve(&council).await?;
        output.say(&format!(
            "\nopen the reader's page, drop {} on it, and search for similar photos:\n  {link}\n",
            names::shown(&crop)
        ));
        output.say(&format!("explore the log and its council:\n  {}/#overview\n", council.members[0].http));
        return keep(&council, dir, nodes, output).await;
    }
    output.say(&receipts.summary(&same_head(nodes, &clients).await?, &files));
    Ok(())
}

async fn until_caught_up(nodes: &mut Nodes, late: &Client, other: &Client) -> Result<(), Failure> {
    let target = status::fetch(other).await?;
    let caught_up = async || {
        let status = status::fetch(late).await?;
        Ok(status.has_quorum
            && status.log_size >= target.log_size
            && status.certified_size >= target.certified_size)
    };
    nodes.until(PATIENCE, "the killed node to catch up", caught_up).await
}

/// Founds the council and starts its nodes. If one of them ends, another program has probably taken a port that was
/// free a moment ago, so a new council is founded.
async fn ready(
    dir: &TempDir,
    base_port: Option<u16>,
    nodes: &mut Nodes,
) -> Result<(Founded, Vec<Client>), Failure> {
    let council_dir = dir.path().join(COUNCIL);
    if base_port.is_some() {
        // Another council on these ports would answer in place of this one, and get the attestations.
        for address in council::ports(4, base_port)?.into_iter().flat_map(<[_; 2]>::from) {
            TcpListener::bind(address).map_err(|error| {
                Failure::Local(format!("can't listen on {address}: {error}; choose another --base-port"))
            })?;
        }
    }

    for attempt in 1.. {
        let council = council::found_at(&council_dir, 4, base_port)?;
        nodes.start_all(&council)?;
        match until_ready(&council, nodes).await {
            Err(_) if attempt < ATTEMPTS && nodes.check().is_err() => {
                nodes.stop().await;
                fs::remove_dir_all(&council_dir).map_err(Failure::local)?;
            }
            outcome => return outcome.map(|clients| (council, clients)),
        }
    }
    Err(Failure::Local("no ports are free".into()))
}

async fn until_ready(council: &Founded, nodes: &mut Nodes) -> Result<Vec<Client>, Failure> {
    let clients = council.members.iter().map(|member| Client::new(&member.http, TIMEOUT));
    let clients: Vec<Client> = clients.collect::<Result<_, _>>()?;
    for client in &clients {
        let is_ready = async || Ok(client.send(Request::get("/readyz")).await?.success().is_ok());
        nodes.until(PATIENCE, "the council to be ready", is_ready).await?;
    }
    Ok(clients)
}

fn addresses(council: &Founded) -> String {
    let addresses: Vec<&str> = council.members.iter().map(|member| member.http.as_str()).collect();
    addresses.join(" ")
}

/// Waits until all nodes have the same log.
async fn same_head(nodes: &mut Nodes, clients: &[Client]) -> Result<Status, Failure> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let mut all = Vec::new();
        for client in clients {
            all.push(status::fetch(client).await?);
        }
        let first = all.swap_remove(0);
        if all.iter().all(|other| (other.log_size, &other.root) == (first.log_size, &first.root)) {
            return Ok(first);
        }
        if Instant::now() > deadline {
            return Err(Failure::CheckFailed("the nodes do not agree on one log".into()));
        }
        nodes.check()?;
        sleep(Duration::from_millis(20)).await;
    }
}

fn keep_summary(council: &Founded, network: NetworkId, dir: &Path) -> String {
    let mut text = format!("log {}\n", council.origin);
    for member in &council.members {
        text += &format!("  {}  {}\n", member.name, member.http);
    }
    let (jurat, node) = (program(), council.members.first().map_or("", |member| member.http.as_str()));
    text + &format!(
        "policy {}\nlogs and data {}\n\ntry in another terminal:\n  {jurat} keygen --name you.example -o you.key\n  \
         {jurat} use {node} --key you.key --network {network}\n  {jurat} attest README.md\n  \
         {jurat} verify README.md\n\nCtrl-C stops the council and removes its directory",
        names::shown(&council.policy),
        names::shown(dir),
    )
}

/// Returns this program as it was called, since it may not be installed.
fn program() -> String {
    std::env::args_os().next().map_or_else(|| "jurat".into(), |name| names::shown(Path::new(&name)))
}
