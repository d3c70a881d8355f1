//! A council member that replays and alters the messages that it sees.

use jurat_gossip::SpreadMessage;
use jurat_mail::BulletinMessage;
use jurat_tests::{Council, Eavesdropper, until, until_true};

use super::{NAME, gate, invite, post, until_epoch, until_posts};

/// The member whose node is stopped. The test uses its key.
const HOSTILE: usize = 3;
/// Bytes of a body before a gate's message: the body's kind, its expiry, the item's kind.
const BEFORE: usize = 1 + 4 + 1;

/// Returns the number of items that a node refused for a reason.
fn refused(council: &Council, member: usize, reason: &str) -> u64 {
    let metrics = council.private_metrics(member);
    let name = format!("jurat_gate_refused_total{{reason=\"{reason}\"}} ");
    metrics.lines().find_map(|line| line.strip_prefix(&name)?.parse().ok()).unwrap_or(0)
}

fn body(bytes: Vec<u8>) -> BulletinMessage {
    BulletinMessage::Spread(SpreadMessage::Body { body: bytes.into(), hops: 0, pulled: false })
}

#[test]
fn what_is_said_again_changed_or_made_up_changes_nothing() {
    let council = Council::start();
    gate(&council, 0, &["create", NAME]).success();
    invite(&council, 0, &["node-2", "node-3"]);
    until_epoch(&council, 1, &[0, 1, 2]);
    council.kill(HOSTILE);
    let hostile = [0, 1, 2].map(|node| Eavesdropper::at(&council, node, HOSTILE));
    until_true("links", || {
        (0..3).all(|node| council.status(node).unwrap()["members"][HOSTILE]["connected"] == true)
    });
    // A node sends bodies unasked only to its neighbours, which are those that get its summaries.
    let is_summary = |message: &BulletinMessage| {
        matches!(message, BulletinMessage::Spread(SpreadMessage::Summary { probe: false, .. }))
    };
    until_true("neighbours", || hostile.iter().all(|node| node.bulletins().iter().any(is_summary)));
    post(&council, 0, "closed above 2000 m");
    gate(&council, 1, &["rotate", NAME]).success();
    until_epoch(&council, 2, &[0, 1, 2]);
    for member in [1, 2] {
        until_posts(&council, member, &[("node-1", "closed above 2000 m")]);
    }
    // The post and the commit, as any relay sees them.
    let items = until("the items", || {
        let mut bodies: Vec<Vec<u8>> = Vec::new();
        for message in hostile.iter().flat_map(Eavesdropper::bulletins) {
            if let BulletinMessage::Spread(SpreadMessage::Body { body, .. }) = message
                && body.first() == Some(&2)
                && !bodies.iter().any(|known| **known == *body)
            {
                bodies.push(body.to_vec());
            }
        }
        if bodies.len() == 2 { Ok(bodies) } else { Err(format!("{}", bodies.len())) }
    });
    let kept = |member: usize| council.metric(member, "jurat_gate_items");
    let before = kept(2);
    for item in &items {
        for node in &hostile {
            // Replay it unchanged, and with an expiry one second later, which makes it a new item.
            node.say(&body(item.clone()));
            let mut longer = item.clone();
            longer[4] ^= 1;
            node.say(&body(longer));
            // Change the gate, epoch, nonce, sender or text.
            for byte in [BEFORE, BEFORE + 39, BEFORE + 41, BEFORE + 73, item.len() - 1] {
                let mut changed = item.clone();
                changed[byte] ^= 1;
                node.say(&body(changed));
            }
        }
    }
    until_true("all of it to be kept", || kept(2) == before + 2 * 6);
    for member in [0, 1, 2] {
        // An epoch later, or earlier, there are no such keys, or they open nothing.
        until_true("refusals", || refused(&council, member, "forged") >= 6);
    }
    for member in [1, 2] {
        assert!(refused(&council, member, "doubled") >= 1, "the post that is kept longer");
        assert!(refused(&council, member, "decided") + refused(&council, member, "own") >= 1);
    }
    // Malformed items are not stored, and lower the sender's score.
    for bytes in [vec![2], vec![2; 100], items[0][..items[0].len() - 1].to_vec(), vec![2; 66_000]] {
        hostile[0].say(&body(bytes));
    }
    until_true("refusals", || refused(&council, 0, "shape") >= 3);
    drop(hostile);
    post(&council, 2, "all is well");
    until_posts(&council, 0, &[("node-3", "all is well")]);
    until_posts(&council, 1, &[("node-1", "closed above 2000 m"), ("node-3", "all is well")]);
    until_epoch(&council, 2, &[0, 1, 2]);
    // Replays have no effect after a restart either.
    for member in [0, 1, 2] {
        council.kill(member);
        council.run(member);
        council.until_answers(member);
    }
    until_posts(&council, 1, &[("node-1", "closed above 2000 m"), ("node-3", "all is well")]);
    gate(&council, 0, &["rotate", NAME]).success();
    until_epoch(&council, 3, &[0, 1, 2]);
}
