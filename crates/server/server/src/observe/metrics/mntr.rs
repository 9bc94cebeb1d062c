//! Formats metrics as the keys of `mntr`.

use config::MetricsProvider;

use super::readings::{Detail, Reading, Readings};
use super::summary::Distribution;
use super::{Number, prometheus};

/// Gives `put` every key and number that `mntr` and `/commands/monitor` show for this provider.
pub(crate) fn entries(
    provider: MetricsProvider,
    readings: impl FnOnce() -> Readings,
    put: &mut dyn FnMut(&str, Number),
) {
    match provider {
        MetricsProvider::Null => {}
        MetricsProvider::Prometheus => {
            for (name, reading) in readings() {
                prometheus::samples(name, &reading, &mut |sample| {
                    put(&sample.key(), Number::Real(sample.value));
                });
            }
        }
        MetricsProvider::Default => {
            for (name, reading) in readings() {
                put_default(name, &reading, put);
            }
        }
    }
}

/// The keys of `DefaultMetricsProvider`.
fn put_default(name: &str, reading: &Reading, put: &mut dyn FnMut(&str, Number)) {
    match reading {
        Reading::Gauge(value) => put(name, *value),
        Reading::Counter(value) => put(name, Number::Whole(*value)),
        Reading::Gauges(values) => {
            values.iter().for_each(|(key, value)| put(&format!("{key}_{name}"), *value));
        }
        Reading::Counters(values) => values
            .iter()
            .for_each(|(key, value)| put(&format!("{key}_{name}"), Number::Whole(*value))),
        Reading::Summary(detail, values) => put_summary(name, *detail, values, put),
        Reading::Summaries(detail, summaries) => summaries.iter().for_each(|(key, values)| {
            put_summary(&format!("{key}_{name}"), *detail, values, put);
        }),
    }
}

fn put_summary(
    name: &str,
    detail: Detail,
    values: &Distribution,
    put: &mut dyn FnMut(&str, Number),
) {
    put(&format!("avg_{name}"), Number::Real(values.average));
    put(&format!("min_{name}"), Number::Whole(values.min));
    put(&format!("max_{name}"), Number::Whole(values.max));
    put(&format!("cnt_{name}"), Number::Whole(values.count));
    put(&format!("sum_{name}"), Number::Whole(values.total));
    if detail == Detail::Advanced {
        for (label, at) in [("p50", 0.5), ("p95", 0.95), ("p99", 0.99), ("p999", 0.999)] {
            put(&format!("{label}_{name}"), Number::Whole(values.quantile(at)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Percentiles, Samples};
    use super::*;

    fn lines(detail: Detail, values: &Percentiles) -> Vec<String> {
        let mut lines = Vec::new();
        let reading = Reading::Summary(detail, values.distribution());
        put_default("x", &reading, &mut |key, value| lines.push(format!("{key}={}", value.text())));
        lines
    }

    #[test]
    fn a_summary_without_samples_prints_zeros() {
        let values = Percentiles::new(Samples::None);
        let zeros = ["avg_x=0.0", "min_x=0", "max_x=0", "cnt_x=0", "sum_x=0"];
        assert_eq!(lines(Detail::Basic, &values), zeros);
    }

    #[test]
    fn quantiles_are_interpolated() {
        let values = Percentiles::new(Samples::All);
        [4, 1, 3, 2].into_iter().for_each(|value| values.add(value));
        let all = ["avg_x=2.5", "min_x=1", "max_x=4", "cnt_x=4", "sum_x=10"];
        let quantiles = ["p50_x=3", "p95_x=4", "p99_x=4", "p999_x=4"];
        assert_eq!(lines(Detail::Advanced, &values), [&all[..], &quantiles].concat());
        values.reset();
        assert!(lines(Detail::Advanced, &values).contains(&"p50_x=0".to_owned()));
    }

    #[test]
    fn keys_stand_before_the_name() {
        let mut keys = Vec::new();
        let reading = Reading::Counters(vec![("app".to_owned(), 3)]);
        put_default("errors", &reading, &mut |key, value| keys.push((key.to_owned(), value)));
        assert_eq!(keys, [("app_errors".to_owned(), Number::Whole(3))]);
    }
}
