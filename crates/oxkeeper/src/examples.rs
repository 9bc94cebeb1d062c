//! The text below the options in each command's `--help`.

pub(crate) const SERVER: &str = "\
Examples:
  oxkeeper server conf/zoo.cfg
  oxkeeper server --port 2182 --admin-port 8081 --data-dir ./data
  oxkeeper server --temp -- pytest
  oxkeeper server -Dzookeeper.snapCount=50000 conf/zoo.cfg
  oxkeeper server 2181 /var/lib/zookeeper
  ZOO_DATA_DIR=./zk/data ZOO_DATA_LOG_DIR=./zk/log oxkeeper server --from-env";

pub(crate) const WORD: &str = "\
Examples:
  oxkeeper 4lw srvr                       status of each of --servers; always enabled
  oxkeeper 4lw localhost 2181 mntr        all metrics, if 4lw.commands.whitelist includes mntr
  oxkeeper 4lw localhost 2281 srvr true   over TLS";

pub(crate) const VERSION: &str = "\
Examples:
  oxkeeper version           as zkServer.sh version prints it
  oxkeeper version --short   3.9.6";

pub(crate) const PURGE: &str = "\
Examples:
  oxkeeper purge /var/lib/zookeeper -n 3                   keeps three snapshots and their logs
  oxkeeper purge /logs/zookeeper /var/lib/zookeeper -n 5   with a dataLogDir";

pub(crate) const TXNLOG: &str = "\
Tool options, as for zkTxnLogToolkit.sh:
  -r   write a copy with corrected checksums (-y: do not ask for each; -v: show all records)
  -c -z ZXID   write a copy that ends with ZXID

Examples:
  oxkeeper txnlog version-2/log.1
  oxkeeper txnlog -r -y version-2/log.1
  oxkeeper txnlog -c -z 0x1f version-2/log.1";

pub(crate) const SNAPSHOT: &str = "\
Tool options, as for zkSnapShotToolkit.sh:
  -d      include each node's data, in Base64
  -json   JSON output for ncdu

Examples:
  oxkeeper snapshot version-2/snapshot.1f
  oxkeeper snapshot -json version-2/snapshot.1f | ncdu -f -";

pub(crate) const SNAPSHOT_COMPARE: &str = "\
Tool options, as for zkSnapshotComparer.sh:
  -l FILE -r FILE      the two snapshots
  -b BYTES -n NODES    report only differences above these thresholds
  -d   also show filtered nodes   -i   interactive mode

Example:
  oxkeeper snapshot-compare -l snapshot.1 -r snapshot.1f -b 1000 -n 10";

pub(crate) const SNAPSHOT_SUMMARY: &str = "\
Arguments: the snapshot, the starting node, and the maximum depth (0: unlimited).

Example:
  oxkeeper snapshot-summary version-2/snapshot.1f / 2";

pub(crate) const BENCH: &str = "\
Examples:
  oxkeeper bench --workload set --count 10k   writes to 127.0.0.1:2181
  oxkeeper bench --servers zk1:2181,zk2:2181 --workload mixed:90 --duration 3s";
