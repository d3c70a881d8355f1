//! Gates of real nodes: creating, joining, posting, concurrent changes and leaving. Non-members can never read them.

mod away;
mod guests;
mod hostile;
mod secrecy;
mod using;
mod watching;

use data_encoding::BASE64;
use jurat_tests::{Council, Finished, jurat, path, until};
use serde_json::Value;

/// Name of the gate in each test.
const NAME: &str = "snow on the pass";

fn gate(council: &Council, member: usize, command: &[&str]) -> Finished {
    let (command, rest) = command.split_first().unwrap();
    let dir = path(&council.members()[member].dir);
    jurat(["gate", command, dir].iter().chain(rest).chain(&["--json"]))
}

/// The guest must have published a key package, and the inviter must have received it.
#[track_caller]
fn invite(council: &Council, member: usize, invited: &[&str]) -> Value {
    until("key packages", || {
        let invited = gate(council, member, &[&["invite", NAME], invited].concat());
        if invited.code == Some(0) { Ok(invited.json()) } else { Err(invited.stderr) }
    })
}

#[track_caller]
fn post(council: &Council, member: usize, text: &str) {
    gate(council, member, &["post", NAME, "--text", text]).success();
}

/// Returns a node's view of the gate, if it has the gate.
fn seen(council: &Council, member: usize) -> Option<Value> {
    gate(council, member, &["list"]).success().json_lines().into_iter().next()
}

/// Waits until these nodes, and no others, are in the same epoch of the gate.
#[track_caller]
fn until_epoch(council: &Council, epoch: u64, members: &[usize]) {
    until_epoch_at(council, epoch, members, members);
}

/// Like [`until_epoch`], but asks only the members in `at`.
#[track_caller]
fn until_epoch_at(council: &Council, epoch: u64, members: &[usize], at: &[usize]) {
    let names: Vec<&str> = members.iter().map(|member| &*council.members()[*member].name).collect();
    for member in at {
        until(&format!("epoch {epoch} at node {}", member + 1), || {
            let gate = seen(council, *member).unwrap_or_default();
            let is_so = gate["epoch"] == epoch && gate["members"] == Value::from(names.clone());
            if is_so && gate["change_waits"] == false { Ok(()) } else { Err(gate.to_string()) }
        });
    }
}

/// Returns a node's unread posts and changes, without marking them as read.
fn notes(council: &Council, member: usize) -> Vec<Value> {
    gate(council, member, &["read", "--keep"]).success().json_lines()
}

/// Returns the author and text of each post.
fn posts(council: &Council, member: usize) -> Vec<(String, String)> {
    let posts = notes(council, member).into_iter().filter(|note| note["kind"] == "post");
    let text = |note: Value| {
        let content = BASE64.decode(note["content"].as_str().unwrap().as_bytes()).unwrap();
        (note["from"].as_str().unwrap().to_owned(), String::from_utf8(content).unwrap())
    };
    posts.map(text).collect()
}

/// Waits until these posts wait for a node's reader, each once, in any order.
#[track_caller]
fn until_posts(council: &Council, member: usize, expected: &[(&str, &str)]) {
    let own = |(from, text): &(&str, &str)| ((*from).to_owned(), (*text).to_owned());
    let mut expected: Vec<_> = expected.iter().map(own).collect();
    expected.sort();
    until(&format!("posts at node {}", member + 1), || {
        let mut posts = posts(council, member);
        posts.sort();
        if posts == expected { Ok(()) } else { Err(format!("{posts:?}")) }
    });
}
