"""The statements that belong to one photo. Two photos can share a size, such as a placeholder for their thumbnails."""

from collections.abc import Sequence

from ._known import Known


class Family:
    """A file, with the originals and sizes that some photo statements give it."""

    def __init__(self, file: str, photos: Sequence[Sequence[str]]) -> None:
        """`photos` has the files of each statement, the original first."""
        self._file = file
        self._originals = {photo[0] for photo in photos}
        self.sizes = {file}.union(*photos)

    def owns(self, statement: Known) -> bool:
        """Whether a statement names the file, or begins with one of its originals."""
        return self._file in statement.digests or statement.digests[0] in self._originals

    def is_other_photo(self, statement: Known) -> bool:
        """Whether a statement has another original, and a file that this photo lacks."""
        return not self.owns(statement) and not self.sizes.issuperset(statement.digests)
