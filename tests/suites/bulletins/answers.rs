//! Answers to people who wrote to a node from outside: sealed, kept by all members, fetched from any of them.

use std::fs;

use data_encoding::BASE64;
use jurat_tests::{
    Council, jurat, path, until_true,
    wire::{files, holds},
};
use serde_json::Value;

use super::{
    anybody::{address, write},
    letters::{SECRET, dir, inbox, sent},
};

const ANSWER: &str = "behind the third tree, after six";

/// Writes words to a file, and returns its path.
fn noted(council: &Council, name: &str, words: &str) -> String {
    let file = council.dir().join(name);
    fs::write(&file, words).unwrap();
    path(&file).to_owned()
}

/// Fetches from a member's node the answers of an address that these words open.
fn fetched(council: &Council, member: usize, from: &str, words_file: &str) -> Vec<String> {
    let node = council.url(member);
    let fetch = ["dm", "fetch", "--node", &node, "--from", from, "--words-file", words_file, "--json"];
    let text = |answer: Value| {
        assert_eq!(answer["from"], from);
        String::from_utf8(BASE64.decode(answer["content"].as_str().unwrap().as_bytes()).unwrap()).unwrap()
    };
    jurat(fetch).success().json_lines().into_iter().map(text).collect()
}

fn answer(council: &Council, member: usize, to: &str, text: &str) {
    jurat(["dm", "answer", dir(council, member), to, "--text", text]).success();
}

#[test]
fn a_source_is_answered_though_both_sides_are_away_in_between() {
    let council = Council::start();
    let to = address(&council, 1);
    let written = write(&council, 1, &to, SECRET, &[]).success().json();
    // The source is gone, and so is the node for a while.
    council.kill(1);
    council.run(1);
    council.until_answers(1);
    answer(&council, 1, &written["id"].as_str().unwrap()[..8], ANSWER);
    let words = noted(&council, "words", &written["words"].as_str().unwrap().to_uppercase());
    until_true("all members to have the answer", || {
        (0..4).all(|member| fetched(&council, member, &to, &words) == [ANSWER])
    });
    council.kill(1);
    council.kill(3);
    council.run(3);
    council.until_answers(3);
    assert_eq!(fetched(&council, 3, &to, &words), [ANSWER]);
    // Other words open nothing, and neither do these with another node's address.
    let other = write(&council, 0, &address(&council, 0), "another", &[]).success().json();
    let other = noted(&council, "other", other["words"].as_str().unwrap());
    assert!(fetched(&council, 3, &to, &other).is_empty());
    assert!(fetched(&council, 3, &address(&council, 0), &words).is_empty());
    // No disk has the words or the answer in plain text.
    for member in council.members() {
        files(&member.dir, &mut |file, bytes| {
            let found = [ANSWER, written["words"].as_str().unwrap()].iter().any(|text| holds(bytes, text));
            assert!(!found, "{}", file.display());
        });
    }
}

#[test]
fn who_writes_again_is_known_as_the_same_person_and_can_be_answered_when_the_message_is_erased() {
    let council = Council::start();
    let to = address(&council, 0);
    let first = write(&council, 0, &to, "one", &[]).success().json();
    let words = noted(&council, "words", first["words"].as_str().unwrap());
    let again = write(&council, 0, &to, "two", &["--again", "--words-file", &words]).success().json();
    assert_eq!((&again["from"], again.get("words")), (&first["from"], None));
    let elsewhere = address(&council, 1);
    let elsewhere = write(&council, 1, &elsewhere, "three", &["--words-file", &words]).success().json();
    assert_ne!(elsewhere["from"], first["from"], "two readers can't tell that it is the same person");
    // A writer with a key file needs no words.
    let key = council.dir().join("ana.key");
    jurat(["keygen", "--name", "ana.example", "-o", path(&key)]).success();
    let known = write(&council, 0, &to, "four", &["--key", path(&key)]).success().json();
    assert_eq!(known.get("words"), None);
    answer(&council, 0, known["id"].as_str().unwrap(), "to the key");
    answer(&council, 0, first["from"].as_str().unwrap(), "to the words");
    assert_eq!(fetched(&council, 0, &to, &words), ["to the words"]);
    let node = council.url(0);
    let by_key = ["dm", "fetch", "--node", &node, "--from", &to, "--key", path(&key)];
    assert!(jurat(by_key).success().stdout.ends_with("  to the key\n"));
    // Messages that can't be answered in this way.
    sent(&council, 2, 0, "from a member");
    until_true("the letter", || inbox(&council, 0).len() == 4);
    let letters = inbox(&council, 0);
    let letter = letters.iter().find(|letter| letter["from"] == "node-3").unwrap();
    for (to, reason) in [(letter["id"].as_str().unwrap(), "a member sent this"), ("00", "no message here")] {
        let refused = jurat(["dm", "answer", dir(&council, 0), to, "--text", "x"]);
        assert!(refused.code == Some(1) && refused.stderr.contains(reason), "{refused:?}");
    }
    let wrong = noted(&council, "wrong", "eight words that nobody was ever given here");
    let fetch = jurat(["dm", "fetch", "--node", &node, "--from", &to, "--words-file", &wrong]);
    assert!(fetch.code == Some(2) && fetch.stderr.contains("is not in the word list"), "{fetch:?}");
}

#[test]
fn a_source_sends_a_file_of_many_letters_and_is_answered_with_one() {
    let council = Council::start();
    let to = address(&council, 0);
    let photo = council.dir().join("photo.jpg");
    let content: Vec<u8> = (0..40_000_u32).flat_map(u32::to_le_bytes).collect();
    fs::write(&photo, &content).unwrap();
    let node = council.url(0);
    let write = ["dm", "write", "--node", &node, "--to", &to, "--file", path(&photo), "--json"];
    let written = jurat(write).success().json();
    let saved = council.dir().join("saved");
    let read = jurat(["dm", "inbox", dir(&council, 0), "--save", path(&saved), "--json"]).success().json();
    assert_eq!((&read["id"], &read["file"]), (&written["id"], &Value::from("photo.jpg")));
    assert_eq!(fs::read(saved.join("photo.jpg")).unwrap(), content);
    let short = &written["id"].as_str().unwrap()[..8];
    let map = council.dir().join("map.png");
    fs::write(&map, [0xff, 0, 7]).unwrap();
    jurat(["dm", "answer", dir(&council, 0), short, "--file", path(&map)]).success();
    let words = noted(&council, "words", written["words"].as_str().unwrap());
    let fetch =
        ["dm", "fetch", "--node", &node, "--from", &to, "--words-file", &words, "--save", path(&saved)];
    assert!(jurat(fetch).success().stdout.contains("saved as "));
    assert_eq!(fs::read(saved.join("map.png")).unwrap(), [0xff, 0, 7]);
    // Each refusal names the limit, and nothing is sent.
    let long = council.dir().join("long");
    fs::File::create(&long).unwrap().set_len((100 << 20) + 1).unwrap();
    let node_and_file = |file| ["dm", "write", "--node", &node, "--to", &to, "--file", file];
    let refused = jurat(node_and_file(path(&long)));
    assert!(refused.code == Some(1) && refused.stderr.contains("more than 104857600 bytes"), "{refused:?}");
    let refused = jurat(["dm", "answer", dir(&council, 0), short, "--file", path(&long)]);
    assert!(refused.code == Some(1) && refused.stderr.contains("more than 104857600 bytes"), "{refused:?}");
}
