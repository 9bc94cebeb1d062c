//! Durations, sizes and counts as people type them, in commands and in the console.

use std::time::Duration;

use admin_types::slow::THRESHOLD_MAX_MS;

/// Parses `500ms`, `10s`, `1m30s`, or a number of seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    let parsed = match text.parse::<f64>() {
        Ok(seconds) => Duration::try_from_secs_f64(seconds).ok(),
        Err(_) => humantime::parse_duration(text).ok(),
    };
    let parsed = parsed.filter(|duration| duration.as_secs() <= u64::from(u32::MAX));
    parsed.ok_or_else(|| "expected a duration such as 500ms, 10s or 2m".to_owned())
}

/// Parses a lifetime, where a bare number is rarely meant as seconds. Only 0 needs no unit.
pub fn duration_with_unit(text: &str) -> Result<Duration, String> {
    let has_unit = text.trim().parse::<f64>().ok().is_none_or(|number| number == 0.0);
    let parsed = duration(text).ok().filter(|_| has_unit);
    parsed.ok_or_else(|| "expected a duration with a unit, such as 30m, 1h or 90d".to_owned())
}

pub fn positive_duration(text: &str) -> Result<Duration, String> {
    let positive = Some(duration(text)?).filter(|duration| !duration.is_zero());
    positive.ok_or_else(|| "the duration must be greater than zero".to_owned())
}

/// Parses bytes, with a fraction and a unit such as `1.5m` or `10Mi`, as `oxkeeper.memoryLimit` does.
pub fn size<T: TryFrom<u64>>(text: &str) -> Result<T, String> {
    let Some(config::Size::Bytes(bytes)) = config::parse_size(text) else {
        return Err("expected a size such as 512, 64k, 1.5m or 10Mi".to_owned());
    };
    let fitting =
        Some(bytes).filter(|bytes| *bytes < u64::MAX).and_then(|bytes| bytes.try_into().ok());
    fitting.ok_or_else(|| "the size is too large".to_owned())
}

/// Parses a whole number, also as `10k` (thousands), `1.5m` (millions) or `10_000`.
pub fn count<T: TryFrom<u64>>(text: &str) -> Result<T, String> {
    let text = text.trim().replace('_', "").to_ascii_lowercase();
    let mut units = [("k", 3), ("m", 6), ("", 0)].into_iter();
    let scaled = units.find_map(|(unit, zeros)| Some((text.strip_suffix(unit)?, zeros)));
    let (number, zeros) = scaled.unwrap_or_default();
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let is_whole = whole.ends_with(|c: char| c.is_ascii_digit()) && fraction.len() <= zeros;
    let number = format!("{whole}{fraction:0<zeros$}").parse::<u64>().ok().filter(|_| is_whole);
    let number = number.ok_or("expected a whole number such as 500, 10k or 1.5m")?;
    number.try_into().map_err(|_| "the number is too large".to_owned())
}

pub fn positive_count<T: TryFrom<u64>>(text: &str) -> Result<T, String> {
    match count(text)? {
        0_u64 => Err("the number must be greater than zero".to_owned()),
        _ => count(text),
    }
}

/// Parses the threshold of slow requests.
pub fn threshold_ms(text: &str) -> Result<u32, String> {
    let whole =
        duration_with_unit(text).ok().filter(|threshold| threshold.subsec_nanos() % 1_000_000 == 0);
    let threshold_ms = whole.and_then(|threshold| u32::try_from(threshold.as_millis()).ok());
    threshold_ms.filter(|ms| *ms <= THRESHOLD_MAX_MS).ok_or_else(|| {
        "expected whole milliseconds with a unit, such as 50ms or 2s, up to 1h".to_owned()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_powers_of_1024_and_counts_of_1000() {
        for (text, bytes) in [("7", 7), ("1.5m", 3 << 19), ("10Mi", 10 << 20), ("1GB", 1_u64 << 30)]
        {
            assert_eq!(size(text), Ok(bytes), "{text}");
        }
        for (text, number) in
            [("7", 7), ("10K", 10_000), ("1.5m", 1_500_000), ("10_000", 10_000_u64)]
        {
            assert_eq!(count(text), Ok(number), "{text}");
        }
        for text in ["", "-1", "k", "5%", "1,5", "1e40"] {
            assert!(size::<u64>(text).is_err() && count::<u64>(text).is_err(), "{text}");
        }
        assert!(count::<u64>("1.5").is_err() && count::<u8>("1k").is_err());
    }

    #[test]
    fn durations_have_a_unit_or_are_seconds() {
        for (text, ms) in [("500ms", 500), ("1m30s", 90_000), ("2", 2000), ("1.5s", 1500), ("0", 0)]
        {
            assert_eq!(duration(text), Ok(Duration::from_millis(ms)), "{text}");
        }
        for text in ["", "-1", "soon", "NaN", "inf", "1e30", "10 parsecs"] {
            assert!(duration(text).is_err(), "{text}");
        }
        assert!(positive_duration("0s").is_err());
    }
}
