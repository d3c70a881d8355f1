"""Cases that get past the signatures: odd statements, manifests and checkpoints, signed anew by a made-up council.

The history and the proofs of a real council are altered here too. A case has its own `texts`, each character a byte.
"""

import base64
import hashlib
import json
import pathlib
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from random import Random

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

Alter = Callable[[bytes, Random], bytes]

COUNCIL = json.loads((pathlib.Path(__file__).parent / "changed-council.json").read_bytes())
ORIGIN = "log.example/signed"
FILE = b"a photo\n"
PAYLOAD_TYPE = "application/vnd.in-toto+json"
NOW = 1_800_000_000
TIMES = (0, 1, NOW - 31, NOW, NOW, NOW + 1, NOW + 7, 253402207200, 2**63 - 1)
NAMES = (None, "", "a.jpg", "b.jpg", "sub/a.jpg", "A.jpg", "\u00e9.jpg", "e\u0301.jpg", "sub\\a.jpg", "../a.jpg")
CLAIMS = (
    '"n":1e999',
    '"n":-0.5',
    '"n":' + "9" * 5000,
    '"t":"\\ud800"',
    '"\\udc00":1',
    '"t":"\\ud83d\\ude00"',
    '"t":"\u2028\u202e"',
    '"__proto__":{"a":null}',
    '"a":[{"a":1}]',
    '"a":"}\\",["',
    '"attestor":7',
)
ANNOTATIONS: tuple[object, ...] = (
    None,
    {"salt": "00"},
    {"salt": 1},
    {"exclude": ["*.tmp", "/a/?"]},
    {"exclude": ["**"]},
    {"exclude": {}},
)


def sha256(data: bytes) -> bytes:
    return hashlib.sha256(data).digest()


def b64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def compact(value: object) -> str:
    return json.dumps(value, separators=(",", ":"))


class Signer:
    def __init__(self, name: str, kind: int, number: int = 0) -> None:
        self.name = name
        self.secret = Ed25519PrivateKey.from_private_bytes(sha256(b"%d %d" % (kind, number)))
        self.public = self.secret.public_key().public_bytes_raw()
        self.id = self.id_for(bytes([kind]))
        self.vkey = f"{name}+{self.id.hex()}+{b64(bytes([kind]) + self.public)}"

    def id_for(self, kind: bytes) -> bytes:
        return sha256(self.name.encode() + b"\n" + kind + self.public)[:4]

    def line(self, start: bytes, message: str) -> str:
        return f"\u2014 {self.name} {b64(start + self.secret.sign(message.encode()))}\n"

    def cosign(self, text: str, time: int, is_plain: bool = False) -> str:
        key_id = self.id_for(b"\xffjurat/v1/plain-cosignature") if is_plain else self.id
        return self.line(key_id + time.to_bytes(8, "big"), f"cosignature/v1\ntime {time}\n{text}")


DESK = Signer("paper.example/desk", 1, 100)
PINS = (DESK, Signer("the-same-key", 1, 100), Signer(DESK.name, 1, 101))
LOGS = [Signer(ORIGIN, 1, number) for number in range(7)]
MEMBERS = [Signer(f"{ORIGIN}/m{number}", 4, number) for number in range(7)]
OUTSIDE = Signer("witness.example", 4, 100)


@dataclass
class Case:
    texts: dict[str, bytes]
    name: str = "a.jpg"
    options: dict[str, str] = field(default_factory=dict)


def statement(subjects: object, predicate_type: str, predicate: str) -> bytes:
    head = compact({"_type": "https://in-toto.io/Statement/v1", "subject": subjects, "predicateType": predicate_type})
    return f'{head[:-1]},"predicate":{{{predicate}}}}}'.encode()


def odd_statement(dice: Random, alter: Alter, annotations: object = None) -> bytes:
    subjects = [
        {"digest": {"sha256": sha256(FILE).hex()}, "annotations": annotations, "x": DESK.id.hex()}
        | ({} if name is None else {"name": name})
        for name in dice.sample(NAMES, dice.randint(1, 3))
    ]
    escaped = "".join(f"\\u{ord(character):04x}" for character in DESK.vkey)
    named = dice.choice(([], [f'"attestor":"{DESK.vkey}"'], [f'"attestor" : "{escaped}"']))
    written = statement(subjects, "urn:example:claim", ",".join(named + dice.sample(CLAIMS, dice.randrange(3))))
    return alter(written, dice) if dice.random() < 0.5 else written


def logged(payload: bytes, dice: Random) -> dict[str, bytes]:
    """The receipt and policy of a log with one entry, whose signers have odd clocks and habits."""
    signature = DESK.secret.sign(f"DSSEv1 {len(PAYLOAD_TYPE)} {PAYLOAD_TYPE} {len(payload)} ".encode() + payload)
    signatures = [{"keyid": DESK.vkey, "sig": b64(signature)}]
    envelope = {"payload": b64(payload), "payloadType": PAYLOAD_TYPE, "signatures": signatures}
    if dice.random() < 0.03:
        envelope = json.loads(compact(envelope)) | {dice.choice(list(envelope)): dice.choice((7, {}, None, [None]))}
    name, kind = (bytes([len(text)]) + text.encode() for text in (DESK.name, PAYLOAD_TYPE))
    root = sha256(b"\0\1\1" + name + b"\1" + DESK.public + signature + kind + payload)

    size, quorum = dice.choice(((1, 1), (4, 3), (4, 3), (7, 5)))
    receipt = f"c2sp.org/tlog-proof@v1\nextra {b64(compact(envelope).encode())}\nindex 0\n\n{note(root, size, dice)}"
    policy = [
        *(f"log {log.vkey}" for log in LOGS[: dice.choice((1, size, size))]),
        *(f"witness {witness.name} {witness.vkey}" for witness in (*MEMBERS[:size], OUTSIDE)),
        f"group council {quorum} {' '.join(member.name for member in MEMBERS[:size])}",
        f"group both all council {OUTSIDE.name}",
        f"quorum {dice.choices(('council', 'both', OUTSIDE.name), (5, 4, 1))[0]}\n",
    ]
    return {"file": FILE, "receipt": receipt.encode(), "policy": "\n".join(policy).encode()}


def note(root: bytes, size: int, dice: Random) -> str:
    plain = f"{ORIGIN}\n1\n{b64(root)}\n"
    text = plain + ("" if dice.random() < 0.1 else f"jurat.batch 0 1 {NOW}000\njurat.registry {b64(bytes(32))}\n")
    lines = [LOGS[0].line(LOGS[0].id, text)]
    for signer in (*MEMBERS[:size], OUTSIDE):
        for _ in range(dice.choices((0, 1, 2), (1, 16, 3))[0]):
            is_plain = dice.random() < (0.6 if signer is OUTSIDE else 0.05)
            is_mistaken = dice.random() < 0.01
            lines.append(signer.cosign(plain if is_plain != is_mistaken else text, dice.choice(TIMES), is_plain))
    dice.shuffle(lines)
    return f"{text}\n{''.join(lines)}"


def demanding(texts: dict[str, bytes], dice: Random) -> Case:
    options = {"attestor": dice.choice(PINS).vkey, "type": dice.choice(("urn:example:claim", "urn:example:other"))}
    chosen = {name: value for name, value in options.items() if dice.random() < 0.2}
    return Case(texts, dice.choice(("a.jpg", "e\u0301.jpg")), chosen)


def statement_case(dice: Random, alter: Alter) -> Case:
    return demanding(logged(odd_statement(dice, alter), dice), dice)


def manifest_case(dice: Random, alter: Alter) -> Case:
    manifest = odd_statement(dice, alter, dice.choices(ANNOTATIONS, (3, 3, 1, 6, 1, 1))[0])
    kind = "urn:jurat:manifest:v1" if dice.random() < 0.9 else "urn:example:claim"
    texts = logged(statement([{"digest": {"sha256": sha256(manifest).hex()}}], kind, ""), dice)
    saved = dice.choices((manifest, b"\xef\xbb\xbf" + manifest + b"\r\n", b" " + manifest), (16, 3, 1))[0]
    return demanding(texts | {"manifest": saved}, dice)


def history_case(dice: Random, alter: Alter) -> Case:
    epochs = [dict(epoch) for epoch in COUNCIL[dice.choices(("history", "conflicting"), (7, 1))[0]]["epochs"]]
    epochs = epochs[: dice.randrange(5)]
    if epochs and dice.random() < 0.4:
        epoch = dice.choice(epochs)
        epoch["step"] = b64(alter(base64.b64decode(epoch["step"]), dice))
    history = compact(COUNCIL["history"] | {"epochs": epochs}).encode()

    file, receipt = dice.choice(list(COUNCIL["receipts"].items()))
    texts = {"file": file.encode(), "receipt": receipt.encode(), "council": history}
    for kind in ("receipt", "council"):
        texts[kind] = alter(texts[kind], dice) if dice.random() < 0.2 else texts[kind]
    return Case(texts)


def proof_case(dice: Random, alter: Alter) -> Case:
    file, proof = dice.choice(list(COUNCIL["proofs"].items()))
    other = dice.choices((file, *COUNCIL["proofs"]), (10, *(1 for _ in COUNCIL["proofs"])))[0]
    proof = proof.replace(sha256(file.encode()).hex(), sha256(other.encode()).hex())
    if dice.random() < 0.2:
        key = sha256(b"\x13" + sha256(file.encode()))
        proof = proof.replace("\npresent", f"\nabsent leaf {key.hex()}")

    head, gap, rest = proof.encode().partition(b"\n\n")
    head = alter(head, dice) if dice.random() < 0.6 else head
    return Case({"file": other.encode(), "proof": head + gap + rest, "council": compact(COUNCIL["history"]).encode()})


def comparable(verdict: dict[str, object]) -> dict[str, object]:
    """All fields but paths, and reasons, which are for people."""
    skipped = ("file", "path", "receipt", "reason", "outcome_reason", "decisive")
    return {name: value for name, value in verdict.items() if name not in skipped}


def judge(jurat: str, case: Case) -> dict[str, object]:
    options = case.options | {kind: kind for kind in case.texts if kind != "file"}
    command = [jurat, "verify", case.name, "--json", *(f"--{name}={value}" for name, value in options.items())]
    with tempfile.TemporaryDirectory() as directory:
        for kind, data in case.texts.items():
            pathlib.Path(directory, case.name if kind == "file" else kind).write_bytes(data)
        done = subprocess.run(command, cwd=directory, capture_output=True, check=False)
    if not done.stdout:
        raise SystemExit(f"no verdict: {done}")

    verdict = json.loads(done.stdout, object_hook=comparable)
    # The packages only check a proof, and leave its meaning to the caller.
    if "proof_valid" in verdict:
        verdict["valid"] = verdict.pop("proof_valid")
        verdict.pop("outcome", None)
    texts = {kind: data.decode("latin-1") for kind, data in case.texts.items()}
    return {
        "texts": texts,
        "name": case.name,
        **case.options,
        "verdict": verdict,
    }


def judged_cases(jurat: str, count: int, dice: Random, alter: Alter) -> Iterator[dict[str, object]]:
    for make in dice.choices((statement_case, manifest_case, history_case, proof_case), (5, 2, 2, 1), k=count):
        yield judge(jurat, make(dice, alter))
