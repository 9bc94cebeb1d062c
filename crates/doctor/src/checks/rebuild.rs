//! What to do about data that cannot be repaired in place.

use std::path::Path;

use crate::evidence::{DataFiles, Evidence, Server};
use crate::finding::{Found, Weight};
use crate::repair::timestamp;
use crate::shell::{on, path};

/// Whether other servers have the data too. Many images write a `myid` for a single server.
pub(super) fn is_member(evidence: &Evidence, data: &DataFiles) -> bool {
    match evidence.config_of(data) {
        Some(config) => config.list.as_ref().is_some_and(|list| list.voters().count() > 1),
        None => {
            let has_epoch = data.files.iter().any(|file| file.path.ends_with("currentEpoch"));
            has_epoch && data.my_id.as_deref().is_some_and(|id| id.trim().parse::<i64>().is_ok())
        }
    }
}

/// A finding about damaged files. `otherwise` is the last resort of a single server.
pub(super) fn damaged(
    evidence: &Evidence,
    data: &DataFiles,
    place: &Path,
    what: String,
    otherwise: &str,
) -> Found {
    let fix = match is_member(evidence, data) {
        true => "Keep a copy with the command below. Then, while a quorum of the others runs, \
                 empty version-2 and start this member: it gets all data from its leader."
            .to_owned(),
        false => format!(
            "Keep a copy with the command below, then restore version-2 from a backup. Do not \
             start the server on an empty directory: it would serve an empty tree.{otherwise}"
        ),
    };
    Found::new(Weight::Broken, place.display(), what, keep_copy(data)).fix(fix)
}

/// A running server whose tree does not match the digests of its transactions.
pub(super) fn digest_mismatch(evidence: &Evidence, server: &Server, what: String) -> Found {
    let fix = match server.mode() {
        Some("follower" | "observer") => {
            "While a quorum of the others runs, stop it, move its version-2 directories aside and \
             start it: it gets all data from its leader."
        }
        _ => "Compare its data with a backup or with the other members before you replace any.",
    };
    let next = match server.setting("dataDir") {
        Some(dir) => on(&server.host, &format!("ls -l {}", path(Path::new(dir)))),
        None => evidence.installation.ask(server, "mntr"),
    };
    Found::new(Weight::Broken, server.address(), what, next).fix(fix)
}

fn keep_copy(data: &DataFiles) -> String {
    let mut dirs = vec![data.dirs.snap_dir(), data.dirs.log_dir()];
    dirs.dedup();
    let copy = |dir: &Path| {
        let copy = dir.with_file_name(format!("version-2.damaged-{}", timestamp()));
        format!("cp -a {}/. {}", path(dir), path(&copy))
    };
    let existing = dirs.iter().filter(|dir| data.files.iter().any(|file| file.path == **dir));
    existing.map(|dir| copy(dir)).collect::<Vec<_>>().join(" && ")
}
