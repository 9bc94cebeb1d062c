"""Cases for `promtool test rules`: series of an ensemble, and the exact set of alerts that they fire."""

from typing import Any

# Samples are a minute apart, and the alerts are read after this many.
MINUTES = 20
STEADY = f"x{MINUTES}"
RISING = f"0+1{STEADY}"

LATE_CASE, LATE_MINUTES = "no backup in the hour after a restart", 80

# Values by metric and server; promtool's notation.
Series = dict[tuple[str, int], str]


def latencies(fast: str, all_of_them: str) -> dict[str, str]:
    """The counts of writes: those of at most a second, and all."""
    bucket = 'request_latency_seconds_bucket{{type="write",le="{}"}}'.format
    counts = [bucket("2.5"), bucket("+Inf"), 'request_latency_seconds_count{type="write"}']
    return {bucket("1.0"): fast} | dict.fromkeys(counts, all_of_them)


HEALTHY: Series = {
    (metric, server): value if "x" in value else value + STEADY
    for server in (1, 2, 3)
    for metric, value in {
        "up": "1",
        "has_leader": "1",
        "is_leader": "1" if server == 1 else "0",
        "quorum_size": "3",
        "current_epoch": "1x5 2x5 3x10",
        "process_start_time_seconds": "1x5 2x15",
        "fsynctime_sum": f"0+5000{STEADY}",
        "fsynctime_count": f"0+1000{STEADY}",
        "outstanding_requests": "20",
        "data_dir_free_bytes": "15",
        "data_dir_total_bytes": "100",
        "log_dir_free_bytes": "15",
        "log_dir_total_bytes": "100",
        "disk_used_bytes": "99",
        "disk_limit_bytes": "100",
        "history_age_seconds": "7200",
        "memory_used_bytes": "50",
        "memory_limit_bytes": "100",
        "memory_refused_writes": "7",
        "open_file_descriptor_count": "50",
        "max_file_descriptor_count": "100",
        "data_needs_repair": "0",
        "digest_mismatches_count": "0",
        "audit_records_dropped": "0",
        "global_sessions": "200",
        "stale_sessions_expired": "3",
        "znode_count": "1000",
        "approximate_data_size": "50000",
        "settings_checksum": "4000000000",
        'request_stage_seconds_total{stage="limit"}': f"0+1{STEADY}",
        'request_stage_seconds_total{stage="log_sync"}': f"0+50{STEADY}",
        **latencies(f"0+5990{STEADY}", f"0+6000{STEADY}"),
    }.items()
} | {("synced_followers", 1): "2" + STEADY, ("follower_lag", 1): "5" + STEADY}


def steady(metric: str, value: int, *servers: int) -> Series:
    return {(metric, server): f"{value}{STEADY}" for server in servers}


def stopped(*servers: int) -> Series:
    return {("up", n): "1x5 0x15" for n in servers} | {("has_leader", n): "1x5 stale" for n in servers}


def on_server(server: int, values: dict[str, str]) -> Series:
    return {(metric, server): value for metric, value in values.items()}


CASES: list[tuple[str, Series, list[str]]] = [
    ("a healthy ensemble after a rolling restart", {}, []),
    ("no memory limit", steady("memory_limit_bytes", 0, 1), []),
    ("a short election", {("has_leader", n): "1x19 0" for n in (1, 2, 3)}, []),
    ("one of three is down", stopped(3) | steady("synced_followers", 1, 1), ["QuorumAtRisk", "ServerDown"]),
    ("one of five is down", stopped(3) | steady("quorum_size", 5, 1) | steady("synced_followers", 3, 1),
     ["ServerDown"]),
    ("an ensemble of two", steady("quorum_size", 2, 1) | steady("synced_followers", 1, 1), []),
    ("all are down", stopped(1, 2, 3), ["NoLeader", "ServerDown"]),
    ("all are looking", steady("has_leader", 0, 1, 2, 3), ["NoLeader"]),
    ("one is cut off", steady("has_leader", 0, 3), ["ServerNotInQuorum"]),
    ("elections", {("current_epoch", 2): RISING}, ["FrequentLeaderChanges"]),
    ("a crash loop", {("process_start_time_seconds", 2): RISING}, ["FrequentRestarts"]),
    ("a crash loop, between two starts",
     {("process_start_time_seconds", 2): "0+1x19 stale", ("has_leader", 2): "1x19 stale", ("up", 2): "1x19 0"},
     ["FrequentRestarts"]),
    ("a start time that is rounded both ways", {("process_start_time_seconds", 2): "1 1 1" + " 60 61" * 9}, []),
    ("restarts after that", {("process_start_time_seconds", 2): "1 2 " * 8 + "1 60 120 180 240"}, ["FrequentRestarts"]),
    ("lag", steady("follower_lag", 50_000, 1), ["FollowerLag"]),
    ("a slow disk", {("fsynctime_sum", 2): f"0+200000{STEADY}"}, ["SlowDisk"]),
    ("little room for snapshots", steady("data_dir_free_bytes", 5, 2), ["DiskNearlyFull"]),
    ("little room for logs", steady("log_dir_free_bytes", 5, 2), ["DiskNearlyFull"]),
    ("no disk limit", steady("disk_limit_bytes", 0, 1), []),
    ("too much to keep", steady("disk_used_bytes", 120, 2), ["DiskLimitExceeded"]),
    ("the history of a new server", {("history_age_seconds", 2): f"0+60{STEADY}"}, []),
    ("a short history", steady("history_age_seconds", 120, 2), ["HistoryShort"]),
    ("a queue", steady("outstanding_requests", 1000, 2), ["RequestsQueued"]),
    ("slow writes", on_server(2, latencies(f"0+5000{STEADY}", f"0+6000{STEADY}")), ["SlowRequests"]),
    ("writes that a tenant limit delays",
     on_server(2, latencies(f"0+5000{STEADY}", f"0+6000{STEADY}"))
     | {('request_stage_seconds_total{stage="limit"}', 2): f"0+2000{STEADY}"}, []),
    ("no requests", on_server(2, latencies("9" + STEADY, "9" + STEADY)), []),
    ("a slow write a minute", on_server(2, latencies("0" + STEADY, RISING)), []),
    ("the pause of an election", on_server(2, latencies("0+6000x16 96000+6000x3", f"0+6000{STEADY}")), []),
    ("half of the sessions expire", {("stale_sessions_expired", 1): "3x16 103x3"}, ["MassSessionExpiry"]),
    ("a small part of many sessions",
     {("stale_sessions_expired", 1): "3x16 103x3"} | steady("global_sessions", 5000, 1, 2, 3), []),
    ("all of a few sessions", {("stale_sessions_expired", 1): "3x16 13x3"} | steady("global_sessions", 10, 1, 2, 3),
     []),
    ("clients that never close their sessions", {("stale_sessions_expired", 1): f"0+100{STEADY}"}, []),
    ("the same across a restart of the leader",
     {("stale_sessions_expired", 1): "0+100x15 0x4", ("stale_sessions_expired", 2): "0x15 100+100x4"}, []),
    ("little memory", steady("memory_used_bytes", 90, 2), ["MemoryNearLimit"]),
    ("no memory", {("memory_refused_writes", 1): RISING}, ["WritesRefused"]),
    ("many connections", steady("open_file_descriptor_count", 90, 2), ["FileDescriptorsNearLimit"]),
    # promtool's clock starts at 0. Only a server with TLS has this metric.
    ("a certificate with 15 days left", steady("certificate_expiry_timestamp_seconds", 15 * 86400, 2), []),
    ("a certificate with 13 days left", steady("certificate_expiry_timestamp_seconds", 13 * 86400, 2),
     ["CertificateExpiring"]),
    ("an expired certificate", steady("certificate_expiry_timestamp_seconds", 1, 2), ["CertificateExpiring"]),
    ("damaged data", steady("data_needs_repair", 1, 2), ["DataNeedsRepair"]),
    # Only a server that a backup has read from has this metric.
    ("a backup that has changed its server", steady("backup_age_seconds", 9000, 1) | steady("backup_age_seconds", 5, 2),
     []),
    ("a backup that has stopped", {("backup_age_seconds", 1): f"3000+60{STEADY}"}, ["BackupTooOld"]),
    ("a restart between two backups", {("backup_age_seconds", 1): "5x5 stale"}, []),
    (LATE_CASE, {("backup_age_seconds", 1): "5x5 stale", ("up", 1): "1x80", ("has_leader", 1): "1x80"},
     ["BackupTooOld"]),
    ("a different tree", {("digest_mismatches_count", 2): "0x15 1x5"}, ["DigestMismatch"]),
    ("a blocked log", {("audit_records_dropped", 2): RISING}, ["AuditRecordsDropped"]),
]

# Their samples are half an hour apart, and the alerts are read after three days.
DAYS_HEALTHY: Series = {
    (metric, server): f"{value}x144"
    for server in (1, 2, 3)
    for metric, value in {
        "up": 1,
        "has_leader": 1,
        "znode_count": 10**6,
        "approximate_data_size": 10**9,
        "settings_checksum": 4_000_000_000,
    }.items()
}


def everywhere(metric: str, values: str) -> Series:
    return {(metric, server): values for server in (1, 2, 3)}


DAYS_CASES: list[tuple[str, Series, list[str]]] = [
    ("three quiet days", {}, []),
    ("leaked nodes", everywhere("znode_count", "1000000x96 1000000+20000x47"), ["TreeGrowing"]),
    ("growing values", everywhere("approximate_data_size", "1000000000x120 2000000000x23"), ["TreeGrowing"]),
    ("slow growth", everywhere("znode_count", "1000000+2000x144"), []),
    ("a small tree that has tripled", everywhere("znode_count", "1000x120 3000x23"), []),
    ("a daily peak at changing hours",
     everywhere("znode_count", "1000000x70 5000000x5 1000000x61 5000000x5"), []),
    ("a restart of all a day ago", everywhere("znode_count", "1000000x91 0x5 1000000x46"), []),
    ("an ensemble that was filled on its second day",
     everywhere("znode_count", "_x60 5x40 1000000x43") | everywhere("has_leader", "_x60 1x84"), []),
    ("a member with other settings", {("settings_checksum", 2): "4000000000x130 4000000001x13"}, ["SettingsDiffer"]),
    ("a slow rolling change", {("settings_checksum", 2): "4000000000x140 7x3"}, []),
    ("a finished change", everywhere("settings_checksum", "4000000000x100 7x43"), []),
    ("a Java member", {("settings_checksum", 2): "_x145"}, []),
]

# Another program's job with the same common names, which must fire nothing.
OTHER_JOB = {"up": "0" + STEADY, "process_start_time_seconds": RISING, "outstanding_requests": "9999" + STEADY}
OTHER_JOB |= latencies("0" + STEADY, f"0+6000{STEADY}")


def alerts() -> set[str]:
    return {f"Oxkeeper{name}" for _, _, names in CASES + DAYS_CASES for name in names}


def document(rules: str) -> dict[str, Any]:
    return {"rule_files": [rules], "evaluation_interval": "1m", "tests": [_test(*case) for case in CASES]}


def week_document(rules: str) -> dict[str, Any]:
    """A backup that has stopped before a restart eight days ago. The steps are long, to keep the test fast."""
    series = {'backup_age_seconds{job="zk"}': "5 stale", 'up{job="zk"}': "1x384"}
    query = {
        "expr": 'group by (alertname) (ALERTS{alertstate="firing"})',
        "eval_time": "8d",
        "exp_samples": [{"labels": '{alertname="OxkeeperBackupTooOld"}', "value": 1}],
    }
    inputs = [{"series": labels, "values": values} for labels, values in series.items()]
    test = {"interval": "30m", "input_series": inputs, "promql_expr_test": [query]}
    return {"rule_files": [rules], "evaluation_interval": "30m", "tests": [test]}


def days_document(rules: str) -> dict[str, Any]:
    tests = [_case(name, _labelled(DAYS_HEALTHY | series), firing, "30m", "3d") for name, series, firing in DAYS_CASES]
    return {"rule_files": [rules], "evaluation_interval": "30m", "tests": tests}


def _test(name: str, changes: Series, firing: list[str]) -> dict[str, Any]:
    series = _labelled(HEALTHY | changes) | _labelled(on_server(1, OTHER_JOB), "other")
    return _case(name, series, firing, "1m", f"{LATE_MINUTES if name == LATE_CASE else MINUTES}m")


def _labelled(series: Series, job: str = "zk") -> dict[str, str]:
    labelled = {}
    for (metric, server), values in series.items():
        name, _, own_labels = metric.rstrip("}").partition("{")
        labelled[f'{name}{{job="{job}",instance="{server}",{own_labels}}}'] = values
    return labelled


def _case(name: str, series: dict[str, str], firing: list[str], interval: str, end: str) -> dict[str, Any]:
    query = {
        "expr": 'group by (alertname, job) (ALERTS{alertstate="firing"})',
        "eval_time": end,
        "exp_samples": [{"labels": f'{{alertname="Oxkeeper{alert}",job="zk"}}', "value": 1} for alert in firing],
    }
    inputs = [{"series": labels, "values": values} for labels, values in series.items()]
    return {"name": name, "interval": interval, "input_series": inputs, "promql_expr_test": [query]}
