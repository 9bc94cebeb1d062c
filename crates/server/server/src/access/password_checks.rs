//! Compares logins with the stored passwords of users, on threads of their own, and remembers the results.
//!
//! Invariant: an address has one login of a user in the queue at a time, and gets no answer for that
//! user meanwhile, not even a remembered one. So a guesser learns nothing from the timing.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet};
use proto::Id;
use rbac::{Login, Password, Table};

use super::principal::Source;
use crate::status::Status;

/// The limit of each kind of remembered result.
const RESULTS_MAX: usize = 20_000;
/// The most logins that wait for a hash. Further addresses wait outside the queue.
const QUEUE_MAX: usize = 1000;
/// How often an idle thread checks whether the server stops.
const IDLE_CHECK: Duration = Duration::from_secs(1);

/// How often a caller asks again after [`Verdict::Pending`].
pub const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The result of comparing a login with the stored passwords.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// There is no user of this name.
    NoUser,
    Pending,
    /// The password is right, and the connection gets this identity.
    Right(Id),
    Wrong,
}

type Salt = [u8; 16];

#[derive(Debug, Default)]
pub(crate) struct PasswordChecks {
    state: Mutex<State>,
    queued: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// The logins that wait for a hash.
    queue: VecDeque<(Source, Login, Password)>,
    /// The senders of those, and of the logins that are being hashed.
    busy: HashSet<Source, RandomState>,
    /// The passwords that a thread is comparing. Its result may decide the other logins of that user.
    hashing: HashSet<Salt, RandomState>,
    /// The right login of each password, once it was seen. There is only one, so all others are
    /// then known to be wrong.
    right: HashMap<Salt, Login, RandomState>,
    wrong: HashSet<(Salt, Login), RandomState>,
}

impl State {
    /// The place in the queue of the first login whose password no thread is comparing.
    fn next(&self) -> Option<usize> {
        self.queue.iter().position(|(_, _, password)| !self.hashing.contains(&password.salt))
    }

    fn result(&self, login: &Login, password: &Password) -> Option<bool> {
        match self.right.get(&password.salt) {
            Some(right) => Some(right == login),
            None => self.wrong.contains(&(password.salt, login.clone())).then_some(false),
        }
    }

    fn remember(&mut self, login: Login, password: &Password, is_right: bool) {
        if self.right.len() >= RESULTS_MAX {
            self.right.clear();
        }
        if self.wrong.len() >= RESULTS_MAX {
            self.wrong.clear();
        }
        if is_right {
            self.right.insert(password.salt, login);
        } else {
            self.wrong.insert((password.salt, login));
        }
    }
}

impl PasswordChecks {
    /// Returns the remembered verdict on a login, or queues the login. It never waits for a hash.
    pub(crate) fn check(&self, table: &Table, login: &Login, source: Source) -> Verdict {
        let Some(passwords) = table.passwords(login.user()) else { return Verdict::NoUser };
        let source = source.of_user(login.user());
        let mut state = self.lock();
        if state.busy.contains(&source) {
            return Verdict::Pending;
        }
        if let Some(password) =
            passwords.iter().find(|password| state.result(login, password).is_none())
        {
            if state.queue.len() < QUEUE_MAX {
                state.queue.push_back((source, login.clone(), password.clone()));
                state.busy.insert(source);
                self.queued.notify_one();
            }
            return Verdict::Pending;
        }
        // Of several right passwords the newest is taken, because it expires last.
        let right = passwords.iter().rfind(|password| state.result(login, password) == Some(true));
        right.map_or(Verdict::Wrong, |password| Verdict::Right(password.id(login.user())))
    }

    /// The body of each thread. It calls `checked` after each result.
    pub(crate) fn run(&self, status: &Status, checked: impl Fn()) {
        while !status.is_stopping() {
            let waited = self
                .queued
                .wait_timeout_while(self.lock(), IDLE_CHECK, |state| state.next().is_none());
            drop(waited);
            if self.hash_next() {
                checked();
            }
        }
    }

    /// Hashes the next login of the queue. Returns false if there is none.
    fn hash_next(&self) -> bool {
        let mut state = self.lock();
        let next = state.next().and_then(|place| state.queue.remove(place));
        let Some((source, login, password)) = next else { return false };
        state.hashing.insert(password.salt);
        let known = state.result(&login, &password);
        drop(state);
        let is_right = known.unwrap_or_else(|| password.matches(&login));
        let mut state = self.lock();
        state.remember(login, &password, is_right);
        state.hashing.remove(&password.salt);
        state.busy.remove(&source);
        true
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use rbac::{Document, User};

    use super::*;

    fn login(text: &str) -> Login {
        Login::new(text.as_bytes()).unwrap()
    }

    fn source(host: u8) -> Source {
        IpAddr::from([192, 0, 2, host]).into()
    }

    fn table() -> Table {
        let passwords = vec![Password::with_iterations(&login("alice:right"), [1; 16], 1, None)];
        let users = [("alice".to_owned(), User { passwords, ..User::default() })].into();
        Table::new(Document { users, ..Document::default() }, 0)
    }

    #[test]
    fn ten_thousand_logins_and_all_later_guesses_cost_one_hash() {
        let checks = PasswordChecks::default();
        let table = table();
        let check = |text| checks.check(&table, &login(text), source(1));
        assert!((0..10_000).all(|_| check("alice:right") == Verdict::Pending));
        assert_eq!(std::iter::from_fn(|| checks.hash_next().then_some(())).count(), 1);
        assert!(matches!(check("alice:right"), Verdict::Right(_)));
        assert_eq!([check("alice:wrong"), check("bob:any")], [Verdict::Wrong, Verdict::NoUser]);
    }

    #[test]
    fn a_guesser_has_one_place_in_the_queue() {
        let checks = PasswordChecks::default();
        let table = table();
        let check = |text: &str, host| checks.check(&table, &login(text), source(host));
        (0..100).for_each(|number| _ = check(&format!("alice:{number}"), 1));
        assert_eq!(check("alice:right", 2), Verdict::Pending);
        assert!(checks.hash_next() && checks.hash_next() && !checks.hash_next());
        assert!(matches!(check("alice:right", 2), Verdict::Right(_)));
    }
}
