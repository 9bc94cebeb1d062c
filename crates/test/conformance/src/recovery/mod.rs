//! Random writes, deletions, backups, restores and undeletes against a model, with clock steps,
//! kills, missing files and full disks.
//!
//! The property: each command gives the model's result, or fails and changes nothing. One that is
//! killed while it writes to the servers gives the model's result when it is repeated. Without a
//! fault in its way, a command must not fail.

mod model;
mod site;
mod tools;

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::thread::sleep;
use std::time::Duration;

use proto::{OpCode, Zxid};
use storage::vfs::OsVfs;
use testkit::client::request::{self, Part};

use crate::rng::Rng;
use model::{Deletion, Model, Moment, is_within};
use site::{SERVERS, Site};

type Result<T> = std::result::Result<T, Box<dyn Error + Send + Sync>>;

const CLOCK_OFFSETS_S: [i64; 6] = [0, 0, 0, 3600, -3600, 30 * 86_400];

/// How often each command succeeded and failed.
pub type Counts = BTreeMap<&'static str, [usize; 2]>;

struct Run {
    site: Site,
    rng: Rng,
    model: Model,
    /// The servers that have lost a log.
    with_gaps: Vec<u8>,
    has_clock_stepped: bool,
    counts: Counts,
    /// What was done, for the report of a failure.
    trace: Vec<String>,
}

/// Returns the first violation as an error. The seed decides the steps, but not their timing.
///
/// # Errors
/// Also when a server cannot be started.
pub fn run(seed: u64, steps: usize) -> Result<Counts> {
    let mut run = Run {
        site: Site::start()?,
        rng: Rng::new(seed),
        model: Model::default(),
        with_gaps: Vec::new(),
        has_clock_stepped: false,
        counts: Counts::new(),
        trace: Vec::new(),
    };
    let result = run.write().and_then(|()| (0..steps).try_for_each(|_| run.step()));
    let result = result.and_then(|()| run.verify_backup());
    result.map_err(|error| format!("{}\nseed {seed}: {error}", run.trace.join("\n")))?;
    Ok(run.counts)
}

impl Run {
    fn step(&mut self) -> Result<()> {
        match self.rng.weighted(&[5, 4, 5, 6, 4, 4, 2, 1, 1]) {
            0 => self.write(),
            1 => self.delete(),
            2 => self.back_up(),
            3 => self.restore_data_dir(),
            4 => self.restore_subtree(),
            5 => self.undelete(),
            6 => self.step_clock(),
            7 => self.kill_server(),
            _ => self.remove_old_log(),
        }
    }

    fn write(&mut self) -> Result<()> {
        let mut client = self.site.client()?;
        for _ in 0..12 {
            let data = self.rng.next().to_string().repeat(1 + self.rng.below(8)).into_bytes();
            let path = match self.any_path() {
                None => "/m".to_owned(),
                Some(path) if path.len() > 8 || self.rng.chance(200) => path,
                Some(parent) => format!("{parent}/{}", self.rng.below(4)),
            };
            match self.model.tree.insert(path.clone(), data.clone()) {
                Some(_) => drop(client.set_data(&path, &data, -1)?),
                None => drop(client.create(&path, &data, 0)?),
            }
        }
        let mut set_root = |data: &[u8]| client.set_data("/m", data, -1);
        let (data, mut tree) = (self.rng.next().to_string().into_bytes(), self.model.tree.clone());
        let before = set_root(&data)?;
        tree.insert("/m".to_owned(), data);
        sleep(Duration::from_millis(3));
        let next = set_root(&self.model.tree["/m"])?.mzxid;
        let (zxid, time_ms) = (before.mzxid, before.mtime_ms + 1);
        self.trace.push(format!("writes; a moment at {zxid}, {time_ms} ms"));
        self.model.moments.push(Moment { zxid, next, time_ms, tree });
        Ok(client.close_session()?)
    }

    /// Deletes a subtree in multis, or node by node.
    fn delete(&mut self) -> Result<()> {
        let Some(root) = self.any_path().filter(|path| path != "/m") else { return self.write() };
        let before = self.model.tree.clone();
        let paths: Vec<_> =
            before.keys().rev().filter(|it| is_within(it, &root)).cloned().collect();
        let mut client = self.site.client()?;
        let part = |path: &String| Part::new(OpCode::Delete, request::path_version(Some(path), -1));
        let mut zxids = Vec::new();
        let batch_len = self.rng.number(&[1, 2, usize::MAX]);
        for batch in paths.chunks(batch_len) {
            match batch {
                [path] if batch_len == 1 => client.delete(path, -1)?,
                _ => drop(client.multi(&batch.iter().map(part).collect::<Vec<_>>())?),
            }
            zxids.push(client.last_zxid());
        }
        let (first, last) = (zxids[0], zxids[zxids.len() - 1]);
        self.trace.push(format!("deletion of {} nodes at {root}, {first} to {last}", paths.len()));
        self.model.tree.retain(|path, _| !is_within(path, &root));
        self.model.deletions.push(Deletion { first, last, before, paths, is_exact: true });
        Ok(client.close_session()?)
    }

    fn step_clock(&mut self) -> Result<()> {
        let (offset_s, is_of_servers) = (self.rng.number(&CLOCK_OFFSETS_S), self.rng.chance(700));
        self.trace.push(format!("clock of the servers ({is_of_servers}): {offset_s:+} s"));
        self.has_clock_stepped |= offset_s != 0;
        let host = if is_of_servers { &self.site.server_host } else { &self.site.backup_host };
        host.set_clock(offset_s)?;
        self.write()
    }

    fn kill_server(&mut self) -> Result<()> {
        let (ensemble, other) = (&mut self.site.ensemble, self.rng.number(&SERVERS));
        let id = if self.rng.chance(700) { ensemble.wait_for_leader()? } else { other };
        self.trace.push(format!("server {id} is killed"));
        ensemble.wait_until_equal()?;
        ensemble.kill(id);
        ensemble.start(id)?;
        ensemble.wait_until_all_serve()?;
        self.write()?;
        self.restore_without_end_of_epoch(id)
    }

    /// As a careless purge does, on the first server. Recovery does not need that log.
    fn remove_old_log(&mut self) -> Result<()> {
        let dir = self.site.ensemble.data_dir(1).join("version-2");
        let newest = storage::snapshot::valid_snapshots(&OsVfs, &dir)?.pop();
        let mut logs = storage::logs(&OsVfs, &dir)?;
        logs.retain(|log| newest.as_ref().is_some_and(|snapshot| log.zxid < snapshot.zxid));
        logs.pop();
        if let Some(log) = logs.get(self.rng.below(logs.len().max(1))) {
            self.trace.push(format!("server 1 loses {}", log.name()));
            self.with_gaps.push(1);
            fs::remove_file(&log.path)?;
        }
        Ok(())
    }

    fn any_path(&mut self) -> Option<String> {
        self.model.tree.keys().nth(self.rng.below(self.model.tree.len().max(1))).cloned()
    }

    fn any_moment(&mut self) -> Moment {
        self.model.moments[self.rng.below(self.model.moments.len())].clone()
    }
}

fn covers(ranges: &[(Zxid, Zxid)], zxid: Zxid) -> bool {
    ranges.iter().any(|(first, last)| (*first..=*last).contains(&zxid))
}
