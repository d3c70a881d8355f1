"""Takes parts out of a pack, and mends its checksums. That needs no key."""

import base64
import hashlib
import re
import zipfile

LISTS = ("manifest-sha256.txt", "tagmanifest-sha256.txt")


def _unpack(path: str) -> tuple[dict[str, bytes], list[str]]:
    """The members of a bag by name, and the fields of its bag-info.txt."""
    with zipfile.ZipFile(path) as archive:
        members = {name.split("/", 1)[1]: archive.read(name) for name in archive.namelist() if not name.endswith("/")}
    return members, re.split(r"\n(?! )", members.pop("bag-info.txt").decode().rstrip("\n"))


def _name_of(field: str, place: int) -> str:
    """A field's label, with the path of the member that it carries, or else with its place."""
    label, _, value = field.replace("\n ", "").partition(": ")
    path, colon, _ = value.partition(":")
    return f"{label}: {path if colon else place}"


def parts_of_pack(path: str) -> list[str]:
    """The names of the members and fields that carry evidence."""
    members, fields = _unpack(path)
    lines = (_name_of(field, place) for place, field in enumerate(fields) if field.startswith("Jurat-"))
    return [*(name for name in members if name.startswith("data/")), *lines]


def spoil_pack(path: str, output: str, changes: dict[str, str | None]) -> None:
    """Writes a pack in which some parts are replaced by a text, or left out."""
    members, fields = _unpack(path)
    has_tag_list = LISTS[1] in members
    for name in (*LISTS, *changes):
        members.pop(name, None)
    members |= {name: text.encode() for name, text in changes.items() if text and name.startswith("data/")}
    data = {name: body for name, body in members.items() if name.startswith("data/")}

    lines = []
    for place, field in enumerate(fields):
        name = _name_of(field, place)
        if field.startswith("Payload-Oxum"):
            lines.append(f"Payload-Oxum: {sum(map(len, data.values()))}.{len(data)}")
        elif name not in changes:
            lines.append(field)
        elif text := changes[name]:
            lines.append(f"{name}:{base64.b64encode(text.encode()).decode()}")

    members["bag-info.txt"] = "".join(f"{line}\n" for line in lines).encode()
    members[LISTS[0]] = _checksums(data)
    if has_tag_list:
        members[LISTS[1]] = _checksums({name: body for name, body in members.items() if name not in data})
    with zipfile.ZipFile(output, "w") as archive:
        for name, body in members.items():
            archive.writestr(f"pack/{name}", body)


def _checksums(members: dict[str, bytes]) -> bytes:
    return "".join(f"{hashlib.sha256(body).hexdigest()}  {name}\n" for name, body in members.items()).encode()
