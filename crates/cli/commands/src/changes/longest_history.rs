//! Finds the member whose change feed reaches back furthest.

use client::Zxid;
use command_line::Output;
use futures_util::future::join_all;
use ops::admin_port::{AdminClient, Error, Method, Url, server_name};

use crate::older_history::{caught_up, note_missing};

/// A member has the changes after `start`, up to `applied`.
struct Span {
    start: Zxid,
    applied: Zxid,
}

/// A new ensemble begins at 0, or at the start of its first epoch.
pub(super) fn is_beginning(position: &str) -> bool {
    matches!(position, "0x0" | "0x100000000")
}

/// The member with the longest history, if that is longer than the one of `server`, which begins
/// after `start`. It must have applied as much, or its history would lack the latest changes.
pub(super) async fn longer_than(
    client: &AdminClient,
    server: &Url,
    start: &str,
    output: Output,
) -> Option<Url> {
    let mut oldest = Zxid::parse(start).filter(|_| !is_beginning(start))?;
    let others = client.other_members(server).await;
    let own = Span { start: oldest, applied: span_of(client, server).await.ok()?.applied };
    let starts = join_all(others.iter().map(|member| start_of(client, member, &own))).await;
    let mut chosen = None;
    let mut missing = Vec::new();
    for (member, start) in others.into_iter().zip(starts) {
        match start {
            Ok(start) if start < oldest => (chosen, oldest) = (Some(member), start),
            Ok(_) => {}
            Err(cause) => missing.push((server_name(&member), cause)),
        }
    }
    if !is_beginning(&oldest.to_string()) {
        note_missing(missing, output);
    }
    chosen
}

/// Where the history of `member` begins. If that is before `own`, it has caught up with it too.
async fn start_of(client: &AdminClient, member: &Url, own: &Span) -> Result<Zxid, String> {
    caught_up(async || {
        let span = span_of(client, member).await.map_err(|error| error.cause())?;
        Ok((span.start >= own.start || span.applied >= own.applied).then_some(span.start))
    })
    .await
}

async fn span_of(client: &AdminClient, member: &Url) -> Result<Span, Error> {
    let route = "/changes?path=/zookeeper&since=oldest&follow=false";
    let response = AdminClient::send(member, client.request(Method::GET, member, route)).await?;
    let zxid = |header: &str| {
        let text = response.headers().get(header).and_then(|value| value.to_str().ok());
        text.and_then(Zxid::parse)
            .ok_or_else(|| Error::malformed(member, &"it is not a change feed"))
    };
    Ok(Span { start: zxid("oxkeeper-since")?, applied: zxid("oxkeeper-until")? })
}
