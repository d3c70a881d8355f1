"""Saving receipts beside their files, under the names that `jurat verify` looks for."""

import contextlib
import os
import pathlib
import secrets
from collections.abc import Callable, Iterable
from typing import Any

from ._attest_many import LoggedItem
from ._checkpoint import parse_checkpoint
from ._content import Path, digest, read
from ._receipt import MAX_RECEIPT_BYTES, read_receipt
from ._sidecars import Sidecars
from ._statement import Attestation, parse_attestation, withdrawal_subject
from ._text import Failure
from ._writer import Attested

# Other users of the machine must not read a private manifest's salt.
PRIVATE_MODE = 0o600
PUBLIC_MODE = 0o666
ID_DIGITS = 8


def save_receipt(path: Path, attested: Attested | LoggedItem[Any]) -> pathlib.Path:
    """Saves a result of `attest` or `attest_many` beside the file at `path`, and returns the receipt's path.

    That is `NAME.jurat` unless another receipt has this name: no file is ever replaced. A manifest is saved too,
    readable only by its owner.
    """
    key_id, entry = _identify(attested.receipt)
    base = os.fspath(path)
    if manifest := attested.manifest:
        places = [f"{base}.jurat.json", f"{base}.{digest(manifest)[:ID_DIGITS]}.jurat.json"]
        base = _save_at_first(places, manifest, PRIVATE_MODE, lambda place: read(place, len(manifest)) == manifest)

    places = [f"{base}.jurat", f"{base}.{key_id}.jurat", f"{base}.{entry[:ID_DIGITS]}.jurat"]
    return pathlib.Path(_save_at_first(places, attested.receipt, PUBLIC_MODE, lambda place: _is_of(place, entry)))


def withdrawn_receipts(path: Path, withdrawals: Iterable[Attested]) -> list[pathlib.Path]:
    """The paths of the receipts beside a file that these withdrawals took back.

    A reader who gets such a receipt and doesn't ask the log still sees its words.
    """
    ids = {_attestation_in(each.receipt).statement.subjects[0][0] for each in withdrawals}
    receipts = Sidecars(path).receipts()
    return [pathlib.Path(each.place) for each in receipts if withdrawal_subject(each.attestation) in ids]


def _attestation_in(receipt: bytes) -> Attestation:
    return parse_attestation(read_receipt(receipt).extra)


def _identify(data: bytes) -> tuple[str, str]:
    """Returns the id of a receipt's key, and a hash of its log and entry."""
    receipt = read_receipt(data)
    attestation = parse_attestation(receipt.extra)
    origin = parse_checkpoint(receipt.note.text).origin
    return attestation.attestor.key_id.hex(), digest(attestation.leaf_hash() + origin.encode())


def _is_of(place: str, entry: str) -> bool:
    try:
        return _identify(read(place, MAX_RECEIPT_BYTES))[1] == entry
    except Failure:
        return False


def _save_at_first(places: list[str], content: bytes, mode: int, is_same: Callable[[str], bool]) -> str:
    """Returns the place that already has the same thing, or else writes to the first free one."""

    def has_it(place: str) -> bool:
        return os.path.isfile(place) and is_same(place)

    if known := next(filter(has_it, places), None):
        return known

    # A reader never sees half a file, and of two writers only one gets a name. The draft's own name is short, since the
    # receipt's may just fit, and hidden, so that `jurat attest -r` never logs it.
    draft = os.path.join(os.path.dirname(places[0]), f".jurat-{secrets.token_hex(8)}")
    try:
        _write_new(draft, content, mode)
        for place in places:
            if _put_new(draft, place, content, mode) or has_it(place):
                return place
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.remove(draft)
    raise FileExistsError(f"{places[0]} and the places beside it are taken by other files")


def _put_new(draft: str, place: str, content: bytes, mode: int) -> bool:
    """Returns `False` if the place is taken."""
    try:
        try:
            os.link(draft, place)
        except OSError:
            # Some file systems have no hard links.
            _write_new(place, content, mode)
    except FileExistsError:
        return False
    return True


def _write_new(path: str, content: bytes, mode: int) -> None:
    """Creates a file, and removes it again if the disk has no room for all of it."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL | getattr(os, "O_BINARY", 0), mode)
    try:
        with open(descriptor, "wb") as file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
    except OSError:
        os.remove(path)
        raise
