"""Saved proofs about a file that are wrong in one way, and cosignatures that must not make an old one fresh."""

from collections.abc import Iterator
from dataclasses import replace

from council import Council, founders, member
from keys import Key, b64, sha256
from ledger import (
    DIGEST,
    PHOTO,
    WITNESSES,
    Head,
    SubjectMap,
    attestation,
    bit_of,
    key_of,
    policy,
    prefix_of,
    rfc3339,
    root_of,
)
from table import PACKAGES, Lie, Telling

FOUR = Council.of(founders(4))
SOLO = Council.of(founders(1))
POLICY = FOUR.policy()
A, B, C, D = FOUR.members
OTHERS = [attestation(subject=sha256(bytes([place]))) for place in range(4)]
WITH = Head.of([*OTHERS[:3], attestation()], FOUR)
WITHOUT = Head.of(OTHERS, FOUR)
THEN = WITH.time
HOUR = 3600
TODAY = THEN + 2 * HOUR
KEY = key_of(DIGEST)


def lies() -> Iterator[Lie]:
    for kind in (maps, signers, freshness, old_keys):
        yield from kind()


def told(proof: Head | str, anchor: str = POLICY, now: int = THEN, **expect: object) -> Telling:
    text = proof if isinstance(proof, str) else proof.proof()
    return Telling({"file": PHOTO, "proof": text, "anchor": anchor, "now": str(now)}, {"valid": True, **expect})


def refused(check: str, proof: Head | str, anchor: str = POLICY) -> Telling:
    return told(proof, anchor, valid=False, failed=check)


PRESENT = told(WITH, entries=1, absent=False)
ABSENT = told(WITHOUT, entries=0, absent=True)


def maps() -> Iterator[Lie]:
    search = WITH.subjects.search(KEY)
    own_leaf = search.replace("present", f"absent leaf {prefix_of(KEY, 256).hex()}")
    for name, lines in (
        ("a proof from an earlier map", SubjectMap.of(OTHERS[:3]).search(KEY)),
        ("absence at the file's own leaf", own_leaf),
        ("absence at a node above the file's leaf", WITH.subjects.absent()),
        ("absence from a map that is called empty", "absent\n"),
        ("a proof with another number of entries", search.replace("present 3 1", "present 3 2")),
    ):
        yield Lie(name, PRESENT, refused("inclusion", WITH.proof(search=lines)))
    yield Lie("another file's proof of absence", PRESENT, refused("subject", WITH.proof(sha256(b"another"))))

    empty = replace(WITHOUT, subjects=SubjectMap({}))
    lie = empty.proof(search=f"absent\n0 {b64(bytes(32))}\n")
    yield Lie("a branch in an empty map", told(empty, absent=True), refused("inclusion", lie))

    def below_a_branch(differing_bit: int) -> str:
        """Returns a proof that ends at another key's leaf, on the file's side of a branch at bit 8."""
        leaf = SubjectMap({KEY ^ 1 << 255 - differing_bit: [0]})
        sides = (bytes(32), leaf.root) if bit_of(KEY, 8) else (leaf.root, bytes(32))
        root = sha256(b"\x11\x08", prefix_of(KEY, 8), *sides)
        head = replace(WITHOUT, lines=WITHOUT.extensions.replace(b64(WITHOUT.subjects.root), b64(root)))
        return head.proof(search=f"{leaf.absent()}8 {b64(bytes(32))}\n")

    lie_telling = refused("inclusion", below_a_branch(8))
    yield Lie("a leaf on the wrong side of its branch", told(below_a_branch(9), absent=True), lie_telling)

    line = f"jurat.subjects {b64(WITHOUT.subjects.root)}\n"
    for name, check, new in (
        ("no subject map", "inclusion", ""),
        ("two subject maps", "receipt", f"{line}jurat.subjects {b64(WITH.subjects.root)}\n"),
        ("a short root of its subject map", "receipt", f"jurat.subjects {b64(bytes(31))}\n"),
    ):
        head = replace(WITHOUT, lines=WITHOUT.extensions.replace(line, new))
        yield Lie(f"a checkpoint with {name}", ABSENT, refused(check, head))
    head = replace(WITHOUT, lines=WITHOUT.extensions.replace("jurat.digests sha256\n", ""))
    yield Lie("absence from a log that takes other digests", ABSENT, told(head, entries=0, absent=None))

    inner = SubjectMap({KEY ^ 1 << 255: [0], KEY ^ 1 << 255 ^ 1 << 247: [1]})
    head = replace(WITHOUT, subjects=inner)
    proof = head.proof()
    # Only the size is wrong with this proof, since blanks at the end of a saved file are dropped.
    most, more = (proof.ljust(size - 2 * proof.count("\u2014")) for size in (1 << 20, (1 << 20) + 1))
    yield Lie("a saved proof of over 1 MiB", told(most, absent=True), refused("receipt", more), PACKAGES)
    sibling = b64(bytes(32))
    for name, old, new in (
        ("another header", "/v1/", "/v2/"),
        ("no subject", "\nsubject ", "\nsubjekt "),
        ("an unknown end", "absent inner", "absent outer"),
        ("bits after a prefix", inner.prefix.hex(), inner.prefix.hex()[:-1] + "1"),
        ("a branch at bit 256", f"\n\n{head.text}", f"\n256 {sibling}\n\n{head.text}"),
        ("two branches at one bit", f"\n\n{head.text}", f"\n0 {sibling}\n0 {sibling}\n\n{head.text}"),
        ("no checkpoint", f"\n{head.note}", ""),
        ("over 1 MiB", "absent inner", "absent" + " " * (1 << 20) + "inner"),
    ):
        yield Lie(f"a proof with {name}", told(proof, absent=True), refused("receipt", proof.replace(old, new, 1)))


def signers() -> Iterator[Lie]:
    """The false map is that of a log without the file."""
    false = replace(WITH, subjects=SubjectMap.of(OTHERS[:3]))
    yield Lie("a map that two of four have cosigned", PRESENT, refused("quorum", false.by((A, B))))
    logs = [each.log for each in FOUR.members]
    weak = policy(logs, [A.cosigner, B.cosigner])
    yield Lie("a map under a policy that needs two of four", PRESENT, refused("policy", WITH, weak))

    outside = policy(logs, WITNESSES)
    honest = replace(WITH, logs=tuple(logs[:3]), clocks=()).witnessed(*WITNESSES)
    lie = replace(honest, subjects=false.subjects, logs=tuple(logs[:2]))
    yield Lie(
        "a map that only witnesses and a minority have signed",
        told(honest, outside, entries=1),
        refused("policy", lie, outside),
    )
    one = policy([A.log], [A.cosigner, WITNESSES[0]])
    lie = false.by([A]).witnessed(WITNESSES[0])
    yield Lie(
        "a map of one member under a policy that relies on a witness",
        told(WITH.by([A]), SOLO.policy()),
        refused("policy", lie, one),
    )


def as_of(head: Head, seconds: int | None, anchor: str = POLICY, *, is_former: bool = False) -> Telling:
    """Expects the time of a proof of absence that is checked today."""
    former = {"dated_by": {"former_members": is_former}} if anchor.startswith("{") else {}
    return told(head, anchor, TODAY, as_of=seconds and rfc3339(seconds), stale=is_former or seconds != TODAY, **former)


def freshness() -> Iterator[Lie]:
    for name, now, beyond in (("an hour old", THEN + HOUR, 1), ("a day ahead", THEN - 24 * HOUR, -1)):
        yield Lie(
            f"a proof that is over {name}",
            told(WITHOUT, now=now, stale=False),
            told(WITHOUT, now=now + beyond, stale=True),
        )

    for count, faulty in ((4, 1), (6, 1), (7, 2)):
        council = Council.of(founders(count))
        quorum = council.quorum
        honest, lie = (
            WITHOUT.by(quorum, *[TODAY] * fresh, *[THEN] * (len(quorum) - fresh)) for fresh in (faulty + 1, faulty)
        )
        anchor = council.policy()
        yield Lie(
            f"{faulty} of {count} members refresh an old proof", as_of(honest, TODAY, anchor), as_of(lie, THEN, anchor)
        )

    anchor = f"witness w {WITNESSES[0].vkey}\n{POLICY}"
    honest = WITHOUT.by((A, B, C), TODAY, TODAY, THEN)
    lie = WITHOUT.by((A, B, C), TODAY, THEN, THEN).witnessed(WITNESSES[0], at=TODAY)
    yield Lie(
        "a witness refreshes an old proof with one member", as_of(honest, TODAY, anchor), as_of(lie, THEN, anchor)
    )
    lie = WITHOUT.by((A, B, C), TODAY, THEN, THEN).witnessed(B.cosigner, at=TODAY)
    yield Lie("a member's later cosignature beside its first", as_of(honest, TODAY), as_of(lie, THEN))
    lie = WITHOUT.by((A, B, C), TODAY, TODAY, THEN).witnessed(B.cosigner, at=THEN)
    yield Lie("a member's later cosignature before its first", as_of(honest, TODAY), as_of(lie, THEN))
    yield Lie("a proof that one member dates", as_of(honest, TODAY), as_of(WITHOUT.by((A, B, C), TODAY, 0, 0), None))


def old_keys() -> Iterator[Lie]:
    """The council changes at size 3. The adversary has the retired key, and that of one present member."""
    root = root_of(OTHERS[:3])
    history = FOUR.after(FOUR.change(joins=member("new"), leaves=A), size=3, root=root)
    anchor = history.json()
    before, at, after = (Head.of(OTHERS[:size], history) for size in (2, 3, 4))

    honest = as_of(at.by((A, B, C), THEN, TODAY, TODAY), TODAY, anchor)
    lie = at.by((A, B, C), TODAY, TODAY, THEN)
    yield Lie("a retired key refreshes the last size of its epoch", honest, as_of(lie, THEN, anchor))
    lie = at.by((A, B, C), TODAY, TODAY, 0)
    yield Lie(
        "one present member dates the last size of an ended epoch", honest, as_of(lie, TODAY, anchor, is_former=True)
    )
    lie = before.by((B, C, D), TODAY, TODAY, TODAY)
    yield Lie("present members refresh a size before the change", honest, as_of(lie, TODAY, anchor, is_former=True))
    lie = after.by((B, C, D), TODAY, THEN, THEN).witnessed(A.cosigner, at=TODAY)
    first = as_of(after.by((B, C, D), TODAY, TODAY, THEN), TODAY, anchor)
    yield Lie("a retired key refreshes the first size of the next epoch", first, as_of(lie, THEN, anchor))
    yield Lie("nobody dates a size before the change", honest, as_of(before.by((B, C, D), 0, 0, 0), None, anchor))

    heir = replace(member("heir"), name=A.name)
    renamed = FOUR.after(FOUR.change(joins=heir, leaves=A), size=3, root=root).json()
    honest = as_of(at.by((A, B, C), THEN, TODAY, TODAY), TODAY, renamed)
    yield Lie(
        "a retired key whose name a newcomer has", honest, as_of(at.by((A, B, C), TODAY, TODAY, THEN), THEN, renamed)
    )
    rejoined = FOUR.after(FOUR.rejoin(A.with_key("vote", Key("renewed"))), size=3, root=root).json()
    honest, lie_telling = (
        as_of(head.by((A, B, C), TODAY, TODAY, THEN), TODAY, rejoined, is_former=head is before)
        for head in (at, before)
    )
    yield Lie("a size before a rejoin", honest, lie_telling)

    grown = SOLO.after(SOLO.invitation([member(name) for name in "xyz"]), size=3, root=root)
    honest = as_of(Head.of(OTHERS, grown).by(grown.quorum, TODAY, TODAY, TODAY), TODAY, grown.json())
    for size in (2, 3):
        lie = Head.of(OTHERS[:size], grown).by([A], TODAY)
        yield Lie(f"a founder alone dates size {size} of a log that grew at 3", honest, as_of(lie, None, grown.json()))
