//! Checking and packing a folder at a distant node.

use std::{
    fs,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};

use tokio::runtime::Runtime;

use crate::{
    attest::distance::start_relay,
    council::{Council, binary, other_binary},
    report::Report,
};

const FILES: u32 = 1000;
const ROUND_TRIP: Duration = Duration::from_millis(50);

pub fn run(report: &mut Report) -> Result<(), String> {
    let runtime = Runtime::new().map_err(|error| error.to_string())?;
    let council = Council::of(1)?;
    let dir = council.path();
    let relay = start_relay(council.members[0].address().into(), ROUND_TRIP / 2);
    let relay = runtime.block_on(relay).map_err(|error| error.to_string())?;

    fs::create_dir(dir.join("files")).map_err(|error| error.to_string())?;
    for number in 0..FILES {
        fs::write(dir.join(format!("files/{number}")), number.to_string())
            .map_err(|error| error.to_string())?;
    }
    let program = binary()?;
    council.command("keygen --name bench/files -o files.key")?;
    seconds(&program, dir, &format!("use http://{relay} --key files.key"))?;
    seconds(&program, dir, "attest -r files")?;

    for (name, line) in [("verify -r --online", "verify -r files --online --strict"), ("pack", "pack files")]
    {
        let what = format!("`{name}`: files with 50 ms to the node");
        let rate_of = |program: &Path| {
            // A pack is never overwritten.
            let _ = fs::remove_file(dir.join("evidence.zip"));
            seconds(program, dir, line).map(|seconds| f64::from(FILES) / seconds)
        };
        let rate = rate_of(&program)?;
        report.ratio(&what, rate, "/s", "one file for each round trip", ROUND_TRIP.as_secs_f64().recip());
        // A build that asks about one file after the other takes minutes.
        if !report.is_quick()
            && let Ok(other) = other_binary()
        {
            report.figure(format!("{what}: the other build"), rate_of(&other)?, "/s");
        }
    }
    Ok(())
}

/// Runs a command with the settings in a directory, and returns its duration.
fn seconds(program: &Path, dir: &Path, line: &str) -> Result<f64, String> {
    let start = Instant::now();
    let mut command = Command::new(program);
    command.args(line.split(' ')).current_dir(dir).env("JURAT_CONFIG", dir.join("config.toml"));
    let output = command.output().map_err(|error| error.to_string())?;
    if !output.status.success() {
        return Err(format!("jurat {line}: {:.600}", String::from_utf8_lossy(&output.stderr)));
    }
    Ok(start.elapsed().as_secs_f64())
}
