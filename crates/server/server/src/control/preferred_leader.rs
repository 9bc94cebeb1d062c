//! Brings the leadership back to the servers of `oxkeeper.preferredLeaders`, by a transfer.

use std::collections::BTreeMap;
use std::time::Duration;

use proto::ServerId;
use zab::Epoch;

use crate::control::ServerHandle;
use crate::observe::events::log_event;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const WAIT_MIN_MS: i64 = 60_000;

/// Runs until the server stops.
pub(crate) fn prefer_leaders(server: &ServerHandle) {
    // Each new leader restarts the timeouts of all sessions. Faster transfers, as between servers with
    // conflicting lists, could keep dead sessions alive.
    let wait_ms = WAIT_MIN_MS.max(2 * i64::from(server.config().max_session_timeout_ms));
    let mut watch = Watch::new(wait_ms);
    let clock = *server.clock();
    server.status().repeat_until_stopped(CHECK_INTERVAL, || {
        let preferred = &server.reloadable().preferred_leaders;
        let is_unwanted = !preferred.is_empty() && !preferred.contains(&ServerId(server.id()));
        let fit = is_unwanted.then(|| {
            server.query_core(move |peer| {
                let member = peer.member()?;
                Some((
                    member.current_epoch(),
                    member.leader()?.quiet_successors(clock.monotonic_ms()),
                ))
            })
        });
        let Some((epoch, fit)) = fit.flatten().flatten() else { return watch.forget() };
        if let Some(target) = watch.successor(clock.monotonic_ms(), epoch, &fit, preferred) {
            log_event!(
                server.events(),
                Role,
                Info,
                "Handing the leadership to server {target}, which oxkeeper.preferredLeaders names"
            );
            // A failure is in the timeline, and the next attempt waits longer.
            let _ = server.transfer_leader(Some(target));
        }
    });
}

/// How long each voter has been fit to take over, in this server's present epoch.
struct Watch {
    first_wait_ms: i64,
    wait_ms: i64,
    epoch: Option<Epoch>,
    fit_since_ms: BTreeMap<ServerId, i64>,
}

impl Watch {
    fn new(wait_ms: i64) -> Self {
        Watch { first_wait_ms: wait_ms, wait_ms, epoch: None, fit_since_ms: BTreeMap::new() }
    }

    fn forget(&mut self) {
        self.fit_since_ms.clear();
    }

    /// The first of `preferred` that has been fit throughout the waiting time. If this server still
    /// leads afterwards, the transfer has failed, and the next one waits twice as long.
    fn successor(
        &mut self,
        now_ms: i64,
        epoch: Epoch,
        fit: &[ServerId],
        preferred: &[ServerId],
    ) -> Option<ServerId> {
        if self.epoch.replace(epoch) != Some(epoch) {
            self.wait_ms = self.first_wait_ms;
            self.forget();
        }
        self.fit_since_ms.retain(|voter, _| fit.contains(voter));
        for voter in fit {
            self.fit_since_ms.entry(*voter).or_insert(now_ms);
        }
        let has_lasted = |voter: &&ServerId| {
            self.fit_since_ms.get(voter).is_some_and(|since_ms| now_ms - since_ms >= self.wait_ms)
        };
        let successor = *preferred.iter().find(has_lasted)?;
        self.wait_ms = self.wait_ms.saturating_mul(2);
        self.forget();
        Some(successor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PREFERRED: [ServerId; 2] = [ServerId(1), ServerId(2)];

    /// The seconds at which a transfer begins, with its target. `state` gives epoch and fit voters.
    fn transfers(state: impl Fn(i64) -> (u32, Vec<i64>)) -> Vec<(i64, i64)> {
        let mut watch = Watch::new(60_000);
        let step = |second: i64| {
            let (epoch, fit) = state(second);
            let fit = Vec::from_iter(fit.into_iter().map(ServerId));
            Some((second, watch.successor(second * 1000, Epoch(epoch), &fit, &PREFERRED)?.0))
        };
        (0..500).filter_map(step).collect()
    }

    #[test]
    fn the_first_preferred_voter_takes_over_and_a_failure_doubles_the_wait() {
        assert_eq!(transfers(|_| (1, vec![4, 2, 1])), [(60, 1), (181, 1), (422, 1)]);
        assert_eq!(transfers(|_| (1, vec![4])), []);
    }

    #[test]
    fn a_voter_must_be_fit_throughout_the_wait_and_within_one_epoch() {
        assert_eq!(
            transfers(|second| (1, if second % 50 == 0 { vec![2] } else { vec![1, 2] }))[0],
            (60, 2)
        );
        assert_eq!(transfers(|second| (second as u32 / 50, vec![1, 2])), []);
    }
}
