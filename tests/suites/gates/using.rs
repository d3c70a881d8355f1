//! The commands, as four people use them.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    thread,
};

use jurat_tests::{Council, command, path, until, until_true};
use serde_json::Value;

use super::{NAME, gate, invite, notes, post, posts, seen, until_epoch, until_epoch_at, until_posts};

#[test]
fn members_read_what_is_said_while_they_are_in_and_nothing_else() {
    let council = Council::start();
    let made = gate(&council, 0, &["create", NAME]).success().json();
    assert_eq!((made["name"].as_str(), made["epoch"].as_u64()), (Some(NAME), Some(0)));
    assert_eq!(gate(&council, 0, &["create", NAME]).code, Some(1), "the name is in use");
    post(&council, 0, "to myself");
    let invited = invite(&council, 0, &["node-2", "node-3"]);
    assert_eq!(invited["epoch"], 1);
    until_epoch(&council, 1, &[0, 1, 2]);
    post(&council, 0, "closed above 2000 m");
    post(&council, 1, "who says so?");
    until_posts(&council, 0, &[("node-2", "who says so?")]);
    until_posts(&council, 1, &[("node-1", "closed above 2000 m")]);
    until_posts(&council, 2, &[("node-1", "closed above 2000 m"), ("node-2", "who says so?")]);

    invite(&council, 2, &["node-4"]);
    until_epoch(&council, 2, &[0, 1, 2, 3]);
    post(&council, 3, "I am new");
    until_posts(&council, 0, &[("node-2", "who says so?"), ("node-4", "I am new")]);
    assert!(posts(&council, 3).is_empty(), "nothing from before");
    assert_eq!(notes(&council, 3)[0]["kind"], "joined");
    let members = gate(&council, 3, &["members", NAME]).success().json();
    assert_eq!(members["members"].as_array().unwrap().len(), 4);

    // A removed member opens nothing more, not even an earlier post that its removal has overtaken.
    let said = [("node-1", "closed above 2000 m"), ("node-2", "who says so?"), ("node-4", "I am new")];
    until_posts(&council, 2, &said);
    gate(&council, 0, &["remove", NAME, "node-3"]).success();
    until_epoch(&council, 3, &[0, 1, 3]);
    post(&council, 1, "now among us");
    until_posts(&council, 3, &[("node-2", "now among us")]);
    until_true("node 3 to know it", || seen(&council, 2).unwrap()["state"] == "removed");
    until_posts(&council, 2, &said);
    assert_eq!(gate(&council, 2, &["post", NAME, "--text", "x"]).code, Some(1));

    // A post that can't be written out stays unread.
    let mut reading = command();
    reading.args(["gate", "read", path(&council.members()[3].dir), NAME]);
    reading.stdout(File::options().write(true).open("/dev/full").unwrap());
    assert_eq!(reading.status().unwrap().code(), Some(3));
    until_posts(&council, 3, &[("node-2", "now among us")]);

    // Read once, unless it is to be kept.
    gate(&council, 3, &["read", NAME]).success();
    assert!(notes(&council, 3).is_empty());
    council.kill(3);
    council.run(3);
    council.until_answers(3);
    assert!(notes(&council, 3).is_empty());
    until_epoch_at(&council, 3, &[0, 1, 3], &[3]);
    gate(&council, 2, &["forget", NAME]).success();
    assert!(seen(&council, 2).is_none());
    assert_eq!(gate(&council, 2, &["forget", NAME]).code, Some(1));
}

#[test]
fn changes_at_the_same_time_all_take_effect_in_one_order() {
    let council = Council::start();
    gate(&council, 0, &["create", NAME]).success();
    invite(&council, 0, &["node-2", "node-3"]);
    until_epoch(&council, 1, &[0, 1, 2]);
    // All three propose at once; the losers propose again.
    thread::scope(|scope| {
        scope.spawn(|| {
            gate(&council, 0, &["rotate", NAME]).success();
        });
        scope.spawn(|| invite(&council, 1, &["node-4"]));
        scope.spawn(|| {
            gate(&council, 2, &["rotate", NAME]).success();
        });
    });
    until_epoch(&council, 4, &[0, 1, 2, 3]);
    // Each member sees the changes of the others.
    let changes = |member: usize| {
        let notes = notes(&council, member).into_iter().filter(|note| note["kind"] == "change");
        notes.map(|note| (note["epoch"].as_u64().unwrap(), note["from"].as_str().unwrap().to_owned()))
    };
    let all: BTreeMap<u64, String> = changes(0).chain(changes(1)).collect();
    assert_eq!(all.keys().copied().collect::<Vec<_>>(), [2, 3, 4]);
    for member in [0, 1, 2] {
        let own = &council.members()[member].name;
        let others = all.clone().into_iter().filter(|(_, from)| from != own);
        assert_eq!(changes(member).collect::<Vec<_>>(), others.collect::<Vec<_>>());
    }
    post(&council, 3, "all the same");
    for member in [0, 1, 2] {
        until_posts(&council, member, &[("node-4", "all the same")]);
    }
    // The log has the four commits and each proposed one that lost, but nothing that identifies the gate.
    assert!(council.until_same_log(4) <= 4 + 3 * 3);
}

#[test]
fn a_reader_follows_a_gate_that_was_forgotten_and_joined_again() {
    let council = Council::start();
    gate(&council, 0, &["create", NAME]).success();
    invite(&council, 0, &["node-2"]);
    let shown = council.dir().join("shown");
    let mut follow = command();
    follow
        .args(["gate", "read", path(&council.members()[1].dir), "--follow"])
        .stdout(File::create(&shown).unwrap());
    let _following = jurat_tests::Process(follow.spawn().unwrap());
    let times_shown = |text: &str| fs::read_to_string(&shown).unwrap().matches(text).count();
    let post_and_wait = |text: &str| {
        post(&council, 0, text);
        until_true("the post", || times_shown(text) > 0);
    };
    ["old one", "old two", "old three"].into_iter().for_each(post_and_wait);
    until_true("the marks", || seen(&council, 1).unwrap()["unread"] == 0);
    gate(&council, 1, &["forget", NAME]).success();
    gate(&council, 0, &["remove", NAME, "node-2", "--wait", &u64::MAX.to_string()]).success();
    invite(&council, 0, &["node-2"]);
    ["new one", "new two"].into_iter().for_each(post_and_wait);
    assert_eq!(["old ", "new "].map(times_shown), [3, 2]);
}

#[test]
fn a_gate_that_is_forgotten_while_it_is_read_spoils_no_reading() {
    let council = Council::start();
    gate(&council, 0, &["create", NAME]).success();
    invite(&council, 0, &["node-2"]);
    post(&council, 0, "last words");
    let dir = path(&council.members()[1].dir);
    let forget =
        format!("{} gate forget {dir} '{NAME}' --yes && touch {dir}/forgotten", path(jurat_tests::binary()));
    until_true("the post", || {
        gate(&council, 1, &["read", "--exec", &forget]).success();
        council.members()[1].dir.join("forgotten").exists()
    });
}

#[test]
fn what_can_not_be_done_is_said_with_its_reason() {
    let council = Council::start();
    gate(&council, 0, &["create", NAME]).success();
    let refused = |member: usize, command: &[&str], reason: &str| {
        let refused = gate(&council, member, command);
        assert_eq!(refused.code, Some(1), "{refused:?}");
        assert!(refused.stderr.contains(reason), "{}", refused.stderr);
    };
    refused(0, &["post", "another", "--text", "x"], "no such gate");
    refused(1, &["post", NAME, "--text", "x"], "no such gate");
    refused(0, &["invite", NAME, "nobody"], "nobody is not a member of the council");
    refused(0, &["remove", NAME, "node-2"], "node-2 is not a member of the gate");
    refused(0, &["remove", NAME, "node-1"], "can't remove itself");
    // A gate that is named like the id of another does not take its place.
    let id = seen(&council, 0).unwrap()["id"].as_str().unwrap().to_owned();
    let namesake = gate(&council, 1, &["create", &id]).success().json();
    until_true("key packages", || gate(&council, 1, &["invite", &id, "node-1"]).code == Some(0));
    until_true("the invitation", || gate(&council, 0, &["list"]).json_lines().len() == 2);
    assert_eq!(gate(&council, 0, &["read", &id]).success().stdout, "", "only the other gate has news");
    for member in [0, 1] {
        gate(&council, member, &["forget", namesake["id"].as_str().unwrap()]).success();
    }
    refused(0, &["create", ""], "1 to 64 bytes");
    assert_eq!(gate(&council, 0, &["invite", NAME]).code, Some(2), "whom?");

    // Without a quorum nothing is ordered; the change waits, and counts later.
    invite(&council, 0, &["node-2"]);
    council.kill(2);
    council.kill(3);
    let waits = gate(&council, 0, &["rotate", NAME, "--wait", "2"]);
    assert_eq!(waits.code, Some(3), "{waits:?}");
    assert!(waits.stderr.contains("stays proposed"), "{}", waits.stderr);
    assert_eq!(seen(&council, 0).unwrap()["change_waits"], true);
    refused(0, &["rotate", NAME, "--wait", "0"], "still waits");
    gate(&council, 0, &["post", NAME, "--text", "meanwhile"]).success();
    council.run(2);
    council.until_answers(2);
    until_epoch(&council, 2, &[0, 1]);

    // The member could read whatever is posted until its removal is ordered.
    council.kill(2);
    gate(&council, 0, &["remove", NAME, "node-2", "--wait", "0"]).success();
    refused(0, &["post", NAME, "--text", "secret"], "your removal of a member still waits");
    council.run(2);
    until_true("the removal to arrive", || seen(&council, 1).unwrap()["state"] == "removed");
    refused(1, &["remove", NAME, "node-1"], "this node was removed");
}

#[test]
fn posts_carry_files_answer_each_other_and_are_handed_to_a_command() {
    let council = Council::start();
    gate(&council, 0, &["create", NAME]).success();
    invite(&council, 0, &["node-2"]);
    until_epoch(&council, 1, &[0, 1]);
    let file = council.dir().join("نقشه.png");
    let content: Vec<u8> = (0..55 * 1024_u32).map(|i| u8::try_from(i % 251).unwrap()).collect();
    fs::write(&file, &content).unwrap();
    // This works once the other node has announced that it supports files.
    let posted = until("a file with its name", || {
        let posted = gate(&council, 0, &["post", NAME, "--file", path(&file)]).success().json();
        let is_there = |note: &Value| note["id"] == posted["id"];
        let note =
            until("the post", || notes(&council, 1).into_iter().find(is_there).ok_or("none".to_owned()));
        if note["file"] == "نقشه.png" { Ok(posted) } else { Err(note.to_string()) }
    });
    let id = posted["id"].as_str().unwrap();
    gate(&council, 1, &["post", NAME, "--reply-to", &id[..8], "--text", "whose map?"]).success();
    let saved = council.dir().join("saved");
    gate(&council, 1, &["read", "--save", path(&saved)]).success();
    assert_eq!(fs::read(saved.join("نقشه.png")).unwrap(), content);
    until_posts(&council, 0, &[("node-2", "whose map?")]);
    let answer = notes(&council, 0).pop().unwrap();
    assert_eq!(answer["reply_to"], id);
    // If the command fails, the post stays unread.
    let log = council.dir().join("handled");
    let handler = format!(
        "cat >> '{0}'; echo \" of $JURAT_FROM in $JURAT_GATE to $JURAT_REPLY_TO\" >> '{0}'",
        path(&log)
    );
    assert_eq!(gate(&council, 0, &["read", "--exec", "exit 7"]).code, Some(3));
    gate(&council, 0, &["read", "--exec", &handler]).success();
    assert_eq!(fs::read_to_string(log).unwrap(), format!("whose map? of node-2 in {NAME} to {id}\n"));
    assert!(notes(&council, 0).is_empty());
    // A post that is too long is refused with the limit.
    File::create(&file).unwrap().set_len((100 << 20) + 1).unwrap();
    let long = gate(&council, 0, &["post", NAME, "--file", path(&file)]);
    assert!(long.code == Some(1) && long.stderr.contains("more than 104857600 bytes"), "{long:?}");
    let wrong = gate(&council, 0, &["post", NAME, "--reply-to", "abcd", "--text", "x"]);
    assert!(wrong.code == Some(1) && wrong.stderr.contains("no post here"), "{wrong:?}");
}
