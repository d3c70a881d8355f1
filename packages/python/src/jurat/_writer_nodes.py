"""A writer's nodes. None gets a statement before it has shown the right log. Only the first learns digests earlier."""

from collections.abc import Sequence

from ._anchor import Anchor, requiring, solo_size, update_anchor
from ._evidence import Need
from ._memory import Signed
from ._nodes import Nodes, Urls
from ._parts import CERTIFIED_PATH, COUNCIL_PATH
from ._source import Responses, Source, unusable
from ._text import Failure, from_utf8, parse_decimal


class WriterNodes(Nodes):
    def __init__(
        self,
        urls: Urls,
        anchor: Anchor,
        *,
        needs: Sequence[Need] = (),
        is_routine: bool = False,
        receipts: Sequence[Signed] = (),
    ) -> None:
        """`receipts` are the checkpoints of those at hand, which the log must reach."""
        self._receipts = receipts
        members = anchor._history.epochs[-1].members if anchor._history else ()
        spares = [member.http for member in members if member.http]
        self._checked: set[str] = set()
        try:
            # A fresh receipt has no outside witnesses.
            super().__init__(
                urls,
                requiring(anchor, None),
                spares,
                needs=needs,
                compares_all=is_routine,
                responses=Responses(keeps_all=True),
            )
        except Failure as conflict:
            raise _other_log(conflict) from None

    def _admit(self, url: str, source: Source) -> None:
        if url not in self._checked:
            self.check_log(source)
            self._checked.add(url)

    def check_log(self, source: Source) -> None:
        """Refuses another log, where a statement would be public for ever and its receipt worthless.

        Learns the council's later epochs.
        """
        history = source.file(COUNCIL_PATH) if self.anchor.network else None
        try:
            if history:
                self.anchor = update_anchor(self.anchor, history)
        except Failure as failure:
            raise _other_log(failure) from None

        solo = solo_size(self.anchor)
        if history and solo is None:
            return
        # An empty log may have no checkpoint.
        checkpoint = source.file(CERTIFIED_PATH) or b""
        origin, _, rest = (from_utf8(checkpoint) or "").partition("\n")
        if checkpoint and all(log.name != origin for log in self.anchor._policy.logs):
            raise _other_log("the anchor doesn't list its origin")
        if (parse_decimal(rest.partition("\n")[0]) or 0) < (solo or 0):
            raise unusable("the node shows the log only from before its council took over, so nothing was sent")


def _other_log(reason: object) -> Failure:
    return Failure("log-signature", f"the node has another log, so nothing was sent: {reason}")
