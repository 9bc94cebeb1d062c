//! Passwords, and what ACLs protect, do not leak through other requests.

use proto::{Acl, Id, OpCode, perms};
use testkit::client::{Client, request};
use testkit::http::get;

use crate::common::Running;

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

/// CVE-2026-59739: restored watches fired without a look at the ACL.
#[test]
fn restored_watches_fire_only_for_readable_nodes() {
    let paths = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
    let standard = [
        paths(&["/hidden", "/open"]),
        paths(&["/hidden", "/open"]),
        paths(&["/hidden", "/open", "/gone"]),
    ];
    let mut large = standard.clone();
    large[1].extend((0..20_000).map(|number| format!("/absent-node-{number}")));
    let with_persistent = [&standard[..], &[paths(&["/hidden"]), paths(&["/hidden"])]].concat();
    for lines in [&[][..], &["oxkeeper.watchReplay=true"]] {
        let server = Running::start(lines, "");
        let mine = [Acl { perms: perms::ALL, id: Id::new("auth", "") }];
        bob(&server).create_with_acl("/hidden", b"", &mine, 0).unwrap();
        bob(&server).create("/open", b"", 0).unwrap();
        for (op, lists) in [
            (OpCode::SetWatches, &standard[..]),
            (OpCode::SetWatches, &large),
            (OpCode::SetWatches2, &with_persistent),
        ] {
            let told = |mut client: Client| {
                client.ask(op, &request::set_watches(0, lists)).unwrap();
                client.events().into_iter().map(|event| event.event.path).collect::<Vec<_>>()
            };
            assert_eq!(told(server.connect()), ["/open", "/open", "/open", "/gone"]);
            let all = ["/hidden", "/open", "/hidden", "/open", "/hidden", "/open", "/gone"];
            assert_eq!(told(bob(&server)), all);
        }
    }
}

#[test]
fn no_command_shows_a_secret_of_the_configuration() {
    let lines =
        ["ssl.keyStore.password: hush", "ssl.trustStore.password=\\", " hush", "#a.password hush"];
    let server = Running::start(&lines, "\"-Dflags=-Xmx1g -Da.password=hush\"");
    let commands = ["initial_configuration", "system_properties", "configuration", "environment"];
    let admin = server.server().admin_address().unwrap();
    let answers = commands.map(|name| get(admin, &format!("/commands/{name}")).text().to_owned());
    let answers = answers.concat() + &server.word("conf") + &server.word("envi");
    assert!(answers.contains("-Xmx1g -Da.password=(hidden)"), "{answers}");
    assert!(
        answers.contains("ssl.trustStore.password=(hidden)") && !answers.contains("hush"),
        "{answers}"
    );
}
