"""A verified record counts only for the same response, topic and checkpoint."""

import dataclasses
import json
import unittest
from unittest import mock

from jurat._checkpoint import Checkpoint
from jurat._records import KEY, MAX_RECENT_BYTES, RECENT_RECORDS, START, Records, _recent_last_in, _subject_of
from jurat._source import Answer
from jurat._text import sha256, to_base64

EMPTY = to_base64(sha256())
CHECKPOINT = Checkpoint("log.example", 1, sha256(), None, extensions=(f"jurat.subjects {EMPTY}",))
NOTE = f"log.example\n1\n{EMPTY}\n\n\u2014 log.example {EMPTY}\n"
ABSENT = json.dumps({"proof": f"jurat/v1/subject-proof\nsubject {_subject_of(START)}\nabsent\n\n{NOTE}"}).encode()


def is_proven(response=ABSENT, topic=START, checkpoint=CHECKPOINT):
    source = mock.Mock(**{"request.return_value": Answer(200, 0, response)})
    return Records(source, checkpoint)._last(topic) is not None


class Recent(unittest.TestCase):
    def setUp(self):
        _recent_last_in.cache_clear()
        self.assertTrue(is_proven())

    def test_the_same_response_is_verified_once(self):
        with mock.patch("jurat._records.read_proof", side_effect=AssertionError):
            self.assertTrue(is_proven())

    def test_anything_else_is_verified_again(self):
        other_map = dataclasses.replace(CHECKPOINT, extensions=(f"jurat.subjects {to_base64(bytes(32))}",))
        self.assertFalse(is_proven(checkpoint=other_map))
        self.assertFalse(is_proven(topic=KEY + bytes(32)))
        self.assertFalse(is_proven(response=b"{}"))

    def test_only_a_few_small_responses_are_kept(self):
        self.assertTrue(is_proven(ABSENT + b" " * MAX_RECENT_BYTES))
        self.assertEqual(_recent_last_in.cache_info().currsize, 1)
        for padding in range(2 * RECENT_RECORDS):
            is_proven(ABSENT + b" " * padding)
        self.assertEqual(_recent_last_in.cache_info().currsize, RECENT_RECORDS)
