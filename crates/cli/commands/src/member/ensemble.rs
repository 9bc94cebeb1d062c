//! The requests to the admin port, with retries while an election is in progress.

use std::time::{Duration, Instant};

use admin_types::members::{List, Member};
use admin_types::settings;
use command_line::{Failure, Output, Target, exit_code};
use ops::admin_port::{self, AdminClient, Error, Method, Url};
use serde_json::Value;

use super::progress::Waiting;

/// How long an ensemble may be unable to take a step, for example without a leader.
const RETRY_MAX: Duration = Duration::from_secs(20);

pub(super) struct Ensemble {
    /// For plans.
    pub name: String,
    /// The option that names it in a printed command.
    pub address: String,
    client: AdminClient,
    /// In the order in which they are asked.
    servers: Vec<Url>,
    waiting: Waiting,
    failing_since: Option<Instant>,
}

impl Ensemble {
    pub async fn open(target: &Target, timeout: Duration, output: Output) -> Result<Self, Failure> {
        let client = target.admin().await?;
        let servers = client.urls().to_vec();
        let name = servers.iter().map(Url::authority).collect::<Vec<_>>().join(",");
        let waiting = Waiting::new(timeout, output);
        let address = if target.has_servers() {
            format!("--servers {}", target.name())
        } else {
            format!("--admin {}", target.name())
        };
        Ok(Ensemble { name, address, client, servers, waiting, failing_since: None })
    }

    pub async fn list(&self) -> Result<List, Failure> {
        let mut last = Failure::new("--admin needs a URL");
        for server in &self.servers {
            match list_of(&self.client, server).await {
                Err(error) if error.is_transient() => last = failure(error),
                result => return result.map_err(failure),
            }
        }
        Err(last)
    }

    /// The running settings of the server that is asked first. `None` if it does not tell them.
    pub async fn settings(&self) -> Option<settings::Report> {
        let server = self.servers.first()?;
        let request = self.client.request(Method::GET, server, settings::ROUTE).timeout(RETRY_MAX);
        admin_port::json(AdminClient::send(server, request).await.ok()?).await.ok()
    }

    /// Asks all servers. The serving one with the newest list is asked first from then on.
    pub async fn newest_list(&mut self) -> Result<List, Failure> {
        let ask = |server: &Url| {
            let client = self.client.clone();
            let server = server.clone();
            tokio::spawn(async move { list_of(&client, &server).await })
        };
        let asking: Vec<_> = self.servers.iter().map(ask).collect();
        let mut lists = Vec::new();
        let mut last = Failure::new("no server has answered");
        for (at, answer) in asking.into_iter().enumerate() {
            match answer.await {
                Ok(Ok(list)) => lists.push((at, list)),
                Ok(Err(error)) => last = failure(error),
                Err(_) => {}
            }
        }
        let rank = |list: &List| {
            let is_serving = list.member(list.server).is_some_and(Member::is_up);
            (is_serving, list.version(), list.leader.is_some())
        };
        let (at, list) = lists.into_iter().max_by_key(|(_, list)| rank(list)).ok_or(last)?;
        self.servers.swap(0, at);
        Ok(list)
    }

    /// Asks the first server that is available.
    async fn post(&self, route: &str, query: &[(&str, String)]) -> Result<Value, Error> {
        let mut result = Ok(Value::Null);
        for server in &self.servers {
            let request = self.client.request(Method::POST, server, route).query(query);
            result = match AdminClient::send(server, request).await {
                Ok(response) => admin_port::json(response).await,
                Err(error) => Err(error),
            };
            if !matches!(result, Err(Error::Io { .. })) {
                break;
            }
        }
        result
    }

    /// The previous leader and the present one.
    pub async fn transfer_leader(&mut self, target: Option<i64>) -> Result<(i64, i64), Failure> {
        let query = Vec::from_iter(target.map(|id| ("target", id.to_string())));
        loop {
            match self.post("/members/transfer-leader", &query).await {
                Ok(answer) => {
                    let id = |field: &str| answer[field].as_i64().unwrap_or(-1);
                    return Ok((id("previous"), id("leader")));
                }
                Err(error @ Error::Refused { .. }) if error.is_transient() => {
                    self.retry(&error.to_string()).await?;
                }
                Err(error) => return Err(failure(error)),
            }
        }
    }

    /// Changes the list if it is still `seen`. False if that has to be tried again.
    pub async fn reconfig(
        &mut self,
        seen: &List,
        joining: Option<String>,
        leaving: Option<i64>,
    ) -> Result<bool, Failure> {
        let mut query = vec![("version", seen.config_version.clone())];
        query.extend(joining.map(|line| ("joining", line)));
        query.extend(leaving.map(|id| ("leaving", id.to_string())));
        match self.post("/members/reconfig", &query).await {
            Ok(_) => {
                self.failing_since = None;
                Ok(true)
            }
            Err(error) if error.is_transient() => {
                self.retry(&error.to_string()).await.map(|()| false)
            }
            Err(error) => Err(failure(error)),
        }
    }

    /// Pauses before another attempt, unless the problem has lasted too long.
    pub async fn retry(&mut self, problem: &str) -> Result<(), Failure> {
        let lasted = self.failing_since.get_or_insert_with(Instant::now).elapsed();
        if lasted > RETRY_MAX {
            return Err(Failure::new(problem));
        }
        self.waiting.pause().await.then_some(()).ok_or_else(|| timed_out(problem))
    }

    /// Reports what is waited for, and pauses.
    pub async fn wait(&mut self, progress: &str) -> Result<(), Failure> {
        self.failing_since = None;
        self.waiting
            .report_and_pause(progress)
            .await
            .then_some(())
            .ok_or_else(|| timed_out(progress))
    }
}

fn timed_out(state: &str) -> Failure {
    let message = format!("timed out: {state}. Run the command again to continue");
    Failure::new(message).with_exit_code(exit_code::TIMED_OUT)
}

async fn list_of(client: &AdminClient, server: &Url) -> Result<List, Error> {
    let request = client.request(Method::GET, server, "/members");
    admin_port::json(AdminClient::send(server, request).await?).await
}

fn failure(error: Error) -> Failure {
    let advice = match &error {
        Error::Refused { status, .. } if status.as_u16() == 404 => {
            ". Java and older Oxkeeper servers lack this route: give --admin another member"
        }
        Error::Refused { status, .. } if status.as_u16() == 403 => "; see --auth",
        _ => "",
    };
    let failure = Failure::from(error);
    Failure { message: failure.message + advice, ..failure }
}
