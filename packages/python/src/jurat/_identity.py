"""Who signed: fingerprints, the keys that a caller has pinned, and a key's standing in the registry."""

import copy
from collections.abc import Sequence
from dataclasses import dataclass

from ._json import fields_of, text_of
from ._source import unusable
from ._text import Failure, parse_hex_hash, sha256
from ._time import is_before
from ._vkey import LOG, Vkey, parse_vkey

STANDINGS = ("unknown", "in-use", "in-grace", "revoked")


@dataclass(frozen=True, kw_only=True)
class Voucher:
    """The federation that lists a key. Anyone can register one under any name; `admitted` is the council's word."""

    id: str
    name: str
    status: str
    on_council: bool
    admitted: bool


@dataclass(frozen=True, kw_only=True)
class Standing:
    """A key in the registry, by a node's word unless it is `proven`. Keys are in hex, and times in RFC 3339."""

    key: str
    standing: str
    """`unknown`, `in-use`, `in-grace` or `revoked`."""
    federation: Voucher | None
    role: str | None
    revoked_at: str | None
    grace_until: str | None
    revoked_by: str | None
    stolen_since: str | None
    """The revoker's claim. It invalidates no receipt."""
    successor: str | None
    log_size: int | None
    as_of: str | None
    proven: bool = False
    signed_after_theft: bool = False
    """Whether a thief may have signed the statement of this verdict."""
    enrolled_index: int | None = None
    """A federation's key is trusted from this entry on. If that is unknown, its statements are `unchecked`."""
    retired_index: int | None = None
    """The first entry for which the federation's key is not trusted: it was revoked, or its federation ended."""
    ended_index: int | None = None
    """The entry that first rotated or revoked the key; 0 if that was under earlier rules."""
    enrolled_later: bool = False
    """True if this verdict's statement was logged before the key joined its federation."""


@dataclass(frozen=True)
class Federation:
    """A federation's attestors as of some time: vkeys, keys in hex, or what `fetch_federation` gives."""

    id: str
    keys: Sequence[str | Standing]


def public_key(text: str) -> bytes:
    vkey = parse_vkey(text.strip())
    key = vkey.key if vkey and vkey.type == LOG else parse_hex_hash(text.strip().lower())
    if not key:
        # The text is not quoted, because it may be a private key.
        raise ValueError("an attestor is a public key: NAME+ID+KEY, or 64 hex digits")
    return key


def fingerprint(key: str) -> str:
    """The fingerprint of a vkey, or of a public key in hex."""
    return fingerprint_of(public_key(key))


def fingerprint_of(key: bytes) -> str:
    return sha256(key)[:16].hex(" ", 2)


class Pins:
    """The keys that a caller trusts, by fingerprint: anyone can choose any name."""

    def __init__(
        self,
        attestors: Sequence[str] | None = None,
        federations: Sequence[str | Federation] | None = None,
        *,
        at_least: int = 1,
        all_keys: bool = False,
    ) -> None:
        """A writer asks about `all_keys` of a federation, in any role and at any time."""
        if not isinstance(at_least, int) or at_least < 1:
            raise ValueError("at_least is a number of authors: 1 or more")
        # The number of authors who must vouch.
        self.at_least = at_least
        self._trusts_all_keys = all_keys
        lists = [pin for pin in federations or () if not isinstance(pin, str)]
        # The federations whose keys the log decides, if it is asked.
        self.ids = {pin for pin in federations or () if isinstance(pin, str)}
        self._needs_log = bool(self.ids)
        # A list of bare keys may have any label as its id, which a stranger could register.
        self.ids |= {pin.id for pin in lists if any(isinstance(key, Standing) for key in pin.keys)}
        self._proven: dict[str | None, Standing] = {}

        pins = [*(key for federation in lists for key in federation.keys), *(attestors or ())]
        self._for_ever = {fingerprint(pin) for pin in pins if isinstance(pin, str)}
        self._standings = {fingerprint(pin.key): pin for pin in pins if isinstance(pin, Standing)}
        self.is_empty = not attestors and not federations
        # An empty list of pins accepts nobody.
        self._refuses_strangers = attestors is not None or federations is not None

    def unlearned(self) -> "Pins":
        """A copy without any proven standing, which a node that is behind must not pass on to the next."""
        pins = copy.copy(self)
        pins._proven = {}
        return pins

    def standing(self, signer: str | None) -> Standing | None:
        return self._standings.get(signer or "")

    def asks_about(self, signer: str | None) -> bool:
        """Whether the trust in a key depends on its federation."""
        return bool(self.ids) and signer not in self._for_ever

    def is_open(self, signer: str | None, is_asked: bool) -> bool:
        """Whether only a proof that is missing could tell if a key is trusted."""
        is_unlisted = self._needs_log and signer not in self._standings
        return self.asks_about(signer) and signer not in self._proven and (is_asked or is_unlisted)

    def learn(self, standing: Standing) -> None:
        """Takes a key's proven federation and term, unless a later proof is known."""
        signer = fingerprint(standing.key)
        self._proven[signer] = max(standing, self._proven.get(signer, standing), key=lambda each: each.log_size or 0)

    def _enrolment(self, signer: str | None) -> Standing | None:
        proven = self._proven.get(signer)
        if not proven:
            return self.standing(signer)
        has_role = self._trusts_all_keys or proven.role == "attestor"
        return proven if proven.federation and proven.federation.id in self.ids and has_role else None

    def trusts(self, signer: str | None, index: int) -> bool:
        """Whether a key is trusted for an entry, as far as its term is known."""
        if signer in self._for_ever:
            return True
        pin = self._enrolment(signer)
        return pin is not None and (self._trusts_all_keys or is_in_term(pin, index))

    def knows_term(self, signer: str | None) -> bool:
        """A node's list of a federation's keys doesn't say when they were enrolled."""
        pin = self.standing(signer)
        return signer in self._for_ever or (pin is not None and pin.enrolled_index is not None)

    def refusal(self, vkey: Vkey, index: int) -> Failure | None:
        signer = fingerprint_of(vkey.key)
        # As in the program, the receipt of a proven attestor stays valid outside its term. Only the outcome tells.
        is_attestor = signer in self._proven and self._enrolment(signer)
        if self.trusts(signer, index) or is_attestor or not self._refuses_strangers:
            return None
        key = f"a key that calls itself {vkey.name} ({signer})"
        if self.is_open(signer, is_asked=False):
            return unusable(f"nothing proves the federation of {key}")
        if self._enrolment(signer):
            return Failure("attestor", f"the file was attested by {key}, outside its time in the federation")
        return Failure("attestor", f"the file was attested by {key}, not by an attestor that you asked for")


def is_in_term(standing: Standing, index: int) -> bool:
    """Whether an entry lies between a key's enrolment and its retirement, as far as those are known."""
    if index < (standing.enrolled_index or 0):
        return False
    return standing.retired_index is None or index < standing.retired_index


def may_be_stolen(standing: Standing | None, time: str | None) -> bool:
    """Whether a thief may have made a signature that existed by this time.

    A key that revoked itself without a date may have been stolen at any time.
    """
    if not standing:
        return False
    return not is_before(time, standing.stolen_since) if standing.stolen_since else standing.revoked_by == "itself"


def is_suspect(standing: Standing | None, time: str | None, index: int) -> bool:
    """Whether a key may have been stolen or retired by then. A retired key can log entries only in its grace."""
    if may_be_stolen(standing, time):
        return True
    if standing and standing.retired_index is not None and standing.retired_index <= index:
        return True
    if not standing or not standing.revoked_at:
        return False
    if standing.ended_index:
        return standing.ended_index < index
    return is_before(standing.revoked_at, standing.grace_until) and not is_before(time, standing.revoked_at)


def read_standing(fields: dict[str, object]) -> Standing:
    if fields.get("standing") not in STANDINGS or not parse_hex_hash(fields.get("key")):
        raise unusable("the node's answer is not a key's standing")
    texts = {name: text_of(value) for name, value in fields.items()}
    size = fields.get("log_size")
    return Standing(
        key=texts["key"],
        standing=texts["standing"],
        federation=read_voucher(fields["federation"]) if "federation" in fields else None,
        role=texts.get("role"),
        revoked_at=texts.get("revoked_at"),
        grace_until=texts.get("grace_until"),
        revoked_by=texts.get("revoked_by"),
        stolen_since=texts.get("stolen_since"),
        successor=texts.get("successor"),
        log_size=size if isinstance(size, int) else None,
        as_of=texts.get("time"),
    )


def read_voucher(value: object) -> Voucher:
    fields = fields_of(value)
    return Voucher(
        id=text_of(fields.get("id")),
        name=text_of(fields.get("name")),
        status=text_of(fields.get("status")),
        on_council=fields.get("on_council") is True,
        admitted=fields.get("admitted") is True,
    )
