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
                assert_eq!((recovered.integrity, last), (Integrity::Unsure, Zxid::new(1, 3)));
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
fn the_same_loss_in_the_original_stops_only_a_standalone_server() {
    let vfs = with_zeros(usize::MAX, &[]);
    assert!(files(&vfs).open_standalone().is_err());
    assert_eq!(start(&vfs).1.integrity, Integrity::Unsure);
}

#[test]
fn a_log_that_ends_early_ranks_by_its_last_record() {
    let (vfs, mut disk) = ten_writes();
    disk.execute(StorageCommand::CurrentEpoch(Epoch(5))).unwrap();
    zero_log_from(&vfs, 200);
    for _ in 0..2 {
        let Recovered { position, integrity, .. } = start(&vfs).1;
        assert_eq!((integrity, position.accepted), (Integrity::Unsure, Epoch(5)));
        assert_eq!(position.current, Epoch(1));
    }
}

#[test]
fn the_copy_of_a_stopped_server_must_be_complete() {
    let (vfs, disk) = ten_writes();
    disk.close(Zxid::ZERO);
    [STATE, SNAPSHOT, LOG].iter().for_each(|path| replace_by_copy(&vfs, path));
    assert_eq!(start(&vfs.crash(Crash::KeepAll)).1.integrity, Integrity::Intact);
    zero_log_from(&vfs, 200);
    assert!(files(&vfs).open_standalone().is_err());
}

#[test]
fn overwritten_files_are_a_copy_only_if_they_lack_their_end() {
    for (upto, expected) in [(200, Integrity::Intact), (usize::MAX, Integrity::Unsure)] {
        let vfs = with_zeros(upto, &[]);
        vfs.put(SNAPSHOT, &vfs.read(SNAPSHOT).unwrap());
        assert_eq!(start(&vfs).1.integrity, expected);
        assert_eq!(start(&with_zeros(upto, &[LOG])).1.integrity, expected);
    }
}

#[test]
fn a_complete_copy_votes_but_is_no_witness() {
    let recovered = start(&with_zeros(200, &[SNAPSHOT, LOG])).1;
    assert_eq!(recovered.integrity, Integrity::Intact);
    assert!(recovered.copy_of.is_some());
}

#[test]
fn a_backup_is_recognized_over_the_files_of_a_stopped_server() {
    let (vfs, mut disk) = ten_writes();
    disk.checkpoint(Zxid::ZERO);
    let backup = vfs.read(STATE).unwrap();
    disk.close(Zxid::ZERO);
    vfs.put(STATE, &backup);
    zero_log_from(&vfs, 200);
    assert!(files(&vfs).open_standalone().is_ok());
}

#[test]
fn a_copy_that_has_started_is_an_original() {
    let vfs = with_zeros(usize::MAX, &[STATE]);
    files(&vfs).open_standalone().unwrap();
    zero_log_from(&vfs, 100);
    assert!(files(&vfs).open_standalone().is_err());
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
    assert!(files(&vfs).open_standalone().is_ok());
}

#[test]
fn another_owner_does_not_hide_a_deleted_log() {
    let vfs = touched_and_without_newest_log();
    assert!(files(&vfs).open_standalone().is_err());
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
