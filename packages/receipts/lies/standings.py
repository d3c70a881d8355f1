"""Nodes that lie about keys: their records, their federations, and the dates around a theft."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from council import Fields, member
from keys import Signer, b64, compact
from ledger import DESK, WITNESSES, Entry, Head, SubjectMap, attestation, filler, renamed, rfc3339, root_of, time_of
from node import (
    ADMIN,
    ATTESTOR,
    DISSOLVED,
    PAPER,
    START,
    SUSPENDED,
    Node,
    federation_record,
    federation_topic,
    key_record,
    key_topic,
    log,
    proof_route,
    receipt_route,
    rotated,
    start_record,
    subject_of,
)
from reader import (
    ANA,
    BOSS,
    BY_ANA,
    CAPTION,
    ENROLLED,
    FINDING,
    FOUR,
    INCOMPLETE,
    KEY_UNPROVEN,
    MIXED,
    STALE,
    STOLEN,
    STRANGER,
    TRUSTED,
    TWO_LOGS,
    UNKNOWN_SIGNER,
    WITHDRAWN,
    A,
    B,
    C,
    asked,
    in_other_log,
    node_of,
    showing,
    told,
    withdrawal,
)
from table import Lie, Telling, any_of


def lies() -> Iterator[Lie]:
    for kind in (records, endings, dates, claims, leavers, hearsay):
        yield from kind()


def records() -> Iterator[Lie]:
    node = node_of(*ENROLLED, BY_ANA, key_record(ANA, stolen_since=time_of(0)))
    honest = asked(node, STOLEN)
    subject = subject_of(key_topic(ANA))
    first, last = node.proven([2]), node.proven([2, 4])
    for name, lie in (
        ("an earlier record as the last", node.with_proof(subject, last=first)),
        (
            "an earlier record's bytes at the last index",
            node.with_proof(subject, last=last | {"entry": first["entry"]}),
        ),
        ("a record without its bytes", node.with_proof(subject, last=last | {"entry": None})),
        ("a record with a negative index", node.with_proof(subject, last=last | {"index": -1})),
        ("a proof without its record", node.with_proof(subject, last=None)),
        (
            "a record's proof from an earlier map",
            node.with_proof(subject, proof=node.first_covering(3).proof(subject), last=first),
        ),
        (
            "another key's absence in place of a record",
            node.with_proof(subject, proof=node.head.proof(subject_of(key_topic(BOSS)))),
        ),
        ("no record of the federation", node.serving(proof_route(subject_of(federation_topic())), None)),
        ("no record of the start", node.serving(proof_route(subject_of(START)), None)),
    ):
        yield Lie(name, honest, asked(lie, KEY_UNPROVEN))

    honest = asked(node_of(*ENROLLED, BY_ANA), TRUSTED)
    misfiled = replace(key_record(BOSS), subjects=(subject,))
    yield Lie(
        "another key's record under this key's subject",
        honest,
        asked(node_of(*ENROLLED[:2], misfiled, BY_ANA), KEY_UNPROVEN),
    )
    lookalike = replace(key_record(ANA), data=b"\1\4" + log(*ENROLLED)[2].data[2:])
    yield Lie(
        "an entry of another kind that looks like a record",
        honest,
        asked(node_of(*ENROLLED[:2], lookalike, BY_ANA), KEY_UNPROVEN),
    )
    # Anyone can log a statement again under another name, and hand the reader the receipt of that copy.
    again = renamed(BY_ANA, ANA, "alias")
    start, enrolment = ENROLLED[:2], key_record(ANA, enrolled=3)
    yield Lie(
        "a copy of a statement from before its key's enrolment",
        told(node_of(*ENROLLED, BY_ANA, again), TRUSTED, has=again, federation=PAPER),
        told(node_of(*start, BY_ANA, enrolment, again), UNKNOWN_SIGNER, has=again, federation=PAPER),
    )
    lie = node_of(key_record(ANA), *ENROLLED[:2], BY_ANA)
    yield Lie("an enrolment from before the start of the records", honest, asked(lie, UNKNOWN_SIGNER))
    yield Lie(
        "a key of a federation without a record",
        honest,
        asked(node_of(start_record(), key_record(ANA), BY_ANA), KEY_UNPROVEN),
    )

    node = node_of(CAPTION)
    honest = told(node, TRUSTED)
    fourth = showing(node, replace(node.head, registry=b"jurat/v4/registry\nand its tables"))
    yield Lie("no records under rules that keep none", honest, told(fourth, KEY_UNPROVEN))
    lie = fourth.with_proof(subject_of(START), registry=b64(node.head.registry))
    yield Lie("rules that the checkpoint doesn't certify", honest, told(lie, KEY_UNPROVEN))
    squat = attestation(STRANGER, subject_of(START))
    yield Lie(
        "an attestation in place of the start of the records", honest, told(node_of(squat, CAPTION), KEY_UNPROVEN)
    )
    whole, gap = (node_of(start_record(has_gap), CAPTION) for has_gap in (False, True))
    yield Lie("no record of a key in records with a gap", told(whole, TRUSTED), told(gap, KEY_UNPROVEN))

    # The packages' tests also show both of these to one reader, which must not keep the records of the false map.
    entries = log(*ENROLLED, BY_ANA, key_record(ANA, stolen_since=time_of(0)))
    history = FOUR.after(FOUR.change(joins=member("new"), leaves=A), size=5, root=root_of(entries))
    node = node_of(*entries, history=history)
    false_map = replace(node.head, subjects=SubjectMap.of(entries[:4])).by((A, B, C), node.head.time, node.head.time, 0)
    yield Lie("an old quorum's false map of the true tree", asked(node, STOLEN), asked(showing(node, false_map), STALE))


def endings() -> Iterator[Lie]:
    """A federation vouches for no entry after the first of its trailing records that are not active."""

    suspended, dissolved = (federation_record(status) for status in (SUSPENDED, DISSOLVED))
    subject = subject_of(federation_topic())
    before = node_of(*ENROLLED, BY_ANA, suspended, dissolved)
    node = node_of(*ENROLLED, suspended, BY_ANA, dissolved)
    honest = asked(node, UNKNOWN_SIGNER)
    yield Lie("a statement just after the end of its federation", asked(before, TRUSTED), honest)

    active, ended = node.proven([1]), node.proven([1, 3])
    for name, earlier in (
        ("a federation's records without its first end", [active]),
        ("a federation's end with the bytes of an active record", [ended | {"entry": active["entry"]}]),
        ("a federation's records without an active one", [ended]),
        ("a federation's last record alone", None),
    ):
        yield Lie(name, honest, asked(node.with_proof(subject, before=earlier), KEY_UNPROVEN))
    misfiled = replace(federation_record(name="fed:rival"), subjects=(subject,))
    lie = node_of(*ENROLLED, suspended, BY_ANA, misfiled, dissolved)
    yield Lie("another federation's record among this one's", honest, asked(lie, KEY_UNPROVEN))


def dates() -> Iterator[Lie]:
    """The reader has no receipt, so the node's receipts place a statement before or after the theft of its key."""

    def story(stolen_since: int) -> Node:
        return node_of(*ENROLLED, BY_ANA, key_record(ANA, stolen_since=stolen_since))

    def found(node: Node, expect: Fields, **given: str) -> Telling:
        return told(node, expect, has=None, age=60, federation=PAPER, **given)

    def backdated(entries: Sequence[Entry]) -> Head:
        return replace(Head.of(entries, FOUR), time=time_of(0)).by(FOUR.quorum)

    signed = time_of(4)
    yield Lie(
        "a statement that is not proven to be before a theft",
        found(story(signed + 2), TRUSTED),
        found(story(signed + 1), STOLEN),
    )

    node = story(signed - 50)
    honest = found(node, STOLEN)
    entries = node.head.entries
    untrusted = {"outcome": any_of("stolen", "unchecked")}
    true_tree = backdated(entries[:4])
    for name, receipt in (
        ("a date from a fork", backdated([filler("fork"), *entries[1:4]]).receipt(3)),
        ("a date from a longer fork", backdated([*entries, filler("fork")]).receipt(3)),
        ("a date that two of four have cosigned", true_tree.by((A, B)).receipt(3)),
        ("the date of an earlier entry", node.first_covering(2).receipt(2)),
        ("an earlier checkpoint for a later entry", true_tree.receipt(3, node.first_covering(2).note)),
        (
            "a date by two of four members",
            node.first_covering(3).by((A, B, C), time_of(0), time_of(0), signed).receipt(3),
        ),
    ):
        yield Lie(name, honest, found(node.with_receipt(BY_ANA, receipt), untrusted))

    # A correction that seems to be a thief's would bring back the caption before it.
    def corrected(stolen_since: int) -> Node:
        return node_of(*ENROLLED, key_record(BOSS), BY_ANA, correction, key_record(BOSS, stolen_since=stolen_since))

    correction = attestation(BOSS, caption="a cliff")
    signed = time_of(6)
    yield Lie(
        "a correction within the clock skew of a theft",
        found(corrected(signed - 30), TRUSTED),
        found(corrected(signed - 29), INCOMPLETE),
    )

    node = corrected(signed + 50)
    honest = found(node, TRUSTED)
    entries = node.head.entries

    def postdated(entries: Sequence[Entry]) -> Head:
        return replace(Head.of(entries, FOUR), time=signed + 90).by(FOUR.quorum)

    for name, receipt in (
        ("a late batch from a fork", postdated([filler("fork"), *entries[1:6]]).receipt(5)),
        ("a late batch from a longer fork", postdated([*entries, filler("fork")]).receipt(5)),
        ("a late batch that two of four have cosigned", postdated(entries[:6]).by((A, B)).receipt(5)),
        ("a later receipt of a correction", node.head.receipt(5)),
    ):
        yield Lie(name, honest, found(node.with_receipt(correction, receipt), INCOMPLETE))
    yield Lie("no receipt of a correction", honest, found(node.serving(receipt_route(correction), None), INCOMPLETE))

    # With a late receipt at hand, the reader asks the node only for the entry's batch.
    def at_hand(node: Node, expect: Fields, **given: str) -> Telling:
        return told(node, expect, has=node.head.receipt(5), age=60, federation=PAPER, **given)

    def far_later(entries: Sequence[Entry]) -> Head:
        return replace(Head.of(entries, FOUR), time=signed + 1000).by(FOUR.quorum)

    lie = node.with_receipt(correction, far_later([filler("fork"), *entries[1:6]]).receipt(5))
    yield Lie("a fork's late batch for a receipt at hand", at_hand(node, TRUSTED), at_hand(lie, INCOMPLETE))
    lie = node.with_receipt(correction, in_other_log(far_later(entries[:6])).receipt(5))
    yield Lie(
        "another log's late batch for the same tree",
        at_hand(node, TRUSTED, anchor=TWO_LOGS),
        at_hand(lie, INCOMPLETE, anchor=TWO_LOGS),
    )

    node = showing(node, node.head.witnessed(*WITNESSES))
    for index, entry in enumerate(entries):
        node = node.with_receipt(entry, node.first_covering(index).witnessed(*WITNESSES).receipt(index))
    lie = node.with_receipt(correction, postdated(entries[:6]).by((A, B)).witnessed(*WITNESSES).receipt(5))
    yield Lie(
        "a late batch that no quorum has signed",
        found(node, TRUSTED, anchor=MIXED),
        found(lie, INCOMPLETE, anchor=MIXED),
    )

    # The old council signs an early date for the reader's receipt, which the log's own checkpoints contradict.
    entries = story(time_of(4) - 50).head.entries
    history = FOUR.after(FOUR.change(joins=member("new"), leaves=A), size=4, root=root_of(entries[:4]))
    node = node_of(*entries, history=history)
    honest, lie_telling = (
        told(node, STOLEN, has=has, federation=PAPER) for has in (BY_ANA, backdated(entries[:4]).receipt(3))
    )
    yield Lie("an old quorum backdates a thief's entry", honest, lie_telling)


def claims() -> Iterator[Lie]:
    """A thief has the key too, and so can name a date of the theft, or enrol the key in a federation."""
    before, after = time_of(4) - 50, time_of(4) + 50

    def disputed_date(is_admitted: bool, stolen_since: int, own_claim: int, expect: Fields) -> Telling:
        theft = key_record(ANA, stolen_since=stolen_since, own_claim=own_claim)
        federation = federation_record(is_admitted=is_admitted)
        return asked(node_of(start_record(), federation, key_record(ANA), BY_ANA, theft), expect)

    honest = disputed_date(False, after, after, TRUSTED)
    yield Lie("a thief's late date against a federation's", honest, disputed_date(False, before, after, STOLEN))
    yield Lie("a thief's federation names a late date", honest, disputed_date(False, after, before, STOLEN))
    honest = disputed_date(True, before, before, STOLEN)
    yield Lie(
        "a thief's early date against an admitted federation's", honest, disputed_date(True, after, before, TRUSTED)
    )

    def cleared(expect: Fields, *first: Entry, enrolled: int, is_admitted: bool = False) -> Telling:
        """An admin of the desk's federation withdraws the desk's finding."""
        rival = federation_record(name="fed:rival", is_admitted=is_admitted)
        records = (key_record(DESK, ATTESTOR, "fed:rival", enrolled=enrolled), key_record(BOSS, ADMIN, "fed:rival"))
        return told(node_of(CAPTION, *first, rival, *records, withdrawal(FINDING, BOSS)), expect)

    voided = {"outcome": "unchecked", "doubt": "voided-finding"}
    early, late = (start_record(), FINDING), (FINDING, start_record())
    honest = cleared(TRUSTED, *early, enrolled=1)
    yield Lie("a later federation's admin withdraws a finding", honest, cleared(voided, *early, enrolled=2))
    lie = cleared(voided, *late, enrolled=0)
    yield Lie("a finding from before the records of its federation", cleared(TRUSTED, *early, enrolled=0), lie)
    yield Lie(
        "an early finding in a federation that is not admitted",
        cleared(TRUSTED, *late, enrolled=0, is_admitted=True),
        lie,
    )


def leavers() -> Iterator[Lie]:
    """A key can't clear its own finding after it was replaced or stolen, or after the end of its federation."""
    finding = attestation(ANA, finding="staged")
    taken_back = withdrawal(finding, ANA)
    voided = {"outcome": "unchecked", "doubt": "voided-finding"}
    suspended = federation_record(SUSPENDED)
    for name, after, before in (
        ("its rotation", rotated(ANA, 6), rotated(ANA, 5)),
        ("its federation's end", suspended, suspended),
    ):
        honest = told(node_of(*ENROLLED, CAPTION, finding, taken_back, after), TRUSTED, federation=PAPER)
        lie = told(node_of(*ENROLLED, CAPTION, finding, before, taken_back), voided, federation=PAPER)
        yield Lie(f"a key withdraws its finding after {name}", honest, lie)

    def stolen(since: int) -> Node:
        return node_of(*ENROLLED, finding, CAPTION, taken_back, key_record(ANA, stolen_since=since))

    honest = told(stolen(time_of(6) + 50), TRUSTED, federation=PAPER)
    node = stolen(time_of(4) + 50)
    yield Lie("a thief withdraws a finding", honest, told(node, voided, federation=PAPER))
    # The reader's own receipt is of an earlier entry, and shows that the withdrawal is later than the theft.
    entries = node.head.entries
    history = FOUR.after(FOUR.change(joins=member("new"), leaves=A), size=6, root=root_of(entries[:6]))
    node = node_of(*entries, history=history)
    early = replace(node.first_covering(5), time=time_of(4)).by(FOUR.quorum).receipt(5)
    lie = told(node.with_receipt(taken_back, early), voided, federation=PAPER)
    yield Lie("an old quorum backdates a thief's withdrawal of a finding", honest, lie)


def hearsay() -> Iterator[Lie]:
    """A node's word on a key can bring bad news, but no good news."""

    def saying(node: Node, signer: Signer, **fields: object) -> Node:
        federation = {"id": PAPER, "name": "A paper", "status": "active", "on_council": False, "admitted": True}
        word = {"log_size": 0, "root": "", "time": rfc3339(time_of(9)), "key": signer.key.public.hex()}
        word |= {"standing": "in-use", "federation": federation, "role": "attestor"} | fields
        unproven = node.serving(proof_route(subject_of(key_topic(signer))), None)
        return unproven.serving(f"api/v1/registry/keys/{signer.key.public.hex()}", compact(word))

    node = node_of(*ENROLLED, key_record(DESK), CAPTION, key_record(DESK, stolen_since=time_of(0)))
    truth = saying(node, DESK, standing="revoked", revoked_by="federation", stolen_since=rfc3339(time_of(0)))
    yield Lie("a node's word that a stolen key is in use", told(truth, STOLEN), told(saying(node, DESK), KEY_UNPROVEN))

    node = node_of(*ENROLLED, key_record(BOSS, ADMIN), BY_ANA, withdrawal(BY_ANA, BOSS))
    honest = asked(saying(node, BOSS, role="admin"), WITHDRAWN)
    yield Lie("a node's word that an admin is none", honest, asked(saying(node, BOSS), KEY_UNPROVEN))
