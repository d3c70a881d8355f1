"""What the spelling of a host tells about it. No name is resolved."""

import contextlib
import enum
import functools
import socket
from collections.abc import Iterable
from ipaddress import IPv4Address, IPv6Address, ip_network

from urllib3.util import Url


class Scope(enum.IntEnum):
    """The part of the network from which a host can be reached."""

    LINK = enum.auto()
    MACHINE = enum.auto()
    SITE = enum.auto()
    WORLD = enum.auto()


PATTERNS = {
    Scope.LINK: ("169.254.0.0/16", "fe80::/10"),
    Scope.MACHINE: ("localhost", "127.0.0.0/8", "0.0.0.0", "::1", "::"),
    Scope.SITE: ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7"),
}


def is_hidden(url: Url) -> bool:
    """Whether a host is an onion service or a Reticulum destination, to which the way is encrypted."""
    return _host_of(url).endswith((".onion", ".rns"))


def scope_of(url: Url) -> Scope:
    return _scope_of_host(url.host)


@functools.lru_cache(maxsize=256)
def _scope_of_host(host: str | None) -> Scope:
    return next((scope for scope, patterns in PATTERNS.items() if is_among(Url(host=host), patterns)), Scope.WORLD)


def is_among(url: Url, patterns: Iterable[str]) -> bool:
    """The patterns are domains, which cover their subdomains, addresses, and ranges of them."""
    host = _host_of(url)
    address = _address_of(host)
    if address is None:
        return any(f".{host}".endswith(f".{pattern.removeprefix('.').lower()}") for pattern in patterns)
    for pattern in patterns:
        with contextlib.suppress(ValueError):
            if address in ip_network(pattern, strict=False):
                return True
    return False


def _host_of(url: Url) -> str:
    return (url.host or "").strip("[]").rstrip(".")


def _address_of(host: str) -> IPv4Address | IPv6Address | None:
    try:
        if ":" not in host:
            # The resolver also takes spellings such as 0x7f.1.
            return IPv4Address(socket.inet_aton(host))
        address = IPv6Address(host)
    except (OSError, ValueError):
        return None
    return address.ipv4_mapped or address
