//! Drawing of single tricks with dates, signatures, timeouts, floods and frames. Each needs a setting that chance
//! hardly finds, so the seed chooses the trick and varies only small delays.

use jurat_pbft::{Config, Epoch};

use super::{
    Membership, Plan, Planned, Submission, Treason, Trouble, Wanted,
    fairness::{small_batches, tell},
};
use crate::conspiracy::{Audience, Bulk, Filler, Moment, Plot, Stalling, Telling, Throttling, Topic};

/// Maximum wait of an accepted entry for each traitor, in milliseconds. It is just below a doubled timeout.
pub(super) const WAIT_PER_TRAITOR: u64 = 1_950;
/// An error of a clock that members tolerate, in milliseconds.
const TOLERATED: i64 = 25_000;
/// The member that is cut off.
const ABSENT: usize = 3;

impl Plan {
    pub(super) fn draw_trick(&mut self) {
        self.members = 4;
        self.consensus = Config::default();
        self.latency = 50..=50;
        self.sync = 0..=1;
        self.loss = 0;
        self.duplication = 0;
        self.store_interval = 3_000;
        self.skews = vec![0; self.members];
        self.traitors = [(0, Treason::Conspiracy)].into();
        self.submit_at(&[500, 3_000, 4_000]);
        self.calm_from = 5_000;

        match self.seed % 15 {
            0 => self.skews[0] = -TOLERATED,
            1 => self.skews[0] = TOLERATED,
            2 => self.plots = vec![withhold(Topic::Cosignatures), Plot::AddTorsion],
            3 => self.draw_absence(315_000),
            4 => self.draw_removal(2_000),
            5 => self.draw_removal(5_000),
            6 => self.draw_stalling(),
            7 => self.draw_stuffing(Bulk::Entries),
            8 => self.draw_stuffing(Bulk::Batches),
            9 => self.draw_stuffing(Bulk::UnwantedBatch),
            10 => self.draw_leap(),
            11 => self.draw_silent_row(),
            12 => self.draw_siege(500, 9_000),
            13 => self.draw_siege(60, 4_000),
            _ => self.draw_late_beginning(),
        }
    }

    fn submit_at(&mut self, times: &[u64]) {
        let submission = |(entry, &at)| Submission { at, entry, via: 2, leaves: true };
        self.submissions = (0..).zip(times).map(submission).collect();
    }

    /// Sets a member's clock ahead between a proposal and its execution. After a longer leap, the batch would look too
    /// old to be dated anyway.
    fn draw_leap(&mut self) {
        let trouble = Trouble::Clock { member: 1, by: 100_000, lasts: 2_000 };
        self.troubles.push(Planned { at: 650, trouble });
    }

    /// Draws three silent primaries in a row.
    fn draw_silent_row(&mut self) {
        self.members = 10;
        self.skews = vec![0; self.members];
        self.traitors = (0..3).map(|member| (member, Treason::Silence(0))).collect();
        self.submissions = vec![Submission { at: 500, entry: 0, via: 5, leaves: true }];
    }

    /// Draws a flooder that is next in line, while a client comes to the first flooded backup `every` few milliseconds.
    fn draw_siege(&mut self, every: usize, until: u64) {
        self.consensus = small_batches(8);
        self.pool = Some((400, 512 << 10));
        self.traitors = [(1, Treason::Conspiracy)].into();
        self.plots = vec![withhold(Topic::Calls), Plot::Besiege];
        self.submit_at(&(500..until).step_by(every).collect::<Vec<_>>());
        self.calm_from = until;
    }

    /// Draws a traitor that inherits a doubled timeout, begins its view just in time, and orders only filler.
    fn draw_late_beginning(&mut self) {
        self.traitors = [(1, Treason::Conspiracy)].into();
        // The wait counts from the end of the pause, which leaves time for a term from the calls but not from the NewView.
        self.troubles.push(Planned { at: 400, trouble: Trouble::Pause { member: 0, lasts: 4_000 } });
        self.submit_at(&[500]);
        self.plots = vec![
            withhold(Topic::Proposals),
            tell(Topic::NewViews, Audience::All, Moment::After(1_800)),
            Plot::Throttle(Throttling {
                beat: 300,
                served: 0,
                filler: Filler::Sparse,
                audience: Audience::All,
            }),
        ];
    }

    /// Cuts a member off after the first entry.
    fn draw_absence(&mut self, lasts: u64) {
        let trouble = Trouble::Partition { group: vec![ABSENT], lasts, silent: false };
        self.troubles.push(Planned { at: 1_500, trouble });
        self.calm_from = lasts + 8_000;
    }

    /// Removes an absent member. The traitor cosigns nothing, so the epoch's last checkpoint needs that member.
    fn draw_removal(&mut self, at: u64) {
        self.members += 1;
        self.skews.push(0);
        self.changes.push(Wanted::new(at, Membership::Leaves(ABSENT)));
        self.plots = vec![withhold(Topic::Cosignatures)];
        self.draw_absence(170_000);
    }

    /// Draws a traitor that inherits a doubled timeout, makes every batch look slow, and then falls silent.
    fn draw_stalling(&mut self) {
        let until = 70_000;
        self.traitors = [(1, Treason::Conspiracy)].into();
        self.troubles.push(Planned { at: 400, trouble: Trouble::Pause { member: 0, lasts: 2_000 } });
        self.submit_at(&[500, until + 2_000]);
        self.calm_from = until + 3_000;

        let silence = Telling {
            topic: Topic::Everything,
            audience: Audience::Nobody,
            moment: Moment::AtOnce,
            epoch: Epoch(0),
            since: 3_000,
        };
        self.plots = vec![
            withhold(Topic::Proposals),
            Plot::Tell(silence),
            Plot::Stall(Stalling { delay: 600, until }),
        ];
    }

    /// Draws a backup whose only frame is a bulky one, while the council is idle.
    fn draw_stuffing(&mut self, bulk: Bulk) {
        self.traitors = [(3, Treason::Conspiracy)].into();
        self.plots = vec![withhold(Topic::Everything), Plot::Stuff(bulk)];
    }
}

const fn withhold(topic: Topic) -> Plot {
    tell(topic, Audience::Nobody, Moment::AtOnce)
}
