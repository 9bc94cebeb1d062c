//! The ensemble's events, for the support bundle.

use command_line::{Failure, Output, Target, block_on};
use diagnosis::evidence::Server;
use ops::reports::incidents::{event_line, events, events_query, remarks};
use ops::reports::load::Answer;

use crate::reports::Ensemble;

/// The text of `oxkeeper events`. It says which servers are missing, and so does `output`.
pub(crate) fn text(login: Result<Target, Failure>, servers: &[Server], output: Output) -> String {
    let (lines, remarks) = match login.and_then(|login| ask(&login, servers, output)) {
        Ok(answers) => (Vec::from_iter(events(&answers).iter().map(event_line)), remarks(&answers)),
        Err(failure) => (Vec::new(), vec![failure.message]),
    };
    remarks.iter().for_each(|remark| output.note(&format!("in the bundle's events: {remark}")));
    remarks.into_iter().chain(lines).map(|line| line + "\n").collect()
}

fn ask(login: &Target, servers: &[Server], output: Output) -> Result<Vec<Answer>, Failure> {
    // A guessed port gets no credentials while a named one can tell the members.
    let running = || servers.iter().filter(|server| server.is_zookeeper());
    let has_named = running().any(|server| server.is_named);
    let asked = Vec::from_iter(running().filter(|server| server.is_named || !has_named));
    if asked.is_empty() {
        return Err(Failure::new("no server is running"));
    }
    let mut target =
        login.at(&Vec::from_iter(asked.iter().map(|server| server.address())).join(","));
    if asked.iter().all(|server| server.tls.is_some()) {
        target = target.with_tls();
    }
    if target.reads_tls_pipe() {
        return Err(Failure::new(
            "they need a second reading of a named pipe; use regular TLS files",
        ));
    }
    block_on(async {
        let mut ensemble = Ensemble::new(&target, output).await?;
        let answers = ensemble.ask(&events_query()).await;
        ensemble.close().await;
        Ok(answers)
    })
}
