"""The responses of a node, and the records of standing in its log."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from council import Council
from keys import Signer, b64, block, compact, number, sha256
from ledger import DIGEST, Entry, Head, chain_of, key_of, path_to, time_of
from table import Text

TILE_WIDTH = 256
START = b"\0"
ADMIN, TEAM, ATTESTOR = range(3)
ACTIVE, SUSPENDED, DISSOLVED = 0, 1, 3
PAPER = "fed:paper"


def federation_topic(name: str = PAPER) -> bytes:
    return b"\1" + block(name)


def key_topic(signer: Signer) -> bytes:
    return b"\2" + signer.key.public


def subject_of(topic: bytes) -> bytes:
    return b"standing" + sha256(topic)[8:]


def record(topic: bytes, body: bytes) -> Entry:
    """Returns an entry of standing. `log` fills in its index."""
    return Entry(b"\1\7" + subject_of(topic) + bytes(8) + topic + body, (subject_of(topic),))


def start_record(has_gap: bool = False) -> Entry:
    return record(START, bytes([has_gap]))


def federation_record(status: int = ACTIVE, name: str = PAPER, is_admitted: bool = True) -> Entry:
    return record(federation_topic(name), block("A paper") + bytes([status, 0, is_admitted]))


def key_record(
    signer: Signer,
    role: int = ATTESTOR,
    federation: str = PAPER,
    *,
    enrolled: int = 1,
    stolen_since: int | None = None,
    own_claim: int | None = None,
) -> Entry:
    """Returns a key's record. The dates of a theft are its federation's and its own, both reported at index 1000."""

    def some(value: bytes) -> bytes:
        return b"\1" + value

    body = some(block(federation) + bytes([role])) + some(number(enrolled))
    if stolen_since is None:
        return record(key_topic(signer), body + bytes(6))
    since = number(stolen_since * 1000)
    claims = (some(number(own_claim * 1000)) if own_claim else b"\0") + some(since)
    return record(key_topic(signer), body + some(number(1000)) * 2 + b"\0" + some(since * 2) + claims)


def rotated(signer: Signer, index: int) -> Entry:
    """Returns the record of a key that was rotated at an index, and is still in its grace period."""
    term = b"\1" + number(1) + b"\1" + number(index) + b"\0"
    revocation = b"\1" + number(time_of(index) * 1000) + number(time_of(1000) * 1000)
    holder = b"\1" + block(PAPER) + bytes([ATTESTOR])
    return record(key_topic(signer), holder + term + b"\0" + revocation + bytes(2))


def log(*entries: Entry) -> list[Entry]:
    def placed(index: int, entry: Entry) -> Entry:
        is_record = entry.data.startswith(b"\1\7")
        return replace(entry, data=entry.data[:34] + number(index) + entry.data[42:]) if is_record else entry

    return [placed(index, entry) for index, entry in enumerate(entries)]


def tombstone(index: int, entry: Entry, signer: Signer) -> bytes:
    keys = number(len(entry.subjects), 2) + b"".join(number(key_of(each), 32) for each in entry.subjects)
    head = number(index) + entry.data[:2] + number(len(entry.data), 2) + entry.leaf * 2
    return head + signer.key.public + sha256(signer.vkey.encode()) + keys


def proof_route(subject: bytes) -> str:
    return f"api/v1/subjects/{subject.hex()}/proof"


def list_route(subject: bytes) -> str:
    return f"api/v1/attestations?subject={subject.hex()}"


def receipt_route(entry: Entry) -> str:
    return f"api/v1/receipts/{entry.leaf.hex()}"


def listing(indexes: Sequence[int], **fields: object) -> str:
    blank: dict[str, object] = dict.fromkeys(("leaf_hash", "attestor", "batch_time", "predicate_type"), "")
    rows = [{"index": index, **blank, "subjects": []} for index in indexes]
    return compact({"log_size": 0, "root": "", "attestations": rows} | fields)


@dataclass(frozen=True)
class Node:
    """A node that is honest about its checkpoint, but for the responses in `lies`. `None` stands for status 404."""

    head: Head
    history: Council
    topics: Sequence[bytes]
    lies: Mapping[str, Text | None]

    def serving(self, route: str, response: Text | None) -> "Node":
        return replace(self, lies={**self.lies, route: response})

    def with_receipt(self, entry: Entry, receipt: str) -> "Node":
        return self.serving(receipt_route(entry), compact({"receipt": receipt}))

    def with_proof(self, subject: bytes, **fields: object) -> "Node":
        return self.serving(proof_route(subject), self.answer(subject, **fields))

    def with_item(self, index: int, item: bytes) -> "Node":
        """Puts other bytes in the place of an entry in its bundle."""
        items = [item if place == index else each.data for place, each in enumerate(self.head.entries)]
        return self.serving(self.tile("entries"), b"".join(block(each, 2) for each in items))

    def tile(self, level: str) -> str:
        size = len(self.head.entries)
        return f"tile/{level}/000" if size == TILE_WIDTH else f"tile/{level}/000.p/{size}"

    def first_covering(self, index: int) -> Head:
        return Head.of(self.head.entries[: index + 1], self.history)

    def proven(self, indexes: Sequence[int]) -> dict[str, object]:
        """Returns the last of a subject's entries, with the chain over the others."""
        entries = self.head.entries
        hashes = [each.hex() for each in path_to(indexes[-1], entries)]
        entry = b64(entries[indexes[-1]].data)
        return {"index": indexes[-1], "earlier": chain_of(indexes[:-1]).hex(), "entry": entry, "hashes": hashes}

    def answer(self, subject: bytes, **fields: object) -> str:
        indexes = self.head.subjects.indexes(subject)
        answer = {"proof": self.head.proof(subject), "sha256": "", "log_size": 0, "entries": len(indexes)}
        if subject.startswith(b"standing") and indexes:
            before = [self.proven(indexes[:count]) for count in range(len(indexes) - 1, 0, -1)]
            answer |= {"last": self.proven(indexes), "before": before}
        elif subject == subject_of(START):
            answer["registry"] = b64(self.head.registry)
        return compact({name: value for name, value in (answer | fields).items() if value is not None})

    def routes(self) -> dict[str, Text]:
        entries = self.head.entries
        routes: dict[str, Text | None] = {
            "checkpoint": self.head.note,
            "api/v1/council": self.history.json(),
            self.tile("0"): b"".join(each.leaf for each in entries),
            self.tile("entries"): b"".join(block(each.data, 2) for each in entries),
        }
        for index, entry in enumerate(entries):
            routes[receipt_route(entry)] = compact({"receipt": self.first_covering(index).receipt(index)})
        for subject in (DIGEST, *(each.id for each in entries if each.id)):
            routes[proof_route(subject)] = self.answer(subject)
            routes[list_route(subject)] = listing(self.head.subjects.indexes(subject))
        for subject in map(subject_of, self.topics):
            routes[proof_route(subject)] = self.answer(subject)
        return {route: response for route, response in {**routes, **self.lies}.items() if response is not None}
