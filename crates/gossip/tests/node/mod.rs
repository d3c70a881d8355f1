//! Several nodes in virtual time: they find each other, lose messages, stop and come back.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod limits;
mod world;

use jurat_bulletin::Topic;
use jurat_gossip::{ActionCode, Carry, Company, Node, PublishError, SendError, ViewSize};
use world::{World, address, id, lobby};

fn as_they_are(_: usize, _: &mut jurat_gossip::NodeSettings) {}

/// Creates nodes that all have links to each other.
fn company(seed: u64, machines: usize) -> World {
    let mut world = World::new(seed, machines, as_they_are);
    world.until(120, "a link between any two nodes", |world| {
        (0..machines).all(|machine| world.neighbours(machine).len() == machines - 1)
    });
    world
}

fn sorted(texts: &[String]) -> Vec<String> {
    let mut sorted = texts.to_vec();
    sorted.sort();
    sorted
}

#[test]
fn nodes_that_know_one_address_find_all_others() {
    company(1, 8);
}

#[test]
fn everybody_hears_every_post_of_the_others_once_though_messages_get_lost_and_overtake_each_other() {
    for (seed, view) in [(1, ViewSize::FullMesh), (2, ViewSize::Partial)] {
        let change: fn(usize, &mut jurat_gossip::NodeSettings) = match view {
            ViewSize::FullMesh => as_they_are,
            ViewSize::Partial => |_, settings| settings.view = ViewSize::Partial,
        };
        let mut world = World::new(seed, 10, change);
        world.loss = 20;
        world.run(30_000);
        for round in 0..5 {
            for machine in 0..10 {
                world.say(machine, &format!("{round} of {machine}"));
            }
            world.run(1_000);
        }
        let heard = |machine: usize| -> Vec<String> {
            let others = (0..10).filter(|other| *other != machine);
            let mut texts: Vec<_> =
                others.flat_map(|other| (0..5).map(move |round| format!("{round} of {other}"))).collect();
            texts.sort();
            texts
        };
        world.until(600, "everything everywhere", |world| {
            (0..10).all(|machine| world.told(machine).posts.len() >= 45)
        });
        world.run(60_000);
        for machine in 0..10 {
            assert_eq!(sorted(&world.told(machine).posts), heard(machine), "seed {seed}, machine {machine}");
        }
    }
}

#[test]
fn a_node_that_was_off_gets_what_it_missed_and_nothing_again() {
    let mut world = company(4, 4);
    world.say(0, "before");
    world.until(10, "the first post", |world| world.told(3).posts == ["before"]);
    world.kill(3);
    for text in ["one", "two", "three"] {
        world.say(1, text);
        world.run(600_000);
    }
    world.start(3);
    world.until(60, "what was missed", |world| world.told(3).posts.len() == 4);
    world.run(60_000);
    assert_eq!(sorted(&world.told(3).posts), ["before", "one", "three", "two"]);
    // An application that keeps its state in memory asks for everything again, its own posts included.
    assert_eq!(sorted(&world.told(1).own), ["one", "three", "two"]);
    world.change = |_, settings| settings.replay = true;
    world.kill(1);
    *world.told(1) = world::Told::default();
    world.start(1);
    world.run(1_000);
    assert_eq!(
        (sorted(&world.told(1).own).len(), world.told(1).posts.clone()),
        (3, vec!["before".to_owned()])
    );
}

#[test]
fn a_node_that_dies_at_any_moment_shows_each_post_at_least_once() {
    let mut world = company(5, 3);
    for round in 0..40 {
        world.say(1, &format!("post {round}"));
        // Each round is a little later in the life of a post.
        world.run(round * 3);
        world.kill(2);
        world.start(2);
        world.run(1_000);
    }
    world.until(60, "all posts", |world| {
        (0..40).all(|round| world.told(2).posts.contains(&format!("post {round}")))
    });
    assert!(world.told(2).posts.len() < 50, "only those twice that a crash cut off");
}

#[test]
fn a_node_that_withholds_everything_keeps_nothing_from_others() {
    let mut world = company(6, 5);
    // This node is the one that all others know from the start.
    world.withhold(0);
    for machine in 1..5 {
        world.say(machine, &format!("of {machine}"));
    }
    world.until(60, "three posts of others each", |world| {
        (1..5).all(|machine| world.told(machine).posts.len() == 3)
    });
}

#[test]
fn a_message_waits_for_its_reader_though_its_author_restarts_in_between() {
    let mut world = company(7, 3);
    world.kill(2);
    let sent: Vec<_> =
        ["one", "two"].map(|text| world.with(0, |node| node.send(&id(2), text.as_bytes()).unwrap())).into();
    world.run(5_000);
    world.kill(0);
    // Three days.
    world.run(3 * 86_400_000);
    world.start(0);
    world.run(5_000);
    world.start(2);
    world.until(120, "both messages, and their answers", |world| {
        world.told(2).messages.len() == 2 && world.told(0).arrived.len() == 2
    });
    world.run(120_000);
    assert_eq!(sorted(&world.told(2).messages), ["one", "two"]);
    assert_eq!(world.told(0).arrived.len(), 2);
    assert!(sent.iter().all(|id| world.told(0).arrived.contains(id)));
    assert_eq!(world.with(0, |node| node.undelivered()), 0);
    assert_eq!(world.told(1).messages.len(), 0);
}

#[test]
fn messages_arrive_once_though_half_of_everything_is_lost() {
    let mut world = company(8, 2);
    world.run(1_000);
    world.loss = 50;
    for number in 0..10 {
        world.with(0, |node| node.send(&id(1), format!("{number}").as_bytes()).unwrap());
    }
    world.until(1_800, "ten answers", |world| world.told(0).arrived.len() == 10);
    assert_eq!(sorted(&world.told(1).messages), (0..10).map(|number| number.to_string()).collect::<Vec<_>>());
}

/// Friends in a row, each of whom knows the one before.
fn row(machine: usize, settings: &mut jurat_gossip::NodeSettings) {
    settings.company = Company::Seeds;
    settings.view = ViewSize::Partial;
    settings.seeds = machine.checked_sub(1).map(address).into_iter().collect();
}

#[test]
fn a_message_goes_from_friend_to_friend_as_the_application_says_and_the_answer_comes_back() {
    let mut world = World::new(9, 4, row);
    world.until(60, "links in a row, and beacons from end to end", |world| {
        world.neighbours(1).len() == 2 && world.with(0, |node| node.known_nodes().any(|node| *node == id(3)))
    });
    let letter = world.with(0, |node| node.send(&id(3), b"hello").unwrap());
    world.run(60_000);
    assert_eq!(world.told(3).messages.len(), 0, "nobody knows the way");
    for machine in 0..4 {
        for other in (0..4).filter(|other| *other != machine) {
            let next = if other > machine { machine + 1 } else { machine - 1 };
            world.told(machine).hops.insert(id(other), id(next));
        }
    }
    world.until(120, "the answer", |world| world.told(0).arrived == [letter]);
    assert_eq!(world.told(3).messages, ["hello"]);
    assert!((0..4).all(|machine| world.neighbours(machine).len() <= 2), "nobody called strangers");
}

#[test]
fn a_loop_in_the_routes_ends() {
    let mut world = World::new(10, 4, row);
    world.until(60, "beacons", |world| world.with(0, |node| node.known_nodes().any(|node| *node == id(3))));
    for (here, there) in [(0, 1), (1, 0)] {
        world.told(here).hops.insert(id(3), id(there));
    }
    world.with(0, |node| node.send(&id(3), b"round and round").unwrap());
    world.run(60_000);
    let stranded = world.with(0, |node| node.counts().stranded_messages)
        + world.with(1, |node| node.counts().stranded_messages);
    assert!((1..=3).contains(&stranded), "{stranded}: one for each attempt");
}

#[test]
fn a_node_that_carries_little_is_sent_what_it_wants_and_no_more() {
    let mut world = World::new(11, 3, |machine, settings| {
        if machine == 2 {
            settings.carry = Carry::Subscribed;
        }
    });
    world.run(30_000);
    let before = world.bodies.get(&2).copied().unwrap_or(0);
    let noise = Topic::new(b"noise".to_vec());
    for number in 0..20 {
        world.with(1, |node| node.publish(&noise, format!("{number}").as_bytes()).unwrap());
    }
    world.say(1, "hello");
    world.run(30_000);
    assert_eq!(world.told(2).posts, ["hello"]);
    assert_eq!(world.with(2, |node| node.board().query(&noise.id(), None, 100).count()), 0);
    assert_eq!(world.with(0, |node| node.board().query(&noise.id(), None, 100).count()), 20);
    assert_eq!(world.bodies[&2] - before, 1);
    // From now on the node wants the topic, and gets the posts that are there.
    world.with(2, |node| node.subscribe(&noise));
    world.until(600, "what was posted before", |world| {
        world.with(2, |node| node.board().query(&noise.id(), None, 100).count()) == 20
    });
}

#[test]
fn a_new_delivery_code_leaves_the_old_topic_behind() {
    let mut world = company(12, 2);
    world.run(5_000);
    let old = world.with(0, |node| node.topic_of(&id(1)).unwrap());
    world.with(0, |node| node.publish(&old, b"first").unwrap());
    world.until(10, "a post to one node", |world| world.told(1).posts == ["first"]);
    world.with(1, Node::renew_delivery_code);
    world.run(5_000);
    world.with(0, |node| node.publish(&old, b"second").unwrap());
    let new = world.with(0, |node| node.topic_of(&id(1)).unwrap());
    assert_ne!(old, new);
    world.with(0, |node| node.publish(&new, b"third").unwrap());
    world.run(10_000);
    assert_eq!(world.told(1).posts, ["first", "third"]);
    // The topic is the same after a restart.
    let code = world.with(1, |node| node.own_topic());
    world.kill(1);
    world.start(1);
    assert_eq!(world.with(1, |node| node.own_topic()), code);
}

#[test]
fn actions_reach_neighbours_and_nobody_else() {
    let mut world = company(13, 3);
    assert!(world.with(0, |node| node.act(&id(1), ActionCode(7), b"do")));
    world.run(1_000);
    assert_eq!((world.told(1).actions.clone(), world.told(2).actions.len()), (vec![b"do".to_vec()], 0));
    world.cut(0, 1);
    assert!(!world.with(0, |node| node.act(&id(1), ActionCode(7), b"do")));
    assert!(!world.with(0, |node| node.act(
        &id(2),
        ActionCode(7),
        &vec![0; jurat_gossip::node::MAX_ACTION_BYTES + 1]
    )));
}

#[test]
fn what_can_not_be_said_is_refused_at_once() {
    let mut world = company(14, 2);
    let refused = world.with(0, |node| node.send(&id(5), b"hello"));
    assert_eq!(refused, Err(SendError::Unknown));
    let long = vec![0; 100_000];
    assert_eq!(world.with(0, |node| node.send(&id(1), &long)), Err(SendError::TooLong(100_000)));
    assert!(matches!(world.with(0, |node| node.publish(&lobby(), &long)), Err(PublishError::TooLong { .. })));
    let elsewhere = Topic::new(b"elsewhere".to_vec()).id();
    let plain = |node: &mut Node| node.publish_unsigned(elsewhere, b"hello".to_vec());
    assert_eq!(world.with(0, plain), Ok(()));
    assert_eq!(world.with(0, plain), Err(PublishError::Duplicate));
    world.run(1_000);
    assert_eq!(world.with(0, plain), Err(PublishError::Duplicate));
}

#[test]
fn one_seed_is_one_history() {
    let play = |seed| {
        let mut world = World::new(seed, 5, as_they_are);
        world.loss = 10;
        world.run(20_000);
        world.say(3, "hello");
        world.run(20_000);
        world.trace
    };
    assert_eq!(play(15), play(15));
    assert_ne!(play(15), play(16));
}

#[test]
fn the_same_text_twice_in_one_second_is_two_posts() {
    let mut world = company(15, 2);
    world.say(0, "yes");
    world.say(0, "yes");
    world.until(60, "both posts", |world| world.told(1).posts == ["yes", "yes"]);
}
