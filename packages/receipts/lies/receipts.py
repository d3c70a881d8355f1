"""Receipts and anchors that are wrong in one way, and cosignatures that must not move a date."""

from base64 import b64decode
from collections.abc import Iterator, Mapping
from dataclasses import replace

from council import ORIGIN, Council, founders, member
from keys import COSIGNER, LOG, ML_DSA, Key, MlDsaKey, Signer, WeakKey, b64, number
from ledger import DESK, PHOTO, WITNESSES, Head, attestation, filler, fillers, policy, rfc3339, root_of
from table import PACKAGES, Lie, Telling, says

ENTRIES = [attestation(), *fillers(4)]
FOUR = Council.of(founders(4))
SOLO = Council.of(founders(1))
A, B, C, D = FOUR.members
LOGS = [each.log for each in FOUR.members]
COSIGNERS = [each.cosigner for each in FOUR.members]
HEAD = Head.of(ENTRIES, FOUR)
POLICY = FOUR.policy()
NOW = HEAD.time
THIEF = Key("thief")
VALID: Mapping[str, object] = {"valid": True, "failed": None}


def lies() -> Iterator[Lie]:
    for kind in (
        entries,
        signatures,
        forms,
        notes,
        reasons,
        policies,
        weak_policies,
        dates,
        batch_times,
        epochs,
        witnesses,
    ):
        yield from kind()


def told(receipt: Head | str, anchor: str = POLICY, witnesses: str = "", /, **expect: object) -> Telling:
    given = {"file": PHOTO, "receipt": receipt if isinstance(receipt, str) else receipt.receipt(), "anchor": anchor}
    return Telling(
        given | ({"witnesses": witnesses} if witnesses else {}), expect if "valid" in expect else {**VALID, **expect}
    )


def false(check: str, receipt: Head | str, anchor: str = POLICY, witnesses: str = "") -> Telling:
    return told(receipt, anchor, witnesses, valid=False, checked=True, failed=check)


def unreadable(check: str, receipt: Head | str, anchor: str = POLICY, witnesses: str = "") -> Telling:
    return told(receipt, anchor, witnesses, valid=False, checked=False, failed=check)


HONEST = told(HEAD)


def entries() -> Iterator[Lie]:
    forged, unrelated = (
        Head.of([entry], FOUR) for entry in (attestation(holder=THIEF), attestation(subject=bytes(32)))
    )
    yield Lie("a logged statement that its attestor has not signed", HONEST, false("attestor-signature", forged))
    yield Lie("a statement about another file", HONEST, false("subject", unrelated))
    other = Head.of([filler("other"), *ENTRIES[1:]], FOUR)
    yield Lie("an entry of another tree", HONEST, false("inclusion", HEAD.receipt(note=other.note)))
    yield Lie("an entry at another index", HONEST, false("inclusion", HEAD.receipt().replace("index 0", "index 1")))

    one, two, three = (Head.of(ENTRIES[:size], FOUR) for size in (1, 2, 3))
    yield Lie(
        "an index at the end of the tree", told(one), false("inclusion", one.receipt().replace("index 0", "index 1"))
    )
    lie = two.receipt(note=two.sign(two.text.replace("\n2\n", "\n3\n", 1)))
    yield Lie("a proof that ends below the root of its size", told(three), false("inclusion", lie))
    second = Head.of([filler(0), ENTRIES[0]], FOUR)
    lie = second.receipt(1, second.sign(second.text.replace("\n2\n", "\n1\n", 1))).replace("index 1", "index 0")
    yield Lie("a proof that goes beyond the root of its size", told(second.receipt(1)), false("inclusion", lie))


def signatures() -> Iterator[Lie]:
    for count, quorum in ((4, 3), (5, 4), (6, 4), (7, 5)):
        council = Council.of(founders(count))
        honest, too_few = (HEAD.by(council.members[:signers]) for signers in (quorum, quorum - 1))
        for kind, anchor in (("policy", council.policy()), ("history", council.json())):
            name = f"{quorum - 1} cosignatures of {count}, under a {kind}"
            yield Lie(name, told(honest, anchor), false("quorum", too_few, anchor))

    two = HEAD.by((A, B))
    for name, line in (
        ("one cosignature twice", B.cosigner.sign(HEAD.text, NOW)),
        ("one member's cosignatures of two times", B.cosigner.sign(HEAD.text, NOW + 1)),
        ("a stranger's key under a member's name", replace(C.cosigner, key=THIEF).sign(HEAD.text, NOW)),
        ("a member's cosignature under another name", C.cosigner.sign(HEAD.text, NOW).replace("/m2", "/m9")),
        ("a member's signature as the log in place of its cosignature", C.log.sign(HEAD.text)),
        ("a member's cosignature without the extension lines", C.cosigner.sign_plain(HEAD.text, NOW)),
        ("a cosignature of another checkpoint", C.cosigner.sign(replace(HEAD, time=NOW + 1).text, NOW)),
        ("a cosignature with a negative time", C.cosigner.sign(HEAD.text, 1 << 63)),
    ):
        yield Lie(name, HONEST, false("quorum", two.receipt() + line))

    everyone = told(HEAD.by(FOUR.members))
    for name, line in (
        ("a forged cosignature beside a quorum", D.cosigner.line(number(NOW) + THIEF.sign(b""))),
        ("a cosignature without a whole time", D.cosigner.line(bytes(7))),
    ):
        yield Lie(name, everyone, false("quorum", HEAD.receipt() + line))
    lie = HEAD.receipt() + D.log.line(THIEF.sign(HEAD.text.encode()))
    yield Lie("a forged signature of the log beside a true one", everyone, false("log-signature", lie))
    yield Lie("no signature of the log", HONEST, false("log-signature", replace(HEAD, logs=())))
    yield Lie(
        "a stranger's signature as the log",
        HONEST,
        false("log-signature", replace(HEAD, logs=(replace(A.log, key=THIEF),))),
    )

    other = Signer("other.example", LOG, Key("other log"))
    elsewhere = replace(HEAD, origin=other.name, logs=(other,))
    both = f"log {other.vkey}\n{FOUR.policy()}"
    refusal = false("log-signature", elsewhere)
    refusal = replace(refusal, expect={**refusal.expect, "reason": says("lists no log")})
    yield Lie("a log that the policy doesn't list", told(elsewhere, both), refusal)
    lie = replace(HEAD, logs=(other,)).receipt()
    yield Lie("the signature of another listed log", told(HEAD, both), false("log-signature", lie, both))
    yield Lie("another log under a history", told(HEAD, FOUR.json()), false("log-signature", elsewhere, FOUR.json()))

    outside = policy(LOGS, [*COSIGNERS[:3], WITNESSES[0]])
    honest_text = HEAD.receipt() + WITNESSES[0].sign_plain(HEAD.text, NOW)
    lie = HEAD.receipt() + WITNESSES[0].sign_plain(Head.of(ENTRIES[:4], FOUR).text, NOW)
    yield Lie(
        "a witness's plain cosignature of another tree", told(honest_text, outside), false("quorum", lie, outside)
    )
    plain = b64decode(WITNESSES[0].sign_plain(HEAD.text, NOW).split()[2])
    lie = f"{HEAD.receipt()}\u2014 {WITNESSES[0].name} {b64(bytes(4) + plain[4:])}\n"
    yield Lie(
        "a plain cosignature under another key id", told(honest_text, outside), unreadable("quorum", lie, outside)
    )

    quantum = Signer("quantum.example", ML_DSA, MlDsaKey("witness"))
    outside = policy(LOGS, [*COSIGNERS[:3], quantum])
    honest = HEAD.witnessed(quantum)
    for name, line in (
        ("of another tree", quantum.sign(Head.of(ENTRIES[:4], FOUR).text, NOW)),
        ("that is too short", quantum.line(number(NOW) + bytes(64))),
    ):
        yield Lie(
            f"an ML-DSA cosignature {name}", told(honest, outside), false("quorum", HEAD.receipt() + line, outside)
        )
    log = Signer(ORIGIN, ML_DSA, MlDsaKey("log 0"))
    anchor = policy([log], [A.cosigner])
    honest = replace(HEAD.by([A]), logs=(log,))
    lie = replace(honest, logs=()).receipt() + log.sign(Head.of(ENTRIES[:4], FOUR).text)
    yield Lie("a log's ML-DSA signature of another tree", told(honest, anchor), false("log-signature", lie, anchor))


def forms() -> Iterator[Lie]:
    """A quorum has signed each of these texts."""

    def signed(old: str, new: str) -> str:
        return HEAD.receipt(note=HEAD.sign(HEAD.text.replace(old, new, 1)))

    batch, registry, subjects, _ = HEAD.extensions.splitlines(keepends=True)
    for name, old, new in (
        ("a size with a leading zero", "\n5\n", "\n05\n"),
        ("a size of 2^63", "\n5\n", f"\n{1 << 63}\n"),
        ("a short root", b64(root_of(ENTRIES)), b64(root_of(ENTRIES)[:31])),
        ("no root", f"{b64(root_of(ENTRIES))}\n{HEAD.extensions}", ""),
        ("an empty origin", ORIGIN, ""),
        ("an origin of 256 bytes", ORIGIN, "o" * 256),
        ("a control character in its origin", ORIGIN, ORIGIN + "\x85"),
        ("a tab", subjects, f"{subjects}a\tb\n"),
        ("an empty extension line", subjects, f"\n{subjects}"),
        ("two batches", subjects, subjects + batch),
        ("a batch without a registry", registry, ""),
        ("its registry first", batch + registry, registry + batch),
        ("a line before its batch", batch, f"first\n{batch}"),
        # Each line has the form of the one that it displaces, if its label is skipped unread.
        ("numbers in the place of its batch", batch + registry, f"{10**12} 5 1\n{registry}{batch}"),
        ("a digest in the place of its registry", registry, registry.removeprefix("jurat.registry ") + registry),
        ("another label in the place of its registry", registry, registry.replace("jurat", "other") + registry),
        ("a fourth number in its batch", batch, batch.replace("\n", " 1\n")),
        ("a word in its batch", batch, batch.replace(" 0 ", " none ")),
        ("a short digest of the registry", registry, f"jurat.registry {b64(bytes(31))}\n"),
    ):
        yield Lie(f"a checkpoint with {name}", HONEST, unreadable("receipt", signed(old, new)))
    lie = false("epoch", signed(subjects, subjects + batch), FOUR.json())
    yield Lie("a checkpoint with two batches, under a history", told(HEAD, FOUR.json()), lie)

    most, more = (replace(HEAD, lines="x" * (size - 1) + "\n") for size in (16384, 16385))
    yield Lie("extension lines of over 16 KiB", told(most), unreadable("receipt", more))

    receipt = HEAD.receipt()
    first_hash = receipt.split("\n")[3]
    for name, old, new in (
        ("another header", "@v1", "@v2"),
        ("an attestation that is not base64", "extra ", "extra ?"),
        ("no index", "index 0\n", ""),
        ("an index without its label", "index 0", "0"),
        ("an index beyond all trees", "index 0", f"index {(1 << 63) - 1}"),
        ("a short hash", first_hash, b64(bytes(31))),
        ("64 hashes", first_hash, "\n".join([first_hash] * 62)),
        ("no checkpoint", f"\n{HEAD.note}", ""),
    ):
        yield Lie(f"a receipt with {name}", HONEST, unreadable("receipt", receipt.replace(old, new, 1)))
    yield Lie(
        "a receipt of over 1 MiB", HONEST, unreadable("receipt", receipt.replace("extra ", "extra " + "A" * (1 << 20)))
    )


def notes() -> Iterator[Lie]:
    """Lines by strangers are ignored, so only the limits of a note refuse these."""
    receipt = HEAD.receipt()

    def line(name: str = "stranger", size: int = 6) -> str:
        return f"\u2014 {name} {b64(bytes(size))}\n"

    yield Lie("101 signatures", told(receipt + line() * 96), unreadable("receipt", receipt + line() * 97))
    most, more = (receipt + line(name, 6138) for name in ("abc", "abcd"))
    yield Lie("a signature line of over 8 KiB", told(most), unreadable("receipt", more))
    most, more = (receipt + line(size=6000) * count for count in (65, 66))
    yield Lie("a note of over 512 KiB", told(most), unreadable("receipt", more))
    honest = told(receipt + line(size=5))
    for name, bad in (
        ("without a signature", line(size=4)),
        ("with a plus sign in its name", line("a+b")),
        ("with a hyphen for its dash", line().replace("\u2014", "-")),
        ("without a dash", line().removeprefix("\u2014 ")),
        ("that is not base64", line().replace("A", "?")),
    ):
        yield Lie(f"a signature line {name}", honest, unreadable("receipt", receipt + bad))
    yield Lie("a note whose last line is cut off", honest, unreadable("receipt", receipt + line()[:-2]))
    refusal = unreadable("receipt", receipt)
    garbled = (receipt + line()).encode().replace(b"stranger", b"\xff")
    yield Lie("a receipt that is not UTF-8", honest, replace(refusal, given={**refusal.given, "receipt": garbled}))
    long_text = replace(HEAD, lines="x" * (64 << 10) + "\n")
    lie = told(long_text, valid=False, failed="receipt", reason=says("note's text"))
    yield Lie("a note with a text of over 64 KiB", HONEST, lie)
    yield Lie("a note without signatures", HONEST, unreadable("receipt", HEAD.receipt(note=f"{HEAD.text}\n")))
    yield Lie(
        "a note without an empty line",
        HONEST,
        unreadable("receipt", HEAD.receipt(note=HEAD.note.replace("\n\n", "\n"))),
    )


def reasons() -> Iterator[Lie]:
    """Each of these refusals has a later one behind it, so only the reason shows that it is there."""
    receipt = HEAD.receipt()
    # Python words two of these reasons differently.
    python = {"at most 1048576 bytes": "not a receipt", "expected `group": "as a policy has them"}
    for wording, text, anchor in (
        ("no empty line", HEAD.receipt(note=HEAD.note.replace("\n\n", "\n")), POLICY),
        ("has no checkpoint", receipt.partition("\n\n")[0] + "\n", POLICY),
        ("at most 1048576 bytes", receipt + "x" * (1 << 20), POLICY),
        ("may be cut off", receipt, POLICY + "witn"),
        ("expected `group", receipt, POLICY + "group spare\n"),
    ):
        lie = told(text, anchor, valid=False, reason=says(wording, python.get(wording, wording)))
        yield Lie(f"the reason {wording!r}", HONEST, lie, PACKAGES)
    lie = told(HEAD.receipt(note=HEAD.sign(f"{ORIGIN}\n5\n")), valid=False, reason=says("three lines"))
    yield Lie("the reason for a checkpoint of two lines", HONEST, lie, PACKAGES)


def policies() -> Iterator[Lie]:
    """The checkpoint satisfies each of these policies, if it is read leniently."""
    text = FOUR.policy()
    outsider = WITNESSES[0].vkey
    twin = replace(A.cosigner, name="twin.example").vkey
    for name, old, new in (
        ("a witness's key twice", "group", f"witness twin {twin}\ngroup"),
        ("a log's key twice", "group", f"log {replace(A.log, name='twin.example').vkey}\ngroup"),
        ("a member twice in a group", "3 m0", "4 m0 m0"),
        ("a member in two groups", "quorum", "group again any m0\nquorum"),
        ("a name twice", "group", f"witness m3 {outsider}\ngroup"),
        ("a group under a witness's name", "quorum", f"witness w {outsider}\ngroup w any council\nquorum"),
        ("a witness named none", "group", f"witness none {outsider}\ngroup"),
        ("a log's key for a witness", "group", f"witness desk {DESK.vkey}\ngroup"),
        ("a key that anyone holds", "group", f"witness weak {Signer('weak', COSIGNER, WeakKey('')).vkey}\ngroup"),
        ("a key with a wrong id", "group", f"witness w {outsider.replace(WITNESSES[0].id.hex(), '0' * 8)}\ngroup"),
        ("a log that is no key", "group", "log paper.example\ngroup"),
        ("a threshold of none", "quorum", f"witness w {outsider}\ngroup spare 0 w\nquorum"),
        ("a threshold above its group", "quorum", f"witness w {outsider}\ngroup spare 2 w\nquorum"),
        ("a word for a threshold", "council 3", "council most"),
        ("a last line that is cut off", "quorum council\n", "quorum council\nwitn"),
        ("an unknown member", "m2 m3", "m2 m3 m4"),
        ("a group without a threshold", "quorum", "group spare\nquorum"),
        ("two quorums", "quorum", "quorum m3\nquorum"),
        ("a quorum of two names", "quorum council", "quorum council m3"),
        ("an unknown quorum", "quorum council", "quorum board"),
        ("no quorum", "quorum council\n", ""),
        ("an unknown keyword", "group", f"require {outsider}\ngroup"),
        ("a control character", "group", "# \x1b\ngroup"),
        ("a log with two URLs", A.log.vkey, f"{A.log.vkey} a b"),
        ("a witness with two URLs", A.cosigner.vkey, f"{A.cosigner.vkey} a b"),
    ):
        yield Lie(f"a policy with {name}", HONEST, unreadable("policy", HEAD, text.replace(old, new, 1)))

    garbled = text.encode() + b"log \xff\n"
    lie = unreadable("policy", HEAD)
    yield Lie("a policy with a key that is not UTF-8", HONEST, replace(lie, given={**lie.given, "anchor": garbled}))
    most, more = ("#".ljust(size - len(text) - 1, "x") + f"\n{text}" for size in (512 << 10, (512 << 10) + 1))
    yield Lie("a policy of over 512 KiB", told(HEAD, most), unreadable("policy", HEAD, more))
    keys = [Key(f"spare {place}") for place in range(256)]
    chain = [f"group g{place} any {f'g{place - 1}' if place else 'council'}\n" for place in range(256)]
    for kind, spare, lines in (
        ("logs", 252, [f"log {Signer(f'l{place}', LOG, key).vkey}\n" for place, key in enumerate(keys)]),
        ("witnesses", 252, [f"witness w{place} {Signer('w', COSIGNER, key).vkey}\n" for place, key in enumerate(keys)]),
        ("groups", 255, chain),
    ):
        most, more = (text + "".join(lines[:count]) for count in (spare, spare + 1))
        yield Lie(f"a policy with 257 {kind}", told(HEAD, most), unreadable("policy", HEAD, more))


def weak_policies() -> Iterator[Lie]:
    everyone = HEAD.by(FOUR.members).witnessed(*WITNESSES)
    six = [*COSIGNERS, *WITNESSES[:2]]
    for name, strong, weak in (
        ("that needs two of four members", policy(LOGS, COSIGNERS[:3]), policy(LOGS, COSIGNERS[:2])),
        ("whose quorums share only f cosigners", policy(LOGS, six, 4), policy(LOGS, six[:5], 3)),
        ("that needs nobody", SOLO.policy(), SOLO.policy().replace("quorum council", "quorum none")),
    ):
        yield Lie(f"a policy {name}", told(everyone, strong), false("policy", everyone, weak))
    logs = [Signer(ORIGIN, ML_DSA, MlDsaKey(f"log {place}")) for place in range(4)]
    honest, lie = (policy([A.log, *logs], COSIGNERS[:count]) for count in (3, 2))
    yield Lie(
        "a policy that needs two of four members with ML-DSA keys", told(HEAD, honest), false("policy", HEAD, lie)
    )


def dated(head: Head, seconds: int | None, anchor: str = POLICY, **expect: object) -> Telling:
    """Cosignatures round down, so the proven date is one second after the one that decides."""
    return told(head, anchor, "", no_later_than=seconds and rfc3339(seconds), **expect)


def dates() -> Iterator[Lie]:
    early = NOW - 1000
    for count, faulty in ((4, 1), (6, 1), (7, 2)):
        council = Council.of(founders(count))
        quorum, anchor = council.quorum, council.policy()
        clocks = [NOW + place for place in range(len(quorum))]
        honest = dated(HEAD.by(quorum, *clocks), NOW + faulty + 1, anchor)
        lie = dated(HEAD.by(quorum, *clocks[:-faulty], *[early] * faulty), NOW + 1, anchor)
        yield Lie(f"{faulty} of {count} members backdate", honest, lie)
        lie = dated(HEAD.by(quorum, *clocks[: -faulty - 1], *[early] * (faulty + 1)), NOW - 30, anchor)
        yield Lie(f"{faulty + 1} of {count} members backdate, but can't change the batch", honest, lie)
        honest, lie = (
            dated(HEAD.by(quorum, *[NOW] * known, *[0] * (len(quorum) - known)), seconds, anchor)
            for known, seconds in ((faulty + 1, NOW + 1), (faulty, None))
        )
        yield Lie(f"only {faulty} of {count} members give a date", honest, lie)

    honest = dated(HEAD, NOW + 1)
    lie = dated(HEAD.witnessed(A.cosigner, at=NOW - 10).witnessed(A.cosigner, at=NOW - 9), NOW + 1)
    yield Lie("one member backdates twice", honest, lie)
    second = replace(A.cosigner, key=Key("a second key"))
    anchor = f"witness second {second.vkey}\n{FOUR.policy()}"
    lie = dated(HEAD.by((A, B, C), NOW - 10, NOW, NOW).witnessed(second, at=NOW - 9), NOW + 1, anchor)
    yield Lie("one member backdates with two keys", honest, lie)

    follower = Signer(f"{ORIGIN}/follower/1", COSIGNER, Key("follower"))
    lookalike = Signer(f"{ORIGIN}-m4", COSIGNER, Key("lookalike"))
    nameless = Signer(f"{ORIGIN}/", COSIGNER, Key("nameless"))
    one_liar = HEAD.by((A, B, C), NOW - 10, NOW, NOW)
    for name, helper in (
        ("an outside witness", WITNESSES[0]),
        ("a follower", follower),
        ("a lookalike", lookalike),
        ("a nameless key", nameless),
    ):
        anchor = policy(LOGS, [*COSIGNERS[:3], helper])
        honest, lie = (dated(one_liar.witnessed(helper, at=at), NOW + 1, anchor) for at in (NOW, NOW - 10))
        yield Lie(f"{name} backdates with one member", honest, lie)

    outside = policy(LOGS, [*COSIGNERS[:2], *WITNESSES], 4)
    agreed = replace(HEAD, logs=tuple(LOGS[:3]), clocks=()).witnessed(*WITNESSES, A.cosigner)
    honest = dated(agreed.witnessed(B.cosigner), NOW + 1, outside)
    yield Lie("one date of a council whose policy has few of its cosigners", honest, dated(agreed, None, outside))
    one_log = policy(LOGS[:1], COSIGNERS, 3)
    lie = dated(HEAD.by((A, B, C), NOW, 0, 0), None, one_log)
    yield Lie("one date of a council whose policy has one of its log keys", dated(HEAD, NOW + 1, one_log), lie)

    solo = HEAD.by([A])
    witness = WITNESSES[0]
    honest = dated(solo, NOW + 1, SOLO.policy())
    listed = f"witness w {witness.vkey}\n{SOLO.policy()}"
    yield Lie(
        "an outside witness backdates a solo log", honest, dated(solo.witnessed(witness, at=early), NOW + 1, listed)
    )
    lie = dated(HEAD.by([A], 0).witnessed(witness), None, listed)
    yield Lie("only an outside witness dates a solo log", honest, lie)
    # Such a policy may name one member of a larger council, whose date alone proves nothing.
    lie = dated(solo.witnessed(witness), None, policy([A.log], [A.cosigner, witness]))
    yield Lie("one member's date under a policy that relies on a witness", honest, lie)
    lie = dated(replace(solo, clocks=()).witnessed(witness), None, policy([A.log], [witness]))
    yield Lie("a witness's date under a policy without members", honest, lie)
    yield Lie(
        "a solo log's batch time moves no date", honest, dated(replace(solo, time=NOW + 1000), NOW + 1, SOLO.policy())
    )

    honest, lie = (
        told(head, SOLO.json(), policy([], [witness]), no_later_than=rfc3339(NOW + 1), dated_by={"operator": "m0"})
        for head in (solo.witnessed(witness), solo.witnessed(witness, at=early))
    )
    yield Lie("a required witness backdates a solo log", honest, lie)


def batch_times() -> Iterator[Lie]:
    """Witnesses sign extension lines unread, so a false batch time needs only one key of the log."""
    false_time = replace(HEAD, time=NOW + 1000)

    def twins(name: str, anchor: str, honest: Head, lie: Head, seconds: int | None = None) -> Lie:
        believed = told(honest, anchor, batch_time=rfc3339(NOW + 1000).replace("Z", ".000Z"))
        return Lie(name, believed, dated(lie, seconds, anchor, batch_time=None))

    outside = policy(LOGS, WITNESSES)
    witnessed = replace(false_time, clocks=()).witnessed(*WITNESSES)
    honest, lie = (replace(witnessed, logs=tuple(LOGS[:count])) for count in (3, 2))
    yield twins("a batch time that two of four have signed as the log", outside, honest, lie)
    yield twins("a batch time that one has signed three times", outside, honest, replace(lie, logs=(A.log,) * 3))
    other = [Signer("other.example", LOG, Key(f"other log {place}")) for place in range(2)]
    lie = replace(witnessed, logs=(A.log, *other))
    yield twins("a batch time that other logs have signed", policy([*LOGS, *other], WITNESSES), honest, lie)
    quantum = [Signer(ORIGIN, ML_DSA, MlDsaKey(f"log {place}")) for place in range(2)]
    lie = replace(witnessed, logs=(A.log, *quantum))
    yield twins("a batch time beside ML-DSA signatures of the log", policy([*LOGS, *quantum], WITNESSES), honest, lie)

    mixed = policy(LOGS, [*COSIGNERS[:3], *WITNESSES], 5)
    honest, lie = (
        false_time.by(members, *[NOW] * len(members)).witnessed(*WITNESSES) for members in ((A, B, C), (A, B))
    )
    yield twins("a batch time that two of four have cosigned", mixed, honest, lie, NOW + 1)
    yield twins(
        "a batch time that two have cosigned, and others have signed",
        mixed,
        honest,
        replace(lie, logs=(C.log, D.log)),
        NOW + 1,
    )
    for name, third in (
        ("a second key of one of two members", replace(A.cosigner, key=Key("a second key"))),
        ("an ML-DSA cosignature", Signer(C.cosigner.name, ML_DSA, MlDsaKey("m2"))),
    ):
        anchor = f"witness third {third.vkey}\n{mixed}"
        yield twins(f"a batch time with {name}", anchor, honest, lie.witnessed(third, at=NOW), NOW + 1)

    quantum_member = Signer(A.cosigner.name, ML_DSA, MlDsaKey("m0"))
    either = policy([A.log], [A.cosigner, quantum_member], "any")
    lie = replace(false_time, clocks=()).witnessed(quantum_member, at=NOW)
    yield twins("a solo log's batch time with an ML-DSA cosignature", either, false_time.by([A]), lie)
    either = policy([A.log], [A.cosigner, WITNESSES[0]], "any")
    lie = replace(false_time, clocks=()).witnessed(WITNESSES[0])
    yield twins("a solo log's batch time that only a witness has cosigned", either, false_time.by([A]), lie)


def epochs() -> Iterator[Lie]:
    """A newcomer replaces the first founder at size 3, which is the last of epoch 0."""
    history = FOUR.after(FOUR.change(joins=member("new"), leaves=A), size=3, root=root_of(ENTRIES[:3]))
    anchor = history.json()
    old, present = (B, C, A), history.members[1:]
    last, first = Head.of(ENTRIES[:3], history).by(old), Head.of(ENTRIES[:4], history).by(present)
    at_last, at_first = told(last, anchor, epoch=0), told(first, anchor, epoch=1)

    def bare(head: Head) -> Head:
        return replace(head, lines="")

    yield Lie("the old council continues its epoch", at_last, false("epoch", replace(first, epoch=0).by(old), anchor))
    yield Lie("the old council signs the next epoch's first size", at_first, false("quorum", first.by(old), anchor))
    lie = false("quorum", bare(first).by(old), anchor)
    yield Lie("the old council signs a later size without a batch", told(bare(first), anchor, epoch=1), lie)
    lie = false("log-signature", replace(first, logs=(A.log,)), anchor)
    yield Lie("a former member signs as the log", at_first, lie)
    yield Lie("the present council names an ended epoch", at_first, false("epoch", replace(first, epoch=0), anchor))
    yield Lie("the new council signs the old epoch's last size", at_last, false("quorum", last.by(present), anchor))
    for epoch in (1, 2):
        lie = false("epoch", replace(last, epoch=epoch).by(history.quorum), anchor)
        yield Lie(f"the old epoch's last size claims epoch {epoch}", at_last, lie)

    fork = Head.of([*ENTRIES[:2], filler("fork")], history).by(old)
    yield Lie("another root at an epoch's last size", at_last, false("epoch", fork, anchor))
    lie = false("epoch", bare(fork), anchor)
    yield Lie("another root at an epoch's last size, without a batch", told(bare(last), anchor, epoch=0), lie)

    # A reader who doesn't know the change accepts a quorum of the members that it knows, and waits for news otherwise.
    known = FOUR.json()
    honest = told(first.by((B, C, D)), known, epoch=0)
    yield Lie("an unknown epoch with too few known cosigners", honest, unreadable("epoch", first, known))
    lie = unreadable("epoch", replace(first.by((B, C, D)), logs=(history.members[3].log,)), known)
    yield Lie("an unknown epoch with an unknown key of the log", honest, lie)
    forged = first.receipt() + B.cosigner.line(number(NOW) + THIEF.sign(b""))
    yield Lie("an unknown epoch with a forged cosignature", honest, false("quorum", forged, known))
    honest = told(replace(first, epoch=2), anchor, epoch=1)
    yield Lie(
        "the old council claims an unknown epoch", honest, unreadable("epoch", replace(first, epoch=2).by(old), anchor)
    )


def witnesses() -> Iterator[Lie]:
    """The reader requires outside witnesses on top of a history."""
    anchor = FOUR.json()
    two = policy([], WITNESSES, 2)
    honest = told(HEAD.witnessed(*WITNESSES[:2]), anchor, two, cosigners=["m0", "m1", "m2", "w0.example", "w1.example"])
    one = HEAD.witnessed(WITNESSES[0])
    yield Lie("one required witness too few", honest, unreadable("quorum", one, anchor, two))
    yield Lie(
        "one required witness twice", honest, unreadable("quorum", one.witnessed(WITNESSES[0], at=NOW + 1), anchor, two)
    )
    forged = HEAD.witnessed(*WITNESSES[:2]).receipt() + WITNESSES[2].line(number(NOW) + THIEF.sign(b""))
    yield Lie("a forged cosignature beside the required ones", honest, false("quorum", forged, anchor, two))
    yield Lie(
        "required witnesses without the council",
        honest,
        false("quorum", HEAD.by((A, B)).witnessed(*WITNESSES), anchor, two),
    )

    follower = Signer(f"{ORIGIN}/follower/1", COSIGNER, Key("follower"))
    demand = policy([], [follower])
    lie = unreadable("quorum", HEAD.receipt() + follower.sign_plain(HEAD.text, NOW), anchor, demand)
    yield Lie("a required follower that omits the extension lines", told(HEAD.witnessed(follower), anchor, demand), lie)

    def with_witness(text: str) -> str:
        return text.replace("quorum council", f"witness w {WITNESSES[0].vkey}\ngroup both all council w\nquorum both")

    text = with_witness(FOUR.policy())
    honest = told(one, anchor, text)
    yield Lie("no witness under a policy that has the council too", honest, unreadable("quorum", HEAD, anchor, text))
    # The history would replace the council in these policies, and so drop a demand of their author.
    stranger = member("stranger")
    for name, changed in (
        ("a higher threshold", text.replace("council 3", "council 4")),
        ("another log key", text.replace(D.log.vkey, stranger.log.vkey)),
        ("a further log key", f"log {stranger.log.vkey}\n{text}"),
        ("one log key too few", text.replace(f"log {D.log.vkey}\n", "")),
        ("another cosigner", text.replace(D.cosigner.vkey, stranger.cosigner.vkey)),
        ("a further cosigner", f"witness m4 {stranger.cosigner.vkey}\n{text}".replace("m2 m3", "m2 m3 m4")),
        ("no group for its members", text.replace("council", "board")),
    ):
        yield Lie(f"a required policy with {name}", honest, unreadable("policy", one, anchor, changed))
    yield Lie("a history in place of the required policy", honest, unreadable("policy", one, anchor, anchor))
    yield Lie("witnesses on top of a policy", honest, unreadable("policy", one, FOUR.policy(), text))
