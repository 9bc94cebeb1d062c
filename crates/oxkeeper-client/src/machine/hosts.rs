//! The order in which servers are tried, and the pauses between attempts.

use std::time::Duration;

use crate::Server;

/// The most jitter before reconnecting after an established connection is lost.
const RECONNECT_JITTER: Duration = Duration::from_millis(100);
/// The backoff after every server has failed once. It doubles with each further round.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// The timeout of the first connection attempt. It doubles after each attempt that times out. It is
/// short because a starting Java server may accept a connection and never respond.
const FIRST_CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// Chooses the next server and the backoff before connecting to it.
#[derive(Debug)]
pub(super) struct Hosts {
    servers: Vec<Server>,
    next: usize,
    attempts: u32,
    /// Failed attempts since the last connection.
    failures: u32,
    /// The failed attempts that timed out.
    timeouts: u32,
    preferred: Option<Server>,
    random: Random,
}

impl Hosts {
    /// Shuffles the servers, so that many clients spread over them.
    pub fn new(mut servers: Vec<Server>, seed: u64) -> Self {
        let mut random = Random(seed);
        for at in (1..servers.len()).rev() {
            servers.swap(at, random.below(at as u64 + 1) as usize);
        }
        Hosts { servers, next: 0, attempts: 0, failures: 0, timeouts: 0, preferred: None, random }
    }

    pub fn count(&self) -> u32 {
        self.servers.len() as u32
    }

    /// The server to try, and the number of the round.
    pub fn next(&mut self) -> (Server, u32) {
        let server = self.preferred.take().unwrap_or_else(|| self.advance());
        self.attempts += 1;
        (server, self.attempts / self.count())
    }

    /// Advances the round robin without counting an attempt.
    pub fn advance(&mut self) -> Server {
        let server = self.servers[self.next].clone();
        self.next = (self.next + 1) % self.servers.len();
        server
    }

    /// Makes `server` the target of the next attempt.
    pub fn prefer(&mut self, server: Server) {
        self.preferred = Some(server);
    }

    pub fn connected(&mut self) {
        self.failures = 0;
        self.timeouts = 0;
    }

    /// The timeout of the next attempt.
    pub fn connect_timeout(&self, longest: Duration) -> Duration {
        longest.min(FIRST_CONNECT_TIMEOUT * 2_u32.pow(self.timeouts.min(10)))
    }

    /// Records a timeout. Returns whether the attempt had the longest timeout.
    pub fn timed_out(&mut self, longest: Duration) -> bool {
        let had_full_timeout = self.connect_timeout(longest) == longest;
        self.timeouts += 1;
        had_full_timeout
    }

    /// Records a failure. Returns whether it completes a round over all servers.
    pub fn failed(&mut self) -> bool {
        self.failures += 1;
        self.failures.is_multiple_of(self.count())
    }

    /// The delay before the next attempt.
    pub fn backoff(&mut self) -> Duration {
        if self.preferred.is_some() {
            return Duration::ZERO;
        }
        if self.failures == 0 {
            return self.jitter(RECONNECT_JITTER);
        }
        if !self.failures.is_multiple_of(self.count()) {
            return Duration::ZERO;
        }
        let rounds = (self.failures / self.count()).min(10);
        let backoff = (BACKOFF_MIN * 2_u32.pow(rounds - 1)).min(BACKOFF_MAX);
        backoff / 2 + self.jitter(backoff / 2)
    }

    fn jitter(&mut self, time: Duration) -> Duration {
        Duration::from_micros(self.random.below(time.as_micros() as u64 + 1))
    }
}

/// SplitMix64: enough to spread clients.
#[derive(Debug)]
struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        proto::split_mix64(&mut self.0) % end
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn servers(count: u16) -> Vec<Server> {
        (1..=count).map(|port| Server { host: "h".into(), port }).collect()
    }

    #[test]
    fn every_server_has_its_turn() {
        let mut hosts = Hosts::new(servers(3), 7);
        let mut round: Vec<u16> = (0..3).map(|_| hosts.next().0.port).collect();
        let second: Vec<u16> = (0..3).map(|_| hosts.next().0.port).collect();
        assert_eq!(round, second);
        round.sort_unstable();
        assert_eq!(round, [1, 2, 3]);
    }

    #[test]
    fn clients_begin_at_different_servers() {
        let firsts = (0..50).map(|seed| Hosts::new(servers(3), seed).next().0.port);
        let mut firsts: Vec<u16> = firsts.collect();
        firsts.sort_unstable();
        firsts.dedup();
        assert_eq!(firsts, [1, 2, 3]);
    }

    #[test]
    fn backoff_follows_only_a_whole_round_of_failures() {
        let mut hosts = Hosts::new(servers(2), 1);
        assert!(!hosts.failed());
        assert_eq!(hosts.backoff(), Duration::ZERO);
        assert!(hosts.failed());
        let backoff = hosts.backoff();
        assert!((BACKOFF_MIN / 2..=BACKOFF_MIN).contains(&backoff), "{backoff:?}");
        for _ in 0..100 {
            hosts.failed();
        }
        assert!(hosts.backoff() <= BACKOFF_MAX);
        hosts.connected();
        assert!(hosts.backoff() <= RECONNECT_JITTER);
    }
}
