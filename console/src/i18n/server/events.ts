import type { Catalog } from "./template";

/** The events of a server's timeline. */
export const EVENTS: Catalog = {
  timeline: [
    ["{event:event}", "{event}"],
    ["Before this data directory was copied: {event:event}", "此数据目录被复制之前：{event}"],
  ],

  event: [
    ["Started version {version:word}", "已启动，版本 {version}"],
    ["Started version {version:word}, built on {time}", "已启动，版本 {version}，构建于 {time}"],
    ["Stopped on request", "已按请求停止"],
    ["Stopped by a fatal error: {why:failure?}", "因致命错误而停止：{why}"],
    [
      "The previous run has recorded no stop: it has crashed, was killed, or has lost its host",
      "上次运行没有留下停止记录：进程崩溃、被强制终止，或主机发生故障",
    ],
    [
      "The process did not run for at least {ms:number} ms: it was stopped, swapped out or short of CPU",
      "进程至少有 {ms} ms 没有运行：它被暂停、被换出内存，或 CPU 不足",
    ],
    [
      "{role:roleTaken} {leader:server}, epoch {epoch:word}: the leader is established",
      "Leader 已确立：{leader}，epoch {epoch}。本服务器是 {role}",
    ],
    [
      "Read-only server started: there is no leader, serving reads only",
      "已进入只读模式：没有 Leader，仅处理读请求",
    ],
    [
      "Caught up by the leader's snapshot {zxid:word}; this server's history begins there",
      "已通过 Leader 的快照 {zxid} 追上进度；本服务器的历史从该处开始",
    ],
    [
      "The other voter is unreachable and the oracle allows this server to commit alone: new writes are not replicated",
      "另一个投票成员无法连接，oracle 允许本服务器单独提交：新的写入没有副本",
    ],
    ["This server no longer commits alone", "本服务器不再单独提交"],
    [
      "Handing the leadership to server {id:number}, which oxkeeper.preferredLeaders names",
      "正在将 Leader 转移给 oxkeeper.preferredLeaders 指定的服务器 {id}",
    ],
    ["Leader transfer: {server:server} takes over", "Leader 转移：接任者为{server}"],
    ["No leader transfer: {why:transferFailure?}", "未能转移 Leader：{why}"],
    ["Stopping without a leader transfer: {why:transferError?}", "未转移 Leader 即停止：{why}"],
    ["Leader shutting down: {why:leadingEnded?}", "不再担任 Leader：{why}"],
    ["Stopped following {leader:server}: {why:followingEnded?}", "已停止跟随{leader}：{why}"],
    [
      "This server gives way, and stands last in elections for {seconds:number} s: {why:sickness?}",
      "本服务器主动让位，并在 {seconds} 秒内的选举中排在最后：{why}",
    ],
    [
      "No quorum for {seconds:number} s, so no writes: {states:voterStates}",
      "已有 {seconds} 秒未达到法定人数，无法写入：{states}",
    ],
    [
      "No leader can be elected: {reasons:abstentions}. {advice:waitingAdvice}",
      "无法选出 Leader：{reasons}。{advice}",
    ],
    [
      "Waiting for {servers:servers}, which may have writes that the others lack: {reasons:abstentions}. {advice:waitingAdvice}",
      "正在等待{servers}，其上可能有其他服务器缺少的写入：{reasons}。{advice}",
    ],
    [
      "Waiting for {servers:servers}, which may have writes that the others lack: this server has restored data and has stayed out of an older ensemble, and a Java voter does not tell whether it has lost writes. If they are lost, stop this server, move version-2 out of its dataDir and dataLogDir, and run `oxkeeper restore` again",
      "正在等待{servers}，其上可能有其他服务器缺少的写入：本服务器的数据恢复自备份，且曾拒绝加入一个更早的集群，而 Java 投票成员不会报告自己是否丢失了写入。如果它们已无法找回，请停止本服务器，将 version-2 移出其 dataDir 和 dataLogDir，然后再次运行 `oxkeeper restore`",
    ],
    [
      "This server stays out of another ensemble, that of server {ids}, and keeps its files. Decide which data is right. On each server with the wrong data, stop it, run `mv version-2 version-2.old` in its dataDir and dataLogDir, and start it{more:alsoStart}",
      "本服务器不加入服务器 {ids} 所在的另一个集群，并保留自己的文件。请判断哪份数据正确。对每台数据有误的服务器，先停止它，在其 dataDir 和 dataLogDir 中运行 `mv version-2 version-2.old`，再启动它{more}",
    ],
    ["In sync with {server:server}", "已与{server}同步"],
    [
      "In sync with {server:server}, which is not in the server list",
      "已与{server}同步，但它不在服务器列表中",
    ],
    ["Lost {server:server}: {why:learnerLost?}", "与{server}失联：{why}"],
    ["The server list has changed: {changes:memberChanges}", "服务器列表已变更：{changes}"],
    [
      "digest mismatch on txn {zxid:word}, {count:number} so far: this server's data tree differs from the leader's. The servers compare their digests, and the one that differs from a quorum is repaired",
      "事务 {zxid} 的摘要不一致，至今共 {count} 次：本服务器的节点树与 Leader 的不同。各服务器将比较摘要，与多数不一致的服务器会被修复",
    ],
    [
      "A quorum of servers confirms the tree of this server: it needs no repair",
      "达到法定人数的服务器确认了本服务器的节点树：无需修复",
    ],
    [
      "Digest mismatch, and no majority agrees on a digest: this server keeps its own tree. Start the voters that are down; `oxkeeper doctor` compares the servers. If no majority is left, stop the server with the right tree and run `oxkeeper member recover` there",
      "摘要不一致，且没有哪个摘要得到多数认可：本服务器保留自己的节点树。请启动已停止的投票成员；`oxkeeper doctor` 可以比较各服务器。如果已无法形成多数，请停止节点树正确的那台服务器，并在其上运行 `oxkeeper member recover`",
    ],
    [
      "Server {id:number} and this server were recovered separately, so two ensembles accept writes. Stop the one with the wrong data, and move its version-2 away before you add it again",
      "服务器 {id} 和本服务器是分别恢复的，因此有两个集群在接受写入。请停止数据有误的一方，移走其 version-2 后再重新添加",
    ],
    ["Damaged data: {why:damage?}", "数据损坏：{why}"],
    ["Repaired: this server has the leader's history", "已修复：本服务器已取得 Leader 的历史"],
    ["This server starts on data that was restored from a backup", "本服务器使用从备份恢复的数据启动"],
    ["A loss of data was accepted, after {zxid:word}: {why:damage?}", "已接受 {zxid} 之后的数据丢失：{why}"],
    [
      "The ensemble was recovered with the history of server {id:number}, in epoch {epoch:word}. The voters are {ids}",
      "集群已用服务器 {id} 的历史恢复，epoch 为 {epoch}。投票成员为 {ids}",
    ],
    ["A sync of the transaction log took {ms:number} ms", "事务日志的一次刷盘耗时 {ms} ms"],
    ["Disk full: {effect:fullDiskEffect}: {error:damage?}", "磁盘已满，{effect}：{error}"],
    [
      "Disk space is available again: writes resumed, durable up to {zxid:word}",
      "磁盘空间已恢复：写入继续，已持久化到 {zxid}",
    ],
    [
      "Snapshot failed: {error:damage?}. No data is lost: the transaction logs are complete",
      "快照失败：{error}。没有数据丢失：事务日志是完整的",
    ],
    [
      "Cannot meet oxkeeper.diskLimit of {limit:number} KiB: the snapshots in {snapshotDir} take {snapshots:number} KiB, and the logs in {logDir} take {logs:number} KiB. {why:notPurged}",
      "无法满足 oxkeeper.diskLimit（{limit} KiB）：{snapshotDir} 中的快照占用 {snapshots} KiB，{logDir} 中的日志占用 {logs} KiB。{why}",
    ],
    [
      "Quota exceeded: {path} [current {what:quotaMeasure}={current:number}, {name:word}={limit:number}]",
      "超出配额：{path}（当前{what}为 {current}，{name}={limit}）",
    ],
    [
      "Memory limit reached: {used:number} MiB of {limit:number} MiB (oxkeeper.memoryLimit) are in use. Writes that grow the tree fail with SystemError (-1); reads, deletes and locks go on. Delete znodes or raise the limit; `oxkeeper top` shows who writes",
      "已达到内存上限：已使用 {used} MiB，上限为 {limit} MiB（oxkeeper.memoryLimit）。使节点树增大的写入将以 SystemError (-1) 失败；读取、删除和锁不受影响。请删除节点或提高上限；`oxkeeper top` 可显示谁在写入",
    ],
    [
      "Memory usage is back at {used:number} MiB of {limit:number} MiB: all writes are accepted",
      "内存用量已回落到 {used} MiB（上限 {limit} MiB）：恢复接受所有写入",
    ],
    [
      "oxkeeper.memoryLimit is reached: closed a connection from {address:word}",
      "已达到 oxkeeper.memoryLimit：关闭了来自 {address} 的一个连接",
    ],
    ["Refused a connection from {address:word}: {excess:excess}", "已拒绝来自 {address} 的连接：{excess}"],
    ["Refused a request from {address:word}: {excess:excess}", "已拒绝来自 {address} 的请求：{excess}"],
    [
      "Delayed a request from {address:word}: {excess:excess} a second",
      "已延迟来自 {address} 的请求：{excess}/秒",
    ],
    ["Error accepting new connection: {why:connectionRefused?}", "无法接受新连接：{why}"],
    ["{count:number} sessions expired within a minute", "一分钟内有 {count} 个会话过期"],
    ["{error} ({port:tlsPort} port)", "{port}端口的 TLS 证书库有问题：{error}"],
    ["{action:action}", "{action}"],
    ["Outcome unknown, the client has disconnected: {action:action}", "客户端已断开，结果未知：{action}"],
  ],

  server: [
    ["server {id:number}", "服务器 {id}"],
    ["server {id:number} ({address:word})", "服务器 {id}（{address}）"],
    ["the leader", "原 Leader"],
    ["the successor", "继任者"],
    ["a server that has disconnected", "一台已断开的服务器"],
  ],

  servers: [
    ["{only:server}", "{only}"],
    ["{first:server}, {rest:servers}", "{first}、{rest}"],
  ],

  roleTaken: [
    ["LEADING as", "Leader"],
    ["FOLLOWING", "Follower"],
    ["OBSERVING", "Observer"],
  ],

  voterStates: [
    ["server {id:number} is {state:voterState}", "服务器 {id} {state}"],
    ["server {id:number} is {state:voterState}, {rest:voterStates}", "服务器 {id} {state}，{rest}"],
  ],

  voterState: [
    ["leader", "是 Leader"],
    ["follower", "是 Follower"],
    ["observer", "是 Observer"],
    ["standalone", "以单机模式运行"],
    ["looking", "正在选举"],
    ["unreachable", "无法连接"],
    ["unknown", "状态未知"],
  ],

  abstentions: [
    ["{only:abstention}", "{only}"],
    ["{first:abstention}; {rest:abstentions}", "{first}；{rest}"],
  ],

  abstention: [
    ["server {id:number} has damaged data", "服务器 {id} 的数据已损坏"],
    ["server {id:number} has data from before a recovery", "服务器 {id} 的数据早于集群恢复"],
    [
      "server {id:number} is empty and db.autocreate is false",
      "服务器 {id} 没有数据，且 db.autocreate 为 false",
    ],
    [
      "server {id:number} is empty, has only run standalone or has a log that ends early, so it may have lost writes",
      "服务器 {id} 没有数据、只以单机模式运行过或日志提前结束，可能丢失了写入",
    ],
    ["{servers:servers} have data of different ensembles", "{servers}的数据属于不同的集群"],
  ],

  waitingAdvice: [
    [
      "If it is lost, run `oxkeeper member recover` on the server that has the right data",
      "如果它已无法找回，请在数据正确的服务器上运行 `oxkeeper member recover`",
    ],
    [
      "If the ensemble was recovered with this server, start the recovered one. Otherwise `oxkeeper member recover` tells how this server joins it",
      "如果集群恢复时包含本服务器，请启动执行过恢复的那台服务器。否则，`oxkeeper member recover` 会说明本服务器如何加入",
    ],
    [
      "All voters are present, but the best history cannot be used as it is. `oxkeeper member recover` shows how far each goes, and continues from the one that you choose",
      "所有投票成员都在线，但最完整的历史无法直接使用。`oxkeeper member recover` 会显示各份历史的进度，并从你选择的那份继续",
    ],
    [
      "If that data is permanently lost, stop a server that abstains and run `oxkeeper accept-data-loss` there. If most hosts are lost, or the ensemble was recovered from that, run `oxkeeper member recover`",
      "如果这些数据已永久丢失，请停止一台弃权的服务器，并在其上运行 `oxkeeper accept-data-loss`。如果多数主机已丢失，或集群曾因此执行过恢复，请运行 `oxkeeper member recover`",
    ],
  ],

  alsoStart: [
    ["", ""],
    [
      ". Also start server {absent}, which a quorum may need",
      "。另请启动服务器 {absent}，法定人数可能需要它",
    ],
  ],

  memberChanges: [
    ["{only:memberChange}", "{only}"],
    ["{first:memberChange}, {rest:memberChanges}", "{first}，{rest}"],
  ],

  memberChange: [
    ["server {id:number} is removed", "服务器 {id} 已移除"],
    ["server.{id:number}={line:word}", "server.{id}={line}"],
  ],

  fullDiskEffect: [
    ["writes are blocked, reads are served", "写入被阻塞，读取照常"],
    ["this server cannot join the ensemble until space is freed", "释放空间之前本服务器无法加入集群"],
    ["this server logs no writes until space is freed", "释放空间之前本服务器不会将写入记入日志"],
  ],

  notPurged: [
    [
      "Older files could not be purged; run `oxkeeper doctor`",
      "无法清理较早的文件；请运行 `oxkeeper doctor`",
    ],
    [
      "A synchronizing server, a backup or a change feed is reading the oldest files; they are purged when it has finished",
      "正在同步的服务器、备份或变更流正在读取最早的文件；读取结束后它们会被清理",
    ],
    [
      "Recovery needs the newest three snapshots and their logs, which go only after further writes. If this lasts, raise the limit or delete znodes",
      "恢复需要最新的三个快照及其日志，它们要在有更多写入后才会被清理。如果持续如此，请提高上限或删除节点",
    ],
  ],

  quotaMeasure: [
    ["count", "节点数"],
    ["bytes", "字节数"],
  ],

  excess: [
    ["{tenant:tenant} is at its limit of {max:number} {unit:resource}", "{tenant} 已达到限额 {max} {unit}"],
  ],

  resource: [
    ["reads", "次读取"],
    ["writes", "次写入"],
    ["bytes", "字节"],
    ["connections", "个连接"],
    ["watches", "个 Watch"],
    ["ephemerals", "个临时节点"],
  ],

  tlsPort: [
    ["client", "客户端"],
    ["quorum", "仲裁"],
  ],
};
