//! The members' part of the demonstration. Each step checks its result at another node, and returns a line about it.

use data_encoding::BASE64;
use serde_json::Value;

use super::{COUNCIL, user::User};
use crate::{Failure, node::council::Founded};

/// The price of a bulletin that the council votes for, in zero bits.
const PRICE: u64 = 8;

pub(super) async fn vote(user: &User, council: &Founded) -> Result<String, Failure> {
    let (price, proposer) = (PRICE.to_string(), directory(council, 0));
    let create =
        ["proposal", "create", "--bulletin-price", &price, "--description", "Less spam", "--key", &proposer];
    let created = user.run(&create).await?;
    let id = created["proposal"].as_str().unwrap_or_default();
    for member in [1, 2] {
        user.expect(&["proposal", "show", id, "--node", &council.members[member].http], Value::is_object)
            .await?;
        user.run(&["proposal", "approve", id, "--key", &directory(council, member)]).await?;
    }

    let check = ["proposal", "check", id, "--node", &council.members[3].http];
    let checked = user.expect(&check, |checked| checked["status"] == "approved").await?;
    let approvals = checked["approved"].as_array().map_or(0, Vec::len);
    Ok(format!("a vote passed with {approvals} of 4 seats: a bulletin costs {PRICE} bits of work"))
}

pub(super) async fn post_bulletin(user: &User, council: &Founded) -> Result<String, Failure> {
    let (from, to, text) = (&council.members[3], &council.members[0], "The launch was at Cape Canaveral");
    let price = ["topic", "price", "corrections", "--node", &from.http];
    user.expect(&price, |price| price["least_effort"] == PRICE).await?;
    let posted = user.run(&["topic", "post", "corrections", "--text", text, "--node", &from.http]).await?;
    let is_paid = |bulletin: &Value| has_text(bulletin, text) && bulletin["effort"].as_u64() >= Some(PRICE);
    user.expect(&["topic", "query", "corrections", "--node", &to.http], is_paid).await?;
    Ok(format!(
        "a bulletin paid for with hashcash (attempts: {}), posted at {} and read at {}",
        posted["attempts"], from.name, to.name
    ))
}

pub(super) async fn send_message(user: &User, council: &Founded) -> Result<String, Failure> {
    let (from, to, text) =
        (&council.members[1].name, &council.members[2].name, "Who added the second rocket?");
    user.run(&["dm", "send", &directory(council, 1), "--to", to, "--text", text]).await?;
    let has_arrived = |message: &Value| has_text(message, text) && message["from"] == **from;
    user.expect(&["dm", "inbox", &directory(council, 2)], has_arrived).await?;
    Ok(format!("a sealed message from {from} arrived at {to}: \"{text}\""))
}

/// Copies the log, which has at least `size` entries.
pub(super) async fn mirror(user: &User, council: &Founded, size: u64) -> Result<String, Failure> {
    user.run(&["mirror", "add", "mirror", &council.members[0].http, "--council", COUNCIL]).await?;
    let copy =
        user.expect(&["mirror", "sync", "mirror"], |copy| copy["log_size"].as_u64() >= Some(size)).await?;
    Ok(format!(
        "a mirror copied all {} entries, and verified them against the quorum's signatures",
        copy["log_size"]
    ))
}

/// Returns a member's directory, relative to the user's.
pub(super) fn directory(council: &Founded, member: usize) -> String {
    format!("{COUNCIL}/{}", council.members[member].name)
}

fn has_text(received: &Value, text: &str) -> bool {
    received["content"] == BASE64.encode(text.as_bytes())
}
