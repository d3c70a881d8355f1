"""One call of the Python package: ACTION FILE URL. A refusal ends it with its reason."""

import sys

import jurat

action, path, node = sys.argv[1:]
key = jurat.read_key("desk.key")
try:
    if action == "attest":
        jurat.attest(path, key, node, "council.json")
    else:
        jurat.trusted(path, f"{path}.jurat", "council.json", attestors=[key.vkey], node=node)
except (jurat.Failure, jurat.NotTrusted) as refusal:
    sys.exit(str(refusal))
