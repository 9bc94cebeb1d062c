//! What clients encode is what servers decode.

use proto::jute::Reader;
use proto::*;

#[track_caller]
fn check(request: Request<'_>) {
    let mut bytes = Vec::new();
    request.encode(&mut bytes);
    let mut reader = Reader::new(&bytes);
    assert_eq!(Request::decode(request.op(), &mut reader), Ok(request));
    assert_eq!(reader.remaining(), []);
}

fn create(op: OpCode, mode: CreateMode, ttl_ms: i64) -> CreateRequest<'static> {
    let acl = Some(AclList::read_only());
    CreateRequest { op, path: Some("/a".into()), data: None, acl, flags: mode as i32, ttl_ms }
}

#[test]
fn every_request_is_read_back() {
    let path = || Some("/a/é".into());
    check(Request::Create(create(OpCode::Create, CreateMode::Ephemeral, -1)));
    check(Request::Create(create(OpCode::Create2, CreateMode::PersistentSequential, -1)));
    check(Request::Create(create(OpCode::CreateContainer, CreateMode::Container, -1)));
    check(Request::Create(create(OpCode::CreateTtl, CreateMode::PersistentWithTtl, 5000)));
    check(Request::Delete { path: path(), version: -1 });
    check(Request::DeleteContainer { path: None });
    check(Request::SetData { path: path(), data: Some(b"x"), version: 3 });
    check(Request::SetAcl { path: path(), acl: None, version: 3 });
    check(Request::Check { path: path(), version: 3 });
    check(Request::Exists { path: path(), watch: true });
    check(Request::GetData { path: path(), watch: false });
    check(Request::GetAcl { path: path() });
    check(Request::GetChildren { path: path(), watch: true });
    check(Request::GetChildren2 { path: path(), watch: true });
    check(Request::GetAllChildrenNumber { path: path() });
    check(Request::GetEphemerals { prefix: path() });
    check(Request::Sync { path: path() });
    check(Request::CheckWatches { path: path(), kind: WatcherKind::Any });
    check(Request::RemoveWatches { path: path(), kind: WatcherKind::PersistentRecursive });
    check(Request::AddWatch { path: path(), mode: AddWatchMode::PersistentRecursive });
    check(Request::Auth { scheme: Some("digest".into()), auth: Some(b"a:b") });
    check(Request::Sasl { token: Some(b"") });
    check(Request::Ping);
    check(Request::WhoAmI);
    check(Request::CloseSession);
    check(Request::Reconfig(Reconfig {
        joining: Some("server.1=a:1:2;3".into()),
        leaving: None,
        new_members: None,
        current_config: -1,
    }));
}

#[test]
fn watches_take_the_old_request_where_it_does() {
    let mut watches = SetWatches {
        relative_zxid: 7,
        data: vec!["/a".into(), "/b".into()],
        exist: vec!["/c".into()],
        ..SetWatches::default()
    };
    assert_eq!(Request::SetWatches(watches.clone()).op(), OpCode::SetWatches);
    check(Request::SetWatches(watches.clone()));
    watches.persistent_recursive.push("/d".into());
    assert_eq!(Request::SetWatches(watches.clone()).op(), OpCode::SetWatches2);
    check(Request::SetWatches(watches));
}

#[test]
fn multis_are_read_back() {
    let path = || Some("/a".into());
    check(Request::Multi(MultiRequest {
        parts: vec![
            SubRequest::Create(create(OpCode::Create, CreateMode::Persistent, -1)),
            SubRequest::Create(create(OpCode::CreateContainer, CreateMode::Container, -1)),
            SubRequest::Create(create(OpCode::CreateTtl, CreateMode::PersistentWithTtl, 9)),
            SubRequest::SetData { path: path(), data: Some(b"x"), version: 1 },
            SubRequest::Check { path: path(), version: 1 },
            SubRequest::Delete { path: path(), version: 1 },
        ],
    }));
    let parts = vec![
        SubRequest::GetData { path: path(), watch: true },
        SubRequest::GetChildren { path: path(), watch: false },
    ];
    check(Request::MultiRead(MultiRequest { parts }));
}
