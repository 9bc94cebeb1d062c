//! A Java leader sends its snapshot to a learner that does no more than introduce itself.

use std::fs;
use std::io::{self, BufReader, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use proto::jute::Put;
use proto::{Acl, Id, Zxid};
use storage::log::LogOptions;
use storage::snapshot::{SnapshotReader, send_snapshot};
use storage::vfs::{OsVfs, Vfs};
use storage::{DataDirs, Incoming, RecoveryOptions};
use testkit::client::{Client, Hello};
use testkit::java::{ServerKind, ServerOptions, skip};
use testkit::process::{Error, free_port, loopback};

const NEWLEADER: i32 = 10;
const SNAP: i32 = 15;
const OBSERVERINFO: i32 = 16;
const LEADERINFO: i32 = 17;
const ACKEPOCH: i32 = 18;

/// Remembers what went through it.
struct Tee<R> {
    input: R,
    seen: Vec<u8>,
}

impl<R: Read> Read for Tee<R> {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let n = self.input.read(buf)?;
        self.seen.extend_from_slice(&buf[..n]);
        Ok(n)
    }
}

fn send(mut leader: &TcpStream, kind: i32, data: &[u8]) {
    let mut packet = Vec::new();
    packet.put_i32(kind);
    packet.put_i64(0);
    packet.put_buffer(Some(data));
    packet.put_count(None);
    leader.write_all(&packet).unwrap();
}

/// Type and zxid of the next packet; its data is passed over.
fn receive(leader: &mut dyn Read) -> (i32, Zxid) {
    let mut head = [0; 16];
    leader.read_exact(&mut head).unwrap();
    let [k0, k1, k2, k3, zxid @ .., l0, l1, l2, l3] = head;
    let length = i32::from_be_bytes([l0, l1, l2, l3]).max(0);
    // The packet has no identities: the list after the data is null.
    let mut rest = vec![0; length as usize + 4];
    leader.read_exact(&mut rest).unwrap();
    (i32::from_be_bytes([k0, k1, k2, k3]), Zxid(i64::from_be_bytes(zxid)))
}

fn populate(server: std::net::SocketAddr) -> Client {
    let mut client = Client::connect(server, &Hello::default()).unwrap();
    client.auth("digest", b"me:secret").unwrap();
    let mine = [Acl { perms: 31, id: Id { scheme: Some("auth".into()), id: Some("".into()) } }];
    client.create_with_acl("/mine", b"", &mine, 0).unwrap();
    client.create("/mine/large", &[7; 200_000], 0).unwrap();
    client.create("/gone-with-me", b"x", 1).unwrap();
    for n in 0..300 {
        client.create(&format!("/mine/n{n}"), &vec![n as u8; n], 0).unwrap();
    }
    client
}

#[test]
fn what_a_java_leader_sends_is_what_we_send_from_our_file_of_it() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("myid"), "1").unwrap();
    let quorum_port = free_port().unwrap();
    let member = format!("127.0.0.1:{quorum_port}:{}", free_port().unwrap());
    // An ensemble of one has a leader too.
    let options = ServerOptions::new()
        .data_dir(folder.path())
        .config("standaloneEnabled", false)
        .config("initLimit", 60)
        .config("syncLimit", 60)
        .config("server.1", member)
        .property("zookeeper.forceSnapshotSync", true);
    let server = match options.start(ServerKind::Java) {
        Ok(server) => server,
        Err(why @ Error::PeerMissing { .. }) => {
            return skip("what_a_java_leader_sends_is_what_we_send_from_our_file_of_it", &why);
        }
        Err(other) => panic!("{other}"),
    };
    let _client = populate(server.client_addr());

    let leader = TcpStream::connect(loopback(quorum_port)).unwrap();
    leader.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    let mut from_leader = BufReader::new(&leader);
    let mut info = Vec::new();
    info.put_i64(99);
    info.put_i32(0x10000);
    info.put_i64(0);
    send(&leader, OBSERVERINFO, &info);
    assert_eq!(receive(&mut from_leader).0, LEADERINFO);
    send(&leader, ACKEPOCH, &[0; 4]);
    let (kind, zxid) = receive(&mut from_leader);
    assert_eq!(kind, SNAP);

    let home = tempfile::tempdir().unwrap();
    let dirs = DataDirs::new(home.path());
    let vfs: Arc<dyn Vfs> = Arc::new(OsVfs);
    dirs.prepare(&*vfs, true).unwrap();
    let mut tee = Tee { input: from_leader, seen: Vec::new() };
    let (recovery, log) = (RecoveryOptions::default(), LogOptions::default());
    let incoming =
        Incoming::receive(&vfs, &dirs, zxid, &recovery, log, &mut tee, &mut |_| {}).unwrap();
    assert_eq!(receive(&mut tee.input).0, NEWLEADER, "nothing behind the snapshot was taken");
    assert_eq!(incoming.install().unwrap(), zxid);

    let path = storage::snapshots(&*vfs, &dirs.snap_dir()).unwrap().remove(0).path;
    let mut file = SnapshotReader::open(&*vfs, &path).unwrap();
    assert_eq!(file.sessions().len(), 1);
    assert!(file.acls().len() >= 2, "ours and that of /zookeeper/config");
    let mut paths = Vec::new();
    while let Some(node) = file.next_node().unwrap() {
        paths.push(node.path.into_owned());
    }
    file.finish().unwrap();
    assert!(paths.len() > 303 && paths.contains(&"/mine/n299".to_owned()), "{}", paths.len());
    let mut ours = Vec::new();
    send_snapshot(&*vfs, &dirs.snap_dir(), zxid, &mut ours).unwrap();
    assert!(ours == tee.seen, "{} and {} bytes", ours.len(), tee.seen.len());
}
