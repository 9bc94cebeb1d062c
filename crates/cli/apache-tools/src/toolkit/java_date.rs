//! Times as Java prints them in English.

use std::fmt;

use jiff::Timestamp;
use jiff::tz::TimeZone;

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
/// Day 0 of 1970 was a Thursday.
const WEEKDAYS: [&str; 7] = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"];
/// 1582-10-15, in days since 1970: before it Java counts by the Julian calendar.
const GREGORIAN_FROM_DAY: i64 = -141_427;

/// Turns times into texts, in one time zone.
#[derive(Debug, Clone)]
pub(crate) struct DateFormatter {
    zone: TimeZone,
}

impl DateFormatter {
    /// In the time zone of the system or of the variable `TZ`.
    pub(crate) fn system() -> Self {
        DateFormatter { zone: TimeZone::system() }
    }

    /// `DateFormat.getDateTimeInstance(SHORT, LONG)`: `12/17/26, 5:55:58 AM UTC`.
    pub(crate) fn short(&self, wall_ms: i64) -> impl fmt::Display + use<> {
        let time = self.local(wall_ms);
        fmt::from_fn(move |f| {
            let Local { year, month, day, hour, minute, second, .. } = time;
            let half = if hour < 12 { "AM" } else { "PM" };
            let year = year % 100;
            let hour = (hour + 11) % 12 + 1;
            write!(
                f,
                "{month}/{day}/{year:02}, {hour}:{minute:02}:{second:02} {half} {}",
                time.zone
            )
        })
    }

    /// `Date.toString`: `Thu Dec 17 05:55:58 UTC 2026`.
    pub(crate) fn long(&self, wall_ms: i64) -> impl fmt::Display + use<> {
        let time = self.local(wall_ms);
        fmt::from_fn(move |f| {
            let Local { weekday, year, month, day, hour, minute, second, .. } = time;
            let weekday = WEEKDAYS[weekday];
            let month = MONTHS[month - 1];
            write!(
                f,
                "{weekday} {month} {day:02} {hour:02}:{minute:02}:{second:02} {} {year}",
                time.zone
            )
        })
    }

    /// Any 64-bit number is a time: damaged files hold strange ones.
    fn local(&self, wall_ms: i64) -> Local {
        let nearest = Timestamp::from_millisecond(wall_ms).unwrap_or(match wall_ms {
            ..0 => Timestamp::MIN,
            _ => Timestamp::MAX,
        });
        let zone = self.zone.to_offset_info(nearest);
        let seconds = wall_ms.div_euclid(1000) + i64::from(zone.offset().seconds());
        let day = seconds.div_euclid(86_400);
        let second = seconds.rem_euclid(86_400);
        let (year, month, day_of_month) = civil_from_days(day);
        Local {
            weekday: day.rem_euclid(7) as usize,
            // There is no year 0, and Java does not say on which side of it a year is.
            year: if year > 0 { year } else { 1 - year },
            month,
            day: day_of_month,
            hour: second / 3600,
            minute: second / 60 % 60,
            second: second % 60,
            zone: zone.abbreviation().to_owned(),
        }
    }
}

struct Local {
    weekday: usize,
    year: i64,
    month: usize,
    day: i64,
    hour: i64,
    minute: i64,
    second: i64,
    zone: String,
}

/// Year, month (1 to 12) and day of a day since 1970. Years that start in March put the leap day
/// last (Howard Hinnant's algorithm).
fn civil_from_days(day: i64) -> (i64, usize, i64) {
    let (year, day_of_year) = match day {
        ..GREGORIAN_FROM_DAY => {
            let day = day + 719_470;
            let year = (4 * day + 3).div_euclid(1461);
            (year, day - (1461 * year).div_euclid(4))
        }
        _ => {
            let day = day + 719_468;
            let era = day.div_euclid(146_097);
            let day = day.rem_euclid(146_097);
            let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
            (year + era * 400, day - (365 * year + year / 4 - year / 100))
        }
    };
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day_of_month = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = (month_from_march + 2) % 12 + 1;
    (year + i64::from(month <= 2), month as usize, day_of_month)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What OpenJDK 17 prints.
    #[test]
    fn any_number_is_the_date_that_java_sees_in_it() {
        let dates = DateFormatter { zone: TimeZone::UTC };
        for (wall_ms, short, long) in [
            (0, "1/1/70, 12:00:00 AM UTC", "Thu Jan 01 00:00:00 UTC 1970"),
            (1_797_486_984_531, "12/17/26, 5:56:24 AM UTC", "Thu Dec 17 05:56:24 UTC 2026"),
            (-1, "12/31/69, 11:59:59 PM UTC", "Wed Dec 31 23:59:59 UTC 1969"),
            (-12_219_292_800_000, "10/15/82, 12:00:00 AM UTC", "Fri Oct 15 00:00:00 UTC 1582"),
            (-12_219_292_800_001, "10/4/82, 11:59:59 PM UTC", "Thu Oct 04 23:59:59 UTC 1582"),
            (-62_135_769_600_001, "12/31/01, 11:59:59 PM UTC", "Fri Dec 31 23:59:59 UTC 1"),
            (i64::MAX, "8/17/94, 7:12:55 AM UTC", "Sun Aug 17 07:12:55 UTC 292278994"),
            (i64::MIN, "12/2/55, 4:47:04 PM UTC", "Sun Dec 02 16:47:04 UTC 292269055"),
            (-(1 << 60), "2/1/09, 2:05:53 AM UTC", "Sun Feb 01 02:05:53 UTC 36531909"),
        ] {
            assert_eq!(dates.short(wall_ms).to_string(), short);
            assert_eq!(dates.long(wall_ms).to_string(), long);
        }
    }
}
