//! A server on a volume that is smaller than what it logs.

use super::cluster::{HOME, Host, cluster};

/// Mounts a volume of 8 MiB at `/tmp/small`, and configures a standalone server.
fn prepare(host: &Host, lines: &str) {
    host.root(&format!(
        "mkdir small; mount -t tmpfs -o size=8m none small; cd {HOME}
         printf '%s\\n' clientPort=2181 admin.enableServer=false preAllocSize=64 {lines} > conf/zoo.cfg"
    ));
}

/// Logs 50 kB `count` times; it fails if writes stay blocked.
fn write(host: &Host, count: usize) {
    host.root(&format!(
        "value=$(head -c 50000 /dev/zero | tr '\\0' x)
         for _ in $(seq {count}); do echo \"set --yes / $value\"; done |
         timeout 120 {HOME}/lib/oxkeeper cli -server 127.0.0.1:2181 --fail-fast > /dev/null"
    ));
}

#[test]
fn autopurge_frees_a_log_volume_between_its_runs() {
    let Some([host]) = cluster() else { return };
    prepare(
        &host,
        "dataDir=/tmp/data dataLogDir=/tmp/small autopurge.purgeInterval=1 snapCount=20",
    );
    host.root("zkServer.sh start");
    write(&host, 300);
}

#[test]
fn a_start_on_a_full_volume_purges_only_with_autopurge() {
    let Some([host]) = cluster() else { return };
    prepare(&host, "dataDir=/tmp/small snapCount=2");
    host.root("zkServer.sh start");
    while !host.run_as("root", "test $(ls small/version-2/snapshot.* | wc -l) -ge 8").is_ok {
        write(&host, 4);
    }
    host.root("zkServer.sh stop; rm -f small/oxkeeper.lock; cat /dev/zero > small/other || true");
    let server = format!("{HOME}/lib/oxkeeper server {HOME}/conf/zoo.cfg");
    let refused = host.run_as("root", &format!("timeout 60 {server} 2>&1"));
    assert!(refused.stdout.contains("No space left on device"), "{refused:?}");
    host.root(&format!(
        "test -e small/version-2/snapshot.0; echo autopurge.purgeInterval=1 >> {HOME}/conf/zoo.cfg
         {server} > out 2>&1 &
         timeout 60 sh -c 'until zkServer.sh status; do sleep 0.1; done'"
    ));
    write(&host, 1);
    host.root("test ! -e small/version-2/snapshot.0");
}

#[test]
fn a_start_purges_a_volume_that_creates_no_file() {
    let Some([host]) = cluster() else { return };
    prepare(&host, "dataDir=/tmp/small snapCount=2");
    host.root("mount -o remount,nr_inodes=200 small; zkServer.sh start");
    while !host.run_as("root", "test $(ls small/version-2/snapshot.* | wc -l) -ge 8").is_ok {
        write(&host, 4);
    }
    host.root(&format!(
        "zkServer.sh stop; cat /dev/zero > small/other || true
         n=0; while touch small/empty-$n; do n=$((n + 1)); done
         echo autopurge.purgeInterval=1 >> {HOME}/conf/zoo.cfg
         zkServer.sh start"
    ));
    write(&host, 1);
}

#[test]
fn a_container_restarts_on_a_full_volume() {
    let Some([host]) = cluster() else { return };
    prepare(&host, "dataDir=/tmp/small");
    let start = format!(
        "ZOO_DATA_DIR=/tmp/small ZOO_DATA_LOG_DIR=/tmp/small ZOO_ADMINSERVER_ENABLED=false \
         ZOO_AUTOPURGE_PURGEINTERVAL=1 {HOME}/lib/oxkeeper server --from-env > out 2>&1 &
         echo $! > pid; timeout 60 sh -c 'until zkServer.sh status; do sleep 0.1; done'"
    );
    host.root(&format!(
        "{start}; kill $(cat pid); wait
         for n in 1 2 3 4; do cp small/version-2/snapshot.0 small/version-2/snapshot.$n; done
         cat /dev/zero > small/other || true
         {start}; test ! -e small/version-2/snapshot.0"
    ));
}

#[test]
fn the_padding_of_a_log_leaves_a_small_volume_to_the_snapshots() {
    let Some([host]) = cluster() else { return };
    prepare(&host, "dataDir=/tmp/small preAllocSize=7000");
    host.root("zkServer.sh start");
    write(&host, 1);
    let free_kib: u32 = host.root("df --output=avail small | tail -1").trim().parse().unwrap();
    assert!(free_kib > 7000, "{free_kib} KiB");
}

#[test]
fn a_stalled_reader_of_the_logs_does_not_block_writes_under_a_disk_limit() {
    let Some([host]) = cluster() else { return };
    prepare(
        &host,
        "dataDir=/tmp/small oxkeeper.diskLimit=4m admin.enableServer=true admin.serverPort=8080",
    );
    host.root("zkServer.sh start");
    write(&host, 40);
    // After a restart the feed reads files, and they are larger than its socket's buffers.
    host.root(
        "zkServer.sh stop; echo 4096 131072 131072 > /proc/sys/net/ipv4/tcp_wmem; zkServer.sh start
         bash -c 'exec 3<> /dev/tcp/127.0.0.1/8080
           printf \"GET /changes?since=0x0&data=true HTTP/1.1\\r\\n$(cat /tmp/small/version-2/oxkeeper.token)\\r\\n\\r\\n\" >&3
           head -c 12 <&3 | grep -q 200 || exit 1
           sleep 600 > /dev/null 2>&1 &'",
    );
    write(&host, 200);
}

#[test]
fn snapshots_that_fail_are_not_repeated_with_every_write() {
    let Some([host]) = cluster() else { return };
    prepare(&host, "dataDir=/tmp/data dataLogDir=/tmp/small oxkeeper.diskLimit=1m");
    host.root("zkServer.sh start; mount --bind -o ro data/version-2 data/version-2");
    write(&host, 120);
    let count: usize = host.root("ls small/version-2/log.* | wc -l").trim().parse().unwrap();
    // One in ten seconds, for as long as the writes may take.
    assert!(count <= 15, "{count} logs");
}

#[test]
fn tls_init_on_a_full_volume_can_be_run_again() {
    let Some([host]) = cluster() else { return };
    let init = format!("{HOME}/lib/oxkeeper tls init --hosts zk1,zk2,zk3 small 2>&1");
    host.root("mkdir small; mount -t tmpfs -o nr_blocks=1 none small");
    for blocks in [1, 2, 7] {
        host.root(&format!("mount -o remount,nr_blocks={blocks} small"));
        let refused = host.run_as("root", &init);
        assert!(refused.stdout.contains("No space left on device"), "{refused:?}");
        assert_eq!(host.root("ls -A small").trim(), "");
    }
    host.root(&format!("mount -o remount,nr_blocks=100 small; {init}"));
}
