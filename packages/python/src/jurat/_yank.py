"""The statements that count for a reader who asks for a type.

An author has yanked a file if one of their plain statements about it is withdrawn, and none stands. Their withdrawn
plain statements then take the place of those with the type, so that a provenance doesn't keep the file trusted.
"""

from collections.abc import Sequence
from dataclasses import replace

from ._known import Known


def with_yanks(statements: Sequence[Known], *, has_pins: bool) -> list[Known]:
    plain = [each for each in statements if each.is_plain and (each.is_judged or each.is_of_other_type)]
    withdrawn = {each.id: each.author for each in plain if each.withdrawn != "no"}
    yankers = set(withdrawn.values()) - {each.author for each in plain if each.stands}

    def judged(one: Known) -> Known:
        is_judged = one.is_plain and (one.is_judged or one.id in withdrawn)
        return replace(one, is_judged=is_judged, is_theirs=is_judged and has_pins)

    return [judged(each) if each.author in yankers and not each.is_finding else each for each in statements]
