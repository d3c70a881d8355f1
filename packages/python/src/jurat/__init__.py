"""Attests files in a Jurat log, finds attestations with proof, and verifies receipts offline."""

from ._account import Account, Author, DatedBy, Logged, Retraction, Said, Size, WitnessDate
from ._anchor import Anchor, read_anchor, require_witnesses, update_anchor
from ._attest import attest
from ._attest_many import LoggedItem, NotAllLogged, UnloggedItem, attest_many
from ._client import Found, StillTrusted, federation_of, find, withdraw, withdraw_all
from ._content import Digest
from ._correction import Notice
from ._event import AuditEvent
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
from ._trusted_many import NotAllTrusted, UntrustedFile, trusted_many
from ._verdict import Cosignature, Judgement, Verdict, Withdrawal
from ._verify import Evidence, Ruling, judge, verify
from ._writer import Attested, Status

__all__ = [
    "Account",
    "Anchor",
    "Attested",
    "AuditEvent",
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
    "LoggedItem",
    "Manifest",
    "Memory",
    "NotAllLogged",
    "NotAllTrusted",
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
    "UnloggedItem",
    "UntrustedFile",
    "Verdict",
    "Voucher",
    "Withdrawal",
    "WitnessDate",
    "attest",
    "attest_many",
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
    "trusted_many",
    "update_anchor",
    "verify",
    "verify_proof",
    "with_memory",
    "withdraw",
    "withdraw_all",
    "withdrawn_receipts",
]
