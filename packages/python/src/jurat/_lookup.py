"""The entries of a log about a digest. A node or a look-up file says where to look; each entry is then proven."""

import contextlib
import copy
import itertools
import struct
import time
import urllib.parse
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass

from ._anchor import Anchor, requires_witnesses, requiring, rule_for, size_at_last_change, sole_operator, solo_size
from ._checkpoint import Checkpoint, parse_checkpoint
from ._evidence import Need, fetch_evidence, subjects
from ._identity import Standing, read_standing
from ._json import fields_of, items_of, object_in, text_of
from ._memory import Floor, compare_with_memory
from ._note import parse_note
from ._parts import CERTIFIED_PATH, WITNESSED_PATH, proof_path, receipt_path
from ._poll import MOMENT_SECONDS, PAUSE_SECONDS
from ._proof import Proven, check_proof
from ._receipt import HEADER, read_receipt
from ._records import Records
from ._redaction import Redacted, redaction_about
from ._saved import restore_text
from ._source import Source, unusable
from ._statement import Attestation, envelope_of, parse_attestation
from ._subject_map import chain_of, read_proof
from ._text import Failure, from_utf8, to_base64
from ._text import sha256 as hash_of
from ._tiles import WIDTH, Tiles
from ._vkey import Vkey

# Any proof comes with a checkpoint, and this subject tells the source nothing.
NO_SUBJECT = "0" * 64
# A longer list is not read to its end, and so counts as incomplete.
MAX_LISTED_ENTRIES = 10_000
PAGE_ENTRIES = 1000
# Maximum number of pages without a result in one list. Each covers thousands of entries.
MAX_EMPTY_PAGES = 1000
# A node adds the evidence about the first 8 and the last 8 entries of a list.
FOLLOWED_ENTRIES = 16
RUN_ENTRIES = 65536
RECORD = struct.Struct(">4sH")
MAX_SCANNED_BUNDLES = 1024
# Erased entries may take only a part of these bundles, so that they never make a log too large to search.
MAX_SCANNED_ERASED = 256


@dataclass(frozen=True)
class Entry:
    index: int
    envelope: bytes
    attestation: Attestation
    hashes: list[bytes]
    """Its inclusion proof, unless it comes from a receipt."""
    receipt: bytes | None = None
    """The reader's receipt, from which it comes."""


class Lookup:
    """A source, whose answers are incomplete unless they cover the `target` number of entries."""

    def __init__(self, source: Source, anchor: Anchor, target: int = 0) -> None:
        self.source = source
        self.anchor = anchor
        self.target = target
        # What the client knows of the log's size from before.
        self.floor: Floor | None = None
        # The log's other nodes, which are asked only for the times of batches.
        self.others: list[Source] = []
        # The size of the log in each answer so far.
        self.sizes: set[int] = set()
        # A writer collects the passes over lists here, to tell why one is incomplete.
        self.passes: list[Listing] | None = None
        self.has_garbled_list = False
        # Each key is asked about once, so the node can't change its word.
        self._standings: dict[bytes, Standing | None] = {}
        self._last_tiles: dict[tuple[int, bytes], Tiles] = {}
        self._last_records: dict[tuple[bytes, tuple[str, ...]], Records] = {}
        # A node that is behind a change of the council is waited for only once.
        self.may_wait = True

    @property
    def is_for_writer(self) -> bool:
        """A reader can answer that it doesn't know. A writer would sign, so it does all to read a list whole."""
        return self.passes is not None

    def continued(self, anchor: Anchor, target: int) -> "Lookup":
        """A look-up for another question to the same source."""
        lookup = Lookup(self.source, anchor, target)
        lookup._last_tiles = self._last_tiles
        lookup._last_records = {signed: each for signed, each in self._last_records.items() if not each.failures}
        return lookup

    def prefetch(self, needs: Sequence[Need], *, with_tiles: bool = True) -> None:
        """Saves later requests, if the source has the route for that. No result depends on it."""
        fetch_evidence(self.source, self.anchor, needs, with_tiles=with_tiles)

    def check_leads_to_present(self, early: Checkpoint) -> None:
        """Refuses a new receipt's checkpoint of an ended epoch, unless the present council's log extends it.

        That epoch's keys can still sign any tree for its sizes, and so does an old copy of a solo log's node.
        """
        change = size_at_last_change(self.anchor)
        # At the size of the change itself, the anchor has compared the root.
        if early.size >= change:
            return

        note = parse_note(from_utf8(self.source.file(CERTIFIED_PATH) or b"") or "")
        latest = parse_checkpoint(note.text)
        rule_for(self.anchor, latest)(note)
        if latest.size < change or self.tiles(latest).root_at(early.size) != early.root:
            problem = "only an earlier council has signed the receipt, and not the present one"
            if sole_operator(self.anchor, early):
                problem = "only the log's founder has signed the receipt, and not its council"
            raise Failure("epoch", f"{problem}; ask another member")

    def standing(self, key: bytes) -> Standing | None:
        """A node's word on a key, if it has this route."""
        if key not in self._standings:
            file = self.source.file(f"api/v1/registry/keys/{key.hex()}")
            self._standings[key] = None if file is None else read_standing(object_in(file))
        return self._standings[key]

    def tiles(self, checkpoint: Checkpoint) -> Tiles:
        tree = (checkpoint.size, checkpoint.root)
        if tree not in self._last_tiles:
            self._last_tiles = {tree: Tiles(self.source, checkpoint)}
        return self._last_tiles[tree]

    def records(self, checkpoint: Checkpoint) -> Records:
        # An ended epoch's quorum can sign the true tree at the change with a false subject map.
        signed = (checkpoint.root, tuple(checkpoint.extensions))
        if signed not in self._last_records:
            self._last_records = {signed: Records(self.source, checkpoint)}
        return self._last_records[signed]


class Search:
    """A verified checkpoint, with a proof about a digest unless the log is only published."""

    def __init__(self, lookup: Lookup, sha256: str, first: "Search | None" = None) -> None:
        """`first` is an earlier search, to whose checkpoint this one must keep."""
        self.lookup = lookup
        self.source = lookup.source
        self.sha256 = sha256
        self.chain: bytes | None = None
        self.note: str = ""
        # Gets the entries on each page of a long list before they are read, to prefetch what they lead to.
        self.look_ahead: Callable[[Iterator[Entry]], None] | None = None

        self._read_head(first)
        # A node certifies the checkpoint of a change just after it has learnt of that change.
        deadline = time.monotonic() + MOMENT_SECONDS
        while not first and lookup.may_wait and self.checkpoint.size < size_at_last_change(lookup.anchor):
            time.sleep(PAUSE_SECONDS)
            lookup.may_wait = time.monotonic() < deadline
            self.source.kept.forget()
            self._read_head(None)
        # If another node has shown enough, this one only lags, and its bad news still counts.
        while not first and lookup.floor and max(self.checkpoint.size, lookup.target) < lookup.floor.size:
            lookup.floor.pause(self.checkpoint.size)
            self._read_head(None)

        self.tiles = lookup.tiles(self.checkpoint)
        # Only with a proof is it known that the members vouch for the subject map.
        self.records = lookup.records(self.checkpoint) if self.proof else None
        # The bad news in a log that has forked still counts, and so does the fork that a receipt proves.
        self.setback: str | None = (
            first.setback
            if first
            else compare_with_memory(
                lookup.anchor, self.note, self.proven.as_of, self.tiles, has_proof=bool(self.proof)
            )
        )
        lookup.sizes.add(self.checkpoint.size)

    def _read_head(self, first: "Search | None") -> None:
        anchor = self.lookup.anchor
        self.lookup.prefetch(subjects([self.sha256]))
        served = self._keep_to(first) if first else None
        if not served and requires_witnesses(anchor):
            served = self._read_latest(anchor)
        self.proof: bytes | None = self._proof_at_checkpoint() if served else self._latest_proof()
        if self.proof is None:
            self.proven: Proven = served or self._read_latest(anchor)
        else:
            self.proven = self._read_proof(self.proof, anchor)

    def _keep_to(self, first: "Search") -> Proven:
        self.note = first.note
        self.checkpoint: Checkpoint = first.checkpoint
        known = first.proven
        return Proven(sha256=self.sha256, log_size=known.log_size, as_of=known.as_of, dated_by=known.dated_by)

    def _ask_for_proof(self, size: int | None = None) -> bytes | None:
        answer = self.source.file(proof_path(self.sha256, size))
        return None if answer is None else text_of(object_in(answer).get("proof")).encode()

    def _latest_proof(self) -> bytes | None:
        """If the log was opened, the proof is at that checkpoint, like all other evidence."""
        parts = self.source.kept.parts
        proof = self._ask_for_proof(parts.size) if parts and parts.size else None
        return _with_note(proof, parts.note) if parts and proof is not None else self._ask_for_proof()

    def _proof_at_checkpoint(self) -> bytes | None:
        size = self.checkpoint.size
        # A writer keeps its responses, and asks about each size of a photo again without naming a checkpoint.
        proof = self._latest_proof() if self.lookup.is_for_writer else None
        if not proof or proof.partition(b"\n\n")[2].split(b"\n")[1:2] != [str(size).encode()]:
            proof = self._ask_for_proof(size)
        return proof and _with_note(proof, self.note)

    def _read_proof(self, data: bytes, anchor: Anchor) -> Proven:
        proof = read_proof(data)
        self.note = restore_text(data).partition("\n\n")[2]
        self.checkpoint = proof.checkpoint
        self.chain = proof.entries.chain if proof.entries else chain_of(())
        return check_proof(self.sha256, proof, anchor)

    def _read_latest(self, anchor: Anchor) -> Proven:
        self.note = from_utf8(self.source.file(WITNESSED_PATH) or b"") or ""
        if not self.note:
            raise unusable("there is no log at this URL")
        note = parse_note(self.note)
        self.checkpoint = parse_checkpoint(note.text)
        if self.checkpoint.size == 0:
            raise unusable("the log says that it is empty, which it can't prove")

        endorsement = rule_for(anchor, self.checkpoint)(note)
        return Proven(
            sha256=self.sha256, log_size=self.checkpoint.size, as_of=endorsement.as_of, dated_by=endorsement.dated_by
        )

    def council_since(self) -> str | None:
        """The earliest time that the source proves for the council's signatures on the solo log from which it grew."""
        anchor = self.lookup.anchor
        first = solo_size(anchor)
        if first is None or self.checkpoint.size <= first:
            return None
        times = [rule_for(anchor, self.checkpoint)(parse_note(self.note)).no_later_than]
        with contextlib.suppress(Failure):
            # A node has the first checkpoint of the council in the receipt of its first entry.
            leaf = hash_of(b"\0", self.tiles.entry(first))
            note = read_receipt(text_of(self.source.json(receipt_path(leaf.hex())).get("receipt")).encode()).note
            earliest = parse_checkpoint(note.text)
            if first < earliest.size <= self.checkpoint.size and self.tiles.root_at(earliest.size) == earliest.root:
                # The reader's witnesses have cosigned a log that extends this checkpoint, so it needs none itself.
                times.append(rule_for(requiring(anchor, None), earliest)(note).no_later_than)
        return min(filter(None, times), default=None)

    def proven_standing(self, key: bytes) -> Standing | None:
        return self.records.standing(key, self.proven.as_of) if self.records else None

    def at(self, source: Source) -> "Search":
        """The same checkpoint at another node. Its own tiles prove its answers, so this one can't keep them out."""
        other = copy.copy(self)
        other.source, other.tiles = source, Tiles(source, self.checkpoint)
        return other

    def entry_at(self, index: int) -> Entry:
        """Reads an entry of the list again, and proves it."""
        data = self.tiles.entry(index)
        found = _attestation_about(self.sha256, data)
        if not found:
            raise unusable(f"the node no longer serves entry {index}")
        return Entry(index, *found, self.tiles.prove(index, data))

    @property
    def only_index(self) -> int | None:
        """The index of the digest's entry, if the proof says that it has exactly one."""
        return self.proven.first_index if self.proven.entries == 1 else None

    @property
    def has_missed_records(self) -> bool:
        """Whether a request for a key's record has failed."""
        return self.records is not None and self.records.failures > 0

    def receipt_from_tiles(self, entry: Entry) -> bytes:
        """Such a receipt has the time of the latest checkpoint."""
        head = (HEADER, f"extra {to_base64(entry.envelope)}", f"index {entry.index}")
        return "\n".join((*head, *map(to_base64, entry.hashes), "", self.note)).encode()

    def receipt(self, entry: Entry) -> bytes:
        """A node's receipt for an entry, unchecked."""
        receipt = text_of(self.source.json(receipt_path(entry.attestation.leaf_hash().hex())).get("receipt")).encode()
        if receipt != entry.receipt and read_receipt(receipt).extra != entry.envelope:
            raise unusable("the node sent another entry's receipt")
        return receipt

    def listed(self, attestor: Vkey | None) -> Iterator[int]:
        query: dict[str, object] = {"attestor": attestor.text} if attestor else {}
        last = -1
        count = empty_pages = 0
        has_more = self.proven.entries != 0
        while has_more:
            page = self.source.json(list_path(self.sha256, **query))
            self.lookup.has_garbled_list |= not isinstance(page.get("attestations"), list)
            indexes = _indexes_in([*items_of(page.get("attestations")), *items_of(page.get("redacted"))])
            if len(indexes) > FOLLOWED_ENTRIES:
                self._prefetch_page(indexes[:PAGE_ENTRIES])
            for index in indexes:
                if not last < index < self.checkpoint.size:
                    return
                last = index
                yield index
            count += len(indexes)
            # A full page has a `next` even if it is the last.
            has_more = bool(indexes) and "next" in page and count != self.proven.entries
            # A page covers a limited number of entries, which may all be other keys'.
            if attestor and not indexes and isinstance(after := page.get("next"), int) and after > last:
                last = after
                empty_pages += 1
                has_more = empty_pages <= MAX_EMPTY_PAGES
            query["after"] = last

    def _prefetch_page(self, indexes: list[int]) -> None:
        parts = self.source.kept.parts
        if not parts or parts.size != self.checkpoint.size:
            return
        self.lookup.prefetch(
            [("entries", str(index)) for index in indexes if 0 <= index < parts.size], with_tiles=False
        )
        if self.look_ahead:
            self.look_ahead(self.sent_entries(indexes))

    def sent_entries(self, indexes: Iterable[int]) -> Iterator[Entry]:
        """The digest's entries among some indexes, as far as they came as evidence. They cost no request."""
        for index in indexes:
            if (sent := self.tiles.sent(index)) and (found := _attestation_about(self.sha256, sent.entry)):
                yield Entry(index, *found, sent.hashes)

    def listed_or_proven(self, attestor: Vkey | None) -> Iterator[int]:
        """Like `listed`, but a writer also reads the bundle of the first entry that the proof names.

        It then needs no search for a single entry, and a list that begins too late doesn't pass for a pruned one.
        """
        first = self.proven.first_index
        if self.lookup.is_for_writer and not attestor and first is not None:
            # If the node has pruned the entry, only its list tells that from an outage.
            with contextlib.suppress(Failure):
                self.tiles.entry(first)
                return self._listed_from(first)
        return self.listed(attestor)

    def _listed_from(self, first: int) -> Iterator[int]:
        if self.proven.entries == 1:
            yield first
            return
        serves_list = self.source.file(list_path(self.sha256)) is not None
        # In place of a node's list, the log is read until it has shown as many entries as the proof counts.
        found = itertools.islice(filter(self._is_about_digest, self.scanned()), self.proven.entries)
        listed = self.listed(None) if serves_list else found
        start = next(listed, None)
        if not self.lookup.has_garbled_list:
            end = min(self.checkpoint.size if start is None else start, (first // WIDTH + 1) * WIDTH)
            yield from filter(self._is_about_digest, range(first, end))
        if start is not None:
            yield start
        yield from listed

    def _is_about_digest(self, index: int) -> bool:
        data = self.tiles.entry(index)
        found = _attestation_about(self.sha256, data)
        return bool(found or redaction_about(self.sha256, index, data, self.tiles, self.checkpoint.size))

    def scanned(self) -> Iterator[int]:
        """Yields the indexes that look-up files lead to, and all indexes of runs that have none."""
        bundles = set()
        erased = self._erased() if self.checkpoint.size >= RUN_ENTRIES else []
        for run, first in enumerate(range(0, self.checkpoint.size, RUN_ENTRIES)):
            length = min(RUN_ENTRIES, self.checkpoint.size - first)
            file = self.source.file(f"find/{run}/{self.sha256[:2]}") if length == RUN_ENTRIES else None
            gaps = {index - first for index in erased if 0 <= index - first < length}
            for place in range(length) if file is None else sorted(gaps.union(places_in(file, self.sha256))):
                bundles.add((first + place) // WIDTH)
                if len(bundles) > MAX_SCANNED_BUNDLES:
                    raise unusable("the log is too large to search; ask a node")
                yield first + place

    def _erased(self) -> list[int]:
        """The entries that a copy lists as erased. Look-up files that were made afterwards lack them."""
        rows = items_of(object_in(self.source.file("api/v1/redactions") or b"{}").get("redacted"))
        return _indexes_in(row for row in rows if fields_of(row).get("decision"))[:MAX_SCANNED_ERASED]


class Snapshot:
    """Searches a log at one checkpoint. Proofs from several could add up to a verdict that was never true."""

    def __init__(self) -> None:
        self._first: Search | None = None

    def search(self, lookup: Lookup, sha256: str) -> Search:
        search = Search(lookup, sha256, self._first)
        self._first = self._first or search
        return search

    @property
    def has_no_records(self) -> bool:
        """Whether the log is proven to have no records at this checkpoint."""
        records = self._first.records if self._first else None
        return records is not None and records.are_absent


class Keys:
    """Answers about keys as of one search: proofs, or else the node's word, which can only bring bad news."""

    def __init__(self, search: Search) -> None:
        self.search = search
        self.are_proven = True

    def role(self, key: bytes) -> Standing | None:
        """A standing of which only the federation and the role are needed."""
        return self.search.proven_standing(key) or self.standing(key)

    def standing(self, key: bytes) -> Standing | None:
        standing = self.search.proven_standing(key)
        if standing and standing.proven:
            return standing
        self.are_proven = False
        return self.search.lookup.standing(key) or standing


class Listing:
    """One pass over the proven entries about a digest, the oldest first. Strangers can log many, so none is kept."""

    def __init__(self, search: Search, attestor: Vkey | None = None) -> None:
        """An attestor narrows a node's list."""
        self.search = search
        self.redacted: list[Redacted] = []
        self.is_cut_short = False
        self.is_finished = False
        self.attestor = attestor
        self.indexes: list[int] = []
        if search.lookup.passes is not None:
            search.lookup.passes.append(self)

    def __iter__(self) -> Iterator[Entry]:
        yield from self._entries()
        if self.search.setback:
            raise unusable(self.search.setback)

    def _entries(self) -> Iterator[Entry]:
        search = self.search
        tiles = search.tiles
        is_of_council = search.checkpoint.batch_time is not None
        for index in search.listed_or_proven(self.attestor) if search.proof else search.scanned():
            self.is_cut_short = not search.lookup.is_for_writer and len(self.indexes) >= MAX_LISTED_ENTRIES
            if self.is_cut_short:
                break

            data = tiles.entry(index)
            if found := _attestation_about(search.sha256, data):
                yield Entry(index, *found, tiles.prove(index, data))
            elif is_of_council and (gap := redaction_about(search.sha256, index, data, tiles, search.checkpoint.size)):
                self.redacted.append(gap)
            elif search.proof:
                raise unusable(f"the node lists entry {index}, which is about something else")
            else:
                continue
            self.indexes.append(index)
        self.is_finished = True

    def with_those_of(self, signer: Vkey) -> Iterator[Entry]:
        """Strangers can fill a list, but that must not hide the entries of one key.

        If the search fails, a writer still looks for bad news in the tiles.
        """
        try:
            yield from self._entries()
        except Failure:
            if self.search.lookup.is_for_writer and self.search.proof:
                unlisted = copy.copy(self.search)
                unlisted.proof = unlisted.chain = None
                yield from Listing(unlisted)._entries()
            raise
        if self.is_cut_short:
            yield from Listing(self.search, signer)._entries()

    def of(self, entry: Entry) -> Iterator[Entry]:
        """Makes the pass without a request, for a reader who has the digest's only entry."""
        yield entry
        self.indexes = [entry.index]
        self.is_finished = True

    @property
    def withheld(self) -> Redacted | None:
        return next((gap for gap in self.redacted if gap.decision is None), None)

    @property
    def lacks_indexes(self) -> bool:
        """Whether the source is known to have left an index out of its list, or to lack entries that the log had."""
        if self.search.setback or self.search.checkpoint.size < self.search.lookup.target:
            return True
        return self.is_cut_short or self.search.chain not in (None, chain_of(self.indexes))

    @property
    def is_broken(self) -> bool:
        """Whether the pass is known to have missed an entry."""
        return self.lacks_indexes or bool(self.withheld)

    @property
    def is_complete(self) -> bool:
        """Whether the pass is proven to have missed no entry."""
        return self.is_complete_with(())

    def is_complete_with(self, at_hand: Collection[int]) -> bool:
        """Like `is_complete`, for a reader who has the receipts of these entries, withheld or not."""
        has_gap = any(gap.decision is None and gap.index not in at_hand for gap in self.redacted)
        return self.search.chain is not None and not self.lacks_indexes and not has_gap


def _with_note(proof: bytes, note: str) -> bytes:
    """A proof at a given size has the checkpoint as it was first cosigned, which may be stale by now."""
    return proof.partition(b"\n\n")[0] + b"\n\n" + note.encode()


def list_path(sha256: str, **filters: object) -> str:
    return f"api/v1/attestations?{urllib.parse.urlencode({'subject': sha256, 'limit': PAGE_ENTRIES, **filters})}"


def _indexes_in(rows: Iterable[object]) -> list[int]:
    return sorted(index for row in rows if type(index := fields_of(row).get("index")) is int)


def places_in(file: bytes, sha256: str) -> list[int]:
    records = RECORD.iter_unpack(file[: len(file) - len(file) % RECORD.size])
    return sorted({place for start, place in records if start.hex() == sha256[2:10]})


def _attestation_about(sha256: str, entry: bytes) -> tuple[bytes, Attestation] | None:
    # Parsing is slow, and a digest is written either out or with escapes.
    if sha256.encode() not in entry and b"\\u00" not in entry:
        return None
    try:
        envelope = envelope_of(entry) or b""
        attestation = parse_attestation(envelope)
    except Failure:
        return None
    return (envelope, attestation) if sha256 in dict(attestation.statement.subjects) else None
