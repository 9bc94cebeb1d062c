//! Starts the periodic tasks that the configuration asks for.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use config::Config;
use persistence::Files;
use storage::vfs::Vfs;
use storage::{DataDirs, DirsError, DirsLock};

use super::error::StartError;
use super::system::spawn;
use crate::clients::{Clients, IoMessage, serve_load_reports, tls, watch_replay};
use crate::failure::{FailureSink, guarded};
use crate::observe::event_file::EventFile;
use crate::pipeline::{CoreHandle, PurgeThread, purge_if_full};
use crate::shared::Shared;

/// Locks the data directories. On a full disk it purges first, if the configuration allows that.
pub(super) fn lock_and_make_room(
    config: &Config,
    dirs: &DataDirs,
    vfs: &Arc<dyn Vfs>,
) -> Result<DirsLock, DirsError> {
    match dirs.lock(vfs) {
        // No other server has the lock, but its file cannot be written.
        Err(error) if error.is_disk_full() => {
            purge_if_full(config, dirs, true);
            dirs.lock(vfs)
        }
        lock => lock.inspect(|_| purge_if_full(config, dirs, false)),
    }
}

pub(super) fn spawn_event_writer(file: Arc<EventFile>) -> Result<(), StartError> {
    spawn("events", move || file.run()).map(drop)
}

pub(super) fn spawn_purge(
    shared: &Arc<Shared>,
    core: &CoreHandle,
    files: Files,
) -> Result<(), StartError> {
    let thread = PurgeThread::new(shared.clone(), core.clone(), files);
    spawn("PurgeTask", move || thread.run()).map(drop)
}

pub(super) fn spawn_path_report(
    shared: &Arc<Shared>,
    clients: &Arc<Clients>,
) -> Result<(), StartError> {
    let Some(settings) = &shared.config.path_stats else { return Ok(()) };
    let minutes = |count: u64| Duration::from_secs(count.saturating_mul(60));
    let delay = minutes(settings.first_report_min);
    let interval = minutes(settings.report_min);
    let shared = shared.clone();
    let clients = clients.clone();
    let report = move || {
        let Some(stats) = &clients.path_stats else { return };
        thread::sleep(delay);
        shared.status.repeat_until_stopped(interval, || stats.log(&shared.clock));
    };
    spawn("PathStats", report).map(drop)
}

pub(super) fn spawn_load_reports(
    shared: &Arc<Shared>,
    clients: &Arc<Clients>,
) -> Result<(), StartError> {
    let shared = shared.clone();
    let clients = clients.clone();
    spawn("load reports", move || serve_load_reports(&shared, &clients)).map(drop)
}

const PASSWORD_THREADS_MAX: usize = 8;

pub(super) fn spawn_password_checks(
    shared: &Arc<Shared>,
    clients: &Arc<Clients>,
) -> Result<(), StartError> {
    // With more than two processors, half of them stay free for the requests.
    let processors = thread::available_parallelism().map_or(1, usize::from);
    for _ in 0..(processors / 2).clamp(2, PASSWORD_THREADS_MAX).min(processors) {
        let (shared, clients) = (shared.clone(), clients.clone());
        let checked = move || clients.broadcast(|| IoMessage::PasswordChecked);
        spawn("passwords", move || shared.password_checks.run(&shared.status, checked))?;
    }
    Ok(())
}

pub(super) fn spawn_tls_reload(shared: &Shared, clients: &Arc<Clients>) -> Result<(), StartError> {
    let Some(tls) = &clients.tls else { return Ok(()) };
    shared.metrics.certificates.register("client", tls.keys.clone(), |keys| keys.expiry_s);
    if !shared.config.listeners.reload_cert_files {
        return Ok(());
    }
    let status = shared.status.clone();
    let clients = clients.clone();
    let events = shared.events.clone();
    spawn("key watch", move || clients.tls.iter().for_each(|tls| tls.watch(&status, &events)))
        .map(drop)
}

pub(super) fn spawn_user_reload(shared: &Shared, clients: &Arc<Clients>) -> Result<(), StartError> {
    if clients.sasl.as_ref().is_none_or(|sasl| sasl.users.is_none()) {
        return Ok(());
    }
    let status = shared.status.clone();
    let clients = clients.clone();
    let refresh =
        move || clients.sasl.iter().flat_map(|sasl| &sasl.users).for_each(|users| users.refresh());
    spawn("JAAS watch", move || status.repeat_until_stopped(tls::reload::CHECK_INTERVAL, refresh))
        .map(drop)
}

pub(super) fn spawn_watch_replay(
    shared: &Arc<Shared>,
    clients: &Arc<Clients>,
    failures: &FailureSink,
) -> Result<(), StartError> {
    if clients.watch_replay.is_none() {
        return Ok(());
    }
    for run in [watch_replay::run_from_memory, watch_replay::run_from_files] {
        let shared = shared.clone();
        let clients = clients.clone();
        spawn("watch replay", guarded("watch replay", failures, move || run(&shared, &clients)))?;
    }
    Ok(())
}
