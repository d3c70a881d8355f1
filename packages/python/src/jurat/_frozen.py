"""Changed copies of frozen data classes."""

from typing import TYPE_CHECKING

__all__ = ["replace"]

if TYPE_CHECKING:
    # Type checkers compare the changes with the fields only for this function.
    from dataclasses import replace
else:

    def replace(original: object, /, **changes: object) -> object:
        """Like `dataclasses.replace`, for a class without slots or `__post_init__`.

        That one sets every field with a call of its own. A verdict has over 30 fields, and is copied a dozen times.
        """
        copy = object.__new__(type(original))
        vars(copy).update(vars(original), **changes)
        return copy
