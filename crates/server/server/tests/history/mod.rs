//! The change feed and watch replay of a server.

mod feed;
mod watch_replay;

use proto::{Acl, Id, OpCode, perms};
use testkit::client::{Client, request};

use crate::common::Running;

const EPHEMERAL: i32 = 1;
const CREDENTIALS: &str = "bob:secret";

/// An ACL for the creator alone.
fn private() -> Vec<Acl> {
    vec![Acl { perms: perms::ALL, id: Id::new("auth", "") }]
}

fn bob(server: &Running) -> Client {
    let mut client = server.connect();
    client.auth("digest", CREDENTIALS.as_bytes()).unwrap();
    client
}

fn set_acl(client: &mut Client, path: &str, acl: &[Acl]) {
    client.call(OpCode::SetAcl, &request::set_acl(Some(path), Some(acl), -1)).unwrap();
}

fn create_part(path: &str) -> request::Part {
    let body = request::create(Some(path), None, Some(&request::open_acl()), 0);
    request::Part::new(OpCode::Create, body)
}

/// Afterwards the history is only in the files.
fn restart(server: &mut Running) {
    server.stop();
    server.start_again();
}
