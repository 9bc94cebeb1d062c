import type { Catalog } from "./template";

/** The plans that the user confirms, and the warnings before and after a change. 【】 stands for capitals. */
export const PLANS: Catalog = {
  plan: [
    [
      "enabling access control, which protects {paths:paths?} from clients without a role there.{open:otherPaths} The only administrators will be: {administrators:administratorsAndWarning}",
      "启用访问控制。以下路径将受到保护，在该处没有角色的客户端无法访问：{paths}。{open}此后的管理员仅有：{administrators}",
    ],
    [
      "disabling access control, which OPENS {paths:paths?} to every client that its ACLs admit. A digest ACL with a hash will match only the password that it was made with. One that the scheme auth has made for a user (digest:NAME:stored-password) still needs that user's present password, and matches nobody on Java or Oxkeeper 0.2.0{warning:expiringUsers}",
      "禁用访问控制。以下路径将向其 ACL 允许的所有客户端【开放】：{paths}。带哈希的 digest ACL 将只匹配创建它时所用的密码。由 auth 方案为用户生成的 ACL（digest:NAME:stored-password）仍需要该用户当前的密码，且在 Java 服务器或 Oxkeeper 0.2.0 上不匹配任何人{warning}",
    ],
    [
      "no role would have a grant on {paths:paths?} any more, which OPENS it to every client that its ACLs admit. To keep it closed, revoke the permissions and leave the path",
      "以下路径将不再有任何角色的授权，因而会向其 ACL 允许的所有客户端【开放】：{paths}。如需保持关闭，请撤销权限但保留路径",
    ],
    [
      "changing the grant of role {role:word} on /, which covers EVERY NODE",
      "修改角色 {role} 在 / 上的授权，这涵盖【所有节点】",
    ],
    [
      "EVERY CLIENT is user {user:word} by its address, and has role {role:word}",
      "【所有客户端】都会因其地址而成为用户 {user}，并拥有角色 {role}",
    ],
    [
      "EVERY CLIENT is user {user:word} by its address, and has its roles",
      "【所有客户端】都会因其地址而成为用户 {user}，并拥有该用户的角色",
    ],
    [
      "protecting {paths:paths?} from clients without a role there",
      "以下路径将受到保护，在该处没有角色的客户端无法访问：{paths}",
    ],
    [
      "removing role {role:word}; users who lose it: {count:number}",
      "移除角色 {role}；将有 {count} 个用户失去此角色",
    ],
    [
      "removing user {user:word}. Until it is added again, ACL entries digest:{sameUser:word}:stored-password, which the scheme auth makes, match nobody, even with access control disabled",
      "移除用户 {user}。重新添加该用户之前，由 auth 方案生成的 ACL 条目 digest:{sameUser}:stored-password 不匹配任何人，即使禁用访问控制也是如此",
    ],
    [
      "quotas at or below {from} do not move; set them for {to}",
      "{from} 及其下级的配额不会随之移动；请为 {to} 重新设置",
    ],
    [
      "the grants that protect {from} do not apply to {to}, so others may get access; check the roles for that path",
      "保护 {from} 的授权不适用于 {to}，其他人可能因此获得访问权限；请检查该路径的角色",
    ],
    [
      "the sequence counter of {path:pathAndOthers?} cannot be kept, so new sequential children may repeat numbers: {why:counterNotKept}",
      "无法保留 {path} 的顺序计数器，新的顺序子节点可能出现重复的序号：{why}",
    ],
    [
      "the ACLs of the export OPEN {nodes:nodes} to clients that lack access now, the first being {path}",
      "导出文件中的 ACL 会将 {nodes}向目前无权访问的客户端【开放】，其中第一个是 {path}",
    ],
    [
      "roles protected nodes of this export, but no grant covers {path}, which OPENS them to every client that their ACLs admit",
      "此导出文件中的节点原先受角色保护，但没有授权涵盖 {path}，它们将向其 ACL 允许的所有客户端【开放】",
    ],
    [
      "the ACL of {path} lacks a digest, so that user would have no access; export it with the permission ADMIN",
      "{path} 的 ACL 缺少密码哈希，相应用户将无法访问；请在拥有管理（ADMIN）权限时导出",
    ],
    [
      "The import is incomplete: {count:number} nodes would repeat sequence numbers",
      "导入不完整：{count} 个节点会产生重复的序号",
    ],
    [
      "the sequence counter of {path} was not advanced to {target:number}, so new sequential children may sort before or collide with imported ones: {why:counterNotAdvanced}",
      "{path} 的顺序计数器未能推进到 {target}，新的顺序子节点可能排在导入的节点之前，或与之冲突：{why}",
    ],
    [
      "the old ACLs OPEN {nodes:nodes} to clients that lack access now, the first being {path}",
      "原有的 ACL 会将 {nodes}向目前无权访问的客户端【开放】，其中第一个是 {path}",
    ],
    [
      "the old ACLs exchange the readers of {nodes:nodes}, the first being {path}; a client that stays a reader through another entry gets no watch event for the old value",
      "原有的 ACL 会更换 {nodes}的读取者，其中第一个是 {path}；通过另一条目继续拥有读取权限的客户端不会收到恢复原有值的 watch 事件",
    ],
    [
      "the leader checks only versions, so this can also hit a node that another client deletes and creates again at the last moment",
      "leader 只检查版本号，因此如果其他客户端在最后一刻删除并重新创建了某个节点，此操作也会作用于新节点",
    ],
    [
      "a role protected {path} at that time, but no grant covers it now, which OPENS it to every client that its ACLs admit",
      "{path} 当时受角色保护，但现在没有授权涵盖它，它将向其 ACL 允许的所有客户端【开放】",
    ],
    [
      "{nodes:nodes} cannot be created, because an ephemeral node is in the way",
      "有 {nodes}因临时节点阻挡而无法创建",
    ],
    [
      "{nodes:nodes} cannot be reset, because these credentials cannot read them",
      "有 {nodes}因当前身份无权读取而无法重置",
    ],
    [
      "the sequence counter of {path} is not restored without --max-sequence-steps {steps:number}",
      "除非指定 --max-sequence-steps {steps}，否则不会恢复 {path} 的顺序计数器",
    ],
    [
      "an earlier run has not finished {path}, as {mark} shows; to restore its sequence counter and its ACL, log in as its owner or as the super user",
      "先前的运行没有完成 {path}（见 {mark}）；要恢复它的顺序计数器和 ACL，请以其所有者或超级用户的身份登录",
    ],
    [
      "these credentials cannot read {path}, and so cannot tell whether an earlier run has restored its sequence counter; log in as its owner or as the super user",
      "这些凭据无法读取 {path}，因此无法判断先前的运行是否已恢复它的顺序计数器；请以其所有者或超级用户的身份登录",
    ],
    [
      "the sequence counter of {path} was not restored: {why:counterNotRestored}",
      "{path} 的顺序计数器未恢复：{why}",
    ],
    [
      "a client has created {path} again as a container, which the server removes when it has no child left. To make it persistent, stop that client, delete the node and restore it again",
      "有客户端已将 {path} 重新创建为容器节点，它没有子节点后会被服务器删除。如需使其成为持久节点，请停止该客户端，删除此节点后再次恢复",
    ],
    [
      "/{path} was kept: another client has written it meanwhile",
      "/{path} 保持不变：其他客户端在此期间写入了它",
    ],
    [
      "the ACL of {path} was not restored, because another client has changed the node meanwhile; check that ACL",
      "{path} 的 ACL 未恢复，因为其他客户端在此期间更改了该节点；请检查该 ACL",
    ],
    [
      "an interrupted run has left a temporary ACL on {path}; finish it with --overwrite",
      "一次被中断的恢复在 {path} 上留下了临时 ACL；请使用 --overwrite 完成恢复",
    ],
    [
      "/{path} was kept: resetting it needs WRITE and ADMIN",
      "/{path} 保持不变：重置它需要 WRITE 和 ADMIN 权限",
    ],
    [
      "/{path} was not reset, but its ACL may have changed; check that",
      "/{path} 未重置，但它的 ACL 可能已改变，请检查",
    ],
    [
      "/{path} was replaced by another client at the last moment, and has lost that client's ACL; it admits only the logins of this restore until you set one",
      "/{path} 在最后一刻被其他客户端替换，并丢失了该客户端的 ACL；在你设置新的 ACL 之前，只有本次恢复所用的登录身份能访问它",
    ],
    [
      "/{path} was replaced by another client at the last moment, and has the restored ACL in place of that client's; check it",
      "/{path} 在最后一刻被其他客户端替换，其 ACL 已被恢复的 ACL 取代；请检查",
    ],
    ["/{path} was not deleted: it still has a child", "/{path} 未删除：它仍有子节点"],
    [
      "/{path} was not deleted: another client has changed it meanwhile",
      "/{path} 未删除：其他客户端在此期间修改了它",
    ],
    [
      "{gap:historyGap}; another server or a backup may have all of it",
      "{gap}；其他服务器或备份中可能有完整的记录",
    ],
  ],

  paths: [
    ["no path", "无"],
    ["{paths:tenPaths} and {count:number} more", "{paths} 及另外 {count} 个路径"],
  ],

  otherPaths: [
    ["", ""],
    [
      " All other paths stay OPEN to every client that their ACLs admit.",
      "其他所有路径仍向其 ACL 允许的所有客户端【开放】。",
    ],
    [
      " All other paths stay OPEN to every client that their ACLs admit, among them {paths:paths?}.",
      "其他所有路径仍向其 ACL 允许的所有客户端【开放】，其中包括 {paths}。",
    ],
  ],

  administratorsAndWarning: [
    ["{users:administrators}", "{users}"],
    [
      "{users:administrators}. The quorum ports need neither TLS nor SASL, so WHOEVER REACHES THEM can join as a server and bypass access control",
      "{users}。仲裁端口既不要求 TLS 也不要求 SASL，因此【任何能连接这些端口的人】都可以作为服务器加入，从而绕过访问控制",
    ],
  ],

  // "nobody" stays as it is, because it may be the name of a user.
  administrators: [
    ["{users:users}", "{users}"],
    ["{superUser:superUser}", "{superUser}"],
    ["{names:names}, {superUser:superUser}", "{names}、{superUser}"],
  ],

  superUser: [["the super user", "超级用户"]],

  users: [
    ["{names:names}", "{names}"],
    ["{names:names} and {count:number} more", "{names} 及另外 {count} 个用户"],
  ],

  expiringUsers: [
    ["", ""],
    [
      ". These users lose such nodes when their passwords expire: {users:users}",
      "。以下用户的密码过期后，将无法再访问这类节点：{users}",
    ],
  ],

  nodes: [
    ["{count:number} node", "{count} 个节点"],
    ["{count:number} nodes", "{count} 个节点"],
  ],

  pathAndOthers: [["{path} and of {count:number} more", "{path}（及另外 {count} 个节点）"]],

  counterNotKept: [
    ["that needs CREATE and DELETE on it", "这需要对它拥有创建（CREATE）和删除（DELETE）权限"],
    ["all counters together are advanced by at most {max:number}", "所有计数器合计最多推进 {max}"],
  ],

  counterNotAdvanced: [
    [
      "that takes {steps:number} steps and the limit is {max:number}. To do it anyway, import again with -n {option:number}",
      "这需要 {steps} 步，而上限为 {max}。如仍要推进，请使用 -n {option} 重新导入",
    ],
    [
      "its ACL does not allow it. Import again as a user who may read it and create and delete its children",
      "其 ACL 不允许此操作。请以有权读取它、并能创建和删除其子节点的用户重新导入",
    ],
    ["its quota is exceeded. Raise it and import again", "已超出其配额。请提高配额后重新导入"],
  ],

  counterNotRestored: [
    ["its ACL does not allow it; run the command as another user", "其 ACL 不允许此操作；请换一个用户执行"],
    ["its quota is used up; raise it and run the command again", "其配额已用尽；请提高配额后重新执行"],
  ],

  historyGap: [
    [
      "the deletion may have begun before this server's oldest snapshot",
      "这次删除可能在本服务器最早的快照之前就已开始",
    ],
    [
      "the session may have deleted more before this server's oldest snapshot",
      "该会话在本服务器最早的快照之前可能还删除过其他节点",
    ],
  ],
};
