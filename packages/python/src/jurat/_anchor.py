"""Whose signatures count: those in a policy, or those of the members of a checkpoint's epoch."""

import copy
import functools
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ._account import DatedBy
from ._checkpoint import RECENT_CHECKPOINTS, Checkpoint
from ._content import Content, read
from ._frozen import replace
from ._history import MAX_HISTORY_BYTES, History, read_history
from ._note import Note, signers
from ._policy import Policy, read_policy
from ._saved import parse_saved
from ._text import Failure, Unreadable, Unrelated, Unwitnessed, sha256
from ._time import dated_by, format_milliseconds, format_seconds, proven_times
from ._verdict import Cosignature
from ._vkey import Vkey
from ._witnesses import Witnesses

if TYPE_CHECKING:
    from ._memory import Memory

# Bytes of white space, byte-order marks and UTF-16 that may come before a history's opening brace.
PADDING = b"\0\t\n\r \xbb\xbf\xef\xfe\xff"
# Number of histories and policies that stay verified. A node serves the same history to each call.
RECENT_ANCHORS = 4


class TooFewSigners(Failure):
    """Too few known keys have signed, and none of them falsely."""


@dataclass(frozen=True)
class Endorsement:
    """What the signatures on a checkpoint prove. `is_agreed` says that the members vouch for its extension lines."""

    is_agreed: bool
    cosignatures: tuple[Cosignature, ...]
    batch_time: str | None
    no_later_than: str | None
    as_of: str | None
    """The time at which the checkpoint was the log's latest, by the word of present members."""
    dated_by: DatedBy
    cosigned: dict[Vkey, int]
    epoch: int | None = None
    former_as_of: str | None = None
    """In place of `as_of`, the word of an ended epoch's members. It is only good for a saved proof."""
    is_former: bool = False
    """Whether the date of its entries rests on former members alone."""

    @property
    def entries_dated_by(self) -> DatedBy:
        """Those who vouch for `no_later_than`."""
        return replace(self.dated_by, former_members=True) if self.is_former else self.dated_by


class Anchor:
    """A policy or a council's history, from `read_anchor`. Only a history has a `network` and a last `epoch`."""

    def __init__(self, data: bytes) -> None:
        if len(data) > MAX_HISTORY_BYTES:
            raise Unreadable("policy", "the policy or history is too long")
        history, self._policy = _parse_anchor(data)
        self._history = history
        # A node that has the same bytes needn't send them.
        self._digest = sha256(data).hex()
        self._required: Witnesses | None = None
        self._memory: Memory | None = None
        self.network = history.network if history else None
        self.epoch = history.epochs[-1].number if history else None


@functools.lru_cache(maxsize=RECENT_ANCHORS)
def _parse_anchor(data: bytes) -> tuple[History | None, Policy]:
    if not data.lstrip(PADDING).startswith(b"{"):
        return None, read_policy(data)
    history = parse_saved(data, read_history)
    return history, history.policy_of(len(history.epochs) - 1)


def read_anchor(anchor: Content | Anchor, *, network: str | None = None) -> Anchor:
    """Reads a policy, or verifies a council's history from its genesis on. Raises `Failure` if it is neither."""
    if not isinstance(anchor, Anchor):
        anchor = Anchor(read(anchor, MAX_HISTORY_BYTES))
    if network is not None and network.lower() != anchor.network:
        raise Unreadable("policy", "this is not the history of the network that you asked for")
    return anchor


def update_anchor(anchor: Content | Anchor, history: Content | Anchor) -> Anchor:
    """Returns the longer of two histories. Raises `Failure` if they are of different networks, or conflict."""
    known = read_anchor(anchor)
    offered = read_anchor(history, network=known.network)
    if not known._history or not offered._history:
        raise Unreadable("policy", "only a council's history can be updated")

    epoch = known._history.first_conflict(offered._history)
    if epoch is not None:
        raise Failure("history", f"the histories conflict from epoch {epoch} on: keep both as evidence")
    if len(offered._history.epochs) <= len(known._history.epochs):
        return known
    longer = copy.copy(requiring(offered, known._required))
    longer._memory = known._memory
    return longer


def require_witnesses(history: Content | Anchor, policy: Content | Anchor) -> Anchor:
    """Requires a policy's outside witnesses on top of a history, in every epoch.

    Unlike the policy alone, the result proves times and absence even for a log of one member. Raises `Failure` unless
    the policy has the `log` lines and the group `council` of one of the history's epochs, or no `log` lines. Writing
    doesn't check the witnesses, since a fresh receipt has none.
    """
    known = read_anchor(history)
    added = read_anchor(policy)
    if not known._history or known._required or added._history:
        raise Unreadable("policy", "requiring witnesses takes one history and one policy")
    return requiring(known, Witnesses(added._policy, known._history))


def requiring(anchor: Anchor, required: Witnesses | None) -> Anchor:
    """Returns a history with another demand for witnesses."""
    if required is not anchor._required:
        anchor = copy.copy(anchor)
        anchor._required = required
    return anchor


def requires_witnesses(anchor: Anchor) -> bool:
    """Whether the reader requires outside witnesses, which cosign only the checkpoint that is served to readers."""
    return bool(anchor._required and anchor._required.fewest)


def solo_size(anchor: Anchor) -> int | None:
    return anchor._history.solo_size() if anchor._history else None


def began_without_free_text(anchor: Anchor) -> bool:
    return anchor._history is not None and anchor._history.began_without_free_text


def size_at_last_change(anchor: Anchor) -> int:
    """The log's size at the last change of the council, or 0 if it has never changed."""
    return anchor._history.epochs[-1].size if anchor._history else 0


def sequence_at_last_change(anchor: Anchor) -> int:
    """The sequence of the batch with the last change of the council, or 0 if it has never changed."""
    return anchor._history.epochs[-1].sequence if anchor._history else 0


def ends_before(anchor: Anchor, checkpoint: Checkpoint) -> bool:
    """Whether a checkpoint is from beyond a history, which so can't judge it."""
    is_later = anchor.epoch is not None and (checkpoint.epoch or 0) > anchor.epoch
    is_ours = any(log.name == checkpoint.origin for log in anchor._policy.logs)
    return is_later and is_ours and checkpoint.size > size_at_last_change(anchor)


def remembers_later_epoch(anchor: Anchor) -> bool:
    """Whether the memory proves a change of the council that the history lacks."""
    seen = anchor._memory._seen if anchor._memory else ()
    return bool(seen) and ends_before(anchor, seen[-1].checkpoint)


def sole_operator(anchor: Anchor, checkpoint: Checkpoint) -> str | None:
    return anchor._history.sole_operator(checkpoint.size) if anchor._history else None


def rule_for(anchor: Anchor, checkpoint: Checkpoint) -> Callable[[Note], Endorsement]:
    """Returns the check of a checkpoint's signatures. Fails at once if it contradicts the history."""
    history = anchor._history
    if not history:
        hint = f"; the checkpoint is of epoch {checkpoint.epoch}: if the policy is of another, use council.json"
        # A history would drop the reader's demand for outside witnesses.
        has_only_members = all(key.name.startswith(f"{checkpoint.origin}/") for key in anchor._policy.witnesses)
        may_differ = checkpoint.epoch or (checkpoint.epoch == 0 and has_only_members)
        return lambda note: _endorse(note, checkpoint, anchor._policy, hint if may_differ else "")
    epoch = history.epoch_of(checkpoint)

    def endorse(note: Note) -> Endorsement:
        try:
            endorsed = _endorse(note, checkpoint, history.policy_of(epoch), "", anchor._required, epoch)
            endorsed = _with_recency(anchor, checkpoint, endorsed)
            if remembers_later_epoch(anchor):
                # The keys of this history's last epoch are retired, and can sign a tree of any size.
                return replace(endorsed, as_of=None, former_as_of=endorsed.as_of or endorsed.former_as_of)
            return endorsed
        except TooFewSigners:
            if (checkpoint.epoch or 0) <= epoch:
                raise
        problem = f"the checkpoint claims epoch {checkpoint.epoch}, and this history ends with epoch {epoch}"
        raise Unreadable("epoch", f"{problem}: don't rely on it yet; get a newer history from /api/v1/council")

    return endorse


def _with_recency(anchor: Anchor, checkpoint: Checkpoint, endorsed: Endorsement) -> Endorsement:
    """The keys of an ended epoch may have leaked since, and can cosign a genuine checkpoint with today's date."""
    change = size_at_last_change(anchor)
    if not change or checkpoint.size > change:
        return endorsed
    # Of f + 1 present members one is honest, so their dates show that the checkpoint is genuine.
    _, confirmed = proven_times(anchor._policy, checkpoint, endorsed.cosigned, endorsed.is_agreed)
    if confirmed and checkpoint.size == change:
        # Until the next entry, the head is of the ended epoch, and the members that have stayed keep cosigning it.
        return replace(endorsed, as_of=confirmed)
    # The one key of a grown log's founder can sign any tree for the solo days, so its date is not even reported.
    if sole_operator(anchor, checkpoint):
        return replace(endorsed, as_of=None)
    return replace(endorsed, as_of=None, former_as_of=endorsed.as_of, is_former=not confirmed)


@functools.lru_cache(maxsize=RECENT_CHECKPOINTS)
def _endorse(
    note: Note,
    checkpoint: Checkpoint,
    policy: Policy,
    hint: str,
    required: Witnesses | None = None,
    epoch: int | None = None,
) -> Endorsement:
    """Checks that the log and a quorum of the policy's witnesses have signed."""
    origin = checkpoint.origin
    if not any(log.name == origin for log in policy.logs):
        raise Unrelated("log-signature", f"the policy lists no log {origin}")
    outside = [witness for witness in policy.witnesses if not witness.name.startswith(f"{origin}/")]
    logs = signers(note, policy.logs, _refusal("log-signature"))
    cosigned = signers(note, list(policy.witnesses), _refusal("quorum"), outside)

    if not any(log.name == origin for log in logs):
        problem = f"no key that the policy lists for {origin} has signed the checkpoint"
        raise TooFewSigners("log-signature", problem + hint)
    if missing := policy.missing(cosigned):
        have = policy.counted(cosigned)
        members = tuple(f"{log.name}/" for log in policy.logs)
        shortage = TooFewSigners if all(each.name.startswith(members) for each in outside) else Unwitnessed
        raise shortage("quorum", f"{have} of the {have + missing} needed cosignatures{hint}")
    if weakness := policy.weakness():
        raise Failure("policy", weakness)

    is_agreed = policy.members_agree(origin, logs, cosigned)
    lines = {**cosigned, **(required.check(note, origin) if required else {})}
    cosignatures = tuple(
        Cosignature(policy.witnesses.get(key, key.name), format_seconds(time) if time else None)
        for key, time in lines.items()
    )
    batch_time = format_milliseconds(checkpoint.batch_time) if is_agreed and checkpoint.batch_time is not None else None
    no_later_than, as_of = proven_times(policy, checkpoint, cosigned, is_agreed)
    backers = dated_by(origin, lines, no_later_than is not None)
    return Endorsement(is_agreed, cosignatures, batch_time, no_later_than, as_of, backers, cosigned, epoch)


def _refusal(check: str) -> Callable[[Vkey], Failure]:
    return lambda key: Failure(check, f"the signature in the name of {key.text} does not verify")
