//! Reads the loggers of a log4j 1 properties file.

use config::{Properties, SystemProperties, parse_properties};

use super::java_config::{Appender, Logger, substitute};

pub(super) fn parse(bytes: &[u8], properties: &SystemProperties) -> Result<Vec<Logger>, String> {
    let entries = parse_properties(bytes).map_err(|error| error.to_string())?;
    let file = File { entries, properties };
    let mut loggers = Vec::new();
    for entry in file.entries.iter() {
        let name = match entry.key.as_str() {
            "log4j.rootLogger" | "log4j.rootCategory" => Some(""),
            key => {
                key.strip_prefix("log4j.logger.").or_else(|| key.strip_prefix("log4j.category."))
            }
        };
        // The file may be shared with a Kafka broker, whose variables a server does not have.
        let is_ours = |name: &&str| {
            "org.apache.zookeeper".starts_with(name) || name.starts_with("org.apache.zookeeper.")
        };
        if let Some(name) = name.filter(is_ours) {
            loggers.push(file.logger(name, &entry.value)?);
        }
    }
    if loggers.is_empty() {
        return Err("it has no log4j.rootLogger".to_owned());
    }
    Ok(loggers)
}

struct File<'a> {
    entries: Properties,
    properties: &'a SystemProperties,
}

impl File<'_> {
    /// `definition` is `LEVEL, APPENDER, ...`.
    fn logger(&self, name: &str, definition: &str) -> Result<Logger, String> {
        let definition = self.substitute(definition)?;
        let mut words = definition.split(',').map(str::trim);
        let level = words.next().filter(|level| !level.is_empty()).map(str::to_owned);
        let appenders = words.filter(|word| !word.is_empty()).map(|name| self.appender(name));
        let additivity = self.value(&format!("log4j.additivity.{name}"))?;
        Ok(Logger {
            name: name.to_owned(),
            level,
            is_exclusive: additivity.is_some_and(|value| value.eq_ignore_ascii_case("false")),
            appenders: appenders.collect::<Result<_, _>>()?,
        })
    }

    fn appender(&self, name: &str) -> Result<Appender, String> {
        let option = |option: &str| self.value(&format!("log4j.appender.{name}.{option}"));
        let class = self.value(&format!("log4j.appender.{name}"))?.unwrap_or_default();
        let rotates_by_time = class.ends_with("DailyRollingFileAppender");
        let rotates_by_size = !rotates_by_time && class.ends_with("RollingFileAppender");
        let default = |value: &str| rotates_by_size.then(|| value.to_owned());
        Ok(Appender {
            name: name.to_owned(),
            file: option("File")?,
            threshold: option("Threshold")?,
            max_size: option("MaxFileSize")?.or_else(|| default("10MB")),
            backups: option("MaxBackupIndex")?.or_else(|| default("1")),
            rotates_by_time,
            class,
        })
    }

    fn value(&self, key: &str) -> Result<Option<String>, String> {
        let entry = self.entries.iter().find(|entry| entry.key.eq_ignore_ascii_case(key));
        entry.map(|entry| self.substitute(&entry.value)).transpose()
    }

    /// Flags come before the file's own definitions.
    fn substitute(&self, text: &str) -> Result<String, String> {
        substitute(text, |name| {
            // Apache's scripts for log4j turn this variable into that flag.
            let from_script = || std::env::var("ZOO_LOG4J_PROP").ok().filter(|v| !v.is_empty());
            let flag = self.properties.lookup(name).map(str::to_owned);
            flag.or_else(|| from_script().filter(|_| name == "zookeeper.root.logger"))
                .or_else(|| Some(self.entries.find(name)?.value.clone()))
        })
    }
}
