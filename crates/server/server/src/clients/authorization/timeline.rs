//! Puts an administrator's write into the timeline, with what it changes, once it has succeeded.

use std::collections::BTreeMap;
use std::fmt::Display;

use admin_types::limits;
use proto::jute::Reader;
use proto::{MultiHeader, OpCode, ReplyHeader};
use tree::DataTree;

use crate::clients::connection::state::Conn;
use crate::clients::requests::handler::{Asked, RequestHandler};
use crate::observe::events::{EventType, Level};
use crate::observe::load::{first_path, for_each_part};

impl RequestHandler<'_> {
    /// Records the pending event if this reply is a success. An administrator's write waits for all
    /// earlier replies, so the next reply is its own.
    #[inline]
    pub(in crate::clients) fn record_change(&self, conn: &mut Conn, op: OpCode, frame: &[u8]) {
        if let Some(event) = conn.administration.event.take()
            && has_succeeded(op, frame)
        {
            self.shared.events.record(EventType::Administration, Level::Info, event);
        }
    }

    /// Records the pending event of a closed connection: disconnecting must not hide a change.
    pub(in crate::clients) fn record_unanswered_change(&self, conn: &mut Conn) {
        if let Some(event) = conn.administration.event.take() {
            let message = format_args!("Outcome unknown, the client has disconnected: {event}");
            self.shared.events.record(EventType::Administration, Level::Info, message);
        }
    }
}

/// Whether a reply is a success. In a failed multi every part is an error, so the first decides.
fn has_succeeded(op: OpCode, frame: &[u8]) -> bool {
    let mut reader = Reader::new(frame.get(4..).unwrap_or_default());
    ReplyHeader::decode(&mut reader).is_ok_and(|header| header.err == 0)
        && (op != OpCode::Multi
            || MultiHeader::decode(&mut reader).is_ok_and(|header| header.op != -1))
}

/// What the last operation of a request would change in `tree`. It has names, and no secret.
pub(in crate::clients) fn describe(request: Asked<'_>, tree: &DataTree) -> Option<String> {
    let mut last = None;
    for_each_part(request.op, request.body, |part| last = Some(part));
    let (op, path) = last.as_ref().map(|part| (part.op, String::from_utf8_lossy(part.path)))?;
    let old = tree.find(&path).and_then(|id| tree.node(id).data().bytes()).unwrap_or_default();
    let new = match op {
        // The data is encoded like a path.
        OpCode::Create | OpCode::Create2 | OpCode::SetData => first_path(last?.fields),
        OpCode::Delete => None,
        _ => Some(old),
    };
    let versions = [old, new.unwrap_or_default()];
    let changes = match &*path {
        limits::NODE => {
            let [old, new] = versions.map(|data| limits::Document::parse(data).unwrap_or_default());
            differences("", &old.tenants, &new.tenants, |limits| format!(" ({limits})"))
        }
        rbac::NODE => {
            let [old, new] = versions.map(|data| rbac::Document::decode(data).unwrap_or_default());
            let mode = (old.mode != new.mode).then(|| format!("mode {}", new.mode.name()));
            let users = differences("user ", &old.users, &new.users, |_| String::new());
            let roles = differences("role ", &old.roles, &new.roles, |_| String::new());
            mode.into_iter().chain(users).chain(roles).collect()
        }
        _ => Vec::new(),
    };
    Some(if changes.is_empty() { format!("{op:?} {path}") } else { changes.join(", ") })
}

fn differences<K: Ord + Display, V: PartialEq>(
    noun: &str,
    old: &BTreeMap<K, V>,
    new: &BTreeMap<K, V>,
    details: impl Fn(&V) -> String,
) -> Vec<String> {
    let set = new.iter().filter(|(key, value)| old.get(key) != Some(value)).map(|(key, value)| {
        let verb = if old.contains_key(key) { "changed" } else { "added" };
        format!("{verb} {noun}{key}{}", details(value))
    });
    let removed = old.keys().filter(|key| !new.contains_key(key));
    set.chain(removed.map(|key| format!("removed {noun}{key}"))).collect()
}
