use std::fmt::Display;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use proto::Zxid;
use tempfile::TempDir;

use super::links::{Links, OPENING_TIMEOUT};
use super::member::{Member, Mode, status};
use super::{EnsembleOptions, Error, MyId};
use crate::client::{Client, Hello};
use crate::io_threads;
use crate::java::{ServerKind, ServerOptions};
use crate::poll;
use crate::probe;
use crate::process::{ProcessUsage, Readiness, ServerProcess};

/// How long anything may take that must come true, on a slow and busy machine.
pub const TIMEOUT: Duration = Duration::from_secs(90);
/// How long a server may take to end when it is asked.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
const SESSION_TIMEOUT_MS: i32 = 30_000;

/// The members of one ensemble, running or not. Dropping it kills them; after a panic, or with
/// `OXKEEPER_KEEP_FILES` set, their files and what they printed are kept, and their location is
/// printed.
#[derive(Debug)]
pub struct Ensemble {
    members: Vec<Member>,
    server: ServerOptions,
    links: Option<Links>,
    kept_logs: Vec<PathBuf>,
    /// See [`EnsembleOptions::founded_by`].
    founders: Option<MyId>,
    /// See [`EnsembleOptions::alternate_io_threads`].
    io_thread_index: Option<usize>,
    folder: Option<TempDir>,
}

impl Ensemble {
    pub(super) fn new(options: &EnsembleOptions) -> Result<Self, Error> {
        let folder = tempfile::Builder::new()
            .prefix("ensemble-")
            .tempdir()
            .map_err(|source| Error::File { path: std::env::temp_dir(), source })?;
        let mut members = (1..)
            .zip(&options.members)
            .map(|(id, description)| Member::new(id, description, options.peer_host, folder.path()))
            .collect::<Result<Vec<_>, _>>()?;
        if options.has_disks {
            members.iter_mut().try_for_each(Member::add_disk)?;
        }
        let links = if options.has_links {
            Some(Links::new(members.iter().map(|m| (m.id, m.quorum, m.election)))?)
        } else {
            None
        };
        Ok(Ensemble {
            members,
            server: options.server.clone(),
            links,
            kept_logs: Vec::new(),
            founders: options.founders,
            io_thread_index: options.io_thread_index,
            folder: Some(folder),
        })
    }

    /// The members' numbers.
    pub fn ids(&self) -> Vec<MyId> {
        self.members.iter().map(|member| member.id).collect()
    }

    /// The numbers of those whose process runs and was not stopped by a signal.
    pub fn awake(&mut self) -> Vec<MyId> {
        let awake =
            |member: &mut Member| (member.is_running() && !member.is_paused).then_some(member.id);
        self.members.iter_mut().filter_map(awake).collect()
    }

    /// The connections between the servers.
    ///
    /// # Panics
    /// When the ensemble was not made with [`EnsembleOptions::with_links`].
    pub fn links(&self) -> &Links {
        self.links.as_ref().expect("the ensemble was made with links")
    }

    /// Waits until the links, if there are any, have dropped the connections that they hold for
    /// closed ports. Until then a server that starts can get messages from one that has ended.
    pub fn outwait_links(&self) {
        if self.links.is_some() {
            thread::sleep(OPENING_TIMEOUT * 3 / 2);
        }
    }

    /// Where a member's clients connect.
    pub fn addr(&self, id: MyId) -> SocketAddr {
        self.member(id).client
    }

    /// Where the other servers connect to this one: the quorum port and the election port.
    pub fn peer_addrs(&self, id: MyId) -> (SocketAddr, SocketAddr) {
        (self.member(id).quorum, self.member(id).election)
    }

    /// Where clients of any member connect.
    pub fn addrs(&self) -> Vec<SocketAddr> {
        self.members.iter().map(|member| member.client).collect()
    }

    /// A member's dataDir.
    pub fn data_dir(&self, id: MyId) -> &Path {
        &self.member(id).data_dir
    }

    /// Keeps links to the logs that the members have now, whatever becomes of them: a member that
    /// receives a snapshot deletes its logs.
    ///
    /// # Errors
    /// [`Error::File`].
    pub fn keep_logs(&mut self) -> Result<(), Error> {
        for member in &self.members {
            let from = member.data_dir.join("version-2");
            let kept = member.data_dir.with_extension(format!("kept-{}", self.kept_logs.len()));
            let to = kept.join("version-2");
            let error = |source| Error::File { path: to.clone(), source };
            fs::create_dir_all(&to).map_err(error)?;
            for entry in fs::read_dir(&from).map_err(error)? {
                let name = entry.map_err(error)?.file_name();
                if name.to_string_lossy().starts_with("log.") {
                    fs::hard_link(from.join(&name), to.join(&name)).map_err(error)?;
                }
            }
            self.kept_logs.push(kept);
        }
        Ok(())
    }

    /// The dataDirs of all members, and those of [`Ensemble::keep_logs`].
    pub fn all_data_dirs(&self) -> Vec<PathBuf> {
        let present = self.members.iter().map(|member| member.data_dir.clone());
        present.chain(self.kept_logs.iter().cloned()).collect()
    }

    /// A member's line in a reconfig request.
    pub fn spec(&self, id: MyId) -> String {
        let member = self.member(id);
        format!("server.{id}={};{}", member.line(member.quorum, member.election), member.client)
    }

    /// Where a member keeps its `zoo.cfg` and what comes beside it, if clients may change that.
    pub fn config_dir(&self, id: MyId) -> PathBuf {
        self.member(id).data_dir.with_extension("conf")
    }

    /// The `zoo.cfg` of a member that runs.
    pub fn config_path(&self, id: MyId) -> Option<PathBuf> {
        if self.founders.is_some() {
            return Some(self.config_dir(id).join("zoo.cfg"));
        }
        self.member(id).server.as_ref().map(|server| server.folder().join("zoo.cfg"))
    }

    /// The kind of server that runs as this member.
    pub fn kind(&self, id: MyId) -> ServerKind {
        self.member(id).kind
    }

    /// Everything that servers of this member have printed.
    pub fn output(&self, id: MyId) -> String {
        self.member(id).output()
    }

    /// Starts a member and does not wait for anything.
    ///
    /// # Errors
    /// [`Error::Process`].
    pub fn start(&mut self, id: MyId) -> Result<(), Error> {
        if self.member_mut(id).is_running() {
            return Ok(());
        }
        self.member_mut(id).end(|_| {});
        let server = self.options(id).start(self.member(id).kind)?;
        self.member_mut(id).server = Some(server);
        Ok(())
    }

    /// Starts every member that is not running.
    ///
    /// # Errors
    /// [`Error::Process`].
    pub fn start_all(&mut self) -> Result<(), Error> {
        self.ids().into_iter().try_for_each(|id| self.start(id))
    }

    fn options(&self, id: MyId) -> ServerOptions {
        let me = self.member(id);
        let mut options = self
            .server
            .clone()
            .data_dir(&me.data_dir)
            .client_port(me.client.port())
            .readiness(Readiness::Running);
        if let Some(index) = self.io_thread_index {
            options = options.io_threads(io_threads::alternate(index + usize::from(id)));
        }
        if let Some(disk) = &me.disk {
            for (name, value) in disk.variables(Some(&me.data_dir)) {
                options = options.env(name, value);
            }
        }
        if me.is_observer {
            options = options.config("peerType", "observer");
        }
        if self.founders.is_some() {
            options = options.config("reconfigEnabled", true).config_dir(self.config_dir(id));
        }
        let is_known = |other: &&Member| match &me.server_list {
            Some(list) => list.contains(&other.id),
            None => other.id == id || self.founders.is_none_or(|last| other.id <= last),
        };
        for other in self.members.iter().filter(is_known) {
            let (quorum, election) = match &self.links {
                Some(links) if other.id != id => links.addrs(id, other.id),
                _ => (other.quorum, other.election),
            };
            options = options.config(&format!("server.{}", other.id), other.line(quorum, election));
        }
        me.extras.iter().fold(options, |options, (key, value)| options.config(key, value))
    }

    /// Kills a member as a power cut would.
    pub fn kill(&mut self, id: MyId) {
        self.member_mut(id).end(|_| {});
    }

    /// Asks a member to stop, and waits until it has.
    ///
    /// # Errors
    /// [`Error::Timeout`] when it had to be killed.
    pub fn stop(&mut self, id: MyId) -> Result<(), Error> {
        let mut ended = None;
        self.member_mut(id).end(|server| ended = server.terminate(STOP_TIMEOUT).ok().flatten());
        ended
            .map(drop)
            .ok_or_else(|| self.timeout_error(&format!("server {id} stopped when asked")))
    }

    /// Suspends a member's process (SIGSTOP).
    ///
    /// # Errors
    /// [`Error::Process`].
    pub fn pause(&mut self, id: MyId) -> Result<(), Error> {
        self.signal(id, "STOP", true)
    }

    /// Resumes it (SIGCONT).
    ///
    /// # Errors
    /// [`Error::Process`].
    pub fn resume(&mut self, id: MyId) -> Result<(), Error> {
        self.signal(id, "CONT", false)
    }

    fn signal(&mut self, id: MyId, name: &str, is_paused: bool) -> Result<(), Error> {
        let member = self.member_mut(id);
        if let Some(server) = &member.server {
            server.signal(name)?;
            member.is_paused = is_paused;
        }
        Ok(())
    }

    /// Lets a member's process run for a tenth of each second, until [`Ensemble::feed`] or its end.
    pub fn starve(&mut self, id: MyId) {
        self.feed(id);
        let member = self.member_mut(id);
        member.starvation = member.server.as_ref().and_then(ServerProcess::starve);
    }

    /// Lets a starved member run all the time again.
    pub fn feed(&mut self, id: MyId) {
        self.member_mut(id).starvation = None;
    }

    /// Each read, write and sync of a member's data takes this long, also after a restart.
    ///
    /// # Errors
    /// [`Error::File`].
    ///
    /// # Panics
    /// When the ensemble was not made with [`EnsembleOptions::with_disks`].
    pub fn slow_disk(&self, id: MyId, delay: Duration) -> Result<(), Error> {
        let member = self.member(id);
        let disk = member.disk.as_ref().expect("the ensemble was made with disks");
        disk.set_delay(delay)
            .map_err(|source| Error::File { path: member.data_dir.clone(), source })
    }

    /// No read, write or sync of a member's data returns until [`Ensemble::heal_disk`].
    ///
    /// # Errors
    /// As [`Ensemble::slow_disk`].
    pub fn hang_disk(&self, id: MyId) -> Result<(), Error> {
        self.slow_disk(id, Duration::MAX)
    }

    /// A slow or hung disk works again.
    ///
    /// # Errors
    /// As [`Ensemble::slow_disk`].
    pub fn heal_disk(&self, id: MyId) -> Result<(), Error> {
        self.slow_disk(id, Duration::ZERO)
    }

    /// Fills a member's disk, or makes room again; see [`ServerProcess::set_disk_space`].
    ///
    /// # Errors
    /// [`Error::Process`].
    pub fn set_disk_space(&self, id: MyId, has_space: bool) -> Result<(), Error> {
        self.limit_files(id, (!has_space).then_some(0))
    }

    /// Limits a member's files to `max_bytes`, as if its disk were full; `None` lifts the limit.
    ///
    /// # Errors
    /// [`Error::Process`].
    pub fn limit_files(&self, id: MyId, max_bytes: Option<u64>) -> Result<(), Error> {
        match &self.member(id).server {
            Some(server) => Ok(server.limit_files(max_bytes)?),
            None => Ok(()),
        }
    }

    /// Kills a member if it runs and takes everything from its disk but `myid`.
    ///
    /// # Errors
    /// [`Error::File`].
    pub fn wipe(&mut self, id: MyId) -> Result<(), Error> {
        self.kill(id);
        self.member(id).wipe()
    }

    /// From the next start on, a server of this kind serves there, on the same files.
    pub fn set_kind(&mut self, id: MyId, kind: ServerKind) {
        self.member_mut(id).kind = kind;
    }

    /// From the next start on, a member's `zoo.cfg` has this line.
    pub fn set_config(&mut self, id: MyId, key: &str, value: impl Display) {
        self.member_mut(id).extras.push((key.to_owned(), value.to_string()));
    }

    /// From the next start on, a member's `zoo.cfg` lists only these; with none it is standalone.
    pub fn set_server_list(&mut self, id: MyId, list: Vec<MyId>) {
        self.member_mut(id).server_list = Some(list);
    }

    /// Oxkeeper members that start from now on run this program, such as another release.
    pub fn set_program(&mut self, program: &Path) {
        self.server = self.server.clone().program(program);
    }

    /// The processes that run.
    pub fn pids(&self) -> Vec<u32> {
        self.members.iter().filter_map(|member| member.server.as_ref()?.pid()).collect()
    }

    /// What a member's process uses.
    ///
    /// # Errors
    /// When it does not run.
    pub fn usage(&self, id: MyId) -> Result<ProcessUsage, Error> {
        let pid = self.member(id).server.as_ref().and_then(|server| server.pid());
        // Pid 0 has no folder in /proc, so a stopped server gives the error of a missing file.
        Ok(ProcessUsage::of(pid.unwrap_or(0))?)
    }

    /// A member's mode, if it serves.
    pub fn mode(&self, id: MyId) -> Option<Mode> {
        let member = self.member(id);
        if member.server.is_none() || member.is_paused { None } else { status(member.client) }
    }

    /// The member that reports itself as leader.
    pub fn leader(&self) -> Option<MyId> {
        self.ids().into_iter().find(|id| self.mode(*id) == Some(Mode::Leader))
    }

    /// Waits until there is a leader.
    ///
    /// # Errors
    /// [`Error::Timeout`].
    pub fn wait_for_leader(&self) -> Result<MyId, Error> {
        let mut leader = None;
        self.wait_until("somebody leads", |ensemble| {
            leader = ensemble.leader();
            leader.is_some()
        })?;
        leader.ok_or_else(|| self.timeout_error("somebody leads"))
    }

    /// Waits until every running member serves.
    ///
    /// # Errors
    /// [`Error::Timeout`].
    pub fn wait_until_all_serve(&mut self) -> Result<(), Error> {
        let awake = self.awake();
        self.wait_until("everybody serves", |ensemble| {
            let has_part =
                |mode| matches!(mode, Some(Mode::Leader | Mode::Follower | Mode::Observer));
            awake.iter().all(|id| has_part(ensemble.mode(*id)))
        })
    }

    /// Waits until every running member has applied the same last transaction, and returns its
    /// zxid. No client may write meanwhile.
    ///
    /// # Errors
    /// [`Error::Timeout`].
    pub fn wait_until_equal(&mut self) -> Result<Zxid, Error> {
        self.wait_until_all_serve()?;
        let awake = self.awake();
        let mut last = Zxid::ZERO;
        self.wait_until("everybody has the same last zxid", |ensemble| {
            let zxids: Option<Vec<Zxid>> =
                awake.iter().map(|id| probe::zxid(ensemble.addr(*id)).ok()).collect();
            let mut zxids = zxids.unwrap_or_default();
            // A Java leader, like a learner with its snapshot, names the beginning of an epoch in
            // which nothing was written; its followers name the transaction before.
            if zxids.iter().any(|zxid| zxid.counter() != 0) {
                zxids.retain(|zxid| zxid.counter() != 0);
            }
            last = zxids.first().copied().unwrap_or(Zxid::ZERO);
            !zxids.is_empty() && zxids.iter().all(|zxid| *zxid == last)
        })?;
        Ok(last)
    }

    /// Waits for a condition.
    ///
    /// # Errors
    /// [`Error::Timeout`] when it does not come true within [`TIMEOUT`].
    pub fn wait_until(
        &self,
        what: &str,
        mut is_true: impl FnMut(&Self) -> bool,
    ) -> Result<(), Error> {
        if poll::holds_within(TIMEOUT, || is_true(self)) {
            Ok(())
        } else {
            Err(self.timeout_error(what))
        }
    }

    fn timeout_error(&self, what: &str) -> Error {
        let state = |member: &Member| {
            let (id, kind) = (member.id, member.kind);
            match (&member.server, member.is_paused) {
                (None, _) => format!("{id} ({kind}) does not run"),
                (_, true) => format!("{id} ({kind}) is paused"),
                _ => {
                    let zxid = probe::zxid(self.addr(id)).map(|zxid| zxid.to_string());
                    let zxid = zxid.unwrap_or_else(|_| "an unknown zxid".to_owned());
                    format!("{id} ({kind}) is {:?} at {zxid}", self.mode(id))
                }
            }
        };
        let state: Vec<String> = self.members.iter().map(state).collect();
        Error::Timeout { what: what.to_owned(), state: state.join(", ") }
    }

    /// A client of a member, with a session of its own.
    ///
    /// # Errors
    /// [`Error::Client`].
    pub fn client(&self, id: MyId) -> Result<Client, Error> {
        self.connect(id, &Hello::with_timeout_ms(SESSION_TIMEOUT_MS))
    }

    /// A client of a member that connects with this request.
    ///
    /// # Errors
    /// [`Error::Client`].
    pub fn connect(&self, id: MyId, hello: &Hello) -> Result<Client, Error> {
        Client::connect(self.addr(id), hello).map_err(|source| Error::Client { id, source })
    }

    fn member(&self, id: MyId) -> &Member {
        &self.members[usize::from(id) - 1]
    }

    fn member_mut(&mut self, id: MyId) -> &mut Member {
        &mut self.members[usize::from(id) - 1]
    }

    /// Keeps the files of the ensemble, with what every member printed, and returns their location.
    pub fn keep_files(&mut self) -> Option<PathBuf> {
        let kept = self.folder.take()?.keep();
        for member in &self.members {
            // Only a debugging aid: a write error must not hide the failure.
            let _ = fs::write(kept.join(format!("server-{}.out", member.id)), member.output());
        }
        Some(kept)
    }
}

impl Drop for Ensemble {
    fn drop(&mut self) {
        for member in &mut self.members {
            member.end(|_| {});
        }
        if (thread::panicking() || std::env::var_os("OXKEEPER_KEEP_FILES").is_some())
            && let Some(kept) = self.keep_files()
        {
            eprintln!("the files of the ensemble are in {}", kept.display());
        }
    }
}
