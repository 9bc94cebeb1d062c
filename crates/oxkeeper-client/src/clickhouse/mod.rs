//! The requests that ClickHouse Keeper adds to the protocol.
//!
//! Oxkeeper has them with `oxkeeper.clickhouse=true`. Ask [`ClickHouse::features`] first: a server
//! without them fails a request with UNIMPLEMENTED and closes the connection.
//!
//! ```no_run
//! # use oxkeeper_client::{Client, Error};
//! # async fn example(client: Client) -> Result<(), Error> {
//! use oxkeeper_client::clickhouse::{Change, Feature};
//!
//! let clickhouse = client.clickhouse();
//! if clickhouse.features().await?.has(Feature::RemoveRecursive) {
//!     clickhouse.multi(&[
//!         Change::RemoveRecursive { path: "/jobs/old", limit: 1000 },
//!         Change::CreateIfNotExists { path: "/jobs/new", node: "data".into() },
//!     ]).await?;
//! }
//! # Ok(())
//! # }
//! ```

mod changes;
mod reads;

use proto::clickhouse::FEATURES_NODE;
pub use proto::clickhouse::{ANY_STAT, Feature, Features, ListFilter, REMOVED_NODES_MAX};
use proto::{ErrorCode, Request};

pub use self::changes::Change;
pub use self::reads::{ListOptions, Listed, Listing, Read, ReadResult};
use crate::machine::OnReply;
use crate::pending::body;
use crate::{Client, Pending, Watching};

/// ClickHouse's requests on a client's session; see [`Client::clickhouse`].
#[derive(Debug, Clone, Copy)]
pub struct ClickHouse<'a> {
    reads: Watching<'a>,
}

impl Client {
    /// The requests that ClickHouse Keeper adds to the protocol; see [`crate::clickhouse`].
    pub fn clickhouse(&self) -> ClickHouse<'_> {
        self.reading().clickhouse()
    }
}

impl<'a> Watching<'a> {
    /// As [`Client::clickhouse`], but [`ClickHouse::list`] sets a child watch.
    pub fn clickhouse(&self) -> ClickHouse<'a> {
        ClickHouse { reads: *self }
    }
}

impl ClickHouse<'_> {
    /// The features of the server that the client is connected to, regardless of the chroot. Apache
    /// ZooKeeper has none.
    pub fn features(&self) -> Pending<Features> {
        let request = Request::GetData { path: Some(FEATURES_NODE.into()), watch: false };
        let read = body(|r| Ok(Features::from_bytes(r.buffer()?.unwrap_or_default())));
        self.reads.client.call(&request, Some(FEATURES_NODE), OnReply::Nothing, |reply| match reply
        {
            Err(error) if error.code() == ErrorCode::NoNode => Ok(Features::default()),
            reply => read(reply),
        })
    }
}
