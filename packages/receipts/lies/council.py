"""A council whose members sign whatever they are told to. Each default is what honest members would sign."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from keys import COSIGNER, LOG, Key, Signer, b64, block, compact, number, sha256

ORIGIN = "log.example/lies"
USES = ("link", "vote", "log", "cosign")
JOIN, LEAVE, REPLACE, REJOIN, INVITE = range(1, 6)
BY_PROPOSAL = b"\xff"
Fields = Mapping[str, object]


@dataclass(frozen=True)
class Member:
    name: str
    keys: tuple[Key, ...]
    id: int = 0
    http: str | None = None

    def with_key(self, use: str, key: Key) -> "Member":
        return replace(self, keys=tuple(key if own == use else self.key(own) for own in USES))

    def key(self, use: str) -> Key:
        return self.keys[USES.index(use)]

    def encode(self) -> bytes:
        return block(self.name) + b"".join(key.public for key in self.keys)

    def named(self) -> Fields:
        return {"id": self.id, "name": self.name} | ({"http": self.http} if self.http else {})

    def vkeys(self, origin: str = ORIGIN) -> Fields:
        names = (self.name, self.name, origin, f"{origin}/{self.name}")
        signers = map(Signer, names, (LOG, LOG, LOG, COSIGNER), self.keys)
        return {"name": self.name} | {use: signer.vkey for use, signer in zip(USES, signers, strict=True)}

    @property
    def log(self) -> Signer:
        return Signer(ORIGIN, LOG, self.key("log"))

    @property
    def cosigner(self) -> Signer:
        return Signer(f"{ORIGIN}/{self.name}", COSIGNER, self.key("cosign"))


def member(name: str) -> Member:
    return Member(name, tuple(Key(f"{name} {use}") for use in USES))


def founders(count: int) -> list[Member]:
    return [replace(member(f"m{place}"), id=place) for place in range(count)]


def digest_of(members: Sequence[Member]) -> bytes:
    return sha256(b"jurat/v1/council\n", *(each.key("vote").public for each in members))


@dataclass(frozen=True)
class Change:
    """A change of the council, with all that a step says about it."""

    signed: bytes
    certified: bytes
    members: tuple[Member, ...]
    readable: Fields
    proof: bytes = b""
    registry: bytes = sha256(b"a registry")


@dataclass(frozen=True)
class Approval:
    """A registry's proof that it has carried out a proposal."""

    proposal: bytes
    proof: bytes
    registry: bytes


@dataclass(frozen=True)
class Council:
    genesis: Fields
    network: bytes
    members: tuple[Member, ...]
    next_id: int
    epochs: tuple[Fields, ...] = ()
    previous: "Council | None" = None
    size: int = 0

    @staticmethod
    def of(members: Sequence[Member], origin: str = ORIGIN, rules: int = 5, terms: bytes = b"") -> "Council":
        """`terms` is the end of the network id's input, for a genesis that gets further fields."""
        genesis = {"origin": origin, "members": [each.vkeys(origin) for each in members], "registry_rules": rules}
        listed = block(origin, 2) + number(len(members), 2) + b"".join(each.encode() for each in members)
        network = sha256(b"jurat/v1/genesis\n", listed, terms or b"registry" + bytes([rules]))
        return Council(genesis, network, tuple(members), len(members))

    def having(self, **fields: object) -> "Council":
        return replace(self, genesis={**self.genesis, **fields})

    def json(self, **fields: object) -> str:
        return compact({"network": self.network.hex(), "genesis": self.genesis, "epochs": self.epochs} | fields)

    def policy(self) -> str:
        keys = "".join(f"log {each.log.vkey}\nwitness {each.name} {each.cosigner.vkey}\n" for each in self.members)
        names = " ".join(each.name for each in self.members)
        return f"{keys}group council {len(self.quorum)} {names}\nquorum council\n"

    @property
    def epoch(self) -> int:
        return len(self.epochs)

    @property
    def quorum(self) -> tuple[Member, ...]:
        count = len(self.members)
        return self.members[: (count + (count - 1) // 3 + 2) // 2]

    def at(self, size: int) -> "Council":
        """Returns the council that signs checkpoints of a size."""
        return self.previous.at(size) if self.previous and size <= self.size else self

    def labelled(self, label: str, *body: bytes) -> bytes:
        return block(f"jurat/v1/{label}") + self.network + b"".join(body)

    def request(self, newcomer: Member, holder: Member | None = None, peer: bytes = b"node.invalid:1") -> bytes:
        """Returns a newcomer's request to join, signed with the keys of `holder`."""
        described = newcomer.encode() + block(peer) + block(newcomer.http or "")
        message = self.labelled("council-join", number(self.epoch), described)
        return described + b"".join(key.sign(message) for key in (holder or newcomer).keys)

    def seated(self, newcomer: Member, place: int = 0) -> Member:
        return replace(newcomer, id=self.next_id + place, http=newcomer.http or "http://node.invalid")

    def votes(self, body: bytes, signers: Sequence[Member] | None) -> bytes:
        signers = self.quorum if signers is None else signers
        message = self.labelled("council-change", body)
        return bytes([len(signers)]) + b"".join(number(it.id, 2) + it.key("vote").sign(message) for it in signers)

    def change(
        self,
        *,
        joins: Member | None = None,
        leaves: Member | None = None,
        signers: Sequence[Member] | None = None,
        approval: Approval | None = None,
        request: bytes | None = None,
        epoch: int | None = None,
        kind: int | None = None,
    ) -> Change:
        joined = [self.seated(joins)] if joins else []
        head = bytes([kind or (REPLACE if joins and leaves else JOIN if joins else LEAVE)])
        head += number(leaves.id, 2) if leaves else b""
        body = number(self.epoch if epoch is None else epoch) + head
        body += request or b"".join(map(self.request, joined))

        readable = {role: it.named() for role, it in (("joined", joins and joined[0]), ("left", leaves)) if it}
        members = tuple(each for each in (*self.members, *joined) if each != leaves)
        certified = head + (joins.key("vote").public if joins else b"")
        if not approval:
            return Change(body + self.votes(body, signers), certified, members, readable)
        signed = body + BY_PROPOSAL + approval.proposal * (2 if joins and leaves else 1)
        return Change(signed, certified, members, readable, block(approval.proof, 4), approval.registry)

    def invitation(self, newcomers: Sequence[Member], signers: Sequence[Member] | None = None) -> Change:
        invited = [self.seated(each, place) for place, each in enumerate(newcomers)]
        body = number(self.epoch) + bytes([INVITE]) + number(7) + b"".join(map(self.request, invited))
        certified = bytes([JOIN]) + invited[0].key("vote").public
        readable = {"invited": [each.named() for each in invited]}
        return Change(body + self.votes(body, signers), certified, (*self.members, *invited), readable)

    def rejoin(self, renewed: Member, holder: Member | None = None, cause: int = 0) -> Change:
        """Returns a member's request for its seat with a new voting key, signed with the keys of `holder`."""
        head = bytes([REJOIN]) + number(renewed.id, 2)
        body = number(self.epoch) + head + renewed.encode() + bytes(32) + bytes([cause])
        signatures = (key.sign(self.labelled("council-rejoin", body)) for key in (holder or renewed).keys[:2])
        members = tuple(renewed if each.id == renewed.id else each for each in self.members)
        readable: dict[str, object] = {"rejoined": renewed.named()}
        if cause == 1:
            readable["disaster"] = True
        return Change(body + b"".join(signatures), head + renewed.key("vote").public, members, readable)

    def approval(
        self,
        newcomer: Member,
        *,
        action: str = "council.add",
        kind: int = 13,
        outcome: int = 1,
        recorded_outcome: int | None = None,
        proposal: bytes | None = None,
    ) -> Approval:
        """Returns a proof from a registry whose only proposal is to add a newcomer."""
        draft = block("board") + b"\0" + block(action) + block("one more", 2)
        payload = block(block("fed:new") + newcomer.encode(), 4)
        operation = bytes([1, kind]) + block("fed:m0") + number(1) + draft + payload + number(1)
        proposal = proposal or sha256(self.labelled("registry/operation", operation))
        recorded = outcome if recorded_outcome is None else recorded_outcome
        head = number(1, 4) + sha256(b"\0", proposal, bytes(10), bytes([recorded]))
        proof = block(head, 2) + number(0, 4) + b"\0" + block(operation, 4) + bytes(10) + bytes([outcome])
        return Approval(proposal, proof, sha256(b"jurat/v5/registry\n", self.network, head))

    def after(
        self,
        change: Change,
        *,
        size: int | None = None,
        root: bytes = sha256(b"a root"),
        sequence: int | None = None,
        signers: Sequence[Member] | None = None,
        state: bytes | None = None,
        successors: Sequence[Member] | None = None,
        link_tail: bytes = b"",
    ) -> "Council":
        """Returns the next council. The certificate is by `signers`, about this `state` and these `successors`."""
        size = 10 * (self.epoch + 1) if size is None else size
        sequence = size if sequence is None else sequence
        signers = self.quorum if signers is None else signers
        state = state or state_of(size, root, change.registry)
        statement = number(sequence) + state + b"\1" + digest_of(successors or change.members)

        link = change.certified + statement + number(len(signers), 2)
        for signer in signers:
            context = number(self.epoch) + digest_of(self.members) + number(signer.id, 2)
            link += number(signer.id, 2) + signer.key("vote").sign(self.labelled("pbft/checkpoint", context, statement))
        step = block(change.signed, 4) + block(link + link_tail, 4) + number(size) + root + change.registry
        epoch = {
            "epoch": self.epoch + 1,
            "after_size": size,
            "after_sequence": sequence,
            **change.readable,
            "members": [each.name for each in change.members],
            "step": b64(step + change.proof),
        }
        next_id = max(self.next_id, *(each.id + 1 for each in change.members))
        return Council(self.genesis, self.network, change.members, next_id, (*self.epochs, epoch), self, size)


def state_of(size: int, root: bytes, registry: bytes) -> bytes:
    return sha256(b"jurat/v1/state\n", number(size), root, registry)
