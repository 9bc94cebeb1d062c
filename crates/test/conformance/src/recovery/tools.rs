//! The steps that run a command, and what each must give.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;

use proto::Zxid;
use storage::vfs::OsVfs;

use super::model::{Deletion, Moment, Tree, is_within};
use super::site::{Fault, Outcome, SERVERS, files_in, zxid_in};
use super::{Result, Run, covers};

/// Returns an error unless the condition holds.
macro_rules! ensure {
    ($condition:expr, $($message:tt)*) => {
        if !$condition {
            return Err(format!($($message)*).into());
        }
    };
}

/// The options that name a source and a moment in it.
struct Point {
    from: String,
    at: String,
    /// Whether nothing stands in the way of restoring it.
    is_restorable: bool,
    /// `None` if `at` is mistyped.
    moment: Option<Moment>,
}

impl Run {
    pub(super) fn back_up(&mut self) -> Result<()> {
        let (server, fault, before) =
            (self.rng.number(&SERVERS), self.fault(), self.site.restorable()?);
        let (is_short, is_server_full) = (self.rng.chance(150), self.rng.chance(100));
        let applied = self.site.ensemble.wait_until_equal()?;
        self.site.ensemble.limit_files(server, is_server_full.then_some(0))?;
        let (is_full, folder) = (self.rng.chance(150), self.site.path("backup"));
        let sizes = files_in(&folder).unwrap_or_default().into_iter().flat_map(fs::metadata);
        let capacity =
            sizes.map(|it| it.len() as i64).sum::<i64>() + self.rng.number(&[0, 300, 3000]);
        self.site.backup_host.set_capacity(if is_full { capacity } else { i64::MAX })?;
        let keep = if is_short { "1s --yes" } else { "7d" };
        let options = format!("--to backup --keep {keep}");
        let outcome = self.command("backup", server, &options, fault)?;
        self.site.ensemble.limit_files(server, None)?;
        let after = self.site.restorable()?;
        let is_undisturbed =
            fault == Fault::None && !is_server_full && !is_full && !self.has_gaps(server);
        ensure!(outcome.is_success || !is_undisturbed, "no fault explains {outcome:?}");
        let newest = self.model.moments.last().map_or(Zxid::ZERO, |moment| moment.next);
        let end = |ranges: &[(Zxid, Zxid)]| ranges.last().map(|(_, last)| *last);
        ensure!(!outcome.is_success || end(&after) >= Some(newest), "{after:?} lacks {applied}");
        ensure!(end(&after) >= end(&before), "the newest state is gone: {before:?}, {after:?}");
        let is_kept =
            |(first, last): &(Zxid, Zxid)| covers(&after, *first) && covers(&after, *last);
        ensure!(is_short || before.iter().all(is_kept), "points are gone: {before:?}, {after:?}");
        Ok(())
    }

    pub(super) fn verify_backup(&mut self) -> Result<()> {
        let is_empty = self.site.restorable()?.is_empty();
        let outcome = self.command("backup", 1, "verify backup --allow-gaps", Fault::None)?;
        ensure!(outcome.is_success || is_empty, "the backup is damaged: {outcome:?}");
        Ok(())
    }

    pub(super) fn restore_data_dir(&mut self) -> Result<()> {
        let (point, fault) = (self.point()?, self.fault());
        self.restore_point(&point, fault)
    }

    /// From a copy that lacks the last log of an epoch, and the snapshots that would hide that.
    /// Zxids do not show such a gap.
    pub(super) fn restore_without_end_of_epoch(&mut self, server: u8) -> Result<()> {
        self.site.ensemble.wait_until_equal()?;
        let copy = self.copy(&self.site.ensemble.data_dir(server).join("version-2"), false)?;
        let (logs, snapshots) = (storage::logs(&OsVfs, &copy)?, storage::snapshots(&OsVfs, &copy)?);
        let pair = logs.windows(2).rfind(|pair| pair[0].zxid.epoch() < pair[1].zxid.epoch());
        let (Some([lost, _]), Some(moment)) = (pair, self.model.moments.last().cloned()) else {
            return Ok(());
        };
        self.trace.push(format!("the copy lacks {} and later snapshots", lost.name()));
        let later = snapshots.iter().filter(|snapshot| snapshot.zxid >= lost.zxid);
        later.chain([lost]).try_for_each(|file| fs::remove_file(&file.path))?;
        let (from, at) = (format!("--from {}", copy.display()), format!("--at {}", moment.zxid));
        let point = Point { from, at, is_restorable: false, moment: Some(moment) };
        self.restore_point(&point, Fault::None)
    }

    fn restore_point(&mut self, point: &Point, fault: Fault) -> Result<()> {
        let target = self.site.path("restored");
        if target.exists() {
            fs::remove_dir_all(&target)?;
        }
        let options = format!("{} {} --data-dir restored", point.from, point.at);
        let outcome = self.command("restore", 1, &options, fault)?;
        let has_result =
            target.join("version-2").read_dir().is_ok_and(|mut it| it.next().is_some());
        let is_killed = matches!(fault, Fault::KilledAfter(_));
        ensure!(
            has_result == outcome.is_success || is_killed,
            "files and status differ: {outcome:?}"
        );
        if !has_result {
            ensure!(!point.is_restorable || fault != Fault::None, "no fault explains {outcome:?}");
            return Ok(());
        }
        let tree = crate::restore_points::read(&target)?.into_iter();
        let tree: Tree =
            tree.map(|(path, it)| (path, it.data.clone().unwrap_or_default())).collect();
        let Some(moment) = &point.moment else { return Err("a mistyped zxid was restored".into()) };
        ensure!(tree == moment.tree || self.is_other_occurrence(point)?, "wrong tree: {outcome:?}");
        Ok(())
    }

    pub(super) fn restore_subtree(&mut self) -> Result<()> {
        let (point, server) = (self.point()?, self.rng.number(&SERVERS));
        let root = self.any_path().unwrap_or_default();
        let [overwrite, prune, yes] = [500, 400, 700].map(|permille| self.rng.chance(permille));
        if self.is_other_occurrence(&point)? {
            return Ok(());
        }
        let flags = [(overwrite, "--overwrite"), (prune, "--prune"), (yes, "--yes")];
        let flags: Vec<_> = flags.iter().filter(|(is_set, _)| *is_set).map(|it| it.1).collect();
        let options = format!("{} {} --path {root} {}", point.from, point.at, flags.join(" "));
        let expected =
            point.moment.and_then(|it| self.model.restored(&it.tree, &root, overwrite, prune));
        let existing = || self.model.tree.keys().rev().filter(|path| is_within(path, &root));
        let is_pruned =
            |path: &&String| expected.as_ref().is_some_and(|it| !it.contains_key(*path));
        let pruned: Vec<_> = existing().filter(is_pruned).cloned().collect();
        let must_ask = !yes && 2 * pruned.len() > existing().count();
        let first = self.site.ensemble.wait_until_equal()?;
        let must_succeed = point.is_restorable && expected.is_some() && !must_ask;
        let (outcome, is_repeated) = self.write_back("restore", server, &options, must_succeed)?;
        ensure!(!outcome.is_success || !must_ask || is_repeated, "most nodes were deleted unasked");
        let before = self.model.tree.clone();
        self.check_live_tree(&outcome, expected)?;
        if outcome.is_success && !pruned.is_empty() {
            let last = self.site.ensemble.wait_until_equal()?;
            let deletion = Deletion { first, last, before, paths: pruned, is_exact: false };
            self.model.deletions.push(deletion);
        }
        Ok(())
    }

    pub(super) fn undelete(&mut self) -> Result<()> {
        let (server, deletions) = (self.rng.number(&SERVERS), &self.model.deletions);
        let back = self.rng.below(3).min(deletions.len().saturating_sub(1));
        let Some(wanted) = deletions.iter().rev().nth(back).filter(|it| it.is_exact).cloned()
        else {
            return self.delete();
        };
        // The top of the deletion, which it removed last, or the root of all.
        let root = if self.rng.chance(700) { &wanted.paths[wanted.paths.len() - 1] } else { "/m" };
        self.site.ensemble.wait_until_equal()?;
        let mut must_take = self.model.obvious_deletion(root).cloned();
        let mut options = format!("{root} --yes");
        if self.rng.chance(300) {
            options += &format!(" --deletion {}", wanted.first);
            must_take = Some(wanted.clone());
        }
        let must_succeed = must_take.is_some() && !self.has_gaps(server);
        let plan =
            self.command("undelete", server, &format!("{options} --dry-run"), Fault::None)?;
        let id = zxid_in(&plan.json["deletion"]["id"]);
        let is_taken = |it: &&Deletion| id.is_some_and(|id| (it.first..=it.last).contains(&id));
        let taken = self.model.deletions.iter().rfind(is_taken).cloned();
        ensure!(taken.is_some() == plan.is_success, "an unknown deletion: {plan:?}");
        if let Some((taken, must_take)) = taken.as_ref().zip(must_take.as_ref()) {
            ensure!(taken.first == must_take.first, "the wrong deletion: {plan:?}");
        }
        if taken.as_ref().is_some_and(|it| !it.is_exact) {
            return Ok(());
        }
        let expected = taken.map(|it| self.model.undeleted(&it, root));
        let (outcome, _) = self.write_back("undelete", server, &options, must_succeed)?;
        self.check_live_tree(&outcome, expected)
    }

    /// Runs a command that writes to the servers, sometimes after killing a first attempt.
    fn write_back(
        &mut self,
        name: &'static str,
        server: u8,
        options: &str,
        must_succeed: bool,
    ) -> Result<(Outcome, bool)> {
        let fault = self.fault();
        let is_repeated = must_succeed && matches!(fault, Fault::KilledAfter(_));
        if is_repeated {
            self.command(name, server, options, fault)?;
        }
        let outcome = self.command(name, server, options, Fault::None)?;
        ensure!(outcome.is_success || !must_succeed, "no fault explains {outcome:?}");
        Ok((outcome, is_repeated))
    }

    fn check_live_tree(&mut self, outcome: &Outcome, expected: Option<Tree>) -> Result<()> {
        if outcome.is_success {
            self.model.tree = expected.ok_or_else(|| format!("it had to fail: {outcome:?}"))?;
        }
        let (live, model) = (self.site.live_tree()?, &self.model.tree);
        let differing = live.keys().chain(model.keys()).find(|it| live.get(*it) != model.get(*it));
        ensure!(differing.is_none(), "{differing:?} differs from the model after {outcome:?}");
        Ok(())
    }

    /// A moment in the backup or in a server's files, or in a copy that has lost a file.
    fn point(&mut self) -> Result<Point> {
        let (moment, server) = (self.any_moment(), self.rng.number(&SERVERS));
        self.site.ensemble.wait_until_equal()?;
        let ranges = self.site.restorable()?;
        let (mut source, mut is_restorable) = if !ranges.is_empty() && self.rng.chance(600) {
            (self.site.path("backup"), covers(&ranges, moment.zxid))
        } else {
            let dir = self.site.ensemble.data_dir(server).join("version-2");
            (dir, !self.has_gaps(server))
        };
        let mut from = String::new();
        if self.rng.chance(350) {
            (source, is_restorable) = (self.damaged_copy(&source)?, false);
            from += self.rng.pick(&["", "--needed-files-only "]);
        }
        from += &format!("--from {}", source.display());
        let Moment { zxid, time_ms, .. } = moment;
        let at = match self.rng.weighted(&[5, 4, 1]) {
            0 => format!("--at {zxid}"),
            1 => {
                // A range of a backup begins with the time at which its snapshot was taken.
                is_restorable &= !self.has_clock_stepped && ranges.iter().all(|it| it.0 != zxid);
                format!("--at @{}.{:03}", time_ms / 1000, time_ms % 1000)
            }
            _ => {
                let at = format!("--at {}", zxid.to_string().replacen("00", "0", 1));
                return Ok(Point { from, at, is_restorable: false, moment: None });
            }
        };
        Ok(Point { from, at, is_restorable, moment: Some(moment) })
    }

    /// Whether the clock has shown this time more than once, and the source lacks the wanted moment:
    /// then it cannot know that another is meant.
    fn is_other_occurrence(&mut self, point: &Point) -> Result<bool> {
        let Some(moment) = point.moment.as_ref().filter(|_| point.at.contains('@')) else {
            return Ok(false);
        };
        let has = |zxid| {
            let line = format!("restore {} --at {zxid} --data-dir unused --dry-run", point.from);
            self.site.run(1, &line, Fault::None).map(|outcome| outcome.is_success)
        };
        Ok(self.has_clock_stepped && !(has(moment.zxid)? && has(moment.next)?))
    }

    /// A copy as the manual describes it has no state file.
    fn copy(&self, source: &Path, has_state: bool) -> Result<PathBuf> {
        let copy = self.site.path("copy");
        if copy.exists() {
            fs::remove_dir_all(&copy)?;
        }
        fs::create_dir(&copy)?;
        for file in files_in(source)? {
            let name = file.file_name().unwrap_or_default();
            // A server may finish a snapshot meanwhile, which renames it.
            if has_state || name != storage::STATE_FILE {
                drop(fs::copy(&file, copy.join(name)));
            }
        }
        Ok(copy)
    }

    /// Removes one file of the copy, or cuts it.
    fn damaged_copy(&mut self, source: &Path) -> Result<PathBuf> {
        let has_state = self.rng.chance(500);
        let copy = self.copy(source, has_state)?;
        let files = files_in(&copy)?;
        let victim = &files[self.rng.below(files.len())];
        self.trace.push(format!("the copy has no whole {}", victim.display()));
        if self.rng.chance(700) {
            fs::remove_file(victim)?
        } else {
            File::options().write(true).open(victim)?.set_len(self.rng.below(900) as u64)?
        }
        Ok(copy)
    }

    fn has_gaps(&self, server: u8) -> bool {
        self.with_gaps.contains(&server)
    }

    fn fault(&mut self) -> Fault {
        match self.rng.weighted(&[6, 2, 2]) {
            0 => Fault::None,
            1 => Fault::KilledAfter(Duration::from_millis(self.rng.below(120) as u64)),
            _ => Fault::DiskFull(self.rng.below(6)),
        }
    }

    fn command(
        &mut self,
        name: &'static str,
        server: u8,
        options: &str,
        fault: Fault,
    ) -> Result<Outcome> {
        let outcome = self.site.run(server, &format!("{name} {options}"), fault)?;
        let said = if outcome.is_success { "ok" } else { outcome.errors.trim() };
        self.trace.push(format!("{name} {options} at server {server}, {fault:?}: {said}"));
        self.counts.entry(name).or_default()[usize::from(!outcome.is_success)] += 1;
        Ok(outcome)
    }
}
