//! The costs of the commands for files, beside those of another build. Both use the same nodes.

#[path = "../../suites/clients/meter.rs"]
mod meter;

use std::{
    error::Error,
    fs::{self, File},
    io::Write as _,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use jurat_crypto::{Digest, KeyName, SignatureType, SigningKey, Vkey};
use jurat_log::{Attestation, STATEMENT_PAYLOAD_TYPE, Statement, Subject};

use self::meter::{Meter, Traffic};
use crate::{
    council::{Council, binary, cpu_seconds_of_commands, other_binary},
    http, limits,
    report::Report,
};

pub type Fallible<T> = Result<T, Box<dyn Error>>;

const STRANGERS: usize = 1000;
/// Number of entries for each stranger's statement, so that each is in a bundle of its own.
const SPACING: usize = 260;
const EQUAL_FILES: usize = 800;
/// Number of turns of two commands whose CPU times are compared.
const TURNS: usize = 3;
const LARGE_FILES: usize = 8;
const LARGE_FILE_MB: usize = 250;
/// Time without traffic after which the meter takes a command to be waiting.
const QUIET: Duration = Duration::from_millis(30);

/// A council with an enrolled key, and both builds.
pub struct Desk {
    pub council: Council,
    builds: [(&'static str, PathBuf); 2],
}

/// The times of a command, in seconds.
pub struct Times {
    wall: f64,
    cpu: f64,
}

pub fn run(report: &mut Report) -> Result<(), String> {
    traffic(report).and_then(|()| times(report)).map_err(|error| error.to_string())
}

fn traffic(report: &mut Report) -> Fallible<()> {
    let desk = Desk::start(1)?;
    let address = desk.address();
    let meter = desk.meter(QUIET)?;
    let metered = |program: &Path, line: &str| -> Fallible<Traffic> {
        meter.take();
        desk.run(program, line)?;
        Ok(meter.take())
    };

    for (build, _) in &desk.builds {
        desk.folder(build, 4, None)?;
        desk.prepare(&format!("attest {build}/1 {build}/3"))?;
    }
    for (what, line) in [
        ("attest", "attest BUILD/0"),
        ("online verify", "verify BUILD/0 --online --strict"),
        ("withdraw", "withdraw BUILD/1 --reason staged"),
        ("correct", "attest BUILD/0 --caption better"),
    ] {
        desk.compare(report, &format!("round trips, {what}"), "", |build, program| {
            Ok(metered(program, &line.replace("BUILD", build))?.round_trips.into())
        })?;
    }
    for (what, line) in [
        ("attest", "attest BUILD/2 --caption first"),
        ("withdraw", "withdraw BUILD/3 --reason staged --yes"),
        ("correct", "attest BUILD/2 --caption better"),
    ] {
        desk.compare(report, &format!("round trips on a terminal, {what}"), "", |build, program| {
            let line = format!("'{}' {}", program.display(), line.replace("BUILD", build));
            meter.take();
            desk.execute(Command::new("script").args([
                "--quiet",
                "--return",
                "--command",
                &line,
                "/dev/null",
            ]))?;
            Ok(meter.take().round_trips.into())
        })?;
    }

    desk.folder("famous", 1, Some("famous"))?;
    desk.prepare("attest famous/0")?;
    for stranger in 0..STRANGERS {
        let others = (1..SPACING).map(|number| format!("{stranger}-{number}"));
        submit(address, &format!("stranger-{stranger}"), others.chain(["famous".to_owned()]))?;
    }
    desk.compare(report, "round trips, 1000 strangers", "", |_, program| {
        Ok(metered(program, "verify famous/0 --online --strict --federation fed:node-1")?.round_trips.into())
    })?;
    desk.compare(report, "download for 4200 files", "MB", |build, program| {
        desk.folder(&format!("{build}-import"), 4200, None)?;
        Ok(metered(program, &format!("attest -r {build}-import"))?.bytes as f64 / 1e6)
    })
}

fn times(report: &mut Report) -> Fallible<()> {
    let desk = Desk::start(4)?;
    desk.compare(report, "attest -r again, to its first run", "", |build, program| {
        // Each build gets a log of its own, since the size of the log decides how much of it is read.
        let desk = Desk::start(4)?;
        desk.folder(build, 10_000, None)?;
        let first = desk.run(program, &format!("attest -r {build}"))?;
        Ok(desk.run(program, &format!("attest -r {build}"))?.cpu / first.cpu)
    })?;

    desk.folder("small", 10_000, None)?;
    desk.prepare("attest -r small")?;
    let checks = 10_000.0 * limits::cores() as f64 / limits::signature_checks_per_second();
    report.figure("CPU time, one signature check for each file", checks, "s");
    desk.compare(report, "CPU time, verify -r", "s", |_, program| {
        Ok(desk.run(program, &offline(program, "-r small")?)?.cpu)
    })?;
    desk.compare(report, "CPU time, pack", "s", |build, program| {
        Ok(desk.run(program, &format!("pack small -o {build}.zip"))?.cpu)
    })?;
    desk.compare(report, "verify -r, asking to offline", "", |_, program| {
        desk.median_ratio(program, ["verify -r small --online --strict", &offline(program, "-r small")?])
    })?;

    desk.folder("equal", EQUAL_FILES, Some("equal"))?;
    desk.folder("different", EQUAL_FILES, None)?;
    desk.prepare("attest -r equal different")?;
    for (what, line) in [("verify -r", "verify -r FOLDER --online --strict"), ("pack", "pack FOLDER")] {
        desk.compare(report, &format!("{what}, equal to different files"), "", |_, program| {
            desk.median_ratio(program, ["equal", "different"].map(|folder| line.replace("FOLDER", folder)))
        })?;
    }

    desk.folder("large", LARGE_FILES, None)?;
    let names: Vec<_> = (0..LARGE_FILES).map(|number| format!("large/{number}")).collect();
    let megabyte = vec![1; 1_000_000];
    for name in &names {
        let mut file = File::options().append(true).open(desk.council.path().join(name))?;
        (0..LARGE_FILE_MB).try_for_each(|_| file.write_all(&megabyte))?;
        file.sync_all()?;
    }
    desk.prepare("attest -r large")?;
    desk.compare(report, "wall time, large files", "s", |_, program| {
        Ok(desk.run(program, &offline(program, "-r large")?)?.wall)
    })?;
    desk.compare(report, "hashing 2 GB, to OpenSSL", "", |_, program| {
        let openssl = desk.run(Path::new("openssl"), &format!("dgst -sha256 {}", names.join(" ")))?;
        // One file at a time keeps both on one core.
        let mut cpu = 0.0;
        for name in &names {
            cpu += desk.run(program, &offline(program, name)?)?.cpu;
        }
        Ok(cpu / openssl.cpu)
    })
}

/// Returns the command that verifies without a log. The last release has no flag for that, and asks only with `--online`.
fn offline(program: &Path, arguments: &str) -> Fallible<String> {
    let help = Command::new(program).args(["verify", "--help"]).output()?.stdout;
    let flag = if String::from_utf8(help)?.contains("--offline") { " --offline" } else { "" };
    Ok(format!("verify {arguments}{flag}"))
}

impl Desk {
    fn start(members: u8) -> Fallible<Self> {
        Self::at(Council::of_program(binary()?, members)?)
    }

    /// Enrols a key at a running council.
    pub fn at(council: Council) -> Fallible<Self> {
        let desk = Self { council, builds: [("other", other_binary()?), ("this", binary()?)] };
        let first = &desk.council.members[0];
        fs::write(
            desk.council.path().join("desk.pub"),
            desk.council.command("keygen --name bench/desk -o desk.key")?,
        )?;
        desk.prepare(&format!("use http://{} --key desk.key", first.address()))?;
        desk.prepare(&format!(
            "federation add-attestors desk.pub --key {} --key desk.key",
            first.dir().display()
        ))?;
        Ok(desk)
    }

    /// Returns `host:port` of the first member.
    pub fn address(&self) -> &str {
        self.council.members[0].address()
    }

    /// Starts a meter, through which all later commands go.
    pub fn meter(&self, quiet: Duration) -> Fallible<Meter> {
        let meter = Meter::start(self.address().parse()?, quiet)?;
        self.prepare(&format!("use {}", meter.url))?;
        Ok(meter)
    }

    /// Reports one figure of both builds. `measure` gets the name and the path of each.
    fn compare(
        &self,
        report: &mut Report,
        what: &str,
        unit: &'static str,
        measure: impl Fn(&str, &Path) -> Fallible<f64>,
    ) -> Fallible<()> {
        let [other, this] = self.builds.each_ref().map(|(name, program)| measure(name, program));
        let other = report.figure(format!("{what}: the other build"), other?, unit);
        report.ratio(what, this?, unit, "the other build", other);
        Ok(())
    }

    /// Returns the median CPU time of one command, as a multiple of another's.
    fn median_ratio(&self, program: &Path, lines: [impl AsRef<str>; 2]) -> Fallible<f64> {
        let mut ratios = Vec::new();
        for _ in 0..TURNS {
            let [one, other] = lines.each_ref().map(|line| {
                // A pack is never overwritten.
                let _ = fs::remove_file(self.council.path().join("evidence.zip"));
                self.run(program, line.as_ref())
            });
            ratios.push(one?.cpu / other?.cpu);
        }
        ratios.sort_by(f64::total_cmp);
        Ok(ratios[TURNS / 2])
    }

    /// Creates a folder whose files have one content, or else their paths.
    pub fn folder(&self, name: &str, files: usize, content: Option<&str>) -> Fallible<()> {
        fs::create_dir(self.council.path().join(name))?;
        for file in (0..files).map(|number| format!("{name}/{number}")) {
            fs::write(self.council.path().join(&file), content.unwrap_or(&file))?;
        }
        Ok(())
    }

    fn prepare(&self, line: &str) -> Fallible<()> {
        self.run(&binary()?, line).map(drop)
    }

    pub fn run(&self, program: &Path, line: &str) -> Fallible<Times> {
        self.execute(Command::new(program).args(line.split(' ')))
    }

    fn execute(&self, command: &mut Command) -> Fallible<Times> {
        let dir = self.council.path();
        command.current_dir(dir).env("JURAT_CONFIG", dir.join("config.toml"));
        let cpu_before = cpu_seconds_of_commands();
        let start = Instant::now();
        let output =
            command.stdout(Stdio::null()).output().map_err(|error| format!("{command:?}: {error}"))?;
        if !output.status.success() {
            return Err(format!("{command:?}: {:.600}", String::from_utf8_lossy(&output.stderr)).into());
        }
        Ok(Times { wall: start.elapsed().as_secs_f64(), cpu: cpu_seconds_of_commands() - cpu_before })
    }
}

/// Logs a key's statements about files whose contents are their names.
pub fn submit(address: &str, signer: &str, files: impl Iterator<Item = String>) -> Fallible<()> {
    let key = SigningKey::from_seed(Digest::of(signer.as_bytes()).as_bytes());
    let name = KeyName::new(signer)?;
    let vkey = Vkey::new(name.clone(), SignatureType::Ed25519, key.verifying_key());
    let mut body = String::new();
    for file in files {
        let subject = Subject::file(&file, &Digest::of(file.as_bytes()));
        let payload = Statement::compose(&[subject], "https://example.com/seen", None, &vkey)?;
        body += &Attestation::sign(&key, name.clone(), STATEMENT_PAYLOAD_TYPE, payload)?.to_envelope();
        body.push('\n');
    }

    let path = "/api/v1/attestations?wait=receipt";
    let (_, response) = http::post(address, path, "application/x-ndjson", body.as_bytes())?;
    if response.matches("tlog-proof").count() != body.lines().count() {
        return Err(format!("the node did not log every statement: {response:.600}").into());
    }
    Ok(())
}
