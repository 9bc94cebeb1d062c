//! Finds where the last changes begin, without reading more of the history than needed.

use std::collections::VecDeque;
use std::time::Duration;

use history::{Error, Position, Recording};
use proto::Zxid;

use super::filter::Filter;
use crate::admin::stream::StreamWriter;

/// How many transactions are searched, one after the other, before the whole history is.
const DISTANCES: [u32; 2] = [4000, 200_000];
/// For a log that lags behind the quorum.
const LOG_WAIT: Duration = Duration::from_millis(500);

/// The position before the last `count` changes between `since` and `limit`.
pub(super) fn start(
    filter: &Filter<'_>,
    recording: &Recording,
    since: Position,
    limit: Zxid,
    count: usize,
    out: &StreamWriter,
) -> Result<Position, Error> {
    let back = |distance| Some(Zxid::new(limit.epoch(), limit.counter().checked_sub(distance)?));
    let nearer = DISTANCES.into_iter().filter_map(back).filter(|zxid| *zxid > since.start());
    for from in nearer.filter(|zxid| zxid.counter() > 0).map(Position::from).chain([since]) {
        let mut reader = recording.changes(from.start(), &filter.options.path)?;
        let mut latest = VecDeque::new();
        while reader.position() < limit {
            let has_read = reader.read(limit, &mut |changes| {
                for change in filter.shown(from, changes) {
                    if latest.len() > count {
                        latest.pop_front();
                    }
                    latest.push_back(Position::after(change));
                }
            })?;
            if out.is_closed() || filter.server.status().is_stopping() {
                return Err(Error::NotServing);
            }
            if !has_read {
                reader.wait(LOG_WAIT);
            }
        }
        if latest.len() > count {
            return Ok(latest[0]);
        }
    }
    Ok(since)
}
