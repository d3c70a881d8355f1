//! Permission for scripts on other sites to read the public log.

use axum::{
    http::{HeaderValue, Method, header},
    response::Response,
};
use jurat_http::RequestHook;

/// Paths about the node itself. A proxy may hide them, so a site that an operator visits must not read them either.
pub(super) const OPERATORS_PATHS: [&str; 5] = ["/", "/status", "/metrics", "/readyz", "/logs"];

/// Lets any origin see the answers to public reads. The header is the same for all, so caches need no `Vary`.
#[derive(Clone)]
pub(crate) struct AllowReads;

impl RequestHook for AllowReads {
    fn begin(&self, method: &Method, path: &str) -> impl FnOnce(&mut Response) + Send + use<> {
        let is_public = matches!(*method, Method::GET | Method::HEAD) && !OPERATORS_PATHS.contains(&path);
        move |response: &mut Response| {
            if is_public {
                let headers = response.headers_mut();
                headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
                headers
                    .insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("retry-after"));
            }
        }
    }
}
