# What releases of the agent treat differently: reserved endings, and equal series.
rules:
  - {pattern: "<>(Packets\\w+)", name: zookeeper_$1_total, type: COUNTER}
  - {pattern: "<>NodeCount", name: zookeeper_nodes_total, type: GAUGE}
  - {pattern: "<>WatchCount", name: zookeeper_watch_count}
  - {pattern: "<>MaxCnxns", name: zookeeper_limit_info}
  - {pattern: "<>TickTime", name: zookeeper_tick_created}
  - {pattern: "ZooKeeperService.*<>Leader", name: "zookeeper.is-leader"}
