//! `attest -r` on very many files: on the cores of the council, and on cores of its own.

use std::{fs, time::Instant};

use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};
use tokio::runtime::Runtime;

use super::{SPAN, SUPPLY};
use crate::{
    attest::{Envelopes, LINES, saturate},
    council::{Council, cpu_seconds_of_commands},
    limits,
    report::Report,
    turns::Turns,
};

pub fn run(
    report: &mut Report,
    runtime: &Runtime,
    council: &Council,
    envelopes: &mut Envelopes,
) -> Result<(), String> {
    let files = if report.is_quick() { 10_000 } else { 100_000 };
    let mut highest = |council: &Council| {
        let (addresses, mut turn) = (council.addresses(), Turns::default());
        council.wait_until_stored(addresses.len())?;
        let load = saturate(&addresses, 16, LINES, SPAN, envelopes.make(SUPPLY));
        turn.add(council, addresses.len(), || runtime.block_on(load)).map(|_| turn.rate())
    };
    let (most, node) = (highest(council)?, council.members[1].address());
    for number in 0..files {
        let dir = council.path().join(format!("files/{}", number / 1000));
        let written = fs::create_dir_all(&dir)
            .and_then(|()| fs::write(dir.join(number.to_string()), number.to_string()));
        written.map_err(|error| error.to_string())?;
    }
    council.command("keygen --name bench/files -o files.key")?;
    let (start, before) = (Instant::now(), cpu_seconds_of_commands());
    council.command(&format!("attest -r files --key files.key --node http://{node}"))?;
    let rate = f64::from(files) / start.elapsed().as_secs_f64();
    report.ratio(
        "`attest -r`: files with their receipts on disk",
        rate,
        "/s",
        "the council's highest rate",
        most,
    );
    let each = (cpu_seconds_of_commands() - before) * 1e6 / f64::from(files);
    council.wait_until_stored(council.members.len())?;
    let least = limits::file_seconds(council.path()).map_err(|error| error.to_string())?;
    let shared = 1.0 / (1.0 / most + least / limits::cores() as f64);
    let work = report.figure("reading a file, signing, and creating another file", 1e6 * least, "µs");
    report.ratio("`attest -r`: its own processor time for a file", each, "µs", "that work", work);
    report.ratio("`attest -r`: files", rate, "/s", "the council and that work on the same cores", shared);

    if limits::cores() < 2 {
        return Ok(());
    }
    // The larger council is slower, so that the command has time to spare.
    for members in [4, 7] {
        let apart = on_half_the_cores(0, || Council::of(members))?;
        let (before, start) = (highest(&apart)?, Instant::now());
        let node = apart.members[1].address();
        let line = format!("attest -r files -o receipts-{members} --key files.key --node http://{node}");
        on_half_the_cores(1, || council.command(&line))?;
        let rate = f64::from(files) / start.elapsed().as_secs_f64();
        let most = before.midpoint(highest(&apart)?);
        let what = format!("`attest -r` and {members} members on half the cores each");
        report.ratio(what, rate, "/s", "their highest rate", most);
    }
    Ok(())
}

/// Runs an action on the first half of the cores (0) or on the second (1). Processes that it starts stay there.
fn on_half_the_cores<T>(half: usize, act: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    let (all, mut some) = (sched_getaffinity(None).map_err(|error| error.to_string())?, CpuSet::new());
    let cores: Vec<usize> = (0..CpuSet::MAX_CPU).filter(|core| all.is_set(*core)).collect();
    let count = cores.len() / 2;
    cores[half * count..][..count].iter().for_each(|core| some.set(*core));
    sched_setaffinity(None, &some).map_err(|error| error.to_string())?;
    let result = act();
    sched_setaffinity(None, &all).map_err(|error| error.to_string())?;
    result
}
