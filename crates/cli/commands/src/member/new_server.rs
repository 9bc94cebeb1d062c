//! The server that a command line describes.

use admin_types::members::{List, Member};
use command_line::Failure;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NewServer {
    pub id: i64,
    /// Host, quorum port and election port.
    pub peer_address: String,
    /// A port, with or without a host.
    client: String,
    /// Whether the user has left the client port out.
    is_client_assumed: bool,
    pub stays_observer: bool,
}

impl NewServer {
    /// Without an id it is the server with that address, or else the next id.
    pub fn parse(words: &[String], listed: &[Member]) -> Result<Self, Failure> {
        let text = words.iter().map(|word| word.trim()).collect::<Vec<_>>().join("=");
        let invalid = || {
            let form = "'server.4=host:2888:3888;2181', in quotes because of the semicolon";
            Failure::new(format!("{text:?} does not describe a server; write {form}"))
        };
        let (id, line) = match text.split_once('=') {
            Some((id, line)) => {
                let id = id.trim().trim_start_matches("server.").parse().map_err(|_| invalid())?;
                (Some(id), line.trim())
            }
            None => (None, text.as_str()),
        };
        let (peer, client) = line.split_once(';').unwrap_or((line, "2181"));
        let stays_observer = peer.ends_with(":observer");
        let peer = peer.trim_end_matches(":observer").trim_end_matches(":participant");
        let has_ports = peer.rsplit(']').next().is_some_and(|rest| rest.contains(':'));
        let peer_address = if has_ports { peer.to_owned() } else { format!("{peer}:2888:3888") };
        let is_port = |text: &str| text.parse::<u16>().is_ok_and(|port| port > 0);
        let is_valid = match peer_address.rsplitn(3, ':').collect::<Vec<_>>()[..] {
            [election, quorum, host] => {
                let is_number = host.parse::<u64>().is_ok();
                is_port(election) && is_port(quorum) && !host.is_empty() && !is_number
            }
            _ => false,
        };
        let is_odd = |c: char| c.is_whitespace() || c.is_control() || matches!(c, ',' | '=');
        if !is_valid
            || !client.rsplit([':', ';']).next().is_some_and(is_port)
            || line.contains(is_odd)
        {
            return Err(invalid());
        }
        let same = listed.iter().find(|member| member.peer_address() == peer_address);
        let next = listed.iter().map(|member| member.id + 1).max().unwrap_or(1);
        let id = id.or(same.map(|member| member.id)).unwrap_or(next);
        if !(1..=255).contains(&id) {
            return Err(Failure::new(format!("the id {id} must be from 1 to 255")));
        }
        let is_client_assumed = !line.contains(';');
        Ok(NewServer {
            id,
            peer_address,
            client: client.to_owned(),
            is_client_assumed,
            stays_observer,
        })
    }

    /// No step takes the vote from a server that stays.
    pub fn check_role(&self, list: &List) -> Result<(), Failure> {
        let is_same = |listed: &Member| listed.voter && listed.peer_address() == self.peer_address;
        if self.stays_observer && list.member(self.id).is_some_and(is_same) {
            return Err(Failure::new(format!(
                "server {0} is a voter; to make it an observer, run `member remove {0}` and then \
                 `member add --observer`",
                self.id
            )));
        }
        Ok(())
    }

    /// The same server under another id.
    pub fn with_id(&self, id: i64) -> Self {
        NewServer { id, ..self.clone() }
    }

    /// The same server with a copy of a member's `zoo.cfg`, whose client port is `port`.
    pub fn with_copied_port(&self, port: Option<&str>) -> Self {
        let client = port.filter(|_| self.is_client_assumed).unwrap_or(&self.client).to_owned();
        NewServer { client, ..self.clone() }
    }

    /// Its final line among those of `list`. It has a client port if they or the user have one.
    pub fn line_in(&self, list: &List) -> String {
        let line = self.line(!self.stays_observer);
        let has_port = |member: &Member| member.address.as_ref().is_some_and(|it| it.contains(';'));
        match line.split_once(';') {
            Some((peer, _)) if self.is_client_assumed && !list.members.iter().any(has_port) => {
                peer.to_owned()
            }
            _ => line,
        }
    }

    /// Where its clients connect, as `host:port`.
    pub fn client_address(&self) -> String {
        let first = self.peer_address.split('|').next().unwrap_or_default();
        let host = first.rsplitn(3, ':').last().unwrap_or_default();
        let client = self.client.split(';').find(|part| !part.is_empty()).unwrap_or_default();
        match client.rsplit_once(':') {
            Some((bound, _)) if !net::is_wildcard(bound.trim_matches(['[', ']'])) => {
                client.to_owned()
            }
            Some((_, port)) => format!("{host}:{port}"),
            None => format!("{host}:{client}"),
        }
    }

    /// Its line in the server list.
    pub fn line(&self, is_voter: bool) -> String {
        let role = if is_voter { "participant" } else { "observer" };
        format!("server.{}={}:{role};{}", self.id, self.peer_address, self.client)
    }
}
