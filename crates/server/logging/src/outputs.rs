use std::io::{self, Write};
use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use config::{Config, SystemProperties};
use tracing::Level;
use tracing::level_filters::LevelFilter;

use super::queue::{Kind, Pushed, Queue};
use super::record::{Format, Record};
use super::rolling::{RollingFile, parse_size};

/// The rotation settings of Java's sample configuration.
const FILE_MAX: &str = "256MB";
const FILE_BACKUPS: u32 = 20;
const AUDIT_MAX_BYTES: u64 = 10 << 20;
const AUDIT_BACKUPS: u32 = 10;

/// For each output and kind of line; about 50,000 lines.
const QUEUE_BYTES: usize = 8 << 20;
/// How long startup and exit wait for an output that makes no progress.
const STALL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the exit waits for outputs that are merely slow.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(10);
/// How long standard error waits for earlier lines of standard output.
const ORDER_TIMEOUT: Duration = Duration::from_millis(500);

/// The console, the log file and the audit file. No lock is held while one of them is written.
pub(super) struct Outputs {
    stdout: Queue,
    stderr: Queue,
    layout: SharedLayout,
    state: Mutex<State>,
}

/// Set with the configuration. The writer threads need it for the line that marks a gap.
type SharedLayout = Arc<OnceLock<Layout>>;

#[derive(Default)]
struct Layout {
    format: Format,
    my_id: String,
}

struct State {
    console: Output,
    file: Option<Output>,
    /// Without it, audit events go to the ordinary outputs.
    audit: Option<Output>,
}

#[derive(Clone)]
struct Output {
    /// For messages.
    name: String,
    level: LevelFilter,
    queue: Queue,
}

impl Outputs {
    /// Standard output at INFO, and standard error.
    pub(super) fn start() -> io::Result<Self> {
        let layout = SharedLayout::default();
        let name = "standard output";
        let gap = gap_line(&layout, name, None);
        let stdout = Queue::spawn("stdout", QUEUE_BYTES, || Some(io::stdout()), gap)?;
        let errors = Stderr { stdout: stdout.clone() };
        let gap = gap_line(&layout, "standard error", None);
        let stderr = Queue::spawn("stderr", QUEUE_BYTES, || Some(errors), gap)?;
        let console = Output { name: name.into(), level: LevelFilter::INFO, queue: stdout.clone() };
        let state = Mutex::new(State { console, file: None, audit: None });
        Ok(Outputs { stdout, stderr, layout, state })
    }

    /// Returns a warning for each setting that cannot be applied.
    pub(super) fn configure(&self, config: &Config, properties: &SystemProperties) -> Vec<String> {
        let format = match properties.value("zookeeper.log.format") {
            Some(format) if format.eq_ignore_ascii_case("json") => Format::Json,
            _ => Format::Text,
        };
        let my_id = config.ensemble.my_id.map_or_else(String::new, |id| id.to_string());
        self.layout.get_or_init(|| Layout { format, my_id });

        let mut problems = Vec::new();
        let file = self.open(properties, Kind::Ordinary, &mut problems);
        let mut console = threshold(properties, "zookeeper.console.threshold");
        if file.is_none() && !problems.is_empty() {
            // The lines of a file that cannot be opened must appear somewhere.
            console = console.max(threshold(properties, "zookeeper.log.threshold"));
        }
        let audit = config.audit.enabled.then(|| self.open(properties, Kind::Audit, &mut problems));
        let mut state = self.lock();
        (state.console.level, state.file, state.audit) = (console, file, audit.flatten());
        problems
    }

    /// Opens the file that is configured for this kind of line, below `zookeeper.log.dir`.
    fn open(
        &self,
        properties: &SystemProperties,
        kind: Kind,
        problems: &mut Vec<String>,
    ) -> Option<Output> {
        let (prefix, format) = match kind {
            Kind::Ordinary => ("log", None),
            Kind::Audit => ("auditlog", Some(Format::Audit)),
        };
        let file = properties.value(&format!("zookeeper.{prefix}.file"));
        let folder = Path::new(properties.value("zookeeper.log.dir").unwrap_or("."));
        let path = folder.join(file.filter(|file| !file.is_empty())?);
        let name = path.display().to_string();
        let (max_bytes, backups) = match kind {
            Kind::Ordinary => rotation(properties, problems),
            Kind::Audit => (AUDIT_MAX_BYTES, AUDIT_BACKUPS),
        };
        // The writer thread opens the file, because that can hang, too.
        let (report, failure) = channel();
        let open = move || {
            let opened = RollingFile::open(&path, max_bytes, backups);
            opened.map_err(|error| report.send(error)).ok()
        };
        let gap = gap_line(&self.layout, &name, format);
        let queue = Queue::spawn(&format!("{prefix} file"), QUEUE_BYTES, open, gap);
        let queue = queue.and_then(|queue| match failure.recv_timeout(STALL_TIMEOUT) {
            Ok(error) => Err(error),
            Err(RecvTimeoutError::Disconnected) => Ok(queue),
            Err(RecvTimeoutError::Timeout) => {
                problems.push(format!("Opening log file {name} hangs; its lines are queued"));
                Ok(queue)
            }
        });
        let queue = queue.inspect_err(|error| {
            problems.push(format!(
                "Cannot open log file {name}: {error}; logging to standard output instead"
            ));
        });
        let level = threshold(properties, &format!("zookeeper.{prefix}.threshold"));
        Some(Output { queue: queue.ok()?, name, level })
    }

    /// The most verbose level of any output.
    pub(super) fn max_level(&self) -> LevelFilter {
        let state = self.lock();
        state.console.level.max(state.file.as_ref().map_or(LevelFilter::OFF, |file| file.level))
    }

    /// Sets the level of both the console and the file.
    pub(super) fn set_level(&self, level: LevelFilter) {
        let mut state = self.lock();
        state.console.level = level;
        if let Some(file) = &mut state.file {
            file.level = level;
        }
    }

    /// The console takes its level from `new`, and the file from `start`.
    pub(super) fn reload_levels(&self, start: &SystemProperties, new: &SystemProperties) {
        let mut state = self.lock();
        state.console.level = threshold(new, "zookeeper.console.threshold");
        if let Some(file) = &mut state.file {
            file.level = threshold(start, "zookeeper.log.threshold");
        }
    }

    pub(super) fn write(&self, record: &Record<'_>, kind: Kind) {
        let state = self.lock();
        if let Some(audit) = state.audit.as_ref().filter(|_| kind == Kind::Audit) {
            let text = format_line(&self.layout, record, Some(Format::Audit));
            if record.level <= audit.level && push(&audit.queue, kind, &text) == Pushed::BeginsGap {
                let message =
                    format!("Audit file {} takes no lines; dropping audit records", audit.name);
                drop(state);
                self.write(&Record::now(Level::ERROR, &message), Kind::Ordinary);
            }
            return;
        }
        let text = format_line(&self.layout, record, None);
        for output in [&state.console].into_iter().chain(&state.file) {
            if record.level <= output.level {
                push(&output.queue, kind, &text);
            }
        }
    }

    pub(super) fn print(&self, text: &str) {
        push(&self.stdout, Kind::Ordinary, text);
    }

    pub(super) fn print_error(&self, text: &str) {
        push(&self.stderr, Kind::Ordinary, text);
    }

    pub(super) fn is_stdout_failing(&self) -> bool {
        self.stdout.is_failing()
    }

    /// Waits for the outputs for a bounded time, and reports audit records that they lack.
    pub(super) fn flush(&self) {
        let start = Instant::now();
        let state = self.lock();
        let all = [Some(&state.console), state.file.as_ref(), state.audit.as_ref()];
        let all: Vec<Output> = all.into_iter().flatten().cloned().collect();
        drop(state);
        for Output { name, queue, .. } in all {
            queue.flush(start, STALL_TIMEOUT, start + FLUSH_TIMEOUT);
            let lost = queue.unwritten(Kind::Audit);
            if lost > 0 {
                self.print_error(&format!(
                    "oxkeeper: {lost} audit records were not written to {name}\n"
                ));
            }
        }
        let start = Instant::now();
        self.stderr.flush(start, STALL_TIMEOUT, start + STALL_TIMEOUT);
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn push(queue: &Queue, kind: Kind, text: &str) -> Pushed {
    let pushed = queue.push(kind, text);
    if pushed != Pushed::Queued {
        server::count_dropped_line(kind == Kind::Audit);
    }
    pushed
}

/// In the configured format, unless `format` is given.
fn format_line(layout: &SharedLayout, record: &Record<'_>, format: Option<Format>) -> String {
    let default = Layout::default();
    let layout = layout.get().unwrap_or(&default);
    record.text(format.unwrap_or(layout.format), &layout.my_id)
}

/// Makes the line that stands for dropped ones. That of the audit log has the form of a record.
fn gap_line(
    layout: &SharedLayout,
    name: &str,
    format: Option<Format>,
) -> impl Fn(Kind, u64) -> String + use<> {
    let (layout, name) = (layout.clone(), name.to_owned());
    move |kind, count| {
        let (level, message) = match kind {
            Kind::Ordinary => {
                (Level::WARN, format!("Dropped {count} log lines because {name} was blocked"))
            }
            Kind::Audit => (
                Level::ERROR,
                format!("operation=auditRecordsDropped\tcount={count}\tresult=failure"),
            ),
        };
        format_line(&layout, &Record::now(level, &message), format)
    }
}

/// Standard error, after the earlier lines of standard output: both often go to one file.
struct Stderr {
    stdout: Queue,
}

impl Write for Stderr {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let start = Instant::now();
        self.stdout.flush(start, ORDER_TIMEOUT, start + ORDER_TIMEOUT);
        io::stderr().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The size at which the log file is rotated, and the number of old files.
fn rotation(properties: &SystemProperties, problems: &mut Vec<String>) -> (u64, u32) {
    let size = properties.value("zookeeper.log.maxfilesize").unwrap_or(FILE_MAX);
    let max_bytes = parse_size(size).unwrap_or_else(|| {
        problems.push(format!(
            "zookeeper.log.maxfilesize={size} is not a valid size; using {FILE_MAX}"
        ));
        256 << 20
    });
    let backups = properties.value("zookeeper.log.maxbackupindex");
    (max_bytes, backups.and_then(|count| count.trim().parse().ok()).unwrap_or(FILE_BACKUPS))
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
