//! How this server reaches the other members for a survey.

use std::sync::Arc;

use admin_types::members::{List, Member, Role, Standing};
use axum::http::StatusCode;
use client::Server;
use config::Quorum;
use futures_util::FutureExt;
use futures_util::future::select_ok;
use ops::survey::{self, Answers, AskError, DEADLINE_IF_HEARD, ServerState};
use proto::Zxid;
use serde::de::DeserializeOwned;
use server::control::{Entrance, MemberPort, ServerHandle};
use tokio::task::{JoinError, spawn_blocking};

use super::forward;
use crate::authorization::access::Access;

/// The members as they were found at one moment.
pub(crate) struct Survey {
    pub(crate) list: List,
    pub(crate) answers: Answers,
}

/// Asks the members on their client ports, and for an administrator on their election ports too.
pub(crate) async fn survey(
    server: &Arc<ServerHandle>,
    caller: Option<&Access>,
) -> Result<Survey, JoinError> {
    let handle = server.clone();
    let ports = spawn_blocking(move || handle.member_ports()).await?;
    let forwarded = caller.map(forward::others).unwrap_or_default();
    let ask_all = async |ports: Vec<MemberPort>| {
        let handle = server.clone();
        let own = spawn_blocking(move || handle.standing()).await?;
        let ask = |port: &MemberPort| {
            let caller = caller.filter(|_| forwarded.contains(&port.id));
            (Some(port.id), ask(port.clone(), &own, caller))
        };
        let answers = survey::ask_all(ports.iter().map(ask).collect()).await;
        Ok::<Answers, JoinError>(ports.iter().map(|port| port.id).zip(answers).collect())
    };
    let mut answers = ask_all(ports.clone()).await?;
    if survey::is_outdated(&answers) {
        let mut again = ports.clone();
        again.retain(|port| answers[&port.id].is_ok());
        answers.extend(ask_all(again).await?);
    }
    // A guessed port that is silent says nothing about its member, unless the election port is too.
    for port in ports.iter().filter(|port| port.is_guess && !forwarded.contains(&port.id)) {
        answers.entry(port.id).and_modify(|answer| {
            if answer.is_err() {
                *answer = Err(AskError::NoPort);
            }
        });
    }
    let mut survey = describe(server, answers);
    for member in survey.list.members.iter_mut().filter(|member| forwarded.contains(&member.id)) {
        let answer = survey.answers.get(&member.id);
        member.is_silent = matches!(answer, Some(Err(AskError::Unreachable { .. })));
    }
    Ok(survey)
}

/// The results of `ask` for each of `ids`, without a long wait for a silent member.
pub(crate) async fn ask_each<F: Future>(
    caller: &Access,
    ids: &[i64],
    ask: impl Fn(i64) -> F,
) -> Vec<Result<F::Output, AskError>> {
    let list = async { Some(survey(caller.server(), Some(caller)).await.ok()?.list) };
    survey::ask_each(ids, ask, list).await
}

/// The answer of each other member to a GET of `route`, or why there is none. A member that asks
/// gets no answers, so that a question does not go round.
pub(crate) async fn ask_others<T: DeserializeOwned>(
    caller: &Access,
    route: &str,
) -> Vec<(i64, Result<T, String>)> {
    let server = caller.server();
    if caller.entrance() == Entrance::Member || !server.config().is_distributed() {
        return Vec::new();
    }
    let list = server.status().members();
    let ids = Vec::from_iter(list.members.keys().map(|id| id.0).filter(|id| *id != server.id()));
    let answers = ask_each(caller, &ids, |id| forward::report(caller, id, route, None)).await;
    let explained = answers.into_iter().map(|answer| match answer {
        Ok(Ok(report)) => Ok(report),
        Ok(Err(error)) if error.status == StatusCode::NOT_FOUND => {
            Err("it is Apache ZooKeeper or an older Oxkeeper, which do not tell this".to_owned())
        }
        Ok(Err(error)) => Err(error.message()),
        Err(error) => Err(format!("it {error}")),
    });
    ids.iter().copied().zip(explained).collect()
}

/// The list with this server alone, for another member that asks.
pub(crate) fn own_list(server: &ServerHandle) -> List {
    let standing = server.standing();
    let mut list = describe(server, [(server.id(), Ok(standing.clone().into()))].into()).list;
    list.members.retain(|member| member.id == server.id());
    List { standing: Some(standing), ..list }
}

async fn ask(
    port: MemberPort,
    own: &Standing,
    caller: Option<&Access>,
) -> Result<ServerState, AskError> {
    if port.is_own {
        return Ok(own.clone().into());
    }
    let Some(caller) = caller else { return ask_client_port(&port).await };
    let by_client_port = ask_client_port(&port).shared();
    let by_election_port = ask_election_port(caller, port.id).shared();
    match select_ok([by_client_port.clone().boxed(), by_election_port.clone().boxed()]).await {
        Ok((state, _)) => Ok(state),
        Err(_) if port.is_guess => by_election_port.await,
        Err(_) => by_client_port.await,
    }
}

async fn ask_client_port(port: &MemberPort) -> Result<ServerState, AskError> {
    let address = Server { host: port.host.clone(), port: port.port.ok_or(AskError::NoPort)? };
    let address = &address;
    let ask = |word: String| async move {
        survey::ask_word(address, &word, DEADLINE_IF_HEARD, port.tls.clone()).await
    };
    let state = survey::state_of(ask).await?;
    match state.id() {
        Some(id) if id != port.id => Err(AskError::OtherServer { id }),
        // The election port or the leader may still know the member.
        _ if state.role == Role::Unknown => {
            Err(AskError::NoAnswer { cause: "the answer is not a ZooKeeper server's".to_owned() })
        }
        _ => Ok(state),
    }
}

async fn ask_election_port(caller: &Access, id: i64) -> Result<ServerState, AskError> {
    let answer = forward::report::<List>(caller, id, "/members", None).await;
    let mut list = answer.map_err(|error| match error.status {
        StatusCode::BAD_GATEWAY => AskError::Unreachable { cause: error.message() },
        // Java, or a member that refuses this caller, can be asked only on its client port.
        _ => AskError::NoPort,
    })?;
    if let Some(standing) = list.standing {
        return Ok(standing.into());
    }
    let member = list.members.pop().ok_or(AskError::NoPort)?;
    Ok(ServerState {
        role: member.role,
        zxid: member.zxid,
        version: member.version,
        ..ServerState::default()
    })
}

fn describe(server: &ServerHandle, answers: Answers) -> Survey {
    let config = server.config();
    let servers = server.status().members();
    let me = config.ensemble.my_id.map_or(0, |id| id.0);
    let found = if config.is_distributed() {
        survey::list(&servers, &answers)
    } else {
        let own = answers.values().map(survey::member);
        let members = own.map(|member| Member { id: me, ..member });
        let mut list = List { standalone: true, members: members.collect(), ..List::default() };
        list.has_special_quorum = !matches!(servers.quorum, Quorum::Majority { oracle: None });
        list.compute_lag();
        list
    };
    let list = List {
        server: me,
        reconfig_enabled: config.ensemble.reconfig_enabled,
        has_outdated_files: config.ensemble.has_outdated_files,
        config_version: Zxid(servers.version).to_string(),
        tick_time: config.tick_time_ms.into(),
        init_limit: config.ensemble.init_limit_ticks.into(),
        sync_limit: config.ensemble.sync_limit_ticks.into(),
        ..found
    };
    Survey { list, answers }
}
