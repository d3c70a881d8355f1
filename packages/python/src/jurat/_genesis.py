"""The founding council, and the network id that is a hash of it."""

import re
from dataclasses import dataclass

from ._ed25519 import is_key
from ._json import fields_of, items_of, text_of
from ._reader import prefixed, unsigned
from ._text import Unreadable, sha256
from ._vkey import COSIGNER, LOG, is_key_name, parse_vkey, write_vkey

MAX_MEMBERS = 100
WORK_FUNCTIONS = {"tapehash1": 1, "tapehash2": 2, "tapehash3": 3, "equihash": 4}
WORK_RULES = {"zero_bits": 1, "linear": 2}
WRITER_MODES = {"open": 0, "limited": 1, "known": 2}
DEFAULT_WORK = {"algorithm": "tapehash1", "code_size": 64, "rule": "zero_bits", "bulletins": 7, "messages": 1}


def invalid(problem: str) -> Unreadable:
    return Unreadable("policy", f"the council's history is not valid: {problem}")


def demand(condition: object, problem: str) -> None:
    if not condition:
        raise invalid(problem)


def check_council_size(size: int) -> None:
    demand(size == 1 or 4 <= size <= MAX_MEMBERS, f"a council has 1 member, or 4 to {MAX_MEMBERS}")


@dataclass(frozen=True)
class Member:
    """A member of some epoch, with its link, vote, log and cosigning key."""

    id: int
    name: str
    keys: tuple[bytes, ...]
    http: str | None = None
    rejoins: int = 0

    @property
    def vote_key(self) -> bytes:
        return self.keys[1]

    def encode(self) -> bytes:
        return prefixed(self.name) + b"".join(self.keys)

    def vkeys(self, origin: str) -> dict[str, str]:
        link, vote, log, cosign = self.keys
        return {
            "link": write_vkey(self.name, LOG, link),
            "vote": write_vkey(self.name, LOG, vote),
            "log": write_vkey(origin, LOG, log),
            "cosign": write_vkey(f"{origin}/{self.name}", COSIGNER, cosign),
        }

    def reserve(self, used: set[str | bytes]) -> None:
        """Adds the name and the keys to those that can never be used again."""
        is_name = re.fullmatch(r"[\w-][\w.-]{0,63}", self.name, re.ASCII)
        demand(is_name and self.name not in ("council", "none"), "a member's name is not allowed")
        demand(all(map(is_key, self.keys)), "a member's key is not an Ed25519 key")
        marks: set[str | bytes] = {self.name, *self.keys}
        demand(len(marks) == 1 + len(self.keys) and used.isdisjoint(marks), "a name or a key occurs twice")
        used |= marks


def read_genesis(genesis: dict[str, object]) -> tuple[str, bytes, tuple[Member, ...]]:
    """Returns the origin, the network id and the founders."""
    origin = text_of(genesis.get("origin"))
    is_known = genesis.keys() <= {"origin", "members", "work", "registry_rules", "writers"}
    demand(is_key_name(origin) and is_known, "the genesis is malformed")
    members = items_of(genesis.get("members"))
    check_council_size(len(members))
    founders = tuple(_read_founder(fields_of(member), place, origin) for place, member in enumerate(members))

    work = genesis.get("work", DEFAULT_WORK)
    rules = genesis.get("registry_rules", 1)
    network = sha256(
        b"jurat/v1/genesis\n",
        prefixed(origin, 2),
        unsigned(len(founders), 2),
        *(founder.encode() for founder in founders),
        b"" if work == DEFAULT_WORK else _encode_work(fields_of(work)),
        b"" if rules == 1 else b"registry" + _number(rules, 1),
        _encode_writers(fields_of(genesis["writers"])) if "writers" in genesis else b"",
    )
    return origin, network, founders


def _read_founder(fields: dict[str, object], place: int, origin: str) -> Member:
    vkeys = [parse_vkey(text_of(fields.get(use))) for use in ("link", "vote", "log", "cosign")]
    member = Member(place, text_of(fields.get("name")), tuple(vkey.key for vkey in vkeys if vkey))
    demand(all(vkeys) and fields == {"name": member.name, **member.vkeys(origin)}, "a founder's keys are malformed")
    return member


def _encode_writers(writers: dict[str, object]) -> bytes:
    free_text = writers.get("free_text")
    is_complete = writers.keys() == {"mode", "free_text", "strangers", "federations"}
    demand(is_complete and isinstance(free_text, bool), "the genesis is malformed")
    flags = _number(WRITER_MODES.get(text_of(writers["mode"])), 1) + bytes([free_text is True])
    return b"writers" + flags + _number(writers["strangers"], 8) + _number(writers["federations"], 8)


def _encode_work(work: dict[str, object]) -> bytes:
    demand(work.keys() <= {*DEFAULT_WORK, "tape_size_multiplier"}, "the genesis is malformed")
    return (
        _number(WORK_FUNCTIONS.get(text_of(work.get("algorithm"))), 1)
        + _number(work.get("code_size", 0), 4)
        + _number(work.get("tape_size_multiplier", 0), 4)
        + _number(WORK_RULES.get(text_of(work.get("rule"))), 1)
        + _number(work.get("bulletins"), 4)
        + _number(work.get("messages"), 4)
    )


def _number(value: object, width: int) -> bytes:
    if type(value) is not int or not 0 <= value < 256**width:
        raise invalid("the genesis has a wrong number")
    return unsigned(value, width)
