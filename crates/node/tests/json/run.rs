//! One run of all commands that have an example in `docs/json.md`.

use std::{
    collections::BTreeMap,
    fs,
    io::{BufRead as _, BufReader},
    ops::Deref,
    path::Path,
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use jurat_crypto::{Digest, KeyName, NetworkId, SignatureType, SigningKey, Vkey};
use jurat_gossip::peers::{BootstrapManifest, Role};
use jurat_log::{Checkpoint, Note, Origin, TreeSize, UnixSeconds};
use serde_json::Value;

use crate::json::{support, validation};

const PATIENCE: Duration = Duration::from_mins(1);

/// A line of output, with its value.
#[derive(Debug, PartialEq)]
pub(crate) struct Printed {
    pub(crate) line: String,
    value: Value,
}

impl Printed {
    /// Advice has whole paths, which the page shows as if the commands had run in `/srv`.
    fn new(line: &str, dir: &Path) -> Self {
        let shown = line.trim_end().replace(dir.to_str().unwrap(), "/srv");
        let value = serde_json::from_str(line).unwrap();
        // This also covers the lines that become no example.
        assert!(validation::is_described(&value), "the schema has no line like {line}");
        Self { line: shown, value }
    }
}

impl Deref for Printed {
    type Target = Value;

    fn deref(&self) -> &Value {
        &self.value
    }
}

/// Returns the outputs for each section of the page, by its heading.
pub(crate) fn all_commands() -> BTreeMap<&'static str, Vec<Printed>> {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let founded =
        jurat(dir, "council new council --members 1 --origin log.example/council --writers open --json");
    let node = founded["members"][0]["http"].as_str().unwrap().to_owned();
    let running = Running::start(dir, "council");
    let status = status_of_running(dir, &node);
    let key = jurat(dir, "keygen --name lab.example/ana -o ana.key --json");
    fs::write(dir.join("report.txt"), "the content").unwrap();
    fs::write(dir.join("other.txt"), "other content").unwrap();
    let attested = jurat(dir, &format!("attest report.txt --names --key ana.key --node {node} --json"));
    let verify = "--policy council/policy --any-signer --receipt report.txt.jurat --json";
    let proven = jurat(dir, &format!("find report.txt --prove -o report.proof --node {node} --json"));
    let proof = "--proof report.proof --any-signer --policy council/policy --json";
    let other_log = key["vkey"].as_str().unwrap();
    let witness = jurat(dir, &format!("witness trust council/node-1 {other_log} --json"));
    let log = format!("--log {node} --policy council/policy --json");
    let follower = format!("init reader --name lib --follow {node} --council council/node-1 --json");
    let follower = jurat(dir, &follower);
    let peers = jurat(dir, "peer list reader --json");
    let mirrored = jurat(dir, &format!("mirror add mirror {node} --policy council/policy --json"));
    jurat(dir, "council new four --members 4 --json");
    jurat(dir, "council new five --members 5 --json");
    let join = jurat(dir, "council join node-5 --name node-5 --council four/node-1 --json");
    let sign = jurat(dir, "council sign node-5/node-5.change four/node-1 --json");
    let [prepare, found, accept] = founding(dir);
    fs::write(dir.join("genesis.json"), serde_json::to_string(&support::genesis(4)).unwrap()).unwrap();
    let lies = support::lies().map(|lie| lie.encode());
    fs::write(dir.join("vote.evidence"), &lies[0]).unwrap();
    fs::write(dir.join("state.evidence"), &lies[1]).unwrap();
    let open = jurat(
        dir,
        "council new open --members 1 --origin log.example/other --writers open --algorithm equihash --json",
    );
    let open = open["members"][0]["http"].as_str().unwrap();
    let other = Running::start(dir, "open");
    status_of_running(dir, open);
    let bulletins = bulletins(dir, &node, open);
    let witnessed = witnessed(dir, &node, open);
    let key_change = key_change(dir, open);
    drop(other);

    let outputs = [
        ("jurat evidence show", vec![jurat(dir, "evidence show vote.evidence --json")]),
        (
            "jurat evidence verify --council",
            vec![
                jurat(dir, "evidence verify vote.evidence --council genesis.json --json"),
                jurat(dir, "evidence verify state.evidence --council genesis.json --json"),
            ],
        ),
        ("jurat pack", vec![jurat(dir, &format!("pack report.txt --node {node} --json"))]),
        ("jurat page", vec![jurat(dir, "page --policy council/policy --json")]),
        ("jurat mirror add` and `list", vec![mirrored]),
        ("jurat mirror sync", vec![jurat(dir, "mirror sync mirror --json")]),
        ("jurat council prepare", vec![prepare]),
        ("jurat council found", vec![found]),
        ("jurat council accept", vec![accept]),
        ("jurat council join", vec![join]),
        ("jurat council sign", vec![sign]),
        ("jurat council leave", vec![jurat(dir, "council leave --member node-2 --council five -o x --json")]),
        ("jurat council rejoin", vec![jurat(dir, "council rejoin five/node-3 --json")]),
        ("jurat council cancel", vec![jurat(dir, "council cancel open/node-1 --json")]),
        ("jurat backup", vec![jurat(dir, "backup five/node-1 node-1.backup --json")]),
        (
            "jurat passphrase",
            vec![jurat(dir, "passphrase five/node-1 --new-passphrase-file other.txt --json")],
        ),
        ("jurat council show", vec![jurat(dir, "council show four --json")]),
        ("jurat witness trust` and `list", vec![witness]),
        ("jurat witness keys", vec![jurat(dir, "witness keys council/node-1 --json")]),
        ("jurat init --follow", vec![follower]),
        ("jurat peer list` and `add", vec![peers]),
        ("jurat peer pull", vec![jurat(dir, &format!("peer pull {node} --to {node} --json"))]),
        ("jurat peer import", vec![imported_peers(dir, &node, status["network"].as_str().unwrap())]),
        ("jurat evidence verify", vec![fork(dir)]),
        ("jurat init", vec![jurat(dir, "init mylog --name ana --origin log.example/ana --json")]),
        (
            "jurat doctor",
            lines(dir, "doctor mylog --json").into_iter().filter(|line| line["check"] == "process").collect(),
        ),
        ("jurat hashcash", vec![jurat(dir, "hashcash digest --preimage hello --json")]),
        ("jurat use", vec![jurat(dir, &format!("use {node} --attestor ana.key --json"))]),
        ("jurat keygen", vec![key]),
        ("jurat vkey", vec![jurat(dir, "vkey ana.key --json")]),
        ("jurat council new", vec![founded]),
        ("jurat council policy", vec![jurat(dir, "council policy council --json")]),
        ("jurat attest", vec![attested]),
        (
            "jurat verify",
            vec![
                jurat(dir, &format!("verify report.txt {verify}")),
                jurat(dir, &format!("verify other.txt {verify}")),
            ],
        ),
        ("jurat find", vec![jurat(dir, &format!("find report.txt --node {node} --json"))]),
        ("jurat find --log", vec![jurat(dir, &format!("find report.txt {log}"))]),
        ("jurat find --follow", vec![key_change]),
        ("jurat find --prove", vec![proven]),
        (
            "jurat verify --proof",
            vec![
                jurat(dir, &format!("verify report.txt {proof}")),
                jurat(dir, &format!("verify other.txt {proof}")),
            ],
        ),
        ("jurat topic list", vec![jurat(dir, &format!("topic list --node {node} --json"))]),
        ("jurat status", vec![status]),
        ("jurat log tail", vec![jurat(dir, &format!("log tail --node {node} --json"))]),
        ("jurat log entry", vec![jurat(dir, &format!("log entry 0 {log}"))]),
        ("jurat log prove", vec![jurat(dir, &format!("log prove 0 {log}"))]),
        (
            "jurat log consistency",
            vec![jurat(dir, &format!("log consistency --kept report.txt.jurat {log}"))],
        ),
        ("jurat log export", vec![jurat(dir, &format!("log export copy {log}"))]),
        ("jurat log prune", vec![jurat(dir, "log prune copy --below 1 --json")]),
        ("jurat log import", vec![jurat(dir, &format!("log import {log} --node {node}"))]),
    ];
    // Last, since these commands add entries of other kinds to the log.
    let (registry, letters) = (registry(dir, &node), letters(dir));
    let leaf = leaf(dir, &node, &letters[2].1);
    let source = source(dir, &node);
    let withdrawn =
        jurat(dir, &format!("withdraw report.txt --reason wrong --key ana.key --node {node} --json"));
    let similar = similar(dir, &node);
    let posted = jurat(dir, "gate post council/node-1 snow --text closed --json");
    let notes = lines(dir, "gate read council/node-1 snow --own --json");
    let metrics = jurat(dir, "dm metrics council/node-1 --json");
    drop(running);
    let fsck = jurat(dir, "log fsck council/node-1 --json");
    outputs
        .into_iter()
        .chain(bulletins)
        .chain(registry)
        .chain(letters)
        .chain(source)
        .chain([
            leaf,
            ("jurat witness ask", vec![witnessed]),
            ("jurat gate post", vec![posted]),
            ("jurat gate read", notes),
            ("jurat dm metrics", vec![metrics]),
            ("jurat find --similar", vec![similar]),
            ("jurat withdraw", vec![withdrawn]),
            ("jurat log fsck", vec![fsck]),
            ("jurat log withhold", vec![jurat(dir, "log withhold council/node-1 0 --reason order --json")]),
        ])
        .collect()
}

fn similar(dir: &Path, node: &str) -> Printed {
    let photo = || jurat_photo::Drawing::new(1, 480, 320);
    let patch = jurat_photo::Area::new(0.6, 0.2, 0.7, 0.35).unwrap();
    fs::create_dir(dir.join("photos")).unwrap();
    fs::write(dir.join("photos/harbour.png"), photo().png()).unwrap();
    fs::write(dir.join("copy.png"), photo().paint(patch, [255, 0, 255]).png()).unwrap();
    jurat(
        dir,
        &format!(
            "attest --photo photos/harbour.png --names --caption Monday --key ana.key --node {node} --json"
        ),
    );
    let signer = "--attestor ana.key --policy council/policy";
    jurat(dir, &format!("find --similar copy.png --files-from photos {signer} --node {node} --json"))
}

/// Output of the commands with which four organisations found a council.
fn founding(dir: &Path) -> [Printed; 3] {
    let names = ["archive", "court", "lab", "press"];
    let prepared = names.map(|name| {
        let addresses = format!("--peer {name}.example:8101 --http https://log.{name}.example");
        jurat(
            dir,
            &format!("council prepare {name} --name {name} --origin log.example/council {addresses} --json"),
        )
    });
    let files = names.map(|name| format!("{name}/{name}.member")).join(" ");
    let found = jurat(dir, &format!("council found {files} -o founded.json --json"));
    let accept = jurat(dir, &format!("council accept founded.json {files} --dir press --json"));
    let [.., prepare] = prepared;
    [prepare, found, accept]
}

/// Output of `jurat witness ask`, with the node of another log as the witness.
fn witnessed(dir: &Path, node: &str, witness: &str) -> Printed {
    let policy = fs::read_to_string(dir.join("council/policy")).unwrap();
    let log_key = policy.lines().find_map(|line| line.strip_prefix("log ")?.split(' ').next()).unwrap();
    jurat(dir, &format!("witness trust open/node-1 {log_key} --json"));

    let keys = jurat(dir, "witness keys open/node-1 --json");
    let policy =
        format!("log {log_key}\nwitness other {} {witness}\nquorum other\n", keys["vkey"].as_str().unwrap());
    fs::write(dir.join("witness.policy"), policy).unwrap();
    fs::copy(dir.join("report.txt.jurat"), dir.join("copy.jurat")).unwrap();
    jurat(
        dir,
        &format!("witness ask copy.jurat --log {node} --witness {witness} --policy witness.policy --json"),
    )
}

/// Output of `jurat evidence verify` for two checkpoints of one size.
fn fork(dir: &Path) -> Printed {
    let origin = Origin::new("log.example/forked").unwrap();
    let name = KeyName::new(origin.as_str()).unwrap();
    let key = SigningKey::from_seed(&[1; 32]);
    for side in ["left", "right"] {
        let text =
            Checkpoint::new(origin.clone(), TreeSize::new(5).unwrap(), Digest::of(side.as_bytes())).to_text();
        let signature = text.sign(name.clone(), &key);
        fs::write(dir.join(side), Note::new(text, signature).to_string()).unwrap();
    }

    let vkey = Vkey::new(name, SignatureType::Ed25519, key.verifying_key());
    fs::write(dir.join("fork.policy"), format!("log {vkey}\nquorum none\n")).unwrap();
    lines(dir, "evidence make left right -o fork.evidence --json");
    jurat(dir, "evidence verify fork.evidence --policy fork.policy --json")
}

/// Output of `jurat peer import` for a manifest that names the node.
fn imported_peers(dir: &Path, node: &str, network: &str) -> Printed {
    let name = KeyName::new("seeds.example").unwrap();
    let key = SigningKey::from_seed(&[2; 32]);
    let now = jurat_engine::unix_millis() / 1000;
    let [from, until] = [now - 60, now + 3_600].map(|time| UnixSeconds::new(time).unwrap());
    let peers = vec![(node.parse().unwrap(), Role::Seed)];
    let manifest = BootstrapManifest::new(NetworkId(network.parse().unwrap()), from, until, peers).unwrap();
    fs::write(dir.join("seeds"), manifest.sign(name.clone(), &key).unwrap().to_string()).unwrap();

    let signer = Vkey::new(name, SignatureType::Ed25519, key.verifying_key());
    jurat(dir, &format!("peer import reader seeds --signer {signer} --network {network} --json"))
}

/// Output of the commands for bulletins, in this network and in one that uses Equihash.
fn bulletins(dir: &Path, node: &str, open: &str) -> [(&'static str, Vec<Printed>); 3] {
    let commands = [
        ("jurat topic post", "topic post weather --text snow"),
        ("jurat topic price", "topic price weather"),
        ("jurat topic query` and `tail", "topic query weather"),
    ];
    commands.map(|(section, command)| {
        let printed = [node, open].map(|node| jurat(dir, &format!("{command} --node {node} --json")));
        (section, printed.into())
    })
}

/// Output of the commands for messages, with and without a commitment in the log, and for gates.
fn letters(dir: &Path) -> [(&'static str, Vec<Printed>); 4] {
    let send = "dm send council/node-1 --to node-1 --json --text";
    let sent = [jurat(dir, &format!("{send} one")), jurat(dir, &format!("{send} two --ordered"))];
    fs::write(dir.join("note.txt"), "three").unwrap();
    let id = sent[0]["id"].as_str().unwrap();
    jurat(dir, &format!("dm send council/node-1 --reply-to {id} --file note.txt --json"));
    let started = Instant::now();
    loop {
        let mut inbox = lines(dir, "dm inbox council/node-1 --keep --json");
        if inbox.len() == 3 {
            // The message without a commitment has no field that the others lack.
            inbox.remove(0);
            let gate = jurat(dir, "gate create council/node-1 snow --json");
            assert_eq!(lines(dir, "gate list council/node-1 --json"), std::slice::from_ref(&gate));
            return [
                ("jurat dm send", sent.into()),
                ("jurat dm sent", lines(dir, "dm sent council/node-1 --json").split_off(2)),
                ("jurat dm inbox", inbox),
                ("jurat gate list", vec![gate]),
            ];
        }
        assert!(started.elapsed() < PATIENCE, "{inbox:?}");
    }
}

/// Output of the commands with which somebody without a node writes to one and is answered.
fn source(dir: &Path, node: &str) -> [(&'static str, Vec<Printed>); 4] {
    let terms = jurat(dir, &format!("dm address --node {node} --json"));
    let address = terms["address"].as_str().unwrap().to_owned();
    let written = jurat(dir, &format!("dm write --node {node} --to {address} --text hello --json"));
    let id = written["id"].as_str().unwrap();
    let answered = jurat(dir, &format!("dm answer council/node-1 {id} --text hello --json"));
    fs::write(dir.join("words"), written["words"].as_str().unwrap()).unwrap();
    let fetched = jurat(dir, &format!("dm fetch --node {node} --from {address} --words-file words --json"));
    [
        ("jurat dm address", vec![terms]),
        ("jurat dm write", vec![written]),
        ("jurat dm answer", vec![answered]),
        ("jurat dm fetch", vec![fetched]),
    ]
}

/// Output of `jurat verify --leaf` for a received message's commitment, with the right leaf hash and with a
/// wrong one.
fn leaf(dir: &Path, node: &str, inbox: &[Printed]) -> (&'static str, Vec<Printed>) {
    let ordered = inbox.iter().find_map(|letter| letter.get("ordered")).unwrap();
    let index = &ordered["index"];
    // A message is shown once its commitment is executed, but a proof needs a checkpoint.
    let started = Instant::now();
    while status_of_running(dir, node)["certified_size"].as_u64() <= index.as_u64() {
        assert!(started.elapsed() < PATIENCE, "entry {index} is not certified");
    }
    jurat(dir, &format!("log prove {index} --log {node} --policy council/policy -o letter.jurat --json"));
    let verify = |leaf: &str| {
        jurat(dir, &format!("verify --leaf {leaf} --receipt letter.jurat --policy council/policy --json"))
    };
    let verified = verify(ordered["leaf_hash"].as_str().unwrap());
    assert_eq!((&verified["valid"], &verified["index"]), (&Value::Bool(true), index));
    ("jurat verify --leaf", vec![verified, verify(&"ab".repeat(32))])
}

/// Output of the commands about the registry, for a proposal that lacks one approval.
fn registry(dir: &Path, node: &str) -> Vec<(&'static str, Vec<Printed>)> {
    let ask = |arguments: &str| jurat(dir, &format!("{arguments} --node {node} --json"));
    for name in ["lab", "press", "court"] {
        for key in [name.to_owned(), format!("{name}-board")] {
            let made = jurat(dir, &format!("keygen --name {key} -o {key}.key --json"));
            fs::write(dir.join(format!("{key}.pub")), made["vkey"].as_str().unwrap()).unwrap();
        }
        ask(&format!(
            "federation register fed:{name} --name {name} --min-teams 1 --admin {name}.pub \
             --team board={name}-board.pub --key {name}.key --key {name}-board.key"
        ));
    }
    ask("trust establish fed:court --as fed:lab --relationship trusted --key lab.key");
    ask("trust record fed:court went-well --as fed:lab --key lab.key");
    let proposed = ask("proposal create --as fed:lab --team board --affects fed:press --action data.share \
                        --description x --key lab.key --key lab-board.key --receipt proposal.jurat");
    let id = proposed["proposal"].as_str().unwrap().to_owned();
    ask(&format!("proposal approve {id} --as fed:lab --team board --key lab.key --key lab-board.key"));
    ask(&format!("proposal witness {id} --as fed:court --team board --key court.key --key court-board.key"));
    let signed =
        ask(&format!("proposal approve {id} --as fed:press --team board --key press.key --sign-only x.json"));
    let replayed = jurat(dir, &format!("registry replay --log {node} --policy council/policy --json"));
    let asked = [
        ("jurat operation show", "operation show x.json".to_owned()),
        ("jurat federation list", "federation list".into()),
        ("jurat federation show", "federation show fed:lab".into()),
        ("jurat federation enrol", "federation enrol fed:lab --key court.key -o court.enrol".into()),
        ("jurat trust show", "trust show --of fed:lab".into()),
        ("jurat trust status", "trust status fed:lab fed:court".into()),
        ("jurat trust witnesses", "trust witnesses fed:lab".into()),
        ("jurat trust graph", "trust graph".into()),
        ("jurat pending", "pending --as fed:press".into()),
        ("jurat proposal list", "proposal list".into()),
        ("jurat proposal show", format!("proposal show {id}")),
        ("jurat proposal check", format!("proposal check {id}")),
        ("jurat collusion report", "collusion report".into()),
        ("jurat collusion risk", format!("collusion risk {id} --approver fed:press")),
        ("jurat registry show", "registry show".into()),
    ];
    let mut printed = vec![
        ("jurat operation submit", vec![proposed]),
        ("jurat operation sign", vec![signed]),
        ("jurat registry replay", vec![replayed]),
    ];
    printed.extend(asked.map(|(command, arguments)| (command, vec![ask(&arguments)])));
    // Only a proposal that was answered makes two federations partners.
    ask(&format!("proposal approve {id} --as fed:press --team board --key press.key --key press-board.key"));
    printed.push(("jurat collusion show", vec![ask("collusion show fed:lab")]));
    printed
}

/// Runs a command that prints a single line, and returns that line.
fn jurat(dir: &Path, arguments: &str) -> Printed {
    let mut printed = lines(dir, arguments);
    assert_eq!(printed.len(), 1, "jurat {arguments}: {printed:?}");
    printed.remove(0)
}

/// Runs a command and returns the lines that it prints.
fn lines(dir: &Path, arguments: &str) -> Vec<Printed> {
    let output = command(dir, arguments).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let complaint = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() || !text.is_empty(), "jurat {arguments}: {complaint}");
    text.lines().map(|line| Printed::new(line, dir)).collect()
}

/// Returns the line that a monitor prints when its key revokes itself.
fn key_change(dir: &Path, node: &str) -> Printed {
    jurat(dir, "keygen --name lab.example/lost -o lost.key --json");
    jurat(dir, &format!("revoke --key lost.key --node {node} --yes --json"));
    let follow = format!("find lost.key --follow --position lost.position --node {node} --json");
    let mut monitor = command(dir, &follow).stdout(Stdio::piped()).spawn().unwrap();
    let line = BufReader::new(monitor.stdout.take().unwrap()).lines().next();
    monitor.kill().unwrap();
    monitor.wait().unwrap();
    Printed::new(&line.unwrap().unwrap(), dir)
}

fn command(dir: &Path, arguments: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_jurat"));
    // No other command gets the settings of `jurat use`, and none gets the user's own.
    command.env("JURAT_CONFIG", if arguments.starts_with("use ") { "config.toml" } else { "/dev/null" });
    command.current_dir(dir).args(arguments.split(' '));
    command
}

/// A running node. It is stopped at the end of the test, whatever the result.
struct Running(Child);

impl Running {
    /// Starts the only member of a council.
    fn start(dir: &Path, council: &str) -> Self {
        let run = format!("run {council}/node-1 --stop-with-stdin --log-level error --mail-effort 1");
        let mut command = command(dir, &run);
        Self(command.stdin(Stdio::piped()).spawn().unwrap())
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

/// Waits until a node answers, and returns its status.
fn status_of_running(dir: &Path, node: &str) -> Printed {
    let deadline = Instant::now() + PATIENCE;
    let mut command = command(dir, &format!("status --node {node} --json"));
    loop {
        let output = command.output().unwrap();
        if output.status.success() {
            return Printed::new(str::from_utf8(&output.stdout).unwrap(), dir);
        }
        assert!(Instant::now() < deadline, "{}", String::from_utf8_lossy(&output.stderr));
    }
}
