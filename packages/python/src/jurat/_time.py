"""The times that cosignatures prove."""

import datetime
import functools

from ._account import DatedBy, WitnessDate
from ._checkpoint import Checkpoint
from ._policy import Policy, is_member_of
from ._vkey import Vkey

# The latest time that `jurat verify` writes as a date: the end of the year 9999, in the last of all time zones.
LAST_DATE = 253402207200
# The program keeps proven times as milliseconds in 64 bits.
MAX_SECONDS = 2**64 // 1000
# Time by which a batch may be dated ahead of the clock of an honest member that votes for it.
MAX_BATCH_LEAD_MILLIS = 30_000
# Number of times that stay formatted. A checkpoint's cosignatures mostly have the same second.
RECENT_TIMES = 16
STALE_AFTER = datetime.timedelta(hours=1)
# This allows for a reader whose clock is set to another time zone.
MAX_AHEAD = datetime.timedelta(days=1)


@functools.lru_cache(maxsize=RECENT_TIMES)
def format_seconds(seconds: int) -> str:
    if seconds > LAST_DATE:
        return f"{seconds} s"
    return datetime.datetime.fromtimestamp(seconds, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def format_milliseconds(millis: int) -> str:
    seconds, fraction = divmod(millis, 1000)
    return f"{millis} ms" if seconds > LAST_DATE else f"{format_seconds(seconds)[:-1]}.{fraction:03}Z"


def is_before(time: str | None, other: str | None) -> bool:
    """Compares two times in RFC 3339. An unknown time is before no other."""
    try:
        first, second = (
            datetime.datetime.fromisoformat(text.replace("Z", "+00:00")) for text in (time or "", other or "")
        )
        return first < second
    except (ValueError, TypeError):
        return False


def is_stale(time: str | None, now: datetime.datetime | None) -> bool:
    """An answer without a time, or dated far ahead, may be of any age."""
    present = (now or datetime.datetime.now(datetime.timezone.utc)).astimezone(datetime.timezone.utc)
    try:
        age = present - datetime.datetime.fromisoformat((time or "").replace("Z", "+00:00"))
    except ValueError:
        return True
    return not -MAX_AHEAD <= age <= STALE_AFTER


def proven_times(
    policy: Policy, checkpoint: Checkpoint, cosigned: dict[Vkey, int], is_agreed: bool
) -> tuple[str | None, str | None]:
    """Returns "no later than" and "as of".

    Of any f + 1 members one is honest, so f liars can't move these times past all honest clocks. The policy may be of a
    later epoch than the checkpoint. Only the members that have kept their keys count then.
    """
    origin = checkpoint.origin
    earliest: dict[str, int] = {}
    for key, time in cosigned.items():
        if time and key in policy.witnesses and is_member_of(origin, key):
            earliest[key.name] = min(time, earliest.get(key.name, time))
    times = sorted(earliest.values())

    members = policy.count_members(origin)
    faulty = (members - 1) // 3
    if len(times) <= faulty or (members == 1 and not is_agreed):
        return None, None

    # A cosignature's time is rounded down to the second.
    no_later_than = times[faulty] + 1
    if is_agreed and members > 1 and checkpoint.batch_time is not None:
        # With f + 1 leaked keys of its epoch, a genuine checkpoint can get any date, but not another batch time.
        # A sole operator's key can sign both.
        no_later_than = max(no_later_than, (checkpoint.batch_time - MAX_BATCH_LEAD_MILLIS) // 1000)
    return format_seconds(min(no_later_than, MAX_SECONDS)), format_seconds(min(times[-1 - faulty], MAX_SECONDS))


def dated_by(origin: str, cosigned: dict[Vkey, int], is_dated: bool) -> DatedBy:
    """Says whose word a checkpoint's times are. `is_dated` says whether the cosignatures prove any."""
    members = {key.name for key, time in cosigned.items() if time and is_member_of(origin, key)}
    outside = {key: time for key, time in cosigned.items() if not is_member_of(origin, key)}
    return DatedBy(
        # A council's date takes the clocks of at least two members.
        operator=members.pop().removeprefix(f"{origin}/") if is_dated and len(members) == 1 else None,
        witnesses=tuple(WitnessDate(key.name, format_seconds(time) if time else None) for key, time in outside.items()),
    )
