//! The ensemble's events, for the support bundle.

use command_line::{Failure, Output, TargetArgs, block_on};
use diagnosis::evidence::Server;
use tenancy_client::ensemble::Ensemble;
use tenancy_client::incidents::{event_line, events, events_query, remark};
use tenancy_client::load::Answer;

/// The text of `oxkeeper events`. It says which servers are missing, and so does `output`.
pub(crate) fn text(args: &TargetArgs, servers: &[Server], output: Output) -> String {
    let (lines, remarks) = match ask(args, servers, output) {
        Ok(answers) => (
            Vec::from_iter(events(&answers).iter().map(event_line)),
            Vec::from_iter(answers.iter().filter_map(remark)),
        ),
        Err(failure) => (Vec::new(), vec![failure.message]),
    };
    remarks.iter().for_each(|remark| output.note(&format!("in the bundle's events: {remark}")));
    remarks.into_iter().chain(lines).map(|line| line + "\n").collect()
}

fn ask(args: &TargetArgs, servers: &[Server], output: Output) -> Result<Vec<Answer>, Failure> {
    // A guessed port gets no credentials while a named one can tell the members.
    let running = || servers.iter().filter(|server| server.is_zookeeper());
    let has_named = running().any(|server| server.is_named);
    let addresses =
        Vec::from_iter(running().filter(|it| it.is_named || !has_named).map(Server::address));
    if addresses.is_empty() {
        return Err(Failure::new("no server is running, and events are kept in memory"));
    }
    let target = args.resolve()?.at(&addresses.join(","));
    block_on(async {
        let mut ensemble = Ensemble::new(&target, output).await?;
        let answers = ensemble.ask(&events_query()).await;
        ensemble.close().await;
        Ok(answers)
    })
}
