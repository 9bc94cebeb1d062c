//! Tells systemd when the server is ready, what it is doing, and that it stops (`Type=notify`).
//!
//! The server is ready when it has a role, so a tool that restarts host after host waits for each.
//! It also counts as ready when it finds no leader, or such a tool would never start the others.

use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{env, thread};

use server::control::{ServerHandle, State, ZabState};
use tracing::warn;

use crate::system;

const SOCKET_VARIABLE: &str = "NOTIFY_SOCKET";
/// How long a start looks for a leader in all. The time to copy a leader's data does not count.
const SEARCH_MAX: Duration = Duration::from_secs(5);
const STARTING_POLL_INTERVAL: Duration = Duration::from_millis(50);
const READY_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// What a server that has loaded its data is doing.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Activity {
    Serving(&'static str),
    Synchronizing,
    /// The core has not answered in time.
    Busy,
    Looking {
        cause: Option<String>,
    },
}

impl Activity {
    fn of(server: &ServerHandle) -> Self {
        let status = server.status();
        if status.is_serving() && !status.is_read_only() {
            return Activity::Serving(status.mode().name());
        }
        // `ServerHandle::member` would hide a synchronization that follows read-only mode.
        let member = server.query_core(|peer| {
            peer.member().map(|member| (member.zab_state(), member.leader().is_some()))
        });
        let Some((zab_state, is_leader)) = member.flatten() else { return Activity::Busy };
        match zab_state {
            ZabState::Election | ZabState::Discovery => {
                Activity::Looking { cause: status.wait_reason() }
            }
            // Its clients go to the followers, so it never counts as serving.
            ZabState::Broadcast if is_leader && !server.config().ensemble.leader_serves => {
                Activity::Serving("leader without clients")
            }
            ZabState::Synchronization | ZabState::Broadcast => Activity::Synchronizing,
        }
    }

    fn text(&self) -> String {
        match self {
            Activity::Serving(role) => format!("Serving: {role}"),
            Activity::Synchronizing => "Synchronizing".to_owned(),
            Activity::Busy => "Busy".to_owned(),
            Activity::Looking { cause: None } => "Looking for a leader".to_owned(),
            Activity::Looking { cause: Some(cause) } => format!("Looking for a leader: {cause}"),
        }
    }
}

/// Sets the line that `systemctl status` shows.
pub(crate) fn status(text: &str) {
    notify("", text);
}

/// Ends `systemctl start`.
pub(crate) fn ready(text: &str) {
    notify("READY=1\n", text);
}

pub(crate) fn stopping() {
    notify("STOPPING=1\n", "Stopping");
}

/// Reports on a started server until it stops, if systemd listens.
pub(crate) fn spawn_reports(server: Arc<ServerHandle>) {
    if env::var_os(SOCKET_VARIABLE).is_none() {
        return;
    }
    let spawned = thread::Builder::new().name("systemd".to_owned()).spawn(move || report(&server));
    if let Err(error) = spawned {
        ready(&format!("The state is not reported: cannot start a thread: {error}"));
    }
}

fn report(server: &ServerHandle) {
    let mut reported = None;
    let mut is_ready = false;
    let mut searched = Duration::ZERO;
    let mut polled = Instant::now();
    loop {
        let activity = Activity::of(server);
        if matches!(server.status().state(), State::Draining | State::Stopping) {
            return;
        }
        if matches!(activity, Activity::Looking { .. }) {
            searched += polled.elapsed();
        }
        polled = Instant::now();
        if !is_ready && (matches!(activity, Activity::Serving(_)) || searched >= SEARCH_MAX) {
            is_ready = true;
            ready(&activity.text());
        } else if reported.as_ref() != Some(&activity) {
            status(&activity.text());
        }
        reported = Some(activity);
        thread::sleep(if is_ready { READY_POLL_INTERVAL } else { STARTING_POLL_INTERVAL });
    }
}

fn notify(assignments: &str, status: &str) {
    let Some(socket) = env::var_os(SOCKET_VARIABLE) else { return };
    // A line break in a path or a host name would begin another assignment.
    let message = format!("{assignments}STATUS={}", status.replace(char::is_control, " "));
    if let Err(error) = system::send_datagram(&socket, message.as_bytes()) {
        warn!("Cannot notify systemd at {SOCKET_VARIABLE}={}: {error}", socket.display());
    }
}
