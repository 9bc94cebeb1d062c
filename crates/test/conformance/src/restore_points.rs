//! Random restore points against a model of the tree.
//!
//! A client writes to an ensemble through leader changes while a backup follows. The model is kept
//! from the client's requests alone. Each point is restored from the backup or from a member's
//! directory, and the result is compared with the model at that zxid.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::rc::Rc;

use proto::{Acl, AclList, EphemeralType, Id, OpCode, Zxid, path, perms};
use storage::snapshot::SnapshotReader;
use storage::vfs::OsVfs;
use testkit::client::Client;
use testkit::client::request::{self, Part};
use testkit::ensemble::EnsembleOptions;
use testkit::java::{ServerKind, ox_binary};
use testkit::process::free_port;

use crate::rng::Rng;

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

const TTL_MS: i64 = 86_400_000;
const LEADERS: usize = 3;
const NODES_MAX: usize = 150;

/// The size of a run.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    /// Decides the requests and the points.
    pub seed: u64,
    /// How many requests are sent.
    pub requests: usize,
    /// How many points are restored.
    pub points: usize,
    /// The member whose directory is the second source.
    pub third_member: ServerKind,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Node {
    pub(crate) data: Option<Vec<u8>>,
    acl: Vec<Acl>,
    owner: i64,
    /// Of data, ACL, and the number of children ever created.
    versions: [i32; 3],
    czxid: Zxid,
    mzxid: Zxid,
}

/// The nodes from `/m` on.
type Model = BTreeMap<String, Rc<Node>>;

enum Write {
    Create { path: String, is_sequential: bool, node: Node },
    Set(String, Option<Vec<u8>>),
    SetAcl(String, Vec<Acl>),
    Delete(String),
}

/// A process that is killed when it is dropped.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

/// Returns the first difference as an error.
///
/// # Errors
/// Also when a server or a command fails.
pub fn run(options: Options) -> Result<()> {
    let (folder, mut rng) = (tempfile::tempdir()?, Rng::new(options.seed));
    let ports = [free_port()?, free_port()?];
    let mut ensemble =
        EnsembleOptions::voters([ServerKind::Ox, ServerKind::Ox, options.third_member])
            .property("zookeeper.extendedTypesEnabled", true)
            .property("zookeeper.snapCount", options.requests / 10)
            .property("zookeeper.snapshot.compression.method", "gz")
            .property("znode.container.checkIntervalMs", i32::MAX)
            .property("zookeeper.admin.enableServer", true)
            .config("maxSessionTimeout", 60_000)
            .config("admin.serverAddress", "127.0.0.1")
            .config_of(1, "admin.serverPort", ports[0])
            .config_of(2, "admin.serverPort", ports[1])
            .config_of(3, "admin.serverPort", free_port()?)
            .start()?;
    let backup = folder.path().join("backup");
    let back_up = || -> Result<Command> {
        let mut command = Command::new(ox_binary()?);
        let admin = format!("127.0.0.1:{},127.0.0.1:{}", ports[0], ports[1]);
        command.args(["backup", "--auth", "ip", "--admin", &admin, "--to"]).arg(&backup);
        Ok(command)
    };
    succeed(&mut back_up()?)?;
    let mut history = BTreeMap::new();
    for _ in 0..LEADERS {
        let _follower = Running(back_up()?.arg("--follow").stderr(Stdio::null()).spawn()?);
        for session in 0..3 {
            let client = ensemble.client(session + 1)?;
            write(client, options.requests / LEADERS / 3, &mut rng, &mut history)?;
            ensemble.wait_until_equal()?;
        }
        let leader = ensemble.wait_for_leader()?;
        ensemble.kill(leader);
        ensemble.start(leader)?;
        ensemble.wait_until_all_serve()?;
    }
    succeed(&mut back_up()?)?;
    let zxids: Vec<Zxid> = history.keys().copied().collect();
    for point in 0..options.points {
        let source = if point % 2 == 0 { &backup } else { ensemble.data_dir(3) };
        let (zxid, target) = (rng.number(&zxids), tempfile::tempdir_in(&folder)?);
        let mut command = Command::new(ox_binary()?);
        command
            .args(["restore", "--keep-sessions", "--at", &zxid.to_string(), "--from"])
            .arg(source);
        succeed(command.arg("--data-dir").arg(target.path()))?;
        let (restored, expected) = (read(target.path())?, &history[&zxid]);
        let mut paths = restored.keys().chain(expected.keys());
        if let Some(path) = paths.find(|path| restored.get(*path) != expected.get(*path)) {
            let (source, found, wanted) =
                (source.display(), restored.get(path), expected.get(path));
            return Err(format!("{zxid} of {source}: {path} is {found:?}, not {wanted:?}").into());
        }
    }
    Ok(())
}

fn succeed(command: &mut Command) -> Result<()> {
    let output = command.output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    let is_clean = output.status.success() && !errors.contains("warning");
    if is_clean { Ok(()) } else { Err(format!("{command:?}: {errors}").into()) }
}

/// Sends random requests in one session, and records the model after each.
fn write(
    mut client: Client,
    count: usize,
    rng: &mut Rng,
    history: &mut BTreeMap<Zxid, Model>,
) -> Result<()> {
    let mut model = history.values().next_back().cloned().unwrap_or_default();
    let session = client.session_id().0;
    for _ in 0..count {
        let size = if rng.chance(200) { 2 + rng.below(3) } else { 1 };
        let mut writes: Vec<_> = (0..size).map(|_| draw(rng, &model, session)).collect();
        writes.retain(|write| size == 1 || !matches!(write, Write::SetAcl(..)));
        let parts: Vec<_> = writes.iter().map(encode).collect();
        let (reply, has_failed) = match &parts[..] {
            [] => continue,
            [(op, body)] => (client.ask(*op, body)?, false),
            _ => {
                let parts: Vec<_> =
                    parts.into_iter().map(|(op, body)| Part::new(op, body)).collect();
                let reply = client.ask(OpCode::Multi, &request::multi(&parts))?;
                let has_failed = reply.body.starts_with(&OpCode::Error.code().to_be_bytes());
                (reply, has_failed)
            }
        };
        if reply.header.err == 0 && !has_failed {
            writes.into_iter().for_each(|write| apply(&mut model, write, reply.header.zxid));
        }
        history.insert(reply.header.zxid, model.clone());
    }
    let closed = client.ask(OpCode::CloseSession, &[])?;
    model.retain(|_, node| node.owner != session);
    history.insert(closed.header.zxid, model);
    Ok(())
}

fn draw(rng: &mut Rng, model: &Model, session: i64) -> Write {
    let data = rng.chance(900).then(|| (0..rng.below(40)).map(|_| rng.next() as u8).collect());
    let mut acl = request::open_acl();
    let reader = Id::new("digest", &format!("user{}:digest", rng.below(8)));
    acl.extend(rng.chance(400).then_some(Acl { perms: perms::READ, id: reader }));
    let node = |owner| Node {
        data: data.clone(),
        acl: acl.clone(),
        owner,
        versions: [0; 3],
        czxid: Zxid::ZERO,
        mzxid: Zxid::ZERO,
    };
    let Some(existing) = model.keys().nth(rng.below(model.len())).cloned() else {
        return Write::Create { path: "/m".to_owned(), is_sequential: false, node: node(0) };
    };
    match rng.weighted(&[if model.len() < NODES_MAX { 5 } else { 0 }, 2, 1, 3]) {
        0 => {
            let ttl = EphemeralType::ttl_owner(TTL_MS).unwrap_or_default();
            let owner = rng.number(&[0, 0, 0, session, EphemeralType::CONTAINER_OWNER, ttl]);
            let (path, is_sequential) =
                (format!("{existing}/n{}", rng.below(4)), owner == 0 && rng.chance(300));
            Write::Create { path, is_sequential, node: node(owner) }
        }
        1 => Write::Set(existing, data),
        2 => Write::SetAcl(existing, acl),
        _ => Write::Delete(existing),
    }
}

fn encode(write: &Write) -> (OpCode, Vec<u8>) {
    match write {
        Write::Create { path, is_sequential, node } => {
            let (path, data, acl) = (Some(&**path), node.data.as_deref(), Some(&node.acl[..]));
            match node.owner {
                0 => (
                    OpCode::Create,
                    request::create(path, data, acl, 2 * i32::from(*is_sequential)),
                ),
                1.. => (OpCode::Create, request::create(path, data, acl, 1)),
                EphemeralType::CONTAINER_OWNER => {
                    (OpCode::CreateContainer, request::create(path, data, acl, 4))
                }
                _ => (OpCode::CreateTtl, request::create_ttl(path, data, acl, 5, TTL_MS)),
            }
        }
        Write::Set(path, data) => {
            (OpCode::SetData, request::set_data(Some(path), data.as_deref(), -1))
        }
        Write::SetAcl(path, acl) => (OpCode::SetAcl, request::set_acl(Some(path), Some(acl), -1)),
        Write::Delete(path) => (OpCode::Delete, request::path_version(Some(path), -1)),
    }
}

fn apply(model: &mut Model, write: Write, zxid: Zxid) {
    match write {
        Write::Create { mut path, is_sequential, node } => {
            let parent = model.get_mut(path::parent(&path).unwrap_or_default());
            if let Some(parent) = parent.map(Rc::make_mut) {
                path.extend(is_sequential.then(|| format!("{:010}", parent.versions[2])));
                parent.versions[2] += 1;
            }
            model.insert(path, Rc::new(Node { czxid: zxid, mzxid: zxid, ..node }));
        }
        Write::Set(path, data) => {
            if let Some(node) = model.get_mut(&path).map(Rc::make_mut) {
                (node.data, node.mzxid, node.versions[0]) = (data, zxid, node.versions[0] + 1);
            }
        }
        Write::SetAcl(path, acl) => {
            if let Some(node) = model.get_mut(&path).map(Rc::make_mut) {
                (node.acl, node.versions[1]) = (acl, node.versions[1] + 1);
            }
        }
        Write::Delete(path) => drop(model.remove(&path)),
    }
}

pub(crate) fn read(data_dir: &Path) -> Result<Model> {
    let snapshot = storage::snapshots(&OsVfs, &data_dir.join("version-2"))?.pop();
    let snapshot = snapshot.ok_or("the restored directory has no snapshot")?;
    let mut reader = SnapshotReader::open(&OsVfs, &snapshot.path)?;
    let acls: BTreeMap<_, _> =
        reader.acls().iter().cloned().chain([(-1, AclList::open())]).collect();
    let mut model = Model::new();
    while let Some(node) = reader.next_node()? {
        let stat = node.stat;
        let found = Node {
            data: node.data.bytes().map(<[u8]>::to_vec),
            acl: acls.get(&node.acl_key).ok_or("an ACL is missing")?.entries().to_vec(),
            owner: stat.ephemeral_owner,
            versions: [stat.version, stat.aversion, stat.cversion],
            czxid: stat.czxid,
            mzxid: stat.mzxid,
        };
        model.extend(node.path.starts_with("/m").then(|| (node.path.into_owned(), Rc::new(found))));
    }
    reader.finish()?;
    Ok(model)
}
