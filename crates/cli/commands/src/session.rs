//! `oxkeeper session`

use std::collections::BTreeMap;
use std::io::{IsTerminal, stdin};

use admin_types::sessions::{List, Session};
use command_line::prompt::confirm;
use command_line::{
    Failure, FailureKind, Outcome, Output, Target, TargetArgs, escape_controls, parse_servers,
};
use futures_util::future::join_all;
use ops::admin_port::{self, AdminClient, Error, Method, Url, server_name, through};
use serde_json::{Value, json};

const EXAMPLES: &str = "\
Examples:
  oxkeeper session list
  oxkeeper session list --user kafka
  oxkeeper session close 0x1000a3f20001   its ephemeral nodes go, and its client sees an expiry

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
    List {
        /// Only those whose connection has logged in under this name
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
    },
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

impl Args {
    pub(crate) async fn run(&self, output: Output) -> Outcome {
        let target = self.target.resolve()?;
        let admin = target.admin().await?;
        let Listing { sessions, missing } = match list(&admin, output).await {
            Err(failure) => return Err(unsupported(&target, output).await.unwrap_or(failure)),
            Ok(listing) => listing,
        };
        let (id, yes) = match &self.action {
            Action::Close { id, yes } => (id, yes),
            Action::List { user } => {
                let all = sessions.values().map(|(_, session)| session);
                let mut wanted =
                    all.filter(|it| user.as_ref().is_none_or(|user| it.users.contains(user)));
                return wanted.try_for_each(|it| output.result(line(it), &json!(it))).map(|()| 0);
            }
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
        let member = match admin.servers(server).await {
            // Only its own server knows a local session.
            Ok(_) if session.local => session.server,
            Ok(servers) if missing.contains(&servers.own) => {
                servers.others.into_iter().find(|id| !missing.contains(id))
            }
            _ => None,
        };
        let server = &member.map_or_else(|| (*server).clone(), |member| through(server, member));
        let request =
            admin.request(Method::POST, server, "/sessions/close").query(&[("session", id)]);
        let closed: Value = admin_port::json(AdminClient::send(server, request).await?).await?;
        output.result(format!("Closed session {id}"), &closed).map(|()| 0)
    }
}

fn line(row: &Session) -> String {
    let Session { session, timeout_ms, ephemerals, .. } = row;
    let mut line = format!("{session} timeout={timeout_ms}ms ephemerals={ephemerals}");
    line.extend(row.server.map(|server| format!(" server={server}")));
    line.extend(row.address.iter().map(|address| format!(" address={address}")));
    line.extend(row.users.iter().map(|user| format!(" user={user}")));
    line.extend(row.plain.map(|is_plain| if is_plain { " plain" } else { " tls" }));
    escape_controls(&(line + if row.local { " local" } else { "" }))
}

struct Listing<'a> {
    /// By id, each with the server that knows most about it.
    sessions: BTreeMap<String, (&'a Url, Session)>,
    /// The members that have not answered, or have no leader.
    missing: Vec<i64>,
}

async fn list<'a>(admin: &'a AdminClient, output: Output) -> Result<Listing<'a>, Failure> {
    let ask = async |server: &'a Url| -> Result<(&'a Url, List), Error> {
        let response =
            AdminClient::send(server, admin.request(Method::GET, server, "/sessions")).await?;
        Ok((server, admin_port::json(response).await?))
    };
    let mut sessions = BTreeMap::new();
    let mut errors = Vec::new();
    let mut missing = BTreeMap::new();
    for (url, answer) in admin.urls().iter().zip(join_all(admin.urls().iter().map(ask)).await) {
        let Ok((server, list)) = answer.map_err(|error| errors.push((url, error))) else {
            continue;
        };
        missing.extend(list.missing);
        for session in list.sessions {
            if session.address.is_some() || !sessions.contains_key(&session.session) {
                sessions.insert(session.session.clone(), (server, session));
            }
        }
    }
    if errors.len() == admin.urls().len() {
        let (_, first) = errors.remove(0);
        return Err(first.into());
    }
    let named = errors.iter().map(|(url, error)| (server_name(url), error.cause()));
    let problems = ops::said_once(
        named.chain(missing.iter().map(|(id, why)| (format!("server {id}"), why.clone()))),
    );
    if !problems.is_empty() {
        output.note(&format!("addresses and local sessions may be missing. {problems}"));
    }
    Ok(Listing { sessions, missing: missing.into_keys().collect() })
}

/// The cause of a failure, if the server does not have this command.
async fn unsupported(target: &Target, output: Output) -> Option<Failure> {
    let port = target.client_port(output).await.ok()?;
    let server = parse_servers(&port.servers).ok()?.into_iter().next()?;
    port.ask_ports(&server).await.ok()?.is_none().then(|| {
        Failure::new(format!(
            "{server} is Apache ZooKeeper, which lacks this command; name \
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
