//! Directories and files that the server's user cannot write.

use std::path::{Path, PathBuf};

use storage::is_set_aside_folder;

use crate::evidence::{DataFiles, Denied, DirState, Evidence, FileFacts, User};
use crate::finding::{Problem, Severity};
use crate::shell::{path, quote};

const OWNER_MAY_WRITE: u32 = 0o200;

/// Typically created with `sudo`, for a server that an ordinary user starts.
pub(super) fn wrong_owner(evidence: &Evidence) -> Vec<Problem> {
    let denied = evidence.configs.iter().flat_map(|config| &config.denied);
    denied.map(|(name, denied)| finding(evidence, name, denied)).collect()
}

fn finding(evidence: &Evidence, name: &str, denied: &Denied) -> Problem {
    let Denied { dir, at, owner, user, state } = denied;
    let installation = &evidence.installation;
    let verb = if *state == DirState::Missing { "create" } else { "write" };
    let what = format!("user {user} cannot {verb} {name}: {} is owned by {owner}", path(at));
    let show = format!("ls -ld {}", path(at));
    if !owner.is_root() {
        let fix = format!("Start the server as user {owner}.");
        return Problem::new(Severity::Hint, dir.display(), what, show).fix(fix);
    }
    // Root only guesses that the server is meant for another user.
    let weight = if installation.user.is_root() { Severity::Risk } else { Severity::Broken };
    let found = Problem::new(weight, dir.display(), what, show);
    let dir = path(dir);
    let user = user.to_string();
    let chown = installation.as_root(&format!("chown -R {} {dir}", quote(&user)));
    let cure = match state {
        DirState::Missing => {
            format!("{} && {chown}", installation.as_root(&format!("mkdir -p {dir}")))
        }
        DirState::Dedicated => chown,
        DirState::Shared => {
            return found.fix(format!(
                "Give the server a directory of its own, owned by {user}, or as root grant {user} \
                 write permission for this one."
            ));
        }
    };
    found.fix(format!("As root, make {user} the owner of the directory.")).cure(Some(cure))
}

pub(super) fn not_writable(evidence: &Evidence) -> Vec<Problem> {
    let folders = evidence.data.iter().flat_map(|data| &data.files).filter(|file| file.is_dir);
    let locked = folders.filter(|folder| folder.mode & OWNER_MAY_WRITE == 0);
    let found = |folder: &FileFacts| {
        let owner = User::new(folder.owner);
        let what = format!("its owner {owner} has no write permission");
        let mut cure = format!("chmod u+rwx {}", path(&folder.path));
        if owner != evidence.installation.user {
            cure = evidence.installation.as_root(&cure);
        }
        Problem::curable(Severity::Broken, folder.path.display(), what, cure)
    };
    locked.map(found).collect()
}

/// Files left by a server that was once started as another user.
pub(super) fn foreign_files(evidence: &Evidence) -> Vec<Problem> {
    // The owner of myid does not matter: the server only reads it.
    let found = |dir: PathBuf, data: &DataFiles| {
        let below = || data.files.iter().filter(|file| file.path.starts_with(&dir));
        // The directory comes first. Root can use anybody's files, so it never has to own them.
        let owner = below().map(|file| file.owner).find(|owner| *owner != 0)?;
        let is_unused = |path: &Path| {
            let mut names = path.iter().skip(dir.iter().count());
            names.next().is_some_and(|name| is_set_aside_folder(&name.to_string_lossy()))
        };
        let mut foreign = below().filter(|file| file.owner != owner && !is_unused(&file.path));
        let first = foreign.next()?;
        let owner = User::new(owner).to_string();
        let other = User::new(first.owner);
        let what = match foreign.count() {
            0 => format!("it is owned by {other}, the other data by {owner}"),
            more => format!("it and {more} more are owned by {other}, the other data by {owner}"),
        };
        let chown = format!("chown -RH {} {}", quote(&owner), path(&dir));
        let cure = evidence.installation.as_root(&chown);
        let fix = format!("As root, give the files to {owner}, and start the server as that user.");
        Some(Problem::curable(Severity::Broken, first.path.display(), what, cure).fix(fix))
    };
    let both = evidence.data.iter().flat_map(|data| {
        let mut dirs = vec![data.dirs.snap_dir(), data.dirs.log_dir()];
        dirs.dedup();
        dirs.into_iter().filter_map(|dir| found(dir, data)).collect::<Vec<_>>()
    });
    both.collect()
}
