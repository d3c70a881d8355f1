"""Requests by the command's rules. A server may move, but it may not use that to weaken or misdirect a request."""

import functools
import os
import urllib.parse

import urllib3
from urllib3.util import Url, parse_url

from ._hosts import Scope, is_hidden, scope_of
from ._proxy import SOCKS, goes_around, proxy_for
from ._text import to_base64, unusable

# Some firewalls refuse the default name of a library.
HEADERS = {"user-agent": "jurat-python", "accept-encoding": "gzip"}
MAX_REDIRECTS = 5
# Only these repeat a request with its body.
EXACT_REDIRECTS = (307, 308)
# Maximum number of idle connections that are kept to one server.
MAX_IDLE_CONNECTIONS = 16
PORTS = {"http": 80, "https": 443}


def send(address: str, body: bytes | None, timeout: float) -> urllib3.BaseHTTPResponse:
    """Follows redirects, and returns the response as soon as its header has arrived."""
    url = parse_url(address)
    if url.scheme not in PORTS:
        raise unusable("a log's URL begins with http:// or https://")
    # An envelope has no line feed, so a body with one has several.
    headers = HEADERS | (
        {"content-type": "application/x-ndjson" if b"\n" in body else "application/json"} if body else {}
    )
    if url.auth:
        if not _is_encrypted(url) and scope_of(url) != Scope.MACHINE and os.environ.get("JURAT_INSECURE_HTTP") != "1":
            raise unusable("the log's password would travel unencrypted; use https://, or set JURAT_INSECURE_HTTP=1")
        headers["authorization"] = _basic(url.auth)
        url = url._replace(auth=None)

    for _ in range(MAX_REDIRECTS + 1):
        proxy = proxy_for(url)
        # A manager would parse the URL twice more, and only a proxy needs it whole.
        pool = _pools(proxy) if proxy else _direct_pool(url.scheme, url.host, url.port)
        response = pool.urlopen(
            "POST" if body else "GET",
            url.url if proxy else url.request_uri,
            body=body,
            headers=headers,
            timeout=timeout,
            retries=False,
            redirect=False,
            preload_content=False,
        )
        to = _target_of(url, response)
        if not to:
            return response
        response.close()

        if objection := _objection_to(url, to, is_repeatable=not body or response.status in EXACT_REDIRECTS):
            raise unusable(f"the log redirects to an address that {objection}")
        if not _keeps_password(url, to):
            headers.pop("authorization", None)
        url = to
    raise unusable(f"the log redirects more than {MAX_REDIRECTS} times")


@functools.cache
def _pools(proxy: Url | None) -> urllib3.PoolManager:
    if not proxy:
        return urllib3.PoolManager(maxsize=MAX_IDLE_CONNECTIONS)
    address = proxy._replace(auth=None)
    if proxy.scheme not in SOCKS:
        login = {"proxy-authorization": _basic(proxy.auth)} if proxy.auth else {}
        return urllib3.ProxyManager(address.url, proxy_headers=login, maxsize=MAX_IDLE_CONNECTIONS)

    try:
        from urllib3.contrib.socks import SOCKSProxyManager
    except ImportError:
        raise unusable("a SOCKS5 proxy needs the package PySocks") from None
    user, _, password = (urllib.parse.unquote(part) or None for part in (proxy.auth or "").partition(":"))
    # With this scheme, the proxy resolves names.
    return SOCKSProxyManager(address._replace(scheme="socks5h").url, user, password, maxsize=MAX_IDLE_CONNECTIONS)


@functools.lru_cache(maxsize=10)
def _direct_pool(scheme: str | None, host: str | None, port: int | None) -> urllib3.HTTPConnectionPool:
    return _pools(None).connection_from_host(host, port, scheme)


if hasattr(os, "register_at_fork"):
    # Two processes that share a connection would read each other's responses.
    os.register_at_fork(after_in_child=_pools.cache_clear)
    os.register_at_fork(after_in_child=_direct_pool.cache_clear)


def _basic(login: str) -> str:
    return f"Basic {to_base64(urllib.parse.unquote_to_bytes(login if ':' in login else f'{login}:'))}"


def _target_of(source: Url, response: urllib3.BaseHTTPResponse) -> Url | None:
    location = response.get_redirect_location()
    try:
        to = parse_url(urllib.parse.urljoin(source.url, location)) if location else None
    except ValueError:
        return None
    return to._replace(auth=None) if to and to.scheme in PORTS else None


def _is_encrypted(url: Url) -> bool:
    return url.scheme == "https" or is_hidden(url)


def _objection_to(source: Url, to: Url, *, is_repeatable: bool) -> str | None:
    if _is_encrypted(source) and not _is_encrypted(to):
        return "is not encrypted"
    if scope_of(to) < scope_of(source):
        return "is internal"
    if not is_repeatable:
        return "gets a submission only if you name it, or by a redirect with status 307 or 308"
    return "would go around the proxy" if goes_around(source.url, to.url) else None


def _keeps_password(source: Url, to: Url) -> bool:
    """Whether both URLs name one server, or the second is the first with TLS."""
    before, after = (url.port or PORTS[url.scheme or ""] for url in (source, to))
    return source.host == to.host and (before == after or (before, after) == (80, 443))
