//! Reads the loggers of a `logback.xml`.

use std::collections::BTreeMap;

use config::SystemProperties;
use roxmltree::{Document, Node, ParsingOptions};

use super::java_config::{Appender, Logger, substitute};

pub(super) fn parse(text: &str, properties: &SystemProperties) -> Result<Vec<Logger>, String> {
    let options = ParsingOptions { allow_dtd: true, ..ParsingOptions::default() };
    let document = Document::parse_with_options(text.trim_start(), options)
        .map_err(|error| error.to_string())?;
    let root = document.root_element();
    if let Some(node) = root.descendants().find(|node| is(*node, "include") || is(*node, "if")) {
        return Err(format!("<{}> is not supported", node.tag_name().name()));
    }
    let mut file = File { root, variables: BTreeMap::new(), properties };
    for node in root.children().filter(|node| is(*node, "property") || is(*node, "variable")) {
        // One that cannot be resolved is reported if it is used.
        if let (Some(name), Ok(Some(value))) =
            (node.attribute("name"), file.attribute(node, "value"))
        {
            file.variables.insert(name, value);
        }
    }
    let nodes = root.children().filter(|node| is(*node, "root") || is(*node, "logger"));
    let loggers: Vec<Logger> = nodes.map(|node| file.logger(node)).collect::<Result<_, _>>()?;
    if loggers.is_empty() {
        return Err("it has no <root> logger".to_owned());
    }
    Ok(loggers)
}

struct File<'a> {
    root: Node<'a, 'a>,
    variables: BTreeMap<&'a str, String>,
    properties: &'a SystemProperties,
}

impl File<'_> {
    fn logger(&self, node: Node<'_, '_>) -> Result<Logger, String> {
        let name = node.attribute("name").filter(|name| !name.eq_ignore_ascii_case("root"));
        let level = match node.children().find(|child| is(*child, "level")) {
            Some(level) => self.attribute(level, "value")?,
            None => self.attribute(node, "level")?,
        };
        let additivity = self.attribute(node, "additivity")?;
        Ok(Logger {
            name: name.unwrap_or_default().to_owned(),
            level,
            is_exclusive: additivity.is_some_and(|value| value.eq_ignore_ascii_case("false")),
            appenders: self.appenders_of(node, true)?,
        })
    }

    /// The appenders that a logger refers to. An `AsyncAppender` stands for those behind it.
    fn appenders_of(&self, node: Node<'_, '_>, unwraps: bool) -> Result<Vec<Appender>, String> {
        let mut appenders = Vec::new();
        for reference in node.children().filter(|child| is(*child, "appender-ref")) {
            let name = self.attribute(reference, "ref")?.unwrap_or_default();
            let is_named = |node: &Node<'_, '_>| node.attribute("name") == Some(name.as_str());
            match self.root.children().filter(|node| is(*node, "appender")).find(is_named) {
                Some(node) if unwraps && class(node).ends_with("AsyncAppender") => {
                    appenders.extend(self.appenders_of(node, false)?);
                }
                Some(node) => appenders.push(self.appender(name, node)?),
                None => appenders.push(Appender { name, ..Appender::default() }),
            }
        }
        Ok(appenders)
    }

    fn appender(&self, name: String, node: Node<'_, '_>) -> Result<Appender, String> {
        let with_class = |part: &str| node.descendants().find(|node| class(*node).contains(part));
        let threshold = with_class("ThresholdFilter").map(|filter| self.text(filter, "level"));
        let default = |part, value: &str| with_class(part).map(|_| value.to_owned());
        Ok(Appender {
            name,
            class: class(node).to_owned(),
            file: self.text(node, "file")?,
            threshold: threshold.transpose()?.flatten(),
            max_size: self.text(node, "maxFileSize")?.or_else(|| default("SizeBased", "10MB")),
            backups: self.text(node, "maxIndex")?.or_else(|| default("FixedWindow", "7")),
            rotates_by_time: with_class("TimeBased").is_some(),
        })
    }

    fn text(&self, node: Node<'_, '_>, tag: &str) -> Result<Option<String>, String> {
        let text = node.descendants().find(|node| is(*node, tag)).and_then(|node| node.text());
        text.map(|text| self.substitute(text)).transpose()
    }

    fn attribute(&self, node: Node<'_, '_>, name: &str) -> Result<Option<String>, String> {
        node.attribute(name).map(|text| self.substitute(text)).transpose()
    }

    /// The file's own definitions come before flags, and those before the environment.
    fn substitute(&self, text: &str) -> Result<String, String> {
        substitute(text, |name| {
            let value = self.variables.get(name).map(String::as_str);
            let value = value.or_else(|| self.properties.lookup(name)).map(str::to_owned);
            value.or_else(|| std::env::var(name).ok())
        })
    }
}

fn is(node: Node<'_, '_>, tag: &str) -> bool {
    node.tag_name().name().eq_ignore_ascii_case(tag)
}

fn class<'a>(node: Node<'a, '_>) -> &'a str {
    node.attribute("class").unwrap_or_default()
}
