//! The site's `logback.xml` or `log4j.properties`, translated into the `zookeeper.log.*` settings.

use std::path::{Path, PathBuf};

use bounded::Limit;
use config::{Config, Origin, Source, SystemProperties, path_of_url};
use tracing::level_filters::LevelFilter;

use super::outputs::{level_of, name_of};
use super::{log4j, logback};

const INSTEAD: &str = "Set log.dir, log.file, log.threshold, log.maxfilesize, log.maxbackupindex \
                       and console.threshold in zoo.cfg instead";
const AUDIT_LOGGER: &str = "org.apache.zookeeper.audit";
/// The loggers that every line of a server passes, from the outermost on. The root has no name.
const SERVER_LOGGERS: [&str; 4] = ["", "org", "org.apache", "org.apache.zookeeper"];

/// A logger of either format.
#[derive(Debug, Default)]
pub(super) struct Logger {
    pub name: String,
    pub level: Option<String>,
    /// `additivity=false`: the appenders of outer loggers are not used.
    pub is_exclusive: bool,
    pub appenders: Vec<Appender>,
}

/// An appender of either format, with its variables replaced.
#[derive(Debug, Default)]
pub(super) struct Appender {
    pub name: String,
    pub class: String,
    pub file: Option<String>,
    pub threshold: Option<String>,
    pub max_size: Option<String>,
    pub backups: Option<String>,
    pub rotates_by_time: bool,
}

/// The server's properties with those of the logging file, and messages for the operator.
pub(super) struct Translation {
    pub properties: SystemProperties,
    pub info: Option<String>,
    pub warnings: Vec<String>,
}

pub(super) fn translate(config: &Config) -> Translation {
    let properties = config.properties.clone();
    let mut translation = Translation { properties, info: None, warnings: Vec::new() };
    let Some(path) = find(config) else { return translation };
    match read(&path, &config.properties) {
        Ok(loggers) => translation.apply(&path, &loggers),
        Err(why) => {
            translation.warnings.push(format!("{} is not used: {why}. {INSTEAD}", path.display()));
        }
    }
    translation
}

/// The file that a flag names, or else the one in the configuration directory, which Apache's
/// scripts put on the class path.
fn find(config: &Config) -> Option<PathBuf> {
    const FLAGS: [&str; 3] =
        ["logback.configurationFile", "log4j.configuration", "log4j2.configurationFile"];
    const NAMES: [&str; 5] =
        ["logback.xml", "log4j.properties", "log4j.xml", "log4j2.xml", "log4j2.properties"];
    let beside = match &config.source {
        Source::File(path) => path.parent().map(Path::to_owned),
        _ => None,
    };
    let directories = [beside, std::env::var_os("ZOOCFGDIR").map(PathBuf::from)];
    let search = |name: &Path| {
        directories
            .iter()
            .flatten()
            .map(|directory| directory.join(name))
            .find(|path| path.exists())
    };
    match FLAGS.iter().find_map(|flag| config.properties.lookup(flag)).map(path_of_url) {
        Some(named) if named.exists() => Some(named),
        Some(named) => search(&named).or(Some(named)),
        None => NAMES.iter().find_map(|name| search(Path::new(name))),
    }
}

fn read(path: &Path, properties: &SystemProperties) -> Result<Vec<Logger>, String> {
    let bytes = bounded::read(path, Limit::Config).map_err(|error| error.to_string())?;
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    if name.starts_with("log4j2") || name.starts_with("log4j") && name.ends_with(".xml") {
        return Err("only logback.xml and log4j 1 properties files are read".to_owned());
    }
    let text = config::text::decode(&bytes);
    if text.trim_start().starts_with('<') {
        logback::parse(&text, properties)
    } else {
        log4j::parse(&bytes, properties)
    }
}

impl Translation {
    fn apply(&mut self, path: &Path, loggers: &[Logger]) {
        let mut level = LevelFilter::INFO;
        let mut appenders: Vec<&Appender> = Vec::new();
        for name in SERVER_LOGGERS {
            for logger in loggers.iter().filter(|logger| logger.name == name) {
                level = logger.level.as_deref().map_or(level, level_of);
                appenders.retain(|_| !logger.is_exclusive);
                appenders.extend(&logger.appenders);
            }
        }
        let level_at =
            |appender: &Appender| appender.threshold.as_deref().map_or(level, level_of).min(level);
        let console = appenders.iter().find(|appender| appender.class.ends_with("ConsoleAppender"));
        // Only one file is written: the one that gets the most lines.
        let files = appenders.iter().rev().filter(|appender| appender.file.is_some());
        let file = files.max_by_key(|appender| level_at(appender));
        let mut ignored: Vec<String> = Vec::new();
        for appender in &appenders {
            if ![console, file].into_iter().flatten().any(|used| used.name == appender.name) {
                ignored.push(format!("appender {}", appender.name));
            }
        }
        let console_level = match (console, file) {
            (Some(console), _) => level_at(console),
            (None, Some(_)) => LevelFilter::OFF,
            (None, None) => level,
        };
        self.set("console.threshold", name_of(console_level), path);
        self.set("log.threshold", name_of(file.map_or(level, |file| level_at(file))), path);
        if let Some(file) = file {
            self.use_file(path, file);
        }
        for logger in
            loggers.iter().filter(|logger| logger.name.starts_with("org.apache.zookeeper."))
        {
            let file = logger.appenders.iter().find_map(|appender| appender.file.as_deref());
            match file.filter(|_| logger.name.starts_with(AUDIT_LOGGER)) {
                Some(file) => self.set("auditlog.file", &absolute(file), path),
                None => ignored.push(format!("logger {}", logger.name)),
            }
        }
        let path = path.display();
        self.info = Some(format!(
            "Log file, level and rotation are taken from {path}; its patterns are not (see log.format)"
        ));
        if !ignored.is_empty() {
            self.warnings.push(format!(
                "{path}: ignoring {}. Oxkeeper logs to the console and to one named file, with one \
                 level each. {INSTEAD}",
                ignored.join(", ")
            ));
        }
    }

    fn use_file(&mut self, path: &Path, appender: &Appender) {
        // The scripts always pass these two as flags, so only zoo.cfg overrides the logging file.
        let in_zoo_cfg = |name| {
            let property = self.properties.property(name);
            property.is_some_and(|property| matches!(property.origin, Origin::File { .. }))
        };
        if !in_zoo_cfg("zookeeper.log.file") && !in_zoo_cfg("zookeeper.log.dir") {
            let file = absolute(appender.file.as_deref().unwrap_or_default());
            self.properties.set("zookeeper.log.file", file, Origin::BuiltIn);
        }
        let is_size_set = self.properties.value("zookeeper.log.maxfilesize").is_some();
        if appender.rotates_by_time && !is_size_set {
            self.warnings.push(format!(
                "{}: appender {} rotates by time, but Oxkeeper rotates by size only. Set \
                 log.maxfilesize and log.maxbackupindex in zoo.cfg",
                path.display(),
                appender.name
            ));
        }
        match &appender.max_size {
            Some(size) => self.set("log.maxfilesize", size, path),
            None if appender.rotates_by_time => {}
            // A plain file, which logrotate may look after.
            None => self.set("log.maxfilesize", &u64::MAX.to_string(), path),
        }
        if let Some(backups) = &appender.backups {
            self.set("log.maxbackupindex", backups, path);
        }
    }

    /// Sets a property unless zoo.cfg or a flag has set it.
    fn set(&mut self, key: &str, value: &str, path: &Path) {
        let name = format!("zookeeper.{key}");
        if self.properties.value(&name).is_none() {
            self.properties.set(name, value, Origin::File { path: path.to_owned(), line: 1 });
        }
    }
}

/// A relative file is in the working directory, not in `log.dir`.
fn absolute(file: &str) -> String {
    std::path::absolute(file).map_or_else(|_| file.to_owned(), |path| path.display().to_string())
}

/// Replaces `${name}` and `${name:-default}`, also within the replacements.
pub(super) fn substitute(
    text: &str,
    lookup: impl Fn(&str) -> Option<String>,
) -> Result<String, String> {
    const REPLACEMENTS_MAX: usize = 100;
    let mut result = text.trim().to_owned();
    for _ in 0..REPLACEMENTS_MAX {
        // The last one has no other inside.
        let Some(start) = result.rfind("${") else { return Ok(result) };
        let Some(length) = result[start..].find('}') else { return Ok(result) };
        let variable = &result[start + 2..start + length];
        let value = match variable.split_once(":-") {
            Some((name, default)) => lookup(name).unwrap_or_else(|| default.to_owned()),
            None => lookup(variable).ok_or_else(|| format!("${{{variable}}} is not defined"))?,
        };
        result.replace_range(start..=start + length, &value);
    }
    Err(format!("the variables in {text:?} refer to each other"))
}
