"""The edges of the rule that dates a stolen key's entries."""

import unittest

from jurat._checkpoint import Checkpoint
from jurat._identity import read_standing
from jurat._theft import Batches

SINCE = 1_798_761_600_000
STANDING = read_standing({"key": "0" * 64, "standing": "revoked", "stolen_since": "2027-01-01T00:00:00.000Z"})
EARLY, LATE = "2026-12-31T23:59:59Z", "2027-01-01T00:00:00Z"


def statuses(stamps, time=LATE):
    """The status of the entries 9 to 12, given batches as sequence, size and milliseconds since the theft."""
    batches = Batches()

    def now():
        return ",".join(batches.date(STANDING, time, index).status for index in range(9, 13))

    for sequence, size, offset in stamps:
        # A bound that was asked for earlier must follow later batches.
        now()
        batches.note(Checkpoint("log", size, b"", SINCE + offset, 0, (f"jurat.batch 0 {sequence} {SINCE + offset}",)))
    return now()


class Theft(unittest.TestCase):
    def test_a_late_batch_voids_its_last_entry_and_all_from_its_start_if_the_batch_before_is_known(self):
        before, late = (4, 10, 0), (5, 12, 30_000)
        self.assertEqual(statuses([late]), "undecided,undecided,void,void")
        self.assertEqual(statuses([before, late]), "undecided,void,void,void")
        self.assertEqual(statuses([late, before]), "undecided,void,void,void")
        self.assertEqual(statuses([(3, 10, 0), late]), "undecided,undecided,void,void")

    def test_a_batch_within_the_allowed_skew_voids_nothing(self):
        self.assertEqual(statuses([(5, 10, 29_999)]), "undecided,undecided,undecided,undecided")

    def test_an_entry_with_proofs_of_both_is_undecided(self):
        self.assertEqual(statuses([(5, 12, 30_000)], EARLY), "clean,clean,undecided,undecided")


if __name__ == "__main__":
    unittest.main()
