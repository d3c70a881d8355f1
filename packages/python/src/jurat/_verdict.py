"""The verdict on a file, with the fields of `jurat verify --json`."""

from dataclasses import dataclass, field

from ._account import Account, DatedBy
from ._frozen import replace
from ._identity import Standing, may_be_stolen
from ._json import Predicate
from ._manifest import Manifest
from ._outcome import QUESTIONS, Doubt, Outcome, Question


@dataclass(frozen=True, kw_only=True)
class Withdrawal:
    """What a log proves about the withdrawal of a statement."""

    status: str
    """`not-withdrawn`, `withdrawn` or `unknown`."""
    as_of: str | None = None
    """Nothing is known about later withdrawals: check that this is recent enough for you."""
    log_size: int | None = None
    ignored: int = 0
    """Number of withdrawals by keys without the right."""
    index: int | None = None
    by: str | None = None
    federation: str | None = None
    """The signer's federation, if one of its admins withdrew the statement."""
    reason: str | None = None
    """The withdrawer's reason, or why the status is unknown."""


@dataclass(frozen=True)
class Cosignature:
    """A witness that has cosigned, by its name in the policy."""

    name: str
    time: str | None
    """When the tree was the largest that it had seen, as it says (RFC 3339, UTC); `None` if it gives no date."""


@dataclass(frozen=True, kw_only=True)
class Judgement:
    """What all statements about a file add up to."""

    valid: bool = False
    """Whether you can rely on the file: it is `trusted`, by a plain statement or one of the type that you asked for."""
    outcome: Outcome = "unchecked"
    """The one answer about the file. `trusted` says who signed, not what they said."""
    outcome_reason: str = ""
    """Why, for people."""
    doubt: Doubt | None = None
    """Why the outcome is `unchecked`. The first that applies is given, so `key-unproven` means that no other does."""
    log_asked: bool = False
    """If `False`, the outcome rests on the evidence at hand."""
    as_of: str | None = None
    """The time of the log's oldest answer (RFC 3339, UTC). Nothing is known about later entries."""
    not_asked: tuple[Question, ...] = QUESTIONS
    """What the log was not asked, so that the outcome may miss it. For a private file, that includes findings."""
    strangers: int = 0
    """Number of statements that are not by a pinned key, or not of the type that you asked for."""
    account: Account | None = None
    """What to show with the outcome; `None` if that is `invalid`, or the anchor can't be used."""


@dataclass(frozen=True)
class Verdict(Judgement):
    """What `jurat verify --json` prints, and more about a receipt that holds.

    It is true only if the file is `valid`. The fields from `receipt_valid` on are about one receipt.
    """

    receipt_valid: bool
    """Whether the receipt holds for the file under the policy. The file may be disputed, or an impostor's."""
    checked: bool = True
    """`False` means "can't check": an input is unreadable, the history too old, or the node's answer incomplete."""
    failed: str | None = None
    """The first check that was not passed."""
    reason: str | None = None
    """Why, for people."""
    attestor: str | None = None
    """Name, key id and public key of the attestor: a vkey."""
    name_signed: bool | None = None
    """Whether the attestor's name is covered by the signature; the key always is."""
    index: int | None = None
    """The entry's position in the log."""
    log_size: int | None = None
    """How many entries the log had."""
    origin: str | None = None
    """The name of the log."""
    batch_time: str | None = None
    """The time that one member gave the batch. It is not a bound: use `no_later_than`."""
    cosignatures: tuple[Cosignature, ...] = ()
    """Who has cosigned, and when."""
    predicate_type: str | None = None
    """What kind of statement it is."""
    subject_name: str | None = None
    """What the statement calls the file."""
    renamed: bool = False
    """Whether the file has another name than in the statement."""
    predicate: Predicate = field(default=None, hash=False)
    """What the attestor said. It stays text if it has a number beyond a double, or half a character."""
    fingerprint: str | None = None
    """128 bits of the key's hash, for people to compare."""
    pinned: bool = False
    """Whether the key is one that you pinned. If not, its name is only what it calls itself."""
    no_later_than: str | None = None
    """The statement existed by this time (RFC 3339, UTC); `None` where the cosignatures prove no time."""
    epoch: int | None = None
    """The epoch whose members signed, if the anchor is a history."""
    network: str | None = None
    attestor_key: Standing | None = None
    """The key's standing, by the word of the node or of a pinned federation's list."""
    withdrawal: Withdrawal | None = None
    """Present if a node was asked."""
    manifest: Manifest | None = field(default=None, hash=False)
    erased_by: int | None = None
    """Index of the council's proven decision to erase the entry. The receipt stays genuine."""
    plain: bool = False
    """Whether the statement only vouches for the file: it has the default type, and at most a caption."""
    finding: bool = False
    """Whether the predicate has a member `finding`."""
    sole_operator: str | None = None
    """Only for a receipt from before a solo log grew into a council: the operator who alone signed it."""
    council_since: str | None = None
    """With `sole_operator`, if the log proves it: the time since which the council vouches for the entry."""
    dated_by: DatedBy = field(default_factory=DatedBy)
    """Those who vouch for `no_later_than`."""

    def __bool__(self) -> bool:
        return self.valid

    @property
    def cosigners(self) -> list[str]:
        """Names of the policy's witnesses that have cosigned."""
        return [cosignature.name for cosignature in self.cosignatures]


def judged(verdict: Verdict, judgement: Judgement) -> Verdict:
    return replace(verdict, **vars(judgement))


def with_standing(verdict: Verdict, standing: Standing | None) -> Verdict:
    if standing:
        standing = replace(
            standing,
            signed_after_theft=may_be_stolen(standing, verdict.no_later_than),
            enrolled_later=verdict.index is not None and verdict.index < (standing.enrolled_index or 0),
        )
    return replace(verdict, attestor_key=standing or verdict.attestor_key)
