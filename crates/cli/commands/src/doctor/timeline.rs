//! The ensemble's events, for the support bundle.

use command_line::{Failure, Output, Target, block_on};
use diagnosis::evidence::Server;
use ops::reports::incidents::{event_line, events, events_query, remarks};
use ops::reports::load::Answer;

use super::reported::at_running;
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
    let target = at_running(login, &Vec::from_iter(servers))?;
    block_on(async {
        let mut ensemble = Ensemble::new(&target, output).await?;
        let answers = ensemble.ask(&events_query()).await;
        ensemble.close().await;
        Ok(answers)
    })
}
