//! Benchmarks, peers and physical limits side by side in one run.
//!
//! `cargo xtask bench [--quick] [NAME]`. Figures are data first (a record, with the revision and the machine),
//! tables second. Ratios compare what ran in the same minutes on the same machine; absolute figures
//! mean little elsewhere.

mod age;
mod attest;
mod bulletin;
mod clients;
mod commands;
mod compare;
mod council;
mod etcd;
mod folders;
mod gossip;
mod http;
mod interfaces;
mod limits;
mod log;
mod photos;
mod plot;
mod printed;
mod publish;
mod replicated;
mod replication;
mod report;
mod scale;
mod trust;
mod turns;

use std::process::{Command, ExitCode};

use report::Report;

type Bench = (&'static str, &'static str, fn(&mut Report) -> Result<(), String>);

const BENCHES: [Bench; 17] = [
    (
        "age",
        "downloads, proofs and queries in an old log with a large registry, beside the last release",
        age::run,
    ),
    ("attest", "attestations through HTTP to a cosigned checkpoint, beside the signature limit", attest::run),
    (
        "bulletin",
        "hashcash beside the Python package, sealing beside the crates under it, and what refusals cost",
        bulletin::run,
    ),
    (
        "clients",
        "crowds of slow and of busy clients, and `attest -r`, beside the undisturbed council",
        clients::run,
    ),
    (
        "commands",
        "round trips, downloads and CPU time of the commands for files, beside the last release",
        commands::run,
    ),
    (
        compare::NAME,
        "processor time, rates and latency beside the last release, or the build that JURAT_OTHER_BIN names",
        compare::run,
    ),
    ("etcd", "writes from the request to the answer, beside an etcd cluster", etcd::run),
    ("folders", "`verify -r --online` and `pack` at a distant node, beside their round trips", folders::run),
    (
        "gossip",
        "spreading in the simulator, finding out in what two sets differ beside negentropy, following a log beside raw SHA-256",
        gossip::run,
    ),
    (
        "interfaces",
        "each feature through the command, the libraries, HTTP and the pages, beside its unavoidable steps",
        interfaces::run,
    ),
    (
        "log",
        "appends, roots, proofs and verifications, beside ct-merkle, tlog_tiles and raw SHA-256",
        log::run,
    ),
    ("photos", "scanning lists of photos, and how many altered copies are found and marked", photos::run),
    ("publish", "a log's published copy: whether it keeps up, and what its readers cost", publish::run),
    ("replicated", "a key-value store on jurat-pbft-net, beside an etcd cluster", replicated::run),
    ("replication", "a solo log with a synchronous copy, beside an asynchronous one", replication::run),
    (
        "scale",
        "the cost of an entry, a start and catching up, in logs of up to ten million entries",
        scale::run,
    ),
    (
        "trust",
        "registry operations, queries over a large state, its memory, and a replay beside raw signature checks",
        trust::run,
    ),
];

fn main() -> ExitCode {
    let mut wanted: Vec<String> = std::env::args().skip(1).collect();
    if wanted.first().is_some_and(|first| first == replicated::MEMBER) {
        return replicated::member(&wanted[1..]);
    }
    let is_quick = wanted.iter().any(|argument| argument == "--quick");
    wanted.retain(|argument| argument != "--quick");
    if let Some(unknown) = wanted.iter().find(|name| !BENCHES.iter().any(|(known, ..)| known == name)) {
        eprintln!("no benchmark {unknown:?}; there are:");
        for (name, about, _) in BENCHES {
            eprintln!("  {name:<10} {about}");
        }
        return ExitCode::from(2);
    }
    let mut failed = false;
    for bench @ (name, ..) in BENCHES {
        if wanted == [name] {
            failed |= !run(bench, is_quick);
        } else if (wanted.is_empty() && name != compare::NAME) || wanted.iter().any(|wanted| wanted == name) {
            failed |= !run_apart(name);
        }
    }
    ExitCode::from(u8::from(failed))
}

/// Runs a benchmark, and returns true if it succeeded.
fn run((name, about, bench): Bench, is_quick: bool) -> bool {
    println!("## {name}: {about}\n");
    let mut report = Report::new(name, is_quick);
    let result = bench(&mut report).inspect_err(|error| eprintln!("{name} failed: {error}"));
    if let repeated @ 1.. = attest::repeated_requests() {
        report.figure("requests repeated after a second, because a node was overloaded", repeated as f64, "");
    }
    report.finish();
    result.is_ok()
}

/// Like [`run`], in a new process. Memory that an earlier benchmark has freed would hide what this one takes.
fn run_apart(name: &str) -> bool {
    let flags = std::env::args().skip(1).filter(|argument| argument.starts_with("--"));
    std::env::current_exe()
        .and_then(|program| Command::new(program).args(flags).arg(name).status())
        .inspect_err(|error| eprintln!("can't start {name}: {error}"))
        .is_ok_and(|status| status.success())
}
