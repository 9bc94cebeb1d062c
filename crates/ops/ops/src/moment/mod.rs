//! A moment of a history: a zxid, a time or an age.

mod time;

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use client::Zxid;
use jiff::Timestamp;

use self::time::parse_time;

/// A decimal number that is a Unix time this close to now may be meant as one.
const UNIX_TIME_DISTANCE_MAX_S: i64 = 366 * 86_400;

/// The value of `--at` and `--since`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    /// Just after this transaction.
    Zxid(Zxid),
    /// After all transactions up to this time, in ms since 1970.
    Time(i64),
    /// A time in ms since 1970 that was given as an age, and so is another one in each run.
    Age(i64),
}

impl FromStr for Moment {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let now = Timestamp::now();
        if let Some(zxid) = Zxid::parse(text) {
            return match text.parse().ok().and_then(|number| as_unix_time(number, now)) {
                Some(time) => Err(format!("write {time} for a Unix time, or {zxid} for a zxid")),
                None => Ok(Moment::Zxid(zxid)),
            };
        }
        if let Some(time) = parse_time(text) {
            return time.map(|time| Moment::Time(time.as_millisecond()));
        }
        let before_now = |age: Duration| now.checked_sub(age).map_or(0, Timestamp::as_millisecond);
        parse_age(text).map(|age| Moment::Age(before_now(age).max(0))).ok_or_else(|| {
            "expected a zxid (0x1a2b or decimal), a time (2026-03-01T14:30:00Z, local time without \
             the Z, @1772375400, or as `date` prints it in English), or an age (10m)"
                .to_owned()
        })
    }
}

/// The `@` form of a number that is a recent time in seconds or milliseconds.
fn as_unix_time(number: i64, now: Timestamp) -> Option<String> {
    let is_recent = |seconds: i64| (now.as_second() - seconds).abs() < UNIX_TIME_DISTANCE_MAX_S;
    let seconds = number / 1000;
    let ms = number % 1000;
    let of_seconds = is_recent(number).then(|| format!("@{number}"));
    of_seconds.or_else(|| is_recent(seconds).then(|| format!("@{seconds}.{ms:03}")))
}

fn parse_age(text: &str) -> Option<Duration> {
    let age = text.trim_start_matches('-').trim_end_matches("ago").trim_end();
    // A number without a unit is a mistyped zxid.
    humantime::parse_duration(Some(age).filter(|age| age.ends_with(char::is_alphabetic))?).ok()
}

impl fmt::Display for Moment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Moment::Zxid(zxid) => zxid.fmt(f),
            Moment::Time(time_ms) | Moment::Age(time_ms) => f.write_str(&time_text(*time_ms)),
        }
    }
}

/// RFC 3339 in UTC with milliseconds, which `--at` accepts.
pub fn time_text(time_ms: i64) -> String {
    let time = Timestamp::from_millisecond(time_ms);
    time.map_or_else(|_| format!("{time_ms} ms"), |time| format!("{time:.3}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_a_zxid_a_time_or_an_age() {
        assert_eq!("0x10".parse(), Ok(Moment::Zxid(Zxid(16))));
        assert_eq!("16".parse(), Ok(Moment::Zxid(Zxid(16))));
        for time in ["1970-01-01T00:00:01.5Z", "1970-01-01 01:00:01.500+01:00", &time_text(1500)] {
            assert_eq!(time.parse(), Ok(Moment::Time(1500)), "{time}");
        }
        assert!(matches!("2026-03-01 14:30".parse(), Ok(Moment::Time(_))));
        let Ok(Moment::Age(time_ms)) = "2h ago".parse() else { panic!("an age is a time") };
        assert_eq!((Timestamp::now().as_millisecond() - time_ms) / 3_600_000, 2);
        for bad in ["", "-1", "1.5", "0x", "1a2b", "yesterday", "2026-13-01"] {
            assert!(bad.parse::<Moment>().is_err(), "{bad}");
        }
    }

    #[test]
    fn a_number_that_may_be_a_unix_time_is_refused() {
        let now = Timestamp::now().as_second();
        let refusal = |number: i64| number.to_string().parse::<Moment>().unwrap_err();
        assert!(refusal(now).contains(&format!("@{now} for a Unix time, or {now:#x} for")));
        assert!(refusal(now * 1000 + 5).contains(&format!("@{now}.005")));
        assert_eq!(format!("{now:#x}").parse(), Ok(Moment::Zxid(Zxid(now))));
        assert_eq!("4294967297".parse(), Ok(Moment::Zxid(Zxid::new(1, 1))));
    }
}
