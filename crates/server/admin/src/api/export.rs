//! Produces an export chunk by chunk, each when the connection has room for it.
//!
//! Unlike the shell's export, it keeps no reply from one chunk to the next. A reader that stalls
//! therefore holds little memory, and gets nothing that an ACL has hidden meanwhile.

use std::sync::Arc;

use axum::body::Bytes;
use client::{AclList, Data, ErrorCode, PageCursor, Pending, Stat};
use history::{Reservation, acl_bytes};
use ops::subtree::{self, Kind, Record};
use rbac::Coverage;

use crate::api::error::{Error, Result};
use crate::api::memory::{append_line, names_bytes, request_bytes};
use crate::api::request::Caller;
use crate::api::traversal::{Level, Reader, Received, Traversal};
use crate::counted;

const PAGE: u32 = 10_000;

/// Parents first, siblings sorted. ZooKeeper's own nodes stay out of an export of the root.
pub(crate) struct Export(Traversal<Lines>);

/// Reads each node as a line of the export, within the caller's share of the memory.
struct Lines {
    caller: Arc<Caller>,
    root: String,
}

struct Read {
    data: Pending<(Data, Stat)>,
    acl: Pending<(AclList, Stat)>,
    /// `None` for a read that is awaited at once; the caller has room for that.
    _memory: Option<Reservation>,
}

struct Listing {
    is_read: bool,
    memory: Reservation,
}

impl Export {
    pub fn new(caller: Arc<Caller>, root: &str) -> Self {
        Export(Traversal::new(Lines { caller, root: root.to_owned() }, root))
    }

    /// The next node, with the memory that its record takes.
    pub async fn next_node(&mut self) -> Result<Option<(Record, Stat, Reservation)>> {
        self.0.next().await
    }

    /// Whole lines of about `bytes`; none at the end.
    pub async fn next_chunk(&mut self, bytes: usize) -> Result<Bytes> {
        let Export(traversal) = self;
        // The names that are left may be sent only while their parents can still be listed.
        for at in 0..traversal.levels().len() {
            traversal.reader.caller.client.exists(&traversal.levels()[at].parent).await?;
        }
        let mut lines = Vec::new();
        let mut memory = traversal.reader.caller.memory.empty();
        while lines.len() < bytes
            && let Some((record, _, _copies)) = traversal.next().await?
        {
            append_line(&mut lines, &record.to_json(), &mut memory)?;
        }
        traversal.discard_replies();
        Ok(counted(lines, memory))
    }
}

impl Lines {
    fn record(&self, path: &str, data: Data, acl: AclList, stat: &Stat) -> Record {
        let below = &path[self.root.trim_end_matches('/').len()..];
        let words = serde_json::from_value(subtree::acl_json(acl.entries()));
        Record {
            path: if below == "/" { String::new() } else { below.to_owned() },
            data: data.bytes().map(<[u8]>::to_vec),
            acl: words.unwrap_or_default(),
            kind: Kind::of(stat.ephemeral_owner),
            sequence: Some(stat.sequence_counter()).filter(|next| *next != stat.num_children),
            is_granted: path == self.root && self.caller.access.coverage(path) != Coverage::None,
        }
    }
}

impl Reader for Lines {
    type Request = Read;
    type Node = (Record, Stat, Reservation);
    type Listing = Listing;
    type Error = Error;

    /// What is read ahead in vain at the end of a chunk never exceeds what was used.
    const FIRST_READ_AHEAD: usize = 1;

    fn request(&self, path: &str) -> Read {
        let client = &self.caller.client;
        Read { data: client.get(path), acl: client.acl(path), _memory: None }
    }

    fn request_ahead(&self, path: &str) -> Option<Read> {
        let bytes = 2 * (request_bytes(path.len()) + self.caller.reply_max_bytes());
        let memory = self.caller.memory.reserve_optional(bytes)?;
        Some(Read { _memory: Some(memory), ..self.request(path) })
    }

    async fn receive(
        &mut self,
        path: &str,
        depth: usize,
        read: Read,
    ) -> Result<Option<Received<Self>>> {
        let replies = async { Ok::<_, client::Error>((read.data.await?, read.acl.await?.0)) };
        let ((data, stat), acl) = match replies.await {
            Err(error) if error.code() == ErrorCode::NoNode && depth > 0 => return Ok(None),
            replies => replies?,
        };
        let memory = &self.caller.memory;
        let copies = memory.reserve(data.len() + 2 * acl_bytes(&acl))?;
        let level =
            (stat.num_children > 0).then(|| memory.reserve(size_of::<Level<Self>>() + path.len()));
        let listing = level.transpose()?.map(|memory| Listing { is_read: false, memory });
        Ok(Some(((self.record(path, data, acl, &stat), stat, copies), listing)))
    }

    async fn more_names(&self, parent: &str, listing: &mut Listing) -> Result<Option<Vec<String>>> {
        if std::mem::replace(&mut listing.is_read, true) {
            return Ok(None);
        }
        let mut names = Vec::new();
        let mut next = Some(PageCursor::default());
        while let Some(cursor) = next {
            let page = match self.caller.client.children_page(parent, cursor, PAGE).await {
                Err(error) if error.code() == ErrorCode::NoNode => break,
                page => page?,
            };
            listing.memory.grow(names_bytes(&page.children))?;
            names.extend(page.children);
            next = page.next;
        }
        names.retain(|name| parent != "/" || name != "zookeeper");
        names.sort_unstable();
        // A child that is deleted and created again appears in two pages.
        names.dedup();
        Ok(Some(names))
    }
}
