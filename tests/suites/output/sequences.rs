//! Random sequences of attest, edit, rename and prove, at a member and a follower. After each step, a file whose
//! content was attested is valid with its earliest date, unless its name has only evidence of other content.

use std::{cell::Cell, collections::BTreeMap, fs};

use jurat_tests::{Node, Ports, until_true};
use proptest::{prelude::*, test_runner::TestRunner};

use super::{Solo, assert_says};

/// The second name looks like the first with the id of a receipt.
const NAMES: [&str; 3] = ["audit.log", "audit.log.20250131", "b"];

#[derive(Debug, Clone, Copy)]
enum Step {
    Attest { node: usize, flags: &'static str },
    Edit(u8),
    Rename(&'static str),
    Prove { node: usize },
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let flags = prop::sample::select(&["", "--policy council/policy", "--no-names"][..]);
    let step = prop_oneof![
        2 => (0..2_usize, flags).prop_map(|(node, flags)| Step::Attest { node, flags }),
        1 => (0..2_u8).prop_map(Step::Edit),
        1 => prop::sample::select(&NAMES[..]).prop_map(Step::Rename),
        1 => (0..2_usize).prop_map(|node| Step::Prove { node }),
    ];
    prop::collection::vec(step, 10..16)
}

fn play(solo: &Solo, urls: [&str; 2], dir: u32, steps: &[Step]) {
    let mut file = format!("{dir}/{}", NAMES[0]);
    let mut version = 0;
    // The index and the log's size in the first receipt of each version.
    let mut first = BTreeMap::new();
    // The versions that have a receipt under each name.
    let mut named: BTreeMap<String, Vec<u8>> = BTreeMap::new();
    solo.write(&file, format!("{dir} 0"));

    for step in steps {
        match *step {
            Step::Attest { node, flags } => {
                let made = solo
                    .run(&format!("attest {file} --key ana.key --node {} --json {flags}", urls[node]))
                    .success()
                    .json();
                named.entry(file.clone()).or_default().push(version);
                first.entry(version).or_insert((made["index"].clone(), made["log_size"].as_u64()));
            }
            Step::Edit(next) => {
                version = next;
                solo.write(&file, format!("{dir} {version}"));
            }
            Step::Rename(name) => {
                let old = std::mem::replace(&mut file, format!("{dir}/{name}"));
                fs::rename(solo.path().join(old), solo.path().join(&file)).unwrap();
            }
            Step::Prove { node } => {
                let Some((index, _)) = first.get(&version) else { continue };
                let prove = format!("log prove {index} --log {} -o {file}.jurat", urls[node]);
                named.entry(file.clone()).or_default().push(version);
                until_true("the node to have the entry", || solo.run(&prove).code == Some(0));
            }
        }

        let verified = solo.verify(&file);
        let earliest = verified.json_lines().iter().filter_map(|line| line["log_size"].as_u64()).min();
        let is_unchanged = named.get(&file).is_none_or(|versions| versions.contains(&version));
        let expected = first.get(&version).and_then(|(_, size)| *size).filter(|_| is_unchanged);
        assert_eq!(
            (verified.code == Some(0), earliest),
            (expected.is_some(), expected),
            "{step:?}: {verified:?}"
        );
    }
}

#[test]
fn a_true_file_stays_valid_with_its_earliest_date() {
    let solo = Solo::start();
    let ports = Ports::reserve();
    let url = format!("http://127.0.0.1:{}", ports.base());
    solo.attest("report.txt").success();
    solo.run(&format!(
        "init reader --name reader --follow {{node}} --policy council/policy --base-port {}",
        ports.base()
    ))
    .success();
    let _follower =
        Node::start(&[], &solo.path().join("reader"), &solo.path().join("reader.log"), |command| {
            command.args(["--mirror-interval", "1"]);
        });
    until_true("the follower to copy the log", || {
        solo.run(&format!("log entry 0 --log {url}")).code == Some(0)
    });

    let dirs = Cell::new(0);
    let config = ProptestConfig {
        cases: 6,
        max_shrink_iters: 8,
        failure_persistence: None,
        ..ProptestConfig::default()
    };
    let outcome = TestRunner::new(config).run(&steps(), |steps| {
        play(&solo, [&solo.url, &url], dirs.replace(dirs.get() + 1), &steps);
        Ok(())
    });
    outcome.unwrap();
}

#[test]
fn an_edited_file_that_loses_the_date_in_its_name_stays_valid() {
    let solo = Solo::start();
    let attest = Step::Attest { node: 0, flags: "" };
    let nameless = Step::Attest { node: 0, flags: "--no-names" };
    let dated = Step::Rename(NAMES[1]);
    let plain = Step::Rename(NAMES[0]);
    let steps = [attest, Step::Edit(1), dated, attest, plain, dated, nameless, plain, attest];
    play(&solo, [&solo.url, &solo.url], 0, &steps);
}

#[test]
fn a_file_that_loses_the_date_in_its_name_keeps_its_earliest_receipt() {
    let solo = Solo::start();
    let attest = Step::Attest { node: 0, flags: "" };
    play(&solo, [&solo.url, &solo.url], 0, &[Step::Rename(NAMES[1]), attest, Step::Rename(NAMES[0]), attest]);
}

#[test]
fn a_neighbour_neither_spoils_a_true_file_nor_covers_a_false_one() {
    let solo = Solo::start();
    let [plain, dated, _] = NAMES.map(|name| format!("logs/{name}"));
    solo.write(&plain, "today");
    solo.write(&dated, "yesterday");
    solo.attest("-r logs").success();
    assert_eq!(solo.verify("logs").success().json_lines().len(), 2);
    assert_eq!(solo.attest(&format!("{plain} {plain}.jurat")).success().json_lines().len(), 1);

    solo.write(&plain, "yesterday");
    assert_eq!(solo.verify(&plain).code, Some(1));
    solo.write(&dated, "today");
    assert_eq!(solo.verify(&plain).code, Some(1));
    solo.write(&plain, "today");
    fs::remove_file(solo.path().join(&dated)).unwrap();
    assert_eq!(solo.verify("logs").code, Some(3));
}

#[test]
fn a_dated_receipt_that_signs_no_name_stays_with_its_file() {
    let solo = Solo::start();
    let nameless = Step::Attest { node: 0, flags: "--no-names" };
    let [plain, dated, _] = NAMES.map(Step::Rename);
    let steps = [
        nameless,
        dated,
        Step::Edit(1),
        nameless,
        plain,
        dated,
        Step::Edit(0),
        nameless,
        plain,
        Step::Edit(1),
    ];
    play(&solo, [&solo.url, &solo.url], 0, &steps);

    solo.write("0/audit.log", "0 0");
    assert_says(&solo.verify("0"), 3, "can't read 0/audit.log.20250131");
}
