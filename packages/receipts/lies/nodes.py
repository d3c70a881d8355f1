"""Nodes that lie to a reader in one way."""

from collections.abc import Iterator
from dataclasses import replace

import standings
from council import Fields, member
from keys import Signer, number, sha256
from ledger import (
    DESK,
    DIGEST,
    WITNESSES,
    Entry,
    Head,
    SubjectMap,
    attestation,
    filler,
    fillers,
    policy,
    rfc3339,
    root_of,
    time_of,
)
from node import (
    ADMIN,
    PAPER,
    TEAM,
    TILE_WIDTH,
    Node,
    federation_record,
    key_record,
    key_topic,
    list_route,
    listing,
    proof_route,
    receipt_route,
    subject_of,
    tombstone,
)
from reader import (
    BOSS,
    BY_ANA,
    CAPTION,
    DISPUTED,
    ENROLLED,
    ERASED,
    FINDING,
    FOUR,
    HOUR,
    INCOMPLETE,
    INVALID,
    MIXED,
    SOLO,
    STALE,
    STRANGER,
    TRUSTED,
    TWO_LOGS,
    WITHDRAWAL_TYPE,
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
from table import PACKAGES, Lie, Telling, any_of, says


def lies() -> Iterator[Lie]:
    for kind in (checkpoints, freshness, lists, withdrawals, reasons, stand_ins, growth, standings.lies):
        yield from kind()


def checkpoints() -> Iterator[Lie]:
    node = node_of(CAPTION, withdrawal(CAPTION))
    honest = told(node, WITHDRAWN)
    hiding = replace(node.head, subjects=SubjectMap.of([CAPTION]))
    yield Lie("a checkpoint that two of four have cosigned", honest, told(showing(node, hiding.by((A, B))), INCOMPLETE))
    agreed, lie = (showing(node, head.witnessed(*WITNESSES)) for head in (node.head, hiding.by((A, B))))
    receipt = node.first_covering(0).witnessed(*WITNESSES).receipt()
    yield Lie(
        "a subject map that no quorum has signed",
        told(agreed, WITHDRAWN, has=receipt, anchor=MIXED),
        told(lie, INCOMPLETE, has=receipt, anchor=MIXED),
    )

    node = node_of(CAPTION, filler(1), filler(2))
    later = node.first_covering(1).receipt()
    honest = told(node, TRUSTED, has=later)
    fork = Head.of([CAPTION, filler("fork")], FOUR)
    yield Lie("a receipt from a fork", honest, told(node, INVALID, has=fork.receipt()))
    yield Lie(
        "a fork of the receipt's size",
        told(node_of(CAPTION, filler(1)), TRUSTED, has=later),
        told(showing(node, fork), INVALID, has=later),
    )
    yield Lie("a log that ends one entry before the receipt", honest, told(node_of(CAPTION), INCOMPLETE, has=later))
    yield Lie("an empty log", honest, told(node_of().serving(proof_route(DIGEST), None), INCOMPLETE, has=later))
    yield Lie("no log", honest, told(replace(node, lies=dict.fromkeys(node.routes())), INCOMPLETE, has=later))
    tiles = b"".join(each.leaf for each in (*fork.entries, filler(2)))
    lie = node.serving(node.tile("0"), tiles)
    yield Lie("the tiles of a fork under a true checkpoint", honest, told(lie, INCOMPLETE, has=fork.receipt()))

    # The hash of a full tile is stored in the level above, and leads to the root whatever that tile has.
    padding = fillers(TILE_WIDTH - 1)
    full = replace(node_of(CAPTION, *padding), lies=dict.fromkeys(map(receipt_route, padding)))
    full = full.serving("tile/1/000.p/1", root_of(full.head.entries))
    lie = full.serving(full.tile("0"), b"".join(each.leaf for each in (*fork.entries, *padding[1:])))
    yield Lie(
        "the full tile of a fork under its true hash",
        told(full, TRUSTED, has=full.first_covering(1).receipt()),
        told(lie, INCOMPLETE, has=fork.receipt()),
    )

    lie = showing(node, in_other_log(node.head))
    yield Lie(
        "another log with the same tree", told(node, TRUSTED, anchor=TWO_LOGS), told(lie, INCOMPLETE, anchor=TWO_LOGS)
    )

    demand = policy([], WITNESSES[:1])
    receipt = node.first_covering(0).witnessed(WITNESSES[0]).receipt()
    honest = told(showing(node, node.head.witnessed(WITNESSES[0])), TRUSTED, has=receipt, witnesses=demand)
    yield Lie(
        "a checkpoint without the required witness", honest, told(node, INCOMPLETE, has=receipt, witnesses=demand)
    )

    entries = [CAPTION, filler(1), filler(2)]
    known, forked = (
        FOUR.after(FOUR.change(joins=member(name)), size=2, root=root_of(entries[:2])) for name in ("new", "other")
    )
    node = node_of(*entries, history=known)
    lie = node.serving("api/v1/council", forked.json())
    yield Lie(
        "a history that conflicts with the reader's",
        told(node, TRUSTED),
        told(lie, {"outcome": any_of("unchecked", "invalid")}),
    )
    # The reader learns of the change from the node, and then needs four of five cosignatures.
    lie = showing(node, node.head.by((A, B, C)))
    yield Lie(
        "the old quorum after a change that the node reports",
        told(node, TRUSTED, anchor=FOUR.json()),
        told(lie, INCOMPLETE, anchor=FOUR.json()),
    )


def freshness() -> Iterator[Lie]:
    node = node_of(CAPTION)
    for name, age, beyond in (("an hour old", HOUR, 1), ("a day ahead", -24 * HOUR, -1)):
        yield Lie(
            f"a checkpoint that is over {name}", told(node, TRUSTED, age=age), told(node, STALE, age=age + beyond)
        )

    def dated(node: Node, expect: Fields, *ages: int | None) -> Telling:
        """The first three founders have cosigned so long after the batch, or without a date."""
        times = (0 if age is None else node.head.time + age for age in ages)
        return told(showing(node, node.head.by((A, B, C), *times)), expect, age=today)

    today = 2 * HOUR
    honest = dated(node, TRUSTED, today, today, 0)
    yield Lie("one of four members refreshes a checkpoint", honest, dated(node, STALE, today, 0, 0))
    yield Lie("one of four members dates a checkpoint", honest, dated(node, STALE, today, None, None))

    entries = (CAPTION, filler(1))
    history = FOUR.after(FOUR.change(joins=member("new"), leaves=A), size=2, root=root_of(entries))
    at_change = node_of(*entries, history=history)
    honest = dated(at_change, TRUSTED, 0, today, today)
    yield Lie("a retired key refreshes the checkpoint of its change", honest, dated(at_change, STALE, today, today, 0))
    yield Lie(
        "one present member dates the checkpoint of a change", honest, dated(at_change, STALE, today, today, None)
    )
    yield Lie(
        "a fresh checkpoint from before a change",
        honest,
        dated(node_of(CAPTION, history=history), STALE, today, today, today),
    )


def lists() -> Iterator[Lie]:
    unrelated = attestation(subject=sha256(b"another"))
    node = node_of(CAPTION, unrelated, attestation(STRANGER), FINDING)
    honest = told(node, DISPUTED)
    route = list_route(DIGEST)
    for name, response in (
        ("without the finding", listing([0, 2])),
        ("with another file's entry in place of the finding", listing([0, 1, 2])),
        ("with one entry twice in place of the finding", listing([0, 2, 2])),
        ("with an entry beyond the log in place of the finding", listing([0, 2, 4])),
        ("that is empty", listing([])),
    ):
        yield Lie(f"a list {name}", honest, told(node.serving(route, response), INCOMPLETE))
    # If a search fails, Rust looks for bad news in the tiles.
    not_cleared = {"outcome": any_of("disputed", "unchecked")}
    lie = node.serving(route, listing([0], next=0)).serving(f"{route}&after=0", listing([0], next=0))
    paged = node.serving(route, listing([0], next=0)).serving(f"{route}&after=0", listing([2, 3]))
    yield Lie("a list that never ends", told(paged, DISPUTED), told(lie, not_cleared))
    yield Lie("a list that is missing", honest, told(node.serving(route, None), not_cleared))

    clean = node_of(CAPTION, unrelated, attestation(STRANGER))
    lie = clean.serving(route, listing([0, 1, 2]))
    yield Lie("a whole list with another file's entry too", told(clean, TRUSTED), told(lie, INCOMPLETE))

    earlier = replace(node.head, subjects=SubjectMap.of([CAPTION]))
    search = earlier.proof().partition("\n\n")[0]
    for name, proof in (
        ("from an earlier map", f"{search}\n\n{node.head.note}"),
        ("about another file", node.head.proof(sha256(b"absent"))),
    ):
        lie = node.with_proof(DIGEST, proof=proof, entries=1).serving(route, listing([0]))
        yield Lie(f"a proof {name}", honest, told(lie, INCOMPLETE))
    lie = node.with_item(3, attestation(STRANGER, caption="fine").data)
    yield Lie("a bundle with another entry in place of the finding", honest, told(lie, INCOMPLETE))

    node = node_of(CAPTION)
    copy = replace(node, lies=dict.fromkeys(route for route in node.routes() if route.startswith("api/v1/")))
    yield Lie("a source without proofs of absence", told(node, TRUSTED), told(copy, INCOMPLETE))
    # A quorum has logged a statement that the desk never signed.
    forged = node_of(attestation(holder=STRANGER.key))
    refusal = {"outcome": any_of("unchecked", "unknown-signer")}
    yield Lie(
        "a logged statement with a forged signature", told(node, TRUSTED, has=None), told(forged, refusal, has=None)
    )


def withdrawals() -> Iterator[Lie]:
    node = node_of(CAPTION, withdrawal(CAPTION, STRANGER), withdrawal(CAPTION))
    honest = told(node, WITHDRAWN)
    route = list_route(CAPTION.id)
    yield Lie("a list without the withdrawal", honest, told(node.serving(route, listing([1])), INCOMPLETE))
    lie = node.with_proof(CAPTION.id, proof=node.head.proof(sha256(b"absent")), entries=0)
    yield Lie("another subject's absence in place of the withdrawal", honest, told(lie, INCOMPLETE))
    fork = Head.of([CAPTION, filler(1), filler(2)], FOUR)
    lie = node.with_proof(CAPTION.id, proof=fork.proof(CAPTION.id), entries=0)
    yield Lie("an absence from a fork of the same size in place of the withdrawal", honest, told(lie, INCOMPLETE))
    for name, false in (
        ("with a forged signature", withdrawal(CAPTION, holder=STRANGER.key)),
        ("by a stranger", withdrawal(CAPTION, STRANGER)),
        ("of another type", attestation(subject=CAPTION.id)),
    ):
        yield Lie(f"a withdrawal {name}", honest, told(node_of(CAPTION, false), TRUSTED))
    other = attestation(caption="a cliff")
    lie = node_of(CAPTION, withdrawal(CAPTION, STRANGER), withdrawal(other)).serving(route, listing([2]))
    yield Lie("the withdrawal of another statement", honest, told(lie, INCOMPLETE))

    def after_withdrawal(second: Entry) -> Telling:
        return told(node_of(CAPTION, withdrawal(CAPTION), second), WITHDRAWN)

    honest = after_withdrawal(attestation(DESK, CAPTION.id, WITHDRAWAL_TYPE, reason="a second reason"))
    for name, false in (
        ("a forged reason", attestation(DESK, CAPTION.id, WITHDRAWAL_TYPE, STRANGER.key, reason="a lie")),
        ("a stranger's reason", attestation(STRANGER, CAPTION.id, WITHDRAWAL_TYPE, reason="a lie")),
        ("a reason of another type", attestation(DESK, CAPTION.id, reason="a lie")),
    ):
        yield Lie(f"{name} after a true withdrawal", honest, after_withdrawal(false))

    def by_boss(role: int, federation: str = PAPER) -> Node:
        rival = federation_record(name="fed:rival")
        return node_of(*ENROLLED, rival, key_record(BOSS, role, federation), BY_ANA, withdrawal(BY_ANA, BOSS))

    honest = asked(by_boss(ADMIN), WITHDRAWN)
    yield Lie("a withdrawal by a colleague who is no admin", honest, asked(by_boss(TEAM), TRUSTED))
    yield Lie("a withdrawal by another federation's admin", honest, asked(by_boss(ADMIN, "fed:rival"), TRUSTED))
    lie = by_boss(ADMIN).serving(proof_route(subject_of(key_topic(BOSS))), None)
    yield Lie("no record of the admin who withdrew", honest, asked(lie, INCOMPLETE))


def reasons() -> Iterator[Lie]:
    """Each of these refusals has a later one behind it, so only the reason shows that it is there."""

    def unknown(name: str, node: Node, wording: str, has: Entry | str = CAPTION) -> Lie:
        lie = told(node, {**INCOMPLETE, "withdrawal": {"status": "unknown", "reason": says(wording)}}, has=has)
        return Lie(f"the reason for {name}", told(honest, WITHDRAWN), lie, PACKAGES)

    taken_back = withdrawal(CAPTION)
    honest = node_of(CAPTION, taken_back)
    yield unknown("a short list", honest.serving(list_route(CAPTION.id), listing([])), "is incomplete")
    withheld = b"\1\x87" + tombstone(1, taken_back, DESK) + b"an order"
    yield unknown("a withheld entry", honest.with_item(1, withheld), "entry 1 is withheld")
    later = Head.of([filler(0), CAPTION], FOUR).receipt(1)
    yield unknown("a short log", node_of(filler(0)), "before the receipt's", later)
    for name, node, wording in (
        ("a copy", node_of(CAPTION), "no proofs of absence"),
        ("an empty log", node_of(), "empty"),
    ):
        copy = replace(node, lies=dict.fromkeys(route for route in node.routes() if route.startswith("api/v1/")))
        yield unknown(name, copy, wording, honest.first_covering(0).receipt())
    yield unknown("no log", replace(honest, lies=dict.fromkeys(honest.routes())), "no log at this URL")
    yield unknown("a missing bundle", honest.serving(honest.tile("entries"), None), "has no tile/entries")
    yield unknown("a foreign entry", honest.serving(list_route(CAPTION.id), listing([0])), "about something else")
    foreign = honest.with_item(1, b"\1\x87" + tombstone(1, FINDING, DESK) + b"an order")
    yield unknown("a foreign stand-in", foreign, "about something else")
    beyond = b"\1\x86" + tombstone(1, taken_back, DESK) + number(2) + bytes(32)
    yield unknown("a decision beyond the log", honest.with_item(1, beyond), "does not prove")


def stand_ins() -> Iterator[Lie]:
    proposal = sha256(b"a proposal")

    def erased(index: int, entry: Entry, signer: Signer, decision: int) -> bytes:
        return b"\1\x86" + tombstone(index, entry, signer) + number(decision) + proposal

    def decision(index: int, entry: Entry, signer: Signer) -> Entry:
        return Entry(b"\1\6" + proposal + tombstone(index, entry, signer))

    spam = attestation(STRANGER, finding="rude")
    honest = told(
        node_of(CAPTION, spam, decision(1, spam, STRANGER)).with_item(1, erased(1, spam, STRANGER, 2)), TRUSTED
    )
    node = node_of(CAPTION, FINDING, decision(1, FINDING, DESK))
    for name, item in (
        ("an erasure that names a stranger as the signer", erased(1, FINDING, STRANGER, 2)),
        ("an erasure by a decision beyond the log", erased(1, FINDING, STRANGER, 3)),
        (
            "a withheld finding that names a stranger as the signer",
            b"\1\x87" + tombstone(1, FINDING, STRANGER) + b"an order",
        ),
    ):
        yield Lie(name, honest, told(node.with_item(1, item), INCOMPLETE))
    yield Lie(
        "an erased finding of a trusted key", honest, told(node.with_item(1, erased(1, FINDING, DESK, 2)), ERASED)
    )

    node = node_of(CAPTION, spam, FINDING, decision(1, spam, STRANGER)).with_item(2, erased(1, spam, STRANGER, 3))
    yield Lie("another entry's erasure in place of a finding", honest, told(node, INCOMPLETE))
    taken_back = withdrawal(CAPTION)
    noise = attestation(STRANGER, CAPTION.id)
    node = node_of(CAPTION, noise, decision(1, noise, STRANGER))
    proven, hidden = (node.with_item(1, erased(1, noise, STRANGER, at)) for at in (2, 0))
    yield Lie("an unproven erasure among a statement's withdrawals", told(proven, TRUSTED), told(hidden, INCOMPLETE))
    node = node_of(CAPTION, taken_back)
    lie = node.with_item(1, b"\1\x87" + tombstone(1, taken_back, STRANGER) + b"an order")
    yield Lie("a withheld withdrawal", told(node, WITHDRAWN), told(lie, INCOMPLETE))


def growth() -> Iterator[Lie]:
    """A solo log grows at size 2. The receipt of the next entry tells since when the council vouches for the first."""
    entries = [CAPTION, filler(1), filler(2), filler(3)]
    history = SOLO.after(SOLO.invitation([member(name) for name in "xyz"]), size=2, root=root_of(entries[:2]))
    node = node_of(*entries, history=history)

    def since(node: Node, size: int) -> Telling:
        return told(node, {**TRUSTED, "council_since": rfc3339(time_of(size) + 1)})

    first = node.first_covering(2)
    honest = since(node, 3)
    for name, receipt in (
        ("from a fork", Head.of([filler("fork"), *entries[1:3]], history).receipt(2)),
        (
            "from a longer log",
            replace(Head.of([*entries, filler(4)], history), time=first.time).by(history.quorum).receipt(2),
        ),
        ("that two of four have cosigned", first.by(history.members[:2]).receipt(2)),
        ("that is the founder's last", first.receipt(2, node.first_covering(1).note)),
    ):
        yield Lie(f"a council's first checkpoint {name}", honest, since(node.with_receipt(entries[2], receipt), 4))
    lie = told(node_of(*entries[:2], history=history), {**STALE, "council_since": None})
    yield Lie("a founder alone at the size of the growth", honest, lie)
