//! The server's timeline: a bounded record of notable events. Recording touches only memory;
//! [`super::event_file`] keeps a copy for the next start.

use std::collections::VecDeque;
use std::fmt::Display;
use std::hash::{BuildHasher, Hash};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use admin_types::events::Event;
pub(crate) use admin_types::events::{EventType, Level};
use foldhash::fast::FixedState;
use serde::{Deserialize, Serialize};

use crate::clock::Clock;

/// The limits of events and of their texts keep a report below the 1 MB that clients accept.
const EVENTS_MAX: usize = 1000;
const MESSAGE_MAX_BYTES: usize = 400;
/// Repeats within this time are counted in the first event.
const REPEAT_WINDOW_MS: i64 = 60_000;
/// Fewer session expiries within [`REPEAT_WINDOW_MS`] are no event.
const MASS_EXPIRY_MIN: u64 = 10;

/// Records an event, and logs it. As a macro, it leaves the log line its source.
macro_rules! log_event {
    ($events:expr, $kind:ident, $level:ident, $($message:tt)+) => {{
        let level = admin_types::events::Level::$level;
        let message = format!($($message)+);
        match level {
            admin_types::events::Level::Info => tracing::info!("{message}"),
            admin_types::events::Level::Warning => tracing::warn!("{message}"),
            admin_types::events::Level::Error => tracing::error!("{message}"),
        }
        $events.record(admin_types::events::EventType::$kind, level, message);
    }};
}
pub(crate) use log_event;

#[derive(Debug)]
pub(crate) struct Events {
    clock: Clock,
    state: Mutex<State>,
    /// Signals [`Events::record`]. Counted events may come at a high rate, and wake nobody.
    recorded: Condvar,
}

/// An event with its place in the timeline, by which a later version of it replaces an earlier one.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Numbered {
    pub(super) number: u64,
    #[serde(flatten)]
    pub(super) event: Event,
}

#[derive(Debug, Default)]
struct State {
    /// The events by type, so that a flood of one type displaces no other. The oldest first.
    entries: [VecDeque<Entry>; EventType::NAMES.len()],
    /// The time of the first of the latest expiries, and their number.
    expiries: Option<(i64, u64)>,
    /// Grows with each new or changed entry.
    revision: u64,
}

#[derive(Debug)]
struct Entry {
    time: Time,
    /// The revision that has added the entry, which orders the timeline.
    number: u64,
    /// The revision that has last changed the entry.
    revision: u64,
    level: Level,
    message: String,
    /// A hash of what its repeats have in common.
    subject: Option<u64>,
    count: u64,
}

#[derive(Debug, Clone, Copy)]
enum Time {
    /// The time of an event of this run, in ms. A step of the wall clock moves them all alike.
    Monotonic(i64),
    /// The time of an event of an earlier run, in ms since 1970.
    Wall(i64),
}

impl Events {
    pub(crate) fn new(clock: Clock) -> Self {
        Events { clock, state: Mutex::default(), recorded: Condvar::new() }
    }

    pub(crate) fn record(&self, kind: EventType, level: Level, message: impl Display) {
        self.lock().push(
            kind as usize,
            Time::Monotonic(self.clock.monotonic_ms()),
            level,
            &message,
        );
        self.recorded.notify_one();
    }

    /// Records a warning that may occur at a high rate: once a minute for each `subject`, with a count.
    pub(crate) fn count(&self, kind: EventType, subject: impl Hash, message: impl Display) {
        let subject = FixedState::default().hash_one(subject);
        self.lock().count(kind, self.clock.monotonic_ms(), subject, &message);
    }

    pub(crate) fn session_expired(&self) {
        self.lock().session_expired(self.clock.monotonic_ms());
    }

    /// Adds an event of an earlier run, unless only a later release knows its type.
    pub(super) fn restore(&self, event: &Event) {
        if let Some(kind) = EventType::NAMES.iter().position(|name| *name == event.kind) {
            self.lock().push(kind, Time::Wall(event.time), event.level, &event.message).count =
                event.count;
        }
    }

    /// All events, the oldest first.
    pub(crate) fn list(&self, server: i64) -> Vec<Event> {
        self.changed_since(0, server).into_iter().map(|numbered| numbered.event).collect()
    }

    /// A number that grows with each new or changed event.
    pub(super) fn revision(&self) -> u64 {
        self.lock().revision
    }

    /// Waits until an event is recorded after `revision`, or for `limit`.
    pub(super) fn wait_beyond(&self, revision: u64, limit: Duration) {
        drop(
            self.recorded
                .wait_timeout_while(self.lock(), limit, |state| state.revision == revision),
        );
    }

    /// Ends [`Events::wait_beyond`] without an event.
    pub(super) fn wake(&self) {
        self.lock().revision += 1;
        self.recorded.notify_one();
    }

    /// The events that were added or changed after `revision`, the oldest first.
    pub(super) fn changed_since(&self, revision: u64, server: i64) -> Vec<Numbered> {
        let start_ms = self.clock.wall_start_ms();
        let mut all = Vec::new();
        for (entries, kind) in self.lock().entries.iter().zip(EventType::NAMES) {
            for entry in entries.iter().filter(|entry| entry.revision > revision) {
                let event = Event {
                    time: match entry.time {
                        Time::Monotonic(ms) => start_ms + ms,
                        Time::Wall(ms) => ms,
                    },
                    server,
                    kind: kind.to_owned(),
                    level: entry.level,
                    message: entry.message.clone(),
                    count: entry.count,
                };
                all.push(Numbered { number: entry.number, event });
            }
        }
        all.sort_unstable_by_key(|numbered| numbered.number);
        all
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    /// Adds an entry to the type with the index `kind`.
    fn push(&mut self, kind: usize, time: Time, level: Level, message: &dyn Display) -> &mut Entry {
        if self.entries.iter().map(VecDeque::len).sum::<usize>() >= EVENTS_MAX {
            self.entries.iter_mut().max_by_key(|entries| entries.len()).map(VecDeque::pop_front);
        }
        let text = message.to_string();
        let message =
            text[..text.floor_char_boundary(MESSAGE_MAX_BYTES)].replace(char::is_control, "?");
        self.revision += 1;
        let revision = self.revision;
        let entry =
            Entry { time, number: revision, revision, level, message, subject: None, count: 1 };
        self.entries[kind].push_back_mut(entry)
    }

    fn count(&mut self, kind: EventType, now_ms: i64, subject: u64, message: &dyn Display) {
        let newest = self.entries[kind as usize].iter_mut().rev();
        let mut recent = newest.take_while(
            |entry| matches!(entry.time, Time::Monotonic(ms) if now_ms - ms < REPEAT_WINDOW_MS),
        );
        match recent.find(|entry| entry.subject == Some(subject)) {
            Some(first) => {
                self.revision += 1;
                first.revision = self.revision;
                first.count += 1;
            }
            None => {
                let first =
                    self.push(kind as usize, Time::Monotonic(now_ms), Level::Warning, message);
                first.subject = Some(subject);
            }
        }
    }

    fn session_expired(&mut self, now_ms: i64) {
        let recent = self.expiries.filter(|(first_ms, _)| now_ms - first_ms < REPEAT_WINDOW_MS);
        let (first_ms, count) =
            recent.map_or((now_ms, 1), |(first_ms, count)| (first_ms, count + 1));
        self.expiries = Some((first_ms, count));
        let message = format_args!("{count} sessions expired within a minute");
        let kind = EventType::SessionExpiry as usize;
        match self.entries[kind].back_mut() {
            Some(entry) if count > MASS_EXPIRY_MIN => {
                self.revision += 1;
                entry.revision = self.revision;
                entry.message = message.to_string();
            }
            _ if count < MASS_EXPIRY_MIN => {}
            _ => _ = self.push(kind, Time::Monotonic(now_ms), Level::Warning, &message),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_bounded_and_displaces_no_other_type() {
        let events = Events::new(Clock::start());
        events.record(EventType::Election, Level::Warning, "a\nb");
        for second in 0..100_000 {
            events.lock().count(EventType::Limit, 1 << 40 | (second * 1000), 7, &"\"".repeat(500));
        }
        let list = events.list(1);
        assert_eq!((list.len(), &*list[0].message, list[1].count), (EVENTS_MAX, "a?b", 60));
        assert!(serde_json::to_vec(&list).unwrap().len() < 1_000_000);
    }

    #[test]
    fn only_many_expiries_at_once_are_an_event() {
        let events = Events::new(Clock::start());
        (0..100).for_each(|n| events.lock().session_expired(n * 10_000));
        assert_eq!(events.list(1), []);
        (0..25).for_each(|_| events.lock().session_expired(2_000_000));
        let messages = Vec::from_iter(events.list(1).into_iter().map(|event| event.message));
        assert_eq!(messages, ["25 sessions expired within a minute"]);
    }
}
