//! Replaces the tree of a running standalone server, for the admin command `restore`.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use peer::{Peer, Restored};
use proto::{SessionId, Zxid};
use storage::snapshot::{SnapshotReader, SnapshotTail, SnapshotWriter};
use storage::vfs::OsVfs;
use tracing::info;
use tree::{DataTree, Loader, Watches};

use super::core::CoreHandle;
use super::history_id;
use super::recovery::standalone_peer;
use crate::observe::metrics::Basic;
use crate::observe::snapshot_status::SnapshotFile;
use crate::settings;
use crate::shared::Shared;
use crate::status::State;

/// How long a restore waits for outstanding requests.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Why the tree was not replaced.
#[derive(Debug, thiserror::Error)]
pub enum RestoreError {
    #[error("the server is being stopped")]
    Stopping,
    #[error("timed out waiting for outstanding requests; nothing was changed")]
    Busy,
    #[error(
        "the uploaded snapshot does not record its last zxid: it was taken with \
         serializeLastProcessedZxid.enabled=false"
    )]
    NoLastZxid,
    #[error("{}: {error}", .dir.display())]
    HistoryId { dir: PathBuf, error: io::Error },
    #[error(transparent)]
    Storage(#[from] storage::Error),
    #[error(transparent)]
    Tree(#[from] tree::LoadError),
    #[error(transparent)]
    Random(#[from] getrandom::Error),
    #[error(transparent)]
    Thread(io::Error),
}

/// The decoded content of an uploaded snapshot.
struct Uploaded {
    tree: DataTree,
    sessions: Vec<(SessionId, i32)>,
    zxid: Zxid,
}

/// Replaces the tree of a standalone server with an uploaded snapshot.
///
/// To clients this is one more change: it takes the next zxid, and the tree is on disk under that
/// zxid before it is served. Clients whose session is in the snapshot can resume it.
pub(crate) struct Restore<'a> {
    pub(crate) shared: &'a Shared,
    pub(crate) core: &'a CoreHandle,
    pub(crate) snap_dir: &'a Path,
    pub(crate) io_threads: u16,
}

impl Restore<'_> {
    /// Returns the snapshot's last zxid. `disconnect_clients` returns when all are disconnected.
    ///
    /// # Errors
    /// The reason; the old tree is still served.
    pub(crate) fn run(
        &self,
        stream: Box<dyn Read + Send>,
        disconnect_clients: impl FnOnce(),
    ) -> Result<Zxid, RestoreError> {
        let started = Instant::now();
        let shared = self.shared;
        let seed = getrandom::u64()?;
        let uploaded = read(shared, stream, seed)?;
        let zxid = uploaded.zxid;
        let nodes = uploaded.tree.node_count();
        shared.status.set_state(State::Starting);
        disconnect_clients();
        let replaced = self.replace_when_idle(uploaded, seed);
        shared.status.set_state(State::Serving);
        let now_at = replaced?;
        let took_ms = started.elapsed().as_millis() as i64;
        shared.metrics.basic(Basic::RestoreTime).add(took_ms);
        info!("Restored {nodes} nodes from a snapshot at {zxid} as {now_at} in {took_ms} ms");
        Ok(zxid)
    }

    /// Replaces the tree once no request or snapshot is under way. Returns the zxid of the change.
    fn replace_when_idle(&self, mut uploaded: Uploaded, seed: u64) -> Result<Zxid, RestoreError> {
        let end = Instant::now() + DRAIN_TIMEOUT;
        while Instant::now() < end {
            if self.shared.status.is_stopping() {
                return Err(RestoreError::Stopping);
            }
            let replaced = self.core.try_with_peer(|peer| {
                let is_idle = peer.outstanding() == 0 && !self.shared.snapshots.is_running();
                is_idle.then(|| self.replace(peer, &mut uploaded, seed))
            });
            match replaced.flatten() {
                Some(result) => return result,
                None => thread::sleep(POLL_INTERVAL),
            }
        }
        Err(RestoreError::Busy)
    }

    fn replace(
        &self,
        peer: &mut Peer,
        uploaded: &mut Uploaded,
        seed: u64,
    ) -> Result<Zxid, RestoreError> {
        let shared = self.shared;
        let zxid = peer.last_proposed().next();
        let dir = self.snap_dir;
        history_id::remove(dir)
            .map_err(|error| RestoreError::HistoryId { dir: dir.to_owned(), error })?;
        uploaded.tree.set_last_processed(zxid);
        let written = write(shared, self.snap_dir, uploaded)?;
        shared.snapshots.begin();
        shared.snapshots.end(Ok(Some(written)));
        let sessions = std::mem::take(&mut uploaded.sessions);
        let restored = Restored { sessions, last_zxid: zxid, ..Restored::default() };
        *peer = standalone_peer(shared, self.io_threads, restored, seed);
        shared.swap_tree(&mut uploaded.tree);
        *shared.watches() = Watches::with_seed(seed);
        // Feeds and backups must not wait for the next request to learn of it.
        shared.history.publish(peer.commit_state(&shared.tree()), std::iter::empty());
        Ok(zxid)
    }
}

fn read(
    shared: &Shared,
    stream: Box<dyn Read + Send>,
    seed: u64,
) -> Result<Uploaded, RestoreError> {
    let name = Path::new("the uploaded snapshot");
    let mut reader = SnapshotReader::from_stream(stream, name)?;
    let mut loader = Loader::new(settings::tree(&shared.config, seed), reader.acls());
    let sessions = reader.sessions().to_vec();
    while let Some(node) = reader.next_node()? {
        let path = if node.path == "/" { "" } else { &*node.path };
        loader.node(path, node.data, node.acl_key, node.stat)?;
    }
    let tail = reader.finish()?;
    let zxid = tail.last_zxid.ok_or(RestoreError::NoLastZxid)?;
    let tree = loader.finish(zxid, None)?;
    Ok(Uploaded { tree, sessions, zxid })
}

/// Writes the tree as a snapshot, so that it survives a restart.
fn write(shared: &Shared, dir: &Path, uploaded: &Uploaded) -> Result<SnapshotFile, storage::Error> {
    let plan = uploaded.tree.begin_snapshot();
    let options = settings::snapshot(&shared.config);
    let vfs = Arc::new(OsVfs);
    let mut writer =
        SnapshotWriter::create(vfs, dir, plan.zxid, options, &uploaded.sessions, &plan.acls)?;
    uploaded.tree.walk_whole_snapshot(&plan, |node| {
        writer.node(node.path, node.data.bytes(), node.acl_key, &node.stat)
    })?;
    let file = writer.finish(&SnapshotTail {
        digest: shared.config.tree.digest.then_some(plan.digest),
        last_zxid: Some(plan.zxid),
    })?;
    Ok(SnapshotFile { zxid: file.zxid, path: file.path, at_ms: file.modified_ms })
}
