//! Costs that could grow with a log's age or its registry. Each build has a solo log of its own, and is its own client.

use std::{
    cell::Cell,
    fs,
    path::{Path, PathBuf},
    slice,
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::{Duration, Instant},
};

use jurat_crypto::{Digest, KeyUse, NetworkId, SecretKey, SigningKey};
use jurat_trust::{
    Act, ActionType, Description, Draft, FederationId, KeySet, Name, NewTeam, Operation, OrderedTime,
    ProposalId, Registration, Relationship, Score, Settings, SignedOperation, TeamId,
};

use crate::{
    commands::{Desk, Fallible, submit},
    council::{Council, binary, other_binary},
    http,
    report::Report,
    trust::admission,
};

const FILES: usize = 1000;
/// Number of entries for each of the archive's files, so that each is in a bundle of its own.
const SPACING: usize = 300;
/// Numbers of federations at which the registry's queries are timed.
const FEDERATIONS: [usize; 2] = [200, 2000];
const QUERIES: [&str; 2] = ["trust/graph", "collusion"];
/// A federation needs three teams to make a deal.
const TEAMS: [&str; 3] = ["desk", "legal", "board"];
const REPETITIONS: usize = 11;
const RECEIPTS: u32 = 30;
/// Time between two receipts. Without it, they would all arrive before the first long query.
const PAUSE: Duration = Duration::from_millis(50);
/// Number of verdicts whose CPU time is added up, since the system counts it in steps of 10 ms.
const VERDICTS: usize = 10;

/// A figure's name, value and unit.
type Figures = Vec<(String, f64, &'static str)>;

pub fn run(report: &mut Report) -> Result<(), String> {
    let [other, this] =
        [other_binary()?, binary()?].map(|program| measure(program).map_err(|error| error.to_string()));
    for ((what, other, unit), (_, this, _)) in other?.into_iter().zip(this?) {
        report.figure(format!("{what}: the other build"), other, unit);
        report.ratio(what, this, unit, "the other build", other);
    }
    Ok(())
}

fn measure(program: PathBuf) -> Fallible<Figures> {
    // Only a log that limits its writers asks the registry about each entry.
    let limited = Council::founded_with(program.clone(), 1, &["--writers", "limited", "--free-text", "yes"])?;
    let mut figures = large_registry(&Desk::at(limited)?)?;

    let mut desk = Desk::at(Council::of_program(program.clone(), 1)?)?;
    figures.extend(scattered_files(&desk, &program)?);
    let ended = ended_federation(&mut desk, &program)?;
    figures.push(("node's CPU time, ended federation to active".into(), ended, ""));
    Ok(figures)
}

/// Measures the downloads for an archive that has grown among other people's entries.
fn scattered_files(desk: &Desk, program: &Path) -> Fallible<Figures> {
    desk.folder("archive", FILES, None)?;
    for file in 0..FILES {
        desk.run(program, &format!("attest archive/{file}"))?;
        submit(desk.address(), "others", (1..SPACING).map(|number| format!("{file}-{number}")))?;
    }

    let meter = desk.meter(Duration::ZERO)?;
    let mut figures = Figures::new();
    for (what, line) in [
        ("verify -r --online", "verify -r archive --online --strict"),
        ("attest -r again", "attest -r archive"),
        ("pack", "pack archive"),
    ] {
        meter.take();
        desk.run(program, line)?;
        figures.push((
            format!("download for scattered files, {what}"),
            meter.take().bytes as f64 / 1e6,
            "MB",
        ));
    }
    Ok(figures)
}

/// Returns the node's CPU time for a file of a dissolved federation, divided by that for an active one's.
fn ended_federation(desk: &mut Desk, program: &Path) -> Fallible<f64> {
    let names = ["active", "ended"];
    for name in names {
        for key in [name.to_owned(), format!("{name}-admin")] {
            let vkey = desk.council.command(&format!("keygen --name {key} -o {key}.key"))?;
            fs::write(desk.council.path().join(format!("{key}.pub")), vkey)?;
        }
        desk.folder(name, 1, None)?;
        for line in [
            "federation register fed:NAME --name NAME --admin NAME-admin.pub --key NAME-admin.key",
            "federation add-attestors NAME.pub --as fed:NAME --key NAME-admin.key --key NAME.key",
            "attest NAME/0 --key NAME.key",
        ] {
            desk.run(program, &line.replace("NAME", name))?;
        }
    }
    desk.run(program, "federation dissolve --as fed:ended --key ended-admin.key --yes")?;
    for batch in 0..FILES / 4 {
        submit(desk.address(), "later", (0..SPACING).map(|number| format!("later {batch}-{number}")))?;
    }

    let mut seconds = [0.0; 2];
    for round in 0..VERDICTS {
        // A restart empties the node's caches, as other readers and writers would.
        desk.council.restart(0)?;
        desk.council.wait_until_ready()?;
        desk.council.wait_until_stored(1)?;
        // The first verdict fills the caches that both need, so they take turns.
        for place in [round % 2, 1 - round % 2] {
            let name = names[place];
            let before = desk.council.cpu_seconds();
            desk.run(program, &format!("verify {name}/0 --online --strict --federation fed:{name}"))?;
            seconds[place] += desk.council.cpu_seconds() - before;
        }
    }
    Ok(seconds[1].max(0.01) / seconds[0].max(0.01))
}

/// Measures how the queries over all federations grow, and whether a writer waits for them.
fn large_registry(desk: &Desk) -> Fallible<Figures> {
    let registrar = Registrar::of(desk)?;
    let [few, many] = FEDERATIONS;
    let mut times = Vec::new();
    for (from, to) in [(0, few), (few, many)] {
        registrar.add(from, to)?;
        desk.council.wait_until_stored(1)?;
        for query in QUERIES {
            times.push(median(|| read(desk.address(), query))?);
        }
    }
    let growth = QUERIES.iter().zip(times.iter().zip(&times[QUERIES.len()..]));
    let mut figures: Figures = growth
        .map(|(query, (small, large))| (format!("/{query}, {many} federations to {few}"), large / small, ""))
        .collect();

    let address = desk.address();
    // The mean includes the few receipts that may wait for a whole query.
    let receipts = |name: &str| -> Fallible<f64> {
        let mut total = Duration::ZERO;
        for number in 0..RECEIPTS {
            thread::sleep(PAUSE);
            let start = Instant::now();
            submit(address, "lone", [format!("{name} {number}")].into_iter())?;
            total += start.elapsed();
        }
        Ok((total / RECEIPTS).as_secs_f64())
    };
    let alone = receipts("alone")?;
    let is_done = AtomicBool::new(false);
    let beside = thread::scope(|scope| {
        // The short query is there because a reader that waits for a long one can hold up a writer in turn.
        for query in [QUERIES[0], "federations/fed:node-1"] {
            let is_done = &is_done;
            scope.spawn(move || {
                while !is_done.load(Ordering::Relaxed) && read(address, query).is_ok() {
                    thread::sleep(PAUSE / 5);
                }
            });
        }
        let beside = receipts("beside");
        is_done.store(true, Ordering::Relaxed);
        beside
    })?;
    figures.push(("a receipt's latency beside queries, to alone".into(), beside / alone, ""));
    Ok(figures)
}

/// Fills a solo log's registry with admitted federations.
struct Registrar<'a> {
    address: &'a str,
    network: NetworkId,
    founder: SigningKey,
    /// The last sequence number of any federation. Numbers may be skipped.
    sequence: Cell<u64>,
}

impl<'a> Registrar<'a> {
    fn of(desk: &'a Desk) -> Fallible<Self> {
        let address = desk.address();
        let registry: serde_json::Value = serde_json::from_str(&read_body(address, "registry")?)?;
        let network =
            NetworkId(registry["network"].as_str().ok_or("the registry names no network")?.parse()?);
        let key = fs::read_to_string(desk.council.members[0].dir().join("node.key"))?;
        let SecretKey::Seed { seed, .. } = SecretKey::parse(&key, None)? else {
            return Err("not a node's key".into());
        };
        Ok(Self { address, network, founder: seed.signing_key(KeyUse::Link), sequence: Cell::new(1) })
    }

    /// Adds the federations with these numbers. Each trusts the two after it, and has a deal with the first of them.
    fn add(&self, from: usize, to: usize) -> Fallible<()> {
        let id = |number: usize| FederationId::new(format!("fed:number-{number}"));
        let key = |role: &str, number: usize| {
            SigningKey::from_seed(Digest::of(format!("{role} {number}").as_bytes()).as_bytes())
        };
        let team = TeamId::new(TEAMS[0])?;
        let now = OrderedTime(std::time::UNIX_EPOCH.elapsed()?.as_millis().try_into()?);
        let alone = |number, act| self.submit(id(number)?, act, &[key("admin", number)]);
        let with_team =
            |number, act| self.submit(id(number)?, act, &[key("admin", number), key(TEAMS[0], number)]);

        for number in from..to {
            let set = |role| KeySet::new([key(role, number).verifying_key()], 1);
            let teams = TEAMS.map(|name| Ok(NewTeam { id: TeamId::new(name)?, keys: set(name)? }));
            let registration = Registration {
                admin: set("admin")?,
                teams: teams.into_iter().collect::<Fallible<_>>()?,
                settings: Settings::new(Name::new("Partner")?),
            };
            let keys: Vec<_> = TEAMS.into_iter().chain(["admin"]).map(|role| key(role, number)).collect();
            self.submit(id(number)?, Act::Register(registration), &keys)?;
            let vote = admission(FederationId::new("fed:node-1")?, 0, id(number)?, now)?;
            self.submit(vote.federation, vote.act, slice::from_ref(&self.founder))?;
        }
        for number in from..to {
            let [partner, other] = [1, 2].map(|step| (number + step) % to);
            for target in [id(partner)?, id(other)?] {
                let (relationship, score) = (Relationship::Trusted, Score::HALF);
                alone(number, Act::EstablishTrust { target, relationship, witness_allowed: true, score })?;
            }
            let (action, description) = (ActionType::new("data.share")?, Description::new("Share the data")?);
            let deal =
                Draft::new(team.clone(), vec![id(partner)?], action, description, vec![], now.plus_days(1))?;
            let proposal = ProposalId(with_team(number, Act::Propose(deal))?);
            with_team(partner, Act::Approve { proposal, teams: vec![team.clone()] })?;
        }
        Ok(())
    }

    /// Logs an operation, and returns its id.
    fn submit(&self, federation: FederationId, act: Act, keys: &[SigningKey]) -> Fallible<Digest> {
        self.sequence.update(|sequence| sequence + 1);
        let mut signed = SignedOperation::new(Operation { federation, sequence: self.sequence.get(), act })?;
        for key in keys {
            signed.sign(key, self.network)?;
        }
        let path = "/api/v1/operations?wait=receipt";
        match http::post(self.address, path, "application/octet-stream", &signed.encode())? {
            (200, _) => Ok(signed.assume_checked(self.network).id()),
            (status, body) => Err(format!("an operation got {status}: {body:.600}").into()),
        }
    }
}

fn read(address: &str, route: &str) -> Fallible<()> {
    read_body(address, route).map(drop)
}

fn read_body(address: &str, route: &str) -> Fallible<String> {
    match http::get_within(address, &format!("/api/v1/{route}"), Duration::from_mins(1))? {
        (200, body) => Ok(body),
        (status, body) => Err(format!("{route} got {status}: {body:.600}").into()),
    }
}

/// Returns the median duration of an action, in seconds.
fn median(action: impl Fn() -> Fallible<()>) -> Fallible<f64> {
    let mut times = Vec::new();
    for _ in 0..REPETITIONS {
        let start = Instant::now();
        action()?;
        times.push(start.elapsed());
    }
    times.sort_unstable();
    Ok(times[REPETITIONS / 2].as_secs_f64())
}
