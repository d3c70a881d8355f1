"""The choice of a proxy, by the command's rules.

A variable that can't be understood fails the request, since its owner may depend on not being seen.
"""

import contextlib
import os
import urllib.request

from urllib3.util import Url, parse_url

from ._hosts import Scope, is_among, is_hidden, scope_of
from ._text import unusable

SOCKS = ("socks5", "socks5h")


def proxy_for(url: Url) -> Url | None:
    """Returns `None` for a direct connection."""
    setting = _setting_for(url)
    proxy = _parse(*setting) if setting else None
    # A name server, even that of an office's proxy, must not learn such a name.
    if is_hidden(url) and not (proxy and proxy.scheme in SOCKS):
        raise unusable("an onion or Reticulum address needs a SOCKS5 proxy; name one in ALL_PROXY")
    return proxy


def goes_around(named: str, other: str) -> bool:
    """Whether a client that is told to ask one URL would leave its proxy by asking another."""
    return _is_proxied(named) and not _is_proxied(other)


def _is_proxied(address: str) -> bool:
    try:
        return _setting_for(parse_url(address)) is not None
    except ValueError:
        return False


def _setting_for(url: Url) -> tuple[str, str] | None:
    """The name and the value of the setting that has the proxy for a URL."""
    _, listed = _variable("no_proxy") or ("", "")
    exceptions = listed.replace(",", " ").split()
    if scope_of(url) == Scope.MACHINE or "*" in exceptions or is_among(url, exceptions):
        return None
    if variable := _variable(f"{url.scheme}_proxy") or _variable("all_proxy"):
        return variable
    # Windows and macOS have settings of their own, which Python's programs obey.
    of_system = urllib.request.getproxies().get(url.scheme or "")
    return (
        ("the system's proxy", of_system) if of_system and not urllib.request.proxy_bypass(url.netloc or "") else None
    )


def _variable(name: str) -> tuple[str, str] | None:
    for spelling in (name, name.upper()):
        # Under CGI, a stranger's header `Proxy` arrives as `HTTP_PROXY`.
        if os.environ.get(spelling) and not (spelling == "HTTP_PROXY" and "REQUEST_METHOD" in os.environ):
            return spelling, os.environ[spelling]
    return None


def _parse(name: str, value: str) -> Url:
    with contextlib.suppress(ValueError):
        proxy = parse_url(value if "://" in value else f"http://{value}")
        is_known = proxy.port if proxy.scheme in SOCKS else proxy.scheme in ("http", "https")
        # After an unescaped `/`, `?` or `#` in a login, its first part would be taken for the host.
        if is_known and proxy.host and "@" not in f"{proxy.path}{proxy.query}{proxy.fragment}":
            return proxy
    raise unusable(f"{name}: a proxy is socks5://HOST:PORT, http://HOST:PORT or https://HOST:PORT")
