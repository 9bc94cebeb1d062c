//! The limits of a multiRead that ZooKeeper 3.10 has introduced.

use proto::ErrorCode::{self, BadArguments};
use proto::OpCode::{self, GetChildren, GetData};
use testkit::client::{Client, Hello, request};
use testkit::java::{ServerKind, ServerOptions, release_class_path, skip};

fn read(client: &mut Client, parts: &[(OpCode, &str)]) -> i32 {
    let part = |&(op, path)| request::Part::new(op, request::path_watch(Some(path), false));
    let body = request::multi(&parts.iter().map(part).collect::<Vec<_>>());
    client.ask(OpCode::MultiRead, &body).unwrap().header.err
}

fn applies_limits(kind: ServerKind) {
    let options = ServerOptions::new()
        .java_release("3.10.0")
        .config("multiRead.maxOps", 3)
        .property("zookeeper.multiRead.maxResponseBytes", 12);
    let server = options.start(kind).unwrap();
    let mut client = Client::connect(server.client_addr(), &Hello::default()).unwrap();
    client.create("/a", b"123456", 0).unwrap();
    client.create("/a/节点", b"1", 0).unwrap();
    let (data, children) = ((GetData, "/a"), (GetChildren, "/a"));
    let (missing, one_byte) = ((GetData, "/missing"), (GetData, "/a/节点"));
    assert_eq!(read(&mut client, &[missing; 4]), BadArguments.code());
    assert_eq!(read(&mut client, &[data, children, one_byte]), BadArguments.code());
    assert_eq!(read(&mut client, &[data, children, missing]), ErrorCode::Ok.code());
}

#[test]
fn limits_that_are_set_apply() {
    applies_limits(ServerKind::Ox);
}

#[test]
fn java_applies_them_alike() {
    match release_class_path("3.10.0") {
        Ok(_) => applies_limits(ServerKind::Java),
        Err(why) => skip("java_applies_them_alike", &why),
    }
}

#[test]
fn clients_of_3_9_may_exceed_the_default_of_3_10() {
    let server = ServerOptions::new().start(ServerKind::Ox).unwrap();
    let mut client = Client::connect(server.client_addr(), &Hello::default()).unwrap();
    assert_eq!(read(&mut client, &[(GetData, "/"); 1001]), ErrorCode::Ok.code());
}
