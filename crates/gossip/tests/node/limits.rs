//! A node delivers everything up to its documented limits, and refuses the rest at once.

use jurat_bulletin::{BoardLimits, Effort, MAX_CONTENT_BYTES, MAX_SIGNED_TEXT_BYTES, Topic};
use jurat_crypto::{CodeSize, Digest, SigningKey, TapeHash, has_sealed_shape};
use jurat_gossip::{
    Carry, Node, NodeSettings, PublishError, SendError,
    node::{
        MAX_HOPS, MAX_KNOWN_NODES, MAX_OUTGOING, MAX_REMEMBERED_MESSAGES, MAX_UNSTAMPED,
        MAX_WAITING_MESSAGES, MAX_WANTED_TOPICS, MESSAGE_SECONDS,
    },
};
use rand::{SeedableRng as _, rngs::StdRng};

use super::{
    company, row,
    world::{World, id, lobby},
};

#[test]
fn posts_of_every_price_arrive_live_and_after_an_absence() {
    let mut world = company(1, 3);
    world.kill(2);
    for length in [8_092, 8_093, 20_000, MAX_SIGNED_TEXT_BYTES] {
        world.say(0, &"a".repeat(length));
    }
    world.until(5, "the posts", |world| world.told(1).posts.len() == 4);
    world.run(200_000);
    world.start(2);
    world.until(5, "the missed posts", |world| world.told(2).posts.len() == 4);
}

#[test]
fn a_late_node_gets_a_full_topic() {
    let mut world = World::new(2, 2, |_, settings| settings.rules.work.bulletins = Effort::new(0));
    world.kill(1);
    let posts = BoardLimits::default().per_topic;
    for number in 0..posts {
        world.say(0, &number.to_string());
        world.until(5, "the stamp", |world| world.with(0, |node| node.unstamped() == 0));
    }
    world.run(200_000);
    world.start(1);
    world.until(30, "all posts", |world| world.told(1).posts.len() == posts);
}

/// Fills a board that has the default limits with posts of one length. Checks that a late node gets them all, also
/// from its disk, and that no other fits. Returns their number.
fn fill_and_catch_up(length: usize) -> usize {
    const BEACON_BYTES: usize = 1_024;

    let mut world = World::new(12, 2, |_, settings| {
        settings.rules.work.bulletins = Effort::new(0);
        settings.rules.work.function = TapeHash::V1(CodeSize::new(1).unwrap()).into();
    });
    world.kill(1);
    let topics: Vec<_> = (0..32).map(|number| Topic::new(vec![number]).id()).collect();
    let publish = |node: &mut Node, number: usize| {
        let mut content = vec![0; length];
        content[..8].copy_from_slice(&(number as u64).to_be_bytes());
        node.publish_unsigned(topics[number % topics.len()], content).unwrap();
    };
    let held = |node: &mut Node| -> usize {
        let ours = node.board().list(None, usize::MAX).filter(|(topic, _)| topics.contains(topic));
        ours.map(|(_, count)| count).sum()
    };
    // The late node's beacon takes the last place.
    let has_room = |node: &mut Node| {
        node.board().len() + 1 < BoardLimits::default().bulletins
            && node.board().has_capacity(length + BEACON_BYTES)
    };

    let mut posts = 0;
    while world.with(0, has_room) {
        world.with(0, |node| publish(node, posts));
        world.until(5, "the stamp", |world| world.with(0, |node| node.unstamped() == 0));
        posts += 1;
    }
    world.start(1);
    world.until(120, "all posts", |world| world.with(1, held) == posts);
    world.kill(1);
    world.start(1);
    assert_eq!(world.with(1, held), posts);

    world.with(0, |node| publish(node, posts));
    world.run(5_000);
    assert!(world.with(0, |node| node.unstamped() > 0 && node.board().refused().contains_key("full")));
    assert_eq!(world.with(0, held), posts);
    posts
}

#[test]
fn a_late_node_gets_the_maximum_number_of_bulletins() {
    // The other two are the nodes' beacons.
    assert_eq!(fill_and_catch_up(8), 65_536 - 2);
}

#[test]
fn a_late_node_gets_the_maximum_number_of_bytes() {
    // The beacons leave too little for the last post.
    assert_eq!(fill_and_catch_up(MAX_CONTENT_BYTES), (256 << 20) / MAX_CONTENT_BYTES - 1);
}

#[test]
fn a_post_that_was_written_offline_reaches_a_busy_topic() {
    let mut world = World::new(3, 2, |_, settings| settings.limits.per_topic = 100);
    world.kill(1);
    (0..90).for_each(|number| world.say(0, &number.to_string()));
    world.run(30_000);
    world.kill(0);
    world.start(1);
    world.say(1, "cheap");
    world.run(1_000);
    world.start(0);
    world.until(30, "both boards", |world| {
        world.told(0).posts == ["cheap"] && world.told(1).posts.len() == 90
    });
}

#[test]
fn a_full_queue_of_posts_outlasts_a_full_topic() {
    let mut world = World::new(4, 2, |_, settings| {
        settings.rules.work.bulletins = Effort::new(0);
        settings.rules.bulletin_life = 20;
        settings.limits.per_topic = 1_000;
    });
    world.run(5_000);
    (0..MAX_UNSTAMPED).for_each(|number| world.say(0, &number.to_string()));
    assert_eq!(world.with(0, |node| node.publish(&lobby(), b"more")), Err(PublishError::Busy));
    world.until(120, "all posts", |world| world.told(1).posts.len() == MAX_UNSTAMPED);
    assert!(world.with(0, |node| node.board().refused().contains_key("full")));
}

#[test]
fn content_that_the_board_can_never_hold_is_refused_at_once() {
    let mut world = World::new(5, 1, |_, settings| settings.limits.bytes = 5_000);
    let refused = world.with(0, |node| node.publish(&lobby(), &[0; 4_901]));
    assert_eq!(refused, Err(PublishError::TooLong { most: 4_900, actual: 4_901 }));

    let sealed = (0..5_000).map(|length| vec![1; length]).find(|bytes| has_sealed_shape(bytes)).unwrap();
    let refused = world.with(0, |node| node.publish_unsigned(lobby().id(), sealed));
    assert!(matches!(refused, Err(PublishError::TooLong { most: 0, .. })));
}

#[test]
fn posts_arrive_on_both_sides_of_the_limit_on_wanted_topics() {
    let mut world = World::new(6, 2, |_, settings| settings.carry = Carry::Subscribed);
    let topic = |number: usize| Topic::new(number.to_be_bytes().into());
    let few = MAX_WANTED_TOPICS - 5;
    (0..few).for_each(|number| world.with(1, |node| node.subscribe(&topic(number))));
    for added in 0..7 {
        world.with(1, |node| node.subscribe(&topic(few + added)));
        world.run(3_000);
        world.with(0, |node| node.publish(&topic(few + added), b"hello")).unwrap();
        world.until(5, "the post", |world| world.told(1).posts.len() > added);
    }
}

#[test]
fn a_message_crosses_the_maximum_number_of_links_and_no_more() {
    let last = usize::from(MAX_HOPS);
    let mut world = World::new(7, last + 2, row);
    for machine in 0..=last {
        let hops = &mut world.told(machine).hops;
        hops.extend([last, last + 1].map(|far| (id(far), id(machine + 1))));
        hops.insert(id(0), id(machine.saturating_sub(1)));
    }
    world.until(600, "all beacons", |world| world.with(0, |node| node.known_nodes().count() > last));

    let [near, _] = [last, last + 1].map(|far| world.with(0, |node| node.send(&id(far), b"hello")).unwrap());
    world.run(10_000);
    assert_eq!(world.told(0).arrived, [near]);
    assert_eq!(world.with(last, |node| node.counts().stranded_messages), 1);
}

#[test]
fn a_full_outbox_reaches_a_slow_recipient() {
    let mut world = company(8, 2);
    world.run(1_000);
    for _ in 0..MAX_OUTGOING {
        world.with(0, |node| node.send(&id(1), b"hello")).unwrap();
    }
    assert_eq!(world.with(0, |node| node.send(&id(1), b"hello")), Err(SendError::Full));

    // The recipient's application gets no turn while more messages arrive than may wait for it.
    let mut now = world.moment();
    for _ in 0..2 {
        for _ in 0..MAX_UNSTAMPED {
            for (_, message) in world.with(0, |node| node.process(&mut (), now)).send {
                world.with(1, |node| node.receive(id(0), message, 100, now));
            }
        }
        world.now += 30_000;
        now = world.moment();
    }
    world.run(10);
    assert!((1..=MAX_WAITING_MESSAGES).contains(&world.told(1).messages.len()));

    world.until(3_600, "all confirmations", |world| world.told(0).arrived.len() == MAX_OUTGOING);
    assert_eq!(world.told(1).messages.len(), MAX_OUTGOING);
}

#[test]
fn more_messages_arrive_than_a_node_remembers() {
    let mut world = company(9, 2);
    world.run(1_000);
    let before = world.records(1);
    let recipient = id(1);
    for _ in 0..=MAX_REMEMBERED_MESSAGES / 64 {
        for _ in 0..64 {
            world.with(0, |node| node.send(&recipient, b"hello")).unwrap();
        }
        world.run(1_000);
    }
    assert_eq!(world.told(1).messages.len(), MAX_REMEMBERED_MESSAGES + 64);
    assert_eq!(world.records(1) - before, MAX_REMEMBERED_MESSAGES);
}

#[test]
fn a_message_waits_for_a_week_and_no_longer() {
    for (seconds, arrived) in [(MESSAGE_SECONDS - 60, 1), (MESSAGE_SECONDS + 60, 0)] {
        let mut world = company(10, 2);
        world.run(1_000);
        world.kill(1);
        world.with(0, |node| node.send(&id(1), b"hello")).unwrap();
        world.run(1_000);
        world.now += u64::from(seconds) * 1_000;
        world.start(1);
        world.run(120_000);
        assert_eq!(world.told(0).arrived.len(), arrived);
        assert_eq!(world.with(0, |node| node.counts().expired_messages), 1 - arrived as u64);
    }
}

#[test]
fn a_newcomer_enters_a_full_address_book() {
    let mut world = company(11, 1);
    let now = world.moment();
    world.with(0, |node| {
        for number in 0..=MAX_KNOWN_NODES as u64 {
            let key = SigningKey::from_seed(Digest::of(&number.to_be_bytes()).as_bytes());
            let settings = NodeSettings::new(key, *node.rules());
            let mut other = Node::new(settings, [], Box::new(StdRng::seed_from_u64(number)), now);
            other.up(node.id(), None, now);
            node.up(other.id(), None, now);
            let (_, greeting) = other.process(&mut (), now).send.remove(0);
            node.receive(other.id(), greeting, 100, now);
            assert!(node.send(&other.id(), b"welcome").is_ok());
            node.down(other.id(), now);
        }
        assert_eq!(node.known_nodes().count(), MAX_KNOWN_NODES);
    });
}
