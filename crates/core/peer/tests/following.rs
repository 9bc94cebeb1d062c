//! A follower, with the test as its leader, disk and clients.

use std::collections::BTreeSet;
use std::sync::Arc;

use membership::quorum::{Quorums, Verifier};
use peer::auth::Rules;
use peer::{
    CloseReason, ConnId, Connect, EnsembleSettings, Forwarded, Input, IoItem, LocalSessions, Now,
    Output, Peer, RequestBatch, Restored, Settings, StorageCommand,
};
use proto::jute::{Limits, Put, Reader};
use proto::{
    Acl, AclList, CreateKind, CreateMode, CreateTxn, Data, ErrorCode, Id, MultiHeader, OpCode,
    ReplyHeader, ServerId, SessionId, Txn, TxnHeader, TxnRecord, Zxid, perms,
};
use tree::{DataTree, Options, Watches};
use zab::disk::Durable;
use zab::wire::{ConfigText, FromLeader, FromLearner, Notification, ProposedTxn, decode_touched};
use zab::{Epoch, ServerState, learner, member};

const CONN: ConnId = ConnId(1);

struct Follower {
    peer: Peer,
    tree: DataTree,
    watches: Watches,
    /// xid and result of every reply.
    replies: Vec<(i32, ErrorCode)>,
    session: SessionId,
    closed: Vec<(ConnId, CloseReason)>,
    to_leader: Vec<FromLearner>,
}

impl Follower {
    /// Server 1 of three serves clients; server 3 leads in epoch 1.
    fn serving(settings: Settings) -> Self {
        let mut follower = Self::promising(settings);
        follower.hear([FromLeader::Diff { zxid: Zxid::ZERO }]);
        follower.hear([FromLeader::NewLeader { epoch: Epoch(1), config: None }]);
        follower.hear([FromLeader::UpToDate]);
        assert_eq!(follower.peer.state(), ServerState::Following);
        follower
    }

    /// It waits for what it has missed.
    fn promising(settings: Settings) -> Self {
        let now = Now { monotonic_ms: 0, wall_ms: 0 };
        let ensemble = EnsembleSettings {
            former_members: Vec::new(),
            me: ServerId(1),
            member: member::Settings::default(),
            quorums: Quorums::new(Verifier::majority((1..=3).map(ServerId)).unwrap()),
            view: None,
            config: ConfigText::new("version=0"),
            recovered: member::Recovered::default(),
            read_only_after_ms: Some(100),
        };
        let options =
            Options { hash_seed: 1, digest: settings.digest, ephemeral: settings.ephemeral };
        let (rules, restored) = (Arc::new(Rules::default()), Restored::default());
        let first = SessionId(100);
        let mut follower = Follower {
            peer: Peer::in_ensemble(settings, ensemble, rules, restored, first, now),
            tree: DataTree::new(options),
            watches: Watches::new(),
            replies: Vec::new(),
            session: SessionId(0),
            closed: Vec::new(),
            to_leader: Vec::new(),
        };
        follower.round([Input::Drained]);
        let vote = |from| {
            let notification = Notification {
                state: if from == 3 { ServerState::Leading } else { ServerState::Following },
                leader: ServerId(3),
                zxid: Zxid::ZERO,
                round: 1,
                peer_epoch: 1,
                version: Notification::VERSION,
                config: None,
                proposed: None,
                status: None,
            };
            Input::Member(member::Input::Notification { from: ServerId(from), notification })
        };
        follower.round([vote(2), vote(3)]);
        follower.round([Input::Member(member::Input::Learner(learner::Input::Connected))]);
        let epoch = Epoch(1);
        follower.hear([FromLeader::LeaderInfo {
            epoch,
            protocol_version: 0x10000,
            extension: None,
        }]);
        follower
    }

    fn dial(&mut self, conn: ConnId) {
        self.dial_as(conn, SessionId(0));
    }

    fn dial_as(&mut self, conn: ConnId, session: SessionId) {
        self.round([Input::Connect(Connect {
            conn,
            session,
            password: Some(proto::session::password(session).into()),
            timeout_ms: 10_000,
            last_zxid_seen: Zxid(0),
            with_read_only: true,
            accepts_read_only: false,
            received_us: 0,
        })]);
    }

    /// A client's session is its first transaction.
    fn connect(&mut self) {
        self.dial(CONN);
        let session = SessionId(100);
        let opened = Txn::CreateSession { timeout_ms: 10_000 };
        self.hear([proposal(session, 0, 1, opened), commit(1)]);
        assert_eq!(self.session, session);
    }

    /// As the driver does it: everything that has come, then the tree, then what is wanted.
    fn round(&mut self, inputs: impl IntoIterator<Item = Input>) {
        let now = Now { monotonic_ms: 0, wall_ms: 0 };
        for input in inputs {
            self.peer.handle(now, input, &self.tree);
        }
        while self.peer.wants_apply() {
            self.peer.apply(&mut self.tree, &mut self.watches);
        }
        let mut written = Vec::new();
        while let Some(output) = self.peer.poll_output() {
            match output {
                Output::Append(batch) => {
                    let upto = batch.last().unwrap();
                    written.push(Input::LogDurable { upto });
                }
                Output::Disk(command) => {
                    let durable = match command {
                        StorageCommand::AcceptedEpoch(epoch) => Durable::AcceptedEpoch(epoch),
                        StorageCommand::CurrentEpoch(epoch) => Durable::CurrentEpoch(epoch),
                        StorageCommand::EnsembleId(id) => Durable::EnsembleId(id),
                        StorageCommand::Trial => Durable::Trial,
                        StorageCommand::ConfirmCopy => Durable::CopyConfirmed,
                        StorageCommand::MarkOpposed => Durable::Opposed,
                        StorageCommand::Dispute(zxid) => Durable::Dispute(zxid),
                        StorageCommand::BeginRepair(why) => Durable::RepairBegun(why),
                        StorageCommand::Install { zxid, upto, .. } => {
                            assert_eq!(zxid, upto, "nothing follows the snapshots of these tests");
                            self.tree = DataTree::new(self.tree.options());
                            self.tree.set_last_processed(zxid);
                            let restored = Restored { last_zxid: zxid, ..Restored::default() };
                            written.push(Input::Reloaded(Box::new(restored)));
                            Durable::Snapshot { upto }
                        }
                        StorageCommand::Truncate { .. } => unreachable!("nothing is cut off here"),
                    };
                    written.push(Input::Member(member::Input::Durable(durable)));
                }
                Output::ToIo { batch, .. } => self.read(&batch),
                Output::ToLeader(message) => self.to_leader.push(message),
                _ => {}
            }
        }
        if !written.is_empty() {
            self.round(written);
        }
    }

    /// What one read from the leader brings.
    fn hear(&mut self, packets: impl IntoIterator<Item = FromLeader>) {
        let input = |packet| Input::Member(member::Input::Learner(learner::Input::Packet(packet)));
        self.round(packets.into_iter().map(input));
    }

    fn read(&mut self, batch: &peer::IoBatch) {
        let mut bytes = &batch.bytes[..];
        for item in &batch.items {
            match item {
                IoItem::Reply { len, .. } => {
                    let header = ReplyHeader::decode(&mut Reader::new(&bytes[4..*len])).unwrap();
                    self.replies.push((header.xid, ErrorCode::from_code(header.err).unwrap()));
                    bytes = &bytes[*len..];
                }
                IoItem::Session { len, session, .. } => {
                    self.session = session.unwrap();
                    bytes = &bytes[*len..];
                }
                IoItem::Close { conn, reason } => self.closed.push((*conn, *reason)),
                _ => {}
            }
        }
    }

    fn send(&mut self, requests: &[(i32, OpCode, Vec<u8>)]) {
        let mut batch = RequestBatch::default();
        for (xid, op, body) in requests {
            let request = Forwarded {
                has_read_features: false,
                conn: CONN,
                session: self.session,
                xid: *xid,
                op: *op,
                ids: Rules::initial_ids([127, 0, 0, 1].into()).into(),
                received_us: 0,
                body: 0..0,
            };
            batch.push(request, body);
        }
        self.round([Input::Requests(batch)]);
    }
}

/// The leader's transaction for a request.
fn proposal(session: SessionId, cxid: i32, counter: u32, txn: Txn) -> FromLeader {
    let (zxid, op) = (Zxid::new(1, counter), txn.op().code());
    let header = TxnHeader { client_id: session, cxid, zxid, time_ms: 0, op };
    let mut record = Vec::new();
    TxnRecord { header, txn, digest: None, writer: None }.encode(&mut record);
    FromLeader::Proposal(ProposedTxn { zxid, record: record.into() })
}

fn commit(counter: u32) -> FromLeader {
    FromLeader::Commit { zxid: Zxid::new(1, counter) }
}

fn create(path: &str) -> Vec<u8> {
    create_as(CreateMode::Persistent, path)
}

fn create_as(mode: CreateMode, path: &str) -> Vec<u8> {
    let mut create = Vec::new();
    create.put_string(Some(path));
    create.put_buffer(None);
    AclList::open().encode(&mut create);
    create.put_i32(mode as i32);
    create
}

fn created(path: &str, acl: AclList) -> Txn {
    Txn::Create(CreateTxn {
        kind: CreateKind::Create { ephemeral: false },
        path: path.into(),
        data: Data::NULL,
        acl,
        parent_cversion: 1,
    })
}

/// The Java leader proposes what follows a sync before it answers the sync. Its answer and the
/// commit behind it may come together.
#[test]
fn a_sync_is_answered_before_the_write_behind_it() {
    let mut follower = Follower::serving(Settings::default());
    follower.connect();

    let mut path = Vec::new();
    path.put_string(Some("/"));
    follower.send(&[(1, OpCode::Sync, path), (2, OpCode::Create, create("/a"))]);
    let created = created("/a", AclList::open());
    follower.hear([proposal(follower.session, 2, 2, created)]);
    assert_eq!(follower.replies, []);
    follower.hear([FromLeader::Sync, commit(2)]);
    assert_eq!(follower.replies, [(1, ErrorCode::Ok), (2, ErrorCode::Ok)]);
}

#[test]
fn a_sync_goes_to_the_leader_only_after_the_record_of_its_reconnect() {
    let mut follower = Follower::serving(Settings::default());
    follower.connect();
    let session = follower.session;
    follower.round([Input::Closed { conn: CONN, last_seen_ms: 0 }]);
    follower.dial_as(CONN, session);
    let moved = Txn::Error { code: ErrorCode::SessionMoved.code() };
    follower.hear([
        proposal(session, proto::xid::SESSION_MOVE, 2, moved),
        FromLeader::Revalidate { session, valid: true, record: Some(Zxid::new(1, 2)) },
    ]);
    follower.to_leader.clear();
    let forwarded = |follower: &Follower| -> Vec<i32> {
        let xid = |message: &FromLearner| match message {
            FromLearner::Request(request) => Some(request.cxid()),
            _ => None,
        };
        follower.to_leader.iter().filter_map(xid).collect()
    };

    let mut path = Vec::new();
    path.put_string(Some("/"));
    follower.send(&[(1, OpCode::Create, create("/a")), (2, OpCode::Sync, path)]);
    follower.send(&[(3, OpCode::Create, create("/b"))]);
    assert_eq!(forwarded(&follower), [1]);
    follower.hear([commit(2)]);
    assert_eq!(forwarded(&follower), [1, 2, 3]);
}

/// With `enableEagerACLCheck` the leader receives only what its follower's tree does not forbid.
#[test]
fn the_eager_acl_check_refuses_without_the_leader() {
    for eager_acl_check in [true, false] {
        let settings = Settings { eager_acl_check, ..Settings::default() };
        let mut follower = Follower::serving(settings);
        follower.connect();
        let session = follower.session;
        let anyone = Id::new("world", "anyone");
        let read_only = AclList::from(vec![Acl { perms: perms::READ, id: anyone }]);
        follower.hear([proposal(session, 0, 2, created("/locked", read_only)), commit(2)]);
        follower.to_leader.clear();

        follower.send(&[(1, OpCode::Create, create("/locked/a"))]);
        let refused = [(1, ErrorCode::NoAuth)];
        assert_eq!(follower.replies, &refused[..usize::from(eager_acl_check)]);
        assert_eq!(follower.to_leader.is_empty(), eager_acl_check);

        // The follower refuses nothing that it cannot decide, nor while the session has a write in
        // flight.
        follower.to_leader.clear();
        let requests =
            [(2, OpCode::Create, create("/b")), (3, OpCode::Create, create("/locked/c"))];
        follower.send(&requests);
        assert_eq!(follower.to_leader.len(), 2);
    }
}

/// A client of a follower whose session is local until it wants an ephemeral node; returns the
/// operations that the leader is asked for.
fn asked_of_the_leader(requests: &[(i32, OpCode, Vec<u8>)]) -> (Vec<i32>, Follower) {
    let local_sessions = LocalSessions::Upgrading;
    let mut follower = Follower::serving(Settings { local_sessions, ..Settings::default() });
    follower.dial(CONN);
    follower.to_leader.clear();
    follower.send(requests);
    let op = |message: &FromLearner| match message {
        FromLearner::Request(request) => request.op(),
        other => panic!("{other:?}"),
    };
    (follower.to_leader.iter().map(op).collect(), follower)
}

/// ZOOKEEPER-2725 and others: an ephemeral node in a multi did not make the session global, two
/// nodes did it twice.
#[test]
fn zk2725_a_session_becomes_global_once_before_its_first_ephemeral_node() {
    let ephemeral = |path| create_as(CreateMode::Ephemeral, path);
    let mut multi = Vec::new();
    MultiHeader { op: OpCode::Create.code(), done: false, err: -1 }.encode(&mut multi);
    multi.extend(ephemeral("/a"));
    MultiHeader::END.encode(&mut multi);
    let requests = [
        (1, OpCode::Multi, multi),
        (2, OpCode::Create, ephemeral("/b")),
        (3, OpCode::CloseSession, vec![]),
    ];
    let expected = [OpCode::CreateSession, OpCode::Multi, OpCode::Create, OpCode::CloseSession];
    assert_eq!(asked_of_the_leader(&requests).0, expected.map(OpCode::code));
}

/// ZOOKEEPER-3471: a session was made global after its end, and its ephemeral node stayed.
#[test]
fn zk3471_a_session_that_ends_does_not_become_global() {
    let late = create_as(CreateMode::Ephemeral, "/late");
    let requests = [(1, OpCode::CloseSession, vec![]), (2, OpCode::Create, late)];
    let (asked, follower) = asked_of_the_leader(&requests);
    assert_eq!(asked, []);
    assert_eq!(follower.replies, [(1, ErrorCode::Ok), (2, ErrorCode::SessionExpired)]);
}

/// A leader disconnects on a packet above the limit: one follower with very many clients lost them
/// all.
#[test]
fn a_follower_of_many_sessions_reports_them_in_turn() {
    let limits = Limits { max_buffer_bytes: 100, extra_bytes: 0 };
    let mut follower = Follower::serving(Settings { limits, ..Settings::default() });
    let conns: Vec<ConnId> = (1..=20).map(ConnId).collect();
    conns.iter().for_each(|conn| follower.dial(*conn));
    let mut reported = BTreeSet::new();
    for _ in 0..3 {
        follower.to_leader.clear();
        follower.hear([FromLeader::Ping { zxid: Zxid::ZERO }]);
        let [FromLearner::Ping { touched, .. }] = &follower.to_leader[..] else {
            panic!("{:?}", follower.to_leader);
        };
        assert!(touched.len() <= limits.record_max_bytes(), "{}", touched.len());
        reported.extend(decode_touched(touched).unwrap().iter().map(|touched| touched.session));
        // All of them go on.
        follower.round([Input::Active { conns: conns.clone() }]);
    }
    assert_eq!(reported.len(), conns.len());
}

/// A busy Java leader sends transactions after its snapshot that are in it already.
#[test]
fn what_the_snapshot_holds_is_not_applied_in_place_of_what_follows() {
    let mut follower = Follower::promising(Settings::default());
    let snapshot = Zxid::new(1, 2);
    follower.hear([FromLeader::Snap { zxid: snapshot }]);
    follower.round([Input::Member(member::Input::Learner(learner::Input::SnapshotReceived {
        digest: 0,
    }))]);
    let create = |counter, path| {
        [proposal(SessionId(7), 1, counter, created(path, AclList::open())), commit(counter)]
    };
    follower.hear(create(2, "/in-the-snapshot"));
    follower.hear([FromLeader::NewLeader { epoch: Epoch(1), config: None }]);
    follower.hear([FromLeader::UpToDate]);
    follower.hear(create(3, "/behind-it"));
    assert_eq!(follower.tree.last_processed(), Zxid::new(1, 3));
    assert!(follower.tree.find("/behind-it").is_some());
}

#[test]
fn no_read_is_answered_without_a_leader_while_the_tree_is_replaced() {
    let mut follower = Follower::promising(Settings::default());
    follower.hear([FromLeader::Snap { zxid: Zxid::new(1, 5) }]);
    let Follower { mut peer, tree, .. } = follower;
    let mut serves_after = |monotonic_ms, input| {
        peer.handle(Now { monotonic_ms, wall_ms: 0 }, input, &tree);
        std::iter::from_fn(|| peer.poll_output()).any(|output| matches!(output, Output::Serve(_)))
    };
    let newleader = learner::Input::Packet(FromLeader::NewLeader { epoch: Epoch(1), config: None });
    for input in
        [learner::Input::SnapshotReceived { digest: 0 }, newleader, learner::Input::Disconnected]
    {
        assert!(!serves_after(0, Input::Member(member::Input::Learner(input))));
    }
    assert!(!serves_after(1000, Input::Timeout));
    assert!(serves_after(1000, Input::Reloaded(Box::default())));
}

#[test]
fn few_reconnects_of_a_session_wait_for_the_leader() {
    let mut follower = Follower::serving(Settings::default());
    follower.connect();
    let session = follower.session;
    for conn in 2..=10 {
        follower.dial_as(ConnId(conn), session);
    }
    follower.dial_as(ConnId(11), SessionId(7));
    assert_eq!(follower.closed, [(ConnId(10), CloseReason::TooManyReconnects)]);

    follower.hear([FromLeader::Revalidate { session, valid: true, record: None }]);
    follower.closed.clear();
    follower.dial_as(ConnId(12), session);
    assert_eq!(follower.closed, []);
}
