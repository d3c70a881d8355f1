//! `jurat demo`: a complete demonstration on this machine.

mod nodes;

use std::{
    fs,
    net::TcpListener,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use clap::Args;
use jurat_crypto::{KeyName, NetworkId};
use jurat_server::Status;
use tempfile::TempDir;
use tokio::time::sleep;

use crate::{
    Failure,
    files::{
        attest::{Attested, Attestor, attest_one},
        keygen, verify,
    },
    names,
    node::{
        council::{self, Founded},
        run::interrupted,
        status,
    },
    shared::{client::Client, files, history::read_history, output::Output},
};
use nodes::Nodes;

/// Start a council of four nodes here, attest, verify, kill one, attest again
#[derive(Debug, Args)]
#[command(after_help = "Example: jurat demo report.pdf\n\n\
    The nodes are four processes of their own on loopback, with data in a temporary directory that is\n\
    removed at the end. Receipts lie beside the attested files, the policy in jurat-demo.policy.")]
pub(crate) struct Arguments {
    /// Files to attest [default: README.md]
    files: Vec<PathBuf>,
    /// Leave the council running, print its addresses, and stop at Ctrl-C or SIGTERM
    #[arg(long)]
    keep: bool,
    /// Listen on this port and the next seven [default: free ones]
    #[arg(long, value_name = "PORT")]
    base_port: Option<u16>,
}

/// Time limit for each step of the demonstration.
const PATIENCE: Duration = Duration::from_secs(20);
const TIMEOUT: Duration = Duration::from_secs(15);
/// Number of attempts to found a council whose nodes get the ports that were free.
const ATTEMPTS: usize = 3;
const POLICY: &str = "jurat-demo.policy";
/// The file to attest in a directory that has no README.
const SAMPLE: &str =
    "# Jurat\n\n`jurat demo` wrote and attested this file. Change one letter, and it no longer verifies.\n";

pub(crate) fn run(arguments: &Arguments, output: Output) -> Result<(), Failure> {
    crate::runtime()?.block_on(async {
        // Listen for signals before there is anything that one could leave behind.
        let interrupted = interrupted();
        let dir = tempfile::Builder::new().prefix("jurat-demo-").tempdir().map_err(Failure::unreachable)?;
        let mut nodes = Nodes::default();
        let outcome = tokio::select! {
            outcome = play(arguments, &dir, &mut nodes, output) => outcome,
            () = interrupted => {
                output.say("interrupted, cleaning up");
                if arguments.keep { Ok(()) } else { Err(Failure::Unreachable("interrupted".into())) }
            }
        };
        nodes.stop().await;
        if outcome.is_err()
            && let Some(logs) = nodes::last_words(dir.path())
        {
            logs.lines().for_each(|line| output.complain(line));
        }
        dir.close().map_err(Failure::unreachable)?;
        outcome
    })
}

/// Prints where the council is, and leaves it running until a node ends or somebody interrupts it.
async fn keep(council: &Founded, dir: &TempDir, nodes: &mut Nodes, output: Output) -> Result<(), Failure> {
    let network = read_history(dir.path().join("council"))?.genesis().network();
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
    if arguments.keep && arguments.files.is_empty() {
        return keep(&council, dir, nodes, output).await;
    }

    let (secret, vkey) = keygen::generate(KeyName::new("demo.example/you").map_err(Failure::unreachable)?)?;
    let attestor = Attestor::from_secret(secret)?;
    let files = files_to_attest(&arguments.files)?;
    let policy_path = PathBuf::from(POLICY);
    let policy_text = files::read_bounded(&council.policy, jurat_log::MAX_POLICY_BYTES, "policy")?;
    // Receipts of an earlier demonstration prove nothing without its policy.
    if policy_path.is_file() {
        files::set_aside(&policy_path, output)?;
    }
    files::write_whole(&policy_path, &policy_text)?;

    let mut attested = Vec::new();
    let mut fastest = Duration::MAX;
    for file in &files {
        let asked = Instant::now();
        let receipt = attest_one(&clients[0], &attestor, file).await?;
        let took = asked.elapsed();
        fastest = fastest.min(took);
        say(format!(
            "{} attested at node-1: entry {}, cosigned by {}, receipt after {} ms",
            names::shown(file),
            receipt.index,
            receipt.cosigners.join(" "),
            took.as_millis()
        ));
        attested.push(receipt);
    }
    check_offline(&attested, &policy_path, &vkey)?;
    say(format!("verified offline with {POLICY} alone"));
    if arguments.keep {
        return keep(&council, dir, nodes, output).await;
    }

    let primary = status::fetch(&clients[1]).await?.primary;
    let victim = council.members.iter().position(|member| member.name == primary).unwrap_or(0);
    let survivor = (victim + 1) % clients.len();
    nodes.kill(victim).await?;
    say(format!("{primary}, the primary, killed (SIGKILL)"));
    let asked = Instant::now();
    let second = attest_one(&clients[survivor], &attestor, &policy_path).await?;
    let failover = asked.elapsed();
    say(format!(
        "{POLICY} attested with three nodes: entry {}, cosigned by {}, receipt after {} ms",
        second.index,
        second.cosigners.join(" "),
        failover.as_millis()
    ));
    check_offline(std::slice::from_ref(&second), &policy_path, &vkey)?;

    nodes.start(&council, victim)?;
    let target = status::fetch(&clients[survivor]).await?;
    let caught_up = async || {
        let Ok(status) = status::fetch(&clients[victim]).await else { return Ok(false) };
        Ok(status.has_quorum
            && status.log_size >= target.log_size
            && status.certified_size >= target.certified_size)
    };
    nodes.until(PATIENCE, "the killed node to catch up", caught_up).await?;
    let last = same_head(nodes, &clients).await?;
    say(format!("{primary} restarted and caught up"));
    attested.push(second);
    output.say(&summary(&last, &attested, fastest, failover, &files));
    Ok(())
}

/// Founds the council and starts its nodes. If another program has taken a port that was free a moment ago, a
/// new council is founded.
async fn ready(
    dir: &TempDir,
    base_port: Option<u16>,
    nodes: &mut Nodes,
) -> Result<(Founded, Vec<Client>), Failure> {
    let council_dir = dir.path().join("council");
    if base_port.is_some() {
        // Another council on these ports would answer in place of this one, and get the attestations.
        for address in council::ports(4, base_port)?.into_iter().flat_map(<[_; 2]>::from) {
            TcpListener::bind(address).map_err(|error| {
                Failure::Unreachable(format!(
                    "can't listen on {address}: {error}; choose another --base-port"
                ))
            })?;
        }
    }

    for attempt in 1.. {
        let council = council::found_at(&council_dir, 4, base_port)?;
        nodes.start_all(&council)?;
        match until_ready(&council, nodes).await {
            Err(_) if attempt < ATTEMPTS && nodes::lacked_a_port(dir.path()) => {
                nodes.stop().await;
                fs::remove_dir_all(&council_dir).map_err(Failure::unreachable)?;
            }
            outcome => return outcome.map(|clients| (council, clients)),
        }
    }
    Err(Failure::Unreachable("no ports are free".into()))
}

async fn until_ready(council: &Founded, nodes: &mut Nodes) -> Result<Vec<Client>, Failure> {
    let clients = council.members.iter().map(|member| Client::new(&member.http, TIMEOUT));
    let clients: Vec<Client> = clients.collect::<Result<_, _>>()?;
    for client in &clients {
        let is_ready = async || Ok(client.get("/readyz").await?.success().is_ok());
        nodes.until(PATIENCE, "the council to be ready", is_ready).await?;
    }
    Ok(clients)
}

fn addresses(council: &Founded) -> String {
    let addresses: Vec<&str> = council.members.iter().map(|member| member.http.as_str()).collect();
    addresses.join(" ")
}

fn files_to_attest(files: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    if !files.is_empty() {
        return Ok(files.to_vec());
    }
    let readme = PathBuf::from("README.md");
    if readme.exists() {
        return Ok(vec![readme]);
    }
    let own = PathBuf::from("jurat-demo-README.md");
    files::write_whole(&own, SAMPLE.as_bytes())?;
    Ok(vec![own])
}

fn check_offline(attested: &[Attested], policy: &Path, attestor: &jurat_crypto::Vkey) -> Result<(), Failure> {
    let policy = files::read_policy(policy)?;
    // Receipts of other logs may lie beside the files, those of earlier demonstrations too.
    for Attested { file, receipt, .. } in attested {
        let verified = verify::verify(file, receipt, &policy)?;
        let verified =
            verified.map_err(|failed| Failure::False(format!("{}: {failed}", names::shown(file))))?;
        if verified.attestor != *attestor {
            return Err(Failure::False(format!("{}: attested by {}", names::shown(file), verified.attestor)));
        }
    }
    Ok(())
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
            return Err(Failure::False("the nodes do not agree on one log".into()));
        }
        nodes.check()?;
        sleep(Duration::from_millis(20)).await;
    }
}

fn summary(
    last: &Status,
    attested: &[Attested],
    fastest: Duration,
    failover: Duration,
    files: &[PathBuf],
) -> String {
    let mut text = format!(
        "\nlog       {}, {} entries, the same on all four nodes\nroot      {}\n\
         time      receipt after {} ms, after {} ms with the primary killed\n",
        last.origin,
        last.log_size,
        last.root,
        fastest.as_millis(),
        failover.as_millis()
    );
    for receipt in attested {
        text += &format!(
            "receipt   {}  entry {}, cosigned by {}\n",
            names::shown(&receipt.receipt),
            receipt.index,
            receipt.cosigners.join(" ")
        );
    }
    let files: Vec<String> = files.iter().map(|file| names::shown(file)).collect();
    text + &format!(
        "policy    {POLICY}\n\nThe council is gone; the receipts hold without it:\n  {} verify {} --policy {POLICY}",
        program(),
        files.join(" ")
    )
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
