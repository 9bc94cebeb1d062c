//! The requests that read, write and watch nodes.

use std::borrow::Cow;

use proto::jute::Reader;
use proto::{
    AclList, AddWatchMode, Data, ErrorCode, Id, Reconfig, Request, Stat, WatcherKind, path::CONFIG,
};

use crate::machine::{OnReply, Watched, WatcherId};
use crate::pending::body;
use crate::{Client, Error, NewNode, Pending, Watcher};

/// Reads that also set a watch, and persistent watches; see [`Client::watching`].
#[derive(Debug, Clone, Copy)]
pub struct Watching<'a> {
    pub(crate) client: &'a Client,
    watcher: Option<WatcherId>,
}

/// A `version` of `None` matches any version.
impl Client {
    /// Creates a node and returns its path, which for a sequential node ends in its number.
    ///
    /// Fails with NONODE if the parent is missing, and with NODEEXISTS.
    pub fn create<'a>(&self, path: &str, node: impl Into<NewNode<'a>>) -> Pending<String> {
        let chroot = self.chroot().clone();
        self.create_as(path, &node.into(), false, move |r| {
            Ok(chroot.strip(&r.string()?.unwrap_or_default()).to_owned())
        })
    }

    /// Like [`Client::create`], and also returns the stat. Needs a server of 3.5 or later.
    pub fn create2<'a>(&self, path: &str, node: impl Into<NewNode<'a>>) -> Pending<(String, Stat)> {
        let chroot = self.chroot().clone();
        self.create_as(path, &node.into(), true, move |r| {
            let path = chroot.strip(&r.string()?.unwrap_or_default()).to_owned();
            Ok((path, Stat::decode(r)?))
        })
    }

    fn create_as<T>(
        &self,
        path: &str,
        node: &NewNode<'_>,
        with_stat: bool,
        read: impl FnOnce(&mut Reader<'_>) -> Result<T, Error> + Send + 'static,
    ) -> Pending<T> {
        match node.request(path, self.chroot(), with_stat) {
            Ok(create) => self.request(&Request::Create(create), Some(path), read),
            Err(error) => Pending::rejected(error),
        }
    }

    /// Deletes a node. Fails with NOTEMPTY while it has children.
    pub fn delete(&self, path: &str, version: Option<i32>) -> Pending<()> {
        let version = version.unwrap_or(-1);
        self.request_at(path, |path| Request::Delete { path, version }, |_| Ok(()))
    }

    /// Sets a node's data.
    pub fn set(&self, path: &str, data: &[u8], version: Option<i32>) -> Pending<Stat> {
        self.set_or_null(path, Some(data), version)
    }

    /// Sets a node's data to null, which differs from empty.
    pub fn set_null(&self, path: &str, version: Option<i32>) -> Pending<Stat> {
        self.set_or_null(path, None, version)
    }

    fn set_or_null(&self, path: &str, data: Option<&[u8]>, version: Option<i32>) -> Pending<Stat> {
        let version = version.unwrap_or(-1);
        self.request_at(path, |path| Request::SetData { path, data, version }, stat)
    }

    /// A node's stat, `None` when there is no such node.
    pub fn exists(&self, path: &str) -> Pending<Option<Stat>> {
        self.reading().exists(path)
    }

    /// A node's data and stat.
    pub fn get(&self, path: &str) -> Pending<(Data, Stat)> {
        self.reading().get(path)
    }

    /// The names of a node's children, in no order.
    pub fn children(&self, path: &str) -> Pending<Vec<String>> {
        self.reading().children(path)
    }

    /// Like [`Client::children`], and also returns the node's stat.
    pub fn children2(&self, path: &str) -> Pending<(Vec<String>, Stat)> {
        self.reading().children2(path)
    }

    /// The ensemble's configuration, regardless of the chroot.
    pub fn config(&self) -> Pending<(Data, Stat)> {
        self.reading().config()
    }

    /// A node's ACL and stat.
    pub fn acl(&self, path: &str) -> Pending<(AclList, Stat)> {
        let read = |r: &mut Reader<'_>| {
            Ok((AclList::decode(r)?.unwrap_or_else(AclList::empty), Stat::decode(r)?))
        };
        self.request_at(path, |path| Request::GetAcl { path }, read)
    }

    /// Changes a node's ACL. The version is that of the ACL, [`Stat::aversion`].
    pub fn set_acl(&self, path: &str, acl: &AclList, version: Option<i32>) -> Pending<Stat> {
        if acl.entries().is_empty() {
            return Pending::rejected(Error::new(ErrorCode::InvalidAcl));
        }
        let acl = Some(acl.clone());
        let version = version.unwrap_or(-1);
        self.request_at(path, |path| Request::SetAcl { path, acl, version }, stat)
    }

    /// Waits until this client's server has caught up with the leader.
    pub fn sync(&self, path: &str) -> Pending<()> {
        self.request_at(path, |path| Request::Sync { path }, |_| Ok(()))
    }

    /// The number of a node's descendants.
    pub fn all_children_number(&self, path: &str) -> Pending<i32> {
        self.request_at(path, |path| Request::GetAllChildrenNumber { path }, |r| Ok(r.i32()?))
    }

    /// This session's ephemerals under a path prefix, in any order. The chroot applies to neither the
    /// prefix nor the results.
    pub fn ephemerals(&self, prefix: &str) -> Pending<Vec<String>> {
        if let Err(error) = crate::path::check(prefix) {
            return Pending::rejected(error);
        }
        self.request(&Request::GetEphemerals { prefix: Some(prefix.into()) }, None, strings)
    }

    /// The identities that the server has authenticated for this connection.
    pub fn who_am_i(&self) -> Pending<Vec<Id>> {
        self.request(&Request::WhoAmI, None, |r| {
            let id = |r: &mut Reader<'_>| -> Result<Id, proto::jute::Error> {
                let scheme = r.string()?;
                let id = r.string()?;
                Ok(Id { scheme: scheme.map(boxed), id: id.map(boxed) })
            };
            Ok(r.vector(id)?.unwrap_or_default())
        })
    }

    /// Changes the ensemble's membership and returns the new configuration.
    pub fn reconfig(&self, change: Reconfig<'_>) -> Pending<(Data, Stat)> {
        self.request(&Request::Reconfig(change), None, data_and_stat)
    }

    /// Reads with this view set a watch for the watcher: `client.watching(&watcher).get("/a")`.
    ///
    /// Such a watch fires once. `exists` also sets it on a missing node. [`Watching::add_watch`]
    /// sets a persistent watch.
    pub fn watching<'a>(&'a self, watcher: &Watcher) -> Watching<'a> {
        Watching { client: self, watcher: Some(watcher.id) }
    }

    /// Removes this client's watches of `kind` from a node and notifies their watchers. With
    /// `local` they are removed even if no server can be reached.
    ///
    /// Fails with NOWATCHER when there is none.
    pub fn remove_watches(&self, path: &str, kind: WatcherKind, local: bool) -> Pending<()> {
        let server_path = match self.chroot().checked(path) {
            Ok(path) => Some(path),
            Err(error) => return Pending::rejected(error),
        };
        let request = Request::RemoveWatches { path: server_path, kind };
        let on_reply = OnReply::Unwatch { kind, path: path.to_owned(), local };
        self.call(&request, Some(path), on_reply, body(|_| Ok(())))
    }

    /// A view that sets no watches, for code that reads both with and without them.
    pub fn reading(&self) -> Watching<'_> {
        Watching { client: self, watcher: None }
    }

    pub(crate) fn request_at<'a, T>(
        &self,
        path: &'a str,
        request: impl FnOnce(Option<Cow<'a, str>>) -> Request<'a>,
        read: impl FnOnce(&mut Reader<'_>) -> Result<T, Error> + Send + 'static,
    ) -> Pending<T> {
        match self.chroot().checked(path) {
            Ok(server_path) => self.request(&request(Some(server_path)), Some(path), read),
            Err(error) => Pending::rejected(error),
        }
    }
}

impl Watching<'_> {
    /// As [`Client::exists`].
    pub fn exists(&self, path: &str) -> Pending<Option<Stat>> {
        let request = |path| Request::Exists { path, watch: self.watches() };
        self.read(path, Watched::Exists, request, |reply| match reply {
            Err(error) if error.code() == ErrorCode::NoNode => Ok(None),
            reply => body(stat)(reply).map(Some),
        })
    }

    /// As [`Client::get`].
    pub fn get(&self, path: &str) -> Pending<(Data, Stat)> {
        let request = |path| Request::GetData { path, watch: self.watches() };
        self.read(path, Watched::Data, request, body(data_and_stat))
    }

    /// As [`Client::children`].
    pub fn children(&self, path: &str) -> Pending<Vec<String>> {
        let request = |path| Request::GetChildren { path, watch: self.watches() };
        self.read(path, Watched::Children, request, body(strings))
    }

    /// As [`Client::children2`].
    pub fn children2(&self, path: &str) -> Pending<(Vec<String>, Stat)> {
        let request = |path| Request::GetChildren2 { path, watch: self.watches() };
        let read = |r: &mut Reader<'_>| Ok((strings(r)?, Stat::decode(r)?));
        self.read(path, Watched::Children, request, body(read))
    }

    /// As [`Client::config`].
    pub fn config(&self) -> Pending<(Data, Stat)> {
        let request = Request::GetData { path: Some(CONFIG.into()), watch: self.watches() };
        let on_reply = self.on_reply(Watched::Data, CONFIG);
        self.client.call(&request, Some(CONFIG), on_reply, body(data_and_stat))
    }

    /// Watches a node, or its whole subtree, until [`Client::remove_watches`]. For servers since
    /// 3.6.
    ///
    /// Changes made while the client is disconnected are not reported: read again after each
    /// [`State::Connected`](crate::State::Connected).
    pub fn add_watch(&self, path: &str, mode: AddWatchMode) -> Pending<()> {
        let request = |path| Request::AddWatch { path, mode };
        self.read(path, Watched::Added(mode), request, body(|_| Ok(())))
    }

    pub(crate) fn watches(&self) -> bool {
        self.watcher.is_some()
    }

    fn on_reply(&self, what: Watched, path: &str) -> OnReply {
        match self.watcher {
            Some(watcher) => OnReply::Watch { what, path: path.to_owned(), watcher },
            None => OnReply::Nothing,
        }
    }

    pub(crate) fn read<'a, T>(
        &self,
        path: &'a str,
        what: Watched,
        request: impl FnOnce(Option<Cow<'a, str>>) -> Request<'a>,
        read: impl FnOnce(Result<Vec<u8>, Error>) -> Result<T, Error> + Send + 'static,
    ) -> Pending<T> {
        match self.client.chroot().checked(path) {
            Ok(server_path) => {
                let request = request(Some(server_path));
                self.client.call(&request, Some(path), self.on_reply(what, path), read)
            }
            Err(error) => Pending::rejected(error),
        }
    }
}

fn stat(r: &mut Reader<'_>) -> Result<Stat, Error> {
    Ok(Stat::decode(r)?)
}

fn data_and_stat(r: &mut Reader<'_>) -> Result<(Data, Stat), Error> {
    Ok((r.buffer()?.into(), Stat::decode(r)?))
}

pub(crate) fn strings(r: &mut Reader<'_>) -> Result<Vec<String>, Error> {
    let string = |r: &mut Reader<'_>| -> Result<String, proto::jute::Error> {
        Ok(r.string()?.unwrap_or_default().into_owned())
    };
    Ok(r.vector(string)?.unwrap_or_default())
}

fn boxed(text: Cow<'_, str>) -> Box<str> {
    text.into_owned().into_boxed_str()
}
