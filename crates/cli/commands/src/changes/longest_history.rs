//! Finds the member whose change feed reaches back furthest.

use client::Zxid;
use command_line::Output;
use futures_util::future::join_all;
use ops::admin_port::{AdminClient, Error, Method, Url, server_name};
use ops::said_once;

/// A new ensemble begins at 0, or at the start of its first epoch.
pub(super) fn is_beginning(position: &str) -> bool {
    matches!(position, "0x0" | "0x100000000")
}

/// The member with the longest history, if that is longer than the one of `server`, which begins
/// after `start`.
pub(super) async fn longer_than(
    client: &AdminClient,
    server: &Url,
    start: &str,
    output: Output,
) -> Option<Url> {
    let mut oldest = Zxid::parse(start).filter(|_| !is_beginning(start))?;
    let others = client.other_members(server).await;
    let starts = join_all(others.iter().map(|member| start_of(client, member))).await;
    let mut chosen = None;
    let mut missing = Vec::new();
    for (member, start) in others.into_iter().zip(starts) {
        match start {
            Ok(start) if start < oldest => (chosen, oldest) = (Some(member), start),
            Ok(_) => {}
            Err(error) => missing.push((server_name(&member), error.cause())),
        }
    }
    if !missing.is_empty() && !is_beginning(&oldest.to_string()) {
        output.note(&format!("another member may have older history. {}", said_once(missing)));
    }
    chosen
}

async fn start_of(client: &AdminClient, member: &Url) -> Result<Zxid, Error> {
    let route = "/changes?path=/zookeeper&since=oldest&follow=false";
    let response = AdminClient::send(member, client.request(Method::GET, member, route)).await?;
    let start = response.headers().get("oxkeeper-since").and_then(|value| value.to_str().ok());
    start.and_then(Zxid::parse).ok_or_else(|| Error::malformed(member, &"it is not a change feed"))
}
