//! When a member without a leader begins to answer reads (`ReadOnlyZooKeeperServer`).

/// The timer and the state of read-only mode.
#[derive(Debug)]
pub(crate) struct ReadOnly {
    /// How long the member looks for a leader first; `None` if the mode is disabled.
    after_ms: Option<i64>,
    due_ms: Option<i64>,
    is_on: bool,
}

impl ReadOnly {
    /// Starts the timer, for a member that begins to look for a leader.
    pub(crate) fn new(after_ms: Option<i64>, now_ms: i64) -> Self {
        ReadOnly { after_ms, due_ms: after_ms.map(|after_ms| now_ms + after_ms), is_on: false }
    }

    pub(crate) fn turn_on(&mut self) {
        self.due_ms = None;
        self.is_on = true;
    }

    /// Stops the timer and the mode. Returns whether the mode was on, so that its clients must go.
    pub(crate) fn role_began(&mut self) -> bool {
        self.due_ms = None;
        std::mem::take(&mut self.is_on)
    }

    pub(crate) fn role_ended(&mut self, now_ms: i64) {
        *self = ReadOnly::new(self.after_ms, now_ms);
    }

    /// When the mode begins; `None` while there is a role, and once it has begun.
    pub(crate) fn due_ms(&self) -> Option<i64> {
        self.due_ms
    }

    pub(crate) fn is_on(&self) -> bool {
        self.is_on
    }
}
