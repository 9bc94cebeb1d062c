use std::time::Duration;

use crate::Server;

/// After a live connection is lost, clients come back spread over this time.
const SPREAD: Duration = Duration::from_millis(100);
/// The pause after every server was tried once, doubled with every further round.
const REST_MIN: Duration = Duration::from_millis(100);
const REST_MAX: Duration = Duration::from_secs(1);
/// How long the first attempt waits for an answer, doubled with every silence. A Java server that is
/// just starting may take a connection and forget it.
const PATIENCE: Duration = Duration::from_secs(3);

/// Which server is next, and after what rest.
#[derive(Debug)]
pub(super) struct Hosts {
    servers: Vec<Server>,
    next: usize,
    attempts: u32,
    /// Attempts that failed since the last connection.
    failures: u32,
    /// Those among them without any answer.
    silences: u32,
    preferred: Option<Server>,
    random: Random,
}

impl Hosts {
    /// The servers in an order of this client's own, so that many clients spread over them.
    pub fn new(mut servers: Vec<Server>, seed: u64) -> Self {
        let mut random = Random(seed);
        for at in (1..servers.len()).rev() {
            servers.swap(at, random.below(at as u64 + 1) as usize);
        }
        Hosts { servers, next: 0, attempts: 0, failures: 0, silences: 0, preferred: None, random }
    }

    pub fn count(&self) -> u32 {
        self.servers.len() as u32
    }

    /// The server to try, and how many attempts there were before.
    pub fn next(&mut self) -> (Server, u32) {
        let server = self.preferred.take().unwrap_or_else(|| self.peek());
        self.attempts += 1;
        (server, self.attempts / self.count())
    }

    /// The next one in the round, without connecting to it.
    pub fn peek(&mut self) -> Server {
        let server = self.servers[self.next].clone();
        self.next = (self.next + 1) % self.servers.len();
        server
    }

    /// The next attempt goes there.
    pub fn prefer(&mut self, server: Server) {
        self.preferred = Some(server);
    }

    pub fn connected(&mut self) {
        self.failures = 0;
        self.silences = 0;
    }

    /// How long the next attempt may take.
    pub fn patience(&self, longest: Duration) -> Duration {
        longest.min(PATIENCE * 2_u32.pow(self.silences.min(10)))
    }

    /// An attempt got no answer. Returns whether it was given all the time there is.
    pub fn fell_silent(&mut self, longest: Duration) -> bool {
        let was_patient = self.patience(longest) == longest;
        self.silences += 1;
        was_patient
    }

    /// An attempt failed. Returns whether every server has been tried once more.
    pub fn failed(&mut self) -> bool {
        self.failures += 1;
        self.failures.is_multiple_of(self.count())
    }

    /// How long to wait before the next attempt.
    pub fn rest(&mut self) -> Duration {
        if self.preferred.is_some() {
            return Duration::ZERO;
        }
        if self.failures == 0 {
            return self.part_of(SPREAD);
        }
        if !self.failures.is_multiple_of(self.count()) {
            return Duration::ZERO;
        }
        let rounds = (self.failures / self.count()).min(10);
        let rest = (REST_MIN * 2_u32.pow(rounds - 1)).min(REST_MAX);
        rest / 2 + self.part_of(rest / 2)
    }

    fn part_of(&mut self, time: Duration) -> Duration {
        Duration::from_micros(self.random.below(time.as_micros() as u64 + 1))
    }
}

/// SplitMix64: enough to spread clients.
#[derive(Debug)]
struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % end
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
    fn only_a_whole_round_of_failures_is_followed_by_a_rest() {
        let mut hosts = Hosts::new(servers(2), 1);
        assert!(!hosts.failed());
        assert_eq!(hosts.rest(), Duration::ZERO);
        assert!(hosts.failed());
        let rest = hosts.rest();
        assert!((REST_MIN / 2..=REST_MIN).contains(&rest), "{rest:?}");
        for _ in 0..100 {
            hosts.failed();
        }
        assert!(hosts.rest() <= REST_MAX);
        hosts.connected();
        assert!(hosts.rest() <= SPREAD);
    }
}
