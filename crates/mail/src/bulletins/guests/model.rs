//! Months in the life of a council and two laptops, in virtual time.
//!
//! Each seed draws absences, wrong clocks, restores, full disks and replaced members. After each step, every acknowledged
//! message is [checked](Tracked::check). `JURAT_MAIL_SEEDS=100..200` plays other seeds.

mod gate;
mod world;

use std::collections::BTreeSet;

use jurat_bulletin::UnixSeconds;
use jurat_crypto::Digest;
use rand::{RngExt as _, seq::IndexedRandom as _};

use self::world::{GUESTS, World};
use super::{
    NoticeKind,
    tests::{address, key, tip},
    unix_seconds,
};
use crate::{
    BulletinExchange, MailRow, SentState,
    files::{FileSealer, Tally},
    gates::{TipReport, open_reports},
    mail::{Gap, GapCause, GapStart},
};

const DAY: u32 = 24 * 3600;
/// The time for which mail is promised to wait, less a margin.
const MONTH: u32 = 30 * DAY - 3_600;
const STEPS: usize = 10;

/// A defect that the checks must find.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Plant {
    SecretsEndByTheCalendar,
    FilesAreTakenForGranted,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fate {
    Waiting,
    Delivered,
    Lost,
    Expired,
}

/// An acknowledged message, and the truth about it.
#[derive(Debug)]
struct Tracked {
    id: Digest,
    /// `None` for a source.
    from: Option<usize>,
    to: usize,
    /// The time that the message bears.
    time: u32,
    lacks_file: bool,
    /// True while the recipient has no excuse for lacking the secret.
    must_open: bool,
    /// The members that have stored it.
    holders: BTreeSet<usize>,
    /// The nodes that were restored, or had a wrong clock, since it was written.
    upset: BTreeSet<usize>,
    /// All that the recipient's node has ever shown for it.
    shown: BTreeSet<Fate>,
    /// The first second in which the recipient was seen to have it.
    delivered: Option<u32>,
}

impl Tracked {
    /// Returns what the recipient sees.
    fn seen(&self, recipient: &BulletinExchange) -> Option<Fate> {
        if !self.lacks_file && recipient.mail().content(&self.id).is_some() {
            return Some(Fate::Delivered);
        }
        recipient.mail().losses().iter().any(|(id, _)| *id == self.id).then_some(Fate::Lost)
    }

    /// Returns what the sender is told, if it can ask.
    fn told(&self, world: &World, reports: &[TipReport]) -> Option<Fate> {
        let Some(from) = self.from else {
            return Some(match reports.iter().find(|report| report.id == self.id) {
                Some(report) => report.lost.map_or(Fate::Delivered, |_| Fate::Lost),
                None if !GUESTS.contains(&self.to) => Fate::Delivered,
                None if self.time + MONTH < world.second => Fate::Expired,
                None => Fate::Waiting,
            });
        };
        let mail = world.well(from)?.mail();
        Some(match mail.sent_message(&self.id, UnixSeconds(world.second))?.state {
            SentState::Waiting => Fate::Waiting,
            SentState::Delivered(_) | SentState::Read(_) => Fate::Delivered,
            SentState::Expired => mail.why_lost(&self.id).map_or(Fate::Expired, |_| Fate::Lost),
        })
    }

    fn observe(&mut self, world: &World) {
        self.upset.extend(world.present().into_iter().filter(|node| world.nodes[*node].offset != 0));
        let recipient = &world.nodes[self.to];
        self.shown.extend(recipient.running.as_ref().and_then(|recipient| self.seen(recipient)));
        if !self.lacks_file && recipient.disk.mail.contains_key(&MailRow::Kept(self.id)) {
            self.shown.insert(Fate::Delivered);
            self.delivered.get_or_insert(world.second);
        }

        let holds = |member: &BulletinExchange| {
            member.mail().waits(&self.id)
                || member
                    .guests
                    .notices
                    .of_kind(NoticeKind::Message)
                    .any(|notice| notice.slot().subject == self.id)
        };
        self.holders.extend(world.members.iter().filter(|member| world.well(**member).is_some_and(holds)));
    }

    fn check(&mut self, world: &World, reports: &[TipReport]) -> Result<(), &'static str> {
        let told = self.told(world, reports);
        let is_young = (self.time..self.time + MONTH).contains(&world.second);
        match told {
            Some(fate @ (Fate::Delivered | Fate::Lost)) if !self.shown.contains(&fate) => {
                return Err("the sender is told what the recipient never saw");
            }
            Some(Fate::Expired) if is_young => return Err("it expires early"),
            Some(Fate::Waiting) if world.second > self.time + 30 * DAY => return Err("it never ends"),
            _ => {}
        }

        let is_sound = |node: &usize| world.well(*node).is_some() && !self.upset.contains(node);
        let must_come = is_young && self.holders.iter().any(is_sound);
        let Some(recipient) = world.well(self.to) else {
            self.must_open &= GUESTS.contains(&self.to) || world.nodes[self.to].running.is_none();
            return Ok(());
        };
        if must_come && !self.lacks_file && self.shown.is_empty() {
            return Err("it neither arrives nor is shown as lost");
        }
        if self.must_open && self.shown.contains(&Fate::Lost) {
            return Err("it is lost without a cause");
        }
        // The recipient has published a successor by now.
        self.must_open = false;

        let has_host = world.members.iter().any(|member| *member != self.to && is_sound(member));
        let is_calm = has_host && is_sound(&self.to) && self.from.as_ref().is_none_or(is_sound);
        if is_young && is_calm && !self.shown.is_empty() && told.is_none_or(|told| told == Fate::Waiting) {
            return Err("the sender is not told");
        }
        // A guest learns from its own confirmations that it was restored.
        let can_know = is_sound(&self.to) || GUESTS.contains(&self.to) && must_come;
        let covers = |gap: &Gap| gap.from <= self.delivered && self.delivered <= Some(gap.until);
        let is_in_gap = !is_sound(&self.to) && recipient.mail().gaps().iter().any(|(_, gap)| covers(gap));
        if can_know && self.shown == [Fate::Delivered].into() && self.seen(recipient).is_none() && !is_in_gap
        {
            return Err("it has vanished from the inbox");
        }
        Ok(())
    }
}

struct History {
    world: World,
    messages: Vec<Tracked>,
    /// The troubles so far, for the report of a failure.
    story: Vec<String>,
    /// The fates that senders were told, each with true for a source.
    fates: BTreeSet<(bool, Fate)>,
}

impl History {
    fn new(seed: u64, plant: Option<Plant>) -> Self {
        Self {
            world: World::new(seed, plant),
            messages: Vec::new(),
            story: Vec::new(),
            fates: BTreeSet::new(),
        }
    }

    fn play(&mut self) -> Result<(), String> {
        for _ in 0..STEPS {
            self.trouble();
            self.trouble();
            for _ in 0..4 {
                let [from, to] = [(); 2].map(|()| self.anybody());
                let (is_tip, kind) = self.world.dice.random::<(bool, u8)>();
                self.write(
                    from,
                    to,
                    is_tip,
                    [None, None, None, Some(true), Some(false)][usize::from(kind % 5)],
                );
            }
            self.pass(0)?;

            self.world.second += self.world.dice.random_range(0..=3_u32).pow(2) * DAY + 60;
            for node in self.world.present() {
                if self.world.dice.random_bool(if GUESTS.contains(&node) { 0.3 } else { 0.6 }) {
                    self.mend(node);
                }
            }
            self.pass(0)?;
        }
        self.world.present().into_iter().for_each(|node| self.mend(node));
        self.pass(0).and_then(|()| self.pass(31))
    }

    /// Draws a node; a guest as often as a member.
    fn anybody(&mut self) -> usize {
        *[&self.world.present()[..], &GUESTS].concat().choose(&mut self.world.dice).unwrap()
    }

    fn trouble(&mut self) {
        let node = self.anybody();
        let world = &mut self.world;
        let trouble = match world.dice.random_range(0..9) {
            0 => {
                world.nodes[node].offset = [-960, -5, 5, 960].choose(&mut world.dice).unwrap() * 3_600;
                "has a wrong clock"
            }
            1 => {
                world.nodes[node].is_full = true;
                "has a full disk"
            }
            2 => {
                world.nodes[node].backup = world.nodes[node].disk.clone();
                "is backed up"
            }
            3 | 4 => {
                let with_keys = world.dice.random();
                self.restore(node, with_keys);
                "is restored"
            }
            // The next key would be the source's.
            5 if world.members.contains(&node) && world.nodes.len() < 9 => {
                world.replace(node);
                "is replaced"
            }
            _ => {
                world.stop(node);
                "is away"
            }
        };
        self.story.push(format!("{}: {node} {trouble}", self.world.second));
    }

    fn restore(&mut self, node: usize, with_keys: bool) {
        self.world.stop(node);
        let restored = &mut self.world.nodes[node];
        restored.disk = restored.backup.clone();
        if !with_keys {
            restored.disk.secrets.clear();
            restored.disk.storage_key = None;
        }
        for message in &mut self.messages {
            message.upset.insert(node);
            message.must_open &= message.to != node;
        }
    }

    fn mend(&mut self, node: usize) {
        if self.world.well(node).is_none() {
            self.story.push(format!("{}: {node} is back", self.world.second));
        }
        self.world.nodes[node].offset = 0;
        self.world.nodes[node].is_full = false;
        self.world.start(node);
    }

    /// Writes a letter from a node, or a tip through it. `file` says whether its file ever arrives, if it has one.
    fn write(&mut self, node: usize, to: usize, is_tip: bool, file: Option<bool>) -> Option<()> {
        let world = &mut self.world;
        let is_direct = is_tip && !GUESTS.contains(&to);
        let node = if is_direct { to } else { node };
        let is_tip = is_tip && !GUESTS.contains(&node);
        let file = file.filter(|_| node != to);
        let attachment =
            file.and_then(|_| FileSealer::new(&world.dice.random()).attachment(Tally::default()));
        world.files.extend(attachment.iter().filter(|_| file == Some(true)).map(|attachment| attachment.id));

        let time = unix_seconds(world.now(node));
        let (prekey, _) =
            world.nodes[node].running.as_ref()?.mail().usable_prekey(address(to).as_bytes(), time)?;
        let prekey = prekey.clone();
        let disk = &world.nodes[to].disk;
        let is_latest = disk.mail.get(&MailRow::Prekey(*address(to).as_bytes())) == Some(&prekey.encode());
        let must_open = is_latest && !disk.secrets.is_empty() && file != Some(false);

        let id = if is_tip {
            let content =
                attachment.map_or_else(|| b"tip".to_vec(), |attachment| attachment.encode().to_vec());
            let price = world.well(node)?.mail().least_price();
            let message = tip(&content, &prekey, price, time, &mut world.dice);
            world.turn(node, |exchange, now| exchange.receive_message(&message, now))?.ok()?
        } else {
            let sent = world.turn(node, |exchange, now| match attachment {
                Some(attachment) => exchange.send_attachment(&address(to), &attachment, false, now),
                None => exchange.send_message(&address(to), &crate::Outgoing::text(b"letter"), now),
            });
            sent?.ok()?.id
        };

        let mut message = Tracked {
            id,
            from: (!is_tip).then_some(node),
            to,
            time: time.0,
            lacks_file: file == Some(false),
            must_open,
            holders: BTreeSet::new(),
            upset: BTreeSet::new(),
            shown: BTreeSet::new(),
            delivered: None,
        };
        message.observe(world);
        self.messages.push(message);
        Some(())
    }

    /// Lets some days pass and the nodes meet, and checks every message.
    fn pass(&mut self, days: u32) -> Result<(), String> {
        let world = &mut self.world;
        world.second += days * DAY;
        world.run();

        let served = world.members.iter().filter_map(|member| world.well(*member));
        let served: BTreeSet<_> = served.map(|member| member.gates().answers_made_by(u32::MAX)).collect();
        let reports: Vec<_> =
            served.iter().flat_map(|answers| open_reports(answers, &key(9)).unwrap()).collect();
        for message in &mut self.messages {
            message.observe(world);
            if let Err(fault) = message.check(world, &reports) {
                return Err(format!("{fault} at {}: {message:?} after {:?}", world.second, self.story));
            }
            self.fates.extend(message.told(world, &reports).map(|fate| (message.from.is_none(), fate)));
        }
        Ok(())
    }

    /// Lets the first guest be away, for these spans of days. Each begins with a letter and a tip to her.
    fn holiday(&mut self, days: &[u32], file: Option<bool>) -> Result<(), String> {
        self.world.stop(GUESTS[0]);
        for days in days {
            for is_tip in [false, true] {
                self.write(0, GUESTS[0], is_tip, file).ok_or("a message is refused")?;
            }
            self.pass(*days)?;
        }
        self.mend(GUESTS[0]);
        self.pass(0)
    }
}

fn seeds(default: &str) -> std::ops::Range<u64> {
    #[expect(clippy::disallowed_methods, reason = "only the choice of seeds comes from outside")]
    let seeds = std::env::var("JURAT_MAIL_SEEDS").unwrap_or_else(|_| default.into());
    let (first, end) = seeds.split_once("..").unwrap();
    first.parse().unwrap()..end.parse().unwrap()
}

#[test]
fn every_acknowledged_message_is_delivered_or_lost_or_expires_and_both_ends_know() {
    let mut fates = BTreeSet::new();
    let mut faults = Vec::new();
    for seed in seeds("0..6") {
        let mut history = History::new(seed, None);
        faults.extend(history.play().err().map(|fault| format!("seed {seed}: {fault}")));
        fates.append(&mut history.fates);
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert_eq!(fates.len(), 8, "letters and tips must meet each fate: {fates:?}");
}

#[test]
fn planted_defects_are_found() {
    for (plant, file, fault) in [
        (Plant::SecretsEndByTheCalendar, None, "it is lost without a cause"),
        (Plant::FilesAreTakenForGranted, Some(false), "the sender is told what the recipient never saw"),
    ] {
        History::new(0, None).holiday(&[7, 3], file).unwrap();
        assert!(History::new(0, Some(plant)).holiday(&[7, 3], file).unwrap_err().starts_with(fault));
    }
}

#[test]
fn an_editor_gets_the_mail_of_thirty_days_and_hears_of_the_time_before() {
    for (absence, delivered) in [(&[20, 29][..], 2), (&[100], 0)] {
        let mut history = History::new(0, None);
        history.holiday(absence, None).unwrap();
        let mail = history.world.well(GUESTS[0]).unwrap().mail();
        assert_eq!(mail.unread(), delivered);
        assert!(matches!(mail.gaps()[..], [(_, gap)] if gap.cause == GapCause::MessagesExpired));
        history.holiday(&[1], None).unwrap();
    }
}

#[test]
fn restarts_make_no_gap_and_a_rollback_makes_one() {
    let mut history = History::new(0, None);
    let causes = |history: &History, node| -> Vec<_> {
        history.world.well(node).unwrap().mail().gaps().iter().map(|(_, gap)| gap.cause).collect()
    };
    history.holiday(&[1, 2], None).unwrap();
    for node in history.world.present() {
        history.world.stop(node);
        history.pass(1).unwrap();
        history.mend(node);
        history.pass(0).unwrap();
        assert_eq!(causes(&history, node), []);
    }

    history.restore(GUESTS[0], true);
    for _ in 0..2 {
        history.holiday(&[], None).unwrap();
        assert_eq!(causes(&history, GUESTS[0]), [GapCause::Restored]);
    }
}

#[test]
fn many_gaps_are_merged_and_none_is_forgotten() {
    let mut world = World::new(0, None);
    let first = world.second;
    let mail = &mut world.nodes[GUESTS[0]].running.as_mut().unwrap().mail;
    for second in (0..100).map(|hour| first + hour * 3_600) {
        mail.note_reached(UnixSeconds(second));
        mail.note_gap_of_host(GapStart::LastContact, second + 1);
    }
    let gaps = mail.gaps();
    assert!(gaps.len() < 20 && gaps.iter().any(|(_, gap)| gap.from <= Some(first)));
}
