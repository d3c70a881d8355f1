"""One call of the Python package for nodes.test.js: ACTION CONTENT URL... It prints the result as JSON."""

import json
import sys

import jurat


def call(action: str, content: bytes, nodes: list[str]) -> object:
    key = jurat.read_key("desk.key")
    if action == "attest":
        return jurat.attest(content, key, nodes, "council.json").verdict.index
    if action == "routine":
        try:
            jurat.attest(content, key, nodes, "council.json", routine=True)
        except jurat.Failure as failure:
            return failure.check
        return "signed"
    if action == "withdraw":
        return len(jurat.withdraw_all(content, "staged", key, nodes, "council.json"))
    if action == "keys":
        return len(jurat.fetch_federation(content.decode(), nodes).keys)
    return jurat.judge(content, [], "council.json", attestors=[key.vkey], node=nodes).outcome


print(json.dumps(call(sys.argv[1], sys.argv[2].encode(), sys.argv[3:])))
