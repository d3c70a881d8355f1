//! Ordering alone: jurat-pbft beside `commonware-consensus` and `hotstuff_rs`, in one run.
//!
//! `cargo xtask bench [--quick] consensus`. Every library gets the same clients, links, pool of
//! requests and batch limit, and syncs before it sends a vote or answers a client. The module of each library
//! explains its settings.
//!
//! Each trial runs in a new process, so that it inherits no threads or memory. To profile one, run this
//! program with `trial LIBRARY LOAD MILLISECONDS EMPTY_DIRECTORY`, for example `trial pbft full 5000 data`.

mod disk;
mod hotstuff;
mod links;
mod node;
mod pbft;
mod pool;
#[allow(dead_code, reason = "the other benchmarks use the rest")]
#[path = "../../src/report.rs"]
mod report;
mod simplex;
mod table;
mod trial;

use std::{
    path::PathBuf,
    process::{Command, ExitCode, Stdio},
    time::Duration,
};

use report::Report;
use simplex::Leaders;
use table::{DECISIONS, MEDIAN, Measure, REQUESTS, TAIL};
use trial::{Load, Outcome, Trial};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const REPLICAS: usize = 4;

/// A library's name as an argument, its name in the table, and its trial.
type Library = (&'static str, &'static str, fn(&Trial) -> Result<Outcome>);

const LIBRARIES: [Library; 6] = [
    ("pbft", "jurat-pbft", pbft::run),
    ("stable", "commonware simplex, stable leader", |trial| simplex::run(trial, Leaders::Stable(0))),
    ("optimistic", "commonware simplex, optimistic views", |trial| simplex::run(trial, Leaders::Stable(4))),
    ("rotating", "commonware simplex, rotating leaders", |trial| simplex::run(trial, Leaders::Rotating)),
    ("handoff", "commonware simplex, pipelined handoff", |trial| simplex::run(trial, Leaders::Handoff)),
    ("hotstuff", "hotstuff_rs", hotstuff::run),
];

/// Each load's name as an argument, its name in the table, its size, and the figures that it is meant for.
const LOADS: [(&str, &str, Load, &[Measure]); 3] = [
    ("light", "one request at a time", Load { clients: 1, bundle: 1, max_batch: 2048 }, &[MEDIAN, TAIL]),
    ("full", "full load", Load { clients: 256, bundle: 64, max_batch: 2048 }, &[REQUESTS, MEDIAN]),
    ("single", "batches of one", Load { clients: 16, bundle: 1, max_batch: 1 }, &[DECISIONS]),
];

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let result = match arguments[..] {
        [] => compare(false),
        ["--quick"] => compare(true),
        ["trial", library, load, milliseconds, dir] => run_trial(library, load, milliseconds, dir.into()),
        _ => {
            eprintln!("expected --quick, or trial LIBRARY LOAD MILLISECONDS EMPTY_DIRECTORY");
            return ExitCode::from(2);
        }
    };
    if let Err(error) = &result {
        eprintln!("consensus failed: {error}");
    }
    ExitCode::from(u8::from(result.is_err()))
}

/// Runs every library under every load. If a trial fails, no figures are written.
fn compare(is_quick: bool) -> Result<()> {
    println!("## consensus: ordering alone, beside commonware-consensus and hotstuff_rs\n");
    let mut report = Report::new("consensus", is_quick);
    let (milliseconds, rounds) = if report.is_quick() { ("600", 1) } else { ("2000", 3) };
    for (load, about, _, measures) in LOADS {
        let mut outcomes = LIBRARIES.map(|(_, name, _)| (name, Vec::new()));
        // The speed of a shared machine drifts, so the libraries take turns.
        for (place, (library, name, _)) in (0..rounds).flat_map(|_| LIBRARIES.into_iter().enumerate()) {
            let dir = tempfile::tempdir()?;
            let output = Command::new(std::env::current_exe()?)
                .args(["trial", library, load, milliseconds])
                .arg(dir.path())
                .stderr(Stdio::inherit())
                .output()?;
            if !output.status.success() {
                return Err(format!("{name}, {about}: {}", output.status).into());
            }
            outcomes[place].1.push(serde_json::from_slice(&output.stdout)?);
        }
        for measure in measures {
            measure.report(&mut report, about, &outcomes);
        }
    }
    report.finish();
    Ok(())
}

fn run_trial(library: &str, load: &str, milliseconds: &str, dir: PathBuf) -> Result<()> {
    let Some((.., run)) = LIBRARIES.into_iter().find(|(known, ..)| *known == library) else {
        return Err(format!("no library {library:?}; there are {:?}", LIBRARIES.map(|row| row.0)).into());
    };
    let Some((_, _, load, _)) = LOADS.into_iter().find(|(known, ..)| *known == load) else {
        return Err(format!("no load {load:?}; there are {:?}", LOADS.map(|row| row.0)).into());
    };
    let time = Duration::from_millis(milliseconds.parse::<u32>()?.into());
    println!("{}", serde_json::to_string(&run(&Trial { load, time, dir })?)?);
    Ok(())
}

/// Ends the trial's process on an error, in tasks and callbacks that can't return one.
fn or_exit<T>(result: std::result::Result<T, impl std::fmt::Debug>) -> T {
    result.unwrap_or_else(|error| {
        eprintln!("a replica failed: {error:?}");
        std::process::exit(1)
    })
}
