//! Pins the API that was released under the name `client`. The test is that this file compiles.
//!
//! Matches have no wildcard and struct literals no `..`, because a new variant or public field
//! breaks existing programs too. Add to this file; never change it to follow the client.

#![expect(dead_code, reason = "the functions only have to compile")]

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use client::{
    Acl, AclList, AddWatchMode, Client, CreateMode, Credentials, Data, Error, ErrorCode, Event,
    EventKind, Id, Identity, KerberosLogin, NewNode, Op, OpResult, Options, Pending, ReadOp,
    ReadResult, Reconfig, Server, Session, SessionId, Stat, State, Tickets, Unwatched, Watcher,
    WatcherKind, Watching, Zxid, perms,
};

fn resolves_to<T>(_: impl Future<Output = T> + Send) {}

fn connecting(session: Session, tls: Arc<rustls::ClientConfig>, identity: Identity) {
    resolves_to::<Result<Client, Error>>(Client::connect("zk"));
    resolves_to::<Result<Client, Error>>(Options::default().connect("zk"));
    let _: Result<(Client, Watcher), Error> = Options::new()
        .session_timeout(Duration::ZERO)
        .read_only(true)
        .resume(session)
        .tls(tls)
        .login(identity)
        .login(Credentials { user: String::new(), password: String::new() })
        .open("zk");
}

fn identities(text: String) -> Result<(), Box<dyn std::error::Error>> {
    let login = KerberosLogin { principal: Some(text.clone()), keytab: None, ticket_cache: None };
    let kdcs = BTreeMap::<String, Vec<String>>::new();
    let tickets = Tickets::new(&login, "REALM", kdcs)?;
    tickets.ticket_for("zookeeper/zk")?;
    tickets.forget();
    let identity =
        Identity::Kerberos { tickets: Arc::new(tickets), service: text, is_canonical: true };
    identity.was_refused();
    let _ = (Identity::begin, Credentials::of_section, KerberosLogin::of_section);
    match identity {
        Identity::Password(Credentials { .. }) | Identity::Kerberos { .. } => Ok(()),
    }
}

fn session(client: &Client) {
    let _: &[Server] = client.servers();
    let _: State = client.state();
    let _: Session = client.session();
    let _: Option<String> = client.trouble();
    let _: Pending<()> = client.add_auth("digest", b"");
    let _: Pending<Vec<Id>> = client.who_am_i();
    let _: Pending<()> = client.close();
    resolves_to::<Result<(), Error>>(client.connected());
    resolves_to::<Result<(), Error>>(client.close());
    let _ = Server { host: String::new(), port: 0_u16 };
    let _ = Session { id: SessionId(0_i64), password: [0_u8; 16], timeout: Duration::ZERO };
}

fn writes(client: &Client, data: &[u8], version: Option<i32>, acl: AclList) {
    let _: Pending<String> = client.create("/", "text");
    let _: Pending<String> = client.create("/", b"array");
    let _: Pending<String> = client.create("/", data);
    let _: Pending<()> = client.delete("/", version);
    let _: Pending<Stat> = client.set("/", data, version);
    let _: Pending<Stat> = client.set_null("/", version);
    let _: Pending<Stat> = client.set_acl("/", &acl, version);
    let node = NewNode::from(CreateMode::Persistent).data(data).mode(CreateMode::Container);
    let _: Pending<(String, Stat)> = client.create2("/", node.clone().acl(acl).ttl(Duration::ZERO));
    let _: Pending<Vec<OpResult>> = client.multi(&[
        Op::Create { path: "/", node },
        Op::Delete { path: "/", version },
        Op::Set { path: "/", data, version },
        Op::Check { path: "/", version },
    ]);
    let _: Pending<(Data, Stat)> = client.reconfig(Reconfig {
        joining: Some(Cow::Borrowed("")),
        leaving: Some(Cow::Borrowed("")),
        new_members: Some(Cow::Borrowed("")),
        current_config: -1_i64,
    });
}

fn reads(client: &Client) {
    let _: Pending<Option<Stat>> = client.exists("/");
    let _: Pending<(Data, Stat)> = client.get("/");
    let _: Pending<Vec<String>> = client.children("/");
    let _: Pending<(Vec<String>, Stat)> = client.children2("/");
    let _: Pending<(Data, Stat)> = client.config();
    let _: Pending<(AclList, Stat)> = client.acl("/");
    let _: Pending<()> = client.sync("/");
    let _: Pending<i32> = client.all_children_number("/");
    let _: Pending<Vec<String>> = client.ephemerals("/");
    let _: Pending<Vec<Result<ReadResult, Error>>> =
        client.multi_read(&[ReadOp::Get("/"), ReadOp::Children("/")]);
    let _: Result<(), Error> = client::path::check("/");
}

fn watches(client: &Client, mode: AddWatchMode, kind: WatcherKind) {
    let mut watcher: Watcher = client.watcher();
    let _: Watching<'_> = client.reading();
    let watching: Watching<'_> = client.watching(&watcher);
    let _: Pending<Option<Stat>> = watching.exists("/");
    let _: Pending<(Data, Stat)> = watching.get("/");
    let _: Pending<Vec<String>> = watching.children("/");
    let _: Pending<(Vec<String>, Stat)> = watching.children2("/");
    let _: Pending<(Data, Stat)> = watching.config();
    let _: Pending<()> = watching.add_watch("/", mode);
    let _: Pending<()> = client.remove_watches("/", kind, true);
    let _: Option<Event> = watcher.try_next();
    resolves_to::<Option<Event>>(watcher.next());
}

fn events(event: Event) {
    use EventKind::*;
    use State::*;
    match event {
        Event::State(
            Connecting | Connected | ConnectedReadOnly | Expired | AuthFailed | Closed,
        ) => {}
        Event::LoggedIn => {}
        Event::Node {
            kind: NodeCreated | NodeDeleted | NodeDataChanged | NodeChildrenChanged,
            path,
            zxid: Zxid(_),
        }
        | Event::Unwatched {
            kind: Unwatched::Data | Unwatched::Children | Unwatched::Persistent,
            path,
        } => drop::<String>(path),
    }
    let _: [bool; 2] = [Closed.is_alive(), Closed.is_connected()];
    let _: Option<EventKind> = EventKind::from_code(1);
}

fn multi_variants(op: Op<'_>, result: OpResult, read: ReadOp<'_>, read_result: ReadResult) {
    let (Op::Create { .. } | Op::Delete { .. } | Op::Set { .. } | Op::Check { .. }) = op;
    let (ReadOp::Get(_) | ReadOp::Children(_)) = read;
    match result {
        OpResult::Created(path) => drop::<String>(path),
        OpResult::Deleted | OpResult::Set(Stat { .. }) | OpResult::Checked => {}
    }
    match read_result {
        ReadResult::Data(data, Stat { .. }) => drop::<Data>(data),
        ReadResult::Children(names) => drop::<Vec<String>>(names),
    }
}

fn modes(mode: CreateMode, watch: AddWatchMode, kind: WatcherKind) {
    use CreateMode::*;
    let (Persistent
    | Ephemeral
    | PersistentSequential
    | EphemeralSequential
    | Container
    | PersistentWithTtl
    | PersistentSequentialWithTtl) = mode;
    let _: [bool; 3] = [mode.is_ephemeral(), mode.is_sequential(), mode.is_ttl()];
    let _: Option<CreateMode> = CreateMode::from_flags(0);
    let (AddWatchMode::Persistent | AddWatchMode::PersistentRecursive) = watch;
    let (WatcherKind::Children
    | WatcherKind::Data
    | WatcherKind::Any
    | WatcherKind::Persistent
    | WatcherKind::PersistentRecursive) = kind;
}

fn errors(code: ErrorCode) {
    use ErrorCode::*;
    let error: Error = Error::new(code).at("/").because("detail");
    let _: (ErrorCode, Option<&str>, Option<&str>) = (error.code(), error.path(), error.detail());
    let _: Box<dyn std::error::Error + Send + Sync> = error.into();
    let _: (i32, &'static str, &'static str) = (code.code(), code.name(), code.message());
    let _: Option<ErrorCode> = ErrorCode::from_code(0);
    let (Ok
    | SystemError
    | RuntimeInconsistency
    | DataInconsistency
    | ConnectionLoss
    | MarshallingError
    | Unimplemented
    | OperationTimeout
    | BadArguments
    | InvalidState
    | UnknownSession
    | NewConfigNoQuorum
    | ReconfigInProgress
    | ApiError
    | NoNode
    | NoAuth
    | BadVersion
    | NoChildrenForEphemerals
    | NodeExists
    | NotEmpty
    | SessionExpired
    | InvalidCallback
    | InvalidAcl
    | AuthFailed
    | SessionMoved
    | NotReadOnly
    | EphemeralOnLocalSession
    | NoWatcher
    | RequestTimeout
    | ReconfigDisabled
    | SessionClosedRequireSaslAuth
    | QuotaExceeded
    | ThrottledOp) = code;
}

fn records(zxid: Zxid, text: Option<Box<str>>, int: i32, long: i64) {
    let _ = Stat {
        czxid: zxid,
        mzxid: Zxid::ZERO,
        ctime_ms: long,
        mtime_ms: long,
        version: int,
        cversion: int,
        aversion: int,
        ephemeral_owner: long,
        data_length: int,
        num_children: int,
        pzxid: Zxid::new(zxid.epoch(), zxid.counter()).next(),
    };
    let _: i64 = zxid.0;
    let id = Id { scheme: text.clone(), id: text };
    let _: (&str, &str, bool) = (id.scheme(), id.text(), id.is_anyone());
    let acl = AclList::from(vec![Acl { perms: perms::ALL, id: Id::new("world", "anyone") }]);
    let _: (&[Acl], bool) = (acl.entries(), acl.is_open());
    let _ = [AclList::open(), AclList::read_only(), AclList::empty()];
    let _: [i32; 5] = [perms::READ, perms::WRITE, perms::CREATE, perms::DELETE, perms::ADMIN];
    let [data, ..] = [Data::new(b""), Data::NULL, Data::from(None::<&[u8]>)];
    let _: (Option<&[u8]>, usize, bool) = (data.bytes(), data.len(), data.is_empty());
    let _ = (Stat::encode, Id::encode, Acl::encode, AclList::encode);
    let _ = (Stat::decode, Id::decode, Acl::decode, AclList::decode);
}

fn traits() {
    fn shared<T: Debug + Clone + Send + Sync + 'static>(_: Option<T>) {}
    fn value<T: Debug + Clone + Eq + Send + Sync>(_: Option<T>) {}
    fn key<T: Debug + Copy + Eq + Hash>(_: Option<T>) {}
    fn sendable<T: Debug + Send + Unpin>(_: Option<T>) {}
    fn displayed<T: Display>() {}
    fn defaulted<T: Default>(_: Option<T>) {}
    shared(None::<(Client, Options, Identity, Arc<Tickets>, NewNode<'_>, Op<'_>, ReadOp<'_>)>);
    value(None::<(Session, Server, Event, Error, OpResult, ReadResult, Unwatched, Reconfig<'_>)>);
    value(None::<(Stat, Data, Id, Acl, AclList, Credentials, KerberosLogin)>);
    value(None::<(CreateMode, AddWatchMode, WatcherKind, ErrorCode)>);
    key(None::<(State, EventKind, Zxid, SessionId)>);
    sendable(None::<(Watcher, Pending<()>, Watching<'_>)>);
    defaulted(None::<(Session, Stat, Zxid, SessionId, KerberosLogin)>);
    let _ = [displayed::<Server>, displayed::<Error>, displayed::<Zxid>, displayed::<SessionId>];
}
