//! The members of an ensemble, from `/zookeeper/config` and each one's answer to `srvr`.

use client::{Server, Zxid};
use command_line::{ClientPort, Failure, Output, parse_servers};
use config::{Member as Line, Role};
use futures_util::future::join_all;
use net::Srvr;

use crate::member::list::{List, Member};

/// What one client port has said.
struct Seen {
    server: Server,
    id: Option<i64>,
    is_observer: bool,
    srvr: Result<String, String>,
}

pub(super) async fn list(port: &ClientPort, output: Output) -> Result<List, Failure> {
    let mut seen = ask_all(port, parse_servers(&port.servers)?).await;
    if seen.iter().all(|it| it.srvr.is_err()) {
        let problems =
            seen.iter().filter_map(|it| Some(format!("{} {}", it.server, it.srvr.as_ref().err()?)));
        let problems = problems.collect::<Vec<_>>().join("; ");
        let text =
            format!("{problems}. Check --servers or OXKEEPER_SERVERS, and that a server runs");
        return Err(Failure::new(text).named("unreachable"));
    }
    let in_quorum = seen.iter().find(|it| it.is_in_quorum());
    let Some(serving) = in_quorum.map(|it| it.server.clone()) else {
        let standalone = seen.iter().all(|it| matches!(it.role(), "standalone" | "unreachable"));
        let members = seen
            .iter()
            .map(|it| it.member(it.id.unwrap_or(0), it.server.to_string(), !it.is_observer));
        // A standalone server is no member of the others' ensemble.
        let members = members.filter(|member| standalone || member.role != "standalone");
        return Ok(with_lag(List { standalone, members: members.collect(), ..List::default() }));
    };
    let connection = port.at(&serving.to_string()).open(output)?;
    let config =
        connection.run_once(async |client| Ok(client.get("/zookeeper/config").await?.0)).await?;
    let config = config::read_members(config.bytes().unwrap_or_default()).map_err(|error| {
        Failure::new(format!("cannot use /zookeeper/config of {serving}: {error}"))
    })?;
    let lines: Vec<&Line> = config.members.values().collect();
    // Servers on different hosts mostly use the same port.
    let address = |line: &Line| {
        let (host, client) = (&line.addresses.first()?.host, line.client.as_ref());
        let is_there = |other: &&&Line| other.addresses.first().is_some_and(|it| it.host == *host);
        let is_alone = lines.iter().filter(is_there).count() == 1;
        let port = client.map(|it| it.port).or(is_alone.then_some(serving.port))?;
        let bound = client.and_then(|it| it.host.as_ref()).filter(|it| !net::is_wildcard(it));
        Some(Server { host: bound.unwrap_or(host).clone(), port })
    };
    let find = |seen: &[Seen], line: &Line| {
        let by_address = || {
            seen.iter().position(|it| it.id.is_none() && Some(&it.server) == address(line).as_ref())
        };
        seen.iter().position(|it| it.id == Some(line.id.0)).or_else(by_address)
    };
    let is_listed = |it: &Seen| lines.iter().any(|line| address(line).as_ref() == Some(&it.server));
    for unknown in
        seen.iter_mut().filter(|it| it.id.is_none() && it.is_in_quorum() && !is_listed(it))
    {
        // A session's id begins with that of the server that made it.
        let connection = port.at(&unknown.server.to_string()).open(output)?;
        let id = connection.run_once(async |client| Ok(client.session().id.0 >> 56 & 0xff)).await;
        unknown.id = id.ok();
    }
    let missing = lines
        .iter()
        .copied()
        .filter(|line| find(&seen, line).is_none())
        .filter_map(address)
        .collect();
    seen.extend(ask_all(port, missing).await);
    // The sessions above were writes, so the first answers would look like lag.
    let again = join_all(seen.iter().map(|it| async {
        match it.srvr {
            Ok(_) => Some(port.ask(&it.server, "srvr").await),
            Err(_) => None,
        }
    }));
    for (srvr, it) in again.await.into_iter().zip(&mut seen) {
        it.srvr = srvr.unwrap_or(it.srvr.clone());
    }
    let member = |line: &Line| match find(&seen, line) {
        Some(at) => seen[at].member(line.id.0, line.to_string(), line.role == Role::Participant),
        None => Member {
            id: line.id.0,
            address: Some(line.to_string()),
            voter: line.role == Role::Participant,
            role: "unknown".to_owned(),
            problem: Some("its client port is not in the server list".to_owned()),
            ..Member::default()
        },
    };
    let members: Vec<Member> = lines.iter().copied().map(member).collect();
    let leader = members.iter().find(|member| member.role == "leader").map(|member| member.id);
    let has_special_quorum = config.to_text().lines().any(|line| line.starts_with("group."));
    Ok(with_lag(List { leader, members, has_special_quorum, ..List::default() }))
}

async fn ask_all(port: &ClientPort, servers: Vec<Server>) -> Vec<Seen> {
    let ask = async |server: Server| {
        let srvr = port.ask(&server, "srvr").await;
        let is_java = srvr
            .as_deref()
            .map(Srvr)
            .is_ok_and(|it| it.version().is_some_and(|it| !it.contains("oxkeeper")));
        let ports = if srvr.is_err() || is_java { Ok(None) } else { port.ask_ports(&server).await };
        let ports = ports.ok().flatten().unwrap_or_default();
        Seen { id: ports.id, is_observer: ports.is_observer, server, srvr }
    };
    join_all(servers.into_iter().map(ask)).await
}

impl Seen {
    fn is_in_quorum(&self) -> bool {
        matches!(self.role(), "leader" | "follower" | "observer")
    }

    fn role(&self) -> &str {
        match self.srvr.as_deref().map(|text| Srvr(text).mode()) {
            Ok(Some(mode @ ("leader" | "follower" | "observer" | "standalone"))) => mode,
            Ok(_) => "looking",
            Err(_) => "unreachable",
        }
    }

    fn member(&self, id: i64, address: String, voter: bool) -> Member {
        let srvr = Srvr(self.srvr.as_deref().unwrap_or_default());
        Member {
            id,
            address: Some(address),
            voter,
            role: self.role().to_owned(),
            zxid: srvr.zxid().map(|zxid| Zxid(zxid).to_string()),
            lag: None,
            version: srvr.version().and_then(|it| it.split(',').next()).map(str::to_owned),
            problem: self.srvr.as_ref().err().map(|why| format!("{} {why}", self.server)),
        }
    }
}

/// Earlier epochs are complete on every server that serves.
fn with_lag(mut list: List) -> List {
    let zxid = |member: &Member| Zxid::parse(member.zxid.as_ref()?);
    let newest = list.members.iter().filter_map(zxid).max().unwrap_or(Zxid::ZERO);
    for member in &mut list.members {
        let counter =
            zxid(member).map(|own| if own.epoch() == newest.epoch() { own.counter() } else { 0 });
        member.lag = counter.map(|counter| u64::from(newest.counter() - counter));
    }
    list
}
