//! A running server as a source: its own snapshots and logs, over the admin port.

use proto::Zxid;
use storage::snapshot::SnapshotReader;

use super::{Source, Span, Visitor, read_snapshot};
use crate::admin::{Admin, LogItem, Status};
use crate::error::Result;

pub struct ServerHistory {
    admin: Admin,
    span: Option<Span>,
}

impl ServerHistory {
    /// The history up to the moment of `status`.
    pub fn new(admin: Admin, status: &Status) -> Self {
        let snapshots: Vec<Zxid> = status.snapshots.iter().map(|position| position.0).collect();
        let span = Span { snapshots, last: status.applied, times_ms: None };
        ServerHistory { admin, span: Some(span).filter(|span| !span.snapshots.is_empty()) }
    }
}

impl Source for ServerHistory {
    fn name(&self) -> String {
        self.admin.name()
    }

    fn spans(&self) -> Vec<Span> {
        self.span.iter().cloned().collect()
    }

    fn snapshot(&self, zxid: Zxid) -> Result<Option<SnapshotReader>> {
        let download = self.admin.snapshot(Some(zxid))?;
        let place = format!("{}/{}", self.name(), download.description.name);
        read_snapshot(Box::new(download.body), &place).map(Some)
    }

    fn scan(&self, after: Zxid, visit: &mut Visitor<'_>) -> Result<()> {
        let end = self.span.as_ref().map_or(after, |span| span.last);
        let mut stream = self.admin.log(after, false)?;
        while let Some(item) = stream.next()? {
            if let LogItem::Txn(header, txn) = item
                && (header.zxid > end || visit(&header, txn)?.is_break())
            {
                break;
            }
        }
        Ok(())
    }

    fn zxid_at(&self, time_ms: i64) -> Result<Option<Zxid>> {
        let position = self.admin.status(&[("time", time_ms.to_string())])?.position;
        let end = self.span.as_ref().map(|span| span.last);
        Ok(position.zip(end).map(|(position, end)| position.0.min(end)))
    }
}
