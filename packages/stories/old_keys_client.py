"""One call of the Python package for old-keys.test.js: ACTION FILE ARGUMENT [VKEY]. It prints the result as JSON."""

import json
import pathlib
import sys

import jurat


def call(action: str, file: pathlib.Path, argument: str, *vkeys: str) -> object:
    key = jurat.read_key("desk.key")
    if action == "date":
        return jurat.verify(file, argument, "council.json").no_later_than
    if action == "backers":
        verdict = jurat.verify(file, f"{file}.jurat", "council.json", node=argument or None)
        return [verdict.no_later_than, verdict.dated_by.former_members]
    if action == "judge":
        judged = jurat.judge(
            file,
            [jurat.Evidence(receipt=f"{file}.jurat")],
            "council.json",
            attestors=[key.vkey],
            node=argument.split(","),
        )
        return judged.doubt or judged.outcome
    if action == "remembering":
        anchor = jurat.with_memory("founders.json", jurat.Memory())
        evidence = [jurat.Evidence(receipt=f"{file}.jurat")]
        verdicts = [jurat.judge(file, evidence, anchor, attestors=[key.vkey], node=url) for url in argument.split(",")]
        return [each.doubt or each.outcome for each in verdicts]
    if action == "correction":
        judged = jurat.judge(file, [], "council.json", attestors=vkeys, node=argument)
        assert judged.account
        [author] = judged.account.authors
        assert author.current
        assert author.doubtful_correction
        return [judged.outcome, author.current.caption, author.doubtful_correction.dated_by.former_members]
    if action == "proof":
        proven = jurat.verify_proof(file, argument, "council.json")
        return [proven.as_of, proven.dated_by.former_members]
    try:
        return jurat.attest(file, key, argument, "council.json").verdict.index
    except jurat.Failure as failure:
        return str(failure)


print(json.dumps(call(sys.argv[1], pathlib.Path(sys.argv[2]), *sys.argv[3:])))
