//! The list of all checks, in the order in which they are reported.

use super::{
    Check, certificates, contents, differences, directories, ensemble, files, health, hostnames,
    limits, machine, myid, network, owners, paths, ports, repairs, security, server_list, servers,
    settings, syntax,
};
use crate::evidence::Evidence;
use crate::finding::Problem;

const fn check(name: &'static str, run: fn(&Evidence) -> Vec<Problem>, why: &'static str) -> Check {
    Check { name, why, run }
}

/// Every check, causes before their consequences.
pub static CHECKS: &[Check] = &[
    // Configuration.
    check("config-refused", settings::refused, "The server does not start with this file."),
    check("path-variable", paths::variable, "The data is not in the intended directory."),
    check(
        "path-relative",
        paths::relative,
        "Started from another directory, the server has no data.",
    ),
    check("dir-owner", owners::wrong_owner, "A server that cannot write does not start."),
    check("port-shared", ports::shared, "Only one of them can listen; the server exits."),
    check("port-taken", ports::taken, "The server cannot listen on that port."),
    check("myid-missing", myid::id_missing, "A member without an id does not start."),
    check("myid-wrong", myid::id_wrong, "A member can only run as its own server.N line."),
    check("myid-twice", myid::id_twice, "Two members with one id disconnect each other."),
    check(
        "lists-differ",
        server_list::differ,
        "Members with different voter lists can elect two leaders and lose writes.",
    ),
    check(
        "settings-differ",
        differences::settings,
        "The ensemble behaves differently with each leader, or on each server.",
    ),
    check("list-address-twice", server_list::same_address, "Only one of the two can listen there."),
    check("standalone", myid::alone, "Without replication, a disk failure loses all data."),
    check(
        "name-unknown",
        hostnames::unknown_member,
        "The member cannot take part in the ensemble.",
    ),
    check("name-loopback", hostnames::loopback, "The members cannot connect to each other."),
    check(
        "voters-even",
        server_list::voters,
        "A quorum is a majority, so an even number of voters adds no fault tolerance.",
    ),
    check("one-host", server_list::one_host, "That host is a single point of failure."),
    check("data-in-tmp", paths::temporary, "The system cleans /tmp, which would delete all data."),
    check("key-unknown", settings::unknown, "The setting is ignored, and the default applies."),
    check(
        "key-mistyped",
        syntax::mistyped,
        "The setting is ignored, and the intended one is not set.",
    ),
    check("value-odd", syntax::odd_value, "The effective value is not the intended one."),
    check(
        "keys-refused",
        settings::keys,
        "The server does not start without its TLS key and trust stores.",
    ),
    check("key-twice", settings::twice, "Only the last line takes effect."),
    check(
        "value-misread",
        settings::misread,
        "The effective value differs from the configured one.",
    ),
    check(
        "unsafe-setting",
        settings::unsafe_switches,
        "It is meant only for tests and emergency recovery.",
    ),
    check("purge-off", settings::purge, "Snapshots and logs fill the disk, and then writes stop."),
    check(
        "init-limit",
        limits::init_limit,
        "A follower that cannot synchronize in time never joins.",
    ),
    check("sync-limit", limits::sync_limit, "A short disk or network stall drops a follower."),
    check(
        "client-limit",
        limits::client_connections,
        "Clients that share an address, as in a container cluster, are refused.",
    ),
    check(
        "open-files",
        limits::open_files,
        "Without free file descriptors, new clients are refused.",
    ),
    // Data files.
    check("not-writable", owners::not_writable, "A server that cannot write does not start."),
    check("foreign-files", owners::foreign_files, "The server cannot write its own files."),
    check(
        "dirs-mixed-up",
        directories::mixed_up,
        "The server does not start with snapshots or logs in the wrong directory.",
    ),
    check(
        "pid-file-left",
        directories::pid_file,
        "The scripts treat a stale pid file as a running server.",
    ),
    check(
        "log-damaged",
        files::log_damaged,
        "Acknowledged writes may be lost, and the server does not start.",
    ),
    check(
        "log-gap",
        files::gap,
        "Transactions are missing, so the tree cannot be restored correctly.",
    ),
    check(
        "snapshot-missing",
        files::no_snapshot,
        "The logs cannot be replayed without a snapshot.",
    ),
    check(
        "snapshot-damaged",
        files::snapshot_damaged,
        "Further damage may leave no snapshot to load.",
    ),
    check("logs-missing", files::logs_missing, "Everything since the snapshot would be lost."),
    check("epochs", files::epochs, "A member with the wrong epoch could vote for lost data."),
    check("log-torn", files::torn, "A crash during a write leaves a partial record."),
    check(
        "repair-awaited",
        repairs::awaited_repairs,
        "It neither serves nor votes until it is repaired.",
    ),
    check("member-unhealthy", health::unhealthy, "The quorum cannot rely on this member."),
    check("starved", health::starved, "Its clients wait during each pause."),
    check("gave-way", health::gave_way, "A disk, host or link that has stalled may do so again."),
    check("repaired", repairs::repairs, "A disk that has damaged data once may do so again."),
    check(
        "history-left",
        directories::leftovers,
        "Leftover files use disk space, or need a server start to complete.",
    ),
    check("digest-wrong", files::digest, "Clients may read corrupt data."),
    check("diverged", files::diverged, "Clients read different data on different servers."),
    check("clock-back", files::clock_back, "Node timestamps and TTL expiry become wrong."),
    // The data tree.
    check(
        "ephemeral-orphaned",
        contents::orphans,
        "Locks and registrations of dead clients are never released.",
    ),
    check("quota-drift", contents::quota_drift, "Quotas are enforced against wrong usage figures."),
    check("quota-exceeded", contents::quota_exceeded, "With enforceQuota its writes are refused."),
    check(
        "node-large",
        contents::large_nodes,
        "Clients that read a node above jute.maxbuffer lose their connection.",
    ),
    check(
        "children-many",
        contents::long_lists,
        "Clients lose their connection when a listing exceeds jute.maxbuffer.",
    ),
    check("acl-lost", contents::lost_acls, "No client can access those nodes."),
    // The host.
    check("disk-full", machine::disk_full, "A full disk blocks all writes."),
    check(
        "disk-slow",
        machine::disk_slow,
        "Every write waits for fsync on a majority of the servers.",
    ),
    check("memory-low", machine::memory, "The kernel kills a server that runs out of memory."),
    check("swap", machine::swap, "Swapping stalls the server, and sessions expire."),
    check("huge-pages", machine::huge_pages, "They increase memory use and cause latency spikes."),
    // Individual servers.
    check("host-unknown", hostnames::unknown_server, "Clients with this address cannot connect."),
    check("server-down", network::unreachable, "Clients cannot connect to it."),
    check("server-silent", servers::silent, "Clients connect and then time out."),
    check("tls-closed", servers::tls_rejected, "Its health could not be checked."),
    check("tls-missing", servers::no_tls, "TLS clients cannot connect."),
    check(
        "certificate-ends",
        certificates::dates,
        "Peers reject a certificate that has expired or is not valid yet.",
    ),
    check(
        "certificate-host",
        certificates::host,
        "Oxkeeper and ZooKeeper 3.9.6 verify host names between servers (CVE-2026-59969); earlier \
         versions of both did not by default.",
    ),
    check("read-only", servers::read_only, "No client can write there."),
    check("digest-alarm", servers::digest, "Clients may read corrupt data."),
    check(
        "fsync-slow",
        servers::slow_sync,
        "Every write waits for fsync on a majority of the servers.",
    ),
    check("overload", servers::overloaded, "Client requests are delayed, and sessions expire."),
    check("watch-storm", servers::watches, "One write floods the network with watch events."),
    check("words-off", servers::mntr_disabled, "Some checks were skipped."),
    // The ensemble as a whole.
    check("no-quorum", ensemble::no_quorum, "Without a quorum no client is served."),
    check("no-leader", ensemble::no_leader, "Without a leader no client is served."),
    check(
        "not-serving",
        ensemble::not_serving,
        "Client requests are delayed, and sessions expire.",
    ),
    check(
        "two-leaders",
        ensemble::two_leaders,
        "Clients write to two different trees (split brain).",
    ),
    check(
        "two-ensembles",
        ensemble::two_ensembles,
        "A client with this list sees different data at each connection.",
    ),
    check("cut-off", ensemble::cut_off, "One more failure may stop the service."),
    check(
        "member-alone",
        ensemble::member_alone,
        "Its clients see different data than the ensemble's.",
    ),
    check("client-port", network::client_port, "Clients on other hosts cannot connect."),
    check(
        "election-port",
        network::election_port,
        "A member cannot vote without its election port.",
    ),
    check("quorum-port", network::quorum_port, "Followers connect to their leader on that port."),
    check("not-synced", ensemble::not_synced, "One more failure may stop the service."),
    check("behind", ensemble::behind, "Its clients read stale data."),
    check("trees-differ", ensemble::digests, "Clients read different data on different servers."),
    check(
        "releases-differ",
        ensemble::releases,
        "Mixed versions are meant only for the duration of an upgrade.",
    ),
    check("clocks-apart", network::clocks, "Logs cannot be correlated, and node timestamps jump."),
    // Security.
    check("root-open", security::open_root, "Any client can fill the tree, or lock others out."),
    check("quorum-plain", security::plain_quorum, "All data passes between the servers."),
    check(
        "clients-plain",
        security::plain_clients,
        "Data and passwords can be read on the network.",
    ),
    check("tls-optional", security::optional_tls, "A caller without a certificate still gets in."),
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_unique() {
        let names: BTreeSet<&str> = CHECKS.iter().map(|check| check.name).collect();
        assert_eq!(names.len(), CHECKS.len());
        let brief = [super::super::SETUP, super::super::NETWORK, super::super::SECURITY].concat();
        assert!(brief.iter().all(|name| names.contains(name)));
    }
}
