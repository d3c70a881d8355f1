//! Reading a node's bucket with the node's keys, for a restoration or a trial. The bucket needn't be public.

use hyper::StatusCode;
use jurat_client::outgoing::Outgoing;
use tokio::runtime::{Builder, Runtime};

use super::{
    CHECKPOINT, Place, Progress,
    bucket::{Client, failed},
    place::PublishError,
    transport::StoreError,
};
use crate::{Config, RunError};

/// Reads the files that a node has published to a bucket.
pub struct BucketReader {
    client: Client,
    runtime: Runtime,
}

/// The result of trying a bucket as the place for a new log.
#[derive(Debug)]
pub enum BucketTrial {
    /// The keys can read and write there.
    Passed,
    /// The place has a log already.
    Occupied,
    /// The store refuses the keys, the region or the bucket, for this reason.
    Refused(String),
    /// The store is down, for this reason.
    Unreachable(String),
}

impl BucketReader {
    /// Returns `None` unless the node publishes to a bucket.
    pub fn of(config: &Config) -> Result<Option<Self>, RunError> {
        let outgoing = Outgoing::new(&config.outgoing, config.mirror.timeout())?;
        let Some(Place::Bucket(mut bucket)) = Place::of(config, &outgoing)? else { return Ok(None) };
        let progress = Progress::new(bucket.to_string());
        let client = bucket.client(&progress).map_err(|error| RunError::Stopped(error.to_string()))?;
        Ok(Some(Self { client, runtime: Builder::new_current_thread().enable_all().build()? }))
    }

    /// Looks for a checkpoint, and writes and removes a file.
    #[must_use]
    pub fn trial(&self) -> BucketTrial {
        let tried = self.runtime.block_on(async {
            let (checkpoint, _) =
                self.client.get(CHECKPOINT).await.map_err(|error| failed(CHECKPOINT, &error))?;
            if checkpoint.is_some() {
                return Ok(BucketTrial::Occupied);
            }
            let name = format!("probe-{:016x}", rand::random::<u64>());
            self.client.clone().put_final((name.clone(), b"This file can be removed.\n".into())).await?;
            self.client.clone().delete(name).await.map(|()| BucketTrial::Passed)
        });
        tried.unwrap_or_else(|error| match &error {
            PublishError::Store(_, StoreError::Refused { status, .. })
                if !status.is_server_error() && *status != StatusCode::TOO_MANY_REQUESTS =>
            {
                BucketTrial::Refused(error.to_string())
            }
            _ => BucketTrial::Unreachable(error.to_string()),
        })
    }

    /// Returns a file of at most `limit` bytes, or `None` if it doesn't exist.
    pub fn get(&self, name: &str, limit: usize) -> Result<Option<Vec<u8>>, String> {
        match self.runtime.block_on(self.client.get(name)) {
            Ok((Some(content), _)) if content.len() > limit => {
                Err(format!("{name} has more than {limit} bytes"))
            }
            Ok((content, _)) => Ok(content),
            Err(error) => Err(failed(name, &error).to_string()),
        }
    }
}
