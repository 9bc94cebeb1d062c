"""Cases for `promtool test rules`: series of an ensemble, and the exact set of alerts that they fire."""

from typing import Any

# Samples are a minute apart, and the alerts are read after this many.
MINUTES = 20
STEADY = f"x{MINUTES}"
RISING = f"0+1{STEADY}"

LATE_CASE, LATE_MINUTES = "no backup in the hour after a restart", 80

# Values by metric and server; promtool's notation.
Series = dict[tuple[str, int], str]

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
    }.items()
} | {("synced_followers", 1): "2" + STEADY, ("follower_lag", 1): "5" + STEADY}


def steady(metric: str, value: int, *servers: int) -> Series:
    return {(metric, server): f"{value}{STEADY}" for server in servers}


def stopped(*servers: int) -> Series:
    return {("up", n): "1x5 0x15" for n in servers} | {("has_leader", n): "1x5 stale" for n in servers}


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

# Another program's job with the same common names, which must fire nothing.
OTHER_JOB = {"up": "0" + STEADY, "process_start_time_seconds": RISING, "outstanding_requests": "9999" + STEADY}


def alerts() -> set[str]:
    return {f"Oxkeeper{name}" for _, _, names in CASES for name in names}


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


def _test(name: str, changes: Series, firing: list[str]) -> dict[str, Any]:
    series = {f'{metric}{{job="zk",instance="{n}"}}': values for (metric, n), values in (HEALTHY | changes).items()}
    series |= {f'{metric}{{job="other",instance="1"}}': values for metric, values in OTHER_JOB.items()}
    query = {
        "expr": 'group by (alertname, job) (ALERTS{alertstate="firing"})',
        "eval_time": f"{LATE_MINUTES if name == LATE_CASE else MINUTES}m",
        "exp_samples": [{"labels": f'{{alertname="Oxkeeper{alert}",job="zk"}}', "value": 1} for alert in firing],
    }
    inputs = [{"series": labels, "values": values} for labels, values in series.items()]
    return {"name": name, "interval": "1m", "input_series": inputs, "promql_expr_test": [query]}
