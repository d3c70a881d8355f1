"""The nodes and published copies that are asked. The next one answers if one is silent, behind or unproven."""

import contextlib
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Generic, TypeVar

from ._anchor import Anchor
from ._evidence import Need, open_log
from ._lookup import Lookup
from ._memory import Floor, Signed
from ._poll import PATIENCE_SECONDS, Poll, extend, history_at
from ._proxy import goes_around
from ._source import Refusal, Responses, Source, unusable
from ._text import Failure

# Number of round trips that a chosen node gets on top of the usual patience, for the sake of slow lines.
ROUND_TRIPS = 4

# The URL of a node or a published copy, or several of one log in the order in which they are preferred.
Urls = str | Sequence[str]
T = TypeVar("T")


@dataclass(frozen=True)
class Grade:
    is_proven: bool = True
    """Whether the source proved that it left nothing out."""
    is_bad_news: bool = False
    undecided: int = 0
    """The number of statements whose date another source may prove, if that can matter."""


@dataclass(frozen=True)
class _Answer(Generic[T]):
    result: T
    grade: Grade
    url: str
    sizes: set[int]
    had_outage: bool

    def knows_better(self, other: "_Answer[T]") -> bool:
        """Whether it has seen all that another has, and proves more."""
        lead = min(self.sizes, default=0) - max(other.sizes, default=0)
        knows_more = not other.grade.is_proven or lead > 0 or self.grade.undecided < other.grade.undecided
        return self.grade.is_proven and lead >= 0 and knows_more

    def overrules(self, other: "_Answer[T]") -> bool:
        """Bad news counts however old or incomplete its source is, unless one that has seen as much knows better."""
        if self.knows_better(other) or other.knows_better(self):
            return self.knows_better(other)
        if self.grade.is_bad_news != other.grade.is_bad_news:
            return self.grade.is_bad_news
        return (self.grade.is_proven and not other.grade.is_proven) or (bool(self.sizes) and not other.sizes)


class Nodes:
    """Chooses the node, and learns the council's later epochs. Raises `Failure` only if two histories conflict."""

    _receipts: Sequence[Signed] = ()
    # It is set at the first question, when a reader's receipts are in the memory.
    _floor: Floor | None = None

    def __init__(
        self,
        urls: Urls,
        anchor: Anchor,
        spares: Sequence[str] = (),
        *,
        needs: Sequence[Need] = (),
        compares_all: bool = False,
        responses: Responses | None = None,
    ) -> None:
        """The first node gets the `needs` of the first question at once.

        With `compares_all`, no node is used before its checkpoint was compared with the others'.
        """
        own = _distinct(urls)
        if not own:
            raise ValueError("the list of nodes is empty")
        spares = [url for url in _distinct(spares) if url not in own and not goes_around(own[0], url)]

        # The time before the first request, in Unix milliseconds.
        # Whether the last question has met an outage at its best source, or found none at all.
        self.is_down = False
        self._responses = responses or Responses()
        self._last: tuple[str, float | None, Lookup] | None = None
        self._poll = Poll(anchor, self._responses, own[0], needs)
        if len(own + spares) > 1:
            self._order = self._poll.choose(
                own, spares, compares_all=compares_all, known=Floor(anchor, self._receipts).size
            )
            self.anchor = self._poll.anchor
        else:
            self._order = own
            source = Source(own[0], None, self._responses)
            open_log(source, anchor, needs)
            self.anchor = extend(anchor, history_at(source, anchor)) or anchor

    def ask(self, question: Callable[[Lookup], T], grade_of: Callable[[T], Grade] = lambda _: Grade()) -> T:
        """Asks one source after the other until an answer is proven and leaves nothing undecided. Returns the best."""
        target = self._poll.target.size
        self._floor = self._floor or Floor(self.anchor, self._receipts, self._responses)
        haste = PATIENCE_SECONDS + ROUND_TRIPS * self._poll.latency if len(self._order) > 1 else None
        turns = [(url, haste) for url in self._order] + [(url, None) for url in self._poll.silent]
        best: _Answer[T] | None = None
        failures: list[Failure] = []
        has_current_answer = False

        while turns and not (best and best.grade.is_proven and not best.grade.undecided):
            url, patience = turns.pop(0)
            # A silent source gets the whole time limit only as the last resort, since the line may be the slow part.
            if patience is None and has_current_answer:
                break
            lookup = self._lookup_at(url, patience, target)
            lookup.floor = self._floor
            lookup.others = [Source(other, None, self._responses) for other in self._order if other != url]
            try:
                self._admit(url, lookup.source)
                result = question(lookup)
                answer = _Answer(result, grade_of(result), url, lookup.sizes, lookup.source.had_outage)
                best = answer if not best or answer.overrules(best) else best
            except Refusal as refusal:
                # Nothing proves a refusal, but only a node that knows as much may overrule it.
                failures.insert(0, refusal)
                turns = [turn for turn in turns if self._poll.has_target(turn[0])]
                has_current_answer = True
            except Failure as failure:
                failures.append(failure)
            if lookup.source.is_given_up:
                turns.append((url, None))
            elif any(size >= target for size in lookup.sizes):
                has_current_answer = True

        self.is_down = not best or best.had_outage
        if not best:
            raise failures[0] if failures else unusable("no node has answered")
        self._order = _distinct([best.url, *self._order])
        return best.result

    def gather(self, question: Callable[[Lookup], T]) -> list[T]:
        """Like `ask`, for an answer that nothing proves complete. Returns those of all nodes that have the target."""
        answers: list[T] = []
        unasked = set(filter(self._poll.has_target, self._order))

        def collect(lookup: Lookup) -> None:
            unasked.discard(lookup.source.url)
            answers.append(question(lookup))

        self.ask(collect, lambda _: Grade(is_proven=not unasked))
        return answers

    def prefetch(self, needs: Sequence[Need]) -> None:
        """Saves the next questions their requests. They report any failure themselves."""
        if needs:
            with contextlib.suppress(Failure):
                self.ask(lambda lookup: lookup.prefetch(needs))

    def _lookup_at(self, url: str, patience: float | None, target: int) -> Lookup:
        """While a source works, the next question goes on with the tiles and records that it has proven."""
        last = self._last[2] if self._last and self._last[:2] == (url, patience) else None
        if last and not last.source.had_outage and not last.source.is_given_up:
            lookup = last.continued(self.anchor, target)
        else:
            lookup = Lookup(Source(url, patience, self._responses), self.anchor, target)
        self._last = (url, patience, lookup)
        return lookup

    def _admit(self, url: str, source: Source) -> None:
        """Raises `Failure` if a node must not get a question. A reader asks any."""


def _distinct(urls: Urls) -> list[str]:
    return list(dict.fromkeys(url.removesuffix("/") for url in ([urls] if isinstance(urls, str) else urls)))
