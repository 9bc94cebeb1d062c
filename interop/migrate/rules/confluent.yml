# In Confluent's style: lists of beans, lower-case labels, fixed values, and a last rule for the rest.
---
startDelaySeconds: 0
lowercaseOutputName: true
lowercaseOutputLabelNames: true
whitelistObjectNames:
  - "org.apache.ZooKeeperService:name3=Connections,*"
  - "org.apache.ZooKeeperService:*"
blacklistObjectNames:
  - "org.apache.ZooKeeperService:name1=Connections,*"
rules:
  - pattern: "org.apache.ZooKeeperService<name0=ReplicatedServer_id(\\d+), name1=replica.(\\d+)><>State: (\\w+)"
    name: zookeeper_status
    type: UNTYPED
    value: 1
    labels:
      serverId: "$1"
      serverState: "$3"
  - pattern: "org.apache.ZooKeeperService<name0=(.+), name1=replica.(\\d+), name2=(\\w+), name3=Connections, name4=(.+), name5=(.+)><>(\\w+)"
    name: "zookeeper_connections_$6"
    cache: true
    labels:
      serverName: "$1"
      memberType: "$3"
      clientAddress: "$4"
  - pattern: "org.apache.ZooKeeperService<name0=(.+), name1=replica.(\\d+), name2=(\\w+)><>(\\w+Latency)"
    name: "zookeeper_$4_seconds"
    attrNameSnakeCase: true
    valueFactor: 0.001
    labels:
      memberType: "$3"
  - pattern: ".*"
