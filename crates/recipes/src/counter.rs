//! A 64-bit number in one node, big-endian, as in Curator's `DistributedAtomicLong`.

use std::num::NonZeroU32;
use std::ops::RangeInclusive;
use std::time::Duration;

use oxkeeper_client::{Client, CreateMode, ErrorCode, Op};
use uuid::Uuid;

use crate::error::Tolerate;
use crate::node;
use crate::parents::create_parents;
use crate::retry::retry;
use crate::{Error, exactly_once};

/// A shared counter that starts at 0.
#[derive(Debug, Clone)]
pub struct Counter {
    client: Client,
    path: String,
}

/// What an update may do when its reply is lost.
#[derive(Clone, Copy)]
enum Delivery {
    ExactlyOnce,
    AtLeastOnce,
}

impl Counter {
    /// The counter at `path`. Nothing is sent yet.
    pub fn new(client: &Client, path: &str) -> Self {
        Counter { client: client.clone(), path: path.to_owned() }
    }

    /// The current value.
    ///
    /// # Errors
    /// When the node holds other data, an ACL forbids reading, or the session ends.
    pub async fn get(&self) -> Result<i64, Error> {
        node::sync(&self.client, &self.path).await?;
        Ok(self.read().await?.map_or(0, |(value, _)| value))
    }

    /// Adds `delta` exactly once, also across a connection loss, and returns the new value.
    ///
    /// # Errors
    /// As [`get`](Self::get), and on overflow. After a session expiry the outcome is unknown.
    pub async fn add(&self, delta: i64) -> Result<i64, Error> {
        self.update(delta, Delivery::ExactlyOnce).await
    }

    async fn update(&self, delta: i64, delivery: Delivery) -> Result<i64, Error> {
        let client = &self.client;
        let path = self.path.as_str();
        let mut conflicts = 0;
        loop {
            let Some((value, version)) = self.read().await? else {
                self.create().await?;
                continue;
            };
            let overflow = || self.invalid(format!("adding {delta} to {value} overflows"));
            let value = value.checked_add(delta).ok_or_else(overflow)?;
            let data = &value.to_be_bytes();
            let version = Some(version);
            let written = match delivery {
                Delivery::ExactlyOnce => {
                    exactly_once::apply(client, path, Op::Set { path, data, version }).await
                }
                Delivery::AtLeastOnce => {
                    retry(client, || client.set(path, data, version)).await.map(drop)
                }
            };
            if written.tolerate(ErrorCode::BadVersion)?.is_some() {
                return Ok(value);
            }
            conflicts += 1;
            tokio::time::sleep(backoff(conflicts)).await;
        }
    }

    /// Parents are persistent: the counter must never restart.
    async fn create(&self) -> Result<(), Error> {
        let client = &self.client;
        let path = self.path.as_str();
        let zero = 0_i64.to_be_bytes();
        let create = || retry(client, || client.create(path, &zero));
        if create().await.tolerate(ErrorCode::NodeExists).tolerate(ErrorCode::NoNode)?.is_none() {
            create_parents(client, path, CreateMode::Persistent).await?;
            create().await.tolerate(ErrorCode::NodeExists)?;
        }
        Ok(())
    }

    /// The value and its version.
    async fn read(&self) -> Result<Option<(i64, i32)>, Error> {
        let found = retry(&self.client, || self.client.get(&self.path)).await;
        let Some((data, stat)) = found.tolerate(ErrorCode::NoNode)? else { return Ok(None) };
        if stat.ephemeral_owner != 0 {
            return Err(self.invalid("the node is ephemeral; use another path".to_owned()));
        }
        let value = match data.bytes().unwrap_or_default() {
            [] => 0,
            bytes => i64::from_be_bytes(bytes.try_into().map_err(|_| {
                let size = bytes.len();
                self.invalid(format!("holds {size} bytes, not an 8-byte counter; use another path"))
            })?),
        };
        Ok(Some((value, stat.version)))
    }

    fn invalid(&self, reason: String) -> Error {
        Error::InvalidData { path: self.path.clone(), reason }
    }
}

/// Exponential with full jitter, up to 128 ms.
fn backoff(conflicts: u32) -> Duration {
    let random = u64::from(Uuid::new_v4().as_fields().0);
    Duration::from_micros(random % (1000 << conflicts.min(7)))
}

/// Hands out unique, increasing numbers from 1. A connection loss can leave a gap.
#[derive(Debug, Clone)]
pub struct IdGenerator(Counter);

impl IdGenerator {
    /// The generator at `path`. Nothing is sent yet.
    pub fn new(client: &Client, path: &str) -> Self {
        IdGenerator(Counter::new(client, path))
    }

    /// A number that is higher than all that were returned before this call.
    ///
    /// # Errors
    /// As [`Counter::add`].
    pub async fn next(&self) -> Result<i64, Error> {
        self.0.update(1, Delivery::AtLeastOnce).await
    }

    /// Reserves `count` consecutive numbers with one write.
    ///
    /// # Errors
    /// As [`Counter::add`].
    pub async fn reserve(&self, count: NonZeroU32) -> Result<RangeInclusive<i64>, Error> {
        let count = i64::from(count.get());
        let last = self.0.update(count, Delivery::AtLeastOnce).await?;
        Ok(last - count + 1..=last)
    }
}
