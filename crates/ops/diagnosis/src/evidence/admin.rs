//! Gathers what a server tells on its admin port.

use std::collections::BTreeMap;
use std::io;
use std::net::TcpStream;
use std::time::Duration;

use ops::admin_port::{Method, Options, parse_url};
use ops::reports::incidents::now_ms;
use serde_json::Value;

/// A bound far above any real response.
const RESPONSE_MAX_BYTES: usize = 8 << 20;

/// The responses of an admin server. Java serves there what its default four-letter word whitelist
/// blocks.
#[derive(Debug, Default)]
pub(super) struct AdminView {
    /// The client port, which identifies the server on its host.
    pub(super) client_port: Option<u16>,
    /// How far its clock is ahead of ours; good to about a second.
    pub(super) clock_ahead_ms: Option<i64>,
    /// The responses, converted to the format of the four-letter words.
    pub(super) responses: BTreeMap<&'static str, String>,
}

impl AdminView {
    /// Queries read-only commands with GET.
    pub(super) fn query(host: &str, port: u16, timeout: Duration) -> Self {
        let mut view = AdminView::default();
        let before_ms = now_ms();
        let Some(answer) = get(host, port, "configuration", timeout) else { return view };
        view.clock_ahead_ms = answer.date_ms.map(|date| ahead_ms(date, before_ms, now_ms()));
        let Some(settings) = body(&answer) else { return view };
        view.client_port = number(&settings["client_port"]).and_then(|port| port.try_into().ok());
        if view.client_port.is_none() {
            return view;
        }
        let query = |command: &str| body(&get(host, port, command, timeout)?);
        let list = query("voting_view").map(|view| list(&view, host)).unwrap_or_default();
        let data_dir = settings["data_dir"].as_str().unwrap_or_default();
        let id = number(&settings["server_id"]).unwrap_or(0);
        view.responses.insert("conf", format!("dataDir={data_dir}\nserverId={id}\n{list}"));
        view.responses.extend(query("monitor").map(|numbers| ("mntr", metrics(&numbers))));
        view.responses.extend(query("hash").map(|hash| ("hash", digests(&hash))));
        view
    }
}

/// The server's system properties, which include its `ssl.*` settings.
pub(super) fn properties(
    host: &str,
    port: u16,
    timeout: Duration,
) -> Option<BTreeMap<String, String>> {
    let all = body(&get(host, port, "system_properties", timeout)?)?;
    let text = |(name, value): (&String, &Value)| Some((name.clone(), value.as_str()?.to_owned()));
    let is_answer = all["command"] == "system_properties" && all["error"].is_null();
    Some(all.as_object().filter(|_| is_answer)?.iter().filter_map(text).collect())
}

/// A connection on which each read and write has the timeout, too.
pub(super) fn connect(host: &str, port: u16, timeout: Duration) -> io::Result<TcpStream> {
    let mut socket = Err(io::ErrorKind::NotFound.into());
    for address in net::lookup(host, port)? {
        socket = socket.or_else(|_: io::Error| TcpStream::connect_timeout(&address, timeout));
    }
    let socket = socket?;
    socket.set_read_timeout(Some(timeout))?;
    socket.set_write_timeout(Some(timeout))?;
    Ok(socket)
}

/// A response with any status.
struct Answer {
    date_ms: Option<i64>,
    body: Vec<u8>,
}

fn get(host: &str, port: u16, command: &str, timeout: Duration) -> Option<Answer> {
    let path = format!("/commands/{command}");
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_owned() };
    let url = parse_url(&format!("http://{host}:{port}")).ok()?;
    let client = Options::default().open(vec![url.clone()]).ok()?;
    // A name lookup that still hangs at the end is not awaited.
    let answer = ops::runtime::run(Duration::ZERO, async {
        let mut response =
            client.request(Method::GET, &url, &path).timeout(timeout).send().await.ok()?;
        let date = response.headers().get("date").and_then(|date| date.to_str().ok());
        let date = date.and_then(|date| jiff::fmt::rfc2822::parse(date).ok());
        let mut body = Vec::new();
        while body.len() < RESPONSE_MAX_BYTES
            && let Some(chunk) = response.chunk().await.ok()?
        {
            body.extend_from_slice(&chunk);
        }
        Some(Answer { date_ms: date.map(|date| date.timestamp().as_millisecond()), body })
    });
    answer.ok()?
}

fn body(answer: &Answer) -> Option<Value> {
    serde_json::from_slice(&answer.body).ok()
}

fn metrics(numbers: &Value) -> String {
    let line = |(key, value): (&String, &Value)| match value {
        Value::String(text) => Some(format!("zk_{key}\t{text}\n")),
        Value::Number(number) => Some(format!("zk_{key}\t{number}\n")),
        _ => None,
    };
    numbers.as_object().into_iter().flatten().filter_map(line).collect()
}

fn digests(hash: &Value) -> String {
    let line = |digest: &Value| {
        Some(format!("{:x}: {}\n", number(&digest["zxid"])?, number(&digest["digest"])?))
    };
    hash["digests"].as_array().into_iter().flatten().filter_map(line).collect()
}

/// The lines `server.N`; observers are not among them. A server may know itself by an address that
/// means something else to us than `host`.
fn list(view: &Value, host: &str) -> String {
    let line = |(id, member): (&String, &Value)| {
        let (address, port) = member["server_addresses"][0].as_str()?.rsplit_once(':')?;
        let address =
            if address != "localhost" && net::is_loopback(address) { host } else { address };
        let quorum = format!("{address}:{port}");
        let (_, election_port) = member["election_addresses"][0].as_str()?.rsplit_once(':')?;
        let client = member["client_address"].as_str().filter(|address| !address.is_empty());
        let client = client.map(|address| format!(";{address}")).unwrap_or_default();
        Some(format!("server.{id}={quorum}:{election_port}:participant{client}\n"))
    };
    view["current_config"].as_object().into_iter().flatten().filter_map(line).collect()
}

/// A JSON number, or a string that holds one.
fn number(value: &Value) -> Option<i64> {
    value.as_i64().or_else(|| value.as_str()?.parse().ok())
}

/// The smallest skew consistent with the header's one-second resolution and the round trip.
pub(super) fn ahead_ms(date_ms: i64, before_ms: i64, after_ms: i64) -> i64 {
    let least = date_ms - after_ms;
    let most = date_ms + 999 - before_ms;
    if least > 0 { least } else { most.min(0) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_is_ahead_by_the_least_that_its_date_allows() {
        assert_eq!(ahead_ms(5000, 5400, 5500), 0);
        assert_eq!(ahead_ms(9000, 5400, 5500), 3500);
        assert_eq!(ahead_ms(1000, 5400, 5500), -3401);
    }

    #[test]
    fn a_voting_view_becomes_a_list() {
        let view = serde_json::json!({"current_config": {"1": {
            "server_addresses": ["zk1:2888"], "election_addresses": ["zk1:3888"],
            "client_address": "0.0.0.0:2181", "learner_type": "PARTICIPANT"}}});
        assert_eq!(list(&view, "zk7"), "server.1=zk1:2888:3888:participant;0.0.0.0:2181\n");
    }
}
