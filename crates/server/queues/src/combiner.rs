use std::ops::{Deref, DerefMut};
use std::time::Instant;

use crate::sync::{Condvar, Mutex, has_passed, lock, wait_until};

/// An inbox with a worker that one thread at a time runs (flat combining).
///
/// A producer that finds the worker idle may run it for a [`Turn`], which saves two context
/// switches. The owner thread gets all that is left over: messages that are in the inbox while the
/// worker is idle, and the worker's deadline.
#[derive(Debug)]
pub struct Combiner<M, W> {
    state: Mutex<State<M, W>>,
    owner: Condvar,
}

#[derive(Debug)]
struct State<M, W> {
    inbox: Vec<M>,
    /// `None` before [`Combiner::open`] and during a turn.
    worker: Option<Box<W>>,
    deadline: Option<Instant>,
    /// While the owner thread sleeps: when it wakes up by itself, if ever.
    asleep_until: Option<Option<Instant>>,
    is_closed: bool,
    is_poisoned: bool,
}

/// Exclusive use of the worker. Dropping it wakes the owner thread if work is left.
#[derive(Debug)]
pub struct Turn<'a, M, W> {
    combiner: &'a Combiner<M, W>,
    /// `None` only while the turn ends.
    worker: Option<Box<W>>,
    deadline: Option<Instant>,
    is_last: bool,
}

impl<M, W> Default for Combiner<M, W> {
    fn default() -> Self {
        let state = State {
            inbox: Vec::new(),
            worker: None,
            deadline: None,
            asleep_until: None,
            is_closed: false,
            is_poisoned: false,
        };
        Combiner { state: Mutex::new(state), owner: Condvar::new() }
    }
}

impl<M, W> Combiner<M, W> {
    /// Installs the worker. Until then messages wait.
    pub fn open(&self, worker: W) {
        self.update(|state| state.worker = Some(Box::new(worker)));
    }

    /// Queues a message for the thread that runs the worker, or else for the owner thread.
    pub fn post(&self, message: M) {
        self.update(|state| state.inbox.push(message));
    }

    /// Queues a message, and gives the caller a turn if the worker is idle.
    pub fn submit(&self, message: M) -> Option<Turn<'_, M, W>> {
        let mut state = lock(&self.state);
        state.inbox.push(message);
        self.begin_turn(&mut state)
    }

    /// A turn, if the worker is idle.
    pub fn try_turn(&self) -> Option<Turn<'_, M, W>> {
        self.begin_turn(&mut lock(&self.state))
    }

    /// For the owner thread: waits until the worker is idle and has work, or must stop.
    ///
    /// # Panics
    /// When another thread panicked during its turn: the worker may be inconsistent.
    pub fn wait_for_turn(&self) -> Turn<'_, M, W> {
        let mut state = lock(&self.state);
        loop {
            assert!(!state.is_poisoned, "a thread panicked while it ran the worker");
            let is_due = has_passed(state.deadline);
            if (is_due || state.has_work())
                && let Some(turn) = self.begin_turn(&mut state)
            {
                return turn;
            }
            // A busy worker reports its next deadline when its turn ends.
            let until = state.deadline.filter(|_| !is_due);
            state.asleep_until = Some(until);
            state = wait_until(&self.owner, state, until);
            state.asleep_until = None;
        }
    }

    /// Makes the owner thread's next turn its last; see [`Turn::is_last`].
    pub fn close(&self) {
        self.update(|state| state.is_closed = true);
    }

    fn begin_turn(&self, state: &mut State<M, W>) -> Option<Turn<'_, M, W>> {
        let worker = Some(state.worker.take()?);
        Some(Turn { combiner: self, worker, deadline: state.deadline, is_last: state.is_closed })
    }

    fn update(&self, change: impl FnOnce(&mut State<M, W>)) {
        let mut state = lock(&self.state);
        change(&mut state);
        if state.needs_owner() {
            state.asleep_until = None;
            drop(state);
            self.owner.notify_one();
        }
    }
}

impl<M, W> State<M, W> {
    fn has_work(&self) -> bool {
        !self.inbox.is_empty() || self.is_closed
    }

    /// Whether the owner thread sleeps and would wake up too late.
    fn needs_owner(&self) -> bool {
        let Some(until) = self.asleep_until else { return false };
        let is_earlier = self.deadline.is_some_and(|at| until.is_none_or(|until| at < until));
        self.is_poisoned || self.worker.is_some() && (self.has_work() || is_earlier)
    }
}

impl<M, W> Turn<'_, M, W> {
    /// Moves all messages into the empty `into`.
    pub fn take(&self, into: &mut Vec<M>) {
        std::mem::swap(&mut lock(&self.combiner.state).inbox, into);
    }

    /// When the owner thread must run the worker even without a message.
    pub fn set_deadline(&mut self, deadline: Option<Instant>) {
        self.deadline = deadline;
    }

    /// Whether the combiner was closed before this turn began.
    pub fn is_last(&self) -> bool {
        self.is_last
    }

    /// Removes the worker for good; later messages are never processed.
    pub fn into_worker(mut self) -> W {
        *self.worker.take().expect("a turn holds the worker")
    }
}

impl<M, W> Deref for Turn<'_, M, W> {
    type Target = W;

    fn deref(&self) -> &W {
        self.worker.as_ref().expect("a turn holds the worker")
    }
}

impl<M, W> DerefMut for Turn<'_, M, W> {
    fn deref_mut(&mut self) -> &mut W {
        self.worker.as_mut().expect("a turn holds the worker")
    }
}

impl<M, W> Drop for Turn<'_, M, W> {
    fn drop(&mut self) {
        let is_panicking = std::thread::panicking();
        let worker = self.worker.take().filter(|_| !is_panicking);
        self.combiner.update(|state| {
            (state.worker, state.deadline) = (worker, self.deadline);
            state.is_poisoned |= is_panicking;
        });
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use shuttle::thread;

    use super::*;
    use crate::model::check;

    /// Its worker is the list of processed messages.
    type Log = Combiner<u8, Vec<u8>>;

    fn process(turn: &mut Turn<'_, u8, Vec<u8>>) {
        let mut batch = Vec::new();
        turn.take(&mut batch);
        turn.append(&mut batch);
    }

    fn submit(log: &Log, message: u8) {
        if let Some(mut turn) = log.submit(message) {
            process(&mut turn);
        }
    }

    /// Runs the owner thread beside `producers`. The combiner is closed only by the thread that
    /// processes the last message, so one that is left in the inbox is a deadlock.
    fn run(producers: &[fn(&Log)], expected: &[u8]) {
        let log = Arc::new(Log::default());
        for &producer in producers {
            let log = log.clone();
            thread::spawn(move || producer(&log));
        }
        log.open(Vec::new());
        let mut processed = loop {
            let mut turn = log.wait_for_turn();
            process(&mut turn);
            if turn.len() == expected.len() {
                break turn.into_worker();
            }
        };
        assert!(processed.iter().filter(|message| **message < 3).is_sorted());
        processed.sort_unstable();
        assert_eq!(processed, expected);
    }

    fn submit_and_close_after(log: &Log, message: u8, count: usize) {
        if let Some(mut turn) = log.submit(message) {
            process(&mut turn);
            if turn.len() == count {
                log.close();
            }
        }
    }

    #[test]
    fn a_message_that_arrives_during_a_turn_is_not_forgotten() {
        check(|| run(&[|log| submit_and_close_after(log, 1, 2), |log| log.post(3)], &[1, 3]));
    }

    #[test]
    fn competing_producers_lose_nothing_and_keep_their_order() {
        check(|| {
            let first =
                |log: &Log| [1, 2].into_iter().for_each(|it| submit_and_close_after(log, it, 4));
            let second = |log: &Log| submit_and_close_after(log, 3, 4);
            run(&[first, second, |log| log.post(4)], &[1, 2, 3, 4]);
        });
    }

    /// The model checker's timed waits never time out, so only a notification ends them.
    #[test]
    fn an_earlier_deadline_wakes_the_owner() {
        let model = || {
            let log = Arc::new(Log::default());
            log.open(Vec::new());
            let in_an_hour = Instant::now() + Duration::from_secs(3600);
            log.try_turn().unwrap().set_deadline(Some(in_an_hour));
            let producer = log.clone();
            thread::spawn(move || {
                let mut turn = producer.try_turn().unwrap();
                turn.push(7);
                turn.set_deadline(Some(Instant::now()));
            });
            assert_eq!(*log.wait_for_turn(), [7]);
        };
        check(model);
    }

    #[test]
    fn the_last_turn_sees_everything_that_came_before_the_close() {
        let model = || {
            let log = Arc::new(Log::default());
            log.open(Vec::new());
            let producer = log.clone();
            thread::spawn(move || {
                submit(&producer, 1);
                producer.post(2);
                producer.close();
            });
            let processed = loop {
                let mut turn = log.wait_for_turn();
                process(&mut turn);
                if turn.is_last() {
                    break turn.into_worker();
                }
            };
            assert_eq!(processed, [1, 2]);
        };
        check(model);
    }
}
