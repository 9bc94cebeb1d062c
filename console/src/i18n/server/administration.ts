import type { Catalog } from "./template";

/** The events that say what an administrator has changed. Operations and capabilities keep their names. */
export const ADMINISTRATION: Catalog = {
  action: [
    ["{attempt:attempt}", "{attempt}"],
    ['{attempt:attempt}: "{summary:summary?}"', "{attempt}：“{summary}”"],
    ['{attempt:attempt}: "{summary:summary}"; {details:details}', "{attempt}：“{summary}”；{details}"],
  ],

  attempt: [
    [
      "{operation:word} ({capability:word}) by {user:caller} from {address:word}",
      "来自 {address} 的{user}执行了 {operation}（{capability}）",
    ],
  ],

  caller: [
    ["anonymous", "匿名用户"],
    ['"{identities:escaped}"', "用户“{identities}”"],
  ],

  summary: [
    ["mode {mode:mode}", "访问控制模式：{mode}"],
    ["{verb:verb} {noun:noun} {name:word}", "{verb}{noun} {name}"],
    ["{changes:limitChanges}", "{changes}"],
  ],

  mode: [
    ["disabled", "已禁用"],
    ["dry-run", "试运行"],
    ["enabled", "已启用"],
  ],

  verb: [
    ["added", "添加"],
    ["changed", "修改"],
    ["removed", "移除"],
  ],

  noun: [
    ["user", "用户"],
    ["role", "角色"],
  ],

  details: [
    ["{only:detail}", "{only}"],
    ["{first:detail}; {rest:details}", "{first}；{rest}"],
  ],

  detail: [
    ["granted {right:right}", "授予{right}"],
    ["revoked {right:right}", "撤销{right}"],
  ],

  right: [
    ["role {name:word}", "角色 {name}"],
    ["login {alias:login}", "登录方式 {alias}"],
    ["a password", "密码"],
    ["a password until {time:word}", "有效期至 {time} 的密码"],
    ["capability {name:word}", "能力 {name}"],
    ["{letters:word} on /{path:item}", "对 /{path} 的权限 {letters}"],
    ["{letters:word} on /", "对 / 的权限 {letters}"],
  ],

  // A certificate's subject may have commas.
  login: [
    ["{alias:item}", "{alias}"],
    ["{first:item}, {rest:login}", "{first}, {rest}"],
  ],

  limitChanges: [
    ["{only:limitChange}", "{only}"],
    ["{first:limitChange}, {rest:limitChanges}", "{first}，{rest}"],
  ],

  limitChange: [
    ["added {tenant:tenant} ({limits:item})", "添加{tenant} 的限额（{limits}）"],
    ["changed {tenant:tenant} ({limits:item})", "修改{tenant} 的限额（{limits}）"],
    ["removed {tenant:tenant}", "移除{tenant} 的限额"],
  ],

  tenant: [
    ["path {name:item}", "路径 {name}"],
    ["identity {name:item}", "身份 {name}"],
    ["address {name:word}", "地址 {name}"],
  ],
};
