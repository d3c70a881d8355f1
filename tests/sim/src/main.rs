//! Plays histories of whole councils: see `jurat_sim`.

use std::{
    collections::BTreeMap,
    io::{self, Write as _},
    process::ExitCode,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::Instant,
};

use jurat_sim::{Outcome, Plan, Scenario, Seen, load, play, shrink};

const USAGE: &str =
    "usage: sim [--seed N] [--seeds N] [--scenario S] [--trace] [--survey] | --load 'NAME=N ...'";

/// Default number of seeds to play.
const SEEDS: u64 = 2_000;

struct Options {
    first: u64,
    count: u64,
    scenario: Option<Scenario>,
    trace: bool,
    survey: bool,
    load: Option<load::Setting>,
}

fn options() -> Result<Options, String> {
    let mut options =
        Options { first: 0, count: SEEDS, scenario: None, trace: false, survey: false, load: None };
    let mut arguments = std::env::args().skip(1);
    let mut seeds = None;
    while let Some(argument) = arguments.next() {
        let mut value = || arguments.next().ok_or(format!("{argument} takes a value; {USAGE}"));
        let number = |text: String| text.parse::<u64>().map_err(|_| format!("{text:?} is no number"));
        match argument.as_str() {
            "--seed" => {
                options.first = number(value()?)?;
                options.count = 1;
            }
            "--seeds" => seeds = Some(number(value()?)?),
            "--scenario" => {
                let name = value()?;
                let known = Scenario::ALL.map(Scenario::name).join(", ");
                let scenario = Scenario::named(&name);
                options.scenario =
                    Some(scenario.ok_or(format!("there is no scenario {name:?}; there are {known}"))?);
            }
            "--load" => options.load = Some(value()?.parse()?),
            "--trace" => options.trace = true,
            "--survey" => options.survey = true,
            _ => return Err(USAGE.into()),
        }
    }
    options.count = seeds.unwrap_or(options.count);
    Ok(options)
}

fn main() -> ExitCode {
    match options().and_then(|options| run(&options).map_err(|error| error.to_string())) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            let _ = writeln!(io::stderr(), "{error}");
            ExitCode::from(2)
        }
    }
}

/// Plays the seeds. Returns true if no rule was broken.
fn run(options: &Options) -> io::Result<bool> {
    if let Some(setting) = &options.load {
        return writeln!(io::stdout(), "{}", load::play(setting)).map(|()| true);
    }
    let plan_of = |seed: u64| Plan::draw(seed, options.scenario.unwrap_or(Scenario::of_seed(seed)));
    if options.survey {
        return survey(options.first..options.first + options.count, plan_of);
    }
    if options.count == 1 {
        return play_one(&plan_of(options.first), options.trace);
    }
    let started = Instant::now();
    let (next, failed) = (AtomicU64::new(0), AtomicBool::new(false));
    let outcomes: Mutex<Vec<(u64, Outcome)>> = Mutex::new(Vec::new());
    let threads = thread::available_parallelism().map_or(1, std::num::NonZero::get);
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= options.count || failed.load(Ordering::Relaxed) {
                        return;
                    }
                    let seed = options.first + number;
                    let outcome = play(plan_of(seed), false);
                    if outcome.violation.is_some() {
                        failed.store(true, Ordering::Relaxed);
                    }
                    outcomes.lock().unwrap_or_else(PoisonError::into_inner).push((seed, outcome));
                }
            });
        }
    });
    let outcomes = outcomes.into_inner().unwrap_or_else(PoisonError::into_inner);
    let mut out = io::stdout().lock();
    let sum = |of: fn(&Outcome) -> u64| outcomes.iter().map(|(_, outcome)| of(outcome)).sum::<u64>();
    writeln!(
        out,
        "{} histories in {:.1} s: {} steps, {} entries, {} s of virtual time",
        outcomes.len(),
        started.elapsed().as_secs_f64(),
        sum(|outcome| outcome.steps),
        sum(|outcome| outcome.entries),
        sum(|outcome| outcome.took) / 1_000,
    )?;
    let mut seen = Seen::default();
    let mut sizes = BTreeMap::new();
    let mut waits = BTreeMap::new();
    for (seed, outcome) in &outcomes {
        seen.add(&outcome.seen);
        *sizes.entry(plan_of(*seed).members()).or_insert(0_u64) += 1;
        let wait = waits.entry(plan_of(*seed).members()).or_insert(0);
        *wait = outcome.longest_wait.max(*wait);
    }
    let sizes: Vec<String> = sizes.iter().map(|(members, count)| format!("{count} of {members}")).collect();
    writeln!(out, "founded with members: {}", sizes.join(", "))?;
    writeln!(out, "longest wait of an accepted entry in ms, by members: {waits:?}")?;
    writeln!(out, "{seen}")?;
    let slowest = outcomes.iter().max_by_key(|(_, outcome)| outcome.settled_after);
    if let Some((seed, Outcome { settled_after: Some(after), .. })) = slowest {
        writeln!(out, "the slowest to settle: seed {seed}, {after} ms after all trouble ended")?;
    }
    drop(out);
    let mut well = true;
    for (seed, outcome) in outcomes {
        if outcome.violation.is_some() {
            well &= play_one(&plan_of(seed), false)?;
        }
    }
    Ok(well)
}

/// Plays all seeds, whatever fails, and names each broken rule with the first seed that breaks it.
fn survey(seeds: std::ops::Range<u64>, plan_of: impl Fn(u64) -> Plan) -> io::Result<bool> {
    let (mut out, count) = (io::stdout().lock(), seeds.end - seeds.start);
    let mut broken: BTreeMap<&str, u64> = BTreeMap::new();
    for seed in seeds {
        let plan = plan_of(seed);
        if let Some(violation) = play(plan.clone(), false).violation {
            let times = broken.entry(violation.invariant).or_default();
            *times += 1;
            if *times == 1 {
                writeln!(out, "{violation}\n  {}", plan.command())?;
            }
        }
    }
    writeln!(out, "of {count} histories these broke a rule: {broken:?}")?;
    Ok(broken.is_empty())
}

/// Plays a plan and reports the outcome. If a rule is broken, the plan is reduced.
fn play_one(plan: &Plan, trace: bool) -> io::Result<bool> {
    let mut out = io::stdout().lock();
    writeln!(out, "{plan}")?;
    let outcome = play(plan.clone(), trace);
    for line in &outcome.trace {
        writeln!(out, "{line}")?;
    }
    let Some(violation) = outcome.violation else {
        writeln!(
            out,
            "holds: {} steps, {} entries, {} ms; everything done {} ms after all trouble ended",
            outcome.steps,
            outcome.entries,
            outcome.took,
            outcome.settled_after.unwrap_or_default()
        )?;
        return Ok(true);
    };
    writeln!(out, "\nVIOLATED {violation}\n\nlooking for less that does the same ...\n")?;
    let (smaller, outcome) = shrink(plan, violation.invariant);
    writeln!(out, "{smaller}\n")?;
    for line in outcome.trace {
        writeln!(out, "{line}")?;
    }
    writeln!(out, "\nto repeat it: {}", plan.command())?;
    Ok(false)
}
