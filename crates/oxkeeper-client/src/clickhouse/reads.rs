//! The reads of ClickHouse's dialect.

use std::borrow::Cow;

use proto::clickhouse::{ListFilter, ListRequest, Operation};
use proto::jute::Reader;
use proto::{Data, MultiRequest, OpCode, Request, Stat, SubRequest};

use super::ClickHouse;
use crate::machine::Watched;
use crate::multi::{parts_of, unknown, with_path};
use crate::operations::strings;
use crate::path::Chroot;
use crate::pending::body;
use crate::{Error, Pending};

/// What [`ClickHouse::list`] returns. The default is the names of all children.
#[derive(Debug, Clone, Copy, Default)]
pub struct ListOptions {
    filter: ListFilter,
    with_stat: bool,
    with_data: bool,
    is_recursive: bool,
    limit: Option<u32>,
    shuffle: bool,
}

impl ListOptions {
    /// Only the persistent or only the ephemeral nodes.
    #[must_use]
    pub fn filter(self, filter: ListFilter) -> Self {
        ListOptions { filter, ..self }
    }

    /// Also each node's stat. Needs `Feature::ListWithStatAndData`.
    #[must_use]
    pub fn with_stat(self) -> Self {
        ListOptions { with_stat: true, ..self }
    }

    /// Also each node's data. Needs `Feature::ListWithStatAndData`.
    #[must_use]
    pub fn with_data(self) -> Self {
        ListOptions { with_data: true, ..self }
    }

    /// All readable descendants, named by relative paths. Needs `Feature::ListWithOptions`, and
    /// cannot set a watch.
    #[must_use]
    pub fn recursive(self) -> Self {
        ListOptions { is_recursive: true, ..self }
    }

    /// At most this many nodes; 0 is no limit. Needs `Feature::ListWithOptions`.
    #[must_use]
    pub fn limit(self, limit: u32) -> Self {
        ListOptions { limit: Some(limit), ..self }
    }

    /// In random order. Needs `Feature::ListWithOptions`.
    #[must_use]
    pub fn shuffled(self) -> Self {
        ListOptions { shuffle: true, ..self }
    }

    /// The oldest request that can carry the options.
    fn op(self) -> OpCode {
        match self {
            _ if self.is_recursive || self.limit.is_some() || self.shuffle => {
                OpCode::ListWithOptions
            }
            _ if self.with_stat || self.with_data => OpCode::ListWithData,
            _ => OpCode::FilteredList,
        }
    }

    fn operation(self, path: Cow<'_, str>, watch: bool) -> Operation<'_> {
        let ListOptions { filter, with_stat, with_data, is_recursive, limit, shuffle } = self;
        let op = self.op();
        let limit = limit.unwrap_or(0);
        let list = ListRequest {
            op,
            path,
            watch,
            filter,
            with_stat,
            with_data,
            is_recursive,
            limit,
            shuffle,
        };
        Operation::List(list)
    }
}

/// The result of [`ClickHouse::list`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listing {
    /// The nodes, in no order.
    pub nodes: Vec<Listed>,
    /// The parent's stat.
    pub stat: Stat,
    /// Whether the limit has left nodes out.
    pub is_truncated: bool,
}

/// A node of a [`Listing`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listed {
    /// Its path relative to the parent.
    pub name: String,
    /// Its stat, if asked for.
    pub stat: Option<Stat>,
    /// Its data, if asked for.
    pub data: Option<Data>,
}

/// One read of [`ClickHouse::multi_read`].
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub enum Read<'a> {
    /// The stat of this node; NONODE if it is missing.
    Exists(&'a str),
    /// Data and stat of this node.
    Get(&'a str),
    /// A list below this node.
    List(&'a str, ListOptions),
}

/// The result of a [`Read`].
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ReadResult {
    /// The stat.
    Stat(Stat),
    /// Data and stat.
    Data(Data, Stat),
    /// The list.
    List(Listing),
}

impl ClickHouse<'_> {
    /// Lists a node's children. Filters, stats and data need READ on each child.
    pub fn list(&self, path: &str, options: ListOptions) -> Pending<Listing> {
        let watch = self.reads.watches();
        let request = |path: Option<_>| {
            Request::ClickHouse(options.operation(path.unwrap_or_default(), watch))
        };
        self.reads.read(path, Watched::Children, request, body(move |r| listing(options.op(), r)))
    }

    /// The paths of up to `limit` readable descendants of a node, level by level.
    pub fn descendants(&self, path: &str, limit: u32) -> Pending<Vec<String>> {
        let request = |path: Option<_>| {
            let list = ListRequest::new(OpCode::ListRecursive, path.unwrap_or_default());
            Request::ClickHouse(Operation::List(ListRequest { limit, ..list }))
        };
        let chroot = self.reads.client.chroot().clone();
        self.reads.client.request_at(path, request, move |r| {
            Ok(strings(r)?.iter().map(|path| chroot.strip(path).to_owned()).collect())
        })
    }

    /// As [`Client::multi_read`](crate::Client::multi_read), with more kinds of reads. It sets no
    /// watches.
    pub fn multi_read(&self, reads: &[Read<'_>]) -> Pending<Vec<Result<ReadResult, Error>>> {
        let client = self.reads.client;
        let parts = match reads.iter().map(|read| read.part(client.chroot())).collect() {
            Ok(parts) => parts,
            Err(error) => return Pending::rejected(error),
        };
        let paths: Vec<String> = reads.iter().map(|read| read.path().to_owned()).collect();
        client.request(&Request::MultiRead(MultiRequest { parts }), None, move |r| {
            let results = parts_of(r, |header, r| match OpCode::from_code(header.op) {
                Some(OpCode::Exists) => Ok(ReadResult::Stat(Stat::decode(r)?)),
                Some(OpCode::GetData) => Ok(ReadResult::Data(r.buffer()?.into(), Stat::decode(r)?)),
                Some(op) if op.is_clickhouse() => listing(op, r).map(ReadResult::List),
                _ => Err(unknown(header)),
            })?;
            let results = results.into_iter().zip(&paths);
            Ok(results
                .map(|(result, path)| result.map_err(|error| with_path(error, Some(path))))
                .collect())
        })
    }
}

impl<'a> Read<'a> {
    fn path(&self) -> &'a str {
        match self {
            Read::Exists(path) | Read::Get(path) | Read::List(path, _) => path,
        }
    }

    fn part(&self, chroot: &Chroot) -> Result<SubRequest<'a>, Error> {
        let path = chroot.checked(self.path())?;
        let watch = false;
        Ok(match self {
            Read::Get(_) => SubRequest::GetData { path: Some(path), watch },
            Read::Exists(_) => {
                SubRequest::ClickHouse(Operation::Read { op: OpCode::Exists, path, watch })
            }
            Read::List(_, options) => SubRequest::ClickHouse(options.operation(path, watch)),
        })
    }
}

fn listing(op: OpCode, r: &mut Reader<'_>) -> Result<Listing, Error> {
    let names = strings(r)?;
    let stat = Stat::decode(r)?;
    let (mut stats, mut data) = Default::default();
    if op != OpCode::FilteredList {
        stats = r.vector(Stat::decode)?.unwrap_or_default().into_iter();
        data = r.vector(|r| r.buffer().map(Data::from))?.unwrap_or_default().into_iter();
    }
    let nodes =
        names.into_iter().map(|name| Listed { name, stat: stats.next(), data: data.next() });
    let is_truncated = op == OpCode::ListWithOptions && r.bool()?;
    Ok(Listing { nodes: nodes.collect(), stat, is_truncated })
}
