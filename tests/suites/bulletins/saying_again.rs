//! A member replays everything that it has received, and nothing takes effect twice. Also tests what it learns
//! about letters to others.

use std::{collections::BTreeMap, sync::Arc};

use jurat_gossip::SpreadMessage;
use jurat_mail::BulletinMessage;
use jurat_store::{BulletinStore, DataDir, StdFs};
use jurat_tests::{Council, Eavesdropper, jurat, stamped_posting, topic, unix_seconds, until, until_true};

use super::{
    hostile::body,
    letters::{SECRET, dir, inbox, send_with, sent, until_nothing_waits},
    posted, refused, rules, until_read,
};

/// The eavesdropping member. Its node is stopped, and the test uses its key.
const HOSTILE: usize = 3;

/// Waits until a node knows another's prekey, by a letter that leaves nothing behind.
#[track_caller]
fn until_known(council: &Council, from: usize, to: usize) {
    sent(council, from, to, "so that the prekey is known");
    until_true("it to be filed", || !inbox(council, to).is_empty());
    jurat(["dm", "inbox", dir(council, to)]).success();
    until_nothing_waits(council);
}

/// A letter that asks to be ordered.
#[track_caller]
fn sent_ordered(council: &Council, from: usize, to: usize, text: &str) {
    let sent = send_with(council, from, to, text, &["--ordered"]);
    sent.success();
}

/// Replays all recorded messages to all members, twice. A final bulletin on each link shows when they were processed.
fn say_it_all_again(council: &Council, heard: &[Vec<u8>], bulletins: &mut Vec<String>) {
    for node in 0..3 {
        let hostile = Eavesdropper::at(council, node, HOSTILE);
        for frame in heard.iter().chain(heard) {
            hostile.send(frame);
        }
        let end = format!("the end of what was said again to {node}, of {}", bulletins.len());
        let posting = stamped_posting(&rules(council), topic("weather"), unix_seconds(), end.as_bytes(), 7);
        hostile.say(&body(&posting));
        bulletins.push(end);
        bulletins.sort();
        let expected: Vec<&str> = bulletins.iter().map(String::as_str).collect();
        for member in 0..3 {
            until_read(council, member, "weather", &expected);
        }
        let full = "jurat_bulletin_messages_dropped_total{reason=\"queue_full\"}";
        assert_eq!(council.metric(node, full), 0, "all of it was taken in");
    }
}

const fn kind_of(message: &BulletinMessage) -> &'static str {
    match message {
        BulletinMessage::Mail(_) => "letter",
        BulletinMessage::Filed(_) => "word of filing",
        BulletinMessage::Prekeys(_) => "prekeys",
        BulletinMessage::Spread(SpreadMessage::Body { .. }) => "bulletin",
        _ => "other",
    }
}

#[test]
fn what_is_said_again_happens_once() {
    let council = Council::start();
    for from in [0, 1] {
        until_known(&council, from, 2);
    }
    council.kill(HOSTILE);
    let hostile = [0, 1, 2].map(|node| Eavesdropper::at(&council, node, HOSTILE));
    until_true("links", || {
        (0..3).all(|node| council.status(node).unwrap()["members"][HOSTILE]["connected"] == true)
    });
    // A node sends bodies unasked only to its neighbours, which are those that get its summaries.
    until_true("node 1 to take the eavesdropper for a neighbour", || {
        hostile[0].bulletins().iter().any(|message| {
            matches!(message, BulletinMessage::Spread(SpreadMessage::Summary { probe: false, .. }))
        })
    });
    posted(&council, 0, "weather", "snow");
    for member in 0..3 {
        until_read(&council, member, "weather", &["snow"]);
    }
    sent(&council, 0, 2, SECRET);
    sent_ordered(&council, 1, 2, SECRET);
    until("both letters", || {
        let letters = inbox(&council, 2);
        if letters.len() == 2 { Ok(()) } else { Err(format!("{letters:?}")) }
    });
    assert_eq!(council.until_same_log(1), 1);
    // There are messages of each kind to replay, from each node that forwarded them.
    for (kind, node) in [("letter", 0), ("letter", 1), ("word of filing", 2), ("prekeys", 0), ("bulletin", 0)]
    {
        until_true(&format!("a {kind} from node {}", node + 1), || {
            hostile[node].bulletins().iter().any(|message| kind_of(message) == kind)
        });
    }
    let heard: Vec<Vec<u8>> = hostile.iter().flat_map(Eavesdropper::heard).collect();
    drop(hostile);

    let mut bulletins = vec!["snow".to_owned()];
    say_it_all_again(&council, &heard, &mut bulletins);
    let letters = inbox(&council, 2);
    assert_eq!(letters.len(), 2);
    assert_ne!(letters[0]["id"], letters[1]["id"]);
    // The recipient has confirmed them to all members again.
    until_nothing_waits(&council);

    // Replays still have no effect after reading and erasing, or after the nodes have restarted.
    jurat(["dm", "inbox", dir(&council, 2)]).success();
    say_it_all_again(&council, &heard, &mut bulletins);
    assert!(inbox(&council, 2).is_empty());
    // Letters to others are accepted from their authors only.
    let refused_letters =
        |node: usize| council.metric(node, "jurat_mail_refused_total{reason=\"passed_on\"}");
    assert!(refused_letters(0) >= 1 && refused_letters(1) >= 1);
    for member in [1, 2] {
        council.kill(member);
        council.run(member);
        council.until_answers(member);
    }
    council.until_connected();
    say_it_all_again(&council, &heard, &mut bulletins);
    until_nothing_waits(&council);
    assert!(inbox(&council, 2).is_empty());
    assert_eq!(council.until_same_log(1), 1, "its commitment was ordered once");
    assert!(
        refused(&council, 1, "duplicate") + refused(&council, 2, "duplicate") >= 1,
        "of bulletins as well"
    );
}

#[test]
fn letters_of_different_lengths_look_alike_to_members_and_on_disk() {
    let council = Council::start();
    for (from, to) in [(0, 1), (0, HOSTILE), (2, 1), (2, HOSTILE)] {
        until_known(&council, from, to);
    }
    for member in [1, HOSTILE] {
        council.kill(member);
    }
    let hostile = [0, 2].map(|node| Eavesdropper::at(&council, node, HOSTILE));
    sent(&council, 0, 1, "x");
    sent(&council, 2, 1, &"x".repeat(200));
    sent_ordered(&council, 0, HOSTILE, "y");
    sent_ordered(&council, 2, HOSTILE, &"y".repeat(200));
    until_true("all to be spooled", || {
        [0, 2].into_iter().all(|member| council.metric(member, "jurat_mail_spooled") == 4)
    });
    // A member sees two sizes. They reveal whether a letter asks to be ordered, but not its length.
    let mut sizes = BTreeMap::new();
    until("the letters", || {
        sizes.clear();
        for message in hostile.iter().flat_map(Eavesdropper::bulletins) {
            if let BulletinMessage::Mail(letter) = message {
                sizes.insert(letter.0.clone(), letter.0.len());
            }
        }
        if sizes.len() == 4 { Ok(()) } else { Err(format!("{}", sizes.len())) }
    });
    let (network, data) = (council.network(), council.members()[2].dir.join("data"));
    council.kill(2);
    let store = BulletinStore::open(&DataDir::open(Arc::new(StdFs), &data, network).unwrap()).unwrap();
    let mut stored = Vec::new();
    store.read_mail(|name, value| stored.extend((name[0] == 1).then_some(value.len()))).unwrap();
    stored.sort_unstable();
    assert!(stored.len() == 4 && stored[0] == stored[1] && stored[2] == stored[3], "{stored:?}");
    let mut told: Vec<usize> = sizes.into_values().collect();
    told.sort_unstable();
    assert_eq!(told, stored);
}
