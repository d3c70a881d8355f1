"""The command `jurat verify`, for those who have Python and not the program. It decides as `trusted` does."""

import argparse
import hashlib
import itertools
import os
import re
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from ._anchor import Anchor, read_anchor
from ._content import PIECE_BYTES, Digest, digest
from ._evidence import open_log, subjects
from ._identity import Pins, fingerprint
from ._parts import COUNCIL_PATH
from ._sidecars import Sidecars
from ._source import Responses, Source
from ._text import Failure
from ._trusted import NotTrusted, vouching_statement
from ._verify import Evidence, Question

TRUSTED, NOT_TRUSTED, UNCHECKED = 0, 1, 3
# Persian, Indic scripts and emoji need these.
JOINERS = "\u200c\u200d"


def _printable(text: str) -> str:
    """Names and reasons are other people's text."""
    return "".join(each if each.isprintable() or each in JOINERS else " " for each in text)


def _is_url(source: str | None) -> bool:
    return (source or "").startswith(("http://", "https://"))


def _key_in(given: str) -> str:
    try:
        key = Path(given).read_text("utf-8-sig") if os.path.exists(given) else given
        fingerprint(key)
    except (OSError, ValueError) as error:
        raise argparse.ArgumentTypeError(str(error)) from error
    return key


def _count(given: str) -> int:
    if not re.fullmatch(r"[1-9][0-9]*", given):
        raise argparse.ArgumentTypeError("it takes a number above 0")
    return int(given)


def _parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    program = argparse.ArgumentParser(prog="jurat", allow_abbrev=False)
    summary = "Check that a signer you trust vouches for files"
    parser = program.add_subparsers(required=True, metavar="verify").add_parser(
        "verify",
        help=summary,
        description=summary,
        epilog="The exit code is 0 if all files are trusted, 3 if one can't be checked, and otherwise 1.",
        allow_abbrev=False,
    )
    add = parser.add_argument
    add("files", metavar="FILE", nargs="+", help="A file, - for standard input, sha256:HEX or NAME@sha256:HEX")
    add("--attestor", metavar="VKEY", type=_key_in, action="append", help="Trust this vkey, or the one in this file")
    add("--federation", metavar="ID", action="append", help="Trust the attestors of this federation")
    add("--at-least", metavar="N", type=_count, default=1, help="Demand that this many trusted authors vouch")
    add("--strict", action="store_true", help="Also demand that each file has its signed name")
    add("--type", metavar="URI", help="Demand a statement of this predicate type, in place of a plain one")
    add("--receipt", metavar="FILE", help="The receipt, if it is not in FILE.jurat")
    add("--network", metavar="ID", help="Require this network id, in hex; a URL needs it")
    add("--online", action="store_true", help="Also ask about files without a receipt; the node learns their digests")
    add("--node", metavar="URL", help="Like --online, with this node")
    add("--offline", action="store_true", help="Send nothing, and so miss withdrawals, findings and thefts")
    add = parser.add_mutually_exclusive_group().add_argument
    add("-c", "--council", metavar="SOURCE", help="The council's history: a file, or a node's URL, which is then asked")
    add("-p", "--policy", metavar="FILE", help="The council's policy, in place of its history")

    flags = program.parse_args(arguments)
    if not flags.attestor and not flags.federation:
        parser.error("say whom you trust: --attestor VKEY, or --federation ID")
    if not (flags.council or flags.policy) or (_is_url(flags.council) and not flags.network):
        parser.error("say which log you trust: --council FILE, or --council URL with --network ID")
    flags.online = flags.online or bool(flags.node)
    flags.node = flags.node or (flags.council if _is_url(flags.council) else None)
    if flags.offline and flags.node:
        parser.error("--offline can't be used with a URL")
    if flags.online and not flags.node:
        parser.error("--online needs a node: give --node URL")
    if flags.receipt and len(flags.files) > 1:
        parser.error("--receipt takes one file")
    return flags


class _Subject(NamedTuple):
    content: Digest
    name: str | None
    evidence: list[Evidence]
    is_public: bool
    """Whether the node gets the digest whatever the anchor is: it has no receipt, or one that has published it."""


def _anchor_of(flags: argparse.Namespace, first: _Subject | Exception, responses: Responses) -> Anchor:
    """A history proves itself to whoever knows the network's id, so any node can supply it."""
    if not _is_url(flags.council):
        return read_anchor(flags.council or flags.policy, network=flags.network)
    source = Source(flags.council, None, responses)
    if flags.node == flags.council and isinstance(first, _Subject) and first.is_public:
        # The history then comes with the evidence about the first file.
        open_log(source, None, subjects([first.content.sha256]))
    return read_anchor(source.request(COUNCIL_PATH, None).success(), network=flags.network)


def _content_of(given: str) -> tuple[Digest, str | None, str]:
    """The content that an argument stands for, its name, and the path beside which its receipts lie."""
    if given == "-":
        hasher = hashlib.sha256()
        while piece := sys.stdin.buffer.read(PIECE_BYTES):
            hasher.update(piece)
        if (sha256 := hasher.hexdigest()) == digest(b""):
            raise ValueError("standard input is empty: the command before the pipe may have failed")
        return Digest(sha256), None, sha256
    if not os.path.exists(given) and (typed := re.fullmatch(r"(?s)(.+@)?sha256:([0-9a-fA-F]{64})", given)):
        sha256 = typed[2].lower()
        return Digest(sha256), given if typed[1] else None, sha256
    if os.path.isdir(given):
        raise ValueError("this command checks only files")
    return Digest(digest(given)), os.path.basename(given), given


def _subject_of(given: str, flags: argparse.Namespace) -> _Subject | Exception:
    try:
        content, name, path = _content_of(given)
        sidecars = Sidecars(path)
        if flags.receipt:
            return _Subject(content, name, [Evidence(flags.receipt)], is_public=False)
        evidence = [Evidence(each.place, each.manifest) for each in sidecars.receipts()]
        return _Subject(content, name, evidence, sidecars.is_published(content.sha256) if evidence else flags.online)
    except (Failure, OSError, ValueError) as error:
        return error


def _check(
    subject: _Subject | Exception, flags: argparse.Namespace, anchor: Anchor, responses: Responses
) -> tuple[int, str]:
    """A file's exit code, and the words for it."""
    if isinstance(subject, Exception):
        return UNCHECKED, f"unchecked: {subject}"
    if not subject.evidence and not flags.online:
        return UNCHECKED, "unchecked: it has no receipt; add --online to ask the log"
    try:
        pins = Pins(flags.attestor, flags.federation, at_least=flags.at_least)
        question = Question(subject.content, subject.name if flags.strict else None, pins, flags.type)
        inquiry = question.inquire(subject.evidence, anchor, None, flags.node, responses=responses)
        statement = vouching_statement(inquiry, None)
    except NotTrusted as refusal:
        words: list[str | None] = [str(refusal)]
        if account := refusal.account:
            words += [withdrawal.reason for author in account.authors for withdrawal in author.withdrawals]
            words += [each.finding for each in account.findings]
        return UNCHECKED if refusal.outcome == "unchecked" else NOT_TRUSTED, "; ".join(filter(None, words))
    except (Failure, OSError, ValueError) as error:
        return UNCHECKED, f"unchecked: {error}"

    date = f", logged no later than {statement.no_later_than}" if statement.no_later_than else ""
    scope = "" if flags.node else "; offline, so withdrawals, findings and thefts are not checked"
    return TRUSTED, f"trusted: signed by {statement.attestor}{date}{scope}"


def main(arguments: Sequence[str] | None = None) -> int:
    flags = _parse(arguments)
    given = (_subject_of(path, flags) for path in flags.files)
    first, responses = next(given), Responses()
    try:
        anchor = _anchor_of(flags, first, responses)
    except (Failure, OSError, ValueError) as error:
        print(_printable(f"jurat: {error}"), file=sys.stderr)
        return UNCHECKED

    codes = []
    for path, subject in zip(flags.files, itertools.chain([first], given), strict=True):
        code, words = _check(subject, flags, anchor, responses)
        # The next file may take long to read, and gets the log as it is by then.
        responses = Responses()
        print(_printable(f"{path}: {words}"))
        codes.append(code)
    return NOT_TRUSTED if NOT_TRUSTED in codes else max(codes)


if __name__ == "__main__":
    sys.exit(main())
