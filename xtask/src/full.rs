//! The long checks before a release. They take hours, so each part can also run alone.

use std::hash::{BuildHasher, RandomState};

use crate::{
    command::CommandLine,
    fuzzing::{SHORT_FUZZING, fuzz_runs},
    platforms::{platforms, windows},
    selection::SAME_FEATURES,
    steps::Step,
    tasks::{
        DIST, build_program, chaos, install, install_packages, interop, package, package_dir, peers, sim,
        step, stories, target_dir, tests_of, tests_with_peers, upgrade, with_binary,
    },
    test_groups::Group,
    tools::{
        CARGO_FUZZ, CHROMIUM, CXX, DEBOOTSTRAP, FIREFOX, IPROUTE, SYSTEMD, TOR, WEBKIT, geckodriver,
        path_with_peers,
    },
};

/// Creates the steps of one part.
type Part = fn() -> Result<Vec<Step>, String>;

/// The parts in their order. Each installs what it needs.
const PARTS: [(&str, Part); 21] = [
    ("documentation", || Ok(documentation())),
    ("upgrade", || upgrade(&[])),
    ("crates", || Ok(single_crates())),
    ("properties", || Ok(vec![Step::new("properties", tests_of("quick,sweeps"))])),
    ("suites", || Ok([peers(), vec![tests_with_peers("long-suites")]].concat())),
    ("interop", slow_interop),
    ("lifecycle", || Ok(lifecycle())),
    ("copy", || Ok(attacks_on_the_copy())),
    ("machines", || Ok(vec![hostile_machines()])),
    ("release", release),
    ("platforms", || platforms(&[])),
    ("browsers", || Ok(browsers())),
    ("windows", || Ok(windows())),
    ("fuzz", fuzz),
    ("stories", || Ok(fresh_stories())),
    ("lies", || Ok(all_lies())),
    ("histories", || Ok(vec![Step::new("histories", tests_of("histories"))])),
    ("sim", || sim(&[])),
    ("scenarios", named_scenarios),
    ("replicated", || Ok(vec![replicated()])),
    ("chaos", || Ok([chaos(&[])?, vec![long_gap()]].concat())),
];

/// Returns the steps of the named parts, or of all.
pub(crate) fn full(names: &[String]) -> Result<Vec<Step>, String> {
    let known = PARTS.map(|(name, _)| name);
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(format!("there is no part {name:?}; there are {}", known.join(", ")));
    }

    // The seed is part of each printed line, so a failure can be repeated.
    let seed = RandomState::new().hash_one(());
    let mut steps = Vec::new();
    for (name, part) in PARTS {
        if names.is_empty() || names.iter().any(|wanted| wanted == name) {
            steps.extend(part()?.into_iter().map(|step| step.without_skipping().with_seed(seed).long()));
        }
    }
    Ok(steps)
}

/// Plays the simulator's scenarios that `sim` leaves out unless they are named.
fn named_scenarios() -> Result<Vec<Step>, String> {
    let mut steps = Vec::new();
    for scenario in ["rejoins", "erasures", "stragglers", "growth", "old-keys", "tricks"] {
        steps.extend(sim(&["--scenario", scenario, "--seeds", "100"].map(String::from))?);
    }
    Ok(steps)
}

/// Plays 2000 histories of `jurat-pbft-net` in its own simulator.
fn replicated() -> Step {
    // Only this crate is compiled again, and it keeps its assertions.
    let line = format!(
        "cargo test {SAME_FEATURES} --package jurat-pbft-net --config profile.dev.package.jurat-pbft-net.opt-level=2 \
         --lib generated_histories -- --nocapture"
    );
    Step::new("replicated state machines", CommandLine::new(&line).env("JURAT_REPLICATED_SEEDS", "0..2000"))
}

/// Plays 100 fresh lives of a solo log, and destroys its disk 20 times with each kind of copy.
fn lifecycle() -> Vec<Step> {
    let first = RandomState::new().hash_one(()) % 1_000_000_000;
    let tests = |name: &str| with_binary(&format!("cargo test --workspace --test suites {name}"));
    let lives = tests("generated_lives").env("JURAT_LIFECYCLE_SEEDS", format!("{first}..{}", first + 100));
    let losses = tests("disks_lost_under_load").env("JURAT_DISK_LOSSES", "20").env("PATH", path_with_peers());
    [peers(), vec![Step::new("lives of a solo log", lives), Step::new("lost disks", losses)]].concat()
}

/// Replaces members under load while another one is 20 000 batches behind.
fn long_gap() -> Step {
    let line = with_binary("cargo test --workspace --test suites membership::long_gap");
    Step::new("long gap", line.env("JURAT_GAP_BATCHES", "20000"))
}

/// Runs `attest`, `verify` and `pack` on 200 fresh hostile machines.
fn hostile_machines() -> Step {
    let first = RandomState::new().hash_one(()) % 1_000_000_000;
    let line = with_binary("cargo test --workspace --test suites generated_machines");
    Step::new("hostile machines", line.env("JURAT_MACHINE_SEEDS", format!("{first}..{}", first + 200)))
}

/// Plays 2 000 fresh attacks on the writers of a synchronous copy.
fn attacks_on_the_copy() -> Vec<Step> {
    let first = RandomState::new().hash_one(()) % 1_000_000_000;
    let line = CommandLine::new(&format!(
        "cargo test {SAME_FEATURES} --package jurat-backup --lib generated_attacks"
    ));
    vec![Step::new("attacks on a copy", line.env("JURAT_COPY_SEEDS", format!("{first}..{}", first + 2_000)))]
}

/// Returns the steps that compile each crate alone, and run its README's examples outside the workspace.
fn single_crates() -> Vec<Step> {
    let target = target_dir();
    vec![
        step("crates", &format!("packaging/crates.sh {}", target.display())),
        step("READMEs", &format!("packaging/readmes.sh {}", target.display())),
    ]
}

/// Runs the pages' main flows in Firefox and WebKit, on a network that has only loopback.
fn browsers() -> Vec<Step> {
    let (download, driver) = geckodriver();
    let inside = "ip link set lo up && xvfb-run -a node --test packages/page/test/engines/flows.test.js";
    let line =
        with_binary("unshare --map-root-user --net sh -c").args(&[inside.into()]).env("GECKODRIVER", driver);
    let run = vec![build_program(), Step::new("Firefox and WebKit", line)];
    [install(&[IPROUTE, FIREFOX, WEBKIT]), download, run].concat()
}

fn documentation() -> Vec<Step> {
    let line = CommandLine::new("cargo doc --workspace --no-deps").env("RUSTDOCFLAGS", "--deny warnings");
    vec![Step::new("documentation", line)]
}

fn fresh_stories() -> Vec<Step> {
    let seed = RandomState::new().hash_one(()) % 1_000_000_000;
    let line = stories().env("JURAT_STORY_SEED", seed.to_string()).env("JURAT_STORIES", "200");
    [install_packages(), vec![Step::new("stories", line)]].concat()
}

/// Tells the pages every single lie of their relay tests.
fn all_lies() -> Vec<Step> {
    let tests = "packages/page/test/checker-relay.test.js packages/page/test/explorer-relay.test.js";
    let line = with_binary(&format!("node --test {tests}")).env("JURAT_LIES", "all");
    [install(&[CHROMIUM]), install_packages(), vec![Step::new("lies to the pages", line)]].concat()
}

fn slow_interop() -> Result<Vec<Step>, String> {
    let radio =
        tests_of("overlays interop::reticulum").env("PATH", path_with_peers()).env("JURAT_LINE_BITS", "5000");
    Ok([interop(&[])?, vec![Step::new("Reticulum at 5 kbit/s", radio)]].concat())
}

/// Packs and installs the release build, and runs the process suites on it.
fn release() -> Result<Vec<Step>, String> {
    let mut steps = install(&[DEBOOTSTRAP, SYSTEMD, TOR]);
    steps.extend(peers());
    steps.extend(package(&[])?);
    steps.push(step("installation", &format!("packaging/try.sh {}", package_dir().display())));

    let suites = CommandLine::new("cargo test --workspace --test suites --")
        .args(&Group::Upgrade.skip_arguments())
        .env("PATH", path_with_peers())
        .env("JURAT_BIN", target_dir().join(DIST).join("jurat").display().to_string());
    steps.push(Step::new("suites on the release", suites));
    Ok(steps)
}

fn fuzz() -> Result<Vec<Step>, String> {
    Ok([install(&[CXX, CARGO_FUZZ]), vec![SHORT_FUZZING.build()?], fuzz_runs(None, &SHORT_FUZZING)?].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn named_parts_run_alone_and_in_order() {
        let steps = full(&["histories".into(), "crates".into()]).unwrap();
        assert_eq!(
            steps.iter().map(|step| &step.name).collect::<Vec<_>>(),
            ["crates", "READMEs", "histories"]
        );
        assert!(full(&["history".into()]).unwrap_err().contains("histories"));
    }

    #[test]
    fn the_suites_on_the_release_need_no_older_program() {
        let line = release().unwrap().pop().unwrap().line.to_string();
        for test in ["upgrade::members_of_the_old_program", "lifecycle::last_release::"] {
            assert!(line.contains(&format!("--skip={test}")), "{line}");
        }
    }

    #[test]
    fn a_part_installs_its_own_libraries() {
        for (part, installer) in
            [("stories", "npm ci"), ("lifecycle", "pip install"), ("release", "pip install")]
        {
            let steps = full(&[part.into()]).unwrap();
            assert!(steps.iter().any(|step| step.line.to_string().contains(installer)), "{part}");
        }
    }

    #[test]
    fn each_run_has_a_fresh_seed() {
        let line = || full(&["properties".into()]).unwrap()[0].line.to_string();
        assert!(line().contains("PROPTEST_RNG_SEED="));
        assert_ne!(line(), line());
    }
}
