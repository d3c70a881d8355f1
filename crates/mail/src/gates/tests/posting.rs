//! Posts that are files, and posts that answer others.

use super::*;
use crate::Incoming;

#[test]
fn a_file_keeps_its_name_and_is_found_by_its_id() {
    let mut council = Council::new(3);
    let id = council.gate_of(&[0, 1]);
    let reply_to = Some(Digest::of(b"a question"));
    let file = Outgoing { content: b"map", file: Some("map.png"), reply_to, ordered: false };
    let post = |council: &mut Council| {
        let (node, now) = (&mut council.nodes[0], council.now);
        let posted = node.gates.post_message(&id, &file, now, &mut council.entropy).unwrap();
        council.run();
        posted
    };
    let posts = |council: &Council| -> Vec<(Digest, Vec<u8>)> {
        let notes = council.notes(1, &id).into_iter();
        notes
            .filter_map(
                |note| if let Said::Post(said) = note.said { Some((note.id?, said.to_vec())) } else { None },
            )
            .collect()
    };
    let posted = post(&mut council);
    for _ in 0..2 {
        let posts = posts(&council);
        assert_eq!((posts.len(), posts[0].0), (1, posted));
        let said = Incoming { content: b"map", file: Some("map.png".into()), reply_to };
        assert_eq!(Incoming::of(&posts[0].1), said);
        let find = |named: &str| council.nodes[1].gates.find_post(&id, named);
        assert_eq!(find(&posted.to_string()[..8]), Ok(posted));
        assert_eq!(find(&Digest::of(b"erased").to_string()), Ok(Digest::of(b"erased")));
        assert_eq!(find("abc"), Err(NotDone::NoSuchPost));
        council.restart(1);
    }
}

#[test]
fn a_member_that_was_away_reads_all_posts_in_the_order_and_with_the_times_of_writing() {
    let mut council = Council::new(2);
    let id = council.gate_of(&[0, 1]);
    council.nodes[1].is_up = false;
    let (mut texts, mut seconds, mut epochs) = (Vec::new(), Vec::new(), Vec::new());
    for count in [8, jurat_gates::MAX_WAITING] {
        council.rotate(0, &id).unwrap();
        council.run();
        for _ in 0..count {
            let text = texts.len().to_string();
            council.post(0, &id, &text).unwrap();
            texts.push(text);
            seconds.push(council.now.0);
        }
        epochs.push(council.nodes[0].gates.take_fresh());
    }
    // The posts of the last epoch come first, and take all the room in the gate itself.
    for items in epochs.iter().rev() {
        for item in items {
            let item = council.nodes[0].gates.item(item).unwrap();
            council.nodes[1].gates.arrive(&item, &public(0), council.now).unwrap();
        }
        council.nodes[1].gates.feed_new(council.now);
    }
    council.nodes[1].is_up = true;
    council.run();
    council.restart(1);
    assert_eq!(council.posts(1, &id), texts);
    let written = council.notes(1, &id).into_iter().filter_map(|note| Some(note.written?.second));
    assert_eq!(written.collect::<Vec<_>>(), seconds);
}
