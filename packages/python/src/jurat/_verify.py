"""The verdict on a file or folder, from its receipts and from what the log says today."""

import datetime
import os
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from ._anchor import Anchor, read_anchor
from ._claim import Checker, Claim, Genuine, failed
from ._content import Content, digest, path_of, read
from ._evidence import Need
from ._identity import Federation, Pins
from ._inquiry import Inquiry, needs_of
from ._lookup import Listing, Lookup
from ._manifest import MAX_MANIFEST_BYTES, Manifest
from ._memory import without_memory
from ._nodes import Grade, Nodes, Urls
from ._receipt import MAX_RECEIPT_BYTES
from ._source import Responses
from ._text import Failure
from ._verdict import Judgement, Verdict, judged


@dataclass(frozen=True)
class Evidence:
    """A receipt, with its manifest if it is a manifest's."""

    receipt: Content
    manifest: Content | None = None


@dataclass(frozen=True, kw_only=True)
class Ruling(Judgement):
    """The outcome for a file, with the statements behind it. It is true only if the file is `valid`."""

    decisive: Verdict | None
    """The verdict on the receipt that decides, such as that of a finding."""
    verdicts: tuple[Verdict, ...]
    """The decisive verdict, then those of pinned keys, then the others. Strangers in the log are only counted."""

    def __bool__(self) -> bool:
        return self.valid


def verify(
    file: Content,
    receipt: Content,
    policy: Content | Anchor,
    *,
    attestors: Sequence[str] | None = None,
    federations: Sequence[str | Federation] | None = None,
    at_least: int = 1,
    type: str | None = None,
    network: str | None = None,
    name: str | None = None,
    manifest: Content | None = None,
    node: Urls | None = None,
    now: datetime.datetime | None = None,
) -> Verdict:
    """Checks a file against its receipt, under a policy or a council's history. It is true only for a trusted file.

    Each of these is a path, or the content as bytes. Raises only `OSError` where a path can't be read, and
    `ValueError` for a malformed pin.

    - `attestors` and `federations` accept only these keys. An empty list accepts nobody.
      A federation can be an id such as "fed:desk", whose attestors a `node` proves under version 5 of the rules.
    - `at_least` is the number of trusted authors who must vouch; with fewer, the outcome is `unknown-signer`. All keys
      of a federation are one author. Only a `node` proves that, so without one a number above 1 gives `unchecked`.
    - `type` accepts only this predicate type, and not from an author who has withdrawn their plain statements.
    - `network` accepts only the history with this id.
    - `name` is the file's present name, by default that in its path. Folders don't count, except in an image's
      `NAME@sha256:HEX`.
    - `manifest` lists the file, or describes the folder at the path `file`. The receipt is then the manifest's.
    - `node` asks this node or published copy for findings, withdrawals and thefts, and whether the receipt is of its
      history. Of a list of URLs, the first is asked, and another if that one fails or is behind it.
      Without it, nothing is sent anywhere.
    - `now` is the time against which the age of the log's answer is measured, by default the present.
    """
    question = Question(file, name, Pins(attestors, federations, at_least=at_least), type)
    evidence = Evidence(read(receipt, MAX_RECEIPT_BYTES), manifest)
    inquiry = question.inquire([evidence], policy, network, node)
    return judged(inquiry.at_hand[0].demanded, inquiry.conclude(now).judgement)


def judge(
    file: Content,
    evidence: Iterable[Evidence],
    anchor: Content | Anchor,
    *,
    attestors: Sequence[str] | None = None,
    federations: Sequence[str | Federation] | None = None,
    at_least: int = 1,
    type: str | None = None,
    network: str | None = None,
    name: str | None = None,
    node: Urls | None = None,
    now: datetime.datetime | None = None,
) -> Ruling:
    """Gives the outcome for a file with any number of receipts, and the statement that decides. See `verify`."""
    question = Question(file, name, Pins(attestors, federations, at_least=at_least), type)
    conclusion = question.inquire(evidence, anchor, network, node).conclude(now)
    verdicts = tuple(judged(claim.verdict, conclusion.judgement) for claim in conclusion.claims)
    return Ruling(
        **vars(conclusion.judgement), decisive=verdicts[0] if conclusion.decisive else None, verdicts=verdicts
    )


class Question:
    """A file or folder, and whom its reader trusts."""

    def __init__(self, file: Content, name: str | None, pins: Pins, wanted_type: str | None) -> None:
        self._file = file
        self._sha256: str | None = None
        self._folder = file if isinstance(file, str | os.PathLike) and os.path.isdir(file) else None
        self._name = name or path_of(file)
        self._pins = pins
        self._type = wanted_type
        self._compared: dict[str, Manifest] = {}

    def sha256(self) -> str:
        """Reads the file at the first call."""
        self._sha256 = self._sha256 or digest(self._file)
        return self._sha256

    def inquire(
        self,
        evidence: Iterable[Evidence],
        anchor: Content | Anchor,
        network: str | None,
        node: Urls | None,
        *,
        limit: int = 0,
        responses: Responses | None = None,
    ) -> Inquiry:
        """`responses` are those that the caller has got from the node already."""
        try:
            known = read_anchor(anchor, network=network)
        except Failure as failure:
            return Inquiry([failed(failure)], self._pins, self._type)
        if node is None:
            return self.ask(self.check(evidence, known), None, limit)

        # The receipts decide what the first request may name. Its response may show that their signers have left the
        # council, so nothing is remembered before.
        evidence = [_in_memory(each) for each in evidence]
        provisional = without_memory(known)
        claims = self.check(evidence, provisional)
        try:
            nodes = Nodes(node, known, needs=self.needs(claims), responses=responses)
        except Failure as failure:
            return Inquiry([failed(failure)], self._pins, self._type)
        return self.ask(claims if nodes.anchor is provisional else self.check(evidence, nodes.anchor), nodes, limit)

    def check(self, evidence: Iterable[Evidence], anchor: Anchor) -> list[Claim]:
        checker = Checker(anchor, self._pins, self._type, self._compared)
        return [self._check(checker, each) for each in evidence]

    def needs(self, claims: Sequence[Claim]) -> list[Need]:
        return needs_of(claims, self.digest_to_send(claims), self._pins)

    def digest_to_send(self, claims: Sequence[Claim]) -> str | None:
        """If there are receipts and none holds, the digest is not sent: one may belong to a private manifest."""
        may_send = not claims or any(isinstance(claim, Genuine) for claim in claims)
        return self.sha256() if may_send and not self._folder else None

    def ask(self, claims: Sequence[Claim], nodes: Nodes | None, limit: int = 0) -> Inquiry:
        if not nodes:
            return Inquiry(claims, self._pins, self._type, limit)

        def ask(lookup: Lookup) -> Inquiry:
            inquiry = Inquiry(claims, self._pins.unlearned(), self._type, limit)
            inquiry.ask(lookup, self.digest_to_send(claims), self._name)
            return inquiry

        return nodes.ask(ask, _grade_of)

    def _check(self, checker: Checker, evidence: Evidence) -> Claim:
        receipt = read(evidence.receipt, MAX_RECEIPT_BYTES)
        if evidence.manifest is None:
            return checker.file(self.sha256, self._name, receipt)
        manifest = read(evidence.manifest, MAX_MANIFEST_BYTES)
        return checker.listed(self._folder or self.sha256, self._name, receipt, manifest)


def _in_memory(evidence: Evidence) -> Evidence:
    """A stream can be read only once."""
    receipt = read(evidence.receipt, MAX_RECEIPT_BYTES)
    return Evidence(receipt, None if evidence.manifest is None else read(evidence.manifest, MAX_MANIFEST_BYTES))


def _grade_of(inquiry: Inquiry) -> Grade:
    conclusion = inquiry.conclude()
    judgement = conclusion.judgement
    answer = inquiry.answer
    has_whole_list = answer is None or (isinstance(answer, Listing) and answer.is_complete)
    # No gap or undecided statement that could change the answer leaves a file trusted.
    is_final = judgement.outcome in ("invalid", "trusted")
    return Grade(
        is_proven=is_final or (has_whole_list and not conclusion.has_gaps),
        undecided=0 if is_final else conclusion.undecided,
        is_bad_news=judgement.outcome in ("invalid", "disputed", "withdrawn", "stolen"),
    )
