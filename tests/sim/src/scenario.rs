//! The scenarios of histories, by name.

use std::fmt;

/// The kind of trouble in a history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Scenario {
    /// Only delays: the rules are checked in fair weather.
    Calm,
    /// Links that break, stall, come and go, or fail between two halves or in one direction.
    Links,
    /// Processes that die and machines that lose power at any disk operation.
    Crashes,
    /// Slow disks, failing disks, and members that pause for a while.
    Disks,
    /// Clocks that are off, or are set, within the tolerance and beyond.
    Clocks,
    /// As many traitors as possible, each on its own.
    Traitors,
    /// Councils of any size up to 31, with a little of everything.
    Large,
    /// Members join and leave, traitors among them, while links break and processes die.
    Membership,
    /// All of the above at once.
    Everything,
    /// Members write to each other for days, while some are away, clocks are off and a relay cheats.
    Letters,
    /// Disks that are lost or rolled back, alone or too many at once, while views and members change.
    Rejoins,
    /// A newcomer that meets erased entries, and a traitor that offers it false tombstones.
    Erasures,
    /// A member that falls far behind, and a traitor that sends it false copies of what it missed.
    Stragglers,
    /// A solo log that invites three newcomers, with kills at every step, and a founder or a newcomer that lies.
    Growth,
    /// Every retired key and f present members, who offer another past to nodes that are whole epochs behind.
    OldKeys,
    /// Conspirators that carry certificates from one epoch into the next, and withhold the ones that end the
    /// first.
    EpochEnds,
    /// Conspirators that hold certificates for batches which honest members have forgotten.
    HiddenBatches,
    /// Conspirators that order just enough to stay primary.
    SlowPrimaries,
    /// A dead member, replaced by a newcomer that starts late.
    Replacements,
    /// Conspirators that send many small messages which are costly to answer or to check.
    Floods,
    /// Newcomers with odd names, and conspirators that falsify how they joined.
    Newcomers,
    /// Conspirators that add lines to the checkpoints of honest members.
    Notes,
    /// A primary that dates its batches as late as it may, and falls silent.
    LateDates,
    /// Conspirators that do any of this, with any faults.
    Conspiracies,
    /// Primaries that throttle clients and invent entries, with small limits and a light load.
    Censors,
    /// Backups that invent entries and complain, to depose an honest primary.
    Usurpers,
    /// Conspirators that lie about their clocks and their progress, while honest clocks are off.
    Liars,
    /// Primaries that propose strangers' entries beyond their allowance.
    Gatecrashers,
    /// Backups that hand in entries while keys are enrolled and revoked and allowances run out.
    Disagreements,
    /// One trick with dates, signatures, timeouts, floods or bulky frames. Successive seeds take the tricks in turn.
    Tricks,
}

impl Scenario {
    /// All scenarios.
    pub const ALL: [Self; 30] = [
        Self::Calm,
        Self::Links,
        Self::Crashes,
        Self::Disks,
        Self::Clocks,
        Self::Traitors,
        Self::Large,
        Self::Membership,
        Self::Everything,
        Self::Letters,
        Self::Rejoins,
        Self::Erasures,
        Self::Stragglers,
        Self::Growth,
        Self::OldKeys,
        Self::EpochEnds,
        Self::HiddenBatches,
        Self::SlowPrimaries,
        Self::Replacements,
        Self::Floods,
        Self::Newcomers,
        Self::Notes,
        Self::LateDates,
        Self::Conspiracies,
        Self::Censors,
        Self::Usurpers,
        Self::Liars,
        Self::Gatecrashers,
        Self::Disagreements,
        Self::Tricks,
    ];

    /// The name on the command line.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Calm => "calm",
            Self::Links => "links",
            Self::Crashes => "crashes",
            Self::Disks => "disks",
            Self::Clocks => "clocks",
            Self::Traitors => "traitors",
            Self::Large => "large",
            Self::Membership => "membership",
            Self::Everything => "everything",
            Self::Letters => "letters",
            Self::Rejoins => "rejoins",
            Self::Erasures => "erasures",
            Self::Stragglers => "stragglers",
            Self::Growth => "growth",
            Self::OldKeys => "old-keys",
            Self::EpochEnds => "epoch-ends",
            Self::HiddenBatches => "hidden-batches",
            Self::SlowPrimaries => "slow-primaries",
            Self::Replacements => "replacements",
            Self::Floods => "floods",
            Self::Newcomers => "newcomers",
            Self::Notes => "notes",
            Self::LateDates => "late-dates",
            Self::Conspiracies => "conspiracies",
            Self::Censors => "censors",
            Self::Usurpers => "usurpers",
            Self::Liars => "liars",
            Self::Gatecrashers => "gatecrashers",
            Self::Disagreements => "disagreements",
            Self::Tricks => "tricks",
        }
    }

    /// Returns the scenario with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|scenario| scenario.name() == name)
    }

    /// Returns the default scenario of a seed. Scenarios that find the most faults come most often.
    #[must_use]
    pub fn of_seed(seed: u64) -> Self {
        const TURNS: [Scenario; 35] = [
            Scenario::Membership,
            Scenario::Everything,
            Scenario::EpochEnds,
            Scenario::Crashes,
            Scenario::Traitors,
            Scenario::Conspiracies,
            Scenario::Links,
            Scenario::Everything,
            Scenario::HiddenBatches,
            Scenario::Crashes,
            Scenario::Disks,
            Scenario::SlowPrimaries,
            Scenario::Traitors,
            Scenario::Membership,
            Scenario::Replacements,
            Scenario::Everything,
            Scenario::Links,
            Scenario::Conspiracies,
            Scenario::Clocks,
            Scenario::Traitors,
            Scenario::EpochEnds,
            Scenario::Letters,
            Scenario::Floods,
            Scenario::Crashes,
            Scenario::Newcomers,
            Scenario::Calm,
            Scenario::Notes,
            Scenario::Large,
            Scenario::LateDates,
            Scenario::Conspiracies,
            Scenario::Censors,
            Scenario::Usurpers,
            Scenario::Liars,
            Scenario::Gatecrashers,
            Scenario::Disagreements,
        ];
        TURNS[usize::try_from(seed % TURNS.len() as u64).expect("below the number of turns")]
    }

    /// Returns true if the scenario has conspirators. Such scenarios come last.
    pub(super) fn is_conspiracy(self) -> bool {
        self >= Self::EpochEnds
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
