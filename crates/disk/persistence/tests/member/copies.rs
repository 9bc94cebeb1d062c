//! Directories that were copied while their server ran, or whose files were replaced by name.

use super::*;

const STATE: &str = "/data/version-2/oxkeeper.state";
const SNAPSHOT: &str = "/data/version-2/snapshot.0";

fn replace_by_copy(vfs: &MemVfs, path: &str) {
    let bytes = vfs.read(path).unwrap();
    vfs.remove(path.as_ref()).unwrap();
    vfs.put(path, &bytes);
}

/// The state file knows ten transactions, and the log has zeros in their middle.
fn with_zeros(upto: usize, copied: &[&str]) -> MemVfs {
    let (vfs, mut disk) = ten_writes();
    disk.checkpoint(Zxid::new(1, 10));
    let mut log = vfs.read(LOG).unwrap();
    let upto = upto.min(log.len());
    log[200..upto].fill(0);
    vfs.put(LOG, &log);
    copied.iter().for_each(|path| replace_by_copy(&vfs, path));
    vfs
}

#[test]
fn a_copy_starts_and_knows_that_it_may_have_forgotten() {
    // The server may have overtaken the program that copied its log.
    for upto in [usize::MAX, 350] {
        for copied in [&[STATE, SNAPSHOT, LOG][..], &[STATE], &[SNAPSHOT, LOG]] {
            let (member, alone) = (with_zeros(upto, copied), with_zeros(upto, copied));
            for _ in 0..2 {
                let (_, recovered, last) = start(&member);
                assert_eq!((recovered.integrity, last), (Integrity::New, Zxid::new(1, 3)));
                assert_eq!(recovered.position.accepted, Epoch(1));
                assert_eq!(
                    files(&alone).open_standalone().unwrap().loaded.restored.last_zxid,
                    last
                );
            }
        }
    }
}

#[test]
fn the_same_loss_in_the_original_is_damage() {
    let vfs = with_zeros(usize::MAX, &[]);
    assert_eq!(start(&vfs).1.integrity, Integrity::Damaged { had: None });
}

#[test]
fn overwritten_files_are_a_copy_only_if_they_lack_their_end() {
    for (upto, expected) in [(200, Integrity::Intact), (usize::MAX, Integrity::New)] {
        let vfs = with_zeros(upto, &[]);
        vfs.put(SNAPSHOT, &vfs.read(SNAPSHOT).unwrap());
        assert_eq!(start(&vfs).1.integrity, expected);
        assert_eq!(start(&with_zeros(upto, &[LOG])).1.integrity, expected);
    }
}

#[test]
fn other_files_are_a_copy_however_far_they_reach() {
    let recovered = start(&with_zeros(200, &[SNAPSHOT, LOG])).1;
    assert_eq!(recovered.integrity, Integrity::New);
    assert!(recovered.copy_of.is_some());
}

#[test]
fn a_backup_is_recognized_over_the_files_of_a_stopped_server() {
    let (vfs, disk) = ten_writes();
    let backup = vfs.read(STATE).unwrap();
    disk.close(Zxid::ZERO);
    vfs.put(STATE, &backup);
    assert_eq!(start(&vfs).1.integrity, Integrity::New);
}

#[test]
fn a_copy_that_has_started_is_an_original() {
    let vfs = with_zeros(usize::MAX, &[STATE]);
    start(&vfs);
    zero_log_from(&vfs, 100);
    assert_eq!(start(&vfs).1.integrity, Integrity::Damaged { had: None });
}

#[test]
fn a_flipped_bit_is_damage_in_a_copy_too() {
    let vfs = with_zeros(200, &[STATE]);
    let mut log = vfs.read(LOG).unwrap();
    log[40] ^= 1;
    vfs.put(LOG, &log);
    assert!(files(&vfs).open_standalone().is_err());
}

fn touched_and_without_newest_log() -> MemVfs {
    let (vfs, mut disk) = ten_writes();
    let zxid = Zxid::new(1, 11);
    disk.roll().unwrap();
    disk.append(zxid, &error_txn(zxid)).unwrap();
    disk.commit().unwrap();
    vfs.put(SNAPSHOT, &vfs.read(SNAPSHOT).unwrap());
    vfs.remove("/data/version-2/log.10000000b".as_ref()).unwrap();
    vfs
}

#[test]
fn earlier_logs_in_place_of_all_are_a_restore() {
    let vfs = touched_and_without_newest_log();
    replace_by_copy(&vfs, LOG);
    assert_eq!(start(&vfs).1.integrity, Integrity::New);
}

#[test]
fn another_owner_does_not_hide_a_deleted_log() {
    let vfs = touched_and_without_newest_log();
    assert_eq!(start(&vfs).1.integrity, Integrity::Damaged { had: None });
}

#[test]
fn a_length_that_reaches_into_the_padding_is_damage_in_a_copy_too() {
    let vfs = with_zeros(200, &[STATE, SNAPSHOT, LOG]);
    let mut log = vfs.read(LOG).unwrap();
    log.resize(8 << 20, 0);
    // The second byte of the first record's length.
    log[16 + 9] = 0x40;
    vfs.put(LOG, &log);
    assert!(files(&vfs).open_standalone().is_err());
}
