# In Strimzi's style: lower-case names, and counters.
lowercaseOutputName: true
rules:
- pattern: 'org.apache.ZooKeeperService<name0=ReplicatedServer_id(\d+)><>(\w+)'
  name: zookeeper_$2
  type: GAUGE
- pattern: 'org.apache.ZooKeeperService<name0=ReplicatedServer_id(\d+), name1=replica.(\d+)><>(\w+)'
  name: zookeeper_$3
  type: GAUGE
  labels:
    replicaId: $2
- pattern: 'org.apache.ZooKeeperService<name0=ReplicatedServer_id(\d+), name1=replica.(\d+), name2=(\w+)><>(Packets\w+)'
  name: zookeeper_$4
  type: COUNTER
  labels:
    replicaId: $2
    memberType: $3
- pattern: 'org.apache.ZooKeeperService<name0=ReplicatedServer_id(\d+), name1=replica.(\d+), name2=(\w+)><>(\w+)'
  name: zookeeper_$4
  type: GAUGE
  labels:
    replicaId: $2
    memberType: $3
- pattern: 'org.apache.ZooKeeperService<name0=(\w+)(?:, name\d=[\w.]+)*, name\d=(InMemoryDataTree)><>(\w+)'
  name: zookeeper_$2_$3
  type: GAUGE
