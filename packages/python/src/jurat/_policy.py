"""Trust policies (C2SP tlog-policy): which logs and witnesses count, and how many of them."""

import re
from collections.abc import Callable, Collection
from dataclasses import dataclass, field

from ._saved import parse_saved
from ._text import Unreadable, from_utf8, parse_decimal
from ._vkey import COSIGNER, LOG, ML_DSA_COSIGNER, Vkey, parse_vkey

MAX_POLICY_BYTES = 512 * 1024
MAX_ITEMS = 256


@dataclass(frozen=True)
class Group:
    """At least `threshold` of the members, which are witnesses and earlier groups."""

    threshold: int
    members: tuple["Vkey | Group", ...]


@dataclass(eq=False)
class Policy:
    """Which checkpoints to rely on. `quorum` is `None` where the policy says `quorum none`."""

    logs: list[Vkey] = field(default_factory=list)
    witnesses: dict[Vkey, str] = field(default_factory=dict)
    groups: list[Group] = field(default_factory=list)
    named: dict[bytes, "Vkey | Group | None"] = field(default_factory=lambda: {b"none": None})
    quorum: "Vkey | Group | None" = None
    has_quorum: bool = False

    def missing(self, cosigned: Collection[Vkey]) -> int:
        """How many more witnesses have to cosign, at least."""
        return self._sum_of_least(lambda witness: witness not in cosigned, lambda group: group.threshold)

    def counted(self, cosigned: Collection[Vkey]) -> int:
        """How many witnesses of the quorum have cosigned."""
        return self._sum_of_least(lambda witness: witness in cosigned, lambda group: len(group.members))

    def overlap(self) -> int:
        """How many witnesses any two quorums have in common, at least."""
        return self._sum_of_least(lambda _: 1, lambda group: max(0, 2 * group.threshold - len(group.members)))

    def _sum_of_least(self, value_of: Callable[[Vkey], int], taken: Callable[[Group], int]) -> int:
        """Gives each witness a value and each group the sum of its least members' values, as many as it takes."""
        values: dict[int, int] = {}

        def value(member: "Vkey | Group") -> int:
            return values[id(member)] if isinstance(member, Group) else int(value_of(member))

        for group in self.groups:
            values[id(group)] = sum(sorted(map(value, group.members))[: taken(group)])
        return 0 if self.quorum is None else value(self.quorum)

    def log_members(self, origin: str) -> int:
        """How many members the log of this origin has, as far as keys of them are listed: each has one of a kind."""
        is_ml_dsa = [log.type == ML_DSA_COSIGNER for log in self.logs if log.name == origin]
        return max(is_ml_dsa.count(True), is_ml_dsa.count(False))

    def count_members(self, origin: str) -> int:
        """How many members a log has, by its log keys or its cosigning keys."""
        names = {witness.name for witness in self.witnesses if is_member_of(origin, witness)}
        return max(self.log_members(origin), len(names))

    def members_agree(self, origin: str, logs: Collection[Vkey], cosigned: Collection[Vkey]) -> bool:
        """Whether a quorum of the log's own members has signed a checkpoint's whole text.

        It counts whichever way most of them did: as the log or as cosigners, both with Ed25519. Only then do the extension
        lines prove anything. One log key may be that of any member. So where the policy names a single member, the lines are
        believed only if its cosignatures are all that the policy asks for.
        """
        signed = sum(log.name == origin and log.type != ML_DSA_COSIGNER for log in logs)
        own = [witness for witness in cosigned if is_member_of(origin, witness)]
        cosigners = len({witness.name for witness in own if witness.type == COSIGNER})
        members = self.count_members(origin)
        if members == 1:
            return cosigners == 1 and self.missing(own) == 0
        return max(cosigners, signed) >= council_quorum(members)

    def weakness(self) -> str | None:
        """Why a minority of a council could make a fork pass. Several keys of one origin are taken for its members."""
        fewest = self.missing(())
        if fewest == 0:
            return "the policy says `quorum none`: without cosigners a log can show everyone another root"
        for name in dict.fromkeys(log.name for log in self.logs):
            members = self.log_members(name)
            faults = (members - 1) // 3
            needed = council_quorum(members)
            if members > 1 and fewest < needed:
                return f"a council of {members} needs {needed} cosignatures, and the policy is content with {fewest}"
            if members > 1 and self.overlap() <= faults:
                return f"the policy has quorums with only {self.overlap()} cosigners in common"
        return None


def is_member_of(origin: str, witness: Vkey) -> bool:
    log, _, member = witness.name.rpartition("/")
    return log == origin and member != ""


def council_quorum(members: int) -> int:
    """How many of `members` a council needs to decide."""
    return -(-(members + (members - 1) // 3 + 1) // 2)


def read_policy(data: bytes) -> Policy:
    """Reads a policy file as people have it."""
    if len(data) > MAX_POLICY_BYTES:
        raise Unreadable("policy", "the policy is too long")
    return parse_saved(data, _parse_policy)


def _parse_policy(data: bytes) -> Policy:
    *lines, last = data.split(b"\n")
    if last != b"" or not lines:
        raise Unreadable("policy", "the policy's last line has no line feed; the file may be cut off")
    policy = Policy()
    for number, line in enumerate(lines, 1):
        try:
            _parse_line(line, policy)
        except ValueError as problem:
            raise Unreadable("policy", f"line {number} of the policy: {problem}") from None
    if not policy.has_quorum:
        raise Unreadable("policy", "the policy has no quorum line")
    return policy


def _parse_line(line: bytes, policy: Policy) -> None:
    if re.search(b"[\x00-\x08\x0a-\x1f\x7f]", line):
        raise ValueError("a control character is not allowed")
    match [word for word in re.split(b"[ \t]+", line) if word]:
        case []:
            pass
        case [keyword, *_] if keyword.startswith(b"#"):
            pass
        case [b"log", vkey] | [b"log", vkey, _]:
            _add_key(policy.logs, _read_vkey(vkey, (LOG, COSIGNER, ML_DSA_COSIGNER)), policy.logs.append)
        case [b"witness", name, vkey] | [b"witness", name, vkey, _]:
            key = _read_vkey(vkey, (COSIGNER, ML_DSA_COSIGNER))
            _add_key(policy.witnesses, key, lambda key: policy.witnesses.update({key: name.decode(errors="replace")}))
            _define(policy, name, key)
        case [b"group", name, threshold, *members]:
            _define(policy, name, _read_group(policy, threshold, members))
            policy.groups.append(policy.named[name])
        case [b"quorum", name] if not policy.has_quorum and name in policy.named:
            policy.quorum, policy.has_quorum = policy.named[name], True
        case _:
            raise ValueError("not a log, witness, group or quorum as a policy has them")


def _read_vkey(word: bytes, types: tuple[int, ...]) -> Vkey:
    text = from_utf8(word)
    key = None if text is None else parse_vkey(text)
    if key is None or key.type not in types:
        raise ValueError("the key is not a vkey for this use")
    return key


def _add_key(keys: Collection[Vkey], key: Vkey, add: Callable[[Vkey], None]) -> None:
    if len(keys) == MAX_ITEMS or any(other.key == key.key for other in keys):
        raise ValueError("there are too many keys, or one is listed twice")
    add(key)


def _define(policy: Policy, name: bytes, meaning: "Vkey | Group") -> None:
    if name in policy.named:
        raise ValueError("the name is taken")
    policy.named[name] = meaning


def _read_group(policy: Policy, word: bytes, names: list[bytes]) -> Group:
    threshold = {b"any": 1, b"all": len(names)}.get(word)
    if threshold is None:
        threshold = parse_decimal(word.decode(errors="replace")) or 0
    if len(policy.groups) == MAX_ITEMS or not 1 <= threshold <= len(names):
        raise ValueError("there are too many groups, or the threshold is not a number of members")
    members = [policy.named.get(name) for name in names]
    taken = [id(member) for group in policy.groups for member in group.members]
    if None in members or len({*taken, *map(id, members)}) < len(taken) + len(members):
        raise ValueError("a member is not defined before, or is in a group already")
    return Group(threshold, tuple(members))
