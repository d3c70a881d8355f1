//! The registry: operations, histories of operations, and snapshots.

use std::sync::LazyLock;

use jurat_api::{
    registry_json::{KeyQuery, Query, WhichProposals},
    time::{parse_rfc3339, rfc3339},
};
use jurat_crypto::{Digest, KeyName, NetworkId, SigningKey};
use jurat_trust::{
    Act, ActionType, BULLETIN_PRICE, Description, Draft, EnrolmentRequest, FederationId, KeySet,
    MILLIS_PER_DAY, Name, NewTeam, Operation, OperationSignature, OrderedTime, ProposalId, Registration,
    Registry, Relationship, RevocationTerms, RulesVersion, Score, Settings, SignedOperation, SnapshotError,
    TeamId,
};

use super::{Seed, fixtures, seed};

pub(super) fn operation(input: &[u8]) -> Option<()> {
    let operation = Operation::decode(input).map(|operation| assert_eq!(operation.encode(), input));
    let signed = SignedOperation::decode(input).map(|signed| assert_eq!(signed.encode(), input));
    operation.ok().or(signed.ok())
}

pub(super) fn operation_seeds() -> Vec<Seed> {
    let names =
        ["register", "second", "third", "trust", "propose", "approve", "agree", "witness", "enrol", "vote"];
    let signed = history().into_iter().chain(enrolment_and_vote()).map(|signed| signed.encode());
    names.into_iter().zip(signed).map(|(name, bytes)| seed(name, bytes)).collect()
}

/// Parses a path with its query. It has only one spelling, and gets an answer or a reason for refusing it.
pub(super) fn query(input: &[u8]) -> Option<()> {
    static REGISTRY: LazyLock<Registry> = LazyLock::new(|| {
        let mut registry = fixtures::genesis().registry().expect("a registry");
        for signed in history() {
            let applied = registry.apply(&signed.assume_checked(network()), OrderedTime(fixtures::TIME));
            applied.expect("an operation that fits");
        }
        registry
    });
    let text = str::from_utf8(input).ok()?;
    if let Some(time) = parse_rfc3339(text) {
        assert_eq!(parse_rfc3339(&rfc3339(time)), Some(time));
    }
    if let Ok(query) = KeyQuery::parse(text) {
        assert_eq!(KeyQuery::parse(&query.path()), Ok(query.clone()));
        return query.answer(&REGISTRY).is_ok().then_some(());
    }
    let query = Query::parse(text).ok()?;
    assert_eq!(Query::parse(&query.path()), Ok(query.clone()));
    query.answer(&REGISTRY).is_ok().then_some(())
}

pub(super) fn query_seeds() -> Vec<Seed> {
    let id = |id| FederationId::new(id).expect("an id");
    let ada = id("fed:ada");
    [
        ("federation", Query::Federation(ada.clone())),
        ("federations", Query::Federations { after: Some(ada.clone()), limit: 7 }),
        ("proposals", Query::Proposals { which: WhichProposals::By(ada.clone()), skip: 3, limit: 7 }),
        ("trust", Query::Trust { source: Some(ada.clone()), target: None, skip: 3, limit: 7 }),
        (
            "witnesses",
            Query::Witnesses {
                proposer: ada,
                excluded: vec![id("fed:a&b"), id("fed:c/d")],
                least: Some(Score::HALF),
            },
        ),
    ]
    .into_iter()
    .map(|(name, query)| seed(name, query.path()))
    .chain([
        seed("key", format!("/api/v1/registry/keys/{}", "07".repeat(32))),
        seed("attestors", "/api/v1/federations/fed:ada/attestors?skip=1"),
    ])
    .collect()
}

/// Applies operations one after the other. Each follows the number of days that pass before it (1 byte) and its
/// length (2). A refused operation changes nothing, and the state can always be stored and read.
pub(super) fn history_of_operations(input: &[u8]) -> Option<()> {
    apply_all(fixtures::genesis().registry().expect("a registry"), input)
        .or(apply_all(under_latest_rules(), input))
}

/// Returns the founders' registry in the same network, under the latest rules.
fn under_latest_rules() -> Registry {
    let genesis = fixtures::genesis();
    let founders = genesis.members().iter().map(|member| {
        (FederationId::new(format!("fed:{}", member.name)).expect("an id"), *member.link.key())
    });
    Registry::founded_with(RulesVersion::LATEST, network(), founders).expect("a registry")
}

fn apply_all(mut registry: Registry, input: &[u8]) -> Option<()> {
    let (mut rest, mut time, mut applied) = (input, fixtures::TIME, None);
    while let Some(([days, high, low], after)) = rest.split_first_chunk() {
        let (bytes, after) = after.split_at_checked(u16::from_be_bytes([*high, *low]).into())?;
        rest = after;
        time += u64::from(*days) * MILLIS_PER_DAY;
        let Ok(signed) = SignedOperation::decode(bytes) else { continue };
        let operation = signed.assume_checked(network());
        let before = registry.settle();
        let expected = registry.check(&operation, OrderedTime(time));
        match registry.apply(&operation, OrderedTime(time)) {
            Ok(_) => applied = Some(()),
            Err(rejection) => {
                assert_eq!(expected, Err(rejection));
                assert_eq!(registry.digest(), before);
            }
        }
    }
    let restored = Registry::restore(&registry.snapshot(), &registry.digest()).expect("its own snapshot");
    assert_eq!(restored, registry);
    applied
}

pub(super) fn history_seeds() -> Vec<Seed> {
    vec![seed("approved", in_one_day(history())), seed("voted", in_one_day(enrolment_and_vote()))]
}

fn in_one_day(operations: Vec<SignedOperation>) -> Vec<u8> {
    let mut bytes = Vec::new();
    for signed in operations {
        let signed = signed.encode();
        bytes.push(0);
        bytes.extend(u16::try_from(signed.len()).expect("a short operation").to_be_bytes());
        bytes.extend(signed);
    }
    bytes
}

pub(super) fn snapshot(input: &[u8]) -> Option<()> {
    let Err(SnapshotError::Digest { actual, .. }) = Registry::restore(input, &Digest::of(b"")) else {
        return None;
    };
    let registry = Registry::restore(input, &actual).expect("the digest that it has");
    assert_eq!(registry.snapshot(), input);
    Some(())
}

pub(super) fn snapshot_seeds() -> Vec<Seed> {
    let mut registry = fixtures::genesis().registry().expect("a registry");
    let founded = registry.snapshot();
    for signed in history() {
        let operation = signed.assume_checked(network());
        registry.apply(&operation, OrderedTime(fixtures::TIME)).expect("it holds");
    }

    let key = SigningKey::from_seed(&[99; 32]);
    let revocation = Operation {
        federation: FederationId::none(),
        sequence: 0,
        act: RevocationTerms::at_once(Some(OrderedTime(1)), false).revoke(key.verifying_key()),
    };
    let mut signed = SignedOperation::new(revocation).expect("an operation");
    signed.sign(&key, network()).expect("one signature");
    let mut latest = under_latest_rules();
    latest.apply(&signed.assume_checked(network()), OrderedTime(fixtures::TIME)).expect("it holds");

    let mut voted = under_latest_rules();
    for signed in enrolment_and_vote() {
        voted.apply(&signed.assume_checked(network()), OrderedTime(fixtures::TIME)).expect("it holds");
    }

    vec![
        seed("founded", founded),
        seed("approved", registry.snapshot()),
        seed("revoked", latest.snapshot()),
        seed("voted", voted.snapshot()),
    ]
}

fn network() -> NetworkId {
    fixtures::genesis().network()
}

/// Returns operations of the fifth rules by a founder. No target verifies the founder's signatures.
fn enrolment_and_vote() -> Vec<SignedOperation> {
    let founder = fixtures::genesis().members()[0].clone();
    let federation = FederationId::new(format!("fed:{}", founder.name)).expect("an id");
    let name = KeyName::new("ana").expect("a name");
    let request = EnrolmentRequest::sign(name, &SigningKey::from_seed(&[98; 32]), network(), &federation);
    let draft = Draft::new(
        TeamId::none(),
        Vec::new(),
        ActionType::new(BULLETIN_PRICE).expect("a type"),
        Description::new("why").expect("a description"),
        vec![0, 0, 0, 9],
        OrderedTime(fixtures::TIME + MILLIS_PER_DAY),
    );

    let acts = [Act::AddAttestors { keys: vec![request.key] }, Act::Propose(draft.expect("a draft"))];
    let [mut enrolment, vote] = acts.map(|act| {
        let operation = Operation { federation: federation.clone(), sequence: 1, act };
        let mut signed = SignedOperation::new(operation).expect("an operation");
        signed
            .add(OperationSignature { key: *founder.link.key(), signature: request.signature })
            .expect("room");
        signed
    });
    enrolment.add_request(request).expect("its key");
    vec![enrolment, vote]
}

/// Returns the operations of three federations: one proposes something that affects the second, and the third
/// witnesses it.
fn history() -> Vec<SignedOperation> {
    let team = TeamId::new("board").expect("an id");
    let name = |i: u8| FederationId::new(format!("fed:{i}")).expect("an id");
    let key = |label: u8| SigningKey::from_seed(&[label; 32]);
    let set = |label| KeySet::new([key(label).verifying_key()], 1).expect("a key set");
    let mut history = Vec::new();
    let mut sign = |by: u8, act: Act| {
        // The admin alone establishes trust; a team also signs everything else here.
        let labels = match act {
            Act::EstablishTrust { .. } => vec![10 * by],
            _ => vec![10 * by, 10 * by + 1],
        };
        let operation = Operation { federation: name(by), sequence: 1, act };
        let mut signed = SignedOperation::new(operation).expect("an operation");
        for label in labels {
            signed.sign(&key(label), network()).expect("room");
        }
        history.push(signed);
    };
    for i in 1..=3 {
        let settings = Settings::new(Name::new("one of three").expect("a name"));
        let settings = settings.with_min_team_count(1).expect("a number of teams");
        let teams = vec![NewTeam { id: team.clone(), keys: set(10 * i + 1) }];
        sign(i, Act::Register(Registration { admin: set(10 * i), teams, settings }));
    }
    let trust = Act::EstablishTrust {
        target: name(3),
        relationship: Relationship::Peer,
        witness_allowed: true,
        score: Score::HALF,
    };
    let draft = Draft::new(
        team.clone(),
        vec![name(2)],
        ActionType::new("data.share").expect("a type"),
        Description::new("why").expect("a description"),
        b"what".to_vec(),
        OrderedTime(fixtures::TIME + MILLIS_PER_DAY),
    );
    let propose = Operation { federation: name(1), sequence: 1, act: Act::Propose(draft.expect("a draft")) };
    let proposal = ProposalId(propose.id(network()));
    sign(1, trust);
    sign(1, propose.act);
    for by in [1, 2] {
        sign(by, Act::Approve { proposal, teams: vec![team.clone()] });
    }
    sign(3, Act::Witness { proposal, team });
    history
}
