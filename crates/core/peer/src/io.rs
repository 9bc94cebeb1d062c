//! The inputs and outputs of a peer.

use std::sync::Arc;

use membership::View;
use proto::{EventKind, Id, OpCode, ServerId, SessionId, TxnRecord, Zxid};
use tree::WatcherId;
use zab::disk::SnapshotOrigin;
use zab::history::Snapshot;
use zab::integrity::{EnsembleId, RepairReason};
use zab::leader::{self, Item, LearnerId};
use zab::wire::ProposedTxn;
use zab::wire::{FromLearner, Notification};
use zab::{Epoch, ServerState, Timeline, learner, member};

use crate::{EventCursor, LogBatch, Splice, take_with_capacity};

/// The two clocks, read once by the driver for each batch of inputs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Now {
    /// A monotonic clock, ms. Session timeouts use it.
    pub monotonic_ms: i64,
    /// The wall clock, ms since 1970. It only stamps transactions.
    pub wall_ms: i64,
}

/// A client connection: the I/O thread that owns it and a number that is never used again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct ConnId(pub u64);

impl ConnId {
    /// The `count`-th connection of I/O thread `io`.
    pub fn new(io: u16, count: u64) -> Self {
        ConnId(u64::from(io) << 48 | (count & 0xffff_ffff_ffff))
    }

    /// The I/O thread that owns the connection.
    pub fn io(self) -> u16 {
        (self.0 >> 48) as u16
    }

    /// The connection's name in the watch tables.
    pub fn watcher(self) -> WatcherId {
        WatcherId(self.0)
    }
}

/// The inputs of a peer.
#[derive(Debug)]
pub enum Input {
    /// A client wants a session.
    Connect(Connect),
    /// An I/O thread forwards requests.
    Requests(RequestBatch),
    /// Reads wait at an I/O thread; see [`crate::BarrierQueue`].
    ReadBarrier {
        /// The number of the I/O thread.
        io: u16,
        /// Comes back in [`IoItem::ReadBarrier`].
        number: u64,
    },
    /// A connection is gone.
    Closed {
        /// The connection.
        conn: ConnId,
        /// When it last sent something, on the monotonic clock.
        last_seen_ms: i64,
    },
    /// The answer to [`IoItem::ReportActivity`].
    Activity {
        /// The connection asked about.
        conn: ConnId,
        /// When it last sent something, on the monotonic clock.
        last_seen_ms: i64,
    },
    /// Everything appended up to here survives a power loss.
    LogDurable {
        /// The last durable zxid.
        upto: Zxid,
    },
    /// The snapshot begun by [`Output::Snapshot`] is finished or given up.
    SnapshotEnded,
    /// A snapshot is on the disk whole.
    SnapshotWritten {
        /// The last zxid in the snapshot.
        zxid: Zxid,
        /// Its size.
        bytes: u64,
        /// The digest of its nodes.
        digest: i64,
    },
    /// An operator changes the server list.
    Reconfigure(Box<crate::Reconfigure>),
    /// An operator ends a session. Without a leader nothing happens.
    CloseSession(SessionId),
    /// A snapshot is requested now.
    SnapshotWanted,
    /// The answer to [`IoItem::ReportActive`].
    Active {
        /// The connections that have sent something since the last time.
        conns: Vec<ConnId>,
    },
    /// Votes, links, packets, and completed disk commands. Not
    /// [`member::Input::Drained`], which the peer makes of [`Input::Drained`].
    Member(member::Input),
    /// [`Output::Drain`] is done. A member of an ensemble starts with this input.
    Drained,
    /// The tree was replaced by what is on the disk, see [`StorageCommand`].
    Reloaded(Box<Restored>),
    /// Logs were purged.
    Purged {
        /// The oldest entry that is left.
        first: Zxid,
    },
    /// Entries for a learner are missing in the logs, or damaged.
    LogUnreadable {
        /// The position before the first entry that the learner was to get.
        after: Zxid,
    },
    /// The snapshot for a learner is missing, or damaged.
    SnapshotUnreadable {
        /// The zxid of that snapshot.
        zxid: Zxid,
    },
    /// The disk has stopped delivering the files that a learner is being sent.
    FilesHang {
        /// The learner.
        learner: LearnerId,
        /// The zxid of the snapshot, or the position before the first entry.
        from: Zxid,
    },
    /// The nodes of an [`Item::Tree`] did not have the digest of their tree.
    SentTreeIsWrong,
    /// [`crate::Peer::poll_timeout`] has passed.
    Timeout,
}

/// A well-formed connect request.
#[derive(Debug, Clone)]
pub struct Connect {
    /// The connection.
    pub conn: ConnId,
    /// The session to resume, 0 for a new one.
    pub session: SessionId,
    /// Its password.
    pub password: Option<Box<[u8]>>,
    /// The timeout asked for, ms.
    pub timeout_ms: i32,
    /// The highest zxid the client has seen.
    pub last_zxid_seen: Zxid,
    /// Whether the answer carries the read-only octet.
    pub with_read_only: bool,
    /// Whether the client accepts a read-only server.
    pub accepts_read_only: bool,
    /// When the frame arrived, µs on the driver's monotonic clock.
    pub received_us: i64,
}

/// Requests of one I/O thread, in the order of arrival, with their bodies in one buffer.
#[derive(Debug, Default)]
pub struct RequestBatch {
    /// The bodies, one after the other.
    pub bytes: Vec<u8>,
    /// The requests.
    pub items: Vec<Forwarded>,
}

/// A request that the core has to order.
#[derive(Debug, Clone)]
pub struct Forwarded {
    /// The connection it came over.
    pub conn: ConnId,
    /// The connection's session.
    pub session: SessionId,
    /// The client's xid.
    pub xid: i32,
    /// The operation.
    pub op: OpCode,
    /// The connection's identities when it arrived.
    pub ids: Arc<[Id]>,
    /// See [`crate::read::Client::has_read_features`].
    pub has_read_features: bool,
    /// When it arrived, µs on the driver's monotonic clock.
    pub received_us: i64,
    /// Its body in [`RequestBatch::bytes`].
    pub body: std::ops::Range<usize>,
}

impl RequestBatch {
    /// Adds a request whose body is `body`; `request.body` is set here.
    pub fn push(&mut self, mut request: Forwarded, body: &[u8]) {
        request.body = self.bytes.len()..self.bytes.len() + body.len();
        self.bytes.extend_from_slice(body);
        self.items.push(request);
    }

    /// Takes the batch and leaves an empty one with preallocated capacity.
    pub fn take(&mut self) -> Self {
        RequestBatch {
            bytes: take_with_capacity(&mut self.bytes),
            items: take_with_capacity(&mut self.items),
        }
    }
}

/// The outputs of a peer.
#[derive(Debug)]
pub enum Output {
    /// Write these records to the log, in order after all earlier ones, sync, and report
    /// [`Input::LogDurable`].
    Append(LogBatch),
    /// Replies, events and commands for an I/O thread, to be processed in order.
    ToIo {
        /// The number of the I/O thread.
        io: u16,
        /// The batch.
        batch: IoBatch,
    },
    /// Write a snapshot from the tree's point-in-time view, then report
    /// [`Input::SnapshotEnded`]. The log starts a new file.
    Snapshot(Snapshot),
    /// Send a vote; only the newest for each server matters.
    Notify {
        /// The recipient.
        to: ServerId,
        /// The notification.
        notification: Notification,
    },
    /// Connect to those voters that there is no election connection to.
    Reconnect,
    /// This server was cut off: replace its election connections.
    RenewElectionLinks,
    /// See [`zab::member::Output::Confirm`].
    Confirm(ServerId),
    /// This server was elected: listen for learners.
    Lead,
    /// Connect to the leader.
    Follow {
        /// The leader.
        leader: ServerId,
        /// How long to wait before connecting, because earlier attempts have failed.
        backoff_ms: i64,
    },
    /// This follower serves: listen for observers, which it is a leader to. Until
    /// [`Output::Drain`].
    ListenForObservers,
    /// Send something to a learner.
    ToLearner(LearnerId, Item),
    /// Close a learner's connection.
    CloseLearner(LearnerId, leader::Closed),
    /// Send something to the leader.
    ToLeader(FromLearner),
    /// A disk command, in order with [`Output::Append`].
    Disk(StorageCommand),
    /// Write this view to the configuration files, in order with [`Output::Append`].
    PersistView(View),
    /// A membership change was committed or proposed: connect to the members in the view, and
    /// listen on its addresses.
    Reconfigured(View),
    /// Record how far the log is durable, in order with [`Output::Append`]. There is no completion
    /// event.
    Checkpoint {
        /// What is known as committed.
        committed: Zxid,
    },
    /// Clients may connect now. While it is looking for a leader, a server answers reads only.
    Serve(ServerState),
    /// There is no leader: accept no new clients until [`Output::Serve`]. The others stay connected.
    RefuseNewClients,
    /// Close all client connections without waiting for answers, and accept no new ones.
    CloseClients,
    /// The role is over: close its links, finish what was handed to the disk, drop a snapshot that
    /// was not installed, and answer with [`Input::Drained`].
    Drain,
    /// An event for the log and the metrics.
    Notice(Notice),
}

/// What a member's disk has to do besides appending. Each is answered with its
/// [`zab::disk::Durable`] in [`Input::Member`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StorageCommand {
    /// Write the `acceptedEpoch` file.
    AcceptedEpoch(Epoch),
    /// See [`zab::disk::DiskCommand::Trial`].
    Trial,
    /// Write the `currentEpoch` file.
    CurrentEpoch(Epoch),
    /// Persist the ensemble id.
    EnsembleId(Option<EnsembleId>),
    /// Persist that the history is untrusted.
    BeginRepair(RepairReason),
    /// Persist that the tree no longer counts as a copy.
    ConfirmCopy,
    /// Persist that restored data has met a voter with other data.
    MarkOpposed,
    /// Persist whether the tree is in a dispute that no quorum has decided.
    Dispute(Option<Zxid>),
    /// Truncate the log after `to`; zero empties the disk.
    Truncate {
        /// The last zxid to keep.
        to: Zxid,
        /// The tree has transactions after `to`: reload it and report [`Input::Reloaded`] first.
        reload: bool,
    },
    /// Install the received snapshot and the entries appended since. Then reload the tree up to
    /// `committed`, and report [`Input::Reloaded`] first.
    Install {
        /// The last zxid in the snapshot.
        zxid: Zxid,
        /// The last log entry after the snapshot.
        upto: Zxid,
        /// The last committed zxid among them.
        committed: Zxid,
        /// Where the snapshot comes from.
        origin: SnapshotOrigin,
    },
}

impl StorageCommand {
    /// Whether it ends with [`Input::Reloaded`]. The peer has no use for the old tree until then.
    pub fn replaces_tree(self) -> bool {
        match self {
            StorageCommand::Truncate { reload, .. } => reload,
            StorageCommand::Install { .. } => true,
            StorageCommand::AcceptedEpoch(_)
            | StorageCommand::Trial
            | StorageCommand::CurrentEpoch(_)
            | StorageCommand::EnsembleId(_)
            | StorageCommand::ConfirmCopy
            | StorageCommand::MarkOpposed
            | StorageCommand::Dispute(_)
            | StorageCommand::BeginRepair(_) => false,
        }
    }
}

/// What was found on the disk, besides the tree.
#[derive(Debug, Clone, Default)]
pub struct Restored {
    /// The sessions that are open, with their timeouts in ms.
    pub sessions: Vec<(SessionId, i32)>,
    /// The last transaction in the tree.
    pub last_zxid: Zxid,
    /// Transactions of the log that are not in the tree, because they are not known to be
    /// committed.
    pub undecided: Vec<TxnRecord>,
    /// Set if the log goes on after the recorded commit.
    pub committed_version: Option<CommittedVersion>,
    /// What the log can replay. A standalone server needs none.
    pub timeline: Option<Timeline>,
    /// Whether the snapshot does not have its own digest, and the log has not put that right.
    pub contradicts_snapshot: bool,
}

/// What a learner can be sent in place of a tree that no quorum has confirmed, and of the files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommittedVersion {
    /// The tree as of the recorded commit.
    pub snapshot: Snapshot,
    /// The rest of the log. A search for it in a long file could take longer than a learner waits.
    pub later: Vec<ProposedTxn>,
}

impl CommittedVersion {
    /// The version is dropped once more of the log than this follows it, because all of that stays in
    /// memory. A crash leaves about half a second of writes after the recorded commit.
    pub const LATER_MAX_BYTES: usize = 64 << 20;
}

/// What operators may want to know.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    /// After a transaction, the tree's digest differs from the leader's (`DataTree.compareDigest`).
    DigestMismatch {
        /// The transaction.
        zxid: Zxid,
        /// How many mismatches this tree has had.
        count: u64,
    },
    /// A session was inactive for its timeout and is being closed.
    SessionExpired {
        /// The session.
        session: SessionId,
        /// Its timeout.
        timeout_ms: i32,
    },
    /// A write passes a quota; if the limit is hard, it was refused.
    QuotaExceeded {
        /// The path with the quota.
        prefix: String,
        /// `count` or `bytes`.
        what: &'static str,
        /// The usage including the write.
        current: i64,
        /// The limit.
        limit: i64,
        /// Whether the limit is hard.
        is_hard: bool,
    },
    /// A write was refused because it would exceed the memory limit.
    MemoryLimitReached {
        /// The usage before the write.
        used_bytes: usize,
        /// The limit.
        limit_bytes: usize,
        /// Whether it is the first since [`Notice::MemoryAvailable`].
        is_first: bool,
    },
    /// The usage is well below the memory limit again.
    MemoryAvailable {
        /// The usage.
        used_bytes: usize,
        /// The limit.
        limit_bytes: usize,
    },
    /// For each change that has triggered watches, their number.
    WatchesTriggered(Vec<(EventKind, usize)>),
    /// A read barrier is complete.
    ReadBarrier {
        /// The time from its beginning until the tree had caught up.
        took_ms: i64,
        /// Whether it took a transaction, because the leader knows no barriers.
        is_txn: bool,
    },
    /// A transaction has changed the number of TTL nodes by this much.
    TtlNodes(i64),
    /// The node of users and roles has changed, and cannot be used.
    AccessNodeUnusable(crate::auth::UnusableNode),
    /// Access control was not enabled, because these members are absent or do not have it.
    AccessControlUnsupported {
        /// Their ids.
        servers: Vec<ServerId>,
    },
    /// A container or TTL node is to be deleted.
    ContainerSwept {
        /// Its path.
        path: String,
    },
    /// The leader stopped leading.
    LeadingEnded(leader::Ended),
    /// The learner stopped following.
    FollowingEnded(learner::Ended),
    /// The leader is established.
    Established {
        /// Its epoch.
        epoch: Epoch,
        /// What this server does in it.
        state: ServerState,
        /// The leader.
        leader: ServerId,
    },
    /// An event about damaged, empty, diverged or sick servers.
    Member(member::Notice),
    /// The oracle of two voters lets this leader decide without the other, or that is over.
    DecidesAlone(bool),
    /// The leader sent a transaction that cannot be read; the connection is given up.
    UnreadableTxn {
        /// Its zxid.
        zxid: Zxid,
        /// What is wrong with it.
        reason: String,
    },
    /// A new configuration of the ensemble is ignored because dynamic reconfiguration is disabled
    /// here.
    ConfigurationIgnored {
        /// The change.
        zxid: Zxid,
    },
    /// Clients have stayed connected through a change of leader.
    ConnectionsKept {
        /// The number of connections.
        count: usize,
        /// Whether the old leader had handed over.
        is_transfer: bool,
    },
    /// Clients were disconnected in a change of leader.
    ConnectionsNotKept {
        /// The number of connections.
        count: usize,
        /// The reason for closing.
        reason: crate::NotKept,
    },
    /// A client named a session that is gone, or gave a wrong password.
    SessionRefused {
        /// The connection.
        conn: ConnId,
        /// The session it named.
        session: SessionId,
    },
}

/// What goes to the connections of one I/O thread.
#[derive(Debug, Default)]
pub struct IoBatch {
    /// Whole frames, one after the other.
    pub bytes: Vec<u8>,
    /// What to do, in order.
    pub items: Vec<IoItem>,
}

impl IoBatch {
    /// Takes the batch and leaves an empty one with preallocated capacity.
    pub(crate) fn take(&mut self) -> Self {
        IoBatch {
            bytes: take_with_capacity(&mut self.bytes),
            items: take_with_capacity(&mut self.items),
        }
    }
}

/// A reply, event or command for a connection.
#[derive(Debug)]
pub enum IoItem {
    /// A reply: the next `len` bytes of [`IoBatch::bytes`] are its frame.
    Reply {
        /// The connection.
        conn: ConnId,
        /// Length of the frame; 0 when the connection is closed instead of an answer.
        len: usize,
        /// The large parts of the frame, which `len` leaves out.
        splices: Vec<Splice>,
        /// What a write of ClickHouse's dialect has done; `None` for other requests.
        effects: Option<Box<crate::Effects>>,
        /// The request's operation.
        op: OpCode,
        /// The request's number.
        xid: i32,
        /// The zxid in the header.
        zxid: Zxid,
        /// When the request arrived, as given in.
        received_us: i64,
        /// Whether the connection is to be closed once the frame is sent.
        close: bool,
    },
    /// The connection's session has requests of an earlier connection in the core: call
    /// [`crate::Fence::follow_earlier_requests`]. It precedes [`IoItem::Session`].
    FollowEarlierRequests {
        /// The connection.
        conn: ConnId,
    },
    /// The handshake's answer: the next `len` bytes are its frame.
    Session {
        /// The connection.
        conn: ConnId,
        /// Length of the frame.
        len: usize,
        /// The session; `None` when it was refused: close once the frame is sent.
        session: Option<SessionId>,
        /// The negotiated timeout, ms.
        timeout_ms: i32,
        /// When the handshake arrived, as given in.
        received_us: i64,
    },
    /// Watches fired.
    Events {
        /// The connection.
        conn: ConnId,
        /// Its events.
        events: EventCursor,
    },
    /// Close the connection.
    Close {
        /// The connection.
        conn: ConnId,
        /// The reason for closing.
        reason: CloseReason,
    },
    /// Report with [`Input::Activity`] when the connection last sent something.
    ReportActivity {
        /// The connection.
        conn: ConnId,
    },
    /// Report with [`Input::Active`] which connections have sent something since the last time.
    ReportActive,
    /// While true, nothing is sent to clients that have or want a session: there is no leader.
    Pause(bool),
    /// The answer to [`Input::ReadBarrier`], and to the thread's earlier ones.
    ReadBarrier {
        /// Its number.
        number: u64,
        /// True if the tree has all that was committed before it; false in read-only mode.
        is_confirmed: bool,
    },
}

/// Why the peer closes a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CloseReason {
    /// The client has seen a later state than this server has.
    ClientAhead,
    /// The session came back over another connection.
    Reconnected,
    /// The session came back at another server. The driver may wait for the next request before it
    /// closes the connection: as with Java, that request then fails.
    Moved,
    /// Too many earlier reconnects of the session wait for the leader.
    TooManyReconnects,
    /// The session expired.
    Expired,
    /// This server has no leader, or is none.
    NotServing,
    /// The memory limit leaves no room for another session.
    OutOfMemory,
}
