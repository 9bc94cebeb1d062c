//! What the tests of the change feed and of watch replay share.

use proto::{Acl, Id, OpCode, perms};
use testkit::client::{Client, request};

use crate::common::Running;

pub const EPHEMERAL: i32 = 1;
pub const CREDENTIALS: &str = "bob:secret";

/// An ACL for the creator alone.
pub fn private() -> Vec<Acl> {
    vec![Acl { perms: perms::ALL, id: Id::new("auth", "") }]
}

pub fn bob(server: &Running) -> Client {
    let mut client = server.connect();
    client.auth("digest", CREDENTIALS.as_bytes()).unwrap();
    client
}

pub fn set_acl(client: &mut Client, path: &str, acl: &[Acl]) {
    client.call(OpCode::SetAcl, &request::set_acl(Some(path), Some(acl), -1)).unwrap();
}

pub fn create_part(path: &str) -> request::Part {
    let body = request::create(Some(path), None, Some(&request::open_acl()), 0);
    request::Part::new(OpCode::Create, body)
}

/// Afterwards the history is only in the files.
pub fn restart(server: &mut Running) {
    server.stop();
    server.start_again();
}
