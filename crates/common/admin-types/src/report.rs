//! Who causes the load on a server. Readers ignore unknown fields and assume missing ones.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::events::Event;
use crate::query::Sort;
use crate::slow::SlowReport;

/// The answer of one server.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct Report {
    /// `myid`; 0 for a standalone server.
    pub server: i64,
    /// The role, as `srvr` names it.
    pub mode: String,
    /// It has no quorum or takes no clients, so `mode` and `owner` may be outdated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_out_of_service: bool,
    /// The ensemble, including this server; empty for a standalone server.
    pub members: Vec<Member>,
    /// The time that the rates are averaged over.
    pub window_seconds: f64,
    /// The load.
    #[serde(flatten)]
    pub load: Load,
    /// If the query asks for it, and the node exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Owner>,
    /// If the query asks for them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow: Option<SlowReport>,
    /// If the query asks for them; the oldest first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub events: Option<Vec<Event>>,
    /// The server's clock, in ms since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<i64>,
    /// How far that clock is ahead of the receiver's, who has corrected all times by this.
    #[serde(skip)]
    pub clock_ahead_ms: i64,
}

/// A server of the ensemble, as far as the configuration describes it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Member {
    /// `myid`.
    pub id: i64,
    /// Where clients should reach it.
    pub host: String,
    /// Unknown unless it is in the server list, or the member is the reporting server.
    pub client_port: Option<u16>,
}

/// The busiest clients and subtrees of one server, or of several.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize)]
#[serde(default)]
#[allow(missing_docs, reason = "each list is named after what its rows are")]
pub struct Load {
    pub total: Figures,
    pub sessions: Vec<SessionRow>,
    pub addresses: Vec<AddressRow>,
    pub identities: Vec<IdentityRow>,
    pub paths: Vec<PathRow>,
}

/// Rates, and what is held now.
#[derive(Debug, Clone, Copy, PartialEq, Default, Serialize, Deserialize)]
#[serde(default)]
#[allow(missing_docs, reason = "the names say it")]
pub struct Figures {
    pub requests_per_second: f64,
    pub reads_per_second: f64,
    pub writes_per_second: f64,
    pub bytes_in_per_second: f64,
    pub bytes_out_per_second: f64,
    pub delayed_per_second: f64,
    pub refused_per_second: f64,
    pub watches: u64,
    /// Not known for a path.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connections: Option<u64>,
    /// Not known for a path.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ephemerals: Option<u64>,
}

/// A session's connection.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Client {
    /// In hex.
    pub session: String,
    /// The server that it is connected to.
    pub server: i64,
    /// The IP address.
    pub address: String,
    /// The TCP port.
    pub port: u16,
    /// Such as `digest:alice`; never a password or its digest.
    pub identities: Vec<String>,
    /// The server has opened it for a caller of the console or its API.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub console: bool,
}

/// The load of a session.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "a key and its figures")]
pub struct SessionRow {
    #[serde(flatten)]
    pub client: Client,
    #[serde(flatten)]
    pub figures: Figures,
}

/// The load of all connections from an IP address.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "a key and its figures")]
pub struct AddressRow {
    pub address: String,
    #[serde(flatten)]
    pub figures: Figures,
}

/// The load of all connections with an identity.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "a key and its figures")]
pub struct IdentityRow {
    pub identity: String,
    #[serde(flatten)]
    pub figures: Figures,
}

/// The load on a node and everything below it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "a key and its figures")]
pub struct PathRow {
    pub path: String,
    #[serde(flatten)]
    pub figures: Figures,
}

/// Who owns a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    /// In hex; `None` if the node is not ephemeral.
    pub session: Option<String>,
    /// If the session is connected to the reporting server.
    pub client: Option<Client>,
}

impl Load {
    /// Adds the rows of another server. [`Load::rank`] sums those with the same key.
    pub fn extend(&mut self, other: Load) {
        self.total.add(&other.total);
        self.sessions.extend(other.sessions);
        self.addresses.extend(other.addresses);
        self.identities.extend(other.identities);
        self.paths.extend(other.paths);
    }

    /// Keeps the rows that contain `text`, in any case, and the sessions `also`.
    pub fn search(&mut self, text: &str, also: &BTreeSet<String>) {
        let text = text.to_lowercase();
        let has = |field: &String| field.to_lowercase().contains(&text);
        self.sessions.retain(|SessionRow { client, .. }| {
            let endpoint = format!("{}:{}", client.address, client.port);
            also.contains(&client.session)
                || has(&client.session)
                || has(&endpoint)
                || client.identities.iter().any(has)
        });
        self.addresses.retain(|row| has(&row.address));
        self.identities.retain(|row| has(&row.identity));
        self.paths.retain(|row| has(&row.path));
    }

    /// Sums the rows with the same key, sorts each list and keeps its first `rows`.
    pub fn rank(&mut self, sort: Sort, rows: usize) {
        // Of a session that has moved, the row with the open connection is kept.
        self.sessions.sort_by_key(|row| row.figures.connections.unwrap_or(0) == 0);
        rank(&mut self.sessions, sort, rows, |row| (&row.client.session, &mut row.figures));
        rank(&mut self.addresses, sort, rows, |row| (&row.address, &mut row.figures));
        rank(&mut self.identities, sort, rows, |row| (&row.identity, &mut row.figures));
        rank(&mut self.paths, sort, rows, |row| (&row.path, &mut row.figures));
        self.total.round();
    }
}

fn rank<R>(list: &mut Vec<R>, sort: Sort, rows: usize, split: fn(&mut R) -> (&str, &mut Figures)) {
    let mut sums = BTreeMap::<String, R>::new();
    for mut row in list.drain(..) {
        let (key, figures) = split(&mut row);
        match sums.get_mut(key) {
            Some(sum) => split(sum).1.add(figures),
            None => drop(sums.insert(key.to_owned(), row)),
        }
    }
    let with_score = |mut row: R| {
        let figures = split(&mut row).1;
        figures.round();
        (figures.score(sort), row)
    };
    let mut scored: Vec<_> = sums.into_values().map(with_score).collect();
    scored.sort_by(|(a, _), (b, _)| b.0.total_cmp(&a.0).then(b.1.total_cmp(&a.1)));
    list.extend(scored.into_iter().take(rows).map(|(_, row)| row));
}

impl Figures {
    /// Adds every figure.
    pub fn add(&mut self, other: &Figures) {
        let mut other = *other;
        self.rates().into_iter().zip(other.rates()).for_each(|(sum, rate)| *sum += *rate);
        let sum =
            |a: Option<u64>, b: Option<u64>| a.into_iter().chain(b).reduce(u64::saturating_add);
        self.watches = self.watches.saturating_add(other.watches);
        self.connections = sum(self.connections, other.connections);
        self.ephemerals = sum(self.ephemerals, other.ephemerals);
    }

    fn round(&mut self) {
        self.rates().into_iter().for_each(|rate| *rate = (*rate * 10.0).round() / 10.0);
    }

    fn rates(&mut self) -> [&mut f64; 7] {
        [
            &mut self.requests_per_second,
            &mut self.reads_per_second,
            &mut self.writes_per_second,
            &mut self.bytes_in_per_second,
            &mut self.bytes_out_per_second,
            &mut self.delayed_per_second,
            &mut self.refused_per_second,
        ]
    }

    /// The figure to sort by, and one that breaks ties.
    fn score(&self, sort: Sort) -> (f64, f64) {
        let ephemerals = self.ephemerals.unwrap_or(0) as f64;
        let figure = match sort {
            Sort::Requests => self.requests_per_second,
            Sort::Reads => self.reads_per_second,
            Sort::Writes => self.writes_per_second,
            Sort::Bytes => self.bytes_in_per_second + self.bytes_out_per_second,
            Sort::Watches => self.watches as f64,
            Sort::Ephemerals => ephemerals,
        };
        (figure, self.requests_per_second + self.watches as f64 + ephemerals)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rows_of_servers_are_summed_before_they_are_cut() {
        let row = |(path, writes_per_second): (&str, f64)| PathRow {
            path: path.to_owned(),
            figures: Figures { writes_per_second, ..Figures::default() },
        };
        let load = |rows: [(&str, f64); 2]| Load { paths: rows.map(row).into(), ..Load::default() };
        let mut sum = load([("/a", 5.0), ("/both", 4.0)]);
        sum.extend(load([("/b", 6.0), ("/both", 3.0)]));
        sum.rank(Sort::Writes, 2);
        assert_eq!(sum, load([("/both", 7.0), ("/b", 6.0)]));
    }
}
