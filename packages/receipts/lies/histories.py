"""Histories of a council that are wrong in one way. Everything else in them is signed as it should be."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from council import ORIGIN, USES, Change, Council, Member, founders, member, state_of
from keys import COSIGNER, LOG, Key, Signer, WeakKey, block, number, sha256
from table import RUST, Lie, Telling, says

MAX_HISTORY_BYTES = 16 << 20
FOUR = Council.of(founders(4))
SOLO = Council.of(founders(1))
NEW = member("new")
THIEF = Key("thief")
GROWN = FOUR.after(FOUR.change(joins=NEW))
# The first founder has left this council.
REPLACED = FOUR.after(FOUR.change(joins=NEW, leaves=FOUR.members[0]))
RETIRED = FOUR.members[0]

TOO_FEW = "too few members signed"
BAD_VOTE = "is out of order or does not verify"
TWICE = "a name or a key occurs twice"
BAD_NAME = "name is not allowed"
COUNCIL_SIZE = "a council has 1 member, or 4"
UNPROVEN = ("nothing proves that the node that joined", "nothing proves that the registry approved")
UNAPPROVED = (UNPROVEN[0], "the registry did not approve")
MALFORMED = "the genesis is malformed"


def lies() -> Iterator[Lie]:
    for kind in (votes, steps, newcomers, proposals, rejoins, invitations, geneses, documents, conflicts):
        yield from kind()


def refused(name: str, honest: Council, lie: Council | str, *reasons: str, only: tuple[str, ...] = ()) -> Lie:
    """The reason is part of the expectation, so that no check can hide behind a later one."""
    text = lie if isinstance(lie, str) else lie.json()
    refusal = Telling({"history": text}, {"epoch": None, "reason": says(*reasons)})
    return Lie(name, Telling({"history": honest.json()}, {"epoch": honest.epoch}), refusal, only)


def votes() -> Iterator[Lie]:
    """A step has two sets of signatures: those on the change, and the certificate for its execution."""

    def both(name: str, council: Council, signers: Sequence[Member], *reasons: str) -> Iterator[Lie]:
        joins = member("another")
        honest = council.change(joins=joins)
        lie = council.change(joins=joins, signers=signers)
        yield refused(f"a change {name}", council.after(honest), council.after(lie), *reasons)
        yield refused(f"a certificate {name}", council.after(honest), council.after(honest, signers=signers), *reasons)

    for count, quorum in ((4, 3), (5, 4), (6, 4), (7, 5)):
        council = Council.of(founders(count))
        name = f"with {quorum - 1} signatures of {count}"
        yield from both(name, council, council.members[: quorum - 1], TOO_FEW, "signed the change", "quorum is")
    yield from both(
        "with the quorum of the smaller council before",
        GROWN,
        GROWN.members[:3],
        TOO_FEW,
        "signed the change",
        "quorum is",
    )

    a, b, c, d = FOUR.members
    unordered = (BAD_VOTE, "distinct and ascending")
    yield from both("with one signature three times", FOUR, (a, a, a), *unordered)
    yield from both("with one signature repeated", FOUR, (a, b, b), *unordered)
    yield from both("with a repetition that is not adjacent", FOUR, (a, b, a), *unordered)
    forged = (BAD_VOTE, "is not valid", "does not verify")
    yield from both("with a stranger's key under a member's id", FOUR, (a, b, c.with_key("vote", THIEF)), *forged)
    yield from both("with a member's link key", FOUR, (a.with_key("vote", a.key("link")), b, c), *forged)
    yield from both("with a forgery beside a quorum", FOUR, (a, b, c, d.with_key("vote", THIEF)), *forged)
    stranger = ("has no member", "not a member")
    yield from both("that counts the newcomer", FOUR, (a, b, FOUR.seated(member("another"))), *stranger)
    yield from both("that counts a former member", REPLACED, (a, b, c), *stranger)
    renewed = FOUR.after(FOUR.rejoin(a.with_key("vote", Key("renewed"))))
    yield from both("with a voting key from before a rejoin", renewed, (a, b, c), *forged)

    elsewhere = replace(FOUR, network=sha256(b"another network"))
    honest = FOUR.change(joins=NEW)
    foreign = elsewhere.change(joins=NEW, request=FOUR.request(FOUR.seated(NEW)))
    yield refused("a change that is signed for another network", GROWN, FOUR.after(foreign), *forged)
    lie = replace(elsewhere.after(honest), network=FOUR.network)
    yield refused("a certificate that is signed for another network", GROWN, lie, *forged)


def steps() -> Iterator[Lie]:
    join = FOUR.change(joins=NEW)
    lie = FOUR.after(FOUR.change(joins=NEW, epoch=1))
    yield refused("a change for another epoch", GROWN, lie, "of another epoch", "the change ends epoch 1")
    lie = FOUR.after(FOUR.change(joins=NEW, leaves=RETIRED, kind=6))
    yield refused("a change of an unknown kind", REPLACED, lie, "of a kind that", "kind of a change")

    other = FOUR.change(joins=member("another"))
    lie = FOUR.after(replace(join, certified=other.certified))
    yield refused("a certificate for another change", GROWN, lie, "certified another change")
    lie = FOUR.after(join, successors=other.members)
    yield refused("a certificate for other successors", GROWN, lie, "or other members", "does not name the council")
    root, false = sha256(b"a root"), sha256(b"false")
    for name, state in (
        ("size", state_of(11, root, join.registry)),
        ("root", state_of(10, false, join.registry)),
        ("registry", state_of(10, root, false)),
    ):
        lie = FOUR.after(join, state=state)
        yield refused(f"a certificate for another {name}", GROWN, lie, "certified another log")

    early = ("ends before it begins", "no more than when the epoch began")
    yield refused(
        "a first epoch without entries", FOUR.after(join, size=1), FOUR.after(join, size=0, sequence=1), *early
    )
    leave = GROWN.change(leaves=RETIRED)
    shortest = GROWN.after(leave, size=11, sequence=11)
    yield refused("an epoch without entries", shortest, GROWN.after(leave, size=10, sequence=11), *early)
    lie = GROWN.after(leave, size=11, sequence=10)
    yield refused("an epoch without batches", shortest, lie, early[0], "can't end with sequence")

    trailing = ("follow the end", "bytes too many", "after its end")
    for name, honest in (
        ("change", join),
        ("rejoin", FOUR.rejoin(RETIRED.with_key("vote", Key("renewed")))),
    ):
        lie = FOUR.after(replace(honest, signed=honest.signed + b"\0"))
        yield refused(f"a byte after a {name}", FOUR.after(honest), lie, *trailing)
    yield refused("a byte after a certificate", GROWN, FOUR.after(join, link_tail=b"\0"), *trailing)
    proof = block(FOUR.approval(NEW).proof, 4)
    approved = FOUR.change(joins=NEW, approval=FOUR.approval(NEW))
    lie = FOUR.after(replace(approved, proof=approved.proof + b"\0"))
    yield refused("a byte after a step", FOUR.after(approved), lie, *trailing)
    yield refused("a proof after a signed change", GROWN, FOUR.after(replace(join, proof=proof)), *trailing)

    lie = FOUR.after(FOUR.change(leaves=RETIRED))
    yield refused("a council that shrinks to three", GROWN.after(leave), lie, COUNCIL_SIZE, "insufficient peers")
    lie = SOLO.after(SOLO.change(joins=NEW))
    yield refused("a solo log that grows to two", GROWN, lie, COUNCIL_SIZE, "insufficient peers")
    almost, full = (Council.of(founders(count)) for count in (99, 100))
    honest_council, lie = (council.after(council.change(joins=NEW)) for council in (almost, full))
    yield refused("a council that grows to 101", honest_council, lie, COUNCIL_SIZE, "at most 100")

    another = member("another")
    honest_council = REPLACED.after(REPLACED.change(joins=another, leaves=REPLACED.members[0]))
    lie = REPLACED.after(REPLACED.change(joins=another, leaves=RETIRED))
    yield refused("a former member that leaves again", honest_council, lie, "has no member 0", "not a member")


def newcomers() -> Iterator[Lie]:
    def joined(newcomer: Member, council: Council = REPLACED, leaves: Member | None = None) -> Council:
        return council.after(council.change(joins=newcomer, leaves=leaves))

    fresh = member("fresh")
    honest = joined(fresh)
    present = REPLACED.members[0]
    for whose, holder in (("a member's", present), ("a former member's", RETIRED)):
        lie = joined(replace(fresh, name=holder.name))
        yield refused(f"a newcomer with {whose} name", honest, lie, TWICE, "has the name")
        for use in USES:
            lie = joined(fresh.with_key(use, holder.key("link")))
            yield refused(f"a newcomer whose {use} key is {whose}", honest, lie, TWICE, "belongs or belonged")
    heir = replace(fresh, name=present.name)
    lie = joined(heir, leaves=REPLACED.members[1])
    yield refused(
        "a replacement with a staying member's name", joined(heir, leaves=present), lie, TWICE, "has the name"
    )
    lie = joined(heir.with_key("log", present.key("log")), leaves=present)
    yield refused("a replacement that keeps a key", joined(heir, leaves=present), lie, TWICE, "belongs or belonged")
    lie = joined(fresh.with_key("cosign", fresh.key("link")))
    yield refused("a newcomer with one key for two uses", honest, lie, TWICE, "for two purposes")
    lie = joined(fresh.with_key("cosign", WeakKey("")))
    yield refused("a newcomer with a key that anyone holds", honest, lie, "not an Ed25519 key", "small order")

    for name in ("council", "none", ".hidden", "a/b", ""):
        lie = joined(replace(fresh, name=name))
        yield refused(f"a newcomer named {name!r}", honest, lie, BAD_NAME, "name of a member", "a member's name")
    longest, lie = (joined(replace(fresh, name="n" * length)) for length in (64, 65))
    yield refused("a newcomer with a long name", longest, lie, BAD_NAME, "name of a member")

    def asked(request: bytes) -> Council:
        return REPLACED.after(REPLACED.change(joins=fresh, request=request))

    seated = REPLACED.seated(fresh)
    unsigned = ("a signature of fresh does not verify", "has not proven")
    for use in USES:
        lie = asked(REPLACED.request(seated, seated.with_key(use, THIEF)))
        yield refused(f"a newcomer that doesn't hold its {use} key", honest, lie, *unsigned)
    yield refused("a request to join an earlier epoch", honest, asked(FOUR.request(seated)), *unsigned)
    lie = asked(replace(REPLACED, network=sha256(b"another network")).request(seated))
    yield refused("a request to join another network", honest, lie, *unsigned)
    lie = asked(REPLACED.request(seated, peer=b"no port"))
    yield refused("a newcomer without an address", honest, lie, "HOST:PORT", only=RUST)
    lie = asked(REPLACED.request(seated, peer=b"\xff:1"))
    yield refused("a newcomer whose address is not text", honest, lie, "not UTF-8", "valid peer address")
    lie = joined(replace(fresh, http="ftp://node.invalid"))
    yield refused("a newcomer without a URL", honest, lie, "URL of a node", only=RUST)


def proposals() -> Iterator[Lie]:
    """A certificate names only the voting key, so its holder could show any name and other keys beside it."""
    approval = FOUR.approval(NEW)
    change = FOUR.change(joins=NEW, approval=approval)
    honest = FOUR.after(change)

    impostors = {f"{use} key": NEW.with_key(use, THIEF) for use in USES} | {"name": replace(NEW, name="other")}
    for what, impostor in impostors.items():
        lie = FOUR.after(FOUR.change(joins=impostor, approval=approval))
        yield refused(f"a newcomer with another {what} than was approved", honest, lie, *UNAPPROVED)
    for name, false, reasons in (
        ("a proposal that was not carried out", FOUR.approval(NEW, outcome=0), UNPROVEN),
        ("an outcome that the registry doesn't have", FOUR.approval(NEW, recorded_outcome=0), UNPROVEN),
        ("the operation of another proposal", FOUR.approval(NEW, proposal=sha256(b"another")), UNPROVEN),
        ("a proof of another proposal than is named", replace(approval, proposal=sha256(b"another")), UNPROVEN),
        ("a proof from another registry", replace(approval, registry=sha256(b"another")), UNPROVEN),
        ("a proposal of another action", FOUR.approval(NEW, action="paper.add"), UNAPPROVED),
        ("an operation that proposes nothing", FOUR.approval(NEW, kind=14), UNAPPROVED),
    ):
        yield refused(name, honest, FOUR.after(FOUR.change(joins=NEW, approval=false)), *reasons)
    lie = FOUR.after(replace(change, proof=b""))
    yield refused("a proposal without its proof", honest, lie, UNPROVEN[0], "cut short")

    replacement = FOUR.change(joins=NEW, leaves=RETIRED, approval=approval)
    lie = FOUR.after(FOUR.change(joins=replace(NEW, name=RETIRED.name), leaves=RETIRED, approval=approval))
    yield refused("a replacement under a name that was not approved", FOUR.after(replacement), lie, *UNAPPROVED)
    lie = FOUR.after(change, signers=FOUR.members[:2])
    yield refused("an approved change with a certificate of two", honest, lie, TOO_FEW, "quorum is")


def rejoins() -> Iterator[Lie]:
    def renewed(old: Member, label: str = "renewed") -> Member:
        return old.with_key("vote", Key(label))

    def rejoined(council: Council, new: Member, holder: Member | None = None, cause: int = 0) -> Council:
        return council.after(council.rejoin(new, holder, cause))

    last = FOUR.members[3]
    new = renewed(last)
    honest = rejoined(FOUR, new)
    not_its_own = "the signature of member m3"
    more = ("changes more than a voting key", not_its_own)
    yield refused("a rejoin under another name", honest, rejoined(FOUR, replace(new, name="other")), *more)
    for use in ("link", "log", "cosign"):
        yield refused(f"a rejoin with another {use} key", honest, rejoined(FOUR, new.with_key(use, THIEF)), *more)
    lie = rejoined(FOUR, new, cause=2)
    yield refused("a rejoin with an unknown cause", rejoined(FOUR, new, cause=1), lie, more[0], "cause of a rejoin")
    for use, reason in (("link", not_its_own), ("vote", "has not proven")):
        lie = rejoined(FOUR, new, new.with_key(use, THIEF))
        yield refused(f"a rejoin that its {use} key has not signed", honest, lie, "has not signed its rejoin", reason)

    used = ("needs a new voting key", "belongs or belonged")
    yield refused("a rejoin with the same key", honest, rejoined(FOUR, last), *used)
    lie = rejoined(FOUR, last.with_key("vote", RETIRED.key("cosign")))
    yield refused("a rejoin with another member's key", honest, lie, *used)
    yield refused(
        "a rejoin with a key that anyone holds",
        honest,
        rejoined(FOUR, last.with_key("vote", WeakKey(""))),
        used[0],
        "small order",
    )
    twice = rejoined(honest, renewed(last, "second"))
    thrice = rejoined(twice, renewed(last, "third"))
    yield refused("a rejoin with the key of an earlier one", thrice, rejoined(twice, new), *used)

    # A newcomer may have a key from a rejoin, unless it would share a voting key with a member.
    heir = NEW.with_key("vote", new.key("vote"))
    shared = (TWICE, "the same key")
    for name, leaves in (("beside it", None), ("in its place", new)):
        lie = honest.after(honest.change(joins=heir, leaves=leaves))
        yield refused(
            f"a newcomer with a rejoined member's voting key, {name}",
            twice.after(twice.change(joins=heir)),
            lie,
            *shared,
        )
    borrowed = honest.after(honest.change(joins=NEW.with_key("log", new.key("vote"))))
    lie = borrowed.after(borrowed.change(joins=member("another").with_key("log", new.key("vote"))))
    yield refused("a second newcomer with the key of a rejoin", borrowed, lie, TWICE, used[1])

    lie = rejoined(REPLACED, renewed(RETIRED))
    yield refused("a rejoin of a former member", rejoined(REPLACED, new), lie, "has no member 0", "not a member")
    needs_quorum = ("can't rejoin", "members signed the change")
    yield refused("a rejoin in a solo log", honest, rejoined(SOLO, renewed(SOLO.members[0])), *needs_quorum)
    most = FOUR
    for count in range(16):
        most = rejoined(most, renewed(last, f"renewed {count}"))
    yield refused("a seventeenth rejoin", rejoined(most, renewed(RETIRED)), rejoined(most, new), *needs_quorum)


def invitations() -> Iterator[Lie]:
    three = [member(name) for name in ("x", "y", "z")]
    invitation = SOLO.invitation(three)
    honest = SOLO.after(invitation)
    lie = FOUR.after(FOUR.invitation(three))
    yield refused("an invitation by a council", honest, lie, "only a solo log invites", "1 of 4 members")
    lie = SOLO.after(SOLO.invitation(three, signers=()))
    yield refused("an invitation that nobody signed", honest, lie, TOO_FEW, "0 of 1 members")
    lie = SOLO.after(SOLO.invitation(three, signers=[SOLO.members[0].with_key("vote", THIEF)]))
    yield refused("an invitation that a stranger signed", honest, lie, BAD_VOTE, "the signature of member m0")
    lie = SOLO.after(SOLO.invitation([*three[:2], replace(three[2], name="x")]))
    yield refused("an invitation with one name twice", honest, lie, TWICE, "has the name")
    lie = SOLO.after(SOLO.invitation([*three[:2], three[2].with_key("log", three[0].key("link"))]))
    yield refused("an invitation with one key twice", honest, lie, TWICE, "belongs or belonged")
    lie = SOLO.after(SOLO.invitation([*three[:2], NEW]), successors=invitation.members)
    yield refused(
        "an invitation of another third newcomer", honest, lie, "or other members", "does not name the council"
    )
    lie = SOLO.after(replace(invitation, signed=invitation.signed + b"\0"))
    yield refused("a byte after an invitation", honest, lie, "follow the end", "after its end")


def geneses() -> Iterator[Lie]:
    """Anyone can write a genesis, and each of these has the network id that belongs to it."""
    for count in (0, 2, 3):
        yield refused(f"{count} founders", FOUR, Council.of(founders(count)), COUNCIL_SIZE, "insufficient peers")
    yield refused("101 founders", Council.of(founders(100)), Council.of(founders(101)), COUNCIL_SIZE, "at most 100")

    *others, last = FOUR.members

    def founded_with(founder: Member) -> Council:
        return Council.of([*others, founder])

    yield refused("two founders of one name", FOUR, founded_with(replace(last, name="m0")), TWICE, "are named m0")
    lie = founded_with(last.with_key("log", RETIRED.key("link")))
    yield refused("two founders with one key", FOUR, lie, TWICE, "used for something else")
    yield refused("a founder named council", FOUR, founded_with(replace(last, name="council")), BAD_NAME, "a policy")
    yield refused(
        "a founder with a hidden name", FOUR, founded_with(replace(last, name=".m")), BAD_NAME, "a member's name"
    )
    for name, use, signer in (
        ("link key under another name", "link", Signer("m0", LOG, last.key("link"))),
        ("voting key of another type", "vote", Signer("m3", COSIGNER, last.key("vote"))),
        ("log key for another origin", "log", Signer("other.example", LOG, last.key("log"))),
        ("cosigning key under an outsider's name", "cosign", Signer("other.example", COSIGNER, last.key("cosign"))),
    ):
        lie = FOUR.having(members=[*(each.vkeys() for each in others), {**last.vkeys(), use: signer.vkey}])
        yield refused(f"a founder's {name}", FOUR, lie, "keys are malformed", "wrong name or type")

    unknown = (MALFORMED, "unknown field")
    yield refused("a genesis with an unknown field", FOUR, FOUR.having(quorum=1), *unknown)
    lie = Council.of(founders(4), origin=f"{ORIGIN} 2").having(members=FOUR.genesis["members"])
    yield refused("an origin with a space", FOUR, lie, MALFORMED, "wrong name or type")
    yield refused("a genesis with an empty origin", FOUR, FOUR.having(origin=""), MALFORMED, "can't name keys")
    yield refused("unknown rules", FOUR, Council.of(founders(4), rules=99), "version 99", only=RUST)
    yield refused("rules that don't fit a byte", FOUR, FOUR.having(registry_rules=261), "wrong number", "expected u8")

    rules = b"registry\5"
    work = {"algorithm": "equihash", "rule": "linear", "bulletins": 9, "messages": 2}
    costly = Council.of(founders(4), terms=b"\4" + bytes(8) + b"\2" + number(9, 4) + number(2, 4) + rules)
    yield refused("an unknown term of work", costly.having(work=work), costly.having(work={**work, "x": 1}), *unknown)
    lie = costly.having(work={**work, "bulletins": 9.5})
    yield refused("a fraction for an effort", costly.having(work=work), lie, "wrong number", "expected u32")

    writers = {"mode": "known", "free_text": True, "strangers": 0, "federations": 7}
    closed = Council.of(founders(4), terms=rules + b"writers\2\1" + number(0) + number(7))
    honest = closed.having(writers=writers)
    for name, field, reasons in (
        ("an unknown term for writers", {"x": 1}, unknown),
        ("an unknown mode for writers", {"mode": "secret"}, (MALFORMED, "wrong number", "unknown variant")),
        ("a number for a flag of writers", {"free_text": 1}, (MALFORMED, "expected a boolean")),
        ("a fraction for a quota of writers", {"federations": 7.5}, ("wrong number", "expected u64")),
        ("a negative quota of writers", {"federations": -7}, ("wrong number", "expected u64")),
    ):
        yield refused(name, honest, closed.having(writers=writers | field), *reasons)
    lie = Council.of(founders(4), rules=3, terms=b"registry\3writers\2\1" + number(0) + number(7))
    yield refused("terms for writers under early rules", honest, lie.having(writers=writers), "version 3", only=RUST)


def documents() -> Iterator[Lie]:
    altered = "the readable fields differ"
    lie = GROWN.json(network=sha256(b"another network").hex())
    yield refused("another network's id", GROWN, lie, altered, "not that of the genesis")
    lie = GROWN.json(trusted=True)
    yield refused("a history with an unknown field", GROWN, lie, "unknown field", "not that of", "not the JSON")
    yield refused("a history without epochs", GROWN, GROWN.json(epochs={}), "expected a sequence", "not the JSON")
    for field, value in (("after_size", 11), ("members", ["m0"]), ("left", RETIRED.named()), ("disaster", True)):
        lie = GROWN.json(epochs=[{**GROWN.epochs[0], field: value}])
        yield refused(f"a false readable field {field}", GROWN, lie, altered)
    lie = GROWN.json(epochs=[{**GROWN.epochs[0], "step": "?"}])
    yield refused("a step that is not base64", GROWN, lie, "base64", "cut short")

    longest, longer = ("{" + FOUR.json()[1:].rjust(size - 1) for size in (MAX_HISTORY_BYTES, MAX_HISTORY_BYTES + 1))
    refusal = Telling({"history": longer}, {"epoch": None, "reason": says("too long", "has at most")})
    yield Lie("a history of over 16 MiB", Telling({"history": longest}, {"epoch": 0}), refusal)


def conflicts() -> Iterator[Lie]:
    """Each history is valid, but a quorum has signed another than the reader knows."""

    def longer(council: Council) -> Council:
        return council.after(council.change(joins=member("later")), size=50)

    def conflict(name: str, known: Council, honest: Council, lie: Council) -> Lie:
        update = Telling({"known": known.json(), "history": honest.json()}, {"epoch": max(known.epoch, honest.epoch)})
        reason = says("conflict", "another network", "not the history of the network")
        refusal = Telling({"known": known.json(), "history": lie.json()}, {"epoch": None, "reason": reason})
        return Lie(name, update, refusal)

    join = FOUR.change(joins=NEW)
    # Each node keeps the first quorum that it saw, so other signatures are no conflict.
    others = FOUR.members[1:]
    honest = longer(FOUR.after(FOUR.change(joins=NEW, signers=others), signers=others))
    forks: dict[str, Change] = {f"{use} key": FOUR.change(joins=NEW.with_key(use, THIEF)) for use in USES}
    forks["name"] = FOUR.change(joins=replace(NEW, name="other"))
    for what, change in forks.items():
        yield conflict(
            f"a longer history in which a newcomer has another {what}", GROWN, honest, longer(FOUR.after(change))
        )
    for what, fork in (
        ("size", FOUR.after(join, size=11, sequence=10)),
        ("root", FOUR.after(join, root=sha256(b"a fork"))),
        ("sequence", FOUR.after(join, sequence=11)),
    ):
        yield conflict(f"a longer history with a change at another {what}", GROWN, honest, longer(fork))
    fork = longer(FOUR.after(replace(join, registry=sha256(b"a fork"))))
    yield conflict("a longer history with a change in another registry", GROWN, honest, fork)

    yield conflict("an equally long history that conflicts", GROWN, GROWN, REPLACED)
    yield conflict("a shorter history that conflicts", longer(GROWN), GROWN, REPLACED)
    fork = GROWN.after(GROWN.change(leaves=RETIRED), size=50)
    yield conflict("a history that conflicts in its second step", longer(GROWN), honest, fork)
    elsewhere = Council.of(founders(4), rules=4)
    yield conflict("the history of another network", FOUR, GROWN, elsewhere.after(elsewhere.change(joins=NEW)))
