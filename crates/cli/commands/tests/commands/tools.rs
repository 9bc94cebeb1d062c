//! The other commands of the program, in the hands of a careless operator.

use crate::Fixture;

#[test]
fn a_benchmark_leaves_a_root_that_it_has_not_made() {
    let fixture = Fixture::new();
    fixture.sh("zk create /mine value");
    for root in ["/mine", "/made"] {
        fixture.run(&format!(
            "bench --servers {} --workload load --keys 1 --root {root}",
            fixture.server.connect_string()
        ));
    }
    assert!(fixture.sh("zk ls /").ends_with("[mine, zookeeper]\n"));
}

#[test]
fn a_benchmark_with_refused_requests_fails() {
    let fixture = Fixture::new();
    // The quota allows only the run's two folders.
    fixture.sh("zk create /b; zk setquota -N 3 /b");
    let servers = fixture.server.connect_string();
    let options =
        "--root /b --workload create --connections 1 --warmup 0 --duration 60 --count 100";
    fixture.fails(&format!("bench --servers {servers} {options}"), 1, "requests failed");
}

#[test]
fn the_file_tools_fail_when_they_have_not_done_their_job() {
    let fixture = Fixture::new();
    let log = fixture.server.folder().join("data/version-2/log.1");
    fixture.sh(&format!("zk create /a; head -c 4096 '{}' > log.1; cp log.1 copy", log.display()));
    fixture.fails("txnlog -c -z 999 log.1", 1, "log.1.chopped999 was not written");
    fixture.fails("txnlog -c log.1", 2, "-c -z ZXID");
    fixture.fails("org.apache.zookeeper.server.util.LogChopper 1 log.1 ./log.1", 2, "");
    fixture.fails("purge . -n 3", 1, "version-2 does not exist");
    fixture.sh("cmp log.1 copy; ! test -e log.1.chopped999");
    fixture.run("txnlog -c -z 1 log.1");
    if cfg!(target_os = "linux") {
        assert_eq!(fixture.sh(r#""$OX" txnlog log.1 > /dev/full || echo $?"#), "1\n");
    }
}
