//! A council adopts rules that only later programs know.

use std::{fs, sync::Arc};

use data_encoding::BASE64;
use jurat_codec::EntryBytes;
use jurat_crypto::{KeyName, SignatureType, SigningKey, Vkey};
use jurat_log::{
    Checkpoint, Entry, Note, OpaqueOperation, RightEdge, TileCoord, TileKind, TreeSize, leaf_hash,
    push_entry, split_bundle,
};
use jurat_member::Record;
use jurat_store::{DataDir, Journal, StdFs};
use jurat_tests::{Council, Federation, until};
use jurat_trust::{Act, Action, Description, Draft, Name, OrderedTime, ProposalId, Settings, WitnessRule};

use crate::registry_cli::Office;

const OPERATIONS: &str = "/api/v1/operations?wait=receipt";
const REASON: &str = "adopted version 255 of the registry's rules, which this program doesn't know";

/// Has the council order an operation that this program refuses from clients: a member finds it in its journal, as
/// if a later program had accepted it there.
fn order_anyway(council: &Council, operation: Vec<u8>) {
    let answer = council.http(0).post(OPERATIONS, "application/octet-stream", &operation).unwrap();
    assert!(answer.text().contains("upgrade all members first"), "{}", answer.text());

    assert!(council.stop(1).success());
    let entry = Entry::RegistryOperation(OpaqueOperation::new(operation).unwrap()).encode();
    let dir =
        DataDir::open(Arc::new(StdFs), &council.members()[1].dir.join("data"), council.network()).unwrap();
    let mut journal = Journal::open(&dir).unwrap().journal;
    journal.append(&jurat_codec::encode(&Record::Entries(vec![EntryBytes(entry.into())]))).unwrap();
    journal.sync().unwrap();
    drop((journal, dir));
    council.run(1);
}

/// Proposes the rules, and approves them except for the last approval, which is returned.
fn propose(office: &Office) -> Vec<u8> {
    let council = &office.council;
    let submit = |operation: Vec<u8>| {
        let answer = council.http(0).post(OPERATIONS, "application/octet-stream", &operation).unwrap();
        assert_eq!(answer.status, 200, "{}", answer.text());
    };
    let order = |operation: Vec<u8>| {
        let size = office.ask("registry show")["log_size"].as_u64().unwrap();
        order_anyway(council, operation);
        council.until_same_log(size + 2);
    };
    let quorum = [0, 1, 2].map(|member| Federation::founder(council, member));
    for founder in &quorum {
        let settings = Settings::new(Name::new("founder").unwrap()).with_min_team_count(1).unwrap();
        submit(founder.asks(1, Act::Configure(settings)));
        submit(founder.decides(2, Act::AddTeam(founder.new_team())));
    }
    let [proposer, second, last] = &quorum;
    let action = Action::AdoptRules(u8::MAX);
    let draft = Draft::new(
        proposer.team(),
        vec![second.id().clone(), last.id().clone()],
        action.action_type().unwrap(),
        Description::new("later rules").unwrap(),
        action.payload(),
        OrderedTime(4_000_000_000_000),
    );
    order(proposer.decides(1, Act::Propose(draft.unwrap().with_witness(WitnessRule::BySettings))));
    let proposal: ProposalId =
        office.ask("proposal list")["proposals"][0]["id"].as_str().unwrap().parse().unwrap();
    let approval = |by: &Federation| by.decides(1, Act::Approve { proposal, teams: vec![by.team()] });
    // The pending proposal stops nobody.
    order(approval(second));
    approval(last)
}

/// Waits until a member has stopped for the rules more often than it had, and returns it.
fn next_halt(council: &Council, halts: &mut [usize; 4]) -> usize {
    let member = until("a member to stop", || {
        let has_stopped = |member: &usize| {
            let log = council.log(*member);
            log.lines().filter(|line| line.starts_with("jurat: ") && line.contains(REASON)).count()
                > halts[*member]
        };
        (0..4).find(has_stopped).ok_or_else(String::new)
    });
    assert_eq!(council.wait_for_end(member).code(), Some(3));
    halts[member] += 1;
    member
}

#[test]
fn members_stop_at_the_adoption_and_again_when_restarted() {
    let office = Office::open();
    let (council, last) = (&office.council, propose(&office));
    let certified = || fs::read(council.members()[1].dir.join("data/log/checkpoint")).unwrap();
    let before = council.until_same_log(1);
    order_anyway(council, last);
    // A member can stop before its last vote is sent, so the others may need its restart to reach the decision.
    let mut halts = [0; 4];
    while !halts.contains(&2) {
        council.run(next_halt(council, &mut halts));
    }
    let checkpoint = Checkpoint::parse(Note::parse(&certified()).unwrap().text()).unwrap();
    assert!(checkpoint.size().value() <= before, "nobody may certify the adoption");
}

/// No program can continue the log yet, so the test extends a copy and signs it with keys of its own.
#[test]
fn a_reader_asks_for_a_newer_program_instead_of_calling_the_log_false() {
    let office = Office::open();
    let (council, last) = (&office.council, propose(&office));
    let write = |path: &str, bytes: &[u8]| {
        let path = office.keys.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    };
    let get = |path: &str| council.http(0).get(&format!("/{path}")).unwrap().body;
    let certified = String::from_utf8(get("checkpoint")).unwrap();
    let checkpoint = |note: &str| Checkpoint::parse(Note::parse(note.as_bytes()).unwrap().text()).unwrap();
    let coord = |size: TreeSize| TileCoord::in_tree(TileKind::Entries, 0, size).unwrap();
    let mut bundle = get(&coord(checkpoint(&certified).size()).path());
    // The present rules refuse the second approval; later ones might not.
    for _ in 0..2 {
        let entry = Entry::RegistryOperation(OpaqueOperation::new(last.clone()).unwrap());
        push_entry(&mut bundle, &entry.encode()).unwrap();
    }
    let size = TreeSize::new(checkpoint(&certified).size().value() + 2).unwrap();
    write(&format!("copy/{}", coord(size).path()), &bundle);
    let mut edge = RightEdge::new();
    let full = edge.extend(split_bundle(coord(size), &bundle).unwrap().into_iter().map(leaf_hash));
    for tile in full.into_iter().chain(edge.partial_tiles()) {
        write(&format!("copy/{}", tile.coord().path()), &tile.to_bytes());
    }

    let (origin, root) = (council.origin(), BASE64.encode(edge.root().as_bytes()));
    let rest = certified.splitn(4, '\n').last().unwrap();
    let text = checkpoint(&format!("{origin}\n{size}\n{root}\n{rest}")).to_text();
    let (name, keys) = (KeyName::new(origin).unwrap(), [7, 8].map(|seed| SigningKey::from_seed(&[seed; 32])));
    let mut note = Note::new(text.clone(), text.sign(name.clone(), &keys[0]));
    note.add(text.sign(name.clone(), &keys[1])).unwrap();
    write("copy/checkpoint", note.to_string().as_bytes());
    let [one, other] = keys.map(|key| Vkey::new(name.clone(), SignatureType::Ed25519, key.verifying_key()));
    write("own.policy", format!("log {one}\nlog {other}\nquorum none\n").as_bytes());
    write("council.json", &get("api/v1/council"));
    let replayed = office.run("registry replay --log copy --policy own.policy --council council.json");
    assert!(replayed.code == Some(3) && replayed.stderr.contains(REASON), "{replayed:?}");
}
