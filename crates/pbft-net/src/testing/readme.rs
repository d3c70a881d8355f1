//! Runs the README's test, which rustdoc can't.

use std::{fs, path::Path};

use serde::{Deserialize, Serialize};

use crate::{self as jurat_pbft_net, BoxError, Context, StateMachine};

#[derive(Debug, Serialize, Deserialize)]
enum Update {
    Add(u64),
}

struct Total(u64);
struct TotalV2(Total);

impl StateMachine for TotalV2 {
    type Update = Update;
    type Output = u64;

    fn validate(Update::Add(amount): &Update) -> bool {
        *amount > 0
    }

    fn apply(&mut self, update: Update, context: &Context) -> u64 {
        self.0.apply(update, context)
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.snapshot()
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        Total::restore(bytes).map(Self)
    }
}

impl StateMachine for Total {
    type Update = Update;
    type Output = u64;

    fn apply(&mut self, Update::Add(amount): Update, _: &Context) -> u64 {
        self.0 += amount;
        self.0
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.to_be_bytes().to_vec()
    }

    fn restore(bytes: &[u8]) -> Result<Self, BoxError> {
        Ok(Self(u64::from_be_bytes(bytes.try_into()?)))
    }
}

#[test]
fn the_total_survives_faults_and_an_upgrade() -> Result<(), jurat_pbft_net::testing::Failure> {
    use jurat_pbft_net::testing::{Random, Simulation};

    let generate = |random: &mut Random| Update::Add(random.below(100));
    let mut simulation = Simulation::new(7, 4, || Total(0)); // a seed, and the number of members
    simulation.run(1_000, generate)?;
    simulation.upgrade::<TotalV2>(2); // two members restart with the next version
    simulation.run(1_000, generate)
}

#[test]
fn the_readme_has_this_test() {
    let readme = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("README.md")).unwrap();
    let test = readme.split("```").find_map(|block| block.strip_prefix("rust\n#[test]")).unwrap();
    assert!(include_str!("readme.rs").contains(test));
}
