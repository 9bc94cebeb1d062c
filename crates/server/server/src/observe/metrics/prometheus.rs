//! Metrics as Prometheus reads them: text format 0.0.4, with the names of Java's provider.

use std::fmt::Write as _;

use super::process;
use super::readings::{Detail, Reading, Readings};
use super::summary::Distribution;
use crate::observe::java_format;

/// The content type of [`page`].
pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// One line of the page.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Sample {
    name: String,
    labels: Vec<(&'static str, String)>,
    /// NaN is a quantile without samples.
    pub(super) value: f64,
}

impl Sample {
    /// Its name in `mntr`, labels included.
    pub(super) fn key(&self) -> String {
        if self.labels.is_empty() {
            return self.name.clone();
        }
        let labels = self.labels.iter().map(|(label, value)| format!("{label}=\"{value}\""));
        format!("{}{{{}}}", self.name, labels.collect::<Vec<_>>().join(","))
    }

    fn line(&self, out: &mut String) {
        *out += &self.name;
        if !self.labels.is_empty() {
            out.push('{');
            for (label, value) in &self.labels {
                let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
                let _ = write!(out, "{label}=\"{value}\",");
            }
            out.push('}');
        }
        let _ = writeln!(out, " {}", java_format::double(self.value));
    }
}

/// Renders the page. `with_process` adds the process metrics, in place of Java's JVM metrics.
pub(crate) fn page(mut readings: Readings, with_process: bool) -> String {
    if with_process {
        readings.extend(process::read());
    }
    let mut out = String::new();
    for (name, reading) in readings {
        let kind = match reading {
            // CPU time is a fractional counter.
            Reading::Gauge(_) if name.ends_with("_total") => "counter",
            Reading::Gauge(_) | Reading::Gauges(_) => "gauge",
            Reading::Counter(_) | Reading::Counters(_) => "counter",
            Reading::Summary(..) | Reading::Summaries(..) => "summary",
        };
        put_heading(&mut out, name, kind);
        samples(name, &reading, &mut |sample| sample.line(&mut out));
    }
    out
}

pub(super) fn put_heading(out: &mut String, name: &str, kind: &str) {
    let help = super::help::of(name).unwrap_or(name);
    let _ = writeln!(out, "# HELP {name} {help}\n# TYPE {name} {kind}");
}

/// The samples of one metric.
pub(super) fn samples(name: &str, reading: &Reading, put: &mut dyn FnMut(Sample)) {
    let mut one = |key: Option<&String>, value: f64| {
        let labels = key.map(|key| ("key", key.clone())).into_iter().collect();
        put(Sample { name: name.to_owned(), labels, value });
    };
    match reading {
        Reading::Gauge(value) => one(None, value.real()),
        Reading::Counter(value) => one(None, *value as f64),
        Reading::Gauges(values) => {
            values.iter().for_each(|(key, value)| one(Some(key), value.real()));
        }
        Reading::Counters(values) => {
            values.iter().for_each(|(key, value)| one(Some(key), *value as f64));
        }
        Reading::Summary(detail, values) => summary(name, None, *detail, values, put),
        Reading::Summaries(detail, summaries) => summaries
            .iter()
            .for_each(|(key, values)| summary(name, Some(key), *detail, values, put)),
    }
}

fn summary(
    name: &str,
    key: Option<&String>,
    detail: Detail,
    values: &Distribution,
    put: &mut dyn FnMut(Sample),
) {
    let quantiles: &[f64] = match detail {
        Detail::Basic => &[0.5],
        Detail::Advanced => &[0.5, 0.9, 0.99],
    };
    let labels: Vec<_> = key.map(|key| ("key", key.clone())).into_iter().collect();
    for at in quantiles {
        let mut labels = labels.clone();
        labels.push(("quantile", at.to_string()));
        let value = values.sample_at(*at).map_or(f64::NAN, |value| value as f64);
        put(Sample { name: name.to_owned(), labels, value });
    }
    let count = values.count as f64;
    put(Sample { name: format!("{name}_count"), labels: labels.clone(), value: count });
    put(Sample { name: format!("{name}_sum"), labels, value: values.total as f64 });
}

#[cfg(test)]
mod tests {
    use super::super::{Number, Percentiles, Samples};
    use super::*;

    fn lines(name: &str, reading: &Reading) -> String {
        let mut out = String::new();
        samples(name, reading, &mut |sample| sample.line(&mut out));
        out
    }

    #[test]
    fn lines_are_those_of_javas_client_library() {
        let values = Percentiles::new(Samples::Recent);
        let empty = Reading::Summary(Detail::Basic, values.distribution());
        assert_eq!(lines("x", &empty), "x{quantile=\"0.5\",} NaN\nx_count 0.0\nx_sum 0.0\n");
        [1, 2, 3].into_iter().for_each(|value| values.add(value));
        let keyed = vec![("a\"2".to_owned(), values.distribution())];
        assert_eq!(
            lines("w", &Reading::Summaries(Detail::Basic, keyed)),
            "w{key=\"a\\\"2\",quantile=\"0.5\",} 2.0\nw_count{key=\"a\\\"2\",} 3.0\n\
             w_sum{key=\"a\\\"2\",} 6.0\n"
        );
        assert_eq!(lines("up", &Reading::Gauge(Number::Whole(12))), "up 12.0\n");
    }

    #[test]
    fn mntr_has_labels_without_a_comma_at_the_end() {
        let labels = vec![("key", "a".to_owned()), ("quantile", "0.5".to_owned())];
        let sample = Sample { name: "x".to_owned(), labels, value: 1.0 };
        assert_eq!(sample.key(), "x{key=\"a\",quantile=\"0.5\"}");
    }
}
