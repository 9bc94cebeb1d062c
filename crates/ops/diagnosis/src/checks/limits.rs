//! Checks for limits that are too low.

use crate::evidence::{Evidence, Server, ServerSettings};
use crate::finding::{Problem, Severity};

/// The assumed minimum speed of a snapshot transfer.
const TRANSFER_BYTES_PER_S: u64 = 20 << 20;
const INIT_MIN_MS: i64 = 4000;
const SYNC_MIN_MS: i64 = 2000;
/// One address may be a whole cluster of clients behind NAT.
const CLIENTS_MIN: i64 = 10;
const DEFAULT_TICK_MS: i64 = 3000;

pub(super) fn init_limit(evidence: &Evidence) -> Vec<Problem> {
    let found = |config: ServerSettings<'_>| {
        let ticks = config.number("initLimit").filter(|_| config.is_member())?;
        let tick_ms = config.number("tickTime").unwrap_or(DEFAULT_TICK_MS).max(1);
        let data = config.data(evidence);
        let bytes = data.and_then(|data| data.snapshots.last()).map_or(0, |newest| newest.len);
        let transfer_ms = (bytes / (TRANSFER_BYTES_PER_S / 1000)) as i64;
        let needed_ms = transfer_ms.saturating_mul(2).max(INIT_MIN_MS);
        let has_ms = ticks.saturating_mul(tick_ms);
        (ticks > 0 && has_ms < needed_ms).then(|| {
            let what = format!(
                "initLimit={ticks} gives a follower {has_ms} ms to synchronize; a snapshot of {} \
                 MiB needs {needed_ms} ms",
                bytes >> 20
            );
            let enough = ticks_for(needed_ms, tick_ms).max(10);
            config.problem(evidence, Severity::Risk, ("initLimit", &enough.to_string()), what)
        })
    };
    evidence.server_settings().filter_map(found).collect()
}

pub(super) fn sync_limit(evidence: &Evidence) -> Vec<Problem> {
    let found = |config: ServerSettings<'_>| {
        let ticks = config.number("syncLimit").filter(|_| config.is_member())?;
        let tick_ms = config.number("tickTime").unwrap_or(DEFAULT_TICK_MS).max(1);
        let has_ms = ticks.saturating_mul(tick_ms);
        (ticks > 0 && has_ms < SYNC_MIN_MS).then(|| {
            let what = format!(
                "syncLimit={ticks} drops a follower after only {has_ms} ms without a response"
            );
            let enough = ticks_for(SYNC_MIN_MS, tick_ms).max(5);
            config.problem(evidence, Severity::Risk, ("syncLimit", &enough.to_string()), what)
        })
    };
    evidence.server_settings().filter_map(found).collect()
}

pub(super) fn client_connections(evidence: &Evidence) -> Vec<Problem> {
    let few = |config: ServerSettings<'_>| {
        let max = config.number("maxClientCnxns").filter(|max| (1..CLIENTS_MIN).contains(max))?;
        let what =
            format!("maxClientCnxns={max} limits each client IP address to that many connections");
        Some(config.problem(evidence, Severity::Risk, ("maxClientCnxns", "60"), what))
    };
    evidence.server_settings().filter_map(few).collect()
}

/// Checks the file descriptor limit.
pub(super) fn open_files(evidence: &Evidence) -> Vec<Problem> {
    let of_process = evidence.data.iter().filter_map(|data| {
        let user = data.user.as_ref()?;
        let next = format!("grep 'open files' /proc/{}/limits", user.pid);
        nearly_full(user.to_string(), user.open_files as f64, user.open_files_max? as f64, next)
    });
    let of_server = |server: &Server| {
        let max = server.metric("max_file_descriptor_count")?;
        let next = evidence.installation.query(server, "mntr");
        nearly_full(server.address(), server.metric("open_file_descriptor_count")?, max, next)
    };
    of_process.chain(evidence.servers.iter().filter_map(of_server)).collect()
}

fn nearly_full(place: String, open: f64, max: f64, next: String) -> Option<Problem> {
    const LEAST: f64 = 1024.0;
    let is_little = max < LEAST || open > max * 0.8;
    (max > 0.0 && is_little).then(|| {
        let what = format!("{open} of at most {max} file descriptors are open");
        let fix = "Raise the limit to 65536 (LimitNOFILE in the systemd unit, or nofile in \
                   /etc/security/limits.conf) and restart the server.";
        Problem::new(Severity::Risk, place, what, next).fix(fix)
    })
}

/// The ticks that cover `ms`, rounded up.
fn ticks_for(ms: i64, tick_ms: i64) -> i64 {
    (ms + tick_ms - 1) / tick_ms
}
