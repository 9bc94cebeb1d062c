//! Servers and commands on files with large records or with damage.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::process::Signal;
use tempfile::TempDir;
use testkit::client::{Client, Hello};
use testkit::ensemble::EnsembleOptions;
use testkit::java::ServerKind::Ox;
use testkit::poll::eventually;
use testkit::process::{four_letter_word, loopback};

use crate::program::{Server, configuration, oxkeeper, texts};

const LINES: &str = "clientPort=0\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n\
                     preAllocSize=64\n4lw.commands.whitelist=mntr";
const LARGE_BYTES: usize = 5_000_000;
const RAISED: &str = "-Djute.maxbuffer=8000000";

fn run(arguments: &[&str]) -> (i32, String, String) {
    texts(&oxkeeper(arguments).output().unwrap())
}

/// Runs a server with a raised limit that creates these nodes; returns its configuration.
fn write(folder: &TempDir, nodes: &[(&str, &[u8])]) -> String {
    let config = configuration(folder, LINES);
    let mut server = Server::start(&["server", RAISED, &config], folder.path());
    // The snapshot of each start begins a new log, and the tests expect a single one.
    let metrics = || four_letter_word(loopback(server.port), "mntr", Duration::from_secs(10));
    eventually(|| metrics().unwrap().contains("zk_cnt_snapshottime\t1"));
    let mut client = Client::connect(loopback(server.port), &Hello::default()).unwrap();
    for (path, data) in nodes {
        client.create(path, data, 0).unwrap();
    }
    server.signal(Signal::TERM);
    config
}

fn children(folder: &TempDir, config: &str) -> Vec<String> {
    let mut server = Server::start(&["server", config], folder.path());
    let mut client = Client::connect(loopback(server.port), &Hello::default()).unwrap();
    let mut names = client.get_children("/", false).unwrap();
    server.signal(Signal::TERM);
    names.sort();
    names
}

/// Everything below `dir`; a directory has no content.
fn contents(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut all = BTreeMap::new();
    for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            all.extend(contents(&path));
        }
        all.insert(path.clone(), fs::read(&path).unwrap_or_default());
    }
    all
}

#[test]
fn every_reader_takes_a_record_above_its_own_limit() {
    let folder = tempfile::tempdir().unwrap();
    let config = write(&folder, &[("/large", &vec![b'x'; LARGE_BYTES])]);
    let data = folder.path().join("data");
    let (data, log) = (data.to_str().unwrap(), data.join("version-2/log.1"));
    let assert_prints = |arguments: &[&str], text: &str| {
        let (code, out, errors) = run(arguments);
        assert!(code == 0 && out.contains(text), "{arguments:?}: {errors}");
    };
    assert_prints(&["txnlog", log.to_str().unwrap()], "EOF reached after 2 txns");
    assert_prints(&["changes", "/", "--from", data], "create /large");
    assert_prints(&["accept-data-loss", &config], "intact");
    assert!(!run(&["doctor", &config]).1.contains("log.1"));

    let mut server = Server::start(&["server", &config], folder.path());
    let snapshot = folder.path().join("data/version-2/snapshot.2");
    testkit::poll::wait_until("the start has written a snapshot", || snapshot.exists());
    server.signal(Signal::TERM);
    assert_prints(&["snapshot", snapshot.to_str().unwrap()], "dataLength = 5000000");
    fs::remove_file(log).unwrap();
    assert_eq!(children(&folder, &config), ["large", "zookeeper"]);
}

#[test]
fn a_member_catches_up_with_a_node_above_its_own_limit() {
    let flags = tempfile::NamedTempFile::new().unwrap();
    fs::write(&flags, RAISED).unwrap();
    let options =
        EnsembleOptions::voters([Ox; 3]).env("JVMFLAGS", format!("@{}", flags.path().display()));
    let mut ensemble = options.start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    ensemble.stop(3).unwrap();
    ensemble.wait_until_all_serve().unwrap();
    ensemble.client(1).unwrap().create("/large", &vec![b'x'; LARGE_BYTES], 0).unwrap();
    fs::write(&flags, "").unwrap();
    for is_wiped in [false, true] {
        if is_wiped {
            ensemble.stop(3).unwrap();
            ensemble.wipe(3).unwrap();
        }
        ensemble.start(3).unwrap();
        ensemble.wait_until_all_serve().unwrap();
        let stat = ensemble.client(3).unwrap().exists("/large", false).unwrap().unwrap();
        assert_eq!(stat.data_length as usize, LARGE_BYTES);
    }
}

#[test]
fn accept_data_loss_changes_nothing_until_it_is_told_to() {
    let folder = tempfile::tempdir().unwrap();
    let config = write(&folder, &[("/a", b"first"), ("/b", b"second"), ("/c", b"third")]);
    let log = folder.path().join("data/version-2/log.1");
    let mut damaged = fs::read(&log).unwrap();
    let at = damaged.windows(6).position(|bytes| bytes == b"second").unwrap();
    damaged[at] ^= 1;
    fs::write(&log, &damaged).unwrap();
    let before = contents(folder.path());

    let plan = "The history will end at 0x2. It had reached at least 0x4.";
    for (options, code, text) in [
        (&["--dry-run"][..], 0, plan),
        (&["--yes", "-Dzookeeper.forceSync=yes", "--dry-run"], 0, plan),
        (&["--yes", "--help"], 0, "Usage:"),
        (&["--yes", "--dryrun"], 2, "--dryrun"),
        (&["--yes", "-n"], 2, "-n"),
        (&[], 1, "Pass --yes"),
    ] {
        let (exit, out, errors) = run(&[&["accept-data-loss", &config], options].concat());
        assert!(exit == code && (out + &errors).contains(text), "{options:?}: {exit} {errors}");
        assert!(contents(folder.path()) == before, "{options:?}");
    }
    let (code, out, _) = run(&["accept-data-loss", &config, "--yes"]);
    assert!(code == 0 && out.contains(plan), "{out}");
    assert!(fs::read(log.with_file_name("set-aside").join("log.1")).unwrap() == damaged);
    assert_eq!(children(&folder, &config), ["a", "zookeeper"]);
}

#[test]
fn a_dry_run_of_a_recovery_repairs_no_file() {
    let options = EnsembleOptions::voters([Ox; 3]).config("preAllocSize", 64);
    let mut ensemble = options.start().unwrap();
    ensemble.wait_until_all_serve().unwrap();
    ensemble.client(1).unwrap().create("/a", b"", 0).unwrap();
    let copy = tempfile::NamedTempFile::new().unwrap();
    let config = copy.path();
    fs::copy(ensemble.config_path(1).unwrap(), config).unwrap();
    ensemble.ids().into_iter().for_each(|id| ensemble.kill(id));
    let dir = ensemble.data_dir(1);
    fs::write(dir.join("version-2/staged-snapshot.5"), "left by the kill").unwrap();
    let before = contents(dir);
    let (code, out, errors) = run(&["member", "recover", config.to_str().unwrap(), "--dry-run"]);
    assert!(code == 0 && out.contains("Nothing was changed"), "{out}{errors}");
    assert!(contents(dir) == before);
}

#[test]
fn a_dry_run_of_a_purge_removes_nothing() {
    let folder = tempfile::tempdir().unwrap();
    write(&folder, &[]);
    let data = folder.path().join("data");
    let snapshot = |zxid| data.join(format!("version-2/snapshot.{zxid}"));
    for zxid in 5..8 {
        fs::copy(snapshot(0), snapshot(zxid)).unwrap();
    }
    let purge = |option| run(&["purge", data.to_str().unwrap(), "-n", "3", option]);
    let (code, out, _) = purge("--dry-run");
    assert!(code == 0 && out.contains(&format!("Would remove {}", snapshot(0).display())), "{out}");
    assert_eq!(purge("--dryrun").0, 1);
    assert!(snapshot(0).exists());
}
