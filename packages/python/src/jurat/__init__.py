"""Attests files in a Jurat log, finds attestations with proof, and verifies receipts offline."""

from ._account import Account, Author, DatedBy, Logged, Retraction, Said, Size, WitnessDate
from ._anchor import Anchor, read_anchor, require_witnesses, update_anchor
from ._attest import attest
from ._client import Found, StillTrusted, federation_of, find, withdraw, withdraw_all
from ._content import Digest
from ._correction import Notice
from ._federation import fetch_federation
from ._identity import Federation, Standing, Voucher, fingerprint
from ._key import Key, generate_key, read_key
from ._manifest import Manifest
from ._memory import Memory, with_memory
from ._outcome import Doubt, Outcome, Question
from ._photo import Photo, Rendition
from ._place import save_receipt, withdrawn_receipts
from ._proof import ProofVerdict, verify_proof
from ._redaction import Redacted
from ._text import Failure
from ._trusted import NotTrusted, Statement, trusted
from ._verdict import Cosignature, Judgement, Verdict, Withdrawal
from ._verify import Evidence, Ruling, judge, verify
from ._writer import Attested, Status

__all__ = [
    "Account",
    "Anchor",
    "Attested",
    "Author",
    "Cosignature",
    "DatedBy",
    "Digest",
    "Doubt",
    "Evidence",
    "Failure",
    "Federation",
    "Found",
    "Judgement",
    "Key",
    "Logged",
    "Manifest",
    "Memory",
    "NotTrusted",
    "Notice",
    "Outcome",
    "Photo",
    "ProofVerdict",
    "Question",
    "Redacted",
    "Rendition",
    "Retraction",
    "Ruling",
    "Said",
    "Size",
    "Standing",
    "Statement",
    "Status",
    "StillTrusted",
    "Verdict",
    "Voucher",
    "Withdrawal",
    "WitnessDate",
    "attest",
    "federation_of",
    "fetch_federation",
    "find",
    "fingerprint",
    "generate_key",
    "judge",
    "read_anchor",
    "read_key",
    "require_witnesses",
    "save_receipt",
    "trusted",
    "update_anchor",
    "verify",
    "verify_proof",
    "with_memory",
    "withdraw",
    "withdraw_all",
    "withdrawn_receipts",
]
