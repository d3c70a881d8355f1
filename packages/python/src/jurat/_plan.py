"""The statement to sign for a file, given what its author has said before, and what becomes of it in the log."""

import functools
import warnings
from collections.abc import Sequence
from dataclasses import dataclass

from ._anchor import began_without_free_text
from ._candidate import Candidate
from ._claim import Checker
from ._content import digest
from ._correction import (
    Notice,
    inherit,
    is_known_caption,
    not_checked,
    not_enrolled,
    pasts_of,
    refuse_gap,
    refuse_gaps,
    refuse_revival,
    refuse_withdrawn_manifests,
    unreached,
)
from ._desk import Desk, Past, needs_of_writer
from ._evidence import Need
from ._file_name import digest_of, is_renamed, name_hash_in
from ._intent import Intent
from ._known import Known
from ._lookup import NO_SUBJECT
from ._manifest import MANIFEST_TYPE
from ._nature import PLAIN_TYPE
from ._revision import Draft, Reviser, pasts_of_originals, without_other_photos, without_withdrawn_corrections
from ._source import Refusal
from ._submission import Confirmation, Submission, submit
from ._text import Failure
from ._undecided import lasting_doubt, refuse_undecided, undecided_against
from ._withdrawal import WITHDRAWAL_TYPE
from ._withdrawn_files import refuse_listed
from ._writer import Status, payload_of, sign, sign_statement
from ._writer_nodes import WriterNodes

# The title of the refusal by which a log takes only digests from a key.
NO_FREE_TEXT = "no free text"

STATUS_WARNINGS: dict[Status, str] = {
    "withdrawn": "was withdrawn; to vouch for the file again, give vouch_again=True",
    "corrected": (
        "was logged before, and the file got another caption since; to go back, withdraw that one or use other words"
    ),
    "unknown": "is logged, but the node doesn't prove that it was neither withdrawn nor corrected",
}


@dataclass(kw_only=True)
class Plan:
    candidate: Candidate
    sha256: str
    """The digest that the receipt is about."""
    submission: Submission
    notices: tuple[Notice, ...] = ()
    has_only_name_hash: bool = False
    """Whether a log without free text would take the statement but for the hash of a name."""
    desk: Desk | None = None
    """Set if the statement may be a repeated one, whose status the log has to tell."""
    status: Status | None = None


def needs_of_plan(candidate: Candidate, intent: Intent) -> list[Need]:
    """The evidence with which `plan_for` begins. Only a public statement names its digest."""
    if candidate.record:
        return []
    if candidate.manifests:
        # If they are withdrawn, the file's digest stays out of the log.
        digests = [sha256 for sha256, _ in candidate.manifests]
    elif candidate.manifest:
        digests = [] if intent.vouch_again else [candidate.sha256 if candidate.is_published else NO_SUBJECT]
    else:
        digests = list(map(digest_of, candidate.subjects)) if _vouches(intent) else []
    return needs_of_writer(intent.key.vkey, digests)


def _vouches(intent: Intent) -> bool:
    return "finding" not in intent.words and intent.type not in (MANIFEST_TYPE, WITHDRAWAL_TYPE)


def plan_for(candidate: Candidate, intent: Intent, nodes: WriterNodes, *, stacklevel: int) -> Plan:
    """Raises `Failure` if the file must not be signed. Warns before anything is logged."""
    key, sha256 = intent.key, candidate.sha256
    if candidate.record:
        return Plan(candidate=candidate, sha256=sha256, submission=intent.sign_record(sha256))

    desk = Desk(key.vkey, nodes)
    refuse_withdrawn_manifests(candidate.manifests, desk)
    plan, doubt = (
        (_private_plan(candidate, intent, desk), None) if candidate.manifest else _public_plan(candidate, intent, desk)
    )
    for message in (*(notice.message for notice in plan.notices), *filter(None, [doubt])):
        warnings.warn(message, stacklevel=stacklevel)
    return plan


def _private_plan(candidate: Candidate, intent: Intent, desk: Desk) -> Plan:
    # The log has the digest of a file with a public receipt already.
    if candidate.is_published and not intent.vouch_again:
        [past] = pasts_of(candidate.subjects, {}, desk, vouch_again=False)
        refuse_revival([past], [], desk)
        refuse_gap(past)
    unchecked = [] if candidate.is_published or intent.vouch_again else refuse_listed(candidate.sha256, desk)
    sha256 = digest(candidate.manifest or b"")
    submission = sign(sha256, None, intent.key, MANIFEST_TYPE, {})
    notices = (*candidate.notices, *unchecked)
    # The salt makes the statement a new one.
    return Plan(candidate=candidate, sha256=sha256, submission=submission, notices=notices, status="stands")


def _public_plan(candidate: Candidate, intent: Intent, desk: Desk) -> tuple[Plan, str | None]:
    """Also returns a doubt about the caption that repeating the statement doesn't settle."""
    key, type, words, photo = intent.key, intent.type, intent.words, intent.photo
    routine, vouch_again = intent.routine, intent.vouch_again
    sha256, subjects, notices = candidate.sha256, list(candidate.subjects), list(candidate.notices)
    given = subjects[0]
    known: dict[str, Past] = {}
    look_up = functools.partial(pasts_of, known=known, desk=desk, vouch_again=vouch_again)
    vouches = _vouches(intent)
    [past] = look_up([given]) if vouches else [Past()]

    if type == PLAIN_TYPE and words.keys() == {"caption"}:
        notices += not_enrolled(past)
        if photo:
            notices += unreached(subjects, past, desk)
        else:
            subjects, of_sizes = inherit(given, past, desk)
            notices += of_sizes
        # A routine run corrects nothing with such a caption, so no size misses a correction.
        if routine and is_known_caption(words["caption"], past):
            notices = [notice for notice in notices if notice.kind != "sizes-left-out"]

    of_files = without_other_photos(subjects, look_up(subjects)) if vouches else []
    of_originals = pasts_of_originals(of_files, known, desk) if "caption" in words else []
    own = [each for each in subjects if digest_of(each) == sha256 and not is_renamed(given, [each])]
    wanted = subjects if photo else own
    reviser = Reviser(
        desk=desk,
        pasts=without_withdrawn_corrections(words.get("caption"), of_files + of_originals, desk),
        is_routine=routine,
        vouches_again=vouch_again,
        naming="none" if candidate.is_nameless else intent.naming,
        payload_of=lambda draft: payload_of(draft.subjects, key, type, draft.predicate),
    )
    subjects = reviser.as_logged(Draft(subjects, words)).subjects

    undecided: list[Known] = []
    if type == PLAIN_TYPE and words.keys() <= {"caption"}:
        if routine:
            undecided = undecided_against(Draft(subjects, words), of_files, of_originals, desk)
        if undecided and desk.has_logged(payload_of(subjects, key, type, words), of_files):
            undecided = []
        (subjects, words), of_caption = reviser.revise(Draft(subjects, words), wanted)
        notices += of_caption
        # A repeated statement may have further sizes.
        look_up(subjects)

    # A repeated statement changes nothing, and its status says what became of it.
    payload = payload_of(subjects, key, type, words)
    is_repeated = desk.has_logged(payload, of_files)
    pasts = list(known.values())
    if vouches and not vouch_again:
        if routine or not is_repeated:
            refuse_revival(pasts, [known.get(digest_of(subjects[0]), past), *of_originals], desk)
        if not is_repeated:
            refuse_gaps(pasts, candidate.payloads, payload)
    refuse_undecided(undecided)
    notices = not_checked(pasts + of_originals) + notices

    plan = Plan(
        candidate=candidate,
        sha256=sha256,
        submission=sign_statement(payload, key),
        notices=tuple(notices),
        has_only_name_hash=not photo and not words and name_hash_in(subjects[0].get("annotations")) is not None,
        desk=desk,
    )
    return plan, lasting_doubt(words.get("caption"), of_files[0], desk) if is_repeated else None


def carry_out(plans: Sequence[Plan], intent: Intent, nodes: WriterNodes) -> None:
    """Submits the statements, and sets the status of those that are logged."""
    submit([plan.submission for plan in plans], nodes)

    # A liar would get a statement that binds no name, and could log the refused one after the other is withdrawn.
    if began_without_free_text(nodes.anchor):
        refused = [plan for plan in plans if plan.has_only_name_hash and _has_free_text(plan.submission)]
        for plan in refused:
            plan.submission = sign(plan.sha256, None, intent.key, intent.type, {})
        submit([plan.submission for plan in refused], nodes)

    logged = [(plan, plan.desk, plan.submission.id) for plan in plans if plan.desk and plan.submission.confirmation]
    nodes.prefetch(needs_of_writer(intent.key.vkey, (each for plan, _, id in logged for each in (plan.sha256, id))))
    is_down = False
    for plan, desk, id in logged:
        plan.status = "unknown" if is_down else _status_of(plan.submission.confirmed(), plan.sha256, id, desk)
        is_down = plan.status == "unknown" and nodes.is_down


def _has_free_text(submission: Submission) -> bool:
    failure = None if submission.confirmation else submission.failure
    return isinstance(failure, Refusal) and failure.title == NO_FREE_TEXT


def warn_of_status(plan: Plan, *, stacklevel: int) -> None:
    if plan.status and plan.status != "stands":
        index = plan.submission.confirmed().index
        warnings.warn(f"the statement in entry {index} {STATUS_WARNINGS[plan.status]}", stacklevel=stacklevel + 1)


def _status_of(logged: Confirmation, sha256: str, id: str, desk: Desk) -> Status:
    """The log answers a repeated statement with its first receipt, whatever has happened since."""
    try:
        # Two proofs settle the usual case, in which the statement is the file's newest entry.
        index = logged.index
        earlier = desk.entries_before(sha256, id, index)
        if desk.entries_about(id, index) == 0 and desk.entries_about(sha256, index) == earlier + 1:
            return "stands"
    except Failure:
        return "unknown"

    held = Checker(desk.nodes.anchor).file(lambda: sha256, None, logged.receipt)
    past = desk.glimpse_of(sha256, [held]).found
    conclusion = past.conclusion
    own = next((each for each in conclusion.statements if each.id == id), None) if conclusion else None
    if not conclusion or not own:
        return "unknown"
    if own.withdrawn != "no":
        return "withdrawn"

    current = desk.current(past)
    if own.is_plain and current and current.index > own.index and current.said.caption != own.said.caption:
        return "corrected"
    return "stands" if not own.claim.verdict.failed and conclusion.judgement.doubt != "incomplete" else "unknown"
