//! Logging to standard output, a rolling file, or both. Audit events go to the same outputs or to
//! a separate file.
//!
//! Each output has a bounded queue and a thread, so no caller waits for it. When audit records pile
//! up, the server is told to hold writes back. After [`init`], write to
//! standard output and error only through this module, and call [`flush`] before the process exits.

mod java_config;
mod log4j;
mod logback;
mod outputs;
mod queue;
mod record;
mod rolling;

use std::backtrace::{Backtrace, BacktraceStatus};
use std::panic::{self, PanicHookInfo};
use std::sync::OnceLock;
use std::{io, thread};

use server::{AUDIT_TARGET, LogLevel};
use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::{Event, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::{Context, SubscriberExt};
use tracing_subscriber::reload::{self, Handle};
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry};

use config::Config;
use outputs::Outputs;
use queue::Kind;
use record::Record;

static OUTPUTS: OnceLock<Outputs> = OnceLock::new();

/// Changes the log level and the outputs once the configuration is known.
#[derive(Clone)]
pub struct Log {
    filter: Handle<Targets, Registry>,
    outputs: &'static Outputs,
}

/// Starts logging to standard output, at INFO. Fails if a thread cannot be started.
pub fn init() -> io::Result<Log> {
    let started = Outputs::start()?;
    let outputs = OUTPUTS.get_or_init(|| started);
    panic::set_hook(Box::new(report_panic));
    let (filter, handle) = reload::Layer::new(targets(outputs.max_level()));
    // It fails only when called twice; the first one stays then.
    let _ = tracing_subscriber::registry().with(filter).with(OutputLayer(outputs)).try_init();
    let log = Log { filter: handle, outputs };
    server::control_log_level(log.clone());
    Ok(log)
}

/// Writes text to standard output, in order with the log lines.
pub fn print(text: &str) {
    match OUTPUTS.get() {
        Some(outputs) => outputs.print(text),
        None => print!("{text}"),
    }
}

/// Writes a line to standard error.
pub fn print_error(line: &str) {
    match OUTPUTS.get() {
        Some(outputs) => outputs.print_error(&format!("{line}\n")),
        None => eprintln!("{line}"),
    }
}

/// Whether standard output is closed, or on a full disk.
pub fn is_stdout_failing() -> bool {
    OUTPUTS.get().is_some_and(Outputs::is_stdout_failing)
}

/// Waits until everything is written, but only for a few seconds if an output is blocked.
pub fn flush() {
    if let Some(outputs) = OUTPUTS.get() {
        outputs.flush();
    }
}

/// The default hook would block on a full pipe, and the failed thread would never be noticed.
fn report_panic(info: &PanicHookInfo<'_>) {
    let backtrace = Backtrace::capture();
    let mut text = format!("thread '{}' {info}", thread::current().name().unwrap_or("<unnamed>"));
    if backtrace.status() == BacktraceStatus::Captured {
        text += &format!("\nstack backtrace:\n{backtrace}");
    }
    print_error(&text);
    // The process may abort next.
    flush();
}

impl Log {
    /// Takes levels, files and format from the configuration.
    pub fn configure(&self, config: &Config) {
        let translation = java_config::translate(config);
        let problems = self.outputs.configure(config, &translation.properties);
        self.apply();
        translation.info.iter().for_each(|line| tracing::info!("{line}"));
        for problem in translation.warnings.iter().chain(&problems) {
            tracing::warn!("{problem}");
        }
    }

    fn apply(&self) {
        let targets = targets(self.outputs.max_level());
        // The subscriber lives as long as the process.
        let _ = self.filter.modify(|filter| *filter = targets);
    }
}

impl LogLevel for Log {
    fn get(&self) -> &'static str {
        outputs::name_of(self.outputs.max_level())
    }

    fn set(&self, level: &'static str) {
        self.outputs.set_level(outputs::level_of(level));
        self.apply();
    }

    fn reload(&self, start: &Config, new: &Config) {
        let [start, new] = [start, new].map(|config| java_config::translate(config).properties);
        self.outputs.reload_levels(&start, &new);
        self.apply();
    }
}

/// Audit events have a threshold of their own, see [`Outputs`].
fn targets(level: LevelFilter) -> Targets {
    // The server logs the sessions of its own clients, such as the console's, like any others.
    let targets =
        Targets::new().with_default(level).with_target("oxkeeper_client", LevelFilter::OFF);
    targets.with_target(AUDIT_TARGET, LevelFilter::TRACE)
}

/// Writes `tracing` events to the outputs.
struct OutputLayer(&'static Outputs);

impl<S: Subscriber> Layer<S> for OutputLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut message = Message::default();
        event.record(&mut message);
        let kind =
            if event.metadata().target() == AUDIT_TARGET { Kind::Audit } else { Kind::Ordinary };
        self.0.write(&Record::now(*event.metadata().level(), &message.text), kind);
    }
}

/// The message of an event, followed by its fields.
#[derive(Default)]
struct Message {
    text: String,
}

impl Visit for Message {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn std::fmt::Debug) {
        let text = match field.name() {
            "message" => format!("{value:?}"),
            name => format!("{name}={value:?}"),
        };
        if !self.text.is_empty() {
            self.text.push(' ');
        }
        self.text += &text;
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// The logger is global, so the test runs itself in a process of its own.
    #[test]
    fn a_panic_is_reported_after_all_earlier_lines() {
        const IS_CHILD: &str = "OXKEEPER_TEST_PANIC";
        if std::env::var_os(IS_CHILD).is_some() {
            init().unwrap();
            (0..5000).for_each(|number| tracing::info!("line {number}"));
            let _ = panic::catch_unwind(|| panic!("unforeseen"));
            // No second flush.
            std::process::exit(7);
        }
        let output = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "tests::a_panic_is_reported_after_all_earlier_lines"])
            .env(IS_CHILD, "1")
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(7));
        assert_eq!(String::from_utf8_lossy(&output.stdout).matches("] - line ").count(), 5000);
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(errors.contains("' panicked at ") && errors.contains("unforeseen"), "{errors}");
    }
}
