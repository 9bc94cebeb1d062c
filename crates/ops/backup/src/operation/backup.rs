//! Makes, lists and verifies a backup.

use std::path::{self, Path};

use command_line::{Output, Target, time_text};
use serde_json::{Value, json};

use crate::admin::Admin;
use crate::error::{Result, refuse};
use crate::manifest::{Manifest, Range};
use crate::source::{Archive, resolve};
use crate::verify::Verified;
use crate::write_back::count;
use crate::writer::{self, Destination, Options};
use crate::{stop, store};

/// Adds what is new to the backup at `location`, once or until a signal.
pub fn back_up(target: &Target, location: &str, options: Options) -> Result<()> {
    store::check_destination(location)?;
    let store = store::open(location)?;
    let new_dir =
        store::local_path(location).map(Path::new).filter(|dir| dir.is_relative() && !dir.exists());
    let servers = Admin::all(&ops::runtime::wait_for(target.admin())?);
    let mut destination = Destination::open(store, options.output)?;
    if options.follows {
        stop::catch_signals();
    }
    let result = writer::run(&servers, &mut destination, options);
    result.and(destination.release())?;
    if let Some(dir) = new_dir.and_then(|dir| path::absolute(dir).ok()) {
        options.output.note(&format!("the backup is in the new directory {}", dir.display()));
    }
    let (text, mut json) = describe(location, destination.manifest());
    json["removed"] = json!(destination.removed);
    Ok(options.output.result(text, &json)?)
}

/// Prints what a backup can restore.
pub fn list(location: &str, output: Output) -> Result<()> {
    let archive = Archive::open(store::open(location)?)?;
    archive.check_listing()?;
    let (text, json) = describe(location, &archive.manifest);
    Ok(output.result(text, &json)?)
}

/// Checks every file, and replays the whole backup in memory.
pub fn verify(location: &str, allows_gaps: bool, output: Output) -> Result<()> {
    let archive = Archive::open(store::open(location)?)?;
    resolve(&archive, None, output)?;
    let Verified { txns, nodes } = crate::verify::verify(&archive, output)?;
    if !allows_gaps && archive.manifest.ranges.len() > 1 {
        let gap = |pair: &[Range]| format!("{} and {}", pair[0].last, pair[1].first().zxid);
        let gaps: Vec<_> = archive.manifest.ranges.windows(2).map(gap).collect();
        refuse!(
            "gap in {location}: nothing between {} can be restored. All else is verified; \
             --allow-gaps accepts that",
            gaps.join(", or between ")
        );
    }
    let (text, mut json) = describe(location, &archive.manifest);
    json["verified"] = true.into();
    json["transactions"] = txns.into();
    json["nodes"] = nodes.into();
    json["digest_mismatches"] = 0.into();
    let (txns, nodes) = (count(txns as usize, "transaction"), count(nodes, "node"));
    Ok(output.result(format!("{text}\nVerified: {txns} replayed, {nodes} at the end."), &json)?)
}

fn describe(location: &str, manifest: &Manifest) -> (String, Value) {
    let (lines, ranges): (Vec<_>, Vec<_>) = manifest.ranges.iter().map(describe_range).unzip();
    let text = match lines.is_empty() {
        true => "Nothing can be restored yet.".to_owned(),
        false => lines.join("\nGap: nothing in between can be restored\n"),
    };
    (text, json!({ "backup": location, "ensemble": manifest.ensemble, "ranges": ranges }))
}

fn describe_range(range: &Range) -> (String, Value) {
    let (first, last) = (range.first().zxid, range.last);
    let (from, until) = (time_text(range.first().time_ms), time_text(range.until_ms));
    let (files, bytes) = (range.files().count(), range.files().map(|it| it.bytes).sum::<u64>());
    let text = format!(
        "Restorable: {first} to {last} ({from} to {until}); {}, {}, {bytes} bytes",
        count(range.snapshots.len(), "snapshot"),
        count(files, "file"),
    );
    let snapshots: Vec<_> = range.snapshots.iter().map(|it| it.zxid.to_string()).collect();
    let json = json!({
        "first_zxid": first.to_string(), "last_zxid": last.to_string(),
        "first_time": from, "last_time": until,
        "snapshots": snapshots, "files": files, "bytes": bytes,
    });
    (text, json)
}
