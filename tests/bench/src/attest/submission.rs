//! One request for receipts, which is repeated if the node is overloaded.

use std::{
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use crate::http::Connection;

pub const PATH: &str = "/api/v1/attestations?wait=receipt";
/// The pause that an overloaded node asks for.
const RETRY_AFTER: Duration = Duration::from_secs(1);
const MAX_ATTEMPTS: u32 = 30;

static REPEATED: AtomicUsize = AtomicUsize::new(0);

/// Submits `count` envelopes, one a line. Fails unless each gets its receipt.
pub async fn submit(connection: &mut Connection, envelopes: &str, count: usize) -> Result<(), String> {
    let content_type = if count == 1 { "application/json" } else { "application/x-ndjson" };
    for _ in 0..MAX_ATTEMPTS {
        let (status, body) = connection.post(PATH, content_type, envelopes.as_bytes()).await?;
        let body = str::from_utf8(&body).unwrap_or_default();
        let receipts = body.lines().filter(|line| line.contains("\"receipt\":\"")).count();
        if status == 200 && receipts == count {
            return Ok(());
        }
        if !body.contains("urn:jurat:problem:overloaded") {
            return Err(format!(
                "{receipts} receipts for {count} attestations, status {status}: {body:.300}"
            ));
        }

        REPEATED.fetch_add(1, Ordering::Relaxed);
        tokio::time::sleep(RETRY_AFTER).await;
    }
    Err("the node stays overloaded".into())
}

/// Returns the number of requests that this process had to repeat.
pub fn repeated_requests() -> usize {
    REPEATED.load(Ordering::Relaxed)
}
