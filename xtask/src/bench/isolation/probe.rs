//! The other client: it writes one small znode again and again, and records how long it waits.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use testkit::client::Client;

use super::Run;
use super::report::{Outcome, ms, time};
use super::wire;

/// Between a reply and the next write, so that the probe itself is no load.
const PAUSE: Duration = Duration::from_millis(1);
/// For a JVM to compile the path of a write.
const WARM_UP: Duration = Duration::from_secs(2);
/// Measured before a load, and again after it.
const QUIET: Duration = Duration::from_secs(4);
const NODE: &str = "/probe";

pub struct Probe {
    client: Client,
    quiet: Duration,
}

/// The time of each write, ascending, and why the writes ended early.
#[derive(Debug, Default)]
pub struct Waits {
    times: Vec<Duration>,
    failure: Option<String>,
}

impl Probe {
    /// Connects and warms up.
    pub fn start(run: &Run<'_>, server: SocketAddr) -> Result<Self> {
        let mut probe = Self::cold(run, server)?;
        probe.idle(run.duration(WARM_UP))?;
        Ok(probe)
    }

    pub fn cold(run: &Run<'_>, server: SocketAddr) -> Result<Self> {
        let mut client = wire::connect(server)?;
        client.create(NODE, b"", 0)?;
        Ok(Probe { client, quiet: run.duration(QUIET) })
    }

    /// Gives up sooner than [`wire::TIMEOUT`], for a row in which a server may well hang.
    pub fn set_timeout(&mut self, timeout: Duration) -> Result<()> {
        Ok(self.client.set_timeout(timeout)?)
    }

    /// Writes for as long as `action` runs. A write that is under way at its end counts in full.
    pub fn during<T>(&mut self, action: impl FnOnce() -> T) -> (Waits, T) {
        let is_over = AtomicBool::new(false);
        thread::scope(|scope| {
            let writer = scope.spawn(|| self.write_until(|| is_over.load(Ordering::Relaxed)));
            let result = action();
            is_over.store(true, Ordering::Relaxed);
            (writer.join().expect("the probe does not panic"), result)
        })
    }

    /// Compares the p99 during `load` with that before and after it, so that a drift of the machine
    /// cancels out.
    pub fn against_quiet<T>(&mut self, load: impl FnOnce() -> Result<T>) -> Result<(Outcome, T)> {
        let mut quiet = self.idle(self.quiet)?;
        let (loaded, result) = self.during(load);
        if let Some(failure) = &loaded.failure {
            bail!("the other client: {failure}");
        }
        let result = result?;
        quiet.times.extend(self.idle(self.quiet)?.times);
        quiet.times.sort_unstable();
        let (p99, quiet_p99) = (loaded.quantile(0.99), quiet.quantile(0.99));
        let ratio = ms(p99) / ms(quiet_p99);
        let summary = format!(
            "p99 {} against {} when quiet ({ratio:.2} times); longest wait {}",
            time(p99),
            time(quiet_p99),
            time(loaded.quantile(1.0)),
        );
        Ok((Outcome::new(summary), result))
    }

    fn idle(&mut self, duration: Duration) -> Result<Waits> {
        let end = Instant::now() + duration;
        let waits = self.write_until(|| Instant::now() >= end);
        match &waits.failure {
            Some(failure) => bail!("the other client, without load: {failure}"),
            None => Ok(waits),
        }
    }

    fn write_until(&mut self, is_over: impl Fn() -> bool) -> Waits {
        let mut waits = Waits::default();
        loop {
            let start = Instant::now();
            let written = self.client.set_data(NODE, b"12345678", -1);
            waits.times.push(start.elapsed());
            waits.failure = written.err().map(|error| error.to_string());
            if waits.failure.is_some() || is_over() {
                waits.times.sort_unstable();
                return waits;
            }
            thread::sleep(PAUSE);
        }
    }
}

impl Waits {
    /// The longest wait, or why the writes ended.
    pub fn outcome(&self) -> Outcome {
        let summary = match &self.failure {
            Some(failure) => format!("the other client fails: {failure}"),
            None => format!("longest wait {}", time(self.quantile(1.0))),
        };
        Outcome::new(summary)
    }

    pub fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    /// The load's result; its error also says how the other client fared.
    pub fn check<T>(&self, result: Result<T>) -> Result<T> {
        result.with_context(|| self.outcome().summary)
    }

    fn quantile(&self, share: f64) -> Duration {
        quantile(&self.times, share)
    }
}

/// By nearest rank; zero without values.
pub fn quantile(ascending: &[Duration], share: f64) -> Duration {
    let rank = (ascending.len() as f64 * share).ceil() as usize;
    ascending.get(rank.saturating_sub(1)).copied().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_go_by_nearest_rank() {
        let times: Vec<Duration> = (1..=200).map(Duration::from_millis).collect();
        let at = |share| quantile(&times, share).as_millis();
        assert_eq!([at(0.5), at(0.99), at(1.0)], [100, 198, 200]);
        assert_eq!(quantile(&[], 0.99), Duration::ZERO);
    }
}
