"""Receipts that a node gives a writer. The first of five founders has left at size 3, and the old keys have leaked."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from council import Council, founders
from keys import b64, compact
from ledger import DESK, PHOTO, Entry, Head, attestation, filler, root_of
from node import START, Node, key_topic
from table import PACKAGES, Lie, Telling

FINDING = attestation(finding="staged")
TRUE = [FINDING, filler(1), filler(2), filler(3)]
FORK = [FINDING, filler("fork"), filler(2), filler(3)]
# A writer turns to the URLs in its history, and only founders have none.
FIVE = Council.of(founders(5))
HISTORY = FIVE.after(FIVE.change(leaves=FIVE.members[0]), size=3, root=root_of(TRUE[:3]))


def told(receipt: Head, shown: Sequence[Entry] | Head, *, accepted: bool, disowned: bool = False) -> Telling:
    """`disowned` says whether the node proves that the receipt is not of its log."""
    head = shown if isinstance(shown, Head) else Head.of(shown, HISTORY)
    node = Node(
        head, HISTORY, (START, key_topic(DESK)), {"api/v1/attestations": compact({"receipt": receipt.receipt()})}
    )
    secret = b64(b"\1" + DESK.key.seed)
    key = "+".join(("PRIVATE", "KEY", DESK.name, DESK.id.hex(), secret))
    given = {"file": PHOTO, "key": key, "finding": "staged", "anchor": HISTORY.json(), "receipt": receipt.receipt()}
    return Telling(given, {"accepted": accepted, "disowned": disowned}, node.routes())


def lies() -> Iterator[Lie]:
    early, last, present = (Head.of(TRUE[:size], HISTORY) for size in (2, 3, 4))
    forked = Head.of(FORK[:2], HISTORY)

    honest = told(early, TRUE, accepted=True)
    yield Lie("a receipt from an old council's fork", honest, told(forked, TRUE, accepted=False, disowned=True))
    honest = told(early, TRUE[:3], accepted=True)
    yield Lie(
        "a fork at a node that ends with the change", honest, told(forked, TRUE[:3], accepted=False, disowned=True)
    )
    yield Lie("a fork at a node that shows the same fork", honest, told(forked, FORK[:2], accepted=False))
    yield Lie("an old council's fork that contradicts a true receipt", honest, told(early, FORK[:2], accepted=False))
    old_quorum = Head.of(FORK, HISTORY).by(FIVE.members[:3])
    yield Lie("a fork that the old keys continue", honest, told(forked, old_quorum, accepted=False))

    # The history itself fixes the root at the change, so that receipt needs no node that has reached it.
    honest = told(last, TRUE[:2], accepted=True)
    yield Lie("a fork of the size of the change", honest, told(Head.of(FORK[:3], HISTORY), TRUE[:2], accepted=False))
    honest = told(present, TRUE, accepted=True)
    yield Lie(
        "a receipt that the old keys have cosigned", honest, told(present.by(FIVE.members[:3]), TRUE, accepted=False)
    )
    grown = Head.of([*TRUE, attestation(finding="another finding")], HISTORY)
    lie = told(grown, grown, accepted=False)
    lie = replace(lie, routes={**lie.routes, "api/v1/attestations": compact({"receipt": grown.receipt(4)})})
    yield Lie("the receipt of another statement about the file", honest, lie, PACKAGES)
