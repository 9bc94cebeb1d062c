//! Slows down an address that sends wrong passwords.
//!
//! Invariant: a right password waits as long as a wrong one would, so a guesser learns nothing by
//! giving up early.

use std::collections::VecDeque;
use std::hash::BuildHasher;
use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};

use foldhash::fast::RandomState;
use hashbrown::HashMap;
use net::LogRateLimiter;
use thiserror::Error;
use tracing::warn;

use super::log::Quoted;
use super::principal::{Principal, Source};

/// This many failures cause no delay, so that typing errors cost nothing.
const FREE_FAILURES: u32 = 3;
/// The delay doubles with each further failure, between these bounds.
const DELAY_MIN_US: i64 = 125_000;
const DELAY_MAX_US: i64 = 1_000_000;
/// An attempt that would wait longer is refused unchecked.
const WAIT_MAX_US: i64 = 10_000_000;
/// An address starts afresh after this long without a failure.
const FORGET_US: i64 = 300_000_000;
/// How many wrong passwords of an address are recognized when they come again.
const RECENT_MAX: usize = 8;
/// The most addresses with a record of their own. Further addresses share one record.
const SOURCES_MAX: usize = 10_000;
/// How often a full table is searched for outdated records.
const SWEEP_INTERVAL_US: i64 = 1_000_000;

/// Too many attempts of one address are waiting.
#[derive(Debug, PartialEq, Eq, Error)]
#[error("too many wrong passwords have come from this address; retry in 10 s")]
pub struct TooManyAttempts;

/// The recent failures of each address, on both ports. Times are those of the monotonic clock.
#[derive(Debug, Default)]
pub(crate) struct PasswordThrottle {
    table: Mutex<Table>,
    hasher: RandomState,
    log: LogRateLimiter,
}

#[derive(Debug, Default)]
struct Table {
    by_source: HashMap<Source, Failures, RandomState>,
    overflow: Failures,
    swept_us: i64,
}

#[derive(Debug, Default)]
struct Failures {
    count: u32,
    /// No digest login is answered before this time.
    next_us: i64,
    /// Hashes of the last wrong passwords.
    recent: VecDeque<u64>,
}

impl PasswordThrottle {
    /// Counts an attempt with the `digest` id of a known user. Returns when it may be answered.
    pub(crate) fn attempt(
        &self,
        caller: Principal<'_>,
        digest: &str,
        is_right: bool,
        now_us: i64,
    ) -> Result<i64, TooManyAttempts> {
        self.attempt_from(caller.source(), caller.address, digest, is_right, now_us)
    }

    /// Counts an attempt for a stored user, apart from the address's attempts for other users.
    /// Returns when it may be answered.
    pub(crate) fn attempt_of_user(
        &self,
        caller: Principal<'_>,
        digest: &str,
        is_right: bool,
        now_us: i64,
    ) -> Result<i64, TooManyAttempts> {
        let source = caller.source().of_user(digest.split(':').next().unwrap_or_default());
        self.attempt_from(source, caller.address, digest, is_right, now_us)
    }

    fn attempt_from(
        &self,
        source: Source,
        address: IpAddr,
        digest: &str,
        is_right: bool,
        now_us: i64,
    ) -> Result<i64, TooManyAttempts> {
        let ready_us = self.read(source, now_us, |failures| failures.next_us.max(now_us));
        if ready_us - now_us > WAIT_MAX_US {
            if self.log.should_log("refused", address) {
                warn!(
                    "Authentication failed: too many wrong passwords from {address}, so its logins \
                     are refused unchecked. Logged at most once a minute"
                );
            }
            return Err(TooManyAttempts);
        }
        if is_right {
            return Ok(ready_us);
        }
        let hash = self.hasher.hash_one(digest);
        let (count, ready_us) = self.count(source, now_us, |failures| {
            let ready_us = failures.next_us;
            // Many clients with an outdated password guess nothing, so they wait side by side.
            if failures.recent.contains(&hash) {
                return (failures.count, ready_us.max(now_us + failures.delay_us()));
            }
            failures.recent.truncate(RECENT_MAX - 1);
            failures.recent.push_front(hash);
            failures.next_us += failures.delay_us();
            (failures.count, ready_us)
        });
        let is_slowed = count > FREE_FAILURES;
        if self.log.should_log(if is_slowed { "slowed" } else { "wrong" }, address) {
            let user = Quoted(digest.split(':').next().unwrap_or_default());
            let effect = if is_slowed { ", so its logins are delayed" } else { "" };
            warn!(
                "Authentication failed: wrong password for user {user} from {address}. It has \
                 failed {count} times{effect}. Logged at most once a minute"
            );
        }
        Ok(ready_us)
    }

    /// How long a SASL password waits before it is checked. An outdated one cannot be told from a
    /// new guess, so all wait side by side; a failure costs its connection.
    pub(crate) fn sasl_delay_us(&self, caller: Principal<'_>, now_us: i64) -> i64 {
        self.read(caller.source(), now_us, Failures::delay_us)
    }

    pub(crate) fn sasl_failed(&self, caller: Principal<'_>, now_us: i64) {
        self.count(caller.source(), now_us, |_| ());
    }

    fn read<T>(&self, source: Source, now_us: i64, read: impl FnOnce(&Failures) -> T) -> T {
        let table = self.table.lock().unwrap_or_else(PoisonError::into_inner);
        let failures = table.by_source.get(&source).unwrap_or(&table.overflow);
        if failures.is_recent(now_us) { read(failures) } else { read(&Failures::default()) }
    }

    /// Counts a failure.
    fn count<T>(&self, source: Source, now_us: i64, then: impl FnOnce(&mut Failures) -> T) -> T {
        let table = &mut *self.table.lock().unwrap_or_else(PoisonError::into_inner);
        if table.by_source.len() >= SOURCES_MAX && now_us - table.swept_us >= SWEEP_INTERVAL_US {
            table.by_source.retain(|_, failures| failures.is_recent(now_us));
            table.swept_us = now_us;
        }
        let has_room = table.by_source.len() < SOURCES_MAX || table.by_source.contains_key(&source);
        let failures =
            if has_room { table.by_source.entry(source).or_default() } else { &mut table.overflow };
        if !failures.is_recent(now_us) {
            *failures = Failures::default();
        }
        failures.count = failures.count.saturating_add(1);
        failures.next_us = failures.next_us.max(now_us);
        then(failures)
    }
}

impl Failures {
    fn is_recent(&self, now_us: i64) -> bool {
        now_us - self.next_us < FORGET_US
    }

    fn delay_us(&self) -> i64 {
        let doublings = self.count.checked_sub(FREE_FAILURES + 1);
        doublings.map_or(0, |doublings| (DELAY_MIN_US << doublings.min(16)).min(DELAY_MAX_US))
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;

    use super::*;

    const GUESSER: Principal<'_> = caller(0xc000_0202);
    const OTHER: Principal<'_> = caller(0xc000_0203);

    const fn caller(address: u32) -> Principal<'static> {
        let address = IpAddr::V4(Ipv4Addr::from_bits(address));
        Principal { ids: &[], address }
    }

    /// When each of these guesses, all sent at time 0, is answered, in ms.
    fn guess(throttle: &PasswordThrottle, count: usize) -> Vec<i64> {
        let attempt = |n| throttle.attempt(GUESSER, &format!("super:{n}"), false, 0).ok();
        (0..count).filter_map(attempt).map(|us| us / 1000).collect()
    }

    #[test]
    fn guesses_are_answered_one_a_second_and_the_excess_is_refused() {
        let throttle = PasswordThrottle::default();
        let answered = guess(&throttle, 1000);
        assert_eq!(answered[..9], [0, 0, 0, 0, 125, 375, 875, 1875, 2875]);
        assert_eq!((answered.len(), answered.last()), (16, Some(&9875)));
        assert_eq!(throttle.attempt(GUESSER, "super:right", true, 0), Err(TooManyAttempts));
        assert_eq!(throttle.attempt(OTHER, "super:right", true, 0), Ok(0));
        assert_eq!(throttle.sasl_delay_us(GUESSER, 0), DELAY_MAX_US);
    }

    #[test]
    fn a_right_password_waits_as_long_as_a_wrong_one_and_resets_nothing() {
        let throttle = PasswordThrottle::default();
        guess(&throttle, 8);
        assert_eq!(throttle.attempt(GUESSER, "super:right", true, 0), Ok(2_875_000));
        assert_eq!(throttle.attempt(GUESSER, "super:wrong", false, 0), Ok(2_875_000));
        assert_eq!(throttle.attempt(GUESSER, "super:right", true, 0), Ok(3_875_000));
    }

    #[test]
    fn outdated_passwords_are_slowed_and_keep_nobody_out() {
        let throttle = PasswordThrottle::default();
        let last = (0..1000)
            .map(|n| throttle.attempt(GUESSER, &format!("app:old{}", n % 3), false, 0))
            .max_by_key(|answer| *answer.as_ref().unwrap());
        assert_eq!(last, Some(Ok(DELAY_MAX_US)));
        assert_eq!(throttle.attempt(GUESSER, "app:new", true, 0), Ok(0));
    }

    #[test]
    fn failures_are_forgotten() {
        let throttle = PasswordThrottle::default();
        let later_us = 2 * FORGET_US;
        guess(&throttle, 8);
        assert_eq!(throttle.sasl_delay_us(GUESSER, later_us), 0);
        throttle.sasl_failed(GUESSER, later_us);
        assert_eq!(throttle.sasl_delay_us(GUESSER, later_us), 0);
    }

    #[test]
    fn many_addresses_neither_grow_the_table_nor_escape_the_delay() {
        let throttle = PasswordThrottle::default();
        (0..SOURCES_MAX as u32 + 8).for_each(|n| throttle.sasl_failed(caller(n), 0));
        assert_eq!(throttle.table.lock().unwrap().by_source.len(), SOURCES_MAX);
        assert_eq!(throttle.sasl_delay_us(GUESSER, 0), DELAY_MAX_US);
    }
}
