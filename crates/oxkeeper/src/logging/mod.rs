//! Logging to standard output, a rolling file, or both. Audit events go to the same outputs or to
//! a separate file.

mod java_config;
mod log4j;
mod logback;
mod outputs;
mod record;
mod rolling;

use std::sync::Arc;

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
use record::Record;

/// Changes the log level and the outputs once the configuration is known.
#[derive(Clone)]
pub(crate) struct Log {
    filter: Handle<Targets, Registry>,
    outputs: Arc<Outputs>,
}

/// Starts logging to standard output, at INFO.
pub(crate) fn init() -> Log {
    let outputs = Arc::new(Outputs::default());
    let (filter, handle) = reload::Layer::new(targets(outputs.max_level()));
    // It fails only when called twice; the first one stays then.
    let _ =
        tracing_subscriber::registry().with(filter).with(OutputLayer(outputs.clone())).try_init();
    let log = Log { filter: handle, outputs };
    server::control_log_level(log.clone());
    log
}

impl Log {
    /// Takes levels, files and format from the configuration.
    pub(crate) fn configure(&self, config: &Config) {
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
}

/// Audit events have a threshold of their own, see [`Outputs`].
fn targets(level: LevelFilter) -> Targets {
    Targets::new().with_default(level).with_target(AUDIT_TARGET, LevelFilter::TRACE)
}

/// Writes `tracing` events to the outputs.
struct OutputLayer(Arc<Outputs>);

impl<S: Subscriber> Layer<S> for OutputLayer {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut message = Message::default();
        event.record(&mut message);
        let is_audit = event.metadata().target() == AUDIT_TARGET;
        self.0.write(&Record::now(*event.metadata().level(), &message.text), is_audit);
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
