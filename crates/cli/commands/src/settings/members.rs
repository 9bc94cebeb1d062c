//! Reaches the routes of each member, through one server.

use std::time::Duration;

use admin_types::routes::Servers;
use command_line::{Failure, Target};
use ops::admin_port::{self, AdminClient, Error, Method, StatusCode, Url, through};
use serde::de::DeserializeOwned;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Members {
    client: AdminClient,
    url: Url,
    servers: Servers,
}

impl Members {
    /// Uses the first named server that answers.
    pub async fn find(target: &Target) -> Result<Self, Failure> {
        let client = target.admin().await?;
        let mut last = Failure::invalid("--admin needs a URL");
        for url in client.urls().to_vec() {
            match client.servers(&url).await {
                Ok(servers) => return Ok(Members { client, url, servers }),
                Err(error) => last = error.into(),
            }
        }
        Err(last)
    }

    pub fn ids(&self) -> Vec<i64> {
        let mut ids = [&[self.servers.own][..], &self.servers.others].concat();
        ids.sort_unstable();
        ids
    }

    /// `wanted`, or else the server that has answered.
    pub fn choose(&self, wanted: Option<i64>) -> Result<i64, Failure> {
        let id = wanted.unwrap_or(self.servers.own);
        if self.ids().contains(&id) {
            return Ok(id);
        }
        let text = format!("server {id} is no member, or this login is not an administrator's");
        Err(Failure::invalid(text))
    }

    pub async fn ask<T: DeserializeOwned>(
        &self,
        id: i64,
        method: Method,
        route: &str,
    ) -> Result<T, Failure> {
        let url = if id == self.servers.own { self.url.clone() } else { through(&self.url, id) };
        let request = self.client.request(method, &url, route).timeout(ANSWER_TIMEOUT);
        let answer = async { admin_port::json(AdminClient::send(&url, request).await?).await };
        answer.await.map_err(|error: Error| {
            let cause = match &error {
                Error::Refused { status: StatusCode::NOT_FOUND, .. } => {
                    "it is Apache ZooKeeper or an older Oxkeeper, which lack this command"
                        .to_owned()
                }
                Error::Refused { status: StatusCode::CONFLICT, message, .. } => message.clone(),
                error => error.cause(),
            };
            Failure { message: format!("server {id}: {cause}"), ..error.into() }
        })
    }
}
