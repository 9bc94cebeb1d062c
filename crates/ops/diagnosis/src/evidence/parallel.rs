//! Runs probes concurrently, under one deadline.

use std::sync::mpsc;
use std::thread;
use std::time::Instant;

/// A probe, with a fallback result for when it times out.
pub(super) struct Job<T> {
    name: String,
    /// The result to use on timeout; `None` reports the job as missed.
    late: Option<T>,
    work: Box<dyn FnOnce() -> T + Send>,
}

impl<T> Job<T> {
    pub(super) fn new(name: impl Into<String>, work: impl FnOnce() -> T + Send + 'static) -> Self {
        Job { name: name.into(), late: None, work: Box::new(work) }
    }

    pub(super) fn or_on_timeout(self, late: T) -> Self {
        Job { late: Some(late), ..self }
    }
}

/// Runs all jobs concurrently. Returns the results ready by `until`, in job order, and the names of
/// the missed jobs. A hung DNS lookup or disk must not delay the report, so their threads are left
/// to end with the process.
pub(super) fn run_parallel<T: Send + 'static>(
    jobs: Vec<Job<T>>,
    until: Instant,
) -> (Vec<T>, Vec<String>) {
    let (sender, results) = mpsc::channel();
    let mut found: Vec<Option<T>> = jobs.iter().map(|_| None).collect();
    let mut waiting = Vec::new();
    for (at, Job { name, late, work }) in jobs.into_iter().enumerate() {
        let sender = sender.clone();
        waiting.push((name, late));
        // After the deadline the receiver is gone.
        thread::spawn(move || sender.send((at, work())).ok());
    }
    drop(sender);
    while let Ok((at, result)) =
        results.recv_timeout(until.saturating_duration_since(Instant::now()))
    {
        found[at] = Some(result);
    }
    let mut missed = Vec::new();
    for (found, (name, late)) in found.iter_mut().zip(waiting) {
        if found.is_none() {
            *found = late;
            missed.extend(found.is_none().then_some(name));
        }
    }
    (found.into_iter().flatten().collect(), missed)
}
