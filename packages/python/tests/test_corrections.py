"""A desk's week at a real node: what each writer is told, and what a reader of the served size sees."""

import hashlib
import os
import unittest
import warnings

import jurat
from real_log import Log

DAY, NIGHT, ADMIN, GUEST = map(jurat.generate_key, ("day", "night", "admin", "guest"))
PHOTO = jurat.Photo("5a" * 32, 1200, 800)


def kinds_of(attested):
    return [notice.kind for notice in attested.notices]


def captions_of(statements):
    return [said.caption for said in statements]


def digests_of(*files):
    return tuple(hashlib.sha256(file).hexdigest() for file in files)


@unittest.skipUnless(os.environ.keys() & {"JURAT_BIN", "JURAT_NO_SKIPPING"}, "JURAT_BIN names no program")
class Corrections(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.log = log = Log(cls.addClassCleanup)
        log.start()
        for key in (DAY, NIGHT, ADMIN):
            log.write(f"{key.name}.key", key.export())
        admin = f"--key admin.key --node {log.url}"
        log.run(f"federation register fed:paper --name paper --admin {ADMIN.vkey} {admin}")
        log.run(
            f"federation add-attestors {DAY.vkey} {NIGHT.vkey} --as fed:paper --key day.key --key night.key {admin}"
        )

    def run(self, result=None):
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", UserWarning)
            return super().run(result)

    def sign(self, file, key, **options):
        return jurat.attest(file, key, self.log.url, self.log.anchor, **options)

    def publish(self, file, caption, *sizes):
        return self.sign(file, DAY, caption=caption, photo=PHOTO, renditions=list(map(jurat.Rendition, sizes)))

    def retract(self, file, key, **options):
        return jurat.withdraw_all(file, "staged", key, self.log.url, self.log.anchor, **options)

    def ask(self, file, evidence=(), **options):
        return jurat.trusted(file, evidence, self.log.anchor, federations=["fed:paper"], node=self.log.url, **options)

    def test_a_colleague_corrects_a_retraction_names_what_is_left_and_a_routine_run_undoes_nothing(self):
        monday = self.publish(b"a", "Sunday", b"a small")
        tuesday = self.sign(b"a", NIGHT, caption="Saturday")
        self.assertEqual([kinds_of(monday), kinds_of(tuesday)], [[], ["colleagues-sizes"]])
        statement = self.ask(b"a small", monday.receipt)
        self.assertEqual((statement.caption, statement.no_later_than), ("Saturday", tuesday.verdict.no_later_than))
        self.assertEqual(statement.account.authors[0].first_logged.index, monday.verdict.index)
        self.assertEqual(captions_of(statement.account.authors[0].replaced), ["Sunday"])
        self.assertEqual(self.publish(b"a", "Sunday", b"a small").status, "corrected")

        path = self.log.folder / "a"
        saved = [jurat.save_receipt(path, attested) for attested in (monday, tuesday)]
        with self.assertRaisesRegex(jurat.StillTrusted, "by night") as unfinished:
            self.retract(b"a", DAY)
        wednesday = unfinished.exception.withdrawals
        self.assertEqual(captions_of(wednesday[0].still_standing), ["Saturday"])
        self.assertEqual(jurat.withdrawn_receipts(path, wednesday), saved[:1])
        self.assertEqual(self.ask(b"a small", monday.receipt).account.authors[0].withdrawals[0].reason, "staged")

        self.assertRaisesRegex(jurat.Failure, "no plain statement by this key", self.retract, b"a", ADMIN)
        self.assertRaisesRegex(jurat.Failure, "nothing was withdrawn", self.retract, b"a", NIGHT, colleagues=True)
        self.assertEqual(self.retract(b"a", ADMIN, colleagues=True)[0].still_standing, ())
        with self.assertRaisesRegex(jurat.Failure, '"staged", so it was skipped'):
            self.sign(b"a", DAY, photo=PHOTO, routine=True)
        with self.assertRaisesRegex(jurat.NotTrusted, "^withdrawn") as caught:
            self.ask(b"a", monday.receipt)
        (retraction,) = caught.exception.account.authors[0].withdrawals
        self.assertEqual(retraction.by, (ADMIN.vkey, DAY.vkey))
        self.assertEqual(captions_of(retraction.statements), ["Saturday", "Sunday"])

        self.assertEqual(self.sign(b"a", DAY, finding="staged", routine=True).status, "stands")
        self.assertEqual(kinds_of(self.sign(b"a", DAY, caption="Friday", vouch_again=True)), ["sizes-left-out"])

    def test_a_key_that_is_not_enrolled_is_told_so_inherits_nothing_and_corrects_nobody(self):
        federations = [jurat.federation_of(key.vkey, self.log.url, self.log.anchor) for key in (DAY, GUEST)]
        self.assertEqual(federations, ["fed:paper", None])
        self.publish(b"b", "ours", b"b small")
        self.assertEqual(kinds_of(self.sign(b"b", GUEST, caption="theirs")), ["not-enrolled"])

        for file, captions in ((b"b", ["ours", "theirs"]), (b"b small", ["ours"])):
            authors = self.ask(file, attestors=[GUEST.vkey]).account.authors
            self.assertEqual(captions_of(author.current for author in authors), captions)

    def test_an_admin_is_told_that_her_caption_corrects_nothing_and_can_still_withdraw_the_desks(self):
        self.assertIsNone(jurat.federation_of(ADMIN.vkey, self.log.url, self.log.anchor))
        self.publish(b"g", "ours")
        self.assertEqual(kinds_of(self.sign(b"g", ADMIN, caption="the admin's")), ["not-enrolled"])
        self.assertEqual(self.ask(b"g").caption, "ours")
        self.assertEqual(len(self.retract(b"g", ADMIN, colleagues=True)), 2)

    def test_an_admins_statement_gives_its_sizes_and_is_named_but_lets_no_routine_run_undo_a_withdrawal(self):
        self.sign(b"i", ADMIN, caption="the admin's", photo=PHOTO, renditions=[jurat.Rendition(b"i small")])
        self.assertEqual(kinds_of(self.sign(b"i", DAY, caption="ours")), ["colleagues-sizes"])
        self.assertEqual(captions_of(self.retract(b"i", DAY)[0].still_standing), ["the admin's"])
        self.assertRaisesRegex(jurat.Failure, "so it was skipped", self.sign, b"i", DAY, photo=PHOTO, routine=True)

    def test_a_statement_from_before_its_keys_enrolment_gives_no_sizes_but_is_named_and_can_be_withdrawn(self):
        late = jurat.generate_key("late")
        self.sign(b"j", late, caption="early", photo=PHOTO, renditions=[jurat.Rendition(b"j small")])
        self.log.write("late.key", late.export())
        keys = "--key late.key --key admin.key"
        self.log.run(f"federation add-attestors {late.vkey} --as fed:paper {keys} --node {self.log.url}")

        self.assertEqual(kinds_of(self.sign(b"j", DAY, caption="ours")), ["sizes-left-out"])
        self.assertEqual(captions_of(self.retract(b"j", DAY)[0].still_standing), ["early"])
        self.assertRaisesRegex(jurat.Failure, "so it was skipped", self.sign, b"j", late, routine=True)
        self.assertEqual(self.retract(b"j", ADMIN, colleagues=True)[0].still_standing, ())

    def test_a_routine_run_revives_no_withdrawn_size_through_another(self):
        self.sign(b"k small", DAY)
        self.retract(b"k small", DAY)
        sizes = {"photo": PHOTO, "renditions": [jurat.Rendition(b"k small")]}
        self.assertRaisesRegex(jurat.Failure, 'another size.*"staged"', self.sign, b"k", DAY, **sizes, routine=True)
        self.sign(b"k", ADMIN, **sizes, vouch_again=True)
        self.assertRaisesRegex(jurat.Failure, "skipped", self.sign, b"k", DAY, caption="archive", routine=True)
        self.assertRaisesRegex(jurat.Failure, "skipped", self.sign, b"k", DAY, **sizes)
        self.assertEqual(self.sign(b"k", DAY, **sizes, vouch_again=True).status, "stands")

    def test_a_colleagues_provenance_does_not_outlast_a_yank(self):
        for file, key in (b"by its signer", DAY), (b"by an admin", ADMIN):
            self.sign(file, DAY)
            self.sign(file, NIGHT, type="urn:example:provenance")
            [withdrawal] = self.retract(file, key, colleagues=key is ADMIN)
            self.assertEqual(withdrawal.still_standing, ())

    def test_a_provenance_does_not_let_a_writer_revive_a_yanked_file_unasked(self):
        self.sign(b"yanked", DAY)
        self.sign(b"yanked", DAY, type="urn:example:provenance")
        self.retract(b"yanked", DAY)
        self.assertRaisesRegex(jurat.Failure, "withdrawn", self.sign, b"yanked", NIGHT)
        self.assertEqual(self.sign(b"yanked", DAY, vouch_again=True).status, "stands")

    def test_vouching_again_clears_the_doubt_of_a_colleagues_erased_entry(self):
        first = self.sign(b"erased", DAY)
        next(self.log.erase(self.sign(b"erased", NIGHT, caption="unlawful").verdict.index))
        self.assertRaisesRegex(jurat.NotTrusted, "erased", self.ask, b"erased", [first])
        again = [self.sign(b"erased", DAY, vouch_again=True).verdict.index for _ in range(2)]
        self.assertEqual(again[0], again[1])
        self.ask(b"erased", [first])

    def test_a_routine_run_does_not_bring_back_a_caption_whose_correction_added_a_size(self):
        monday = self.publish(b"h", "Sunday", b"h 640")
        self.sign(b"h", NIGHT, caption="Saturday", photo=PHOTO, renditions=[jurat.Rendition(b"h 500")])
        self.assertEqual(self.sign(b"h", DAY, caption="Sunday", routine=True).status, "corrected")
        jurat.withdraw(monday.receipt, "wrong day", DAY, self.log.url, self.log.anchor)
        self.assertRaisesRegex(jurat.Failure, "another size", self.sign, b"h", DAY, caption="Sunday", routine=True)
        self.assertEqual(self.ask(b"h").caption, "Saturday")

    def test_a_correction_covers_the_earlier_name_and_only_a_single_call_brings_old_words_back(self):
        name = "report.pdf"
        self.sign(b"l", DAY, caption="final", name=name)
        self.sign(b"l", NIGHT, caption="wrong", name="report (1).pdf")
        self.assertEqual(self.ask(b"l", name=name).caption, "wrong")
        self.assertEqual(kinds_of(self.sign(b"l", NIGHT, caption="final", name=name, routine=True)), ["keeps-caption"])
        self.sign(b"l", DAY, name=name, photo=PHOTO, renditions=[jurat.Rendition(b"l small")], routine=True)
        self.assertEqual(self.ask(b"l small").caption, "wrong")
        self.assertIn("old-caption", kinds_of(self.sign(b"l", NIGHT, caption="final", name=name)))
        self.assertEqual(self.ask(b"l", name=name).caption, "final")

    def test_a_routine_run_names_the_sizes_that_it_leaves_out_only_for_a_new_caption(self):
        self.publish(b"n", "Monday", b"n small")
        runs = [self.sign(b"n", DAY, caption=caption, photo=PHOTO, routine=True) for caption in ("Monday", "Tuesday")]
        self.assertEqual(list(map(kinds_of, runs)), [[], ["sizes-left-out"]])

    def test_a_retraction_names_a_former_size_that_it_leaves_trusted(self):
        first = self.publish(b"m", "Monday", b"m wrong", b"m unused")
        self.sign(b"m wrong", NIGHT)
        self.publish(b"m", "Monday", b"m small")
        jurat.withdraw(first.receipt, "wrong sizes", DAY, self.log.url, self.log.anchor)
        with self.assertWarnsRegex(UserWarning, f"sha256:{digests_of(b'm wrong')[0]}, a former size") as caught:
            self.retract(b"m", ADMIN, colleagues=True)
        self.assertEqual(sum(each.category is UserWarning for each in caught.warnings), 1)
        self.assertEqual(self.ask(b"m wrong").attestor, NIGHT.vkey)

    def test_new_sizes_do_not_shed_a_finding(self):
        first = self.publish(b"c", "Monday", b"c 640")
        index = self.sign(b"c 640", NIGHT, finding="A ship was added").verdict.index
        self.assertEqual(self.publish(b"c", "Monday", b"c 500").notices[0].sizes, digests_of(b"c 640"))
        self.assertRaisesRegex(jurat.NotTrusted, "^disputed", self.ask, b"c 500")

        jurat.withdraw(first.receipt, "new sizes", DAY, self.log.url, self.log.anchor)
        self.assertRaisesRegex(jurat.NotTrusted, f"^unchecked.*finding in entry {index}$", self.ask, b"c 500")

    def test_a_caption_keeps_its_own_file_among_too_many_sizes_and_under_its_own_name(self):
        self.publish(b"d", "old", b"d lost", b"d kept")
        self.publish(b"d", "newer", *(b"d %d" % at for at in range(16)))
        self.assertEqual(self.sign(b"d kept", DAY, caption="newest").notices[0].sizes, digests_of(b"d 15", b"d lost"))
        self.assertEqual(self.ask(b"d 0").caption, "newest")

        self.sign(b"e", DAY, photo=PHOTO, name="IMG_1.jpg")
        self.sign(b"e", NIGHT, caption="renamed", name="harbour.jpg")
        self.assertEqual(self.ask(b"e", name="harbour.jpg").caption, "renamed")

    def test_a_failed_look_up_is_reported_and_a_statement_keeps_both_of_its_reasons(self):
        receipt = self.publish(b"f", "Monday").receipt
        # A proof names a file's only entry, so the list is needed from the second on.
        jurat.attest(b"f", GUEST, self.log.url, self.log.anchor)
        node = self.log.proxy("subject=", lambda _: b"{}")
        self.assertIsNone(jurat.withdraw(receipt, "wrong day", DAY, node, self.log.anchor).still_standing)
        for options in ({}, {"routine": True}, {"vouch_again": True}):
            with self.assertRaisesRegex(jurat.Failure, "skipped.*try again"):
                jurat.attest(b"f", DAY, node, self.log.anchor, **options)

        jurat.withdraw(receipt, "staged", ADMIN, self.log.url, self.log.anchor)
        (author,) = jurat.verify(b"f", receipt, self.log.anchor, node=self.log.url).account.authors
        self.assertEqual([each.reason for each in author.withdrawals], ["staged", "wrong day"])
