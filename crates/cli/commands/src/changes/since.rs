//! The values of `--since`.

use command_line::{Moment, time_text};
use jiff::Timestamp;

/// Translates a value into the feed's `since` parameter.
pub(super) fn parse(text: &str) -> Result<String, String> {
    let text = text.trim();
    let is_time_or_zxid = |part: &str| {
        part.parse::<i64>().is_ok() || part.parse::<Timestamp>().is_ok() || is_position(part)
    };
    let is_checked = text.split_once('@').is_some_and(|(position, rest)| {
        is_position(position) && rest.split('@').all(is_time_or_zxid)
    });
    if matches!(text, "oldest" | "now") || is_checked || text.contains(':') && is_position(text) {
        return Ok(text.to_owned());
    }
    match text.parse() {
        Ok(Moment::Zxid(_)) => Ok(text.to_owned()),
        Ok(Moment::Time(time_ms) | Moment::Age(time_ms)) => Ok(time_text(time_ms)),
        Err(why) => Err(format!("{why}; or a position (0x1a:2@1772357467455), oldest or now")),
    }
}

fn is_position(text: &str) -> bool {
    let is_zxid = |text: &str| matches!(text.parse(), Ok(Moment::Zxid(_)));
    // Only in hex, because 09:30 is a time of day.
    let is_part = |(zxid, count): (&str, &str)| {
        zxid.starts_with("0x") && is_zxid(zxid) && count.parse::<u32>().is_ok()
    };
    text.split_once(':').map_or_else(|| is_zxid(text), is_part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_pass_and_times_become_utc() {
        for text in [
            "0",
            "26",
            "0x1A",
            "0x1a:2",
            "0x1a:2@17",
            "0x1a@17@0x19",
            "26@2026-03-01T09:30:00.120Z",
            "oldest",
            "now",
        ] {
            assert_eq!(parse(text).unwrap(), text);
        }
        for text in ["2026-03-01T10:30:00+01:00", "@1772357400", "Sun Mar  1 10:30:00 +01 2026"] {
            assert_eq!(parse(text).unwrap(), "2026-03-01T09:30:00.000Z");
        }
        for text in ["10m", "1h 30m ago", "2026-03-01", "2026-03-01 09:30", "500years"] {
            assert!(parse(text).unwrap().parse::<Timestamp>().is_ok(), "{text}");
        }
        for text in ["", "1a", "09:30", "-5", "0x1a@", "yesterday"] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
