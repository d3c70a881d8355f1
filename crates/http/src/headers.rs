//! Values of `Content-Type` and `Cache-Control`, for responses and for files in a bucket.

use axum::http::HeaderValue;

/// The media type of text.
pub const TEXT: HeaderValue = HeaderValue::from_static("text/plain; charset=utf-8");
/// The media type of bytes.
pub const OCTETS: HeaderValue = HeaderValue::from_static("application/octet-stream");
/// The media type of JSON.
pub const JSON: HeaderValue = HeaderValue::from_static("application/json");
/// The media type of a page.
pub const HTML: HeaderValue = HeaderValue::from_static("text/html; charset=utf-8");
/// Cache control for answers that change: long enough to serve a crowd, short enough to be fresh.
pub const BRIEF: HeaderValue = HeaderValue::from_static("public, max-age=1");
/// Cache control for files that never change.
pub const FOR_EVER: HeaderValue = HeaderValue::from_static("public, max-age=31536000, immutable");
