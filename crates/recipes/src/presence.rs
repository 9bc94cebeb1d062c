//! An ephemeral node that is created again when it is lost.

use std::convert::Infallible;

use oxkeeper_client::{Client, CreateMode, ErrorCode, NewNode, Op, SessionId};
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;

use crate::error::Tolerate;
use crate::node;
use crate::parents::create_parents;
use crate::retry::{retry, watch_event};
use crate::{ClientSource, Error};

/// Keeps an ephemeral node in existence: a group membership or a service registration.
///
/// The node is recreated when another client deletes it and, with a reconnecting
/// [`ClientSource`], when the session expires. Dropping this deletes the node.
#[derive(Debug)]
#[must_use = "dropping this deletes the node"]
pub struct Presence {
    path: String,
    status: watch::Receiver<Status>,
    /// The task stops when this is dropped.
    stop: oneshot::Sender<Infallible>,
    task: JoinHandle<Result<(), Error>>,
}

#[derive(Debug)]
enum Status {
    Starting,
    Created,
    Failed(Error),
}

impl Presence {
    /// Returns once the node exists. If another session owns the path, waits until that is over.
    pub(crate) async fn create(
        source: &ClientSource,
        path: String,
        data: Vec<u8>,
    ) -> Result<Self, Error> {
        let (sender, mut status) = watch::channel(Status::Starting);
        let (stop, stopped) = oneshot::channel();
        let keeper = Keeper {
            client: source.client(),
            source: source.clone(),
            path: path.clone(),
            data,
            sessions: Vec::new(),
            status: sender,
        };
        let task = tokio::spawn(keeper.run(stopped));
        let presence = Presence { path, status: status.clone(), stop, task };
        match status.wait_for(|status| !matches!(status, Status::Starting)).await.as_deref() {
            Ok(Status::Created) => Ok(presence),
            Ok(Status::Failed(error)) => Err(error.clone()),
            _ => Err(runtime_stopped()),
        }
    }

    /// The path of the node.
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Resolves when the node can no longer be maintained. Cancel safe.
    pub async fn failed(&self) -> Error {
        let mut status = self.status.clone();
        match status.wait_for(|status| matches!(status, Status::Failed(_))).await.as_deref() {
            Ok(Status::Failed(error)) => error.clone(),
            _ => runtime_stopped(),
        }
    }

    /// Deletes the node and waits until it is gone or its session has ended.
    ///
    /// # Errors
    /// When the server refuses the deletion.
    pub async fn remove(self) -> Result<(), Error> {
        drop(self.stop);
        self.task.await.unwrap_or_else(|_| Err(runtime_stopped()))
    }
}

/// The error for a background task that its runtime has dropped.
pub(crate) fn runtime_stopped() -> Error {
    oxkeeper_client::Error::new(ErrorCode::SessionExpired).because("the runtime has stopped").into()
}

struct Keeper {
    source: ClientSource,
    client: Client,
    path: String,
    data: Vec<u8>,
    /// Earlier sessions. A client gives up its session before the ensemble does if the ensemble
    /// was down, so one of them may still own the node.
    sessions: Vec<SessionId>,
    status: watch::Sender<Status>,
}

impl Keeper {
    async fn run(mut self, stopped: oneshot::Receiver<Infallible>) -> Result<(), Error> {
        tokio::select! {
            Err(error) = self.maintain() => drop(self.status.send_replace(Status::Failed(error))),
            _ = stopped => {}
        }
        match self.delete().await {
            Err(error) if error.is_session_expired() => Ok(()),
            result => result,
        }
    }

    async fn maintain(&mut self) -> Result<Infallible, Error> {
        loop {
            let Err(error) = self.maintain_in_session().await;
            self.source.recover(&self.client, error).await?;
            self.sessions.push(self.client.session().id);
            self.client = self.source.client();
        }
    }

    async fn maintain_in_session(&self) -> Result<Infallible, Error> {
        let client = &self.client;
        let path = self.path.as_str();
        let node = NewNode::from(CreateMode::Ephemeral).data(&self.data);
        loop {
            let created = retry(client, || client.create(path, node.clone())).await;
            if created.tolerate(ErrorCode::NoNode).tolerate(ErrorCode::NodeExists)? == Some(None) {
                create_parents(client, path, CreateMode::Container).await?;
                continue;
            }
            let mut watcher = client.watcher();
            let found = retry(client, || client.watching(&watcher).get(path)).await;
            let Some((_, stat)) = found.tolerate(ErrorCode::NoNode)? else { continue };
            let owner = SessionId(stat.ephemeral_owner);
            if stat.ephemeral_owner == 0 {
                let error = oxkeeper_client::Error::new(ErrorCode::NodeExists).at(path);
                return Err(error.because("it is persistent; delete it or use another id").into());
            } else if owner == client.session().id {
                self.status.send_replace(Status::Created);
            } else if self.sessions.contains(&owner) {
                // In one transaction, so that readers never miss the node.
                let replace =
                    [Op::Delete { path, version: None }, Op::Create { path, node: node.clone() }];
                retry(client, || client.multi(&replace)).await.tolerate(ErrorCode::NoNode)?;
                continue;
            }
            watch_event(client, &mut watcher).await?;
        }
    }

    /// Leaves a node of another session alone.
    async fn delete(&self) -> Result<(), Error> {
        let client = &self.client;
        let path = self.path.as_str();
        let delete_if_owned = || async {
            node::sync(client, path).await?;
            let owner = client.exists(path).await?.map(|stat| SessionId(stat.ephemeral_owner));
            let is_ours = |owner: SessionId| {
                owner.0 != 0 && (owner == client.session().id || self.sessions.contains(&owner))
            };
            if owner.is_some_and(is_ours) {
                client.delete(path, None).await.tolerate(ErrorCode::NoNode)?;
            }
            Ok(())
        };
        Ok(retry(client, delete_if_owned).await?)
    }
}
