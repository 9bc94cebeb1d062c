//! Bytes as ClickHouse sends and expects them, without the codec that client and server share.

use proto::{ErrorCode, OpCode};
use testkit::client::request::{self, Part};
use testkit::client::{Client, Hello};
use testkit::java::ServerKind;
use testkit::process::ServerProcess;

use super::{SETTING, options};

const END: &[u8] = b"\xff\xff\xff\xff\x01\xff\xff\xff\xff";
const NO_NODE: [u8; 4] = (-101_i32).to_be_bytes();

pub fn raw_client(server: &ServerProcess) -> Client {
    Client::connect(server.client_addr(), &Hello::with_timeout_ms(120_000)).unwrap()
}

fn ask(client: &mut Client, op: i32, body: &[u8]) -> (i32, Vec<u8>) {
    client.send_frame(&testkit::client::frame(1, op, body)).unwrap();
    let reply = client.receive_reply().unwrap();
    (reply.header.err, reply.body)
}

#[test]
fn records_have_keepers_layout() {
    let server = options().start(ServerKind::Ox).unwrap();
    let mut client = raw_client(&server);
    assert_eq!(client.get_data("/keeper/feature_flags", false).unwrap().0, [0xfe, 0xf1]);
    client.create("/a", b"", 0).unwrap();
    client.create("/a/b", b"x", 0).unwrap();
    let stat =
        |client: &mut Client, path| ask(client, 3, &request::path_watch(Some(path), false)).1;
    let (a, b) = (stat(&mut client, "/a"), stat(&mut client, "/a/b"));
    let (names, none) = (&b"\0\0\0\x01\0\0\0\x01b"[..], &[0; 4][..]);
    let check_stat = [&b"\0\0\0\x02/a\xff\xff\xff\xff"[..], &a].concat();
    let cases: [(i32, &[u8], Vec<u8>); 8] = [
        (500, b"\0\0\0\x02/a\0\x01", [names, &a].concat()),
        (501, b"\0\0\0\x02/b\xff\xff\xff\xff", vec![]),
        (504, &check_stat, vec![]),
        (506, b"\0\0\0\x02/a\0\0\x01\0", [names, &a, b"\0\0\0\x01", &b, none].concat()),
        (507, b"\0\0\0\x02/a\0\0\0\x09", b"\0\0\0\x01\0\0\0\x04/a/b".into()),
        (
            508,
            b"\0\0\0\x01\0\0\0\x02/a\0\0\0\x01\0\0\0\0\0\0",
            [names, &a, none, b"\0\0\0\x01\0\0\0\x01x\0"].concat(),
        ),
        (505, b"\0\0\0\x04/a/b\xff\xff\xff\xff", vec![]),
        (503, b"\0\0\0\x02/a\0\0\0\x01", vec![]),
    ];
    for (op, body, reply) in cases {
        let malformed = ask(&mut client, op, &body[..body.len() - 1]);
        assert_eq!(malformed, (ErrorCode::MarshallingError.code(), vec![]), "{op}");
        assert_eq!(ask(&mut client, op, body), (0, reply), "{op}");
    }
    assert_eq!(client.exists("/a", false).unwrap(), None);
}

#[test]
fn a_multi_read_is_javas_until_the_client_asks_for_the_features() {
    let server = options().start(ServerKind::Ox).unwrap();
    let mut client = raw_client(&server);
    let get =
        |path| request::multi(&[Part::new(OpCode::GetData, request::path_watch(Some(path), true))]);
    client.create("/a", b"", 0).unwrap();
    let java = [&b"\xff\xff\xff\xff\0"[..], &NO_NODE, &NO_NODE, END].concat();
    let keeper = [&b"\0\0\0\x04\0"[..], &NO_NODE, END].concat();
    for (reply, events) in [(java, 0), (keeper, 1)] {
        assert_eq!(ask(&mut client, 22, &get("/no")), (0, reply));
        ask(&mut client, 22, &get("/a"));
        client.set_data("/a", b"", -1).unwrap();
        assert_eq!(client.events().len(), events);
        client.get_data("/keeper/feature_flags", false).unwrap();
    }
}

#[test]
fn without_the_setting_the_opcodes_are_unknown() {
    let server = options().property(SETTING, false).start(ServerKind::Ox).unwrap();
    for op in 500..=508 {
        let (mut client, body) = (raw_client(&server), request::path_version(Some("/a"), -1));
        let multi = request::multi(&[Part { op, body: body.clone() }]);
        for outer in [14, 22] {
            assert_eq!(ask(&mut client, outer, &multi).0, ErrorCode::MarshallingError.code());
        }
        assert_eq!(ask(&mut client, op, &body).0, ErrorCode::Unimplemented.code());
        client.wait_closed().unwrap();
    }
}

#[test]
fn only_a_multi_read_of_clickhouse_may_exceed_the_buffer() {
    let server = options().start(ServerKind::Ox).unwrap();
    let get = Part::new(OpCode::GetData, request::path_watch(Some("/a"), false));
    let reads = |count| request::multi(&vec![get.clone(); count]);
    let mut client = raw_client(&server);
    client.create("/a", &[0; 255], 0).unwrap();
    client.get_data("/keeper/feature_flags", false).unwrap();
    let (err, reply) = ask(&mut client, 22, &reads(70_000));
    assert_eq!((err, reply.len()), (0, 70_000 * (9 + 4 + 255 + 68) + END.len()));
    assert_eq!(ask(&mut client, 22, &reads(262_145)).0, ErrorCode::MarshallingError.code());
    assert!(client.ask(OpCode::Multi, &reads(70_000)).is_err());
    assert!(raw_client(&server).ask(OpCode::MultiRead, &reads(70_000)).is_err());
}
