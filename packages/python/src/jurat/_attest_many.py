"""Attesting many files or events in batches."""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Generic, TypeVar

from ._anchor import Anchor, read_anchor
from ._batches import MAX_BATCH_ITEMS, MAX_FAILED_ITEMS, bytes_in, in_batches, refuse_single
from ._candidate import Candidate, Item, candidate_of
from ._content import Content
from ._correction import Notice
from ._intent import Intent, predicate_of
from ._key import Key
from ._nature import PLAIN_TYPE
from ._nodes import Urls
from ._plan import Plan, carry_out, needs_of_plan, plan_for, warn_of_status
from ._sidecars import Folders
from ._submission import is_about_entry
from ._text import Failure
from ._writer import Status
from ._writer_nodes import WriterNodes

T = TypeVar("T", bound=Item)


@dataclass(frozen=True, kw_only=True)
class LoggedItem(Generic[T]):
    """An item of `attest_many` with its verified receipt. `save_receipt` takes it."""

    item: T = field(repr=False)
    receipt: bytes = field(repr=False)
    index: int
    no_later_than: str | None
    """The item existed by this time (RFC 3339, UTC); `None` where the cosignatures prove no time."""
    record: bytes | None = field(repr=False)
    """Set for an event: its line of JSON, which is the file that the receipt is about."""
    manifest: bytes | None = field(repr=False)
    """Set for a private file. Keep it: the log can't restore it, and the receipt is useless without it."""
    status: Status | None
    """What has become of a file's statement. The log is not asked about an event."""
    notices: tuple[Notice, ...]


@dataclass(frozen=True, kw_only=True)
class UnloggedItem:
    """An item of `attest_many` without a receipt."""

    item: Item = field(repr=False)
    error: Exception
    may_be_logged: bool = False
    """Whether it was sent, and no node's refusal settles what became of it."""
    manifest: bytes | None = field(default=None, repr=False)
    """Set for a private file that may be logged."""


class NotAllLogged(Failure):
    """Some items of `attest_many` have no receipt. `check` and `status` are those of the failure that it names."""

    logged: int = 0
    """The number of items that `keep` has got."""
    unlogged: Sequence[UnloggedItem] = ()
    """All other items that the call has taken, in their order."""
    is_stopped: bool = False
    """Whether the call may have left items in the input. None of them was sent."""


@dataclass
class _Job(Generic[T]):
    item: T
    candidate: Candidate | None = None
    plan: Plan | None = None
    error: Exception | None = None


def attest_many(
    items: Iterable[T],
    key: Key,
    node: Urls,
    anchor: Content | Anchor,
    keep: Callable[[LoggedItem[T]], object],
    *,
    names: bool | None = None,
    type: str = PLAIN_TYPE,
    predicate: Mapping[str, object] | None = None,
    caption: str | None = None,
    private: bool = False,
    public: bool = False,
    vouch_again: bool = False,
    accept_changes: bool = False,
) -> int:
    """Logs files, digests and `AuditEvent`s in batches, and returns their number.

    `keep` gets each item that has a verified receipt, in their order. The call holds only one batch at a time, and
    sends it once it has 1 000 items or the input ends. The options are those of a `routine` call of `attest`.

    Raises `NotAllLogged` unless every item was logged. An item that is refused or unreadable doesn't stop the others.
    An outage, a used-up quota or a false receipt stops the call after that batch. Repeating a call, also after a crash,
    logs nothing twice except private files.
    """
    refuse_single(items)
    if not callable(keep):
        raise TypeError("keep is a function that gets each logged item")
    intent = Intent(
        key=key,
        type=type,
        words=predicate_of(predicate or {}, caption, None),
        names=names,
        private=private,
        public=public,
        routine=True,
        vouch_again=vouch_again,
        refuses_changes=not accept_changes,
    )
    run = _Run(intent, node, read_anchor(anchor))
    try:
        for batch in in_batches(_jobs_for(items, intent), _bytes_of):
            run.log(batch, keep)
            if run.stop or len(run.unlogged) >= MAX_FAILED_ITEMS:
                break
        else:
            if not run.unlogged:
                return run.logged
            run.is_finished = True
    except Exception as error:
        # The input or `keep` has raised. That must not hide the items that failed before.
        if run.unlogged:
            raise run.failure() from error
        raise
    raise run.failure()


def _jobs_for(items: Iterable[T], intent: Intent) -> Iterator[_Job[T]]:
    """Reads each item as it comes, since the input may close its file before it yields the next."""
    for number, item in enumerate(items):
        # Only one batch's listings are held.
        if number % MAX_BATCH_ITEMS == 0:
            folders = Folders()
        job = _Job(item)
        try:
            job.candidate = candidate_of(item, ..., intent, folders)
        except Exception as error:
            job.error = error
        yield job


def _bytes_of(job: _Job[T]) -> int:
    return bytes_in(job.item, job.candidate and (job.candidate.record or job.candidate.manifest))


class _Run:
    def __init__(self, intent: Intent, urls: Urls, anchor: Anchor) -> None:
        self.logged = 0
        self.unlogged: list[UnloggedItem] = []
        # A failure that every further item would meet too.
        self.stop: Failure | None = None
        self.is_finished = False
        self._intent = intent
        self._urls = urls
        self._anchor = anchor
        self._nodes: WriterNodes | None = None

    def log(self, batch: list[_Job[T]], keep: Callable[[LoggedItem[T]], object]) -> None:
        try:
            self._send(batch)
        except Failure as failure:
            self.stop = failure

        # The failures are noted first, in case `keep` raises.
        self.unlogged += (self._unlogged(job) for job in batch if not (job.plan and job.plan.submission.confirmation))
        for job in batch:
            if (plan := job.plan) and (confirmation := plan.submission.confirmation):
                logged = LoggedItem(
                    item=job.item,
                    receipt=confirmation.receipt,
                    index=confirmation.index,
                    no_later_than=confirmation.no_later_than,
                    record=plan.candidate.record,
                    manifest=plan.candidate.manifest,
                    status=plan.status,
                    notices=plan.notices,
                )
                keep(logged)
                self.logged += 1
                warn_of_status(plan, stacklevel=3)

    def _send(self, batch: list[_Job[T]]) -> None:
        candidates = [job.candidate for job in batch if job.candidate]
        if not candidates:
            return
        files = [each for each in candidates if not each.record]
        needs = [need for each in files for need in needs_of_plan(each, self._intent)]
        # A file may have been withdrawn a moment ago, so all nodes are compared again. Events need no look-up.
        if files or not self._nodes:
            anchor = self._nodes.anchor if self._nodes else self._anchor
            checkpoints = [signed for each in files for signed in each.checkpoints]
            self._nodes = WriterNodes(self._urls, anchor, needs=needs, is_routine=bool(files), receipts=checkpoints)
        nodes = self._nodes

        nodes.prefetch(needs)
        for job in batch:
            try:
                if job.candidate:
                    job.plan = plan_for(job.candidate, self._intent, nodes, stacklevel=5)
            except Failure as failure:
                job.error = failure
                if nodes.is_down:
                    raise

        plans = [job.plan for job in batch if job.plan]
        carry_out(plans, self._intent, nodes)
        failures = (each.submission.failure for each in plans if not each.submission.confirmation)
        self.stop = next((each for each in failures if each and not is_about_entry(each)), None)

    def _unlogged(self, job: _Job[T]) -> UnloggedItem:
        submission = job.plan.submission if job.plan else None
        error = job.error or (submission and submission.failure) or self.stop
        assert error
        # A traceback would keep its whole batch in memory.
        error.__traceback__ = None
        if not job.plan or not job.plan.submission.may_be_logged:
            return UnloggedItem(item=job.item, error=error)
        return UnloggedItem(item=job.item, error=error, may_be_logged=True, manifest=job.plan.candidate.manifest)

    def failure(self) -> NotAllLogged:
        cause = self.stop or self.unlogged[0].error
        taken = self.logged + len(self.unlogged)
        rest = "" if self.is_finished else ", and the call has stopped"
        reason = f"{len(self.unlogged)} of {taken} items have no receipt{rest}: {cause}"
        failure = NotAllLogged(cause.check if isinstance(cause, Failure) else "subject", reason)
        if isinstance(cause, Failure):
            failure.status, failure.title, failure.retry_after = cause.status, cause.title, cause.retry_after
        failure.logged, failure.unlogged, failure.is_stopped = self.logged, self.unlogged, not self.is_finished
        return failure
