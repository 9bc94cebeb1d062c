//! The table of admin commands.

use axum::http::{Method, StatusCode};
use history::Reservation;
use rbac::Capability::{self, Backup, Operate, Restore};
use server::control::{Number, ServerHandle};

use super::json::{Fields, Json, fields};
use super::{ensemble, sessions, settings, shed, stats};
use crate::authorization::routes::Requirement;
use crate::context::CommandRequest;

pub(super) type PostHandler = fn(&ServerHandle, &[u8]) -> (StatusCode, Fields);

pub(super) type ListingHandler = fn(&CommandRequest<'_>, &mut Reservation) -> sessions::Listing;

/// How a command is executed.
#[derive(Clone, Copy)]
pub(super) enum Action {
    /// Returns JSON fields. A field `error` replaces the default one.
    Fields(fn(&CommandRequest<'_>) -> Fields),
    /// Returns JSON fields, and reserves memory for an answer that grows with the number of
    /// clients, watches or ephemerals.
    Listing(ListingHandler),
    /// Takes a small body.
    Post(PostHandler),
    /// Takes and streams a snapshot.
    Snapshot,
    /// Replaces the tree with an uploaded snapshot.
    Restore,
}

/// A command of the admin server (`Commands`).
pub(crate) struct Command {
    /// The primary name, which responses show, and its aliases.
    pub(crate) names: &'static [&'static str],
    /// Whether the command requires a serving server.
    pub(super) needs_serving: bool,
    pub(super) action: Action,
    pub(crate) requirement: Requirement,
}

impl Command {
    pub(crate) fn method(&self) -> Method {
        match self.action {
            Action::Fields(_) | Action::Listing(_) | Action::Snapshot => Method::GET,
            Action::Post(_) | Action::Restore => Method::POST,
        }
    }

    /// Marks a command that resets or sets something. As in Java, it needs no administrator.
    const fn changing(self) -> Self {
        Command { requirement: Requirement::Authenticated, ..self }
    }
}

/// Every command, by its first name.
pub(crate) const ALL: &[Command] = &[
    serving(&["configuration", "conf", "config"], settings::configuration),
    serving(&["connection_stat_reset", "crst"], |request| {
        request.server.reset_connections(None);
        Fields::new()
    })
    .changing(),
    listing(&["connections", "cons"], sessions::connections),
    serving(&["dirs"], stats::dirs),
    listing(&["dump"], sessions::dump),
    always(&["environment", "env", "envi"], settings::environment),
    always(&["get_trace_mask", "gtmk"], settings::trace_mask),
    serving(&["hash"], stats::digests),
    serving(&["initial_configuration", "icfg"], settings::initial_configuration),
    serving(&["is_read_only", "isro"], |request| {
        fields([("read_only", request.server.status().is_read_only().into())])
    }),
    serving(&["last_snapshot", "lsnp"], last_snapshot),
    serving(&["leader", "lead"], ensemble::leader),
    always(&["monitor", "mntr"], monitor),
    serving(&["observer_connection_stat_reset", "orst"], |request| {
        request.server.reset_learner_stats();
        Fields::new()
    })
    .changing(),
    serving(&["observers", "obsr"], ensemble::observers),
    restricted(&["restore", "rest"], Action::Restore, Restore, "restore"),
    serving(&["ruok"], |_| Fields::new()),
    serving(&["server_stats", "srvr"], stats::stats),
    always(&["set_trace_mask", "stmk"], settings::set_trace_mask).changing(),
    restricted(&["shed_connections", "shed"], Action::Post(shed::run), Operate, "shedConnections"),
    restricted(&["snapshot", "snap"], Action::Snapshot, Backup, "snapshot"),
    serving(&["stat_reset", "srst"], |request| {
        request.server.reset_server();
        Fields::new()
    })
    .changing(),
    listing(&["stats", "stat"], |request, memory| {
        let mut answer = stats::stats(request);
        answer.extend(sessions::brief_connections(request, memory)?);
        Ok(answer)
    }),
    always(&["system_properties", "sysp"], settings::system_properties),
    serving(&["voting_view"], ensemble::voting_view),
    serving(&["watch_summary", "wchs"], sessions::watch_summary),
    listing(&["watches", "wchc"], sessions::watches),
    listing(&["watches_by_path", "wchp"], sessions::watches_by_path),
    always(&["zabstate"], ensemble::zab_state),
];

/// One of Java's read-only commands, which are public.
const fn serving(
    names: &'static [&'static str],
    handler: fn(&CommandRequest<'_>) -> Fields,
) -> Command {
    Command {
        names,
        needs_serving: true,
        action: Action::Fields(handler),
        requirement: Requirement::Public,
    }
}

const fn always(
    names: &'static [&'static str],
    handler: fn(&CommandRequest<'_>) -> Fields,
) -> Command {
    Command { needs_serving: false, ..serving(names, handler) }
}

const fn listing(names: &'static [&'static str], handler: ListingHandler) -> Command {
    let action = Action::Listing(handler);
    let requirement = Requirement::Anyone;
    Command { names, needs_serving: true, action, requirement }
}

const fn restricted(
    names: &'static [&'static str],
    action: Action,
    capability: Capability,
    operation: &'static str,
) -> Command {
    let requirement = Requirement::Capability(capability, operation);
    Command { names, needs_serving: true, action, requirement }
}

/// The command with this name or alias.
pub(crate) fn find(name: &str) -> Option<&'static Command> {
    ALL.iter().find(|command| command.names.contains(&name))
}

fn last_snapshot(request: &CommandRequest<'_>) -> Fields {
    match request.server.newest_snapshot() {
        Some(written) => fields([
            ("zxid", format!("{:x}", written.zxid.0).into()),
            ("timestamp", (written.at_ms / 1000).into()),
        ]),
        None => fields([("zxid", format!("{:x}", -1_i64).into()), ("timestamp", (-1).into())]),
    }
}

fn monitor(request: &CommandRequest<'_>) -> Fields {
    let server = request.server;
    let mut answer = fields([("version", server.version().full().into())]);
    let role = request.server.role().into_iter();
    answer.extend(role.map(|(key, text)| {
        let id = text.parse::<i64>().map(Json::from);
        (key.to_owned(), id.unwrap_or_else(|_| text.into()))
    }));
    server.mntr_entries(&mut |key, value: Number| answer.push((key.to_owned(), value.into())));
    answer
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_sorted_and_each_means_one_command() {
        let first: Vec<_> = ALL.iter().map(|command| command.names[0]).collect();
        assert!(first.is_sorted());
        let mut names: Vec<_> = ALL.iter().flat_map(|command| command.names).collect();
        let count = names.len();
        names.sort();
        names.dedup();
        assert_eq!(names.len(), count);
        assert_eq!(find("mntr").unwrap().names[0], "monitor");
        assert!(find("Mntr").is_none());
    }
}
