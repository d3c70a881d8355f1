//! The addresses of the other members, read from the node's files.

use jurat_council::CouncilHistory;
use jurat_member::AddressBook;
use jurat_store::{AddressFile, StdFs};

use jurat_config::Config;

/// Returns the name of each other member in the last epoch with the addresses at which the node dials it: first
/// the one that the member announced, then the one that was configured or named in its request to join. It reads
/// the node's files, so the node may be running or not.
#[must_use]
pub fn addresses_of_members(config: &Config, history: &CouncilHistory) -> Vec<(String, Vec<String>)> {
    let announced = AddressFile::read_in(&StdFs, &config.data).ok().flatten().unwrap_or_default();
    let book = AddressBook::decode(&announced, history);
    let others = history.members_of(history.epoch()).filter(|seat| seat.member.name != config.name);
    let addresses = others.map(|seat| {
        let name = seat.member.name.to_string();
        let configured = config.peer.as_ref().and_then(|links| links.addresses.get(&name)).cloned();
        let is_successor = history
            .seats()
            .any(|other| other.member.name == seat.member.name && other.member.link != seat.member.link);
        let requested = seat.peer.as_ref().filter(|_| is_successor || configured.is_none());
        let mut addresses: Vec<String> =
            book.get(seat.id).map(|said| said.peer.to_string()).into_iter().collect();
        addresses.extend(requested.map(ToString::to_string).into_iter().chain(configured));
        addresses.dedup();
        (name, addresses)
    });
    addresses.collect()
}
