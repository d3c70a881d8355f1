//! The organisations in the demonstration: their names and keys, a fact check, and a withdrawal.

use super::{members::directory, photo::CROP, user::User};
use crate::{Failure, node::council::Founded, shared::files};

const NAMES: [&str; 4] = ["The Paper", "The Fact Checkers", "The Archive", "The University"];
const FINDING: &str = "The second rocket was pasted in";
const NOTICE: &str = "next-launch.txt";
const ANNOUNCEMENT: &str = "The next launch is on Friday";
const REASON: &str = "The launch was postponed";

/// Gives each member's federation the name of an organisation.
pub(super) async fn name_members(user: &User, council: &Founded) -> Result<(), Failure> {
    for (member, name) in NAMES.into_iter().enumerate() {
        user.run(&["federation", "configure", "--name", name, "--key", &directory(council, member)]).await?;
    }
    Ok(())
}

/// Enrols the key in the file `{key}.key` as an attestor of a member's federation.
///
/// A node's page trusts the attestors of seated federations, so it then knows the signer.
pub(super) async fn enrol(user: &User, council: &Founded, member: usize, key: &str) -> Result<(), Failure> {
    let federation = format!("fed:{}", council.members[member].name);
    let admin = directory(council, member);
    user.run(&["federation", "enrol", &federation, "--key", &format!("{key}.key")]).await?;
    user.run(&["federation", "add-attestors", &format!("{key}.enrol"), "--key", &admin]).await?;

    // A node warns of a federation that has attestors, but no spare admin key.
    let file = format!("{key}-spare.key");
    let spare = user.run(&["keygen", "--name", "spare", "-o", &file]).await?;
    let spare = spare["vkey"].as_str().unwrap_or_default();
    user.run(&["federation", "add-keys", spare, "--threshold", "1", "--key", &admin, "--key", &file]).await?;
    Ok(())
}

/// Lets the second member's fact-checker log a finding against the edited crop.
pub(super) async fn dispute_crop(user: &User, council: &Founded) -> Result<String, Failure> {
    user.run(&["keygen", "--name", "facts.example/checker", "-o", "checker.key"]).await?;
    enrol(user, council, 1, "checker").await?;
    let logged = user.run(&["attest", CROP, "--names", "--finding", FINDING, "--key", "checker.key"]).await?;
    Ok(format!("a fact-checker disputes the crop in entry {}: \"{FINDING}\"", logged["index"]))
}

/// Lets the desk attest a notice, and take it back.
pub(super) async fn withdraw_notice(user: &User) -> Result<String, Failure> {
    files::write_whole(&user.path(NOTICE), ANNOUNCEMENT.as_bytes())?;
    user.run(&["attest", NOTICE, "--names", "--caption", ANNOUNCEMENT]).await?;
    let logged = user.run(&["withdraw", NOTICE, "--reason", REASON]).await?;
    Ok(format!("the desk withdraws a notice in entry {}: \"{REASON}\"", logged["index"]))
}
