//! The snapshot that a leader streams to a learner: the bytes that Java sends, and no incomplete
//! snapshot is accepted.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use proto::Zxid;
use storage::snapshot::{Compression, SnapshotOptions, TransferError, send_snapshot};
use storage::vfs::{MemVfs, OsVfs, Vfs};
use storage::{Error, Incoming, RecoveryOptions};

use crate::common::*;

const ZXID: Zxid = Zxid(0x22);
const SIGNATURE: &[u8] = b"\0\0\0\x0aBenWasHere";
const SEAL: usize = 13;
const DIGEST: usize = 20 + SEAL;
const LAST_ZXID: usize = 8 + SEAL;

fn golden(variant: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(variant)
}

fn sent(vfs: &dyn Vfs, dir: &Path) -> (Vec<u8>, Result<u64, TransferError>) {
    let mut out = Vec::new();
    let result = send_snapshot(vfs, dir, ZXID, &mut out);
    (out, result)
}

/// The snapshot that Java wrote, alone on a disk.
fn plain() -> (MemVfs, Arc<dyn Vfs>, Vec<u8>) {
    let (mem, vfs) = mem();
    let file = std::fs::read(golden("plain").join("snapshot.22")).unwrap();
    mem.put("/data/version-2/snapshot.22", &file);
    (mem, vfs, file)
}

fn receive(
    vfs: &Arc<dyn Vfs>,
    options: &RecoveryOptions,
    input: &mut dyn Read,
) -> Result<Incoming, TransferError> {
    Incoming::receive(vfs, &dirs(), ZXID, options, SMALL_LOG, input, &mut |_| {})
}

#[test]
fn it_is_the_file_without_its_header_and_seals() {
    let sections = [
        ("plain", SEAL + DIGEST + LAST_ZXID),
        ("digest-off", SEAL + LAST_ZXID),
        ("no-last-zxid", SEAL + DIGEST),
        ("bare", SEAL),
    ];
    for (variant, behind) in sections {
        let file = std::fs::read(golden(variant).join("snapshot.22")).unwrap();
        let (out, result) = sent(&OsVfs, &golden(variant));
        assert!(result.unwrap() > 4);
        assert_eq!(out, [&file[16..file.len() - behind], SIGNATURE].concat(), "{variant}");
    }
    let mut file = Vec::new();
    let packed = std::fs::File::open(golden("gz").join("snapshot.22.gz")).unwrap();
    flate2::read::MultiGzDecoder::new(packed).read_to_end(&mut file).unwrap();
    let behind = SEAL + DIGEST + LAST_ZXID;
    let (out, _) = sent(&OsVfs, &golden("gz"));
    assert_eq!(out, [&file[16..file.len() - behind], SIGNATURE].concat());
    assert!(sent(&OsVfs, &golden("snappy")).0.ends_with(SIGNATURE));
}

/// A socket: gives little at a time and counts what was taken.
struct Socket<'a>(&'a [u8]);

impl Read for Socket<'_> {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let n = buf.len().min(7);
        self.0.read(&mut buf[..n])
    }
}

#[test]
fn a_learner_has_the_same_tree_and_the_next_packet_is_still_there() {
    let (_, vfs, _) = plain();
    let (_, theirs) = load(&vfs).unwrap();
    let mut stream = sent(&*vfs, &dirs().snap_dir()).0;
    stream.extend_from_slice(b"the next packet");
    for compression in [Compression::None, Compression::Gzip, Compression::Snappy] {
        let (mem, vfs) = mem();
        let snapshot = SnapshotOptions { compression, ..SnapshotOptions::default() };
        let options = RecoveryOptions { snapshot, ..RecoveryOptions::default() };
        let mut socket = Socket(&stream);
        let incoming = receive(&vfs, &options, &mut socket).unwrap();
        assert_eq!(socket.0, b"the next packet");
        assert_eq!(incoming.install().unwrap(), ZXID);
        let name = format!("/data/version-2/snapshot.22{}", compression.suffix());
        assert!(mem.read(name).is_ok());
        let (recovered, ours) = load(&vfs).unwrap();
        assert_eq!(recovered.last_zxid, ZXID);
        assert_eq!((&ours.nodes, &ours.acls), (&theirs.nodes, &theirs.acls));
        assert_eq!(ours.sessions, theirs.sessions);
    }
}

#[test]
fn a_damaged_file_is_never_signed() {
    let (mem, vfs, file) = plain();
    for at in (0..400).step_by(3).chain((400..file.len()).step_by(1009)) {
        // The version and the dbid are not looked at, but they are part of the checksum.
        let mut damaged = file.clone();
        damaged[at] ^= 0x10;
        mem.put("/data/version-2/snapshot.22", &damaged);
        let (out, result) = sent(&*vfs, &dirs().snap_dir());
        assert!(result.is_err(), "byte {at}");
        assert!(!out.ends_with(SIGNATURE), "byte {at}");
    }
    vfs.remove(Path::new("/data/version-2/snapshot.22")).unwrap();
    let (_, result) = sent(&*vfs, &dirs().snap_dir());
    assert!(matches!(result, Err(TransferError::Storage(Error::NoSnapshotAt { .. }))));
}

#[test]
fn a_stream_that_is_not_whole_is_not_used() {
    let (_, vfs, _) = plain();
    let stream = sent(&*vfs, &dirs().snap_dir()).0;
    let (mem, vfs) = mem();
    let options = RecoveryOptions::default();
    for len in (0..300).step_by(7).chain((300..stream.len()).step_by(997)).chain([stream.len() - 1])
    {
        let result = receive(&vfs, &options, &mut &stream[..len]);
        let error = result.map(|_| ()).unwrap_err();
        assert!(matches!(error, TransferError::Connection { .. }), "{len}: {error}");
        assert!(mem.list(&dirs().snap_dir().join("incoming")).unwrap().is_empty(), "{len}");
    }
    // For any bytes: an error or a tree, never a panic, and never much memory.
    for at in 0..500 {
        let mut damaged = stream.clone();
        damaged[at] = 0x7f;
        let _ = receive(&vfs, &options, &mut &damaged[..]);
    }
    let mut unsigned = stream;
    let last = unsigned.len() - 1;
    unsigned[last] ^= 1;
    let error = receive(&vfs, &options, &mut &unsigned[..]).map(|_| ()).unwrap_err();
    assert!(error.to_string().contains("its signature is missing"), "{error}");
}

#[test]
fn what_is_no_tree_is_refused_by_name() {
    let options = RecoveryOptions::default();
    let (_, vfs) = mem();
    let refused =
        |bytes: &[u8]| receive(&vfs, &options, &mut &*bytes).map(|_| ()).unwrap_err().to_string();
    let no_tables = [0; 8];
    let end = b"\0\0\0\x01/";
    assert!(refused(&[&no_tables[..], end].concat()).contains("it has no nodes"));
    let node = [&b"\0\0\0\x02/a"[..], &[0; 4 + 68]].concat();
    assert!(refused(&[&no_tables[..], &node].concat()).contains("the root is not its first node"));
    let negative = refused(&[&no_tables[..], b"\xff\0\0\0"].concat());
    assert!(negative.contains("a node's path has length -16777216"), "{negative}");
    let huge = refused(&[&no_tables[..], b"\x7f\0\0\0"].concat());
    assert!(huge.contains("the connection broke"), "{huge}");
}
