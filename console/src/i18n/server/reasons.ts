import type { Catalog } from "./template";

/** Why something has happened: the texts of the server's errors, which events quote. */
export const REASONS: Catalog = {
  leadingEnded: [
    [
      "too few servers have joined it in time; check initLimit and the quorum port",
      "及时加入的服务器太少；请检查 initLimit 和仲裁端口",
    ],
    [
      "its disk is full or slow, and has not written the new epoch within initLimit",
      "磁盘已满或过慢，未能在 initLimit 内写入新的 epoch",
    ],
    [
      "Not sufficient followers synced: too many have disconnected or timed out",
      "已同步的 Follower 不足：断开或超时的太多",
    ],
    ["a quorum of voters reports that it makes no progress", "达到法定人数的投票成员报告它没有进展"],
    [
      "its disk is full or slow, and has not written {zxid:word} within syncLimit",
      "磁盘已满或过慢，未能在 syncLimit 内写入 {zxid}",
    ],
    ["server {id:number} has a later history", "服务器 {id} 的历史更新"],
    [
      "server {id:number} has the higher acceptedEpoch {epoch:word}",
      "服务器 {id} 的 acceptedEpoch 更高（{epoch}）",
    ],
    ["server {id:number} has started a new election", "服务器 {id} 发起了新的选举"],
    ["a quorum already follows server {id:number}", "已有达到法定人数的成员跟随服务器 {id}"],
    ["its data has to be resynchronized from another server", "其数据需要从另一台服务器重新同步"],
    ["zxid lower 32 bits have rolled over, forcing re-election", "zxid 的低 32 位已用尽，必须重新选举"],
    ["the highest possible epoch has been reached", "epoch 已达到最大值"],
    ["the new server list needs another leader", "新的服务器列表需要另一个 Leader"],
  ],

  followingEnded: [
    ["the connection to the leader is closed", "与 Leader 的连接已关闭"],
    [
      "the leader was not reached; check that it runs, and that its quorum port is open from here",
      "无法连接 Leader；请确认它正在运行，且从本机可以访问其仲裁端口",
    ],
    [
      "the leader was silent for too long; check the network, syncLimit and initLimit",
      "Leader 长时间没有响应；请检查网络、syncLimit 和 initLimit",
    ],
    [
      "no heartbeat from the leader within oxkeeper.heartbeatTimeoutMs, or none to it; check its host and the network, or raise that setting for slow links",
      "在 oxkeeper.heartbeatTimeoutMs 内未收到 Leader 的心跳，或心跳未能送达 Leader；请检查其主机和网络，链路较慢时可调大该配置项",
    ],
    [
      "a quorum of voters waits for the leader, which makes no progress; check its disk, its quorum port and the MTU of its links",
      "达到法定人数的投票成员在等待 Leader，而它没有进展；请检查其磁盘、仲裁端口和链路的 MTU",
    ],
    [
      "the leader's history lacks the committed transaction {zxid:word}",
      "Leader 的历史缺少已提交的事务 {zxid}",
    ],
    [
      "digest mismatch in the leader's snapshot {zxid:word}, which is not installed; if this repeats, check the network and restart the leader",
      "Leader 的快照 {zxid} 摘要不一致，未予安装；如果反复出现，请检查网络并重启 Leader",
    ],
    [
      "the data of this server has to be resynchronized from a leader",
      "本服务器的数据需要从 Leader 重新同步",
    ],
    [
      "its disk is full or slow, and has not written {zxid:word} within syncLimit",
      "本服务器的磁盘已满或过慢，未能在 syncLimit 内写入 {zxid}",
    ],
    [
      "its data is repaired, and it reconnects in its configured role",
      "本服务器的数据已修复，将以配置的角色重新连接",
    ],
    [
      "the new server list gives it another role or another leader",
      "新的服务器列表改变了本服务器的角色或 Leader",
    ],
    [
      "access control is enabled, and the leader is Apache ZooKeeper, which lets everybody in; stop or upgrade it",
      "访问控制已启用，而 Leader 是 Apache ZooKeeper，它会放行所有人；请停止或升级它",
    ],
    ["{why:misbehaviour}", "{why}"],
  ],

  learnerLost: [
    ["it closed the connection", "对方关闭了连接"],
    ["this server closed it", "本服务器关闭了连接"],
    ["this server has stopped serving learners", "本服务器已停止为 Follower 和 Observer 提供服务"],
    ["read timed out after {ms:number} ms", "读取在 {ms} ms 后超时"],
    ["write failed: {error}", "写入失败：{error}"],
    ["invalid packet from the learner: {error}", "对方发来无效的数据包：{error}"],
    ["the learner reads too slowly: {bytes:number} bytes are queued", "对方读取过慢：有 {bytes} 字节在排队"],
    ["cannot start its writer thread ({error})", "无法为它启动写线程（{error}）"],
    ["it did not acknowledge {zxid:word} within syncLimit", "对方未在 syncLimit 内确认 {zxid}"],
    ["no packet from it within syncLimit", "在 syncLimit 内未收到对方的数据包"],
    ["no heartbeat within oxkeeper.heartbeatTimeoutMs", "在 oxkeeper.heartbeatTimeoutMs 内未收到心跳"],
    [
      "this server's disk does not deliver its history in time; the tree is sent from memory instead",
      "本服务器的磁盘未能及时读出历史；改为从内存发送数据树",
    ],
    ["too many observers are being synchronized", "正在同步的 Observer 过多"],
    [
      "it has sent a write of a session that has moved, which a Java leader would accept",
      "对方发来了已迁移会话的写入，而 Java Leader 会接受这种写入",
    ],
    [
      "access control is enabled, and it is Apache ZooKeeper, which would let everybody in; upgrade it, or run oxkeeper access disable",
      "访问控制已启用，而对方是 Apache ZooKeeper，它会放行所有人；请升级它，或运行 oxkeeper access disable",
    ],
    ["the same server connected again", "同一台服务器再次建立了连接"],
    ["{why:misbehaviour}", "{why}"],
  ],

  misbehaviour: [
    ["proposal {got:word} does not follow {last:word}", "提案 {got} 与 {last} 不连续"],
    [
      "commit of {got:word}, the next to commit is {expected:word}",
      "收到 {got} 的提交，但下一个应提交的是 {expected}",
    ],
    [
      "LOGGED up to {got:word}, but the last proposal is {last:word}",
      "收到截至 {got} 的 LOGGED，但最后的提案是 {last}",
    ],
    [
      "TRUNC to {got:word}, but the log here ends at {last:word}",
      "收到截断至 {got} 的 TRUNC，但本机日志止于 {last}",
    ],
    ["ack of {got:word}, the last proposal is {last:word}", "收到 {got} 的确认，但最后的提案是 {last}"],
    [
      "NEWLEADER of epoch {got:word} in epoch {expected:word}",
      "在 epoch {expected} 中收到 epoch {got} 的 NEWLEADER",
    ],
    [
      "the leader proposes epoch {proposed:word}, but acceptedEpoch here is {accepted:word}; if that lasts, the data here is from another ensemble, or the others have lost theirs",
      "Leader 提议 epoch {proposed}，但本机的 acceptedEpoch 是 {accepted}；如果持续如此，说明本机数据来自另一个集群，或其他服务器丢失了数据",
    ],
    [
      "its data is of ensemble {theirs:word}, the data here of ensemble {ours:word}; check dataDir and the server list on both",
      "对方的数据属于集群 {theirs}，本机数据属于集群 {ours}；请检查双方的 dataDir 和服务器列表",
    ],
    [
      "protocol version {version:word}, 0x10000 is needed: upgrade that server to 3.4 or later",
      "协议版本为 {version}，但需要 0x10000：请将该服务器升级到 3.4 或更高版本",
    ],
    [
      "its configuration has version {theirs:word}, newer than the leader's {ours:word}",
      "对方的配置版本 {theirs} 比 Leader 的 {ours} 更新",
    ],
    [
      "cannot parse the leader's server list ({error}); upgrade this server, or correct the list and start this server with an empty dataDir",
      "无法解析 Leader 的服务器列表（{error}）；请升级本服务器，或更正列表后用空的 dataDir 启动本服务器",
    ],
    [
      "it has the same server id {id:number} as this server: give every server its own myid",
      "对方与本服务器的 ID 都是 {id}：请为每台服务器设置不同的 myid",
    ],
    [
      "it wants to follow, and only observers may connect to observerMasterPort",
      "对方想成为 Follower，但只有 Observer 可以连接 observerMasterPort",
    ],
    [
      "another server with myid {id:number} is already connected; give one of them another myid",
      "已有另一台 myid 为 {id} 的服务器连接；请修改其中一台的 myid",
    ],
  ],

  sickness: [
    [
      "a quorum of voters has lost its heartbeats or waited for it in vain. Check its disk, its quorum port, and its links and their MTU",
      "达到法定人数的投票成员收不到它的心跳，或等待它无果。请检查其磁盘、仲裁端口、链路及其 MTU",
    ],
    ["too few voters have joined it. Check its quorum port", "加入它的投票成员太少。请检查其仲裁端口"],
    ["its disk is full or slow", "其磁盘已满或过慢"],
    [
      "its process stands still for over a third of the time, and the other voters do not. Check its CPU limit, swapping and the load of its host",
      "其进程有超过三分之一的时间处于停顿，而其他投票成员没有。请检查其 CPU 限制、内存交换和主机负载",
    ],
  ],

  transferFailure: [
    ["{server:server} cannot take over: {why:transferError}", "无法转移给{server}：{why}"],
    [
      "the transfer has failed, and server {id:number} was elected; see the logs",
      "转移失败，服务器 {id} 当选；请查看日志",
    ],
  ],

  transferError: [
    ["there is no leader at the moment; try again", "目前没有 Leader；请重试"],
    [
      "the leader is a Java server, or this server learns from an observer master; restart the leader to have another one elected",
      "Leader 是 Java 服务器，或本服务器通过 observer master 同步；请重启 Leader 以选出新的 Leader",
    ],
    [
      "another transfer or a reconfiguration is in progress; try again",
      "另一次转移或重新配置正在进行；请重试",
    ],
    ["it is not a voter that is synchronized with the leader", "它不是已与 Leader 同步的投票成员"],
    ["it is a Java server", "它是 Java 服务器"],
    ["it has not caught up in time; check its disk and network", "它未能及时追上进度；请检查其磁盘和网络"],
    [
      "the synchronized voters that support a transfer are no quorum; the others are down or Java servers",
      "已同步且支持转移的投票成员未达到法定人数；其余成员已停止，或是 Java 服务器",
    ],
  ],

  failure: [
    ["the transaction log cannot be written: {why:damage?}", "无法写入事务日志：{why}"],
    ["the {name:item} thread ended unexpectedly", "{name} 线程意外结束"],
    [
      "cannot apply the new membership to the election port: {error}",
      "无法将新的成员列表应用到选举端口：{error}",
    ],
  ],

  damage: [
    [
      "it has had no leader yet, and server {id:number} has history",
      "本服务器还没有过 Leader，而服务器 {id} 有历史",
    ],
    [
      "it has never had a node, and server {id:number} has data of another ensemble",
      "本服务器从未有过节点，而服务器 {id} 有另一个集群的数据",
    ],
    [
      "its data is from before `oxkeeper member recover`, as server {id:number} reports (if this server does not rejoin, run that command here)",
      "据服务器 {id} 报告，本服务器的数据早于 `oxkeeper member recover`（如果本服务器没有重新加入，请在本机运行该命令）",
    ],
    [
      "digest mismatch at {zxid:word}: its tree differs from that of the other servers",
      "{zxid} 处摘要不一致：本服务器的节点树与其他服务器的不同",
    ],
    [
      "digest mismatch: the nodes of its snapshot do not have the digest that it states",
      "摘要不一致：快照中的节点与快照记录的摘要不符",
    ],
    [
      "the leader's history lacks {zxid:word}, which was committed: acknowledged writes are lost",
      "Leader 的历史缺少已提交的 {zxid}：已确认的写入已丢失",
    ],
    [
      "digest mismatch at {zxid:word}: a node has changed in memory. A member repairs itself once the others can do without it; otherwise restart this server, and check its memory",
      "{zxid} 处摘要不一致：内存中有节点发生了变化。集群成员会在其他成员可以暂时缺少它时自行修复；否则请重启本服务器，并检查其内存",
    ],
    [
      "the transaction log accepts no more writes after this error: {error}",
      "发生以下错误后，事务日志不再接受写入：{error}",
    ],
    ["{error}; free space on that file system", "{error}；请释放该文件系统的空间"],
    ["transaction log {path} ends inside its header", "事务日志 {path} 的文件头不完整"],
    [
      "transaction log {path} is damaged at offset {offset:number}: {error}",
      "事务日志 {path} 在偏移量 {offset} 处损坏：{error}",
    ],
    [
      "snapshot {path} is damaged at offset {offset:number}: {error}",
      "快照 {path} 在偏移量 {offset} 处损坏：{error}",
    ],
  ],

  connectionRefused: [
    ["Too many connections max allowed is {max:number}", "连接过多，上限为 {max}"],
    [
      "Too many connections from /{address:word} - max is {max:number}",
      "来自 {address} 的连接过多，上限为 {max}",
    ],
    [
      "the limit of {max:number} file descriptors leaves none for more clients; raise `ulimit -n` (LimitNOFILE of systemd) and restart it",
      "文件描述符上限为 {max}，已无法容纳更多客户端；请调大 `ulimit -n`（systemd 的 LimitNOFILE）并重启服务器",
    ],
  ],
};
