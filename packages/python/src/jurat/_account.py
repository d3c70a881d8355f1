"""What became of a file, with the fields of `account` in `jurat verify --json`."""

from dataclasses import dataclass, field


@dataclass(frozen=True)
class WitnessDate:
    """An outside witness's own date."""

    name: str
    """The name of the witness's key."""
    time: str | None
    """The time at which it cosigned, by its own clock (RFC 3339, UTC); `None` if it gives none."""


@dataclass(frozen=True, kw_only=True)
class DatedBy:
    """Those who vouch for a date. Show it wherever you show the date."""

    operator: str | None = None
    """The operator who alone gives the date, and could have chosen any; `None` for a council's, or without a date."""
    witnesses: tuple[WitnessDate, ...] = ()
    """The outside witnesses that you demand, and that have cosigned."""
    former_members: bool = False
    """`True` if the time is the word of a council that has changed since, and too few present members confirm it.

    Its former members could have chosen any time.
    """


@dataclass(frozen=True, kw_only=True)
class Logged:
    """A statement's place in the log."""

    index: int
    """The entry at which the statement was first logged."""
    no_later_than: str | None
    """The statement existed by this time (RFC 3339, UTC); `None` where the cosignatures prove no time."""
    dated_by: DatedBy = field(default_factory=DatedBy)
    """Those who vouch for `no_later_than`."""


@dataclass(frozen=True, kw_only=True)
class Said(Logged):
    """The words of one statement, with their own date and signer."""

    attestor: str
    """The signer's vkey."""
    caption: str | None
    """Only a plain statement has one."""
    finding: str | None
    """A finding that is not a string is given as JSON."""


@dataclass(frozen=True, kw_only=True)
class Retraction:
    """The withdrawals that give one reason."""

    reason: str | None
    index: int
    """The entry of the newest one."""
    by: tuple[str, ...]
    """Their signers' vkeys."""
    statements: tuple[Said, ...]
    """The statements that they took back."""


@dataclass(frozen=True, kw_only=True)
class Size:
    """One file of a photo."""

    sha256: str
    name: str | None
    url: str | None
    """The signer chose it, so it may lead anywhere."""
    stands: bool
    """`False` if only a withdrawn statement links it to the file."""


@dataclass(frozen=True, kw_only=True)
class Author:
    """A federation, for the keys that the log proves to be its own, or else one key. Lists have the newest first."""

    federation: str | None
    trusted: bool
    """`False` if you pinned nobody. The account is then that of the receipts' signers."""
    first_logged: Logged | None
    """This date is proven for the file, and not for the current words. `None` if a thief may have signed everything."""
    current: Said | None
    """The last standing plain statement of a pinned key that has a caption."""
    replaced_by: Said | None = None
    """The correction of `current` by a colleague in the federation, whom you haven't pinned. It vouches for nothing."""
    replaced: tuple[Said, ...]
    """The earlier standing statements with another caption."""
    withdrawals: tuple[Retraction, ...]
    """One for each reason, even if the file was vouched for again."""
    sizes: tuple[Size, ...]
    """The files in the author's photo statements with the same original, this one included."""
    doubtful_correction: Said | None = None
    """A newer, different caption that a thief may have signed. Unless the log proves that, the file is unchecked.

    It has `dated_by.former_members` if the proof is their word.
    """


@dataclass(frozen=True, kw_only=True)
class Account:
    """What became of a file, by the statements that you trust."""

    corrections_asked: bool = False
    """If `False`, the account may lack corrections: the log wasn't searched, or a manifest vouches for the file."""
    authors: tuple[Author, ...] = ()
    """The earliest first. One author never corrects another, so show them all."""
    findings: tuple[Said, ...] = ()
    """The standing findings about the file or another size of it, the newest first."""
    doubtful_findings: tuple[Said, ...] = ()
    """Findings that a thief may have voided, or that only a withdrawn or undecided statement links to the file."""
