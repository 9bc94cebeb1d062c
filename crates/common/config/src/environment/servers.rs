//! The server list and this server's id, in each image's syntax.

use std::collections::BTreeMap;
use std::net::ToSocketAddrs;

use super::image::Image;
use super::settings::{Entries, pairs};
use super::{Variables, invalid, shown};
use crate::Error;
use crate::values::strict_bool;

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

/// The id of a server that is given none: that of the only line that names this host or a wildcard
/// address, or else the host's ordinal plus one. If no line has that, it is 1 as in the official image,
/// unless that may be another host's.
pub(super) fn id_of_host(lines: &List, host_name: &str) -> i64 {
    let label = |host: &str| host.split(['.', ':']).next().unwrap_or_default().to_lowercase();
    let servers: BTreeMap<i64, &str> = lines
        .iter()
        .filter_map(|(key, line)| Some((key.strip_prefix("server.")?.parse().ok()?, line.as_str())))
        .collect();
    let ids_where = |fits: &dyn Fn(&str) -> bool| -> Vec<i64> {
        servers.iter().filter(|(_, line)| fits(line)).map(|(id, _)| *id).collect()
    };
    let own = label(host_name);
    if let [id] = ids_where(&|line| label(line) == own)[..] {
        return id;
    }
    if let [id] = ids_where(&|line| line.starts_with("0.0.0.0:") || line.starts_with("[::]:"))[..] {
        return id;
    }
    let Some((stem, ordinal)) = split_ordinal(&own) else { return 1 };
    let id = i64::from(ordinal) + 1;
    // An unlisted `zk-3` must not become a second server 1.
    let is_sibling = |line: &str| split_ordinal(&label(line)).is_some_and(|(it, _)| it == stem);
    let is_first = |line: &&str| !is_sibling(line) && (servers.len() == 1 || has_own_address(line));
    if !servers.contains_key(&id) && servers.get(&1).is_some_and(is_first) { 1 } else { id }
}

/// The name of a stateful set and the number of its pod, as in `zk-2`.
fn split_ordinal(host: &str) -> Option<(&str, u8)> {
    let (stem, ordinal) = host.rsplit_once('-')?;
    Some((stem, ordinal.parse().ok()?))
}

/// Whether the host of a server's line is this machine.
fn has_own_address(line: &str) -> bool {
    let host = line.split(':').next().unwrap_or_default();
    (host, 1).to_socket_addrs().is_ok_and(|mut addresses| addresses.any(net::is_own_address))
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
    let is_distributed = entries.get("standaloneEnabled").and_then(strict_bool) == Some(false);
    if !has_list && is_distributed {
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
    let has_tls_dir = entries.get("oxkeeper.tls.dir").is_some();
    let is_tls_only = entries.get("secureClientPort").is_some()
        && (has_list || is_bitnami_tls || has_tls_dir || image == Image::Confluent);
    if !own_line.contains(';') && !is_tls_only {
        entries.set_default("clientPort", CLIENT_PORT);
    }
}

/// The official image reads no variable for the client port, so one may be left over from 3.4 or
/// from another image. The port in the server's own line wins over it, with a warning.
pub(super) fn prefer_listed_port(
    entries: &mut Entries,
    variables: &Variables,
    id: i64,
) -> Option<String> {
    let given = entries.get("clientPort")?;
    let names = ["ZOO_PORT_NUMBER", "ZOO_PORT", "ZOOKEEPER_CLIENT_PORT"];
    let name = names.into_iter().find(|name| variables.peek(name) == Some(given))?;
    let address = entries.get(&format!("server.{id}"))?.split(';').nth(1)?;
    let listed = address.rsplit(':').next()?.to_owned();
    // Bitnami's variable asks for a plain port beside a line that has only a TLS port.
    if listed == given || listed.is_empty() && name != "ZOO_PORT" {
        return None;
    }
    entries.set_or_remove("clientPort", (!listed.is_empty()).then_some(&listed));
    Some(format!("{name} has no effect, because the line server.{id} names the client port"))
}
