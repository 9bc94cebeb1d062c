//! What a restarted member can replay for others.

use zab::history::History;

use super::snapshots::write_snapshot;
use super::*;

/// After ten writes in epoch 1, a log and a snapshot for each of `zxids`.
fn with_logs(zxids: [(u32, u32); 3]) -> MemVfs {
    let (vfs, mut disk) = ten_writes();
    for (epoch, counter) in zxids {
        let zxid = Zxid::new(epoch, counter);
        disk.execute(StorageCommand::CurrentEpoch(Epoch(epoch))).unwrap();
        disk.roll().unwrap();
        disk.append(zxid, &error_txn(zxid)).unwrap();
        disk.commit().unwrap();
        write_snapshot(&files(&vfs), 0).unwrap();
    }
    vfs
}

fn timeline(vfs: &MemVfs) -> zab::Timeline {
    let opened = files(vfs).open_member(MemberOptions::default()).unwrap();
    assert_eq!(opened.recovered.integrity, Integrity::Intact);
    opened.loaded.restored.timeline.unwrap()
}

#[test]
fn logs_before_the_newest_snapshot_are_replayed() {
    let timeline = timeline(&with_logs([(1, 11), (1, 12), (1, 13)]));
    let lagging = Zxid::new(1, 3);
    assert_eq!(timeline.floor(lagging), Some(lagging));
    assert!(timeline.fingerprint(lagging).record.is_some());
}

#[test]
fn nothing_before_a_missing_or_damaged_log_is_replayed() {
    const MIDDLE: &str = "/data/version-2/log.10000000b";
    let vfs = with_logs([(1, 11), (1, 12), (1, 13)]);
    let mut bytes = vfs.read(MIDDLE).unwrap();
    bytes[30] ^= 1;
    vfs.put(MIDDLE, &bytes);
    assert_eq!(timeline(&vfs).first(), Some(Zxid::new(1, 12)));
    vfs.remove(MIDDLE.as_ref()).unwrap();
    assert_eq!(timeline(&vfs).first(), Some(Zxid::new(1, 12)));
}

#[test]
fn the_end_of_an_earlier_epoch_is_not_guessed() {
    let timeline = timeline(&with_logs([(2, 1), (2, 2), (2, 3)]));
    assert_eq!(timeline.first(), Some(Zxid::new(2, 1)));
    assert_eq!(timeline.floor(Zxid::new(1, 10)), None);
}
