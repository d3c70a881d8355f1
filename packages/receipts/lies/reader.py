"""A reader who asks a node, and trusts the desk's key and the paper's federation."""

from dataclasses import replace

from council import Council, Fields, founders
from keys import COSIGNER, LOG, Key, Signer
from ledger import DESK, PHOTO, WITNESSES, Entry, Head, attestation, policy
from node import PAPER, START, Node, federation_record, federation_topic, key_record, key_topic, log, start_record
from table import Telling

FOUR = Council.of(founders(4))
SOLO = Council.of(founders(1))
A, B, C, D = FOUR.members
LOGS = [each.log for each in FOUR.members]
# Under this policy, two members and the witnesses suffice for a checkpoint, but not for its extension lines.
MIXED = policy(LOGS, [A.cosigner, B.cosigner, C.cosigner, *WITNESSES], 5)
ANA, BOSS, STRANGER = (Signer(f"paper.example/{name}", LOG, Key(name)) for name in ("ana", "boss", "stranger"))
TOPICS = (START, federation_topic(), federation_topic("fed:rival"), *map(key_topic, (DESK, ANA, BOSS, STRANGER)))
WITHDRAWAL_TYPE = "urn:jurat:withdrawal:v1"
HOUR = 3600
# The members also cosign a second log, whose own members vouch for its extension lines.
OTHER_LOG = Signer("other.example", LOG, Key("other log"))
OTHER_MEMBERS = [Signer(f"other.example/o{place}", COSIGNER, Key(f"other member {place}")) for place in range(3)]
TWO_LOGS = "".join(
    (f"log {OTHER_LOG.vkey}\n", *(f"witness {it.name} {it.vkey}\n" for it in OTHER_MEMBERS), FOUR.policy())
)

CAPTION = attestation(caption="a harbour")
BY_ANA = attestation(ANA, caption="a harbour")
FINDING = attestation(finding="staged")
ENROLLED = (start_record(), federation_record(), key_record(ANA))

TRUSTED = {"outcome": "trusted", "doubt": None}
WITHDRAWN = {"outcome": "withdrawn"}
DISPUTED = {"outcome": "disputed"}
STOLEN = {"outcome": "stolen"}
INVALID = {"outcome": "invalid"}
UNKNOWN_SIGNER = {"outcome": "unknown-signer"}
INCOMPLETE, STALE, KEY_UNPROVEN, ERASED = (
    {"outcome": "unchecked", "doubt": doubt} for doubt in ("incomplete", "stale", "key-unproven", "erased")
)


def withdrawal(statement: Entry, by: Signer = DESK, holder: Key | None = None) -> Entry:
    return attestation(by, statement.id, WITHDRAWAL_TYPE, holder)


def node_of(*entries: Entry, history: Council = FOUR) -> Node:
    return Node(Head.of(log(*entries), history), history, TOPICS, {})


def in_other_log(head: Head) -> Head:
    return replace(head, origin=OTHER_LOG.name, logs=(OTHER_LOG,)).witnessed(*OTHER_MEMBERS)


def showing(node: Node, head: Head) -> Node:
    return replace(node, head=head)


def told(node: Node, expect: Fields, *, has: Entry | str | None = CAPTION, age: int = 60, **given: str) -> Telling:
    """`has` is the reader's receipt, or the entry whose first receipt that is."""
    if isinstance(has, Entry):
        index = node.head.entries.index(has)
        has = node.first_covering(index).receipt(index)
    defaults = {"file": PHOTO, "anchor": node.history.json(), "attestor": DESK.vkey, "now": str(node.head.time + age)}
    return Telling(defaults | ({"receipt": has} if has else {}) | given, expect, node.routes())


def asked(node: Node, expect: Fields) -> Telling:
    """Asks about Ana's statement, who is trusted only through her federation."""
    return told(node, expect, has=BY_ANA, federation=PAPER)
