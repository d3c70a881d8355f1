//! Metrics of publishing in `GET /metrics`.

use prometheus_client::{collector::Collector, encoding::DescriptorEncoder};

use jurat_backup::PublishProgress;
use jurat_http::metrics::{plain_counters, plain_gauges};

/// Metrics of a node that publishes its log.
#[derive(Debug)]
pub(crate) struct PublishMetrics(pub(crate) PublishProgress);

impl Collector for PublishMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), std::fmt::Error> {
        let report = self.0.report();
        let gauges = [
            (
                "published_size",
                "Entries that readers find where the log is published",
                report.status.log_size.unwrap_or(0),
            ),
            (
                "publish_last_success_seconds",
                "When the log was last published, since 1970",
                report.last_success,
            ),
            (
                "publish_lag_seconds",
                "Time for which the node has been trying to update the published copy",
                report.lag().unwrap_or_default().as_secs(),
            ),
        ];
        plain_gauges(&mut encoder, gauges)?;
        let counters = [
            ("published_files", "Files stored where the log is published", report.files),
            ("published_bytes", "Bytes of these files", report.bytes),
            ("publish_retries", "Requests to the store that were made again", report.retries),
            ("publish_failures", "Times that publishing was given up until later", report.failures),
            ("publish_scrubbed_files", "Files of a synchronous copy that were read back", report.scrubbed),
            ("publish_flaws", "Missing, damaged or outdated files among them", report.flaws),
            ("publish_unwatched", "Doubtful files that were too many to read back early", report.unwatched),
        ];
        plain_counters(&mut encoder, counters)
    }
}
