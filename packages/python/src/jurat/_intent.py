"""What a writer asks for, whatever the file."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from ._event import salt_secret_of
from ._key import Key
from ._lookup import NO_SUBJECT
from ._photo import Photo, Rendition
from ._revision import Naming
from ._statement import parse_attestation
from ._submission import Submission
from ._writer import sign, sign_payload


@dataclass(frozen=True, kw_only=True)
class Intent:
    """The options of `attest`."""

    key: Key
    type: str
    words: dict[str, object]
    names: bool | None
    private: bool
    public: bool
    routine: bool
    vouch_again: bool
    refuses_changes: bool
    photo: Photo | None = None
    renditions: Sequence[Rendition] = ()

    def __post_init__(self) -> None:
        if self.names is False and self._has_address:
            raise ValueError("an address shows the file's name, so names can't be False")
        if self.renditions and not self.photo:
            raise ValueError("renditions need a photo")
        if self.photo and self.private:
            raise ValueError("a photo's hash reveals its outlines, so it can't be private")
        if "finding" in self.words and self.private:
            raise ValueError("no reader would find a finding in a manifest, so it can't be private")

    @property
    def naming(self) -> Naming:
        """A file's address shows its name anyway."""
        if self.names is False:
            return "none"
        return "plain" if self.names or self._has_address else "hashed"

    @cached_property
    def salt_secret(self) -> bytes:
        return salt_secret_of(self.key)

    def sign_record(self, sha256: str) -> Submission:
        before, _, after = self._event_statement
        return sign_payload(before + sha256.encode() + after, self.key)

    @cached_property
    def _event_statement(self) -> tuple[bytes, bytes, bytes]:
        """The statements about events differ only in their digests, so one is written and checked for all."""
        model = sign(NO_SUBJECT, None, self.key, self.type, self.words)
        return parse_attestation(model.envelope).payload.partition(NO_SUBJECT.encode())

    @property
    def _has_address(self) -> bool:
        return self.photo is not None and any(
            url is not None for url in (self.photo.url, *(each.url for each in self.renditions))
        )


def predicate_of(predicate: Mapping[str, object], caption: str | None, finding: str | None) -> dict[str, object]:
    # A form sends an empty caption if there is none. But leaving out an empty finding would endorse the file.
    if finding == "":
        raise ValueError("the finding is empty")
    if "finding" in predicate:
        raise TypeError("a predicate's member finding would dispute the file; rename it, or give finding=")

    whole = dict(predicate)
    for name, text in (("caption", caption), ("finding", finding)):
        if text is None or text == "":
            continue
        if not isinstance(text, str):
            raise TypeError(f"a {name} is a string")
        if name in predicate:
            raise TypeError(f"the predicate has a {name} too; give only one")
        whole[name] = text
    return whole
