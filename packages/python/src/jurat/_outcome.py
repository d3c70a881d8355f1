"""The rules that give a file its one outcome. They read no clock and send no request."""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Literal, TypeVar

Outcome = Literal["invalid", "disputed", "stolen", "withdrawn", "unchecked", "trusted", "unknown-signer"]
Doubt = Literal["no-evidence", "incomplete", "voided-finding", "erased", "stale", "key-unproven"]
Question = Literal["findings", "withdrawals", "keys"]

QUESTIONS: tuple[Question, ...] = ("findings", "withdrawals", "keys")

# The gravest comes first.
DOUBTS: dict[Doubt, str] = {
    "no-evidence": "the file has no evidence, or some that can't be checked",
    "incomplete": "a statement or a withdrawal may be missing",
    "voided-finding": "a trusted key's finding is void, but a thief may have brought that about",
    "erased": "a trusted key's or a colleague's last statement was erased",
    "stale": "the log's answer is over an hour old, dated over a day ahead or not dated by its present members, "
    "or this device's clock is wrong",
    "key-unproven": "the standing of the signer's key is not proven",
}
# The ways to settle an undecided caption.
WAYS_OUT = (
    "ask another node, preferably a member, or have the signer's federation date the theft, withdraw the entry as an "
    "admin, or sign the caption with a clean key that has not signed those words before"
)
# Withdrawing or restating an undecided link doesn't help, since a withdrawn link leaves a doubt too.
WAYS_OUT_OF_LINK = (
    "ask another node, preferably a member; if the link is the thief's, have the signer's federation date the theft at "
    "least 30 seconds before it; if the finding is wrong, have that withdrawn"
)
REASONS: dict[Outcome, str] = {
    "invalid": "the file has changed, or its evidence is forged or from another history",
    "disputed": "a trusted key has logged a finding about the file",
    "stolen": "a thief may have signed the statement",
    "withdrawn": "the statement was withdrawn",
    "trusted": "a trusted key's statement stands",
    "unknown-signer": "the evidence holds, but it is not a statement that you trust",
}


@dataclass(frozen=True, kw_only=True)
class Facts:
    """What the rules need to know about a genuine statement."""

    id: str
    index: int
    is_judged: bool = False
    """Whether its withdrawal or theft counts: it is theirs, or without pins a receipt's signer's."""
    is_theirs: bool = False
    """Whether a trusted key signed it, or it is a colleague's finding."""
    is_by_colleague: bool = False
    """Whether it is a finding or a caption by a colleague whom the reader doesn't trust."""
    is_of_other_type: bool = False
    """Whether its signer counts, but the reader asks for another type."""
    is_finding: bool = False
    linked_by: Literal["withdrawn", "undecided"] | None = None
    """Set for a trusted key's finding that no standing statement links to the file: the best one that does."""
    link: int | None = None
    """The index of that statement, if it is undecided."""
    is_plain: bool = False
    is_stolen: bool = False
    """Whether a thief may have signed it, so that it is void or undecided."""
    is_undecided: bool = False
    """Whether the signer may have signed it too, since it isn't proven to follow the theft."""
    withdrawn: Literal["no", "yes", "by-suspect"] = "no"
    """A suspect is a key that was retired or possibly stolen by then."""

    @property
    def stands(self) -> bool:
        return self.withdrawn == "no" and not self.is_stolen

    @property
    def may_stand(self) -> bool:
        """Whether it stands, or would if its date were proven."""
        return self.stands or (self.withdrawn == "no" and self.is_undecided)

    @property
    def is_void(self) -> bool:
        """Whether it is set aside only because it is proven to follow a theft."""
        return self.withdrawn == "no" and not self.may_stand

    @property
    def is_loose(self) -> bool:
        return self.linked_by is not None

    @property
    def is_doubtful(self) -> bool:
        """Whether it is a finding that neither disputes the file nor is cleared."""
        if not self.is_finding or self.withdrawn == "yes":
            return False
        return self.is_loose or (self.is_judged and not self.stands)


@dataclass(frozen=True)
class Decision:
    outcome: Outcome
    decisive: Facts | None = None
    doubt: Doubt | None = None
    loose_finding: Facts | None = None
    pivotal: Facts | None = None
    shortfall: str | None = None

    @property
    def reason(self) -> str:
        if self.shortfall:
            return self.shortfall
        if self.doubt == "voided-finding" and self.loose_finding:
            links = f"links the file to the finding in entry {self.loose_finding.index}"
            if self.loose_finding.linked_by == "undecided":
                return f"entry {self.loose_finding.link}, which a thief may have signed, {links}; {WAYS_OUT_OF_LINK}"
            return f"a withdrawn statement {links}"
        if self.doubt == "incomplete" and self.pivotal:
            problem = "may be a thief's or its signer's own, and would change what the file says"
            return f"entry {self.pivotal.index} {problem}; {WAYS_OUT}"
        if self.outcome == "disputed" and self.decisive and self.decisive.is_by_colleague:
            return "a colleague of a trusted key has logged a finding about the file"
        return DOUBTS[self.doubt] if self.doubt else REASONS[self.outcome]


T = TypeVar("T", bound=Facts)


def deciding_among(statements: Sequence[T], wants_type: bool) -> list[T]:
    """The statements on which the outcome depends.

    A download's provenance neither spoils its plain statement, nor hides what became of that. If the reader asks for a
    type, each statement of that type vouches.
    """
    judged = [each for each in statements if each.is_judged]
    skips_others = not wants_type and any(each.is_plain for each in judged)
    return [each for each in judged if not skips_others or each.is_plain or each.is_finding]


def decide(
    statements: Sequence[Facts],
    is_refuted: bool,
    erased: Collection[int],
    doubts: Collection[Doubt],
    pivotal: Facts | None = None,
    *,
    wants_type: bool = False,
    authors: int = 0,
    at_least: int = 1,
) -> Decision:
    """Applies the first rule that fits.

    `erased` has the indexes of their erased statements. `pivotal` is an undecided statement that would change what the
    file says. `authors` is the number of those who vouch, which matters only if `at_least` is above 1.
    """
    if is_refuted:
        return Decision("invalid")

    judged = deciding_among(statements, wants_type)
    theirs = [each for each in judged if each.is_theirs]
    standing = [each for each in theirs if each.stands]
    if finding := next((each for each in standing if each.is_finding), None):
        return Decision("disputed", finding)

    if judged and not any(each.stands for each in judged):
        stolen = next((each for each in judged if each.withdrawn == "no"), None)
        return Decision("stolen", stolen) if stolen else Decision("withdrawn", judged[0])

    raised = set(doubts)
    if pivotal:
        raised.add("incomplete")
    loose = next((each for each in statements if each.is_loose and each.is_doubtful), None)
    if loose or any(each.is_doubtful for each in theirs):
        raised.add("voided-finding")
    if max(erased, default=-1) > max((each.index for each in standing), default=-1):
        raised.add("erased")
    if not statements:
        raised.add("no-evidence")

    leading = [each for each in standing if not each.is_plain] or [each for each in judged if each.stands] or statements
    decisive = leading[0] if leading else None
    if doubt := next((known for known in DOUBTS if known in raised), None):
        return Decision("unchecked", decisive, doubt, loose, pivotal)
    if standing and at_least > 1 and authors < at_least:
        shortfall = f"{at_least} trusted authors must vouch for it, and it has {authors}"
        return Decision("unknown-signer", decisive, shortfall=shortfall)
    return Decision("trusted" if standing else "unknown-signer", decisive)
