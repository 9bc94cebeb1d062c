use super::{
    Check, contents, ensemble, files, folders, limits, lists, machine, members, names, network,
    owners, paths, ports, rebuild, servers, settings, spelling,
};
use crate::evidence::Evidence;
use crate::finding::Found;

const fn check(name: &'static str, look: fn(&Evidence) -> Vec<Found>, why: &'static str) -> Check {
    Check { name, why, look }
}

/// Every check, causes before their consequences.
pub static CHECKS: &[Check] = &[
    // What the configuration says.
    check("config-refused", settings::refused, "A server does not start with this file."),
    check("path-variable", paths::variable, "The data is not in the intended directory."),
    check("path-relative", paths::relative, "Started elsewhere, the server begins with no data."),
    check("dir-owner", owners::wrong_owner, "A server that cannot write does not start."),
    check("port-shared", ports::shared, "Only one of them can listen; the server exits."),
    check("port-taken", ports::taken, "The server cannot listen on that port."),
    check("myid-missing", members::id_missing, "A member without an id does not start."),
    check("myid-wrong", members::id_wrong, "A member can only run as its own server.N line."),
    check("myid-twice", members::id_twice, "Two members with one id disconnect each other."),
    check(
        "lists-differ",
        lists::differ,
        "Members that count different voters can elect two leaders and lose writes.",
    ),
    check("list-address-twice", lists::same_address, "Only one of the two can listen there."),
    check("standalone", members::alone, "Data on one server is gone with its disk."),
    check("name-unknown", names::unknown_member, "The member cannot take part in the ensemble."),
    check("name-loopback", names::loopback, "The members cannot connect to each other."),
    check("voters-even", lists::voters, "A quorum is more than half: the even one adds no safety."),
    check("one-host", lists::one_host, "All members are gone when that machine is."),
    check("data-in-tmp", paths::temporary, "Systems empty /tmp: all data would be gone."),
    check("key-unknown", settings::unknown, "The setting has no effect, and the default counts."),
    check("key-mistyped", spelling::mistyped, "The setting has no effect, and may be missed."),
    check("value-odd", spelling::odd_value, "Another value than the meant one is in force."),
    check("keys-refused", settings::keys, "A server does not start without its keys for TLS."),
    check("key-twice", settings::twice, "Only the last line counts, whatever the first one says."),
    check("value-misread", settings::misread, "Another value than the written one is in force."),
    check("unsafe-setting", settings::unsafe_switches, "It is meant for tests and rescue only."),
    check("purge-off", settings::purge, "Snapshots and logs fill the disk, and then writes stop."),
    check("init-limit", limits::init_limit, "A member that is too slow at first never joins."),
    check("sync-limit", limits::sync_limit, "A short pause of disk or network drops a member."),
    check(
        "client-limit",
        limits::client_connections,
        "Clients behind one address, as in a container cluster, are turned away.",
    ),
    check("open-files", limits::open_files, "Without free descriptors new clients are refused."),
    // What is on the disk.
    check("not-writable", owners::not_writable, "A server that cannot write does not start."),
    check("foreign-files", owners::foreign_files, "The server cannot write its own files."),
    check("dirs-mixed-up", folders::mixed_up, "A server refuses folders that are mixed up."),
    check("pid-file-left", folders::pid_file, "Scripts take it for a running server."),
    check("log-damaged", files::log_damaged, "Acknowledged writes may be lost; nothing starts."),
    check("log-gap", files::gap, "Transactions are missing, so the tree would be a wrong one."),
    check("snapshot-missing", files::no_snapshot, "Without a snapshot the logs are not enough."),
    check("snapshot-damaged", files::snapshot_damaged, "The next damage may leave none to load."),
    check("logs-missing", files::logs_missing, "Everything since the snapshot would be lost."),
    check("epochs", files::epochs, "A member with the wrong epoch could vote for lost data."),
    check("log-torn", files::torn, "It is what a crash leaves."),
    check("repair-awaited", rebuild::awaited_repairs, "It neither serves nor votes until then."),
    check("repaired", rebuild::repairs, "A disk that has damaged data once may do so again."),
    check("history-left", folders::leftovers, "It takes space, or waits for a start."),
    check("digest-wrong", files::digest, "Clients read something that was never written."),
    check("diverged", files::diverged, "Clients read different data on different servers."),
    check(
        "clock-back",
        files::clock_back,
        "Times of nodes, and nodes with a time to live, go wrong.",
    ),
    // What is in the tree.
    check("ephemeral-orphaned", contents::orphans, "Locks and registrations of the dead stay."),
    check("quota-drift", contents::quota_drift, "Writes are refused, or not, for a wrong reason."),
    check("quota-exceeded", contents::quota_exceeded, "With enforceQuota its writes are refused."),
    check("node-large", contents::large_nodes, "Clients that read it lose their connection."),
    check("children-many", contents::long_lists, "Clients that list them lose their connection."),
    check("acl-lost", contents::lost_acls, "Nobody may use those nodes."),
    // The machine.
    check("disk-full", machine::disk_full, "Without space nothing can be written."),
    check("disk-slow", machine::disk_slow, "Every write waits for the disk of more than half."),
    check("memory-low", machine::memory, "The system ends a server that needs more."),
    check("swap", machine::swap, "A server that waits for swap loses its sessions."),
    check("huge-pages", machine::huge_pages, "They cost memory and sudden pauses."),
    // Servers, one by one.
    check("host-unknown", names::unknown_server, "Clients with this address cannot connect."),
    check("server-down", network::unreachable, "Clients cannot connect to it."),
    check("server-silent", servers::silent, "Clients connect and wait for their timeout."),
    check("tls-closed", servers::sealed, "The doctor could not ask it how it is."),
    check("tls-missing", servers::no_tls, "Clients that speak TLS cannot connect."),
    check("certificate-ends", servers::certificate_ends, "Nobody trusts it any more after that."),
    check("read-only", servers::read_only, "No client can write there."),
    check("digest-alarm", servers::digest, "Clients read something that was never written."),
    check("fsync-slow", servers::slow_sync, "Every write waits for the disk of more than half."),
    check("overload", servers::overloaded, "Clients wait, and their sessions run out."),
    check("watch-storm", servers::watches, "One write floods the network and wakes every client."),
    check("words-off", servers::words_off, "Some checks were skipped."),
    // Servers together.
    check("no-quorum", ensemble::no_quorum, "Without a quorum no client is served."),
    check("no-leader", ensemble::no_leader, "Without a leader no client is served."),
    check("not-serving", ensemble::not_serving, "Clients wait, and their sessions run out."),
    check("two-leaders", ensemble::two_leaders, "Clients write into two different trees."),
    check("cut-off", ensemble::cut_off, "One more loss may stop the service."),
    check(
        "member-alone",
        ensemble::member_alone,
        "Its clients see other data than the ensemble's.",
    ),
    check("client-port", network::client_port, "Clients on other hosts cannot connect."),
    check("election-port", network::election_port, "Without it a member cannot vote."),
    check("quorum-port", network::quorum_port, "Followers connect to their leader on that port."),
    check("not-synced", ensemble::not_synced, "One more loss may stop the service."),
    check("behind", ensemble::behind, "Clients there read old data."),
    check("trees-differ", ensemble::digests, "Clients read different data on different servers."),
    check("releases-differ", ensemble::releases, "It is meant for the hours of an upgrade only."),
    check("clocks-apart", network::clocks, "Logs cannot be compared, and times of nodes jump."),
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_unique() {
        let names: BTreeSet<&str> = CHECKS.iter().map(|check| check.name).collect();
        assert_eq!(names.len(), CHECKS.len());
        let brief = [super::super::SETUP, super::super::NETWORK].concat();
        assert!(brief.iter().all(|name| names.contains(name)));
    }
}
