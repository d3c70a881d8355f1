//! Permission for scripts on other sites to read the public log.

use axum::{
    extract::Request,
    http::{HeaderValue, Method, header},
    middleware::Next,
    response::Response,
};

/// Paths about the node itself. A proxy may hide them, so a site that an operator visits must not read them either.
const OPERATORS_PATHS: [&str; 5] = ["/", "/status", "/metrics", "/readyz", "/logs"];

/// Lets any origin see the answers to public reads. The header is the same for all, so caches need no `Vary`.
pub(crate) async fn allow_reads(request: Request, next: Next) -> Response {
    let is_read = matches!(*request.method(), Method::GET | Method::HEAD);
    let is_public = is_read && !OPERATORS_PATHS.contains(&request.uri().path());

    let mut response = next.run(request).await;
    if is_public {
        let headers = response.headers_mut();
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
        headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("retry-after"));
    }
    response
}
