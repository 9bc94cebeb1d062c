//! The audit log: who changed what, in Java's format.
//!
//! Each line is a `tracing` event with the target [`AUDIT_TARGET`]; the subscriber decides where it
//! goes. Reads of nodes are not audited.

use std::fmt;
use std::net::IpAddr;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use config::Config;
use peer::LogBatch;
use peer::auth::Rules;
use proto::jute::Reader;
use proto::{Id, OpCode, SessionId, Txn, TxnHeader, TxnRecord};
use tracing::{error, info};

use crate::system::user_name;

/// The target of audit events.
pub const AUDIT_TARGET: &str = "audit";

/// The outputs that are too far behind with audit records. They belong to the process, as the
/// subscriber does.
static BLOCKED_OUTPUTS: AtomicUsize = AtomicUsize::new(0);

/// Reports that an output has fallen too far behind, or has caught up again. Meanwhile the writes of
/// this server's clients wait.
pub fn report_audit_output(is_blocked: bool) {
    if is_blocked {
        BLOCKED_OUTPUTS.fetch_add(1, Relaxed);
    } else {
        BLOCKED_OUTPUTS.fetch_sub(1, Relaxed);
    }
}

pub(crate) fn is_blocked() -> bool {
    BLOCKED_OUTPUTS.load(Relaxed) > 0
}

/// The result of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Success,
    Failure,
    /// The operation was requested; its result is unknown.
    Invoked,
}

/// One line. What is `None` is left out.
#[derive(Debug, Default)]
pub(crate) struct Entry<'a> {
    pub(crate) session: Option<SessionId>,
    pub(crate) user: Option<&'a str>,
    pub(crate) ip: Option<IpAddr>,
    pub(crate) operation: &'a str,
    pub(crate) znode: Option<&'a str>,
    pub(crate) znode_type: Option<&'a str>,
    pub(crate) acl: Option<&'a str>,
    /// What a write changes about users and roles. Java has no such field.
    pub(crate) change: Option<&'a str>,
}

impl Entry<'_> {
    /// Writes the line; failures as errors.
    pub(crate) fn log(&self, outcome: Outcome) {
        match outcome {
            Outcome::Success => info!(target: AUDIT_TARGET, "{self}\tresult=success"),
            Outcome::Failure => error!(target: AUDIT_TARGET, "{self}\tresult=failure"),
            Outcome::Invoked => info!(target: AUDIT_TARGET, "{self}\tresult=invoked"),
        }
    }
}

impl fmt::Display for Entry<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let session = self.session.map(|session| session.to_string());
        let ip = self.ip.map(|ip| ip.to_string());
        let fields = [
            ("session", session.as_deref()),
            ("user", self.user),
            ("ip", ip.as_deref()),
            ("operation", Some(self.operation)),
            ("znode", self.znode),
            ("znode_type", self.znode_type),
            ("acl", self.acl),
            ("change", self.change),
        ];
        let given = fields.into_iter().filter_map(|(name, value)| Some((name, value?)));
        for (number, (name, value)) in given.enumerate() {
            let separator = if number == 0 { "" } else { "\t" };
            write!(f, "{separator}{name}=")?;
            // Escape control characters, so that a client cannot forge lines.
            for symbol in value.chars() {
                if symbol.is_control() {
                    write!(f, "{}", symbol.escape_default())?
                } else {
                    write!(f, "{symbol}")?
                }
            }
        }
        Ok(())
    }
}

/// The `user` of a line: the newest identity first, so that the user precedes the IP address.
pub(crate) fn user(rules: &Rules, ids: &[Id]) -> String {
    let names = peer::auth::primary_ids(ids)
        .rev()
        .filter(|id| !repeats_digest(id))
        .map(|id| rules.user_name(id));
    names.filter(|name| !name.trim().is_empty()).collect::<Vec<_>>().join(",")
}

/// Whether it is the identity of a user's password, which has the name of the `digest` beside it.
pub(crate) fn repeats_digest(id: &Id) -> bool {
    id.scheme() == rbac::USER_SCHEME && id.text().contains(':')
}

/// Audits the start of the server.
pub(crate) fn started(config: &Config) {
    if config.audit.enabled {
        server("serverStart", Outcome::Success);
    }
}

/// Audits the request to stop.
pub(crate) fn stopping(config: &Config) {
    if config.audit.enabled {
        server("serverStop", Outcome::Invoked);
    }
}

/// Audits a failed start.
pub fn audit_failed_start() {
    server("serverStart", Outcome::Failure);
}

fn server(operation: &str, outcome: Outcome) {
    Entry { user: user_name().as_deref(), operation, ..Entry::default() }.log(outcome);
}

/// Ephemerals that are deleted because their session ends.
#[derive(Debug, Default)]
pub(crate) struct Deletions(Vec<(SessionId, Vec<String>)>);

impl Deletions {
    /// Collects them from a batch that is about to be logged, while the tree still has them.
    pub(crate) fn collect(
        &mut self,
        batch: &LogBatch,
        ephemerals: impl Fn(SessionId) -> Vec<String>,
    ) {
        for (_, record) in batch.records() {
            let closes = |header: TxnHeader| header.op == OpCode::CloseSession.code();
            if !TxnHeader::decode(&mut Reader::new(record)).is_ok_and(closes) {
                continue;
            }
            let Ok(TxnRecord { header, txn: Txn::CloseSession { paths }, .. }) =
                TxnRecord::decode(&mut Reader::new(record))
            else {
                continue;
            };
            let session = header.client_id;
            let paths = paths.map(|paths| paths.iter().map(ToString::to_string).collect());
            let paths = paths.unwrap_or_else(|| ephemerals(session));
            self.0.push((session, paths));
        }
    }

    /// Audits them; called once the batch is durable.
    pub(crate) fn log(&mut self) {
        for (session, paths) in self.0.drain(..) {
            let user = user_name();
            for path in &paths {
                let entry = Entry {
                    session: Some(session),
                    user: user.as_deref(),
                    operation: "ephemeralZNodeDeletionOnSessionCloseOrExpire",
                    znode: Some(path),
                    ..Entry::default()
                };
                entry.log(Outcome::Success);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_javas() {
        let entry = Entry {
            session: Some(SessionId(0x1_0000_2de8_e000)),
            user: Some("bob,127.0.0.1"),
            ip: Some("127.0.0.1".parse().unwrap()),
            operation: "create",
            znode: Some("/a"),
            znode_type: Some("persistent"),
            ..Entry::default()
        };
        assert_eq!(
            entry.to_string(),
            "session=0x100002de8e000\tuser=bob,127.0.0.1\tip=127.0.0.1\toperation=create\t\
             znode=/a\tznode_type=persistent"
        );
    }

    #[test]
    fn a_path_cannot_begin_a_line() {
        let forged =
            Entry { operation: "delete", znode: Some("/a\nuser=root"), ..Entry::default() };
        assert_eq!(forged.to_string(), "operation=delete\tznode=/a\\nuser=root");
    }
}
