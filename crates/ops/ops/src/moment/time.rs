//! The spellings of a time that `--at` and `--since` accept.

use jiff::civil::DateTime;
use jiff::fmt::{rfc2822, strtime};
use jiff::tz::{AmbiguousOffset, Offset, TimeZone};
use jiff::{Timestamp, Zoned};

/// As `date` prints in the C, American and British locales, and the shell in `stat`; without the zone.
const DATE_FORMATS: [&str; 5] = [
    "%a %b %d %H:%M:%S %Y",
    "%a %b %d %I:%M:%S %p %Y",
    "%a %d %b %H:%M:%S %Y",
    "%a %d %b %Y %I:%M:%S %p",
    "%a %d %b %Y %H:%M:%S",
];
/// The year 5138. Larger numbers are milliseconds, or worse.
const UNIX_SECONDS_MAX: u64 = 100_000_000_000;

/// Parses a time; `None` if the text is none, and an error if it has no single meaning.
pub fn parse_time(text: &str) -> Option<Result<Timestamp, String>> {
    parse(text, &TimeZone::try_system().unwrap_or_else(|_| local_zone_fallback()))
}

/// A machine without a time zone uses UTC; one whose `TZ` cannot be found means another.
fn local_zone_fallback() -> TimeZone {
    match std::env::var("TZ").unwrap_or_default().trim_start_matches(':') {
        "" | "UTC" | "Etc/UTC" | "GMT" => TimeZone::UTC,
        _ => TimeZone::unknown(),
    }
}

fn parse(text: &str, local: &TimeZone) -> Option<Result<Timestamp, String>> {
    if let Some(seconds) = text.strip_prefix('@') {
        return unix_time(seconds);
    }
    if let Ok(time) = text.parse() {
        return Some(Ok(time));
    }
    if let Ok(time) = text.parse::<DateTime>() {
        return Some(in_local_zone(time, local));
    }
    let words: Vec<&str> = text.split_whitespace().collect();
    let with_zone = (1..words.len()).filter(|at| is_zone(words[*at])).find_map(|at| {
        let rest = [&words[..at], &words[at + 1..]].concat().join(" ");
        Some(in_named_zone(date_time(&rest)?, words[at], local))
    });
    with_zone.or_else(|| Some(in_local_zone(date_time(&words.join(" "))?, local))).or_else(|| {
        let has_offset = words.last().is_some_and(|zone| offset(zone).is_some());
        let time = rfc2822::parse(text).ok().filter(|_| has_offset);
        time.as_ref().map(Zoned::timestamp).map(Ok)
    })
}

fn unix_time(text: &str) -> Option<Result<Timestamp, String>> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    if ![whole, fraction].concat().bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let seconds: u64 = whole.parse().ok()?;
    if seconds >= UNIX_SECONDS_MAX {
        let ms = seconds % 1000;
        let seconds = seconds / 1000;
        return Some(Err(format!("@ takes seconds; for milliseconds write @{seconds}.{ms:03}")));
    }
    let ms: u64 = format!("{fraction:0<3.3}").parse().ok()?;
    Timestamp::from_millisecond((seconds * 1000 + ms).cast_signed()).ok().map(Ok)
}

/// Parses a date and time without a zone. A weekday that does not fit the date is refused.
fn date_time(text: &str) -> Option<DateTime> {
    let with_format = |format: &&str| strtime::parse(format, text).ok()?.to_datetime().ok();
    DATE_FORMATS.iter().find_map(with_format).or_else(|| text.parse().ok())
}

fn is_zone(word: &str) -> bool {
    let is_name = word.len() >= 3 && word.bytes().all(|byte| byte.is_ascii_alphabetic());
    is_name || offset(word).is_some()
}

fn offset(zone: &str) -> Option<Offset> {
    if matches!(zone, "UTC" | "GMT") {
        return Some(Offset::UTC);
    }
    let digits = zone.replace(':', "");
    strtime::parse("%z", format!("{digits:0<5}")).ok().filter(|_| digits.len() >= 3)?.offset()
}

/// Reads `time` in a zone that is an offset or this machine's abbreviation. Other abbreviations are
/// not unique: CST is used in China, Cuba and the United States.
fn in_named_zone(time: DateTime, zone: &str, local: &TimeZone) -> Result<Timestamp, String> {
    let readings = local.to_ambiguous_timestamp(time);
    let fits = |reading: &Timestamp| {
        local.to_datetime(*reading) == time
            && local.to_offset_info(*reading).abbreviation().eq_ignore_ascii_case(zone)
    };
    let local_readings = [readings.earlier(), readings.later()].into_iter().flatten().filter(fits);
    let fixed = offset(zone).and_then(|offset| offset.to_timestamp(time).ok());
    let mut found: Vec<_> = local_readings.chain(fixed).collect();
    found.dedup();
    match found[..] {
        [time] => Ok(time),
        // With TZ=UTC+3, `date` prints the local time as UTC.
        [one, other, ..] => Err(format!("{zone} has two meanings here; write {one} or {other}")),
        [] => Err(format!(
            "{zone} does not name this machine's time zone at that time; give an offset, as in \
             {time}+01:00, or set TZ"
        )),
    }
}

fn in_local_zone(time: DateTime, local: &TimeZone) -> Result<Timestamp, String> {
    if local.is_unknown() {
        return Err(format!("this machine's time zone is unknown; write {time}Z, or an offset"));
    }
    match local.to_ambiguous_timestamp(time).offset() {
        AmbiguousOffset::Unambiguous { offset } => {
            offset.to_timestamp(time).map_err(|error| error.to_string())
        }
        AmbiguousOffset::Gap { before, after } | AmbiguousOffset::Fold { before, after } => {
            Err(format!(
                "the clocks were changed at that local time; write {time}{before} or {time}{after}"
            ))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn in_berlin(text: &str) -> Option<Result<String, String>> {
        let zone = TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        parse(text, &zone).map(|time| time.map(|time| time.to_string()))
    }

    #[test]
    fn what_date_and_the_shell_print_is_read() {
        for text in [
            "@1772375405",
            "@1772375405.000000000",
            "Sun Mar  1 14:30:05 UTC 2026",
            "Sun Mar 01 15:30:05 CET 2026",
            "Sun Mar 01 15:30:05 cet 2026",
            "Sun Mar  1 03:30:05 PM CET 2026",
            "Sun 01 Mar 2026 02:30:05 PM UTC",
            "Sun  1 Mar 14:30:05 GMT 2026",
            "Sun Mar  1 17:30:05 +03 2026",
            "Sun Mar  1 20:00:05 +0530 2026",
            "Sun Mar  1 15:30:05 2026",
            "Sun, 01 Mar 2026 09:30:05 -0500",
            "Sun, 01 Mar 2026 14:30:05 GMT",
            "2026-03-01T15:30:05,000000000+01:00",
            "2026-03-01 15:30:05+01:00",
            "2026-03-01 15:30:05 +0100",
            "2026-03-01 14:30:05 UTC",
            "2026-03-01 15:30:05,000",
        ] {
            assert_eq!(in_berlin(text), Some(Ok("2026-03-01T14:30:05Z".into())), "{text}");
        }
        assert_eq!(in_berlin("@1.5"), Some(Ok("1970-01-01T00:00:01.5Z".into())));
        let second = in_berlin("Sun Oct 25 02:30:00 CET 2026");
        assert_eq!(second, Some(Ok("2026-10-25T01:30:00Z".into())));
    }

    #[test]
    fn a_time_without_a_single_meaning_is_refused() {
        for (text, advice) in [
            ("Sun Mar  1 14:30:05 CST 2026", "give an offset"),
            ("Sun, 01 Mar 2026 14:30:05 CST", ""),
            ("Sun Mar  1 14:30:05 CEST 2026", "give an offset"),
            ("Mon Mar  1 14:30:05 UTC 2026", ""),
            ("2026-10-25 02:30", "2026-10-25T02:30:00+02 or 2026-10-25T02:30:00+01"),
            ("2026-03-29 02:30", "clocks were changed"),
            ("@1772375405123", "@1772375405.123"),
            ("@-5", ""),
            ("@", ""),
            ("03/01/2026 14:30", ""),
            ("14:30", ""),
        ] {
            let error = in_berlin(text).map_or(String::new(), |time| time.expect_err(text));
            assert!(error.contains(advice), "{text}: {error}");
        }
        assert!(parse("2026-03-01 14:30", &TimeZone::unknown()).unwrap().is_err());
        let misnamed = parse("Sun Mar  1 14:30:05 UTC 2026", &TimeZone::posix("UTC+3").unwrap());
        let advice = "2026-03-01T17:30:05Z or 2026-03-01T14:30:05Z";
        assert!(misnamed.unwrap().unwrap_err().contains(advice));
    }
}
