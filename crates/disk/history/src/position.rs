use std::fmt;

use peer::changes::Change;
use proto::Zxid;

use crate::Stamp;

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

/// A position as consumers store it, with what tells its history from another one with the same zxids.
/// It is written `0x1a@1772357467455` with the time of its own transaction, and
/// `0x1a@1772357467455@0x19` with that of an earlier one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TimedPosition {
    /// The place.
    pub position: Position,
    /// A transaction up to there; `None` if no time is known.
    pub stamp: Option<Stamp>,
}

impl TimedPosition {
    /// The position after a change.
    pub fn after(change: &Change) -> Self {
        TimedPosition { position: Position::after(change), stamp: Some(Stamp::of(change.header)) }
    }

    /// Reads what [`fmt::Display`] writes. `parse_time` reads a time that is not in ms.
    pub fn parse(text: &str, parse_time: impl Fn(&str) -> Option<i64>) -> Option<Self> {
        let time_ms = |text: &str| text.parse().ok().or_else(|| parse_time(text));
        let mut parts = text.split('@');
        let position = Position::parse(parts.next()?)?;
        let Some(time) = parts.next() else { return Some(TimedPosition { position, stamp: None }) };
        let mut stamp = Stamp { zxid: position.zxid, time_ms: time_ms(time)? };
        match (parts.next(), parts.next()) {
            (None, _) => {}
            // A consumer has appended the time of the line to a position that has it already.
            (Some(again), None) if time_ms(again) == Some(stamp.time_ms) => {}
            (Some(earlier), None) => stamp.zxid = Zxid::parse(earlier)?,
            (Some(_), Some(_)) => return None,
        }
        (stamp.zxid <= position.zxid).then_some(TimedPosition { position, stamp: Some(stamp) })
    }
}

impl fmt::Display for TimedPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let position = self.position;
        match self.stamp {
            Some(stamp) if stamp.zxid == position.zxid => write!(f, "{position}@{}", stamp.time_ms),
            Some(stamp) => write!(f, "{position}@{stamp}"),
            None => position.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_back(text: &str) -> Option<String> {
        let parse_time = |time: &str| (time == "noon").then_some(1200);
        TimedPosition::parse(text, parse_time).map(|position| position.to_string())
    }

    #[test]
    fn a_position_is_read_with_and_without_its_time() {
        for text in ["0x1a", "0x1a:2", "0x1a@1200", "0x1a:2@1200", "0x1a@1200@0x19"] {
            assert_eq!(read_back(text).as_deref(), Some(text));
        }
        for text in ["26@noon", "0x1a@1200@1200", "0x1a@1200@noon"] {
            assert_eq!(read_back(text).as_deref(), Some("0x1a@1200"), "{text}");
        }
        for text in ["", "@1200", "0x1a@", "0x1a@1200@1201", "0x1a@1200@0x19@0x18"] {
            assert_eq!(read_back(text), None, "{text}");
        }
    }
}
