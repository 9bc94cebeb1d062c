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
use server::control::{MemberPort, ServerHandle};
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
    let (own, ports) = spawn_blocking(move || (handle.standing(), handle.member_ports())).await?;
    let forwarded = caller.map(forward::others).unwrap_or_default();
    let ask = |port: &MemberPort| {
        let caller = caller.filter(|_| forwarded.contains(&port.id));
        (Some(port.id), ask(port.clone(), &own, caller))
    };
    let answers = survey::ask_all(ports.iter().map(ask).collect()).await;
    let mut answers: Answers = ports.iter().map(|port| port.id).zip(answers).collect();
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
        config_version: Zxid(servers.version).to_string(),
        tick_time: config.tick_time_ms.into(),
        init_limit: config.ensemble.init_limit_ticks.into(),
        sync_limit: config.ensemble.sync_limit_ticks.into(),
        ..found
    };
    Survey { list, answers }
}
