//! The server list and this server's id, in each image's syntax.

use std::collections::BTreeMap;

use super::image::Image;
use super::settings::{Entries, pairs};
use super::{Variables, invalid, shown};
use crate::Error;

const CLIENT_PORT: &str = "2181";

/// Entries for `zoo.cfg`: `server.N`, and perhaps groups and weights.
pub(super) type List = Vec<(String, String)>;

pub(super) fn read(variables: &Variables) -> Result<List, Error> {
    let mut list = match variables.get("ZOO_SERVERS")? {
        Some(text) if text.contains('=') => pairs(variables, "ZOO_SERVERS")?,
        Some(text) => {
            let port = variables.get("ZOO_PORT_NUMBER")?;
            bitnami(&text, port.as_deref().unwrap_or(CLIENT_PORT))?
        }
        None => Vec::new(),
    };
    let confluent = [
        ("ZOOKEEPER_SERVERS", "server"),
        ("ZOOKEEPER_GROUPS", "group"),
        ("ZOOKEEPER_WEIGHTS", "weight"),
    ];
    let is_given = !list.is_empty();
    for (name, key) in confluent {
        let text = variables.get(name)?.filter(|_| !is_given).unwrap_or_default();
        let items = text.split(';').map(str::trim).filter(|item| !item.is_empty());
        list.extend((1..).zip(items).map(|(id, item)| (format!("{key}.{id}"), item.to_owned())));
    }
    Ok(list)
}

/// `host:2888:3888` in the order of the ids, or `host:2888:3888::id`. One server is standalone.
fn bitnami(text: &str, client_port: &str) -> Result<List, Error> {
    let items = text.split(|c: char| matches!(c, ',' | ';') || c.is_whitespace());
    let mut list = Vec::new();
    for (position, item) in (1..).zip(items.filter(|item| !item.is_empty())) {
        let with_id = item.rsplit_once("::").and_then(|(at, id)| Some((at, id.parse().ok()?)));
        let (address, id): (&str, i64) = with_id.unwrap_or((item, position));
        if address.matches(':').count() < 2 {
            let forms = "host:2888:3888, or server.1=host:2888:3888;2181";
            return Err(invalid(
                "ZOO_SERVERS",
                format!("{} must have the form {forms}", shown(item)),
            ));
        }
        list.push((format!("server.{id}"), format!("{address};{client_port}")));
    }
    Ok(if list.len() > 1 { list } else { Vec::new() })
}

pub(super) fn given_id(variables: &Variables) -> Result<Option<i64>, Error> {
    let mut found = None;
    for name in ["ZOO_MY_ID", "ZOO_SERVER_ID", "ZOOKEEPER_SERVER_ID"] {
        let Some(text) = variables.get(name)? else { continue };
        let reason = "must be a number. Leave it out to take the id from the host name";
        let id =
            text.trim().parse().map_err(|_| invalid(name, format!("{} {reason}", shown(&text))))?;
        found = found.or(Some(id));
    }
    Ok(found)
}

/// The id of the only line that names this host, or else the host's ordinal plus one, or else 1.
pub(super) fn id_of_host(list: &List, host_name: &str) -> i64 {
    let label = |host: &str| host.split(['.', ':']).next().unwrap_or_default().to_lowercase();
    let own = label(host_name);
    let hosts: BTreeMap<i64, String> = list
        .iter()
        .filter_map(|(key, line)| Some((key.strip_prefix("server.")?.parse().ok()?, label(line))))
        .collect();
    let named: Vec<i64> = hosts.iter().filter(|it| *it.1 == own).map(|(id, _)| *id).collect();
    let ordinal = own.rsplit_once('-').and_then(|(_, ordinal)| ordinal.parse::<u8>().ok());
    match named[..] {
        [id] => id,
        _ => ordinal.map_or(1, |ordinal| i64::from(ordinal) + 1),
    }
}

/// Adds the list, and a client port if nothing names one.
pub(super) fn add_to(
    entries: &mut Entries,
    list: List,
    image: Image,
    variables: &Variables,
    id: i64,
    host_name: &str,
) {
    let own_key = format!("server.{id}");
    list.iter().for_each(|(key, line)| entries.set_default(key, line));
    let has_list = entries.list.iter().any(|(key, _)| key.starts_with("server."));
    if !has_list && entries.get("standaloneEnabled") == Some("false") {
        entries.set(&own_key, "localhost:2888:3888");
    }
    let own_line = entries.get(&own_key).unwrap_or_default().to_owned();
    // A dynamic list is sent to the other servers, which cannot connect to a wildcard address.
    if let Some(ports) = own_line.strip_prefix("0.0.0.0:")
        && entries.is_true("reconfigEnabled")
        && !host_name.is_empty()
    {
        entries.set(&own_key, format!("{host_name}:{ports}"));
        entries.set("quorumListenOnAllIPs", true);
    }
    // Only the official image keeps its default port open beside the secure one.
    let is_bitnami_tls = variables.flag("ZOO_TLS_CLIENT_ENABLE").is_ok_and(|it| it == Some(true));
    let is_tls_only = entries.get("secureClientPort").is_some()
        && (has_list || is_bitnami_tls || image == Image::Confluent);
    if !own_line.contains(';') && !is_tls_only {
        entries.set_default("clientPort", CLIENT_PORT);
    }
}
