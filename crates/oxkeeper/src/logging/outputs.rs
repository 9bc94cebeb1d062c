use std::io::{self, Write};
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use config::{Config, SystemProperties};
use tracing::level_filters::LevelFilter;

use super::record::{Format, Record};
use super::rolling::{RollingFile, parse_size};

/// The rotation settings of Java's sample configuration.
const FILE_MAX: &str = "256MB";
const FILE_BACKUPS: u32 = 20;
const AUDIT_MAX_BYTES: u64 = 10 << 20;
const AUDIT_BACKUPS: u32 = 10;

/// The console, the log file and the audit file.
#[derive(Debug, Default)]
pub(super) struct Outputs(Mutex<State>);

#[derive(Debug)]
struct State {
    format: Format,
    my_id: String,
    console: LevelFilter,
    file: Option<(LevelFilter, RollingFile)>,
    /// Without it, audit events go to the ordinary outputs.
    audit: Option<(LevelFilter, RollingFile)>,
}

impl Default for State {
    fn default() -> Self {
        State {
            format: Format::Text,
            my_id: String::new(),
            console: LevelFilter::INFO,
            file: None,
            audit: None,
        }
    }
}

impl Outputs {
    /// Returns a warning for each setting that cannot be applied.
    pub(super) fn configure(&self, config: &Config, properties: &SystemProperties) -> Vec<String> {
        let mut problems = Vec::new();
        let mut state = self.lock();
        state.console = threshold(properties, "zookeeper.console.threshold");
        state.my_id = config.ensemble.my_id.map_or_else(String::new, |id| id.to_string());
        if properties
            .value("zookeeper.log.format")
            .is_some_and(|format| format.eq_ignore_ascii_case("json"))
        {
            state.format = Format::Json;
        }
        state.file = open(properties, "zookeeper.log.file", &mut problems, |path, problems| {
            let size = properties.value("zookeeper.log.maxfilesize").unwrap_or(FILE_MAX);
            let max_bytes = parse_size(size).unwrap_or_else(|| {
                problems.push(format!(
                    "zookeeper.log.maxfilesize={size} is not a valid size; using {FILE_MAX}"
                ));
                256 << 20
            });
            let backups = properties.value("zookeeper.log.maxbackupindex");
            let backups = backups.and_then(|count| count.trim().parse().ok());
            RollingFile::open(path, max_bytes, backups.unwrap_or(FILE_BACKUPS))
        })
        .map(|file| (threshold(properties, "zookeeper.log.threshold"), file));
        if state.file.is_none() && !problems.is_empty() {
            // The lines of a file that cannot be opened must appear somewhere.
            state.console = state.console.max(threshold(properties, "zookeeper.log.threshold"));
        }
        if config.audit.enabled {
            state.audit = open(properties, "zookeeper.auditlog.file", &mut problems, |path, _| {
                RollingFile::open(path, AUDIT_MAX_BYTES, AUDIT_BACKUPS)
            })
            .map(|file| (threshold(properties, "zookeeper.auditlog.threshold"), file));
        }
        problems
    }

    /// The most verbose level of any output.
    pub(super) fn max_level(&self) -> LevelFilter {
        let state = self.lock();
        let file = state.file.as_ref().map_or(LevelFilter::OFF, |(level, _)| *level);
        state.console.max(file)
    }

    /// Sets the level of both the console and the file.
    pub(super) fn set_level(&self, level: LevelFilter) {
        let mut state = self.lock();
        state.console = level;
        if let Some((of_file, _)) = &mut state.file {
            *of_file = level;
        }
    }

    pub(super) fn write(&self, record: &Record<'_>, is_audit: bool) {
        let mut state = self.lock();
        let State { format, my_id, console, file, audit } = &mut *state;
        if let Some((level, audit)) = audit.as_mut().filter(|_| is_audit) {
            if record.level <= *level {
                audit.write(&record.text(Format::Audit, my_id));
            }
            return;
        }
        let text = record.text(*format, my_id);
        if record.level <= *console {
            // The reader may have closed the pipe.
            let _ = io::stdout().lock().write_all(text.as_bytes());
        }
        if let Some((_, file)) = file.as_mut().filter(|(level, _)| record.level <= *level) {
            file.write(&text);
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Opens the file named by the property `name`, below `zookeeper.log.dir`.
fn open(
    properties: &SystemProperties,
    name: &str,
    problems: &mut Vec<String>,
    open: impl FnOnce(&Path, &mut Vec<String>) -> io::Result<RollingFile>,
) -> Option<RollingFile> {
    let file = properties.value(name).filter(|file| !file.is_empty())?;
    let path = Path::new(properties.value("zookeeper.log.dir").unwrap_or(".")).join(file);
    match open(&path, problems) {
        Ok(file) => Some(file),
        Err(error) => {
            problems.push(format!(
                "Cannot open log file {}: {error}; logging to standard output instead",
                path.display()
            ));
            None
        }
    }
}

fn threshold(properties: &SystemProperties, name: &str) -> LevelFilter {
    properties.value(name).map_or(LevelFilter::INFO, level_of)
}

/// The level with this name; INFO for an unknown name.
pub(super) fn level_of(name: &str) -> LevelFilter {
    match name.trim().to_ascii_uppercase().as_str() {
        "OFF" => LevelFilter::OFF,
        "ERROR" | "FATAL" => LevelFilter::ERROR,
        "WARN" => LevelFilter::WARN,
        "DEBUG" => LevelFilter::DEBUG,
        "TRACE" | "ALL" => LevelFilter::TRACE,
        _ => LevelFilter::INFO,
    }
}

pub(super) fn name_of(level: LevelFilter) -> &'static str {
    match level.into_level() {
        None => "OFF",
        Some(level) => level.as_str(),
    }
}
