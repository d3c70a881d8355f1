//! Passwords in URLs. They travel in a header, and are left out of messages.

use std::{
    env,
    sync::atomic::{AtomicBool, Ordering},
};

use data_encoding::BASE64;
use hyper::{
    Request,
    header::{AUTHORIZATION, HeaderValue},
};
use percent_encoding::percent_decode_str;

use super::reticulum::{base_url, is_private_url};

/// True if the process has checked its passwords by rules of its own.
static ARE_CHECKED: AtomicBool = AtomicBool::new(false);

/// Lets all clients of this process send passwords over plain HTTP.
pub fn allow_insecure_http() {
    ARE_CHECKED.store(true, Ordering::Relaxed);
}

/// Returns true if the user has set `JURAT_INSECURE_HTTP=1`.
pub fn is_insecure_http_allowed() -> bool {
    env::var_os("JURAT_INSECURE_HTTP").is_some_and(|value| value == "1")
}

/// Returns true for plain HTTP that leaves this machine, and that neither Tor nor Reticulum encrypts.
pub fn is_insecure_url(url: &str) -> bool {
    url.get(.."http://".len()).is_some_and(|scheme| scheme.eq_ignore_ascii_case("http://"))
        && !is_private_url(url)
}

/// Refuses a URL whose password anybody on the way could read, unless that is allowed.
pub fn check_password(url: &str) -> Result<(), String> {
    let url = &*base_url(url);
    let public = without_passwords(url);
    if public == url
        || !is_insecure_url(url)
        || ARE_CHECKED.load(Ordering::Relaxed)
        || is_insecure_http_allowed()
    {
        return Ok(());
    }
    Err(format!(
        "the password for {public} would travel unencrypted: use https://, or set JURAT_INSECURE_HTTP=1"
    ))
}

/// Moves the user and password of a request's URL into its header (RFC 7617).
pub(super) fn move_to_header<B>(request: &mut Request<B>) {
    let authority = request.uri().authority().and_then(|authority| authority.as_str().rsplit_once('@'));
    let Some((login, _)) = authority else { return };
    let url = request.uri().to_string().replacen(&format!("{login}@"), "", 1);
    let colon = (!login.contains(':')).then_some(b':');
    let login: Vec<u8> = percent_decode_str(login).chain(colon).collect();

    if let (Ok(url), Some(value)) = (url.parse(), basic_login(&login)) {
        request.headers_mut().entry(AUTHORIZATION).or_insert(value);
        *request.uri_mut() = url;
    }
}

/// Returns the header's value for `USER:PASSWORD`.
pub(super) fn basic_login(login: &[u8]) -> Option<HeaderValue> {
    let mut value = HeaderValue::try_from(format!("Basic {}", BASE64.encode(login))).ok()?;
    value.set_sensitive(true);
    Some(value)
}

/// Returns a text without the users and passwords of the URLs in it. A user alone may be a token.
pub fn without_passwords(text: &str) -> String {
    let mut parts = text.split("://");
    let first = parts.next().into_iter();
    first.chain(parts.map(without_login)).collect::<Vec<_>>().join("://")
}

/// Removes the login from the text behind a scheme.
fn without_login(text: &str) -> &str {
    let word = text.split(char::is_whitespace).next().unwrap_or_default();
    let authority = word.split(['/', '?', '#']).next().unwrap_or_default();
    // A port that is not a number is the start of a password whose special characters were not escaped.
    let port = authority.rsplit(['@', ']']).next().and_then(|host| Some(host.split_once(':')?.1));
    let is_cut = port.is_some_and(|port| {
        !port.is_empty() && port.trim_end_matches([':', ',', ';', '"', '\'', ')']).parse::<u16>().is_err()
    });
    let end = if is_cut { word.rfind('@').or_else(|| text.find('@')) } else { authority.rfind('@') };
    end.map_or(text, |at| &text[at + 1..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logins_are_left_out_however_they_are_typed() {
        for login in
            ["me:secret", "token", "me:se@cret", "me:se/cret", "me:se#c?ret", "me:se cret", "me:sécret"]
        {
            let text = format!("at http://{login}@a:1/x,https://{login}@[::1]: refused");
            assert_eq!(without_passwords(&text), "at http://a:1/x,https://[::1]: refused");
        }
        for text in ["https://a.example:1/@ana", "http://a:1: ask ana@example.org", "ana@example.org", "://"]
        {
            assert_eq!(without_passwords(text), text);
        }
    }
}
