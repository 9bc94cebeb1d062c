//! Turns attributes into series, and series into Prometheus's text format.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use fancy_regex::Captures;

use super::pattern::expand;
use super::rules::{Kind, Rule};
use super::{Bean, Naming, Rules, Value};

/// Endings that version 1 of the agent keeps for the types of series that have them.
const RESERVED_ENDINGS: [&str; 4] = ["_total", "_created", "_bucket", "_info"];

/// The series that the exporter adds itself.
pub const OWN_NAMES: [&str; 2] = ["jmx_scrape_error", "jmx_scrape_duration_seconds"];

type Labels = BTreeMap<String, String>;

/// One scrape.
pub struct Page<'a> {
    rules: &'a Rules,
    naming: Naming,
    families: BTreeMap<String, Family>,
    /// The rules whose patterns have backtracked too much. They are not tried again in this scrape.
    failed_rules: BTreeSet<usize>,
}

struct Family {
    kind: Kind,
    help: String,
    samples: Vec<Sample>,
}

struct Sample {
    labels: Labels,
    /// The bean and the attribute.
    source: String,
    value: f64,
}

impl<'a> Page<'a> {
    pub fn new(rules: &'a Rules, naming: Naming) -> Self {
        Page { rules, naming, families: BTreeMap::new(), failed_rules: BTreeSet::new() }
    }

    /// The places in the list of those rules that could not be applied, from 0.
    pub fn failed_rules(&self) -> &BTreeSet<usize> {
        &self.failed_rules
    }

    /// The first rule that matches decides about each attribute.
    pub fn add(&mut self, bean: &Bean) {
        let rules = self.rules;
        if !rules.includes(bean) {
            return;
        }
        let pairs: Vec<_> =
            bean.properties.iter().map(|(key, value)| format!("{key}={value}")).collect();
        let name = format!("{}<{}><>", bean.domain, pairs.join(", "));
        for (attribute, value) in
            bean.attributes.iter().filter(|attribute| !rules.excludes_attribute(bean, attribute.0))
        {
            let shown = value.text();
            for (at, rule) in rules.list.iter().enumerate() {
                if self.failed_rules.contains(&at) {
                    continue;
                }
                let attribute = if rule.has_snake_case {
                    snake_case(attribute)
                } else {
                    (*attribute).to_owned()
                };
                let text = format!(
                    "{name}{attribute}: {}",
                    if rule.is_cached { "<cache>" } else { &shown }
                );
                // Much faster than a search for groups that finds none.
                let is_match =
                    rule.pattern.as_ref().map_or(Ok(true), |pattern| pattern.is_match(&text));
                self.failed_rules.extend(is_match.is_err().then_some(at));
                if !is_match.unwrap_or(false) {
                    continue;
                }
                let groups = rule
                    .pattern
                    .as_ref()
                    .and_then(|pattern| pattern.captures(text.as_str()).ok()?);
                let source = text.rsplit_once(':').map_or("", |(source, _)| source);
                self.record(rule, groups.as_ref(), bean, (&attribute, value), source);
                break;
            }
        }
    }

    fn record(
        &mut self,
        rule: &Rule,
        groups: Option<&Captures<'_, str>>,
        bean: &Bean,
        (attribute, value): (&str, &Value),
        source: &str,
    ) -> Option<()> {
        let factor = rule.factor.unwrap_or(1.0);
        let value = match (&rule.value, value) {
            (Some(template), _) => expand(template, groups).trim().parse::<f64>().ok()? * factor,
            (_, Value::Whole(number)) => *number as f64 * factor,
            (_, Value::Real(number)) => number * factor,
            (_, Value::Flag(flag)) => f64::from(*flag),
            (_, Value::Text(_)) => return None,
        };
        let (name, labels) = match &rule.name {
            Some(name) => {
                let label = |(name, value): &(String, String)| {
                    (expand(name, groups), expand(value, groups))
                };
                (expand(name, groups), rule.labels.iter().map(label).collect())
            }
            None => {
                let ((_, first), others) = bean.properties.split_first()?;
                (format!("{}_{first}_{attribute}", bean.domain), others.to_vec())
            }
        };
        let labels =
            labels.into_iter().filter(|(name, value)| !name.is_empty() && !value.is_empty());
        let labels = labels
            .map(|(name, value)| (safe(&name, self.rules.has_lowercase_labels), value))
            .collect();
        let mut name = safe(&name, self.rules.has_lowercase_names);
        while self.naming == Naming::Version1
            && let Some(stem) = RESERVED_ENDINGS.iter().find_map(|end| name.strip_suffix(end))
        {
            name.truncate(stem.len());
        }
        if name.is_empty() || OWN_NAMES.contains(&&*name) {
            return None;
        }
        let family = self.families.entry(name).or_insert_with(|| {
            let help = rule.help.as_ref().map(|help| expand(help, groups));
            Family {
                kind: rule.kind,
                help: help.unwrap_or(format!("{}:{attribute}", bean.domain)),
                samples: Vec::new(),
            }
        });
        if self.naming == Naming::Version1 && family.kind != rule.kind {
            family.kind = Kind::Untyped;
        }
        let source = if self.naming == Naming::Version1 { source } else { "" };
        family.samples.push(Sample { labels, source: source.to_owned(), value });
        Some(())
    }

    /// The page, in version 0.0.4 of Prometheus's text format.
    pub fn into_text(self) -> String {
        let mut out = String::new();
        for (mut name, Family { kind, help, samples }) in self.families {
            if kind == Kind::Counter && self.naming == Naming::Version1 {
                name += "_total";
            }
            let kind = format!("{kind:?}").to_lowercase();
            let _ = writeln!(out, "# HELP {name} {}\n# TYPE {name} {kind}", escape(&help));
            let distinct: BTreeSet<_> = samples.iter().map(|sample| &sample.labels).collect();
            let needs_sources = self.naming == Naming::Version1 && distinct.len() < samples.len();
            let mut seen = BTreeSet::new();
            for Sample { mut labels, source, value } in samples {
                labels.extend(needs_sources.then(|| ("_objectname".to_owned(), source)));
                let label = |(name, value): (&String, &String)| {
                    format!("{name}=\"{}\"", escape(value).replace('"', "\\\""))
                };
                let labels = labels.iter().map(label).collect::<Vec<_>>().join(",");
                let series =
                    if labels.is_empty() { name.clone() } else { format!("{name}{{{labels}}}") };
                if seen.insert(labels) {
                    let _ = writeln!(out, "{series} {value:?}");
                }
            }
        }
        out
    }
}

fn escape(text: &str) -> String {
    text.replace('\\', "\\\\").replace('\n', "\\n")
}

/// Each run of other characters than letters, digits and colons becomes one underscore.
fn safe(name: &str, is_lowercase: bool) -> String {
    let mut out =
        String::from(if name.starts_with(|c: char| c.is_ascii_digit()) { "_" } else { "" });
    for c in name.chars() {
        if c.is_ascii_alphanumeric() || c == ':' {
            out.push(if is_lowercase { c.to_ascii_lowercase() } else { c });
        } else if !out.ends_with('_') {
            out.push('_');
        }
    }
    out
}

/// A run of capitals begins a word: `SourceIP` becomes `source_ip`.
fn snake_case(name: &str) -> String {
    let mut out = String::new();
    let mut follows_capital = true;
    for c in name.chars() {
        out.extend((c.is_ascii_uppercase() && !follows_capital).then_some('_'));
        out.push(c.to_ascii_lowercase());
        follows_capital = c.is_ascii_uppercase();
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn scrape(rules: &str) -> (Vec<usize>, String) {
        let rules = Rules::parse(rules).unwrap();
        let mut page = Page::new(&rules, Naming::Version1);
        page.add(&Bean {
            domain: "org.apache.ZooKeeperService",
            properties: vec![("name0".to_owned(), "a".repeat(40))],
            attributes: vec![("Count", Value::Whole(7))],
        });
        (page.failed_rules().iter().copied().collect(), page.into_text())
    }

    #[test]
    fn no_rule_takes_the_name_of_an_own_series() {
        assert_eq!(scrape("rules: [{pattern: Count, name: jmx_scrape_error}]").1, "");
    }

    #[test]
    fn a_pattern_that_backtracks_too_much_is_reported_and_the_others_apply() {
        let (failed, text) = scrape(r"rules: [{pattern: '(a+)+\1b'}, {pattern: Count, name: n}]");
        assert_eq!(failed, [0]);
        assert!(text.ends_with("n 7.0\n"), "{text}");
    }
}
