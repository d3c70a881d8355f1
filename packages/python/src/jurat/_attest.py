"""Attesting one file or event."""

from collections.abc import Mapping, Sequence
from types import EllipsisType

from ._anchor import Anchor, read_anchor
from ._candidate import Item, candidate_of
from ._claim import Checker
from ._content import Content
from ._frozen import replace
from ._identity import Pins
from ._intent import Intent, predicate_of
from ._key import Key
from ._nature import PLAIN_TYPE
from ._nodes import Urls
from ._photo import Photo, Rendition
from ._plan import carry_out, needs_of_plan, plan_for, warn_of_status
from ._sidecars import Folders
from ._writer import Attested, accept
from ._writer_nodes import WriterNodes


def attest(
    file: Item,
    key: Key,
    node: Urls,
    anchor: Content | Anchor,
    *,
    name: str | EllipsisType | None = ...,
    names: bool | None = None,
    type: str = PLAIN_TYPE,
    predicate: Mapping[str, object] | None = None,
    caption: str | None = None,
    finding: str | None = None,
    private: bool = False,
    public: bool = False,
    photo: Photo | None = None,
    renditions: Sequence[Rendition] = (),
    routine: bool = False,
    vouch_again: bool = False,
    accept_changes: bool = False,
    refuse_changed: bool = False,
) -> Attested:
    """Signs a statement and has it logged. For an `AuditEvent`, it is about the result's `record`.

    - The log gets a hash of the file's `name`, which is by default that in its path. `names=True`, or a photo's
      address, publishes names instead. `names=False` leaves out the hashes too, since a name can be guessed from one.
    - `caption` has your words about the file, and a `finding` disputes it.
    - `private` logs only the digest of a salted manifest, which has the file's digest and name, and your words. A path
      with such a manifest beside it is published only with `public`.
    - `photo` lets readers find the file from a copy, and up to 16 `renditions` share its receipt and its fate. Without
      these, a caption inherits the hash, sizes and addresses that you or your colleagues gave the photo. With a
      `finding`, readers find the finding from a copy, and the statement vouches for nothing.
    - `vouch_again` signs a file although all statements about it by you and your colleagues were withdrawn, or one is
      erased or withheld. Without it, that raises a `Failure` whose `check` is `withdrawn`.
    - `routine` is for a run over many files. A replaced or withdrawn caption never becomes current again, a colleague's
      correction is never replaced, and new sizes get the current caption. If a stolen key's statement may be such a
      correction, `check` is `withdrawn` too.
    - A path that differs from the receipt beside it gets a notice. With `routine` or `refuse_changed` it is refused,
      and `check` is `subject`, unless you `accept_changes`.

    Raises `Failure` if the statement has a secret key in it, or unless the node gives a valid receipt. If a look-up
    fails, nothing is logged, and `check` is `registry`. Trying again is harmless, but with `private` it makes a new
    entry. Warns unless the result's `status` is `stands`, and of each of its `notices`.
    """
    known = read_anchor(anchor)
    intent = Intent(
        key=key,
        type=type,
        words=predicate_of(predicate or {}, caption, finding),
        names=names,
        private=private,
        public=public,
        routine=routine,
        vouch_again=vouch_again,
        refuses_changes=(routine or refuse_changed) and not accept_changes,
        photo=photo,
        renditions=renditions,
    )
    candidate = candidate_of(file, name, intent, Folders())
    needs = needs_of_plan(candidate, intent)
    nodes = WriterNodes(node, known, needs=needs, is_routine=routine, receipts=candidate.checkpoints)
    plan = plan_for(candidate, intent, nodes, stacklevel=3)
    carry_out([plan], intent, nodes)

    logged = accept(plan.submission.confirmed().receipt, plan.sha256, Checker(nodes.anchor, Pins([key.vkey])))
    warn_of_status(plan, stacklevel=2)
    return replace(
        logged, status=plan.status, record=candidate.record, manifest=candidate.manifest, notices=plan.notices
    )
