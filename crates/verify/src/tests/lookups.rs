//! Single answers of a look-up, at sources that lie about them.

use std::sync::Arc;

use jurat_council::standing::standing_subject;
use jurat_log::{Checkpoint, Entry, Note, NoteText, Receipt, TILE_WIDTH, UnixSeconds, leaf_hash};
use serde_json::json;

use super::{
    lies::{
        anchor_of, now_of, offline, reader,
        table::{self, Telling},
    },
    thefts::{Recorder, receipt_path},
    *,
};
use crate::{
    Anchor,
    rules::{
        anchor::checkpoint,
        answers::{Answers, Need},
        keys::Keys,
        theft::{Provenance, Undecided},
    },
    source::{
        lookup::{Cache, EntryList, EntrySource, Lookup, Node, Prover, Shortfall},
        view::View,
    },
};

fn asked(source: impl Source, anchor: &Anchor) -> Result<Lookup, Failure> {
    let view = View::of(Arc::new(source), Some(anchor))?;
    view.open(view.first())
}

fn at_node(telling: &Telling) -> Result<Lookup, Failure> {
    asked(telling.routes.clone(), &anchor_of(telling).unwrap())
}

fn at_copy(telling: &Telling) -> Result<Lookup, Failure> {
    Lookup::of_log(Arc::new(telling.routes.clone()), Some(&anchor_of(telling).unwrap()))
}

fn file_of(telling: &Telling) -> Digest {
    Digest::of(telling.bytes("file"))
}

fn attestation_of(telling: &Telling) -> Attestation {
    Attestation::from_envelope(Receipt::parse(telling.bytes("receipt")).unwrap().extra()).unwrap()
}

#[test]
fn a_log_is_opened_only_at_a_checkpoint_that_a_quorum_has_signed() {
    let it = table::named("nodes", "a checkpoint that two of four have cosigned");
    for open in [at_node, at_copy] {
        assert!(open(&it.honest).is_ok() && matches!(open(&it.lie), Err(Failure::CheckFailed(_))));
    }
    // A reader of the tiles doesn't rely on the subject map.
    let it = table::named("nodes", "a subject map that no quorum has signed");
    assert!(at_node(&it.honest).is_ok() && at_node(&it.lie).is_err() && at_copy(&it.lie).is_ok());
}

#[test]
fn a_log_that_was_opened_for_another_reader_is_checked_again() {
    let it = table::named("nodes", "a checkpoint without the required witness");
    let mut lenient = Verifier::new(Anchor::parse(it.lie.bytes("anchor")).unwrap());
    let doubts = [&it.honest, &it.lie].map(|telling| {
        let (log, strict) = (lenient.ask(telling.routes.clone()), reader(telling));
        assert_eq!(log.failure(), None);
        strict.confirm(offline(&strict, telling), &log, now_of(telling)).doubt()
    });
    assert_eq!(doubts, [None, Some(Doubt::Incomplete)]);
}

#[test]
fn only_the_present_council_dates_a_look_up() {
    for name in
        ["one present member dates the checkpoint of a change", "a fresh checkpoint from before a change"]
    {
        let it = table::named("nodes", name);
        for open in [at_node, at_copy] {
            let [honest, lie] = [&it.honest, &it.lie].map(|telling| {
                let lookup = open(telling).unwrap();
                let staleness = lookup.staleness(crate::rules::statement::unix_millis(now_of(telling)));
                (lookup.as_of().is_some(), lookup.superseded.is_some(), staleness.is_some())
            });
            assert_eq!([honest, lie], [(true, false, false), (false, true, true)], "{name}");
        }
    }
}

#[test]
fn no_list_is_whole_below_the_size_that_another_node_has_shown() {
    let telling = table::named("nodes", "a source without proofs of absence").honest;
    let file = file_of(&telling);
    let answers = [1, 2].map(|target| {
        let lookup = at_node(&telling).unwrap().with_target(target);
        (lookup.entries_about(&file, None).whole().ok(), lookup.only_entry(&file))
    });
    assert_eq!(answers, [(Some(vec![0]), Some(0)), (None, None)]);

    let partly_read = at_copy(&telling).unwrap();
    assert!(matches!(partly_read.claims, EntrySource::Partial(_)));
    assert!(
        partly_read.entries_about(&file, None).whole().is_err() && partly_read.only_entry(&file).is_none()
    );
}

#[test]
fn an_entry_is_read_only_as_the_checkpoint_has_it() {
    let telling = table::named("nodes", "a list without the withdrawal").honest;
    let (lookup, own) = (at_node(&telling).unwrap(), attestation_of(&telling));
    // The list of redactions is read only after two bundles, and until then no receipt stands in for an entry.
    let mut routes = telling.routes.clone();
    routes.0.insert("api/v1/redactions".into(), br#"{"log_size":3,"redacted":[]}"#.into());
    let offered = asked(routes, &anchor_of(&telling).unwrap()).unwrap();
    for bundle in [1, 2] {
        offered.may_be_redacted(bundle * TILE_WIDTH as u64);
    }
    assert!(!offered.may_be_redacted(2));
    for index in 0..4 {
        offered.offer(index, &own);
        assert_eq!(offered.attestation(index).ok(), lookup.attestation(index).ok());
    }
    assert!(lookup.attestation(2).is_ok_and(|there| there != own) && lookup.attestation(3).is_err());

    let it = table::named("nodes", "an erasure that names a stranger as the signer");
    let [erased, unproven] = [&it.honest, &it.lie].map(|telling| at_node(telling).unwrap());
    assert!(erased.attestation(1).is_err() && unproven.attestation(1).is_err());
    assert!(erased.attestation(2).is_err(), "a decision is not an attestation");
    let decision = |lookup: &Lookup| lookup.redaction(1).unwrap().unwrap().decision().is_some();
    assert!(decision(&erased) && !decision(&unproven));
}

#[test]
fn a_search_ends_even_if_a_node_always_has_another_page() {
    /// A node whose list has so many empty pages.
    struct Pages(u64);

    impl Source for Pages {
        fn get(&self, path: &str, _limit: usize) -> Result<Option<Vec<u8>>, Failure> {
            let page: u64 =
                path.split_once("&after=").map_or(1, |(_, after)| after.parse::<u64>().unwrap() + 1);
            let next = (page < self.0).then_some(page);
            Ok(Some(
                json!({ "log_size": 0, "root": "", "attestations": [], "next": next }).to_string().into(),
            ))
        }
    }

    let is_read = |pages| Node::new(Arc::new(Pages(pages))).search("attestor=x", 1).is_ok();
    assert_eq!([1001, 1002].map(is_read), [true, false]);
}

#[test]
fn a_list_without_its_beginning_passes_for_pruned_only_if_the_bundles_are_gone() {
    let mut story = Story::of(&[Vouch(Desk)]);
    let junk = Entry::Attestation(Stranger.sign(&Digest::of(b"other"), PLAIN_TYPE, "{}")).encode();
    let small = story.node(None);
    story.log.certify(vec![junk; TILE_WIDTH - 1]);
    assert!(story.take(Vouch(Ana)));
    let anchor = Anchor::from(story.log.history.clone());

    let checked = |mut node: Files, listed: &[u64], missing: &str| {
        node.0.retain(|path, _| !path.starts_with(missing));
        let list = EntryList { indexes: listed.into(), shortfall: Some(Shortfall::Beginning) };
        let list = asked(node, &anchor).unwrap().check_pruning(&photo(), list);
        (list.indexes, list.shortfall)
    };
    let (node, first_bundle) = (story.node(None), "tile/entries/000");
    assert_eq!(checked(node.clone(), &[256], first_bundle), (vec![256], Some(Shortfall::Beginning)));
    assert_eq!(checked(node.clone(), &[256], "nothing"), (vec![0, 256], None));
    assert_eq!(checked(node.clone(), &[], "nothing"), (vec![0], Some(Shortfall::Other)));
    assert_eq!(checked(node, &[256], "api/v1/subjects").1, Some(Shortfall::Other));
    assert_eq!(checked(small, &[], first_bundle).1, Some(Shortfall::Other), "only full bundles are pruned");
}

#[test]
fn a_list_tells_which_part_it_lacks() {
    let shortfall = |name| {
        let telling = table::named("nodes", name).lie;
        let (lookup, signer) = (at_node(&telling).unwrap(), attestation_of(&telling).attestor().clone());
        let list =
            |preferred| lookup.node.entries_about(&file_of(&telling), preferred, &lookup.log.checkpoint);
        [None, Some(&signer)].map(|preferred| list(preferred).unwrap().shortfall.unwrap())
    };
    assert_eq!(shortfall("a list without the finding"), [Shortfall::Other; 2]);
    // The node fails to list the signer's entries, which pruning doesn't explain.
    assert_eq!(shortfall("a list that is empty"), [Shortfall::Beginning, Shortfall::Other]);
}

#[test]
fn a_node_that_proves_no_records_is_asked_for_sixteen() {
    let telling = table::named("nodes", "an earlier record as the last").honest;
    let signer = *attestation_of(&telling).attestor().key();
    let is_proven_after = |failures: u8| {
        let lookup = at_node(&telling).unwrap();
        for seed in 0..failures {
            assert!(lookup.key(&SigningKey::from_seed(&[seed; 32]).verifying_key()).is_none());
        }
        assert!(lookup.has_missed_records());
        lookup.key(&signer).is_some()
    };
    assert_eq!([15, 16].map(is_proven_after), [true, false]);
}

#[test]
fn a_replay_takes_no_date_from_a_fork_or_from_another_size() {
    let story = Story::of(&[Enrol(Ana), Vouch(Ana), ReportTheft(Ana, 0)]);
    let (index, attestation, _) = &story.said[0];
    let anchor = Anchor::from(story.log.history.clone());
    let provenance = |source: Files| {
        let lookup = Lookup::replay(Arc::new(source), &anchor, &story.log.history).unwrap();
        lookup.provenance(*index as u64, attestation, Some(&anchor))
    };
    assert_eq!(provenance(story.replayed()), Provenance::Void);

    let route = |size| format!("api/v1/subjects/{}/proof?size={size}", standing_subject(&Topic::Start));
    let without_receipts = || {
        let mut files = story.log.serve(None);
        files.0.retain(|path, _| !path.contains("receipts"));
        files
    };
    let [mut forks, mut first] = [without_receipts(), without_receipts()];
    let earliest = story.replayed().0[&route(*index)].clone();
    for size in 1..=story.log.entries.len() {
        // This log reaches the size in its first batch, long before the theft.
        let (mut fork, mut files) = (MemoryLog::new(RulesVersion::LATEST), Files::default());
        fork.certify(vec![Entry::Attestation(attestation.clone()).encode(); size]);
        fork.add_checkpoints(&mut files);
        forks.0.insert(route(size), files.0[&route(size)].clone());
        first.0.insert(route(size), earliest.clone());
    }
    for liar in [forks, first] {
        assert_eq!(provenance(liar), Provenance::Undecided(Undecided::Unproven));
    }
}

#[test]
fn a_replay_without_earlier_checkpoints_leaves_a_theft_undecided() {
    let mut story = Story::of(&[Enrol(Ana), Vouch(Ana), ReportTheft(Ana, 0)]);
    let junk = Entry::Attestation(Stranger.sign(&Digest::of(b"other"), PLAIN_TYPE, "{}")).encode();
    story.log.certify(vec![junk; 80]);
    let (index, attestation, _) = &story.said[0];
    let anchor = Anchor::from(story.log.history.clone());
    let provenance = |source: Files, anchor_for_dates| {
        let lookup = Lookup::replay(Arc::new(source), &anchor, &story.log.history).unwrap();
        lookup.provenance(*index as u64, attestation, anchor_for_dates)
    };
    assert_eq!(provenance(story.replayed(), Some(&anchor)), Provenance::Void);
    assert_eq!(provenance(story.replayed(), None), Provenance::Undecided(Undecided::Unproven));
    let only_tiles = provenance(story.log.serve(None), Some(&anchor));
    assert!(matches!(only_tiles, Provenance::Undecided(Undecided::Failed(_))), "{only_tiles:?}");
}

#[test]
fn a_replay_refuses_a_registry_that_does_not_follow_from_the_log() {
    let failures = [true, false].map(|is_logged| {
        let mut story = Story::of(&[Vouch(Desk)]);
        let revocation = unnamed_revocation(Desk.key().verifying_key(), None);
        let batch = story.log.execute(revocation, &[Desk.key()]).unwrap();
        let other = Entry::Attestation(Stranger.sign(&photo(), PLAIN_TYPE, "{}")).encode();
        story.log.certify(if is_logged { batch } else { vec![other] });
        Verifier::new(story.log.history.clone().into()).replay(story.log.serve(None)).failure().cloned()
    });
    assert!(
        matches!(&failures, [None, Some(Failure::CheckFailed(reason))] if reason.contains("the council certified"))
    );
}

#[test]
fn a_receipt_is_neither_confirmed_nor_refuted_without_its_tile() {
    let mut story = Story::of(&[Vouch(Desk)]);
    let junk = Entry::Attestation(Stranger.sign(&Digest::of(b"other"), PLAIN_TYPE, "{}")).encode();
    story.log.certify(vec![junk; TILE_WIDTH]);
    let anchor = Anchor::from(story.log.history.clone());
    let signed = checkpoint(Receipt::parse(story.said[0].2.as_bytes()).unwrap().checkpoint()).unwrap();

    let mut node = story.node(None);
    assert_eq!(asked(node.clone(), &anchor).unwrap().has_in_history(&signed), Ok(true));
    node.0.insert("tile/0/000".into(), vec![0; 32 * TILE_WIDTH]);
    assert!(asked(node.clone(), &anchor).unwrap().has_in_history(&signed).is_err());
    node.0.remove("tile/0/000");
    assert!(asked(node, &anchor).unwrap().has_in_history(&signed).is_err());
}

#[test]
fn a_later_bundle_passes_for_pruned_only_if_the_first_is_gone_too() {
    let mut story = Story::of(&[]);
    let junk = Entry::Attestation(Stranger.sign(&Digest::of(b"other"), PLAIN_TYPE, "{}")).encode();
    story.log.certify(vec![junk.clone(); TILE_WIDTH]);
    assert!(story.take(Vouch(Desk)));
    story.log.certify(vec![junk; TILE_WIDTH]);
    let anchor = Anchor::from(story.log.history.clone());

    let shortfall = |missing: &str, given| {
        let mut node = story.node(None);
        node.0.retain(|path, _| !path.starts_with(missing));
        let list = EntryList { indexes: Vec::new(), shortfall: Some(given) };
        asked(node, &anchor).unwrap().check_pruning(&photo(), list).shortfall.unwrap()
    };
    assert_eq!(shortfall("tile/entries/00", Shortfall::Beginning), Shortfall::Beginning);
    assert_eq!(shortfall("tile/entries/001", Shortfall::Beginning), Shortfall::Other);
    assert_eq!(shortfall("nothing", Shortfall::End), Shortfall::End);
}

#[test]
fn a_checkpoint_that_a_node_has_just_shown_is_checked_like_any_other() {
    let it = table::named("nodes", "a checkpoint that two of four have cosigned");
    let anchor = anchor_of(&it.honest).unwrap();
    let [genuine, forged] =
        [&it.honest, &it.lie].map(|telling| Note::parse(&telling.routes.0["checkpoint"]).unwrap());
    for shown in [&genuine, &forged] {
        let source = Arc::new(Cache::new(Arc::new(it.honest.routes.clone())));
        assert_eq!(Lookup::open(source, Some(&anchor), Some(shown), &[]).unwrap().log.note, genuine);
    }
}

/// Opens the log at a node whose responses to some routes are changed.
fn garbled(telling: &Telling, route: &str, change: impl Fn(&mut serde_json::Value)) -> Lookup {
    let mut routes = telling.routes.clone();
    for (_, body) in routes.0.iter_mut().filter(|(path, _)| path.contains(route)) {
        let mut answer = serde_json::from_slice(body).unwrap();
        change(&mut answer);
        *body = answer.to_string().into();
    }
    asked(routes, &anchor_of(telling).unwrap()).unwrap()
}

#[test]
fn a_malformed_record_proves_nothing() {
    let telling = table::named("nodes", "an earlier record as the last").honest;
    let signer = *attestation_of(&telling).attestor().key();
    let route = standing_subject(&Topic::Key((&signer).into())).to_string();
    let is_proven = |field: &str, value: &serde_json::Value| {
        garbled(&telling, &route, |answer| answer["last"][field] = value.clone()).key(&signer).is_some()
    };
    assert!(garbled(&telling, &route, |_| ()).key(&signer).is_some());
    for (field, value) in [
        ("entry", json!(null)),
        ("entry", json!("!")),
        ("hashes", json!(["no hash"])),
        ("hashes", json!(vec![Digest::of(b"").to_string(); 100])),
        ("index", json!(u64::MAX)),
        ("earlier", json!("no hash")),
    ] {
        assert!(!is_proven(field, &value), "{field}: {value}");
    }
}

#[test]
fn a_period_of_grace_without_a_beginning_ends_a_keys_term() {
    let telling = table::named("nodes", "an earlier record as the last").honest;
    let statement = crate::Statement::of_entry(0, attestation_of(&telling));
    let shown = at_node(&telling).unwrap().keys().unwrap().key(statement.attestor().key()).unwrap();
    let term = |grace_until: Option<&str>| {
        let mut said = shown.clone();
        (said.answer.revoked_at, said.answer.grace_until) = (None, grace_until.map(String::from));
        let mut routes = telling.routes.clone();
        let path = jurat_api::registry_json::KeyQuery::Key(statement.attestor().key().into()).path();
        routes.0.insert(path.trim_start_matches('/').into(), serde_json::to_vec(&said).unwrap());
        let lookup = Lookup::of_log(Arc::new(routes), Some(&anchor_of(&telling).unwrap())).unwrap();
        lookup.keys().unwrap().in_term(&statement)
    };
    assert!(matches!(term(None), crate::rules::keys::InTerm::Yes));
    assert!(matches!(term(Some("2030-01-01T00:00:00Z")), crate::rules::keys::InTerm::No));
}

#[test]
fn a_malformed_receipt_or_proof_gives_no_date() {
    let story = Story::of(&[Enrol(Ana), Vouch(Ana), ReportTheft(Ana, 0)]);
    let (index, attestation, receipt) = &story.said[0];
    let anchor = Anchor::from(story.log.history.clone());
    let leaf = Entry::Attestation(attestation.clone()).leaf_hash();
    let is_dated = |receipt: &str| {
        let mut node = story.node(None);
        node.0.insert(format!("api/v1/receipts/{leaf}"), json!({ "receipt": receipt }).to_string().into());
        asked(node, &anchor).unwrap().first_covering(&leaf, &anchor).unwrap().is_some()
    };
    let other_epoch = receipt.replace("jurat.batch 0 ", "jurat.batch x ");
    let no_note = receipt.replace("\u{2014} ", "- ");
    assert_eq!([receipt, "no receipt", &other_epoch, &no_note].map(is_dated), [true, false, false, false]);

    for (sound, broken) in
        [("subject ", "object "), ("\u{2014} ", "- "), ("jurat.batch 0 ", "jurat.batch x ")]
    {
        let mut files = story.replayed();
        files.0.retain(|path, _| !path.contains("receipts"));
        for (_, body) in files.0.iter_mut().filter(|(path, _)| path.contains("/proof?size=")) {
            *body = str::from_utf8(body).unwrap().replace(sound, broken).into();
        }
        let lookup = Lookup::replay(Arc::new(files), &anchor, &story.log.history).unwrap();
        let provenance = lookup.provenance(*index as u64, attestation, Some(&anchor));
        assert!(matches!(provenance, Provenance::Undecided(_)), "{broken}: {provenance:?}");
    }
}

#[test]
fn a_malformed_chain_of_records_proves_no_federations_end() {
    let telling = table::named("nodes", "a statement just after the end of its federation").lie;
    let signer = *attestation_of(&telling).attestor().key();
    let is_proven = |field: &str| {
        let lookup = garbled(&telling, "/proof", |answer| {
            if answer["before"][0].is_object()
                && let Some(value) = answer.pointer_mut(field)
            {
                *value = json!("no hash");
            }
        });
        lookup.keys().unwrap().membership(&(&signer).into()).is_some()
    };
    assert_eq!(["/nothing", "/before/0/earlier", "/last/earlier"].map(is_proven), [true, false, false]);
}

impl Story {
    fn anchor(&self) -> Anchor {
        self.log.history.clone().into()
    }

    /// Returns a checkpoint's note with a valid cosignature that has no date.
    fn undated(&self, note: &str) -> String {
        self.log.sign(&checkpoint(note).unwrap(), UnixSeconds::UNDATED).to_string()
    }

    /// Returns a story whose thief's statement begins the second tile. It is not the last of its batch, so its own
    /// receipt doesn't prove it to be void.
    fn with_theft_after_a_tile() -> (Self, Attestation) {
        let mut story = Self::of(&[Enrol(Ana)]);
        let junk =
            |file: &[u8]| Entry::Attestation(Stranger.sign(&Digest::of(file), PLAIN_TYPE, "{}")).encode();
        story.log.certify(vec![junk(b"earlier"); TILE_WIDTH - 1 - story.log.entries.len()]);
        // In this log, two sequence numbers are adjacent only if the first batch has one entry.
        story.log.certify(vec![junk(b"just before")]);
        let forged = Ana.sign(&photo(), PLAIN_TYPE, "{}");
        story.log.certify(vec![Entry::Attestation(forged.clone()).encode(), junk(b"later")]);
        story.said.push((TILE_WIDTH, forged.clone(), String::new()));
        assert!(story.take(ReportTheft(Ana, 0)));
        (story, forged)
    }
}

/// Returns true if a theft is undecided because of a failure with these words.
fn has_failed(provenance: &Provenance, words: &str) -> bool {
    matches!(provenance, Provenance::Undecided(Undecided::Failed(failure)) if failure.message().contains(words))
}

#[test]
fn a_failed_request_or_an_undated_cosignature_gives_no_date() {
    let story = Story::of(&[Vouch(Desk)]);
    let ((_, attestation, receipt), anchor) = (&story.said[0], story.anchor());
    let statement = Statement::of_entry(0, attestation.clone());
    let is_dated = |lookup: Result<Lookup, _>| lookup.unwrap().logged_by(&statement, &anchor).is_some();

    let (node, path) = (story.node(None), receipt_path(attestation));
    let note = str::from_utf8(&node.0["checkpoint"]).unwrap();
    let undated = json!({ "receipt": receipt.replace(note, &story.undated(note)) });
    let nodes = [node.clone(), node.busy_at(&path), node.with(&path, &undated)];
    assert_eq!(nodes.map(|node| is_dated(asked(node, &anchor))), [true, false, false]);

    let copies = [node.clone(), node.with("checkpoint", &story.undated(note))];
    let replay = |copy| Lookup::replay(Arc::new(copy), &anchor, &story.log.history);
    assert_eq!(copies.map(|copy| is_dated(replay(copy))), [true, false]);
}

#[test]
fn a_node_that_fails_during_the_search_for_dates_leaves_a_theft_undecided() {
    let (story, forged) = Story::with_theft_after_a_tile();
    let (mut node, anchor) = (story.node(None), story.anchor());
    story.log.add_receipts(&mut node);
    let provenance = |node| asked(node, &anchor).unwrap().provenance(256, &forged, Some(&anchor));
    assert_eq!(provenance(node.clone()), Provenance::Void);

    let earlier = format!("api/v1/receipts/{}", leaf_hash(&story.log.entries[255]));
    for (node, words) in [
        (node.busy_at(&receipt_path(&forged)), "busy"),
        (node.busy_at(&earlier), "busy"),
        (node.without("tile/0/000"), "tile/0/000"),
    ] {
        let found = provenance(node);
        assert!(has_failed(&found, words), "{words}: {found:?}");
    }
}

#[test]
fn a_replay_takes_no_date_from_a_source_that_fails_or_lacks_its_tiles() {
    let (story, forged) = Story::with_theft_after_a_tile();
    let (mut node, anchor) = (story.log.serve(None), story.anchor());
    let copy = node.without("api/");
    story.log.add_receipts(&mut node);
    let replay = |source| Lookup::replay(Arc::new(source), &anchor, &story.log.history).unwrap();
    let provenance = |lookup: Lookup| lookup.provenance(256, &forged, Some(&anchor));

    let earlier = format!("api/v1/receipts/{}", leaf_hash(&story.log.entries[255]));
    assert_eq!(provenance(replay(node.clone())), Provenance::Void);
    assert!(has_failed(&provenance(replay(node.busy_at(&earlier))), "busy"));

    let with_spare = |spare| provenance(replay(copy.clone()).with_spares(vec![Arc::new(spare)]));
    assert_eq!(with_spare(node.clone()), Provenance::Void);
    for missing in ["tile/0/000", "tile/0/001"] {
        assert!(has_failed(&with_spare(node.without(missing)), "gives no checkpoint"), "{missing}");
    }
}

#[test]
fn a_proof_without_a_checkpoint_gives_no_date() {
    let story = Story::of(&[Enrol(Ana), Vouch(Ana), ReportTheft(Ana, 0)]);
    let ((index, attestation, _), anchor) = (&story.said[0], story.anchor());
    let honest = story.replayed().without("api/v1/receipts/");
    let mut bare = honest.clone();
    let route = |size| format!("api/v1/subjects/{}/proof?size={size}", standing_subject(&Topic::Start));
    let proof = story.node(None).0[&route(story.log.entries.len())].clone();
    bare.0.extend((1..=story.log.entries.len()).map(|size| (route(size), proof.clone())));

    let found = [honest, bare].map(|source| {
        let lookup = Lookup::replay(Arc::new(source), &anchor, &story.log.history).unwrap();
        lookup.provenance(*index as u64, attestation, Some(&anchor))
    });
    assert_eq!(found, [Provenance::Void, Provenance::Undecided(Undecided::Unproven)]);
}

#[test]
fn a_node_adds_no_earlier_record_that_it_cannot_prove() {
    let mut story = Story::of(&[Enrol(Ana)]);
    assert!(story.administer(Act::Dissolve, &[Admin.key()]));
    let (node, subject) = (story.node(None), standing_subject(&Topic::Federation(paper())));
    let route = format!("api/v1/subjects/{subject}/proof?size={}", story.log.entries.len());
    let log = asked(node.clone(), &story.anchor()).unwrap().log;
    let records_before =
        |node: Files| Prover::new(Node::new(Arc::new(node)), &log).ask(&subject).unwrap().before.len();

    assert_eq!(records_before(node.clone()), 1);
    for (field, value) in [
        ("/before", json!([])),
        ("/before/0/entry", json!(null)),
        ("/before/0/hashes", json!([])),
        ("/before/0/index", json!(u64::MAX)),
        ("/before/0/index", json!(story.log.entries.len())),
    ] {
        let mut answer: serde_json::Value = serde_json::from_slice(&node.0[&route]).unwrap();
        *answer.pointer_mut(field).unwrap() = value;
        assert_eq!(records_before(node.with(&route, &answer)), 0, "{field}");
    }
}

#[test]
fn a_key_is_not_proven_without_the_records_of_its_federation_and_of_the_start() {
    let telling = table::named("nodes", "an earlier record as the last").honest;
    let signer = *attestation_of(&telling).attestor().key();
    let federation = at_node(&telling).unwrap().key(&signer).unwrap().answer.federation.unwrap().id;
    let found = [Stranger.topic(), Topic::Federation(federation), Topic::Start].map(|topic| {
        let route = standing_subject(&topic).to_string();
        let lookup = garbled(&telling, &route, |answer| answer["last"]["entry"] = json!(null));
        (lookup.keys().unwrap().has_records(), lookup.key(&signer).is_some())
    });
    assert_eq!(found, [(true, true), (true, false), (false, false)]);
}

#[test]
fn no_standing_is_proven_under_a_checkpoint_without_a_valid_batch_stamp() {
    let story = Story::of(&[Enrol(Ana)]);
    // A history would refuse a malformed stamp before any record is read.
    let (node, policy) = (story.node(None), Anchor::from(story.anchor().present_policy().unwrap()));
    let note = Note::parse(&node.0["checkpoint"]).unwrap();
    let is_proven = |[batch, registry]: [&str; 2]| {
        let text = note.text().as_str().replace("jurat.batch", batch).replace("jurat.registry", registry);
        let checkpoint = Checkpoint::parse(&NoteText::new(text).unwrap()).unwrap();
        let signed = story.log.sign(&checkpoint, UnixSeconds::new(story.log.now() / 1000).unwrap());
        let lookup = asked(node.with("checkpoint", &signed), &policy).unwrap();
        assert!(lookup.keys().unwrap().has_records());
        lookup.key(&Ana.key().verifying_key()).is_some()
    };
    let lines = [["jurat.batch", "jurat.registry"], ["one", "other"], ["jurat.batch x", "jurat.registry"]];
    assert_eq!(lines.map(is_proven), [true, false, false]);
}

#[test]
fn saved_records_prove_a_key_only_if_they_are_whole() {
    let telling = table::named("nodes", "a statement just after the end of its federation").lie;
    let (lookup, signer) = (at_node(&telling).unwrap(), *attestation_of(&telling).attestor().key());
    // Like those of a pack, these keys have no node to ask, and nothing has sifted their records.
    let saved = || Keys::new(lookup.log.checkpoint.clone(), None);
    assert!(saved().key(&signer).is_none());

    let found = [None, Some(u64::MAX)].map(|index| {
        let (mut keys, prover) = (saved(), Prover::new(lookup.node.clone(), &lookup.log));
        keys.prove_with(move |subject| {
            let mut answer = prover.ask(subject)?;
            for record in &mut answer.before {
                record.index = index.unwrap_or(record.index);
            }
            Ok(answer)
        });
        (keys.key(&signer).is_some(), keys.membership(&(&signer).into()).is_some())
    });
    assert_eq!(found, [(true, true), (true, false)]);
}

#[test]
fn only_a_tile_on_the_edge_fails_an_opening_and_it_is_requested_once() {
    let story = Story::of(&[Vouch(Desk)]);
    let open = |busy: &str| {
        let requests = Arc::default();
        let source = Arc::new(Recorder(story.node(None).busy_at(busy), Arc::clone(&requests)));
        let opened =
            Lookup::open(Arc::new(Cache::new(source)), Some(&story.anchor()), None, &[Need::Entry(0)]);
        (opened.err(), requests.lock().unwrap().iter().filter(|path| *path == busy).count())
    };
    assert_eq!(open("tile/entries/000.p/1"), (None, 1));
    assert_eq!(open("tile/0/000.p/1"), (Some(Failure::unreachable("tile/0/000.p/1: busy")), 1));
}

#[test]
fn any_entry_may_be_redacted_unless_the_list_of_redactions_is_read() {
    let story = Story::of(&[Vouch(Desk)]);
    let (path, list) = ("api/v1/redactions", json!({ "log_size": 1, "redacted": [] }));
    let honest = story.node(None).with(path, &list);
    let nodes = [honest.clone(), honest.busy_at(path), honest.without(path), honest.with(path, &"[")];
    let found = nodes.map(|node| {
        let lookup = asked(node, &story.anchor()).unwrap();
        // The list is read only after two bundles.
        assert!(lookup.may_be_redacted(256) && lookup.may_be_redacted(512));
        lookup.may_be_redacted(0)
    });
    assert_eq!(found, [false, true, true, true]);
}
