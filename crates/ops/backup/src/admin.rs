//! The client of a server's `/backup` routes.

use std::io::{self, Cursor, Read};
use std::time::Duration;

use admin_types::txn_header;
use history::Stamp;
use ops::admin_port::{
    self, AdminClient, Error as AdminError, Method, RequestBuilder, Response, StatusCode, Url,
};
use ops::runtime::wait_for;
use proto::jute::Reader;
use proto::{TxnHeader, Zxid};
use serde::Deserialize;
use tokio::time::timeout;

use crate::error::{Error, Result};
use crate::manifest::Range;

/// After this silence a server counts as down, so that a backup fails over soon.
const STALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The log waits while a report is sent.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

/// One server's admin port.
#[derive(Clone)]
pub struct Admin {
    client: AdminClient,
    pub url: Url,
}

/// The answer of `GET /backup/status`.
#[derive(Debug, Deserialize)]
pub struct Status {
    pub(crate) ensemble: Option<String>,
    /// The id of a standalone server's history.
    pub(crate) history: Option<String>,
    pub(crate) clock: Option<ServerClock>,
    pub(crate) is_standalone: bool,
    /// The first transaction whose digest was not that of the server's tree.
    pub(crate) digest_mismatch: Option<Position>,
    #[serde(with = "crate::hex_zxid")]
    pub(crate) applied: Zxid,
    /// Oldest first.
    pub(crate) snapshots: Vec<Position>,
    /// The position at the `time` of the query.
    pub(crate) position: Option<Position>,
}

#[derive(Debug, Clone, Deserialize)]
pub(crate) struct ServerClock {
    pub time_ms: i64,
    /// Changes when `uptime_ms` starts anew.
    pub process: Option<String>,
    pub uptime_ms: i64,
}

#[derive(Debug, Clone, Copy, Deserialize)]
pub(crate) struct Position(#[serde(with = "crate::hex_zxid")] pub Zxid);

impl Status {
    /// Whether no other member can have an older snapshot.
    pub fn has_whole_history(&self) -> bool {
        self.is_standalone || self.snapshots.first().is_some_and(|first| first.0 == Zxid::ZERO)
    }

    pub fn begins_before(&self, other: &Status) -> bool {
        let start =
            |status: &Status| status.snapshots.first().map_or(status.applied, |first| first.0);
        start(self) < start(other)
    }

    /// Whether this is a sound member of the ensemble of `other`, and has applied as much.
    pub fn can_stand_for(&self, other: &Status) -> bool {
        !self.is_standalone
            && self.ensemble == other.ensemble
            && self.digest_mismatch.is_none()
            && self.applied >= other.applied
    }
}

impl Admin {
    pub fn all(client: &AdminClient) -> Vec<Self> {
        client.urls().iter().map(|url| Admin { client: client.clone(), url: url.clone() }).collect()
    }

    pub fn name(&self) -> String {
        admin_port::server_name(&self.url)
    }

    pub fn other_members(&self) -> Vec<Self> {
        let urls = wait_for(self.client.other_members(&self.url));
        urls.into_iter().map(|url| Admin { client: self.client.clone(), url }).collect()
    }

    pub fn status(&self, query: &[(&str, String)]) -> Result<Status> {
        wait_for(self.ask_status(query))
    }

    pub(crate) fn has_login(&self) -> bool {
        self.client.has_login()
    }

    /// As [`Admin::status`], for asking several servers at once.
    pub async fn ask_status(&self, query: &[(&str, String)]) -> Result<Status> {
        self.client.find_token(&self.url).await?;
        let mut request = self.request("/backup/status", query);
        // Some parameters make the server read its logs.
        if query.is_empty() {
            request = request.timeout(STALL_TIMEOUT);
        }
        match AdminClient::send(&self.url, request).await {
            Err(AdminError::Refused { status: StatusCode::NOT_FOUND, .. }) => {
                Err(Error::Unsupported(self.name()))
            }
            response => Ok(admin_port::json(response?).await?),
        }
    }

    /// The snapshot at `zxid`, or a current one.
    pub(crate) fn snapshot(&self, zxid: Option<Zxid>) -> Result<SnapshotDownload> {
        let query: Vec<_> = zxid.iter().map(|zxid| ("zxid", zxid.to_string())).collect();
        let body = Body::new(self.send(self.request("/backup/snapshot", &query))?);
        let mut frames = Frames { body, frame: Vec::new() };
        // Empty frames keep the connection alive while the server writes the file.
        while frames.next()?.is_some_and(<[u8]>::is_empty) {}
        let description = serde_json::from_slice(&frames.frame)
            .map_err(|error| AdminError::malformed(&self.url, &error))?;
        Ok(SnapshotDownload { description, body: frames.body })
    }

    /// The transactions after a position: up to the present, or without end.
    pub(crate) fn log(&self, after: Zxid, follows: bool) -> Result<LogStream, AdminError> {
        let query = [("after", after.to_string()), ("follow", follows.to_string())];
        let response = self.send(self.request("/backup/log", &query))?;
        let header = |name| response.headers().get(name)?.to_str().ok();
        let last_header = header("txn-header").map(str::to_owned);
        let last_digests = header("tree-digests").and_then(|text| serde_json::from_str(text).ok());
        let last_write = header("last-write").and_then(Stamp::parse);
        let timeout = if follows { STALL_TIMEOUT } else { Duration::MAX };
        let frames = Frames { body: Body { timeout, ..Body::new(response) }, frame: Vec::new() };
        Ok(LogStream { last_header, last_digests, last_write, frames })
    }

    /// Tells the server, for its metrics, that all before this heartbeat is stored. A failure shows
    /// there as a backup that gets old; an earlier release has no such route.
    pub(crate) fn report(&self, time_ms: i64) {
        let request = self.client.request(Method::POST, &self.url, "/backup/report");
        let _ = self.send(request.query(&[("time", time_ms)]).timeout(REPORT_TIMEOUT));
    }

    fn request(&self, route: &str, query: &[(&str, String)]) -> RequestBuilder {
        self.client.request(Method::GET, &self.url, route).query(query)
    }

    fn send(&self, request: RequestBuilder) -> Result<Response, AdminError> {
        wait_for(AdminClient::send(&self.url, request))
    }
}

#[derive(Debug, Deserialize)]
pub(crate) struct SnapshotDescription {
    #[serde(with = "crate::hex_zxid")]
    pub zxid: Zxid,
    /// The file's name, whose suffix says how it is compressed.
    pub name: String,
    pub bytes: u64,
    pub taken_ms: i64,
    /// Of the transaction `zxid`, if the log has it.
    pub txn_header: Option<String>,
    pub txn_time_ms: Option<i64>,
    pub tree_digest: Option<i64>,
}

pub(crate) struct SnapshotDownload {
    pub description: SnapshotDescription,
    pub body: Body,
}

pub(crate) struct LogStream {
    /// Of the transaction that the stream begins after, if the server's log has it.
    pub last_header: Option<String>,
    /// Of the tree after that transaction in any locale, if the server has only a snapshot there.
    last_digests: Option<Vec<i64>>,
    /// The last write in that snapshot.
    last_write: Option<Stamp>,
    frames: Frames,
}

pub(crate) enum LogItem<'a> {
    Txn(TxnHeader, &'a [u8]),
    /// Everything that the server had applied at this time has been sent.
    Heartbeat {
        time_ms: i64,
    },
}

fn last_stamp(range: &Range) -> Option<Stamp> {
    let time_ms = txn_header::time_ms(range.last_header.as_ref()?)?;
    Some(Stamp { zxid: range.last, time_ms })
}

impl LogStream {
    /// Whether the server has something else at the end of `range`.
    pub fn contradicts(&self, range: &Range) -> bool {
        if let Some((theirs, ours)) = self.last_header.as_ref().zip(range.last_header.as_ref()) {
            return theirs != ours;
        }
        if let Some((theirs, ours)) = self.last_digests.as_ref().zip(range.last_digest) {
            return !theirs.contains(&ours);
        }
        self.last_write.zip(last_stamp(range)).is_some_and(|(theirs, ours)| theirs.rules_out(ours))
    }

    pub fn next(&mut self) -> Result<Option<LogItem<'_>>, AdminError> {
        if self.frames.next()?.is_none() {
            return Ok(None);
        }
        let frame = &self.frames.frame[..];
        if let Ok(time) = frame.try_into() {
            return Ok(Some(LogItem::Heartbeat { time_ms: i64::from_be_bytes(time) }));
        }
        match TxnHeader::decode(&mut Reader::new(frame)) {
            Ok(header) => Ok(Some(LogItem::Txn(header, frame))),
            Err(error) => Err(AdminError::malformed(self.frames.body.response.url(), &error)),
        }
    }
}

const FRAME_STEP_BYTES: usize = 1 << 20;

/// A body of frames, each with its length in front.
struct Frames {
    body: Body,
    frame: Vec<u8>,
}

impl Frames {
    fn next(&mut self) -> Result<Option<&[u8]>, AdminError> {
        if !self.body.fill()? {
            return Ok(None);
        }
        let mut length = [0; 4];
        self.body.take_exactly(&mut length)?;
        let length = u32::from_be_bytes(length) as usize;
        // Memory grows with what comes, not with what is announced.
        self.frame.clear();
        while self.frame.len() < length {
            let at = self.frame.len();
            self.frame.resize(length.min(at + FRAME_STEP_BYTES), 0);
            self.body.take_exactly(&mut self.frame[at..])?;
        }
        Ok(Some(&self.frame))
    }
}

/// A response as a blocking reader.
pub(crate) struct Body {
    response: Response,
    chunk: Cursor<Vec<u8>>,
    timeout: Duration,
}

impl Body {
    fn new(response: Response) -> Self {
        Body { response, chunk: Cursor::default(), timeout: Duration::MAX }
    }

    pub fn next_chunk(&mut self) -> Result<Option<Vec<u8>>, AdminError> {
        if !self.fill()? {
            return Ok(None);
        }
        let start = self.chunk.position() as usize;
        let mut chunk = std::mem::take(&mut self.chunk).into_inner();
        chunk.drain(..start);
        Ok(Some(chunk))
    }

    /// Returns whether there is more to read.
    fn fill(&mut self) -> Result<bool, AdminError> {
        while self.chunk.position() == self.chunk.get_ref().len() as u64 {
            let next = wait_for(async { timeout(self.timeout, self.response.chunk()).await });
            match next.map_err(|elapsed| AdminError::io(self.response.url(), &elapsed))? {
                Ok(Some(chunk)) => self.chunk = Cursor::new(chunk.into()),
                Ok(None) => return Ok(false),
                Err(error) => return Err(AdminError::io(self.response.url(), &error)),
            }
        }
        Ok(true)
    }

    fn take_exactly(&mut self, into: &mut [u8]) -> Result<(), AdminError> {
        self.read_exact(into).map_err(|error| match error.downcast() {
            Ok(error) => error,
            Err(error) => AdminError::io(self.response.url(), &error),
        })
    }
}

impl Read for Body {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.fill().map_err(io::Error::other)?;
        self.chunk.read(into)
    }
}
