"""The step that ends an epoch: a change of the council, and the outgoing members' certificate for it."""

from collections.abc import Callable
from dataclasses import dataclass, replace

from ._ed25519 import holds, is_key
from ._genesis import Member, check_council_size, demand, invalid
from ._policy import council_quorum
from ._reader import Reader, prefixed, unsigned
from ._receipt import is_included
from ._text import sha256

JOIN = 1
LEAVE = 2
REPLACE = 3
REJOIN = 4
INVITE = 5
MAX_REJOINS = 16
# Stands in the place of the number of signatures if the registry approved the change.
BY_PROPOSAL = 255
PROPOSING_OPERATIONS = (13, 20)
OUTCOME_OFFSET = 10
OUTCOME_DONE = b"\1"


@dataclass(frozen=True)
class Epoch:
    """A council, and the state of the log after which it took over."""

    network: bytes
    number: int
    members: tuple[Member, ...]
    next_id: int
    sequence: int = 0
    size: int = 0
    root: bytes = b""
    registry: bytes = b""

    def labelled(self, label: str, *body: bytes) -> bytes:
        return b"".join((prefixed(f"jurat/v1/{label}"), self.network, *body))

    def digest(self) -> bytes:
        return sha256(b"jurat/v1/council\n", *(member.vote_key for member in self.members))

    def member_with(self, wanted: int) -> Member:
        for member in self.members:
            if member.id == wanted:
                return member
        raise invalid(f"epoch {self.number} has no member {wanted}")

    def check_quorum(self, signatures: Reader, count: int, message: Callable[[int], bytes]) -> None:
        demand(count >= council_quorum(len(self.members)), f"too few members signed the end of epoch {self.number}")
        previous = -1
        for _ in range(count):
            member = self.member_with(signatures.number(2))
            is_valid = member.id > previous and holds(signatures.take(64), message(member.id), member.vote_key)
            demand(is_valid, f"a signature of {member.name} is out of order or does not verify")
            previous = member.id


@dataclass(frozen=True)
class Change:
    kind: int
    left: Member | None = None
    joined: Member | None = None
    proposal: bytes | None = None
    rejoined: Member | None = None
    is_disaster: bool = False
    invited: tuple[Member, ...] = ()
    """The three members with which a solo log grows."""

    def certified(self) -> bytes:
        """The change as consensus knows it."""
        if self.invited:
            # The link names the first newcomer, and its certificate the digest of all members.
            return bytes([JOIN]) + self.invited[0].vote_key
        old = self.left or self.rejoined
        fresh = self.joined or self.rejoined
        return bytes([self.kind]) + (unsigned(old.id, 2) if old else b"") + (fresh.vote_key if fresh else b"")


def follow_step(step: Reader, epoch: Epoch, used: set[str | bytes]) -> tuple[Change, Epoch]:
    """Verifies a step, and returns the epoch that it begins. `used` has the names and keys of all members so far."""
    change = _read_change(Reader(step.block(4)), epoch, used)
    link = Reader(step.block(4))
    size = step.number(8)
    root = step.take(32)
    registry = step.take(32)
    if change.joined and change.proposal:
        _check_action(_proven_operation(Reader(step.block(4)), epoch, registry, change.proposal), change.joined)
    step.end()

    newcomers = (change.joined,) if change.joined else change.invited
    members = tuple(member for member in (*epoch.members, *newcomers) if member is not change.left)
    if rejoined := change.rejoined:
        members = tuple(rejoined if member.id == rejoined.id else member for member in members)
    check_council_size(len(members))

    demand(link.take(len(change.certified())) == change.certified(), "the council certified another change")
    sequence = link.number(8)
    next_id = epoch.next_id + len(newcomers)
    later = Epoch(epoch.network, epoch.number + 1, members, next_id, sequence, size, root, registry)
    state = sha256(b"jurat/v1/state\n", unsigned(size, 8), root, registry) + b"\1" + later.digest()
    demand(link.take(len(state)) == state, "the council certified another log or other members")
    demand(size > epoch.size and sequence > epoch.sequence, "an epoch ends before it begins")

    council = epoch.labelled("pbft/checkpoint", unsigned(epoch.number, 8), epoch.digest())
    statement = unsigned(sequence, 8) + state
    epoch.check_quorum(link, link.number(2), lambda signer: council + unsigned(signer, 2) + statement)
    link.end()
    return change, later


def _read_change(change: Reader, epoch: Epoch, used: set[str | bytes]) -> Change:
    demand(change.number(8) == epoch.number, "a change is of another epoch")
    kind = change.number(1)
    if kind == REJOIN:
        return _read_rejoin(change, epoch, used)
    if kind == INVITE:
        return _read_invitation(change, epoch, used)
    demand(kind in (JOIN, LEAVE, REPLACE), "a change is of a kind that this version doesn't know")
    left = None if kind == JOIN else epoch.member_with(change.number(2))
    joined = None if kind == LEAVE else _read_newcomer(change, epoch, used, left)

    message = epoch.labelled("council-change", change.since(0))
    count = change.number(1)
    proposal = change.take(64 if kind == REPLACE else 32)[:32] if count == BY_PROPOSAL else None
    if not proposal:
        epoch.check_quorum(change, count, lambda _: message)
    change.end()
    return Change(kind, left, joined, proposal)


def _read_invitation(change: Reader, epoch: Epoch, used: set[str | bytes]) -> Change:
    """Reads the change by which a solo log grows."""
    demand(len(epoch.members) == 1, "only a solo log invites three members at once")
    _time = change.number(8)
    invited = tuple(replace(_read_newcomer(change, epoch, used, None), id=epoch.next_id + place) for place in range(3))

    message = epoch.labelled("council-change", change.since(0))
    epoch.check_quorum(change, change.number(1), lambda _: message)
    change.end()
    return Change(INVITE, invited=invited)


def _read_rejoin(change: Reader, epoch: Epoch, used: set[str | bytes]) -> Change:
    """Reads a member's own request for a new voting key."""
    member = epoch.member_with(change.number(2))
    name = change.text()
    keys = tuple(change.take(32) for _ in range(4))
    _nonce = change.take(32)
    disaster = change.number(1)
    link, vote, log, cosign = keys

    is_same_seat = name == member.name and (link, member.vote_key, log, cosign) == member.keys
    demand(is_same_seat and disaster <= 1, "a rejoin changes more than a voting key")
    demand(len(epoch.members) > 1 and member.rejoins < MAX_REJOINS, f"{name} can't rejoin")
    # Members bar this key from later rejoins, but from newcomers only as a present voting key.
    mark = b"rejoin " + vote
    demand(is_key(vote) and vote not in used and mark not in used, "a rejoin needs a new voting key")
    used.add(mark)

    message = epoch.labelled("council-rejoin", change.since(0))
    for key in (link, vote):
        demand(holds(change.take(64), message, key), f"{name} has not signed its rejoin")
    change.end()
    return Change(REJOIN, rejoined=replace(member, keys=keys, rejoins=member.rejoins + 1), is_disaster=disaster == 1)


def _read_newcomer(change: Reader, epoch: Epoch, used: set[str | bytes], left: Member | None) -> Member:
    start = change.position
    name = change.text()
    keys = tuple(change.take(32) for _ in range(4))
    _peer_address = change.text()
    member = Member(epoch.next_id, name, keys, change.text())
    if left and left.name == name:
        used.remove(name)
    member.reserve(used)
    demand(all(other.vote_key != member.vote_key for other in epoch.members), "a name or a key occurs twice")

    message = epoch.labelled("council-join", unsigned(epoch.number, 8), change.since(start))
    for key in keys:
        demand(holds(change.take(64), message, key), f"a signature of {name} does not verify")
    return member


def _proven_operation(proof: Reader, epoch: Epoch, registry: bytes, proposal: bytes) -> Reader:
    """Verifies that the registry with this digest executed a proposal, and returns the operation that made it."""
    head = proof.block(2)
    index = proof.number(4)
    hashes = [proof.take(32) for _ in range(proof.number(1))]
    operation = proof.block(4)
    state = proof.rest()

    table = Reader(head[-36:])
    is_executed = (
        registry in (sha256(b"jurat/v%d/registry\n" % rules, epoch.network, head) for rules in (1, 2, 3, 4, 5))
        and sha256(epoch.labelled("registry/operation", operation)) == proposal
        and is_included(sha256(b"\0", proposal, state), index, table.number(4), table.rest(), hashes)
        and state.startswith(OUTCOME_DONE, OUTCOME_OFFSET)
    )
    demand(is_executed, "nothing proves that the registry approved a newcomer")
    return Reader(operation)


def _check_action(operation: Reader, member: Member) -> None:
    """Checks that an operation proposes to add exactly this member."""
    _version, kind = operation.take(2)
    _proposer = operation.text()
    _sequence = operation.number(8)
    _team = operation.text()
    _affected = [operation.text() for _ in range(operation.number(1))]
    action = operation.text()
    _description = operation.block(2)
    payload = Reader(operation.block(4))
    _federation = payload.text()

    is_addition = kind in PROPOSING_OPERATIONS and action == "council.add"
    demand(is_addition and payload.rest() == member.encode(), f"the registry did not approve {member.name}")
