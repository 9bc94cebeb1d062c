//! Points in a history: `--at`, and how zxids and times are printed and stored.

use std::fmt;
use std::str::FromStr;

use jiff::tz::TimeZone;
use jiff::{Timestamp, civil};
use proto::Zxid;

/// The value of `--at`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// Just after this transaction.
    Zxid(Zxid),
    /// After all transactions up to this time, in ms since 1970.
    Time(i64),
}

impl FromStr for Point {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        let point = history::parse_zxid(text).map(Point::Zxid);
        point.or_else(|| parse_time(text).map(|time| Point::Time(time.as_millisecond()))).ok_or(
            "expected a zxid (0x1a2b or decimal), a time (2026-03-01T14:30:00Z; without an \
             offset it is local time), or an age (10m)",
        )
    }
}

fn parse_time(text: &str) -> Option<Timestamp> {
    let local = || text.parse::<civil::DateTime>().ok()?.to_zoned(TimeZone::system()).ok();
    let age = || {
        let age = text.trim_start_matches('-').trim_end_matches("ago").trim_end();
        // A number without a unit is a mistyped zxid.
        let age = Some(age).filter(|age| age.ends_with(char::is_alphabetic))?;
        Timestamp::now().checked_sub(commands::duration(age).ok()?).ok()
    };
    text.parse().ok().or_else(|| local().map(|time| time.timestamp())).or_else(age)
}

impl fmt::Display for Point {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Point::Zxid(zxid) => zxid.fmt(f),
            Point::Time(time_ms) => f.write_str(&time_text(*time_ms)),
        }
    }
}

/// RFC 3339 in UTC with milliseconds, which `--at` accepts.
pub(crate) fn time_text(time_ms: i64) -> String {
    let time = Timestamp::from_millisecond(time_ms);
    time.map_or_else(|_| format!("{time_ms} ms"), |time| format!("{time:.3}"))
}

/// A zxid in JSON is a hex string.
pub(crate) mod hex {
    use proto::Zxid;
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(zxid: &Zxid, to: S) -> Result<S::Ok, S::Error> {
        to.collect_str(zxid)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Zxid, D::Error> {
        history::parse_zxid(&String::deserialize(from)?).ok_or_else(|| D::Error::custom("no zxid"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_is_a_zxid_a_time_or_an_age() {
        assert_eq!("0x10".parse(), Ok(Point::Zxid(Zxid(16))));
        assert_eq!("16".parse(), Ok(Point::Zxid(Zxid(16))));
        for time in ["1970-01-01T00:00:01.5Z", "1970-01-01 01:00:01.500+01:00", &time_text(1500)] {
            assert_eq!(time.parse(), Ok(Point::Time(1500)), "{time}");
        }
        assert!(matches!("2026-03-01 14:30".parse(), Ok(Point::Time(_))));
        let Ok(Point::Time(time_ms)) = "2h ago".parse() else { panic!("an age is a time") };
        assert_eq!((Timestamp::now().as_millisecond() - time_ms) / 3_600_000, 2);
        for bad in ["", "-1", "1.5", "0x", "1a2b", "yesterday", "2026-13-01"] {
            assert!(bad.parse::<Point>().is_err(), "{bad}");
        }
    }
}
