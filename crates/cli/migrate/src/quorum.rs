//! Whether the other servers keep a quorum while this one is down.

use admin_types::members::{Member as Found, Role};
use client::Server;
use command_line::{ClientPort, Failure, parse_servers};
use config::{Config, Member, ServerId, SystemProperties};
use futures_util::future::join_all;
use membership::Configuration;
use ops::survey::{self, Answers, DEADLINE_IF_HEARD, ServerState, at_once, server_id_of};

use crate::process::Process;
use crate::site::Site;

/// What the other voters are doing.
pub(crate) struct Others {
    pub has_quorum: bool,
    /// For a plan or a refusal.
    pub summary: String,
}

pub(crate) async fn ask_others(site: &Site, config: &Config) -> Result<Others, Failure> {
    let list = &config.ensemble.membership;
    let me = config.ensemble.my_id;
    let others: Vec<&Member> = list.voters().filter(|voter| Some(voter.id) != me).collect();
    if !config.is_distributed() || others.is_empty() {
        let summary = "it is the only server, so its clients wait until it serves again".to_owned();
        return Ok(Others { has_quorum: true, summary });
    }
    let mut servers: Vec<Server> =
        others.iter().flat_map(|voter| client_addresses(voter, config)).collect();
    if !site.target.is_default() && site.target.has_servers() {
        servers.extend(parse_servers(site.target.name())?);
    }
    let asks = servers.iter().map(|server| serving_voter(site, config, server));
    let deadline = |found: &[Option<Option<_>>]| {
        found.iter().flatten().any(Option::is_some).then_some(DEADLINE_IF_HEARD)
    };
    let serving = at_once(asks.collect(), deadline).await.into_iter().flatten().flatten();
    let identified = serving.map(async |(port, state)| {
        let low_byte = match state.id() {
            Some(id) => id & 0xff,
            None => id_by_session(site, &port).await?,
        };
        let voter = others.iter().find(|voter| voter.id.0 & 0xff == low_byte)?;
        Some((voter.id.0, Ok(state)))
    });
    let answers: Answers = join_all(identified).await.into_iter().flatten().collect();
    let found = survey::list(list, &answers);
    let is_up =
        |id: ServerId| answers.contains_key(&id.0) && found.member(id.0).is_some_and(Found::is_up);
    let rules =
        Configuration::new(list.clone()).map_err(|error| Failure::invalid(error.to_string()))?;
    let down: Vec<_> =
        others.iter().filter(|voter| !is_up(voter.id)).map(|voter| voter.id.to_string()).collect();
    let mut summary =
        format!("{} of the {} other voters are serving", others.len() - down.len(), others.len());
    if !down.is_empty() {
        summary += &format!("; server {} is down or cannot be asked", down.join(", "));
    }
    Ok(Others { has_quorum: rules.verifier().is_quorum(is_up), summary })
}

/// By the list, by the configuration of a server on this host, or else at this server's port.
fn client_addresses(member: &Member, config: &Config) -> Vec<Server> {
    let local = Process::all().into_iter().filter(Process::shares_network).filter_map(|process| {
        let (other, _) =
            Config::with_mistakes(&process.config()?, &SystemProperties::default()).ok()?;
        let listed = other.ensemble.membership.members.get(&member.id)?;
        let is_it = other.ensemble.my_id == Some(member.id) && listed.addresses == member.addresses;
        other.listeners.plain.or(other.listeners.secure).filter(|_| is_it)
    });
    let own = config.listeners.plain.as_ref().or(config.listeners.secure.as_ref());
    let guess = own.map(|own| config::ListenAddress { host: None, port: own.port });
    let address = member.client.clone().or_else(|| local.into_iter().next()).or(guess);
    let server = |peer: &config::PeerAddress| {
        let address = address.as_ref()?;
        let bound = address.host.clone().filter(|host| {
            !net::is_wildcard(host) && (!net::is_loopback(host) || net::is_loopback(&peer.host))
        });
        Some(Server { host: bound.unwrap_or(peer.host.clone()), port: address.port })
    };
    member.addresses.iter().filter_map(server).collect()
}

/// The state of a voter that serves there, and how it was reached.
async fn serving_voter(
    site: &Site,
    config: &Config,
    server: &Server,
) -> Option<(ClientPort, ServerState)> {
    for is_secure in [false, true]
        .into_iter()
        .filter(|is_secure| !is_secure || config.listeners.secure.is_some())
    {
        let port = site.port(server, is_secure, config).ok()?;
        let asked = &port;
        let ask = |word: String| async move { asked.ask(server, &word).await };
        let Ok(state) = survey::state_of(ask).await else { continue };
        return matches!(state.role, Role::Leader | Role::Follower).then_some((port, state));
    }
    None
}

/// The low byte of a server's id. Java tells it only in its session ids.
async fn id_by_session(site: &Site, port: &ClientPort) -> Option<i64> {
    let connection = port.open(command_line::Output { is_quiet: true, ..site.output }).ok()?;
    let id = connection.run_once(async |client| Ok(server_id_of(client))).await;
    // A server that requires a login may end the session at once, but has given its id.
    id.unwrap_or_else(|_| server_id_of(&connection.source.client()))
}
