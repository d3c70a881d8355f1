"""A council's history (council.json), verified from its genesis on."""

from dataclasses import dataclass, field

from ._checkpoint import Checkpoint
from ._genesis import Member, demand, read_genesis
from ._json import fields_of, items_of, object_in, text_of, without_nulls
from ._policy import Policy, council_quorum, read_policy
from ._reader import Reader
from ._step import Change, Epoch, follow_step
from ._text import Failure, from_base64

MAX_HISTORY_BYTES = 16 * 1024 * 1024


@dataclass(frozen=True)
class History:
    origin: str
    network: str
    epochs: tuple[Epoch, ...]
    began_without_free_text: bool
    _policies: dict[int, Policy] = field(default_factory=dict, compare=False, repr=False)

    def policy_of(self, epoch: int) -> Policy:
        if epoch not in self._policies:
            self._policies[epoch] = self._write_policy(epoch)
        return self._policies[epoch]

    def _write_policy(self, epoch: int) -> Policy:
        members = {member.name: member.vkeys(self.origin) for member in self.epochs[epoch].members}
        keys = "".join(f"log {vkeys['log']}\nwitness {name} {vkeys['cosign']}\n" for name, vkeys in members.items())
        group = f"group council {council_quorum(len(members))} {' '.join(members)}"
        return read_policy(f"{keys}{group}\nquorum council\n".encode())

    def epoch_of(self, checkpoint: Checkpoint) -> int:
        """The known epoch whose members have to sign a checkpoint.

        The size decides, so that members who left can't sign for the log after them.
        """
        size = checkpoint.size
        epoch = sum(later.size < size for later in self.epochs[1:])
        later = self.epochs[epoch + 1] if epoch + 1 < len(self.epochs) else None
        claimed = checkpoint.epoch
        if claimed is not None and (claimed != epoch if later else claimed < epoch):
            raise Failure("epoch", f"the checkpoint says epoch {claimed}, and {size} entries are of epoch {epoch}")
        if later and later.size == size and later.root != checkpoint.root:
            raise Failure("epoch", f"the checkpoint's root is not the one that the council certified at size {size}")
        return epoch

    def solo_size(self) -> int | None:
        """The size of a solo log at the moment when it grew into a council, if it did."""
        councils = (epoch.size for epoch in self.epochs if len(epoch.members) > 1)
        return next(councils, None) if len(self.epochs[0].members) == 1 else None

    def sole_operator(self, size: int) -> str | None:
        """The operator who alone signs checkpoints of a size, if the log has grown into a council since."""
        last = self.solo_size()
        if last is None or size > last:
            return None
        return self.epochs[sum(later.size < size for later in self.epochs[1:])].members[0].name

    def first_conflict(self, other: "History") -> int | None:
        """The first epoch on which two histories disagree."""
        for ours, theirs in zip(self.epochs, other.epochs, strict=False):
            if _identity(ours) != _identity(theirs):
                return ours.number
        return None


def _identity(epoch: Epoch) -> tuple[object, ...]:
    """Everything that histories without a conflict say alike of an epoch."""
    return epoch.sequence, epoch.size, epoch.root, epoch.registry, *map(Member.encode, epoch.members)


def read_history(data: bytes) -> History:
    document = object_in(data)
    is_history = document.keys() == {"network", "genesis", "epochs"} and isinstance(document["epochs"], list)
    demand(is_history, "it is not the JSON that a node serves at /api/v1/council")
    origin, network, founders = read_genesis(fields_of(document["genesis"]))
    demand(document["network"] == network.hex(), "the network id is not that of the genesis")

    used: set[str | bytes] = set()
    for founder in founders:
        founder.reserve(used)

    epochs = [Epoch(network, 0, founders, len(founders))]
    for fields in map(fields_of, items_of(document["epochs"])):
        step = Reader(from_base64(text_of(fields.pop("step", None))) or b"")
        change, epoch = follow_step(step, epochs[-1], used)
        demand(fields == without_nulls(_describe(change, epoch)), "the readable fields differ from the signed steps")
        epochs.append(epoch)
    writers = fields_of(fields_of(document["genesis"]).get("writers"))
    return History(origin, network.hex(), tuple(epochs), writers.get("free_text") is False)


def _describe(change: Change, epoch: Epoch) -> dict[str, object]:
    def named(member: Member | None) -> object:
        return member and without_nulls({"id": member.id, "name": member.name, "http": member.http})

    return {
        "epoch": epoch.number,
        "after_size": epoch.size,
        "after_sequence": epoch.sequence,
        "joined": named(change.joined),
        "invited": [named(member) for member in change.invited] or None,
        "left": named(change.left),
        "rejoined": named(change.rejoined),
        "disaster": change.is_disaster or None,
        "members": [member.name for member in epoch.members],
    }
