use std::fmt;

use peer::changes::Change;
use proto::Zxid;

/// A place in the stream of changes: `0x1a` is after that transaction, and `0x1a:2` after its first
/// two changes. It means the same on every server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Position {
    zxid: Zxid,
    /// `None` for the whole transaction.
    changes: Option<u32>,
}

impl Position {
    /// The position after a change.
    pub fn after(change: &Change) -> Self {
        Position {
            zxid: change.header.zxid,
            changes: (!change.is_last).then_some(change.index + 1),
        }
    }

    /// Reads what [`fmt::Display`] writes; the zxid may also be decimal.
    pub fn parse(text: &str) -> Option<Self> {
        let Some((zxid, changes)) = text.split_once(':') else {
            return Zxid::parse(text).map(Position::from);
        };
        let zxid = Zxid::parse(zxid).filter(|zxid| zxid.counter() > 0)?;
        Some(Position { zxid, changes: Some(changes.parse().ok()?) })
    }

    /// The transaction that it is in, or after.
    pub fn zxid(self) -> Zxid {
        self.zxid
    }

    /// Where a reader has to begin, so that it gets all that follows this position.
    pub fn start(self) -> Zxid {
        Zxid(self.zxid.0 - i64::from(self.changes.is_some()))
    }

    /// Whether `change` comes after this position.
    pub fn precedes(self, change: &Change) -> bool {
        let zxid = change.header.zxid;
        zxid > self.zxid || (zxid == self.zxid && self.changes.is_some_and(|n| change.index >= n))
    }

    /// The later of this position and the end of a transaction.
    #[must_use]
    pub fn max(self, zxid: Zxid) -> Self {
        if zxid >= self.zxid { zxid.into() } else { self }
    }
}

impl From<Zxid> for Position {
    fn from(zxid: Zxid) -> Self {
        Position { zxid, changes: None }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.zxid.fmt(f)?;
        self.changes.map_or(Ok(()), |changes| write!(f, ":{changes}"))
    }
}
