//! Reading a node's bucket with the node's keys, for a restoration. The bucket needn't be public.

use jurat_client::outgoing::Outgoing;
use tokio::runtime::{Builder, Runtime};

use super::{
    Place, Progress,
    bucket::{Client, failed},
};
use crate::{Config, RunError};

/// Reads the files that a node has published to a bucket.
pub struct BucketReader {
    client: Client,
    runtime: Runtime,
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
