//! The group of each test, which decides the task that runs it. Every test is in exactly one group.

/// Tests that run together.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Group {
    /// Unit and property tests, the kept seeds, and one council of real processes.
    Quick,
    /// Sweeps over every step or situation, which compute for minutes. They run with their own crate, and in `full`.
    Sweeps,
    /// Suites with real processes, and slow tests that can compute while those wait.
    Integration,
    /// Tests with real processes that take minutes each. They run with their own suite, and in `full`.
    LongSuites,
    /// Tests that wait minutes for Tor or Reticulum.
    Overlays,
    /// Tests that need the program of an earlier release.
    Upgrade,
    /// The simulator's longest tests.
    Histories,
}

/// Test programs, beginnings of test names, and their groups. The first row that matches applies, and a test
/// without a row is quick.
const ROWS: &[(&str, &str, Group)] = &[
    ("histories", "some_hundred", Group::Histories),
    ("histories", "every_planted_bug", Group::Histories),
    ("histories", "the_same_seed", Group::Histories),
    ("histories", "drawn_councils", Group::Histories),
    ("histories", "long_gaps", Group::Histories),
    ("histories", "a_load_", Group::Integration),
    ("histories", "a_member_", Group::Integration),
    ("histories", "a_large_council_on_thin_lines", Group::Integration),
    ("disk", "faults::a_fault_while_recovering", Group::Sweeps),
    ("disk", "faults::a_full_disk_breaks", Group::Sweeps),
    ("disk", "faults::a_step_that_fails", Group::Sweeps),
    ("disk", "faults::a_power_cut_at_any_other_step", Group::Integration),
    ("replicas", "further_seeds::", Group::Integration),
    ("gossip", "node::limits::a_full_outbox", Group::Sweeps),
    ("gossip", "node::limits::a_late_node", Group::Sweeps),
    ("gossip", "node::limits::more_messages", Group::Sweeps),
    ("gossip", "reconciling::the_largest_set", Group::Sweeps),
    ("gossip", "spreading::hardly_a_body", Group::Sweeps),
    ("gossip", "spreading::everything_is_delivered", Group::Sweeps),
    ("suites", "council::files_attested_through_any_node_verify", Group::Quick),
    ("suites", "fuzz_corpus::", Group::Quick),
    ("suites", "interop::tor::", Group::Overlays),
    ("suites", "interop::reticulum::", Group::Overlays),
    ("suites", "upgrade::members_of_the_old_program", Group::Upgrade),
    ("suites", "lifecycle::last_release::", Group::Upgrade),
    ("suites", "compat::key_value_store::beside_the_last_release", Group::Upgrade),
    ("suites", "interop::seaweed::a_clone_loses", Group::LongSuites),
    ("suites", "interop::seaweed::a_log_with_three", Group::LongSuites),
    ("suites", "interop::seaweed::disks_lost", Group::LongSuites),
    ("suites", "lifecycle::generated_lives", Group::LongSuites),
    ("suites", "lifecycle::thefts::generated_lives", Group::LongSuites),
    ("suites", "output::machines::nights::generated_machines", Group::LongSuites),
    ("suites", "output::lost::a_full_device", Group::LongSuites),
    ("suites", "output::secrets::no_command_repeats", Group::LongSuites),
    ("suites", "", Group::Integration),
    ("examples", "", Group::Integration),
    ("faulty_member", "", Group::Integration),
    ("node", "", Group::Integration),
    ("replication", "", Group::Integration),
];

impl Group {
    /// Returns the group that a word on the command line names.
    pub(crate) fn named(name: &str) -> Option<Self> {
        match name {
            "quick" => Some(Self::Quick),
            "sweeps" => Some(Self::Sweeps),
            "integration" => Some(Self::Integration),
            "long-suites" => Some(Self::LongSuites),
            "overlays" => Some(Self::Overlays),
            "upgrade" => Some(Self::Upgrade),
            "histories" => Some(Self::Histories),
            _ => None,
        }
    }

    /// Returns the group of a test in a program.
    pub(crate) fn of(program: &str, test: &str) -> Self {
        let row = ROWS.iter().find(|(name, start, _)| *name == program && test.starts_with(start));
        row.map_or(Self::Quick, |(_, _, group)| *group)
    }

    /// Returns the arguments with which a test program leaves out this group.
    pub(crate) fn skip_arguments(self) -> Vec<String> {
        let rows = ROWS.iter().filter(|(_, _, group)| *group == self);
        rows.map(|(_, start, _)| format!("--skip={start}")).collect()
    }

    /// Returns the task that runs this group, if a run of `other` should name these tests as skipped.
    pub(crate) fn left_out_by(self, other: Self) -> Option<&'static str> {
        match (self, other) {
            (Self::Sweeps, Self::Quick) => Some("full properties"),
            (Self::Histories, Self::Quick) => Some("full histories"),
            (Self::LongSuites, Self::Integration) => Some("full suites"),
            (Self::Overlays, Self::Integration) => Some("interop"),
            (Self::Upgrade, Self::Integration) => Some("upgrade"),
            _ => None,
        }
    }
}

/// Returns a row that matches none of these tests. Without this check, renaming a test could move it unnoticed.
pub(crate) fn stale_row(tests: &[(&str, &str)]) -> Option<String> {
    let is_used =
        |name, start| tests.iter().any(|(program, test)| *program == name && test.starts_with(start));
    let (name, start, _) = ROWS.iter().find(|(name, start, _)| !is_used(*name, *start))?;
    Some(format!("({name:?}, {start:?})"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_row_is_hidden_by_an_earlier_one() {
        for (program, start, group) in ROWS {
            assert_eq!(Group::of(program, &format!("{start}x")), *group, "{program} {start}");
        }
        assert_eq!(Group::of("jurat_log", "interop::tor::x"), Group::Quick);
    }

    #[test]
    fn a_row_without_tests_is_found() {
        let tests: Vec<_> = ROWS.iter().map(|(program, start, _)| (*program, *start)).collect();
        assert_eq!(stale_row(&tests), None);
        assert!(stale_row(&tests[1..]).unwrap().contains(ROWS[0].1));
    }
}
