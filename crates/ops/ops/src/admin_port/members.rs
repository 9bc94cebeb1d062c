//! The URLs of a server's routes on its client port, and of the other members' routes behind it.

use admin_types::routes::{CLIENT_PORT_PREFIX, SERVERS, Servers};
use reqwest::{Method, Url};

use super::{AdminClient, Error, json};

/// The URL at which `server` passes requests on to `member`.
pub fn through(server: &Url, member: i64) -> Url {
    let mut url = server.clone();
    url.set_path(&format!("{}{SERVERS}/{member}", server.path().trim_end_matches('/')));
    url
}

/// Whether the URL leads to a client port.
pub fn is_client_port(url: &Url) -> bool {
    let rest = url.path().strip_prefix(CLIENT_PORT_PREFIX);
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// What messages call the server that answers at this URL.
pub fn server_name(url: &Url) -> String {
    let address = if is_client_port(url) {
        url.authority().to_owned()
    } else {
        url.origin().ascii_serialization()
    };
    let behind = url.path().rsplit_once(SERVERS).and_then(|(_, rest)| rest.split('/').nth(1));
    match behind.and_then(|id| id.parse::<i64>().ok()) {
        Some(id) => format!("server {id} (through {address})"),
        None => address,
    }
}

impl AdminClient {
    /// Asks `server` which members it passes this caller's requests to.
    pub async fn servers(&self, server: &Url) -> Result<Servers, Error> {
        json(Self::send(server, self.request(Method::GET, server, SERVERS)).await?).await
    }

    /// The members besides `server`: all of them if it passes requests on, and the named ones.
    pub async fn other_members(&self, server: &Url) -> Vec<Url> {
        let ids = self.servers(server).await.map(|servers| servers.others).unwrap_or_default();
        let named = self.urls.iter().filter(|url| *url != server).cloned();
        named.chain(ids.into_iter().map(|id| through(server, id))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_says_which_member_answers() {
        let admin_port = Url::parse("https://zk1:8080/").unwrap();
        let client_port = Url::parse("http://zk1:2181/oxkeeper").unwrap();
        assert_eq!(server_name(&admin_port), "https://zk1:8080");
        assert_eq!(through(&admin_port, 2).path(), "/servers/2");
        assert_eq!(server_name(&through(&client_port, 2)), "server 2 (through zk1:2181)");
    }
}
