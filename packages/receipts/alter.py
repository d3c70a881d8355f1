#!/usr/bin/env python3
"""Alters receipts, policies and files in thousands of ways, and writes down what `jurat verify` says of each.

    alter.py JURAT OUTPUT [--count N] [--signed N] [--seed N]

The packages in other languages have to reach the same verdicts. `sources.json` holds what is altered. A case names
its sources and lists the edits: position, length of what is replaced, and the replacement, each character a byte.
`signed.py` adds cases that are signed anew.
"""

import argparse
import base64
import bisect
import json
import pathlib
import random
import subprocess
import tempfile

import signed

HERE = pathlib.Path(__file__).parent
# Which policy belongs to a receipt.
POLICY_OF = {name: name for name in ("example", "post-quantum", "recent", "lone-member", "last-date")}
PRINTABLE = bytes(range(32, 127)) + b"\n\t\r"


def common(one, other):
    """How many bytes two texts have in common at the beginning."""
    return bisect.bisect(range(1, min(len(one), len(other)) + 1), 0, key=lambda end: one[:end] != other[:end])


def edit(before, after):
    """The one edit that makes `after` of `before`."""
    start = common(before, after)
    end = common(before[start:][::-1], after[start:][::-1])
    return [start, len(before) - start - end, after[start : len(after) - end].decode("latin-1")]


def alter_bytes(data, dice, _):
    """One to three bytes changed, added or taken out."""
    data = bytearray(data)
    for _ in range(dice.choice((1, 1, 1, 2, 3))):
        at = dice.randrange(len(data))
        match dice.randrange(5):
            case 0:
                data[at] ^= 1 << dice.randrange(8)
            case 1:
                data[at] = dice.choice(PRINTABLE)
            case 2:
                data.insert(at, dice.choice(PRINTABLE))
            case 3 if len(data) > 1:
                del data[at]
            case _:
                data[at] = dice.choice(data)
    return bytes(data)


def alter_lines(data, dice, other):
    """Lines taken out, repeated, exchanged, cut, or taken from another file of the kind."""
    lines = data.splitlines(keepends=True)
    at = dice.randrange(len(lines))
    match dice.randrange(7):
        case 0:
            del lines[at]
        case 1:
            lines.insert(dice.randrange(len(lines) + 1), lines[at])
        case 2:
            to = dice.randrange(len(lines))
            lines[at], lines[to] = lines[to], lines[at]
        case 3:
            lines = lines[:at]
        case 4:
            lines[at] = dice.choice(other.splitlines(keepends=True))
        case 5:
            lines.insert(at, dice.choice((b"\n", b" \n", b"# a remark\n", b"jurat.batch 0 1 2\n", b"an extension\n")))
        case _:
            lines = lines[:at] + other.splitlines(keepends=True)[at:]
    return b"".join(lines)


def alter_line_ends(data, dice, _):
    """What editors, mail and Git do to a text."""
    return dice.choice(
        (
            lambda: data.replace(b"\n", b"\r\n"),
            lambda: data + b"\n",
            lambda: data + b"\r\n",
            lambda: data.replace(b"\n", b"\r\n") + b"\r\n",
            lambda: b"\xef\xbb\xbf" + data,
            lambda: b"\xef\xbb\xbf" + data.replace(b"\n", b"\r\n"),
            lambda: data.removesuffix(b"\n"),
            lambda: data.replace(b"\n", b"\r\n", dice.randrange(1, 12)),
            lambda: data + b"\n\n",
            lambda: data.replace(b"\n", b"\r"),
            lambda: b"\n" + data,
            lambda: data.decode("utf-8").encode("utf-16"),
        )
    )()


def alter_numbers(data, dice, _):
    """A number replaced by another, such as the index, the size, a time or a threshold."""
    words = data.split(b" ")
    lines = [at for at, word in enumerate(words) if word.split(b"\n")[0].isdigit()]
    if not lines:
        return alter_bytes(data, dice, _)
    at = dice.choice(lines)
    number, *rest = words[at].split(b"\n")
    near = max(0, int(number) + dice.choice((-2, -1, 1, 2)))
    other = dice.choice((near, near, 0, 1, 2**53, 2**63 - 2, 2**63 - 1, 2**63, 2**64 - 1, 2**64))
    words[at] = b"\n".join((dice.choice((b"%d", b"%d", b"%d", b"0%d", b"+%d", b"-%d")) % other, *rest))
    return b" ".join(words)


def alter_envelope(data, dice, _):
    """Bytes within the attestation, whose base64 is right again."""
    lines = data.split(b"\n")
    envelope = base64.b64decode(lines[1].removeprefix(b"extra "))
    lines[1] = b"extra " + base64.b64encode(alter_bytes(envelope, dice, None))
    return b"\n".join(lines)


# Marks in the statement before which something is written, and what.
STATEMENT_CHANGES = (
    (b'"predicateType"', (b'"Subject":[],', b'"sub_ject":1,', b'"x":{"a":1,"a":2},', b'"x":"\\ud800",', b'"\\ud800":1,')),
    (b'"predicateType"', (b'"predicate":{},', b'"predicate":[],', b'"predicate":null,', b'"predicate":{"a":1e999},')),
    (b'"predicateType"', (b'"x":' + b"[" * 62 + b"]" * 62 + b",", b'"x":' + b"[" * 64 + b"]" * 64 + b",")),
    (b'"predicateType"', (b'"x":NaN,', b'"x":01,', b'"x":-0.0E+1,', b'"x":1.,', b'"x":"\t",', b'"x":\x0c1,', b"\n\t \r", b",")),
    (b'"digest"', (b'"Digest":{},', b'"name":"other",', b'"x":1,', '"di\u0261est":1,'.encode(), b'"DIGEST_":1,')),
    (b'"sha256"', (b'"sha512":"00",', b'"sha512":"",', b'"sha512":1,', b'"SHA256":"x",', b'"sha256":"00",')),
    (b'"attestor"', (b'"attestor":"x",', b'"attestor":null,', b'"Attestor":"x",', '"atte\u017ftor":"x",'.encode(), b'"x":true,')),
)


# Payload types that the log takes or refuses.
PAYLOAD_TYPES = ("application/vnd.in-toto.x+json", "application/vnd.in-toto.+json", "application/json", 'a"\\', "", "x" * 256)


def alter_payload(statement: bytes, dice: random.Random) -> bytes:
    """A member added to a statement, or bytes changed in anything."""
    mark, changes = dice.choice(STATEMENT_CHANGES)
    if mark in statement and dice.random() < 0.5:
        return statement.replace(mark, dice.choice(changes) + mark, 1)
    return alter_bytes(statement, dice, None)


def alter_statement(data, dice, _):
    """The signed statement, whose envelope is right again."""
    lines = data.split(b"\n")
    envelope = json.loads(base64.b64decode(lines[1].removeprefix(b"extra ")))
    statement = alter_payload(base64.b64decode(envelope["payload"]), dice)
    envelope["payload"] = base64.b64encode(statement).decode()
    if dice.random() < 0.1:
        envelope["payloadType"] = dice.choice(PAYLOAD_TYPES)
    written = json.dumps(envelope, separators=(",", ":"), ensure_ascii=False).encode()
    lines[1] = b"extra " + base64.b64encode(written)
    return b"\n".join(lines)


def alter_signatures(data, dice, _):
    """Signature lines left out, shuffled, repeated, or by somebody whom the policy does not know."""
    head, separator, lines = data.rpartition(b"\n\n")
    lines = lines.splitlines(keepends=True)
    kept = dice.sample(lines, dice.randrange(len(lines) + 1))
    if dice.random() < 0.3:
        stranger = base64.b64encode(dice.randbytes(dice.choice((4, 5, 68, 76)))).decode()
        kept.insert(dice.randrange(len(kept) + 1), f"\u2014 {dice.choice(('stranger', 'a+b', 'a/b'))} {stranger}\n".encode())
    if kept and dice.random() < 0.3:
        kept.append(dice.choice(kept))
    return head + separator + b"".join(kept)


RECEIPT_CHANGES = (
    (alter_bytes, 30),
    (alter_lines, 15),
    (alter_line_ends, 5),
    (alter_numbers, 10),
    (alter_envelope, 10),
    (alter_statement, 15),
    (alter_signatures, 15),
)
POLICY_CHANGES = ((alter_bytes, 40), (alter_lines, 40), (alter_line_ends, 10), (alter_numbers, 20))


def make_cases(sources, count, dice):
    """Cases without verdicts. One in ten has an altered policy, which takes a run of the program each."""
    cases = []
    names = list(sources["receipts"])
    for name in names:
        for policy in sources["policies"]:
            cases.append({"file": name, "receipt": name, "policy": policy, "edits": {}})
    while len(cases) < count:
        name = dice.choice(names)
        case = {"file": name, "receipt": name, "policy": POLICY_OF.get(name, "council"), "edits": {}}
        if dice.random() < 0.02:
            case["file"] = dice.choice(names)
        kind, changes = ("policy", POLICY_CHANGES) if dice.random() < 0.1 else ("receipt", RECEIPT_CHANGES)
        texts = sources["receipts" if kind == "receipt" else "policies"]
        before, other = texts[case[kind]].encode(), dice.choice(list(texts.values())).encode()
        alter = dice.choices([change for change, _ in changes], [weight for _, weight in changes])[0]
        after = alter(before, dice, other)
        if after != before:
            case["edits"] = {kind: [edit(before, after)]}
            cases.append(case)
    return cases


def content(sources, case, kind):
    """What a case has as its file, receipt or policy."""
    data = sources["policies" if kind == "policy" else f"{kind}s"][case[kind]].encode()
    for at, length, replacement in case["edits"].get(kind, []):
        data = data[:at] + replacement.encode("latin-1") + data[at + length :]
    return data


def add_verdicts(jurat, sources, cases):
    """Runs the program, once for all cases with the same policy."""
    by_policy = {}
    for case in cases:
        by_policy.setdefault(content(sources, case, "policy"), []).append(case)
    with tempfile.TemporaryDirectory() as directory:
        directory = pathlib.Path(directory)
        for policy, group in by_policy.items():
            (directory / "policy").write_bytes(policy)
            # Each case has its own folder, because the program would also try the receipts of its neighbours.
            names = [f"{number}/file" for number in range(len(group))]
            for name, case in zip(names, group):
                (directory / name).parent.mkdir(exist_ok=True)
                (directory / name).write_bytes(content(sources, case, "file"))
                (directory / f"{name}.jurat").write_bytes(content(sources, case, "receipt"))
            command = [jurat, "verify", *names, "--policy", "policy", "--json"]
            done = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
            lines = [json.loads(line) for line in done.stdout.splitlines()]
            if [line.get("file") for line in lines] != names:
                raise SystemExit(f"{len(names)} files, {len(lines)} verdicts, code {done.returncode}: {done.stderr}")
            for case, line in zip(group, lines):
                case.update(name=line["file"], verdict=signed.comparable(line))


def main():
    arguments = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    arguments.add_argument("jurat", type=lambda path: str(pathlib.Path(path).absolute()))
    arguments.add_argument("output", type=pathlib.Path)
    arguments.add_argument("--count", type=int, default=5200)
    arguments.add_argument("--signed", type=int, default=1000)
    arguments.add_argument("--seed", type=int, default=1)
    arguments = arguments.parse_args()
    sources = json.loads((HERE / "sources.json").read_text(encoding="utf-8"))
    cases = make_cases(sources, arguments.count, random.Random(arguments.seed))
    add_verdicts(arguments.jurat, sources, cases)
    cases += signed.judged_cases(arguments.jurat, arguments.signed, random.Random(arguments.seed), alter_payload)
    lines = ",\n".join(json.dumps(case) for case in cases)
    arguments.output.write_text(f"[\n{lines}\n]\n", encoding="utf-8")
    print(f"{len(cases)} cases, of which {sum(not case['verdict']['failed'] for case in cases)} hold")


if __name__ == "__main__":
    main()
