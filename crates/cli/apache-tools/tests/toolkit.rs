//! Our tools and Apache's on the same files: equal output, equal files, equal exit codes.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;

use apache_tools::toolkit::{self, Console, Settings};
use proto::{
    AclList, CreateKind, CreateTxn, Data, OpCode, SessionId, StatPersisted, Txn, TxnDigest,
    TxnHeader, TxnRecord, Zxid,
};
use storage::snapshot::{Compression, SnapshotOptions, SnapshotTail, SnapshotWriter, ZxidDigest};
use storage::vfs::OsVfs;
use tempfile::TempDir;
use testkit::java::{java_class_path, skip};

/// One of the tools, ours and theirs.
#[derive(Clone, Copy)]
struct Tool {
    ours: fn(&[String], Settings, &mut Console<'_>) -> u8,
    theirs: &'static str,
}

const TXNLOG: Tool = Tool { ours: toolkit::txnlog, theirs: "persistence.TxnLogToolkit" };
const SNAPSHOT: Tool = Tool { ours: toolkit::snapshot, theirs: "SnapshotFormatter" };
const SUMMARY: Tool = Tool { ours: toolkit::snapshot_summary, theirs: "SnapshotRecursiveSummary" };
const CHOP: Tool = Tool { ours: toolkit::chop, theirs: "util.LogChopper" };
const TRACE: Tool = Tool { ours: toolkit::trace, theirs: "TraceFormatter" };
const COMPARE: Tool = Tool { ours: toolkit::snapshot_compare, theirs: "SnapshotComparer" };

/// What a tool did.
#[derive(Debug, PartialEq, Eq)]
struct Outcome {
    output: String,
    /// Empty where Java prints a stack trace.
    errors: String,
    code: i32,
}

impl Tool {
    fn run_ours(self, words: &[&str], input: &str) -> Outcome {
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        let (mut output, mut errors) = (Vec::new(), Vec::new());
        let mut input = input.as_bytes();
        let mut console = Console::new(&mut input, &mut output, &mut errors);
        let code = (self.ours)(&words, Settings::default(), &mut console);
        drop(console);
        Outcome { output: text(output), errors: text(errors), code: code.into() }
    }

    fn run_theirs(self, class_path: &str, words: &[&str], input: &str) -> Outcome {
        let mut java = Command::new("java")
            // Starts sooner.
            .args(["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"])
            .args(["-Dfile.encoding=UTF-8", "-Dsun.stdout.encoding=UTF-8"])
            .args(["-Dstdout.encoding=UTF-8", "-Duser.language=en", "-Duser.country=US"])
            .args(["-cp", class_path])
            .arg(format!("org.apache.zookeeper.server.{}", self.theirs))
            .args(words)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        java.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        let done = java.wait_with_output().unwrap();
        // The log of the program is no output of the tool. Java 20 and later put a narrow space
        // before AM and PM.
        let output = text(done.stdout).replace('\u{202f}', " ");
        let output = output.split_inclusive('\n').filter(|line| !line.contains("ServiceUtils@"));
        Outcome {
            output: output.collect(),
            errors: text(done.stderr),
            code: done.status.code().unwrap(),
        }
    }

    /// Runs both and compares everything but times.
    #[track_caller]
    fn check(self, class_path: &str, words: &[&str], input: &str) -> String {
        let mut theirs = self.run_theirs(class_path, words, input);
        let mut ours = self.run_ours(words, input);
        if theirs.errors.starts_with("Exception in thread") {
            assert!(!ours.errors.is_empty(), "{words:?}: no sentence for {}", theirs.errors);
            theirs.errors.clear();
            ours.errors.clear();
        }
        for outcome in [&mut ours, &mut theirs] {
            outcome.output = without_times(&outcome.output);
        }
        for (ours, theirs) in ours.output.lines().zip(theirs.output.lines()) {
            assert_eq!(ours, theirs, "{words:?}");
        }
        assert_eq!(ours, theirs, "{words:?}");
        ours.output
    }
}

fn text(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).unwrap()
}

/// Takes out how long something took and when it was.
fn without_times(output: &str) -> String {
    let line = |line: &str| match line.split_once("\"timestamp\":") {
        Some((start, rest)) => format!("{start}{}", rest.trim_start_matches(char::is_numeric)),
        None if line.ends_with(" seconds\n") => {
            line.rsplit_once(" in ").map_or(line, |(start, _)| start).to_owned() + "\n"
        }
        None => line.to_owned(),
    };
    output.split_inclusive('\n').map(line).collect()
}

/// The class path, or `None` after saying that the test is skipped.
fn java(test: &str) -> Option<String> {
    java_class_path().map_err(|why| skip(test, &why)).ok()
}

fn path_text(path: &Path) -> &str {
    path.to_str().unwrap()
}

// --- Logs

const TIME_MS: i64 = 1_795_397_856_749;

fn record(zxid: i64, txn: Txn) -> Vec<u8> {
    let header = TxnHeader {
        client_id: SessionId(0x1_0000_0123_4567),
        cxid: zxid as i32,
        zxid: Zxid(zxid),
        time_ms: TIME_MS + zxid * 1_234_567,
        op: txn.op().code(),
    };
    let digest = Some(TxnDigest { version: 2, tree_digest: zxid });
    let mut bytes = Vec::new();
    TxnRecord { header, txn, digest, writer: None }.encode(&mut bytes);
    bytes
}

fn create(kind: CreateKind, path: &str, data: Option<&[u8]>) -> Txn {
    let acl = AclList::open();
    Txn::Create(CreateTxn { kind, path: path.into(), data: data.into(), acl, parent_cversion: 7 })
}

/// Every kind of transaction, with texts that need care.
fn transactions() -> Vec<Txn> {
    let data = |bytes: &[u8]| Data::new(bytes);
    let odd = "/ünï,}%\u{1f600}";
    vec![
        Txn::CreateSession { timeout_ms: 30_000 },
        create(CreateKind::Create { ephemeral: false }, odd, Some("hello, wörld\n".as_bytes())),
        create(CreateKind::Create2 { ephemeral: true }, "/e", None),
        create(CreateKind::Container, "/c", Some(b"")),
        create(CreateKind::Ttl { ttl_ms: 1_000_000 }, "/t", Some(b"\xff\xfe\xed\xa0\x80\xf0\x9f")),
        Txn::SetData { path: odd.into(), data: data(b"\0\r\n"), version: 3 },
        Txn::Reconfig { path: "/zookeeper/config".into(), data: data(b"server.1=a"), version: -1 },
        Txn::SetAcl { path: odd.into(), acl: AclList::open(), version: 1 },
        Txn::Error { code: -101 },
        Txn::Multi(vec![
            Txn::Delete { path: odd.into() },
            Txn::Check { path: "/c".into(), version: 9 },
            Txn::Error { code: -2 },
        ]),
        Txn::Delete { path: odd.into() },
        Txn::DeleteContainer { path: "/c".into() },
        Txn::CloseSession { paths: Some(vec!["/e".into(), odd.into()]) },
        Txn::CloseSession { paths: None },
    ]
}

fn checksum(payload: &[u8]) -> u64 {
    let (low, high) = payload.iter().fold((1_u64, 0_u64), |(low, high), byte| {
        let low = (low + u64::from(*byte)) % 65_521;
        (low, (high + low) % 65_521)
    });
    high << 16 | low
}

fn frame(sum: u64, payload: &[u8]) -> Vec<u8> {
    let length = (payload.len() as u32).to_be_bytes();
    [&sum.to_be_bytes()[..], &length, payload, b"B"].concat()
}

fn write_log(path: &Path, frames: &[Vec<u8>], end: &[u8]) {
    let header = b"ZKLG\0\0\0\x02\0\0\0\0\0\0\0\0".to_vec();
    fs::write(path, [header, frames.concat(), end.to_vec()].concat()).unwrap();
}

fn good_frames() -> Vec<Vec<u8>> {
    let records = transactions().into_iter().zip(1..).map(|(txn, zxid)| record(zxid, txn));
    records.map(|payload| frame(checksum(&payload), &payload)).collect()
}

/// The good records with one bit changed at many places, as far as they can still be read.
fn damaged_frames(folder: &Path) -> Vec<Vec<u8>> {
    let probe = folder.join("probe");
    let mut random = 4711_u64;
    let mut frames = Vec::new();
    for (txn, zxid) in transactions().into_iter().zip(1..) {
        // Java ends with an exception where the list of paths is damaged; we show the record.
        if txn.op() == OpCode::CloseSession {
            continue;
        }
        let payload = record(zxid, txn);
        for _ in 0..60 {
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695);
            let bit = (random >> 33) as usize % (payload.len() * 8);
            let mut damaged = payload.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let damaged = frame(checksum(&payload), &damaged);
            write_log(&probe, std::slice::from_ref(&damaged), b"");
            if TXNLOG.run_ours(&[path_text(&probe)], "").code == 0 {
                frames.push(damaged);
            }
        }
    }
    assert!(frames.len() > 100, "only {} damaged records can be read", frames.len());
    frames
}

#[test]
fn logs_are_printed_whole_cut_and_damaged() {
    let Some(java) = java("logs_are_printed_whole_cut_and_damaged") else { return };
    let folder = TempDir::new().unwrap();
    let log = folder.path().join("log.1");
    let good = good_frames();
    write_log(&log, &[good.clone(), damaged_frames(folder.path())].concat(), &[0; 100]);
    let output = TXNLOG.check(&java, &[path_text(&log)], "");
    assert!(output.contains("CRC ERROR - "), "{output}");
    // Inside a record, where its end mark should be, and with another mark.
    let cut = &good[3][..good[3].len() - 5];
    for end in [cut, &good[3][..good[3].len() - 1], &[cut, b"12345"].concat()] {
        write_log(&log, &good[..3], end);
        TXNLOG.check(&java, &[path_text(&log)], "");
    }
}

#[test]
fn damaged_logs_are_repaired_to_the_same_file() {
    let Some(java) = java("damaged_logs_are_repaired_to_the_same_file") else { return };
    let folder = TempDir::new().unwrap();
    let log = folder.path().join("log.1");
    let mut frames = good_frames();
    for at in [2, 5, 6] {
        frames[at][7] ^= 1;
    }
    write_log(&log, &frames, &[0; 100]);
    for (words, input) in [(["-r", "-y"], ""), (["-r", "-v"], "maybe yes\nn Y")] {
        let words = [words[0], words[1], path_text(&log)];
        let fixed = folder.path().join("log.1.fixed");
        let theirs = TXNLOG.run_theirs(&java, &words, input);
        let their_file = fs::read(&fixed).unwrap();
        fs::remove_file(&fixed).unwrap();
        assert_eq!(TXNLOG.run_ours(&words, input), theirs);
        assert!(fs::read(&fixed).unwrap() == their_file, "{words:?}: the files differ");
        assert!(theirs.output.ends_with("fixed CRC error(s)\n"), "{theirs:?}");
        // A file that is there is not replaced.
        assert_eq!(TXNLOG.run_ours(&words, "").code, 1);
        fs::remove_file(&fixed).unwrap();
    }
}

#[test]
fn logs_are_cut_at_the_same_place() {
    let Some(java) = java("logs_are_cut_at_the_same_place") else { return };
    let folder = TempDir::new().unwrap();
    let log = folder.path().join("log.1");
    // Gaps: within an epoch, to the middle of the next, and to the start of one.
    let zxids = [1, 2, 5, 0x1_0000_0003, 0x2_0000_0001, 0x2_0000_0002];
    let record = |zxid| record(zxid, Txn::Error { code: -4 });
    let frames: Vec<Vec<u8>> =
        zxids.iter().map(|zxid| frame(checksum(&record(*zxid)), &record(*zxid))).collect();
    write_log(&log, &frames, b"");
    for (zxid, decimal) in
        [("0x200000001", "8589934593"), ("3", "3"), ("0x200000002", "8589934594")]
    {
        let words = ["-c", "-z", zxid, path_text(&log)];
        let theirs = TXNLOG.run_theirs(&java, &words, "");
        let target = folder.path().join(format!("log.1.chopped{decimal}"));
        let their_file = fs::read(&target).unwrap();
        assert_eq!(TXNLOG.run_ours(&words, ""), theirs);
        assert_eq!(fs::read(&target).unwrap(), their_file, "{zxid}");
    }
}

#[test]
fn the_chopper_by_itself_names_its_file_and_has_an_exit_code() {
    let Some(java) = java("the_chopper_by_itself") else { return };
    let folder = TempDir::new().unwrap();
    let (log, target) = (folder.path().join("log.1"), folder.path().join("cut"));
    write_log(&log, &good_frames(), b"");
    for zxid in ["4", "0x3", "99", "abc"] {
        let words = [zxid, path_text(&log), path_text(&target)];
        let theirs = CHOP.run_theirs(&java, &words, "");
        let their_file = fs::read(&target).unwrap();
        assert_eq!(CHOP.run_ours(&words, ""), theirs);
        assert!(fs::read(&target).unwrap() == their_file, "{zxid}: the files differ");
    }
    assert_eq!(CHOP.run_ours(&["4", path_text(&log), path_text(&target)], "").code, 0);
    CHOP.check(&java, &["4"], "");
    CHOP.check(&java, &["4", "/no/such/log.1", path_text(&target)], "");
}

/// A request of a trace: place, times and ids, then the request itself.
fn traced(op: i32, request: &[u8]) -> Vec<u8> {
    let mut bytes = vec![b'c'];
    bytes.extend(TIME_MS.to_be_bytes());
    bytes.extend(0x1_0000_0123_4567_i64.to_be_bytes());
    bytes.extend(7_i32.to_be_bytes());
    bytes.extend(0x1_0000_0002_i64.to_be_bytes());
    bytes.extend([5_i32, op, request.len() as i32].map(i32::to_be_bytes).concat());
    bytes.extend(request);
    bytes
}

#[test]
fn traces_are_printed_to_their_end() {
    let Some(java) = java("traces_are_printed_to_their_end") else { return };
    let folder = TempDir::new().unwrap();
    let file = folder.path().join("trace");
    let records = [traced(5, b"\0\0\0\x02/a\0\0\0\0"), traced(-10, b"12345678"), traced(77, b"")];
    fs::write(&file, records.concat()).unwrap();
    let output = TRACE.check(&java, &[path_text(&file)], "");
    assert!(output.contains("op=setData zxid=0x100000002 txnType=5 len=10 path=/a\n"), "{output}");
    TRACE.check(&java, &[], "");
}

// --- Snapshots

/// A snapshot with a quota, a wide folder, ephemerals and names that need care.
fn write_snapshot(folder: &Path, zxid: i64, compression: Compression, wide: usize) -> PathBuf {
    let sessions: Vec<(SessionId, i32)> =
        (0..20).map(|i| (SessionId(0x1_0000_0000_0000 * (i % 3 + 1) + i * 37), 4000)).collect();
    let options = SnapshotOptions { compression, ..SnapshotOptions::default() };
    let mut writer =
        SnapshotWriter::create(Arc::new(OsVfs), folder, Zxid(zxid), options, &sessions, &[])
            .unwrap();
    let mut node = |path: &str, data: Option<&[u8]>, owner: i64| {
        let number = path.len() as i64;
        let stat = StatPersisted {
            czxid: Zxid(number),
            mzxid: Zxid(number + 1),
            pzxid: Zxid(number + 2),
            ctime_ms: TIME_MS + number * 86_400_000,
            mtime_ms: TIME_MS + number * 999_999,
            version: 3,
            cversion: -1,
            aversion: 1,
            ephemeral_owner: owner,
        };
        writer.node(path, data, -1, &stat).unwrap();
    };
    node("/", Some(b""), 0);
    for path in ["/zookeeper", "/zookeeper/config", "/zookeeper/quota", "/zookeeper/quota/wide"] {
        node(path, Some(b""), 0);
    }
    node("/zookeeper/quota/wide/zookeeper_limits", Some(b"count=5,bytes=-1"), 0);
    node("/zookeeper/quota/wide/zookeeper_stats", Some(b"count=0,bytes=0"), 0);
    node("/wide", None, 0);
    for i in 0..wide {
        node(&format!("/wide/n-{i:010}"), Some(&vec![b'x'; i % 7]), 0);
    }
    node("/wide/n-0000000003/deep", Some(b"\xff\0"), 0);
    node("/wide/n-0000000003/deep/er", Some(b"data"), 0);
    for name in ["/Aa", "/BB", "/\"q\\\t\u{1}\u{7f}", "/\u{1f600}", "/\u{ff01}", "/é"] {
        node(name, Some(name.as_bytes()), sessions[4].0.0);
    }
    node("/container", None, i64::MIN);
    let digest = Some(ZxidDigest { zxid: Zxid(zxid), version: 2, digest: 77 });
    writer.finish(&SnapshotTail { digest, last_zxid: Some(Zxid(zxid)) }).unwrap().path
}

#[test]
fn snapshots_are_printed_plain_and_compressed() {
    let Some(java) = java("snapshots_are_printed_plain_and_compressed") else { return };
    let folder = TempDir::new().unwrap();
    for (compression, option) in
        [(Compression::None, "-d"), (Compression::Gzip, "-json"), (Compression::Snappy, "")]
    {
        let file = write_snapshot(folder.path(), 0x7f, compression, 700);
        let words = [option, path_text(&file)];
        let words = if option.is_empty() { &words[1..] } else { &words };
        SNAPSHOT.check(&java, words, "");
    }
}

#[test]
fn damaged_snapshots_are_shown_or_refused_alike() {
    let Some(java) = java("damaged_snapshots_are_shown_or_refused_alike") else { return };
    let folder = TempDir::new().unwrap();
    let file = write_snapshot(folder.path(), 1, Compression::None, 10);
    let good = fs::read(&file).unwrap();
    let at = good.windows(4).position(|bytes| bytes == b"data").unwrap();
    // A changed byte of data, a lost end, and a lost half.
    let mut changed = good.clone();
    changed[at] ^= 1;
    for (bytes, code) in
        [(&changed[..], 0), (&good[..good.len() - 30], 0), (&good[..good.len() / 2], 1)]
    {
        fs::write(&file, bytes).unwrap();
        SNAPSHOT.check(&java, &["-d", path_text(&file)], "");
        assert_eq!(SNAPSHOT.run_ours(&["-d", path_text(&file)], "").code, code);
    }
}

#[test]
fn snapshots_are_summed_up_and_compared() {
    let Some(java) = java("snapshots_are_summed_up_and_compared") else { return };
    let folder = TempDir::new().unwrap();
    let left = write_snapshot(folder.path(), 1, Compression::None, 10);
    let right = write_snapshot(folder.path(), 2, Compression::Gzip, 14);
    SUMMARY.check(&java, &[path_text(&right), "/", "1"], "");
    let words = ["-l", path_text(&left), "-r", path_text(&right), "-b", "3", "-n", "1"];
    COMPARE.check(&java, &[&words[..], &["-d"]].concat(), "");
    let answers = "1\n/wide\n\n7\n/no\nwhat\n4\n\n";
    COMPARE.check(&java, &[&words[..], &["-i"]].concat(), answers);
}

#[test]
fn usage_errors_have_the_same_messages() {
    let Some(java) = java("usage_errors_have_the_same_messages") else { return };
    for (tool, words) in [
        (TXNLOG, &["-h"][..]),
        (TXNLOG, &["-x", "f"]),
        (TXNLOG, &["/no/such/log.1"]),
        (SNAPSHOT, &["/no/such/snapshot.1"]),
        (SNAPSHOT, &["-d"]),
        (SUMMARY, &["f", "/", "x"]),
        (COMPARE, &["-l", "f", "-b", "1"]),
    ] {
        tool.check(&java, words, "");
    }
}
