//! Data that ACLs protect does not leak through other requests.

mod common;

use common::Running;
use proto::{Acl, Id, OpCode, perms};
use testkit::client::{Client, request};

const RECURSIVE: i32 = 1;

fn bob(server: &Running) -> Client {
    let mut bob = server.connect();
    bob.auth("digest", b"bob:secret").unwrap();
    bob
}

/// CVE-2024-23944: a persistent watch leaked the names of nodes that its owner could not read.
#[test]
fn a_watch_does_not_leak_unreadable_nodes() {
    let server = Running::start(&[], "");
    let (mut bob, mut eve) = (bob(&server), server.connect());
    eve.call(OpCode::AddWatch, &request::path_version(Some("/"), RECURSIVE)).unwrap();
    let mine = [Acl { perms: perms::ALL, id: Id::new("auth", "") }];
    bob.create_with_acl("/hidden", b"", &mine, 0).unwrap();
    bob.create_with_acl("/hidden/name", b"", &mine, 0).unwrap();
    bob.set_data("/hidden/name", b"1", -1).unwrap();
    bob.delete("/hidden/name", -1).unwrap();
    bob.create("/open", b"", 0).unwrap();
    eve.exists("/open", false).unwrap().unwrap();
    let told: Vec<_> = eve.events().into_iter().map(|event| event.event.path).collect();
    assert_eq!(told, ["/open"]);
}

/// CVE-2019-0201: getACL showed the hashes of passwords to everybody.
#[test]
fn hashes_of_passwords_are_for_administrators() {
    let server = Running::start(&[], "");
    let (mut bob, mut eve) = (bob(&server), server.connect());
    let mine = Acl { perms: perms::ALL, id: Id::new("auth", "") };
    let read = Acl { perms: perms::READ, id: Id::new("world", "anyone") };
    bob.create_with_acl("/hidden", b"", std::slice::from_ref(&mine), 0).unwrap();
    bob.create_with_acl("/shown", b"", &[mine, read], 0).unwrap();
    let user = |client: &mut Client| client.get_acl("/shown").unwrap().0[0].id.text().to_owned();
    assert_eq!(user(&mut eve), "bob:x");
    assert!(user(&mut bob).len() > 20);
    assert!(eve.get_acl("/hidden").is_err());
}
