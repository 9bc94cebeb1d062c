//! Fatal errors of a running server, and how its threads report them.

use std::fmt;
use std::sync::Arc;
use std::thread;

/// A fatal error of a running server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Failure {
    /// The transaction log cannot be written.
    Log(String),
    /// An essential thread has exited.
    Thread(&'static str),
    /// The election port cannot be opened.
    ElectionPort(String),
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Log(why) => write!(f, "the transaction log cannot be written: {why}"),
            Failure::ElectionPort(why) => f.write_str(why),
            Failure::Thread(name) => write!(f, "the {name} thread ended unexpectedly"),
        }
    }
}

/// The callback through which threads report fatal errors.
#[derive(Clone)]
pub(crate) struct FailureSink(Arc<dyn Fn(Failure) + Send + Sync>);

impl FailureSink {
    pub(crate) fn new(report: impl Fn(Failure) + Send + Sync + 'static) -> Self {
        FailureSink(Arc::new(report))
    }

    pub(crate) fn report(&self, failure: Failure) {
        (self.0)(failure);
    }
}

/// Reports a panic of `body`: a server that has lost a thread must not appear healthy.
pub(crate) fn guarded(
    name: &'static str,
    failures: &FailureSink,
    body: impl FnOnce() + Send + 'static,
) -> impl FnOnce() + Send + 'static {
    struct Guard {
        name: &'static str,
        failures: FailureSink,
    }
    impl Drop for Guard {
        fn drop(&mut self) {
            if thread::panicking() {
                self.failures.report(Failure::Thread(self.name));
            }
        }
    }
    let failures = failures.clone();
    move || {
        let _guard = Guard { name, failures };
        body();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    /// At PagerDuty, corrupted packets killed one thread of a server. The others kept running, so
    /// no failover happened.
    #[test]
    fn a_server_ends_when_it_loses_a_thread() {
        let (report, reported) = mpsc::channel();
        let failures = FailureSink::new(move |failure| report.send(failure).unwrap());
        let run = |body: fn()| thread::spawn(guarded("core", &failures, body)).join();
        assert!(run(|| {}).is_ok());
        assert!(run(|| panic!("unforeseen")).is_err());
        assert_eq!(reported.try_iter().collect::<Vec<_>>(), [Failure::Thread("core")]);
    }
}
