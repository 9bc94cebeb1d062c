//! Logs and audits each use and each refusal of a capability.

use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use admin_types::token;
use foldhash::fast::RandomState;
use hashbrown::HashMap;
use peer::auth::{Rules, primary_ids};
use proto::{Id, SessionId};
use tracing::{info, warn};

use super::Capability;
use super::differences::Difference;
use super::policy::{Grant, holds_token};
use super::principal::Principal;
use crate::observe::audit::{self, Entry, Outcome};
use crate::observe::events::{EventType, Events, Level};

/// Anybody can cause refusals, and dashboards poll, so those lines are limited in each window.
const WINDOW: Duration = Duration::from_secs(60);
const REPEATS_MAX: u32 = 10;
const LINES_PER_ADDRESS_MAX: u32 = 200;
const LINES_MAX: u32 = 2000;
/// A caller chooses its user name, so the log cuts it to this length.
const TEXT_MAX_CHARS: usize = 200;
/// The reason of a refusal may quote a header, so the log cuts it to this length.
const REASON_MAX_CHARS: usize = 400;

/// A request that needs a capability.
#[derive(Debug, Clone, Copy)]
pub struct Attempt<'a> {
    pub caller: Principal<'a>,
    /// The caller's session, for a request on the client port.
    pub session: Option<SessionId>,
    pub capability: Capability,
    /// The name of the operation in the audit log.
    pub operation: &'static str,
    pub znode: Option<&'static str>,
}

/// An administrator's write on the client port that waits for its reply.
#[derive(Debug)]
pub(crate) struct PendingWrite {
    description: String,
    /// The `user` of the audit lines, which only changes of users and roles get.
    audited_user: Option<String>,
    session: Option<SessionId>,
    address: IpAddr,
    differences: Vec<Difference>,
}

/// Logs the uses and refusals of capabilities, at a limited rate. The audit log gets every one.
#[derive(Debug)]
pub struct AccessLog {
    rules: Arc<Rules>,
    events: Arc<Events>,
    is_audited: bool,
    window: Mutex<Window>,
}

#[derive(Debug, Default)]
struct Window {
    began: Option<Instant>,
    lines: u32,
    by_address: HashMap<IpAddr, u32, RandomState>,
    by_text: HashMap<String, u32, RandomState>,
}

impl AccessLog {
    pub(crate) fn new(rules: Arc<Rules>, events: Arc<Events>, is_audited: bool) -> Self {
        AccessLog { rules, events, is_audited, window: Mutex::default() }
    }

    /// Logs a use. [`AccessLog::audit`] follows when its outcome is known.
    pub fn granted(&self, attempt: Attempt<'_>, grant: Grant) {
        self.note_for_dry_run(attempt);
        let line = format!("Admin access granted: {}, {grant}", self.describe(attempt));
        let note = match attempt.capability {
            Capability::Observe => self.limit(attempt.caller.address, &line),
            _ => Some(""),
        };
        if let Some(note) = note {
            info!("{line}{note}");
        }
    }

    /// In a dry run, records the request if enabled access control would refuse it.
    pub(crate) fn note_for_dry_run(&self, attempt: Attempt<'_>) {
        let access = &self.rules.access;
        let Attempt { caller, capability, .. } = attempt;
        // Reading the list of refusals needs `Administer`, and must not add to that list.
        let is_dry_run =
            access.is_active() && !access.is_enabled() && capability != Capability::Administer;
        if is_dry_run && self.lacks_role(caller, capability) {
            self.rules.record_refusal(caller.ids, capability.name(), None);
        }
    }

    /// Adds a use that changes something to the timeline.
    pub fn changed(&self, attempt: Attempt<'_>, details: Option<&str>) {
        let details = details.map(|details| format!(": {}", Quoted(details))).unwrap_or_default();
        self.events.record(
            EventType::Administration,
            Level::Info,
            self.describe(attempt) + &details,
        );
    }

    /// Keeps what [`AccessLog::written`] needs, because the caller may change before the reply.
    pub(crate) fn pending(
        &self,
        attempt: Attempt<'_>,
        differences: Vec<Difference>,
    ) -> PendingWrite {
        let is_audited = self.is_audited && attempt.capability == Capability::Administer;
        PendingWrite {
            description: self.describe(attempt),
            audited_user: is_audited.then(|| audit::user(&self.rules, attempt.caller.ids)),
            session: attempt.session,
            address: attempt.caller.address,
            differences,
        }
    }

    /// Records a write that has succeeded, or with [`Outcome::Invoked`] one that may have.
    pub(crate) fn written(&self, write: &PendingWrite, outcome: Outcome) {
        let doubt = if outcome == Outcome::Invoked {
            "Outcome unknown, the client has disconnected: "
        } else {
            ""
        };
        for Difference { summary, details } in &write.differences {
            let message = format!("{doubt}{}: {}{details}", write.description, Quoted(summary));
            self.events.record(EventType::Administration, Level::Info, message);
            if let Some(user) = &write.audited_user {
                let change = format!("{summary}{details}");
                let entry = Entry {
                    session: write.session,
                    user: Some(user),
                    ip: Some(write.address),
                    operation: "access",
                    znode: Some(rbac::NODE),
                    change: Some(&change),
                    ..Entry::default()
                };
                entry.log(outcome);
            }
        }
    }

    pub fn refused(&self, attempt: Attempt<'_>, reason: &dyn fmt::Display) {
        let access = &self.rules.access;
        let Attempt { caller, capability, .. } = attempt;
        // On the client port, commands also ask for things that they can do without.
        if access.is_enabled() && attempt.session.is_none() && self.lacks_role(caller, capability) {
            self.rules.record_refusal(caller.ids, capability.name(), None);
        }
        let reason = String::from_iter(reason.to_string().chars().take(REASON_MAX_CHARS));
        let line = format!("Admin access refused: {}: {reason}", self.describe(attempt));
        if let Some(note) = self.limit(attempt.caller.address, &line) {
            warn!("{line}{note}");
        }
        self.audit(attempt, Outcome::Failure);
    }

    pub fn audit(&self, attempt: Attempt<'_>, outcome: Outcome) {
        if !self.is_audited {
            return;
        }
        let Attempt { caller, session, operation, znode, .. } = attempt;
        let user = audit::user(&self.rules, caller.ids);
        let ip = Some(caller.address);
        Entry { session, user: Some(&user), ip, operation, znode, ..Entry::default() }.log(outcome);
    }

    /// Whether the caller needs a role for the capability under access control, and has none.
    fn lacks_role(&self, caller: Principal<'_>, capability: Capability) -> bool {
        !caller.is_super_user()
            && !holds_token(&self.rules, caller)
            && !self.rules.access.table().has_capability(caller.ids, capability)
    }

    fn describe(&self, attempt: Attempt<'_>) -> String {
        let Attempt { caller, capability, operation, .. } = attempt;
        // Where the token decides, no server has checked the name in a digest.
        let is_by_token = holds_token(&self.rules, caller);
        let is_user = |id: &&Id| match id.scheme() {
            "ip" | "super" | token::SCHEME => false,
            "digest" if is_by_token => false,
            _ => !audit::repeats_digest(id),
        };
        let name = |id: &Id| format!("{}:{}", id.scheme(), self.rules.user_name(id));
        let users = Vec::from_iter(primary_ids(caller.ids).filter(is_user).map(name)).join(",");
        let user =
            if users.is_empty() { "anonymous".to_owned() } else { Quoted(&users).to_string() };
        format!("{operation} ({capability}) by {user} from {}", caller.address)
    }

    /// What to append to the line, or `None` to leave it out.
    fn limit(&self, address: IpAddr, line: &str) -> Option<&'static str> {
        let window = &mut *self.window.lock().unwrap_or_else(PoisonError::into_inner);
        if window.began.is_none_or(|began| began.elapsed() >= WINDOW) {
            *window = Window { began: Some(Instant::now()), ..Window::default() };
        }
        let left = [
            LINES_MAX - window.lines,
            LINES_PER_ADDRESS_MAX - window.by_address.get(&address).unwrap_or(&0),
            REPEATS_MAX - window.by_text.get(line).unwrap_or(&0),
        ];
        if left.contains(&0) {
            return None;
        }
        window.lines += 1;
        *window.by_address.entry(address).or_default() += 1;
        *window.by_text.entry_ref(line).or_default() += 1;
        let is_last = left.contains(&1);
        Some(if is_last {
            ". Further ones of this minute are not logged, except with audit.enable"
        } else {
            ""
        })
    }
}

/// A caller's text in a log line: quoted, escaped and shortened.
pub(super) struct Quoted<'a>(pub(super) &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", String::from_iter(self.0.chars().take(TEXT_MAX_CHARS)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_repeated_nor_invented_names_flood_the_log() {
        let log = AccessLog::new(
            Arc::default(),
            Arc::new(Events::new(crate::clock::Clock::start())),
            false,
        );
        let logged = |address: u8, line: &dyn Fn(u32) -> String| {
            (0..1000).filter_map(|n| log.limit([192, 0, 2, address].into(), &line(n))).count()
                as u32
        };
        assert_eq!(logged(1, &|_| "the same".to_owned()), REPEATS_MAX);
        assert_eq!(logged(2, &|n| n.to_string()), LINES_PER_ADDRESS_MAX);
        let rest: u32 = (3..50).map(|address| logged(address, &|n| format!("{address} {n}"))).sum();
        assert_eq!(REPEATS_MAX + LINES_PER_ADDRESS_MAX + rest, LINES_MAX);
    }

    #[test]
    fn a_name_cannot_begin_a_line() {
        assert_eq!(Quoted("a\nb\"").to_string(), r#""a\nb\"""#);
        assert_eq!(Quoted(&"x".repeat(5000)).to_string().len(), TEXT_MAX_CHARS + 2);
    }
}
