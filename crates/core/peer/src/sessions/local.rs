//! Sessions that only this server knows: they cost no transaction, and can have no ephemeral nodes
//! unless they become global first (`LocalSessionTracker`, `checkUpgradeSession`).

use proto::clickhouse::Operation;
use proto::jute::Reader;
use proto::{CreateMode, ErrorCode, OpCode, Request, SubRequest};

use crate::sessions::table::Sessions;
use crate::write::pending::{Origin, Pending};
use crate::{Forwarded, LocalSessions, Settings};

/// What happens to a request, given that its session may be local.
pub(crate) enum LocalRequest {
    /// The request is handled like that of a global session.
    Proceed,
    /// The session has to be created as a global one, and then the request proceeds.
    Upgrade { timeout_ms: i32 },
    /// The request ends on this server with this answer.
    Answer(Pending),
}

/// Decides about a request whose turn has come, and marks a local session as closing or global.
/// A read-only server upgrades no session.
pub(crate) fn decide(
    sessions: &mut Sessions,
    settings: &Settings,
    is_read_only: bool,
    request: &Forwarded,
    body: &[u8],
) -> LocalRequest {
    if !sessions.is_local(request.session) {
        return LocalRequest::Proceed;
    }
    let is_close = request.op == OpCode::CloseSession;
    let needs_upgrade = !is_read_only && wants_ephemeral(settings, request.op, body);
    if !is_close && !needs_upgrade {
        return LocalRequest::Proceed;
    }
    let origin = Origin::of(request);
    let Some(timeout_ms) = sessions.open_timeout_ms(origin.session) else {
        // The session is closing, so it must not be upgraded any more.
        return LocalRequest::Answer(Pending::Refusal { origin, err: ErrorCode::SessionExpired });
    };
    if is_close {
        sessions.set_closing(origin.session);
        LocalRequest::Answer(Pending::CloseLocal { origin })
    } else if settings.local_sessions == LocalSessions::Upgrading {
        sessions.set_local(origin.session, false);
        LocalRequest::Upgrade { timeout_ms }
    } else {
        LocalRequest::Answer(Pending::Refusal { origin, err: ErrorCode::EphemeralOnLocalSession })
    }
}

fn wants_ephemeral(settings: &Settings, op: OpCode, body: &[u8]) -> bool {
    let is_ephemeral = |flags| CreateMode::from_flags(flags).is_some_and(CreateMode::is_ephemeral);
    let mut reader = Reader::with_limits(body, settings.limits);
    let mut decode = || Request::decode_in(settings.dialect, op, &mut reader);
    match op {
        OpCode::Create | OpCode::Create2 | OpCode::CreateIfNotExists => match decode() {
            Ok(
                Request::Create(create) | Request::ClickHouse(Operation::CreateIfNotExists(create)),
            ) => is_ephemeral(create.flags),
            _ => false,
        },
        OpCode::Multi => match decode() {
            Ok(Request::Multi(multi)) => multi.parts.iter().any(|part| match part {
                SubRequest::Create(create)
                | SubRequest::ClickHouse(Operation::CreateIfNotExists(create)) => {
                    is_ephemeral(create.flags)
                }
                _ => false,
            }),
            _ => false,
        },
        _ => false,
    }
}
