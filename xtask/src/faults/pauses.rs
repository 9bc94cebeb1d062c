//! `cargo xtask faults --pauses`: how long each kind of fault stops the writes of an ensemble.

use std::net::SocketAddr;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use conformance::faults::{Fault, inject_and_recover};
use testkit::client::{Client, Hello};
use testkit::ensemble::{Ensemble, EnsembleOptions, TIMEOUT};
use testkit::java::ServerKind;

/// More than a packet, so that a link with a small MTU stalls.
const VALUE_BYTES: usize = 2000;
/// Short, so that a lost request adds little to the pause.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
/// Between two writes of a client, and between two of its attempts to connect.
const INTERVAL: Duration = Duration::from_millis(10);

struct Measurement {
    /// The longest time in which no client had a write acknowledged.
    pause: Duration,
    /// From the fault's beginning until all servers served again.
    disturbance: Duration,
}

/// Injects each kind of fault once, and prints a table.
pub fn run(voters: &[ServerKind], observers: &[ServerKind], seed: u64) -> Result<()> {
    let mut ensemble = start(voters, observers)?;
    println!("| Fault | Pause of writes, ms | Until all serve again, ms |\n| --- | --: | --: |");
    for (seed, &fault) in (seed..).zip(Fault::ALL) {
        let Measurement { pause, disturbance } =
            measure(&mut ensemble, fault, seed).with_context(|| format!("{fault:?}"))?;
        println!("| `{fault:?}` | {} | {} |", pause.as_millis(), disturbance.as_millis());
    }
    Ok(())
}

/// The timeouts are those of production, while the checked runs shorten them.
fn start(voters: &[ServerKind], observers: &[ServerKind]) -> Result<Ensemble> {
    let server = crate::bench::options().config("initLimit", 10).config("syncLimit", 5);
    let options = EnsembleOptions::voters(voters.iter().copied())
        .observers(observers.iter().copied())
        .server(server)
        .alternate_io_threads(None);
    Ok(options.with_links().with_disks().start()?)
}

fn measure(ensemble: &mut Ensemble, fault: Fault, seed: u64) -> Result<Measurement> {
    let leader = ensemble.wait_for_leader()?;
    thread::scope(|scope| {
        // The clients end when the receiver is dropped.
        let (sender, events) = mpsc::channel();
        for server in ensemble.addrs() {
            let sender = sender.clone();
            scope.spawn(move || keep_writing(server, &sender));
        }
        let first = next_write(&events)?;
        let begun = Instant::now();
        inject_and_recover(ensemble, fault, leader, seed)?;
        let recovered = Instant::now();
        let (mut last, mut pause) = (first, Duration::ZERO);
        while last < recovered {
            let next = next_write(&events)?;
            pause = pause.max(next.saturating_duration_since(last));
            last = last.max(next);
        }
        Ok(Measurement { pause, disturbance: recovered - begun })
    })
}

/// When the next write was acknowledged.
fn next_write(events: &Receiver<Option<Instant>>) -> Result<Instant> {
    let deadline = Instant::now() + TIMEOUT;
    let mut in_time = events.iter().take_while(|_| Instant::now() < deadline);
    in_time.find_map(|event| event).context("all servers serve, but none acknowledges a write")
}

/// Sends the time of each acknowledged write, and `None` for each attempt that failed.
fn keep_writing(server: SocketAddr, events: &Sender<Option<Instant>>) {
    let mut client = None;
    loop {
        client = write(server, client).ok();
        if events.send(client.is_some().then(Instant::now)).is_err() {
            return;
        }
        thread::sleep(INTERVAL);
    }
}

fn write(server: SocketAddr, client: Option<Client>) -> Result<Client> {
    let mut client = match client {
        Some(client) => client,
        None => Client::connect_within(server, &Hello::with_timeout_ms(30_000), ANSWER_TIMEOUT)?,
    };
    client.set_data("/", &[b'x'; VALUE_BYTES], -1)?;
    Ok(client)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_of_the_leaders_process_or_links_shows_as_a_pause() {
        let mut ensemble = start(&[ServerKind::Ox; 3], &[]).unwrap();
        for fault in [Fault::PauseLeader, Fault::SmallMtuLeader, Fault::BlockQuorumPort] {
            let Measurement { pause, .. } = measure(&mut ensemble, fault, 1).unwrap();
            assert!(pause > Duration::from_millis(500), "{fault:?}: {pause:?}");
        }
    }
}
