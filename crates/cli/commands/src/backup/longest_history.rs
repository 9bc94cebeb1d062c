//! Chooses the member whose history reaches back furthest. One with a new disk has only what
//! happened since.

use backup::{Admin, ServerHistory, Status};
use command_line::Output;
use futures_util::future::join_all;
use ops::runtime::wait_for;

use crate::older_history::{caught_up, note_missing};

/// `status` is the answer of `first` to `query`, after it has caught up with its leader.
pub(super) fn choose(
    first: &Admin,
    status: &Status,
    query: &[(&str, String)],
    output: Output,
) -> ServerHistory {
    let others = if status.has_whole_history() { Vec::new() } else { first.other_members() };
    let answers = wait_for(join_all(others.iter().map(|admin| status_of(admin, status, query))));
    let (mut chosen, mut longest) = (first, status);
    let mut missing = Vec::new();
    for (admin, answer) in others.iter().zip(&answers) {
        match answer {
            Ok(theirs) if theirs.begins_before(longest) => {
                (chosen, longest) = (admin, theirs);
            }
            Ok(_) => {}
            Err(cause) => missing.push((admin.name(), cause.clone())),
        }
    }
    if !longest.has_whole_history() {
        note_missing(missing, output);
    }
    ServerHistory::new(chosen.clone(), longest)
}

fn cause(error: &backup::Error) -> String {
    match error {
        backup::Error::Admin(error) => error.cause(),
        backup::Error::Unsupported(_) => "it is Apache ZooKeeper".to_owned(),
        other => other.to_string(),
    }
}

async fn status_of(
    admin: &Admin,
    first: &Status,
    query: &[(&str, String)],
) -> Result<Status, String> {
    caught_up(async || {
        let status = admin.ask_status(query).await.map_err(|error| cause(&error))?;
        Ok(status.can_stand_for(first).then_some(status))
    })
    .await
}
