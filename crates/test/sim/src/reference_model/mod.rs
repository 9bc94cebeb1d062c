//! A reference model of request processing, computed from the tree alone.
//!
//! The leader decides earlier, while the preceding requests are still outstanding; its result must
//! be the same.

mod clickhouse;

use std::collections::BTreeMap;

use proto::path::parent;
use proto::{
    Acl, AclList, CreateKind, CreateMode, CreateRequest, CreateTxn, Data, EphemeralType, ErrorCode,
    Id, MultiRequest, Request, SessionId, Stat, SubRequest, Txn, Zxid, guard, perms,
};
use tree::DataTree;

pub(crate) use self::clickhouse::clickhouse_reply;
use crate::drive::EPHEMERAL;

/// The transaction for `request`, if the session may write.
pub(crate) fn decide(
    tree: &DataTree,
    (session, ids): (SessionId, &[Id]),
    request: &Request<'_>,
) -> Txn {
    let mut draft = Draft { tree, changed: BTreeMap::new(), session, ids };
    let result = match request {
        Request::Create(create) => draft.create(create),
        Request::Delete { path, version } => draft.delete(text(path), *version),
        Request::SetData { path, data, version } => {
            draft.set_data(text(path), Data::from(*data), *version)
        }
        Request::SetAcl { path, acl, version } => draft.set_acl(text(path), acl.as_ref(), *version),
        Request::Multi(multi) => Ok(draft.multi(multi)),
        Request::ClickHouse(operation) => draft.clickhouse_alone(operation),
        Request::CloseSession => {
            let paths = tree.ephemerals(session).map(Into::into).collect();
            Ok(Txn::CloseSession { paths: Some(paths) })
        }
        other => unreachable!("no client here asks for {other:?}"),
    };
    result.unwrap_or_else(|code| Txn::Error { code: code.code() })
}

/// The tree with what the parts of one request have changed.
struct Draft<'a> {
    tree: &'a DataTree,
    changed: BTreeMap<String, Option<Node>>,
    session: SessionId,
    ids: &'a [Id],
}

#[derive(Clone)]
struct Node {
    /// `None` if this request has written the node.
    mzxid: Option<Zxid>,
    version: i32,
    cversion: i32,
    aversion: i32,
    children: usize,
    owner: i64,
    acl: AclList,
}

impl Draft<'_> {
    fn find(&self, path: &str) -> Result<Node, ErrorCode> {
        if let Some(changed) = self.changed.get(path) {
            return changed.clone().ok_or(ErrorCode::NoNode);
        }
        let node = self.tree.node(self.tree.find(path).ok_or(ErrorCode::NoNode)?);
        let stat = node.persisted();
        Ok(Node {
            mzxid: Some(stat.mzxid),
            version: stat.version,
            cversion: stat.cversion,
            aversion: stat.aversion,
            children: node.child_count(),
            owner: stat.ephemeral_owner,
            acl: node.acl().clone(),
        })
    }

    fn may(&self, node: &Node, wanted: i32) -> Result<(), ErrorCode> {
        let is_me = |id: &Id| *id == Id::new("world", "anyone") || self.ids.contains(id);
        let grants = |acl: &Acl| acl.perms & wanted != 0 && is_me(&acl.id);
        node.acl.entries().iter().any(grants).then_some(()).ok_or(ErrorCode::NoAuth)
    }

    fn put(&mut self, path: &str, node: Option<Node>) {
        self.changed.insert(path.to_owned(), node);
    }

    fn create(&mut self, create: &CreateRequest<'_>) -> Result<Txn, ErrorCode> {
        let mode = CreateMode::from_flags(create.flags).ok_or(ErrorCode::BadArguments)?;
        let above = above(text(&create.path));
        let mut parent = self.find(above)?;
        self.may(&parent, perms::CREATE)?;
        let mut path = text(&create.path).to_owned();
        if mode.is_sequential() {
            path += &format!("{:010}", parent.cversion);
        }
        if self.find(&path).is_ok() {
            return Err(ErrorCode::NodeExists);
        }
        if EPHEMERAL.classify(parent.owner) == Ok(EphemeralType::Session) {
            return Err(ErrorCode::NoChildrenForEphemerals);
        }
        let ephemeral = mode.is_ephemeral();
        let (kind, owner) = match create.op {
            proto::OpCode::CreateContainer => {
                (CreateKind::Container, EphemeralType::CONTAINER_OWNER)
            }
            proto::OpCode::CreateTtl => {
                let ttl_ms = create.ttl_ms;
                (CreateKind::Ttl { ttl_ms }, EphemeralType::ttl_owner(ttl_ms).unwrap_or_default())
            }
            op => {
                let owner = if ephemeral { self.session.0 } else { 0 };
                let kind = match op {
                    proto::OpCode::Create2 => CreateKind::Create2 { ephemeral },
                    _ => CreateKind::Create { ephemeral },
                };
                (kind, owner)
            }
        };
        let acl = create.acl.clone().ok_or(ErrorCode::InvalidAcl)?;
        let node = Node {
            mzxid: None,
            version: 0,
            cversion: 0,
            aversion: 0,
            children: 0,
            owner,
            acl: acl.clone(),
        };
        self.put(&path, Some(node));
        parent.children += 1;
        parent.cversion += 1;
        let parent_cversion = parent.cversion;
        self.put(above, Some(parent));
        let data = Data::from(create.data);
        Ok(Txn::Create(CreateTxn { kind, path: path.into(), data, acl, parent_cversion }))
    }

    fn delete(&mut self, path: &str, version: i32) -> Result<Txn, ErrorCode> {
        let above = above(path);
        let mut parent = self.find(above)?;
        self.may(&parent, perms::DELETE)?;
        let node = self.find(path)?;
        next(node.version, version)?;
        if node.children > 0 {
            return Err(ErrorCode::NotEmpty);
        }
        self.put(path, None);
        parent.children -= 1;
        self.put(above, Some(parent));
        Ok(Txn::Delete { path: path.into() })
    }

    fn set_data(&mut self, path: &str, data: Data, version: i32) -> Result<Txn, ErrorCode> {
        let mut node = self.find(path)?;
        self.may(&node, perms::WRITE)?;
        let version = next(node.version, version)?;
        (node.mzxid, node.version) = (None, version);
        self.put(path, Some(node));
        Ok(Txn::SetData { path: path.into(), data, version })
    }

    fn set_acl(
        &mut self,
        path: &str,
        acl: Option<&AclList>,
        version: i32,
    ) -> Result<Txn, ErrorCode> {
        let mut node = self.find(path)?;
        self.may(&node, perms::ADMIN)?;
        let version = next(node.aversion, version)?;
        let acl = acl.cloned().ok_or(ErrorCode::InvalidAcl)?;
        (node.aversion, node.acl) = (version, acl.clone());
        self.put(path, Some(node));
        Ok(Txn::SetAcl { path: path.into(), acl, version })
    }

    fn check(&self, path: &str, version: i32) -> Result<Txn, ErrorCode> {
        let node = self.find(path)?;
        self.may(&node, perms::READ)?;
        let guard = node.mzxid.map(|mzxid| {
            let (aversion, cversion) = (node.aversion, 2 * node.cversion);
            guard::of_whole(&Stat { mzxid, aversion, cversion, ..Stat::default() })
        });
        if guard == Some(version) {
            self.may(&self.find(above(path))?, perms::DELETE)?;
        } else {
            next(node.version, version)?;
        }
        Ok(Txn::Check { path: path.into(), version: node.version + 1 })
    }

    /// The parts up to the first that fails, and an error for each one after it.
    fn multi(&mut self, multi: &MultiRequest<'_>) -> Txn {
        let mut txns = Vec::new();
        for (at, part) in multi.parts.iter().enumerate() {
            match self.part(part) {
                Ok(made) => txns.extend(made),
                Err(code) => {
                    if multi.uses_clickhouse() {
                        txns = vec![clickhouse::no_change(); at];
                    }
                    txns.push(Txn::Error { code: code.code() });
                    let code = ErrorCode::RuntimeInconsistency.code();
                    txns.resize(multi.parts.len(), Txn::Error { code });
                    break;
                }
            }
        }
        Txn::Multi(txns)
    }

    fn part(&mut self, part: &SubRequest<'_>) -> Result<Vec<Txn>, ErrorCode> {
        Ok(vec![match part {
            SubRequest::Create(create) => self.create(create)?,
            SubRequest::Delete { path, version } => self.delete(text(path), *version)?,
            SubRequest::SetData { path, data, version } => {
                self.set_data(text(path), Data::from(*data), *version)?
            }
            SubRequest::Check { version: guard::PROBE, .. } => clickhouse::no_change(),
            SubRequest::Check { path, version } => self.check(text(path), *version)?,
            SubRequest::ClickHouse(operation) => return self.clickhouse(operation),
            other => unreachable!("no client here asks for {other:?}"),
        }])
    }
}

fn text<'a>(path: &'a Option<std::borrow::Cow<'_, str>>) -> &'a str {
    path.as_deref().expect("clients here name a path")
}

/// The path above; that of a top node is `/`.
fn above(path: &str) -> &str {
    match parent(path) {
        Some("") | None => "/",
        Some(above) => above,
    }
}

fn next(current: i32, expected: i32) -> Result<i32, ErrorCode> {
    if expected == -1 || expected == current { Ok(current + 1) } else { Err(ErrorCode::BadVersion) }
}
