//! The parameters of a council under load.

use std::str::FromStr;

use crate::dice::Dice;

/// A council, its clients and a disturbance. It is parsed from words such as `members=7 outage=4`. The word
/// `draw=SEED` chooses the council's size, the moment, and a kill or a rejoin.
#[derive(Clone, Debug)]
pub struct Setting {
    /// Seed of the random delays and arrivals.
    pub(super) seed: u64,
    /// Number of members.
    pub(super) members: u64,
    /// Duration of the history.
    pub(super) seconds: u64,
    /// The members' timeout, in milliseconds.
    pub(super) timeout: u64,
    /// Speed of each member's line in each direction, in kbit/s.
    pub(super) kbit: u64,
    /// Mean travel time of a frame, in milliseconds.
    pub(super) delay: u64,
    /// Variation of delays and syncs, in percent.
    pub(super) jitter: u64,
    /// Unsent data on a link that its node can neither see nor overtake, in KiB.
    pub(super) buffer: u64,
    /// Mean duration of a sync of the journal, in milliseconds.
    pub(super) sync: u64,
    /// Number of entries that a node checks in a second.
    pub(super) checks: u64,
    /// Share of each uplink that the entries of steady clients would fill, in percent.
    pub(super) load: u64,
    /// Size of the predicate in all entries but single attestations, in bytes.
    pub(super) padding: u64,
    /// Number of requests of 512 entries that an import keeps open at the last member.
    pub(super) imports: u64,
    /// Time at which the disturbance begins, in milliseconds.
    pub(super) at: u64,
    /// 1 if the last member loses its disk, and rejoins.
    pub(super) rejoin: u64,
    /// Seconds for which lines stand still.
    pub(super) outage: u64,
    /// Number of members, from the last one down, whose lines the outage affects.
    pub(super) cut: u64,
    /// Seconds for which the steady clients submit five times as much.
    pub(super) burst: u64,
    /// Number of members that are killed, from the first primary on.
    pub(super) kill: u64,
    /// Seconds for which the last member fills its uplink with entries, and complains.
    pub(super) flood: u64,
    /// 1 if the flood goes to the primary alone.
    pub(super) aim: u64,
}

impl Setting {
    /// Draws a council on thin lines that loses its primary or a disk, at any moment between two checkpoints.
    fn draw(&mut self, seed: u64) {
        let mut dice = Dice::new(seed, "setting", 0);
        self.seed = seed;
        self.members = dice.within(&(4..=13));
        self.kbit = 2_000;
        self.padding = dice.within(&(4_000..=20_000));
        self.load = dice.within(&(0..=30));
        self.at = dice.within(&(3_000..=9_000));
        self.rejoin = seed % 2;
        self.kill = 1 - self.rejoin;
        self.seconds = self.at / 1_000 + 30;
    }
}

impl FromStr for Setting {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut setting = Self {
            seed: 1,
            members: 4,
            seconds: 40,
            timeout: 1_000,
            kbit: 10_000,
            delay: 50,
            jitter: 20,
            buffer: 32,
            sync: 5,
            checks: 20_000,
            load: 50,
            padding: 4_000,
            imports: 0,
            at: 6_000,
            rejoin: 0,
            outage: 0,
            cut: 100,
            burst: 0,
            kill: 0,
            flood: 0,
            aim: 0,
        };
        for word in text.split_whitespace() {
            let (name, value) = word.split_once('=').unwrap_or((word, ""));
            let field = match name {
                "draw" => {
                    setting.draw(value.parse().map_err(|_| "draw takes a number")?);
                    continue;
                }
                "seed" => &mut setting.seed,
                "members" => &mut setting.members,
                "seconds" => &mut setting.seconds,
                "timeout" => &mut setting.timeout,
                "kbit" => &mut setting.kbit,
                "delay" => &mut setting.delay,
                "jitter" => &mut setting.jitter,
                "buffer" => &mut setting.buffer,
                "sync" => &mut setting.sync,
                "checks" => &mut setting.checks,
                "load" => &mut setting.load,
                "padding" => &mut setting.padding,
                "imports" => &mut setting.imports,
                "at" => &mut setting.at,
                "rejoin" => &mut setting.rejoin,
                "outage" => &mut setting.outage,
                "cut" => &mut setting.cut,
                "burst" => &mut setting.burst,
                "kill" => &mut setting.kill,
                "flood" => &mut setting.flood,
                "aim" => &mut setting.aim,
                _ => return Err(format!("{name:?} is not a field of {setting:?}")),
            };
            *field = value.parse().map_err(|_| format!("{name} takes a number"))?;
        }
        Ok(setting)
    }
}
