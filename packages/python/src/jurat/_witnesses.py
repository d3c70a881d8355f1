"""A reader's demand for outside witnesses, on top of a council's history."""

from ._history import History
from ._note import Note, signers
from ._policy import Group, Policy
from ._text import Failure, Unreadable, Unwitnessed
from ._vkey import Vkey

OTHER_COUNCIL = (
    "the policy doesn't fit the history: it must have the log lines and the group `council` of one of the history's "
    "epochs, or no log lines. If the council has changed since the history, get a newer one"
)


class Witnesses:
    """The part of a policy that remains once the council has signed. It is the same in every epoch."""

    def __init__(self, policy: Policy, history: History) -> None:
        """Refuses a policy of any other council."""
        self._policy = policy
        # These count as having signed, since the history checks the members of each epoch.
        self._members = _members_in(policy, history) if policy.logs else []
        self._keys = [key for key in policy.witnesses if key not in self._members]
        self.fewest = policy.missing(self._members)

    def check(self, note: Note, origin: str) -> dict[Vkey, int]:
        """Returns the witnesses that have cosigned a note, with their times. Fails unless they suffice."""
        outside = [key for key in self._keys if not key.name.startswith(f"{origin}/")]
        cosigned = signers(note, self._keys, _refusal, outside)
        if missing := self._policy.missing([*self._members, *cosigned]):
            have = self._policy.counted(cosigned)
            given = f"{have} of the {have + missing} needed cosignatures"
            raise Unwitnessed("quorum", f"the council has signed, but your witnesses have given {given}")
        return cosigned


def _members_in(policy: Policy, history: History) -> list[Vkey]:
    """Returns a policy's group `council`. That group and the log lines must be exactly those of some epoch."""
    council = policy.named.get(b"council")
    if isinstance(council, Group):
        for epoch in map(history.policy_of, range(len(history.epochs))):
            has_same_keys = set(policy.logs) == set(epoch.logs) and set(council.members) == set(epoch.witnesses)
            if has_same_keys and council.threshold == epoch.missing(()):
                return list(epoch.witnesses)
    raise Unreadable("policy", OTHER_COUNCIL)


def _refusal(key: Vkey) -> Failure:
    return Failure("quorum", f"the signature in the name of {key.text} does not verify")
