//! `oxkeeper session`

use std::collections::BTreeMap;
use std::io::{IsTerminal, stdin};

use command_line::prompt::confirm;
use command_line::{
    Failure, FailureKind, Outcome, Output, Target, TargetArgs, escape_controls, parse_servers,
};
use futures_util::future::join_all;
use ops::admin_port::{self, AdminClient, Error, Method, Url};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

const EXAMPLES: &str = "\
Examples:
  oxkeeper session list
  oxkeeper session close 0x1000a3f20001   its ephemeral nodes go, and its client sees an expiry

A session's address is known to the server that it is connected to, so name all servers.
`oxkeeper top --owner PATH` names the session behind a node. It needs an administrator.";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub struct Args {
    #[command(subcommand)]
    action: Action,
    #[command(flatten)]
    pub(crate) target: TargetArgs,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    /// Print the sessions of the ensemble
    #[command(after_help = EXAMPLES)]
    List,
    /// End a session, as if it had expired
    #[command(after_help = EXAMPLES)]
    Close {
        /// In hex with 0x, or in decimal
        #[arg(value_parser = session_id, allow_negative_numbers = true)]
        id: String,
        /// Do not ask in a terminal
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Deserialize)]
struct List {
    sessions: Vec<Session>,
}

#[derive(Deserialize, Serialize)]
struct Session {
    session: String,
    timeout_ms: u32,
    local: bool,
    ephemerals: u64,
    server: Option<i64>,
    address: Option<String>,
}

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        let admin = target.admin().await?.or_by_address();
        let sessions = match list(&admin, output).await {
            Err(failure) => return Err(unsupported(&target, output).await.unwrap_or(failure)),
            Ok(sessions) => sessions,
        };
        let Action::Close { id, yes } = &self.action else {
            let print =
                |(_, session): &(&Url, Session)| output.result(session.line(), &json!(session));
            return sessions.values().try_for_each(print).map(|()| 0);
        };
        let Some((server, session)) = sessions.get(id) else {
            let text = format!(
                "there is no session {id} on {}; `oxkeeper session list` shows them",
                target.name()
            );
            return Err(Failure::new(text).with_kind(FailureKind::NoSession));
        };
        let from =
            session.address.as_ref().map(|address| format!(" of {address}")).unwrap_or_default();
        let plan = format!(
            "closing session {id}{from} on {}, with {} ephemeral nodes",
            target.name(),
            session.ephemerals
        );
        if stdin().is_terminal() && !yes {
            confirm(&plan).await?;
        } else {
            output.note(&plan);
        }
        let request =
            admin.request(Method::POST, server, "/sessions/close").query(&[("session", id)]);
        let closed: Value = admin_port::json(AdminClient::send(server, request).await?).await?;
        output.result(format!("Closed session {id}"), &closed).map(|()| 0)
    }
}

impl Session {
    fn line(&self) -> String {
        let Session { session, timeout_ms, ephemerals, .. } = self;
        let mut line = format!("{session} timeout={timeout_ms}ms ephemerals={ephemerals}");
        line.extend(self.server.map(|server| format!(" server={server}")));
        line.extend(self.address.iter().map(|address| format!(" address={address}")));
        escape_controls(&(line + if self.local { " local" } else { "" }))
    }
}

/// By id, each with the server that knows most about it.
async fn list<'a>(
    admin: &'a AdminClient,
    output: Output,
) -> Result<BTreeMap<String, (&'a Url, Session)>, Failure> {
    let ask = async |server: &'a Url| -> Result<(&'a Url, List), Error> {
        let response =
            AdminClient::send(server, admin.request(Method::GET, server, "/sessions")).await?;
        Ok((server, admin_port::json(response).await?))
    };
    let mut sessions = BTreeMap::new();
    let mut errors = Vec::new();
    for answer in join_all(admin.urls().iter().map(ask)).await {
        let Ok((server, list)) = answer.map_err(|error| errors.push(error)) else { continue };
        for session in list.sessions {
            if session.address.is_some() || !sessions.contains_key(&session.session) {
                sessions.insert(session.session.clone(), (server, session));
            }
        }
    }
    if errors.len() == admin.urls().len() {
        return Err(errors.remove(0).into());
    }
    errors.iter().for_each(|error| output.note(&error.to_string()));
    Ok(sessions)
}

/// The cause of a failure, if the server does not have this command.
async fn unsupported(target: &Target, output: Output) -> Option<Failure> {
    let port = target.client_port(output).await.ok()?;
    let server = parse_servers(&port.servers).ok()?.into_iter().next()?;
    port.ask_ports(&server).await.ok()?.is_none().then(|| {
        Failure::new(format!(
            "{server} is Apache ZooKeeper or an older Oxkeeper, which lack this command; name \
             another server, or list its connections with `oxkeeper 4lw cons`"
        ))
    })
}

/// In the servers' notation. Java's JSON has signed decimal ids.
fn session_id(text: &str) -> Result<String, String> {
    let lower = text.trim().to_ascii_lowercase();
    let id = match lower.strip_prefix("0x") {
        Some(hex) => u64::from_str_radix(hex, 16).ok(),
        None => lower.parse().ok().or(lower.parse().ok().map(i64::cast_unsigned)),
    };
    id.map(|id| format!("{id:#x}"))
        .ok_or_else(|| "expected an id such as 0x1000a3f20001".to_owned())
}
