//! The agent's rule file.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use bounded::Limit;
use fancy_regex::Regex;
use saphyr::{ScanError, Yaml, YamlLoader};
use saphyr_parser::Parser;

use super::object_name::ObjectName;
use super::{Bean, Error, pattern};

/// The size limit of a rule file. Real ones have a few kilobytes.
const FILE_MAX_BYTES: u64 = 4 << 20;

/// The keys of a file that are applied. `startDelaySeconds` needs no effect: all beans exist at once.
const FILE_KEYS: [(&str, Shape); 9] = [
    ("rules", Shape::Any),
    ("lowercaseOutputName", Shape::Flag),
    ("lowercaseOutputLabelNames", Shape::Flag),
    ("includeObjectNames", Shape::List),
    ("whitelistObjectNames", Shape::List),
    ("excludeObjectNames", Shape::List),
    ("blacklistObjectNames", Shape::List),
    ("excludeObjectNameAttributes", Shape::MapOfLists),
    ("startDelaySeconds", Shape::Single),
];
/// The keys of a rule that are applied.
const RULE_KEYS: [(&str, Shape); 9] = [
    ("pattern", Shape::Single),
    ("name", Shape::Single),
    ("value", Shape::Single),
    ("valueFactor", Shape::Single),
    ("help", Shape::Single),
    ("type", Shape::Single),
    ("labels", Shape::Map),
    ("attrNameSnakeCase", Shape::Flag),
    ("cache", Shape::Flag),
];

/// The type of value that a key takes.
#[derive(Clone, Copy)]
enum Shape {
    Any,
    Single,
    Flag,
    List,
    Map,
    MapOfLists,
}

impl Shape {
    /// What `value` must be, if it is something else. A null counts as no value.
    fn expected(self, value: &Yaml<'_>) -> Option<&'static str> {
        let is_map_of = |shape: Shape| {
            value.is_mapping()
                && entries(Some(value)).values().all(|item| shape.expected(item).is_none())
        };
        let (fits, name) = match self {
            Shape::Any => return None,
            Shape::Single => (text(value).is_some(), "a single value"),
            Shape::Flag => (flag(value).is_some(), "true or false"),
            Shape::List => (
                value.as_sequence().is_some_and(|list| list.len() == texts(value).len()),
                "a list of names",
            ),
            Shape::Map => (is_map_of(Shape::Single), "a map of single values"),
            Shape::MapOfLists => (is_map_of(Shape::List), "a map of lists"),
        };
        (!fits && !value.is_null()).then_some(name)
    }
}

/// What a rule file says.
#[derive(Debug, Default)]
pub struct Rules {
    /// The rules and keys that are left out, each with its reason.
    pub skipped: Vec<String>,
    pub(crate) list: Vec<Rule>,
    pub(crate) has_lowercase_names: bool,
    pub(crate) has_lowercase_labels: bool,
    included: Option<Vec<ObjectName>>,
    excluded: Vec<ObjectName>,
    excluded_attributes: Vec<(ObjectName, Vec<String>)>,
}

#[derive(Debug, Default)]
pub(crate) struct Rule {
    /// Its place in the file, from 1.
    pub number: usize,
    pub pattern: Option<Regex>,
    pub name: Option<String>,
    pub value: Option<String>,
    pub factor: Option<f64>,
    pub help: Option<String>,
    pub kind: Kind,
    pub labels: Vec<(String, String)>,
    pub has_snake_case: bool,
    /// The rule has `cache: true`, so its pattern sees no value.
    pub is_cached: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Kind {
    #[default]
    Untyped,
    Gauge,
    Counter,
}

impl Rules {
    /// # Errors
    /// When the file cannot be read, or asks for a protection that this page does not have.
    pub fn read(path: &Path) -> Result<Self, Error> {
        let read = || match fs::metadata(path).map_err(|error| error.to_string())? {
            file if !file.is_file() || file.len() > FILE_MAX_BYTES => {
                Err("it is no file of at most 4 MiB".to_owned())
            }
            _ => Self::parse(&String::from_utf8_lossy(
                &bounded::read(path, Limit::Config).map_err(|error| error.to_string())?,
            )),
        };
        read().map_err(|why| Error::RuleFile(path.display().to_string(), why))
    }

    /// # Errors
    /// As [`Rules::read`].
    pub fn parse(text: &str) -> Result<Self, String> {
        let documents = load(text.trim_start_matches('\u{feff}'));
        let documents = documents.map_err(|error| format!("it is not YAML: {error}"))?;
        let empty = Yaml::Mapping(Default::default());
        let file = documents
            .first()
            .filter(|file| !file.is_null() && !file.is_badvalue())
            .unwrap_or(&empty);
        if !file.is_mapping() {
            return Err("it must be a map with keys such as rules".to_owned());
        }
        let server = get(file, "httpServer");
        if ["authentication", "ssl"]
            .iter()
            .any(|key| server.and_then(|server| get(server, key)).is_some())
        {
            return Err(
                "httpServer asks for a login or TLS, which this port does not have. Remove \
                        that and bind the port to a private address, or use the HTTPS port of \
                        PrometheusMetricsProvider"
                    .to_owned(),
            );
        }
        let names = |key, old_key| {
            let list = get(file, key).or(get(file, old_key));
            if list.is_some_and(|list| !list.is_sequence()) {
                return Err(format!("{key} or {old_key} must be a list"));
            }
            let list = list.map(texts);
            list.map(|list| list.iter().map(|name| ObjectName::parse(name)).collect()).transpose()
        };
        let mut rules = Rules {
            has_lowercase_names: is_true(file, "lowercaseOutputName"),
            has_lowercase_labels: is_true(file, "lowercaseOutputLabelNames"),
            included: names("includeObjectNames", "whitelistObjectNames")?,
            excluded: names("excludeObjectNames", "blacklistObjectNames")?.unwrap_or_default(),
            ..Rules::default()
        };
        for (name, attributes) in entries(get(file, "excludeObjectNameAttributes")) {
            rules.excluded_attributes.push((ObjectName::parse(&name)?, texts(attributes)));
        }
        rules.skipped.extend(other_keys(file, &FILE_KEYS).chain(wrong_types(file, &FILE_KEYS)));
        let Some(list) = get(file, "rules") else {
            return Ok(Rules { list: vec![Rule::default()], ..rules });
        };
        for (number, rule) in (1..).zip(list.as_sequence().ok_or("rules must be a list")?) {
            rules
                .skipped
                .extend(other_keys(rule, &RULE_KEYS).map(|why| format!("rule {number}: {why}")));
            match Rule::parse(number, rule) {
                Ok(rule) => {
                    if rule.name.is_none() && !rule.labels.is_empty() {
                        rules
                            .skipped
                            .push(format!("rule {number}: labels has no effect without name"));
                    }
                    rules.list.push(rule);
                }
                Err(why) => rules.skipped.push(format!("rule {number} is left out: {why}")),
            }
        }
        Ok(rules)
    }

    pub(crate) fn includes(&self, bean: &Bean) -> bool {
        let is_among = |names: &[ObjectName]| names.iter().any(|name| name.matches(bean));
        self.included.as_deref().is_none_or(is_among) && !is_among(&self.excluded)
    }

    pub(crate) fn excludes_attribute(&self, bean: &Bean, attribute: &str) -> bool {
        let mut lists = self.excluded_attributes.iter();
        lists.any(|(name, list)| {
            list.iter().any(|excluded| excluded == attribute) && name.matches(bean)
        })
    }
}

impl Rule {
    fn parse(number: usize, yaml: &Yaml<'_>) -> Result<Self, String> {
        let wrong = wrong_types(yaml, &RULE_KEYS);
        if !wrong.is_empty() {
            return Err(wrong.join("; "));
        }
        let field = |key| get(yaml, key).and_then(text);
        let labels = entries(get(yaml, "labels"))
            .into_iter()
            .map(|(name, value)| (name, text(value).unwrap_or_default()));
        let rule = Rule {
            number,
            pattern: field("pattern").as_deref().map(pattern::compile).transpose()?,
            name: field("name"),
            value: field("value").filter(|value| !value.is_empty()),
            factor: field("valueFactor")
                .map(|factor| {
                    factor.parse().map_err(|_| format!("valueFactor {factor:?} is no number"))
                })
                .transpose()?,
            help: field("help"),
            kind: match field("type").map(|kind| kind.to_uppercase()).as_deref() {
                Some("GAUGE") => Kind::Gauge,
                Some("COUNTER") => Kind::Counter,
                Some("UNTYPED" | "UNKNOWN") | None => Kind::Untyped,
                Some(other) => {
                    return Err(format!("type {other:?} is not GAUGE, COUNTER or UNTYPED"));
                }
            },
            labels: labels.collect(),
            has_snake_case: is_true(yaml, "attrNameSnakeCase"),
            is_cached: is_true(yaml, "cache"),
        };
        if rule.name.is_some() && rule.pattern.is_none() || !yaml.is_mapping() {
            return Err("it needs a pattern".to_owned());
        }
        if let Some(value) = &rule.value
            && !value.contains('$')
            && value.trim().parse::<f64>().is_err()
        {
            return Err(format!("value {value:?} is no number"));
        }
        if let Some(pattern) = &rule.pattern {
            let labels = rule.labels.iter().flat_map(|(name, value)| [name, value]);
            for template in rule.name.iter().chain(&rule.value).chain(labels) {
                pattern::check_template(template, pattern)?;
            }
        }
        Ok(rule)
    }
}

/// Parses YAML, with the merge key `<<` of YAML 1.1, which the agent reads. As in the agent, the
/// last of equal keys counts.
fn load(text: &str) -> Result<Vec<Yaml<'_>>, ScanError> {
    let mut loader = YamlLoader::default();
    loader.allow_duplicate_keys(true);
    Parser::new_from_str(text).load(&mut loader, true)?;
    loader.error().cloned().map_or(Ok(()), Err)?;
    Ok(loader.into_documents())
}

fn get<'a, 'b>(map: &'a Yaml<'b>, key: &str) -> Option<&'a Yaml<'b>> {
    entries(Some(map)).remove(key).filter(|value| !value.is_null())
}

/// The entries of a map, with those that it merges.
fn entries<'a, 'b>(map: Option<&'a Yaml<'b>>) -> BTreeMap<String, &'a Yaml<'b>> {
    let own = map.and_then(Yaml::as_mapping).into_iter().flatten();
    let mut all: BTreeMap<_, _> =
        own.filter_map(|(key, value)| Some((text(key)?, value))).collect();
    let Some(merged) = all.remove("<<") else { return all };
    for base in merged.as_sequence().map_or(std::slice::from_ref(merged), Vec::as_slice) {
        for (key, value) in entries(Some(base)) {
            all.entry(key).or_insert(value);
        }
    }
    all
}

/// A warning for each key that is not among those `applied`. Its value may be a password.
fn other_keys(map: &Yaml<'_>, applied: &[(&str, Shape)]) -> impl Iterator<Item = String> {
    let others =
        entries(Some(map)).into_keys().filter(|key| applied.iter().all(|(name, _)| name != key));
    others.map(|key| format!("{} has no effect here", key.escape_debug()))
}

/// A warning for each of `keys` whose value has another type.
fn wrong_types(map: &Yaml<'_>, keys: &[(&str, Shape)]) -> Vec<String> {
    let wrong = |(key, shape): &(&str, Shape)| {
        Some(format!("{key} must be {}", shape.expected(get(map, key)?)?))
    };
    keys.iter().filter_map(wrong).collect()
}

fn text(value: &Yaml<'_>) -> Option<String> {
    let number = || {
        value
            .as_integer()
            .map(|integer| integer.to_string())
            .or(value.as_floating_point().map(|real| real.to_string()))
    };
    value
        .as_str()
        .map(str::to_owned)
        .or_else(number)
        .or(value.as_bool().map(|flag| flag.to_string()))
}

fn texts(list: &Yaml<'_>) -> Vec<String> {
    list.as_sequence().into_iter().flatten().filter_map(text).collect()
}

fn is_true(map: &Yaml<'_>, key: &str) -> bool {
    get(map, key).and_then(flag) == Some(true)
}

fn flag(value: &Yaml<'_>) -> Option<bool> {
    match &*text(value)?.to_lowercase() {
        "true" | "yes" | "on" => Some(true),
        "false" | "no" | "off" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_as_people_write_it() {
        let text = "\u{feff}lowercaseOutputName: no\r\nlowercaseOutputName: yes\r\nrules:\r\n\
                    - &base {pattern: a, type: GAUGE}\r\n- {<<: *base, name: b}\r\n- pattern: '('";
        let rules = Rules::parse(text).unwrap();
        assert!(rules.has_lowercase_names && rules.skipped[0].starts_with("rule 3"));
        assert_eq!(rules.list.iter().map(|rule| rule.kind).collect::<Vec<_>>(), [Kind::Gauge; 2]);
        for empty in ["", "---\n", "{}", "# nothing"] {
            assert_eq!(Rules::parse(empty).unwrap().list.len(), 1);
        }
    }

    #[test]
    fn a_protected_page_is_not_served_openly() {
        let text = "httpServer: {authentication: {basic: {username: a, password: secret}}}";
        assert!(Rules::parse(text).is_err_and(|why| !why.contains("secret")));
    }

    #[test]
    fn each_key_and_rule_that_is_not_applied_is_named() {
        let text = "<<: {metricCustomizers: []}\nrules:\n- {pattern: (a), name: $2}\n\
                    - {pattern: a, type: HISTOGRAM}\n- {pattern: a, unit: s, labels: {<<: {b: c}}}";
        let rules = Rules::parse(text).unwrap();
        let named = [
            "metricCustomizers has no",
            "rule 1 is left",
            "rule 2 is left",
            "rule 3: unit",
            "rule 3: labels",
        ];
        assert_eq!(rules.skipped.len(), named.len());
        assert!(rules.skipped.iter().zip(named).all(|(why, start)| why.starts_with(start)));
        assert_eq!(rules.list[0].number, 3);
        assert_eq!(rules.list[0].labels, [("b".to_owned(), "c".to_owned())]);
    }

    #[test]
    fn a_value_of_the_wrong_type_is_named() {
        for (text, key) in [
            ("lowercaseOutputName: maybe", "lowercaseOutputName must"),
            ("excludeObjectNameAttributes: [a]", "Attributes must"),
            ("excludeObjectNameAttributes: {'a:b=c': d}", "Attributes must"),
            ("rules: [{pattern: [a]}]", "pattern must"),
            ("rules: [{pattern: a, labels: [a]}]", "labels must"),
            ("rules: [{pattern: a, value: x}]", "is no number"),
        ] {
            assert!(Rules::parse(text).unwrap().skipped.concat().contains(key), "{text}");
        }
    }
}
