//! Chooses the member whose history reaches back furthest. One with a new disk has only what
//! happened since.

use std::thread::{self, sleep};
use std::time::Duration;

use backup::{Admin, Result, ServerHistory, Status};
use command_line::Output;
use ops::said_once;

/// How often a member that lags behind the first one is asked again, and after which pause.
const CATCH_UP_ATTEMPTS: usize = 10;
const CATCH_UP_PAUSE: Duration = Duration::from_millis(100);

/// `status` is the answer of `first` to `query`, after it has caught up with its leader.
pub(super) fn choose(
    first: &Admin,
    status: &Status,
    query: &[(&str, String)],
    output: Output,
) -> ServerHistory {
    let others = if status.has_whole_history() { Vec::new() } else { first.other_members() };
    let answers: Vec<Result<Status>> = thread::scope(|scope| {
        let ask = |admin| scope.spawn(move || caught_up(admin, status, query));
        let asking = Vec::from_iter(others.iter().map(ask));
        asking.into_iter().map(|thread| thread.join().expect("a request does not panic")).collect()
    });
    let (mut chosen, mut longest) = (first, status);
    let mut missing = Vec::new();
    for (admin, answer) in others.iter().zip(&answers) {
        match answer {
            Ok(theirs) if theirs.begins_before(longest) => {
                (chosen, longest) = (admin, theirs);
            }
            Ok(_) => {}
            Err(error) => missing.push((admin.name(), cause(error))),
        }
    }
    if !missing.is_empty() && !longest.has_whole_history() {
        output.note(&format!("another member may have older history. {}", said_once(missing)));
    }
    ServerHistory::new(chosen.clone(), longest)
}

fn cause(error: &backup::Error) -> String {
    match error {
        backup::Error::Admin(error) => error.cause(),
        backup::Error::Unsupported(_) => "it is Apache ZooKeeper or an older Oxkeeper".to_owned(),
        other => other.to_string(),
    }
}

fn caught_up(admin: &Admin, first: &Status, query: &[(&str, String)]) -> Result<Status> {
    for _ in 0..CATCH_UP_ATTEMPTS {
        let status = admin.status(query)?;
        if status.can_stand_for(first) {
            return Ok(status);
        }
        sleep(CATCH_UP_PAUSE);
    }
    Err(backup::Error::Refused("its data is behind, or differs".to_owned()))
}
