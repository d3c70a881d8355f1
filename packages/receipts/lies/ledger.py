"""Logs with their trees, subject maps and checkpoints. Each entry is a batch of its own, and takes 100 seconds."""

import datetime
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from council import ORIGIN, Council, Member
from keys import COSIGNER, LOG, Key, Signer, b64, block, compact, number, sha256

START = 1_800_000_000
PAYLOAD_TYPE = "application/vnd.in-toto+json"
PLAIN_TYPE = "urn:jurat:attestation:v1"
# The input of the registry's digest. Its label tells a reader that the log would have a record of every revoked key.
REGISTRY = b"jurat/v5/registry\nand its tables"

PHOTO = "a photo\n"
DIGEST = sha256(PHOTO.encode())
DESK = Signer("paper.example/desk", LOG, Key("desk"))
WITNESSES = [Signer(f"w{place}.example", COSIGNER, Key(f"witness {place}")) for place in range(3)]


def time_of(size: int) -> int:
    return START + 100 * size


def rfc3339(seconds: int) -> str:
    return datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


@dataclass(frozen=True)
class Entry:
    data: bytes
    subjects: tuple[bytes, ...] = ()
    envelope: str = ""
    # The subject of an attestation's withdrawal.
    id: bytes = b""

    @property
    def leaf(self) -> bytes:
        return sha256(b"\0", self.data)


def attestation(
    signer: Signer = DESK, subject: bytes = DIGEST, kind: str = PLAIN_TYPE, holder: Key | None = None, **words: str
) -> Entry:
    """Returns the statement that the packages would write, signed with the key of `holder`."""
    statement = {
        "_type": "https://in-toto.io/Statement/v1",
        "subject": [{"digest": {"sha256": subject.hex()}}],
        "predicateType": kind,
        "predicate": {"attestor": signer.vkey, **words},
    }
    payload = compact(statement).encode()
    message = f"DSSEv1 {len(PAYLOAD_TYPE)} {PAYLOAD_TYPE} {len(payload)} ".encode() + payload
    signature = (holder or signer.key).sign(message)
    signatures = [{"keyid": signer.vkey, "sig": b64(signature)}]
    return Entry(
        data=b"\1\1" + block(signer.name) + b"\1" + signer.key.public + signature + block(PAYLOAD_TYPE) + payload,
        subjects=(subject,),
        envelope=compact({"payload": b64(payload), "payloadType": PAYLOAD_TYPE, "signatures": signatures}),
        id=sha256(b"jurat/v1/withdrawal\n", signer.key.public, sha256(message)),
    )


def renamed(entry: Entry, signer: Signer, name: str) -> Entry:
    """Returns an attestation with another name for its key, which the signature doesn't cover."""
    data = entry.data.replace(block(signer.name), block(name), 1)
    return replace(entry, data=data, envelope=entry.envelope.replace(signer.vkey, replace(signer, name=name).vkey))


def filler(label: object) -> Entry:
    """Returns a private commitment, which is about no subject."""
    return Entry(b"\1\3" + sha256(str(label).encode()) * 2)


def fillers(count: int) -> list[Entry]:
    return [filler(place) for place in range(count)]


def split(count: int) -> int:
    return 1 << (count - 1).bit_length() - 1


def root_of(entries: Sequence[Entry]) -> bytes:
    if len(entries) < 2:
        return entries[0].leaf if entries else sha256()
    middle = split(len(entries))
    return sha256(b"\1", root_of(entries[:middle]), root_of(entries[middle:]))


def path_to(index: int, entries: Sequence[Entry]) -> list[bytes]:
    if len(entries) == 1:
        return []
    middle = split(len(entries))
    if index < middle:
        return [*path_to(index, entries[:middle]), root_of(entries[middle:])]
    return [*path_to(index - middle, entries[middle:]), root_of(entries[:middle])]


def chain_of(indexes: Iterable[int]) -> bytes:
    chain = bytes(32)
    for index in indexes:
        chain = sha256(b"\x12", chain, number(index))
    return chain


def key_of(subject: bytes) -> int:
    return int.from_bytes(sha256(b"\x13", subject), "big")


def prefix_of(key: int, bits: int) -> bytes:
    return number(key >> 256 - bits << 256 - bits, 32)


def bit_of(key: int, bit: int) -> int:
    return key >> 255 - bit & 1


@dataclass(frozen=True)
class SubjectMap:
    """A subtree of the map: the indexes of entries by the keys of their subjects."""

    lists: Mapping[int, list[int]]

    @staticmethod
    def of(entries: Sequence[Entry]) -> "SubjectMap":
        lists: dict[int, list[int]] = {}
        for index, entry in enumerate(entries):
            for subject in entry.subjects:
                lists.setdefault(key_of(subject), []).append(index)
        return SubjectMap(lists)

    def indexes(self, subject: bytes) -> list[int]:
        return self.lists.get(key_of(subject), [])

    @property
    def bit(self) -> int:
        """The first bit in which the keys differ."""
        return 256 - (min(self.lists) ^ max(self.lists)).bit_length()

    @property
    def prefix(self) -> bytes:
        return prefix_of(min(self.lists), self.bit)

    def side(self, side: int) -> "SubjectMap":
        return SubjectMap({key: own for key, own in self.lists.items() if bit_of(key, self.bit) == side})

    @property
    def root(self) -> bytes:
        if len(self.lists) > 1:
            return sha256(bytes([0x11, self.bit]), self.prefix, self.side(0).root, self.side(1).root)
        for own in self.lists.values():
            return sha256(b"\x10", self.prefix, number(own[0]), number(len(own)), chain_of(own))
        return sha256()

    def absent(self) -> str:
        """Returns the line of a proof that ends at this node, and claims that its subject is not below it."""
        if len(self.lists) > 1:
            return f"absent inner {self.bit} {self.prefix.hex()} {b64(self.side(0).root)} {b64(self.side(1).root)}\n"
        for own in self.lists.values():
            return f"absent leaf {self.prefix.hex()} {own[0]} {len(own)} {b64(chain_of(own))}\n"
        return "absent\n"

    def search(self, key: int) -> str:
        if not self.lists or prefix_of(key, self.bit) != self.prefix:
            return self.absent()
        if len(self.lists) == 1:
            return self.absent().replace(f"absent leaf {self.prefix.hex()}", "present")
        side = bit_of(key, self.bit)
        return f"{self.side(side).search(key)}{self.bit} {b64(self.side(1 - side).root)}\n"


@dataclass(frozen=True)
class Head:
    """A checkpoint with its signers. By default, the first member signs as the log, and the smallest quorum cosigns."""

    entries: tuple[Entry, ...]
    subjects: SubjectMap
    epoch: int
    time: int
    logs: tuple[Signer, ...]
    clocks: tuple[tuple[Signer, int], ...]
    origin: str = ORIGIN
    registry: bytes = REGISTRY
    # The extension lines, if they are not the usual ones.
    lines: str | None = None

    @staticmethod
    def of(entries: Sequence[Entry], history: Council) -> "Head":
        council = history.at(len(entries))
        time = time_of(len(entries))
        head = Head(tuple(entries), SubjectMap.of(entries), council.epoch, time, (), ())
        return head.by(council.quorum)

    def by(self, members: Sequence[Member], *times: int) -> "Head":
        """Returns the checkpoint as these members sign it, by default at the time of its batch."""
        clocks = zip((each.cosigner for each in members), times or [self.time] * len(members), strict=True)
        return replace(self, logs=tuple(each.log for each in members[:1]), clocks=tuple(clocks))

    def witnessed(self, *signers: Signer, at: int | None = None) -> "Head":
        return replace(self, clocks=(*self.clocks, *((each, self.time if at is None else at) for each in signers)))

    @property
    def extensions(self) -> str:
        batch = f"jurat.batch {self.epoch} {len(self.entries)} {self.time}000\n"
        digests = f"jurat.registry {b64(sha256(self.registry))}\njurat.subjects {b64(self.subjects.root)}\n"
        return f"{batch}{digests}jurat.digests sha256\n" if self.lines is None else self.lines

    @property
    def text(self) -> str:
        return f"{self.origin}\n{len(self.entries)}\n{b64(root_of(self.entries))}\n{self.extensions}"

    def sign(self, text: str) -> str:
        lines = [each.sign(text) for each in self.logs] + [each.sign(text, time) for each, time in self.clocks]
        return f"{text}\n{''.join(lines)}"

    @property
    def note(self) -> str:
        return self.sign(self.text)

    def receipt(self, index: int = 0, note: str | None = None) -> str:
        envelope = self.entries[index].envelope
        extra = f"extra {b64(envelope.encode())}\n" if envelope else ""
        hashes = "".join(f"{b64(each)}\n" for each in path_to(index, self.entries))
        return f"c2sp.org/tlog-proof@v1\n{extra}index {index}\n{hashes}\n{note or self.note}"

    def proof(self, subject: bytes = DIGEST, search: str | None = None) -> str:
        search = search or self.subjects.search(key_of(subject))
        return f"jurat/v1/subject-proof\nsubject {subject.hex()}\n{search}\n{self.note}"


def policy(logs: Iterable[Signer], witnesses: Sequence[Signer], needed: int | str = "all") -> str:
    """Returns a policy that needs some of these witnesses, which it names by their places."""
    lines = [f"log {each.vkey}" for each in logs]
    lines += [f"witness n{place} {each.vkey}" for place, each in enumerate(witnesses)]
    names = " ".join(f"n{place}" for place in range(len(witnesses)))
    return "\n".join((*lines, f"group some {needed} {names}", "quorum some\n"))
