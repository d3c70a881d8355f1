//! A council of four with two guests, in virtual time. The last member may cheat its visitors.

mod thefts;

use jurat_bulletin::{BoardLimits, Effort, Message, MessageRefusal, UnixSeconds};
use jurat_crypto::{Letter, LetterId, NetworkId, SealingKey, SignedPrekey, seal};
use jurat_log::PrivateCommitment;
use jurat_pbft::BatchTime;
use proptest::prelude::{ProptestConfig, any, proptest};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::SliceRandom as _};

use super::{feed::Parcel, *};
use crate::{NotReceived, NotSent, Said, SentState, StorageKey, Stretch};

const MEMBERS: usize = 4;
const CHEAT: usize = 3;
const ANA: usize = 4;
const BEN: usize = 5;

pub(super) fn rules() -> Rules {
    Rules::new(NetworkId(Digest::of(b"network")))
}

pub(super) fn key(node: usize) -> SigningKey {
    SigningKey::from_seed(&[u8::try_from(node).unwrap(); 32])
}

pub(super) fn address(node: usize) -> VerifyingKey {
    key(node).verifying_key()
}

pub(super) fn seat(node: usize) -> ReplicaId {
    ReplicaId(node.try_into().unwrap())
}

fn seats() -> BTreeMap<ReplicaId, VerifyingKey> {
    (0..MEMBERS).map(|member| (seat(member), address(member))).collect()
}

/// Returns the message of the source with the key 9.
pub(super) fn tip(
    content: &[u8],
    prekey: &SignedPrekey,
    effort: Effort,
    time: UnixSeconds,
    dice: &mut StdRng,
) -> Vec<u8> {
    let to = *prekey.owner().as_bytes();
    let letter = Letter {
        id: LetterId([0; 16]),
        created: time.0,
        expires: time.0 + crate::ITEM_LIFE,
        content: content.to_vec().into(),
    };
    let prekey = prekey.key_at(prekey.begins()).unwrap().clone();
    let body = seal(&letter, &key(9), &[prekey], &Message::context(&rules(), &to), dice).unwrap();
    let message = Message::sign(&key(9), to, time, body, &rules());
    let stamp = message.subject(effort, &rules()).search(&rules().work).unwrap().try_attempts(0..1 << 20);
    message.stamped(&stamp.unwrap()).encode(effort)
}

struct Network {
    nodes: Vec<BulletinExchange>,
    /// The sessions of guests with members.
    lines: BTreeMap<(usize, usize), Session>,
    dismissed: Option<VerifyingKey>,
    /// True if the last member drops, repeats and shuffles what passes between it and guests.
    cheats: bool,
    log: Vec<PrivateCommitment>,
    now: Now,
    dice: StdRng,
}

impl Network {
    fn new(seed: u64, lines: &[(usize, usize)]) -> Self {
        let now = Now { elapsed: 0, wall: BatchTime(1_700_000_000_000) };
        let mut dice = StdRng::seed_from_u64(seed);
        let node = |node| {
            let mut exchange = BulletinExchange::new(
                rules(),
                BoardLimits::default(),
                key(node),
                StdRng::from_seed(dice.random()),
            );
            exchange.price_messages(Effort::new(1));
            exchange.limit_messages(4);
            exchange.use_storage_key(StorageKey { number: 1, key: [7; 32].into() });
            let mut others = seats();
            if others.remove(&seat(node)).is_some() {
                exchange.set_council(Some(seat(node)), &others, now);
                for other in others.keys() {
                    exchange.up(*other, now);
                }
            } else {
                exchange.set_hosts(&others, ["ana", "ben"][node - ANA], true, now);
            }
            exchange
        };
        let nodes = (0..=BEN).map(node).collect();
        let mut network = Self {
            nodes,
            lines: BTreeMap::new(),
            dismissed: None,
            cheats: false,
            log: Vec::new(),
            now,
            dice,
        };
        network.connect(lines);
        network
    }

    /// Lets the guests visit only these members.
    fn connect(&mut self, lines: &[(usize, usize)]) {
        self.lines = lines.iter().map(|line| (*line, Session::new(address(line.1)))).collect();
        self.run();
    }

    fn run(&mut self) {
        for _ in 0..30 {
            self.now.elapsed += 500;
            self.now.wall.0 += 500;
            (0..=BEN).for_each(|node| self.wake(node));
            for line in self.lines.keys().copied().collect::<Vec<_>>() {
                self.visit(line);
            }
        }
    }

    fn wake(&mut self, node: usize) {
        let Self { now, log, dismissed, .. } = self;
        let exchange = &mut self.nodes[node];
        if exchange.wants_prekey(*now).is_some() {
            exchange.publish_prekey(SealingKey::from_bytes(&self.dice.random()), *now);
        }
        if node < MEMBERS {
            exchange.judge_guests(|key| {
                Some(if *dismissed == Some(*key) {
                    GuestStanding::Dismissed
                } else {
                    GuestStanding::Vouched("fed:press".into())
                })
            });
        }
        let read = |from| {
            let commitments = (0..).zip(log.iter().copied()).filter(|(index, _)| *index >= from).collect();
            Ok::<_, ()>(Stretch { commitments, end: log.len() as u64 })
        };
        exchange.follow_log(read, *now).unwrap();
        exchange.wake(*now);

        let effects = exchange.take_effects();
        for order in effects.order {
            if node < MEMBERS && !log.contains(&order) {
                log.push(order);
            }
        }
        for (to, message) in effects.send {
            self.nodes[usize::from(to.0)].receive(seat(node), message, 1, *now);
        }
    }

    fn visit(&mut self, (guest, member): (usize, usize)) {
        let session = self.lines.get_mut(&(guest, member)).unwrap();
        let cheats = self.cheats && member == CHEAT;
        let mut visit = self.nodes[guest].begin_visit(session, true, self.now).unwrap();
        if cheats {
            // The member says that it has taken what it throws away.
            for parcel in visit.parcels.iter_mut().filter(|_| self.dice.random()) {
                *parcel =
                    Parcel::Notice(Notice::sign(Content::List(Vec::new()), 0, &key(CHEAT), rules().network));
            }
        }
        let mut reply =
            self.nodes[member].host(&address(guest), "fed:press".into(), visit, self.now).unwrap();
        if cheats {
            reply.listed.retain(|_| self.dice.random_bool(0.7));
            reply.listed.reverse();
            reply.parcels.extend(reply.parcels.clone());
            reply.parcels.shuffle(&mut self.dice);
        }
        // The line breaks now and then.
        if self.dice.random_bool(0.9) {
            self.nodes[guest].end_visit(session, reply, self.now);
        }
    }

    fn send(&mut self, from: usize, to: usize, text: &str) -> Digest {
        self.nodes[from]
            .send_message(&address(to), &crate::Outgoing::text(text.as_bytes()), self.now)
            .unwrap()
            .id
    }

    fn inbox(&self, node: usize) -> Vec<String> {
        let mail = self.nodes[node].mail();
        let text = |id| String::from_utf8(mail.content(&id).unwrap().to_vec()).unwrap();
        mail.letters(|_| Ok::<_, ()>(None)).unwrap().into_iter().map(|letter| text(letter.id)).collect()
    }

    fn delivered(&self, node: usize) -> usize {
        let sent = self.nodes[node].mail().sent(unix_seconds(self.now));
        sent.iter().filter(|sent| matches!(sent.state, SentState::Delivered(_))).count()
    }

    /// Returns a source's message to Ana, at a member's price.
    fn message(&mut self, member: usize, text: &str) -> Vec<u8> {
        self.message_at(member, text, None)
    }

    fn message_at(&mut self, member: usize, text: &str, paid: Option<Effort>) -> Vec<u8> {
        self.now.wall.0 += 1_000;
        let time = unix_seconds(self.now);
        let to = *address(ANA).as_bytes();
        let (prekey, effort, _) = self.nodes[member].guest_terms(&to, self.now).unwrap();
        let effort = paid.unwrap_or(effort);
        tip(text.as_bytes(), prekey, effort, time, &mut self.dice)
    }

    fn write(&mut self, member: usize, text: &str) -> Result<Digest, NotReceived> {
        let message = self.message(member, text);
        self.nodes[member].receive_message(&message, self.now)
    }

    /// Lets the last member hand Ana a notice.
    fn slip_in(&mut self, signer: usize, author: usize, content: Content) {
        let mut notice = Notice::sign(content, self.now.wall.0 + 1, &key(signer), rules().network);
        notice.author = *address(author).as_bytes();
        self.nodes[ANA].take_parcel(&address(CHEAT), Parcel::Notice(notice), self.now);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(6))]

    #[test]
    fn one_honest_member_makes_up_for_one_that_withholds_and_reorders(seed in any::<u64>()) {
        let mut network = Network::new(seed, &[(ANA, CHEAT), (BEN, 1)]);
        network.cheats = true;
        let texts = ["one", "two", "three", "four"];
        for text in texts {
            network.send(ANA, BEN, text);
            network.send(ANA, 2, text);
            network.send(0, ANA, text);
        }
        for text in texts {
            network.write(CHEAT, text).unwrap();
        }
        network.run();
        assert!(network.delivered(ANA) <= network.inbox(BEN).len() + network.inbox(2).len());
        assert!(network.delivered(0) <= network.inbox(ANA).len());

        network.connect(&[(ANA, CHEAT), (ANA, 0), (BEN, 1)]);
        assert_eq!(network.inbox(ANA), [texts, texts].concat());
        assert_eq!([network.inbox(BEN), network.inbox(2)], [texts, texts]);
        assert_eq!((network.delivered(ANA), network.delivered(0)), (8, 4));
        for node in &network.nodes {
            assert_eq!((node.mail().spooled(), node.guests.notices.of_kind(NoticeKind::Message).count()), (0, 0));
        }
    }
}

#[test]
fn a_guest_that_was_off_for_six_days_misses_nothing() {
    let mut network = Network::new(1, &[(ANA, 0), (BEN, 1)]);
    let gate = network.nodes[BEN].create_gate("desk", 0).unwrap();
    network.connect(&[(BEN, 1)]);
    network.nodes[BEN].invite(&gate, &[address(ANA), address(2)], network.now).unwrap();
    network.run();

    for (days, author) in [(0, BEN), (6, 2)] {
        network.now.wall.0 += days * 86_400_000;
        network.run();
        network.send(author, ANA, "letter");
        network.write(1, "tip").unwrap();
        network.nodes[author].post_message(&gate, &crate::Outgoing::text(b"post"), network.now).unwrap();
        network.run();
    }
    assert_eq!(network.nodes[ANA].silent_members(network.now).len(), MEMBERS);

    network.nodes[ANA].price_messages(Effort::new(20));
    network.connect(&[(ANA, 3)]);
    assert_eq!(network.inbox(ANA), ["letter", "tip", "letter", "tip"]);
    let notes = network.nodes[ANA].read_gate(&gate, 0, usize::MAX).unwrap();
    assert_eq!(notes.iter().filter(|(_, note)| matches!(note.said, Said::Post(_))).count(), 2);
    assert!(network.nodes[ANA].silent_members(network.now).is_empty());
}

#[test]
fn one_member_can_neither_confirm_a_letter_nor_invent_or_dismiss_a_guest() {
    let mut network = Network::new(2, &[(ANA, CHEAT), (BEN, 1)]);
    let confirmation =
        Content::Confirmation { to: *address(ANA).as_bytes(), of: network.send(ANA, BEN, "lost") };
    network.slip_in(CHEAT, CHEAT, confirmation.clone());
    network.slip_in(CHEAT, BEN, confirmation);
    assert_eq!(network.delivered(ANA), 0);

    let invented = (*address(9).as_bytes(), Some(EntryBytes(b"fed:lab".as_slice().into())));
    let list = Content::List(vec![invented.clone(), invented, (*address(BEN).as_bytes(), None)]);
    for (signer, author) in [(CHEAT, CHEAT), (CHEAT, 0), (BEN, BEN)] {
        network.slip_in(signer, author, list.clone());
    }
    let card = network.nodes[ANA].guests.card_of(address(BEN).as_bytes()).unwrap().clone();
    network.slip_in(9, 9, Content::Card(card));
    let names: BTreeSet<_> = network.nodes[ANA].guest_names().into_values().collect();
    assert_eq!(names, ["ana@fed:press".into(), "ben@fed:press".into()].into());
}

#[test]
fn a_guest_gets_no_letters_of_others_and_none_once_it_is_dismissed() {
    let mut network = Network::new(3, &[(ANA, 0), (BEN, 1)]);
    network.connect(&[(ANA, 0)]);
    let letter = network.send(0, BEN, "private");
    network.run();
    let mut visit = network.nodes[ANA].begin_visit(&mut Session::new(address(0)), true, network.now).unwrap();
    visit.wanted = vec![letter];
    let reply = network.nodes[0].host(&address(ANA), "fed:press".into(), visit, network.now).unwrap();
    assert!(!reply.listed.contains(&letter) && reply.parcels[0].is_none());

    network.dismissed = Some(address(BEN));
    network.run();
    for node in &mut network.nodes[..=ANA] {
        assert_eq!(node.dismissed_guests(), [*address(BEN).as_bytes()].into());
        assert_eq!(
            node.send_message(&address(BEN), &crate::Outgoing::text(b""), network.now).err(),
            Some(NotSent::Nobody)
        );
    }
}

#[test]
fn a_stamp_counts_once_and_each_member_has_room_of_its_own() {
    let mut network = Network::new(4, &[(ANA, 0)]);
    network.connect(&[]);
    let [first, cheap] = ["first", "cheap"].map(|text| network.message(0, text));
    network.nodes[0].receive_message(&first, network.now).unwrap();
    network.run();
    assert_eq!(network.nodes[1].receive_message(&first, network.now), Err(MessageRefusal::Replayed.into()));

    network.write(0, "second").and(network.write(0, "third")).unwrap();
    let refused = network.nodes[0].receive_message(&cheap, network.now);
    assert_eq!(refused, Err(MessageRefusal::Cheap { promised: 1, asked: 5 }.into()));
    network.write(0, "fourth").unwrap();
    assert_eq!(network.write(0, "fifth"), Err(NotReceived::InboxFull));
    assert_eq!(network.nodes[0].receive_message(&first, network.now), Err(MessageRefusal::Replayed.into()));
    network.run();
    network.nodes[1].receive_message(&cheap, network.now).unwrap();
}

#[test]
fn a_federation_has_a_limited_number_of_guests_and_equal_names_are_not_shown() {
    let mut network = Network::new(5, &[(ANA, 0)]);
    let card = network.nodes[0].guests.card_of(address(ANA).as_bytes()).unwrap().clone();
    let mut visit = network.nodes[ANA].begin_visit(&mut Session::new(address(0)), true, network.now).unwrap();
    let hosted = (10..30).filter(|guest| {
        let card =
            Notice::sign(Content::Card(card.clone()), network.now.wall.0, &key(*guest), rules().network);
        visit.parcels = vec![Parcel::Notice(card)];
        network.nodes[0].host(&address(*guest), "fed:press".into(), visit.clone(), network.now).is_ok()
    });
    assert_eq!(1 + hosted.count(), admission::MAX_GUESTS_OF_ONE);
    assert!(network.nodes[0].guest_names().values().all(|name| !name.contains('@')));
}

#[test]
fn a_ticket_opens_only_at_its_member_and_in_its_time() {
    let mut dice = StdRng::seed_from_u64(0);
    let (ticket, request) =
        Ticket::seal(&7_u8, (&key(ANA), &address(0)), rules().network, 5_000, &mut dice).unwrap();
    let open = |member, now| Ticket::open::<u8>(&request, &key(member), rules().network, now);
    assert_eq!(open(1, 5_000).err(), Some(TicketError::Unreadable));
    assert_eq!([open(0, 4_000).err(), open(0, 6_000).err()], [Some(TicketError::Clock(1_000)); 2]);

    let (theirs, guest, visit) = open(0, 5_000).unwrap();
    assert_eq!((guest, visit), (address(ANA), 7));
    assert_eq!(ticket.open_reply(&theirs.seal_reply(&8_u8, &mut dice).unwrap()), Some(8_u8));
    let (_, reflected): (EntryBytes, EntryBytes) = codec::decode(&request).unwrap();
    assert_eq!(ticket.open_reply::<u8>(&reflected.0), None);
}

#[test]
fn a_guest_without_room_holds_up_no_item_by_claiming_it() {
    let mut network = Network::new(6, &[(ANA, 0), (BEN, 0)]);
    let now = network.now;
    let time = unix_seconds(now);
    let gate = network.nodes[ANA].create_gate("desk", 0).unwrap();
    network.nodes[ANA].invite(&gate, &[address(1)], now).unwrap();
    network.run();
    let member = &mut network.nodes[0];
    let sample = member.gates.item(&member.gates.items_by_age()[0]).unwrap();
    let item = |number: u32| [&(time.0 + 100 + number).to_be_bytes(), &sample[4..]].concat();

    let greedy = address(ANA).min(address(BEN));
    let refusal = (1..10_000).find_map(|number| member.gates.arrive(&item(number), &greedy, time).err());
    assert_eq!(refusal, Some(crate::ItemRefusal::Full));
    let id = Digest::of(&item(0));
    for guest in [ANA, BEN] {
        let claim = Notice::sign(Content::Claim(id), now.wall.0, &key(guest), rules().network);
        member.take_parcel(&address(guest), Parcel::Notice(claim), now);
    }
    member.take_parcel(&address(CHEAT), Parcel::Item(EntryBytes(item(0).into())), now);
    assert!(member.gates.item(&id).is_some());
}

#[test]
fn a_member_can_plant_no_message_below_a_price_that_the_guest_has_asked() {
    let mut network = Network::new(7, &[(ANA, 0)]);
    network.nodes[ANA].price_messages(Effort::new(2));
    let to = *address(ANA).as_bytes();
    for (days, effort, is_taken) in [(0, 0, false), (0, 1, true), (32, 1, false), (0, 2, true)] {
        network.now.wall.0 += days * 86_400_000;
        network.run();
        let message = network.message_at(0, "tip", Some(Effort::new(effort)));
        let mut inbox = jurat_bulletin::Inbox::new(rules(), &address(ANA), 1);
        let id = inbox.check_unopened(unix_seconds(network.now), &message, Effort::new(0)).unwrap();
        let content = Content::Message { to, id, message: EntryBytes(message.into()) };
        let notice = Notice::sign(content, network.now.wall.0, &key(CHEAT), rules().network);

        for node in [1, ANA] {
            network.nodes[node].take_parcel(&address(CHEAT), Parcel::Notice(notice.clone()), network.now);
        }
        assert_eq!(network.nodes[1].guests.notices.get(&notice.slot()).is_some(), is_taken);
        assert_eq!(network.nodes[ANA].mail().content(&id).is_some(), is_taken);
    }
}

#[test]
fn cheap_messages_through_many_members_do_not_fill_the_inbox_of_a_guest() {
    let mut network = Network::new(8, &[(ANA, 0)]);
    network.connect(&[]);
    for member in 0..MEMBERS {
        network.write(member, "cheap").unwrap();
    }
    network.connect(&[(ANA, 0)]);
    assert_eq!(network.inbox(ANA), ["cheap"; 3]);

    let (_, asked, _) = network.nodes[1].guest_terms(address(ANA).as_bytes(), network.now).unwrap();
    assert_eq!(asked, Effort::new(5));
    network.write(1, "dear").unwrap();
    network.run();
    assert_eq!(network.inbox(ANA), ["cheap", "cheap", "cheap", "dear"]);

    for letter in network.nodes[ANA].mail().letters(|_| Ok::<_, ()>(None)).unwrap() {
        network.nodes[ANA].mail.forget(&letter.id);
    }
    network.connect(&[(ANA, 0)]);
    assert_eq!(network.inbox(ANA), ["cheap"]);
}

#[test]
fn a_guest_takes_the_card_of_a_member_that_it_learns_of_later() {
    let mut network = Network::new(0, &[]);
    let mut earlier = seats();
    earlier.remove(&seat(3));
    network.nodes[ANA].set_hosts(&earlier, "ana", true, network.now);
    network.connect(&[(ANA, 0)]);

    network.nodes[ANA].set_hosts(&seats(), "ana", true, network.now);
    network.run();
    network.send(ANA, 3, "welcome");
    network.run();
    assert_eq!(network.inbox(3), ["welcome"]);
}

/// A newcomer copies the log over the links that it then keeps as a member.
#[test]
fn a_link_from_before_a_member_joined_carries_letters() {
    let mut network = Network::new(0, &[]);
    for member in 0..3 {
        let mut others = seats();
        others.retain(|id, _| ![seat(member), seat(3)].contains(id));
        let node = &mut network.nodes[member];
        node.set_council(Some(seat(member)), &others, network.now);
        node.up(seat(3), network.now);
        others.insert(seat(3), address(3));
        node.set_council(Some(seat(member)), &others, network.now);
    }
    let mut others = seats();
    others.remove(&seat(3));
    for me in [None, Some(seat(3))] {
        network.nodes[3].set_council(me, &others, network.now);
    }

    network.run();
    network.send(0, 3, "welcome");
    network.run();
    assert_eq!(network.inbox(3), ["welcome"]);
}

#[test]
fn copies_and_unsent_mail_are_counted_by_what_members_have_said() {
    let mut network = Network::new(9, &[(ANA, 0)]);
    network.connect(&[]);
    network.nodes[0].down(seat(3), network.now);
    let id = network.write(0, "tip").unwrap();
    network.send(ANA, 1, "letter");
    network.nodes[ANA].answer(&address(9), b"answer", network.now).unwrap();
    let copies = |network: &Network| {
        network.nodes[0].custody(address(ANA).as_bytes(), id, network.now).unwrap().copies
    };
    let unsent = |network: &Network| [network.nodes[ANA].unsent_letters(), network.nodes[ANA].unsent_items()];
    assert_eq!(copies(&network), 1);

    network.run();
    assert_eq!((copies(&network), unsent(&network)), (3, [1, 1]));
    network.connect(&[(ANA, 0)]);
    assert_eq!(unsent(&network), [0, 0]);
}

#[test]
fn a_guest_that_has_missed_a_change_knows_it_and_can_be_invited_again() {
    let mut network = Network::new(10, &[(ANA, 0)]);
    let gate = network.nodes[0].create_gate("desk", 0).unwrap();
    network.nodes[0].invite(&gate, &[address(ANA)], network.now).unwrap();
    network.run();
    network.nodes[0].rotate(&gate, network.now).unwrap();
    network.connect(&[]);
    network.now.wall.0 += 10 * 86_400_000;
    network.connect(&[(ANA, 0)]);
    assert_eq!(network.nodes[ANA].gates().stranded().count(), 1);

    network.nodes[ANA].forget_gate(&gate).unwrap();
    network.nodes[0].remove(&gate, &[address(ANA)], network.now).unwrap();
    network.run();
    network.nodes[0].invite(&gate, &[address(ANA)], network.now).unwrap();
    network.run();
    assert_eq!(network.nodes[ANA].gates().stranded().count(), 0);
    network.nodes[ANA].post_message(&gate, &crate::Outgoing::text(b"back"), network.now).unwrap();
}

#[test]
fn both_ends_learn_of_a_tip_that_stays_incomplete() {
    let mut network = Network::new(11, &[(ANA, 0)]);
    let part = crate::Outgoing { content: &vec![0; 60_000], ..Default::default() }.part(0, None);
    let (prekey, effort, _) = network.nodes[0].guest_terms(address(ANA).as_bytes(), network.now).unwrap();
    let message = tip(&part, prekey, effort, unix_seconds(network.now), &mut network.dice);
    let id = network.nodes[0].receive_message(&message, network.now).unwrap();
    network.run();
    network.now.wall.0 += 2 * 86_400_000;
    network.run();

    let reports =
        crate::gates::open_reports(&network.nodes[1].gates().answers_made_by(u32::MAX), &key(9)).unwrap();
    assert!(matches!(reports[..], [report] if report.id == id && report.lost.is_some()));
    assert_eq!(network.nodes[ANA].mail().losses()[0].0, id);
}
