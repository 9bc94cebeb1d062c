//! `oxkeeper.diskLimit` and the metrics of the volumes.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;

use storage::vfs::OsVfs;
use testkit::client::Client;
use testkit::poll::wait_until;

use crate::common::Running;

const LONG_TIMEOUT: &str = "minSessionTimeout=60000\nmaxSessionTimeout=60000";
const LIMIT: &str = "oxkeeper.diskLimit=2m";
const LIMIT_BYTES: u64 = 2 << 20;

fn metric(server: &Running, name: &str) -> u64 {
    server.value("mntr", &format!("zk_{name}\t")).parse().unwrap()
}

fn dir(server: &Running) -> PathBuf {
    server.folder().join("data/version-2")
}

fn snapshot_count(server: &Running) -> usize {
    storage::snapshots(&OsVfs, &dir(server)).unwrap().len()
}

fn write(client: &mut Client, count: usize) {
    for _ in 0..count {
        client.set_data("/", &[1; 20_000], -1).unwrap();
    }
}

/// A log goes only after later snapshots, and those need writes.
fn write_until_within_limit(server: &Running, client: &mut Client) {
    wait_until("the limit is met", || {
        write(client, 1);
        metric(server, "disk_used_bytes") <= LIMIT_BYTES
    });
}

#[test]
fn the_limit_bounds_logs_that_snap_count_would_never_end() {
    let logs = tempfile::tempdir().unwrap();
    let log_dir = format!("dataLogDir={}", logs.path().display());
    let mut server = Running::start(&[LONG_TIMEOUT, LIMIT, &log_dir, "forceSync=no"], "");
    let mut client = server.connect();
    client.create("/first", b"kept", 0).unwrap();
    write(&mut client, 400);
    write_until_within_limit(&server, &mut client);
    assert_eq!(metric(&server, "disk_limit_bytes"), LIMIT_BYTES);
    // A log is active now, and its padding counts here.
    wait_until("the files are small", || {
        write(&mut client, 1);
        let files = storage::logs(&OsVfs, &logs.path().join("version-2")).unwrap_or_default();
        assert!(files.iter().all(|log| log.len < 16 * LIMIT_BYTES));
        storage::directory_size(&OsVfs, logs.path()) < 2 * LIMIT_BYTES
    });
    server.stop();
    assert!(snapshot_count(&server) >= 3);
    assert!(storage::directory_size(&OsVfs, logs.path()) < 2 * LIMIT_BYTES);
    server.start_again();
    assert_eq!(server.connect().get_data("/first", false).unwrap().0, b"kept");
}

#[test]
fn nothing_is_purged_without_a_setting_or_below_the_limit() {
    for setting in ["", "oxkeeper.diskLimit=100%", "oxkeeper.diskLimit=1g"] {
        let mut server =
            Running::start(&[LONG_TIMEOUT, setting, "snapCount=2", "forceSync=no"], "");
        let mut client = server.connect();
        wait_until("there are snapshots", || {
            write(&mut client, 1);
            snapshot_count(&server) > 8
        });
        server.stop();
        server.start_again();
        write(&mut server.connect(), 3);
        assert!(dir(&server).join("snapshot.0").exists() && dir(&server).join("log.1").exists());
    }
}

#[test]
fn a_slow_reader_of_the_logs_gets_all_of_them() {
    let lines = [LONG_TIMEOUT, "oxkeeper.diskLimit=48m", "snapCount=20", "forceSync=no"];
    let server = Running::start(&lines, "");
    let mut client = server.connect();
    let mut write = |count| {
        for _ in 0..count {
            client.set_data("/", &[b'x'; 400_000], -1).unwrap();
        }
    };
    write(60);
    // Much more than the sockets hold.
    let admin = server.server().admin_address().unwrap();
    let mut feed = TcpStream::connect(admin).unwrap();
    let token = format!("{}: {}", testkit::http::TOKEN, testkit::http::token(admin));
    write!(
        feed,
        "GET /changes?since=0x0&data=true HTTP/1.1\r\n{token}\r\nConnection: close\r\n\r\n"
    )
    .unwrap();
    let mut status = [0; 12];
    feed.read_exact(&mut status).unwrap();
    assert_eq!(&status, b"HTTP/1.1 200");
    write(150);
    assert!(metric(&server, "disk_used_bytes") > 48 << 20);
    let mut rest = Vec::new();
    feed.read_to_end(&mut rest).unwrap();
    assert!(rest.len() > 60 * 400_000 && rest.ends_with(b"\r\n0\r\n\r\n"), "{}", rest.len());
    wait_until("the limit is met", || {
        write(1);
        metric(&server, "disk_used_bytes") <= 48 << 20
    });
}

#[test]
fn the_metrics_show_the_volumes_and_the_age_of_the_history() {
    let server = Running::start(&[], "");
    server.connect().create("/a", b"", 0).unwrap();
    for name in ["data_dir", "log_dir"] {
        let free = metric(&server, &format!("{name}_free_bytes"));
        assert!(0 < free && free <= metric(&server, &format!("{name}_total_bytes")));
    }
    assert_eq!(metric(&server, "disk_limit_bytes"), 0);
    let day_ago = std::time::SystemTime::now() - std::time::Duration::from_secs(86_400);
    // The snapshot of the start may replace the first one.
    wait_until("the history is a day old", || {
        let oldest = std::fs::File::options().write(true).open(dir(&server).join("snapshot.0"));
        oldest.unwrap().set_modified(day_ago).unwrap();
        (86_400..90_000).contains(&metric(&server, "history_age_seconds"))
    });
}
