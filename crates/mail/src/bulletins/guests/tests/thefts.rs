//! Stolen keys, and guests that take each other's names.

use super::*;
use crate::mail::{MAX_KNOWN_GUESTS, MAX_THEFTS, NotNamed};

impl Network {
    fn report(&mut self, at: impl IntoIterator<Item = usize>, stolen: usize) {
        for node in at {
            self.nodes[node].judge_thefts(|key| *key == address(stolen));
        }
        self.run();
    }

    fn rename(&mut self, guest: usize, name: &str) {
        self.nodes[guest].set_hosts(&seats(), name, true, self.now);
        self.run();
    }

    fn takes_for_stolen(&self, node: usize, other: usize) -> bool {
        self.nodes[node].stolen_keys().contains(address(other).as_bytes())
    }
}

#[test]
fn a_guest_believes_a_theft_from_enough_members_or_from_the_key_itself() {
    let mut network = Network::new(11, &[(ANA, 0), (BEN, 1)]);
    network.report([CHEAT], 2);
    assert!(!network.takes_for_stolen(ANA, 2), "one member may lie");
    network.report([0], 2);
    assert!(network.takes_for_stolen(ANA, 2));
    assert_eq!(
        network.nodes[ANA].send_message(&address(2), &crate::Outgoing::text(b""), network.now).err(),
        Some(NotSent::NoPrekey)
    );
    assert!(network.nodes[ANA].mail().key_for_invitations(&address(2), unix_seconds(network.now)).is_none());

    // The thief signs a later list without the report.
    network.report([1], 1);
    network.now.wall.0 += 1_000;
    network.slip_in(1, 1, Content::List(Vec::new()));
    assert!(network.takes_for_stolen(ANA, 1));
}

#[test]
fn a_key_that_is_known_to_be_stolen_reports_no_theft_and_invites_nobody() {
    let mut network = Network::new(17, &[(ANA, 0)]);
    network.report([1], 1);
    network.report([1, CHEAT], 2);
    assert!(network.takes_for_stolen(ANA, 1) && !network.takes_for_stolen(ANA, 2));

    let mut network = Network::new(18, &[(ANA, 0)]);
    network.report([0], 2);
    let gate = network.nodes[2].create_gate("desk", 0).unwrap();
    network.nodes[2].invite(&gate, &[address(0), address(1)], network.now).unwrap();
    network.run();
    assert_eq!([0, 1].map(|node| network.nodes[node].gates().views().count()), [0, 1]);
}

#[test]
fn a_name_that_differs_from_a_known_one_only_in_case_needs_the_owners_word() {
    let mut network = Network::new(19, &[(ANA, 0), (BEN, 1)]);
    network.send(0, ANA, "to Ana");
    network.run();
    network.rename(BEN, "Ana");
    assert_eq!(network.nodes[0].guest_named("ana@fed:press"), Ok(address(ANA)));
    for node in &network.nodes[..2] {
        assert!(matches!(node.guest_named("Ana@fed:press"), Err(NotNamed::Unconfirmed(_))));
        assert!(!node.guest_names()[&address(BEN)].contains('@'));
    }
}

#[test]
fn no_member_hands_over_a_letter_to_a_stolen_key() {
    let mut network = Network::new(12, &[(ANA, 0), (BEN, 1)]);
    network.connect(&[]);
    let waiting = network.send(0, BEN, "written before the report");
    let queued = network.send(ANA, 2, "written offline");
    network.run();
    assert!(network.nodes[1].mail().waits(&waiting));

    network.report(0..MEMBERS, BEN);
    network.report([0, 1, CHEAT], 2);
    assert!(network.nodes[..MEMBERS].iter().all(|node| !node.mail().waits(&waiting)));
    network.connect(&[(ANA, 0)]);
    assert!(network.inbox(2).is_empty());
    assert!(!network.nodes[ANA].mail().waits(&queued) && network.nodes[ANA].unsent_letters() == 0);
    assert!(network.nodes[0].guest_terms(address(BEN).as_bytes(), network.now).is_none());
}

#[test]
fn a_node_stores_a_limited_number_of_thefts_and_keeps_those_of_members() {
    let mut network = Network::new(13, &[]);
    network.report([0], 2);
    let in_use = [*address(2).as_bytes()].into();
    for number in 0..2 * MAX_THEFTS {
        network.nodes[0].mail.store_theft(*Digest::of(&number.to_be_bytes()).as_bytes(), &in_use);
    }
    assert_eq!(network.nodes[0].stolen_keys().len(), MAX_THEFTS);

    let mut restarted =
        BulletinExchange::new(rules(), BoardLimits::default(), key(0), StdRng::seed_from_u64(0));
    for (name, row) in network.nodes[0].take_record_changes() {
        if let Some(row) = row {
            restarted.restore_record(name, &row);
        }
    }
    assert!(restarted.stolen_keys().contains(address(2).as_bytes()));
}

#[test]
fn a_name_passes_to_another_key_only_where_nobody_knew_it_or_on_the_owners_word() {
    const NAME: &str = "ana@fed:press";
    let mut network = Network::new(14, &[(ANA, 0), (BEN, 1)]);
    network.send(0, ANA, "to Ana");
    network.send(ANA, 1, "from Ana");
    network.send(BEN, 1, "from Ben");
    network.run();
    let unconfirmed = |keys: &[usize]| {
        let keys: BTreeSet<_> = keys.iter().map(|node| *address(*node).as_bytes()).collect();
        Err(NotNamed::Unconfirmed(keys.into_iter().collect()))
    };

    network.rename(BEN, "ana");
    assert_eq!(network.nodes[0].guest_named(NAME), unconfirmed(&[ANA, BEN]));
    assert_eq!(
        network.nodes[1].guest_named(NAME),
        Ok(address(ANA)),
        "Ben is known here under his first name"
    );

    network.dismissed = Some(address(ANA));
    network.connect(&[(BEN, 1)]);
    assert_eq!(network.nodes[0].guest_named(NAME), unconfirmed(&[BEN]));
    assert_eq!(network.nodes[1].guest_named(NAME), Err(NotNamed::KnownAs("ben@fed:press".into())));
    assert_eq!(network.nodes[1].guest_names()[&address(BEN)], "ben@fed:press");
    assert_eq!(network.nodes[2].guest_named(NAME), Ok(address(BEN)), "this node never had mail with either");

    // Mail with the claimant is no confirmation.
    network.send(0, BEN, "who are you?");
    network.send(BEN, 0, "Ana");
    network.run();
    assert_eq!(network.nodes[0].guest_named(NAME), unconfirmed(&[BEN]));
    assert!(!network.nodes[0].guest_names()[&address(BEN)].contains('@'));

    assert!(
        !network.nodes[1].confirm_name(NAME, &address(BEN), network.now),
        "his letters would become hers"
    );
    assert!(network.nodes[0].confirm_name(NAME, &address(BEN), network.now));
    assert_eq!(network.nodes[0].guest_named(NAME), Ok(address(BEN)));
    assert_eq!(network.nodes[0].remembered_name(address(ANA).as_bytes()), None);

    for (_, row) in network.nodes[0].take_record_changes() {
        assert!(!String::from_utf8_lossy(&row.unwrap_or_default()).contains(NAME), "the disk shows a name");
    }
}

#[test]
fn a_flood_of_guests_frees_no_name() {
    let mut network = Network::new(15, &[(ANA, 0), (BEN, 1)]);
    network.send(0, ANA, "to Ana");
    network.run();
    let Network { nodes, dice, now, .. } = &mut network;
    for number in 0..2 * MAX_KNOWN_GUESTS {
        let key = *Digest::of(&number.to_be_bytes()).as_bytes();
        nodes[0].mail.remember_names(vec![key], &[(key, format!("g{number}@fed:press"))].into(), 0, dice);
    }
    let rows = nodes[0].take_record_changes().into_iter().filter(|((kind, _), _)| *kind == 46);
    assert_eq!(rows.count(), MAX_KNOWN_GUESTS);
    assert_eq!(nodes[0].guest_named("ana@fed:press"), Ok(address(ANA)));

    // A new guest can't be remembered, so it needs the owner's word.
    assert!(matches!(nodes[0].guest_named("ben@fed:press"), Err(NotNamed::Unconfirmed(_))));
    assert!(nodes[0].confirm_name("ben@fed:press", &address(BEN), *now));
    assert_eq!(nodes[0].guest_named("ben@fed:press"), Ok(address(BEN)));
    assert_eq!(nodes[0].take_record_changes().iter().filter(|(_, row)| row.is_none()).count(), 1);
}

#[test]
fn the_theft_of_a_gates_member_without_a_card_is_found_but_not_published() {
    let mut network = Network::new(16, &[(ANA, 0)]);
    let gate = network.nodes[0].create_gate("desk", 0).unwrap();
    network.nodes[0].invite(&gate, &[address(ANA)], network.now).unwrap();
    network.run();
    network.connect(&[]);
    for node in &mut network.nodes[..MEMBERS] {
        node.guests.notices.remove(&Slot::only(NoticeKind::Card, *address(ANA).as_bytes()));
    }

    network.report(0..MEMBERS, ANA);
    assert!(network.takes_for_stolen(0, ANA) && !network.takes_for_stolen(1, ANA));
    assert!(network.nodes[0].departures().is_empty() && network.nodes[0].theft_entries().next().is_none());
}
