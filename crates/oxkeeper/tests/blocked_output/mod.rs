//! A server whose standard output is not read, or whose log file hangs.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, PipeReader, PipeWriter, Read, Write};
use std::path::Path;
use std::process::{Child, Command, ExitStatus};
use std::thread;
use std::time::Duration;

use rustix::fs::{OFlags, fcntl_setfl};
use rustix::process::{Pid, Signal, kill_process};
use testkit::client::{Client, Hello};
use testkit::java::{ServerKind, ServerOptions};
use testkit::poll::wait_until;
use testkit::probe;
use testkit::process::{ServerProcess, free_port, loopback};

use crate::program::{configuration, file_with, oxkeeper};

const TIMEOUT: Duration = Duration::from_secs(60);
/// Each write is audited with this path; together they exceed the queue of 8 MiB.
const PATH_BYTES: usize = 50_000;
const WRITES: u64 = 200;
const WRITES_WAIT: &str = "Writes wait because the output of the audit log is blocked";

fn audited() -> ServerOptions {
    ServerOptions::new().program(testkit::program!()).config("audit.enable", true)
}

fn write_many(server: &ServerProcess, writes: u64) -> Client {
    let mut client = Client::connect(server.client_addr(), &Hello::default()).unwrap();
    let path = client.create(&format!("/{}", "x".repeat(PATH_BYTES)), b"", 0).unwrap();
    for _ in 0..writes {
        client.set_data(&path, b"", -1).unwrap();
    }
    client
}

fn dropped_records(server: &ServerProcess) -> u64 {
    probe::metric(server.client_addr(), "zk_audit_records_dropped").unwrap()
}

fn make_fifo(path: &Path) {
    assert!(Command::new("mkfifo").arg(path).status().unwrap().success());
}

#[test]
fn writes_wait_for_an_unread_audit_log_and_no_record_is_lost() {
    let folder = tempfile::tempdir().unwrap();
    let log = folder.path().join("server.log");
    let options = audited().unread_output().property("zookeeper.log.file", log.display());
    let mut server = options.start(ServerKind::Ox).unwrap();
    let output = server.take_output_pipe().unwrap();
    thread::scope(|scope| {
        let writer = scope.spawn(|| write_many(&server, WRITES).create("/last", b"", 0).unwrap());
        file_with(&log, WRITES_WAIT);
        let mut reader = Client::connect(server.client_addr(), &Hello::default()).unwrap();
        assert!(reader.ping().is_ok() && reader.exists("/last", false).unwrap().is_none());

        let lines = BufReader::new(output).lines().map(Result::unwrap);
        let before_last = lines.take_while(|line| !line.contains("znode=/last"));
        let audited = before_last.filter(|line| line.contains("operation=setData")).count();
        assert_eq!(audited as u64, WRITES);
        writer.join().unwrap();
    });
    assert_eq!(dropped_records(&server), 0);
}

#[test]
fn a_closed_output_stops_no_write() {
    let mut server = audited().unread_output().start(ServerKind::Ox).unwrap();
    drop(server.take_output_pipe());
    assert!(write_many(&server, WRITES).create("/last", b"", 0).is_ok());
}

#[test]
fn a_backlog_is_written_before_the_exit() {
    let mut server = audited().unread_output().start(ServerKind::Ox).unwrap();
    write_many(&server, 20);
    let mut output = server.take_output_pipe().unwrap();
    kill_process(Pid::from_raw(server.pid().unwrap() as i32).unwrap(), Signal::TERM).unwrap();
    let mut text = String::new();
    output.read_to_string(&mut text).unwrap();
    assert_eq!(text.matches("operation=setData").count(), 20);
    assert!(text.ends_with("Exiting normally\n"));
}

#[test]
fn a_hanging_audit_file_is_reported_at_the_exit() {
    let folder = tempfile::tempdir().unwrap();
    // Opening it blocks, because it has no reader.
    let fifo = folder.path().join("audit.log");
    make_fifo(&fifo);
    let options = audited().property("zookeeper.auditlog.file", fifo.display());
    let mut server = options.start(ServerKind::Ox).unwrap();
    write_many(&server, 20);
    assert!(server.terminate(TIMEOUT).unwrap().unwrap().success());
    // With the create, the start and the stop.
    let lost = "oxkeeper: 23 audit records were not written to ";
    assert!(server.output().contains(lost), "{}", server.output());
}

/// A process whose standard output and error are full from the start.
struct Blocked {
    child: Child,
    _pipe: PipeReader,
}

impl Blocked {
    fn start(command: &mut Command) -> Self {
        let (reader, writer) = full_pipe();
        let child = command.stdout(writer.try_clone().unwrap()).stderr(writer).spawn().unwrap();
        Blocked { child, _pipe: reader }
    }

    fn wait(&mut self) -> ExitStatus {
        wait_until("it exits", || self.child.try_wait().unwrap().is_some());
        self.child.wait().unwrap()
    }
}

impl Drop for Blocked {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn full_pipe() -> (PipeReader, PipeWriter) {
    let (reader, mut writer) = io::pipe().unwrap();
    fcntl_setfl(&writer, OFlags::NONBLOCK).unwrap();
    while writer.write(&[b'\n'; 4096]).is_ok() {}
    fcntl_setfl(&writer, OFlags::empty()).unwrap();
    (reader, writer)
}

#[test]
fn a_full_pipe_prevents_neither_start_nor_stop_nor_the_log_file() {
    let folder = tempfile::tempdir().unwrap();
    let port = free_port().unwrap();
    let lines = format!("clientPort={port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false");
    let config = configuration(&folder, &lines);
    let mut command = oxkeeper(&["server", "-Dzookeeper.log.file=zk.log", &config]);
    let mut server = Blocked::start(command.current_dir(folder.path()));
    wait_until("it serves", || probe::serves(loopback(port)));
    let log = folder.path().join("zk.log");
    file_with(&log, "serving clients on");
    kill_process(Pid::from_child(&server.child), Signal::TERM).unwrap();
    assert!(server.wait().success());
    assert!(fs::read_to_string(log).unwrap().ends_with("Exiting normally\n"));
}

#[test]
fn a_fatal_error_ends_the_process_and_reaches_the_output_that_works() {
    let folder = tempfile::tempdir().unwrap();
    let failing = || oxkeeper(&["server", folder.path().join("missing.cfg").to_str().unwrap()]);
    assert_eq!(Blocked::start(&mut failing()).wait().code(), Some(2));

    let errors = folder.path().join("errors");
    let (reader, writer) = full_pipe();
    let child = failing().stdout(writer).stderr(File::create(&errors).unwrap()).spawn().unwrap();
    assert_eq!(Blocked { child, _pipe: reader }.wait().code(), Some(2));
    let text = fs::read_to_string(errors).unwrap();
    assert!(text.starts_with("oxkeeper: ") && text.contains("missing.cfg"), "{text}");
}
