//! Months in the life of a gate, with absences, restores and withheld entries during its changes.
//!
//! Each post is read, or lies in a gap of its reader. A member that is cut off is named to the others, and is back in once
//! they follow the advice. `JURAT_MAIL_SEEDS=100..200` plays other seeds.

use std::{collections::BTreeSet, ops::RangeInclusive};

use jurat_bulletin::UnixSeconds;
use jurat_crypto::{Digest, VerifyingKey};
use jurat_gates::GateId;
use rand::{RngExt as _, seq::IndexedRandom as _};

use super::{
    DAY, seeds,
    world::{Disk, GUESTS, World},
};
use crate::{
    GateState, Outgoing,
    bulletins::guests::tests::address,
    gates::{GapScope, ReaderTrouble, open_gap_notices},
    mail::GapCause,
};

/// The member that is never away, so that the gate can always be repaired.
const EDITOR: usize = 0;
const ANA: usize = GUESTS[0];
/// The other members of the gate.
const OTHERS: [usize; 3] = [1, ANA, GUESTS[1]];
const STEPS: usize = 8;

/// A post, for one reader.
#[derive(Debug)]
struct Posted {
    id: Digest,
    reader: usize,
    second: u32,
}

struct Story {
    world: World,
    gate: GateId,
    posts: Vec<Posted>,
    /// The posts and the gaps that each person was ever shown.
    read: BTreeSet<(usize, Digest)>,
    gaps: Vec<(usize, RangeInclusive<u32>)>,
    events: Vec<String>,
}

impl Story {
    fn new(seed: u64) -> Self {
        let mut world = World::with_log(seed);
        let gate = world.turn(EDITOR, |exchange, _| exchange.create_gate("story", 0).unwrap()).unwrap();
        let mut story = Self {
            world,
            gate,
            posts: Vec::new(),
            read: BTreeSet::new(),
            gaps: Vec::new(),
            events: Vec::new(),
        };
        assert!(story.invite(&OTHERS));
        story
    }

    fn invite(&mut self, nodes: &[usize]) -> bool {
        let keys: Vec<_> = nodes.iter().copied().map(address).collect();
        let invited =
            self.world.turn(EDITOR, |exchange, now| exchange.invite(&self.gate, &keys, now).is_ok());
        self.pass(0);
        invited == Some(true)
    }

    fn remove(&mut self, node: usize) {
        self.world.turn(EDITOR, |exchange, now| exchange.remove(&self.gate, &[address(node)], now));
        self.pass(0);
    }

    fn rotate(&mut self) {
        self.world.turn(EDITOR, |exchange, now| exchange.rotate(&self.gate, now).unwrap());
        self.pass(0);
    }

    fn is_cut_off(&self, node: usize) -> bool {
        self.world.well(node).unwrap().gates().open_gaps().any(|gap| !gap.is_stalled)
    }

    fn forget(&mut self, node: usize) {
        self.world.turn(node, |exchange, _| exchange.forget_gate(&self.gate).unwrap());
        self.pass(0);
    }

    fn restore(&mut self, node: usize) {
        self.world.stop(node);
        self.world.nodes[node].disk = Disk::default();
        self.world.start(node);
        self.world.turn(node, crate::BulletinExchange::note_lost_store);
    }

    fn members_at(&self, node: usize) -> Vec<VerifyingKey> {
        match self
            .world
            .well(node)
            .and_then(|exchange| exchange.gates().view(&self.gate))
            .map(|view| view.state)
        {
            Some(GateState::Open { members, .. }) => members,
            _ => Vec::new(),
        }
    }

    fn post(&mut self, author: usize) {
        // A guest refuses to post while its log has stopped.
        if self.world.nodes[author].stalled_at.is_some() {
            return;
        }
        let message = Outgoing { content: b"post", ..Outgoing::default() };
        let posted =
            self.world.turn(author, |exchange, now| exchange.post_message(&self.gate, &message, now));
        let Some(Ok(id)) = posted else { return };
        let members = self.members_at(author);
        let readers = OTHERS.into_iter().chain([EDITOR]);
        let readers = readers.filter(|reader| *reader != author && members.contains(&address(*reader)));
        self.posts.extend(readers.map(|reader| Posted { id, reader, second: self.world.second }));
    }

    /// Lets some days pass and the nodes meet.
    fn pass(&mut self, days: u32) {
        self.world.second += days * DAY;
        self.world.run();
    }

    /// Lets a person look at the gate, as `jurat gate read` does.
    fn look(&mut self, node: usize) {
        self.world.turn(node, |exchange, now| {
            let notes = exchange.read_gate(&self.gate, 0, usize::MAX).unwrap_or_default();
            self.read.extend(notes.iter().filter_map(|(_, note)| Some((node, note.id?))));
            for (id, gap) in exchange.mail().gaps() {
                if gap.cause != GapCause::MessagesExpired {
                    self.gaps.push((node, gap.from.unwrap_or(0)..=gap.until));
                }
                exchange.has_seen_gap_in_gates(&id, now);
            }
            let open =
                exchange.gates().open_gaps().map(|gap| gap.since).chain(exchange.lacks_gates_since(now));
            self.gaps.extend(open.map(|since| (node, since..=crate::bulletins::unix_seconds(now).0)));
        });
    }

    /// Returns the members of which the editor is warned.
    fn troubles(&self) -> Vec<(usize, ReaderTrouble)> {
        let editor = self.world.well(EDITOR).unwrap();
        let troubled =
            editor.gates().troubled_readers(&self.gate, editor.mail(), UnixSeconds(self.world.second));
        let node = |key| OTHERS.into_iter().find(|node| address(*node) == key).unwrap();
        troubled.into_iter().map(|(key, trouble, _)| (node(key), trouble)).collect()
    }

    fn step(&mut self) {
        let node = *OTHERS.choose(&mut self.world.dice).unwrap();
        let event = match self.world.dice.random_range(0..8) {
            0 => {
                self.restore(node);
                "is restored"
            }
            1 if GUESTS.contains(&node) => {
                let withheld = self.world.log_size();
                self.world.nodes[node].stalled_at.get_or_insert(withheld);
                "is stalled"
            }
            _ => {
                self.world.stop(node);
                "is away"
            }
        };
        let other = *OTHERS.choose(&mut self.world.dice).unwrap();
        let change = self.world.dice.random_range(0..4);
        self.events.push(format!("{}: {node} {event}, change {change} of {other}", self.world.second));
        match change {
            0 => self.rotate(),
            1 => self.remove(other),
            2 => {
                self.remove(other);
                self.invite(&[other]);
            }
            _ => _ = self.invite(&[other]),
        }
        self.post(EDITOR);
        self.post(other);
        self.pass(0);

        let days = self.world.dice.random_range(0..=3_u32).pow(2);
        for node in OTHERS {
            if self.world.dice.random_bool(0.5) {
                self.world.nodes[node].stalled_at = None;
                self.world.start(node);
            }
        }
        self.pass(days);
        if self.world.dice.random() {
            self.look(other);
        }
    }

    /// Brings everybody online, checks what all are told, and follows the advice. Returns the troubles that were named.
    fn conclude(&mut self) -> Vec<(usize, ReaderTrouble)> {
        for node in OTHERS {
            self.world.nodes[node].stalled_at = None;
            self.world.start(node);
        }
        (0..2).for_each(|_| self.pass(0));
        self.post(EDITOR);
        self.pass(0);
        for node in OTHERS {
            self.look(node);
        }
        let troubles = self.troubles();
        let last = self.posts.last().map(|post| post.id);
        for post in
            self.posts.iter().filter(|post| Some(post.id) == last && self.members_at(EDITOR).len() > 1)
        {
            let is_named = troubles.iter().any(|(node, _)| *node == post.reader);
            let has_read = self.read.contains(&(post.reader, post.id));
            assert_ne!(
                is_named, has_read,
                "the author is misinformed of {post:?}: {troubles:?}, {:#?}",
                self.events
            );
        }

        for node in OTHERS {
            if self.is_cut_off(node) {
                self.forget(node);
            }
            if troubles.iter().any(|(troubled, _)| *troubled == node) {
                self.remove(node);
            }
            if !self.members_at(EDITOR).contains(&address(node)) {
                assert!(self.invite(&[node]));
            }
        }
        self.post(EDITOR);
        self.pass(0);
        assert_eq!(self.troubles(), [], "{:#?}", self.events);
        for node in OTHERS.into_iter().chain([EDITOR]) {
            self.look(node);
            let exchange = self.world.well(node).unwrap();
            let is_out = exchange.gates().open_gaps().next().is_some()
                || exchange.lacks_gates_since(self.world.now(node)).is_some();
            assert!(!is_out, "{node} is not back in: {:#?}", self.events);
        }
        assert!(self.posts.iter().rev().take(3).all(|post| self.read.contains(&(post.reader, post.id))));
        assert!(self.silent_losses().is_empty(), "{:?} after {:#?}", self.silent_losses(), self.events);
        troubles
    }

    fn silent_losses(&self) -> Vec<&Posted> {
        let is_in_gap = |post: &Posted| {
            self.gaps.iter().any(|(node, gap)| *node == post.reader && gap.contains(&post.second))
        };
        self.posts
            .iter()
            .filter(|post| !self.read.contains(&(post.reader, post.id)) && !is_in_gap(post))
            .collect()
    }
}

#[test]
fn each_post_is_read_or_in_a_gap_and_authors_know_who_cannot_read() {
    for seed in seeds("16..17") {
        let mut story = Story::new(seed);
        story.events.push(format!("seed {seed}"));
        (0..STEPS).for_each(|_| story.step());
        story.conclude();
    }
}

#[test]
fn each_kind_of_trouble_is_named_and_a_plain_holiday_is_none() {
    let mut story = Story::new(0);
    let [member, ana, ben] = OTHERS;
    story.remove(ben);
    for node in OTHERS {
        story.world.stop(node);
    }
    story.pass(1);
    story.invite(&[ben]);
    story.pass(9);
    story.post(EDITOR);
    assert!(story.troubles().iter().map(|(_, trouble)| *trouble).eq([ReaderTrouble::Away; 3]));
    story.restore(member);
    story.world.start(ana);
    (0..2).for_each(|_| story.pass(0));
    story.look(ana);
    assert!(story.silent_losses().iter().all(|post| post.reader != ana), "the gap is open");

    let troubles = story.conclude();
    let expected = [
        (member, ReaderTrouble::Restored),
        (ana, ReaderTrouble::MissedChange),
        (ben, ReaderTrouble::MissedInvitation),
    ];
    assert!(expected.iter().all(|trouble| troubles.contains(trouble)), "{troubles:?}");

    story.world.stop(ana);
    story.pass(10);
    assert_eq!(story.conclude(), []);
}

#[test]
fn a_stalled_guest_is_named_once_the_gate_changes_and_hears_of_the_posts_that_expire() {
    let mut story = Story::new(0);
    story.world.nodes[ANA].stalled_at = Some(story.world.log_size());
    story.pass(0);
    assert_eq!(story.troubles(), []);
    story.rotate();
    assert_eq!(story.troubles(), [(ANA, ReaderTrouble::Stalled)]);

    (0..70).for_each(|_| story.post(EDITOR));
    (0..3).for_each(|weeks| story.pass(4 * weeks));
    assert_eq!(story.conclude(), []);
    assert!(story.posts.iter().any(|post| !story.read.contains(&(post.reader, post.id))));
}

#[test]
fn a_notice_is_the_same_in_a_gate_and_outside_and_gets_no_reply() {
    let outsider = 2;
    let mut story = Story::new(0);
    for node in [OTHERS[0], outsider] {
        let before = story.world.well(EDITOR).unwrap().gates().kept();
        story.restore(node);
        (0..2).for_each(|_| story.pass(0));
        let gates = story.world.well(EDITOR).unwrap().gates();
        assert_eq!(gates.kept(), before + 1);
        let notices = open_gap_notices(&gates.answers_made_by(u32::MAX)).unwrap();
        let notice = notices.iter().find(|notice| notice.author == *address(node).as_bytes()).unwrap();
        assert_eq!((notice.scope, notice.from), (GapScope::Own, 0));
    }

    for (days, expected) in [(85, 2), (15, 0)] {
        story.pass(days);
        let notices =
            open_gap_notices(&story.world.well(EDITOR).unwrap().gates().answers_made_by(u32::MAX)).unwrap();
        assert_eq!(notices.len(), expected, "the absences of all nodes must not be public");
    }
}

#[test]
fn a_post_with_a_key_from_before_a_rollback_is_a_gap() {
    let mut story = Story::new(0);
    let author = OTHERS[0];
    let snapshot = story.world.nodes[author].disk.clone();
    for _ in 0..2 {
        story.world.stop(author);
        story.world.nodes[author].disk = snapshot.clone();
        story.world.start(author);
        story.post(author);
        story.pass(0);
    }
    for node in [EDITOR, GUESTS[0], GUESTS[1]] {
        story.look(node);
    }
    assert_eq!((story.read.len(), story.silent_losses().len()), (3, 0));
}

#[test]
fn a_newcomer_hears_of_a_member_that_never_saw_it_join() {
    let newcomer = 2;
    let mut story = Story::new(0);
    story.world.stop(ANA);
    story.invite(&[newcomer]);
    story.pass(9);
    story.world.start(ANA);
    story.pass(0);
    let exchange = story.world.well(newcomer).unwrap();
    let troubled =
        exchange.gates().troubled_readers(&story.gate, exchange.mail(), UnixSeconds(story.world.second));
    assert!(matches!(troubled[..], [(member, ReaderTrouble::MissedChange, _)] if member == address(ANA)));
}

/// The change that a node has missed may have removed the inviter.
#[test]
fn a_node_that_is_cut_off_joins_only_once_its_owner_forgets_the_gate() {
    let mut story = Story::new(0);
    story.world.stop(ANA);
    story.rotate();
    story.pass(9);
    story.world.start(ANA);
    (0..2).for_each(|_| story.pass(0));
    story.remove(ANA);
    assert!(story.invite(&[ANA]));
    story.post(EDITOR);
    story.pass(0);
    assert!(story.is_cut_off(ANA));
    assert_eq!(story.troubles(), [(ANA, ReaderTrouble::MissedInvitation)]);

    story.forget(ANA);
    story.look(ANA);
    assert_eq!(story.troubles(), []);
    assert!(story.read.contains(&(ANA, story.posts[0].id)));
}

#[test]
fn no_gap_covers_the_weeks_between_two_absences() {
    for is_cut_off in [true, false] {
        let mut story = Story::new(0);
        let holiday = |story: &mut Story| {
            story.world.stop(ANA);
            if is_cut_off {
                story.rotate();
            }
            story.pass(9);
            story.world.start(ANA);
            (0..2).for_each(|_| story.pass(0));
            assert_eq!(story.is_cut_off(ANA), is_cut_off);
            if is_cut_off {
                story.forget(ANA);
            }
            // The laptop is off until the editor has acted.
            story.world.stop(ANA);
            story.remove(ANA);
            assert!(story.invite(&[ANA]));
            story.world.start(ANA);
            (0..2).for_each(|_| story.pass(0));
        };

        holiday(&mut story);
        for _ in 0..3 {
            story.pass(3);
            story.post(EDITOR);
            story.pass(0);
            story.pass(3);
        }
        holiday(&mut story);
        story.look(ANA);
        assert!(story.gaps.iter().any(|(_, gap)| gap.contains(&(story.world.second - 8 * DAY))));
        for post in story.posts.iter().filter(|post| post.reader == ANA) {
            let covering: Vec<_> = story.gaps.iter().filter(|(_, gap)| gap.contains(&post.second)).collect();
            assert!(covering.is_empty(), "{post:?} has arrived, and is in {covering:?}");
        }
    }
}

#[test]
fn the_trace_of_a_forgotten_gate_ends_with_a_return_or_after_a_quarter() {
    for returns in [true, false] {
        let mut story = Story::new(0);
        let has_trace = |story: &Story| {
            let gaps = story.world.well(ANA).unwrap().mail().gaps();
            assert!(gaps.iter().any(|(_, gap)| gap.cause == GapCause::CutOff), "nobody has seen the gap yet");
            gaps.iter().any(|(id, gap)| *id == gap.id(Some(&story.gate)))
        };
        story.world.stop(ANA);
        story.rotate();
        story.pass(9);
        story.world.start(ANA);
        (0..2).for_each(|_| story.pass(0));
        story.forget(ANA);
        story.remove(ANA);
        assert!(has_trace(&story));

        if returns {
            assert!(story.invite(&[ANA]));
            story.pass(0);
            story.forget(ANA);
        } else {
            (0..16).for_each(|_| story.pass(6));
        }
        assert!(!has_trace(&story));
    }
}
