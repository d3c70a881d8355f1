"""Secret keys and tokens inside other text, by the rules of `jurat attest`. Naming a kind of key doesn't count."""

import base64
import re
from collections.abc import Iterator

# Number of characters after a mark that are examined.
WINDOW = 400
# Minimum length of a key in base64, and of a token after its prefix, in characters.
KEY_LENGTH = 40
TOKEN_LENGTH = 20

OWN = re.compile(r'(PRIVATE\+KEY|JURAT\+SEED|JURAT\+SEALED)\+[^ \n"]{40}')
# The ends of the first lines of armoured keys: PEM and OpenSSH, OpenPGP, minisign and signify, PuTTY.
ARMOUR = re.compile(r"PRIVATE KEY( BLOCK)?-----| secret key|Private-Lines:")
# The starts of secrets that are one word: age, PKCS#8 and OpenSSH without armour, GitHub, GitLab, PyPI.
PREFIX = re.compile(
    r"(?<![A-Za-z0-9+/])(AGE-SECRET-KEY-|MC4CAQAwBQYDK2V|b3BlbnNzaC1rZXktdj|ghp_|ghs_|github_pat_|glpat-|pypi-AgE)"
)
# 60 characters from `-----BEGIN` or `PRIVATE+KEY+` in base64, in which jobs often store key files.
ENCODED = re.compile(r"LS0tLS1CRUdJT[A-Za-z0-9+/]{47}|UFJJVkFURStLRVkr[A-Za-z0-9+/]{44}")
DECODED = re.compile(rb"^PRIVATE\+KEY\+|PRIVATE KEY-----")


def contains_secret(text: str) -> bool:
    """The text may be JSON, as `json.dumps` writes it."""
    text = re.sub(r"\\[nrt]", "\n", text)
    tokens = (re.split(r"[^A-Za-z0-9+/_-]", rest)[0] for rest in _after(PREFIX, text))
    return (
        OWN.search(text) is not None
        or any(map(_starts_with_key, _after(ARMOUR, text)))
        or any(_looks_random(token, TOKEN_LENGTH) for token in tokens)
        or any(DECODED.search(base64.b64decode(start)) for start in ENCODED.findall(text))
    )


def _after(marks: re.Pattern[str], text: str) -> Iterator[str]:
    return (text[mark.end() : mark.end() + WINDOW] for mark in marks.finditer(text))


def _starts_with_key(body: str) -> bool:
    if re.match(r"\s*(Proc-Type|Version|Comment):", body):
        return True
    word = re.search(r"[A-Za-z0-9+/]{3,}", body)
    return word is not None and _looks_random(word[0], KEY_LENGTH)


def _looks_random(word: str, length: int) -> bool:
    return len(word) >= length and word != word.lower()
