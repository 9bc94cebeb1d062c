//! Names the owner of an ephemeral node.

use admin_types::query::Query;
use admin_types::report::Owner;
use command_line::{Failure, Output, escape_controls};
use ops::reports::load::Answer;
use serde_json::json;

use super::table::endpoint;
use crate::reports::{Ensemble, require_one};

pub(super) async fn print(
    ensemble: &mut Ensemble,
    path: &str,
    output: Output,
) -> Result<(), Failure> {
    let answers = ensemble.ask(&Query { owner: Some(path.to_owned()), ..Query::default() }).await;
    require_one(&answers)?;
    let owners = answers.iter().flat_map(|answer| &answer.report).flat_map(|report| &report.owner);
    let Some(Owner { session, client }) = owners.max_by_key(|owner| owner.client.is_some()) else {
        return Err(Failure::new(format!("{path} does not exist")));
    };
    let Some(session) = session else {
        return Err(Failure::new(format!("{path} is not ephemeral, so no session owns it")));
    };
    let (text, mut json) = match client {
        Some(client) => {
            let identities =
                client.identities.iter().map(|identity| format!(" identity={identity}"));
            let identities: String = identities.collect();
            let text = format!("address={} server={}{identities}", endpoint(client), client.server);
            (text, json!(client))
        }
        None => {
            let reason = why_unknown(&answers);
            let json = json!({ "session": session, "address": null, "note": reason });
            (format!("({reason})"), json)
        }
    };
    json["path"] = path.into();
    output.result(escape_controls(&format!("{path} session={session} {text}")), &json)
}

fn why_unknown(answers: &[Answer]) -> String {
    let silent = answers.iter().filter_map(|answer| {
        answer.report.as_ref().err().map(|why| format!("{}, where {why}", answer.address))
    });
    match silent.collect::<Vec<_>>().join(", or to ") {
        silent if silent.is_empty() => "disconnected; it will reconnect or expire".to_owned(),
        silent => format!("disconnected, or connected to {silent}"),
    }
}
