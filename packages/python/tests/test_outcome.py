"""The rules of the outcome, applied to facts that are written down."""

import unittest
from dataclasses import replace

from jurat._outcome import Facts, decide

PLAIN = Facts(id="plain", index=2, is_judged=True, is_theirs=True, is_plain=True)
FINDING = Facts(id="finding", index=3, is_judged=True, is_theirs=True, is_finding=True)


def decided(*statements, is_refuted=False, erased=(), doubts=(), pivotal=None):
    decision = decide(statements, is_refuted, erased, doubts, pivotal)
    return decision.doubt or decision.outcome


class Rules(unittest.TestCase):
    def test_a_doubt_hides_no_bad_news_and_leaves_no_good_news(self):
        for statements, outcome, doubted in (
            ([PLAIN], "trusted", "stale"),
            ([replace(PLAIN, is_judged=False, is_theirs=False)], "unknown-signer", "stale"),
            ([PLAIN, FINDING], "disputed", "disputed"),
            ([replace(PLAIN, withdrawn="yes")], "withdrawn", "withdrawn"),
            ([replace(PLAIN, is_stolen=True)], "stolen", "stolen"),
        ):
            self.assertEqual((decided(*statements), decided(*statements, doubts=["stale"])), (outcome, doubted))
            self.assertEqual(decided(*statements, is_refuted=True), "invalid")

    def test_only_a_clean_withdrawal_clears_a_finding(self):
        loose = replace(FINDING, is_judged=False, is_theirs=False)
        doubtful = [replace(loose, linked_by=link) for link in ("withdrawn", "undecided")]
        for finding in (*doubtful, replace(FINDING, is_stolen=True), replace(FINDING, withdrawn="by-suspect")):
            self.assertEqual(decided(PLAIN, finding), "voided-finding")
            self.assertEqual(decided(PLAIN, replace(finding, withdrawn="yes")), "trusted")
        self.assertEqual(decided(PLAIN, loose), "trusted")

    def test_a_statement_of_another_kind_changes_nothing_beside_a_plain_one(self):
        other = replace(PLAIN, id="other", index=4, is_plain=False)
        for plain in (PLAIN, replace(PLAIN, withdrawn="yes"), replace(PLAIN, is_stolen=True)):
            for erased in ([], [3]):
                self.assertEqual(decide([plain, other], False, erased, ()), decide([plain], False, erased, ()))

    def test_each_open_question_leaves_its_own_doubt(self):
        self.assertEqual([decided(PLAIN, erased=erased) for erased in ([1], [1, 3])], ["trusted", "erased"])
        self.assertEqual((decided(PLAIN, pivotal=PLAIN), decided()), ("incomplete", "no-evidence"))
