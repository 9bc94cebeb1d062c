//! Merges small log segments, so that the number of files follows the size of the log, not its age.

use std::ops;
use std::thread;

use super::Destination;
use crate::error::{Error, Result};
use crate::manifest::{Manifest, Range, Segment};
use crate::segment::HEADER;
use crate::store::read_checked;

/// Segments are merged up to about this size.
pub(super) const MERGED_BYTES: u64 = 16 << 20;
/// A segment of this size is never rewritten.
const FINAL_BYTES: u64 = MERGED_BYTES / 2;
/// So many segments of one level become one of the next.
const FAN_IN: usize = 16;

/// Writes at most one merged segment, and lists it in place of its parts.
pub(super) fn merge(destination: &Destination, manifest: &mut Manifest) -> Result<()> {
    let Some(group) = next_group(destination.range()) else { return Ok(()) };
    let parts = &destination.range().segments[group.clone()];
    let store = destination.store();
    let read = |part: &Segment| {
        let missing = || Error::damaged(store.place(&part.file.name), "is missing");
        read_checked(&**store, &part.file)?.ok_or_else(missing)
    };
    let mut content = HEADER.to_vec();
    // In parallel, because each read may be a request.
    thread::scope(|scope| {
        let reads: Vec<_> = parts.iter().map(|part| scope.spawn(move || read(part))).collect();
        for read in reads {
            let bytes = read.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
            content.extend_from_slice(bytes.get(HEADER.len()..).unwrap_or_default());
        }
        Ok::<_, Error>(())
    })?;
    let file =
        destination.create(manifest.file_name("log", parts[parts.len() - 1].last), content)?;
    if let Some(range) = manifest.ranges.last_mut() {
        range.segments.splice(group, [Segment { file, ..merged(parts) }]);
    }
    Ok(())
}

fn merged(parts: &[Segment]) -> Segment {
    let mut whole = parts[0].clone();
    for part in parts {
        whole.last = part.last;
        whole.time_ms = whole.time_ms.max(part.time_ms);
        whole.level = whole.level.max(part.level + 1);
    }
    whole
}

/// No group reaches beyond a snapshot, so that what is older can be pruned.
fn next_group(range: &Range) -> Option<ops::Range<usize>> {
    let mut start = 0;
    let mut bytes = 0;
    let mut level_start = 0;
    for (index, segment) in range.segments.iter().enumerate() {
        let is_final = segment.file.bytes >= FINAL_BYTES;
        bytes += segment.file.bytes;
        let next_snapshot =
            range.snapshots.partition_point(|snapshot| snapshot.zxid <= segment.after);
        let has_snapshot = range
            .snapshots
            .get(next_snapshot)
            .is_some_and(|snapshot| snapshot.zxid <= segment.last);
        if is_final || has_snapshot || bytes >= MERGED_BYTES {
            let end = if is_final { index } else { index + 1 };
            if end - start > 1 {
                return Some(start..end);
            }
            start = index + 1;
            bytes = 0;
            level_start = index + 1;
        } else if segment.level != range.segments[level_start].level {
            level_start = index;
        } else if index + 1 - level_start == FAN_IN {
            return Some(level_start..index + 1);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manifest::tests::{range, segment, snapshot};

    /// Returns the files at the end, and how often each byte was written.
    fn follow(writes: i64, bytes_each: u64, snapshot_every: i64) -> (usize, u64) {
        let (mut range, mut written) = (range(&[0], 0), 0);
        for at in 0..writes {
            if let Some(group) = next_group(&range) {
                let parts = &range.segments[group.clone()];
                let mut whole = merged(parts);
                whole.file.bytes = parts.iter().map(|part| part.file.bytes).sum();
                assert!(whole.file.bytes < 2 * MERGED_BYTES);
                written += whole.file.bytes;
                range.segments.splice(group, [whole]);
            }
            range.segments.push(segment(at, at + 1, bytes_each));
            written += bytes_each;
            range
                .snapshots
                .extend((at % snapshot_every == snapshot_every - 1).then(|| snapshot(at)));
        }
        assert!(range.segments.is_sorted_by(|one, next| one.last == next.after));
        (range.segments.len(), written / (writes as u64 * bytes_each))
    }

    #[test]
    fn hours_of_following_leave_few_files_and_rewrite_little() {
        let (files, copies) = follow(20_000, 100, 6000);
        assert!(files < 50 && copies <= 5, "{files} files, {copies} copies");
        let (files, copies) = follow(2000, 500_000, 600);
        assert!(files < 140 && copies <= 3, "{files} files, {copies} copies");
        assert_eq!(follow(100, FINAL_BYTES, 30), (100, 1));
    }
}
