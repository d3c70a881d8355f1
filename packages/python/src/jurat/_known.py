"""A statement whose receipt was checked, with its author and its words."""

import json
from collections.abc import Iterable
from dataclasses import dataclass

from ._account import Said
from ._claim import Genuine
from ._json import fields_of, member_text, parse_pairs, text_of
from ._outcome import Facts


@dataclass(frozen=True, kw_only=True)
class Known(Facts):
    claim: Genuine

    @property
    def federation(self) -> str | None:
        """Only a proof counts: a node's mere word on a key would let it choose who corrects whom."""
        standing = self.claim.verdict.attestor_key
        return standing.federation.id if standing and standing.proven and standing.federation else None

    @property
    def author(self) -> str | None:
        """Keys are replaced only inside a federation, so its id also covers a key's predecessors."""
        return self.federation or self.claim.verdict.fingerprint

    @property
    def is_of_folder(self) -> bool:
        manifest = self.claim.verdict.manifest
        return bool(manifest and manifest.folder)

    @property
    def may_object(self) -> bool:
        """Whether it would be bad news, if a colleague had signed it."""
        return self.is_finding or self.said.caption is not None

    @property
    def digests(self) -> list[str]:
        return [sha256 for sha256, _ in self.claim.attestation.statement.subjects if sha256]

    @property
    def said(self) -> Said:
        verdict = self.claim.verdict
        caption = text_of(fields_of((verdict.manifest or verdict).predicate).get("caption"))
        return Said(
            index=self.index,
            attestor=self.claim.attestation.attestor.text,
            no_later_than=verdict.no_later_than,
            dated_by=verdict.dated_by,
            caption=caption if self.is_plain and caption.strip() else None,
            finding=self._finding(),
        )

    def _finding(self) -> str | None:
        predicate = (self.claim.verdict.manifest or self.claim.verdict).predicate
        if not self.is_finding or predicate is None:
            return None
        if isinstance(predicate, str):
            text = member_text(predicate, "finding")
            return text and (text_of(parse_pairs(text)) or text)
        finding = predicate.get("finding")
        return finding if isinstance(finding, str) else json.dumps(finding, separators=(",", ":"), ensure_ascii=False)


def newest_first(statements: Iterable[Known]) -> list[Known]:
    """Each statement once."""
    return sorted({each.id: each for each in statements}.values(), key=lambda each: -each.index)
