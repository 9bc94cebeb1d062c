//! The server's timeline: a bounded record of notable events, in memory.

use std::collections::VecDeque;
use std::fmt::Display;
use std::hash::{BuildHasher, Hash};
use std::sync::{Mutex, MutexGuard, PoisonError};

use admin_types::events::Event;
pub(crate) use admin_types::events::{EventType, Level};
use foldhash::fast::FixedState;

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
}

#[derive(Debug, Default)]
struct State {
    /// The events by type, so that a flood of one type displaces no other. The oldest first.
    entries: [VecDeque<Entry>; EventType::NAMES.len()],
    /// The time of the first of the latest expiries, and their number.
    expiries: Option<(i64, u64)>,
    recorded: u64,
}

#[derive(Debug)]
struct Entry {
    /// The time of the event on the monotonic clock, so that a step of the wall clock leaves the
    /// order alone.
    at_ms: i64,
    /// Orders the events of one millisecond.
    number: u64,
    level: Level,
    message: String,
    /// A hash of what its repeats have in common.
    subject: Option<u64>,
    count: u64,
}

impl Events {
    pub(crate) fn new(clock: Clock) -> Self {
        Events { clock, state: Mutex::default() }
    }

    pub(crate) fn record(&self, kind: EventType, level: Level, message: impl Display) {
        self.lock().push(kind, self.clock.monotonic_ms(), level, None, &message);
    }

    /// Records a warning that may occur at a high rate: once a minute for each `subject`, with a count.
    pub(crate) fn count(&self, kind: EventType, subject: impl Hash, message: impl Display) {
        let subject = FixedState::default().hash_one(subject);
        self.lock().count(kind, self.clock.monotonic_ms(), subject, &message);
    }

    pub(crate) fn session_expired(&self) {
        self.lock().session_expired(self.clock.monotonic_ms());
    }

    /// All events, the oldest first.
    pub(crate) fn list(&self, server: i64) -> Vec<Event> {
        let state = self.lock();
        let start_ms = self.clock.wall_start_ms();
        let by_type = state.entries.iter().zip(EventType::NAMES);
        let mut all = Vec::from_iter(
            by_type.flat_map(|(all, kind)| all.iter().map(move |entry| (entry, kind))),
        );
        all.sort_unstable_by_key(|(entry, _)| (entry.at_ms, entry.number));
        let event = |(entry, kind): (&Entry, &str)| Event {
            time: start_ms + entry.at_ms,
            server,
            kind: kind.to_owned(),
            level: entry.level,
            message: entry.message.clone(),
            count: entry.count,
        };
        all.into_iter().map(event).collect()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn push(
        &mut self,
        kind: EventType,
        at_ms: i64,
        level: Level,
        subject: Option<u64>,
        message: &dyn Display,
    ) {
        if self.entries.iter().map(VecDeque::len).sum::<usize>() >= EVENTS_MAX {
            self.entries.iter_mut().max_by_key(|entries| entries.len()).map(VecDeque::pop_front);
        }
        let text = message.to_string();
        let message =
            text[..text.floor_char_boundary(MESSAGE_MAX_BYTES)].replace(char::is_control, "?");
        self.recorded += 1;
        let entry = Entry { at_ms, number: self.recorded, level, message, subject, count: 1 };
        self.entries[kind as usize].push_back(entry);
    }

    fn count(&mut self, kind: EventType, now_ms: i64, subject: u64, message: &dyn Display) {
        let newest = self.entries[kind as usize].iter_mut().rev();
        let mut recent = newest.take_while(|entry| now_ms - entry.at_ms < REPEAT_WINDOW_MS);
        match recent.find(|entry| entry.subject == Some(subject)) {
            Some(first) => first.count += 1,
            None => self.push(kind, now_ms, Level::Warning, Some(subject), message),
        }
    }

    fn session_expired(&mut self, now_ms: i64) {
        let recent = self.expiries.filter(|(first_ms, _)| now_ms - first_ms < REPEAT_WINDOW_MS);
        let (first_ms, count) =
            recent.map_or((now_ms, 1), |(first_ms, count)| (first_ms, count + 1));
        self.expiries = Some((first_ms, count));
        let message = format_args!("{count} sessions expired within a minute");
        match self.entries[EventType::SessionExpiry as usize].back_mut() {
            Some(entry) if count > MASS_EXPIRY_MIN => entry.message = message.to_string(),
            _ if count < MASS_EXPIRY_MIN => {}
            _ => self.push(EventType::SessionExpiry, now_ms, Level::Warning, None, &message),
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
